// SPDX-License-Identifier: Apache-2.0
// compact: the nodes at the endpoints, one process after the other. A node answers at once and
// works on; it is asked again until it has ended. Of a node that is lost sight of nobody knows
// whether it has ended: then the others are left alone, so that two never compact at once.
#include "base/backoff.h"
#include "base/err.h"
#include "base/text.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_json.h"
#include "node/data/process.h"

enum {
    POLL_MS_MIN = 20,
    POLL_MS_MAX = 500,
    SILENCES_MAX = 5, // answers that may be missing in a row
};

static void compaction_json(struct cli *cli, const char *address,
                            const struct quorate_compaction *compaction)
{
    struct buffer json = {0};

    json_open(&json, NULL, '{');
    json_text(&json, "address", address);
    json_text(&json, "state", compaction->err ? "failed" : "done");
    json_text(&json, "error", compaction->err ? err_code(compaction->err) : "");
    json_text(&json, "message", compaction->message);
    json_number(&json, "bytes_before", compaction->bytes_before);
    json_number(&json, "bytes_after", compaction->bytes_after);
    json_number(&json, "elapsed_ms", compaction->elapsed_ms);
    output_object(&cli->output, &json);
}

static void compaction_text(struct cli *cli, const char *address,
                            const struct quorate_compaction *compaction)
{
    struct output *output = &cli->output;

    output_format(output, "%s  ", address);
    text_add_bytes(&output->buffer, compaction->bytes_before);
    output_format(output, " before, ");
    text_add_bytes(&output->buffer, compaction->bytes_after);
    output_format(output, " after, %.1f s\n", (double)compaction->elapsed_ms / 1000);
}

static int ended(struct cli *cli, const char *address, const struct quorate_compaction *compaction)
{
    if (cli->format == FORMAT_JSON)
        compaction_json(cli, address, compaction);
    else if (!compaction->err)
        compaction_text(cli, address, compaction);
    if (compaction->err)
        complain("%s: %s", address, compaction->message);
    return compaction->err ? err_exit(compaction->err) : 0;
}

// Asks until the node has ended; false: it was lost sight of, and *out_code says how.
static bool await(struct cli *cli, struct quorate_client *client, const char *address,
                  int *out_code)
{
    struct quorate_result *result = NULL;
    uint32_t wait_ms = POLL_MS_MIN;
    bool running = true;
    bool lost = false;
    int silences = 0;

    while (running && !lost) {
        cli_pause(wait_ms);
        wait_ms = (uint32_t)backoff_double(wait_ms, POLL_MS_MIN, POLL_MS_MAX);
        quorate_result_free(result);
        silences =
            quorate_compact(client, address, false, cli->timeout_ms, &result) ? silences + 1 : 0;
        lost = silences > SILENCES_MAX || (silences && result->err != ERR_TIMEOUT);
        running = silences || result->compaction->state == QUORATE_COMPACTION_RUNNING;
    }
    if (!lost && result->compaction->state == QUORATE_COMPACTION_IDLE) {
        complain("%s: the node restarted during compaction; try again", address);
        *out_code = err_exit(ERR_UNAVAILABLE);
    } else {
        *out_code = lost ? complain_result(result) : ended(cli, address, result->compaction);
    }
    quorate_result_free(result);
    return !lost;
}

// False: it is unknown whether the process has ended.
static bool compact_one(struct cli *cli, struct quorate_client *client, const char *address,
                        int *out_code)
{
    struct quorate_result *result;
    bool go_on;

    if (quorate_compact(client, address, true, cli->timeout_ms, &result)) {
        go_on = result->err != ERR_TIMEOUT && result->err != ERR_CLOSED;
        *out_code = complain_result(result);
    } else {
        go_on = await(cli, client, address, out_code);
    }
    quorate_result_free(result);
    return go_on;
}

// The other processes of the node whose first process is at the address.
static bool compact_others(struct cli *cli, struct quorate_client *client, const char *address,
                           int *out_code)
{
    struct quorate_result *ping, *seen = NULL;
    const struct quorate_member *members = NULL, *first = NULL;
    bool go_on = true;

    if (quorate_ping(client, address, cli->timeout_ms, &ping) || quorate_topology(client, &seen))
        *out_code = complain_result(seen ? seen : ping);
    else
        members = seen->topology->members;
    for (size_t i = 0; members && i < seen->topology->member_count; i++)
        first = members[i].id == ping->status->id ? &members[i] : first;
    for (size_t i = 0; first && go_on && i < seen->topology->member_count; i++) {
        int code = 0;

        if (process_number(first->name, members[i].name) > 1 &&
            strcmp(first->host, members[i].host) == 0)
            go_on = compact_one(cli, client, members[i].client_address, &code);
        *out_code = *out_code ? *out_code : code;
    }
    quorate_result_free(ping);
    quorate_result_free(seen);
    return go_on;
}

int command_compact(struct cli *cli)
{
    struct quorate_client *client = cli_open(cli);
    char *rest = (char *)cli->endpoints.data;
    bool go_on = true;
    char *address;
    int code = 0;

    while (go_on && (address = strsep(&rest, ", \t\n"))) {
        int failed;

        if (!*address)
            continue;
        go_on = compact_one(cli, client, address, &failed);
        if (go_on && !failed)
            go_on = compact_others(cli, client, address, &failed);
        code = code ? code : failed;
    }
    quorate_close(client);
    return code;
}
