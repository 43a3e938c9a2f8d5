// SPDX-License-Identifier: Apache-2.0
// Random messages among nodes.
#include "base/check.h"
#include "base/err.h"
#include "node/data/tally.h"
#include "tests/lib/saying_dice.h"

static struct clock clock_of(struct saying *saying, const struct version *from, uint32_t count)
{
    struct clock clock = clock_in(&saying->arena);

    for (uint32_t i = 0; i < count; i++)
        clock_add(&clock, from[i].dot);
    return clock;
}

static void random_dots(struct saying *saying, struct clock *into)
{
    for (uint32_t i = below(saying, 6); i > 0; i--)
        clock_add(into, (struct dot){1 + below(saying, 3), 1 + below(saying, 20)});
}

static void delta(struct saying *saying, struct delta *out)
{
    out->count = below(saying, 3);
    out->versions = saying_versions(saying, out->count);
    out->context = clock_of(saying, out->versions, out->count);
    out->dots = clock_of(saying, out->versions, below(saying, out->count + 1));
    random_dots(saying, &out->dots);
    clock_join(&out->context, &out->dots);
    random_dots(saying, &out->context);
}

static void apply_message(struct saying *saying, struct message *out)
{
    uint64_t *ids = arena_new(&saying->arena, REPLICAS_MAX * sizeof *ids);

    delta(saying, &out->replica.delta);
    if (coin(saying)) {
        out->replica.coordinator = number(saying);
        return;
    }
    out->replica.relay_to = ids;
    out->replica.relay_count = below(saying, REPLICAS_MAX);
    for (uint32_t i = 0; i < out->replica.relay_count; i++)
        ids[i] = number(saying);
}

static const struct request *some_request(struct saying *saying)
{
    struct request *request = arena_new(&saying->arena, sizeof *request);

    saying_request(saying, (enum method)below(saying, METHOD_COUNT), request);
    return request;
}

static const struct reply *some_reply(struct saying *saying)
{
    struct reply *reply = arena_new(&saying->arena, sizeof *reply);

    saying_reply(saying, (enum method)below(saying, METHOD_COUNT), reply);
    return reply;
}

static struct clock some_clock(struct saying *saying)
{
    struct clock clock = clock_in(&saying->arena);

    random_dots(saying, &clock);
    return clock;
}

static const struct offers *some_offers(struct saying *saying)
{
    struct offers *offers = arena_new(&saying->arena, sizeof *offers);

    offers->actor = number(saying) | 1;
    offers->guests = below(saying, SHARDS_MAX);
    offers->ask = coin(saying);
    offers->lost_fill = offers->guests & 1;
    offers->met = (struct life){coin(saying) * number(saying), coin(saying) * number(saying)};
    offers->before = (struct life){number(saying), number(saying)};
    offers->position = number(saying);
    offers->epoch = coin(saying) ? number(saying) : 0;
    offers->emptied = coin(saying);
    offers->word = (struct era_word){coin(saying) ? number(saying) : 0, number(saying)};
    offers->count = below(saying, 5);
    offers->items = arena_new(&saying->arena, offers->count * sizeof *offers->items);
    for (uint32_t i = 0; i < offers->count; i++)
        offers->items[i] = (struct offer){.shard = below(saying, SHARDS_MAX),
                                          .flags = below(saying, OFFER_FLAGS + 1),
                                          .digest = number(saying),
                                          .unknown = number(saying),
                                          .clock = some_clock(saying)};
    return offers;
}

static const struct need *some_need(struct saying *saying, enum message_kind kind)
{
    struct need *need = arena_new(&saying->arena, sizeof *need);

    need->shard = below(saying, SHARDS_MAX);
    if (kind == MESSAGE_SYNC) {
        need->have = some_clock(saying);
        need->want = some_clock(saying);
        return need;
    }
    need->mode = coin(saying) ? FILL_COMPARE : FILL_WHOLE;
    need->start = some_clock(saying);
    need->takes_parts = coin(saying);
    if (need->takes_parts)
        need->have = some_clock(saying);
    need->has_after = coin(saying);
    bytes_put_u64(need->after, need->has_after ? number(saying) : 0);
    return need;
}

static void some_item(struct saying *saying, struct page_item *out)
{
    out->dots = some_clock(saying);
    out->object.rest = some_clock(saying);
    if (coin(saying)) {
        bytes_put_u64(out->tree_key, number(saying));
        return;
    }
    out->bucket = key_bytes(saying, BUCKET_SIZE_MAX);
    out->key = key_bytes(saying, KEY_SIZE_MAX);
    out->object.count = below(saying, 3);
    out->object.versions = saying_versions(saying, out->object.count);
}

static void some_page(struct saying *saying, struct message *out)
{
    struct page *page = arena_new(&saying->arena, sizeof *page);
    struct buffer bytes = {0};

    page->shard = below(saying, SHARDS_MAX);
    page->more = coin(saying);
    page->context = some_clock(saying);
    page->start = some_clock(saying);
    page->ahead = some_clock(saying);
    page->is_part = coin(saying);
    page->omitted_ms = page->shard / 2 * (page->shard % 2);
    page->has_upto = coin(saying);
    bytes_put_u64(page->upto, page->has_upto ? number(saying) : 0);
    page->count = below(saying, 4);
    page->items = arena_new(&saying->arena, page->count * sizeof *page->items);
    for (uint32_t i = 0; i < page->count; i++)
        some_item(saying, &page->items[i]);
    page_encode(page, &bytes);
    out->page = page;
    out->payload = arena_copy(&saying->arena, buffer_slice(&bytes));
    buffer_done(&bytes);
}

static void some_tallied(struct saying *saying, struct message *out)
{
    struct tallied tallied = {
        .state = (enum tallied_state)below(saying, 3),
        .tally = {number(saying), number(saying), number(saying), number(saying), 0},
        .rests = coin(saying),
        .clock = some_clock(saying)};
    struct buffer bytes = {0};

    tallied_encode(&tallied, &bytes);
    out->payload = arena_copy(&saying->arena, buffer_slice(&bytes));
    buffer_done(&bytes);
}

static void repair_message(struct saying *saying, enum message_kind kind, struct message *out)
{
    if (kind == MESSAGE_OFFER)
        out->offers = some_offers(saying);
    if (kind == MESSAGE_SYNC || kind == MESSAGE_FILL)
        out->need = some_need(saying, kind);
    if ((kind == MESSAGE_SYNCED || kind == MESSAGE_FILLED || kind == MESSAGE_RANGED) && !out->err)
        some_page(saying, out);
    if (kind == MESSAGE_TALLIED && !out->err)
        some_tallied(saying, out);
}

bool saying_to_the_end(enum message_kind kind)
{
    return kind == MESSAGE_SUCCESSION || kind == MESSAGE_TOPOLOGY || kind == MESSAGE_PREPARE ||
           kind == MESSAGE_COMMIT || kind == MESSAGE_ACCEPT || kind == MESSAGE_PROMISED ||
           kind == MESSAGE_LEAD || kind == MESSAGE_LED || kind == MESSAGE_DECIDE ||
           kind == MESSAGE_ACCESS || kind == MESSAGE_CONFIRM || kind == MESSAGE_CONFIRMED ||
           kind == MESSAGE_FEED || kind == MESSAGE_FED || kind == MESSAGE_USAGE ||
           kind == MESSAGE_EXTEND || kind == MESSAGE_RETRACT || kind == MESSAGE_RETRACTED ||
           kind == MESSAGE_DIFFED || kind == MESSAGE_READY || kind == MESSAGE_RELAY ||
           kind == MESSAGE_RELAYED;
}

static void record_message(struct saying *saying, enum message_kind kind, struct message *out)
{
    if (saying_to_the_end(kind))
        out->payload = saying_bytes(saying, 400);
    if (kind == MESSAGE_ACCESS)
        out->access_digest = number(saying);
    else if (kind == MESSAGE_TOPOLOGY)
        out->release = number(saying);
    else if (kind == MESSAGE_FEED)
        out->position = number(saying);
    else if (kind == MESSAGE_LED && !out->err)
        out->shard = (uint32_t)number(saying);
    else if (saying_to_the_end(kind) || kind == MESSAGE_PREPARED || kind == MESSAGE_PROMISE ||
             kind == MESSAGE_DECIDED || kind == MESSAGE_RECOVER || kind == MESSAGE_RECOVERED)
        out->ballot = number(saying);
    if (kind == MESSAGE_PROMISE) {
        out->base.epoch = number(saying);
        out->base.digest = number(saying);
    }
}

static void range_message(struct saying *saying, struct message *out)
{
    out->replica.items_max = 1 + below(saying, SCAN_ITEMS_MAX);
    out->replica.distinct = out->replica.items_max % 2;
    out->replica.omits = out->replica.items_max % 3;
    if (coin(saying))
        out->replica.after = slice_of("0123456789abcdef", TREE_KEY_SIZE);
}

void saying_message(struct saying *saying, enum message_kind kind, struct message *out)
{
    *out = (struct message){.kind = kind, .op = number(saying)};
    out->err = coin(saying) ? -1 - (int)below(saying, 29) : 0;
    if (message_has(out, BODY_NAME))
        out->name.tree_key = slice_of("0123456789abcdef", TREE_KEY_SIZE);
    if (kind == MESSAGE_NAMED && out->err == ERR_NOT_FOUND) {
        out->name.seen = some_clock(saying);
    }
    if (kind == MESSAGE_NAMED && !out->err) {
        out->name.bucket = key_bytes(saying, BUCKET_SIZE_MAX);
        out->name.key = key_bytes(saying, KEY_SIZE_MAX);
    }
    if (kind == MESSAGE_RANGE)
        range_message(saying, out);
    if (kind == MESSAGE_PROPERTIES)
        out->changed_bucket = key_bytes(saying, BUCKET_SIZE_MAX);
    if (message_has(out, BODY_REPLICA)) {
        out->replica.bucket = key_bytes(saying, BUCKET_SIZE_MAX);
        out->replica.guest = coin(saying);
        out->replica.is_survey = kind == MESSAGE_READ && coin(saying);
        out->replica.is_clock_only = kind == MESSAGE_READ && coin(saying);
        out->replica.is_removal = (kind == MESSAGE_READ || kind == MESSAGE_RANGE) && coin(saying);
        out->replica.generation = coin(saying) ? 1 : number(saying) | 2;
        out->replica.key = key_bytes(saying, KEY_SIZE_MAX);
    }
    if (kind == MESSAGE_READ && coin(saying))
        out->replica.term = (struct term){number(saying) | 1, number(saying)};
    if (kind == MESSAGE_APPLY)
        apply_message(saying, out);
    if (kind == MESSAGE_APPLY_ALL || kind == MESSAGE_DIFF)
        out->payload = key_bytes(saying, KEY_SIZE_MAX);
    out->sent_ms = coin(saying) ? number(saying) : 0;
    if (kind == MESSAGE_CLOCK)
        out->clock_ms = number(saying);
    if (kind == MESSAGE_OBJECT) {
        out->object.count = below(saying, 4);
        out->object.versions = saying_versions(saying, out->object.count);
        out->object.rest = clock_in(&saying->arena);
        random_dots(saying, &out->object.rest);
        out->ballot = out->err == ERR_PRECONDITION ? number(saying) : 0;
    }
    if (kind == MESSAGE_FORWARD) {
        out->request = some_request(saying);
        out->lease_end_us = number(saying);
    }
    if (kind == MESSAGE_FORWARDED)
        out->reply = some_reply(saying);
    record_message(saying, kind, out);
    repair_message(saying, kind, out);
}
