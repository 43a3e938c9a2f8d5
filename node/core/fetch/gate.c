// SPDX-License-Identifier: Apache-2.0
// A request or message whose pages are not cached waits here, before its handler has seen it. The
// handlers therefore know nothing of the disk. The wait changes the order of events within limits:
//
// - Requests for one key, or one group of a typed bucket, keep their order. Pipelining clients and
//   the locks of Redis keys rely on that. Only plain reads may overtake each other.
// - A Redis command keeps its key's lock while one of its requests waits.
// - A request waits as a parked operation, so its deadline, cancellation and memory are handled as
//   in any other wait.
// - A message waits as if the network had delayed it, which the protocols tolerate. It is handled
//   before any change of its sender's link, and is lost if it has waited for so long that the
//   retirement of actors would no longer reckon with it.
//
// Waiting is never needed for a correct result. What has waited ROUNDS_MAX times, or finds the
// gate full, proceeds and blocks the loop. The requests of a group wait in batches that share these
// rounds, so a request waits for at most two batches, however long the queue is.
//
// A write from another region that expects no answer also waits here if the store has no room.
// Its coordinator would not send it again, so anti-entropy would have to fetch it across the WAN.
#include "node/core/fetch/api.h"

#include "base/check.h"
#include "node/core/admin/api.h"
#include "node/core/feed/api.h"
#include "node/core/lock/lock.h"
#include "node/core/repair/api.h"
#include "node/core/replica/replica.h"
#include "node/core/runtime/machine.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/shard/copies.h"
#include "node/core/types/api.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/message.h"
#include "node/data/plain_commit.h"
#include "node/data/program.h"

#include <stdlib.h>
#include <sys/queue.h>

enum {
    ROUNDS_MAX = 8,        // one for each level of the tree, for a large value and for a block
    MESSAGE_COST = 512,    // bytes beside its own: not sizeof, so that every build decides the same
    MEMORY_SHARE = 2,      // messages wait only while less than this part of the memory is in use
    COOL_DOWN_SHARE = 8,   // a message may wait for this part of `repair_cool_down_us`
    ROOM_MEMORY_SHARE = 8, // as MEMORY_SHARE, for writes that wait for room
    ROOM_LOOK_US = 5000,
    ROOM_WAIT_US = 500000 // after that, anti-entropy fetches the write anyway
};

// A copy of a message that outlives its event, for the kinds that message_fetch knows.
struct kept_message {
    struct message message; // its slices and pointers are void
    struct buffer bytes;    // what they referred to
};

// A page that was received still has its bytes in `payload`.
static void message_keep(const struct message *message, struct kept_message *out)
{
    *out = (struct kept_message){.message = *message};
    buffer_reserve(&out->bytes, 1);
    buffer_add_slice(&out->bytes, message->payload);
    if (message_has(message, BODY_REPLICA)) {
        buffer_add_slice(&out->bytes, message->replica.bucket);
        buffer_add_slice(&out->bytes, message->replica.key);
        buffer_add_slice(&out->bytes, message->replica.after);
        for (uint32_t i = 0; i < message->replica.relay_count; i++)
            buffer_add_u64(&out->bytes, message->replica.relay_to[i]);
    }
    if (message->kind == MESSAGE_APPLY)
        delta_encode(&message->replica.delta, &out->bytes);
    else if (message->kind == MESSAGE_SYNC)
        need_encode_sync(message->need, &out->bytes);
    else if (message->kind == MESSAGE_FILL)
        need_encode_fill(message->need, &out->bytes);
}

static const struct need *need_restore(enum message_kind kind, struct reader *reader,
                                       struct arena *arena)
{
    struct need *need = arena_new(arena, sizeof *need);

    check((kind == MESSAGE_SYNC ? need_decode_sync : need_decode_fill)(reader, arena, need) == 0);
    return need;
}

static const struct page *page_restore(struct slice encoded, struct arena *arena)
{
    struct page *page = arena_new(arena, sizeof *page);
    struct reader reader = reader_of(encoded);

    check(page_decode(&reader, arena, page) == 0);
    return page;
}

// The message, wholly in the arena.
static const struct message *message_restore(const struct kept_message *kept, struct arena *arena)
{
    struct reader reader = reader_of(arena_copy(arena, buffer_slice(&kept->bytes)));
    struct message *message = arena_alloc(arena, sizeof *message);

    *message = kept->message;
    message->payload = reader_slice(&reader, message->payload.size);
    if (message_has(message, BODY_REPLICA)) {
        struct replica_params *replica = &message->replica;
        uint64_t *relay_to = arena_alloc(arena, (replica->relay_count + 1) * sizeof *relay_to);

        replica->bucket = reader_slice(&reader, replica->bucket.size);
        replica->key = reader_slice(&reader, replica->key.size);
        replica->after = reader_slice(&reader, replica->after.size);
        for (uint32_t i = 0; i < replica->relay_count; i++)
            relay_to[i] = reader_u64(&reader);
        replica->relay_to = relay_to;
    }
    if (message->kind == MESSAGE_APPLY)
        check(delta_decode(&reader, arena, &message->replica.delta) == 0);
    if (message_has(message, BODY_NEED))
        message->need = need_restore(message->kind, &reader, arena);
    if (message_has(message, BODY_PAGE) && message->page)
        message->page = page_restore(message->payload, arena);
    return message;
}

// One message, or the requests for one group, of which the first batch waits for the ticket.
struct hold {
    struct heap_item item; // first; by ticket
    uint32_t rounds;
    // requests
    struct wait_queue requests;
    uint64_t batch_last; // the operation id of the last request that shares the current rounds
    uint64_t group;      // the low half of their keys' hashes
    bool has_key;        // false for a scan or a listing
    bool has_writes;     // some request was more than a plain read
    // a message
    uint64_t from; // 0: these are requests
    uint64_t since_us;
    bool awaits_room; // and no ticket; it is lost if its link changes
    struct kept_message kept;
    TAILQ_ENTRY(hold) entry;
};

struct gate {
    struct heap holds;
    struct table groups;         // low half of a key's hash -> struct hold
    TAILQ_HEAD(, hold) messages; // in the order of arrival
    uint64_t room_look_us;       // UINT64_MAX: no message awaits room
};

void gate_new(struct node *node)
{
    node->gate = memory_new(sizeof *node->gate);
    TAILQ_INIT(&node->gate->messages);
    node->gate->room_look_us = UINT64_MAX;
}

// ---- what will be read --------------------------------------------------------------------------

// request_fetch and message_fetch start to load the pages, and return a ticket as store_fetch_key
// does. They accept input that the handler will refuse.

static uint32_t items_max(const struct request *request)
{
    return request->list.items_max && request->list.items_max < SCAN_ITEMS_MAX
               ? request->list.items_max
               : SCAN_ITEMS_MAX;
}

// A Redis key without this record may be of another type, which its other records show.
static uint64_t key_fetch(struct node *node, const struct key *key)
{
    size_t bytes;
    uint64_t ticket = store_fetch_key(node->store, key, &bytes);

    if (record_is_member(key->bucket, key->key)) {
        struct key lifetime = lifetime_key(&node->arena, key);

        ticket = ticket_join(ticket, store_fetch_key(node->store, &lifetime, &(size_t){0}));
    }
    return ticket || bytes || !bucket_class_of(key->bucket)->has_kinds
               ? ticket
               : store_fetch_glance(node->store, key);
}

static uint64_t group_fetch(struct node *node, const struct request *request, const struct key *key)
{
    struct range range = {.items_max = items_max(request),
                          .has_after = request->list.after.size == TREE_KEY_SIZE};

    if (request_is_ordered(request))
        return ordered_fetch_request(node, request, key, range.items_max);
    if (range.has_after)
        memcpy(range.after, request->list.after.data, TREE_KEY_SIZE);
    return request->list.counts ? store_fetch_tally(node->store, key)
                                : range_fetch(node, key, &range);
}

// A shard begins at the same tree key whichever number of shards the client counts with.
static uint64_t scan_fetch(struct node *node, const struct request *request)
{
    uint32_t shards = node->topology->shards;
    struct store_scan scan = {
        .shard = request->list.shard, .items_max = items_max(request), .bytes_max = SCAN_BYTES_MAX};
    uint8_t last[TREE_KEY_SIZE];

    if (request->list.after.size == TREE_KEY_SIZE) {
        scan.after = request->list.after.data;
        scan.shard = key_tree_shard(scan.after, shards);
        key_shard_last(scan.shard, shards, last);
        if (memcmp(scan.after, last, TREE_KEY_SIZE) == 0)
            scan.shard = key_shard_behind(scan.shard, shards);
    }
    return scan.shard < shards && node_holds(node, scan.shard)
               ? store_fetch_scan(node->store, &scan, NULL)
               : 0;
}

static uint64_t keys_fetch(struct node *node, const struct request *request)
{
    const struct store_list list = {.seed = node->topology->seed,
                                    .bucket = request->bucket,
                                    .prefix = request->list.prefix,
                                    .behind = request->list.behind,
                                    .after = request->list.after,
                                    .items_max = items_max(request)};

    if (request->list.after.size == TREE_KEY_SIZE) // there is no index
        return scan_fetch(node, request);
    if (list.bucket.size == 0 || list.bucket.size > BUCKET_SIZE_MAX ||
        list.prefix.size > KEY_SIZE_MAX || list.behind.size > KEY_SIZE_MAX ||
        list.after.size > STORE_PLACE_MAX)
        return 0;
    return store_fetch_list(node->store, &list, &node->arena);
}

// Only the beginning of each key is loaded. Reading further into a large key can block the loop.
static uint64_t program_fetch(struct node *node, struct slice groups)
{
    enum { FIRST_ITEMS = 64 };
    uint64_t ticket = 0;

    for (size_t at = 0; at < groups.size; at += sizeof(uint64_t)) {
        const struct key group = {.low = bytes_u64(groups.data + at)};
        const struct store_scan scan = {key_shard(&group, node->topology->shards), NULL,
                                        FIRST_ITEMS, SCAN_BYTES_MAX};

        ticket = ticket_join(ticket, store_fetch_scan(node->store, &scan, &group));
    }
    return ticket;
}

// The members that an open-ended commit deletes after its last record.
static uint64_t followers_fetch(struct node *node, const struct key *last)
{
    struct range followers = {.items_max = PLAIN_COMMIT_FOLLOWERS_MAX, .has_after = true};

    key_tree(last, followers.after);
    return range_fetch(node, last, &followers);
}

static uint64_t records_fetch(struct node *node, const struct request *request)
{
    struct request_records records = request_records(request);
    uint64_t ticket = 0;
    struct key key;

    while (request_records_next(&records) && !request_locate(node, &records.record, &key))
        ticket = ticket_join(ticket, key_fetch(node, &key));
    if (request_is_open_ended(request) && !request_locate(node, request, &key))
        ticket = ticket_join(ticket, followers_fetch(node, &key));
    return ticket;
}

// `key` is NULL for a scan, a listing or a count.
static uint64_t request_fetch(struct node *node, const struct request *request,
                              const struct key *key)
{
    if (!node->topology)
        return 0;
    if (request->method == METHOD_SIZES)
        return census_fetch(node, request);
    if (!key)
        return request->method == METHOD_KEYS ? keys_fetch(node, request)
                                              : scan_fetch(node, request);
    if (request_is_commit(request))
        return records_fetch(node, request);
    if (request_is_program(request))
        return program_fetch(node, program_of(request).groups);
    return request->method == METHOD_GROUP ? group_fetch(node, request, key) : key_fetch(node, key);
}

static uint64_t replica_fetch(struct node *node, const struct message *message)
{
    struct range range = {.items_max = message->replica.items_max,
                          .has_after = message->replica.after.size == TREE_KEY_SIZE,
                          .question = message->payload};
    struct key key;
    size_t bytes;

    if (message->replica.is_clock_only ||
        range_locate(node, message->replica.bucket, message->replica.key, message->replica.after,
                     &key))
        return 0;
    if (message->kind == MESSAGE_TALLY)
        return store_fetch_tally(node->store, &key);
    if (message->kind != MESSAGE_RANGE)
        return store_fetch_key(node->store, &key, &bytes);
    if (range.has_after)
        memcpy(range.after, message->replica.after.data, TREE_KEY_SIZE);
    return range.question.size ? ordered_fetch(node, &key, &range)
                               : range_fetch(node, &key, &range);
}

// A leader's message names its first record. That of a plain commit names the last record of the
// request, so any further ones are followers.
static uint64_t commit_fetch(struct node *node, const struct message *message)
{
    struct reader commit = reader_of(message->payload);
    struct written written;
    uint64_t ticket = 0;
    struct key key;

    for (uint32_t i = 0; written_next(&commit, &node->arena, &written); i++) {
        if (key_locate(node, written.bucket, written.key, &key))
            break;
        ticket = ticket_join(ticket, store_fetch_key(node->store, &key, &(size_t){0}));
        if (i && reader_left(&commit) && slice_equal(written.key, message->replica.key))
            return ticket_join(ticket, followers_fetch(node, &key));
    }
    return ticket;
}

// CONFIRM has many keys and never waits, so that the cached ones are answered at once (confirm.c).
static uint64_t message_fetch(struct node *node, uint64_t from, const struct message *message)
{
    switch (message->kind) {
    case MESSAGE_APPLY:
    case MESSAGE_READ:
    case MESSAGE_RANGE:
    case MESSAGE_TALLY:
        return node->topology ? replica_fetch(node, message) : 0;
    case MESSAGE_APPLY_ALL:
        return node->topology ? commit_fetch(node, message) : 0;
    case MESSAGE_SYNC:
    case MESSAGE_SYNCED:
    case MESSAGE_FILL:
    case MESSAGE_FILLED:
        return repair_fetch(node, from, message);
    case MESSAGE_FEED:
        return source_fetch(node, from, message);
    default:
        return 0;
    }
}

// ---- holds --------------------------------------------------------------------------------------

// NULL if the gate is full. A hold outlasts requests that time out, so it is counted by itself.
static struct hold *hold_new(struct node *node, uint64_t ticket)
{
    struct hold *hold;

    if (node->gated >= (size_t)node->settings.operations_max * OPS_PER_REQUEST)
        return NULL;
    hold = memory_new(sizeof *hold);
    heap_add(&node->gate->holds, &hold->item, ticket);
    node->gated += 1;
    return hold;
}

// Returns false if it is to wait no more.
static bool hold_extend(struct node *node, struct hold *hold, uint64_t ticket)
{
    if (!ticket || ++hold->rounds >= ROUNDS_MAX)
        return false;
    heap_remove(&node->gate->holds, &hold->item);
    heap_add(&node->gate->holds, &hold->item, ticket);
    return true;
}

static void hold_end(struct node *node, struct hold *hold)
{
    check(!queue_first(&hold->requests));
    heap_remove(&node->gate->holds, &hold->item);
    if (hold->has_key)
        table_remove(&node->gate->groups, hold->group);
    if (hold->from) {
        TAILQ_REMOVE(&node->gate->messages, hold, entry);
        node->memory -= MESSAGE_COST + hold->kept.bytes.size;
    }
    buffer_done(&hold->kept.bytes);
    free(hold);
    node->gated -= 1;
}

// The parked operations have been freed already.
void gate_done(struct node *node)
{
    struct hold *hold;

    while ((hold = (struct hold *)heap_first(&node->gate->holds))) {
        hold->requests = (struct wait_queue){0};
        hold_end(node, hold);
    }
    heap_done(&node->gate->holds);
    table_done(&node->gate->groups);
    free(node->gate);
}

// ---- requests -----------------------------------------------------------------------------------

static bool is_plain_read(const struct request *request)
{
    return !method_writes(request->method) && !request->lock.mode;
}

bool gate_holds_request(struct node *node, const struct origin *origin,
                        const struct request *request, const struct key *key)
{
    struct hold *hold = key ? table_find(&node->gate->groups, key->low) : NULL;
    uint64_t ticket = request->lock.is_bare ? 0 : request_fetch(node, request, key);

    if (!ticket && (!hold || (!hold->has_writes && is_plain_read(request))))
        return false;
    if (!hold)
        hold = hold_new(node, ticket);
    if (!hold)
        return false;
    if (key && !hold->has_key) {
        hold->has_key = true;
        hold->group = key->low;
        table_set(&node->gate->groups, key->low, hold);
    }
    hold->has_writes |= !is_plain_read(request);
    node->counts.disk_waits += 1;
    if (key)
        lock_keep(node, origin, request, key->low);
    park_in(node, origin, request, &hold->requests);
    return true;
}

void gate_upkeep(struct node *node)
{
    const struct hold *hold;
    size_t at = 0;

    while ((hold = table_next(&node->gate->groups, &at))) {
        const struct parked *parked = (struct parked *)queue_first(&hold->requests);

        for (; parked; parked = (struct parked *)queue_next(&parked->turn))
            lock_keep(node, &parked->op.origin, &parked->request, hold->group);
    }
}

bool gate_lets_get(struct node *node, const struct key *key)
{
    const struct hold *hold = table_find(&node->gate->groups, key->low);

    return (!hold || !hold->has_writes) && key_fetch(node, key) == 0;
}

// The number of shards may have changed, so the key is located again.
static uint64_t parked_fetch(struct node *node, const struct hold *hold,
                             const struct request *request)
{
    struct key key;

    if (!hold->has_key)
        return request_fetch(node, request, NULL);
    if (request->lock.is_bare || request_locate(node, request, &key))
        return 0;
    return request_fetch(node, request, &key);
}

// Returns false if the first request may proceed. Otherwise the pages of its whole batch are loaded
// together, because one read after the other would take longer than the requests' timeouts.
static bool batch_waits(struct node *node, struct hold *hold, const struct parked *first)
{
    const struct parked *parked = first;
    uint64_t ticket;

    if (first->op.id > hold->batch_last) {
        hold->batch_last = queue_last(&hold->requests)->id;
        hold->rounds = 0;
    }
    ticket = hold->rounds < ROUNDS_MAX ? parked_fetch(node, hold, &first->request) : 0;
    while (ticket && (parked = (struct parked *)queue_next(&parked->turn)) &&
           parked->op.id <= hold->batch_last)
        ticket = ticket_join(ticket, parked_fetch(node, hold, &parked->request));
    return hold_extend(node, hold, ticket);
}

// A conditional write that was cancelled must not reach the leader by way of another node.
static void requests_release(struct node *node, struct hold *hold)
{
    struct parked *parked;

    while ((parked = (struct parked *)queue_first(&hold->requests))) {
        if (parked->op.origin.kind == ORIGIN_NONE && request_is_led(&parked->request)) {
            op_end(node, &parked->op);
            continue;
        }
        if (batch_waits(node, hold, parked))
            return;
        queue_remove(&parked->turn);
        op_wake(node, &parked->op, 0, NULL);
    }
    hold_end(node, hold);
}

// ---- messages -----------------------------------------------------------------------------------

// NULL if the gate is full.
static struct hold *message_hold(struct node *node, uint64_t from, const struct message *message,
                                 uint64_t ticket)
{
    struct hold *hold = hold_new(node, ticket);

    if (!hold)
        return NULL;
    hold->from = from;
    hold->since_us = node->now_us;
    message_keep(message, &hold->kept);
    TAILQ_INSERT_TAIL(&node->gate->messages, hold, entry);
    node->memory += MESSAGE_COST + hold->kept.bytes.size;
    return hold;
}

bool gate_holds_message(struct node *node, uint64_t from, const struct message *message)
{
    bool has_room = node->memory < node->settings.memory_max / MEMORY_SHARE;
    uint64_t ticket = message_fetch(node, from, message);

    if (!ticket || !has_room || !message_hold(node, from, message, ticket))
        return false;
    node->counts.disk_waits += 1;
    return true;
}

// NULL if the message is lost, or waits again.
static const struct message *message_release(struct node *node, struct hold *hold, bool may_wait)
{
    const struct message *message = NULL;

    if (!hold->awaits_room &&
        node->now_us - hold->since_us <= node->settings.repair_cool_down_us / COOL_DOWN_SHARE)
        message = message_restore(&hold->kept, &node->arena);
    if (message && may_wait && hold_extend(node, hold, message_fetch(node, hold->from, message)))
        return NULL;
    hold_end(node, hold);
    return message;
}

const struct message *gate_next_of(struct node *node, uint64_t from)
{
    const struct message *message = NULL;
    struct hold *next = TAILQ_FIRST(&node->gate->messages);

    while (next && !message) {
        struct hold *hold = next;

        next = TAILQ_NEXT(hold, entry);
        if (hold->from == from)
            message = message_release(node, hold, false);
    }
    return message;
}

const struct message *gate_next(struct node *node, uint64_t *out_from)
{
    uint64_t fetched = store_fetched(node->store);
    const struct message *message = NULL;
    struct hold *hold;

    while (!message && (hold = (struct hold *)heap_first(&node->gate->holds)) &&
           hold->item.key <= fetched) {
        *out_from = hold->from;
        if (hold->from)
            message = message_release(node, hold, true);
        else
            requests_release(node, hold);
    }
    return message;
}

// ---- writes that wait for room ------------------------------------------------------------------

void gate_keep_write(struct node *node, uint64_t from, const struct message *message)
{
    uint64_t coordinator = message->replica.coordinator ? message->replica.coordinator : from;
    bool is_repair = message->kind == MESSAGE_APPLY && !message->replica.delta.dots.count;
    struct message kept = *message;
    struct hold *hold;

    if (message->op || is_repair || !member_is_remote(node, coordinator) ||
        node->memory >= node->settings.memory_max / ROOM_MEMORY_SHARE)
        return;
    kept.replica.relay_count = 0; // it has been passed on
    hold = message_hold(node, from, &kept, UINT64_MAX);
    if (!hold)
        return;
    hold->awaits_room = true;
    if (node->gate->room_look_us == UINT64_MAX)
        node->gate->room_look_us = node->now_us + ROOM_LOOK_US;
}

uint64_t gate_deadline(const struct node *node)
{
    return node->gate->room_look_us;
}

void gate_tick(struct node *node)
{
    struct gate *gate = node->gate;
    struct hold *next = TAILQ_FIRST(&gate->messages);

    if (node->now_us < gate->room_look_us)
        return;
    gate->room_look_us = node->now_us + ROOM_LOOK_US;
    while (next) {
        struct hold *hold = next;

        next = TAILQ_NEXT(hold, entry);
        if (!hold->awaits_room)
            continue;
        if (node->now_us - hold->since_us <= ROOM_WAIT_US &&
            replica_apply(node, hold->from, message_restore(&hold->kept, &node->arena)) ==
                ERR_OVERLOADED)
            return;
        hold_end(node, hold);
    }
    gate->room_look_us = UINT64_MAX;
}
