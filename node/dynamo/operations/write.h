// SPDX-License-Identifier: Apache-2.0
// One item written: read, judged, changed, and put if nobody came first; otherwise again.
//
// Index entries. A new entry is written before the item, and an old one is deleted after it. An
// entry may therefore belong to an item that does not have these values yet, or any more, and a
// reader of an index checks each item.
//
// An old entry is deleted only if it has not been written since before the item was replaced. A
// writer that restores the old value reads the item later and writes the entry first, so the entry
// stays. This does not protect a writer that creates the item: "absent" can hold again after others
// have created and deleted the item and its entry. A creator therefore writes its entries once more
// after the item. If it dies in between, the background check (job.h) adds what is missing.
//
// An entry expires with its item. A writer that lost a race may have given it another expiry, so
// from the second attempt on entries are rewritten, even if the write is refused in the end. The
// write of the item may fail, so an entry of the old item gets an earlier expiry only afterwards.
//
// lease.h and recheck.h explain how a write is ordered with the changes of its table.
#ifndef NODE_DYNAMO_OPERATIONS_WRITE_H
#define NODE_DYNAMO_OPERATIONS_WRITE_H

#include "node/dynamo/expressions/expression.h"
#include "node/dynamo/operations/operation.h"

enum write_kind {
    WRITE_PUT,
    WRITE_UPDATE,
    WRITE_DELETE,
    WRITE_RENEW, // rewrites the item as it is, with its expiry and its index entries
};

struct write {
    // What is wanted; all of it outlives the write.
    enum write_kind kind;
    const struct table *table;
    struct attribute given;             // the item, or the key of one
    const struct expression *condition; // NULL: none
    const struct change *changes;
    bool is_whole_request; // items_parse has made it, so the leader can too (program.h)
    bool wants_old;        // `old` is looked at afterwards
    void (*then)(struct operation *op, struct write *write);
    // Set if `table` is cached. It is called instead of `then` if that table no longer exists.
    void (*restart)(struct operation *op, struct write *write);
    // What came of it. A refusal stands in the scope.
    struct scope scope;
    bool is_uncertain;    // the fault does not mean that nothing was written
    struct attribute old; // without members: there was none
    struct attribute new;
    // Its own.
    struct arena arena; // of one attempt
    struct place place; // may be given
    bool is_delegated;  // to the leader, so `old` and `new` are unknown
    struct slice token;
    struct dynamo_lock lock; // from the read of the item until its write
    bool reads;              // before it writes
    bool first;              // it does not, since the store can judge: there must be no such item
    bool found;
    struct premise premise;
    uint32_t verifications; // of the premise
    bool is_judged;         // the last read of the item was evaluated
    bool is_stored;         // the store has acknowledged the item
    bool is_orphaned;       // its table has been deleted
    bool is_contended;      // another writer has touched an entry of a new item
    uint32_t attempts;      // that somebody else came before
    uint32_t entries;       // questions about index entries without an answer
    struct entry *stale;    // to delete after the item
    struct entry *fresh;    // written before the item
    struct write *parent;   // of a renewal that completes another write
    struct known *known;    // the description that such a renewal uses
};

// Whether `given` and `changes` suit the table's keys.
int write_check(struct scope *scope, const struct write *write);

// Sets `old` from a read of the item, tests the condition and computes `new`, all in the write's
// arena. A refusal is noted in its scope. Every write is refused after its request's deadline.
int write_evaluate(struct operation *op, struct write *write, const struct dynamo_answer *answer);

// Whether the same request would leave the item as it is once this write has taken effect.
bool write_is_repeatable(struct write *write);

// The entries that `old` and `new` have in a global index.
struct entry_move {
    bool had, has;
    bool stays; // both have the same one
    struct place old, new;
};
struct entry_move write_entry_move(struct arena *arena, const struct write *write,
                                   const struct table_index *index);

// Whether a latest read of the table's description proves that it has been deleted.
bool write_table_is_gone(struct arena *arena, const struct table *table,
                         const struct dynamo_answer *answer);

// Calls `then` once, perhaps at once. The write is the caller's, and outlives the operation's last
// answer: it lies in the operation's arena.
void write_begin(struct operation *op, struct write *write);

// Steps for recheck.c. write_read_early returns false if the write needs no read. A `step` that is
// not NULL says why the outcome is unknown.
bool write_read_early(struct operation *op, struct write *write, operation_then *then, void *what);
void write_judge(struct operation *op, struct write *write, const struct dynamo_answer *answer);
void write_renew_stored(struct operation *op, struct write *renewal); // its parent's item, unread
void write_orphaned(struct operation *op, struct write *write);       // its table has been deleted
void write_finish(struct operation *op, struct write *write, const char *step);

// What an index has of an item, appended: the keys of index and table.
void write_entry(struct arena *arena, const struct table *table, const struct table_index *index,
                 const struct attribute *item, struct buffer *out);

// What the write holds, once `then` has used it.
void write_done(struct write *write);

#endif
