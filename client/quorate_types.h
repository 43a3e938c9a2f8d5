/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counters, sets and hashes (CRDTs) in libquorate. quorate.h includes this header.
 *
 * These calls work on typed buckets, whose names begin with "$redis.". Redis clients see "$redis.0"
 * to "$redis.15"; other names are for native clients.
 *
 *     struct quorate_key visits = quorate_key("$redis.0", "visits");
 *
 *     if (quorate_counter_add(client, visits, 1, NULL, &result) == 0)
 *         printf("%lld\n", (long long)result->number);
 *
 * A key in a typed bucket has one of three types. A call for another type fails with QUORATE_KIND.
 *
 *   string  Used with quorate_put, quorate_get, quorate_delete and quorate_expire. It has no
 *           siblings: a put replaces what the coordinator has seen, and a read returns the newest
 *           of concurrent writes. A string that is an integer is also a counter, and vice versa.
 *   set     Members without values.
 *   hash    Fields, each with a value, which may be a counter.
 *
 * A key and its member or field may have at most 2039 bytes together, and either may be empty.
 * Members and fields are replicated individually, so concurrent writes to different ones all
 * survive, and an add wins over a concurrent removal. See docs/guide/concepts.md and
 * docs/guide/guarantees.md.
 *
 * The options are those of a put or a get; `context` and `blind` are ignored. A node of a release
 * without typed buckets rejects these calls and changes nothing.
 */
#ifndef QUORATE_TYPES_H
#define QUORATE_TYPES_H

#ifndef QUORATE_H
#error "include quorate.h, which has this"
#endif

/* Adds to a counter, which starts at 0, and returns the total in `number`. If the value is not an
   integer or would overflow 64 bits, the call fails with QUORATE_INVALID and changes nothing. If
   `unknown` is set, the amount may have been added. The library does not retry, because that could
   count it twice. */
int quorate_counter_add(struct quorate_client *client, struct quorate_key key, int64_t amount,
                        const struct quorate_put_options *options, struct quorate_result **out);

/* Adds a member. The result's `replaced` is set if the coordinator already had the member. */
int quorate_set_add(struct quorate_client *client, struct quorate_key key,
                    struct quorate_bytes member, const struct quorate_put_options *options,
                    struct quorate_result **out);

/* Removes a member. The result's `replaced` is set if the member was present. */
int quorate_set_remove(struct quorate_client *client, struct quorate_key key,
                       struct quorate_bytes member, const struct quorate_put_options *options,
                       struct quorate_result **out);

/* Tests membership. The result's `found` is set if the set has the member. */
int quorate_set_has(struct quorate_client *client, struct quorate_key key,
                    struct quorate_bytes member, const struct quorate_get_options *options,
                    struct quorate_result **out);

/* A field of a hash. */
struct quorate_field_key {
    struct quorate_key key;
    struct quorate_bytes field;
};

/* Makes a field key from three NUL-terminated strings. */
static inline struct quorate_field_key quorate_field_key(const char *bucket, const char *key,
                                                         const char *field)
{
    struct quorate_field_key all = {quorate_key(bucket, key), quorate_text(field)};

    return all;
}

/* Like quorate_put, quorate_get, quorate_delete and quorate_counter_add, for one field. */
int quorate_hash_put(struct quorate_client *client, struct quorate_field_key field,
                     struct quorate_bytes value, const struct quorate_put_options *options,
                     struct quorate_result **out);
int quorate_hash_get(struct quorate_client *client, struct quorate_field_key field,
                     const struct quorate_get_options *options, struct quorate_result **out);
int quorate_hash_remove(struct quorate_client *client, struct quorate_field_key field,
                        const struct quorate_put_options *options, struct quorate_result **out);
int quorate_hash_add(struct quorate_client *client, struct quorate_field_key field, int64_t amount,
                     const struct quorate_put_options *options, struct quorate_result **out);

/* ---- listing a set or hash ------------------------------------------------------------------- */

struct quorate_fields_options {
    int r;                      /* replicas that must answer */
    struct quorate_bytes after; /* where the last page ended; empty: from the start */
    uint32_t items_max;         /* 0: 1024, which is also the maximum */
    uint32_t timeout_ms;        /* 0: the client's */
};

/* List one page of members or fields, in an unspecified order, in the result's `fields` and
   `field_count`. While `more` is set, call again with the result's `after`. An empty listing means
   that the key does not exist. */
int quorate_set_members(struct quorate_client *client, struct quorate_key key,
                        const struct quorate_fields_options *options, struct quorate_result **out);
int quorate_hash_fields(struct quorate_client *client, struct quorate_key key,
                        const struct quorate_fields_options *options, struct quorate_result **out);

struct quorate_range_options {
    int r;                      /* owners that must answer; fallback nodes never do */
    struct quorate_bytes from;  /* the least name, inclusive */
    struct quorate_bytes to;    /* the greatest name, exclusive; empty: no limit */
    int reverse;                /* nonzero: the greatest name comes first */
    struct quorate_bytes after; /* where the last page ended; empty: from the start */
    uint32_t items_max;         /* 0: 1024, which is also the maximum */
    uint32_t timeout_ms;        /* 0: the client's */
};

/* List one page of the members or fields in a range of names, in byte order, at a cost that follows
   the page. The result is as above. A page may be short or empty although `more` is set. A key of
   another type has an empty range. */
int quorate_set_range(struct quorate_client *client, struct quorate_key key,
                      const struct quorate_range_options *options, struct quorate_result **out);
int quorate_hash_range(struct quorate_client *client, struct quorate_key key,
                       const struct quorate_range_options *options, struct quorate_result **out);

/* ---- a key as a whole ------------------------------------------------------------------------ */

/* Delete a whole key of any type, or set it to expire ttl_ms from now (0 removes the expiry).
   Members and fields are changed one at a time, so a reader may see a partial result. The result's
   `number` is how many there were; a string or counter counts as one. A failure after some of them
   were changed sets `unknown`; repeating the call is safe. Both calls block. */
int quorate_delete_whole(struct quorate_client *client, struct quorate_key key,
                         const struct quorate_put_options *options, struct quorate_result **out);
int quorate_expire_whole(struct quorate_client *client, struct quorate_key key, uint64_t ttl_ms,
                         const struct quorate_expire_options *options, struct quorate_result **out);

/* ---- asynchronous calls ---------------------------------------------------------------------- */

void quorate_counter_add_start(struct quorate_client *client, struct quorate_key key,
                               int64_t amount, const struct quorate_put_options *options,
                               struct quorate_done done);
void quorate_set_add_start(struct quorate_client *client, struct quorate_key key,
                           struct quorate_bytes member, const struct quorate_put_options *options,
                           struct quorate_done done);
void quorate_set_remove_start(struct quorate_client *client, struct quorate_key key,
                              struct quorate_bytes member,
                              const struct quorate_put_options *options, struct quorate_done done);
void quorate_set_has_start(struct quorate_client *client, struct quorate_key key,
                           struct quorate_bytes member, const struct quorate_get_options *options,
                           struct quorate_done done);
void quorate_hash_put_start(struct quorate_client *client, struct quorate_field_key field,
                            struct quorate_bytes value, const struct quorate_put_options *options,
                            struct quorate_done done);
void quorate_hash_get_start(struct quorate_client *client, struct quorate_field_key field,
                            const struct quorate_get_options *options, struct quorate_done done);
void quorate_hash_remove_start(struct quorate_client *client, struct quorate_field_key field,
                               const struct quorate_put_options *options, struct quorate_done done);
void quorate_hash_add_start(struct quorate_client *client, struct quorate_field_key field,
                            int64_t amount, const struct quorate_put_options *options,
                            struct quorate_done done);
void quorate_set_members_start(struct quorate_client *client, struct quorate_key key,
                               const struct quorate_fields_options *options,
                               struct quorate_done done);
void quorate_hash_fields_start(struct quorate_client *client, struct quorate_key key,
                               const struct quorate_fields_options *options,
                               struct quorate_done done);
void quorate_set_range_start(struct quorate_client *client, struct quorate_key key,
                             const struct quorate_range_options *options, struct quorate_done done);
void quorate_hash_range_start(struct quorate_client *client, struct quorate_key key,
                              const struct quorate_range_options *options,
                              struct quorate_done done);

#endif
