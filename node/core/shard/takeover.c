// SPDX-License-Identifier: Apache-2.0
// When does the copy of a new owner count? Somebody had the place before: another node, or this one
// with a disk that was emptied since. What that one had acknowledged the new owner must know before
// it answers for the place; filled by one other owner it may lack what only the one before and a
// third one had. A read that asks these two would miss what w of them had acknowledged.
//
//     a place is given to us ──▶ receives a full copy ──▶ has all words: counts, reads and writes
//
// A word is a clock that its sender had taken when it had entered the epoch that gave us the place,
// and knew of our present life: from then on it acknowledges nothing under the old owners. Whose
// word is needed the record says (data/planner/next.c); for an emptied disk, those of all other
// owners, and for one that does not know what its node had told the others of the place (words.c).
//
// With the word comes what the place had promised to leaders of the shard (leader.c): a new owner
// that did not know it could help an older leader to a majority.
//
// Which copies count is written down by the epoch that gave us the place (meta "held"), so that a
// place that was lost and given again is not taken for held. Until the first change of owners
// nothing is written but for an emptied disk: every complete copy counts.
#include "node/core/shard/takeover.h"

#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/state.h"
#include "node/core/shard/table.h"
#include "node/core/shard/words.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    NAMES_MAX = 4,         // in a sentence
    PATIENCE_US = 10000000 // with those that are away, before they are reported
};

static const char held_meta[] = "held";

// ---- which copies count -------------------------------------------------------------------------

// varint shards, per shard: varint epoch, 0: it does not count.
void takeover_load(struct node *node)
{
    struct held *held = &node->shards->held;
    struct buffer bytes = {0};
    struct reader reader;
    uint64_t shards;

    if (store_meta_get(node->store, held_meta, &bytes) == 0) {
        reader = reader_of(buffer_slice(&bytes));
        shards = reader_varint(&reader);
        held->stored = !reader.failed && shards <= SHARDS_MAX && shards <= reader_left(&reader);
        held->shards = held->stored ? (uint32_t)shards : 0;
        held->since = held->shards ? memory_new(shards * sizeof *held->since) : NULL;
        for (uint32_t shard = 0; shard < held->shards; shard++)
            held->since[shard] = reader_varint(&reader);
    }
    buffer_done(&bytes);
}

static int held_store(struct node *node, uint64_t *out_position)
{
    struct held *held = &node->shards->held;
    struct buffer bytes = {0};
    int err;

    buffer_add_varint(&bytes, held->shards);
    for (uint32_t shard = 0; shard < held->shards; shard++)
        buffer_add_varint(&bytes, held->since[shard]);
    err = store_meta_put(node->store, held_meta, buffer_slice(&bytes), out_position);
    buffer_done(&bytes);
    held->stored |= !err;
    return err;
}

// Each half of a shard that was split counts as the whole did.
static void held_fit(struct node *node, uint32_t shards)
{
    struct held *held = &node->shards->held;
    uint64_t *since;

    if (held->shards == shards)
        return;
    since = memory_new(shards * sizeof *since);
    for (uint32_t shard = 0; shard < shards; shard++)
        since[shard] = held->shards ? held->since[shard % held->shards] : replica_born(node, shard);
    free(held->since);
    held->since = since;
    held->shards = shards;
}

// 0: we own none of it.
static uint64_t place_since(const struct topology *topology, uint32_t shard, int self)
{
    int rank = topology_rank(topology, shard, self);

    return rank < 0 ? 0 : topology_since(topology, shard, (uint32_t)rank);
}

static void waiting_set(struct node *node, uint32_t shard, bool waits)
{
    uint8_t *at = &node->shards->waiting.data[shard / 8];
    uint8_t bit = (uint8_t)(1u << shard % 8);

    *at = waits ? *at | bit : (uint8_t)(*at & ~bit);
}

int takeover_begin(struct node *node, const struct topology *topology, uint64_t *out_position)
{
    int self = topology_member(topology, node->settings.self.id);
    bool dead = self >= 0 && topology->members[self].role == ROLE_DEAD;
    bool write = node->shards->held.stored && node->shards->held.shards != topology->shards;

    held_fit(node, topology->shards);
    node->shards->waiting.size = 0;
    for (uint32_t shard = 0; shard < topology->shards; shard += 8)
        buffer_add_u8(&node->shards->waiting, 0);
    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        uint64_t since = dead ? 0 : place_since(topology, shard, self);

        waiting_set(node, shard, since && node->shards->held.since[shard] != since);
        // The end of its fill will mark it complete: then only this tells that it does not count.
        write |= since == 1 && !node->shards->held.stored && !replica_born(node, shard);
    }
    return write ? held_store(node, out_position) : 0;
}

bool takeover_is_durable(const struct node *node)
{
    return wait_durable(node, node->shards->held.position);
}

bool takeover_counts(const struct node *node)
{
    bool any = false;

    for (uint32_t shard = 0; shard < node->topology->shards; shard++)
        any |= node_serves(node, shard);
    return any;
}

void takeover_again(struct node *node)
{
    struct replica_table *table = node->replicas;
    uint64_t position;

    memset(node->shards->held.since, 0,
           node->shards->held.shards * sizeof *node->shards->held.since);
    (void)held_store(node, &position);
    (void)takeover_begin(node, node->topology, &position);
    for (uint32_t shard = 0; shard < table->shards; shard++) {
        if (table->copies[shard] && takeover_waits(node, shard)) {
            own_copy_free(node, table->copies[shard]);
            own_copy_take(node, shard);
        }
    }
    table->offers_due = true;
    table->next_us = node->now_us;
}

// ---- words --------------------------------------------------------------------------------------

static bool has_all_words(const struct node *node, struct own_copy *own)
{
    const struct clock *ours = store_clock(node->store, own->shard);
    bool all = true;

    for (uint32_t i = 0; i < own->word_count; i++) {
        struct word *word = &own->words[i];
        const struct peer_copy *other = peer_copy_find(own, word->node);

        word->covered |= word->said && other && clock_covers(ours, &other->offer.clock);
        all &= word_is_complete(word);
    }
    return all;
}

// ---- what leaders were promised -----------------------------------------------------------------

// An answer counts for the place and the life for which it was asked.
static uint64_t terms_op(const struct node *node, const struct own_copy *own)
{
    return store_life(node->store) + own->since;
}

// Whoever had the place had a vote for it, or has seen what the one that had it voted for.
static void terms_ask(struct node *node, const struct own_copy *own)
{
    struct lead lead = {.shard = shard_name(node, own->shard),
                        .generation = owners_generation(node, own->shard)};
    struct message message = {.kind = MESSAGE_LEAD, .op = terms_op(node, own)};

    for (uint32_t i = 0; i < own->word_count; i++) {
        if (!own->words[i].led || own->words[i].told || !node_reachable(node, own->words[i].node))
            continue;
        node->scratch.size = 0;
        lead_encode(&lead, &node->scratch);
        message.payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
        node_send(node, own->words[i].node, &message);
    }
}

bool takeover_told(struct node *node, uint64_t from, const struct message *message)
{
    uint32_t shard = message->err ? UINT32_MAX : shard_named(node, message->shard);
    struct own_copy *own = shard == UINT32_MAX ? NULL : own_copy_find(node, shard);
    struct word *word = own ? word_find(own, from) : NULL;
    struct reader reader = reader_of(message->payload);
    struct acceptor both[2], joined;
    uint64_t position;

    if (!own || message->op != terms_op(node, own))
        return false;
    if (!word || acceptor_decode(&reader, &node->arena, &both[0]))
        return true;
    both[1] = *store_acceptor(node->store, shard, &position);
    acceptors_join(both, 2, &node->arena, &joined);
    word->told = store_acceptor_put(node->store, shard, &joined) == 0;
    node->replicas->next_us = node->now_us;
    return true;
}

// ---- who asks -----------------------------------------------------------------------------------

bool takeover_reaches_complete(const struct node *node, uint32_t shard)
{
    return replica_born(node, shard) || copy_has_source(node, own_copy_find(node, shard));
}

bool takeover_acknowledges(const struct node *node, uint32_t shard)
{
    const struct own_copy *own = own_copy_find(node, shard);
    bool all = own;

    if (node->shards->listens)
        return false;
    // The shard may be lost. A found disk would then replace this one, and discard its writes.
    if (owner_is_self(node, shard) && !takeover_reaches_complete(node, shard))
        return false;
    if (!takeover_waits(node, shard) || owner_since(node, shard) == 1) // nobody had it before us
        return true;
    for (uint32_t i = 0; own && i < own->word_count; i++)
        all &= own->words[i].said || !own->words[i].place;
    return all;
}

int takeover_refusal(const struct node *node, uint32_t shard)
{
    const struct own_copy *own;

    if (node_serves(node, shard))
        return node->shards->listens ? ERR_AGAIN : 0;
    own = own_copy_find(node, shard);
    if (!own || !node_holds(node, shard) || owner_since(node, shard) == 1)
        return ERR_NOT_SERVING;
    for (uint32_t i = 0; i < own->word_count; i++) {
        if (!word_is_complete(&own->words[i]) && !node_reachable(node, own->words[i].node))
            return ERR_NOT_SERVING;
    }
    return ERR_AGAIN;
}

// The nodes whose word is lacking though all else is there; those that are away, if any is.
static void names_add(struct node *node, struct takeover *takeover, uint64_t id)
{
    bool away = !node_reachable(node, id);

    if (takeover->away && !away)
        return;
    if (away && !takeover->away)
        takeover->count = 0;
    takeover->away |= away;
    for (uint32_t i = 0; i < takeover->count; i++) {
        if (takeover->nodes[i] == id)
            return;
    }
    if (takeover->count < TAKEOVER_NODES_MAX)
        takeover->nodes[takeover->count++] = id;
}

void takeover_look(struct node *node, struct takeover *out)
{
    struct replica_table *table = node->replicas;

    *out = (struct takeover){0};
    for (uint32_t shard = 0; shard < table->shards; shard++) {
        const struct own_copy *own = table->copies[shard];

        if (!own || replica_state(node, shard) != REPLICA_AWAITING_WATERMARK)
            continue;
        out->shards += 1;
        for (uint32_t i = 0; i < own->word_count; i++) {
            if (!word_is_complete(&own->words[i]))
                names_add(node, out, own->words[i].node);
        }
    }
}

const char *takeover_names(struct node *node, const struct takeover *takeover)
{
    struct buffer text = {0};
    const char *kept;

    for (uint32_t i = 0; i < takeover->count && i < NAMES_MAX; i++)
        buffer_add_format(&text, "%s%s", i ? ", " : "", node_name_of(node, takeover->nodes[i]));
    if (takeover->count > NAMES_MAX)
        buffer_add_format(&text, ", ...");
    kept = arena_text(&node->arena, "%.*s", (int)text.size, (const char *)text.data);
    buffer_done(&text);
    return kept;
}

// ---- the turn -----------------------------------------------------------------------------------

static void away_warn(struct node *node)
{
    struct replica_table *table = node->replicas;
    struct takeover takeover;

    if (!table->waits_warn_us)
        table->waits_warn_us = node->now_us + PATIENCE_US;
    if (node->now_us < table->waits_warn_us)
        return;
    table->waits_warn_us = node->now_us + ALARM_US;
    takeover_look(node, &takeover);
    if (!takeover.away)
        return;
    if (node->topology->epoch > 1)
        node_log(
            node, LOG_WARNING,
            "%" PRIu32
            " shards are waiting for handoff from %s, which is down. Other replicas serve their "
            "reads. If that node is permanently lost, quorate cluster status shows what to do",
            takeover.shards, takeover_names(node, &takeover));
    else
        node_log(node, LOG_WARNING,
                 "%" PRIu32 " shards were copied to this empty disk and are waiting for %s, which "
                 "is down. Other replicas serve their reads. If that node's disk is "
                 "also lost, start a new node with quorate-node --replace NAME",
                 takeover.shards, takeover_names(node, &takeover));
}

void takeover_turn(struct node *node)
{
    struct replica_table *table = node->replicas;
    bool waits = false, changed = false;
    uint64_t position;

    table->taking = 0;
    for (uint32_t shard = 0; shard < table->shards; shard++) {
        struct own_copy *own = table->copies[shard];

        if (!own || !takeover_waits(node, shard))
            continue;
        if (!replica_born(node, shard) || !has_all_words(node, own)) {
            waits = true;
            terms_ask(node, own);
            table->taking += own->since > 1 && replica_born(node, shard);
            continue;
        }
        node->shards->held.since[shard] = own->since;
        waiting_set(node, shard, false);
        check(node_serves(node, shard));
        changed = true;
    }
    // Where it cannot be written now the copy waits once more after the next restart.
    if (changed && held_store(node, &position) == 0)
        node->shards->held.position = position;
    table->offers_due |= changed;
    if (waits)
        away_warn(node);
}
