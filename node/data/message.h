// SPDX-License-Identifier: Apache-2.0
// What is said: requests and replies of clients, and the messages of nodes among themselves. Plain
// structs; node/wire turns them into bytes and back. All slices are borrowed.
#ifndef NODE_DATA_MESSAGE_H
#define NODE_DATA_MESSAGE_H

#include "node/data/access_key.h"
#include "node/data/compaction.h"
#include "node/data/feed/feed.h"
#include "node/data/key.h"
#include "node/data/object.h"
#include "node/data/observed.h"
#include "node/data/repair.h"
#include "node/data/status.h"
#include "node/data/term.h"
#include "node/data/topology.h"

// ---- requests -----------------------------------------------------------------------------------

enum method {
    METHOD_PING,
    METHOD_GET,
    METHOD_PUT,
    METHOD_DELETE,
    METHOD_SCAN,
    METHOD_BUCKET_SET,
    METHOD_BUCKET_SHOW,
    METHOD_CLUSTER_INIT,
    METHOD_TOPOLOGY,
    METHOD_STATUS,
    METHOD_REPLICAS, // the replicas that the node asked holds itself
    METHOD_HELD,     // the keys of one of them
    METHOD_COMPACT,  // the tree of the node asked: how it stands, or begin
    METHOD_PLAN,     // another set of members, other owners
    METHOD_EXPIRE,   // the value stays, with another expiry
    METHOD_KEYS,     // the keys of one bucket that the node asked holds itself
    METHOD_ADD,      // to the number under a key of a typed bucket
    METHOD_GROUP,    // the records of one group of a typed bucket; without a key: of all groups
    METHOD_LOGIN,    // who speaks on this connection: answered before the machine hears of it
    METHOD_ACCESS,   // users and their rights
    METHOD_SIZES,    // keys and bytes of each bucket in the cluster
    METHOD_TOP,      // the recent load that the node asked has received
    METHOD_SLOW,     // its slow requests
    METHOD_CHANGES,  // a page of the change feed
    METHOD_COUNT     // nodes tell each other these numbers
};

// The name on the wire: "ping", "get", "put", "delete", "scan", "bucket_set", "bucket_show",
// "cluster_init", "topology", "status", "replicas", "held", "compact", "plan", "expire", "keys",
// "add", "group", "login", "access", "sizes", "top", "slow", "changes".
const char *method_name(enum method method);

// The same in sentences for people: the words of the command line ("cluster init").
const char *method_title(enum method method);

// Whether it changes something: done twice is not the same as done once.
bool method_writes(enum method method);

// Whether it reads or writes the data of one key.
bool method_has_key(enum method method);

// How many replicas: a number 0..REPLICAS_MAX or one of these. They are resolved by level_resolve.
enum level {
    LEVEL_DEFAULT = -1, // the bucket's default, else quorum (r, w) or 0 (pr, pw)
    LEVEL_ONE = -2,
    LEVEL_QUORUM = -3, // N / 2 + 1
    LEVEL_ALL = -4,
    LEVEL_UNUSED = -5, // the C interface, which shares these numbers, has QUORATE_LEVEL_NONE here
    LEVEL_LOCAL = -6,  // a majority of the replicas in the coordinator's region
    LEVEL_EACH = -7,   // writes only: a majority of the replicas in every region
    LEVEL_LAST = LEVEL_EACH
};

// The number that a level stands for with `replicas` copies; -1 when it is beyond 0..replicas.
// For `local` and `each`, these are the copies of one region.
int level_resolve(int level, uint32_t replicas);

// "one", "quorum", "all", "local", "each" or a number. ERR_INVALID otherwise.
int level_read(struct slice text, int *out_level);

// The word for a level that is not a number, "default" included.
const char *level_name(int level);

// The longest time to live, 557 years: a sum with the time of day cannot wrap.
#define TTL_MS_MAX ((uint64_t)1 << 44)

// What a write without a token supersedes.
enum blind {
    BLIND_DEFAULT,  // by the bucket's rule: siblings, or overwrite under lww
    BLIND_SIBLINGS, // nothing: it stands beside what is there
    BLIND_OVERWRITE // all that the coordinating replica has seen
};

// What must hold for a put or a delete to be done. The shard's leader judges it, one write of a key
// after the other, so that of several that ask for the same one wins.
enum condition {
    CONDITION_NONE,
    CONDITION_ABSENT,    // there is no value
    CONDITION_PRESENT,   // there is one
    CONDITION_UNCHANGED, // the key is as the token has seen it: no version that it does not cover
    CONDITION_ANY        // nothing: it takes its turn among those that state something
};
extern const char *const condition_names[]; // "none", "absent", ... as above, then NULL

enum conflict_rule {
    CONFLICT_SIBLINGS, // a read shows all concurrent versions
    CONFLICT_LWW       // a read shows the one with the highest stamp
};
extern const char *const conflict_names[]; // "siblings", "lww", then NULL

// Properties of a bucket, or the cluster's defaults: those of each bucket that has none of its own.
struct bucket_properties {
    enum conflict_rule conflict;
    int r, w, pr, pw; // levels
    uint64_t ttl_ms;  // default time to live; 0: for ever
    bool strict;      // no guests, whatever a request says
};

// All zero but levels LEVEL_DEFAULT: a cluster's defaults before anybody sets them.
extern const struct bucket_properties bucket_properties_default;

// Whose properties a reply tells.
enum properties_source {
    PROPERTIES_UNKNOWN,   // a node of the first release does not say
    PROPERTIES_OF_BUCKET, // its own
    PROPERTIES_OF_CLUSTER // the defaults
};
extern const char *const properties_source_names[]; // "unknown", "bucket", "cluster", then NULL

// Which properties a bucket_set changes.
enum {
    BUCKET_SET_CONFLICT = 1,
    BUCKET_SET_R = 2,
    BUCKET_SET_W = 4,
    BUCKET_SET_PR = 8,
    BUCKET_SET_PW = 16,
    BUCKET_SET_TTL = 32,
    BUCKET_SET_STRICT = 64
};

enum { PUT_SET_EXPIRES = 256 }; // in request.set of a put or expire: it has expires_ms

// A bucket's properties as the value of its key in the system bucket: one canonical layout:
// u8 version (1, or 2 when strict), u8 conflict, i8 r, w, pr, pw, varint ttl_ms.
void bucket_properties_encode(const struct bucket_properties *properties, struct buffer *out);
int bucket_properties_decode(struct slice bytes, struct bucket_properties *out);

// What is done with the staged plan (data/step.h).
enum plan_action {
    PLAN_SHOW,   // what it would lead to
    PLAN_ADD,    // one more step
    PLAN_COMMIT, // it begins; with steps: these, whatever is staged
    PLAN_ABORT   // it is dropped; with none staged: what is about to change hands stays
};

extern const char *const plan_action_names[]; // "show", "add", "commit", "abort", then NULL

// What is done about users and rights.
enum access_action {
    ACCESS_SHOW,
    ACCESS_ON,       // from now on only users are served, each with his rights
    ACCESS_OFF,      // everybody is
    ACCESS_ADD,      // a new user
    ACCESS_PASSWORD, // another one, or none
    ACCESS_REMOVE,
    ACCESS_GIVE, // rights
    ACCESS_TAKE,
    ACCESS_KEY, // a key for a user
    ACCESS_REMOVE_KEY,
    ACCESS_SEAL,      // from now on contexts have a seal; those without are taken as well
    ACCESS_SEAL_ONLY, // .. and those without are not
    ACCESS_UNSEAL,
    ACCESS_EXPORT // the whole list with its secrets, for a backup
};

// "show", "on", "off", "add", "password", "remove", "grant", "revoke", "key", "remove-key", "seal",
// "seal-only", "unseal", "export", then NULL
extern const char *const access_action_names[];

enum {
    TIMEOUT_MS_DEFAULT = 2000,
    TIMEOUT_MS_MAX = 60000,
    SCAN_ITEMS_MAX = 1024,
    SCAN_BYTES_MAX = 1 << 20
};

enum lock_mode { LOCK_NONE, LOCK_SHARED, LOCK_EXCLUSIVE };

// How a request of the Redis front end uses the lock of its key (core/lock.c).
struct lock_use {
    uint64_t id;   // of the command, unique at its node; 0: the lock is held for this request only
    uint8_t mode;  // enum lock_mode
    bool releases; // this is the command's last request
    bool is_bare;  // a get that reads nothing: it releases the lock, or holds it for its timeout
};

struct request {
    enum method method;
    // get, put, delete, expire, keys, add, group; bucket of bucket_set and bucket_show: empty for
    // the cluster's defaults; scan: only its records, or empty
    struct slice bucket;
    struct slice key;
    struct slice value;
    struct slice token; // binary, see token_encode
    enum blind blind;   // used without a token
    enum condition condition;
    bool has_token;
    bool latest;      // get: the leader answers, so that it shows every write acknowledged before
    int r, w, pr, pw; // levels
    bool strict;      // no guests
    bool explain;
    uint64_t ttl_ms;     // put; 0: the bucket's default. expire, with BUCKET_SET_TTL; 0: for ever
    uint64_t expires_ms; // with PUT_SET_EXPIRES, instead of ttl_ms: since 1970; 0: never
    uint32_t timeout_ms; // 0: TIMEOUT_MS_DEFAULT
    int64_t amount;      // add; 1 unless it is said
    // held; replicas: the first shard; scan: by the first number of shards that the cluster had
    uint32_t shard;
    struct slice after; // scan, held, keys, group: tree key to start behind, or empty
    uint32_t items_max; // 0: SCAN_ITEMS_MAX
    // group, in "$redis.": only how many fields or members it has, as the rest of the key says (see
    // reply.has_count)
    bool counts;
    // group: in the order of positions (data/span.h). `reverse`, `from` and `to` imply `ordered`.
    bool ordered;
    bool reverse;
    // keys; sizes: of the names of buckets. No method has both members of a union.
    union {
        struct slice prefix; // that they begin with
        struct slice from;
    };
    union {
        struct slice behind; // only those greater than this one; empty: all
        struct slice to;
    };
    // compact; sizes: counts again instead of using an earlier result
    bool start;
    // bucket_set
    uint32_t set; // BUCKET_SET_*
    bool reset;   // as if it had never been set; then `set` is 0. slow: empties the log
    union {
        struct bucket_properties properties;
        struct feed_options feed; // changes
    };
    // plan
    enum plan_action plan;
    struct slice steps; // lines; in a cluster_init, the replica counts by region, if any

    // login, access
    struct slice user;
    // login: the password; access: what is stored of it (net/secret.h), or the secret of `key`
    struct slice secret;
    // access: with `bucket` and `prefix`, which are empty for all; `key` is the id of a key
    enum access_action access;
    uint32_t rights; // ACCESS_READ, ...

    // status, topology, within the node: the node itself asks, about this member; 0: somebody else
    uint64_t about;

    // Set by the Redis front end only. An expire under an exclusive lock brings the value, token
    // and stamp that the command has read. An add under one comes from a script: it brings the
    // digits that the script has read of a string, and may state an expiry as a put does.
    struct lock_use lock;
    uint64_t read_expires_ms; // such an expire: the deadline that the value had; 0: none
    bool is_authorized;       // the permissions of the whole command have been checked
    bool is_continued;        // the command has begun: overload and shutdown let it finish

    // a write, within the node (core/behind.c): its key has been read for it; and why the node's
    // own copy has not taken what was read, or 0
    bool has_read;
    bool needs_majority; // it fails unless a majority answers that read
    int16_t repair_err;

    // expire, within the node: the value as it was read, on its way to be written again
    uint32_t reads;     // how often, beyond the first time
    uint64_t stamp;     // 0: that of now
    struct slice trace; // how it was read; good for a step

    // cluster_init
    uint32_t nodes;  // that gossip must see, exactly
    uint32_t shards; // held, replicas: how many the asker counts; 0: as many as at first
    uint32_t replicas;
};

// All fields at their defaults for the method.
void request_init(struct request *request, enum method method);

// The time to live that is left at `now_ms` of a put with PUT_SET_EXPIRES: at least 1, or 0 if the
// value never expires.
static inline uint64_t request_ttl_left(const struct request *request, uint64_t now_ms)
{
    return request->expires_ms > now_ms ? request->expires_ms - now_ms : request->expires_ms != 0;
}

// How long the node may wait before the request's timeout begins to count.
static inline uint32_t request_wait_ms(const struct request *request)
{
    return request->method == METHOD_CHANGES ? request->feed.wait_ms : 0;
}

static inline bool request_is_ordered(const struct request *request)
{
    return request->method == METHOD_GROUP &&
           (request->ordered || request->reverse || request->from.size || request->to.size);
}

// It states a condition, or wants the latest: only the leader of the shard can do it.
bool request_is_led(const struct request *request);

// ---- replies ------------------------------------------------------------------------------------

// One replica in an explanation.
struct explain_replica {
    struct slice node; // name
    struct slice role; // "owner", "guest"
    bool asked;
    bool repaired;
    int64_t answered_us; // after the request came; -1: has not answered
    struct dot *dots;    // of the versions that it answered with
    uint32_t dot_count;
    struct slice outcome; // "ok", "hedge", "repaired", or an error's wire code
};

struct explain {
    uint32_t shard;
    uint64_t epoch;
    struct slice coordinator; // name
    struct explain_replica *replicas;
    uint32_t replica_count;
    struct slice *trace; // sentences about decisions, in order
    uint32_t trace_count;
};

// How a node sees a member of its topology, or of its gossip ring before there is a topology.
enum member_state { MEMBER_UNKNOWN, MEMBER_ALIVE, MEMBER_SUSPECT, MEMBER_DEAD, MEMBER_LEFT };
const char *member_state_name(enum member_state state); // "alive" ...
extern const char *const member_state_names[];          // all of them, then NULL

struct member_view {
    struct member member;    // with the current addresses
    enum member_state state; // by gossip
    bool linked;             // a peer connection stands (or it is the node itself)
    bool owner;              // in the topology (false: seen by gossip only)
    uint32_t shards;         // owned in the topology
    uint64_t epoch;          // that it says it has
    uint64_t digest;
    uint32_t processes; // that its node runs, by gossip; 0: one. Clients do not get it
};

struct scan_item {
    struct slice bucket;
    struct slice key;
    struct version *versions; // expired ones left out; never empty
    uint32_t version_count;
    struct slice token;
};

// One shard's replica as the node that holds it knows it, to be compared with the others: equal
// clocks and unequal digests mean that something was lost or changed.
struct replica_view {
    uint32_t shard;
    bool owner;       // by the topology; else a stand-in's
    bool complete;    // served
    uint64_t keys;    // with a version
    uint64_t bytes;   // of buckets, keys and values
    uint64_t digest;  // over keys and dots, without versions that expire
    uint64_t dots;    // in the dot log
    uint64_t unknown; // damaged keys
    struct clock clock;
};

// A key as one replica holds it.
struct held_key {
    struct slice tree_key; // its place in the shard
    struct slice bucket;   // empty: only the hash is known
    struct slice key;
    struct dot *dots; // of its versions, expired ones left out
    uint32_t dot_count;
};

// What a bucket holds, without expired values.
struct bucket_size {
    struct slice bucket;
    uint64_t keys;     // in a typed bucket, each field, member or item is a key
    uint64_t groups;   // of a typed bucket: Redis keys or partitions; otherwise the same as `keys`
    uint64_t expiring; // groups whose first key has an expiry
    uint64_t ttl_s;    // the sum of their remaining times to live
    uint64_t bytes;    // of keys and values
};

// A user and what he may do in one place; one without rights has one row all the same.
struct access_row {
    struct slice user;
    bool has_password;
    struct slice bucket, prefix; // empty: all
    uint32_t rights;
    struct slice hash_cost; // the parameters at the start of the password's hash
};

struct reply {
    enum method method;
    int err; // 0 or ERR_*
    struct slice
        text; // with err: the sentence behind the code ("put k: 1 of 2 acknowledgements...")
    // get, put, delete, expire; also beside TIMEOUT and UNAVAILABLE where known
    bool found; // get, expire
    // put, delete in a typed bucket: the coordinating replica held a value before, as it had seen
    bool replaced;
    int64_t number; // add: what the key now holds
    struct version *versions;
    uint32_t version_count;
    struct slice token;  // get: full merged context; put and delete: what the writer now has seen
    struct slice bucket; // the token's, where a client of this node gets it: see reply_of_key
    struct slice key;
    // get, within the node: nothing was found, and whether the key holds another type is known for
    // certain only at the first owner. The key that was asked for; otherwise without data.
    struct slice doubted_key;
    struct dot dot;      // put, delete, expire
    uint32_t replies;    // get: replicas that answered
    uint32_t acks;       // put, delete, expire: durable acknowledgements
    uint32_t r, w;       // as resolved
    bool unanimous;      // get: all answers were the same
    uint64_t expires_ms; // expire: of the value now; 0: never
    uint64_t epoch;      // of the node that passed the request on, if it is not the first; else 0
    bool has_explain;
    struct explain explain;
    // scan, group
    struct scan_item *items;
    uint32_t item_count;
    bool more;
    struct slice after;
    // group that counts: `number` says how many. Without it and with `more` the owners are still
    // counting: ask again. With neither they do not agree, or do not know this: read the records,
    // which may be here already.
    bool has_count;
    struct feed_page feed; // changes
    // replicas; `more`: ask on from the shard behind the last one
    struct replica_view *replicas;
    uint32_t replica_count;
    // held, keys; more and after as for a scan
    struct held_key *held;
    uint32_t held_count;
    // keys; and status.epoch
    bool ordered;      // by their bytes; else by their hashes
    uint32_t *lacking; // shards that the node owns and cannot tell all keys of
    uint32_t lacking_count;
    // sizes, sorted by bucket; and `more`
    struct bucket_size *sizes;
    uint32_t size_count;
    uint32_t share;   // of the key space that was counted: SHARDS_MAX for each complete replica
    uint64_t age_ms;  // since the oldest count began
    bool is_estimate; // the numbers are extrapolated, and small buckets may be missing
    // bucket_set, bucket_show
    struct bucket_properties properties;
    enum properties_source source;
    // topology: the record (epoch 0: none yet; `owners` NULL then) and how the members stand
    const struct topology *topology;
    struct member_view *members;
    uint32_t member_count;
    // cluster_init: as topology, without members; how many shards share hosts. plan: the same of
    // what is planned, and the steps that are staged
    uint32_t shared_hosts;
    struct slice steps;
    // status, ping
    struct status status;
    // compact
    struct compaction compaction;
    // top, slow
    struct load_report load;
    struct slow_report slow;
    // Within the node, if the slow log has taken the request: the driver fills in its client.
    struct kept_requester *slow_client;
    // access; `acks` of `w` members have the change on stable storage
    bool access_on;
    enum access_seals access_seals;
    uint64_t access_digest; // show: of the encoded list
    bool has_access_export;
    struct access_export {
        struct slice list; // encoded
    } access_export;
    struct access_row *access_rows;
    uint32_t access_count;
    struct access_key *access_keys; // without their secrets
    uint32_t access_key_count;
};

// ---- among nodes --------------------------------------------------------------------------------

// What a build can do beyond the first release, as bits. A node tells its own in hello. What
// needs one is said only to peers that have it: all others are spoken to as ever, byte for byte.
enum {
    FEATURE_LIVES = 1,   // offers say to which life of the receiver they are made
    FEATURE_CLOCKS = 2,  // nodes tell each other the time of day
    FEATURE_CHANGES = 4, // owners may change: records of layout 2, generations, the register; and
                         // buckets without properties have the cluster's defaults
    FEATURE_EXPIRE = 8,  // may be asked to coordinate an expire
    FEATURE_LEADER = 16, // shards have leaders: conditional writes, and reads of the latest
    FEATURE_TYPES = 32,  // knows typed buckets (data/group.h)
    FEATURE_ACCESS = 64, // asks who its clients are, once that is switched on
    FEATURE_TALLY = 128, // counts the records of a group by itself
    FEATURE_SEALS = 256, // has the cluster's key, and seals contexts once that is switched on
    FEATURE_ACKS = 512,  // takes many acknowledgements in one message
    FEATURE_CONFIRM = 1024, // compares its copies with those of who coordinates gets
    FEATURE_ERAS = 2048,    // follows records with eras, and knows folded clocks
    FEATURE_0_3 = 4096,     // runs release 0.3 or later (core/release.h)
    FEATURE_DRAIN = 8192,   // takes part in graceful shutdowns (core/kv/shutdown.c)
    FEATURES_ALL = 16383
};

// Messages are one-way and may be lost; `op` ties an answer to its question. Answers to an op that
// the receiver does not know (late, or of an older life) are dropped.
enum message_kind {
    MESSAGE_APPLY,     // apply this delta and report when it is durable (op 0: a repair, no answer)
    MESSAGE_APPLIED,   // err, or 0: durable here
    MESSAGE_READ,      // what do you hold under this key?
    MESSAGE_OBJECT,    // err, or the versions and full context
    MESSAGE_FORWARD,   // coordinate this request for my client
    MESSAGE_FORWARDED, // its reply
    MESSAGE_TOPOLOGY_GET, // send your topology record
    MESSAGE_TOPOLOGY,     // the record, encoded (empty: none)
    MESSAGE_PREPARE,      // cluster init: durably accept this record under this ballot
    MESSAGE_PREPARED,     // err and the ballot held
    MESSAGE_COMMIT,       // cluster init: it is decided
    MESSAGE_COMMITTED,    // err, or 0: durable here
    MESSAGE_PROPERTIES,   // a bucket's properties changed: forget what you cached (bucket)
    MESSAGE_OFFER,        // what I have of these shards durably (op unused)
    MESSAGE_NAME,         // what is the name of the key with this hash?
    MESSAGE_NAMED,        // the name; or NOT_FOUND: I hold nothing of it, and have seen object.rest
    MESSAGE_SYNC,         // send what I lack of this shard
    MESSAGE_SYNCED,       // err, or a page of it
    MESSAGE_FILL,         // send me all of this shard, from this key on
    MESSAGE_FILLED,       // err, or a page of it
    MESSAGE_CLOCK_GET,    // what does your wall clock show? (op: the asker's monotonic clock)
    MESSAGE_CLOCK,        // it shows that
    MESSAGE_PROMISE,      // the next record is to be decided: accept none under a lower ballot
    MESSAGE_PROMISED,     // err; the record accepted before and its ballot, if there is one
    MESSAGE_ACCEPT,       // accept this record under this ballot
    MESSAGE_ACCEPTED,     // err, or 0: accepted durably
    MESSAGE_LEAD,         // a shard has a new leader: promise to follow no older term
    MESSAGE_LED,          // err; what was promised and accepted before
    MESSAGE_DECIDE,       // accept these writes of the shard's leader
    MESSAGE_DECIDED,      // err, or 0: accepted durably
    MESSAGE_CANCEL,       // nobody waits for the forward with this op any more (0: for any so far)
    MESSAGE_RANGE,        // what do you hold of this group? (record: behind this tree key; without
                          // a key: of this bucket, in the shard that the walk has come to)
    MESSAGE_RANGED,       // err, or a page of it
    MESSAGE_ACCESS,       // this is the digest of my list of users, and perhaps the list
    MESSAGE_ACCESSED,     // err, or 0: I have it durably
    MESSAGE_TALLY,        // how many records has the group of this key?
    MESSAGE_TALLIED,      // err, or what it counts (data/tally.h)
    MESSAGE_CONFIRM,      // are your copies of these keys as mine are?
    MESSAGE_CONFIRMED,    // which are, and what the others are like (data/confirm.h)
    MESSAGE_FEED,         // what has changed in these shards since this cursor?
    MESSAGE_FED,          // err, or the changes (data/feed/feed_ask.h)
    MESSAGE_DRAIN,        // the sender is shutting down: forward no more requests to it
    MESSAGE_DRAINED,      // the sender forwards none; AGAIN: it still awaits replies
    MESSAGE_RESUME,       // the sender has restarted and accepts forwarded requests
    MESSAGE_KIND_COUNT
};

const char *message_name(enum message_kind kind);  // "apply", "applied", ...
struct slice message_word(enum message_kind kind); // the same

struct message {
    enum message_kind kind;
    uint64_t op;
    int err;
    // apply, read, properties (bucket only)
    struct slice bucket;
    struct slice key;
    bool guest;          // apply, read: asked as a stand-in, of a shard that it does not own
    uint64_t generation; // apply, read: of the shard, as the asker knows it; 0 is 1
    struct term term;    // read: of the leader who asks; not answered after a newer promise
    struct delta delta;  // apply
    // apply: the owners to which the receiver relays it, and in a relayed one who gets the answer
    const uint64_t *relay_to;
    uint32_t relay_count;
    uint64_t coordinator;
    struct object object; // object: versions, and in rest the full context; see also `encoded`
    // forward, forwarded
    const struct request *request;
    const struct reply *reply;
    // topology, prepare, commit, accept, promised, access; name, named, range: a tree key; lead,
    // decide, led: as in data/term.h; confirm, confirmed: as in data/confirm.h
    struct slice record;
    uint32_t items_max; // range: at most so many records
    uint64_t ballot;    // decided, led, object with an error: the term promised; led: the shard
    uint64_t epoch;     // promise: of the record before the one that is to be decided
    uint64_t digest;    // the same; access
    uint64_t clock_ms;  // clock: since 1970
    // offer, sync and fill, synced and filled
    const struct offers *offers;
    const struct need *need;
    const struct page *page; // synced, filled, ranged, read; NULL with err
    // The page as its giver encoded it: the writer looks at nothing else. The object, when it was
    // read. Range: the question of an ordered read (data/span.h), or nothing.
    struct slice encoded; // applied, when it was read: more of them (node/wire/acks.h)
};

// Bytes of all values that it has, those of its items too.
size_t reply_values_size(const struct reply *reply);

#endif
