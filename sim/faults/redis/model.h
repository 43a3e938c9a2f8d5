// SPDX-License-Identifier: Apache-2.0
// A sequential model of one Redis key. Every command that the workload sends is one action on each
// of its keys. A string is modelled as a collection with the single element 0, so that strings,
// hashes and sets share the same few verbs.
#ifndef SIM_FAULTS_REDIS_MODEL_H
#define SIM_FAULTS_REDIS_MODEL_H

#include <stdbool.h>
#include <stdint.h>

enum {
    REDIS_ELEMENTS = 5,
    REDIS_BULK = 4, // this element stands for many fields or members, always named together
    REDIS_BULK_SIZE = 300,
    REDIS_ALL = (1 << REDIS_ELEMENTS) - 1,
    REDIS_WRITES_MAX = 30, // of one key; each has a letter, a bit and a time to live of its own
    REDIS_TEXT_SIZE = 48,
    REDIS_LOW_BITS = 6 // of a counter, left to INCR and DECR
};

enum redis_kind { REDIS_NONE, REDIS_STRING, REDIS_HASH, REDIS_SET };

enum redis_verb {
    VERB_READ,
    VERB_PUT,
    VERB_ADD,
    VERB_APPEND,
    VERB_OVERLAY, // SETRANGE at offset 0
    VERB_REMOVE,
    VERB_EXPIRE,
    VERB_LAPSE // no command: a short time to live runs out
};

enum redis_condition { IF_ALWAYS, IF_ABSENT, IF_PRESENT, IF_NO_TTL, IF_TTL, IF_LATER, IF_EARLIER };

// What the reply reports.
enum redis_shape {
    SHAPE_OK,
    SHAPE_DONE,   // whether the condition held
    SHAPE_NEW,    // how many of the named elements did not exist
    SHAPE_OLD,    // how many of them existed
    SHAPE_EXISTS, // whether the key existed
    SHAPE_TYPE,
    SHAPE_TTL,    // -2, -1, 0 for a short one, or the units of a long one
    SHAPE_LENGTH, // of the value afterwards
    SHAPE_NAMES,  // which of the named elements existed
    SHAPE_VALUES, // their values before
    SHAPE_RESULT  // the value afterwards
};

struct redis_action {
    enum redis_verb verb;
    enum redis_kind kind; // REDIS_NONE: any
    enum redis_condition condition;
    enum redis_shape shape;
    bool is_lenient; // another kind of key is replaced, or read as absent, without WRONGTYPE
    bool keeps_ttl;
    uint8_t elements; // a bit for each
    uint8_t numeric;  // elements that are written as numbers
    uint8_t index;    // among the writes of the key
    int8_t ttl;       // 0: none; above: units of a long one; below: -1 - index, a short one
    int64_t amount;
};

enum redis_error { REDIS_FINE, REDIS_WRONG_TYPE, REDIS_NOT_NUMBER };

struct redis_result {
    enum redis_error error;
    int64_t number;
    uint8_t present; // elements
    char values[REDIS_ELEMENTS][REDIS_TEXT_SIZE];
};

// Has no padding. Unused bytes are zero.
struct redis_state {
    uint8_t kind;
    uint8_t present;
    int8_t ttl;
    char values[REDIS_ELEMENTS][REDIS_TEXT_SIZE];
};

void redis_model_apply(const struct redis_action *action, struct redis_state *state,
                       struct redis_result *out);

// Whether two results agree in what the action's shape reports.
bool redis_results_agree(const struct redis_action *action, const struct redis_result *a,
                         const struct redis_result *b);

// The value that the action writes to an element: its letter, or its bit as a number.
void redis_value_of(const struct redis_action *action, uint32_t element, char out[REDIS_TEXT_SIZE]);

static inline int64_t redis_bit_of(uint32_t index)
{
    return INT64_C(1) << (REDIS_LOW_BITS + index);
}

// Write 0 has 'A'; the last ones have small letters.
static inline char redis_letter_of(uint32_t index)
{
    return (char)(index < 26 ? 'A' + index : 'a' + index - 26);
}

// The number of fields or members that these elements stand for.
static inline int64_t redis_weight(unsigned elements)
{
    return __builtin_popcount(elements) + (elements >> REDIS_BULK & 1 ? REDIS_BULK_SIZE - 1 : 0);
}

#endif
