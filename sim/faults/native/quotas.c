// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/native/quotas.h"

#include "base/check.h"
#include "base/err.h"
#include "sim/cluster/world/host.h"

#include <stdlib.h>

enum { CHANGE_US = 500000, LIFT_ATTEMPTS = 12 };

struct quota_changer {
    struct frontend *frontend;
    struct rng rng;
    bool restricts;
};

static void answered(void *data, uint64_t node, const struct reply *reply)
{
    sim_tell(((struct quota_changer *)data)->frontend->setup.sim, (int)node, "change of quotas: %s",
             err_code(reply->err));
}

static void change(void *data, uint64_t node)
{
    struct quota_changer *changer = data;
    struct request request;
    struct quota *quota = &request.bucket_set.properties.quota;

    request_init(&request, METHOD_BUCKET_SET);
    request.set = BUCKET_SET_MAX_RATE | BUCKET_SET_MAX_BYTES;
    if (changer->restricts && rng_below(&changer->rng, 2))
        quota->max_rate = UINT64_C(1) << rng_below(&changer->rng, 8);
    if (changer->restricts && rng_below(&changer->rng, 2))
        quota->max_bytes = UINT64_C(1) << rng_below(&changer->rng, 12);
    if (host_node(changer->frontend->setup.sim, (uint32_t)node))
        (void)frontend_ask(
            changer->frontend, (uint32_t)node,
            &(struct frontend_question){&request, {.is_node = true}, answered, changer, node});
}

// Asks the nodes in turn.
static void change_send(struct quota_changer *changer, uint64_t turn)
{
    uint32_t node = (uint32_t)(turn % sim_nodes(changer->frontend->setup.sim));

    frontend_send(changer->frontend, node, (struct frontend_call){change, changer, node});
}

static void tick(void *data, uint64_t turn)
{
    struct quota_changer *changer = data;
    struct sim *sim = changer->frontend->setup.sim;

    if (!changer->restricts)
        return;
    change_send(changer, turn);
    sim_call(sim, sim_now_us(sim) + CHANGE_US, tick, changer, turn + 1);
}

// A node that returns can bring an earlier change with it, so the quotas are lifted more than once.
static void phase_begin(void *data, enum frontend_phase phase)
{
    struct quota_changer *changer = data;
    struct sim *sim = changer->frontend->setup.sim;
    bool lifts = phase == FRONTEND_CORE || phase == FRONTEND_ROLLING || phase == FRONTEND_HEALTHY;

    changer->restricts = phase == FRONTEND_FAULTS;
    tick(changer, 0);
    for (uint64_t turn = 0; lifts && turn < LIFT_ATTEMPTS; turn++) {
        change_send(changer, turn);
        sim_run(sim, sim_now_us(sim) + CHANGE_US);
    }
}

static void *create(struct frontend *frontend)
{
    struct quota_changer *changer = memory_new(sizeof *changer);

    changer->frontend = frontend;
    rng_init(&changer->rng, rng_mix(frontend->setup.seed) ^ 0x9074);
    return changer;
}

const struct frontend_workload quotas_workload = {
    .create = create, .destroy = free, .phase = phase_begin};
