// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/asker.h"

#include "base/check.h"
#include "base/err.h"
#include "client/lib/machine/client.h"
#include "node/data/status.h"

#include <stdio.h>

// ---- ways to answer -----------------------------------------------------------------------------

// Of nothing but topologies; true when that was asked.
static bool answer_topology(struct guest *guest, const struct wire_request *request)
{
    struct fake *fake = guest->fake;
    struct reply reply = {.method = METHOD_TOPOLOGY, .cluster.topology = fake->topology};

    if (request->request.method != METHOD_TOPOLOGY)
        return false;
    reply.cluster.members = fake->views;
    reply.cluster.member_count = fake->topology ? fake->topology->member_count : 0;
    if (!fake->topology)
        reply.err = ERR_NO_CLUSTER;
    guest_reply(guest, request->id, &reply);
    return true;
}

void answer_well(struct guest *guest, const struct wire_request *request)
{
    static const struct status status;
    struct version version = {.dot = {1, 1}, .stamp = 77 << 16, .value = request->request.key};
    struct reply reply = {.method = request->request.method};

    if (answer_topology(guest, request))
        return;
    if (method_rows[reply.method].result == RESULT_KV)
        reply.kv = (struct kv_result){.found = true, .acks = 2, .w = 2, .dot = version.dot};
    if (method_rows[reply.method].result == RESULT_STATUS)
        reply.status = &status;
    if (reply.method == METHOD_GET) {
        reply.kv.versions = &version;
        reply.kv.version_count = 1;
    }
    guest_reply(guest, request->id, &reply);
}

void answer_refusing(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = request->request.method,
                          .err = ERR_OVERLOADED,
                          .text = slice_of_text("put k: too much to do: retry")};

    if (!answer_topology(guest, request))
        guest_reply(guest, request->id, &reply);
}

void answer_full(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = request->request.method,
                          .err = ERR_DISK_FULL,
                          .text = slice_of_text("put k: the disk is full here")};

    if (!answer_topology(guest, request))
        guest_reply(guest, request->id, &reply);
}

void answer_third(struct guest *guest, const struct wire_request *request)
{
    if (guest->fake->requests < 3)
        answer_refusing(guest, request);
    else
        answer_well(guest, request);
}

void answer_hanging_up(struct guest *guest, const struct wire_request *request)
{
    if (!answer_topology(guest, request))
        guest_close(guest);
}

void answer_never(struct guest *guest, const struct wire_request *request)
{
    (void)answer_topology(guest, request);
}

void answer_later_guests(struct guest *guest, const struct wire_request *request)
{
    if (guest->number > 1)
        answer_well(guest, request);
}

void answer_nonsense(struct guest *guest, const struct wire_request *request)
{
    (void)request;
    guest_say(guest, "HTTP/1.1 400 Bad Request\r\n", 26);
}

// ---- the clock ----------------------------------------------------------------------------------

enum { TICK_MS = 10, NS_PER_MS = 1000000 };

static uint64_t now_ns = 3600000 * (uint64_t)NS_PER_MS; // far from 0, which often means "never"

uint64_t asker_now_ns(void)
{
    return now_ns += 1000; // no two readings are equal
}

void asker_sleep(struct asker *asker, uint32_t ms)
{
    uv_sleep(ms);
    now_ns += ms * (uint64_t)NS_PER_MS;
    uv_update_time(&asker->loop);
    check(uv_timer_again(&asker->ticker) == 0);
}

static void clock_tick(uv_timer_t *timer)
{
    (void)timer;
    now_ns += TICK_MS * (uint64_t)NS_PER_MS;
}

// ---- asking -------------------------------------------------------------------------------------

void asker_done(void *data, const struct quorate_result *result)
{
    struct asker *asker = data;
    struct quorate_bytes value = {0};

    asker->done++;
    asker->failed += result->err != 0;
    asker->err = result->err;
    asker->unknown = result->unknown;
    asker->attempts = result->attempts;
    asker->acks = result->acks;
    (void)quorate_result_value(result, &value);
    (void)snprintf(asker->value, sizeof asker->value, "%.*s", (int)value.size,
                   value.size ? (const char *)value.data : "");
    (void)snprintf(asker->message, sizeof asker->message, "%s", result->message);
    (void)snprintf(asker->address, sizeof asker->address, "%s", result->address);
}

void asker_wait(struct asker *asker, uint32_t done)
{
    while (asker->done < done)
        (void)uv_run(&asker->loop, UV_RUN_ONCE);
}

// Each client gets the next of a fixed series of seeds, so its random choices repeat in every run.
static void client_attach(struct asker *asker, const char *endpoints,
                          const struct quorate_client_options *options)
{
    static uint64_t seed;

    check(quorate_attach(&asker->loop, endpoints, options, &asker->client) == 0);
    rng_init(&asker->client->rng, ++seed);
}

void asker_open(struct asker *asker, answer_fn *answer)
{
    *asker = (struct asker){0};
    check(uv_loop_init(&asker->loop) == 0);
    check(uv_timer_init(&asker->loop, &asker->ticker) == 0);
    check(uv_timer_start(&asker->ticker, clock_tick, TICK_MS, TICK_MS) == 0);
    uv_unref((uv_handle_t *)&asker->ticker);
    fake_open(&asker->fakes[0], &asker->loop, answer);
    client_attach(asker, asker->fakes[0].address, NULL);
}

void asker_reopen(struct asker *asker, const char *endpoints,
                  const struct quorate_client_options *options)
{
    quorate_close(asker->client);
    client_attach(asker, endpoints, options);
}

void asker_close(struct asker *asker)
{
    quorate_close(asker->client);
    for (int i = 0; i < 3; i++) {
        if (asker->fakes[i].loop)
            fake_close(&asker->fakes[i]);
    }
    uv_close((uv_handle_t *)&asker->ticker, NULL);
    (void)uv_run(&asker->loop, UV_RUN_DEFAULT);
    check(uv_loop_close(&asker->loop) == 0);
}

void asker_get(struct asker *asker, const char *key)
{
    quorate_get_start(asker->client, quorate_key("b", key), NULL, quorate_done(asker_done, asker));
}

void asker_put(struct asker *asker, const char *key, uint32_t timeout_ms)
{
    struct quorate_put_options options = {.timeout_ms = timeout_ms};

    quorate_put_start(asker->client, quorate_key("b", key), quorate_text("v"), &options,
                      quorate_done(asker_done, asker));
}

void asker_topology_make(struct asker *asker, struct fake *fake)
{
    struct member members[3] = {0};
    uint16_t owners[16 * 2];
    struct topology topology = {.epoch = 1,
                                .cluster = 9,
                                .seed = 5,
                                .shards = 16,
                                .replicas = 2,
                                .members = members,
                                .member_count = 3,
                                .owners = owners};

    fake->views = memory_new(3 * sizeof *fake->views);
    for (uint32_t i = 0; i < 3; i++) {
        members[i].id = asker->fakes[i].id = i + 1;
        members[i].weight = 100;
        (void)snprintf(members[i].name, sizeof members[i].name, "n%u", i + 1);
        (void)snprintf(members[i].host, sizeof members[i].host, "h%u", i + 1);
        (void)snprintf(members[i].client_address, sizeof members[i].client_address, "%s",
                       asker->fakes[i].address);
        (void)snprintf(members[i].peer_address, sizeof members[i].peer_address, "127.0.0.1:1");
        fake->views[i].member = members[i];
        (void)snprintf(fake->views[i].member.zone, sizeof members[i].zone, "z%u", i + 1);
        fake->views[i].state = MEMBER_ALIVE;
        fake->views[i].linked = fake->views[i].owner = true;
    }
    check(plan_table(&topology, NULL, NULL) == 0);
    fake->topology = topology_clone(&topology);
}

bool asker_owns(const struct asker *asker, const char *key, int member)
{
    const struct topology *topology = asker->fakes[2].topology;
    struct key made;

    check(key_make(topology->seed, topology->shards, slice_of_text("b"), slice_of_text(key),
                   &made) == 0);
    return topology_rank(topology, made.shard, member) >= 0;
}

void asker_open_three(struct asker *asker)
{
    asker_open(asker, answer_well);
    fake_open(&asker->fakes[1], &asker->loop, answer_well);
    fake_open(&asker->fakes[2], &asker->loop, answer_well);
    for (int i = 0; i < 3; i++)
        asker_topology_make(asker, &asker->fakes[i]);
    quorate_topology_start(asker->client, quorate_done(asker_done, asker));
    asker_wait(asker, 1);
    asker->done = 0;
}
