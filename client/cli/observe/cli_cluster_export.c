// SPDX-License-Identifier: Apache-2.0
// cluster export: the topology, round-trip times and load of a cluster, for quorate-sim forecast.
// Hot keys appear as hashes, so that the file has no user data.
#include "base/json.h"
#include "base/text.h"
#include "client/cli/cli_reports.h"
#include "client/cli/observe/cli_observe.h"
#include "client/quorate_plan.h"
#include "node/data/standing.h"

#include <inttypes.h>

enum { HOT_KEYS_MAX = 1000 };

struct sources {
    struct survey loads, statuses;
    struct quorate_result *members, *plan;
};

static void rates_add(struct buffer *out, struct rate rate)
{
    buffer_add_format(out, "[%.3f,%.3f]", rate.reads, rate.writes);
}

static void round_trips_add(const struct sources *sources, uint64_t id, struct buffer *out)
{
    const struct topology *topology = sources->loads.report.topology;
    int asked = topology_member(sources->statuses.report.topology, id);
    uint64_t us[MEMBERS_MAX] = {0};
    struct round_trip trip;
    struct slice lines = {0};

    if (asked >= 0 && survey_reply(&sources->statuses, (uint32_t)asked))
        lines = slice_of_text(sources->statuses.results[asked]->status->round_trips);
    while (round_trip_next(&lines, &trip)) {
        int peer = topology_member(topology, trip.peer);

        if (peer >= 0)
            us[peer] = trip.us;
    }
    json_open(out, "round_trip_us", '[');
    for (uint32_t i = 0; i < topology->member_count; i++)
        buffer_add_format(out, "%s%" PRIu64, i ? "," : "", us[i]);
    json_close(out, ']');
}

static void members_add(const struct sources *sources, const struct top *top, struct buffer *out)
{
    json_open(out, "members", '[');
    for (uint32_t i = 0; i < top->topology->member_count; i++) {
        json_open_line(out);
        json_text(out, "name", top->topology->members[i].name);
        json_name(out, "received_per_s");
        buffer_add_format(out, "%.3f", top->members[i].received);
        round_trips_add(sources, top->topology->members[i].id, out);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void candidates_add(const struct quorate_topology *topology, struct buffer *out)
{
    json_open(out, "candidates", '[');
    for (size_t i = 0; i < topology->member_count; i++) {
        const struct quorate_member *member = &topology->members[i];

        if (member->owner || strcmp(member->state, "alive") != 0)
            continue;
        json_open_line(out);
        json_id(out, "id", member->id);
        json_text(out, "name", member->name);
        json_text(out, "region", topology->member_regions[i]);
        json_text(out, "zone", member->zone);
        json_text(out, "host", member->host);
        json_number(out, "weight", member->weight);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void hot_keys_add(const struct top *top, struct buffer *out)
{
    const struct top_list *keys = &top->lists[HOT_KEYS];
    uint64_t hash;

    json_open(out, "hot_keys", '[');
    for (const struct top_item *item = keys->items;
         item < keys->items + keys->count && item < keys->items + HOT_KEYS_MAX; item++) {
        if (!top_key_hash(top, item, &hash))
            continue;
        json_open_line(out);
        json_id(out, "hash", hash);
        json_name(out, "rates");
        rates_add(out, item->rate);
        json_close(out, '}');
    }
    json_close(out, ']');
}

// The export has the topology without its extension.
static void export_topology_add(const struct topology *topology, struct buffer *out)
{
    struct topology plain = *topology;
    struct buffer bytes = {0};

    plain.finalized = plain.pin_count = plain.partners = 0;
    plain.loads = NULL;
    topology_encode(&plain, &bytes);
    if (topology->partners)
        json_number(out, "partners", topology->partners);
    buffer_add_format(out, ",\n\"topology\":\"");
    text_add_base64(out, buffer_slice(&bytes));
    bytes.size = 0;
    if (topology->finalized)
        topology_encode_extension(topology, &bytes);
    buffer_add_format(out, "\",\n\"extension\":\"");
    text_add_base64(out, buffer_slice(&bytes));
    buffer_add_format(out, "\"}\n");
    buffer_done(&bytes);
}

static void export_write(const struct sources *sources, struct buffer *out)
{
    struct arena arena = {0};
    struct top top;

    reports_top(&sources->loads, &arena, &top);
    json_open(out, NULL, '{');
    json_text(out, "format", "quorate-cluster-export");
    json_number(out, "version", 1);
    json_number(out, "window_ms", top.window_ms);
    json_number(out, "requests", top.requests);
    json_text(out, "staged", sources->plan->plan->steps);
    members_add(sources, &top, out);
    candidates_add(sources->members->topology, out);
    hot_keys_add(&top, out);
    json_open(out, "shard_rates", '[');
    for (uint32_t shard = 0; shard < top.topology->shards; shard++) {
        json_comma(out);
        rates_add(out, top.shard_rates[shard]);
    }
    json_close(out, ']');
    export_topology_add(top.topology, out);
    arena_done(&arena);
}

static int export_show(struct cli *cli, struct quorate_client *client, struct sources *sources)
{
    int code;

    if (quorate_topology(client, &sources->members))
        return complain_result(sources->members);
    if (quorate_plan_show(client, &sources->plan))
        return complain_result(sources->plan);
    code = reports_ask(client, METHOD_STATUS, false, &sources->statuses);
    if (code)
        return code;
    export_write(sources, &cli->output.buffer);
    code = reports_complain(&sources->loads, "the requests that it received are not included");
    cli_survey_done(&sources->statuses);
    return code;
}

int command_cluster_export(struct cli *cli)
{
    struct quorate_client *client = cli_open(cli);
    struct sources sources = {0};
    int code = reports_ask(client, METHOD_TOP, false, &sources.loads);

    if (!code) {
        code = export_show(cli, client, &sources);
        cli_survey_done(&sources.loads);
    }
    quorate_result_free(sources.members);
    quorate_result_free(sources.plan);
    quorate_close(client);
    return code;
}
