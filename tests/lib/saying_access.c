// SPDX-License-Identifier: Apache-2.0
// Random requests and replies about users and their rights.
#include "tests/lib/saying.h"

void saying_access_request(struct saying *saying, struct request *out)
{
    if (out->method == METHOD_LOGIN) {
        out->login.user = saying_bytes(saying, ACCESS_USER_MAX);
        out->login.password = saying_bytes(saying, ACCESS_SECRET_MAX);
        return;
    }
    out->access.user = saying_bytes(saying, ACCESS_USER_MAX);
    out->access.secret = saying_bytes(saying, ACCESS_SECRET_MAX);
    out->access.action = (enum access_action)rng_below(&saying->rng, ACCESS_UNSEAL + 1);
    out->access.key_id = saying_bytes(saying, ACCESS_KEY_ID_MAX);
    out->bucket = saying_bytes(saying, BUCKET_SIZE_MAX);
    out->access.prefix = saying_bytes(saying, 40);
    out->access.rights = (uint32_t)rng_below(&saying->rng, ACCESS_ALL + 1);
}

void saying_access_reply(struct saying *saying, struct reply *out)
{
    bool is_on = rng_below(&saying->rng, 2);

    if (out->method == METHOD_LOGIN) {
        out->login.is_required = is_on;
        return;
    }
    out->access.is_on = is_on;
    out->access.seals = (enum access_seals)rng_below(&saying->rng, SEALS_ONLY + 1);
    out->access.acks = (uint32_t)rng_below(&saying->rng, 8);
    out->access.members = (uint32_t)rng_below(&saying->rng, 8);
    out->access.row_count = (uint32_t)rng_below(&saying->rng, 4);
    out->access.rows = arena_new(&saying->arena, out->access.row_count * sizeof *out->access.rows);
    for (uint32_t i = 0; i < out->access.row_count; i++)
        out->access.rows[i] =
            (struct access_row){.user = saying_bytes(saying, ACCESS_USER_MAX),
                                .has_password = rng_below(&saying->rng, 2),
                                .bucket = saying_bytes(saying, 20),
                                .prefix = saying_bytes(saying, 20),
                                .rights = (uint32_t)rng_below(&saying->rng, ACCESS_ALL + 1)};
    out->access.key_count = (uint32_t)rng_below(&saying->rng, 4);
    out->access.keys = arena_new(&saying->arena, out->access.key_count * sizeof *out->access.keys);
    for (uint32_t i = 0; i < out->access.key_count; i++)
        out->access.keys[i] = (struct access_key){.id = saying_bytes(saying, ACCESS_KEY_ID_MAX),
                                                  .user = saying_bytes(saying, ACCESS_USER_MAX)};
}
