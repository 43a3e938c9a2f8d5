// SPDX-License-Identifier: Apache-2.0
#include "node/io/membership/member.h"

#include "base/version.h"
#include "node/data/hash.h"
#include "node/io/config/log_text.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void member_of_meta(const struct node_meta *meta, struct member *out)
{
    memset(out, 0, sizeof *out);
    out->id = meta->node_id;
    out->weight = meta->weight;
    out->disk = meta->disk;
    memcpy(out->name, meta->name, sizeof meta->name);
    memcpy(out->region, meta->region, sizeof meta->region);
    memcpy(out->zone, meta->zone, sizeof meta->zone);
    memcpy(out->host, meta->host, sizeof meta->host);
    memcpy(out->client_address, meta->client_address, sizeof meta->client_address);
    memcpy(out->peer_address, meta->peer_address, sizeof meta->peer_address);
}

static_assert(sizeof(((struct member *)0)->name) >= META_NAME_MAX + 1, "member_of_meta copies");
static_assert(sizeof(((struct member *)0)->peer_address) >= META_ADDRESS_MAX + 1,
              "member_of_meta copies");
static_assert((int)REGION_SIZE_MAX == META_REGION_MAX, "member_of_meta copies");

// The bit fields of node_meta.bootstrap: a flag, a number, a logarithm and a hash.
enum { BITS_ADMIN = 1, BITS_REPLICAS = 7 << 1, BITS_SHARDS = 31 << 4, BITS_REGIONS = 0xffff << 9 };

static uint32_t bootstrap_summary(const struct settings *settings)
{
    uint32_t summary = settings->bootstrap_admin ? BITS_ADMIN : 0;

    if (!settings->founder_count)
        return summary;
    return summary | settings->bootstrap_replicas << 1 |
           (uint32_t)__builtin_ctz(settings->bootstrap_shards) << 4 |
           (uint32_t)(hash_64(slice_of_text(settings->bootstrap_regions)) & BITS_REGIONS);
}

bool meta_requires_admin(const struct node_meta *meta)
{
    return meta->bootstrap & BITS_ADMIN;
}

void meta_compare_bootstrap(const struct node_meta *self, const struct node_meta *other)
{
    static const struct {
        uint32_t bits;
        const char *name;
    } fields[] = {{BITS_ADMIN, "admin"},
                  {BITS_REPLICAS, "replicas"},
                  {BITS_SHARDS, "shards"},
                  {BITS_REGIONS, "regions"}};

    if (self->cluster || !(self->bootstrap & BITS_REPLICAS) || !(other->bootstrap & BITS_REPLICAS))
        return;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        if ((self->bootstrap ^ other->bootstrap) & fields[i].bits)
            log_warning("bootstrap-%s differs between this node and %s: give all founders the same "
                        "settings; those of the founder whose name sorts first apply",
                        fields[i].name, other->name);
    }
}

void meta_of_settings(const struct settings *settings, struct node_meta *meta)
{
    meta->weight = (uint32_t)settings->weight;
    snprintf(meta->name, sizeof meta->name, "%s",
             settings->replace ? settings->replace : settings->name);
    memcpy(meta->region, settings->region, sizeof meta->region);
    memcpy(meta->zone, settings->zone, sizeof meta->zone);
    meta->bootstrap = bootstrap_summary(settings);
    meta->tls = settings->tls != TLS_OFF;
    memcpy(meta->host, settings->host, sizeof meta->host);
    if (!meta->host[0])
        snprintf(meta->host, sizeof meta->host, "%016" PRIx64, meta->node_id);
    meta->processes = settings->processes.count > 1 ? settings->processes.count : 0;
    snprintf(meta->build, sizeof meta->build, "%s", version_text());
}

static_assert((int)SETTINGS_LABEL_MAX == (int)META_NAME_MAX, "meta_of_settings copies");
