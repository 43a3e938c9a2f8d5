// SPDX-License-Identifier: Apache-2.0
// Checks the examples in vectors.txt and in the manual's two protocol pages against the code. Each
// request must decode as described, and each response must be encoded to the byte.
//
// An example is a block that begins with ```hex NAME; behind a # stands what the bytes mean.
#include "base/err.h"
#include "node/data/status.h"
#include "node/wire/acks.h"
#include "node/wire/client.h"
#include "node/wire/hello.h"
#include "node/wire/peer.h"
#include "node/wire/rpc.h"
#include "tests/lib/files.h"
#include "tests/lib/page.h"
#include "tests/lib/saying.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <msgpack.h>

static const char clients_page[] = "docs/reference/protocol.md";
static const char nodes_page[] = "docs/internals/peer-protocol.md";
static const char vectors[] = "tests/unit/node/wire/vectors.txt";

static struct wire_decoder decoder;

static const uint8_t token_bytes[] = {1,    0x9d, 0x5f, 0x08, 0x2c, 1,    0xef, 0xcd,
                                      0xab, 0x89, 0x67, 0x45, 0x23, 0x01, 3,    0};
static const struct slice token = {token_bytes, sizeof token_bytes};

// ---- reading the page ---------------------------------------------------------------------------

// The bytes of an example; fails the test when there is none of that name.
static struct buffer example(const char *name)
{
    struct buffer bytes = {0};

    page_add_example(clients_page, name, &bytes);
    if (bytes.size == 0)
        page_add_example(nodes_page, name, &bytes);
    if (bytes.size == 0)
        page_add_example(vectors, name, &bytes);
    if (bytes.size == 0)
        fail_msg("there is no example \"%s\"", name);
    return bytes;
}

static void expect_bytes(const char *name, struct buffer *encoded)
{
    struct buffer bytes = example(name);
    bool same = slice_equal(buffer_slice(&bytes), buffer_slice(encoded));

    if (!same) {
        print_message("%s is sent as:", name);
        for (size_t i = 0; i < encoded->size; i++)
            print_message(" %02x", encoded->data[i]);
        print_message("\n");
    }
    buffer_done(&bytes);
    buffer_done(encoded);
    assert_true(same);
}

static void expect_request(const char *name, uint32_t id, const struct request *request)
{
    struct buffer bytes = example(name);
    struct wire_request back;
    struct rpc_scan scan;
    size_t size = 0;

    rpc_scan_init(&scan, VALUE_SIZE_DEFAULT, REQUEST_VALUES_MAX);
    assert_int_equal(rpc_scan_more(&scan, buffer_slice(&bytes), &size), 0);
    assert_int_equal(size, bytes.size);
    assert_int_equal(request_decode(buffer_slice(&bytes), &decoder, &back), 0);
    assert_int_equal(back.refused, 0);
    assert_int_equal(back.id, id);
    saying_same_request(&back.request, request);
    buffer_done(&bytes);
}

static void expect_reply(const char *name, uint32_t id, const struct reply *reply)
{
    struct buffer bytes = {0};
    struct reply back;

    reply_encode(id, reply, &bytes);
    assert_int_equal(reply_decode(buffer_slice(&bytes), reply->method, &decoder, &back), 0);
    saying_same_reply(reply, &back);
    expect_bytes(name, &bytes);
}

// ---- the examples -------------------------------------------------------------------------------

static struct request keyed(enum method method)
{
    struct request request;

    request_init(&request, method);
    request.bucket = slice_of_text("users");
    request.key = slice_of_text("ada");
    return request;
}

static const struct dot dot = {0x0123456789abcdef, 3};

static void get(void **state)
{
    struct request request = keyed(METHOD_GET);
    struct version version = {dot, 0x0192a1b2c3d40000, 0, .value = slice_of_text("1815")};
    struct reply reply = {.method = METHOD_GET,
                          .kv.found = true,
                          .kv.versions = &version,
                          .kv.version_count = 1,
                          .kv.token = token,
                          .kv.replies = 2,
                          .kv.r = 2,
                          .kv.unanimous = true};
    struct reply none = {.method = METHOD_GET, .kv.replies = 2, .kv.r = 2, .kv.unanimous = true};

    (void)state;
    expect_request("get", 1, &request);
    expect_reply("get found", 1, &reply);
    expect_reply("get not found", 1, &none);
    request.r = LEVEL_ALL;
    request.timeout_ms = 500;
    expect_request("get with options", 1, &request);
}

static void put(void **state)
{
    struct request request = keyed(METHOD_PUT);
    struct reply reply = {
        .method = METHOD_PUT, .kv.dot = dot, .kv.token = token, .kv.acks = 2, .kv.w = 2};
    struct reply late = {.method = METHOD_PUT,
                         .err = ERR_TIMEOUT,
                         .text = slice_of_text("put ada: 1 of 2 acknowledgements in 2000 ms"),
                         .kv.dot = dot,
                         .kv.acks = 1,
                         .kv.w = 2};

    (void)state;
    request.write.value = slice_of_text("1815");
    expect_request("put", 2, &request);
    expect_reply("put done", 2, &reply);
    expect_reply("put timeout", 2, &late);
    request.write.has_token = true;
    request.write.token = token;
    expect_request("put with context", 2, &request);
    expect_request("put with context as text", 2, &request);
}

static void conditions(void **state)
{
    struct request request = keyed(METHOD_PUT);
    struct version version = {dot, 0x0192a1b2c3d40000, 0, .value = slice_of_text("1815")};
    struct reply taken = {.method = METHOD_PUT,
                          .err = ERR_PRECONDITION,
                          .text = slice_of_text("put ada: there is a value"),
                          .kv.found = true,
                          .kv.versions = &version,
                          .kv.version_count = 1,
                          .kv.token = token,
                          .kv.replies = 2,
                          .kv.r = 2,
                          .kv.unanimous = true};

    (void)state;
    request.write.value = slice_of_text("1815");
    request.write.condition = CONDITION_ABSENT;
    expect_request("put if absent", 12, &request);
    expect_reply("put if absent refused", 12, &taken);
}

static void remove_key(void **state)
{
    struct request request = keyed(METHOD_DELETE);

    (void)state;
    request.write.has_token = true;
    request.write.token = token;
    expect_request("delete", 3, &request);
}

static void expire(void **state)
{
    struct request request = keyed(METHOD_EXPIRE);
    struct reply reply = {.method = METHOD_EXPIRE,
                          .kv.found = true,
                          .kv.dot = dot,
                          .kv.token = token,
                          .kv.acks = 2,
                          .kv.w = 2,
                          .kv.expires_ms = 1729291500308};
    struct reply none = {.method = METHOD_EXPIRE};

    (void)state;
    request.set = EXPIRE_SET_TTL;
    request.write.ttl_ms = 1800000;
    expect_request("expire", 11, &request);
    expect_reply("expire done", 11, &reply);
    expect_reply("expire not found", 11, &none);
}

static void add(void **state)
{
    struct reply reply = {.method = METHOD_ADD,
                          .kv.number = 42,
                          .kv.dot = dot,
                          .kv.token = token,
                          .kv.acks = 2,
                          .kv.w = 2};
    struct request request = keyed(METHOD_ADD);

    (void)state;
    request.bucket = slice_of_text("$redis.0");
    request.key = slice_of_text("\6visits");
    request.write.amount = -5;
    expect_request("add", 13, &request);
    expect_reply("add done", 13, &reply);
}

static void scan(void **state)
{
    struct version version = {dot, 0x0192a1b2c3d40000, 0, .value = slice_of_text("1815")};
    struct scan_item item = {slice_of_text("users"), slice_of_text("ada"), &version, 1, token};
    struct reply reply = {.method = METHOD_SCAN,
                          .scan.items = &item,
                          .scan.item_count = 1,
                          .more = true,
                          .after = slice_of_text("0123456789abcdef")};
    struct request request;

    (void)state;
    request_init(&request, METHOD_SCAN);
    request.list.shard = 17;
    request.list.items_max = 1;
    expect_request("scan", 4, &request);
    expect_reply("scan done", 4, &reply);
    item.bucket = slice_of_text("$redis.0");
    item.key = slice_of_text("\4tagssred");
    version.value = slice_of("", 1);
    expect_reply("group done", 14,
                 &(struct reply){METHOD_GROUP, .scan.items = &item, .scan.item_count = 1});
}

static void replicas(void **state)
{
    struct clock clock = {0};
    struct replica_view view = {17, true, true, 2, 40, 0x7777, 1, 0, clock};
    struct reply reply = {.method = METHOD_REPLICAS, .replicas.items = &view, .replicas.count = 1};
    struct request request;

    (void)state;
    clock_add_run(&view.clock, (struct run){0x0123456789abcdef, 1, 3});
    request_init(&request, METHOD_REPLICAS);
    request.list.shard = 17;
    request.list.items_max = 1;
    expect_request("replicas", 8, &request);
    expect_reply("replicas done", 8, &reply);
    clock_done(&view.clock);
}

static void held(void **state)
{
    struct dot dots[1] = {dot};
    struct held_key key = {slice_of_text("0123456789abcdef"), slice_of_text("users"),
                           slice_of_text("ada"), dots, 1};
    struct reply reply = {.method = METHOD_HELD,
                          .keys.items = &key,
                          .keys.count = 1,
                          .after = slice_of_text("0123456789abcdef")};
    struct request request;

    (void)state;
    request_init(&request, METHOD_HELD);
    request.list.shard = 17;
    expect_request("held", 9, &request);
    expect_reply("held done", 9, &reply);
}

static void keys(void **state)
{
    struct dot dots[1] = {dot};
    struct held_key key = {.key = slice_of_text("ada"), .dots = dots, .dot_count = 1};
    uint32_t lacking[1] = {17};
    struct reply reply = {.method = METHOD_KEYS,
                          .keys.items = &key,
                          .keys.count = 1,
                          .more = true,
                          .after = slice_of_text("0123456789abcdef"),
                          .keys.epoch = 1,
                          .keys.lacking = lacking,
                          .keys.lacking_count = 1};
    struct request request;

    (void)state;
    request_init(&request, METHOD_KEYS);
    request.bucket = slice_of_text("users");
    request.list.prefix = slice_of_text("a");
    expect_request("keys", 12, &request);
    expect_reply("keys done", 12, &reply);
}

static void compact(void **state)
{
    struct reply reply = {
        .method = METHOD_COMPACT,
        .compaction = {
            .state = COMPACTION_DONE, .bytes_before = 400, .bytes_after = 200, .elapsed_ms = 17}};
    struct request request;

    (void)state;
    request_init(&request, METHOD_COMPACT);
    request.compact.start = true;
    expect_request("compact", 10, &request);
    expect_reply("compact done", 10, &reply);
    reply.compaction = (struct compaction){
        COMPACTION_FAILED, ERR_OVERLOADED, slice_of_text("try again"), 400, 0, 17};
    expect_reply("compact failed", 10, &reply);
}

static void access_requests(void **state)
{
    struct access_row row = {slice_of_text("ada"),       true,
                             slice_of_text("people"),    slice_of_text("a:"),
                             ACCESS_READ | ACCESS_WRITE, slice_of_text("\x01\x0e\x08\x05")};
    struct access_key key = {.id = slice_of_text("QABCDEFGHIJKLMNO"), .user = row.user};
    struct reply reply = {.method = METHOD_LOGIN, .login.is_required = true};
    struct request request;

    (void)state;
    request_init(&request, METHOD_LOGIN);
    request.login.user = slice_of_text("ada");
    request.login.password = slice_of_text("countess");
    expect_request("login", 18, &request);
    expect_reply("login done", 18, &reply);
    request_init(&request, METHOD_ACCESS);
    request.access.action = ACCESS_GIVE;
    request.access.user = row.user;
    request.bucket = row.bucket;
    request.access.prefix = row.prefix;
    request.access.rights = row.rights;
    expect_request("access", 19, &request);
    reply = (struct reply){.method = METHOD_ACCESS,
                           .access.is_on = true,
                           .access.rows = &row,
                           .access.row_count = 1,
                           .access.keys = &key,
                           .access.key_count = 1,
                           .access.members = 3};
    expect_reply("access shown", 19, &reply);
}

static void buckets(void **state)
{
    struct reply reply = {.method = METHOD_BUCKET_SHOW,
                          .rules.properties = bucket_properties_default,
                          .rules.source = PROPERTIES_OF_BUCKET};
    struct request request;

    (void)state;
    request_init(&request, METHOD_BUCKET_SET);
    request.bucket = slice_of_text("users");
    request.set = BUCKET_SET_CONFLICT | BUCKET_SET_W;
    request.bucket_set.properties.conflict = CONFLICT_LWW;
    request.bucket_set.properties.w = LEVEL_ALL;
    expect_request("bucket_set", 5, &request);
    request_init(&request, METHOD_BUCKET_SHOW);
    request.bucket = slice_of_text("users");
    expect_request("bucket_show", 5, &request);
    reply.rules.properties.conflict = CONFLICT_LWW;
    reply.rules.properties.w = LEVEL_ALL;
    expect_reply("bucket properties", 5, &reply);
    request.bucket = slice_of_text("");
    expect_request("bucket_show of the defaults", 5, &request);
}

static void cluster(void **state)
{
    struct member member = {.id = 0x00000000000000a1,
                            .name = "n1",
                            .zone = "",
                            .host = "h1",
                            .client_address = "10.0.0.1:7400",
                            .peer_address = "10.0.0.1:7401",
                            .weight = 100};
    uint16_t owners[2] = {0, 0};
    struct topology topology = {.epoch = 1,
                                .cluster = 0xc1,
                                .seed = 0x5eed,
                                .shards = 2,
                                .replicas = 1,
                                .members = &member,
                                .member_count = 1,
                                .owners = owners};
    struct member_view view = {member, MEMBER_ALIVE, true, true, 2, 1, 0x7777, 0, false};
    struct reply reply = {.method = METHOD_TOPOLOGY,
                          .cluster.topology = &topology,
                          .cluster.members = &view,
                          .cluster.member_count = 1};
    struct request request;

    (void)state;
    request_init(&request, METHOD_CLUSTER_INIT);
    request.init.nodes = 3;
    expect_request("cluster_init", 6, &request);
    request_init(&request, METHOD_TOPOLOGY);
    expect_request("topology", 7, &request);
    expect_reply("topology answer", 7, &reply);
}

// n2 is to join n1 and to get the second of two shards.
static void plan(void **state)
{
    struct member members[2] = {{.id = 0xa1, .name = "n1", .weight = 100},
                                {.id = 0xa2, .name = "n2", .weight = 100}};
    uint16_t owners[2] = {0, 0};
    uint64_t since[2] = {1, 1};
    struct handover handover = {.place = 1, .heir = 1};
    struct topology topology = {.epoch = 2,
                                .parent_digest = 0x7777,
                                .cluster = 0xc1,
                                .seed = 0x5eed,
                                .shards = 2,
                                .replicas = 1,
                                .members = members,
                                .member_count = 2,
                                .owners = owners,
                                .since = since,
                                .handovers = &handover,
                                .handover_count = 1};
    struct reply reply = {.method = METHOD_PLAN,
                          .cluster.topology = &topology,
                          .cluster.steps = slice_of_text("join n2\n")};
    struct request request;

    (void)state;
    request_init(&request, METHOD_PLAN);
    request.plan.action = PLAN_ADD;
    request.plan.steps = slice_of_text("join n2");
    expect_request("plan", 11, &request);
    expect_reply("plan answer", 11, &reply);
}

static void ping_and_status(void **state)
{
    struct reply reply = {.method = METHOD_PING,
                          .status = &(struct status){.id = 0xa1,
                                                     .name = slice_of_text("n1"),
                                                     .cluster = 0xc1,
                                                     .epoch = 1,
                                                     .build = slice_of_text("0.1.0")}};
    struct request request;

    (void)state;
    request_init(&request, METHOD_PING);
    expect_request("ping", 0, &request);
    expect_reply("ping answer", 0, &reply);
    request_init(&request, METHOD_STATUS);
    expect_request("status", 8, &request);
}

static void errors(void **state)
{
    struct buffer bytes = example("unknown method");
    struct buffer answer = {0};
    struct wire_request back;

    (void)state;
    assert_int_equal(request_decode(buffer_slice(&bytes), &decoder, &back), 0);
    assert_int_equal(back.refused, ERR_METHOD);
    reply_encode_error(back.id, back.refused, back.text, &answer);
    expect_bytes("unknown method answer", &answer);
    buffer_done(&bytes);
    bytes = example("misspelt option");
    assert_int_equal(request_decode(buffer_slice(&bytes), &decoder, &back), 0);
    assert_int_equal(back.refused, ERR_INVALID);
    reply_encode_error(back.id, back.refused, back.text, &answer);
    expect_bytes("misspelt option answer", &answer);
    buffer_done(&bytes);
}

static void peers(void **state)
{
    static const uint64_t together[] = {77, 78, 80};
    struct hello hello = {.cluster = 0xc1,
                          .node = 0xa1,
                          .actor = 0xac,
                          .epoch = 1,
                          .protocol = PEER_PROTOCOL,
                          .name = slice_of_text("n1"),
                          .features = 3};
    struct hello_answer answer = {.id = 1, .hello = hello};
    struct message message = {.kind = MESSAGE_APPLIED, .op = 77};
    struct acks acks = {0};
    struct buffer bytes = {0};

    (void)state;
    hello_encode(1, &hello, &bytes);
    expect_bytes("hello", &bytes);
    hello_answer_encode(&answer, &bytes);
    expect_bytes("hello answer", &bytes);
    peer_message_encode(&message, &bytes);
    expect_bytes("applied", &bytes);
    for (size_t i = 0; i < sizeof together / sizeof *together; i++) {
        message.op = together[i];
        acks_add(&acks, &message, &bytes);
    }
    acks_end(&acks, &bytes);
    expect_bytes("applied together", &bytes);
}

static int done(void **state)
{
    (void)state;
    wire_decoder_done(&decoder);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(get),        cmocka_unit_test(put),    cmocka_unit_test(conditions),
        cmocka_unit_test(remove_key), cmocka_unit_test(add),    cmocka_unit_test(scan),
        cmocka_unit_test(replicas),   cmocka_unit_test(held),   cmocka_unit_test(buckets),
        cmocka_unit_test(cluster),    cmocka_unit_test(errors), cmocka_unit_test(ping_and_status),
        cmocka_unit_test(compact),    cmocka_unit_test(peers),  cmocka_unit_test(plan),
        cmocka_unit_test(expire),     cmocka_unit_test(keys),   cmocka_unit_test(access_requests),
    };

    return cmocka_run_group_tests(tests, NULL, done);
}
