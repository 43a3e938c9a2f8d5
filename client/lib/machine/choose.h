// SPDX-License-Identifier: Apache-2.0
// The choice of a node for a request. It sends nothing, but marks the sites that need a ping.
#ifndef CLIENT_LIB_CHOOSE_H
#define CLIENT_LIB_CHOOSE_H

#include "client/lib/machine/attempts.h"
#include "client/lib/machine/client.h"

// What a request asks to be sent to.
struct wish {
    const char *address; // this one only, or NULL
    uint64_t member;     // this member must answer, directly or through an endpoint; 0: any
    bool has_key;        // owners of this key are preferred
    struct slice bucket;
    struct slice key;
    bool first;     // the first of them that is well, which leads
    bool has_shard; // owners of this shard are preferred
    uint32_t shard;
    bool is_feed;       // the site that served the last page is preferred, and at first an endpoint
    const char *region; // to stay in; NULL: the client's, if it has one
    const struct attempts *tried;
};

struct wish wish_of(const struct request *request, const struct attempts *tried);

// Never NULL.
struct site *client_choose(struct quorate_client *client, const struct wish *wish);

// The next node that may reach the key's owners: an owner, even one that is reported as down, or
// else one of a few endpoints. NULL if all of them were tried or have failed repeatedly.
struct site *client_choose_untried(struct quorate_client *client, const struct wish *wish);

// How many different sites the wish allows.
uint32_t client_choices(const struct quorate_client *client, const struct wish *wish);

#endif
