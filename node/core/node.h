// SPDX-License-Identifier: Apache-2.0
// The node: a deterministic machine. Something happens, node_step decides, the driver does. It does
// no I/O itself, reads no clock, draws no random number but from its seeded generator, never waits
// and cannot fail. libuv drives it in production, the simulator in virtual time; it cannot tell
// which.
//
// Use: node_new; then for whatever happens node_step, and carry out the actions in order; call it
// with EVENT_TICK when node_deadline passes. Whenever the store's durable position moved:
// EVENT_DURABLE.
#ifndef NODE_CORE_NODE_H
#define NODE_CORE_NODE_H

#include "node/core/event.h"
#include "node/core/store.h"
#include "node/data/latencies.h"
#include "node/data/status.h"

struct figures;
struct execution;
struct node;

// Forms a cluster without `cluster init`. Zeroed: off. What it points to is kept by reference.
struct bootstrap {
    const char (*founders)[NAME_SIZE_MAX + 1]; // names
    uint32_t founder_count;
    uint32_t shards;
    uint32_t replicas;
    struct slice regions; // replica counts by region, which replace `replicas`; may be empty
    // With a name, the node refuses all clients until it has a user list. A cluster that this node
    // forms starts with access on and with this admin.
    struct slice admin;
    struct slice admin_secret;
};

struct node_settings {
    struct member self;      // id, name, zone, host, weight, addresses as others should use them
    uint32_t processes;      // that this node runs; 0: one
    uint64_t seed;           // of the generator
    size_t value_size_max;   // bytes; larger values are refused
    size_t key_bytes_max;    // of all values of a key; more do not fit into a peer message
    uint32_t operations_max; // requests in flight; beyond: OVERLOADED
    size_t memory_max;       // bytes held for requests in flight; beyond: OVERLOADED
    uint32_t siblings_max;   // writes that would add to more siblings than this are refused
    uint64_t hedge_us_min;   // a hedged read is never sent earlier than this
    uint64_t repair_bytes_per_s; // what background work may move at most; it gives way to requests
    uint64_t wan_bytes_per_s;    // of that, what it may fetch from other regions
    uint64_t repair_keys_per_s;
    uint64_t repair_keys_idle_per_s; // while nobody asks; 0: the same
    uint32_t repair_page_items;      // keys in a message of repair, 1..PAGE_ITEMS_MAX
    // Fewer in one of a fill while clients ask; 0: as many.
    uint32_t fill_page_items_shared;
    uint32_t ordered_part_items; // records that an ordered read without an index reads in one step
    uint32_t diff_records_max;   // that an owner reads for a leader that has missed them
    uint32_t loaded_records_max; // that the programs of one batch may read
    uint32_t limit_shift;        // see node_limit; only the simulator sets it
    // How long all must have been well before dots of ended lives are adopted: longer than any
    // message or request of such a life can be under way.
    uint64_t repair_cool_down_us;
    uint64_t slow_us;    // requests that take this long are kept in the slow log; at least 1
    uint32_t fold_lives; // so many ended lives in a clock begin a new era; 0: only people do
    // Keeps what the change feed relies on: every repair has a dot, and departures are remembered.
    // Only tests and simulations without a feed turn it off.
    bool feeds;
    bool readmits;              // a disk that another one has replaced counts as a restored backup
    bool salvages;              // a disk that was written off serves, for a node that has no peers
    bool probes_disk;           // writes to an idle disk every few seconds, to notice a hang
    bool finalizes;             // false: it founds at format 6 and stays, to simulate an upgrade
    uint32_t features;          // FEATURE_* that this node has; all, unless it is told otherwise
    const char *build;          // kept by reference
    const char *durability;     // "sync", "interval=1000"; kept by reference
    const char *gossip_address; // kept by reference
    struct bootstrap bootstrap;
    // For checkers: sees each write that a leader adds to a proposal. May be NULL.
    void (*watch)(void *data, const struct key *key, const struct delta *delta);
    void *watch_data;
    updater *update; // runs the updates of buckets whose class is_led; NULL: they are declined
    void (*execute)(struct execution *execution); // the same for programs (node/data/program.h)
    bool steps_aside;                             // while it is much slower than its peers
    bool holds_writes;                            // while their leader is overdue
    uint64_t (*cpu_us)(void); // the CPU time of the thread that steps the node; may be NULL
};

// Sensible values for everything but self and seed.
void node_settings_init(struct node_settings *settings);

// Takes up what the store knows (topology, an accepted but undecided record). ERR_DAMAGED when that
// cannot be read. The store must outlive the node. It gives no action: the driver looks at
// node_topology once.
int node_new(const struct node_settings *settings, struct store *store, uint64_t now_us,
             struct node **out);
void node_free(struct node *node);

// The actions of this step; valid until the next one.
const struct actions *node_step(struct node *node, const struct event *event);

// The next steps will be about these keys, of which only the names are known: looking for them at
// one time takes much less than one after the other. Decides nothing. At most STORE_EXPECT_MAX.
void node_expect(const struct node *node, const struct key *named, size_t count);

// When EVENT_TICK is due next, monotonic microseconds; UINT64_MAX: never.
uint64_t node_deadline(const struct node *node);

// Whether questions to other nodes wait for the end of the turn, to go out together:
// EVENT_GATHERED.
bool node_has_gathered(const struct node *node);

// The cluster time that decided expiry in the last step; 0 while the node does not know it.
uint64_t node_expiry_ms(const struct node *node);

// NULL before cluster init. Valid until the next step.
const struct topology *node_topology(const struct node *node);

// Whether the node has confirmed that its disk missed no clock compaction. A handshake reports it.
bool node_knows_era(const struct node *node);

// How many of this node's writes the region that is furthest behind is not known to have.
uint64_t node_region_lag(struct node *node);

// Whether this node owns a replica that is not complete.
bool node_has_incomplete(const struct node *node);

// NULL, or why the disk was written off and what to do. The node then ignores all events, and the
// driver must stop it.
const char *node_written_off(const struct node *node);

// Like status.lost_shards. The text is valid until the next step.
struct slice node_lost_shards(struct node *node);

// Like status.unfound_writes and unfound_members. The text is valid until the next step.
uint64_t node_unfound_writes(struct node *node, struct slice *out_members);

// How many requests are in flight (for draining at the end).
uint32_t node_in_flight(const struct node *node);

// Whether the node is busy and also serves a light client, so that heavy clients should yield.
bool node_is_contended(const struct node *node);

// The bytes that count against memory_max.
size_t node_memory(const struct node *node);

// Whether an operation still wants the answer to a message that this node has sent.
bool node_awaits(const struct node *node, const struct message *question);

// Of the requests that this node has coordinated, and of the failures that it has told its clients.
// Valid as long as the node.
const struct latencies *node_latencies(const struct node *node);

// Valid until the next step.
void node_figures(const struct node *node, struct figures *out);

// To change limits and rates while the node runs, pass a changed copy of its settings.
const struct node_settings *node_settings_of(const struct node *node);
void node_retune(struct node *node, const struct node_settings *settings);

// Whether the disk was found to be set back to an older copy since the node was made.
bool node_was_set_back(const struct node *node);

// 0, or ERR_DENIED with a sentence that lives until the next step: this client may not ask this.
// The machine looks at each request by itself; this is for what a driver answers without it.
int node_refusal(struct node *node, const struct identity *who, const struct request *request,
                 const char **out_text);

// The same for a driver that has other requests than the machine: see rights_refusal_in.
int node_refusal_in(struct node *node, const struct identity *who, unsigned rights,
                    struct slice bucket, const char **out_text);

// 0, or the error with which a quota would now refuse a request in this bucket. A driver asks
// before work that must not be cut short, and then sets is_admitted in its requests.
int node_quota_refusal(struct node *node, struct slice bucket, bool stores, const char **out_text);

// Whether reads of the bucket stay in one of several regions by default, as far as the node knows.
bool node_reads_locally(const struct node *node, struct slice bucket);

// Appends the records whose provisional values have delayed a feed's mark since the previous call.
// Each is a bucket and a key, both preceded by their size as a varint.
void node_take_provisional(struct node *node, struct buffer *out);

bool node_has_user(const struct node *node, struct slice user);

// What is stored of the password of a user, valid until the next step; empty: he has none, or there
// is no such user.
struct slice node_secret_of(const struct node *node, struct slice user);

// A key of a user, valid until the next step; false: there is none of this id.
bool node_key_of(const struct node *node, struct slice id, struct access_key *out);

// The same of the next one in the order of ids.
bool node_key_after(const struct node *node, struct slice id, struct access_key *out);

// Whether clients are asked who they are.
bool node_asks_who(const struct node *node);

// Whether the contexts in replies to clients are to be sealed.
bool node_seals(const struct node *node);

// Whether this is a user, or nobody is asked who he is.
bool node_knows(const struct node *node, const struct identity *who);

// Whether there is a cluster in which the keys of one hash tag still share a shard.
bool node_has_lock_sets(const struct node *node);

// What the driver's configuration would leave open if access were off and users had API keys: a set
// of EXPOSED(...). The status reports those that apply, and when the certificate expires.
void node_set_exposures(struct node *node, uint32_t exposures, uint64_t certificate_end_ms);

// Sets status.link_symptoms. The node borrows the lines until the next call.
void node_set_link_symptoms(struct node *node, struct slice lines);

// Whether gossip hears no other node, which it notices sooner than the links do.
void node_set_isolated(struct node *node, bool may_be_isolated);

// How often another member has crashed or been cut off in FLAPPING_MINUTES.
uint32_t node_failures_of(const struct node *node, uint64_t id);

// Lets the reply to a forwarded request wait for its link. The ACTION_SEND of a reply that has
// waited has no `reply`; its `payload` is the output of `encode`.
void node_set_encoder(struct node *node, void (*encode)(const struct message *, struct buffer *));

// True after a restart, until the other members have answered. Reads wait until then.
bool node_is_starting(const struct node *node);

// Whether this node reaches neither half of all members nor a majority of those in its region, so
// that clients should use another node. A member whose answers never arrive is not reached.
bool node_is_cut_off(const struct node *node);

// Why this node is much slower than its peers, or SLOW_NOT.
enum slow_reason node_slow_reason(const struct node *node);

// For the simulator: the node takes itself to be slow for this long, from its next upkeep.
void node_force_slow(struct node *node, uint64_t for_us);

// The connection from a peer has broken, so the node finds out whether that can still answer.
void node_doubt_peer(struct node *node, uint64_t id);

// Why clients should prefer another node, as of the last upkeep.
enum avoid node_avoid(const struct node *node);

// Whether some member is unreachable.
bool node_is_degraded(const struct node *node);

// The region that `local` means at this node: "*" in a cluster without regions, NULL without a
// cluster.
const char *node_local_region(const struct node *node);

// Whether this node's disk is hung or very slow; whether those of most other members are.
bool node_disk_is_stalled(const struct node *node);
bool node_peers_are_stalled(const struct node *node);

// Begins a graceful shutdown, and makes a tick due. The node refuses new client requests with
// ERR_SHUTDOWN and asks its peers to choose other coordinators, but still serves as a replica.
void node_drain(struct node *node);

// After node_drain: neither a client nor a peer awaits a reply from this node. Only then can it
// leave the gossip pool and exit without failing a request.
bool node_is_drained(const struct node *node);

#endif
