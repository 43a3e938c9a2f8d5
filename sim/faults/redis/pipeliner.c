// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/pipeliner.h"

#include "base/check.h"
#include "sim/faults/redis/players.h"

#include <inttypes.h>
#include <stdlib.h>

enum { TRIALS_MAX = 32, CALLS = 8, KEYS = 2, PAUSE_US = 500000 };

// @ stands for the key, and # for the call's letter.
static const char *const forms[] = {
    "multi;append @ #;exec",
    "multi;append @ #;strlen @;exec",
    "multi;append @ #;set @x 1;exec", // declined at a weak level
    "multi;append @ #;select 1;exec", // never in a chain
    "append @ #",
    "eval return(redis.call('append',KEYS[1],ARGV[1])) 1 @ #",
    "eval redis.call('append',KEYS[1],ARGV[1])error('nothing\\32was\\32kept') 1 @ #",
    "eval_ro return(redis.call('strlen',KEYS[1])) 1 @"};

enum { BLOCK_FORMS = 4, FORMS = sizeof forms / sizeof *forms, FORM_READ = FORMS - 1 };

struct call {
    uint32_t form, key;
    uint32_t last; // the position of its last command in the pipeline
    enum redis_outcome outcome;
    int64_t length;
};

struct redis_pipeliner {
    struct redis_run *run;
    struct redis_client client;
    struct call trials[TRIALS_MAX][CALLS];
    uint32_t count; // the last one is the present trial; reading removes it
};

// The keys of every second trial share their hash tag.
static void key_add(const struct redis_pipeliner *self, uint32_t key, struct buffer *out)
{
    buffer_add_format(out, "{q%" PRIu32 ".%" PRIu32 "}%" PRIu32, self->count, self->count % 2 * key,
                      key);
}

// ---- the check ----------------------------------------------------------------------------------

static const char *value_fault(const struct call *calls, uint32_t key, struct slice value)
{
    int64_t found = 0, acknowledged = 0;

    for (uint32_t i = 0; i < CALLS; i++) {
        bool is_present = (size_t)found < value.size && value.data[found] == 'a' + i;

        if (calls[i].key != key)
            continue;
        found += is_present;
        if (calls[i].outcome == OUTCOME_REFUSED && is_present)
            return "a refused call has taken effect";
        if (calls[i].outcome != OUTCOME_ANSWERED)
            continue;
        if (calls[i].form != FORM_READ && !is_present)
            return "an acknowledged call is missing or out of order";
        acknowledged = is_present ? found : acknowledged;
        if (calls[i].length < acknowledged || calls[i].length > found)
            return "a reply contradicts the order of the calls";
    }
    return (size_t)found < value.size ? "a call is repeated or out of order" : NULL;
}

static void value_check(const struct redis_pipeliner *self, uint32_t key, struct slice value)
{
    struct verdict *verdict = self->run->frontend->setup.verdict;
    const char *why = value_fault(self->trials[self->count - 1], key, value);
    struct buffer name = {0};
    uint64_t hash;

    verdict->reads_judged += 1;
    if (!why)
        return;
    key_add(self, key, &name);
    buffer_add_u8(&name, 0);
    hash = incidents_key(verdict->incidents, "$redis.1", (const char *)name.data, "").low;
    if (!incidents_on_key(verdict->incidents, INCIDENT_QUORUM_BROKEN | INCIDENT_DECLARED_DEAD, hash,
                          0, UINT64_MAX) ||
        !verdict_exempts(verdict, EXEMPT_QUORUM_LOST_DISK))
        verdict_add(verdict, VERDICT_REDIS, "pipeline on %s: %s (\"%.*s\")",
                    (const char *)name.data, why, (int)value.size,
                    value.size ? (const char *)value.data : "");
    buffer_done(&name);
}

// ---- the client ---------------------------------------------------------------------------------

static void trial_send(void *data, uint64_t number);

static void answered(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct redis_pipeliner *self = data;
    struct call *calls = self->trials[self->count - 1];
    bool is_final = self->run->phase == FRONTEND_FINAL;
    enum redis_error error;

    if (reply->type == TYPE_LIST && reply->count)
        reply = reply->items;
    if (is_final && reply->type > TYPE_ERROR)
        value_check(self, at, reply->type == TYPE_TEXT ? reply->text : (struct slice){0});
    for (struct call *call = calls; !is_final && call < calls + CALLS; call++) {
        if (call->last != at)
            continue;
        call->outcome = redis_reply_outcome(reply, &error);
        call->length = reply->number;
    }
    if (self->client.count)
        return;
    self->count -= is_final;
    sim_call(self->run->frontend->setup.sim,
             redis_now_us(self->run) + (is_final ? 0 : rng_below(&self->client.rng, PAUSE_US)),
             trial_send, self, 0);
}

static void commands_add(struct redis_pipeliner *self, const char *form, uint32_t key,
                         uint32_t index)
{
    struct buffer words = {0};

    do {
        if (*form == '@') {
            key_add(self, key, &words);
        } else if (*form && *form != ';') {
            buffer_add_u8(&words, *form == '#' ? (uint8_t)('a' + index) : (uint8_t)*form);
        } else {
            (void)redis_client_add(&self->client, buffer_slice(&words));
            words.size = 0;
        }
    } while (*form++);
    buffer_done(&words);
}

static void calls_add(struct redis_pipeliner *self)
{
    struct rng *rng = &self->client.rng;
    struct call *calls = self->trials[self->count++];
    uint32_t form_count = rng_below(rng, 3) ? FORMS : BLOCK_FORMS;

    if (!rng_below(rng, 4))
        commands_add(self, "quorate level one one", 0, 0);
    for (uint32_t i = 0; i < CALLS; i++) {
        calls[i].form = (uint32_t)rng_below(rng, form_count);
        calls[i].key = !rng_below(rng, 4);
        commands_add(self, forms[calls[i].form], calls[i].key, i);
        calls[i].last = self->client.count - 1;
    }
}

static void trial_send(void *data, uint64_t number)
{
    struct redis_pipeliner *self = data;
    bool is_final = self->run->phase == FRONTEND_FINAL;

    (void)number;
    redis_client_roam(&self->client);
    if (is_final ? !self->count
                 : self->run->phase != FRONTEND_FAULTS || self->count == TRIALS_MAX) {
        self->run->busy -= 1;
        return;
    }
    for (uint32_t key = 0; is_final && key < KEYS; key++)
        commands_add(self, "eval_ro return(redis.call('get',KEYS[1])) 1 @", key, 0);
    if (!is_final)
        calls_add(self);
    redis_client_send(&self->client, redis_patience_us(self->run));
}

void redis_pipeliner_start(struct redis_pipeliner *self)
{
    struct redis_run *run = self->run;

    if (!run->frontend->setup.has_tags || run->flushes_all ||
        (run->phase != FRONTEND_FAULTS && run->phase != FRONTEND_FINAL))
        return;
    run->busy += 1;
    sim_call(run->frontend->setup.sim, redis_now_us(run), trial_send, self, 0);
}

struct redis_pipeliner *redis_pipeliner_new(struct redis_run *run)
{
    struct redis_pipeliner *self = memory_new(sizeof *self);

    self->run = run;
    self->client =
        (struct redis_client){.ports = &run->ports, .database = 1, .reply = answered, .data = self};
    rng_init(&self->client.rng, rng_mix(run->frontend->setup.seed ^ 0x919e));
    return self;
}

void redis_pipeliner_free(struct redis_pipeliner *self)
{
    redis_client_done(&self->client);
    free(self);
}
