// SPDX-License-Identifier: Apache-2.0
// A version of a cart is the ID of the update that wrote it, followed by its items. A set has one
// member for each item instead. No item is removed twice, so the final cart shows every removal
// that was undone. Failures are handled as in quorate_update.
#include "sim/cluster/conflicts/shoppers.h"

#include "base/check.h"
#include "base/err.h"
#include "client/lib/machine/retry.h"
#include "sim/cluster/conflicts/history.h"
#include "sim/cluster/experiment/play.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/common/number/number.h"

#include <stdlib.h>

enum { ID_SIZE = sizeof(uint32_t), ATTEMPTS_MAX = 100, SETTLE_S_MAX = 600 };

struct shop {
    const struct shop_setup *setup;
    struct play *play;
    struct cart_history history;
    uint32_t minority; // the first nodes, and their clients
    uint32_t busy;     // shoppers in the shop
    bool *is_used;     // for each cart
};

struct shopper {
    struct shop *shop;
    uint32_t id, client;
    uint64_t cart, began_us;
    bool is_auditor; // it makes no update, and its requests go to all replicas
    bool has_item;
    struct buffer versions, items, context; // as read
};

static struct cart_update *update_of(const struct shopper *shopper)
{
    return &shopper->shop->history.updates[shopper->id];
}

static struct shopper *shopper_new(struct shopper like)
{
    struct shopper *shopper = memory_new(sizeof *shopper);

    *shopper = like;
    shopper->began_us = sim_now_us(like.shop->play->sim);
    like.shop->busy += 1;
    return shopper;
}

static void shopper_leave(struct shopper *shopper, enum update_outcome outcome)
{
    struct shop *shop = shopper->shop;

    if (shopper->is_auditor) {
        shop->history.is_incomplete |= outcome != UPDATE_ACKNOWLEDGED;
        cart_history_final(&shop->history, buffer_slice(&shopper->versions),
                           buffer_slice(&shopper->items));
    } else {
        struct cart_update *update = update_of(shopper);

        update->outcome = outcome;
        update->ms = (double)(sim_now_us(shop->play->sim) - shopper->began_us) / 1000;
        buffer_add_slice(&update->parents, buffer_slice(&shopper->versions));
        if (outcome == UPDATE_REFUSED && update->is_removal && shopper->has_item)
            shop->history.updates[update->item].is_item_claimed = false;
    }
    shop->busy -= 1;
    buffer_done(&shopper->versions);
    buffer_done(&shopper->items);
    buffer_done(&shopper->context);
    free(shopper);
}

// Adds the key and the levels to a request, and sends it.
static void shopper_ask(struct shopper *shopper, struct request *request, struct slice member,
                        void (*done)(void *data, const struct quorate_result *result))
{
    struct play *play = shopper->shop->play;
    enum strategy strategy = shopper->shop->setup->strategy;
    uint8_t name[WORKLOAD_NUMBER_SIZE];

    request->bucket = slice_of_text(strategy == STRATEGY_SET ? "$redis.carts" : "carts");
    request->key = workload_key_name(play->trial->workload, shopper->cart, name);
    request->timeout_ms = shopper->is_auditor ? TIMEOUT_MS_MAX : play->setup->timeout_ms;
    if (strategy != STRATEGY_CAS) { // which always uses a majority
        request->r = shopper->is_auditor ? LEVEL_ALL : (int)play->trial->r;
        request->w = shopper->is_auditor ? LEVEL_ALL : (int)play->trial->w;
    }
    clients_call(play->clients, shopper->client, request,
                 strategy == STRATEGY_SET && request->method != METHOD_BUCKET_SET ? &member : NULL,
                 quorate_done(done, shopper));
}

// ---- writing ------------------------------------------------------------------------------------

static void cart_read(void *data, uint64_t unused);

static void cart_written(void *data, const struct quorate_result *result)
{
    struct shopper *shopper = data;
    struct play *play = shopper->shop->play;
    bool is_overtaken =
        result->err == ERR_SIBLINGS || (result->err == ERR_PRECONDITION && result->replies);

    if (is_overtaken && update_of(shopper)->retries + 1 < ATTEMPTS_MAX) {
        uint64_t pause_ms = retry_pause_ms(++update_of(shopper)->retries, &play->retry_rng);

        sim_call(play->sim, sim_now_us(play->sim) + pause_ms * 1000, cart_read, shopper, 0);
    } else if (result->err) {
        shopper_leave(shopper, result->unknown ? UPDATE_UNKNOWN : UPDATE_REFUSED);
    } else {
        shopper_leave(shopper, UPDATE_ACKNOWLEDGED);
    }
}

// A shopper who finds nothing to remove adds an item instead.
static void item_choose(struct shopper *shopper)
{
    struct cart_update *update = update_of(shopper), *all = shopper->shop->history.updates;
    uint64_t candidates = 0;

    update->item = shopper->id;
    for (size_t at = 0; update->is_removal && at < shopper->items.size; at += ID_SIZE) {
        uint32_t item = bytes_u32(shopper->items.data + at);

        if (!all[item].is_item_claimed && !rng_below(&shopper->shop->play->route_rng, ++candidates))
            update->item = item;
    }
    update->is_removal = all[update->item].is_item_claimed = candidates > 0;
    shopper->has_item = true;
}

static void cart_write(void *data, uint64_t unused)
{
    struct shopper *shopper = data;
    const struct cart_update *update = update_of(shopper);
    struct buffer value = {0};
    struct request request;
    uint8_t item[ID_SIZE];

    (void)unused;
    bytes_put_u32(item, update->item);
    request_init(&request, update->is_removal && !update->writes_cart ? METHOD_DELETE : METHOD_PUT);
    if (update->writes_cart) {
        buffer_add_u32(&value, shopper->id);
        for (size_t at = 0; at < shopper->items.size; at += ID_SIZE) {
            if (bytes_u32(shopper->items.data + at) != update->item)
                buffer_add(&value, shopper->items.data + at, ID_SIZE);
        }
        if (!update->is_removal)
            buffer_add(&value, item, ID_SIZE);
        request.write = (struct write_params){.value = buffer_slice(&value),
                                              .token = buffer_slice(&shopper->context),
                                              .has_token = shopper->versions.size > 0};
    }
    if (shopper->shop->setup->strategy == STRATEGY_CAS)
        request.write.condition = shopper->versions.size ? CONDITION_UNCHANGED : CONDITION_ABSENT;
    shopper_ask(shopper, &request, slice_of(item, ID_SIZE), cart_written);
    buffer_done(&value);
}

// ---- reading ------------------------------------------------------------------------------------

static int item_compare(const void *a, const void *b)
{
    return memcmp(a, b, ID_SIZE);
}

// Adds the result's items to those that the shopper has. Siblings merge by union.
static void cart_merge(struct shopper *shopper, const struct quorate_result *result)
{
    struct buffer *items = &shopper->items;
    size_t kept = ID_SIZE;

    buffer_add(&shopper->context, result->context.data, result->context.size);
    for (size_t i = 0; i < result->field_count; i++)
        buffer_add(items, result->fields[i].name.data, ID_SIZE);
    for (size_t i = 0; i < result->value_count; i++) {
        const uint8_t *value = result->values[i].value.data;

        buffer_add(&shopper->versions, value, ID_SIZE);
        buffer_add(items, value + ID_SIZE, result->values[i].value.size - ID_SIZE);
    }
    if (result->value_count < 2 || !items->size)
        return;
    qsort(items->data, items->size / ID_SIZE, ID_SIZE, item_compare);
    for (size_t at = ID_SIZE; at < items->size; at += ID_SIZE) {
        memmove(items->data + kept, items->data + at, ID_SIZE);
        kept += item_compare(items->data + kept - ID_SIZE, items->data + kept) ? ID_SIZE : 0;
    }
    items->size = kept;
}

static void page_read(struct shopper *shopper, struct slice after);

static void page_arrived(void *data, const struct quorate_result *result)
{
    struct shopper *shopper = data;
    struct shop *shop = shopper->shop;
    uint64_t think_us = (uint64_t)(shop->setup->think_ms * 1000 + 0.5);

    // If no owner has answered, only a write that becomes a sibling is safe.
    if (result->fallback_only ? shop->setup->strategy != STRATEGY_UNION : result->err != 0) {
        shopper_leave(shopper, UPDATE_REFUSED);
        return;
    }
    cart_merge(shopper, result);
    if (result->more) {
        page_read(shopper, slice_of(result->after.data, result->after.size));
    } else if (shopper->is_auditor) {
        shopper_leave(shopper, UPDATE_ACKNOWLEDGED);
    } else if (shopper->has_item) { // a retry does not think again
        cart_write(shopper, 0);
    } else {
        if (update_of(shopper)->is_measured)
            cart_history_read(&shop->history, result->value_count, result->context.size);
        item_choose(shopper);
        shopper->began_us += think_us;
        sim_call(shop->play->sim, sim_now_us(shop->play->sim) + think_us, cart_write, shopper, 0);
    }
}

static void page_read(struct shopper *shopper, struct slice after)
{
    enum strategy strategy = shopper->shop->setup->strategy;
    struct request request;

    request_init(&request, strategy == STRATEGY_SET ? METHOD_GROUP : METHOD_GET);
    request.latest = strategy == STRATEGY_CAS;
    if (strategy == STRATEGY_SET)
        request.list.after = after;
    shopper_ask(shopper, &request, (struct slice){0}, page_arrived);
}

static void cart_read(void *data, uint64_t unused)
{
    struct shopper *shopper = data;

    (void)unused;
    shopper->versions.size = shopper->items.size = shopper->context.size = 0;
    page_read(shopper, (struct slice){0});
}

// ---- the run ------------------------------------------------------------------------------------

// Every strategy gets the same arrivals.
static void shopper_arrive(void *data, uint64_t unused)
{
    struct shop *shop = data;
    struct play *play = shop->play;
    double gap_us = -number_log(number_unit(&play->arrival_rng)) / play->setup->rate * SECOND_US;
    struct shopper shopper = {.shop = shop,
                              .client = (uint32_t)rng_below(&play->arrival_rng, play->founders),
                              .cart = workload_draw(play->trial->workload, &play->draw).key};
    struct cart_update update = {.is_measured = play->measuring,
                                 .is_removal =
                                     number_unit(&play->arrival_rng) < shop->setup->remove_share,
                                 .is_minority = shopper.client < shop->minority,
                                 .writes_cart = shop->setup->strategy != STRATEGY_SET};

    (void)unused;
    if (!play->asking)
        return;
    shopper.id = cart_history_add(&shop->history, update);
    shop->is_used[shopper.cart] = true;
    cart_read(shopper_new(shopper), 0);
    sim_call(play->sim, sim_now_us(play->sim) + (uint64_t)(gap_us + 0.5), shopper_arrive, shop, 0);
}

// Every call has a timeout, so this ends.
static void shop_drain(struct shop *shop)
{
    while (shop->busy)
        check(sim_step(shop->play->sim, UINT64_MAX));
}

static void bucket_configured(void *data, const struct quorate_result *result)
{
    shopper_leave(data, result->err ? UPDATE_REFUSED : UPDATE_ACKNOWLEDGED);
}

static void bucket_configure(struct shop *shop)
{
    struct request request;

    request_init(&request, METHOD_BUCKET_SET);
    request.set = BUCKET_SET_STRICT | BUCKET_SET_CONFLICT;
    request.bucket_set.properties.strict = shop->setup->cluster.strict;
    request.bucket_set.properties.conflict =
        shop->setup->strategy == STRATEGY_LWW ? CONFLICT_LWW : CONFLICT_SIBLINGS;
    shopper_ask(shopper_new((struct shopper){.shop = shop, .is_auditor = true}), &request,
                (struct slice){0}, bucket_configured);
    shop_drain(shop);
}

static void partition_pass(struct shop *shop)
{
    struct sim *sim = shop->play->sim;
    uint64_t until_us = sim_now_us(sim) + (uint64_t)(shop->setup->partition_s * SECOND_US);

    for (uint32_t a = 0; a < shop->minority; a++) {
        for (uint32_t b = shop->minority; b < sim_nodes(sim); b++) {
            net_cut(sim, a, b, true);
            net_cut(sim, b, a, true);
        }
    }
    clients_partition(shop->play->clients, shop->minority, until_us);
    sim_run(sim, until_us);
    net_heal(sim);
}

// Whether every owner has seen every write that any node has.
static bool has_converged(const struct play *play)
{
    for (uint32_t place = 0; place < play->owners.shards * play->owners.replicas; place++) {
        uint32_t shard = place / play->owners.replicas;
        const struct clock *own =
            store_clock(host_store(play->sim, play->owners.rows[place]), shard);

        for (uint32_t node = 0; node < play->founders; node++) {
            if (!clock_covers(own, store_clock(host_store(play->sim, node), shard)))
                return false;
        }
    }
    return net_is_linked(play->sim);
}

static void carts_audit(struct shop *shop, uint64_t carts)
{
    play_pass(shop->play, shop->setup->cluster.timeout_ms / 1000.0); // for unknown outcomes
    for (int i = 0; i < SETTLE_S_MAX && !has_converged(shop->play); i++)
        play_pass(shop->play, 1);
    shop->history.is_incomplete |= !has_converged(shop->play);
    for (uint64_t cart = 0; cart < carts && !shop->history.is_incomplete; cart++) {
        if (shop->is_used[cart])
            cart_read(shopper_new((struct shopper){.shop = shop, .cart = cart, .is_auditor = true}),
                      0);
        shop_drain(shop);
    }
}

static void shop_run(const struct trial *trial, uint64_t seed, struct findings *out)
{
    const struct shop_setup *setup = (const struct shop_setup *)trial->cluster;
    uint64_t carts = workload_setup(trial->workload)->keys;
    double healthy_s = setup->cluster.seconds - setup->partition_s;
    struct play *play = play_new(trial, seed);
    struct shop shop = {.setup = setup,
                        .play = play,
                        .minority = (trial->nodes - 1) / 2,
                        .is_used = memory_new(carts * sizeof *shop.is_used)};

    for (uint32_t node = 0; node < shop.minority; node++)
        host_set_wall(play->sim, node, (int64_t)setup->skew_ms);
    bucket_configure(&shop);
    play->asking = true;
    shopper_arrive(&shop, 0);
    play_pass(play, setup->cluster.warm);
    play->measuring = true;
    play_pass(play, healthy_s / 2);
    if (setup->partition_s > 0)
        partition_pass(&shop);
    play_pass(play, healthy_s / 2);
    play->asking = false;
    shop_drain(&shop);
    carts_audit(&shop, carts);
    cart_history_find(&shop.history, out);
    play_free(play);
    cart_history_done(&shop.history);
    free(shop.is_used);
}

const struct question question_conflicts = {.name = "conflicts",
                                            .text = "how concurrent updates should be resolved",
                                            .uses = QUESTION_USES_SCHEME | QUESTION_USES_WORKLOAD |
                                                    QUESTION_USES_R | QUESTION_USES_W |
                                                    QUESTION_USES_LEGS,
                                            .ask = shop_run};
