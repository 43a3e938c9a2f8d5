// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_store.h"

#include "base/err.h"
#include "base/file.h"
#include "client/cli/cli_options.h"
#include "client/cli/transfer/cli_sorter.h"
#include "node/data/hash.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { RETRY_MS = 1000 };

static const char scheme[] = "s3://";
static const volatile sig_atomic_t *outage_stop; // NULL: an outage is an error

int backup_store_fail(struct backup_store *store, int err, const char *why)
{
    (void)snprintf(store->why, sizeof store->why, "%s", why);
    return err;
}

void backup_store_wait_out_outages(const volatile sig_atomic_t *stop)
{
    outage_stop = stop;
}

bool backup_store_retries(struct backup_store *store, int err)
{
    bool retries = err == ERR_IO && outage_stop && !*outage_stop && rclone_is_outage(store->why);

    if (retries && !store->is_waiting)
        complain("%s: %s; retrying", store->location, store->why);
    store->is_waiting = retries;
    if (retries)
        cli_pause(RETRY_MS);
    return retries && !*outage_stop;
}

static int errno_check(struct backup_store *store, int error)
{
    return error ? backup_store_fail(store, ERR_IO, strerror(error)) : 0;
}

// The path for the system or for rclone; valid until the next call.
static const char *path_of(struct backup_store *store, struct slice name)
{
    struct buffer *path = &store->path;

    path->size = 0;
    buffer_add_slice(path, buffer_slice(&store->root));
    buffer_add_slice(path, name);
    buffer_add_u8(path, 0);
    return (const char *)path->data;
}

static const char *root_of(struct backup_store *store)
{
    return path_of(store, (struct slice){0});
}

static int remote_finish(struct backup_store *store, struct rclone *rclone)
{
    int status = rclone_finish(rclone, store->why, sizeof store->why);

    if (status == RCLONE_NO_DIRECTORY)
        return backup_store_fail(store, ERR_INVALID, "the S3 bucket or object does not exist");
    if (status == RCLONE_NO_TRANSFER)
        return ERR_PRECONDITION;
    return status ? ERR_IO : 0;
}

static int remote_run(struct backup_store *store, struct rclone rclone)
{
    rclone_start(&rclone);
    return remote_finish(store, &rclone);
}

// Runs a command for the named files. `target` may be NULL, and then `option` too.
static int remote_batch(struct backup_store *store, const char *command, struct slice names,
                        const char *option, const char *target)
{
    struct rclone rclone = {
        .arguments = {command, "--files-from-raw=/dev/stdin", root_of(store), option, target}};
    FILE *list = temporary_open();
    int err;

    if (!list)
        return errno_check(store, errno);
    rclone.input = fileno(list);
    err = errno_check(store, file_write_all(rclone.input, names));
    if (!err)
        err = remote_run(store, rclone);
    (void)fclose(list);
    return err;
}

// ---- opening ------------------------------------------------------------------------------------

bool backup_location_is_url(const char *location)
{
    return strncmp(location + strcspn(location, ":/"), "://", 3) == 0;
}

bool backup_location_is_foreign(const char *location)
{
    const char *colon = location + strcspn(location, ":/");
    bool is_time = *colon && colon > location && isdigit((unsigned char)colon[-1]) &&
                   strspn(colon + 1, "0123456789") == 2;

    return *colon == ':' && !is_time && !backup_location_is_url(location) &&
           access(location, F_OK) != 0;
}

static int lock_take(struct backup_store *store, const char *job)
{
    char name[32];
    int file;

    buffer_add_format(&store->temporary, "%s/.%s.tmp", store->location, job);
    buffer_add_u8(&store->temporary, 0);
    (void)snprintf(name, sizeof name, ".%s.lock", job);
    file =
        open(path_of(store, slice_of_text(name)), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
    store->lock = file < 0 ? 0 : file;
    if (file >= 0 && flock(file, LOCK_EX | LOCK_NB) == 0)
        return 0;
    if (errno != EWOULDBLOCK)
        return backup_store_fail(store, ERR_INVALID, strerror(errno));
    (void)snprintf(store->why, sizeof store->why, "another %s is running in this directory", job);
    return ERR_PRECONDITION;
}

// Ends the root with one slash. With `collapses`, it also drops the empty segments.
static void root_set(struct backup_store *store, bool collapses)
{
    struct buffer *root = &store->root;

    root->size = 0;
    buffer_add_format(root, "%s", store->is_remote ? ":s3:" : "");
    for (const char *at = store->location + (store->is_remote ? strlen(scheme) : 0); *at; at++) {
        if (!collapses || *at != '/' || at[1] != '/')
            buffer_add_u8(root, (uint8_t)*at);
    }
    while (root->size && root->data[root->size - 1] == '/')
        root->size--;
    buffer_add_u8(root, '/');
}

static void file_note(void *data, const char *name, uint64_t size)
{
    (void)name, (void)size;
    *(bool *)data = true;
}

// Old versions of rclone drop an empty segment when they write, but not when they list. Newer
// ones keep it, so a backup may already exist under the literal prefix.
static int remote_open(struct backup_store *store)
{
    bool has_files = false;
    int err = 0;

    if (strstr(root_of(store), "/./") || strstr(root_of(store), "/../"))
        return backup_store_fail(store, ERR_INVALID, "give an S3 prefix without . and ..");
    rclone_configure();
    for (bool lists = strstr(root_of(store), "//"); lists; lists = backup_store_retries(store, err))
        err = backup_store_list(store, file_note, &has_files);
    root_set(store, !has_files);
    return err;
}

int backup_store_open(struct backup_store *store, const char *location, const char *job)
{
    *store =
        (struct backup_store){.location = location, .is_remote = backup_location_is_url(location)};
    if (!*location || (store->is_remote && (strncmp(location, scheme, strlen(scheme)) != 0 ||
                                            !strcspn(location + strlen(scheme), "/"))))
        return backup_store_fail(store, ERR_INVALID, "give a directory or s3://BUCKET/PREFIX");
    root_set(store, false);
    if (store->is_remote)
        return remote_open(store);
    return job ? lock_take(store, job) : 0;
}

void backup_store_close(struct backup_store *store)
{
    if (store->lock)
        (void)close(store->lock);
    buffer_done(&store->root);
    buffer_done(&store->path);
    buffer_done(&store->temporary);
    table_done(&store->cache);
    arena_done(&store->arena);
}

// ---- listing ------------------------------------------------------------------------------------

// Returns 0 or an errno, which is EAGAIN if a file has been removed meanwhile.
static int directory_list(const char *path, backup_store_visit *visit, void *data)
{
    DIR *directory = opendir(path);
    const struct dirent *entry;
    struct stat about;
    int error;

    if (!directory)
        return errno;
    for (errno = 0; (entry = readdir(directory)); errno = 0) {
        if (entry->d_name[0] == '.')
            continue;
        if (fstatat(dirfd(directory), entry->d_name, &about, 0) &&
            fstatat(dirfd(directory), entry->d_name, &about, AT_SYMLINK_NOFOLLOW))
            break;
        visit(data, entry->d_name, (uint64_t)about.st_size);
    }
    error = entry && errno == ENOENT ? EAGAIN : errno;
    (void)closedir(directory);
    return error;
}

static int remote_list(struct backup_store *store, backup_store_visit *visit, void *data)
{
    struct rclone rclone = {.arguments = {"lsf", "--files-only", "--format=sp", root_of(store)}};
    char line[PATH_MAX], *end;

    rclone_start(&rclone);
    while (rclone.output && fgets(line, sizeof line, rclone.output)) {
        uint64_t size = strtoull(line, &end, 10);

        end[strcspn(end, "\n")] = 0;
        if (*end == ';')
            visit(data, end + 1, size);
    }
    return remote_finish(store, &rclone);
}

int backup_store_list(struct backup_store *store, backup_store_visit *visit, void *data)
{
    int error;

    if (store->is_remote)
        return remote_list(store, visit, data);
    error = directory_list(store->location, visit, data);
    if (error == EAGAIN)
        return ERR_AGAIN;
    return errno_check(store, error) ? ERR_INVALID : 0;
}

// A listing of an empty prefix costs one request, however large the backup is.
bool backup_store_responds(struct backup_store *store)
{
    struct rclone rclone = {.arguments = {"lsf", path_of(store, slice_of_text(".empty/"))}};
    char why[sizeof store->why];

    if (!store->is_remote)
        return access(store->location, R_OK | X_OK) == 0;
    rclone_start(&rclone);
    return rclone_finish(&rclone, why, sizeof why) == 0;
}

// ---- reading ------------------------------------------------------------------------------------

struct download {
    struct backup_store *store;
    const char *directory;
};

// A file that does not reach the cache is downloaded again when it is read.
static void download_take(void *data, const char *name, uint64_t size)
{
    const struct download *download = data;
    struct arena *arena = &download->store->arena;
    const char *path = arena_text(arena, "%s/%s", download->directory, name);
    struct slice *contents = arena_alloc(arena, sizeof *contents + size);
    FILE *file = fopen(path, "re");

    *contents = slice_of(contents + 1, size);
    if (file && fread(contents + 1, 1, size, file) == size)
        table_set(&download->store->cache, hash_64(slice_of_text(name)), contents);
    if (file)
        (void)fclose(file);
    (void)unlink(path);
}

void backup_store_prefetch(struct backup_store *store, struct slice names)
{
    char directory[PATH_MAX];

    table_done(&store->cache);
    arena_reset(&store->arena);
    (void)snprintf(directory, sizeof directory, "%s/quorate-backup-XXXXXX", temporary_directory());
    if (!names.size || !mkdtemp(directory))
        return;
    (void)remote_batch(store, "copy", names, "--no-traverse", directory);
    (void)directory_list(directory, download_take, &(struct download){store, directory});
    (void)rmdir(directory);
}

void backup_stream_open(struct backup_stream *stream, struct backup_store *store, const char *name,
                        uint64_t offset)
{
    const struct slice *cached = table_find(&store->cache, hash_64(slice_of_text(name)));
    const char *path = path_of(store, slice_of_text(name));
    char option[32];

    *stream = (struct backup_stream){.name = name};
    if (store->is_remote && !cached) {
        (void)snprintf(option, sizeof option, "--offset=%" PRIu64, offset);
        // A retry would print the file's beginning again.
        stream->rclone = (struct rclone){.arguments = {"cat", "--retries=1", option, path}};
        rclone_start(&stream->rclone);
        stream->rclone.arguments[2] = NULL;
        stream->file = stream->rclone.output;
        stream->has_failed = !stream->file;
        return;
    }
    stream->file = cached ? fmemopen((void *)cached->data, cached->size, "r") : fopen(path, "re");
    stream->has_failed = !stream->file || fseeko(stream->file, (off_t)offset, SEEK_SET);
    stream->error = stream->has_failed ? errno : 0;
}

bool backup_stream_read(struct backup_stream *stream, void *out, size_t size)
{
    if (!stream->has_failed && fread(out, 1, size, stream->file) < size) {
        stream->has_failed = true;
        stream->error = ferror(stream->file) ? errno : 0;
    }
    return !stream->has_failed;
}

int backup_stream_close(struct backup_stream *stream, struct backup_store *store)
{
    int err = 0;

    if (stream->rclone.arguments[0])
        err = remote_finish(store, &stream->rclone);
    else if (stream->file)
        (void)fclose(stream->file);
    if (!stream->has_failed) // rclone fails if the reader stops early
        return 0;
    // Old versions of rclone print nothing and succeed if the store refuses to describe the file.
    if (!err && stream->rclone.arguments[0])
        err = remote_batch(store, "md5sum", slice_of_text(stream->name), "--no-traverse", NULL);
    if (err)
        return err;
    return backup_store_fail(store, stream->error == EIO ? ERR_DAMAGED : ERR_IO,
                             stream->error ? strerror(stream->error)
                                           : "the file was removed or truncated during the read");
}

// ---- writing ------------------------------------------------------------------------------------

int backup_store_create(struct backup_store *store)
{
    const char *path = (const char *)store->temporary.data;
    FILE *unlinked;
    int file;

    if (!store->is_remote) {
        (void)unlink(path); // a killed process has left it
        return open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR);
    }
    unlinked = temporary_open();
    if (!unlinked)
        return -1;
    file = fcntl(fileno(unlinked), F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    (void)fclose(unlinked);
    return file;
}

// After an upload whose reply was lost, rclone's retry finds the file that it has stored itself.
// The end of a file has a random ID and the checksum of the rest.
static int existing_check(struct backup_store *store, int file, const char *name)
{
    uint8_t ours[1024], theirs[sizeof ours];
    off_t size = lseek(file, 0, SEEK_END);
    size_t count = size >= 0 && size < (off_t)sizeof ours ? (size_t)size : sizeof ours;
    struct backup_stream stream;
    bool is_ours;

    if (pread(file, ours, count, size - (off_t)count) != (ssize_t)count)
        return errno_check(store, EIO);
    backup_stream_open(&stream, store, name, (uint64_t)size - count);
    is_ours = backup_stream_read(&stream, theirs, count) && memcmp(ours, theirs, count) == 0;
    if (backup_stream_close(&stream, store) &&
        (rclone_is_outage(store->why) || !backup_store_responds(store)))
        return ERR_IO;
    return is_ours ? 0
                   : backup_store_fail(
                         store, ERR_PRECONDITION,
                         "the file exists; another process may be writing to this backup");
}

// rclone opens the unlinked file through /dev/stdin, so it can send a checksum and retry.
static int remote_upload(struct backup_store *store, int file, const char *name)
{
    const char *path = path_of(store, slice_of_text(name));
    struct rclone upload = {.arguments = {"copyto", "--copy-links", "--ignore-existing",
                                          "--error-on-no-transfer", "/dev/stdin", path},
                            .input = file};
    int err = remote_run(store, upload);

    return err == ERR_PRECONDITION ? existing_check(store, file, name) : err;
}

int backup_store_commit(struct backup_store *store, int file, const char *name)
{
    const char *path = path_of(store, slice_of_text(name));
    int err;

    if (!store->is_remote)
        return errno_check(store, file_commit(file, (const char *)store->temporary.data, path));
    do {
        err = remote_upload(store, file, name);
    } while (backup_store_retries(store, err));
    return err;
}

void backup_store_release(struct backup_store *store, int file)
{
    (void)close(file);
    if (!store->is_remote)
        (void)unlink((const char *)store->temporary.data);
}

int backup_store_touch(struct backup_store *store, const char *name)
{
    const char *path = path_of(store, slice_of_text(name));

    if (store->is_remote)
        return remote_run(store, (struct rclone){.arguments = {"touch", path}});
    return errno_check(store, file_replace(path, (struct slice){0}, S_IRUSR | S_IWUSR));
}

// rclone finds the files by a listing, which works even for files that it may not read.
int backup_store_remove(struct backup_store *store, struct slice names)
{
    if (store->is_remote && names.size)
        return remote_batch(store, "delete", names, NULL, NULL);
    for (size_t start = 0, end = 0; end < names.size; end++) {
        if (names.data[end] != '\n')
            continue;
        if (unlink(path_of(store, slice_of(names.data + start, end - start))) && errno != ENOENT)
            return errno_check(store, errno);
        start = end + 1;
    }
    return 0;
}
