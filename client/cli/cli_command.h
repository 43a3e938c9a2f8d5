// SPDX-License-Identifier: Apache-2.0
// The commands of the program. Each takes the options that were read and returns the exit code.
#ifndef CLIENT_CLI_CLI_COMMAND_H
#define CLIENT_CLI_CLI_COMMAND_H

#include "client/cli/cli_options.h"

int command_get(struct cli *cli);
int command_put(struct cli *cli);
int command_del(struct cli *cli);
int command_expire(struct cli *cli);
int command_load(struct cli *cli);
int command_dump(struct cli *cli);
int command_keys(struct cli *cli);
int command_watch(struct cli *cli);
int command_bucket_set(struct cli *cli);
int command_bucket_show(struct cli *cli);
int command_bucket_list(struct cli *cli);
int command_bucket_drop(struct cli *cli);
int command_cluster_accept_loss(struct cli *cli);
int command_cluster_can_stop(struct cli *cli);
int command_cluster_finalize(struct cli *cli);
int command_cluster_init(struct cli *cli);
int command_cluster_plan(struct cli *cli);
int command_cluster_status(struct cli *cli);
int command_verify(struct cli *cli);
int command_compact(struct cli *cli);
int command_members(struct cli *cli);
int command_ping(struct cli *cli);

extern const struct option_table watch_table, keys_table, load_table, dump_table, verify_table;
extern const struct option_table bucket_list_table, bucket_drop_table, cluster_init_table;
extern const struct option_table cluster_plan_table, cluster_can_stop_table, cluster_status_table;
extern const struct option_table cluster_accept_loss_table, members_table;

// ---- cli_types.c ----

int command_counter_add(struct cli *cli);
int command_counter_get(struct cli *cli);
int command_counter_del(struct cli *cli);
int command_set_add(struct cli *cli);
int command_set_remove(struct cli *cli);
int command_set_has(struct cli *cli);
int command_set_members(struct cli *cli);
int command_hash_put(struct cli *cli);
int command_hash_get(struct cli *cli);
int command_hash_add(struct cli *cli);
int command_hash_remove(struct cli *cli);

#endif
