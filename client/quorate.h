/* SPDX-License-Identifier: Apache-2.0 */
/*
 * libquorate: the C client of the quorate key-value store.
 *
 * There are two ways to use it. A blocking client has its own event loop:
 *
 *     struct quorate_client *client;
 *     struct quorate_key key = quorate_key("users", "ada");
 *     struct quorate_result *result;
 *
 *     if (quorate_open("127.0.0.1:7400,127.0.0.1:7410", NULL, &client) != 0)
 *         ...
 *     if (quorate_get(client, key, NULL, &result) == 0) {
 *         // The context replaces the values that were read. Without it, a put adds a sibling.
 *         struct quorate_put_options options = {.context = result->context};
 *
 *         quorate_put(client, key, quorate_text("countess"), &options, NULL);
 *     }
 *     quorate_result_free(result);
 *     quorate_close(client);
 *
 * An asynchronous client runs on the application's libuv loop and passes each result to a callback:
 * see quorate_attach, quorate_get_start and quorate_put_start.
 *
 * Routing. The library learns the cluster's topology and sends each request to an owner of the key.
 * It keeps a few connections per node and pipelines requests on each.
 *
 * Retries. The library retries where that is safe, with randomised exponential backoff. Retries
 * stay within the request's timeout and within a budget (10 % of requests, plus a few), so they do
 * not add to an overload. A get is retried after any transport failure, and on another node when
 * half of its timeout has passed without an answer. A put, delete or expire is retried only if the
 * first attempt certainly had no effect: it was never sent completely, or the node rejected it
 * before doing anything. If a node rejects a request for a local reason (its disk is full or
 * read-only, its replica is corrupt, it is shutting down, or it is at its connection limit), each
 * other node is tried once, immediately and outside the budget.
 *
 * Partitions. After QUORATE_UNAVAILABLE or an answer from fallback nodes alone, the library asks
 * the key's owners and a few other endpoints, each once.
 *
 * Unknown outcomes. Any other failure of a write sets `unknown` in the result: the write may still
 * take effect. It is safe to repeat the write with the same causal context. Repeating it without a
 * context may create a second sibling.
 *
 * A new connection starts with a ping and carries requests only after the node has answered. Until
 * then any request, including a put or a delete, may be sent to another node instead.
 *
 * Bytes. Keys, buckets, values and contexts are arbitrary bytes, without a terminating NUL. A key
 * has 1 to 2048 bytes, a bucket name 1 to 255, and a value by default up to 8 MiB.
 *
 * Ownership. Arguments are copied before the call returns. The caller owns the result of a blocking
 * call and frees it with quorate_result_free. The library owns a result passed to a callback, which
 * is valid until the callback returns. Everything that a result points to has the same lifetime as
 * the result.
 *
 * Options. A zeroed options struct selects the defaults, and so does NULL.
 *
 * Threads. Only one thread at a time may use a client. Clients share nothing, so give each thread
 * its own. Use an attached client only on its loop's thread.
 *
 * Signals. Neither the library nor libuv suppresses SIGPIPE. Call signal(SIGPIPE, SIG_IGN), or a
 * node that crashes at the wrong moment terminates your program.
 *
 * Conditional writes and quorate_update: quorate_if.h. Counters, sets and hashes: quorate_types.h.
 * Listing keys: quorate_keys.h. Topology changes: quorate_plan.h. Users and permissions:
 * quorate_access.h. TLS: quorate_tls.h. The change feed: quorate_changes.h. Locks:
 * quorate_lock.h.
 *
 * Memory. The library aborts if malloc returns NULL.
 */
#ifndef QUORATE_H
#define QUORATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- errors ---------------------------------------------------------------------------------- */

/* 0 is success. The numbers never change; later versions may add new ones. */
/* clang-format off */
enum quorate_err {
    QUORATE_OK             = 0,
    QUORATE_INVALID        = -1,  /* malformed or contradictory request */
    QUORATE_TOO_LARGE      = -2,  /* beyond a limit */
    QUORATE_NOT_FOUND      = -3,  /* not found (for a get of a missing key, see `found`) */
    QUORATE_UNAVAILABLE    = -4,  /* too few replicas are reachable for the quorum */
    QUORATE_TIMEOUT        = -5,  /* not enough answers in time; outcome of a write unknown */
    QUORATE_OVERLOADED     = -6,  /* a bounded queue or budget is full, here or at the node */
    QUORATE_DISK_FULL      = -7,  /* the node's disk or the bucket's quota is full */
    QUORATE_DAMAGED        = -8,  /* stored bytes fail their checksum */
    QUORATE_CONFLICT       = -9,  /* siblings where one value was asked for */
    QUORATE_PRECONDITION   = -10, /* the condition of the request is not met */
    QUORATE_NO_CLUSTER     = -11, /* the node belongs to no cluster yet: see quorate_cluster_init */
    QUORATE_CLUSTER_EXISTS = -12, /* the cluster was already initialised */
    QUORATE_WRONG_CLUSTER  = -13, /* the other side belongs to another cluster */
    QUORATE_TOKEN          = -14, /* the context is malformed or belongs to another key */
    QUORATE_METHOD         = -15, /* the node does not know the request */
    QUORATE_PROTOCOL       = -16, /* the other side does not speak the protocol */
    QUORATE_CONNECT        = -17, /* cannot connect */
    QUORATE_CLOSED         = -18, /* closed before the answer; outcome of a write unknown */
    QUORATE_IO             = -19, /* an input or output operation failed */
    QUORATE_NOT_SERVING    = -20, /* this replica of the shard is incomplete */
    QUORATE_COLLISION      = -21, /* another key with the same 128-bit hash is stored */
    QUORATE_SIBLINGS       = -22, /* too many siblings: write with a context to resolve them */
    QUORATE_READ_ONLY      = -23, /* the storage is read-only */
    QUORATE_LOCKED         = -24, /* another process holds the data directory */
    QUORATE_MAP_FULL       = -25, /* the memory map must grow */
    QUORATE_AGAIN          = -26, /* not yet: more bytes or more time are needed */
    QUORATE_SHUTDOWN       = -27, /* the node is shutting down */
    QUORATE_STALE          = -28, /* made with an older topology epoch or actor */
    QUORATE_INTERNAL       = -29, /* a bug in quorate */
    QUORATE_KIND           = -30, /* the key holds another kind of value */
    QUORATE_DENIED         = -31, /* permission denied: see quorate_access.h */
    QUORATE_GAP            = -32  /* the feed cannot continue: see quorate_changes.h */
};
/* clang-format on */

/* Returns a static string: "TIMEOUT" for QUORATE_TIMEOUT, "OK" for 0, and so on. */
const char *quorate_err_name(int err);

/* Returns a static string that describes the error in a lower-case phrase. */
const char *quorate_err_text(int err);

/* Returns the library's version as a static string, such as "0.1.0". */
const char *quorate_version(void);

/* ---- bytes and keys -------------------------------------------------------------------------- */

struct quorate_bytes {
    const void *data; /* may be NULL when size is 0 */
    size_t size;      /* bytes */
};

struct quorate_key {
    struct quorate_bytes bucket; /* size 0: the bucket "default" */
    struct quorate_bytes key;
};

/* The bytes of a NUL-terminated string; NULL gives zero bytes. */
static inline struct quorate_bytes quorate_text(const char *text)
{
    struct quorate_bytes bytes = {text, text ? strlen(text) : 0};

    return bytes;
}

static inline struct quorate_bytes quorate_bytes(const void *data, size_t size)
{
    struct quorate_bytes bytes = {data, size};

    return bytes;
}

/* Makes a key from two NUL-terminated strings. */
static inline struct quorate_key quorate_key(const char *bucket, const char *key)
{
    struct quorate_key both = {quorate_text(bucket), quorate_text(key)};

    return both;
}

/* ---- results --------------------------------------------------------------------------------- */

/* The unique ID of a write within a shard: an actor (one per start of a node) and a counter. */
struct quorate_dot {
    uint64_t actor;
    uint64_t counter;
};

struct quorate_value {
    struct quorate_bytes value;
    struct quorate_dot dot;
    uint64_t stamp;      /* orders versions: stamp_ms << 16 and a counter for equal milliseconds */
    uint64_t stamp_ms;   /* when it was written, milliseconds since 1970 */
    uint64_t expires_ms; /* milliseconds since 1970; 0: never */
};

/* One replica in an explanation. Strings are NUL-terminated. */
struct quorate_replica {
    const char *node; /* name */
    const char *role; /* "owner", or "guest" for a fallback node */
    bool asked;
    bool repaired;                  /* it was stale and received a read repair */
    int64_t answered_us;            /* microseconds since the request arrived; -1: no answer yet */
    const struct quorate_dot *dots; /* of the versions that it returned */
    size_t dot_count;
    const char *outcome; /* "ok", "hedge", "repaired", "" or the name of an error */
};

/* How a request was executed. Set the `explain` option to get it. */
struct quorate_explain {
    uint32_t shard;
    uint64_t epoch;                         /* of the topology */
    const char *coordinator;                /* name of the node that executed it */
    const struct quorate_replica *replicas; /* owners in order, then fallback nodes */
    size_t replica_count;
    const char *const *trace; /* the coordinator's decisions, in order */
    size_t trace_count;
};

/* Properties of a bucket. */
struct quorate_bucket {
    bool lww;         /* last-write-wins; false: a read returns all siblings */
    int r, w, pr, pw; /* default consistency levels; see QUORATE_LEVEL_* */
    uint64_t ttl_ms;  /* default time to live; 0: no expiry */
    bool strict;      /* always use strict quorums, regardless of the request */
};

/* Approximate limits on a bucket in the whole cluster; 0: no limit. */
struct quorate_quota {
    uint64_t max_rate;  /* requests a second; more fail with QUORATE_OVERLOADED */
    uint64_t max_bytes; /* of keys and values; then puts fail with QUORATE_DISK_FULL */
};

/* A member, as seen by the node that answered. */
struct quorate_member {
    uint64_t id;
    const char *name;
    const char *zone; /* "": none */
    const char *host;
    const char *client_address; /* "host:port" */
    const char *peer_address;
    const char *state; /* "alive", "suspect", "dead", "left" or "unknown", by gossip */
    uint32_t weight;
    uint32_t shards; /* owned */
    bool linked;     /* the node that answered is connected to it, or is this member */
    bool owner;      /* belongs to the topology; false: only seen by gossip */
    uint64_t epoch;  /* of the topology that it reports */
};

struct quorate_topology {
    uint64_t epoch; /* 0: no cluster yet */
    uint64_t cluster;
    uint32_t shards; /* the initial count, which scans use even after shards have doubled */
    uint32_t replicas;
    const struct quorate_member *members;
    size_t member_count;
    uint32_t shared_hosts;               /* cluster_init: shards with two replicas on one host */
    const struct quorate_record *record; /* see quorate_plan.h; NULL: no cluster */
    const char *const *member_regions;   /* by index into members, as configured; "": none */
};

#include "quorate_status.h"

/* The state of the last requested compaction of a node's data file. */
enum quorate_compaction_state {
    QUORATE_COMPACTION_IDLE, /* none since the node started */
    QUORATE_COMPACTION_RUNNING,
    QUORATE_COMPACTION_DONE,
    QUORATE_COMPACTION_FAILED /* nothing has changed */
};

struct quorate_compaction {
    enum quorate_compaction_state state;
    int err;             /* failed: QUORATE_OVERLOADED (the node writes too fast), ... */
    const char *message; /* on failure, what to do; otherwise "" */
    uint64_t bytes_before, bytes_after; /* size of the data file; bytes_after is set when done */
    uint64_t elapsed_ms;
};

/* A key returned by a scan. */
struct quorate_item {
    struct quorate_key key;
    const struct quorate_value *values; /* at least one */
    size_t value_count;
    struct quorate_bytes context;
};

/* A member of a set, or a field of a hash. */
struct quorate_field {
    struct quorate_bytes name;
    struct quorate_bytes value; /* hash fields only */
    uint64_t expires_ms;        /* milliseconds since 1970; 0: never */
};

/* One node's replica of a shard. Replicas with the same clock bytes have seen the same writes, and
   must have the same digest. */
struct quorate_copy {
    uint32_t shard;
    bool owner;                 /* false: a fallback replica, deleted after hinted handoff */
    bool complete;              /* false: the owner is waiting for a full shard transfer */
    uint64_t keys;              /* keys that have a value */
    uint64_t bytes;             /* of buckets, keys and values */
    uint64_t digest;            /* over keys and dots of values that do not expire */
    uint64_t dots;              /* writes and deletes seen */
    uint64_t dots_logged;       /* dots kept for anti-entropy until every owner has them */
    uint64_t unknown;           /* corrupt keys not yet rebuilt */
    struct quorate_bytes clock; /* the shard clock; equal clocks have equal bytes */
};

/* A key on one replica, with the dots of its values. */
struct quorate_held {
    struct quorate_bytes hash; /* 16 bytes; orders the keys of a shard */
    struct quorate_key key;    /* the bucket is empty if the replica knows only the hash */
    const struct quorate_dot *dots;
    size_t dot_count;
};

/* The result of any request. Fields that a request does not set are zero. */
struct quorate_result {
    int err;             /* 0 or QUORATE_* */
    const char *message; /* describes err, without its name; "" on success */
    bool unknown;        /* a failed write that may nevertheless take effect, now or later */

    /* get; put, delete and expire fill dot, context, acks, w */
    bool found;
    const struct quorate_value *values; /* one, or several siblings; sorted by dot */
    size_t value_count;
    struct quorate_bytes context; /* causal context: pass it to a write to replace these values */
    struct quorate_dot dot;       /* of this write */
    uint32_t replies;             /* replicas that answered a get */
    uint32_t acks;                /* replicas that have a write on stable storage */
    uint32_t r, w;                /* as resolved to numbers */
    bool unanimous;               /* all replicas that answered a get agreed */
    const struct quorate_explain *explain; /* NULL unless requested */

    /* scan */
    const struct quorate_item *items;
    size_t item_count;
    bool more;                  /* call again with `after` */
    struct quorate_bytes after; /* 16 bytes */

    /* replicas, held */
    const struct quorate_copy *copies; /* if `more`, continue after the last shard */
    size_t copy_count;
    const struct quorate_held *held; /* more and after as for a scan */
    size_t held_count;

    /* other requests */
    const struct quorate_bucket *bucket;     /* bucket_show, bucket_set: as they are now */
    const struct quorate_topology *topology; /* topology, cluster_init */
    const struct quorate_status *status;     /* status; ping sets the first five fields */
    const struct quorate_compaction *compaction;

    /* client-side details */
    const char *address; /* of the last node tried; "" if there was none */
    uint32_t attempts;   /* number of attempts */
    uint64_t elapsed_us;

    const struct quorate_plan *plan; /* of the calls in quorate_plan.h */
    const char *source;  /* of `bucket`: "bucket" (its own), "cluster" (the defaults), "unknown" */
    uint64_t expires_ms; /* expire, with found: milliseconds since 1970; 0: never */
    const struct quorate_listing *listing; /* of quorate_keys.h */

    /* typed buckets: see quorate_types.h */
    int64_t number;                     /* the counter's new value */
    bool replaced;                      /* put, delete: the coordinator saw an existing value */
    const struct quorate_field *fields; /* more and after as for a scan */
    size_t field_count;
    const struct quorate_access *access;   /* of quorate_access.h */
    const struct quorate_changes *changes; /* of quorate_changes.h */
    struct quorate_quota quota;            /* of `bucket` */

    /* Reads: only fallback nodes answered, and they hold only what was written while the owners
       were unreachable. If they have nothing, the read also fails with QUORATE_UNAVAILABLE,
       unless pr is QUORATE_LEVEL_NONE. With pr = 1, it always fails. */
    bool fallback_only;
    /* How many of `replies` or `acks` are fallback nodes; the others are owners. */
    uint32_t fallbacks;
};

/* Frees the result of a blocking call. Accepts NULL. */
void quorate_result_free(struct quorate_result *result);

/* Gets the single value of a result. Returns QUORATE_CONFLICT if there are siblings,
   QUORATE_NOT_FOUND if there is no value, or the result's own error. *out is unchanged on error. */
int quorate_result_value(const struct quorate_result *result, struct quorate_bytes *out);

/* ---- options --------------------------------------------------------------------------------- */

/* A consistency level: one of these, or a number up to the replication factor (else INVALID). */
enum {
    QUORATE_LEVEL_DEFAULT = 0, /* the bucket's; else quorum for r and w, none for pr and pw */
    QUORATE_LEVEL_ONE = -2,
    QUORATE_LEVEL_QUORUM = -3, /* more than half */
    QUORATE_LEVEL_ALL = -4,
    QUORATE_LEVEL_NONE = -5,  /* zero replicas: overrides the bucket's pr or pw */
    QUORATE_LEVEL_LOCAL = -6, /* r, w: more than half in one region; see quorate_location.h */
    QUORATE_LEVEL_EACH = -7   /* w: more than half in every region */
};

struct quorate_client_options {
    uint32_t timeout_ms;    /* default request timeout; 0: 2000; at most 60000 */
    uint32_t connect_ms;    /* for one attempt to connect; 0: up to the request's timeout */
    uint32_t connections;   /* per node; 0: 2; at most 16 */
    uint32_t in_flight_max; /* further requests fail with QUORATE_OVERLOADED; 0: 4096 */
    bool no_retry;          /* one attempt per request */
    bool no_routing;        /* send to any endpoint instead of an owner of the key */
};

struct quorate_get_options {
    int r;       /* replicas that must answer */
    int pr;      /* how many of those must be owners, not fallback nodes */
    bool strict; /* strict quorum: only owners count */
    bool explain;
    uint32_t timeout_ms; /* 0: the client's */
};

/* What a write without a causal context replaces. */
enum quorate_blind {
    QUORATE_BLIND_DEFAULT,  /* siblings, or overwrite in a last-write-wins bucket */
    QUORATE_BLIND_SIBLINGS, /* nothing: the value is added as a sibling */
    QUORATE_BLIND_OVERWRITE /* every value that the coordinator has seen */
};

struct quorate_put_options {
    struct quorate_bytes context; /* from a get of this key; replaces the values it returned */
    enum quorate_blind blind;     /* used without a context */
    int w;                        /* replicas that must have it on stable storage */
    int pw;                       /* how many of those must be owners, not fallback nodes */
    bool strict;                  /* strict quorum: only owners count */
    bool explain;
    uint64_t ttl_ms;     /* put only: time to live; 0: the bucket's */
    uint32_t timeout_ms; /* 0: the client's */
};

struct quorate_expire_options {
    int r;       /* owners that must answer the read; default: the bucket's, at least a quorum */
    int w, pw;   /* as for a put */
    bool strict; /* use a strict quorum for the write as well */
    bool explain;
    uint32_t timeout_ms; /* for the read and the write together; 0: the client's */
};

struct quorate_scan_options {
    uint32_t shard;             /* 0 to the topology's shards - 1 */
    struct quorate_bytes after; /* where the last scan ended; empty: from the start */
    uint32_t items_max;         /* 0: 1024, which is also the maximum */
    uint32_t timeout_ms;        /* 0: the client's */
};

/* Which properties quorate_bucket_set changes. */
enum {
    QUORATE_BUCKET_LWW = 1,
    QUORATE_BUCKET_R = 2,
    QUORATE_BUCKET_W = 4,
    QUORATE_BUCKET_PR = 8,
    QUORATE_BUCKET_PW = 16,
    QUORATE_BUCKET_TTL = 32,
    QUORATE_BUCKET_STRICT = 64,
    /* Restores all properties to their defaults; use it alone. Earlier releases reject it. */
    QUORATE_BUCKET_RESET = 128
};

struct quorate_cluster_options {
    uint32_t nodes;      /* the exact number of members in gossip; at least `replicas` */
    uint32_t shards;     /* a power of two up to 65536; 0: 256 */
    uint32_t replicas;   /* 1 to 7; 0: 3 */
    uint32_t timeout_ms; /* 0: 15000 */
};

/* ---- clients --------------------------------------------------------------------------------- */

struct quorate_client;

/* libuv's uv_loop_t. */
struct uv_loop_s;

/* The default port, both for endpoints and for a node's listener. */
enum { QUORATE_PORT = 7400 };

/* Creates a blocking client with its own event loop. `endpoints` lists any nodes of the cluster as
   "host:port" or "[IPv6]:port", separated by commas or spaces. Host names are resolved when needed.
   If the endpoints turn out to belong to two clusters, requests fail with QUORATE_WRONG_CLUSTER and
   a message that names both; earlier writes went to one of the two. This call sends nothing, so its
   only errors are QUORATE_INVALID (missing or malformed endpoints) and QUORATE_IO (out of file
   descriptors). *out is unchanged on error. */
int quorate_open(const char *endpoints, const struct quorate_client_options *options,
                 struct quorate_client **out);

/* Creates a client on the application's loop, for the *_start calls. The client keeps the loop
   alive while it has connections or requests in flight. */
int quorate_attach(struct uv_loop_s *loop, const char *endpoints,
                   const struct quorate_client_options *options, struct quorate_client **out);

/* Closes a client. Accepts NULL, and may be called from a callback. Requests in flight fail with
   QUORATE_CLOSED; their callbacks run before this call returns, and any requests that those
   callbacks start are dropped. An attached client is freed only after its loop has closed the
   handles, so run the loop until uv_run returns 0 before calling uv_loop_close. */
void quorate_close(struct quorate_client *client);

struct quorate_levels {
    int r, w, pr, pw;
    bool strict;
};

/* Sets this client's default levels for the keys of one bucket; NULL removes them. They apply to
   every call that does not give a level itself, except locks, and override the bucket's properties.
   Returns QUORATE_TOO_LARGE if no bucket can have this name. */
int quorate_use_levels(struct quorate_client *client, struct quorate_bytes bucket,
                       const struct quorate_levels *levels);

/* ---- blocking calls -------------------------------------------------------------------------- */

/* Each call returns result->err within the request's timeout plus 100 ms. The node enforces the
   timeout, so that its answer can say what was missing. `out` may be NULL if only the error
   matters. Otherwise *out is always set, even on failure (it carries the message), and must be
   freed with quorate_result_free. These calls require a client from quorate_open (otherwise they
   return QUORATE_INVALID) and must not be made from a callback. */

/* Reads a key. A missing key is not an error: the call returns 0 and `found` is false. */
int quorate_get(struct quorate_client *client, struct quorate_key key,
                const struct quorate_get_options *options, struct quorate_result **out);

/* Reads many keys, as many at once as in_flight_max allows. `results` must have room for `count`
   pointers. results[i] is set to the result for keys[i], even on failure, and must be freed with
   quorate_result_free. Returns 0, or the error of the first key that failed. The timeout applies to
   each key separately. */
int quorate_get_many(struct quorate_client *client, const struct quorate_key *keys, size_t count,
                     const struct quorate_get_options *options, struct quorate_result **results);

/* Writes a value, which may be empty. */
int quorate_put(struct quorate_client *client, struct quorate_key key, struct quorate_bytes value,
                const struct quorate_put_options *options, struct quorate_result **out);

/* Deletes the values that the context covers. Deleting a missing key is not an error. */
int quorate_delete(struct quorate_client *client, struct quorate_key key,
                   const struct quorate_put_options *options, struct quorate_result **out);

struct quorate_write {
    struct quorate_key key;
    struct quorate_bytes value;   /* not used by a delete */
    struct quorate_bytes context; /* used instead of options->context; may be empty */
};

/* Write or delete many keys, with results as for quorate_get_many. The writes are concurrent and
   independent: if one fails, the others are still made. */
int quorate_put_many(struct quorate_client *client, const struct quorate_write *writes,
                     size_t count, const struct quorate_put_options *options,
                     struct quorate_result **results);
int quorate_delete_many(struct quorate_client *client, const struct quorate_write *writes,
                        size_t count, const struct quorate_put_options *options,
                        struct quorate_result **results);

/* Sets a key to expire ttl_ms from now; 0 removes the expiry. A node reads the value and writes it
   back with the context of that read. Nothing is written if the key is missing (the call returns 0
   and `found` is false) or has siblings (QUORATE_CONFLICT). A concurrent put is not lost: it
   becomes a sibling, or wins in a last-write-wins bucket. The value may survive a concurrent
   delete. */
int quorate_expire(struct quorate_client *client, struct quorate_key key, uint64_t ttl_ms,
                   const struct quorate_expire_options *options, struct quorate_result **out);

/* Reads the keys of one shard from a single owner, in hash order. */
int quorate_scan(struct quorate_client *client, const struct quorate_scan_options *options,
                 struct quorate_result **out);

int quorate_bucket_show(struct quorate_client *client, struct quorate_bytes bucket,
                        struct quorate_result **out);

/* Changes the properties selected by `set` (QUORATE_BUCKET_*). With QUORATE_BUCKET_RESET, pass NULL
   for `properties`. */
int quorate_bucket_set(struct quorate_client *client, struct quorate_bytes bucket, unsigned set,
                       const struct quorate_bucket *properties, struct quorate_result **out);

/* Show or change the cluster's defaults, which apply to every bucket that has no properties of its
   own. */
int quorate_defaults_show(struct quorate_client *client, struct quorate_result **out);
int quorate_defaults_set(struct quorate_client *client, unsigned set,
                         const struct quorate_bucket *properties, struct quorate_result **out);

/* Replaces both quotas of a bucket. */
int quorate_quota_set(struct quorate_client *client, struct quorate_bytes bucket,
                      struct quorate_quota quota, struct quorate_result **out);

/* Creates a cluster from the gossip pool. A second call fails with QUORATE_CLUSTER_EXISTS. */
int quorate_cluster_init(struct quorate_client *client,
                         const struct quorate_cluster_options *options,
                         struct quorate_result **out);

/* Gets the topology and the states of its members, as one node sees them. */
int quorate_topology(struct quorate_client *client, struct quorate_result **out);

/* Gets the status of the node at `address` ("host:port"; NULL: any endpoint). A timeout_ms of 0
   selects the client's timeout. */
int quorate_status(struct quorate_client *client, const char *address, uint32_t timeout_ms,
                   struct quorate_result **out);

/* Pings a node, with the same arguments. The result's elapsed_us is the round-trip time. */
int quorate_ping(struct quorate_client *client, const char *address, uint32_t timeout_ms,
                 struct quorate_result **out);

/* Gets the state of data file compaction on the node at `address` ("host:port"). With `start`, also
   starts a compaction if none is running. The node copies its data file, without the free pages, in
   the background, which needs as much free disk space as the live data. The call returns at once:
   poll without `start` until the state is no longer QUORATE_COMPACTION_RUNNING. A timeout_ms of 0
   selects the client's timeout. */
int quorate_compact(struct quorate_client *client, const char *address, bool start,
                    uint32_t timeout_ms, struct quorate_result **out);

/* Inspect the local data of the node at `address` ("host:port"). quorate_replicas lists its
   replicas from `first_shard` on, and quorate_held lists the keys of one replica in hash order.
   They are meant for comparing nodes, and may show writes that are not yet durable. A timeout_ms of
   0 selects the client's timeout. */
int quorate_replicas(struct quorate_client *client, const char *address, uint32_t first_shard,
                     uint32_t timeout_ms, struct quorate_result **out);
int quorate_held(struct quorate_client *client, const char *address,
                 const struct quorate_scan_options *options, struct quorate_result **out);

/* ---- asynchronous calls ---------------------------------------------------------------------- */

/* A completion callback. It is called exactly once, from the loop or from quorate_close, and never
   before the *_start call has returned. `call` may be NULL. */
struct quorate_done {
    void (*call)(void *data, const struct quorate_result *result);
    void *data;
};

static inline struct quorate_done
quorate_done(void (*call)(void *data, const struct quorate_result *result), void *data)
{
    struct quorate_done done = {call, data};

    return done;
}

/* Asynchronous versions of the blocking calls. All errors are reported to the callback. */
void quorate_get_start(struct quorate_client *client, struct quorate_key key,
                       const struct quorate_get_options *options, struct quorate_done done);
void quorate_put_start(struct quorate_client *client, struct quorate_key key,
                       struct quorate_bytes value, const struct quorate_put_options *options,
                       struct quorate_done done);
void quorate_delete_start(struct quorate_client *client, struct quorate_key key,
                          const struct quorate_put_options *options, struct quorate_done done);
void quorate_expire_start(struct quorate_client *client, struct quorate_key key, uint64_t ttl_ms,
                          const struct quorate_expire_options *options, struct quorate_done done);
void quorate_scan_start(struct quorate_client *client, const struct quorate_scan_options *options,
                        struct quorate_done done);
void quorate_topology_start(struct quorate_client *client, struct quorate_done done);
void quorate_status_start(struct quorate_client *client, const char *address, uint32_t timeout_ms,
                          struct quorate_done done);

/* Returns the number of requests whose callbacks have not run yet. */
size_t quorate_in_flight(const struct quorate_client *client);

#include "quorate_if.h"
#include "quorate_types.h"

#ifdef __cplusplus
}
#endif

#endif
