// SPDX-License-Identifier: Apache-2.0
#include "node/io/auth/insecure.h"

#include "base/err.h"
#include "node/data/security/access.h"
#include "node/io/config/address.h"
#include "node/io/config/known.h"
#include "node/io/config/log_text.h"
#include "node/store/engine.h"

static bool authenticates_peers(const struct settings *settings)
{
    return settings->peer_proof || settings->tls == TLS_REQUIRED;
}

static bool is_beyond_loopback(const struct endpoint *endpoint)
{
    struct sockaddr_storage address;
    struct buffer why = {0};
    bool is_beyond =
        endpoint->given && (address_resolve(endpoint->host, 0, AF_UNSPEC, &address, &why) ||
                            !address_is_loopback((struct sockaddr *)&address));

    buffer_done(&why);
    return is_beyond;
}

// Lists the open ports as "listen (0.0.0.0), http (10.0.0.1)". False: there is none.
static bool open_ports_list(const struct settings *settings, bool is_access_on, struct buffer *out)
{
    bool has_logins = is_access_on || settings->client_cert;
    const struct {
        const char *name;
        const struct endpoint *endpoint;
        bool is_closed;
    } ports[] = {
        {"listen", &settings->listen, has_logins},
        {"http", &settings->http, has_logins},
        {"redis", &settings->redis, has_logins},
        {"peer", settings->peer.given ? &settings->peer : &settings->listen,
         authenticates_peers(settings)},
        {"gossip", &settings->gossip, settings->gossip_keys && settings->verify == VERIFY_BOTH}};

    for (size_t i = 0; i < sizeof ports / sizeof *ports; i++) {
        if (!ports[i].is_closed && is_beyond_loopback(ports[i].endpoint))
            buffer_add_format(out, "%s%s (%s)", out->size ? ", " : "", ports[i].name,
                              ports[i].endpoint->host);
    }
    return out->size;
}

int insecure_refusal(const struct settings *settings, bool is_access_on, struct buffer *why)
{
    struct buffer ports = {0};

    if (settings->insecure || settings->dev || !open_ports_list(settings, is_access_on, &ports))
        return 0;
    buffer_add_format(why,
                      "these ports would serve the network without authentication%s: %.*s. To "
                      "secure the cluster, run quorate secrets and set secrets = DIR. To let "
                      "anyone who reaches them read and change all data, set insecure = yes "
                      "(--insecure yes, or QUORATE_NODE_INSECURE=yes). A running cluster needs "
                      "that until it is secured and quorate access on has succeeded",
                      !is_access_on && authenticates_peers(settings) ? ", as access is off" : "",
                      (int)ports.size, (const char *)ports.data);
    buffer_done(&ports);
    return ERR_INVALID;
}

void insecure_warn(const struct settings *settings, bool is_access_on)
{
    struct buffer ports = {0};

    if (open_ports_list(settings, is_access_on, &ports))
        log_warning("no authentication on %.*s: %s", (int)ports.size, (const char *)ports.data,
                    settings->insecure || settings->dev
                        ? "keep these ports off untrusted networks"
                        : "the next start needs insecure = yes, unless access is on again by then");
    buffer_done(&ports);
}

// Whether the node has no cluster, and will get its users from an existing one.
static bool is_joining(const struct settings *settings)
{
    struct known known = {0};
    bool has_others;

    if (settings->rebuild)
        return true;
    known_load(&known, settings->data);
    has_others = settings->join_count || known.count;
    known_done(&known);
    return (settings->replace || (has_others && !settings->founder_count)) &&
           engine_peek(settings->data, "topology", NULL) == ERR_NOT_FOUND;
}

// If the list cannot be read, this passes, and the start decides when it has opened the store.
int insecure_check(struct settings *settings, struct buffer *why)
{
    struct buffer bytes = {0};
    struct access users = {0};
    bool is_on;
    int err;

    settings->needs_access = insecure_refusal(settings, false, &bytes);
    err = settings->needs_access ? engine_peek(settings->data, "users", &bytes) : ERR_AGAIN;
    is_on = err ? err != ERR_NOT_FOUND : access_decode(buffer_slice(&bytes), &users) || users.is_on;
    settings->awaits_users = settings->needs_access && !settings->bootstrap_admin &&
                             (is_on || (authenticates_peers(settings) && is_joining(settings)));
    is_on |= !users.count && (settings->bootstrap_admin || settings->awaits_users);
    access_done(&users);
    buffer_done(&bytes);
    return insecure_refusal(settings, is_on, why);
}
