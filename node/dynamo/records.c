// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/records.h"

#include "base/arena.h"
#include "base/array.h"
#include "base/check.h"
#include "base/err.h"
#include "base/rng.h"
#include "base/text.h"
#include "node/data/advice.h"
#include "node/data/group.h"
#include "node/data/typed.h"

#include <stdlib.h>

enum {
    TIMEOUT_MS = 5000,     // an SDK repeats what fails: an answer that comes late is better
    SIZE_TIMEOUT_MS = 500, // then slow members are left out of a size
    RECORD_BYTES = 100,    // of a record in an answer, beside its value
    RECORDS_FIRST = 64,    // of an answer that grows
    TICK_CREDIT = 128,     // paced requests for single records
    LISTING_COST = 16,     // of a request that reads up to SCAN_ITEMS_MAX records
    DEFERRED_MS_MAX = 2000,
    SLOW_WALK_MS = 750, // after which a walk reads several shards at once
    PARTS_MIN = 16,     // shards that it then reads in one round, at least
    PART_ROUNDS = 16    // in which it crosses all shards, at most
};

// One of the shards that a walk reads at once.
struct part {
    struct record_question *walk;
    struct slice from, to;
    struct dynamo_answer answer; // its records are in the walk's arena
};

struct record_question {
    struct records *records;
    enum dynamo_verb verb;
    enum dynamo_priority priority;
    uint64_t refused_tick; // when it was first deferred; 0: never
    struct request request;
    struct slice prepares;
    struct buffer bytes; // what the request points to
    uint64_t expires_ms, ttl_ms;
    void (*then)(void *who, const struct dynamo_answer *answer);
    void *who;
    struct kept_requester client;
    // Ranges and walks: what has come so far.
    size_t size_max;
    size_t size;
    struct arena arena; // of names and values
    struct dynamo_record *found;
    uint32_t found_count;
    uint32_t found_room;
    struct buffer after;
    uint32_t count_max;
    uint64_t slow_tick; // from when it reads several shards at once; 0: never
    struct part *parts;
    uint32_t part_count, parts_open;
    const char *refusal; // why it is not asked
    TAILQ_ENTRY(record_question) entry;
};

const struct kept_requester *records_client_of(const struct record_question *question)
{
    return question->client.requester.api ? &question->client : NULL;
}

static bool is_listing(const struct record_question *question)
{
    return question->verb == DYNAMO_RANGE || question->verb == DYNAMO_WALK;
}

// ---- questions into requests --------------------------------------------------------------------

static const enum method methods[] = {
    [DYNAMO_GET] = METHOD_GET,     [DYNAMO_PUT] = METHOD_PUT,    [DYNAMO_DELETE] = METHOD_DELETE,
    [DYNAMO_RANGE] = METHOD_GROUP, [DYNAMO_WALK] = METHOD_GROUP, [DYNAMO_SIZE] = METHOD_SIZES};

static const enum condition conditions[] = {[DYNAMO_ALWAYS] = CONDITION_ANY,
                                            [DYNAMO_ABSENT] = CONDITION_ABSENT,
                                            [DYNAMO_UNCHANGED] = CONDITION_UNCHANGED,
                                            [DYNAMO_UPDATE] = CONDITION_ANY};

static const uint8_t lock_modes[] = {
    [DYNAMO_SHARED] = LOCK_SHARED, [DYNAMO_EXCLUSIVE] = LOCK_EXCLUSIVE, [DYNAMO_TRY] = LOCK_TRY};

static struct slice written(const struct buffer *bytes, size_t from)
{
    return slice_of(bytes->data + from, bytes->size - from);
}

static struct slice copied(struct buffer *bytes, struct slice from)
{
    size_t at = bytes->size;

    buffer_add_slice(bytes, from);
    return written(bytes, at);
}

// The place in the tree of the record behind which a range or a walk goes on.
static void after_set(struct record_question *question, struct slice name)
{
    const struct topology *topology = question->records->driver->topology(question->records);
    uint8_t tree_key[TREE_KEY_SIZE];
    struct request *request = &question->request;
    struct key_span span = {request->list.from, request->list.to, false};
    struct slice position;
    struct key key;

    if (!topology ||
        key_make(topology->seed, topology->shards, question->request.bucket, name, &key))
        return; // it will be refused
    key_tree(&key, tree_key);
    position = span_table_position(&key, &question->arena);
    request->list.after = request->list.ordered
                              ? span_cursor(&span, position, &question->arena)
                              : arena_copy(&question->arena, slice_of(tree_key, TREE_KEY_SIZE));
    if (request->list.ordered && !span_has(&span, position))
        question->refusal = "The provided starting key is invalid: it does not belong to this "
                            "Segment and TotalSegments";
}

// Segments divide the hashes of groups evenly, so each covers few shards.
static struct slice segment_start(struct arena *arena, uint32_t segment, uint32_t segments)
{
    uint8_t *half = arena_alloc(arena, SPAN_HALF);

    bytes_put_u64_big(half, UINT64_MAX / segments * segment);
    return slice_of(half, segment < segments ? SPAN_HALF : 0);
}

static void order_set(struct record_question *question, const struct dynamo_question *from)
{
    struct request *request = &question->request;
    struct arena *arena = &question->arena;

    request->list.ordered = true;
    request->list.reverse = from->span.reverse;
    request->list.from = from->segments ? segment_start(arena, from->segment, from->segments)
                                        : arena_copy(arena, from->span.from);
    request->list.to = from->segments ? segment_start(arena, from->segment + 1, from->segments)
                                      : arena_copy(arena, from->span.to);
    question->count_max = from->count_max;
    request->list.items_max = from->count_max < SCAN_ITEMS_MAX ? from->count_max : 0;
}

static void request_make(struct record_question *question, const struct dynamo_question *from)
{
    struct request *request = &question->request;
    struct buffer *bytes = &question->bytes;
    size_t at;

    buffer_reserve(bytes, from->bucket.size + from->group.size + from->rest.size +
                              from->value.size + from->token.size + from->prepares.size +
                              16); // nothing moves
    request_init(request, methods[from->verb]);
    request->timeout_ms = from->timeout_ms ? from->timeout_ms : TIMEOUT_MS;
    request->lock = (struct lock_use){.id = from->lock.id,
                                      .mode = lock_modes[from->lock.mode],
                                      .releases = from->lock.releases,
                                      .is_bare = from->lock.is_bare,
                                      .is_urgent = from->lock.is_urgent,
                                      .discards = from->lock.discards};
    request->premise = from->premise;
    request->is_continued = from->priority == DYNAMO_FINISHING;
    request->is_follow_up = from->is_follow_up || from->priority == DYNAMO_PACED ||
                            (request->is_continued && from->verb != DYNAMO_PUT);
    request->may_overfill = from->may_overfill || from->priority == DYNAMO_PACED;
    request->bucket = copied(bytes, from->bucket);
    at = bytes->size;
    group_encode(from->group, from->rest, bytes);
    request->key = written(bytes, at);
    if (from->is_ordered)
        order_set(question, from);
    if (from->behind)
        after_set(question, request->key);
    if (from->verb == DYNAMO_WALK)
        request->key = (struct slice){0};
    if (from->verb == DYNAMO_SIZE) {
        request->list.prefix = request->bucket;
        request->timeout_ms = SIZE_TIMEOUT_MS;
    }
    if (from->verb == DYNAMO_PUT) {
        at = bytes->size;
        typed_write_text(from->value, bytes);
        request->write.value = written(bytes, at);
    }
    if (from->prepares.size) {
        question->prepares = copied(bytes, from->prepares);
        request->write.prepares = &question->prepares;
    }
    if (from->verb == DYNAMO_PUT || from->verb == DYNAMO_DELETE) {
        request->write.condition = conditions[from->condition];
        request->write.is_update = from->condition == DYNAMO_UPDATE;
        request->write.has_token = request->write.condition == CONDITION_UNCHANGED;
        request->write.token = copied(bytes, from->token);
    }
    request->latest = from->verb == DYNAMO_GET && from->level == DYNAMO_LATEST;
    if (from->level != DYNAMO_DEFAULT && !request->latest)
        request->r = LEVEL_QUORUM;
    // Writes and latest reads are decided by a majority of the owners anyway.
    request->strict = !request_is_led(request);
}

static void question_queue(struct record_question *question)
{
    struct records *records = question->records;
    uint32_t cost = is_listing(question) ? LISTING_COST : 1;

    if (question->priority == DYNAMO_PACED && records->credit < cost) {
        TAILQ_INSERT_TAIL(&records->paced, question, entry);
        return;
    }
    if (question->priority == DYNAMO_PACED)
        records->credit -= cost;
    TAILQ_INSERT_TAIL(&records->waiting, question, entry);
    if (records->driver->wake)
        records->driver->wake(records);
}

static bool requeue_first(struct record_questions *list)
{
    struct record_question *question = TAILQ_FIRST(list);

    if (question) {
        TAILQ_REMOVE(list, question, entry);
        question_queue(question);
    }
    return question;
}

void records_tick(struct records *records)
{
    struct record_questions due = TAILQ_HEAD_INITIALIZER(due);

    records->tick++;
    records->credit = TICK_CREDIT;
    TAILQ_CONCAT(&due, &records->deferred, entry);
    TAILQ_CONCAT(&due, &records->paced, entry);
    while (requeue_first(&due))
        ;
}

static void ask(struct dynamo_store *store, const struct dynamo_question *from)
{
    struct records *records = (struct records *)(void *)store;
    struct record_question *question = memory_new(sizeof *question);

    question->records = records;
    question->verb = from->verb;
    question->priority = from->priority;
    question->expires_ms = from->expires_ms;
    question->ttl_ms = from->ttl_ms;
    question->size_max = from->size_max;
    question->then = from->then;
    question->who = from->who;
    if (records->client && from->priority != DYNAMO_PACED)
        question->client = *records->client;
    if (from->verb == DYNAMO_WALK && from->is_ordered && from->priority != DYNAMO_PACED)
        question->slow_tick = records->tick + SLOW_WALK_MS / RECORDS_TICK_MS;
    request_make(question, from);
    question_queue(question);
}

// The native protocol cannot carry a premise, so only the driver of a node qualifies.
static const struct topology *topology_of(struct dynamo_store *store)
{
    struct records *records = (struct records *)(void *)store;

    return records->driver->is_node ? records->driver->topology(records) : NULL;
}

static bool is_local(struct dynamo_store *store, struct slice bucket)
{
    struct records *records = (struct records *)(void *)store;

    return records->driver->is_local && records->driver->is_local(records, bucket);
}

// ---- replies into answers -----------------------------------------------------------------------

// Good as long as the reply. Somebody else's numbers are none of our texts.
static bool text_of(const struct version *versions, uint32_t count, struct slice *out)
{
    struct typed_view view;

    typed_view(versions, count, &view);
    *out = view.text;
    return view.kind == TYPED_TEXT;
}

static void value_take(const struct reply *reply, struct dynamo_answer *answer)
{
    struct typed_view view;

    typed_view(reply->kv.versions, reply->kv.version_count, &view);
    answer->found = view.kind == TYPED_TEXT;
    if (!answer->found)
        return;
    answer->value = view.text;
    answer->expires_ms = view.expires_ms;
    for (uint32_t i = 0; i < reply->kv.version_count; i++) {
        struct dot dot = reply->kv.versions[i].dot;

        answer->version += rng_mix(rng_mix(dot.actor) + dot.counter);
    }
}

static struct dynamo_record record_copy(struct arena *arena, const struct dynamo_record *record)
{
    return (struct dynamo_record){arena_copy(arena, record->group), arena_copy(arena, record->rest),
                                  arena_copy(arena, record->value),
                                  arena_copy(arena, record->token)};
}

static void found_append(struct record_question *question, struct dynamo_record record)
{
    array_reserve(question->found, question->found_count, question->found_room, RECORDS_FIRST);
    question->size += record.value.size + RECORD_BYTES;
    question->found[question->found_count++] = record;
}

static void found_add(struct record_question *question, const struct scan_item *item)
{
    struct dynamo_record record = {.token = item->token};

    if (text_of(item->versions, item->version_count, &record.value) &&
        group_decode(item->key, &record.group, &record.rest) == 0)
        found_append(question, record_copy(&question->arena, &record));
}

// How many more records the answer may have.
static uint32_t found_room_left(const struct record_question *question)
{
    if (question->found_count && question->size >= question->size_max)
        return 0;
    return question->count_max ? question->count_max - question->found_count : UINT32_MAX;
}

static void listing_resume(struct record_question *question, struct slice after)
{
    uint32_t left = found_room_left(question);

    question->after.size = 0;
    question->request.is_follow_up = true;
    buffer_add_slice(&question->after, after);
    question->request.list.after = buffer_slice(&question->after);
    question->request.list.items_max = left < SCAN_ITEMS_MAX ? left : 0;
}

// True when there is more to ask for before anybody can be answered.
static bool listing_take(struct record_question *question, const struct reply *reply)
{
    for (uint32_t i = 0; i < reply->scan.item_count; i++)
        found_add(question, &reply->scan.items[i]);
    if (!reply->more || !found_room_left(question))
        return false;
    listing_resume(question, reply->after);
    return true;
}

static void question_end(struct record_question *question, const struct dynamo_answer *answer)
{
    struct records *records = question->records;
    const struct kept_requester *before = records->client;

    records->client = records_client_of(question);
    question->then(question->who, answer);
    records->client = before;
    buffer_done(&question->bytes);
    buffer_done(&question->after);
    arena_done(&question->arena);
    free(question->found);
    free(question);
}

// ---- several shards at once ---------------------------------------------------------------------

// A walk of a small table crosses many shards. Across regions, one round trip for each would miss
// the request's deadline, and no page can end early, because only an item can mark its end.

static void listing_continue(struct record_question *walk);

// Takes the parts in order. The walk repeats a failed part itself, and so reports its error.
static void parts_merge(struct record_question *walk)
{
    struct slice end = walk->parts[walk->part_count - 1].to;
    bool is_full = false;

    for (uint32_t i = 0; i < walk->part_count && !is_full; i++) {
        const struct dynamo_answer *answer = &walk->parts[i].answer;

        if (answer->err) {
            listing_resume(walk, walk->parts[i].from);
            question_queue(walk);
            return;
        }
        for (uint32_t j = 0; j < answer->count && found_room_left(walk); j++)
            found_append(walk, answer->records[j]);
        is_full = answer->more || !found_room_left(walk);
    }
    if (is_full || slice_equal(end, walk->request.list.to)) {
        question_end(walk, &(struct dynamo_answer){.records = walk->found,
                                                   .count = walk->found_count,
                                                   .more = is_full});
        return;
    }
    listing_resume(walk, end);
    listing_continue(walk);
}

static void part_answered(void *who, const struct dynamo_answer *answer)
{
    struct part *part = who;
    struct record_question *walk = part->walk;
    struct dynamo_record *copies = arena_alloc(&walk->arena, (answer->count + 1) * sizeof *copies);

    for (uint32_t i = 0; i < answer->count; i++)
        copies[i] = record_copy(&walk->arena, &answer->records[i]);
    part->answer = (struct dynamo_answer){
        .err = answer->err, .records = copies, .count = answer->count, .more = answer->more};
    if (--walk->parts_open == 0)
        parts_merge(walk);
}

// Reads from a position to the end of its shard or of the walk, and returns that end.
static struct slice part_ask(struct record_question *walk, struct slice from, uint32_t shards)
{
    uint64_t next = (bytes_u64_big(from.data) | UINT64_MAX / shards) + 1;
    struct record_question *question = memory_new(sizeof *question);
    struct part *part = &walk->parts[walk->part_count++];
    uint8_t *half = arena_alloc(&walk->arena, SPAN_HALF);

    bytes_put_u64_big(half, next);
    *part = (struct part){.walk = walk, .from = from, .to = walk->request.list.to};
    if (next && (!part->to.size || next < bytes_u64_big(part->to.data)))
        part->to = slice_of(half, SPAN_HALF);
    *question = (struct record_question){.records = walk->records,
                                         .verb = walk->verb,
                                         .priority = walk->priority,
                                         .request = walk->request,
                                         .then = part_answered,
                                         .who = part,
                                         .client = walk->client};
    question->request.list.after = from;
    question->request.list.to = part->to;
    walk->parts_open++;
    question_queue(question);
    return part->to;
}

static void listing_continue(struct record_question *walk)
{
    struct records *records = walk->records;
    bool is_slow = walk->slow_tick && records->tick >= walk->slow_tick;
    const struct topology *topology = is_slow ? records->driver->topology(records) : NULL;
    struct slice from = walk->request.list.after;
    uint32_t count;

    if (!topology || from.size != SPAN_HALF) {
        question_queue(walk);
        return;
    }
    count = PARTS_MIN + topology->shards / PART_ROUNDS;
    from = arena_copy(&walk->arena, from);
    walk->parts = arena_alloc(&walk->arena, count * sizeof *walk->parts);
    walk->part_count = 0;
    do
        from = part_ask(walk, from, topology->shards);
    while (walk->part_count < count && !slice_equal(from, walk->request.list.to));
}

// ---- replies ------------------------------------------------------------------------------------

// Only the leader says that a condition does not hold, and gives the token of what is there.
// Whoever serves no such buckets as yet says PRECONDITION as well.
static int err_of(const struct reply *reply)
{
    return reply->err == ERR_PRECONDITION && !reply_kv(reply)->token.size ? ERR_NOT_SERVING
                                                                          : reply->err;
}

// It is asked again when another request has ended, or at the next tick.
static bool defer(struct record_question *question)
{
    struct records *records = question->records;

    if (!question->refused_tick)
        question->refused_tick = records->tick;
    if (question->priority != DYNAMO_FINISHING ||
        records->tick - question->refused_tick > DEFERRED_MS_MAX / RECORDS_TICK_MS)
        return false;
    TAILQ_INSERT_TAIL(&records->deferred, question, entry);
    return true;
}

struct records *records_of(const struct record_question *question)
{
    return question->records;
}

void records_reply(struct record_question *question, const struct reply *reply)
{
    struct records *records = question->records;
    struct dynamo_answer answer = {
        .err = err_of(reply), .why = advice_strip(reply->text), .token = reply_kv(reply)->token};

    TAILQ_REMOVE(&records->underway, question, entry);
    if (reply->err != ERR_OVERLOADED)
        requeue_first(&records->deferred);
    else if (!reply->is_over_quota && defer(question))
        return;
    if (reply->err == ERR_UNVERIFIED && text_read_id(reply->text, &answer.ticket) == 0)
        answer.why = (struct slice){0};
    if (!reply->err && is_listing(question)) {
        if (listing_take(question, reply)) {
            listing_continue(question);
            return;
        }
        answer.records = question->found;
        answer.count = question->found_count;
        answer.more = reply->more;
    } else if ((!reply->err && question->verb == DYNAMO_GET) ||
               (request_write(&question->request)->is_update && reply_kv(reply)->version_count)) {
        value_take(reply, &answer);
    } else if (reply->method == METHOD_SIZES && reply->sizes.count &&
               slice_equal(reply->sizes.items->bucket, question->request.bucket)) {
        answer.total_records = reply->sizes.items->keys;
        answer.total_bytes = reply->sizes.items->bytes;
    }
    question_end(question, &answer);
}

// ---- asking -------------------------------------------------------------------------------------

static void expiry_set(struct record_question *question, uint64_t now_ms)
{
    struct request *request = &question->request;

    if (question->expires_ms < now_ms + TTL_MS_MAX) {
        request->set = PUT_SET_EXPIRES;
        request->write.expires_ms = question->expires_ms;
    } else {
        request->write.ttl_ms = TTL_MS_MAX;
    }
}

static void question_ask(struct records *records, struct record_question *question)
{
    uint64_t now_ms = records->driver->wall_ms(records);

    if (question->refusal) {
        question_end(question, &(struct dynamo_answer){.err = ERR_INVALID,
                                                       .why = slice_of_text(question->refusal)});
        return;
    }
    if (question->expires_ms)
        expiry_set(question, now_ms);
    else if (question->ttl_ms)
        question->request.write.ttl_ms = question->ttl_ms;
    TAILQ_INSERT_TAIL(&records->underway, question, entry);
    if (records->driver->ask(records, question, &question->request))
        return;
    TAILQ_REMOVE(&records->underway, question, entry);
    if (!defer(question))
        question_end(question, &(struct dynamo_answer){.err = ERR_OVERLOADED});
}

bool records_work(struct records *records)
{
    const struct record_question *last = TAILQ_LAST(&records->waiting, record_questions);
    bool any = last != NULL;

    for (bool more = any; more;) {
        struct record_question *question = TAILQ_FIRST(&records->waiting);

        more = question != last;
        TAILQ_REMOVE(&records->waiting, question, entry);
        question_ask(records, question);
    }
    return any;
}

// ---- beginning and end --------------------------------------------------------------------------

void records_init(struct records *records, const struct records_driver *driver, void *data)
{
    *records = (struct records){
        .store = {.ask = ask, .is_local = is_local}, .driver = driver, .data = data, .tick = 1};
    records->store.topology = topology_of;
    TAILQ_INIT(&records->paced);
    TAILQ_INIT(&records->deferred);
    TAILQ_INIT(&records->waiting);
    TAILQ_INIT(&records->underway);
}

static bool fail_first(struct record_questions *list, int err)
{
    struct record_question *question = TAILQ_FIRST(list);

    if (!question)
        return false;
    TAILQ_REMOVE(list, question, entry);
    question_end(question, &(struct dynamo_answer){.err = err});
    return true;
}

void records_end(struct records *records)
{
    while (
        fail_first(&records->underway, ERR_CLOSED) || fail_first(&records->waiting, ERR_SHUTDOWN) ||
        fail_first(&records->deferred, ERR_SHUTDOWN) || fail_first(&records->paced, ERR_SHUTDOWN))
        ;
}
