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
// changes nothing, so placing it later cannot help. As a last resort, the operation that is due
// lapses, if it may.
enum pass { PASS_READS, PASS_REQUIRED, PASS_OPTIONAL, PASS_LAPSE, PASS_OVER };

// One level of the search: which operation is tried there.
struct frame {
    uint32_t op;
    uint32_t choice;
    uint32_t due;   // the unplaced operation that must take effect or lapse first; count: none
    uint64_t limit; // the same end, regular reads aside
    uint64_t set;   // hash of the placed operations
    enum pass pass;
};

// The unplaced operations form a circular list, whose head has the index `count`.
struct link {
    uint32_t next, previous;
};

struct search {
    const struct linear_history *history;
    struct frame *frames;
    uint8_t *states; // one for each frame
    bool *placed;
    struct link *links;
    struct table seen;
    uint64_t steps;
};

// Placements must be undone in reverse order, which keeps the links of placed operations valid.
static void set_placed(struct search *search, uint32_t op, bool is_placed)
{
    struct link link = search->links[op];

    search->placed[op] = is_placed;
    search->links[link.previous].next = is_placed ? link.next : op;
    search->links[link.next].previous = is_placed ? link.previous : op;
}

static struct frame frame_open(const struct search *search, uint64_t set)
{
    const struct linear_op *ops = search->history->ops;
    uint32_t count = search->history->count;
    struct frame frame = {.due = count, .limit = UINT64_MAX, .set = set};

    frame.op = search->links[count].next;
    for (uint32_t i = frame.op; i < count && ops[i].began <= frame.limit;
         i = search->links[i].next) {
        if (ops[i].is_optional && !ops[i].lapses)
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

    if (frame->pass == PASS_LAPSE)
        return frame->op == frame->due && op->lapses;
    return pass == frame->pass && (!op->before || !search->placed[op->before - 1]) &&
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
            frame->op = search->links[history->count].next;
        } else if (may_place(search, frame)) {
            return true;
        } else {
            frame->op = search->links[frame->op].next;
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
    enum linear_step step = LINEAR_YES;
    uint64_t hash;

    memcpy(state, state - size, size);
    search->steps += 1;
    if (frame->pass != PASS_LAPSE)
        step = history->step(history->data, frame->op, frame->choice++, state);
    if (step == LINEAR_NO_MORE) {
        frame->op = search->links[frame->op].next;
        frame->choice = 0;
    }
    if (step != LINEAR_YES ||
        (frame->pass == PASS_OPTIONAL && memcmp(state, state - size, size) == 0))
        return false;
    if (frame->pass == PASS_READS || frame->pass == PASS_LAPSE)
        frame->pass = PASS_OVER;
    hash = XXH3_64bits_withSeed(state, size, set);
    if (table_find(&search->seen, hash))
        return false;
    table_set(&search->seen, hash, search);
    set_placed(search, frame->op, true);
    frame[1] = frame_open(search, set);
    return true;
}

static enum linear_result run(struct search *search, struct linear_stuck *out)
{
    const struct linear_history *history = search->history;
    size_t size = history->state_size;
    uint64_t reached = 0;
    uint32_t depth = 0;

    search->frames[0] = frame_open(search, 0);
    while (search->frames[depth].due < history->count) {
        struct frame *frame = &search->frames[depth];
        uint64_t due = history->ops[frame->due].ended;

        if (due > reached || (due == reached && depth >= out->placed)) {
            reached = due;
            out->op = frame->due;
            out->placed = depth;
            if (out->state)
                memcpy(out->state, search->states + depth * size, size);
        }
        if (search->steps >= history->steps_max)
            return LINEAR_GAVE_UP;
        if (frame_seek(search, frame))
            depth += descend(search, depth);
        else if (depth == 0)
            return LINEAR_IMPOSSIBLE;
        else
            set_placed(search, search->frames[--depth].op, false);
    }
    return LINEAR_FOUND;
}

enum linear_result linear_search(const struct linear_history *history, struct linear_stuck *out)
{
    size_t levels = (size_t)history->count + 2;
    struct search search = {.history = history,
                            .frames = memory_new(levels * sizeof *search.frames),
                            .states = memory_new(levels * history->state_size),
                            .placed = memory_new(levels * sizeof *search.placed),
                            .links = memory_new(levels * sizeof *search.links)};
    enum linear_result result;

    memcpy(search.states, history->initial, history->state_size);
    for (uint32_t i = 0, head = history->count; i <= head; i++)
        search.links[i] = (struct link){i < head ? i + 1 : 0, i > 0 ? i - 1 : head};
    out->op = out->placed = 0;
    result = run(&search, out);
    table_done(&search.seen);
    free(search.frames);
    free(search.states);
    free(search.placed);
    free(search.links);
    return result;
}
