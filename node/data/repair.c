// SPDX-License-Identifier: Apache-2.0
#include "node/data/repair.h"

#include "base/check.h"
#include "base/err.h"

enum { PAGE_MORE = 1, PAGE_UPTO = 2, PAGE_PART = 4, PAGE_AHEAD = 8, PAGE_OMITTED = 16 };
enum { NEED_AFTER = 1, NEED_PARTS = 2 };
enum {
    OFFERS_ASK = 1,
    OFFERS_MET = 2,
    OFFERS_EPOCH = 4,
    OFFERS_EMPTIED = 8,
    OFFERS_POSITIONS = 16,
    OFFERS_WORD = 32,
    OFFERS_LOST_FILL = 64,
    OFFERS_FETCHING = 128
};

// ---- offers -------------------------------------------------------------------------------------

static void offer_encode(const struct offer *offer, struct buffer *out)
{
    buffer_add_varint(out, offer->shard + offer->flags / 256 * SHARD_NAMES_MAX);
    buffer_add_u8(out, (uint8_t)offer->flags);
    buffer_add_u64(out, offer->digest);
    buffer_add_varint(out, offer->unknown);
    clock_encode(&offer->clock, out);
}

void offers_encode(const struct offers *offers, struct buffer *out)
{
    bool positions = offers->position || offers->met.position || offers->before.actor;

    buffer_add_u64(out, offers->actor);
    buffer_add_varint(out, offers->guests);
    buffer_add_u8(
        out, (uint8_t)(offers->ask * OFFERS_ASK | (offers->met.actor != 0) * OFFERS_MET |
                       (offers->epoch != 0) * OFFERS_EPOCH | offers->emptied * OFFERS_EMPTIED |
                       positions * OFFERS_POSITIONS | (offers->word.sum != 0) * OFFERS_WORD |
                       offers->lost_fill * OFFERS_LOST_FILL | offers->fetching * OFFERS_FETCHING));
    if (offers->met.actor)
        buffer_add_u64(out, offers->met.actor);
    if (offers->epoch)
        buffer_add_varint(out, offers->epoch);
    if (positions) {
        buffer_add_varint(out, offers->position);
        buffer_add_varint(out, offers->met.position);
        buffer_add_u64(out, offers->before.actor);
        buffer_add_varint(out, offers->before.position);
    }
    if (offers->word.sum) {
        buffer_add_u64(out, offers->word.sum);
        buffer_add_u64(out, offers->word.balance);
    }
    buffer_add_varint(out, offers->count);
    for (uint32_t i = 0; i < offers->count; i++)
        offer_encode(&offers->items[i], out);
}

static uint32_t read_u32(struct reader *reader, uint32_t max)
{
    uint64_t number = reader_varint(reader);

    if (number > max)
        reader->failed = true;
    return (uint32_t)number;
}

static int read_clock(struct reader *reader, struct arena *arena, struct clock *out)
{
    *out = clock_in(arena);
    return reader->failed ? ERR_PROTOCOL : clock_decode(reader, out);
}

static int offer_decode(struct reader *reader, struct arena *arena, struct offer *out)
{
    uint32_t number = read_u32(reader, (OFFER_FLAGS + 1) / 256 * SHARD_NAMES_MAX - 1);

    out->shard = number % SHARD_NAMES_MAX;
    out->flags = reader_u8(reader) | number / SHARD_NAMES_MAX * 256;
    out->digest = reader_u64(reader);
    out->unknown = reader_varint(reader);
    return read_clock(reader, arena, &out->clock);
}

int offers_decode(struct reader *reader, struct arena *arena, struct offers *out)
{
    enum { SIZE_MIN = 12 }; // of an offer's bytes
    uint8_t flags;

    *out = (struct offers){.actor = reader_u64(reader)};
    out->guests = read_u32(reader, SHARDS_MAX);
    flags = reader_u8(reader);
    out->ask = flags & OFFERS_ASK;
    out->emptied = flags & OFFERS_EMPTIED;
    out->lost_fill = flags & OFFERS_LOST_FILL;
    out->fetching = flags & OFFERS_FETCHING;
    out->met.actor = flags & OFFERS_MET ? reader_u64(reader) : 0;
    out->epoch = flags & OFFERS_EPOCH ? reader_varint(reader) : 0;
    if (flags & OFFERS_POSITIONS) {
        out->position = reader_varint(reader);
        out->met.position = reader_varint(reader);
        out->before.actor = reader_u64(reader);
        out->before.position = reader_varint(reader);
    }
    if (flags & OFFERS_WORD) {
        out->word.sum = reader_u64(reader);
        out->word.balance = reader_u64(reader);
    }
    out->count = read_u32(reader, OFFERS_MAX);
    if (reader->failed || !out->actor || (flags & OFFERS_MET && !out->met.actor) ||
        (flags & OFFERS_EPOCH && !out->epoch) || (flags & OFFERS_WORD && !out->word.sum) ||
        out->count > reader_left(reader) / SIZE_MIN)
        return ERR_PROTOCOL;
    out->items = arena_alloc(arena, out->count * sizeof *out->items);
    for (uint32_t i = 0; i < out->count; i++) {
        if (offer_decode(reader, arena, &out->items[i]))
            return ERR_PROTOCOL;
    }
    return 0;
}

// ---- needs --------------------------------------------------------------------------------------

void need_encode_sync(const struct need *need, struct buffer *out)
{
    buffer_add_varint(out, need->shard);
    clock_encode(&need->have, out);
    clock_encode(&need->want, out);
    if (need->seen.count)
        clock_encode(&need->seen, out);
}

void need_encode_fill(const struct need *need, struct buffer *out)
{
    buffer_add_varint(out, need->shard);
    buffer_add_u8(out, (uint8_t)need->mode);
    clock_encode(&need->start, out);
    buffer_add_u8(out, (uint8_t)(need->has_after * NEED_AFTER | need->takes_parts * NEED_PARTS));
    if (need->has_after)
        buffer_add(out, need->after, TREE_KEY_SIZE);
    if (need->takes_parts)
        clock_encode(&need->have, out);
}

int need_decode_sync(struct reader *reader, struct arena *arena, struct need *out)
{
    *out = (struct need){.shard = read_u32(reader, SHARD_NAMES_MAX - 1)};
    if (read_clock(reader, arena, &out->have) || read_clock(reader, arena, &out->want))
        return ERR_PROTOCOL;
    if (reader_left(reader) && (read_clock(reader, arena, &out->seen) || !out->seen.count))
        return ERR_PROTOCOL;
    return 0;
}

static void read_tree_key(struct reader *reader, uint8_t out[TREE_KEY_SIZE])
{
    struct slice bytes = reader_slice(reader, TREE_KEY_SIZE);

    if (bytes.size)
        memcpy(out, bytes.data, TREE_KEY_SIZE);
}

int need_decode_fill(struct reader *reader, struct arena *arena, struct need *out)
{
    uint8_t mode;
    uint8_t flags;

    *out = (struct need){.shard = read_u32(reader, SHARD_NAMES_MAX - 1)};
    mode = reader_u8(reader);
    if (mode > FILL_COMPARE || read_clock(reader, arena, &out->start))
        return ERR_PROTOCOL;
    out->mode = (enum fill_mode)mode;
    flags = reader_u8(reader);
    if (flags > (NEED_AFTER | NEED_PARTS))
        return ERR_PROTOCOL;
    out->has_after = flags & NEED_AFTER;
    out->takes_parts = flags & NEED_PARTS;
    if (out->has_after)
        read_tree_key(reader, out->after);
    if (out->takes_parts && read_clock(reader, arena, &out->have))
        return ERR_PROTOCOL;
    return reader->failed ? ERR_PROTOCOL : 0;
}

// ---- pages --------------------------------------------------------------------------------------

// The dots of an item but those of its versions, which the reader sees anyway.
static void add_other_dots(const struct page_item *item, struct buffer *out)
{
    struct clock carried = {0};
    struct clock others = {0};

    for (uint32_t i = 0; i < item->object.count; i++)
        clock_add(&carried, item->object.versions[i].dot);
    clock_copy(&others, &item->dots);
    clock_subtract(&others, &carried);
    clock_encode(&others, out);
    clock_done(&others);
    clock_done(&carried);
}

static void item_encode(const struct page_item *item, struct buffer *out)
{
    check(item->bucket.size <= BUCKET_SIZE_MAX);
    buffer_add_u8(out, (uint8_t)item->bucket.size);
    if (item->bucket.size) {
        buffer_add_slice(out, item->bucket);
        buffer_add_varint(out, item->key.size);
        buffer_add_slice(out, item->key);
    } else {
        buffer_add(out, item->tree_key, TREE_KEY_SIZE);
    }
    object_encode(&item->object, out);
    add_other_dots(item, out);
}

void page_encode(const struct page *page, struct buffer *out)
{
    buffer_add_varint(out, page->shard);
    buffer_add_u8(out,
                  (uint8_t)((page->more ? PAGE_MORE : 0) | (page->has_upto ? PAGE_UPTO : 0) |
                            (page->is_part ? PAGE_PART : 0) | (page->ahead.count ? PAGE_AHEAD : 0) |
                            (page->omitted_ms ? PAGE_OMITTED : 0)));
    if (page->omitted_ms)
        buffer_add_varint(out, page->omitted_ms);
    clock_encode(&page->context, out);
    clock_encode(&page->start, out);
    if (page->ahead.count)
        clock_encode(&page->ahead, out);
    if (page->has_upto)
        buffer_add(out, page->upto, TREE_KEY_SIZE);
    buffer_add_varint(out, page->count);
    for (uint32_t i = 0; i < page->count; i++)
        item_encode(&page->items[i], out);
}

static int item_name_decode(struct reader *reader, struct page_item *out)
{
    uint8_t size = reader_u8(reader);

    out->bucket = reader_slice(reader, size);
    if (reader->failed)
        return ERR_PROTOCOL;
    if (!size) {
        read_tree_key(reader, out->tree_key);
        return reader->failed ? ERR_PROTOCOL : 0;
    }
    out->key = reader_slice(reader, reader_varint(reader));
    return out->key.size == 0 || out->key.size > KEY_SIZE_MAX ? ERR_PROTOCOL : 0;
}

static int item_decode(struct reader *reader, struct arena *arena, struct page_item *out)
{
    *out = (struct page_item){0};
    if (item_name_decode(reader, out) || object_decode(reader, arena, &out->object) ||
        read_clock(reader, arena, &out->dots))
        return ERR_PROTOCOL;
    // Nobody can hold a value whose name is lost, and one spelling of the dots is enough.
    if (!out->bucket.size && out->object.count)
        return ERR_PROTOCOL;
    for (uint32_t i = 0; i < out->object.count; i++) {
        if (!clock_add(&out->dots, out->object.versions[i].dot))
            return ERR_PROTOCOL;
    }
    return 0;
}

int page_decode(struct reader *reader, struct arena *arena, struct page *out)
{
    enum { SIZE_MIN = 6 }; // of an item's bytes
    uint8_t flags;

    *out = (struct page){.shard = read_u32(reader, SHARD_NAMES_MAX - 1)};
    flags = reader_u8(reader);
    out->omitted_ms = flags & PAGE_OMITTED ? reader_varint(reader) : 0;
    if (flags &
        ~(PAGE_MORE | PAGE_UPTO | PAGE_PART | PAGE_AHEAD | (out->omitted_ms ? PAGE_OMITTED : 0)))
        return ERR_PROTOCOL;
    out->more = flags & PAGE_MORE;
    out->has_upto = flags & PAGE_UPTO;
    out->is_part = flags & PAGE_PART;
    if (read_clock(reader, arena, &out->context) || read_clock(reader, arena, &out->start))
        return ERR_PROTOCOL;
    if (flags & PAGE_AHEAD && (read_clock(reader, arena, &out->ahead) || !out->ahead.count))
        return ERR_PROTOCOL;
    if (out->has_upto)
        read_tree_key(reader, out->upto);
    out->count = read_u32(reader, PAGE_ITEMS_MAX);
    if (reader->failed || out->count > reader_left(reader) / SIZE_MIN)
        return ERR_PROTOCOL;
    out->items = arena_alloc(arena, out->count * sizeof *out->items);
    for (uint32_t i = 0; i < out->count; i++) {
        if (item_decode(reader, arena, &out->items[i]))
            return ERR_PROTOCOL;
    }
    return 0;
}

bool page_has_upto(struct slice encoded)
{
    struct reader reader = reader_of(encoded);

    (void)reader_varint(&reader);
    return reader_u8(&reader) & PAGE_UPTO;
}

uint64_t page_omitted_ms(struct slice encoded)
{
    struct reader reader = reader_of(encoded);

    (void)reader_varint(&reader);
    return reader_u8(&reader) & PAGE_OMITTED ? reader_varint(&reader) : 0;
}

void page_item_delta(const struct page *page, const struct page_item *item, struct arena *arena,
                     struct delta *out)
{
    *out = (struct delta){.versions = item->object.versions, .count = item->object.count};
    out->dots = clock_in(arena);
    clock_copy(&out->dots, &item->dots);
    out->context = clock_in(arena);
    clock_copy(&out->context, &page->context);
    clock_join(&out->context, &item->object.rest);
    for (uint32_t i = 0; i < out->count; i++)
        clock_add(&out->context, out->versions[i].dot);
    clock_join(&out->context, &item->dots);
}
