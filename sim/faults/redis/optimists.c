// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/optimists.h"

#include "base/check.h"
#include "node/data/typed.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    CLIENTS = 4,
    FAULT_BEATS = 40, // on which all idle clients begin an attempt
    HEALTHY_ATTEMPTS = 8,
    FAULT_KEYS = 4, // each serves a part of the phase
    HEALTHY_STRING = FAULT_KEYS,
    HEALTHY_HASH,
    KEYS,
    NUMBERS = CLIENTS * FAULT_BEATS + 1,
    READS_MAX = 20,
    JITTER_US = 3000,
    RETRY_US = 300000
};

enum move { MOVE_SET, MOVE_INCREMENT, MOVE_SECOND_KEY, MOVE_UNWATCH, MOVE_PLAIN };

struct tally_key {
    bool is_taken[NUMBERS]; // an acknowledged increment has started from this number
    uint32_t acknowledged, unknown;
    uint32_t sent, ended; // writes
};

struct optimist {
    struct redis_optimists *all;
    struct redis_client client;
    uint32_t attempts; // that remain
    uint32_t key;
    enum move move;
    int64_t number;        // that it has read
    uint32_t ended_before; // writes of the key, when the attempt began
    bool is_writing;
    bool is_active;
};

struct redis_optimists {
    struct redis_run *run;
    struct optimist clients[CLIENTS];
    struct tally_key keys[KEYS];
};

static void attempt(void *data, uint64_t number);

// ---- the check ----------------------------------------------------------------------------------

static void complain(const struct optimist *self, const char *why)
{
    verdict_add(self->all->run->frontend->setup.verdict, VERDICT_REDIS,
                "watching w%" PRIu32 " at %" PRIi64 ": %s", self->key, self->number, why);
}

static void complain_of_loss(const struct optimist *self, const char *why)
{
    const struct redis_run *run = self->all->run;
    struct verdict *verdict = run->frontend->setup.verdict;
    bool needs_lock = self->key >= FAULT_KEYS;
    unsigned causes =
        needs_lock ? INCIDENT_DISTURBED : INCIDENT_QUORUM_BROKEN | INCIDENT_DECLARED_DEAD;
    char name[16];
    uint64_t hash;

    snprintf(name, sizeof name, "w%" PRIu32, self->key);
    hash = incidents_key(verdict->incidents, "$redis.1", name, "").low;
    if (!incidents_on_key(verdict->incidents, causes, hash, 0, UINT64_MAX) ||
        !verdict_exempts(verdict, needs_lock ? EXEMPT_REDIS_INTERLEAVED : EXEMPT_QUORUM_LOST_DISK))
        complain(self, why);
}

static void check_increment(struct optimist *self, const struct redis_reply *reply)
{
    struct tally_key *key = &self->all->keys[self->key];

    if (self->move == MOVE_PLAIN)
        self->number = reply->number - 1;
    if (self->number < 0 || self->number >= key->sent) {
        complain(self, "the number exceeds the increments that were sent");
        return;
    }
    if (self->move == MOVE_INCREMENT && (!reply->count || reply->items->number != self->number + 1))
        complain(self, "the block ran on another value than the client had read");
    if (key->is_taken[self->number])
        complain_of_loss(self, "two acknowledged increments started from this number");
    key->is_taken[self->number] = true;
    key->acknowledged += 1;
    self->all->run->frontend->setup.verdict->writes_judged += 1;
}

static void check_write(struct optimist *self, const struct redis_reply *reply)
{
    struct tally_key *key = &self->all->keys[self->key];
    enum redis_error error;

    key->ended += 1;
    if (reply->type <= TYPE_ERROR)
        key->unknown +=
            self->move != MOVE_SECOND_KEY && redis_reply_outcome(reply, &error) == OUTCOME_UNKNOWN;
    else if (reply->type != TYPE_NULL && self->move == MOVE_SECOND_KEY)
        complain(self, "a block with a second key has run");
    else if (reply->type != TYPE_NULL)
        check_increment(self, reply);
    else if (self->key >= FAULT_KEYS && !key->unknown && key->sent == self->ended_before + 1)
        complain_of_loss(self, "EXEC answered nil although no other client wrote");
}

static void check_total(const struct optimist *self)
{
    const struct tally_key *key = &self->all->keys[self->key];

    if (self->number < key->acknowledged)
        complain_of_loss(self, "the final number lacks an acknowledged increment");
    if (self->number > key->acknowledged + key->unknown)
        complain(self, "the final number counts an increment that was refused");
}

// ---- the clients --------------------------------------------------------------------------------

static void add_word(struct optimist *self, const char *word)
{
    (void)redis_client_add(&self->client, slice_of_text(word));
}

// Adds a command on the string, or its equivalent on a field. `number` is left out if it is 0.
static void add_access(struct optimist *self, const char *verb, int64_t number)
{
    bool is_hash = self->key == HEALTHY_HASH;
    char words[64];

    snprintf(words, sizeof words, "%s%s w%" PRIu32 "%s%s%.0" PRIi64, is_hash ? "h" : "", verb,
             self->key, is_hash ? " f" : "", number ? " " : "", number);
    add_word(self, words);
}

static void call_after(struct optimist *self, uint64_t us, void (*call)(void *, uint64_t))
{
    const struct redis_run *run = self->all->run;

    sim_call(run->frontend->setup.sim,
             redis_now_us(run) + us + rng_below(&self->client.rng, JITTER_US), call, self, 0);
}

static void schedule(struct optimist *self)
{
    const struct redis_run *run = self->all->run;
    uint64_t beat_us = run->frontend->setup.seconds * UINT64_C(1000000) / FAULT_BEATS;

    call_after(self, run->phase == FRONTEND_FAULTS ? beat_us - redis_now_us(run) % beat_us : 0,
               attempt);
}

static void send_write(void *data, uint64_t number)
{
    struct optimist *self = data;

    (void)number;
    if (!self->client.link) { // a new connection would watch nothing
        schedule(self);
        return;
    }
    add_word(self, self->move >= MOVE_UNWATCH ? "unwatch" : "multi");
    if (self->move != MOVE_UNWATCH) {
        add_access(self, self->move == MOVE_SET ? "set" : "incrby",
                   self->move == MOVE_SET ? self->number + 1 : 1);
        self->all->keys[self->key].sent += 1;
    }
    if (self->move == MOVE_SECOND_KEY)
        add_word(self, "get other");
    if (self->move < MOVE_UNWATCH)
        add_word(self, "exec");
    self->is_writing = true;
    redis_client_send(&self->client, redis_patience_us(self->all->run));
}

static void take_final(struct optimist *self, bool is_read)
{
    if (is_read) {
        check_total(self);
        self->attempts = ++self->key < KEYS ? READS_MAX : 0;
    } else if (self->attempts == 0) {
        complain(self, "the key cannot be read after healing");
    }
    call_after(self, is_read ? 0 : RETRY_US, attempt);
}

// Like many real clients, these ignore the reply to WATCH.
static void on_reply(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct optimist *self = data;
    bool is_read;

    (void)at;
    if (self->client.count)
        return;
    if (self->is_writing) {
        if (self->move != MOVE_UNWATCH)
            check_write(self, reply);
        schedule(self);
        return;
    }
    self->number = 0;
    is_read = reply->type == TYPE_NULL ||
              (reply->type == TYPE_TEXT && typed_integer(reply->text, &self->number));
    if (self->all->run->phase == FRONTEND_FINAL)
        take_final(self, is_read);
    else if (is_read)
        call_after(self, 0, send_write);
    else
        schedule(self);
}

static void attempt_draw(struct optimist *self)
{
    const struct redis_run *run = self->all->run;
    struct rng *rng = &self->client.rng;
    bool is_healthy = run->phase == FRONTEND_HEALTHY;
    uint64_t part_us = run->frontend->setup.seconds * UINT64_C(1000000) / FAULT_KEYS;

    self->key = (uint32_t)(is_healthy ? HEALTHY_STRING + rng_below(rng, 2)
                                      : redis_now_us(run) / part_us % FAULT_KEYS);
    self->move = (enum move)rng_below(rng, rng_below(rng, 4) ? MOVE_SECOND_KEY : MOVE_PLAIN);
    if (is_healthy && rng_below(rng, 4) == 0)
        self->move = MOVE_PLAIN;
    if (!is_healthy && rng_below(rng, 2)) // the guarantee holds at any level
        add_word(self, "quorate level one");
}

static void attempt(void *data, uint64_t number)
{
    struct optimist *self = data;
    struct redis_run *run = self->all->run;
    char watch[32];

    (void)number;
    if (self->attempts == 0 || run->phase == FRONTEND_STOP) {
        redis_client_disconnect(&self->client);
        self->is_active = false;
        run->busy -= 1;
        return;
    }
    self->attempts -= 1;
    redis_client_roam(&self->client);
    if (run->phase != FRONTEND_FINAL)
        attempt_draw(self);
    self->is_writing = false;
    self->ended_before = self->all->keys[self->key].ended;
    snprintf(watch, sizeof watch, "watch w%" PRIu32, self->key);
    add_word(self, watch);
    add_access(self, "get", 0);
    redis_client_send(&self->client, redis_patience_us(run));
}

static uint32_t attempts_of(const struct redis_run *run, uint32_t client)
{
    if (run->phase == FRONTEND_FINAL)
        return client == 0 ? READS_MAX : 0;
    if (run->phase == FRONTEND_HEALTHY)
        return redis_is_calm(run, redis_now_us(run)) ? HEALTHY_ATTEMPTS : 0;
    return run->phase == FRONTEND_FAULTS ? FAULT_BEATS : 0;
}

void redis_optimists_start(struct redis_optimists *all)
{
    struct redis_run *run = all->run;
    const struct frontend_setup *setup = &run->frontend->setup;

    if (!setup->has_watch || run->flushes_all)
        return;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct optimist *self = &all->clients[i];

        self->attempts = attempts_of(run, i);
        if (self->is_active)
            continue;
        self->key = 0;
        self->is_active = true;
        run->busy += 1;
        schedule(self);
    }
}

struct redis_optimists *redis_optimists_new(struct redis_run *run)
{
    struct redis_optimists *all = memory_new(sizeof *all);

    all->run = run;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct optimist *self = &all->clients[i];

        self->all = all;
        self->client = (struct redis_client){
            .ports = &run->ports, .database = 1, .reply = on_reply, .data = self};
        rng_init(&self->client.rng, rng_mix(run->frontend->setup.seed) + i);
    }
    return all;
}

void redis_optimists_free(struct redis_optimists *all)
{
    for (uint32_t i = 0; i < CLIENTS; i++)
        redis_client_done(&all->clients[i].client);
    free(all);
}
