// SPDX-License-Identifier: Apache-2.0
// Puts the records of a large load into the order of the target's data files.
//
// Keys are hashed, so a checkpoint of writes in any other order rewrites about one page per key.
// In this order, it fills a few consecutive pages. A bucket that was empty before the load also
// needs no read before each write.
#ifndef CLIENT_CLI_TRANSFER_CLI_ORDER_H
#define CLIENT_CLI_TRANSFER_CLI_ORDER_H

#include "base/lines.h"
#include "base/table.h"
#include "client/cli/cli_options.h"
#include "client/cli/cli_record.h"
#include "client/cli/transfer/cli_sorter.h"
#include "node/data/key.h"

// Computes where a cluster with this hash seed stores the record. The properties of a bucket are a
// key of BUCKET_PROPERTIES. Only the hash in *out is valid. Returns false if the key is not valid.
bool order_locate(uint64_t seed, struct slice bucket, const struct record *record, struct key *out);

// The position of a key in the order of writing. Descriptions of DynamoDB tables come first, and
// index entries last. The cluster removes items without a table, and entries without an item.
struct sort_key order_position(struct slice bucket, const struct key *key);

// Whether a quorum of every shard has no key in the bucket. False if that is unknown.
bool order_finds_empty(struct quorate_client *client, struct slice bucket);

// Zeroed at first.
struct order {
    struct quorate_client *client; // NULL: the load is not sorted
    const char *bucket;            // of all records; NULL: their own
    uint64_t seed;
    struct sorter sorter;
    struct table buckets; // by the hash of the name
    struct sort_key last; // taken
    struct buffer packed;
};

// Sorts the load if the file is large enough to gain from it, and TMPDIR has room for a copy.
void order_begin(struct order *order, struct cli *cli, const struct lines *input);

// Both return false after an error of the sorter; order_take also does at the end. *out_is_new:
// the key had no value before the load, and no earlier record has the same key.
bool order_add(struct order *order, const struct record *record, uint64_t line);
bool order_take(struct order *order, struct record *record, uint64_t *out_line, bool *out_is_new);

void order_done(struct order *order);

#endif
