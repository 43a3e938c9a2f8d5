// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_state.h"

#include "base/check.h"
#include "client/cli/transfer/cli_order.h"
#include "node/data/feed/feed.h"

#include <inttypes.h>
#include <stdlib.h>

enum { PROGRESS_LINES = 1 << 16 };

// A sorted entry is this header, followed by the line unless the key has no value.
struct state_entry {
    uint64_t line;
    uint64_t hash; // of the feed
};

static bool has_expired(const struct backup_state *state, const struct record *record)
{
    for (uint32_t i = 0; i < record->count; i++) {
        if (!record->values[i].expires_ms || record->values[i].expires_ms > state->expired_ms)
            return false;
    }
    return !record->has_rules;
}

int backup_sorter_report(const struct sorter *sorter)
{
    char why[400];

    if (!sorter->error)
        return 0;
    sorter_explain(sorter, why, sizeof why);
    complain("%s", why);
    return err_exit(ERR_IO);
}

// Deleted properties are a key of BUCKET_PROPERTIES, which must sort with the properties.
static int record_add(struct backup_state *state, struct slice text)
{
    struct record *record = &state->line.record;
    struct slice bucket = slice_of(record->bytes.data, record->bucket_size);
    bool is_properties = record->has_rules || slice_is(bucket, BUCKET_PROPERTIES);
    struct state_entry entry = {.line = state->lines};
    uint8_t tree_key[TREE_KEY_SIZE];
    struct key key;

    if (!order_locate(state->label.seed, bucket, record, &key))
        return ERR_DAMAGED;
    key_tree(&key, tree_key);
    entry.hash = feed_hash(tree_key);
    if (is_properties) {
        bucket = slice_of_text(BUCKET_PROPERTIES);
    } else {
        bucket = state->renamed ? slice_of_text(state->renamed) : bucket;
        if (!order_locate(state->seed, bucket, record, &key))
            return ERR_DAMAGED;
    }
    state->taken.size = 0;
    buffer_add(&state->taken, &entry, sizeof entry);
    if (!has_expired(state, record))
        buffer_add_slice(&state->taken, text);
    return sorter_add(&state->sorter, order_position(bucket, &key), buffer_slice(&state->taken))
               ? 0
               : ERR_IO;
}

static int line_add(void *data, struct slice text)
{
    struct backup_state *state = data;
    const struct backup_line *line = &state->line;

    if (++state->lines % PROGRESS_LINES == 0 && state->shows_progress)
        (void)fprintf(stderr, "\r\33[Kchecking and sorting: %" PRIu64 " records\r", state->lines);
    if (!backup_line_read(text, &state->line))
        return ERR_DAMAGED;
    if (line->kind != BACKUP_RESET)
        return !state->selects || state->selects(&line->record) ? record_add(state, text) : 0;
    for (uint32_t hash = line->first; hash <= line->last; hash++)
        state->resets[hash] = state->lines;
    return 0;
}

static int file_add(struct backup_state *state, struct backup_set *set, size_t index)
{
    uint64_t previous_id = state->label.id;
    int err = backup_set_read(set, index, &state->label, line_add, state);
    const char *fault =
        err ? set->store.why : backup_set_link_fault(set, index, &state->label, previous_id);

    if (state->sorter.error)
        return backup_sorter_report(&state->sorter);
    if (!fault)
        return 0;
    backup_set_complain(set, &set->files[index], fault);
    if (err == ERR_DAMAGED && state->records_damage)
        backup_set_mark(set, &set->files[index], true);
    return err_exit(err ? err : ERR_DAMAGED);
}

int backup_state_read(struct backup_state *state, struct backup_set *set, size_t index)
{
    int code = 0;

    state->resets = memory_new((FEED_HASH_MAX + 1) * sizeof *state->resets);
    for (size_t i = backup_set_base(set, index); !code && i <= index; i++)
        code = file_add(state, set, i);
    if (state->shows_progress && state->lines >= PROGRESS_LINES)
        (void)fprintf(stderr, "\33[K");
    return code;
}

// Moves the last entry of the next key to state->taken.
static bool entry_take(struct backup_state *state)
{
    struct sort_key key;
    struct slice payload;

    state->taken.size = 0;
    for (bool more = true; more && !state->taken.size;) {
        more = sorter_take(&state->sorter, &key, &payload);
        if (!more || !sort_key_equal(key, state->held_key)) {
            struct buffer last = state->held;

            state->held = state->taken;
            state->taken = last;
        }
        state->held.size = 0;
        if (more) {
            buffer_add_slice(&state->held, payload);
            state->held_key = key;
        }
    }
    return state->taken.size && !state->sorter.error;
}

bool backup_state_take(struct backup_state *state, struct slice *out)
{
    while (entry_take(state)) {
        struct state_entry entry;

        memcpy(&entry, state->taken.data, sizeof entry);
        *out = slice_of(state->taken.data + sizeof entry, state->taken.size - sizeof entry);
        if (out->size && entry.line > state->resets[entry.hash])
            return true;
    }
    return false;
}

void backup_state_done(struct backup_state *state)
{
    backup_label_done(&state->label);
    free(state->resets);
    record_done(&state->line.record);
    sorter_done(&state->sorter);
    buffer_done(&state->held);
    buffer_done(&state->taken);
}
