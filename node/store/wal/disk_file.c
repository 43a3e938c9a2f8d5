// SPDX-License-Identifier: Apache-2.0
// Real files. New segments are written full of zeros, not merely allocated, so that a later
// fdatasync of log bytes has no block map to write. A rename or removal counts once the directory
// is synced.
//
// A failed sync is told and never repeated here: the kernel may have dropped the dirty pages and
// would report success the second time.
#include "node/store/wal/disk_file.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/common/os.h"
#include "node/store/common/worker.h"
#include "node/store/wal/direct.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    NAME_MAX_SIZE = 32,
    SPARES_FEW = 4 // that stay at a start and where room is getting short
};

// When a light write takes longer the kernel has held it up, and may hold up the next ones.
enum { LIGHT_BYTES_MAX = 64 << 10, LIGHT_US_MAX = 20000, HEAVY_WRITES = 10000 };

#define BALLAST "ballast"

struct disk_file;

enum thread { WRITER, KEEPER, SYNCER };

struct file_job {
    struct work work; // first: the work is the job
    struct disk_file *file;
    struct disk_job job;
    int err;
    bool is_counted; // among `writes`
};

struct disk_file {
    struct disk disk;
    uint64_t ballast_bytes; // 0: none
    uint32_t spares_max;    // what a checkpoint drops: none of it is filled with zeros anew
    bool no_sync;
    bool wants_direct; // segments go past the page cache, where the file system lets them
    int directory;
    struct workers workers;
    atomic_uint_fast64_t used;
    uint32_t writes; // and syncs that threads have, or have done and are not polled
    uint32_t heavy;  // so many more go to the writer, however light they seem
    // The writer's while it has any.
    uint64_t open_id;
    int open_fd;    // -1: none
    bool is_direct; // written past the page cache
    struct direct direct;
    int write_err; // of the first write that failed
};

static struct disk_file *file_of(struct disk *disk)
{
    return (struct disk_file *)disk;
}

// What stands before an id in the name of a segment.
static const char current[] = "";
static const char spare[] = "spare-";

static void name_make(const char *kind, uint64_t id, char out[NAME_MAX_SIZE])
{
    snprintf(out, NAME_MAX_SIZE, "%s%016" PRIx64 ".seg", kind, id);
}

// The ids in names of this kind, ascending.
static int ids_list(const struct disk_file *file, const char *kind, struct buffer *out)
{
    struct buffer names = {0};
    int err = os_list(file->directory, &names);

    for (size_t at = 0; at < names.size; at += strlen((char *)names.data + at) + 1) {
        const char *name = (char *)names.data + at;
        uint64_t id =
            strncmp(name, kind, strlen(kind)) ? 0 : strtoull(name + strlen(kind), NULL, 16);
        char again[NAME_MAX_SIZE];

        name_make(kind, id, again);
        if (id && strcmp(again, name) == 0)
            buffer_add(out, &id, sizeof id);
    }
    buffer_done(&names);
    if (!err && out->size)
        qsort(out->data, out->size / sizeof(uint64_t), sizeof(uint64_t), disk_compare_ids);
    return err;
}

static int sync_data(struct disk_file *file, int fd)
{
    return file->no_sync || fdatasync(fd) == 0 ? 0 : os_err(errno);
}

static int sync_directory(struct disk_file *file)
{
    return file->no_sync || fsync(file->directory) == 0 ? 0 : os_err(errno);
}

// ---------------------------------------------------------------- start

static int file_list(struct disk *disk, struct buffer *out)
{
    return ids_list(file_of(disk), current, out);
}

static int file_read(struct disk *disk, uint64_t segment, struct buffer *out)
{
    char name[NAME_MAX_SIZE];

    name_make(current, segment, name);
    return os_read_file(file_of(disk)->directory, name, out);
}

static bool file_release(struct disk *disk, uint32_t keep);

// Writes the segment over itself: the kernel writes again what it believes to be unchanged only
// when it is told to. Where that takes new blocks, as after a snapshot, the reserve has them.
static int file_sync(struct disk *disk, uint64_t segment)
{
    struct disk_file *file = file_of(disk);
    struct buffer bytes = {0};
    char name[NAME_MAX_SIZE];
    int fd = -1;
    int err = file_read(disk, segment, &bytes);

    name_make(current, segment, name);
    if (!err)
        fd = openat(file->directory, name, O_WRONLY | O_CLOEXEC);
    if (!err && fd < 0)
        err = os_err(errno);
    if (!err)
        err = os_write(fd, buffer_slice(&bytes), 0);
    if (err == ERR_DISK_FULL && file_release(disk, 1))
        err = os_write(fd, buffer_slice(&bytes), 0);
    if (!err)
        err = sync_data(file, fd);
    if (fd >= 0)
        close(fd);
    buffer_done(&bytes);
    return err;
}

// ---------------------------------------------------------------- the writer

static int segment_open(struct disk_file *file, uint64_t id)
{
    char name[NAME_MAX_SIZE];

    if (file->open_fd >= 0 && file->open_id == id)
        return 0;
    if (file->open_fd >= 0)
        close(file->open_fd);
    name_make(current, id, name);
    file->open_id = id;
    file->open_fd =
        openat(file->directory, name, O_WRONLY | O_CLOEXEC | (file->is_direct ? O_DIRECT : 0));
    if (file->open_fd < 0 && errno == EINVAL && file->is_direct) {
        file->is_direct = false; // a file system in memory, for one
        file->open_fd = openat(file->directory, name, O_WRONLY | O_CLOEXEC);
    }
    return file->open_fd < 0 ? os_err(errno) : 0;
}

// ERR_INVALID: through the page cache then.
static int write_direct(struct disk_file *file, const struct disk_job *job)
{
    int err = direct_write(&file->direct, file->open_fd, job->bytes, job->offset, job->sync);

    if (err != ERR_INVALID)
        return err;
    file->is_direct = false;
    close(file->open_fd);
    file->open_fd = -1;
    err = segment_open(file, job->segment);
    return err ? err : ERR_INVALID;
}

static int write_bytes(struct disk_file *file, const struct disk_job *job)
{
    int err = file->is_direct && job->bytes.size ? write_direct(file, job) : ERR_INVALID;

    if (err != ERR_INVALID)
        return err;
    err = os_write(file->open_fd, job->bytes, job->offset);
    if (!err && job->sync)
        err = sync_data(file, file->open_fd);
    return err;
}

static int write_do(struct disk_file *file, const struct disk_job *job)
{
    int err = file->write_err;

    if (!err)
        err = segment_open(file, job->segment);
    if (!err)
        err = write_bytes(file, job);
    file->write_err = err;
    return err;
}

// ---------------------------------------------------------------- the syncer

// The writer keeps the file open, so the kernel has not forgotten a failure that nobody has seen.
static int sync_do(struct disk_file *file, uint64_t id)
{
    char name[NAME_MAX_SIZE];
    int fd;
    int err;

    name_make(current, id, name);
    fd = openat(file->directory, name, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return os_err(errno);
    err = sync_data(file, fd);
    close(fd);
    return err;
}

// ---------------------------------------------------------------- the keeper

// Asked first, so that nobody else on the disk finds it full for as long as a vain attempt lasts.
static bool room_for(const struct disk_file *file, uint64_t size)
{
    return os_free_bytes(file->directory) >= size;
}

// Through the page cache zeros would take pages that nobody reads, and reach the disk all at once,
// in front of the groups that requests wait for.
static int segment_fill(const struct disk_file *file, int fd, uint64_t size)
{
    int err = ERR_INVALID;

    if (file->wants_direct && fcntl(fd, F_SETFL, O_DIRECT) == 0)
        err = direct_write_zeros(fd, size);
    if (err != ERR_INVALID)
        return err;
    return fcntl(fd, F_SETFL, 0) == 0 ? os_write_zeros(fd, size) : os_err(errno);
}

// The reserve is never written: having its blocks is enough, where the file system can do that.
static int ballast_fill(int fd, uint64_t size)
{
    return fallocate(fd, 0, 0, (off_t)size) == 0 ? 0 : os_write_zeros(fd, size);
}

// Makes a file of zeros under its final name, or leaves nothing.
static int zeros_make(struct disk_file *file, const char *name, uint64_t size)
{
    int fd;
    int err;

    if (!room_for(file, size))
        return ERR_DISK_FULL;
    fd = openat(file->directory, "new.seg", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return os_err(errno);
    err = strcmp(name, BALLAST) == 0 ? ballast_fill(fd, size) : segment_fill(file, fd, size);
    if (!err)
        err = sync_data(file, fd);
    close(fd);
    if (!err && renameat(file->directory, "new.seg", file->directory, name) != 0)
        err = os_err(errno);
    if (!err)
        err = sync_directory(file);
    if (err)
        unlinkat(file->directory, "new.seg", 0);
    else
        atomic_fetch_add(&file->used, size);
    return err;
}

static int prepare_do(struct disk_file *file, uint64_t id)
{
    struct buffer spares = {0};
    char name[NAME_MAX_SIZE];
    bool found = false;

    name_make(current, id, name);
    (void)ids_list(file, spare, &spares);
    for (size_t at = 0; at < spares.size && !found; at += sizeof id) {
        char from[NAME_MAX_SIZE];

        memcpy(&id, spares.data + at, sizeof id);
        name_make(spare, id, from);
        found = renameat(file->directory, from, file->directory, name) == 0; // or released just now
    }
    buffer_done(&spares);
    return found ? sync_directory(file) : zeros_make(file, name, file->disk.segment_size);
}

static bool file_remove(struct disk_file *file, const char *name)
{
    struct stat status;

    if (fstatat(file->directory, name, &status, 0) != 0 || unlinkat(file->directory, name, 0) != 0)
        return false;
    atomic_fetch_sub(&file->used, (uint64_t)status.st_size);
    return true;
}

// Removes all spare segments but so many. True when some went.
static bool spares_remove(struct disk_file *file, uint32_t keep)
{
    struct buffer spares = {0};
    bool any = false;

    (void)ids_list(file, spare, &spares);
    for (size_t at = keep * sizeof(uint64_t); at < spares.size; at += sizeof(uint64_t)) {
        char name[NAME_MAX_SIZE];
        uint64_t id;

        memcpy(&id, spares.data + at, sizeof id);
        name_make(spare, id, name);
        any |= file_remove(file, name);
    }
    buffer_done(&spares);
    return any;
}

// True when the file has the size of today's segments, and is written in place like new ones.
static bool is_reusable(const struct disk_file *file, const char *name)
{
    struct stat status;

    return fstatat(file->directory, name, &status, 0) == 0 &&
           (uint64_t)status.st_size == file->disk.segment_size &&
           !os_is_copied(file->directory, name);
}

static int drop_do(struct disk_file *file, uint64_t id)
{
    char name[NAME_MAX_SIZE];
    char to[NAME_MAX_SIZE];

    name_make(current, id, name);
    name_make(spare, id, to);
    if (is_reusable(file, name) ? renameat(file->directory, name, file->directory, to) != 0
                                : !file_remove(file, name))
        return os_err(errno);
    spares_remove(file, room_for(file, file->spares_max * file->disk.segment_size)
                            ? file->spares_max
                            : SPARES_FEW);
    return sync_directory(file);
}

// One of another size, of an earlier life, is as good as none, but goes only for a better one.
static int ballast_do(struct disk_file *file, uint64_t limit)
{
    struct stat status = {0};
    uint64_t size = limit && limit < file->ballast_bytes ? limit : file->ballast_bytes;
    uint64_t old;
    uint64_t more;

    (void)fstatat(file->directory, BALLAST, &status, 0);
    old = (uint64_t)status.st_size;
    if (size == old)
        return 0;
    more = size < old ? 0 : size - old;
    for (uint32_t keep = SPARES_FEW + 1; keep > 0 && !room_for(file, more);)
        spares_remove(file, --keep);
    if (!room_for(file, more))
        return ERR_DISK_FULL;
    file_remove(file, BALLAST);
    return size ? zeros_make(file, BALLAST, size) : 0;
}

static bool file_release(struct disk *disk, uint32_t keep)
{
    bool any = file_remove(file_of(disk), BALLAST);

    return spares_remove(file_of(disk), keep) || any;
}

// The new size becomes durable with the first synced write that needs it.
static int file_grow(struct disk *disk, uint64_t segment, uint64_t size)
{
    struct disk_file *file = file_of(disk);
    char name[NAME_MAX_SIZE];
    off_t before, more;
    int fd, code = 0;

    name_make(current, segment, name);
    fd = openat(file->directory, name, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return os_err(errno);
    before = lseek(fd, 0, SEEK_END);
    more = (off_t)((size + DIRECT_BLOCK - 1) / DIRECT_BLOCK * DIRECT_BLOCK) - before;
    if (more > 0)
        code = room_for(file, (uint64_t)more) ? posix_fallocate(fd, before, more) : ENOSPC;
    atomic_fetch_add(&file->used, (uint64_t)(lseek(fd, 0, SEEK_END) - before));
    close(fd);
    return code ? os_err(code) : 0;
}

// ---------------------------------------------------------------- threads

static int job_do(struct disk_file *file, const struct disk_job *job)
{
    switch (job->op) {
    case DISK_WRITE:
        return write_do(file, job);
    case DISK_SYNC:
        return sync_do(file, job->segment);
    case DISK_PREPARE:
        return prepare_do(file, job->segment);
    case DISK_DROP:
        return drop_do(file, job->segment);
    case DISK_TRIM:
        spares_remove(file, 0);
        return 0;
    case DISK_BALLAST:
        return ballast_do(file, job->offset);
    }
    return ERR_INTERNAL;
}

static void job_run(struct work *work)
{
    struct file_job *job = (struct file_job *)work;

    job->err = job_do(job->file, &job->job);
}

// A few bytes for the page cache, while the writer has nothing to do: to wake it and to be woken by
// it costs several times the write. During a sync, which may hang, all is the writer's, and the
// loop's thread goes on.
static bool is_light(const struct disk_file *file, const struct disk_job *job)
{
    return job->op == DISK_WRITE && !job->sync && job->bytes.size <= LIGHT_BYTES_MAX &&
           file->writes == 0 && file->heavy == 0 && !file->is_direct && file->open_fd >= 0 &&
           file->open_id == job->segment;
}

// False: it has failed, which the writer will tell as of any other.
static bool write_here(struct disk_file *file, const struct disk_job *job)
{
    uint64_t began_us = os_clock_us();
    int err = write_do(file, job);

    if (os_clock_us() - began_us > LIGHT_US_MAX)
        file->heavy = HEAVY_WRITES;
    return !err;
}

static void file_submit(struct disk *disk, const struct disk_job *job)
{
    struct file_job *given = memory_new(sizeof *given);
    struct disk_file *file = file_of(disk);
    enum thread thread = job->op == DISK_WRITE ? WRITER : job->op == DISK_SYNC ? SYNCER : KEEPER;
    bool is_done = is_light(file, job) && write_here(file, job);

    *given = (struct file_job){.work.run = job_run, .file = file, .job = *job};
    if (is_done) {
        workers_ended(&file->workers, &given->work);
        return;
    }
    check(thread < file->workers.count);
    given->is_counted = thread != KEEPER;
    file->writes += given->is_counted;
    file->heavy -= thread == WRITER && file->heavy;
    workers_give(&file->workers, thread, &given->work);
}

static bool file_poll(struct disk *disk, struct disk_done *out)
{
    struct file_job *job = (struct file_job *)workers_poll(&file_of(disk)->workers);

    if (!job)
        return false;
    *out = (struct disk_done){job->job.op, job->job.segment, job->job.tag, job->err};
    job->file->writes -= job->is_counted;
    free(job);
    return true;
}

static bool file_wait(struct disk *disk)
{
    return workers_wait(&file_of(disk)->workers);
}

static uint64_t file_used(struct disk *disk)
{
    return atomic_load(&file_of(disk)->used);
}

// ---------------------------------------------------------------- opening

static void file_close(struct disk *disk)
{
    struct disk_file *file = file_of(disk);
    struct disk_done done;

    workers_stop(&file->workers);
    while (file_poll(disk, &done))
        continue;
    if (file->open_fd >= 0)
        close(file->open_fd);
    close(file->directory);
    direct_done(&file->direct);
    free(file);
}

static const struct disk_calls file_calls = {
    file_list, file_read,    file_sync, file_submit, file_poll,
    file_wait, file_release, file_used, file_close,  file_grow,
};

// Takes stock: what is half-made or of no use goes, and the others are added up.
static int stock_take(struct disk_file *file)
{
    struct buffer names = {0};
    int err = os_list(file->directory, &names);

    unlinkat(file->directory, "new.seg", 0);
    for (size_t at = 0; at < names.size; at += strlen((char *)names.data + at) + 1) {
        const char *name = (char *)names.data + at;
        struct stat status;

        if (strncmp(name, spare, strlen(spare)) == 0 && !is_reusable(file, name))
            unlinkat(file->directory, name, 0);
        else if (fstatat(file->directory, name, &status, 0) == 0 && S_ISREG(status.st_mode))
            atomic_fetch_add(&file->used, (uint64_t)status.st_size);
    }
    buffer_done(&names);
    spares_remove(file, SPARES_FEW);
    return err;
}

int disk_file_open(const char *path, const struct engine_place *place,
                   const struct store_settings *settings, struct disk **out)
{
    struct disk_file *file = memory_new(sizeof *file);
    int err;

    file->disk = (struct disk){&file_calls, settings->segment_bytes};
    file->ballast_bytes = settings->ballast_bytes;
    file->spares_max =
        (uint32_t)(LOG_MEMTABLES * settings->memtable_bytes / settings->segment_bytes) + SPARES_FEW;
    file->no_sync = place->no_sync;
    file->open_fd = -1;
    // The last block of a segment must not reach beyond it.
    file->is_direct = file->wants_direct =
        !settings->interval_ms && !place->no_sync && settings->segment_bytes % DIRECT_BLOCK == 0;
    file->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    err = file->directory < 0 ? os_err(errno) : stock_take(file);
    if (err) {
        if (file->directory >= 0)
            close(file->directory);
        free(file);
        return err;
    }
    workers_start(&file->workers, settings->interval_ms ? 3 : 2, place->wake, place->wake_data);
    *out = &file->disk;
    return 0;
}
