// SPDX-License-Identifier: Apache-2.0
// What a MULTI block contains. EXEC itself is in api.h.
#ifndef NODE_RESP_SCRIPT_BLOCK_H
#define NODE_RESP_SCRIPT_BLOCK_H

#include "node/resp/lock.h"

struct block_survey {
    struct key_list list; // of all its databases
    uint8_t database;     // of its first key
    uint32_t accesses;    // commands that use the database
    const char *obstacle; // the name of a command that no lock can isolate; or NULL
    bool writes;
    bool fits_program;   // as far as its commands and databases are concerned
    bool is_like_script; // it has one key and several commands, all of which scripts can call
};

struct block_survey block_survey(struct task *task);

// Reads the queued command at `*at` and moves past it. False: there are no more.
bool block_next(const struct session *session, size_t *at, struct resp_args *out);

// Reads the first command in these bytes, and returns its size.
size_t block_parse(struct slice bytes, struct resp_args *out);

// Caches the text of EVAL or SCRIPT LOAD, and turns the EVALSHA of a known script into EVAL.
// Returns whether the command can run at a leader.
bool block_resolve(const struct session *session, struct resp_args *args);

// Whether the command is a SELECT that succeeds.
bool block_selects(const struct command *command, const struct resp_args *args, uint8_t *out);

#endif
