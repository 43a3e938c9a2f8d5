// SPDX-License-Identifier: Apache-2.0
// Commands that go through a whole data base, and the scans of one hash or set.
#ifndef NODE_RESP_LISTING_SCAN_H
#define NODE_RESP_LISTING_SCAN_H

#include "node/resp/task.h"

void scan_scan(struct task *task);
void scan_hscan(struct task *task);
void scan_sscan(struct task *task);
void scan_zscan(struct task *task);
void scan_keys(struct task *task);
void scan_dbsize(struct task *task);
void scan_flushdb(struct task *task);
void scan_flushall(struct task *task);

#endif
