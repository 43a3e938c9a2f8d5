// SPDX-License-Identifier: Apache-2.0
// The users, permissions, API keys and access state in a restore point.
#ifndef CLIENT_CLI_BACKUP_BACKUP_USERS_H
#define CLIENT_CLI_BACKUP_BACKUP_USERS_H

#include "client/cli/cli_options.h"
#include "gossip/keyring.h"
#include "node/data/security/access.h"

// Replaces `list` with the cluster's encoded list if that differs. Only then is the list exported,
// which the node writes to its audit log. Returns the error of *out, which the caller frees.
int backup_users_fetch(struct quorate_client *client, struct buffer *list, bool *out_changed,
                       struct quorate_result **out);

// A restore adds the entries that the target has never had. It changes no password, and brings back
// no user, grant or key that was removed from the target. The functions return 0, or the exit code
// of a reported failure.
struct backup_users {
    struct cli *cli;
    struct quorate_client *client; // an admin of the target, or anonymous while access is off
    const char *login;             // the user who continues the restore once access is on
    struct keyring keyring;        // the old cluster keys
    struct access saved, target;
};

// Writes nothing. Checks that the restore can authenticate after it has turned access on, and lists
// the API keys that it cannot decrypt.
int backup_users_check(struct backup_users *users, struct slice saved);

// Adds the entries, and turns access on if it was on.
int backup_users_restore(struct backup_users *users);

// Restores the signing of causal contexts.
int backup_users_seal(const struct backup_users *users, struct quorate_client *client);

void backup_users_done(struct backup_users *users);

#endif
