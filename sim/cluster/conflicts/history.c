// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/conflicts/history.h"

#include "base/array.h"

#include <stdlib.h>

uint32_t cart_history_add(struct cart_history *history, struct cart_update update)
{
    array_reserve(history->updates, history->count, history->capacity, 1024);
    history->updates[history->count] = update;
    return history->count++;
}

void cart_history_read(struct cart_history *history, size_t versions, size_t context_bytes)
{
    if (!versions)
        return;
    history->reads[versions < 3 ? versions - 1 : 2] += 1;
    history->context_bytes += context_bytes;
}

void cart_history_final(struct cart_history *history, struct slice versions, struct slice items)
{
    struct buffer stack = {0};

    for (size_t at = 0; at < items.size; at += sizeof(uint32_t))
        history->updates[bytes_u32(items.data + at)].is_item_final = true;
    buffer_add_slice(&stack, versions);
    while (stack.size) {
        struct cart_update *update;

        stack.size -= sizeof(uint32_t);
        update = &history->updates[bytes_u32(stack.data + stack.size)];
        if (!update->is_final)
            buffer_add_slice(&stack, buffer_slice(&update->parents));
        update->is_final = true;
    }
    buffer_done(&stack);
}

// Whatever its ancestry, an addition is also lost if its item has vanished without a removal.
static bool is_lost(const struct cart_update *update)
{
    return (update->writes_cart && !update->is_final) ||
           (!update->is_removal && !update->is_item_final && !update->is_item_claimed);
}

struct sums {
    double started, outcomes[UPDATE_OUTCOMES], lost, reappeared, retries;
};

static void sums_add(struct sums *sums, const struct cart_history *history,
                     const struct cart_update *update)
{
    sums->started += 1;
    sums->outcomes[update->outcome] += 1;
    sums->retries += update->retries;
    if (update->outcome != UPDATE_ACKNOWLEDGED)
        return;
    sums->lost += is_lost(update);
    sums->reappeared += update->is_removal && history->updates[update->item].is_item_final;
}

static void share_find(struct findings *out, const char *subject, const char *metric, double part,
                       double whole)
{
    finding_add(out, (struct finding){.subject = subject}, metric,
                whole > 0 ? part / whole : __builtin_nan(""));
}

static void reads_find(const struct cart_history *history, struct findings *out)
{
    double reads = (double)(history->reads[0] + history->reads[1] + history->reads[2]);

    share_find(out, "reads", "one-version", (double)history->reads[0], reads);
    share_find(out, "reads", "two-versions", (double)history->reads[1], reads);
    share_find(out, "reads", "more-versions", (double)history->reads[2], reads);
    share_find(out, "reads", "siblings", reads - (double)history->reads[0], reads);
    share_find(out, "reads", "context", (double)history->context_bytes, reads);
    out->list[out->count - 1].unit = "bytes";
}

void cart_history_find(const struct cart_history *history, struct findings *out)
{
    enum { ALL, ADDITIONS, REMOVALS, MAJORITY, MINORITY, SUBJECTS };
    static const char *const subjects[] = {"updates", "additions", "removals", "majority",
                                           "minority"};
    double *times = memory_new((history->count + 1) * sizeof *times);
    struct sums sums[SUBJECTS] = {0};
    size_t time_count = 0;

    for (uint32_t id = 0; id < history->count; id++) {
        const struct cart_update *update = &history->updates[id];

        if (!update->is_measured)
            continue;
        sums_add(&sums[ALL], history, update);
        sums_add(&sums[update->is_removal ? REMOVALS : ADDITIONS], history, update);
        sums_add(&sums[update->is_minority ? MINORITY : MAJORITY], history, update);
        if (update->outcome == UPDATE_ACKNOWLEDGED)
            times[time_count++] = update->ms;
    }
    for (unsigned i = 0; i < SUBJECTS; i++) {
        double checked = history->is_incomplete ? 0 : sums[i].outcomes[UPDATE_ACKNOWLEDGED];

        share_find(out, subjects[i], "started", sums[i].started, 1);
        share_find(out, subjects[i], "lost", sums[i].lost, checked);
        if (i == REMOVALS)
            share_find(out, subjects[i], "reappeared", sums[i].reappeared, checked);
        share_find(out, subjects[i], "refused", sums[i].outcomes[UPDATE_REFUSED], sums[i].started);
        share_find(out, subjects[i], "unknown", sums[i].outcomes[UPDATE_UNKNOWN], sums[i].started);
    }
    share_find(out, "updates", "retries", sums[ALL].retries, sums[ALL].started);
    times_find(out, (struct finding){.subject = "updates"}, times, time_count, false);
    reads_find(history, out);
    free(times);
}

void cart_history_done(struct cart_history *history)
{
    for (uint32_t id = 0; id < history->count; id++)
        buffer_done(&history->updates[id].parents);
    free(history->updates);
}
