// SPDX-License-Identifier: Apache-2.0
// The spool: the objects of a checkpoint, one behind the other, in records of the tree's own. Keys
// are hashes, so to put them in their places changes a page for each; here they fill few. Once the
// tree's position names a spool the checkpoint has happened, and the objects may go to their places
// in as many transactions as one likes: a start takes all of them back into the memtable, which
// does no harm to those that have arrived.
//
// record.h has the bytes.
#ifndef NODE_STORE_CHECKPOINT_SPOOL_H
#define NODE_STORE_CHECKPOINT_SPOOL_H

#include "node/store/memory/memtable.h"
#include "node/store/memory/spread.h"
#include "node/store/memory/state.h"

struct checkpoint_load;

// ---- in a job, without a transaction

// Writes it on its side, in steps, and sets its bytes. Errors of a
// commit; until a position names the spool nothing has changed.
int spool_write(struct tree *tree, struct checkpoint_load *load, struct spread *spread);

// Removes what there is of spools, when the position names none.
int spools_remove(struct tree *tree);

// ---- at start

// Whether a record of TREE_META belongs to one.
bool spool_has_name(struct slice name);

// Loads the piece at offset `*at` into the active memtable, and advances `*at`. The tree has
// counted its objects already. `rest` carries an incomplete object to the next call.
// ERR_DAMAGED, ERR_IO.
int spool_load_piece(struct store *store, uint64_t *at, struct buffer *rest);

#endif
