// SPDX-License-Identifier: Apache-2.0
// Compares the verdict with what happens to writes. For each pair of faults, a simulated cluster
// reaches a steady state, and the statuses of its nodes are diagnosed. Every running node then gets
// a conditional write for every shard, and the failures must match what its clients were told.
#include "base/err.h"
#include "node/report/cluster.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "tests/lib/query.h"

#include <assert.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { SHARDS = 8, NODES_MAX = 4, SECOND = 1000000, STEADY_US = 15 * SECOND, ATTEMPTS = 3 };

// In the order of injection, because it takes working nodes to fill a disk.
enum fault { FULL, REPLACED, KILLED, STOPPED, PAUSED, CUT_OFF, HUNG, NONE, FAULTS };
static const char *const fault_names[] = {"full",   "replaced", "killed", "stopped",
                                          "paused", "cut off",  "hung",   "well"};

struct trial {
    struct sim *sim;
    struct arena arena;
    const char *name;
    struct cluster_report report;
    uint32_t requests, keys;
    bool is_replaced[NODES_MAX], is_cut_off[NODES_MAX];
    uint32_t written[NODES_MAX]; // a bit for each shard that took a write through this node
};

static uint32_t wrong_verdicts;

// ---- the cluster --------------------------------------------------------------------------------

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    struct trial *trial = data;
    uint64_t number = ticket >> SIM_TICKET_METHOD_BITS;

    if (reply->method == METHOD_PUT && !reply->err)
        trial->written[number / SHARDS % NODES_MAX] |= 1U << number % SHARDS;
    if (reply->method == METHOD_STATUS && !reply->err) {
        struct cluster_member *member = cluster_report_find(&trial->report, reply->status->id);

        member->err = 0;
        member->status = *reply->status;
        for (const struct status_row *row = status_rows; row < status_rows + STATUS_ROWS; row++) {
            void *field = (char *)&member->status + row->place;

            if (row->type == STATUS_TEXT || row->type == STATUS_WORD)
                *(struct slice *)field = arena_copy(&trial->arena, *(struct slice *)field);
        }
    }
}

// A replacement stays incomplete, as if it had much data to copy.
static bool drops(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    (void)from;
    return ((struct trial *)data)->is_replaced[to] && message->kind == MESSAGE_FILLED;
}

static void pass(struct trial *trial, uint64_t us)
{
    sim_run(trial->sim, sim_now_us(trial->sim) + us);
}

static void ask(struct trial *trial, uint32_t node, uint32_t shard, const struct request *request)
{
    uint64_t number = ((uint64_t)++trial->requests * NODES_MAX + node) * SHARDS + shard;

    sim_ask(trial->sim, node, sim_ticket(number, request->method), request);
}

static const struct topology *topology_at(const struct trial *trial, uint32_t node)
{
    return node_topology(host_node(trial->sim, node));
}

// Writes a new key to each shard that has not yet taken one through this node.
static void shards_write(struct trial *trial, uint32_t node, size_t value_size)
{
    for (uint32_t sent = trial->written[node]; sent != (1U << SHARDS) - 1;) {
        struct request put = query_put(arena_text(&trial->arena, "k%u", trial->keys++), "");
        struct key key;

        assert_int_equal(
            key_make(topology_at(trial, node)->seed, SHARDS, put.bucket, put.key, &key), 0);
        if (sent >> key.shard & 1)
            continue;
        sent |= 1U << key.shard;
        put.write.condition = CONDITION_ABSENT;
        put.write.value = slice_of(arena_new(&trial->arena, value_size), value_size);
        ask(trial, node, key.shard, &put);
    }
}

static void trial_begin(struct trial *trial, uint32_t nodes, uint32_t replicas)
{
    struct sim_settings settings;

    sim_settings_init(&settings);
    settings.nodes = nodes;
    settings.probes_disks = true;
    settings.calls = (struct sim_calls){.reply = on_reply, .drops = drops};
    settings.data = trial;
    *trial = (struct trial){0};
    trial->sim = sim_new(&settings);
    assert_int_equal(sim_init(trial->sim, SHARDS, replicas), 0);
    pass(trial, SECOND);
    for (uint32_t node = 0; node < nodes; node++)
        shards_write(trial, node, 1);
    pass(trial, 3ULL * SECOND);
    assert_int_equal(trial->written[0], (1U << SHARDS) - 1);
}

static void disk_fill(struct trial *trial, uint32_t node)
{
    host_fill_disk(trial->sim, node, 0);
    for (int round = 0; store_refusal(host_store(trial->sim, node)) != ERR_DISK_FULL; round++) {
        assert_true(round < 1000);
        trial->written[node] = 0;
        shards_write(trial, node, 4000);
        pass(trial, SECOND / 20);
    }
}

// The nodes that are cut off form one side.
static void inject(struct trial *trial, uint32_t node, enum fault fault)
{
    struct sim *sim = trial->sim;

    if (fault == FULL)
        disk_fill(trial, node);
    if (fault == KILLED || fault == REPLACED)
        host_stop(sim, node, HOST_KILLED);
    if (fault == REPLACED) {
        trial->is_replaced[node] = true;
        host_empty(sim, node);
        assert_int_equal(host_start(sim, node), 0);
        pass(trial, 2ULL * SECOND);
    }
    if (fault == STOPPED)
        host_terminate(sim, node);
    if (fault == PAUSED)
        host_pause(sim, node);
    if (fault == HUNG)
        host_hang_disk(sim, node, HANG_ALL);
    trial->is_cut_off[node] |= fault == CUT_OFF;
    for (uint32_t other = 0; fault == CUT_OFF && other < sim_nodes(sim); other++) {
        net_cut(sim, node, other, !trial->is_cut_off[other]);
        net_cut(sim, other, node, !trial->is_cut_off[other]);
    }
}

// ---- the verdict --------------------------------------------------------------------------------

// Like cluster status, it takes the topology from one node and asks all members.
static struct diagnosis_text verdict_read(struct trial *trial, uint32_t via)
{
    struct topology *topology = topology_clone(topology_at(trial, via));
    struct diagnosis_text text;
    struct request status;

    request_init(&status, METHOD_STATUS);
    trial->report = cluster_report_begin(topology, NULL, 0, &trial->arena);
    for (uint32_t node = 0; node < sim_nodes(trial->sim); node++) {
        struct cluster_member *member =
            cluster_report_find(&trial->report, host_member(trial->sim, node)->id);

        if (!member)
            continue;
        member->was_asked = true;
        ask(trial, node, 0, &status);
    }
    pass(trial, SECOND / 10);
    cluster_report_evaluate(&trial->report);
    text = diagnosis_describe(&trial->report.diagnosis);
    topology_free(topology);
    return text;
}

// What the verdict tells the clients of this node. To name no impact is to promise a quorum.
static const char *impact_on(const struct diagnosis_text *text, const char *name)
{
    for (uint32_t i = 0; i < text->note_count; i++) {
        const char *note = text->notes[i].text, *found = strstr(note, name);

        if (strstr(note, "clients of ") == note && found)
            return note;
    }
    return "every shard has a quorum";
}

// The number of shards before these words, or else `otherwise`.
static int count_before(const char *impact, const char *words, int otherwise)
{
    const char *found = strstr(impact, words);

    static_assert(SHARDS == 8, "the callers expect this number, and a count has one digit");
    return found ? found[-1] - '0' : otherwise;
}

static void impact_judge(const struct trial *trial, uint32_t node, const char *impact)
{
    const char *doubt = strstr(impact, "writes may fail on ");
    int failed = SHARDS - __builtin_popcount(trial->written[node]);
    int without_quorum = count_before(impact, " of 8 shards without a quorum", 0);
    int least = count_before(impact, " of 8 shards cannot take writes", without_quorum);
    int most = doubt ? count_before(doubt, " of 8 shards", 0) : least;

    if (failed >= least && failed <= most)
        return;
    wrong_verdicts += 1;
    print_error("%s: %d shards fail through n%u, but the verdict is: %s\n", trial->name, failed,
                node + 1, impact);
}

static void trial_end(struct trial *trial)
{
    const char *impacts[NODES_MAX] = {0};

    pass(trial, STEADY_US);
    for (uint32_t node = 0; node < sim_nodes(trial->sim); node++) {
        const struct member *member = host_member(trial->sim, node);

        if (host_state(trial->sim, node) == HOST_UP &&
            topology_member(topology_at(trial, node), member->id) >= 0) {
            struct diagnosis_text text = verdict_read(trial, node);

            impacts[node] = impact_on(&text, member->name);
        }
        trial->written[node] = 0;
    }
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
        for (uint32_t node = 0; node < NODES_MAX; node++) {
            if (impacts[node])
                shards_write(trial, node, 1);
        }
        pass(trial, 3ULL * SECOND);
    }
    for (uint32_t node = 0; node < NODES_MAX; node++) {
        if (impacts[node])
            impact_judge(trial, node, impacts[node]);
    }
    sim_free(trial->sim);
    arena_done(&trial->arena);
}

// ---- the tests ----------------------------------------------------------------------------------

static void pairs_try(uint32_t nodes, uint32_t replicas, uint32_t a, uint32_t b)
{
    for (enum fault first = 0; first < FAULTS; first++) {
        for (enum fault second = first; second < FAULTS; second++) {
            struct trial trial;

            trial_begin(&trial, nodes, replicas);
            trial.name =
                arena_text(&trial.arena, "%u nodes, %u replicas, n%u %s, n%u %s", nodes, replicas,
                           a + 1, fault_names[first], b + 1, fault_names[second]);
            inject(&trial, a, first);
            inject(&trial, b, second);
            trial_end(&trial);
        }
    }
}

static void every_pair_of_faults(void **state)
{
    (void)state;
    wrong_verdicts = 0;
    for (uint32_t nodes = 3; nodes <= NODES_MAX; nodes++) {
        pairs_try(nodes, 3, 1, 2);
        pairs_try(nodes, 3, 2, 0);
    }
    pairs_try(3, 2, 1, 2);
    assert_int_equal(wrong_verdicts, 0);
}

static bool awaits_handoff(const struct topology *topology)
{
    for (uint32_t i = 0; i < topology->handover_count; i++) {
        if (topology->handovers[i].need_count)
            return true;
    }
    return false;
}

// n3 leaves. A node fails just as the first replicas get their new owner.
static void move_interrupt(uint32_t replicas, uint32_t node, enum fault fault)
{
    struct request plan;
    struct trial trial;

    trial_begin(&trial, replicas + 1, replicas);
    trial.name = arena_text(&trial.arena, "%u replicas, n3 leaves, n%u %s", replicas, node + 1,
                            fault_names[fault]);
    request_init(&plan, METHOD_PLAN);
    plan.plan.action = PLAN_COMMIT;
    plan.plan.steps = slice_of_text("leave n3");
    if (fault == FULL) // this takes longer than the move
        disk_fill(&trial, node);
    ask(&trial, 0, 0, &plan);
    while (fault != FULL && !awaits_handoff(topology_at(&trial, 0)) &&
           !awaits_handoff(topology_at(&trial, 1)))
        assert_true(sim_step(trial.sim, 60ULL * SECOND));
    inject(&trial, node, fault);
    trial_end(&trial);
}

static void a_fault_during_a_move(void **state)
{
    (void)state;
    wrong_verdicts = 0;
    for (enum fault fault = 0; fault < FAULTS; fault++) {
        for (uint32_t node = 0; node < 3; node++) {
            move_interrupt(2, node, fault);
            move_interrupt(3, node, fault);
        }
    }
    assert_int_equal(wrong_verdicts, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_pair_of_faults),
        cmocka_unit_test(a_fault_during_a_move),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
