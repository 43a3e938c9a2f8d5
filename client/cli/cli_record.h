// SPDX-License-Identifier: Apache-2.0
// Records in files: a line each, read by load and written by dump.
//
//   TSV    key TAB value; \t, \n, \r and \\ stand for a tab, a line feed, a carriage return and a
//          backslash, all other bytes for themselves. A third column is a mistake, unless it is
//          empty
//   JSON   {"bucket": ..., "key": ..., "value": ...}; a member "encoding" (of the value),
//          "key_encoding" or "bucket_encoding" of "base64" says that the text is one;
//          "expires_ms" since 1970. A value that is no string is stored as its JSON, and a key may
//          be a number. Siblings are
//          "values": [{"value": ..., "encoding": ..., "expires_ms": ...}, ...]
//          Of a set there is an object for each member, {"bucket": ..., "set": ..., "member": ...},
//          and of a hash {"bucket": ..., "hash": ..., "field": ..., "value": ...}.
//          A sorted set has {"bucket": ..., "zset": ..., "member": ..., "value": SCORE}.
//          An object with "rules" is no record: it says how its bucket is set, see cli_rules.h
#ifndef CLIENT_CLI_CLI_RECORD_H
#define CLIENT_CLI_CLI_RECORD_H

#include "base/arena.h"
#include "base/buffer.h"
#include "client/lib/api.h"
#include "client/quorate.h"
#include "node/data/group.h"

struct record_value {
    size_t at; // in the record's bytes
    size_t size;
    uint64_t expires_ms; // 0: never
};

enum { RECORD_VALUES_MAX = 128 };

struct record {
    struct buffer bytes; // of all that follows
    size_t bucket_size;  // 0: none named; at the start of bytes
    size_t key_at, key_size;
    enum group_kind kind;
    size_t field_at, field_size; // of a set or hash
    struct record_value values[RECORD_VALUES_MAX];
    uint32_t count;
    bool has_rules; // of the bucket; then there are no values
    struct bucket_rules rules;
    // JSON: members to take instead of "key" and "value"; NULL: these
    const char *key_name, *value_name;
    // With key_name alone, the first object decides whether whole objects are the values.
    enum { VALUE_UNDECIDED, VALUE_IS_MEMBER, VALUE_IS_OBJECT } value_form;
    bool has_ttl;       // a member such as "ttl", but no "expires_ms"
    struct arena arena; // of the JSON that is being read
};

void record_done(struct record *record);

// Reads a line without its end. ERR_INVALID: `why` (size 160) says what is wrong.
int record_read_tsv(struct slice line, struct record *record, char why[160]);
int record_read_json(struct slice line, struct record *record, char why[160]);

// Reads only the members that record_write_names writes; the record has no values.
struct json;
int record_read_names(const struct json *object, struct record *record, char why[160]);

// Moves the record to another bucket.
void record_rename(struct record *record, struct slice bucket);

bool bytes_equal(struct quorate_bytes a, struct quorate_bytes b);

// Makes it a key and a value that never expires.
void record_set(struct record *record, struct slice key, struct slice value);

// Slices and bytes of what was read; valid until the record is read again.
struct quorate_key record_key(const struct record *record);
struct quorate_bytes record_value(const struct record *record, uint32_t index);

// Appends a column of TSV.
void record_write_field(struct quorate_bytes field, struct buffer *out);

// Appends a line. ERR_CONFLICT when there are siblings, which only JSON can tell.
// `compact` also uses base64 for UTF-8 values with many control characters.
int record_write_tsv(const struct quorate_item *item, struct buffer *out);
void record_write_json(const struct quorate_item *item, bool compact, struct buffer *out);

// The same for a member of a set, or a field of a hash.
void record_write_part(struct quorate_key key, enum group_kind kind,
                       const struct quorate_field *part, bool compact, struct buffer *out);

// Appends the members that name a record, by the key that it has in its bucket.
void record_write_names(struct quorate_key key, struct buffer *out);

#endif
