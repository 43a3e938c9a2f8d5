// SPDX-License-Identifier: Apache-2.0
// A message among nodes:
//
//      93 02 | name | 92 | cf sum (8) | c6 size (4) | body
//
// The numbers before the body are written at fixed width, so that the body is written once, in its
// place, and they are filled in after it. The body is kind (u8: the name again, so that the sum
// covers it), op (varint), err (u8: its number without the sign), then what the kind has:
//
//      apply                       role, bucket, key, delta
//      read                        role, bucket, key
//      applied                     nothing, or more of them, to the end (acks.h): each the op's
//                                  distance from the one before (varint, zigzag), err (u8)
//      object                      object; then ballot, with PRECONDITION: of a newer term
//      forward                     a prefix (forward.h), a client's request frame, to the end
//      forwarded                   method (u8), its response frame, to the end
//      topology, prepare, commit   ballot (varint), record, to the end
//      accept, promised            the same
//      lead, decide, led           the same, of node/data/term.h
//      confirm, confirmed          the same, of node/data/confirm.h
//      promise                     ballot, epoch (varint), digest (u64)
//      prepared, decided           ballot
//      properties                  bucket
//      name                        tree key (16 bytes)
//      named                       tree key, then bucket, key; with NOT_FOUND a clock; else nothing
//      offer                       offers
//      sync, fill                  need
//      range                       role, bucket, key, count (varint), u8 flags, with 1 a tree key,
//                                  with 2 a question of node/data/span_question.h
//      synced, filled, ranged      page, unless err says why there is none
//      clock                       milliseconds since 1970 (varint)
//      access                      digest (u64), list of users or nothing, to the end
//
// where bucket is u8 size and bytes, and key is varint size and bytes. role.h lays out the role,
// and node/data/repair.h offers, need and page.
#include "node/wire/peer.h"

#include "base/check.h"
#include "base/err.h"
#include "base/pack.h"
#include "node/data/hash.h"
#include "node/data/span_question.h"
#include "node/data/tally.h"
#include "node/wire/envelope.h"
#include "node/wire/forward.h"
#include "node/wire/role.h"
#include "node/wire/rpc.h"
#include "node/wire/shape.h"
#include "node/wire/value.h"

// ---- writing messages ---------------------------------------------------------------------------

static void write_bucket(struct slice bucket, struct buffer *out)
{
    check(bucket.size <= BUCKET_SIZE_MAX);
    buffer_add_u8(out, (uint8_t)bucket.size);
    buffer_add_slice(out, bucket);
}

static void write_key(const struct message *message, struct buffer *out)
{
    write_bucket(message->bucket, out);
    buffer_add_varint(out, message->key.size);
    buffer_add_slice(out, message->key);
}

enum { RANGE_AFTER = 1, RANGE_ORDERED = 2 };

static void write_range(const struct message *message, struct buffer *out)
{
    buffer_add_varint(out, message->items_max);
    buffer_add_u8(out, (message->record.size ? RANGE_AFTER : 0) |
                           (message->encoded.size ? RANGE_ORDERED : 0));
    buffer_add_slice(out, message->record);
    buffer_add_slice(out, message->encoded);
}

static void write_named(const struct message *message, struct buffer *out)
{
    check(message->record.size == TREE_KEY_SIZE);
    buffer_add_slice(out, message->record);
    if (message->kind == MESSAGE_NAMED && !message->err)
        write_key(message, out);
    if (message->kind == MESSAGE_NAMED && message->err == ERR_NOT_FOUND)
        clock_encode(&message->object.rest, out);
}

// Of the cluster's record. False: it is none of these.
static bool write_record(const struct message *message, struct buffer *out)
{
    switch (message->kind) {
    case MESSAGE_TOPOLOGY:
    case MESSAGE_PREPARE:
    case MESSAGE_COMMIT:
    case MESSAGE_ACCEPT:
    case MESSAGE_LEAD:
    case MESSAGE_DECIDE:
    case MESSAGE_CONFIRM:
    case MESSAGE_CONFIRMED:
    case MESSAGE_FEED:
        buffer_add_varint(out, message->ballot);
        buffer_add_slice(out, message->record);
        return true;
    case MESSAGE_PROMISED: // these wait for the log as they were encoded
    case MESSAGE_LED:
    case MESSAGE_FED:
        buffer_add_varint(out, message->ballot);
        buffer_add_slice(out, message->encoded);
        return true;
    case MESSAGE_PREPARED:
    case MESSAGE_DECIDED:
        buffer_add_varint(out, message->ballot);
        return true;
    case MESSAGE_PROMISE:
        buffer_add_varint(out, message->ballot);
        buffer_add_varint(out, message->epoch);
        buffer_add_u64(out, message->digest);
        return true;
    default:
        return false;
    }
}

static void write_body(const struct message *message, struct buffer *out)
{
    if (write_record(message, out))
        return;
    switch (message->kind) {
    case MESSAGE_APPLY:
    case MESSAGE_READ:
    case MESSAGE_RANGE:
    case MESSAGE_TALLY:
        role_encode(message, out);
        write_key(message, out);
        if (message->kind == MESSAGE_APPLY)
            delta_encode(&message->delta, out);
        else if (message->kind == MESSAGE_RANGE)
            write_range(message, out);
        break;
    case MESSAGE_OBJECT:
        object_encode(&message->object, out);
        if (message->err == ERR_PRECONDITION)
            buffer_add_varint(out, message->ballot);
        break;
    case MESSAGE_FORWARD:
        forward_encode(message->request, out);
        break;
    case MESSAGE_FORWARDED:
        buffer_add_u8(out, (uint8_t)message->reply->method);
        reply_encode(0, message->reply, out);
        break;
    case MESSAGE_PROPERTIES:
        write_bucket(message->bucket, out);
        break;
    case MESSAGE_NAME:
    case MESSAGE_NAMED:
        write_named(message, out);
        break;
    case MESSAGE_OFFER:
        offers_encode(message->offers, out);
        break;
    case MESSAGE_SYNC:
        need_encode_sync(message->need, out);
        break;
    case MESSAGE_FILL:
        need_encode_fill(message->need, out);
        break;
    case MESSAGE_SYNCED:
    case MESSAGE_FILLED:
    case MESSAGE_RANGED:
    case MESSAGE_TALLIED:
        if (!message->err)
            buffer_add_slice(out, message->encoded);
        break;
    case MESSAGE_CLOCK:
        buffer_add_varint(out, message->clock_ms);
        break;
    case MESSAGE_ACCESS:
        buffer_add_u64(out, message->digest);
        buffer_add_slice(out, message->record);
        break;
    default:
        break;
    }
}

// Places behind the name, and the bytes in front of it.
enum { HEAD_SUM = 2, HEAD_BODY = 11, HEAD_SIZE = 15, HEAD_NAME = 3, WORD_MAX = 31 };

void peer_message_encode(const struct message *message, struct buffer *out)
{
    static const uint8_t head[HEAD_SIZE] = {0x92, 0xcf, [10] = 0xc6};
    struct slice name = message_word(message->kind);
    size_t at = out->size;

    check(name.size <= WORD_MAX);
    buffer_add_u8(out, 0x93);
    buffer_add_u8(out, RPC_NOTIFICATION);
    buffer_add_u8(out, (uint8_t)(0xa0 | name.size));
    buffer_add_slice(out, name);
    buffer_add(out, head, sizeof head);
    buffer_add_u8(out, (uint8_t)message->kind);
    buffer_add_varint(out, message->op);
    buffer_add_u8(out, (uint8_t)-message->err);
    write_body(message, out);
    peer_message_seal(out, at);
}

void peer_message_seal(struct buffer *out, size_t at)
{
    uint8_t *head = out->data + at + HEAD_NAME + (out->data[at + 2] & WORD_MAX);
    struct slice body =
        slice_of(head + HEAD_SIZE, (size_t)(out->data + out->size - head) - HEAD_SIZE);

    check(body.size <= UINT32_MAX);
    bytes_put_u64_big(head + HEAD_SUM, hash_64(body));
    bytes_put_u32_big(head + HEAD_BODY, (uint32_t)body.size);
}

// ---- reading messages ---------------------------------------------------------------------------

int peer_err_read(struct reader *reader)
{
    int err = -(int)reader_u8(reader);

    return err == 0 || err_known(err) ? err : ERR_INTERNAL;
}

static struct slice read_bucket(struct reader *reader)
{
    struct slice bucket = reader_slice(reader, reader_u8(reader));

    if (bucket.size == 0)
        reader->failed = true;
    return bucket;
}

static void read_key(struct reader *reader, struct message *out)
{
    out->bucket = read_bucket(reader);
    out->key = reader_slice(reader, reader_varint(reader));
    if ((out->key.size == 0 && out->kind != MESSAGE_RANGE) || out->key.size > KEY_SIZE_MAX)
        reader->failed = true;
}

static struct slice read_rest(struct reader *reader)
{
    return reader_slice(reader, reader_left(reader));
}

// A frame within the body has been scanned by nobody yet.
static int read_forwarded(struct reader *reader, struct wire_decoder *decoder, struct message *out)
{
    uint8_t method = reader_u8(reader);
    struct slice frame = read_rest(reader);
    struct reply *reply = arena_alloc(&decoder->arena, sizeof *reply);

    if (method >= METHOD_COUNT || !rpc_is_frame(frame, REPLY_VALUES_MAX))
        return ERR_PROTOCOL;
    out->reply = reply;
    return reply_decode_more(frame, (enum method)method, decoder, reply);
}

static int read_offers(struct reader *reader, struct arena *arena, struct message *out)
{
    struct offers *offers = arena_alloc(arena, sizeof *offers);

    out->offers = offers;
    return offers_decode(reader, arena, offers);
}

static int read_need(struct reader *reader, struct arena *arena, struct message *out)
{
    struct need *need = arena_alloc(arena, sizeof *need);

    out->need = need;
    return out->kind == MESSAGE_SYNC ? need_decode_sync(reader, arena, need)
                                     : need_decode_fill(reader, arena, need);
}

static int read_page(struct reader *reader, struct arena *arena, struct message *out)
{
    const uint8_t *begin = reader->at;
    struct page *page = arena_alloc(arena, sizeof *page);
    int err = out->err ? 0 : page_decode(reader, arena, page);

    if (out->err)
        return 0;
    out->page = page;
    out->encoded = slice_of(begin, (size_t)(reader->at - begin));
    return err;
}

static int read_tallied(struct reader *reader, struct arena *arena, struct message *out)
{
    const uint8_t *begin = reader->at;
    struct tallied tallied;
    int err = out->err ? 0 : tallied_decode(reader, arena, &tallied);

    out->encoded = slice_of(begin, (size_t)(reader->at - begin));
    return err;
}

// Those behind the first stay as they are, for acks_next.
static int read_applied(struct reader *reader, struct message *out)
{
    const uint8_t *begin = reader->at;

    while (reader_left(reader) && !reader->failed) {
        (void)reader_varint(reader);
        (void)reader_u8(reader);
    }
    out->encoded = slice_of(begin, (size_t)(reader->at - begin));
    return 0;
}

static int read_object(struct reader *reader, struct arena *arena, struct message *out)
{
    const uint8_t *begin = reader->at;
    int err = object_decode(reader, arena, &out->object);

    out->encoded = slice_of(begin, (size_t)(reader->at - begin));
    if (!err && out->err == ERR_PRECONDITION)
        out->ballot = reader_varint(reader);
    return err;
}

static int read_range(struct reader *reader, struct arena *arena, struct message *out)
{
    uint64_t items_max = reader_varint(reader);
    uint8_t flags = reader_u8(reader);
    struct span_question question;

    if (items_max < 1 || items_max > SCAN_ITEMS_MAX || flags > (RANGE_AFTER | RANGE_ORDERED))
        return ERR_PROTOCOL;
    out->items_max = (uint32_t)items_max;
    out->record = reader_slice(reader, flags & RANGE_AFTER ? TREE_KEY_SIZE : 0);
    out->encoded = slice_of(reader->at, reader_left(reader));
    return flags & RANGE_ORDERED ? span_question_decode(reader, arena, &question) : 0;
}

static int read_of_key(struct reader *reader, struct arena *arena, struct message *out)
{
    role_decode(reader, arena, out);
    read_key(reader, out);
    if (out->kind == MESSAGE_APPLY)
        return delta_decode(reader, arena, &out->delta);
    return out->kind == MESSAGE_RANGE ? read_range(reader, arena, out) : 0;
}

static int read_named(struct reader *reader, struct arena *arena, struct message *out)
{
    out->record = reader_slice(reader, TREE_KEY_SIZE);
    if (out->kind == MESSAGE_NAMED && out->err == ERR_NOT_FOUND) {
        out->object.rest = clock_in(arena);
        return clock_decode(reader, &out->object.rest);
    }
    if (out->kind == MESSAGE_NAMED && !out->err)
        read_key(reader, out);
    return 0;
}

static void read_promise(struct reader *reader, struct message *out)
{
    out->ballot = reader_varint(reader);
    out->epoch = reader_varint(reader);
    out->digest = reader_u64(reader);
}

static bool read_record(struct reader *reader, struct message *out)
{
    switch (out->kind) {
    case MESSAGE_TOPOLOGY:
    case MESSAGE_PREPARE:
    case MESSAGE_COMMIT:
    case MESSAGE_ACCEPT:
    case MESSAGE_PROMISED:
    case MESSAGE_LEAD:
    case MESSAGE_LED:
    case MESSAGE_DECIDE:
    case MESSAGE_CONFIRM:
    case MESSAGE_CONFIRMED:
    case MESSAGE_FEED:
    case MESSAGE_FED:
        out->ballot = reader_varint(reader);
        out->record = out->encoded = read_rest(reader);
        return true;
    case MESSAGE_PREPARED:
    case MESSAGE_DECIDED:
        out->ballot = reader_varint(reader);
        return true;
    case MESSAGE_PROMISE:
        read_promise(reader, out);
        return true;
    default:
        return false;
    }
}

static int read_body(struct reader *reader, struct wire_decoder *decoder, struct message *out)
{
    if (read_record(reader, out))
        return 0;
    switch (out->kind) {
    case MESSAGE_APPLY:
    case MESSAGE_READ:
    case MESSAGE_RANGE:
    case MESSAGE_TALLY:
        return read_of_key(reader, &decoder->arena, out);
    case MESSAGE_APPLIED:
        return read_applied(reader, out);
    case MESSAGE_OBJECT:
        return read_object(reader, &decoder->arena, out);
    case MESSAGE_FORWARD:
        return forward_decode(reader, decoder, &out->request);
    case MESSAGE_FORWARDED:
        return read_forwarded(reader, decoder, out);
    case MESSAGE_PROPERTIES:
        out->bucket = read_bucket(reader);
        return 0;
    case MESSAGE_NAME:
    case MESSAGE_NAMED:
        return read_named(reader, &decoder->arena, out);
    case MESSAGE_OFFER:
        return read_offers(reader, &decoder->arena, out);
    case MESSAGE_SYNC:
    case MESSAGE_FILL:
        return read_need(reader, &decoder->arena, out);
    case MESSAGE_SYNCED:
    case MESSAGE_FILLED:
    case MESSAGE_RANGED:
        return read_page(reader, &decoder->arena, out);
    case MESSAGE_TALLIED:
        return read_tallied(reader, &decoder->arena, out);
    case MESSAGE_CLOCK:
        out->clock_ms = reader_varint(reader);
        return 0;
    case MESSAGE_ACCESS:
        out->digest = reader_u64(reader);
        out->record = read_rest(reader);
        return 0;
    case MESSAGE_ACCESSED:
    case MESSAGE_TOPOLOGY_GET:
    case MESSAGE_COMMITTED:
    case MESSAGE_CLOCK_GET:
    case MESSAGE_ACCEPTED:
    case MESSAGE_CANCEL:
    case MESSAGE_DRAIN:
    case MESSAGE_DRAINED:
    case MESSAGE_RESUME:
        return 0;
    default:
        return ERR_PROTOCOL;
    }
}

// The name of a message is said twice; that of a newer build is not known.
static int read_kind(struct slice name, uint8_t said, enum message_kind *out)
{
    bool known = false;

    *out = (enum message_kind)said;
    if (said < MESSAGE_KIND_COUNT && slice_equal(name, message_word(*out)))
        return 0;
    for (unsigned i = 0; i < MESSAGE_KIND_COUNT && !known; i++)
        known = slice_equal(name, message_word((enum message_kind)i));
    return known ? ERR_DAMAGED : ERR_METHOD;
}

struct head {
    struct slice name;
    uint64_t sum;
    uint32_t body_size;
    size_t size; // of the head
};

// One spelling only, the one that is written above: then nobody has to walk through MessagePack
// values to find where a message ends.
static inline int read_head(struct slice bytes, struct head *out)
{
    const uint8_t *at = bytes.data;
    size_t name;

    if (bytes.size < HEAD_NAME)
        return ERR_AGAIN;
    name = at[2] & WORD_MAX;
    if (at[0] != 0x93 || at[1] != RPC_NOTIFICATION || (at[2] & 0xe0) != 0xa0)
        return ERR_PROTOCOL;
    if (bytes.size < HEAD_NAME + name + HEAD_SIZE)
        return ERR_AGAIN;
    out->name = slice_of(at + HEAD_NAME, name);
    at += HEAD_NAME + name;
    if (at[0] != 0x92 || at[1] != 0xcf || at[HEAD_BODY - 1] != 0xc6)
        return ERR_PROTOCOL;
    out->sum = bytes_u64_big(at + HEAD_SUM);
    out->body_size = bytes_u32_big(at + HEAD_BODY);
    out->size = HEAD_NAME + name + HEAD_SIZE;
    return 0;
}

int peer_message_size(struct slice bytes, size_t *out)
{
    struct head head;
    int err = read_head(bytes, &head);

    if (err)
        return err;
    if (head.body_size > PEER_FRAME_MAX - head.size)
        return ERR_TOO_LARGE;
    if (head.body_size > bytes.size - head.size)
        return ERR_AGAIN;
    *out = head.size + head.body_size;
    return 0;
}

int peer_message_decode(struct slice frame, struct wire_decoder *decoder, struct message *out)
{
    struct reader reader;
    struct slice body;
    struct head head;
    int err;

    wire_decoder_reset(decoder);
    if (read_head(frame, &head) || head.body_size != frame.size - head.size)
        return ERR_PROTOCOL;
    body = slice_of(frame.data + head.size, head.body_size);
    if (hash_64(body) != head.sum)
        return ERR_DAMAGED;
    reader = reader_of(body);
    *out = (struct message){0};
    err = read_kind(head.name, reader_u8(&reader), &out->kind);
    if (err)
        return err;
    out->op = reader_varint(&reader);
    out->err = peer_err_read(&reader);
    err = read_body(&reader, decoder, out);
    return err ? err : reader_finished(&reader) ? 0 : ERR_PROTOCOL;
}

bool peer_message_key(struct slice frame, struct key *out)
{
    struct message message; // only what is read here
    struct reader reader;
    struct head head;

    if (read_head(frame, &head) || head.body_size != frame.size - head.size)
        return false;
    reader = reader_of(slice_of(frame.data + head.size, head.body_size));
    message.kind = (enum message_kind)reader_u8(&reader);
    if (message.kind != MESSAGE_APPLY && message.kind != MESSAGE_READ)
        return false;
    (void)reader_varint(&reader); // op
    (void)reader_u8(&reader);     // error
    role_decode(&reader, NULL, &message);
    read_key(&reader, &message);
    *out = (struct key){.bucket = message.bucket, .key = message.key};
    return !reader.failed;
}
