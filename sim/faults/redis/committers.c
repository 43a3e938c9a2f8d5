// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/committers.h"

#include "base/check.h"
#include "sim/faults/redis/players.h"

#include <inttypes.h>
#include <stdlib.h>

enum { CLIENTS = 2, TRIALS_MAX = 24, ENTRIES = 3, PAUSE_US = 400000 };

// A command that deletes what it has seen runs at a quorum, because one replica may have only a
// part of the old entries.
enum change { CHANGE_ADDS, CHANGE_REMOVES, CHANGE_REPLACES };

// Old entries begin with "o", and new ones with "n". Each @ stands for the trial's hash tag.
static const struct form {
    const char *fill, *change, *read;
    enum change kind;
} forms[] = {
    {"hset @a x o y o z o", "hmset @a z n y n x n", "hvals @a", CHANGE_ADDS},
    {"hset @a x o y o z o", "hdel @a x y z", "hvals @a", CHANGE_REMOVES},
    {"hset @a x o y o z o", "del @a", "hvals @a", CHANGE_REMOVES},
    {"hset @a x o y o z o", "mset @a n @b n @c n", "hvals @a", CHANGE_REPLACES},
    {"sadd @a o1 o2 o3", "sadd @a n1 n2 n3", "smembers @a", CHANGE_ADDS},
    {"sadd @a o1 o2 o3", "srem @a o1 o2 o3", "smembers @a", CHANGE_REMOVES},
    {"zadd @a 1 o1 2 o2 3 o3", "zadd @a 1 n1 2 n2 3 n3", "zrange @a 0 -1", CHANGE_ADDS},
    {"zadd @a 1 o1 2 o2 3 o3", "zrem @a o1 o2 o3", "zrange @a 0 -1", CHANGE_REMOVES},
    // Some nodes read only three of these members, and send an open-ended commit (port.c).
    {"sadd @a o1 o2 o3 o4 o5 o6", "del @a", "smembers @a", CHANGE_REMOVES},
    {"zadd @a 1 o1 2 o2 3 o3 4 o4 5 o5 6 o6", "del @a", "zrange @a 0 -1", CHANGE_REMOVES},
    {"mset @a o @b o @c o", "mset @c n @b n @a n", "exists @a", CHANGE_ADDS},
    {"mset @a o @b o @c o", "unlink @a @b @c", "exists @a", CHANGE_REMOVES},
};

struct trial {
    const struct form *form;
    enum redis_outcome filled, changed;
    const struct redis_link *links[2]; // of those commands
    bool is_void;                      // a program was declined, or a final read has failed
    uint32_t old, new;                 // entries in the final reads
};

enum step { STEP_FILL, STEP_CHANGE, STEP_READ };

struct committer {
    struct redis_run *run;
    struct redis_client client;
    uint32_t number;
    enum step step;
    struct trial trials[TRIALS_MAX];
    uint32_t count; // the last one is the present trial; reading removes it
};

struct redis_committers {
    struct committer clients[CLIENTS];
};

static void step_send(void *data, uint64_t number);

static void tag_expand(const struct committer *self, const char *text, struct buffer *out)
{
    for (; *text; text++) {
        if (*text == '@')
            buffer_add_format(out, "{p%" PRIu32 ".%" PRIu32 "}", self->number, self->count);
        else
            buffer_add_u8(out, (uint8_t)*text);
    }
}

// ---- the check ----------------------------------------------------------------------------------

static void entries_count(struct trial *trial, const struct redis_reply *reply)
{
    if (reply->type < TYPE_ERROR ||
        (reply->type == TYPE_ERROR && !redis_text_begins(reply->text, "WRONGTYPE")))
        trial->is_void = true;
    for (uint32_t i = 0; reply->type == TYPE_LIST && i < reply->count; i++) {
        trial->old += redis_text_begins(reply->items[i].text, "o");
        trial->new += redis_text_begins(reply->items[i].text, "n");
    }
}

static const char *trial_fault(const struct trial *trial)
{
    bool is_removed = trial->form->kind == CHANGE_REMOVES && trial->changed != OUTCOME_REFUSED;

    if (trial->old % ENTRIES || trial->new % ENTRIES)
        return "a command is torn";
    if (trial->filled == OUTCOME_ANSWERED && !is_removed && !trial->old && !trial->new)
        return "the old value is gone without a new one";
    if ((trial->filled == OUTCOME_REFUSED && trial->old) ||
        (trial->changed == OUTCOME_REFUSED && trial->new))
        return "a refused command has taken effect";
    return NULL;
}

// Anti-entropy may have copied a part of a commit from the only disk that had it.
static void trial_check(const struct committer *self, const struct trial *trial)
{
    struct verdict *verdict = self->run->frontend->setup.verdict;
    const char *why = trial->is_void ? NULL : trial_fault(trial);
    struct buffer name = {0};
    uint64_t hash;

    verdict->reads_judged += !trial->is_void;
    if (!why)
        return;
    tag_expand(self, "@a", &name);
    buffer_add_u8(&name, 0);
    hash = incidents_key(verdict->incidents, "$redis.1", (const char *)name.data, "").low;
    if (!incidents_on_key(verdict->incidents, INCIDENT_DISK_LOST | INCIDENT_DECLARED_DEAD, hash, 0,
                          UINT64_MAX) ||
        !verdict_exempts(verdict, EXEMPT_LAST_REPLICA_LOST))
        verdict_add(verdict, VERDICT_REDIS, "committing %s: %s (%" PRIu32 " old, %" PRIu32 " new)",
                    (const char *)name.data, why, trial->old, trial->new);
    buffer_done(&name);
}

// ---- the clients --------------------------------------------------------------------------------

static void step_answered(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct committer *self = data;
    struct trial *trial = &self->trials[self->count - 1];
    enum redis_error error;
    enum redis_outcome outcome = redis_reply_outcome(reply, &error);
    uint64_t pause_us = self->step == STEP_READ ? 0 : rng_below(&self->client.rng, PAUSE_US);

    (void)at;
    if (self->step == STEP_READ)
        entries_count(trial, reply);
    if (self->client.count)
        return;
    if (self->step == STEP_READ) {
        for (enum step step = STEP_FILL; step < STEP_READ; step++)
            trial->is_void |= trial->links[step] && trial->links[step]->lacked_leader;
        trial_check(self, trial);
        self->count -= 1;
    } else if (self->step == STEP_FILL) {
        trial->filled = outcome;
        self->step = outcome == OUTCOME_ANSWERED ? STEP_CHANGE : STEP_FILL;
    } else {
        trial->changed = outcome;
        self->step = STEP_FILL;
    }
    sim_call(self->run->frontend->setup.sim, redis_now_us(self->run) + pause_us, step_send, self,
             0);
}

static void command_add(struct committer *self, const char *text)
{
    struct buffer words = {0};

    tag_expand(self, text, &words);
    (void)redis_client_add(&self->client, buffer_slice(&words));
    buffer_done(&words);
}

static void commands_add(struct committer *self, const struct form *form)
{
    static const char *const levels[] = {"quorate level quorum quorum quorum quorum",
                                         "quorate level quorum quorum", "quorate level one one",
                                         "quorate level local local"};
    bool is_any = self->step == STEP_CHANGE && form->kind == CHANGE_ADDS;

    command_add(self, levels[is_any ? rng_below(&self->client.rng, 4) : 0]);
    command_add(self, (const char *[]){form->fill, form->change, form->read}[self->step]);
    if (self->step == STEP_READ)
        command_add(self, "mget @a @b @c");
}

static bool has_finished(const struct committer *self)
{
    if (self->step == STEP_READ)
        return !self->count;
    return self->run->phase != FRONTEND_FAULTS ||
           (self->step == STEP_FILL && self->count == TRIALS_MAX);
}

static void step_send(void *data, uint64_t number)
{
    struct committer *self = data;
    struct trial *trial;

    (void)number;
    if (has_finished(self)) {
        redis_client_disconnect(&self->client);
        self->run->busy -= 1;
        return;
    }
    if (self->step == STEP_FILL)
        self->trials[self->count++] = (struct trial){
            .form = &forms[rng_below(&self->client.rng, sizeof forms / sizeof *forms)],
            .changed = OUTCOME_REFUSED};
    trial = &self->trials[self->count - 1];
    redis_client_roam(&self->client);
    commands_add(self, trial->form);
    redis_client_send(&self->client, redis_patience_us(self->run));
    if (self->step != STEP_READ)
        trial->links[self->step] = self->client.link;
}

void redis_committers_start(struct redis_committers *all)
{
    struct redis_run *run = all->clients->run;

    if (!run->frontend->setup.has_tags || run->flushes_all ||
        (run->phase != FRONTEND_FAULTS && run->phase != FRONTEND_FINAL))
        return;
    for (struct committer *self = all->clients; self < all->clients + CLIENTS; self++) {
        check(!self->client.count);
        self->step = run->phase == FRONTEND_FINAL ? STEP_READ : STEP_FILL;
        run->busy += 1;
        sim_call(run->frontend->setup.sim, redis_now_us(run), step_send, self, 0);
    }
}

struct redis_committers *redis_committers_new(struct redis_run *run)
{
    struct redis_committers *all = memory_new(sizeof *all);

    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct committer *self = &all->clients[i];

        self->run = run;
        self->number = i;
        self->client = (struct redis_client){
            .ports = &run->ports, .database = 1, .reply = step_answered, .data = self};
        rng_init(&self->client.rng, rng_mix(run->frontend->setup.seed ^ 0xc0331) + i);
    }
    return all;
}

void redis_committers_free(struct redis_committers *all)
{
    for (uint32_t i = 0; i < CLIENTS; i++)
        redis_client_done(&all->clients[i].client);
    free(all);
}
