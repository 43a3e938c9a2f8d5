// SPDX-License-Identifier: Apache-2.0
// A Bloom filter for the keys of one block. With 12 keys, 1.3% of other keys are false positives.
// One thread may add keys while others test for them.
//
// The hash, the choice of bits and the order of the words are part of the stored format, and no
// digest covers them. A change needs a new record name (wal/record.h), or old filters hide keys.
#ifndef NODE_STORE_COMMON_KEY_FILTER_H
#define NODE_STORE_COMMON_KEY_FILTER_H

#include <stdbool.h>
#include <stdint.h>

enum { KEY_FILTER_WORDS = 7 };

struct key_filter {
    uint16_t words[KEY_FILTER_WORDS]; // a key sets one bit in each
};

static inline uint16_t key_filter_bit(uint32_t hash, int word)
{
    return (uint16_t)(1U << (hash >> (28 - 4 * word) & 15));
}

static inline void key_filter_add(struct key_filter *filter, uint32_t hash)
{
    for (int i = 0; i < KEY_FILTER_WORDS; i++)
        __atomic_store_n(&filter->words[i], filter->words[i] | key_filter_bit(hash, i),
                         __ATOMIC_RELAXED);
}

static inline bool key_filter_may_have(const struct key_filter *filter, uint32_t hash)
{
    for (int i = 0; i < KEY_FILTER_WORDS; i++) {
        if (!(__atomic_load_n(&filter->words[i], __ATOMIC_RELAXED) & key_filter_bit(hash, i)))
            return false;
    }
    return true;
}

// No other thread may use `into` meanwhile.
static inline void key_filter_join(struct key_filter *into, const struct key_filter *other)
{
    for (int i = 0; i < KEY_FILTER_WORDS; i++)
        into->words[i] |= other->words[i];
}

#endif
