// SPDX-License-Identifier: Apache-2.0
#include "node/wire/meta.h"

#include "base/check.h"
#include "base/err.h"
#include "base/pack.h"
#include "base/text.h"

#include <assert.h>

enum {
    META_VERSION = 1,
    META_FIELDS = 22,
    META_VALUES_MAX = 128, // room for what later versions add
    TOLD_VALUES_MAX = META_VIEWS_MAX * 16 + META_VALUES_MAX,
    // What the limits allow at worst: keys of 3 bytes, integers of 1, 9 or 5, texts with a length
    // of up to 3 in front. The build gets what is left, and may be left out.
    WORST = 3 + (META_FIELDS - 1) * 3 + 5 + 6 * 9 + 4 * 5 + 3 * (3 + META_NAME_MAX) +
            2 * (3 + META_ADDRESS_MAX) + 1 + META_REGION_MAX
};
static_assert((int)WORST <= (int)META_SIZE_MAX, "the meta fits what gossip carries");
// A view at worst: five keys of 3 to 9 bytes, integers of 9.
static_assert(META_VIEWS_MAX * 79 + 256 <= 256 << 10, "the views fit the user state of gossip");

// --- Meta ----------------------------------------------------------------------------------------

// One row for each text: its key, where it lies in the struct, and its longest size.
static const struct {
    const char *key;
    size_t at;
    size_t max;
} texts[] = {
    {"nm", offsetof(struct node_meta, name), META_NAME_MAX},
    {"zo", offsetof(struct node_meta, zone), META_NAME_MAX},
    {"ho", offsetof(struct node_meta, host), META_NAME_MAX},
    {"ca", offsetof(struct node_meta, client_address), META_ADDRESS_MAX},
    {"pa", offsetof(struct node_meta, peer_address), META_ADDRESS_MAX},
    {"re", offsetof(struct node_meta, region), META_REGION_MAX},
    {"bu", offsetof(struct node_meta, build), META_BUILD_MAX},
};

enum { TEXTS = sizeof texts / sizeof texts[0] };

// The same for numbers, which are written where they are not 0.
struct number {
    const char *key; // NULL: the end
    size_t at;
    uint64_t max; // UINT32_MAX: it is a uint32_t
};

static const struct number meta_numbers[] = {
    {"id", offsetof(struct node_meta, node_id), UINT64_MAX},
    {"ac", offsetof(struct node_meta, actor), UINT64_MAX},
    {"cl", offsetof(struct node_meta, cluster), UINT64_MAX},
    {"we", offsetof(struct node_meta, weight), UINT32_MAX},
    {"ep", offsetof(struct node_meta, epoch), UINT64_MAX},
    {"di", offsetof(struct node_meta, digest), UINT64_MAX},
    {"sh", offsetof(struct node_meta, shards), UINT32_MAX},
    {"tl", offsetof(struct node_meta, tls), UINT32_MAX},
    {"np", offsetof(struct node_meta, processes), UINT32_MAX},
    {"bs", offsetof(struct node_meta, bootstrap), UINT32_MAX},
    {"ds", offsetof(struct node_meta, disk_stalled), UINT32_MAX},
    {"sl", offsetof(struct node_meta, slow), UINT32_MAX},
    {"tr", offsetof(struct node_meta, troubles), UINT32_MAX},
    {"st", offsetof(struct node_meta, disk), UINT64_MAX},
    {NULL, 0, 0},
};

static const struct number load_numbers[] = {
    {"id", offsetof(struct node_load, node_id), UINT64_MAX},
    {"keys", offsetof(struct node_load, keys), UINT64_MAX},
    {"bytes", offsetof(struct node_load, bytes), UINT64_MAX},
    {"debt", offsetof(struct node_load, unknown), UINT64_MAX},
    {"in_flight", offsetof(struct node_load, in_flight), UINT64_MAX},
    {"absent", offsetof(struct node_load, absent), UINT64_MAX},
    {"short", offsetof(struct node_load, short_shards), UINT64_MAX},
    {"lag", offsetof(struct node_load, lag), UINT64_MAX},
    {"replicas", offsetof(struct node_load, replicas), UINT64_MAX},
    {"cert_end", offsetof(struct node_load, certificate_end_ms), UINT64_MAX},
    {"full", offsetof(struct node_load, disk_full), UINT64_MAX},
    {"unfound", offsetof(struct node_load, unfound_writes), UINT64_MAX},
    {NULL, 0, 0},
};

static const struct number view_numbers[] = {
    {"id", offsetof(struct node_view, node_id), UINT64_MAX},
    {"age_ms", offsetof(struct node_view, age_ms), UINT64_MAX},
    {"ack_ms", offsetof(struct node_view, ack_age_ms), UINT64_MAX},
    {"rtt_ms", offsetof(struct node_view, rtt_ms), UINT64_MAX},
    {"accusers", offsetof(struct node_view, accusers), UINT64_MAX},
    {NULL, 0, 0},
};

static void encode_numbers(const struct number *number, const void *from, struct buffer *out,
                           uint32_t *fields)
{
    for (; number->key; number++) {
        const void *at = (const char *)from + number->at;
        uint64_t value = number->max == UINT32_MAX ? *(const uint32_t *)at : *(const uint64_t *)at;

        if (value == 0)
            continue;
        pack_key_u64(out, number->key, value);
        ++*fields;
    }
}

static void decode_numbers(const struct number *number, struct pack_fields *fields, void *into)
{
    for (; number->key; number++) {
        void *at = (char *)into + number->at;
        uint64_t value = pack_field_u64(fields, number->key, number->max);

        if (number->max == UINT32_MAX)
            *(uint32_t *)at = (uint32_t)value;
        else
            *(uint64_t *)at = value;
    }
}

static void encode_texts(const struct node_meta *meta, struct buffer *out, uint32_t *fields)
{
    for (size_t i = 0; i < TEXTS; i++) {
        const char *text = (const char *)meta + texts[i].at;
        size_t size = strnlen(text, texts[i].max);
        size_t used = 3 + out->size + 3 + 3; // with the heads of map and text, and the key
        size_t room = used < META_SIZE_MAX ? META_SIZE_MAX - used : 0;

        size = size < room ? size : room;
        if (size == 0)
            continue;
        pack_key_raw(out, texts[i].key, slice_of(text, size));
        ++*fields;
    }
}

void meta_encode(const struct node_meta *meta, struct buffer *out)
{
    struct buffer body = {0};
    uint32_t fields = 1;

    pack_key_u64(&body, "v", META_VERSION);
    encode_numbers(meta_numbers, meta, &body, &fields);
    encode_texts(meta, &body, &fields);
    check(fields <= META_FIELDS);
    pack_map(out, fields);
    buffer_add_slice(out, buffer_slice(&body));
    check(body.size < META_SIZE_MAX);
    buffer_done(&body);
}

static void decode_texts(struct pack_fields *fields, struct node_meta *meta)
{
    for (size_t i = 0; i < TEXTS; i++) {
        struct slice text = pack_field_raw(fields, texts[i].key, texts[i].max);

        if (!text_is_printable(text))
            fields->failed = true;
        else if (text.size)
            memcpy((char *)meta + texts[i].at, text.data, text.size);
    }
}

static int decode(struct pack_fields *fields, struct node_meta *meta)
{
    uint64_t version = pack_field_u64(fields, "v", UINT32_MAX);

    decode_numbers(meta_numbers, fields, meta);
    decode_texts(fields, meta);
    return fields->failed || version == 0 || meta->node_id == 0 ? ERR_PROTOCOL : 0;
}

int meta_decode(struct slice bytes, struct node_meta *out)
{
    struct node_meta meta = {0};
    struct pack_value value;
    struct pack_fields fields;
    int err;

    if (bytes.size > META_SIZE_MAX || pack_value_read(bytes, META_VALUES_MAX, &value))
        return ERR_PROTOCOL;
    fields = pack_fields_of(&value.unpacked.data);
    err = value.size == bytes.size ? decode(&fields, &meta) : ERR_PROTOCOL;
    pack_value_done(&value);
    if (!err)
        *out = meta;
    return err;
}

int meta_decode_of(uint64_t node_id, struct slice bytes, struct node_meta *out)
{
    struct node_meta meta;
    int err = meta_decode(bytes, &meta);

    if (err || meta.node_id != node_id)
        return ERR_PROTOCOL;
    *out = meta;
    return 0;
}

// --- User state ----------------------------------------------------------------------------------

static void encode_view(const struct node_view *view, struct buffer *out)
{
    struct buffer body = {0};
    uint32_t fields = 0;

    encode_numbers(view_numbers, view, &body, &fields);
    pack_map(out, fields);
    buffer_add_slice(out, buffer_slice(&body));
    buffer_done(&body);
}

static void encode_slice(const char *key, struct slice value, struct buffer *out, uint32_t *fields)
{
    if (value.size == 0)
        return;
    pack_key_raw(out, key, value);
    ++*fields;
}

void meta_encode_report(const struct node_load *load, const struct node_view *views, size_t count,
                        struct buffer *out)
{
    struct buffer body = {0};
    uint32_t fields = 1;

    check(count <= META_VIEWS_MAX);
    pack_key_u64(&body, "v", META_VERSION);
    encode_numbers(load_numbers, load, &body, &fields);
    encode_slice("forgotten", load->forgotten, &body, &fields);
    encode_slice("links", load->links, &body, &fields);
    encode_slice("owners", load->owners, &body, &fields);
    encode_slice("symptoms", load->symptoms, &body, &fields);
    encode_slice("lost", load->lost_shards, &body, &fields);
    encode_slice("removed", load->unfound_members, &body, &fields);
    pack_map(out, fields + 1);
    buffer_add_slice(out, buffer_slice(&body));
    buffer_done(&body);
    pack_text(out, "members");
    pack_array(out, (uint32_t)count);
    for (size_t i = 0; i < count; i++)
        encode_view(&views[i], out);
}

static int decode_views(struct pack_fields *fields, struct node_view *views, size_t room,
                        size_t *count)
{
    uint64_t version = pack_field_u64(fields, "v", UINT32_MAX);
    uint32_t present;
    const msgpack_object *members = pack_field_array(fields, "members", &present);

    if (present > room)
        present = (uint32_t)room;
    for (uint32_t i = 0; i < present && !fields->failed; i++) {
        struct pack_fields member = pack_fields_of(&members[i]);

        decode_numbers(view_numbers, &member, &views[i]);
        fields->failed = member.failed;
    }
    if (fields->failed || version == 0)
        return ERR_PROTOCOL;
    *count = present;
    return 0;
}

int meta_decode_report(struct slice bytes, struct node_load *load, struct node_view *views,
                       size_t room, size_t *count)
{
    struct pack_value value;
    struct pack_fields fields;
    struct node_load own = {0};
    int err;

    if (pack_value_read(bytes, TOLD_VALUES_MAX, &value))
        return ERR_PROTOCOL;
    fields = pack_fields_of(&value.unpacked.data);
    decode_numbers(load_numbers, &fields, &own);
    own.forgotten = pack_field_raw(&fields, "forgotten", bytes.size);
    own.links = pack_field_raw(&fields, "links", bytes.size);
    own.owners = pack_field_raw(&fields, "owners", bytes.size);
    own.symptoms = pack_field_raw(&fields, "symptoms", bytes.size);
    own.lost_shards = pack_field_raw(&fields, "lost", bytes.size);
    own.unfound_members = pack_field_raw(&fields, "removed", bytes.size);
    err = decode_views(&fields, views, room, count);
    pack_value_done(&value);
    if (!err)
        *load = own;
    return err;
}
