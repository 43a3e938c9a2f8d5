// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/levels.h"

#include "base/check.h"
#include "base/err.h"

struct bucket_levels {
    uint8_t name[BUCKET_SIZE_MAX];
    size_t name_size;
    struct quorate_levels levels;
};

static struct bucket_levels *levels_find(const struct quorate_client *client, struct slice bucket)
{
    for (size_t i = 0; i < client->levels_count; i++) {
        if (slice_equal(slice_of(client->levels[i].name, client->levels[i].name_size), bucket))
            return &client->levels[i];
    }
    return NULL;
}

int quorate_use_levels(struct quorate_client *client, struct quorate_bytes bucket,
                       const struct quorate_levels *levels)
{
    struct slice name = bucket.size ? slice_of_bytes(bucket) : slice_of_text("default");
    struct bucket_levels *entry = levels_find(client, name);

    if (name.size > BUCKET_SIZE_MAX)
        return ERR_TOO_LARGE;
    if (!entry) {
        client->levels = memory_grow(client->levels, (client->levels_count + 1) * sizeof *entry);
        entry = &client->levels[client->levels_count++];
        memcpy(entry->name, name.data, name.size);
        entry->name_size = name.size;
    }
    entry->levels = levels ? *levels : (struct quorate_levels){0};
    return 0;
}

static void level_fill(int *level, int fallback)
{
    if (*level == LEVEL_DEFAULT)
        *level = level_of_public(fallback);
}

void levels_apply(const struct quorate_client *client, struct request *request)
{
    const struct bucket_levels *entry = levels_find(client, request->bucket);
    bool is_read = request->method == METHOD_GET || request->method == METHOD_GROUP;

    if (!entry || !method_has_key(request->method))
        return;
    request->strict |= entry->levels.strict;
    if (is_read || request->method == METHOD_EXPIRE)
        level_fill(&request->r, entry->levels.r);
    if (is_read) {
        level_fill(&request->pr, entry->levels.pr);
    } else {
        level_fill(&request->w, entry->levels.w);
        level_fill(&request->pw, entry->levels.pw);
    }
}
