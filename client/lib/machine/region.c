// SPDX-License-Identifier: Apache-2.0
// `local` means the region of the node that is asked, so a client reads its own local writes only
// if it always asks the same region. An endpoint's address need not be one that a member
// advertises; its region is then known once it has answered the ping that opens a connection.
#include "client/lib/machine/region.h"

#include "base/err.h"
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

bool region_applies(const struct quorate_client *client, const struct wish *wish)
{
    return region_is_set(client) && !wish->address && !wish->member &&
           (wish->has_key || wish->has_shard || wish->is_feed);
}

static bool is_confined(const struct quorate_client *client, const struct wish *wish)
{
    return (wish->region || region_applies(client, wish)) && client->topology &&
           client->topology->regions.count;
}

bool region_excludes(const struct quorate_client *client, const struct wish *wish,
                     const struct site *site)
{
    const char *region = wish->region ? wish->region : client->region;
    int member;

    if (!is_confined(client, wish))
        return false;
    member = topology_member(client->topology, site->advertised ? site->node : site->greeter);
    return member >= 0 && strcmp(client->topology->members[member].region, region) != 0;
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
