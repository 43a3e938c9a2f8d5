// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_links.h"

#include <stdlib.h>

enum { LINES_SHOWN = 12 };

struct broken {
    const struct cluster_member *from;
    const struct cluster_member *to;
    struct slice why;
};

static int broken_order(const void *a, const void *b)
{
    const struct broken *left = a, *right = b;
    int order = cluster_member_has_failed(right->to) - cluster_member_has_failed(left->to);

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
        struct slice rest = report->sorted[i]->status.links_why;

        while (report->sorted[i]->is_expected && link_down_next(&rest, &link)) {
            struct broken broken = {report->sorted[i], cluster_report_find(report, link.peer),
                                    link.why};

            if (broken.to)
                buffer_add(out, &broken, sizeof broken);
        }
    }
}

// Shows the links that have the same target and reason as the first; returns how many.
static size_t line_text(const struct broken *links, size_t count, struct output *output)
{
    struct name_list from = {0};
    size_t same = 0;

    output_painted(output, COLOUR_DIM, "link    ");
    output_format(output, "%s is unreachable from ", links->to->view.member.name);
    for (; same < count && links[same].to == links->to && slice_equal(links[same].why, links->why);
         same++)
        name_list_add(&from, cluster_member_name(links[same].from));
    output_format(output, "%s: ", from.text);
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
