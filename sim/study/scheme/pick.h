// SPDX-License-Identifier: Apache-2.0
// A preference list: the first N distinct nodes of a row of candidates, in distinct zones while
// there are enough. Dynamo, SOSP 2007, section 4.3: walk the ring clockwise and skip what does not
// fit.
#ifndef SIM_STUDY_SCHEME_PICK_H
#define SIM_STUDY_SCHEME_PICK_H

#include "sim/study/scheme/scheme.h"

struct pick {
    const struct scheme *scheme;
    uint16_t *owners; // where they go: room for `want`
    uint32_t want;
    uint32_t count;    // taken so far
    uint32_t zone_cap; // copies that a zone takes; as many as it takes to place all
    uint32_t skipped_count;
    uint16_t skipped[SCHEME_REPLICAS_MAX]; // candidates whose zone was full, in order
};

// At most SCHEME_REPLICAS_MAX. `zone_cap` comes from pick_zone_cap.
void pick_init(struct pick *pick, const struct scheme *scheme, uint16_t *owners, uint32_t want,
               uint32_t zone_cap);

// The smallest number of copies per zone with which `want` copies find a place: 1 while there are
// enough zones. Nodes without zone are each a zone of their own.
uint32_t pick_zone_cap(const struct scheme *scheme, uint32_t want);

// Whether the node is in the list; how many of it are in the node's zone, 0 when it has none.
bool row_has(const uint16_t *row, uint32_t count, uint16_t node);
uint32_t row_in_zone(const struct scheme *scheme, const uint16_t *row, uint32_t count,
                     uint16_t node);

// Offers the next candidate. True when the list is full.
bool pick_offer(struct pick *pick, uint16_t node);

// No candidates are left: those that were skipped for their zone fill the list, the rest is
// SCHEME_NOBODY.
void pick_finish(struct pick *pick);

// The preference lists of a whole ring, one after the other. Walking clockwise from each place
// anew would take as long as the way to the N-th distinct node is; going backwards, the list of a
// place is its own node in front of the list of the place after it:
//
//     list(i) = node(i), then what of list(i + 1) still fits
//
// What does not fit is node(i) itself, when it stood further down, or the last node of its zone,
// when the zone has become full. So every list takes N + 1 offers to pick.h, however few nodes hold
// most of the ring.
struct walk {
    struct pick pick;
    uint16_t owners[SCHEME_REPLICAS_MAX]; // the list of the place where the walk stands
};

// A walk begins behind the last place of the ring, with the list of the first one: offer its pick
// the nodes from there clockwise, until an offer returns true or they have all had their turn; then
// call walk_turn. Where they are fewer than N distinct nodes, the others follow by their numbers.
void walk_init(struct walk *walk, const struct scheme *scheme);
void walk_turn(struct walk *walk);

// One place back, to one that is `node`'s.
void walk_back(struct walk *walk, uint16_t node);

// Copies the list of the place into the range's row.
void walk_row(const struct walk *walk, struct ranges *ranges, uint32_t range);

#endif
