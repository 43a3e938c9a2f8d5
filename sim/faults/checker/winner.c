// SPDX-License-Identifier: Apache-2.0
// One winner, and nobody told otherwise. Of a key that is written with conditions only, each write
// has seen the ones before it (S13). And there is one order of all its writes and latest reads in
// which every answer is right (S14): the key is a register, its state the number of its value, 0
// for none.

#include "sim/faults/checker/judging.h"
#include "sim/faults/checker/order.h"

#include "base/check.h"

#include <inttypes.h>

static bool is_fought_for(const struct book *book)
{
    bool any = false;

    for (uint32_t i = 0; i < book->count; i++) {
        const struct history_op *it = book_op(book, book->ops[i]);

        if (op_writes(it) && (!it->condition || it->expires))
            return false;
        any |= it->condition || it->latest;
    }
    return any;
}

// ---- S13 ----------------------------------------------------------------------------------------

static uint32_t places_seen(const struct book *book, const struct clock *clock)
{
    uint32_t seen = 0;

    for (uint32_t i = 0; i < clock->count; i++) {
        uint32_t low, high;

        book_range(book, &clock->runs[i], &low, &high);
        seen += high - low;
    }
    return seen;
}

// What a writer is told to have seen is what its write has replaced, and the write. With more the
// next one would replace what nobody has shown to it.
static void judge_token(struct book *book, uint32_t op)
{
    const struct history_op *it = book_op(book, op);

    if (!op_is_acknowledged_write(it) || !it->condition || !it->sent || !it->received ||
        places_seen(book, it->received) <= places_seen(book, it->sent) + 1)
        return;
    verdict_add(book->verdict, VERDICT_WINNERS,
                "%s: its context covers writes that it has not seen", book_text(book, op));
    book_forget_texts(book);
}

// Whoever has seen more came later, and must have seen whoever has seen less.
static void judge_chain(struct book *book)
{
    struct ranked *winners = arena_alloc(&book->texts, (book->count + 1ul) * sizeof *winners);
    uint32_t count = 0;

    for (uint32_t i = 0; i < book->count; i++) {
        const struct history_op *it = book_op(book, book->ops[i]);

        if (op_is_acknowledged_write(it) && it->sent && book->dots[book->ops[i]].counter)
            winners[count++] =
                (struct ranked){{places_seen(book, it->sent), it->began}, book->ops[i]};
    }
    ranked_sort(winners, count);
    for (uint32_t i = 1; i < count; i++) {
        if (!clock_contains(book_op(book, winners[i].op)->sent, book->dots[winners[i - 1].op]))
            verdict_add(book->verdict, VERDICT_WINNERS, "neither has seen the other: %s and %s",
                        book_text(book, winners[i - 1].op), book_text(book, winners[i].op));
    }
    book_forget_texts(book);
}

// ---- S14 ----------------------------------------------------------------------------------------

// One that goes on beside another, or is told that it has not won.
static bool is_in_conflict(const struct book *book, uint32_t at, uint64_t *busy_until)
{
    const struct history_op *it = book_op(book, book->ops[at]);
    bool beside = it->began <= *busy_until;

    if (!it->condition)
        return false;
    for (uint32_t i = at + 1; i < book->count && !beside; i++) {
        const struct history_op *next = book_op(book, book->ops[i]);

        if (next->began > it->ended)
            break;
        beside = next->condition;
    }
    *busy_until = it->ended > *busy_until ? it->ended : *busy_until;
    return it->told || beside;
}

// The calls that are to be put in order.
struct fight {
    struct book *book;
    struct order_call *calls;
    uint32_t *ops; // by call
    bool *is_seen; // by state: an answer shows it
    uint32_t count;
    struct table states; // by value: the call that wrote it
    struct arena arena;
};

// ORDER_ANY: it is shown, and nobody can have written it.
static uint32_t state_of(const struct fight *fight, uint64_t value)
{
    const struct order_call *call = value ? table_find(&fight->states, value) : NULL;

    if (!value)
        return ORDER_EMPTY;
    return call ? (uint32_t)(call - fight->calls) + 1 : ORDER_ANY;
}

// Whether the writer may have seen the state. Of a write that perhaps never happened, and that no
// answer shows, it may: the search takes one such write for another.
static bool may_have_seen(const struct fight *fight, const struct history_op *op, uint32_t state)
{
    struct dot dot = fight->book->dots[fight->ops[state - 1]];
    bool is_certain = fight->is_seen[state] || !fight->calls[state - 1].optional;

    return !is_certain || !dot.counter || !op->token || clock_contains(op->token, dot);
}

static bool suits(const void *data, uint32_t call, uint32_t state)
{
    const struct fight *fight = data;
    const struct history_op *op = book_op(fight->book, fight->ops[call]);

    switch (op->condition) {
    case CONDITION_ANY:
        return true;
    case CONDITION_ABSENT:
        return state == ORDER_EMPTY;
    case CONDITION_PRESENT:
        return state != ORDER_EMPTY;
    case CONDITION_UNCHANGED:
        return state != ORDER_EMPTY && may_have_seen(fight, op, state);
    default:
        return false;
    }
}

static bool belongs(struct book *book, uint32_t op)
{
    const struct history_op *it = book_op(book, op);

    if (it->sibling_count > 1 && (it->latest || it->told)) {
        verdict_add(book->verdict, VERDICT_WINNERS, "%s shows %" PRIu32 " values",
                    book_text(book, op), it->sibling_count);
        book_forget_texts(book);
        return false;
    }
    if (it->method == HISTORY_GET)
        return it->latest && it->outcome == HISTORY_ACKNOWLEDGED;
    return it->told || it->outcome != HISTORY_REFUSED;
}

static void fight_add(struct fight *fight, uint32_t op)
{
    const struct history_op *it = book_op(fight->book, op);
    bool unknown = it->outcome == HISTORY_UNKNOWN;
    struct order_call *call = &fight->calls[fight->count];

    *call = (struct order_call){.began = it->began,
                                .ended = unknown ? TIME_NEVER : it->ended,
                                .effect = it->method == HISTORY_GET || it->told ? ORDER_KEEPS
                                          : it->method == HISTORY_PUT           ? ORDER_WRITES
                                                                                : ORDER_EMPTIES,
                                .saw = ORDER_ANY,
                                .optional = unknown,
                                .before = ORDER_ANY};
    if (call->effect == ORDER_WRITES)
        table_set(&fight->states, it->value, call);
    fight->ops[fight->count++] = op;
}

// What was shown. A refusal whose reason is none has no place in any order.
static void fight_look(struct fight *fight, uint32_t call)
{
    struct book *book = fight->book;
    const struct history_op *it = book_op(book, fight->ops[call]);
    uint32_t saw = state_of(fight, it->sibling_count ? it->siblings[0].value : 0);

    if (fight->calls[call].effect != ORDER_KEEPS)
        return;
    fight->calls[call].saw = saw;
    if (saw != ORDER_ANY)
        fight->is_seen[saw] = true;
    if (saw == ORDER_ANY) // judged by what it shows
        fight->calls[call].optional = true;
    else if (it->told && suits(fight, call, saw))
        verdict_add(book->verdict, VERDICT_ORDER, "%s, although its condition holds for v%" PRIu64,
                    book_text(book, fight->ops[call]), saw ? it->siblings[0].value : 0);
}

// The node that has given a write up answers for it: what it says of the key later, asked after
// that, is final. So the write was done before the first such answer, or never.
static void fight_close(struct fight *fight, uint32_t call)
{
    const struct history_op *it = book_op(fight->book, fight->ops[call]);
    uint64_t end = TIME_NEVER;

    for (uint32_t i = call + 1; it->is_late && it->node && i < fight->count; i++) {
        const struct history_op *next = book_op(fight->book, fight->ops[i]);

        if (next->began > end)
            break;
        if (next->began <= it->ended || next->node != it->node || fight->calls[i].optional ||
            next->ended >= end)
            continue;
        end = next->ended;
        fight->calls[call].before = i;
    }
}

static void tell_stuck(const struct fight *fight, const struct order_stuck *stuck)
{
    struct book *book = fight->book;
    uint64_t value = stuck->state ? book_op(book, fight->ops[stuck->state - 1])->value : 0;
    const struct history_op *it = book_op(book, fight->ops[stuck->call]);
    bool seen = stuck->seer != ORDER_ANY;

    verdict_add(
        book->verdict, VERDICT_ORDER,
        "%" PRIu32 " of %" PRIu32 " requests can be linearized; after them the key has v%" PRIu64
        ", which does not suit %s (shown v%" PRIu64 ")%s%s",
        stuck->placed, fight->count, value, book_text(book, fight->ops[stuck->call]),
        it->sibling_count ? it->siblings[0].value : 0, seen ? ", since it is seen later by " : "",
        seen ? book_text(book, fight->ops[stuck->seer]) : "");
}

// What was replaced before a disk showed deleted records again is seen afterwards. A majority may
// have no other node in common with the one that knew better: that is beyond the promise.
// Which key the disk had hidden is not known here, so any other fault of this shape passes too.
static bool is_revived(const struct fight *fight, const struct order_stuck *stuck)
{
    const struct book *book = fight->book;
    bool any = false;

    for (uint32_t i = 0; stuck->seer != ORDER_ANY && i < book->history->loss_count; i++) {
        const struct history_loss *loss = &book->losses[i];

        any |= loss->revives && fight->calls[stuck->call].began < loss->at &&
               loss->at < fight->calls[stuck->seer].ended;
    }
    return any;
}

static void fight_judge(struct fight *fight)
{
    struct order_calls calls = {fight->calls, fight->count, suits, fight};
    struct order_stuck stuck = {0};
    enum order_result result = order_search(&calls, &stuck);

    if (result == ORDER_NONE && is_revived(fight, &stuck) &&
        verdict_exempts(fight->book->verdict, EXEMPT_REVIVED_RECORD))
        result = ORDER_UNDECIDED;
    if (result == ORDER_UNDECIDED)
        fight->book->verdict->orders_given_up += fight->count;
    else
        fight->book->verdict->orders_judged += fight->count;
    if (result == ORDER_NONE)
        tell_stuck(fight, &stuck);
}

void judge_winners(struct book *book)
{
    struct fight fight = {.book = book};
    uint64_t busy_until = 0;

    for (uint32_t i = 0; i < book->count; i++)
        judge_token(book, book->ops[i]);
    if (!is_fought_for(book))
        return;
    judge_chain(book);
    fight.calls = arena_alloc(&fight.arena, book->count * sizeof *fight.calls);
    fight.ops = arena_alloc(&fight.arena, book->count * sizeof *fight.ops);
    fight.is_seen = arena_new(&fight.arena, (book->count + 1ul) * sizeof *fight.is_seen);
    for (uint32_t i = 0; i < book->count; i++) {
        book->verdict->conflicts += is_in_conflict(book, i, &busy_until);
        if (belongs(book, book->ops[i]))
            fight_add(&fight, book->ops[i]);
    }
    for (uint32_t i = 0; i < fight.count; i++)
        fight_look(&fight, i);
    for (uint32_t i = 0; i < fight.count; i++)
        fight_close(&fight, i);
    fight_judge(&fight);
    book_forget_texts(book);
    table_done(&fight.states);
    arena_done(&fight.arena);
}
