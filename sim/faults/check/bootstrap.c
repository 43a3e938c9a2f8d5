// SPDX-License-Identifier: Apache-2.0
// One founder, the keeper, never loses its disk. The others may lose theirs in half of the runs,
// and return under the same id or as a twin, which is a new node with the same name. Two more nodes
// have the same settings but are not founders, as after a scale-up. The protocol is over within
// milliseconds, so its messages trigger faults too.
//
// After every event: no second cluster exists, and access is on at every node. At the end: a
// cluster has formed unless a disk was lost, it serves its admin, and a changed password survives
// restarts with the same settings. The cluster then runs revocations.h.
#include "sim/faults/check/bootstrap.h"

#include "base/err.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/check/machines.h"
#include "sim/faults/check/revocations.h"
#include "sim/faults/checker/verdict.h"

#include <inttypes.h>
#include <stdio.h>

enum { FOUNDERS_MAX = 5, EXTRAS = 2, HOSTS_MAX = 2 * FOUNDERS_MAX + EXTRAS };
enum { FAULTS = 40, TRIGGERED_MAX = 12, SECOND_US = 1000000, PATIENCE_SECONDS = 120 };

static const char admin[] = "root", first_secret[] = "first", second_secret[] = "second";
static const char founders[FOUNDERS_MAX][NAME_SIZE_MAX + 1] = {"n1", "n2", "n3", "n4", "n5"};

// Hosts are numbered founders first, then extras, then twins.
struct founding {
    const struct trial *trial;
    struct sim *sim;
    struct rng rng;
    struct verdict verdict;
    const char *names[HOSTS_MAX];
    uint32_t count; // of founders
    uint32_t keeper;
    uint32_t hosts[FOUNDERS_MAX + EXTRAS]; // that has each name now
    uint32_t triggers_left;
    bool loses_disks;
    bool has_lost;
    uint64_t digest; // of the first topology that any node had; 0: none yet
    uint64_t faults;
    struct request request;
    int err; // of the request; 1: no reply yet
};

// ---- what always holds --------------------------------------------------------------------------

static void judge_node(struct founding *run, uint32_t host)
{
    const struct node *node = host_node(run->sim, host);
    const struct topology *topology = node_topology(node);

    if (!node_asks_who(node))
        verdict_add(&run->verdict, VERDICT_STATE, "access is off at %s", run->names[host]);
    if (!topology || topology->epoch > 1)
        return;
    if (!run->digest)
        run->digest = topology_digest(topology);
    if (run->digest != topology_digest(topology))
        verdict_add(&run->verdict, VERDICT_STATE, "%s belongs to a second cluster, %016" PRIx64,
                    run->names[host], topology->cluster);
}

static void judge(struct founding *run)
{
    for (uint32_t host = 0; host < sim_nodes(run->sim); host++) {
        if (host_node(run->sim, host) && verdict_is_clean(&run->verdict))
            judge_node(run, host);
    }
}

static void pass(struct founding *run, uint64_t us)
{
    uint64_t until_us = sim_now_us(run->sim) + us;

    while (sim_step(run->sim, until_us))
        judge(run);
    sim_run(run->sim, until_us);
}

// ---- faults -------------------------------------------------------------------------------------

static void lose_disk(struct founding *run, uint32_t founder)
{
    uint32_t *host = &run->hosts[founder];

    if (!run->loses_disks || founder == run->keeper || founder >= run->count)
        return;
    run->has_lost = true;
    host_stop(run->sim, *host, HOST_POWER_OFF);
    if (*host == founder && rng_below(&run->rng, 3) == 0)
        *host = run->count + EXTRAS + founder;
    else
        host_empty(run->sim, *host);
}

static void partition(struct founding *run, uint64_t sides)
{
    for (uint32_t from = 0; from < sim_nodes(run->sim); from++) {
        for (uint32_t to = 0; to < sim_nodes(run->sim); to++) {
            if (from != to)
                net_cut(run->sim, from, to, (sides >> from ^ sides >> to) & 1);
        }
    }
}

static void start_all(struct founding *run)
{
    for (uint32_t i = 0; i < run->count + EXTRAS; i++)
        (void)host_start(run->sim, run->hosts[i]);
}

static void fault(void *data, uint64_t is_triggered)
{
    struct founding *run = data;
    uint32_t victim = (uint32_t)rng_below(&run->rng, run->count + (is_triggered ? 0 : EXTRAS));

    run->faults += 1;
    switch (rng_below(&run->rng, is_triggered ? 5 : 10)) {
    case 0:
        host_stop(run->sim, run->hosts[victim], HOST_KILLED);
        break;
    case 1:
        host_stop(run->sim, run->hosts[victim], HOST_POWER_OFF);
        break;
    case 2:
        partition(run, rng_u64(&run->rng));
        break;
    case 3:
        lose_disk(run, victim);
        break;
    case 4: // the keeper's disk is all that remains
        for (uint32_t i = 0; i < run->count + EXTRAS; i++) {
            host_stop(run->sim, run->hosts[i], HOST_POWER_OFF);
            lose_disk(run, i);
        }
        break;
    case 5:
        (void)host_start(run->sim, run->hosts[victim]);
        break;
    case 6:
        partition(run, 0);
        break;
    default:
        partition(run, 0);
        start_all(run);
    }
}

static void on_message(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    struct founding *run = data;
    bool is_of_init = message->kind == MESSAGE_PREPARE || message->kind == MESSAGE_PREPARED ||
                      message->kind == MESSAGE_COMMIT;

    (void)from, (void)to;
    if (!is_of_init || !run->triggers_left || rng_below(&run->rng, 2 * run->count))
        return;
    run->triggers_left -= 1;
    sim_call(run->sim, sim_now_us(run->sim) + rng_below(&run->rng, 500), fault, run, true);
}

// ---- the end ------------------------------------------------------------------------------------

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    (void)ticket;
    ((struct founding *)data)->err = reply->err;
}

static void step_request(void *data, uint64_t ticket)
{
    struct founding *run = data;
    struct event event = {.kind = EVENT_REQUEST,
                          .ticket = SIM_TICKET_LOCAL | ticket,
                          .request = &run->request,
                          .who = {.user = slice_of_text(admin)}};

    host_step(run->sim, run->keeper, &event);
}

// The admin repeats run->request at the keeper until it succeeds.
static void expect_success(struct founding *run, const char *what)
{
    run->err = ERR_AGAIN;
    for (uint64_t second = 1; second <= PATIENCE_SECONDS && run->err; second++) {
        if (run->err != 1) {
            run->err = 1;
            host_call(
                run->sim, run->keeper, sim_now_us(run->sim),
                (struct host_call){step_request, run, sim_ticket(second, run->request.method)});
        }
        pass(run, SECOND_US);
    }
    if (run->err)
        verdict_add(&run->verdict, VERDICT_UNANSWERED, "%s fails: %s", what,
                    run->err == 1 ? "no reply" : err_code(run->err));
}

static bool founders_have(struct founding *run, const char *secret)
{
    for (uint32_t i = 0; i < run->count; i++) {
        const struct node *node = host_node(run->sim, run->hosts[i]);

        if (!node || !node_topology(node) ||
            !slice_is(node_secret_of(node, slice_of_text(admin)), secret))
            return false;
    }
    return true;
}

static void expect_founders(struct founding *run, const char *secret)
{
    for (int second = 0; second < PATIENCE_SECONDS && !founders_have(run, secret); second++)
        pass(run, SECOND_US);
    if (!founders_have(run, secret))
        verdict_add(&run->verdict, VERDICT_UNANSWERED,
                    "not all founders are in a cluster whose admin has the %s password", secret);
}

static void use_cluster(struct founding *run)
{
    expect_founders(run, first_secret);
    request_init(&run->request, METHOD_PUT);
    run->request.bucket = run->request.key = run->request.write.value = slice_of_text("a");
    expect_success(run, "a quorum write");
    request_init(&run->request, METHOD_ACCESS);
    run->request.access.action = ACCESS_PASSWORD;
    run->request.access.user = slice_of_text(admin);
    run->request.access.secret = slice_of_text(second_secret);
    expect_success(run, "a change of password");
    for (uint32_t i = 0; i < run->count; i++) {
        host_stop(run->sim, i, HOST_POWER_OFF);
        if (i != run->keeper && rng_below(&run->rng, 2))
            host_empty(run->sim, i);
    }
    start_all(run);
    pass(run, 10 * SECOND_US);
    expect_founders(run, second_secret);
    revocations_run(
        &(struct revocations){run->sim, &run->rng, &run->verdict, run->count, admin, &run->err});
    if (sim_counts(run->sim)->new_disks_fenced &&
        !verdict_exempts(&run->verdict, EXEMPT_NEW_DISK_FENCED))
        verdict_add(&run->verdict, VERDICT_STATE, "a disk that was not replaced is written off");
}

// ---- the run ------------------------------------------------------------------------------------

static void on_line(void *data, uint64_t now_us, int node, const char *text)
{
    const struct trial *trial = ((struct founding *)data)->trial;

    trial->line(trial->data, now_us, node, text);
}

static void world_make(struct founding *run, const struct knobs *knobs)
{
    uint32_t replicas = (uint32_t)knobs->at[KNOB_REPLICAS];
    struct sim_settings settings;

    for (uint32_t i = 0; i < run->count + EXTRAS; i++) {
        run->hosts[i] = i;
        run->names[i] = i == run->count ? "extra1" : "extra2";
    }
    for (uint32_t i = 0; i < run->count; i++)
        run->names[i] = run->names[run->count + EXTRAS + i] = founders[i];
    sim_settings_init(&settings);
    machines_make(knobs, &settings);
    settings.nodes = 2 * run->count + EXTRAS;
    settings.founders = 1;
    settings.seed = run->trial->seed;
    settings.names = run->names;
    settings.data = run;
    settings.calls = (struct sim_calls){
        .local_reply = on_reply, .message = on_message, .line = run->trial->line ? on_line : NULL};
    settings.bootstrap =
        (struct bootstrap){.founders = founders,
                           .founder_count = run->count,
                           .shards = (uint32_t)knobs->at[KNOB_SHARDS],
                           .replicas = replicas < run->count ? replicas : run->count,
                           .admin = slice_of_text(admin),
                           .admin_secret = slice_of_text(first_secret)};
    run->sim = sim_new(&settings);
}

void bootstrap_run(const struct trial *trial, const struct knobs *knobs, struct trial_result *out)
{
    struct founding run = {.trial = trial, .count = (uint32_t)knobs->at[KNOB_BOOTSTRAP]};
    const struct buffer *text = &run.verdict.text;

    rng_init(&run.rng, rng_mix(trial->seed) ^ 0xb007);
    run.keeper = (uint32_t)rng_below(&run.rng, run.count);
    run.loses_disks = rng_below(&run.rng, 2);
    run.triggers_left = (uint32_t)rng_below(&run.rng, TRIGGERED_MAX);
    world_make(&run, knobs);
    for (int i = 0; i < FAULTS; i++) {
        fault(&run, false);
        pass(&run, rng_below(&run.rng, (uint64_t)SECOND_US << rng_below(&run.rng, 3)));
    }
    run.triggers_left = 0;
    pass(&run, SECOND_US);
    net_heal(run.sim);
    start_all(&run);
    if (run.has_lost)
        pass(&run, 20 * SECOND_US);
    else
        use_cluster(&run);
    *out = (struct trial_result){.seed = trial->seed,
                                 .hash = sim_hash(run.sim),
                                 .virtual_us = sim_now_us(run.sim),
                                 .faults = run.faults,
                                 .events = sim_counts(run.sim)->events,
                                 .messages = sim_counts(run.sim)->messages,
                                 .findings = verdict_count(&run.verdict)};
    memcpy(out->probes, sim_counts(run.sim)->probes, sizeof out->probes);
    snprintf(out->text, sizeof out->text, "%.*s", (int)text->size,
             text->size ? (const char *)text->data : "");
    sim_free(run.sim);
    verdict_done(&run.verdict);
}
