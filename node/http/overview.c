// SPDX-License-Identifier: Apache-2.0
// A member's part has the names that `quorate cluster status --format json` gives it.
#include "node/http/overview.h"

#include "base/err.h"
#include "base/json.h"
#include "base/text.h"
#include "node/data/region_report.h"
#include "node/data/standing.h"
#include "node/http/moves.h"

// One look: what is found out once and told in several places.
struct look {
    const struct reply *reply;
    const struct topology *topology;  // NULL: no cluster yet
    const struct overview_row **rows; // by member of the reply; NULL: not asked
    struct reach *reaches;            // by the same
    const char **troubles;            // by the same
    bool *here;                       // by the same: it answers, and is to be there
    const struct member_view *self;
    bool degraded;
    struct arena arena;
};

// ---- looking ------------------------------------------------------------------------------------

// Most often they are in the same order.
static const struct overview_row *row_find(const struct overview_rows *rows, uint32_t hint,
                                           uint64_t id)
{
    if (hint < rows->count && rows->items[hint].id == id)
        return &rows->items[hint];
    for (uint32_t i = 0; i < rows->count; i++) {
        if (rows->items[i].id == id)
            return &rows->items[i];
    }
    return NULL;
}

static enum member_role role_of(const struct look *look, uint32_t member)
{
    return look->reply->members[member].owner ? look->topology->members[member].role : ROLE_MEMBER;
}

static const char *member_look(const struct look *look, uint32_t member)
{
    const struct member_view *view = &look->reply->members[member];
    const struct overview_row *row = look->rows[member];
    struct standing standing = {.owner = view->owner,
                                .removed = role_of(look, member) == ROLE_DEAD,
                                .alive = view->state == MEMBER_ALIVE,
                                .err = row ? row->err : ERR_CONNECT,
                                .reach = look->reaches[member]};

    if (!standing.err) {
        standing.owned = row->status.shards_owned;
        standing.born = row->status.shards_born;
        standing.waits = row->status.shards_waiting;
        standing.refusal = row->status.refusal;
        standing.rebuilding = row->status.unknown;
        standing.vote_lost = row->status.vote_lost;
        standing.behind = look->topology && row->status.epoch < look->topology->epoch;
    }
    return standing_trouble(&standing);
}

static void look_begin(const struct reply *reply, const struct overview_rows *rows,
                       struct look *look)
{
    size_t count = reply->member_count;

    *look = (struct look){.reply = reply};
    if (reply->topology && reply->topology->epoch)
        look->topology = reply->topology;
    look->degraded = !look->topology;
    look->rows = arena_new(&look->arena, count * sizeof(void *));
    look->troubles = arena_new(&look->arena, count * sizeof(void *));
    look->here = arena_new(&look->arena, count * sizeof *look->here);
    look->reaches = arena_new(&look->arena, count * sizeof *look->reaches);
    for (uint32_t i = 0; i < count; i++) {
        const struct member_view *view = &reply->members[i];

        look->rows[i] = row_find(rows, i, view->member.id);
        look->here[i] = look->rows[i] && !look->rows[i]->err && role_of(look, i) != ROLE_DEAD;
        if (look->here[i] && view->owner)
            look->reaches[i] = (struct reach){.id = view->member.id,
                                              .answers = true,
                                              .links_why = look->rows[i]->status.links_why};
    }
    reach_judge(look->reaches, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct member_view *view = &reply->members[i];

        look->troubles[i] = member_look(look, i);
        look->degraded |= view->owner && *look->troubles[i];
        if (view->member.id == rows->self)
            look->self = view;
    }
}

// ---- members ------------------------------------------------------------------------------------

static void json_slice(struct buffer *out, const char *name, struct slice text)
{
    json_name(out, name);
    text_add_json(out, text_is_utf8(text) ? text : slice_of_text("?"));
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

static void member_json(const struct look *look, uint32_t member, struct buffer *out)
{
    static const char *const roles[] = {
        [ROLE_MEMBER] = "member", [ROLE_LEAVING] = "leaving", [ROLE_DEAD] = "dead"};
    const struct member_view *view = &look->reply->members[member];
    const struct overview_row *row = look->rows[member];
    const struct member *labels = view->owner ? &look->topology->members[member] : &view->member;
    bool answers = row && !row->err;

    json_open(out, NULL, '{');
    json_id(out, "id", view->member.id);
    json_text(out, "name", view->member.name);
    json_text(out, "state", member_state_name(view->state));
    if (labels->region[0])
        json_text(out, "region", labels->region);
    json_text(out, "zone", labels->zone);
    json_text(out, "host", labels->host);
    json_text(out, "address", view->member.client_address);
    json_bool(out, "owner", view->owner);
    json_text(out, "role", view->owner ? roles[role_of(look, member)] : "");
    json_bool(out, "linked", view->linked);
    json_bool(out, "reachable", answers);
    json_number(out, "shards", view->shards);
    json_number(out, "epoch", answers ? row->status.epoch : view->epoch);
    if (answers) {
        json_slice(out, "build", row->status.build);
        status_json(out, &row->status, PART_NODE);
        status_json(out, &row->status, PART_CLOCK);
        json_open(out, "repair", '{');
        json_slice(out, "state", row->status.repair_state);
        json_number(out, "age_ms", row->status.repair_age_ms);
        status_json(out, &row->status, PART_REPAIR);
        json_close(out, '}');
    }
    json_text(out, "trouble", look->troubles[member]);
    json_close(out, '}');
}

static void regions_json(struct look *look, struct buffer *out)
{
    const struct topology *topology = look->topology;
    struct region_member *members =
        arena_new(&look->arena, topology->member_count * sizeof *members);
    struct regions counts = regions_now(topology);
    struct region_report report;
    uint32_t count = 0;

    for (uint32_t i = 0; i < topology->member_count; i++) {
        if (topology->members[i].role == ROLE_DEAD)
            continue;
        members[count] = (struct region_member){.id = topology->members[i].id,
                                                .region = topology->members[i].region,
                                                .is_up = look->here[i]};
        if (look->here[i]) {
            members[count].round_trips = look->rows[i]->status.round_trips;
            members[count].lags = look->rows[i]->status.region_lags;
        }
        count += 1;
    }
    report = region_report_make(&counts, members, count, &look->arena);
    region_report_json(&report, true, out);
}

// ---- shards -------------------------------------------------------------------------------------

static void element(struct buffer *out, uint32_t value)
{
    json_comma(out);
    buffer_add_format(out, "%u", value);
}

static void short_json(const struct look *look, struct buffer *out)
{
    const struct topology *topology = look->topology;
    uint32_t count = 0;

    json_open(out, "short", '[');
    for (uint32_t shard = 0; topology && shard < topology->shards; shard++) {
        const uint16_t *owners = topology_owners(topology, shard);
        uint32_t living = 0;

        for (uint32_t rank = 0; rank < topology->replicas; rank++)
            living += look->here[owners[rank]];
        if (!owners_are_short(living, topology->replicas))
            continue;
        element(out, shard);
        count += 1;
    }
    json_close(out, ']');
    json_number(out, "short_shards", count);
}

static const char *name_of(const struct look *look, uint16_t member)
{
    return member == MEMBER_NONE ? "" : look->topology->members[member].name;
}

static void moves_json(struct look *look, struct buffer *out)
{
    struct move *moves;
    uint32_t count = 0;

    if (look->topology)
        count = moves_list(look->topology, look->here, &look->arena, &moves);
    json_open(out, "moves", '[');
    for (uint32_t i = 0; i < count; i++) {
        json_open(out, NULL, '{');
        json_text(out, "kind", move_names[moves[i].kind]);
        json_text(out, "from", name_of(look, moves[i].from));
        json_text(out, "to", name_of(look, moves[i].to));
        json_number(out, "copies", moves[i].copies);
        json_text(out, "waits_for", name_of(look, moves[i].away));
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
    for (uint32_t shard = 0; topology && shard < topology->shards; shard++) {
        json_open(out, NULL, '[');
        for (uint32_t rank = 0; rank < topology->replicas; rank++)
            element(out, topology_owners(topology, shard)[rank]);
        json_close(out, ']');
    }
    json_close(out, ']');
    json_open(out, "heirs", '[');
    for (uint32_t i = 0; topology && i < topology->handover_count; i++)
        pair(out, topology->handovers[i].place / topology->replicas, topology->handovers[i].heir);
    for (uint32_t shard = 0; topology && shard < topology->shards; shard++)
        pair(out, shard, topology_newcomer(topology, shard));
    json_close(out, ']');
}

// ---- all of it ----------------------------------------------------------------------------------

static void state_json(struct look *look, struct buffer *out)
{
    const struct topology *topology = look->topology;

    json_open(out, NULL, '{');
    json_text(out, "node", look->self ? look->self->member.name : "");
    json_id(out, "cluster", topology ? topology->cluster : 0);
    json_number(out, "epoch", topology ? topology->epoch : 0);
    json_id(out, "digest", look->self ? look->self->digest : 0);
    json_number(out, "shards", topology ? topology->shards : 0);
    json_number(out, "replicas", topology ? topology->replicas : 0);
    json_bool(out, "degraded", look->degraded);
    short_json(look, out);
    moves_json(look, out);
    if (topology && topology->regions.count)
        regions_json(look, out);
    json_open(out, "members", '[');
    for (uint32_t i = 0; i < look->reply->member_count; i++)
        member_json(look, i, out);
    json_close(out, ']');
}

void overview_write(const struct reply *topology, const struct overview_rows *rows,
                    struct overview *out)
{
    struct look look;
    uint64_t digest;

    look_begin(topology, rows, &look);
    out->state.size = 0;
    state_json(&look, &out->state);
    digest = look.self ? look.self->digest : 0;
    if (!out->record.size || digest != out->digest) {
        out->record.size = 0;
        record_json(look.topology, &out->record);
    }
    out->digest = digest;
    arena_done(&look.arena);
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
