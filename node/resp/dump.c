// SPDX-License-Identifier: Apache-2.0
// DUMP and RESTORE are the two halves of COPY (rename.c), and the client carries the value between
// them. DUMP refuses a key that RESTORE could not take back as one argument.
#include "node/resp/dump.h"

#include "node/resp/expiry.h"
#include "node/resp/lock.h"
#include "node/resp/payload.h"
#include "node/resp/rename.h"

// ---- DUMP ---------------------------------------------------------------------------------------

// Stops the read at the first page that exceeds a limit.
static uint32_t entries_wanted(const struct task *task)
{
    return task->gather->bytes > task->session->all->value_max ? 0 : PAYLOAD_ENTRIES_MAX + 1;
}

static void payload_say(struct task *task, struct gathered *key)
{
    bool fits = !key->more && key->count <= PAYLOAD_ENTRIES_MAX;
    struct buffer payload = {0};

    gathered_sort(key);
    if (fits)
        payload_encode(key, &payload);
    if (fits && payload.size <= task->session->all->value_max)
        say_text(task, buffer_slice(&payload));
    else
        say_error(task,
                  "ERR TOO_LARGE DUMP is limited to %d entries and %zu bytes (value-max): use COPY "
                  "or RENAME",
                  PAYLOAD_ENTRIES_MAX, task->session->all->value_max);
    buffer_done(&payload);
}

static void key_found(struct task *task)
{
    struct gathered *key = &task->gather->groups[0];

    if (!key->first)
        say_null(task);
    else if (gathered_is_mixed(key))
        say_failure(task, ERR_KIND, (struct slice){0});
    else
        payload_say(task, key);
}

void dump_start(struct task *task)
{
    static const struct gather wish = {
        .arg = 1, .count = 1, .wants_values = true, .wanted = entries_wanted, .then = key_found};

    if (task_lock(task, ACCESS_READ))
        gather_start(task, &wish);
}

// ---- RESTORE ------------------------------------------------------------------------------------

enum { ARG_TTL = 2, ARG_PAYLOAD, ARG_OPTIONS };

// Sets task->expires_ms, which stays 0 without a TTL. Returns false if it has answered.
static bool deadline_read(struct task *task, enum expiry_unit unit)
{
    int64_t number;

    if (!task_integer(task, ARG_TTL, &number))
        return false;
    if (number < 0)
        say_error(task, "ERR Invalid TTL value, must be >= 0");
    else if (number && expiry_read(task, ARG_TTL, unit) && !task->expires_ms)
        task->expires_ms = sessions_time_ms(task->session->all) + task->ttl_ms;
    return !task->is_done;
}

// IDLETIME and FREQ are only checked, because they serve eviction.
static void eviction_check(struct task *task, uint32_t at, bool is_frequency)
{
    int64_t number;

    if (!task_integer(task, at, &number))
        return;
    if (is_frequency && (number < 0 || number > UINT8_MAX))
        say_error(task, "ERR Invalid FREQ value, must be >= 0 and <= 255");
    else if (number < 0)
        say_error(task, "ERR Invalid IDLETIME value, must be >= 0");
}

// Returns false if it has answered.
static bool options_read(struct task *task, bool *out_replaces)
{
    enum expiry_unit unit = EXPIRY_MS;

    for (uint32_t at = ARG_OPTIONS; at < task->count && !task->is_done; at++) {
        struct slice word = task->args[at];

        if (word_is(word, "replace"))
            *out_replaces = true;
        else if (word_is(word, "absttl"))
            unit = EXPIRY_AT_MS;
        else if ((word_is(word, "idletime") || word_is(word, "freq")) && at + 1 < task->count)
            eviction_check(task, ++at, word_is(word, "freq"));
        else
            say_syntax(task);
    }
    return !task->is_done && deadline_read(task, unit);
}

void dump_restore(struct task *task)
{
    struct gathered key;
    bool replaces = false;
    const char *why;

    if (!task_authorize(task, task->args[1], ACCESS_WRITE, 0) || !options_read(task, &replaces))
        return;
    why = payload_decode(task->args[ARG_PAYLOAD], &task->pages, &key);
    if (why) {
        say_error(task, "ERR DUMP payload version or checksum are wrong: %s", why);
        return;
    }
    for (struct record *record = key.first; record; record = record->next) {
        record->view.expires_ms = task->expires_ms;
        if (!task_value_fits(task, record->view.text)) // a script can build a larger payload
            return;
    }
    rename_restore(task, &key, replaces);
}
