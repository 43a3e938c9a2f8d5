// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/choose.h"

#include "base/check.h"
#include "client/lib/machine/region.h"

enum { CHOICES_MAX = 64 };

struct wish wish_of(const struct request *request, const struct attempts *tried)
{
    return (struct wish){.member = request->about,
                         .has_key = method_has_key(request->method),
                         .bucket = request->bucket,
                         .key = request->key,
                         .first = retry_is_for_first(request),
                         .has_shard = request->method == METHOD_SCAN,
                         .shard = request->method == METHOD_SCAN ? request->list.shard : 0,
                         .is_feed = request->method == METHOD_CHANGES,
                         .tried = tried};
}

// The owners of what is wished for: member indices, or NULL when they are not known.
static const uint16_t *owners_of(const struct quorate_client *client, const struct wish *wish)
{
    const struct topology *topology = client->topology;
    struct key key;

    if (!topology || client->options.no_routing)
        return NULL;
    if (wish->has_shard)
        return wish->shard < topology->shards ? topology_owners(topology, wish->shard) : NULL;
    if (!wish->has_key)
        return NULL;
    if (key_make(topology->seed, topology->shards, wish->bucket, wish->key, &key))
        return NULL;
    return topology_owners(topology, key.shard);
}

static void site_probe(struct quorate_client *client, struct site *site)
{
    if (!site->probing)
        client->wants_pings = site->wants_probe = true;
}

static struct choice choice_of(struct quorate_client *client, struct site *site,
                               const struct wish *wish)
{
    if (site_is_due_back(site))
        site_probe(client, site);
    else if (client->site_count > 1 && site_is_in_doubt(site))
        client->wants_pings = site->wants_ping = true;
    return (struct choice){.alive = !(site->member && site->away),
                           .linked = true,
                           .failed = site->failures > 0 || (site->starting && !wish->member),
                           .silent = site_silent(site),
                           .avoided = site->avoid && !wish->member &&
                                      !(wish->is_feed && client->feed_site),
                           .tried = attempts_at(wish->tried, site->id)};
}

// A slow owner gets one request now and then, and with it a ping that measures it. Only the chosen
// site is pinged: a blocking client would not read another site's answer until its next call.
static struct site *choose_fast(struct quorate_client *client, struct site *const *sites,
                                struct choice *choices, uint32_t count)
{
    uint64_t expected_us[REPLICAS_MAX];
    uint64_t best_us = UINT64_MAX;
    uint64_t now_us = client->now_us;
    struct site *site;
    uint32_t best;

    for (uint32_t i = 0; i < count; i++) {
        expected_us[i] = speed_expected_us(&sites[i]->speed, now_us);
        // Stalls recur, and the fast answers between them would hide that.
        if (sites[i]->slow_until_ms > client_now_ms(client))
            expected_us[i] += (uint64_t)CLIENT_SILENCE_MS_MIN * 1000;
        best_us = expected_us[i] < best_us ? expected_us[i] : best_us;
    }
    for (uint32_t i = 0; i < count; i++)
        choices[i].slow =
            !speed_is_near(expected_us[i], best_us) && !site_is_unmeasured(sites[i], now_us);
    best = route_choose(choices, count, &client->rng);
    site = sites[best];
    site->expected_us = expected_us[best];
    site->fit_until_us = choices[best].alive && choices[best].linked && !choices[best].foreign
                             ? now_us + SITE_GROUP_US
                             : 0;
    if (count > 1 && site_is_unmeasured(site, now_us) && site_is_connected(site))
        site_probe(client, site);
    return site;
}

// If a node stalls, the retry budget should cover its reads, as long as an even spread allows that.
static bool is_crowded(const struct quorate_client *client, const struct site *site)
{
    enum { CROWD = RETRY_BUDGET_MAX / 1000 };

    return site->questions >= CROWD &&
           client->in_flight <= (size_t)CROWD * client->topology->member_count;
}

// An owner that was just chosen is not weighed again while its link gathers requests, unless it is
// crowded or has shown a fault since, or another owner of this key is nearer.
static struct site *choose_again(const struct quorate_client *client, const struct wish *wish,
                                 const uint16_t *owners)
{
    struct site *found = NULL;

    for (uint32_t rank = 0; rank < client->topology->replicas && !found; rank++) {
        struct site *site = client->view_sites[owners[rank]];

        if (site && client->now_us < site->fit_until_us && !site->failures && !site->suspect &&
            !site->avoid && !is_crowded(client, site) && site_gathering_link(site) &&
            !region_excludes(client, wish, site))
            found = site;
    }
    for (uint32_t rank = 0; found && rank < client->topology->replicas; rank++) {
        const struct site *site = client->view_sites[owners[rank]];

        if (site && !speed_is_near(found->expected_us, speed_round_trip_us(&site->speed)))
            return NULL;
    }
    return found;
}

static struct site *choose_owner(struct quorate_client *client, const struct wish *wish,
                                 const uint16_t *owners)
{
    struct choice choices[REPLICAS_MAX];
    struct site *sites[REPLICAS_MAX];
    uint32_t count = 0;

    if (!wish->tried->count && !wish->first && (sites[0] = choose_again(client, wish, owners)))
        return sites[0];
    for (uint32_t rank = 0; rank < client->topology->replicas; rank++) {
        const struct member_view *view = &client->views[owners[rank]];
        struct site *site = client->view_sites[owners[rank]];
        struct choice choice;

        if (!site || region_excludes(client, wish, site))
            continue;
        choice = choice_of(client, site, wish);
        choice.alive = view->state == MEMBER_ALIVE;
        choice.linked = view->linked;
        choice.crowded = is_crowded(client, site);
        choice.foreign = client->zone[0] && strcmp(view->member.zone, client->zone) != 0;
        // An owner that is reported as down may only be on the other side of a partition.
        if (site->unconfirmed && !choice.failed)
            site_probe(client, site);
        if (choice.tried || choice.failed || choice.silent || choice.avoided ||
            (!choice.alive && (site->unconfirmed || !site_is_connected(site))))
            continue;
        sites[count] = site;
        choices[count++] = choice;
        if (wish->first && choice.alive)
            break;
    }
    return count > 0 ? choose_fast(client, sites, choices, count) : NULL;
}

static bool prefers_endpoints(const struct quorate_client *client, const struct wish *wish)
{
    return client->prefers_endpoints && !wish->tried->count && !region_is_set(client);
}

// Any site, in rotation when there are more than could be weighed at once.
static struct site *choose_any(struct quorate_client *client, const struct wish *wish)
{
    bool all = client->topology && !client->options.no_routing;
    bool is_missing = region_is_missing(client, wish); // the request is about to be refused
    struct choice choices[CHOICES_MAX];
    struct site *sites[CHOICES_MAX];
    uint32_t count = 0;
    struct site *site;

    TAILQ_FOREACH(site, &client->sites, entry) {
        if ((!site->endpoint && !(all && site->member)) ||
            (!is_missing && region_excludes(client, wish, site)))
            continue;
        sites[count] = site;
        choices[count] = choice_of(client, site, wish);
        // Behind a tunnel, every address that has not been tried yet costs another wait.
        choices[count].linked = !wish->tried->count || site->endpoint || site_is_connected(site);
        // A feed that moved between the sides of a partition could continue on neither.
        choices[count].owner =
            wish->is_feed && (client->feed_site ? site->id == client->feed_site : site->endpoint);
        if (prefers_endpoints(client, wish)) {
            choices[count].owner = site->endpoint;
            choices[count].linked = site_is_connected(site);
        }
        // An update writes on the side of a partition that it has read.
        if (wish->has_key && client->update_source &&
            strcmp(site->address, client->update_source) == 0) {
            choices[count].owner = choices[count].alive = true;
            choices[count].avoided = false;
            choices[count].failed = site->failures > 0; // even if it is still starting
        }
        if (++count == CHOICES_MAX)
            break;
    }
    check(count > 0); // an endpoint is always there
    site = sites[route_choose(choices, count, &client->rng)];
    TAILQ_REMOVE(&client->sites, site, entry);
    TAILQ_INSERT_TAIL(&client->sites, site, entry);
    return site;
}

static bool is_way_to(const struct site *site, uint64_t member)
{
    return site->endpoint || site->node == member;
}

// A site that leads to the member itself; failing that, an endpoint that relays to it.
static struct site *choose_way(struct quorate_client *client, const struct wish *wish)
{
    struct choice choices[2];
    struct site *best = NULL;
    struct site *site;

    TAILQ_FOREACH(site, &client->sites, entry) {
        if (!is_way_to(site, wish->member))
            continue;
        choices[1] = choice_of(client, site, wish);
        choices[1].alive = true; // gossip may be wrong about exactly the member in question
        choices[1].owner = site_leads_to(site, wish->member);
        choices[1].linked = site_is_connected(site);
        if (best && route_choose(choices, 2, &client->rng) == 0)
            continue;
        choices[0] = choices[1];
        best = site;
    }
    return best;
}

struct site *client_choose(struct quorate_client *client, const struct wish *wish)
{
    const uint16_t *owners;
    struct site *site = NULL;

    if (wish->address)
        return client_site(client, wish->address);
    if (wish->member)
        return choose_way(client, wish);
    owners = owners_of(client, wish);
    if (owners && !prefers_endpoints(client, wish))
        site = choose_owner(client, wish, owners);
    return site ? site : choose_any(client, wish);
}

struct site *client_choose_untried(struct quorate_client *client, const struct wish *wish)
{
    const uint16_t *owners = owners_of(client, wish);
    struct choice choices[2];
    struct site *best = NULL;
    struct site *site;

    TAILQ_FOREACH(site, &client->sites, entry) {
        bool is_owner = false;

        for (uint32_t rank = 0; owners && rank < client->topology->replicas; rank++)
            is_owner |= client->view_sites[owners[rank]] == site;
        if ((!is_owner && (!site->endpoint || wish->tried->count >= RETRY_ATTEMPTS_MAX)) ||
            site->failures > 1 || attempts_at(wish->tried, site->id) ||
            region_excludes(client, wish, site))
            continue;
        choices[1] = (struct choice){.owner = is_owner,
                                     .failed = site->failures > 0,
                                     .silent = site_silent(site),
                                     .linked = site_is_connected(site)};
        if (best && route_choose(choices, 2, &client->rng) == 0)
            continue;
        choices[0] = choices[1];
        best = site;
    }
    return best;
}

uint32_t client_choices(const struct quorate_client *client, const struct wish *wish)
{
    const struct site *site;
    uint32_t count = 0;

    if (wish->address)
        return 1;
    TAILQ_FOREACH(site, &client->sites, entry)
        count += wish->member
                     ? is_way_to(site, wish->member)
                     : (site->endpoint || site->member) && !region_excludes(client, wish, site);
    return count;
}
