// SPDX-License-Identifier: Apache-2.0
// cluster can-stop: whether every shard keeps a quorum of caught-up replicas without some nodes.
//
// Under constant writes, replicas are never equal. The command therefore takes a watermark for
// each shard, the join of the clocks of all its replicas, and a replica is caught up once its clock
// covers that. Watermarks expire after a few polls, so a replica that stays behind never passes.
#include "base/err.h"
#include "base/plural.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_survey.h"
#include "client/cli/cluster/cli_verify.h"

#include <uv.h>

enum { POLL_MS = 500, WATERMARK_POLLS = 6, WAIT_MS_MAX = 24 * 3600 * 1000 };

static struct stop_options {
    const char *zones[MEMBERS_MAX];
    uint32_t zone_count;
    uint32_t wait_ms;
} options;

static int add_zone(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct stop_options *given = into;

    (void)row;
    if (given->zone_count == MEMBERS_MAX)
        return option_refuse(why, "give at most %d zones", MEMBERS_MAX);
    given->zones[given->zone_count++] = text;
    return 0;
}

static const struct option_row rows[] = {
    {"zone", "NAME", "Ask about all nodes of this zone; repeatable", .read = add_zone,
     .repeat = OPTION_EACH},
    {"wait", "TIME", "Keep trying for this long", option_time,
     OPTION_AT(struct stop_options, wait_ms), NULL, 0, WAIT_MS_MAX, .repeat = OPTION_LAST},
    {0},
};

const struct option_table cluster_can_stop_table = {.rows = rows, .into = &options};

struct stop_check {
    struct cli *cli;
    struct verify replicas;
    struct arena arena;       // of the watermarks
    struct clock *watermarks; // by shard
    uint32_t shards;          // 0: new watermarks are due
    // The result of the last poll.
    uint32_t short_shards;
    bool may_catch_up;     // an owner of such a shard only lacks writes
    struct buffer reasons; // lines
    struct buffer warning; // about flapping members
};

// A member of the report during one poll.
struct stop_member {
    bool stops;
    const char *obstacle; // why its replica of a short shard does not count; NULL: none
    uint64_t missing;     // writes that it lacks in short shards
};

// A node's name stands for all its processes. Returns whether any member matches.
static bool members_select(const struct cluster_report *report, const char *name, bool is_zone,
                           struct stop_member *members)
{
    bool found = false;

    for (uint32_t i = 0; i < report->count; i++) {
        const struct cluster_member *member = &report->members[i];

        if (is_zone ? *name && strcmp(member->view.member.zone, name) == 0
                    : strcmp(cluster_member_name(member), name) == 0 ||
                          strcmp(cluster_member_name(member->first), name) == 0)
            found = members[i].stops = true;
    }
    if (!found)
        complain("cluster can-stop: there is no %s named '%s': see quorate cluster status",
                 is_zone ? "zone" : "node", name);
    return found;
}

// Fallback nodes and the nodes that are to stop contribute too: they may have acknowledged writes.
static void watermarks_take(struct stop_check *check, const struct cluster_report *report)
{
    arena_reset(&check->arena);
    check->shards = check->replicas.shards;
    check->watermarks = arena_new(&check->arena, check->shards * sizeof *check->watermarks);
    for (uint32_t shard = 0; shard < check->shards; shard++) {
        const struct shard_copies *copies = &check->replicas.table[shard];

        check->watermarks[shard] = clock_in(&check->arena);
        for (uint32_t i = 0; i < copies->count; i++) {
            const struct copy *copy = &copies->copies[i];
            const struct cluster_member *holder =
                cluster_report_find(report, check->replicas.holders[copy->holder].id);

            if (!holder || holder->is_expected)
                clock_join(&check->watermarks[shard], &copy->clock);
        }
    }
}

static const struct copy *copy_find(const struct verify *replicas, uint32_t shard, uint64_t id)
{
    for (uint32_t i = 0; i < replicas->table[shard].count; i++) {
        const struct copy *copy = &replicas->table[shard].copies[i];

        if (replicas->holders[copy->holder].id == id)
            return copy;
    }
    return NULL;
}

// NULL if the replica serves requests.
static const char *obstacle_of(const struct cluster_member *member, const struct copy *copy)
{
    if (!member->is_expected)
        return "was removed, and its replicas have not been rebuilt yet";
    if (member->err)
        return "is down";
    if (*member->trouble && !member->is_only_flaky)
        return "is unhealthy";
    if (!copy)
        return "did not report its replicas";
    return copy->owner && copy->complete && !copy->unknown ? NULL : "has incomplete replicas";
}

static uint64_t missing_count(const struct clock *clock, const struct clock *watermark,
                              struct arena *arena)
{
    struct clock missing = clock_in(arena);

    if (clock_covers(clock, watermark))
        return 0;
    clock_copy(&missing, watermark);
    clock_subtract(&missing, clock);
    return clock_size(&missing);
}

// Returns false if the shard would be short even with all other owners caught up.
static bool shard_check(struct stop_check *check, const struct cluster_report *report,
                        uint32_t shard, struct stop_member *members)
{
    const uint16_t *owners = topology_owners(report->topology, shard);
    uint32_t replicas = report->topology->replicas, staying = 0, caught_up = 0;
    struct stop_member found[REPLICAS_MAX] = {0};

    for (uint32_t rank = 0; rank < replicas; rank++) {
        const struct cluster_member *owner = &report->members[owners[rank]];
        const struct copy *copy = copy_find(&check->replicas, shard, owner->view.member.id);

        if (members[owners[rank]].stops)
            continue;
        found[rank].obstacle = obstacle_of(owner, copy);
        if (!found[rank].obstacle)
            found[rank].missing =
                missing_count(&copy->clock, &check->watermarks[shard], report->arena);
        staying += 1;
        caught_up += !found[rank].obstacle && !found[rank].missing;
    }
    if (!owners_are_short(caught_up, replicas))
        return true;
    check->short_shards += 1;
    if (owners_are_short(staying, replicas))
        return false;
    for (uint32_t rank = 0; rank < replicas; rank++) {
        members[owners[rank]].missing += found[rank].missing;
        if (found[rank].obstacle)
            members[owners[rank]].obstacle = found[rank].obstacle;
    }
    return true;
}

static void shards_check(struct stop_check *check, const struct cluster_report *report,
                         struct stop_member *members)
{
    const char *flapping = diagnosis_flapping(&report->diagnosis);
    struct buffer *out = &check->reasons;
    uint32_t too_few = 0;
    bool is_network = false;

    if (check->shards != check->replicas.shards)
        watermarks_take(check, report);
    for (uint32_t shard = 0; shard < report->topology->shards; shard++)
        too_few += !shard_check(check, report, shard, members);
    if (too_few)
        buffer_add_format(out, "a quorum is %u of %s, and fewer would remain for %s\n",
                          report->topology->replicas / 2 + 1,
                          count_of(report->topology->replicas, "replica").text,
                          count_of(too_few, "shard").text);
    for (uint32_t i = 0; i < report->count; i++) {
        const struct cluster_member *member = report->sorted[i];
        const struct stop_member *found = &members[member - report->members];
        const char *name = cluster_member_name(member);

        if (found->obstacle)
            buffer_add_format(out, "%s %s%s%s\n", name, found->obstacle,
                              *member->trouble ? ": " : "", member->trouble);
        else if (found->missing)
            buffer_add_format(out, "%s is catching up and lacks %s\n", name,
                              count_of(found->missing, "write").text);
        if (!check->short_shards && member->is_only_flaky && !found->stops)
            complain("cluster can-stop: warning: %s has an unreliable network, so requests that "
                     "need it can be slow or fail",
                     name);
        check->may_catch_up |= found->missing > 0;
        is_network |= found->obstacle && member->is_cut_off;
    }
    if (flapping)
        buffer_add_format(&check->warning, "%s", flapping);
    if (is_network)
        buffer_add_format(out, "%s\n", diagnosis_describe(&report->diagnosis).summary);
}

// Returns 0 if there is a result, or else the exit code for a failure that it has printed.
static int check_poll(struct stop_check *check)
{
    struct survey survey;
    struct stop_member *members;
    bool found = true;
    int code = survey_members(check->replicas.client, METHOD_STATUS, false, &survey);

    check->short_shards = 0;
    check->reasons.size = check->warning.size = 0;
    check->may_catch_up = false;
    if (code)
        return code;
    members = arena_new(&survey.arena, survey.report.count * sizeof *members);
    for (uint32_t i = 0; i < options.zone_count; i++)
        found &= members_select(&survey.report, options.zones[i], true, members);
    for (int i = 0; i < check->cli->argument_count; i++)
        found &= members_select(&survey.report, check->cli->arguments[i], false, members);
    code = found ? verify_look(&check->replicas) : err_exit(ERR_INVALID);
    if (!code && check->replicas.shards != survey.report.topology->shards) {
        complain("cluster can-stop: the number of shards has just changed: try again");
        code = err_exit(ERR_UNAVAILABLE);
    }
    if (!code)
        shards_check(check, &survey.report, members);
    verify_forget(&check->replicas);
    cli_survey_done(&survey);
    return code;
}

static bool is_transient(int code)
{
    return code == err_exit(ERR_UNAVAILABLE) || code == err_exit(ERR_TIMEOUT) ||
           code == err_exit(ERR_CONNECT);
}

static int check_run(struct stop_check *check)
{
    uint64_t deadline_ms = uv_hrtime() / 1000000 + options.wait_ms;

    for (uint32_t polls = 1;; polls++) {
        int code = check_poll(check);
        // Even without --wait, the writes in flight get the life of one watermark to arrive.
        bool has_time =
            uv_hrtime() / 1000000 < deadline_ms || (check->may_catch_up && polls < WATERMARK_POLLS);

        if (!has_time || (code ? !is_transient(code) : !check->short_shards))
            return code;
        if (polls % WATERMARK_POLLS == 0 || !check->may_catch_up)
            check->shards = 0;
        cli_pause(code ? 4 * POLL_MS : POLL_MS);
    }
}

static void result_show(const struct stop_check *check, const char *reasons)
{
    struct output *output = &check->cli->output;
    struct buffer json = {0};

    if (check->cli->format == FORMAT_JSON) {
        json_open(&json, NULL, '{');
        json_bool(&json, "can_stop", !check->short_shards);
        json_number(&json, "short_shards", check->short_shards);
        json_lines(&json, "reasons", reasons);
        output_object(output, &json);
    } else if (check->short_shards) {
        output_painted(output, COLOUR_RED, "no: ");
        output_format(output, "%u of %s would lack a quorum of caught-up replicas\n",
                      check->short_shards, count_of(check->shards, "shard").text);
        output_labelled(output, "reason", reasons);
    } else {
        output_painted(output, COLOUR_GREEN, "yes: ");
        output_format(output, "every shard keeps a quorum of caught-up replicas\n");
    }
}

int command_cluster_can_stop(struct cli *cli)
{
    struct stop_check check = {.cli = cli, .replicas = {.cli = cli, .command = "cluster can-stop"}};
    int code;

    if (!cli->argument_count && !options.zone_count) {
        complain("cluster can-stop: name the nodes that are to stop, or give --zone");
        return err_exit(ERR_INVALID);
    }
    check.replicas.client = survey_client_open(cli);
    code = check_run(&check);
    buffer_add_u8(&check.reasons, 0);
    if (check.warning.size)
        complain("cluster can-stop: warning: %.*s", (int)check.warning.size,
                 (const char *)check.warning.data);
    if (!code)
        result_show(&check, (const char *)check.reasons.data);
    quorate_close(check.replicas.client);
    buffer_done(&check.reasons);
    buffer_done(&check.warning);
    arena_done(&check.arena);
    return check.short_shards ? err_exit(ERR_UNAVAILABLE) : code;
}
