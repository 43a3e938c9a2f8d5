// SPDX-License-Identifier: Apache-2.0
#include "node/io/membership/seeds.h"

#include "net/name_lookup.h"
#include "node/io/config/address.h"
#include "node/io/config/log_text.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>

void seeds_init(struct seeds *seeds, const struct endpoint *join, size_t count)
{
    struct sockaddr_storage address;
    char host[SETTINGS_HOST_MAX + 16];

    memset(seeds, 0, sizeof *seeds);
    seeds->count = count;
    for (size_t i = 0; i < count; i++) {
        seeds->list[i].endpoint = join[i];
        snprintf(host, sizeof host, strchr(join[i].host, ':') ? "[%s]:%u" : "%s:%u", join[i].host,
                 join[i].port);
        if (address_read(host, &address) == 0)
            seeds->list[i].address = address_to_swim((struct sockaddr *)&address);
    }
}

// The next of the addresses in turn: one that does not answer must not hide the others.
static const struct sockaddr *choose(struct seed *seed, const struct addrinfo *found)
{
    const struct addrinfo *one = found;
    uint32_t left = seed->turn++;

    for (; left > 0; left--)
        one = one->ai_next ? one->ai_next : found;
    return one->ai_addr;
}

static bool is_number(const char *host)
{
    struct in6_addr ignored;

    return inet_pton(AF_INET, host, &ignored) == 1 || inet_pton(AF_INET6, host, &ignored) == 1;
}

void seeds_look_up(struct seeds *seeds)
{
    for (struct seed *seed = seeds->list; seed < seeds->list + seeds->count; seed++) {
        if (!seed->lookup && !is_number(seed->endpoint.host))
            seed->lookup =
                name_lookup_new(seed->endpoint.host, seed->endpoint.port,
                                seeds->family == AF_INET ? AF_INET : AF_UNSPEC, NULL, NULL);
    }
}

bool seeds_take_news(struct seeds *seeds)
{
    bool has_news = false;

    for (struct seed *seed = seeds->list; seed < seeds->list + seeds->count; seed++) {
        if (!seed->lookup || !name_lookup_has_ended(seed->lookup))
            continue;
        if (name_lookup_addresses(seed->lookup)) {
            seed->address = address_to_swim(choose(seed, name_lookup_addresses(seed->lookup)));
            has_news = true;
        } else if (!seeds->reported) {
            log_warning("gossip: %s: %s: trying again", seed->endpoint.host,
                        name_lookup_error(seed->lookup));
            seeds->reported = true;
        }
        name_lookup_free(seed->lookup);
        seed->lookup = NULL;
    }
    return has_news;
}

size_t seeds_list(const struct seeds *seeds, const struct known *known, bool all,
                  struct swim_address *out)
{
    const struct known_member *member;
    struct sockaddr_storage address;
    size_t count = 0;

    for (size_t i = 0; i < seeds->count; i++)
        if (seeds->list[i].address.size)
            out[count++] = seeds->list[i].address;
    for (size_t i = 0; i < known->count && count < SEEDS_LIST_MAX; i++) {
        member = &known->members[i];
        if (!member->is_here && member->id != seeds->self && (all || !member->has_left) &&
            address_read(member->address, &address) == 0)
            out[count++] = address_to_swim((struct sockaddr *)&address);
    }
    return count;
}

void seeds_close(struct seeds *seeds)
{
    while (seeds->count)
        name_lookup_free(seeds->list[--seeds->count].lookup);
}
