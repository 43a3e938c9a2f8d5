// SPDX-License-Identifier: Apache-2.0
#include "node/data/typed_text.h"

#include "base/err.h"
#include "node/data/counter.h"
#include "node/data/group.h"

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

// 1: the item is of the kind, and has a value; its key is the field's name then.
static uint32_t item_show(struct scan_item *item, uint8_t kind, struct arena *arena)
{
    struct version *shown = arena_new(arena, sizeof *shown);
    struct slice group, rest;

    if (group_decode(item->key, &group, &rest) || rest.size == 0 || rest.data[0] != kind)
        return 0;
    item->key = slice_of(rest.data + 1, rest.size - 1);
    item->version_count = typed_text_of(item->versions, item->version_count, arena, shown);
    item->versions = shown;
    return item->version_count;
}

void typed_text_page(struct reply *reply, uint8_t kind, bool is_first, struct arena *arena)
{
    struct scan_item *items = arena_alloc(arena, reply->scan.item_count * sizeof *items);
    uint32_t count = 0;

    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        items[count] = reply->scan.items[i];
        count += item_show(&items[count], kind, arena);
    }
    if (count == 0 && reply->scan.item_count > 0 && is_first) {
        reply->err = ERR_KIND;
        reply->text = slice_of_text(err_text(ERR_KIND));
    }
    reply->scan.items = items;
    reply->scan.item_count = count;
}
