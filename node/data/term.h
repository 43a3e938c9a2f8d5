// SPDX-License-Identifier: Apache-2.0
// What the leader of a shard and its owners say to each other and remember, so that of several
// writes that state a condition one wins (core/conditional/leader.c). An owner is an acceptor of
// Lamport, "Paxos Made Simple" (2001): it promises to follow no older term, and remembers the
// writes that it has accepted until a majority of the owners has applied them.
#ifndef NODE_DATA_TERM_H
#define NODE_DATA_TERM_H

#include "node/data/object.h"

// Two nodes may choose one number, but no life of a node chooses one twice.
struct term {
    uint64_t number; // 0: none
    uint64_t life;   // of the node that leads: an actor
};

// Less, equal or greater than 0.
int term_compare(struct term a, struct term b);

enum {
    OPENS_MAX = 256,            // writes of a shard that are open at one time
    OPENS_BYTES_MAX = 16 << 20, // together; one alone may be larger
};

// A write that was accepted, and is not known to be applied by a majority.
struct open_write {
    uint64_t number;    // in its term, from 1
    uint64_t low;       // half of the key's hash: says in which shard it is, however many there are
    struct slice bytes; // a commit; see written_next
};

// Whether the commit can include a record with this low half of its hash.
bool open_write_may_have(const struct open_write *write, uint64_t low);

// What a write is made of.
struct written {
    struct slice bucket;
    struct slice key;
    struct delta delta;
};

//   u8 bucket size, bucket, varint key size, key, delta
void written_encode(const struct written *written, struct buffer *out);
int written_decode(struct slice bytes, struct arena *arena, struct written *out); // ERR_PROTOCOL

// A commit is a sequence of such writes to different records of one Redis slot, each with its own
// dots. Before format 6 it has one write. Returns false at the end, or after failing the reader.
bool written_next(struct reader *commit, struct arena *arena, struct written *out);

// What an owner remembers of the leaders of a shard. All zero: none has ever asked.
struct acceptor {
    struct term promised;     // the newest that it follows: it accepts nothing of older ones
    struct term begun;        // whose beginning it has accepted, and so its open writes
    uint64_t settled;         // those up to this number are applied by a majority
    struct open_write *opens; // by number
    uint32_t count;
};

//   term promised, term begun, varint settled, varint count, per open write: varint number, u64
//   low, varint size, bytes; a term is varint number, u64 life
void acceptor_encode(const struct acceptor *acceptor, struct buffer *out);

// The table lives in the arena, the bytes are the reader's. ERR_PROTOCOL.
int acceptor_decode(struct reader *reader, struct arena *arena, struct acceptor *out);

void open_write_encode(const struct open_write *write, struct buffer *out);
int open_write_decode(struct reader *reader, struct open_write *out); // ERR_PROTOCOL

// What a leader says to an owner. For a promise only shard, generation and term; without a term an
// owner is asked for what it remembers, and promises nothing.
struct lead {
    uint32_t shard;      // as nodes name it to each other (core/runtime/owners.h)
    uint64_t generation; // of the shard, as the leader knows it
    bool whole;          // the open writes are all that there are: a term begins with them
    // Its term is promised, and begun where `whole`; `opens` are to be accepted.
    struct acceptor wish;
};

//   varint shard, varint generation, u8 whole, acceptor
void lead_encode(const struct lead *lead, struct buffer *out);
int lead_decode(struct slice bytes, struct arena *arena, struct lead *out); // ERR_PROTOCOL

// The highest promise of all of these, and what was accepted under the newest term that any has
// begun, each write once: from there a new leader goes on, or a new owner. The table is in the
// arena.
void acceptors_join(const struct acceptor *acceptors, uint32_t count, struct arena *arena,
                    struct acceptor *out);

#endif
