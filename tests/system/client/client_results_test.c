// SPDX-License-Identifier: Apache-2.0
// The result of a blocking call holds little more memory than its data.
#include "client/quorate.h"
#include "client/quorate_keys.h"
#include "client/quorate_lock.h"
#include "tests/lib/cluster.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { COUNT = 100, OVERHEAD_MAX = 3400, VALUE_MAX = 200000 };

static struct quorate_result *results[COUNT];
static struct quorate_key keys[COUNT];
static int excesses;

static size_t allocated(void)
{
    struct mallinfo2 info = mallinfo2();

    return info.uordblks + info.hblkhd;
}

static void freed_check(const char *call, size_t data_size, size_t before)
{
    size_t each = (before - allocated()) / COUNT;

    printf("note: %s with %zu bytes of data holds %zu bytes\n", call, data_size, each);
    assert_true(each > data_size);
    excesses += each > data_size + OVERHEAD_MAX;
}

static void results_free(const char *call, size_t data_size)
{
    size_t before = allocated();

    for (size_t i = 0; i < COUNT; i++)
        quorate_result_free(results[i]);
    freed_check(call, data_size, before);
}

static void batches_check(struct quorate_client *client, const char *bucket, size_t size,
                          size_t siblings)
{
    static char names[COUNT][16], value[VALUE_MAX];
    struct quorate_write writes[COUNT];

    for (size_t i = 0; i < COUNT; i++) {
        (void)snprintf(names[i], sizeof names[i], "k%zu", i);
        keys[i] = quorate_key(bucket, names[i]);
        writes[i] = (struct quorate_write){.key = keys[i], .value = {value, size}};
    }
    for (size_t count = 1; count <= siblings; count++) {
        memset(value, 'a' + (int)count, size);
        assert_int_equal(quorate_put_many(client, writes, COUNT, NULL, results), 0);
        results_free("a put", 0);
        assert_int_equal(quorate_get_many(client, keys, COUNT, NULL, results), 0);
        assert_int_equal(results[0]->value_count, count);
        assert_int_equal(results[0]->values[0].value.size, size);
        results_free("a get", count * size);
    }
    for (size_t i = 0; i < COUNT; i++) {
        struct quorate_keys_options options = {.items_max = 2};

        assert_int_equal(quorate_keys(client, keys[i].bucket, &options, &results[i]), 0);
    }
    results_free("a listing", 0);
    assert_int_equal(quorate_delete_many(client, writes, COUNT, NULL, results), 0);
    results_free("a delete", 0);
}

static void leases_check(struct quorate_client *client)
{
    struct quorate_lock_options options = {.ttl_ms = 600000};
    struct quorate_lease *leases[COUNT];
    size_t before;

    for (size_t i = 0; i < COUNT; i++) {
        keys[i].bucket = quorate_text("locks");
        assert_int_equal(quorate_lock(client, keys[i], &options, &leases[i], &results[i]), 0);
    }
    results_free("a lock", 0);
    before = allocated();
    for (size_t i = 0; i < COUNT; i++)
        quorate_lease_free(leases[i]);
    freed_check("a lease", 0, before);
}

static void results_are_small(void **state)
{
    struct cluster *cluster = *state;
    struct quorate_client *client;

    cluster_start(cluster, &(struct cluster_options){.nodes = 1, .replicas = 1});
    client = cluster_client(cluster, &(struct quorate_client_options){.in_flight_max = 8});
    batches_check(client, "small", 100, 2);
    batches_check(client, "medium", 5000, 1);
    batches_check(client, "large", VALUE_MAX, 1);
    batches_check(client, "$redis.0", 5000, 1);
    leases_check(client);
    quorate_close(client);
    assert_int_equal(excesses, 0);
    cluster_pass(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {CLUSTER_TEST(results_are_small)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
