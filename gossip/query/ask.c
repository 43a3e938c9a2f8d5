// SPDX-License-Identifier: Apache-2.0
// Each question goes through the same stages, and one poll waits for all that are under way:
//
//      WAITING -> CONNECTING -> SENDING -> RECEIVING -> DONE
//         ^____________|  the host's next address, when one refuses
//
// If an address does not answer in 250 ms, the next one is tried beside it (RFC 8305, section 5).
// At most ASK_AT_ONCE are between the first and the last.
#include "gossip/query/ask.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "net/name_lookup.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum stage { WAITING, CONNECTING, SENDING, RECEIVING, DONE };

enum { NEXT_ADDRESS_US = 250000, RACERS_MAX = 3, POLLS_MAX = ASK_AT_ONCE * (1 + RACERS_MAX) };

// A connection to an earlier address that may still succeed.
struct racer {
    int socket;
    struct swim_address address;
};

struct call {
    struct question *question;
    enum stage stage;
    struct name_lookup *lookup;
    const struct addrinfo *next; // to try
    int socket;
    struct racer racers[RACERS_MAX];
    size_t racer_count;
    uint64_t started_us;
    struct buffer request;
    size_t sent;
    struct buffer received;
    struct intake intake;
};

struct asking {
    struct call *calls;
    size_t count;
    size_t under_way, finished;
    int wakeup; // readable when a lookup has ended
    uint64_t deadline_us;
    const struct ask_how *how;
};

uint64_t ask_now_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

// --- Names ---------------------------------------------------------------------------------------

static void wake(void *asking)
{
    (void)eventfd_write(((struct asking *)asking)->wakeup, 1);
}

static void prepare(struct asking *asking, struct call *call)
{
    char host[256];
    uint16_t port;

    check(text_read_address(call->question->text, ASK_PORT, host, &port) == 0);
    call->socket = -1;
    call->lookup = name_lookup_new(host, port, AF_UNSPEC, wake, asking);
}

// --- One call ------------------------------------------------------------------------------------

static void hang_up(struct asking *asking, struct call *call)
{
    if (call->socket < 0)
        return;
    close(call->socket);
    call->socket = -1;
    asking->under_way--;
}

static void racers_close(struct call *call)
{
    while (call->racer_count)
        close(call->racers[--call->racer_count].socket);
}

static void racer_swap(struct call *call, struct racer *racer)
{
    struct racer current = {call->socket, call->question->address};

    call->socket = racer->socket;
    call->question->address = racer->address;
    *racer = current;
}

static uint64_t rtt_of(int connection)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;

    return getsockopt(connection, IPPROTO_TCP, TCP_INFO, &info, &size) ? 0 : info.tcpi_rtt;
}

static void finish(struct asking *asking, struct call *call, int err)
{
    uint64_t soon_us = ask_now_us() + asking->how->after_first_ms * 1000;

    if (!err && asking->how->after_first_ms && soon_us < asking->deadline_us)
        asking->deadline_us = soon_us;
    if (!err)
        call->question->rtt_us = rtt_of(call->socket);
    hang_up(asking, call);
    racers_close(call);
    asking->finished += 1;
    call->stage = DONE;
    call->question->err = err;
    call->question->took_us = ask_now_us() - call->started_us;
}

static struct swim_address address_of(const struct sockaddr *address)
{
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)(const void *)address;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)(const void *)address;

    if (address->sa_family == AF_INET)
        return swim_address_of(slice_of(&v4->sin_addr, 4), ntohs(v4->sin_port));
    return swim_address_of(slice_of(&v6->sin6_addr, 16), ntohs(v6->sin6_port));
}

// Tries the addresses of the host until one does not refuse at once.
static void dial(struct asking *asking, struct call *call)
{
    while (call->next && call->socket < 0) {
        const struct addrinfo *info = call->next;

        call->next = info->ai_next;
        call->socket =
            socket(info->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_TCP);
        if (call->socket < 0)
            continue;
        asking->under_way++;
        call->stage = CONNECTING;
        call->started_us = ask_now_us();
        call->question->address = address_of(info->ai_addr);
        if (connect(call->socket, info->ai_addr, info->ai_addrlen) && errno != EINPROGRESS)
            hang_up(asking, call);
    }
    if (call->socket < 0 && call->racer_count) {
        racer_swap(call, &call->racers[--call->racer_count]);
        asking->under_way++;
    }
    if (call->socket < 0)
        finish(asking, call, ERR_CONNECT);
}

// Starts the next address where the current one is late. Returns when to look again.
static uint64_t dial_late(struct asking *asking)
{
    uint64_t due_us = asking->deadline_us;

    for (struct call *call = asking->calls; call < asking->calls + asking->count; call++) {
        if (call->stage != CONNECTING || !call->next)
            continue;
        if (ask_now_us() >= call->started_us + NEXT_ADDRESS_US) {
            if (call->racer_count == RACERS_MAX)
                close(call->racers[--call->racer_count].socket);
            call->racers[call->racer_count++] =
                (struct racer){call->socket, call->question->address};
            call->socket = -1;
            asking->under_way--;
            dial(asking, call);
        }
        if (call->started_us + NEXT_ADDRESS_US < due_us)
            due_us = call->started_us + NEXT_ADDRESS_US;
    }
    return due_us;
}

static void connected(struct asking *asking, struct call *call)
{
    int error = 0;
    socklen_t size = sizeof error;

    if (getsockopt(call->socket, SOL_SOCKET, SO_ERROR, &error, &size) || error) {
        call->question->is_refused = error == ECONNREFUSED;
        hang_up(asking, call);
        dial(asking, call);
        return;
    }
    racers_close(call);
    call->stage = SENDING;
}

static void send_more(struct asking *asking, struct call *call)
{
    ssize_t sent = send(call->socket, call->request.data + call->sent,
                        call->request.size - call->sent, MSG_NOSIGNAL);

    if (sent > 0)
        call->sent += (size_t)sent;
    else if (sent < 0 && errno != EAGAIN && errno != EINTR)
        finish(asking, call, ERR_CLOSED);
    if (call->stage == SENDING && call->sent == call->request.size)
        call->stage = RECEIVING;
}

static void receive_more(struct asking *asking, struct call *call)
{
    struct buffer *in = &call->received;
    struct slice answer;
    ssize_t got = recv(call->socket, buffer_reserve(in, 16384), 16384, 0);
    int err;

    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (got <= 0) {
        finish(asking, call, ERR_CLOSED);
        return;
    }
    in->size += (size_t)got;
    err = intake_take(&call->intake, asking->how->guard, buffer_slice(in), OBSERVER_ANSWER_MAX,
                      &answer);
    if (err == 0)
        buffer_add_slice(&call->question->answer, answer);
    if (err != ERR_AGAIN)
        finish(asking, call, err);
}

// --- All of them ---------------------------------------------------------------------------------

static void go_on(struct asking *asking, struct call *call, int ready)
{
    for (size_t i = 0; i < call->racer_count; i++) {
        if (call->racers[i].socket == ready)
            racer_swap(call, &call->racers[i]);
    }
    if (call->socket != ready) // it has lost the race
        return;
    if (call->stage == CONNECTING)
        connected(asking, call);
    if (call->stage == SENDING)
        send_more(asking, call);
    else if (call->stage == RECEIVING)
        receive_more(asking, call);
}

static void start_some(struct asking *asking)
{
    for (size_t i = 0; i < asking->count && asking->under_way < ASK_AT_ONCE; i++) {
        struct call *call = &asking->calls[i];

        if (call->stage != WAITING || !name_lookup_has_ended(call->lookup))
            continue;
        call->next = name_lookup_addresses(call->lookup);
        if (call->next)
            dial(asking, call);
        else
            finish(asking, call, ERR_NOT_FOUND);
    }
}

static size_t list_sockets(const struct asking *asking, struct pollfd *polls, struct call **calls)
{
    size_t count = 0;

    for (size_t i = 0; i < asking->count; i++) {
        struct call *call = &asking->calls[i];

        if (call->socket < 0)
            continue;
        calls[count] = call;
        polls[count++] = (struct pollfd){.fd = call->socket,
                                         .events = call->stage == RECEIVING ? POLLIN : POLLOUT};
        for (size_t j = 0; j < call->racer_count; j++) {
            calls[count] = call;
            polls[count++] = (struct pollfd){.fd = call->racers[j].socket, .events = POLLOUT};
        }
    }
    return count;
}

static bool aside_says_on(const struct asking *asking, const struct pollfd *poll_of)
{
    return !poll_of->revents || asking->how->aside->ready(asking->how->aside->data);
}

// One wait; false when it is over: no more calls, no more time, or nobody wants to know.
static bool wait_once(struct asking *asking, struct pollfd *polls, struct call **calls)
{
    uint64_t due_us = dial_late(asking);
    size_t count = list_sockets(asking, polls, calls);
    size_t all = count;
    uint64_t now = ask_now_us();

    if (asking->finished == asking->count || now >= asking->deadline_us)
        return false;
    if (asking->how->aside)
        polls[all++] = (struct pollfd){.fd = asking->how->aside->descriptor, .events = POLLIN};
    polls[all++] = (struct pollfd){.fd = asking->wakeup, .events = POLLIN};
    if (poll(polls, all, due_us > now ? (int)((due_us - now) / 1000 + 1) : 0) <= 0)
        return true;
    (void)eventfd_read(asking->wakeup, &(eventfd_t){0});
    for (size_t i = 0; i < count; i++) {
        if (polls[i].revents)
            go_on(asking, calls[i], polls[i].fd);
    }
    return !asking->how->aside || aside_says_on(asking, &polls[count]);
}

static void carry_out(struct asking *asking)
{
    struct pollfd *polls = memory_new((POLLS_MAX + 2) * sizeof *polls);
    struct call **calls = memory_new(POLLS_MAX * sizeof *calls);

    do
        start_some(asking);
    while (wait_once(asking, polls, calls));
    for (size_t i = 0; i < asking->count; i++) {
        if (asking->calls[i].stage != DONE)
            finish(asking, &asking->calls[i],
                   name_lookup_has_ended(asking->calls[i].lookup) ? ERR_TIMEOUT : ERR_AGAIN);
    }
    free(polls);
    free(calls);
}

static void write_request(const struct guard *guard, struct buffer *out)
{
    uint8_t nonce[KEYRING_NONCE] = {0};

    if (guard_seals(guard))
        check(getrandom(nonce, sizeof nonce, 0) == sizeof nonce);
    observation_ask_guarded(guard, nonce, out);
}

static void call_done(struct call *call)
{
    name_lookup_free(call->lookup);
    buffer_done(&call->request);
    buffer_done(&call->received);
    intake_done(&call->intake);
}

void ask_all(const struct ask_how *how, struct question *questions, size_t count)
{
    struct asking asking = {.count = count,
                            .deadline_us = ask_now_us() + how->timeout_ms * 1000,
                            .how = how,
                            .wakeup = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                            .calls = memory_new((count + 1) * sizeof *asking.calls)};

    for (size_t i = 0; i < count; i++) {
        asking.calls[i].question = &questions[i];
        asking.calls[i].intake.dialled = true;
        write_request(how->guard, &asking.calls[i].request);
        prepare(&asking, &asking.calls[i]);
    }
    carry_out(&asking);
    for (size_t i = 0; i < count; i++)
        call_done(&asking.calls[i]);
    if (asking.wakeup >= 0)
        close(asking.wakeup);
    free(asking.calls);
}
