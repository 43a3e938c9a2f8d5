// SPDX-License-Identifier: Apache-2.0
// Opening the data directory of a node, also with --rebuild and --replace.
#ifndef NODE_IO_DIRECTORY_H
#define NODE_IO_DIRECTORY_H

#include "gossip/guard.h"
#include "node/io/config/known.h"
#include "node/io/config/settings.h"
#include "node/io/loop/loop.h"

struct directory {
    const struct settings *settings;
    const struct known *known; // other nodes, of the last time
    const struct guard *guard; // keys of gossip, to ask others with
    struct loop *loop;         // woken by the store
};

// The store, and what was found at its opening. ERR_INVALID: `why` gets a sentence.
int directory_open(const struct directory *directory, struct store **out_store,
                   struct store_found *out_found, struct buffer *why);

// The same checks without opening anything. ERR_LOCKED: they pass, and a node is running there.
int directory_check(const struct directory *directory, struct buffer *why);

// Applies the settings of the store that can be reloaded.
void directory_retune(const struct settings *settings, uint32_t processes, struct store *store);

// As store_close, with reports of its progress.
int directory_close(struct store *store);

#endif
