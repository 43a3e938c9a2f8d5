// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/experiment/series.h"

#include "base/check.h"
#include "sim/common/number/summary.h"

#include <stdlib.h>

struct cell {
    double values[SERIES_COLUMNS];
    struct buffer times[2]; // doubles, ms: of writes, of reads
};

const char *const series_names[SERIES_COLUMNS] = {
#define X(name, title) #name,
    SERIES_MAP(X)
#undef X
};

void series_init(struct series *series, uint32_t nodes, uint32_t intervals, uint64_t every_us)
{
    *series = (struct series){.nodes = nodes, .intervals = intervals, .every_us = every_us};
    // One more, for what lies outside.
    series->cells = memory_new(((size_t)nodes * intervals + 1) * sizeof *series->cells);
}

static void cells_free(struct series *series)
{
    for (size_t i = 0; series->cells && i <= (size_t)series->nodes * series->intervals; i++) {
        buffer_done(&series->cells[i].times[0]);
        buffer_done(&series->cells[i].times[1]);
    }
    free(series->cells);
    series->cells = NULL;
}

void series_done(struct series *series)
{
    cells_free(series);
    arena_done(&series->scratch);
    arena_done(&series->texts);
    free(series->notes);
    free(series->recoveries);
    free(series->rows);
}

static struct cell *cell_at(struct series *series, uint64_t us, uint32_t node)
{
    uint64_t interval = us / series->every_us;

    if (interval >= series->intervals || node >= series->nodes)
        return &series->cells[(size_t)series->nodes * series->intervals];
    return &series->cells[interval * series->nodes + node];
}

double *series_at(struct series *series, uint64_t us, uint32_t node, enum series_column column)
{
    return &cell_at(series, us, node)->values[column];
}

void series_ended(struct series *series, uint64_t us, uint32_t node, enum series_column column,
                  double ms)
{
    struct cell *cell = cell_at(series, us, node);

    cell->values[column] += 1;
    if (column != SERIES_failed)
        buffer_add(&cell->times[column == SERIES_reads], &ms, sizeof ms);
}

void series_note(struct series *series, uint64_t us, const char *text)
{
    series->notes = memory_grow(series->notes, (series->note_count + 1) * sizeof *series->notes);
    series->notes[series->note_count++] =
        (struct series_note){(double)us / 1e6, arena_text(&series->texts, "%s", text)};
}

// ---- rows ---------------------------------------------------------------------------------------

static void row_time(struct series_row *row, struct buffer *times, enum series_column p50)
{
    double *list = (double *)(void *)times->data;
    size_t count = times->size / sizeof *list;

    numbers_sort(list, count);
    row->values[p50] = count ? percentile_of_sorted(list, count, 0.5) : __builtin_nan("");
    row->values[p50 + 1] = count ? percentile_of_sorted(list, count, 0.99) : __builtin_nan("");
}

static void row_fill(struct series_row *row, struct cell *cell)
{
    memcpy(row->values, cell->values, sizeof row->values);
    row_time(row, &cell->times[0], SERIES_write_p50);
    row_time(row, &cell->times[1], SERIES_read_p50);
}

static void cell_join(struct cell *all, const struct cell *cell)
{
    for (unsigned i = 0; i < SERIES_COLUMNS; i++)
        all->values[i] += cell->values[i];
    for (unsigned i = 0; i < 2; i++)
        buffer_add_slice(&all->times[i], buffer_slice(&cell->times[i]));
}

void series_close(struct series *series)
{
    struct series_row *row;
    struct cell all = {0};

    series->rows = memory_new(((size_t)series->intervals * (series->nodes + 1) + 1) * sizeof *row);
    row = series->rows;
    for (uint32_t interval = 0; interval < series->intervals; interval++) {
        memset(all.values, 0, sizeof all.values);
        all.times[0].size = all.times[1].size = 0;
        for (uint32_t node = 0; node < series->nodes; node++) {
            struct cell *cell = &series->cells[(size_t)interval * series->nodes + node];

            cell_join(&all, cell);
            row->node = node;
            row_fill(row++, cell);
        }
        row->node = SERIES_ALL;
        row_fill(row++, &all);
    }
    buffer_done(&all.times[0]);
    buffer_done(&all.times[1]);
    cells_free(series);
}
