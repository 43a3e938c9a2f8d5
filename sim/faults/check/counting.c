// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/counting.h"

#include "base/check.h"
#include "base/err.h"
#include "base/table.h"
#include "node/data/group.h"
#include "node/data/typed.h"
#include "sim/faults/checker/counted.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    PAUSE_SHARE = 3,     // of the other clients' pause
    PAUSE_US_MIN = 3000, // of one
    PATIENCE_MS = 1000,  // beyond the time that a request has
    COUNTERS_MAX = 256,
    AT_ONCE = 3,      // counters that are being added to
    MEMBERS = 12,     // of the one set
    PAGE = 5,         // members in a page
    OF_COUNTERS = 70, // percent of operations
    READS = 25,
    SETS = 8,         // of those that write to a counter that may be set
    CREATES = 50,     // the same, for its first write
    CONDITIONAL = 30, // of its puts and deletes at a majority
    REMOVES = 35      // of those that write to a set
};

// Theirs, among the tickets of the world.
#define NUMBERS (UINT64_C(1) << 48)

static const char BUCKET[] = "$redis.1";

// One request under way.
struct asking {
    uint64_t number;
    uint32_t player; // PLAYERS_NONE: the look at the end
    uint32_t node;
    bool reads;
    uint32_t key;    // counter; of the set: COUNTERS_MAX
    uint32_t op;     // in its list; of the set: in `writes` of the member
    uint32_t member; // of the set
    enum condition condition;
    uint64_t found;       // read of the set: members so far, as bits
    struct counted_op at; // read
    struct slice after;   // heap; of the next page
};

struct counting {
    struct sim *sim;
    const struct knobs *knobs;
    struct verdict *verdict;
    struct rng rng;
    struct counter counters[COUNTERS_MAX];
    uint32_t counter_count;
    struct buffer writes[MEMBERS]; // struct counted_op
    struct table asked;            // by number
    uint64_t next_number;
    bool stopped;
};

#define PLAYERS_NONE UINT32_MAX

static void player_next(void *data, uint64_t player);

static bool percent(struct counting *counting, uint64_t share)
{
    return rng_below(&counting->rng, 100) < share;
}

// ---- asking -------------------------------------------------------------------------------------

static struct slice key_of(const struct asking *asking, struct buffer *out)
{
    char group[16], rest[16] = "";

    snprintf(group, sizeof group, asking->key == COUNTERS_MAX ? "set" : "n%" PRIu32, asking->key);
    if (asking->key == COUNTERS_MAX && !asking->reads)
        snprintf(rest, sizeof rest, "s%" PRIu32, asking->member);
    if (asking->key < COUNTERS_MAX && asking->key % 2) // the field of a hash
        snprintf(rest, sizeof rest, "hf");
    group_encode(slice_of_text(group), slice_of_text(rest), out);
    return buffer_slice(out);
}

static enum method method_of(const struct counting *counting, const struct asking *asking)
{
    const struct counted_op *op;

    if (asking->reads)
        return asking->key == COUNTERS_MAX ? METHOD_GROUP : METHOD_GET;
    if (asking->key == COUNTERS_MAX)
        op = (const struct counted_op *)(const void *)counting->writes[asking->member].data +
             asking->op;
    else
        op = &counting->counters[asking->key].ops[asking->op];
    if (op->method == COUNTED_DELETE)
        return METHOD_DELETE;
    return op->method == COUNTED_SET || asking->key == COUNTERS_MAX ? METHOD_PUT : METHOD_ADD;
}

static struct counted_op *op_of(struct counting *counting, struct asking *asking)
{
    if (asking->reads)
        return &asking->at;
    if (asking->key < COUNTERS_MAX)
        return &counting->counters[asking->key].ops[asking->op];
    return (struct counted_op *)(void *)counting->writes[asking->member].data + asking->op;
}

static void value_write(const struct asking *asking, struct buffer *out)
{
    char text[24] = "";

    if (asking->key < COUNTERS_MAX)
        snprintf(text, sizeof text, "%" PRIi64, counter_amount(asking->op));
    typed_write_text(slice_of_text(text), out);
}

static void ask(struct counting *counting, struct asking *asking)
{
    enum method method = method_of(counting, asking);
    bool firm = op_of(counting, asking)->firm;
    struct buffer key = {0}, value = {0};
    struct request request;

    request_init(&request, method);
    request.bucket = slice_of_text(BUCKET);
    request.key = key_of(asking, &key);
    value_write(asking, &value);
    if (method == METHOD_PUT)
        request.write.value = buffer_slice(&value);
    if (method == METHOD_ADD)
        request.write.amount = counter_amount(asking->op);
    *(asking->reads ? &request.r : &request.w) = firm ? LEVEL_QUORUM : LEVEL_ONE;
    request.strict = firm;
    if (asking->condition) {
        request.write.condition = asking->condition;
        request.w = LEVEL_DEFAULT;
    }
    if (method == METHOD_GROUP) {
        request.list.items_max = PAGE;
        request.list.after = asking->after;
    }
    request.timeout_ms = (uint32_t)counting->knobs->at[KNOB_TIMEOUT_MS];
    sim_tell(counting->sim, -1,
             "counting %" PRIu64 " to n%" PRIu32 ": %s key %" PRIu32 " op %" PRIu32
             " member %" PRIu32 "%s",
             asking->number, asking->node + 1, method_name(method), asking->key, asking->op,
             asking->member, firm ? ", firm" : "");
    sim_ask(counting->sim, asking->node, sim_ticket(asking->number, method), &request);
    buffer_done(&key);
    buffer_done(&value);
}

static void give_up(void *data, uint64_t number);

static void launch(struct counting *counting, struct asking *asking)
{
    uint64_t patience_ms = counting->knobs->at[KNOB_TIMEOUT_MS] + PATIENCE_MS;

    asking->number = NUMBERS + counting->next_number++;
    table_set(&counting->asked, asking->number, asking);
    ask(counting, asking);
    sim_call(counting->sim, sim_now_us(counting->sim) + patience_ms * 1000, give_up, counting,
             asking->number);
}

// ---- choosing -----------------------------------------------------------------------------------

// Every third counter is only added to. The others are also set and deleted, and half of them are
// created by a put.
static uint32_t counter_new(struct counting *counting)
{
    uint32_t key = counting->counter_count++;
    char name[16];

    snprintf(name, sizeof name, "n%" PRIu32, key);
    counting->counters[key] =
        (struct counter){.key = key,
                         .plain = key % 3 == 0,
                         .hash = incidents_key(counting->verdict->incidents, BUCKET, name, "").low};
    return key;
}

static void op_begin(struct counting *counting, struct counted_op *op)
{
    *op = (struct counted_op){.outcome = HISTORY_UNKNOWN,
                              .began = sim_now_us(counting->sim),
                              .ended = TIME_NEVER,
                              .firm = percent(counting, 70)};
}

static bool counter_choose(struct counting *counting, struct asking *asking)
{
    uint32_t open = counting->counter_count < AT_ONCE ? counting->counter_count : AT_ONCE;
    struct counter *counter;
    struct counted_op *op;

    if (open < AT_ONCE)
        (void)counter_new(counting);
    asking->key =
        counting->counter_count - 1 - (uint32_t)rng_below(&counting->rng, open + (open < AT_ONCE));
    counter = &counting->counters[asking->key];
    if (asking->reads)
        return true;
    if (counter->count == COUNTER_OPS_MAX && counting->counter_count == COUNTERS_MAX)
        return false;
    if (counter->count == COUNTER_OPS_MAX)
        counter = &counting->counters[asking->key = counter_new(counting)];
    asking->op = counter->count++;
    op = &counter->ops[asking->op];
    op_begin(counting, op);
    if (counter->plain || !percent(counting, asking->op ? SETS : CREATES))
        return true;
    op->method = !asking->op || percent(counting, counter->key % 3 == 1 ? 80 : 20) ? COUNTED_SET
                                                                                   : COUNTED_DELETE;
    if (op->firm && percent(counting, CONDITIONAL))
        asking->condition = asking->op ? CONDITION_PRESENT : CONDITION_ABSENT;
    return true;
}

static void member_choose(struct counting *counting, struct asking *asking)
{
    struct counted_op op;

    asking->key = COUNTERS_MAX;
    asking->member = (uint32_t)rng_below(&counting->rng, MEMBERS);
    if (asking->reads)
        return;
    op_begin(counting, &op);
    if (percent(counting, REMOVES))
        op.method = COUNTED_DELETE;
    asking->op = (uint32_t)(counting->writes[asking->member].size / sizeof op);
    buffer_add(&counting->writes[asking->member], &op, sizeof op);
}

static void player_next(void *data, uint64_t player)
{
    struct counting *counting = data;
    struct asking *asking;

    if (counting->stopped)
        return;
    asking = memory_new(sizeof *asking);
    asking->player = (uint32_t)player;
    asking->node = (uint32_t)rng_below(&counting->rng, sim_nodes(counting->sim));
    asking->reads = percent(counting, READS);
    if (!percent(counting, OF_COUNTERS) || !counter_choose(counting, asking))
        member_choose(counting, asking);
    if (asking->reads)
        op_begin(counting, &asking->at);
    launch(counting, asking);
}

// ---- answers ------------------------------------------------------------------------------------

static void total_judge(struct counting *counting, const struct asking *asking,
                        const struct reply *reply)
{
    struct counter *counter = &counting->counters[asking->key];
    struct counted_op read = asking->reads ? asking->at : counter->ops[asking->op];
    struct typed_view view = {.number = reply->kv.number};

    if (asking->reads)
        typed_view(reply->kv.versions, reply->kv.version_count, &view);
    else
        counter->ops[asking->op].total = view.number;
    read.firm &= asking->reads;
    counter_judge(counter, view.number, &read, counting->verdict);
    if (read.is_final && verdict_is_clean(counting->verdict))
        counter_mutants(counter, view.number, &read, counting->verdict);
}

static void members_judge(struct counting *counting, const struct asking *asking)
{
    struct counted_op read = asking->at;
    uint64_t hash = incidents_key(counting->verdict->incidents, BUCKET, "set", "").low;

    for (uint32_t i = 0; i < MEMBERS; i++) {
        const struct buffer *writes = &counting->writes[i];
        struct member_ops member = {.key = asking->key,
                                    .member = i,
                                    .hash = hash,
                                    .ops = (const void *)writes->data,
                                    .count = (uint32_t)(writes->size / sizeof *member.ops)};

        member_judge(&member, asking->found >> i & 1, &read, counting->verdict);
        if (read.is_final && verdict_is_clean(counting->verdict))
            member_mutants(&member, &read, counting->verdict);
    }
}

// True when there is more to ask for.
static bool page_take(struct asking *asking, const struct reply *reply)
{
    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        struct slice group, rest;

        if (group_decode(reply->scan.items[i].key, &group, &rest) == 0 && rest.size > 1)
            asking->found |= UINT64_C(1) << strtoul((const char *)rest.data + 1, NULL, 10) % 64;
    }
    free((void *)(uintptr_t)asking->after.data);
    asking->after = (struct slice){0};
    if (reply->more) {
        uint8_t *after = memory_new(reply->after.size);

        memcpy(after, reply->after.data, reply->after.size);
        asking->after = slice_of(after, reply->after.size);
    }
    return reply->more;
}

static enum history_outcome outcome_of(int err)
{
    if (!err)
        return HISTORY_ACKNOWLEDGED;
    return err_outcome_unknown(err) ? HISTORY_UNKNOWN : HISTORY_REFUSED;
}

static void asking_free(struct asking *asking)
{
    free((void *)(uintptr_t)asking->after.data);
    free(asking);
}

static void finish(struct counting *counting, struct asking *asking, int err)
{
    struct counted_op *op = op_of(counting, asking);
    uint64_t pause_us = counting->knobs->at[KNOB_THINK_US] / PAUSE_SHARE + PAUSE_US_MIN;

    op->outcome = outcome_of(err);
    if (op->outcome == HISTORY_ACKNOWLEDGED)
        op->ended = sim_now_us(counting->sim);
    sim_tell(counting->sim, -1, "counting %" PRIu64 ": %s", asking->number, err_code(err));
    if (asking->player != PLAYERS_NONE && !counting->stopped)
        sim_call(counting->sim,
                 sim_now_us(counting->sim) + 1 + rng_below(&counting->rng, 2 * pause_us),
                 player_next, counting, asking->player);
    table_remove(&counting->asked, asking->number);
    asking_free(asking);
}

static void give_up(void *data, uint64_t number)
{
    struct counting *counting = data;
    struct asking *asking = table_find(&counting->asked, number);

    if (asking)
        finish(counting, asking, ERR_TIMEOUT);
}

bool counting_reply(struct counting *counting, uint64_t ticket, const struct reply *reply)
{
    uint64_t number = ticket >> SIM_TICKET_METHOD_BITS;
    struct asking *asking = counting ? table_find(&counting->asked, number) : NULL;
    bool more = false;

    if (asking && !reply->err) {
        if (reply->method == METHOD_GROUP)
            more = page_take(asking, reply);
        else if (reply->method == METHOD_GET || reply->method == METHOD_ADD)
            total_judge(counting, asking, reply);
        if (reply->method == METHOD_GROUP && !more)
            members_judge(counting, asking);
    }
    if (more)
        ask(counting, asking);
    else if (asking)
        finish(counting, asking, reply->err);
    return number >= NUMBERS;
}

bool counting_refused(struct counting *counting, uint64_t ticket)
{
    uint64_t number = ticket >> SIM_TICKET_METHOD_BITS;
    struct asking *asking = counting ? table_find(&counting->asked, number) : NULL;

    if (asking)
        finish(counting, asking, ERR_CONNECT);
    return number >= NUMBERS;
}

static int number_compare(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;

    return left < right ? -1 : left > right;
}

static void close_one(void *data, uint64_t number)
{
    struct counting *counting = data;
    struct asking *asking = table_find(&counting->asked, number);

    if (asking)
        finish(counting, asking, ERR_CLOSED);
}

void counting_closed(struct counting *counting, uint32_t node)
{
    uint64_t *numbers = memory_new((counting->asked.count + 1) * sizeof *numbers);
    size_t count = 0;
    size_t at = 0;
    struct asking *asking;

    while ((asking = table_next(&counting->asked, &at))) {
        if (asking->node == node)
            numbers[count++] = asking->number;
    }
    qsort(numbers, count, sizeof *numbers, number_compare);
    for (size_t i = 0; i < count; i++)
        sim_call(counting->sim, sim_now_us(counting->sim) + 1000, close_one, counting, numbers[i]);
    free(numbers);
}

// ---- from outside -------------------------------------------------------------------------------

void counting_begin(struct counting *counting)
{
    counting->stopped = false;
    for (uint32_t i = 0; i < counting->knobs->at[KNOB_COUNTING]; i++)
        sim_call(counting->sim, sim_now_us(counting->sim) + 1 + i * PAUSE_US_MIN, player_next,
                 counting, i);
}

void counting_end(struct counting *counting)
{
    counting->stopped = true;
}

void counting_look(struct counting *counting)
{
    for (uint32_t key = 0; key <= counting->counter_count; key++) {
        struct asking *asking = memory_new(sizeof *asking);

        asking->player = PLAYERS_NONE;
        asking->node = (uint32_t)rng_below(&counting->rng, sim_nodes(counting->sim));
        asking->reads = true;
        asking->key = key < counting->counter_count ? key : COUNTERS_MAX;
        op_begin(counting, &asking->at);
        asking->at.firm = asking->at.is_final = true;
        launch(counting, asking);
    }
}

struct counting *counting_new(struct sim *sim, const struct knobs *knobs, uint64_t seed,
                              struct verdict *verdict)
{
    struct counting *counting = memory_new(sizeof *counting);

    counting->sim = sim;
    counting->knobs = knobs;
    counting->verdict = verdict;
    rng_init(&counting->rng, rng_mix(rng_mix(seed) ^ 0xc007));
    return counting;
}

void counting_free(struct counting *counting)
{
    struct asking *asking;
    size_t at = 0;

    if (!counting)
        return;
    while ((asking = table_next(&counting->asked, &at)))
        asking_free(asking);
    table_done(&counting->asked);
    for (uint32_t i = 0; i < MEMBERS; i++)
        buffer_done(&counting->writes[i]);
    free(counting);
}
