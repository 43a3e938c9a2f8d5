// SPDX-License-Identifier: Apache-2.0
// A connection that is accepted is one half of a talk, the one to the node that is called is the
// other. What one half has said waits, in pieces with a time, until it is due and the two may talk.
// Its end waits behind it, as it would in a network.
//
// Nodes that are cut off from each other hear nothing at all, no refusal either. In a network their
// kernels would break the connection, for want of a confirmation; so this does.
#include "client/demo/relay.h"

#include "base/check.h"
#include "base/err.h"
#include "client/demo/speaker.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    PLACES = 100,
    PORT_FIRST = 7400, // of clients; the others follow
    PORT_STEP = 10,
    BACKLOG = 511,
    WAITING_MAX = 64 << 20, // bytes; as the nodes' link-queue-max
    DATAGRAM_SIZE = 64 << 10,
};

struct piece {
    TAILQ_ENTRY(piece) entry;
    uint64_t due_ms;
    size_t size;
    uint8_t bytes[];
};

TAILQ_HEAD(piece_list, piece);

struct half {
    struct stream stream;
    struct talk *talk;
    int who; // a node, or SPEAKER_CLIENT
    struct piece_list said;
    size_t waiting; // bytes of it
    bool is_open;
    bool is_over; // says nothing more
};

struct talk {
    struct relay *relay;
    struct half caller, called;
    struct sockaddr_in address; // of the one that is called
    uint64_t cut_ms;            // since when the two cannot talk; 0: they can
    struct alarm alarm;
    TAILQ_ENTRY(talk) entry;
};

// A datagram that is late.
struct letter {
    struct alarm alarm;
    struct relay *relay;
    uint32_t from, to;
    size_t size;
    uint8_t bytes[];
};

// ---- who may talk -------------------------------------------------------------------------------

static bool is_cut(const struct relay *relay, int a, int b)
{
    return a >= 0 && b >= 0 && relay->nodes[a].side != relay->nodes[b].side;
}

static uint64_t late_ms(const struct relay *relay, int a, int b)
{
    return (a >= 0 ? relay->nodes[a].late_ms : 0) + (b >= 0 ? relay->nodes[b].late_ms : 0);
}

// ---- connections --------------------------------------------------------------------------------

static void piece_drop(struct half *half, struct piece *piece)
{
    TAILQ_REMOVE(&half->said, piece, entry);
    half->waiting -= piece->size;
    free(piece);
}

static void talk_free(struct talk *talk)
{
    struct half *halves[] = {&talk->caller, &talk->called};
    struct piece *piece;

    for (int i = 0; i < 2; i++) {
        while ((piece = TAILQ_FIRST(&halves[i]->said)))
            piece_drop(halves[i], piece);
    }
    alarm_clear(&talk->relay->turn, &talk->alarm);
    TAILQ_REMOVE(&talk->relay->talks, talk, entry);
    free(talk);
}

static void talk_break(struct talk *talk)
{
    if (talk->caller.is_open)
        stream_close(&talk->caller.stream, 0);
    if (talk->called.is_open)
        stream_close(&talk->called.stream, 0);
}

// Passes on what is due; returns when the next piece is, UINT64_MAX: there is none.
static uint64_t half_pass(struct half *from, struct half *to, uint64_t now_ms)
{
    struct piece *piece;

    while ((piece = TAILQ_FIRST(&from->said)) && piece->due_ms <= now_ms) {
        if (to->is_open)
            buffer_add(stream_output(&to->stream), piece->bytes, piece->size);
        piece_drop(from, piece);
    }
    if (piece)
        return piece->due_ms;
    if (from->is_over && to->is_open && !to->stream.connecting && !to->stream.closing)
        stream_finish(&to->stream);
    return UINT64_MAX;
}

static const struct stream_calls half_calls;

static void half_open(struct half *half)
{
    half->is_open = true;
    stream_init(&half->stream, &half->talk->relay->turn.hub, &half_calls);
}

// The node is called when the first word for it arrives.
static void talk_pass(struct talk *talk)
{
    const struct piece *first = TAILQ_FIRST(&talk->caller.said);
    uint64_t now_ms = turn_now_ms(), due_ms, back_ms;

    if (is_cut(talk->relay, talk->caller.who, talk->called.who)) {
        talk->cut_ms = talk->cut_ms ? talk->cut_ms : now_ms;
        if (now_ms >= talk->cut_ms + RELAY_SILENCE_MS)
            talk_break(talk);
        else
            alarm_set(&talk->relay->turn, &talk->alarm, talk->cut_ms + RELAY_SILENCE_MS);
        return;
    }
    talk->cut_ms = 0;
    if (first && first->due_ms <= now_ms && !talk->called.stream.hub) {
        half_open(&talk->called);
        stream_connect(&talk->called.stream, (const struct sockaddr *)&talk->address);
    }
    due_ms = half_pass(&talk->caller, &talk->called, now_ms);
    back_ms = half_pass(&talk->called, &talk->caller, now_ms);
    due_ms = back_ms < due_ms ? back_ms : due_ms;
    if (due_ms != UINT64_MAX)
        alarm_set(&talk->relay->turn, &talk->alarm, due_ms);
}

static void talk_rings(struct alarm *alarm)
{
    talk_pass((struct talk *)((char *)alarm - offsetof(struct talk, alarm)));
}

static size_t half_take(struct stream *stream, struct slice bytes)
{
    struct half *half = (struct half *)stream;
    struct talk *talk = half->talk;
    struct piece *piece = memory_grow(NULL, sizeof *piece + bytes.size);

    piece->due_ms = turn_now_ms() + late_ms(talk->relay, talk->caller.who, talk->called.who);
    piece->size = bytes.size;
    memcpy(piece->bytes, bytes.data, bytes.size);
    TAILQ_INSERT_TAIL(&half->said, piece, entry);
    half->waiting += bytes.size;
    if (half->waiting > WAITING_MAX)
        talk_break(talk);
    else
        talk_pass(talk);
    return bytes.size;
}

static void half_connected(struct stream *stream)
{
    talk_pass(((struct half *)stream)->talk);
}

static void half_closed(struct stream *stream)
{
    struct half *half = (struct half *)stream;
    struct talk *talk = half->talk;

    half->is_open = false;
    half->is_over = true;
    if (talk->caller.is_open || talk->called.is_open)
        talk_pass(talk);
    else
        talk_free(talk);
}

static const struct stream_calls half_calls = {
    .take = half_take, .connected = half_connected, .closed = half_closed};

static struct talk *talk_new(struct relay *relay, uint32_t called, enum relay_port port)
{
    struct talk *talk = memory_new(sizeof *talk);

    talk->relay = relay;
    talk->address = relay_own(relay, called, port);
    talk->alarm.ring = talk_rings;
    talk->caller.talk = talk->called.talk = talk;
    talk->called.who = (int)called;
    TAILQ_INIT(&talk->caller.said);
    TAILQ_INIT(&talk->called.said);
    TAILQ_INSERT_TAIL(&relay->talks, talk, entry);
    return talk;
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct relay_node *node = listener->data;
    struct relay *relay = node->relay;
    uint32_t called = (uint32_t)(node - relay->nodes);
    enum relay_port port = RELAY_CLIENTS;
    struct sockaddr_in public;
    struct sockaddr_storage from;
    struct talk *talk;

    if (status)
        return;
    while (node->listeners[port] != (uv_tcp_t *)listener)
        port++;
    public = relay_public(relay, called, port);
    talk = talk_new(relay, called, port);
    half_open(&talk->caller);
    if (stream_accept(&talk->caller.stream, listener))
        return;
    from = stream_peer(&talk->caller.stream);
    talk->caller.who =
        speaker_find(relay->pids, relay->count, (const struct sockaddr_in *)&from, &public);
    if (talk->caller.who == SPEAKER_GONE)
        stream_close(&talk->caller.stream, 0);
}

// ---- datagrams ----------------------------------------------------------------------------------

// From the public address of the one to that of the other's own: each sees the other where it
// expects him.
static void datagram_send(struct relay *relay, uint32_t from, uint32_t to, struct slice bytes)
{
    struct sockaddr_in address = relay_own(relay, to, RELAY_GOSSIP);
    uv_buf_t buffer = uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size);

    if (!is_cut(relay, (int)from, (int)to))
        (void)uv_udp_try_send(&relay->nodes[from].udp, &buffer, 1,
                              (const struct sockaddr *)&address);
}

static void letter_arrives(struct alarm *alarm)
{
    struct letter *letter = (struct letter *)((char *)alarm - offsetof(struct letter, alarm));

    datagram_send(letter->relay, letter->from, letter->to, slice_of(letter->bytes, letter->size));
    free(letter);
}

static void letter_send(struct relay *relay, uint32_t from, uint32_t to, struct slice bytes)
{
    struct letter *letter = memory_grow(NULL, sizeof *letter + bytes.size);

    *letter = (struct letter){
        .alarm.ring = letter_arrives, .relay = relay, .from = from, .to = to, .size = bytes.size};
    memcpy(letter->bytes, bytes.data, bytes.size);
    alarm_set(&relay->turn, &letter->alarm, turn_now_ms() + late_ms(relay, (int)from, (int)to));
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    static char datagram[DATAGRAM_SIZE];

    (void)handle;
    (void)suggested;
    *out = uv_buf_init(datagram, sizeof datagram);
}

// Strangers are not passed on: no node could answer them.
static void on_datagram(uv_udp_t *udp, ssize_t size, const uv_buf_t *buffer,
                        const struct sockaddr *address, unsigned flags)
{
    struct relay_node *node = udp->data;
    struct relay *relay = node->relay;
    uint32_t to = (uint32_t)(node - relay->nodes);
    struct slice bytes = slice_of(buffer->base, size > 0 ? (size_t)size : 0);

    (void)flags;
    for (uint32_t from = 0; address && bytes.size && from < relay->count; from++) {
        struct sockaddr_in own = relay_own(relay, from, RELAY_GOSSIP);

        if (own.sin_addr.s_addr != ((const struct sockaddr_in *)address)->sin_addr.s_addr)
            continue;
        if (late_ms(relay, (int)from, (int)to))
            letter_send(relay, from, to, bytes);
        else
            datagram_send(relay, from, to, bytes);
    }
}

// ---- addresses ----------------------------------------------------------------------------------

static struct sockaddr_in address_at(const struct relay *relay, uint32_t third, uint32_t node,
                                     enum relay_port port)
{
    struct sockaddr_in address = {.sin_family = AF_INET};

    address.sin_addr.s_addr =
        htonl(127U << 24 | (10 + relay->place) << 16 | third << 8 | (node + 1));
    address.sin_port = htons((uint16_t)(PORT_FIRST + PORT_STEP * relay->place + port));
    return address;
}

struct sockaddr_in relay_own(const struct relay *relay, uint32_t node, enum relay_port port)
{
    return address_at(relay, 1, node, port);
}

struct sockaddr_in relay_public(const struct relay *relay, uint32_t node, enum relay_port port)
{
    return address_at(relay, 0, node, port);
}

// ---- opening ------------------------------------------------------------------------------------

enum { UDP = RELAY_PORTS, SOCKETS };

// Two may take one TCP port, as long as neither listens: the datagrams' keeps others out.
static int socket_open(const struct relay *relay, uint32_t node, int kind)
{
    enum relay_port port = kind == UDP ? RELAY_GOSSIP : (enum relay_port)kind;
    struct sockaddr_in address = relay_public(relay, node, port);
    int on = 1;
    int file = socket(AF_INET, (kind == UDP ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);

    if (file < 0)
        return -1;
    if (kind != UDP)
        (void)setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(file, (const struct sockaddr *)&address, sizeof address) == 0)
        return file;
    on = errno;
    close(file);
    errno = on;
    return -1;
}

// All or none.
static bool sockets_open(const struct relay *relay, int files[NODES_MAX][SOCKETS])
{
    int count = (int)relay->count * SOCKETS, opened = 0, keep;

    for (; opened < count; opened++) {
        int *file = &files[opened / SOCKETS][opened % SOCKETS];

        *file = socket_open(relay, (uint32_t)(opened / SOCKETS), UDP - opened % SOCKETS);
        if (*file < 0)
            break;
    }
    keep = errno;
    for (int i = 0; opened < count && i < opened; i++)
        close(files[i / SOCKETS][i % SOCKETS]);
    errno = keep;
    return opened == count;
}

static void listener_free(uv_handle_t *listener)
{
    free(listener);
}

static void port_close(struct relay_node *node, int port)
{
    uv_close((uv_handle_t *)node->listeners[port], listener_free);
    node->listeners[port] = NULL;
}

static int port_listen(struct relay_node *node, int port, int file)
{
    uv_tcp_t *listener = node->listeners[port] = memory_new(sizeof *listener);
    int err;

    check(uv_tcp_init(node->udp.loop, listener) == 0);
    listener->data = node;
    err = uv_tcp_open(listener, file);
    if (!err)
        err = uv_listen((uv_stream_t *)listener, BACKLOG, on_connection);
    if (err)
        port_close(node, port);
    return err;
}

static int node_listen(struct relay_node *node, uv_loop_t *loop, const int files[SOCKETS])
{
    int err = uv_udp_init(loop, &node->udp);

    node->udp.data = node;
    if (!err)
        err = uv_udp_open(&node->udp, files[0]);
    if (!err)
        err = uv_udp_recv_start(&node->udp, on_alloc, on_datagram);
    for (int port = 0; port < RELAY_PORTS && !err; port++)
        err = port_listen(node, port, files[UDP - port]);
    return err;
}

void relay_node_ended(struct relay *relay, uint32_t node)
{
    relay->pids[node] = 0;
    for (int port = 0; port < RELAY_PORTS; port++)
        port_close(&relay->nodes[node], port);
}

int relay_node_resume(struct relay *relay, uint32_t node, struct buffer *why)
{
    for (int port = 0; port < RELAY_PORTS; port++) {
        int file, err;

        if (relay->nodes[node].listeners[port])
            continue;
        file = socket_open(relay, node, port);
        err = file < 0 ? -errno : port_listen(&relay->nodes[node], port, file);
        if (err)
            return buffer_add_format(why, "cannot listen: %s", uv_strerror(err)), ERR_CONNECT;
    }
    return 0;
}

static void on_ended(struct turn *turn)
{
    (void)turn;
}

int relay_open(struct relay *relay, uv_loop_t *loop, uint32_t count, struct buffer *why)
{
    int files[NODES_MAX][SOCKETS];
    int err = 0;

    relay->count = count;
    while (!sockets_open(relay, files)) {
        if (errno != EADDRINUSE || ++relay->place == PLACES)
            return buffer_add_format(why, "cannot listen: %s", strerror(errno)), ERR_CONNECT;
    }
    TAILQ_INIT(&relay->talks);
    turn_init(&relay->turn, loop, on_ended);
    for (uint32_t i = 0; i < count && !err; i++) {
        relay->nodes[i].relay = relay;
        err = node_listen(&relay->nodes[i], loop, files[i]);
    }
    if (err)
        return buffer_add_format(why, "cannot listen: %s", uv_strerror(err)), ERR_CONNECT;
    return 0;
}

// ---- weather ------------------------------------------------------------------------------------

static void talks_pass(struct relay *relay)
{
    struct talk *talk, *next;

    for (talk = TAILQ_FIRST(&relay->talks); talk; talk = next) {
        next = TAILQ_NEXT(talk, entry);
        talk_pass(talk);
    }
}

void relay_part(struct relay *relay, const uint32_t sides[NODES_MAX])
{
    for (uint32_t i = 0; i < relay->count; i++)
        relay->nodes[i].side = sides[i];
    talks_pass(relay);
}

bool relay_is_cut(const struct relay *relay)
{
    bool cut = false;

    for (uint32_t i = 1; i < relay->count; i++)
        cut |= is_cut(relay, 0, (int)i);
    return cut;
}

void relay_slow(struct relay *relay, uint32_t node, uint64_t late_ms_now)
{
    relay->nodes[node].late_ms = late_ms_now;
}
