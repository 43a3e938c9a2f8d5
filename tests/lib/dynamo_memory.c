// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/dynamo_memory.h"

#include "base/array.h"
#include "base/check.h"
#include "base/err.h"
#include "node/data/hash.h"
#include "node/data/item_mark.h"

#include <stdlib.h>

// The three parts of its name are one text, each behind its size.
struct memory_record {
    struct buffer bucket;
    struct buffer group;
    struct buffer rest;
    struct buffer value;
    uint64_t version;
    uint64_t expires_ms;
};

struct memory_pending {
    struct dynamo_question question;
    struct buffer bytes; // what it points to
};

static void ask(struct dynamo_store *store, const struct dynamo_question *question);

void dynamo_memory_init(struct dynamo_memory *memory, uint64_t seed)
{
    *memory = (struct dynamo_memory){.store = {.ask = ask}};
    rng_init(&memory->rng, seed);
}

static void record_free(struct memory_record *record)
{
    buffer_done(&record->bucket);
    buffer_done(&record->group);
    buffer_done(&record->rest);
    buffer_done(&record->value);
    free(record);
}

void dynamo_memory_done(struct dynamo_memory *memory)
{
    check(memory->pending_count == 0);
    for (size_t i = 0; i < memory->count; i++)
        record_free(memory->records[i]);
    free(memory->records);
    free(memory->pending);
}

// ---- records ------------------------------------------------------------------------------------

// Within a group by a hash, as a store may that knows nothing of keys.
static int compare(const struct memory_record *record, const struct dynamo_question *name)
{
    int order = slice_compare(buffer_slice(&record->bucket), name->bucket);
    uint64_t left, right;

    if (order == 0)
        order = slice_compare(buffer_slice(&record->group), name->group);
    if (order)
        return order;
    left = hash_64(buffer_slice(&record->rest));
    right = hash_64(name->rest);
    if (left != right)
        return left < right ? -1 : 1;
    return slice_compare(buffer_slice(&record->rest), name->rest);
}

// Where it stands or would stand.
static size_t place(const struct dynamo_memory *memory, const struct dynamo_question *name)
{
    size_t from = 0;
    size_t to = memory->count;

    while (from < to) {
        size_t middle = (from + to) / 2;

        if (compare(memory->records[middle], name) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

static bool is_live(const struct dynamo_memory *memory, const struct memory_record *record)
{
    return record->expires_ms == 0 || record->expires_ms > memory->now_ms;
}

static struct memory_record *find(const struct dynamo_memory *memory,
                                  const struct dynamo_question *name)
{
    size_t at = place(memory, name);

    return at < memory->count && compare(memory->records[at], name) == 0 ? memory->records[at]
                                                                         : NULL;
}

static struct memory_record *insert(struct dynamo_memory *memory,
                                    const struct dynamo_question *name)
{
    struct memory_record *record = memory_new(sizeof *record);
    size_t at = place(memory, name);

    buffer_add_slice(&record->bucket, name->bucket);
    buffer_add_slice(&record->group, name->group);
    buffer_add_slice(&record->rest, name->rest);
    array_reserve(memory->records, memory->count, memory->room, 64);
    memmove(memory->records + at + 1, memory->records + at,
            (memory->count - at) * sizeof *memory->records);
    memory->records[at] = record;
    memory->count++;
    return record;
}

static void drop(struct dynamo_memory *memory, const struct dynamo_question *name)
{
    size_t at = place(memory, name);

    record_free(memory->records[at]);
    memory->count--;
    memmove(memory->records + at, memory->records + at + 1,
            (memory->count - at) * sizeof *memory->records);
}

size_t dynamo_memory_count(const struct dynamo_memory *memory, const char *bucket)
{
    size_t count = 0;

    for (size_t i = 0; i < memory->count; i++) {
        struct slice name = buffer_slice(&memory->records[i]->bucket);

        count += is_live(memory, memory->records[i]) && name.size >= strlen(bucket) &&
                 memcmp(name.data, bucket, strlen(bucket)) == 0;
    }
    return count;
}

void dynamo_memory_touch(struct dynamo_memory *memory, const struct dynamo_question *question)
{
    struct memory_record *record = find(memory, question);

    if (record)
        record->version = ++memory->version;
}

// ---- questions ----------------------------------------------------------------------------------

static bool holds(const struct dynamo_memory *memory, const struct dynamo_question *question,
                  const struct memory_record *record)
{
    bool there = record && is_live(memory, record);

    if (question->condition == DYNAMO_ABSENT)
        return !there;
    if (question->condition == DYNAMO_UNCHANGED)
        return there && question->token.size == sizeof record->version &&
               memcmp(question->token.data, &record->version, sizeof record->version) == 0;
    return !there || !item_is_marked(question->bucket, buffer_slice(&record->value));
}

static int change(struct dynamo_memory *memory, const struct dynamo_question *question)
{
    struct memory_record *record = find(memory, question);

    if (!holds(memory, question, record))
        return ERR_PRECONDITION;
    if (question->verb == DYNAMO_DELETE) {
        if (record)
            drop(memory, question);
        return 0;
    }
    if (!record)
        record = insert(memory, question);
    record->value.size = 0;
    buffer_add_slice(&record->value, question->value);
    record->version = ++memory->version;
    record->expires_ms =
        question->ttl_ms ? memory->now_ms + question->ttl_ms : question->expires_ms;
    return 0;
}

static void measure(const struct dynamo_memory *memory, struct slice bucket,
                    struct dynamo_answer *answer)
{
    for (size_t i = 0; i < memory->count; i++) {
        const struct memory_record *one = memory->records[i];

        if (is_live(memory, one) && slice_equal(buffer_slice(&one->bucket), bucket)) {
            answer->total_records++;
            answer->total_bytes += one->value.size;
        }
    }
}

static bool is_in(const struct dynamo_question *question, const struct memory_record *record)
{
    return slice_equal(buffer_slice(&record->bucket), question->bucket) &&
           (question->verb == DYNAMO_WALK ||
            slice_equal(buffer_slice(&record->group), question->group));
}

static void list(const struct dynamo_memory *memory, const struct dynamo_question *question,
                 struct dynamo_record *records, struct dynamo_answer *answer)
{
    size_t at = 0;
    size_t size = 0;

    if (question->behind) {
        at = place(memory, question);
        at += at < memory->count && compare(memory->records[at], question) == 0;
    }
    for (; at < memory->count && !answer->more; at++) {
        const struct memory_record *one = memory->records[at];

        if (!is_in(question, one) || !is_live(memory, one))
            continue;
        if (size > question->size_max) {
            answer->more = true;
            break;
        }
        size += one->value.size + 100;
        records[answer->count++] = (struct dynamo_record){
            buffer_slice(&one->group), buffer_slice(&one->rest), buffer_slice(&one->value),
            slice_of(&one->version, sizeof one->version)};
    }
}

static int record_order(const void *left, const void *right)
{
    const struct dynamo_record *a = left, *b = right;
    int order = slice_compare(a->group, b->group);

    return order ? order : slice_compare(a->rest, b->rest);
}

static int record_order_back(const void *left, const void *right)
{
    return record_order(right, left);
}

static void list_ordered(const struct dynamo_memory *memory, const struct dynamo_question *question,
                         struct dynamo_record *records, struct dynamo_answer *answer)
{
    const struct dynamo_record start = {.group = question->group, .rest = question->rest};
    uint32_t count = 0;
    size_t size = 0;

    for (size_t at = 0; at < memory->count; at++) {
        const struct memory_record *one = memory->records[at];
        struct dynamo_record *record = &records[count];

        *record = (struct dynamo_record){buffer_slice(&one->group), buffer_slice(&one->rest),
                                         buffer_slice(&one->value),
                                         slice_of(&one->version, sizeof one->version)};
        count += is_in(question, one) && is_live(memory, one) &&
                 span_has(&question->span, record->rest) &&
                 (!question->behind || record_order(&start, record) < 0) &&
                 (!question->segments ||
                  hash_64(record->group) % question->segments == question->segment);
    }
    qsort(records, count, sizeof *records,
          question->span.reverse ? record_order_back : record_order);
    if (question->count_max && count > question->count_max) {
        count = question->count_max;
        answer->more = true;
    }
    while (answer->count < count && size <= question->size_max)
        size += records[answer->count++].value.size + 100;
    answer->more |= answer->count < count;
}

static void carry_out(struct dynamo_memory *memory, const struct dynamo_question *question)
{
    struct dynamo_record *records = memory_new((memory->count + 1) * sizeof *records);
    struct dynamo_answer answer = {.records = records};
    const struct memory_record *record;
    struct buffer copy = {0};
    uint64_t token;

    if (memory->before)
        answer.err = memory->before(memory, question, memory->what);
    if (answer.err == 0 && question->verb == DYNAMO_GET) {
        record = find(memory, question);
        answer.found = record && is_live(memory, record);
        if (answer.found) {
            buffer_add_slice(&copy, buffer_slice(&record->value));
            answer.value = buffer_slice(&copy);
            token = answer.version = record->version;
            answer.expires_ms = record->expires_ms;
            answer.token = slice_of(&token, sizeof token);
        }
    } else if (answer.err == 0 && question->verb == DYNAMO_SIZE) {
        measure(memory, question->bucket, &answer);
    } else if (answer.err == 0 && question->verb <= DYNAMO_DELETE) {
        answer.err = change(memory, question);
        token = memory->version;
        answer.token = slice_of(&token, sizeof token);
    } else if (answer.err == 0) {
        (question->is_ordered ? list_ordered : list)(memory, question, records, &answer);
        memory->listed += answer.count;
    }
    question->then(question->who, &answer);
    buffer_done(&copy);
    free(records);
}

// Copied: the caller's bytes are good during the call only.
static void ask(struct dynamo_store *store, const struct dynamo_question *question)
{
    struct dynamo_memory *memory = (struct dynamo_memory *)(void *)store;
    struct memory_pending *pending;
    struct slice *parts[7];
    size_t at = 0;

    array_reserve(memory->pending, memory->pending_count, memory->pending_room, 64);
    pending = &memory->pending[memory->pending_count++];
    *pending = (struct memory_pending){.question = *question};
    parts[0] = &pending->question.bucket;
    parts[1] = &pending->question.group;
    parts[2] = &pending->question.rest;
    parts[3] = &pending->question.value;
    parts[4] = &pending->question.token;
    parts[5] = &pending->question.span.from;
    parts[6] = &pending->question.span.to;
    for (int i = 0; i < 7; i++)
        buffer_add_slice(&pending->bytes, *parts[i]);
    for (int i = 0; i < 7; i++) {
        parts[i]->data = pending->bytes.data + at;
        at += parts[i]->size;
    }
    memory->asked++;
}

bool dynamo_memory_step(struct dynamo_memory *memory)
{
    struct memory_pending one;
    size_t at;

    if (memory->pending_count == 0)
        return false;
    at = (size_t)rng_below(&memory->rng, memory->pending_count);
    one = memory->pending[at];
    memory->pending[at] = memory->pending[--memory->pending_count];
    carry_out(memory, &one.question);
    buffer_done(&one.bytes);
    return true;
}
