// SPDX-License-Identifier: Apache-2.0
// `local` means the region of the node that is asked, so a client reads its own local writes only
// if it always asks the same region. An endpoint's address need not be one that a member
// advertises; its region is then known once it has answered the ping that opens a connection.
#include "client/lib/region.h"

#include "base/err.h"
#include "client/lib/operation.h"
#include "client/lib/why.h"
#include "client/quorate_location.h"
#include "node/data/region.h"

#include <stdio.h>

int quorate_use_region(struct quorate_client *client, const char *region)
{
    if (region && *region && !region_name_valid(slice_of_text(region)))
        return ERR_INVALID;
    (void)snprintf(client->region, sizeof client->region, "%s", region ? region : "");
    return 0;
}

static bool must_stay(const struct quorate_client *client, const struct wish *wish)
{
    return region_is_set(client) && !wish->address && !wish->member &&
           (wish->has_key || wish->has_shard || wish->is_feed);
}

static bool is_confined(const struct quorate_client *client, const struct wish *wish)
{
    return must_stay(client, wish) && client->topology && client->topology->regions.count;
}

bool region_excludes(const struct quorate_client *client, const struct wish *wish,
                     const struct site *site)
{
    int member;

    if (!is_confined(client, wish))
        return false;
    member = topology_member(client->topology, site->advertised ? site->node : site->greeter);
    return member >= 0 && strcmp(client->topology->members[member].region, client->region) != 0;
}

bool region_is_missing(const struct quorate_client *client, const struct wish *wish)
{
    if (!is_confined(client, wish))
        return false;
    for (uint32_t i = 0; i < client->topology->member_count; i++) {
        if (client->view_sites[i] && !region_excludes(client, wish, client->view_sites[i]))
            return false;
    }
    return true;
}

static void pause_until(struct operation *operation, uint64_t due_ms)
{
    operation->state = OPERATION_PAUSING;
    alarm_set(&operation->client->turn, &operation->alarm, due_ms);
}

// What operation_refuse does; calling it would make a cycle between the two files.
static void refuse(struct operation *operation, int err, const char *why)
{
    why_begin(operation);
    buffer_add_format(&operation->why, "%s: nothing was sent", why);
    operation->failure = (struct failure){.method = retry_method(&operation->request), .err = err};
    operation->state = OPERATION_REFUSED;
    alarm_set(&operation->client->turn, &operation->alarm, 0);
}

bool region_holds(struct operation *operation, struct wish wish)
{
    const struct quorate_client *client = operation->client;
    bool waits =
        must_stay(client, &wish) && !client->topology && client->refresh && !operation->attempts;

    if (waits && turn_now_ms() < operation->deadline_ms)
        pause_until(operation, operation->deadline_ms);
    else if (waits)
        refuse(operation, ERR_CONNECT,
               "timed out waiting for the list of nodes in the client's region");
    else if (region_is_missing(client, &wish))
        refuse(operation, ERR_INVALID,
               "no member of the cluster is in the client's region (QUORATE_REGION or --region)");
    else
        return false;
    return true;
}

void region_resume(struct quorate_client *client)
{
    struct operation *operation;

    if (!region_is_set(client) || client->closing)
        return;
    TAILQ_FOREACH(operation, &client->operations, entry) {
        if (operation->state == OPERATION_PAUSING && !operation->attempts)
            pause_until(operation, 0);
    }
}

void region_greeted(struct operation *operation, struct wish wish)
{
    operation->site->greeter = operation->question.link->node;
    if (!region_excludes(operation->client, &wish, operation->site))
        return;
    link_forget(&operation->question);
    operation->attempts -= 1; // it has not been sent
    pause_until(operation, 0);
}
