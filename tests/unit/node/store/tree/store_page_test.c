// SPDX-License-Identifier: Apache-2.0
// Kernels have pages of 4, 16 or 64 KiB, and LMDB makes its file of those.
#include "base/err.h"
#include "node/store/memory/state.h"
#include "node/store/tree/lmdb_env.h"
#include "tests/lib/store_kit.h"
#include "tests/lib/store_site.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

// What a checkpoint changes in a large tree is a page for each key.
static void pages_are_counted_in_the_trees_own_size(void **state)
{
    static const uint32_t sizes[] = {4 << 10, 16 << 10, 64 << 10};
    struct kit kit;
    char name[16];

    (void)state;
    kit_init(&kit, 1 << 20);
    for (int i = 0; i < 1000; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(&kit, name, slice_of_text("v")), 0);
    }
    kit.store->tree_bytes = (uint64_t)1 << 40;
    for (int i = 0; i < 3; i++) {
        kit.tree->page_bytes = sizes[i];
        assert_int_equal(room_copied(kit.store, kit.store->active), 999 * (uint64_t)sizes[i]);
    }
    kit_done(&kit);
}

static void a_map_is_whole_pages_of_every_kernel(void **state)
{
    struct site site;
    struct lmdb_env env;

    (void)state;
    assert_int_equal(lmdb_env_map_bytes(1), 64 << 10);
    assert_int_equal(lmdb_env_map_bytes(64 << 10), 64 << 10);
    assert_int_equal(lmdb_env_map_bytes(1 + (64 << 10)), 128 << 10);
    site_make(&site);
    assert_int_equal(lmdb_env_open(site.root, (1 << 20) + 4096, 0, &env), 0);
    assert_int_equal(env.map_bytes, (1 << 20) + (64 << 10));
    assert_int_equal(lmdb_env_page_bytes(&env), sysconf(_SC_PAGESIZE));
    lmdb_env_close(&env);
    site_done(&site);
}

static void assert_mapped_once(const struct site *site, const struct lmdb_env *env)
{
    FILE *maps = fopen("/proc/self/maps", "re");
    char line[FILES_PATH_SIZE + 256];
    void *start = NULL;
    int count = 0;

    while (fgets(line, sizeof line, maps)) {
        if (strstr(line, strrchr(site->root, '/')) && strstr(line, "/data.mdb\n"))
            count += sscanf(line, "%p", &start);
    }
    fclose(maps);
    assert_int_equal(count, 1);
    assert_ptr_equal(env->seen, start);
}

static void the_file_is_mapped_once_after_opening_and_growth(void **state)
{
    struct site site;
    struct lmdb_env env;

    (void)state;
    site_make(&site);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(lmdb_env_open(site.root, 1 << 20, MDB_NOSYNC, &env), 0);
        assert_mapped_once(&site, &env);
        assert_int_equal(lmdb_env_grow(&env, 1 << 30), 0);
        assert_mapped_once(&site, &env);
        lmdb_env_close(&env);
    }
    site_done(&site);
}

static void a_corrupt_page_number_yields_no_address(void **state)
{
    struct site site;
    struct lmdb_env env;
    struct lmdb_view view;

    (void)state;
    site_make(&site);
    assert_int_equal(lmdb_env_open(site.root, 1 << 20, MDB_NOSYNC, &env), 0);
    assert_int_equal(lmdb_view_open(env.seen, (uint64_t)lmdb_env_status(&env).st_size, &view,
                                    &(struct lmdb_flaw){0}),
                     0);
    assert_int_equal(
        pwrite(lmdb_env_fd(&env), "x", 1, (off_t)(view.meta.main.root * view.page_size)), 1);
    assert_int_equal(lmdb_env_grow(&env, 1 << 30), ERR_DAMAGED);
    assert_null(env.seen);
    lmdb_env_close(&env);
    site_done(&site);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages_are_counted_in_the_trees_own_size),
        cmocka_unit_test(a_map_is_whole_pages_of_every_kernel),
        cmocka_unit_test(the_file_is_mapped_once_after_opening_and_growth),
        cmocka_unit_test(a_corrupt_page_number_yields_no_address),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
