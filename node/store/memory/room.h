// SPDX-License-Identifier: Apache-2.0
// What may be written now, and when the memtable must go to the tree.
//
// How much may be written while the disk is full. As long as the reserve is there (log.h) nothing
// here matters. Without it only the free pages in the tree's own file are sure to be there, and
// deletes make more of them:
//
//     reserve there ─▶ short: few free pages ──(deletes)──▶ short: free pages ─▶ reserve there
//                      puts are refused                     small checkpoints, often
//
// Deletes free pages only once a checkpoint has brought them to the tree, so while room is short
// one follows whatever is written.
#ifndef NODE_STORE_MEMORY_ROOM_H
#define NODE_STORE_MEMORY_ROOM_H

#include "node/store/wal/log.h"

enum { ROOM_WRITERS = 256, ROOM_SAMPLE_BYTES = 64 << 10 };

struct room {
    uint64_t tree;    // free bytes in the tree's file for objects, as of the last look
    uint64_t live;    // bytes of its pages in use, as of then
    uint64_t file;    // and of all its pages
    bool few;         // too few for puts
    uint64_t look_ms; // when the next checkpoint is due, if there is anything for it
    // Recent puts in units of ROOM_SAMPLE_BYTES, by the hash of their bucket.
    uint8_t written[ROOM_WRITERS], written_most;
    uint64_t unsampled; // bytes
};

struct memtable;
struct store;

// The tree has changed: looks how much room it has now.
void room_look(struct store *store);

// The size of the reserve that is enough for a nearly empty store; 0: it needs the whole reserve.
uint64_t room_reserve_limit(const struct store *store);

// True while the log lacks a segment or the reserve for want of room.
bool room_is_short(const struct store *store);

// 0, or why puts are refused for want of room: ERR_DISK_FULL, or ERR_OVERLOADED when a checkpoint
// will soon have made some.
int room_refusal(const struct store *store);

// As store_refusal, but to be held to the pace of a checkpoint that goes on is no trouble.
int room_trouble(const struct store *store);

// Whether background work may add a record to the memtable. While the tree is busy, half of what
// the memtable may hold is left to clients.
bool room_is_spare(const struct store *store);

// When a checkpoint is due for want of room (clock of the turns), UINT64_MAX: not at all.
uint64_t room_due_ms(const struct store *store);

// Whether something may be written now; `use` as of the log.
int store_admit(const struct store *store, enum log_use use);

void room_sample(struct room *room, struct slice bucket);

// Notes a write for store_favors.
static inline void room_count(struct room *room, struct slice bucket, uint64_t bytes)
{
    room->unsampled += bytes;
    if (room->unsampled >= ROOM_SAMPLE_BYTES)
        room_sample(room, bucket);
}

// store_admit for a put into this bucket.
int room_admit_put(const struct store *store, struct slice bucket);

// True when what holds up checkpoints must end now.
bool checkpoint_presses(const struct store *store);

// Whether the memtable has also used up the margin in which the expiry sweep may finish its round.
bool checkpoint_is_overdue(const struct store *store);

// How near the next checkpoint is, in thousandths, when the last one has the log up to there.
uint32_t room_filled(const struct store *store, uint64_t position);

// Bytes of the tree's pages that the keys of a memtable fall on. A transaction copies each.
uint64_t room_copied(const struct store *store, const struct memtable *table);

// A log without another segment gets one back from the next checkpoint, unless that has no room.
int room_append_refusal(const struct store *store, int err);

// Whether a start may keep a memtable of this size.
bool room_fits_start(const struct store *store, uint64_t bytes);

// Whether a start or a stop should leave a checkpoint for when the node serves. It would
// copy `copied` bytes of pages, and its records take `bytes` of memory.
bool room_may_postpone(const struct store *store, uint64_t copied, uint64_t bytes);

#endif
