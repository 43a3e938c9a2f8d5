// SPDX-License-Identifier: Apache-2.0
// A backup stores a counter as the text of its total, so any saved number may have been a counter.
// The stored record tells the cases apart: a restarted counter has increments but no text, and a
// restored one has the saved text. Totals are never added, because a repeat would add them again.
#include "client/cli/transfer/cli_merge.h"

#include "base/text.h"
#include "client/cli/cli_json.h"
#include "node/data/sorted/score.h"
#include "node/data/typed.h"

// text_add_shown shortens a long name, so it gets one character at a time.
static void name_add(struct buffer *out, struct slice name)
{
    for (size_t at = 0, size; at < name.size; at += size) {
        size = 1;
        while (size < 4 && at + size < name.size && (name.data[at + size] & 0xc0) == 0x80)
            size++;
        text_add_shown(out, slice_of(name.data + at, size));
    }
}

// Adds the entry to the JSON summary, or prints it. `current` may be NULL.
static void entry_name(struct load *load, const char *reason, const char *sentence,
                       const struct writer_entry *saved, const struct quorate_value *current)
{
    struct buffer line = {0}, *json = &load->named_json;

    load->named++;
    if (load->cli->format == FORMAT_JSON) {
        json_open(json, NULL, '{');
        json_text(json, "reason", reason);
        json_key(json, saved->key);
        if (saved->kind != GROUP_TEXT)
            json_bytes(json, (struct json_bytes){"field", "field_encoding", false}, saved->field);
        json_string(json, "saved", saved->value);
        if (current)
            json_bytes(json, (struct json_bytes){"current", "current_encoding", false},
                       slice_of_bytes(current->value));
        json_close(json, '}');
        return;
    }
    name_add(&line, slice_of_bytes(saved->key.bucket));
    buffer_add_u8(&line, ' ');
    name_add(&line, slice_of_bytes(saved->key.key));
    if (saved->kind != GROUP_TEXT) {
        buffer_add_format(&line, saved->kind == GROUP_HASH ? ", field " : ", member ");
        name_add(&line, saved->field);
    }
    buffer_add_format(&line, ": %s ", sentence);
    name_add(&line, saved->value);
    if (current) {
        buffer_add_format(&line, "; it is now ");
        text_add_shown(&line, slice_of_bytes(current->value));
    }
    load_report_clear(load);
    complain("%.*s", (int)line.size, (const char *)line.data);
    buffer_done(&line);
}

// The put states the deadline. If it only inherited one, an entry that arrives just after the
// collection has expired would stay forever.
void merge_entry(struct load *load, struct record *record, struct collection_before *before)
{
    uint64_t saved_ms = record->values[0].expires_ms;
    bool has_expired = saved_ms && saved_ms <= cli_wall_ms();
    bool *is_named = has_expired ? &before->is_named_expired : &before->is_named_deadline;
    struct buffer time = {0};

    if (!has_expired)
        record->values[0].expires_ms = before->expires_ms;
    if (*is_named || !saved_ms || (!has_expired && before->expires_ms))
        return;
    *is_named = true;
    time_text(&time, saved_ms);
    entry_name(load, has_expired ? "expired" : "deadline",
               has_expired ? "saved entries are not restored, because they expired at"
                           : "the key has no deadline now; its saved deadline is",
               &(struct writer_entry){.key = record_key(record), .value = buffer_slice(&time)},
               NULL);
    buffer_done(&time);
}

void merge_check_number(void *data, const struct writer_entry *saved,
                        const struct quorate_item *stored, const struct quorate_value *current)
{
    struct load *load = data;
    bool has_restarted = current != NULL;
    double number;

    if (!score_parse(saved->value, &number))
        return;
    // Equal totals prove nothing by themselves: a counter can restart and reach its saved total.
    if (current && current->stamp_ms <= load->supply->until_ms &&
        slice_equal(slice_of_bytes(current->value), saved->value))
        return;
    for (size_t i = 0; i < stored->value_count; i++) {
        struct slice value = slice_of_bytes(stored->values[i].value);

        if (!typed_is_text(value))
            continue;
        if (slice_equal(slice_of(value.data + 1, value.size - 1), saved->value))
            return;
        has_restarted = false;
    }
    entry_name(load, has_restarted ? "counter" : "number",
               has_restarted ? "the counter has probably restarted without its saved total of"
                             : "another value is kept in place of the saved number",
               saved, current);
}
