// SPDX-License-Identifier: Apache-2.0
#include "gossip/cli/report.h"

#include "base/check.h"
#include "node/data/process.h"

#include <fnmatch.h>
#include <stdlib.h>

// --- A row ---------------------------------------------------------------------------------------

const char *row_name(const struct row *row)
{
    return !row->observer && row->meta.name[0] ? row->meta.name : row->seen->name;
}

static const char *tag_or_none(const struct row *row, const char *name, const char *other)
{
    const char *value = tags_find(&row->tags, name);

    if (!value && other)
        value = tags_find(&row->tags, other);
    return value ? value : "";
}

const char *row_zone(const struct row *row)
{
    return row->observer ? tag_or_none(row, "zone", "dc") : row->meta.zone;
}

const char *row_build(const struct row *row)
{
    return row->observer ? tag_or_none(row, "build", NULL) : row->meta.build;
}

bool row_is_stalled(const struct row *row)
{
    return row->seen->state == MEMBER_ALIVE && row->meta.disk_stalled;
}

static bool row_has_trouble(const struct row *row, uint32_t trouble)
{
    return row->seen->state <= MEMBER_SUSPECT && row->meta.shards && row->meta.troubles & trouble;
}

bool row_is_full(const struct row *row)
{
    return row->load ? row->load->disk_full && row->meta.shards
                     : row_has_trouble(row, META_DISK_FULL);
}

static void take_view(struct row *row, const struct node_view *view)
{
    if (!row->has_age) {
        row->has_age = true;
        row->age_ms = view->age_ms;
    }
    if (view->ack_age_ms && (row->ack_age_ms == 0 || view->ack_age_ms < row->ack_age_ms)) {
        row->ack_age_ms = view->ack_age_ms;
        row->rtt_ms = view->rtt_ms;
    }
    if (view->accusers > row->accusers)
        row->accusers = view->accusers;
}

static void make_row(const struct observed *seen, struct row *row)
{
    struct slice meta = slice_of(seen->meta, seen->meta_size);

    row->seen = seen;
    row->observer =
        meta_decode_of(member_read_name(slice_of_text(seen->name)), meta, &row->meta) != 0;
    if (row->observer)
        (void)tags_read(meta, &row->tags);
}

// --- What tellers told besides -------------------------------------------------------------------

struct row *report_row_of(const struct report *report, uint64_t node_id)
{
    char name[MEMBER_NAME_DIGITS + 1];
    ptrdiff_t number;

    member_write_name(node_id, name);
    number = node_id ? names_find(&report->survey->all.names, slice_of_text(name)) : NAMES_NONE;
    return number == NAMES_NONE ? NULL : &report->rows[number];
}

static void take_teller(struct report *report, const struct teller *teller)
{
    struct row *row = report_row_of(report, teller->load.node_id);

    if (teller->load.absent > report->absent)
        report->absent = teller->load.absent;
    if (teller->load.short_shards > report->short_shards)
        report->short_shards = teller->load.short_shards;
    for (size_t i = 0; i < report->count; i++) {
        if (!report->rows[i].teller &&
            swim_address_equal(&report->rows[i].seen->address, &teller->address))
            report->rows[i].teller = teller;
    }
    if (row) {
        row->teller = teller;
        row->load = &teller->load;
    }
    for (size_t i = 0; i < teller->view_count; i++) {
        row = report_row_of(report, teller->views[i].node_id);
        if (row)
            take_view(row, &teller->views[i]);
    }
}

static void make_rows(struct report *report)
{
    const struct survey *survey = report->survey;

    for (size_t i = 0; i < report->count; i++)
        make_row(&survey->all.rows[i], &report->rows[i]);
    for (size_t i = 0; i < survey->count; i++) {
        if (survey->tellers[i].err == 0)
            take_teller(report, &survey->tellers[i]);
    }
    for (size_t i = report->count; i > 0; i--) {
        const struct row *row = &report->rows[i - 1];

        if (row->teller)
            report->of_teller[row->teller - survey->tellers] = row;
    }
}

// --- Counting ------------------------------------------------------------------------------------

static void count_epoch(struct report *report, const struct row *row, const struct row **first)
{
    if (row->seen->state != MEMBER_ALIVE || row->observer)
        return;
    if (!*first) {
        *first = row;
        report->epoch_min = report->epoch_max = row->meta.epoch;
    }
    if (row->meta.epoch < report->epoch_min)
        report->epoch_min = row->meta.epoch;
    if (row->meta.epoch > report->epoch_max)
        report->epoch_max = row->meta.epoch;
    if (row->meta.epoch == (*first)->meta.epoch && row->meta.digest != (*first)->meta.digest)
        report->digests_differ = true;
}

// Each side of a partition counts the owners on the other sides as down. Like cluster status,
// report the owners that are not running, and the shards that lack a quorum on the best side.
static void count_across_sides(struct report *report)
{
    report->absent = 0;
    for (size_t i = 0; i < report->count; i++) {
        const struct diagnosed_member *member = &report->diagnosis.members[i];
        const struct row *row = &report->rows[i];

        if (!member->name || !row->meta.shards)
            continue;
        report->absent += !member->is_running;
        if (row->load && row->load->short_shards < report->short_shards)
            report->short_shards = row->load->short_shards;
    }
}

static void count_rows(struct report *report)
{
    uint32_t replicas = report->diagnosis.replicas; // 0: unknown
    const struct row *first = NULL;

    for (size_t i = 0; i < report->count; i++) {
        const struct row *row = &report->rows[i];

        report->counts[row->seen->state]++;
        report->observers += row->observer;
        report->disputed += row->seen->disputed;
        report->stalled_disks += row_is_stalled(row);
        report->full_disks += row_is_full(row);
        report->incomplete += row_has_trouble(row, META_INCOMPLETE);
        count_epoch(report, row, &first);
    }
    report->epochs_differ = report->epoch_min != report->epoch_max;
    // Members send the owners of the shards only while links are faulty, so any may share a shard.
    report->may_have_lost = report->incomplete && report->incomplete + report->absent >= replicas;
    report->may_refuse_writes = report->full_disks && 2 * report->full_disks >= replicas;
    report->healthy = report->survey->answered == report->survey->count && report->count > 0 &&
                      report->counts[MEMBER_SUSPECT] == 0 && report->counts[MEMBER_DEAD] == 0 &&
                      report->absent == 0 && report->disputed == 0 && !report->epochs_differ &&
                      !report->digests_differ && report->stalled_disks == 0 &&
                      !report->may_have_lost && !report->may_refuse_writes &&
                      !report->diagnosis.faults;
}

// --- Choosing ------------------------------------------------------------------------------------

static bool passes(const struct row *row, const struct filter *filter)
{
    if (filter->states && !(filter->states & 1U << row->seen->state))
        return false;
    if (filter->region && fnmatch(filter->region, row->meta.region, 0) != 0)
        return false;
    if (filter->zone && fnmatch(filter->zone, row_zone(row), 0) != 0)
        return false;
    return !filter->name || fnmatch(filter->name, row_name(row), 0) == 0 ||
           fnmatch(filter->name, row->seen->name, 0) == 0;
}

static int compare_rows(const void *left, const void *right)
{
    const struct row *a = *(const struct row *const *)left;
    const struct row *b = *(const struct row *const *)right;
    int order = strcmp(a->meta.region, b->meta.region);

    order = order ? order : strverscmp(row_name(a), row_name(b));
    return order ? order : strcmp(a->seen->name, b->seen->name);
}

static bool is_well(const struct row *row)
{
    return row->seen->state == MEMBER_ALIVE && !row->seen->disputed && !row_is_stalled(row);
}

static bool is_well_process_of(const struct row *first, const struct row *row)
{
    return process_number(first->meta.name, row->meta.name) > 1 && is_well(row) &&
           strcmp(first->meta.host, row->meta.host) == 0 && first->meta.epoch == row->meta.epoch;
}

// False: some are not alive, or this is not the first.
static bool merge_processes(struct report *report, struct row *first)
{
    uint32_t count = 1;

    for (size_t i = 0; i < report->count; i++)
        count += is_well_process_of(first, &report->rows[i]);
    if (count != first->meta.processes)
        return false;
    if (first->load) {
        first->sum = *first->load;
        first->load = &first->sum;
    }
    for (struct row *row = report->rows; row < report->rows + report->count; row++) {
        if (!is_well_process_of(first, row))
            continue;
        row->is_merged = true;
        first->meta.shards += row->meta.shards;
        if (!row->load) {
            first->load = NULL;
            continue;
        }
        first->sum.keys += row->load->keys;
        first->sum.bytes += row->load->bytes;
        first->sum.unknown += row->load->unknown;
        first->sum.in_flight += row->load->in_flight;
    }
    return true;
}

// A node is wanted only when all its processes are alive.
static void choose_rows(struct report *report, const struct filter *filter)
{
    for (struct row *row = report->rows; row < report->rows + report->count; row++) {
        if (row->meta.processes > 1 && is_well(row) && passes(row, filter))
            report->wanted += merge_processes(report, row);
    }
    for (size_t i = 0; i < report->count; i++) {
        const struct row *row = &report->rows[i];

        if (row->is_merged || !passes(row, filter))
            continue;
        report->shown[report->shown_count++] = row;
        report->wanted += is_well(row) && row->meta.processes <= 1;
    }
    if (report->shown_count)
        qsort(report->shown, report->shown_count, sizeof *report->shown, compare_rows);
}

void report_make(struct report *report, const struct survey *survey, const struct filter *filter)
{
    *report = (struct report){.survey = survey, .count = survey->all.count};
    report->rows = memory_new((report->count + 1) * sizeof *report->rows);
    report->shown = memory_new((report->count + 1) * sizeof *report->shown);
    report->of_teller = memory_new((survey->count + 1) * sizeof *report->of_teller);
    make_rows(report);
    report_diagnose(report);
    report->text = diagnosis_describe(&report->diagnosis);
    if (report->diagnosis.side_count > 1)
        count_across_sides(report);
    // The members count by gossip alone, but the diagnosis also knows the peer links.
    if (report->diagnosis.faults && report->diagnosis.shards)
        report->short_shards = report->diagnosis.short_count;
    count_rows(report);
    choose_rows(report, filter);
}

void report_done(struct report *report)
{
    arena_done(&report->arena);
    free(report->rows);
    free(report->shown);
    free(report->of_teller);
    *report = (struct report){0};
}

const char *report_teller_name(const struct report *report, const struct teller *teller)
{
    const struct row *row = report->of_teller[teller - report->survey->tellers];

    return row ? row_name(row) : teller->text;
}
