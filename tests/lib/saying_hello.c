// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/saying_dice.h"

// Of the one size that they have, or none.
static struct slice some_proof(struct saying *saying)
{
    static const uint8_t proofs[4 * HELLO_PROOF] = {1, 2, [40] = 3, [99] = 4};

    return slice_of(proofs + below(saying, 3 * HELLO_PROOF), below(saying, 2) * HELLO_PROOF);
}

void saying_hello(struct saying *saying, struct hello *out)
{
    *out = (struct hello){.cluster = rng_u64(&saying->rng),
                          .node = rng_u64(&saying->rng) | 1,
                          .actor = rng_u64(&saying->rng) | 1,
                          .epoch = rng_u64(&saying->rng),
                          .protocol = 1 + below(saying, 3),
                          .name = saying_text(saying, NAME_SIZE_MAX),
                          .features = below(saying, FEATURES_ALL + 1) & FEATURES_ALL,
                          .era_unknown = below(saying, 2),
                          .challenge = some_proof(saying),
                          .proof = some_proof(saying)};
}
