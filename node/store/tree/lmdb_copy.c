// SPDX-License-Identifier: Apache-2.0
// Records come in key order and are appended, so that each page is filled before the next is begun:
// a tree written in random order is two thirds full.
//
// Each transaction is small and is synced, so the log's syncs never wait behind many dirty pages.
// Pages of the copy are validated before they are changed, like those of the original.
#include "node/store/tree/lmdb_copy.h"

#include "base/err.h"
#include "node/store/common/os.h"
#include "node/store/tree/lmdb_scan.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { STEP_BYTES = 2 << 20, MAP_SPARE = 64 << 20 };

// ---------------------------------------------------------------- files

static int path_of(const char *path, const char *name, char out[PATH_MAX])
{
    return snprintf(out, PATH_MAX, "%s%s", path, name) < PATH_MAX ? 0 : ERR_TOO_LARGE;
}

// The data file or its directory may be a link to another volume, and the directory a mount point.
static int file_resolve(const char *directory, char out[PATH_MAX])
{
    char name[PATH_MAX];

    if (path_of(directory, "/data.mdb", name))
        return ERR_TOO_LARGE;
    return realpath(name, out) ? 0 : os_err(errno);
}

static void remove_beside(const char *path)
{
    static const char *const files[] = {"-new/data.mdb", "-new/lock.mdb", "-new/data.mdb-lock"};
    char name[PATH_MAX];

    for (int i = 0; i < 3; i++) {
        if (path_of(path, files[i], name) == 0)
            (void)unlink(name);
    }
    if (path_of(path, "-new", name) == 0)
        (void)rmdir(name);
}

void lmdb_copy_remove(const char *path)
{
    char file[PATH_MAX];

    if (file_resolve(path, file) == 0)
        remove_beside(file);
    remove_beside(path); // where releases before 0.6 made their copies
}

// Also opens the directory that must then be synced.
static int file_place(const char *path, int *out_directory)
{
    char from[PATH_MAX], to[PATH_MAX], parent[PATH_MAX];
    int err = file_resolve(path, to);

    if (err)
        return err;
    if (path_of(to, "-new/data.mdb", from) || path_of(to, "-new/..", parent))
        return ERR_TOO_LARGE;
    *out_directory = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*out_directory >= 0 && rename(from, to) == 0)
        return 0;
    return errno == EBUSY || errno == EXDEV ? ERR_PRECONDITION : os_err(errno);
}

void lmdb_copy_discard(struct lmdb_copy *copy, int err)
{
    if (!copy->to.env)
        return;
    lmdb_copy_abort(copy);
    lmdb_env_close(&copy->to);
    lmdb_copy_remove(copy->path);
    buffer_done(&copy->last);
    copy->err = err;
}

static int room_check(const struct lmdb_copy *copy, uint64_t bytes)
{
    uint64_t spare = copy->tree->copy_spare_bytes;

    if (spare < copy->spare_bytes)
        spare = copy->spare_bytes;
    return lmdb_env_room(copy->from) < bytes + spare ? ERR_DISK_FULL : 0;
}

static uint64_t size_of(const struct lmdb_env *env)
{
    return (uint64_t)lmdb_env_status(env).st_size;
}

// ---------------------------------------------------------------- transactions

// A mirrored transaction cannot be repeated, so the map grows before it is full.
static int map_reserve(struct lmdb_copy *copy, uint64_t size)
{
    uint64_t wanted = copy->from->map_bytes;

    if (copy->to.map_bytes >= wanted && copy->to.map_bytes >= size + size / 2 + MAP_SPARE)
        return 0;
    if (wanted < 2 * (size + MAP_SPARE))
        wanted = 2 * (size + MAP_SPARE);
    return lmdb_env_grow(&copy->to, lmdb_env_map_bytes(wanted));
}

// Corruption of the copy is ERR_IO, because ERR_DAMAGED would blame the original.
static int copy_err(const struct lmdb_copy *copy, int code)
{
    int err = lmdb_env_err(&copy->to, code);

    return err == ERR_DAMAGED ? ERR_IO : err;
}

static int transaction_begin(struct lmdb_copy *copy)
{
    uint64_t size = size_of(&copy->to);
    int err = atomic_load(&copy->tree->is_copy_cancelled) ? ERR_SHUTDOWN : room_check(copy, 0);

    if (!err)
        err = map_reserve(copy, size);
    if (err)
        return err == ERR_DAMAGED ? ERR_IO : err;
    if (lmdb_guard_begin(&copy->guard, copy->to.seen, size, lmdb_env_names) ||
        !lmdb_seal_holds(&copy->seal, &copy->guard.commit.seal))
        return ERR_IO;
    err = copy_err(copy, mdb_txn_begin(copy->to.env, NULL, 0, &copy->write));
    lmdb_guard_attach(&copy->guard, &copy->to, copy->write);
    return err;
}

static int transaction_commit(struct lmdb_copy *copy)
{
    struct lmdb_commit commit;
    int code = mdb_txn_commit(copy->write);

    copy->write = NULL;
    if (!code && !copy->no_sync)
        code = mdb_env_sync(copy->to.env, 1);
    if (code)
        return copy_err(copy, code);
    if (lmdb_commit_open(copy->to.seen, size_of(&copy->to), LMDB_FREE_LOOK_MAX, &commit,
                         &copy->guard.flaw))
        return ERR_IO;
    copy->seal = commit.seal;
    copy->tree->copied_bytes += lmdb_guard_written(&copy->guard, &commit, lmdb_env_names);
    return 0;
}

void lmdb_copy_abort(struct lmdb_copy *copy)
{
    if (copy->write)
        mdb_txn_abort(copy->write);
    copy->write = NULL;
}

static int record_write(struct lmdb_copy *copy, enum tree_table table, struct slice key,
                        struct slice value, unsigned flags)
{
    MDB_val name = val_of(key);
    MDB_val content = val_of(value);

    if (lmdb_guard_put(&copy->guard, table, key))
        return ERR_IO;
    return copy_err(copy, mdb_put(copy->write, copy->to.tables[table], &name, &content, flags));
}

static int record_remove(struct lmdb_copy *copy, enum tree_table table, struct slice key)
{
    MDB_val name = val_of(key);

    if (lmdb_guard_remove(&copy->guard, table, key))
        return ERR_IO;
    return copy_err(copy, mdb_del(copy->write, copy->to.tables[table], &name, NULL));
}

// ---------------------------------------------------------------- copying

static int record_append_copy(void *data, struct slice key, struct slice value)
{
    struct lmdb_copy *copy = data;

    return record_write(copy, copy->table, key, value, MDB_APPEND);
}

// Moves the cursor on by so many bytes, and commits.
static int cursor_advance(struct lmdb_copy *copy, int64_t bytes)
{
    struct lmdb_scan scan = {
        .env = copy->from, .budget = bytes, .visit = record_append_copy, .data = copy};
    int err = copy->write ? 0 : transaction_begin(copy);

    while (!err && copy->table < TREE_TABLES) {
        scan.table = copy->table;
        scan.after = buffer_slice(&copy->last);
        err = lmdb_scan_run(&scan);
        if (!err) {
            copy->table += 1;
            copy->last.size = 0;
        } else if (scan.after.data != copy->last.data) {
            copy->last.size = 0;
            buffer_add_slice(&copy->last, scan.after);
        }
    }
    return err && err != ERR_AGAIN ? err : transaction_commit(copy);
}

static void copy_advance(struct lmdb_copy *copy, uint64_t bytes)
{
    int err;

    do {
        uint64_t step = bytes < STEP_BYTES ? bytes : STEP_BYTES;

        err = cursor_advance(copy, (int64_t)step);
        bytes -= step;
    } while (!err && bytes && copy->table < TREE_TABLES);
    if (err)
        lmdb_copy_discard(copy, err);
}

int lmdb_copy_step(struct lmdb_copy *copy)
{
    if (copy->to.env)
        copy_advance(copy, STEP_BYTES);
    if (!copy->to.env)
        return copy->err;
    return copy->table < TREE_TABLES ? ERR_AGAIN : 0;
}

void lmdb_copy_mirror(struct lmdb_copy *copy, enum tree_table table, struct slice key,
                      const struct slice *value)
{
    int err;

    if (!copy->to.env || table > copy->table ||
        (table == copy->table && slice_compare(key, buffer_slice(&copy->last)) > 0))
        return;
    err = copy->write ? 0 : transaction_begin(copy);
    if (!err)
        err = value ? record_write(copy, table, key, *value, 0) : record_remove(copy, table, key);
    if (err)
        lmdb_copy_discard(copy, err);
}

void lmdb_copy_commit(struct lmdb_copy *copy, uint64_t bytes)
{
    if (copy->to.env)
        copy_advance(copy, 2 * bytes);
}

// ---------------------------------------------------------------- beginning and end

static int copy_open(struct lmdb_copy *copy)
{
    uint64_t tables[TREE_TABLES];
    char file[PATH_MAX], path[PATH_MAX];
    int err = room_check(copy, lmdb_env_tables(copy->from, tables));

    if (!err)
        err = file_resolve(copy->path, file);
    if (!err)
        err = path_of(file, "-new", path);
    if (err)
        return err;
    lmdb_copy_remove(copy->path);
    if (mkdir(path, 0700) != 0)
        return os_err(errno);
    os_write_in_place(path);
    return lmdb_env_open(path, copy->from->map_bytes, MDB_NOSYNC, &copy->to);
}

void lmdb_copy_begin(struct lmdb_copy *copy)
{
    lmdb_copy_discard(copy, 0);
    copy->table = TREE_OBJECTS;
    copy->seal = (struct lmdb_seal){0};
    copy->err = copy_open(copy);
    if (copy->err)
        lmdb_copy_remove(copy->path);
}

// Returns UINT64_MAX if the list of tables is corrupt.
static uint64_t records_count(const struct lmdb_env *env, int table)
{
    struct lmdb_commit commit;
    struct lmdb_table found;
    struct lmdb_flaw flaw;

    if (lmdb_commit_open(env->seen, size_of(env), 0, &commit, &flaw) ||
        lmdb_commit_table(&commit, lmdb_env_names[table], &found, &flaw))
        return UINT64_MAX;
    return found.records;
}

static int copy_finish(struct lmdb_copy *copy)
{
    for (int table = 0; table < TREE_TABLES; table++) {
        if (records_count(copy->from, table) != records_count(&copy->to, table))
            return size_of(copy->from) && size_of(&copy->to) ? ERR_DAMAGED : ERR_IO;
    }
    return copy->no_sync ? 0 : copy_err(copy, mdb_env_set_flags(copy->to.env, MDB_NOSYNC, 0));
}

int lmdb_copy_place(struct lmdb_copy *copy, struct lmdb_env *out)
{
    int directory = -1;
    int err = copy_finish(copy);

    if (!err)
        err = file_place(copy->path, &directory);
    if (err) {
        lmdb_copy_discard(copy, err);
    } else {
        *out = copy->to;
        copy->to = (struct lmdb_env){0};
        buffer_done(&copy->last);
        lmdb_copy_remove(copy->path);
        if (!copy->no_sync && fsync(directory) != 0)
            err = ERR_IO;
    }
    if (directory >= 0)
        close(directory);
    return err;
}
