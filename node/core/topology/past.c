// SPDX-License-Identifier: Apache-2.0
// A disk may be set back to an older copy: a backup that is restored, an image of a machine. What
// its node had acknowledged since then is missing, and no clock here says so. But the others know:
// each remembers which life of a member it last met, and how far that had written. It says so
// before anything else whenever its link to the member comes up:
//
//     "I have met your life A, up to position P"
//
// The disk remembers where its lives ended. It was set back exactly when it does not know A, or A
// ended here before P. From then on it is a new disk, which happens to have much (takeover.c): it
// answers no read before it has all that the other owners know.
//
// Positions are those of the log, which never go back; behind a disk that was set back they go on
// from the highest that anybody has told (`base`). Told is what is on the disk for good: after a
// crash it is there.
#include "node/core/topology/past.h"

#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/repair_state.h"
#include "node/core/shard/takeover.h"
#include "node/core/topology/api.h"
#include "node/core/topology/register.h"
#include "node/core/topology/state.h"

static const char past_meta[] = "past";

// ---- the lives of this disk ---------------------------------------------------------------------

// u64 disk, varint floor, varint base, then per life: u64 actor, varint end
static void past_load(struct node *node)
{
    struct past *past = &node->cluster->past;
    struct buffer bytes = {0};
    struct reader reader;

    (void)store_meta_get(node->store, past_meta, &bytes);
    reader = reader_of(buffer_slice(&bytes));
    node->disk = bytes.size ? reader_u64(&reader) : 0;
    past->floor = bytes.size ? reader_varint(&reader) : 0;
    past->base = bytes.size ? reader_varint(&reader) : 0;
    while (reader_left(&reader) && past->count < LIVES_MAX) {
        uint64_t actor = reader_u64(&reader);

        past->lives[past->count++] = (struct life){actor, reader_varint(&reader)};
    }
    buffer_done(&bytes);
}

// On a full disk later.
static void past_store(struct node *node)
{
    struct past *past = &node->cluster->past;
    struct buffer bytes = {0};

    buffer_add_u64(&bytes, node->disk);
    buffer_add_varint(&bytes, past->floor);
    buffer_add_varint(&bytes, past->base);
    for (uint32_t i = 0; i < past->count; i++) {
        buffer_add_u64(&bytes, past->lives[i].actor);
        buffer_add_varint(&bytes, past->lives[i].position);
    }
    if (store_meta_put(node->store, past_meta, buffer_slice(&bytes), &past->stored))
        past->stored = 0;
    buffer_done(&bytes);
}

// The present life stays the last one.
static void life_add(struct past *past, struct life life)
{
    if (past->count == LIVES_MAX) {
        if (past->lives[0].position > past->floor)
            past->floor = past->lives[0].position;
        past->count -= 1;
        memmove(past->lives, past->lives + 1, past->count * sizeof *past->lives);
    }
    past->lives[past->count++] = life;
}

static struct life *present(struct past *past)
{
    return &past->lives[past->count - 1];
}

void past_begin(struct node *node)
{
    struct past *past = &node->cluster->past;
    struct store_totals totals;

    past_load(node);
    store_totals(node->store, &totals);
    if (past->count)
        present(past)->position = past->base + store_end(node->store);
    else
        past->floor = past->base + store_end(node->store);
    life_add(past, (struct life){totals.actor, UINT64_MAX});
    past_store(node);
}

uint64_t past_position(const struct node *node)
{
    const struct past *past = &node->cluster->past;
    uint64_t offered = offered_position(node);
    uint64_t synced = store_synced(node->store);

    if (!past->stored || past->stored > synced || !offered)
        return 0;
    return past->base + (offered < synced ? offered : synced);
}

struct life past_now(const struct node *node)
{
    struct past *past = &node->cluster->past;

    return (struct life){present(past)->actor,
                         past->stored ? past->base + store_end(node->store) : 0};
}

bool past_is_lost(const struct node *node, struct life life)
{
    const struct past *past = &node->cluster->past;

    for (uint32_t i = past->count; i-- > 0;) {
        if (!((past->lives[i].actor ^ life.actor) & ERA_LIFE_BITS))
            return life.position > past->lives[i].position;
    }
    return life.position > past->floor;
}

// ---- the sign -----------------------------------------------------------------------------------

static struct life *life_find(struct past *past, uint64_t actor)
{
    for (uint32_t i = 0; i < past->count; i++) {
        if (past->lives[i].actor == actor)
            return &past->lives[i];
    }
    return NULL;
}

// The life is known from now on, and nothing that anybody says of it is a sign once more.
static void life_note(struct past *past, struct life life)
{
    struct life *known = life_find(past, life.actor);
    struct life last = *present(past);

    if (known) {
        known->position = UINT64_MAX;
    } else {
        *present(past) = (struct life){life.actor, UINT64_MAX};
        life_add(past, last);
    }
    if (past->base < life.position)
        past->floor = past->base = life.position;
}

static void life_heard(struct node *node, uint64_t from, struct life life)
{
    struct past *past = &node->cluster->past;
    const struct life *known = life_find(past, life.actor);
    bool emptied;

    if (life.position <= (known ? known->position : past->floor))
        return;
    life_note(past, life);
    emptied = disk_is_new(node) && !takeover_counts(node); // as far as our record knows
    // A newer record may name the disk that this one came to be: one that had copies and votes.
    node->disk = (store_id(node->store) & DISK_LINEAGE_BITS) | (uint32_t)rng_u64(&node->rng) | 1;
    register_forget(node);
    if (!emptied) {
        past->set_back = true;
        takeover_again(node);
        node_log(node, LOG_WARNING,
                 "this disk was restored from an older backup: %s has seen later writes from it; "
                 "reads resume when this node has caught up with the other owners",
                 node_name_of(node, from));
    }
    past_store(node);
}

// A member that shares no shard with this node repeats its report only on its next connection. An
// emptied disk would then be taken for a restored one, long after it was refilled.
void past_heard_early(struct node *node, uint64_t from, struct life life)
{
    struct cluster_state *cluster = node->cluster;

    if (past_is_lost(node, life) && life.position > cluster->early_life.position) {
        cluster->early_life = life;
        cluster->early_from = from;
    }
}

static void early_apply(struct node *node)
{
    struct life life = node->cluster->early_life;

    if (!life.position || !repair_ready(node))
        return;
    node->cluster->early_life = (struct life){0};
    if (member_is(node, node->cluster->early_from))
        life_heard(node, node->cluster->early_from, life);
}

void past_heard(struct node *node, uint64_t from, struct life life)
{
    early_apply(node);
    life_heard(node, from, life);
}

void past_upkeep(struct node *node)
{
    early_apply(node);
    if (!node->cluster->past.stored)
        past_store(node);
}

bool node_was_set_back(const struct node *node)
{
    return node->cluster->past.set_back;
}
