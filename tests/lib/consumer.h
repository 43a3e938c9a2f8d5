// SPDX-License-Identifier: Apache-2.0
// A consumer of the change feed in a world (world.h). It keeps a mirror of bucket "b", whose keys
// are numbers.
#ifndef TESTS_LIB_CONSUMER_H
#define TESTS_LIB_CONSUMER_H

#include "node/data/feed/cursor.h"
#include "tests/lib/query.h"

enum { KEYS = 200, VALUE_SIZE = 24, SECOND_US = 1000000, LOG_BYTES = 1 << 20 };

struct consumer {
    struct world *world;
    struct request request;
    char truth[KEYS][VALUE_SIZE];
    char mirror[KEYS][VALUE_SIZE];
    uint32_t hashes[KEYS];
    bool unconfirmed[KEYS];
    uint32_t counts[FEED_MARK + 1];
    enum feed_reason reason; // of the last reset
    struct world_reply last;
};

// Creates its world too, with four shards.
struct consumer *consumer_new(uint32_t nodes, uint32_t replicas, uint64_t feed_bytes);
struct consumer *consumer_new_in(const struct world_settings *settings, uint32_t replicas);
void consumer_free(struct consumer *consumer);

// Writes the keys from `from` to before `to`. An empty value deletes.
void consumer_write(struct consumer *consumer, uint32_t node, int from, int to, const char *value);

// Commits a plan and waits until it has been carried out.
void consumer_plan(struct consumer *consumer, const char *steps);

// One page, which advances the cursor but is not applied to the mirror. NULL after an error.
const struct feed_page *consumer_get(struct consumer *consumer, uint32_t node);

// Apply one page, or all pages, to the mirror. They return 0 or the last reply's error.
int consumer_take(struct consumer *consumer, uint32_t node);
int consumer_drain(struct consumer *consumer, uint32_t node);

// These drain the feed, and fail the test unless the mirror is right or the error contains `part`.
void consumer_expect_mirror(struct consumer *consumer, uint32_t node);
void consumer_expect_error(struct consumer *consumer, uint32_t node, int err, const char *part);

void cursor_encode(const struct cursor *cursor, struct buffer *out); // appends

#endif
