// SPDX-License-Identifier: Apache-2.0
#include "gossip/cli/diff.h"

#include "base/array.h"
#include "base/check.h"
#include "base/json.h"
#include "base/sheet.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static const char *const titles[DIFF_CELLS] = {
    [DIFF_STATE] = "state",
    [DIFF_ADDRESS] = "address",
    [DIFF_INCARNATION] = "incarnation",
    [DIFF_NAME] = "name",
    [DIFF_ZONE] = "zone",
    [DIFF_HOST] = "host",
    [DIFF_CLIENT] = "client_address",
    [DIFF_PEER] = "peer_address",
    [DIFF_EPOCH] = "epoch",
    [DIFF_DIGEST] = "digest",
    [DIFF_SHARDS] = "shards",
    [DIFF_WEIGHT] = "weight",
    [DIFF_BUILD] = "build",
    [DIFF_CLUSTER] = "cluster",
    [DIFF_OTHER] = "meta",
};

struct told_value {
    struct told_value *next;
    char *text; // NULL: told nothing
    size_t count;
    struct buffer tellers; // a bit each
};

// --- Gathering -----------------------------------------------------------------------------------

static void value_free(struct told_value *value)
{
    free(value->text);
    buffer_done(&value->tellers);
    free(value);
}

void diff_done(struct diff *diff)
{
    for (size_t i = 0; i < diff->names.count * DIFF_CELLS; i++) {
        struct told_value **cell = &diff->members[i / DIFF_CELLS].cells[i % DIFF_CELLS];

        while (*cell) {
            struct told_value *value = *cell;

            *cell = value->next;
            value_free(value);
        }
    }
    names_done(&diff->names);
    free(diff->members);
    *diff = (struct diff){0};
}

static bool told_by(const struct told_value *value, size_t teller)
{
    return teller / 8 < value->tellers.size && value->tellers.data[teller / 8] & 1U << teller % 8;
}

static void add_teller(struct told_value *value, size_t teller)
{
    if (told_by(value, teller))
        return;
    while (value->tellers.size <= teller / 8)
        buffer_add_u8(&value->tellers, 0);
    value->tellers.data[teller / 8] |= (uint8_t)(1U << teller % 8);
    value->count++;
}

static void add_value(struct told_value **cell, const char *text, size_t teller)
{
    while (*cell && strcmp((*cell)->text, text) != 0)
        cell = &(*cell)->next;
    if (!*cell) {
        *cell = memory_new(sizeof **cell);
        (*cell)->text = memory_text(text);
    }
    add_teller(*cell, teller);
}

static struct diff_member *member_of(struct diff *diff, const char *name)
{
    size_t count = diff->names.count;
    size_t number = names_add(&diff->names, slice_of_text(name));

    if (number < count)
        return &diff->members[number];
    array_reserve(diff->members, number, diff->capacity, 16);
    diff->members[number] = (struct diff_member){0};
    return &diff->members[number];
}

static void add_number(struct told_value **cell, uint64_t number, size_t teller)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRIu64, number);
    add_value(cell, text, teller);
}

static void add_id(struct told_value **cell, uint64_t id, size_t teller)
{
    char text[24];

    snprintf(text, sizeof text, "%016" PRIx64, id);
    add_value(cell, text, teller);
}

static void take_meta(struct told_value **cells, const struct node_meta *meta, size_t teller)
{
    add_value(&cells[DIFF_NAME], meta->name, teller);
    add_value(&cells[DIFF_ZONE], meta->zone, teller);
    add_value(&cells[DIFF_HOST], meta->host, teller);
    add_value(&cells[DIFF_CLIENT], meta->client_address, teller);
    add_value(&cells[DIFF_PEER], meta->peer_address, teller);
    add_value(&cells[DIFF_BUILD], meta->build, teller);
    add_number(&cells[DIFF_EPOCH], meta->epoch, teller);
    add_number(&cells[DIFF_SHARDS], meta->shards, teller);
    add_number(&cells[DIFF_WEIGHT], meta->weight, teller);
    add_id(&cells[DIFF_DIGEST], meta->digest, teller);
    add_id(&cells[DIFF_CLUSTER], meta->cluster, teller);
}

// Tags as text, other bytes in hex.
static void take_foreign(struct told_value **cells, struct slice meta, size_t teller)
{
    struct buffer text = {0};
    struct tags tags;

    if (tags_read(meta, &tags) == 0) {
        tags_write(&tags, &text);
    } else {
        for (size_t i = 0; i < meta.size; i++)
            buffer_add_format(&text, "%02x", meta.data[i]);
    }
    buffer_add_u8(&text, '\0');
    add_value(&cells[DIFF_OTHER], (const char *)text.data, teller);
    buffer_done(&text);
}

static void take_record(struct diff *diff, size_t teller, const struct observed *record)
{
    struct told_value **cells = member_of(diff, record->name)->cells;
    uint64_t node_id = member_read_name(slice_of_text(record->name));
    struct slice bytes = slice_of(record->meta, record->meta_size);
    char address[SWIM_ADDRESS_TEXT];
    struct node_meta meta;

    add_value(&cells[DIFF_STATE], member_state_text(record->state), teller);
    add_value(&cells[DIFF_ADDRESS], swim_address_text(&record->address, address), teller);
    add_number(&cells[DIFF_INCARNATION], record->incarnation, teller);
    if (meta_decode_of(node_id, bytes, &meta) == 0)
        take_meta(cells, &meta, teller);
    else
        take_foreign(cells, bytes, teller);
}

void diff_take(void *data, size_t teller, const struct observation *said)
{
    for (size_t i = 0; i < said->count; i++)
        take_record(data, teller, &said->rows[i]);
}

// --- Looking -------------------------------------------------------------------------------------

static const struct diff_member *member_named(const struct diff *diff, const char *name)
{
    ptrdiff_t number = names_find(&diff->names, slice_of_text(name));

    return number == NAMES_NONE ? NULL : &diff->members[number];
}

// Who answered and did not tell of the member at all, as a value of its state; NULL: nobody.
static struct told_value *silence(const struct diff_member *member, const struct report *report)
{
    struct told_value *nothing = memory_new(sizeof *nothing);

    for (size_t i = 0; i < report->survey->count; i++) {
        bool told = report->survey->tellers[i].err != 0;

        for (const struct told_value *value = member->cells[DIFF_STATE]; value; value = value->next)
            told |= told_by(value, i);
        if (!told)
            add_teller(nothing, i);
    }
    if (nothing->count)
        return nothing;
    value_free(nothing);
    return NULL;
}

// One cell that differs, in the walk over all of them.
struct found {
    const struct row *row;
    enum diff_cell cell;
    const struct told_value *values;
    const struct told_value *nothing; // behind the values; NULL: nobody
};

typedef void (*found_call)(const struct found *found, void *data);

// Calls for each cell that differs, in the order of the rows shown; how many there were.
static size_t walk(const struct diff *diff, const struct report *report, found_call call,
                   void *data)
{
    size_t count = 0;

    for (size_t i = 0; i < report->shown_count * DIFF_CELLS; i++) {
        struct found found = {report->shown[i / DIFF_CELLS], (enum diff_cell)(i % DIFF_CELLS), 0,
                              0};
        const struct diff_member *member = member_named(diff, found.row->seen->name);
        struct told_value *nothing;

        if (!member || !member->cells[found.cell])
            continue;
        nothing = found.cell == DIFF_STATE ? silence(member, report) : NULL;
        found.values = member->cells[found.cell];
        found.nothing = nothing;
        if (found.values->next || found.nothing) {
            count++;
            call(&found, data);
        }
        if (nothing)
            value_free(nothing);
    }
    return count;
}

static void ignore(const struct found *found, void *data)
{
    (void)found;
    (void)data;
}

size_t diff_count(const struct diff *diff, const struct report *report)
{
    return walk(diff, report, ignore, NULL);
}

// --- Writing -------------------------------------------------------------------------------------

struct writing {
    const struct report *report;
    struct buffer *out;
    struct sheet sheet; // for people
};

static const struct told_value *value_at(const struct found *found, size_t at)
{
    const struct told_value *value = found->values;

    for (; at && value; at--)
        value = value->next;
    return value ? value : at == 0 ? found->nothing : NULL;
}

static const char *text_of(const struct told_value *value)
{
    if (!value->text)
        return "unknown";
    return value->text[0] ? value->text : "-";
}

static void write_names(const struct writing *writing, const struct told_value *value,
                        const char *between, struct buffer *out)
{
    const char *gap = "";

    for (size_t i = 0; i < writing->report->survey->count; i++) {
        if (!told_by(value, i))
            continue;
        buffer_add_format(
            out, "%s%s", gap,
            report_teller_name(writing->report, &writing->report->survey->tellers[i]));
        gap = between;
    }
}

static void write_found(const struct found *found, void *data)
{
    struct writing *writing = data;
    const struct told_value *value;
    struct buffer by = {0};

    for (size_t i = 0; (value = value_at(found, i)); i++) {
        struct sheet_cell *cells = sheet_line(&writing->sheet);

        by.size = 0;
        write_names(writing, value, " ", &by);
        cells[0].text = i ? "" : row_name(found->row);
        cells[1].text = i ? "" : titles[found->cell];
        cells[2].text = text_of(value);
        cells[3].text = arena_text(writing->sheet.arena, "%zu: %.*s", value->count, (int)by.size,
                                   (const char *)by.data);
    }
    buffer_done(&by);
}

void diff_write(const struct diff *diff, const struct report *report, const struct grid_look *look,
                struct buffer *out)
{
    const struct sheet_column columns[] = {
        {"", "MEMBER", SHEET_TEXTS, 0, 12},
        {"", look->is_terminal ? "FIELD" : "CELL", SHEET_TEXTS, 0, 0},
        {"", "VALUE", SHEET_TEXTS, 0, 22},
        {"", look->is_terminal ? "REPORTED BY" : "TOLD BY", SHEET_TEXTS, 0, 10}};
    struct arena arena = {0};
    struct writing writing = {.report = report, .sheet.arena = &arena};

    if (look->is_terminal)
        matrix_write(&report->diagnosis, look, out);
    // During a fault, the views differ in so many details that the list would bury the matrix.
    if (look->is_terminal && report->diagnosis.faults) {
        if (diff_count(diff, report))
            buffer_add_format(out, "add --format plain to list where the views differ\n");
        return;
    }
    for (size_t i = 0; i < sizeof columns / sizeof columns[0]; i++)
        sheet_column(&writing.sheet, &columns[i]);
    if (walk(diff, report, write_found, &writing) > 0)
        sheet_write(&writing.sheet, &(struct sheet_look){.columns = (unsigned)look->width}, out);
    else
        buffer_add_format(out, "no differences\n");
    arena_done(&arena);
}

static void write_found_plain(const struct found *found, void *data)
{
    const struct writing *writing = data;
    const struct told_value *value;

    for (size_t i = 0; (value = value_at(found, i)); i++) {
        buffer_add_format(writing->out, "%s\t%s\t%s\t%zu\t", row_name(found->row),
                          titles[found->cell], text_of(value), value->count);
        write_names(writing, value, " ", writing->out);
        buffer_add_u8(writing->out, '\n');
    }
}

void diff_write_plain(const struct diff *diff, const struct report *report, struct buffer *out)
{
    struct writing writing = {.report = report, .out = out};

    walk(diff, report, write_found_plain, &writing);
}

static void write_value_json(const struct writing *writing, const struct told_value *value)
{
    const struct report *report = writing->report;
    struct buffer *out = writing->out;

    json_open(out, NULL, '{');
    if (value->text)
        json_string(out, "value", slice_of_text(value->text));
    else
        json_or_null(out, "value", 0);
    json_open(out, "tellers", '[');
    for (size_t i = 0; i < report->survey->count; i++) {
        if (told_by(value, i))
            json_string(out, NULL,
                        slice_of_text(report_teller_name(report, &report->survey->tellers[i])));
    }
    buffer_add_format(out, "]}");
}

static void write_found_json(const struct found *found, void *data)
{
    const struct writing *writing = data;
    const struct told_value *value;

    json_open(writing->out, NULL, '{');
    json_string(writing->out, "id", slice_of_text(found->row->seen->name));
    json_string(writing->out, "member", slice_of_text(row_name(found->row)));
    json_text(writing->out, "cell", titles[found->cell]);
    json_open(writing->out, "values", '[');
    for (size_t i = 0; (value = value_at(found, i)); i++)
        write_value_json(writing, value);
    buffer_add_format(writing->out, "]}");
}

void diff_write_json(const struct diff *diff, const struct report *report, struct buffer *out)
{
    struct writing writing = {.report = report, .out = out};

    json_open(out, NULL, '{');
    json_number(out, "asked", report->survey->count);
    json_number(out, "answered", report->survey->answered);
    json_open(out, "differences", '[');
    walk(diff, report, write_found_json, &writing);
    json_close(out, ']');
    diagnosis_json(&report->diagnosis, out);
    buffer_add_format(out, "}\n");
}
