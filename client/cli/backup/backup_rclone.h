// SPDX-License-Identifier: Apache-2.0
// Runs rclone, which does all the communication with S3.
#ifndef CLIENT_CLI_BACKUP_BACKUP_RCLONE_H
#define CLIENT_CLI_BACKUP_BACKUP_RCLONE_H

#include "base/buffer.h"

#include <stdio.h>
#include <sys/types.h>

enum { RCLONE_ARGUMENTS_MAX = 8, RCLONE_NO_DIRECTORY = 3, RCLONE_NO_TRANSFER = 9 };

struct rclone {
    // Filled by the caller; the rest is zeroed.
    const char *arguments[RCLONE_ARGUMENTS_MAX];
    int input;    // a file for its standard input; 0: none
    FILE *output; // NULL if it could not be started
    // private
    FILE *messages;
    pid_t pid;
    int error;
};

// Translates the AWS environment variables into rclone's, unless the user has set those.
void rclone_configure(void);

void rclone_start(struct rclone *rclone);

// Closes the output and waits. Returns 0, or else rclone's exit code or -1, and the cause.
int rclone_finish(struct rclone *rclone, char *out_why, size_t size);

// Whether such a cause says that the server is unreachable or failing, rather than refusing.
bool rclone_is_outage(const char *why);

#endif
