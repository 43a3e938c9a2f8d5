// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_run.h"

#include "client/lib/api.h"
#include "client/lib/turn.h"
#include "net/secret.h"

#include <stdio.h>

enum { IDLE_MS = 10, PING_MS = 1000 };

static void shared_close(struct shared_client *shared)
{
    quorate_close(shared->client);
    buffer_done(&shared->endpoints);
    *shared = (struct shared_client){0};
}

void shared_clients_close(struct shared_clients *shared)
{
    shared_close(&shared->routing);
    shared_close(&shared->staying);
}

static struct shared_client *shared_for(struct shared_clients *shared, const struct cli *cli)
{
    return cli_stays_with_endpoints(cli) ? &shared->staying : &shared->routing;
}

void shared_clients_adopt(struct shared_clients *shared, const struct cli *cli,
                          struct quorate_client *client)
{
    struct shared_client *place = shared_for(shared, cli);

    shared_close(place);
    *place = (struct shared_client){client, .cluster = cli->pinned, .used_ms = turn_now_ms()};
    buffer_add_slice(&place->endpoints, buffer_slice(&cli->endpoints));
    client_pin(client, &place->cluster);
    client_prefer_endpoints(client); // a stall of any other node must not fail a write
}

// While the script waited for a line, its node may have stalled, rebooted or joined a new cluster.
// A write on the old connection would have an unknown outcome.
static bool shared_answers(const struct shared_client *shared)
{
    return turn_now_ms() - shared->used_ms < IDLE_MS ||
           ask_wait(shared->client, ask_of(METHOD_PING, PING_MS), NULL) == 0;
}

struct quorate_client *cli_client(struct cli *cli)
{
    struct shared_client *shared = cli->shared ? shared_for(cli->shared, cli) : NULL;

    if (shared && shared->client &&
        slice_equal(buffer_slice(&shared->endpoints), buffer_slice(&cli->endpoints)) &&
        (!cli->pinned || cli->pinned == shared->cluster) && shared_answers(shared)) {
        cli->pinned = shared->cluster;
        return cli->client = shared->client;
    }
    return cli->client = cli_open(cli);
}

// The next command must know the other nodes, in case the endpoints fail before it.
static void client_release(struct cli *cli, int code)
{
    struct shared_client *shared = cli->shared ? shared_for(cli->shared, cli) : NULL;

    if (shared && shared->client == cli->client) {
        shared->used_ms = turn_now_ms();
    } else if (shared && !code) {
        if (!cli_stays_with_endpoints(cli))
            (void)quorate_topology(cli->client, NULL);
        shared_clients_adopt(cli->shared, cli, cli->client);
    } else {
        quorate_close(cli->client);
    }
}

// For bucket set, --w and its like change the bucket, and not the quorum of the request.
static void speaker_set(const struct command *command)
{
    static const char *const names[] = {"r", "w", "pr", "pw", "strict"};
    const struct option_row *row;
    struct buffer options = {0};

    for (int i = 0; !(command->options & OPTIONS_BUCKET) && (row = command_option(command, i));
         i++) {
        for (size_t k = 0; row->name && k < sizeof names / sizeof *names; k++) {
            if (strcmp(row->name, names[k]) == 0)
                buffer_add_format(&options, "--%s ", row->name);
        }
    }
    buffer_add_u8(&options, 0);
    complain_as(command->name, command->options & OPTIONS_ON_KEYS, (const char *)options.data);
    buffer_done(&options);
}

int cli_run(struct cli *cli, const struct command *command, int argc, char **argv)
{
    uint64_t started_us = turn_now_us();
    int code, written;

    cli_read(cli, command, argc, argv);
    speaker_set(command);
    code = command->run(cli);
    written = output_done(&cli->output);
    if (cli->is_timed)
        (void)fprintf(stderr, "time     %.1f ms, including the connection\n",
                      (double)(turn_now_us() - started_us) / 1000);
    if (cli->client)
        client_release(cli, code);
    buffer_done(&cli->endpoints);
    buffer_done(&cli->context);
    secret_forget(&cli->password);
    return code ? code : written;
}
