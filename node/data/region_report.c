// SPDX-License-Identifier: Apache-2.0
#include "node/data/region_report.h"

#include "base/json.h"
#include "base/text.h"
#include "node/data/standing.h"

#include <inttypes.h>
#include <stdlib.h>

void region_lag_add(struct buffer *lines, const char *region, uint64_t writes)
{
    buffer_add_format(lines, "%s %" PRIu64 "\n", region, writes);
}

static struct region_row *row_find(const struct region_report *report, struct slice name)
{
    for (uint32_t i = 0; i < report->count; i++) {
        if (slice_is(name, report->rows[i].name))
            return &report->rows[i];
    }
    return NULL;
}

static int member_order(const void *a, const void *b)
{
    const struct region_member *left = a, *right = b;

    return (left->id > right->id) - (left->id < right->id);
}

static void lags_add(const struct region_report *report, struct region_row *row, struct slice rest)
{
    const uint8_t *end;

    while (rest.size && (end = memchr(rest.data, '\n', rest.size))) {
        const uint8_t *space = memchr(rest.data, ' ', (size_t)(end - rest.data));
        const struct region_row *to =
            space ? row_find(report, slice_of(rest.data, (size_t)(space - rest.data))) : NULL;
        char digits[16] = "";
        uint64_t writes;

        if (to && end - space < (ptrdiff_t)sizeof digits)
            memcpy(digits, space + 1, (size_t)(end - space - 1));
        if (to && text_read_u64(digits, 0, UINT64_MAX, &writes) == 0)
            row->links[to - report->rows].lag += writes;
        rest = slice_of(end + 1, rest.size - (size_t)(end + 1 - rest.data));
    }
}

static void round_trips_add(const struct region_report *report, struct region_row *row,
                            struct slice rest, const struct region_member *members, uint32_t count)
{
    struct round_trip trip;

    while (round_trip_next(&rest, &trip)) {
        const struct region_member wanted = {.id = trip.peer};
        const struct region_member *peer =
            bsearch(&wanted, members, count, sizeof *members, member_order);
        struct region_link *link =
            peer && peer->is_up
                ? &row->links[row_find(report, slice_of_text(peer->region)) - report->rows]
                : NULL;

        if (link && (!link->round_trip_us || trip.us < link->round_trip_us))
            link->round_trip_us = trip.us;
    }
}

// Each write is counted by every replica in the region that has it.
static void row_finish(const struct region_report *report, struct region_row *row, uint32_t copies,
                       uint32_t members)
{
    row->has_half_of_copies = 2 * row->copies >= copies;
    row->has_half_of_members = 2 * row->members >= members;
    for (uint32_t i = 0; row->copies && i < report->count; i++)
        row->links[i].lag = (row->links[i].lag + row->copies - 1) / row->copies;
}

struct region_report region_report_make(const struct regions *counts, struct region_member *members,
                                        uint32_t member_count, struct arena *arena)
{
    struct region_report report = {0};

    if (!counts->count)
        return report;
    qsort(members, member_count, sizeof *members, member_order);
    report.rows = arena_new(arena, (counts->count + member_count) * sizeof *report.rows);
    for (; report.count < counts->count; report.count++) {
        report.rows[report.count].name = arena_text(arena, "%s", counts->at[report.count].name);
        report.rows[report.count].copies = counts->at[report.count].copies;
    }
    for (uint32_t i = 0; i < member_count; i++) {
        if (!row_find(&report, slice_of_text(members[i].region)))
            report.rows[report.count++].name = members[i].region;
    }
    for (uint32_t i = 0; i < report.count; i++)
        report.rows[i].links = arena_new(arena, report.count * sizeof *report.rows->links);
    for (uint32_t i = 0; i < member_count; i++) {
        struct region_row *row = row_find(&report, slice_of_text(members[i].region));

        row->members += 1;
        row->members_up += members[i].is_up;
        lags_add(&report, row, members[i].lags);
        round_trips_add(&report, row, members[i].round_trips, members, member_count);
    }
    for (uint32_t i = 0; i < report.count; i++)
        row_finish(&report, &report.rows[i], regions_copies(counts), member_count);
    return report;
}

// ---- text ---------------------------------------------------------------------------------------

void region_add_state(const struct region_report *report, uint32_t at, struct buffer *out)
{
    const struct region_row *row = &report->rows[at];

    buffer_add_format(out, "%s%s: %u replica%s, %u of %u members up", row->name,
                      at ? "" : " (home)", row->copies, row->copies == 1 ? "" : "s",
                      row->members_up, row->members);
    for (uint32_t i = 0; row->members_up && i < report->count; i++) {
        const struct region_link *link = &row->links[i];

        if (i == at)
            continue;
        buffer_add_format(out, "; to %s ", report->rows[i].name);
        if (link->round_trip_us)
            buffer_add_format(out, "%.1f ms", (double)link->round_trip_us / 1000);
        else
            buffer_add_format(out, "no link");
        if (row->copies && report->rows[i].copies)
            buffer_add_format(out, ", lag %" PRIu64 " write%s", link->lag,
                              link->lag == 1 ? "" : "s");
    }
}

void region_add_loss(const struct region_report *report, uint32_t at, struct buffer *out)
{
    const struct region_row *row = &report->rows[at];

    buffer_add_format(out, "losing %s stops ", row->name);
    if (row->has_half_of_copies)
        buffer_add_format(out, "requests at quorum and each, conditional writes, bucket changes "
                               "and plans (it has half of the replicas or more)");
    else
        buffer_add_format(out, row->copies ? "its local requests and all writes at level each"
                                           : "no requests");
    if (row->has_half_of_members)
        buffer_add_format(out, "; the topology could not change, not even by remove --dead, until "
                               "its nodes return or are replaced (it has half of the members "
                               "or more)");
}

static void links_json(const struct region_report *report, uint32_t at, struct buffer *out)
{
    json_open(out, "links", '[');
    for (uint32_t i = 0; i < report->count; i++) {
        if (i == at)
            continue;
        json_open(out, NULL, '{');
        json_text(out, "to", report->rows[i].name);
        json_number(out, "round_trip_us", report->rows[at].links[i].round_trip_us);
        json_number(out, "lag", report->rows[at].links[i].lag);
        json_close(out, '}');
    }
    json_close(out, ']');
}

void region_report_json(const struct region_report *report, bool has_state, struct buffer *out)
{
    struct buffer text = {0};

    json_open(out, "regions", '[');
    for (uint32_t i = 0; i < report->count; i++) {
        const struct region_row *row = &report->rows[i];

        json_open(out, NULL, '{');
        json_text(out, "name", row->name);
        json_number(out, "replicas", row->copies);
        json_number(out, "members", row->members);
        json_bool(out, "loss_stops_quorum", row->has_half_of_copies);
        json_bool(out, "loss_stops_topology", row->has_half_of_members);
        text.size = 0;
        region_add_loss(report, i, &text);
        json_string(out, "loss", buffer_slice(&text));
        if (has_state) {
            json_number(out, "members_up", row->members_up);
            links_json(report, i, out);
            text.size = 0;
            region_add_state(report, i, &text);
            json_string(out, "text", buffer_slice(&text));
        }
        json_close(out, '}');
    }
    json_close(out, ']');
    buffer_done(&text);
}
