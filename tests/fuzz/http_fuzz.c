// SPDX-License-Identifier: Apache-2.0
// Whatever an HTTP client may send: the scanner must say the same of the bytes in one piece and in
// pieces, and what it finds is made into a request for keys, or refused with a sentence.
#include "base/check.h"
#include "base/err.h"
#include "node/http/kv.h"
#include "node/io/auth/signature.h"

enum { BODY_MAX = 1000 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void key_ask(const struct http_request *http)
{
    static struct arena arena;
    struct request request;
    const char *why = NULL;
    unsigned form;

    if (!kv_serves(http->path))
        return;
    if (kv_request(http, &arena, &request, &form, &why))
        check(why && why[0]);
    else
        check(request.bucket.size && (request.key.size || request.method == METHOD_KEYS));
    arena_reset(&arena);
}

// Whatever stands in the headers: the signature is refused with a sentence, or looked at.
static void signature_look(const struct http_request *http)
{
    static const uint8_t key[SIGNATURE_SIZE];
    struct signature signature;
    struct buffer why = {0};

    if (signature_read(http, "dynamodb", &signature, &why)) {
        check(why.size);
    } else {
        (void)signature_is_timely(&signature, UINT64_C(1440938160000), &why);
        check(!signature_holds(&signature, http, key));
    }
    buffer_done(&why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct http_request request;
    struct http_scan whole, pieces;
    size_t found = 0, again = 0;
    int err, first = ERR_AGAIN;

    http_scan_init(&whole, BODY_MAX);
    http_scan_init(&pieces, BODY_MAX);
    for (size_t end = size % 7 + 1; first == ERR_AGAIN && end < size; end += size / 4 + 1)
        first = http_scan_more(&pieces, slice_of(data, end), &request, &again);
    if (first == ERR_AGAIN)
        first = http_scan_more(&pieces, slice_of(data, size), &request, &again);
    err = http_scan_more(&whole, slice_of(data, size), &request, &found);
    check(first == err && found == again && found <= size);
    if (err == 0) {
        check(request.body.size <= BODY_MAX);
        key_ask(&request);
        signature_look(&request);
    } else if (err != ERR_AGAIN) {
        check(whole.status >= 400);
    }
    http_scan_done(&whole);
    http_scan_done(&pieces);
    return 0;
}
