// SPDX-License-Identifier: Apache-2.0
#include "gossip/cli/column.h"

#include "base/check.h"
#include "base/sheet.h"
#include "base/text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

const struct column_kind column_kinds[COLUMNS] = {
    [COLUMN_NAME] = {"NAME", false, 0, 'n'},       [COLUMN_ADDRESS] = {"ADDRESS", false, 2, 'a'},
    [COLUMN_STATE] = {"STATE", false, 1, 's'},     [COLUMN_ZONE] = {"ZONE", false, 3, 'z'},
    [COLUMN_EPOCH] = {"EPOCH", true, 5, 'e'},      [COLUMN_SHARDS] = {"SHARDS", true, 6, 'o'},
    [COLUMN_KEYS] = {"KEYS", true, 9, 'k'},        [COLUMN_BYTES] = {"BYTES", true, 11, 'b'},
    [COLUMN_LOAD] = {"LOAD", true, 10, 'l'},       [COLUMN_RTT] = {"RTT", true, 7, 't'},
    [COLUMN_ACK] = {"ACK", true, 8, 'c'},          [COLUMN_AGE] = {"AGE", true, 12, 'g'},
    [COLUMN_INCARNATION] = {"INC", true, 13, 'i'}, [COLUMN_ACCUSERS] = {"SUSP", true, 4, 'u'},
    [COLUMN_BUILD] = {"BUILD", false, 14, 'd'},    [COLUMN_TAGS] = {"TAGS", false, 15, 0},
    [COLUMN_REGION] = {"REGION", false, 3, 0},     [COLUMN_LAG] = {"LAG", true, 7, 0},
};

// --- Writing -------------------------------------------------------------------------------------

static void write_age(uint64_t ms, bool exact, struct buffer *out)
{
    static const uint64_t seconds[] = {1, 60, 3600, 86400};
    uint64_t s = ms / 1000;
    unsigned unit = s < 120 ? 0 : s < 7200 ? 1 : s < 172800 ? 2 : 3;

    if (exact)
        buffer_add_format(out, "%" PRIu64, ms);
    else
        buffer_add_format(out, "%" PRIu64 "%c", s / seconds[unit], "smhd"[unit]);
}

static void write_trip(uint64_t us, bool exact, struct buffer *out)
{
    if (exact)
        buffer_add_format(out, "%" PRIu64, us);
    else if (us < 1000)
        buffer_add_format(out, "%" PRIu64 "us", us);
    else if (us < 10000)
        buffer_add_format(out, "%" PRIu64 ".%" PRIu64 "ms", us / 1000, us % 1000 / 100);
    else
        buffer_add_format(out, "%" PRIu64 "ms", us / 1000);
}

// From here, or else as another member had it, in whole milliseconds.
static void write_trip_of(const struct row *row, bool exact, struct buffer *out)
{
    bool is_current = row->rtt_ms && row->seen->state <= MEMBER_SUSPECT;

    if (row->teller && row->teller->rtt_us)
        write_trip(row->teller->rtt_us, exact, out);
    else if (is_current && exact)
        buffer_add_format(out, "%" PRIu64 "000", row->rtt_ms);
    else if (is_current)
        buffer_add_format(out, "%" PRIu64 "ms", row->rtt_ms);
}

static void write_bytes(uint64_t bytes, bool exact, struct buffer *out)
{
    if (exact)
        buffer_add_format(out, "%" PRIu64, bytes);
    else
        text_add_bytes(out, bytes);
}

static void write_text(const char *text, struct buffer *out)
{
    buffer_add(out, text, strlen(text));
}

// "left" is the protocol's word, but suggests that the node has left the cluster.
static const char *state_word(enum member_state state)
{
    return state == MEMBER_LEFT ? "stopped" : member_state_text(state);
}

static void write_address(const struct row *row, struct buffer *out)
{
    char text[SWIM_ADDRESS_TEXT];

    if (observed_has_address(row->seen))
        write_text(swim_address_text(&row->seen->address, text), out);
}

static void write_number(uint64_t number, struct buffer *out)
{
    buffer_add_format(out, "%" PRIu64, number);
}

// What only nodes tell, and when they were asked themselves.
static void write_of_node(enum column column, const struct row *row, bool exact, struct buffer *out)
{
    if (column == COLUMN_EPOCH && !row->observer && row->meta.epoch)
        write_number(row->meta.epoch, out);
    else if (column == COLUMN_SHARDS && !row->observer && (row->meta.epoch || row->meta.shards))
        write_number(row->meta.shards, out);
    else if (column == COLUMN_KEYS && row->load)
        write_number(row->load->keys, out);
    else if (column == COLUMN_BYTES && row->load)
        write_bytes(row->load->bytes, exact, out);
    else if (column == COLUMN_LOAD && row->load)
        write_number(row->load->in_flight, out);
    else if (column == COLUMN_REGION)
        write_text(row->meta.region, out);
    else if (column == COLUMN_LAG && row->load && row->meta.region[0])
        write_number(row->load->lag, out);
    else if (column == COLUMN_RTT)
        write_trip_of(row, exact, out);
    else if (column == COLUMN_ACK && row->ack_age_ms)
        write_age(row->ack_age_ms, exact, out);
    else if (column == COLUMN_AGE && row->has_age)
        write_age(row->age_ms, exact, out);
    else if (column == COLUMN_ACCUSERS && row->accusers)
        write_number(row->accusers, out);
}

void column_write(enum column column, const struct row *row, bool exact, struct buffer *out)
{
    switch (column) {
    case COLUMN_NAME:
        write_text(row_name(row), out);
        break;
    case COLUMN_ADDRESS:
        write_address(row, out);
        break;
    case COLUMN_STATE:
        write_text(exact ? member_state_text(row->seen->state) : state_word(row->seen->state), out);
        write_text(row->seen->disputed ? "?" : "", out);
        write_text(!exact && row_is_stalled(row) ? ", disk stalled" : "", out);
        break;
    case COLUMN_ZONE:
        write_text(row_zone(row), out);
        break;
    case COLUMN_INCARNATION:
        write_number(row->seen->incarnation, out);
        break;
    case COLUMN_BUILD:
        write_text(row_build(row), out);
        break;
    case COLUMN_TAGS:
        tags_write(&row->tags, out);
        break;
    default:
        write_of_node(column, row, exact, out);
    }
}

// --- Sorting -------------------------------------------------------------------------------------

struct keyed {
    const struct row *row;
    bool known;
    uint64_t number;
    struct buffer text; // terminated
    size_t place;
};

struct order {
    bool number;
    bool reverse;
};

static int compare_known(const struct keyed *a, const struct keyed *b, bool number)
{
    if (number)
        return (a->number < b->number) - (a->number > b->number);
    return strverscmp((const char *)a->text.data, (const char *)b->text.data);
}

static int compare_keyed(const void *left, const void *right, void *data)
{
    const struct keyed *a = left, *b = right;
    const struct order *order = data;
    int result = 0;

    if (a->known && b->known)
        result = compare_known(a, b, order->number);
    else if (a->known || b->known)
        return a->known ? -1 : 1;
    if (result == 0)
        return a->place < b->place ? -1 : 1;
    return order->reverse ? -result : result;
}

static void key_row(enum column column, const struct row *row, struct keyed *out)
{
    out->row = row;
    column_write(column, row, true, &out->text);
    out->known = out->text.size > 0;
    buffer_add_u8(&out->text, '\0');
    if (column == COLUMN_STATE) // what needs a look comes first
        out->number = (uint64_t[]){0, 2, 3, 1}[row->seen->state] + 4 * row->seen->disputed;
    else if (column_kinds[column].number)
        out->number = strtoull((const char *)out->text.data, NULL, 10);
}

void column_sort(struct report *report, enum column column, bool reverse)
{
    struct keyed *rows = memory_new((report->shown_count + 1) * sizeof *rows);
    struct order order = {column_kinds[column].number || column == COLUMN_STATE, reverse};

    for (size_t i = 0; i < report->shown_count; i++) {
        rows[i].place = i;
        key_row(column, report->shown[i], &rows[i]);
    }
    if (report->shown_count)
        qsort_r(rows, report->shown_count, sizeof *rows, compare_keyed, &order);
    for (size_t i = 0; i < report->shown_count; i++) {
        report->shown[i] = rows[i].row;
        buffer_done(&rows[i].text);
    }
    free(rows);
}

// ---------------------------------------------------------------- grid

// --- The verdict ---------------------------------------------------------------------------------

static const char *plural(size_t count)
{
    return count == 1 ? "" : "s";
}

static void write_topology(const struct report *report, struct buffer *out)
{
    if (report->epochs_differ)
        buffer_add_format(out, "; epochs differ: %" PRIu64 " to %" PRIu64, report->epoch_min,
                          report->epoch_max);
    else if (report->digests_differ)
        buffer_add_format(out, "; two topologies with epoch %" PRIu64, report->epoch_max);
    else if (report->observers == report->count || report->epoch_max == 0)
        buffer_add_format(out, "; no topology");
    else
        buffer_add_format(out, "; one epoch (%" PRIu64 ")", report->epoch_max);
    if (report->observers)
        buffer_add_format(out, "; %zu observer%s", report->observers, plural(report->observers));
}

// Scripts match the piped summary, so it keeps its released wording.
static void write_agreement(const struct report *report, bool is_terminal, struct buffer *out)
{
    size_t answered = report->survey->answered, silent_count = 0;
    const struct diagnosis *diagnosis = &report->diagnosis;
    bool *is_silent = arena_new(diagnosis->arena, diagnosis->count * sizeof *is_silent);
    struct name_list silent;

    for (size_t i = 0; i < report->count && report->survey->is_widened; i++) {
        const struct observed *seen = report->rows[i].seen;

        is_silent[i] = seen->state == MEMBER_ALIVE && seen->was_asked && !seen->has_answered;
        silent_count += is_silent[i];
    }
    silent = diagnosis_names(diagnosis, is_silent);
    for (size_t i = 0; i < report->count; i++) {
        if (is_silent[i] && !diagnosis->members[i].name) // it is not in the topology
            name_list_add(&silent, row_name(&report->rows[i]));
    }
    if (silent_count && !is_terminal)
        buffer_add_format(out, "; %zu of those alive did not answer", silent_count);
    else if (silent.count)
        buffer_add_format(out, "; %s did not answer this query", silent.text);
    if (answered < report->survey->count)
        buffer_add_format(out, "; %zu of %zu queried members answered", answered,
                          report->survey->count);
    if (answered > 1 && report->disputed)
        buffer_add_format(out, "; the queried members disagree about %zu%s", report->disputed,
                          !is_terminal            ? ""
                          : report->disputed == 1 ? " state"
                                                  : " states");
    else if (answered > 1)
        buffer_add_format(out, "; the %zu queried members agree", answered);
    if (report->shown_count < report->count)
        buffer_add_format(out, "; %zu shown", report->shown_count);
}

static void write_owners(const struct report *report, struct buffer *out)
{
    if (report->short_shards)
        buffer_add_format(out, "%" PRIu64 " shard%s without a quorum of owners%s; ",
                          report->short_shards, plural(report->short_shards),
                          report->diagnosis.side_count > 1 ? " on the best side" : "");
    if (report->absent)
        buffer_add_format(out, "%" PRIu64 " owner%s down; ", report->absent,
                          plural(report->absent));
}

static void write_counts(const struct report *report, bool is_terminal, struct buffer *out)
{
    if (report->stalled_disks)
        buffer_add_format(out, "%zu disk%s stalled; ", report->stalled_disks,
                          plural(report->stalled_disks));
    if (report->full_disks)
        buffer_add_format(out, "%zu disk%s full%s; ", report->full_disks,
                          plural(report->full_disks),
                          report->may_refuse_writes ? ", so shards may lack a write quorum" : "");
    if (report->incomplete)
        buffer_add_format(out, "%zu member%s with incomplete replicas%s; ", report->incomplete,
                          plural(report->incomplete),
                          report->may_have_lost && !report->diagnosis.lost
                              ? ", so shards may be lost: see quorate cluster status"
                              : "");
    buffer_add_format(out, "%zu member%s, %zu alive", report->count, plural(report->count),
                      report->counts[MEMBER_ALIVE]);
    for (int state = MEMBER_SUSPECT; state <= MEMBER_LEFT; state++) {
        if (report->counts[state])
            buffer_add_format(out, ", %zu %s", report->counts[state],
                              state_word((enum member_state)state));
    }
    write_topology(report, out);
    write_agreement(report, is_terminal, out);
}

static const char *clear_of(const struct grid_look *look)
{
    return look->clear ? look->clear : "";
}

// Wraps the text, and indents its later lines to the width of the label.
static void write_labelled(const char *label, const char *text, const struct grid_look *look,
                           struct buffer *out)
{
    unsigned indent = (unsigned)strlen(label);
    struct buffer lines = {0};

    sheet_paragraph(&lines, text, (unsigned)look->width, indent);
    for (size_t i = 0; i < lines.size; i++) {
        if (i == 0 || lines.data[i - 1] == '\n')
            write_text(clear_of(look), out);
        buffer_add_u8(out, i < indent ? (uint8_t)label[i] : lines.data[i]);
    }
    buffer_done(&lines);
}

void grid_write_notes(const struct report *report, const struct grid_look *look, struct buffer *out)
{
    for (uint32_t i = 0; i < report->text.note_count; i++) {
        char label[16];

        (void)snprintf(label, sizeof label, "%-8s", report->text.notes[i].label);
        write_labelled(label, report->text.notes[i].text, look, out);
    }
}

void grid_write_verdict(const struct report *report, const struct grid_look *look,
                        struct buffer *out)
{
    const char *word = report->healthy ? "healthy: " : "degraded: ", *fault = report->text.summary;
    struct buffer buffer = {0};
    const char *counts;

    if (!look->is_terminal || !*fault || !report->diagnosis.shards)
        write_owners(report, &buffer);
    write_counts(report, look->is_terminal, &buffer);
    write_text(report->text.slow, &buffer);
    buffer_add_u8(&buffer, 0);
    counts = (const char *)buffer.data;
    if (look->is_terminal) {
        write_text(!look->color ? "" : report->healthy ? "\033[32m" : "\033[33m", out);
        write_labelled(word, *fault ? fault : counts, look, out);
        write_text(look->color ? "\033[0m" : "", out);
        grid_write_notes(report, look, out);
        write_labelled("gossip  ", *fault ? counts : "", look, out);
    } else {
        buffer_add_format(out, "%s%s%s%s\n", word, fault, *fault ? "; " : "", counts);
    }
    buffer_done(&buffer);
}

// --- The table -----------------------------------------------------------------------------------

static const char *const colors[] = {
    [MEMBER_ALIVE] = "\033[32m",
    [MEMBER_SUSPECT] = "\033[33m",
    [MEMBER_DEAD] = "\033[31m",
    [MEMBER_LEFT] = "\033[2m",
};

// Long texts give way before columns do, the name last of all. Zones differ at their ends.
static unsigned least_of(enum column column, bool is_terminal)
{
    bool is_long = column == COLUMN_TAGS || column == COLUMN_BUILD || column == COLUMN_ZONE;

    return column == COLUMN_NAME ? 16 : column == COLUMN_ZONE && is_terminal ? 26 : is_long ? 8 : 0;
}

void grid_write(const struct report *report, const struct grid_look *look, struct buffer *out)
{
    struct arena arena = {0};
    struct sheet sheet = {.arena = &arena};
    struct buffer text = {0};

    for (int i = 0; i < COLUMNS; i++)
        sheet_column(&sheet,
                     &(struct sheet_column){"", column_kinds[i].title,
                                            column_kinds[i].number ? SHEET_NUMBERS : SHEET_TEXTS,
                                            column_kinds[i].rank,
                                            least_of((enum column)i, look->is_terminal)});
    for (size_t at = 0; at < report->shown_count; at++) {
        struct sheet_cell *cells = sheet_line(&sheet);

        for (int i = 0; i < COLUMNS; i++) {
            text.size = 0;
            column_write((enum column)i, report->shown[at], false, &text);
            if (text.size)
                cells[i].text = arena_text(&arena, "%.*s", (int)text.size, (char *)text.data);
        }
        // The member's own answer settles a dispute. Scripts still get the question mark.
        if (look->is_terminal && report->shown[at]->seen->has_answered &&
            !row_is_stalled(report->shown[at]))
            cells[COLUMN_STATE].text = state_word(report->shown[at]->seen->state);
        cells[COLUMN_STATE].colour =
            colors[row_is_stalled(report->shown[at]) ? MEMBER_SUSPECT
                                                     : report->shown[at]->seen->state];
    }
    sheet_write(&sheet,
                &(struct sheet_look){.columns = (unsigned)look->width,
                                     .colour = look->color,
                                     .clear = look->clear,
                                     .unknown = "-",
                                     .first = look->first,
                                     .count = look->rows},
                out);
    buffer_done(&text);
    arena_done(&arena);
}

static void write_plain_cell(enum column column, const struct row *row, struct buffer *out)
{
    size_t before = out->size;

    column_write(column, row, true, out);
    if (out->size == before)
        buffer_add_u8(out, '-');
    buffer_add_u8(out, '\t');
}

// Scripts read this format by position, so a new column of the table must not be added here.
static const enum column plain_columns[] = {
    COLUMN_NAME,        COLUMN_ADDRESS,  COLUMN_STATE, COLUMN_ZONE, COLUMN_EPOCH, COLUMN_SHARDS,
    COLUMN_KEYS,        COLUMN_BYTES,    COLUMN_LOAD,  COLUMN_RTT,  COLUMN_ACK,   COLUMN_AGE,
    COLUMN_INCARNATION, COLUMN_ACCUSERS, COLUMN_BUILD, COLUMN_TAGS,
};

void grid_write_plain(const struct report *report, struct buffer *out)
{
    bool has_regions = false;

    for (size_t at = 0; at < report->count; at++)
        has_regions |= report->rows[at].meta.region[0] != 0;
    for (size_t at = 0; at < report->shown_count; at++) {
        for (size_t i = 0; i < sizeof plain_columns / sizeof *plain_columns; i++)
            write_plain_cell(plain_columns[i], report->shown[at], out);
        if (has_regions) {
            write_plain_cell(COLUMN_REGION, report->shown[at], out);
            write_plain_cell(COLUMN_LAG, report->shown[at], out);
        }
        out->data[out->size - 1] = '\n';
    }
}
