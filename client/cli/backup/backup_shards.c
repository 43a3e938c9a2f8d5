// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_shards.h"

#include "client/cli/cli_output.h"
#include "client/cli/cli_suggest.h"
#include "client/cli/cli_survey.h"
#include "client/cli/transfer/cli_order.h"
#include "node/data/feed/cursor.h"

#include <inttypes.h>

int backup_shards_read(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    (void)row;
    if (!shard_set_read(at, slice_of_text(text)))
        return 0;
    return option_refuse(why, "give shard numbers and ranges from 0 to %d, such as 3,8-11",
                         SHARDS_MAX - 1);
}

// The feed's cursor, which every release saves, has the shard count of the point.
int backup_shards_bind(struct backup_shards *shards, const struct topology *topology,
                       const struct backup_label *point)
{
    struct arena arena = {0};
    struct cursor cursor;

    if (shards->listed.end > topology->shards) {
        complain("restore: there is no shard %" PRIu32 "; this cluster has shards 0 to %" PRIu32,
                 shards->listed.end - 1, topology->shards - 1);
        return err_exit(ERR_INVALID);
    }
    shards->count = topology->shards;
    shards->seed = topology->seed;
    if (point->cluster != topology->cluster)
        complain("restore: this is a backup of another cluster (%016" PRIx64 "); --shards selects "
                 "the keys that this cluster stores in those shards",
                 point->cluster);
    else if (!cursor_decode(buffer_slice(&point->cursor), &arena, &cursor) &&
             cursor.shards < topology->shards)
        shards->saved_count = cursor.shards;
    if (shards->saved_count)
        complain("restore: the shard count has grown from %" PRIu32 " to %" PRIu32 " since this "
                 "point; --shards refers to the current numbers",
                 shards->saved_count, topology->shards);
    arena_done(&arena);
    return 0;
}

int backup_shards_check(const struct backup_shards *shards, struct cli *cli)
{
    struct survey survey;
    bool has_result = cli_survey_briefly(cli, &survey);
    const struct shard_set *lost = has_result ? survey.report.diagnosis.lost : NULL;
    int code = 0;

    for (uint32_t shard = 0; lost && !code && shard < lost->end; shard++) {
        if (!shard_set_has(lost, shard) || !shard_set_has(&shards->listed, shard))
            continue;
        complain("restore: shard %" PRIu32 " is still lost, so nothing was restored; first see: %s",
                 shard, suggest_command("cluster accept-loss"));
        code = err_exit(ERR_PRECONDITION);
    }
    cli_survey_done(&survey);
    return code;
}

// The list does not say at which shard count it was printed, so each possible count gets a line.
void backup_shards_report_split(const struct backup_shards *shards)
{
    for (uint32_t count = shards->saved_count; count && count < shards->count; count *= 2) {
        struct shard_set rest = {0};
        struct arena arena = {0};

        if (shards->listed.end > count)
            continue;
        for (uint32_t shard = count; shard < shards->count; shard++) {
            if (shard_set_has(&shards->listed, shard % count))
                shard_set_add(&rest, shard);
        }
        complain("restore: if the cluster had %" PRIu32 " shards at the time of the loss, more "
                 "shards are still to restore; repeat the command with --shards %s",
                 count, shard_set_text(&rest, SHARDS_MAX, &arena));
        arena_done(&arena);
    }
}

// A malformed key counts as selected, so that the reader of the backup reports it.
bool backup_shards_contain(const struct backup_shards *shards, const struct record *record)
{
    struct key key;

    if (!order_locate(shards->seed, slice_of(record->bytes.data, record->bucket_size), record,
                      &key))
        return true;
    return shard_set_has(&shards->listed, key_shard(&key, shards->count));
}
