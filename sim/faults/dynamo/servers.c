// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/dynamo/servers.h"

#include "base/err.h"
#include "node/core/shard/keeper.h"
#include "node/data/item_mark.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/dynamo/pages.h"

static void answered(void *question, uint64_t number, const struct reply *reply)
{
    (void)number;
    if (question)
        records_reply(question, reply);
}

struct delayed {
    struct server *server;
    struct record_question *question; // NULL: it has timed out
    const struct request *request;
};

// No result may depend on the locks of items, so a third of the runs do without them under faults.
static void pass_on(void *data, uint64_t number)
{
    const struct delayed *one = data;
    struct request request = *one->request;

    if (one->server->delays && one->server->frontend->setup.seed % 3 == 0 && !request.lock.releases)
        request.lock = (struct lock_use){0};
    if (request.premise.ticket && !premise_is_fence(request.premise))
        probe_hit(one->server->frontend->setup.sim, PROBE_PREMISE_VERIFIED);
    frontend_ask(
        one->server->frontend, one->server->node,
        &(struct frontend_question){&request, {.is_node = true}, answered, one->question, number});
}

// Whether it writes a transaction's record or a mark. A value begins with the byte of its type.
static bool prepares_or_decides(const struct request *request)
{
    struct slice value = request_write(request)->value;

    return request->method == METHOD_PUT &&
           (slice_is(request->bucket, TRANSACT_BUCKET) ||
            item_is_marked(request->bucket, slice_of(value.data + 1, value.size - 1)));
}

// Nearly all other compare-and-sets of items that complete accepted work replace a mark.
static bool is_of_transaction(const struct request *request)
{
    return prepares_or_decides(request) ||
           (request->is_continued && request_write(request)->condition == CONDITION_UNCHANGED &&
            slice_is(request->bucket, "$table.tab0"));
}

// The front end gets TIMEOUT at once, and the write still takes its course.
static void time_out(struct delayed *one)
{
    struct arena *arena = &one->server->arena;
    struct request *copy = arena_alloc(arena, sizeof *copy);

    *copy = request_copy(one->request, arena_alloc(arena, request_bytes(one->request)));
    records_reply(one->question, &(struct reply){.err = ERR_TIMEOUT});
    one->question = NULL;
    one->request = copy;
}

// One of how many such requests is delayed; 0: none. Creations get more delays, because "absent"
// can hold again afterwards.
static uint32_t delay_odds(const struct server *server, const struct request *request)
{
    if (!method_writes(request->method))
        return request->latest && !request->is_continued && server->is_transactional ? 2 : 0;
    if (is_of_transaction(request))
        return prepares_or_decides(request) ? 12 : 5;
    return request_write(request)->condition == CONDITION_ABSENT ? 3 : 30;
}

// A pause seldom falls between two particular steps of a call, so such delays are also injected
// here, from 1 ms to 4 s for writes. A read is held for up to 200 ms, in which whole transactions
// can pass.
static bool ask(struct records *records, struct record_question *question,
                const struct request *request)
{
    struct server *server = records->data;
    struct delayed now = {server, question, request};
    uint32_t odds = server->delays ? delay_odds(server, request) : 0;
    struct delayed *later;
    uint64_t us;

    if (!odds || rng_below(&server->rng, odds)) {
        pass_on(&now, 0);
        return true;
    }
    later = arena_alloc(&server->arena, sizeof *later);
    *later = now;
    us = request->latest ? rng_below(&server->rng, 200000)
                         : UINT64_C(1000) << rng_below(&server->rng, 13);
    if (is_of_transaction(request) && rng_below(&server->rng, 2))
        time_out(later);
    frontend_after(server->frontend, server->node, us, (struct frontend_call){pass_on, later, 0});
    return true;
}

static uint64_t wall_ms(struct records *records)
{
    const struct server *server = records->data;

    return host_wall_ms(server->frontend->setup.sim, server->node);
}

static const struct topology *topology(struct records *records)
{
    const struct server *server = records->data;

    if (server->is_ending)
        return NULL;
    return node_topology(host_node(server->frontend->setup.sim, server->node));
}

static bool is_local(struct records *records, struct slice bucket)
{
    const struct server *server = records->data;

    return !server->is_ending &&
           node_reads_locally(host_node(server->frontend->setup.sim, server->node), bucket);
}

static void tick(void *data, uint64_t number)
{
    struct server *server = data;
    struct sim *sim = server->frontend->setup.sim;
    struct node *node = host_node(sim, server->node);
    struct dynamo_duty duty = {
        .now_ms = host_wall_ms(sim, server->node),
        .monotonic_ms = host_monotonic_us(sim, server->node) / 1000,
        .is_keeper = !server->is_idle && node_keeps_group(node, slice_of_text(DYNAMO_TABLES_BUCKET),
                                                          slice_of_text(DYNAMO_TABLES_GROUP)),
        .expiry_ms = node_expiry_ms(node),
        .has_regions = node_topology(node) && node_topology(node)->regions.count};
    struct buffer provisional = {0};

    if (rng_below(&server->rng, 4) == 0)
        pages_compare(&server->frontend->setup, server->node, &server->rng);
    if (server->delays && rng_below(&server->rng, 100) == 0)
        host_lose_index(sim, server->node);
    duty.is_idle = server->is_idle;
    node_take_provisional(node, &provisional);
    duty.provisional = buffer_slice(&provisional);
    records_tick(&server->records);
    dynamo_tick(server->dynamo, &duty);
    buffer_done(&provisional);
    frontend_after(server->frontend, server->node, RECORDS_TICK_MS * 1000,
                   (struct frontend_call){tick, server, number});
}

struct dynamo *server_open(struct server *server)
{
    static const struct records_driver driver = {ask,     NULL, wall_ms, topology, .is_node = true,
                                                 is_local};

    if (!server->dynamo) {
        records_init(&server->records, &driver, server);
        server->dynamo = dynamo_new(&server->records.store);
        frontend_after(server->frontend, server->node, 0, (struct frontend_call){tick, server, 0});
    }
    return server->dynamo;
}

void server_close(struct server *server)
{
    if (!server->dynamo)
        return;
    server->is_ending = true;
    records_end(&server->records);
    dynamo_free(server->dynamo);
    arena_done(&server->arena);
    server->arena = (struct arena){0};
    server->dynamo = NULL;
    server->is_ending = false;
}

bool server_resume(struct server *server)
{
    return server->dynamo && records_work(&server->records);
}
