// SPDX-License-Identifier: Apache-2.0
// A table's description: as clients see it, and what operations need of it.
//
// Stored is {"Table": what DescribeTable says, "Id": "...", "TimeToLive": "...", "Tags": [...]}.
// The id is new for each table that is created: its records are told by it from those of an earlier
// table of the same name. Settings without effect are stored in the member "Settings" of the table
// or index, which clients do not see.
#ifndef NODE_DYNAMO_SCHEMA_TABLE_H
#define NODE_DYNAMO_SCHEMA_TABLE_H

#include "node/dynamo/values/attribute.h"

enum { TAGS_MAX = 50, LOCAL_MAX = 5, GLOBAL_MAX = 20 }; // tags and indexes of one table

// Members of the stored description that clients do not see.
#define TABLE_INDEX_CHANGE "IndexChange"
#define TABLE_LEASE        "Lease"
#define TABLE_LEASE_HELD   "held"

struct table_key {
    struct slice name; // empty: there is none
    enum attribute_type type;
};

struct table_keys {
    struct table_key hash;
    struct table_key range;
    bool of_index;
};

enum table_projection {
    PROJECTION_ALL,
    PROJECTION_KEYS,
    PROJECTION_INCLUDE, // keys and `included`
};

enum index_status {
    INDEX_ACTIVE,
    INDEX_CREATING, // not all items are in it
    INDEX_DELETING,
};

struct table_index {
    struct slice name;
    struct table_keys keys;
    bool is_global;
    bool is_sorted; // its entries are named in order (place.h); false if release 0.2 created it
    enum index_status status;
    enum table_projection projection;
    const struct json *included; // names
};

struct table {
    struct slice name;
    uint64_t id;
    struct table_keys keys;
    const struct table_index *indexes;
    uint32_t index_count;
    struct slice time_to_live; // the attribute; empty: items do not expire
    const struct json *record; // all that is stored
    // The premise of writes. It changes with the table's ID, set of indexes and TTL attribute.
    uint64_t version;
    bool is_leased; // see operations/lease.h
};

// What is stored of a table. The text must outlive `out`. ERR_DAMAGED.
int table_parse(struct arena *arena, struct slice text, struct table *out);

// {"NAME": the description}, with another status when one is given.
void table_describe(const struct table *table, const char *name, const char *status,
                    struct buffer *out);

// Whether items have entries in the index: a local one is read from the items themselves.
static inline bool table_keeps_entries(const struct table_index *index)
{
    return index->is_global && index->status != INDEX_DELETING;
}

bool table_has_entries(const struct table *table);

// NULL: there is no such index.
const struct table_index *table_index(const struct table *table, struct slice name);

// Whether the attributes are exactly these keys, of their types and lengths.
int table_check_key(struct scope *scope, const struct table_keys *keys,
                    const struct attribute *given);

// Whether an item has the table's keys, and no index key of another type.
int table_check_item(struct scope *scope, const struct table *table, const struct attribute *item);

// The same after an update. An index key that the update leaves alone may be invalid: the item can
// be older than the index.
int table_check_update(struct scope *scope, const struct table *table, const struct attribute *old,
                       const struct attribute *item);

// Refuses a table that has deletion protection.
int table_check_deletable(struct scope *scope, const struct table *table);

bool table_is_key(const struct table_keys *keys, struct slice name);

// Whether the item has these keys. An empty or oversized value keeps an item out of an index.
bool table_has_keys(const struct table_keys *keys, const struct attribute *item);

// What `out` has of an item, with these keys of it as well.
void table_add_keys(struct arena *arena, const struct table_keys *keys,
                    const struct attribute *item, struct attribute *out);

// The attributes of an item that the index shows. The item must have the keys of the index.
struct attribute table_project(struct arena *arena, const struct table *table,
                               const struct table_index *index, const struct attribute *item);

// When the item expires in milliseconds; 0: never. Times more than five years ago count as none, as
// at Amazon.
uint64_t table_expires_ms(const struct table *table, const struct attribute *item, uint64_t now_ms);

#endif
