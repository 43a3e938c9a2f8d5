// SPDX-License-Identifier: Apache-2.0
// Everything that the page can ask for: files that are compiled into the program, and queries. The
// server answers a query when it arrives, and an export answers a fixed set in advance.
#ifndef SIM_SCENARIO_EXPLORE_SITE_H
#define SIM_SCENARIO_EXPLORE_SITE_H

#include "base/buffer.h"

struct site_file {
    const char *name; // "/page.js"; NULL ends the list
    const char *text;
};

extern const struct site_file site_files[];

bool site_file_is(const struct site_file *file, const char *extension);

// Appends the script site.js, which defines LESSONS as [{name, text}], and ANSWERS as this JSON.
void site_script(struct slice answers, struct buffer *out);

// Appends JSON, or returns false and appends the reason. The buffer must be empty.
typedef bool site_query(struct slice body, struct buffer *out);

// The query at this path, or NULL. The fields of a form must come in the order shown.
//
//   /run         a scenario; see scenario_record
//   /map         nodes=4&shards=8&vnodes=4&replicas=1&theta=0&changes=jd&key=cart; see map.h
//   /comparison  nodes=10&shards=256&vnodes=128&replicas=3&theta=0.99; see compare.h
//   /placement   the same and &seed=1, for programs that want one sample
//   /ranges      no fields; see ranges.h
//   /storage     no fields; see storage.h
site_query *site_query_at(struct slice path);

#endif
