// SPDX-License-Identifier: Apache-2.0
#include "sim/checker/counted.h"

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

// A lost disk can hide a majority's write until the replicas converge, and destroy a write with
// W=1. Corruption and the removal of a live member also affect later writes with W=1.
static bool miss_is_exempt(uint64_t hash, const struct counted_op *write,
                           const struct counted_op *read, struct verdict *verdict)
{
    if (!write->firm)
        return incidents_on_key(verdict->incidents,
                                INCIDENT_DISK_LOST | INCIDENT_WRITE_LOST | INCIDENT_DECLARED_DEAD,
                                hash, 0, TIME_NEVER) &&
               verdict_exempts(verdict, EXEMPT_LAST_REPLICA_LOST);
    return !read->is_final &&
           incidents_on_key(verdict->incidents, INCIDENT_DISK_LOST, hash, write->began,
                            TIME_NEVER) &&
           verdict_exempts(verdict, EXEMPT_QUORUM_LOST_DISK);
}

// Of two puts, the later timestamp wins. An increment counts only with the put that it was added
// to.
static bool base_is_exempt(const struct counter *counter, const struct counted_op *write,
                           int64_t total, struct verdict *verdict)
{
    if (write->method == COUNTED_SET)
        return incidents_on_key(verdict->incidents, INCIDENT_STAMP_INVERTED, counter->hash, 0,
                                TIME_NEVER) &&
               verdict_exempts(verdict, EXEMPT_STAMP_INVERTED);
    for (uint32_t i = 0; i < counter->count; i++) {
        if (counter->ops[i].method == COUNTED_SET && (write->total ^ total) & counter_amount(i))
            return verdict_exempts(verdict, EXEMPT_STALE_INCREMENT);
    }
    return false;
}

// Whoever adds to a text has seen it: it was there when the addition began to be carried out.
static void judge_replaced(const struct counter *counter, uint64_t total, uint32_t set,
                           struct verdict *verdict)
{
    for (uint32_t i = 0; i < counter->count; i++) {
        bool counted = total >> DIGIT_BITS * i & DIGIT;

        if (i != set && counted && has_ended_before(&counter->ops[i], counter->ops[set].began))
            verdict_add(verdict, VERDICT_COUNTED,
                        "counter %" PRIu32 ": write %" PRIu32 " ended before the key was set by "
                        "write %" PRIu32 ", and is added to that",
                        counter->key, i, set);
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
        !base_is_exempt(counter, write, total, verdict) &&
        !miss_is_exempt(counter->hash, write, read, verdict))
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
        if (times && counter->ops[i].method == COUNTED_SET)
            judge_replaced(counter, digits, i, verdict);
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
            miss_is_exempt(member->hash, op, read, verdict))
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
