// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/saying.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/status.h"
#include "tests/lib/saying_dice.h"

void saying_init(struct saying *saying, uint64_t seed)
{
    *saying = (struct saying){0};
    rng_init(&saying->rng, seed);
}

void saying_reset(struct saying *saying)
{
    arena_reset(&saying->arena);
    if (saying->topology)
        topology_free(saying->topology);
    saying->topology = NULL;
}

void saying_done(struct saying *saying)
{
    saying_reset(saying);
    arena_done(&saying->arena);
}

struct slice saying_bytes(struct saying *saying, size_t size_max)
{
    size_t size = rng_below(&saying->rng, size_max + 1);
    uint8_t *bytes = arena_alloc(&saying->arena, size);

    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)rng_u64(&saying->rng);
    return slice_of(bytes, size);
}

struct slice saying_text(struct saying *saying, size_t size_max)
{
    struct slice text = saying_bytes(saying, size_max);

    for (size_t i = 0; i < text.size; i++)
        ((uint8_t *)(uintptr_t)text.data)[i] = (uint8_t)('a' + text.data[i] % 26);
    return text;
}

// ---- requests -----------------------------------------------------------------------------------

static int level(struct saying *saying)
{
    return (int)below(saying, REPLICAS_MAX + 1 - LEVEL_ALL) + LEVEL_ALL;
}

static void expire_options(struct saying *saying, struct request *out)
{
    out->r = level(saying);
    out->w = level(saying);
    out->pw = level(saying);
    out->strict = coin(saying);
    out->explain = coin(saying);
    out->set = EXPIRE_SET_TTL;
    out->write.ttl_ms = coin(saying) ? number(saying) >> 20 : 0;
}

static void quorum_options(struct saying *saying, struct request *out)
{
    if (out->method == METHOD_GET) {
        out->r = level(saying);
        out->pr = level(saying);
        out->latest = coin(saying);
    } else {
        out->w = level(saying);
        out->pw = level(saying);
        out->write.condition = (enum condition)below(saying, 4);
        out->write.has_token = coin(saying);
        if (out->write.has_token)
            out->write.token = saying_bytes(saying, 300);
        out->write.blind = (enum blind)below(saying, 3);
    }
    out->strict = coin(saying);
    out->explain = coin(saying);
    if (out->method == METHOD_PUT)
        out->write.ttl_ms = number(saying) >> 20;
    if (out->method == METHOD_PUT && coin(saying)) {
        out->set = PUT_SET_EXPIRES;
        out->write.expires_ms = coin(saying) ? number(saying) >> 20 : 0;
    }
}

static void bucket_options(struct saying *saying, struct request *out)
{
    out->set = below(saying, 128);
    if (out->set & BUCKET_SET_CONFLICT)
        out->bucket_set.properties.conflict = (enum conflict_rule)below(saying, 2);
    if (out->set & BUCKET_SET_R)
        out->bucket_set.properties.r = level(saying);
    if (out->set & BUCKET_SET_W)
        out->bucket_set.properties.w = level(saying);
    if (out->set & BUCKET_SET_PR)
        out->bucket_set.properties.pr = level(saying);
    if (out->set & BUCKET_SET_PW)
        out->bucket_set.properties.pw = level(saying);
    if (out->set & BUCKET_SET_TTL)
        out->bucket_set.properties.ttl_ms = number(saying) >> 20;
    if (out->set & BUCKET_SET_STRICT)
        out->bucket_set.properties.strict = coin(saying);
    if (coin(saying)) {
        out->set |= BUCKET_SET_MAX_RATE | BUCKET_SET_MAX_BYTES;
        out->bucket_set.properties.quota =
            (struct quota){number(saying) >> 20, number(saying) >> 20};
    }
}

void saying_request(struct saying *saying, enum method method, struct request *out)
{
    bool data = method == METHOD_GET || method == METHOD_PUT || method == METHOD_DELETE;
    bool keyed = data || method == METHOD_EXPIRE;
    bool held = method == METHOD_REPLICAS || method == METHOD_HELD;
    bool keys = method == METHOD_KEYS;
    bool instant = method == METHOD_PING || method == METHOD_TOPOLOGY || method == METHOD_STATUS ||
                   method == METHOD_COMPACT || method == METHOD_LOGIN || method == METHOD_TOP ||
                   method == METHOD_SLOW || held || keys;

    request_init(out, method);
    if (keyed || keys || method == METHOD_BUCKET_SET || method == METHOD_BUCKET_SHOW)
        out->bucket = saying_bytes(saying, BUCKET_SIZE_MAX);
    if (keyed)
        out->key = saying_bytes(saying, coin(saying) ? 20 : KEY_SIZE_MAX);
    if (data)
        quorum_options(saying, out);
    if (method == METHOD_EXPIRE)
        expire_options(saying, out);
    if (method == METHOD_PUT)
        out->write.value = saying_bytes(saying, below(saying, 50) ? 200 : 70000);
    if (!instant && coin(saying))
        out->timeout_ms = below(saying, TIMEOUT_MS_MAX + 1);
    if (method == METHOD_SCAN || method == METHOD_HELD || keys)
        out->list.after = saying_bytes(saying, TREE_KEY_SIZE);
    if (method == METHOD_SCAN || held) {
        out->list.shard = below(saying, SHARDS_MAX);
        out->list.items_max = below(saying, SCAN_ITEMS_MAX + 1);
    }
    if (keys) {
        out->list.prefix = saying_bytes(saying, 20);
        out->list.behind = saying_bytes(saying, KEY_SIZE_MAX);
        out->list.items_max = below(saying, SCAN_ITEMS_MAX + 1);
    }
    if (method == METHOD_COMPACT)
        out->compact.start = coin(saying);
    if (method == METHOD_BUCKET_SET)
        bucket_options(saying, out);
    if (method == METHOD_PLAN) {
        out->plan.action = (enum plan_action)below(saying, PLAN_ABORT + 1);
        out->plan.steps = saying_text(saying, 200);
    }
    if (method == METHOD_ACCESS || method == METHOD_LOGIN)
        saying_access_request(saying, out);
    if (method == METHOD_CLUSTER_INIT) {
        out->init.nodes = below(saying, MEMBERS_MAX + 1);
        out->init.shards = below(saying, SHARDS_MAX + 1);
        out->init.replicas = below(saying, REPLICAS_MAX + 1);
        out->init.partners = below(saying, PARTNERS_MAX + 1);
    }
}

// ---- replies ------------------------------------------------------------------------------------

struct version *saying_versions(struct saying *saying, uint32_t count)
{
    struct version *all = arena_new(&saying->arena, count * sizeof *all);

    for (uint32_t i = 0; i < count; i++) {
        all[i].dot =
            (struct dot){(i + 1) * (UINT64_MAX / 16) - below(saying, 1000), number(saying) | 1};
        all[i].stamp = number(saying);
        all[i].expires_ms = coin(saying) ? number(saying) : 0;
        all[i].value = saying_bytes(saying, 60);
    }
    return all;
}

static void explain_replica(struct saying *saying, struct explain_replica *out)
{
    out->node = saying_text(saying, 40);
    out->role = slice_of_text(coin(saying) ? "owner" : "guest");
    out->asked = coin(saying);
    out->repaired = coin(saying);
    out->answered_us = coin(saying) ? -1 : (int64_t)(number(saying) >> 1);
    out->dot_count = below(saying, 4);
    out->dots = arena_new(&saying->arena, out->dot_count * sizeof *out->dots);
    for (uint32_t i = 0; i < out->dot_count; i++)
        out->dots[i] = (struct dot){number(saying) | 1, number(saying) | 1};
    out->outcome = saying_text(saying, 12);
}

static void explain(struct saying *saying, struct reply *out)
{
    struct explain *explain = &out->kv.explain;

    out->kv.has_explain = coin(saying);
    if (!out->kv.has_explain)
        return;
    explain->shard = below(saying, SHARDS_MAX);
    explain->epoch = number(saying);
    explain->coordinator = saying_text(saying, 40);
    explain->replica_count = below(saying, 5);
    explain->replicas =
        arena_new(&saying->arena, explain->replica_count * sizeof *explain->replicas);
    for (uint32_t i = 0; i < explain->replica_count; i++)
        explain_replica(saying, &explain->replicas[i]);
    explain->trace_count = below(saying, 5);
    explain->trace = arena_new(&saying->arena, explain->trace_count * sizeof *explain->trace);
    for (uint32_t i = 0; i < explain->trace_count; i++)
        explain->trace[i] = saying_text(saying, 90);
}

static void get_or_put(struct saying *saying, struct reply *out)
{
    bool refused = out->err == ERR_PRECONDITION && out->method != METHOD_EXPIRE;

    out->kv.token = saying_bytes(saying, 100);
    out->epoch = below(saying, 4) ? 0 : number(saying);
    explain(saying, out);
    if (out->method == METHOD_GET || refused) {
        out->kv.version_count = below(saying, 4);
        out->kv.versions = saying_versions(saying, out->kv.version_count);
        out->kv.found = coin(saying);
        out->kv.replies = below(saying, 8);
        out->kv.r = below(saying, 8);
        out->kv.unanimous = coin(saying);
        out->fallback_only = below(saying, 8) == 0;
    } else {
        if (coin(saying))
            out->kv.dot = (struct dot){number(saying) | 1, number(saying) | 1};
        out->kv.acks = below(saying, 8);
        out->kv.w = below(saying, 8);
    }
    if (out->method == METHOD_EXPIRE) {
        out->kv.found = coin(saying);
        out->kv.expires_ms = coin(saying) ? number(saying) : 0;
    }
}

static void scan(struct saying *saying, struct reply *out)
{
    out->scan.item_count = below(saying, 6);
    out->scan.items = arena_new(&saying->arena, out->scan.item_count * sizeof *out->scan.items);
    for (uint32_t i = 0; i < out->scan.item_count; i++) {
        struct scan_item *item = &out->scan.items[i];

        item->bucket = key_bytes(saying, 20);
        item->key = key_bytes(saying, 40);
        item->version_count = 1 + below(saying, 3);
        item->versions = saying_versions(saying, item->version_count);
        item->token = saying_bytes(saying, 40);
    }
    out->more = coin(saying);
    out->after = saying_bytes(saying, TREE_KEY_SIZE);
}

static void plan(struct saying *saying, struct reply *out)
{
    out->cluster.topology = saying_topology(saying);
    out->cluster.shared_hosts = below(saying, 10);
    out->cluster.steps = saying_text(saying, 200);
}

static void cluster(struct saying *saying, struct reply *out)
{
    static const struct topology none;

    out->cluster.topology = below(saying, 4) ? saying_topology(saying) : &none;
    out->cluster.shared_hosts = below(saying, 10);
    out->cluster.member_count = below(saying, 5);
    out->cluster.members =
        arena_new(&saying->arena, out->cluster.member_count * sizeof *out->cluster.members);
    for (uint32_t i = 0; i < out->cluster.member_count; i++) {
        struct member_view *view = &out->cluster.members[i];

        saying_member(saying, number(saying), &view->member);
        view->state = (enum member_state)below(saying, MEMBER_LEFT + 1);
        view->linked = coin(saying);
        view->owner = coin(saying);
        view->shards = below(saying, 1000);
        view->epoch = number(saying);
        view->digest = number(saying);
    }
}

static const struct status *status(struct saying *saying, int rows)
{
    struct status *out = arena_new(&saying->arena, sizeof *out);

#define SAY_ID(name)   out->name = number(saying)
#define SAY_U64        SAY_ID
#define SAY_TOTAL      SAY_ID
#define SAY_U32(name)  out->name = (uint32_t)number(saying)
#define SAY_ERR(name)  out->name = coin(saying) ? ERR_DISK_FULL : 0
#define SAY_TEXT(name) out->name = saying_text(saying, 20)
#define SAY_WORD(name) out->name = saying_text(saying, 15)
#define X(name, type, unit, json, text)                                                            \
    if (STATUS_ROW_##name < rows)                                                                  \
        SAY_##type(name);
    STATUS_MAP(X)
#undef X
    return out;
}

static void failure(struct saying *saying, struct reply *out)
{
    out->err = -1 - (int)below(saying, 30);
    out->text = saying_text(saying, 80);
    check(err_known(out->err));
}

void saying_reply(struct saying *saying, enum method method, struct reply *out)
{
    bool counts = method == METHOD_GET || method == METHOD_PUT || method == METHOD_DELETE ||
                  method == METHOD_EXPIRE;

    *out = (struct reply){.method = method};
    if (below(saying, 4) == 0) {
        failure(saying, out);
        if (!counts || coin(saying))
            return;
    }
    if (counts)
        get_or_put(saying, out);
    if (method == METHOD_SCAN)
        scan(saying, out);
    if (method == METHOD_REPLICAS)
        saying_replicas(saying, out);
    if (method == METHOD_HELD)
        saying_held(saying, out);
    if (method == METHOD_KEYS)
        saying_keys(saying, out);
    if (method == METHOD_BUCKET_SET || method == METHOD_BUCKET_SHOW) {
        out->rules.properties =
            (struct bucket_properties){(enum conflict_rule)below(saying, 2),
                                       level(saying),
                                       level(saying),
                                       level(saying),
                                       level(saying),
                                       number(saying),
                                       coin(saying),
                                       {number(saying) >> 20, number(saying) >> 20}};
        out->rules.source = (enum properties_source)below(saying, 3);
    }
    if (method == METHOD_TOPOLOGY || method == METHOD_CLUSTER_INIT)
        cluster(saying, out);
    if (method == METHOD_PLAN)
        plan(saying, out);
    if (method == METHOD_PING || method == METHOD_STATUS)
        out->status = status(saying, method == METHOD_PING ? STATUS_PING : STATUS_ROWS);
    if (method == METHOD_LOGIN || method == METHOD_ACCESS)
        saying_access_reply(saying, out);
    if (method == METHOD_COMPACT)
        saying_compaction(saying, &out->compaction);
}
