// SPDX-License-Identifier: Apache-2.0
// --admin FILE: the way back for who has lost the password of the last admin. Whoever can start a
// node on its data can read all of that anyway; so he may name an admin, too.
#ifndef NODE_IO_AUTH_ADMIN_H
#define NODE_IO_AUTH_ADMIN_H

#include "node/io/auth/password_files.h"
#include "node/io/config/settings.h"
#include "node/io/loop/loop.h"
#include "node/io/loop/ticket.h"

struct login_file {
    struct buffer name;     // empty: there is no such file
    struct buffer password; // until it is hashed
    struct buffer secret;   // its hash
};

struct admin {
    struct loop *loop;
    struct tickets *tickets;
    struct ticket_list asked;
    struct login_file rescuer; // of --admin
    struct login_file first;   // of bootstrap-admin
    struct password_files files;
    int step;
    uint64_t retry_ms; // after a refusal
};

// Reads NAME:PASSWORD from the files of --admin and bootstrap-admin. ERR_INVALID with `why`.
int admin_read(struct admin *admin, const struct settings *settings, struct buffer *why);

// For the state machine. Points into both arguments.
struct bootstrap admin_bootstrap(const struct admin *admin, const struct settings *settings);

// Once the loop runs, again and again: does the next thing that is left to do.
void admin_sweep(struct admin *admin);

void admin_done(struct admin *admin);

#endif
