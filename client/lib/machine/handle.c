// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/handle.h"

#include "node/data/feed/patch.h"

void handle_choose(struct operation *operation, const struct site *site)
{
    struct quorate_client *client = operation->client;
    struct slice *sent = &operation->request.feed.cursor;

    if (operation->handle.size) {
        *sent = operation->cursor;
        buffer_done(&operation->handle);
    } else if (operation->attempts.count == 1 && client->feed_handle.size &&
               site->id == client->feed_site &&
               slice_equal(*sent, buffer_slice(&client->feed_cursor))) {
        operation->cursor = *sent;
        buffer_add_slice(&operation->handle, buffer_slice(&client->feed_handle));
        *sent = buffer_slice(&operation->handle);
        client->feed_handle.size = 0;
    }
}

int handle_take(struct operation *operation, struct arena *arena, struct reply *reply)
{
    struct quorate_client *client = operation->client;

    client->feed_cursor.size = client->feed_handle.size = 0;
    if (operation->handle.size) {
        int err = patch_apply(operation->cursor, reply->after, &client->feed_cursor);

        if (err)
            return err;
        reply->after = arena_copy(arena, buffer_slice(&client->feed_cursor));
    } else {
        buffer_add_slice(&client->feed_cursor, reply->after);
    }
    buffer_add_slice(&client->feed_handle, reply->feed.handle);
    return 0;
}
