// SPDX-License-Identifier: Apache-2.0
// cluster init, ping.
#include "base/err.h"
#include "base/plural.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_password.h"
#include "client/cli/cli_suggest.h"
#include "client/cli/cluster/cli_nodes.h"
#include "client/cli/security/cli_user.h"
#include "client/lib/api.h"
#include "net/secret.h"
#include "node/data/planner/copysets.h"
#include "node/data/region.h"

#include <inttypes.h>
#include <uv.h>

// ---- init ---------------------------------------------------------------------------------------

static struct init_options {
    struct quorate_cluster_options cluster;
    const char *region_counts; // NULL: --replicas is a number
    const char *admin;         // NULL: not given
    uint32_t partners;
    bool if_absent;
} init;

#define AT(field) OPTION_AT(struct init_options, field)

static int read_replicas(const struct option_row *row, void *into, const char *text,
                         struct buffer *why)
{
    const struct option_row number = {.size = sizeof(uint32_t), .min = row->min, .max = row->max};
    struct init_options *options = into;
    struct regions regions;
    const char *wrong = regions_read(slice_of_text(text), &regions);

    options->region_counts = strchr(text, '=') ? text : NULL;
    if (!options->region_counts)
        return option_number(&number, &options->cluster.replicas, text, why);
    return wrong ? option_refuse(why, "%s", wrong) : 0;
}

static const struct option_row init_rows[] = {
    {"nodes", "COUNT", "Exact number of nodes in the new cluster", option_number, AT(cluster.nodes),
     NULL, 1, MEMBERS_MAX, .repeat = OPTION_LAST},
    {"shards", "COUNT", "Number of shards, a power of two (256)", option_number, AT(cluster.shards),
     NULL, 1, SHARDS_MAX, .repeat = OPTION_LAST},
    {"replicas", "COUNT", "Replication factor (3), or a count for each region: eu=3,us=3,ap=1",
     .read = read_replicas, .min = 1, .max = REPLICAS_MAX, .repeat = OPTION_LAST},
    {"partners", "COUNT", "Let each node share shards with at most this many others (no limit)",
     option_number, AT(partners), NULL, 0, PARTNERS_MAX, .repeat = OPTION_LAST},
    {"admin", "NAME", "Create this user with full permissions, for when access control is on",
     option_text, AT(admin), .repeat = OPTION_ONCE},
    {"if-absent", NULL, "Succeed if the node already belongs to a cluster", option_on,
     AT(if_absent)},
    {0},
};

const struct option_table cluster_init_table = {.rows = init_rows, .into = &init};

// The study does not cover regions.
static void partners_advise(const struct quorate_topology *topology)
{
    uint32_t partners = copysets_advice(init.cluster.nodes, topology->replicas);

    if (partners && !init.partners && !init.region_counts)
        complain("cluster init: at this size, copysets make data loss rarer and writes cheaper, "
                 "but joins move more data; to use them, run: %s %" PRIu32,
                 suggest_command("cluster plan partners"), partners);
}

static void init_shown(struct cli *cli, const struct quorate_topology *topology, bool is_new)
{
    uint32_t nodes =
        is_new ? init.cluster.nodes : nodes_count(topology->members, topology->member_count, true);
    struct buffer json = {0};

    if (!is_new)
        complain("cluster init: the cluster already exists; its topology was not changed");
    else
        partners_advise(topology);
    if (cli->format == FORMAT_JSON) {
        json_open(&json, NULL, '{');
        json_id(&json, "cluster", topology->cluster);
        json_number(&json, "epoch", topology->epoch);
        json_number(&json, "nodes", nodes);
        json_number(&json, "shards", topology->shards);
        json_number(&json, "replicas", topology->replicas);
        json_number(&json, "shared_hosts", topology->shared_hosts);
        output_object(&cli->output, &json);
        return;
    }
    output_format(&cli->output, "cluster %016" PRIx64 ": %s, %s, %s of each, epoch %" PRIu64 "\n",
                  topology->cluster, count_of(nodes, "node").text,
                  count_of(topology->shards, "shard").text,
                  count_of(topology->replicas, "replica").text, topology->epoch);
    if (topology->shared_hosts)
        output_format(
            &cli->output,
            "note: %u shards have two replicas on one host: there are fewer hosts than replicas\n",
            topology->shared_hosts);
}

// Nodes that have just started need a moment to see and connect to each other.
static int init_request(struct quorate_client *client, struct quorate_result **result)
{
    enum { WAIT_MS_DEFAULT = 3000, RETRY_MS = 100 };
    uint64_t wait_ms = init.cluster.timeout_ms ? init.cluster.timeout_ms : WAIT_MS_DEFAULT;
    uint64_t end_ns = uv_hrtime() + wait_ms * 1000000;
    struct ask ask = ask_cluster_init(&init.cluster, init.region_counts);

    ask.request.init.partners = init.partners;
    for (;;) {
        int err = ask_wait(client, ask, result);

        if (err != ERR_PRECONDITION || uv_hrtime() >= end_ns)
            return err;
        quorate_result_free(*result);
        uv_sleep(RETRY_MS);
    }
}

int command_cluster_init(struct cli *cli)
{
    struct buffer password = {0};
    struct quorate_client *client;
    struct quorate_result *result;
    bool is_new;
    int code = 0;

    if (init.cluster.nodes == 0) {
        complain("cluster init: give --nodes COUNT, the number of nodes in the new cluster");
        return err_exit(ERR_INVALID);
    }
    if (init.admin && !password_new(init.admin, &password))
        return err_exit(ERR_INVALID);
    init.cluster.timeout_ms = cli->timeout_ms;
    client = cli_open(cli);
    is_new = init_request(client, &result) == 0;
    if (init.if_absent && result->err == ERR_CLUSTER_EXISTS) {
        quorate_result_free(result);
        (void)quorate_topology(client, &result);
    }
    if (result->err)
        code = complain_result(result);
    else
        init_shown(cli, result->topology, is_new);
    quorate_result_free(result);
    if (!code && init.admin)
        code = user_make_admin(client, init.admin, buffer_slice(&password), init.if_absent);
    secret_forget(&password);
    quorate_close(client);
    return code;
}

// ---- ping ---------------------------------------------------------------------------------------

static void ping_shown(struct cli *cli, const struct quorate_result *result)
{
    struct buffer json = {0};

    if (cli->format != FORMAT_JSON) {
        output_format(&cli->output, "%s  %s  %" PRIu64 ".%02u ms  %s\n", result->address,
                      result->status->name, result->elapsed_us / 1000,
                      (unsigned)(result->elapsed_us % 1000 / 10), result->status->build);
        return;
    }
    json_open(&json, NULL, '{');
    json_text(&json, "address", result->address);
    json_text(&json, "name", result->status->name);
    json_id(&json, "id", result->status->id);
    json_id(&json, "cluster", result->status->cluster);
    json_number(&json, "epoch", result->status->epoch);
    json_text(&json, "build", result->status->build);
    json_number(&json, "elapsed_us", result->elapsed_us);
    output_object(&cli->output, &json);
}

// Each endpoint in turn; the exit code is that of the first failure.
int command_ping(struct cli *cli)
{
    struct quorate_client *client = cli_open(cli);
    char *rest = (char *)cli->endpoints.data;
    struct quorate_result *result;
    char *address;
    int code = 0;

    while ((address = strsep(&rest, ", \t\n"))) {
        if (!*address)
            continue;
        if (quorate_ping(client, address, cli->timeout_ms, &result)) {
            int failed = complain_result(result);

            code = code ? code : failed;
        } else {
            ping_shown(cli, result);
        }
        quorate_result_free(result);
    }
    quorate_close(client);
    return code;
}
