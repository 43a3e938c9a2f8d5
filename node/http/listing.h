// SPDX-License-Identifier: Apache-2.0
// One page of GET /keys/BUCKET. Keys are hashed, so every member is asked for its first keys in
// byte order, and the answers are merged (node/data/listed.h). If the owners disagree about a key,
// a get decides whether it exists. The page fails unless R owners of every shard have answered.
// Once they have, it waits only briefly for the other members.
//
//     listing_new ─▶ listing_next ⇄ listing_take ─▶ listing_is_done ─▶ listing_result
#ifndef NODE_HTTP_LISTING_H
#define NODE_HTTP_LISTING_H

#include "node/data/message.h"

struct listing;

// Copies the request, a METHOD_KEYS, and the topology, which is NULL if there is no cluster yet.
struct listing *listing_new(const struct request *request, const struct topology *topology);
void listing_free(struct listing *listing);

// Returns false if no request is due now. A request is valid until the next reply or tick.
bool listing_next(struct listing *listing, struct request *out, uint32_t *out_id);

// Call this every LISTING_TICK_MS with the node's current topology, and then listing_next.
enum { LISTING_TICK_MS = 25 };
void listing_tick(struct listing *listing, const struct topology *topology);

// Every request needs exactly one reply, which is borrowed, unless the listing is done before.
void listing_take(struct listing *listing, uint32_t id, const struct reply *reply);

// Ends the listing with an error, once the requests in flight have been answered.
void listing_fail(struct listing *listing, int err, const char *why);

// The approximate memory that the listing holds.
size_t listing_bytes(const struct listing *listing);

// Only meaningful after listing_next has returned false.
bool listing_is_done(const struct listing *listing);

// Appends the page as JSON. Otherwise returns the error, and *out_why lives as long as the listing.
int listing_result(const struct listing *listing, struct buffer *out, const char **out_why);

#endif
