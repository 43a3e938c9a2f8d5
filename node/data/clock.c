// SPDX-License-Identifier: Apache-2.0
// A clock is one sorted array of runs. Every operation on two clocks walks both in order, once, and
// gallops over stretches that do not matter, so that a small clock against a large one costs
// small * log(large) and two of one size cost their sum.
//
// An operation that rewrites `into` needs no second array: it moves the runs of `into` to the end
// of their (grown) memory and writes the result from the beginning. The result never overtakes
// what is still to be read, because each run read, of either clock, gives at most one run of the
// result:
//
//     | result ->      ... | what is left of into -> |
//     0                    at                    total
//
// The two start apart by as many places as the other clock has runs. If that clock is far longer,
// the result is counted first, so that only its length determines time and memory.
//
// A fold stands in front, in the place of all that would: so what it has is set aside first, and
// the rest is a matter of runs.
//
// Sums of counters are guarded: UINT64_MAX is a counter like any other (a stranger may send it).
#include "node/data/clock.h"

#include "base/check.h"
#include "base/err.h"

#include <assert.h>
#include <stdlib.h>

enum { RUNS_MIN = 4, JOIN_FEW = 4, FAR_LONGER = 16 };

// Most clocks have a run for each of three owners: so few are looked at one after the other.
enum { SCAN_MAX = 4 };

static_assert(sizeof(struct run) == 3 * sizeof(uint64_t), "runs are compared as bytes");

struct clock clock_in(struct arena *arena)
{
    return (struct clock){.arena = arena};
}

void clock_done(struct clock *clock)
{
    if (!clock->arena)
        free(clock->runs);
    *clock = (struct clock){.arena = clock->arena};
}

int dot_compare(struct dot a, struct dot b)
{
    if (a.actor != b.actor)
        return a.actor < b.actor ? -1 : 1;
    return a.counter < b.counter ? -1 : a.counter > b.counter;
}

static void runs_grow(struct clock *clock, uint32_t need)
{
    uint32_t capacity = clock->capacity * 2;
    struct run *runs;

    if (capacity < need)
        capacity = need < RUNS_MIN ? RUNS_MIN : need;
    if (clock->arena) {
        runs = arena_alloc(clock->arena, capacity * sizeof *runs);
        if (clock->count)
            memcpy(runs, clock->runs, clock->count * sizeof *runs);
    } else {
        runs = memory_grow(clock->runs, capacity * sizeof *runs);
    }
    clock->runs = runs;
    clock->capacity = capacity;
}

static inline void runs_reserve(struct clock *clock, uint32_t need)
{
    if (need <= clock->capacity)
        return;
    if (clock->count || !clock->arena || need > RUNS_MIN) {
        runs_grow(clock, need);
    } else { // most clocks are small, and live for one step
        clock->runs = arena_alloc(clock->arena, RUNS_MIN * sizeof *clock->runs);
        clock->capacity = RUNS_MIN;
    }
}

// True when the run ends before the dot.
static inline bool run_before(const struct run *run, uint64_t actor, uint64_t counter)
{
    return run->actor < actor || (run->actor == actor && run->last < counter);
}

// Of runs[low..high) the first that does not end before the dot, `high` when all do.
static inline uint32_t run_find(const struct run *runs, uint32_t low, uint32_t high, struct dot dot)
{
    while (high - low > SCAN_MAX) {
        uint32_t middle = low + (high - low) / 2;

        if (run_before(&runs[middle], dot.actor, dot.counter))
            low = middle + 1;
        else
            high = middle;
    }
    while (low < high && run_before(&runs[low], dot.actor, dot.counter))
        low += 1;
    return low;
}

// The same, for a walk in order: looks near `low` first, then twice as far, and then everywhere.
static uint32_t run_gallop(const struct clock *clock, uint32_t low, struct dot dot)
{
    uint32_t step = 1;
    uint32_t at = low;

    while (at < clock->count && run_before(&clock->runs[at], dot.actor, dot.counter)) {
        low = at + 1;
        at = step < FAR_LONGER && step < clock->count - at ? at + step : clock->count;
        step *= 2;
    }
    return run_find(clock->runs, low, at, dot);
}

static inline uint32_t run_seek(const struct clock *clock, uint32_t low, struct dot dot)
{
    if (clock->count - low > SCAN_MAX)
        return run_gallop(clock, low, dot);
    return run_find(clock->runs, low, clock->count, dot);
}

// How many runs are of lesser actors.
static inline uint32_t runs_below(const struct clock *clock, uint64_t actor)
{
    if (!clock->count || clock->runs[0].actor >= actor)
        return 0;
    return run_find(clock->runs, 0, clock->count, (struct dot){actor, 0});
}

struct clock clock_below(const struct clock *clock, uint64_t actor)
{
    uint32_t count = runs_below(clock, actor);

    return (struct clock){.runs = clock->runs, .count = count, .capacity = count};
}

static inline void runs_drop_below(struct clock *clock, uint64_t actor)
{
    uint32_t count = runs_below(clock, actor);

    clock->count -= count;
    if (count)
        memmove(clock->runs, clock->runs + count, clock->count * sizeof *clock->runs);
}

bool clock_contains(const struct clock *clock, struct dot dot)
{
    uint32_t at = run_find(clock->runs, 0, clock->count, dot);

    if (at < clock->count && clock->runs[at].actor == dot.actor)
        return clock->runs[at].first <= dot.counter;
    return dot.actor < clock_folded(clock);
}

// Puts a run in place of runs[from..to).
static void runs_replace(struct clock *clock, uint32_t from, uint32_t to, struct run run)
{
    uint32_t behind = clock->count - to;

    if (from == to)
        runs_reserve(clock, clock->count + 1);
    if (from + 1 != to && behind)
        memmove(&clock->runs[from + 1], &clock->runs[to], behind * sizeof run);
    clock->runs[from] = run;
    clock->count = from + 1 + behind;
}

// Runs of one actor that overlap or touch: nothing is missing between them.
static inline bool run_reaches(const struct run *left, const struct run *right)
{
    return left->actor == right->actor && right->first - 1 <= left->last;
}

// Adds a run; `at` is the first run of the clock that does not end before the dot in front of it.
static void run_put(struct clock *clock, uint32_t at, struct run run)
{
    uint32_t to = at;

    while (to < clock->count && clock->runs[to].actor == run.actor &&
           clock->runs[to].first - 1 <= run.last) {
        if (clock->runs[to].first < run.first)
            run.first = clock->runs[to].first;
        if (clock->runs[to].last > run.last)
            run.last = clock->runs[to].last;
        to += 1;
    }
    runs_replace(clock, at, to, run);
    if (era_is_first(run.actor))
        runs_drop_below(clock, run.actor);
    check_slow(clock_valid(clock));
}

// The same. Nearly always it goes on where the only run of its actor ends.
static inline void run_insert(struct clock *clock, uint32_t at, struct run run)
{
    struct run *there = at < clock->count ? &clock->runs[at] : NULL;

    if (!there || there->actor != run.actor || there->first > run.first ||
        (at + 1 < clock->count && there[1].actor == run.actor))
        run_put(clock, at, run);
    else if (there->last < run.last)
        there->last = run.last;
}

bool clock_add(struct clock *clock, struct dot dot)
{
    struct dot front = {dot.actor, dot.counter - 1};
    uint32_t at = run_find(clock->runs, 0, clock->count, front);
    const struct run *run = at < clock->count ? &clock->runs[at] : NULL;

    check(dot.actor && dot.counter);
    if (run && run->actor == dot.actor && run->first <= dot.counter && dot.counter <= run->last)
        return false;
    if (dot.actor < clock_folded(clock))
        return false;
    run_insert(clock, at, (struct run){dot.actor, dot.counter, dot.counter});
    return true;
}

void clock_add_run(struct clock *clock, struct run run)
{
    struct dot front = {run.actor, run.first - 1};

    check(run.actor && run.first && run.first <= run.last);
    if (run.actor >= clock_folded(clock))
        run_insert(clock, run_find(clock->runs, 0, clock->count, front), run);
}

// Moves the runs to the end of memory that has room for `extra` more; returns where they begin.
static uint32_t runs_set_back(struct clock *clock, uint32_t extra)
{
    runs_reserve(clock, clock->count + extra);
    memmove(clock->runs + extra, clock->runs, clock->count * sizeof *clock->runs);
    return extra;
}

// Appends a run that begins behind the begin of the last one.
static inline void run_append(struct clock *clock, struct run run)
{
    struct run *last = clock->count ? &clock->runs[clock->count - 1] : NULL;

    if (last && run_reaches(last, &run)) {
        if (run.last > last->last)
            last->last = run.last;
    } else {
        clock->runs[clock->count++] = run;
    }
}

static inline bool run_starts_before(const struct run *a, const struct run *b)
{
    return a->actor < b->actor || (a->actor == b->actor && a->first < b->first);
}

static inline bool is_far_longer(const struct clock *a, const struct clock *b)
{
    return a->count / FAR_LONGER > b->count;
}

static uint32_t runs_emit(struct run *out, uint32_t count, const struct run *runs, uint32_t more)
{
    if (out)
        memmove(out + count, runs, more * sizeof *runs);
    return count + more;
}

// Counts the runs of the union, and writes them unless `out` is NULL. It looks at each run of
// `few`, and skips or copies whole stretches of `many`.
static uint32_t runs_unite(const struct clock *few, const struct clock *many, struct run *out)
{
    uint32_t at = runs_below(many, clock_folded(few)), count = 0;

    for (uint32_t i = runs_below(few, clock_folded(many)); i < few->count;) {
        struct run run = few->runs[i];
        uint32_t touched = run_seek(many, at, (struct dot){run.actor, run.first - 1});

        count = runs_emit(out, count, many->runs + at, touched - at);
        at = touched;
        if (at < many->count && run_starts_before(&many->runs[at], &run))
            run.first = many->runs[at].first;
        for (; i < few->count && run_reaches(&run, &few->runs[i]); i++) {
            run.last = few->runs[i].last > run.last ? few->runs[i].last : run.last;
            at = run_seek(many, at, (struct dot){run.actor, run.last});
            if (at < many->count && run_reaches(&run, &many->runs[at]))
                run.last = many->runs[at++].last;
        }
        count = runs_emit(out, count, &run, 1);
    }
    return runs_emit(out, count, many->runs + at, many->count - at);
}

uint32_t clock_join_count(const struct clock *a, const struct clock *from)
{
    return from->count ? runs_unite(a, from, NULL) : a->count;
}

static void join_uneven(struct clock *into, const struct clock *from)
{
    bool is_short = into->count < from->count;
    uint32_t at = runs_set_back(into, is_short ? clock_join_count(into, from) : from->count);
    struct clock ours = {.runs = into->runs + at, .count = into->count};

    into->count = runs_unite(is_short ? &ours : from, is_short ? from : &ours, into->runs);
    check_slow(clock_valid(into));
}

void clock_join(struct clock *into, const struct clock *from)
{
    uint64_t ours_folded = clock_folded(into), theirs_folded = clock_folded(from);
    uint32_t end = into->count + from->count;
    uint32_t at;

    if (into->count == 0) {
        clock_copy(into, from);
        return;
    }
    if (from->count <= JOIN_FEW) {
        for (uint32_t i = 0; i < from->count; i++)
            clock_add_run(into, from->runs[i]);
        return;
    }
    if (is_far_longer(into, from) || is_far_longer(from, into)) {
        join_uneven(into, from);
        return;
    }
    at = runs_set_back(into, from->count);
    into->count = 0;
    for (uint32_t i = 0; at < end || i < from->count;) {
        bool ours =
            i == from->count || (at < end && run_starts_before(&into->runs[at], &from->runs[i]));

        run_append(into, ours ? into->runs[at++] : from->runs[i++]);
    }
    runs_drop_below(into, ours_folded > theirs_folded ? ours_folded : theirs_folded);
    check_slow(clock_valid(into));
}

// Each run of `what` that ends inside a run of `a` is followed by one piece of the result.
uint32_t clock_subtract_count(const struct clock *a, const struct clock *what)
{
    uint32_t at = 0, count = 0;

    for (uint32_t i = runs_below(a, clock_folded(what)); i < a->count; i++) {
        const struct run *run = &a->runs[i];
        uint32_t first = run_seek(what, at, (struct dot){run->actor, run->first});

        at = run_seek(what, first, (struct dot){run->actor, run->last});
        count += at - first + (first == what->count || run_starts_before(run, &what->runs[first]));
    }
    return count;
}

// Leaves of `into` what the other has (`inside`), or what it lacks.
static void runs_cut(struct clock *into, const struct clock *with, bool inside)
{
    uint32_t folded = runs_below(into, clock_folded(with));
    uint32_t extra =
        is_far_longer(with, into) ? into->count + clock_subtract_count(into, with) : with->count;
    uint32_t end = into->count + extra;
    uint32_t at = runs_set_back(into, extra);
    uint32_t i = 0;

    into->count = inside ? folded : 0;
    memmove(into->runs, into->runs + at, into->count * sizeof *into->runs);
    for (at += folded; at < end;) {
        struct run left = into->runs[at++];
        bool whole = false;

        i = run_seek(with, i, (struct dot){left.actor, left.first});
        for (; i < with->count && with->runs[i].actor == left.actor; i++) {
            struct run cut = with->runs[i];

            if (cut.first > left.last)
                break;
            whole = cut.last >= left.last;
            if (cut.first < left.first)
                cut.first = left.first;
            if (inside)
                into->runs[into->count++] =
                    (struct run){left.actor, cut.first, whole ? left.last : cut.last};
            else if (cut.first > left.first)
                into->runs[into->count++] = (struct run){left.actor, left.first, cut.first - 1};
            if (whole)
                break;
            left.first = cut.last + 1;
        }
        if (!inside && !whole)
            into->runs[into->count++] = left;
    }
    check_slow(clock_valid(into));
}

void clock_subtract(struct clock *into, const struct clock *what)
{
    if (clock_overlaps(into, what))
        runs_cut(into, what, false);
}

void clock_intersect(struct clock *into, const struct clock *with)
{
    struct clock folded = clock_below(with, clock_folded(into));

    if (into->count && with->count)
        runs_cut(into, with, true);
    else
        into->count = 0;
    clock_join(into, &folded);
}

bool clock_cut(struct clock *clock, uint64_t dots_max)
{
    for (uint32_t i = 0; i < clock->count; i++) {
        struct run *run = &clock->runs[i];
        uint64_t length = run->last - run->first + 1;

        if (length <= dots_max) {
            dots_max -= length;
            continue;
        }
        run->last = run->first + dots_max - 1;
        clock->count = i + (dots_max > 0);
        return true;
    }
    return false;
}

void clock_copy(struct clock *into, const struct clock *from)
{
    into->count = 0;
    runs_reserve(into, from->count);
    if (from->count == 1)
        into->runs[0] = from->runs[0];
    else if (from->count)
        memcpy(into->runs, from->runs, from->count * sizeof *from->runs);
    into->count = from->count;
}

bool clock_covers(const struct clock *a, const struct clock *b)
{
    uint32_t at = 0;

    for (uint32_t i = runs_below(b, clock_folded(a)); i < b->count; i++) {
        const struct run *run = &b->runs[i];

        at = run_seek(a, at, (struct dot){run->actor, run->last});
        if (at == a->count || a->runs[at].actor != run->actor || a->runs[at].first > run->first)
            return false;
    }
    return true;
}

bool clock_equal(const struct clock *a, const struct clock *b)
{
    return a->count == b->count &&
           (a->count == 0 || memcmp(a->runs, b->runs, a->count * sizeof *a->runs) == 0);
}

static bool runs_overlap(const struct clock *few, const struct clock *many)
{
    uint32_t at = 0;

    for (uint32_t i = 0; i < few->count; i++) {
        const struct run *run = &few->runs[i];

        at = run_seek(many, at, (struct dot){run->actor, run->first});
        if (at == many->count)
            break;
        if (many->runs[at].actor == run->actor && many->runs[at].first <= run->last)
            return true;
    }
    return false;
}

bool clock_overlaps(const struct clock *a, const struct clock *b)
{
    if (a->count == 0) // as the extra context of most keys
        return false;
    if (runs_below(a, clock_folded(b)))
        return true;
    return a->count < b->count ? runs_overlap(a, b) : runs_overlap(b, a);
}

uint64_t clock_size(const struct clock *clock)
{
    uint64_t size = 0;

    for (uint32_t i = 0; i < clock->count; i++) {
        uint64_t length = clock->runs[i].last - clock->runs[i].first + 1;

        size = length < UINT64_MAX - size ? size + length : UINT64_MAX;
    }
    return size;
}

uint64_t clock_last(const struct clock *clock, uint64_t actor)
{
    uint32_t at = run_find(clock->runs, 0, clock->count, (struct dot){actor, UINT64_MAX});

    if (at < clock->count && clock->runs[at].actor == actor)
        return UINT64_MAX;
    return at > 0 && clock->runs[at - 1].actor == actor ? clock->runs[at - 1].last : 0;
}

// Where the runs end that have the actor of this one.
static inline const struct run *actor_end(const struct run *run, const struct run *end)
{
    const struct run *next = run + 1;

    while (next < end && next->actor == run->actor)
        next += 1;
    return next;
}

// Space is reserved run by run. The worst case of a whole clock is many times its usual size, and
// would grow the buffer by memory that no request is charged for.
static void actor_encode(const struct run *run, const struct run *end, struct buffer *out)
{
    enum { PAIR_SIZE_MAX = 2 * VARINT_SIZE_MAX };
    uint8_t *at = buffer_reserve(out, 8 + PAIR_SIZE_MAX);
    uint64_t last = run->first == 1 ? run->last : 0;

    bytes_put_u64(at, run->actor);
    at = bytes_put_varint(at + 8, last);
    run += last != 0;
    buffer_end_at(out, bytes_put_varint(at, (uint64_t)(end - run)));
    for (; run < end; last = run++->last) {
        at = bytes_put_varint(buffer_reserve(out, PAIR_SIZE_MAX), run->first - last - 2);
        buffer_end_at(out, bytes_put_varint(at, run->last - run->first));
    }
}

void clock_encode(const struct clock *clock, struct buffer *out)
{
    const struct run *run = clock->runs;
    uint32_t count = clock->count;
    uint64_t actors = count > 0;

    for (uint32_t i = 1; i < count; i++)
        actors += run[i].actor != run[i - 1].actor;
    buffer_add_varint(out, actors);
    for (const struct run *end = count ? run + count : run; run != end;) {
        const struct run *next = actor_end(run, end);

        actor_encode(run, next, out);
        run = next;
    }
}

// Advances *at past a varint. Unlike a struct reader, two pointers stay in registers.
static inline bool number_decode(const uint8_t **at, const uint8_t *end, uint64_t *out)
{
    struct varint varint = *at != end && **at < 0x80
                               ? (struct varint){**at, 1}
                               : varint_read(slice_of(*at, (size_t)(end - *at)));

    *out = varint.value;
    *at += varint.size;
    return varint.size;
}

static inline bool run_push(struct clock *out, struct run run)
{
    if (out->count >= CLOCK_RUNS_MAX)
        return false;
    runs_reserve(out, out->count + 1);
    out->runs[out->count++] = run;
    return true;
}

// Returns the end of the actor's runs, or NULL if they are invalid.
static inline const uint8_t *runs_decode(const uint8_t *at, const uint8_t *end, uint64_t actor,
                                         struct clock *out)
{
    uint64_t last, above, gap, more;

    if (!number_decode(&at, end, &last) || !number_decode(&at, end, &above) ||
        (last ? !run_push(out, (struct run){actor, 1, last}) : !above))
        return NULL;
    for (; above; above--) {
        struct run run = {.actor = actor};

        if (!number_decode(&at, end, &gap) || !number_decode(&at, end, &more) ||
            last > UINT64_MAX - 2 || __builtin_add_overflow(last + 2, gap, &run.first) ||
            __builtin_add_overflow(run.first, more, &run.last) || !run_push(out, run))
            return NULL;
        last = run.last;
    }
    return at;
}

int clock_decode(struct reader *reader, struct clock *out)
{
    uint64_t actors = reader_varint(reader);
    const uint8_t *at = reader->failed ? NULL : reader->at, *end = reader->end;

    check(out->count == 0);
    for (uint64_t before = 0; actors && at; actors--) {
        uint64_t actor = end - at >= 8 ? bytes_u64(at) : 0;
        bool is_next = actor > before && !(before && era_is_first(actor));

        at = is_next ? runs_decode(at + 8, end, actor, out) : NULL;
        before = actor;
    }
    if (!at) {
        clock_done(out);
        reader->failed = true;
        return ERR_PROTOCOL;
    }
    reader->at = at;
    return 0;
}

bool clock_valid(const struct clock *clock)
{
    if (clock->count > clock->capacity)
        return false;
    for (uint32_t i = 0; i < clock->count; i++) {
        const struct run *run = &clock->runs[i];
        const struct run *before = i ? run - 1 : NULL;

        if (run->actor == 0 || run->first == 0 || run->first > run->last)
            return false;
        if (before && (!run_starts_before(before, run) || run_reaches(before, run)))
            return false;
        if (before && before->actor != run->actor && era_is_first(run->actor))
            return false;
    }
    return true;
}
