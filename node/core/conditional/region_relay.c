// SPDX-License-Identifier: Apache-2.0
// In a partial partition, an owner that the leader cannot reach may still serve its region. The
// client's node then passes the leader's diffs and commits on, or reports that it has lost the
// owner too:
//
//     leader                  client's node                 owner
//        ├─────── relay ───────────▶├── diff or apply_all ───▶│
//        │◀────── relayed ──────────┤◀── diffed or applied ───┤
//
// The owner gets ordinary messages. Its answers count only for the
// region, and never towards a majority (round.c). A relayed diff therefore checks no term.
//
//      relay       u64 owner, u8 kind, varint generation, sized bucket, sized key, payload
//      relayed     u64 owner, u8 enum report, the payload of the owner's answer
#include "node/core/conditional/region_relay.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/divided.h"
#include "node/core/conditional/execute.h"
#include "node/core/conditional/round.h"
#include "node/core/overlay/api.h"
#include "node/core/quorum/answer.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/silence.h"
#include "node/core/topology/api.h"

enum {
    BYTES_PER_US = 4, // a large commit gets time to travel before it is repeated
    ANSWER_MS = 4000  // for which the client's node awaits an owner's answer
};

enum report {
    REPORT_ANSWER,
    REPORT_AVOIDED, // the region's plain commands go to another owner for now
    REPORT_DOWN,
    REPORT_LATE // answers no question; see region_relay_warn
};

bool owner_is_lost(const struct node *node, const struct peer *owner, uint64_t for_us)
{
    if (node_reachable(node, owner->id))
        return peer_is_overdue(node, owner->id, for_us);
    return owner->has_exited ||
           node->now_us >= (owner->absent_us ? owner->absent_us : node->started_us) + for_us;
}

static void payload_send(struct node *node, uint64_t to, struct message message,
                         struct buffer *payload)
{
    message.payload = arena_copy(&node->arena, buffer_slice(payload));
    buffer_done(payload);
    node_send(node, to, &message);
}

// ---- at the leader ------------------------------------------------------------------------------

// A lost link to that node is no reason to run without the owner, because the reply needs it too.
bool region_relay_is_possible(const struct node *node, const struct task *task)
{
    const struct peer *client = peer_find(node, task->poll.op.origin.peer);

    return client && member_is(node, client->id);
}

static void question_send(struct node *node, struct batch *batch, uint64_t to, uint64_t owner)
{
    bool applies = batch->state == BATCH_APPLIES;
    struct slice payload = applies ? buffer_slice(&batch->proposal) : execute_question(node, batch);
    struct written first = {.bucket = batch->poll.key.bucket, .key = batch->poll.key.key};
    struct reader commit = reader_of(payload);
    struct buffer out = {0};

    if (applies) {
        check(written_next(&commit, &node->arena, &first));
        (void)divided_readdress(node, batch, &first.key);
    }
    buffer_add_u64(&out, owner);
    buffer_add_u8(&out, applies ? MESSAGE_APPLY_ALL : MESSAGE_DIFF);
    buffer_add_varint(&out, batch->poll.generation);
    buffer_add_varint(&out, first.bucket.size);
    buffer_add_slice(&out, first.bucket);
    buffer_add_varint(&out, first.key.size);
    buffer_add_slice(&out, first.key);
    buffer_add_slice(&out, payload);
    payload_send(node, to,
                 (struct message){.kind = MESSAGE_RELAY, .op = op_asking(&batch->poll.op)}, &out);
}

// The first task of each node records what was sent for all of that node's tasks in the batch.
void region_relay_ask(struct node *node, struct task *task, uint32_t ranks)
{
    struct batch *batch = (struct batch *)task->rounds;
    uint64_t client = task->poll.op.origin.peer, round = op_asking(&batch->poll.op);
    struct task *first = batch_first(batch);
    struct relaying *sent;

    if (!peer_is_linked(node, client))
        return;
    while (first->poll.op.origin.peer != client)
        first = task_next(first);
    sent = &first->relay;
    if (sent->round != round || node->now_us >= sent->repeat_us) {
        sent->round = round;
        sent->asked = 0;
        sent->repeat_us = node->now_us + ROUND_SILENT_US + peer_distance_us(node, client) +
                          batch->proposal.size / BYTES_PER_US;
    }
    for (uint32_t rank = 0; rank < batch->poll.owner_count; rank++) {
        if ((ranks & ~sent->asked) >> rank & 1)
            question_send(node, batch, client, batch->poll.answers[rank].node);
    }
    sent->asked |= ranks;
}

static void owner_answered(struct node *node, struct batch *batch, uint32_t rank, int err,
                           struct slice payload)
{
    struct poll *round = &batch->poll;

    if (!err && batch->state == BATCH_READS) {
        if (diff_decode(payload, &node->arena, &(struct diff){0}) ||
            !memory_admits_answer(node, &round->op, payload.size))
            return; // the owner is asked again
        answer_keep(node, round, rank, payload);
        batch->recheck = (struct recheck){0};
    }
    (void)round_answered(node, round, round->answers[rank].node, err);
    round->relayed |= (uint8_t)(!err << rank);
}

void region_relay_answered(struct node *node, uint64_t from, const struct message *message)
{
    struct op *op = op_asked(node, message->op);
    struct batch *batch = op && op->form->kind == OP_BATCH ? (struct batch *)op : NULL;
    struct reader reader = reader_of(message->payload);
    uint64_t owner = reader_u64(&reader);
    int rank = batch ? poll_rank(&batch->poll, owner) : -1;
    uint8_t report = reader_u8(&reader);

    if (report == REPORT_LATE)
        coordinator_probe(node, owner);
    if (rank < 0 || reader.failed || !batch->runs_programs ||
        (batch->state != BATCH_READS && batch->state != BATCH_APPLIES) ||
        batch->poll.answers[rank].state == ANSWER_OK)
        return;
    for (struct task *task = batch_first(batch); task; task = task_next(task)) {
        if (task->poll.op.origin.peer != from)
            continue;
        task->relay.avoided |= (uint32_t)(report != REPORT_ANSWER) << rank;
        task->relay.down &= ~(1U << rank);
        task->relay.down |= (uint32_t)(report == REPORT_DOWN) << rank;
    }
    if (report == REPORT_ANSWER)
        owner_answered(node, batch, (uint32_t)rank, message->err,
                       reader_slice(&reader, reader_left(&reader)));
    op->form->settle(node, op);
}

// The answers so far remain valid. A new round number excludes late answers to earlier questions.
static void recheck_begin(struct node *node, struct batch *batch)
{
    struct poll *round = &batch->poll;
    struct message question = {.kind = MESSAGE_DIFF,
                               .payload = execute_question(node, batch),
                               .replica.bucket = arena_copy(&node->arena, round->key.bucket),
                               .replica.key = arena_copy(&node->arena, round->key.key),
                               .replica.generation = round->generation,
                               .replica.term = batch->term};

    round->op.round = (uint8_t)(round->op.round % UINT8_MAX + 1);
    question.op = op_asking(&round->op);
    for (uint32_t rank = 0; rank < round->owner_count; rank++) {
        uint64_t owner = round->answers[rank].node;
        uint64_t until_us = node->now_us + OWNER_ANSWER_US + peer_distance_us(node, owner);

        if (owner != node->settings.self.id && node_reachable(node, owner))
            node_send(node, owner, &question);
        if (until_us > batch->recheck.until_us)
            batch->recheck.until_us = until_us;
    }
}

bool region_relay_recheck(struct node *node, struct batch *batch)
{
    const struct leading *leading = batch_term(node, batch);

    if (!leading || node->now_us >= leading->recheck_end_us)
        return false;
    if (!batch->recheck.until_us)
        recheck_begin(node, batch);
    return !batch->recheck.has_passed && node->now_us < batch->recheck.until_us;
}

bool region_relay_rechecked(struct node *node, struct batch *batch, uint32_t rank,
                            struct slice answer)
{
    struct recheck *recheck = &batch->recheck;
    struct diff diff;

    if (!recheck->until_us || batch->poll.answers[rank].node == node->settings.self.id)
        return false;
    check(diff_decode(answer, &node->arena, &diff) == 0);
    if (!diff.is_ahead ||
        clock_covers(store_clock(node->store, batch->poll.key.shard), &diff.clock))
        recheck->current |= 1U << rank;
    else
        recheck->until_us = node->now_us; // the RENAME comes again
    recheck->has_passed = 1 + __builtin_popcount(recheck->current) >= batch->poll.quorum.needed;
    return true;
}

// ---- at the client's node -----------------------------------------------------------------------

struct path {
    uint64_t leader, round, owner;
};

struct relay {
    struct op op;
    struct path path;
};

static void report_send(struct node *node, const struct path *path, enum report report,
                        const struct message *answer)
{
    const struct message message = {
        .kind = MESSAGE_RELAYED, .op = path->round, .err = answer ? answer->err : 0};
    struct buffer out = {0};

    buffer_add_u64(&out, path->owner);
    buffer_add_u8(&out, (uint8_t)report);
    if (answer && answer->kind == MESSAGE_DIFFED)
        buffer_add_slice(&out, answer->payload);
    payload_send(node, path->leader, message, &out);
}

// At a weak level, only that owner may have the client's writes, so it gets both waits.
void region_relay_warn(struct node *node, const struct request *program,
                       const struct bucket_properties *properties, uint64_t leader, uint64_t owner)
{
    if (peer_is_linked(node, leader) && !program_levels(node, program, properties).is_weak)
        report_send(node, &(struct path){.leader = leader, .owner = owner}, REPORT_LATE, NULL);
}

// After STALE, the owner exchanges topologies with this node, but either may differ from the
// leader's.
static void answer_return(struct node *node, struct op *op, uint64_t from,
                          const struct message *answer)
{
    const struct path *path = &((struct relay *)op)->path;

    if (from != path->owner)
        return;
    if (answer->err == ERR_STALE) {
        cluster_differs(node, path->leader, true);
        cluster_differs(node, path->leader, false);
    }
    report_send(node, path, REPORT_ANSWER, answer);
    op_end(node, op);
}

static void answer_missed(struct node *node, struct op *op)
{
    const struct path *path = &((struct relay *)op)->path;

    if (disk_is_hung(node, path->owner))
        report_send(node, path, REPORT_DOWN, NULL);
}

static bool question_decode(struct reader *reader, struct message *out)
{
    struct replica_params *replica = &out->replica;

    *out = (struct message){.kind = (enum message_kind)reader_u8(reader)};
    replica->generation = reader_varint(reader);
    replica->bucket = reader_slice(reader, reader_varint(reader));
    replica->key = reader_slice(reader, reader_varint(reader));
    out->payload = reader_slice(reader, reader_left(reader));
    if (out->kind == MESSAGE_DIFF)
        replica->term = TERM_LAST;
    return !reader->failed && (out->kind == MESSAGE_DIFF || out->kind == MESSAGE_APPLY_ALL) &&
           replica->bucket.size && replica->bucket.size <= BUCKET_SIZE_MAX && replica->key.size &&
           replica->key.size <= KEY_SIZE_MAX;
}

// The leader repeats a question that this node drops.
void region_relay_asked(struct node *node, uint64_t from, const struct message *message)
{
    static const struct op_form form = {.kind = OP_RELAY,
                                        .size = sizeof(struct relay),
                                        .answers = {MESSAGE_DIFFED, MESSAGE_APPLIED},
                                        .answered = answer_return,
                                        .look = answer_missed,
                                        .timed_out = op_end};
    struct reader reader = reader_of(message->payload);
    const struct path path = {from, message->op, reader_u64(&reader)};
    const struct peer *owner;
    struct message question;
    struct relay *relay;

    if (!question_decode(&reader, &question) || !node->topology || !member_is(node, path.owner))
        return;
    owner = peer_take(node, path.owner); // NULL: it is this node
    coordinator_probe(node, path.owner);
    if (owner && owner_is_lost(node, owner, OWNER_DOWN_US)) {
        report_send(node, &path, REPORT_DOWN, NULL);
        return;
    }
    if (!node_reachable(node, path.owner) || peer_is_avoided(node, path.owner) ||
        disk_is_stalled(node, path.owner))
        report_send(node, &path, REPORT_AVOIDED, NULL);
    if (!node_reachable(node, path.owner) || memory_is_overdrawn(node) ||
        ops_load(node) >= (size_t)node->settings.operations_max * OPS_PER_REQUEST)
        return;
    relay = (struct relay *)op_new(node, &form, NULL, METHOD_GET, ANSWER_MS);
    relay->path = path;
    op_look_at(node, &relay->op, node->now_us + OWNER_ANSWER_US);
    question.op = relay->op.id;
    node_send(node, path.owner, &question);
}
