// SPDX-License-Identifier: Apache-2.0
// A configuration is the set of operations placed so far and the state that they lead to. The cache
// holds 64-bit hashes of configurations; a collision could cause a false alarm, with a probability
// below 2^-24 for a search of a million steps.
#include "sim/faults/checker/linear.h"

#include "base/check.h"
#include "base/rng.h"
#include "base/table.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

// The order in which operations are tried. A read that fits is placed at once and for good: it
// changes nothing, so placing it later cannot help.
enum pass { PASS_READS, PASS_REQUIRED, PASS_OPTIONAL, PASS_OVER };

// One level of the search: which operation is tried there.
struct frame {
    uint32_t first; // all earlier operations are placed
    uint32_t op;
    uint32_t choice;
    uint32_t due;   // the required operation that ends first among those not placed; count: none
    uint64_t limit; // the same end, regular reads aside
    uint64_t set;   // hash of the placed operations
    enum pass pass;
};

struct search {
    const struct linear_history *history;
    struct frame *frames;
    uint8_t *states; // one for each frame
    bool *placed;
    struct table seen;
    uint64_t steps;
};

static struct frame frame_open(const struct search *search, uint32_t first, uint64_t set)
{
    const struct linear_op *ops = search->history->ops;
    uint32_t count = search->history->count;
    struct frame frame = {.due = count, .limit = UINT64_MAX, .set = set};

    while (first < count && search->placed[first])
        first += 1;
    frame.first = frame.op = first;
    for (uint32_t i = first; i < count && ops[i].began <= frame.limit; i++) {
        if (search->placed[i] || ops[i].is_optional)
            continue;
        if (frame.due == count || ops[i].ended < ops[frame.due].ended)
            frame.due = i;
        if (!ops[i].is_regular_read && ops[i].ended < frame.limit)
            frame.limit = ops[i].ended;
    }
    return frame;
}

static bool may_place(const struct search *search, const struct frame *frame)
{
    const struct linear_op *ops = search->history->ops;
    const struct linear_op *op = &ops[frame->op];
    enum pass pass = op->is_regular_read ? PASS_READS
                     : op->is_optional   ? PASS_OPTIONAL
                                         : PASS_REQUIRED;

    return !search->placed[frame->op] && pass == frame->pass &&
           (!op->after || search->placed[op->after - 1] || ops[op->after - 1].is_optional);
}

// Moves to the next operation that may come first. False: there is none left.
static bool frame_seek(const struct search *search, struct frame *frame)
{
    const struct linear_history *history = search->history;

    while (frame->pass != PASS_OVER) {
        uint64_t limit = frame->pass == PASS_READS ? frame->limit : history->ops[frame->due].ended;

        if (frame->op == history->count || history->ops[frame->op].began > limit) {
            frame->pass += 1;
            frame->op = frame->first;
        } else if (may_place(search, frame)) {
            return true;
        } else {
            frame->op += 1;
        }
    }
    return false;
}

// Tries the frame's current choice. True if it leads to a new configuration, which is then open.
static bool descend(struct search *search, uint32_t depth)
{
    const struct linear_history *history = search->history;
    struct frame *frame = &search->frames[depth];
    size_t size = history->state_size;
    uint8_t *state = search->states + (depth + 1) * size;
    uint64_t set = frame->set ^ rng_mix(frame->op + 1);
    enum linear_step step;
    uint64_t hash;

    memcpy(state, state - size, size);
    search->steps += 1;
    step = history->step(history->data, frame->op, frame->choice++, state);
    if (step == LINEAR_NO_MORE) {
        frame->op += 1;
        frame->choice = 0;
    }
    if (step != LINEAR_YES ||
        (frame->pass == PASS_OPTIONAL && memcmp(state, state - size, size) == 0))
        return false;
    if (frame->pass == PASS_READS)
        frame->pass = PASS_OVER;
    hash = XXH3_64bits_withSeed(state, size, set);
    if (table_find(&search->seen, hash))
        return false;
    table_set(&search->seen, hash, search);
    search->placed[frame->op] = true;
    frame[1] = frame_open(search, frame->first, set);
    return true;
}

static enum linear_result run(struct search *search, uint32_t *out_stuck)
{
    const struct linear_history *history = search->history;
    uint64_t reached = 0;
    uint32_t depth = 0;

    search->frames[0] = frame_open(search, 0, 0);
    while (search->frames[depth].due < history->count) {
        struct frame *frame = &search->frames[depth];

        if (history->ops[frame->due].ended >= reached) {
            reached = history->ops[frame->due].ended;
            *out_stuck = frame->due;
        }
        if (search->steps >= history->steps_max)
            return LINEAR_GAVE_UP;
        if (frame_seek(search, frame))
            depth += descend(search, depth);
        else if (depth == 0)
            return LINEAR_IMPOSSIBLE;
        else
            search->placed[search->frames[--depth].op] = false;
    }
    return LINEAR_FOUND;
}

enum linear_result linear_search(const struct linear_history *history, uint32_t *out_stuck)
{
    size_t levels = (size_t)history->count + 2;
    struct search search = {.history = history,
                            .frames = memory_new(levels * sizeof *search.frames),
                            .states = memory_new(levels * history->state_size),
                            .placed = memory_new(levels * sizeof *search.placed)};
    enum linear_result result;

    memcpy(search.states, history->initial, history->state_size);
    result = run(&search, out_stuck);
    table_done(&search.seen);
    free(search.frames);
    free(search.states);
    free(search.placed);
    return result;
}
