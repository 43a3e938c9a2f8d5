// SPDX-License-Identifier: Apache-2.0
#include "node/data/feed/feed.h"

const char *const feed_start_names[] = {"now", "snapshot", NULL};
const char *const feed_event_names[] = {"put", "delete", "reset", "sweep", "mark", NULL};
const char *const feed_type_names[] = {"plain", "string", "hash", "set", "zset", NULL};
const char *const feed_reason_names[] = {"snapshot", "trimmed", "lost", "unreachable", NULL};
