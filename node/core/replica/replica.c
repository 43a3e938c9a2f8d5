// SPDX-License-Identifier: Apache-2.0
// The node as a replica: what a coordinating peer asks of it. It applies deltas and reports when
// they are durable; it answers reads with what it holds and its full context. It judges nothing.
// Asked to stand in for an owner it does the same for a shard that it does not own: nothing held,
// nothing and an empty context are its answer.
#include "node/core/replica/replica.h"

#include "node/core/bucket/bucket.h"
#include "node/core/conditional/api.h"
#include "node/core/corruption/api.h"
#include "node/core/overlay/api.h"
#include "node/core/prune/late.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/minted.h"
#include "node/core/read/confirm.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/share.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/era.h"
#include "node/core/shard/takeover.h"
#include "node/core/topology/api.h"
#include "node/core/types/api.h"

// 0 when the key's shard is ours to keep under the topology we know, or we are asked to stand in
// for one of its owners: *out_guest then. Who asks must know the same owners: answers of two
// generations may come from two nodes for one place, and would count twice.
static int key_accept(struct node *node, uint64_t from, const struct message *message,
                      struct key *out, bool *out_guest)
{
    uint64_t theirs = message->replica.generation ? message->replica.generation : 1;
    uint64_t ours;
    int err;

    if (!node->topology)
        return ERR_NO_CLUSTER;
    if (node->tracks_flows)
        share_note_remote(node, message->replica.bucket);
    err = range_locate(node, message->replica.bucket, message->replica.key, message->replica.after,
                       out);
    if (err)
        return err;
    ours = owners_generation(node, out->shard);
    if (theirs != ours)
        cluster_differs(node, from, theirs < ours);
    if (node->self < 0 || theirs != ours)
        return ERR_STALE;
    if (message->replica.is_removal && leftover_may_write(node, out, from))
        return ERR_CONFLICT;
    *out_guest = !owner_is_self(node, out->shard);
    return *out_guest && !message->replica.guest ? ERR_STALE : 0;
}

// An answer also depends on the number of shards, which a crash must not take back.
static uint64_t answer_position(const struct node *node, uint64_t position)
{
    return position > node->shards_position ? position : node->shards_position;
}

// A relay passes the delta on even if it cannot apply it: each owner decides for itself.
static void relay_on(struct node *node, uint64_t from, const struct message *message)
{
    struct message relayed = *message;

    relayed.replica.coordinator = from;
    relayed.replica.relay_count = 0;
    for (uint32_t i = 0; i < message->replica.relay_count; i++) {
        if (node_reachable(node, message->replica.relay_to[i]))
            node_send(node, message->replica.relay_to[i], &relayed);
    }
}

static void applied_note(struct node *node, const struct delta *delta)
{
    node->counts.replica_writes += delta->dots.count > 0;
    for (uint32_t i = 0; i < delta->count; i++)
        node_see_stamp(node, delta->versions[i].stamp);
}

static int delta_apply(struct node *node, const struct key *key, const struct message *message,
                       uint64_t *out_position)
{
    const struct delta *delta = &message->replica.delta;
    int err;

    if (era_is_late(node, key->shard, delta))
        return ERR_AGAIN; // repair may bring it
    err = late_admit(node, key, delta, false);
    if (err)
        return err;
    err = !message->op && !delta->dots.count
              ? minted_repair_optional(node, key, delta)
              : store_apply(node->store, key, delta, &node->arena, out_position);
    if (err == ERR_DAMAGED)
        rebuild_start(node, key);
    check_slow(err || clock_covers(store_clock(node->store, key->shard), &delta->dots));
    if (!err)
        applied_note(node, delta);
    return err;
}

// Appends a struct store_write for each record that a commit has in the shard. `first` is the key
// that the message names, which need not be hashed again.
static int records_decode(struct node *node, const struct key *first, uint32_t shard,
                          struct reader commit, struct buffer *out)
{
    buffer_reserve(out, 4 * sizeof(struct store_write)); // enough for most commits
    for (struct written written; written_next(&commit, &node->arena, &written);) {
        struct store_write write = {*first, written.delta};
        bool is_first =
            slice_equal(written.key, first->key) && slice_equal(written.bucket, first->bucket);

        if (!is_first && key_locate(node, written.bucket, written.key, &write.key))
            return ERR_INVALID;
        if (write.key.shard % SLOTS != shard % SLOTS)
            return ERR_STALE;
        if (write.key.shard != shard)
            continue;
        if (era_is_late(node, shard, &write.delta))
            return ERR_AGAIN;
        buffer_add(out, &write, sizeof write);
    }
    return commit.failed ? ERR_INVALID : 0;
}

// Applies all of those records, or none.
static int records_apply(struct node *node, const struct key *first, uint32_t shard,
                         struct slice commit, uint64_t *out_position)
{
    struct buffer list = {0};
    int err = records_decode(node, first, shard, reader_of(commit), &list);
    const struct store_write *writes = (const void *)list.data;
    uint32_t count = (uint32_t)(list.size / sizeof *writes);
    struct store_view view;

    for (uint32_t i = 0; i < count && !err; i++)
        err = late_admit(node, &writes[i].key, &writes[i].delta, true);
    if (!err && count)
        err = store_apply_all(node->store, writes, count, &node->arena, out_position);
    for (uint32_t i = 0; i < count; i++) {
        if (!err)
            applied_note(node, &writes[i].delta);
        else if (err == ERR_DAMAGED &&
                 store_read(node->store, &writes[i].key, &node->arena, &view) == ERR_DAMAGED)
            rebuild_start(node, &writes[i].key);
    }
    buffer_done(&list);
    return err;
}

// A commit is in one shard, unless a doubling has divided its slot (conditional/divided.h).
static int slot_apply(struct node *node, const struct key *first, struct slice commit,
                      uint64_t *out_position)
{
    int err = commit.size ? 0 : ERR_INVALID;

    for (uint32_t shard = first->shard % SLOTS; shard < node->topology->shards && !err;
         shard += SLOTS)
        err = records_apply(node, first, shard, commit, out_position);
    return err;
}

// A pending replica may miss the writes that need no answer (put_send_pending). It declines those
// that would take the dot log's room for hinted writes, or add to a long clock.
static bool pending_declines(const struct node *node, uint32_t shard, const struct message *message)
{
    if (message->op || (message->kind == MESSAGE_APPLY && !message->replica.delta.dots.count))
        return false;
    return !(replica_born(node, shard) || replica_is_transferring(node, shard)) ||
           store_clock(node->store, shard)->count > store_runs_limit(node->store, LONG_RUNS);
}

int replica_apply(struct node *node, uint64_t from, const struct message *message)
{
    struct message answer = {.kind = MESSAGE_APPLIED, .op = message->op};
    struct key key;
    uint64_t position = 0;
    bool guest;

    if (message->replica.relay_count)
        relay_on(node, from, message);
    else if (message->replica.coordinator)
        from = message->replica.coordinator;
    answer.err = key_accept(node, from, message, &key, &guest);
    if (!answer.err && guest)
        answer.err = pending_declines(node, key.shard, message) ? ERR_STALE : guest_refusal(node);
    if (!answer.err && node->wait_count >= WAITS_MAX)
        answer.err = ERR_OVERLOADED;
    if (!answer.err)
        answer.err = message->kind == MESSAGE_APPLY
                         ? delta_apply(node, &key, message, &position)
                         : slot_apply(node, &key, message->payload, &position);
    if (!answer.err && !guest && !takeover_acknowledges(node, key.shard))
        answer.err = ERR_AGAIN; // it is here, but who had the place before may still count
    if (message->op)            // a repair is not answered
        answer_when_durable(node, from, &answer, answer_position(node, position));
    return answer.err;
}

// This node also asks itself on behalf of another leader (conditional/region_relay.c).
static bool is_own_question(const struct node *node, uint64_t from, const struct message *message)
{
    const struct op *op;

    if (from != node->settings.self.id)
        return false;
    op = cluster_has_regions(node) ? op_asked(node, message->op) : NULL;
    return !op || op->form->kind != OP_RELAY;
}

static void diff_read(struct node *node, uint64_t from, const struct message *message)
{
    struct message answer = {.kind = MESSAGE_DIFFED, .op = message->op};
    struct key key;
    bool guest;

    answer.err = key_accept(node, from, message, &key, &guest);
    if (!answer.err)
        answer.err = takeover_refusal(node, key.shard);
    if (!answer.err) {
        answer.err = acceptor_refusal(node, key.shard, message->replica.term);
        answer.ballot = answer.err ? acceptor_promised(node, key.shard) : 0;
    }
    if (!answer.err && (node->wait_count >= WAITS_MAX || memory_step_is_full(node)))
        answer.err = ERR_OVERLOADED;
    if (!answer.err)
        answer.err = diff_answer(node, &key, message->payload, is_own_question(node, from, message),
                                 &answer.payload);
    answer_when_durable(node, from, &answer, answer_position(node, store_data_end(node->store)));
}

static void group_read(struct node *node, uint64_t from, const struct message *message)
{
    bool counts = message->kind == MESSAGE_TALLY;
    struct message answer = {.kind = counts ? MESSAGE_TALLIED : MESSAGE_RANGED, .op = message->op};
    struct range range = {.items_max = message->replica.items_max,
                          .has_after = message->replica.after.size,
                          .distinct = message->replica.distinct,
                          .omits = message->replica.omits,
                          .question = message->payload};
    uint64_t position = 0;
    struct key key;
    bool guest;

    if (range.has_after)
        memcpy(range.after, message->replica.after.data, TREE_KEY_SIZE);
    answer.err = key_accept(node, from, message, &key, &guest);
    if (!answer.err && !message->replica.guest)
        answer.err = takeover_refusal(node, key.shard);
    if (!answer.err && (node->wait_count >= WAITS_MAX ||
                        node->memory >= node->settings.memory_max || memory_step_is_full(node)))
        answer.err = ERR_OVERLOADED;
    if (!answer.err)
        answer.err = counts ? tally_read(node, &key, &answer.payload, &position)
                     : range.question.size
                         ? ordered_read(node, &key, &range, &answer.payload, &position)
                         : range_read(node, &key, &range, &answer.payload, &position);
    answer_when_durable(node, from, &answer, answer_position(node, position));
}

static int member_answer(struct node *node, const struct key *key, struct message *answer,
                         uint64_t *position)
{
    int err;

    node->scratch.size = 0;
    object_encode(&answer->object, &node->scratch);
    err = deadlines_attach(node, key, &node->scratch, position);
    if (!err)
        answer->payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
    return err;
}

// A deleted record that has reappeared must not decide a conditional write. With over two replicas,
// this may be the only one in the leader's majority that has applied the delete.
static int stray_refusal(struct node *node, const struct key *key)
{
    if (replicas_count(node) <= 2 || !store_suspects_strays(node->store))
        return 0;
    return store_verify(node->store, key);
}

static void key_read(struct node *node, uint64_t from, const struct message *message)
{
    struct message answer = {.kind = MESSAGE_OBJECT, .op = message->op};
    struct store_view view = {0};
    struct key key;
    bool guest;

    answer.err = key_accept(node, from, message, &key, &guest);
    // Whoever rebuilds a record takes what there is, complete or not.
    if (!answer.err && !message->replica.guest)
        answer.err = takeover_refusal(node, key.shard);
    if (!answer.err && message->replica.term.number) {
        answer.err = acceptor_refusal(node, key.shard, message->replica.term);
        answer.ballot = answer.err ? acceptor_promised(node, key.shard) : 0;
    }
    if (!answer.err && memory_step_is_full(node))
        answer.err = ERR_OVERLOADED;
    if (!answer.err)
        answer.err = store_read_trimmed(node->store, &key, &node->arena, &view);
    if (answer.err == ERR_DAMAGED)
        rebuild_start(node, &key);
    if (!answer.err && message->replica.term.number && view.object.count)
        answer.err = stray_refusal(node, &key);
    if (versions_size(view.object.versions, view.object.count) > node->settings.key_bytes_max)
        answer.err = ERR_TOO_LARGE;
    node->counts.replica_reads += !answer.err;
    view.position = answer_position(node, view.position);
    if (!answer.err && !wait_durable(node, view.position) &&
        (node->wait_count >= WAITS_MAX || node->memory >= node->settings.memory_max))
        answer.err = ERR_OVERLOADED;
    if (!answer.err)
        answer.object = object_seen(node, key.shard, &view.object);
    if (!answer.err && record_is_member(key.bucket, key.key)) {
        int err = member_answer(node, &key, &answer, &view.position);

        answer.err = message->replica.guest ? 0 : err;
    }
    answer_when_durable(node, from, &answer, view.position);
}

// The answer shows no value, so it does not wait until the shard's writes are durable.
static void clock_read(struct node *node, uint64_t from, const struct message *message)
{
    struct message answer = {.kind = MESSAGE_OBJECT, .op = message->op};
    struct key key;
    bool guest;

    answer.err = key_accept(node, from, message, &key, &guest);
    if (!answer.err)
        answer.err = takeover_refusal(node, key.shard);
    if (!answer.err && node->wait_count >= WAITS_MAX)
        answer.err = ERR_OVERLOADED;
    if (!answer.err)
        answer.object = object_seen(node, key.shard, &(struct object){0});
    answer_when_durable(node, from, &answer, node->shards_position);
}

// Only a complete replica or an earlier read can show that a bucket has no properties.
static void survey_answer(struct node *node, uint64_t from, const struct message *message)
{
    struct message answer = {.kind = MESSAGE_OBJECT, .op = message->op, .err = ERR_NOT_SERVING};
    struct store_view view = {0};
    struct key key;

    answer.object.rest = clock_in(&node->arena);
    if (node->topology && bucket_key(node, message->replica.key, &key) == 0) {
        if (replica_born(node, key.shard) && !store_read(node->store, &key, &node->arena, &view)) {
            answer.object = object_seen(node, key.shard, &view.object);
            answer.err = 0;
        }
        if (bucket_merge_cached(node, &key, &answer.object))
            answer.err = 0;
    }
    answer_when_durable(node, from, &answer, view.position);
}

void replica_read(struct node *node, uint64_t from, const struct message *message)
{
    if (message->kind == MESSAGE_CONFIRM)
        confirm_asked(node, from, message);
    else if (message->kind == MESSAGE_RANGE || message->kind == MESSAGE_TALLY)
        group_read(node, from, message);
    else if (message->kind == MESSAGE_DIFF)
        diff_read(node, from, message);
    else if (message->replica.is_survey)
        survey_answer(node, from, message);
    else if (message->replica.is_clock_only)
        clock_read(node, from, message);
    else
        key_read(node, from, message);
}
