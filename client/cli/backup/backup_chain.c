// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_chain.h"

#include "base/file.h"
#include "client/cli/backup/backup_survey.h"
#include "client/cli/cli_output.h"
#include "net/secret.h"

#include <errno.h>
#include <sys/stat.h>

// Costs are in compressed bytes.
enum { RECORD_COST = 64, FILE_COST = 16 << 10, LONG_COST_MIN = 64 << 20 };

static void cost_add(struct backup_chain *chain, uint64_t size, uint64_t records, bool is_point)
{
    *(chain->has_point ? &chain->changes_cost : &chain->base_cost) +=
        size + records * RECORD_COST + FILE_COST;
    chain->has_point |= is_point;
}

static void costs_clear(struct backup_chain *chain)
{
    chain->has_point = false;
    chain->base_cost = chain->changes_cost = 0;
}

bool backup_chain_is_long(const struct backup_chain *chain)
{
    return chain->changes_cost > chain->base_cost && chain->changes_cost > LONG_COST_MIN;
}

static int generation_survey(struct backup_chain *chain)
{
    struct backup_set *set = &chain->set;
    int code = backup_survey(set, SURVEY_GENERATION);
    const struct backup_entry *newest = set->count ? &set->files[set->count - 1] : NULL;

    chain->is_broken = !newest || !newest->is_intact || newest->number != set->last_number;
    costs_clear(chain);
    for (size_t i = newest ? backup_set_base(set, set->count - 1) : 0; i < set->count; i++)
        cost_add(chain, set->files[i].size, set->files[i].records, set->files[i].is_point);
    return code;
}

// Even after damage, the newest readable label identifies the cluster and proves the key.
static int label_load(struct backup_chain *chain, bool *out_was_pruned)
{
    struct backup_set *set = &chain->set;
    bool is_withheld = false;

    for (size_t i = set->count; i-- > 0;) {
        int err = backup_set_read(set, i, &chain->label, NULL, NULL);

        chain->label.records = 0;
        if (!err ||
            (err == ERR_IO && !backup_survey_refresh(set, out_was_pruned) && *out_was_pruned))
            return 0;
        if (!backup_set_can_skip(set, err)) {
            backup_set_complain(set, &set->files[i], set->store.why);
            return err_exit(err);
        }
        chain->is_broken = true;
        is_withheld |= err == ERR_IO;
        backup_label_done(&chain->label);
    }
    chain->is_unidentified = is_withheld;
    return 0;
}

int backup_chain_open(struct backup_chain *chain, const char *location, const struct keyring *keys)
{
    int error = 0, code;

    *chain = (struct backup_chain){0};
    if (backup_location_is_foreign(location)) {
        complain("backup: %s looks like a remote of rclone or rsync; give s3://BUCKET/PREFIX, or "
                 "./%s for a new directory of that name",
                 location, location);
        return err_exit(ERR_INVALID);
    }
    if (!backup_location_is_url(location))
        error = mkdir(location, S_IRWXU) ? errno : file_sync_parent(location);
    if (error && error != EEXIST) {
        complain("cannot create %s: %s", location, strerror(error));
        return err_exit(ERR_INVALID);
    }
    code = backup_set_open(&chain->set, location, "backup", keys);
    for (bool repeats = true; !code && repeats && chain->set.count;) {
        repeats = false;
        code = generation_survey(chain);
        if (!code)
            code = label_load(chain, &repeats);
    }
    return code;
}

void backup_chain_close(struct backup_chain *chain)
{
    backup_writer_done(&chain->writer);
    backup_label_done(&chain->label);
    backup_set_close(&chain->set);
}

// MinIO accepts uploads under a prefix that is also the name of an object, but does not list them.
static int unlisted_report(const struct backup_set *set)
{
    complain("%s: the server's listing does not show this backup's files, so they cannot be "
             "restored; check that no object has the name of the prefix",
             set->store.location);
    return err_exit(ERR_IO);
}

int backup_chain_check(struct backup_chain *chain)
{
    struct backup_set *set = &chain->set;
    uint64_t expected = set->digest;
    bool was_empty = !set->count;
    int code = backup_set_list(set);

    if (code || set->digest == expected)
        return code;
    if (set->store.is_remote && was_empty && !set->count)
        return unlisted_report(set);
    if (set->last_number > chain->label.number) {
        complain("%s: another backup is writing here", set->store.location);
        return err_exit(ERR_PRECONDITION);
    }
    code = generation_survey(chain);
    chain->is_broken = chain->is_broken || set->files[set->count - 1].id != chain->label.id;
    return code;
}

void backup_chain_restart(struct backup_chain *chain)
{
    struct backup_label *label = &chain->label;

    backup_writer_done(&chain->writer);
    label->id = label->records = label->from_ms = 0;
    label->cursor.size = 0;
    chain->is_broken = false;
    costs_clear(chain);
}

int backup_chain_append(struct backup_chain *chain, uint64_t from_ms, uint64_t until_ms)
{
    struct backup_label *label = &chain->label;
    int code;

    if (!label->id && label->number < chain->set.last_number)
        label->number = chain->set.last_number;
    label->number++;
    label->parent = label->id;
    secret_random((uint8_t *)&label->id, sizeof label->id);
    label->id |= 1;
    label->from_ms = from_ms;
    label->until_ms = until_ms > label->until_ms ? until_ms : label->until_ms + 1;
    code = backup_set_add(&chain->set, &chain->writer, label);
    if (code == err_exit(ERR_PRECONDITION) && !backup_set_list(&chain->set) && !chain->set.count)
        code = unlisted_report(&chain->set);
    cost_add(chain, label->size, label->records, from_ms != 0);
    label->records = 0;
    return code;
}
