// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_nodes.h"

#include "node/data/process.h"

uint32_t nodes_count(const struct quorate_member *members, size_t count, bool only_owners)
{
    uint32_t nodes = 0;

    for (size_t i = 0; i < count; i++) {
        bool counts = members[i].owner || !only_owners;

        for (size_t j = 0; counts && j < count; j++)
            counts = process_number(members[j].name, members[i].name) < 2 ||
                     strcmp(members[j].host, members[i].host) != 0;
        nodes += counts;
    }
    return nodes;
}

static bool rows_agree(const struct cluster_member *a, const struct cluster_member *b)
{
    return a->view.owner == b->view.owner && a->view.member.role == b->view.member.role &&
           !a->err == !b->err && a->view.state == b->view.state &&
           strcmp(a->trouble, b->trouble) == 0;
}

uint32_t nodes_merge_row(const struct cluster_report *report, const struct cluster_member *row,
                         struct cluster_member *out)
{
    struct cluster_member sum = *row->first;
    uint32_t count = 1;

    *out = *row;
    for (size_t i = 0; i < report->count; i++) {
        const struct cluster_member *other = report->sorted[i];

        if (other->first != row->first || other == row->first)
            continue;
        if (!rows_agree(other, row->first))
            return 1;
        sum.view.shards += other->view.shards;
        sum.status.keys += other->status.keys;
        sum.status.bytes += other->status.bytes;
        count += 1;
    }
    *out = sum;
    return row == row->first ? count : 0;
}

static bool is_process_of(const struct quorate_share *first, const struct quorate_share *share)
{
    return process_number(first->name, share->name) > 1 && strcmp(first->host, share->host) == 0;
}

uint32_t nodes_merge_share(const struct quorate_record *record, const struct quorate_share *share,
                           struct quorate_share *out)
{
    const struct quorate_share *first = share;
    struct quorate_share sum;
    uint32_t count = 1;

    for (size_t i = 0; i < record->member_count; i++)
        first = is_process_of(&record->members[i], share) ? &record->members[i] : first;
    sum = *first;
    *out = *share;
    for (size_t i = 0; i < record->member_count; i++) {
        const struct quorate_share *other = &record->members[i];

        if (!is_process_of(first, other))
            continue;
        if (other->weight != first->weight || strcmp(other->role, first->role) != 0)
            return 1;
        sum.copies += other->copies;
        sum.copies_after += other->copies_after;
        count += 1;
    }
    *out = sum;
    return share == first ? count : 0;
}

static bool stays(const struct quorate_share *share)
{
    return strcmp(share->role, "member") == 0;
}

void nodes_warn(const struct quorate_record *record, struct buffer *out)
{
    size_t members = 0;

    for (size_t i = 0; i < record->member_count; i++)
        members += stays(&record->members[i]);
    for (size_t i = 0; i < record->member_count; i++) {
        const struct quorate_share *first = &record->members[i];
        size_t own = stays(first);

        for (size_t j = 0; j < record->member_count; j++)
            own += stays(&record->members[j]) && is_process_of(first, &record->members[j]);
        if (own > 1 && own < members && 2 * own >= members)
            buffer_add_format(out,
                              "warning: %s runs %zu of the cluster's %zu processes, so the "
                              "topology cannot change while %s is down\n",
                              first->name, own, members, first->name);
    }
}
