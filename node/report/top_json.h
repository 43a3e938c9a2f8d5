// SPDX-License-Identifier: Apache-2.0
// The load of the cluster as JSON. Each object is one line.
//
// /top.json is `quorate top --format json` without `shard_rates`. Like the busiest keys on the
// status page, it needs read permission for all buckets.
//
// /history.json has up to 60 `points`, the newest first and `step_ms` apart. Each has
// requests_per_s, repair_owed (the counter repair_backlog), get_p99_us and put_p99_us. A node keeps
// its points in memory, so they are missing while it is down and after it restarts.
#ifndef NODE_REPORT_TOP_JSON_H
#define NODE_REPORT_TOP_JSON_H

#include "node/report/top.h"

// At most `limit` keys, shards, buckets and clients.
void top_json(const struct top *top, uint32_t limit, bool with_all_shards, struct buffer *out);

// The members' histories: rates and backlogs are added up, and latencies are the highest.
void history_json(const struct top *top, struct buffer *out);

#endif
