// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/experiment/recovery.h"

#include "base/check.h"
#include "base/json.h"
#include "sim/cluster/world/host.h"
#include "sim/common/output/show.h"

enum { POLL_US = 10000 };

static bool has_all_shards(const struct sim *sim, uint32_t node)
{
    const struct topology *topology = node_topology(host_node(sim, node));
    int member = topology ? topology_member(topology, host_member(sim, node)->id) : -1;
    const struct store *store = host_store(sim, node);

    if (member < 0 || store_shards(store) != topology->shards)
        return false;
    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        struct store_shard state;

        store_shard(store, shard, &state);
        if (!state.born && topology_rank(topology, shard, member) >= 0)
            return false;
    }
    return true;
}

static void recovery_poll(void *data, uint64_t number)
{
    struct play *play = data;
    struct recovery *recovery = &play->setup->series->recoveries[number];
    uint64_t now_us = sim_now_us(play->sim);
    bool runs = host_node(play->sim, recovery->node);

    if (!play->measuring)
        return;
    if (runs && !recovery->started_us)
        recovery->started_us = now_us - play->from_us;
    if (runs && has_all_shards(play->sim, recovery->node))
        recovery->complete_us = now_us - play->from_us;
    else
        sim_call(play->sim, now_us + POLL_US, recovery_poll, play, number);
}

// Whether the node has lost its disk, and is known not to have fetched the shard again.
static bool lacks_shard(const struct play *play, uint32_t node, uint32_t shard)
{
    const struct series *series = play->setup->series;
    const struct store *store = host_store(play->sim, node);
    struct store_shard state = {0};
    uint32_t at = series->recovery_count;

    while (at > 0 && series->recoveries[at - 1].node != node)
        at -= 1;
    if (at == 0 || series->recoveries[at - 1].complete_us)
        return false;
    if (store && shard < store_shards(store))
        store_shard(store, shard, &state);
    return store ? !state.born : !series->recoveries[at - 1].started_us;
}

static uint32_t lost_shards_count(const struct play *play, uint32_t node)
{
    uint32_t count = 0;

    for (uint32_t shard = 0; shard < play->owners.shards; shard++) {
        const uint16_t *owners = owners_of(&play->owners, shard);
        bool is_owner = false, is_lost = true;

        for (uint32_t i = 0; i < play->owners.replicas; i++) {
            is_owner |= owners[i] == node;
            is_lost &= lacks_shard(play, owners[i], shard);
        }
        count += is_owner && is_lost;
    }
    return count;
}

void recovery_begin(struct play *play, uint32_t node)
{
    struct series *series = play->setup->series;
    uint32_t number = series->recovery_count++;

    host_stop(play->sim, node, HOST_POWER_OFF);
    host_empty(play->sim, node);
    series->recoveries = memory_grow(series->recoveries, (number + 1) * sizeof *series->recoveries);
    series->recoveries[number] =
        (struct recovery){.node = node, .lost_us = sim_now_us(play->sim) - play->from_us};
    for (struct recovery *one = series->recoveries; one <= series->recoveries + number; one++) {
        if (!one->complete_us)
            one->lost_shards = lost_shards_count(play, one->node);
    }
    recovery_poll(play, number);
}

// Over the intervals from the loss to the end of the recovery.
static const char *meanwhile(const struct series *series, const struct recovery *recovery,
                             enum curve curve, struct arena *arena)
{
    struct span span = {(uint32_t)(recovery->lost_us / series->every_us), series->intervals};

    if (recovery->complete_us)
        span.to = (uint32_t)((recovery->complete_us - 1) / series->every_us + 1);
    return answer_number(arena, series_curve(series, SERIES_ALL, span, curve),
                         curve == CURVE_READ || curve == CURVE_WRITE ? ANSWER_NUMBER
                                                                     : ANSWER_PERCENT);
}

void recoveries_note(const struct variant *variant, struct answer *answer)
{
    const struct series *series = &variant->series;
    struct arena *arena = answer->sheet.arena;

    for (uint32_t i = 0; i < series->recovery_count; i++) {
        const struct recovery *one = &series->recoveries[i];
        const char *result = "has not recovered when the run ends";

        if (one->lost_shards)
            result = arena_text(arena, "data is lost: no replica remains of %u of its shards",
                                one->lost_shards);
        else if (one->complete_us)
            result =
                arena_text(arena, "has all its shards again %.2f s after its replacement starts",
                           (double)(one->complete_us - one->started_us) / 1e6);
        answer_note(
            answer,
            arena_text(
                arena,
                "%sn%u loses its disk at %g s, and %s. Meanwhile %s of the requests succeed, %s of "
                "the reads are stale, and the worst p99 is %s ms for reads and %s ms for writes.",
                *variant->name ? arena_text(arena, "With %s, ", variant->name) : "", one->node + 1,
                (double)one->lost_us / 1e6, result, meanwhile(series, one, CURVE_ANSWERED, arena),
                meanwhile(series, one, CURVE_STALE, arena),
                meanwhile(series, one, CURVE_READ, arena),
                meanwhile(series, one, CURVE_WRITE, arena)));
    }
}

static double seconds_or_none(uint64_t us)
{
    return us ? (double)us / 1e6 : __builtin_nan("");
}

void recoveries_json(const struct variant *variant, struct buffer *out)
{
    for (uint32_t i = 0; i < variant->series.recovery_count; i++) {
        const struct recovery *one = &variant->series.recoveries[i];

        json_open_line(out);
        show_json_text(out, "variant", variant->name);
        json_name(out, "node");
        buffer_add_format(out, "\"n%u\"", one->node + 1);
        show_json_number(out, "lost", (double)one->lost_us / 1e6);
        show_json_number(out, "started", seconds_or_none(one->started_us));
        show_json_number(out, "complete", seconds_or_none(one->complete_us));
        show_json_number(out, "lost_shards", one->lost_shards);
        json_close(out, '}');
    }
}
