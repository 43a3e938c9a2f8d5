// SPDX-License-Identifier: Apache-2.0
#include "node/io/config/places.h"

#include "base/err.h"
#include "node/io/config/log_text.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>
#include <uv.h>

// An advertised address need not belong to this machine, because NAT may translate it.
static bool is_usable(const char *host, bool is_bound, struct buffer *why)
{
    struct sockaddr_storage address;

    if (address_resolve(host, 0, AF_UNSPEC, &address, why))
        return false;
    if (!is_bound || address_probe((struct sockaddr *)&address, SOCK_DGRAM) != EADDRNOTAVAIL)
        return true;
    buffer_add_format(why, "cannot listen on %s: address not available on this machine", host);
    return false;
}

// The signals are blocked and waited for, because process 1 of a container ignores those for which
// it has no handler yet.
static int await_host(const char *host, bool is_bound, uint64_t until_ms, struct buffer *why)
{
    static const struct timespec pause = {.tv_nsec = 250000000};
    sigset_t signals, before;
    int err = 0, number;

    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGHUP);
    sigprocmask(SIG_BLOCK, &signals, &before);
    for (bool first = true; !err && !is_usable(host, is_bound, why); first = false) {
        if (uv_hrtime() / 1000000 >= until_ms) {
            err = ERR_CONNECT;
            break;
        }
        if (first)
            log_warning("%.*s; retrying until resolve-timeout", (int)why->size, (char *)why->data);
        why->size = 0;
        number = sigtimedwait(&signals, NULL, &pause);
        if (number == SIGTERM || number == SIGINT)
            err = ERR_SHUTDOWN;
    }
    sigprocmask(SIG_SETMASK, &before, NULL);
    return err;
}

int places_await(const struct settings *settings, struct buffer *why)
{
    enum { BOUND = 5 }; // the node listens on the first five
    const struct endpoint *own[] = {&settings->listen,
                                    &settings->peer,
                                    &settings->gossip,
                                    &settings->http,
                                    &settings->redis,
                                    &settings->advertise,
                                    &settings->advertise_peer,
                                    &settings->advertise_gossip,
                                    settings->redis.given ? &settings->advertise_redis
                                                          : &settings->redis};
    uint64_t until_ms = uv_hrtime() / 1000000 + settings->resolve_ms;
    int err = 0;

    for (size_t i = 0; !err && i < sizeof own / sizeof own[0]; i++)
        err = own[i]->given ? await_host(own[i]->host, i < BOUND, until_ms, why) : 0;
    return err;
}

static bool is_wanted(const struct settings *settings, uint16_t port)
{
    return port == settings->listen.port || port == settings->gossip.port ||
           (settings->peer.given && port == settings->peer.port) ||
           (settings->http.given && port == settings->http.port) ||
           (settings->redis.given && port == settings->redis.port);
}

// Where any free port is wanted: the last one, unless it is taken or asked for by name elsewhere.
static void choose_port(struct place *place, const struct settings *settings, uint16_t last)
{
    struct sockaddr *bind = (struct sockaddr *)&place->bind;

    address_set_port(bind, last);
    if (is_wanted(settings, last) || !address_is_free(bind))
        address_set_port(bind, 0);
}

// Who wants any port for clients gets any for peers, too.
static void choose_usual_port(struct places *places, const struct settings *settings)
{
    struct sockaddr *bind = (struct sockaddr *)&places->peer.bind;
    uint32_t port = PORT_PEER + settings->processes.port_offset;
    struct sockaddr_storage bound;

    if (settings->listen.port == 0 || port > UINT16_MAX || is_wanted(settings, (uint16_t)port))
        return;
    address_set_port(bind, (uint16_t)port);
    places->held = address_bind_udp(bind, &bound);
    if (places->held < 0)
        address_set_port(bind, 0);
}

static int resolve(struct place *place, const struct endpoint *endpoint,
                   const struct settings *settings, uint16_t last, struct buffer *why)
{
    int err = address_resolve(endpoint->host, endpoint->port, AF_UNSPEC, &place->bind, why);

    if (err == 0 && endpoint->port == 0 && last)
        choose_port(place, settings, last);
    return err;
}

int places_resolve(struct places *places, const struct settings *settings,
                   const struct known *known, struct buffer *why)
{
    struct endpoint peer = settings->peer;
    int err;

    places->held = -1;
    if (!peer.given) {
        peer = settings->listen;
        peer.port = 0;
    }
    err = resolve(&places->client, &settings->listen, settings, known->listen, why);
    if (err == 0)
        err = resolve(&places->peer, &peer, settings, known->peer, why);
    if (err == 0 && !settings->peer.given && !known->peer)
        choose_usual_port(places, settings);
    if (err == 0)
        err = resolve(&places->gossip, &settings->gossip, settings, known->gossip, why);
    if (err == 0 && settings->http.given)
        err = resolve(&places->http, &settings->http, settings, 0, why);
    if (err == 0 && settings->redis.given)
        err = resolve(&places->redis, &settings->redis, settings, 0, why);
    return err;
}

// A name with addresses of both families stands for the one that we listen on; "::" takes both.
static int family_of(const struct sockaddr *bind)
{
    return bind->sa_family == AF_INET ? AF_INET : AF_UNSPEC;
}

// This is legal, because a proxy or NAT may translate between the families.
static void warn_if_other_family(const struct place *place)
{
    const struct sockaddr *bind = (const struct sockaddr *)&place->bind;
    char bound[ADDRESS_TEXT];

    if (address_to_swim(bind).size == place->announced.size ||
        (bind->sa_family == AF_INET6 && address_is_wildcard(bind)))
        return;
    address_text(bind, bound);
    log_warning("this node advertises %s but listens on %s, which is of another address family: "
                "unless the address is mapped, listen on [::] for both IPv4 and IPv6",
                place->text, bound);
}

// Debian maps a machine's own name to 127.0.1.1, so a name can resolve to loopback unexpectedly.
static void warn_if_loopback(const struct place *gossip, const struct settings *settings)
{
    const struct endpoint *named = settings->advertise_gossip.given ? &settings->advertise_gossip
                                   : settings->advertise.given      ? &settings->advertise
                                                                    : &settings->gossip;

    if (swim_address_is_loopback(&gossip->announced) && !strstr(gossip->text, named->host) &&
        !strstr(named->host, "localhost") && !settings->dev)
        log_warning(
            "this node advertises %s, because %s resolves to a loopback address here; other "
            "machines cannot reach it: use this machine's network address, or correct /etc/hosts",
            gossip->text, named->host);
}

static int announced_probe(const struct place *place)
{
    struct sockaddr_storage address;

    if (address_read(place->text, &address))
        return EINVAL;
    address_set_port((struct sockaddr *)&address, 0);
    return address_probe((struct sockaddr *)&address, SOCK_DGRAM);
}

bool place_is_lost(const struct place *place)
{
    return place->is_own && announced_probe(place) == EADDRNOTAVAIL;
}

// `own` is the advertise setting of this port.
static int announce(struct place *place, const struct endpoint *own,
                    const struct settings *settings, struct buffer *why)
{
    const struct endpoint *named = own->given ? own : &settings->advertise;
    struct sockaddr *bind = (struct sockaddr *)&place->bind;
    struct sockaddr_storage address = place->bind;
    int err = 0;

    if (named->given) {
        err = address_resolve(named->host, 0, family_of(bind), &address, why);
    } else if (address_is_wildcard(bind)) {
        err = address_of_machine(bind->sa_family, &address);
        if (err && bind->sa_family == AF_INET6) // "::" also accepts IPv4
            err = address_of_machine(AF_INET, &address);
        if (err && settings->dev)
            err = address_resolve("127.0.0.1", 0, AF_INET, &address, why);
        if (err)
            buffer_add_format(why, "cannot determine the address at which others reach this node: "
                                   "give --advertise HOST");
    }
    if (err)
        return ERR_CONNECT;
    address_set_port((struct sockaddr *)&address, own->port ? own->port : address_port(bind));
    place->announced = address_to_swim((struct sockaddr *)&address);
    address_text((struct sockaddr *)&address, place->text);
    place->is_own = announced_probe(place) == 0;
    warn_if_other_family(place);
    return 0;
}

int places_announce(struct places *places, const struct settings *settings, struct known *known,
                    struct buffer *why)
{
    int err = announce(&places->client, &settings->advertise, settings, why);

    if (places->held >= 0)
        close(places->held);
    if (err == 0)
        err = announce(&places->peer, &settings->advertise_peer, settings, why);
    if (err == 0)
        err = announce(&places->gossip, &settings->advertise_gossip, settings, why);
    if (err == 0)
        warn_if_loopback(&places->gossip, settings);
    if (err == 0 && settings->redis.given)
        err = announce(&places->redis, &settings->advertise_redis, settings, why);
    known->listen = address_port((struct sockaddr *)&places->client.bind);
    known->peer = address_port((struct sockaddr *)&places->peer.bind);
    known->gossip = address_port((struct sockaddr *)&places->gossip.bind);
    known->changed = true;
    return err;
}
