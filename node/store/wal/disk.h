// SPDX-License-Identifier: Apache-2.0
// The files under the log, as a table of calls: real ones (disk_file) or memory with faults
// (disk_memory). A disk keeps numbered segments, all made alike. Writing, preparing and dropping
// are jobs: submitted from the loop's thread, done elsewhere, collected by polling on the loop's
// thread.
//
// Writes are done in the order in which they were submitted. Behind one that failed none is done:
// each fails, so that what is on the disk never tells of more than the disk has. Preparing and
// dropping are done in order too, but beside the writes, so that zero-filling a new segment does
// not hold up an acknowledgement. Nor does DISK_SYNC. No other sync of its segment may be under way
// with that one: the kernel might report a failure to one of them only.
#ifndef NODE_STORE_WAL_DISK_H
#define NODE_STORE_WAL_DISK_H

#include "base/buffer.h"

enum disk_op {
    DISK_WRITE,   // bytes at an offset of a segment, then fdatasync if asked for
    DISK_SYNC,    // puts what ended writes gave a segment on stable storage, beside later ones
    DISK_PREPARE, // makes a segment: a dropped one renamed, else a new one of zeros; durably
    DISK_DROP,    // gives a segment up: kept for a later prepare, or removed
    DISK_TRIM,    // removes dropped segments
    DISK_BALLAST, // makes the reserve that disk_calls.release gave up; spare segments go for it
};

struct disk_job {
    enum disk_op op;
    uint64_t segment;
    uint64_t offset;    // of a write; of a reserve: its largest size, or 0 for no limit
    struct slice bytes; // of a write; the caller keeps them until the job is done
    bool sync;          // of a write: the whole segment is on stable storage afterwards
    uint64_t tag;       // handed back
};

struct disk_done {
    enum disk_op op;
    uint64_t segment;
    uint64_t tag;
    int err; // 0, ERR_IO, ERR_DISK_FULL
};

struct disk;

struct disk_calls {
    // The segments there are, ascending; appends their ids to `out` as u64. ERR_IO.
    int (*list)(struct disk *disk, struct buffer *out);
    // All bytes of a segment, appended. Called at start only. ERR_NOT_FOUND, ERR_IO.
    int (*read)(struct disk *disk, uint64_t segment, struct buffer *out);
    // Puts what `read` showed on stable storage, even if an earlier sync of it failed: then memory
    // may have what the disk has not, and pass for clean. Called at start only. ERR_IO.
    int (*sync)(struct disk *disk, uint64_t segment);
    // Never fails: what goes wrong is told by the job's end. A small write without a sync may be
    // done within this call, which then waits for the page cache; nobody is woken for it.
    void (*submit)(struct disk *disk, const struct disk_job *job);
    // The next job that has ended, in any order between the kinds. False: none now.
    bool (*poll)(struct disk *disk, struct disk_done *out);
    // Waits until a job has ended that poll has not told of. False at once when none is under way.
    bool (*wait)(struct disk *disk);
    // Gives the reserve file up and all spare segments but `keep`, so that a checkpoint on a full
    // disk can go on. False: there was nothing to give up.
    bool (*release)(struct disk *disk, uint32_t keep);
    // Bytes that segments, spare ones and the reserve take.
    uint64_t (*used)(struct disk *disk);
    // Waits for all jobs and frees everything.
    void (*close)(struct disk *disk);
    // Extends a prepared segment that has not been written to, so that writes up to `size` find
    // space. It is not reused after it is dropped. ERR_DISK_FULL, ERR_IO.
    int (*grow)(struct disk *disk, uint64_t segment, uint64_t size);
};

// For qsort of what `list` gives.
static inline int disk_compare_ids(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;

    return a < b ? -1 : a > b;
}

struct disk {
    const struct disk_calls *calls;
    uint64_t segment_size; // bytes
};

#endif
