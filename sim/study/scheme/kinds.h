// SPDX-License-Identifier: Apache-2.0
// The kinds of schemes, one a file, and what several of them need. Who uses schemes includes
// scheme.h.
#ifndef SIM_STUDY_SCHEME_KINDS_H
#define SIM_STUDY_SCHEME_KINDS_H

#include "sim/study/scheme/scheme.h"

extern const struct scheme_kind scheme_static;
extern const struct scheme_kind scheme_static_boost;
extern const struct scheme_kind scheme_static_balanced;
extern const struct scheme_kind scheme_modulo;
extern const struct scheme_kind scheme_ring;
extern const struct scheme_kind scheme_ring_allocated;
extern const struct scheme_kind scheme_ring_equal;
extern const struct scheme_kind scheme_ring_token_equal;
extern const struct scheme_kind scheme_bounded;
extern const struct scheme_kind scheme_multi_probe;
extern const struct scheme_kind scheme_maglev;
extern const struct scheme_kind scheme_jump;
extern const struct scheme_kind scheme_rendezvous;
extern const struct scheme_kind scheme_split;
extern const struct scheme_kind scheme_key_ranges;
extern const struct scheme_kind scheme_key_split;

// True when all nodes in the cluster weigh the same; true when none has a zone.
bool scheme_weights_alike(const struct scheme_setup *setup);
bool scheme_zones_none(const struct scheme_setup *setup);

// The map is complete: these ranges take the place of those there were.
void scheme_map(struct scheme *scheme, struct ranges *ranges);

// The map of a ring with these tokens: one range for each, with the next distinct nodes.
struct tokens;
void ring_map(struct scheme *scheme, const struct tokens *tokens);

// Fills a table of `size` entries, a prime number, with the numbers of turns. Each takes its next
// free entry of offset, offset + skip, offset + 2 skip, ... (modulo size) in its turn.
struct maglev_turn {
    uint32_t offset; // 0..size-1
    uint32_t skip;   // 1..size-1
    uint32_t weight; // above 0: turns in proportion
};
void maglev_fill(struct maglev_turn *turns, uint32_t count, uint16_t *table, uint32_t size);

// The numbers of the nodes in the cluster, ascending; room for SCHEME_NODES_MAX. Their count.
uint32_t scheme_list_present(const struct scheme *scheme, uint16_t *out);

// Bytes of the list of nodes, which every scheme needs: of each its id (8), address and port (6),
// weight (4) and zone (2).
enum { SCHEME_NODE_BYTES = 20, SCHEME_OWNER_BYTES = 2, SCHEME_POSITION_BYTES = 8 };
uint64_t scheme_list_bytes(const struct scheme *scheme);

// The bucket, 0..buckets-1, of a key by jump consistent hash. With one bucket more, 1 / (buckets +
// 1) of the keys move, all of them to the new one.
uint32_t jump_hash(uint64_t key, uint32_t buckets);

#endif
