// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_sizes.h"

#include <stdio.h>
#include <uv.h>

int sizes_poll(struct quorate_client *client, struct sizes_count *count,
               struct quorate_result **out)
{
    bool *recount = &count->ask.request.list.recount;
    struct reply *reply;
    bool is_old;

    if (!count->began_ms) {
        count->began_ms = uv_hrtime() / 1000000;
        *recount = true;
    }
    if (ask_wait(client, count->ask, out) && count->ask.address) {
        quorate_result_free(*out);
        count->ask.address = NULL;
        *recount = true;
        (void)ask_wait(client, count->ask, out);
    }
    if ((*out)->err)
        return (*out)->err;
    (void)snprintf(count->address, sizeof count->address, "%s", (*out)->address);
    count->ask.address = count->address;
    // A node that was already counting finishes that count, which can miss the latest writes.
    reply = &((struct result_box *)*out)->keys;
    is_old = reply->sizes.age_ms > uv_hrtime() / 1000000 - count->began_ms;
    *recount = is_old && !reply->sizes.is_estimate;
    reply->sizes.is_estimate |= is_old;
    return 0;
}
