// SPDX-License-Identifier: Apache-2.0
// A backup stores a counter as the text of its total, so any saved number may have been a counter.
// The stored record tells the cases apart: a restarted counter has increments but no text, and a
// restored one has the saved text. Totals are never added, because a repeat would add them again.
#include "client/cli/transfer/cli_merge.h"

#include "base/text.h"
#include "client/cli/cli_json.h"
#include "node/data/expiry/lifetime.h"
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
    // Scripts compare "not_restored" with what they expect, so it gains no further reason.
    struct buffer *json = strcmp(reason, "earlier") == 0 ? &load->earlier_json : &load->named_json;
    struct buffer line = {0};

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

// Names the record's collection with its saved deadline, unless *is_named is already set.
static void deadline_name(struct load *load, const struct record *record, bool *is_named,
                          const char *reason, const char *sentence)
{
    struct buffer time = {0};

    if (*is_named)
        return;
    *is_named = true;
    if (record->values[0].expires_ms)
        time_text(&time, record->values[0].expires_ms);
    else
        buffer_add_format(&time, "never");
    entry_name(load, reason, sentence,
               &(struct writer_entry){.key = record_key(record), .value = buffer_slice(&time)},
               NULL);
    buffer_done(&time);
}

// The put states the deadline. If it only inherited one, an entry that arrives just after the
// collection has expired would stay forever.
void merge_entry(struct load *load, struct record *record, struct collection_before *before)
{
    uint64_t saved_ms = record->values[0].expires_ms, current_ms = before->expires_ms;

    if (!deadline_outlasts(saved_ms, cli_wall_ms())) {
        deadline_name(load, record, &before->is_named_expired, "expired",
                      "saved entries are not restored, because they expired at");
        return;
    }
    if (saved_ms && !current_ms)
        deadline_name(load, record, &before->is_named_deadline, "deadline",
                      "the key has no deadline now; its saved deadline is");
    else if (current_ms && deadline_outlasts(saved_ms, current_ms))
        deadline_name(load, record, &before->is_named_deadline, "earlier",
                      "the key now expires earlier; its saved deadline is");
    record->values[0].expires_ms = current_ms;
}

static const char *counter_sentence(double saved_total, const struct quorate_value *current)
{
    double total;

    if (score_parse(slice_of_bytes(current->value), &total) &&
        (saved_total < 0 ? total < saved_total : total > saved_total))
        return "the counter may have survived, because it exceeds its saved total of";
    return "the counter has probably restarted without its saved total of";
}

void merge_check_number(void *data, const struct writer_entry *saved,
                        const struct quorate_item *stored, const struct quorate_value *current)
{
    struct load *load = data;
    bool is_counter = current != NULL;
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
        is_counter = false;
    }
    if (is_counter)
        entry_name(load, "counter", counter_sentence(number, current), saved, current);
    else
        entry_name(load, "number", "another value is kept in place of the saved number", saved,
                   current);
}
