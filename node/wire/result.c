// SPDX-License-Identifier: Apache-2.0
// docs/reference/protocol.md describes each of these maps.
#include "node/wire/result.h"
#include "node/data/region.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/status.h"
#include "node/wire/shape.h"

enum { VIEWS_MAX = 4 * MEMBERS_MAX };

#define RESULT(type, family, name) FIELD_AS(#name, type, reply, family.name)

static const struct field dot_fields[] = {{"", 0, FIELD_DOT, 0, 0, 0, NULL}};
static const struct shape dots = SHAPE(dot_fields, dot);

static const struct field text_fields[] = {{"", 0, FIELD_TEXT, 0, 0, 0, NULL}};
static const struct shape texts = SHAPE(text_fields, slice);

// ---- objects ------------------------------------------------------------------------------------

static const struct field version_fields[] = {
    FIELD(BIN, version, value),       FIELD(DOT, version, dot),
    FIELD(ID, version, stamp),        FIELD_AS("stamp_ms", STAMP_MS, version, stamp),
    FIELD(TIME, version, expires_ms),
};
static const struct shape versions = SHAPE(version_fields, version);

static const struct field explain_replica_fields[] = {
    FIELD(TEXT, explain_replica, node),
    FIELD(TEXT, explain_replica, role),
    FIELD(BOOL, explain_replica, asked),
    FIELD(ANSWERED, explain_replica, answered_us),
    FIELD_ITEMS("dots", LIST, explain_replica, dots, dot_count, &dots, UINT32_MAX),
    FIELD(TEXT, explain_replica, outcome),
    FIELD(BOOL, explain_replica, repaired),
};
static const struct shape explain_replicas = SHAPE(explain_replica_fields, explain_replica);

static const struct field explain_fields[] = {
    FIELD(U32, explain, shard),
    FIELD(U64, explain, epoch),
    FIELD(TEXT, explain, coordinator),
    FIELD_ITEMS("replicas", LIST, explain, replicas, replica_count, &explain_replicas, MEMBERS_MAX),
    FIELD_ITEMS("trace", LIST, explain, trace, trace_count, &texts, UINT32_MAX),
};
static const struct shape explain = SHAPE(explain_fields, explain);

static const struct field get_fields[] = {
    RESULT(BOOL, kv, found),
    FIELD_ITEMS("values", LIST, reply, kv.versions, kv.version_count, &versions,
                OBJECT_VERSIONS_MAX),
    FIELD_AS("context", TOKEN, reply, kv.token),
    RESULT(U32, kv, replies),
    RESULT(U32, kv, r),
    RESULT(BOOL, kv, unanimous),
    FIELD(TRUE, reply, fallback_only),
    FIELD(NAME, reply, region),
    FIELD(SOME, reply, fallbacks),
    FIELD(SOME, reply, epoch),
    FIELD_ITEMS("explain", MAYBE, reply, kv.explain, kv.has_explain, &explain, 0),
};

static const struct field put_fields[] = {
    RESULT(DOT, kv, dot),
    FIELD_AS("context", TOKEN, reply, kv.token),
    RESULT(U32, kv, acks),
    RESULT(U32, kv, w),
    RESULT(TRUE, kv, replaced),
    FIELD(SOME, reply, fallbacks),
    FIELD(SOME, reply, epoch),
    FIELD_ITEMS("explain", MAYBE, reply, kv.explain, kv.has_explain, &explain, 0),
};

static const struct field add_fields[] = {
    RESULT(I64, kv, number),
    RESULT(DOT, kv, dot),
    FIELD_AS("context", TOKEN, reply, kv.token),
    RESULT(U32, kv, acks),
    RESULT(U32, kv, w),
    FIELD(SOME, reply, fallbacks),
    FIELD(SOME, reply, epoch),
    FIELD_ITEMS("explain", MAYBE, reply, kv.explain, kv.has_explain, &explain, 0),
};

static const struct field expire_fields[] = {
    RESULT(BOOL, kv, found),
    RESULT(DOT, kv, dot),
    FIELD_AS("context", TOKEN, reply, kv.token),
    RESULT(U32, kv, acks),
    RESULT(U32, kv, w),
    RESULT(TIME, kv, expires_ms),
    FIELD(SOME, reply, fallbacks),
    FIELD(SOME, reply, epoch),
    FIELD_ITEMS("explain", MAYBE, reply, kv.explain, kv.has_explain, &explain, 0),
};

static const struct field scan_item_fields[] = {
    FIELD(BIN, scan_item, bucket),
    FIELD(BIN, scan_item, key),
    FIELD_ITEMS("values", LIST, scan_item, versions, version_count, &versions, OBJECT_VERSIONS_MAX),
    FIELD_AS("context", TOKEN, scan_item, token),
};
static const struct shape scan_items = SHAPE(scan_item_fields, scan_item);

static const struct field scan_fields[] = {
    FIELD_ITEMS("items", LIST, reply, scan.items, scan.item_count, &scan_items, SCAN_ITEMS_MAX),
    FIELD(BOOL, reply, more),
    FIELD(BIN, reply, after),
};

static const struct field count_fields[] = {{"", 0, FIELD_I64, 0, 0, 0, NULL}};
static const struct shape counts = SHAPE(count_fields, reply);

static const struct field group_fields[] = {
    FIELD_ITEMS("items", LIST, reply, scan.items, scan.item_count, &scan_items, SCAN_ITEMS_MAX),
    FIELD(BOOL, reply, more),
    FIELD(BIN, reply, after),
    FIELD(TRUE, reply, fallback_only),
    FIELD(NAME, reply, region),
    FIELD(SOME, reply, fallbacks),
    FIELD(SOME, reply, epoch),
    FIELD_ITEMS("count", MAYBE, reply, scan.count, scan.has_count, &counts, 0),
};

// ---- the change feed ----------------------------------------------------------------------------

static const struct field event_fields[] = {
    FIELD_WORDS("event", ENUM, feed_event, kind, feed_event_names),
    FIELD(BIN, feed_event, bucket),
    FIELD(BIN, feed_event, key),
    FIELD_WORDS("type", STATE, feed_event, type, feed_type_names),
    FIELD(BIN, feed_event, field),
    FIELD(U32, feed_event, hash),
    FIELD_ITEMS("values", LIST, feed_event, versions, version_count, &versions,
                OBJECT_VERSIONS_MAX),
    FIELD_AS("context", TOKEN, feed_event, token),
    FIELD(U32, feed_event, first),
    FIELD(U32, feed_event, last),
    FIELD_WORDS("reason", STATE, feed_event, reason, feed_reason_names),
    FIELD(U64, feed_event, time_ms),
    FIELD_ITEMS("later", LIST, feed_event, later, later_count, &versions, OBJECT_VERSIONS_MAX),
};
static const struct shape events = SHAPE(event_fields, feed_event);

static const struct field changes_fields[] = {
    FIELD_ITEMS("events", LIST, reply, feed.events, feed.count, &events, FEED_EVENTS_MAX),
    FIELD_AS("cursor", BIN, reply, after),
    FIELD(BOOL, reply, more),
    FIELD_AS("time_ms", U64, reply, feed.time_ms),
    FIELD_AS("handle", BIN, reply, feed.handle),
};

// The rows of event_fields that an event has, as bits.
static uint32_t event_rows(const struct feed_event *event)
{
    enum { KEY = 0x27, TYPE = 0x18, VALUES = 0xc0, RANGE = 0x301, REASON = 0x400, MARK = 0x801 };
    enum { LATER = 0x1000 };
    static const uint32_t rows[] = {[FEED_PUT] = KEY | VALUES,
                                    [FEED_DELETE] = KEY,
                                    [FEED_RESET] = RANGE | REASON,
                                    [FEED_SWEEP] = RANGE,
                                    [FEED_MARK] = MARK};

    return rows[event->kind] | (event->type == FEED_PLAIN ? 0 : TYPE) |
           (event->later_count ? LATER : 0);
}

static void changes_write(const struct reply *reply, struct buffer *out)
{
    const struct shape others = {changes_fields + 1, reply->feed.handle.size ? 4 : 3,
                                 sizeof *reply};

    pack_map(out, 1 + others.count);
    write_name(out, "events");
    pack_array(out, reply->feed.count);
    for (uint32_t i = 0; i < reply->feed.count; i++) {
        uint32_t rows = event_rows(&reply->feed.events[i]);

        pack_map(out, (uint32_t)__builtin_popcount(rows));
        for (; rows; rows &= rows - 1)
            shape_write_fields(&(struct shape){&event_fields[__builtin_ctz(rows)], 1, 0},
                               &reply->feed.events[i], out);
    }
    shape_write_fields(&others, reply, out);
}

// ---- replicas -----------------------------------------------------------------------------------

static const struct field replica_fields[] = {
    FIELD(U32, replica_view, shard),     FIELD(BOOL, replica_view, owner),
    FIELD(BOOL, replica_view, complete), FIELD(U64, replica_view, keys),
    FIELD(U64, replica_view, bytes),     FIELD(ID, replica_view, digest),
    FIELD(U64, replica_view, dots),      FIELD(U64, replica_view, unknown),
    FIELD(CLOCK, replica_view, clock),
};
static const struct shape replicas = SHAPE(replica_fields, replica_view);

static const struct field replicas_fields[] = {
    FIELD_ITEMS("replicas", LIST, reply, replicas.items, replicas.count, &replicas, SCAN_ITEMS_MAX),
    FIELD(BOOL, reply, more),
};

static const struct field held_key_fields[] = {
    FIELD_AS("hash", HASH, held_key, tree_key),
    FIELD(BIN, held_key, bucket),
    FIELD(BIN, held_key, key),
    FIELD_ITEMS("dots", LIST, held_key, dots, dot_count, &dots, UINT32_MAX),
};
static const struct shape held_keys = SHAPE(held_key_fields, held_key);

static const struct field held_fields[] = {
    FIELD_ITEMS("keys", LIST, reply, keys.items, keys.count, &held_keys, SCAN_ITEMS_MAX),
    FIELD(BOOL, reply, more),
    FIELD(BIN, reply, after),
    FIELD_AS("intact_epoch", SOME, reply, keys.epoch),
};

static const struct field name_fields[] = {
    FIELD(BIN, held_key, key),
    FIELD_ITEMS("dots", LIST, held_key, dots, dot_count, &dots, UINT32_MAX),
};
static const struct shape names = SHAPE(name_fields, held_key);

static const struct field number_fields[] = {{"", 0, FIELD_U32, 0, UINT32_MAX, 0, NULL}};
static const struct shape numbers = {number_fields, 1, sizeof(uint32_t)};

static const struct field keys_fields[] = {
    FIELD_ITEMS("keys", LIST, reply, keys.items, keys.count, &names, SCAN_ITEMS_MAX),
    RESULT(BOOL, keys, ordered),
    FIELD(BOOL, reply, more),
    FIELD(BIN, reply, after),
    RESULT(U64, keys, epoch),
    FIELD_ITEMS("lacking", LIST, reply, keys.lacking, keys.lacking_count, &numbers, SHARDS_MAX),
};

// ---- buckets, status, compaction ----------------------------------------------------------------

static const struct field size_fields[] = {
    FIELD(BIN, bucket_size, bucket), FIELD(U64, bucket_size, keys),
    FIELD(U64, bucket_size, groups), FIELD(U64, bucket_size, expiring),
    FIELD(U64, bucket_size, ttl_s),  FIELD(U64, bucket_size, bytes),
};
static const struct shape sizes = SHAPE(size_fields, bucket_size);

static const struct field sizes_fields[] = {
    FIELD_ITEMS("buckets", LIST, reply, sizes.items, sizes.count, &sizes, SCAN_ITEMS_MAX),
    FIELD(BOOL, reply, more),
    FIELD_AS("estimate", BOOL, reply, sizes.is_estimate),
    RESULT(U64, sizes, age_ms),
    RESULT(U32, sizes, share),
};

#define PROPERTY(name, type) FIELD_AS(#name, type, reply, rules.properties.name)

static const struct field properties_fields[] = {
    FIELD_WORDS("conflict", ENUM, reply, rules.properties.conflict, conflict_names),
    PROPERTY(r, LEVEL),
    PROPERTY(w, LEVEL),
    PROPERTY(pr, LEVEL),
    PROPERTY(pw, LEVEL),
    PROPERTY(ttl_ms, U64),
    PROPERTY(strict, BOOL),
    FIELD_WORDS("source", STATE, reply, rules.source, properties_source_names),
    FIELD_AS("max_rate", SOME, reply, rules.properties.quota.max_rate),
    FIELD_AS("max_bytes", SOME, reply, rules.properties.quota.max_bytes),
};

static const struct field status_fields[] = {
#define X(name, type, unit, json, text) FIELD(type, status, name),
    STATUS_MAP(X)
#undef X
};

static const struct field compaction_fields[] = {
    FIELD_WORDS("state", ENUM, reply, compaction.state, compaction_names),
    FIELD_AS("error", ERR, reply, compaction.err),
    FIELD_AS("text", TEXT, reply, compaction.text),
    FIELD_AS("bytes_before", U64, reply, compaction.bytes_before),
    FIELD_AS("bytes_after", U64, reply, compaction.bytes_after),
    FIELD_AS("elapsed_ms", U64, reply, compaction.elapsed_ms),
};

// ---- top, slow ----------------------------------------------------------------------------------

#define HOT_NAME(name, type, index) FIELD_AS(name, type, hot_item, names[index])
#define HOT_COUNTS                  FIELD(U64, hot_item, reads), FIELD(U64, hot_item, writes)
#define HOT_LIST(name, kind)                                                                       \
    FIELD_ITEMS(name, LIST, reply, load.items[kind], load.counts[kind], &hot[kind], HOT_ITEMS_MAX)

static const struct field hot_key_fields[] = {HOT_NAME("bucket", BIN, 0), HOT_NAME("key", BIN, 1),
                                              FIELD(U32, hot_item, shard), HOT_COUNTS};
static const struct field hot_bucket_fields[] = {HOT_NAME("bucket", BIN, 0), HOT_COUNTS};
static const struct field hot_client_fields[] = {
    HOT_NAME("api", TEXT, 0), HOT_NAME("host", TEXT, 1), HOT_NAME("user", BIN, 2), HOT_COUNTS};
static const struct shape hot[HOT_KINDS] = {SHAPE(hot_key_fields, hot_item),
                                            SHAPE(hot_bucket_fields, hot_item),
                                            SHAPE(hot_client_fields, hot_item)};

static const struct field point_fields[] = {
    FIELD(U64, history_point, requests_per_s),
    FIELD(U64, history_point, get_p99_us),
    FIELD(U64, history_point, put_p99_us),
    FIELD(U64, history_point, repair_owed),
};
static const struct shape points = SHAPE(point_fields, history_point);

static const struct field top_fields[] = {
    FIELD_AS("window_ms", U64, reply, load.window_ms),
    FIELD_AS("disk_free_bytes", U64, reply, load.disk_free_bytes),
    HOT_LIST("keys", HOT_KEYS),
    HOT_LIST("buckets", HOT_BUCKETS),
    HOT_LIST("clients", HOT_CLIENTS),
    FIELD_AS("shards", BIN, reply, load.shards),
    FIELD_ITEMS("history", LIST, reply, load.history, load.history_count, &points, HISTORY_POINTS),
};

static const struct field slow_request_fields[] = {
    FIELD(U64, slow_request, id),
    FIELD(U64, slow_request, at_ms),
    FIELD(TEXT, slow_request, method),
    FIELD_AS("error", ERR, slow_request, err),
    FIELD(BIN, slow_request, bucket),
    FIELD(BIN, slow_request, key),
    FIELD(TEXT, slow_request, api),
    FIELD(TEXT, slow_request, host),
    FIELD(U32, slow_request, port),
    FIELD(BIN, slow_request, user),
    FIELD(TEXT, slow_request, forwarded_by),
    FIELD(ID, slow_request, forward_id),
    FIELD(U64, slow_request, total_us),
    FIELD(U64, slow_request, queue_us),
    FIELD(U64, slow_request, disk_us),
    FIELD(TEXT, slow_request, replica),
    FIELD(U64, slow_request, replica_us),
    FIELD(BOOL, slow_request, replica_answered),
};
static const struct shape slow_requests = SHAPE(slow_request_fields, slow_request);

static const struct field slow_fields[] = {
    FIELD_AS("threshold_us", U64, reply, slow.threshold_us),
    FIELD_AS("total", U64, reply, slow.total),
    FIELD_ITEMS("requests", LIST, reply, slow.requests, slow.count, &slow_requests,
                SLOW_REQUESTS_MAX),
};

// ---- access -------------------------------------------------------------------------------------

static const struct field access_row_fields[] = {
    FIELD(BIN, access_row, user),   FIELD_AS("password", BOOL, access_row, has_password),
    FIELD(BIN, access_row, bucket), FIELD(BIN, access_row, prefix),
    FIELD(U32, access_row, rights), FIELD(BIN, access_row, hash_cost),
};
static const struct shape access_rows = SHAPE(access_row_fields, access_row);

static const struct field access_key_fields[] = {FIELD(BIN, access_key, id),
                                                 FIELD(BIN, access_key, user)};
static const struct shape access_keys = SHAPE(access_key_fields, access_key);

static const struct field access_export_fields[] = {FIELD(BIN, access_export, list)};
static const struct shape access_export = SHAPE(access_export_fields, access_export);

static const struct field login_fields[] = {FIELD_AS("access", BOOL, reply, login.is_required)};

static const struct field access_fields[] = {
    FIELD_AS("on", BOOL, reply, access.is_on),
    FIELD_ITEMS("users", LIST, reply, access.rows, access.row_count, &access_rows, UINT32_MAX),
    FIELD_ITEMS("keys", LIST, reply, access.keys, access.key_count, &access_keys, UINT32_MAX),
    RESULT(U32, access, acks),
    RESULT(U32, access, members),
    FIELD_WORDS("contexts", STATE, reply, access.seals, access_seals_names),
    FIELD_AS("digest", SOME, reply, access.digest),
    FIELD_ITEMS("export", MAYBE, reply, access.export, access.has_export, &access_export, 0),
};

// ---- topology -----------------------------------------------------------------------------------

#define MEMBER(type, name) FIELD_AS(#name, type, member_view, member.name)
#define MEMBER_TEXT(name)  FIELD_TEXT_OF(#name, member_view, member.name)

static const struct field member_fields[] = {
    MEMBER(ID, id),
    MEMBER_TEXT(name),
    MEMBER_TEXT(zone),
    MEMBER_TEXT(host),
    MEMBER_TEXT(client_address),
    MEMBER_TEXT(peer_address),
    MEMBER(U32, weight),
    FIELD_WORDS("state", STATE, member_view, state, member_state_names),
    FIELD(BOOL, member_view, linked),
    FIELD(BOOL, member_view, owner),
    FIELD(U32, member_view, shards),
    FIELD(U64, member_view, epoch),
    FIELD(ID, member_view, digest),
    MEMBER_TEXT(region),
};
static const struct shape members = SHAPE(member_fields, member_view);

static const struct field topology_fields[] = {
    FIELD_ITEMS("members", LIST, reply, cluster.members, cluster.member_count, &members, VIEWS_MAX),
    RESULT(U32, cluster, shared_hosts),
};

static const struct field plan_fields[] = {
    RESULT(TEXT, cluster, steps),
    RESULT(U32, cluster, shared_hosts),
};

static const struct field id_fields[] = {
    {"", 0, FIELD_ID, offsetof(struct member, id), 0, 0, NULL}};
static const struct shape ids = SHAPE(id_fields, member);

static const struct field record_fields[] = {
    FIELD(ID, topology, cluster),
    FIELD(ID, topology, seed),
    FIELD(U32, topology, shards),
    FIELD(U32, topology, replicas),
    FIELD_ITEMS("ids", LIST, topology, members, member_count, &ids, 0),
};
static const struct shape record = SHAPE(record_fields, topology);

enum { RECORD_FIELDS = sizeof record_fields / sizeof *record_fields + 4 };

// Strangers read `owners` and `ids`; our own client reads `record`, from which all the rest
// follows, and where there is one `changes`: the whole record but for `regions` and `extension`.
static void record_write(const struct topology *topology, struct buffer *out)
{
    struct buffer bytes = {0};
    struct topology first = *topology;
    size_t copies;

    first.shards = topology_first_shards(topology);
    copies = (size_t)first.shards * topology->replicas;

    write_number(out, "epoch", topology->epoch);
    write_name(out, "digest");
    write_id(out, topology_digest(topology));
    shape_write_fields(&record, &first, out);
    write_name(out, "owners");
    for (size_t i = 0; i < copies; i++)
        buffer_add_u16(&bytes, topology->owners[i]);
    write_bin(out, buffer_slice(&bytes));
    bytes.size = 0;
    write_name(out, "record");
    topology_encode_routes(topology, &bytes);
    write_bin(out, buffer_slice(&bytes));
    if (topology->epoch > 1) {
        bytes.size = 0;
        topology_encode_without_regions(topology, &bytes);
        write_name(out, "changes");
        write_bin(out, buffer_slice(&bytes));
    }
    if (topology_names_regions(topology)) {
        bytes.size = 0;
        topology_encode_regions(topology, &bytes);
        write_name(out, "regions");
        write_bin(out, buffer_slice(&bytes));
    }
    if (topology->finalized) {
        bytes.size = 0;
        topology_encode_extension(topology, &bytes);
        write_name(out, "extension");
        write_bin(out, buffer_slice(&bytes));
        write_number(out, "finalized", topology->finalized);
    }
    if (topology->partners)
        write_number(out, "partners", topology->partners);
    buffer_done(&bytes);
}

static void record_read(struct pack_fields *fields, struct wire_decoder *decoder, struct reply *out)
{
    static const struct topology none;
    uint64_t epoch = pack_field_u64(fields, "epoch", UINT64_MAX);
    struct slice routes = pack_field_raw(fields, "record", SIZE_MAX);
    struct slice whole = pack_field_raw(fields, "changes", SIZE_MAX);
    struct slice regions = pack_field_raw(fields, "regions", SIZE_MAX);
    struct slice extension = pack_field_raw(fields, "extension", SIZE_MAX);
    uint64_t finalized = pack_field_u64(fields, "finalized", UINT32_MAX);
    uint64_t partners = pack_field_u64(fields, "partners", PARTNERS_MAX);

    if (epoch && (!routes.size || decoder->topology ||
                  (whole.size ? topology_decode(whole, &decoder->topology)
                              : topology_decode_routes(routes, &decoder->topology))))
        fields->failed = true;
    else if (epoch && ((regions.size && topology_decode_regions(regions, decoder->topology)) ||
                       (extension.size && topology_decode_extension(extension, decoder->topology))))
        fields->failed = true;
    else if (epoch && extension.size && finalized > FINALIZED_0_4)
        decoder->topology->finalized =
            finalized < FINALIZED_RELEASE ? (uint32_t)finalized : FINALIZED_RELEASE;
    if (epoch && !fields->failed && decoder->topology->finalized >= FINALIZED_0_6)
        decoder->topology->partners = (uint32_t)partners;
    out->cluster.topology = decoder->topology ? decoder->topology : &none;
}

// ---- by method ----------------------------------------------------------------------------------

static const struct shape shapes[METHOD_COUNT] = {
    [METHOD_PING] = {status_fields, STATUS_PING, 0},
    [METHOD_GET] = SHAPE(get_fields, reply),
    [METHOD_PUT] = SHAPE(put_fields, reply),
    [METHOD_DELETE] = SHAPE(put_fields, reply),
    [METHOD_SCAN] = SHAPE(scan_fields, reply),
    [METHOD_GROUP] = SHAPE(group_fields, reply),
    [METHOD_ADD] = SHAPE(add_fields, reply),
    [METHOD_BUCKET_SET] = SHAPE(properties_fields, reply),
    [METHOD_BUCKET_SHOW] = SHAPE(properties_fields, reply),
    [METHOD_CLUSTER_INIT] = SHAPE(topology_fields, reply),
    [METHOD_TOPOLOGY] = SHAPE(topology_fields, reply),
    [METHOD_STATUS] = SHAPE(status_fields, status),
    [METHOD_REPLICAS] = SHAPE(replicas_fields, reply),
    [METHOD_HELD] = SHAPE(held_fields, reply),
    [METHOD_KEYS] = SHAPE(keys_fields, reply),
    [METHOD_COMPACT] = SHAPE(compaction_fields, reply),
    [METHOD_PLAN] = SHAPE(plan_fields, reply),
    [METHOD_EXPIRE] = SHAPE(expire_fields, reply),
    [METHOD_LOGIN] = SHAPE(login_fields, reply),
    [METHOD_ACCESS] = SHAPE(access_fields, reply),
    [METHOD_SIZES] = SHAPE(sizes_fields, reply),
    [METHOD_TOP] = SHAPE(top_fields, reply),
    [METHOD_SLOW] = SHAPE(slow_fields, reply),
    [METHOD_CHANGES] = SHAPE(changes_fields, reply),
};

static const struct field owners_fields[] = {
    FIELD_AS("owners_reachable", U32, reply, owners.reachable),
    FIELD_AS("owners_needed", U32, reply, owners.needed),
    FIELD(NAME, reply, region),
};
static const struct shape owners_report = SHAPE(owners_fields, reply);

// These follow the fields that a ping shares with the status.
static const struct field ping_fields[] = {
    FIELD(TRUE, reply, owners_option),
    FIELD(TRUE, reply, degraded),
};
static const struct shape ping_flags = SHAPE(ping_fields, reply);

// A write whose condition does not hold is told what is there, as by a get.
static const struct shape *shape_of(const struct reply *reply)
{
    bool writes = reply->method == METHOD_PUT || reply->method == METHOD_DELETE;

    check(reply->method < METHOD_COUNT);
    return &shapes[writes && reply->err == ERR_PRECONDITION ? METHOD_GET : reply->method];
}

void result_write(const struct reply *reply, struct buffer *out)
{
    const struct shape *shape = reply->owners.needed ? &owners_report : shape_of(reply);
    enum method_result result = method_rows[reply->method].result;

    if (result == RESULT_FEED) {
        changes_write(reply, out);
        return;
    }
    if (reply->method == METHOD_PING) {
        pack_map(out, shape_count(shape, reply->status) + shape_count(&ping_flags, reply));
        shape_write_fields(shape, reply->status, out);
        shape_write_fields(&ping_flags, reply, out);
        return;
    }
    if (result != RESULT_CLUSTER) {
        shape_write(shape, result == RESULT_STATUS ? (const void *)reply->status : reply, out);
        return;
    }
    if (reply->cluster.topology && reply->cluster.topology->epoch) {
        pack_map(out, RECORD_FIELDS + (reply->cluster.topology->epoch > 1 ? 1U : 0U) +
                          (topology_names_regions(reply->cluster.topology) ? 1U : 0U) +
                          (reply->cluster.topology->finalized ? 2U : 0U) +
                          (reply->cluster.topology->partners ? 1U : 0U) + shape->count);
        record_write(reply->cluster.topology, out);
    } else {
        pack_map(out, 1 + shape->count);
        write_number(out, "epoch", 0);
    }
    shape_write_fields(shape, reply, out);
}

void result_read(struct pack_fields *fields, struct wire_decoder *decoder, struct reply *out)
{
    void *into = out;

    if (method_rows[out->method].result == RESULT_STATUS)
        out->status = into = arena_new(&decoder->arena, sizeof *out->status);
    if (method_rows[out->method].result == RESULT_CLUSTER)
        record_read(fields, decoder, out);
    shape_read(shape_of(out), fields, &decoder->arena, into);
    if (out->method == METHOD_PING)
        shape_read(&ping_flags, fields, &decoder->arena, out);
    if (out->err == ERR_UNAVAILABLE)
        shape_read(&owners_report, fields, &decoder->arena, out);
}
