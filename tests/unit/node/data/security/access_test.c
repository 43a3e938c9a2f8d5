// SPDX-License-Identifier: Apache-2.0
// Lists of users and rights: what they allow, and that the order of merging does not matter.
#include "node/data/security/access_key.h"

#include "base/err.h"
#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct slice text(const char *bytes)
{
    return slice_of_text(bytes);
}

static struct access_entry person(const char *user, uint64_t stamp)
{
    return (struct access_entry){.kind = ACCESS_PERSON,
                                 .user = text(user),
                                 .stamp = stamp,
                                 .since = stamp,
                                 .secret = text("hash")};
}

static struct access_entry grant(const char *user, uint64_t stamp, unsigned rights,
                                 const char *bucket, const char *prefix)
{
    return (struct access_entry){.kind = ACCESS_GRANT,
                                 .user = text(user),
                                 .stamp = stamp,
                                 .rights = rights,
                                 .bucket = text(bucket),
                                 .prefix = text(prefix)};
}

static void add(struct access *access, struct access_entry entry)
{
    struct access after = {0};

    assert_int_equal(access_with(access, &entry, &after), 0);
    access_done(access);
    *access = after;
}

static bool may(const struct access *access, const char *user, unsigned rights, const char *bucket,
                const char *key)
{
    return access_allows(access, text(user), rights, text(bucket), text(key));
}

static void rights_hold_where_they_were_given(void **state)
{
    struct access access = {0};

    (void)state;
    add(&access, person("ada", 1));
    add(&access, person("bob", 2));
    add(&access, grant("ada", 3, ACCESS_READ, "people", "a:"));
    add(&access, grant("ada", 4, ACCESS_WRITE, "notes", ""));
    add(&access, grant("bob", 5, ACCESS_ADMIN, "people", ""));
    assert_true(may(&access, "ada", ACCESS_READ, "people", "a:1"));
    assert_true(may(&access, "ada", ACCESS_READ, "people", "a:"));
    assert_false(may(&access, "ada", ACCESS_READ, "people", "a")); // a longer prefix than the key
    assert_false(may(&access, "ada", ACCESS_READ, "people", "b:1"));
    assert_false(may(&access, "ada", ACCESS_WRITE, "people", "a:1"));
    assert_false(may(&access, "ada", ACCESS_READ, "notes", "1"));
    assert_true(may(&access, "ada", ACCESS_WRITE, "notes", "1"));
    assert_false(may(&access, "ada", ACCESS_READ, "people2", "a:1"));
    assert_false(may(&access, "ad", ACCESS_READ, "people", "a:1"));
    assert_false(may(&access, "adam", ACCESS_READ, "people", "a:1"));
    assert_true(may(&access, "bob", ACCESS_WRITE, "people", "x"));
    assert_false(may(&access, "bob", ACCESS_READ, "notes", "x"));
    assert_false(may(&access, "bob", ACCESS_ADMIN, "", "")); // of one bucket only
    assert_true(access_enters(&access, text("ada"), text("people")));
    assert_false(access_enters(&access, text("ada"), text("other")));
    assert_false(access_has_admin(&access));
    add(&access, grant("bob", 6, ACCESS_ADMIN, "", ""));
    assert_true(may(&access, "bob", ACCESS_READ, "notes", "x"));
    assert_true(access_has_admin(&access));
    add(&access, grant("bob", 7, 0, "", ""));
    assert_false(may(&access, "bob", ACCESS_READ, "notes", "x"));
    access_done(&access);
}

// Releases that know no seals look only at whether there are rights: they take it for on.
static void a_switch_tells_of_seals(void **state)
{
    const struct {
        unsigned rights;
        bool is_on;
        enum access_seals seals;
    } all[] = {{0, false, SEALS_NONE},
               {ACCESS_ALL, true, SEALS_NONE},
               {access_switch(SEALS_GIVEN), true, SEALS_GIVEN},
               {access_switch(SEALS_ONLY), true, SEALS_ONLY},
               {1, true, SEALS_ONLY}}; // of a later release

    (void)state;
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        struct access access = {0};

        add(&access, (struct access_entry){.stamp = 1, .rights = all[i].rights});
        assert_int_equal(access.is_on, all[i].is_on);
        assert_int_equal(access.seals, all[i].seals);
        access_done(&access);
    }
}

// Somebody else may get the name later.
static void who_is_gone_takes_his_rights_along(void **state)
{
    struct access access = {0};
    struct access_entry gone = person("ada", 5);

    (void)state;
    gone.is_gone = true;
    add(&access, person("ada", 1));
    add(&access, grant("ada", 2, ACCESS_READ, "b", ""));
    add(&access, gone);
    assert_null(access_person(&access, text("ada")));
    assert_false(may(&access, "ada", ACCESS_READ, "b", "k"));
    add(&access, person("ada", 6));
    assert_non_null(access_person(&access, text("ada")));
    add(&access, grant("ada", 2, ACCESS_READ, "b", "")); // from a node that was away
    assert_false(may(&access, "ada", ACCESS_READ, "b", "k"));
    access_done(&access);
}

static void a_new_password_ends_what_the_old_one_proved(void **state)
{
    struct identity who = {.user = text("ada"), .proof = access_proof(text("hash"))};
    struct identity by_certificate = {.user = text("ada")};
    struct identity nobody = {0};
    struct access access = {0};
    struct access_entry changed = person("ada", 2);

    (void)state;
    add(&access, person("ada", 1));
    assert_non_null(access_known(&access, &who));
    assert_null(access_known(&access, &nobody));
    changed.secret = text("other");
    add(&access, changed);
    assert_null(access_known(&access, &who));
    assert_non_null(access_known(&access, &by_certificate));
    access_done(&access);
}

// ---- keys ---------------------------------------------------------------------------------------

static struct arena arena;

static struct access_entry key_of(const char *user, uint64_t stamp, const char *id,
                                  const char *secret)
{
    const struct access_key key = {text(id), text(user), text(secret)};
    struct access_entry entry = access_key_entry(&arena, &key);

    entry.stamp = entry.since = stamp;
    return entry;
}

static bool is_key(const struct access *access, const char *id, const char *user)
{
    struct access_key key;

    return access_key_find(access, text(id), &key) && slice_is(key.user, user) &&
           slice_is(key.secret, "secret");
}

#define ID "QAAAAAAAAAAAAAAA"

static void a_key_is_no_user(void **state)
{
    struct identity who = {.user = text(":" ID)};
    struct access access = {0};

    (void)state;
    add(&access, person("ada", 1));
    add(&access, key_of("ada", 2, ID, "secret"));
    assert_true(is_key(&access, ID, "ada"));
    assert_false(is_key(&access, "QAAAAAAAAAAAAAAB", "ada"));
    assert_false(is_key(&access, "QAAAAAAAAAAAAAA", "ada"));
    assert_false(is_key(&access, "QAAAAAAAAAAAAAA/", "ada"));
    assert_null(access_person(&access, who.user));
    assert_null(access_known(&access, &who));
    access_done(&access);
}

// A list comes from a peer or a disk: what no node would write there is no key.
static void nonsense_is_no_key(void **state)
{
    static const char *const names[] = {":", ":QAAAAAAAAAAAAAA", ":qaaaaaaaaaaaaaaa",
                                        ":QAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA", "ada"};
    static const char *const secrets[] = {"", "\x03",
                                          "\x03"
                                          "ada",
                                          "\x04"
                                          "ada",
                                          "\x01"};
    struct access_entry entry = key_of("ada", 1, ID, "secret");
    struct access_key key;

    (void)state;
    assert_true(access_key_read(&entry, &key));
    for (int i = 0; i < 5; i++) {
        struct access_entry other = entry;

        other.user = text(names[i]);
        assert_false(access_key_read(&other, &key));
        other = entry;
        other.secret = text(secrets[i]);
        assert_false(access_key_read(&other, &key));
    }
}

static void a_key_goes_with_its_user(void **state)
{
    struct access access = {0};
    struct access_entry gone = person("ada", 5);

    (void)state;
    gone.is_gone = true;
    add(&access, person("ada", 1));
    add(&access, key_of("ada", 2, ID, "secret"));
    add(&access, gone);
    assert_false(is_key(&access, ID, "ada"));
    add(&access, person("ada", 6));
    assert_false(is_key(&access, ID, "ada"));
    add(&access, key_of("ada", 2, ID, "secret")); // from a node that was away
    assert_false(is_key(&access, ID, "ada"));
    access_done(&access);
}

// Who seals it anew meanwhile, and later, has not heard of that.
static void a_removed_key_never_comes_back(void **state)
{
    struct access access = {0};

    (void)state;
    add(&access, person("ada", 1));
    add(&access, key_of("ada", 2, ID, "secret"));
    add(&access, key_of("ada", 3, ID, ""));
    assert_false(is_key(&access, ID, "ada"));
    add(&access, key_of("ada", 9, ID, "secret"));
    assert_false(is_key(&access, ID, "ada"));
    access_done(&access);
}

static struct access_entry random_entry(struct rng *rng)
{
    static const char *const ids[] = {ID, "QBBBBBBBBBBBBBBB"};
    static const char *const names[] = {"ada", "bob", "eve"};
    static const char *const buckets[] = {"", "b", "c"};
    static const char *const secrets[] = {"", "1", "2"};
    uint64_t stamp = 1 + rng_below(rng, 12);
    struct access_entry entry;

    if (rng_below(rng, 8) == 0)
        return (struct access_entry){.stamp = stamp, .rights = (unsigned)rng_below(rng, 8)};
    if (rng_below(rng, 4) == 0) { // ids are random, so two users never share one
        size_t owner = rng_below(rng, 2);

        return key_of(names[owner], stamp, ids[owner], secrets[rng_below(rng, 3)]);
    }
    if (rng_below(rng, 2)) {
        entry = grant(names[rng_below(rng, 3)], stamp, (unsigned)rng_below(rng, 8),
                      buckets[rng_below(rng, 3)], buckets[rng_below(rng, 3)]);
    } else {
        entry = person(names[rng_below(rng, 3)], stamp);
        entry.secret = text(secrets[rng_below(rng, 3)]);
        entry.since = 1 + rng_below(rng, (uint32_t)stamp);
        entry.is_gone = rng_below(rng, 3) == 0;
    }
    return entry;
}

static struct access joined(const struct access *a, const struct access *b)
{
    struct access out = {0};

    assert_int_equal(access_merge(a, b, &out), 0);
    return out;
}

static void the_order_of_merging_does_not_matter(void **state)
{
    struct rng rng;

    (void)state;
    rng_init(&rng, 22);
    for (int round = 0; round < 3000; round++) {
        struct access lists[3] = {0};
        struct access ab, ba, again;

        for (int i = 0; i < 24; i++)
            add(&lists[i % 3], random_entry(&rng));
        ab = joined(&lists[0], &lists[1]);
        ba = joined(&lists[1], &lists[0]);
        assert_true(ab.digest == ba.digest);
        again = joined(&ab, &lists[0]);
        assert_true(again.digest == ab.digest);
        for (int i = 0; i < 3; i++)
            access_done(&lists[i]);
        access_done(&ab);
        access_done(&ba);
        access_done(&again);
    }
}

// Bytes of a peer or a disk: a list or an error.
static void nonsense_is_refused(void **state)
{
    struct access access = {0};
    struct access back;
    struct rng rng;

    (void)state;
    add(&access, person("ada", 1));
    add(&access, grant("ada", 2, ACCESS_READ, "b", "x"));
    assert_int_equal(access_decode(buffer_slice(&access.bytes), &back), 0);
    assert_true(back.digest == access.digest && back.count == 2);
    access_done(&back);
    for (size_t size = 2; size < access.bytes.size; size++) {
        if (access_decode(slice_of(access.bytes.data, size), &back) == 0)
            access_done(&back);
    }
    rng_init(&rng, 5);
    for (int i = 0; i < 20000; i++) {
        uint8_t *at = &access.bytes.data[rng_below(&rng, (uint32_t)access.bytes.size)];
        uint8_t was = *at;

        *at = (uint8_t)rng_below(&rng, 256);
        if (access_decode(buffer_slice(&access.bytes), &back) == 0)
            access_done(&back);
        *at = was;
    }
    access_done(&access);
}

static struct access changed(const struct access *access, uint64_t stamp, unsigned rights,
                             unsigned named)
{
    struct access_entry entry = grant("ada", stamp, rights, "b", "p");
    struct access after = {0};

    assert_int_equal(access_change(access, &entry, named, &after), 0);
    return after;
}

static unsigned rights_in(const struct access *access)
{
    struct access_entry entry = grant("ada", 0, 0, "b", "p");

    return access_find(access, &entry)->rights;
}

// Every pair of concurrent changes to a grant of every set of permissions.
static void a_concurrent_change_undoes_no_revocation(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 8 * 8 * 8; i++) {
        unsigned before = i % 8, earlier = i / 8 % 8, later = i / 64;
        struct access base = {0}, a, b, ab = {0}, ba = {0}, again, stale = {0};

        add(&base, person("ada", 1));
        add(&base, grant("ada", 2, before, "b", "p"));
        add(&base, grant("ada", 2, ACCESS_ALL, "b", "q"));
        a = changed(&base, 10 + i % 2, earlier, earlier ^ before);
        b = changed(&base, 20 + i / 2 % 2, later, later ^ before);
        assert_int_equal(rights_in(&a), earlier);
        assert_int_equal(access_merge(&a, &b, &ab), 0);
        assert_int_equal(access_merge(&b, &a, &ba), 0);
        assert_int_equal(ab.digest, ba.digest);
        assert_int_equal(rights_in(&ab), later & ~(before & ~earlier));
        assert_true(may(&ab, "ada", ACCESS_ADMIN, "b", "q"));

        again = changed(&ab, 22, ACCESS_ALL, ACCESS_ALL);
        assert_int_equal(access_merge(&again, &a, &stale), 0);
        assert_int_equal(rights_in(&stale), ACCESS_ALL);
        add(&a, person("ada", 30));
        add(&a, grant("ada", 31, ACCESS_ALL, "b", "p"));
        access_done(&stale);
        assert_int_equal(access_merge(&a, &ab, &stale), 0);
        assert_int_equal(rights_in(&stale), ACCESS_ALL); // a new user of that name

        access_done(&base);
        access_done(&a);
        access_done(&b);
        access_done(&ab);
        access_done(&ba);
        access_done(&again);
        access_done(&stale);
    }
}

static void a_revocation_covers_a_grant_that_it_has_not_seen(void **state)
{
    struct access base = {0}, cut_off, majority, merged = {0};

    (void)state;
    add(&base, person("ada", 1));
    add(&base, grant("ada", 2, ACCESS_READ, "b", "p"));
    cut_off = changed(&base, 10, 0, ACCESS_READ | ACCESS_WRITE);
    majority = changed(&base, 20, ACCESS_ALL, ACCESS_WRITE | ACCESS_ADMIN);
    assert_int_equal(access_merge(&cut_off, &majority, &merged), 0);
    assert_int_equal(rights_in(&merged), ACCESS_ADMIN);
    access_done(&base);
    access_done(&cut_off);
    access_done(&majority);
    access_done(&merged);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rights_hold_where_they_were_given),
        cmocka_unit_test(a_switch_tells_of_seals),
        cmocka_unit_test(who_is_gone_takes_his_rights_along),
        cmocka_unit_test(a_new_password_ends_what_the_old_one_proved),
        cmocka_unit_test(a_key_is_no_user),
        cmocka_unit_test(nonsense_is_no_key),
        cmocka_unit_test(a_key_goes_with_its_user),
        cmocka_unit_test(a_removed_key_never_comes_back),
        cmocka_unit_test(the_order_of_merging_does_not_matter),
        cmocka_unit_test(nonsense_is_refused),
        cmocka_unit_test(a_revocation_covers_a_grant_that_it_has_not_seen),
        cmocka_unit_test(a_concurrent_change_undoes_no_revocation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
