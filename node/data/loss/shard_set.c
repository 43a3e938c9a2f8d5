// SPDX-License-Identifier: Apache-2.0
#include "node/data/loss/shard_set.h"

#include "base/buffer.h"
#include "base/err.h"

#include <inttypes.h>

enum { PHRASE_SHARDS = 16 };

void shard_set_add(struct shard_set *set, uint32_t shard)
{
    set->count += !shard_set_has(set, shard);
    set->bits[shard / 8] |= (uint8_t)(1U << shard % 8);
    set->end = shard < set->end ? set->end : shard + 1;
}

static bool number_take(struct slice text, size_t *at, uint32_t *out)
{
    size_t start = *at;

    for (*out = 0; *at < text.size && text.data[*at] >= '0' && text.data[*at] <= '9'; ++*at) {
        *out = *out * 10 + text.data[*at] - '0';
        if (*out >= SHARDS_MAX)
            return false;
    }
    return *at > start;
}

int shard_set_read(struct shard_set *set, struct slice text)
{
    uint32_t first, last;

    for (size_t at = 0; number_take(text, &at, &first); at++) {
        last = first;
        if (at < text.size && text.data[at] == '-' &&
            (at++, !number_take(text, &at, &last) || last < first))
            break;
        while (first <= last)
            shard_set_add(set, first++);
        if (at == text.size)
            return 0;
        if (text.data[at] != ',')
            break;
    }
    return ERR_INVALID;
}

const char *shard_set_text(const struct shard_set *set, uint32_t count_max, struct arena *arena)
{
    struct buffer out = {0};
    const char *text;

    for (uint32_t shard = 0, count = 0; shard < set->end && count < count_max; shard++) {
        uint32_t first = shard;

        if (!shard_set_has(set, shard))
            continue;
        while (++count < count_max && shard + 1 < set->end && shard_set_has(set, shard + 1))
            shard += 1;
        buffer_add_format(&out, "%s%" PRIu32, out.size ? "," : "", first);
        if (shard > first)
            buffer_add_format(&out, "-%" PRIu32, shard);
    }
    buffer_add_u8(&out, 0);
    text = (const char *)arena_copy(arena, buffer_slice(&out)).data;
    buffer_done(&out);
    return text;
}

const char *shard_set_phrase(const struct shard_set *set, struct arena *arena)
{
    const char *list = shard_set_text(set, PHRASE_SHARDS, arena);

    if (set->count == 1)
        return arena_text(arena, "shard %s", list);
    return arena_text(arena, "%" PRIu32 " shards (%s%s)", set->count, list,
                      set->count > PHRASE_SHARDS ? ",..." : "");
}
