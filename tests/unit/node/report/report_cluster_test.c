// SPDX-License-Identifier: Apache-2.0
// The JSON of the page at /, whole for a small cluster, and what changes hands in it.
#include "node/report/cluster_json.h"

#include "base/err.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { MEMBERS = 4, SHARDS = 4 };

// Three own four shards twice, and n4 is seen by gossip alone.
struct scene {
    struct member members[MEMBERS];
    uint16_t owners[SHARDS * 2];
    struct topology topology;
    struct member_view views[MEMBERS];
    struct cluster_member rows[MEMBERS];
};

static void scene_set(struct scene *scene)
{
    static const uint16_t owners[SHARDS * 2] = {0, 1, 1, 2, 2, 0, 0, 1};

    *scene = (struct scene){0};
    memcpy(scene->owners, owners, sizeof owners);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        struct member *member = &scene->members[i];

        member->id = i + 1;
        snprintf(member->name, sizeof member->name, "n%u", i + 1);
        snprintf(member->client_address, sizeof member->client_address, "10.0.0.%u:7400", i + 1);
        scene->views[i] = (struct member_view){
            .member = *member, .state = MEMBER_ALIVE, .linked = true, .owner = i < 3, .digest = 77};
        scene->rows[i].status.epoch = 5;
    }
    scene->topology = (struct topology){.epoch = 5,
                                        .cluster = 0xc1,
                                        .shards = SHARDS,
                                        .replicas = 2,
                                        .members = scene->members,
                                        .member_count = 3,
                                        .owners = scene->owners};
}

static const char *scene_read(const struct scene *scene, uint64_t known, char *out, size_t size)
{
    struct overview overview = {0};
    struct buffer text = {0};
    struct arena arena = {0};
    struct cluster_report report =
        cluster_report_begin(&scene->topology, scene->views, MEMBERS, &arena);

    for (int i = 0; i < MEMBERS; i++) {
        report.members[i].was_asked = true;
        report.members[i].err = scene->rows[i].err;
        report.members[i].status = scene->rows[i].status;
    }
    cluster_report_evaluate(&report);
    overview_write(&report, 1, &overview);
    arena_done(&arena);
    overview_read(&overview, known, &text);
    snprintf(out, size, "%.*s", (int)text.size, (const char *)text.data);
    buffer_done(&text);
    overview_done(&overview);
    return out;
}

static void assert_has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("no %s in %s", part, text);
}

static const char member_1[] =
    "{\"id\":\"0000000000000001\",\"name\":\"n1\",\"state\":\"alive\",\"zone\":\"\",\"host\":\"\","
    "\"address\":\"10.0.0.1:7400\",\"owner\":true,\"role\":\"member\",\"linked\":true,"
    "\"reachable\":true,\"shards\":0,\"epoch\":5,\"build\":\"\",\"shards_born\":0,\"keys\":0,"
    "\"bytes\":0,\"disk_bytes\":0,\"requests\":0,\"repairs\":0,\"uptime_ms\":0,\"get_p99_us\":0,"
    "\"put_p99_us\":0,\"links_down\":0,"
    "\"access_bypassable\":0,\"client_requests\":0,\"disk_stalled\":0,"
    "\"expiring_keys\":0,\"expiry_lag_ms\":0,\"expiry_lag_cause\":\"\","
    "\"pass_lag_ms\":0,\"lagging_pass\":\"\",\"slow_cause\":\"\",\"disk_free_bytes\":0,"
    "\"clock_by\":\"\",\"clock_ahead_ms\":0,\"clock_behind_ms\":0,\"repair\":{"
    "\"state\":\"\",\"age_ms\":0,\"missing\":0,\"owed\":0,\"bytes\":0,\"shards_filling\":0,"
    "\"shards_waiting\":0,\"waits_for\":\"\",\"guest_shards\":0,\"guest_keys\":0,\"dots\":0,"
    "\"dots_max\":0,\"pulled_items\":0,\"pulled_bytes\":0,\"digest_alarms\":0,"
    "\"ended_runs\":0,\"folds\":0,\"backlog\":0,\"shards_stalled\":0,"
    "\"stalled_why\":\"\",\"shards_lost\":0,\"lost_shards\":\"\","
    "\"unfound_writes\":0,\"unfound_members\":\"\",\"shards_feed_paused\":0},\"links\":[],"
    "\"catching_up\":false,\"weight\":0,\"not_in_effect\":\"\","
    "\"trouble\":\"\",\"node\":\"n1\"}";

static void all_is_well(void **state)
{
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    scene_read(&scene, 0, text, sizeof text);
    assert_has(text, "{\"node\":\"n1\",\"digest\":\"000000000000004d\",\"short\":[],\"moves\":[],"
                     "\"cluster\":\"00000000000000c1\",\"epoch\":5,\"shards\":4,\"replicas\":2,"
                     "\"degraded\":false,\"short_shards\":0,\"members\":[{");
    assert_has(text, member_1);
    assert_has(text, "},\"owners\":[[0,1],[1,2],[2,0],[0,1]],\"heirs\":[]}\n");
}

static void owners_are_sent_when_they_are_new(void **state)
{
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    assert_null(strstr(scene_read(&scene, 77, text, sizeof text), "owners"));
    assert_has(text, "]}}\n");
    assert_has(scene_read(&scene, 76, text, sizeof text), "\"owners\":[[");
}

static void who_is_away_leaves_shards_without_a_quorum(void **state)
{
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    scene.rows[1].err = ERR_TIMEOUT;
    scene.rows[2].err = ERR_CONNECT;
    scene_read(&scene, 0, text, sizeof text);
    assert_has(text, "\"short\":[0,1,2,3],");
    assert_has(text, "\"degraded\":true,\"short_shards\":4");
    assert_has(text, "\"trouble\":\"no answer\",\"node\":\"n2\"");
    assert_has(text, "\"trouble\":\"unreachable\",\"node\":\"n3\"");
}

// Who was declared dead is not waited for, and serves nobody, even if he answers.
static void the_dead_count_for_nothing(void **state)
{
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    scene.members[2].role = ROLE_DEAD;
    scene_read(&scene, 0, text, sizeof text);
    assert_has(text, "\"degraded\":false");
    assert_has(text, "\"short\":[1,2],");
    assert_has(text, "\"role\":\"dead\"");
    scene.members[1].role =
        ROLE_DEAD; // Shard 1 has no owner left, and is not reported as lost yet.
    scene_read(&scene, 0, text, sizeof text);
    assert_has(text, "\"degraded\":true");
}

static void a_broken_link_is_attributed_to_the_end_with_more_of_them(void **state)
{
    static const struct {
        const char *missed[3]; // by each member: the last digits of ids
        const char *troubles;
    } cases[] = {{{"3", "3", "12"}, "--c"},   // isolated
                 {{"3", "3", ""}, "--c"},     // takes no connections
                 {{"", "", "12"}, "--c"},     // opens none
                 {{"2", "1", ""}, "cc-"},     // one link
                 {{"23", "13", "12"}, "ccc"}, // all
                 {{"49", "", ""}, "---"}};    // no members
    char text[8192];

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buffer lines[3] = {{0}};
        const char *at = text;
        struct scene scene;

        scene_set(&scene);
        for (int member = 0; member < 3; member++) {
            for (const char *id = cases[i].missed[member]; *id; id++)
                link_down_add(&lines[member], (uint64_t)(*id - '0'), "refused");
            scene.rows[member].status.links_why = buffer_slice(&lines[member]);
        }
        scene_read(&scene, 0, text, sizeof text);
        assert_has(text,
                   strchr(cases[i].troubles, 'c') ? "\"degraded\":true" : "\"degraded\":false");
        for (int member = 0; member < 3; member++) {
            at = strstr(at, "\"trouble\":\"") + strlen("\"trouble\":\"");
            assert_int_equal(*at == '"' ? '-' : *at, cases[i].troubles[member]);
            buffer_done(&lines[member]);
        }
    }
}

// An operator who waits for a healthy cluster may stop the next node, whose vote is then missing.
static void a_refilled_owner_is_unhealthy_until_it_can_vote(void **state)
{
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    scene.rows[1].status.vote_lost = 1;
    assert_has(scene_read(&scene, 0, text, sizeof text), "\"degraded\":false"); // still joining
    scene.rows[1].status.shards_owned = scene.rows[1].status.shards_born = 3;
    assert_has(scene_read(&scene, 0, text, sizeof text), "\"degraded\":true");
    assert_has(text, "\"trouble\":\"no vote\"");
}

static void the_zone_in_effect_is_shown(void **state)
{
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    strcpy(scene.members[0].zone, "recorded");
    strcpy(scene.views[0].member.zone, "configured");
    assert_has(scene_read(&scene, 0, text, sizeof text), "\"zone\":\"recorded\"");
}

static void no_cluster_yet(void **state)
{
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    scene.topology.epoch = 0;
    for (int i = 0; i < MEMBERS; i++)
        scene.views[i] = (struct member_view){.member = scene.members[i], .linked = true};
    scene_read(&scene, 0, text, sizeof text);
    assert_has(text,
               "\"epoch\":0,\"shards\":0,\"replicas\":0,\"degraded\":true,\"short_shards\":0,");
    assert_has(text, "\"owners\":[],\"heirs\":[]}\n");
}

static void names_are_text(void **state)
{
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    strcpy(scene.views[0].member.name, "a\"\\</script>");
    scene.rows[1].status.waits_for = slice_of_text("\"},\xff");
    scene_read(&scene, 0, text, sizeof text);
    assert_has(text, "\"name\":\"a\\\"\\\\</script>\"");
    assert_has(text, "\"waits_for\":\"?\"");
}

// ---- what changes hands -------------------------------------------------------------------------

static void copies_go_by_who_gives_and_who_takes(void **state)
{
    struct handover handovers[] = {{.place = 0, .heir = 2},
                                   {.place = 3, .heir = MEMBER_NONE, .need_count = 1, .needs = {1}},
                                   {.place = 6, .heir = 2}};
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    scene.topology.handovers = handovers;
    scene.topology.handover_count = 3;
    scene.rows[1].err = ERR_CLOSED;
    scene_read(&scene, 0, text, sizeof text);
    assert_has(text, "\"moves\":[{\"kind\":\"copy\",\"from\":\"n1\",\"to\":\"n3\",\"copies\":2,"
                     "\"waits_for\":\"\"},{\"kind\":\"word\",\"from\":\"n2\",\"to\":\"n3\","
                     "\"copies\":1,\"waits_for\":\"n2\"}]");
    assert_has(text, "\"heirs\":[[0,2],[3,2]]");
}

static void one_copy_more_of_each(void **state)
{
    struct row_change rows[SHARDS] = {{2, false}, {0, true}, {1, false}, {2, false}};
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    scene.topology.rows = rows;
    scene.topology.copies = 3;
    scene_read(&scene, 0, text, sizeof text);
    assert_has(text, "\"moves\":[{\"kind\":\"more\",\"from\":\"\",\"to\":\"n2\",\"copies\":1,"
                     "\"waits_for\":\"\"},{\"kind\":\"more\",\"from\":\"\",\"to\":\"n3\","
                     "\"copies\":2,\"waits_for\":\"\"}]");
    assert_has(text, "\"heirs\":[[0,2],[1,0],[2,1],[3,2]]");
    scene.topology.copies = 1;
    scene.rows[0].err = ERR_CLOSED;
    scene_read(&scene, 0, text, sizeof text);
    assert_has(text, "{\"kind\":\"less\",\"from\":\"n3\",\"to\":\"\",\"copies\":2,"
                     "\"waits_for\":\"n1\"}");
    assert_has(text, "\"heirs\":[]");
}

static void who_leaves_is_waited_for(void **state)
{
    struct scene scene;
    char text[8192];

    (void)state;
    scene_set(&scene);
    scene.members[2].role = ROLE_LEAVING;
    assert_has(scene_read(&scene, 0, text, sizeof text), "\"moves\":[]"); // it owns shards
    for (uint16_t i = 0; i < SHARDS * 2; i++)
        scene.owners[i] = i & 1;
    scene_read(&scene, 0, text, sizeof text);
    assert_has(text, "\"moves\":[{\"kind\":\"leave\",\"from\":\"n3\",\"to\":\"\",\"copies\":0,"
                     "\"waits_for\":\"\"}]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_is_well),
        cmocka_unit_test(owners_are_sent_when_they_are_new),
        cmocka_unit_test(who_is_away_leaves_shards_without_a_quorum),
        cmocka_unit_test(the_dead_count_for_nothing),
        cmocka_unit_test(a_broken_link_is_attributed_to_the_end_with_more_of_them),
        cmocka_unit_test(a_refilled_owner_is_unhealthy_until_it_can_vote),
        cmocka_unit_test(the_zone_in_effect_is_shown),
        cmocka_unit_test(no_cluster_yet),
        cmocka_unit_test(names_are_text),
        cmocka_unit_test(copies_go_by_who_gives_and_who_takes),
        cmocka_unit_test(one_copy_more_of_each),
        cmocka_unit_test(who_leaves_is_waited_for),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
