// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/native/faulty.h"

enum { RESET_ONE_IN = 50, SPLIT_ONE_IN = 8 };

static struct faulty *faulty_of(const struct connection *conn)
{
    return (struct faulty *)conn->sockets;
}

struct slice faulty_pad(struct faulty *faulty, struct buffer *value)
{
    enum { PADDING = 70000, PAD_ONE_IN = 6 };

    if (faulty->is_on && !rng_below(&faulty->sockets.rng, PAD_ONE_IN)) {
        memset(buffer_reserve(value, PADDING), 0, PADDING);
        value->size += PADDING;
    }
    return buffer_slice(value);
}

static void node_replies(void *data, uint64_t tag_and_id, const struct reply *reply)
{
    struct connection *conn = data;
    struct faulty *faulty = faulty_of(conn);
    struct reply sent = *reply;
    struct buffer padded = {0};
    struct version version;

    if (tag_and_id >> 32)
        faulty->put_answered(faulty, tag_and_id >> 32, reply);
    if (reply_kv(reply)->version_count == 1) {
        version = *reply->kv.versions;
        buffer_add_slice(&padded, version.value);
        version.value = faulty_pad(faulty, &padded);
        sent.kv.versions = &version;
    }
    reply_encode((uint32_t)tag_and_id, &sent, &conn->to_client);
    buffer_done(&padded);
    conn->is_reset |= faulty->is_on && !rng_below(&faulty->sockets.rng, RESET_ONE_IN);
    if (!rng_below(&faulty->sockets.rng, SPLIT_ONE_IN))
        sockets_deliver(conn, 1 + rng_below(&faulty->sockets.rng, conn->to_client.size));
    sockets_deliver(conn, 0);
}

static void serve(struct connection *conn, struct wire_request *wire)
{
    struct faulty *faulty = faulty_of(conn);
    struct reader value = reader_of(request_write(&wire->request)->value);
    uint64_t tag = reader_u32(&value);

    if (tag) {
        wire->request.write.value.size = sizeof(uint32_t);
        faulty->put_arrived(faulty, tag);
        if (tag == faulty->stall_tag)
            conn->sockets->stalled = conn;
    }
    (void)frontend_ask_native(
        faulty->frontend, conn->node,
        &(struct frontend_question){
            &wire->request, {.is_node = true}, node_replies, conn, tag << 32 | wire->id},
        &conn->is_declining);
}

static void to_node(struct connection *conn, struct host_call call)
{
    frontend_send(faulty_of(conn)->frontend, conn->node,
                  (struct frontend_call){call.run, call.data, call.number});
}

static void to_client(struct connection *conn, struct host_call call)
{
    frontend_return(faulty_of(conn)->frontend, conn->node,
                    (struct frontend_call){call.run, call.data, call.number});
}

const struct carrier faulty_carrier = {to_node, to_client, serve};
