// SPDX-License-Identifier: Apache-2.0
#include "node/data/typed_text.h"

#include "node/data/counter.h"

#include <inttypes.h>

static bool is_reset(const struct version *version)
{
    return version->value.size && version->value.data[0] == RESET_TAG;
}

static const struct version *last_written(const struct version *versions, uint32_t count)
{
    const struct version *last = versions;

    for (uint32_t i = 1; i < count; i++) {
        if (is_reset(last) || (!is_reset(&versions[i]) && versions[i].stamp > last->stamp))
            last = &versions[i];
    }
    return last;
}

bool typed_text_of(const struct version *versions, uint32_t count, struct arena *arena,
                   struct version *out)
{
    struct typed_view view;

    typed_view(versions, count, &view);
    if (view.kind == TYPED_NOTHING)
        return false;
    *out = *last_written(versions, count);
    out->expires_ms = view.expires_ms;
    out->value = view.kind == TYPED_TEXT
                     ? view.text
                     : slice_of_text(arena_text(arena, "%" PRId64, view.number));
    return true;
}

void typed_text_reply(struct reply *reply, struct arena *arena)
{
    struct version *shown;

    if (reply_kv(reply)->version_count == 0)
        return;
    shown = arena_new(arena, sizeof *shown);
    reply->kv.found = typed_text_of(reply->kv.versions, reply->kv.version_count, arena, shown);
    reply->kv.versions = shown;
    reply->kv.version_count = reply->kv.found;
}
