// SPDX-License-Identifier: Apache-2.0
// The store as its driver sees it: opening, the turn of the loop, closing. What the machine sees is
// node/core/store.h.
//
// A turn: store_poll (log completions), the machine's steps, store_turn_end, and only then may the
// driver send what waits for nothing. Everything here is for one thread, the loop's.
//
// A test or the simulator opens one without any file:
//
//     struct disk *disk = disk_memory_new(64 << 10, seed);
//     struct tree *tree = tree_memory_new();
//     struct store_settings settings = store_settings_default();
//     settings.actor = 1;
//     settings.segment_bytes = 64 << 10;
//     store_open(&settings, disk, tree, &store, &found);
//     ... store_apply(...); store_turn_end(store, now_ms); store_poll(store); store_durable(store)
//     disk_memory_crash(disk, DISK_CRASH_TEAR);    // a crash; without one: store_close(store)
//     tree_memory_crash(tree);
//     store_abandon(store);
//     store_open(&settings, disk, tree, ...);      // again, with a fresh actor
//     disk->calls->close(disk); tree->calls->close(tree);
#ifndef NODE_STORE_ENGINE_H
#define NODE_STORE_ENGINE_H

#include "node/core/store.h"
#include "node/store/aside.h"
#include "node/store/common/settings.h"
#include "node/store/tree/tree.h"
#include "node/store/wal/disk.h"

// Mode sync, 16 MiB segments, 32 MiB or 100,000 keys a memtable, 2 MiB a step, 64 MiB of dots,
// 1 GiB map, 64 MiB reserve, 1000 ms, a round an hour, 256 pieces; actor 0.
struct store_settings store_settings_default(void);

enum { STORE_ERROR_SIZE = 1024 };

// What a start found.
struct store_found {
    bool fresh;     // nothing was there
    bool clean;     // closed properly: nothing was replayed
    uint64_t node;  // id of the node (engine_open_directory), made once
    uint64_t actor; // of this life
    uint64_t keys;
    uint64_t replayed;            // log records applied again
    uint64_t torn_bytes;          // cut off the end of the log
    uint32_t dots_damaged;        // records of the dot log that were left out
    uint64_t ms;                  // time taken (engine_open_directory)
    bool copied;                  // the disk copies the tree as it is written (os_is_copied)
    struct aside aside;           // what this start has set aside (engine_open_directory)
    char error[STORE_ERROR_SIZE]; // on failure: a sentence, what failed: what to do
};

// Why no store can be opened with these sizes, or NULL.
const char *store_settings_flaw(const struct store_settings *settings);

// Opens the store over a disk and a tree, which stay the caller's and outlive the store. Waits for
// them. On failure nothing but found->error is written. ERR_DAMAGED: something durable is missing
// or changed; ERR_INVALID: settings that contradict each other or the disk; ERR_IO; ERR_DISK_FULL.
int store_open(const struct store_settings *settings, struct disk *disk, struct tree *tree,
               struct store **out, struct store_found *found);

// Ends the turn: slices given out in it die, the buffered log bytes go to the writer if it is
// idle, a finished checkpoint is taken over, a due one started. `now_ms`: any clock that never
// goes back.
void store_turn_end(struct store *store, uint64_t now_ms);

// Collects what the writer has finished; afterwards store_durable tells how far. To be called
// after each wake and as often as one likes. Not 0: ERR_IO, for ever: a write or sync of the log
// failed and nobody knows what the disk holds; nothing more becomes durable and the process must
// stop.
int store_poll(struct store *store);

// When store_turn_end wants to be called even though nothing happens (same clock), UINT64_MAX:
// never.
uint64_t store_deadline(const struct store *store);

// Waits until everything applied so far is durable (as store_poll would tell). ERR_IO.
int store_flush(struct store *store);

// Asks for a checkpoint as soon as possible, however little there is to write.
void store_checkpoint(struct store *store);

// Checkpoints, marks the store as cleanly closed and frees it. The first error met is returned and
// harms nothing: the next start replays the log. Frees it in any case; accepts NULL.
int store_close(struct store *store);

// Frees the store as a crash would leave it. Waits for what the disk and the tree are doing.
// Accepts NULL.
void store_abandon(struct store *store);

// ---------------------------------------------------------------- real files

// Makes and locks the directory and opens the store in it:
//
//     DIR/lock      held while a process runs here; its text is the process id
//     DIR/identity  the node's id, made once; survives an emptied store
//     DIR/log/      segments, spare segments, the reserve (ballast)
//     DIR/tree/     LMDB
//     DIR/tree/data.mdb-new/ a copy of it, while that is made
//     DIR/index/    runs of the index of names; may go at any time
//     DIR/feed/     the change log; may go at any time
//     DIR/aside-.../ what was set aside, see aside.h
//
// Draws the actor. store_close (or store_abandon) releases everything. ERR_LOCKED: a process runs
// here (its id is in the text); ERR_READ_ONLY; ERR_NOT_FOUND; ERR_INVALID (a file in the place of a
// directory, made by a newer version); ERR_DAMAGED; ERR_IO; ERR_DISK_FULL.
int engine_open_directory(const struct engine_place *place, const struct store_settings *settings,
                          struct store **out, struct store_found *found);

// The format that the directory is marked with (FINALIZED_*, or 1), which engine_open_directory
// raises to the current one. 0: it has no valid identity file.
uint32_t engine_directory_format(const char *path);

// The checks of engine_open_directory that need no write, with the same errors. The log is not
// read. ERR_LOCKED means that a process runs here and that nothing else is wrong.
int engine_check_directory(const struct engine_place *place, const struct store_settings *settings,
                           struct store_found *found);

// Sets `out` (may be NULL) to what store_meta_get would return for the store in this directory. It
// takes no lock and writes nothing, so a node may be running there. ERR_NOT_FOUND, also without a
// store; ERR_DAMAGED; ERR_IO.
int engine_peek(const char *path, const char *name, struct buffer *out);

#endif
