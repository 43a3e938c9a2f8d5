// SPDX-License-Identifier: Apache-2.0
#include "node/io/directory.h"

#include "base/err.h"
#include "node/data/pacing/passes.h"
#include "node/io/config/log_text.h"
#include "node/io/replace.h"
#include "node/io/slow_phase.h"
#include "node/io/upgrade.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

enum { SEGMENT_MIN = 4 << 20 };

// A node that knows of no other one would lose what it has.
static int rebuild_check(const struct directory *directory, struct buffer *why)
{
    const struct settings *settings = directory->settings;
    uint32_t siblings = settings->processes.count > 1 ? settings->processes.count - 1 : 0;
    bool knows_others = directory->known->count > siblings;
    bool was_alone = directory->known->listen && !knows_others;

    if (knows_others || ((settings->join_count || settings->processes.number > 1) && !was_alone))
        return 0;
    return option_refuse(why,
                         "--rebuild: %s/ring lists no other node to rebuild from: nothing was "
                         "changed; to start empty, use another --data DIR",
                         settings->data);
}

// Later starts have the identity, and go on with it. Only a node that is waiting to replace this
// member gives up its identity.
static int take_place(const struct directory *directory, uint64_t *out_node, struct buffer *why)
{
    const struct settings *settings = directory->settings;
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/identity", settings->data);
    if (!replace_noted(directory->known, settings->replace) && access(path, F_OK) == 0) {
        log_info("--replace %s is ignored: %s already has a node identity", settings->replace,
                 settings->data);
        return 0;
    }
    return replace_find(settings, directory->guard, out_node, why);
}

static int place_find(const struct directory *directory, struct engine_place *out,
                      struct buffer *why)
{
    const struct settings *settings = directory->settings;

    *out = (struct engine_place){.path = settings->data,
                                 .wake = loop_wake,
                                 .wake_data = directory->loop,
                                 .rebuild = settings->rebuild};
    if (settings->rebuild && rebuild_check(directory, why))
        return ERR_INVALID;
    return settings->replace ? take_place(directory, &out->node, why) : 0;
}

static struct store_settings store_settings_of(const struct settings *settings)
{
    struct store_settings wanted = settings->store;
    // A record of more than half a segment extends one, which is slow and should be rare.
    uint64_t least = 2 * settings->value_max > SEGMENT_MIN ? 2 * settings->value_max : SEGMENT_MIN;

    wanted.interval_ms = settings->durability.interval_ms;
    wanted.ballast_bytes = 2 * wanted.memtable_bytes;
    if (wanted.step_bytes > wanted.memtable_bytes / 2)
        wanted.step_bytes = wanted.memtable_bytes / 2;
    if (wanted.segment_bytes < least)
        wanted.segment_bytes = least;
    return wanted;
}

int directory_open(const struct directory *directory, struct store **out_store,
                   struct store_found *out_found, struct buffer *why)
{
    struct store_settings wanted = store_settings_of(directory->settings);
    struct engine_place place;
    struct slow_phase *phase;
    int err;

    if (upgrade_check_peers(directory->settings, directory->known, directory->guard, why) ||
        place_find(directory, &place, why))
        return ERR_INVALID;
    phase = slow_phase_begin("opening the store");
    err = engine_open_directory(&place, &wanted, out_store, out_found);
    slow_phase_end(phase);
    if (err)
        return option_refuse(why, "%s", out_found->error);
    directory_retune(directory->settings, directory->settings->processes.count, *out_store);
    return 0;
}

// The processes of a node share one disk.
void directory_retune(const struct settings *settings, uint32_t processes, struct store *store)
{
    store_passes(store)->reads_per_s =
        1 + (settings->scrub_reads - 1) / (processes ? processes : 1);
}

int directory_close(struct store *store)
{
    struct slow_phase *phase = slow_phase_begin("closing the store");
    int err = store_close(store);

    slow_phase_end(phase);
    return err;
}

int directory_check(const struct directory *directory, struct buffer *why)
{
    struct store_settings wanted = store_settings_of(directory->settings);
    struct engine_place place;
    struct store_found found;
    int err;

    if (place_find(directory, &place, why))
        return ERR_INVALID;
    err = engine_check_directory(&place, &wanted, &found);
    return err && err != ERR_LOCKED ? option_refuse(why, "%s", found.error) : err;
}
