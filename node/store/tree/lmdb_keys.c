// SPDX-License-Identifier: Apache-2.0

#include "node/store/tree/lmdb_keys.h"

enum { OUT_OF_ORDER_MAX = 4096 }; // records: more than fit on a page

static bool is_sound(enum tree_table table, struct slice key, struct slice after)
{
    if (key.size == TREE_KEY_SIZE && after.size == TREE_KEY_SIZE)
        return tree_key_compare(key.data, after.data) > 0;
    return slice_compare(key, after) > 0 &&
           (key.size == TREE_KEY_SIZE || (table != TREE_OBJECTS && table != TREE_RESTS));
}

int lmdb_keys_go(MDB_cursor *cursor, enum tree_table table, struct slice after, MDB_cursor_op place,
                 MDB_val out[2])
{
    int code = mdb_cursor_get(cursor, &out[0], &out[1], place);

    for (int i = 0; !code; i++) { // mostly once
        if (is_sound(table, slice_of(out[0].mv_data, out[0].mv_size), after))
            return 0;
        code = i < OUT_OF_ORDER_MAX ? mdb_cursor_get(cursor, &out[0], &out[1], MDB_NEXT)
                                    : MDB_CORRUPTED;
    }
    return code;
}

int lmdb_keys_sum(MDB_cursor *cursor, const struct key_range *range, uint32_t keys_max,
                  const uint8_t *missed, struct tree_sum *out)
{
    MDB_val found[2] = {{TREE_KEY_SIZE, (void *)(uintptr_t)range->first}};
    struct tree_sum sum = {0};
    const struct slice last = slice_of(sum.last, TREE_KEY_SIZE);
    // A search for a range reads the next leaf too if its key is beyond the last one of its own.
    bool is_lookup = !keys_max && tree_key_compare(range->first, range->last) == 0;
    int code = lmdb_keys_go(cursor, TREE_OBJECTS, (struct slice){0},
                            is_lookup ? MDB_SET_KEY : MDB_SET_RANGE, found);

    // Callers continue after the last key, so a key that is out of order would make them loop.
    if (!code && tree_key_compare(found[0].mv_data, range->first) < 0)
        code = lmdb_keys_go(cursor, TREE_OBJECTS, slice_of(range->first, TREE_KEY_SIZE), MDB_NEXT,
                            found);
    while (!code && tree_key_compare(found[0].mv_data, range->last) <= 0) {
        if (missed && memcmp(found[0].mv_data, missed, TREE_KEY_SIZE) == 0)
            return MDB_KEYEXIST;
        if (!tree_sum_add(&sum, found[0].mv_data, keys_max))
            break;
        code = lmdb_keys_go(cursor, TREE_OBJECTS, last, MDB_NEXT, found);
    }
    if (code && code != MDB_NOTFOUND)
        return code;
    *out = sum;
    return 0;
}
