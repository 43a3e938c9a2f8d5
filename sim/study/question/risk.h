// SPDX-License-Identifier: Apache-2.0
// What simultaneous failures of random nodes do to a table of owners. A copyset is a distinct set
// of nodes that has all replicas of some data (Cidon et al., "Copysets", USENIX ATC 2013).
#ifndef SIM_STUDY_QUESTION_RISK_H
#define SIM_STUDY_QUESTION_RISK_H

#include <stdint.h>

struct risk_table {
    const uint16_t *owners; // rows x replicas node numbers
    const double *sizes;    // by row, in any unit; NULL: all are equal
    uint32_t rows;
    uint32_t replicas; // at most REPLICAS_MAX
    uint32_t nodes;    // at most MEMBERS_MAX
};

// All values are exact.
struct risk {
    uint32_t copysets;
    uint32_t partners;          // the most nodes that one node shares data with
    double takeover;            // the largest part of a failed node's reads that one partner gets
    uint32_t majority_failures; // the fewest failed nodes that can cost a row its majority
    double majority_chance;     // that so many failures do
    double loss_chance;         // that as many failures as there are replicas destroy a copyset
};

struct risk risk_of(const struct risk_table *table);

// Estimates the chance that `failed` failures, at least one per replica, destroy some copyset.
double risk_of_outage(const struct risk_table *table, uint32_t failed, uint64_t seed);

// The same by the formula of Cidon et al., which treats all groups of failed nodes as independent.
double risk_by_formula(double copysets, uint32_t nodes, uint32_t replicas, uint32_t failed);

#endif
