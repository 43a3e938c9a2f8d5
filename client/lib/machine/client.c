// SPDX-License-Identifier: Apache-2.0
// The client's picture of the cluster: endpoints that the application named, and the members of the
// newest topology. Both are sites; a request is given to the best of them.
#include "client/lib/machine/client.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "client/quorate_location.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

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

struct site *client_site(struct quorate_client *client, const char *address)
{
    struct site *site = site_find(client, address);

    if (site)
        return site;
    site = memory_new(sizeof *site);
    site->client = client;
    site->id = ++client->last_site_id;
    (void)snprintf(site->address, sizeof site->address, "%s", address);
    site->links_max = client->options.connections;
    TAILQ_INSERT_TAIL(&client->sites, site, entry);
    client->site_count++;
    return site;
}

struct site *client_site_by_id(const struct quorate_client *client, uint32_t id)
{
    struct site *site = id ? TAILQ_FIRST(&client->sites) : NULL;

    while (site && site->id != id)
        site = TAILQ_NEXT(site, entry);
    return site;
}

struct site *client_next_probe(struct quorate_client *client)
{
    struct site *site = client->wants_pings ? TAILQ_FIRST(&client->sites) : NULL;

    for (; site; site = TAILQ_NEXT(site, entry)) {
        for (uint32_t i = 0; site->wants_ping && i < site->link_count; i++)
            link_ping(site->links[i]);
        site->wants_ping = false;
        if (site->wants_probe) {
            site->wants_probe = false;
            site->probing = true;
            site->pinged_us = client->now_us;
            return site;
        }
    }
    client->wants_pings = false;
    return NULL;
}

// Sites that are neither named by the application nor advertised go once nothing is under way.
static void sites_sweep(struct quorate_client *client)
{
    struct site *site = TAILQ_FIRST(&client->sites);

    while (site) {
        struct site *next = TAILQ_NEXT(site, entry);

        if (!site->endpoint && !site->advertised && !site->questions) {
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

// ---- what replies reveal ------------------------------------------------------------------------

void client_observe(struct quorate_client *client, const struct question *question,
                    const struct reply *reply, bool is_timed)
{
    uint64_t took_us = client->now_us - question->started_us;
    struct site *site = question->site;
    int err = reply->owners.needed ? 0 : reply->err;

    site_answered(site);
    site->was_slow |= took_us > SITE_SLOW_US || err == ERR_UNAVAILABLE;
    site->suspect = err == ERR_TIMEOUT;
    if (err == ERR_SHUTDOWN)
        site_failed(site); // what is sent to it now may meet a closed connection
    if (reply->method == METHOD_GET)
        patience_learn(&client->patience, took_us);
    if (!err && reply->method == METHOD_CHANGES)
        client->feed_site = site->id;
    if (!err && is_timed)
        speed_measure(&site->speed, client->now_us, took_us);
    if (!err && reply->method == METHOD_PING && !question->request->about)
        site_pinged(site, reply);
    client->is_degraded |= reply->fallbacks || reply->owners.reachable < reply->owners.needed;
    client->outdated |= reply->fallback_only || err == ERR_NOT_SERVING || err == ERR_UNAVAILABLE ||
                        err == ERR_SHUTDOWN || err == ERR_STALE || err == ERR_NO_CLUSTER ||
                        (client->topology && reply->epoch > client->topology->epoch);
}

bool client_lost_login(struct quorate_client *client, const struct reply *reply, bool is_old_link)
{
    const struct slice ending = slice_of_text("log in again"), text = reply->text;
    struct site *site;

    if (reply->err != ERR_DENIED || !client->user.size || text.size < ending.size ||
        !slice_equal(slice_of(text.data + text.size - ending.size, ending.size), ending))
        return false;
    TAILQ_FOREACH(site, &client->sites, entry) {
        for (uint32_t i = site->link_count; i > 0 && !is_old_link; i--)
            link_leave(site->links[i - 1]);
    }
    return true;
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
    client->is_degraded |= client->has_member_down;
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
    heap_done(&client->timers);
}

int client_init(struct quorate_client *client, const char *endpoints,
                const struct quorate_client_options *options, const struct client_driver *driver,
                uint64_t seed)
{
    client->driver = driver;
    TAILQ_INIT(&client->sites);
    TAILQ_INIT(&client->operations);
    options_take(client, options);
    rng_init(&client->rng, seed);
    retry_budget_init(&client->budget);
    return endpoints_read(client, endpoints);
}
