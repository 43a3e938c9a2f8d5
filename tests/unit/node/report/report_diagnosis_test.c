// SPDX-License-Identifier: Apache-2.0
// The diagnosis against seeded random faults, with all answers and with only some of them.
#include "node/report/diagnosis_text.h"

#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES_MAX = 24, SHARDS = 32, REPLICAS = 3, SEEDS = 2000, DAY_MS = 86400000 };
enum { ABSENT = 1 << FAULT_DOWN | 1 << FAULT_SILENT | 1 << FAULT_STOPPED };

struct truth {
    uint32_t count;
    unsigned faults[NODES_MAX];
    uint32_t part[NODES_MAX];
    bool is_cut[NODES_MAX][NODES_MAX]; // a peer link within a part
    uint16_t owners[SHARDS * REPLICAS];
};

static void shuffle(uint16_t *nodes, uint32_t count, struct rng *rng)
{
    for (uint32_t i = 0; i < count; i++) {
        uint64_t k = rng_below(rng, i + 1U);

        nodes[i] = nodes[k];
        nodes[k] = (uint16_t)i;
    }
}

// Three nodes of the first part may have a link fault. The others may be absent or partitioned.
static struct truth truth_draw(struct rng *rng)
{
    static const unsigned absences[] = {1 << FAULT_DOWN, 1 << FAULT_SILENT, 1 << FAULT_STOPPED};
    static const unsigned links[] = {0, 1 << FAULT_PEER_PORT, 1 << FAULT_LOST_LINK,
                                     1 << FAULT_ONE_WAY};
    struct truth truth = {.count = 3 + (uint32_t)rng_below(rng, NODES_MAX - 2)};
    uint64_t parts = 1 + rng_below(rng, 3), absent = rng_below(rng, 3);
    unsigned link = links[rng_below(rng, 4)];
    uint16_t nodes[NODES_MAX] = {0};
    bool is_split = false;

    for (uint32_t shard = 0; shard < SHARDS; shard++) {
        shuffle(nodes, truth.count, rng);
        memcpy(&truth.owners[shard * REPLICAS], nodes, REPLICAS * sizeof *nodes);
    }
    for (uint32_t i = 3; i < truth.count; i++) {
        if (rng_below(rng, 6) < absent)
            truth.faults[nodes[i]] = absences[rng_below(rng, 3)];
        else
            truth.part[nodes[i]] = (uint32_t)rng_below(rng, parts);
        is_split |= truth.part[nodes[i]] > 0;
    }
    for (uint32_t i = 0; i < truth.count; i++) {
        if (is_split && !truth.faults[i])
            truth.faults[i] = 1 << FAULT_PARTITION;
        truth.is_cut[i][nodes[0]] =
            link == 1 << FAULT_PEER_PORT ? i != nodes[0] : link && i == nodes[1];
    }
    truth.is_cut[nodes[0]][nodes[1]] = link == 1 << FAULT_LOST_LINK;
    truth.faults[nodes[0]] |= link;
    truth.faults[nodes[1]] |= link & ~(1U << FAULT_PEER_PORT);
    return truth;
}

static enum reach reach_of(const struct truth *truth, uint32_t from, uint32_t to)
{
    if (truth->part[from] != truth->part[to])
        return REACH_LOST;
    if (truth->faults[to] & ABSENT)
        return faults_include(truth->faults[to], FAULT_STOPPED) ? REACH_STOPPED : REACH_LOST;
    return truth->is_cut[from][to] ? REACH_BLOCKED : REACH_LINKED;
}

// `asked` has a bit for each node.
static struct diagnosis observe(const struct truth *truth, uint64_t asked, struct arena *arena)
{
    struct diagnosis diagnosis = diagnosis_begin(truth->count, arena);

    diagnosis.owners = truth->owners;
    diagnosis.shards = SHARDS;
    diagnosis.replicas = REPLICAS;
    for (uint32_t i = 0; i < truth->count; i++) {
        struct diagnosed_member *member = &diagnosis.members[i];

        member->name = arena_text(arena, "n%u", i + 1);
        if (!(asked >> i & 1))
            continue;
        member->has_links = !(truth->faults[i] & ABSENT);
        member->contact = member->has_links                                ? CONTACT_ANSWERED
                          : faults_include(truth->faults[i], FAULT_SILENT) ? CONTACT_SILENT
                                                                           : CONTACT_REFUSED;
        for (uint32_t k = 0; k < truth->count && member->has_links; k++)
            member->reach[k] = (uint8_t)reach_of(truth, i, k);
    }
    return diagnosis;
}

// Of three replicas, a quorum is any two in the client's part that reach each other.
static uint32_t short_count(const struct truth *truth, uint32_t client)
{
    uint32_t count = 0;

    for (uint32_t shard = 0; shard < SHARDS; shard++) {
        bool has_pair = false;

        for (uint32_t i = 0; i < REPLICAS; i++) {
            uint32_t a = truth->owners[shard * REPLICAS + i];
            uint32_t b = truth->owners[shard * REPLICAS + (i + 1) % REPLICAS];

            has_pair |= truth->part[a] == truth->part[client] &&
                        reach_of(truth, a, b) == REACH_LINKED &&
                        reach_of(truth, b, a) == REACH_LINKED;
        }
        count += !has_pair || faults_include(truth->faults[client], FAULT_PEER_PORT);
    }
    return count;
}

static void all_answers_reveal_the_truth(void **state)
{
    struct arena arena = {0};
    struct rng rng;

    (void)state;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        rng_init(&rng, seed);
        struct truth truth = truth_draw(&rng);
        struct diagnosis diagnosis = observe(&truth, UINT64_MAX, &arena);
        const struct diagnosed_member *members = diagnosis.members;

        diagnose(&diagnosis);
        const char *summary = diagnosis_describe(&diagnosis).summary;
        for (uint32_t i = 0; i < truth.count; i++) {
            if (members[i].faults != truth.faults[i])
                fail_msg("seed %u: n%u has faults %x: %s", seed, i + 1, truth.faults[i], summary);
            if (truth.faults[i] & ABSENT)
                continue;
            assert_int_equal(members[members[i].side].short_shards, short_count(&truth, i));
            for (uint32_t k = 0; k < truth.count; k++)
                assert_int_equal(members[i].part == members[k].part,
                                 truth.part[i] == truth.part[k] && !(truth.faults[k] & ABSENT));
        }
        arena_reset(&arena);
    }
    arena_done(&arena);
}

static void claims_check(const struct truth *truth, const struct diagnosis *diagnosis, uint32_t i)
{
    const struct diagnosed_member *member = &diagnosis->members[i];
    // The other side of a partition does not hear of a graceful stop.
    unsigned allowed = truth->faults[i] | 1 << FAULT_UNREACHABLE | 1 << FAULT_LOST_LINK |
                       1 << FAULT_ONE_WAY |
                       (faults_include(truth->faults[i], FAULT_STOPPED) ? 1 << FAULT_DOWN : 0);

    assert_int_equal(member->faults & ~allowed, 0);
    assert_false(member->is_running && truth->faults[i] & ABSENT);
    for (uint32_t k = 0; k < truth->count; k++) {
        const struct diagnosed_member *other = &diagnosis->members[k];
        enum fault_kind link = diagnosis_link(diagnosis, i, k);

        assert_true(link == FAULT_KINDS || truth->is_cut[i][k]);
        assert_false(link == FAULT_ONE_WAY && truth->is_cut[k][i]);
        if (member->is_running && other->is_running)
            assert_int_equal(member->part == other->part, truth->part[i] == truth->part[k]);
        if (!member->is_running && other->has_links)
            assert_int_not_equal(reach_of(truth, k, i), REACH_LINKED);
        if (member->has_links && reach_of(truth, i, k) != REACH_LINKED)
            assert_int_not_equal(diagnosis->faults, 0);
    }
}

static void some_answers_never_contradict_the_truth(void **state)
{
    struct arena arena = {0};
    struct rng rng;

    (void)state;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        rng_init(&rng, seed);
        struct truth truth = truth_draw(&rng);
        struct diagnosis diagnosis = observe(&truth, rng_below(&rng, 1 << NODES_MAX), &arena);

        diagnose(&diagnosis);
        for (uint32_t i = 0; i < truth.count; i++)
            claims_check(&truth, &diagnosis, i);
        arena_reset(&arena);
    }
    arena_done(&arena);
}

static const char *summary_of(const struct truth *truth, const char *const *names,
                              struct arena *arena)
{
    struct diagnosis diagnosis = observe(truth, UINT64_MAX, arena);

    for (uint32_t i = 0; names && i < truth->count; i++)
        diagnosis.members[i].name = names[i];
    diagnose(&diagnosis);
    return diagnosis_describe(&diagnosis).summary;
}

static void processes_count_as_one_node(void **state)
{
    static const char *const names[] = {"a", "a.2", "b", "b.2", "c"};
    struct truth truth = {.count = 5, .is_cut = {[2] = {true, true}, {true, true}, {true, true}}};
    struct arena arena = {0};

    (void)state;
    assert_string_equal(summary_of(&truth, names, &arena), "peer port blocked: a");
    truth.count = 4;
    assert_string_equal(summary_of(&truth, names, &arena), "one-way link: b cannot reach a");
    truth = (struct truth){.count = 5,
                           .faults = {1 << FAULT_DOWN, 1 << FAULT_DOWN, 0, 1 << FAULT_DOWN}};
    assert_string_equal(summary_of(&truth, names, &arena), "a, b.2 are down");
    arena_done(&arena);
}

static void a_restart_is_no_network_fault(void **state)
{
    static const struct truth truths[] = {{.count = 3, .part = {1}},
                                          {.count = 3, .is_cut = {[1] = {true}}},
                                          {.count = 3, .is_cut = {[1] = {true}, {true}}}};
    struct arena arena = {0};

    (void)state;
    for (size_t i = 0; i < sizeof truths / sizeof *truths; i++) {
        struct diagnosis diagnosis = observe(&truths[i], UINT64_MAX, &arena);

        diagnosis.members[0].uptime_ms = 100;
        diagnose(&diagnosis);
        assert_string_equal(diagnosis_describe(&diagnosis).summary, "n1 is starting");
    }
    arena_done(&arena);
}

static void a_restart_does_not_explain_a_partition(void **state)
{
    struct truth truth = {.count = 4, .part = {1, 1}};
    struct arena arena = {0};
    struct diagnosis diagnosis = observe(&truth, UINT64_MAX, &arena);
    struct diagnosis_text text;

    (void)state;
    diagnosis.members[0].uptime_ms = 100;
    diagnosis.members[1].uptime_ms = 60000;
    diagnose(&diagnosis);
    text = diagnosis_describe(&diagnosis);
    assert_string_equal(text.summary, "partitioned: n1, n2 | n3, n4");
    assert_non_null(strstr(text.notes[text.note_count - 1].text, "for a new node, check --join"));
    arena_done(&arena);
}

// Only n1 and n2 answer, and they report the same about n4.
static void symptoms_name_their_node(void **state)
{
    static const struct {
        uint8_t symptoms, reach;
        enum contact contact;
        const char *summary, *note;
    } rows[] = {
        {SYMPTOM_LOSS | SYMPTOM_TIMEOUTS, REACH_LOST, CONTACT_SILENT, "packet loss: n4",
         "n4: check"},
        {SYMPTOM_LOSS, REACH_LOST, CONTACT_REFUSED, "n4 is down", "n4: read the log"},
        {SYMPTOM_RECENT_LOSS, REACH_LINKED, CONTACT_SILENT, "", "n4: packets were"},
        {SYMPTOM_TIMEOUTS, REACH_BLOCKED, CONTACT_SILENT, "links keep timing out: n4", "MTU"},
        {SYMPTOM_RECENT_RESETS, REACH_LINKED, CONTACT_UNASKED, "", "n4: links were reset"},
        {SYMPTOM_NO_GOSSIP, REACH_LOST, CONTACT_SILENT, "gossip port blocked: n4", "UDP"},
        {SYMPTOM_GOSSIP_ONLY, REACH_BLOCKED, CONTACT_SILENT, "peer port blocked: n4", "firewall"},
        {0, REACH_BLOCKED, CONTACT_SILENT, "n4 is down or cut off", "n4: a failed machine"},
        {SYMPTOM_OLD_RELEASE, REACH_BLOCKED, CONTACT_UNASKED,
         "upgrade needed: n4 runs a release that is too old", "upgrade the older"}};
    struct truth truth = {.count = 5};
    struct arena arena = {0};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct diagnosis diagnosis = observe(&truth, 3, &arena);
        struct diagnosed_member *members = diagnosis.members;
        struct diagnosis_text text;

        members[0].symptoms[3] = members[1].symptoms[3] = rows[i].symptoms;
        members[0].reach[3] = members[1].reach[3] = rows[i].reach;
        members[3].contact = rows[i].contact;
        diagnose(&diagnosis);
        text = diagnosis_describe(&diagnosis);
        assert_string_equal(text.summary, rows[i].summary);
        assert_non_null(strstr(text.notes[text.note_count - 1].text, rows[i].note));
    }
    arena_done(&arena);
}

static void the_other_end_of_a_link_is_not_blamed(void **state)
{
    enum { L = SYMPTOM_LOSS, R = SYMPTOM_RECENT_LOSS, G = SYMPTOM_NO_GOSSIP };
    static const struct {
        uint8_t asked, symptoms[2][4];
        const char *summary;
    } rows[] = {{1, {{0, 0, L}}, "packet loss: n3"},
                {15, {{0, R, R, R}, {L, 0, L, L}}, "packet loss: n2"},
                {15, {{0, G, G, G}}, "gossip port blocked: n1"}};
    struct truth truth = {.count = 4};
    struct arena arena = {0};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct diagnosis diagnosis = observe(&truth, rows[i].asked, &arena);

        memcpy(diagnosis.members[0].symptoms, rows[i].symptoms[0], truth.count);
        memcpy(diagnosis.members[1].symptoms, rows[i].symptoms[1], truth.count);
        diagnose(&diagnosis);
        assert_string_equal(diagnosis_describe(&diagnosis).summary, rows[i].summary);
    }
    arena_done(&arena);
}

static void a_flapping_member_gets_a_warning(void **state)
{
    static const struct {
        uint8_t asked, failures[4][4];
        const char *warning;
    } rows[] = {
        {15, {{0, 0, 3}, {0, 0, 4}}, "n3: went down or lost the network 4 times"},
        {1, {{0, 3, 5}}, "n2, n3: went down or lost the network at least 3 times"},
        {15, {{0, 0, 3}, {0, 0, 3}, {3, 3, 0, 3}, {0, 0, 3}}, "n3: "}, // it blames the others
        {4, {[2] = {3, 0, 4}}, "n3: "}};                               // only it answers
    struct truth truth = {.count = 4};
    struct arena arena = {0};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct diagnosis diagnosis = observe(&truth, rows[i].asked, &arena);
        struct diagnosis_text text;

        for (size_t k = 0; k < 16; k++)
            diagnosed_report(&diagnosis.members[k / 4], k % 4,
                             (unsigned)rows[i].failures[k / 4][k % 4] << FAILURES_SHIFT);
        diagnose(&diagnosis);
        text = diagnosis_describe(&diagnosis);
        assert_true(diagnosis.faults == 0 && text.note_count == 1);
        assert_string_equal(text.notes[0].label, "warning");
        assert_memory_equal(text.notes[0].text, rows[i].warning, strlen(rows[i].warning));
    }
    arena_done(&arena);
}

static void a_list_never_hides_a_single_name(void **state)
{
    struct name_list list = {0};

    (void)state;
    for (const char *name = "a\0b\0c\0d\0e\0f\0"; *name; name += 2)
        name_list_add(&list, name);
    assert_string_equal(list.text, "a, b, c, d, e, f");
    name_list_add(&list, "g");
    assert_string_equal(list.text, "a, b, c, d, e and 2 more");
}

// n2 and n3 are a quorum of the first shard, but n1 reaches neither.
static void the_impact_depends_on_the_node_of_the_client(void **state)
{
    struct truth truth = {.count = 5, .is_cut = {{false, true, true}, {true}, {true}}};
    struct arena arena = {0};
    struct diagnosis diagnosis;

    (void)state;
    for (uint32_t i = 0; i < SHARDS * REPLICAS; i++)
        truth.owners[i] = (uint16_t)(i < REPLICAS ? i : 2 + i % REPLICAS);
    diagnosis = observe(&truth, 1, &arena);
    diagnose(&diagnosis);
    assert_string_equal(diagnosis_describe(&diagnosis).notes[0].text,
                        "clients of n1: 1 of 32 shards without a quorum");
    diagnosis = observe(&truth, UINT64_MAX, &arena);
    diagnose(&diagnosis);
    assert_non_null(
        strstr(diagnosis_describe(&diagnosis).notes[1].text, "requests through n1 may fail"));
    truth.is_cut[0][2] = truth.is_cut[2][0] = false;
    diagnosis = observe(&truth, UINT64_MAX, &arena);
    diagnose(&diagnosis);
    assert_string_equal(diagnosis_describe(&diagnosis).notes[1].label, "action");
    arena_done(&arena);
}

// n3 has a stalled disk. Only the first shard has its quorum on that side.
static void a_count_for_all_sides_says_so(void **state)
{
    struct truth truth = {.count = 4, .part = {0, 0, 1, 1}};
    struct arena arena = {0};
    struct diagnosis diagnosis;

    (void)state;
    for (uint32_t i = 0; i < SHARDS * REPLICAS; i++)
        truth.owners[i] = (uint16_t)(i < REPLICAS ? 1 + i : i % REPLICAS);
    diagnosis = observe(&truth, UINT64_MAX, &arena);
    diagnosis.members[2].cannot_write = true;
    diagnose(&diagnosis);
    assert_string_equal(diagnosis_describe(&diagnosis).writes,
                        "1 of 32 shards cannot take writes on any side");
    arena_done(&arena);
}

static void long_lists_are_shortened(void **state)
{
    struct truth truth = {.count = NODES_MAX, .part = {[19] = 1, 2, 3, 4, 5}};
    struct arena arena = {0};

    (void)state;
    assert_string_equal(
        summary_of(&truth, NULL, &arena),
        "partitioned: n1, n2, n3, n4, n5 and 14 more | n20 | n21 | n22 | 2 more sides");
    arena_done(&arena);
}

static void certificates_warn_for_thirty_days_and_then_fail(void **state)
{
    struct truth truth = {.count = 4};
    struct arena arena = {0};
    struct diagnosis diagnosis = observe(&truth, UINT64_MAX, &arena);
    struct diagnosis_text text;

    (void)state;
    diagnosis.now_ms = diagnosis.members[0].certificate_end_ms = DAY_MS;
    diagnosis.members[1].certificate_end_ms = UINT64_C(31) * DAY_MS;
    diagnosis.members[2].certificate_end_ms = UINT64_C(31) * DAY_MS + 1;
    diagnose(&diagnosis);
    text = diagnosis_describe(&diagnosis);
    assert_string_equal(text.summary, "certificate expired: n1");
    assert_non_null(strstr(text.notes[text.note_count - 1].text,
                           "n2: a node or CA certificate expires in 30 days"));
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_answers_reveal_the_truth),
        cmocka_unit_test(some_answers_never_contradict_the_truth),
        cmocka_unit_test(processes_count_as_one_node),
        cmocka_unit_test(a_restart_is_no_network_fault),
        cmocka_unit_test(the_impact_depends_on_the_node_of_the_client),
        cmocka_unit_test(a_restart_does_not_explain_a_partition),
        cmocka_unit_test(symptoms_name_their_node),
        cmocka_unit_test(a_flapping_member_gets_a_warning),
        cmocka_unit_test(a_list_never_hides_a_single_name),
        cmocka_unit_test(the_other_end_of_a_link_is_not_blamed),
        cmocka_unit_test(a_count_for_all_sides_says_so),
        cmocka_unit_test(long_lists_are_shortened),
        cmocka_unit_test(certificates_warn_for_thirty_days_and_then_fail),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
