// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/rankers.h"

#include "base/check.h"
#include "node/data/typed.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/board.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    CLIENTS = 4,
    FAULT_BEATS = 45, // on which all idle clients send a command
    HEALTHY_COMMANDS = 15,
    BOARDS = CLIENTS * (FAULT_BEATS + HEALTHY_COMMANDS) / BOARD_OPS + 2,
    SCORES = 31, // a prime above BOARD_OPS
    READS_MAX = 20,
    JITTER_US = 3000,
    RETRY_US = 300000,
    READ_VERBS = 1 << BOARD_LIST | 1 << BOARD_COUNT | 1 << BOARD_RANK | 1 << BOARD_PEEK
};

// Placeholders:
//   K  the key       M  a member     S  the command's score    C  a condition
//   R  two ranks     B  two scores   L  two names              N  a count
static const struct ranker_row {
    enum board_verb verb;
    const char *text;
} rows[] = {
    {BOARD_LIST, "zrange K 0 -1 withscores"}, // first: it is also the final read
    {BOARD_LIST, "zrange K R withscores"},
    {BOARD_LIST, "zrevrange K R withscores"},
    {BOARD_LIST, "zrangebyscore K B withscores"},
    {BOARD_LIST, "zrevrangebyscore K B withscores limit 0 N"},
    {BOARD_LIST, "zrangebylex K L limit 0 N"},
    {BOARD_LIST, "zrevrangebylex K L"},
    {BOARD_LIST, "zscan K 0"},
    {BOARD_LIST, "zrandmember K 9 withscores"},
    {BOARD_LIST, "zmscore K M"},
    {BOARD_PEEK, "zscore K M"},
    {BOARD_COUNT, "zcard K"},
    {BOARD_COUNT, "zcount K B"},
    {BOARD_COUNT, "zlexcount K L"},
    {BOARD_RANK, "zrank K M"},
    {BOARD_RANK, "zrevrank K M"},
    {BOARD_ADD, "zadd K S M"},
    {BOARD_ADD, "zadd K S M S M S M"},
    {BOARD_ADD, "zadd K C ch S M S M"},
    {BOARD_INCREMENT, "zincrby K S M"},
    {BOARD_REMOVE, "zrem K M"},
    {BOARD_REMOVE, "zrem K M M"},
    {BOARD_REMOVE, "zremrangebyrank K R"},
    {BOARD_REMOVE, "zremrangebyscore K B"},
    {BOARD_REMOVE, "zremrangebylex K L"},
    {BOARD_POP, "zpopmin K N"},
    {BOARD_POP, "zpopmax K N"},
    {BOARD_POP, "zmpop 1 K max count N"},
    {BOARD_DELETE, "del K"},
};

struct ranker {
    struct redis_rankers *all;
    struct redis_client client;
    uint32_t commands; // that remain in the phase, or attempts of a final read
    bool is_active;
    bool is_in_block;
    uint32_t board;
    const struct ranker_row *row;
    struct board_op *op;
    int previous; // the last member of the reply so far; -1: none
};

struct redis_rankers {
    struct redis_run *run;
    struct ranker clients[CLIENTS];
    struct board boards[BOARDS];
    uint32_t current;
};

static void command_send(void *data, uint64_t number);

static int draw(struct ranker *self, int below)
{
    return (int)rng_below(&self->client.rng, (uint64_t)below);
}

// ---- commands -----------------------------------------------------------------------------------

static void placeholder_expand(struct ranker *self, char letter, struct buffer *out)
{
    static const char *const conditions[] = {"", "nx", "xx", "gt", "lt"};
    struct board_op *op = self->op;
    int range = letter == 'B' ? SCORES : BOARD_MEMBERS;
    int low = draw(self, range), high = low + draw(self, range - low);
    int from = op->reverse ? high : low, to = op->reverse ? low : high;

    switch (letter) {
    case 'K':
        buffer_add_format(out, "z%" PRIu32, self->board);
        break;
    case 'M':
        op->members |= 1u << low;
        buffer_add_format(out, "%c", 'a' + low);
        break;
    case 'S':
        buffer_add_format(out, "%" PRIi64, op->score);
        break;
    case 'C':
        op->condition = (enum board_condition)(BOARD_NX + draw(self, BOARD_LT));
        buffer_add_format(out, "%s", conditions[op->condition]);
        break;
    case 'R':
        op->first = low - 2;
        op->last = draw(self, 6) - 2;
        buffer_add_format(out, "%d %d", op->first, op->last);
        break;
    case 'B':
        op->low = low + 1;
        op->high = high + 1;
        buffer_add_format(out, "%d %d", from + 1, to + 1);
        break;
    case 'L':
        op->by_name = true;
        op->members = (2u << high) - (1u << low);
        buffer_add_format(out, "[%c [%c", 'a' + from, 'a' + to);
        break;
    default:
        op->last = low / 2;
        buffer_add_format(out, "%d", op->last + 1);
    }
}

static void op_begin(struct ranker *self, struct board *board, struct buffer *words)
{
    const char *text = self->row->text;
    uint32_t index = board->count++;

    self->op = &board->ops[index];
    *self->op = (struct board_op){.verb = self->row->verb,
                                  .score = self->row->verb == BOARD_INCREMENT
                                               ? INT64_C(1) << index
                                               : 1 + (index * 12 + self->board) % SCORES,
                                  .low = 1,
                                  .high = INT64_MAX,
                                  .last = -1,
                                  .reverse = strstr(text, "zrev") || strstr(text, "max"),
                                  .began = redis_now_us(self->all->run),
                                  .ended = UINT64_MAX,
                                  .outcome = OUTCOME_UNKNOWN};
    for (; *text; text++) {
        if (*text >= 'A' && *text <= 'Z')
            placeholder_expand(self, *text, words);
        else
            buffer_add_u8(words, (uint8_t)*text);
    }
    if (!self->op->members)
        self->op->members = (1 << BOARD_MEMBERS) - 1;
}

// Under faults, a set receives either increments or the other writes.
static void row_draw(struct ranker *self)
{
    struct redis_rankers *all = self->all;
    unsigned verbs = draw(self, 3) ? ~0u : 1 << BOARD_ADD | 1 << BOARD_INCREMENT;
    struct board *board;

    all->current += all->boards[all->current].count == BOARD_OPS;
    check(all->current < BOARDS);
    self->board = all->current;
    board = &all->boards[self->board];
    if (!board->count && all->run->phase == FRONTEND_HEALTHY)
        board->verbs = ~0u;
    else if (!board->count)
        board->verbs = draw(self, 4) ? ~(1u << BOARD_INCREMENT) : READ_VERBS | 1 << BOARD_INCREMENT;
    do
        self->row = &rows[draw(self, sizeof rows / sizeof *rows)];
    while (!((verbs & board->verbs) >> self->row->verb & 1));
}

// ---- replies ------------------------------------------------------------------------------------

static void member_take(struct ranker *self, struct slice name, int64_t score)
{
    struct board_op *op = self->op;
    int member = name.size == 1 ? name.data[0] - 'a' : -1;

    if (member < 0 || member >= BOARD_MEMBERS || op->shown.scores[member] || score <= 0) {
        op->is_disordered = true;
        return;
    }
    if (self->previous >= 0 && !strstr(self->row->text, "zrandmember")) {
        int64_t apart = score - op->shown.scores[self->previous];

        op->is_disordered |= (apart ? apart < 0 : member < self->previous) != op->reverse;
    }
    op->shown.scores[member] = score;
    self->previous = member;
}

static void members_take(struct ranker *self, const struct redis_reply *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const struct redis_reply *item = &list->items[i];
        int64_t score = self->op->by_name;

        if (item->type == TYPE_LIST) {
            members_take(self, item);
            continue;
        }
        if (!score && ++i < list->count)
            (void)typed_integer(item[1].text, &score);
        member_take(self, item->text, score);
    }
}

static void result_take(struct ranker *self, const struct redis_reply *reply)
{
    struct board_op *op = self->op;

    if (reply->count && (strstr(self->row->text, "zscan") || strstr(self->row->text, "zmscore") ||
                         strstr(self->row->text, "zmpop")))
        reply = &reply->items[reply->count - 1];
    op->number = reply->type == TYPE_NULL ? -1 : reply->number;
    self->previous = -1;
    if (reply->type == TYPE_TEXT)
        op->is_disordered =
            !typed_integer(reply->text, &op->shown.scores[__builtin_ctz(op->members)]);
    else
        members_take(self, reply);
}

static void schedule(struct ranker *self, uint64_t pause_us)
{
    const struct redis_run *run = self->all->run;
    uint64_t beat_us = run->frontend->setup.seconds * UINT64_C(1000000) / FAULT_BEATS;

    if (run->phase == FRONTEND_FAULTS)
        pause_us = beat_us - redis_now_us(run) % beat_us;
    sim_call(run->frontend->setup.sim,
             redis_now_us(run) + pause_us + (uint64_t)draw(self, JITTER_US), command_send, self, 0);
}

static void command_answered(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct ranker *self = data;
    const struct redis_run *run = self->all->run;
    bool is_final = run->phase == FRONTEND_FINAL, has_failed;
    enum redis_error error;

    (void)at;
    if (self->client.count)
        return;
    if (self->is_in_block && reply->count)
        reply = reply->items;
    self->op->outcome = redis_reply_outcome(reply, &error);
    if (self->op->outcome != OUTCOME_UNKNOWN)
        self->op->ended = redis_now_us(run);
    if (reply->type > TYPE_ERROR)
        result_take(self, reply);
    has_failed = reply->type <= TYPE_ERROR;
    if (error || (has_failed && (is_final ? !self->commands : redis_is_calm(run, self->op->began))))
        verdict_add(run->frontend->setup.verdict, VERDICT_REDIS,
                    "sorted set z%" PRIu32 ": command %" PRIu32 " fails without a cause",
                    self->board, self->op->command);
    if (is_final && has_failed)
        self->all->boards[self->board].count -= 1;
    else if (is_final)
        self->commands = ++self->board < self->all->current ? READS_MAX : 0;
    schedule(self, has_failed ? RETRY_US : 0);
}

// ---- the clients --------------------------------------------------------------------------------

static void command_send(void *data, uint64_t number)
{
    struct ranker *self = data;
    struct redis_client *client = &self->client;
    struct redis_run *run = self->all->run;
    struct buffer words = {0};
    int wrapping = draw(self, 8);

    (void)number;
    if (!self->commands || run->phase == FRONTEND_STOP) {
        redis_client_disconnect(client);
        self->is_active = false;
        run->busy -= 1;
        return;
    }
    self->commands -= 1;
    self->row = rows;
    if (run->phase != FRONTEND_FINAL)
        row_draw(self);
    if (wrapping == 0)
        buffer_add_format(&words, "eval return(redis.call(unpack(ARGV))) 1 z%" PRIu32 " ",
                          self->board);
    op_begin(self, &self->all->boards[self->board], &words);
    redis_client_roam(client);
    (void)redis_client_add(client, slice_of_text("quorate level quorum quorum quorum quorum"));
    self->is_in_block = wrapping == 1;
    if (self->is_in_block)
        (void)redis_client_add(client, slice_of_text("multi"));
    self->op->command = redis_client_add(client, buffer_slice(&words));
    if (self->is_in_block) {
        (void)redis_client_add(client, slice_of_text("ping"));
        (void)redis_client_add(client, slice_of_text("exec"));
    }
    redis_client_send(client, redis_patience_us(run));
    buffer_done(&words);
}

static uint32_t commands_of(const struct redis_rankers *all, uint32_t client)
{
    if (all->run->phase == FRONTEND_FINAL)
        return client == 0 ? READS_MAX : 0;
    if (all->run->phase == FRONTEND_HEALTHY)
        return HEALTHY_COMMANDS;
    return all->run->phase == FRONTEND_FAULTS ? FAULT_BEATS : 0;
}

void redis_rankers_start(struct redis_rankers *all)
{
    struct redis_run *run = all->run;
    const struct frontend_setup *setup = &run->frontend->setup;

    if (!setup->has_sorted_sets || run->flushes_all)
        return;
    all->current += all->boards[all->current].count > 0;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct ranker *self = &all->clients[i];

        self->commands = commands_of(all, i);
        if (self->is_active)
            continue;
        self->board = 0;
        self->is_active = true;
        run->busy += 1;
        schedule(self, 0);
    }
}

void redis_rankers_judge(const struct redis_rankers *all)
{
    for (uint32_t i = 0; i < BOARDS && all->boards[i].count; i++) {
        char name[16];

        (void)snprintf(name, sizeof name, "z%" PRIu32, i);
        board_check(&all->boards[i], name, all->run->frontend->setup.verdict);
    }
}

struct redis_rankers *redis_rankers_new(struct redis_run *run)
{
    struct redis_rankers *all = memory_new(sizeof *all);

    all->run = run;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct ranker *self = &all->clients[i];

        self->all = all;
        self->client = (struct redis_client){
            .ports = &run->ports, .database = 1, .reply = command_answered, .data = self};
        rng_init(&self->client.rng, rng_mix(run->frontend->setup.seed ^ 0x25e7) + i);
    }
    return all;
}

void redis_rankers_free(struct redis_rankers *all)
{
    for (uint32_t i = 0; i < CLIENTS; i++)
        redis_client_done(&all->clients[i].client);
    free(all);
}
