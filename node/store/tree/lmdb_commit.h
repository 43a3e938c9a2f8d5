// SPDX-License-Identifier: Apache-2.0
// A commit of LMDB as a whole, looked at before anything rests on it: the first pages, the size of
// the file, the free list, the list of tables, and tables whose records must all be there.
#ifndef NODE_STORE_TREE_LMDB_COMMIT_H
#define NODE_STORE_TREE_LMDB_COMMIT_H

#include "node/store/tree/lmdb_page.h"

// ---- its seal

// One number for what no other checksum covers in LMDB's file: the list of free pages, and the list
// of tables with their roots. A page in use that counts as free is written over some day; so what
// the last commit wrote is compared before the next one, and at start.
//
// DIR/tree/seal has it, beside the file. It may be missing or older, after a crash, a compaction or
// a program that does not write it: it then tells of another commit, and nothing is compared.
struct lmdb_seal {
    uint64_t commit; // a hash of the page that tells of it; 0: of none
    uint64_t sum;
};

#define LMDB_SEAL_BROKEN "its list of tables or of free pages is not the one that was written"

// False: it is the same commit, and something has changed since.
static inline bool lmdb_seal_holds(const struct lmdb_seal *seal, const struct lmdb_seal *found)
{
    return !seal->commit || seal->commit != found->commit || seal->sum == found->sum;
}

// `path`: DIR/tree. Of none when there is none.
struct lmdb_seal lmdb_seal_read(const char *path);
// Not synced, and no harm when it fails.
void lmdb_seal_write(const char *path, const struct lmdb_seal *seal);

// ---- the commit

enum {
    LMDB_DEPTH_MAX = 32,
    LMDB_FREE_LOOK_MAX = 16 << 20, // bytes of a free list that is read for each transaction
};

struct lmdb_commit {
    struct lmdb_view view;
    const struct lmdb_page *tables; // the list of them; NULL: none were made yet
    struct lmdb_seal seal;
};

// All return 0, or ERR_DAMAGED with the flaw.

// The last commit of a file to which nobody writes, `size` bytes of it mapped at `bytes`; they stay
// so while it is used. Free pages may be missing at its end, others not. A free list of more than
// `free_max` bytes is passed by: then neither that is told, nor is there a seal.
int lmdb_commit_open(const uint8_t *bytes, uint64_t size, uint64_t free_max,
                     struct lmdb_commit *out, struct lmdb_flaw *flaw);

int lmdb_commit_table(const struct lmdb_commit *commit, const char *name, struct lmdb_table *out,
                      struct lmdb_flaw *flaw);

// Reads all keys of a table: are they in order, and as many as there should be? For small ones.
int lmdb_commit_count(const struct lmdb_commit *commit, const char *name, struct lmdb_flaw *flaw);

// Finds a record of such a table in a mapped file. `out` points into the file. Also ERR_NOT_FOUND.
int lmdb_commit_get(struct slice file, const char *name, struct slice key, struct slice *out);

#endif
