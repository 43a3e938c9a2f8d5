// SPDX-License-Identifier: Apache-2.0
#include "client/demo/load.h"

#include "base/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    TICK_MS = 20, // a read and a write each
    TICKS_A_SECOND = 1000 / TICK_MS,
    KEYS = 500,
    HOT_KEYS_READ = 5,
    HOT_READS = 10, // in each tick
    SLOW_US = 150000,
};

enum { NOT_SHOWN, WELL, SLOW, FAILING };

// ---- what becomes of them -----------------------------------------------------------------------

static void count(struct load_tally *tally, const struct quorate_result *result, bool write)
{
    if (result->err) {
        tally->failed++;
        (void)snprintf(tally->why, sizeof tally->why, "%s", result->message);
    } else if (write) {
        tally->writes++;
    } else {
        tally->reads++;
    }
    if (result->elapsed_us > tally->slowest_us)
        tally->slowest_us = result->elapsed_us;
}

static void done(struct load *load, const struct quorate_result *result, bool write)
{
    if (result->err == QUORATE_CLOSED)
        return;
    count(&load->second, result, write);
    count(&load->all, result, write);
}

static void read_done(void *data, const struct quorate_result *result)
{
    done(data, result, false);
}

static void write_done(void *data, const struct quorate_result *result)
{
    done(data, result, true);
}

static void tally_show(struct console *console, const char *when, const struct load_tally *tally)
{
    struct buffer line = {0};

    buffer_add_format(&line,
                      "load     %s: %u reads and %u writes succeeded, slowest %" PRIu64 " ms", when,
                      tally->reads, tally->writes, (tally->slowest_us + 999) / 1000);
    if (tally->failed)
        buffer_add_format(&line, ", %u failed, last error: %s", tally->failed, tally->why);
    buffer_add_u8(&line, 0);
    console_show(console, (const char *)line.data);
    buffer_done(&line);
}

// A line when it goes otherwise than the last one said.
static void second_end(struct load *load)
{
    const struct load_tally *second = &load->second;
    int now = second->failed ? FAILING : second->slowest_us > SLOW_US ? SLOW : WELL;

    if (now != load->shown)
        tally_show(load->console, "last second", second);
    load->shown = now;
    load->second = (struct load_tally){0};
}

// ---- asking -------------------------------------------------------------------------------------

static void on_tick(uv_timer_t *timer)
{
    static const struct quorate_put_options put = {.blind = QUORATE_BLIND_OVERWRITE};
    struct load *load = timer->data;
    char key[16], value[16];

    (void)snprintf(key, sizeof key, "key%u", load->ticks * 7 % KEYS);
    (void)snprintf(value, sizeof value, "%u", load->ticks);
    quorate_put_start(load->client, quorate_key("load", key), quorate_text(value), &put,
                      quorate_done(write_done, load));
    (void)snprintf(key, sizeof key, "key%u", load->ticks * 11 % KEYS);
    quorate_get_start(load->client, quorate_key("load", key), NULL, quorate_done(read_done, load));
    for (int i = 0; load->is_skewed && i < HOT_READS; i++) {
        (void)snprintf(key, sizeof key, "key%d", i % HOT_KEYS_READ);
        quorate_get_start(load->client, quorate_key("load", key), NULL,
                          quorate_done(read_done, load));
    }
    if (++load->ticks % TICKS_A_SECOND == 0)
        second_end(load);
}

void load_on(struct load *load, struct console *console, const char *endpoints)
{
    uv_loop_t *loop = &console->events->loop;

    if (!load->console)
        check(uv_timer_init(loop, &load->timer) == 0);
    load->console = console;
    load->timer.data = load;
    load->second = load->all = (struct load_tally){0};
    load->shown = NOT_SHOWN;
    check(quorate_attach(loop, endpoints, NULL, &load->client) == 0);
    check(uv_timer_start(&load->timer, on_tick, TICK_MS, TICK_MS) == 0);
}

void load_off(struct load *load)
{
    (void)uv_timer_stop(&load->timer);
    quorate_close(load->client);
    load->client = NULL;
    tally_show(load->console, "in total", &load->all);
}
