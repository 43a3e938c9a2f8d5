// SPDX-License-Identifier: Apache-2.0
// Where items and index entries are stored: a bucket, a group of records that are read together,
// and the rest of the record's name within it.
//
//   item         $table.TABLE          group: table's id, hash key    rest: range key
//   index entry  $index.TABLE.INDEX    group: table's id, hash key    rest: range key, item's keys
//   table        $tables               group: "tables"                rest: its name
//
// Hash and range key are those of the index there. Each key is its type's letter and its bytes; of
// numbers such bytes as sort as the numbers do. A long one is cut, and ends with a hash of all.
//
// In an entry, each key has its size before it. In a sorted index the range key does not: its zero
// bytes are escaped, and two zeros end it, so entries are in the order of their range keys.
#ifndef NODE_DYNAMO_SCHEMA_PLACE_H
#define NODE_DYNAMO_SCHEMA_PLACE_H

#include "node/data/span.h"
#include "node/dynamo/schema/table.h"

enum {
    PLACE_GROUP_SIZE_MAX = 1016, // bytes
    PLACE_REST_SIZE_MAX = 1016,
    PLACE_BUCKET_SIZE_MAX = 255,
};

struct place {
    struct slice bucket;
    struct slice group;
    struct slice rest;
};

struct place place_of_table(struct slice name);

// `keys` has at least the table's keys; other attributes are passed over.
struct place place_of_item(struct arena *arena, const struct table *table,
                           const struct attribute *keys);

// `keys` has the keys of index and table.
struct place place_of_entry(struct arena *arena, const struct table *table,
                            const struct table_index *index, const struct attribute *keys);

struct slice place_bucket(struct arena *arena, const struct table *table,
                          const struct table_index *index);

// The group of all with that hash key.
struct slice place_group(struct arena *arena, const struct table *table,
                         const struct attribute *hash);

// Whether a record in the table's buckets is this table's and not a deleted one's.
bool place_is_of(const struct table *table, struct slice group);

// The value of the hash key in a group of a table or index, for reports. A number is written into
// `digits`. The group of any other bucket is returned as it is.
struct slice place_partition_key(struct slice bucket, struct slice group,
                                 char digits[DECIMAL_TEXT_MAX]);

// The same for one key, which begins with the letter of its type.
struct slice place_key_value(struct slice key, char digits[DECIMAL_TEXT_MAX]);

// Bytes that sort as the values do, without the letter.
struct slice place_sorted(struct arena *arena, const struct attribute *value);

// ---- order. `index` is a global index, or NULL for the table's own records.

// Whether rests sort as the range keys do, apart from ties.
bool place_is_sorted(const struct table_index *index);

// Long range keys are cut, so rests that begin with the same tie may be in any order. Empty if the
// rest is too short to have one.
struct slice place_tie(const struct table_index *index, struct slice rest);

// A span that includes the rests with this range key, or with one that begins so.
struct place_bounds {
    struct slice low;  // inclusive
    struct slice high; // exclusive
    bool is_exact;     // otherwise the key is long, and the span includes its whole tie
};
struct place_key {
    enum attribute_type type;
    struct slice sorted;
    bool is_prefix;
};
struct place_bounds place_bounds(struct arena *arena, const struct table_index *index,
                                 const struct place_key *key);

static inline bool place_equal(const struct place *a, const struct place *b)
{
    return slice_equal(a->bucket, b->bucket) && slice_equal(a->group, b->group) &&
           slice_equal(a->rest, b->rest);
}

#endif
