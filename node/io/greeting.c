// SPDX-License-Identifier: Apache-2.0
#include "node/io/greeting.h"

#include "base/file.h"
#include "base/plural.h"
#include "base/text.h"
#include "base/version.h"
#include "node/data/region.h"
#include "node/io/auth/insecure.h"
#include "node/io/config/log_text.h"
#include "node/io/config/memory_shares.h"
#include "node/io/config/processes.h"

#include <inttypes.h>
#include <unistd.h>

static void say_found(const struct settings *settings, const struct store_found *found)
{
    if (found->fresh)
        log_info("data in %s: new and empty (%" PRIu64 " ms)", settings->data, found->ms);
    else if (found->clean)
        log_info("data in %s: %s, closed cleanly (%" PRIu64 " ms)", settings->data,
                 count_of(found->keys, "key").text, found->ms);
    else
        log_info("data in %s: %s, not closed cleanly: %" PRIu64 " log records replayed, %" PRIu64
                 " torn bytes truncated (%" PRIu64 " ms)",
                 settings->data, count_of(found->keys, "key").text, found->replayed,
                 found->torn_bytes, found->ms);
}

static void say_damaged(const struct store_found *found)
{
    if (found->dots_damaged)
        log_warning(
            "skipped %" PRIu32
            " corrupt dot log records: replicas that lack a write may need a full shard transfer",
            found->dots_damaged);
}

static void say_aside(const struct settings *settings, const struct aside *aside)
{
    struct buffer sizes = {0};

    if (!aside->name[0])
        return;
    text_add_bytes(&sizes, aside->bytes);
    if (aside->room < aside->bytes) {
        buffer_add_format(&sizes, " on a disk where only ");
        text_add_bytes(&sizes, aside->room);
        buffer_add_format(&sizes, " are free, so move it to another disk soon");
    }
    log_warning("the data was set aside: %s/%s takes %.*s. This node now copies its shards from "
                "other replicas. Keep that directory until quorate cluster status shows all "
                "replicas complete; it holds the only copy of any unreplicated write",
                settings->data, aside->name, (int)sizes.size, (char *)sizes.data);
    buffer_done(&sizes);
}

static void say_places(const struct settings *settings, const struct places *places)
{
    log_info("clients at %s, other nodes at %s, gossip at %s", places->client.text,
             places->peer.text, places->gossip.text);
    if (settings->http.given)
        log_info("HTTP at http%s://%s/", settings->tls == TLS_REQUIRED ? "s" : "",
                 places->http.text);
    if (settings->redis.given)
        log_info("Redis clients at %s", places->redis.text);
}

static void warn_if_region_unused(const struct settings *settings)
{
    struct regions regions;

    if (!settings->bootstrap_regions[0] ||
        regions_read(slice_of_text(settings->bootstrap_regions), &regions))
        return;
    if (regions_find(&regions, settings->region) < 0)
        log_warning(
            "bootstrap-regions %s has no count for this node's region \"%s\" (case matters): "
            "the node will own no shards",
            settings->bootstrap_regions, settings->region);
}

static void say_cluster(const struct settings *settings, const struct node_meta *meta,
                        const struct places *places)
{
    if (settings->replace && !meta->cluster)
        log_info("replacing %.*s: this node copies its shards from other replicas; if its address "
                 "has changed, the cluster accepts it once the old node has been dead for 30 s",
                 processes_node_size(settings, meta->name), meta->name);
    else if (settings->rebuild && !meta->cluster)
        log_info("waiting for the topology from other nodes");
    else if (meta->cluster)
        log_info("cluster %016" PRIx64 ", epoch %" PRIu64 ": owns %u shard replicas", meta->cluster,
                 meta->epoch, meta->shards);
    else if (settings->founder_count)
        log_info("no cluster yet: waiting for the other nodes");
    else if (settings->bootstrap_admin)
        log_info("no cluster yet: waiting to find one; to form a new one, set bootstrap");
    else if (settings->awaits_users)
        log_info("no cluster yet: refusing clients until this node finds one with access on; to "
                 "form a new one, set bootstrap and bootstrap-admin, or insecure = yes");
    else if (settings->join_count)
        log_info("no cluster yet: if this node was a member, check its volume; for a new cluster, "
                 "when all nodes are started, run once: quorate -e %s cluster init --nodes COUNT",
                 places->client.text);
    else
        log_info("no cluster yet: if this node was a member, check its volume; for a new cluster, "
                 "start the other nodes with --join %s, then run once: "
                 "quorate -e %s cluster init --nodes COUNT",
                 places->gossip.text, places->client.text);
}

void greeting_say(const struct settings *settings, const struct node_meta *meta,
                  const struct store_found *found, const struct places *places, bool asks_who)
{
    log_info("quorate-node %s: %s, node %016" PRIx64 ", process %d, durability %s", version_text(),
             meta->name, meta->node_id, (int)getpid(), settings->durability.text);
    say_found(settings, found);
    say_damaged(found);
    say_aside(settings, &found->aside);
    if (found->copied)
        log_warning("%s: the data file is copy-on-write, so a full disk may stop this node; run "
                    "quorate compact to create a file that is updated in place",
                    settings->data);
    memory_shares_log(settings);
    say_places(settings, places);
    insecure_warn(settings, asks_who);
    say_cluster(settings, meta, places);
    if (!meta->cluster)
        warn_if_region_unused(settings);
}

void greeting_warn_isolated(const struct settings *settings, const struct known *known,
                            const struct topology *topology)
{
    uint32_t members = 0, own = settings->processes.count;

    for (uint32_t i = 0; topology && i < topology->member_count; i++)
        members += topology->members[i].role != ROLE_DEAD;
    if (members > own && known->count < own && !settings->join_count)
        log_warning(
            "%s/ring lists no other node, so this node cannot find its cluster: unless another "
            "node contacts it, restart it with --join and the gossip address of a member",
            settings->data);
}

void greeting_say_member(const struct ring_member *member)
{
    static const char *const words[] = {
        [RING_ALIVE] = "is alive",   [RING_SUSPECT] = "does not answer", [RING_DEAD] = "is dead",
        [RING_LEFT] = "has stopped", [RING_FORGOTTEN] = "is forgotten",
    };

    if (member->state == RING_DEAD)
        log_warning("gossip: %s (%s) %s", member->meta.name, member->address, words[member->state]);
    else if (member->state != RING_ALIVE || member->fresh)
        log_info("gossip: %s (%s) %s", member->meta.name, member->address, words[member->state]);
}

int greeting_write_ports(const char *path, const struct places *places)
{
    struct buffer text = {0};
    int err;

    if (!path)
        return 0;
    buffer_add_format(&text, "client=%s\ngossip=%s\npeer=%s\n", places->client.text,
                      places->gossip.text, places->peer.text);
    if (places->http.text[0])
        buffer_add_format(&text, "http=%s\n", places->http.text);
    if (places->redis.text[0])
        buffer_add_format(&text, "redis=%s\n", places->redis.text);
    err = file_replace(path, buffer_slice(&text), 0644);
    buffer_done(&text);
    return err;
}
