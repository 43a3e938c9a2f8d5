// SPDX-License-Identifier: Apache-2.0
// What store_apply, store_rebuild and the sweep do once the record is in the log; replay does the
// same.
#ifndef NODE_STORE_WRITE_CHANGE_H
#define NODE_STORE_WRITE_CHANGE_H

#include "node/store/read/lookup.h"

struct change {
    struct key key; // with the name that is stored, when it came without one
    uint8_t tree_key[TREE_KEY_SIZE];
    struct replica *replica; // of the key's shard
    struct arena *arena;
    struct lookup lookup;
    struct object old; // trimmed, so its rest may have dots of the shard clock
    uint64_t old_position;
    bool old_rest;               // as stored it has a rest
    bool found;                  // something is stored, be it an empty object
    bool damaged;                // nobody knows what (change_begin_anyway)
    struct clock passed;         // by fills: what the key has seen beyond clock and rest
    struct clock dots;           // new ones
    enum store_change_kind kind; // for the change log, if the key has a name
};

// Whether the delta has one version and stands for no other dot, as a put does.
static inline bool delta_is_single(const struct delta *delta)
{
    const struct run *run = delta->dots.runs;

    return delta->count == 1 && delta->dots.count == 1 && run->first == run->last &&
           run->actor == delta->versions->dot.actor && run->last == delta->versions->dot.counter;
}

// What is stored of a key. ERR_DAMAGED, ERR_COLLISION, ERR_IO.
int change_begin(struct store *store, const struct key *key, struct arena *arena,
                 struct change *out);

// The same for a key that may be damaged: then nothing counts as stored.
int change_begin_anyway(struct store *store, const struct key *key, struct arena *arena,
                        struct change *out);

// Continues a change after other changes of the same turn. Returns false if it must begin again.
// `is_untouched`: none of those was of this key.
bool change_resume(struct store *store, struct change *change, bool is_untouched);

// The dots that a delta has here are new ones: those of its versions too, unless deferred.
void change_new_dots(struct change *change, const struct delta *delta);

// True when the delta tells this replica nothing: it was here before.
bool change_is_nothing(const struct change *change, const struct delta *delta);

// What is stored must stay within what a peer accepts: the shard's clock, the object's rest and
// what fills say, together with all that a context may add. A full clock still takes the
// changes that add no run to it, because only those can close its gaps.
bool context_too_large(const struct store *store, const struct change *change,
                       const struct clock *context);

// Once the delta is in the log. Nothing can fail any more.
void change_apply(struct store *store, struct change *change, const struct delta *delta,
                  uint64_t position);

// The clock, the dot log and the change log gain the change's dots.
void dots_enter(struct store *store, const struct change *change, uint64_t position);

// The oldest dots go while the log is over its budget, but not those that must not be lost.
void dots_evict(struct store *store);

// Makes an object the newest of its key in the memtable, and the shard's counts follow.
void change_put(struct store *store, const struct change *change, const struct object *next,
                uint64_t position);

// For slow checks of what is put. Versions are within the context; the object is trimmed; own dots
// were given out.
bool object_valid(const struct store *store, const uint8_t tree_key[TREE_KEY_SIZE],
                  const struct object *object);

// The dot log and the floor of the key's shard are its clock (not looked at when they are many).
bool shard_valid(const struct store *store, const uint8_t tree_key[TREE_KEY_SIZE]);

// The same for an object that says what it said before (strip.c). `old`: what was found of the key;
// an entry in it is written over where the record fits, else it is NULL or the slices of this turn
// are done with. In the turn in which the key was looked up that costs no search.
struct memtable_entry *object_replace(struct store *store, const struct key *key,
                                      const uint8_t tree_key[TREE_KEY_SIZE],
                                      const struct object *object, const struct lookup *old);

// Whether the key needs a record although its object is empty. A fallback node keeps the names of
// deleted keys until it hands them off, because no owner may know them for its change log.
bool object_keeps_name(const struct store *store, const uint8_t tree_key[TREE_KEY_SIZE],
                       const struct object *object);

#endif
