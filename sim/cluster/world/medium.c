// SPDX-License-Identifier: Apache-2.0
// What befalls machines and their disks.
#include "sim/cluster/world/inside.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/feed/feed_files.h"
#include "node/store/tree/tree_memory.h"

#include <inttypes.h>

void host_slow(struct sim *sim, uint32_t node, uint32_t factor)
{
    sim->hosts[node].slow = factor;
    sim_mark(sim, 's' << 8 | 'l', node, factor);
    sim_tell(sim, (int)node, "it handles all %" PRIu32 " times as slowly", factor);
}

void host_slow_disk(struct sim *sim, uint32_t node, uint32_t factor)
{
    sim->hosts[node].disk_slow = factor;
    sim_mark(sim, 'd' << 8 | 's', node, factor);
    sim_tell(sim, (int)node, "the disk takes %" PRIu32 " times as long", factor);
}

void host_stall_disk(struct sim *sim, uint32_t node, uint64_t until_us)
{
    sim->hosts[node].stalled_until_us = until_us;
    sim_mark(sim, 'd' << 8 | 't', node, until_us);
    sim_tell(sim, (int)node, "the disk stalls for %" PRIu64 " ms", (until_us - sim->now_us) / 1000);
}

void host_hang_disk(struct sim *sim, uint32_t node, enum hang hang)
{
    static const char *const texts[] = {[HANG_NONE] = "the disk works again",
                                        [HANG_CHECKPOINTS] = "checkpoints hang",
                                        [HANG_ALL] = "the disk hangs"};
    struct host *host = &sim->hosts[node];

    host->hang = hang;
    sim_mark(sim, 'd' << 8 | 'g', node, hang);
    sim_tell(sim, (int)node, "%s", texts[hang]);
    if (!host->turn.node || !hang)
        return;
    disk_memory_eager(host->disk, false);
    tree_memory_eager(host->tree, false);
}

bool host_disk_waits(const struct sim *sim, const struct host *host)
{
    return sim->now_us < host->stalled_until_us || host->hang == HANG_ALL;
}

void host_cache_begin(struct sim *sim, struct host *host)
{
    host->cache_busy = false;
    cache_memory_init(&host->cache, rng_mix(host->member.id ^ sim->lives), sim->settings.evictions);
    host->tree->cache = sim->settings.evictions ? &host->cache.cache : NULL;
}

// A read takes as long as a write of the log, and is slowed and stalled with it.
void host_cache_arm(struct sim *sim, struct host *host)
{
    enum { STALL_LOOK_US = 20000 };
    struct happening *happening;
    uint64_t us = sim->settings.disk_us;

    if (host->cache_busy || !cache_memory_waiting(&host->cache))
        return;
    us += rng_below(&host->cache.rng, 1 + us);
    us *= host->disk_slow > 1 ? host->disk_slow : 1;
    host->cache_busy = true;
    happening = happening_new(sim, HAPPEN_FETCH, host->index);
    happening->number = host->life;
    happening_add(sim, happening, sim->now_us + (host_disk_waits(sim, host) ? STALL_LOOK_US : us));
}

// The reads are in flight together: mostly all of them have completed, and otherwise the oldest.
void host_cache_done(struct sim *sim, struct host *host)
{
    bool all = rng_below(&host->cache.rng, 4) > 0;

    host->cache_busy = false;
    while (!host_disk_waits(sim, host) && cache_memory_complete(&host->cache) && all)
        continue;
    probe_hit(sim, PROBE_FETCHED);
}

// Log and tree share what is free.
void host_place_disk(struct host *host, uint64_t room)
{
    host->disk_room = room;
    disk_memory_limit(host->disk, host->settings->disk_segments);
    disk_memory_on(host->disk, &host->disk_room, 2 * host->settings->memtable_bytes);
    tree_memory_on(host->tree, &host->disk_room);
}

void host_fill_disk(struct sim *sim, uint32_t node, uint32_t extra)
{
    sim->hosts[node].disk_room = extra * sim->settings.segment_bytes;
    sim_mark(sim, 'd' << 8 | 'f', node, extra);
    sim_tell(sim, (int)node, "the disk has room for %" PRIu32 " segments more", extra);
}

void host_room_disk(struct sim *sim, uint32_t node)
{
    sim->hosts[node].disk_room = DISK_ROOM;
    sim_mark(sim, 'd' << 8 | 'r', node, 0);
    sim_tell(sim, (int)node, "the disk has room again");
}

void host_fail_disk(struct sim *sim, uint32_t node, uint64_t n, bool forever)
{
    disk_memory_fail(sim->hosts[node].disk, n, ERR_IO, forever);
    sim_mark(sim, 'd' << 8 | 'x', node, n << 1 | forever);
    if (n)
        sim_tell(sim, (int)node, "operation %" PRIu64 " of the disk from now fails%s", n,
                 forever ? ", and all after it" : "");
}

bool host_rot_tree(struct sim *sim, uint32_t node, enum tree_table table, uint64_t draw)
{
    struct host *host = &sim->hosts[node];
    struct slice key;
    size_t offset;

    sim_mark(sim, 'd' << 8 | 'o', node, draw);
    if (!tree_memory_pick(host->tree, table, draw, &key, &offset))
        return false;
    sim_tell(sim, (int)node, "a record in table %d of the tree rots", (int)table);
    return tree_memory_flip(host->tree, table, key, offset);
}

bool host_hide_tree(struct sim *sim, uint32_t node, uint64_t draw)
{
    struct tree *tree = sim->hosts[node].tree;
    bool range = draw >> 63;
    struct slice ends[2];
    uint32_t hidden;
    size_t offset;

    sim_mark(sim, 'd' << 8 | 'h', node, draw);
    if (!tree_memory_pick(tree, TREE_OBJECTS, draw, &ends[0], &offset) ||
        !tree_memory_pick(tree, TREE_OBJECTS, range ? rng_mix(draw) : draw, &ends[1], &offset))
        return false;
    range = slice_compare(ends[0], ends[1]) > 0;
    hidden = tree_memory_hide(tree, ends[range], ends[!range]);
    sim_tell(sim, (int)node, "the tree hides %" PRIu32 " records", hidden);
    return hidden > 0;
}

void host_show_tree(struct sim *sim, uint32_t node)
{
    tree_memory_show(sim->hosts[node].tree);
    sim_mark(sim, 'd' << 8 | 'u', node, 0);
    sim_tell(sim, (int)node, "the tree hides nothing");
}

void host_rot_feed(struct sim *sim, uint32_t node, uint64_t draw)
{
    if (sim->settings.feed_bytes)
        (void)feed_files_memory_flip(sim->hosts[node].feed, draw);
}

bool host_rot_log(struct sim *sim, uint32_t node, uint64_t draw)
{
    struct host *host = &sim->hosts[node];
    uint64_t segment;
    uint64_t offset;

    sim_mark(sim, 'd' << 8 | 'l', node, draw);
    if (!disk_memory_pick(host->disk, draw, &segment, &offset))
        return false;
    disk_memory_flip(host->disk, segment, offset, 0x21);
    sim_tell(sim, (int)node, "segment %" PRIu64 " of the log rots at %" PRIu64, segment, offset);
    return true;
}

static void image_free(struct host *host)
{
    if (!host->image_disk)
        return;
    host->image_disk->calls->close(host->image_disk);
    host->image_tree->calls->close(host->image_tree);
    host->image_feed->calls->close(host->image_feed);
    host->image_disk = NULL;
    host->image_tree = NULL;
    host->image_feed = NULL;
}

void host_save(struct sim *sim, uint32_t node)
{
    struct host *host = &sim->hosts[node];

    image_free(host);
    host->image_is_replaced = host->disk_is_replaced;
    host->image_disk = disk_memory_clone(host->disk, rng_u64(&host->disk_rng));
    host->image_tree = tree_memory_clone(host->tree);
    host->image_feed = feed_files_memory(host->feed);
    sim_mark(sim, 'd' << 8 | 'i', node, 0);
    sim_tell(sim, (int)node, "an image of the disk is kept");
}

bool host_restore(struct sim *sim, uint32_t node)
{
    struct host *host = &sim->hosts[node];

    check(!host->turn.node);
    if (!host->image_disk)
        return false;
    host->disk->calls->close(host->disk);
    host->tree->calls->close(host->tree);
    host->feed->calls->close(host->feed);
    host->feed = host->image_feed;
    host->image_feed = NULL;
    host->disk = host->image_disk;
    host->tree = host->image_tree;
    host->image_disk = NULL;
    host->image_tree = NULL;
    host->disk_is_replaced = host->image_is_replaced;
    host_place_disk(host, DISK_ROOM);
    probe_hit(sim, PROBE_ROLLED_BACK);
    sim_mark(sim, 'd' << 8 | 'b', node, 0);
    sim_tell(sim, (int)node, "the disk is what it was when the image was taken");
    return true;
}

void host_swap(struct sim *sim, uint32_t node)
{
    struct host *host = &sim->hosts[node], before = *host;

    check(!host->turn.node && host->image_disk);
    host->disk = before.image_disk, host->image_disk = before.disk;
    host->tree = before.image_tree, host->image_tree = before.tree;
    host->feed = before.image_feed, host->image_feed = before.feed;
    host->disk_is_replaced = before.image_is_replaced;
    host->image_is_replaced = before.disk_is_replaced;
    host_place_disk(host, DISK_ROOM);
    sim_mark(sim, 'd' << 8 | 's', node, 0);
    sim_tell(sim, (int)node, "the disk is exchanged for the image");
}

void host_empty(struct sim *sim, uint32_t node)
{
    struct host *host = &sim->hosts[node];

    check(!host->turn.node);
    host->disk->calls->close(host->disk);
    host->tree->calls->close(host->tree);
    host->disk = disk_memory_new(sim->settings.segment_bytes, rng_u64(&host->disk_rng));
    host->tree = tree_memory_new();
    host->feed->calls->close(host->feed);
    host->feed = feed_files_memory(NULL);
    host_place_disk(host, DISK_ROOM);
    host->image_is_replaced = true;
    host->disk_is_replaced = false;
    host->disk_slow = 1;
    host->stalled_until_us = 0;
    probe_hit(sim, PROBE_EMPTIED);
    sim_mark(sim, 'd' << 8 | 'e', node, 0);
    sim_tell(sim, (int)node, "the disk is a new one");
}

void host_set_wall(struct sim *sim, uint32_t node, int64_t skew_ms)
{
    sim->hosts[node].wall_skew_ms = skew_ms;
    sim->hosts[node].wall_drift = 0;
    sim_mark(sim, 'w', node, (uint64_t)skew_ms);
    sim_tell(sim, (int)node, "the wall clock is off by %" PRId64 " ms", skew_ms);
}

void host_drift_wall(struct sim *sim, uint32_t node, int32_t thousandths)
{
    struct host *host = &sim->hosts[node];

    host->wall_skew_ms = 0;
    host->wall_since_us = sim->now_us;
    host->wall_drift = thousandths;
    sim_mark(sim, 'w' << 8 | 'd', node, (uint64_t)thousandths);
    sim_tell(sim, (int)node, "the wall clock drifts by %" PRId32 " ms a second", thousandths);
}
