// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/reply.h"

#include "base/err.h"
#include "node/data/resp_reader.h"
#include "node/resp/resp.h"

static void parse(struct resp_reader *reader, struct arena *arena, struct redis_reply *out)
{
    struct slice start = reader->rest;
    struct resp_token token = resp_take(reader);

    *out = (struct redis_reply){.type = TYPE_TEXT, .text = token.text, .number = token.number};
    if (token.is_null) {
        out->type = TYPE_NULL;
    } else if (token.type == '-' || token.type == ':') {
        out->type = token.type == '-' ? TYPE_ERROR : TYPE_NUMBER;
    } else if (resp_is_aggregate(token)) {
        out->type = TYPE_LIST;
        out->count = (uint32_t)token.number;
        out->items = arena_alloc(arena, (out->count + 1) * sizeof *out->items);
        for (uint32_t i = 0; i < out->count; i++)
            parse(reader, arena, &out->items[i]);
    }
    out->raw = slice_of(start.data, start.size - reader->rest.size);
}

int redis_reply_parse(struct slice bytes, struct arena *arena, struct redis_reply *out)
{
    struct resp_reader whole = {.rest = bytes};

    resp_skip(&whole, 1);
    if (!whole.err)
        parse(&(struct resp_reader){.rest = bytes}, arena, out);
    return whole.err;
}

bool redis_text_begins(struct slice text, const char *prefix)
{
    return text.size >= strlen(prefix) && slice_is(slice_of(text.data, strlen(prefix)), prefix);
}

enum redis_outcome redis_reply_outcome(const struct redis_reply *reply, enum redis_error *out_error)
{
    static const char *const refusals[] = {"TRYAGAIN", "CLUSTERDOWN", "NOPERM",
                                           "NOAUTH",   "OOM",         "EXECABORT"};
    static const char nothing[] = "nothing was ";

    *out_error = REDIS_FINE;
    if (reply->type <= TYPE_UNSENT)
        return reply->type == TYPE_LOST ? OUTCOME_UNKNOWN : OUTCOME_REFUSED;
    if (reply->type != TYPE_ERROR)
        return OUTCOME_ANSWERED;
    if (redis_text_begins(reply->text, "WRONGTYPE"))
        *out_error = REDIS_WRONG_TYPE;
    if (redis_text_begins(reply->text, "ERR value is not") ||
        redis_text_begins(reply->text, "ERR hash value is not"))
        *out_error = REDIS_NOT_NUMBER;
    if (*out_error)
        return OUTCOME_ANSWERED;
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++) {
        if (redis_text_begins(reply->text, refusals[i]))
            return OUTCOME_REFUSED;
    }
    return memmem(reply->text.data, reply->text.size, nothing, sizeof nothing - 1)
               ? OUTCOME_REFUSED
               : OUTCOME_UNKNOWN;
}

void redis_command_encode(struct slice words, struct slice payload, struct buffer *out)
{
    struct resp_out to = {.to = out};
    size_t count = 1, start = 0;

    for (size_t i = 0; i < words.size; i++)
        count += words.data[i] == ' ';
    resp_array(to, count);
    for (size_t i = 0; i <= words.size; i++) {
        struct slice word = slice_of(words.data + start, i - start);

        if (i < words.size && words.data[i] != ' ')
            continue;
        resp_text(to, slice_is(word, "$payload") ? payload : word);
        start = i + 1;
    }
}
