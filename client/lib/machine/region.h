// SPDX-License-Identifier: Apache-2.0
// A client that names its region sends its requests for keys only to nodes of that region.
#ifndef CLIENT_LIB_REGION_H
#define CLIENT_LIB_REGION_H

#include "client/lib/machine/choose.h"

// Whether the client has a region and routes its requests.
static inline bool region_is_set(const struct quorate_client *client)
{
    return client->region[0] && !client->options.no_routing;
}

// Whether the wish must stay in the client's region.
bool region_applies(const struct quorate_client *client, const struct wish *wish);

// Whether the site is known to lead to a member of another region, and the wish must avoid it.
bool region_excludes(const struct quorate_client *client, const struct wish *wish,
                     const struct site *site);

// Whether the wish cannot be met because the cluster has regions, and no member in the client's.
bool region_is_missing(const struct quorate_client *client, const struct wish *wish);

#endif
