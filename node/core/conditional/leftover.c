// SPDX-License-Identifier: Apache-2.0
// A write that a leader left open is decided by the beginning of the next term. Owners do not wait
// for somebody who asks for a key of the shard: dots of ended lives are taken for nobody's after a
// while (adopt.c), and a write whose dot is in the clocks must not take effect later on.
#include "node/core/conditional/leftover.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/batch.h"
#include "node/core/conditional/state.h"
#include "node/core/conditional/term.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"
#include "node/core/shard/repair_state.h"
#include "node/data/counter.h"

enum { SHARE = 8 }; // of the time after which dots are adopted

bool leftover_is_open(const struct node *node, uint32_t shard)
{
    uint64_t position;

    return store_acceptor(node->store, shard, &position)->count > 0;
}

// A proposal stays open for a while after it was applied, and a crash can reopen it.
static bool is_unapplied(struct node *node, const struct key *key, struct slice proposal)
{
    struct reader commit = reader_of(proposal);
    struct arena arena = {0};
    struct written written;
    bool lacks = false;

    while (!lacks && written_next(&commit, &arena, &written) &&
           slice_equal(written.bucket, key->bucket)) {
        lacks = !clock_covers(store_clock(node->store, key->shard), &written.delta.dots);
        arena_reset(&arena);
    }
    arena_done(&arena);
    return lacks;
}

bool leftover_may_write(struct node *node, const struct key *key, uint64_t asker)
{
    uint64_t position;
    const struct acceptor *acceptor = store_acceptor(node->store, key->shard, &position);
    const struct peer *peer = acceptor->count && asker ? peer_find(node, asker) : NULL;
    const struct leading *leading = asker ? NULL : term_find(node, key->shard);

    if (leading && leading->phase == TERM_LEADS &&
        !acceptor_refusal(node, key->shard, leading->term))
        return batch_find_unlocked(leading, key) != NULL;
    if (peer && peer->life == acceptor->begun.life)
        return false;
    for (uint32_t i = 0; i < acceptor->count; i++) {
        if ((!key->key.size || open_write_may_have(&acceptor->opens[i], key->low)) &&
            bucket_class_of(key->bucket)->has_kinds &&
            is_unapplied(node, key, acceptor->opens[i].bytes))
            return true;
    }
    return false;
}

// A record that cannot be read may have a reset.
static bool record_meets_reset(struct node *node, const struct written *written,
                               struct arena *arena)
{
    for (uint32_t i = 0; i < written->delta.count; i++) {
        const struct version *sum = &written->delta.versions[i];
        struct store_view stored;
        struct key key;

        if (version_is_series(sum) &&
            (key_locate(node, written->bucket, written->key, &key) ||
             store_read(node->store, &key, arena, &stored) || sum_is_reset(&stored.object, sum)))
            return true;
    }
    return false;
}

bool leftover_needs_reset(struct node *node, uint32_t shard)
{
    uint64_t position;
    const struct acceptor *acceptor = store_acceptor(node->store, shard, &position);
    struct arena arena = {0};
    bool needs = false;

    for (uint32_t i = 0; i < acceptor->count && !needs; i++) {
        struct reader commit = reader_of(acceptor->opens[i].bytes);
        struct written written;

        while (!needs && written_next(&commit, &arena, &written)) {
            needs = record_meets_reset(node, &written, &arena);
            arena_reset(&arena);
        }
    }
    arena_done(&arena);
    return needs;
}

// Whether the same write was the newest at the look before.
static bool stays_open(struct node *node, uint32_t shard)
{
    uint64_t position;
    const struct acceptor *acceptor = store_acceptor(node->store, shard, &position);
    uint64_t number = acceptor->opens[acceptor->count - 1].number;
    struct own_copy *own = own_copy_find(node, shard);
    bool stays = own && own->open.term == acceptor->begun.number && own->open.number == number;

    if (own) {
        own->open.term = acceptor->begun.number;
        own->open.number = number;
    }
    return stays;
}

// The leader may never have heard of the write, so the other owners decide it after two looks. They
// must not do so sooner, because their term ends the locks of the leader's Redis blocks.
static bool is_ours_to_decide(struct node *node, uint32_t shard)
{
    if (!node_serves(node, shard) || self_steps_aside(node, shard))
        return false;
    return stays_open(node, shard) || leader_is_self(node, shard);
}

void leftover_upkeep(struct node *node)
{
    const char *text;
    int err;

    if (!node->topology || node->self < 0 || node->now_us < node->conditional->leftover_due_us)
        return;
    node->conditional->leftover_due_us = node->now_us + node->settings.repair_cool_down_us / SHARE;
    for (uint32_t shard = 0; shard < node->topology->shards; shard++) {
        if (leftover_is_open(node, shard) && !term_find(node, shard) &&
            is_ours_to_decide(node, shard))
            (void)term_begin(node, shard, &err, &text); // else later
    }
}

void leftover_report(struct node *node, const struct key *key)
{
    enum { REPORTS_SIZE_MAX = 16 << 10 };
    struct buffer *reports = &node->conditional->provisional;
    size_t before = reports->size;

    if (before >= REPORTS_SIZE_MAX)
        return;
    buffer_add_varint(reports, key->bucket.size);
    buffer_add_slice(reports, key->bucket);
    buffer_add_varint(reports, key->key.size);
    buffer_add_slice(reports, key->key);
    if (memmem(reports->data, before, reports->data + before, reports->size - before))
        reports->size = before;
}

void node_take_provisional(struct node *node, struct buffer *out)
{
    buffer_add_slice(out, buffer_slice(&node->conditional->provisional));
    node->conditional->provisional.size = 0;
}
