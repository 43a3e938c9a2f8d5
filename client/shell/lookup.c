// SPDX-License-Identifier: Apache-2.0
#include "client/shell/lookup.h"

#include <stdlib.h>

struct lookup {
    struct events *events;
    struct quorate_done done;
    bool has_result;
};

void lookup_endpoints(struct shell *shell)
{
    struct buffer *endpoints = &shell->cli->endpoints;

    if (shell->host) {
        endpoints->size = 0;
        shell->host->endpoints(shell, endpoints);
    }
    (void)setenv("QUORATE_ENDPOINTS", (const char *)endpoints->data, 1);
}

static void on_result(void *data, const struct quorate_result *result)
{
    struct lookup *lookup = data;

    lookup->has_result = true;
    lookup->done.call(lookup->done.data, result);
}

static bool is_over(void *data)
{
    const struct lookup *lookup = data;

    return lookup->has_result || lookup->events->interrupted;
}

void lookup_run(struct shell *shell, enum method method, const char *prefix,
                struct quorate_done done)
{
    struct lookup lookup = {shell->events, done, false};
    struct session *session = shell->session;
    struct ask ask = ask_of(method, 0);
    struct quorate_client *client;
    struct cli *cli = shell->cli;

    lookup_endpoints(shell);
    cli->pinned = 0;
    cli->uses_spares = false;
    cli->may_use_spares = session->has_spares;
    secret_forget(&cli->password); // a command may have changed it
    buffer_add(&cli->password, session->password, session->password_size);
    if (prefix)
        ask.request.list.prefix = slice_of_text(prefix);
    client = cli_attach(cli, &shell->events->loop);
    (void)ask_start(client, ask, quorate_done(on_result, &lookup));
    (void)events_until(shell->events, is_over, &lookup, UINT32_MAX);
    quorate_close(client);
}
