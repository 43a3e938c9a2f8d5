// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/frontend/frontend.h"

#include "base/check.h"
#include "sim/cluster/world/host.h"

#include <stdlib.h>

#define PHASE_US_MAX UINT64_C(900000000)
#define NUMBERS_EACH (UINT64_C(1) << 40) // so that no two front ends use the same ticket

// A call or a request in flight.
struct pending {
    uint32_t node;
    uint64_t life;
    struct frontend_call call;
    void (*answer)(void *data, uint64_t number, const struct reply *reply);
};

static uint64_t pending_add(struct frontend *frontend, uint32_t node, struct pending from)
{
    struct pending *pending = memory_new(sizeof *pending);

    *pending = from;
    pending->node = node;
    pending->life = frontend->lives[node];
    table_set(&frontend->pending, ++frontend->next_number, pending);
    return frontend->next_number;
}

static bool pending_take(struct frontend *frontend, uint64_t number, struct pending *out)
{
    struct pending *pending = table_remove(&frontend->pending, number);

    if (!pending)
        return false;
    *out = *pending;
    free(pending);
    return true;
}

// ---- calls --------------------------------------------------------------------------------------

static uint64_t arrival_us(struct frontend *frontend)
{
    return sim_now_us(frontend->setup.sim) +
           sim_client_delay_us(frontend->setup.sim, &frontend->rng);
}

static void arrive(void *data, uint64_t number)
{
    struct frontend *frontend = data;
    struct pending pending;

    check(pending_take(frontend, number, &pending));
    sim_mark(frontend->setup.sim, 'e', pending.node, pending.call.number);
    if (!sim_clients_are_cut(frontend->setup.sim, pending.node))
        pending.call.run(pending.call.data, pending.call.number);
}

void frontend_send(struct frontend *frontend, uint32_t node, struct frontend_call call)
{
    uint64_t number = pending_add(frontend, node, (struct pending){.call = call});

    host_call(frontend->setup.sim, node, arrival_us(frontend),
              (struct host_call){arrive, frontend, number});
}

void frontend_return(struct frontend *frontend, uint32_t node, struct frontend_call call)
{
    uint64_t number = pending_add(frontend, node, (struct pending){.call = call});

    sim_call(frontend->setup.sim, arrival_us(frontend), arrive, frontend, number);
}

static void expire(void *data, uint64_t number)
{
    struct frontend *frontend = data;
    struct pending pending;

    check(pending_take(frontend, number, &pending));
    if (pending.life == frontend->lives[pending.node])
        pending.call.run(pending.call.data, pending.call.number);
}

void frontend_after(struct frontend *frontend, uint32_t node, uint64_t us,
                    struct frontend_call call)
{
    struct sim *sim = frontend->setup.sim;
    uint64_t number = pending_add(frontend, node, (struct pending){.call = call});

    host_call(sim, node, sim_now_us(sim) + us, (struct host_call){expire, frontend, number});
}

// ---- requests -----------------------------------------------------------------------------------

static const struct requester client = {.api = "simulated"}; // quotas apply only to clients

static uint64_t ticket_add(struct frontend *frontend, uint32_t node,
                           const struct frontend_question *question)
{
    struct pending pending = {.call = {.data = question->data, .number = question->number},
                              .answer = question->answer};

    return SIM_TICKET_LOCAL | pending_add(frontend, node, pending);
}

uint64_t frontend_ask(struct frontend *frontend, uint32_t node,
                      const struct frontend_question *question)
{
    return frontend_ask_native(frontend, node, question, NULL);
}

uint64_t frontend_ask_native(struct frontend *frontend, uint32_t node,
                             const struct frontend_question *question, bool *is_declining)
{
    struct event event = {.kind = EVENT_REQUEST,
                          .ticket = ticket_add(frontend, node, question),
                          .request = question->request,
                          .requester = &client,
                          .who = question->who};

    event.is_declining = is_declining;
    host_step(frontend->setup.sim, node, &event);
    return event.ticket;
}

void frontend_get(struct frontend *frontend, uint32_t node, struct quick_get *gets,
                  const struct frontend_question *questions, uint32_t count)
{
    enum { ROOM = 16 }; // bytes; so few that some batches are cut short
    struct event event = {.kind = EVENT_GETS,
                          .gets = gets,
                          .get_count = count,
                          .get_room = ROOM,
                          .requester = &client,
                          .who = questions[0].who};

    for (uint32_t i = 0; i < count; i++)
        gets[i].ticket = ticket_add(frontend, node, &questions[i]);
    host_step(frontend->setup.sim, node, &event);
    for (uint32_t i = 0; i < count; i++) {
        if (!gets[i].is_held)
            free(table_remove(&frontend->pending, gets[i].ticket & ~SIM_TICKET_LOCAL));
    }
}

void frontend_abandon(struct frontend *frontend, uint32_t node, uint64_t ticket)
{
    // A real port revokes the request, and cancels it if no reply follows.
    struct event event = {.kind = ticket % 2 ? EVENT_REVOKE : EVENT_CLIENT_GONE, .ticket = ticket};
    struct pending pending;

    if (pending_take(frontend, ticket & ~SIM_TICKET_LOCAL, &pending) &&
        pending.life == frontend->lives[node])
        host_step(frontend->setup.sim, node, &event);
}

void frontend_reply(struct frontend *frontend, uint64_t ticket, const struct reply *reply)
{
    struct pending pending;

    while (frontend && !pending_take(frontend, ticket & ~SIM_TICKET_LOCAL, &pending))
        frontend = frontend->next;
    if (frontend)
        pending.answer(pending.call.data, pending.call.number, reply);
}

// ---- the run ------------------------------------------------------------------------------------

bool frontend_resume(struct frontend *frontend, uint32_t node)
{
    bool any = false;

    for (; frontend; frontend = frontend->next)
        any |= frontend->workload->resume && frontend->workload->resume(frontend->data, node);
    return any;
}

void frontend_closed(struct frontend *frontend, uint32_t node)
{
    for (; frontend; frontend = frontend->next) {
        frontend->lives[node] += 1;
        if (frontend->workload->crashed)
            frontend->workload->crashed(frontend->data, node);
    }
}

void frontend_restrict(struct frontend *frontend, uint64_t nodes)
{
    for (; frontend; frontend = frontend->next)
        frontend->nodes = frontend->setup.nodes & nodes;
}

static void phase_await(struct frontend *frontend, enum frontend_phase phase)
{
    struct sim *sim = frontend->setup.sim;
    uint64_t until_us = sim_now_us(sim) + PHASE_US_MAX;

    while (frontend->workload->is_busy && frontend->workload->is_busy(frontend->data)) {
        if (sim_step(sim, until_us))
            continue;
        verdict_add(frontend->setup.verdict, VERDICT_UNANSWERED,
                    "the clients of the front end did not finish phase %d", (int)phase);
        return;
    }
}

void frontend_enter(struct frontend *frontend, enum frontend_phase phase)
{
    for (struct frontend *one = frontend; one; one = one->next)
        one->workload->phase(one->data, phase);
    if (phase == FRONTEND_FAULTS || phase == FRONTEND_STOP || phase == FRONTEND_ROLLING)
        return;
    for (; frontend; frontend = frontend->next)
        phase_await(frontend, phase);
}

void frontend_judge(struct frontend *frontend)
{
    for (; frontend; frontend = frontend->next) {
        if (frontend->workload->judge)
            frontend->workload->judge(frontend->data);
    }
}

struct frontend *frontend_new(const struct frontend_setup *setup,
                              const struct frontend_workload *workload, struct frontend *next)
{
    struct frontend *frontend = memory_new(sizeof *frontend);

    frontend->setup = *setup;
    frontend->nodes = setup->nodes ? setup->nodes : (UINT64_C(1) << sim_nodes(setup->sim)) - 1;
    frontend->workload = workload;
    frontend->next = next;
    frontend->next_number = next ? next->next_number + NUMBERS_EACH : 0;
    rng_init(&frontend->rng, rng_mix(rng_mix(setup->seed) ^ 0xf407) + frontend->next_number);
    frontend->data = workload->create(frontend);
    return frontend;
}

void frontend_free(struct frontend *frontend)
{
    struct pending *pending;
    size_t at = 0;

    if (!frontend)
        return;
    frontend_free(frontend->next);
    frontend->workload->destroy(frontend->data);
    while ((pending = table_next(&frontend->pending, &at)))
        free(pending);
    table_done(&frontend->pending);
    free(frontend);
}
