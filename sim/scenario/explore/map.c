// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/explore/map.h"

#include "base/check.h"
#include "base/json.h"
#include "node/data/planner/sample.h"
#include "sim/common/output/show.h"
#include "sim/common/workload/zipf.h"
#include "sim/scenario/story/stage.h"
#include "sim/study/question/trial.h"
#include "sim/study/scheme/pick.h"

enum {
    STORED_KEYS = 60,
    KEYS_MAX = STORED_KEYS + 1,
    ROWS_MAX = MAP_NODES_MAX * MAP_VNODES_MAX,
    BITS_SHOWN = 8,
    RING_SEED =
        119, // a typical ring: a join moves about a fifth of the keys, and no labels overlap
    CHANGES_MAX = 16,
    SAMPLE_REQUESTS = 100000
};

enum map_scheme { MAP_MODULO, MAP_RING, MAP_STATIC, MAP_SCHEMES };

static const char *const scheme_names[MAP_SCHEMES] = {"modulo", "ring", "static"};

// Every scheme assigns a key to a row, and a row to its owners.
struct assignment {
    uint32_t row_count;
    uint32_t row_of[KEYS_MAX];
    uint16_t owners[ROWS_MAX][MAP_REPLICAS_MAX];
    uint64_t ends[ROWS_MAX]; // of the ring's arcs
};

struct moment {
    struct assignment schemes[MAP_SCHEMES];
    bool is_stored[MAP_NODES_MAX][STORED_KEYS];
};

struct map {
    const struct map_setup *setup;
    struct stage *stage;
    struct arena arena;
    struct buffer scenario;
    uint32_t nodes;
    struct key keys[KEYS_MAX];
    double shares[KEYS_MAX];
    uint32_t key_count;
    struct moment before, now;
};

// ---- locating the keys

static struct scheme *scheme_of(const struct map *map, enum map_scheme which)
{
    const struct trial trial = {
        .kind = scheme_find(scheme_names[which]),
        .nodes = map->nodes,
        .setup = {.replicas = map->setup->replicas, .vnodes = map->setup->vnodes}};

    return trial_scheme_fresh(&trial, RING_SEED);
}

static void owners_find(struct scheme *scheme, uint64_t hash, uint16_t *out)
{
    scheme_locate(scheme, &(struct scheme_batch){.count = 1, .hash = &hash},
                  &(struct scheme_places){.owners = out});
}

static void modulo_assign(const struct map *map, struct assignment *out)
{
    struct scheme *scheme = scheme_of(map, MAP_MODULO);

    out->row_count = map->nodes;
    for (uint32_t row = 0; row < out->row_count; row++)
        owners_find(scheme, row, out->owners[row]);
    for (uint32_t i = 0; i < map->key_count; i++)
        out->row_of[i] = (uint32_t)(map->keys[i].low % map->nodes);
    scheme_free(scheme);
}

static void ring_assign(const struct map *map, struct assignment *out)
{
    struct scheme *scheme = scheme_of(map, MAP_RING);

    // The range after the last token is part of the first token's arc.
    out->row_count = scheme->ranges->count - 1;
    check(out->row_count > 0 && out->row_count <= ROWS_MAX);
    for (uint32_t row = 0; row < out->row_count; row++) {
        out->ends[row] = scheme->ranges->ends[row];
        owners_find(scheme, out->ends[row], out->owners[row]);
    }
    for (uint32_t i = 0; i < map->key_count; i++)
        out->row_of[i] = ranges_find(scheme->ranges, map->keys[i].low) % out->row_count;
    scheme_free(scheme);
}

static void shards_assign(const struct map *map, struct assignment *out)
{
    const struct topology *topology = map->stage->topology;

    out->row_count = topology->shards;
    for (uint32_t node = 0; node < map->nodes; node++) {
        int member = topology_member(topology, host_member(map->stage->sim, node)->id);

        for (uint32_t shard = 0; shard < topology->shards; shard++) {
            int rank = topology_rank(topology, shard, member);

            if (rank >= 0)
                out->owners[shard][rank] = (uint16_t)node;
        }
    }
    for (uint32_t i = 0; i < map->key_count; i++)
        out->row_of[i] = key_shard(&map->keys[i], topology->shards);
}

static void moment_take(struct map *map, struct moment *out)
{
    modulo_assign(map, &out->schemes[MAP_MODULO]);
    ring_assign(map, &out->schemes[MAP_RING]);
    shards_assign(map, &out->schemes[MAP_STATIC]);
    for (uint32_t node = 0; node < map->nodes; node++) {
        struct store *store = host_store(map->stage->sim, node);

        for (uint32_t i = 0; i < STORED_KEYS; i++) {
            struct key key = map->keys[i];
            struct store_view view;

            key.shard = key_shard(&key, store_shards(store));
            check(store_read(store, &key, &map->arena, &view) == 0);
            out->is_stored[node][i] = view.object.count > 0;
        }
    }
}

// The share of all requests that goes to a row. A few dozen keys would misstate a uniform load.
static double row_share(const struct map *map, enum map_scheme which, uint32_t row)
{
    const struct assignment *rows = &map->now.schemes[which];
    double share = 0;

    if (map->setup->theta == 0 &&
        which == MAP_RING) // the difference wraps around for the first arc
        return (double)(rows->ends[row] - rows->ends[(row ? row : rows->row_count) - 1]) / 0x1p64;
    if (map->setup->theta == 0)
        return 1.0 / rows->row_count;
    for (uint32_t i = 0; i < STORED_KEYS; i++)
        share += rows->row_of[i] == row ? map->shares[i] : 0;
    return share;
}

// ---- running the cluster

// The setup has been validated and nothing fails, so every command must succeed.
static void commands_run(struct map *map, const char *commands)
{
    struct buffer output = {0};

    check(stage_run(map->stage, slice_of_text(commands), &output));
    buffer_done(&output);
}

static void scenario_extend(struct map *map, const char *commands)
{
    buffer_add_format(&map->scenario, "%s", commands);
    commands_run(map, commands);
}

static void key_add(struct map *map, struct slice name)
{
    check(key_make(map->stage->topology->seed, 1, slice_of_text("b"), name,
                   &map->keys[map->key_count]) == 0);
    map->key_count += 1;
}

static void cluster_create(struct map *map)
{
    const struct map_setup *setup = map->setup;
    struct zipf zipf;

    scenario_extend(map,
                    arena_text(&map->arena, "cluster nodes=%d founders=%u replicas=%u shards=%u\n",
                               MAP_NODES_MAX, setup->nodes, setup->replicas, setup->shards));
    zipf_init(&zipf, STORED_KEYS, setup->theta);
    for (uint32_t i = 0; i < STORED_KEYS; i++) {
        const char *name = arena_text(&map->arena, "user:%u", i + 1);

        commands_run(map, arena_text(&map->arena, "put key=%s w=all unsettled", name));
        key_add(map, slice_of_text(name));
        map->shares[i] = zipf_share(&zipf, i);
    }
    if (setup->key.size)
        key_add(map, setup->key);
}

static void cluster_balance(struct map *map)
{
    uint32_t loads[MAP_SHARDS_MAX];
    struct buffer step = {0};

    for (uint32_t shard = 0; shard < map->stage->topology->shards; shard++)
        loads[shard] = (uint32_t)(SAMPLE_REQUESTS * row_share(map, MAP_STATIC, shard));
    sample_write_step(&(struct load_sample){.loads = loads}, map->stage->topology, &step);
    scenario_extend(
        map, arena_text(&map->arena, "plan %.*s\n", (int)step.size, (const char *)step.data));
    buffer_done(&step);
}

static void cluster_change(struct map *map, uint8_t change)
{
    if (change == 'j') {
        map->nodes += 1;
        scenario_extend(map, arena_text(&map->arena, "start n%u\npass 1s\nplan join n%u\n",
                                        map->nodes, map->nodes));
    } else if (change == 'b') {
        cluster_balance(map);
    } else {
        scenario_extend(map, "plan double\n");
    }
    scenario_extend(map, "until settled\nuntil converged\n");
    check(!stage_unequal(map->stage) && map->stage->topology->member_count == map->nodes);
}

// ---- JSON

static void bits_write(uint64_t value, int count, struct buffer *out)
{
    char text[BITS_SHOWN + 1] = "";

    for (int i = 0; i < count; i++)
        text[i] = value >> (count - 1 - i) & 1 ? '1' : '0';
    json_text(out, "bits", text);
}

static void owners_write(const struct map *map, const char *name, const uint16_t *owners,
                         struct buffer *out)
{
    json_open(out, name, '[');
    for (uint32_t i = 0; i < map->setup->replicas; i++)
        buffer_add_format(out, "%s%d", i ? "," : "", owners[i] + 1);
    json_close(out, ']');
}

static void keys_write(const struct map *map, struct buffer *out)
{
    json_open(out, "keys", '[');
    for (uint32_t i = 0; i < map->key_count; i++) {
        json_open(out, NULL, '{');
        recording_string(out, "name", map->keys[i].key);
        json_id(out, "hash", map->keys[i].low);
        bits_write(map->keys[i].low, BITS_SHOWN, out);
        show_json_number(out, "position", (double)map->keys[i].low / 0x1p64);
        show_json_number(out, "share", map->shares[i]);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void shard_write(const struct map *map, uint32_t shard, struct buffer *out)
{
    const struct assignment *shards = &map->now.schemes[MAP_STATIC];

    bits_write(shard, __builtin_ctz(shards->row_count), out);
    json_number(out, "parent",
                key_shard(&(struct key){.low = shard}, map->before.schemes[MAP_STATIC].row_count));
    json_open(out, "purged", '[');
    for (uint32_t node = 0; node < map->nodes; node++) {
        uint32_t purged = 0;

        for (uint32_t i = 0; i < STORED_KEYS; i++)
            purged += shards->row_of[i] == shard && map->before.is_stored[node][i] &&
                      !map->now.is_stored[node][i];
        if (!purged)
            continue;
        json_open(out, NULL, '{');
        json_number(out, "node", node + 1);
        json_number(out, "keys", purged);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void rows_write(const struct map *map, const struct moment *moment, enum map_scheme which,
                       struct buffer *out)
{
    const struct assignment *now = &moment->schemes[which];

    json_open(out, moment == &map->now ? "rows" : "former", '[');
    for (uint32_t row = 0; row < now->row_count; row++) {
        json_open(out, NULL, '{');
        owners_write(map, "owners", now->owners[row], out);
        if (which == MAP_RING)
            show_json_number(out, "end", (double)now->ends[row] / 0x1p64);
        if (which == MAP_STATIC && moment == &map->now)
            shard_write(map, row, out);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void scheme_write(const struct map *map, enum map_scheme which, struct buffer *out)
{
    const struct assignment *now = &map->now.schemes[which], *before = &map->before.schemes[which];
    uint32_t replicas = map->setup->replicas;
    double loads[MAP_NODES_MAX] = {0};

    json_open(out, scheme_names[which], '{');
    rows_write(map, &map->now, which, out);
    rows_write(map, &map->before, which, out);
    json_open(out, "keys", '[');
    for (uint32_t i = 0; i < map->key_count; i++) {
        const uint16_t *owners = now->owners[now->row_of[i]];
        const uint16_t *previous = before->owners[before->row_of[i]];
        bool has_moved = false;

        for (uint32_t rank = 0; rank < replicas; rank++)
            has_moved |= !row_has(previous, replicas, owners[rank]);
        json_open(out, NULL, '{');
        json_number(out, "row", now->row_of[i]);
        owners_write(map, "before", previous, out);
        json_bool(out, "moved", has_moved);
        json_close(out, '}');
    }
    json_close(out, ']');
    for (uint32_t row = 0; row < now->row_count; row++) {
        for (uint32_t rank = 0; rank < replicas; rank++)
            loads[now->owners[row][rank]] += row_share(map, which, row) * map->nodes / replicas;
    }
    json_open(out, "loads", '[');
    for (uint32_t node = 0; node < map->nodes; node++) {
        json_comma(out);
        number_write(out, loads[node], 4);
    }
    json_close(out, ']');
    json_close(out, '}');
}

static const char *refusal_of(const struct map_setup *setup)
{
    uint32_t nodes = setup->nodes, shards = setup->shards;

    if (shards & (shards - 1))
        return "the number of shards must be a power of two";
    if (setup->changes.size > CHANGES_MAX)
        return "this view shows at most 16 changes";
    if (setup->key.size > KEY_SIZE_MAX)
        return "a key has at most 2048 bytes";
    for (size_t i = 0; i < setup->changes.size; i++) {
        if (setup->changes.data[i] == 'j')
            nodes += 1;
        else if (setup->changes.data[i] == 'd')
            shards *= 2;
        else if (setup->changes.data[i] != 'b')
            return "each change must be j (join), d (double) or b (balance)";
        if (nodes > MAP_NODES_MAX || shards > MAP_SHARDS_MAX)
            return "this view shows at most 8 nodes and 16 shards";
    }
    return NULL;
}

bool map_write(const struct map_setup *setup, struct buffer *out)
{
    struct map map = {.setup = setup, .nodes = setup->nodes};
    const char *refusal = refusal_of(setup);

    check(setup->replicas <= MAP_REPLICAS_MAX && setup->replicas <= setup->nodes);
    if (refusal) {
        buffer_add_format(out, "%s", refusal);
        return false;
    }
    map.stage = memory_new(sizeof *map.stage);
    cluster_create(&map);
    moment_take(&map, &map.now);
    map.before = map.now;
    for (size_t i = 0; i < setup->changes.size; i++) {
        map.before = map.now;
        cluster_change(&map, setup->changes.data[i]);
        moment_take(&map, &map.now);
    }
    buffer_add_u8(out, '{');
    json_number(out, "nodes", map.nodes);
    json_number(out, "shards", map.stage->topology->shards);
    json_id(out, "seed", map.stage->topology->seed);
    json_string(out, "scenario", buffer_slice(&map.scenario));
    keys_write(&map, out);
    for (enum map_scheme which = 0; which < MAP_SCHEMES; which++)
        scheme_write(&map, which, out);
    json_close(out, '}');
    stage_done(map.stage);
    buffer_done(&map.scenario);
    arena_done(&map.arena);
    return true;
}
