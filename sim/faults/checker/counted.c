// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/checker/counted.h"

#include <inttypes.h>

enum { DIGIT_BITS = 2, DIGIT = 3 };

int64_t counter_amount(uint32_t op)
{
    return INT64_C(1) << DIGIT_BITS * op;
}

static bool has_ended_before(const struct counted_op *op, uint64_t time)
{
    return op->outcome == HISTORY_ACKNOWLEDGED && op->ended < time;
}

static bool must_see(const struct counted_op *read, const struct counted_op *write)
{
    return has_ended_before(write, read->began) && (read->is_final || (read->firm && write->firm));
}

// Whether the write began after every put or delete among `ops` had ended, so that none replaces
// it.
static bool is_irreplaceable(const struct counted_op *ops, uint32_t count,
                             const struct counted_op *write)
{
    for (const struct counted_op *op = ops; op < ops + count; op++) {
        if (op != write && op->method != COUNTED_ADD && op->outcome != HISTORY_REFUSED &&
            !has_ended_before(op, write->began))
            return false;
    }
    return true;
}

// A lost disk can destroy a write with W=1. Corruption and the removal of a live member also affect
// later writes with W=1.
static bool miss_is_exempt(uint64_t hash, const struct counted_op *write, struct verdict *verdict)
{
    return !write->firm &&
           incidents_on_key(verdict->incidents,
                            INCIDENT_DISK_LOST | INCIDENT_WRITE_LOST | INCIDENT_DECLARED_DEAD, hash,
                            0, TIME_NEVER) &&
           verdict_exempts(verdict, EXEMPT_LAST_REPLICA_LOST);
}

static bool counts(int64_t total, uint32_t op)
{
    return (uint64_t)total >> DIGIT_BITS * op & DIGIT;
}

static bool exempts(const struct counter *counter, unsigned incidents, enum exemption exemption,
                    struct verdict *verdict)
{
    return incidents_on_key(verdict->incidents, incidents, counter->hash, 0, TIME_NEVER) &&
           verdict_exempts(verdict, exemption);
}

// An increment is concurrent with a put that its coordinator lacks, if it continues a series of
// increments that began before that put had ended. The increment's reply shows both.
static bool is_discarded(const struct counter *counter, const struct counted_op *add, int64_t total)
{
    for (uint32_t put = 0; put < counter->count; put++) {
        if (counter->ops[put].method != COUNTED_SET || !counts(total, put) ||
            counts(add->total, put))
            continue;
        for (uint32_t i = 0; i < counter->count; i++) {
            if (counter->ops[i].method == COUNTED_ADD && counts(add->total, i) &&
                !has_ended_before(&counter->ops[put], counter->ops[i].began))
                return true;
        }
    }
    return false;
}

// Timestamps order a put and the writes that have not seen it.
static bool loss_is_allowed(const struct counter *counter, const struct counted_op *write,
                            int64_t total, struct verdict *verdict)
{
    bool has_put = false;

    for (uint32_t i = 0; i < counter->count; i++)
        has_put |= counter->ops[i].method == COUNTED_SET && counts(write->total ^ total, i);
    if (write->method == COUNTED_ADD && !has_put)
        return false;
    if (write->method == COUNTED_ADD && is_discarded(counter, write, total))
        return true;
    return exempts(counter, INCIDENT_STAMP_INVERTED, EXEMPT_STAMP_INVERTED, verdict);
}

// An increment that a put has not seen stays in its coordinator's sum, if that node adds to the sum
// again before it receives the put.
static bool outlasts_put(const struct counter *counter, int64_t total, uint32_t add,
                         const struct counted_op *put, struct verdict *verdict)
{
    const struct counted_op *write = &counter->ops[add];
    bool is_continued = false;

    if (write->method != COUNTED_ADD)
        return false;
    for (uint32_t i = 0; i < counter->count; i++) {
        const struct counted_op *op = &counter->ops[i];

        is_continued |= op->method == COUNTED_ADD && counts(total, i) &&
                        !has_ended_before(op, put->began) &&
                        (op->outcome != HISTORY_ACKNOWLEDGED || counts(op->total, add));
    }
    if (is_continued &&
        (incidents_delivered(verdict->incidents, counter->hash, write->began, write->ended) >=
             put->began ||
         incidents_on_key(verdict->incidents,
                          INCIDENT_FALLBACK | INCIDENT_FILLED | INCIDENT_MOVED | INCIDENT_DISK_LOST,
                          counter->hash, write->began, TIME_NEVER)))
        return true;
    return exempts(counter, INCIDENT_STAMP_INVERTED, EXEMPT_STAMP_INVERTED, verdict);
}

static void judge_replaced(const struct counter *counter, int64_t total, uint32_t set,
                           struct verdict *verdict)
{
    for (uint32_t i = 0; i < counter->count; i++) {
        if (i != set && counts(total, i) &&
            has_ended_before(&counter->ops[i], counter->ops[set].began) &&
            !outlasts_put(counter, total, i, &counter->ops[set], verdict))
            verdict_add(verdict, VERDICT_COUNTED,
                        "counter %" PRIu32 ": write %" PRIu32 " ended before the key was set by "
                        "write %" PRIu32 ", and is added to that",
                        counter->key, i, set);
    }
}

// A delete at a majority has seen every write that a majority had acknowledged before.
static void judge_deleted(const struct counter *counter, uint32_t op, const struct counted_op *read,
                          struct verdict *verdict)
{
    const struct counted_op *write = &counter->ops[op];

    for (const struct counted_op *at = counter->ops; at < counter->ops + counter->count; at++) {
        if (at->method != COUNTED_DELETE || !at->firm || !write->firm ||
            !has_ended_before(write, at->began) || !must_see(read, at))
            continue;
        verdict_add(verdict, VERDICT_COUNTED,
                    "counter %" PRIu32 ": write %" PRIu32 " was deleted at %" PRIu64
                    " us, and is counted at %" PRIu64 " us",
                    counter->key, op, at->began, read->began);
        return;
    }
}

static void judge_digit(const struct counter *counter, uint32_t op, int64_t total,
                        const struct counted_op *read, struct verdict *verdict)
{
    const struct counted_op *write = &counter->ops[op];
    uint64_t times = (uint64_t)total >> DIGIT_BITS * op & DIGIT;

    if (times > 1)
        verdict_add(verdict, VERDICT_COUNTED,
                    "counter %" PRIu32 ": write %" PRIu32 " is counted %" PRIu64
                    " times at %" PRIu64 " us",
                    counter->key, op, times, read->began);
    if (times && write->outcome == HISTORY_REFUSED)
        verdict_add(verdict, VERDICT_REFUSED,
                    "counter %" PRIu32 ": write %" PRIu32 " was refused, and is counted",
                    counter->key, op);
    if (!times && write->method != COUNTED_DELETE && must_see(read, write) &&
        is_irreplaceable(counter->ops, counter->count, write) &&
        !loss_is_allowed(counter, write, total, verdict) &&
        !miss_is_exempt(counter->hash, write, verdict))
        verdict_add(verdict, VERDICT_COUNTED,
                    "counter %" PRIu32 ": write %" PRIu32 " was acknowledged, and is not counted "
                    "at %" PRIu64 " us",
                    counter->key, op, read->began);
}

void counter_judge(const struct counter *counter, int64_t total, const struct counted_op *read,
                   struct verdict *verdict)
{
    uint64_t digits = (uint64_t)total;

    if (counter->count < COUNTER_OPS_MAX && digits >> DIGIT_BITS * counter->count) {
        verdict_add(verdict, VERDICT_COUNTED,
                    "counter %" PRIu32 ": no increments add up to %" PRIi64, counter->key, total);
        return;
    }
    for (uint32_t i = 0; i < counter->count; i++) {
        uint64_t times = digits >> DIGIT_BITS * i & DIGIT;

        judge_digit(counter, i, total, read, verdict);
        if (times)
            judge_deleted(counter, i, read, verdict);
        if (times && counter->ops[i].method == COUNTED_SET)
            judge_replaced(counter, total, i, verdict);
    }
}

void member_judge(const struct member_ops *member, bool found, const struct counted_op *read,
                  struct verdict *verdict)
{
    bool added = false;

    for (uint32_t i = 0; i < member->count; i++) {
        const struct counted_op *op = &member->ops[i];

        added |= op->method == COUNTED_ADD && op->outcome != HISTORY_REFUSED;
        if (found || op->method != COUNTED_ADD || !must_see(read, op) ||
            !is_irreplaceable(member->ops, member->count, op) ||
            miss_is_exempt(member->hash, op, verdict))
            continue;
        verdict_add(verdict, VERDICT_COUNTED,
                    "set %" PRIu32 ": member %" PRIu32 " was added at %" PRIu64
                    " us and not removed, and is not there at %" PRIu64 " us",
                    member->key, member->member, op->began, read->began);
        return;
    }
    if (found && !added)
        verdict_add(verdict, VERDICT_INVENTED, "set %" PRIu32 ": no client added member %" PRIu32,
                    member->key, member->member);
}

// ---- sensitivity --------------------------------------------------------------------------------

// The earliest write that a majority acknowledged and nothing can replace; `count` if there is
// none.
static uint32_t victim_choose(const struct counted_op *ops, uint32_t count)
{
    uint32_t i = 0;

    while (i < count &&
           !(ops[i].method != COUNTED_DELETE && ops[i].firm &&
             ops[i].outcome == HISTORY_ACKNOWLEDGED && is_irreplaceable(ops, count, &ops[i])))
        i++;
    return i;
}

void counter_mutants(const struct counter *counter, int64_t total, const struct counted_op *read,
                     struct verdict *verdict)
{
    uint32_t victim = victim_choose(counter->ops, counter->count);
    int64_t amount = counter_amount(victim);
    const int64_t totals[] = {[MUTATION_ERASE] = total - amount,
                              [MUTATION_REVERT] = total % amount, // without all later writes too
                              [MUTATION_DUPLICATE] = total + amount};

    for (enum mutation mutation = 0; total & amount && mutation < MUTATIONS; mutation++) {
        struct verdict scratch = verdict_scratch(verdict);

        counter_judge(counter, totals[mutation], read, &scratch);
        verdict_add_mutant(verdict, MUTANT_COUNTERS, mutation, verdict_discard(&scratch));
    }
}

void member_mutants(const struct member_ops *member, const struct counted_op *read,
                    struct verdict *verdict)
{
    struct verdict scratch = verdict_scratch(verdict);

    if (victim_choose(member->ops, member->count) == member->count)
        return;
    member_judge(member, false, read, &scratch);
    verdict_add_mutant(verdict, MUTANT_COUNTERS, MUTATION_ERASE, verdict_discard(&scratch));
}
