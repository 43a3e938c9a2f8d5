// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/cli_order.h"

#include "base/check.h"
#include "client/lib/api.h"
#include "client/lib/keys.h"
#include "node/data/hash.h"
#include "node/data/topology.h"
#include "node/dynamo/dynamo.h"

#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    SORTED_FILE_MIN = 4 << 20, // bytes
    CHECKED_RECORDS_MIN = 256, // fewer reads are cheaper than asking all members for a listing
    BUCKETS_MAX = 4096
};

struct loaded_bucket {
    uint64_t records;
    bool was_empty;
};

// A packed record is this header, its values and its bytes.
struct packed_record {
    uint64_t line;
    uint32_t bucket_size, key_size, field_size;
    uint8_t kind, count;
};

// ---- positions ----------------------------------------------------------------------------------

bool order_locate(uint64_t seed, struct slice bucket, const struct record *record, struct key *out)
{
    struct slice key = slice_of(record->bytes.data + record->key_at, record->key_size);
    struct buffer name = {0};
    int err;

    if (record->has_rules)
        return key_make(seed, 1, slice_of_text(BUCKET_PROPERTIES), bucket, out) == 0;
    if (bucket_is_redis(bucket)) {
        group_encode(key, (struct slice){0}, &name);
        if (record->kind != GROUP_TEXT)
            buffer_add_u8(&name, (uint8_t)record->kind);
        buffer_add(&name, record->bytes.data + record->field_at, record->field_size);
        key = buffer_slice(&name);
    }
    err = key_make(seed, 1, bucket, key, out);
    buffer_done(&name);
    return err == 0;
}

struct sort_key order_position(struct slice bucket, const struct key *key)
{
    uint64_t phase = slice_is(bucket, DYNAMO_TABLES_BUCKET)             ? 0
                     : bucket_is_table(bucket) && bucket.data[1] == 'i' ? 2
                                                                        : 1;

    return (struct sort_key){phase << 62 | bits_reverse(key->low) >> 2, key->high};
}

bool order_finds_empty(struct quorate_client *client, struct slice bucket)
{
    struct quorate_keys_options options = {.items_max = 1};
    struct quorate_result *page;
    bool is_empty =
        keys_list(client, quorate_bytes(bucket.data, bucket.size), &options, &page) == 0 &&
        page->listing->key_count == 0 && !page->listing->more;

    quorate_result_free(page);
    return is_empty;
}

// ---- a load -------------------------------------------------------------------------------------

// Each record gains headers, so the number of lines is estimated from the start of the file. Half
// of the free space is left to others.
static bool has_room(const struct lines *input)
{
    enum { SAMPLE = 64 << 10, HEADERS = 80 };
    uint8_t sample[SAMPLE];
    ssize_t size = pread(input->file, sample, SAMPLE, 0);
    uint64_t lines = 0;
    struct statvfs about;

    for (ssize_t i = 0; i < size; i++)
        lines += sample[i] == '\n';
    return statvfs(temporary_directory(), &about) == 0 && !(about.f_flag & ST_RDONLY) &&
           (uint64_t)about.f_bavail * about.f_frsize / 2 >
               input->file_size / SAMPLE * (SAMPLE + lines * HEADERS);
}

void order_begin(struct order *order, struct cli *cli, const struct lines *input)
{
    if (input->file_size < SORTED_FILE_MIN)
        return;
    if (!has_room(input)) {
        complain("%s has too little free space to sort the records; set TMPDIR for a faster load",
                 temporary_directory());
        return;
    }
    order->bucket = cli->bucket;
    order->client = cli_open(cli);
    if (quorate_topology(order->client, NULL) == 0 && client_topology(order->client)) {
        order->seed = client_topology(order->client)->seed;
        return;
    }
    quorate_close(order->client); // the first write reports the cause
    order->client = NULL;
}

static struct slice bucket_of(const struct order *order, const struct record *record)
{
    if (order->bucket && *order->bucket)
        return slice_of_text(order->bucket);
    return record->bucket_size && !order->bucket ? slice_of(record->bytes.data, record->bucket_size)
                                                 : slice_of_text("default");
}

// No record has been written yet, so the check does not see this load.
static void bucket_count(struct order *order, struct slice name)
{
    struct loaded_bucket *bucket = table_find(&order->buckets, hash_64(name));

    if (!bucket && order->buckets.count == BUCKETS_MAX)
        return;
    if (!bucket) {
        bucket = memory_new(sizeof *bucket);
        table_set(&order->buckets, hash_64(name), bucket);
    }
    if (++bucket->records == CHECKED_RECORDS_MIN)
        bucket->was_empty = order_finds_empty(order->client, name);
}

// An invalid key comes first, so that the load fails early.
bool order_add(struct order *order, const struct record *record, uint64_t line)
{
    struct packed_record header = {line,
                                   (uint32_t)record->bucket_size,
                                   (uint32_t)record->key_size,
                                   (uint32_t)record->field_size,
                                   (uint8_t)record->kind,
                                   (uint8_t)record->count};
    struct slice bucket = bucket_of(order, record);
    struct sort_key position = {0};
    struct key key;

    if (order_locate(order->seed, bucket, record, &key))
        position = order_position(bucket, &key);
    bucket_count(order, bucket);
    buffer_reset(&order->packed, 1 << 20);
    buffer_add(&order->packed, &header, sizeof header);
    buffer_add(&order->packed, record->values, record->count * sizeof *record->values);
    buffer_add_slice(&order->packed, buffer_slice(&record->bytes));
    return sorter_add(&order->sorter, position, buffer_slice(&order->packed));
}

bool order_take(struct order *order, struct record *record, uint64_t *out_line, bool *out_is_new)
{
    const struct loaded_bucket *bucket;
    struct packed_record header;
    struct sort_key position;
    struct slice packed;
    size_t at = sizeof header;

    if (!sorter_take(&order->sorter, &position, &packed))
        return false;
    memcpy(&header, packed.data, sizeof header);
    memcpy(record->values, packed.data + at, header.count * sizeof *record->values);
    at += header.count * sizeof *record->values;
    record->bytes.size = 0;
    buffer_add(&record->bytes, packed.data + at, packed.size - at);
    record->key_at = record->bucket_size = header.bucket_size;
    record->key_size = header.key_size;
    record->field_at = record->key_at + record->key_size;
    record->field_size = header.field_size;
    record->kind = (enum group_kind)header.kind;
    record->count = header.count;
    record->has_rules = false;
    bucket = table_find(&order->buckets, hash_64(bucket_of(order, record)));
    *out_is_new = bucket && bucket->was_empty && !sort_key_equal(position, order->last);
    *out_line = header.line;
    order->last = position;
    return true;
}

void order_done(struct order *order)
{
    size_t at = 0;

    for (void *bucket; (bucket = table_next(&order->buckets, &at));)
        free(bucket);
    table_done(&order->buckets);
    sorter_done(&order->sorter);
    buffer_done(&order->packed);
    quorate_close(order->client);
}
