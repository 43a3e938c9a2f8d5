// SPDX-License-Identifier: Apache-2.0
// A program written against <quorate.h> of release 1.2. It takes the endpoints of a cluster, and
// prints the line of any wrong result. It is compiled with the current headers and with the released
// ones, and both must run on the current library.
#include <quorate.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define WANT(promised) want((promised), __LINE__, #promised)

enum { CONTEXT_MAX = 4096, ASKED = 6 };

static const char bucket[] = "released";
static int answered;

static void want(int promised, int line, const char *text)
{
    if (promised)
        return;
    fprintf(stderr, "line %d: not so: %s\n", line, text);
    exit(1);
}

static int is_text(struct quorate_bytes bytes, const char *text)
{
    return bytes.size == strlen(text) && memcmp(bytes.data, text, bytes.size) == 0;
}

// ---- reading and writing ------------------------------------------------------------------------

static void write_read_and_replace(struct quorate_client *client)
{
    struct quorate_key key = quorate_key(bucket, "a");
    struct quorate_put_options put = {.blind = QUORATE_BLIND_OVERWRITE,
                                      .w = QUORATE_LEVEL_QUORUM,
                                      .ttl_ms = 3600000,
                                      .timeout_ms = 5000};
    struct quorate_get_options get = {.r = QUORATE_LEVEL_ALL, .pr = 1, .explain = true};
    struct quorate_result *result;
    struct quorate_bytes value;
    char context[CONTEXT_MAX];

    WANT(quorate_put(client, key, quorate_text("first"), &put, NULL) == 0);
    WANT(quorate_get(client, key, &get, &result) == 0);
    WANT(result->found && result->explain->replica_count >= 3);
    WANT(quorate_result_value(result, &value) == 0 && is_text(value, "first"));
    WANT(result->values[0].expires_ms > 0 && result->context.size <= sizeof context);
    memcpy(context, result->context.data, result->context.size);
    put.context = quorate_bytes(context, result->context.size);
    put.ttl_ms = 0;
    quorate_result_free(result);

    WANT(quorate_put(client, key, quorate_text("second"), &put, &result) == 0);
    WANT(result->acks >= 2 && result->context.size > 0);
    quorate_result_free(result);

    key = quorate_key(bucket, "another"); // the context is not of this key
    WANT(quorate_put(client, key, quorate_text("x"), &put, &result) == QUORATE_TOKEN);
    WANT(result->message[0] && quorate_err_text(result->err)[0]);
    WANT(strcmp(quorate_err_name(result->err), "TOKEN") == 0);
    quorate_result_free(result);
}

static void set_bucket(struct quorate_client *client)
{
    struct quorate_bucket wanted = {.lww = true, .r = 1};
    struct quorate_bytes name = quorate_text("released-lww");
    struct quorate_result *result;

    WANT(quorate_bucket_set(client, name, QUORATE_BUCKET_LWW | QUORATE_BUCKET_R, &wanted, NULL) ==
         0);
    WANT(quorate_bucket_show(client, name, &result) == 0);
    WANT(result->bucket->lww && result->bucket->r == 1);
    quorate_result_free(result);
}

static void scan_all(struct quorate_client *client, uint32_t shards)
{
    struct quorate_result *result;
    int found = 0;

    for (uint32_t shard = 0; shard < shards; shard++) {
        struct quorate_scan_options scan = {.shard = shard};

        WANT(quorate_scan(client, &scan, &result) == 0);
        for (size_t i = 0; i < result->item_count; i++)
            found += is_text(result->items[i].key.key, "a");
        quorate_result_free(result);
    }
    WANT(found > 0);
}

// ---- nodes --------------------------------------------------------------------------------------

static void ask_nodes(struct quorate_client *client, const char *address)
{
    struct quorate_cluster_options again = {.nodes = 3};
    struct quorate_scan_options first = {.shard = 0};
    struct quorate_result *result;

    WANT(quorate_status(client, NULL, 0, &result) == 0);
    WANT(result->status->keys > 0 && result->status->build[0]);
    quorate_result_free(result);
    WANT(quorate_ping(client, address, 1000, &result) == 0 && result->status->id);
    quorate_result_free(result);
    WANT(quorate_compact(client, address, false, 0, &result) == 0);
    quorate_result_free(result);
    WANT(quorate_replicas(client, address, 0, 0, &result) == 0 && result->copy_count > 0);
    quorate_result_free(result);
    WANT(quorate_held(client, address, &first, &result) == 0);
    quorate_result_free(result);
    WANT(quorate_cluster_init(client, &again, &result) == QUORATE_CLUSTER_EXISTS);
    quorate_result_free(result);
}

// ---- on a loop of its own -----------------------------------------------------------------------

static void on_second(void *data, const struct quorate_result *result)
{
    WANT(result->err == QUORATE_OK && result->found && result->value_count == 1);
    WANT(is_text(result->values[0].value, data));
    answered++;
}

static void on_done(void *data, const struct quorate_result *result)
{
    (void)data;
    WANT(result->err == 0);
    answered++;
}

static void ask_on_a_loop(const char *endpoints)
{
    static char second[] = "second";
    struct quorate_scan_options scan = {.shard = 1, .items_max = 10};
    struct quorate_done done = quorate_done(on_done, NULL);
    struct quorate_client *client;
    uv_loop_t loop;

    WANT(uv_loop_init(&loop) == 0);
    WANT(quorate_attach(&loop, endpoints, NULL, &client) == 0);
    quorate_get_start(client, quorate_key(bucket, "a"), NULL, quorate_done(on_second, second));
    quorate_put_start(client, quorate_key(bucket, "b"), quorate_text("x"), NULL, done);
    quorate_delete_start(client, quorate_key(bucket, "none"), NULL, done);
    quorate_scan_start(client, &scan, done);
    quorate_topology_start(client, done);
    quorate_status_start(client, NULL, 0, done);
    WANT(quorate_in_flight(client) == ASKED);
    while (quorate_in_flight(client) > 0)
        uv_run(&loop, UV_RUN_ONCE);
    quorate_close(client);
    uv_run(&loop, UV_RUN_DEFAULT);
    WANT(uv_loop_close(&loop) == 0 && answered == ASKED);
}

int main(int argc, char **argv)
{
    struct quorate_client_options options = {.timeout_ms = 3000};
    struct quorate_key key = quorate_key(bucket, "a");
    struct quorate_result *topology;
    struct quorate_result *result;
    struct quorate_client *client;

    signal(SIGPIPE, SIG_IGN);
    WANT(argc == 2 && quorate_version()[0]);
    WANT(quorate_open(argv[1], &options, &client) == 0);
    WANT(quorate_topology(client, &topology) == 0);
    WANT(topology->topology->epoch >= 1 && topology->topology->member_count >= 3);
    write_read_and_replace(client);
    set_bucket(client);
    scan_all(client, topology->topology->shards);
    ask_nodes(client, topology->topology->members[0].client_address);
    quorate_result_free(topology);
    ask_on_a_loop(argv[1]);
    WANT(quorate_delete(client, key, NULL, NULL) == 0);
    WANT(quorate_get(client, key, NULL, &result) == 0 && !result->found);
    quorate_result_free(result);
    quorate_close(client);
    return 0;
}
