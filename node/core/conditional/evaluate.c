// SPDX-License-Identifier: Apache-2.0
#include "node/core/conditional/evaluate.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/premise.h"
#include "node/core/conditional/state.h"
#include "node/core/quorum/answer.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/reply.h"
#include "node/core/time/api.h"
#include "node/core/types/api.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/expiry/renewal.h"
#include "node/data/placeholder.h"

enum { WORK_BYTES_MAX = 1 << 20 }; // of the values that one evaluation returns or updates

struct evaluation {
    struct batch *batch;
    const struct key *key;
    struct basis state; // after the tasks so far
    struct clock dots;  // of their writes
    size_t work_bytes;
};

// ---- reads and refusals -------------------------------------------------------------------------

// Replies with the current state, and with the context that a write needs to replace it.
static void show(struct node *node, struct evaluation *run, struct task *task, const char *refusal)
{
    const struct object *object = &run->state.object;
    struct reply *reply = reply_new(node, task->poll.op.method);
    struct poll *rounds = &run->batch->poll;

    rounds->properties = task->poll.properties;
    reply_versions(node, reply, run->key, object, rounds->properties.conflict);
    reply->kv.token = context_token(node, run->key->bucket, run->key->key, &object->rest);
    reply->kv.unanimous = run->state.is_unanimous;
    if (refusal) {
        reply->err = ERR_PRECONDITION;
        reply->text = slice_of_text(arena_text(&node->arena, "%s: %s: nothing was written",
                                               method_title(reply->method), refusal));
    }
    if (task_request(task)->explain && refusal)
        trace(rounds, "the condition does not hold: %s", refusal);
    else if (task_request(task)->explain)
        trace_winner(rounds, reply, object);
    run->work_bytes += reply_values_size(reply);
    if (run->state.is_confirmed)
        task_reply(node, task, reply);
    else
        task_hold(node, task, reply);
}

static void read_execute(struct node *node, struct evaluation *run, struct task *task)
{
    struct request request;

    if (!clocks_doubt(node, run->state.object.versions, run->state.object.count)) {
        show(node, run, task, NULL);
        return;
    }
    request = request_again(node, &task->poll.op, task_request(task));
    clocks_park(node, &task->poll.op.origin, &request);
    task_end(node, task);
}

// ---- conditions ---------------------------------------------------------------------------------

static bool is_marked(struct slice bucket, const struct object *live)
{
    const struct bucket_class *hooks = bucket_class_of(bucket);
    struct typed_view view;

    if (!hooks->is_provisional)
        return false;
    typed_view(live->versions, live->count, &view);
    return hooks->is_provisional(view.text);
}

// A context cannot show that a key was absent, so an absent key always counts as changed.
static const char *unchanged_refusal(struct node *node, const struct request *request,
                                     const struct object *live)
{
    struct clock seen = clock_in(&node->arena);

    if (live->count == 0)
        return "the key has no value (--if-absent creates it)";
    check(token_decode(request->write.token, request->bucket, request->key, &seen) == 0);
    for (uint32_t i = 0; i < live->count; i++) {
        if (!clock_contains(&seen, live->versions[i].dot))
            return "the key was written after the causal context was issued";
    }
    return NULL;
}

// Returns NULL, or why the condition does not hold.
static const char *condition_refusal(struct node *node, const struct request *request,
                                     const struct object *live)
{
    switch (request->write.condition) {
    case CONDITION_NONE:
        break;
    case CONDITION_ANY:
        return is_marked(request->bucket, live) ? "a transaction has marked the item" : NULL;
    case CONDITION_ABSENT:
        return live->count ? "the key already has a value" : NULL;
    case CONDITION_PRESENT:
        return live->count ? NULL : "the key has no value";
    case CONDITION_UNCHANGED:
        return unchanged_refusal(node, request, live);
    }
    return NULL;
}

// Turns an update into the put or delete that its program computes. Returns false if it declines.
static bool update_run(struct node *node, const struct object *live, struct request *request,
                       struct reply *reply)
{
    struct write_params *write = &request->write;
    uint64_t latest_ms = node->begin_ms + TTL_MS_MAX;
    struct record_update update = {0};
    struct typed_view view;

    if (!node->settings.update || !bucket_class_of(request->bucket)->is_led)
        return false;
    check(typed_is_text(write->value));
    update.program = slice_of(write->value.data + 1, write->value.size - 1);
    typed_view(live->versions, live->count, &view);
    if (view.kind == TYPED_TEXT)
        update.old = view.text;
    if (!node->settings.update(&node->arena, &update) ||
        update.new.size >= node->settings.value_size_max)
        return false;
    node->scratch.size = 0;
    typed_write_text(update.new, &node->scratch);
    write->value = arena_copy(&node->arena, buffer_slice(&node->scratch));
    write->expires_ms = update.expires_ms < latest_ms ? update.expires_ms : latest_ms;
    request->set = update.expires_ms ? PUT_SET_EXPIRES : 0;
    request->method = update.new.size ? METHOD_PUT : METHOD_DELETE;
    reply->kv.versions = live->versions;
    reply->kv.version_count = update.returns_old ? live->count : 0;
    return true;
}

// ---- leased records -----------------------------------------------------------------------------

static bool is_leased(struct node *node, const struct key *key, const struct object *live)
{
    struct typed_view view;

    typed_view(live->versions, live->count, &view);
    return view.kind == TYPED_TEXT && node->settings.update &&
           !node->settings.update(
               &node->arena, &(struct record_update){.old = view.text, .probed_key = key->key});
}

// Asks the front end to end the lease, and repeats the write for as long as it has time to finish.
static void lease_await(struct node *node, struct task *task)
{
    enum { PAUSE_US = 50000, SPARE_US = 500000 };
    struct op *op = &task->poll.op;
    struct request request;

    leftover_report(node, &task->poll.key);
    if (op_left_us(node, op) < SPARE_US) {
        task_reply_error(node, task, ERR_UNAVAILABLE,
                         "not all shards have confirmed the change of the table, and each needs a "
                         "majority of its replicas: nothing was written; retry");
        return;
    }
    request = request_again(node, op, task_request(task));
    park_for(node, &op->origin, &request, PAUSE_US);
    task_end(node, task);
}

// ---- writes -------------------------------------------------------------------------------------

// Everything but the dot. A field inherits the expiry of its hash.
static struct version version_make(struct node *node, const struct task *task,
                                   const struct request *request, const struct found *found)
{
    struct version version = {.stamp = stamp_next(&node->stamp, node->stamp_us),
                              .value = request->write.value};

    if (request->method == METHOD_PUT)
        version.expires_ms =
            found_deadline(node, found, request->write.ttl_ms, task->poll.properties.ttl_ms);
    if (request->set & PUT_SET_EXPIRES)
        version.expires_ms = request->write.expires_ms;
    if (slice_is(request->bucket, PREMISES_BUCKET))
        version.expires_ms = 0; // no fence would precede the expiry
    return version;
}

// The versions that a plain delete leaves, because its causal context does not contain them.
static struct object unseen_by(struct node *node, const struct request *request,
                               const struct object *before)
{
    struct clock seen = clock_in(&node->arena);
    struct object unseen = {0};

    if (!request->is_led || request->method != METHOD_DELETE || !request->write.has_token)
        return unseen;
    check(token_decode(request->write.token, request->bucket, request->key, &seen) == 0);
    unseen.versions = arena_alloc(&node->arena, before->count * sizeof *unseen.versions);
    for (uint32_t i = 0; i < before->count; i++) {
        if (!clock_contains(&seen, before->versions[i].dot))
            unseen.versions[unseen.count++] = before->versions[i];
    }
    return unseen;
}

// Issues the version's dot. If the proposal turns out to be void, that dot stays unused.
static struct delta delta_make(struct node *node, const struct evaluation *run,
                               const struct request *request, struct version *version)
{
    const struct object *before = &run->state.object;
    struct object unseen = unseen_by(node, request, before);
    struct delta delta = {.versions = version,
                          .count = request->method == METHOD_PUT,
                          .context = clock_in(&node->arena),
                          .dots = clock_in(&node->arena)};

    version->dot = store_mint(node->store, run->key->shard);
    clock_copy(&delta.context, &before->rest);
    clock_add(&delta.context, version->dot);
    clock_add(&delta.dots, version->dot);
    if (put_renews(request)) {
        struct object left = object_surviving(node, before, node->expiry_ms);

        delta.versions = left.versions;
        delta.count = left.count;
        delta_renew(&node->arena, &delta, *version, node->expiry_ms);
    } else if (unseen.count) {
        delta.versions = unseen.versions;
        delta.count = unseen.count;
    } else {
        // This node may add to its own sums before the write is decided, so they need a reset too.
        struct counter_removal removal = {
            .stored = before, .dot = version->dot, .stamp = version->stamp};

        removal.dot.counter += delta.count;
        (void)resets_add(node, run->key, removal, &delta);
    }
    store_skip(node->store, run->key->shard, clock_last(&delta.dots, version->dot.actor));
    return delta;
}

// Adds a write to the proposal and holds its reply, unless the key is of another type.
static void write_add(struct node *node, struct evaluation *run, struct task *task,
                      const struct request *request, struct reply *reply)
{
    struct version *version = arena_alloc(&node->arena, sizeof *version);
    struct found found = {0};
    struct delta delta;
    int err = 0;

    if (bucket_is_typed(request->bucket))
        err = found_look(node, request, run->key, &run->state.object, &found);
    *version = version_make(node, task, request, &found);
    if (!err && request->method == METHOD_PUT && record_is_member(request->bucket, request->key)) {
        err = prolong_admit(node, run->key, *version);
        found.refusal = "the key's expiry cannot be updated now: nothing was written; retry";
        version->stamp = stamp_next(&node->stamp, node->stamp_us); // it follows the register's
    }
    if (err) {
        task_reply_error(node, task, err, found.refusal);
        return;
    }
    delta = delta_make(node, run, request, version);
    check(!clock_overlaps(&run->dots, &delta.dots));
    if (node->settings.watch)
        node->settings.watch(node->settings.watch_data, run->key, &delta);
    clock_join(&run->dots, &delta.dots);
    run->state = (struct basis){{delta.versions, delta.count, delta.context}, .is_unanimous = true};
    run->batch->dot = reply->kv.dot = version->dot;
    reply->kv.found = true;
    reply->kv.replaced = found.replaced;
    reply->kv.expires_ms = version->expires_ms;
    reply->kv.token = context_token(node, request->bucket, request->key, &delta.context);
    if (request->is_led && request->method == METHOD_DELETE && request->write.has_token)
        reply->kv.token = request->write.token; // the client has not seen the remaining versions
    task_hold(node, task, reply);
}

// A write to a group with kinds also depends on the group's other records, which are read from the
// store. The change feed relies on a provisional value to describe the stored value it replaces.
static bool needs_own_proposal(const struct request *request)
{
    const struct bucket_class *hooks = bucket_class_of(request->bucket);

    return hooks->has_kinds ||
           version_matches(&(struct version){.value = request->write.value}, hooks->is_provisional);
}

bool room_suffices(const struct node *node, const struct batch *batch)
{
    const struct leading *leading = batch_term(node, batch);

    return (!leading->waiting.first || leading->waiting.first == &batch->room) &&
           term_has_room(node, leading, batch->room_size);
}

static enum evaluation_stop write_execute(struct node *node, struct evaluation *run,
                                          struct task *task)
{
    const struct object *before = &run->state.object;
    struct object live = object_there(node, run->key, before);
    struct request request = *task_request(task);
    struct reply reply = {.method = request.method};
    const char *refusal = condition_refusal(node, &request, &live);
    bool is_alone = needs_own_proposal(&request);

    if (!refusal && request.write.is_update) {
        run->work_bytes += versions_size(live.versions, live.count) + request.write.value.size;
        refusal = update_run(node, &live, &request, &reply) ? NULL : "the update was declined";
    }
    if (refusal) {
        show(node, run, task, refusal);
        return STOP_NONE;
    }
    if (request.premise.id == PREMISE_UNLEASED && is_leased(node, run->key, &live)) {
        lease_await(node, task);
        return STOP_NONE;
    }
    if (is_alone && run->dots.count)
        return STOP_FULL;
    run->batch->room_size = put_renews(&request) || unseen_by(node, &request, before).count
                                ? versions_size(before->versions, before->count)
                                : request.write.value.size;
    if (!room_suffices(node, run->batch))
        return STOP_ROOM;
    write_add(node, run, task, &request, &reply);
    return is_alone && run->dots.count ? STOP_FULL : STOP_NONE;
}

// ---- the batch ----------------------------------------------------------------------------------

bool forwarder_confirms(struct node *node, const struct leading *leading, const struct task *task)
{
    const struct op *op = &task->poll.op;

    if (op->method == METHOD_GET || op->origin.kind != ORIGIN_PEER ||
        clocks_heard(node, op->origin.peer, leading->led_us))
        return true;
    clocks_ask(node, op->origin.peer, leading->led_us);
    node->conditional->awaits_forwarder = true;
    return false;
}

static enum evaluation_stop task_evaluate(struct node *node, struct evaluation *run,
                                          struct task *task)
{
    struct leading *leading = batch_term(node, run->batch);
    const struct request *request = task_request(task);
    struct op *op = &task->poll.op;
    const char *text;
    int err;

    check(!task->held.size && !task->dot.counter);
    // A fence waits for numbered proposals, and this one has no number yet.
    if (run->work_bytes >= node_limit(node, WORK_BYTES_MAX) ||
        (premise_is_fence(request->premise) && !run->state.is_confirmed))
        return STOP_FULL;
    if (task_drop_abandoned(node, task))
        return STOP_NONE;
    if (!forwarder_confirms(node, leading, task))
        return STOP_FORWARDER;
    err = premise_refusal(node, leading, request, &text);
    if (err)
        task_reply_error(node, task, err, text);
    else if (op->method == METHOD_GET)
        read_execute(node, run, task);
    else
        return write_execute(node, run, task);
    return STOP_NONE;
}

static void proposal_make(struct node *node, const struct evaluation *run)
{
    const struct object *last = &run->state.object;
    struct delta delta = {last->versions, last->count, last->rest, .dots = run->dots};
    struct batch *batch = run->batch;

    check(clock_contains(&delta.dots, batch->dot) && clock_covers(&delta.context, &delta.dots));
    batch->proposal.size = 0;
    written_encode(&(struct written){run->key->bucket, run->key->key, delta}, &batch->proposal);
    op_account(node, &batch->poll.op, batch->proposal.size);
}

enum evaluation_stop evaluate(struct node *node, struct batch *batch, const struct basis *basis)
{
    struct evaluation run = {batch, &batch->poll.key, *basis, clock_in(&node->arena), 0};
    enum evaluation_stop stop = STOP_NONE;

    check(!batch_has_proposal(batch) && batch_term(node, batch)->phase == TERM_LEADS);
    for (struct task *task = batch_first(batch), *next; task && !stop; task = next) {
        next = task_next(task);
        stop = task_evaluate(node, &run, task);
    }
    if (run.dots.count)
        proposal_make(node, &run);
    return stop;
}
