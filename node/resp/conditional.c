// SPDX-License-Identifier: Apache-2.0
#include "node/resp/conditional.h"

#include "base/check.h"
#include "node/resp/draft.h"
#include "node/resp/gather.h"
#include "node/resp/lock.h"
#include "node/resp/replace.h"
#include "node/resp/rewrite.h"
#include "node/resp/script/api.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

// ---- SET over a hash or a set -------------------------------------------------------------------

// If there is none, another client has replaced it, or the command was declined for a large string.
static void collection_found(struct task *task)
{
    const struct set_options *options = task->state;
    const struct record *first = task->gather->groups[0].first;

    if (first && first->rest.size) {
        task->keeps_expiry = options->keeps_ttl;
        if (task->keeps_expiry)
            task->expires_ms = records_deadline(first);
        task->count = 3;
        replace_other(task);
        return;
    }
    task_unlock(task);
    task->ttl_ms = task->expires_ms = 0; // the options are parsed again
    if (task_is_in_program(task))        // where nothing can have changed the key
        say_failure(task, ERR_KIND, (struct slice){0});
    else
        submit_conditional(task);
}

// The old value may be too large for one commit. The leader then declines the command, and the
// client's node runs this under the key's lock.
static void collection_replace(struct task *task, struct set_options options)
{
    const struct gather read = {
        .arg = 1, .count = 1, .items_max = GATHER_DEADLINE_ITEMS, .then = collection_found};

    task->state = memcpy(arena_alloc(&task->arena, sizeof options), &options, sizeof options);
    if (task_lock(task, ACCESS_WRITE))
        gather_start(task, &read);
}

// ---- strings ------------------------------------------------------------------------------------

void conditional_set(struct task *task, struct set_options options)
{
    bool may_replace = !options.if_absent && !options.gets, writes;
    struct draft_value old = {.is_other_type = true}; // if the leader has declined the command

    check(may_replace || task_is_in_program(task));
    if (!task_value_fits(task, task->args[2]))
        return;
    if (task_is_in_program(task) && !(options.gets ? draft_get : draft_probe)(task, &old))
        return;
    if (old.is_other_type && may_replace) {
        collection_replace(task, options);
        return;
    }
    writes = old.exists || old.is_other_type ? !options.if_absent : !options.if_present;
    if (writes && !draft_put(task, task->args[2], options.keeps_ttl ? &old : NULL))
        return;
    if (options.gets && old.exists)
        say_text(task, old.text);
    else if (writes && !options.gets)
        say_ok(task);
    else
        say_null(task);
}

void conditional_getset(struct task *task)
{
    conditional_set(task, (struct set_options){.gets = true});
}

void conditional_setnx(struct task *task)
{
    struct draft_value old;

    if (!draft_probe(task, &old))
        return;
    if (old.exists || old.is_other_type)
        say_number(task, 0);
    else if (draft_put(task, task->args[2], NULL))
        say_number(task, 1);
}

void conditional_hsetnx(struct task *task)
{
    struct draft_value old;

    task->kind = GROUP_HASH;
    if (!draft_probe(task, &old))
        return;
    if (old.exists)
        say_number(task, 0);
    else if (draft_put(task, task->args[3], NULL)) // which fails for a key of another type
        say_number(task, 1);
}

void conditional_getdel(struct task *task)
{
    struct draft_value old;

    if (!draft_get(task, &old))
        return;
    if (!old.exists)
        rewrite_purge(task, say_null); // an earlier delete may have reached only a minority
    else if (draft_delete(task))
        say_text(task, old.text);
}

// Writes `piece` at `offset`, pads a shorter string with zeros, and answers with the new length.
static void overwrite(struct task *task, const struct draft_value *old, size_t offset,
                      struct slice piece)
{
    size_t size = offset + piece.size > old->text.size ? offset + piece.size : old->text.size;
    uint8_t *bytes = arena_new(&task->pages, size);

    if (old->text.size)
        memcpy(bytes, old->text.data, old->text.size);
    if (piece.size)
        memcpy(bytes + offset, piece.data, piece.size);
    if (draft_put(task, slice_of(bytes, size), old))
        say_number(task, (int64_t)size);
}

void conditional_append(struct task *task)
{
    struct draft_value old;

    if (!draft_get(task, &old))
        return;
    if (old.exists && !task->args[2].size)
        say_number(task, (int64_t)old.text.size);
    else
        overwrite(task, &old, old.text.size, task->args[2]);
}

void conditional_setrange(struct task *task)
{
    struct slice piece = task->args[3];
    struct draft_value old;
    int64_t offset;

    if (!task_integer(task, 2, &offset))
        return;
    if (offset < 0)
        say_error(task, "ERR offset is out of range");
    else if ((uint64_t)offset + piece.size > task->session->all->value_max)
        say_error(task, "ERR string exceeds maximum allowed size (proto-max-bulk-len)");
    if (task->is_done || !draft_get(task, &old))
        return;
    if (piece.size)
        overwrite(task, &old, (size_t)offset, piece);
    else
        say_number(task, (int64_t)old.text.size);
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

static void add_fraction(struct task *task, const char *malformed_error)
{
    long double amount = 0, value = 0;
    struct draft_value old;

    if (!read_fraction(task->args[task->count - 1], &amount))
        say_error(task, "ERR value is not a valid float");
    else if (task->kind == GROUP_HASH && !isfinite(amount))
        say_error(task, "ERR value is NaN or Infinity");
    if (task->is_done || !draft_get(task, &old))
        return;
    if (old.exists && !read_fraction(old.text, &value)) {
        say_error(task, "%s", malformed_error);
    } else if (!isfinite(value + amount)) {
        say_error(task, "ERR increment would produce NaN or Infinity");
    } else {
        struct slice sum = write_fraction(task, value + amount);

        if (draft_put(task, sum, &old))
            say_text(task, sum);
    }
}

void conditional_incrbyfloat(struct task *task)
{
    add_fraction(task, "ERR value is not a valid float");
}

void conditional_hincrbyfloat(struct task *task)
{
    task->kind = GROUP_HASH;
    add_fraction(task, "ERR hash value is not a float");
}
