// SPDX-License-Identifier: Apache-2.0
// The cursor of SCAN is the upper 52 bits of a place in the order of the tree, so that programs may
// hold it as a double. Keys that share these bits with the first one that was not given are given
// the next time. So none is left out, also when other nodes answer, or shards have doubled since.
#include "node/resp/listing/scan.h"

#include "base/err.h"
#include "node/resp/gather.h"
#include "node/resp/key.h"
#include "node/resp/lanes.h"
#include "node/resp/listing/glob.h"
#include "node/resp/listing/walk.h"
#include "node/resp/lock.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { CURSOR_SHIFT = 12, COUNT_DEFAULT = 10 };

struct name {
    struct slice key;
    uint64_t at;
    struct name *next;
};

struct names {
    struct name *first;
    struct name *last;
    uint32_t count;
};

static void names_add(struct task *task, struct names *names, const struct met *met)
{
    struct name *name = arena_alloc(&task->arena, sizeof *name);

    *name = (struct name){arena_copy(&task->arena, met->key), met->at, NULL};
    if (names->last)
        names->last->next = name;
    else
        names->first = name;
    names->last = name;
    names->count++;
}

// ---- options ------------------------------------------------------------------------------------

struct scan {
    uint64_t cursor;
    int64_t count;
    const struct glob *pattern; // NULL: all
    struct slice type;          // without data: all
    uint32_t match;             // the argument with the pattern; 0: none
    int64_t met;
    int64_t shards; // whose end it has reached
    struct names names;
};

static bool read_cursor(struct task *task, uint32_t at, uint64_t *out)
{
    char text[24] = "", *end;
    struct slice cursor = task->args[at];

    if (cursor.size && cursor.size < sizeof text)
        memcpy(text, cursor.data, cursor.size);
    *out = strtoull(text, &end, 10);
    if (text[0] >= '0' && text[0] <= '9' && *end == 0)
        return true;
    say_error(task, "ERR invalid cursor");
    return false;
}

static bool read_option(struct task *task, uint32_t at, struct scan *out)
{
    struct slice name = task->args[at];
    bool is_last = at + 1 == task->count;

    if (!is_last && word_is(name, "match"))
        out->match = at + 1;
    else if (!is_last && word_is(name, "type") && task->command->first == 0)
        out->type = arena_copy(&task->arena, task->args[at + 1]);
    else if (!is_last && word_is(name, "count")) {
        if (!task_integer(task, at + 1, &out->count))
            return false;
        if (out->count >= 1)
            return true;
        say_syntax(task);
        return false;
    } else {
        say_syntax(task);
        return false;
    }
    return true;
}

// NULL: answered.
static struct scan *scan_new(struct task *task, uint32_t at)
{
    struct scan *scan = arena_new(&task->arena, sizeof *scan);

    scan->count = COUNT_DEFAULT;
    if (!read_cursor(task, at, &scan->cursor))
        return NULL;
    for (at += 1; at < task->count; at += 2) {
        if (!read_option(task, at, scan))
            return NULL;
    }
    if (scan->match)
        scan->pattern = glob_compile(&task->arena, task->args[scan->match]);
    return scan;
}

static bool is_wanted(const struct scan *scan, struct slice name)
{
    return !scan->pattern || glob_matches(scan->pattern, name);
}

// ---- SCAN ---------------------------------------------------------------------------------------

static void answer_scan(struct task *task, const struct scan *scan, uint64_t cursor)
{
    uint32_t count = 0;
    const struct name *name;
    struct resp_out out = task_out(task);
    char text[24];

    for (name = scan->names.first; name; name = name->next)
        count += cursor == 0 || name->at >> CURSOR_SHIFT < cursor;
    snprintf(text, sizeof text, "%" PRIu64, cursor);
    resp_array(out, 2);
    resp_word(out, text);
    resp_array(out, count);
    for (name = scan->names.first; name; name = name->next) {
        if (cursor == 0 || name->at >> CURSOR_SHIFT < cursor)
            resp_text(out, name->key);
    }
    task_done(task);
}

static void add_stretch(struct task *task, struct scan *scan, const struct met *met)
{
    for (; met; met = met->next) {
        scan->met++;
        if (is_wanted(scan, met->key) &&
            (!scan->type.data || word_is(scan->type, key_type_name(met->kind))))
            names_add(task, &scan->names, met);
    }
}

// Takes what stretches have as far as nothing is missing in between. Returns up to where that is;
// 0: to the end.
static uint64_t take_in_order(struct task *task, struct walk *walk, struct scan *scan)
{
    uint8_t first[TREE_KEY_SIZE];

    for (uint32_t i = 0; i < walk->count; i++) {
        add_stretch(task, scan, walk->first[i]);
        if (!walk->stretches[i].is_over)
            return stretch_place(&walk->stretches[i]);
    }
    if (walk->next == UINT32_MAX)
        return 0;
    key_shard_first(walk->next, task->session->all->shards, first);
    return bytes_u64_big(first);
}

// Estimates how many shards hold the keys that the reply still lacks. The first shard does not
// count, because the cursor may have been near its end.
static uint32_t shards_needed(const struct walk *walk, struct scan *scan)
{
    int64_t missing = scan->count - scan->met, shards;

    for (uint32_t i = 0; i < walk->count && walk->stretches[i].is_over; i++)
        scan->shards += 1;
    shards = (missing < INT32_MAX ? missing : INT32_MAX) * (scan->shards - 1) / (scan->met + 1);
    return shards < 1 ? 1 : shards < WALK_SHARDS ? (uint32_t)shards : WALK_SHARDS;
}

static void scan_on(struct task *task)
{
    struct walk *walk = task->state;
    struct scan *scan = walk->own;
    uint64_t at = take_in_order(task, walk, scan);
    uint64_t cursor = at >> CURSOR_SHIFT;

    if (at == 0 || (scan->met >= scan->count && cursor > scan->cursor)) {
        answer_scan(task, scan, cursor);
        return;
    }
    walk->shards = shards_needed(walk, scan);
    walk_resume(task, at);
    walk_on(task);
}

void scan_scan(struct task *task)
{
    struct scan *scan = scan_new(task, 1);
    struct walk wish = {.shards = 1, .then = scan_on, .own = scan};

    if (!scan)
        return;
    scan->cursor &= UINT64_MAX >> CURSOR_SHIFT;
    wish.page = scan->count < WALK_PAGE ? (uint32_t)scan->count + 1 : WALK_PAGE;
    walk_start(task, &wish, scan->cursor << CURSOR_SHIFT);
}

// ---- HSCAN, SSCAN -------------------------------------------------------------------------------

// The cursor is the upper 52 bits of the half of a tree key that orders records within their group.
// A name would not fit. As in Redis, a key of up to SMALL records is returned in one reply.
enum { SMALL = 128, HALF = TREE_KEY_SIZE / 2 };
static const uint64_t CURSOR_END = UINT64_MAX;

static uint64_t cursor_of(struct task *task, const struct record *record)
{
    uint8_t place[TREE_KEY_SIZE];

    gather_place(task, 1, record->rest, place);
    return bytes_u64_big(place + HALF) >> CURSOR_SHIFT;
}

static int cursor_order(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return left < right ? -1 : left > right;
}

// All records below this cursor have been read, and they are at most as many as were asked for.
static uint64_t cursor_next(struct task *task, const struct scan *scan,
                            const struct gathered *group)
{
    uint64_t *cursors = arena_alloc(&task->pages, (group->count + 1) * sizeof *cursors);
    uint64_t next = CURSOR_END;
    uint32_t count = 0;

    if (group->more)
        next = bytes_u64_big(group->after.data + HALF) >> CURSOR_SHIFT;
    if (group->count <= scan->count || (!group->more && !scan->cursor && group->count <= SMALL))
        return next;
    for (const struct record *record = group->first; record; record = record->next)
        cursors[count++] = cursor_of(task, record);
    qsort(cursors, count, sizeof *cursors, cursor_order);
    return cursors[scan->count] > scan->cursor ? cursors[scan->count] : next;
}

static void records_read(struct task *task, enum group_kind kind, uint32_t least);

static void answer_records(struct task *task)
{
    const struct scan *scan = task->state;
    const struct gathered *group = gathered_of(task, 0);
    bool has_values = task->gather->wants_values;
    const struct record **shown;
    struct resp_out out;
    uint32_t count = 0;
    uint64_t next;

    if (!group)
        return;
    next = cursor_next(task, scan, group);
    if (next <= scan->cursor) { // all that was read has the bits of the cursor
        records_read(task, task->gather->only, group->count + 1);
        return;
    }
    shown = arena_alloc(&task->pages, (group->count + 1) * sizeof(struct record *));
    for (const struct record *record = group->first; record; record = record->next) {
        if (is_wanted(scan, record_name(record)) &&
            (next == CURSOR_END || cursor_of(task, record) < next))
            shown[count++] = record;
    }
    out = task_out(task);
    resp_array(out, 2);
    resp_word(out, arena_text(&task->pages, "%" PRIu64, next == CURSOR_END ? 0 : next));
    resp_array(out, (size_t)count * (has_values ? 2 : 1));
    for (uint32_t i = 0; i < count; i++) {
        resp_text(out, record_name(shown[i]));
        if (has_values)
            resp_view(out, &shown[i]->view);
    }
    task_done(task);
}

static void records_read(struct task *task, enum group_kind kind, uint32_t least)
{
    const struct scan *scan = task->state;
    uint8_t *after = arena_alloc(&task->arena, TREE_KEY_SIZE);
    uint32_t wanted = scan->cursor || scan->count > SMALL ? (uint32_t)scan->count : SMALL;
    const struct gather wish = {.arg = 1,
                                .count = 1,
                                .items_max = wanted < SCAN_ITEMS_MAX ? wanted + 1 : 0,
                                .least = least > wanted ? least : wanted + 1,
                                .after = slice_of(after, scan->cursor ? TREE_KEY_SIZE : 0),
                                .wants_values = kind != GROUP_SET,
                                .only = kind,
                                .then = answer_records};

    gather_place(task, 1, (struct slice){0}, after);
    bytes_put_u64_big(after + HALF, (scan->cursor << CURSOR_SHIFT) - 1);
    gather_start(task, &wish);
}

static void scan_group(struct task *task, enum group_kind kind)
{
    struct scan *scan = task->state = scan_new(task, 2);

    if (!scan)
        return;
    scan->cursor &= UINT64_MAX >> CURSOR_SHIFT;
    if (scan->count > INT32_MAX)
        scan->count = INT32_MAX;
    records_read(task, kind, 0);
}

void scan_hscan(struct task *task)
{
    scan_group(task, GROUP_HASH);
}

void scan_sscan(struct task *task)
{
    scan_group(task, GROUP_SET);
}

void scan_zscan(struct task *task)
{
    scan_group(task, GROUP_SORTED);
}

// ---- KEYS, DBSIZE -------------------------------------------------------------------------------

static void answer_keys(struct task *task, const struct names *names)
{
    struct resp_out out = task_out(task);

    resp_array(out, names->count);
    for (const struct name *name = names->first; name; name = name->next)
        resp_text(out, name->key);
    task_done(task);
}

static void keys_on(struct task *task)
{
    struct walk *walk = task->state;
    struct scan *scan = walk->own;

    for (uint32_t i = 0; i < walk->count; i++)
        add_stretch(task, scan, walk->first[i]);
    if (!walk_on(task))
        answer_keys(task, &scan->names);
}

void scan_keys(struct task *task)
{
    struct scan *scan = arena_new(&task->arena, sizeof *scan);
    const struct walk wish = {
        .shards = WALK_SHARDS, .page = WALK_PAGE, .then = keys_on, .own = scan};

    scan->pattern = glob_compile(&task->arena, task->args[1]);
    walk_start(task, &wish, 0);
}

static void dbsize_on(struct task *task)
{
    const struct walk *walk = task->state;

    for (uint32_t i = 0; i < walk->count; i++) {
        for (const struct met *met = walk->first[i]; met; met = met->next)
            task->number++;
    }
    if (!walk_on(task))
        say_number(task, task->number);
}

void scan_dbsize(struct task *task)
{
    const struct walk wish = {.shards = WALK_SHARDS, .page = WALK_PAGE, .then = dbsize_on};

    walk_start(task, &wish, 0);
}

// ---- FLUSHDB, FLUSHALL --------------------------------------------------------------------------

static void flush_next(struct task *task);

static void flush_on(struct task *task)
{
    const struct walk *walk = task->state;
    struct lanes_job job = {.width = 1, .start = key_delete_one, .then = flush_next};
    struct slice *keys;

    for (uint32_t i = 0; i < walk->count; i++) {
        for (const struct met *met = walk->first[i]; met; met = met->next)
            job.count++;
    }
    job.args = keys = arena_alloc(&task->pages, job.count * sizeof *keys);
    for (uint32_t i = 0; i < walk->count; i++) {
        for (const struct met *met = walk->first[i]; met; met = met->next)
            *keys++ = met->key;
    }
    lanes_start(task, &job);
}

static void flush_start(struct task *task)
{
    const struct walk wish = {.shards = WALK_SHARDS, .page = WALK_PAGE, .then = flush_on};

    walk_start(task, &wish, 0);
}

static void flush_next(struct task *task)
{
    if (walk_on(task))
        return;
    if (task->options && ++task->scope.database < SESSION_DATABASES)
        flush_start(task);
    else
        say_ok(task);
}

static bool may_flush(struct task *task)
{
    bool is_known =
        task->count == 1 || word_is(task->args[1], "sync") || word_is(task->args[1], "async");

    if (task->count > 2 || !is_known)
        say_syntax(task);
    else if (!task->session->all->may_flush)
        say_refused(task, "NOPERM",
                    "flushing is disabled unless the node runs with --redis-flush yes");
    else
        return true;
    return false;
}

void scan_flushdb(struct task *task)
{
    if (may_flush(task) && task_authorize(task, (struct slice){0}, ACCESS_WRITE, 0))
        flush_start(task);
}

void scan_flushall(struct task *task)
{
    if (!may_flush(task))
        return;
    for (uint8_t database = SESSION_DATABASES; database-- > 0;) {
        task->scope.database = database;
        if (!task_authorize(task, (struct slice){0}, ACCESS_WRITE, 0))
            return;
    }
    task->options = true; // all databases
    flush_start(task);
}
