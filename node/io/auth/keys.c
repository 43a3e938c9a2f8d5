// SPDX-License-Identifier: Apache-2.0
#include "node/io/auth/keys.h"

#include "base/check.h"
#include "base/err.h"
#include "gossip/query/key_file.h"
#include "node/io/config/log_text.h"

#include <errno.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

// A file of root may be readable by its group, which is how Kubernetes mounts a Secret.
static void warn_if_open(const char *path)
{
    struct stat found;

    if (stat(path, &found) != 0)
        return;
    if (found.st_uid == 0 && geteuid() != 0)
        found.st_mode &= ~(mode_t)S_IRGRP;
    if (found.st_mode & (S_IRWXG | S_IRWXO))
        log_warning("%s is readable by other users: chmod 600 it", path);
}

static int load_keys(const char *name, const char *path, struct keyring *keys, struct buffer *why)
{
    struct buffer what = {0};
    int err = option_key_file(NULL, keys, path, &what);

    warn_if_open(path);
    if (err)
        buffer_add_format(why, "%s: %s: %.*s", name, path, (int)what.size, (char *)what.data);
    buffer_done(&what);
    return err;
}

int keys_load(const struct settings *settings, struct guard *out, struct buffer *why)
{
    struct guard guard = {.takes_plain = settings->verify != VERIFY_BOTH,
                          .sends_plain = settings->verify == VERIFY_NONE};
    int err = guard_set_label(&guard, slice_of_text(settings->gossip_label));

    if (err == 0 && settings->gossip_keys)
        err = load_keys("gossip-key", settings->gossip_keys, &guard.keys, why);
    if (err == 0)
        *out = guard;
    guard_done(&guard);
    return err;
}

int keys_load_cluster(const struct settings *settings, struct keyring *keys, struct buffer *why)
{
    return settings->cluster_key ? load_keys("cluster-key", settings->cluster_key, keys, why) : 0;
}

void keys_fill(void *unused, uint8_t *out, size_t size)
{
    ssize_t got;

    (void)unused;
    while (size) {
        got = getrandom(out, size, 0);
        check(got >= 0 || errno == EINTR);
        if (got > 0) {
            out += got;
            size -= (size_t)got;
        }
    }
}

uint64_t keys_seed(void)
{
    uint64_t value = 0;

    while (value == 0)
        keys_fill(NULL, (uint8_t *)&value, sizeof value);
    return value;
}
