// SPDX-License-Identifier: Apache-2.0
// The value of a put is the number of its call. The checker compares what each call has told its
// application with what the nodes did, including the replies that never arrived.
#include "sim/faults/native/library.h"

#include "base/check.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/native/faulty.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BUCKET "library"
#define complain(all, ...)                                                                         \
    verdict_add((all)->faulty.frontend->setup.verdict, VERDICT_CLIENT, __VA_ARGS__)

enum { CLIENTS_MAX = 8, CALLS_MAX = 4096, FAULTY_CALLS_MAX = 3000, KEYS = 4, PAUSE_US = 100000 };

struct call {
    struct library *all;
    uint32_t timeout_ms;
    uint32_t effects; // replies of nodes by which the put has or may have applied
    uint32_t arrival; // when the put last reached a node, counted in arrivals
    bool was_read, was_refused;
    // the result
    bool is_done, is_unknown, is_found;
    int err;
    uint32_t node;
};

struct library {
    struct faulty faulty;
    struct sim *sim;
    struct socket_client clients[CLIENTS_MAX];
    struct call calls[CALLS_MAX]; // from 1
    uint32_t call_count, arrivals;
    bool is_pipelining;
};

static uint32_t draw(struct library *all, uint32_t below)
{
    return (uint32_t)rng_below(&all->faulty.sockets.rng, below);
}

static void put_answered(struct faulty *faulty, uint64_t tag, const struct reply *reply)
{
    struct call *call = &((struct library *)faulty)->calls[tag];

    call->effects += !reply->err || err_outcome_unknown(reply->err);
    call->was_refused |= reply->err && !reply->owners.needed;
}

static void put_arrived(struct faulty *faulty, uint64_t tag)
{
    struct library *all = (struct library *)faulty;

    all->calls[tag].arrival = ++all->arrivals;
}

static void counts_check(struct library *all, const struct quorate_result *result)
{
    uint32_t owners = 0, fallbacks = 0;

    for (size_t i = 0; i < result->explain->replica_count; i++) {
        const struct quorate_replica *replica = &result->explain->replicas[i];

        *(strcmp(replica->role, "owner") ? &fallbacks : &owners) += replica->answered_us >= 0;
    }
    if (fallbacks != result->fallbacks || result->fallback_only != (result->replies && !owners))
        complain(all,
                 "%" PRIu32 " owners and %" PRIu32
                 " fallback nodes answered, but the result differs",
                 owners, fallbacks);
}

static void call_done(void *data, const struct quorate_result *result)
{
    struct call *call = data;
    struct library *all = call->all;

    sim_tell(all->sim, -1, "library call %td ends at %s: %s %s", call - all->calls, result->address,
             err_code(result->err), result->message);
    check(!call->is_done);
    call->is_done = true;
    call->err = result->err;
    call->is_unknown = result->unknown;
    call->is_found = result->found;
    call->node =
        *result->address ? sockets_node_at(&all->faulty.sockets, result->address) : UINT32_MAX;
    all->faulty.frontend->done += !result->err;
    if (result->elapsed_us / 1000 > call->timeout_ms + CLIENT_GRACE_MS)
        complain(all, "call %td has ended after its deadline", call - all->calls);
    if (result->err == ERR_INVALID)
        complain(all, "call %td was refused as invalid: %s", call - all->calls, result->message);
    if (!result->err && result->fallback_only && !result->found)
        complain(all, "call %td reports a missing key, but no owner answered", call - all->calls);
    if (!result->err && result->explain)
        counts_check(all, result);
    for (size_t i = 0; i < result->value_count; i++) {
        struct reader value = reader_of(slice_of_bytes(result->values[i].value));

        all->calls[reader_u32(&value)].was_read = true;
    }
}

static struct call *call_start(struct library *all, uint64_t client, enum method method,
                               uint32_t key)
{
    struct call *call = &all->calls[++all->call_count];
    bool varies = all->faulty.is_on || all->is_pipelining;
    uint32_t long_ms = all->faulty.stall_tag ? TIMEOUT_MS_MAX : TIMEOUT_MS_DEFAULT;
    struct ask ask = ask_of(method, varies && !draw(all, 4) ? 1 + draw(all, 300) : long_ms);
    struct buffer value = {0};
    char name[16];

    check(all->call_count < CALLS_MAX);
    *call = (struct call){.all = all, .timeout_ms = ask.request.timeout_ms};
    snprintf(name, sizeof name, "k%" PRIu32, key);
    buffer_add_u32(&value, all->call_count);
    if (method_has_key(method)) {
        ask.request.bucket = slice_of_text(BUCKET);
        ask.request.key = slice_of_text(name);
        ask.request.explain = draw(all, 2);
        ask.request.strict = varies && !draw(all, 8);
        ask.request.r = ask.request.w = varies ? LEVEL_DEFAULT - (int)draw(all, 4) : LEVEL_QUORUM;
    }
    if (method == METHOD_PUT)
        ask.request.write = (struct write_params){.value = faulty_pad(&all->faulty, &value),
                                                  .blind = BLIND_OVERWRITE};
    sim_tell(all->sim, -1, "library call %" PRIu32 ": %s %s", all->call_count, method_name(method),
             name);
    all->faulty.frontend->operations += 1;
    sockets_call(&all->clients[client], ask, quorate_done(call_done, call));
    buffer_done(&value);
    return call;
}

// ---- during the faults --------------------------------------------------------------------------

// Calls overlap, and an application sometimes closes its client in the middle of them.
static void tick(void *data, uint64_t client)
{
    struct library *all = data;
    uint64_t nodes = all->faulty.frontend->nodes, some = nodes & rng_u64(&all->faulty.sockets.rng);
    uint32_t key;

    if (!all->faulty.is_on || all->call_count >= FAULTY_CALLS_MAX)
        return;
    if (!all->clients[client].sockets || !draw(all, 60))
        sockets_reopen(&all->faulty.sockets, &all->clients[client], some ? some : nodes);
    key = draw(all, KEYS); // compilers evaluate arguments in different orders
    (void)call_start(all, client, draw(all, 2) ? METHOD_PUT : METHOD_GET, key);
    sim_call(all->sim, sim_now_us(all->sim) + 1 + draw(all, 2 * PAUSE_US), tick, all, client);
}

static void phase_begin(void *data, enum frontend_phase phase)
{
    struct library *all = data;

    all->faulty.is_on = phase == FRONTEND_FAULTS;
    for (uint32_t i = 0; i < all->faulty.frontend->setup.clients; i++) {
        sockets_reopen(&all->faulty.sockets, &all->clients[i], 0);
        tick(all, i);
    }
}

static void judge(void *data)
{
    struct library *all = data;

    for (uint32_t i = 1; i <= all->call_count; i++) {
        const struct call *call = &all->calls[i];

        check(call->is_done);
        if (call->effects > 1)
            complain(all, "the put of call %" PRIu32 " was executed %" PRIu32 " times", i,
                     call->effects);
        if (call->err && !call->is_unknown && (call->effects || call->was_read))
            complain(all,
                     "call %" PRIu32
                     " said with %s that nothing was written, but its put was executed",
                     i, err_code(call->err));
    }
}

// ---- the choice of a node -----------------------------------------------------------------------

static const struct call *call_wait(struct library *all, enum method method, uint32_t key)
{
    const struct call *call = call_start(all, 0, method, key);

    while (!call->is_done)
        sim_run(all->sim, sim_now_us(all->sim) + PAUSE_US);
    return call;
}

// Cuts the members in `side` off from the others, or heals all if it is 0. Waits until they notice.
static void partition_set(struct library *all, uint64_t members, uint64_t side)
{
    enum { NOTICE_US_MAX = 60000000 };
    uint64_t until_us = sim_now_us(all->sim) + NOTICE_US_MAX;
    uint32_t count = sim_nodes(all->sim);

    sim_tell(all->sim, -1, "---- library: the nodes %#" PRIx64 " are cut off", side);
    for (uint32_t i = 0; i < count * count; i++)
        net_cut(all->sim, i / count, i % count, (side >> i / count ^ side >> i % count) & 1);
    for (uint32_t i = 0; i < count * count; i++) {
        uint32_t a = i / count, b = i % count;

        while (members >> a & members >> b & 1 && sim_now_us(all->sim) < until_us &&
               node_reachable(host_node(all->sim, a), host_member(all->sim, b)->id) ==
                   ((side >> a ^ side >> b) & 1))
            sim_run(all->sim, sim_now_us(all->sim) + PAUSE_US);
    }
}

// The nodes on the side with a majority of the key's owners; 0 if there is a tie.
static uint64_t owners_side(struct library *all, const struct node *node, uint32_t number,
                            uint64_t side)
{
    int lead = 0;
    struct key key;
    char name[16];

    snprintf(name, sizeof name, "k%" PRIu32, number);
    check(key_locate(node, slice_of_text(BUCKET), slice_of_text(name), &key) == 0);
    for (uint32_t i = 0; i < sim_nodes(all->sim); i++) {
        if (owner_rank(node, key.shard, host_member(all->sim, i)->id) >= 0)
            lead += side >> i & 1 ? 1 : -1;
    }
    return lead > 0 ? side : lead < 0 ? ~side : 0;
}

// A new client with one endpoint sends them all on one connection. Returns the first.
static const struct call *pipeline_start(struct library *all, uint64_t nodes, uint32_t key)
{
    enum { PUTS = 6 };

    sockets_reopen(&all->faulty.sockets, &all->clients[1], nodes & -nodes);
    all->is_pipelining = true;
    for (uint32_t i = 0; i < PUTS; i++)
        (void)call_start(all, 1, METHOD_PUT, key);
    all->is_pipelining = false;
    return &all->calls[all->call_count + 1 - PUTS];
}

// A put loses its place if it is retried after an error, but not after a decline.
static void pipeline_check(struct library *all, const struct call *call)
{
    uint32_t arrival = 0;

    for (; call <= &all->calls[all->call_count]; call++) {
        while (!call->is_done)
            sim_run(all->sim, sim_now_us(all->sim) + PAUSE_US);
        if (call->err || call->was_refused)
            continue;
        if (call->arrival < arrival)
            complain(all, "the put of call %td has overtaken an earlier one", call - all->calls);
        arrival = call->arrival;
    }
    sockets_reopen(&all->faulty.sockets, &all->clients[1], 0);
}

// The partition heals while the connection stalls between a declined put and the next.
static void healing_check(struct library *all, uint64_t members, uint64_t right, uint32_t key)
{
    enum { STALL_US = 3000000 };
    const struct call *first;

    all->faulty.stall_tag = all->call_count + 1;
    first = pipeline_start(all, members & ~right ? members & ~right : members, key);
    sim_run(all->sim, sim_now_us(all->sim) + STALL_US);
    partition_set(all, members, 0);
    all->faulty.stall_tag = 0;
    sockets_resume(&all->faulty.sockets);
    pipeline_check(all, first);
}

static void partition_check(struct library *all, const struct node *node, uint64_t members)
{
    enum { PAIRS = 16 };
    uint64_t side = 0;

    while (__builtin_popcountll(side) != __builtin_popcountll(members) / 2)
        side = members & rng_u64(&all->faulty.sockets.rng);
    for (uint64_t rest = members; rest; rest &= rest - 1) { // each learns the bucket's properties
        sockets_reopen(&all->faulty.sockets, all->clients, rest & -rest);
        (void)call_wait(all, METHOD_GET, KEYS);
    }
    partition_set(all, members, side);
    for (uint32_t key = KEYS; key < KEYS + PAIRS; key++) {
        uint64_t right = owners_side(all, node, key, side);
        const struct call *put = call_wait(all, METHOD_PUT, key);
        const struct call *get = call_wait(all, METHOD_GET, key);

        if (right && (put->err || !get->is_found || !(right >> put->node & right >> get->node & 1)))
            complain(all, "call %td or the next did not use the reachable majority of the owners",
                     put - all->calls);
        if (!draw(all, 4))
            sockets_reopen(&all->faulty.sockets, all->clients,
                           draw(all, 2) ? members : members & -members);
        if (members & ~right && !draw(all, 4))
            pipeline_check(all, pipeline_start(all, members & ~right, key));
    }
    healing_check(all, members, owners_side(all, node, KEYS, side), KEYS);
}

static void silence_check(struct library *all, uint64_t members)
{
    enum { PUTS = 12, PINGS_MAX = 600 };
    uint32_t paused, lost = 0, pings = 0;

    sockets_reopen(&all->faulty.sockets, all->clients, members);
    paused = call_wait(all, METHOD_PING, 0)->node;
    host_pause(all->sim, paused);
    for (uint32_t key = KEYS; key < KEYS + PUTS; key++) {
        const struct call *put = call_wait(all, METHOD_PUT, key);

        lost += put->node == paused && put->is_unknown;
    }
    host_resume(all->sim, paused);
    while (pings < PINGS_MAX && call_wait(all, METHOD_PING, 0)->node != paused)
        pings += 1;
    if (lost > 1)
        complain(all, "%" PRIu32 " puts in turn were sent to the paused n%" PRIu32, lost,
                 paused + 1);
    if (pings == PINGS_MAX)
        complain(all, "n%" PRIu32 " is not used again after its pause", paused + 1);
}

// Calls that start together share connections: in a partition, and then with faulty connections.
// A node with a small operations-max may refuse some of them.
static void burst_check(struct library *all, const struct node *node, uint64_t members)
{
    enum { BURSTS = 5, CALLS = 24 };
    uint64_t side = __builtin_popcountll(members) > 2 ? members & -members : 0;

    for (uint32_t burst = 0; burst < BURSTS; burst++) {
        const struct call *calls = &all->calls[all->call_count + 1];

        partition_set(all, members, burst ? 0 : side);
        all->faulty.is_on = burst > 0;
        for (uint32_t i = 0; i < CALLS; i++)
            (void)call_start(all, 0, i % 3 || !burst ? METHOD_PUT : METHOD_GET, KEYS + i);
        for (uint32_t i = 0; i < CALLS; i++) {
            uint64_t right = burst ? 0 : owners_side(all, node, KEYS + i, side);

            while (!calls[i].is_done)
                sim_run(all->sim, sim_now_us(all->sim) + PAUSE_US);
            if (right && !calls[i].was_refused && (calls[i].err || !(right >> calls[i].node & 1)))
                complain(all, "call %td of a burst did not use the owners", calls + i - all->calls);
        }
    }
    all->faulty.is_on = false;
}

void library_check_choices(struct frontend *list)
{
    const struct node *member = NULL;
    uint64_t members = 0;
    struct library *all;

    while (list->workload != &library_workload)
        list = list->next;
    all = list->data;
    for (uint32_t i = 0; i < sim_nodes(all->sim); i++) {
        if (!member_is(host_node(all->sim, i), host_member(all->sim, i)->id))
            continue;
        member = host_node(all->sim, i);
        members |= UINT64_C(1) << i;
    }
    partition_check(all, member, members);
    silence_check(all, members);
    burst_check(all, member, members);
    sockets_reopen(&all->faulty.sockets, all->clients, 0);
}

static void crashed(void *data, uint32_t node)
{
    sockets_crashed(data, node);
}

static void *create(struct frontend *frontend)
{
    struct library *all = memory_new(sizeof *all);

    check(frontend->setup.clients <= CLIENTS_MAX);
    all->faulty =
        (struct faulty){.sockets = {.sim = frontend->setup.sim, .carrier = &faulty_carrier},
                        .frontend = frontend,
                        .put_answered = put_answered,
                        .put_arrived = put_arrived};
    all->sim = frontend->setup.sim;
    rng_init(&all->faulty.sockets.rng, rng_mix(frontend->setup.seed) ^ 0xc11e);
    return all;
}

static void destroy(void *data)
{
    sockets_done(data);
    free(data);
}

const struct frontend_workload library_workload = {
    .create = create, .destroy = destroy, .phase = phase_begin, .crashed = crashed, .judge = judge};
