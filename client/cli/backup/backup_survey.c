// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_survey.h"

#include "client/cli/backup/backup_lines.h"
#include "node/data/security/access.h"

#include <stdlib.h>

int backup_survey_line(void *data, struct slice line)
{
    return backup_line_read(line, data) ? 0 : ERR_DAMAGED;
}

static int file_read(struct backup_set *set, size_t index, bool reads_lines,
                     struct backup_label *label)
{
    struct backup_line line = {0};
    struct access users = {0};
    int err = backup_set_read(set, index, label, reads_lines ? backup_survey_line : NULL, &line);

    if (!err && access_decode(buffer_slice(&label->users), &users))
        err = backup_store_fail(&set->store, ERR_DAMAGED, "its list of users is corrupt");
    if (!err && !reads_lines && set->files[index].is_marked)
        err = backup_store_fail(&set->store, ERR_DAMAGED, "a verification found the file corrupt");
    access_done(&users);
    record_done(&line.record);
    return err;
}

static int file_survey(struct backup_set *set, size_t index, bool reads_lines)
{
    struct backup_entry *file = &set->files[index];
    bool is_replaced = index + 1 < set->count && file[1].number == file->number;
    struct backup_label label = {0};
    int err = file_read(set, index, reads_lines, &label);

    file->is_corrupt = err == ERR_DAMAGED;
    file->is_unreadable = err == ERR_IO;
    file->fault = err ? arena_text(&set->arena, "%s", set->store.why)
                      : backup_set_link_fault(set, index, &label, index ? file[-1].id : 0);
    file->is_intact = !file->fault && (file->is_base || file[-1].is_intact);
    file->is_point = file->is_intact && label.from_ms && !is_replaced;
    file->is_atomic = label.is_atomic;
    file->is_whole = label.is_whole;
    file->id = err ? 0 : label.id;
    file->records = label.records;
    file->from_ms = label.from_ms;
    file->until_ms = label.until_ms;
    backup_label_done(&label);
    return err;
}

// Returns 0, or the error that has ended the survey.
static int files_survey(struct backup_set *set, enum backup_survey_scope scope, bool *out_has_fault)
{
    size_t first = scope == SURVEY_GENERATION ? backup_set_base(set, set->count - 1) : 0;

    *out_has_fault = false;
    for (size_t i = first; i < set->count; i++) {
        int err = file_survey(set, i, scope == SURVEY_LINES);

        *out_has_fault |= set->files[i].fault != NULL;
        if (err && !backup_set_can_skip(set, err))
            return err;
    }
    return 0;
}

int backup_survey_refresh(struct backup_set *set, bool *out_has_changed)
{
    struct backup_entry *files = set->files;
    size_t count = set->count;
    uint64_t last = files[count - 1].number, digest = backup_set_digest(set, last);
    int code;

    set->files = NULL;
    code = backup_set_list(set);
    *out_has_changed = !code && digest != backup_set_digest(set, last);
    if (*out_has_changed) {
        free(files);
        return 0;
    }
    free(set->files);
    set->files = files;
    set->count = count;
    return code;
}

int backup_survey(struct backup_set *set, enum backup_survey_scope scope)
{
    int err = 0, code = 0;

    for (bool repeats = true; repeats && set->count;) {
        arena_reset(&set->arena);
        err = files_survey(set, scope, &repeats);
        if (repeats)
            code = backup_survey_refresh(set, &repeats);
    }
    for (size_t i = 0; i < set->count; i++) {
        if (set->files[i].fault)
            backup_set_complain(set, &set->files[i], set->files[i].fault);
    }
    return err ? err_exit(err) : code;
}

const struct backup_entry *backup_survey_newest(const struct backup_set *set)
{
    for (size_t i = set->count; i-- > 0;) {
        if (set->files[i].is_point)
            return &set->files[i];
    }
    return NULL;
}
