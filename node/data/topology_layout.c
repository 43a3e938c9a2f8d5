// SPDX-License-Identifier: Apache-2.0
// The record as bytes. What is decoded comes from a peer or a file and may be anything: each count
// is compared with the bytes that are left before memory is taken for it, and a record is only
// handed out when all of topology_valid holds.
#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "node/data/era.h"
#include "node/data/hash.h"
#include "node/data/key.h"
#include "node/data/region.h"

#include <assert.h>

// The first record of a cluster, and what clients are sent; all that can change later; eras too.
enum {
    LAYOUT_FIRST = 1,
    LAYOUT_FULL = 2,
    LAYOUT_ERAS = 3,
    LAYOUT_REGIONS = 4,
    LAYOUT_FINALIZED = 5
};

enum { MEMBER_SIZE_MIN = 8 + 1 + 5 + 1, HANDOVER_SIZE_MIN = 1 + 2 + 1, ROW_SIZE = 2 + 1 };
enum { PIN_SIZE_MIN = 1 + 1 + 8 + 8 };

static_assert(ADDRESS_SIZE_MAX <= UINT8_MAX, "sizes of texts are one byte");

static size_t owners_count(const struct topology *topology)
{
    return (size_t)topology->shards * topology->replicas;
}

// ---- writing ------------------------------------------------------------------------------------

static void text_encode(const char *text, struct buffer *out)
{
    size_t size = strlen(text);

    buffer_add_u8(out, (uint8_t)size);
    buffer_add(out, text, size);
}

static void member_encode(const struct member *member, int layout, struct buffer *out)
{
    buffer_add_u64(out, member->id);
    text_encode(member->name, out);
    text_encode(member->zone, out);
    text_encode(member->host, out);
    text_encode(member->client_address, out);
    text_encode(member->peer_address, out);
    buffer_add_varint(out, member->weight);
    if (layout == LAYOUT_FIRST)
        return;
    buffer_add_u8(out, (uint8_t)member->role);
    buffer_add_u64(out, member->disk);
}

static void changes_encode(const struct topology *topology, struct buffer *out)
{
    for (size_t i = 0; i < owners_count(topology); i++)
        buffer_add_varint(out, topology->since ? topology->since[i] : 1);
    buffer_add_varint(out, topology->handover_count);
    for (uint32_t i = 0; i < topology->handover_count; i++) {
        const struct handover *handover = &topology->handovers[i];

        buffer_add_varint(out, handover->place);
        buffer_add_u16(out, handover->heir);
        buffer_add_u8(out, (uint8_t)handover->need_count);
        for (uint32_t j = 0; j < handover->need_count; j++)
            buffer_add_u16(out, handover->needs[j]);
    }
    buffer_add_u8(out, (uint8_t)topology->copies);
    if (topology->copies)
        buffer_add_u8(out, topology->rows != NULL);
    for (uint32_t shard = 0; topology->rows && shard < topology->shards; shard++) {
        buffer_add_u16(out, topology->rows[shard].member);
        buffer_add_u8(out, topology->rows[shard].ready);
    }
}

static void eras_encode(const struct topology *topology, struct buffer *out)
{
    buffer_add_varint(out, topology->era);
    buffer_add_varint(out, topology->fold);
    for (uint32_t i = 0; i < topology->member_count; i++)
        buffer_add_u64(out, topology->members[i].folded);
}

static void encode(const struct topology *topology, int layout, struct buffer *out)
{
    check_slow(topology_valid(topology));
    buffer_add_u8(out, (uint8_t)layout);
    buffer_add_varint(out, topology->epoch);
    buffer_add_u64(out, topology->parent_digest);
    buffer_add_u64(out, topology->cluster);
    buffer_add_u64(out, topology->seed);
    buffer_add_varint(out, topology->shards);
    buffer_add_varint(out, topology->replicas);
    if (layout >= LAYOUT_FULL) {
        buffer_add_varint(out, topology->split);
        buffer_add_u8(out, (uint8_t)topology->doublings);
        buffer_add_u64(out, topology->plan);
    }
    buffer_add_varint(out, topology->member_count);
    for (uint32_t i = 0; i < topology->member_count; i++)
        member_encode(&topology->members[i], layout, out);
    for (size_t i = 0; i < owners_count(topology); i++)
        buffer_add_u16(out, topology->owners[i]);
    if (layout >= LAYOUT_FULL)
        changes_encode(topology, out);
    if (layout >= LAYOUT_ERAS)
        eras_encode(topology, out);
}

static int layout_of(const struct topology *topology)
{
    if (topology->epoch == 1)
        return LAYOUT_FIRST;
    return topology->era ? LAYOUT_ERAS : LAYOUT_FULL;
}

void topology_encode_without_regions(const struct topology *topology, struct buffer *out)
{
    encode(topology, layout_of(topology), out);
}

void topology_encode_regions(const struct topology *topology, struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)topology->regions.count);
    for (uint32_t i = 0; i < topology->regions.count; i++) {
        text_encode(topology->regions.at[i].name, out);
        buffer_add_u8(out, (uint8_t)topology->regions.at[i].copies);
    }
    for (uint32_t i = 0; i < topology->member_count; i++)
        text_encode(topology->members[i].region, out);
}

static void extension_encode(const struct topology *topology, uint32_t finalized,
                             struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)finalized);
    buffer_add_varint(out, topology->pin_count);
    for (uint32_t i = 0; i < topology->pin_count; i++) {
        buffer_add_varint(out, topology->pins[i].shard);
        buffer_add_u8(out, topology->pins[i].is_manual);
        buffer_add_u64(out, topology->pins[i].from);
        buffer_add_u64(out, topology->pins[i].to);
    }
    buffer_add_u8(out, topology->loads != NULL);
    if (topology->loads)
        buffer_add_varint(out, topology->first_percent);
    for (uint32_t shard = 0; topology->loads && shard < topology->shards; shard++)
        buffer_add_varint(out, topology->loads[shard]);
}

void topology_encode_extension(const struct topology *topology, struct buffer *out)
{
    extension_encode(topology, FINALIZED_0_4, out);
}

void topology_encode(const struct topology *topology, struct buffer *out)
{
    bool has_regions = topology_names_regions(topology);

    if (topology->finalized)
        buffer_add_u8(out, LAYOUT_FINALIZED);
    if (has_regions)
        buffer_add_u8(out, LAYOUT_REGIONS);
    topology_encode_without_regions(topology, out);
    if (has_regions)
        topology_encode_regions(topology, out);
    if (topology->finalized)
        extension_encode(topology, topology->finalized, out);
    if (topology->partners)
        buffer_add_varint(out, topology->partners);
}

void topology_encode_routes(const struct topology *topology, struct buffer *out)
{
    struct topology routes = {.epoch = topology->epoch,
                              .parent_digest = topology->parent_digest,
                              .cluster = topology->cluster,
                              .seed = topology->seed,
                              .shards = topology_first_shards(topology),
                              .replicas = topology->replicas,
                              .members = topology->members,
                              .member_count = topology->member_count,
                              .owners = topology->owners};

    encode(&routes, LAYOUT_FIRST, out);
}

uint64_t topology_digest(const struct topology *topology)
{
    struct buffer bytes = {0};
    uint64_t digest;

    topology_encode(topology, &bytes);
    digest = hash_64(buffer_slice(&bytes));
    buffer_done(&bytes);
    return digest;
}

// ---- reading ------------------------------------------------------------------------------------

// Into an array of max + 1 zeroed bytes. Printable text has no zero byte in it.
static void text_decode(struct reader *reader, size_t max, char *out)
{
    struct slice text = reader_slice(reader, reader_u8(reader));

    if (text.size > max || !text_is_printable(text))
        reader->failed = true;
    else if (text.size)
        memcpy(out, text.data, text.size);
}

static void member_decode(struct reader *reader, int layout, struct member *out)
{
    uint64_t weight;

    out->id = reader_u64(reader);
    text_decode(reader, NAME_SIZE_MAX, out->name);
    text_decode(reader, NAME_SIZE_MAX, out->zone);
    text_decode(reader, NAME_SIZE_MAX, out->host);
    text_decode(reader, ADDRESS_SIZE_MAX, out->client_address);
    text_decode(reader, ADDRESS_SIZE_MAX, out->peer_address);
    weight = reader_varint(reader);
    if (weight > UINT32_MAX)
        reader->failed = true;
    out->weight = (uint32_t)weight;
    if (layout == LAYOUT_FIRST)
        return;
    out->role = (enum member_role)reader_u8(reader);
    out->disk = reader_u64(reader);
}

// A varint within 1..max, 0 (and failed) otherwise.
static uint32_t count_decode(struct reader *reader, uint32_t max)
{
    uint64_t count = reader_varint(reader);

    if (count == 0 || count > max)
        reader->failed = true;
    return reader->failed ? 0 : (uint32_t)count;
}

static void handover_decode(struct reader *reader, struct handover *out)
{
    uint64_t place = reader_varint(reader);

    out->place = (uint32_t)place;
    out->heir = reader_u16(reader);
    out->need_count = reader_u8(reader);
    if (place > UINT32_MAX || out->need_count > NEEDS_MAX)
        reader->failed = true;
    for (uint32_t i = 0; i < out->need_count && !reader->failed; i++)
        out->needs[i] = reader_u16(reader);
}

static void rows_decode(struct reader *reader, struct topology *out)
{
    uint8_t planned, ready;

    out->copies = reader_u8(reader);
    planned = out->copies ? reader_u8(reader) : 0;
    if (planned > 1 || (planned && reader_left(reader) < (size_t)out->shards * ROW_SIZE))
        reader->failed = true;
    if (reader->failed || !planned)
        return;
    out->rows = memory_new(out->shards * sizeof *out->rows);
    for (uint32_t shard = 0; shard < out->shards; shard++) {
        out->rows[shard].member = reader_u16(reader);
        ready = reader_u8(reader);
        out->rows[shard].ready = ready;
        reader->failed |= ready > 1;
    }
}

static void changes_decode(struct reader *reader, struct topology *out)
{
    size_t owners = owners_count(out);
    uint64_t handovers;

    if (reader_left(reader) < owners) {
        reader->failed = true;
        return;
    }
    out->since = memory_new(owners * sizeof *out->since);
    for (size_t i = 0; i < owners; i++)
        out->since[i] = reader_varint(reader);
    handovers = reader_varint(reader);
    if (reader->failed || handovers > reader_left(reader) / HANDOVER_SIZE_MIN) {
        reader->failed = true;
        return;
    }
    out->handover_count = (uint32_t)handovers;
    out->handovers = memory_new(handovers * sizeof *out->handovers);
    for (uint32_t i = 0; i < out->handover_count; i++)
        handover_decode(reader, &out->handovers[i]);
    rows_decode(reader, out);
}

static void eras_decode(struct reader *reader, struct topology *out)
{
    uint64_t fold;

    out->era = count_decode(reader, ERA_MAX);
    fold = reader_varint(reader);
    out->fold = (uint32_t)fold;
    reader->failed |= fold > ERA_MAX;
    for (uint32_t i = 0; i < out->member_count; i++)
        out->members[i].folded = reader_u64(reader);
}

static void members_decode(struct reader *reader, int layout, struct topology *out)
{
    out->member_count = count_decode(reader, MEMBERS_MAX);
    if (reader->failed || out->member_count > reader_left(reader) / MEMBER_SIZE_MIN) {
        reader->failed = true;
        return;
    }
    out->members = memory_new(out->member_count * sizeof *out->members);
    for (uint32_t i = 0; i < out->member_count; i++)
        member_decode(reader, layout, &out->members[i]);
}

static void parts_decode(struct reader *reader, int layout, struct topology *out)
{
    size_t owners;

    out->epoch = reader_varint(reader);
    out->parent_digest = reader_u64(reader);
    out->cluster = reader_u64(reader);
    out->seed = reader_u64(reader);
    out->shards = count_decode(reader, SHARDS_MAX);
    out->replicas = count_decode(reader, REPLICAS_MAX);
    if (layout >= LAYOUT_FULL) {
        out->split = reader_varint(reader);
        out->doublings = reader_u8(reader);
        out->plan = reader_u64(reader);
    }
    members_decode(reader, layout, out);
    owners = owners_count(out);
    if (reader->failed || reader_left(reader) < owners * sizeof *out->owners) {
        reader->failed = true;
        return;
    }
    out->owners = memory_new(owners * sizeof *out->owners);
    for (size_t i = 0; i < owners; i++)
        out->owners[i] = reader_u16(reader);
    if (layout >= LAYOUT_FULL)
        changes_decode(reader, out);
    if (layout >= LAYOUT_ERAS)
        eras_decode(reader, out);
}

static void regions_decode(struct reader *reader, struct topology *out)
{
    out->regions.count = reader_u8(reader);
    reader->failed |= out->regions.count > REGIONS_MAX;
    for (uint32_t i = 0; i < out->regions.count && !reader->failed; i++) {
        text_decode(reader, REGION_SIZE_MAX, out->regions.at[i].name);
        out->regions.at[i].copies = reader_u8(reader);
    }
    for (uint32_t i = 0; i < out->member_count && !reader->failed; i++)
        text_decode(reader, REGION_SIZE_MAX, out->members[i].region);
    if (!reader->failed && !topology_names_regions(out))
        reader->failed = true;
}

int topology_decode_regions(struct slice bytes, struct topology *topology)
{
    struct reader reader = reader_of(bytes);

    regions_decode(&reader, topology);
    return reader_finished(&reader) && topology_valid(topology) ? 0 : ERR_PROTOCOL;
}

// A varint within 0..max, 0 (and failed) otherwise.
static uint32_t bounded_decode(struct reader *reader, size_t max)
{
    uint64_t number = reader_varint(reader);

    reader->failed |= number > max;
    return reader->failed ? 0 : (uint32_t)number;
}

static void extension_decode(struct reader *reader, struct topology *out)
{
    out->finalized = count_decode(reader, FINALIZED_RELEASE);
    out->pin_count = bounded_decode(reader, reader_left(reader) / PIN_SIZE_MIN);
    if (out->pin_count)
        out->pins = memory_new(out->pin_count * sizeof *out->pins);
    for (uint32_t i = 0; i < out->pin_count; i++) {
        out->pins[i].shard = bounded_decode(reader, SHARDS_MAX);
        out->pins[i].is_manual = bounded_decode(reader, 1);
        out->pins[i].from = reader_u64(reader);
        out->pins[i].to = reader_u64(reader);
    }
    if (!bounded_decode(reader, 1))
        return;
    out->first_percent = bounded_decode(reader, FIRST_PERCENT_MAX);
    out->loads = memory_new(out->shards * sizeof *out->loads);
    for (uint32_t shard = 0; shard < out->shards; shard++)
        out->loads[shard] = bounded_decode(reader, UINT32_MAX);
}

int topology_decode_extension(struct slice bytes, struct topology *topology)
{
    struct reader reader = reader_of(bytes);

    if (topology->finalized)
        return ERR_PROTOCOL;
    extension_decode(&reader, topology);
    return reader_finished(&reader) && topology_valid(topology) ? 0 : ERR_PROTOCOL;
}

static int decode(struct slice bytes, bool routes, struct topology **out)
{
    struct reader reader = reader_of(bytes);
    int outer = reader_u8(&reader);
    bool is_finalized = outer == LAYOUT_FINALIZED && !routes;
    int layout = is_finalized ? reader_u8(&reader) : outer;
    bool has_regions = layout == LAYOUT_REGIONS && !routes;
    struct topology *topology;

    if (has_regions)
        layout = reader_u8(&reader);
    if (layout < LAYOUT_FIRST || layout > (routes ? LAYOUT_FIRST : LAYOUT_ERAS))
        return ERR_PROTOCOL;
    topology = memory_new(sizeof *topology);
    parts_decode(&reader, layout, topology);
    if (has_regions && !reader.failed)
        regions_decode(&reader, topology);
    if (is_finalized && !reader.failed)
        extension_decode(&reader, topology);
    if (is_finalized && reader_left(&reader))
        topology->partners = count_decode(&reader, PARTNERS_MAX);
    if (!reader_finished(&reader) || (!routes && layout != layout_of(topology)) ||
        !topology_valid(topology)) {
        topology_free(topology);
        return ERR_PROTOCOL;
    }
    *out = topology;
    return 0;
}

int topology_decode(struct slice bytes, struct topology **out)
{
    return decode(bytes, false, out);
}

int topology_decode_routes(struct slice bytes, struct topology **out)
{
    return decode(bytes, true, out);
}
