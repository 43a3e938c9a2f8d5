/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quorate_lock.h: lease locks with fencing tokens, shared with the Python and Node.js clients.
 *
 *     struct quorate_lock_options options = {.ttl_ms = 10000, .wait_ms = 60000};
 *     struct quorate_lease *lease;
 *
 *     if (quorate_lock(client, quorate_key("locks", "backup"), &options, &lease, NULL) == 0) {
 *         upload(quorate_lease_fence(lease));
 *         quorate_lease_release(lease, NULL);
 *         quorate_lease_free(lease);
 *     }
 *
 * A process can pause and resume after its lease has run out, so the protected resource must reject
 * a fencing token that is lower than one it has seen. Clients judge expiry by their wall clocks.
 * Do not write or delete a lock's key in any other way.
 *
 * The stored value is "FENCE UNTIL", where UNTIL is the end of the lease in Unix milliseconds, or 0
 * after a release. A contender recognizes its own write by a random expiry time after the year
 * 2248. Background renewal runs after each third of the TTL.
 *
 * The calls block, and set *out like the blocking calls of quorate.h.
 */
#ifndef QUORATE_LOCK_H
#define QUORATE_LOCK_H

#ifndef QUORATE_H
#error "include quorate.h before quorate_lock.h"
#endif

#ifdef __cplusplus
extern "C" {
#endif

#define QUORATE_WAIT_FOREVER UINT64_MAX

struct quorate_lease;

struct quorate_lock_options {
    uint64_t ttl_ms;     /* the length of the lease; required */
    uint64_t wait_ms;    /* for a held lock; 0: try once */
    uint32_t timeout_ms; /* of each request; 0: the client's */
    /* NULL, or a client from quorate_open with which a background thread renews the lease. Nothing
       else may use that client until the lease is released or freed. */
    struct quorate_client *renewer;
    /* NULL, or a function that the background thread calls once if the lease ends before it is
       released or freed. It must not release or free the lease. */
    void (*lost)(void *data);
    void *data;
};

/* Acquires the lock stored in `key` and sets *lease, which uses `client` and must be freed. Fails
   with QUORATE_PRECONDITION if the lock is still held after wait_ms. Node failures are retried
   within wait_ms, or for 20 seconds with QUORATE_WAIT_FOREVER. After a failure with `unknown`, the
   lock may stay taken for ttl_ms. */
int quorate_lock(struct quorate_client *client, struct quorate_key key,
                 const struct quorate_lock_options *options, struct quorate_lease **lease,
                 struct quorate_result **out);

/* Returns the fencing token, which is greater than that of every earlier holder. */
uint64_t quorate_lease_fence(const struct quorate_lease *lease);

/* Returns false once the lease has run out, was released, or is known to be taken. */
bool quorate_lease_held(const struct quorate_lease *lease);

/* Extends the lease to ttl_ms from now. Fails with QUORATE_PRECONDITION if it was released or
   another client has taken the lock, and with QUORATE_INVALID if it has a renewer. */
int quorate_lease_renew(struct quorate_lease *lease, struct quorate_result **out);

/* Unlocks. Fails with QUORATE_PRECONDITION if another client has taken the lock meanwhile. */
int quorate_lease_release(struct quorate_lease *lease, struct quorate_result **out);

/* Stops renewal and frees the lease without releasing it. Accepts NULL. */
void quorate_lease_free(struct quorate_lease *lease);

#ifdef __cplusplus
}
#endif

#endif
