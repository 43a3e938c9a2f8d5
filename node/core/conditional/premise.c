// SPDX-License-Identifier: Apache-2.0
// A counter, the epoch, advances whenever one of this node's terms begins or is fenced. A ticket
// names the epoch in which it was issued, so one check serves all the shards that the node leads.
//
// A fence has to reach only the current leader. A majority confirms its term, so older terms can
// decide nothing more, and a newer term begins with no verified premises.
#include "node/core/conditional/premise.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/state.h"

#include <inttypes.h>

enum { IDLE_TERMS_MAX = 256 }; // beyond which a term that has only served a fence ends at once

// Makes the tickets of other nodes and of earlier processes invalid.
static uint64_t ticket_base(const struct node *node)
{
    return rng_mix(rng_mix(node->settings.self.id) + store_life(node->store));
}

// 0 if the ticket is invalid.
static uint64_t ticket_epoch(const struct node *node, uint64_t ticket)
{
    uint64_t epoch = ticket - ticket_base(node);

    return epoch <= node->conditional->premise_epoch ? epoch : 0;
}

static bool is_verified(struct node *node, const struct leading *leading, struct premise premise)
{
    struct verified *slot = &node->conditional->verified[premise.id % VERIFIED_SLOTS];
    uint64_t epoch = ticket_epoch(node, premise.ticket);

    if (epoch && (slot->id != premise.id || slot->epoch < epoch))
        *slot = (struct verified){premise.id, epoch};
    return slot->id == premise.id && slot->epoch >= leading->fenced_epoch;
}

// A fence passes once a majority has applied every earlier proposal, including the recovered ones.
// A repeated fence does not wait for later proposals, so a busy shard cannot starve it.
static bool fence_passes(struct node *node, struct leading *leading, uint64_t ticket)
{
    if (ticket_epoch(node, ticket) < leading->begun_epoch) {
        leading->fenced_epoch = ++node->conditional->premise_epoch;
        leading->fenced_number = leading->number;
    }
    check(leading->fenced_number <= leading->number);
    if (!leading->number && node->conditional->terms.count > node_limit(node, IDLE_TERMS_MAX))
        term_retire(node, leading);
    return leading->settled >= leading->fenced_number;
}

int premise_refusal(struct node *node, struct leading *leading, const struct request *request,
                    const char **out_text)
{
    struct premise premise = request->premise;

    if (!premise.id || premise.id == PREMISE_UNLEASED)
        return 0;
    check(leading->begun_epoch && leading->begun_epoch <= leading->fenced_epoch);
    if (premise.id < node->topology->shards) {
        *out_text = "the number of shards has changed";
        return ERR_UNAVAILABLE;
    }
    if (premise_is_fence(premise) ? fence_passes(node, leading, premise.ticket)
                                  : is_verified(node, leading, premise))
        return 0;
    *out_text = arena_text(&node->arena, "%016" PRIx64,
                           ticket_base(node) + node->conditional->premise_epoch);
    return ERR_UNVERIFIED;
}

int premises_protect(struct node *node, const struct request **request, bool is_of_client,
                     const char **out_text)
{
    const struct request *given = *request;
    struct request *copy;

    if (request_is_led(given) && !is_of_client)
        return 0;
    if (given->method != METHOD_PUT && given->method != METHOD_DELETE) {
        *out_text = "a table's description can only be put or deleted";
        return ERR_INVALID;
    }
    *request = copy = arena_alloc(&node->arena, sizeof *copy);
    *copy = *given;
    copy->premise = (struct premise){.id = PREMISE_UNLEASED};
    if (!request_is_led(given)) {
        copy->is_led = true;
        copy->r = copy->pr = copy->w = copy->pw = LEVEL_DEFAULT;
        copy->write.has_token = false; // ending the lease writes a version that no client has seen
    }
    return 0;
}
