// SPDX-License-Identifier: Apache-2.0
// A program written against the C headers of release 0.9. It uses what that release added.
#include <quorate.h>

#include <assert.h>
#include <signal.h>
#include <string.h>

int main(int argc, char **argv)
{
    struct quorate_client_options options = {.timeout_ms = 30000};
    struct quorate_result *result;
    struct quorate_client *client;

    signal(SIGPIPE, SIG_IGN);
    assert(argc == 2 && quorate_open(argv[1], &options, &client) == 0);
    assert(quorate_status(client, NULL, 0, &result) == 0);
    assert(result->status->retained_strings == 0 && result->status->disk_free_bytes > 0);
    assert(strchr(result->status->gossip_address, ':')); // the last member of the struct
    quorate_result_free(result);
    quorate_close(client);
    return 0;
}
