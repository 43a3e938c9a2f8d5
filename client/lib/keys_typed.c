// SPDX-License-Identifier: Apache-2.0
// Keys of a bucket of types. What is stored there are records (node/data/group.h), in the order of
//
//     size of the key, key, field or member
//
// Of a set with many members one record is enough: the listing goes on behind all of them. Keys
// that begin alike stand together only where they have the same size: so for a prefix each size
// that there is is looked for, and listed by itself.
#include "base/check.h"
#include "client/lib/keys.h"
#include "client/lib/loop.h"
#include "node/data/group.h"

#include <stdlib.h>

enum { PAGE = SCAN_ITEMS_MAX, PAGE_LEAST = 16 };

struct typed_keys {
    struct quorate_client *client;
    struct quorate_bytes bucket;
    const struct quorate_keys_options *options;
    size_t wanted;
    struct buffer behind; // the record that it goes on behind
    uint32_t page;        // how many records are asked for
    // found
    struct quorate_key *keys; // heap
    enum quorate_kind *kinds; // heap
    size_t count;
    struct result_box *out; // what they point to
};

// Asks for records behind the last one; NULL: it has told why not.
static struct quorate_result *records_ask(struct typed_keys *keys, struct slice prefix,
                                          uint32_t items_max)
{
    struct quorate_keys_options options = *keys->options;
    struct quorate_result *page;

    options.prefix = bytes_of_slice(prefix);
    options.after = bytes_of_slice(buffer_slice(&keys->behind));
    options.items_max = items_max;
    if (keys_list(keys->client, keys->bucket, &options, &page) == 0)
        return page;
    keys->out->result.err = page->err;
    keys->out->result.message = result_text(keys->out, slice_of_text(page->message));
    quorate_result_free(page);
    return NULL;
}

// Behind all records of the key: nothing in a group begins with this byte.
static void behind_set(struct typed_keys *keys, struct slice group)
{
    buffer_reset(&keys->behind, SIZE_MAX);
    group_encode(group, slice_of("\xff", 1), &keys->behind);
}

// The page had no key that still is there, but others may follow.
static void behind_page(struct typed_keys *keys, const struct quorate_listing *listing)
{
    buffer_reset(&keys->behind, SIZE_MAX);
    buffer_add_slice(&keys->behind, slice_of_bytes(listing->after));
}

static bool is_last(const struct typed_keys *keys, struct slice group)
{
    return keys->count > 0 && slice_equal(slice_of_bytes(keys->keys[keys->count - 1].key), group);
}

static void key_add(struct typed_keys *keys, struct slice group, struct slice rest)
{
    struct arena *arena = &keys->out->arena;

    keys->keys[keys->count] =
        (struct quorate_key){bytes_of_slice(arena_copy(arena, slice_of_bytes(keys->bucket))),
                             bytes_of_slice(arena_copy(arena, group))};
    keys->kinds[keys->count++] = rest.size == 0                 ? QUORATE_KIND_TEXT
                                 : rest.data[0] == GROUP_SET    ? QUORATE_KIND_SET
                                 : rest.data[0] == GROUP_SORTED ? QUORATE_KIND_ZSET
                                                                : QUORATE_KIND_HASH;
}

// Takes the keys of a page up. The next one is larger the more keys there were in it.
static void page_take(struct typed_keys *keys, const struct quorate_listing *listing)
{
    size_t before = keys->count;
    struct slice group, rest;

    for (size_t i = 0; i < listing->key_count && keys->count < keys->wanted; i++) {
        if (group_decode(slice_of_bytes(listing->keys[i].key), &group, &rest))
            continue;
        if (!is_last(keys, group))
            key_add(keys, group, rest);
        behind_set(keys, group);
    }
    keys->page = (uint32_t)(keys->count - before) * 2;
    keys->page = keys->page < PAGE_LEAST ? PAGE_LEAST : keys->page > PAGE ? PAGE : keys->page;
}

// All records that begin so, until there are enough. False when it failed.
static bool run_list(struct typed_keys *keys, struct slice prefix)
{
    bool more = true;

    while (more && keys->count < keys->wanted) {
        struct quorate_result *page = records_ask(keys, prefix, keys->page);

        if (!page)
            return false;
        more = page->listing->more;
        if (page->listing->key_count == 0 && more)
            behind_page(keys, page->listing);
        page_take(keys, page->listing);
        quorate_result_free(page);
    }
    return true;
}

// The size of the next key there is; 0: there is none, or it failed. (The empty key begins with no
// prefix.)
static size_t size_find(struct typed_keys *keys)
{
    struct slice group = {0}, rest;
    bool more = true;

    while (more && group.size == 0) {
        struct quorate_result *page = records_ask(keys, (struct slice){0}, 1);

        more = page && page->listing->more;
        if (page && page->listing->key_count > 0) {
            (void)group_decode(slice_of_bytes(page->listing->keys[0].key), &group, &rest);
            if (group.size == 0)
                behind_set(keys, group);
        } else if (more) {
            behind_page(keys, page->listing);
        }
        quorate_result_free(page);
    }
    return group.size;
}

// Goes on behind all keys of that size.
static void behind_size(struct typed_keys *keys, size_t size)
{
    buffer_reset(&keys->behind, SIZE_MAX);
    buffer_add_varint(&keys->behind, size);
    keys->behind.data[keys->behind.size - 1]++; // no record is as short as this
}

static void prefix_list(struct typed_keys *keys, struct slice prefix)
{
    struct buffer run = {0};
    bool good = true;
    size_t size;

    while (good && keys->count < keys->wanted && (size = size_find(keys)) > 0) {
        buffer_reset(&run, SIZE_MAX);
        buffer_add_varint(&run, size);
        buffer_add_slice(&run, prefix);
        if (size >= prefix.size)
            good = run_list(keys, buffer_slice(&run));
        if (keys->count < keys->wanted)
            behind_size(keys, size);
    }
    buffer_done(&run);
}

static void listing_fill(struct typed_keys *keys)
{
    struct arena *arena = &keys->out->arena;
    struct quorate_listing *listing = arena_new(arena, sizeof *listing);
    struct quorate_key *names = arena_alloc(arena, (keys->count + 1) * sizeof *names);
    enum quorate_kind *kinds = arena_alloc(arena, (keys->count + 1) * sizeof *kinds);

    (void)memcpy(names, keys->keys, keys->count * sizeof *names);
    (void)memcpy(kinds, keys->kinds, keys->count * sizeof *kinds);
    *listing = (struct quorate_listing){.keys = names,
                                        .kinds = kinds,
                                        .key_count = keys->count,
                                        .more = keys->count == keys->wanted};
    if (keys->count > 0)
        listing->after = names[keys->count - 1].key;
    keys->out->result.listing = listing;
}

int keys_list_typed(struct quorate_client *client, struct quorate_bytes bucket,
                    const struct quorate_keys_options *options, struct quorate_result **out)
{
    struct result_box *box = result_box_new();
    struct typed_keys keys = {.client = client,
                              .bucket = bucket,
                              .options = options,
                              .wanted = options->items_max ? options->items_max : PAGE,
                              .page = PAGE,
                              .out = box};
    uint64_t started_us = turn_now_us();

    keys.keys = memory_new(keys.wanted * sizeof *keys.keys);
    keys.kinds = memory_new(keys.wanted * sizeof *keys.kinds);
    if (options->after.size > 0)
        behind_set(&keys, slice_of_bytes(options->after));
    if (options->prefix.size > 0)
        prefix_list(&keys, slice_of_bytes(options->prefix));
    else
        (void)run_list(&keys, (struct slice){0});
    if (!box->result.err)
        listing_fill(&keys);
    free(keys.keys);
    free(keys.kinds);
    buffer_done(&keys.behind);
    box->result.elapsed_us = turn_now_us() - started_us;
    return result_hand_over(&box->result, out);
}
