// SPDX-License-Identifier: Apache-2.0
#include "node/data/resp_reader.h"

#include "base/err.h"
#include "node/data/typed.h"

enum { LENGTH_MAX = 512 << 20 }; // of a line, a string or an aggregate, as in Redis

static int token_read(struct reader *bytes, struct resp_token *token)
{
    const uint8_t *end = reader_left(bytes) ? memchr(bytes->at, '\n', reader_left(bytes)) : NULL;

    if (!end)
        return reader_left(bytes) > LENGTH_MAX ? ERR_PROTOCOL : ERR_AGAIN;
    if (end - bytes->at < 2 || end[-1] != '\r')
        return ERR_PROTOCOL;
    token->type = (char)reader_u8(bytes);
    token->text = slice_of(bytes->at, (size_t)(end - 1 - bytes->at));
    token->is_null = token->type == '_';
    bytes->at = end + 1;
    if (token->type == '+' || token->type == '-' || token->type == ',' || token->is_null)
        return 0;
    if (!typed_integer(token->text, &token->number))
        return ERR_PROTOCOL;
    if (token->type == ':')
        return 0;
    if ((token->type != '$' && !resp_is_aggregate(*token)) || token->number > LENGTH_MAX)
        return ERR_PROTOCOL;
    if (token->number < 0)
        *token = (struct resp_token){.type = token->type, .is_null = true};
    token->number *= token->type == '%' ? 2 : 1;
    if (token->type != '$' || token->is_null)
        return 0;
    token->text = reader_slice(bytes, (uint64_t)token->number);
    if (slice_is(reader_slice(bytes, 2), "\r\n"))
        return 0;
    return bytes->failed ? ERR_AGAIN : ERR_PROTOCOL;
}

struct resp_token resp_take(struct resp_reader *reader)
{
    struct reader bytes = reader_of(reader->rest);
    struct resp_token token = {0};

    if (!reader->err)
        reader->err = token_read(&bytes, &token);
    if (reader->err)
        return (struct resp_token){0};
    reader->rest = slice_of(bytes.at, reader_left(&bytes));
    return token;
}

void resp_skip(struct resp_reader *reader, int64_t count)
{
    for (; count > 0 && !reader->err; count--) {
        struct resp_token token = resp_take(reader);

        count += resp_is_aggregate(token) ? token.number : 0;
    }
}
