// SPDX-License-Identifier: Apache-2.0
// The block has acquired all its locks before any tag runs, so each can be released as soon as its
// tag is committed (two-phase locking). A tag is left to the session if its levels rule out the
// leader, if it is too large for one commit, or if a command such as RENAME ties it to another.
#include "node/resp/locked/tags.h"

#include "node/resp/key.h"
#include "node/resp/lanes.h"
#include "node/resp/script/block.h"
#include "node/resp/script/submit.h"
#include "node/resp/text.h"

enum { READ_BYTES_MAX = 16 << 20 }; // of the replies, beyond which the session streams the reads

struct tag {
    struct lock_set *set;
    struct piece *first, **end;
    bool writes;
    bool is_stepwise; // one of its commands cannot be a part of its program
};

struct plan {
    struct tag *tags; // as task->sets
    struct piece *first, **end;
    size_t reply_bytes;
    bool is_counted; // as not atomic
    void (*then)(struct task *task, const struct piece *first);
};

// ---- the pieces ---------------------------------------------------------------------------------

static struct tag *tag_of(const struct task *task, struct slice key)
{
    const struct lock_set *set = lock_sets_find(task->sets, task->scope.database, key);

    return set ? &((struct plan *)task->state)->tags[set - task->sets->sets] : NULL;
}

static struct piece *piece_add(struct task *task, struct tag *tag, struct piece piece)
{
    struct plan *plan = task->state;
    struct piece *added = memcpy(arena_alloc(&task->arena, sizeof piece), &piece, sizeof piece);

    *plan->end = added;
    plan->end = &added->next;
    if (tag) {
        *tag->end = added;
        tag->end = &added->next_of_tag;
    }
    return added;
}

static enum merge merge_of(const struct command *command)
{
    if (command->start == key_del || command->start == key_exists)
        return MERGE_SUM;
    return command->start == text_mget   ? MERGE_LIST
           : command->start == text_mset ? MERGE_OK
                                         : MERGE_NONE;
}

// A write that is invalid for one key must change none, so it stays whole.
static bool may_split(struct task *task, const struct command *command,
                      const struct resp_args *args)
{
    uint32_t step = (uint32_t)command->step;

    if (!merge_of(command) || (args->count - 1) % step)
        return false;
    for (uint32_t at = 1; at < args->count; at += step) {
        const struct tag *tag = tag_of(task, args->items[at]);

        if (!tag || !tag->set->is_led || args->items[at].size > GROUP_SIZE_MAX ||
            (step == 2 && args->items[at + 1].size >= task->session->all->value_max) ||
            (command->flags & COMMAND_WRITES &&
             !key_is_permitted(task, METHOD_PUT, args->items[at])))
            return false;
    }
    return true;
}

static void command_split(struct task *task, const struct command *command,
                          const struct resp_args *args)
{
    uint32_t step = (uint32_t)command->step;
    struct buffer code = {0};

    for (uint32_t at = 1; at < args->count; at += step) {
        const struct slice words[] = {*args->items, args->items[at], args->items[at + step - 1]};

        code.size = 0;
        code_add_command(words, 1 + step, &code);
        (void)piece_add(task, tag_of(task, words[1]),
                        (struct piece){.command = arena_copy(&task->arena, buffer_slice(&code)),
                                       .merge = merge_of(command),
                                       .count = at == 1 ? (args->count - 1) / step : 0});
    }
    buffer_done(&code);
}

static void command_add(struct task *task, struct resp_args *args, struct slice bytes)
{
    const struct command *command = command_for(args);
    struct key_positions keys = command_key_positions(command, args);
    bool has_keys = keys.first < keys.end;
    bool is_whole = !has_keys || keys_have_one_tag(args->items, keys);
    bool splits = !is_whole && may_split(task, command, args);
    bool is_for_leader = block_resolve(task->session, args);
    struct tag *tag = NULL;

    for (uint32_t at = keys.first; at < keys.end; at += keys.step) {
        if (!(tag = tag_of(task, args->items[at])))
            continue;
        tag->writes |= command->flags & COMMAND_WRITES;
        tag->is_stepwise |= !is_for_leader || (!is_whole && !splits);
    }
    if (splits)
        command_split(task, command, args);
    else
        (void)piece_add(task, tag, (struct piece){.command = bytes, .count = 1});
}

// ---- the programs -------------------------------------------------------------------------------

static struct tag *tag_of_lane(const struct task *lane)
{
    return (struct tag *)(uintptr_t)lane->args[1].data;
}

static void tag_ran(struct task *lane, struct key_list list, struct reader answer)
{
    struct task *task = lane->parent;
    struct plan *plan = task->state;
    struct tag *tag = tag_of_lane(lane);
    size_t bytes = plan->reply_bytes + reader_left(&answer);

    (void)list;
    if (tag->writes && bytes > task->session->all->held_max) {
        say_failure(lane, ERR_OVERLOADED, slice_of_text("no memory for the replies"));
        return;
    }
    if (tag->writes || bytes <= READ_BYTES_MAX) {
        plan->reply_bytes = bytes;
        for (struct piece *piece = tag->first; piece; piece = piece->next_of_tag)
            piece->reply = arena_copy(&task->arena, code_read_sized(&answer));
        lock_set_release(task->session, task->sets, tag->set);
    }
    task_done(lane);
}

static void tag_declined(struct task *lane, struct key_list list)
{
    (void)list;
    task_done(lane);
}

static void tag_submit(struct task *lane)
{
    const struct tag *tag = tag_of_lane(lane);
    struct resp_args args = {0};
    struct buffer code = {0};

    for (const struct piece *piece = tag->first; piece && code.size <= PROGRAM_SIZE_MAX;
         piece = piece->next_of_tag) {
        (void)block_parse(piece->command, &args);
        (void)block_resolve(lane->session, &args);
        code_add_command(args.items, args.count, &code);
    }
    lane->scope.database = tag->set->database;
    lane->is_admitted = true;
    submit(lane, &(struct submission){.kind = CODE_PARTS,
                                      .commands = buffer_slice(&code),
                                      .need = NEED_AT_QUORUM,
                                      .writes = tag->writes,
                                      .list = tag->set->keys,
                                      .ran = tag_ran,
                                      .declined = tag_declined});
    resp_args_done(&args);
    buffer_done(&code);
}

// Unless the block has been counted, at most one of its tags writes. So nothing is written yet if
// that tag remains.
static void tags_end(struct task *task)
{
    const struct plan *plan = task->state;
    bool may_tear = false;

    for (uint32_t i = 0; i < task->sets->count; i++)
        may_tear |= plan->tags[i].writes && plan->tags[i].set->id;
    if (!may_tear || plan->is_counted || task_forgo_atomicity(task, "it runs in several steps"))
        plan->then(task, plan->first);
}

void tags_commit(struct task *task, void (*then)(struct task *task, const struct piece *first))
{
    const struct session *session = task->session;
    struct lock_sets *sets = task->sets;
    struct plan *plan = task->state = arena_new(&task->arena, sizeof *plan);
    struct slice *ready = arena_alloc(&task->arena, sets->count * sizeof *ready);
    uint32_t count = 0, writers = 0;
    struct resp_args args = {0};

    *plan = (struct plan){.tags = arena_alloc(&task->arena, sets->count * sizeof *plan->tags),
                          .end = &plan->first,
                          .is_counted = sets->rule != LOCKS_LED,
                          .then = then};
    for (uint32_t i = 0; i < sets->count; i++)
        plan->tags[i] = (struct tag){.set = &sets->sets[i], .end = &plan->tags[i].first};
    task->scope.database = session->scope.database;
    for (size_t at = 0, from = 0; block_next(session, &at, &args); from = at) {
        (void)block_selects(command_for(&args), &args, &task->scope.database);
        command_add(task, &args, slice_of(session->queued.data + from, at - from));
    }
    resp_args_done(&args);
    for (const struct tag *tag = plan->tags; tag < plan->tags + sets->count; tag++) {
        writers += tag->writes;
        if (tag->first && tag->set->is_led && !tag->is_stepwise)
            ready[count++] = slice_of(tag, 0);
    }
    if (writers > 1 && session->all->requires_atomicity &&
        !task_forgo_atomicity(task, "it writes keys with different hash tags"))
        return;
    session->all->nonatomic += writers > 1 && !plan->is_counted; // too common to be logged
    plan->is_counted |= writers > 1;
    task->is_authorized = true;
    lanes_start(task, &(struct lanes_job){ready, 1, count, tag_submit, tags_end});
}
