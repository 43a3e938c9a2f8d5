// SPDX-License-Identifier: Apache-2.0
// A tree that hides records, and a store that does not believe it.
#include "base/err.h"
#include "node/store/read/absence.h"
#include "node/store/read/read_state.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { KEYS = 200 };

static void tree_key_of(const char *name, uint8_t out[TREE_KEY_SIZE])
{
    struct key key = kit_key(name);

    key_tree(&key, out);
}

static void hide(struct kit *kit, const char *name)
{
    uint8_t key[TREE_KEY_SIZE];
    struct slice at = slice_of(key, TREE_KEY_SIZE);

    tree_key_of(name, key);
    assert_int_equal(tree_memory_hide(kit->tree, at, at), 1);
}

// Checkpointed: key0, key1, ...
static void kit_fill(struct kit *kit, int keys)
{
    char name[16];

    kit_init(kit, 64 << 10);
    for (int i = 0; i < keys; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(kit, name, slice_of_text(name)), 0);
        kit_turn(kit);
    }
    assert_int_equal(kit_checkpoint(kit), 0);
}

static int read_err(struct kit *kit, const char *name)
{
    struct key key = kit_key(name);
    struct store_view view;

    return store_read(kit->store, &key, &kit->arena, &view);
}

// Hides a record, and a read finds that out.
static void lose(struct kit *kit, const char *name)
{
    hide(kit, name);
    kit_turn(kit);
    assert_int_equal(read_err(kit, name), ERR_DAMAGED);
}

static uint64_t unknown_of(struct kit *kit, const char *name)
{
    struct store_shard shard;

    store_shard(kit->store, kit_key(name).shard, &shard);
    return shard.unknown;
}

static void rebuild(struct kit *kit, const char *name, bool there)
{
    struct key key = kit_key(name);
    struct version version = {{7, 1}, 1, 0, .value = slice_of_text("fixed")};
    struct object object = {&version, there, clock_in(&kit->arena)};
    uint64_t position;

    assert_int_equal(store_rebuild(kit->store, &key, &object, &position), 0);
}

static uint64_t keys_of(struct kit *kit, const char *name)
{
    struct store_shard shard;

    store_shard(kit->store, kit_key(name).shard, &shard);
    return shard.keys;
}

// The broken block of a key's shard: there is one.
static struct store_broken broken_of(struct kit *kit, const char *name)
{
    struct store_broken broken;

    assert_true(store_broken_next(kit->store, kit_key(name).shard, NULL, &broken));
    assert_false(store_broken_next(kit->store, kit_key(name).shard, broken.first, &broken));
    return broken;
}

static void what_is_hidden_is_damaged(void **state)
{
    uint8_t key[TREE_KEY_SIZE];
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    assert_int_equal(read_err(&kit, "nobody"), 0);
    tree_key_of("key7", key);
    assert_int_equal(presence_check(kit.store, key), 0);
    hide(&kit, "key7"); // after its block was verified, in the same turn
    assert_int_equal(read_err(&kit, "key7"), ERR_DAMAGED);
    assert_int_equal(read_err(&kit, "key8"), 0);
    assert_int_equal(kit_put(&kit, "key7", slice_of_text("over it")), ERR_DAMAGED);
    assert_int_equal(unknown_of(&kit, "key7"), 2); // the key and its block
    kit_done(&kit);
}

static void wait_forbidden(struct tree *tree)
{
    (void)tree;
    fail();
}

// During a compaction, a checkpoint's job goes on copying long after its commit.
static void a_read_does_not_wait_for_a_committed_job(void **state)
{
    const struct tree_calls *calls;
    struct key key = kit_key("new");
    struct tree_calls impatient;
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    assert_int_equal(kit_put(&kit, "new", slice_of_text("value")), 0);
    store_checkpoint(kit.store);
    for (int i = 0; i < 10 && kit.store->checkpoint.state != CHECKPOINT_RUNNING; i++)
        kit_turn(&kit);
    assert_true(kit.store->sums->ahead);
    calls = kit.tree->calls;
    impatient = *calls;
    impatient.wait = wait_forbidden;
    kit.tree->calls = &impatient;
    assert_int_equal(store_verify(kit.store, &key), 0);
    assert_false(kit.store->sums->ahead);
    kit.tree->calls = calls;
    kit_done(&kit);
}

// In the block of a hidden key nothing is believed until all has been asked for.
static void a_block_is_whole_when_all_of_it_is(void **state)
{
    struct store_broken broken;
    uint8_t key[TREE_KEY_SIZE];
    char name[16] = "";
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    lose(&kit, "key7");
    broken = broken_of(&kit, "key7");
    for (int i = KEYS; !name[0]; i++) { // a neighbour that was never there
        snprintf(name, sizeof name, "key%d", i);
        tree_key_of(name, key);
        if (memcmp(key, broken.first, TREE_KEY_SIZE) < 0 ||
            memcmp(key, broken.last, TREE_KEY_SIZE) > 0)
            name[0] = 0;
    }
    assert_true(store_broken_key(kit.store, key));
    assert_int_equal(store_broken_whole(kit.store, &broken), ERR_AGAIN);
    rebuild(&kit, "key7", true);
    assert_string_equal(kit_get(&kit, "key7"), "fixed");
    assert_int_equal(store_broken_whole(kit.store, &broken), ERR_AGAIN);
    rebuild(&kit, name, false);
    assert_int_equal(read_err(&kit, name), 0);
    assert_int_equal(store_broken_whole(kit.store, &broken), 0);
    assert_int_equal(unknown_of(&kit, "key7"), 0);
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_string_equal(kit_get(&kit, "key7"), "fixed");
    assert_int_equal(read_err(&kit, name), 0);
    assert_int_equal(unknown_of(&kit, "key7"), 0);
    kit_done(&kit);
}

static uint32_t scan_broken(struct kit *kit, uint32_t shard, const uint8_t *after)
{
    struct store_scan scan = {shard, after, KEYS, SIZE_MAX};
    struct store_page page;

    assert_int_equal(store_scan(kit->store, &scan, &kit->arena, &page), 0);
    assert_false(page.more);
    return page.broken;
}

// A page says of the blocks that it covers what they hide, and of no others.
static void a_page_behind_a_broken_block_lacks_nothing(void **state)
{
    struct store_broken broken;
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    lose(&kit, "key7");
    broken = broken_of(&kit, "key7");
    assert_int_equal(scan_broken(&kit, broken.shard, NULL), 1);
    assert_int_equal(scan_broken(&kit, broken.shard, broken.first), 1);
    assert_int_equal(scan_broken(&kit, broken.shard, broken.last), 0);
    kit_done(&kit);
}

// ---------------------------------------------------------------- over restarts

static void reopen(struct kit *kit)
{
    assert_int_equal(store_close(kit->store), 0);
    assert_int_equal(kit_open(kit), 0);
}

// What is hidden while nobody runs here is found by the sums that were saved; and a block that is
// broken stays so.
static void sums_survive(void **state)
{
    struct store_broken broken;
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    assert_int_equal(store_close(kit.store), 0);
    hide(&kit, "key7");
    assert_int_equal(kit_open(&kit), 0);
    assert_true(kit.found.clean);
    assert_int_equal(unknown_of(&kit, "key7"), 0);
    assert_int_equal(read_err(&kit, "key7"), ERR_DAMAGED);
    reopen(&kit);
    broken = broken_of(&kit, "key7");
    rebuild(&kit, "key7", true);
    assert_int_equal(store_broken_whole(kit.store, &broken), 0);
    reopen(&kit);
    assert_int_equal(unknown_of(&kit, "key7"), 0);
    assert_string_equal(kit_get(&kit, "key7"), "fixed");
    kit_done(&kit);
}

struct removal {
    struct tree_job job;
    struct tree *tree;
};

static int removal_work(struct tree_job *job)
{
    struct tree *tree = ((struct removal *)job)->tree;
    int err = tree->calls->begin(tree);

    if (!err)
        err = tree->calls->remove(tree, TREE_META, slice_of_text(SUMS_HEAD_NAME));
    return err ? err : tree->calls->commit(tree);
}

// As a program leaves the tree that knows nothing of sums. They are taken anew when it is opened.
static void reopen_without_sums(struct kit *kit)
{
    struct removal removal = {.job.work = removal_work, .tree = kit->tree};

    assert_int_equal(store_close(kit->store), 0);
    kit->tree->calls->submit(kit->tree, &removal.job);
    assert_ptr_equal(kit->tree->calls->poll(kit->tree), &removal.job);
    assert_int_equal(removal.job.err, 0);
    assert_int_equal(kit_open(kit), 0);
}

static uint32_t pieces_known(const struct kit *kit)
{
    uint32_t known = 0;

    for (uint32_t i = 0; i < kit->store->sums->count; i++)
        known += kit->store->sums->pieces[i].known;
    return known;
}

// Turns as the store asks for them, until it is content for a long time.
static void idle(struct kit *kit)
{
    for (int i = 0; i < 100000 && store_deadline(kit->store) < kit->now_ms + 60000; i++) {
        if (store_deadline(kit->store) > kit->now_ms)
            kit->now_ms = store_deadline(kit->store) - 1;
        kit_turn(kit);
    }
}

static void an_old_tree_gets_sums(void **state)
{
    struct kit kit;

    (void)state;
    kit_fill(&kit, 3000);
    reopen_without_sums(&kit);
    assert_int_equal(pieces_known(&kit), 0);
    kit_turn(&kit);
    assert_int_equal(kit_put(&kit, "new", slice_of_text("value")), 0); // nobody has to wait
    assert_int_equal(kit_checkpoint(&kit), 0); // which spoils what was begun
    idle(&kit);
    assert_int_equal(pieces_known(&kit), kit.store->sums->count);
    reopen(&kit);
    assert_int_equal(pieces_known(&kit), kit.store->sums->count);
    assert_int_equal(read_err(&kit, "nobody"), 0);
    lose(&kit, "key7");
    kit_done(&kit);
}

// The shard's counts say that there should be more: they are made anew, so that the owners see that
// their copies differ.
static void an_old_tree_that_hides_is_found_out(void **state)
{
    struct store_totals totals;
    struct store_shard before;
    struct store_shard after;
    struct kit kit;

    (void)state;
    kit_fill(&kit, 3000);
    store_shard(kit.store, kit_key("key7").shard, &before);
    hide(&kit, "key7");
    reopen_without_sums(&kit);
    assert_string_equal(kit_get(&kit, "key7"), "");
    idle(&kit);
    store_totals(kit.store, &totals);
    store_shard(kit.store, kit_key("key7").shard, &after);
    assert_int_equal(totals.lacking, 1);
    assert_int_equal(after.keys, before.keys - 1);
    assert_true(after.digest != before.digest);
    kit_done(&kit);
}

// A record without a version.
static void kit_put_rest(struct kit *kit, const char *name)
{
    struct object nothing = {.rest = clock_in(&kit->arena)};
    struct key key = kit_key(name);
    uint64_t position;

    clock_add(&nothing.rest, (struct dot){9, 1});
    assert_int_equal(store_rebuild(kit->store, &key, &nothing, &position), 0);
}

static void flip_sums(struct kit *kit)
{
    char name[16];

    for (unsigned i = 0; i < 256; i++) {
        snprintf(name, sizeof name, "sums:%02x", i);
        (void)tree_memory_flip(kit->tree, TREE_META, slice_of_text(name), 12);
    }
}

// A tree that has lost its sums as well proves nothing: what it does not show is damaged, be it
// there or not, until the others have been asked. Then all is counted once.
static void without_its_sums_nothing_is_believed(void **state)
{
    struct store_broken broken;
    uint64_t keys;
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    keys = keys_of(&kit, "key7");
    assert_int_equal(store_close(kit.store), 0);
    hide(&kit, "key7");
    flip_sums(&kit);
    assert_int_equal(kit_open(&kit), 0);
    assert_int_equal(read_err(&kit, "key7"), ERR_DAMAGED);
    assert_int_equal(read_err(&kit, "nobody"), ERR_DAMAGED);
    assert_string_equal(kit_get(&kit, "key8"), "key8");
    rebuild(&kit, "key7", true);
    rebuild(&kit, "nobody", false);
    for (uint32_t shard = 0; shard < KIT_SHARDS; shard++) {
        while (store_broken_next(kit.store, shard, NULL, &broken))
            assert_int_equal(store_broken_whole(kit.store, &broken), 0);
    }
    assert_int_equal(read_err(&kit, "somebody"), 0);
    assert_int_equal(keys_of(&kit, "key7"), keys);
    kit_done(&kit);
}

// A program that knows nothing of sums may strip a record away: that is not logged, so the tree is
// at the same position afterwards, with a key and a rest less.
struct strip {
    struct tree_job job;
    struct tree *tree;
    uint8_t key[TREE_KEY_SIZE];
    uint8_t shard[4];
    struct buffer clocks;
};

static int strip_work(struct tree_job *job)
{
    struct strip *strip = (struct strip *)job;
    const struct tree_calls *calls = strip->tree->calls;
    int err = calls->begin(strip->tree);

    if (!err)
        err = calls->remove(strip->tree, TREE_OBJECTS, slice_of(strip->key, TREE_KEY_SIZE));
    if (!err)
        err = calls->put(strip->tree, TREE_CLOCKS, slice_of(strip->shard, 4),
                         buffer_slice(&strip->clocks));
    return err ? err : calls->commit(strip->tree);
}

static void strip_as_of_old(struct kit *kit, const char *name)
{
    struct strip strip = {.job.work = strip_work, .tree = kit->tree};
    struct replica replica;
    struct slice record, body;
    struct slice shard = slice_of(strip.shard, 4);

    tree_key_of(name, strip.key);
    bytes_put_u32(strip.shard, __builtin_bswap32(kit_key(name).shard));
    assert_int_equal(kit->tree->calls->get(kit->tree, TREE_CLOCKS, shard, &record), 0);
    assert_int_equal(record_open(TREE_CLOCKS, shard, record, &body), 0);
    assert_int_equal(replica_record_decode(body, &replica), 0);
    assert_int_equal(replica.rests, 1);
    replica.rests = 0;
    record_begin(&strip.clocks);
    replica_record_encode(&replica, &strip.clocks);
    replica_done(&replica);
    record_seal(TREE_CLOCKS, shard, strip.clocks.data, strip.clocks.size);
    kit->tree->calls->submit(kit->tree, &strip.job);
    assert_ptr_equal(kit->tree->calls->poll(kit->tree), &strip.job);
    assert_int_equal(strip.job.err, 0);
    buffer_done(&strip.clocks);
}

static void what_an_old_program_strips_is_no_damage(void **state)
{
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    kit_put_rest(&kit, "gone");
    assert_int_equal(store_close(kit.store), 0);
    strip_as_of_old(&kit, "gone");
    assert_int_equal(kit_open(&kit), 0);
    assert_int_equal(pieces_known(&kit), 0);
    assert_string_equal(kit_get(&kit, "gone"), "");
    idle(&kit);
    assert_int_equal(pieces_known(&kit), kit.store->sums->count);
    assert_int_equal(unknown_of(&kit, "gone"), 0);
    kit_done(&kit);
}

// ---------------------------------------------------------------- checkpoints that fail

static uint32_t blocks_broken(struct kit *kit)
{
    uint32_t all = 0;

    for (uint32_t shard = 0; shard < KIT_SHARDS; shard++) {
        struct key_range range = shard_range(shard, KIT_SHARDS);
        uint32_t broken;

        assert_int_equal(absence_check_range(kit->store, &range, &broken), 0);
        all += broken;
    }
    return all;
}

static void sums_follow_a_checkpoint_that_is_repeated(void **state)
{
    char name[16];
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    for (uint32_t fails = 1; fails < 4; fails++) {
        for (int i = 0; i < 30; i++) {
            kit_key_number((int)fails * 1000 + i, name);
            assert_int_equal(kit_put(&kit, name, slice_of_text(name)), 0);
            kit_key_number((int)fails * 40 + i, name);
            assert_int_equal(kit_delete(&kit, name), 0);
        }
        for (uint32_t n = 0; n < fails; n++) {
            tree_memory_fail(kit.tree, 1, n % 2 ? ERR_MAP_FULL : ERR_DISK_FULL, false);
            store_checkpoint(kit.store);
            kit_turn(&kit);
            kit.now_ms += 20;
        }
        for (int i = 0; i < 10; i++, kit.now_ms += 20)
            kit_turn(&kit);
        assert_null(kit.store->frozen);
        assert_int_equal(blocks_broken(&kit), 0);
    }
    kit_done(&kit);
}

// The records of an erased shard go in transactions of their own. What a crash behind the first of
// them leaves is less than the sums say of the time before; the log then erases the rest.
static void a_shard_half_erased_is_no_damage(void **state)
{
    struct store_totals totals;
    uint64_t position;
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    assert_int_equal(kit_put(&kit, "another", slice_of_text("value")), 0);
    assert_int_equal(kit_put(&kit, "nobody", slice_of_text("value")), 0);
    assert_int_equal(store_erase(kit.store, kit_key("key7").shard, &position), 0);
    assert_int_equal(store_flush(kit.store), 0);
    tree_memory_fail(kit.tree, 2, ERR_IO, false);
    store_checkpoint(kit.store);
    while (kit.err == 0)
        kit_turn(&kit);
    kit_crash(&kit, DISK_CRASH_LOSE);
    assert_int_equal(kit_open(&kit), 0);
    store_totals(kit.store, &totals);
    assert_int_equal(totals.damaged, 0);
    assert_string_equal(kit_get(&kit, "key7"), "");
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(blocks_broken(&kit), 0);
    kit_done(&kit);
}

// ---------------------------------------------------------------- blocks

// Blocks that grew are cut when they are looked at; and a round looks at all of them.
static void a_round_finds_what_nobody_asks_for(void **state)
{
    struct store_broken broken;
    uint32_t blocks = 0;
    struct kit kit;

    (void)state;
    kit_fill(&kit, 6000);
    kit.store->reads->recount.due_ms = 1;
    idle(&kit);
    for (uint32_t i = 0; i < kit.store->sums->count; i++)
        blocks += kit.store->sums->pieces[i].count;
    assert_true(blocks > 6000 / SUMS_BLOCK_MAX && blocks < 6000 / SUMS_BLOCK_CUT * 2);
    assert_int_equal(unknown_of(&kit, "key7"), 0);
    hide(&kit, "key7");
    kit.store->reads->recount.due_ms = 1;
    idle(&kit);
    broken = broken_of(&kit, "key7");
    rebuild(&kit, "key7", true);
    assert_int_equal(store_broken_whole(kit.store, &broken), 0);
    kit_done(&kit);
}

// Others were asked while a memtable had the key, and it is in the tree, and hidden, since.
static void a_block_is_not_whole_when_more_vanishes(void **state)
{
    struct store_broken broken;
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    lose(&kit, "key7");
    broken = broken_of(&kit, "key7");
    rebuild(&kit, "key7", true);
    assert_int_equal(kit_checkpoint(&kit), 0);
    hide(&kit, "key7");
    assert_int_equal(store_broken_whole(kit.store, &broken), ERR_STALE);
    broken = broken_of(&kit, "key7");
    rebuild(&kit, "key7", true);
    assert_int_equal(store_broken_whole(kit.store, &broken), 0);
    kit_done(&kit);
}

// What is shown again was not there to be compared with what the others have: it may be old.
static void a_block_is_not_whole_when_some_is_back(void **state)
{
    struct store_broken broken;
    struct kit kit;

    (void)state;
    kit_fill(&kit, KEYS);
    lose(&kit, "key7");
    broken = broken_of(&kit, "key7");
    rebuild(&kit, "key7", false);
    tree_memory_show(kit.tree);
    kit_turn(&kit);
    assert_int_equal(store_broken_whole(kit.store, &broken), ERR_STALE);
    broken = broken_of(&kit, "key7"); // asked for anew, with all there is
    assert_int_equal(store_broken_whole(kit.store, &broken), 0);
    kit_done(&kit);
}

// The key is rebuilt while its record is hidden, but the block's sum still includes that record.
static void a_record_that_reappears_is_counted_once(void **state)
{
    (void)state;
    for (int exists = 0; exists < 2; exists++) {
        struct key key = kit_key("key7");
        struct store_broken broken;
        struct kit kit;

        kit_fill(&kit, KEYS);
        lose(&kit, "key7");
        rebuild(&kit, "key7", exists);
        tree_memory_show(kit.tree);
        kit_turn(&kit);
        broken = broken_of(&kit, "key7");
        assert_int_equal(store_broken_whole(kit.store, &broken), 0);
        assert_int_equal(kit_checkpoint(&kit), 0);
        assert_int_equal(store_verify(kit.store, &key), 0);
        assert_int_equal(unknown_of(&kit, "key7"), 0);
        kit_done(&kit);
    }
}

// Cuts are not worth a record of their own, so a start finds larger blocks than were broken.
static void a_broken_block_survives_a_start(void **state)
{
    struct store_broken broken;
    char name[16];
    struct kit kit;

    (void)state;
    kit_fill(&kit, 10 * KEYS);
    for (int i = 0; i < KEYS; i++) { // each block is looked at, and cut
        snprintf(name, sizeof name, "no%d", i);
        assert_int_equal(read_err(&kit, name), 0);
    }
    lose(&kit, "key7");
    assert_int_equal(kit_put(&kit, "key8", slice_of_text("more")), 0);
    reopen(&kit);
    broken = broken_of(&kit, "key7");
    rebuild(&kit, "key7", true);
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(store_broken_whole(kit.store, &broken), 0);
    assert_int_equal(unknown_of(&kit, "key7"), 0);
    kit_done(&kit);
}

// Suspicion costs each conditional write a round trip until the next scrub.
static void only_corruption_makes_a_store_suspect(void **state)
{
    struct kit kit;
    char name[16];

    (void)state;
    kit_fill(&kit, KEYS);
    for (int i = 0; i < 4; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_delete(&kit, name), 0);
        kit_key_number(KEYS + i, name);
        assert_int_equal(kit_put(&kit, name, slice_of_text(name)), 0);
        kit_turn(&kit);
        if (i % 2)
            assert_int_equal(kit_checkpoint(&kit), 0);
        assert_false(store_suspects_strays(kit.store));
        kit_crash(&kit, DISK_CRASH_LOSE);
        assert_int_equal(kit_open(&kit), 0);
        assert_false(store_suspects_strays(kit.store));
    }
    lose(&kit, "key7");
    assert_true(store_suspects_strays(kit.store));
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_hidden_is_damaged),
        cmocka_unit_test(a_read_does_not_wait_for_a_committed_job),
        cmocka_unit_test(a_block_is_whole_when_all_of_it_is),
        cmocka_unit_test(a_page_behind_a_broken_block_lacks_nothing),
        cmocka_unit_test(sums_survive),
        cmocka_unit_test(an_old_tree_gets_sums),
        cmocka_unit_test(an_old_tree_that_hides_is_found_out),
        cmocka_unit_test(without_its_sums_nothing_is_believed),
        cmocka_unit_test(what_an_old_program_strips_is_no_damage),
        cmocka_unit_test(sums_follow_a_checkpoint_that_is_repeated),
        cmocka_unit_test(a_shard_half_erased_is_no_damage),
        cmocka_unit_test(a_round_finds_what_nobody_asks_for),
        cmocka_unit_test(a_block_is_not_whole_when_more_vanishes),
        cmocka_unit_test(a_block_is_not_whole_when_some_is_back),
        cmocka_unit_test(a_record_that_reappears_is_counted_once),
        cmocka_unit_test(a_broken_block_survives_a_start),
        cmocka_unit_test(only_corruption_makes_a_store_suspect),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
