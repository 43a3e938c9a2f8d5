// SPDX-License-Identifier: Apache-2.0
// All records of a key in a bucket of types, one request for each.
#include "base/check.h"
#include "base/err.h"
#include "client/lib/api.h"
#include "client/lib/machine/operation.h"

#include <stdlib.h>

struct records {
    const struct quorate_result *page;
    struct ask like; // what is asked for each
};

static struct ask record_make(const void *data, size_t index)
{
    const struct records *records = data;
    struct ask ask = records->like;

    ask.request.key = slice_of_bytes(records->page->fields[index].name);
    return ask;
}

// Takes up how the records of a page fared, and frees their results.
static void page_end(struct quorate_result **results, size_t count, struct result_box *out)
{
    for (size_t i = 0; i < count; i++) {
        const struct quorate_result *result = results[i];

        if (result->err && (!out->result.err || (result->unknown && !out->result.unknown))) {
            out->result.err = result->err;
            out->result.unknown = result->unknown;
            out->result.message = result_text(out, slice_of_text(result->message));
        }
        out->result.number += !result->err;
        quorate_result_free(results[i]);
    }
}

// False: there is no page, and `out` says why.
static bool page_read(struct quorate_client *client, struct ask ask, struct result_box *out,
                      struct quorate_result **page)
{
    if (ask_wait(client, ask, page) == 0 && (*page)->fallback_only) {
        (*page)->err = ERR_UNAVAILABLE;
        (*page)->message = "no owner of the key answered, so its members or fields are unknown";
        (*page)->field_count = 0;
    }
    if (!(*page)->err)
        return true;
    out->result.err = (*page)->err;
    out->result.message = result_text(out, slice_of_text((*page)->message));
    return false;
}

static void records_ask(struct quorate_client *client, struct ask like, struct result_box *out)
{
    struct quorate_fields_options options = {.timeout_ms = like.request.timeout_ms};
    struct buffer record = {0};
    struct quorate_result *page = NULL, *last = NULL;
    bool more = true;

    like.is_record = true;
    group_encode(like.request.key, (struct slice){0}, &record);
    while (more && !out->result.err) {
        struct quorate_key key = {bytes_of_slice(like.request.bucket),
                                  bytes_of_slice(buffer_slice(&record))};
        struct ask ask = ask_fields(GROUP_TEXT, key, &options);
        struct quorate_result **results;
        struct records records;

        ask.is_record = true;
        more = page_read(client, ask, out, &page) && page->more;
        records = (struct records){page, like};
        results = memory_new((page->field_count + 1) * sizeof *results);
        (void)ask_wait_all(client, (struct ask_series){record_make, &records, page->field_count},
                           results);
        page_end(results, page->field_count, out);
        free(results);
        quorate_result_free(last);
        last = page;
        options.after = page->after;
    }
    quorate_result_free(last);
    buffer_done(&record);
}

// Asks the same of each: its key is that of the request, as applications know it. Blocks.
static int whole_ask(struct quorate_client *client, struct ask like, struct quorate_result **out)
{
    struct result_box *box;

    if (!client->blocking)
        return result_answer(ERR_INVALID, NOT_BLOCKING, out);
    if (!bucket_is_redis(like.request.bucket))
        return result_answer(ERR_INVALID, "sets and hashes are in buckets named $redis.NAME", out);
    box = result_box_new();
    records_ask(client, like, box);
    box->result.unknown |= box->result.err && box->result.number > 0; // partly done
    return result_hand_over(&box->result, out);
}

int quorate_delete_whole(struct quorate_client *client, struct quorate_key key,
                         const struct quorate_put_options *options, struct quorate_result **out)
{
    return whole_ask(client, ask_delete(key, options), out);
}

int quorate_expire_whole(struct quorate_client *client, struct quorate_key key, uint64_t ttl_ms,
                         const struct quorate_expire_options *options, struct quorate_result **out)
{
    return whole_ask(client, ask_expire(key, ttl_ms, options), out);
}
