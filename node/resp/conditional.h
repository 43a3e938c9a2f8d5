// SPDX-License-Identifier: Apache-2.0
// Commands whose write depends on the present value of a string or field. They run at the key's
// leader at every consistency level (script/submit.h), so each sees the result of the one before.
#ifndef NODE_RESP_CONDITIONAL_H
#define NODE_RESP_CONDITIONAL_H

#include "node/resp/task.h"

struct set_options {
    bool if_absent;  // NX
    bool if_present; // XX
    bool gets;
    bool keeps_ttl;
};

// SET with at least one of these options. The string gets the expiry of the task.
void conditional_set(struct task *task, struct set_options options);

void conditional_setnx(struct task *task);
void conditional_getset(struct task *task);
void conditional_getdel(struct task *task);
void conditional_append(struct task *task);
void conditional_setrange(struct task *task);
void conditional_incrbyfloat(struct task *task);
void conditional_hsetnx(struct task *task);
void conditional_hincrbyfloat(struct task *task);

#endif
