// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/conflicts/ledger.h"

#include "base/array.h"

#include <stdlib.h>

uint32_t ledger_add(struct ledger *ledger, struct ledger_update update)
{
    array_reserve(ledger->updates, ledger->count, ledger->capacity, 1024);
    ledger->updates[ledger->count] = update;
    return ledger->count++;
}

void ledger_read(struct ledger *ledger, size_t versions, size_t context_bytes)
{
    if (!versions)
        return;
    ledger->reads[versions < 3 ? versions - 1 : 2] += 1;
    ledger->context_bytes += context_bytes;
}

void ledger_final(struct ledger *ledger, struct slice versions, struct slice items)
{
    struct buffer stack = {0};

    for (size_t at = 0; at < items.size; at += sizeof(uint32_t))
        ledger->updates[bytes_u32(items.data + at)].is_item_final = true;
    buffer_add_slice(&stack, versions);
    while (stack.size) {
        struct ledger_update *update;

        stack.size -= sizeof(uint32_t);
        update = &ledger->updates[bytes_u32(stack.data + stack.size)];
        if (!update->is_final)
            buffer_add_slice(&stack, buffer_slice(&update->parents));
        update->is_final = true;
    }
    buffer_done(&stack);
}

// Whatever its ancestry, an addition is also lost if its item has vanished without a removal.
static bool is_lost(const struct ledger_update *update)
{
    return (update->writes_cart && !update->is_final) ||
           (!update->is_removal && !update->is_item_final && !update->is_item_claimed);
}

struct sums {
    double started, outcomes[UPDATE_OUTCOMES], lost, reappeared, retries;
};

static void sums_add(struct sums *sums, const struct ledger *ledger,
                     const struct ledger_update *update)
{
    sums->started += 1;
    sums->outcomes[update->outcome] += 1;
    sums->retries += update->retries;
    if (update->outcome != UPDATE_ACKNOWLEDGED)
        return;
    sums->lost += is_lost(update);
    sums->reappeared += update->is_removal && ledger->updates[update->item].is_item_final;
}

static void share_find(struct findings *out, const char *subject, const char *metric, double part,
                       double whole)
{
    finding_add(out, (struct finding){.subject = subject}, metric,
                whole > 0 ? part / whole : __builtin_nan(""));
}

static void reads_find(const struct ledger *ledger, struct findings *out)
{
    double reads = (double)(ledger->reads[0] + ledger->reads[1] + ledger->reads[2]);

    share_find(out, "reads", "one-version", (double)ledger->reads[0], reads);
    share_find(out, "reads", "two-versions", (double)ledger->reads[1], reads);
    share_find(out, "reads", "more-versions", (double)ledger->reads[2], reads);
    share_find(out, "reads", "siblings", reads - (double)ledger->reads[0], reads);
    share_find(out, "reads", "context", (double)ledger->context_bytes, reads);
    out->list[out->count - 1].unit = "bytes";
}

void ledger_find(const struct ledger *ledger, struct findings *out)
{
    enum { ALL, ADDITIONS, REMOVALS, MAJORITY, MINORITY, SUBJECTS };
    static const char *const subjects[] = {"updates", "additions", "removals", "majority",
                                           "minority"};
    double *times = memory_new((ledger->count + 1) * sizeof *times);
    struct sums sums[SUBJECTS] = {0};
    size_t time_count = 0;

    for (uint32_t id = 0; id < ledger->count; id++) {
        const struct ledger_update *update = &ledger->updates[id];

        if (!update->is_measured)
            continue;
        sums_add(&sums[ALL], ledger, update);
        sums_add(&sums[update->is_removal ? REMOVALS : ADDITIONS], ledger, update);
        sums_add(&sums[update->is_minority ? MINORITY : MAJORITY], ledger, update);
        if (update->outcome == UPDATE_ACKNOWLEDGED)
            times[time_count++] = update->ms;
    }
    for (unsigned i = 0; i < SUBJECTS; i++) {
        double checked = ledger->is_incomplete ? 0 : sums[i].outcomes[UPDATE_ACKNOWLEDGED];

        share_find(out, subjects[i], "started", sums[i].started, 1);
        share_find(out, subjects[i], "lost", sums[i].lost, checked);
        if (i == REMOVALS)
            share_find(out, subjects[i], "reappeared", sums[i].reappeared, checked);
        share_find(out, subjects[i], "refused", sums[i].outcomes[UPDATE_REFUSED], sums[i].started);
        share_find(out, subjects[i], "unknown", sums[i].outcomes[UPDATE_UNKNOWN], sums[i].started);
    }
    share_find(out, "updates", "retries", sums[ALL].retries, sums[ALL].started);
    times_find(out, (struct finding){.subject = "updates"}, times, time_count, false);
    reads_find(ledger, out);
    free(times);
}

void ledger_done(struct ledger *ledger)
{
    for (uint32_t id = 0; id < ledger->count; id++)
        buffer_done(&ledger->updates[id].parents);
    free(ledger->updates);
}
