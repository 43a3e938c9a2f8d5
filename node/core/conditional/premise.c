// SPDX-License-Identifier: Apache-2.0
// A counter, the epoch, advances whenever one of this node's terms begins or is fenced. A ticket
// names the epoch in which it was issued, so one check serves all the shards that the node leads.
//
// A fence has to reach only the current leader. A majority confirms its term, so older terms can
// decide nothing more, and a newer term begins with no verified premises.
#include "node/core/conditional/premise.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/state.h"
#include "node/core/runtime/release.h"
#include "node/core/runtime/send.h"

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
    if (!leading->number && node->conditional->terms.count > IDLE_TERMS_MAX)
        term_retire(node, leading);
    return leading->settled >= leading->fenced_number;
}

int premise_refusal(struct node *node, struct leading *leading, const struct request *request,
                    const char **out_text)
{
    struct premise premise = request->premise;

    if (!premise.id)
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

// ---- plain writes of descriptions ---------------------------------------------------------------

void premises_forget(struct node *node)
{
    uint64_t epoch = ++node->conditional->premise_epoch;
    struct leading *leading;

    for (size_t at = 0; (leading = table_next(&node->conditional->terms, &at));)
        leading->fenced_epoch = epoch;
}

static struct message notice_make(void)
{
    return (struct message){.kind = MESSAGE_PROPERTIES,
                            .changed_bucket = slice_of_text(PREMISES_BUCKET)};
}

void premises_overwritten(struct node *node)
{
    struct message notice = notice_make();

    if (!cluster_runs(node, RELEASE_0_5))
        return;
    node->conditional->has_overwritten = true;
    premises_forget(node);
    members_send(node, &notice);
}

void premises_linked(struct node *node, const struct peer *peer)
{
    struct message notice = notice_make();

    if (node->conditional->has_overwritten)
        node_send(node, peer->id, &notice);
}
