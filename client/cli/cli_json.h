// SPDX-License-Identifier: Apache-2.0
// What the client library gives back, as JSON: see base/json.h for the rest.
#ifndef CLIENT_CLI_CLI_JSON_H
#define CLIENT_CLI_CLI_JSON_H

#include "base/json.h"
#include "client/quorate.h"

// A dot, as dot_text writes it.
void json_dot(struct buffer *out, const char *name, struct quorate_dot dot);

// A token.
void json_token(struct buffer *out, const char *name, struct quorate_bytes token);

// "bucket" and "key", each with its encoding.
void json_key(struct buffer *out, struct quorate_key key);

// The lines of a text, as an array.
void json_lines(struct buffer *out, const char *name, const char *lines);

struct json;

// The value of a number that was read; 0 for NULL and for anything else.
double json_to_double(const struct json *number);

// "actor:counter", the actor in 16 hex digits.
void dot_text(struct buffer *out, struct quorate_dot dot);

// "2026-01-31T12:34:56.789Z".
void time_text(struct buffer *out, uint64_t ms);

#endif
