// SPDX-License-Identifier: Apache-2.0
// RESP, the protocol of redis and its kin: GET; SET, with WAIT behind it when a write must be on
// replicas too. Both count as one operation, whose answer is complete with the second reply.
// With WAITAOF, the operations of a pipeline are complete when the WAITAOF after it is answered.
#include "client/bench/speaker.h"

#include "base/err.h"
#include "node/data/resp_reader.h"

// Decimal digits into the end of `out`; returns where they begin.
static char *digits(char out[24], size_t number)
{
    char *at = out + 24;

    do {
        *--at = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    return at;
}

static void add_bulk(struct buffer *out, struct slice bytes)
{
    char memory[24];
    const char *size = digits(memory, bytes.size);

    buffer_add_u8(out, '$');
    buffer_add(out, size, (size_t)(memory + sizeof memory - size));
    buffer_add(out, "\r\n", 2);
    buffer_add_slice(out, bytes);
    buffer_add(out, "\r\n", 2);
}

static void add_number(struct buffer *out, uint32_t number)
{
    char memory[24];
    const char *text = digits(memory, number);

    add_bulk(out, slice_of(text, (size_t)(memory + sizeof memory - text)));
}

static void redis_login(const struct login *login, struct buffer *out)
{
    buffer_add(out, "*3\r\n$4\r\nAUTH\r\n", 14);
    add_bulk(out, login->user);
    add_bulk(out, login->password);
}

static void add_wait(struct buffer *out, const struct phrases *phrases)
{
    buffer_add(out, "*3\r\n$4\r\nWAIT\r\n", 14);
    add_number(out, phrases->wait);
    add_number(out, phrases->wait_ms);
}

static bool waits_for_each(const struct phrases *phrases)
{
    return phrases->wait > 0 && !phrases->wait_aof;
}

static void redis_ask(struct speech *speech, const struct ask *ask, struct buffer *out)
{
    if (!ask->write) {
        buffer_add(out, "*2\r\n$3\r\nGET\r\n", 13);
        add_bulk(out, ask->name);
        return;
    }
    buffer_add(out, "*3\r\n$3\r\nSET\r\n", 13);
    add_bulk(out, ask->name);
    add_bulk(out, ask->value);
    if (waits_for_each(speech->phrases))
        add_wait(out, speech->phrases);
}

static void redis_end_batch(struct speech *speech, uint32_t count, struct buffer *out)
{
    if (!speech->phrases->wait_aof)
        return;
    if (speech->phrases->wait_first)
        add_wait(out, speech->phrases);
    buffer_add_slice(out, slice_of_text("*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n"));
    add_number(out, speech->phrases->wait);
    add_number(out, speech->phrases->wait_ms);
    speech->pipelines.due += count + speech->phrases->wait_first + 1;
}

// Redis's own words that stand for something else than a wrong request.
static const struct {
    const char *word;
    int err;
} meanings[] = {
    {"OOM", ERR_OVERLOADED},      {"TRYAGAIN", ERR_OVERLOADED},
    {"READONLY", ERR_READ_ONLY},  {"CLUSTERDOWN", ERR_UNAVAILABLE},
    {"LOADING", ERR_NOT_SERVING}, {"ERR TIMEOUT", ERR_TIMEOUT},
    {"WRONGPASS", ERR_DENIED},    {"NOAUTH", ERR_DENIED},
    {"NOPERM", ERR_DENIED},       {NULL, ERR_INVALID},
};

static int meaning_of(struct slice line)
{
    size_t at = 0;

    while (meanings[at].word &&
           (line.size < strlen(meanings[at].word) ||
            memcmp(line.data, meanings[at].word, strlen(meanings[at].word)) != 0))
        at++;
    return meanings[at].err;
}

// What a reply says of the operation.
static int part_err(const struct speech *speech, const struct resp_token *part, bool is_wait)
{
    if (part->type == '-')
        return meaning_of(part->text);
    if (is_wait && part->type == ':' && part->number < speech->phrases->wait)
        return ERR_TIMEOUT; // written, and on fewer replicas than asked for
    return 0;
}

// Looks ahead to the reply to WAITAOF, which is the only array.
static int pipeline_await(struct speech *speech, struct resp_reader reader)
{
    struct pipelines *pipelines = &speech->pipelines;
    uint32_t count = 0, waits = speech->phrases->wait_first;
    int64_t local, replicas;

    while (resp_take(&reader).type != '*' && !reader.err) {
        if (++count == pipelines->due)
            return ERR_PROTOCOL; // the server has refused WAITAOF
    }
    local = resp_take(&reader).number;
    replicas = resp_take(&reader).number;
    if (reader.err || count <= waits)
        return reader.err ? reader.err : ERR_PROTOCOL;
    pipelines->due -= count + 1;
    pipelines->ready = count - waits;
    pipelines->err = local < 1 || replicas < speech->phrases->wait ? ERR_TIMEOUT : 0;
    return 0;
}

// The last reply of a pipeline also consumes the replies to WAIT and WAITAOF.
static void pipeline_advance(struct speech *speech, struct resp_reader *reader)
{
    enum { WAITAOF_TOKENS = 3 };

    if (--speech->pipelines.ready)
        return;
    for (int i = 0; i < speech->phrases->wait_first + WAITAOF_TOKENS; i++)
        (void)resp_take(reader);
}

static int redis_next(struct speech *speech, struct slice bytes, bool write, struct answer *out)
{
    uint32_t wanted = write && waits_for_each(speech->phrases) ? 2 : 1;
    struct resp_reader reader = {.rest = bytes};
    struct resp_token part = {0};
    struct pipelines *pipelines = &speech->pipelines;
    int err = pipelines->due && !pipelines->ready ? pipeline_await(speech, reader) : 0;

    if (err)
        return err;
    // Replies before the last are read again when the last comes later: they are short.
    out->err = 0;
    out->text = slice_of(NULL, 0);
    for (uint32_t i = 0; i < wanted; i++) {
        part = resp_take(&reader);
        if (reader.err)
            return reader.err;
        err = part_err(speech, &part, i > 0);
        if (err && !out->err) {
            out->err = err;
            out->text = part.type == '-' ? part.text : slice_of(NULL, 0);
        }
    }
    if (write && !out->err)
        out->err = pipelines->err;
    if (pipelines->ready)
        pipeline_advance(speech, &reader);
    out->size = bytes.size - reader.rest.size;
    out->frame = slice_of(bytes.data, out->size);
    out->found = part.type == '$' && !part.is_null;
    out->values[0] = part.text;
    out->value_count = out->found ? 1 : 0;
    return 0;
}

static int redis_read(struct speech *speech, struct answer *answer)
{
    (void)speech;
    answer->has_more = false;
    answer->token = slice_of(NULL, 0);
    return 0;
}

const struct speaker speaker_redis = {.name = "redis",
                                      .in_order = true,
                                      .login = redis_login,
                                      .ask = redis_ask,
                                      .end_batch = redis_end_batch,
                                      .next = redis_next,
                                      .read = redis_read};
