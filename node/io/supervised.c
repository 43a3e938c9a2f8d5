// SPDX-License-Identifier: Apache-2.0
#include "node/io/supervised.h"

#include "node/io/config/processes.h"
#include "node/io/loop/board.h"
#include "node/io/supervisor.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static struct board_slot *slot_of(const struct settings *settings)
{
    const struct processes *processes = &settings->processes;

    return processes->board ? &processes->board->slots[processes->number - 1] : NULL;
}

void supervised_share(const struct supervised *process, struct port *port)
{
    const struct settings *settings = process->settings;

    port->listener.is_shared =
        slot_of(settings) && (port == &process->web->port || processes_share_redis(settings));
    port->listener.is_held |= port->listener.is_shared && settings->processes.number > 1;
}

int supervised_explain_port(const struct settings *settings, struct buffer *why)
{
    const struct processes *processes = &settings->processes;

    if (processes->number > 1)
        buffer_add_format(why,
                          "; process %" PRIu32 " adds %" PRIu32 " to the configured ports: "
                          "choose other ports or another process-port-step",
                          processes->number, processes->port_offset);
    if (settings->dev)
        buffer_add_format(why, "; with --listen :0, --dev chooses free ports for all APIs");
    return ERR_CONNECT;
}

int supervised_verify(const struct settings *settings, const struct loop *loop)
{
    uint32_t needed = processes_needed(settings, node_topology(loop->turn.node), loop->turn.self);
    struct buffer why = {0};
    int err = processes_verify(settings, needed, &why);

    if (err)
        log_alarm("%.*s", (int)why.size, (const char *)why.data);
    buffer_done(&why);
    return err;
}

int supervised_ready(const struct supervised *process, const struct places *places,
                     const char *host)
{
    const struct settings *settings = process->settings;
    struct board *board = settings->processes.board;

    if (!board)
        return supervisor_announce(settings, places);
    if (settings->processes.number == 1 && !board->host[0]) {
        board->places = *places;
        snprintf(board->host, sizeof board->host, "%s", host);
    }
    slot_of(settings)->alive_ms = loop_now_us() / 1000;
    kill(getppid(), SIGUSR1);
    return 0;
}

// With access on, a process outside the topology would refuse its share of the clients.
void supervised_learn(const struct supervised *process, const struct topology *topology,
                      uint64_t self)
{
    struct listener *shared[] = {&process->web->port.listener, &process->redis->port.listener};
    const struct settings *settings = process->settings;
    int index = topology_member(topology, self);
    bool is_member = index >= 0 && topology->members[index].role != ROLE_DEAD;

    if (!slot_of(settings))
        return;
    slot_of(settings)->has_cluster = true;
    for (size_t i = 0; i < 2 && settings->processes.number > 1; i++) {
        if (shared[i]->is_shared)
            (void)listener_hold(shared[i], !is_member);
    }
}

void supervised_sweep(const struct supervised *process)
{
    if (!slot_of(process->settings))
        return;
    slot_of(process->settings)->alive_ms = loop_now_us() / 1000;
    if (process->settings->http.given)
        web_metrics_publish(process->web);
}

void supervised_closing(const struct supervised *process)
{
    if (slot_of(process->settings))
        slot_of(process->settings)->is_closing = true;
}

bool supervised_must_hurry(const struct supervised *process)
{
    const struct board *board = process->settings->processes.board;

    return !board || board->stop_signals > 1;
}
