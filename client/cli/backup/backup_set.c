// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_set.h"

#include "base/date.h"
#include "base/rng.h"
#include "base/text.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_options.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

enum { NUMBER_DIGITS = 10, BATCH_FILES = 256, BATCH_BYTES = 32 << 20, SMALL_FILE = 1 << 20 };

static const char digits[] = "0123456789";
static const char marker_suffix[] = ".damaged";

// ---- listing ------------------------------------------------------------------------------------

struct found_files {
    const struct backup_set *set;
    struct buffer files, markers; // of backup_entry
    uint64_t last_number;
    bool has_other_encryption;
};

struct backup_name backup_set_name(const struct backup_set *set, const struct backup_entry *file)
{
    struct backup_name name;

    (void)snprintf(name.text, sizeof name.text, "%0*" PRIu64 "%s.zst%s", NUMBER_DIGITS,
                   file->number, file->is_base ? ".base" : "", set->keys->count ? ".enc" : "");
    return name;
}

static bool suffix_take(const char **text, const char *suffix)
{
    bool matches = strncmp(*text, suffix, strlen(suffix)) == 0;

    *text += matches ? strlen(suffix) : 0;
    return matches;
}

static void name_visit(void *data, const char *name, uint64_t size)
{
    struct found_files *found = data;
    struct backup_entry file = {.number = strtoull(name, NULL, 10), .size = size};
    bool is_encrypted;

    if (strspn(name, digits) != NUMBER_DIGITS)
        return;
    name += NUMBER_DIGITS;
    file.is_base = suffix_take(&name, ".base");
    if (!suffix_take(&name, ".zst"))
        return;
    is_encrypted = suffix_take(&name, ".enc");
    file.is_marked = suffix_take(&name, marker_suffix);
    if (*name)
        return;
    found->has_other_encryption |= is_encrypted != (found->set->keys->count > 0);
    found->last_number = file.number > found->last_number ? file.number : found->last_number;
    buffer_add(file.is_marked ? &found->markers : &found->files, &file, sizeof file);
}

static int entry_compare(const void *left, const void *right)
{
    const struct backup_entry *a = left, *b = right;

    return a->number != b->number ? (a->number > b->number) - (a->number < b->number)
                                  : a->is_base - b->is_base;
}

static uint64_t entry_digest(const struct backup_entry *file)
{
    return rng_mix(rng_mix(file->number * 4 + (file->is_base ? 2U : 0U) + file->is_marked) +
                   file->size);
}

uint64_t backup_set_digest(const struct backup_set *set, uint64_t last_number)
{
    uint64_t digest = 0;

    for (size_t i = 0; i < set->count && set->files[i].number <= last_number; i++)
        digest += entry_digest(&set->files[i]);
    return digest;
}

static int store_report(const struct backup_set *set, int err)
{
    if (err)
        complain("%s: %s", set->store.location, set->store.why);
    return err ? err_exit(err) : 0;
}

int backup_set_list(struct backup_set *set)
{
    struct found_files found = {.set = set};
    int err;

    while ((err = backup_store_list(&set->store, name_visit, &found)) == ERR_AGAIN ||
           backup_store_retries(&set->store, err))
        found.files.size = found.markers.size = 0;
    free(set->files);
    set->files = (void *)found.files.data;
    set->count = found.files.size / sizeof *set->files;
    set->last_number = found.last_number;
    set->batch = 0;
    if (set->count)
        qsort(set->files, set->count, sizeof *set->files, entry_compare);
    for (size_t at = 0; set->count && at < found.markers.size; at += sizeof *set->files) {
        struct backup_entry *file =
            bsearch(found.markers.data + at, set->files, set->count, sizeof *file, entry_compare);

        if (file)
            file->is_marked = true;
    }
    buffer_done(&found.markers);
    set->digest = backup_set_digest(set, UINT64_MAX);
    if (!err && found.has_other_encryption)
        err = backup_store_fail(
            &set->store, ERR_DENIED,
            set->keys->count
                ? "this backup is not encrypted: omit --key-file, or use a new directory"
                : "this backup is encrypted: give --key-file");
    return store_report(set, err);
}

int backup_set_open(struct backup_set *set, const char *location, const char *job,
                    const struct keyring *keys)
{
    int code;

    *set = (struct backup_set){.keys = keys};
    code = store_report(set, backup_store_open(&set->store, location, job));
    return code ? code : backup_set_list(set);
}

void backup_set_close(struct backup_set *set)
{
    backup_store_close(&set->store);
    free(set->files);
    arena_done(&set->arena);
}

// ---- files --------------------------------------------------------------------------------------

// Starting rclone costs more than downloading a small file, so its neighbours in the same
// generation come with it.
static void batch_fetch(struct backup_set *set, size_t index)
{
    size_t first = index, end = index + 1;
    struct buffer names = {0};
    uint64_t bytes = 0;

    if (!set->store.is_remote || set->files[index].size > SMALL_FILE)
        return;
    while (first % BATCH_FILES && !set->files[first].is_base)
        first--;
    if (set->batch == first + 1)
        return;
    while (end % BATCH_FILES && end < set->count && !set->files[end].is_base)
        end++;
    for (size_t i = first; i < end; i++) {
        if (set->files[i].size > SMALL_FILE || bytes >= BATCH_BYTES)
            continue;
        bytes += set->files[i].size;
        buffer_add_format(&names, "%s\n", backup_set_name(set, &set->files[i]).text);
    }
    backup_store_prefetch(&set->store, buffer_slice(&names));
    set->batch = first + 1;
    buffer_done(&names);
}

int backup_set_read(struct backup_set *set, size_t index, struct backup_label *label,
                    backup_line_take *take, void *data)
{
    const struct backup_entry *file = &set->files[index];
    struct backup_name name = backup_set_name(set, file);
    int err;

    batch_fetch(set, index);
    do {
        err = backup_label_read(&set->store, set->keys, name.text, file->size, label);
    } while (backup_store_retries(&set->store, err));
    if (!err && (label->number != file->number || file->is_base != !label->parent))
        err = backup_store_fail(&set->store, ERR_DAMAGED, "the file has been renamed");
    return err || !take ? err : backup_file_read(&set->store, name.text, label, take, data);
}

bool backup_set_can_skip(struct backup_set *set, int err)
{
    return err == ERR_DAMAGED || (err == ERR_IO && backup_store_responds(&set->store));
}

void backup_set_complain(const struct backup_set *set, const struct backup_entry *file,
                         const char *why)
{
    complain("%s/%s: %s", set->store.location, backup_set_name(set, file).text, why);
}

int backup_set_add(struct backup_set *set, struct backup_writer *writer, struct backup_label *label)
{
    struct backup_entry file = {.number = label->number, .is_base = !label->parent};
    struct backup_name name = backup_set_name(set, &file);
    bool is_local_failure = writer->error && set->store.is_remote;
    int err = backup_writer_finish(writer, label, name.text);

    if (err) {
        complain("cannot write %s/%s%s: %s", set->store.location, name.text,
                 is_local_failure ? " to TMPDIR" : "", set->store.why);
        return err_exit(err);
    }
    file.size = label->size;
    set->digest += entry_digest(&file);
    set->last_number = file.number > set->last_number ? file.number : set->last_number;
    return 0;
}

// The newest file is removed first, so that an interruption leaves valid restore points.
int backup_set_remove(struct backup_set *set, const bool *selected)
{
    struct buffer names = {0};
    int err;

    for (size_t i = set->count; i-- > 0;) {
        struct backup_name name = backup_set_name(set, &set->files[i]);

        if (selected[i])
            buffer_add_format(&names, "%s\n", name.text);
        if (selected[i] && set->files[i].is_marked)
            buffer_add_format(&names, "%s%s\n", name.text, marker_suffix);
    }
    err = backup_store_remove(&set->store, buffer_slice(&names));
    buffer_done(&names);
    if (err)
        complain("cannot remove files from %s: %s", set->store.location, set->store.why);
    return err ? err_exit(err) : 0;
}

void backup_set_mark(struct backup_set *set, struct backup_entry *file, bool is_damaged)
{
    const char *name;
    int err;

    if (file->is_marked == is_damaged)
        return;
    name = arena_text(&set->arena, "%s%s", backup_set_name(set, file).text, marker_suffix);
    err = is_damaged ? backup_store_touch(&set->store, name)
                     : backup_store_remove(&set->store,
                                           slice_of_text(arena_text(&set->arena, "%s\n", name)));
    if (err)
        complain("cannot %s %s/%s: %s%s", is_damaged ? "record the damage in" : "remove",
                 set->store.location, name, set->store.why,
                 is_damaged ? "; run the next backup with --full" : "");
    else
        file->is_marked = is_damaged;
}

// ---- restore points -----------------------------------------------------------------------------

size_t backup_set_base(const struct backup_set *set, size_t index)
{
    while (index > 0 && !set->files[index].is_base)
        index--;
    return index;
}

const char *backup_set_link_fault(const struct backup_set *set, size_t index,
                                  const struct backup_label *label, uint64_t previous_id)
{
    if (set->files[index].is_base)
        return NULL;
    if (index == 0 || set->files[index - 1].number + 1 != set->files[index].number)
        return "the backup is incomplete: the file before it is missing";
    if (previous_id && previous_id != label->parent)
        return "the file belongs to another backup than the file before it";
    return NULL;
}

// Times increase with the numbers. So a file that cannot be read matters only if no readable file
// between it and the restore point is too new already.
int backup_set_find(struct backup_set *set, uint64_t time_ms, bool only_atomic, size_t *out,
                    struct backup_label *label)
{
    uint64_t unreadable = 0; // the number of a file that may be a better restore point

    *out = SIZE_MAX;
    for (size_t i = set->count; i-- > 0 && *out == SIZE_MAX;) {
        uint64_t number = set->files[i].number;
        int err = backup_set_read(set, i, label, NULL, NULL);

        if (err && err != ERR_DAMAGED)
            backup_set_complain(set, &set->files[i], set->store.why);
        if (err && !backup_set_can_skip(set, err))
            return err_exit(err);
        if (i + 1 < set->count && set->files[i + 1].number > number + 1 &&
            !set->files[i + 1].is_base)
            unreadable = number + 1;
        if (err)
            unreadable = number;
        else if (label->until_ms > time_ms)
            unreadable = 0;
        else if (label->from_ms && (label->is_atomic || !only_atomic))
            *out = i;
    }
    if (!unreadable || (*out != SIZE_MAX && label->until_ms == time_ms))
        return 0;
    complain("%s: file number %" PRIu64 " is missing or unreadable, and may be the restore point; "
             "quorate backup verify shows the cause and the newest intact point",
             set->store.location, unreadable);
    return err_exit(ERR_DAMAGED);
}

// ---- times --------------------------------------------------------------------------------------

struct backup_time backup_time_of(uint64_t ms)
{
    struct backup_time time;
    struct buffer text = {0};

    time_text(&text, ms);
    (void)snprintf(time.text, sizeof time.text, "%.*s", (int)text.size, (const char *)text.data);
    buffer_done(&text);
    return time;
}

// RFC 3339. The zone is required, because a guess could restore the wrong hour.
static bool moment_read(const char *text, uint64_t *out_ms)
{
    struct date date;

    if (!date_read(text, &date) || !date.has_zone || date.seconds <= 0)
        return false;
    *out_ms = (uint64_t)date.seconds * 1000 + (uint64_t)(date.fraction * 1000 + 1e-9);
    return true;
}

// Months and years have their greatest length, so that prune never keeps too little.
static bool age_read(const char *text, uint64_t *out_ms)
{
    static const struct {
        const char *name;
        uint64_t minutes;
    } units[] = {{"min", 1}, {"w", 7 * 1440ULL}, {"mo", 31 * 1440ULL}, {"y", 366 * 1440ULL}};
    size_t size = strspn(text, digits);

    for (size_t i = 0; size && size < 7 && i < sizeof units / sizeof *units; i++) {
        if (strcmp(text + size, units[i].name) == 0) {
            *out_ms = strtoull(text, NULL, 10) * units[i].minutes * 60000;
            return true;
        }
    }
    return text[size] && text_read_ms(text, out_ms) == 0;
}

int backup_time_read(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    uint64_t ms, now_ms = cli_wall_ms();

    if (age_read(text, &ms) && text[strlen(text) - 1] == 'm') // months in other backup tools
        return option_refuse(why, "write %sin for minutes, or %so for months", text, text);
    if (age_read(text, &ms))
        return option_put(row, at, ms < now_ms ? now_ms - ms : 1);
    if (moment_read(text, &ms))
        return option_put(row, at, ms);
    return option_refuse(
        why, "give a time with its zone, like 2027-01-05T10:00:00Z or "
             "2027-01-05T11:00:00+01:00, or an age like 90s, 10min, 12h, 7d, 2w, 6mo or 1y");
}
