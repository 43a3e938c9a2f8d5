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

// An object, which may have been found in this snapshot before.
static int object_get(struct tree_lmdb *lmdb, struct slice key, struct slice *out)
{
    uint64_t snapshot = mdb_txn_id(lmdb->read);
    MDB_val name = val_of(key);
    MDB_val value;
    int code;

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

int lmdb_next(struct tree *tree, enum tree_table table, struct slice after, struct slice out[2])
{
    struct tree_lmdb *lmdb = lmdb_of(tree);
    MDB_val found[2] = {val_of(after)};
    int err = cursor_begin(lmdb, table);
    int code;

    if (err)
        return err;
    code = lmdb_keys_go(lmdb->cursors[table], table, after, after.size ? MDB_SET_RANGE : MDB_FIRST,
                        found);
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
    lmdb_ahead_clear(&lmdb->ahead);
}
