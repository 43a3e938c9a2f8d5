// SPDX-License-Identifier: Apache-2.0
// Each segment is two images: what is on stable storage, and what a reader sees now. A list keeps
// the writes that are in the second and not yet in the first, so that a crash can keep some of
// them.
//
//     submit ─▶ waiting jobs ─▶ (complete) ─▶ seen ─▶ (sync) ─▶ stable
//                                              └── crash: lose, keep, cut or tear ──▶ both
#include "node/store/wal/disk_memory.h"

#include "base/check.h"
#include "base/err.h"
#include "base/rng.h"
#include "node/store/common/faults.h"

#include <stdlib.h>

enum { SECTOR_SIZE = 512, SPARE_SEGMENTS = 2 };

struct memory_segment {
    uint64_t id; // 0: a spare one
    uint64_t size;
    uint64_t stored; // bytes in each image; the rest of the segment is zeros and takes no memory
    uint8_t *stable;
    uint8_t *seen;
};

// A range written to a segment and not synced.
struct memory_write {
    uint64_t id;
    uint64_t offset;
    size_t size;
    uint64_t number; // so many were before it
};

struct disk_memory {
    struct disk disk;
    struct rng rng;
    bool eager;
    bool ballast;
    uint32_t limit;   // segments; 0: none
    uint64_t *room;   // bytes, shared with a tree
    uint64_t plenty;  // the same when nobody limits them
    uint64_t reserve; // of them the reserve takes so many
    struct memory_segment *segments;
    size_t segment_count;
    uint64_t written;      // writes so far
    struct buffer writes;  // struct memory_write
    struct buffer waiting; // struct disk_job
    struct buffer done;    // struct disk_done
    struct faults faults;
    int write_err; // of the first write that failed since the start
};

static struct disk_memory *memory_of(struct disk *disk)
{
    return (struct disk_memory *)disk;
}

static const struct disk_memory *memory_of_const(const struct disk *disk)
{
    return (const struct disk_memory *)disk;
}

static struct memory_segment *segment_find(const struct disk_memory *memory, uint64_t id)
{
    for (size_t i = 0; i < memory->segment_count; i++) {
        if (memory->segments[i].id == id)
            return &memory->segments[i];
    }
    return NULL;
}

// Extends both images to this offset at least.
static void segment_store(struct memory_segment *segment, uint64_t end)
{
    if (end <= segment->stored)
        return;
    end = end + end / 4 < segment->size ? end + end / 4 : segment->size;
    segment->stable = memory_grow(segment->stable, end);
    segment->seen = memory_grow(segment->seen, end);
    memset(segment->stable + segment->stored, 0, end - segment->stored);
    memset(segment->seen + segment->stored, 0, end - segment->stored);
    segment->stored = end;
}

static int memory_list(struct disk *disk, struct buffer *out)
{
    struct disk_memory *memory = memory_of(disk);
    size_t from = out->size;
    int err = faults_next(&memory->faults);

    memory->write_err = 0; // who lists the segments starts
    if (err)
        return err;
    for (size_t i = 0; i < memory->segment_count; i++) {
        if (memory->segments[i].id)
            buffer_add(out, &memory->segments[i].id, sizeof(uint64_t));
    }
    if (out->size > from)
        qsort(out->data + from, (out->size - from) / sizeof(uint64_t), sizeof(uint64_t),
              disk_compare_ids);
    return 0;
}

static int memory_read(struct disk *disk, uint64_t id, struct buffer *out)
{
    struct disk_memory *memory = memory_of(disk);
    const struct memory_segment *segment = segment_find(memory, id);
    int err = faults_next(&memory->faults);

    if (!err && !segment)
        err = ERR_NOT_FOUND;
    if (err)
        return err;
    buffer_add(out, segment->seen, segment->stored);
    memset(buffer_reserve(out, segment->size - segment->stored), 0,
           segment->size - segment->stored);
    out->size += segment->size - segment->stored;
    return 0;
}

// Of the first `before` writes. The two images differ in what the list names and nowhere else.
static void segment_sync_some(struct disk_memory *memory, struct memory_segment *segment,
                              uint64_t before)
{
    struct memory_write *writes = (void *)memory->writes.data;
    size_t count = memory->writes.size / sizeof *writes;
    size_t kept = 0;

    for (size_t i = 0; i < count; i++) {
        if (writes[i].id == segment->id && writes[i].number < before)
            memcpy(segment->stable + writes[i].offset, segment->seen + writes[i].offset,
                   writes[i].size);
        else
            writes[kept++] = writes[i];
    }
    memory->writes.size = kept * sizeof *writes;
}

static void segment_sync(struct disk_memory *memory, struct memory_segment *segment)
{
    segment_sync_some(memory, segment, memory->written);
}

static int sync_do(struct disk_memory *memory, uint64_t id, uint64_t before)
{
    struct memory_segment *segment = segment_find(memory, id);
    int err = faults_next(&memory->faults);

    if (!err && !segment)
        err = ERR_NOT_FOUND;
    if (!err)
        segment_sync_some(memory, segment, before);
    return err;
}

static int memory_sync(struct disk *disk, uint64_t id)
{
    return sync_do(memory_of(disk), id, memory_of(disk)->written);
}

// The first `size` bytes of a write become visible.
static void write_see(struct disk_memory *memory, const struct disk_job *job, size_t size)
{
    struct memory_segment *segment = segment_find(memory, job->segment);
    struct memory_write write = {job->segment, job->offset, size, memory->written++};

    check(segment && job->offset + size <= segment->size);
    if (size == 0)
        return;
    segment_store(segment, job->offset + size);
    memcpy(segment->seen + job->offset, job->bytes.data, size);
    buffer_add(&memory->writes, &write, sizeof write);
}

static int write_and_sync(struct disk_memory *memory, const struct disk_job *job)
{
    int err = faults_next(&memory->faults);

    if (err) {
        write_see(memory, job, (size_t)rng_below(&memory->rng, job->bytes.size + 1));
        return err;
    }
    write_see(memory, job, job->bytes.size);
    if (!job->sync)
        return 0;
    err = faults_next(&memory->faults);
    if (!err)
        segment_sync(memory, segment_find(memory, job->segment));
    return err;
}

static int write_do(struct disk_memory *memory, const struct disk_job *job)
{
    if (!memory->write_err)
        memory->write_err = write_and_sync(memory, job);
    return memory->write_err;
}

static bool room_for(const struct disk_memory *memory, uint64_t size)
{
    return (memory->limit == 0 || memory->segment_count + memory->ballast < memory->limit) &&
           *memory->room >= size;
}

// A spare one keeps its old bytes, as a renamed file does.
static int prepare_do(struct disk_memory *memory, uint64_t id)
{
    struct memory_segment *segment = segment_find(memory, 0);
    int err = faults_next(&memory->faults);

    check(id && !segment_find(memory, id));
    if (err)
        return err;
    if (segment) {
        segment->id = id;
        return 0;
    }
    if (!room_for(memory, memory->disk.segment_size))
        return ERR_DISK_FULL;
    *memory->room -= memory->disk.segment_size;
    memory->segments =
        memory_grow(memory->segments, (memory->segment_count + 1) * sizeof *memory->segments);
    segment = &memory->segments[memory->segment_count++];
    *segment = (struct memory_segment){.id = id, .size = memory->disk.segment_size};
    segment_store(segment, SECTOR_SIZE);
    return 0;
}

static int memory_grow_segment(struct disk *disk, uint64_t id, uint64_t size)
{
    struct disk_memory *memory = memory_of(disk);
    struct memory_segment *segment = segment_find(memory, id);
    uint64_t more = size - segment->size;

    check(size > segment->size);
    if (*memory->room < more)
        return ERR_DISK_FULL;
    *memory->room -= more;
    segment->size = size;
    return 0;
}

static uint32_t spares_count(const struct disk_memory *memory)
{
    uint32_t count = 0;

    for (size_t i = 0; i < memory->segment_count; i++)
        count += memory->segments[i].id == 0;
    return count;
}

// All but so many.
static void spares_free(struct disk_memory *memory, uint32_t keep)
{
    for (uint32_t count = spares_count(memory); count > keep; count--) {
        struct memory_segment *segment = segment_find(memory, 0);

        free(segment->stable);
        free(segment->seen);
        *segment = memory->segments[--memory->segment_count];
        *memory->room += memory->disk.segment_size;
    }
}

static int drop_do(struct disk_memory *memory, uint64_t id)
{
    struct memory_segment *segment = segment_find(memory, id);
    int err = faults_next(&memory->faults);

    if (err || !segment)
        return err;
    segment_sync(memory, segment);
    segment->id = 0;
    *memory->room += segment->size - memory->disk.segment_size;
    segment->size = memory->disk.segment_size;
    segment->stored = segment->stored < segment->size ? segment->stored : segment->size;
    spares_free(memory, SPARE_SEGMENTS);
    return 0;
}

static int ballast_do(struct disk_memory *memory)
{
    int err = faults_next(&memory->faults);

    if (err || memory->ballast)
        return err;
    if (!room_for(memory, memory->reserve))
        spares_free(memory, 0);
    if (!room_for(memory, memory->reserve))
        return ERR_DISK_FULL;
    *memory->room -= memory->reserve;
    memory->ballast = true;
    return 0;
}

static int job_do(struct disk_memory *memory, const struct disk_job *job)
{
    switch (job->op) {
    case DISK_WRITE:
        return write_do(memory, job);
    case DISK_SYNC:
        return sync_do(memory, job->segment, job->offset);
    case DISK_PREPARE:
        return prepare_do(memory, job->segment);
    case DISK_DROP:
        return drop_do(memory, job->segment);
    case DISK_TRIM: // it keeps no more than those
        return 0;
    case DISK_BALLAST:
        return ballast_do(memory);
    }
    return ERR_INTERNAL;
}

static void memory_submit(struct disk *disk, const struct disk_job *job)
{
    struct disk_memory *memory = memory_of(disk);
    struct disk_job given = *job;

    if (given.op == DISK_SYNC)
        given.offset = memory->written; // it is of no later ones
    buffer_add(&memory->waiting, &given, sizeof given);
    if (memory->eager)
        disk_memory_complete(disk, UINT32_MAX);
}

static bool memory_poll(struct disk *disk, struct disk_done *out)
{
    struct disk_memory *memory = memory_of(disk);

    if (memory->done.size == 0)
        return false;
    memcpy(out, memory->done.data, sizeof *out);
    buffer_drop(&memory->done, sizeof *out);
    return true;
}

static bool memory_wait(struct disk *disk)
{
    return memory_of(disk)->done.size > 0 || disk_memory_complete(disk, 1) > 0;
}

static bool memory_release(struct disk *disk, uint32_t keep)
{
    struct disk_memory *memory = memory_of(disk);
    bool any = memory->ballast || spares_count(memory) > keep;

    if (memory->ballast)
        *memory->room += memory->reserve;
    memory->ballast = false;
    spares_free(memory, keep);
    return any;
}

static uint64_t memory_used(struct disk *disk)
{
    struct disk_memory *memory = memory_of(disk);

    return (memory->segment_count + memory->ballast) * disk->segment_size;
}

static void memory_close(struct disk *disk)
{
    struct disk_memory *memory = memory_of(disk);

    for (size_t i = 0; i < memory->segment_count; i++) {
        free(memory->segments[i].stable);
        free(memory->segments[i].seen);
    }
    free(memory->segments);
    buffer_done(&memory->writes);
    buffer_done(&memory->waiting);
    buffer_done(&memory->done);
    free(memory);
}

static const struct disk_calls memory_calls = {
    memory_list, memory_read,    memory_sync, memory_submit, memory_poll,
    memory_wait, memory_release, memory_used, memory_close,  memory_grow_segment,
};

struct disk *disk_memory_new(uint64_t segment_size, uint64_t seed)
{
    struct disk_memory *memory = memory_new(sizeof *memory);

    memory->disk = (struct disk){&memory_calls, segment_size};
    memory->eager = true;
    memory->plenty = UINT64_MAX / 2;
    memory->room = &memory->plenty;
    rng_init(&memory->rng, seed);
    return &memory->disk;
}

void disk_memory_eager(struct disk *disk, bool eager)
{
    memory_of(disk)->eager = eager;
    if (eager)
        disk_memory_complete(disk, UINT32_MAX);
}

// The oldest one; but a sync beside the writes is overtaken as often as not.
static struct disk_job waiting_take(struct disk_memory *memory)
{
    struct disk_job *jobs = (void *)memory->waiting.data;
    struct disk_job job = jobs[0];

    if (job.op == DISK_SYNC && memory->waiting.size > sizeof job && rng_below(&memory->rng, 2)) {
        job = jobs[1];
        jobs[1] = jobs[0];
    }
    buffer_drop(&memory->waiting, sizeof job);
    return job;
}

uint32_t disk_memory_complete(struct disk *disk, uint32_t jobs)
{
    struct disk_memory *memory = memory_of(disk);
    uint32_t count = 0;

    for (; count < jobs && memory->waiting.size > 0; count++) {
        struct disk_job job = waiting_take(memory);
        struct disk_done done = {job.op, job.segment, job.tag, 0};

        done.err = job_do(memory, &job);
        buffer_add(&memory->done, &done, sizeof done);
    }
    return count;
}

uint32_t disk_memory_waiting(const struct disk *disk)
{
    return (uint32_t)(memory_of_const(disk)->waiting.size / sizeof(struct disk_job));
}

// ---------------------------------------------------------------- crashes

// Waiting writes may have begun: they are seen first, in order, up to some one. A sync that one of
// them asked for has ended when the next one begins.
static void waiting_begin(struct disk_memory *memory)
{
    const struct disk_job *jobs = (void *)memory->waiting.data;
    size_t begun = (size_t)rng_below(&memory->rng, memory->waiting.size / sizeof *jobs + 1);
    uint64_t to_sync = 0; // a segment

    for (size_t i = 0; i < begun && !memory->write_err; i++) {
        if (jobs[i].op != DISK_WRITE)
            continue;
        if (to_sync)
            segment_sync(memory, segment_find(memory, to_sync));
        write_see(memory, &jobs[i], jobs[i].bytes.size);
        to_sync = jobs[i].sync ? jobs[i].segment : 0;
    }
}

static void range_keep(struct disk_memory *memory, const struct memory_write *write, size_t size)
{
    struct memory_segment *segment = segment_find(memory, write->id);

    if (segment && size)
        memcpy(segment->stable + write->offset, segment->seen + write->offset, size);
}

// Whole sectors, each or not. Outside of the write a sector is what it was.
static void range_tear(struct disk_memory *memory, const struct memory_write *write)
{
    uint64_t end = write->offset + write->size;

    for (uint64_t at = write->offset; at < end;) {
        uint64_t next = (at / SECTOR_SIZE + 1) * SECTOR_SIZE;
        struct memory_write sector = {.id = write->id, .offset = at};

        sector.size = (size_t)((next < end ? next : end) - at);
        if (rng_below(&memory->rng, 2))
            range_keep(memory, &sector, sector.size);
        at = next;
    }
}

static void writes_decide(struct disk_memory *memory, enum disk_crash how)
{
    const struct memory_write *writes = (void *)memory->writes.data;
    size_t count = memory->writes.size / sizeof *writes;
    size_t whole = (size_t)rng_below(&memory->rng, count + 1); // of a cut

    for (size_t i = 0; i < count; i++) {
        if (how == DISK_CRASH_CUT && i < whole)
            range_keep(memory, &writes[i], writes[i].size);
        else if (how == DISK_CRASH_CUT && i == whole)
            range_keep(memory, &writes[i], (size_t)rng_below(&memory->rng, writes[i].size + 1));
        else if (how == DISK_CRASH_TEAR)
            range_tear(memory, &writes[i]);
    }
}

// What was not kept is as it was before.
static void writes_forget(struct disk_memory *memory)
{
    const struct memory_write *writes = (void *)memory->writes.data;

    for (size_t i = 0; i < memory->writes.size / sizeof *writes; i++) {
        struct memory_segment *segment = segment_find(memory, writes[i].id);

        if (segment)
            memcpy(segment->seen + writes[i].offset, segment->stable + writes[i].offset,
                   writes[i].size);
    }
    memory->writes.size = 0;
}

void disk_memory_crash(struct disk *disk, enum disk_crash how)
{
    struct disk_memory *memory = memory_of(disk);

    if (how != DISK_CRASH_LOSE)
        waiting_begin(memory);
    // After the death of the process alone, the bytes are seen but may still be lost later.
    if (how != DISK_CRASH_KEEP) {
        writes_decide(memory, how);
        writes_forget(memory);
    }
    memory->waiting.size = 0;
    memory->done.size = 0;
}

void disk_memory_fail(struct disk *disk, uint64_t n, int err, bool forever)
{
    faults_set(&memory_of(disk)->faults, n, err, forever);
}

uint64_t disk_memory_operations(const struct disk *disk)
{
    return memory_of_const(disk)->faults.count;
}

void disk_memory_on(struct disk *disk, uint64_t *room, uint64_t reserve)
{
    memory_of(disk)->room = room;
    memory_of(disk)->reserve = reserve;
}

void disk_memory_limit(struct disk *disk, uint32_t segments)
{
    memory_of(disk)->limit = segments;
}

void disk_memory_flip(struct disk *disk, uint64_t segment, uint64_t offset, uint8_t mask)
{
    struct memory_segment *found = segment_find(memory_of(disk), segment);

    check(found && offset < disk->segment_size);
    segment_store(found, offset + 1);
    found->seen[offset] ^= mask;
    found->stable[offset] ^= mask;
}

static uint8_t *image_copy(const uint8_t *image, uint64_t size)
{
    return memcpy(memory_new(size), image, size);
}

struct disk *disk_memory_clone(const struct disk *disk, uint64_t seed)
{
    const struct disk_memory *from = memory_of_const(disk);
    struct disk *copy = disk_memory_new(disk->segment_size, seed);
    struct disk_memory *to = memory_of(copy);

    to->limit = from->limit;
    to->ballast = from->ballast;
    to->segment_count = from->segment_count;
    to->segments = memory_new((from->segment_count + 1) * sizeof *to->segments);
    for (size_t i = 0; i < from->segment_count; i++) {
        to->segments[i] = from->segments[i];
        to->segments[i].stable = image_copy(from->segments[i].stable, from->segments[i].stored);
        to->segments[i].seen = image_copy(from->segments[i].stable, from->segments[i].stored);
    }
    return copy;
}

bool disk_memory_pick(const struct disk *disk, uint64_t draw, uint64_t *segment, uint64_t *offset)
{
    const struct disk_memory *memory = memory_of_const(disk);
    uint64_t used = 0;

    for (size_t i = 0; i < memory->segment_count; i++)
        used += memory->segments[i].id != 0;
    if (used == 0)
        return false;
    *offset = (draw >> 8) % disk->segment_size;
    used = (draw & 0xff) % used;
    for (size_t i = 0; i < memory->segment_count; i++) {
        if (memory->segments[i].id == 0 || used-- > 0)
            continue;
        *segment = memory->segments[i].id;
        return true;
    }
    return false;
}
