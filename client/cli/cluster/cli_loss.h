// SPDX-License-Identifier: Apache-2.0
// What `cluster accept-loss` has found, and how it describes that to the operator.
#ifndef CLIENT_CLI_CLUSTER_CLI_LOSS_H
#define CLIENT_CLI_CLUSTER_CLI_LOSS_H

#include "client/cli/cli_survey.h"
#include "node/data/loss/loss.h"
#include "node/data/loss/shard_set.h"

struct loss_summary {
    const struct cluster_report *report; // from before the loss was accepted
    struct shard_set lost;
    uint64_t id;
    uint64_t at_risk;    // writes that running nodes have, and that the recovery may delete
    bool is_continued;   // an earlier run with this ID has recovered further shards
    bool is_accepted;    // the replicas are complete now
    struct buffer names; // of buckets whose properties are in lost shards: a u8 size, then bytes
    bool may_omit_names;
};

// Fills in the buckets. A failure only sets `may_omit_names`.
void loss_find_buckets(struct loss_summary *summary, struct quorate_client *client);

// The command that restores all of the lost shards.
const char *loss_restore_command(const struct loss_summary *summary);

// Prints what is lost, and the operator's remaining steps.
void loss_show(const struct loss_summary *summary, struct cli *cli);

#endif
