// SPDX-License-Identifier: Apache-2.0
// Commands that depend on what is there: of several that come at once, each sees what the one
// before has left. They hold the key's lock, which keeps plain writes out, and they commit by
// compare-and-set, which needs a majority and holds even when the lock is lost. A command that must
// read first repeats if the key has changed before its write.
#ifndef NODE_RESP_WINNER_H
#define NODE_RESP_WINNER_H

#include "node/resp/task.h"

// The options of SET.
struct set_wish {
    bool absent;  // NX
    bool present; // XX
    bool gets;
    bool keeps_ttl;
};

// From the third argument on; a time becomes the expiry of the task. False: answered with an error.
bool set_wish_read(struct task *task, struct set_wish *out);

void winner_set(struct task *task, const struct set_wish *wish);
void winner_setnx(struct task *task);
void winner_getset(struct task *task);
void winner_getdel(struct task *task);
void winner_append(struct task *task);
void winner_setrange(struct task *task);
void winner_incrbyfloat(struct task *task);
void winner_hsetnx(struct task *task);
void winner_hincrbyfloat(struct task *task);

// Computes a member's next value from the present one, which is empty if there is none. Returns
// an error reply or NULL. If it leaves `out` empty, nothing is written and the reply is nil.
typedef const char *winner_updater(struct task *task, struct slice value, struct slice *out);

// Updates the record of task->kind that the second argument names, and replies with its new value.
void winner_update(struct task *task, winner_updater *update);

#endif
