// SPDX-License-Identifier: Apache-2.0
#include "sim/study/forecast/export.h"

#include "base/json_tree.h"
#include "base/text.h"

#include <stdlib.h>

static const double number_max = 1e12;
static const double unmeasured_ms = 0.2; // a local network

// False unless it is a number from 0 to number_max.
static bool number_read(const struct json *json, double *out)
{
    char text[32] = {0};

    if (!json_is(json, JSON_NUMBER) || json->text.size >= sizeof text)
        return false;
    memcpy(text, json->text.data, json->text.size);
    *out = strtod(text, NULL);
    return *out >= 0 && *out <= number_max;
}

static bool demand_read(const struct json *pair, struct demand *out)
{
    return json_is(pair, JSON_ARRAY) && pair->count == 2 && number_read(pair->first, &out->reads) &&
           number_read(pair->first->next, &out->writes);
}

static bool label_read(const struct json *object, const char *name, char *out, size_t room)
{
    struct slice text = json_member_text(object, name);

    if (text.size >= room || !text_is_printable(text))
        return false;
    if (text.size)
        memcpy(out, text.data, text.size);
    return true;
}

static bool topology_read(const struct json *root, struct export *out)
{
    struct slice extension = json_member_text(root, "extension");
    struct buffer bytes = {0};
    bool is_read = text_read_base64(json_member_text(root, "topology"), &bytes) == 0 &&
                   topology_decode(buffer_slice(&bytes), &out->topology) == 0;

    bytes.size = 0;
    if (is_read && extension.size)
        is_read = text_read_base64(extension, &bytes) == 0 &&
                  topology_decode_extension(buffer_slice(&bytes), out->topology) == 0;
    buffer_done(&bytes);
    return is_read;
}

// An export does not state its format, and a limit on partners is valid only in a recent one.
static bool partners_read(const struct json *partners, struct topology *out)
{
    double number = 0;

    if (partners && (!number_read(partners, &number) || number > PARTNERS_MAX))
        return false;
    if (out->finalized)
        out->finalized = FINALIZED_RELEASE;
    out->partners = (uint32_t)number;
    return out->partners == number && topology_valid(out);
}

static bool candidates_read(const struct json *list, struct arena *arena, struct steps *out)
{
    struct joiner *seen;

    if (!json_is(list, JSON_ARRAY) || list->count > MEMBERS_MAX)
        return false;
    out->seen = seen = arena_new(arena, list->count * sizeof *seen);
    for (const struct json *one = list->first; one; one = one->next) {
        struct member *member = &seen[out->seen_count++].member;
        double weight;

        if (text_read_id(json_member_text(one, "id"), &member->id) ||
            !label_read(one, "name", member->name, sizeof member->name) || !member->name[0] ||
            !label_read(one, "region", member->region, sizeof member->region) ||
            !label_read(one, "zone", member->zone, sizeof member->zone) ||
            !label_read(one, "host", member->host, sizeof member->host) ||
            !number_read(json_member(one, "weight"), &weight) || weight > 1e6)
            return false;
        member->weight = (uint32_t)weight;
    }
    return true;
}

// ---- load ---------------------------------------------------------------------------------------

static bool shards_read(const struct json *list, struct arena *arena, struct export *out)
{
    struct demand *shard = out->shards = arena_new(arena, out->topology->shards * sizeof *shard);

    if (!json_is(list, JSON_ARRAY) || list->count != out->topology->shards)
        return false;
    for (const struct json *one = list->first; one; one = one->next, shard++) {
        if (!demand_read(one, shard))
            return false;
        out->total.reads += shard->reads;
        out->total.writes += shard->writes;
    }
    return true;
}

// The rate of a key is an estimate, and may exceed the exact rate of its shard.
static void rate_take(double *key, double *shard)
{
    *key = *key < *shard ? *key : *shard;
    *shard -= *key;
}

static bool keys_read(const struct json *list, struct arena *arena, struct export *out)
{
    if (!json_is(list, JSON_ARRAY))
        return false;
    out->keys = arena_new(arena, list->count * sizeof *out->keys);
    for (const struct json *one = list->first; one; one = one->next) {
        struct hot_key *key = &out->keys[out->key_count++];
        struct demand *shard;

        if (text_read_id(json_member_text(one, "hash"), &key->hash) ||
            !demand_read(json_member(one, "rates"), &key->demand))
            return false;
        shard = &out->shards[key->hash & (out->topology->shards - 1)];
        rate_take(&key->demand.reads, &shard->reads);
        rate_take(&key->demand.writes, &shard->writes);
    }
    return true;
}

// ---- sites --------------------------------------------------------------------------------------

static bool site_has(const struct site *site, const struct member *member)
{
    return strcmp(site->region, member->region) == 0 && strcmp(site->zone, member->zone) == 0;
}

uint32_t export_site(const struct export *export, const struct member *member)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < export->site_count; i++) {
        if (site_has(&export->sites[i], member))
            return i;
        if (strcmp(export->sites[i].region, member->region) == 0)
            found = i;
    }
    return found;
}

static bool sites_list(struct export *export, uint8_t *out_sites)
{
    for (uint32_t i = 0; i < export->topology->member_count; i++) {
        const struct member *member = &export->topology->members[i];
        uint32_t site = export_site(export, member);

        if (!export->site_count || !site_has(&export->sites[site], member)) {
            if (export->site_count == SITES_MAX)
                return false;
            site = export->site_count++;
            export->sites[site] = (struct site){.region = member->region, .zone = member->zone};
        }
        out_sites[i] = (uint8_t)site;
    }
    return true;
}

// Keeps the shortest round trip between any members of two sites: noise only ever adds time.
static bool round_trips_read(const struct json *list, const uint8_t *sites, uint8_t from,
                             struct export *out)
{
    if (!json_is(list, JSON_ARRAY) || list->count != out->topology->member_count)
        return false;
    for (const struct json *one = list->first; one; one = one->next, sites++) {
        double *known = &out->sites[from].round_trip_ms[*sites];
        double us;

        if (!number_read(one, &us))
            return false;
        if (us > 0 && (*known == 0 || us / 1000 < *known))
            *known = out->sites[*sites].round_trip_ms[from] = us / 1000;
    }
    return true;
}

static bool members_read(const struct json *list, const uint8_t *sites, struct export *out)
{
    const uint8_t *site = sites;
    double all = 0, received;

    if (!json_is(list, JSON_ARRAY) || list->count != out->topology->member_count)
        return false;
    for (const struct json *one = list->first; one; one = one->next, site++) {
        if (!number_read(json_member(one, "received_per_s"), &received) ||
            !round_trips_read(json_member(one, "round_trip_us"), sites, *site, out))
            return false;
        out->sites[*site].clients += received;
        all += received;
    }
    for (struct site *one = out->sites; one < out->sites + out->site_count; one++) {
        one->clients = all > 0 ? one->clients / all : 1.0 / out->site_count;
        for (uint32_t to = 0; to < out->site_count; to++)
            one->round_trip_ms[to] =
                one->round_trip_ms[to] > 0 ? one->round_trip_ms[to] : unmeasured_ms;
    }
    return true;
}

const char *export_read(struct slice text, struct arena *arena, struct export *out)
{
    uint8_t sites[MEMBERS_MAX];
    struct json *root;
    double number;

    if (json_read(arena, text, &root) ||
        !slice_is(json_member_text(root, "format"), "quorate-cluster-export"))
        return "this is not the complete output of quorate cluster export";
    if (!number_read(json_member(root, "version"), &number) || number != 1)
        return "a later release wrote this file: use its quorate-sim";
    if (!topology_read(root, out))
        return "\"topology\" is missing or corrupt";
    if (!partners_read(json_member(root, "partners"), out->topology))
        return "\"partners\" is not a limit that this topology can have";
    if (!sites_list(out, sites))
        return "the cluster has more than 64 zones";
    if (!members_read(json_member(root, "members"), sites, out))
        return "\"members\" needs a rate and the round-trip times for each member of the topology";
    if (!shards_read(json_member(root, "shard_rates"), arena, out))
        return "\"shard_rates\" needs two rates, from 0 to 1e12, for each shard of the topology";
    if (!keys_read(json_member(root, "hot_keys"), arena, out))
        return "\"hot_keys\" needs a hash and two rates for each key";
    if (!candidates_read(json_member(root, "candidates"), arena, &out->steps))
        return "\"candidates\" needs an id, a name, labels and a weight for each node";
    if (!number_read(json_member(root, "requests"), &number))
        return "\"requests\" is not a count";
    if (out->total.reads + out->total.writes == 0)
        return "the cluster had no requests: export it while it serves its usual load";
    out->requests = (uint64_t)number;
    out->steps.text = json_member_text(root, "staged");
    return NULL;
}
