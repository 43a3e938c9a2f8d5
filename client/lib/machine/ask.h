// SPDX-License-Identifier: Apache-2.0
// The application's words made into requests. What they point to is not copied.
#ifndef CLIENT_LIB_ASK_H
#define CLIENT_LIB_ASK_H

#include "client/quorate.h"
#include "node/data/group.h"
#include "node/data/message.h"

// What an application asked for.
struct ask {
    struct request request;
    const char *address; // NULL: any node fit for it
    int refused;         // 0, or why it cannot be sent
    char why[96];        // with refused
    bool ignores_levels; // those of quorate_use_levels
    bool lends_value;    // a put's value stays valid until its result, and need not be copied
    // in a bucket of types
    enum group_kind kind; // of the key
    struct slice field;   // or member: with a set or hash
    bool is_record;       // the key is a record's already, and what it holds is shown as it is
};

// Whether the request's key is still to be made that of a record.
bool ask_has_type(const struct ask *ask);

// Milliseconds; 0: the client's.
struct ask ask_of(enum method method, uint32_t timeout_ms);

// Of one node, "host:port"; NULL: any.
struct ask ask_node(enum method method, const char *address, uint32_t timeout_ms);

// Of the member with this id, at its own address or relayed by an endpoint: ping, status, keys,
// replicas, held. QUORATE_CONNECT: no way leads to it.
struct ask ask_member(enum method method, uint64_t member, uint32_t timeout_ms);

// Options may be NULL.
struct ask ask_get(struct quorate_key key, const struct quorate_get_options *options);
struct ask ask_put(struct quorate_key key, struct quorate_bytes value,
                   const struct quorate_put_options *options);
struct ask ask_delete(struct quorate_key key, const struct quorate_put_options *options);
struct ask ask_expire(struct quorate_key key, uint64_t ttl_ms,
                      const struct quorate_expire_options *options);
struct ask ask_scan(const struct quorate_scan_options *options);
struct ask ask_bucket_show(struct quorate_bytes bucket);

// The put or delete, done only where the condition holds. UNCHANGED goes by the context of the
// options and wants one; the others leave it out.
struct ask ask_if(enum condition condition, struct ask write);

struct ask ask_get_latest(const char *address, struct quorate_key key,
                          const struct quorate_get_options *options);

// Of a set or hash: the same for one member or field.
struct ask ask_field(enum group_kind kind, struct quorate_bytes field, struct ask ask);

struct ask ask_add(struct quorate_key key, int64_t amount,
                   const struct quorate_put_options *options);
struct ask ask_fields(enum group_kind kind, struct quorate_key key,
                      const struct quorate_fields_options *options);
struct ask ask_range(enum group_kind kind, struct quorate_key key,
                     const struct quorate_range_options *options);

// Unless it is refused already.
void ask_refuse(struct ask *ask, int err, const char *why);

// Refuse what is too large, and the first also what is empty; `what` stands in the sentence.
void ask_measure(struct ask *ask, const char *what, size_t size, size_t size_max);
void ask_measure_most(struct ask *ask, const char *what, size_t size, size_t size_max);

#endif
