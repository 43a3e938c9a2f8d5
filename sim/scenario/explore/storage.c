// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/explore/storage.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json.h"
#include "node/store/common/os.h"
#include "node/store/engine.h"
#include "node/store/memory/state.h"
#include "node/store/tree/lmdb_commit.h"
#include "node/store/tree/tree_lmdb.h"
#include "node/store/wal/disk_memory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { PUTS_MAX = 32, SEGMENT_BYTES = 1 << 20, LEAF_RECORDS = 4, META_PAGES = 2, HASH_SEED = 1 };

struct put {
    const char *key, *value;
    uint64_t position; // in the log
};

// After the first error, every step does nothing.
struct lab {
    struct tree_calls calls; // first, so that the tree leads back to the lab
    struct tree_job *held;   // a checkpoint that the store has submitted
    char *path;
    struct disk *disk;
    struct tree *tree;
    struct store *store; // NULL after the crash
    uint64_t starts, covered, durable;
    struct put puts[PUTS_MAX];
    size_t put_count;
    struct buffer file;
    struct lmdb_view view; // of `file`
    struct arena arena;
    struct buffer *out;
    int err;
};

static const char *file_path(struct lab *lab, const char *name)
{
    return arena_text(&lab->arena, "%s/%s", lab->path, name);
}

static struct key key_named(const char *name, uint8_t tree_key[TREE_KEY_SIZE])
{
    struct key key;

    check(key_make(HASH_SEED, 1, slice_of_text("b"), slice_of_text(name), &key) == 0);
    key_tree(&key, tree_key);
    return key;
}

// ---- frames

// Without the padding.
static void value_write(struct lab *lab, const char *name, const struct object *object)
{
    check(object->count == 1);
    json_text(lab->out, name, (const char *)object->versions->value.data);
}

static void record_write(struct lab *lab, const char *name, const uint8_t *tree_key,
                         struct slice record)
{
    struct slice body =
        slice_of(record.data + TREE_RECORD_HEADER_SIZE, record.size - TREE_RECORD_HEADER_SIZE);
    struct object object;
    struct key key;

    check(object_record_read(body, &lab->arena, &key, &object) == 0);
    json_open(lab->out, name, '{');
    json_id(lab->out, "hash", bytes_u64_big(tree_key));
    json_string(lab->out, "key", key.key);
    value_write(lab, "value", &object);
    json_close(lab->out, '}');
}

static void leaf_write(struct lab *lab, const struct lmdb_view *view, uint64_t number)
{
    struct lmdb_flaw flaw;
    const struct lmdb_page *leaf = lmdb_page_open(view, number, LMDB_LEAF, &flaw);

    check(leaf);
    json_open(lab->out, NULL, '{');
    json_number(lab->out, "page", number);
    json_open(lab->out, "records", '[');
    for (uint32_t i = 0; i < lmdb_page_nodes(leaf); i++) {
        struct slice record;

        check(lmdb_node_value(view, lmdb_page_node(leaf, i), &record, &flaw) == 0);
        record_write(lab, NULL, lmdb_page_node(leaf, i)->key, record);
    }
    json_close(lab->out, ']');
    json_close(lab->out, '}');
}

// Follows a meta page into the file as it is now. The lesson's tree always has two levels.
static void commit_write(struct lab *lab, const char *name, const struct lmdb_meta *meta)
{
    struct lmdb_commit commit = {.view = lab->view};
    const struct lmdb_page *root;
    struct lmdb_table table;
    struct lmdb_flaw flaw;

    commit.view.meta = *meta;
    commit.tables = lmdb_page_open(&commit.view, meta->main.root, LMDB_LEAF, &flaw);
    check(lmdb_commit_table(&commit, "objects", &table, &flaw) == 0);
    root = lmdb_page_open(&commit.view, table.root, LMDB_BRANCH, &flaw);
    check(root);
    json_open(lab->out, name, '{');
    json_number(lab->out, "transaction", meta->transaction);
    json_number(lab->out, "tables", meta->main.root);
    json_number(lab->out, "root", table.root);
    json_open(lab->out, "leaves", '[');
    for (uint32_t i = 0; i < lmdb_page_nodes(root); i++)
        leaf_write(lab, &commit.view, lmdb_node_page(lmdb_page_node(root, i)));
    json_close(lab->out, ']');
    json_close(lab->out, '}');
}

static void log_write(struct lab *lab)
{
    if (lab->store) {
        lab->covered = lab->store->covered;
        lab->durable = store_durable(lab->store);
    }
    json_open(lab->out, "log", '[');
    for (const struct put *put = lab->puts; put < lab->puts + lab->put_count; put++) {
        if (put->position <= lab->covered)
            continue;
        json_open(lab->out, NULL, '{');
        json_text(lab->out, "key", put->key);
        json_text(lab->out, "value", put->value);
        json_bool(lab->out, "durable", put->position <= lab->durable);
        json_close(lab->out, '}');
    }
    json_close(lab->out, ']');
}

static void memory_write(struct lab *lab)
{
    struct memtable_order entries[PUTS_MAX];
    size_t count = memtable_list(lab->store->active, entries);
    uint8_t tree_key[TREE_KEY_SIZE];
    struct key key = key_named("cart", tree_key);
    struct store_view view;

    memtable_sort(entries, count);
    json_open(lab->out, "memtable", '[');
    for (size_t i = 0; i < count; i++)
        record_write(lab, NULL, entries[i].entry->tree_key,
                     slice_of(entries[i].entry->record, entries[i].entry->size));
    json_close(lab->out, ']');
    lab->err = store_read(lab->store, &key, &lab->arena, &view);
    if (!lab->err)
        value_write(lab, "get", &view.object);
}

// LMDB returns a pointer into its memory map, so the header of the page precedes the record.
static void pointer_write(struct lab *lab, struct slice tree_key)
{
    struct slice record;
    size_t offset;

    if (lab->tree->calls->get(lab->tree, TREE_OBJECTS, tree_key, &record))
        return;
    offset = (uintptr_t)record.data % lab->view.page_size;
    json_open(lab->out, "pointer", '{');
    json_number(lab->out, "page",
                ((const struct lmdb_page *)(const void *)(record.data - offset))->number);
    json_number(lab->out, "offset", offset);
    json_close(lab->out, '}');
}

static void file_load(struct lab *lab)
{
    struct lmdb_flaw flaw;

    lab->file.size = 0;
    if (!lab->err)
        lab->err = os_read_file(AT_FDCWD, file_path(lab, "data.mdb"), &lab->file);
    if (!lab->err)
        lab->err = lmdb_view_open(lab->file.data, lab->file.size, &lab->view, &flaw);
}

// `other` and `snapshot` may be NULL.
static void frame_write(struct lab *lab, const struct lmdb_meta *other,
                        const struct slice *snapshot)
{
    uint8_t tree_key[TREE_KEY_SIZE];

    file_load(lab);
    if (lab->err)
        return;
    (void)key_named("cart", tree_key);
    json_open(lab->out, NULL, '{');
    log_write(lab);
    json_number(lab->out, "pages", lab->file.size / lab->view.page_size);
    if (lab->store) {
        memory_write(lab);
        pointer_write(lab, slice_of(tree_key, sizeof tree_key));
    }
    if (snapshot)
        record_write(lab, "snapshot", tree_key, *snapshot);
    commit_write(lab, "tree", &lab->view.meta);
    if (other)
        commit_write(lab, "other", other);
    json_close(lab->out, '}');
}

// ---- driving the store

static void job_hold(struct tree *tree, struct tree_job *job)
{
    ((struct lab *)(uintptr_t)tree->calls)->held = job;
}

static void lab_start(struct lab *lab)
{
    struct store_settings settings = store_settings_default();
    struct store_found found;
    uint64_t position;

    settings.actor = ++lab->starts;
    settings.segment_bytes = settings.map_bytes = SEGMENT_BYTES;
    if (!lab->err)
        lab->err = tree_lmdb_open(lab->path, &(struct engine_place){.no_sync = true}, &settings,
                                  NULL, &lab->tree);
    if (!lab->err)
        lab->err = store_open(&settings, lab->disk, lab->tree, &lab->store, &found);
    if (!lab->err)
        lab->err = store_set_shards(lab->store, 1, &position);
}

static void lab_stop(struct lab *lab)
{
    disk_memory_crash(lab->disk, DISK_CRASH_LOSE);
    store_abandon(lab->store);
    if (lab->tree)
        lab->tree->calls->close(lab->tree);
    lab->store = NULL;
    lab->tree = NULL;
}

// Pads the value with zeros, so that a leaf holds LEAF_RECORDS whatever the size of a page.
static void lab_put(struct lab *lab, const char *name, const char *value)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    struct key key = key_named(name, tree_key);
    struct put *put = &lab->puts[lab->put_count++];
    struct version version = {0};
    struct delta delta = {&version, 1, clock_in(&lab->arena), .dots = clock_in(&lab->arena)};

    if (lab->err)
        return;
    *put = (struct put){name, value, 0};
    version.dot = store_mint(lab->store, key.shard);
    version.value.size = lab->tree->page_bytes / (LEAF_RECORDS + 1);
    version.value.data =
        memcpy(arena_new(&lab->arena, version.value.size), value, strlen(value) + 1);
    clock_copy(&delta.context, store_clock(lab->store, key.shard));
    clock_add(&delta.context, version.dot);
    clock_add(&delta.dots, version.dot);
    lab->err = store_apply(lab->store, &key, &delta, &lab->arena, &put->position);
}

static void lab_sync(struct lab *lab)
{
    if (!lab->err)
        lab->err = store_flush(lab->store);
}

// Commits a checkpoint while a read transaction is open, and returns that reader's record of "cart"
// afterwards. The store has not noticed the commit yet.
static struct slice lab_commit(struct lab *lab)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    struct slice record = {0}, wanted = slice_of(tree_key, sizeof tree_key);
    const struct tree_calls *lmdb;

    lab_sync(lab);
    if (lab->err)
        return record;
    // The job is held back, or its thread could commit before the reader has begun.
    lmdb = lab->tree->calls;
    lab->calls = *lmdb;
    lab->calls.submit = job_hold;
    lab->tree->calls = &lab->calls;
    lab->held = NULL;
    store_checkpoint(lab->store);
    store_turn_end(lab->store, 0);
    lab->tree->calls = lmdb;
    if (!lab->held) { // the store found no room for it
        lab->err = ERR_DISK_FULL;
        return record;
    }
    (void)key_named("cart", tree_key);
    (void)lmdb->get(lab->tree, TREE_OBJECTS, wanted, &record);
    lmdb->submit(lab->tree, lab->held);
    lmdb->wait(lab->tree);
    lab->err = lab->held->err;
    (void)lmdb->get(lab->tree, TREE_OBJECTS, wanted, &record);
    return arena_copy(&lab->arena, record);
}

static struct slice lab_checkpoint(struct lab *lab)
{
    struct slice snapshot = lab_commit(lab);

    if (!lab->err)
        store_turn_end(lab->store, 0);
    return snapshot;
}

// LMDB writes the meta page last. Undoing that write leaves the file of a crash just before it.
static void lab_crash_in_commit(struct lab *lab)
{
    struct slice metas;
    struct lmdb_meta lost;
    int file;

    if (lab->err)
        return;
    metas =
        arena_copy(&lab->arena, slice_of(lab->file.data, META_PAGES * (size_t)lab->view.page_size));
    (void)lab_commit(lab);
    lab->durable = store_durable(lab->store);
    lab_stop(lab);
    file_load(lab);
    lost = lab->view.meta;
    file = open(file_path(lab, "data.mdb"), O_WRONLY | O_CLOEXEC);
    if (!lab->err)
        lab->err = file < 0 ? os_err(errno) : os_write(file, metas, 0);
    if (file >= 0)
        close(file);
    frame_write(lab, &lost, NULL);
}

// ---- the lesson

// page/storage.js has the text for each frame.
static void steps_run(struct lab *lab)
{
    static const char *const first[][2] = {{"cart", "book"},  {"city", "Oslo"}, {"colour", "red"},
                                           {"coupon", "10%"}, {"lang", "en"},   {"plan", "free"},
                                           {"price", "12"},   {"size", "M"},    {"stock", "7"},
                                           {"theme", "dark"}};
    struct lmdb_meta before;
    struct slice snapshot;

    lab_start(lab);
    for (size_t i = 0; i < sizeof first / sizeof *first; i++)
        lab_put(lab, first[i][0], first[i][1]);
    (void)lab_checkpoint(lab);
    frame_write(lab, NULL, NULL);

    lab_put(lab, "cart", "pen");
    frame_write(lab, NULL, NULL);
    lab_sync(lab);
    frame_write(lab, NULL, NULL);

    before = lab->view.meta;
    snapshot = lab_checkpoint(lab);
    frame_write(lab, &before, NULL);
    frame_write(lab, &before, &snapshot);

    before = lab->view.meta;
    lab_put(lab, "total", "5");
    (void)lab_checkpoint(lab);
    frame_write(lab, &before, NULL);

    lab_put(lab, "cart", "ink");
    lab_crash_in_commit(lab);
    lab_start(lab);
    frame_write(lab, NULL, NULL);
}

bool storage_lesson_write(struct buffer *out)
{
    static const char *const files[] = {"data.mdb", "lock.mdb", "seal"};
    const char *given = getenv("TMPDIR"), *parent = given && *given ? given : "/tmp", *cause = NULL;
    struct lab lab = {.out = out};

    lab.path = memory_text(arena_text(&lab.arena, "%s/quorate-lesson-XXXXXX", parent));
    if (mkdtemp(lab.path)) {
        lab.disk = disk_memory_new(SEGMENT_BYTES, 1);
        json_open(out, NULL, '[');
        steps_run(&lab);
        json_close(out, ']');
        lab_stop(&lab);
        lab.disk->calls->close(lab.disk);
        for (size_t i = 0; i < sizeof files / sizeof *files; i++)
            (void)unlink(file_path(&lab, files[i]));
        (void)rmdir(lab.path);
        cause = lab.err ? err_text(lab.err) : NULL;
    } else {
        cause = strerror(errno);
    }
    if (cause) {
        out->size = 0;
        buffer_add_format(out,
                          "the storage lesson cannot write its LMDB file in %s: %s; set TMPDIR to "
                          "another directory",
                          parent, cause);
    }
    free(lab.path);
    buffer_done(&lab.file);
    arena_done(&lab.arena);
    return !cause;
}
