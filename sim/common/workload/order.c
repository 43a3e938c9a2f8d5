// SPDX-License-Identifier: Apache-2.0
#include "sim/common/workload/order.h"

#include "base/check.h"

#include <stdlib.h>

struct entry {
    struct slice text;
    uint64_t value; // the number, or the index of the first character in the alphabet
    struct key_place *place;
};

// In lower case; 0 after the end.
static uint8_t letter_at(struct slice text, size_t at)
{
    uint8_t byte = at < text.size ? text.data[at] : 0;

    return byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte - 'A' + 'a') : byte;
}

static size_t prefix_size(struct slice a, struct slice b)
{
    size_t at = 0;

    while (at < a.size && at < b.size && letter_at(a, at) == letter_at(b, at))
        at += 1;
    return at;
}

static int entry_compare(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    size_t at;
    int order;

    if (a->value != b->value)
        return a->value < b->value ? -1 : 1;
    at = prefix_size(a->text, b->text);
    order = letter_at(a->text, at) - letter_at(b->text, at);
    return order ? order : slice_compare(a->text, b->text);
}

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

// False if some key does not end in a number. The numbers may begin inside the common prefix.
static bool numbers_read(struct entry *entries, size_t count, size_t prefix)
{
    while (prefix > 0 && is_digit(entries->text.data[prefix - 1]))
        prefix -= 1;
    for (struct entry *entry = entries; entry < entries + count; entry++) {
        for (size_t at = prefix; at < entry->text.size; at++) {
            if (!is_digit(entry->text.data[at]) || entry->value > (UINT64_MAX - 9) / 10)
                return false;
            entry->value = 10 * entry->value + entry->text.data[at] - '0';
        }
    }
    return true;
}

static void initials_read(struct entry *entries, size_t count, size_t prefix)
{
    unsigned index[UINT8_MAX + 1] = {0};

    for (size_t i = 0; i < count; i++)
        index[letter_at(entries[i].text, prefix)] = 1;
    for (unsigned letter = 1; letter <= UINT8_MAX; letter++)
        index[letter] += index[letter - 1];
    for (size_t i = 0; i < count; i++)
        entries[i].value = index[letter_at(entries[i].text, prefix)];
}

// The middle of one of the equal parts 0..last.
static uint64_t fraction_of(uint64_t part, uint64_t last)
{
    return (uint64_t)(((double)part + 0.5) / ((double)last + 1) * 0x1.fffffffffffffp63);
}

static void places_fill(const struct entry *sorted, size_t count)
{
    uint64_t rank = 0, span = sorted[count - 1].value - sorted->value;

    for (size_t i = 1; i < count; i++) {
        rank += !slice_equal(sorted[i - 1].text, sorted[i].text);
        sorted[i].place->rank = rank;
    }
    for (const struct entry *entry = sorted; entry < sorted + count; entry++)
        *entry->place = (struct key_place){fraction_of(entry->place->rank, rank),
                                           fraction_of(entry->value - sorted->value, span)};
}

void traces_order(struct traces *traces)
{
    struct slice prefix = trace_key(traces->list[0], 0);
    struct entry *entries;
    size_t room = 0, count = 0;

    for (uint32_t i = 0; i < traces->count; i++)
        room += traces->list[i]->keys;
    entries = memory_new(room * sizeof *entries);
    for (uint32_t i = 0; i < traces->count; i++) {
        struct trace *trace = traces->list[i];

        trace->places = memory_new(trace->keys * sizeof *trace->places);
        for (uint32_t key = 0; key < trace->keys; key++) {
            entries[count++] = (struct entry){trace_key(trace, key), 0, &trace->places[key]};
            prefix.size = prefix_size(prefix, trace_key(trace, key));
        }
    }
    if (!numbers_read(entries, count, prefix.size))
        initials_read(entries, count, prefix.size);
    qsort(entries, count, sizeof *entries, entry_compare);
    places_fill(entries, count);
    free(entries);
}
