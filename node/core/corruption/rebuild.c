// SPDX-License-Identifier: Apache-2.0
// Rebuilding a key whose record here is damaged. With one clock a shard, "dot in the clock, version
// gone" means overwritten or deleted; a record lost to damage must therefore never look like that.
// Its key is unknown here and answers nobody, and no other replica is sent the key's dots, until
// others have reported what they hold (presence wins).
//
// Whoever answers must know at least what this replica claims to know of the key: together their
// contexts must cover our clock as of the question, and what fills brought, be they under way or
// given up. Else the newest write may be one that only this replica
// and somebody who is away have: it would be lost here, and its dot, given to others, would lose it
// everywhere. Guests are asked too, as far as they can be reached. What is not covered now will be
// when sync has spread it, or when those who are away are back; when all are there, have been for a
// while, and none can tell more, it is lost with the damaged record, and an alarm says so.
//
// No wait is needed if every member has answered. Two more rounds precede any loss. The first
// collects open Paxos proposals, which may hold the write. The second reads the owners again,
// because a proposal or a hinted write is erased once the owners have it.
//
// A key that no complete replica can read stays corrupt, so that reads and dumps keep reporting it.
// It is declared lost only if a client deletes it, or if it blocks a transfer of its shard.
//
// A new owner's replica is complete before it has all the
// words that it waits for (takeover.c). It counts as soon as nobody but the owners and we hold
// anything: then there is no more to wait for than our own word, and that one has the damaged write
// in it. Without this an owner that went with such a write would be waited for by those who stay,
// and wait for them.
#include "node/core/corruption/rebuild.h"

#include "node/core/corruption/api.h"
#include "node/core/corruption/inquiry.h"
#include "node/core/corruption/state.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/minted.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/pool.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/repair_state.h"
#include "node/core/shard/reports.h"
#include "node/core/shard/table.h"

#include <inttypes.h>

enum { REBUILDS_MAX = 256, REBUILD_TIMEOUT_MS = 2000, WARN_US = 60000000 };
enum { QUICK_US = 500000, WINDOW_BYTES = 4 * PAGE_BYTES, LOST_NAMES_MAX = 100 };

enum rebuild_round { ROUND_READ, ROUND_PROPOSALS, ROUND_REREAD };

struct rebuild {
    struct poll poll;
    struct buffer claims;    // what this replica claimed to have seen, encoded
    struct buffer proposals; // that are open for the key at any acceptor, each after its size
    uint32_t acceptors;      // the ranks that have yet to report theirs
    enum rebuild_round round;
    bool is_for_delete;
};

static const struct op_form rebuild_form; // at the end of this file
static void rebuild_renewed(struct node *node, struct op *op);

// The next one of those that go on.
static struct rebuild *rebuild_next(const struct node *node, size_t *at)
{
    struct op *op;

    do
        op = table_next(&node->ops, at);
    while (op && op->form != &rebuild_form);
    return (struct rebuild *)op;
}

static struct rebuild *rebuild_find(const struct node *node, const struct key *key,
                                    uint32_t *out_count)
{
    struct rebuild *rebuild;
    size_t at = 0;

    *out_count = 0;
    while ((rebuild = rebuild_next(node, &at))) {
        *out_count += 1;
        if (rebuild->poll.key.low == key->low && rebuild->poll.key.high == key->high)
            return rebuild;
    }
    return NULL;
}

// What this replica claims to have seen of any key of the shard.
void rebuild_claims(struct node *node, uint32_t shard, struct clock *out)
{
    clock_join(out, store_clock(node->store, shard));
    fill_clocks_join(node, shard, out);
}

// A fill goes on while answers are awaited: it may have passed the key, or brought dots of it.
void rebuilds_claim_more(struct node *node, uint32_t shard)
{
    struct clock claims = clock_in(&node->arena);
    struct rebuild *rebuild;
    size_t at = 0;

    corruption_of(own_copy_take(node, shard))->claimed_us = node->now_us;
    while ((rebuild = rebuild_next(node, &at))) {
        if (rebuild->poll.key.shard != shard)
            continue;
        if (!claims.count)
            rebuild_claims(node, shard, &claims);
        rebuild->claims.size = 0;
        clock_encode(&claims, &rebuild->claims);
    }
}

// A leaving member takes no new hints, but may still hold writes.
static int leaver_take(const struct node *node, struct poll *poll)
{
    for (uint32_t i = 0; i < members_count(node) && poll->answer_count < ANSWERS_MAX; i++) {
        uint64_t id = member_at(node, i);

        if ((int)i != node->self && !member_is_dead(node, id) && node_reachable(node, id) &&
            poll_rank(poll, id) < 0)
            return (int)guest_join(poll, id);
    }
    return -1;
}

// A poll has no room for all members of a large cluster, so those that have data come first.
static int holder_take(const struct node *node, struct poll *poll)
{
    for (uint32_t i = 0; i < members_count(node) && poll->answer_count < ANSWERS_MAX; i++) {
        uint64_t id = member_at(node, i);

        if (inquiry_found_on(node, poll->key.shard, i) && node_reachable(node, id) &&
            poll_rank(poll, id) < 0)
            return (int)guest_join(poll, id);
    }
    return -1;
}

static int other_take(struct node *node, struct poll *poll)
{
    int rank = members_count(node) >= ANSWERS_MAX ? holder_take(node, poll) : -1;

    if (rank < 0)
        rank = guest_take(node, poll);
    return rank < 0 ? leaver_take(node, poll) : rank;
}

static void rebuild_ask_guests(struct node *node, struct poll *poll, struct message *message)
{
    int rank;

    message->replica.guest = true;
    while ((rank = other_take(node, poll)) >= 0) {
        poll->answers[rank].state = ANSWER_WAITING;
        poll->answers[rank].asked_us = node->now_us;
        node_send(node, poll->answers[rank].node, message);
    }
}

// An owner without a complete copy is asked as a guest is: what it has seen of the key it tells
// exactly, little as it may be.
static void rebuild_ask(struct node *node, struct poll *poll)
{
    uint64_t self = node->settings.self.id;
    struct message message = {.kind = MESSAGE_READ,
                              .op = op_asking(&poll->op),
                              .replica.generation = poll->generation,
                              .replica.bucket = arena_copy(&node->arena, poll->key.bucket),
                              .replica.key = arena_copy(&node->arena, poll->key.key)};

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        struct answer *answer = &poll->answers[rank];

        if (answer->node == self)
            answer_fail(poll, rank, ERR_CLOSED);
        if (answer->state != ANSWER_UNASKED)
            continue;
        answer->state = ANSWER_WAITING;
        answer->asked_us = node->now_us;
        message.replica.guest = !owner_serves(node, poll->key.shard, answer->node);
        node_send(node, answer->node, &message);
    }
    rebuild_ask_guests(node, poll, &message);
}

// The name of a corrupt record is known only if a request or another replica has supplied it.
static const char *name_note(struct node *node, const struct key *key)
{
    return key_is_named(key) ? arena_text(&node->arena, " (%s)", key_title(node, key)) : "";
}

// Not each time that it is tried again.
static void rebuild_warn(struct node *node, const struct key *key)
{
    if (node_once_in(node, &node->corruption->rebuild_warned_us, WARN_US))
        node_log(node, LOG_WARNING,
                 "a corrupt record in shard %" PRIu32 ": rebuilding it from the other owners%s",
                 key->shard, name_note(node, key));
}

void rebuild_lost(struct node *node, const struct key *key)
{
    struct corruption *corruption = node->corruption;
    uint8_t tree_key[TREE_KEY_SIZE];
    bool has_record; // a key in a broken block may never have existed

    key_tree(key, tree_key);
    has_record = key_is_named(key) && store_unknown_names(node->store, tree_key).key.size;
    if (node_once_in(node, &corruption->rebuild_lost_us, WARN_US))
        corruption->lost_named = 0;
    if (corruption->lost_named++ < (has_record ? LOST_NAMES_MAX : 1))
        node_log(node, LOG_ALARM,
                 "a corrupt record in shard %" PRIu32
                 " held a write that no other replica has: the write is lost%s",
                 key->shard, name_note(node, key));
}

bool rebuild_is_awaited(const struct node *node, uint32_t shard)
{
    const struct own_copy *own = own_copy_find(node, shard);
    const struct topology *topology = node->topology;
    bool waits = !owner_is_self(node, shard) || takeover_waits(node, shard) ||
                 (topology->rows && !topology->rows[shard].ready);

    for (uint32_t i = 0; own && i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        waits |= other->heir ||
                 (other->cannot_sync &&
                  !clock_covers(store_clock(node->store, shard), &other->offer.clock)) ||
                 (other->owner && !owner_serves(node, shard, other->node));
    }
    return waits && replica_born(node, shard);
}

static bool some_are_waiting(const struct poll *poll)
{
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (poll->answers[rank].state == ANSWER_WAITING)
            return true;
    }
    return false;
}

static uint32_t members_left(const struct node *node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < members_count(node); i++)
        count += !member_is_lost(node, member_at(node, i));
    return count;
}

// A guest's record cannot be replaced by what owners hold: it may be of writes that they lack.
static uint64_t rebuild_begin(struct node *node, const struct key *key, bool is_for_delete)
{
    struct clock claims = clock_in(&node->arena);
    struct rebuild *rebuild;
    struct poll *poll;
    uint32_t running;

    rebuild = rebuild_find(node, key, &running);
    if (rebuild) {
        rebuild->is_for_delete |= is_for_delete;
        return rebuild->poll.op.id;
    }
    // Requests find room beside them: all operations are OPS_PER_REQUEST times as many.
    if (running >= REBUILDS_MAX || running >= node->settings.operations_max ||
        !copy_is_rebuilt(node, key->shard) ||
        (copy_is_alone(node, key->shard) && !is_for_delete &&
         !rebuild_is_awaited(node, key->shard)))
        return 0;
    rebuild = (struct rebuild *)poll_new(node, &rebuild_form, NULL, METHOD_GET, REBUILD_TIMEOUT_MS);
    rebuild->is_for_delete = is_for_delete;
    poll = &rebuild->poll;
    poll->key = op_copy_key(node, &poll->op, key);
    poll_begin(node, poll, 1, 0);
    rebuild_claims(node, key->shard, &claims);
    clock_encode(&claims, &rebuild->claims);
    poll->sloppy = guests_exist(node);
    rebuild_ask(node, poll);
    if (members_left(node) == 1) {
        op_expire_at(node, &poll->op, node->now_us);
        return poll->op.id;
    }
    if (quorum_verdict(&poll->quorum) == QUORUM_IMPOSSIBLE) {
        poll_end(node, poll);
        return 0;
    }
    rebuild_warn(node, key);
    return poll->op.id;
}

uint64_t rebuild_start(struct node *node, const struct key *key)
{
    return rebuild_begin(node, key, false);
}

uint64_t rebuild_for_delete(struct node *node, const struct key *key)
{
    return rebuild_begin(node, key, true);
}

// The window of damaged.c doubles with each round trip, until it is large or queues on the link.
static void rebuild_count(struct node *node, const struct poll *poll)
{
    struct corruption *corruption = node->corruption;
    uint32_t window = DAMAGED_MIN + corruption->damaged_extra;
    uint64_t bytes = 0;

    node->counts.rebuilt += 1;
    if (!corruption->has_more_damaged)
        return;
    for (uint32_t rank = 0; rank < poll->answer_count; rank++)
        bytes += poll->answers[rank].object.size;
    if (budget_allows(&node->replicas->budget) || corruption->damaged_extra)
        budget_spend(&node->replicas->budget, bytes, 1);
    if (bytes * window > WINDOW_BYTES || op_age_us(node, &poll->op) > QUICK_US)
        corruption->damaged_extra /= 2;
    else
        corruption->damaged_extra += window < DAMAGED_MAX;
    corruption->rebuilt_us = node->now_us;
    corruption->damaged_due = true;
}

static void rebuild_finish(struct node *node, struct poll *poll, const struct object *merged)
{
    int err;

    // Never a guest's record: it may be of writes that the owners lack.
    check(copy_is_rebuilt(node, poll->key.shard));
    err = minted_rebuild(node, &poll->key, merged);
    if (!err)
        rebuild_count(node, poll);
    else if (err != ERR_OVERLOADED) // that passes, and it is tried again
        node_log(node, LOG_ALARM, "a corrupt record cannot be rebuilt: %s%s", err_text(err),
                 name_note(node, &poll->key));
    parked_wake(node, poll->op.id, err,
                "the corrupt record cannot be rebuilt on this node: use another node");
    poll_end(node, poll);
}

int rebuild_mend(struct node *node, const struct key *key, const struct object *object)
{
    uint32_t running;
    int err = minted_rebuild(node, key, object);
    struct rebuild *rebuild = err ? NULL : rebuild_find(node, key, &running);

    if (rebuild)
        rebuild_renewed(node, &rebuild->poll.op);
    return err;
}

static bool complete_one_answered(const struct node *node, const struct poll *poll)
{
    bool any = false;

    for (uint32_t rank = 0; rank < poll->owner_count; rank++)
        any |= poll->answers[rank].state == ANSWER_OK &&
               rebuild_counts(node, poll->key.shard, poll->answers[rank].node);
    return any;
}

// Whether the answers know all that our clock claimed when they were asked for, apart from
// writes of other keys.
static bool claims_covered(struct node *node, const struct rebuild *rebuild,
                           const struct object *merged)
{
    struct reader reader = reader_of(buffer_slice(&rebuild->claims));
    struct clock claimed = clock_in(&node->arena);

    check(clock_decode(&reader, &claimed) == 0);
    clock_subtract(&claimed, &merged->rest);
    return !claimed.count || (complete_one_answered(node, &rebuild->poll) &&
                              store_dots_exclude(node->store, &rebuild->poll.key, &claimed));
}

static bool answers_cover(struct node *node, const struct rebuild *rebuild,
                          struct object *out_merged)
{
    if (quorum_verdict(&rebuild->poll.quorum) != QUORUM_MET)
        return false;
    answers_merge(node, &rebuild->poll, out_merged);
    return claims_covered(node, rebuild, out_merged);
}

static void proposals_keep(struct node *node, struct rebuild *rebuild,
                           const struct acceptor *acceptor)
{
    for (uint32_t i = 0; i < acceptor->count; i++) {
        struct slice bytes = acceptor->opens[i].bytes;

        if (!open_write_may_have(&acceptor->opens[i], rebuild->poll.key.low))
            continue;
        buffer_add_slice(&rebuild->proposals, bytes);
        op_account(node, &rebuild->poll.op, bytes.size);
    }
}

static bool has_intact_replica(const struct node *node, const struct poll *poll)
{
    bool any = false;

    for (uint32_t rank = 0; rank < poll->owner_count; rank++)
        any |= poll->answers[rank].state == ANSWER_OK &&
               owner_is_complete(node, poll->key.shard, poll->answers[rank].node);
    return any;
}

// An acceptor may still hold a proposal that was replaced long ago, and a new leader copies it to
// incomplete replicas. Without an intact, complete replica, its versions therefore count only if
// the dot log shows that the key had no later write. Returns whether it dropped any.
static bool doubtful_drop(struct node *node, const struct poll *poll, const struct clock *proposed,
                          struct object *merged)
{
    struct clock unseen = clock_in(&node->arena);
    uint32_t count = merged->count, kept = 0;

    rebuild_claims(node, poll->key.shard, &unseen);
    clock_subtract(&unseen, &merged->rest);
    if (has_intact_replica(node, poll) || store_dots_exclude(node->store, &poll->key, &unseen))
        return false;
    for (uint32_t i = 0; i < merged->count; i++) {
        if (!clock_contains(proposed, merged->versions[i].dot))
            merged->versions[kept++] = merged->versions[i];
    }
    merged->count = kept;
    return kept < count;
}

// Adds the proposals that only this replica has applied, and returns whether there are any. They
// are decided, and a later term cannot store them again because the clock has their dots.
static bool proposals_merge(struct node *node, const struct rebuild *rebuild, struct object *merged)
{
    struct reader reader = reader_of(buffer_slice(&rebuild->proposals));
    const struct key *key = &rebuild->poll.key;
    struct clock claims = clock_in(&node->arena), proposed = clock_in(&node->arena);
    struct written written;
    const struct delta *delta = &written.delta;
    bool has_merged = false;

    rebuild_claims(node, key->shard, &claims);
    while (written_next(&reader, &node->arena, &written)) {
        if (!slice_equal(written.bucket, key->bucket) || !slice_equal(written.key, key->key) ||
            !clock_overlaps(&claims, &delta->dots) ||
            store_dots_exclude(node->store, key, &delta->dots))
            continue;
        for (uint32_t i = 0; i < delta->count; i++)
            clock_add(&proposed, delta->versions[i].dot);
        if (clock_covers(&merged->rest, &delta->dots))
            continue;
        answer_merge_into(node, merged,
                          &(struct object){delta->versions, delta->count, delta->context});
        has_merged = true;
    }
    return !doubtful_drop(node, &rebuild->poll, &proposed, merged) && has_merged;
}

static bool is_given(const struct answer *answer)
{
    return answer->state == ANSWER_OK ||
           (answer->state == ANSWER_FAILED && answer->err == ERR_DAMAGED);
}

static uint32_t answers_given(const struct node *node, const struct poll *poll, uint32_t count)
{
    uint32_t given = 0;

    for (const struct answer *at = poll->answers; at < poll->answers + count; at++)
        given +=
            is_given(at) && at->node != node->settings.self.id && !member_is_lost(node, at->node);
    return given;
}

// Guests of the shard have the writes that they have offered, and so have those who are to follow
// an owner. What they have and no owner, the owners will have soon.
static bool guests_have_more(struct node *node, const struct own_copy *own)
{
    struct clock ours = clock_in(&node->arena);

    rebuild_claims(node, own->shard, &ours);
    for (uint32_t i = 0; i < own->other_count; i++) {
        if (own->others[i]->owner && !own->others[i]->heir)
            clock_subtract(&ours, &own->others[i]->offer.clock);
    }
    for (uint32_t i = 0; i < own->other_count; i++) {
        if ((!own->others[i]->owner || own->others[i]->heir) &&
            clock_overlaps(&own->others[i]->offer.clock, &ours))
            return true;
    }
    return false;
}

bool rebuild_is_last(struct node *node, uint32_t shard)
{
    const struct own_copy *own = own_copy_find(node, shard);
    uint64_t there_us = node->corruption->there_us;

    if (own && guests_have_more(node, own))
        return false;
    // Not only when nobody stands in any more: a guest stays until all owners have what it has, and
    // a damaged key takes in nothing before it is rebuilt. Each would wait for the other.
    return repair_all_well(node) ||
           (own && there_us && node->now_us >= there_us + node->settings.repair_cool_down_us);
}

bool rebuild_claims_since(const struct node *node, uint32_t shard, uint64_t asked_us)
{
    const struct own_copy *own = own_copy_find(node, shard);

    return own && (own->corruption ? own->corruption->claimed_us : 0) >= asked_us;
}

bool rebuild_counts(const struct node *node, uint32_t shard, uint64_t owner)
{
    return owner_serves(node, shard, owner) ||
           (owner_is_complete(node, shard, owner) && repair_no_other_guest(node));
}

static bool commit_has(struct node *node, struct reader commit, const struct key *key)
{
    struct arena arena = {0};
    bool has_key = false;
    struct key record;

    for (struct written at; !has_key && written_next(&commit, &arena, &at);)
        has_key = !key_locate(node, at.bucket, at.key, &record) && record.low == key->low &&
                  record.high == key->high;
    arena_done(&arena);
    return has_key;
}

bool write_is_in_flight(struct node *node, const struct key *key)
{
    size_t count;
    const uint64_t *ids = ops_of(node, OP_PUT, &count);

    for (size_t i = 0; i < count; i++) {
        const struct poll *put = (const struct poll *)op_find(node, ids[i]);

        if (put->key.low == key->low && put->key.high == key->high)
            return true;
        if (put->commit.size && put->key.shard == key->shard &&
            commit_has(node, reader_of(put->commit), key))
            return true;
    }
    return false;
}

static bool may_discard(const struct node *node, const struct rebuild *rebuild)
{
    uint32_t shard = rebuild->poll.key.shard;

    return (rebuild->is_for_delete && replica_born(node, shard)) || rebuild_is_awaited(node, shard);
}

// Whether every member has reported what it holds, or that its record is corrupt too. Unless the
// key may be discarded, one answer must be that of a complete replica, which may still await a
// watermark.
static bool all_members_answered(struct node *node, const struct rebuild *rebuild)
{
    const struct poll *poll = &rebuild->poll;

    return repair_ready(node) && (has_intact_replica(node, poll) || may_discard(node, rebuild)) &&
           answers_given(node, poll, poll->answer_count) + 1 == members_left(node) &&
           repair_all_follow(node, false);
}

static bool all_owners_answered(const struct node *node, const struct poll *poll)
{
    uint32_t count = answers_given(node, poll, poll->owner_count);

    for (uint32_t rank = 0; rank < poll->owner_count; rank++)
        count += poll->answers[rank].node == node->settings.self.id ||
                 member_is_lost(node, poll->answers[rank].node);
    return count == poll->owner_count;
}

static bool holders_answered(const struct node *node, const struct poll *poll)
{
    for (uint32_t i = 0; i < members_count(node); i++) {
        int rank = poll_rank(poll, member_at(node, i));

        if (inquiry_found_on(node, poll->key.shard, i) &&
            (rank < 0 || !is_given(&poll->answers[rank])))
            return false;
    }
    return true;
}

// For a cluster whose members are too many to be asked for the key.
static bool inquiry_covers(struct node *node, const struct poll *poll, const struct object *merged)
{
    struct clock known = clock_in(&node->arena), claims = clock_in(&node->arena);
    const struct key *key = &poll->key;
    const struct clock *scope;

    if (members_count(node) < ANSWERS_MAX || !repair_ready(node))
        return false;
    scope = inquiry_scope(node, key->shard);
    if (scope && holders_answered(node, poll))
        clock_copy(&known, scope);
    else if (!inquiry_join(node, key->shard, &known))
        return false;
    clock_join(&known, &merged->rest);
    rebuild_claims(node, key->shard, &claims);
    clock_subtract(&claims, &known);
    return store_dots_exclude(node->store, key, &claims);
}

// All other owners have reported what they hold, some perhaps that it is damaged there too; and so
// have all who could stand in, or nobody does.
static bool damage_is_final(struct node *node, const struct rebuild *rebuild,
                            const struct object *merged)
{
    const struct poll *poll = &rebuild->poll;

    if (rebuild_claims_since(node, poll->key.shard, poll->op.started_us))
        return false;
    if (all_members_answered(node, rebuild))
        return rebuild->round == ROUND_REREAD || !write_is_in_flight(node, &poll->key);
    return all_owners_answered(node, poll) &&
           (complete_one_answered(node, poll) || may_discard(node, rebuild)) &&
           (rebuild_is_last(node, poll->key.shard) || inquiry_covers(node, poll, merged));
}

static void reread_begin(struct node *node, struct rebuild *rebuild)
{
    struct poll *poll = &rebuild->poll;

    rebuild->round = ROUND_REREAD;
    poll->op.round += 1;
    for (uint32_t rank = 0; rank < poll->owner_count; rank++) {
        if (!is_given(&poll->answers[rank]))
            continue;
        quorum_forget(&poll->quorum, rank);
        poll->quorum.failed &= ~(1U << rank);
        poll->answers[rank].state = ANSWER_UNASKED;
    }
    rebuild_ask(node, poll);
    op_expire_at(node, &poll->op,
                 node->now_us + (some_are_waiting(poll) ? REBUILD_TIMEOUT_MS * UINT64_C(1000) : 1));
}

// A LEAD without a term only reads the acceptor. A former owner may still have one.
static void proposals_ask(struct node *node, struct rebuild *rebuild)
{
    struct poll *poll = &rebuild->poll;
    struct lead lead = {.shard = shard_name(node, poll->key.shard), .generation = poll->generation};
    struct message message = {.kind = MESSAGE_LEAD, .op = op_asking(&poll->op)};
    uint64_t position;

    rebuild->round = ROUND_PROPOSALS;
    proposals_keep(node, rebuild, store_acceptor(node->store, poll->key.shard, &position));
    node->scratch.size = 0;
    lead_encode(&lead, &node->scratch);
    message.payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        struct answer *answer = &poll->answers[rank];

        if (answer->state == ANSWER_WAITING)
            answer_fail(poll, rank, ERR_TIMEOUT);
        if (!is_given(answer) || answer->node == node->settings.self.id)
            continue;
        rebuild->acceptors |= 1U << rank;
        answer->asked_us = node->now_us;
        node_send(node, answer->node, &message);
    }
    op_expire_at(node, &poll->op, node->now_us + REBUILD_TIMEOUT_MS * UINT64_C(1000));
    if (!rebuild->acceptors)
        reread_begin(node, rebuild);
}

static void proposals_answered(struct node *node, struct rebuild *rebuild, uint64_t from,
                               const struct message *message)
{
    struct reader reader = reader_of(message->payload);
    int rank = poll_rank(&rebuild->poll, from);
    struct acceptor acceptor;

    if (rank < 0 || !(rebuild->acceptors >> rank & 1) || message->err ||
        acceptor_decode(&reader, &node->arena, &acceptor))
        return;
    proposals_keep(node, rebuild, &acceptor);
    rebuild->acceptors &= ~(1U << rank);
    if (!rebuild->acceptors)
        reread_begin(node, rebuild);
}

static void rebuild_failed(struct node *node, struct op *op)
{
    struct rebuild *rebuild = (struct rebuild *)op;
    struct poll *poll = &rebuild->poll;
    struct object merged = {.rest = clock_in(&node->arena)};
    struct store_view view;

    // It may have been rebuilt meanwhile (damaged.c), and written: what was asked for is old then.
    // Or the copy has gone to other owners.
    if (!copy_is_rebuilt(node, poll->key.shard) ||
        store_read(node->store, &poll->key, &node->arena, &view) != ERR_DAMAGED) {
        poll_end(node, poll);
        return;
    }
    if (answers_cover(node, rebuild, &merged)) {
        rebuild_finish(node, poll, &merged);
    } else if (rebuild->round == ROUND_PROPOSALS || !damage_is_final(node, rebuild, &merged)) {
        parked_wake(node, poll->op.id, ERR_DAMAGED,
                    "this key is corrupt on this node, and the replicas that answered may lack "
                    "some of its writes: try again when the other replicas are back");
        poll_end(node, poll);
    } else if (rebuild->round == ROUND_READ) {
        proposals_ask(node, rebuild);
    } else {
        if (!proposals_merge(node, rebuild, &merged) || !claims_covered(node, rebuild, &merged))
            rebuild_lost(node, &poll->key);
        rebuild_finish(node, poll, &merged);
    }
}

// A large key may need longer than the timeout to cross a slow link.
static void rebuild_timed_out(struct node *node, struct op *op)
{
    const struct poll *poll = (struct poll *)op;
    const uint64_t timeout_us = REBUILD_TIMEOUT_MS * UINT64_C(1000);

    for (const struct answer *at = poll->answers; at < poll->answers + poll->answer_count; at++) {
        bool is_awaited = at->state == ANSWER_WAITING ||
                          ((struct rebuild *)op)->acceptors >> (at - poll->answers) & 1;

        if (is_awaited && peer_is_sending(node, at->node, timeout_us) &&
            !answer_is_lost(node, at->node, at->asked_us + timeout_us)) {
            op_expire_at(node, op, node->now_us + AGAIN_US_MIN);
            return;
        }
    }
    rebuild_failed(node, op);
}

// What was claimed and who was asked is of the owners before: whoever waits for the key asks anew.
static void rebuild_renewed(struct node *node, struct op *op)
{
    poll_end(node, (struct poll *)op);
}

// Waits for everybody asked, not only for enough: more answers make a better copy.
static void rebuild_settle(struct node *node, struct op *op)
{
    if (!some_are_waiting((struct poll *)op) && !((struct rebuild *)op)->acceptors)
        rebuild_failed(node, op);
}

static void rebuild_answered(struct node *node, struct op *op, uint64_t from,
                             const struct message *message)
{
    if (message->kind == MESSAGE_LED)
        proposals_answered(node, (struct rebuild *)op, from, message);
    else if (answer_take(node, (struct poll *)op, from, message))
        rebuild_settle(node, op);
}

static const struct op_form rebuild_form = {
    .kind = OP_REBUILD,
    .size = sizeof(struct rebuild),
    .buffers = {offsetof(struct rebuild, claims), offsetof(struct rebuild, proposals)},
    .answers = {MESSAGE_OBJECT, MESSAGE_LED},
    .answered = rebuild_answered,
    .peer_gone = poll_peer_gone,
    .settle = rebuild_settle,
    .timed_out = rebuild_timed_out,
    .renewed = rebuild_renewed,
};
