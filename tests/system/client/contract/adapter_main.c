// SPDX-License-Identifier: Apache-2.0
// The C adapter of clients.py. It uses only the public headers, so it builds with any release.
#include "client/quorate.h"
#include "client/quorate_access.h"
#include "client/quorate_changes.h"
#include "client/quorate_keys.h"
#include "client/quorate_lock.h"
#include "client/quorate_tls.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

enum { WORD = 256, BATCH = 8, BURST = 1500, HOUR_MS = 3600000 };

static char words[7][WORD], endpoints[WORD];
static struct quorate_client_options options;
static struct quorate_client *client;
static struct quorate_result *result;

static void check(bool is_true)
{
    if (!is_true)
        abort();
}

static bool is(const char *command)
{
    return strcmp(words[0], command) == 0;
}

static void adapter_open(void)
{
    uint32_t cancel_ms = (uint32_t)strtoul(words[3], NULL, 10);
    const char *why;
    int err = 0;

    options.timeout_ms = cancel_ms ? cancel_ms : (uint32_t)strtoul(words[2], NULL, 10);
    options.no_routing = words[4][0] == '0';
    (void)memcpy(endpoints, words[1], WORD);
    quorate_close(client);
    check(quorate_open(endpoints, &options, &client) == 0);
    check(words[6][0] == '-' || quorate_use_login(client, "app", quorate_text(words[6])) == 0);
    err |= words[5][0] == '-' ? 0 : quorate_use_secrets(client, words[5], &why); // since 0.7
    if (err)
        (void)printf("refused INVALID %s", why);
    else
        (void)printf("ok");
}

static bool is_100(struct quorate_bytes bytes)
{
    return bytes.size == 3 && memcmp(bytes.data, "100", 3) == 0;
}

static bool holds_100(const struct quorate_result *read)
{
    return read->value_count == 1 && is_100(read->values[0].value);
}

static bool increment(void *data, const struct quorate_result *read, struct quorate_bytes *value)
{
    (void)data;
    *value = quorate_text(!read->found ? "1" : holds_100(read) ? "101" : "102");
    return true;
}

// Keeps a result that is not right, if there is one.
static void get_many(struct quorate_key key)
{
    struct quorate_result *results[BATCH];
    struct quorate_key keys[BATCH];

    for (int i = 0; i < BATCH; i++)
        keys[i] = key;
    (void)quorate_get_many(client, keys, BATCH, NULL, results);
    for (int i = 0; i < BATCH; i++) {
        bool is_kept = !result || holds_100(result);

        quorate_result_free(is_kept ? result : results[i]);
        result = is_kept ? results[i] : result;
    }
}

// Returns whether the read found what is stored.
static bool adapter_read(struct quorate_key key)
{
    struct quorate_get_options get = {.strict = is("get_strict"),
                                      .explain = is("where"),
                                      .pr = is("get_pr0") ? QUORATE_LEVEL_NONE : 0};
    struct quorate_keys_options keys = {.prefix = key.key};
    struct quorate_changes_options changes = {.bucket = key.bucket, .prefix = key.key};

    if (is("members"))
        return !quorate_set_members(client, key, NULL, &result) && result->field_count == 1 &&
               is_100(result->fields[0].name);
    if (is("keys"))
        return !quorate_keys(client, key.bucket, &keys, &result) && result->listing->key_count == 1;
    if (is("watch"))
        return !quorate_changes(client, &changes, &result);
    if (is("get_many"))
        get_many(key);
    else if (is("get_latest"))
        (void)quorate_get_latest(client, NULL, key, NULL, &result);
    else
        (void)quorate_get(client, key, &get, &result);
    return holds_100(result);
}

// Returns false if the command is not a write.
static bool adapter_write(struct quorate_key key)
{
    struct quorate_put_options put = {.strict = !is("put")};
    struct quorate_update_options update = {.compare_and_set = is("cas")};
    struct quorate_lock_options lock = {.ttl_ms = HOUR_MS};
    struct quorate_write write = {.key = key, .value = quorate_text("101")};
    struct quorate_field_key field = {key, quorate_text("f")};
    struct quorate_lease *lease = NULL;

    if (is("put") || is("put_strict"))
        (void)quorate_put(client, key, write.value, &put, &result);
    else if (is("put_many"))
        (void)quorate_put_many(client, &write, 1, NULL, &result);
    else if (is("delete"))
        (void)quorate_delete(client, key, &put, &result);
    else if (is("expire"))
        (void)quorate_expire(client, key, HOUR_MS, NULL, &result);
    else if (is("create"))
        (void)quorate_put_if_absent(client, key, write.value, NULL, &result);
    else if (is("update") || is("cas"))
        (void)quorate_update(client, key, (struct quorate_change){increment, NULL}, &update,
                             &result);
    else if (is("add"))
        (void)quorate_counter_add(client, key, 1, NULL, &result);
    else if (is("set_add"))
        (void)quorate_set_add(client, key, write.value, NULL, &result);
    else if (is("hash_add"))
        (void)quorate_hash_add(client, field, 1, NULL, &result);
    else if (is("delete_whole"))
        (void)quorate_delete_whole(client, key, NULL, &result);
    else if (is("lock"))
        (void)quorate_lock(client, key, &lock, &lease, &result);
    quorate_lease_free(lease);
    return result != NULL;
}

static void failure_print(const struct quorate_result *failed, const char *rest)
{
    (void)printf("%s %s %s", failed->unknown ? "unknown" : "refused", quorate_err_name(failed->err),
                 rest);
}

static void burst_done(void *attached, const struct quorate_result *added)
{
    if (added->err)
        failure_print(added, "; ");
    else
        (void)printf("ok ; ");
    if (quorate_in_flight(attached) == 0)
        quorate_close(attached);
}

static void adapter_burst(struct quorate_key key)
{
    struct quorate_client *attached;
    uv_loop_t loop;

    check(uv_loop_init(&loop) == 0 && quorate_attach(&loop, endpoints, &options, &attached) == 0);
    for (int i = 0; i < BURST; i++)
        quorate_counter_add_start(attached, key, 1, NULL, quorate_done(burst_done, attached));
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    check(uv_loop_close(&loop) == 0);
}

static void adapter_call(struct quorate_key key)
{
    bool is_right = adapter_write(key) || adapter_read(key);

    if (result->err)
        failure_print(result, result->message);
    else if (is("where"))
        (void)printf("%s", result->explain->coordinator);
    else
        (void)printf("%s", result->fallback_only ? "fallback" : is_right ? "ok" : "wrong");
    quorate_result_free(result);
    result = NULL;
}

// Leaves the old value, or the union of the siblings' characters, in `data`.
static bool change(void *data, const struct quorate_result *read, struct quorate_bytes *value)
{
    static char changed[2 * WORD];
    char *old = memset(data, 0, WORD);

    for (size_t i = 0; i < read->value_count; i++) {
        const char *items = read->values[i].value.data;

        for (size_t at = 0; at < read->values[i].value.size; at++)
            if (!strchr(old, items[at]))
                old[strlen(old)] = items[at];
    }
    (void)snprintf(changed, sizeof changed, "%s%s", is("swap") ? "" : old, words[3]);
    *value = quorate_text(changed);
    return true;
}

static void adapter_call_with_value(struct quorate_key key, struct quorate_bytes value)
{
    struct quorate_put_options put = {.blind = QUORATE_BLIND_OVERWRITE};
    struct quorate_update_options update = {.compare_and_set = is("swap")};
    char text[WORD] = "";

    if (is("read"))
        (void)quorate_get(client, key, NULL, &result);
    else if (is("latest"))
        (void)quorate_get_latest(client, NULL, key, NULL, &result);
    else if (is("write"))
        (void)quorate_put(client, key, value, &put, &result);
    else if (is("claim"))
        (void)quorate_put_if_absent(client, key, value, NULL, &result);
    else if (is("remove"))
        (void)quorate_delete(client, key, NULL, &result);
    else if (is("append") || is("swap"))
        (void)quorate_update(client, key, (struct quorate_change){change, text}, &update, &result);
    else if (quorate_counter_add(client, key, 1, NULL, &result) == 0)
        (void)snprintf(text, sizeof text, "%lld", (long long)result->number);
    if (result->err)
        failure_print(result, result->message);
    else
        (void)printf("%s%s%s", result->fallback_only ? "fallback" : "ok", *text ? " " : "", text);
    for (size_t i = 0; i < result->value_count && (is("read") || is("latest")); i++)
        (void)printf(" %.*s", (int)result->values[i].value.size,
                     (const char *)result->values[i].value.data);
    quorate_result_free(result);
    result = NULL;
}

static void adapter_who(struct quorate_key key)
{
    uint32_t fallbacks[2] = {0};

    if (!quorate_put(client, key, quorate_text("101"), NULL, &result)) {
        fallbacks[0] = result->fallbacks; // since 0.8
        quorate_result_free(result);
        (void)quorate_get(client, key, NULL, &result);
        fallbacks[1] = result->fallbacks; // since 0.8
    }
    if (result->err)
        failure_print(result, result->message);
    else
        (void)printf("ok %u %u", fallbacks[0], fallbacks[1]);
    quorate_result_free(result);
    result = NULL;
}

int main(void)
{
    char line[4 * WORD];

    (void)signal(SIGPIPE, SIG_IGN);
    while (fgets(line, sizeof line, stdin)) {
        int count = sscanf(line, "%255s %255s %255s %255s %255s %255s %255s", words[0], words[1],
                           words[2], words[3], words[4], words[5], words[6]);

        if (is("open"))
            adapter_open();
        else if (count == 4)
            adapter_call_with_value(quorate_key(words[1], words[2]), quorate_text(words[3]));
        else if (is("who"))
            adapter_who(quorate_key(words[1], words[2]));
        else if (is("burst"))
            adapter_burst(quorate_key(words[1], words[2]));
        else
            adapter_call(quorate_key(words[1], words[2]));
        (void)puts("");
        (void)fflush(stdout);
    }
    quorate_close(client);
    return 0;
}
