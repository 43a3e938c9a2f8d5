// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/faults.h"

#include "base/check.h"
#include "base/err.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"

#include <inttypes.h>
#include <stdlib.h>

enum { RESTART_US = 200000, RETRY_US = 500000, SECOND_US = 1000000 };

static const char *const fault_names[] = {
#define X(name, text, what) text,
    FAULT_MAP(X)
#undef X
};

struct faults *faults_new(const struct faults_setup *setup)
{
    struct faults *faults = memory_new(sizeof *faults);

    faults->setup = *setup;
    faults->sim = setup->sim;
    faults->nodes = sim_nodes(setup->sim);
    faults->layout = layout_of_knobs(setup->knobs);
    faults->list = memory_new(FAULTS_MAX * sizeof *faults->list);
    faults_draw(faults);
    return faults;
}

void faults_free(struct faults *faults)
{
    if (!faults)
        return;
    free(faults->list);
    free(faults);
}

// Records an incident for the shards that the node has held.
static void incident_note(struct faults *faults, unsigned kinds, uint32_t node)
{
    struct incidents *incidents = faults->setup.verdict->incidents;

    incidents_add(incidents, kinds, incidents->held[node], sim_now_us(faults->sim));
}

// ---- the supervisor -----------------------------------------------------------------------------

static void start_node(void *data, uint64_t number);

static void start_at(struct faults *faults, uint32_t node, uint64_t at_us)
{
    if (faults->starting[node])
        return;
    faults->starting[node] = true;
    sim_call(faults->sim, at_us, start_node, faults, node);
}

static bool victim_is_quorum(const struct faults *faults)
{
    const struct layout *layout = &faults->layout;

    return layout->count && layout->least[layout_region(layout, faults->victim)] < 2;
}

// An emptied disk is filled by the others, and read again when it has all that they know.
static void lose(struct faults *faults, uint64_t since_us, bool noticed)
{
    struct history_loss loss = {.node = faults->victim,
                                .since = since_us,
                                .at = sim_now_us(faults->sim),
                                .made_up = noticed};

    faults->destroyed = true;
    incident_note(faults, INCIDENT_DISK_LOST | (since_us ? INCIDENT_RESTORED : 0), faults->victim);
    if (since_us || victim_is_quorum(faults))
        incident_note(faults, INCIDENT_QUORUM_BROKEN, faults->victim);
    history_lose(faults->setup.history, &loss);
}

// What an operator does: a disk that is damaged is emptied, one that failed is tried again.
static void start_failed(struct faults *faults, uint32_t node, int err)
{
    uint64_t now_us = sim_now_us(faults->sim);

    if (err == ERR_DAMAGED && faults->destroyed && node == faults->victim) {
        host_empty(faults->sim, node);
        lose(faults, 0, true);
    } else if (err == ERR_IO) {
        host_fail_disk(faults->sim, node, 0, false);
    } else if (err != ERR_DISK_FULL) {
        verdict_add(faults->setup.verdict, VERDICT_STATE,
                    "n%" PRIu32 " does not start on a disk that only crashed: %s: %s", node + 1,
                    err_code(err), host_why(faults->sim, node));
        return;
    }
    start_at(faults, node, now_us + RETRY_US);
}

// Who puts an old copy back starts its node while the others run, as the manual says. Where the
// cluster changes more hangs on that than reads. Say that b and c of three members have decided
// about a record, and c is set back to before it voted. If b is away when c starts, a and c are as
// they would be had b and c decided nothing. Then they must be able to decide, since two are a
// majority. So no rule of theirs can keep them from it now, and there are two records of one epoch.
// It is the same with conditional writes, which b and c may have decided.
// (Where nobody decides anything the losses of the history say what reads may miss.)
static bool is_decided(const struct faults *faults)
{
    const uint64_t *at = faults->setup.knobs->at;

    return at[KNOB_MOVES_MS] || at[KNOB_FOLD_MS] || at[KNOB_FIGHTERS] ||
           knobs_use_frontend(faults->setup.knobs);
}

static bool is_too_early(const struct faults *faults, uint32_t node)
{
    bool early = false;

    if (!faults->is_old || node != faults->victim || !is_decided(faults))
        return false;
    for (uint32_t i = 0; i < faults->count; i++)
        early |= faults->list[i].going;
    for (uint32_t other = 0; other < faults->nodes; other++)
        early |= other != node && host_state(faults->sim, other) != HOST_UP;
    return early;
}

// The others write down only now and then how far a member has come (node/core/shard/met.c).
// Started anew they may know of nothing behind a recent image: such a disk is emptied, as the
// manual says. Who knows what is not looked at: it is enough that any of them was started since the
// image.
static void unknown_empty(struct faults *faults, uint32_t node)
{
    if (node != faults->victim || !faults->is_old || !is_decided(faults) || !faults->is_recent ||
        faults->restarted_us < faults->restored_us)
        return;
    host_empty(faults->sim, node);
    faults->is_old = false;
    faults->restored_us = 0;
    lose(faults, 0, true);
}

// Nothing goes wrong before the others have spoken to a disk that was set back.
static void calm_begin(struct faults *faults)
{
    const uint64_t *at = faults->setup.knobs->at;

    faults->is_old = false;
    if (is_decided(faults))
        faults->calm_until_us = sim_now_us(faults->sim) + SECOND_US +
                                2 * (1000 * at[KNOB_GOSSIP_MS] + at[KNOB_TAIL_US]);
}

static void start_node(void *data, uint64_t number)
{
    struct faults *faults = data;
    uint32_t node = (uint32_t)number;
    uint64_t now_us = sim_now_us(faults->sim);
    int err;

    faults->starting[node] = false;
    if (host_state(faults->sim, node) != HOST_DOWN || faults->held[node])
        return;
    if (now_us < faults->down_until_us[node] || is_too_early(faults, node)) {
        start_at(faults, node,
                 now_us < faults->down_until_us[node] ? faults->down_until_us[node]
                                                      : now_us + RETRY_US);
        return;
    }
    unknown_empty(faults, node);
    if (node != faults->victim)
        faults->restarted_us = now_us;
    err = host_start(faults->sim, node);
    if (err)
        start_failed(faults, node, err);
    else if (node == faults->victim && faults->is_old)
        calm_begin(faults);
}

void faults_closed(struct faults *faults, uint32_t node)
{
    uint64_t at_us = sim_now_us(faults->sim) + RESTART_US;

    if (!faults->held[node])
        start_at(faults, node,
                 at_us > faults->down_until_us[node] ? at_us : faults->down_until_us[node]);
}

void faults_hold(struct faults *faults, uint32_t node, bool hold)
{
    faults->held[node] = hold;
    if (hold)
        host_stop(faults->sim, node, HOST_POWER_OFF);
    else if (host_state(faults->sim, node) == HOST_DOWN)
        start_at(faults, node, sim_now_us(faults->sim) + 1);
}

static void take_down(struct faults *faults, uint32_t node, enum host_end how, uint64_t until_us)
{
    if (until_us > faults->down_until_us[node])
        faults->down_until_us[node] = until_us;
    host_stop(faults->sim, node, how);
}

// ---- the network --------------------------------------------------------------------------------

static void cut(struct faults *faults, uint32_t from, uint32_t to, bool on)
{
    uint32_t *count = &faults->cuts[from][to];

    if (from == to)
        return;
    *count += on ? 1u : -1u;
    net_cut(faults->sim, from, to, *count > 0);
}

// Whether the fault cuts from -> to.
static bool fault_cuts(const struct faults *faults, const struct fault *fault, uint32_t from,
                       uint32_t to)
{
    uint32_t nodes = faults->nodes;
    uint32_t one = (uint32_t)(fault->draw % nodes);
    uint32_t other = (uint32_t)((fault->draw >> 8) % nodes);
    uint64_t side = fault->draw >> 16;
    uint32_t gap = from > to ? from - to : to - from;

    switch (fault->kind) {
    case FAULT_ONE_WAY:
        return from == one && to == other;
    case FAULT_HALVES:
        return (side >> from & 1) != (side >> to & 1);
    case FAULT_ISOLATE:
    case FAULT_CUT_OFF:
        return from == one || to == one;
    case FAULT_BRIDGE:
        return from != one && to != one && (side >> from & 1) != (side >> to & 1);
    case FAULT_WAN_CUT:
        return layout_cuts(&faults->layout, fault->draw, from, to);
    case FAULT_RING:
        return gap != 1 && gap != nodes - 1;
    default:
        return false;
    }
}

static void cuts(struct faults *faults, const struct fault *fault, bool on)
{
    for (uint32_t from = 0; from < faults->nodes; from++) {
        for (uint32_t to = 0; to < faults->nodes; to++) {
            if (fault_cuts(faults, fault, from, to))
                cut(faults, from, to, on);
        }
    }
}

// Holds what the node sends, or what it is sent. Gossip notices nothing, and no link breaks.
static void packets_hold(struct faults *faults, const struct fault *fault, uint32_t node)
{
    uint64_t until_us = sim_now_us(faults->sim) + fault->length_us;
    uint64_t others = fault->draw >> 9 & 1 ? UINT64_MAX : fault->draw >> 16;
    bool is_outgoing = fault->draw >> 8 & 1;

    for (uint32_t other = 0; other < faults->nodes; other++) {
        if (other != node && others >> other & 1)
            net_hold(faults->sim, is_outgoing ? node : other, is_outgoing ? other : node, until_us);
    }
}

// ---- disks --------------------------------------------------------------------------------------

// Where damage makes the next start fail the disk is emptied, and the node must be able to fill.
static void rot(struct faults *faults, const struct fault *fault)
{
    static const enum tree_table tables[] = {TREE_OBJECTS, TREE_OBJECTS, TREE_OBJECTS, TREE_OBJECTS,
                                             TREE_RESTS,   TREE_DOTS,    TREE_CLOCKS,  TREE_META};
    uint32_t choice = (uint32_t)(fault->draw >> 59);
    bool log = choice / 8 == 0;
    bool done = log ? host_rot_log(faults->sim, faults->victim, fault->draw)
                    : host_rot_tree(faults->sim, faults->victim, tables[choice % 8], fault->draw);

    if (done && fault->draw >> 58 & 1)
        host_rot_feed(faults->sim, faults->victim, rng_mix(fault->draw));
    faults->corrupted |= done;
    if (done)
        lose(faults, 0, false);
}

static void hide(struct faults *faults, const struct fault *fault)
{
    if (!host_hide_tree(faults->sim, faults->victim, fault->draw))
        return;
    faults->hidden = faults->corrupted = true;
    lose(faults, 0, false);
}

// What was deleted meanwhile is there again, as on a disk that is put back.
static void show(struct faults *faults)
{
    struct history_loss loss = {
        .node = faults->victim, .at = sim_now_us(faults->sim), .revives = true};

    host_show_tree(faults->sim, faults->victim);
    if (!faults->destroyed)
        return;
    faults->shown = true;
    incident_note(faults, INCIDENT_DISK_LOST | INCIDENT_QUORUM_BROKEN, faults->victim);
    history_lose(faults->setup.history, &loss);
}

// The first time an image is taken, the next time it is put back.
static void roll_back(struct faults *faults, const struct fault *fault)
{
    enum { RECENT_US = 11 * SECOND_US };
    uint64_t now_us = sim_now_us(faults->sim);

    if (!faults->saved_us) {
        host_save(faults->sim, faults->victim);
        faults->saved_us = now_us;
        return;
    }
    take_down(faults, faults->victim, HOST_POWER_OFF, now_us + fault->length_us);
    host_restore(faults->sim, faults->victim);
    lose(faults, faults->saved_us, false);
    faults->is_old = true;
    faults->is_recent = now_us < faults->saved_us + RECENT_US;
    faults->restored_us = faults->saved_us;
    faults->saved_us = 0;
}

// From now on it answers no read without what the others know.
void faults_set_back(struct faults *faults, uint32_t node)
{
    if (node == faults->victim && faults->restored_us)
        lose(faults, faults->restored_us, true);
    faults->restored_us = 0;
}

// A memtable can mask a corrupt record, so corruption can also destroy writes that are acknowledged
// after the fault. That is permitted only with an alarm, and only where one replica is a quorum.
// Writes that another node has acknowledged must still survive.
void faults_write_lost(struct faults *faults, uint32_t node)
{
    if (faults_victim(faults) == (int)node)
        incident_note(faults, INCIDENT_WRITE_LOST, node);
    if (faults_victim(faults) == (int)node && victim_is_quorum(faults))
        lose(faults, 0, false);
}

static void empty(struct faults *faults, const struct fault *fault)
{
    take_down(faults, faults->victim, HOST_POWER_OFF, sim_now_us(faults->sim) + fault->length_us);
    host_empty(faults->sim, faults->victim);
    faults->is_old = false;
    faults->restored_us = 0; // the empty disk may be taken for a restored one, but has lost more
    lose(faults, 0, true);
}

// A region that the operator can remove stays away until the faults end.
static void region_fail(struct faults *faults, const struct fault *fault)
{
    bool loses = fault->kind == FAULT_REGION_LOST;
    const struct layout *layout = &faults->layout;
    uint64_t nodes = layout->nodes[loses ? (uint64_t)layout->losable : fault->draw % layout->count];
    uint64_t now_us = sim_now_us(faults->sim);
    uint64_t length_us = loses && faults->setup.knobs->at[KNOB_GAIN]
                             ? faults->setup.knobs->at[KNOB_SECONDS] * SECOND_US
                             : fault->length_us;

    for (uint32_t node = 0; node < faults->nodes; node++) {
        if (nodes >> node & 1)
            take_down(faults, node, HOST_POWER_OFF, now_us + length_us);
        if (!loses || !(nodes >> node & 1))
            continue;
        host_empty(faults->sim, node);
        history_lose(faults->setup.history,
                     &(struct history_loss){.node = node, .at = now_us, .made_up = true});
        incident_note(faults, INCIDENT_DISK_LOST | INCIDENT_QUORUM_BROKEN, node);
        faults->lost = nodes;
        faults->destroyed = true;
    }
}

// One clock is wrong at a time, so the median is right. But a sole member follows its own clock.
static bool clock_is_outvoted(const struct faults *faults)
{
    const uint64_t *at = faults->setup.knobs->at;
    uint64_t members = at[at[KNOB_MOVES_MS] ? KNOB_REPLICAS : KNOB_NODES]; // at least

    if (faults->layout.count)
        members = layout_least(&faults->layout);
    return members > 1;
}

static void begin_clock(struct faults *faults, const struct fault *fault)
{
    static const int64_t jumps[] = {1000, 60000, 3600000, INT64_C(315576000000)};
    int64_t jump = jumps[(fault->draw >> 8) % 4];
    int32_t drift = (int32_t)(fault->draw >> 32) % 1000;
    bool is_jump = fault->draw >> 17 & 1;
    unsigned kinds = INCIDENT_CLOCK_WRONG | (is_jump && jump == jumps[3] ? INCIDENT_CLOCK_FAR : 0) |
                     (clock_is_outvoted(faults) ? 0 : INCIDENT_CLOCK_TRUSTED);

    incidents_add(faults->setup.verdict->incidents, kinds, ALL_SLOTS, sim_now_us(faults->sim));
    if (is_jump)
        host_set_wall(faults->sim, faults->liar, fault->draw >> 16 & 1 ? jump : -jump);
    else
        host_drift_wall(faults->sim, faults->liar, drift);
}

// Only one wall clock may be wrong, so it keeps running when all machines are suspended.
static bool suspends_all(const struct fault *fault)
{
    return fault->draw % 4 == 0;
}

static void begin_suspend(struct faults *faults, const struct fault *fault)
{
    enum host_clocks stopped = fault->draw % 4 < 2 ? CLOCKS_MONOTONIC : CLOCKS_BOTH;

    incidents_add(faults->setup.verdict->incidents,
                  INCIDENT_CLOCK_WRONG | (clock_is_outvoted(faults) ? 0 : INCIDENT_CLOCK_TRUSTED),
                  ALL_SLOTS, sim_now_us(faults->sim));
    for (uint32_t node = 0; node < faults->nodes; node++) {
        if (node == faults->liar || suspends_all(fault))
            host_suspend(faults->sim, node, stopped);
    }
}

static void wall_correct(void *data, uint64_t node)
{
    struct sim *sim = data;

    if (host_wall_ms(sim, (uint32_t)node) != sim_wall_ms(sim))
        host_set_wall(sim, (uint32_t)node, 0);
}

static void end_suspend(struct faults *faults, const struct fault *fault)
{
    enum { NTP_US_MAX = 5 * SECOND_US };
    struct sim *sim = faults->sim;

    for (uint32_t node = 0; node < faults->nodes; node++) {
        if (node == faults->liar || suspends_all(fault))
            host_resume(sim, node);
    }
    sim_call(sim, sim_now_us(sim) + (fault->draw >> 8) % NTP_US_MAX, wall_correct, sim,
             faults->liar);
}

// ---- proposers ----------------------------------------------------------------------------------

static void proposer_kill(void *data, uint64_t number)
{
    struct faults *faults = data;
    const struct fault *fault = &faults->list[number / SIM_NODES_MAX];
    uint32_t node = number % SIM_NODES_MAX;
    uint64_t now_us = sim_now_us(faults->sim);

    if (faults->ended || now_us < faults->calm_until_us)
        return;
    sim_tell(faults->sim, (int)node, "dies as the proposer");
    probe_hit(faults->sim, PROBE_PROPOSER_DIED);
    take_down(faults, node, fault->draw >> 8 & 1 ? HOST_KILLED : HOST_POWER_OFF,
              now_us + fault->length_us);
}

// The proposer dies while it gathers reports, in either phase of Paxos, or as it decides.
void faults_message(struct faults *faults, uint32_t from, uint32_t to,
                    const struct message *message)
{
    static const enum message_kind moments[] = {MESSAGE_READY, MESSAGE_PROMISE, MESSAGE_ACCEPT,
                                                MESSAGE_ACCEPTED};
    const struct fault *fault = faults->ambush;
    bool is_sender = message->kind == MESSAGE_PROMISE || message->kind == MESSAGE_ACCEPT;
    uint64_t delay_us;

    if (!fault || message->kind != moments[fault->draw % 4] || to >= faults->nodes)
        return;
    faults->ambush = NULL;
    delay_us = 1 + (fault->draw >> 16) % (3 * faults->setup.knobs->at[KNOB_DELAY_US] + 1);
    sim_call(faults->sim, sim_now_us(faults->sim) + delay_us, proposer_kill, faults,
             (uint64_t)(fault - faults->list) * SIM_NODES_MAX + (is_sender ? from : to));
}

// ---- happening ----------------------------------------------------------------------------------

static void begin_process(struct faults *faults, const struct fault *fault, uint32_t node)
{
    uint64_t until_us = sim_now_us(faults->sim) + fault->length_us;

    switch (fault->kind) {
    case FAULT_KILL:
        take_down(faults, node, HOST_KILLED, until_us);
        break;
    case FAULT_POWER:
        take_down(faults, node, HOST_POWER_OFF, until_us);
        break;
    case FAULT_RESTART:
        host_terminate(faults->sim, node);
        break;
    case FAULT_ALL_DOWN:
        for (uint32_t i = 0; i < faults->nodes; i++)
            take_down(faults, i, fault->draw >> i & 1 ? HOST_KILLED : HOST_POWER_OFF, until_us);
        break;
    default:
        host_pause(faults->sim, node);
        break;
    }
}

static void begin_disk(struct faults *faults, const struct fault *fault, uint32_t node)
{
    struct sim *sim = faults->sim;

    switch (fault->kind) {
    case FAULT_SLOW_DISK:
        host_slow_disk(sim, node, 2 + (uint32_t)(fault->draw >> 8) % 100);
        break;
    case FAULT_STALL:
        host_stall_disk(sim, node, sim_now_us(sim) + fault->length_us);
        break;
    case FAULT_HANG:
        faults->hung = UINT64_C(1) << node;
        host_hang_disk(sim, node, fault->draw >> 8 & 3 ? HANG_ALL : HANG_CHECKPOINTS);
        break;
    case FAULT_FULL:
        incident_note(faults, INCIDENT_LOG_TRIMMED | INCIDENT_DISK_FULL, node);
        host_fill_disk(sim, node, (uint32_t)(fault->draw >> 8) % 3);
        break;
    case FAULT_DISK_ERROR:
        incident_note(faults, INCIDENT_LOG_TRIMMED, node);
        host_fail_disk(sim, node, 1 + (fault->draw >> 8) % 60, false);
        break;
    case FAULT_CLOCK:
        begin_clock(faults, fault);
        break;
    case FAULT_ROT:
        rot(faults, fault);
        break;
    case FAULT_HIDE:
        hide(faults, fault);
        break;
    case FAULT_ROLLBACK:
        roll_back(faults, fault);
        break;
    default:
        empty(faults, fault);
        break;
    }
}

static void begin(struct faults *faults, struct fault *fault)
{
    struct sim *sim = faults->sim;
    uint32_t node = (uint32_t)(fault->draw % faults->nodes);
    uint32_t other = (uint32_t)((fault->draw >> 8) % faults->nodes);

    if (fault->kind <= FAULT_PAUSE || fault->kind == FAULT_RESTART ||
        fault->kind == FAULT_LONG_PAUSE) {
        begin_process(faults, fault, node);
    } else if (fault->kind == FAULT_SUSPEND) {
        begin_suspend(faults, fault);
    } else if (fault->kind == FAULT_PROPOSER) {
        faults->ambush = fault;
    } else if (fault->kind == FAULT_LATE) {
        packets_hold(faults, fault, node);
    } else if (fault->kind <= FAULT_RING || fault->kind == FAULT_WAN_CUT ||
               fault->kind == FAULT_CUT_OFF) {
        cuts(faults, fault, true);
    } else if (fault->kind == FAULT_REGION_DOWN || fault->kind == FAULT_REGION_LOST) {
        region_fail(faults, fault);
    } else if (fault->kind >= FAULT_SLOW_DISK) {
        begin_disk(faults, fault, node);
    } else if (fault->kind == FAULT_SLOW_LINK) {
        if (node != other)
            net_slow(sim, node, other, 2 + (uint32_t)(fault->draw >> 16) % 100);
    } else if (fault->kind == FAULT_HALF_OPEN) {
        net_half_open(sim, node, other);
    } else if (fault->kind == FAULT_RESET) {
        net_reset(sim, node, other);
    } else if (fault->kind == FAULT_FALSE_DEATH) {
        net_call_dead(sim, node, other, sim_now_us(sim) + fault->length_us);
    } else {
        sim_cut_clients(sim, node, true);
    }
}

static void end_full(struct faults *faults, uint32_t node)
{
    incident_note(faults, INCIDENT_DISK_FULL, node);
    host_room_disk(faults->sim, node);
}

static void end(struct faults *faults, struct fault *fault)
{
    struct sim *sim = faults->sim;
    uint32_t node = (uint32_t)(fault->draw % faults->nodes);
    uint32_t other = (uint32_t)((fault->draw >> 8) % faults->nodes);

    if (fault->kind == FAULT_PAUSE || fault->kind == FAULT_LONG_PAUSE)
        host_resume(sim, node);
    else if (fault->kind == FAULT_SUSPEND)
        end_suspend(faults, fault);
    else if (fault->kind == FAULT_SLOW_LINK && node != other)
        net_slow(sim, node, other, 1);
    else if (fault->kind == FAULT_CLIENTS)
        sim_cut_clients(sim, node, false);
    else if (fault->kind == FAULT_SLOW_DISK)
        host_slow_disk(sim, node, 1);
    else if (fault->kind == FAULT_FULL)
        end_full(faults, node);
    else if (fault->kind == FAULT_CLOCK)
        host_set_wall(sim, faults->liar, 0);
    else if (fault->kind == FAULT_HIDE && fault->draw >> 62 & 1) // else for good
        show(faults);
    else
        cuts(faults, fault, false);
}

static void fault_end(void *data, uint64_t number)
{
    struct faults *faults = data;
    struct fault *fault = &faults->list[number];

    if (!fault->going)
        return;
    fault->going = false;
    end(faults, fault);
}

static void fault_begin(void *data, uint64_t number)
{
    struct faults *faults = data;
    struct fault *fault = &faults->list[number];

    if (faults->ended)
        return;
    if (sim_now_us(faults->sim) < faults->calm_until_us) {
        sim_call(faults->sim, faults->calm_until_us, fault_begin, faults, number);
        return;
    }
    fault->going = true;
    faults->happened += 1;
    sim_tell(faults->sim, -1, "fault %" PRIu64 ": %s", number, fault_names[fault->kind]);
    sim_mark(faults->sim, 'f', number, fault->kind);
    begin(faults, fault);
    sim_call(faults->sim, sim_now_us(faults->sim) + fault->length_us, fault_end, faults, number);
}

void faults_begin(struct faults *faults)
{
    uint64_t now_us = sim_now_us(faults->sim);

    for (uint32_t i = 0; i < faults->count; i++) {
        if (fault_is_kept(faults->setup.kept, i))
            sim_call(faults->sim, now_us + faults->list[i].at_us, fault_begin, faults, i);
    }
}

void faults_end(struct faults *faults)
{
    struct sim *sim = faults->sim;

    faults->ended = true;
    for (uint32_t i = 0; i < faults->count; i++)
        fault_end(faults, i);
    net_heal(sim);
    for (uint32_t node = 0; node < faults->nodes; node++) {
        host_resume(sim, node);
        wall_correct(sim, node);
        host_fail_disk(sim, node, 0, false);
        host_slow_disk(sim, node, 1);
        host_stall_disk(sim, node, sim_now_us(sim));
        faults->down_until_us[node] = 0;
        if (host_state(sim, node) == HOST_DOWN && !faults->held[node]) {
            faults->starting[node] = false; // sooner than was planned
            start_at(faults, node, sim_now_us(sim) + 1);
        }
    }
}

void faults_end_hang(struct faults *faults)
{
    if (faults->hung)
        host_hang_disk(faults->sim, (uint32_t)__builtin_ctzll(faults->hung), HANG_NONE);
    faults->hung = 0;
}

bool faults_explain_alarms(const struct faults *faults, bool doubled)
{
    return faults->shown || (faults->hidden && doubled);
}

int faults_victim(const struct faults *faults)
{
    return faults->destroyed ? (int)faults->victim : -1;
}

bool faults_is_victim(const struct faults *faults, uint32_t node)
{
    return faults_victim(faults) == (int)node || faults->lost >> node & 1;
}
