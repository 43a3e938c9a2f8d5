// SPDX-License-Identifier: Apache-2.0
#include "node/report/cluster_json.h"

#include "base/err.h"
#include "base/json.h"
#include "base/text.h"
#include "node/report/moves.h"

static void json_slice(struct buffer *out, const char *name, struct slice text)
{
    json_string(out, name, text_is_utf8(text) ? text : slice_of_text("?"));
}

// In "repair" without that word in front.
static const char *short_name(const char *name)
{
    return strncmp(name, "repair_", 7) == 0 ? name + 7 : name;
}

enum json_part { PART_NONE, PART_NODE, PART_CLOCK, PART_REPAIR };

static void status_json(struct buffer *out, const struct status *status, enum json_part part)
{
#define JSON_ID                  json_id
#define JSON_ERR(out, name, err) json_text(out, name, (err) ? err_code(err) : "")
#define JSON_U32                 json_number
#define JSON_U64                 json_number
#define JSON_TOTAL               json_number
#define JSON_TEXT                json_slice
#define JSON_WORD                json_slice
#define X(name, type, unit, json, text)                                                            \
    if (part == PART_##json)                                                                       \
        JSON_##type(out, short_name(#name), status->name);
    STATUS_MAP(X)
#undef X
}

static void answer_json(const struct cluster_report *report, const struct status *status,
                        struct buffer *out)
{
    struct slice rest = status->links_why;
    struct link_down link;

    json_slice(out, "build", status->build);
    status_json(out, status, PART_NODE);
    status_json(out, status, PART_CLOCK);
    json_open(out, "repair", '{');
    json_slice(out, "state", status->repair_state);
    json_number(out, "age_ms", status->repair_age_ms);
    status_json(out, status, PART_REPAIR);
    json_close(out, '}');
    json_open(out, "links", '[');
    while (link_down_next(&rest, &link)) {
        const struct cluster_member *to = cluster_report_find(report, link.peer);

        json_open(out, NULL, '{');
        json_text(out, "to", to ? cluster_member_name(to) : "");
        json_slice(out, "why", link.why);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void member_json(const struct cluster_report *report, const struct cluster_member *member,
                        struct buffer *out)
{
    static const char *const roles[] = {
        [ROLE_MEMBER] = "member", [ROLE_LEAVING] = "leaving", [ROLE_DEAD] = "dead"};
    const struct member_view *view = &member->view;

    json_open(out, NULL, '{');
    json_id(out, "id", view->member.id);
    json_text(out, "name", view->member.name);
    json_text(out, "state", member_state_name(view->state));
    if (view->member.region[0])
        json_text(out, "region", view->member.region);
    json_text(out, "zone", view->member.zone);
    json_text(out, "host", view->member.host);
    json_text(out, "address", view->member.client_address);
    json_bool(out, "owner", view->owner);
    json_text(out, "role", view->owner ? roles[view->member.role] : "");
    json_bool(out, "linked", view->linked);
    json_bool(out, "reachable", !member->err);
    json_number(out, "shards", view->shards);
    json_number(out, "epoch", member->err ? view->epoch : member->status.epoch);
    if (!member->err)
        answer_json(report, &member->status, out);
    json_bool(out, "catching_up", member->is_catching_up);
    json_number(out, "weight", view->member.weight);
    json_text(out, "not_in_effect", member->not_in_effect);
    json_text(out, "trouble", member->trouble);
    json_text(out, "node", cluster_member_name(member->first));
    json_close(out, '}');
}

void cluster_json_add(const struct cluster_report *report, bool is_sorted, struct buffer *out)
{
    struct region_report regions = cluster_report_regions(report);

    json_id(out, "cluster", report->topology->cluster);
    json_number(out, "epoch", report->topology->epoch);
    json_number(out, "shards", report->topology->shards);
    json_number(out, "replicas", report->topology->replicas);
    json_bool(out, "degraded", report->is_degraded);
    json_number(out, "short_shards", report->diagnosis.short_count);
    json_open(out, "members", '[');
    for (uint32_t i = 0; i < report->count; i++)
        member_json(report, is_sorted ? report->sorted[i] : &report->members[i], out);
    json_close(out, ']');
    if (report->topology->regions.count)
        region_report_json(&regions, true, out);
    diagnosis_json(&report->diagnosis, out);
}

// ---- /cluster.json ------------------------------------------------------------------------------

static void element(struct buffer *out, uint32_t value)
{
    json_comma(out);
    buffer_add_format(out, "%u", value);
}

static void moves_json(const struct cluster_report *report, struct buffer *out)
{
    struct move *moves;
    uint32_t count = moves_list(report, &moves);

    json_open(out, "moves", '[');
    for (uint32_t i = 0; i < count; i++) {
        if (moves[i].is_ready)
            continue;
        json_open(out, NULL, '{');
        json_text(out, "kind", move_names[moves[i].kind]);
        json_text(out, "from", move_member_name(report, moves[i].from));
        json_text(out, "to", move_member_name(report, moves[i].to));
        json_number(out, "copies", moves[i].copies);
        json_text(out, "waits_for", move_member_name(report, moves[i].down));
        if (moves[i].stalled != MEMBER_NONE)
            json_text(out, "stalled_disk", move_member_name(report, moves[i].stalled));
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void pair(struct buffer *out, uint32_t shard, uint16_t heir)
{
    if (heir == MEMBER_NONE)
        return;
    json_open(out, NULL, '[');
    element(out, shard);
    element(out, heir);
    json_close(out, ']');
}

static void record_json(const struct topology *topology, struct buffer *out)
{
    json_open(out, "owners", '[');
    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        json_open(out, NULL, '[');
        for (uint32_t rank = 0; rank < topology->replicas; rank++)
            element(out, topology_owners(topology, shard)[rank]);
        json_close(out, ']');
    }
    json_close(out, ']');
    json_open(out, "heirs", '[');
    for (uint32_t i = 0; i < topology->handover_count; i++)
        pair(out, topology->handovers[i].place / topology->replicas, topology->handovers[i].heir);
    for (uint32_t shard = 0; shard < topology->shards; shard++)
        pair(out, shard, topology_newcomer(topology, shard));
    json_close(out, ']');
}

void overview_write(const struct cluster_report *report, uint64_t self, struct overview *out)
{
    const struct cluster_member *member = cluster_report_find(report, self);
    uint64_t digest = member ? member->view.digest : 0;

    out->state.size = 0;
    json_open(&out->state, NULL, '{');
    json_text(&out->state, "node", member ? cluster_member_name(member) : "");
    json_id(&out->state, "digest", digest);
    json_open(&out->state, "short", '[');
    for (uint32_t i = 0; i < report->diagnosis.short_count; i++)
        element(&out->state, report->diagnosis.short_shards[i]);
    json_close(&out->state, ']');
    moves_json(report, &out->state);
    cluster_json_add(report, false, &out->state);
    if (!out->record.size || digest != out->digest) {
        out->record.size = 0;
        record_json(report->topology, &out->record);
    }
    out->digest = digest;
}

void overview_read(const struct overview *overview, uint64_t known, struct buffer *out)
{
    buffer_add_slice(out, buffer_slice(&overview->state));
    if (!known || known != overview->digest) {
        buffer_add_u8(out, ',');
        buffer_add_slice(out, buffer_slice(&overview->record));
    }
    buffer_add_format(out, "}\n");
}

void overview_done(struct overview *overview)
{
    buffer_done(&overview->state);
    buffer_done(&overview->record);
}
