// SPDX-License-Identifier: Apache-2.0
// SPOP, SRANDMEMBER and HRANDFIELD. The records of a key are stored in hash order. A command reads
// a window of them from a random position, wrapping around at the end, and picks from the window.
// Its cost therefore follows its count and not the size of the key. The window is larger than the
// count, which evens out the gaps between hashes; a key that fits into it is sampled uniformly.
//
// A key can expire between two reads, even under its lock. So a command first reads the beginning
// of the key in one request. It picks from that if it is the whole key, or if the window turns out
// shorter.
#include "base/err.h"
#include "base/rng.h"
#include "node/resp/fields.h"
#include "node/resp/gather.h"
#include "node/resp/lock_sets.h"
#include "node/resp/rewrite.h"

enum { WINDOW_EXTRA = 64, PICKS_MAX = 1000000 };

struct pick {
    struct rng rng;
    uint64_t count;
    bool has_count; // the reply is a list
    bool repeats;   // the count was negative
    bool with_values;
    bool pops;
    bool has_wrapped;
    bool has_other; // the key has records of another type
    uint8_t start[TREE_KEY_SIZE];
    uint8_t after[TREE_KEY_SIZE];
    struct record *found; // a list, in task->arena
    uint32_t found_count;
    struct record *beginning; // the same, of the first request
    uint32_t beginning_count;
    bool has_beginning;
    bool empties; // SPOP removes all members, so the expired ones must go too
    bool has_gone;
    const struct record **picked;
};

// ---- the reply ----------------------------------------------------------------------------------

static void answer_picked(struct task *task)
{
    const struct pick *pick = task->state;
    struct resp_out out = task_out(task);

    if (pick->has_count && pick->pops)
        resp_set(out, pick->count);
    else if (pick->has_count)
        resp_array(out, pick->count * (pick->with_values && !out.is_3 ? 2 : 1));
    else if (!pick->count)
        resp_null(out);
    for (uint64_t i = 0; i < pick->count; i++) {
        if (pick->with_values && out.is_3)
            resp_array(out, 2);
        resp_text(out, record_name(pick->picked[i]));
        if (pick->with_values)
            resp_value(out, task->kind, &pick->picked[i]->view);
    }
    task_done(task);
}

static void delete_make(struct task *task, uint32_t part, struct request *out)
{
    const struct record *record = ((struct pick *)task->state)->picked[part];

    task_record(task, METHOD_DELETE, task->args[1], record->rest, out);
    out->removes = REMOVES_RECORD;
    out->write.has_token = true;
    out->write.token = record->token;
}

static void deletes_end(struct task *task)
{
    if (((struct pick *)task->state)->empties)
        rewrite_purge(task, answer_picked);
    else
        answer_picked(task);
}

// Returns the size of the reply, approximately.
static size_t choose(struct task *task, struct pick *pick)
{
    const struct record **window = arena_alloc(&task->arena, pick->found_count * sizeof *window);
    uint32_t left = 0;
    size_t size = 0;

    for (const struct record *record = pick->found; record; record = record->next)
        window[left++] = record;
    pick->picked = arena_alloc(&task->arena, pick->count * sizeof *pick->picked);
    for (uint64_t i = 0; i < pick->count; i++) {
        uint64_t at = rng_below(&pick->rng, left);

        pick->picked[i] = window[at];
        size += window[at]->rest.size + window[at]->view.text.size + VIEW_DIGITS;
        if (!pick->repeats)
            window[at] = window[--left];
    }
    return size;
}

static void window_end(struct task *task)
{
    static const struct round deletes = {.make = delete_make, .end = deletes_end};
    static const char scarce[] = "no memory for the reply: use a smaller count, or try later";
    const struct session *session = task->session;
    struct pick *pick = task->state;
    size_t size;

    if (pick->found_count < pick->beginning_count) {
        pick->found = pick->beginning;
        pick->found_count = pick->beginning_count;
    }
    if (!pick->found && pick->has_other) {
        say_failure(task, ERR_KIND, (struct slice){0});
        return;
    }
    if (!pick->found || (!pick->repeats && pick->count > pick->found_count))
        pick->count = pick->found_count;
    if (pick->count > PICKS_MAX) {
        say_error(task, "ERR TOO_LARGE '%s' returns at most %d elements", task->command->name,
                  PICKS_MAX);
        return;
    }
    size = choose(task, pick);
    if (pick->repeats && !session->is_abandoned &&
        !session->all->calls->has_room(session->client, size)) {
        say_failure(task, ERR_OVERLOADED, slice_of_text(scarce));
        return;
    }
    task_ask(task, &deletes, pick->pops ? (uint32_t)pick->count : 0);
    pick->empties = pick->pops && pick->has_gone && pick->count == pick->found_count;
    task->is_last_round = !pick->empties;
}

// ---- the window ---------------------------------------------------------------------------------

static void keep(struct task *task, struct pick *pick, const struct record *record)
{
    struct record *kept;
    uint8_t place[TREE_KEY_SIZE];

    if (pick->has_wrapped) {
        gather_place(task, 1, record->rest, place);
        if (memcmp(place, pick->start, TREE_KEY_SIZE) > 0)
            return;
    }
    kept = arena_alloc(&task->arena, sizeof *kept);
    *kept = (struct record){.rest = arena_copy(&task->arena, record->rest),
                            .view = record->view,
                            .token = arena_copy(&task->arena, record->token),
                            .next = pick->found};
    kept->view.text = arena_copy(&task->arena, record->view.text);
    pick->found = kept;
    pick->found_count++;
}

static uint64_t window_size(const struct pick *pick)
{
    return (pick->count < PICKS_MAX ? pick->count : PICKS_MAX) + WINDOW_EXTRA;
}

static void page_read(struct task *task, struct slice after);

static void beginning_end(struct task *task, bool more)
{
    struct pick *pick = task->state;

    pick->has_beginning = true;
    pick->beginning = pick->found;
    pick->beginning_count = pick->found_count;
    pick->found = NULL;
    pick->found_count = 0;
    if (more)
        page_read(task, slice_of(pick->start, TREE_KEY_SIZE));
    else
        window_end(task);
}

static void page_end(struct task *task)
{
    struct pick *pick = task->state;
    const struct gathered *page = &task->gather->groups[0];
    bool more = page->more && page->after.size == TREE_KEY_SIZE;

    for (const struct record *record = page->first; record; record = record->next)
        keep(task, pick, record);
    pick->has_gone |= page->gone != NULL;
    pick->has_other |= page->is_other;
    if (!pick->has_beginning) {
        beginning_end(task, more);
        return;
    }
    if (more)
        memcpy(pick->after, page->after.data, TREE_KEY_SIZE);
    if (pick->found_count >= window_size(pick) ||
        (pick->has_wrapped && (!more || memcmp(pick->after, pick->start, TREE_KEY_SIZE) >= 0))) {
        window_end(task);
        return;
    }
    if (pick->count > 1 && task_read_again_locked(task))
        return;
    pick->has_wrapped |= !more;
    page_read(task, slice_of(pick->after, more ? TREE_KEY_SIZE : 0));
}

static void page_read(struct task *task, struct slice after)
{
    const struct pick *pick = task->state;
    uint64_t missing = window_size(pick) - pick->found_count;
    const struct gather wish = {.arg = 1,
                                .count = 1,
                                .items_max = missing < SCAN_ITEMS_MAX ? (uint32_t)missing : 0,
                                .after = after,
                                .wants_values = pick->with_values,
                                .wants_tokens = pick->pops,
                                .only = task->kind,
                                .then = page_end};

    gather_start(task, &wish);
}

// ---- the commands -------------------------------------------------------------------------------

// Returns false if it has answered with an error.
static bool arguments_read(struct task *task, struct pick *pick)
{
    int64_t count = 1;

    pick->has_count = task->count > 2;
    pick->with_values =
        task->kind != GROUP_SET && task->count == 4 &&
        word_is(task->args[3], task->kind == GROUP_HASH ? "withvalues" : "withscores");
    if (task->count > 3 && !pick->with_values)
        say_syntax(task);
    else if (pick->pops && pick->has_count && (!typed_integer(task->args[2], &count) || count < 0))
        say_error(task, "ERR value is out of range, must be positive");
    else if (pick->has_count)
        (void)task_integer(task, 2, &count);
    pick->repeats = count < 0;
    pick->count = count < 0 ? -(uint64_t)count : (uint64_t)count;
    return !task->is_done;
}

static void pick_start(struct task *task, enum group_kind kind, bool pops)
{
    const struct sessions *all = task->session->all;
    struct pick *pick = arena_new(&task->arena, sizeof *pick);

    task->state = pick;
    task->kind = kind;
    pick->pops = pops;
    if (!arguments_read(task, pick) ||
        !task_lock(task, pops ? ACCESS_READ | ACCESS_WRITE : ACCESS_READ))
        return;
    rng_init(&pick->rng, all->self ^ (task->lock.id + (all->commands << 32)));
    gather_place(task, 1, (struct slice){0}, pick->start);
    bytes_put_u64_big(pick->start + TREE_KEY_SIZE / 2, rng_u64(&pick->rng));
    page_read(task, (struct slice){0});
}

void pick_spop(struct task *task)
{
    pick_start(task, GROUP_SET, true);
}

void pick_srandmember(struct task *task)
{
    pick_start(task, GROUP_SET, false);
}

void pick_hrandfield(struct task *task)
{
    pick_start(task, GROUP_HASH, false);
}

void pick_zrandmember(struct task *task)
{
    pick_start(task, GROUP_SORTED, false);
}
