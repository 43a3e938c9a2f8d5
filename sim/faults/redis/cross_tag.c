// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/cross_tag.h"

#include "base/check.h"
#include "node/data/typed.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    CLIENTS = 4,
    TAGS = 4,
    FAULT_BEATS = 24, // on which all idle clients send a request
    HEALTHY_REQUESTS = 8,
    FAULT_ERAS = 3, // each has its own tags, and the last era is the healthy phase
    ERAS = FAULT_ERAS + 1,
    BLOCKS_MAX = CLIENTS * FAULT_BEATS,
    READS_MAX = 20,
    JITTER_US = 3000,
    RETRY_US = 300000
};

struct block {
    const struct redis_link *link;
    uint32_t tags; // a bit for each
    bool writes;
    enum redis_outcome outcome;
    int64_t places[TAGS]; // twice the counter, plus one for a read
};

struct era {
    struct block blocks[BLOCKS_MAX];
    uint32_t count;
    const char *anomaly;
};

struct cross_client {
    struct redis_cross_tag *all;
    struct redis_client client;
    struct block *block; // NULL: a plain MSET
    uint32_t requests;   // that remain
    uint32_t era;
    struct block final; // it is read tag by tag, which the smallest operations-max allows
    bool is_active, has_failed;
};

struct redis_cross_tag {
    struct redis_run *run;
    struct cross_client clients[CLIENTS];
    struct era eras[ERAS];
};

static void request(void *data, uint64_t number);

// ---- the check ----------------------------------------------------------------------------------

static int64_t number_of(const struct redis_reply *reply)
{
    int64_t number = reply->number;

    return reply->type == TYPE_TEXT && !typed_integer(reply->text, &number) ? -1 : number;
}

// The last command is an MGET of both counters and the string of each tag.
static void values_take(struct cross_client *self, struct block *block,
                        const struct redis_reply *list)
{
    struct era *era = &self->all->eras[self->era];
    const struct redis_reply *item = list->items;

    check(list->count == 3 * (uint32_t)__builtin_popcount(block->tags));
    for (uint32_t tag = 0; tag < TAGS; tag++) {
        if (!(block->tags >> tag & 1))
            continue;
        block->places[tag] = 2 * number_of(item) + !block->writes;
        if (number_of(item) != number_of(item + 1))
            era->anomaly = "a tag has a part of a block";
        if (number_of(item + 2) != number_of(list->items + 2))
            era->anomaly = "a block saw a part of an MSET";
        item += 3;
    }
}

static bool precedes(const struct block *a, const struct block *b)
{
    for (uint32_t tag = 0; tag < TAGS; tag++) {
        if (a != b && (a->tags & b->tags) >> tag & 1 && a->places[tag] < b->places[tag] + b->writes)
            return true;
    }
    return false;
}

// Takes away blocks that no remaining one precedes. Two writes with one place precede each other.
static bool has_order(const struct era *era)
{
    const struct block *left[BLOCKS_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < era->count; i++) {
        if (era->blocks[i].outcome == OUTCOME_ANSWERED)
            left[count++] = &era->blocks[i];
    }
    for (uint32_t at = 0, other; at < count;) {
        for (other = 0; other < count && !precedes(left[other], left[at]);)
            other++;
        if (other < count) {
            at += 1;
        } else {
            left[at] = left[--count];
            at = 0;
        }
    }
    return count == 0;
}

static bool has_incident(const struct cross_client *self, unsigned kinds)
{
    const struct incidents *incidents = self->all->run->frontend->setup.verdict->incidents;

    for (uint32_t i = 0; i < 2 * TAGS; i++) {
        char name[32];

        (void)snprintf(name, sizeof name, "{x%" PRIu32 ".%" PRIu32 "}%c", self->era, i / 2,
                       "ab"[i % 2]);
        if (incidents_on_key(incidents, kinds, incidents_key(incidents, "$redis.1", name, "").low,
                             0, UINT64_MAX))
            return true;
    }
    return false;
}

static void era_check(struct cross_client *self, const struct block *final)
{
    const struct frontend_setup *setup = &self->all->run->frontend->setup;
    struct era *era = &self->all->eras[self->era];
    bool lacked_leader = false, is_counted = true;

    for (uint32_t tag = 0; tag < TAGS; tag++) {
        int64_t least = 0, most = 0;

        for (const struct block *block = era->blocks; block < era->blocks + era->count; block++) {
            bool counts = block->writes && block->tags >> tag & 1;

            least += counts && block->outcome == OUTCOME_ANSWERED;
            most += counts && block->outcome != OUTCOME_REFUSED;
            lacked_leader |= block->link->lacked_leader;
        }
        is_counted &= final->places[tag] / 2 >= least && final->places[tag] / 2 <= most;
        setup->verdict->writes_judged += (uint64_t)least;
    }
    if (!has_order(era))
        era->anomaly = "the blocks have no order";
    if (!is_counted)
        era->anomaly = "a total lacks an acknowledged block, or has a refused one";
    if (!era->anomaly || (has_incident(self, INCIDENT_QUORUM_BROKEN | INCIDENT_DECLARED_DEAD) &&
                          verdict_exempts(setup->verdict, EXEMPT_QUORUM_LOST_DISK)))
        return;
    if (!is_counted || !lacked_leader ||
        !(setup->is_everywhere || has_incident(self, INCIDENT_DISTURBED)) ||
        !verdict_exempts(setup->verdict, EXEMPT_REDIS_INTERLEAVED))
        verdict_add(setup->verdict, VERDICT_REDIS, "tags {x%" PRIu32 ".*}: %s", self->era,
                    era->anomaly);
}

static void reply_take(struct cross_client *self, const struct redis_reply *reply)
{
    const struct redis_run *run = self->all->run;
    const struct frontend_setup *setup = &run->frontend->setup;
    enum redis_error error;
    enum redis_outcome outcome = redis_reply_outcome(reply, &error);

    if (outcome != OUTCOME_ANSWERED && run->phase == FRONTEND_HEALTHY &&
        redis_is_calm(run, run->phase_began_us) && setup->has_short_queues)
        verdict_add(setup->verdict, VERDICT_REDIS, "a block across tags failed without a fault");
    if (!self->block)
        return;
    self->block->outcome = outcome;
    if (outcome == OUTCOME_ANSWERED)
        values_take(self, self->block, &reply->items[reply->count - 1]);
    if (outcome == OUTCOME_ANSWERED)
        probe_hit(setup->sim, PROBE_BLOCK_ACROSS_TAGS);
}

// ---- the clients --------------------------------------------------------------------------------

// Adds a command with these keys of each tag. Each key is followed by `value`, unless that is 0.
static void command_add(struct cross_client *self, const char *name, uint32_t tags,
                        const char *keys, uint32_t value)
{
    struct buffer words = {0};

    buffer_add_format(&words, "%s", name);
    for (uint32_t tag = 0; tag < TAGS; tag++) {
        for (const char *key = keys; *key && tags >> tag & 1; key++) {
            buffer_add_format(&words, " {x%" PRIu32 ".%" PRIu32 "}%c", self->era, tag, *key);
            if (value)
                buffer_add_format(&words, " %" PRIu32, value);
        }
    }
    (void)redis_client_add(&self->client, buffer_slice(&words));
    buffer_done(&words);
}

static void block_add(struct cross_client *self, bool sets_strings)
{
    struct era *era = &self->all->eras[self->era];
    struct rng *rng = &self->client.rng;
    struct block *block = self->block = &era->blocks[era->count++];
    uint32_t first = (uint32_t)rng_below(rng, TAGS);

    check(era->count <= BLOCKS_MAX);
    *block = (struct block){.writes = rng_below(rng, 3), .outcome = OUTCOME_UNKNOWN};
    while (__builtin_popcount(block->tags) < 2)
        block->tags = (uint32_t)rng_below(rng, 1 << TAGS);
    command_add(self, "multi", 0, "", 0);
    if (rng_below(rng, 4) == 0)
        command_add(self, "select 1", 0, "", 0);
    for (uint32_t i = 0; block->writes && i < 2 * TAGS; i++) {
        if (block->tags >> (first + i) % TAGS & 1)
            command_add(self, "incr", 1u << (first + i) % TAGS, i < TAGS ? "a" : "b", 0);
    }
    if (sets_strings)
        command_add(self, "mset", (1 << TAGS) - 1, "s", era->count);
    command_add(self, "mget", block->tags, "abs", 0);
    command_add(self, "exec", 0, "", 0);
}

static void schedule(struct cross_client *self)
{
    const struct redis_run *run = self->all->run;
    uint64_t beat_us = run->frontend->setup.seconds * UINT64_C(1000000) / FAULT_BEATS;
    uint64_t due_us = redis_now_us(run) + (self->has_failed ? RETRY_US : 0);

    if (run->phase == FRONTEND_FAULTS)
        due_us += beat_us - due_us % beat_us;
    sim_call(run->frontend->setup.sim, due_us + rng_below(&self->client.rng, JITTER_US), request,
             self, 0);
}

static void on_reply(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct cross_client *self = data;

    (void)at;
    if (self->client.count)
        return;
    self->has_failed = self->all->run->phase == FRONTEND_FINAL && reply->type != TYPE_LIST;
    if (self->all->run->phase != FRONTEND_FINAL) {
        reply_take(self, reply);
    } else if (!self->has_failed) {
        values_take(self, &self->final, reply);
        self->final.tags = (self->final.tags << 1) % (1 << TAGS);
        if (!self->final.tags) {
            era_check(self, &self->final);
            self->final.tags = 1;
            self->era += 1;
        }
        self->requests = self->era < ERAS ? READS_MAX : 0;
    } else if (!self->requests) {
        verdict_add(self->all->run->frontend->setup.verdict, VERDICT_REDIS,
                    "the keys of blocks across tags cannot be read after healing");
    }
    schedule(self);
}

static void request(void *data, uint64_t number)
{
    struct cross_client *self = data;
    struct redis_run *run = self->all->run;
    uint64_t part = (redis_now_us(run) - run->phase_began_us) * FAULT_ERAS /
                    (run->frontend->setup.seconds * UINT64_C(1000000));
    bool is_healthy = run->phase == FRONTEND_HEALTHY;
    bool sets_strings = is_healthy && redis_is_calm(run, run->phase_began_us) &&
                        run->frontend->setup.has_short_queues && rng_below(&self->client.rng, 2);

    (void)number;
    if (self->requests == 0 || run->phase == FRONTEND_STOP) {
        redis_client_disconnect(&self->client);
        self->is_active = false;
        run->busy -= 1;
        return;
    }
    self->requests -= 1;
    self->block = NULL;
    redis_client_roam(&self->client);
    if (run->phase != FRONTEND_FINAL)
        self->era = is_healthy ? FAULT_ERAS : (uint32_t)(part % FAULT_ERAS);
    if (run->phase == FRONTEND_FINAL)
        command_add(self, "mget", self->final.tags, "abs", 0);
    else if (sets_strings && rng_below(&self->client.rng, 2))
        command_add(self, "mset", (1 << TAGS) - 1, "s",
                    BLOCKS_MAX + (uint32_t)rng_below(&self->client.rng, 1000000) + 1);
    else
        block_add(self, sets_strings);
    redis_client_send(&self->client, redis_patience_us(run));
    if (self->block)
        self->block->link = self->client.link;
}

void redis_cross_tag_start(struct redis_cross_tag *all)
{
    struct redis_run *run = all->run;

    for (uint32_t i = 0; run->frontend->setup.has_tags && !run->flushes_all && i < CLIENTS; i++) {
        struct cross_client *self = &all->clients[i];

        self->requests = run->phase == FRONTEND_FAULTS    ? FAULT_BEATS
                         : run->phase == FRONTEND_HEALTHY ? HEALTHY_REQUESTS
                                                          : 0;
        if (run->phase == FRONTEND_FINAL && i == 0)
            self->requests = READS_MAX;
        if (self->is_active)
            continue;
        self->era = 0;
        self->final.tags = 1;
        self->is_active = true;
        run->busy += 1;
        schedule(self);
    }
}

struct redis_cross_tag *redis_cross_tag_new(struct redis_run *run)
{
    struct redis_cross_tag *all = memory_new(sizeof *all);

    all->run = run;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct cross_client *self = &all->clients[i];

        self->all = all;
        self->client = (struct redis_client){
            .ports = &run->ports, .database = 1, .reply = on_reply, .data = self};
        rng_init(&self->client.rng, rng_mix(run->frontend->setup.seed ^ 0xc7a6) + i);
    }
    return all;
}

void redis_cross_tag_free(struct redis_cross_tag *all)
{
    for (uint32_t i = 0; i < CLIENTS; i++)
        redis_client_done(&all->clients[i].client);
    free(all);
}
