// SPDX-License-Identifier: Apache-2.0
// An export is a directory with manifest-summary.json, which has the number of items, and with
// data/*.json.gz. Each line of a data file is {"Item":{...}}.
#include "client/cli/transfer/cli_export.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json_tree.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client/cli/transfer/cli_definition.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { MANIFEST_MAX = 64 << 10 };

struct export
{
    struct arena names;
    const char **files;
    size_t count, next;
    bool has_manifest;
    struct arena line;
    struct buffer key, body;
};

// ---- files --------------------------------------------------------------------------------------

static int manifest_read(struct source *source, const char *directory)
{
    struct arena *arena = &source->export->names;
    struct buffer text = {0}, why = {0};
    struct json *manifest = NULL;
    int64_t count = -1;

    (void)text_file_read(arena_text(arena, "%s/manifest-summary.json", directory), MANIFEST_MAX,
                         &text, &why);
    if (!json_read(arena, arena_copy(arena, buffer_slice(&text)), &manifest) &&
        json_member(manifest, "itemCount"))
        (void)json_to_integer(json_member(manifest, "itemCount"), &count);
    buffer_done(&text);
    buffer_done(&why);
    if (count < 0) {
        complain("%s: there is no manifest-summary.json with an itemCount: give the export's "
                 "directory, AWSDynamoDB/ID, or one of its data files",
                 directory);
    } else if (slice_is(json_member_text(manifest, "outputFormat"), "ION") ||
               slice_is(json_member_text(manifest, "exportType"), "INCREMENTAL_EXPORT")) {
        complain("%s: load reads only full exports in the format DYNAMODB_JSON", directory);
    } else {
        source->total = (uint64_t)count;
        source->export->has_manifest = true;
        return 0;
    }
    return ERR_INVALID;
}

// macOS adds a file "._NAME" with the attributes of each file that it archives.
static int is_data_file(const struct dirent *entry)
{
    const char *suffix = strstr(entry->d_name, ".json");

    return entry->d_name[0] != '.' && suffix &&
           (strcmp(suffix, ".json.gz") == 0 || strcmp(suffix, ".json") == 0);
}

static int files_list(struct export *export, const char *directory)
{
    const char *data = arena_text(&export->names, "%s/data", directory);
    struct dirent **entries = NULL;
    int count = scandir(data, &entries, is_data_file, alphasort);

    export->count = count > 0 ? (size_t)count : 0;
    export->files = arena_alloc(&export->names, export->count * sizeof *export->files);
    for (int i = 0; i < count; i++) {
        export->files[i] = arena_text(&export->names, "%s/%s", data, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    if (count <= 0)
        complain("%s: found no *.json.gz files", data);
    return count > 0 ? 0 : ERR_INVALID;
}

int export_open(struct source *source, const char *path)
{
    struct export *export = memory_new(sizeof *export);
    struct stat about;

    source->export = export;
    if (!text_is_printable(slice_of_text(load_options.table))) {
        complain("--table: this is not the name of a table");
        return ERR_INVALID;
    }
    if (stat(path, &about) || !S_ISDIR(about.st_mode))
        return source_open_file(source, path);
    if (manifest_read(source, path) || files_list(export, path))
        return ERR_INVALID;
    return source_open_file(source, export->files[export->next++]);
}

void export_close(struct source *source)
{
    if (!source->export)
        return;
    arena_done(&source->export->names);
    arena_done(&source->export->line);
    buffer_done(&source->export->key);
    buffer_done(&source->export->body);
    free(source->export);
}

// ---- items --------------------------------------------------------------------------------------

static enum source_step refuse(struct source *source, enum source_step step, const char *why)
{
    (void)snprintf(source->why, sizeof source->why, "%s", why);
    return step;
}

// The record has the item's key. An item without one gets a unique key, and PutItem refuses it.
static enum source_step item_read(struct source *source, struct slice line)
{
    struct export *export = source->export;
    struct buffer *body = &export->body;
    const struct json *item;
    struct json *root;

    source->done++;
    arena_reset(&export->line);
    if (json_read(&export->line, line, &root))
        return refuse(source, SOURCE_BAD, "the line is not JSON; expected {\"Item\":{...}}");
    item = json_member(root, "Item");
    if (!item || item->type != JSON_OBJECT)
        return refuse(source, SOURCE_BAD,
                      "expected {\"Item\":{...}}, as in a full export in the format DYNAMODB_JSON");
    body->size = 0;
    buffer_add_format(body, "{\"TableName\":");
    text_add_json(body, slice_of_text(load_options.table));
    buffer_add_format(body, ",\"Item\":");
    json_write_tree(item, body);
    buffer_add_u8(body, '}');
    export->key.size = 0;
    if (!source->definition || !definition_add_key(source->definition, item, &export->key))
        buffer_add_u64(&export->key, source->done);
    record_set(&source->record, buffer_slice(&export->key), buffer_slice(body));
    return SOURCE_RECORD;
}

static enum source_step export_end(struct source *source)
{
    if (!source->export->has_manifest || source->done >= source->total || load_options.partial)
        return SOURCE_ENDED;
    source->input.name = source->cli->arguments[0];
    source->input.number = 0;
    (void)snprintf(source->why, sizeof source->why,
                   "the manifest counts %" PRIu64 " items, but the data files have only %" PRIu64
                   "; fetch the missing files and load again, or use --partial",
                   source->total, source->done);
    return SOURCE_WRONG;
}

void export_check_count(struct source *source, uint64_t distinct_keys)
{
    if (!source->export->has_manifest || distinct_keys == source->total)
        return;
    source->input.name = source->cli->arguments[0];
    source_report_loss(source,
                       "the manifest counts %" PRIu64 " items, but the data files have %" PRIu64
                       " distinct keys: %s",
                       source->total, distinct_keys,
                       distinct_keys < source->total ? "fetch the missing files and load again"
                                                     : "a file belongs to another export");
}

enum source_step export_take(struct source *source, bool may_wait)
{
    struct export *export = source->export;

    for (;;) {
        struct slice line;
        enum source_step taken = source_take_line(source, may_wait, &line);

        if (taken == SOURCE_WRONG ||
            (taken == SOURCE_RECORD && source->input.number == 1 && foreign_is(source)))
            return SOURCE_WRONG;
        if (taken == SOURCE_RECORD && text_trim(line).size)
            return item_read(source, line);
        if (taken == SOURCE_RECORD)
            continue;
        if (!may_wait)
            return SOURCE_LATER;
        if (export->next == export->count)
            return export_end(source);
        if (source_open_file(source, export->files[export->next++]))
            return refuse(source, SOURCE_WRONG, "the file cannot be read");
    }
}
