// SPDX-License-Identifier: Apache-2.0
#include "node/io/directory.h"

#include "base/err.h"
#include "node/io/config/log_text.h"
#include "node/io/replace.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

enum { SEGMENT_MIN = 4 << 20 };

static int refuse(struct buffer *why)
{
    log_alarm("%.*s", (int)why->size, (char *)why->data);
    buffer_done(why);
    return ERR_INVALID;
}

// A node that knows of no other one would lose what it has.
static bool may_rebuild(const struct directory *directory)
{
    const struct settings *settings = directory->settings;
    uint32_t siblings = settings->processes.count > 1 ? settings->processes.count - 1 : 0;
    bool knows_others = directory->known->count > siblings;
    bool was_alone = directory->known->listen && !knows_others;

    if (knows_others || (settings->join_count && !was_alone))
        return true;
    log_alarm("--rebuild: %s/ring lists no other node to rebuild from: nothing was changed; to "
              "start empty, use another --data DIR",
              settings->data);
    return false;
}

// Later starts have the identity, and go on with it. Only a node that is waiting to replace this
// member gives up its identity.
static int take_place(const struct directory *directory, uint64_t *out_node)
{
    const struct settings *settings = directory->settings;
    char path[PATH_MAX];
    struct buffer why = {0};

    snprintf(path, sizeof path, "%s/identity", settings->data);
    if (!replace_noted(directory->known, settings->replace) && access(path, F_OK) == 0) {
        log_info("--replace %s is ignored: %s already has a node identity", settings->replace,
                 settings->data);
        return 0;
    }
    if (replace_find(settings, directory->guard, directory->known, out_node, &why))
        return refuse(&why);
    buffer_done(&why);
    return 0;
}

int directory_open(const struct directory *directory, struct store **out_store,
                   struct store_found *out_found)
{
    const struct settings *settings = directory->settings;
    struct store_settings wanted = settings->store;
    struct engine_place place = {
        .path = settings->data, .wake = loop_wake, .wake_data = directory->loop};
    // A record of more than half a segment extends one, which is slow and should be rare.
    uint64_t least = 2 * settings->value_max > SEGMENT_MIN ? 2 * settings->value_max : SEGMENT_MIN;
    int err;

    if (settings->rebuild && !may_rebuild(directory))
        return ERR_INVALID;
    if (settings->replace && take_place(directory, &place.node))
        return ERR_INVALID;
    place.rebuild = settings->rebuild;
    wanted.interval_ms = settings->durability.interval_ms;
    wanted.ballast_bytes = 2 * wanted.memtable_bytes;
    if (wanted.step_bytes > wanted.memtable_bytes / 2)
        wanted.step_bytes = wanted.memtable_bytes / 2;
    if (wanted.segment_bytes < least)
        wanted.segment_bytes = least;
    err = engine_open_directory(&place, &wanted, out_store, out_found);
    if (err == 0)
        return 0;
    log_alarm("%s", out_found->error);
    return ERR_INVALID;
}
