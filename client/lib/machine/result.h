// SPDX-License-Identifier: Apache-2.0
// From what the protocol says to what the application sees.
#ifndef CLIENT_LIB_RESULT_H
#define CLIENT_LIB_RESULT_H

#include "base/arena.h"
#include "client/quorate.h"
#include "client/quorate_plan.h"
#include "node/data/message.h"
#include "node/wire/decoder.h"

// A result with all that it points to. The result is its first member, so that the application's
// pointer leads back to it.
struct result_box {
    struct quorate_result result;
    struct wire_decoder decoder;
    struct arena arena;
    void *frame;       // a large reply; in the arena, it would inflate the next chunk
    struct reply keys; // as the node sent it: of listings and reports, and with is_record
    // The arena starts here, so that most results take one allocation.
    _Alignas(ARENA_ALIGN) uint8_t room[512];
};

struct result_box *result_box_new(void); // quorate_result_free frees it
void result_box_reset(struct result_box *box);
void result_box_done(struct result_box *box);

// Ends a blocking call: sets *out, or frees the result if `out` is NULL. Returns its error.
int result_hand_over(struct quorate_result *result, struct quorate_result **out);
int result_answer(int err, const char *message, struct quorate_result **out); // without a request

// Fills box->result from a reply, but for the message of a failure. Values and keys stay where the
// reply has them; all else goes to the box's arena.
void result_fill(struct result_box *box, const struct reply *reply);

struct quorate_bucket result_bucket_of(const struct bucket_properties *from);

// A copy of a reply's frame, of which a box keeps one.
struct slice result_keep(struct result_box *box, struct slice frame);

// A terminated copy of a text.
const char *result_text(struct result_box *box, struct slice text);

// Who owns what and what changes hands, in the box's arena; NULL when there is no record.
const struct quorate_record *result_record(struct result_box *box, const struct topology *topology);

static inline struct slice slice_of_bytes(struct quorate_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

static inline struct quorate_bytes bytes_of_slice(struct slice slice)
{
    return quorate_bytes(slice.data, slice.size);
}

// Users and rights, in the box's arena.
const struct quorate_access *result_access(struct result_box *box, const struct reply *reply);

// Levels as the application spells them to levels of a request, and back.
int level_of_public(int level);
#endif
