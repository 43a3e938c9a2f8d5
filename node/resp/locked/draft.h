// SPDX-License-Identifier: Apache-2.0
// A private copy of one key, on which a script or block runs. Its commands are the ordinary ones:
// they run in a session of their own, whose requests the draft answers from memory. Each record
// keeps what was read and what the run has made of it, and commit.c writes the difference.
//
// A draft may hold only a part of a large hash or set. A request for another part is answered as if
// that part were empty, and the draft notes the miss. The run is then void and is repeated after
// the part has been read.
//
// A run on several keys has a draft for each. The first one runs the commands, and passes each
// request to the draft of its key.
#ifndef NODE_RESP_SCRIPT_DRAFT_H
#define NODE_RESP_SCRIPT_DRAFT_H

#include "node/resp/lock.h"
#include "node/resp/locked/spans.h"
#include "node/resp/rename.h"
#include "node/resp/script/budget.h"

struct draft_expiry {
    uint64_t at_ms;  // 0: never
    uint64_t ttl_ms; // if the run has set it as a duration, which the cluster's clock then measures
    bool is_set;     // by a command; otherwise a new record gets the bucket's time to live
};

struct draft_value {
    struct slice bytes; // a typed text (typed.h); empty: the record does not exist
    struct draft_expiry expiry;
    uint64_t stamp;
    struct slice position; // in score order, once spans.c has computed it
};

struct draft_record {
    struct slice key; // group and rest
    enum group_kind kind;
    bool is_known;   // `was` has been read
    bool is_gone;    // it is deleted or expired, but still on some replica
    bool is_one_sum; // it was a counter to which one node has added
    struct slice token;
    struct dot base; // see typed_base
    struct draft_value was;
    // The present run.
    struct draft_value is;
    bool is_replaced;    // by a put or a delete
    bool is_added;       // it was incremented, by `amount` in total
    bool is_conditional; // a compare-and-set command has written it
    int64_t amount;
    struct version version;    // for replies
    struct draft_record *next; // in the order of their creation
    struct draft_record *chain;
};

enum { DRAFT_KINDS = 4 };

// Its records are in the task's arena, and the values of the present run in the task's pages.
struct draft {
    struct task *task;
    struct slice key;     // without data: no command has named one yet
    uint64_t seed;        // the same for every run, so that each reads the same records
    bool is_whole;        // all records of the key have been read
    bool is_paged;        // its first page did not have all of them
    bool had_conflict;    // the store has refused the writes of an earlier run
    uint64_t fingerprint; // of the versions that have been read
    int64_t stored_count; // fields or members, as the owners have counted them; 0: unknown
    struct draft_record *first, *last;
    struct draft_record **slots; // a hash table
    uint32_t slot_count;
    uint32_t count;
    struct draft_spans spans;
    struct rename_journal journal;
    bool wants_journal; // some run has renamed the stored value
    bool knows_journal; // it has been read
    // The present run.
    struct budget *budget;
    uint32_t present[DRAFT_KINDS];
    uint32_t present_before;    // of all kinds, when the run began
    struct draft_expiry expiry; // that a new field or member inherits
    uint64_t stamp;
    uint32_t misses;      // records that were not known
    bool wants_whole;     // a command needed all records
    bool renews;          // a command has changed the expiry of the whole key
    bool removes;         // a command has deleted the whole key
    bool has_other_key;   // a command named a second key
    uint8_t wants_count;  // a command needed the number of records of this group_kind; 0: none did
    struct slice refused; // the last unsupported command that a script has called
    struct sessions all;
    struct session session;
    struct buffer output, items;
    uint32_t write_rank;  // among the run's drafts, from 1, by their first writes; 0: it has none
    struct draft *origin; // whose stored value it has after the run's renames; NULL: none
    bool is_copy;         // that value came through COPY
    // Of the first draft.
    struct key_list list;  // empty if the run's first command names its key
    struct draft **drafts; // by that list
    uint32_t written;      // drafts that have a write_rank
    bool is_void;          // a draft wants all its records, so the run may as well stop
    const char *obstacle;  // why the run cannot be committed safely, or NULL
};

// Stores what a read has found of a record. If the record does not exist, `item` has a token only
// if some replica still holds it. Returns false if the record had been read before.
bool draft_learn(struct draft *draft, const struct scan_item *item);

// Begins a run from the records as they were read. Replies use RESP3 if `is_3`.
void draft_begin(struct draft *draft, struct budget *budget, bool is_3);
void draft_end(struct draft *draft);

// The present value of a record, for a reply.
struct scan_item draft_item(struct draft *draft, struct draft_record *record);

// If the run renews a key of several pages that is about to expire, returns its old deadline, and
// otherwise UINT64_MAX. The draft may lack entries of such a key, so draft_outlive cannot save it.
uint64_t draft_renewal_due_ms(const struct draft *draft);

// The key has expired since the run. Makes the draft's values new ones, so that its commit has the
// effect that it would have had just before the expiry. Returns false if that is impossible.
bool draft_outlive(struct draft *draft);

// Runs a command and returns its reply, which is valid until the next call.
struct slice draft_run(struct draft *draft, const struct slice *args, uint32_t count);

static inline bool draft_lacks_journal(const struct draft *draft)
{
    return draft->wants_journal && !draft->knows_journal;
}

// Whether the run has used anything that has not been read.
static inline bool draft_has_missed(const struct draft *draft)
{
    return draft->misses || draft->wants_whole || draft->wants_count || draft->spans.wanted_items ||
           draft_lacks_journal(draft);
}

#endif
