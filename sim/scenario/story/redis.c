// SPDX-License-Identifier: Apache-2.0
// The command `redis`: a client sends one pipeline on a connection of its own, and a session of
// node/resp serves it inside the simulated process.
#include "base/check.h"
#include "node/data/typed.h"
#include "node/resp/session.h"
#include "sim/scenario/story/stage.h"

#include <stdio.h>
#include <stdlib.h>

enum { VALUE_MAX = 1 << 20, HELD_MAX = 64 << 20, PAUSE_US = 50000, CLIENT_SHIFT = 32 };

enum client_state { CLIENT_DIALS, CLIENT_OPEN, CLIENT_CLOSED };

struct stage_client {
    struct stage *stage;
    uint32_t node;
    enum client_state state;
    uint64_t ticket; // of its struct asked
    struct sessions all;
    struct session session;
    struct buffer input, output, notes;
    struct buffer ids; // of the session's requests, each a u32
    bool is_pausing, is_pipelined;
    struct stage_client *next;
};

static struct node *node_of(const struct stage_client *self)
{
    return host_node(self->stage->sim, self->node);
}

// For the request whose id is at this offset.
static uint64_t ticket_of(const struct stage_client *self, size_t at)
{
    return SIM_TICKET_LOCAL | self->ticket << CLIENT_SHIFT | at;
}

// ---- what sessions need -------------------------------------------------------------------------

static void ask(void *client, uint32_t id, const struct request *request)
{
    struct stage_client *self = client;
    struct event event = {
        .kind = EVENT_REQUEST, .ticket = ticket_of(self, self->ids.size), .request = request};

    buffer_add_u32(&self->ids, id);
    host_step(self->stage->sim, self->node, &event);
}

static int refusal(void *client, const struct request *request, const char **out_why)
{
    return node_refusal(node_of(client), &(struct identity){0}, request, out_why);
}

static void expect(void *client, const struct key *named, size_t count)
{
    if (count)
        node_expect(node_of(client), named, count);
}

static struct buffer *output(void *client)
{
    return &((struct stage_client *)client)->output;
}

static bool has_room(void *client, size_t size)
{
    (void)client;
    return size <= HELD_MAX;
}

static const char *address(void *client, uint64_t member)
{
    (void)client;
    (void)member;
    return NULL;
}

static bool knows(void *client)
{
    return !node_asks_who(node_of(client));
}

static void log_out(void *client)
{
    (void)client; // scenarios have no users
}

static struct slice user(void *client)
{
    (void)client;
    return (struct slice){0};
}

static bool has_lock_sets(void *client)
{
    return node_has_lock_sets(node_of(client));
}

static void note(void *client, const char *name, const char *why)
{
    buffer_add_format(&((struct stage_client *)client)->notes, "'%s' is not atomic: %s\n", name,
                      why);
}

static const struct session_calls calls = {.ask = ask,
                                           .refusal = refusal,
                                           .expect = expect,
                                           .output = output,
                                           .has_room = has_room,
                                           .address = address,
                                           .knows = knows,
                                           .log_out = log_out,
                                           .user = user,
                                           .has_lock_sets = has_lock_sets,
                                           .note_nonatomic = note};

// ---- the connection -----------------------------------------------------------------------------

// Shows the lines of RESP side by side, without the sizes of strings and without QUEUED.
static void output_say(struct stage_client *self, struct buffer *out)
{
    const uint8_t *end;

    for (struct slice rest = buffer_slice(&self->output);
         rest.size && (end = memmem(rest.data, rest.size, "\r\n", 2));) {
        struct slice line = slice_of(rest.data, (size_t)(end - rest.data));

        rest = slice_of(end + 2, rest.size - line.size - 2);
        if (slice_is(line, "+QUEUED") || (*line.data == '$' && !slice_is(line, "$-1")))
            continue;
        if (out->size)
            buffer_add_u8(out, ' ');
        say_sentence(line, out);
    }
    buffer_add_format(out, self->session.is_abandoned ? " (closed)\n" : "\n");
    buffer_add_slice(out, buffer_slice(&self->notes));
}

static void call_after(struct stage_client *self, uint64_t us, void (*run)(void *, uint64_t))
{
    struct sim *sim = self->stage->sim;

    host_call(sim, self->node, sim_now_us(sim) + us, (struct host_call){run, self, self->ticket});
}

static void tickets_notify(struct stage_client *self, enum event_kind kind)
{
    for (size_t at = 0; at < self->ids.size; at += sizeof(uint32_t))
        host_step(self->stage->sim, self->node,
                  &(struct event){.kind = kind, .ticket = ticket_of(self, at)});
}

static void on_linger_end(void *data, uint64_t number)
{
    (void)number;
    if (node_of(data)) // the node may have stopped meanwhile
        tickets_notify(data, EVENT_CLIENT_GONE);
}

static void client_close(struct stage_client *self)
{
    if (self->state == CLIENT_OPEN) {
        session_done(&self->session);
        sessions_done(&self->all);
    }
    self->state = CLIENT_CLOSED;
}

static void client_finish(struct stage_client *self)
{
    enum { LINGER_US = 1200000 }; // as in node/io/frontend/redis.c
    struct asked *asked = stage_asked(self->stage, self->ticket);
    bool cancels = !session_is_idle(&self->session);

    if (asked) {
        output_say(self, &asked->text);
        asked->answered = true;
    }
    client_close(self);
    if (!cancels)
        return;
    tickets_notify(self, EVENT_REVOKE);
    call_after(self, LINGER_US, on_linger_end);
}

static void on_arrival(void *data, uint64_t number)
{
    struct stage_client *self = data;

    if (self->state == CLIENT_CLOSED)
        return;
    if (!node_of(self)) {
        request_refused(self->stage, self->ticket);
        client_close(self);
        return;
    }
    self->all = (struct sessions){.calls = &calls,
                                  .value_max = VALUE_MAX,
                                  .commands_max = self->is_pipelined ? 16 : 1,
                                  .held_max = HELD_MAX,
                                  .may_flush = true,
                                  .started_ms = number}; // it keeps the ids of locks apart
    session_init(&self->session, &self->all, self);
    self->state = CLIENT_OPEN;
}

static void on_hang_up(void *data, uint64_t number)
{
    (void)number;
    session_abandon(&((struct stage_client *)data)->session);
}

static void on_pause_end(void *data, uint64_t number)
{
    struct stage_client *self = data;

    (void)number;
    self->is_pausing = false;
    session_resume(&self->session);
}

// Returns whether it did anything.
static bool serve(struct stage_client *self)
{
    const struct topology *topology = node_topology(node_of(self));
    struct session *session = &self->session;
    bool was_due = session->is_due;
    size_t size;

    if (topology)
        sessions_learn(&self->all, topology, host_member(self->stage->sim, self->node)->id);
    self->all.now_ms = host_wall_ms(self->stage->sim, self->node);
    self->all.expiry_ms = node_expiry_ms(node_of(self));
    if (was_due)
        session_work(session);
    size = session_take(session, buffer_slice(&self->input));
    buffer_drop(&self->input, size);
    if ((session->is_paused || session->leases) && !self->is_pausing)
        call_after(self, PAUSE_US, on_pause_end);
    self->is_pausing |= session->is_paused || session->leases;
    if (session->is_abandoned ? session_may_end(session)
                              : session_is_idle(session) && !size && !was_due)
        client_finish(self);
    return was_due || size || self->state == CLIENT_CLOSED;
}

// ---- for the stage ------------------------------------------------------------------------------

bool stage_clients_resume(void *data, uint32_t node)
{
    bool any = false;

    for (struct stage_client *self = ((struct stage *)data)->clients; self; self = self->next)
        any |= self->node == node && self->state == CLIENT_OPEN && serve(self);
    return any;
}

void stage_clients_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    for (struct stage_client *self = ((struct stage *)data)->clients; self; self = self->next) {
        if (self->state == CLIENT_OPEN && ticket_of(self, (uint32_t)ticket) == ticket)
            session_reply(&self->session, bytes_u32(self->ids.data + (uint32_t)ticket), reply);
    }
}

void stage_clients_close(struct stage *stage, uint32_t node)
{
    for (struct stage_client *self = stage->clients; self; self = self->next) {
        if (self->node == node)
            client_close(self);
    }
}

void stage_clients_free(struct stage *stage)
{
    for (struct stage_client *self; (self = stage->clients); free(self)) {
        stage->clients = self->next;
        client_close(self);
        buffer_done(&self->input);
        buffer_done(&self->output);
        buffer_done(&self->notes);
        buffer_done(&self->ids);
    }
}

// Returns the number of arguments: "1..N" stands for all of those numbers.
static uint32_t word_encode(struct slice word, struct resp_out out)
{
    enum { NUMBERS_MAX = 1 << 16 };
    char text[16];
    int64_t last;

    if (word.size < 3 || memcmp(word.data, "1..", 3) != 0 ||
        !typed_integer(slice_of(word.data + 3, word.size - 3), &last) || last < 1 ||
        last > NUMBERS_MAX) {
        resp_text(out, word);
        return 1;
    }
    for (int i = 1; i <= last; i++)
        resp_text(out, slice_of(text, (size_t)snprintf(text, sizeof text, "%d", i)));
    return (uint32_t)last;
}

// A word that ends in a semicolon ends its command.
static void pipeline_encode(struct phrase *words, struct buffer *out)
{
    struct buffer args = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i <= words->count; i++) {
        if (i < words->count) {
            struct slice word = slice_of_text(words->items[i]);
            bool is_last;

            if (words->used[i])
                continue;
            words->used[i] = true;
            is_last = word.data[word.size - 1] == ';';
            word.size -= is_last;
            if (word.size)
                count += word_encode(word, (struct resp_out){&args, false});
            if (!is_last)
                continue;
        }
        resp_array((struct resp_out){out, false}, count);
        buffer_add_slice(out, buffer_slice(&args));
        buffer_done(&args);
        count = 0;
    }
}

void scene_redis(struct stage *stage, struct phrase *words)
{
    uint32_t node = stage_node(stage, phrase_value(words, "via", "n1"));
    uint64_t close_us = stage_time(stage, phrase_value(words, "close", "0"));
    bool is_async = phrase_flag(words, "async"), settles = !phrase_flag(words, "unsettled");
    struct stage_client *self;
    struct asked *asked;

    if (stage->recording)
        stage_wrong(stage, "the explorer cannot show Redis commands");
    asked = stage_asked_new(stage, words, node, METHOD_PING);
    if (!asked)
        return;
    self = memory_new(sizeof *self);
    *self = (struct stage_client){stage, node, .ticket = asked->ticket, .next = stage->clients};
    stage->clients = self;
    self->is_pipelined = phrase_flag(words, "pipelined");
    pipeline_encode(words, &self->input);
    call_after(self, 0, on_arrival);
    if (close_us)
        call_after(self, close_us, on_hang_up);
    stage_report(stage, asked, is_async, settles);
}
