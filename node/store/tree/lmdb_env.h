// SPDX-License-Identifier: Apache-2.0
// One LMDB environment with the tables of a tree in it; for tree_lmdb and lmdb_copy.
#ifndef NODE_STORE_TREE_LMDB_ENV_H
#define NODE_STORE_TREE_LMDB_ENV_H

#include "node/store/tree/lmdb_page.h"
#include "node/store/tree/tree.h"

#include <lmdb.h>
#include <stdbool.h>
#include <sys/stat.h>

struct lmdb_env {
    MDB_env *env; // NULL: not open
    MDB_dbi tables[TREE_TABLES];
    size_t map_bytes;
    const uint8_t *seen; // LMDB's own mapping of the file, which moves when it grows
};

static inline MDB_val val_of(struct slice slice)
{
    return (MDB_val){slice.size, (void *)(uintptr_t)slice.data};
}

// Names of the tables.
extern const char *const lmdb_env_names[TREE_TABLES];

// Looks at the file of a directory before LMDB is let near: ERR_DAMAGED with the flaw, ERR_IO,
// ERR_READ_ONLY. No file, or an empty one, is no failure.
int lmdb_env_check(const char *path, struct lmdb_flaw *flaw);

// Opens the environment of a directory, made if it has none. `flags`: MDB_NOSYNC or 0. Nothing is
// open after an error (those of lmdb_env_err, or ERR_TOO_LARGE if the address space is too small).
int lmdb_env_open(const char *path, uint64_t map_bytes, unsigned flags, struct lmdb_env *out);

// Makes the map larger. No transaction is open. Errors as above.
int lmdb_env_grow(struct lmdb_env *env, size_t map_bytes);

// No transaction or cursor is open. Does nothing when it is not open.
void lmdb_env_close(struct lmdb_env *env);

// Whether its file is the one that the directory has.
bool lmdb_env_is_at(const struct lmdb_env *env, const char *path);

// What a result of LMDB means: 0, ERR_NOT_FOUND, ERR_MAP_FULL, ERR_DAMAGED, ERR_DISK_FULL,
// ERR_READ_ONLY, ERR_IO. A short write counts as EIO in LMDB; with hardly any room left on the disk
// it means that the disk is full.
int lmdb_env_err(const struct lmdb_env *env, int code);

// The descriptor of its file; -1 if it is not open.
int lmdb_env_fd(const struct lmdb_env *env);

// Starts to read a part of its file into the page cache.
void lmdb_env_prefetch(const struct lmdb_env *env, uint64_t offset, uint64_t size);

// Bytes free on its disk, UINT64_MAX when nobody can tell.
uint64_t lmdb_env_room(const struct lmdb_env *env);

// Of its file; all zero, including st_mode, after an I/O error.
struct stat lmdb_env_status(const struct lmdb_env *env);

// Bytes of the pages that each table uses; returns those of all, LMDB's own included. 0: nobody can
// tell.
uint64_t lmdb_env_tables(const struct lmdb_env *env, uint64_t tables[TREE_TABLES]);

// How its file is used. Pages that the last transaction freed count as free, and are used again
// from the second one after it on. Nothing is free when nobody can tell.
void lmdb_env_use(const struct lmdb_env *env, struct tree_room *out);

// Bytes of its pages: that of the kernel under which the file was made, 4, 16 or 64 KiB.
uint32_t lmdb_env_page_bytes(const struct lmdb_env *env);

// The size of a map that has so many bytes at least: a multiple of every kernel's page.
size_t lmdb_env_map_bytes(uint64_t wanted);

#endif
