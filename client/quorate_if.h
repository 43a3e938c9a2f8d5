/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Conditional writes (compare-and-set) and linearizable reads in libquorate. quorate.h includes
 * this header.
 *
 *     err = quorate_put_if_absent(client, quorate_key("codes", "x7"), url, NULL, &result);
 *     if (err == QUORATE_PRECONDITION)
 *         ... the key exists; its value is in result->values
 *
 * If several clients make the same conditional write concurrently, one wins, and no other is told
 * that it succeeded. This guarantee applies only to keys that are written and deleted exclusively
 * through these calls, because a plain put or delete bypasses the check. See
 * docs/guide/applications.md.
 *
 * A majority of the key's owners must be reachable, or the call fails at once with
 * QUORATE_UNAVAILABLE. If the condition is not met, the call fails with QUORATE_PRECONDITION and
 * writes nothing. The result then has the key's current `found`, `values` and `context`, unless the
 * user lacks permission to read the key.
 *
 * If `unknown` is set, the write may have taken effect or may still do so. The library does not
 * retry it, because the retry could conflict with the first attempt. To find out, call
 * quorate_get_latest on the same node (the result's `address`): if the write is not there, it never
 * will be.
 *
 * The options are those of a put or a get. Only the *_if_unchanged calls use `context`, and no call
 * uses `blind`. Writes and reads use a majority of the owners; a higher consistency level fails
 * with QUORATE_INVALID. A node of a release without conditional writes rejects these calls with
 * QUORATE_INVALID or QUORATE_PRECONDITION and changes nothing.
 */
#ifndef QUORATE_IF_H
#define QUORATE_IF_H

#ifndef QUORATE_H
#error "include quorate.h, which has this"
#endif

/* Writes only if the key has no value. */
int quorate_put_if_absent(struct quorate_client *client, struct quorate_key key,
                          struct quorate_bytes value, const struct quorate_put_options *options,
                          struct quorate_result **out);

/* Replaces the value only if the key has one. */
int quorate_put_if_present(struct quorate_client *client, struct quorate_key key,
                           struct quorate_bytes value, const struct quorate_put_options *options,
                           struct quorate_result **out);

/* Write or delete only if the key is unchanged since the get or write that returned
   options->context. */
int quorate_put_if_unchanged(struct quorate_client *client, struct quorate_key key,
                             struct quorate_bytes value, const struct quorate_put_options *options,
                             struct quorate_result **out);
int quorate_delete_if_unchanged(struct quorate_client *client, struct quorate_key key,
                                const struct quorate_put_options *options,
                                struct quorate_result **out);

/* A linearizable read. It sees every conditional write that was acknowledged before the call, and
   every plain write that a majority had acknowledged. `address` is the node to ask, as "host:port",
   or NULL for any node. */
int quorate_get_latest(struct quorate_client *client, const char *address, struct quorate_key key,
                       const struct quorate_get_options *options, struct quorate_result **out);

/* Computes a new value from `read`, the result of a get, which may hold no value or siblings.
   Returns true to write *value, which must stay valid until the next call or until quorate_update
   returns, or false to write nothing. It may be called more than once. */
struct quorate_change {
    bool (*call)(void *data, const struct quorate_result *read, struct quorate_bytes *value);
    void *data;
};

struct quorate_update_options {
    int r, w;             /* consistency levels of the read and the write */
    bool compare_and_set; /* write only if nothing was written since the read */
    bool set_ttl;         /* use ttl_ms instead of keeping the key's expiry time */
    uint64_t ttl_ms;      /* with set_ttl; 0 removes the expiry */
    uint32_t timeout_ms;  /* of each request; 0: the client's */
};

/* Reads a key, calls `change`, and replaces the values that were read. The key keeps its expiry
   time; a new key gets the bucket's time to live. Concurrent writes survive as siblings, unless
   compare_and_set is given: then the call backs off and starts again when another write comes
   first, and fails with QUORATE_PRECONDITION after 100 attempts. The result is that of the write,
   or that of the read if the read failed or `change` returned false. It blocks.

   If no owner of the key answers, the call fails with QUORATE_UNAVAILABLE, unless the bucket keeps
   siblings. There, the new value becomes a sibling of the stored ones, and both `read` and the
   result have `fallback_only` set. */
int quorate_update(struct quorate_client *client, struct quorate_key key,
                   struct quorate_change change, const struct quorate_update_options *options,
                   struct quorate_result **out);

/* Asynchronous versions of the conditional writes and the linearizable read. */
void quorate_put_if_absent_start(struct quorate_client *client, struct quorate_key key,
                                 struct quorate_bytes value,
                                 const struct quorate_put_options *options,
                                 struct quorate_done done);
void quorate_put_if_present_start(struct quorate_client *client, struct quorate_key key,
                                  struct quorate_bytes value,
                                  const struct quorate_put_options *options,
                                  struct quorate_done done);
void quorate_put_if_unchanged_start(struct quorate_client *client, struct quorate_key key,
                                    struct quorate_bytes value,
                                    const struct quorate_put_options *options,
                                    struct quorate_done done);
void quorate_delete_if_unchanged_start(struct quorate_client *client, struct quorate_key key,
                                       const struct quorate_put_options *options,
                                       struct quorate_done done);
void quorate_get_latest_start(struct quorate_client *client, const char *address,
                              struct quorate_key key, const struct quorate_get_options *options,
                              struct quorate_done done);

#endif
