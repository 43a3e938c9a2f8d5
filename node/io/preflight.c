// SPDX-License-Identifier: Apache-2.0
#include "node/io/preflight.h"

#include "base/check.h"
#include "node/data/process.h"
#include "node/io/auth/certificates.h"
#include "node/io/auth/insecure.h"
#include "node/io/auth/keys.h"
#include "node/io/config/processes.h"
#include "node/io/directory.h"
#include "node/io/loop/loop.h"
#include "node/io/upgrade.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PORTS = 5 }; // of one process

struct claim {
    char name[32];
    struct sockaddr_storage address;
};

struct preflight {
    struct guard guard;
    struct keyring keys;
    struct hub hub;
    struct admin admin;
    bool is_running; // the node, which may then be what occupies a port
    struct claim claims[PORTS * PROCESSES_MAX];
    size_t claim_count;
};

int credentials_load(const struct credentials *into, const struct settings *settings,
                     struct buffer *why)
{
    if (keys_load(settings, into->gossip, why) || keys_load_cluster(settings, into->cluster, why) ||
        certificates_load(settings, into->hub, why) || admin_read(into->admin, settings, why))
        return ERR_INVALID;
    return 0;
}

// Stands in for listening on the address.
static int port_claim(struct preflight *preflight, const struct claim *claim, bool has_udp,
                      struct buffer *why)
{
    const struct sockaddr *address = (const struct sockaddr *)&claim->address;
    int error = address_probe(address, SOCK_STREAM);
    char text[ADDRESS_TEXT];

    for (size_t i = 0; address_port(address) && i < preflight->claim_count; i++) {
        const struct claim *other = &preflight->claims[i];

        if (address_overlaps(address, (const struct sockaddr *)&other->address))
            return option_refuse(why, "%s and %s both use port %u", other->name, claim->name,
                                 address_port(address));
    }
    preflight->claims[preflight->claim_count++] = *claim;
    if (!error && has_udp)
        error = address_probe(address, SOCK_DGRAM);
    if (!error || (error == EADDRINUSE && preflight->is_running))
        return 0;
    address_text(address, text);
    return option_refuse(why, "%s: cannot listen on %s: %s", claim->name, text,
                         uv_strerror(-error));
}

static int ports_claim(struct preflight *preflight, const struct settings *settings,
                       const struct places *places, struct buffer *why)
{
    const struct {
        const char *name;
        const struct endpoint *endpoint;
        const struct place *place;
        bool is_shared; // by all processes
    } ports[PORTS] = {{"listen", &settings->listen, &places->client, false},
                      {"peer", &settings->peer, &places->peer, false},
                      {"gossip", &settings->gossip, &places->gossip, false},
                      {"http", &settings->http, &places->http, true},
                      {"redis", &settings->redis, &places->redis, processes_share_redis(settings)}};
    uint32_t number = settings->processes.number;
    int err = 0;

    for (size_t i = 0; !err && i < PORTS; i++) {
        struct claim claim = {.address = ports[i].place->bind};

        if (!ports[i].endpoint->given || (ports[i].is_shared && number > 1))
            continue;
        (void)snprintf(claim.name, sizeof claim.name, number > 1 ? "%s of process %u" : "%s",
                       ports[i].name, number);
        address_set_port((struct sockaddr *)&claim.address, ports[i].endpoint->port);
        err = port_claim(preflight, &claim, ports[i].place == &places->gossip, why);
    }
    return err;
}

static int process_check(struct preflight *preflight, const struct settings *node, uint32_t number,
                         struct buffer *why)
{
    struct settings settings = *node;
    struct known known = {0};
    struct places places = {0};
    const struct directory directory = {&settings, &known, &preflight->guard, NULL};
    int err = 0;

    settings.data = memory_text(node->data);
    processes_derive(&settings, number);
    known_load(&known, settings.data);
    if (number == 1 || access(node->data, F_OK) == 0) // process 1 would create it for the others
        err = directory_check(&directory, why);
    if (err == ERR_LOCKED) {
        preflight->is_running = true;
        err = 0;
    }
    if (!err && !settings.rebuild)
        err = processes_verify(&settings, known.processes, why);
    if (!err)
        err = places_resolve(&places, &settings, &known, why);
    if (!err)
        err = places_announce(&places, &settings, &known, why);
    if (!err)
        err = ports_claim(preflight, &settings, &places, why);
    if (!err && number == 1)
        certificates_start(preflight->hub.tls, &settings, &places);
    known_done(&known);
    free(settings.data);
    return err;
}

static int peers_check(const struct preflight *preflight, const struct settings *settings,
                       struct buffer *why)
{
    struct known known = {0};
    int err;

    known_load(&known, settings->data);
    err = upgrade_check_peers(settings, &known, &preflight->guard, why);
    known_done(&known);
    return err;
}

// The file may be in the data directory, which a start creates first.
static int port_file_check(const struct settings *settings, struct buffer *why)
{
    char file[PATH_MAX], inside[PATH_MAX];
    const char *parent;
    struct stat status;

    (void)snprintf(file, sizeof file, "%s", settings->port_file);
    (void)snprintf(inside, sizeof inside, "%s/.", settings->data);
    parent = dirname(file);
    if (lstat(settings->port_file, &status) == 0 && S_ISDIR(status.st_mode))
        errno = EISDIR;
    else if (strcmp(parent, dirname(inside)) == 0 || access(parent, W_OK | X_OK) == 0)
        return 0;
    return option_refuse(why, "port-file: %s: %s", settings->port_file, strerror(errno));
}

static void changes_print(const struct settings *settings)
{
    struct settings defaults;
    struct buffer value = {0};

    settings_init(&defaults);
    settings_digest(&defaults);
    for (size_t i = 0; settings_table[i].name; i++) {
        if (settings->digests[i] == defaults.digests[i])
            continue;
        value.size = 0;
        settings_add_value(settings, &settings_table[i], &value);
        buffer_add_u8(&value, 0);
        (void)printf("%s = %s\n", settings_table[i].name, (const char *)value.data);
    }
    (void)printf("The configuration is valid.\n");
    settings_done(&defaults);
    buffer_done(&value);
}

int preflight_run(const struct settings *settings, struct buffer *why)
{
    struct preflight *preflight = memory_new(sizeof *preflight);
    const struct credentials credentials = {&preflight->guard, &preflight->keys, &preflight->hub,
                                            &preflight->admin};
    int err = credentials_load(&credentials, settings, why);
    struct settings judged = *settings;

    for (uint32_t number = 1; !err && number <= settings->processes.count; number++)
        err = process_check(preflight, settings, number, why);
    if (!err && settings->port_file)
        err = port_file_check(settings, why);
    if (!err && certificates_have_expired(preflight->hub.tls, loop_wall_ms()))
        err = option_refuse(
            why, "TLS: %s or its CA has expired: renew it with quorate secrets or your CA",
            settings->tls_cert);
    if (!err)
        err = insecure_check(&judged, why);
    if (!err)
        err = peers_check(preflight, settings, why);
    if (!err)
        changes_print(settings);
    guard_done(&preflight->guard);
    keyring_done(&preflight->keys);
    hub_set_tls(&preflight->hub, NULL);
    admin_done(&preflight->admin);
    free(preflight);
    return err;
}
