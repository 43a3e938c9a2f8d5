// SPDX-License-Identifier: Apache-2.0
#include "node/io/preflight.h"

#include "node/io/auth/admin.h"
#include "node/io/auth/certificates.h"
#include "node/io/auth/keys.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

static int files_check(const struct settings *settings, struct buffer *why)
{
    struct guard guard = {0};
    struct keyring keys = {0};
    struct hub hub = {0};
    struct admin admin = {0};
    bool has_failed = keys_load(settings, &guard, why) || keys_load_cluster(settings, &keys, why) ||
                      certificates_load(settings, &hub, why) || admin_read(&admin, settings, why);

    guard_done(&guard);
    keyring_done(&keys);
    hub_set_tls(&hub, NULL);
    admin_done(&admin);
    return has_failed ? ERR_INVALID : 0;
}

static int ports_check(const struct settings *settings, struct buffer *why)
{
    static const char *const names[] = {"listen", "peer", "gossip", "http", "redis"};
    const struct endpoint *own[] = {&settings->listen, &settings->peer, &settings->gossip,
                                    &settings->http, &settings->redis};

    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) {
        for (size_t k = 0; own[i]->port && k < i; k++) {
            if (own[i]->port == own[k]->port &&
                (strcmp(own[i]->host, own[k]->host) == 0 || strcmp(own[i]->host, "0.0.0.0") == 0 ||
                 strcmp(own[k]->host, "0.0.0.0") == 0))
                return option_refuse(why, "%s and %s both use port %u", names[k], names[i],
                                     own[i]->port);
        }
    }
    return 0;
}

// A node creates a directory that is missing, but not its parent.
static int directory_check(const char *data, struct buffer *why)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/.", data);
    if (access(path, R_OK | W_OK | X_OK) == 0)
        return 0;
    if (errno != ENOENT)
        return option_refuse(why, "data %s: %s", data, strerror(errno));
    (void)snprintf(path, sizeof path, "%s", data);
    if (access(dirname(path), W_OK | X_OK) == 0)
        return 0;
    return option_refuse(why, "data %s cannot be created: %s", data, strerror(errno));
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
    struct settings impatient = *settings;

    impatient.resolve_ms = 0;
    if (ports_check(settings, why) || directory_check(settings->data, why) ||
        files_check(settings, why) || places_await_names(&impatient, why))
        return ERR_INVALID;
    changes_print(settings);
    return 0;
}
