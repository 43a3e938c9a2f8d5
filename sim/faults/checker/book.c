// SPDX-License-Identifier: Apache-2.0
// A write can be known under three names: its operation, the number of its value, its dot. Here
// they are brought together, and each key's dots are sorted, so that what a context covers is a few
// ranges of places.

#include "sim/faults/checker/book.h"

#include "base/check.h"

#include <stdlib.h>

// ---- order --------------------------------------------------------------------------------------

static int ranked_compare(const void *left, const void *right)
{
    const struct ranked *a = left;
    const struct ranked *b = right;

    for (int i = 0; i < 2; i++) {
        if (a->by[i] != b->by[i])
            return a->by[i] < b->by[i] ? -1 : 1;
    }
    return a->op < b->op ? -1 : a->op > b->op;
}

void ranked_sort(struct ranked *list, size_t count)
{
    qsort(list, count, sizeof *list, ranked_compare);
}

static int named_compare(const void *left, const void *right)
{
    const struct named *a = left;
    const struct named *b = right;
    int order = dot_compare(a->dot, b->dot);

    if (order)
        return order;
    return a->op < b->op ? -1 : a->op > b->op;
}

static int loss_compare(const void *left, const void *right)
{
    const struct history_loss *a = left;
    const struct history_loss *b = right;

    if (a->at != b->at)
        return a->at < b->at ? -1 : 1;
    if (a->node != b->node)
        return a->node < b->node ? -1 : 1;
    return a->since < b->since ? -1 : a->since > b->since;
}

// Room for at least one, so that no pointer is NULL.
static void *list_new(struct arena *arena, uint32_t count, size_t size)
{
    return arena_new(arena, ((size_t)count + 1) * size);
}

static void keys_sort(struct book *book)
{
    const struct history *history = book->history;
    struct ranked *begun = memory_new(((size_t)history->op_count + 1) * sizeof *begun);

    for (uint32_t i = 0; i < history->op_count; i++)
        begun[i] = (struct ranked){{history->ops[i].key, history->ops[i].began}, i};
    ranked_sort(begun, history->op_count);
    for (uint32_t i = 0; i < history->op_count; i++) {
        book->by_key[i] = begun[i].op;
        book->key_start[begun[i].by[0] + 1] = i + 1;
    }
    for (uint32_t key = 0; key < history->keys; key++) {
        if (book->key_start[key + 1] < book->key_start[key])
            book->key_start[key + 1] = book->key_start[key];
    }
    free(begun);
}

// ---- names --------------------------------------------------------------------------------------

uint32_t book_put(const struct book *book, uint64_t value)
{
    const struct history_op *op = table_find(&book->by_value, value);

    return op ? (uint32_t)(op - book->history->ops) : NOBODY;
}

void book_learn(struct book *book, uint64_t value, struct dot dot)
{
    uint32_t op = book_put(book, value);

    if (op != NOBODY && dot.counter && !book->dots[op].counter)
        book->dots[op] = dot;
}

static void names_learn(struct book *book)
{
    const struct history *history = book->history;

    for (uint32_t i = 0; i < history->op_count; i++) {
        struct history_op *op = &history->ops[i];

        book->dots[i] = op->dot;
        if (op->method != HISTORY_PUT)
            continue;
        check(!table_find(&book->by_value, op->value)); // the recorder's promise
        table_set(&book->by_value, op->value, op);
    }
    for (uint32_t i = 0; i < history->op_count; i++) {
        const struct history_op *op = &history->ops[i];

        for (uint32_t n = 0; n < op->sibling_count; n++)
            book_learn(book, op->siblings[n].value, op->siblings[n].dot);
    }
}

void book_open(struct book *book, const struct history *history,
               const struct judge_settings *settings, struct verdict *verdict)
{
    *book = (struct book){.history = history, .settings = settings, .verdict = verdict};
    check(settings->replicas > 0);
    book->dots = list_new(&book->arena, history->op_count, sizeof *book->dots);
    book->by_key = list_new(&book->arena, history->op_count, sizeof *book->by_key);
    book->key_start = list_new(&book->arena, history->keys + 1, sizeof *book->key_start);
    book->named = list_new(&book->arena, history->op_count, sizeof *book->named);
    book->places = list_new(&book->arena, history->op_count, sizeof *book->places);
    book->losses = list_new(&book->arena, history->loss_count, sizeof *book->losses);
    if (history->loss_count)
        memcpy(book->losses, history->losses, history->loss_count * sizeof *book->losses);
    qsort(book->losses, history->loss_count, sizeof *book->losses, loss_compare);
    keys_sort(book);
    names_learn(book);
}

void book_close(struct book *book)
{
    table_done(&book->by_value);
    arena_done(&book->arena);
    arena_done(&book->texts);
}

// Of two writes with one dot the second is a finding and keeps no place.
static void named_sort(struct book *book)
{
    uint32_t kept = 0;

    qsort(book->named, book->named_count, sizeof *book->named, named_compare);
    for (uint32_t i = 0; i < book->named_count; i++) {
        struct named it = book->named[i];

        if (kept > 0 && dot_compare(book->named[kept - 1].dot, it.dot) == 0) {
            verdict_add(book->verdict, VERDICT_DOT, "one dot for %s and %s",
                        book_text(book, book->named[kept - 1].op), book_text(book, it.op));
            continue;
        }
        book->places[it.op] = kept;
        book->named[kept++] = it;
    }
    book->named_count = kept;
    book_forget_texts(book);
}

void book_turn(struct book *book, uint32_t key)
{
    book->key = key;
    book->ops = book->by_key + book->key_start[key];
    book->count = book->key_start[key + 1] - book->key_start[key];
    book->named_count = 0;
    for (uint32_t i = 0; i < book->count; i++) {
        uint32_t op = book->ops[i];

        book->places[op] = NOBODY;
        if (op_writes(book_op(book, op)) && book->dots[op].counter)
            book->named[book->named_count++] = (struct named){book->dots[op], op};
    }
    named_sort(book);
}

// The first place whose dot is not below.
static uint32_t place_from(const struct book *book, struct dot dot)
{
    uint32_t low = 0;
    uint32_t high = book->named_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (dot_compare(book->named[middle].dot, dot) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

uint32_t book_place(const struct book *book, struct dot dot)
{
    uint32_t place = place_from(book, dot);

    return place < book->named_count && dot_compare(book->named[place].dot, dot) == 0 ? place
                                                                                      : NOBODY;
}

uint32_t book_sibling(const struct book *book, uint64_t value, struct dot dot)
{
    uint32_t op = book_put(book, value);

    if (op != NOBODY && book_op(book, op)->key == book->key)
        return book->places[op];
    return dot.counter && !value ? book_place(book, dot) : NOBODY;
}

void book_range(const struct book *book, const struct run *run, uint32_t *out_low,
                uint32_t *out_high)
{
    struct dot last = {run->actor, run->last};
    uint32_t high;

    *out_low =
        era_is_first(run->actor) ? 0 : place_from(book, (struct dot){run->actor, run->first});
    high = place_from(book, last);
    if (high < book->named_count && dot_compare(book->named[high].dot, last) == 0)
        high++;
    *out_high = high;
}

// ---- copies -------------------------------------------------------------------------------------

// The nodes whose acknowledgements of the write are gone at `time`; those of them that make up for
// it in *out_made_up. When within the operation a disk acknowledged nobody knows, so that a loss
// meanwhile counts. Goes back from the last loss: a disk that was set back to an image has what it
// had then, and lacks what it lacked then.
static uint64_t nodes_lost(const struct book *book, const struct history_op *op, uint64_t time,
                           uint64_t *out_made_up)
{
    uint64_t until[HISTORY_NODES_MAX];
    uint64_t lost = 0;
    uint64_t known = 0;

    *out_made_up = 0;
    for (uint32_t i = 0; i < HISTORY_NODES_MAX; i++)
        until[i] = time;
    for (uint32_t i = book->history->loss_count; i-- > 0;) {
        const struct history_loss *loss = &book->losses[i];
        uint64_t node = (uint64_t)1 << loss->node;

        if (loss->at > until[loss->node] || (known & node))
            continue;
        if (op->began <= loss->at && op->ended < loss->since) {
            until[loss->node] = loss->since;
            continue;
        }
        known |= node;
        if (op->began > loss->at)
            continue;
        lost |= node;
        *out_made_up |= loss->made_up ? node : 0;
    }
    return lost;
}

static uint32_t smaller_by(uint32_t count, int less)
{
    return count > (uint32_t)less ? count - (uint32_t)less : 0;
}

// At most so many owners of one shard are among these nodes.
static int owners_among(const struct book *book, uint64_t nodes)
{
    int count = __builtin_popcountll(nodes);

    for (uint32_t i = 0; i < book->settings->region_count; i++) {
        const struct judge_region *region = &book->settings->regions[i];
        int spare = __builtin_popcountll(nodes & region->nodes) - (int)region->replicas;

        count -= spare > 0 ? spare : 0;
    }
    return count;
}

uint32_t book_copies(const struct book *book, uint32_t op, uint64_t time)
{
    const struct history_op *it = book_op(book, op);
    uint64_t made_up;
    uint64_t lost = nodes_lost(book, it, time, &made_up);
    uint32_t promised = book_quorum(book, it);
    uint64_t owners = it->holders & ~it->guests;
    uint32_t known = (uint32_t)__builtin_popcountll(owners);
    uint32_t left;

    if (book->region) { // a new disk also waits for the owners in other regions
        left = promised && book_survives(book, op, time);
        return left
                   ? smaller_by(promised, owners_among(book, lost & ~made_up & book->region->nodes))
                   : 0;
    }
    if (!it->holders_known) {
        left = smaller_by(promised, owners_among(book, lost));
        return left ? smaller_by(promised, owners_among(book, lost & ~made_up)) : 0;
    }
    promised = known > promised ? known : promised;
    left = smaller_by(promised, __builtin_popcountll(owners & lost));
    return left ? smaller_by(promised, __builtin_popcountll(owners & lost & ~made_up)) : 0;
}

// From..to, both included.
static bool loses_between(const struct book *book, uint64_t from, uint64_t to)
{
    for (uint32_t i = 0; i < book->history->loss_count; i++) {
        if (book->losses[i].at >= from && book->losses[i].at <= to)
            return true;
    }
    return false;
}

bool book_survives(const struct book *book, uint32_t op, uint64_t time)
{
    const struct history_op *it = book_op(book, op);
    uint64_t made_up;
    uint64_t lost = nodes_lost(book, it, time, &made_up);

    if (it->outcome != HISTORY_ACKNOWLEDGED)
        return !loses_between(book, it->began, time);
    if (it->holders_known)
        return it->holders & ~lost;
    for (uint32_t i = 0; i < book->settings->region_count; i++) {
        if (it->in_region[i] > __builtin_popcountll(lost & book->settings->regions[i].nodes))
            return true;
    }
    return it->asked > (it->strict ? owners_among(book, lost) : __builtin_popcountll(lost));
}

bool book_loses_region(const struct book *book, uint32_t op, uint64_t time)
{
    uint64_t made_up;
    uint64_t lost = nodes_lost(book, book_op(book, op), time, &made_up);
    bool any = false;

    for (uint32_t i = 0; i < book->settings->region_count; i++)
        any |= (book->settings->regions[i].nodes & ~lost) == 0;
    return any;
}

bool book_loses_during(const struct book *book, uint32_t op)
{
    return loses_between(book, book_op(book, op)->began, book_op(book, op)->ended);
}

uint32_t book_quorum(const struct book *book, const struct history_op *op)
{
    if (book->region)
        return op->strict ? op->in_region[book->region - book->settings->regions] : 0;
    return op->strict ? op->asked : op->owners;
}

bool book_meets(const struct book *book, uint32_t write, uint32_t read)
{
    const struct history_op *reader = book_op(book, read);
    const struct history_op *writer = book_op(book, write);

    return op_is_acknowledged_write(writer) && writer->ended < reader->began &&
           !book_loses_during(book, read) &&
           book_copies(book, write, reader->ended) + book_quorum(book, reader) >
               book_replicas(book);
}

bool book_may_expire(const struct book *book, const struct history_op *op, uint64_t time)
{
    uint64_t early = book->settings->expiry_early;

    if (!op->expires)
        return false;
    return early >= op->expires || op->expires - early <= time;
}

bool book_exempts_expiry(const struct book *book, const struct history_op *op, uint64_t time)
{
    return op->expires &&
           incidents_by(book->verdict->incidents, INCIDENT_CLOCK_TRUSTED, ALL_SLOTS, time) &&
           verdict_exempts(book->verdict, EXEMPT_EARLY_EXPIRY);
}

// ---- words --------------------------------------------------------------------------------------

const char *book_text(struct book *book, uint32_t op)
{
    return history_op_text(book->history, op, &book->texts);
}

void book_forget_texts(struct book *book)
{
    arena_reset(&book->texts);
}

uint32_t book_suspect(const struct book *book, uint32_t op, uint64_t time)
{
    const struct history_op *lost = book_op(book, op);

    for (uint32_t i = 0; i < book->count; i++) {
        const struct history_op *it = book_op(book, book->ops[i]);

        if (it->began > time)
            break;
        if (it->method == HISTORY_DELETE && op_writes(it) && it->ended >= lost->began &&
            !(it->sent && clock_contains(it->sent, book->dots[op])))
            return book->ops[i];
    }
    return NOBODY;
}
