// SPDX-License-Identifier: Apache-2.0
// The interface of key-value requests for other subsystems.
#ifndef NODE_CORE_KV_API_H
#define NODE_CORE_KV_API_H

#include "node/core/kv/locality.h"
#include "node/core/quorum/poll.h"

// ---- bucket.c -----------------------------------------------------------------------------------

// In these functions, an empty name means the cluster's defaults.

// 0 with the properties, or ERR_AGAIN with the operation to wait for, or an error.
int bucket_lookup(struct node *node, struct slice name, struct bucket_properties *out,
                  uint64_t *out_waits_for);

// The same for who changes them: as a read has found them that began then or later.
int bucket_lookup_since(struct node *node, struct slice name, uint64_t since_us,
                        struct bucket_properties *out, uint64_t *out_waits_for);

// What it has when nobody has set it.
int bucket_lookup_unset(struct node *node, struct slice name, struct bucket_properties *out,
                        uint64_t *out_waits_for);

// The bucket's last known quota, or NULL. Properties that have one are read again when old.
const struct quota *bucket_quota(struct node *node, struct slice name);

// The properties that the last lookup gave, however old they are. It starts no read.
const struct bucket_properties *bucket_last_known(const struct node *node, struct slice name);

// Whose properties a lookup of this key has just given.
enum properties_source bucket_source(const struct node *node, const struct key *key);

// The key under which a bucket's properties stand.
int bucket_key(const struct node *node, struct slice name, struct key *out);

// The causal context of the properties that a lookup of this key has just returned; in the arena.
struct slice bucket_token(struct node *node, const struct key *key);

// ---- forward.c ----------------------------------------------------------------------------------

// To an owner that serves; where none can be reached this node coordinates as a guest, unless that
// is forbidden or the request is none for data.
void forward_start(struct node *node, const struct origin *origin, const struct request *request,
                   const struct key *key);

// ---- get.c --------------------------------------------------------------------------------------

// How a read of the node itself has ended: `merged` without an error only.
typedef void get_fetched(struct node *node, const struct poll *poll, int err,
                         const struct object *merged);

struct internal_read {
    get_fetched *fetched;
    uint32_t timeout_ms;
    bool is_local;         // at `local` instead of `quorum`
    bool may_leave_region; // with is_local: at `quorum` after all if no local replica can answer
    bool is_impatient;     // fails early instead of waiting for a slow handoff or a stalled disk
    bool is_refresh;       // of a cached value: skips the owners that a slow handoff delays
    const struct range *range; // if set, all owners send this page of the group; `merged` is NULL
    bool skips_stalled;        // the last owner to answer counts as down if its disk is stalled
    bool is_clock_only; // `merged` has only the owners' shard clocks, and no replica is repaired
    bool probes;        // if it is late, it finds out which members are silent
};

// Begins one. It may end before this returns: the id of the operation is there before.
void get_start_internal(struct node *node, const struct key *key, struct internal_read read,
                        uint64_t *out_id);

// ---- lock.c -------------------------------------------------------------------------------------

// A request for this group waits for the disk and has not reached the key's lock yet. Keeps its
// command's lock from expiring. Call it when the wait begins and then every UPKEEP_US.
void lock_keep(struct node *node, const struct origin *origin, const struct request *request,
               uint64_t group);

// ---- put.c --------------------------------------------------------------------------------------

void put_start(struct node *node, const struct origin *origin, const struct request *request,
               const struct key *key, const struct bucket_properties *properties);

// Adds to the reply to a write that has succeeded.
typedef void put_completed(struct node *node, struct reply *reply);

// A write that the node derives from a request. If it has to wait, the request begins again.
struct derived_write {
    struct write_params params;
    bool deletes;
    const struct object *renewed;   // if set, the write keeps these versions and adds a renewal
    const struct object *prolonged; // if set, the key is an expiry register; see prolong_version
    const struct bucket_properties *properties;
    struct slice trace;       // of the read before it
    put_completed *completed; // or NULL
};

void put_start_derived(struct node *node, const struct origin *origin,
                       const struct request *request, const struct key *key,
                       const struct derived_write *derived);

// ---- replica.c ----------------------------------------------------------------------------------

// Handles MESSAGE_APPLY and MESSAGE_APPLY_ALL, and returns the error of the answer.
int replica_apply(struct node *node, uint64_t from, const struct message *message);

// Whether this operation is the background read for an abandoned put. No request waits for it.
bool abandoned_is_read_by(const struct node *node, uint64_t op);

// Whether a crash would lose what a later write has done to an abandoned put of this key.
bool abandoned_awaits_disk(const struct node *node, uint64_t group);

#endif
