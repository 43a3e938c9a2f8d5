// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/cli_restore.h"

#include "base/err.h"
#include "base/json_tree.h"
#include "base/text.h"
#include "client/cli/cli_options.h"
#include "client/cli/transfer/cli_definition.h"
#include "client/cli/transfer/cli_sorter.h"
#include "node/dynamo/dynamo.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

static struct slice bucket_of(const struct record *record)
{
    return slice_of(record->bytes.data, record->has_rules ? 0 : record->bucket_size);
}

bool restore_is_description(const struct record *record)
{
    return slice_is(bucket_of(record), DYNAMO_TABLES_BUCKET);
}

bool restore_is_of_table(const struct record *record)
{
    struct slice bucket = bucket_of(record);

    return bucket_is_typed(bucket) && !bucket_is_redis(bucket) && !restore_is_description(record);
}

static bool has_job(const struct json *description)
{
    const struct json *indexes =
        json_member(json_member(description, "Table"), "GlobalSecondaryIndexes");

    for (const struct json *one = indexes ? indexes->first : NULL; one; one = one->next) {
        if (slice_is(json_member_text(one, "IndexStatus"), "CREATING"))
            return true;
    }
    return json_member(description, "Renewal");
}

// The first byte of the value marks it as a string.
static const struct json *description_read(struct arena *arena, struct quorate_bytes value)
{
    struct json *description = NULL;

    if (value.size)
        (void)json_read(arena, slice_of((const char *)value.data + 1, value.size - 1),
                        &description);
    return description;
}

uint64_t restore_id_of(struct quorate_bytes description)
{
    struct arena arena = {0};
    uint64_t id = 0;

    (void)text_read_id(json_member_text(description_read(&arena, description), "Id"), &id);
    arena_done(&arena);
    return id;
}

struct slice restore_name_of(const struct record *description)
{
    struct slice group, name = {0};

    (void)group_decode(
        slice_of(description->bytes.data + description->key_at, description->key_size), &group,
        &name);
    return name;
}

bool restore_has_job(struct quorate_bytes description)
{
    struct arena arena = {0};
    bool result = has_job(description_read(&arena, description));

    arena_done(&arena);
    return result;
}

void restore_convert(struct restore *restore, uint64_t id, struct quorate_bytes description)
{
    struct definition *definition = definition_new(description);

    definition_free(table_remove(&restore->definitions, id));
    if (definition)
        table_set(&restore->definitions, id, definition);
}

// The group of an item or an index entry begins with the id of its table.
uint64_t restore_table_of(const struct record *record)
{
    struct quorate_bytes key = record_key(record).key;
    struct slice group, rest;
    struct reader reader;

    if (group_decode(slice_of(key.data, key.size), &group, &rest))
        return 0;
    reader = reader_of(group);
    return reader_u64(&reader);
}

bool restore_overwrites(const struct restore *restore, const struct record *record)
{
    return table_find(&restore->restored, restore_table_of(record));
}

void restore_note_live(struct restore *restore, uint64_t id, uint64_t stamp_ms)
{
    uint64_t *time = arena_alloc(&restore->arena, sizeof *time);

    *time = stamp_ms;
    table_set(&restore->described, id, time);
}

uint64_t restore_described_ms(const struct restore *restore, const struct record *record)
{
    const uint64_t *time = table_find(&restore->described, restore_table_of(record));

    return time ? *time : cli_wall_ms();
}

// ---- the second pass ----------------------------------------------------------------------------

static bool spool_fail(struct source *source)
{
    (void)snprintf(source->why, sizeof source->why,
                   "cannot keep the items of DynamoDB tables in a temporary file in %.200s: %s; "
                   "set TMPDIR, or load from a file",
                   temporary_directory(), strerror(errno));
    source->err = ERR_IO;
    return false;
}

static bool is_rereadable(const struct lines *input)
{
    return input->file_size && input->file != STDIN_FILENO;
}

// Blank lines take the place of the other records, so line numbers stay the same.
bool restore_defer(struct restore *restore, struct source *source)
{
    uint64_t line = restore->last_line;

    restore->last_line = source->input.number;
    if (is_rereadable(&source->input))
        return true;
    if (!restore->spool)
        restore->spool = temporary_open();
    if (!restore->spool)
        return spool_fail(source);
    while (++line < source->input.number)
        (void)fputc('\n', restore->spool);
    (void)fwrite(source->line.data, 1, source->line.size, restore->spool);
    (void)fputc('\n', restore->spool);
    return !ferror(restore->spool) || spool_fail(source);
}

bool restore_rewind(struct restore *restore, struct source *source)
{
    struct lines *input = &source->input;
    struct lines again = {
        .name = input->name, .file_size = input->file_size, .line_max = input->line_max};

    if (restore->spool ? fflush(restore->spool) || ferror(restore->spool) : !is_rereadable(input))
        return spool_fail(source);
    again.file = fcntl(restore->spool ? fileno(restore->spool) : input->file, F_DUPFD_CLOEXEC, 3);
    if (again.file < 0 || lseek(again.file, 0, SEEK_SET) != 0)
        return spool_fail(source);
    lines_close(input);
    *input = again;
    return true;
}

void restore_done(struct restore *restore)
{
    size_t at = 0;

    for (struct definition *one; (one = table_next(&restore->definitions, &at));)
        definition_free(one);
    table_done(&restore->definitions);
    if (restore->spool)
        (void)fclose(restore->spool);
    table_done(&restore->restored);
    table_done(&restore->described);
    arena_done(&restore->arena);
}
