// SPDX-License-Identifier: Apache-2.0
// Reads Redis replies (RESP2 and RESP3) token by token, without allocating.
#ifndef NODE_DATA_RESP_READER_H
#define NODE_DATA_RESP_READER_H

#include "base/slice.h"

struct resp_token {
    char type; // the first byte, such as '$'; 0 after an error
    bool is_null;
    int64_t number;    // an integer, or the number of values in an array, set or map
    struct slice text; // a bulk string, or else the rest of the line; it points into the input
};

// After an error, every further token is empty, so the caller can check once at the end.
struct resp_reader {
    struct slice rest;
    int err; // ERR_AGAIN: the input ends within a token. ERR_PROTOCOL: it is not RESP.
};

// The values of an array, set or map follow as tokens of their own.
struct resp_token resp_take(struct resp_reader *reader);

// Skips `count` values, including the values within them.
void resp_skip(struct resp_reader *reader, int64_t count);

static inline bool resp_is_aggregate(struct resp_token token)
{
    return token.type == '*' || token.type == '~' || token.type == '%';
}

#endif
