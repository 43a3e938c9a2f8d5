// SPDX-License-Identifier: Apache-2.0
// Which owners may coordinate a request in a cluster with regions.
#ifndef NODE_CORE_BUCKET_LOCALITY_H
#define NODE_CORE_BUCKET_LOCALITY_H

#include "node/core/runtime/owners.h"

// Ranks of the shard's owners, one bit each.
struct locality {
    uint8_t allowed; // may coordinate: for a `local` request, only those in this node's region
    uint8_t first;   // among which the first owner of a typed bucket is chosen
};

// Whether the bucket's levels give each region its own first owner for this request.
bool locality_is_inherited(const struct request *request, const struct bucket_properties *bucket);

struct locality locality_by_region(const struct node *node, const struct request *request,
                                   uint32_t shard);

static inline struct locality locality_of(const struct node *node, const struct request *request,
                                          uint32_t shard)
{
    return cluster_has_regions(node) ? locality_by_region(node, request, shard)
                                     : (struct locality){RANKS_ALL, RANKS_ALL};
}

// Whether a request of a client can be routed now. If not, it has been refused, or it waits for the
// bucket's properties, which say whether it must stay in the region.
bool locality_admit(struct node *node, const struct origin *origin, const struct request *request,
                    uint32_t shard);

#endif
