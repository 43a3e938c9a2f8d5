// SPDX-License-Identifier: Apache-2.0
#include "node/resp/single.h"

#include "base/err.h"
#include "node/resp/lock.h"
#include "node/resp/plain_commit.h"

void single_make(struct task *task, enum method method, uint32_t at, struct request *out)
{
    if (task->kind == GROUP_TEXT)
        task_request(task, method, task->args[at + 1], out);
    else
        task_part(task, method, task->args[at + 2], out);
}

static void ask(struct task *task, enum group_kind kind, const struct round *round, uint32_t parts)
{
    task->kind = kind;
    task_ask(task, round, parts);
}

static uint32_t count_named(const struct task *task, enum group_kind kind)
{
    return task->count - (kind == GROUP_TEXT ? 1 : 2);
}

// ---- one is read --------------------------------------------------------------------------------

void single_make_get(struct task *task, uint32_t part, struct request *out)
{
    single_make(task, METHOD_GET, part, out);
}

static void lookup_count(struct task *task, const struct typed_view *view)
{
    struct sessions *all = task->session->all;

    if (task->kind == GROUP_TEXT)
        *(view->kind == TYPED_NOTHING ? &all->misses : &all->hits) += 1;
}

static void show_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct typed_view view = view_of(reply);

    (void)part;
    lookup_count(task, &view);
    say_view(task, &view);
}

void single_show(struct task *task, enum group_kind kind)
{
    static const struct round round = {.make = single_make_get, .take = show_take};

    ask(task, kind, &round, 1);
}

static void size_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct typed_view view = view_of(reply);
    char memory[VIEW_DIGITS];

    (void)part;
    say_number(task, (int64_t)view_text(&view, memory).size);
}

void single_show_size(struct task *task, enum group_kind kind)
{
    static const struct round round = {.make = single_make_get, .take = size_take};

    ask(task, kind, &round, 1);
}

static void look_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    say_number(task, view_of(reply).kind != TYPED_NOTHING);
}

void single_look(struct task *task, enum group_kind kind)
{
    static const struct round round = {.make = single_make_get, .take = look_take};

    ask(task, kind, &round, 1);
}

// ---- several are read ---------------------------------------------------------------------------

// To MGET what holds something else than a text counts as nothing, as in Redis.
static void all_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct typed_view *views = task->state;

    if (reply->err && (reply->err != ERR_KIND || task->kind != GROUP_TEXT)) {
        task_fail(task, reply->err, reply->text);
        return;
    }
    views[part] = view_of(reply);
    lookup_count(task, &views[part]);
    views[part].text = arena_copy(&task->arena, views[part].text);
}

static void read_all(struct task *task, enum group_kind kind, const struct round *round)
{
    uint32_t count = count_named(task, kind);

    if (kind != GROUP_TEXT && !task_lock(task, ACCESS_READ))
        return;
    task->number = count;
    task->state = arena_new(&task->arena, count * sizeof(struct typed_view));
    ask(task, kind, round, count);
    task->is_last_round = true;
}

static void show_end(struct task *task)
{
    const struct typed_view *views = task->state;
    struct resp_out out = task_out(task);

    resp_array(out, (size_t)task->number);
    for (int64_t i = 0; i < task->number; i++)
        resp_value(out, task->kind, &views[i]);
    task_done(task);
}

// An MGET of one tagged key has no lock set, but it must not see the middle of a block either.
static void show_make(struct task *task, uint32_t part, struct request *out)
{
    single_make_get(task, part, out);
    if (!out->lock.mode && task->parts == 1 && group_tag(task->args[1]).size < task->args[1].size)
        out->lock.mode = LOCK_SHARED;
}

void single_show_all(struct task *task, enum group_kind kind)
{
    static const struct round round = {
        .make = show_make, .take = all_take, .end = show_end, .wants_errors = true};

    read_all(task, kind, &round);
}

static void look_end(struct task *task)
{
    const struct typed_view *views = task->state;
    struct resp_out out = task_out(task);

    resp_array(out, (size_t)task->number);
    for (int64_t i = 0; i < task->number; i++)
        resp_number(out, views[i].kind != TYPED_NOTHING);
    task_done(task);
}

void single_look_all(struct task *task, enum group_kind kind)
{
    static const struct round round = {
        .make = single_make_get, .take = all_take, .end = look_end, .wants_errors = true};

    read_all(task, kind, &round);
}

// ---- writing ------------------------------------------------------------------------------------

// Several fields or members are checked first and then written under the key's lock.
void single_write(struct task *task, enum group_kind kind, uint32_t width,
                  const struct round *round)
{
    size_t longest = 0;

    task_drop_repeated(task, 2, width);
    if (task->count > 2 + width) {
        for (uint32_t at = 2; at < task->count; at += width) {
            if (width == 2 && !task_value_fits(task, task->args[at + 1]))
                return;
            longest = task->args[at].size > longest ? task->args[at].size : longest;
        }
        if (!task_authorize(task, task->args[1], ACCESS_WRITE, 1 + longest) ||
            !task_lock(task, ACCESS_WRITE))
            return;
        task_keep_args(task);
    }
    task->kind = kind;
    task_ask_commit(task, round, (task->count - 2) / width);
    task->is_last_round = true;
}

static void add_make(struct task *task, uint32_t part, struct request *out)
{
    single_make(task, METHOD_ADD, part, out);
    out->write.amount = task->number;
}

static void add_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    if (!reply->err)
        say_number(task, reply->kv.number);
    else if (task->kind == GROUP_HASH &&
             slice_is(reply->text, "value is not an integer or out of range"))
        task_fail(task, reply->err, slice_of_text("hash value is not an integer"));
    else
        task_fail(task, reply->err, reply->text);
}

void single_add(struct task *task, enum group_kind kind, int64_t amount)
{
    static const struct round round = {.make = add_make, .take = add_take, .wants_errors = true};

    task->number = amount;
    ask(task, kind, &round, 1);
}

static void delete_make(struct task *task, uint32_t part, struct request *out)
{
    single_make(task, METHOD_DELETE, part, out);
}

static void count_old(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    task->number += reply->kv.replaced;
}

void single_delete(struct task *task, enum group_kind kind)
{
    static const struct round round = {.make = delete_make, .take = count_old, .end = say_count};

    single_write(task, kind, 1, &round);
}

void single_make_put(struct task *task, uint32_t part, struct request *out)
{
    bool has_value = task->kind != GROUP_SET;
    uint32_t at = has_value ? part * 2 : part;

    single_make(task, METHOD_PUT, at, out);
    task_value(task,
               has_value ? task->args[at + (task->kind == GROUP_TEXT ? 2 : 3)] : (struct slice){0},
               out);
}

static void count_new(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    task->number += !reply->kv.replaced;
}

void single_put(struct task *task, enum group_kind kind)
{
    static const struct round round = {
        .make = single_make_put, .take = count_new, .end = say_count};

    single_write(task, kind, kind == GROUP_SET ? 1 : 2, &round);
}
