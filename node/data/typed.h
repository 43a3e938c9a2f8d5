// SPDX-License-Identifier: Apache-2.0
// Values of typed buckets (group.h): texts, and the sums that make counters.
//
//     text   u8 0, bytes
//     sum    u8 1, u64 actor and varint counter of the text that it is added to (0, 0: to none),
//            u64 node, i64 amount
//
// A sum is all that one node has added to a text. A key's value is its newest text plus the sums
// that count on it (counter.h), so a counter keeps counting on both sides of a partition.
#ifndef NODE_DATA_TYPED_H
#define NODE_DATA_TYPED_H

#include "node/data/object.h"

enum typed_kind { TYPED_NOTHING, TYPED_TEXT, TYPED_NUMBER };

struct typed_sum {
    struct dot text; // counter 0: it is added to no text
    uint64_t node;
    int64_t amount;
};

void typed_write_text(struct slice text, struct buffer *out);
void typed_write_sum(const struct typed_sum *sum, struct buffer *out);

bool typed_is_text(struct slice value);

// 0, or ERR_INVALID when the value is not a sum.
int typed_read_sum(struct slice value, struct typed_sum *out);

// The dot of the newest text; zero if there is none.
struct dot typed_base(const struct version *versions, uint32_t count);

// What the versions of a key amount to. A number is shown as its decimal digits.
struct typed_view {
    enum typed_kind kind;
    struct slice text;   // into the version
    int64_t number;      // at its bounds when the sum would be beyond them
    uint64_t stamp;      // of the newest text; without one of the newest sum
    uint64_t expires_ms; // of the newest text, or of sums on none; 0: never
};
void typed_view(const struct version *versions, uint32_t count, struct typed_view *out);

// Who adds, and which sums are its own to fold into the next one. Two nodes that folded one sum
// would count it twice; so would one that folded what it may get back from elsewhere.
struct typed_adder {
    uint64_t node;
    uint64_t actor; // its present life, whose dots from `from` on are its own, in any era
    uint64_t from;
    bool settled; // so are all of its earlier lives: whatever they wrote is known to all owners
    const struct dot *base; // adds to this text, even if the versions lack it; NULL: to the newest
};

// What an addition makes of a key.
struct typed_addition {
    struct typed_sum sum; // takes the place of the sums that are folded
    int64_t total;        // what the key then holds
    bool fresh;           // it held nothing
    bool unsettled;       // a sum was left alone for want of `settled`
};

// Adds to what the versions amount to. Those that are folded move behind *count; the others keep
// their order. ERR_INVALID: the text is no number; ERR_TOO_LARGE: it would be beyond 64 bits.
int typed_add(struct version *versions, uint32_t *count, const struct typed_adder *adder,
              int64_t amount, struct typed_addition *out);

// A whole decimal number as Redis takes it: no sign but '-', no blank, no leading zero.
bool typed_integer(struct slice text, int64_t *out);

#endif
