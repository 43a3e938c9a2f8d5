// SPDX-License-Identifier: Apache-2.0
// Ordered reads of a draft. The draft of a large sorted set remembers which spans it has read from
// the store. A request that begins elsewhere is a miss, and one page is then read from there.
#ifndef NODE_RESP_SCRIPT_SPANS_H
#define NODE_RESP_SCRIPT_SPANS_H

#include "node/data/span.h"
#include "node/resp/task.h"

struct draft;

struct draft_spans {
    struct known_span *known;
    uint32_t pages; // that have been read
    // The first miss of the present run.
    struct key_span wanted;
    uint32_t wanted_items; // 0: there was none
};

// Answers an ordered request. The reply is valid until the next request.
void spans_serve(struct draft *draft, const struct request *request, struct reply *reply);

// Makes the request for the wanted page, and notes what its reply covers.
void spans_request(struct draft *draft, struct request *out);
void spans_learn(struct draft *draft, const struct reply *reply);

#endif
