// SPDX-License-Identifier: Apache-2.0
// The C agent of tests/lib/agents.sh.
#include "base/buffer.h"
#include "base/check.h"
#include "client/quorate.h"
#include "client/quorate_lock.h"

#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

static struct quorate_client *client, *renewer;
static struct quorate_lease *lease;
static struct quorate_result *result;
static atomic_bool is_lost;
static struct buffer routes;

static struct quorate_result **next_result(void)
{
    quorate_result_free(result);
    return &result;
}

static int route_record(int err)
{
    if (!err)
        buffer_add_format(&routes, "%s=%s ", result->address, result->explain->coordinator);
    return err;
}

// A command returns its answer, or NULL if `result` has an error.
static const char *agent_use(const char *bucket, long count)
{
    const struct quorate_put_options options = {.blind = QUORATE_BLIND_OVERWRITE, .explain = true};
    const struct quorate_get_options explained = {.explain = true};

    routes.size = 0;
    for (int i = 0; i < count; i++) {
        char name[1024];

        (void)snprintf(name, sizeof name, "%0*d", i % 1000, i);
        if (route_record(quorate_put(client, quorate_key(bucket, name), quorate_text(name),
                                     &options, next_result())) ||
            route_record(quorate_get(client, quorate_key(bucket, name), &explained, next_result())))
            return NULL;
        check(result->found && result->values[0].value.size == strlen(name));
    }
    return "ok";
}

static const char *agent_where(struct quorate_key key)
{
    const struct quorate_get_options options = {.r = QUORATE_LEVEL_LOCAL, .explain = true};

    return quorate_get(client, key, &options, next_result()) ? NULL : result->explain->coordinator;
}

static void agent_lost(void *flag)
{
    *(atomic_bool *)flag = true;
}

static const char *agent_lock(struct quorate_key key, const char *ttl, const char *wait)
{
    static char fence[24];
    const struct quorate_lock_options options = {.ttl_ms = strtoull(ttl, NULL, 10),
                                                 .wait_ms = strtoull(wait, NULL, 10),
                                                 .renewer = renewer,
                                                 .lost = agent_lost,
                                                 .data = &is_lost};

    quorate_lease_free(lease);
    lease = NULL;
    is_lost = false;
    if (quorate_lock(client, key, &options, &lease, next_result()))
        return NULL;
    (void)snprintf(fence, sizeof fence, "%" PRIu64, quorate_lease_fence(lease));
    return fence;
}

static const char *agent_obey(const char *line)
{
    char words[4][64] = {{0}};

    (void)sscanf(line, "%63s %63s %63s %63s", words[0], words[1], words[2], words[3]);
    if (strcmp(words[0], "use") == 0)
        return agent_use(words[1], strtol(words[2], NULL, 10));
    if (strcmp(words[0], "routes") == 0) {
        buffer_add_u8(&routes, 0);
        return (const char *)routes.data;
    }
    if (strcmp(words[0], "where") == 0)
        return agent_where(quorate_key(NULL, words[1]));
    if (strcmp(words[0], "lock") == 0)
        return agent_lock(quorate_key(NULL, words[1]), words[2], words[3]);
    check(lease);
    if (strcmp(words[0], "release") == 0)
        return quorate_lease_release(lease, next_result()) ? NULL : "ok";
    check(strcmp(words[0], "lease") == 0);
    if (quorate_lease_held(lease))
        return "held";
    return is_lost ? "lost" : "ended";
}

int main(int argc, char **argv)
{
    const struct quorate_client_options options = {.timeout_ms = 10000,
                                                   .no_routing = getenv("AGENT_PINNED") != NULL};
    char line[256];

    (void)signal(SIGPIPE, SIG_IGN);
    check(argc == 2 && !quorate_open(argv[1], &options, &client));
    check(!quorate_open(argv[1], &options, &renewer));
    while (fgets(line, sizeof line, stdin)) {
        const char *answer = agent_obey(line);

        if (answer)
            (void)puts(answer);
        else
            (void)printf("%s %s\n", quorate_err_name(result->err), result->message);
        (void)fflush(stdout);
    }
    quorate_lease_free(lease);
    quorate_result_free(result);
    buffer_done(&routes);
    quorate_close(renewer);
    quorate_close(client);
    return 0;
}
