// SPDX-License-Identifier: Apache-2.0
// Turns the answers of a survey into the input of the diagnosis. Members keep their row numbers.
#include "gossip/cli/report.h"

#include "node/data/topology.h"

// Returns the row of the next entry of node_load.links; NULL if it has none.
static const struct row *link_next(const struct report *report, struct reader *links,
                                   enum reach *out)
{
    const struct row *row = report_row_of(report, reader_u64(links));
    uint8_t reach = reader_u8(links);

    *out = reach <= REACH_STOPPED ? reach : REACH_UNKNOWN;
    return row;
}

// Serf agents and nodes without a topology report only their gossip states.
static void answer_take(const struct report *report, const struct teller *teller,
                        struct diagnosed_member *member)
{
    static const uint8_t by_state[] = {[MEMBER_ALIVE] = REACH_ALIVE,
                                       [MEMBER_SUSPECT] = REACH_ALIVE,
                                       [MEMBER_DEAD] = REACH_LOST,
                                       [MEMBER_LEFT] = REACH_STOPPED};
    struct reader links = reader_of(teller->load.links);
    struct slice lines = teller->load.symptoms;
    enum reach reach;
    uint64_t peer;
    unsigned symptoms;

    while (link_symptoms_next(&lines, &peer, &symptoms)) {
        const struct row *row = report_row_of(report, peer);

        if (row)
            diagnosed_report(member, (size_t)(row - report->rows), symptoms);
    }
    member->contact = CONTACT_ANSWERED;
    member->lost_shards = teller->load.lost_shards;
    member->unfound_writes = teller->load.unfound_writes;
    member->unfound_members = teller->load.unfound_members;
    member->has_links = teller->load.links.size > 0;
    member->certificate_end_ms = teller->load.certificate_end_ms;
    for (size_t i = 0; i < teller->view_count; i++) {
        if (teller->views[i].node_id == teller->load.node_id)
            member->uptime_ms = teller->views[i].age_ms + 1;
    }
    for (size_t i = 0; i < report->count; i++)
        member->reach[i] = by_state[i < teller->states.size ? teller->states.data[i] : MEMBER_DEAD];
    for (size_t i = 0; i < teller->load.links.size / META_LINK_SIZE; i++) {
        const struct row *row = link_next(report, &links, &reach);

        if (row && reach != REACH_UNKNOWN)
            member->reach[row - report->rows] = (uint8_t)reach;
    }
}

// The answer with the newest topology, and if possible its owners; NULL if none has a topology.
static const struct node_load *newest_find(const struct report *report)
{
    const struct node_load *newest = NULL;
    uint64_t epoch = 0;

    for (const struct row *row = report->rows; row < report->rows + report->count; row++) {
        if (row->load && row->load->links.size &&
            (!newest || row->meta.epoch > epoch ||
             (row->meta.epoch == epoch && row->load->owners.size))) {
            newest = row->load;
            epoch = row->meta.epoch;
        }
    }
    return newest;
}

// Includes the members of the topology. A member without a row gets the spare last index.
static void topology_take(struct report *report, const struct node_load *load)
{
    struct diagnosis *diagnosis = &report->diagnosis;
    size_t count = load->links.size / META_LINK_SIZE, places = load->owners.size / 2;
    uint16_t *rows = arena_new(&report->arena, count * sizeof *rows);
    uint16_t *owners = arena_new(&report->arena, places * sizeof *owners);
    struct reader links = reader_of(load->links);
    enum reach reach;

    for (size_t i = 0; i < count; i++) {
        const struct row *row = link_next(report, &links, &reach);

        rows[i] = (uint16_t)(row ? (size_t)(row - report->rows) : report->count);
        if (row && reach != REACH_UNKNOWN)
            diagnosis->members[rows[i]].name = row_name(row);
    }
    for (size_t i = 0; i < places; i++) {
        uint16_t owner = bytes_u16(load->owners.data + 2 * i);

        if (owner >= count)
            return;
        owners[i] = rows[owner];
    }
    if (load->replicas == 0 || load->replicas > REPLICAS_MAX)
        return;
    diagnosis->owners = owners;
    diagnosis->replicas = (uint32_t)load->replicas;
    diagnosis->shards = (uint32_t)(places / load->replicas);
}

// A loopback address is right for a pool on one machine. It is wrong if the pool has members
// elsewhere that miss this one, or if several claim the address that Debian gives to a host's name.
static bool is_on_loopback(const struct report *report, const struct row *row)
{
    const struct observed *seen = row->seen;
    bool is_host_name =
        memcmp(seen->address.bytes, (uint8_t[]){127, 0, 1, 1}, SWIM_ADDRESS_V4) == 0;
    bool is_missed = seen->state != MEMBER_ALIVE || seen->disputed;

    if (!swim_address_is_loopback(&seen->address) || seen->state == MEMBER_LEFT)
        return false;
    for (size_t i = 0; i < report->count; i++) {
        const struct observed *other = report->rows[i].seen;
        bool is_elsewhere =
            !*row->meta.host || strcmp(report->rows[i].meta.host, row->meta.host) != 0;
        bool is_unlinked = reach_is_down(report->diagnosis.members[i].reach[row - report->rows]);

        if (strcmp(row_name(&report->rows[i]), row_name(row)) == 0 || other->state == MEMBER_LEFT ||
            !observed_has_address(other))
            continue;
        if (swim_address_is_loopback(&other->address)
                ? is_host_name && swim_address_equal(&other->address, &seen->address)
                : is_elsewhere && (is_missed || (is_host_name && is_unlinked)))
            return true;
    }
    return false;
}

void report_diagnose(struct report *report)
{
    const struct node_load *newest = newest_find(report);
    struct diagnosis *diagnosis = &report->diagnosis;
    bool has_witness = false;

    *diagnosis = diagnosis_begin((uint32_t)report->count + 1, &report->arena);
    diagnosis->now_ms = report->survey->wall_ms;
    if (newest)
        topology_take(report, newest);
    for (size_t i = 0; i < report->count; i++) {
        const struct row *row = &report->rows[i];
        struct diagnosed_member *member = &diagnosis->members[i];

        if (!newest && (row->seen->state != MEMBER_LEFT || (row->meta.shards && report->absent)))
            member->name = row_name(row);
        if (row->seen->has_answered && row->teller && row->seen->state != MEMBER_LEFT)
            answer_take(report, row->teller, member);
        else if (row->seen->was_asked)
            member->contact = row->seen->has_refused ? CONTACT_REFUSED : CONTACT_SILENT;
        member->host = row->meta.host;
        member->cannot_write = row->meta.disk_stalled || row_is_full(row);
        member->slow = row->seen->state <= MEMBER_SUSPECT ? row->meta.slow : 0;
        for (size_t k = 0; newest && member->name && k < report->count; k++)
            member->has_namesake |= !diagnosis->members[k].name &&
                                    report->rows[k].seen->state == MEMBER_ALIVE &&
                                    strcmp(row_name(&report->rows[k]), member->name) == 0;
        has_witness |= member->name && member->contact == CONTACT_ANSWERED;
    }
    for (size_t i = 0; i < report->count; i++)
        report->diagnosis.members[i].is_on_loopback =
            !report->rows[i].observer && is_on_loopback(report, &report->rows[i]);
    if (has_witness)
        diagnose(diagnosis);
}
