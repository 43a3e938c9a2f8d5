// SPDX-License-Identifier: Apache-2.0
// A pop is a selection that both keeps and deletes its members.
#include "node/resp/lock.h"
#include "node/resp/sorted/api.h"
#include "node/resp/sorted/selection.h"

struct pop {
    struct selection selection; // first, because task->state points to it
    int64_t count;
    bool takes_highest;
    uint32_t next_key, keys_end; // among the arguments of ZMPOP
};

// Pops from the key in the first argument.
static void pop_run(struct task *task, struct pop *pop, void (*then)(struct task *task))
{
    pop->selection = (struct selection){.span = selection_everything(false, pop->takes_highest),
                                        .limit = (uint64_t)pop->count,
                                        .keeps = true,
                                        .deletes = true,
                                        .then = then};
    if (task_lock(task, ACCESS_READ | ACCESS_WRITE))
        selection_run(task, &pop->selection);
}

static void pop_answer(struct task *task)
{
    struct resp_out out = task_out(task);

    selection_write(task->state, out.is_3 && task->count == 3 ? LAYOUT_PAIRS : LAYOUT_FLAT, out);
    task_done(task);
}

void sorted_pop(struct task *task)
{
    struct pop *pop = arena_alloc(&task->arena, sizeof *pop);

    *pop = (struct pop){.count = 1, .takes_highest = strcmp(task->command->name, "zpopmax") == 0};
    if (task->count > 3)
        say_syntax(task);
    else if (task->count == 3 && (!typed_integer(task->args[2], &pop->count) || pop->count < 0))
        say_error(task, "ERR value is out of range, must be positive");
    else
        pop_run(task, pop, pop_answer);
}

// ---- ZMPOP numkeys key... MIN|MAX [COUNT count] -------------------------------------------------

// Tries the keys in turn, until one has members.
static void keys_try(struct task *task)
{
    struct pop *pop = task->state;
    struct resp_out out;

    if (!pop->selection.count && pop->next_key < pop->keys_end) {
        task_unlock(task);
        task->args[1] = task->args[pop->next_key++];
        pop_run(task, pop, keys_try);
        return;
    }
    out = task_out(task);
    if (pop->selection.count) {
        resp_array(out, 2);
        resp_text(out, task->args[1]);
        selection_write(&pop->selection, LAYOUT_PAIRS, out);
    } else {
        resp_null_array(out);
    }
    task_done(task);
}

static void options_read(struct task *task, struct pop *pop)
{
    const struct slice *words = &task->args[pop->keys_end];
    uint32_t count = task->count - pop->keys_end;
    bool has_end = word_is(words[0], "min") || word_is(words[0], "max");
    bool has_count = has_end && count >= 3 && word_is(words[1], "count");

    pop->takes_highest = word_is(words[0], "max");
    if (has_count && (!typed_integer(words[2], &pop->count) || pop->count < 1))
        say_error(task, "ERR count should be greater than 0");
    else if (!has_end || count != (has_count ? 3 : 1))
        say_syntax(task);
}

void sorted_zmpop(struct task *task)
{
    struct pop *pop = task->state = arena_new(&task->arena, sizeof *pop);
    int64_t keys;

    if (!typed_integer(task->args[1], &keys) || keys < 1) {
        say_error(task, "ERR numkeys should be greater than 0");
    } else if (keys > task->count - 3) {
        say_syntax(task);
    } else {
        *pop = (struct pop){.count = 1, .next_key = 2, .keys_end = 2 + (uint32_t)keys};
        options_read(task, pop);
    }
    for (uint32_t i = pop->next_key; i < pop->keys_end && !task->is_done; i++) {
        task->is_authorized = false;
        (void)task_authorize(task, task->args[i], ACCESS_READ | ACCESS_WRITE, 0);
    }
    if (task->is_done)
        return;
    task_keep_args(task);
    keys_try(task);
}
