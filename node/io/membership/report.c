// SPDX-License-Identifier: Apache-2.0
#include "node/io/membership/report.h"

#include "base/check.h"
#include "gossip/exchange.h"
#include "gossip/swim.h"
#include "node/data/standing.h"
#include "node/data/topology.h"
#include "node/io/config/address.h"

#include <stdlib.h>

enum {
    FORGOTTEN_BYTES_MAX = 128 << 10, // half of what gossip carries
    OWNERS_BYTES_MAX = 48 << 10,
    DIAL_MS = 3000 // allowed for a link to a member that has just appeared
};

struct views {
    size_t count;
    bool is_listed[MEMBERS_MAX]; // by member of the topology: gossip remembers it
    bool is_up[MEMBERS_MAX];
    uint8_t reach[MEMBERS_MAX];
    struct node_view items[META_VIEWS_MAX]; // not cleared, because few are used
};

static void view_add(struct views *views, const struct swim_member *member, uint64_t now_ms)
{
    if (!member->node_id || views->count == META_VIEWS_MAX || now_ms < member->state_since_ms ||
        now_ms < member->ack_ms)
        return;
    views->items[views->count++] = (struct node_view){
        .node_id = member->node_id,
        .age_ms = now_ms - member->state_since_ms,
        .ack_age_ms = member->ack_ms ? now_ms - member->ack_ms + 1 : 0,
        .rtt_ms = member->rtt_ms,
        .accusers = member_accusers(member),
    };
}

static void absent_count(const struct topology *topology, const bool *is_up, struct node_load *load)
{
    bool missed[MEMBERS_MAX] = {0};

    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        const uint16_t *owners = topology_owners(topology, shard);
        uint32_t count = 0;

        for (uint32_t rank = 0; rank < topology->replicas; rank++) {
            count += is_up[owners[rank]];
            missed[owners[rank]] = !is_up[owners[rank]];
        }
        load->short_shards += count <= topology->replicas / 2;
    }
    for (uint32_t i = 0; i < topology->member_count; i++)
        load->absent += missed[i];
}

// `known` is NULL if this node has never met the member. A record needs an address, so it then has
// the wildcard.
static void record_add(const struct topology *topology, uint32_t index,
                       const struct known_member *known, struct buffer *out)
{
    const struct member *member = &topology->members[index];
    struct node_meta meta = {.node_id = member->id,
                             .cluster = topology->cluster,
                             .weight = member->weight,
                             .shards = topology_owned(topology, (int)index)};
    struct message record = {.state = known && known->has_left ? MEMBER_LEFT : MEMBER_DEAD,
                             .address = {.size = SWIM_ADDRESS_V4, .port = 1}};
    char name[MEMBER_NAME_DIGITS + 1];
    struct sockaddr_storage address;
    struct buffer bytes = {0};

    memcpy(meta.name, member->name, sizeof meta.name);
    memcpy(meta.region, member->region, sizeof meta.region);
    memcpy(meta.zone, member->zone, sizeof meta.zone);
    memcpy(meta.host, member->host, sizeof meta.host);
    meta_encode(&meta, &bytes);
    member_write_name(member->id, name);
    record.node = slice_of_text(name);
    record.meta = buffer_slice(&bytes);
    if (known && address_read(known->address, &address) == 0)
        record.address = address_to_swim((struct sockaddr *)&address);
    message_encode_record(&record, out);
    buffer_done(&bytes);
}

static void forgotten_write(const struct ring *ring, const struct topology *topology,
                            uint64_t now_ms, struct views *views, struct buffer *out)
{
    struct buffer records = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < topology->member_count && records.size < FORGOTTEN_BYTES_MAX; i++) {
        const struct known_member *known;

        if (views->is_listed[i] || topology->members[i].role == ROLE_DEAD)
            continue;
        known = known_find(ring->known, topology->members[i].id);
        views->reach[i] = known && known->has_left ? REACH_STOPPED : REACH_LOST;
        record_add(topology, i, known, &records);
        count++;
        if (known && known->state_since_ms)
            view_add(views,
                     &(struct swim_member){.node_id = known->id,
                                           .state_since_ms = known->state_since_ms,
                                           .ack_ms = known->ack_ms},
                     now_ms);
    }
    if (count)
        exchange_encode_header(false, count, 0, out);
    buffer_add_slice(out, buffer_slice(&records));
    buffer_done(&records);
}

static enum reach reach_of(const struct ring *ring, const struct swim_member *member,
                           uint64_t now_ms)
{
    if (member_is_gone(member))
        return member->state == MEMBER_LEFT ? REACH_STOPPED : REACH_LOST;
    if (member->local || ring->calls->is_linked(ring->data, member->node_id))
        return REACH_LINKED;
    if (member->state == MEMBER_SUSPECT)
        return REACH_LOST;
    return now_ms < member->state_since_ms + DIAL_MS ? REACH_ALIVE : REACH_BLOCKED;
}

static void links_write(const struct topology *topology, const struct views *views,
                        bool has_trouble, struct buffer *links, struct buffer *owners)
{
    uint32_t places = topology->shards * topology->replicas;

    for (uint32_t i = 0; i < topology->member_count; i++) {
        buffer_add_u64(links, topology->members[i].id);
        buffer_add_u8(links, views->reach[i]);
        has_trouble |= reach_is_down(views->reach[i]);
    }
    for (uint32_t i = 0; has_trouble && places <= OWNERS_BYTES_MAX / 2 && i < places; i++)
        buffer_add_u16(owners, topology->owners[i]);
}

void report_write(const struct ring *ring, uint64_t now_ms, struct buffer *out)
{
    struct node_load load = {.node_id = ring->self};
    const struct topology *topology = ring->calls->load(ring->data, &load);
    struct views *views = memory_grow(NULL, sizeof *views);
    struct buffer forgotten = {0}, links = {0}, owners = {0};

    memset(views, 0, offsetof(struct views, items));
    for (size_t i = 0; i < swim_count(ring->swim); i++) {
        const struct swim_member *member = swim_at(ring->swim, i);
        int index = topology ? topology_member(topology, member->node_id) : -1;

        view_add(views, member, now_ms);
        if (index < 0)
            continue;
        views->is_listed[index] = true;
        if (topology->members[index].role == ROLE_DEAD)
            continue;
        views->is_up[index] = member->state <= MEMBER_SUSPECT;
        views->reach[index] = (uint8_t)reach_of(ring, member, now_ms);
    }
    if (topology) {
        absent_count(topology, views->is_up, &load);
        forgotten_write(ring, topology, now_ms, views, &forgotten);
        links_write(topology, views, load.symptoms.size > 0, &links, &owners);
        load.replicas = topology->replicas;
    }
    load.forgotten = buffer_slice(&forgotten);
    load.links = buffer_slice(&links);
    load.owners = buffer_slice(&owners);
    meta_encode_report(&load, views->items, views->count, out);
    buffer_done(&forgotten);
    buffer_done(&links);
    buffer_done(&owners);
    free(views);
}
