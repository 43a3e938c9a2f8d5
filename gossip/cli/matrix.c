// SPDX-License-Identifier: Apache-2.0
// Who reaches whom. Members with equal rows and equal columns form one group.
#include "gossip/cli/diff.h"

#include "base/sheet.h"

enum { GROUPS_MAX = 12 };

static const char *cell_of(const struct diagnosis *diagnosis, uint32_t from, uint32_t to)
{
    static const char *const cells[] = {
        [REACH_UNKNOWN] = "?",      [REACH_LINKED] = "yes", [REACH_ALIVE] = "yes",
        [REACH_BLOCKED] = "gossip", [REACH_LOST] = "no",    [REACH_STOPPED] = "no"};
    const struct diagnosed_member *a = &diagnosis->members[from], *b = &diagnosis->members[to];
    // A small side of a partition takes long to declare all the others dead.
    bool is_parted = a->reach[to] == REACH_BLOCKED &&
                     faults_include(a->faults & b->faults, FAULT_PARTITION) && a->part != b->part;

    return cells[is_parted ? REACH_LOST : a->reach[to]];
}

static bool are_alike(const struct diagnosis *diagnosis, uint32_t a, uint32_t b)
{
    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        uint32_t other = diagnosis->sorted[i];

        if (strcmp(cell_of(diagnosis, a, other), cell_of(diagnosis, b, other)) != 0 ||
            strcmp(cell_of(diagnosis, other, a), cell_of(diagnosis, other, b)) != 0)
            return false;
    }
    return true;
}

void matrix_write(const struct diagnosis *diagnosis, const struct grid_look *look,
                  struct buffer *out)
{
    bool *groups[GROUPS_MAX + 1]; // the last has those that do not fit
    struct sheet sheet = {.arena = diagnosis->arena};
    uint32_t first[GROUPS_MAX], count = 0;
    struct name_list rest;

    for (uint32_t i = 0; i <= GROUPS_MAX; i++)
        groups[i] = arena_new(sheet.arena, diagnosis->count * sizeof(bool));
    sheet_column(&sheet, &(struct sheet_column){"", "FROM \\ TO", SHEET_TEXTS, 0, 16});
    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        uint32_t member = diagnosis->sorted[i], group = 0;

        while (group < count && !are_alike(diagnosis, first[group], member))
            group++;
        groups[group][member] = true;
        if (group < count || count == GROUPS_MAX)
            continue;
        first[count++] = member;
        sheet_column(&sheet,
                     &(struct sheet_column){"", arena_text(sheet.arena, "%c", 'A' + (int)group),
                                            SHEET_TEXTS, 0, 0});
    }
    for (uint32_t from = 0; from < count; from++) {
        struct sheet_cell *cells = sheet_line(&sheet);

        cells[0].text = arena_text(sheet.arena, "%c: %s", 'A' + (int)from,
                                   diagnosis_names(diagnosis, groups[from]).text);
        for (uint32_t to = 0; to < count; to++)
            cells[1 + to].text = cell_of(diagnosis, first[from], first[to]);
    }
    sheet_write(&sheet, &(struct sheet_look){.columns = (unsigned)look->width}, out);
    rest = diagnosis_names(diagnosis, groups[GROUPS_MAX]);
    if (rest.count)
        buffer_add_format(out, "not shown: %s\n", rest.text);
}
