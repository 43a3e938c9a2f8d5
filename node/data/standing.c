// SPDX-License-Identifier: Apache-2.0
#include "node/data/standing.h"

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

void link_symptoms_add(struct buffer *lines, uint64_t peer, unsigned symptoms)
{
    if (symptoms)
        round_trip_add(lines, (struct round_trip){peer, symptoms});
}

bool link_symptoms_next(struct slice *rest, uint64_t *peer, unsigned *symptoms)
{
    struct round_trip line;

    if (!round_trip_next(rest, &line))
        return false;
    *peer = line.peer;
    *symptoms = (unsigned)line.us;
    return true;
}
