// SPDX-License-Identifier: Apache-2.0
// The links to one address: which of them takes a request, and what is known about the address.
#include "base/backoff.h"
#include "base/check.h"
#include "client/lib/machine/client.h"
#include "node/data/status.h"

// Of those that are up, else of those on their way.
static struct link *least_busy(const struct site *site)
{
    struct link *best = NULL;

    for (uint32_t i = 0; i < site->link_count; i++) {
        struct link *link = site->links[i];
        bool is_up = link->state == LINK_UP;

        if (!best || (is_up && best->state != LINK_UP) ||
            (is_up == (best->state == LINK_UP) && link->count < best->count))
            best = link;
    }
    return best;
}

static bool has_link_on_its_way(const struct site *site)
{
    for (uint32_t i = 0; i < site->link_count; i++) {
        if (site->links[i]->state != LINK_UP)
            return true;
    }
    return false;
}

static struct link *site_add_link(struct site *site)
{
    struct link *link = link_open(site);

    check(site->link_count < SITE_LINKS_MAX);
    site->links[site->link_count++] = link;
    return link;
}

struct link *site_gathering_link(const struct site *site)
{
    for (uint32_t i = 0; i < site->link_count; i++) {
        if (link_gathers(site->links[i]))
            return site->links[i];
    }
    return NULL;
}

struct link *site_link(struct site *site)
{
    struct link *gathering = site_gathering_link(site);
    struct link *best = gathering ? gathering : least_busy(site);

    if (!best)
        return site_add_link(site);
    if (site->link_count < site->links_max && least_busy(site)->count >= SITE_QUESTIONS_EACH &&
        !has_link_on_its_way(site))
        (void)site_add_link(site);
    return best;
}

bool site_is_connected(const struct site *site)
{
    const struct link *best = least_busy(site);

    return best && best->state == LINK_UP;
}

bool site_leads_to(const struct site *site, uint64_t node)
{
    return (site_is_connected(site) ? least_busy(site)->node : site->node) == node;
}

void site_expect(struct site *site, uint64_t node, uint64_t cluster)
{
    if (site->node != node && !site->endpoint) {
        site_answered(site); // the failures were another member's
        site->speed = (struct speed){0};
    }
    site->node = node;
    site->cluster = cluster;
    for (uint32_t i = site->link_count; i-- > 0;)
        link_leave_stranger(site->links[i]);
}

void site_failed(struct site *site)
{
    site->probing = false;
    if (site_avoided(site))
        return; // all that were under way tell of one failure
    site->avoid_until_ms = client_now_ms(site->client) +
                           backoff_delay(site->failures++, SITE_AVOID_MS_MIN, SITE_AVOID_MS_MAX);
}

void site_answered(struct site *site)
{
    site->failures = 0;
    site->denied = false;
    site->unconfirmed = false;
    site->probing = false;
    site->avoid_until_ms = 0;
    speed_heard(&site->speed);
}

void site_pinged(struct site *site, const struct reply *reply)
{
    site->pinged_us = site->client->now_us;
    site->starting = reply->status->starting;
    site->avoid = reply->status->avoid;
    site->suspect = site->was_slow = false;
    site->client->is_degraded = reply->degraded;
}

// A node that owes a reply may only be waiting for another node. Its answer to a ping shows that.
bool site_is_in_doubt(const struct site *site)
{
    if (site->suspect ||
        ((site->avoid || site->was_slow || (site->client->is_degraded && site->link_count)) &&
         site->client->now_us >= site->pinged_us + SITE_RECHECK_US))
        return true;
    for (uint32_t i = 0; i < site->link_count; i++) {
        if (site->links[i]->state == LINK_UP &&
            link_silent_ms(site->links[i]) > SITE_SILENCE_MS / 2)
            return true;
    }
    return false;
}

bool site_is_due_back(const struct site *site)
{
    if (site->failures > 0)
        return !site_avoided(site);
    if (!site->link_count && site_is_in_doubt(site))
        return true;
    return site->starting && site->client->now_us >= site->pinged_us + SITE_STARTING_MS * 1000;
}

// The farther a site is, the more a request costs that only measures it.
bool site_is_unmeasured(const struct site *site, uint64_t now_us)
{
    enum { ROUND_TRIPS = 100, PAUSE_US_MAX = 15000000 };
    uint64_t measured_us = site->speed.recent.since_us;
    uint64_t age_us = now_us - (measured_us > site->pinged_us ? measured_us : site->pinged_us);
    uint64_t trip_us = speed_is_known(&site->speed) ? speed_round_trip_us(&site->speed) : 0;

    return age_us >= SPEED_PROBE_US + ROUND_TRIPS * trip_us || age_us >= PAUSE_US_MAX;
}

bool site_silent(const struct site *site)
{
    const struct link *best = least_busy(site);

    for (uint32_t i = 0; i < site->link_count; i++) {
        const struct link *link = site->links[i];

        // One more that is on its way says nothing about those that are up.
        if (link->state != LINK_UP && best->state == LINK_UP)
            continue;
        if (link_silent_ms(link) > SITE_SILENCE_MS)
            return true;
    }
    return site->suspect;
}

bool site_avoided(const struct site *site)
{
    return site->avoid_until_ms > client_now_ms(site->client);
}

bool site_denies(const struct site *site)
{
    return site->denied && site->link_count == 0 && site_avoided(site);
}

void site_close(struct site *site)
{
    while (site->link_count > 0)
        link_close(site->links[0]);
}
