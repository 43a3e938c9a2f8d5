// SPDX-License-Identifier: Apache-2.0
// A pattern becomes a bit-parallel automaton (Shift-And). A token is anything but a *, and matches
// one byte. Bit i of the state is set if the text so far can match the first i tokens. A * after
// token i keeps that bit set.
#include "node/resp/listing/glob.h"

enum { WORDS_MAX = GLOB_TEXT_MAX / 64 + 1 };

struct glob {
    size_t tokens;
    size_t words;      // of a state
    uint64_t *stars;   // bit i: a * follows token i
    uint64_t *any;     // bit i: token i is a ?
    uint64_t *accepts; // a state for each byte; bit i: token i accepts the byte
};

static void bit_set(uint64_t *state, size_t bit)
{
    state[bit / 64] |= UINT64_C(1) << bit % 64;
}

// Reads the class that begins at `at`, after its '['. Returns the position after its ']'.
static size_t class_read(struct glob *glob, struct slice pattern, size_t at)
{
    int32_t edges[257] = {0}; // ranges that begin at a byte, minus those that end before it
    int32_t depth = 0;
    bool excludes = at < pattern.size && pattern.data[at] == '^';

    for (at += excludes; at < pattern.size && pattern.data[at] != ']';) {
        uint8_t first, last;

        at += pattern.data[at] == '\\' && at + 1 < pattern.size;
        first = last = pattern.data[at++];
        if (at + 1 < pattern.size && pattern.data[at] == '-') {
            last = pattern.data[at + 1];
            at += 2;
        }
        edges[first < last ? first : last]++;
        edges[(first < last ? last : first) + 1]--;
    }
    for (size_t byte = 0; byte < 256; byte++) {
        depth += edges[byte];
        if ((depth > 0) != excludes)
            bit_set(glob->accepts + byte * glob->words, glob->tokens);
    }
    return at < pattern.size ? at + 1 : at;
}

const struct glob *glob_compile(struct arena *arena, struct slice pattern)
{
    struct glob *glob = arena_new(arena, sizeof *glob);
    size_t at = 0;

    glob->words = pattern.size / 64 < WORDS_MAX ? pattern.size / 64 + 1 : WORDS_MAX;
    glob->stars = arena_new(arena, (2 + 256) * glob->words * sizeof *glob->stars);
    glob->any = glob->stars + glob->words;
    glob->accepts = glob->any + glob->words;
    while (at < pattern.size && glob->tokens <= GLOB_TEXT_MAX) {
        uint8_t byte = pattern.data[at++];

        glob->tokens += byte != '*';
        if (byte == '*') {
            bit_set(glob->stars, glob->tokens);
        } else if (byte == '?') {
            bit_set(glob->any, glob->tokens);
        } else if (byte == '[') {
            at = class_read(glob, pattern, at);
        } else {
            byte = byte == '\\' && at < pattern.size ? pattern.data[at++] : byte;
            bit_set(glob->accepts + byte * glob->words, glob->tokens);
        }
    }
    return glob;
}

bool glob_matches(const struct glob *glob, struct slice text)
{
    size_t used = glob->tokens / 64 + 1;
    uint64_t state[WORDS_MAX] = {1};
    uint64_t alive = 1;

    if (glob->tokens > text.size || glob->tokens > GLOB_TEXT_MAX)
        return false;
    for (size_t i = 0; i < text.size && alive; i++) {
        const uint64_t *accepts = glob->accepts + text.data[i] * glob->words;
        uint64_t carry = 0;

        alive = 0;
        for (size_t word = 0; word < used; word++) {
            uint64_t before = state[word];

            state[word] = ((before << 1 | carry) & (accepts[word] | glob->any[word])) |
                          (before & glob->stars[word]);
            carry = before >> 63;
            alive |= state[word];
        }
    }
    return state[glob->tokens / 64] >> glob->tokens % 64 & 1;
}
