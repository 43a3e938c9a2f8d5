// SPDX-License-Identifier: Apache-2.0
// Ranks and live members against an array of scores, while members change and expire.
#include "base/err.h"
#include "base/rng.h"
#include "node/data/sorted/score.h"
#include "node/store/index/index_state.h"
#include "node/store/read/lookup.h"
#include "node/store/write/write_state.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { MEMBERS = 3000, SCORES = 4, ABSENT = -1, DEADLINE_MS = 1000 };

static struct kit kit;
static struct rng rng;
static int scores[MEMBERS];
static uint64_t stamp, wall_ms;
static bool has_ended[MEMBERS]; // by the register of the tests that have one

static int draw(int below)
{
    return (int)rng_below(&rng, (uint64_t)below);
}

static struct key key_of(const char *name)
{
    struct key key;

    assert_int_equal(key_make(0, KIT_SHARDS, slice_of_text("$redis.0"), slice_of_text(name), &key),
                     0);
    return key;
}

// Every third member expires. Some versions leave the previous one as a sibling.
static void change(int member, int score)
{
    struct key key = key_of(arena_text(&kit.arena, "\1gz%05d", member));
    const uint8_t value[] = {0, (uint8_t)('0' + score)};
    struct version version = {.dot = store_mint(kit.store, key.shard),
                              .stamp = ++stamp,
                              .expires_ms = member % 3 ? 0 : DEADLINE_MS,
                              .value = slice_of(value, sizeof value)};
    struct delta delta = {.versions = &version,
                          .count = score != ABSENT,
                          .context = clock_in(&kit.arena),
                          .dots = clock_in(&kit.arena)};
    uint64_t position;

    if (score == ABSENT || draw(4))
        clock_copy(&delta.context, store_clock(kit.store, key.shard));
    clock_add(&delta.context, version.dot);
    clock_add(&delta.dots, version.dot);
    assert_int_equal(store_apply(kit.store, &key, &delta, &kit.arena, &position), 0);
    scores[member] = score;
    kit_turn(&kit);
}

// Places number the members by name, or the pairs of a score and a member.
static struct slice position_of(int place, bool by_score)
{
    const char *name = arena_text(&kit.arena, "z%05d", by_score ? place % MEMBERS : place);
    int score = place / MEMBERS;

    return by_score ? score_position(&kit.arena, score, slice_of_text(name + 1))
                    : slice_of_text(name);
}

static bool is_taken(int place, bool by_score)
{
    int member = place % MEMBERS;

    return (by_score ? scores[member] == place / MEMBERS : scores[member] != ABSENT) &&
           (member % 3 || wall_ms < DEADLINE_MS);
}

// Returns false if the store is still counting.
static bool question_check(bool by_score)
{
    int places = by_score ? SCORES * MEMBERS : MEMBERS;
    int from = draw(places), to = from + 1 + draw(places - from);
    const struct key key = key_of("\1g");
    struct store_rank ask = {.key = &key, .wall_ms = wall_ms};
    struct store_ranked got, wanted = {0};
    int err;

    ask.span = (struct key_span){position_of(from, by_score), position_of(to, by_score), draw(2)};
    ask.limit = (uint64_t)draw(MEMBERS / 3);
    err = store_rank(kit.store, &ask, &kit.arena, &got);
    assert_true(kit.store->writes->tallies.bytes <= kit.store->settings.tally_bytes);
    if (err == ERR_AGAIN)
        return false;
    assert_int_equal(err, 0);
    for (int i = 0; i < to - from && !wanted.next.size; i++) {
        int place = ask.span.reverse ? to - 1 - i : from + i;

        if (is_taken(place, by_score) && wanted.count == ask.limit)
            wanted.next = position_of(place, by_score);
        else
            wanted.count += is_taken(place, by_score);
    }
    assert_int_equal(got.count, wanted.count);
    assert_true(slice_equal(got.next, wanted.next));
    return true;
}

static void model_check(uint32_t rank_members, uint64_t tally_bytes)
{
    enum { ROUNDS = 300 };
    int answers = 0;

    kit.store->settings.rank_members = rank_members;
    kit.store->settings.tally_bytes = tally_bytes;
    for (int member = 0; member < MEMBERS; member++)
        change(member, draw(SCORES));
    assert_int_equal(kit_checkpoint(&kit), 0);
    for (int round = 0; round < ROUNDS; round++) {
        wall_ms = round / (ROUNDS / 3) == 1 ? DEADLINE_MS : 1; // the clock also goes back
        answers += question_check(round < 10 || draw(2));
        for (int i = 0; i < 10; i++)
            change(draw(MEMBERS), draw(SCORES + 1) - 1);
    }
    assert_in_range(answers, ROUNDS - 12, ROUNDS - 4);
}

static void ranks_follow_changes(void **state)
{
    (void)state;
    model_check(1, 1 << 20); // the sample is larger than one part
}

static void a_small_budget_makes_ranges_larger(void **state)
{
    (void)state;
    model_check(4, 16 << 10);
}

static bool is_exact(void)
{
    return !TAILQ_EMPTY(&kit.store->writes->tallies.exact);
}

static int all_count(uint64_t wanted)
{
    const struct key key = key_of("\1g");
    const struct store_rank ask = {
        0, &key, {slice_of_text("z"), slice_of_text("z9"), false}, MEMBERS, 1};
    struct store_ranked got;
    int err = store_rank(kit.store, &ask, &kit.arena, &got);

    assert_true(err || got.count == wanted);
    return err;
}

static void exact_set_make(void)
{
    wall_ms = 1;
    for (int member = 0; member < MEMBERS; member++)
        scores[member] = ABSENT;
    for (int member = 0; member < 100; member++)
        change(member, 0);
    assert_int_equal(all_count(100), 0);
    assert_true(is_exact());
}

static void a_set_outgrows_its_exact_tree(void **state)
{
    (void)state;
    kit.store->settings.tally_bytes = 64 << 10;
    exact_set_make();
    for (int member = 100; member < MEMBERS; member++) {
        change(member, 0);
        assert_true(member % 8 || question_check(false));
    }
    assert_false(is_exact());
    assert_int_equal(kit.store->writes->tallies.coarsenings, 1);
}

static void an_exact_tree_hides_no_corrupt_member(void **state)
{
    const struct key member = key_of("\1gz00007");
    uint8_t tree_key[TREE_KEY_SIZE];

    (void)state;
    exact_set_make();
    key_tree(&member, tree_key);
    damage_note(kit.store, tree_key);
    assert_int_equal(all_count(100), ERR_DAMAGED);
}

static void a_sample_of_ranks_reads_the_index(void **state)
{
    int calls = 0;

    (void)state;
    exact_set_make();
    assert_true(rank_tree_set(&TAILQ_FIRST(&kit.store->writes->tallies.exact)->ranks[RANK_BY_NAME],
                              slice_of_text("z8"), true));
    while (calls < 1000 && all_count(101) == 0)
        calls += 1;
    assert_in_range(calls, 256, 512);
    assert_int_equal(all_count(100), 0);
}

// A rank that reads more than a thousand members returns ERR_AGAIN.
static void appended_members_are_read_once(void **state)
{
    const struct key key = key_of("\1g");
    const struct store_rank ask = {
        0, &key, {slice_of_text("z"), slice_of_text("z9"), false}, MEMBERS, 1};
    struct store_ranked got;

    (void)state;
    kit.store->settings.tally_bytes = 16 << 10; // too little for an exact tree
    for (int member = 0; member < MEMBERS; member++) {
        change(member, 0);
        if (member == 100)
            assert_int_equal(store_rank(kit.store, &ask, &kit.arena, &got), 0);
    }
    for (int call = 0; call < 4; call++)
        assert_int_equal(store_rank(kit.store, &ask, &kit.arena, &got), call < 2 ? ERR_AGAIN : 0);
    assert_int_equal(got.count, MEMBERS);
    for (int member = 0; member < MEMBERS; member++)
        change(member, ABSENT);
    assert_in_range(kit.store->writes->tallies.bytes, 1, 1000);
}

// ---- expired members ----------------------------------------------------------------------------

// Stores a register whose first period covers what has been written by the first call. The second
// period begins at 2 * DEADLINE_MS.
static struct lifetime register_put(uint64_t first_ms, uint64_t second_ms)
{
    static struct period periods[2];
    static struct run seen;
    const struct key key = key_of("\1ge");
    const struct lifetime lifetime = {periods, 2};
    struct version version = {.dot = store_mint(kit.store, key.shard), .stamp = ++stamp};
    struct delta delta = {.versions = &version,
                          .count = 1,
                          .context = clock_in(&kit.arena),
                          .dots = clock_in(&kit.arena)};
    uint64_t position;

    if (!second_ms)
        seen = (struct run){version.dot.actor, 1, version.dot.counter};
    periods[0] = (struct period){1, 0, first_ms, 1, {&seen, 1, 1, NULL}};
    periods[1] = (struct period){2, 2 * DEADLINE_MS, second_ms, 0, {0}};
    version.expires_ms = EXPIRES_LIFETIME;
    version.value = lifetime_encode(&kit.arena, &lifetime);
    clock_copy(&delta.context, store_clock(kit.store, key.shard));
    clock_add(&delta.context, version.dot);
    clock_add(&delta.dots, version.dot);
    assert_int_equal(store_apply(kit.store, &key, &delta, &kit.arena, &position), 0);
    return lifetime;
}

// Marks the members of a page. Only its last item may have expired.
static void page_mark(const struct store_page *page, const struct lifetime *lifetime, bool *found)
{
    for (uint32_t i = 0; i < page->count; i++) {
        const struct store_item *item = &page->items[i];
        const char *name = arena_text(&kit.arena, "%.*s", 5, item->key.data + item->key.size - 5);

        if (item->key.size < 5)
            continue; // the register
        if (lifetime_surviving(&kit.arena, lifetime, &item->object, wall_ms).count)
            found[strtol(name, NULL, 10)] = true;
        else
            assert_true(page->more && i + 1 == page->count);
    }
}

// Reads all live members in one of five orders. Returns how many expired ones the store has read.
static uint32_t live_check(const struct lifetime *lifetime, int order)
{
    const struct key key = key_of("\1g");
    struct store_range range = {.shard = key.shard,
                                .bucket = key.bucket,
                                .group = key.key,
                                .items_max = 1 + (uint32_t)draw(50),
                                .bytes_max = SIZE_MAX,
                                .by_score = order & 2};
    struct store_scan scan = {key.shard, NULL, range.items_max, SIZE_MAX};
    struct store_page page = {.more = true};
    bool found[MEMBERS] = {0};
    uint32_t passed = 0;

    range.span = (struct key_span){slice_of_text(order & 2 ? "Z" : "z"),
                                   slice_of_text(order & 2 ? "[" : "{"), order & 1};
    while (page.more) {
        struct store_omit omit = {.key = &key, .lifetime = lifetime, .wall_ms = wall_ms};
        struct slice group, last;

        assert_int_equal(order == 4 ? store_scan_live(kit.store, &scan, &omit, &kit.arena, &page)
                                    : store_range_live(kit.store, &range, &omit, &kit.arena, &page),
                         0);
        page_mark(&page, lifetime, found);
        passed += omit.passed;
        scan.after = arena_copy(&kit.arena, slice_of(page.reached, TREE_KEY_SIZE)).data;
        if (order < 4 && page.more && !group_decode(page.items[page.count - 1].key, &group, &last))
            span_resume(&range.span, span_cursor(&range.span, last, &kit.arena));
    }
    for (int member = 0; member < MEMBERS; member++)
        assert_int_equal(found[member], is_taken(member, false) && !has_ended[member]);
    kit_turn(&kit);
    return passed;
}

static void members_expire(void)
{
    wall_ms = 3 * DEADLINE_MS;
    for (int member = 0; member < MEMBERS; member++) {
        change(member, draw(SCORES));
        has_ended[member] = true;
    }
    (void)register_put(DEADLINE_MS / 2, 0);
}

static void expired_members_are_read_once(void **state)
{
    struct lifetime lifetime;

    (void)state;
    kit.store->settings.rank_members = 1;
    members_expire();
    for (int round = 0; round < 100; round++) {
        int member = draw(MEMBERS / 3) * 3 + 1;

        change(member, draw(SCORES + 1) - 1);
        has_ended[member] = false;
        lifetime = register_put(DEADLINE_MS / 2, wall_ms + 1 + (uint64_t)round);
        assert_in_range(live_check(&lifetime, round % 5), round ? 0 : MEMBERS - 1,
                        round < 5 ? MEMBERS : 3 * round);
    }
    memset(has_ended, 0, sizeof has_ended);
    for (int order = 0; order < 5; order++) {
        lifetime = register_put(DEADLINE_MS / 2, wall_ms + 1);
        wall_ms = 1; // the clock has gone back
        (void)live_check(&lifetime, order);
        wall_ms = 3 * DEADLINE_MS;
    }
}

static void a_late_renewal_revives_omitted_members(void **state)
{
    const struct key key = key_of("\1g");
    struct lifetime lifetime;
    struct tally tally;

    (void)state;
    members_expire();
    while (store_tally(kit.store, &key, wall_ms, &kit.arena, &tally) == ERR_AGAIN)
        ;
    lifetime = register_put(DEADLINE_MS / 2, 2 * wall_ms); // an ordinary EXPIRE keeps the count
    assert_int_equal(store_tally(kit.store, &key, wall_ms, &kit.arena, &tally), 0);
    assert_int_equal(tally.scored, 0);
    for (int order = 0; order < 5; order++)
        (void)live_check(&lifetime, order);
    lifetime = register_put(2 * wall_ms, 2 * wall_ms);
    memset(has_ended, 0, sizeof has_ended);
    wall_ms = DEADLINE_MS - 1; // before the members' own deadlines, but after the first period's
    for (int order = 0; order < 5; order++)
        (void)live_check(&lifetime, order);
    while (store_tally(kit.store, &key, wall_ms, &kit.arena, &tally) == ERR_AGAIN)
        ;
    assert_int_equal(tally.scored, MEMBERS);
}

// The shard clock of a corrupt member can gain a write, which splits no gap.
static void a_gap_hides_no_corrupt_member(void **state)
{
    const struct key key = key_of("\1g"), member = key_of("\1gz00007");
    const struct store_range range = {.shard = key.shard,
                                      .bucket = key.bucket,
                                      .group = key.key,
                                      .span = {slice_of_text("z"), slice_of_text("{"), false},
                                      .items_max = 10,
                                      .bytes_max = SIZE_MAX};
    struct lifetime lifetime;
    struct store_omit omit = {.key = &key, .lifetime = &lifetime};
    uint8_t tree_key[TREE_KEY_SIZE];
    struct store_page page;

    (void)state;
    members_expire();
    lifetime = register_put(DEADLINE_MS / 2, wall_ms + 1);
    (void)live_check(&lifetime, 0);
    omit.wall_ms = wall_ms;
    key_tree(&member, tree_key);
    damage_note(kit.store, tree_key);
    assert_int_equal(store_range_live(kit.store, &range, &omit, &kit.arena, &page), ERR_DAMAGED);
}

static int setup(void **state)
{
    (void)state;
    rng_init(&rng, 1);
    kit_init(&kit, 1 << 20);
    kit_crash(&kit, DISK_CRASH_TEAR);
    kit.settings.indexed = true;
    assert_int_equal(kit_open(&kit), 0);
    for (; kit.store->index->state != INDEX_WHOLE; kit.now_ms += 5)
        kit_turn(&kit);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    kit_done(&kit);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(ranks_follow_changes, setup, teardown),
        cmocka_unit_test_setup_teardown(a_small_budget_makes_ranges_larger, setup, teardown),
        cmocka_unit_test_setup_teardown(a_set_outgrows_its_exact_tree, setup, teardown),
        cmocka_unit_test_setup_teardown(an_exact_tree_hides_no_corrupt_member, setup, teardown),
        cmocka_unit_test_setup_teardown(a_sample_of_ranks_reads_the_index, setup, teardown),
        cmocka_unit_test_setup_teardown(appended_members_are_read_once, setup, teardown),
        cmocka_unit_test_setup_teardown(expired_members_are_read_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_late_renewal_revives_omitted_members, setup, teardown),
        cmocka_unit_test_setup_teardown(a_gap_hides_no_corrupt_member, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
