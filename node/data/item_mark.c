// SPDX-License-Identifier: Apache-2.0
#include "node/data/item_mark.h"

#include "base/err.h"

static const char magic[] = "\0mark1"; // an item is JSON, which cannot begin so
static const char tables[] = "$table.";

enum { MAGIC_SIZE = sizeof magic - 1, PLACEHOLDER = 2 };

bool item_is_mark(struct slice value)
{
    return value.size > MAGIC_SIZE && memcmp(value.data, magic, MAGIC_SIZE) == 0;
}

bool item_is_marked(struct slice bucket, struct slice value)
{
    return item_is_mark(value) && bucket.size >= sizeof tables &&
           memcmp(bucket.data, tables, sizeof tables - 1) == 0;
}

static void image_write(const struct item_image *image, struct buffer *out)
{
    buffer_add_varint(out, image->value.size);
    buffer_add_slice(out, image->value);
    buffer_add_varint(out, image->expires_ms);
}

static struct item_image image_read(struct reader *reader)
{
    struct slice value = reader_slice(reader, reader_varint(reader));

    return (struct item_image){value, reader_varint(reader)};
}

void item_mark_write(const struct item_mark *mark, struct buffer *out)
{
    bool changes = mark->is_placeholder || !slice_equal(mark->old.value, mark->new.value) ||
                   mark->old.expires_ms != mark->new.expires_ms;

    buffer_add(out, magic, MAGIC_SIZE);
    buffer_add_varint(out, mark->record.size);
    buffer_add_slice(out, mark->record);
    buffer_add_u64(out, mark->attempt);
    image_write(&mark->old, out);
    buffer_add_u8(out, mark->is_placeholder ? PLACEHOLDER : changes);
    if (changes)
        image_write(&mark->new, out);
}

int item_mark_read(struct slice value, struct item_mark *out)
{
    struct reader reader = reader_of(value);
    struct item_mark mark;
    uint8_t changes;

    (void)reader_slice(&reader, MAGIC_SIZE);
    mark.record = reader_slice(&reader, reader_varint(&reader));
    mark.attempt = reader_u64(&reader);
    mark.old = image_read(&reader);
    changes = reader_u8(&reader);
    mark.is_placeholder = changes == PLACEHOLDER;
    mark.new = changes ? image_read(&reader) : mark.old;
    if (!item_is_mark(value) || reader.failed || reader_left(&reader) || !mark.record.size)
        return ERR_DAMAGED;
    *out = mark;
    return 0;
}

int item_mark_old(struct slice value, struct slice *out_value, uint64_t *out_expires_ms)
{
    struct item_mark mark;

    if (item_mark_read(value, &mark))
        return ERR_DAMAGED;
    *out_value = mark.old.value;
    *out_expires_ms = mark.old.expires_ms;
    return 0;
}

bool item_is_placeholder(struct slice value)
{
    struct item_mark mark;

    return item_is_mark(value) && item_mark_read(value, &mark) == 0 && mark.is_placeholder;
}

// A node that does not know the time yet still sees the expired placeholder, and deletes it.
const struct item_image *item_mark_replacement(const struct item_mark *mark,
                                               enum transact_state state)
{
    // The record "-", which never exists; attempt 0; two empty images.
    static const uint8_t bytes[] = "\0mark1\1-\0\0\0\0\0\0\0\0\0\0\2\0\0";
    static const struct item_image expired = {{bytes, sizeof bytes - 1}, 1};
    const struct item_image *image = item_mark_image(mark, state);

    return mark->is_placeholder && !image->value.size && !slice_is(mark->record, "-") ? &expired
                                                                                      : image;
}

void transact_record_write(const struct transact_record *record, struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)record->state);
    buffer_add_u64(out, record->attempt);
    buffer_add_u64(out, record->began_ms);
    buffer_add_u64(out, record->digest);
    buffer_add_slice(out, record->names);
}

int transact_record_read(struct slice value, struct transact_record *out)
{
    struct reader reader = reader_of(value);
    uint8_t state = reader_u8(&reader);
    struct transact_record record = {.state = (enum transact_state)state};

    record.attempt = reader_u64(&reader);
    record.began_ms = reader_u64(&reader);
    record.digest = reader_u64(&reader);
    record.names = reader_slice(&reader, reader_left(&reader));
    if (reader.failed || state < TRANSACT_PREPARING || state > TRANSACT_DONE)
        return ERR_DAMAGED;
    *out = record;
    return 0;
}

int transact_record_of(struct slice value, uint64_t attempt, struct transact_record *out)
{
    struct transact_record record = {0};

    if (value.size && transact_record_read(value, &record))
        return ERR_DAMAGED;
    *out = record.attempt == attempt ? record : (struct transact_record){.attempt = attempt};
    return 0;
}
