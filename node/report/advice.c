// SPDX-License-Identifier: Apache-2.0
// A member is overloaded if it has a fifth more than its fair load, and chance does not explain
// that. The advice is about the smallest thing that causes half of the excess: a key, a shard, or
// the member's shards as a whole.
#include "node/report/advice.h"

#include "base/text.h"
#include "node/data/key.h"
#include "node/report/names.h"

#include <inttypes.h>

const char *const advice_names[] = {"idle", "balanced", "key", "double", "weight"};

enum { REQUESTS_MIN = 100, DEVIATIONS = 4 };
static const double overloaded = 1.2; // times the fair load
static const double dominant = 0.25;  // of all requests: one key, however it is placed

struct busiest {
    int member;
    double load; // requests per second
    double fair; // the same
};

// The part of all requests that a member should see. It is never less than an equal part: a member
// whose weight was lowered to relieve it would otherwise look overloaded for ever.
static double fair_share(const struct topology *topology, uint32_t member)
{
    double weights = 0, owners = 0, share;

    for (uint32_t i = 0; i < topology->member_count; i++) {
        weights += topology->members[i].weight;
        owners += topology->members[i].weight > 0;
    }
    if (owners == 0)
        return 1;
    share = topology->members[member].weight / weights;
    share = topology->replicas * (share > 1 / owners ? share : 1 / owners);
    return share < 1 ? share : 1;
}

static struct busiest busiest_of(const struct top *top)
{
    struct busiest busiest = {0};

    for (uint32_t i = 0; i < top->topology->member_count; i++) {
        struct busiest one = {(int)i, top->members[i].owned,
                              fair_share(top->topology, i) * rate_sum(top->total)};

        if (top->reports[i].err) // a member that is down serves no requests
            continue;
        if (busiest.fair == 0 || one.load / one.fair > busiest.load / busiest.fair)
            busiest = one;
    }
    return busiest;
}

static bool is_overloaded(const struct top *top, const struct busiest *busiest)
{
    double seconds = (double)top->requests / rate_sum(top->total);
    double excess = (busiest->load - busiest->fair) * seconds;

    return busiest->load > overloaded * busiest->fair &&
           excess * excess > DEVIATIONS * DEVIATIONS * busiest->fair * seconds;
}

// The busiest item in a shard of that member, if it causes half of the excess; otherwise NULL.
static const struct top_item *cause_in(const struct top *top, const struct top_list *list,
                                       const struct busiest *busiest)
{
    double unshared = 1 - busiest->fair / rate_sum(top->total);

    for (uint32_t i = 0; i < list->count; i++) {
        const struct top_item *item = &list->items[i];

        if (topology_rank(top->topology, item->shard, busiest->member) >= 0)
            return rate_sum(item->rate) * unshared >= (busiest->load - busiest->fair) / 2 ? item
                                                                                          : NULL;
    }
    return NULL;
}

// A key that has most of its shard's requests stays as hot in either half of the shard.
static const struct top_item *key_ruling(const struct top *top, const struct top_item *shard)
{
    const struct top_list *keys = &top->lists[HOT_KEYS];

    for (uint32_t i = 0; i < keys->count; i++) {
        if (keys->items[i].shard == shard->shard &&
            rate_sum(keys->items[i].rate) > rate_sum(shard->rate) * 0.75)
            return &keys->items[i];
    }
    return NULL;
}

static double percent(const struct top *top, const struct top_item *item)
{
    return 100 * rate_sum(item->rate) / rate_sum(top->total);
}

static enum advice about_key(const struct top *top, const struct top_item *key, struct buffer *out)
{
    buffer_add_format(out, "One key dominates: ");
    names_add_key(out, key->names[0], key->names[1]);
    buffer_add_format(out, " in ");
    text_add_shown(out, key->names[0]);
    buffer_add_format(
        out,
        " gets %.0f%% of all requests. Neither weights nor more shards can spread one "
        "key. %s",
        percent(top, key),
        key->rate.reads > key->rate.writes ? "Cache it in the application, or read it with r=1."
                                           : "Split it into several keys, or batch its writes.");
    return ADVICE_KEY;
}

static enum advice about_shard(const struct top *top, const struct top_item *shard,
                               struct buffer *out)
{
    buffer_add_format(out,
                      "Shard %" PRIu32 " gets %.0f%% of all requests, for several keys. Doubling "
                      "the shards splits it, so that its halves can get different owners: quorate "
                      "cluster plan double",
                      shard->shard, percent(top, shard));
    return ADVICE_DOUBLE;
}

static enum advice about_weight(const struct top *top, const struct busiest *busiest,
                                struct buffer *out)
{
    const struct member *member = &top->topology->members[busiest->member];
    uint32_t weight = (uint32_t)(member->weight * busiest->fair / busiest->load);

    buffer_add_format(out,
                      "%s has %.1f times its fair load, and no single key or shard is the cause. A "
                      "lower weight moves shards away from it: quorate cluster plan weight ",
                      member->name, busiest->load / busiest->fair);
    text_add_quoted(out, member->name);
    buffer_add_format(out, " %" PRIu32, weight || !member->weight ? weight : 1);
    return ADVICE_WEIGHT;
}

static enum advice about_member(const struct top *top, const struct busiest *busiest,
                                struct buffer *out)
{
    const struct top_item *key = cause_in(top, &top->lists[HOT_KEYS], busiest);
    const struct top_item *shard = cause_in(top, &top->shards, busiest);

    if (!key && shard)
        key = key_ruling(top, shard);
    if (key)
        return about_key(top, key, out);
    if (shard && top->topology->shards < SHARDS_MAX)
        return about_shard(top, shard, out);
    return about_weight(top, busiest, out);
}

enum advice advice_add(const struct top *top, struct buffer *out)
{
    const struct top_list *keys = &top->lists[HOT_KEYS];
    struct busiest busiest;

    if (top->requests < REQUESTS_MIN) {
        buffer_add_format(out, "There are too few requests to judge the balance.");
        return ADVICE_IDLE;
    }
    if (keys->count && rate_sum(keys->items[0].rate) >= dominant * rate_sum(top->total))
        return about_key(top, &keys->items[0], out);
    busiest = busiest_of(top);
    if (is_overloaded(top, &busiest))
        return about_member(top, &busiest, out);
    buffer_add_format(out, "The load is balanced. If the cluster is too slow, see quorate slow, or "
                           "add nodes.");
    return ADVICE_BALANCED;
}
