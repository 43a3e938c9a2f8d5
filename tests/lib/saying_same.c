// SPDX-License-Identifier: Apache-2.0
#include "node/data/status.h"
#include "tests/lib/saying.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SAME(member)       assert_true(a->member == b->member)
#define SAME_BYTES(member) assert_true(slice_equal(a->member, b->member))

static void same_properties(const struct bucket_properties *a, const struct bucket_properties *b)
{
    SAME(quota.max_rate);
    SAME(quota.max_bytes);
    SAME(conflict);
    SAME(r);
    SAME(w);
    SAME(pr);
    SAME(pw);
    SAME(ttl_ms);
    SAME(strict);
}

void saying_same_request(const struct request *a, const struct request *b)
{
    enum method_params params = method_rows[a->method].params;

    SAME(method);
    SAME_BYTES(bucket);
    SAME_BYTES(key);
    SAME(latest);
    SAME(r);
    SAME(w);
    SAME(pr);
    SAME(pw);
    SAME(strict);
    SAME(explain);
    SAME(timeout_ms);
    SAME(set);
    if (params == PARAMS_WRITE) {
        SAME_BYTES(write.value);
        SAME_BYTES(write.token);
        SAME(write.has_token);
        SAME(write.blind);
        SAME(write.condition);
        SAME(write.ttl_ms);
        SAME(write.expires_ms);
    } else if (params == PARAMS_LIST) {
        SAME(list.shard);
        SAME(list.shards);
        SAME(list.items_max);
        SAME_BYTES(list.after);
        SAME_BYTES(list.prefix);
        SAME_BYTES(list.behind);
        SAME(list.recount);
    } else if (params == PARAMS_INIT) {
        SAME(init.nodes);
        SAME(init.shards);
        SAME(init.replicas);
        SAME(init.partners);
        SAME_BYTES(init.regions);
    } else if (params == PARAMS_PLAN) {
        SAME(plan.action);
        SAME_BYTES(plan.steps);
    } else if (params == PARAMS_ACCESS) {
        SAME(access.action);
        SAME(access.rights);
        SAME_BYTES(access.user);
        SAME_BYTES(access.secret);
        SAME_BYTES(access.prefix);
        SAME_BYTES(access.key_id);
    } else if (params == PARAMS_LOGIN) {
        SAME_BYTES(login.user);
        SAME_BYTES(login.password);
    } else if (params == PARAMS_COMPACT) {
        SAME(compact.start);
    } else if (params == PARAMS_BUCKET_SET) {
        same_properties(&a->bucket_set.properties, &b->bucket_set.properties);
    }
}

static void same_access_row(const struct access_row *a, const struct access_row *b)
{
    SAME_BYTES(user);
    SAME(has_password);
    SAME_BYTES(bucket);
    SAME_BYTES(prefix);
    SAME(rights);
}

static void same_access_key(const struct access_key *a, const struct access_key *b)
{
    SAME_BYTES(id);
    SAME_BYTES(user);
}

static void same_dot(struct dot a, struct dot b)
{
    assert_int_equal(dot_compare(a, b), 0);
}

static void same_versions(const struct version *a, const struct version *b, uint32_t count)
{
    for (; count; count--, a++, b++) {
        same_dot(a->dot, b->dot);
        SAME(stamp);
        SAME(expires_ms);
        SAME_BYTES(value);
    }
}

static void same_replica(const struct explain_replica *a, const struct explain_replica *b)
{
    SAME_BYTES(node);
    SAME_BYTES(role);
    SAME(asked);
    SAME(repaired);
    SAME(answered_us);
    SAME(dot_count);
    for (uint32_t i = 0; i < a->dot_count; i++)
        same_dot(a->dots[i], b->dots[i]);
    SAME_BYTES(outcome);
}

static void same_explain(const struct explain *a, const struct explain *b)
{
    SAME(shard);
    SAME(epoch);
    SAME_BYTES(coordinator);
    SAME(replica_count);
    for (uint32_t i = 0; i < a->replica_count; i++)
        same_replica(&a->replicas[i], &b->replicas[i]);
    SAME(trace_count);
    for (uint32_t i = 0; i < a->trace_count; i++)
        SAME_BYTES(trace[i]);
}

static void same_items(const struct reply *left, const struct reply *right)
{
    assert_int_equal(left->scan.item_count, right->scan.item_count);
    for (uint32_t i = 0; i < left->scan.item_count; i++) {
        const struct scan_item *a = &left->scan.items[i];
        const struct scan_item *b = &right->scan.items[i];

        SAME_BYTES(bucket);
        SAME_BYTES(key);
        SAME_BYTES(token);
        SAME(version_count);
        same_versions(a->versions, b->versions, a->version_count);
    }
}

static void same_view(const struct member_view *a, const struct member_view *b)
{
    saying_same_member(&a->member, &b->member);
    SAME(state);
    SAME(linked);
    SAME(owner);
    SAME(shards);
    SAME(epoch);
    SAME(digest);
}

static void same_status(const struct status *a, const struct status *b)
{
#define SAME_ID                         SAME
#define SAME_ERR                        SAME
#define SAME_U32                        SAME
#define SAME_U64                        SAME
#define SAME_TOTAL                      SAME
#define SAME_TEXT                       SAME_BYTES
#define SAME_WORD                       SAME_BYTES
#define X(name, type, unit, json, text) SAME_##type(name);
    STATUS_MAP(X)
#undef X
}

void saying_same_reply(const struct reply *a, const struct reply *b)
{
    enum method_result result = method_rows[a->method].result;

    SAME(method);
    SAME(err);
    SAME_BYTES(text);
    SAME(epoch);
    SAME(more);
    SAME_BYTES(after);
    if (result == RESULT_KV) {
        SAME(kv.found);
        SAME(kv.version_count);
        same_versions(a->kv.versions, b->kv.versions, a->kv.version_count);
        SAME_BYTES(kv.token);
        same_dot(a->kv.dot, b->kv.dot);
        SAME(kv.replies);
        SAME(kv.acks);
        SAME(kv.r);
        SAME(kv.w);
        SAME(kv.unanimous);
        SAME(fallback_only);
        SAME(kv.expires_ms);
        SAME(kv.has_explain);
        if (a->kv.has_explain)
            same_explain(&a->kv.explain, &b->kv.explain);
    } else if (result == RESULT_SCAN) {
        same_items(a, b);
    } else if (result == RESULT_REPLICAS || result == RESULT_KEYS) {
        saying_same_held(a, b);
    } else if (result == RESULT_RULES) {
        same_properties(&a->rules.properties, &b->rules.properties);
        SAME(rules.source);
    } else if (result == RESULT_CLUSTER) {
        saying_same_topology(a->cluster.topology, b->cluster.topology);
        SAME(cluster.member_count);
        for (uint32_t i = 0; i < a->cluster.member_count; i++)
            same_view(&a->cluster.members[i], &b->cluster.members[i]);
        SAME(cluster.shared_hosts);
        SAME_BYTES(cluster.steps);
    } else if (result == RESULT_STATUS && !a->err) {
        same_status(a->status, b->status);
    } else if (result == RESULT_LOGIN) {
        SAME(login.is_required);
    } else if (result == RESULT_ACCESS) {
        SAME(access.is_on);
        SAME(access.acks);
        SAME(access.members);
        SAME(access.seals);
        SAME(access.row_count);
        for (uint32_t i = 0; i < a->access.row_count; i++)
            same_access_row(&a->access.rows[i], &b->access.rows[i]);
        SAME(access.key_count);
        for (uint32_t i = 0; i < a->access.key_count; i++)
            same_access_key(&a->access.keys[i], &b->access.keys[i]);
    } else if (result == RESULT_COMPACTION) {
        saying_same_compaction(&a->compaction, &b->compaction);
    }
}

static void same_encoded(struct buffer *a, struct buffer *b)
{
    assert_true(slice_equal(buffer_slice(a), buffer_slice(b)));
    buffer_done(a);
    buffer_done(b);
}

static void same_repair(const struct message *a, const struct message *b)
{
    struct buffer left = {0};
    struct buffer right = {0};

    if (message_has(a, BODY_OFFERS)) {
        offers_encode(a->offers, &left);
        offers_encode(b->offers, &right);
    }
    if (message_has(a, BODY_NEED)) {
        need_encode_sync(a->need, &left);
        need_encode_fill(a->need, &left);
        need_encode_sync(b->need, &right);
        need_encode_fill(b->need, &right);
    }
    if (message_has(a, BODY_PAGE) && !a->err) {
        page_encode(a->page, &left);
        page_encode(b->page, &right);
    }
    same_encoded(&left, &right);
}

void saying_same_message(const struct message *a, const struct message *b)
{
    SAME(kind);
    SAME(op);
    SAME(sent_ms);
    SAME(err);
    SAME(ballot);
    if (!message_has(a, BODY_OBJECT) && !message_has(a, BODY_ACKS))
        SAME_BYTES(payload);
    if (message_has(a, BODY_REPLICA)) {
        SAME_BYTES(replica.bucket);
        SAME_BYTES(replica.after);
        SAME_BYTES(replica.key);
        SAME(replica.guest);
        SAME(replica.is_survey);
        SAME(replica.is_clock_only);
        SAME(replica.is_removal);
        SAME(replica.generation);
        SAME(replica.term.number);
        SAME(replica.term.life);
        SAME(replica.coordinator);
        SAME(replica.relay_count);
        for (uint32_t i = 0; i < a->replica.relay_count; i++)
            SAME(replica.relay_to[i]);
        SAME(replica.delta.count);
        same_versions(a->replica.delta.versions, b->replica.delta.versions, a->replica.delta.count);
        assert_true(clock_equal(&a->replica.delta.context, &b->replica.delta.context));
        assert_true(clock_equal(&a->replica.delta.dots, &b->replica.delta.dots));
    } else if (message_has(a, BODY_OBJECT)) {
        SAME(object.count);
        same_versions(a->object.versions, b->object.versions, a->object.count);
        assert_true(clock_equal(&a->object.rest, &b->object.rest));
    } else if (message_has(a, BODY_REQUEST)) {
        saying_same_request(a->request, b->request);
    } else if (message_has(a, BODY_REPLY)) {
        saying_same_reply(a->reply, b->reply);
    } else if (message_has(a, BODY_NAME)) {
        SAME_BYTES(name.tree_key);
        SAME_BYTES(name.bucket);
        SAME_BYTES(name.key);
        assert_true(clock_equal(&a->name.seen, &b->name.seen));
    } else if (message_has(a, BODY_BASE)) {
        SAME(base.epoch);
        SAME(base.digest);
    } else if (message_has(a, BODY_BUCKET)) {
        SAME_BYTES(changed_bucket);
    } else if (message_has(a, BODY_RELEASE)) {
        SAME(release);
    } else if (message_has(a, BODY_POSITION)) {
        SAME(position);
    } else if (message_has(a, BODY_SHARD)) {
        SAME(shard);
    } else if (message_has(a, BODY_CLOCK)) {
        SAME(clock_ms);
    } else if (message_has(a, BODY_ACCESS)) {
        SAME(access_digest);
    }
    same_repair(a, b);
}

void saying_same_hello(const struct hello *a, const struct hello *b)
{
    SAME(cluster);
    SAME(node);
    SAME(actor);
    SAME(epoch);
    SAME(protocol);
    SAME_BYTES(name);
    SAME(features);
    SAME(era_unknown);
    SAME_BYTES(challenge);
    SAME_BYTES(proof);
}
