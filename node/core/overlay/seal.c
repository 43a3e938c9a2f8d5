// SPDX-License-Identifier: Apache-2.0
// Each changed record becomes one ordinary delta with dots of its own, so anti-entropy, the change
// feed and the data file need not know about commits. An increment remains a partial sum, and a new
// expiry remains a renewal, so both still merge with concurrent plain writes.
#include "node/core/overlay/records.h"
#include "node/core/types/api.h"
#include "node/data/counter.h"
#include "node/data/expiry/renewal.h"
#include "node/data/term.h"

// The sums in commits form a series of their own. A plain increment at this node must not continue
// it: that increment cannot see an undecided proposal, so both would include the previous sum.
static struct typed_adder adder_of(const struct overlay *overlay)
{
    struct typed_adder adder = lives_adder(overlay->node, overlay->shard);

    adder.node = ~adder.node;
    return adder;
}

// Gives the version its dot. The delta replaces all that is stored. It has overlay->scratch
// until delta_end.
static struct delta delta_begin(struct overlay *overlay, const struct object *stored,
                                struct version *version)
{
    struct node *node = overlay->node;
    struct delta delta = {.versions = version,
                          .count = version->value.size > 0,
                          .context = *overlay_context(overlay, stored),
                          .dots = clock_in(&node->arena)};

    version->dot = store_mint(node->store, overlay->shard);
    clock_add(&delta.context, version->dot);
    clock_add(&delta.dots, version->dot);
    return delta;
}

static void delta_end(struct overlay *overlay, const struct key *key, const struct delta *delta,
                      struct buffer *out)
{
    struct node *node = overlay->node;

    check(delta->dots.count == 1 && clock_covers(&delta->context, &delta->dots));
    store_skip(node->store, overlay->shard, delta->dots.runs->last);
    if (node->settings.watch)
        node->settings.watch(node->settings.watch_data, key, delta);
    written_encode(&(struct written){key->bucket, key->key, *delta}, out);
    overlay->scratch = delta->context;
}

static struct version version_of(const struct record *record)
{
    return (struct version){.stamp = record->is.stamp,
                            .expires_ms = record_deadline(record),
                            .value = record->is.bytes};
}

// ---- records ------------------------------------------------------------------------------------

static struct object surviving(struct node *node, const struct record *record)
{
    if (record->kind == GROUP_TEXT)
        return object_surviving(node, &record->stored, node->expiry_ms);
    return lifetime_surviving(&node->arena, &record->group->lifetime, &record->stored,
                              node->expiry_ms);
}

// Returns false if the total cannot be expressed as a sum.
static bool sum_make(struct overlay *overlay, const struct record *record, struct version version,
                     struct delta *delta)
{
    struct node *node = overlay->node;
    const struct typed_adder adder = adder_of(overlay);
    struct found found = {.left = surviving(node, record)};
    uint32_t count = found.left.count;
    struct typed_addition addition;

    if (typed_add(found.left.versions, &found.left.count, &adder, record->is.amount, &addition))
        return false;
    if (addition.unsettled)
        lives_settle(node, overlay->shard);
    found.sum = addition.sum;
    found.folded = (struct object){.versions = found.left.versions + found.left.count,
                                   .count = count - found.left.count};
    version.stamp |= 1; // see SEEN_OF_COMMITS in counter.c
    addition_join(node, &found, &version, delta);
    if (record->kind == GROUP_TEXT && record->was.bytes.size &&
        version.expires_ms != record->was.expires_ms) {
        version.dot.counter += 1;
        delta_renew(&node->arena, delta, version, node->expiry_ms);
    }
    return true;
}

static void record_seal(struct overlay *overlay, const struct record *record, struct buffer *out)
{
    struct node *node = overlay->node;
    struct version version = version_of(record);
    struct delta delta = delta_begin(overlay, &record->stored, &version);

    if (record->is.derivation == VALUE_RENEWED) {
        struct object left = surviving(node, record);

        delta.versions = left.versions;
        delta.count = left.count;
        delta_renew(&node->arena, &delta, version, node->expiry_ms);
    } else if (record->is.derivation == VALUE_REPLACED ||
               !sum_make(overlay, record, version, &delta)) {
        const struct typed_adder adder = adder_of(overlay);
        struct counter_removal removal = {
            .stored = &record->stored, .adder = &adder, .dot = version.dot, .stamp = version.stamp};

        removal.dot.counter += delta.count;
        (void)resets_add(node, &record->key, removal, &delta);
    }
    delta_end(overlay, &record->key, &delta, out);
}

// ---- expiry registers ---------------------------------------------------------------------------

// Whether the register would change the deadline of a member that the commit writes.
static bool must_close(const struct overlay *overlay, const struct group *group,
                       const struct lifetime *lifetime)
{
    for (const struct record *record = group->records; record && lifetime->count;
         record = record->next) {
        struct version version = version_of(record);
        const struct object alone = {.versions = &version, .count = 1};

        version.dot = store_mint(overlay->node->store, overlay->shard);
        if (record->kind != GROUP_TEXT && record->is.derivation != VALUE_STORED &&
            version.value.size &&
            lifetime_deadline(lifetime, &alone, &version) != version.expires_ms)
            return true;
    }
    return false;
}

// New members carry their deadline themselves, so a new key needs no register.
static void lifetime_seal(struct overlay *overlay, const struct group *group, struct buffer *out)
{
    struct node *node = overlay->node;
    bool is_changed = group->renewal.count && (group->had_members || !group->is_whole);
    struct version version = group->renewal.version;
    const struct object renewed = {.versions = &version, .count = 1};
    struct lifetime lifetime =
        lifetime_decode(&node->arena, is_changed ? &renewed : &group->lifetime_stored);
    struct delta delta;

    if (must_close(overlay, group, &lifetime))
        is_changed |=
            prolong_close_version(node, &lifetime, overlay->stamp + 1, &overlay->context, &version);
    if (!is_changed)
        return;
    delta = delta_begin(overlay, &group->lifetime_stored, &version);
    delta_end(overlay, &group->lifetime_key, &delta, out);
}

void overlay_seal(struct overlay *overlay, struct buffer *out)
{
    for (const struct group *group = overlay->groups; group; group = group->next) {
        lifetime_seal(overlay, group, out);
        for (const struct record *record = group->records; record; record = record->next) {
            if (record->is.derivation != VALUE_STORED)
                record_seal(overlay, record, out);
        }
    }
}
