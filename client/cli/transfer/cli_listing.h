// SPDX-License-Identifier: Apache-2.0
// The names of all keys of a shard, whoever holds them: what reads from so many owners find is
// among them, and what only a stand-in has as well.
#ifndef CLIENT_CLI_TRANSFER_CLI_LISTING_H
#define CLIENT_CLI_TRANSFER_CLI_LISTING_H

#include "client/cli/cluster/cli_verify.h"

struct listing_name {
    size_t at; // in the names' bytes: the bucket, then the key
    uint32_t bucket_size;
    uint32_t key_size;
    struct quorate_dot dot; // of its one value, when all copies have that; else zero
    uint8_t hash[16];       // in whose order they are
};

// Zeroed but for the level one is empty and ready, and can be filled again.
struct listing {
    int r; // the level of the reads
    struct buffer bytes;
    struct listing_name *items; // heap
    size_t count;
    size_t room;
    uint64_t unnamed; // keys of which all that is known is a hash
    bool whole;       // as many owners as the level says have told all of theirs
    bool has_corrupt; // a list did not count because of corrupt keys
    bool resigned;    // for an earlier shard they did not in time: they are not waited for again
};

// Lists a shard as they were numbered at first, with all that it was split into. `verify` has had a
// look, and has another one when members or owners change meanwhile. 0, or the exit code for a
// failure that it has told.
int listing_read(struct verify *verify, uint32_t shard, struct listing *names);
void listing_done(struct listing *names);

struct quorate_key listing_key(const struct listing *names, size_t index);

#endif
