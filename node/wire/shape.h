// SPDX-License-Identifier: Apache-2.0
// How a struct is spelled as a MessagePack map: a row for each field, by which it is written and
// read back. For the files of this folder.
//
// Readers pass over fields that they do not know, and take the default for those that are missing.
#ifndef NODE_WIRE_SHAPE_H
#define NODE_WIRE_SHAPE_H

#include "base/arena.h"
#include "base/pack.h"

#include <stddef.h>

enum field_type {
    FIELD_BOOL,
    FIELD_TRUE, // a bool that is left out when it is false
    FIELD_U32,
    FIELD_U64,
    FIELD_SOME,     // u64 that is left out when it is 0
    FIELD_I64,      // int64_t
    FIELD_TIME,     // u64; nil for 0
    FIELD_ANSWERED, // int64_t; nil for -1
    FIELD_STAMP_MS, // for strangers, of a stamp: not read
    FIELD_ID,       // u64 as 16 hex digits: JavaScript has no 64-bit integers
    FIELD_DOT,
    FIELD_LEVEL,
    FIELD_ENUM,  // by `words`
    FIELD_STATE, // the same; one of a newer build is the first of them
    FIELD_ERR,   // its code; nil for 0
    FIELD_BIN,   // struct slice
    FIELD_TOKEN, // the same; nil for none
    FIELD_HASH,  // the same, of a tree key
    FIELD_TEXT,  // struct slice
    FIELD_NAME,  // the same; left out when it is empty
    FIELD_CHARS, // an array of `max` characters, terminated
    FIELD_CLOCK,
    FIELD_LIST,  // a pointer to `items`; `count` says where their number stands; at most `max`
    FIELD_MAYBE, // one of `items`, if the bool at `count` says so; the last field
    FIELD_WORD = FIELD_TEXT, // as status has them
    FIELD_TOTAL = FIELD_U64
};

struct shape;

struct field {
    char name[24]; // empty: the items of a list are no maps, but this value
    uint32_t name_size;
    enum field_type type;
    size_t place; // in the struct
    uint64_t max; // of a number, too
    size_t count;
    const void *more; // items: struct shape; words: const char *const, the last is NULL
};

struct shape {
    const struct field *fields;
    uint32_t count;
    size_t size; // of the struct
};

// Rows of a table of fields; FIELD where the member has the field's name.
#define FIELD(type, in, member) FIELD_AS(#member, type, in, member)
#define FIELD_AS(name, type, in, member)                                                           \
    FIELD_ROW(name, type, in, member, FIELD_##type == FIELD_U32 ? UINT32_MAX : UINT64_MAX, 0, NULL)
#define FIELD_WORDS(name, type, in, member, words) FIELD_ROW(name, type, in, member, 0, 0, words)
#define FIELD_TEXT_OF(name, in, member)                                                            \
    FIELD_ROW(name, CHARS, in, member, sizeof((struct in *)NULL)->member, 0, NULL)
#define FIELD_ITEMS(name, type, in, member, counter, items, max)                                   \
    FIELD_ROW(name, type, in, member, max, offsetof(struct in, counter), items)
#define FIELD_ROW(name, type, in, member, max, count, more)                                        \
    {                                                                                              \
        name, sizeof(name) - 1, FIELD_##type, offsetof(struct in, member), max, count, more        \
    }
#define SHAPE(fields, in)                                                                          \
    {                                                                                              \
        fields, sizeof(fields) / sizeof *(fields), sizeof(struct in)                               \
    }

// A map of all fields.
void shape_write(const struct shape *shape, const void *from, struct buffer *out);

// The fields alone, for a map that has others too, and how many of them are written.
uint32_t shape_count(const struct shape *shape, const void *from);
void shape_write_fields(const struct shape *shape, const void *from, struct buffer *out);

// What is read points into the bytes, or lives in the arena. Sets fields->failed on anything that
// does not fit.
void shape_read(const struct shape *shape, struct pack_fields *fields, struct arena *arena,
                void *into);

// One value without its name. 0 or ERR_INVALID.
void field_write(const struct field *field, const void *from, struct buffer *out);
int field_read(const struct field *field, const msgpack_object *value, struct arena *arena,
               void *into);

#endif
