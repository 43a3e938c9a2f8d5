// SPDX-License-Identifier: Apache-2.0
// A step is advised only if the planner, run on the measured load, predicts a gain from it.
#include "node/report/advice.h"

#include "base/text.h"
#include "node/data/planner/next.h"
#include "node/report/names.h"

#include <inttypes.h>

const char *const advice_names[] = {"idle", "balanced", "key", "double", "balance", "uneven"};

enum { REQUESTS_MIN = 100 };
static const double dominant = 0.25; // of all requests: one key, however it is placed

// Steps are compared by their peak plus the share of the data that they move. A doubling cannot be
// undone, so it must be better by this much.
static const double doubling_cost = 0.1;

// Each hot key goes to its own half of its shard, and the halves share the remaining load.
static struct load_sample sample_doubled(const struct top *top, struct arena *arena)
{
    const struct top_list *keys = &top->lists[HOT_KEYS];
    struct load_sample sample = top_sample(top, arena);
    uint32_t shards = top->topology->shards, *rest = sample.loads;

    sample.loads = arena_new(arena, 2 * sizeof *sample.loads * shards);
    for (const struct top_item *key = keys->items; key < keys->items + keys->count; key++) {
        uint32_t load = top_replica_load(top, key->rate);
        uint64_t hash;

        load = load < rest[key->shard] ? load : rest[key->shard];
        rest[key->shard] -= load;
        sample.loads[top_key_hash(top, key, &hash) ? hash & (2 * shards - 1) : key->shard] += load;
    }
    for (uint32_t shard = 0; shard < 2 * shards; shard++)
        sample.loads[shard] += rest[shard & (shards - 1)] / 2;
    return sample;
}

static struct balance balance_doubled(const struct top *top, struct arena *arena)
{
    struct topology *next = topology_next(top->topology);
    struct balance balance = {0};

    if (next_double(next)) {
        struct load_sample sample = sample_doubled(top, arena);
        struct draft draft = draft_of_goals(next, arena);

        balance = balance_draft(&draft, &sample);
    }
    topology_free(next);
    return balance;
}

// The key that causes more than half of the member's load; NULL if there is none.
static const struct top_item *key_limiting(const struct top *top, const struct draft *draft,
                                           uint32_t member)
{
    const struct top_list *keys = &top->lists[HOT_KEYS];
    double rate = 0;

    for (uint32_t place = 0; place < draft->places; place++) {
        if (draft->owners[place] == member)
            rate += rate_sum(top->shard_rates[place / draft->replicas]);
    }
    for (const struct top_item *key = keys->items; key < keys->items + keys->count; key++) {
        if (rate_sum(key->rate) > rate / 2 && draft_find(draft, key->shard, (int)member) >= 0)
            return key;
    }
    return NULL;
}

static const struct top_item *key_dominant(const struct top *top)
{
    const struct top_list *keys = &top->lists[HOT_KEYS];

    return keys->count && rate_sum(keys->items[0].rate) >= dominant * rate_sum(top->total)
               ? &keys->items[0]
               : NULL;
}

static double percent(const struct top *top, const struct top_item *item)
{
    return 100 * rate_sum(item->rate) / rate_sum(top->total);
}

static enum advice about_key(const struct top *top, const struct top_item *key, struct buffer *out)
{
    buffer_add_format(out, "One key dominates: ");
    names_add_key(out, key->names[0], key->names[1]);
    buffer_add_format(out, " in ");
    text_add_shown(out, key->names[0]);
    buffer_add_format(out,
                      " gets %.0f%% of all requests. Neither moves nor more shards can spread one "
                      "key. %s",
                      percent(top, key),
                      key->rate.reads > key->rate.writes
                          ? "Cache it in the application, or read it with r=1."
                          : "Split it into several keys, or batch its writes.");
    return ADVICE_KEY;
}

static double moved_share(const struct top *top, const struct balance *balance, uint32_t factor)
{
    return (double)balance->moves / (factor * top->topology->shards * top->topology->replicas);
}

static void moves_add(const struct top *top, const struct balance *balance, uint32_t factor,
                      struct buffer *out)
{
    double share = 100 * moved_share(top, balance, factor);

    buffer_add_format(
        out, "%" PRIu32 " replica%s (%.*f%% of the data) would lower the peak to %.2f.",
        balance->moves, balance->moves == 1 ? "" : "s", share < 10, share, balance->after);
}

bool advice_doubling(const struct top *top, const struct balance *plain, struct buffer *out)
{
    double plain_cost = plain->after + moved_share(top, plain, 1);
    struct arena arena = {0};
    struct balance doubled = {0};

    if (plain_cost > 1 + doubling_cost && (plain->moves || !plain->is_even))
        doubled = balance_doubled(top, &arena);
    arena_done(&arena);
    if (!doubled.moves ||
        doubled.after + moved_share(top, &doubled, 2) + doubling_cost > plain_cost)
        return false;
    buffer_add_format(out, "Shard %" PRIu32 " gets %.0f%% of all requests, which limits a balance.",
                      top->shards.items[0].shard, percent(top, &top->shards.items[0]));
    if (plain->moves) {
        buffer_add_format(out, " Moving ");
        moves_add(top, plain, 1, out);
    }
    buffer_add_format(out, " Doubling the shards and then moving ");
    moves_add(top, &doubled, 2, out);
    buffer_add_format(out, " A doubling is permanent.");
    return true;
}

static enum advice about_steps(const struct top *top, const struct balance *balance,
                               const struct top_item *key, struct buffer *out)
{
    struct buffer doubling = {0};
    bool doubles = advice_doubling(top, balance, &doubling);

    if (!doubles && !balance->moves)
        return ADVICE_UNEVEN;
    if (key) {
        (void)about_key(top, key, out);
        buffer_add_u8(out, ' ');
    }
    buffer_add_format(out, "The busiest member has %.2f times its fair load. %s", balance->before,
                      doubles ? "" : "Moving ");
    buffer_add_slice(out, buffer_slice(&doubling));
    if (!doubles)
        moves_add(top, balance, 1, out);
    buffer_add_format(out, " Stage the plan step %s.",
                      doubles ? "double, and after its commit the step balance" : "balance");
    buffer_done(&doubling);
    return doubles ? ADVICE_DOUBLE : ADVICE_BALANCE;
}

static enum advice about_placement(const struct top *top, struct arena *arena, struct buffer *out)
{
    struct load_sample sample = top_sample(top, arena);
    struct draft draft = draft_of_goals(top->topology, arena);
    struct balance balance = balance_draft(&draft, &sample);
    const struct top_item *key =
        balance.is_even ? NULL : key_limiting(top, &draft, balance.busiest);
    enum advice advice;

    key = key ? key : key_dominant(top);
    advice = about_steps(top, &balance, key, out);
    if (advice != ADVICE_UNEVEN)
        return advice;
    if (key)
        return about_key(top, key, out);
    if (top_missing_ms(top)) {
        buffer_add_format(
            out, "The sample is too short to judge the balance. Try again in %" PRIu64 " s.",
            (top_missing_ms(top) + 999) / 1000);
        return ADVICE_IDLE;
    }
    if (balance.is_even) {
        buffer_add_format(out,
                          "The load is balanced%s. If the cluster is too slow, see quorate slow, "
                          "or add nodes.",
                          top->topology->handover_count ? " once the present moves finish" : "");
        return ADVICE_BALANCED;
    }
    buffer_add_format(
        out,
        "%s has %.2f times its fair load, but no move would clearly lower that. Zones "
        "of unequal size, pins or a few hot keys can be the cause.",
        top->topology->members[balance.busiest].name, balance.after);
    return ADVICE_UNEVEN;
}

enum advice advice_add(const struct top *top, struct buffer *out)
{
    struct arena arena = {0};
    enum advice advice;

    if (top->requests < REQUESTS_MIN) {
        buffer_add_format(out, "There are too few requests to judge the balance.");
        return ADVICE_IDLE;
    }
    for (uint32_t i = 0; i < top->topology->member_count; i++) {
        if (!top->reports[i].err || top->topology->members[i].role == ROLE_DEAD)
            continue;
        if (key_dominant(top))
            return about_key(top, key_dominant(top), out);
        buffer_add_format(out, "The balance cannot be judged without every member's report.");
        return ADVICE_IDLE;
    }
    advice = about_placement(top, &arena, out);
    arena_done(&arena);
    return advice;
}
