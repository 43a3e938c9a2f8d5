// SPDX-License-Identifier: Apache-2.0
#include "node/core/conditional/task.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/state.h"
#include "node/core/conditional/term.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/poll_reply.h"
#include "node/core/quorum/pool.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/queue.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/era.h"
#include "node/core/types/api.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/expiry/renewal.h"
#include "node/data/typed.h"

#include <stdlib.h>

enum { FOUND_MS = 5000 }; // between looks at one

// ---- life ---------------------------------------------------------------------------------------

// A majority of the owners is asked, whatever the bucket says. Who wants more must not believe that
// he has it.
static bool wants_more(const struct node *node, const struct request *request, uint32_t shard)
{
    const int levels[] = {request->r, request->pr, request->w, request->pw};
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);
    bool more = false;

    for (size_t i = 0; i < sizeof levels / sizeof *levels; i++) {
        int level = levels[i] == LEVEL_DEFAULT ? 0 : level_resolve(levels[i], count);

        more |= level < 0 || level > level_resolve(LEVEL_QUORUM, count) ||
                (levels[i] == LEVEL_EACH && node->topology->regions.count > 1);
    }
    return more;
}

int task_wish_refusal(struct node *node, const struct request *request, uint32_t shard,
                      const char **out_text)
{
    struct clock seen = clock_in(&node->arena);

    *out_text = "conditional writes and latest reads always use a majority of the owners: omit r, "
                "w, pr and pw";
    if (wants_more(node, request, shard))
        return ERR_INVALID;
    if (request->write.condition != CONDITION_UNCHANGED)
        return 0;
    *out_text = "the condition unchanged requires the causal context of an earlier get or write";
    if (!request->write.has_token)
        return ERR_INVALID;
    *out_text = "the causal context is malformed or belongs to another key: get the key again and "
                "use the context that it returns";
    return token_decode(request->write.token, request->bucket, request->key, &seen);
}

struct task *task_new(struct node *node, const struct op_form *form, const struct origin *origin,
                      const struct request *request, const struct key *key)
{
    struct op *op = &poll_new(node, form, origin, request->method, request->timeout_ms)->op;
    struct request kept = op_copy_request(node, op, request);
    struct task *task = (struct task *)op;

    buffer_add(&task->wish, &kept, sizeof kept);
    task->poll.key = *key;
    task->poll.key.bucket = kept.bucket;
    task->poll.key.key = kept.key;
    task->poll.explain = request->explain;
    poll_set_owners(node, &task->poll);
    return task;
}

struct task *task_new_found(struct node *node, const struct op_form *form,
                            const struct open_write *write)
{
    struct op *op = &poll_new(node, form, NULL, METHOD_PUT, FOUND_MS)->op;
    struct task *task = (struct task *)op;
    struct written written;
    struct key key;

    task->found = true;
    task->number = write->number;
    buffer_add_slice(&task->write, write->bytes);
    op_account(node, op, task->write.size);
    task_written(node, task, &written);
    check(key_locate(node, written.bucket, written.key, &key) == 0);
    task->poll.key = op_copy_key(node, op, &key);
    return task;
}

struct request task_wish(const struct task *task)
{
    struct request request;

    check(task->wish.size == sizeof request);
    memcpy(&request, task->wish.data, sizeof request);
    return request;
}

// ---- tasks of one key ---------------------------------------------------------------------------

uint64_t line_of(const struct key *key)
{
    return key->low ^ key->high;
}

static struct wait_queue *line_take(struct node *node, const struct key *key)
{
    struct wait_queue *line = table_find(&node->conditional->lines, line_of(key));

    if (!line) {
        line = memory_new(sizeof *line);
        table_set(&node->conditional->lines, line_of(key), line);
    }
    return line;
}

struct task *task_join(struct node *node, struct task *task)
{
    struct wait_queue *line = line_take(node, &task->poll.key);
    struct task *last = (struct task *)queue_last(line);

    queue_append(line, &task->turn, &task->poll.op);
    return last;
}

void task_join_first(struct node *node, struct task *task)
{
    struct task *next;

    queue_prepend(line_take(node, &task->poll.key), &task->turn, &task->poll.op);
    next = (struct task *)queue_next(&task->turn);
    if (next && next->state != TASK_APPLIES) {
        next->state = TASK_QUEUED;
        next->number = 0;
    }
}

bool task_is_first(const struct task *task)
{
    return task->turn.queue && task->turn.queue->first == &task->turn;
}

uint64_t task_await(struct node *node, const struct key *key)
{
    const struct wait_queue *line = table_find(&node->conditional->lines, line_of(key));

    return line ? queue_last(line)->id : 0;
}

uint64_t task_step_out(struct node *node, struct task *task)
{
    const struct op *next = task_is_first(task) ? queue_next(&task->turn) : NULL;
    struct wait_queue *line = task->turn.queue;

    queue_remove(&task->turn);
    if (line && !line->first)
        free(table_remove(&node->conditional->lines, line_of(&task->poll.key)));
    queue_wake(node, &task->poll.op.waiters, 0, NULL);
    return next ? next->id : 0;
}

bool task_is_of(const struct task *task, const struct leading *leading)
{
    return leading && term_compare(task->term, leading->term) == 0 &&
           task->poll.key.shard == leading->poll.key.shard;
}

static int number_compare(const void *a, const void *b)
{
    const struct open_write *left = a;
    const struct open_write *right = b;

    return left->number < right->number ? -1 : left->number > right->number;
}

void task_opens(struct node *node, const struct leading *leading, struct acceptor *out)
{
    struct op *op;
    size_t at = 0;

    *out = (struct acceptor){.opens = arena_alloc(&node->arena, OPENS_MAX * sizeof *out->opens)};
    while ((op = table_next(&node->ops, &at))) {
        const struct task *task = (const struct task *)op;

        if (op->form->kind == OP_TASK && task->number && task_is_of(task, leading))
            out->opens[out->count++] =
                (struct open_write){task->number, task->poll.key.low, buffer_slice(&task->write)};
    }
    qsort(out->opens, out->count, sizeof *out->opens, number_compare);
}

// A leader's dot is in no clock before its write is decided.
bool tasks_have_old_write(struct node *node)
{
    size_t count;
    const uint64_t *ids;

    if (!node->topology || !era_is_closing(node))
        return false;
    ids = ops_of(node, OP_TASK, &count);
    for (size_t i = 0; i < count; i++) {
        const struct task *task = (const struct task *)op_find(node, ids[i]);

        if (task->found || (task->dot.counter && era_of(task->dot.actor) < node->topology->era))
            return true;
    }
    return false;
}

// ---- its write ----------------------------------------------------------------------------------

// All of the new version but its dot.
static struct version task_version(struct node *node, const struct task *task)
{
    struct request request = task_wish(task);
    uint64_t ttl_ms = request.write.ttl_ms ? request.write.ttl_ms : task->poll.properties.ttl_ms;
    bool puts = request.method == METHOD_PUT;
    struct version version = {.stamp = stamp_next(&node->stamp, node->stamp_us),
                              .expires_ms = ttl_ms && puts ? node->begin_ms + ttl_ms : 0,
                              .value = request.write.value};

    if (puts && !request.write.ttl_ms && task->inherits_ms)
        version.expires_ms = task->inherits_ms;
    if (request.set & PUT_SET_EXPIRES)
        version.expires_ms = request.write.expires_ms;
    return version;
}

void task_write(struct node *node, struct task *task, const struct object *merged)
{
    struct request request = task_wish(task);
    bool puts = request.method == METHOD_PUT;
    struct version version = task_version(node, task);
    struct delta delta = {.versions = &version,
                          .count = puts,
                          .context = clock_in(&node->arena),
                          .dots = clock_in(&node->arena)};

    // What is void in the end leaves a hole in clocks.
    task->dot = version.dot = store_mint(node->store, task->poll.key.shard);
    store_skip(node->store, task->poll.key.shard, task->dot.counter);
    clock_copy(&delta.context, &merged->rest);
    clock_add(&delta.context, task->dot);
    clock_add(&delta.dots, task->dot);
    if (put_renews(&request)) {
        struct object left = object_surviving(node, merged, node->expiry_ms);

        delta.versions = left.versions;
        delta.count = left.count;
        delta_renew(&node->arena, &delta, version, node->expiry_ms);
    } else {
        // This node may add to its own sums before the write is decided, so they need a reset too.
        struct counter_removal removal = {
            .stored = merged, .dot = task->dot, .stamp = version.stamp};

        removal.dot.counter += puts;
        if (resets_add(node, &task->poll.key, removal, &delta))
            store_skip(node->store, task->poll.key.shard, removal.dot.counter);
    }
    task->expires_ms = version.expires_ms;
    task->write.size = 0;
    written_encode(&(struct written){request.bucket, request.key, delta}, &task->write);
    op_account(node, &task->poll.op, task->write.size);
}

void task_written(struct node *node, const struct task *task, struct written *out)
{
    struct slice bytes = arena_copy(&node->arena, buffer_slice(&task->write));

    check(written_decode(bytes, &node->arena, out) == 0);
}

void task_hand_on(struct node *node, struct task *task)
{
    struct task *next = (struct task *)queue_next(&task->turn);

    if (!next || !next->ahead)
        return;
    next->handed = true;
    next->write.size = 0;
    buffer_add_slice(&next->write, buffer_slice(&task->write));
    op_account(node, &next->poll.op, task->write.size);
}

void task_add_write(struct node *node, const struct task *task, struct object *merged)
{
    struct clock rest = clock_in(&node->arena);
    struct written written;
    struct object handed;

    clock_copy(&rest, &merged->rest); // messages of this step may point at the one before
    merged->rest = rest;
    task_written(node, task, &written);
    handed = (struct object){written.delta.versions, written.delta.count, written.delta.context};
    answer_merge_into(node, merged, &handed);
}

bool task_overlooks(struct node *node, const struct task *task)
{
    const struct poll *poll = &task->poll;
    int rank = poll_rank(poll, node->settings.self.id);
    struct store_view own;
    struct object merged;

    if (!bucket_is_typed(poll->key.bucket) || rank < 0 ||
        poll->answers[rank].state != ANSWER_WAITING ||
        store_read(node->store, &poll->key, &node->arena, &own))
        return false;
    (void)answers_merge(node, poll, &merged);
    for (uint32_t i = 0; i < own.object.count; i++) {
        if (!clock_contains(&merged.rest, own.object.versions[i].dot))
            return true;
    }
    return false;
}

bool task_suits(struct node *node, struct task *task, const struct object *merged)
{
    struct request request = task_wish(task);
    struct found found = {0};
    int err = 0;

    if (bucket_is_typed(request.bucket))
        err = found_look(node, &request, &task->poll.key, merged, &found);
    task->replaces = found.replaced;
    task->inherits_ms = found.expires_ms;
    if (!err && request.method == METHOD_PUT && record_is_member(request.bucket, request.key)) {
        err = prolong_admit(node, &task->poll.key, task_version(node, task));
        found.refusal = "the key's expiry cannot be updated now: nothing was written; retry";
    }
    if (err)
        reply_send(node, &task->poll.op.origin,
                   reply_failure(node, &task->poll, err, found.refusal));
    return !err;
}

static bool is_marked(const struct key *key, const struct object *there)
{
    const struct bucket_class *hooks = bucket_class_of(key->bucket);
    struct typed_view view;

    if (!hooks->is_provisional)
        return false;
    typed_view(there->versions, there->count, &view);
    return hooks->is_provisional(view.text);
}

const char *task_refusal(struct node *node, const struct task *task, const struct object *merged)
{
    struct object there = object_there(node, &task->poll.key, merged);
    struct request request = task_wish(task);
    struct clock seen = clock_in(&node->arena);

    if (request.write.condition == CONDITION_ANY)
        return is_marked(&task->poll.key, &there) ? "a transaction has marked the item" : NULL;
    if (request.write.condition == CONDITION_ABSENT)
        return there.count > 0 ? "the key already has a value" : NULL;
    if (request.write.condition == CONDITION_PRESENT)
        return there.count > 0 ? NULL : "the key has no value";
    // The token names what was seen, not what was gone by then: an empty key has changed since.
    if (there.count == 0)
        return "the key no longer has a value";
    check(token_decode(request.write.token, request.bucket, request.key, &seen) == 0);
    for (uint32_t i = 0; i < there.count; i++) {
        if (!clock_contains(&seen, there.versions[i].dot))
            return "the key was written after the causal context was issued";
    }
    return NULL;
}

// ---- replies ------------------------------------------------------------------------------------

static void reply_finish(struct node *node, struct task *task, struct reply *reply)
{
    struct histogram *histogram = reply->method == METHOD_GET ? &node->get_us : &node->put_us;

    reply_explain(node, &task->poll, reply);
    if (!reply->err)
        histogram_add(histogram, op_age_us(node, &task->poll.op));
    reply_outcome(node, &task->poll.op, reply);
}

// With the context to write over what is there.
static struct reply *reply_shown(struct node *node, struct task *task, const struct object *merged)
{
    struct poll *poll = &task->poll;
    struct reply *reply = reply_new(node, poll->op.method);

    reply->kv.replies = quorum_count(&poll->quorum);
    reply->kv.r = poll->quorum.needed;
    reply_versions(node, reply, &poll->key, merged, poll->properties.conflict);
    reply->kv.token = context_token(node, poll->key.bucket, poll->key.key, &merged->rest);
    return reply;
}

void task_reply_read(struct node *node, struct task *task, const struct object *merged,
                     bool unanimous)
{
    struct reply *reply = reply_shown(node, task, merged);

    reply->kv.unanimous = unanimous;
    trace_winner(&task->poll, reply, merged);
    reply_finish(node, task, reply);
}

void task_reply_refused(struct node *node, struct task *task, const struct object *merged,
                        bool unanimous, const char *why)
{
    struct reply *reply = reply_shown(node, task, merged);

    reply->kv.unanimous = unanimous;
    trace(&task->poll, "the condition does not hold: %s", why);
    reply->err = ERR_PRECONDITION;
    reply->text = slice_of_text(
        arena_text(&node->arena, "%s: %s: nothing was written", method_title(reply->method), why));
    reply_finish(node, task, reply);
}

// The token has seen what the write has, and not what others wrote until it was known to be done.
void task_reply_written(struct node *node, struct task *task)
{
    struct poll *poll = &task->poll;
    struct written written;
    struct reply *reply = reply_new(node, poll->op.method);

    reply->kv.acks = task->state == TASK_MOVED ? poll->quorum.needed : quorum_count(&poll->quorum);
    reply->kv.w = poll->quorum.needed;
    reply->kv.dot = task->dot;
    reply->kv.found = true;
    reply->kv.replaced = task->replaces;
    reply->kv.expires_ms = task->expires_ms;
    task_written(node, task, &written);
    reply->kv.token = context_token(node, poll->key.bucket, poll->key.key, &written.delta.context);
    trace(poll, "written: %u of %u owners have it", reply->kv.acks, poll->owner_count);
    reply_finish(node, task, reply);
}

void task_reply_failed(struct node *node, struct task *task, int err, const char *text)
{
    struct reply *reply = reply_failure(node, &task->poll, err, text);

    reply->kv.dot = task->dot;
    if (task->poll.op.origin.kind != ORIGIN_NONE)
        reply_send(node, &task->poll.op.origin, reply);
}
