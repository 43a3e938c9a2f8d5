// SPDX-License-Identifier: Apache-2.0
// RENAME and RENAMENX: every record of one key is written under the other, then deleted where it
// was.
#ifndef NODE_RESP_RENAME_H
#define NODE_RESP_RENAME_H

#include "node/resp/task.h"

void rename_start(struct task *task); // RENAMENX, too

// COPY: the same without deleting the source.
void rename_copy(struct task *task);

// Records that the target has all of the source, before the source's records are deleted.
struct rename_journal {
    bool exists;
    uint64_t newest; // stamp among the records that were copied
    struct slice target;
};

void rename_journal_request(struct task *task, enum method method, struct slice source,
                            struct request *out);
void rename_journal_value(struct task *task, uint64_t newest, struct slice target,
                          struct request *out);

// The result points into the reply.
struct rename_journal rename_journal_read(const struct reply *reply);

#endif
