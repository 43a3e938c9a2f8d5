// SPDX-License-Identifier: Apache-2.0
// What a connection promises to its owner, between two ends on one loop. Time is the hub's and
// moves when a test says so.
#include "base/check.h"
#include "net/pressure.h"
#include "tests/lib/wait.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum { READ_SIZE = 4 << 10, FRAME = 1000, STALL_MS = 500, BIG = 16 << 20 };

struct end {
    struct stream stream;
    struct buffer got;
    size_t frame; // takes only whole frames of so many bytes
    uint32_t takes, sendings;
    bool connected, ended, closed;
};

struct pair {
    uv_loop_t loop;
    struct hub hub;
    struct end a, b;
};

// ---- two ends -----------------------------------------------------------------------------------

static size_t take(struct stream *stream, struct slice bytes)
{
    struct end *end = (struct end *)stream;
    size_t size = bytes.size - bytes.size % end->frame;

    end->takes++;
    buffer_add(&end->got, bytes.data, size);
    return size;
}

static void connected(struct stream *stream)
{
    ((struct end *)stream)->connected = true;
}

static void sending(struct stream *stream)
{
    ((struct end *)stream)->sendings++;
}

static void ended(struct stream *stream)
{
    ((struct end *)stream)->ended = true;
}

static void closed(struct stream *stream)
{
    ((struct end *)stream)->closed = true;
}

static const struct stream_calls calls = {
    .take = take, .connected = connected, .sending = sending, .ended = ended, .closed = closed};

static int listen_somewhere(struct sockaddr_in *out)
{
    socklen_t size = sizeof *out;
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    *out = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_true(listener >= 0);
    assert_int_equal(bind(listener, (struct sockaddr *)out, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)out, &size), 0);
    return listener;
}

static void end_init(struct pair *pair, struct end *end)
{
    *end = (struct end){.frame = 1};
    stream_init(&end->stream, &pair->hub, &calls);
}

static void pair_init(struct pair *pair)
{
    assert_int_equal(uv_loop_init(&pair->loop), 0);
    hub_init(&pair->hub, &pair->loop, READ_SIZE);
    end_init(pair, &pair->a);
    end_init(pair, &pair->b);
}

static void pair_open(struct pair *pair)
{
    struct sockaddr_in address;
    int listener = listen_somewhere(&address);
    int dialled = socket(AF_INET, SOCK_STREAM, 0);

    pair_init(pair);
    assert_int_equal(connect(dialled, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(stream_adopt(&pair->a.stream, dialled), 0);
    assert_int_equal(stream_adopt(&pair->b.stream, accept(listener, NULL, NULL)), 0);
    close(listener);
}

static void pair_turn(struct pair *pair)
{
    (void)hub_resume(&pair->hub);
    hub_flush(&pair->hub);
    uv_run(&pair->loop, UV_RUN_NOWAIT);
}

static void pair_close(struct pair *pair)
{
    stream_close(&pair->a.stream, 0);
    stream_close(&pair->b.stream, 0);
    uv_run(&pair->loop, UV_RUN_DEFAULT);
    assert_true(pair->a.closed && pair->b.closed);
    assert_int_equal(pair->hub.count, 0);
    assert_int_equal(uv_loop_close(&pair->loop), 0);
    buffer_done(&pair->a.got);
    buffer_done(&pair->b.got);
    hub_done(&pair->hub);
}

// Turns until it holds, for ten seconds at most.
#define TURN_UNTIL(pair, holds)                                                                    \
    for (uint64_t end_ms = wait_now_ms() + wait_patience(10000); !(holds); pair_turn(pair))        \
    assert_true(wait_now_ms() < end_ms)

static void say(struct end *end, const char *text)
{
    buffer_add(stream_output(&end->stream), text, strlen(text));
}

// Bytes that tell their place.
static void say_pattern(struct end *end, size_t from, size_t size)
{
    uint8_t *at = buffer_reserve(stream_output(&end->stream), size);

    for (size_t i = 0; i < size; i++)
        at[i] = (uint8_t)((from + i) % 251);
    end->stream.output.size += size;
}

static bool has_pattern(const struct buffer *got, size_t size)
{
    for (size_t i = 0; i < got->size; i++) {
        if (got->data[i] != (uint8_t)(i % 251))
            return false;
    }
    return got->size == size;
}

// ---- sending ------------------------------------------------------------------------------------

static void what_a_turn_collects_leaves_at_once(void **state)
{
    struct pair pair;

    (void)state;
    pair_open(&pair);
    say(&pair.a, "one ");
    say(&pair.a, "two ");
    uv_run(&pair.loop, UV_RUN_NOWAIT);
    assert_int_equal(pair.a.sendings, 0);
    say(&pair.a, "three");
    TURN_UNTIL(&pair, pair.b.takes > 0);
    assert_int_equal(pair.a.sendings, 1);
    assert_int_equal(pair.a.stream.handed, 13);
    assert_int_equal(pair.b.takes, 1);
    assert_memory_equal(pair.b.got.data, "one two three", 13);
    pair_close(&pair);
}

static void deferred_output_leaves_with_the_next(void **state)
{
    struct pair pair;

    (void)state;
    pair_open(&pair);
    say(&pair.a, "ab");
    stream_defer(&pair.a.stream);
    pair_turn(&pair);
    assert_int_equal(stream_unsent(&pair.a.stream), 2);
    say(&pair.a, "cd");
    TURN_UNTIL(&pair, slice_is(buffer_slice(&pair.b.got), "abcd"));
    pair_close(&pair);
}

// Its owner may free it before the end of the turn.
static void a_closed_stream_is_not_flushed(void **state)
{
    struct pair pair;

    (void)state;
    pair_open(&pair);
    stream_close(&pair.a.stream, 0);
    TURN_UNTIL(&pair, pair.a.closed);
    hub_flush(&pair.hub);
    (void)stream_output(&pair.a.stream);
    assert_true(TAILQ_EMPTY(&pair.hub.touched));
    pair_close(&pair);
}

static void more_than_the_socket_takes_arrives_in_order(void **state)
{
    struct ledger ledger = {0};
    struct account account = {.ledger = &ledger};
    struct pair pair;
    size_t said = BIG;

    (void)state;
    pair_open(&pair);
    pair.a.stream.account = &account;
    pair.a.stream.keep = BIG;
    say_pattern(&pair.a, 0, BIG);
    hub_flush(&pair.hub);
    assert_true(pair.a.stream.writing);
    assert_true(stream_unsent(&pair.a.stream) > 0);
    assert_true(ledger.used >= BIG);
    for (int i = 0; i < 100; i++, said += FRAME) {
        say_pattern(&pair.a, said, FRAME);
        pair_turn(&pair);
    }
    TURN_UNTIL(&pair, pair.b.got.size == said);
    assert_true(has_pattern(&pair.b.got, said));
    TURN_UNTIL(&pair, !pair.a.stream.writing && !pair.a.stream.is_touched);
    assert_int_equal(pair.a.stream.handed, said);
    assert_int_equal(stream_unsent(&pair.a.stream), 0);
    assert_int_equal(ledger.used, pair.a.stream.output.capacity); // one buffer, not two
    pair_close(&pair);
    assert_int_equal(ledger.used, 0);
}

// ---- taking -------------------------------------------------------------------------------------

static void what_is_not_taken_is_offered_again(void **state)
{
    struct pair pair;

    (void)state;
    pair_open(&pair);
    pair.b.frame = 5 * READ_SIZE;
    say_pattern(&pair.a, 0, 5 * READ_SIZE - 1);
    TURN_UNTIL(&pair, pair.b.stream.input.size == 5 * READ_SIZE - 1);
    assert_int_equal(pair.b.got.size, 0);
    say_pattern(&pair.a, 5 * READ_SIZE - 1, 1);
    TURN_UNTIL(&pair, pair.b.got.size > 0);
    assert_true(has_pattern(&pair.b.got, 5 * READ_SIZE));
    assert_int_equal(pair.b.stream.input.capacity, 0);
    pair_close(&pair);
}

static void a_paused_connection_is_left_alone(void **state)
{
    struct pair pair;

    (void)state;
    pair_open(&pair);
    pair.b.frame = 4;
    say(&pair.a, "abc");
    TURN_UNTIL(&pair, pair.b.takes == 1);
    stream_pause(&pair.b.stream);
    pair.b.frame = 1;
    stream_resume(&pair.b.stream);
    assert_int_equal(pair.b.takes, 1);
    TURN_UNTIL(&pair, pair.b.got.size == 3);
    stream_pause(&pair.b.stream);
    say(&pair.a, "def");
    for (int i = 0; i < 10; i++)
        pair_turn(&pair);
    assert_int_equal(pair.b.takes, 2);
    stream_resume(&pair.b.stream);
    TURN_UNTIL(&pair, pair.b.got.size == 6);
    assert_memory_equal(pair.b.got.data, "abcdef", 6);
    pair_close(&pair);
}

// ---- ending -------------------------------------------------------------------------------------

static void last_words_arrive(void **state)
{
    struct pair pair;

    (void)state;
    pair_open(&pair);
    say(&pair.b, "nobody takes this");
    say_pattern(&pair.a, 0, BIG);
    stream_finish(&pair.a.stream);
    TURN_UNTIL(&pair, pair.b.ended);
    assert_true(has_pattern(&pair.b.got, BIG));
    assert_false(pair.a.closed);
    stream_close(&pair.b.stream, 0);
    TURN_UNTIL(&pair, pair.a.closed);
    assert_int_equal(pair.a.got.size, 0);
    pair_close(&pair);
}

static void who_reads_nothing_is_cut(void **state)
{
    struct pair pair;

    (void)state;
    pair_open(&pair);
    pair.a.stream.stall_ms = STALL_MS;
    stream_pause(&pair.b.stream);
    say_pattern(&pair.a, 0, BIG);
    for (int i = 0; i < 10; i++)
        pair_turn(&pair);
    hub_sweep(&pair.hub);
    pair.hub.now_ms += STALL_MS;
    hub_sweep(&pair.hub);
    assert_false(pair.a.stream.closing);
    pair.hub.now_ms += 1;
    for (int i = 0; i < 3; i++, pair.hub.now_ms += STALL_MS + 1) // a delayed ACK counts as progress
        hub_sweep(&pair.hub);
    TURN_UNTIL(&pair, pair.a.closed);
    assert_int_equal(pair.a.stream.why, UV_ETIMEDOUT);
    assert_false(pair.b.stream.closing);
    pair_close(&pair);
}

// The loop does not run while the other end reads, so the kernel accepts no more bytes.
static void a_slow_reader_has_not_stalled(void **state)
{
    uint8_t bytes[READ_SIZE];
    uv_os_fd_t writer, reader;
    int before, after;
    struct pair pair;

    (void)state;
    pair_open(&pair);
    assert_int_equal(uv_fileno((uv_handle_t *)&pair.a.stream.handle, &writer), 0);
    assert_int_equal(uv_fileno((uv_handle_t *)&pair.b.stream.handle, &reader), 0);
    pair.a.stream.stall_ms = STALL_MS;
    stream_pause(&pair.b.stream);
    say_pattern(&pair.a, 0, BIG);
    pair_turn(&pair);
    hub_sweep(&pair.hub);
    assert_int_equal(ioctl(writer, TIOCOUTQ, &before), 0);
    assert_true(before > 0);
    do {
        assert_int_not_equal(read(reader, bytes, sizeof bytes), 0);
        assert_int_equal(ioctl(writer, TIOCOUTQ, &after), 0);
    } while (after >= before);
    pair.hub.now_ms += STALL_MS + 1;
    hub_sweep(&pair.hub);
    assert_false(pair.a.stream.closing);
    pair_close(&pair);
}

static void an_unfinished_frame_has_its_time(void **state)
{
    struct pair pair;

    (void)state;
    pair_open(&pair);
    pair.b.stream.stall_ms = STALL_MS;
    pair.b.frame = FRAME;
    say(&pair.a, "the beginning of a frame");
    TURN_UNTIL(&pair, pair.b.takes > 0);
    pair.hub.now_ms += STALL_MS;
    hub_sweep(&pair.hub);
    assert_false(pair.b.stream.closing);
    pair.hub.now_ms += 1;
    hub_sweep(&pair.hub);
    assert_true(pair.b.stream.closing);
    pair_close(&pair);
}

// ---- connecting ---------------------------------------------------------------------------------

// Refused, and tried again with the same memory.
static void connecting_fails_and_succeeds(void **state)
{
    struct sockaddr_in address;
    struct pair pair;
    int listener = listen_somewhere(&address);

    (void)state;
    pair_init(&pair);
    close(listener);
    say(&pair.a, "lost");
    stream_connect(&pair.a.stream, (struct sockaddr *)&address);
    assert_false(pair.a.closed);
    TURN_UNTIL(&pair, pair.a.closed);
    assert_int_equal(pair.a.stream.why, UV_ECONNREFUSED);
    assert_false(pair.a.connected);
    assert_int_equal(pair.a.stream.handed, 0);

    listener = listen_somewhere(&address);
    end_init(&pair, &pair.a);
    say(&pair.a, "early");
    stream_connect(&pair.a.stream, (struct sockaddr *)&address);
    hub_flush(&pair.hub);
    assert_int_equal(pair.a.sendings, 0);
    TURN_UNTIL(&pair, pair.a.connected);
    assert_int_equal(stream_adopt(&pair.b.stream, accept(listener, NULL, NULL)), 0);
    TURN_UNTIL(&pair, pair.b.got.size == 5);
    assert_memory_equal(pair.b.got.data, "early", 5);
    close(listener);
    pair_close(&pair);
}

static void beyond_the_bound_nobody_is_let_in(void **state)
{
    struct pair pair;
    int sockets[2];

    (void)state;
    pair_init(&pair);
    pair.hub.count_max = 1;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets), 0);
    assert_int_equal(stream_adopt(&pair.b.stream, sockets[0]), UV_EMFILE);
    assert_true(pair.b.stream.closing);
    close(sockets[1]);
    pair_close(&pair);
}

// Each frame is larger than the share of all uploads.
static void large_frames_arrive_one_at_a_time(void **state)
{
    enum { LARGE = 1 << 20 };
    struct ledger ledger = {.max = LARGE / 2, .ceiling = UINT64_MAX};
    struct account account = {.ledger = &ledger};
    struct end senders[4], receivers[4];
    struct pressure pressure;
    struct pair pair;

    (void)state;
    pair_init(&pair);
    pressure_init(&pressure, &pair.hub, &ledger);
    for (int i = 0, sockets[2]; i < 4; i++) {
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets), 0);
        end_init(&pair, &senders[i]);
        end_init(&pair, &receivers[i]);
        receivers[i].frame = LARGE;
        receivers[i].stream.account = &account;
        receivers[i].stream.pressure = &pressure;
        assert_int_equal(stream_adopt(&senders[i].stream, sockets[0]), 0);
        assert_int_equal(stream_adopt(&receivers[i].stream, sockets[1]), 0);
        say_pattern(&senders[i], 0, LARGE);
    }
    for (int i = 0; i < 4; i++) {
        TURN_UNTIL(&pair, receivers[i].got.size || ledger.used > 2 * LARGE);
        assert_in_range(ledger.used, 0, 2 * LARGE);
        assert_true(has_pattern(&receivers[i].got, LARGE));
        stream_close(&senders[i].stream, 0);
        stream_close(&receivers[i].stream, 0);
        buffer_done(&receivers[i].got);
    }
    pair_close(&pair);
    assert_int_equal(ledger.used + pair.hub.uploads, 0);
}

static bool probe(struct end *end)
{
    stream_probe(&end->stream);
    return end->stream.is_probed;
}

static void a_probe_finds_a_closed_peer(void **state)
{
    struct pair pair;

    (void)state;
    pair_open(&pair);
    stream_pause(&pair.b.stream);
    assert_false(probe(&pair.b));
    stream_close(&pair.a.stream, 0);
    TURN_UNTIL(&pair, probe(&pair.b) && pair.b.closed);
    pair_close(&pair);
}

static void a_half_closed_peer_does_not_notice_a_probe(void **state)
{
    struct pair pair;
    uv_os_fd_t fd;

    (void)state;
    pair_open(&pair);
    stream_pause(&pair.b.stream);
    stream_pause(&pair.a.stream);
    assert_int_equal(uv_fileno((uv_handle_t *)&pair.a.stream.handle, &fd), 0);
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    say(&pair.b, "ab");
    TURN_UNTIL(&pair, probe(&pair.b));
    (void)probe(&pair.b);
    say(&pair.b, "cd");
    stream_resume(&pair.a.stream);
    TURN_UNTIL(&pair, probe(&pair.b) && pair.a.got.size >= 4);
    assert_true(slice_is(buffer_slice(&pair.a.got), "abcd") && !pair.b.stream.closing);
    pair_close(&pair);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_turn_collects_leaves_at_once),
        cmocka_unit_test(deferred_output_leaves_with_the_next),
        cmocka_unit_test(a_closed_stream_is_not_flushed),
        cmocka_unit_test(more_than_the_socket_takes_arrives_in_order),
        cmocka_unit_test(what_is_not_taken_is_offered_again),
        cmocka_unit_test(a_paused_connection_is_left_alone),
        cmocka_unit_test(a_probe_finds_a_closed_peer),
        cmocka_unit_test(a_half_closed_peer_does_not_notice_a_probe),
        cmocka_unit_test(last_words_arrive),
        cmocka_unit_test(who_reads_nothing_is_cut),
        cmocka_unit_test(a_slow_reader_has_not_stalled),
        cmocka_unit_test(an_unfinished_frame_has_its_time),
        cmocka_unit_test(connecting_fails_and_succeeds),
        cmocka_unit_test(beyond_the_bound_nobody_is_let_in),
        cmocka_unit_test(large_frames_arrive_one_at_a_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
