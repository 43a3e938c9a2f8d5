// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/liveness.h"

#include "base/check.h"
#include "node/data/region.h"
#include "sim/cluster/world/host.h"

#include <stdlib.h>

static const char *const levels[] = {"one one", "quorum quorum", "all all all all", "local local",
                                     "local each"};

// @ stands for the level, and # for a key of its own. No reply is required of the first two steps,
// because a region may have no replicas.
static const struct {
    const char *command, *reply;
} steps[] = {{"quorate level @", NULL},
             {"set # 1", NULL},
             {"eval return(redis.call('incr',KEYS[1])) 1 #", ":2\r\n"},
             {"get #", "$1\r\n2\r\n"},
             {"watch #", "+OK\r\n"},
             {"multi", "+OK\r\n"},
             {"append # 3", "+QUEUED\r\n"},
             {"exec", "*1\r\n:2\r\n"},
             {"getdel #", "$2\r\n23\r\n"}};

enum { LEVELS = sizeof levels / sizeof *levels, STEPS = sizeof steps / sizeof *steps };

enum { SLOW_COMMIT_US = TIMEOUT_MS_DEFAULT * 450 }; // forwarding shortens the timeout a little

struct redis_liveness {
    struct redis_run *run;
    struct redis_client client;
    uint32_t level, step;
    uint64_t began_us; // of the level
    uint64_t sent_us;  // of the step
};

static void step_send(void *data, uint64_t number)
{
    struct redis_liveness *self = data;
    struct buffer words = {0};

    (void)number;
    if (self->level == LEVELS) {
        redis_client_disconnect(&self->client);
        self->run->busy -= 1;
        return;
    }
    if (!self->step) {
        redis_client_roam(&self->client);
        self->began_us = redis_now_us(self->run);
    }
    for (const char *at = steps[self->step].command; *at; at++) {
        if (*at == '@')
            buffer_add_slice(&words, slice_of_text(levels[self->level]));
        else if (*at == '#')
            buffer_add_format(&words, "live%u", self->level);
        else
            buffer_add_u8(&words, (uint8_t)*at);
    }
    self->sent_us = redis_now_us(self->run);
    (void)redis_client_add(&self->client, buffer_slice(&words));
    redis_client_send(&self->client, redis_patience_us(self->run));
    buffer_done(&words);
}

// A region without replicas can write at `each`, but must refuse a `local` read.
static bool is_refused_for_region(const struct redis_liveness *self, struct slice reply)
{
    static const char reason[] = "has no replicas";
    struct sim *sim = self->run->frontend->setup.sim;
    const struct node *node = host_node(sim, self->client.node);
    const struct topology *topology = node ? node_topology(node) : NULL;

    return topology && reply.size && memmem(reply.data, reply.size, reason, sizeof reason - 1) &&
           regions_find(&topology->regions, host_member(sim, self->client.node)->region) < 0;
}

// A leader waits for the owners beyond a majority only for half of the timeout.
static bool is_slow_commit(const struct redis_liveness *self, struct slice reply)
{
    const char *level = levels[self->level];

    return (strstr(level, "all") || strstr(level, "each")) &&
           redis_text_begins(reply, "-ERR TIMEOUT it has taken effect") &&
           redis_now_us(self->run) - self->sent_us >= SLOW_COMMIT_US &&
           verdict_exempts(self->run->frontend->setup.verdict, EXEMPT_SLOW_COMMIT);
}

static void step_answered(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct redis_liveness *self = data;
    const struct frontend_setup *setup = &self->run->frontend->setup;
    const char *wanted = steps[self->step].reply;
    bool is_right = slice_is(reply->raw, wanted ? wanted : "+OK\r\n");

    (void)at;
    if (!is_right && wanted && redis_is_steady(self->run, self->began_us) &&
        !is_refused_for_region(self, reply->raw) && !is_slow_commit(self, reply->raw))
        verdict_add(setup->verdict, VERDICT_REDIS,
                    "a healthy cluster refuses '%s' at the level '%s', or answers wrongly",
                    steps[self->step].command, levels[self->level]);
    if (!is_right || ++self->step == STEPS) {
        self->step = 0;
        self->level += 1;
    }
    sim_call(setup->sim, redis_now_us(self->run), step_send, self, 0);
}

void redis_liveness_start(struct redis_liveness *self)
{
    struct redis_run *run = self->run;

    if (run->phase != FRONTEND_HEALTHY || run->flushes_all || !run->frontend->setup.keeps_up)
        return;
    run->busy += 1;
    sim_call(run->frontend->setup.sim, redis_now_us(run), step_send, self, 0);
}

struct redis_liveness *redis_liveness_new(struct redis_run *run)
{
    struct redis_liveness *self = memory_new(sizeof *self);

    self->run = run;
    self->client = (struct redis_client){
        .ports = &run->ports, .database = 1, .reply = step_answered, .data = self};
    rng_init(&self->client.rng, rng_mix(run->frontend->setup.seed ^ 0x11fe));
    return self;
}

void redis_liveness_free(struct redis_liveness *self)
{
    redis_client_done(&self->client);
    free(self);
}
