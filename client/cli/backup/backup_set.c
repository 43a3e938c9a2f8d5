// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_set.h"

#include "base/check.h"
#include "base/text.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_options.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { NUMBER_DIGITS = 10 };

static const char digits[] = "0123456789";

// ---- files --------------------------------------------------------------------------------------

const char *backup_set_path(struct backup_set *set, struct backup_name name)
{
    set->path.size = 0;
    buffer_add_format(&set->path, "%s/%0*" PRIu64 "%s.zst", set->directory, NUMBER_DIGITS,
                      name.number, name.is_base ? ".base" : "");
    buffer_add_u8(&set->path, 0);
    return (const char *)set->path.data;
}

static bool name_read(const char *text, struct backup_name *out)
{
    if (strspn(text, digits) != NUMBER_DIGITS)
        return false;
    out->number = strtoull(text, NULL, 10);
    out->is_base = strcmp(text + NUMBER_DIGITS, ".base.zst") == 0;
    return out->is_base || strcmp(text + NUMBER_DIGITS, ".zst") == 0;
}

static int name_compare(const void *left, const void *right)
{
    const struct backup_name *a = left, *b = right;

    return a->number != b->number ? (a->number > b->number) - (a->number < b->number)
                                  : a->is_base - b->is_base;
}

// Returns 0 or an errno.
static int names_list(struct backup_set *set)
{
    DIR *directory = opendir(set->directory);
    struct buffer names = {0};
    const struct dirent *entry;
    struct backup_name name;
    int error;

    if (!directory)
        return errno;
    for (errno = 0; (entry = readdir(directory)); errno = 0) {
        if (name_read(entry->d_name, &name))
            buffer_add(&names, &name, sizeof name);
    }
    error = errno;
    (void)closedir(directory);
    set->names = (void *)names.data;
    set->count = names.size / sizeof name;
    if (set->count)
        qsort(set->names, set->count, sizeof name, name_compare);
    return error;
}

// Returns 0 or an errno.
static int lock_take(struct backup_set *set, const char *job)
{
    int file;

    buffer_add_format(&set->temporary, "%s/.%s.tmp", set->directory, job);
    buffer_add_u8(&set->temporary, 0);
    buffer_add_format(&set->path, "%s/.%s.lock", set->directory, job);
    buffer_add_u8(&set->path, 0);
    file = open((const char *)set->path.data, O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (file < 0)
        return errno;
    set->lock = file;
    return flock(file, LOCK_EX | LOCK_NB) ? errno : 0;
}

int backup_set_open(struct backup_set *set, const char *directory, const char *job)
{
    int error;

    *set = (struct backup_set){.directory = directory};
    error = job ? lock_take(set, job) : 0;
    if (error == EWOULDBLOCK) {
        complain("%s: another %s is running in this directory", directory, job);
        return err_exit(ERR_PRECONDITION);
    }
    if (!error)
        error = names_list(set);
    if (error)
        complain("%s: %s", directory, strerror(error));
    return error ? err_exit(ERR_INVALID) : 0;
}

void backup_set_close(struct backup_set *set)
{
    if (set->lock)
        (void)close(set->lock);
    free(set->names);
    buffer_done(&set->path);
    buffer_done(&set->temporary);
}

const char *backup_set_label(struct backup_set *set, size_t index, struct backup_label *out)
{
    struct backup_name name = set->names[index];
    const char *wrong = backup_label_read(backup_set_path(set, name), out);

    if (!wrong && (out->number != name.number || name.is_base != !out->parent))
        return "the file has been renamed";
    return wrong;
}

// ---- restore points -----------------------------------------------------------------------------

int backup_set_base(struct backup_set *set, size_t index, size_t *out)
{
    for (; !set->names[index].is_base; index--) {
        if (index == 0 || set->names[index - 1].number + 1 != set->names[index].number) {
            complain("%s: the backup is incomplete: the file before it is missing",
                     backup_set_path(set, set->names[index]));
            return err_exit(ERR_DAMAGED);
        }
    }
    *out = index;
    return 0;
}

// Times increase with the numbers. So a file that cannot be read matters only if no readable file
// between it and the restore point is too new already.
int backup_set_find(struct backup_set *set, uint64_t time_ms, size_t *out,
                    struct backup_label *label)
{
    uint64_t unreadable = 0; // the number of a file that may be a better restore point

    *out = SIZE_MAX;
    for (size_t i = set->count; i-- > 0 && *out == SIZE_MAX;) {
        uint64_t number = set->names[i].number;

        if (i + 1 < set->count && set->names[i + 1].number > number + 1 &&
            !set->names[i + 1].is_base)
            unreadable = number + 1;
        if (backup_set_label(set, i, label))
            unreadable = number;
        else if (label->until_ms > time_ms)
            unreadable = 0;
        else if (label->from_ms)
            *out = i;
    }
    if (!unreadable || (*out != SIZE_MAX && label->until_ms == time_ms))
        return 0;
    complain("%s: file number %" PRIu64 " is missing or unreadable, and may be the restore point; "
             "quorate backup verify shows the cause and the newest intact point",
             set->directory, unreadable);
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
static bool date_read(const char *text, uint64_t *out_ms)
{
    struct tm parts = {0}, zone = {0};
    const char *at = strptime(text, "%Y-%m-%d", &parts);
    int day = parts.tm_mday;
    uint64_t ms = 0;
    time_t seconds;

    at = at && (*at == 'T' || *at == ' ') ? strptime(at + 1, "%H:%M:%S", &parts) : NULL;
    if (at && (*at == '.' || *at == ',')) {
        size_t count = strspn(++at, digits);

        for (size_t i = 0; i < 3; i++)
            ms = ms * 10 + (i < count ? (uint64_t)(at[i] - '0') : 0);
        at += count;
    }
    at = at ? strptime(at, "%z", &zone) : NULL;
    if (!at || *at)
        return false;
    seconds = timegm(&parts) - zone.tm_gmtoff;
    *out_ms = (uint64_t)seconds * 1000 + ms;
    return seconds > 0 && parts.tm_mday == day;
}

int backup_time_read(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    uint64_t ms, now_ms = cli_wall_ms();

    if (text[strspn(text, digits)] && text_read_ms(text, &ms) == 0)
        return option_put(row, at, ms < now_ms ? now_ms - ms : 1);
    if (date_read(text, &ms))
        return option_put(row, at, ms);
    return option_refuse(why, "give a time with its zone, like 2027-01-05T10:00:00Z or "
                              "2027-01-05T11:00:00+01:00, or an age like 90s, 10m, 12h or 7d");
}
