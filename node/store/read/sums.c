// SPDX-License-Identifier: Apache-2.0
#include "node/store/read/sums.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/memory/state.h"
#include "node/store/read/read_state.h"

#include <stdio.h>
#include <stdlib.h>

// Makes room for so many blocks.
static void piece_reserve(struct sum_piece *piece, uint32_t count)
{
    piece->blocks = memory_grow(piece->blocks, (count | 15) * sizeof *piece->blocks);
}

struct sums *sums_new(uint32_t shards, uint32_t pieces)
{
    struct sums *sums = memory_new(sizeof *sums);
    uint32_t each = shards > pieces ? shards / pieces : 1;
    uint32_t step = (UINT32_C(1) << 16) / (pieces * each); // of the first two bytes

    check(pieces > 0 && pieces <= SUMS_PIECES_MAX && (pieces & (pieces - 1)) == 0);
    sums->count = pieces;
    sums->is_exact = true;
    sums->pieces = memory_new(pieces * sizeof *sums->pieces);
    for (uint32_t i = 0; i < pieces * each; i++) {
        struct sum_piece *piece = &sums->pieces[i / each];
        uint32_t front = i * step;

        if (i % each == 0)
            piece_reserve(piece, each);
        piece->known = true;
        piece->blocks[piece->count++] =
            (struct sum_block){.first = {(uint8_t)(front >> 8), (uint8_t)front}, .sizes = {1}};
    }
    return sums;
}

void sums_free(struct sums *sums)
{
    for (uint32_t i = 0; sums && i < sums->count; i++)
        free(sums->pieces[i].blocks);
    if (sums)
        free(sums->pieces);
    free(sums);
}

uint32_t sums_piece_of(const struct sums *sums, const uint8_t tree_key[TREE_KEY_SIZE])
{
    return tree_key[0] * sums->count / 256;
}

static struct sum_piece *piece_of(struct sums *sums, const uint8_t *tree_key)
{
    return &sums->pieces[sums_piece_of(sums, tree_key)];
}

// The last block that does not begin behind the key.
static uint32_t block_of(const struct sum_piece *piece, const uint8_t *tree_key)
{
    uint32_t low = 0;
    uint32_t high = piece->count;

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;

        if (memcmp(piece->blocks[middle].first, tree_key, TREE_KEY_SIZE) <= 0)
            low = middle;
        else
            high = middle;
    }
    return low;
}

static bool block_may_have(const struct sum_block *block, int side, const uint8_t *tree_key)
{
    return !block->sizes[side] || key_filter_may_have(&block->filter, tree_key_sum(tree_key));
}

// With the sum of one side.
static void block_read(const struct sums *sums, const uint8_t *tree_key, bool next,
                       struct sum_range *out)
{
    const struct sum_piece *piece = &sums->pieces[sums_piece_of(sums, tree_key)];
    uint32_t at = block_of(piece, tree_key);
    int side = piece->side ^ (next && piece->next);

    memcpy(out->keys.first, piece->blocks[at].first, TREE_KEY_SIZE);
    if (at + 1 < piece->count) {
        memcpy(out->keys.last, piece->blocks[at + 1].first, TREE_KEY_SIZE);
        key_down(out->keys.last);
    } else {
        memset(out->keys.last, 0xff, TREE_KEY_SIZE);
        out->keys.last[0] = (uint8_t)(tree_key[0] | (256 / sums->count - 1));
    }
    out->sum = piece->blocks[at].sums[side];
    out->is_sized = piece->blocks[at].sizes[side] > 0;
    out->may_have = out->sum && block_may_have(&piece->blocks[at], side, tree_key);
    out->known = piece->known;
}

void sums_find(const struct sums *sums, const uint8_t tree_key[TREE_KEY_SIZE],
               struct sum_range *out)
{
    block_read(sums, tree_key, false, out);
}

// ---------------------------------------------------------------- cutting

static bool blocks_ascend(const struct sum_block *two)
{
    return memcmp(two[0].first, two[1].first, TREE_KEY_SIZE) < 0;
}

// Puts blocks in the place of `gone` others.
static void blocks_put(struct sum_piece *piece, uint32_t at, uint32_t gone,
                       const struct sum_block *blocks, uint32_t count)
{
    uint32_t behind = piece->count - at - gone;

    if (count > gone)
        piece_reserve(piece, piece->count - gone + count);
    if (count != gone)
        memmove(&piece->blocks[at + count], &piece->blocks[at + gone], behind * sizeof *blocks);
    for (uint32_t i = 0; i < count; i++) {
        struct sum_block *block = &piece->blocks[at + i];

        *block = blocks[i];
        block->sums[piece->side] = blocks[i].sums[0];
        block->sizes[piece->side] = blocks[i].sizes[0];
    }
    piece->count = at + count + behind;
    check(at == 0 || blocks_ascend(&piece->blocks[at - 1]));
    check(behind == 0 || blocks_ascend(&piece->blocks[at + count - 1]));
}

void sums_cut(struct sums *sums, const struct sum_block *blocks, uint32_t count)
{
    struct sum_piece *piece = piece_of(sums, blocks[0].first);
    uint32_t at = block_of(piece, blocks[0].first);
    uint32_t sum = piece->blocks[at].sums[piece->side];

    check(!sums->ahead && count > 0);
    check(memcmp(piece->blocks[at].first, blocks[0].first, TREE_KEY_SIZE) == 0);
    for (uint32_t i = 0; i < count; i++)
        sum -= blocks[i].sums[0];
    blocks_put(piece, at, 1, blocks, count);
    piece->changed |= sum != 0;
    sums->is_exact &= sum == 0;
}

void sums_take(struct sums *sums, uint32_t piece, const struct sum_block *blocks, uint32_t count)
{
    struct sum_piece *into = &sums->pieces[piece];

    check(!sums->ahead && count > 0);
    blocks_put(into, 0, into->count, blocks, count);
    into->known = true;
    into->changed = true;
    sums->is_exact = false;
}

// Returns false if the result might have too many keys.
static bool block_absorb(struct sum_block *into, const struct sum_block *next, int side)
{
    int size =
        into->sizes[side] && next->sizes[side] ? into->sizes[side] + next->sizes[side] - 1 : 0;

    if (size ? size - 1 > SUMS_BLOCK_CUT : into->sums[side] && next->sums[side])
        return false;
    into->sums[side] += next->sums[side];
    into->sizes[side] = (uint8_t)size;
    if (next->sizes[side] > 1)
        key_filter_join(&into->filter, &next->filter);
    return true;
}

// The piece counts as changed, because the head names a broken block only by its first key.
static void piece_merge(struct sum_piece *piece, uint32_t shards)
{
    struct sum_block *last = piece->blocks;
    uint32_t count = 1;

    for (uint32_t i = 1; i < piece->count; i++) {
        const struct sum_block *next = &piece->blocks[i];

        if (key_tree_shard(last->first, shards) == key_tree_shard(next->first, shards) &&
            block_absorb(last, next, piece->side))
            continue;
        last = &piece->blocks[count++];
        *last = *next;
    }
    piece->changed |= count < piece->count;
    piece->shrunk = false;
    piece->count = count;
    piece_reserve(piece, count);
}

void sums_merge(struct sums *sums, uint32_t shards)
{
    check(!sums->ahead);
    for (uint32_t i = 0; i < sums->count; i++) {
        if (sums->pieces[i].shrunk)
            piece_merge(&sums->pieces[i], shards);
    }
}

// ---------------------------------------------------------------- a checkpoint

// Both sides are equal at first.
static void piece_next(struct sum_piece *piece)
{
    uint8_t other = !piece->side;

    if (piece->next)
        return;
    piece->next = true;
    for (uint32_t i = 0; i < piece->count; i++) {
        piece->blocks[i].sums[other] = piece->blocks[i].sums[piece->side];
        piece->blocks[i].sizes[other] = piece->blocks[i].sizes[piece->side];
    }
}

static void sums_next(struct sums *sums)
{
    for (uint32_t i = 0; i < sums->count; i++) {
        struct sum_piece *piece = &sums->pieces[i];

        piece->next = false;
        if (piece->changed && piece->known)
            piece_next(piece);
    }
}

static void sums_next_void(struct sums *sums, const struct key_range *shard)
{
    uint32_t last = sums_piece_of(sums, shard->last);

    for (uint32_t i = sums_piece_of(sums, shard->first); i <= last; i++) {
        struct sum_piece *piece = &sums->pieces[i];

        if (!piece->known)
            continue;
        piece_next(piece);
        for (uint32_t at = block_of(piece, shard->first); at < piece->count; at++) {
            if (memcmp(piece->blocks[at].first, shard->last, TREE_KEY_SIZE) > 0)
                break;
            piece->blocks[at].sums[!piece->side] = 0;
            piece->blocks[at].sizes[!piece->side] = 1;
        }
        piece->shrunk = true;
    }
}

// A block that outgrows its limit or its filter loses its size, so blocks_look verifies it.
static void sums_next_key(struct sums *sums, const uint8_t tree_key[TREE_KEY_SIZE], bool gained)
{
    struct sum_piece *piece = piece_of(sums, tree_key);
    uint32_t sum = tree_key_sum(tree_key);
    int side = !piece->side;
    struct sum_block *block;

    if (!piece->known)
        return;
    piece_next(piece);
    block = &piece->blocks[block_of(piece, tree_key)];
    block->sums[side] += gained ? sum : 0 - sum;
    if (!gained) {
        if (block->sizes[side])
            block->sizes[side] -= 1;
        piece->shrunk = true;
    } else if (block->sizes[side] > SUMS_BLOCK_MAX || block_may_have(block, side, tree_key)) {
        block->sizes[side] = 0;
    } else {
        block->sizes[side] += 1;
        key_filter_add(&block->filter, sum);
    }
}

void sums_adopt(struct sums *sums)
{
    if (!sums->ahead)
        return;
    for (uint32_t i = 0; i < sums->count; i++) {
        struct sum_piece *piece = &sums->pieces[i];

        check(piece->known || !piece->next);
        piece->side ^= piece->next;
        piece->changed &= !piece->next;
        piece->stored |= piece->next;
        piece->next = false;
    }
    sums->serial += 1;
    sums->ahead = false;
}

// ---------------------------------------------------------------- records

// Blocks begin with keys that were cut short: zeros at the end are left out.
static uint8_t first_size(const struct sum_block *block)
{
    uint8_t size = TREE_KEY_SIZE;

    while (size > 0 && block->first[size - 1] == 0)
        size -= 1;
    return size;
}

static void piece_encode(const struct sums *sums, uint32_t piece, struct buffer *out)
{
    const struct sum_piece *from = &sums->pieces[piece];

    for (uint32_t i = 0; i < from->count; i++) {
        const struct sum_block *block = &from->blocks[i];
        uint8_t size = first_size(block);

        buffer_add_u8(out, size);
        buffer_add(out, block->first, size);
        buffer_add_u32(out, block->sums[!from->side]);
    }
}

static bool piece_decode(struct sums *sums, uint32_t piece, struct slice body)
{
    struct reader reader = reader_of(body);
    struct buffer blocks = {0};
    uint32_t count = 0;
    bool sound = body.size > 0;

    while (reader_left(&reader) && sound) {
        struct sum_block block = {0};
        struct slice first = reader_slice(&reader, reader_u8(&reader));

        sound = first.size <= TREE_KEY_SIZE;
        if (sound && first.size)
            memcpy(block.first, first.data, first.size);
        block.sums[0] = reader_u32(&reader);
        sound = sound && !reader.failed && sums_piece_of(sums, block.first) == piece;
        buffer_add(&blocks, &block, sizeof block);
        count += 1;
    }
    if (sound) {
        sums_take(sums, piece, (const struct sum_block *)(void *)blocks.data, count);
        sums->pieces[piece].changed = false;
        sums->pieces[piece].stored = true;
        sums->pieces[piece].shrunk = true;
    }
    buffer_done(&blocks);
    return sound;
}

// ---------------------------------------------------------------- in the tree

// The sums in the tree, as named records of their own: each checkpoint writes the pieces that it
// changes and, last, a head that fits them to all the rest.
//
// A program that knows nothing of them passes them by, and what it then writes makes them wrong.
// Then the position is another one; or it has only stripped records, which is not logged: where
// that takes a record away there is one rest less.
#define PIECE_NAME "sums:%02x"

// This record exists while the sums are exact. It repeats the head's serial number and position, so
// a commit by a release that does not know it makes it invalid.
#define EXACT_NAME "sums-exact"
enum { EXACT_SIZE = 16 };

// How a piece stands in the head.
enum { PIECE_UNKNOWN, PIECE_EMPTY, PIECE_STORED };

enum { HEAD_SIZE = 28 }; // without broken blocks and pieces

static uint64_t rests_count(const struct store *store)
{
    uint64_t rests = 0;

    for (uint32_t shard = 0; shard < store->shards; shard++)
        rests += store->replicas[shard].rests;
    return rests;
}

void sums_gather(struct store *store, uint64_t position, struct sums_load *load)
{
    struct buffer *head = &load->head;

    if (!store->sums)
        return;
    check(!store->sums->ahead);
    store->sums->ahead = true;
    store->sums->is_exact &= key_set_count(&store->broken) == 0;
    store->sums->was_exact = store->sums->is_exact;
    record_begin(head);
    buffer_add_u64(head, store->sums->serial + 1);
    buffer_add_u64(head, position);
    buffer_add_u64(head, rests_count(store));
    buffer_add_u32(head, key_set_count(&store->broken));
    buffer_add_slice(head, buffer_slice(&store->broken.keys));
    load->head_size = head->size;
    store->broken.changed = false;
}

// Position, rests and broken blocks stay those of the freezing: what has happened since may not be
// durable.
void sums_gather_more(struct store *store, struct sums_load *load)
{
    check(!store->sums->ahead);
    store->sums->ahead = true;
    store->sums->was_exact = store->sums->is_exact;
    bytes_put_u64(load->head.data + TREE_RECORD_HEADER_SIZE, store->sums->serial + 1);
    load->head_size += load->broken.size;
}

bool sums_behind(const struct store *store)
{
    const struct sums *sums = store->sums;
    bool behind = store->broken.changed;

    for (uint32_t i = 0; sums && !sums->ahead && i < sums->count; i++)
        behind |= sums->pieces[i].changed;
    return behind;
}

// ---------------------------------------------------------------- on the tree's thread

static int piece_write(struct tree *tree, const struct sums *sums, uint32_t piece)
{
    struct buffer record = {0};
    char name[16];
    int err;

    record_begin(&record);
    piece_encode(sums, piece, &record);
    snprintf(name, sizeof name, PIECE_NAME, piece & 0xff);
    err = record_put(tree, TREE_META, slice_of_text(name), record.data, record.size);
    buffer_done(&record);
    return err;
}

static void voids_take(struct sums *sums, const struct sums_change *change)
{
    sums_next(sums);
    for (size_t i = 0; i < change->void_count; i++)
        sums_next_void(sums, &change->voids[i].range);
}

// A purge leaves hidden records behind.
int sums_before_purge(struct tree *tree, struct sums *sums, const struct sums_change *change)
{
    for (size_t i = 0; i < change->void_count; i++) {
        struct key_range left = change->voids[i].range;

        while (sums->is_exact && !range_is_empty(&left)) {
            struct sum_range block;
            struct tree_sum shown;
            int err;

            sums_find(sums, left.first, &block);
            err = tree->calls->sum_next(tree, &block.keys, UINT32_MAX, &shown);
            if (err)
                return err;
            sums->is_exact = shown.sum == block.sum;
            range_pass(&left, block.keys.last);
        }
    }
    return 0;
}

static int exact_remove(struct tree *tree)
{
    return tree->calls->remove(tree, TREE_META, slice_of_text(EXACT_NAME));
}

static int exact_write(struct tree *tree, const struct buffer *head)
{
    uint8_t record[TREE_RECORD_HEADER_SIZE + EXACT_SIZE];

    memcpy(record, head->data, sizeof record);
    return record_put(tree, TREE_META, slice_of_text(EXACT_NAME), record, sizeof record);
}

int sums_purge(struct tree *tree, struct sums *sums, const struct sums_change *change)
{
    int err = sums->is_exact ? 0 : exact_remove(tree);

    voids_take(sums, change);
    for (uint32_t i = 0; i < sums->count && !err; i++) {
        if (sums->pieces[i].next && sums->pieces[i].stored)
            err = piece_write(tree, sums, i);
    }
    return err;
}

// Returns how many records the tree should have afterwards.
static uint64_t objects_take(struct sums *sums, const struct sums_change *change, uint64_t records)
{
    for (size_t i = 0; i < change->object_count; i++) {
        const struct memtable_entry *entry = change->objects[i].entry;

        if (entry->beneath == (entry->record != NULL))
            continue;
        sums_next_key(sums, entry->tree_key, entry->record != NULL);
        records = entry->record ? records + 1 : records - 1;
    }
    return records;
}

// The number of keys in the new sums, or UINT64_MAX until every block has been verified.
static uint64_t keys_count(const struct sums *sums)
{
    uint64_t keys = 0;

    for (uint32_t i = 0; i < sums->count; i++) {
        const struct sum_piece *piece = &sums->pieces[i];

        for (uint32_t at = 0; at < piece->count; at++) {
            uint8_t size = piece->blocks[at].sizes[piece->side ^ piece->next];

            if (!piece->known || !size)
                return UINT64_MAX;
            keys += size - 1U;
        }
    }
    return keys;
}

// Verifies the blocks of written keys, as the transaction leaves them. With exact sums, it does so
// only for a key that had no record, and only if the filter cannot confirm that.
//
// Blocks that have grown too large are cut here. Under sustained writes a checkpoint is always
// running, so lookups never get to cut them, and every new key would pay for a longer walk.
static int blocks_look(struct tree *tree, const struct sums *sums, const struct sums_change *change,
                       struct sums_load *load)
{
    struct sum_range block = {0};
    bool is_verified = false;
    int err = 0;

    load->broken.size = load->cuts.size = 0; // it may have been tried before
    for (size_t i = 0; i < change->object_count && !err; i++) {
        const struct memtable_entry *entry = change->objects[i].entry;
        uint32_t shown;

        if ((sums->is_exact && entry->beneath) ||
            (is_verified && range_has(&block.keys, entry->tree_key)))
            continue;
        block_read(sums, entry->tree_key, true, &block);
        is_verified = !sums->is_exact || (entry->record ? !block.is_sized : block.may_have);
        if (!is_verified || !block.known)
            continue;
        err = cutting_add_up_next(tree, &block, &load->cuts, &shown);
        if (!err && shown != block.sum)
            buffer_add(&load->broken, block.keys.first, TREE_KEY_SIZE);
    }
    return err;
}

// The head names the blocks that were broken before, and now these.
static void broken_add(struct sums_load *load)
{
    struct buffer *head = &load->head;
    size_t keys = load->head_size - TREE_RECORD_HEADER_SIZE - HEAD_SIZE + load->broken.size;

    head->size = load->head_size;
    buffer_add_slice(head, buffer_slice(&load->broken));
    bytes_put_u32(head->data + TREE_RECORD_HEADER_SIZE + HEAD_SIZE - 4,
                  (uint32_t)(keys / TREE_KEY_SIZE));
}

int sums_write(struct tree *tree, struct sums *sums, const struct sums_change *change,
               struct sums_load *load)
{
    struct buffer *head = &load->head;
    size_t bare = TREE_RECORD_HEADER_SIZE + HEAD_SIZE; // a head without broken blocks
    struct tree_count count;
    int err;

    if (!sums)
        return 0;
    voids_take(sums, change);
    count = tree->calls->count(tree);
    if (!sums->is_exact && change->is_first && load->head_size == bare)
        sums->is_exact = keys_count(sums) == count.before;
    if (objects_take(sums, change, count.before) != count.after)
        sums->is_exact = false; // a put or a removal has missed a hidden record
    err = blocks_look(tree, sums, change, load);
    broken_add(load);
    sums->is_exact &= head->size == bare;
    if (!err)
        err = sums->is_exact ? exact_write(tree, head) : exact_remove(tree);
    for (uint32_t i = 0; i < sums->count && !err; i++) {
        const struct sum_piece *piece = &sums->pieces[i];
        bool stored = piece->stored || piece->next;

        buffer_add_u8(head, !piece->known ? PIECE_UNKNOWN : stored ? PIECE_STORED : PIECE_EMPTY);
        if (piece->next)
            err = piece_write(tree, sums, i);
    }
    atomic_store(&sums->finished, sums->serial + 1);
    return err ? err
               : record_put(tree, TREE_META, slice_of_text(SUMS_HEAD_NAME), head->data, head->size);
}

// ---------------------------------------------------------------- on the loop's

// The body of a record; empty when there is none that can be used.
static int record_load(struct store *store, const char *name, struct slice *out)
{
    int err = record_get(store->tree, TREE_META, slice_of_text(name), out);

    if (err)
        *out = (struct slice){0};
    return err == ERR_IO ? err : 0;
}

// The job may still be running, but it does not touch the sums after their commit.
bool sums_catch_up(struct store *store)
{
    struct slice head;

    if (!store->sums->ahead || record_load(store, SUMS_HEAD_NAME, &head) || head.size < HEAD_SIZE ||
        bytes_u64(head.data) != store->sums->serial + 1 ||
        atomic_load(&store->sums->finished) != store->sums->serial + 1)
        return false;
    sums_adopt(store->sums);
    return true;
}

void sums_align_broken(struct store *store)
{
    struct key_range left = shard_range(0, 1);
    uint8_t key[TREE_KEY_SIZE];
    struct sum_range block;
    const uint8_t *next;

    while ((next = key_set_next(&store->broken, &left))) {
        memcpy(key, next, TREE_KEY_SIZE);
        sums_find(store->sums, key, &block);
        if (memcmp(block.keys.first, key, TREE_KEY_SIZE) != 0) {
            key_set_remove(&store->broken, key);
            key_set_add(&store->broken, block.keys.first);
        }
        range_pass(&left, key);
    }
}

void broken_take(struct store *store, struct slice keys)
{
    for (size_t at = 0; at < keys.size; at += TREE_KEY_SIZE) {
        struct sum_range block;

        sums_find(store->sums, keys.data + at, &block);
        if (!replica_of(store, keys.data + at)->tree_void) // else it was erased meanwhile
            key_set_add(&store->broken, block.keys.first);
    }
}

// Blocks that were cut since their record was written are one again.
static void broken_load(struct store *store, struct slice keys)
{
    for (size_t at = 0; at < keys.size; at += TREE_KEY_SIZE)
        key_set_add(&store->broken, keys.data + at);
    sums_align_broken(store);
    store->broken.changed = false;
}

// There were sums, and they are gone: what the tree does not show may be there all the same. No
// block adds up to this, so the others are asked before "nothing" is believed.
static void piece_doubt(struct sum_piece *piece)
{
    for (uint32_t i = 0; i < piece->count; i++) {
        piece->blocks[i].sums[piece->side] = UINT32_C(0x10575d05);
        piece->blocks[i].sizes[piece->side] = 0;
    }
    piece->known = piece->changed = true;
}

static int piece_load(struct store *store, uint32_t piece, uint8_t stands)
{
    char name[16];
    struct slice body;
    int err;

    store->sums->pieces[piece].known = stands == PIECE_EMPTY;
    if (stands != PIECE_STORED)
        return 0;
    snprintf(name, sizeof name, PIECE_NAME, piece & 0xff);
    err = record_load(store, name, &body);
    if (!err && !piece_decode(store->sums, piece, body))
        piece_doubt(&store->sums->pieces[piece]);
    return err;
}

static int head_read(struct store *store, struct slice head)
{
    struct reader reader = reader_of(head);
    struct slice broken, exact;
    int err = 0;

    store->sums->serial = reader_u64(&reader);
    if (reader_u64(&reader) != store->covered || reader_u64(&reader) != rests_count(store))
        return 0;
    broken = reader_slice(&reader, (uint64_t)reader_u32(&reader) * TREE_KEY_SIZE);
    if (reader_left(&reader) != store->sums->count)
        return 0;
    for (uint32_t i = 0; i < store->sums->count && !err; i++)
        err = piece_load(store, i, reader_u8(&reader));
    broken_load(store, broken);
    if (!err)
        err = record_load(store, EXACT_NAME, &exact);
    store->sums->is_exact = !err && slice_equal(exact, slice_of(head.data, EXACT_SIZE));
    for (uint32_t i = 0; i < store->sums->count; i++)
        store->sums->is_exact &= !store->sums->pieces[i].changed; // its record was corrupt
    if (!broken.size)
        sums_merge(store->sums, store->shards);
    return err;
}

int sums_load(struct store *store)
{
    struct slice head;
    int err;

    if (!store->sums)
        return 0;
    store->sums->is_exact = false;
    for (uint32_t i = 0; i < store->sums->count; i++)
        store->sums->pieces[i].known = false;
    err = record_get(store->tree, TREE_META, slice_of_text(SUMS_HEAD_NAME), &head);
    for (uint32_t i = 0; i < store->sums->count && err == ERR_DAMAGED; i++)
        piece_doubt(&store->sums->pieces[i]);
    if (err)
        return err == ERR_IO ? err : 0; // else the tree is from before there were sums
    return head_read(store, head);
}
