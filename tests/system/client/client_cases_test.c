// SPDX-License-Identifier: Apache-2.0
//
// The cases that all clients share, with the C library; client/cases.json says what its words mean.

#include "base/arena.h"
#include "client/quorate.h"
#include "client/quorate_access.h"
#include "client/quorate_keys.h"
#include "client/quorate_lock.h"
#include "tests/lib/cluster.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <jansson.h>

enum { MANY_MAX = 64 };

struct cases {
    struct cluster *cluster;
    struct quorate_client *client;
    struct arena arena;
    struct quorate_bytes bucket; // of the case
    json_t *saved;               // by name: contexts in hex, and indices of leases
    struct quorate_lease *leases[MANY_MAX];
    size_t lease_count;
};

// ---- what the words mean ------------------------------------------------------------------------

static struct quorate_bytes bytes_of_hex(struct cases *cases, const char *hex)
{
    size_t size = strlen(hex) / 2;
    uint8_t *bytes = arena_alloc(&cases->arena, size);

    for (size_t i = 0; i < size; i++) {
        char digits[3] = {hex[2 * i], hex[2 * i + 1], 0};

        bytes[i] = (uint8_t)strtoul(digits, NULL, 16);
    }
    return quorate_bytes(bytes, size);
}

static struct quorate_bytes bytes_of(struct cases *cases, const json_t *word)
{
    const json_t *times = json_object_get(word, "times");
    struct slice text;
    uint8_t *all;

    if (json_is_string(word))
        return quorate_bytes(json_string_value(word), json_string_length(word));
    if (json_object_get(word, "hex"))
        return bytes_of_hex(cases, json_string_value(json_object_get(word, "hex")));
    if (!times)
        return (struct quorate_bytes){0};
    text = slice_of_text(json_string_value(json_object_get(word, "text")));
    all = arena_alloc(&cases->arena, text.size * (size_t)json_integer_value(times));
    for (json_int_t i = 0; i < json_integer_value(times); i++)
        memcpy(all + (size_t)i * text.size, text.data, text.size);
    return quorate_bytes(all, text.size * (size_t)json_integer_value(times));
}

static struct quorate_key key_of(struct cases *cases, const json_t *step, const json_t *key)
{
    const json_t *bucket = json_object_get(step, "bucket");

    return (struct quorate_key){bucket ? bytes_of(cases, bucket) : cases->bucket,
                                bytes_of(cases, key)};
}

static int level_named(const json_t *level)
{
    const char *word = json_string_value(level);

    if (!level || (word && strcmp(word, "default") == 0))
        return QUORATE_LEVEL_DEFAULT;
    if (!word)
        return json_integer_value(level) ? (int)json_integer_value(level) : QUORATE_LEVEL_NONE;
    if (strcmp(word, "one") == 0)
        return QUORATE_LEVEL_ONE;
    if (strcmp(word, "local") == 0)
        return QUORATE_LEVEL_LOCAL;
    if (strcmp(word, "each") == 0)
        return QUORATE_LEVEL_EACH;
    return strcmp(word, "all") == 0 ? QUORATE_LEVEL_ALL : QUORATE_LEVEL_QUORUM;
}

static int level_of(const json_t *step, const char *name)
{
    return level_named(json_object_get(step, name));
}

static uint64_t number_of(const json_t *step, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(step, name));
}

static struct quorate_bytes context_of(struct cases *cases, const json_t *step)
{
    const json_t *context = json_object_get(step, "context");
    const char *name = json_string_value(context);

    if (!name)
        return bytes_of(cases, context);
    return bytes_of_hex(cases, json_string_value(json_object_get(cases->saved, name)));
}

static void context_save(struct cases *cases, const json_t *step, struct quorate_bytes context)
{
    const char *name = json_string_value(json_object_get(step, "save"));
    const uint8_t *bytes = context.data;
    char hex[4096] = "";

    if (!name)
        return;
    assert_true(context.size > 0 && context.size < sizeof hex / 2);
    for (size_t i = 0; i < context.size; i++)
        snprintf(hex + 2 * i, 3, "%02x", bytes[i]);
    json_object_set_new(cases->saved, name, json_stringn(hex, strlen(hex)));
}

static struct quorate_get_options get_options(const json_t *step)
{
    return (struct quorate_get_options){.r = level_of(step, "r"),
                                        .pr = level_of(step, "pr"),
                                        .strict = json_is_true(json_object_get(step, "strict")),
                                        .explain = json_is_true(json_object_get(step, "explain")),
                                        .timeout_ms = (uint32_t)number_of(step, "timeout")};
}

static struct quorate_put_options put_options(struct cases *cases, const json_t *step)
{
    const char *blind = json_string_value(json_object_get(step, "blind"));
    struct quorate_put_options options = {
        .context = context_of(cases, step),
        .w = level_of(step, "w"),
        .pw = level_of(step, "pw"),
        .strict = json_is_true(json_object_get(step, "strict")),
        .explain = json_is_true(json_object_get(step, "explain")),
        .ttl_ms = number_of(step, "ttl"),
        .timeout_ms = (uint32_t)number_of(step, "timeout"),
    };

    if (blind)
        options.blind =
            strcmp(blind, "overwrite") == 0 ? QUORATE_BLIND_OVERWRITE : QUORATE_BLIND_SIBLINGS;
    return options;
}

// ---- what must come out -------------------------------------------------------------------------

static bool is_same(struct quorate_bytes a, struct quorate_bytes b)
{
    return slice_equal(slice_of(a.data, a.size), slice_of(b.data, b.size));
}

// As often among the values as among those wanted.
static void values_check(struct cases *cases, const json_t *wanted,
                         const struct quorate_result *result)
{
    if (!wanted)
        return;
    assert_int_equal(result->found, json_array_size(wanted) > 0);
    assert_int_equal(result->value_count, json_array_size(wanted));
    for (size_t i = 0; i < result->value_count; i++) {
        size_t had = 0, due = 0;

        for (size_t k = 0; k < result->value_count; k++) {
            had += is_same(result->values[i].value, result->values[k].value);
            due += is_same(result->values[i].value, bytes_of(cases, json_array_get(wanted, k)));
        }
        assert_int_equal(had, due);
    }
}

static void result_check(struct cases *cases, const json_t *step, int err,
                         const struct quorate_result *result)
{
    const char *error = json_string_value(json_object_get(step, "error"));
    const json_t *expires = json_object_get(step, "expires");

    if (err && !error)
        printf("%s\n", result->message);
    assert_string_equal(quorate_err_name(err), error ? error : "OK");
    assert_false(result->unknown);
    values_check(cases, json_object_get(step, "values"), result);
    if (expires)
        assert_int_equal(result->values[0].expires_ms > 0, json_is_true(expires));
    if (json_object_get(step, "found"))
        assert_int_equal(result->found, json_is_true(json_object_get(step, "found")));
    if (number_of(step, "required"))
        assert_int_equal(result->w ? result->w : result->r, number_of(step, "required"));
    if (json_object_get(step, "explain"))
        assert_int_equal(result->explain->replica_count, 3);
    context_save(cases, step, result->context);
}

// ---- steps --------------------------------------------------------------------------------------

static bool condition_is(const json_t *step, const char *word)
{
    const char *condition = json_string_value(json_object_get(step, "if"));

    return condition && strcmp(condition, word) == 0;
}

static void do_get(struct cases *cases, const json_t *step)
{
    struct quorate_key key = key_of(cases, step, json_object_get(step, "key"));
    struct quorate_get_options options = get_options(step);
    struct quorate_result *result;
    int err;

    for (int i = 0; json_object_get(step, "eventually") && i < 600 &&
                    quorate_get(cases->client, key, &options, NULL) == QUORATE_DENIED;
         i++)
        (void)poll(NULL, 0, 100);
    err = json_object_get(step, "latest")
              ? quorate_get_latest(cases->client, NULL, key, &options, &result)
              : quorate_get(cases->client, key, &options, &result);
    result_check(cases, step, err, result);
    quorate_result_free(result);
}

static void do_put(struct cases *cases, const json_t *step)
{
    struct quorate_key key = key_of(cases, step, json_object_get(step, "key"));
    struct quorate_put_options options = put_options(cases, step);
    struct quorate_bytes value = bytes_of(cases, json_object_get(step, "value"));
    struct quorate_result *result;
    int err = (condition_is(step, "absent")    ? quorate_put_if_absent
               : condition_is(step, "present") ? quorate_put_if_present
               : condition_is(step, "unchanged")
                   ? quorate_put_if_unchanged
                   : quorate_put)(cases->client, key, value, &options, &result);

    result_check(cases, step, err, result);
    quorate_result_free(result);
}

static void do_delete(struct cases *cases, const json_t *step)
{
    struct quorate_key key = key_of(cases, step, json_object_get(step, "key"));
    struct quorate_put_options options = put_options(cases, step);
    struct quorate_result *result;
    int err = (condition_is(step, "unchanged") ? quorate_delete_if_unchanged : quorate_delete)(
        cases->client, key, &options, &result);

    result_check(cases, step, err, result);
    quorate_result_free(result);
}

static void do_expire(struct cases *cases, const json_t *step)
{
    struct quorate_key key = key_of(cases, step, json_object_get(step, "key"));
    struct quorate_expire_options options = {
        .w = level_of(step, "w"), .explain = json_is_true(json_object_get(step, "explain"))};
    struct quorate_result *result;
    int err = quorate_expire(cases->client, key, number_of(step, "ttl"), &options, &result);

    result_check(cases, step, err, result);
    quorate_result_free(result);
}

static void do_get_many(struct cases *cases, const json_t *step)
{
    const json_t *names = json_object_get(step, "keys"), *each = json_object_get(step, "each");
    struct quorate_get_options options = get_options(step);
    struct quorate_result *results[MANY_MAX];
    struct quorate_key keys[MANY_MAX];
    const char *error = json_string_value(json_object_get(step, "error"));
    size_t count = json_array_size(names);
    int err;

    assert_true(count <= MANY_MAX);
    for (size_t i = 0; i < count; i++)
        keys[i] = key_of(cases, step, json_array_get(names, i));
    err = quorate_get_many(cases->client, keys, count, &options, results);
    assert_string_equal(quorate_err_name(err), error ? error : "OK");
    for (size_t i = 0; i < count; i++) {
        values_check(cases, json_array_get(each, i), results[i]);
        quorate_result_free(results[i]);
    }
}

static bool step_is(const json_t *step, const char *name)
{
    return strcmp(json_string_value(json_object_get(step, "do")), name) == 0;
}

static void do_write_many(struct cases *cases, const json_t *step)
{
    const json_t *items = json_object_get(step, "items");
    struct quorate_put_options options = put_options(cases, step);
    struct quorate_result *results[MANY_MAX];
    struct quorate_write writes[MANY_MAX] = {0};
    size_t count = json_array_size(items);
    int err, first = 0;

    for (size_t i = 0; i < count; i++) {
        const json_t *item = json_array_get(items, i);

        writes[i] = (struct quorate_write){key_of(cases, step, json_object_get(item, "key")),
                                           bytes_of(cases, json_object_get(item, "value")),
                                           context_of(cases, item)};
    }
    err = (step_is(step, "putMany") ? quorate_put_many : quorate_delete_many)(
        cases->client, writes, count, &options, results);
    for (size_t i = 0; i < count; i++) {
        assert_string_equal(
            quorate_err_name(results[i]->err),
            json_string_value(json_array_get(json_object_get(step, "outcomes"), i)));
        first = first ? first : results[i]->err;
        quorate_result_free(results[i]);
    }
    assert_int_equal(err, first);
}

static void do_levels(struct cases *cases, const json_t *step)
{
    struct quorate_levels levels = {level_of(step, "r"), level_of(step, "w"), level_of(step, "pr"),
                                    level_of(step, "pw"), get_options(step).strict};

    assert_int_equal(quorate_use_levels(cases->client, cases->bucket, &levels), 0);
}

static void do_properties(struct cases *cases, const json_t *step)
{
    const char *conflict = json_string_value(json_object_get(step, "conflict"));
    const json_t *has = json_object_get(step, "has"), *quota = json_object_get(step, "quota");
    struct quorate_bucket wanted = {.lww = conflict && strcmp(conflict, "lww") == 0,
                                    .w = level_of(step, "w"),
                                    .ttl_ms = number_of(step, "ttl")};
    unsigned set = 0;
    struct quorate_result *result;
    int err;

    set |= conflict ? QUORATE_BUCKET_LWW : 0;
    set |= json_object_get(step, "w") ? QUORATE_BUCKET_W : 0;
    set |= json_object_get(step, "ttl") ? QUORATE_BUCKET_TTL : 0;
    set |= json_object_get(step, "reset") ? QUORATE_BUCKET_RESET : 0;
    if (json_object_get(step, "max_rate"))
        err = quorate_quota_set(
            cases->client, cases->bucket,
            (struct quorate_quota){number_of(step, "max_rate"), number_of(step, "max_bytes")},
            &result);
    else
        err = set ? quorate_bucket_set(cases->client, cases->bucket, set, &wanted, &result)
                  : quorate_bucket_show(cases->client, cases->bucket, &result);
    result_check(cases, step, err, result);
    assert_string_equal(result->bucket->lww ? "lww" : "siblings",
                        json_string_value(json_array_get(has, 0)));
    assert_int_equal(result->bucket->w, level_named(json_array_get(has, 1)));
    assert_int_equal(result->bucket->ttl_ms, json_integer_value(json_array_get(has, 2)));
    assert_int_equal(result->quota.max_rate, json_integer_value(json_array_get(quota, 0)));
    assert_int_equal(result->quota.max_bytes, json_integer_value(json_array_get(quota, 1)));
    quorate_result_free(result);
}

static void do_lock(struct cases *cases, const json_t *step)
{
    struct quorate_lock_options options = {
        .ttl_ms = number_of(step, "ttl"),
        .wait_ms = json_object_get(step, "wait") ? number_of(step, "wait") : QUORATE_WAIT_FOREVER};
    const char *name = json_string_value(json_object_get(step, "save"));
    size_t index = cases->lease_count++;
    struct quorate_result *result;
    int err;

    assert_true(index < MANY_MAX);
    err = quorate_lock(cases->client, key_of(cases, step, json_object_get(step, "key")), &options,
                       &cases->leases[index], &result);
    result_check(cases, step, err, result);
    if (!err)
        assert_int_equal(quorate_lease_fence(cases->leases[index]), number_of(step, "fence"));
    if (name)
        json_object_set_new(cases->saved, name, json_integer((json_int_t)index));
    quorate_result_free(result);
}

static void do_lease(struct cases *cases, const json_t *step)
{
    const char *name = json_string_value(json_object_get(step, "lease"));
    struct quorate_result *result;
    int err = (step_is(step, "renew") ? quorate_lease_renew : quorate_lease_release)(
        cases->leases[number_of(cases->saved, name)], &result);

    result_check(cases, step, err, result);
    quorate_result_free(result);
}

static void do_keys(struct cases *cases, const json_t *step)
{
    struct quorate_keys_options options = {.prefix =
                                               bytes_of(cases, json_object_get(step, "prefix")),
                                           .after = bytes_of(cases, json_object_get(step, "after")),
                                           .items_max = (uint32_t)number_of(step, "limit"),
                                           .r = level_of(step, "r"),
                                           .timeout_ms = (uint32_t)number_of(step, "timeout")};
    const json_t *listed = json_object_get(step, "listed");
    struct quorate_key bucket = key_of(cases, step, NULL);
    struct quorate_result *result;
    int err = quorate_keys(cases->client, bucket.bucket, &options, &result);

    result_check(cases, step, err, result);
    if (listed)
        assert_int_equal(result->listing->key_count, json_array_size(listed));
    for (size_t i = 0; i < json_array_size(listed); i++)
        assert_true(
            is_same(result->listing->keys[i].key, bytes_of(cases, json_array_get(listed, i))));
    quorate_result_free(result);
}

static void do_status(struct cases *cases, const json_t *step)
{
    struct quorate_result *result;
    int err = quorate_status(cases->client, NULL, 0, &result);

    result_check(cases, step, err, result);
    assert_true(result->status->name[0] != 0);
    quorate_result_free(result);
}

struct append {
    struct cases *cases;
    const json_t *step;
    struct buffer value;
    int calls;
};

static bool append(void *data, const struct quorate_result *read, struct quorate_bytes *out)
{
    struct append *it = data;
    struct quorate_key key = key_of(it->cases, it->step, json_object_get(it->step, "key"));
    const char *other = json_string_value(json_object_get(it->step, "meanwhile"));
    const char *tail = json_string_value(json_object_get(it->step, "value"));
    struct quorate_bytes old = {0};

    if (other && it->calls++ == 0)
        assert_int_equal((read->found ? quorate_put_if_present : quorate_put_if_absent)(
                             it->cases->client, key, quorate_text(other), NULL, NULL),
                         0);
    (void)quorate_result_value(read, &old);
    it->value.size = 0;
    buffer_add_slice(&it->value, slice_of(old.data, old.size));
    buffer_add_format(&it->value, "%s", tail ? tail : "");
    *out = quorate_bytes(it->value.data, it->value.size);
    return tail != NULL;
}

static uint64_t expiry_of(struct cases *cases, struct quorate_key key)
{
    struct quorate_result *result;
    uint64_t expires_ms;

    assert_int_equal(quorate_get(cases->client, key, NULL, &result), 0);
    expires_ms = result->found ? result->values[0].expires_ms : 0;
    quorate_result_free(result);
    return expires_ms;
}

static void do_update(struct cases *cases, const json_t *step)
{
    struct quorate_key key = key_of(cases, step, json_object_get(step, "key"));
    struct quorate_update_options options = {.r = level_of(step, "r"),
                                             .w = level_of(step, "w"),
                                             .compare_and_set = condition_is(step, "unchanged"),
                                             .set_ttl = json_object_get(step, "ttl"),
                                             .ttl_ms = number_of(step, "ttl")};
    struct append it = {.cases = cases, .step = step};
    uint64_t before_ms = expiry_of(cases, key);
    struct quorate_result *result;
    int err =
        quorate_update(cases->client, key, (struct quorate_change){append, &it}, &options, &result);

    result_check(cases, step, err, result);
    if (json_object_get(step, "keepsExpiry"))
        assert_true(before_ms > 0 && expiry_of(cases, key) == before_ms);
    quorate_result_free(result);
    buffer_done(&it.value);
}

static void do_login(struct cases *cases, const json_t *step)
{
    quorate_close(cases->client);
    cases->client = cluster_client(cases->cluster, NULL);
    assert_int_equal(quorate_use_login(cases->client,
                                       json_string_value(json_object_get(step, "user")),
                                       bytes_of(cases, json_object_get(step, "password"))),
                     0);
}

static void do_command(struct cases *cases, const json_t *step)
{
    const char *line[PROCESS_ARGUMENTS_MAX] = {"/usr/bin/env",
                                               json_object_get(step, "asRoot") ? "QUORATE_USER=root"
                                                                               : "QUORATE_USER=",
                                               "QUORATE_PASSWORD=root",
                                               cluster_program("quorate"),
                                               "-e",
                                               cases->cluster->nodes[0].client,
                                               "--timeout",
                                               "20s"};
    const json_t *arguments = json_object_get(step, "arguments");
    struct quorate_bytes input = bytes_of(cases, json_object_get(step, "input"));
    struct process_result result = {0};

    for (size_t i = 0; i < json_array_size(arguments); i++)
        line[8 + i] = json_string_value(json_array_get(arguments, i));
    if (process_run(line, slice_of(input.data, input.size), 60000, &result))
        fail_msg("%.*s", (int)result.err.size, (const char *)result.err.data);
    process_result_done(&result);
}

// ---- buckets of types ---------------------------------------------------------------------------

static struct quorate_bytes part_of(struct cases *cases, const json_t *step)
{
    const json_t *member = json_object_get(step, "member");

    return bytes_of(cases, member ? member : json_object_get(step, "field"));
}

static struct quorate_field_key field_of(struct cases *cases, const json_t *step)
{
    return (struct quorate_field_key){key_of(cases, step, json_object_get(step, "key")),
                                      part_of(cases, step)};
}

static void do_add(struct cases *cases, const json_t *step)
{
    struct quorate_put_options options = put_options(cases, step);
    struct quorate_field_key field = field_of(cases, step);
    json_int_t amount = json_integer_value(json_object_get(step, "amount"));
    struct quorate_result *result;
    int err = json_object_get(step, "field")
                  ? quorate_hash_add(cases->client, field, amount, &options, &result)
                  : quorate_counter_add(cases->client, field.key, amount, &options, &result);

    result_check(cases, step, err, result);
    if (!err)
        assert_int_equal(result->number, json_integer_value(json_object_get(step, "number")));
    quorate_result_free(result);
}

static void do_part(struct cases *cases, const json_t *step)
{
    const char *name = json_string_value(json_object_get(step, "do"));
    struct quorate_bytes value = bytes_of(cases, json_object_get(step, "value"));
    struct quorate_field_key field = field_of(cases, step);
    const json_t *changed = json_object_get(step, "changed");
    struct quorate_result *result;

    if (strcmp(name, "setAdd") == 0)
        (void)quorate_set_add(cases->client, field.key, field.field, NULL, &result);
    else if (strcmp(name, "setRemove") == 0)
        (void)quorate_set_remove(cases->client, field.key, field.field, NULL, &result);
    else if (strcmp(name, "setHas") == 0)
        (void)quorate_set_has(cases->client, field.key, field.field, NULL, &result);
    else if (strcmp(name, "hashPut") == 0)
        (void)quorate_hash_put(cases->client, field, value, NULL, &result);
    else if (strcmp(name, "hashRemove") == 0)
        (void)quorate_hash_remove(cases->client, field, NULL, &result);
    else
        (void)quorate_hash_get(cases->client, field, NULL, &result);
    result_check(cases, step, result->err, result);
    if (changed) // an addition has changed something if nothing was there
        assert_int_equal(result->replaced != !strstr(name, "Remove"), json_is_true(changed));
    quorate_result_free(result);
}

static bool has_field(const struct quorate_result *result, struct quorate_bytes name,
                      struct quorate_bytes value)
{
    for (size_t i = 0; i < result->field_count; i++) {
        if (is_same(result->fields[i].name, name) && is_same(result->fields[i].value, value))
            return true;
    }
    return false;
}

static void do_listing(struct cases *cases, const json_t *step)
{
    bool is_hash = json_string_value(json_object_get(step, "do"))[0] == 'h';
    json_t *wanted = json_object_get(step, is_hash ? "fields" : "members"), *value;
    struct quorate_result *result;
    int err = (is_hash ? quorate_hash_fields : quorate_set_members)(
        cases->client, field_of(cases, step).key, NULL, &result);
    const char *name;

    result_check(cases, step, err, result);
    assert_int_equal(result->field_count, json_array_size(wanted) + json_object_size(wanted));
    for (size_t i = 0; i < json_array_size(wanted); i++)
        assert_true(
            has_field(result, bytes_of(cases, json_array_get(wanted, i)), quorate_text("")));
    json_object_foreach(wanted, name, value)
        assert_true(has_field(result, quorate_text(name), bytes_of(cases, value)));
    quorate_result_free(result);
}

static void do_range(struct cases *cases, const json_t *step)
{
    bool is_hash = json_string_value(json_object_get(step, "do"))[0] == 'h';
    struct quorate_range_options options = {.from = bytes_of(cases, json_object_get(step, "from")),
                                            .to = bytes_of(cases, json_object_get(step, "to")),
                                            .reverse = json_object_get(step, "reverse") != NULL,
                                            .items_max = (uint32_t)number_of(step, "limit")};
    const json_t *listed = json_object_get(step, "listed");
    struct quorate_result *result;
    int err = (is_hash ? quorate_hash_range : quorate_set_range)(
        cases->client, field_of(cases, step).key, &options, &result);

    result_check(cases, step, err, result);
    assert_int_equal(result->field_count << is_hash, json_array_size(listed));
    for (size_t i = 0; i < json_array_size(listed); i++)
        assert_true(
            is_same((i & is_hash) ? result->fields[i / 2].value : result->fields[i >> is_hash].name,
                    bytes_of(cases, json_array_get(listed, i))));
    quorate_result_free(result);
}

static void do_whole(struct cases *cases, const json_t *step)
{
    struct quorate_key key = key_of(cases, step, json_object_get(step, "key"));
    struct quorate_result *result;
    int err = json_object_get(step, "ttl")
                  ? quorate_expire_whole(cases->client, key, number_of(step, "ttl"), NULL, &result)
                  : quorate_delete_whole(cases->client, key, NULL, &result);

    result_check(cases, step, err, result);
    assert_int_equal(result->number, number_of(step, "number"));
    quorate_result_free(result);
}

static const struct {
    const char *name;
    void (*run)(struct cases *cases, const json_t *step);
} works[] = {
    {"get", do_get},
    {"put", do_put},
    {"delete", do_delete},
    {"expire", do_expire},
    {"getMany", do_get_many},
    {"putMany", do_write_many},
    {"deleteMany", do_write_many},
    {"levels", do_levels},
    {"properties", do_properties},
    {"setProperties", do_properties},
    {"lock", do_lock},
    {"renew", do_lease},
    {"release", do_lease},
    {"keys", do_keys},
    {"status", do_status},
    {"add", do_add},
    {"setAdd", do_part},
    {"setRemove", do_part},
    {"setHas", do_part},
    {"setMembers", do_listing},
    {"hashPut", do_part},
    {"hashGet", do_part},
    {"hashAdd", do_add},
    {"hashRemove", do_part},
    {"hashFields", do_listing},
    {"setRange", do_range},
    {"hashRange", do_range},
    {"update", do_update},
    {"login", do_login},
    {"command", do_command},
    {"deleteWhole", do_whole},
    {"expireWhole", do_whole},
};

static void step_run(struct cases *cases, const json_t *step)
{
    const char *name = json_string_value(json_object_get(step, "do"));

    for (size_t i = 0; i < sizeof works / sizeof works[0]; i++) {
        if (strcmp(works[i].name, name) == 0) {
            works[i].run(cases, step);
            return;
        }
    }
    fail_msg("no step is called %s", name);
}

static void case_run(struct cases *cases, const json_t *one)
{
    const json_t *name = json_object_get(one, "name"), *step;
    size_t i;

    if (json_object_get(one, "notInC"))
        return;
    printf("%s\n", json_string_value(name));
    cases->client = cluster_client(cases->cluster, NULL);
    cases->bucket = bytes_of(cases, name);
    json_object_clear(cases->saved);
    json_array_foreach(json_object_get(one, "steps"), i, step)
    {
        printf("  step %zu\n", i + 1);
        step_run(cases, step);
    }
    quorate_close(cases->client);
    arena_reset(&cases->arena);
}

static void cases_hold(void **state)
{
    struct cluster *cluster = *state;
    struct cases cases = {.cluster = cluster, .saved = json_object()};
    json_t *all = json_load_file("client/cases.json", 0, NULL), *one;
    size_t i;

    assert_non_null(all);
    cluster_start(cluster, NULL);
    json_array_foreach(json_object_get(all, "cases"), i, one) case_run(&cases, one);
    assert_true(i > 10);
    for (i = 0; i < cases.lease_count; i++)
        quorate_lease_free(cases.leases[i]);
    arena_done(&cases.arena);
    json_decref(cases.saved);
    json_decref(all);
    cluster_pass(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {CLUSTER_TEST(cases_hold)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
