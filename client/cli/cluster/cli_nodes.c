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

static bool rows_agree(const struct row *a, const struct row *b,
                       const char *(*trouble)(const struct row *row))
{
    return a->member.owner == b->member.owner && a->removed == b->removed &&
           a->leaving == b->leaving && !a->err == !b->err &&
           strcmp(a->member.state, b->member.state) == 0 && strcmp(trouble(a), trouble(b)) == 0;
}

uint32_t nodes_merge_row(const struct row *row, const char *(*trouble)(const struct row *row),
                         struct row *out)
{
    const struct survey *survey = row->survey;
    struct row sum = *row->first;
    uint32_t count = 1;

    *out = *row;
    for (size_t i = 0; i < survey->topology.member_count; i++) {
        const struct row *other = &survey->rows[i];

        if (other->first != row->first || other == row->first)
            continue;
        if (!rows_agree(other, row->first, trouble))
            return 1;
        sum.member.shards += other->member.shards;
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
