// SPDX-License-Identifier: Apache-2.0
#include "sim/common/workload/order.h"

#include "base/check.h"
#include "base/text.h"

#include <stdlib.h>

enum { ODD_KEYS_MAX = 3, KEYS_PER_ODD_KEY = 10 }; // in each window
enum { RARE_FACTOR = 4 }; // an average initial has over so many times the keys of a rare one

struct entry {
    struct slice text;
    uint64_t value; // the number, or the index of the first character in the alphabet
    struct key_place *place;
    bool is_odd; // it lacks the form of the other keys, as a header line does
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

// The longest prefix of the median key that at most `odd_max` keys lack.
static struct slice prefix_find(const struct entry *entries, size_t count, size_t odd_max)
{
    struct slice typical = text_trim(entries[count / 2].text);
    size_t *sharing = memory_new((typical.size + 1) * sizeof *sharing), size = 0;

    for (size_t i = 0; i < count; i++)
        sharing[prefix_size(typical, text_trim(entries[i].text))] += 1;
    for (size_t lacking = sharing[0]; lacking <= odd_max; lacking += sharing[size])
        size += 1;
    free(sharing);
    while (size > 0 && (letter_at(typical, size) & 0xc0) == 0x80) // inside a UTF-8 character
        size -= 1;
    return slice_of(typical.data, size);
}

// Returns how many keys are not the prefix and a number. The numbers may begin inside the prefix.
static size_t numbers_read(struct entry *entries, size_t count, struct slice prefix)
{
    size_t odd = 0;

    while (prefix.size > 0 && is_digit(prefix.data[prefix.size - 1]))
        prefix.size -= 1;
    for (struct entry *entry = entries; entry < entries + count; entry++) {
        struct slice text = text_trim(entry->text);

        entry->is_odd = prefix_size(prefix, text) < prefix.size || text.size == prefix.size;
        for (size_t at = prefix.size; at < text.size && !entry->is_odd; at++) {
            entry->is_odd = !is_digit(text.data[at]) || entry->value > (UINT64_MAX - 9) / 10;
            entry->value = 10 * entry->value + text.data[at] - '0';
        }
        odd += entry->is_odd;
    }
    return odd;
}

// Sets each value to the bytes of the character that follows the prefix.
static void initials_read(struct entry *entries, size_t count, struct slice prefix)
{
    for (struct entry *entry = entries; entry < entries + count; entry++) {
        struct slice text = text_trim(entry->text);
        uint8_t first = letter_at(text, prefix.size);
        size_t size = 1U + (first >= 0xc0) + (first >= 0xe0) + (first >= 0xf0);

        entry->is_odd = prefix_size(prefix, text) < prefix.size;
        entry->value = 0;
        for (size_t i = 0; i < size; i++)
            entry->value |= (uint64_t)letter_at(text, prefix.size + i) << (24 - 8 * i);
    }
}

// Tells apart ASCII letters, digits, other ASCII characters, and blocks of UTF-8 such as Cyrillic.
static unsigned alphabet_of(const struct entry *entry)
{
    uint8_t first = (uint8_t)(entry->value >> 24);

    if (first >= 0x80)
        return first & ~1U;
    return first >= 'a' && first <= 'z' ? 'a' : is_digit(first);
}

// Each initial in the alphabet of the median key gets a number. Other initials share a neighbour's
// number if they are rare, so that they do not stretch the key space.
static void initials_number(struct entry *sorted, size_t count)
{
    unsigned alphabet = alphabet_of(&sorted[count / 2]);
    uint64_t keys = 0, initials = 0, numbered = 0;

    for (size_t i = 0; i < count; i++) {
        if (alphabet_of(&sorted[i]) != alphabet)
            continue;
        keys += 1;
        initials += i == 0 || sorted[i].value != sorted[i - 1].value;
    }
    for (size_t i = 0, end = 0; i < count;) {
        while (end < count && sorted[end].value == sorted[i].value)
            end += 1;
        numbered +=
            alphabet_of(&sorted[i]) == alphabet || RARE_FACTOR * (end - i) * initials >= keys;
        while (i < end)
            sorted[i++].value = numbered ? numbered - 1 : 0;
    }
}

// Odd keys join the smallest key, so that they do not stretch the key space.
static void odd_keys_place(struct entry *entries, size_t count, struct buffer *note)
{
    const char *before = "; these do not fit, and come first: ";
    uint64_t least = UINT64_MAX;

    for (size_t i = 0; i < count; i++)
        least = !entries[i].is_odd && entries[i].value < least ? entries[i].value : least;
    for (size_t i = 0; i < count; i++) {
        if (!entries[i].is_odd)
            continue;
        entries[i].value = least;
        if (i > 0 && slice_equal(entries[i - 1].text, entries[i].text))
            continue;
        buffer_add_format(note, "%s", before);
        text_add_shown(note, entries[i].text);
        before = ", ";
    }
}

// The entries are in dictionary order at first.
static void entries_sort(struct entry *entries, size_t count, size_t windows, struct buffer *note)
{
    size_t few = count / KEYS_PER_ODD_KEY;
    size_t odd_max = few < ODD_KEYS_MAX * windows ? few : ODD_KEYS_MAX * windows;
    struct slice prefix = prefix_find(entries, count, odd_max);
    size_t odd = numbers_read(entries, count, prefix);

    buffer_add_format(note, "the keys are in %s order", odd > odd_max ? "dictionary" : "numeric");
    if (odd > odd_max && odd < count / 2)
        buffer_add_format(note, ", because %zu of them lack a number", odd);
    if (odd > odd_max)
        initials_read(entries, count, prefix);
    odd_keys_place(entries, count, note);
    buffer_add_u8(note, '\n');
    qsort(entries, count, sizeof *entries, entry_compare);
    if (odd > odd_max)
        initials_number(entries, count);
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

void traces_order(struct traces *traces, struct buffer *note)
{
    struct buffer unused = {0};
    struct entry *entries;
    size_t room = 0, count = 0;

    for (uint32_t i = 0; i < traces->count; i++)
        room += traces->list[i]->keys;
    entries = memory_new(room * sizeof *entries);
    for (uint32_t i = 0; i < traces->count; i++) {
        struct trace *trace = traces->list[i];

        trace->places = memory_new(trace->keys * sizeof *trace->places);
        for (uint32_t key = 0; key < trace->keys; key++)
            entries[count++] = (struct entry){trace_key(trace, key), 0, &trace->places[key], false};
    }
    qsort(entries, count, sizeof *entries, entry_compare);
    entries_sort(entries, count, traces->count, note ? note : &unused);
    buffer_done(&unused);
    places_fill(entries, count);
    free(entries);
}
