// SPDX-License-Identifier: Apache-2.0
// Neither a copy nor a peer's input may confuse the members of the unions in message.h.
#include "base/pack.h"
#include "node/core/runtime/reply.h"
#include "node/wire/client.h"
#include "node/wire/envelope.h"
#include "node/wire/peer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

// Every option that holds bytes, with every method that accepts it.
static void a_copy_outlives_its_frame(void **state)
{
    static const char *const options[] = {"context", "bucket", "after",   "from",  "to",
                                          "prefix",  "behind", "cursor",  "steps", "user",
                                          "secret",  "id",     "regions", NULL};
    static const uint32_t counts[] = {
        [ARGS_BUCKET] = 1, [ARGS_KEY] = 2, [ARGS_VALUE] = 3, [ARGS_SHARD] = 1, [ARGS_LOGIN] = 2};
    struct buffer frame = {0}, before = {0}, after = {0};
    struct wire_decoder decoder = {0};
    int accepted = 0;

    (void)state;
    for (size_t i = 0; i < METHOD_COUNT * (sizeof options / sizeof *options); i++) {
        const struct method_row *method = &method_rows[i % METHOD_COUNT];
        const char *option = options[i / METHOD_COUNT];
        struct wire_request read;
        struct request copy;
        uint8_t memory[32];

        frame.size = before.size = after.size = 0;
        envelope_begin_request(1, method->name, &frame);
        pack_array(&frame, counts[method->args] + 1);
        for (uint32_t arg = 0; arg < counts[method->args]; arg++)
            buffer_add_slice(&frame, slice_of_text(method->args == ARGS_SHARD ? "\1" : "\xa1x"));
        pack_map(&frame, option != NULL);
        if (option) {
            pack_text(&frame, option);
            buffer_add_slice(&frame, slice_of_text("\xc4\1y"));
        }
        assert_int_equal(request_decode(buffer_slice(&frame), &decoder, &read), 0);
        if (read.refused)
            continue;
        accepted += 1;
        assert_int_equal(request_bytes(&read.request),
                         counts[method->args] - (method->args == ARGS_SHARD) + (option != NULL));
        request_encode(1, &read.request, &before);
        copy = request_copy(&read.request, memory);
        memset(frame.data, 0, frame.size);
        request_encode(1, &copy, &after);
        assert_true(slice_equal(buffer_slice(&before), buffer_slice(&after)));
    }
    assert_true(accepted >= METHOD_COUNT + 20);
    wire_decoder_done(&decoder);
    buffer_done(&frame);
    buffer_done(&before);
    buffer_done(&after);
}

static void the_prefix_of_an_add_fits_no_other_method(void **state)
{
    const struct request add = {.method = METHOD_ADD,
                                .lock.mode = LOCK_EXCLUSIVE,
                                .write = {.value = slice_of_text("12"), .follows_read = true}};
    struct wire_decoder decoder = {0};
    struct buffer frame = {0};
    size_t prefix_end;

    (void)state;
    request_encode(0, &add, &frame);
    prefix_end = -frame.size;
    frame.size = 0;
    peer_message_encode(&(struct message){.kind = MESSAGE_FORWARD, .request = &add}, &frame);
    prefix_end += frame.size;
    for (enum method method = 0; method < METHOD_COUNT; method++) {
        struct request request;
        struct message read;

        request_init(&request, method);
        frame.size = prefix_end;
        request_encode(0, &request, &frame);
        peer_message_seal(&frame, 0);
        assert_int_equal(peer_message_decode(buffer_slice(&frame), &decoder, &read),
                         method == METHOD_ADD ? 0 : ERR_PROTOCOL);
    }
    wire_decoder_done(&decoder);
    buffer_done(&frame);
}

static void a_reply_to_another_method_is_not_relayed(void **state)
{
    const struct reply got = {.method = METHOD_GET, .kv.found = true};
    static struct node node;

    (void)state;
    assert_true(reply_relayed(&node, METHOD_GET, &got)->kv.found);
    assert_int_equal(reply_relayed(&node, METHOD_STATUS, &got)->err, ERR_PROTOCOL);
    assert_null(reply_relayed(&node, METHOD_STATUS, &got)->status);
    arena_done(&node.arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_outlives_its_frame),
        cmocka_unit_test(the_prefix_of_an_add_fits_no_other_method),
        cmocka_unit_test(a_reply_to_another_method_is_not_relayed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
