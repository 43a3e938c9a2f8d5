// SPDX-License-Identifier: Apache-2.0
#include "node/resp/winner.h"

#include "base/err.h"
#include "node/resp/expiry.h"
#include "node/resp/gather.h"
#include "node/resp/lock.h"
#include "node/resp/replace.h"
#include "node/resp/rewrite.h"
#include "node/resp/single.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { TRIES_MAX = 64 };

enum change_kind { CHANGE_NOTHING, CHANGE_WRITE, CHANGE_DELETE, CHANGE_PURGE };
enum change_answer { ANSWER_OK, ANSWER_VIEW, ANSWER_NUMBER, ANSWER_ERROR };

// What is to become of a text or a field, and what is answered then.
struct change {
    enum change_kind kind;
    struct slice value; // in task->pages, or an argument
    enum change_answer answer;
    struct typed_view view;
    int64_t number;
    const char *error;
};

struct winner {
    // Looks at what is there, which is borrowed.
    void (*judge)(struct task *task, const struct typed_view *is, struct change *out);
    struct set_wish wish;
    int64_t at; // SETRANGE
    struct change change;
    bool is_there; // there was a value, which the token has seen
    bool replaces; // SET, which takes the place of a hash or a set
    bool is_other; // SET: there is a hash or a set
    struct slice token;
    uint32_t tries;
    winner_updater *update;
};

// ---- read, judge, write if unchanged ------------------------------------------------------------

static void answer_change(struct task *task)
{
    const struct change *change = &((struct winner *)task->state)->change;

    if (change->answer == ANSWER_OK)
        say_ok(task);
    else if (change->answer == ANSWER_VIEW)
        say_view(task, &change->view);
    else if (change->answer == ANSWER_NUMBER)
        say_number(task, change->number);
    else
        say_error(task, "%s", change->error);
}

static void look(struct task *task, const struct reply *reply)
{
    struct winner *winner = task->state;
    struct typed_view is = view_of(reply);

    arena_reset(&task->pages);
    winner->is_there = is.kind != TYPED_NOTHING;
    winner->token = arena_copy(&task->pages, reply->kv.token);
    winner->change = (struct change){0};
    if (winner->wish.keeps_ttl)
        task->expires_ms = is.expires_ms;
    winner->judge(task, &is, &winner->change);
    if (winner->change.answer == ANSWER_VIEW)
        winner->change.view.text = arena_copy(&task->pages, winner->change.view.text);
}

static void write_make(struct task *task, uint32_t part, struct request *out)
{
    const struct winner *winner = task->state;
    bool deletes = winner->change.kind == CHANGE_DELETE;

    (void)part;
    single_make(task, deletes ? METHOD_DELETE : METHOD_PUT, 0, out);
    if (!deletes) {
        task_value(task, winner->change.value, out);
        task_expiry(task, out);
    }
    out->removes = deletes && winner->is_there ? REMOVES_RECORD : 0;
    out->write.condition = winner->is_there ? CONDITION_UNCHANGED : CONDITION_ABSENT;
    out->write.has_token = winner->is_there;
    if (winner->is_there)
        out->write.token = winner->token;
}

static bool is_in_the_way(const struct task *task, const struct reply *reply)
{
    const struct winner *winner = task->state;

    return reply->err == ERR_KIND && task->kind == GROUP_TEXT && !winner->wish.gets;
}

static void other_found(struct task *task)
{
    struct winner *winner = task->state;

    winner->is_other = true;
    if (winner->wish.absent)
        say_null(task);
}

// Who came between has left something else, which the reply shows. A failed write releases the
// lock, so the next attempt can find a hash or a set, which SET replaces.
static void write_take(struct task *task, uint32_t part, const struct reply *reply)
{
    static const char busy[] = "too much contention on this key: nothing was done";
    struct winner *winner = task->state;

    (void)part;
    if (winner->replaces && is_in_the_way(task, reply))
        other_found(task);
    else if (reply->err == ERR_PRECONDITION && ++winner->tries < TRIES_MAX)
        look(task, reply);
    else if (reply->err == ERR_PRECONDITION)
        task_fail(task, ERR_OVERLOADED, slice_of(busy, sizeof busy - 1));
    else if (reply->err)
        task_fail(task, reply->err, reply->text);
    else
        answer_change(task);
}

static void write_change(struct task *task);
static void replace_looked(struct task *task);

static const struct round write_round = {
    .make = write_make, .take = write_take, .end = write_change, .wants_errors = true};

static void write_change(struct task *task)
{
    const struct winner *winner = task->state;

    if (winner->is_other) {
        replace_looked(task);
        return;
    }
    if (winner->change.kind == CHANGE_NOTHING) {
        answer_change(task);
        return;
    }
    if (winner->change.kind == CHANGE_PURGE) {
        rewrite_purge(task, answer_change);
        return;
    }
    task_ask(task, &write_round, 1);
    task->is_last_round = true;
}

static void read_make(struct task *task, uint32_t part, struct request *out)
{
    single_make_get(task, part, out);
    out->latest = true;
}

static void read_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    look(task, reply);
}

static struct winner *winner_new(struct task *task)
{
    task->state = arena_new(&task->arena, sizeof(struct winner));
    return task->state;
}

static void winner_start(struct task *task)
{
    static const struct round round = {.make = read_make, .take = read_take, .end = write_change};

    ((struct winner *)task->state)->wish.keeps_ttl = true;
    if (task_lock(task, ACCESS_READ | ACCESS_WRITE))
        task_ask(task, &round, 1);
}

// ---- SET with options, SETNX --------------------------------------------------------------------

static bool read_option(struct task *task, uint32_t *at, struct set_wish *out)
{
    struct slice word = task->args[*at];
    int unit = expiry_option(word);

    if (unit >= 0 && *at + 1 < task->count && !task->ttl_ms && !out->keeps_ttl)
        return expiry_read(task, ++*at, (enum expiry_unit)unit);
    if (word_is(word, "nx") && !out->present)
        out->absent = true;
    else if (word_is(word, "xx") && !out->absent)
        out->present = true;
    else if (word_is(word, "get"))
        out->gets = true;
    else if (word_is(word, "keepttl") && !task->ttl_ms)
        out->keeps_ttl = true;
    else {
        say_syntax(task);
        return false;
    }
    return true;
}

bool set_wish_read(struct task *task, struct set_wish *out)
{
    for (uint32_t at = 3; at < task->count; at++) {
        if (!read_option(task, &at, out))
            return false;
    }
    return true;
}

static void set_judge(struct task *task, const struct typed_view *is, struct change *out)
{
    const struct set_wish *wish = &((struct winner *)task->state)->wish;
    bool is_there = is->kind != TYPED_NOTHING;
    bool writes = !(wish->absent && is_there) && !(wish->present && !is_there);

    out->kind = writes ? CHANGE_WRITE : CHANGE_NOTHING;
    out->value = task->args[2];
    out->answer = wish->gets || !writes ? ANSWER_VIEW : ANSWER_OK;
    if (wish->gets)
        out->view = *is;
}

// ---- SET where a hash or a set is ---------------------------------------------------------------

static void set_start(struct task *task);

// A command that has lost its lock can find a string that is newer than its own read. The command
// then starts again, so that it replaces that string by compare-and-set.
static void replace_found(struct task *task)
{
    struct winner *winner = task->state;
    const struct record *first = task->gather->groups[0].first;

    if (first && !first->rest.size && ++winner->tries < TRIES_MAX) {
        winner->is_other = false;
        set_start(task);
        return;
    }
    if (!first && winner->wish.present) {
        say_null(task);
        return;
    }
    if (winner->wish.keeps_ttl)
        task->expires_ms = first ? first->view.expires_ms : 0;
    replace_other(task);
}

// It is a value, too, of which SET sees no more than that it is there.
static void replace_looked(struct task *task)
{
    const struct gather wish = {.arg = 1, .count = 1, .items_max = 1, .then = replace_found};

    gather_start(task, &wish);
}

// ---- SET with a condition -----------------------------------------------------------------------

// One condition says it all: no need to look first.
static void condition_make(struct task *task, uint32_t part, struct request *out)
{
    const struct winner *winner = task->state;

    single_make_put(task, part, out);
    task_expiry(task, out);
    out->write.condition = winner->wish.absent ? CONDITION_ABSENT : CONDITION_PRESENT;
}

static void answer_condition(struct task *task, bool was_done)
{
    const struct winner *winner = task->state;

    if (winner->change.answer == ANSWER_NUMBER)
        say_number(task, was_done);
    else if (was_done)
        say_ok(task);
    else
        say_null(task);
}

static void condition_take(struct task *task, uint32_t part, const struct reply *reply)
{
    const struct winner *winner = task->state;
    bool is_other = is_in_the_way(task, reply);

    (void)part;
    if (winner->wish.present && (is_other || reply->err == ERR_PRECONDITION))
        return; // there is no text, but perhaps something else
    if (reply->err && reply->err != ERR_PRECONDITION && !is_other)
        task_fail(task, reply->err, reply->text);
    else
        answer_condition(task, !reply->err);
}

static void condition_start(struct task *task)
{
    static const struct round round = {.make = condition_make,
                                       .take = condition_take,
                                       .end = replace_looked,
                                       .wants_errors = true};

    if (!task_lock(task, ACCESS_WRITE))
        return;
    task_ask(task, &round, 1);
    task->is_last_round = ((struct winner *)task->state)->wish.absent;
}

// ---- SET that looks first -----------------------------------------------------------------------

static void set_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    if (is_in_the_way(task, reply))
        other_found(task);
    else if (reply->err)
        task_fail(task, reply->err, reply->text);
    else
        look(task, reply);
}

static void set_start(struct task *task)
{
    static const struct round round = {
        .make = read_make, .take = set_take, .end = write_change, .wants_errors = true};
    const struct winner *winner = task->state;

    if (task_lock(task, winner->wish.gets ? ACCESS_READ | ACCESS_WRITE : ACCESS_WRITE))
        task_ask(task, &round, 1);
}

void winner_set(struct task *task, const struct set_wish *wish)
{
    struct winner *winner = winner_new(task);

    if (!task_value_fits(task, task->args[2])) // before a hash or a set is deleted for it
        return;
    winner->wish = *wish;
    winner->judge = set_judge;
    winner->replaces = true;
    if (wish->gets || wish->keeps_ttl)
        set_start(task);
    else
        condition_start(task);
}

static void set_if_absent(struct task *task, enum group_kind kind)
{
    struct winner *winner = winner_new(task);

    winner->wish.absent = true;
    task->kind = kind;
    winner->change.answer = ANSWER_NUMBER;
    condition_start(task);
}

void winner_setnx(struct task *task)
{
    set_if_absent(task, GROUP_TEXT);
}

void winner_hsetnx(struct task *task)
{
    set_if_absent(task, GROUP_HASH);
}

void winner_getset(struct task *task)
{
    winner_set(task, &(struct set_wish){.gets = true});
}

// ---- GETDEL, APPEND, SETRANGE -------------------------------------------------------------------

static void getdel_judge(struct task *task, const struct typed_view *is, struct change *out)
{
    (void)task;
    out->kind = is->kind == TYPED_NOTHING ? CHANGE_PURGE : CHANGE_DELETE;
    out->answer = ANSWER_VIEW;
    out->view = *is;
}

void winner_getdel(struct task *task)
{
    winner_new(task)->judge = getdel_judge;
    winner_start(task);
}

// The text with `piece` over it from `at` on, and zeros before that where it was shorter.
static void overwrite(struct task *task, const struct typed_view *is, size_t at, struct change *out)
{
    struct slice piece = task->args[task->count - 1];
    char memory[VIEW_DIGITS];
    struct slice text = view_text(is, memory);
    size_t size = at + piece.size > text.size ? at + piece.size : text.size;
    uint8_t *bytes = arena_new(&task->pages, size);

    if (text.size)
        memcpy(bytes, text.data, text.size);
    if (piece.size)
        memcpy(bytes + at, piece.data, piece.size);
    out->kind = piece.size ? CHANGE_WRITE : CHANGE_NOTHING;
    out->value = slice_of(bytes, size);
    out->answer = ANSWER_NUMBER;
    out->number = (int64_t)(piece.size ? size : text.size);
}

static void append_judge(struct task *task, const struct typed_view *is, struct change *out)
{
    char memory[VIEW_DIGITS];

    overwrite(task, is, view_text(is, memory).size, out);
    if (is->kind == TYPED_NOTHING)
        out->kind = CHANGE_WRITE; // also an empty one
}

void winner_append(struct task *task)
{
    winner_new(task)->judge = append_judge;
    winner_start(task);
}

static void setrange_judge(struct task *task, const struct typed_view *is, struct change *out)
{
    const struct winner *winner = task->state;
    char memory[VIEW_DIGITS];

    out->answer = ANSWER_NUMBER;
    out->number = (int64_t)view_text(is, memory).size;
    if (task->args[3].size)
        overwrite(task, is, (size_t)winner->at, out);
}

void winner_setrange(struct task *task)
{
    struct winner *winner = winner_new(task);

    winner->judge = setrange_judge;
    if (!task_integer(task, 2, &winner->at))
        return;
    if (winner->at < 0)
        say_error(task, "ERR offset is out of range");
    else if ((uint64_t)winner->at + task->args[3].size > task->session->all->value_max)
        say_error(task, "ERR string exceeds maximum allowed size (proto-max-bulk-len)");
    else
        winner_start(task);
}

// ---- updates by other files ---------------------------------------------------------------------

static void update_judge(struct task *task, const struct typed_view *is, struct change *out)
{
    out->error = ((struct winner *)task->state)->update(task, is->text, &out->value);
    out->answer = out->error ? ANSWER_ERROR : ANSWER_VIEW;
    if (!out->value.size)
        return;
    out->kind = CHANGE_WRITE;
    out->view = (struct typed_view){.kind = TYPED_TEXT, .text = out->value};
}

void winner_update(struct task *task, winner_updater *update)
{
    struct winner *winner = winner_new(task);

    winner->judge = update_judge;
    winner->update = update;
    winner_start(task);
}

// ---- fractions ----------------------------------------------------------------------------------

static bool read_fraction(struct slice text, long double *out)
{
    char copy[256], *end;

    if (text.size == 0 || text.size >= sizeof copy || text.data[0] == ' ' ||
        memchr(text.data, 0, text.size))
        return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    errno = 0;
    *out = strtold(copy, &end);
    return *end == 0 && !isnan(*out) && (isfinite(*out) || errno != ERANGE);
}

// As Redis writes it: 17 digits behind the point, without the zeros at the end.
static struct slice write_fraction(struct task *task, long double number)
{
    const char *text = arena_text(&task->pages, "%.17Lf", number);
    size_t size = strlen(text);

    while (text[size - 1] == '0')
        size--;
    size -= text[size - 1] == '.';
    if (size == 2 && memcmp(text, "-0", 2) == 0)
        return slice_of(text + 1, 1);
    return slice_of(text, size);
}

static void fraction_judge(struct task *task, const struct typed_view *is, struct change *out)
{
    char memory[VIEW_DIGITS];
    long double sum = 0, amount = 0;

    out->answer = ANSWER_ERROR;
    out->error = "ERR value is not a valid float";
    if (task->kind == GROUP_HASH)
        out->error = "ERR hash value is not a float";
    if (is->kind != TYPED_NOTHING && !read_fraction(view_text(is, memory), &sum))
        return;
    read_fraction(task->args[task->count - 1], &amount);
    sum += amount;
    out->error = "ERR increment would produce NaN or Infinity";
    if (!isfinite(sum))
        return;
    out->kind = CHANGE_WRITE;
    out->value = write_fraction(task, sum);
    out->answer = ANSWER_VIEW;
    out->view = (struct typed_view){.kind = TYPED_TEXT, .text = out->value};
}

static void add_fraction(struct task *task, enum group_kind kind)
{
    struct winner *winner = winner_new(task);
    long double amount;

    winner->judge = fraction_judge;
    task->kind = kind;
    if (!read_fraction(task->args[task->count - 1], &amount))
        say_error(task, "ERR value is not a valid float");
    else if (kind == GROUP_HASH && !isfinite(amount))
        say_error(task, "ERR value is NaN or Infinity");
    else
        winner_start(task);
}

void winner_incrbyfloat(struct task *task)
{
    add_fraction(task, GROUP_TEXT);
}

void winner_hincrbyfloat(struct task *task)
{
    add_fraction(task, GROUP_HASH);
}
