// SPDX-License-Identifier: Apache-2.0
// The client's picture of the cluster: endpoints that the application named, and the members of the
// newest topology. Both are sites; a request is given to the best of them.
#include "client/lib/client.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "client/lib/operation.h"
#include "client/lib/region.h"
#include "client/quorate_location.h"
#include "net/secret.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { CHOICES_MAX = 64 };

// ---- sites --------------------------------------------------------------------------------------

int address_normal(const char *text, char out[SITE_ADDRESS_MAX])
{
    char host[256];
    uint16_t port;
    int err = text_read_address(text, QUORATE_PORT, host, &port);

    if (err)
        return err;
    if (strchr(host, ':'))
        (void)snprintf(out, SITE_ADDRESS_MAX, "[%s]:%u", host, (unsigned)port);
    else
        (void)snprintf(out, SITE_ADDRESS_MAX, "%s:%u", host, (unsigned)port);
    return 0;
}

static struct site *site_find(struct quorate_client *client, const char *address)
{
    struct site *site;

    TAILQ_FOREACH(site, &client->sites, entry) {
        if (strcmp(site->address, address) == 0)
            return site;
    }
    return NULL;
}

// The site of a normal address, made when there is none.
static struct site *client_site(struct quorate_client *client, const char *address)
{
    struct site *site = site_find(client, address);

    if (site)
        return site;
    site = memory_new(sizeof *site);
    site->turn = &client->turn;
    site->id = ++client->last_site_id;
    (void)snprintf(site->address, sizeof site->address, "%s", address);
    site->links_max = client->options.connections;
    site->connect_ms = client->options.connect_ms;
    TAILQ_INSERT_TAIL(&client->sites, site, entry);
    client->site_count++;
    return site;
}

// Also through links that it has left.
static bool site_is_asked(const struct quorate_client *client, const struct site *site)
{
    const struct operation *operation;

    TAILQ_FOREACH(operation, &client->operations, entry) {
        if (operation->state == OPERATION_ASKING && operation->site == site)
            return true;
    }
    return false;
}

// Sites that are neither named by the application nor advertised go once nothing is under way.
static void sites_sweep(struct quorate_client *client)
{
    struct site *site = TAILQ_FIRST(&client->sites);

    while (site) {
        struct site *next = TAILQ_NEXT(site, entry);

        if (!site->endpoint && !site->advertised && !site_is_asked(client, site)) {
            site_close(site);
            TAILQ_REMOVE(&client->sites, site, entry);
            client->site_count--;
            free(site);
        }
        site = next;
    }
}

// ---- clusters -----------------------------------------------------------------------------------

static void topology_forget(struct quorate_client *client)
{
    struct site *site;

    TAILQ_FOREACH(site, &client->sites, entry)
        site->member = false;
    topology_free(client->topology);
    free(client->views);
    free(client->view_sites);
    client->topology = NULL;
    client->views = NULL;
    client->view_sites = NULL;
}

// A connection to an endpoint in any cluster but this one; NULL: there is none.
static const struct link *link_outside(const struct quorate_client *client, uint64_t cluster)
{
    const struct site *site;

    TAILQ_FOREACH(site, &client->sites, entry) {
        for (uint32_t i = 0; site->endpoint && i < site->link_count; i++) {
            const struct link *link = site->links[i];

            if (link->state == LINK_UP && link->cluster && link->cluster != cluster)
                return link;
        }
    }
    return NULL;
}

bool client_is_torn(struct quorate_client *client, struct buffer *why)
{
    const struct link *first = link_outside(client, 0);
    const struct link *other = first ? link_outside(client, first->cluster) : NULL;

    if (!first)
        return false;
    if (other) {
        buffer_add_format(why,
                          "%s belongs to cluster %016" PRIx64 " and %s to cluster %016" PRIx64
                          ": all endpoints must be in one cluster",
                          first->site->address, first->cluster, other->site->address,
                          other->cluster);
        return true;
    }
    if (client->pinned && *client->pinned && *client->pinned != first->cluster) {
        buffer_add_format(why,
                          "%s belongs to cluster %016" PRIx64
                          ", but this command began in cluster %016" PRIx64
                          ": all endpoints must be in one cluster",
                          first->site->address, first->cluster, *client->pinned);
        return true;
    }
    if (client->pinned)
        *client->pinned = first->cluster;
    if (client->topology && client->topology->cluster != first->cluster) {
        topology_forget(client);
        client->outdated = true;
    }
    return false;
}

// ---- choosing -----------------------------------------------------------------------------------

static uint32_t times_tried(const struct wish *wish, uint64_t id)
{
    uint32_t times = 0;

    for (uint32_t i = 0; i < wish->tried_count; i++)
        times += wish->tried[i] == id;
    return times;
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

static void probe_done(void *data, const struct quorate_result *result)
{
    struct quorate_client *client = data;

    (void)result;
    client->probes -= 1;
}

// Whether a site can serve again is found out by pings, not at the expense of requests.
static void site_probe(struct quorate_client *client, struct site *site)
{
    struct request ping;

    if (site->probing || client->closing)
        return;
    site->probing = true;
    site->pinged_us = turn_now_us();
    client->probes += 1;
    request_init(&ping, METHOD_PING);
    (void)operation_start(client, &ping, site->address, (struct quorate_done){probe_done, client});
}

static struct choice choice_of(struct quorate_client *client, struct site *site,
                               const struct wish *wish)
{
    if (site_is_due_back(site))
        site_probe(client, site);
    return (struct choice){.alive = !(site->member && site->away),
                           .linked = true,
                           .failed = site->failures > 0 || (site->starting && !wish->member),
                           .silent = site_silent(site),
                           .tried = times_tried(wish, site->id)};
}

// A slow owner gets one request now and then, and with it a ping that measures it. Only the chosen
// site is pinged: a blocking client would not read another site's answer until its next call.
static struct site *choose_fast(struct quorate_client *client, struct site *const *sites,
                                struct choice *choices, uint32_t count)
{
    uint64_t expected_us[REPLICAS_MAX];
    uint64_t best_us = UINT64_MAX;
    uint64_t now_us = turn_now_us();
    struct site *site;

    for (uint32_t i = 0; i < count; i++) {
        expected_us[i] = speed_expected_us(&sites[i]->speed, now_us);
        best_us = expected_us[i] < best_us ? expected_us[i] : best_us;
    }
    for (uint32_t i = 0; i < count; i++)
        choices[i].slow =
            !speed_is_near(expected_us[i], best_us) && !site_is_unmeasured(sites[i], now_us);
    site = sites[route_choose(choices, count, &client->rng)];
    if (count > 1 && site_is_unmeasured(site, now_us) && site_is_connected(site))
        site_probe(client, site);
    return site;
}

static struct site *choose_owner(struct quorate_client *client, const struct wish *wish,
                                 const uint16_t *owners)
{
    struct choice choices[REPLICAS_MAX];
    struct site *sites[REPLICAS_MAX];
    uint32_t count = 0;

    for (uint32_t rank = 0; rank < client->topology->replicas; rank++) {
        const struct member_view *view = &client->views[owners[rank]];
        struct site *site = client->view_sites[owners[rank]];
        struct choice choice;

        if (!site || region_excludes(client, wish, site))
            continue;
        choice = choice_of(client, site, wish);
        choice.alive = view->state == MEMBER_ALIVE;
        choice.linked = view->linked;
        choice.foreign = client->zone[0] && strcmp(view->member.zone, client->zone) != 0;
        // An owner that is reported as down may only be on the other side of a partition.
        if (site->unconfirmed && !choice.failed)
            site_probe(client, site);
        if (choice.tried || choice.failed || choice.silent ||
            (!choice.alive && (site->unconfirmed || !site_is_connected(site))))
            continue;
        sites[count] = site;
        choices[count++] = choice;
        if (wish->first && choice.alive)
            break;
    }
    return count > 0 ? choose_fast(client, sites, choices, count) : NULL;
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
        choices[count].linked = !wish->tried_count || site->endpoint || site_is_connected(site);
        // A feed that moved between the sides of a partition could continue on neither.
        choices[count].owner =
            wish->is_feed && (client->feed_site ? site->id == client->feed_site : site->endpoint);
        // An update writes on the side of a partition that it has read.
        if (wish->has_key && client->update_source &&
            strcmp(site->address, client->update_source) == 0) {
            choices[count].owner = choices[count].alive = true;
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
    if (owners)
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
        if ((!is_owner && (!site->endpoint || wish->tried_count >= RETRY_ATTEMPTS_MAX)) ||
            site->failures > 1 || times_tried(wish, site->id) ||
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

// ---- the topology -------------------------------------------------------------------------------

// Where several members advertise one address, it stands for one that is alive.
static struct site *view_site(struct quorate_client *client, const struct member_view *view)
{
    char address[SITE_ADDRESS_MAX];
    struct site *site;

    if (address_normal(view->member.client_address, address))
        return NULL;
    site = client_site(client, address);
    if (site->advertised && !site->away)
        return site;
    site->advertised = true;
    site_expect(site, view->member.id, client->topology ? client->topology->cluster : 0);
    site->unconfirmed = view->state != MEMBER_ALIVE && (site->unconfirmed || !site->away);
    site->away = view->state != MEMBER_ALIVE;
    return site;
}

static void views_take(struct quorate_client *client, const struct reply *reply)
{
    struct site *site;

    TAILQ_FOREACH(site, &client->sites, entry)
        site->advertised = false;
    client->has_member_down = false;
    for (uint32_t i = 0; i < reply->cluster.member_count; i++) {
        const struct member_view *view = &reply->cluster.members[i];
        int at = client->topology ? topology_member(client->topology, view->member.id) : -1;

        site = view_site(client, view);
        if (at < 0)
            continue;
        client->views[at] = *view;
        client->has_member_down |= view->state != MEMBER_ALIVE;
        client->view_sites[at] = site;
        if (site)
            site->member = true;
    }
}

void client_learn(struct quorate_client *client, const struct reply *reply)
{
    const struct topology *heard = reply->cluster.topology;
    const struct topology *known = client->topology;
    bool has_record = heard && heard->epoch && heard->owners;

    client->outdated = false;
    if (known && (!has_record || (known->cluster == heard->cluster && heard->epoch < known->epoch)))
        return;
    topology_forget(client);
    if (has_record) {
        client->topology = topology_clone(heard);
        client->views = memory_new(heard->member_count * sizeof *client->views);
        client->view_sites = memory_new(heard->member_count * sizeof *client->view_sites);
    }
    views_take(client, reply);
    sites_sweep(client);
}

// ---- opening ------------------------------------------------------------------------------------

static int endpoints_read(struct quorate_client *client, const char *endpoints)
{
    char *copy = memory_text(endpoints ? endpoints : "");
    char *rest = copy;
    char *word;
    int err = 0;

    while (!err && (word = strsep(&rest, ", \t\n"))) {
        char address[SITE_ADDRESS_MAX];

        if (!*word)
            continue;
        err = address_normal(word, address);
        if (!err)
            client_site(client, address)->endpoint = true;
    }
    free(copy);
    if (!err && client->site_count == 0)
        err = ERR_INVALID;
    return err;
}

static void options_take(struct quorate_client *client,
                         const struct quorate_client_options *options)
{
    struct quorate_client_options *mine = &client->options;

    if (options)
        *mine = *options;
    if (mine->timeout_ms == 0)
        mine->timeout_ms = TIMEOUT_MS_DEFAULT;
    if (mine->timeout_ms > TIMEOUT_MS_MAX)
        mine->timeout_ms = TIMEOUT_MS_MAX;
    if (mine->connect_ms == 0)
        mine->connect_ms = CLIENT_CONNECT_MS;
    if (mine->connections == 0)
        mine->connections = CLIENT_CONNECTIONS;
    if (mine->connections > SITE_LINKS_MAX)
        mine->connections = SITE_LINKS_MAX;
    if (mine->in_flight_max == 0)
        mine->in_flight_max = CLIENT_IN_FLIGHT;
}

int quorate_use_zone(struct quorate_client *client, const char *zone)
{
    if (zone && strlen(zone) >= sizeof client->zone)
        return ERR_INVALID;
    (void)snprintf(client->zone, sizeof client->zone, "%s", zone ? zone : "");
    return 0;
}

void client_done(struct quorate_client *client)
{
    struct site *site;

    while ((site = TAILQ_FIRST(&client->sites))) {
        TAILQ_REMOVE(&client->sites, site, entry);
        free(site);
    }
    topology_forget(client);
    free(client->levels);
    result_box_done(&client->box);
    buffer_done(&client->feed_cursor);
    buffer_done(&client->feed_handle);
    buffer_done(&client->complaint);
    secret_forget(&client->turn.user);
    secret_forget(&client->turn.password);
}

void client_ended(struct turn *turn)
{
    struct quorate_client *client;

    client = (struct quorate_client *)((char *)turn - offsetof(struct quorate_client, turn));
    client_done(client);
    if (!client->blocking)
        free(client); // else by quorate_close, after its loop
}

static uint64_t random_seed(void)
{
    uint64_t seed = 0;

    if (uv_random(NULL, NULL, &seed, sizeof seed, 0, NULL) != 0)
        seed = uv_hrtime();
    return seed;
}

int client_init(struct quorate_client *client, const char *endpoints,
                const struct quorate_client_options *options)
{
    TAILQ_INIT(&client->sites);
    TAILQ_INIT(&client->operations);
    options_take(client, options);
    rng_init(&client->rng, random_seed());
    retry_budget_init(&client->budget);
    (void)quorate_use_zone(client, getenv("QUORATE_ZONE")); // too long a name is no member's zone
    if (getenv("QUORATE_REGION"))
        (void)snprintf(client->region, sizeof client->region, "%s", getenv("QUORATE_REGION"));
    return endpoints_read(client, endpoints);
}
