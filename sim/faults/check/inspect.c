// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/inspect.h"

#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"
#include "sim/cluster/world/host.h"

#include <stdlib.h>

enum { PAGE_ITEMS = 64, PAGE_BYTES = 1 << 20 };

static int object_compare(const void *a, const void *b)
{
    uint32_t left = ((const struct replica_object *)a)->key;
    uint32_t right = ((const struct replica_object *)b)->key;

    return left < right ? -1 : left > right;
}

static const uint64_t *values_of(struct arena *arena, const struct object *object)
{
    uint64_t *values = arena_alloc(arena, (object->count + 1) * sizeof *values);

    for (uint32_t i = 0; i < object->count; i++)
        values[i] = users_value_number(object->versions[i].value);
    return values;
}

static bool object_of(struct arena *arena, const struct store_item *item,
                      struct replica_object *out)
{
    uint32_t key = users_key_number(item->bucket, item->key);
    struct object *object = arena_new(arena, sizeof *object);

    if (key == UINT32_MAX)
        return false; // properties of buckets
    *object = item->object;
    *out =
        (struct replica_object){.key = key, .object = object, .values = values_of(arena, object)};
    return true;
}

// All objects of a shard, by key; how many others have values (typed buckets, bucket properties).
static uint64_t objects_read(struct inspect *inspect, struct store *store,
                             struct replica_state *state)
{
    struct store_scan scan = {
        .shard = state->shard, .items_max = PAGE_ITEMS, .bytes_max = PAGE_BYTES};
    struct buffer found = {0};
    struct store_page page;
    struct replica_object object;
    uint64_t others = 0;

    do {
        if (store_scan(store, &scan, &inspect->arena, &page))
            break;
        for (uint32_t i = 0; i < page.count; i++) {
            if (object_of(&inspect->arena, &page.items[i], &object))
                buffer_add(&found, &object, sizeof object);
            else
                others += page.items[i].object.count > 0;
        }
        if (page.count)
            scan.after = page.items[page.count - 1].tree_key;
    } while (page.more && page.count);
    state->object_count = (uint32_t)(found.size / sizeof object);
    if (found.size) {
        state->objects = (const void *)arena_copy(&inspect->arena, buffer_slice(&found)).data;
        qsort((void *)(uintptr_t)state->objects, state->object_count, sizeof object,
              object_compare);
    }
    buffer_done(&found);
    return others;
}

static void replica_read_state(struct inspect *inspect, struct store *store,
                               struct replica_state *state)
{
    uint64_t others = objects_read(inspect, store, state); // first: damage may be met only now
    struct clock *clock = arena_new(&inspect->arena, sizeof *clock);
    struct store_totals totals;
    struct store_shard shard;

    store_totals(store, &totals);
    store_shard(store, state->shard, &shard);
    state->serves = shard.born && !shard.filling;
    state->actor = totals.actor;
    state->counter = store_mint(store, state->shard).counter - 1;
    *clock = clock_in(&inspect->arena);
    clock_copy(clock, store_clock(store, state->shard));
    state->clock = clock;
    state->has_rests = shard.rests;
    state->digest = shard.digest;
    state->unknown = shard.unknown;
    state->counted = true;
    state->keys = shard.keys - others;
    state->dots = shard.dots;
}

void inspect_read(struct inspect *inspect, struct sim *sim, const struct topology *topology)
{
    uint32_t most = sim_nodes(sim) * topology->shards;
    struct replica_state *list;

    arena_reset(&inspect->arena);
    list = arena_new(&inspect->arena, most * sizeof *list);
    inspect->states = (struct replica_states){list, 0};
    for (uint32_t node = 0; node < sim_nodes(sim); node++) {
        struct store *store = host_store(sim, node);
        int member = topology_member(topology, host_member(sim, node)->id);

        if (!store || store_shards(store) != topology->shards)
            continue;
        for (uint32_t shard = 0; shard < topology->shards; shard++) {
            bool owner = topology_rank(topology, shard, member) >= 0;
            struct replica_state *state = &list[inspect->states.count];

            if (!owner && store_clock(store, shard)->count == 0)
                continue;
            *state = (struct replica_state){.node = node, .shard = shard, .owner = owner};
            replica_read_state(inspect, store, state);
            inspect->states.count += 1;
        }
    }
}

void inspect_done(struct inspect *inspect)
{
    arena_done(&inspect->arena);
}

static bool names_lost(const struct replica_state *state, const struct clock *rest,
                       const struct store *store)
{
    struct clock lost = {0};
    bool any = false;

    clock_copy(&lost, rest);
    clock_subtract(&lost, state->clock);
    clock_subtract(&lost, store_clock(store, state->shard));
    for (uint32_t i = 0; i < lost.count; i++)
        any |= era_actor_is_of(lost.runs[i].actor, store_life(store));
    clock_done(&lost);
    return any;
}

bool inspect_names_lost(const struct inspect *inspect, const struct sim *sim, uint32_t node)
{
    const struct store *store = host_store(sim, node);
    bool any = false;

    for (uint32_t i = 0; store && i < inspect->states.count; i++) {
        const struct replica_state *state = &inspect->states.list[i];

        for (uint32_t j = 0; state->shard < store_shards(store) && j < state->object_count; j++)
            any |= names_lost(state, &state->objects[j].object->rest, store);
    }
    return any;
}

static bool record_awaits_reaping(struct store *store, struct arena *arena,
                                  const struct store_item *item, uint64_t wall_ms)
{
    struct key key = key_of_tree(item->tree_key, store_shards(store));
    struct lifetime lifetime;
    struct store_page group;
    struct store_view view;

    if (record_is_lifetime(item->bucket, item->key) &&
        !store_scan_group(store, &(struct store_scan){key.shard, NULL, 3, SIZE_MAX}, item->tree_key,
                          arena, &group)) {
        for (uint32_t i = 0; i < group.count; i++)
            group.more |= record_is_member(group.items[i].bucket, group.items[i].key);
        return !group.more;
    }
    key.bucket = item->bucket;
    key.key = item->key;
    key = lifetime_key(arena, &key);
    if (!record_is_member(item->bucket, item->key) || store_read(store, &key, arena, &view))
        return false;
    lifetime = lifetime_decode(arena, &view.object);
    for (uint32_t i = 0; i < item->object.count; i++) {
        if (deadline_outlasts(
                lifetime_deadline(&lifetime, &item->object, &item->object.versions[i]), wall_ms))
            return false;
    }
    return true;
}

// The sweep finds a counter's unneeded reset at its timestamp. If a wrong clock has dated it ahead,
// that takes up to a minute, or until the next start. The reset of a proposed sum also stays for
// the cool-down after a link has changed.
static bool has_delayed_reset(const struct object *object, uint64_t now_ms)
{
    for (uint32_t i = 0; i < object->count; i++) {
        const struct version *version = &object->versions[i];

        if (version_is_reset(version) && !reset_is_needed(object, version) &&
            (reset_is_of_commits(version) ||
             (version->stamp >> STAMP_LOGICAL_BITS) + 2 * STORE_LOCKABLE_DELAY_MS > now_ms))
            return true;
    }
    return false;
}

bool inspect_awaits_reaping(struct sim *sim, uint32_t node, uint64_t wall_ms)
{
    struct store *store = host_store(sim, node);
    uint8_t after[TREE_KEY_SIZE];
    struct arena arena = {0};
    bool awaits = false;

    for (uint32_t shard = 0; store && shard < store_shards(store); shard++) {
        struct store_scan scan = {shard, NULL, 64, SIZE_MAX};
        struct store_page page = {.more = true};

        while (!awaits && page.more && !store_scan(store, &scan, &arena, &page)) {
            for (const struct store_item *at = page.items; at < page.items + page.count; at++)
                awaits |= has_delayed_reset(&at->object, sim_wall_ms(sim)) ||
                          (at->object.count && record_awaits_reaping(store, &arena, at, wall_ms));
            scan.after = memcpy(after, page.reached, sizeof after);
            arena_reset(&arena);
        }
    }
    arena_done(&arena);
    return awaits;
}
