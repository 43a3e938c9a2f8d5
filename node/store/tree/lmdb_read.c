// SPDX-License-Identifier: Apache-2.0
// All reads of a loop iteration share one read transaction, which the first of them begins.
#include "node/store/tree/lmdb_read.h"

#include "node/store/common/os.h"
#include "node/store/tree/lmdb_keys.h"

static int read_begin(struct tree_lmdb *lmdb)
{
    int code;

    if (lmdb->reading)
        return 0;
    if (!lmdb->env.env)
        return ERR_IO; // it could not be opened anew
    code = lmdb->read ? mdb_txn_renew(lmdb->read)
                      : mdb_txn_begin(lmdb->env.env, NULL, MDB_RDONLY, &lmdb->read);
    lmdb->reading = code == 0;
    return lmdb_err(lmdb, code);
}

// A value whose size leads out of its page is none: its record is damaged, and nothing else is.
// (LMDB's pages may be larger than the kernel's, and then lie anywhere.)
static struct slice value_of(const struct tree_lmdb *lmdb, const MDB_val *value)
{
    size_t page_bytes = lmdb->aligned_bytes;
    size_t in_page = (uintptr_t)value->mv_data & (page_bytes - 1);
    bool is_large = lmdb_value_is_large(value->mv_data, page_bytes);

    if (!page_bytes || in_page + value->mv_size <= page_bytes ||
        (is_large && value->mv_size <= lmdb->env.map_bytes))
        return slice_of(value->mv_data, value->mv_size);
    return slice_of(value->mv_data, 0);
}

static int cursor_begin(struct tree_lmdb *lmdb, enum tree_table table)
{
    MDB_cursor **cursor = &lmdb->cursors[table];
    int err = read_begin(lmdb);
    int code = 0;

    if (err)
        return err;
    if (!*cursor)
        code = mdb_cursor_open(lmdb->read, lmdb->env.tables[table], cursor);
    else if (!lmdb->cursor_live[table])
        code = mdb_cursor_renew(lmdb->read, *cursor);
    lmdb->cursor_live[table] = code == 0;
    return lmdb_err(lmdb, code);
}

// The members of a large group are mostly read in order, and neighbors then share this prefix.
static bool is_near(const uint8_t *tree_key, const uint8_t *other)
{
    return memcmp(tree_key, other, TREE_KEY_SIZE / 2 + 1) == 0;
}

// Finds the first object after a key without a search, if the cursor is at it or just before it.
static bool cursor_step(struct tree_lmdb *lmdb, const uint8_t *after)
{
    MDB_val *at = lmdb->current;
    int order;

    if (!at->mv_size || !is_near(lmdb->passed, after) || tree_key_compare(after, lmdb->passed) < 0)
        return false;
    order = tree_key_compare(after, at->mv_data);
    if (order)
        return order < 0;
    memcpy(lmdb->passed, after, TREE_KEY_SIZE);
    if (mdb_cursor_get(lmdb->cursors[TREE_OBJECTS], &at[0], &at[1], MDB_NEXT) ||
        at->mv_size != TREE_KEY_SIZE || tree_key_compare(at->mv_data, lmdb->passed) <= 0)
        at->mv_size = 0;
    return at->mv_size;
}

// Tries to move the cursor to an object. Only a search from the root may report its absence.
static bool cursor_find(struct tree_lmdb *lmdb, struct slice key)
{
    MDB_val *at = lmdb->current;

    if (at->mv_size && tree_key_compare(at->mv_data, key.data) < 0)
        (void)cursor_step(lmdb, at->mv_data);
    if (at->mv_size && tree_key_compare(at->mv_data, key.data) == 0)
        return true;
    *at = val_of(key);
    memcpy(lmdb->passed, key.data, TREE_KEY_SIZE);
    if (cursor_begin(lmdb, TREE_OBJECTS) ||
        mdb_cursor_get(lmdb->cursors[TREE_OBJECTS], &at[0], &at[1], MDB_SET_KEY))
        at->mv_size = 0;
    return at->mv_size;
}

// An object, which may have been found in this snapshot before.
static int object_get(struct tree_lmdb *lmdb, struct slice key, struct slice *out)
{
    uint64_t snapshot = mdb_txn_id(lmdb->read);
    MDB_val name = val_of(key);
    MDB_val value;
    bool follows = is_near(lmdb->sought, key.data) && tree_key_compare(lmdb->sought, key.data) < 0;
    int code;

    memcpy(lmdb->sought, key.data, TREE_KEY_SIZE);
    if (follows && cursor_find(lmdb, key)) {
        *out = value_of(lmdb, &lmdb->current[1]);
        os_read_ahead(*out);
        return 0;
    }
    if (lmdb->ahead.places && lmdb_places_find(lmdb->ahead.places, snapshot, key.data, out)) {
        value = val_of(*out);
        *out = value_of(lmdb, &value);
        return 0;
    }
    code = mdb_get(lmdb->read, lmdb->env.tables[TREE_OBJECTS], &name, &value);
    if (code == MDB_NOTFOUND)
        memcpy(lmdb->missed, key.data, TREE_KEY_SIZE);
    if (code)
        return lmdb_err(lmdb, code);
    *out = value_of(lmdb, &value);
    os_read_ahead(*out);
    if (lmdb->ahead.places && !lmdb_value_is_large(value.mv_data, lmdb->aligned_bytes))
        lmdb_places_add(lmdb->ahead.places, snapshot, key.data, value.mv_data);
    return 0;
}

int lmdb_get(struct tree *tree, enum tree_table table, struct slice key, struct slice *out)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    MDB_val name = val_of(key);
    MDB_val value;
    int err = read_begin(lmdb);

    if (!err && table == TREE_OBJECTS && key.size == TREE_KEY_SIZE)
        return object_get(lmdb, key, out);
    if (!err)
        err = lmdb_err(lmdb, mdb_get(lmdb->read, lmdb->env.tables[table], &name, &value));
    if (!err)
        *out = value_of(lmdb, &value);
    return err;
}

void lmdb_expect(struct tree *tree, uint8_t (*tree_keys)[TREE_KEY_SIZE], size_t count)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);

    if (lmdb->ahead.places && count > 0 && !read_begin(lmdb))
        lmdb_ahead_expect(&lmdb->ahead, &lmdb->env, mdb_txn_id(lmdb->read), tree_keys, count);
}

const struct lmdb_ahead *lmdb_read_ahead(struct tree_lmdb *lmdb)
{
    return !read_begin(lmdb) && lmdb_ahead_begin(&lmdb->ahead, &lmdb->env, mdb_txn_id(lmdb->read))
               ? &lmdb->ahead
               : NULL;
}

// Moves the cursor of objects to the first one after a key. Returns a code of LMDB.
static int object_next(struct tree_lmdb *lmdb, struct slice after, MDB_val out[2])
{
    int code = 0;

    if (!cursor_step(lmdb, after.data)) {
        lmdb->current[0] = val_of(after);
        memcpy(lmdb->passed, after.data, TREE_KEY_SIZE);
        code = lmdb_keys_go(lmdb->cursors[TREE_OBJECTS], TREE_OBJECTS, after, MDB_SET_RANGE,
                            lmdb->current);
    }
    if (code)
        lmdb->current->mv_size = 0;
    memcpy(out, lmdb->current, sizeof lmdb->current);
    return code;
}

int lmdb_next(struct tree *tree, enum tree_table table, struct slice after, struct slice out[2])
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    MDB_val found[2] = {val_of(after)};
    int err = cursor_begin(lmdb, table);
    int code;

    if (err)
        return err;
    if (table == TREE_OBJECTS && after.size == TREE_KEY_SIZE) {
        code = object_next(lmdb, after, found);
    } else {
        lmdb->current->mv_size = 0;
        code = lmdb_keys_go(lmdb->cursors[table], table, after,
                            after.size ? MDB_SET_RANGE : MDB_FIRST, found);
    }
    if (code)
        return lmdb_err(lmdb, code);
    out[0] = slice_of(found[0].mv_data, found[0].mv_size);
    out[1] = value_of(lmdb, &found[1]);
    return 0;
}

// A key that is there and not found from the root is hidden by a branch. The sum is right then, and
// yet nothing may be believed.
int lmdb_sum(struct tree *tree, const struct key_range *range, uint32_t keys_max,
             struct tree_sum *out)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    int err = cursor_begin(lmdb, TREE_OBJECTS);
    int code;

    if (err)
        return err;
    lmdb->current->mv_size = 0;
    code = lmdb_keys_sum(lmdb->cursors[TREE_OBJECTS], range, keys_max, lmdb->missed, out);
    if (code == MDB_KEYEXIST)
        lmdb_fault_end(lmdb->path, "a branch page skips a key that exists", LMDB_FAULT_NOWHERE);
    return lmdb_err(lmdb, code);
}

void lmdb_turn_end(struct tree *tree)
{
    struct tree_lmdb *lmdb = lmdb_of(tree);

    if (!lmdb->reading)
        return;
    mdb_txn_reset(lmdb->read);
    lmdb->reading = false;
    lmdb->current->mv_size = 0;
    memset(lmdb->cursor_live, 0, sizeof lmdb->cursor_live);
    memset(lmdb->missed, 0, sizeof lmdb->missed);
}

void lmdb_read_close(struct tree_lmdb *lmdb)
{
    for (int table = 0; table < TREE_TABLES; table++) {
        if (lmdb->cursors[table])
            mdb_cursor_close(lmdb->cursors[table]);
        lmdb->cursors[table] = NULL;
        lmdb->cursor_live[table] = false;
    }
    if (lmdb->read)
        mdb_txn_abort(lmdb->read);
    lmdb->read = NULL;
    lmdb->reading = false;
    lmdb->current->mv_size = 0;
    lmdb_ahead_clear(&lmdb->ahead);
}
