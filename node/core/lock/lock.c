// SPDX-License-Identifier: Apache-2.0
// A Redis command may need several requests: it reads and then writes, or it writes several records
// of one key. All writes of a key go to its leader (first.c), so a readers-writer lock there
// makes such a command atomic.
//
//     exclusive   a command that writes in several requests
//     shared      a read of several records, a plain expire, and a plain write that has to wait
//      reader      a read that must see one state of its keys. It excludes all but other reads.
//      joint       a program. It excludes all but other programs, which the leader orders itself.
//
// A plain write changes one record in one step, so it needs no claim unless an exclusive one
// exists. The first request of a command acquires the lock and the last one releases it, which
// costs no extra round trip. The lock passes on as soon as the local replica has applied the last
// write, before that write is durable, so a hot key is not limited by the rate of disk syncs.
//
// The lock orders commands while no fault occurs, and no data depends on it. It is not replicated,
// each side of a partition has its own, and it expires when its holder goes quiet. A command that
// has lost its lock acquires it again and continues. Its deletes carry the causal context of its
// reads and its conditions are judged by the shard's leader, so it destroys nothing unseen.
//
// A lock set holds several keys of one shard for a block or script. One request claims them in the
// order of their names, as RENAME does, so none deadlock. Requests with the set's id run under
// it and keep all of it alive, and their own releases have no effect. If the set is lost, they lock
// their keys as they would outside a block.
//
// The requests of a guarded set fail instead, and nothing can bring a lost set back. A block across
// hash tags acquires its sets within terms (conditional/term.c), and its programs run only if no
// other node has led since. Such a block is therefore isolated under all faults, although its locks
// are not replicated. tests/model/block_locks.py models that.
//
// In a bucket that locks records, the lock only queues the competitors for a compare-and-set at the
// shard's leader. Only reads acquire it, their wait is limited, and writes never wait. An update
// waits too, or it could starve the holder, but passes the lock on as it joins a batch.
#include "node/core/lock/lock.h"

#include "node/core/bucket/locality.h"
#include "node/core/conditional/api.h"
#include "node/core/lock/claim.h"
#include "node/core/lock/state.h"
#include "node/core/relay/lease.h"
#include "node/core/relay/transition.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/queue.h"
#include "node/core/runtime/reply.h"
#include "node/core/time/api.h"
#include "node/data/hash.h"
#include "node/data/program.h"

enum {
    RECORD_WAIT_US = 2000000, // after which a request for a record's lock fails with ERR_CONFLICT
    URGENT_WAIT_US = 3500000, // the same for an urgent one, which must outlast the holder
    // A request's age before the first heartbeat; with UPKEEP_US, well below FORWARD_SILENT_US.
    HEARTBEAT_US = 50000,
    TERM_POLL_US = 500,
    PROGRESS_US = 250000, // a lock set that has started a request this recently is making progress
    PROLONG_US = 1200000, // a request behind a lock set then gets more time if it has less left
};

static struct slice set_groups(const struct request *request)
{
    return request_is_program(request) ? program_of(request).groups : request->write.value;
}

static struct claim *claim_new(struct node *node, const struct request *request,
                               const struct key *key, uint64_t name)
{
    const struct key_lock *lock = table_find(&node->locks->keys, key->low);
    struct claim *claim = claim_begin(node, key->shard, name);

    if (request->lock.is_guarded)
        set_guard(node, claim);
    claim->is_of_record = bucket_class_of(key->bucket)->locks_records;
    claim->is_joint = request_is_program(request);
    claim->is_reader = request->lock.mode == LOCK_SHARED && !claim->is_joint &&
                       (request->lock.is_guarded || (lock && lock->company == COMPANY_READERS &&
                                                     !method_writes(request->method)));
    claim->is_exclusive =
        request->lock.mode >= LOCK_EXCLUSIVE || claim->is_joint || claim->is_reader;
    claim->is_for_program = request->lock.is_set && request->lock.mode == LOCK_JOINT;
    claim->is_urgent = request->lock.is_urgent;
    if (request->lock.is_set || claim->is_joint) {
        set_reserve(node, claim, (uint32_t)(set_groups(request).size / sizeof(uint64_t)));
    } else {
        claim_enqueue(node, claim, claim->is_of_record ? line_of(key) : key->low);
    }
    return claim;
}

// ---- requests -----------------------------------------------------------------------------------

// A claim keeps its name when it moves to another leader.
static uint64_t claim_name(const struct node *node, const struct origin *origin,
                           const struct request *request, uint64_t group)
{
    uint64_t parts[] = {origin->peer ? origin->peer : node->settings.self.id, request->lock.id,
                        group};

    return request->lock.id ? hash_64(slice_of(parts, sizeof parts)) | 1 : 0;
}

static bool needs_claim(const struct node *node, const struct request *request,
                        const struct key *key)
{
    const struct key_lock *lock = table_find(&node->locks->keys, key->low);

    if (!bucket_class_of(key->bucket)->is_lockable)
        return false;
    return request->lock.mode || request->method == METHOD_EXPIRE ||
           request_write(request)->condition ||
           (lock && lock->exclusive && method_writes(request->method));
}

static void claim_enter(struct node *node, struct claim *claim, struct origin *origin,
                        const struct request *request)
{
    uint64_t due_us = node->now_us + (uint64_t)request->timeout_ms * 1000 + IDLE_US;

    origin->claim = claim->op.id;
    origin->is_applied = false;
    claim->peer = origin->peer;
    claim->pending += 1;
    claim->open += 1;
    if (claim->members && !claim->is_joint && (!request->lock.is_bare || claim->is_for_program))
        claim->busy_until_us = node->now_us + PROGRESS_US;
    if (program_is_in_parts(request) || (request->lock.is_guarded && request->lock.is_set))
        claim->busy_until_us = due_us;
    if (claim->members && !claim->is_joint)
        claim->is_released |= request->lock.is_set && request->lock.releases;
    else
        claim->is_released = !claim->name || request->lock.releases;
    if (request->lock.is_bare && (!claim->members || request->lock.is_guarded))
        claim->lease_us = due_us;
    if (due_us > claim->op.deadline.item.key)
        op_expire_at(node, &claim->op, due_us);
}

// All writes of a command use one instant. Otherwise the fields of one HSET could fall on both
// sides of the key's expiry, and one EXPIRE could give each field another deadline. What a read has
// found expired must stay expired for the writes that follow it.
static void time_share(struct node *node, struct claim *claim, const struct request *request,
                       struct lock_time *time)
{
    if (!method_writes(request->method) || clocks_wait(node)) {
        claim->time.expiry_ms = 0;
        return;
    }
    if (!claim->time.expiry_ms)
        claim->time.expiry_ms = time->expiry_ms;
    if (!claim->time.begin_ms || claim->op.started_us < node->resumed_us)
        claim->time.begin_ms = time->begin_ms;
    *time = claim->time;
}

uint64_t locks_expiry_ms(const struct node *node)
{
    uint64_t oldest_ms = node->expiry_ms;
    const struct claim *claim;
    size_t at = 0;

    while ((claim = table_next(&node->locks->claims, &at))) {
        if (claim->time.expiry_ms && claim->time.expiry_ms < oldest_ms)
            oldest_ms = claim->time.expiry_ms;
    }
    return oldest_ms;
}

// Any unanswered request makes this node look stuck, whatever its bucket. Feeds are the exception.
static bool needs_heartbeat(const struct node *node, const struct op *op)
{
    return op->origin.kind == ORIGIN_PEER && op_age_us(node, op) >= HEARTBEAT_US &&
           op->form->kind != OP_CHANGES && op->form->kind != OP_FED;
}

static void claim_prolong(struct node *node, struct claim *claim)
{
    for (const struct waiter *turn = claim->op.waiters.first; turn; turn = turn->next) {
        struct op *op = turn->op;
        const struct request *request = &((struct parked *)op)->request;

        // A RENAME that waits for its second lock would outlast the lease of its first.
        if (op_left_us(node, op) < PROLONG_US &&
            !(request->lock.is_bare && request->is_continued && !claim->is_for_program))
            wait_prolong(node, op, request);
        if (op->deadline.item.key + IDLE_US > claim->op.deadline.item.key)
            op_expire_at(node, &claim->op, op->deadline.item.key + IDLE_US);
    }
}

// A block can take longer than the timeout of the requests that wait for it. They keep their places
// while any lock set makes progress, because the set ahead of them may itself wait for another.
// A region's set always keeps its place, or its program would run without it.
static void claims_prolong(struct node *node)
{
    size_t count;
    const uint64_t *ids = ops_of(node, OP_LOCK, &count);
    bool has_progress = false;

    for (size_t i = 0; i < count; i++) {
        const struct claim *claim = (struct claim *)op_find(node, ids[i]);

        has_progress |= claim->busy_until_us > node->now_us ||
                        (claim->is_for_program && claim->op.waiters.first);
    }
    for (size_t i = 0; has_progress && i < count; i++) {
        struct claim *claim = (struct claim *)op_find(node, ids[i]);

        if (claim->members || claim->lock->sets)
            claim_prolong(node, claim);
    }
}

// A node that hears nothing while its request waits would take this owner for stuck and send the
// key's next commands to the second owner, past the lock. Any message prevents that, and clocks_ask
// sends at most one to each node.
void locks_upkeep(struct node *node)
{
    const struct op *op;
    uint64_t *peers;
    size_t count = 0;
    size_t at = 0;

    if (!node->serves_locks)
        return;
    claims_prolong(node);
    peers = arena_alloc(&node->arena, (node->ops.count + 1) * sizeof *peers);
    while ((op = table_next(&node->ops, &at))) {
        if (needs_heartbeat(node, op))
            peers[count++] = op->origin.peer;
    }
    ids_sort(peers, count, sizeof *peers);
    for (size_t i = 0; i < count; i++)
        clocks_ask(node, peers[i], node->now_us);
}

void lock_keep(struct node *node, const struct origin *origin, const struct request *request,
               uint64_t group)
{
    uint64_t name = claim_name(node, origin, request, group);
    struct claim *claim = name ? holder_of(table_find(&node->locks->claims, name)) : NULL;

    if (origin->kind == ORIGIN_NONE || !bucket_class_of(request->bucket)->is_lockable)
        return;
    node->serves_locks = true;
    if (claim && claim->op.deadline.item.key < node->now_us + IDLE_US)
        op_expire_at(node, &claim->op, node->now_us + IDLE_US);
}

bool lock_applies(const struct node *node, const struct request *request)
{
    return request->lock.mode || node->locks->keys.count || request->method == METHOD_EXPIRE ||
           request_write(request)->condition || request_is_program(request);
}

// Finds or creates the claim of a request that has just arrived. NULL if it gets none.
static struct claim *record_claim(struct node *node, struct origin *origin,
                                  const struct request *request, const struct key *key)
{
    uint64_t name = claim_name(node, origin, request, line_of(key));
    struct claim *claim = name ? table_find(&node->locks->claims, name) : NULL;
    bool is_taken = table_find(&node->locks->keys, line_of(key));
    bool acquires = request->method == METHOD_GET
                        ? !request->lock.is_bare && (request->lock.mode != LOCK_TRY || !is_taken)
                        : request_write(request)->is_update && is_taken;

    if (!claim && acquires) {
        claim = claim_new(node, request, key, name);
        if (!claim->is_granted)
            op_look_at(node, &claim->op,
                       node->now_us + (claim->is_urgent ? URGENT_WAIT_US : RECORD_WAIT_US));
    }
    if (claim)
        claim_enter(node, claim, origin, request);
    return claim;
}

static bool record_admit(struct node *node, struct origin *origin, const struct request *request,
                         const struct key *key)
{
    struct claim *claim = (struct claim *)op_find(node, origin->claim); // if it starts again
    bool is_update = request_write(request)->is_update;

    if (!claim)
        claim = record_claim(node, origin, request, key);
    if (request->lock.is_bare) {
        reply_send(node, origin, reply_new(node, request->method));
    } else if (claim && claim->is_granted) {
        if (is_update && !origin->is_applied)
            origin_applied(node, origin);
        return true;
    } else if (is_update ? !claim : request->method != METHOD_GET) {
        return true;
    } else if (claim) {
        node->serves_locks = true;
        park_in(node, origin, request, &claim->op.waiters);
    } else {
        reply_error(node, origin, request->method, ERR_CONFLICT, record_is_locked);
    }
    return false;
}

// Claims the set's next keys until one of them must wait. Returns whether all have been granted.
static bool set_extend(struct node *node, struct claim *set, const struct origin *origin,
                       const struct request *request)
{
    struct slice groups = set_groups(request);

    while (!set->member_count || set->members[set->member_count - 1].is_granted) {
        size_t at = set->member_count * sizeof(uint64_t);
        struct claim *member = &set->members[set->member_count];
        uint64_t group, name;

        if (set->member_count == set->key_count || at >= groups.size)
            return true;
        group = bytes_u64(groups.data + at);
        name = set->is_joint ? 0 : claim_name(node, origin, request, group);
        set->member_count += 1;
        // Two keys can have one hash, and the set must not wait for itself.
        member->is_granted = table_find(&node->locks->claims, name);
        if (member->is_granted)
            continue;
        member_enqueue(node, set, name, group);
    }
    return false;
}

// Returns false if the request has failed, or waits for a term to begin.
static bool term_admit(struct node *node, const struct origin *origin,
                       const struct request *request, uint32_t shard, struct term *out)
{
    const char *text = NULL;
    int err = term_require(node, shard, out, &text);

    if (err == ERR_AGAIN)
        park_for(node, origin, request, TERM_POLL_US + (node->now_us - origin->since_us) / 4);
    else if (err)
        reply_error(node, origin, request->method, err, text);
    return !err;
}

// Acquires or releases a lock set, or only keeps it alive if the request has no keys.
static void set_admit(struct node *node, struct origin *origin, const struct request *request,
                      const struct key *key)
{
    uint64_t name = claim_name(node, origin, request, ~key->low);
    struct claim *set = table_find(&node->locks->claims, name);
    bool acquires = request->write.value.size;
    struct term term = {0};

    if (request_locks_at_leader(request) && !term_admit(node, origin, request, key->shard, &term))
        return;
    if (!set && acquires)
        set = claim_new(node, request, key, name);
    if (set && origin->claim != set->op.id)
        claim_enter(node, set, origin, request);
    if (acquires && set->is_released) {
        reply_error(node, origin, request->method, ERR_UNAVAILABLE,
                    "the wait for the keys' locks was interrupted: nothing was done");
    } else if (!acquires || set_extend(node, set, origin, request)) {
        if (acquires && !set->term.number)
            set->term = term;
        reply_send(node, origin, reply_new(node, request->method));
    } else if (request->lock.tries) {
        set->is_released = true;
        reply_error(node, origin, request->method, ERR_CONFLICT, "the keys are locked");
    } else {
        park_in(node, origin, request, &set->op.waiters);
    }
    if (set && request->lock.releases)
        queue_wake(node, &set->op.waiters, 0, NULL);
}

// For a request under a guarded set. A program needs a term, in which the set is checked here;
// conditional/execute.c checks the later ones.
static bool guard_admit(struct node *node, const struct origin *origin,
                        const struct request *request, const struct key *key)
{
    uint64_t name = claim_name(node, origin, request, request->lock.is_set ? ~key->low : key->low);
    struct claim *set = holder_of(table_find(&node->locks->claims, name));

    if (set && set->term.number && request_is_program(request) &&
        !term_admit(node, origin, request, key->shard, &(struct term){0}))
        return false;
    if (set && term_is_unbroken(node, key->shard, &set->term))
        return true;
    reply_error(node, origin, request->method, ERR_UNAVAILABLE, LOCK_LOST_TEXT);
    return false;
}

// A program claims its keys like a lock set, unless it runs under the set of a block.
static bool is_joint(const struct node *node, const struct origin *origin,
                     const struct request *request, const struct key *key)
{
    const struct claim *claim = (struct claim *)op_find(node, origin->claim);

    return claim ? claim->is_joint
                 : !table_find(&node->locks->claims, claim_name(node, origin, request, key->low));
}

static bool joint_admit(struct node *node, struct origin *origin, const struct request *request,
                        const struct key *key)
{
    struct claim *set = (struct claim *)op_find(node, origin->claim); // if it starts again

    if (!set) {
        set = claim_new(node, request, key, 0);
        claim_enter(node, set, origin, request);
    }
    if (set_extend(node, set, origin, request))
        return true;
    park_in(node, origin, request, &set->op.waiters);
    return false;
}

static void deleted_note(struct node *node, struct claim *claim, const struct key *key)
{
    claim->deleted = op_copy_key(node, &claim->op, key);
    if (claim->set) // only a registered operation returns its memory
        claim->set->op.memory += claim->op.memory;
}

// Each command of a block has its own instant (time_share). That lasts until the next command
// arrives, because a request that has to wait starts again after the command's last one.
static void command_enter(struct node *node, struct claim *claim, struct origin *origin,
                          const struct request *request)
{
    claim_enter(node, holder_of(claim), origin, request);
    if (!claim->set || request->lock.is_bare)
        return;
    if (claim->awaits_command)
        claim->time = (struct lock_time){0};
    claim->awaits_command = request->lock.releases;
}

bool lock_admit(struct node *node, struct origin *origin, const struct request *request,
                const struct key *key, struct lock_time *time)
{
    struct claim *claim = (struct claim *)op_find(node, origin->claim); // if it starts again
    bool only_releases = request->lock.is_bare && request->lock.releases;
    uint64_t name;

    if (request->lock.is_guarded && !(request->lock.is_set && request->write.value.size) &&
        !guard_admit(node, origin, request, key))
        return false;
    if (request->lock.is_set) {
        set_admit(node, origin, request, key);
        return false;
    }
    if (request_is_program(request) && is_joint(node, origin, request, key))
        return joint_admit(node, origin, request, key);
    if (request->lock.mode && bucket_class_of(key->bucket)->locks_records)
        return record_admit(node, origin, request, key);
    if (!claim && !needs_claim(node, request, key))
        return true;
    if (!claim) {
        name = claim_name(node, origin, request, key->low);
        claim = name ? table_find(&node->locks->claims, name) : NULL;
        if (!claim && !only_releases)
            claim = claim_new(node, request, key, name);
        if (claim)
            command_enter(node, claim, origin, request);
    } else if (claim->members) {
        claim = table_find(&node->locks->claims, claim_name(node, origin, request, key->low));
        check(claim && claim->set);
    }
    if (only_releases || (claim->is_granted && request->lock.is_bare)) {
        reply_send(node, origin, reply_new(node, request->method));
        return false;
    }
    if (!claim->is_granted) {
        park_in(node, origin, request, &holder_of(claim)->op.waiters);
        return false;
    }
    if (claim->is_exclusive)
        time_share(node, claim, request, time);
    if (request->method == METHOD_DELETE && !claim->is_released && !key_is_named(&claim->deleted))
        deleted_note(node, claim, key);
    return true;
}

void lock_set_scope(struct node *node, const struct origin *origin, const struct request *request,
                    uint32_t shard)
{
    struct claim *claim = (struct claim *)op_find(node, origin->claim);

    if (!claim)
        return;
    claim->ranks = locality_of(node, request, shard).first;
    claim->is_portable = transition_concerns(node, request, shard);
}
