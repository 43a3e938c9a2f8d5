// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/renewers.h"

#include "base/check.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/players.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    CLIENTS = 4,
    MEMBERS = 6,
    KEY_COMMANDS = 24,
    PHASE_COMMANDS = 3 * KEY_COMMANDS,
    PAUSE_US = 400000,
    TTL_MS = 2500,
    MARGIN_US = 500000 // by which the nodes' times may differ
};

enum chore { CHORE_FILL, CHORE_ADD, CHORE_RENEW, CHORE_READ, CHORE_PROBE };

struct renewer {
    struct redis_renewers *all;
    struct redis_client client;
    uint32_t commands; // that remain in the phase
    bool is_active;
    uint32_t key;
    uint32_t key_commands;
    enum chore chore;
    bool knew_time; // all nodes, when the command was sent
    uint64_t sent_us, ttl_us;
    uint64_t earliest_us, latest_us; // the bounds of the first members' deadline
    uint64_t doubt_us; // the earliest deadline of a renewal that may take effect at any time
};

struct redis_renewers {
    struct redis_run *run;
    struct renewer clients[CLIENTS];
    uint32_t keys;
};

static void chore_send(void *data, uint64_t number);

// ---- the check ----------------------------------------------------------------------------------

static void renewal_note(struct renewer *self, const struct redis_reply *reply)
{
    uint64_t now_us = redis_now_us(self->all->run);
    uint64_t earliest_us = self->sent_us + self->ttl_us - MARGIN_US;
    enum redis_error error;

    if (redis_reply_outcome(reply, &error) == OUTCOME_UNKNOWN && earliest_us < self->doubt_us)
        self->doubt_us = earliest_us;
    if (reply->type != TYPE_NUMBER || !reply->number || self->sent_us > self->latest_us)
        return;
    if (now_us < self->earliest_us)
        self->earliest_us = earliest_us;
    self->latest_us = now_us + self->ttl_us + MARGIN_US;
}

// A node that has just started can show an expired value (docs/reference/limits.md).
static bool all_know_time(const struct sim *sim)
{
    for (uint32_t node = 0; node < sim_nodes(sim); node++) {
        if (!host_node(sim, node) || !node_expiry_ms(host_node(sim, node)))
            return false;
    }
    return true;
}

static const char *read_fault(const struct renewer *self, uint32_t found, bool lacks_late)
{
    const struct redis_run *run = self->all->run;
    uint64_t now_us = redis_now_us(run);

    if (now_us > self->latest_us && !(self->knew_time && all_know_time(run->frontend->setup.sim)))
        return NULL;
    if (found && found != MEMBERS)
        return "shows only some of the members";
    if ((!found || lacks_late) && now_us < self->earliest_us && now_us < self->doubt_us)
        return "misses members before their deadline";
    if (found && self->sent_us > self->latest_us && self->doubt_us == UINT64_MAX)
        return "shows the members after their deadline";
    return NULL;
}

static void read_check(const struct renewer *self, const struct redis_reply *reply)
{
    struct verdict *verdict = self->all->run->frontend->setup.verdict;
    uint32_t found = reply->type == TYPE_NUMBER && reply->number ? MEMBERS : 0;
    const char *why;
    char name[16];
    uint64_t hash;

    for (uint32_t i = 0; reply->type == TYPE_LIST && i < reply->count; i++)
        found += !slice_is(reply->items[i].text, "late");
    snprintf(name, sizeof name, "e%" PRIu32, self->key);
    hash = incidents_key(verdict->incidents, "$redis.1", name, "").low;
    verdict->reads_judged += 1;
    why = read_fault(self, found, reply->type == TYPE_LIST && reply->count == found);
    if (!why ||
        (incidents_on_key(verdict->incidents, INCIDENT_QUORUM_BROKEN | INCIDENT_DECLARED_DEAD, hash,
                          0, UINT64_MAX) &&
         verdict_exempts(verdict, EXEMPT_QUORUM_LOST_DISK)))
        return;
    if (!incidents_on_key(verdict->incidents, INCIDENT_TIME_UNSURE | INCIDENT_CLOCK_TRUSTED, hash,
                          0, UINT64_MAX) ||
        !verdict_exempts(verdict, found ? EXEMPT_LATE_EXPIRY : EXEMPT_EARLY_EXPIRY))
        verdict_add(verdict, VERDICT_REDIS, "renewing %s: a read %s", name, why);
}

// ---- the clients --------------------------------------------------------------------------------

static void chore_schedule(struct renewer *self)
{
    const struct redis_run *run = self->all->run;

    sim_call(run->frontend->setup.sim, redis_now_us(run) + rng_below(&self->client.rng, PAUSE_US),
             chore_send, self, 0);
}

static void chore_answered(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct renewer *self = data;

    (void)at;
    if (self->client.count)
        return;
    if (self->chore == CHORE_FILL && reply->type == TYPE_NUMBER)
        self->key_commands = KEY_COMMANDS;
    else if (self->chore == CHORE_RENEW)
        renewal_note(self, reply);
    else if (self->chore >= CHORE_READ && reply->type > TYPE_ERROR)
        read_check(self, reply);
    chore_schedule(self);
}

static void chore_draw(struct renewer *self, char *words, size_t size)
{
    static const char *const verbs[][3] = {{"sadd", "hset", "zadd"},
                                           {"sadd", "hset", "zadd"},
                                           {"pexpire", "pexpire", "pexpire"},
                                           {"smembers", "hkeys", "zrange"},
                                           {"sismember", "hexists", "zcount"}};
    static const char *const tails[][3] = {
        {" a b c d e f late", " a 1 b 1 c 1 d 1 e 1 f 1 late 1", " 1 a 2 b 3 c 4 d 5 e 6 f 7 late"},
        {" late", " late 1", " 8 late"},
        {" ", " ", " "},
        {"", "", " 0 -1"},
        {" c", " c", " 3 3"}};
    uint32_t types = self->all->run->frontend->setup.has_sorted_sets ? 3 : 2;
    uint64_t ttl_ms = 0;

    if (self->key_commands) {
        self->key_commands -= 1;
        self->chore = (enum chore)(CHORE_ADD + rng_below(&self->client.rng, CHORE_PROBE));
    } else {
        self->key = self->all->keys++;
        self->chore = CHORE_FILL;
        self->earliest_us = self->latest_us = self->doubt_us = UINT64_MAX;
    }
    if (self->chore == CHORE_RENEW)
        ttl_ms = MARGIN_US / 1000 + rng_below(&self->client.rng, TTL_MS);
    self->ttl_us = ttl_ms * 1000;
    snprintf(words, size, "%s e%" PRIu32 "%s%.0" PRIu64, verbs[self->chore][self->key % types],
             self->key, tails[self->chore][self->key % types], ttl_ms);
}

static void chore_send(void *data, uint64_t number)
{
    struct renewer *self = data;
    struct redis_run *run = self->all->run;
    char words[64];

    (void)number;
    if (!self->commands || run->phase == FRONTEND_STOP) {
        redis_client_disconnect(&self->client);
        self->is_active = false;
        run->busy -= 1;
        return;
    }
    self->commands -= 1;
    self->knew_time = all_know_time(run->frontend->setup.sim);
    self->sent_us = redis_now_us(run);
    chore_draw(self, words, sizeof words);
    redis_client_roam(&self->client);
    (void)redis_client_add(&self->client,
                           slice_of_text(self->chore != CHORE_ADD
                                             ? "quorate level quorum quorum quorum quorum"
                                         : run->rules.spans_regions ? "quorate level local local"
                                                                    : "quorate level one one"));
    (void)redis_client_add(&self->client, slice_of_text(words));
    redis_client_send(&self->client, redis_patience_us(run));
}

void redis_renewers_start(struct redis_renewers *all)
{
    struct redis_run *run = all->run;

    if (!run->frontend->setup.has_watch || run->flushes_all)
        return;
    for (struct renewer *self = all->clients; self < all->clients + CLIENTS; self++) {
        self->commands = run->phase == FRONTEND_FAULTS ? PHASE_COMMANDS : KEY_COMMANDS / 2;
        if (self->is_active)
            continue;
        self->is_active = true;
        run->busy += 1;
        chore_schedule(self);
    }
}

struct redis_renewers *redis_renewers_new(struct redis_run *run)
{
    struct redis_renewers *all = memory_new(sizeof *all);

    all->run = run;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct renewer *self = &all->clients[i];

        self->all = all;
        self->client = (struct redis_client){
            .ports = &run->ports, .database = 1, .reply = chore_answered, .data = self};
        rng_init(&self->client.rng, rng_mix(~run->frontend->setup.seed) + i);
    }
    return all;
}

void redis_renewers_free(struct redis_renewers *all)
{
    for (uint32_t i = 0; i < CLIENTS; i++)
        redis_client_done(&all->clients[i].client);
    free(all);
}
