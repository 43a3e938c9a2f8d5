// SPDX-License-Identifier: Apache-2.0
// The change feed over HTTP: event IDs, and what users' bytes become in a stream.
#include "base/text.h"
#include "node/http/watch.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { CURSOR_SIZE = 1 << 20 };

// Sends a cursor that consists of one repeated byte.
static void cursor_send(struct watch_ids *ids, uint8_t byte, char out_id[TEXT_ID_SIZE + 1])
{
    static uint8_t cursor[CURSOR_SIZE];
    struct buffer stream = {0};

    memset(cursor, byte, sizeof cursor);
    watch_add_cursor(ids, slice_of(cursor, sizeof cursor), &stream);
    assert_memory_equal(stream.data, "id: ", 4);
    memcpy(out_id, stream.data + 4, TEXT_ID_SIZE);
    out_id[TEXT_ID_SIZE] = 0;
    buffer_done(&stream);
}

// The first byte of the cursor that the request continues from, or the status of its refusal.
static int resume(const struct watch_ids *ids, const char *id, const char *body)
{
    struct http_request http = {.method = body ? HTTP_POST : HTTP_GET,
                                .path = slice_of_text("/watch/b"),
                                .body = slice_of_text(body ? body : "")};
    struct arena arena = {0};
    struct request request;
    const char *why;
    int result;

    http.headers[HEADER_LAST_EVENT_ID] = slice_of_text(id);
    result = watch_request(&http, ids, &arena, &request, &why);
    result = result ? result : request.feed.cursor.data[0];
    arena_done(&arena);
    return result;
}

static void the_oldest_ids_are_forgotten(void **state)
{
    char first[TEXT_ID_SIZE + 1], repeated[TEXT_ID_SIZE + 1], last[TEXT_ID_SIZE + 1];
    static struct watch_ids ids;

    (void)state;
    cursor_send(&ids, 1, first);
    assert_int_equal(resume(&ids, first, NULL), 1);
    for (uint8_t byte = 3; byte < 24; byte++) {
        if (byte % 10 == 3)
            cursor_send(&ids, 2, repeated);
        cursor_send(&ids, byte, last);
        assert_int_equal(resume(&ids, repeated, NULL), 2);
    }
    assert_int_equal(resume(&ids, last, "Bw"), 23);
    assert_int_equal(resume(&ids, first, "Bw"), 7);
    assert_int_equal(resume(&ids, first, NULL), HTTP_STATUS_GONE);
    assert_int_equal(resume(&ids, "no id", NULL), HTTP_STATUS_GONE);
}

static void a_key_cannot_forge_an_event(void **state)
{
    struct feed_event event = {.kind = FEED_DELETE,
                               .bucket = slice_of_text("\xff"),
                               .key = slice_of_text("a\r\n\nid: 1"),
                               .hash = 7};
    struct buffer stream = {0};

    (void)state;
    watch_add_events(&(struct feed_page){.events = &event, .count = 1}, &stream);
    buffer_add_u8(&stream, 0);
    assert_string_equal(stream.data,
                        "data: {\"event\":\"delete\",\"bucket\":\"/w==\",\"bucket_encoding\":"
                        "\"base64\",\"key\":\"a\\r\\n\\nid: 1\",\"hash\":7}\n\n");
    buffer_done(&stream);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_oldest_ids_are_forgotten),
                                       cmocka_unit_test(a_key_cannot_forge_an_event)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
