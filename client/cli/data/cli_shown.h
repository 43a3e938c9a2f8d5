// SPDX-License-Identifier: Apache-2.0
// How the results of requests for keys are shown: on a terminal, as JSON, and in a pipe.
#ifndef CLIENT_CLI_DATA_CLI_SHOWN_H
#define CLIENT_CLI_DATA_CLI_SHOWN_H

#include "client/cli/cli_options.h"

// One request as it was made, and how its result is shown: the last returns the exit code.
struct shown {
    struct quorate_key key;
    const char *verb; // "put", "del", as messages begin
    int level;        // asked for with r or w
    bool finds;       // to find nothing is an exit code
    bool is_read;     // a shell remembers its context
    bool several;     // keys: each result says whose it is
    void (*json)(struct buffer *out, const struct shown *shown,
                 const struct quorate_result *result);
    void (*text)(struct cli *cli, const struct shown *shown, const struct quorate_result *result);
    int (*raw)(struct cli *cli, const struct shown *shown, const struct quorate_result *result);
};

// Of a get; of a put or delete; of an expire. The command fills in what it asked for.
extern const struct shown shown_get, shown_write, shown_expire;

// Shows a result and frees it; returns the exit code. What is known of a request that failed is
// told with --explain, too.
int shown_end(struct cli *cli, const struct shown *shown, struct quorate_result *result);

// Warns on standard error if a read reached no owner of the key.
void warn_if_fallback_only(struct quorate_key key, const struct quorate_result *result);

#endif
