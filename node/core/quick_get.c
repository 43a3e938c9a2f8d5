// SPDX-License-Identifier: Apache-2.0
// A get that our own copy can answer alone needs no operation, no reply that is laid out for all
// methods, and no action. Here are such gets only; the others stay unanswered, and come again as
// requests, which say why they are refused where they are.
//
// All that is the same for several of them is looked at once.
#include "node/core/quick_get.h"

#include "node/core/auth/rights.h"
#include "node/core/fetch/api.h"
#include "node/core/kv/api.h"
#include "node/core/kv/at_hand.h"
#include "node/core/kv/read.h"
#include "node/core/observe/api.h"
#include "node/core/request.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/share.h"
#include "node/core/types/api.h"

#include <assert.h>

static_assert((int)QUICK_GETS_MAX <= (int)STORE_EXPECT_MAX, "they are looked for at one time");

// What was found for the get before.
struct common {
    struct request request; // as it would be asked
    bool is_one;            // one replica is enough for this bucket and r
    enum conflict_rule rule;
    bool is_gated;
    uint32_t answered; // in this bucket, and not yet counted for it
};

static void answered_count(struct node *node, const struct event *event, struct common *common)
{
    if (!common->answered)
        return;
    observe_source(node, event, common->request.bucket, (uint32_t[]){common->answered, 0});
    if (node->tracks_flows)
        share_assign(node, event, &common->request, &(struct origin){0});
    common->answered = 0;
}

static void bucket_look(struct node *node, const struct quick_get *get, struct common *common)
{
    struct bucket_properties properties;
    uint64_t waits_for;

    common->request.bucket = get->bucket;
    common->request.r = get->r;
    common->is_one = false;
    if (bucket_lookup(node, get->bucket, &properties, &waits_for))
        return;
    common->is_one =
        !properties.quota.max_rate && read_is_local(node, &common->request, &properties);
    common->rule = properties.conflict;
}

// Whether this client may ask it, and now.
static bool is_let_in(struct node *node, const struct event *event, struct common *common)
{
    const struct origin origin = {.kind = ORIGIN_CLIENT};
    const char *text;

    return !rights_refusal(node, &event->who, &common->request, &text) &&
           !admission_refusal(node, &origin, &common->request, &text);
}

// One version that stays: it is shown as it is.
static bool is_plain(const struct object *object)
{
    return object->count == 1 && !object->versions[0].expires_ms;
}

// Returns how many bytes of values the answer has.
static size_t answer(struct node *node, const struct event *event, const struct key *key,
                     struct quick_get *get, struct common *common)
{
    struct request *request = &common->request;
    struct at_hand found;
    struct object shown;

    if (get->r != request->r || !slice_equal(get->bucket, request->bucket)) {
        answered_count(node, event, common);
        bucket_look(node, get, common);
    }
    request->key = get->key;
    request->timeout_ms = get->timeout_ms ? get->timeout_ms : TIMEOUT_MS_DEFAULT;
    if (!common->is_one || !is_let_in(node, event, common) ||
        (common->is_gated && !gate_lets_get(node, key)) || !at_hand_read(node, key, &found))
        return 0;
    shown =
        is_plain(&found.object) ? found.object : object_shown(node, &found.object, common->rule);
    get->versions = shown.versions;
    get->version_count = shown.count;
    get->token = found.token;
    get->is_answered = true;
    node->counts.requests += 1;
    common->answered += 1;
    observe_key(node, key, false);
    at_hand_measure(node, 0);
    return versions_size(shown.versions, shown.count);
}

// Tokens that are to be sealed go the long way: whoever seals them wants to know what they are of.
void quick_gets_asked(struct node *node, const struct event *event)
{
    struct key keys[QUICK_GETS_MAX];
    struct common common = {.is_gated = gate_is_on(node)};
    size_t size = 0;

    check(event->get_count <= QUICK_GETS_MAX);
    if (!node->topology)
        return;
    for (uint32_t i = 0; i < event->get_count; i++)
        check(!key_locate(node, event->gets[i].bucket, event->gets[i].key, &keys[i]));
    if (event->get_count > 1)
        store_expect(node->store, keys, event->get_count);
    if (node->seals)
        return;
    request_init(&common.request, METHOD_GET);
    for (uint32_t i = 0; i < event->get_count; i++) {
        event->gets[i].is_left = size > event->get_room;
        if (!event->gets[i].is_left)
            size += answer(node, event, &keys[i], &event->gets[i], &common);
    }
    answered_count(node, event, &common);
}
