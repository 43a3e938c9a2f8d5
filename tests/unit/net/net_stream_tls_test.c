// SPDX-License-Identifier: Apache-2.0
// Connections with TLS and without at one port: what a stream promises stays true with TLS.
#include "base/check.h"
#include "net/stream_private.h"
#include "tests/lib/papers.h"
#include "tests/lib/wait.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum { PAIRS = 6, BIG = 5 << 20, STALL_MS = 500 };

static struct papers papers;

struct end {
    struct stream stream;
    struct buffer got;
    const char *greeting; // said as soon as it is connected
    char why[TLS_WHY_SIZE];
    bool connected, ended, closed;
    bool was_stale; // the last input
};

struct pair {
    struct end a, b; // a has dialled
};

struct place {
    uv_loop_t loop;
    struct hub hub;
    struct sockaddr_in address;
    int listener;
    struct pair pairs[PAIRS];
};

static size_t take(struct stream *stream, struct slice bytes)
{
    buffer_add_slice(&((struct end *)stream)->got, bytes);
    ((struct end *)stream)->was_stale = stream->is_stale;
    return bytes.size;
}

static void say(struct end *end, const char *text)
{
    buffer_add(stream_output(&end->stream), text, strlen(text));
}

static void connected(struct stream *stream)
{
    struct end *end = (struct end *)stream;

    end->connected = true;
    if (end->greeting)
        say(end, end->greeting);
}

static void ended(struct stream *stream)
{
    ((struct end *)stream)->ended = true;
}

static void closed(struct stream *stream)
{
    struct end *end = (struct end *)stream;

    snprintf(end->why, sizeof end->why, "%s", stream_why(stream));
    end->closed = true;
}

static const struct stream_calls calls = {
    .take = take, .connected = connected, .ended = ended, .closed = closed};

static void place_init(struct place *place)
{
    struct tls_context *context = papers_context(&papers, "n1");
    socklen_t size = sizeof place->address;

    *place = (struct place){.listener = socket(AF_INET, SOCK_STREAM, 0)};
    place->address =
        (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(uv_loop_init(&place->loop), 0);
    hub_init(&place->hub, &place->loop, 4 << 10);
    hub_set_tls(&place->hub, context);
    tls_context_release(context);
    assert_int_equal(bind(place->listener, (struct sockaddr *)&place->address, size), 0);
    assert_int_equal(listen(place->listener, PAIRS), 0);
    assert_int_equal(getsockname(place->listener, (struct sockaddr *)&place->address, &size), 0);
}

static void turn(struct place *place)
{
    (void)hub_resume(&place->hub);
    hub_flush(&place->hub);
    uv_run(&place->loop, UV_RUN_NOWAIT);
}

#define TURN_UNTIL(place, holds)                                                                   \
    for (uint64_t end_ms = wait_now_ms() + wait_patience(10000); !(holds); turn(place))            \
    assert_true(wait_now_ms() < end_ms)

// Connects by TLS to `host`, or without when that is NULL; the other end is accepted.
static void open_pair(struct place *place, struct pair *pair, const char *host)
{
    struct sockaddr *address = (struct sockaddr *)&place->address;

    stream_init(&pair->a.stream, &place->hub, &calls);
    if (host)
        stream_connect_tls(&pair->a.stream, address, host);
    else
        stream_connect(&pair->a.stream, address);
    pair->b.stream.takes_tls = true;
    pair->b.stream.stall_ms = STALL_MS;
    stream_init(&pair->b.stream, &place->hub, &calls);
    assert_int_equal(stream_adopt(&pair->b.stream, accept(place->listener, NULL, NULL)), 0);
}

static void place_done(struct place *place)
{
    close(place->listener);
    for (int i = 0; i < PAIRS && place->pairs[i].a.stream.hub; i++) {
        stream_close(&place->pairs[i].a.stream, 0);
        stream_close(&place->pairs[i].b.stream, 0);
    }
    uv_run(&place->loop, UV_RUN_DEFAULT);
    for (int i = 0; i < PAIRS; i++) {
        struct pair *pair = &place->pairs[i];

        assert_true(!pair->a.stream.hub || (pair->a.closed && pair->b.closed));
        buffer_done(&pair->a.got);
        buffer_done(&pair->b.got);
    }
    assert_int_equal(uv_loop_close(&place->loop), 0);
    hub_done(&place->hub);
}

static bool heard(const struct end *end, const char *text)
{
    return slice_is(buffer_slice(&end->got), text);
}

// ---- the tests ----------------------------------------------------------------------------------

static void both_kinds_come_to_one_port(void **state)
{
    struct place place;
    struct pair *sealed = &place.pairs[0], *plain = &place.pairs[1];
    char name[TLS_NAME_SIZE];

    (void)state;
    place_init(&place);
    open_pair(&place, sealed, "127.0.0.1");
    open_pair(&place, plain, NULL);
    say(&sealed->a, "sealed");
    say(&plain->a, "plain");
    TURN_UNTIL(&place, heard(&sealed->b, "sealed") && heard(&plain->b, "plain"));
    assert_true(sealed->a.connected && plain->a.connected);
    assert_non_null(sealed->b.stream.tls);
    assert_null(plain->b.stream.tls);
    tls_name(sealed->b.stream.tls, name);
    assert_string_equal(name, "n1");
    assert_int_equal(sealed->a.stream.handed, strlen("sealed"));
    assert_int_equal(stream_unsent(&sealed->a.stream), 0);
    say(&sealed->b, "yes");
    say(&plain->b, "no");
    TURN_UNTIL(&place, heard(&sealed->a, "yes") && heard(&plain->a, "no"));
    place_done(&place);
}

static void the_wrong_host_hears_nothing(void **state)
{
    struct place place;
    struct pair *pair = &place.pairs[0];

    (void)state;
    place_init(&place);
    open_pair(&place, pair, "n7.example.com");
    say(&pair->a, "my password");
    TURN_UNTIL(&place, pair->a.closed && pair->b.closed);
    assert_false(pair->a.connected);
    assert_int_equal(pair->a.stream.handed, 0);
    assert_int_equal(pair->b.got.size, 0);
    assert_string_equal(pair->a.why, "its certificate is refused: hostname mismatch");
    assert_non_null(strstr(pair->b.why, "alert"));
    place_done(&place);
}

// More than the sockets hold, so that much of it flies.
static void what_is_long_arrives_in_order(void **state)
{
    struct place place;
    struct pair *pair = &place.pairs[0];
    struct buffer *out;
    size_t wrong = 0;

    (void)state;
    place_init(&place);
    open_pair(&place, pair, "localhost");
    out = stream_output(&pair->a.stream);
    for (uint32_t i = 0; i < BIG / 4; i++)
        buffer_add_u32(out, i);
    TURN_UNTIL(&place, pair->b.got.size == BIG);
    for (uint32_t i = 0; i < BIG / 4; i++)
        wrong += bytes_u32(pair->b.got.data + (size_t)i * 4) != i;
    assert_int_equal(wrong, 0);
    place_done(&place);
}

// Small pieces of two connections, until neither socket takes any more, and beyond.
static void what_a_socket_leaves_of_a_record_follows(void **state)
{
    struct place place;
    struct pair *pairs = place.pairs;
    uint32_t count = 0, beyond = 0;

    (void)state;
    place_init(&place);
    for (int i = 0; i < 2; i++) {
        open_pair(&place, &pairs[i], "localhost");
        TURN_UNTIL(&place, pairs[i].b.stream.tls && pairs[i].b.stream.tls->is_open);
        stream_pause(&pairs[i].b.stream);
    }
    while (beyond < 3) {
        for (uint32_t end = count + 1000; count < end; count++) {
            buffer_add_u32(stream_output(&pairs[0].a.stream), count);
            buffer_add_u32(stream_output(&pairs[1].a.stream), count + 1);
        }
        turn(&place);
        beyond += stream_unsent(&pairs[0].a.stream) && stream_unsent(&pairs[1].a.stream);
        assert_true(count < 100 * BIG / 4);
    }
    for (uint32_t i = 0; i < 2; i++) {
        stream_resume(&pairs[i].b.stream);
        TURN_UNTIL(&place, pairs[i].b.got.size == (size_t)count * 4 || pairs[i].b.closed);
        assert_false(pairs[i].b.closed);
        for (uint32_t at = 0; at < count; at++)
            assert_true(bytes_u32(pairs[i].b.got.data + (size_t)at * 4) == at + i);
    }
    place_done(&place);
}

// A newcomer is told why he is sent away, in the way that he speaks.
static void last_words_wait_for_the_first_byte(void **state)
{
    struct place place;

    (void)state;
    place_init(&place);
    for (int i = 0; i < 2; i++) {
        struct pair *pair = &place.pairs[i];

        open_pair(&place, pair, i ? "localhost" : NULL);
        say(&pair->b, "we are full");
        stream_finish(&pair->b.stream);
        for (int turns = 0; turns < 5 && i == 0; turns++)
            turn(&place);
        assert_int_equal(pair->a.got.size, 0);
        say(&pair->a, "hello");
        TURN_UNTIL(&place, pair->a.ended);
        assert_true(heard(&pair->a, "we are full"));
        stream_close(&pair->a.stream, 0);
        TURN_UNTIL(&place, pair->b.closed);
    }
    place_done(&place);
}

static void who_does_not_speak_is_cut(void **state)
{
    struct place place;
    struct pair *silent = &place.pairs[0], *half = &place.pairs[1];

    (void)state;
    place_init(&place);
    open_pair(&place, silent, NULL);
    say(&silent->b, "we are full");
    stream_finish(&silent->b.stream);
    open_pair(&place, half, NULL);
    say(&half->a, "\x16\x03\x01\x02"); // begins a handshake
    TURN_UNTIL(&place, half->b.stream.tls);
    hub_sweep(&place.hub);
    assert_false(silent->b.stream.closing || half->b.stream.closing);
    place.hub.now_ms += STALL_MS + 1;
    hub_sweep(&place.hub);
    assert_true(silent->b.stream.closing && half->b.stream.closing);
    place_done(&place);
}

// What comes behind the last part of a handshake is not lost, nor heard before the next turn.
static void handshakes_take_turns(void **state)
{
    uint32_t most = 0;
    struct place place;
    int here = 0;

    (void)state;
    place_init(&place);
    place.hub.shakes_max = 1;
    for (int i = 0; i < PAIRS; i++) {
        open_pair(&place, &place.pairs[i], "localhost");
        place.pairs[i].a.greeting = "good morning";
    }
    for (int turns = 0; here < PAIRS; turns++) {
        int before = 0, after = 0;

        assert_true(turns < 100000);
        for (int i = 0; i < PAIRS; i++)
            before += place.pairs[i].b.stream.tls && place.pairs[i].b.stream.tls->is_open;
        (void)hub_resume(&place.hub);
        hub_flush(&place.hub);
        for (int i = 0; i < PAIRS; i++)
            after += place.pairs[i].b.stream.tls && place.pairs[i].b.stream.tls->is_open;
        most = after - before > (int)most ? (uint32_t)(after - before) : most;
        uv_run(&place.loop, UV_RUN_NOWAIT);
        here = 0;
        for (int i = 0; i < PAIRS; i++)
            here += heard(&place.pairs[i].b, "good morning");
    }
    assert_true(most <= 1);
    place_done(&place);
}

// Leaves the end of the client's handshake and its first request unread in the server's socket.
static void request_with_handshake(struct place *place, struct pair *pair)
{
    open_pair(place, pair, "127.0.0.1");
    pair->a.greeting = "put";
    pair->b.stream.wait.is_measured = true;
    TURN_UNTIL(place, pair->b.stream.tls);
    stream_pause(&pair->b.stream);
    TURN_UNTIL(place, pair->a.connected && !stream_unsent(&pair->a.stream));
    stream_resume(&pair->b.stream);
    (void)hub_resume(&place->hub);
}

static void a_request_ages_in_the_handshake_queue(void **state)
{
    enum { NO_PAUSE, PAUSE_IN_SOCKET, PAUSE_IN_QUEUE, WAIT_MS = 50 };
    struct place place;

    (void)state;
    place_init(&place);
    place.hub.shakes_max = 1;
    place.hub.pause_ms = UINT32_MAX;
    for (int pause = NO_PAUSE; pause <= PAUSE_IN_QUEUE; pause++) {
        struct pair *pair = &place.pairs[pause];

        request_with_handshake(&place, pair);
        if (pause == PAUSE_IN_SOCKET)
            place.hub.running_ms -= place.hub.pause_ms;
        place.hub.shakes = place.hub.shakes_max;
        while (!pair->b.stream.is_shaking)
            uv_run(&place.loop, UV_RUN_ONCE);
        if (pause == PAUSE_IN_QUEUE)
            place.hub.running_ms -= place.hub.pause_ms;
        uv_sleep(WAIT_MS);
        TURN_UNTIL(&place, heard(&pair->b, "put"));
        assert_true(pair->b.stream.wait.ms >= WAIT_MS);
        assert_int_equal(pair->b.was_stale, pause != NO_PAUSE);
        say(&pair->a, " again");
        TURN_UNTIL(&place, heard(&pair->b, "put again"));
        assert_false(pair->b.was_stale);
    }
    place_done(&place);
}

// The loop polls between the end of one turn and the offers of the next.
static void a_close_follows_the_request_of_a_queued_handshake(void **state)
{
    struct place place;
    struct pair *pair = place.pairs;

    (void)state;
    place_init(&place);
    place.hub.shakes_max = 1;
    request_with_handshake(&place, pair);
    stream_finish(&pair->a.stream);
    hub_flush(&place.hub);
    place.hub.shakes = place.hub.shakes_max;
    while (!pair->b.stream.is_shaking)
        uv_run(&place.loop, UV_RUN_ONCE);
    TURN_UNTIL(&place, pair->b.ended);
    assert_true(heard(&pair->b, "put"));
    place_done(&place);
}

static void abandoned_handshakes_take_no_turn(void **state)
{
    struct place place;

    (void)state;
    place_init(&place);
    place.hub.shakes_max = 1;
    for (struct pair *pair = place.pairs; pair < place.pairs + PAIRS; pair++) {
        open_pair(&place, pair, "127.0.0.1");
        while (!pair->b.stream.is_shaking) {
            place.hub.shakes = place.hub.shakes_max;
            uv_run(&place.loop, UV_RUN_NOWAIT);
            if (pair->a.stream.reading)
                stream_flush(&pair->a.stream);
        }
        stream_close(&pair->a.stream, 0);
        while (stream_remote(&pair->b.stream) == REMOTE_OPEN)
            uv_sleep(1);
    }
    turn(&place);
    assert_true(TAILQ_EMPTY(&place.hub.shaking));
    assert_int_equal(place.hub.shakes, 0);
    place_done(&place);
}

static int group_begin(void **state)
{
    (void)state;
    papers_init(&papers);
    papers_write(&papers, "n1", "127.0.0.1", 5);
    return 0;
}

static int group_end(void **state)
{
    (void)state;
    papers_done(&papers);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_kinds_come_to_one_port),
        cmocka_unit_test(the_wrong_host_hears_nothing),
        cmocka_unit_test(what_is_long_arrives_in_order),
        cmocka_unit_test(what_a_socket_leaves_of_a_record_follows),
        cmocka_unit_test(last_words_wait_for_the_first_byte),
        cmocka_unit_test(who_does_not_speak_is_cut),
        cmocka_unit_test(handshakes_take_turns),
        cmocka_unit_test(a_close_follows_the_request_of_a_queued_handshake),
        cmocka_unit_test(abandoned_handshakes_take_no_turn),
        cmocka_unit_test(a_request_ages_in_the_handshake_queue),
    };

    return cmocka_run_group_tests(tests, group_begin, group_end);
}
