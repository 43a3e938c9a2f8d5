// SPDX-License-Identifier: Apache-2.0
// Groups of records as a command reads them: the text under a key, or the fields or members, page
// after page, those of several keys side by side.
#ifndef NODE_RESP_GATHER_H
#define NODE_RESP_GATHER_H

#include "node/resp/task.h"

struct record {
    struct slice rest; // kind and name; empty: the text
    struct typed_view view;
    struct slice token;
    uint64_t counter; // of its dot, which orders the records of a plain commit
    struct record *next;
};

struct gathered {
    struct record *first;
    struct record *last;
    uint32_t count;
    struct record *gone; // with wants_tokens: deleted or expired, but still on some replica
    uint32_t gone_count;
    struct slice after; // up to where it was read
    bool more;
    bool is_other; // there are records that were passed over
};

enum { GATHER_DEADLINE_ITEMS = 4 }; // the first page of a read for a key's deadline

struct gather {
    uint32_t arg; // the first key
    uint32_t count;
    uint32_t gap;       // arguments between two keys
    uint32_t items_max; // of a page; 0: as many as there is room for
    bool is_whole;      // all pages; otherwise up to the first that has a record
    uint32_t least;     // without is_whole: reads on until it has so many records
    bool fills_commit;  // or until all keys together have enough for a plain commit
    struct slice after; // with one key: where to go on
    bool wants_values;
    bool wants_tokens;
    bool removes; // the command deletes the key, and is done if this read finds nothing
    void (*then)(struct task *task);
    // If set, it gives `least` after each round of pages.
    uint32_t (*wanted)(const struct task *task);
    enum group_kind only;    // a hash or a set is wanted, and other records are passed over
    uint32_t total;          // records of all keys, including those that are gone
    size_t bytes;            // of their names and values
    struct gathered *groups; // by key
    uint32_t *asked;         // keys that this round asks for
};

// Reads; `then` finds task->gather, which stays until the next one. The command keeps its
// arguments.
void gather_start(struct task *task, const struct gather *wish);

// What a group is, by its first record: an enum group_kind; -1: nothing.
int gathered_kind(const struct gathered *group);

// When the last of these records expires; 0: never, or there is none.
uint64_t records_deadline(const struct record *first);

// Whether its records have several types, which a partition can cause.
bool gathered_is_mixed(const struct gathered *group);

// The hash or set (`only`) under the key of that number; without records where there is nothing.
// NULL: it is something else, and the command is answered.
const struct gathered *gathered_of(struct task *task, uint32_t at);

static inline int record_kind(const struct record *record)
{
    return record->rest.size ? record->rest.data[0] : GROUP_TEXT;
}

// Of a field or a member.
static inline struct slice record_name(const struct record *record)
{
    return slice_of(record->rest.data + 1, record->rest.size - 1);
}

// Where a record of the key at `arg` lies in the order in which groups are read.
void gather_place(struct task *task, uint32_t arg, struct slice rest, uint8_t out[TREE_KEY_SIZE]);

// Puts the records of a small group into the order in which they were written, or by score.
void gathered_sort(struct gathered *group);

#endif
