// SPDX-License-Identifier: Apache-2.0
#include "node/resp/expiry.h"

#include "base/err.h"
#include "node/resp/lock.h"
#include "node/resp/rewrite.h"
#include "node/resp/single.h"

// ---- times --------------------------------------------------------------------------------------

static void answer_time(struct task *task)
{
    say_error(task, "ERR invalid expire time in '%s' command", task->command->name);
}

// Makes the time the expiry of the task; ttl_ms is 0 if it has passed. False: it is out of range.
static bool time_set(struct task *task, int64_t number, enum expiry_unit unit)
{
    bool is_moment = unit == EXPIRY_AT_SECONDS || unit == EXPIRY_AT_MS;
    bool is_seconds = unit == EXPIRY_SECONDS || unit == EXPIRY_AT_SECONDS;
    int64_t now_ms = (int64_t)sessions_time_ms(task->session->all), at_ms = number;

    if ((is_seconds && __builtin_mul_overflow(number, 1000, &at_ms)) ||
        (!is_moment && __builtin_add_overflow(at_ms, now_ms, &at_ms)))
        return false;
    task->ttl_ms = at_ms > now_ms ? (uint64_t)(at_ms - now_ms) : 0;
    if (task->ttl_ms > TTL_MS_MAX)
        task->ttl_ms = TTL_MS_MAX;
    else if (is_moment && at_ms > 0)
        task->expires_ms = (uint64_t)at_ms;
    // This node's clock may be ahead, so the cluster's time must have passed the moment too.
    if (!task->ttl_ms && task->expires_ms > task->session->all->expiry_ms)
        task->ttl_ms = 1;
    return true;
}

bool expiry_read(struct task *task, uint32_t at, enum expiry_unit unit)
{
    int64_t number;

    if (!task_integer(task, at, &number))
        return false;
    if (number <= 0 || !time_set(task, number, unit)) {
        answer_time(task);
        return false;
    }
    task->ttl_ms += !task->ttl_ms;
    return true;
}

int expiry_option(struct slice word)
{
    static const char *const words[] = {[EXPIRY_SECONDS] = "ex",
                                        [EXPIRY_MS] = "px",
                                        [EXPIRY_AT_SECONDS] = "exat",
                                        [EXPIRY_AT_MS] = "pxat"};

    for (int unit = EXPIRY_SECONDS; unit <= EXPIRY_AT_MS; unit++) {
        if (word_is(word, words[unit]))
            return unit;
    }
    return -1;
}

// ---- EXPIRE -------------------------------------------------------------------------------------

enum { ONLY_WITHOUT = 1, ONLY_WITH = 2, ONLY_LATER = 4, ONLY_EARLIER = 8 }; // NX XX GT LT

static void answer_found(struct task *task)
{
    say_number(task, task->number);
}

// Whether the options, in task->options, allow it; UINT64_MAX stands for a key without an expiry.
static bool is_allowed(struct task *task, const struct record *first)
{
    uint32_t only = task->options;
    uint64_t is = records_deadline(first) ? records_deadline(first) : UINT64_MAX;
    uint64_t wanted =
        task->expires_ms ? task->expires_ms : sessions_time_ms(task->session->all) + task->ttl_ms;

    if ((only & ONLY_WITHOUT && is != UINT64_MAX) || (only & ONLY_WITH && is == UINT64_MAX) ||
        (only & ONLY_LATER && wanted <= is) || (only & ONLY_EARLIER && wanted >= is))
        say_number(task, 0);
    return !task->is_done;
}

// PERSIST also clears the deadline of a single field, although TTL does not report that.
static bool any_expires(struct task *task, const struct record *first)
{
    while (first && !first->view.expires_ms)
        first = first->next;
    if (!first)
        say_number(task, 0);
    return first;
}

static void records_change(struct task *task, bool expires,
                           bool (*approve)(struct task *task, const struct record *first))
{
    const struct rewrite wish = {
        .arg = 1, .expires = expires, .is_last = true, .approve = approve, .then = answer_found};

    if (task_lock(task, ACCESS_WRITE))
        rewrite_start(task, &wish);
}

// A time that has passed deletes the key.
static void records_expire(struct task *task)
{
    records_change(task, task->ttl_ms, is_allowed);
}

// Most keys are strings, whose expiry the first owner changes in one step without a lock.
static void text_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    if (reply->err && reply->err != ERR_KIND)
        task_fail(task, reply->err, reply->text);
    else if (!reply->err && reply->kv.found)
        say_number(task, 1);
}

static void text_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    task_request(task, METHOD_EXPIRE, task->args[1], out);
    out->set = EXPIRE_SET_TTL;
    task_expiry(task, out);
}

static const struct round text_round = {
    .make = text_make, .take = text_take, .end = records_expire, .wants_errors = true};

// False: answered.
static bool read_only(struct task *task, uint32_t *out)
{
    static const char *const words[] = {"nx", "xx", "gt", "lt"};
    uint32_t only = 0;

    for (uint32_t i = 3; i < task->count; i++) {
        int at = 0;

        while (at < 4 && !word_is(task->args[i], words[at]))
            at++;
        if (at == 4) {
            say_error(task, "ERR Unsupported option %.*s", (int)task->args[i].size,
                      (const char *)task->args[i].data);
            return false;
        }
        only |= 1u << at;
    }
    if ((only & ONLY_WITHOUT && only != ONLY_WITHOUT) ||
        (only & ONLY_LATER && only & ONLY_EARLIER)) {
        say_error(task, "ERR %s options at the same time are not compatible",
                  only & ONLY_WITHOUT ? "NX and XX, GT or LT" : "GT and LT");
        return false;
    }
    *out = only;
    return true;
}

static void expire(struct task *task, enum expiry_unit unit)
{
    int64_t number;

    if (!read_only(task, &task->options) || !task_integer(task, 2, &number))
        return;
    if (!time_set(task, number, unit))
        answer_time(task);
    else if (task->options || !task->ttl_ms)
        records_expire(task);
    else
        task_ask(task, &text_round, 1);
}

void expiry_expire(struct task *task)
{
    expire(task, EXPIRY_SECONDS);
}

void expiry_pexpire(struct task *task)
{
    expire(task, EXPIRY_MS);
}

void expiry_expireat(struct task *task)
{
    expire(task, EXPIRY_AT_SECONDS);
}

void expiry_pexpireat(struct task *task)
{
    expire(task, EXPIRY_AT_MS);
}

// ---- PERSIST ------------------------------------------------------------------------------------

void expiry_persist(struct task *task)
{
    task->options = ONLY_WITH;
    records_change(task, true, any_expires);
}

// ---- TTL ----------------------------------------------------------------------------------------

static void ttl_gathered(struct task *task)
{
    const struct record *first = task->gather->groups[0].first;
    uint64_t now_ms = task->state ? 0 : sessions_time_ms(task->session->all);
    uint64_t expires_ms = records_deadline(first);
    int64_t unit_ms = task->number;

    if (expires_ms == 0)
        say_number(task, first ? -1 : -2);
    else if (expires_ms <= now_ms)
        say_number(task, 0);
    else // a duration is rounded, a moment cut off
        say_number(task,
                   ((int64_t)(expires_ms - now_ms) + (task->state ? 0 : unit_ms / 2)) / unit_ms);
}

static void ttl(struct task *task, int64_t unit_ms, bool is_moment)
{
    const struct gather wish = {
        .arg = 1, .count = 1, .items_max = GATHER_DEADLINE_ITEMS, .then = ttl_gathered};

    task->number = unit_ms;
    task->state = is_moment ? task : NULL;
    gather_start(task, &wish);
}

void expiry_ttl(struct task *task)
{
    ttl(task, 1000, false);
}

void expiry_pttl(struct task *task)
{
    ttl(task, 1, false);
}

void expiry_expiretime(struct task *task)
{
    ttl(task, 1000, true);
}

void expiry_pexpiretime(struct task *task)
{
    ttl(task, 1, true);
}

// ---- GETEX --------------------------------------------------------------------------------------

// As in Redis, a wrong time is reported only for a key that holds a string.
static bool getex_approve(struct task *task, const struct record *first)
{
    struct typed_view *view = task->state;

    if (first->rest.size) {
        say_failure(task, ERR_KIND, (struct slice){0});
        return false;
    }
    *view = first->view;
    view->text = arena_copy(&task->arena, view->text);
    return task->count == 3 || expiry_read(task, 3, (enum expiry_unit)expiry_option(task->args[2]));
}

// After a fault, a key can have fields or members beside its string.
static bool getex_spares(struct task *task, const struct record *record)
{
    (void)task;
    return record->rest.size;
}

static void getex_answer(struct task *task)
{
    if (task->number)
        say_view(task, task->state);
    else
        say_null(task);
}

void expiry_getex(struct task *task)
{
    static const struct rewrite wish = {.arg = 1,
                                        .expires = true,
                                        .is_last = true,
                                        .approve = getex_approve,
                                        .spares = getex_spares,
                                        .then = getex_answer};
    bool is_known = (task->count == 4 && expiry_option(task->args[2]) >= 0) ||
                    (task->count == 3 && word_is(task->args[2], "persist"));

    if (task->count == 2) {
        single_show(task, GROUP_TEXT);
    } else if (!is_known) {
        say_syntax(task);
    } else if (task_lock(task, ACCESS_READ | ACCESS_WRITE)) {
        task->state = arena_new(&task->arena, sizeof(struct typed_view));
        rewrite_start(task, &wish);
    }
}
