// SPDX-License-Identifier: Apache-2.0
// A program written against the C headers of release 0.8. It uses what that release added.
#include <quorate.h>

#include <assert.h>
#include <signal.h>
#include <string.h>

int main(int argc, char **argv)
{
    struct quorate_client_options options = {.timeout_ms = 30000};
    struct quorate_key key = {quorate_text("default"), quorate_text("claim")};
    struct quorate_result *result; // left for the exit to free
    struct quorate_client *client;

    signal(SIGPIPE, SIG_IGN);
    assert(argc == 2 && quorate_open(argv[1], &options, &client) == 0);
    assert(quorate_get(client, key, NULL, &result) == 0 && result->fallbacks < result->replies);
    assert(quorate_status(client, NULL, 0, &result) == 0);
    assert(result->status->slow_verdicts || strcmp(result->status->slow_cause, "none") == 0);
    assert(result->status->avoid <= 2 && result->status->scrub_percent <= 100);
    assert(result->status->scrub_period_ms > 0);
    assert(result->status->link_symptoms); // the last member of the struct
    quorate_close(client);
    return 0;
}
