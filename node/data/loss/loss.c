// SPDX-License-Identifier: Apache-2.0
// A line of a report has the four numbers of struct loss_line, separated by spaces.
#include "node/data/loss/loss.h"

#include "base/err.h"

#include <inttypes.h>

bool loss_step_is(struct slice steps)
{
    size_t size = strlen(LOSS_STEP);

    return steps.size >= size && memcmp(steps.data, LOSS_STEP, size) == 0 &&
           (steps.size == size || steps.data[size] == ' ');
}

void loss_line_add(struct buffer *out, const struct loss_line *line)
{
    buffer_add_format(out, "%" PRIu32 " %d %" PRIu64 " %" PRIu64 "\n", line->shard, line->state,
                      line->progress, line->at_risk);
}

static uint64_t number_take(struct reader *reader, uint8_t separator)
{
    uint64_t number = 0;

    for (uint8_t next; !reader->failed && (next = reader_u8(reader)) != separator;) {
        reader->failed |= next < '0' || next > '9';
        number = number * 10 + next - '0';
    }
    return number;
}

int loss_report_add(struct shard_loss *table, uint32_t shards, uint32_t member, struct slice lines)
{
    for (struct reader reader = reader_of(lines); reader_left(&reader);) {
        uint64_t shard = number_take(&reader, ' '), state = number_take(&reader, ' ');
        uint64_t progress = number_take(&reader, ' '), at_risk = number_take(&reader, '\n');
        struct shard_loss *loss;

        if (reader.failed || shard >= shards || state >= LOSS_STATES)
            return ERR_PROTOCOL;
        loss = &table[shard];
        loss->counts[state] += 1;
        loss->at_risk += at_risk;
        if (state == LOSS_LOST && (loss->counts[state] == 1 || progress > loss->progress))
            loss->member = member;
        if ((state == LOSS_LOST || state == LOSS_ACCEPTED) && progress > loss->progress)
            loss->progress = progress;
    }
    return 0;
}
