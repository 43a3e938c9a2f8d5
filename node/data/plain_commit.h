// SPDX-License-Identifier: Apache-2.0
// A plain commit writes several records of one Redis slot in the one round of a put. Each replica
// applies and logs all of them or none. Anti-entropy moves single records, so under faults the
// commit is atomic only once the replicas have converged.
//
// The request is an unconditional put or delete of the last record, and write.others lists the ones
// before it. The records are distinct and share the request's levels and expiry. Each is encoded as
//
//      varint size, key; varint size, value (empty: a delete); varint size, token (empty: none)
//
// The reply has the first dot. Its token has one byte for each record: PLAIN_COMMIT_REPLACED if
// that had a value, otherwise 0.
//
// A zero byte before the records makes a commit of deletes open-ended. Its coordinator may then
// also delete the next members of the same set or sorted set, in tree order, with the request's
// causal context. If it does, the reply's token ends with their number as a varint. The sender must
// still read on from its own last record, because other replicas may have further members. But if
// they are known to have none, a u64 follows: the high half of the hash after which to read on.
#ifndef NODE_DATA_PLAIN_COMMIT_H
#define NODE_DATA_PLAIN_COMMIT_H

#include "node/data/message.h"

enum {
    PLAIN_COMMIT_REPLACED = 0xff, // no causal context begins with it, so the token is never signed
    PLAIN_COMMIT_RECORDS_MAX = 1024,
    PLAIN_COMMIT_FOLLOWERS_MAX = 2048, // the members that the coordinator may add
    PLAIN_COMMIT_BYTES = 1 << 20 // once write.others has this size, the next record is the last
};

static inline bool request_is_commit(const struct request *request)
{
    return request_write(request)->others.size;
}

static inline bool request_is_open_ended(const struct request *request)
{
    return request_is_commit(request) && !request->write.others.data[0];
}

static inline void plain_commit_begin(bool is_open_ended, struct buffer *others)
{
    if (is_open_ended)
        buffer_add_u8(others, 0);
}

static inline void plain_commit_add(const struct request *record, struct buffer *others)
{
    const struct slice parts[] = {record->key, record->write.value, record->write.token};

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        buffer_add_varint(others, parts[i].size);
        buffer_add_slice(others, parts[i]);
    }
}

// Iterates over the records of any request, in order.
struct request_records {
    const struct request *whole; // NULL after the last record
    struct reader others;        // it fails if they are malformed
    struct request record;       // as a request for this record alone
};

static inline struct request_records request_records(const struct request *request)
{
    struct reader others = reader_of(request_write(request)->others);

    if (request_is_open_ended(request))
        (void)reader_u8(&others);
    return (struct request_records){request, others, *request};
}

static inline bool request_records_next(struct request_records *records)
{
    struct reader *others = &records->others;
    struct request *record = &records->record;

    if (!records->whole)
        return false;
    if (reader_left(others)) {
        record->key = reader_slice(others, reader_varint(others));
        record->write.value = reader_slice(others, reader_varint(others));
        record->write.token = reader_slice(others, reader_varint(others));
        record->write.has_token = record->write.token.size;
        record->method = record->write.value.size ? METHOD_PUT : METHOD_DELETE;
    } else {
        *record = *records->whole;
        records->whole = NULL;
    }
    if (request_is_commit(record))
        record->write.others.size = 0;
    return !others->failed;
}

// Returns 0 if the records are malformed.
static inline uint32_t request_record_count(const struct request *request)
{
    struct request_records records = request_records(request);
    uint32_t count = 0;

    while (request_records_next(&records))
        count += 1;
    return records.others.failed ? 0 : count;
}

#endif
