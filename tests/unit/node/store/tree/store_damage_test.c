// SPDX-License-Identifier: Apache-2.0
// A damaged tree: whatever is wrong with its file, a store over it works, or its process ends with
// a sentence that names the file and the way back, and with the exit code for damage. It never
// dies of a signal, writes over its memory (the sanitizers of this build would tell) or hangs.
#include "base/err.h"
#include "base/rng.h"
#include "node/store/memory/state.h"
#include "node/store/tree/lmdb_fault.h"
#include "node/store/tree/lmdb_page.h"
#include "node/store/tree/lmdb_state.h"
#include "tests/lib/store_kit.h"
#include "tests/lib/store_site.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    KEYS = 1500,
    AGAIN = 500,  // of them are written twice
    FLIPS = 80,   // QUORATE_FLIPS has another number
    SECONDS = 30, // that one use of a store may take
    LOST = 99,    // exit code of a child: a key was not as it was written, and no error told
    DIED = 100,   // a signal ended it
};

static const char first_value[] = "what each of the keys has";
static const char second_value[] = "again, so that there are free pages";

struct damaged {
    struct site site;
    char tree[FILES_PATH_SIZE + 32];
    char said[FILES_PATH_SIZE + 32]; // what the last child wrote
    struct buffer whole;             // the file before anything was done to it
};

static void damaged_make(struct damaged *damaged)
{
    struct site *site = &damaged->site;

    memset(damaged, 0, sizeof *damaged);
    site_make(site);
    snprintf(damaged->tree, sizeof damaged->tree, "%s/tree/data.mdb", site->path);
    snprintf(damaged->said, sizeof damaged->said, "%s/said", site->root);
    assert_int_equal(site_open(site), 0);
    site_declare(site);
    site_fill(site, KEYS, first_value);
    site_fill(site, AGAIN, second_value);
    assert_int_equal(store_close(site->store), 0);
    assert_true(files_read(damaged->tree, &damaged->whole));
    site_command("cp -r '%s' '%1$s.whole'", site->path);
}

static void damaged_done(struct damaged *damaged)
{
    buffer_done(&damaged->whole);
    site_done(&damaged->site);
}

// As it was before the last child.
static void damaged_restore(struct damaged *damaged)
{
    site_command("rm -rf '%s' && cp -r '%1$s.whole' '%1$s'", damaged->site.path);
}

// ---- a store in a process of its own ------------------------------------------------------------

// Reads, writes, removes and checkpoints. Errors are allowed: keys may be damaged.
static void store_use(struct site *site)
{
    uint64_t position;

    if (site_open(site)) {
        fprintf(stderr, "%s\n", site->found.error);
        _exit(err_exit(ERR_DAMAGED));
    }
    for (int i = 0; i < KEYS; i++) {
        if (site_value_is(site, i, i < AGAIN ? second_value : first_value) == 0)
            _exit(LOST);
        if (i % 5 == 0)
            (void)site_put(site, i, "another value, which is somewhat longer than the first one");
        if (i % 64 == 0)
            site_turn(site);
    }
    (void)store_erase(site->store, 1, &position);
    if (store_close(site->store))
        _exit(LOST - 1);
}

static void store_open_and_cut(struct site *site)
{
    char path[FILES_PATH_SIZE + 32];

    assert_int_equal(site_open(site), 0);
    snprintf(path, sizeof path, "%s/tree/data.mdb", site->path);
    assert_true(files_cut(path, 8192));
    for (int i = 0; i < KEYS; i++)
        (void)site_value_is(site, i, "");
    _exit(0);
}

static int child_run(struct damaged *damaged, void (*use)(struct site *site))
{
    pid_t pid;
    int status;

    fflush(NULL);
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        int said = open(damaged->said, O_WRONLY | O_CREAT | O_TRUNC, 0600);

        dup2(said, STDERR_FILENO);
        alarm(SECONDS);
        signal(SIGSEGV, SIG_DFL); // cmocka would go on with the next test
        signal(SIGBUS, SIG_DFL);
        signal(SIGABRT, SIG_DFL);
        lmdb_fault_catch();
        use(&damaged->site);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : DIED;
}

// One sentence with the place, the reason and the advice.
static void assert_said(const struct damaged *damaged, const char *what)
{
    if (files_contain(damaged->said, what) && files_contain(damaged->said, damaged->site.path) &&
        files_contain(damaged->said, "with its usual settings and --rebuild"))
        return;
    files_show_tail(damaged->said, what, 20);
    fail();
}

static void assert_ends(struct damaged *damaged, void (*use)(struct site *site), const char *what)
{
    assert_int_equal(child_run(damaged, use), err_exit(ERR_DAMAGED));
    assert_said(damaged, what);
    damaged_restore(damaged);
}

// ---- cases --------------------------------------------------------------------------------------

static void test_what_is_wrong_at_start(void **state)
{
    static const uint8_t zeros[2 * 4096];
    struct damaged damaged;

    (void)state;
    damaged_make(&damaged);
    assert_int_equal(child_run(&damaged, store_use), 0);
    damaged_restore(&damaged);

    assert_true(files_cut(damaged.tree, damaged.whole.size / 2));
    assert_ends(&damaged, store_use, "/data: tree/data.mdb is corrupt at byte ");
    assert_true(files_cut(damaged.tree, 100));
    assert_ends(&damaged, store_use, "at byte 100: the file ends before its second page");
    assert_true(files_patch(damaged.tree, 0, slice_of(zeros, 4096)));
    assert_ends(&damaged, store_use, "at byte 0: this is not an LMDB meta page");
    assert_true(files_patch(damaged.tree, 0, slice_of(zeros, 8192)));
    assert_ends(&damaged, store_use, "at byte 0: this is not an LMDB meta page");
    damaged_done(&damaged);
}

static void test_cut_while_it_is_read(void **state)
{
    struct damaged damaged;

    (void)state;
    damaged_make(&damaged);
    assert_ends(&damaged, store_open_and_cut, "/data/tree/data.mdb is corrupt at byte ");
    assert_int_equal(child_run(&damaged, store_open_and_cut), err_exit(ERR_DAMAGED));
    assert_said(&damaged, ": the file ends before that byte: stopping now; ");
    damaged_done(&damaged);
}

// Each page in turn is one of zeros.
static void test_pages_of_zeros(void **state)
{
    static const uint8_t zeros[4096];
    struct damaged damaged;
    uint32_t ended = 0;

    (void)state;
    damaged_make(&damaged);
    for (size_t at = 8192; at < damaged.whole.size; at += 4 * sizeof zeros) {
        int code;

        assert_true(files_patch(damaged.tree, at, slice_of(zeros, sizeof zeros)));
        code = child_run(&damaged, store_use);
        if (code) { // else it was a free one
            assert_int_equal(code, err_exit(ERR_DAMAGED));
            assert_said(&damaged, "data.mdb is corrupt");
        }
        damaged_restore(&damaged);
        ended += code != 0;
    }
    assert_true(ended > 5);
    damaged_done(&damaged);
}

static void test_any_bit(void **state)
{
    const char *wanted = getenv("QUORATE_FLIPS");
    const char *seeded = getenv("SEED");
    uint64_t seed = seeded ? strtoull(seeded, NULL, 10) : 1;
    int flips = wanted ? atoi(wanted) : FLIPS;
    struct rng rng;
    struct damaged damaged;
    int ended = 0;

    (void)state;
    rng_init(&rng, seed);
    damaged_make(&damaged);
    for (int i = 0; i < flips; i++) {
        uint64_t at = rng_below(&rng, damaged.whole.size);
        uint8_t byte;
        int code;

        // Heads of pages and offsets are few bytes among many.
        if (i % 2)
            at = at / 4096 * 4096 + rng_below(&rng, 64);
        byte = damaged.whole.data[at] ^ (uint8_t)(1 << rng_below(&rng, 8));
        assert_true(files_patch(damaged.tree, at, slice_of(&byte, 1)));
        code = child_run(&damaged, store_use);
        if (code && code != err_exit(ERR_DAMAGED)) {
            printf("byte %llu is %02x: exit code %d\n", (unsigned long long)at, byte, code);
            files_show_tail(damaged.said, "what it said", 40);
            fail();
        }
        if (code)
            assert_said(&damaged, "tree");
        ended += code != 0;
        damaged_restore(&damaged);
    }
    printf("seed %llu: %d of %d flipped bits ended the process\n", (unsigned long long)seed, ended,
           flips);
    assert_true(ended > 0);
    damaged_done(&damaged);
}

// Overwrites the byte at `offset` from the key's 16-bit size, wherever the file has the key.
static void key_patch(struct damaged *damaged, const uint8_t tree_key[TREE_KEY_SIZE], size_t offset,
                      uint8_t byte)
{
    const uint8_t *data = damaged->whole.data;
    uint32_t found = 0;

    for (size_t at = 8192; at + TREE_KEY_SIZE <= damaged->whole.size; at++) {
        if (memcmp(data + at, tree_key, TREE_KEY_SIZE) || data[at - 2] != TREE_KEY_SIZE)
            continue;
        assert_true(files_patch(damaged->tree, at - 2 + offset, slice_of(&byte, 1)));
        found++;
    }
    assert_true(found > 0);
}

// Whoever goes from key to key passes by it, and is told that something is missing.
static void test_a_key_of_another_size(void **state)
{
    struct damaged damaged;
    struct site *site = &damaged.site;
    char name[16];
    struct key key = kit_key_number(7, name);
    struct store_scan scan = {key.shard, NULL, KEYS, 1 << 20};
    uint8_t tree_key[TREE_KEY_SIZE];
    struct store_page page;
    uint32_t keys;

    (void)state;
    damaged_make(&damaged);
    assert_int_equal(site_open(site), 0);
    assert_int_equal(store_scan(site->store, &scan, &site->arena, &page), 0);
    keys = page.count;
    assert_int_equal(store_close(site->store), 0);

    key_tree(&key, tree_key);
    key_patch(&damaged, tree_key, 0, TREE_KEY_SIZE + 1);
    assert_int_equal(site_open(site), 0);
    assert_int_equal(site_value_is(site, 7, second_value), ERR_DAMAGED);
    assert_int_equal(store_scan(site->store, &scan, &site->arena, &page), 0);
    assert_int_equal(page.count, keys - 1);
    assert_true(page.broken);
    assert_int_equal(store_close(site->store), 0);
    damaged_done(&damaged);
}

// A sum that ended with such a key would send its caller back, for ever.
static void test_sums_skip_a_key_out_of_order(void **state)
{
    struct damaged damaged;
    struct key_range all = shard_range(0, 1);
    struct tree_sum sum;
    struct tree *tree;

    (void)state;
    damaged_make(&damaged);
    assert_int_equal(site_open(&damaged.site), 0);
    tree = damaged.site.store->tree;
    assert_int_equal(tree->calls->sum(tree, &all, KEYS, &sum), 0);
    assert_int_equal(sum.count, KEYS);
    key_patch(&damaged, sum.last, 2, 0);
    assert_int_equal(tree->calls->sum(tree, &all, KEYS, &sum), 0);
    assert_int_equal(sum.count, KEYS - 1);
    assert_int_equal(store_close(damaged.site.store), 0);
    damaged_done(&damaged);
}

// ---- faults of others ---------------------------------------------------------------------------

// Without its descriptor, fstat fails as it does on a file system that has shut down.
static void write_without_file(struct site *site)
{
    assert_int_equal(site_open(site), 0);
    close(lmdb_env_fd(&lmdb_of(site->store->tree)->env));
    (void)site->store->tree->calls->begin(site->store->tree);
}

// A page that the disk cannot read raises SIGBUS.
static void read_bad_page(struct site *site)
{
    siginfo_t info = {.si_signo = SIGBUS, .si_code = BUS_ADRERR};

    assert_int_equal(site_open(site), 0);
    info.si_addr = (void *)(uintptr_t)lmdb_of(site->store->tree)->env.seen;
    (void)syscall(SYS_rt_tgsigqueueinfo, getpid(), gettid(), SIGBUS, &info);
}

static void test_io_error_is_not_corruption(void **state)
{
    struct damaged damaged;

    (void)state;
    damaged_make(&damaged);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(child_run(&damaged, i ? read_bad_page : write_without_file),
                         err_exit(ERR_IO));
        assert_true(files_contain(damaged.said, "I/O error"));
        assert_false(files_contain(damaged.said, "--rebuild"));
    }
    damaged_done(&damaged);
}

static void on_other(int number)
{
    _exit(number == SIGSEGV ? 77 : 78);
}

static void fault_elsewhere(struct site *site)
{
    volatile char *nowhere = mmap(NULL, 4096, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    assert_int_equal(site_open(site), 0);
    signal(SIGSEGV, on_other); // what was there before
    lmdb_fault_catch();
    *nowhere = 1;
}

static void fault_sent(struct site *site)
{
    (void)site;
    signal(SIGBUS, on_other);
    lmdb_fault_catch();
    kill(getpid(), SIGBUS);
}

static void test_other_faults_keep_their_way(void **state)
{
    struct damaged damaged;

    (void)state;
    damaged_make(&damaged);
    assert_int_equal(child_run(&damaged, fault_elsewhere), 77);
    assert_int_equal(child_run(&damaged, fault_sent), 78);
    assert_int_equal(files_size(damaged.said), 0);
    damaged_done(&damaged);
}

// The runner gives the sanitizer the last word on SIGSEGV; here it belongs to the store. Options
// are read when a process starts, so this one starts anew.
static void signals_take(char **argv)
{
    static const char own[] = ":handle_segv=1:handle_sigbus=1";
    const char *given = getenv("ASAN_OPTIONS");
    char options[512];

    if (!given || strstr(given, own))
        return;
    snprintf(options, sizeof options, "%s%s", given, own);
    setenv("ASAN_OPTIONS", options, 1);
    execv("/proc/self/exe", argv);
    fail_msg("this program cannot start itself");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_wrong_at_start),
        cmocka_unit_test(test_cut_while_it_is_read),
        cmocka_unit_test(test_pages_of_zeros),
        cmocka_unit_test(test_any_bit),
        cmocka_unit_test(test_a_key_of_another_size),
        cmocka_unit_test(test_sums_skip_a_key_out_of_order),
        cmocka_unit_test(test_io_error_is_not_corruption),
        cmocka_unit_test(test_other_faults_keep_their_way),
    };

    (void)argc;
    signals_take(argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
