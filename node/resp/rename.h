// SPDX-License-Identifier: Apache-2.0
// RENAME and RENAMENX: every record of one key is written under the other, then deleted where it
// was.
#ifndef NODE_RESP_RENAME_H
#define NODE_RESP_RENAME_H

#include "node/resp/gather.h"

void rename_start(struct task *task); // RENAMENX, too

// COPY: the same without deleting the source.
void rename_copy(struct task *task);

// For RESTORE, which is authorized: writes these records to its key as COPY does, and answers.
void rename_restore(struct task *task, const struct gathered *source, bool replaces);

#endif
