// SPDX-License-Identifier: Apache-2.0
// The zstd dictionaries of a store, and the decompression of records.
//
// Many records depend on a dictionary, so the data file has two copies of it. If both are corrupt
// in the same place, those records count as corrupt and are rebuilt from other replicas.
#ifndef NODE_STORE_READ_DICTIONARIES_H
#define NODE_STORE_READ_DICTIONARIES_H

#include "node/store/wal/record.h"

enum { DICTIONARY_SLOTS = 16, DICTIONARY_COPIES = 2, DICTIONARY_NAME_SIZE = 24 };

struct dictionary {
    uint32_t id;         // as in its frames; 0: the slot is free, or both copies are corrupt
    uint64_t created_ms; // wall clock
    struct buffer bytes;
    struct ZSTD_DDict_s *digested;
};

// Changes only while no checkpoint job runs. Sets of slots are bit masks.
struct dictionaries {
    struct dictionary slots[DICTIONARY_SLOTS];
    uint32_t used;
    struct ZSTD_DCtx_s *context;
    uint32_t lost;    // the used slots that cannot be read
    uint32_t repairs; // verifications that found a corrupt copy
};

// Reads all slots at startup. ERR_IO.
int dictionaries_load(struct dictionaries *set, struct tree *tree);
void dictionaries_free(struct dictionaries *set);

// Takes over `dictionary`, which is zeroed.
void dictionaries_add(struct dictionaries *set, int slot, struct dictionary *dictionary);
void dictionaries_drop(struct dictionaries *set, uint32_t slots);

// The slot of a dictionary, or -1.
int dictionaries_find(const struct dictionaries *set, uint32_t id);

// The slots whose dictionary is intact in memory and has a corrupt copy on disk.
uint32_t dictionaries_verify(const struct dictionaries *set, struct tree *tree);

// The key of a copy in TREE_META.
struct slice dictionary_name(int slot, int copy, char out[DICTIONARY_NAME_SIZE]);

// Writes both copies in a transaction of their own, inside a job. Errors of a commit.
int dictionary_write(const struct dictionary *dictionary, int slot, struct tree *tree);

// The id of the dictionary that the body of an object record needs; 0: none.
uint32_t dictionary_needed(struct slice body);

// object_record_read for a compressed body. The values are in `arena`; the names stay in `body`.
int dictionaries_decode(struct dictionaries *set, struct slice body, struct arena *arena,
                        struct key *key, struct object *out);

#endif
