// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/result.h"

#include "base/check.h"
#include "base/err.h"
#include "client/quorate_changes.h"
#include "node/data/status.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

// The public numbers are those of base/err.h.
static_assert((int)QUORATE_INVALID == ERR_INVALID, "errors");
static_assert((int)QUORATE_TIMEOUT == ERR_TIMEOUT, "errors");
static_assert((int)QUORATE_CONFLICT == ERR_CONFLICT, "errors");
static_assert((int)QUORATE_CONNECT == ERR_CONNECT, "errors");
static_assert((int)QUORATE_CLOSED == ERR_CLOSED, "errors");
static_assert((int)QUORATE_INTERNAL == ERR_INTERNAL, "errors");
// The same for levels and bucket properties.
static_assert((int)QUORATE_LEVEL_ONE == LEVEL_ONE && (int)QUORATE_LEVEL_QUORUM == LEVEL_QUORUM &&
                  (int)QUORATE_LEVEL_ALL == LEVEL_ALL && (int)QUORATE_LEVEL_LOCAL == LEVEL_LOCAL &&
                  (int)QUORATE_LEVEL_EACH == LEVEL_EACH,
              "levels");
static_assert((int)QUORATE_BUCKET_LWW == BUCKET_SET_CONFLICT &&
                  (int)QUORATE_BUCKET_R == BUCKET_SET_R && (int)QUORATE_BUCKET_W == BUCKET_SET_W &&
                  (int)QUORATE_BUCKET_PR == BUCKET_SET_PR &&
                  (int)QUORATE_BUCKET_PW == BUCKET_SET_PW &&
                  (int)QUORATE_BUCKET_TTL == BUCKET_SET_TTL &&
                  (int)QUORATE_BUCKET_STRICT == BUCKET_SET_STRICT,
              "bucket properties");
static_assert((int)QUORATE_BLIND_SIBLINGS == (int)BLIND_SIBLINGS &&
                  (int)QUORATE_BLIND_OVERWRITE == (int)BLIND_OVERWRITE,
              "blind writes");
static_assert((int)QUORATE_GAP == ERR_GAP && (int)QUORATE_EVENT_MARK == FEED_MARK &&
                  (int)QUORATE_EVENT_ZSET == FEED_ZSET,
              "the change feed");

const char *quorate_err_name(int err)
{
    return err_code(err);
}

const char *quorate_err_text(int err)
{
    return err_text(err);
}

const char *quorate_version(void)
{
    return QUORATE_VERSION;
}

void result_box_reset(struct result_box *box)
{
    box->result = (struct quorate_result){.message = "", .address = ""};
    wire_decoder_reset(&box->decoder);
    arena_reset(&box->arena);
    box->arena.starts_small = box->decoder.arena.starts_small = true; // a batch has a box per key
    if (!box->arena.chunk) {
        box->arena.next = box->room;
        box->arena.left = sizeof box->room;
    }
}

struct result_box *result_box_new(void)
{
    struct result_box *box = memory_grow(NULL, sizeof *box);

    result_box_reset(memset(box, 0, offsetof(struct result_box, room)));
    return box;
}

struct slice result_keep(struct result_box *box, struct slice frame)
{
    if (frame.size < box->arena.left)
        return arena_copy(&box->arena, frame);
    box->frame = memory_grow(box->frame, frame.size);
    return slice_of(memcpy(box->frame, frame.data, frame.size), frame.size);
}

void result_box_done(struct result_box *box)
{
    wire_decoder_done(&box->decoder);
    arena_done(&box->arena);
    free(box->frame);
    box->frame = NULL;
}

void quorate_result_free(struct quorate_result *result)
{
    struct result_box *box = (struct result_box *)result;

    if (!box)
        return;
    result_box_done(box);
    free(box);
}

int result_hand_over(struct quorate_result *result, struct quorate_result **out)
{
    int err = result->err;

    if (out)
        *out = result;
    else
        quorate_result_free(result);
    return err;
}

int result_answer(int err, const char *message, struct quorate_result **out)
{
    struct result_box *box = result_box_new();

    box->result.err = err;
    box->result.message = message;
    return result_hand_over(&box->result, out);
}

int quorate_result_value(const struct quorate_result *result, struct quorate_bytes *out)
{
    if (result->err)
        return result->err;
    if (!result->found || result->value_count == 0)
        return QUORATE_NOT_FOUND;
    if (result->value_count > 1)
        return QUORATE_CONFLICT;
    *out = result->values[0].value;
    return 0;
}

int level_of_public(int level)
{
    if (level == QUORATE_LEVEL_DEFAULT)
        return LEVEL_DEFAULT;
    return level == QUORATE_LEVEL_NONE ? 0 : level;
}

static int level_to_public(int level)
{
    if (level == LEVEL_DEFAULT)
        return QUORATE_LEVEL_DEFAULT;
    return level == 0 ? QUORATE_LEVEL_NONE : level;
}

const char *result_text(struct result_box *box, struct slice text)
{
    char *copy = arena_alloc(&box->arena, text.size + 1);

    if (text.size > 0)
        memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    return copy;
}

static struct quorate_dot public_dot(struct dot dot)
{
    return (struct quorate_dot){dot.actor, dot.counter};
}

static const struct quorate_value *public_values(struct result_box *box,
                                                 const struct version *versions, uint32_t count)
{
    struct quorate_value *values = arena_new(&box->arena, count * sizeof *values);

    for (uint32_t i = 0; i < count; i++) {
        values[i].value = bytes_of_slice(versions[i].value);
        values[i].dot = public_dot(versions[i].dot);
        values[i].stamp = versions[i].stamp;
        values[i].stamp_ms = versions[i].stamp >> 16;
        values[i].expires_ms = versions[i].expires_ms;
    }
    return values;
}

static void fill_replica(struct result_box *box, const struct explain_replica *from,
                         struct quorate_replica *out)
{
    struct quorate_dot *dots = arena_new(&box->arena, from->dot_count * sizeof *dots);

    for (uint32_t i = 0; i < from->dot_count; i++)
        dots[i] = public_dot(from->dots[i]);
    *out = (struct quorate_replica){.node = result_text(box, from->node),
                                    .role = result_text(box, from->role),
                                    .asked = from->asked,
                                    .repaired = from->repaired,
                                    .answered_us = from->answered_us,
                                    .dots = dots,
                                    .dot_count = from->dot_count,
                                    .outcome = result_text(box, from->outcome)};
}

static void fill_explain(struct result_box *box, const struct explain *from)
{
    struct quorate_explain *explain = arena_new(&box->arena, sizeof *explain);
    struct quorate_replica *replicas;
    const char **trace;

    replicas = arena_new(&box->arena, from->replica_count * sizeof *replicas);
    for (uint32_t i = 0; i < from->replica_count; i++)
        fill_replica(box, &from->replicas[i], &replicas[i]);
    trace = arena_new(&box->arena, from->trace_count * sizeof *trace);
    for (uint32_t i = 0; i < from->trace_count; i++)
        trace[i] = result_text(box, from->trace[i]);
    *explain = (struct quorate_explain){.shard = from->shard,
                                        .epoch = from->epoch,
                                        .coordinator = result_text(box, from->coordinator),
                                        .replicas = replicas,
                                        .replica_count = from->replica_count,
                                        .trace = trace,
                                        .trace_count = from->trace_count};
    box->result.explain = explain;
}

static void fill_items(struct result_box *box, const struct reply *reply)
{
    struct quorate_item *items = arena_new(&box->arena, reply->scan.item_count * sizeof *items);

    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        const struct scan_item *from = &reply->scan.items[i];

        items[i].key.bucket = bytes_of_slice(from->bucket);
        items[i].key.key = bytes_of_slice(from->key);
        items[i].values = public_values(box, from->versions, from->version_count);
        items[i].value_count = from->version_count;
        items[i].context = bytes_of_slice(from->token);
    }
    box->result.items = items;
    box->result.item_count = reply->scan.item_count;
    box->result.more = reply->more;
    box->result.after = bytes_of_slice(reply->after);
}

static void fill_fields(struct result_box *box, const struct reply *reply)
{
    struct quorate_field *fields = arena_new(&box->arena, reply->scan.item_count * sizeof *fields);

    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        const struct scan_item *from = &reply->scan.items[i];

        fields[i] = (struct quorate_field){.name = bytes_of_slice(from->key),
                                           .value = bytes_of_slice(from->versions[0].value),
                                           .expires_ms = from->versions[0].expires_ms};
    }
    box->result.fields = fields;
    box->result.field_count = reply->scan.item_count;
    box->result.more = reply->more;
    box->result.after = bytes_of_slice(reply->after);
}

static void fill_changes(struct result_box *box, const struct reply *reply)
{
    struct quorate_event *events = arena_new(&box->arena, reply->feed.count * sizeof *events);
    struct quorate_changes *changes = arena_new(&box->arena, sizeof *changes);

    for (uint32_t i = 0; i < reply->feed.count; i++) {
        const struct feed_event *from = &reply->feed.events[i];

        events[i] = (struct quorate_event){
            .kind = (enum quorate_event_kind)from->kind,
            .item = {.key = {bytes_of_slice(from->bucket), bytes_of_slice(from->key)},
                     .values = public_values(box, from->versions, from->version_count),
                     .value_count = from->version_count,
                     .context = bytes_of_slice(from->token)},
            .type = (enum quorate_event_type)from->type,
            .field = bytes_of_slice(from->field),
            .hash = from->hash,
            .first = from->first,
            .last = from->last,
            .reason = from->kind == FEED_RESET ? feed_reason_names[from->reason] : NULL,
            .time_ms = from->time_ms,
            .later = from->later_count ? public_values(box, from->later, from->later_count) : NULL,
            .later_count = from->later_count};
    }
    *changes = (struct quorate_changes){.events = events,
                                        .event_count = reply->feed.count,
                                        .cursor = bytes_of_slice(reply->after),
                                        .more = reply->more,
                                        .time_ms = reply->feed.time_ms};
    box->result.changes = changes;
}

static void fill_replicas(struct result_box *box, const struct reply *reply)
{
    struct quorate_copy *replicas =
        arena_new(&box->arena, reply->replicas.count * sizeof *replicas);

    for (uint32_t i = 0; i < reply->replicas.count; i++) {
        const struct replica_view *from = &reply->replicas.items[i];
        struct buffer clock = {0};

        clock_encode(&from->clock, &clock);
        replicas[i] = (struct quorate_copy){
            .shard = from->shard,
            .owner = from->owner,
            .complete = from->complete,
            .keys = from->keys,
            .bytes = from->bytes,
            .digest = from->digest,
            .dots = clock_size(&from->clock),
            .dots_logged = from->dots,
            .unknown = from->unknown,
            .clock = bytes_of_slice(arena_copy(&box->arena, buffer_slice(&clock)))};
        buffer_done(&clock);
    }
    box->result.copies = replicas;
    box->result.copy_count = reply->replicas.count;
    box->result.more = reply->more;
}

static void fill_held(struct result_box *box, const struct reply *reply)
{
    struct quorate_held *held = arena_new(&box->arena, reply->keys.count * sizeof *held);

    for (uint32_t i = 0; i < reply->keys.count; i++) {
        const struct held_key *from = &reply->keys.items[i];
        struct quorate_dot *dots = arena_new(&box->arena, from->dot_count * sizeof *dots);

        for (uint32_t k = 0; k < from->dot_count; k++)
            dots[k] = public_dot(from->dots[k]);
        held[i] = (struct quorate_held){
            .hash = bytes_of_slice(from->tree_key),
            .key = {.bucket = bytes_of_slice(from->bucket), .key = bytes_of_slice(from->key)},
            .dots = dots,
            .dot_count = from->dot_count};
    }
    box->result.held = held;
    box->result.held_count = reply->keys.count;
    box->result.more = reply->more;
    box->result.after = bytes_of_slice(reply->after);
}

struct quorate_bucket result_bucket_of(const struct bucket_properties *from)
{
    return (struct quorate_bucket){.lww = from->conflict == CONFLICT_LWW,
                                   .r = level_to_public(from->r),
                                   .w = level_to_public(from->w),
                                   .pr = level_to_public(from->pr),
                                   .pw = level_to_public(from->pw),
                                   .ttl_ms = from->ttl_ms,
                                   .strict = from->strict};
}

static void fill_bucket(struct result_box *box, const struct reply *reply)
{
    struct quorate_bucket *bucket = arena_new(&box->arena, sizeof *bucket);

    *bucket = result_bucket_of(&reply->rules.properties);
    box->result.bucket = bucket;
    box->result.quota = (struct quorate_quota){reply->rules.properties.quota.max_rate,
                                               reply->rules.properties.quota.max_bytes};
    box->result.source = properties_source_names[reply->rules.source];
}

static void fill_member(struct result_box *box, const struct member_view *from,
                        struct quorate_member *out)
{
    const struct member *member = &from->member;

    *out = (struct quorate_member){
        .id = member->id,
        .name = result_text(box, slice_of_text(member->name)),
        .zone = result_text(box, slice_of_text(member->zone)),
        .host = result_text(box, slice_of_text(member->host)),
        .client_address = result_text(box, slice_of_text(member->client_address)),
        .peer_address = result_text(box, slice_of_text(member->peer_address)),
        .state = member_state_name(from->state),
        .weight = member->weight,
        .shards = from->shards,
        .linked = from->linked,
        .owner = from->owner,
        .epoch = from->epoch};
}

static void fill_topology(struct result_box *box, const struct reply *reply)
{
    struct quorate_topology *topology = arena_new(&box->arena, sizeof *topology);
    const char **regions = arena_new(&box->arena, reply->cluster.member_count * sizeof *regions);
    struct quorate_member *members;

    members = arena_new(&box->arena, reply->cluster.member_count * sizeof *members);
    for (uint32_t i = 0; i < reply->cluster.member_count; i++) {
        fill_member(box, &reply->cluster.members[i], &members[i]);
        regions[i] = result_text(box, slice_of_text(reply->cluster.members[i].member.region));
    }
    topology->member_regions = regions;
    if (reply->cluster.topology) {
        topology->epoch = reply->cluster.topology->epoch;
        topology->cluster = reply->cluster.topology->cluster;
        topology->shards =
            reply->cluster.topology->epoch ? topology_first_shards(reply->cluster.topology) : 0;
        topology->replicas = reply->cluster.topology->replicas;
    }
    topology->members = members;
    topology->member_count = reply->cluster.member_count;
    topology->shared_hosts = reply->cluster.shared_hosts;
    topology->record = result_record(box, reply->cluster.topology);
    box->result.topology = topology;
}

static void fill_plan(struct result_box *box, const struct reply *reply)
{
    struct quorate_plan *plan = arena_new(&box->arena, sizeof *plan);

    plan->steps = result_text(box, reply->cluster.steps);
    plan->record = result_record(box, reply->cluster.topology);
    plan->shared_hosts = reply->cluster.shared_hosts;
    box->result.plan = plan;
}

static void fill_status(struct result_box *box, const struct status *from)
{
    struct quorate_status *status = arena_new(&box->arena, sizeof *status);

#define COPY_ID(name)   status->name = from->name
#define COPY_ERR        COPY_ID
#define COPY_U32        COPY_ID
#define COPY_U64        COPY_ID
#define COPY_TOTAL      COPY_ID
#define COPY_TEXT(name) status->name = result_text(box, from->name)
#define COPY_WORD(name)                                                                            \
    snprintf(status->name, sizeof status->name, "%s", result_text(box, from->name))
#define X(name, type, unit, json, text) COPY_##type(name);
    STATUS_MAP(X)
#undef X
    box->result.status = status;
}

static void fill_compaction(struct result_box *box, const struct compaction *from)
{
    struct quorate_compaction *compaction = arena_new(&box->arena, sizeof *compaction);

    *compaction = (struct quorate_compaction){.state = (enum quorate_compaction_state)from->state,
                                              .err = from->err,
                                              .message = result_text(box, from->text),
                                              .bytes_before = from->bytes_before,
                                              .bytes_after = from->bytes_after,
                                              .elapsed_ms = from->elapsed_ms};
    box->result.compaction = compaction;
}

static void fill_kv(struct result_box *box, const struct kv_result *kv)
{
    struct quorate_result *result = &box->result;

    result->found = kv->found;
    result->values = public_values(box, kv->versions, kv->version_count);
    result->value_count = kv->version_count;
    result->context = bytes_of_slice(kv->token);
    result->dot = public_dot(kv->dot);
    result->replies = kv->replies;
    result->acks = kv->acks;
    result->r = kv->r;
    result->w = kv->w;
    result->unanimous = kv->unanimous;
    result->expires_ms = kv->expires_ms;
    result->replaced = kv->replaced;
    result->number = kv->number;
    if (kv->has_explain)
        fill_explain(box, &kv->explain);
}

void result_fill(struct result_box *box, const struct reply *reply)
{
    box->result.err = reply->err;
    box->result.fallbacks = (uint32_t)reply->fallbacks;
    box->result.fallback_only = reply->fallback_only;
    fill_kv(box, reply_kv(reply));
    if (reply->err)
        return;
    if (!method_has_key(reply->method))
        box->keys = *reply;
    switch (reply->method) {
    case METHOD_SCAN:
        fill_items(box, reply);
        break;
    case METHOD_CHANGES:
        fill_changes(box, reply);
        break;
    case METHOD_GROUP:
        fill_fields(box, reply);
        break;
    case METHOD_BUCKET_SET:
    case METHOD_BUCKET_SHOW:
        fill_bucket(box, reply);
        break;
    case METHOD_TOPOLOGY:
    case METHOD_CLUSTER_INIT:
        fill_topology(box, reply);
        break;
    case METHOD_PLAN:
        fill_plan(box, reply);
        box->keys = *reply;
        break;
    case METHOD_REPLICAS:
        fill_replicas(box, reply);
        break;
    case METHOD_HELD:
        fill_held(box, reply);
        break;
    case METHOD_COMPACT:
        fill_compaction(box, &reply->compaction);
        break;
    case METHOD_ACCESS:
        box->result.access = result_access(box, reply);
        box->result.acks = reply->access.acks;
        box->result.w = reply->access.members;
        break;
    case METHOD_STATUS:
    case METHOD_PING:
        fill_status(box, reply->status);
        break;
    default:
        break;
    }
}
