// SPDX-License-Identifier: Apache-2.0
// Whatever a node may answer, as the client library reads it. The first byte says to which method.
#include "base/check.h"
#include "node/wire/client.h"
#include "node/wire/rpc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

// What the short ways read of replies to get and put is what the long one reads. That one takes a
// frame whose array has a longer head.
static void read_the_long_way(struct slice frame, enum method method, struct slice encoded)
{
    static const uint8_t long_head[] = {0xdc, 0, 4};
    static struct wire_decoder decoder;
    struct buffer longer = {0};
    struct buffer again = {0};
    struct reply reply;

    if (frame.data[0] != 0x94)
        return;
    buffer_add(&longer, long_head, sizeof long_head);
    buffer_add(&longer, frame.data + 1, frame.size - 1);
    check(reply_decode(buffer_slice(&longer), method, &decoder, &reply) == 0);
    reply_encode(7, &reply, &again);
    check(slice_equal(buffer_slice(&again), encoded));
    buffer_done(&longer);
    buffer_done(&again);
}

// The library reads a common reply without the scanner, which must find the same frame.
static void delimit_both_ways(struct slice bytes)
{
    struct common_reply common;
    size_t size = reply_read_common(bytes, &common);
    enum rpc_type type;
    uint32_t id;

    if (!size)
        return;
    check(size <= bytes.size && rpc_is_frame(slice_of(bytes.data, size), REPLY_VALUES_MAX));
    check(rpc_peek(bytes, &type, &id) == 0 && type == RPC_RESPONSE && id == common.id);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct wire_decoder decoder;
    static struct wire_decoder other;
    enum method method;
    struct rpc_scan scan;
    struct reply reply;
    struct reply back;
    struct buffer once = {0};
    struct buffer twice = {0};
    size_t frame;

    if (size == 0)
        return 0;
    delimit_both_ways(slice_of(data + 1, size - 1));
    method = (enum method)(data[0] % METHOD_COUNT);
    rpc_scan_init(&scan, REPLY_FRAME_MAX, REPLY_VALUES_MAX);
    if (rpc_scan_more(&scan, slice_of(data + 1, size - 1), &frame) ||
        reply_decode(slice_of(data + 1, frame), method, &decoder, &reply))
        return 0;
    reply_encode(7, &reply, &once);
    read_the_long_way(slice_of(data + 1, frame), method, buffer_slice(&once));
    check(reply_decode(buffer_slice(&once), method, &other, &back) == 0);
    check(back.err == reply.err &&
          reply_kv(&back)->version_count == reply_kv(&reply)->version_count);
    reply_encode(7, &back, &twice);
    check(slice_equal(buffer_slice(&once), buffer_slice(&twice)));
    buffer_done(&once);
    buffer_done(&twice);
    return 0;
}
