// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_links.h"

#include <stdlib.h>

enum { LINES_SHOWN = 12, NAMES_SHOWN = 5 };

struct broken {
    const struct cluster_member *from;
    const struct cluster_member *to;
    struct slice why;
};

static bool has_failed(const struct cluster_member *row)
{
    return row->is_expected && (row->err || row->reach.cut_off);
}

static int broken_order(const void *a, const void *b)
{
    const struct broken *left = a, *right = b;
    int order = has_failed(right->to) - has_failed(left->to);

    if (!order)
        order = strverscmp(left->to->view.member.name, right->to->view.member.name);
    if (!order)
        order = slice_compare(left->why, right->why);
    return order ? order : strverscmp(left->from->view.member.name, right->from->view.member.name);
}

// Appends a struct broken for each link.
static void broken_collect(const struct cluster_report *report, struct buffer *out)
{
    struct link_down link;

    for (size_t i = 0; i < report->count; i++) {
        struct slice rest = report->sorted[i]->reach.links_why;

        while (report->sorted[i]->reach.answers && link_down_next(&rest, &link)) {
            struct broken broken = {report->sorted[i], cluster_report_find(report, link.peer),
                                    link.why};

            if (broken.to)
                buffer_add(out, &broken, sizeof broken);
        }
    }
}

// The name at `index` of a list; only the first few are spelled out.
static void name_add(struct buffer *out, const struct cluster_member *row, size_t index)
{
    if (index < NAMES_SHOWN)
        buffer_add_format(out, "%s%s", index ? ", " : "", row->view.member.name);
}

static void names_end(struct buffer *out, size_t count)
{
    if (count > NAMES_SHOWN)
        buffer_add_format(out, " and %zu more", count - NAMES_SHOWN);
}

// Shows the links that have the same target and reason as the first; returns how many.
static size_t line_text(const struct broken *links, size_t count, struct output *output)
{
    size_t same = 0;

    output_painted(output, COLOUR_DIM, "link    ");
    output_format(output, "%s is unreachable from ", links->to->view.member.name);
    for (; same < count && links[same].to == links->to && slice_equal(links[same].why, links->why);
         same++)
        name_add(&output->buffer, links[same].from, same);
    names_end(&output->buffer, same);
    output_format(output, ": ");
    output_shown(output, links->why);
    output_format(output, "\n");
    return same;
}

void links_text(const struct cluster_report *report, struct output *output)
{
    struct buffer all = {0};
    struct broken *links;
    size_t count, at = 0;

    broken_collect(report, &all);
    links = (void *)all.data;
    count = all.size / sizeof *links;
    if (count)
        qsort(links, count, sizeof *links, broken_order);
    for (int lines = 0; at < count && lines < LINES_SHOWN; lines++)
        at += line_text(links + at, count - at, output);
    if (at < count)
        output_format(output, "%zu more links are down; --format json lists all\n", count - at);
    buffer_done(&all);
}

bool links_add_failed(const struct cluster_report *report, const struct cluster_member *row,
                      struct buffer *out)
{
    size_t count = 0;

    for (size_t i = 0; i < report->count; i++) {
        if (report->sorted[i] != row && has_failed(report->sorted[i]))
            name_add(out, report->sorted[i], count++);
    }
    names_end(out, count);
    return count > 0;
}
