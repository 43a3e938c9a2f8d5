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
//      apply_all, diff             role, bucket, key, varint size, payload
//      applied                     nothing, or more of them, to the end (acks.h): each the op's
//                                  distance from the one before (varint, zigzag), err (u8)
//      object                      object; then ballot, with PRECONDITION: of a newer term
//      forward                     prefixes (forward.c), a client's request frame, to the end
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
//                                  with 2 a question of node/data/span_question.h; 16: distinct;
//                                  32: omits
//      synced, filled, ranged      page, unless err says why there is none
//      clock                       milliseconds since 1970 (varint)
//      access                      digest (u64), list of users or nothing, to the end
//
// where bucket is u8 size and bytes, and key is varint size and bytes. node/data/repair.h lays out
// offers, need and page. Expiry registers (node/data/expiry/lifetime.h) may follow the body of
// `object` and `ranged`.
#include "node/wire/peer.h"

#include "base/check.h"
#include "base/err.h"
#include "base/pack.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/hash.h"
#include "node/data/message.h"
#include "node/data/span_question.h"
#include "node/data/tally.h"
#include "node/wire/envelope.h"
#include "node/wire/forward.h"
#include "node/wire/rpc.h"
#include "node/wire/shape.h"
#include "node/wire/value.h"

#include <assert.h>

// ---- roles --------------------------------------------------------------------------------------

// The role in which a replica is asked about a key. It is a u8 of these bits, followed by their
// fields in this order:
//
//      1   as a fallback node
//      2   the generation of the shard (varint, at least 2)
//      4   read: the term of the leader (varint number, not 0; u64 actor)
//      8   apply: the owners to relay it to (u8 count, 1..REPLICAS_MAX - 1; u64 ids)
//      16  apply, not with 8: the coordinator, which gets the answer (u64 id, not 0)
//      32  read: a survey of bucket properties
//      64  read: only the shard clock is wanted
//      128 read, range: it precedes a removal

enum {
    ROLE_GUEST = 1,
    ROLE_GENERATION = 2,
    ROLE_TERM = 4,
    ROLE_RELAY = 8,
    ROLE_RELAYED = 16,
    ROLE_SURVEY = 32,
    ROLE_CLOCK = 64,
    ROLE_REMOVAL = 128
};

static void role_encode(const struct replica_params *role, struct buffer *out)
{
    bool generation = role->generation > 1;
    bool term = role->term.number;
    bool relay = role->relay_count;
    bool relayed = role->coordinator;

    buffer_add_u8(out, (uint8_t)(role->guest * ROLE_GUEST | generation * ROLE_GENERATION |
                                 term * ROLE_TERM | relay * ROLE_RELAY | relayed * ROLE_RELAYED |
                                 role->is_survey * ROLE_SURVEY | role->is_clock_only * ROLE_CLOCK |
                                 role->is_removal * ROLE_REMOVAL));
    if (generation)
        buffer_add_varint(out, role->generation);
    if (term) {
        buffer_add_varint(out, role->term.number);
        buffer_add_u64(out, role->term.life);
    }
    if (relay)
        buffer_add_u8(out, (uint8_t)role->relay_count);
    for (uint32_t i = 0; i < role->relay_count; i++)
        buffer_add_u64(out, role->relay_to[i]);
    if (relayed)
        buffer_add_u64(out, role->coordinator);
}

static void relay_decode(struct reader *reader, struct arena *arena, struct message *out)
{
    uint8_t count = reader_u8(reader);
    uint64_t *ids;

    if (count < 1 || count >= REPLICAS_MAX) {
        reader->failed = true;
        return;
    }
    if (!arena) {
        (void)reader_slice(reader, count * sizeof *ids);
        return;
    }
    ids = arena_alloc(arena, count * sizeof *ids);
    for (uint32_t i = 0; i < count; i++)
        ids[i] = reader_u64(reader);
    out->replica.relay_to = ids;
    out->replica.relay_count = count;
}

// Reads out->kind, and fails the reader if the role does not fit it. Without an arena, the owners
// to relay to are skipped.
static void role_decode(struct reader *reader, struct arena *arena, struct message *out)
{
    uint8_t role = reader_u8(reader);

    out->replica.guest = role & ROLE_GUEST;
    out->replica.is_survey = role & ROLE_SURVEY;
    out->replica.is_clock_only = role & ROLE_CLOCK;
    out->replica.is_removal = role & ROLE_REMOVAL;
    out->replica.generation = role & ROLE_GENERATION ? reader_varint(reader) : 1;
    if (!role)
        return;
    if (role & ROLE_TERM) {
        out->replica.term.number = reader_varint(reader);
        out->replica.term.life = reader_u64(reader);
    }
    if (role & ROLE_RELAY)
        relay_decode(reader, arena, out);
    if (role & ROLE_RELAYED)
        out->replica.coordinator = reader_u64(reader);
    if ((role & ROLE_REMOVAL && out->kind != MESSAGE_READ && out->kind != MESSAGE_RANGE) ||
        (role & ROLE_GENERATION && out->replica.generation < 2) ||
        (role & ROLE_TERM &&
         (!out->replica.term.number || (out->kind != MESSAGE_READ && out->kind != MESSAGE_DIFF))) ||
        (role & (ROLE_RELAY | ROLE_RELAYED) && out->kind != MESSAGE_APPLY &&
         out->kind != MESSAGE_APPLY_ALL) ||
        (role & (ROLE_SURVEY | ROLE_CLOCK) && out->kind != MESSAGE_READ) ||
        (role & ROLE_RELAYED && (role & ROLE_RELAY || !out->replica.coordinator)))
        reader->failed = true;
}

// ---- writing messages ---------------------------------------------------------------------------

static void write_bucket(struct slice bucket, struct buffer *out)
{
    check(bucket.size <= BUCKET_SIZE_MAX);
    buffer_add_u8(out, (uint8_t)bucket.size);
    buffer_add_slice(out, bucket);
}

enum { RANGE_AFTER = 1, RANGE_ORDERED = 2, RANGE_DISTINCT = 16, RANGE_OMITS = 32 };

static void write_replica(const struct message *message, struct buffer *out)
{
    const struct replica_params *replica = &message->replica;

    role_encode(replica, out);
    write_bucket(replica->bucket, out);
    write_sized(replica->key, out);
    if (message->kind == MESSAGE_APPLY)
        delta_encode(&replica->delta, out);
    else if (message->kind == MESSAGE_APPLY_ALL || message->kind == MESSAGE_DIFF)
        write_sized(message->payload, out);
    if (message->kind != MESSAGE_RANGE)
        return;
    buffer_add_varint(out, replica->items_max);
    buffer_add_u8(
        out, (replica->after.size ? RANGE_AFTER : 0) | (message->payload.size ? RANGE_ORDERED : 0) |
                 (replica->distinct ? RANGE_DISTINCT : 0) | (replica->omits ? RANGE_OMITS : 0));
    buffer_add_slice(out, replica->after);
    buffer_add_slice(out, message->payload);
}

static void write_named(const struct message *message, struct buffer *out)
{
    check(message->name.tree_key.size == TREE_KEY_SIZE);
    buffer_add_slice(out, message->name.tree_key);
    if (message->kind == MESSAGE_NAMED && !message->err) {
        write_bucket(message->name.bucket, out);
        write_sized(message->name.key, out);
    }
    if (message->kind == MESSAGE_NAMED && message->err == ERR_NOT_FOUND)
        clock_encode(&message->name.seen, out);
}

static void write_payload(const struct message *message, struct buffer *out)
{
    if (message_has(message, BODY_RELEASE))
        buffer_add_varint(out, message->release);
    else if (message_has(message, BODY_POSITION))
        buffer_add_varint(out, message->position);
    else if (message_has(message, BODY_SHARD) && !message->err)
        buffer_add_varint(out, message->shard);
    else
        buffer_add_varint(out, message->ballot);
    buffer_add_slice(out, message->payload);
}

static void write_body(const struct message *message, struct buffer *out)
{
    switch (message_rows[message->kind].body) {
    case BODY_NONE:
    case BODY_ACKS:
        break;
    case BODY_REPLICA:
        write_replica(message, out);
        break;
    case BODY_BALLOT:
        buffer_add_varint(out, message->ballot);
        break;
    case BODY_PAYLOAD:
    case BODY_RELEASE:
    case BODY_SHARD:
    case BODY_POSITION:
        write_payload(message, out);
        break;
    case BODY_BASE:
        buffer_add_varint(out, message->ballot);
        buffer_add_varint(out, message->base.epoch);
        buffer_add_u64(out, message->base.digest);
        break;
    case BODY_OBJECT:
        if (message->payload.size) // it has an attachment
            buffer_add_slice(out, message->payload);
        else
            object_encode(&message->object, out);
        if (message->err == ERR_PRECONDITION)
            buffer_add_varint(out, message->ballot);
        break;
    case BODY_REQUEST:
        forward_encode(message, out);
        break;
    case BODY_REPLY:
        forwarded_encode(message->reply, out);
        break;
    case BODY_BUCKET:
        write_bucket(message->changed_bucket, out);
        break;
    case BODY_NAME:
        write_named(message, out);
        break;
    case BODY_OFFERS:
        offers_encode(message->offers, out);
        break;
    case BODY_NEED:
        (message->kind == MESSAGE_SYNC ? need_encode_sync : need_encode_fill)(message->need, out);
        break;
    case BODY_PAGE:
    case BODY_TALLY:
        if (!message->err)
            buffer_add_slice(out, message->payload);
        break;
    case BODY_CLOCK:
        buffer_add_varint(out, message->clock_ms);
        break;
    case BODY_ACCESS:
        buffer_add_u64(out, message->access_digest);
        buffer_add_slice(out, message->payload);
        break;
    }
}

// Places behind the name, and the bytes in front of it.
enum { HEAD_SUM = 2, HEAD_BODY = 11, HEAD_SIZE = 15, HEAD_NAME = 3, WORD_MAX = 31 };

// With this flag in the kind, the sender's time follows it.
enum { HAS_TIME = 0x80 };
static_assert((int)MESSAGE_KIND_COUNT <= HAS_TIME, "the flag is not part of any kind");

void peer_message_encode(const struct message *message, struct buffer *out)
{
    static const uint8_t head[HEAD_SIZE] = {0x92, 0xcf, [10] = 0xc6};
    struct slice name = message_rows[message->kind].name;
    size_t start = out->size;
    uint8_t *at = buffer_reserve(out, HEAD_NAME + name.size + HEAD_SIZE + 2 + 2 * VARINT_SIZE_MAX);

    check(name.size <= WORD_MAX);
    *at++ = 0x93;
    *at++ = RPC_NOTIFICATION;
    *at++ = (uint8_t)(0xa0 | name.size);
    memcpy(at, name.data, name.size);
    memcpy(at + name.size, head, sizeof head);
    at += name.size + sizeof head;
    *at++ = (uint8_t)(message->kind | (message->sent_ms ? HAS_TIME : 0));
    if (message->sent_ms)
        at = bytes_put_varint(at, message->sent_ms);
    at = bytes_put_varint(at, message->op);
    *at++ = (uint8_t)-message->err;
    buffer_end_at(out, at);
    write_body(message, out);
    peer_message_seal(out, start);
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

static void read_key(struct reader *reader, enum message_kind kind, struct slice *out_bucket,
                     struct slice *out_key)
{
    *out_bucket = read_bucket(reader);
    *out_key = reader_slice(reader, reader_varint(reader));
    if ((out_key->size == 0 && kind != MESSAGE_RANGE) || out_key->size > KEY_SIZE_MAX)
        reader->failed = true;
}

static struct slice read_rest(struct reader *reader)
{
    return reader_slice(reader, reader_left(reader));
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

static void read_attachments(struct reader *reader, struct arena *arena)
{
    for (struct object object; lifetime_attachment_next(reader, arena, &object);)
        ;
}

static int read_page(struct reader *reader, struct arena *arena, struct message *out)
{
    const uint8_t *begin = reader->at;
    struct page *page = arena_alloc(arena, sizeof *page);
    int err = out->err ? 0 : page_decode(reader, arena, page);

    if (out->err)
        return 0;
    if (!err && out->kind == MESSAGE_RANGED)
        read_attachments(reader, arena);
    out->page = page;
    out->payload = slice_of(begin, (size_t)(reader->at - begin));
    return err;
}

static int read_tallied(struct reader *reader, struct arena *arena, struct message *out)
{
    const uint8_t *begin = reader->at;
    struct tallied tallied;
    int err = out->err ? 0 : tallied_decode(reader, arena, &tallied);

    out->payload = slice_of(begin, (size_t)(reader->at - begin));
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
    out->payload = slice_of(begin, (size_t)(reader->at - begin));
    return 0;
}

static int read_object(struct reader *reader, struct arena *arena, struct message *out)
{
    const uint8_t *begin = reader->at;
    int err = object_decode(reader, arena, &out->object);

    if (!err && !out->err)
        read_attachments(reader, arena);
    out->payload = slice_of(begin, (size_t)(reader->at - begin));
    if (!err && out->err == ERR_PRECONDITION)
        out->ballot = reader_varint(reader);
    return err;
}

static int read_range(struct reader *reader, struct arena *arena, struct message *out)
{
    uint64_t items_max = reader_varint(reader);
    uint8_t flags = reader_u8(reader);
    struct span_question question;

    if (items_max < 1 || items_max > SCAN_ITEMS_MAX ||
        flags & ~(RANGE_AFTER | RANGE_ORDERED | RANGE_DISTINCT | RANGE_OMITS))
        return ERR_PROTOCOL;
    out->replica.items_max = (uint32_t)items_max;
    out->replica.distinct = flags & RANGE_DISTINCT;
    out->replica.omits = flags & RANGE_OMITS;
    out->replica.after = reader_slice(reader, flags & RANGE_AFTER ? TREE_KEY_SIZE : 0);
    out->payload = slice_of(reader->at, reader_left(reader));
    return flags & RANGE_ORDERED ? span_question_decode(reader, arena, &question) : 0;
}

static int read_of_key(struct reader *reader, struct arena *arena, struct message *out)
{
    role_decode(reader, arena, out);
    read_key(reader, out->kind, &out->replica.bucket, &out->replica.key);
    if (out->kind == MESSAGE_APPLY)
        return delta_decode(reader, arena, &out->replica.delta);
    if (out->kind == MESSAGE_APPLY_ALL || out->kind == MESSAGE_DIFF)
        out->payload = reader_slice(reader, reader_varint(reader));
    return out->kind == MESSAGE_RANGE ? read_range(reader, arena, out) : 0;
}

static int read_named(struct reader *reader, struct arena *arena, struct message *out)
{
    out->name.tree_key = reader_slice(reader, TREE_KEY_SIZE);
    if (out->kind == MESSAGE_NAMED && out->err == ERR_NOT_FOUND) {
        out->name.seen = clock_in(arena);
        return clock_decode(reader, &out->name.seen);
    }
    if (out->kind == MESSAGE_NAMED && !out->err)
        read_key(reader, out->kind, &out->name.bucket, &out->name.key);
    return 0;
}

static void read_payload(struct reader *reader, struct message *out)
{
    uint64_t number = reader_varint(reader);

    if (message_has(out, BODY_RELEASE))
        out->release = number;
    else if (message_has(out, BODY_POSITION))
        out->position = number;
    else if (message_has(out, BODY_SHARD) && !out->err)
        out->shard = (uint32_t)number;
    else
        out->ballot = number;
    out->payload = read_rest(reader);
}

static int read_body(struct reader *reader, struct wire_decoder *decoder, struct message *out)
{
    switch (message_rows[out->kind].body) {
    case BODY_NONE:
        break;
    case BODY_ACKS:
        return read_applied(reader, out);
    case BODY_REPLICA:
        return read_of_key(reader, &decoder->arena, out);
    case BODY_BALLOT:
        out->ballot = reader_varint(reader);
        break;
    case BODY_PAYLOAD:
    case BODY_RELEASE:
    case BODY_SHARD:
    case BODY_POSITION:
        read_payload(reader, out);
        break;
    case BODY_BASE:
        out->ballot = reader_varint(reader);
        out->base.epoch = reader_varint(reader);
        out->base.digest = reader_u64(reader);
        break;
    case BODY_OBJECT:
        return read_object(reader, &decoder->arena, out);
    case BODY_REQUEST:
        return forward_decode(reader, decoder, out);
    case BODY_REPLY:
        return forwarded_decode(reader, decoder, out);
    case BODY_BUCKET:
        out->changed_bucket = read_bucket(reader);
        break;
    case BODY_NAME:
        return read_named(reader, &decoder->arena, out);
    case BODY_OFFERS:
        return read_offers(reader, &decoder->arena, out);
    case BODY_NEED:
        return read_need(reader, &decoder->arena, out);
    case BODY_PAGE:
        return read_page(reader, &decoder->arena, out);
    case BODY_TALLY:
        return read_tallied(reader, &decoder->arena, out);
    case BODY_CLOCK:
        out->clock_ms = reader_varint(reader);
        break;
    case BODY_ACCESS:
        out->access_digest = reader_u64(reader);
        out->payload = read_rest(reader);
        break;
    }
    return 0;
}

// Returns the kind, which may be unknown.
static uint8_t read_kind_and_time(struct reader *reader, struct message *out)
{
    uint8_t kind = reader_u8(reader);

    if (kind & HAS_TIME) {
        out->sent_ms = reader_varint(reader);
        reader->failed |= !out->sent_ms;
    }
    return kind & (HAS_TIME - 1);
}

// The name of a message is said twice; that of a newer build is not known.
static int read_kind(struct slice name, uint8_t said, enum message_kind *out)
{
    bool known = false;

    *out = (enum message_kind)said;
    if (said < MESSAGE_KIND_COUNT && slice_equal(name, message_rows[*out].name))
        return 0;
    for (unsigned i = 0; i < MESSAGE_KIND_COUNT && !known; i++)
        known = slice_equal(name, message_rows[i].name);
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
    err = read_kind(head.name, read_kind_and_time(&reader, out), &out->kind);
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

    if (read_head(frame, &head) || head.body_size != frame.size - head.size || !head.body_size)
        return false;
    reader = reader_of(slice_of(frame.data + head.size, head.body_size));
    message.kind = (enum message_kind)(*reader.at & ~HAS_TIME);
    if (message.kind != MESSAGE_APPLY && message.kind != MESSAGE_READ)
        return false;
    (void)read_kind_and_time(&reader, &message);
    (void)reader_varint(&reader); // op
    (void)reader_u8(&reader);     // error
    role_decode(&reader, NULL, &message);
    *out = (struct key){0};
    read_key(&reader, message.kind, &out->bucket, &out->key);
    return !reader.failed;
}
