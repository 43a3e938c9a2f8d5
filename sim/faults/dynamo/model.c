// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/dynamo/model.h"

#include "base/check.h"
#include "sim/faults/checker/order.h"
#include "sim/faults/dynamo/serial.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

// The accesses to one register.
struct history {
    struct model_access *list;
    uint32_t count;
    struct verdict *verdict;
    char name[32];
};

// All attempts of a transaction with one token together count as one call.
static void retry_merge(struct model_access *first, const struct model_access *retry)
{
    if (first->outcome == OUTCOME_REFUSED) {
        *first = *retry;
    } else if (first->outcome == OUTCOME_UNKNOWN && retry->outcome == OUTCOME_DONE) {
        first->outcome = OUTCOME_DONE;
        first->ended = retry->ended;
    }
}

void model_add_access(struct model *model, const struct model_access *access)
{
    struct buffer *accesses = &model->accesses[access->target];
    struct model_access kept = *access;

    if (kept.outcome == OUTCOME_UNKNOWN)
        kept.ended = UINT64_MAX;
    for (size_t at = 0; kept.is_atomic && at < accesses->size; at += sizeof kept) {
        struct model_access *first = (void *)(accesses->data + at);

        if (first->is_atomic && first->call == kept.call) {
            retry_merge(first, &kept);
            return;
        }
    }
    buffer_add(accesses, &kept, sizeof kept);
}

void model_add_item(struct model *model, uint32_t target, const struct model_item *item)
{
    buffer_add(&model->items[target], item, sizeof *item);
}

void model_clear(struct model *model)
{
    for (uint32_t i = 0; i < REGISTERS; i++) {
        buffer_done(&model->accesses[i]);
        buffer_done(&model->items[i]);
    }
}

static struct history history_of(struct model *model, uint32_t target)
{
    static const char *const settings[] = {"the tag", "the TTL setting", "index byh"};
    const struct buffer *bytes = &model->accesses[target];
    struct history history = {.list = (void *)bytes->data,
                              .count = (uint32_t)(bytes->size / sizeof *history.list),
                              .verdict = model->verdict};

    if (target < REGISTER_TABLE)
        snprintf(history.name, sizeof history.name, "item %" PRIu32 " of tab%" PRIu32,
                 target % MODEL_KEYS, target / MODEL_KEYS);
    else if (target < REGISTER_TAG)
        snprintf(history.name, sizeof history.name, "tab%" PRIu32, target - REGISTER_TABLE);
    else
        snprintf(history.name, sizeof history.name, "%s", settings[target - REGISTER_TAG]);
    return history;
}

static void report(const struct history *history, uint32_t call, const char *what, uint32_t other)
{
    verdict_add(history->verdict, VERDICT_DYNAMO, "%s: call %" PRIu32 " %s %" PRIu32, history->name,
                call, what, other);
}

static bool is_call(uint32_t saw)
{
    return saw != SAW_EMPTY && saw < SAW_SOME;
}

static struct model_access *write_of(const struct history *history, uint32_t call)
{
    for (uint32_t i = 0; i < history->count; i++) {
        if (history->list[i].call == call && history->list[i].effect == EFFECT_WRITE)
            return &history->list[i];
    }
    return NULL;
}

// ---- what was returned --------------------------------------------------------------------------

// A returned item reveals what its writer saw, even if the writer got no response.
static void items_learn(const struct history *history, const struct buffer *items)
{
    for (size_t at = 0; at < items->size; at += sizeof(struct model_item)) {
        const struct model_item *item = (const void *)(items->data + at);
        struct model_access *write = write_of(history, item->writer);

        if (!write)
            continue; // sightings_check reports it
        if (write->has_item && memcmp(&write->item, item, sizeof *item) != 0)
            report(history, write->call, "took effect twice, once after call", item->previous);
        write->has_item = true;
        write->item = *item;
        if (write->is_update && write->saw == SAW_UNKNOWN)
            write->saw = item->previous;
    }
}

static bool item_is_right(const struct history *history, const struct model_access *write)
{
    const struct model_item *item = &write->item;
    const struct model_access *before = write_of(history, item->previous);
    struct model_item old = {0};

    if (!write->is_update)
        return item->previous == SAW_UNKNOWN && item->count == 0 && item->group == write->group;
    if (item->previous != write->saw || item->previous == write->call)
        return false;
    if (before && before->is_update && !before->has_item)
        return true; // nobody has seen the item that it built on
    if (before)
        old = before->is_update ? before->item : (struct model_item){.group = before->group};
    return item->count == old.count + 1 && item->group == (write->group ? write->group : old.group);
}

// False if a call saw a value that cannot have been there.
static bool sightings_check(const struct history *history)
{
    uint64_t before = verdict_count(history->verdict);

    for (uint32_t i = 0; i < history->count; i++) {
        const struct model_access *one = &history->list[i];
        struct model_access *write = is_call(one->saw) ? write_of(history, one->saw) : NULL;

        if (one->has_item && !item_is_right(history, one))
            report(history, one->call, "stored wrong attributes after call", one->item.previous);
        if (!is_call(one->saw) || (one->outcome != OUTCOME_DONE && !one->has_item))
            continue;
        if (!write || write->began > one->ended)
            report(history, one->call, "saw a value that was not written by then, of call",
                   one->saw);
        else if (write->outcome == OUTCOME_REFUSED)
            report(history, one->call, "saw a write that was reported to have no effect, of call",
                   one->saw);
        else if (!write->shown || one->ended < write->shown)
            write->shown = one->ended;
    }
    return verdict_count(history->verdict) == before;
}

// ---- reads --------------------------------------------------------------------------------------

// Of the acknowledged accesses with this effect that ended before `read` began, the last to begin.
static const struct model_access *last_before(const struct history *history,
                                              const struct model_access *read,
                                              enum model_effect effect)
{
    const struct model_access *last = NULL;

    for (uint32_t i = 0; i < history->count; i++) {
        const struct model_access *one = &history->list[i];

        if (one->effect == effect && one->outcome == OUTCOME_DONE && one->ended < read->began &&
            (!last || one->began > last->began))
            last = one;
    }
    return last;
}

// Whether an access with this effect may have taken place between two moments.
static bool may_have(const struct history *history, enum model_effect effect, uint64_t from,
                     uint64_t to)
{
    for (uint32_t i = 0; i < history->count; i++) {
        const struct model_access *one = &history->list[i];

        if (one->effect == effect && one->outcome != OUTCOME_REFUSED && one->began <= to &&
            one->ended >= from)
            return true;
    }
    return false;
}

// The acknowledged call that had replaced the value before the read began; NULL if there is none.
static const struct model_access *replacement(const struct history *history,
                                              const struct model_access *read)
{
    const struct model_access *write = write_of(history, read->saw);
    uint64_t settled = write->shown < write->ended ? write->shown : write->ended;

    for (uint32_t i = 0; i < history->count; i++) {
        const struct model_access *one = &history->list[i];

        if (one != write && one->effect <= EFFECT_ERASE && one->outcome == OUTCOME_DONE &&
            one->ended < read->began && (one->saw == read->saw || settled < one->began))
            return one;
    }
    return NULL;
}

static void read_check(const struct history *history, const struct model_access *read)
{
    bool is_empty = read->saw == SAW_EMPTY;
    const struct model_access *missed;

    if (is_call(read->saw)) {
        missed = replacement(history, read);
        if (missed)
            report(history, read->call, "read a stale value, replaced by call", missed->call);
        return;
    }
    missed = last_before(history, read, is_empty ? EFFECT_WRITE : EFFECT_ERASE);
    if (is_empty && missed && !may_have(history, EFFECT_ERASE, missed->began, read->ended))
        report(history, read->call, "found nothing after the acknowledged call", missed->call);
    if (!is_empty && !may_have(history, EFFECT_WRITE, missed ? missed->began : 0, read->ended))
        report(history, read->call, "found it after its deletion by call",
               missed ? missed->call : 0);
}

// An index must return an item that an acknowledged write put there, if a later call proves that
// the item was still in place.
static void miss_check(const struct history *history, const struct model_access *miss)
{
    for (uint32_t i = 0; i < history->count; i++) {
        const struct model_access *later = &history->list[i];
        const struct model_access *write;

        if (later->effect > EFFECT_CHECK || later->outcome != OUTCOME_DONE ||
            later->began <= miss->ended || !is_call(later->saw))
            continue;
        write = write_of(history, later->saw);
        if (write->ended < miss->began && write->group &&
            (!write->is_update || write->saw == SAW_EMPTY) &&
            (!miss->group || miss->group == write->group)) {
            report(history, miss->call, "did not find it in an index after call", write->call);
            return;
        }
    }
}

// ---- the order of writes ------------------------------------------------------------------------

struct search {
    struct order_call *calls;
    const struct model_access **accesses; // of each of the calls
};

static bool suits(const void *data, uint32_t call, uint32_t state)
{
    const struct search *search = data;

    return search->accesses[call]->saw == SAW_UNKNOWN || state != ORDER_EMPTY;
}

static uint32_t state_of(const struct search *search, uint32_t count, uint32_t saw)
{
    for (uint32_t i = 0; is_call(saw) && i < count; i++) {
        if (search->accesses[i]->call == saw && search->accesses[i]->effect == EFFECT_WRITE)
            return i + 1;
    }
    return saw == SAW_EMPTY ? ORDER_EMPTY : ORDER_ANY;
}

static void order_check(const struct history *history)
{
    static const enum order_effect effects[] = {[EFFECT_WRITE] = ORDER_WRITES,
                                                [EFFECT_ERASE] = ORDER_EMPTIES,
                                                [EFFECT_CHECK] = ORDER_KEEPS};
    struct search search = {memory_new((history->count + 1) * sizeof *search.calls),
                            memory_new((history->count + 1) * sizeof *search.accesses)};
    struct order_calls calls = {search.calls, 0, suits, &search};
    struct order_stuck stuck;
    enum order_result result;

    for (uint32_t i = 0; i < history->count; i++) {
        if (history->list[i].effect <= EFFECT_CHECK && history->list[i].outcome != OUTCOME_REFUSED)
            search.accesses[calls.count++] = &history->list[i];
    }
    for (uint32_t i = 0; i < calls.count; i++) {
        const struct model_access *one = search.accesses[i];

        search.calls[i] =
            (struct order_call){.began = one->began,
                                .ended = one->ended,
                                .effect = effects[one->effect],
                                .saw = state_of(&search, calls.count, one->saw),
                                .optional = one->outcome == OUTCOME_UNKNOWN && !one->shown,
                                .before = ORDER_ANY};
    }
    result = order_search(&calls, &stuck);
    if (result == ORDER_NONE)
        report(history, search.accesses[stuck.call]->call,
               "is not linearizable: the best order has the value of call",
               stuck.state ? search.accesses[stuck.state - 1]->call : 0);
    if (result == ORDER_UNDECIDED)
        history->verdict->orders_given_up += calls.count;
    else
        history->verdict->orders_judged += calls.count;
    free(search.calls);
    free(search.accesses);
}

// ---- transactions -------------------------------------------------------------------------------

// Once a call has seen one write of a transaction, all of it counts as acknowledged. Returns
// whether that is news.
static bool transaction_confirm(struct model *model, const struct model_access *seen)
{
    bool is_news = false;

    for (uint32_t target = 0; target < REGISTER_TABLE; target++) {
        struct history history = history_of(model, target);

        for (uint32_t i = 0; i < history.count; i++) {
            struct model_access *one = &history.list[i];

            if (!one->is_atomic || one->call != seen->call)
                continue;
            is_news |= one->outcome != OUTCOME_DONE || seen->shown < one->ended;
            one->outcome = OUTCOME_DONE;
            one->ended = seen->shown < one->ended ? seen->shown : one->ended;
        }
    }
    return is_news;
}

static bool transactions_confirm(struct model *model)
{
    bool is_news = false;

    for (uint32_t target = 0; target < REGISTER_TABLE; target++) {
        struct history history = history_of(model, target);

        for (uint32_t i = 0; i < history.count; i++) {
            if (history.list[i].is_atomic && history.list[i].shown)
                is_news |= transaction_confirm(model, &history.list[i]);
        }
    }
    return is_news;
}

// ---- all registers ------------------------------------------------------------------------------

static bool all_sightings_check(struct model *model)
{
    bool are_right = true;

    for (uint32_t target = 0; target < REGISTERS; target++) {
        struct history history = history_of(model, target);

        are_right &= sightings_check(&history);
    }
    return are_right;
}

// Whether a call to delete a table or an index had begun when the read ended.
static bool may_be_deleted(struct model *model, uint32_t target, const struct model_access *read)
{
    struct history history = history_of(model, target);

    return may_have(&history, EFFECT_ERASE, 0, read->ended);
}

static bool staleness_is_exempt(struct model *model, const struct model_access *read)
{
    uint32_t table =
        read->target < REGISTER_TABLE ? REGISTER_TABLE + read->target / MODEL_KEYS : read->target;

    if (read->effect == EFFECT_MISS)
        return read->is_in_new_index && may_be_deleted(model, REGISTER_INDEX, read) &&
               verdict_exempts(model->verdict, EXEMPT_DYNAMO_INDEX_DROPPED);
    return read->effect == EFFECT_GLANCE &&
           (read->is_local || may_be_deleted(model, table, read)) &&
           verdict_exempts(model->verdict, EXEMPT_DYNAMO_EVENTUAL_READ);
}

static void freshness_check(struct model *model, struct history history,
                            const struct model_access *read)
{
    void (*examine)(const struct history *, const struct model_access *) =
        read->effect == EFFECT_MISS ? miss_check : read_check;
    struct verdict scratch = verdict_scratch(model->verdict);

    history.verdict = &scratch;
    examine(&history, read);
    history.verdict = model->verdict;
    model->verdict->reads_judged += read->effect == EFFECT_READ;
    if (verdict_discard(&scratch) && !staleness_is_exempt(model, read))
        examine(&history, read);
}

static void register_judge(struct model *model, uint32_t target)
{
    struct history history = history_of(model, target);

    for (uint32_t i = 0; i < history.count; i++) {
        if (history.list[i].effect >= EFFECT_READ)
            freshness_check(model, history, &history.list[i]);
    }
    order_check(&history);
}

void model_judge(struct model *model)
{
    for (uint32_t target = 0; target < REGISTERS; target++) {
        struct history history = history_of(model, target);

        items_learn(&history, &model->items[target]);
    }
    do { // a confirmed transaction proves what its conditions saw
        if (!all_sightings_check(model))
            return;
    } while (transactions_confirm(model));
    for (uint32_t target = 0; target < REGISTERS; target++) {
        if (target != REGISTER_EXPIRING)
            register_judge(model, target);
    }
    serial_check(model);
}
