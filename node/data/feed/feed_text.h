// SPDX-License-Identifier: Apache-2.0
// What `quorate watch` and the HTTP feed share: events as JSON, and the rules of a consumer.
#ifndef NODE_DATA_FEED_FEED_TEXT_H
#define NODE_DATA_FEED_FEED_TEXT_H

#include "node/data/feed/feed.h"

// Each of these appends one object.
void feed_event_json(const struct feed_event *event, struct buffer *out);
void feed_cursor_json(struct slice cursor, struct buffer *out);

// Appends the members "values" and "context", as the reply to a get has them.
void versions_json(const struct version *versions, uint32_t count, struct slice token,
                   struct buffer *out);

// Reads "I/N", where I is less than N. ERR_INVALID.
int feed_part_read(const char *text, uint32_t *out_part, uint32_t *out_parts);

// Whether a consumer should repeat a request that failed with this error.
bool feed_error_is_transient(int err);

#endif
