// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/wan.h"

#include "node/core/abandoned/abandoned.h"
#include "node/data/region.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/check/machines.h"
#include "sim/faults/check/running.h"
#include "sim/faults/checker/placed.h"

#include <inttypes.h>

enum { SECOND_US = 1000000, FORM_SECONDS = 900, PLAN_SECONDS = 5, STEADY_TAIL_US = 5000 };

void wan_done(struct wan *wan)
{
    table_done(&wan->crossed);
    table_done(&wan->background);
}

// ---- observers ----------------------------------------------------------------------------------

static uint32_t copies_in(const struct topology *topology, uint32_t region)
{
    return (uint32_t)__builtin_popcount(topology_region_ranks(topology, 0, region_names[region]));
}

void wan_see_topology(struct running *run, const struct topology *topology)
{
    const struct layout *layout = &run->layout;
    struct wan *wan = &run->wan;
    bool had_last = wan->has_last;

    if (!layout->count || topology->epoch <= wan->epoch || !topology->regions.count)
        return;
    wan->epoch = topology->epoch;
    wan->has_last = copies_in(topology, layout->count - 1);
    placed_check_regions(topology, &run->verdict);
    probe_hit(run->sim, PROBE_REGIONS_PLACED);
    if (wan->is_formed && wan->has_last && !had_last)
        probe_hit(run->sim, PROBE_REGION_GAINED);
    for (uint32_t region = 0; wan->is_formed && region < layout->count; region++) {
        uint32_t copies = copies_in(topology, region);

        if (copies < layout->least[region] || copies > layout->copies[region])
            verdict_add(&run->verdict, VERDICT_PLACED,
                        "epoch %" PRIu64 ": %s has %" PRIu32 " replicas, which no plan asked for",
                        topology->epoch, region_names[region], copies);
    }
}

void wan_see_holders(struct running *run, const struct asked *asked, uint64_t holders)
{
    for (uint32_t region = 0; region < run->layout.count; region++) {
        int count = __builtin_popcountll(holders & run->layout.nodes[region]);

        if (count < asked->durable_in[region])
            verdict_add(&run->verdict, VERDICT_QUORUM,
                        "op %" PRIu64 " is acknowledged at w=%s while %d nodes in %s have it on "
                        "stable storage",
                        asked->number, level_name(asked->word), count, region_names[region]);
    }
}

static void see_crossing(struct running *run, uint32_t region, const struct message *message)
{
    const struct run *dot = message->replica.delta.dots.runs;
    uint64_t key = users_key_number(message->replica.bucket, message->replica.key);
    uint64_t id = rng_mix(rng_mix(rng_mix(dot->actor) + dot->first) + key) + region;

    if (table_find(&run->wan.crossed, id))
        verdict_add(&run->verdict, VERDICT_WAN,
                    "without any fault, a write of k%" PRIu64 " is sent to %s again at %" PRIu64,
                    key, region_names[region], sim_now_us(run->sim));
    table_set(&run->wan.crossed, id, run);
    probe_hit(run->sim, PROBE_CROSSED_ONCE);
}

static bool moves_writes(const struct message *message)
{
    return message->kind == MESSAGE_SYNC || message->kind == MESSAGE_FILL ||
           (message->kind == MESSAGE_FORWARD && method_writes(message->request->method));
}

// The rebuild of a corrupt record reads from all regions.
static bool awaits_answer(const struct running *run, const struct message *message)
{
    return message->kind == MESSAGE_FORWARD || message->kind == MESSAGE_CONFIRM ||
           (message->kind == MESSAGE_APPLY && message->op) ||
           (message->kind == MESSAGE_READ && faults_victim(run->faults) < 0);
}

// A region without replicas gets no `local` requests, but a watcher can make it read bucket
// properties from another region.
static bool has_clients(const struct running *run, uint32_t node)
{
    return copies_in(run->moves.newest, layout_region(&run->layout, node)) > 0;
}

// An abandoned put must be read from a majority of all owners. The read is remembered, because it
// may ask further owners after the node has lost interest in it.
static bool is_background_read(struct running *run, uint32_t from, const struct message *message)
{
    uint64_t id = rng_mix(message->op) + from;

    if (message->kind != MESSAGE_READ || !run->layout.count)
        return false;
    if (abandoned_is_read_by(host_node(run->sim, from), message->op))
        table_set(&run->wan.background, id, run);
    return table_find(&run->wan.background, id);
}

void wan_see_message(struct running *run, uint32_t from, uint32_t to, const struct message *message)
{
    uint32_t region = layout_region(&run->layout, to);
    enum wan_watch watch = run->wan.watch;

    if (is_background_read(run, from, message) || region == layout_region(&run->layout, from))
        return;
    if (message->kind == MESSAGE_APPLY && message->replica.guest)
        verdict_add(&run->verdict, VERDICT_WAN,
                    "n%" PRIu32 " uses n%" PRIu32 " in another region as a fallback node", from + 1,
                    to + 1);
    else if (watch == WAN_HEALTHY && message->kind == MESSAGE_APPLY &&
             message->replica.delta.dots.count)
        see_crossing(run, region, message);
    else if ((watch == WAN_HEALTHY && moves_writes(message)) ||
             (watch == WAN_CUT && has_clients(run, from) && awaits_answer(run, message)))
        verdict_add(&run->verdict, VERDICT_WAN,
                    "%s, n%" PRIu32 " sends %s to n%" PRIu32 " in %s at %" PRIu64,
                    watch == WAN_CUT ? "for a local request" : "without any fault", from + 1,
                    message_name(message->kind), to + 1, region_names[region],
                    sim_now_us(run->sim));
}

// ---- phases -------------------------------------------------------------------------------------

static void pass(struct running *run, uint64_t us)
{
    sim_run(run->sim, sim_now_us(run->sim) + us);
}

// Afterwards no node may use what it has cached of the earlier defaults.
static bool defaults_set(struct running *run)
{
    enum { TICKETS = 1 << 29, CACHED_SECONDS = 70 };
    struct request request;

    request_init(&request, METHOD_BUCKET_SET);
    request.set = BUCKET_SET_R | BUCKET_SET_W;
    request.bucket_set.properties.r = request.bucket_set.properties.w = LEVEL_LOCAL;
    request.timeout_ms = PLAN_SECONDS * 1000;
    for (uint32_t i = 0; i < FORM_SECONDS / PLAN_SECONDS && !run->wan.has_defaults; i++) {
        sim_ask(run->sim, 0, sim_ticket(TICKETS + i, METHOD_BUCKET_SET), &request);
        pass(run, PLAN_SECONDS * SECOND_US);
    }
    pass(run, CACHED_SECONDS * SECOND_US);
    if (!run->wan.has_defaults)
        verdict_add(&run->verdict, VERDICT_UNANSWERED, "the default levels cannot be set");
    return run->wan.has_defaults;
}

bool wan_form(struct running *run)
{
    uint32_t regions = run->layout.count - (uint32_t)run->knobs.at[KNOB_GAIN];
    char why[MOVES_WHY_SIZE] = "the plan is refused";

    for (uint32_t second = 0; second < FORM_SECONDS && !run->wan.is_formed; second++) {
        if (moves_look(&run->moves)->regions.count == regions)
            run->wan.is_formed = moves_settled(&run->moves, why, sizeof why);
        else if (second % PLAN_SECONDS == 1)
            moves_spread(&run->moves, regions);
        pass(run, SECOND_US);
    }
    if (!run->wan.is_formed)
        verdict_add(&run->verdict, VERDICT_UNANSWERED, "the regions get no replicas: %s", why);
    return run->wan.is_formed && (!run->knobs.at[KNOB_LOCAL_DEFAULT] || defaults_set(run));
}

static void clients_run(struct running *run, enum users_mode mode, enum wan_watch watch)
{
    struct users *users = run->users;

    users->mode = mode;
    users->within = machines_keep_up(&run->knobs);
    run->wan.watch = watch;
    users_start(users);
    pass(run, SECOND_US);
    users->stopped = true;
    pass(run, UINT64_C(1000) * users_timeout_ms(users) + 2 * SECOND_US);
    run->wan.watch = WAN_UNWATCHED;
    users->within = false;
}

// One node restarts behind the partition, or stays down if its region keeps a majority. A node
// with a corrupt disk is left alone, because it might come back empty and have to wait for the WAN.
static void node_fail(struct running *run, uint32_t node, bool stays_down)
{
    if (faults_is_victim(run->faults, node))
        return;
    if (stays_down && copies_in(run->moves.newest, layout_region(&run->layout, node)) >= 3) {
        faults_hold(run->faults, node, true);
        run->users->nodes &= ~(UINT64_C(1) << node);
    } else {
        host_stop(run->sim, node, HOST_KILLED);
    }
}

static void regions_part(struct running *run)
{
    for (uint32_t from = 0; from < sim_nodes(run->sim); from++) {
        for (uint32_t to = 0; to < sim_nodes(run->sim); to++)
            net_cut(run->sim, from, to,
                    layout_region(&run->layout, from) != layout_region(&run->layout, to));
    }
}

void wan_phase(struct running *run)
{
    uint64_t draw = rng_mix(rng_mix(run->trial->seed) ^ 0x3a2c07);
    uint32_t node = (uint32_t)(draw % sim_nodes(run->sim));

    run->users->nodes = 0;
    for (uint32_t region = 0; region < run->layout.count; region++)
        run->users->nodes |= copies_in(run->moves.newest, region) ? run->layout.nodes[region] : 0;
    if (machines_keep_up(&run->knobs) && run->knobs.at[KNOB_TAIL_US] <= STEADY_TAIL_US) {
        sim_tell(run->sim, -1, "---- the WAN is healthy");
        clients_run(run, USERS_PLAIN, WAN_HEALTHY);
    }
    sim_tell(run->sim, -1, "---- the WAN is cut, and no node has noticed yet");
    regions_part(run);
    clients_run(run, USERS_LOCAL, WAN_CUT);
    node_fail(run, node, draw >> 32 & 1);
    running_settle(run);
    sim_tell(run->sim, -1, "---- the WAN is still cut");
    clients_run(run, USERS_LOCAL, WAN_CUT);
    sim_tell(run->sim, -1, "---- the WAN heals");
    net_heal(run->sim);
    faults_hold(run->faults, node, false);
}
