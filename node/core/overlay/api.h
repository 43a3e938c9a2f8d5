// SPDX-License-Identifier: Apache-2.0
// An overlay holds the uncommitted changes to some Redis keys of one slot. It answers ordinary
// requests at once, from three layers, and finally turns its changes into one commit:
//
//      the changes of the programs so far
//      what other owners have and this replica lacks (their diffs)
//      the local replica, which it never writes
//
// It lasts for one step of the node, and its replies are in that step's arena.
#ifndef NODE_CORE_OVERLAY_API_H
#define NODE_CORE_OVERLAY_API_H

#include "node/core/runtime/machine.h"
#include "node/data/program.h"

// ---- diff.c -------------------------------------------------------------------------------------

// The payload of MESSAGE_DIFF for these groups (see struct program), which may repeat.
struct slice diff_question(struct node *node, uint32_t shard, struct slice groups);

// The payload of MESSAGE_DIFFED. Errors are those of range_scan, and ERR_PROTOCOL.
int diff_answer(struct node *node, const struct key *key, struct slice question, bool is_own,
                struct slice *out);

// An answer that reports nothing, not even its clock. It is in the node's scratch buffer.
struct slice diff_empty(struct node *node);

struct diff {
    struct clock clock;  // of the shard
    bool is_same;        // as the clock in the question
    bool is_ahead;       // the leader may lack writes of this slot
    bool is_full;        // the owner's disk, so it would refuse a proposal
    bool is_partial;     // the leader lacks too much of some key for one answer
    bool is_relayed;     // set by a leader that cannot expect to sync with this owner
    bool is_baseline;    // set on the leader's own diff after region_relay_recheck has succeeded
    struct slice groups; // encoded
};

int diff_decode(struct slice answer, struct arena *arena, struct diff *out); // ERR_PROTOCOL

// Whether a dot that the question lacked may have erased a record of its groups.
bool diff_may_erase(const struct diff *diff, struct arena *arena);

// ---- records.c ----------------------------------------------------------------------------------

struct overlay;

// `key` names the database and the shard. The diffs must last as long as the overlay.
struct overlay *overlay_new(struct node *node, const struct key *key, const struct diff *diffs,
                            uint32_t count, bool only_reads);
void overlay_free(struct overlay *overlay);

// Whether a strict DEL may need the diffs of all owners, because these differ by a long backlog.
bool diffs_have_backlog(struct node *node, uint32_t shard, const struct diff *diffs,
                        uint32_t count);

// Raises the limits for one program with RETRY_IN_PARTS.
void overlay_enlarge(struct overlay *overlay);

// Begins a program on these groups. New values get `ttl_ms` unless they have another expiry.
// With `is_strict`, a DEL is postponed if it cannot tell whether it has named all records.
void overlay_begin(struct overlay *overlay, struct slice groups, uint64_t ttl_ms, bool is_strict);

// What has happened since overlay_begin.
struct overlay_run {
    // After an error, the program must be rolled back. ERR_TOO_LARGE: it does not fit this overlay.
    // ERR_STALE: the diffs are incomplete. Otherwise the local replica cannot answer yet.
    int err;
    bool is_counting;   // the error is an unfinished count or scan; other programs can still run
    bool needs_purge;   // the error is that it has passed too many expired members
    bool needs_recheck; // the error is that a RENAME may have missed a journal
    bool has_written;
    int64_t growth;        // bytes of keys and values
    uint64_t deadline_ms;  // the earliest one that it has given to a value; 0: none
    uint64_t steps;        // of work
    struct buffer effects; // struct program_effect, encoded
};

const struct overlay_run *overlay_run(const struct overlay *overlay);
bool overlay_only_deletes(const struct overlay *overlay);   // since overlay_begin
void overlay_roll_back(struct overlay *overlay);            // to overlay_begin
void overlay_end_part(struct overlay *overlay, bool keeps); // see struct execution

// ---- serve.c ------------------------------------------------------------------------------------

// Answers a get, put, delete, add, expire or read of a group.
enum serving overlay_serve(struct overlay *overlay, const struct request *request,
                           struct reply *out);

// Deletes the records that the program has found absent although a replica still stores them, if
// its user may. Otherwise a later read from other replicas, or by another clock, could show them.
void overlay_purge(struct overlay *overlay, struct execution *execution);

// ---- seal.c -------------------------------------------------------------------------------------

// Issues dots for the changes, beginning with store_mint, and appends the commit (data/term.h).
void overlay_seal(struct overlay *overlay, struct buffer *out);

// False if the changes exceed one commit and store values in several keys.
bool overlay_may_seal(const struct overlay *overlay);

// If the changes of an enlarged overlay exceed one commit, seals them as parts and returns true.
bool overlay_seal_parts(struct overlay *overlay, struct buffer *out);

// Appends the commit of the part at `*at`, which is 0 for the first, and moves past it.
void overlay_next_part(struct node *node, struct slice parts, size_t *at, struct buffer *out);

#endif
