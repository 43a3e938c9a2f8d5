// SPDX-License-Identifier: Apache-2.0
// Whatever a Redis client may send: the scanner must say the same of the bytes in one piece and in
// pieces, and a session must take all that is complete, and answer it.
#include "base/check.h"
#include "base/err.h"
#include "tests/lib/typed_store.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void scan(struct slice bytes)
{
    struct resp_scan whole = {.bulk_max = 1000, .size_max = 4000}, pieces = whole;
    size_t found = 0, again = 0;
    int err, first = ERR_AGAIN;

    for (size_t end = bytes.size % 7 + 1; first == ERR_AGAIN && end < bytes.size;
         end += bytes.size / 4 + 1)
        first = resp_scan_more(&pieces, slice_of(bytes.data, end), &again);
    if (first == ERR_AGAIN)
        first = resp_scan_more(&pieces, bytes, &again);
    err = resp_scan_more(&whole, bytes, &found);
    check(first == err && found == again && found <= bytes.size);
    check((err == ERR_PROTOCOL) == (whole.why[0] != 0));
}

// The single pass over a small command must agree with the two general ones.
static void parse(struct slice bytes)
{
    struct resp_scan general = {.bulk_max = 1000, .size_max = 4000}, single = general;
    struct resp_args wanted = {0}, found = {0};
    size_t wanted_size = 0, size = 0;
    int err = resp_scan_more(&general, bytes, &wanted_size);

    err = err ? err : resp_args_read(&general, slice_of(bytes.data, wanted_size), &wanted);
    check(resp_args_read(&single, slice_of_text("allocate\n"), &found) == 0);
    check(resp_command_read(&single, bytes, &found, &size) == err && size == wanted_size);
    check(err || found.count == wanted.count);
    for (uint32_t i = 0; !err && i < found.count; i++)
        check(slice_equal(found.items[i], wanted.items[i]));
    resp_args_done(&wanted);
    resp_args_done(&found);
}

static void talk(struct slice bytes)
{
    struct typed_store store;
    size_t size = 1;

    typed_store_init(&store);
    while (size && bytes.size) {
        size = session_take(&store.session, bytes);
        check(size <= bytes.size);
        bytes = slice_of(bytes.data + size, bytes.size - size);
        while (store.session.is_due)
            session_work(&store.session);
    }
    check(session_is_idle(&store.session));
    typed_store_done(&store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    scan(slice_of(data, size));
    parse(slice_of(data, size));
    talk(slice_of(data, size));
    return 0;
}
