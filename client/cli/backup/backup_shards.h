// SPDX-License-Identifier: Apache-2.0
// The shards that `restore --shards` selects. The numbers always refer to the live cluster. Each
// saved key is hashed again, so the shard count and hash seed of the backup do not matter.
#ifndef CLIENT_CLI_BACKUP_BACKUP_SHARDS_H
#define CLIENT_CLI_BACKUP_BACKUP_SHARDS_H

#include "base/option.h"
#include "client/cli/backup/backup_file.h"
#include "client/cli/cli_record.h"
#include "node/data/loss/shard_set.h"
#include "node/data/topology.h"

struct cli;

// Zeroed at first.
struct backup_shards {
    struct shard_set listed;
    uint32_t count;       // of the live cluster's shards
    uint32_t saved_count; // of the shards at the restore point, if it has grown since; else 0
    uint64_t seed;        // of its key hash
};

// Adds a list such as 3,8-11 to a struct shard_set.
option_reader backup_shards_read;

// Applies the list to this cluster, and reports if the restore point is from another cluster or
// shard count. Returns 0, or the exit code of a reported failure.
int backup_shards_bind(struct backup_shards *shards, const struct topology *topology,
                       const struct backup_label *point);

// Refuses shards that are still lost. Returns 0, or the exit code of a reported failure.
int backup_shards_check(const struct backup_shards *shards, struct cli *cli);

// Names the shards that doublings since the restore point have split from the listed ones.
void backup_shards_report_split(const struct backup_shards *shards);

// Whether the cluster stores this key, or these bucket properties, in a listed shard.
bool backup_shards_contain(const struct backup_shards *shards, const struct record *record);

#endif
