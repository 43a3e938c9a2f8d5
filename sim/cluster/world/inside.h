// SPDX-License-Identifier: Apache-2.0
// The inside of a world, for the files of this folder.
//
//   sim.c      time: the queue of what is to happen, clients' network, trace
//   host.c     a machine with a disk, and perhaps a process: the turn of node/io/loop
//   medium.c   what befalls its disk
//   net.c      connections between nodes, as node/io/links keeps them
//   found.c    a cluster with a table of owners from outside
//   rumor.c    who is told who is alive, in place of gossip
#ifndef SIM_CLUSTER_WORLD_INSIDE_H
#define SIM_CLUSTER_WORLD_INSIDE_H

#include "base/heap.h"
#include "node/store/tree/cache_memory.h"
#include "node/turn/turn.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/cluster/world/sim.h"

enum happening_kind {
    HAPPEN_MESSAGE, // a frame arrives at `host` from `other`
    HAPPEN_DIAL,    // `host` tries to connect to `other`
    HAPPEN_BREAK,   // `host` learns that its connection to `other` is gone
    HAPPEN_MEMBER,  // `host` hears about `other`
    HAPPEN_DISK,    // a job of the disk ends
    HAPPEN_TREE,    // a checkpoint's transaction ends
    HAPPEN_FETCH,   // uncached pages arrive
    HAPPEN_REQUEST, // of a client
    HAPPEN_REPLY,   // to a client
    HAPPEN_HOST_CALL,
    HAPPEN_CALL
};

struct happening {
    struct heap_item due;
    enum happening_kind kind;
    uint32_t host;
    uint32_t other;
    uint64_t number;           // life of the host, connection, attempt, serial, ticket
    enum message_kind message; // message
    bool corrupt;
    bool served;        // has been through the queue of its host
    uint64_t sum;       // of the bytes before they were damaged
    bool silent;        // break: by silence
    uint64_t about;     // request: which is none of a client's
    bool *is_declining; // request: as in struct event
    struct buffer bytes;
    void (*call)(void *data, uint64_t number);
    void *data;
    struct happening *next; // free, parked or held
};

// First in, first out.
struct happenings {
    struct happening *first;
    struct happening **end;
};

void happenings_init(struct happenings *list);
void happenings_add(struct happenings *list, struct happening *happening);
struct happening *happenings_take(struct happenings *list); // NULL: none

// What one node has towards another: the connection that it dialled.
struct wire {
    struct rng rng;
    struct rng aside; // for what is said about clocks
    bool up;          // as the dialling node was told
    bool dialling;    // an attempt is in the queue
    bool cut;         // what it says vanishes; what it had said waits in `held`
    bool half_open;   // the other side has forgotten the connection
    uint32_t slow;    // factor of delays; 0 and 1: none
    uint32_t failures;
    uint64_t dial;       // number of the attempt that waits; earlier ones are given up
    uint64_t connection; // number of it
    uint64_t life;       // of the process that accepted it
    uint64_t last_us;    // when the newest message arrives
    uint64_t sent_us;    // when the last byte of it leaves
    struct net_limit limit;
    struct tcp_stream stream;
    struct happenings held;
    uint64_t reordered_us; // when the last forwarded request that left the order arrives
};

// What a node was told of another by gossip.
struct rumor {
    enum member_state told;
    uint64_t life;
    uint64_t digest;
    enum member_state coming; // of what is in the queue; UNKNOWN: nothing is
    uint64_t coming_life;
    uint64_t coming_digest;
    uint64_t serial;
    uint64_t lie_until_us;
};

// Bytes that an empty disk has: never used up.
#define DISK_ROOM (UINT64_C(1) << 50)

struct sim;

struct host {
    uint32_t index;
    struct sim *sim;
    const struct sim_settings *settings; // of the world
    struct member member;
    struct rng disk_rng;
    struct rng process_rng;
    struct disk *disk;
    struct tree *tree;
    struct cache_memory cache;
    uint64_t disk_room; // bytes free, for both
    struct turn turn;   // without node and store: down
    enum host_state state;
    uint64_t life;         // number of the process; 0: none yet
    struct heap_item tick; // of the machine and the store
    bool disk_busy;
    bool tree_busy;
    bool cache_busy;
    uint64_t drain_end_us; // after host_terminate; otherwise 0
    uint64_t stalled_until_us;
    enum hang hang;
    uint32_t disk_slow;       // factor; 0 and 1: none
    uint32_t slow;            // the same, of messages and requests that it handles
    uint64_t busy_until_us;   // with what has come before
    uint64_t handled;         // messages and requests
    enum host_clocks stopped; // by the current pause
    uint64_t paused_us;       // when that began
    uint64_t lost_us;         // for which the monotonic clock has stood still
    uint64_t woke_us;         // its reading when it last did; 0: not in this process
    int64_t wall_skew_ms;     // of the wall clock when it was set,
    uint64_t wall_since_us;   // which was then,
    int32_t wall_drift;       // and has gained so many thousandths since
    uint64_t checkpoints;
    bool set_back; // its node has said so
    bool is_fenced, readmits;
    bool image_is_replaced, disk_is_replaced; // the node has had another disk since
    uint64_t fenced_keys;
    uint64_t topology_digest;
    uint64_t topology_epoch;
    uint64_t cluster;
    bool clients_cut;
    double packet_loss;
    struct tcp_stream requests, replies; // the callers of sim_ask share one connection
    struct happenings parked;
    char why[STORE_ERROR_SIZE]; // the last start failed
    struct disk *image_disk;    // of host_save
    struct tree *image_tree;
    struct feed_files *feed, *image_feed; // the change log, and its copy in the image
    uint64_t queue_full_us;
    uint64_t tick_limit_us; // until which frequent events may postpone an overdue tick
};

struct sim {
    struct sim_settings settings;
    uint64_t now_us;
    struct heap queue;
    struct heap ticks;
    struct happening *free;
    struct host hosts[SIM_NODES_MAX];
    uint64_t ids[SIM_NODES_MAX]; // of the hosts
    struct wire *wires;          // nodes x nodes, [from][to]
    struct rumor *rumors;        // the same, [who][about]
    uint64_t net_due_us;         // the latest time for which a network event was scheduled
    struct rng client_rng;
    struct rng rumor_rng;
    uint64_t lives;
    uint64_t hash;
    struct sim_counts counts;
    struct wire_decoder client_decoder;
    struct buffer scratch;
    int init_err; // of sim_init; 1: no answer yet
    // If set, called with settings.data after each step. `happening` is NULL after a timer.
    void (*stepped)(void *data, uint32_t node, const struct happening *happening);
};

static inline struct wire *wire_of(const struct sim *sim, uint32_t from, uint32_t to)
{
    return &sim->wires[(size_t)from * sim->settings.nodes + to];
}

static inline struct rumor *rumor_of(const struct sim *sim, uint32_t who, uint32_t about)
{
    return &sim->rumors[(size_t)who * sim->settings.nodes + about];
}

struct happening *happening_new(struct sim *sim, enum happening_kind kind, uint32_t host);
void happening_add(struct sim *sim, struct happening *happening, uint64_t at_us);
void happening_free(struct sim *sim, struct happening *happening);

// A draw of a delay, at most an hour.
uint64_t us_of_delay(const struct delay *delay, struct rng *rng);

// sim.c: a reply sets out to its client
void sim_reply(struct sim *sim, const struct host *host, const struct action *action);

// host.c: an event reaches the process, which is up; then its turn ends.
void host_event(struct sim *sim, struct host *host, struct event *event);

// After steps that were taken without it.
void host_turn_end(struct sim *sim, struct host *host);
void host_tick(struct sim *sim, struct host *host);
void host_disk_done(struct sim *sim, struct host *host);
void host_place_disk(struct host *host, uint64_t room);
void host_tree_done(struct sim *sim, struct host *host);

// medium.c: the page cache of a process that starts, and the disk's work for it
bool host_disk_waits(const struct sim *sim, const struct host *host); // it is stalled or hung
void host_cache_begin(struct sim *sim, struct host *host);
void host_cache_arm(struct sim *sim, struct host *host);
void host_cache_done(struct sim *sim, struct host *host);

// host.c
void host_init(struct sim *sim, uint32_t index);
void host_done(struct host *host);
// Fills in a zeroed member as host_init does, without a simulation.
void host_describe(const struct sim_settings *settings, uint32_t index, struct member *out);

// net.c
void net_init(struct sim *sim);
void net_done(struct sim *sim);
void net_send(struct sim *sim, struct host *from, const struct action *action);
void net_arrive(struct sim *sim, struct happening *happening);
void net_dial(struct sim *sim, const struct happening *happening);
// `fresh`: gossip tells of a new life or that it is back. An attempt that waits is not waited for.
void net_dial_soon(struct sim *sim, uint32_t from, uint32_t to, bool fresh);
void net_broken(struct sim *sim, const struct happening *happening);
void net_host_started(struct sim *sim, uint32_t index);
void net_host_ended(struct sim *sim, uint32_t index, bool silent);
void net_host_paused(struct sim *sim, uint32_t index);
bool net_passes(const struct sim *sim, uint32_t a, uint32_t b); // both ways
void net_outdated(struct sim *sim, uint32_t from, uint32_t to); // gossip tells of a new life

// rumor.c
void rumor_refresh(struct sim *sim);
void rumor_told(struct sim *sim, const struct happening *happening);
void rumor_forget(struct sim *sim, uint32_t who); // its process has ended
void rumor_heal(struct sim *sim);                 // what is told of deaths is true again
enum member_state rumor_state(const struct sim *sim, uint32_t who, uint32_t about);

#endif
