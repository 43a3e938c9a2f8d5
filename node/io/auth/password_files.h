// SPDX-License-Identifier: Apache-2.0
// Finds out whether a password that is stored in a file on this node still works. A check takes a
// quarter of a second, so it runs in a thread, and only when that user's password has changed.
#ifndef NODE_IO_AUTH_PASSWORD_FILES_H
#define NODE_IO_AUTH_PASSWORD_FILES_H

#include "node/core/node.h"

#include <pthread.h>

enum { PASSWORD_FILES_MAX = 3 }; // of --admin, bootstrap-admin and secrets

struct password_file {
    char *path;
    struct buffer user, password;
    struct buffer secret; // the user's hash at the last check
    bool works;
};

// A zeroed struct is ready for use.
struct password_files {
    struct password_file files[PASSWORD_FILES_MAX];
    size_t count;
    pthread_t thread;
    bool is_checking;
    bool any_works;
};

// Copies its arguments. Ignores a path that is not a regular file.
void password_files_add(struct password_files *all, const char *path, struct slice user,
                        struct slice password);

// At start, and a few times a second: whether any of the passwords works.
bool password_files_sweep(struct password_files *all, const struct node *node);

void password_files_done(struct password_files *all);

#endif
