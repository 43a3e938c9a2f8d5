// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_lines.h"

#include "base/err.h"
#include "base/json_tree.h"
#include "base/text.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_rules.h"
#include "client/cli/transfer/cli_committed.h"
#include "client/lib/machine/result.h"
#include "client/lib/machine/types.h"
#include "node/data/feed/feed.h"
#include "node/data/item_mark.h"
#include "node/data/typed.h"

#include <stdlib.h>

struct writing {
    struct quorate_client *client;
    struct buffer *out;
    uint64_t records;
    struct arena arena;
};

// ---- writing ------------------------------------------------------------------------------------

static void deleted_write(struct writing *writing, struct quorate_key key)
{
    buffer_add_format(writing->out, "{\"deleted\":{");
    record_write_names(key, writing->out);
    buffer_add_format(writing->out, "}}\n");
}

static int stamp_compare(const void *left, const void *right)
{
    const struct quorate_value *a = left, *b = right;

    if (a->stamp != b->stamp)
        return a->stamp < b->stamp ? -1 : 1;
    return (a->dot.actor > b->dot.actor) - (a->dot.actor < b->dot.actor);
}

// A restore writes siblings in this order, so the same one wins in a last-write-wins bucket.
static void siblings_sort(struct writing *writing, struct quorate_item *item)
{
    size_t count = item->value_count;
    struct quorate_value *values = arena_alloc(&writing->arena, count * sizeof *values);
    struct buffer key = {0};

    memcpy(values, item->values, count * sizeof *values);
    qsort(values, count, sizeof *values, stamp_compare);
    item->value_count = count < RECORD_VALUES_MAX ? count : RECORD_VALUES_MAX;
    item->values = values + (count - item->value_count);
    if (count == item->value_count)
        return;
    text_add_shown(&key, slice_of_bytes(item->key.key));
    complain("backup: key %.*s has %zu siblings; only the newest %d are saved", (int)key.size,
             (const char *)key.data, count, RECORD_VALUES_MAX);
    buffer_done(&key);
}

// Nodes ignore malformed properties too.
static bool properties_write(struct writing *writing, const struct quorate_item *item)
{
    struct bucket_properties properties = bucket_properties_default;
    struct bucket_rules rules;

    if (bucket_properties_decode(slice_of_bytes(item->values[item->value_count - 1].value),
                                 &properties))
        return false;
    rules = (struct bucket_rules){result_bucket_of(&properties),
                                  {properties.quota.max_rate, properties.quota.max_bytes}};
    rules_write(writing->out, item->key.key, &rules);
    return true;
}

static bool redis_write(struct writing *writing, const struct quorate_item *record)
{
    struct quorate_value value;
    struct quorate_item item = {.key = record->key, .values = &value, .value_count = 1};
    struct slice group, rest;

    if (!types_show_values(record, &writing->arena, &value) ||
        group_decode(slice_of_bytes(record->key.key), &group, &rest))
        return false;
    item.key.key = bytes_of_slice(group);
    if (rest.size)
        record_write_part(item.key, (enum group_kind)rest.data[0],
                          &(struct quorate_field){quorate_bytes(rest.data + 1, rest.size - 1),
                                                  value.value, value.expires_ms},
                          true, writing->out);
    else
        record_write_json(&item, true, writing->out);
    return true;
}

static void item_write(struct writing *writing, struct quorate_item item)
{
    struct slice bucket = slice_of_bytes(item.key.bucket);
    bool has_value = item.value_count > 0;

    if (item.value_count > 1 && !bucket_is_redis(bucket))
        siblings_sort(writing, &item);
    if (has_value && slice_is(bucket, BUCKET_PROPERTIES))
        has_value = properties_write(writing, &item);
    else if (has_value && bucket_is_redis(bucket))
        has_value = redis_write(writing, &item);
    else if (has_value)
        record_write_json(&item, true, writing->out);
    if (!has_value)
        deleted_write(writing, item.key);
    writing->records++;
}

static int committed_write(struct writing *writing, struct quorate_key key)
{
    struct quorate_value value;
    int err = committed_read(writing->client, key, &writing->arena, &value);

    if (!err)
        item_write(writing, (struct quorate_item){
                                .key = key, .values = &value, .value_count = value.value.size > 0});
    return err;
}

// A commit changes the value of its marked items without writing to them. If the coordinator fails
// then, they have no event until another node completes the transaction.
static int transaction_write(struct writing *writing, struct slice stored)
{
    struct transact_record record;
    struct buffer key = {0};
    struct reader names;
    int err = 0;

    if (!typed_is_text(stored) ||
        transact_record_read(slice_of(stored.data + 1, stored.size - 1), &record) ||
        record.state != TRANSACT_COMMITTED)
        return 0;
    for (names = reader_of(record.names); !err && reader_left(&names) && !names.failed;) {
        struct slice bucket = reader_slice(&names, reader_varint(&names));
        struct slice group = reader_slice(&names, reader_varint(&names));
        struct slice rest = reader_slice(&names, reader_varint(&names));

        key.size = 0;
        group_encode(group, rest, &key);
        if (!names.failed)
            err = committed_write(writing, (struct quorate_key){bytes_of_slice(bucket),
                                                                quorate_bytes(key.data, key.size)});
    }
    buffer_done(&key);
    return err;
}

// Other internal buckets, such as that of the staged plan, belong to the old cluster.
static bool is_saved(struct slice bucket)
{
    return bucket.data[0] != BUCKET_SYSTEM_PREFIX || bucket_is_typed(bucket) ||
           slice_is(bucket, BUCKET_PROPERTIES);
}

static int change_write(struct writing *writing, const struct quorate_item *item)
{
    struct slice bucket = slice_of_bytes(item->key.bucket);
    int err = 0;

    if (slice_is(bucket, TRANSACT_BUCKET)) {
        for (size_t i = 0; !err && i < item->value_count; i++)
            err = transaction_write(writing, slice_of_bytes(item->values[i].value));
    } else if (committed_is_needed(item)) {
        err = committed_write(writing, item->key);
    } else if (bucket.size && is_saved(bucket)) {
        item_write(writing, *item);
    }
    return err;
}

int backup_lines_write(struct quorate_client *client, const struct quorate_event *event,
                       struct buffer *out, uint64_t *records)
{
    struct writing writing = {.client = client, .out = out};
    int err = 0;

    if (event->kind == QUORATE_EVENT_RESET)
        buffer_add_format(out, "{\"reset\":{\"first\":%u,\"last\":%u}}\n", event->first,
                          event->last);
    if (event->kind == QUORATE_EVENT_PUT || event->kind == QUORATE_EVENT_DELETE)
        err = change_write(&writing, &event->item);
    *records += writing.records;
    arena_done(&writing.arena);
    return err;
}

// ---- reading ------------------------------------------------------------------------------------

static bool reset_read(const struct json *range, struct backup_line *line)
{
    int64_t first, last;

    if (!json_to_integer(json_find(range, "first"), &first) ||
        !json_to_integer(json_find(range, "last"), &last) || first < 0 || first > last ||
        last > FEED_HASH_MAX)
        return false;
    line->first = (uint32_t)first;
    line->last = (uint32_t)last;
    return true;
}

bool backup_line_read(struct slice text, struct backup_line *line)
{
    static const char record_start[] = "{\"bucket\":";
    const struct json *deleted;
    struct json *root;
    char why[160];

    line->kind = BACKUP_RECORD;
    if (text.size >= sizeof record_start &&
        memcmp(text.data, record_start, sizeof record_start - 1) == 0)
        return record_read_json(text, &line->record, why) == 0;
    arena_reset(&line->record.arena);
    if (json_read(&line->record.arena, text, &root))
        return false;
    deleted = json_find(root, "deleted");
    line->kind = deleted ? BACKUP_DELETED : BACKUP_RESET;
    return deleted ? record_read_names(deleted, &line->record, why) == 0
                   : reset_read(json_find(root, "reset"), line);
}
