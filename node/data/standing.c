// SPDX-License-Identifier: Apache-2.0
#include "node/data/standing.h"

#include "base/table.h"
#include "base/text.h"

#include <inttypes.h>

void link_down_add(struct buffer *lines, uint64_t peer, const char *why)
{
    buffer_add_format(lines, "%016" PRIx64 " %s\n", peer, why);
}

bool link_down_next(struct slice *rest, struct link_down *out)
{
    const uint8_t *end;

    while (rest->size && (end = memchr(rest->data, '\n', rest->size))) {
        struct slice line = slice_of(rest->data, (size_t)(end - rest->data));

        *rest = slice_of(end + 1, rest->size - line.size - 1);
        if (line.size <= TEXT_ID_SIZE ||
            text_read_id(slice_of(line.data, TEXT_ID_SIZE), &out->peer))
            continue;
        out->why = slice_of(line.data + TEXT_ID_SIZE + 1, line.size - TEXT_ID_SIZE - 1);
        return true;
    }
    return false;
}

void round_trip_add(struct buffer *lines, struct round_trip trip)
{
    buffer_add_format(lines, "%016" PRIx64 " %" PRIu64 "\n", trip.peer, trip.us);
}

bool round_trip_next(struct slice *rest, struct round_trip *out)
{
    struct link_down line;

    while (link_down_next(rest, &line)) {
        char digits[16] = "";

        if (line.why.size >= sizeof digits)
            continue;
        memcpy(digits, line.why.data, line.why.size);
        out->peer = line.peer;
        if (text_read_u64(digits, 1, UINT32_MAX, &out->us) == 0)
            return true;
    }
    return false;
}

// The next member in `rest` that answers; NULL at the end.
static struct reach *missed_next(const struct table *answering, struct slice *rest)
{
    struct reach *other = NULL;
    struct link_down link;

    while (!other && link_down_next(rest, &link))
        other = table_find(answering, link.peer);
    return other;
}

static void broken_count(const struct table *answering, struct reach *member)
{
    struct slice rest = member->links_why;
    struct reach *other;
    uint32_t missed = 0;

    while ((other = missed_next(answering, &rest))) {
        other->broken += 1;
        missed += 1;
    }
    member->broken += missed;
    member->isolated = missed > 0 && missed + 1 >= answering->count;
}

static void broken_attribute(const struct table *answering, struct reach *member)
{
    struct slice rest = member->links_why;
    struct reach *other;

    while ((other = missed_next(answering, &rest))) {
        member->cut_off |= member->broken >= other->broken;
        other->cut_off |= other->broken >= member->broken;
    }
}

void reach_judge(struct reach *members, size_t count)
{
    struct table answering = {0};

    for (size_t i = 0; i < count; i++) {
        if (members[i].answers)
            table_set(&answering, members[i].id, &members[i]);
    }
    for (size_t i = 0; i < count; i++) {
        if (members[i].answers)
            broken_count(&answering, &members[i]);
    }
    for (size_t i = 0; i < count; i++) {
        if (members[i].answers)
            broken_attribute(&answering, &members[i]);
    }
    table_done(&answering);
}
