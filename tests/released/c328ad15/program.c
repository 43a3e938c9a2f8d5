// SPDX-License-Identifier: Apache-2.0
// A program written against the C headers of release 0.5. It uses what that release added.
#include <quorate.h>
#include <quorate_keys.h>

#include <assert.h>
#include <signal.h>

int main(int argc, char **argv)
{
    struct quorate_client_options options = {.timeout_ms = 30000};
    struct quorate_keys_options keys = {.prefix = quorate_text("board")};
    struct quorate_result *result; // left for the exit to free
    struct quorate_client *client;

    signal(SIGPIPE, SIG_IGN);
    assert(argc == 2 && quorate_open(argv[1], &options, &client) == 0);
    assert(quorate_keys(client, quorate_text("$redis.0"), &keys, &result) == 0);
    assert(result->listing->key_count == 1 && result->listing->kinds[0] == QUORATE_KIND_ZSET);
    assert(quorate_status(client, NULL, 0, &result) == 0);
    assert(result->status->disk_stalled <= result->status->disk_stalls);
    quorate_close(client);
    return 0;
}
