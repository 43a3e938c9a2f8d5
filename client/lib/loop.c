// SPDX-License-Identifier: Apache-2.0
#include "client/lib/loop.h"

#include "base/check.h"
#include "base/err.h"
#include "client/lib/machine/calls.h"
#include "client/quorate_location.h"
#include "net/secret.h"

#include <stdio.h>
#include <stdlib.h>

static void alarm_rings(struct alarm *alarm)
{
    struct quorate_client *client = (void *)((char *)alarm - offsetof(struct client_loop, alarm));

    loop_stamp(client);
    client_tick(client);
}

static void wake(struct quorate_client *client, uint64_t due_ms)
{
    struct client_loop *loop = loop_of(client);

    if (due_ms == UINT64_MAX || client->closing)
        alarm_clear(&loop->turn, &loop->alarm);
    else
        alarm_set(&loop->turn, &loop->alarm, due_ms);
}

static void finish(struct quorate_client *client, struct quorate_done done,
                   const struct quorate_result *result)
{
    done.call(done.data, result);
    loop_stamp(client); // the application may have taken a while
}

static const struct client_driver driver = {dial_connect, dial_output, dial_handed,
                                            dial_close,   wake,        finish};

// No handle is open any more.
static void turn_ended(struct turn *turn)
{
    struct client_loop *loop = (void *)((char *)turn - offsetof(struct client_loop, turn));

    client_done(&loop->client);
    secret_forget(&loop->client.user);
    secret_forget(&loop->client.password);
    arena_done(&loop->tls_paths);
    buffer_done(&loop->complaint);
    if (!loop->client.blocking)
        free(loop); // else by quorate_close, after its loop
}

static uint64_t random_seed(void)
{
    uint64_t seed = 0;

    if (uv_random(NULL, NULL, &seed, sizeof seed, 0, NULL) != 0)
        seed = uv_hrtime();
    return seed;
}

// Without a loop it gets its own, for blocking calls.
int quorate_attach(struct uv_loop_s *loop, const char *endpoints,
                   const struct quorate_client_options *options, struct quorate_client **out)
{
    struct client_loop *own = memory_new(sizeof *own);
    struct quorate_client *client = &own->client;
    int err = client_init(client, endpoints, options, &driver, random_seed());
    const char *region = getenv("QUORATE_REGION");

    if (!err && !loop && uv_loop_init(&own->own_loop))
        err = ERR_IO;
    if (err) {
        client_done(client);
        free(own);
        return err;
    }
    (void)quorate_use_zone(client, getenv("QUORATE_ZONE")); // too long a name is no member's zone
    (void)snprintf(client->region, sizeof client->region, "%s", region ? region : "");
    client->blocking = !loop;
    own->alarm.ring = alarm_rings;
    turn_init(&own->turn, loop ? loop : &own->own_loop, turn_ended);
    *out = client;
    return 0;
}

int quorate_open(const char *endpoints, const struct quorate_client_options *options,
                 struct quorate_client **out)
{
    return quorate_attach(NULL, endpoints, options, out);
}

void quorate_close(struct quorate_client *client)
{
    struct client_loop *loop = loop_of(client);

    if (!client || client->closing)
        return;
    loop_stamp(client);
    calls_close(client);
    turn_close(&loop->turn);
    if (!client->blocking)
        return;
    (void)uv_run(&loop->own_loop, UV_RUN_DEFAULT);
    check(uv_loop_close(&loop->own_loop) == 0);
    free(loop);
}
