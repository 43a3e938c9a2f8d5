// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_survey.h"

#include "base/check.h"
#include "base/err.h"
#include "client/lib/api.h"
#include "node/data/planner/labels.h"
#include "node/data/process.h"

#include <stdlib.h>
#include <uv.h>

// Each node makes a slow hash of a password before it answers for the first time.
enum { STATUS_WAIT_MS = 1000, LOGIN_WAIT_MS = 3000, STATUS_TRIES = 3 };

static void row_answered(void *data, const struct quorate_result *result)
{
    struct row *row = data;

    row->err = result->err;
    if ((result->err == ERR_DENIED || result->err == ERR_WRONG_CLUSTER) && !row->survey->err) {
        row->survey->err = result->err;
        row->survey->code = complain_result(result);
    }
    if (!result->err)
        row->status = *result->status;
    row->status.name = row->status.build = row->status.durability = "";
    row->status.waits_for =
        arena_text(&row->survey->arena, "%s", row->err ? "" : row->status.waits_for);
    row->status.links_why =
        arena_text(&row->survey->arena, "%s", row->err ? "" : row->status.links_why);
    row->status.region_lags =
        arena_text(&row->survey->arena, "%s", row->err ? "" : row->status.region_lags);
    row->status.round_trips =
        arena_text(&row->survey->arena, "%s", row->err ? "" : row->status.round_trips);
    if (--row->survey->waiting == 0)
        quorate_close(row->survey->client);
}

static void row_ask(struct row *row)
{
    struct survey *survey = row->survey;

    (void)ask_start(survey->client, ask_member(METHOD_STATUS, row->member.id, 0),
                    quorate_done(row_answered, row));
}

static const struct quorate_share *share_find(const struct quorate_record *record, uint64_t id)
{
    for (size_t i = 0; record && i < record->member_count; i++) {
        if (record->members[i].id == id)
            return &record->members[i];
    }
    return NULL;
}

// Gossip reports what a node was started with; replicas are placed by the record.
static void row_take_share(struct row *row, const struct quorate_share *share, const char *region)
{
    struct quorate_member *member = &row->member;
    struct labels configured = {member->id,   member->name,   member->zone,
                                member->host, member->weight, row->region};
    struct labels recorded = {share->id,   share->name,   share->zone,
                              share->host, share->weight, region};
    struct buffer text = {0};

    if (strcmp(share->role, "member") == 0 && labels_explain(&configured, &recorded, &text))
        row->not_in_effect =
            arena_text(&row->survey->arena, "%.*s", (int)text.size, (const char *)text.data);
    buffer_done(&text);
    row->region = region;
    member->zone = share->zone;
    member->host = share->host;
    member->weight = share->weight;
    row->removed = strcmp(share->role, "dead") == 0;
    row->leaving = strcmp(share->role, "leaving") == 0;
}

size_t copies_moving(const struct quorate_record *record)
{
    uint32_t more = record->copies > record->replicas ? record->copies - record->replicas
                                                      : record->replicas - record->copies;
    size_t moving = record->move_count + (size_t)more * record->shards;

    for (uint32_t shard = 0; record->rows && shard < record->shards; shard++)
        moving -= record->rows[shard].ready;
    return moving;
}

// What is looked at when all have answered.
static void record_keep(struct survey *survey, const struct quorate_record *from)
{
    size_t places = from ? (size_t)from->shards * from->replicas : 0;
    struct quorate_share *members;
    struct quorate_region *regions;
    uint16_t *owners;

    if (!from)
        return;
    members = arena_new(&survey->arena, from->member_count * sizeof *members);
    for (size_t i = 0; i < from->member_count; i++)
        members[i].id = from->members[i].id;
    regions = arena_new(&survey->arena, from->region_count * sizeof *regions);
    for (size_t i = 0; i < from->region_count; i++) {
        regions[i] = from->regions[i];
        regions[i].name = arena_text(&survey->arena, "%s", regions[i].name);
    }
    owners = arena_new(&survey->arena, places * sizeof *owners);
    (void)memcpy(owners, from->owners, places * sizeof *owners);
    survey->record = (struct quorate_record){.epoch = from->epoch,
                                             .shards = from->shards,
                                             .replicas = from->replicas,
                                             .copies = from->copies,
                                             .members = members,
                                             .member_count = from->member_count,
                                             .owners = owners,
                                             .regions = regions,
                                             .region_count = from->region_count};
}

static void rows_fill(struct survey *survey, const struct quorate_topology *topology)
{
    survey->rows = memory_new((topology->member_count + 1) * sizeof *survey->rows);
    for (size_t i = 0; i < topology->member_count; i++) {
        const struct quorate_share *share = share_find(topology->record, topology->members[i].id);
        struct row *row = &survey->rows[i];

        row->survey = survey;
        row->member = topology->members[i];
        row->not_in_effect = "";
        row->region = topology->member_regions[i];
        if (share)
            row_take_share(row, share,
                           topology->record->member_regions[share - topology->record->members]);
        row->region = arena_text(&survey->arena, "%s", row->region);
        row->member.name = arena_text(&survey->arena, "%s", row->member.name);
        row->member.zone = arena_text(&survey->arena, "%s", row->member.zone);
        row->member.host = arena_text(&survey->arena, "%s", row->member.host);
        row->member.client_address = arena_text(&survey->arena, "%s", row->member.client_address);
        row->err = ERR_CONNECT;
    }
}

static int row_order(const void *a, const void *b)
{
    const struct row *left = a, *right = b;
    int order = strcmp(left->region, right->region);

    return order ? order : strverscmp(left->member.name, right->member.name);
}

// The rows are sorted, so a node's first process precedes its others.
static void rows_group(struct survey *survey)
{
    for (size_t i = 0; i < survey->topology.member_count; i++) {
        struct row *row = &survey->rows[i];

        row->first = row;
        for (const struct row *first = survey->rows; first < row; first++) {
            if (first->first == first && process_number(first->member.name, row->member.name) > 1 &&
                strcmp(first->member.host, row->member.host) == 0)
                row->first = first;
        }
    }
}

static void topology_answered(void *data, const struct quorate_result *result)
{
    struct survey *survey = data;

    survey->err = result->err;
    if (result->err == ERR_TIMEOUT && ++survey->tries < STATUS_TRIES) {
        // The client now prefers others to the node that did not answer.
        quorate_topology_start(survey->client, quorate_done(topology_answered, survey));
        return;
    }
    if (result->err) {
        survey->code = complain_result(result);
        quorate_close(survey->client);
        return;
    }
    survey->topology = *result->topology;
    survey->topology.members = NULL;
    survey->topology.record = NULL;
    record_keep(survey, result->topology->record);
    survey->topology.shards = survey->record.shards;
    survey->moving = result->topology->record ? copies_moving(result->topology->record) : 0;
    rows_fill(survey, result->topology);
    qsort(survey->rows, survey->topology.member_count, sizeof *survey->rows, row_order);
    rows_group(survey);
    survey->waiting = (uint32_t)survey->topology.member_count;
    for (size_t i = 0; i < survey->topology.member_count; i++)
        row_ask(&survey->rows[i]);
    if (survey->waiting == 0)
        quorate_close(survey->client);
}

static void links_judge(struct survey *survey)
{
    size_t count = survey->topology.member_count;
    struct reach *reaches = arena_new(&survey->arena, count * sizeof *reaches);

    for (size_t i = 0; i < count; i++) {
        const struct row *row = &survey->rows[i];

        reaches[i] = (struct reach){.id = row->member.id,
                                    .answers = row->member.owner && !row->removed && !row->err,
                                    .links_why = slice_of_text(row->status.links_why)};
    }
    reach_judge(reaches, count);
    for (size_t i = 0; i < count; i++)
        survey->rows[i].reach = reaches[i];
}

int cli_survey(struct cli *cli, struct survey *survey)
{
    uint32_t timeout_ms = cli->timeout_ms;
    uv_loop_t loop;

    *survey = (struct survey){.cli = cli};
    if (cli->timeout_ms == 0)
        cli->timeout_ms = cli->user ? LOGIN_WAIT_MS : STATUS_WAIT_MS;
    check(uv_loop_init(&loop) == 0);
    survey->client = cli_attach(cli, &loop);
    quorate_topology_start(survey->client, quorate_done(topology_answered, survey));
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    check(uv_loop_close(&loop) == 0);
    cli->timeout_ms = timeout_ms;
    if (survey->err)
        cli_survey_done(survey);
    else
        links_judge(survey);
    return survey->err ? survey->code : 0;
}

void cli_survey_done(struct survey *survey)
{
    arena_done(&survey->arena);
    free(survey->rows);
}

const struct row *survey_find(const struct survey *survey, uint64_t id)
{
    for (size_t i = 0; i < survey->topology.member_count; i++) {
        if (survey->rows[i].member.id == id)
            return &survey->rows[i];
    }
    return NULL;
}

uint32_t survey_short_shards(const struct survey *survey)
{
    const struct quorate_record *record = &survey->record;
    bool *here = memory_new(record->member_count + 1);
    uint32_t count = 0;

    for (size_t i = 0; i < record->member_count; i++) {
        const struct row *row = survey_find(survey, record->members[i].id);

        here[i] = row && row->reach.answers && !(row->reach.isolated && record->replicas > 1);
    }
    for (uint32_t shard = 0; shard < record->shards; shard++) {
        const uint16_t *owners = &record->owners[(size_t)shard * record->replicas];
        uint32_t there = 0;

        for (uint32_t rank = 0; rank < record->replicas; rank++)
            there += here[owners[rank]];
        count += owners_are_short(there, record->replicas);
    }
    free(here);
    return count;
}
