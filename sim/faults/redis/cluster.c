// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/cluster.h"

#include "base/check.h"

#include <stdlib.h>

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    struct redis_cluster *cluster = data;

    if (ticket & SIM_TICKET_LOCAL) {
        frontend_reply(cluster->ports.frontend, ticket, reply);
    } else {
        cluster->is_asking = false;
        cluster->failures += reply->err != 0;
        if (cluster->answered)
            cluster->answered(cluster, reply);
    }
}

static bool on_resume(void *data, uint32_t node)
{
    struct redis_cluster *cluster = data;

    return cluster->ports.frontend && redis_ports_resume(&cluster->ports, node);
}

static void on_closed(void *data, uint32_t node)
{
    struct redis_cluster *cluster = data;

    frontend_closed(cluster->ports.frontend, node);
    redis_ports_crashed(&cluster->ports, node);
}

static void *nothing_create(struct frontend *frontend)
{
    (void)frontend;
    return NULL;
}

void redis_cluster_init(struct redis_cluster *cluster, struct sim_settings *settings,
                        struct verdict *verdict)
{
    static const struct frontend_workload workload = {.create = nothing_create, .destroy = free};
    struct frontend_setup setup = {.verdict = verdict, .seed = settings->seed};

    check(!verdict->incidents); // they belong to another cluster
    settings->data = cluster;
    settings->calls.reply = settings->calls.local_reply = on_reply;
    settings->calls.resume = on_resume;
    settings->calls.closed = on_closed;
    setup.sim = cluster->sim = sim_new(settings);
    cluster->ports.frontend = frontend_new(&setup, &workload, NULL);
}

void redis_cluster_done(struct redis_cluster *cluster)
{
    sim_free(cluster->sim);
    frontend_free(cluster->ports.frontend);
    redis_ports_done(&cluster->ports);
}

void redis_cluster_ask(struct redis_cluster *cluster, uint32_t node, const struct request *request)
{
    cluster->is_asking = true;
    sim_ask(cluster->sim, node, sim_ticket(++cluster->requests, request->method), request);
}
