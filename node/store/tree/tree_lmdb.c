// SPDX-License-Identifier: Apache-2.0
// LMDB with its sharp edges covered:
//
// - A slice of its memory dies with the read transaction, and that ends with the turn (a long one
//   would also keep pages from being used again).
// - The map grows on the loop's thread, between turns, while no job runs: no transaction is open
//   then.
// - A commit that failed for want of room changed nothing. Any other failed commit is final: the
//   environment may refuse everything from then on (MDB_PANIC).
// - The file never shrinks. So a compaction copies it: the thread makes the copy and gives it the
//   file's name, the loop goes over to it between turns, and the thread closes the old environment,
//   whose pages and file may take a while to free.
// - It believes its file. What a transaction is about to change is looked at before (lmdb_guard),
//   reads never go backwards, and where its pages turn out to be damaged the process ends with a
//   sentence (lmdb_fault): nothing can be written to such a tree any more.
#include "node/store/tree/tree_lmdb.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/common/os.h"
#include "node/store/tree/cache.h"
#include "node/store/tree/lmdb_cache.h"
#include "node/store/tree/lmdb_copy.h"
#include "node/store/tree/lmdb_keys.h"
#include "node/store/tree/lmdb_read.h"
#include "node/store/tree/lmdb_retain.h"
#include "node/store/tree/lmdb_scan.h"

#include <malloc.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

enum {
    MAP_STEP = 64 << 20,   // least growth
    COPY_SPARE = 32 << 20, // of the disk, besides one log segment
    MAP_MIN = 256 << 10,
    BEHIND = 5, // niceness of the thread that writes: requests come first
};

// ---------------------------------------------------------------- writing

// Nothing may be changed that is damaged.
static void guard_must(const struct tree_lmdb *lmdb, int err)
{
    if (err)
        lmdb_fault_end(lmdb->path, lmdb->guard.flaw.what, lmdb->guard.flaw.at);
}

static uint64_t file_size(const struct tree_lmdb *lmdb)
{
    struct stat status = lmdb_env_status(&lmdb->env);

    if (!status.st_mode)
        lmdb_fault_end_io(lmdb->path, LMDB_FAULT_NOWHERE);
    return (uint64_t)status.st_size;
}

// On a full disk, a checkpoint needs the space more than a compaction does.
static int write_err(struct tree_lmdb *lmdb, int code)
{
    int err = lmdb_err(lmdb, code);

    if (err == ERR_DISK_FULL)
        lmdb_copy_discard(&lmdb->copying, err);
    return err;
}

static int lmdb_begin(struct tree *tree)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    int err = lmdb_err(lmdb, mdb_txn_begin(lmdb->env.env, NULL, 0, &lmdb->write));

    if (err)
        return err;
    lmdb->put_bytes = 0;
    lmdb->retained.size = 0;
    lmdb->read_ahead = (struct key_range){.first = {1}};
    memset(lmdb->prefetched, 0, TREE_KEY_SIZE);
    guard_must(lmdb,
               lmdb_guard_begin(&lmdb->guard, lmdb->env.seen, file_size(lmdb), lmdb_env_names));
    if (!lmdb_seal_holds(&lmdb->seal, &lmdb->guard.commit.seal))
        lmdb_fault_end(lmdb->path, LMDB_SEAL_BROKEN, LMDB_FAULT_NOWHERE);
    lmdb_guard_attach(&lmdb->guard, &lmdb->env, lmdb->write);
    return 0;
}

static void writer_close(struct tree_lmdb *lmdb, enum tree_table table)
{
    if (lmdb->writers[table])
        mdb_cursor_close(lmdb->writers[table]);
    lmdb->writers[table] = NULL;
}

static void writers_close(struct tree_lmdb *lmdb)
{
    for (int table = 0; table < TREE_TABLES; table++)
        writer_close(lmdb, (enum tree_table)table);
}

static int writer_open(struct tree_lmdb *lmdb, enum tree_table table)
{
    return lmdb->writers[table]
               ? 0
               : mdb_cursor_open(lmdb->write, lmdb->env.tables[table], &lmdb->writers[table]);
}

// Puts come sorted: one that falls on the page of the one before is not sought from the root.
static int lmdb_put(struct tree *tree, enum tree_table table, struct slice key, struct slice value)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    MDB_val name = val_of(key);
    MDB_val content = val_of(value);
    int code;

    guard_must(lmdb, lmdb_guard_put(&lmdb->guard, table, key));
    lmdb->put_bytes += key.size + value.size;
    if (table == TREE_META && lmdb->is_partial)
        lmdb_retain_note(&lmdb->retained, key);
    code = writer_open(lmdb, table);
    if (!code)
        code = mdb_cursor_put(lmdb->writers[table], &name, &content, 0);
    lmdb_copy_mirror(&lmdb->copying, table, key, &value);
    return write_err(lmdb, code);
}

static int lmdb_remove(struct tree *tree, enum tree_table table, struct slice key)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    MDB_val name = val_of(key);
    MDB_val value;
    int code = writer_open(lmdb, table);

    if (!code)
        code = mdb_cursor_get(lmdb->writers[table], &name, &value, MDB_SET_KEY);
    if (!code) {
        struct slice found = slice_of(name.mv_data, name.mv_size);

        guard_must(lmdb, table == TREE_OBJECTS ? lmdb_guard_remove_object(&lmdb->guard, found)
                                               : lmdb_guard_remove(&lmdb->guard, table, key));
        code = mdb_cursor_del(lmdb->writers[table], 0);
        if (!lmdb->guard.routes[table].beside)
            writer_close(lmdb, table);
        lmdb_copy_mirror(&lmdb->copying, table, key, NULL);
    } else if (lmdb->guard.routes[table].table.depth > 1) {
        writer_close(lmdb, table); // its leaf was not validated, and could claim the next key
    }
    return code == MDB_NOTFOUND ? 0 : write_err(lmdb, code);
}

static bool is_behind(const struct key_range *range, const MDB_val *key)
{
    return slice_compare(slice_of(key->mv_data, key->mv_size),
                         slice_of(range->last, TREE_KEY_SIZE)) > 0;
}

static int range_visit(void *range, struct slice key, struct slice value)
{
    MDB_val name = val_of(key);

    (void)value;
    return is_behind(range, &name) ? ERR_AGAIN : 0;
}

// LMDB reads each page of a spool to free it, one at a time. A scan loads them in parallel.
static void spool_prefetch(struct tree_lmdb *lmdb, struct key_range range, uint32_t pieces)
{
    (void)lmdb_scan_run(&(struct lmdb_scan){.env = &lmdb->env,
                                            .table = TREE_META,
                                            .after = slice_of(range.first, TREE_KEY_SIZE),
                                            .budget = (int64_t)pieces * lmdb->tree.page_bytes,
                                            .visit = range_visit,
                                            .data = &range});
}

static void leaves_prefetch(struct tree *tree, const struct key_range *left)
{
    enum { LEAVES = 64 };
    struct tree_lmdb *lmdb = lmdb_of(tree);
    struct key_range *window = &lmdb->read_ahead;

    if (!lmdb->is_partial || range_has(window, left->first))
        return;
    tree->read_aheads += 1;
    memcpy(window->first, left->first, TREE_KEY_SIZE);
    memcpy(window->last, left->first, TREE_KEY_SIZE);
    for (int i = 0; i < LEAVES && tree_key_compare(window->last, left->last) < 0; i++) {
        struct key_range before = *window;
        uint64_t leaf =
            lmdb_ahead_leaf(&lmdb->guard.commit.view, &lmdb->guard.routes[TREE_OBJECTS].table,
                            before.last, window->last);

        if (leaf != LMDB_NO_PAGE)
            lmdb_env_prefetch(&lmdb->env, leaf * tree->page_bytes, tree->page_bytes);
    }
}

// A purge has reached a new leaf, which the guard has validated. To free a large value, LMDB reads
// its first page.
static void purge_prefetch(struct tree_lmdb *lmdb, struct key_range left)
{
    const struct lmdb_route *route = &lmdb->guard.routes[TREE_OBJECTS];
    uint64_t page_bytes = lmdb->tree.page_bytes;
    const struct lmdb_page *leaf =
        (const void *)(lmdb->env.seen + route->path.pages[route->table.depth - 1] * page_bytes);

    for (uint32_t i = 0; i < lmdb_page_nodes(leaf); i++) {
        uint64_t number = lmdb_node_child(leaf, lmdb_page_node(leaf, i), &(uint64_t){0});

        if (number != LMDB_NO_PAGE)
            lmdb_env_prefetch(&lmdb->env, number * page_bytes, page_bytes);
    }
    if (route->below.size != TREE_KEY_SIZE)
        return;
    range_pass(&left, route->below.data);
    leaves_prefetch(&lmdb->tree, &left);
}

static int lmdb_remove_some(struct tree *tree, enum tree_table table, const struct key_range *range,
                            uint32_t max, uint32_t *out_removed)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    uint32_t removed = 0;
    MDB_cursor *cursor;
    int code = mdb_cursor_open(lmdb->write, lmdb->env.tables[table], &cursor);

    if (code)
        return lmdb_err(lmdb, code);
    if (table == TREE_META)
        spool_prefetch(lmdb, *range, max);
    // Sought anew each time: where a cursor stands behind a removal differs between LMDB versions.
    while (!code && removed < max) {
        MDB_val name = val_of(slice_of(range->first, TREE_KEY_SIZE));
        uint64_t opened = lmdb->guard.opened;
        MDB_val content;

        code = mdb_cursor_get(cursor, &name, &content, MDB_SET_RANGE);
        if (code || is_behind(range, &name))
            break;
        // The first key comes from a leaf that was not validated, so it may lead to another leaf.
        if (!removed)
            guard_must(lmdb, lmdb_guard_remove(&lmdb->guard, table,
                                               slice_of(range->first, TREE_KEY_SIZE)));
        guard_must(lmdb,
                   lmdb_guard_remove(&lmdb->guard, table, slice_of(name.mv_data, name.mv_size)));
        if (table == TREE_OBJECTS && lmdb->is_partial && lmdb->guard.opened != opened)
            purge_prefetch(lmdb, *range);
        lmdb_copy_mirror(&lmdb->copying, table, slice_of(name.mv_data, name.mv_size), NULL);
        code = mdb_cursor_del(cursor, 0);
        removed += !code;
    }
    mdb_cursor_close(cursor);
    if (code && code != MDB_NOTFOUND)
        return write_err(lmdb, code);
    *out_removed = removed;
    return 0;
}

static int lmdb_sum_next(struct tree *tree, const struct key_range *range, uint32_t keys_max,
                         struct tree_sum *out)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    int code = writer_open(lmdb, TREE_OBJECTS);

    if (keys_max)
        leaves_prefetch(tree, range);
    if (!code)
        code = lmdb_keys_sum(lmdb->writers[TREE_OBJECTS], range, keys_max, NULL, out);
    return lmdb_err(lmdb, code);
}

static struct tree_count lmdb_count(struct tree *tree)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    MDB_stat stat = {0};

    (void)mdb_stat(lmdb->write, lmdb->env.tables[TREE_OBJECTS], &stat); // else the commit fails too
    return (struct tree_count){lmdb->guard.routes[TREE_OBJECTS].table.records, stat.ms_entries};
}

// Writes have mostly just read their leaves. Prefetching therefore pauses after many keys without a
// disk read, until the next such read. It never pauses if the kernel does not count a thread's I/O.
static bool prefetch_pays(struct tree_lmdb *lmdb)
{
    enum { CHECK_KEYS = 32, CACHED_KEYS_MIN = 4096 };
    struct rusage usage;

    if (++lmdb->cached_keys % CHECK_KEYS == 0) {
        bool is_counted = getrusage(RUSAGE_THREAD, &usage) == 0 && usage.ru_oublock > 0;
        uint64_t reads = is_counted ? (uint64_t)(usage.ru_inblock + usage.ru_majflt) : 0;

        if (!is_counted || reads != lmdb->disk_reads)
            lmdb->cached_keys = 0;
        lmdb->disk_reads = reads;
    }
    return lmdb->cached_keys < CACHED_KEYS_MIN;
}

static void lmdb_prefetch(struct tree *tree, const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    const struct lmdb_guard *guard = &lmdb->guard;
    uint64_t leaf;

    if (!prefetch_pays(lmdb) || tree_key_compare(tree_key, lmdb->prefetched) < 0)
        return;
    leaf = lmdb_ahead_leaf(&guard->commit.view, &guard->routes[TREE_OBJECTS].table, tree_key,
                           lmdb->prefetched);
    if (leaf != LMDB_NO_PAGE)
        lmdb_env_prefetch(&lmdb->env, leaf * tree->page_bytes, tree->page_bytes);
}

static uint64_t lmdb_changed(struct tree *tree)
{
    return lmdb_of(tree)->guard.opened * tree->page_bytes + lmdb_of(tree)->put_bytes;
}

// Reads what was written, which is what the next transaction must find.
static void commit_seal(struct tree_lmdb *lmdb)
{
    struct lmdb_commit commit;

    guard_must(lmdb, lmdb_commit_open(lmdb->env.seen, file_size(lmdb), LMDB_FREE_LOOK_MAX, &commit,
                                      &lmdb->guard.flaw));
    lmdb->seal = commit.seal;
    lmdb->tree.written_bytes += lmdb_guard_written(&lmdb->guard, &commit, lmdb_env_names);
    lmdb_retain(&lmdb->env, &commit, buffer_slice(&lmdb->retained));
    if (lmdb->seal.commit)
        lmdb_seal_write(lmdb->path, &lmdb->seal);
}

static int lmdb_commit(struct tree *tree)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    MDB_txn *write = lmdb->write;
    int err;

    writers_close(lmdb);
    lmdb->write = NULL; // freed whatever comes out
    err = write_err(lmdb, mdb_txn_commit(write));
    if (err)
        return err;
    commit_seal(lmdb);
    lmdb_copy_commit(&lmdb->copying, lmdb_changed(tree));
    return 0;
}

static void lmdb_abort(struct tree *tree)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);

    writers_close(lmdb);
    lmdb_copy_abort(&lmdb->copying);
    if (lmdb->write)
        mdb_txn_abort(lmdb->write);
    lmdb->write = NULL;
}

// Mapping the file again reads its meta pages and its list of tables.
static int remap_err(const struct tree_lmdb *lmdb, int err)
{
    if (err == ERR_DAMAGED)
        lmdb_fault_end(lmdb->path, "the list of tables cannot be read", LMDB_FAULT_NOWHERE);
    if (err == ERR_TOO_LARGE)
        lmdb_fault_end_map(lmdb->path);
    return err;
}

static int lmdb_grow(struct tree *tree)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    size_t more = lmdb->env.map_bytes < MAP_STEP ? MAP_STEP : lmdb->env.map_bytes;
    size_t map_bytes = lmdb_env_map_bytes(lmdb->env.map_bytes + more);

    lmdb_read_close(lmdb);
    return remap_err(lmdb, lmdb_env_grow(&lmdb->env, map_bytes));
}

// ---------------------------------------------------------------- compacting

static int lmdb_compact(struct tree *tree, bool is_first)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    int err;

    if (is_first)
        lmdb_copy_begin(&lmdb->copying);
    err = lmdb_copy_step(&lmdb->copying);
    if (err)
        return err;
    lmdb->copy_err = lmdb_copy_place(&lmdb->copying, &lmdb->copy);
    return lmdb->copy.env ? 0 : lmdb->copy_err;
}

static uint64_t lmdb_slack(struct tree *tree)
{
    return lmdb_scan_slack(&lmdb_of(tree)->env, TREE_OBJECTS);
}

static uint64_t lmdb_disk_free(struct tree *tree)
{
    return lmdb_env_room(&lmdb_of(tree)->env);
}

static void old_close(struct work *work)
{
    lmdb_env_close(&((struct old *)work)->env);
}

static int lmdb_adopt(struct tree *tree)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);

    check(lmdb->copy.env != NULL);
    lmdb_read_close(lmdb);
    check(lmdb->old.env.env == NULL); // the thread closed it before it took the job
    lmdb->old = (struct old){{.run = old_close, .quiet = true}, lmdb->env};
    lmdb->env = lmdb->copy;
    lmdb->copy = (struct lmdb_env){0};
    lmdb_cache_switch(lmdb); // first, so that the thread is the last to close the old file
    workers_give(&lmdb->workers, 0, &lmdb->old.work);
    return lmdb->copy_err;
}

// An environment still to be closed by the thread is one of another file. A file that is no longer
// where it was opened must not be let go: there would be another one, or a new and empty one.
static int lmdb_reopen(struct tree *tree)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    uint64_t map_bytes = lmdb->env.map_bytes;

    if (!lmdb_env_is_at(&lmdb->env, lmdb->path))
        return 0;
    lmdb_read_close(lmdb);
    lmdb_env_close(&lmdb->env);
    if (remap_err(lmdb, lmdb_env_open(lmdb->path, map_bytes, lmdb->flags, &lmdb->env)))
        return ERR_IO;
    malloc_trim(0);
    return 0;
}

// ---------------------------------------------------------------- the thread

static void job_run(struct work *work)
{
    struct tree_lmdb *lmdb = (struct tree_lmdb *)((char *)work - offsetof(struct tree_lmdb, work));

    (void)setpriority(PRIO_PROCESS, 0, BEHIND); // of this thread; without it all goes on too
    lmdb->job->err = lmdb->job->work(lmdb->job);
}

static void lmdb_submit(struct tree *tree, struct tree_job *job)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);

    check(!lmdb->job);
    lmdb->job = job;
    lmdb->is_partial = tree_is_partial(tree);
    lmdb->work.run = job_run;
    workers_give(&lmdb->workers, 0, &lmdb->work);
}

static struct tree_job *lmdb_poll(struct tree *tree)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    struct tree_job *job = workers_poll(&lmdb->workers) ? lmdb->job : NULL;

    if (job)
        lmdb->job = NULL;
    return job;
}

static void lmdb_wait(struct tree *tree)
{
    workers_wait(&lmdb_of(tree)->workers);
}

static uint64_t lmdb_used(struct tree *tree)
{
    return (uint64_t)lmdb_env_status(&lmdb_of(tree)->env).st_blocks * 512;
}

static void lmdb_room(struct tree *tree, struct tree_room *out)
{
    lmdb_env_use(&lmdb_of(tree)->env, out);
}

static void lmdb_close(struct tree *tree)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);

    lmdb_cache_close(lmdb);
    workers_stop(&lmdb->workers);
    lmdb_read_close(lmdb);
    lmdb_copy_discard(&lmdb->copying, ERR_SHUTDOWN);
    lmdb_env_close(&lmdb->copy);
    lmdb_env_close(&lmdb->env);
    buffer_done(&lmdb->retained);
    lmdb_places_free(lmdb->ahead.places);
    free(lmdb->path);
    free(lmdb);
}

static const struct tree_calls lmdb_calls = {
    lmdb_get,     lmdb_expect, lmdb_next,        lmdb_sum,        lmdb_turn_end, lmdb_submit,
    lmdb_poll,    lmdb_wait,   lmdb_grow,        lmdb_adopt,      lmdb_reopen,   lmdb_begin,
    lmdb_put,     lmdb_remove, lmdb_remove_some, lmdb_sum_next,   lmdb_count,    lmdb_prefetch,
    lmdb_changed, lmdb_commit, lmdb_abort,       lmdb_compact,    lmdb_used,     lmdb_room,
    lmdb_close,   lmdb_slack,  lmdb_disk_free,   leaves_prefetch,
};

// ---------------------------------------------------------------- opening

int tree_lmdb_check(const char *path, struct lmdb_flaw *flaw)
{
    *flaw = (struct lmdb_flaw){LMDB_NO_PLACE, "the pages do not form a tree"};
    return lmdb_env_check(path, flaw);
}

static int env_open(struct tree_lmdb *lmdb, uint64_t map_bytes, struct lmdb_flaw *out_flaw)
{
    struct lmdb_flaw flaw;
    int err;

    lmdb_copy_remove(lmdb->path);
    err = tree_lmdb_check(lmdb->path, &flaw);
    if (!err)
        err = lmdb_env_open(lmdb->path, map_bytes < MAP_MIN ? MAP_MIN : map_bytes, lmdb->flags,
                            &lmdb->env);
    if (err == ERR_NOT_FOUND || err == ERR_MAP_FULL)
        err = ERR_DAMAGED;
    if (err == ERR_DAMAGED && out_flaw)
        *out_flaw = flaw;
    return err == ERR_TOO_LARGE ? ERR_IO : err; // the caller explains errno
}

int tree_lmdb_open(const char *path, const struct engine_place *place,
                   const struct store_settings *settings, struct lmdb_flaw *flaw, struct tree **out)
{
    struct tree_lmdb *lmdb = memory_new(sizeof *lmdb);
    int err;

    lmdb->tree.calls = &lmdb_calls;
    lmdb->tree.pause = os_pause;
    lmdb->path = memory_text(path);
    lmdb->flags = place->no_sync ? MDB_NOSYNC : 0;
    err = env_open(lmdb, settings->map_bytes, flaw);
    if (err) {
        free(lmdb->path);
        free(lmdb);
        return err;
    }
    lmdb->tree.page_bytes = lmdb_env_page_bytes(&lmdb->env);
    if (lmdb->tree.page_bytes <= (size_t)sysconf(_SC_PAGESIZE))
        lmdb->aligned_bytes = lmdb->tree.page_bytes;
    if (lmdb->aligned_bytes)
        lmdb->ahead.places = lmdb_places_new();
    lmdb->copying = (struct lmdb_copy){
        .from = &lmdb->env,
        .path = lmdb->path,
        .tree = &lmdb->tree,
        .spare_bytes = COPY_SPARE + settings->segment_bytes,
        .no_sync = place->no_sync,
    };
    workers_start(&lmdb->workers, 1, place->wake, place->wake_data);
    lmdb_cache_open(lmdb, place);
    *out = &lmdb->tree;
    return 0;
}
