// SPDX-License-Identifier: Apache-2.0
// The end of the event loop closes streams that their owners no longer track.
#include "node/io/config/settings.h"
#include "node/io/loop/loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

static int closed_count;

static size_t take(struct stream *stream, struct slice bytes)
{
    (void)stream;
    return bytes.size;
}

static void closed(struct stream *stream)
{
    (void)stream;
    closed_count += 1;
}

static void a_finishing_stream_is_closed_once(void **state)
{
    static const struct stream_calls calls = {.take = take, .closed = closed};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct stream stream = {0};
    struct settings settings;
    struct loop loop;

    (void)state;
    assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    settings_init(&settings);
    loop_init(&loop, &settings);
    stream_init(&stream, &loop.hub, &calls);
    stream_connect(&stream, (struct sockaddr *)&address);
    while (stream.connecting)
        uv_run(&loop.uv, UV_RUN_NOWAIT);
    stream_finish(&stream);
    hub_flush(&loop.hub);
    assert_true(stream.shut);
    assert_int_equal(loop_done(&loop), 0);
    assert_int_equal(closed_count, 1);
    settings_done(&settings);
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_finishing_stream_is_closed_once)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
