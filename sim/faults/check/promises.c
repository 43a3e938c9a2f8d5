// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/promises.h"

#include "base/check.h"
#include "node/data/group.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/check/users.h"

#include <inttypes.h>
#include <stdlib.h>

struct pending {
    uint64_t position;
    uint32_t shard; // as nodes name it (core/runtime/owners.h)
    uint64_t low;   // of the key's hash
    struct dot dot;
    uint64_t value; // its number; 0: it is no value of the workload
    uint64_t stamp; // of any other untyped value, such as a bucket's properties
    bool again;     // a guest had it, gave it back and takes it once more
};

void early_done(struct early *early)
{
    for (int node = 0; node < SIM_NODES_MAX; node++) {
        buffer_done(&early->pending[node]);
        table_done(&early->taken[node]);
    }
    table_done(&early->synced);
}

void early_closed(struct early *early, uint32_t node)
{
    early->pending[node].size = 0;
    table_done(&early->taken[node]);
    early->taken[node] = (struct table){0};
}

static uint64_t write_id(uint64_t key_low, struct dot dot)
{
    return rng_mix(rng_mix(dot.actor + key_low) + dot.counter);
}

// Forgets what has become durable; it is in the order of positions.
static const struct pending *pending_now(struct early *early, const struct sim *sim, uint32_t node,
                                         size_t *out_count)
{
    struct buffer *pending = &early->pending[node];
    const struct pending *list = (const void *)pending->data;
    uint64_t durable = store_durable(host_store(sim, node));
    size_t count = pending->size / sizeof *list;
    size_t gone = 0;

    for (; gone < count && list[gone].position <= durable; gone++)
        table_set(&early->synced, write_id(list[gone].low, list[gone].dot), early);
    if (gone)
        buffer_drop(pending, gone * sizeof *list);
    *out_count = count - gone;
    return (const void *)pending->data;
}

bool early_is_pending(struct early *early, const struct sim *sim, uint32_t node,
                      const struct key *key, struct dot dot)
{
    const struct pending *list;
    size_t count;

    if (!host_store(sim, node))
        return false;
    list = pending_now(early, sim, node, &count);
    for (size_t i = 0; i < count; i++) {
        if (list[i].low == key->low && dot_compare(list[i].dot, dot) == 0 && !list[i].again)
            return true;
    }
    return false;
}

bool early_was_durable(const struct early *early, const struct key *key, struct dot dot)
{
    return table_find(&early->synced, write_id(key->low, dot)) != NULL;
}

// A page of keys that a fill has passed speaks of all the dots of the fill's clock, which is on the
// disk, also while the delta of one of them is on its way.
static bool is_filled(const struct store *store, uint32_t shard, struct dot dot)
{
    struct store_fill fill;

    for (uint32_t i = 0; store_fill_at(store, shard, i, &fill); i++) {
        if (clock_contains(fill.start, dot))
            return true;
    }
    return false;
}

// True when this life took the dot before.
static bool take(struct early *early, uint32_t node, uint32_t shard, struct dot dot)
{
    uint64_t id = rng_mix(rng_mix(dot.actor + shard) + dot.counter);
    bool before = table_find(&early->taken[node], id) != NULL;

    table_set(&early->taken[node], id, early);
    return before;
}

static void take_all(struct early *early, uint32_t node, uint32_t shard, const struct clock *dots)
{
    for (uint32_t i = 0; i < dots->count; i++) {
        for (uint64_t counter = dots->runs[i].first; counter <= dots->runs[i].last; counter++)
            (void)take(early, node, shard, (struct dot){dots->runs[i].actor, counter});
    }
}

// A damaged record was rebuilt from others that had the write, before it came here by itself; and
// it may have been overwritten since.
static bool is_rebuilt(struct store *store, const struct key *key, struct dot dot)
{
    struct arena arena = {0};
    struct store_view view;
    bool there = false;

    if (store_read(store, key, &arena, &view) == 0) {
        there = clock_contains(&view.object.rest, dot);
        for (uint32_t i = 0; i < view.object.count; i++)
            there |= dot_compare(view.object.versions[i].dot, dot) == 0;
    }
    arena_done(&arena);
    return there;
}

void early_applied(struct early *early, const struct sim *sim, uint32_t node, const struct key *key,
                   const struct delta *delta)
{
    struct store *store = host_store(sim, node);
    const struct topology *topology = node_topology(host_node(sim, node));
    uint32_t shard = key->shard;
    struct pending pending = {.position = store_end(store), .low = key->low};
    size_t count;
    bool is_put;

    pending.shard = topology && topology->doublings ? topology->shards + shard : shard;
    (void)pending_now(early, sim, node, &count);
    if (clock_size(&delta->dots) != 1) {
        take_all(early, node, shard, &delta->dots);
        return; // a repair: what it brings is durable elsewhere
    }
    pending.dot = (struct dot){delta->dots.runs[0].actor, delta->dots.runs[0].first};
    if (clock_contains(store_clock(store, shard), pending.dot))
        return; // the same again: it may be durable long since
    if (is_filled(store, shard, pending.dot) || is_rebuilt(store, key, pending.dot))
        return;
    // A repair with a dot of its own carries versions of other writes.
    is_put = delta->count == 1 && dot_compare(delta->versions[0].dot, pending.dot) == 0;
    if (is_put && users_key_number(key->bucket, key->key) != UINT32_MAX)
        pending.value = users_value_number(delta->versions[0].value);
    else if (is_put && !bucket_is_typed(key->bucket))
        pending.stamp = delta->versions[0].stamp;
    pending.again = take(early, node, shard, pending.dot);
    buffer_add(&early->pending[node], &pending, sizeof pending);
}

// An answer names neither its key nor its shard, and a dot is unique only within a shard.
static bool is_version_of(const struct pending *pending, const struct version *version)
{
    if (pending->value)
        return users_value_number(version->value) == pending->value;
    return pending->stamp && version->stamp == pending->stamp &&
           dot_compare(version->dot, pending->dot) == 0;
}

static void see_object(const struct pending *pending, const struct message *message, uint32_t node,
                       struct verdict *verdict)
{
    for (uint32_t i = 0; i < message->object.count; i++) {
        if (is_version_of(pending, &message->object.versions[i]))
            verdict_add(verdict, VERDICT_STATE,
                        "n%" PRIu32 " answers a read with (%" PRIx64 ",%" PRIu64
                        ") of shard %" PRIu32 " before it is durable there",
                        node + 1, pending->dot.actor, pending->dot.counter, pending->shard);
    }
}

static void see_offer(const struct pending *pending, const struct message *message, uint32_t node,
                      struct verdict *verdict)
{
    for (uint32_t i = 0; i < message->offers->count; i++) {
        const struct offer *offer = &message->offers->items[i];

        if (offer->shard == pending->shard && clock_contains(&offer->clock, pending->dot))
            verdict_add(verdict, VERDICT_STATE,
                        "n%" PRIu32 " offers (%" PRIx64 ",%" PRIu64 ") of shard %" PRIu32
                        " before it is durable there",
                        node + 1, pending->dot.actor, pending->dot.counter, pending->shard);
    }
}

// A page's context is the clock of when it was read.
static void see_page(const struct pending *pending, const struct page *page, uint32_t node,
                     struct verdict *verdict)
{
    if (page->shard == pending->shard && clock_contains(&page->context, pending->dot))
        verdict_add(verdict, VERDICT_STATE,
                    "n%" PRIu32 " sends a page with (%" PRIx64 ",%" PRIu64 ") of shard %" PRIu32
                    " before it is durable there",
                    node + 1, pending->dot.actor, pending->dot.counter, pending->shard);
}

static void see_pages(const struct pending *list, size_t count, const struct message *message,
                      uint32_t node, struct verdict *verdict)
{
    struct reader reader = reader_of(message->payload);
    struct arena arena = {0};
    struct page page = {0};

    if (page_decode(&reader, &arena, &page) == 0) {
        for (size_t i = 0; i < count; i++) {
            if (!list[i].again)
                see_page(&list[i], &page, node, verdict);
        }
    }
    arena_done(&arena);
}

void early_message(struct early *early, const struct sim *sim, uint32_t node,
                   const struct message *message, struct verdict *verdict)
{
    bool page = message->kind == MESSAGE_SYNCED || message->kind == MESSAGE_FILLED;
    const struct pending *list;
    size_t count;

    if (message->kind == MESSAGE_FED) // the disk may be lost before the page reaches its consumer
        (void)pending_now(early, sim, node, &count);
    if ((message->kind != MESSAGE_OBJECT && message->kind != MESSAGE_OFFER && !page) ||
        message->err)
        return;
    list = pending_now(early, sim, node, &count);
    if (page && count)
        see_pages(list, count, message, node, verdict);
    if (page)
        return;
    for (size_t i = 0; i < count; i++) {
        if (list[i].again)
            continue; // it may speak of what the copy before had on the disk
        if (message->kind == MESSAGE_OBJECT)
            see_object(&list[i], message, node, verdict);
        else
            see_offer(&list[i], message, node, verdict);
    }
}

// ---------------------------------------------------------------- acks

// Of one write, whoever sends it: a leader may apply it for another one. Bits of nodes.
struct acks_holders {
    uint64_t acked;
    uint64_t senders;
};

struct acks_write {
    struct dot dot;
    struct key key; // its hash and shard
    uint32_t coordinator;
    struct acks_holders *holders;
};

static uint64_t dot_id(const struct key *key, struct dot dot)
{
    return rng_mix(rng_mix(key->low ^ dot.actor) + dot.counter);
}

void acks_done(struct acks *acks)
{
    table_done(&acks->by_op);
    table_done(&acks->by_dot);
    arena_done(&acks->arena);
}

static void write_sent(struct acks *acks, const struct acks_sight *sight, const struct key *key)
{
    const struct clock *dots = &sight->message->replica.delta.dots;
    const struct acks_write *before;
    struct acks_write *write;

    if (clock_size(dots) != 1 || sight->message->replica.coordinator || // a relay may hold nothing
        table_find(&acks->by_op, sight->message->op))
        return;
    write = arena_new(&acks->arena, sizeof *write);
    *write = (struct acks_write){.dot = {dots->runs[0].actor, dots->runs[0].first},
                                 .key = {.low = key->low, .high = key->high, .shard = key->shard},
                                 .coordinator = sight->from};
    before = table_find(&acks->by_dot, dot_id(key, write->dot));
    write->holders = before && dot_compare(before->dot, write->dot) == 0
                         ? before->holders
                         : arena_new(&acks->arena, sizeof *write->holders);
    write->holders->senders |= UINT64_C(1) << sight->from;
    if (sight->message->op)
        table_set(&acks->by_op, sight->message->op, write);
    table_set(&acks->by_dot, dot_id(key, write->dot), write);
}

static void write_acked(struct acks *acks, const struct acks_sight *sight, struct verdict *verdict)
{
    struct acks_write *write = table_find(&acks->by_op, sight->message->op);

    if (!write || write->coordinator != sight->to)
        return;
    write->holders->acked |= UINT64_C(1) << sight->from;
    if (early_is_pending(sight->early, sight->sim, sight->from, &write->key, write->dot))
        verdict_add(verdict, VERDICT_QUORUM,
                    "n%" PRIu32 " acknowledges (%" PRIx64 ",%" PRIu64 ") of shard %" PRIu32
                    " before it is durable there",
                    sight->from + 1, write->dot.actor, write->dot.counter, write->key.shard);
}

// By the node's record, or by the last one that it was seen with; 0: there was none.
static uint32_t copies_of(const struct acks *acks, const struct sim *sim, uint32_t node)
{
    const struct node *runs = host_node(sim, node);
    const struct topology *topology = runs ? node_topology(runs) : NULL;

    return topology ? topology->replicas : acks->copies[node];
}

void acks_message(struct acks *acks, const struct acks_sight *sight, const struct key *key,
                  struct verdict *verdict)
{
    acks->copies[sight->from] = copies_of(acks, sight->sim, sight->from);
    if (key && sight->message->kind == MESSAGE_APPLY)
        write_sent(acks, sight, key);
    else if (sight->message->kind == MESSAGE_APPLIED && !sight->message->err)
        write_acked(acks, sight, verdict);
}

// There may be fewer copies by now than were asked for by number. What a coordinator knew that has
// died since it answered, any other node may tell, also one that has died with it.
static uint32_t level_now(const struct acks *acks, const struct sim *sim, uint32_t coordinator,
                          uint32_t level)
{
    bool died = !host_node(sim, coordinator);

    for (uint32_t i = 0; i < sim_nodes(sim); i++) {
        uint32_t copies = died || i == coordinator ? copies_of(acks, sim, i) : 0;

        if (copies && copies < level)
            level = copies;
    }
    return level;
}

// Processes with the same host label fail together, so they count once.
static uint32_t hosts_count(const struct sim *sim, uint64_t nodes)
{
    uint32_t count = 0;

    for (uint32_t node = 0; node < sim_nodes(sim); node++) {
        bool first = nodes >> node & 1;

        for (uint32_t other = 0; first && other < node; other++)
            first = !(nodes >> other & 1) ||
                    strcmp(host_member(sim, node)->host, host_member(sim, other)->host) != 0;
        count += first;
    }
    return count;
}

// A coordinator may have no other node to send a write to.
static uint64_t sole_holder(const struct sim *sim, const struct reply *reply)
{
    for (uint32_t node = 0; reply->kv.acks == 1 && node < sim_nodes(sim); node++) {
        const struct store *store = host_store(sim, node);

        if (store && era_actor_is_of(reply->kv.dot.actor, store_life(store)))
            return UINT64_C(1) << node;
    }
    return UINT64_MAX;
}

uint64_t acks_reply(const struct acks *acks, const struct sim *sim, struct early *early,
                    const struct acks_told *told, struct verdict *verdict)
{
    const struct key *key = &told->key;
    struct dot dot = told->reply->kv.dot;
    const struct acks_write *write = table_find(&acks->by_dot, dot_id(key, dot));
    uint32_t level, count;
    uint64_t holders;

    if (told->reply->err)
        return UINT64_MAX;
    if (!write || dot_compare(write->dot, dot) != 0)
        return sole_holder(sim, told->reply);
    level = level_now(acks, sim, write->coordinator, told->level);
    holders = write->holders->acked | write->holders->senders;
    for (uint32_t node = 0; node < sim_nodes(sim); node++) {
        if (write->holders->senders >> node & 1 && early_is_pending(early, sim, node, key, dot))
            holders &= ~(UINT64_C(1) << node);
    }
    count = hosts_count(sim, holders);
    if (count < level)
        verdict_add(verdict, VERDICT_QUORUM,
                    "(%" PRIx64 ",%" PRIu64 ") of %.*s is acknowledged at %" PRIu64 " at w=%" PRIu32
                    " while %" PRIu32 " hosts have it on stable storage",
                    dot.actor, dot.counter, (int)key->key.size, (const char *)key->key.data,
                    sim_now_us(sim), level, count);
    return holders;
}

// ---------------------------------------------------------------- contexts

struct context {
    struct clock newest;
    struct clock durable; // when last all was on the disk
    uint64_t life;
    uint64_t epoch; // of the node's topology
};

struct context_sight {
    uint32_t node;
    struct key key;
    uint64_t epoch;
    bool is_durable;
    struct clock context;
};

void contexts_done(struct contexts *contexts)
{
    struct context *context;
    size_t at = 0;

    while ((context = table_next(&contexts->seen, &at))) {
        clock_done(&context->newest);
        clock_done(&context->durable);
        free(context);
    }
    table_done(&contexts->seen);
    arena_done(&contexts->arena);
}

void contexts_closed(struct contexts *contexts, uint32_t node)
{
    contexts->lives[node] += 1;
}

void contexts_lost(struct contexts *contexts, uint32_t node)
{
    contexts->lost[node] = true;
}

static struct context *context_take(struct contexts *contexts, uint32_t node, const struct key *key)
{
    uint64_t id = rng_mix(rng_mix(key->low) ^ key->high) + node;
    struct context *context = table_find(&contexts->seen, id);

    if (context)
        return context;
    context = memory_new(sizeof *context);
    context->life = contexts->lives[node];
    table_set(&contexts->seen, id, context);
    return context;
}

// A node may have erased its replica since the last look, or restarted on another disk.
static void context_compare(struct contexts *contexts, const struct context_sight *sight,
                            struct verdict *verdict)
{
    struct context *context = context_take(contexts, sight->node, &sight->key);
    bool has_restarted = context->life != contexts->lives[sight->node];
    bool is_lost = has_restarted && contexts->lost[sight->node];
    bool has_moved =
        context->epoch != sight->epoch &&
        incidents_on_key(verdict->incidents, INCIDENT_MOVED, sight->key.low, 0, UINT64_MAX);

    if (!clock_covers(&sight->context, has_restarted ? &context->durable : &context->newest) &&
        !(is_lost && verdict_exempts(verdict, EXEMPT_REPLICA_DAMAGED)) &&
        !(has_moved && verdict_exempts(verdict, EXEMPT_REPLICA_MOVED)))
        verdict_add(verdict, VERDICT_STATE,
                    "n%" PRIu32 " has forgotten a part of what %.*s had seen there",
                    sight->node + 1, (int)sight->key.key.size, (const char *)sight->key.key.data);
    context->life = contexts->lives[sight->node];
    context->epoch = sight->epoch;
    clock_copy(&context->newest, &sight->context);
    if (sight->is_durable)
        clock_copy(&context->durable, &sight->context);
    else if (has_moved)
        context->durable.count = 0;
}

void contexts_look(struct contexts *contexts, const struct sim *sim, uint32_t node,
                   const struct key *key, struct verdict *verdict)
{
    struct store *store = host_store(sim, node);
    struct context_sight sight = {.node = node,
                                  .key = *key,
                                  .epoch = node_topology(host_node(sim, node))->epoch,
                                  .is_durable = store_durable(store) >= store_end(store)};
    struct store_view view;

    arena_reset(&contexts->arena);
    sight.key.shard = key_shard(key, store_shards(store));
    if (!store_shards(store) || store_read(store, &sight.key, &contexts->arena, &view))
        return;
    sight.context = clock_in(&contexts->arena);
    clock_copy(&sight.context, store_clock(store, sight.key.shard));
    clock_join(&sight.context, &view.object.rest);
    context_compare(contexts, &sight, verdict);
}
