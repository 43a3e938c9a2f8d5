// SPDX-License-Identifier: Apache-2.0
// What a MULTI block contains. EXEC itself is in api.h.
#ifndef NODE_RESP_SCRIPT_BLOCK_H
#define NODE_RESP_SCRIPT_BLOCK_H

#include "node/resp/lock.h"

struct block_survey {
    struct key_list list;
    uint8_t database;     // of its keys
    uint32_t accesses;    // commands that use the database
    const char *obstacle; // to a lock set, among the commands
    bool writes;
    bool fits_program;   // as far as its commands and databases are concerned
    bool is_like_script; // it has one key and several commands, all of which scripts can call
};

struct block_survey block_survey(struct task *task);

// Reads the queued command at `*at` and moves past it. False: there are no more.
bool block_next(const struct session *session, size_t *at, struct resp_args *out);

// Whether the command is a SELECT that succeeds.
bool block_selects(const struct command *command, const struct resp_args *args, uint8_t *out);

#endif
