// SPDX-License-Identifier: Apache-2.0
#include "node/wire/forward.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/bucket_class.h"
#include "node/data/plain_commit.h"
#include "node/data/program.h"
#include "node/wire/client.h"
#include "node/wire/envelope.h"
#include "node/wire/rpc.h"

// A request under a lock has a prefix before its frame.
//
//      u8 0xc1 (no MessagePack value begins so), u8 lock mode and flags, varint lock id
//      with ADDS:      u8 1 and varint expires_ms, or u8 0 and varint ttl_ms; the value
//      with REWRITES:  varint stamp, varint read_expires_ms, the value, the token
//
// These two flags mark an add or an expire with `follows_read`. A lease comes before that prefix:
//
//      u8 0xc1, u8 0, varint lease_end_us (not 0)
enum { MARK = 0xc1, MODE = 3, RELEASES = 4, BARE = 8, REWRITES = 16, CONTINUED = 32, ADDS = 64 };
enum { UPDATES = 128 }; // a put with `is_update`
// The id is followed by a varint size and the hashes of the keys.
enum { LOCK_SET = BARE | UPDATES };

static int follows_flag(const struct request *request)
{
    if (request->method == METHOD_PUT)
        return request->write.is_update ? UPDATES : 0;
    if (request->lock.mode != LOCK_EXCLUSIVE)
        return 0;
    return request->method == METHOD_ADD ? ADDS : request->method == METHOD_EXPIRE ? REWRITES : 0;
}

static void prefix_write(const struct request *request, struct buffer *out)
{
    const struct write_params *write = request_write(request);
    const struct lock_use *lock = &request->lock;
    int follows = follows_flag(request);

    check_slow(write->follows_read == (follows == ADDS || follows == REWRITES));
    buffer_add_u8(out, MARK);
    buffer_add_u8(out,
                  (uint8_t)(lock->mode | lock->releases * RELEASES | lock->is_bare * BARE |
                            request->is_continued * CONTINUED | lock->is_set * LOCK_SET | follows));
    buffer_add_varint(out, lock->id);
    if (lock->is_set) {
        write_sized(write->value, out);
    } else if (follows == ADDS) {
        buffer_add_u8(out, request->set == PUT_SET_EXPIRES);
        buffer_add_varint(out, request->set ? write->expires_ms : write->ttl_ms);
        write_sized(write->value, out);
    } else if (follows == REWRITES) {
        buffer_add_varint(out, write->stamp);
        buffer_add_varint(out, write->read_expires_ms);
        write_sized(write->value, out);
        write_sized(write->token, out);
    }
}

// Returns the flags ADDS, REWRITES and UPDATES. Only with one of them does it touch out->write.
static int prefix_read(struct reader *reader, struct request *out)
{
    uint8_t flags = reader_u8(reader);
    struct write_params *write = &out->write;

    out->lock = (struct lock_use){.id = reader_varint(reader),
                                  .mode = flags & MODE,
                                  .releases = flags & RELEASES,
                                  .is_bare = flags & BARE,
                                  .is_set = (flags & LOCK_SET) == LOCK_SET};
    out->is_continued = flags & CONTINUED;
    if (out->lock.is_set) {
        flags -= UPDATES;
        write->value = reader_slice(reader, reader_varint(reader));
        reader->failed |= !out->lock.id || write->value.size % sizeof(uint64_t) ||
                          write->value.size > LOCK_SET_KEYS_MAX * sizeof(uint64_t);
    } else if (flags & ADDS) {
        write->follows_read = true;
        out->set = reader_u8(reader) ? PUT_SET_EXPIRES : 0;
        *(out->set ? &write->expires_ms : &write->ttl_ms) = reader_varint(reader);
        write->value = reader_slice(reader, reader_varint(reader));
        reader->failed |= write->ttl_ms > TTL_MS_MAX;
    } else if (flags & REWRITES) {
        write->follows_read = write->has_token = true;
        write->stamp = reader_varint(reader);
        write->read_expires_ms = reader_varint(reader);
        write->value = reader_slice(reader, reader_varint(reader));
        write->token = reader_slice(reader, reader_varint(reader));
    } else if (flags & UPDATES) {
        write->is_update = true;
    }
    reader->failed |= !out->lock.mode && !(flags & UPDATES);
    return flags & (ADDS | REWRITES | UPDATES);
}

static void lease_write(uint64_t lease_end_us, struct buffer *out)
{
    buffer_add_u8(out, MARK);
    buffer_add_u8(out, 0);
    buffer_add_varint(out, lease_end_us);
}

// A node may get this between the lease and the lock:
//
//      u8 0xc1, u8 PREMISE, u8 flags, u64 premise.id, varint premise.ticket
enum { PREMISE = 4 };               // has no lock mode
enum { URGENT = 1, DISCARDS = 2 };  // of the lock
enum { GLOBAL = 4 };                // request.is_global
enum { WEAK = 16 };                 // lock.is_weak
enum { UNORDERED = 32 };            // see is_unordered
enum { GUARDED = 64, TRIES = 128 }; // of the lock

// A plain Redis write, which has lock.releases but no lock prefix to carry it. The coordinator
// needs that field, or the reads that this node forwards for other clients would wait for it.
static bool is_unordered(const struct request *request)
{
    return request->lock.releases && !request->lock.mode && method_writes(request->method) &&
           !request_is_led(request);
}

static void premise_write(const struct request *request, struct buffer *out)
{
    buffer_add_u8(out, MARK);
    buffer_add_u8(out, PREMISE);
    buffer_add_u8(out, (uint8_t)(request->lock.is_urgent * URGENT |
                                 request->lock.discards * DISCARDS | request->lock.is_weak * WEAK |
                                 request->lock.is_guarded * GUARDED | request->lock.tries * TRIES |
                                 is_unordered(request) * UNORDERED | request->is_global * GLOBAL));
    buffer_add_u64(out, request->premise.id);
    buffer_add_varint(out, request->premise.ticket);
}

static struct premise premise_read(struct reader *reader, uint8_t *out_flags)
{
    struct premise premise = {0};

    if (reader_left(reader) < 2 || reader->at[0] != MARK || reader->at[1] != PREMISE)
        return premise;
    (void)reader_slice(reader, 2);
    *out_flags = reader_u8(reader);
    premise.id = reader_u64(reader);
    premise.ticket = reader_varint(reader);
    reader->failed |= !premise.id && premise.ticket;
    return premise;
}

// A program follows the lease. Its frame has no value.
//
//      u8 0xc1, u8 PROGRAM, varint size, program
//
// The other records of a plain commit take the same place, marked with OTHERS.
enum { PROGRAM = 8, OTHERS = 12 }; // they have no lock mode

static void attachment_write(uint8_t kind, struct slice bytes, struct buffer *out)
{
    buffer_add_u8(out, MARK);
    buffer_add_u8(out, kind);
    write_sized(bytes, out);
}

static struct slice attachment_read(struct reader *reader, uint8_t kind)
{
    struct slice bytes;

    if (reader_left(reader) < 2 || reader->at[0] != MARK || reader->at[1] != kind)
        return (struct slice){0};
    (void)reader_slice(reader, 2);
    bytes = reader_slice(reader, reader_varint(reader));
    reader->failed |= !bytes.size;
    return bytes;
}

// Returns false if the records are malformed, or if the request cannot be a plain commit.
static bool others_attach(struct slice others, struct request *request)
{
    uint32_t count;

    if ((request->method != METHOD_PUT && request->method != METHOD_DELETE) ||
        request_is_led(request) || !bucket_class_of(request->bucket)->has_kinds)
        return false;
    request->write.others = others;
    count = request_record_count(request);
    return count > 1 && count <= PLAIN_COMMIT_RECORDS_MAX;
}

// Returns false if the request cannot carry a program.
static bool program_attach(struct slice program, struct request *request)
{
    if ((request->method != METHOD_GET && request->method != METHOD_PUT) ||
        !request_is_led(request) || request->lock.is_bare ||
        program_decode(program, &(struct program){0}) ||
        !bucket_class_of(request->bucket)->has_kinds)
        return false;
    request->write.value = program;
    request->write.is_program = true;
    return true;
}

static uint64_t lease_read(struct reader *reader)
{
    struct reader lease = *reader;
    uint64_t lease_end_us;

    if (reader_u8(&lease) != MARK || reader_u8(&lease) != 0)
        return 0;
    lease_end_us = reader_varint(&lease);
    *reader = lease;
    reader->failed |= !lease_end_us;
    return lease_end_us;
}

void forward_encode(const struct message *message, struct buffer *out)
{
    struct request bare = *message->request;
    const struct request *request = &bare;

    bare.owners = OWNERS_ANY; // the forwarding node has applied it
    if (message->lease_end_us)
        lease_write(message->lease_end_us, out);
    if (request_is_program(request)) {
        attachment_write(PROGRAM, request->write.value, out);
        bare.write.value.size = 0;
    } else if (request_is_commit(request)) {
        attachment_write(OTHERS, request->write.others, out);
    }
    if (request->premise.id || request->lock.is_urgent || request->lock.discards ||
        request->lock.is_weak || request->lock.is_guarded || request->is_global ||
        is_unordered(request))
        premise_write(request, out);
    if (request->lock.mode || follows_flag(request))
        prefix_write(request, out);
    request_encode(0, request, out);
}

// The prefix is read twice: first to find the frame, then into the request that the frame holds.
int forward_decode(struct reader *reader, struct wire_decoder *decoder, struct message *out)
{
    struct wire_request *read = arena_new(&decoder->arena, sizeof *read);
    uint64_t lease_end_us = lease_read(reader);
    struct slice program = attachment_read(reader, PROGRAM);
    struct slice others = attachment_read(reader, OTHERS);
    uint8_t lock_flags = 0;
    struct premise premise = premise_read(reader, &lock_flags);
    struct reader prefix = *reader;
    bool has_prefix = reader_u8(&prefix) == MARK;
    struct slice frame;
    int follows;

    if (has_prefix) {
        *reader = prefix;
        (void)prefix_read(reader, &read->request);
    }
    frame = reader_slice(reader, reader_left(reader));
    if (reader->failed || !rpc_is_frame(frame, REQUEST_VALUES_MAX) ||
        request_decode_more(frame, decoder, read))
        return ERR_PROTOCOL;
    if (read->refused)
        return ERR_METHOD;
    out->request = &read->request;
    out->lease_end_us = lease_end_us;
    follows = has_prefix ? prefix_read(&prefix, &read->request) : 0;
    read->request.premise = premise;
    read->request.lock.is_urgent = lock_flags & URGENT;
    read->request.lock.discards = lock_flags & DISCARDS;
    read->request.lock.is_weak = lock_flags & WEAK;
    read->request.lock.is_guarded = lock_flags & GUARDED;
    read->request.lock.tries = lock_flags & TRIES;
    read->request.lock.releases |= (lock_flags & UNORDERED) != 0;
    read->request.is_global = lock_flags & GLOBAL;
    if (out->request->lock.is_set && out->request->method != METHOD_GET)
        return ERR_PROTOCOL;
    if ((program.size && !program_attach(program, &read->request)) ||
        (others.size && !others_attach(others, &read->request)))
        return ERR_PROTOCOL;
    return follows == follows_flag(out->request) ? 0 : ERR_PROTOCOL;
}

// Only the result of a get has a place for the old versions that an update returns.
void forwarded_encode(const struct reply *reply, struct buffer *out)
{
    struct reply read;

    if (reply->method == METHOD_PUT && !reply->err && reply->kv.version_count) {
        read = *reply;
        read.method = METHOD_GET;
        reply = &read;
    }
    buffer_add_u8(out, (uint8_t)reply->method);
    reply_encode(0, reply, out);
}

// A frame within the body has been scanned by nobody yet.
int forwarded_decode(struct reader *reader, struct wire_decoder *decoder, struct message *out)
{
    uint8_t method = reader_u8(reader);
    struct slice frame = reader_slice(reader, reader_left(reader));
    struct reply *reply = arena_alloc(&decoder->arena, sizeof *reply);

    if (method >= METHOD_COUNT || !rpc_is_frame(frame, REPLY_VALUES_MAX))
        return ERR_PROTOCOL;
    out->reply = reply;
    return reply_decode_more(frame, (enum method)method, decoder, reply);
}
