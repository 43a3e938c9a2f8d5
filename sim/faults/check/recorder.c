// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/recorder.h"

#include "node/core/runtime/peers.h"
#include "node/data/counter.h"
#include "node/data/group.h"
#include "node/store/feed/feed_log.h"
#include "sim/cluster/world/host.h"

struct record_writes {
    struct clock versions;
    struct version newest; // by timestamp
    bool was_deleted;
};

void recorder_done(struct recorder *recorder)
{
    table_done(&recorder->records);
    table_done(&recorder->coordinators);
    incidents_done(&recorder->incidents);
}

static void note(struct recorder *recorder, enum incident kind, uint64_t slots)
{
    incidents_add(&recorder->incidents, kind, slots, sim_now_us(recorder->sim));
}

static void note_key(struct recorder *recorder, enum incident kind, const struct key *key)
{
    incidents_add_key(&recorder->incidents, kind, key->low, sim_now_us(recorder->sim));
    incidents_add_key(&recorder->incidents, kind, key->high, sim_now_us(recorder->sim));
}

bool recorder_is_owner(const struct recorder *recorder, uint32_t node, const struct key *key)
{
    const struct node *machine = host_node(recorder->sim, node);
    const struct topology *topology = machine ? node_topology(machine) : NULL;

    return topology &&
           topology_rank(topology, key_shard(key, topology->shards),
                         topology_member(topology, host_member(recorder->sim, node)->id)) >= 0;
}

void recorder_topology(struct recorder *recorder, const struct topology *topology)
{
    if (topology->epoch <= recorder->epoch)
        return;
    for (uint32_t node = 0; node < sim_nodes(recorder->sim); node++) {
        int member = topology_member(topology, host_member(recorder->sim, node)->id);
        uint64_t owned = 0;

        for (uint32_t shard = 0; shard < topology->shards; shard++) {
            if (topology_rank(topology, shard, member) >= 0)
                owned |= slots_of_shard(shard, topology->shards);
        }
        if (recorder->epoch) {
            uint64_t moved =
                topology->shards > INCIDENT_SLOTS ? ALL_SLOTS : owned ^ recorder->owned[node];

            note(recorder, INCIDENT_MOVED, moved);
            recorder->moved[node] |= moved;
        }
        recorder->owned[node] = owned;
        recorder->incidents.held[node] |= owned;
        if (member >= 0 && topology->members[member].role == ROLE_DEAD)
            note(recorder, INCIDENT_DECLARED_DEAD, recorder->incidents.held[node]);
    }
    recorder->epoch = topology->epoch;
    recorder->incidents.hash_seed = topology->seed;
}

static void page_note(struct recorder *recorder, uint32_t from, uint32_t to,
                      const struct message *message)
{
    const struct store *store = host_store(recorder->sim, from);
    struct reader reader = reader_of(message->payload);
    uint32_t shard =
        (uint32_t)(reader_varint(&reader) % store_shards(store)); // a page begins with it
    uint64_t slots = slots_of_shard(shard, store_shards(store));

    recorder->incidents.held[to] |= slots;
    if (message->kind == MESSAGE_FILLED && store_clock(store, shard)->count)
        note(recorder, INCIDENT_FILLED, slots);
}

static void fallback_read_note(struct recorder *recorder, const struct replica_params *read)
{
    struct key key;

    if (key_make(recorder->incidents.hash_seed, 1, read->bucket, read->key, &key) == 0)
        note_key(recorder, INCIDENT_DISTURBED, &key);
}

static void fallback_commit_note(struct recorder *recorder, struct reader commit)
{
    struct arena arena = {0};
    struct key key;

    for (struct written at; written_next(&commit, &arena, &at);) {
        if (at.delta.count && !key_make(recorder->incidents.hash_seed, 1, at.bucket, at.key, &key))
            note_key(recorder, INCIDENT_FALLBACK, &key);
    }
    arena_done(&arena);
}

void recorder_message(struct recorder *recorder, uint32_t from, uint32_t to,
                      const struct message *message)
{
    struct key key;

    if ((message->kind == MESSAGE_SYNCED || message->kind == MESSAGE_FILLED) && !message->err)
        page_note(recorder, from, to, message);
    else if (message->kind == MESSAGE_APPLY && message->replica.guest &&
             message->replica.delta.count &&
             key_make(recorder->incidents.hash_seed, 1, message->replica.bucket,
                      message->replica.key, &key) == 0)
        note_key(recorder, INCIDENT_FALLBACK, &key);
    else if (message->kind == MESSAGE_APPLY_ALL && message->replica.guest)
        fallback_commit_note(recorder, reader_of(message->payload));
    else if ((message->kind == MESSAGE_READ || message->kind == MESSAGE_RANGE) &&
             message->replica.guest)
        fallback_read_note(recorder, &message->replica);
}

// EXPIRE writes a value again with the timestamp that it had, except for the lowest bit.
static bool is_renewal(const struct version *version, const struct version *of)
{
    return (version->stamp | 1) == (of->stamp | 1) && slice_equal(version->value, of->value);
}

static void coordinator_note(struct recorder *recorder, const struct key *key, uint64_t actor)
{
    uint64_t *last = table_find(&recorder->coordinators, key->low);

    if (!last) {
        last = arena_alloc(&recorder->incidents.arena, sizeof *last);
        table_set(&recorder->coordinators, key->low, last);
    } else if (*last != actor) {
        note_key(recorder, INCIDENT_DISTURBED, key);
    }
    *last = actor;
}

static void writes_note(struct recorder *recorder, uint32_t node, const struct key *key,
                        const struct delta *delta)
{
    struct record_writes *writes = table_find(&recorder->records, key->high);
    bool deletes = delta_deletes(delta);

    if (!writes) {
        writes = arena_new(&recorder->incidents.arena, sizeof *writes);
        writes->versions = clock_in(&recorder->incidents.arena);
        table_set(&recorder->records, key->high, writes);
    }
    writes->was_deleted |= deletes;
    if (deletes && !clock_covers(&delta->context, &writes->versions))
        note_key(recorder, INCIDENT_DELETE_MISSED, key);
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct version *version = &delta->versions[i];

        if (version_is_reset(version) || clock_contains(&writes->versions, version->dot))
            continue;
        (void)clock_add(&writes->versions, version->dot);
        incidents_add_version(&recorder->incidents, key->low, version->dot, node,
                              sim_now_us(recorder->sim));
        if (recorder_is_owner(recorder, node, key))
            incidents_add_coordinator(&recorder->incidents, key->low, node,
                                      sim_now_us(recorder->sim));
        coordinator_note(recorder, key, version->dot.actor);
        if (writes->was_deleted)
            note_key(recorder, INCIDENT_RECREATED, key);
        if (version->stamp > writes->newest.stamp) {
            writes->newest.stamp = version->stamp;
            writes->newest.value = arena_copy(&recorder->incidents.arena, version->value);
        } else if (!is_renewal(version, &writes->newest) &&
                   incidents_any(&recorder->incidents, INCIDENT_CLOCK_WRONG, ALL_SLOTS)) {
            note_key(recorder, INCIDENT_STAMP_INVERTED, key);
        }
    }
}

static void delivery_note(struct recorder *recorder, uint32_t node, const struct key *key,
                          const struct delta *delta)
{
    struct clock dots = {0};

    clock_copy(&dots, &delta->dots);
    for (uint32_t i = 0; i < delta->count; i++)
        (void)clock_add(&dots, delta->versions[i].dot);
    incidents_add_delivery(&recorder->incidents, key->low, &dots, node, sim_now_us(recorder->sim));
    clock_done(&dots);
}

void recorder_applied(struct recorder *recorder, uint32_t node, const struct key *key,
                      const struct delta *delta)
{
    const struct store *store = host_store(recorder->sim, node);
    uint64_t slots = slots_of_shard(key->shard, store_shards(store));

    recorder->incidents.held[node] |= slots;
    if (feed_log_bytes(store) > recorder->feed_bytes / 2)
        note(recorder, INCIDENT_LOG_TRIMMED, recorder->incidents.held[node]);
    if (!key_is_named(key) || bucket_is_redis(key->bucket))
        delivery_note(recorder, node, key, delta);
    if (!bucket_is_redis(key->bucket))
        return;
    writes_note(recorder, node, key, delta);
    if (!delta_deletes(delta) &&
        (!recorder_is_owner(recorder, node, key) || !store_is_born(store, key->shard)))
        note_key(recorder, INCIDENT_FALLBACK, key);
}
