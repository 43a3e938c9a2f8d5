// SPDX-License-Identifier: Apache-2.0
// A whole cluster in one thread and in virtual time: the machine, store, log, tree and codecs of
// the node, over disks and trees in memory and a network that follows a seed. What happens and in
// which order depends on the settings, the calls and nothing else: the same ones give the same
// sim_hash, with every compiler.
//
//     struct sim *sim = sim_new(&settings);
//     sim_init(sim, 16, 3);                     // cluster init, run to its end
//     sim_ask(sim, node, ticket, &request);     // the reply comes by calls->reply
//     sim_run(sim, sim_now_us(sim) + 1000000);
//
// Each subsystem draws from a generator of its own (each directed pair of nodes, each disk, each
// process, the clients' network): what is left out in one leaves the numbers of the others.
#ifndef SIM_CLUSTER_WORLD_SIM_H
#define SIM_CLUSTER_WORLD_SIM_H

#include "base/rng.h"
#include "node/core/node.h"
#include "sim/cluster/world/probe.h"
#include "sim/cluster/world/tcp.h"
#include "sim/common/number/delay.h"

enum { SIM_NODES_MAX = 128, SIM_TICKET_METHOD_BITS = 5 };

// Marks the ticket of a request from a front end inside the process (host_step).
#define SIM_TICKET_LOCAL (UINT64_C(1) << 63)

struct sim;
struct store_settings;

// What the world tells. None of these may let time pass. Any may be NULL.
struct sim_calls {
    // A reply has reached the client of a ticket, through the codec. Good until the call ends.
    void (*reply)(void *data, uint64_t ticket, const struct reply *reply);
    // Nobody listens where the request of a ticket went: nothing was done.
    void (*refused)(void *data, uint64_t ticket);
    // The reply to a SIM_TICKET_LOCAL request, within the step that produced it.
    void (*local_reply)(void *data, uint64_t ticket, const struct reply *reply);
    // As turn_calls.resume: front ends may call host_step. Returns whether they did anything.
    bool (*resume)(void *data, uint32_t node);
    // The process of a node has begun, with this actor.
    void (*started)(void *data, uint32_t node, uint64_t actor);
    // A node has found out that its disk was set back.
    void (*set_back)(void *data, uint32_t node);
    // A node raises the alarm that a corrupt record held the only replica of a write.
    void (*write_lost)(void *data, uint32_t node);
    // The process of a node has ended: its clients see their connections close.
    void (*closed)(void *data, uint32_t node);
    // A node has made a topology durable.
    void (*topology)(void *data, const struct topology *topology);
    // A node sends a message, which may get lost.
    void (*message)(void *data, uint32_t from, uint32_t to, const struct message *message);
    // Whether that message is lost.
    bool (*drops)(void *data, uint32_t from, uint32_t to, const struct message *message);
    // These may change the settings of a process that is about to start.
    void (*configure_store)(void *data, struct store_settings *settings);
    void (*configure_node)(void *data, struct node_settings *settings);
    // A store has taken a delta: it is in the log's buffer, not yet durable.
    void (*applied)(void *data, uint32_t node, const struct key *key, const struct delta *delta);
    // A line of the trace: when, which node (-1: none), what.
    void (*line)(void *data, uint64_t now_us, int node, const char *text);
};

// Times in microseconds; shares in parts per million.
struct sim_settings {
    uint32_t nodes;
    uint32_t founders; // the first ones: the others are started later, by host_start; 0: all
    uint64_t seed;
    struct sim_calls calls;
    void *data;               // of the calls
    uint32_t host_labels;     // that the nodes share in turn; 0: each node has its own
    uint32_t host_span;       // consecutive nodes that get the same label in one turn; 0: one
    bool has_processes;       // nodes with the same label are the processes n1, n1.2 and so on
    const char *const *names; // of the nodes; NULL: n1, n2 and so on
    struct bootstrap bootstrap;
    // stores
    uint64_t segment_bytes;
    uint64_t memtable_bytes;
    uint32_t memtable_keys;
    uint64_t feed_bytes; // of each change log; 0: none, and repairs have no dots
    bool reclaims;       // any gain is worth an automatic compaction
    bool indexed; // most processes have a key index, and the others read groups in small parts
    uint64_t step_bytes; // 0: as a node has it
    uint64_t dot_log_bytes;
    uint32_t disk_segments; // room on each disk; 0: no limit
    // machines
    size_t value_size_max; // 0: as a node has it
    uint32_t siblings_max;
    uint32_t operations_max;
    uint64_t hedge_us_min; // 0: as a node has it
    uint32_t service_us;   // of each message and request, one after the other; 0: no queue
    uint64_t repair_bytes_per_s;
    uint64_t wan_bytes_per_s; // 0: as a node has it
    uint64_t repair_keys_per_s;
    uint32_t fill_page_items_shared;
    uint32_t limit_shift;  // node_settings.limit_shift
    uint32_t diff_records; // node_settings.diff_records_max; 0: the default
    bool is_upgraded;      // the topology has format 6 until it changes or a node restarts
    bool keeps_fences;     // false: a node that is written off restarts with --rebuild or --readmit
    bool probes_disks;     // node_settings.probes_disk
    uint64_t calm_us;      // node_settings.repair_cool_down_us
    uint32_t fold_lives;
    uint64_t compress_ms; // lifetime of a dictionary; 0: stores do not compress
    // disks
    uint32_t disk_us;   // a job takes this to twice this; 0 in a scripted cluster: no time at all
    uint32_t tree_us;   // a checkpoint
    uint32_t evictions; // see struct cache_memory; 0: all pages are always cached
    // network
    uint32_t delay_us;                            // a message takes this to twice this
    uint32_t delay_tail_us;                       // and one of 64 up to so much more
    const struct delay *legs[MESSAGE_KIND_COUNT]; // of a kind of message in place of these, if set
    const struct delay *client_leg;               // of clients' requests and replies, if set
    const char *const *zones;   // the names of the nodes' zones, "" for none; NULL: there are none
    const char *const *regions; // the same for regions
    const char *copies;         // for sim_init, replicas by region: "eu=3,us=2"; NULL: by number
    const uint32_t *apart_us; // nodes x nodes, [from][to]: what a message takes besides; NULL: none
    bool unordered;           // each message takes its own time, whatever was sent before it
    uint32_t loss;
    uint32_t duplicate; // but for forwarded requests: no connection repeats those
    uint32_t reorder;   // arrives without regard to what was sent before
    uint32_t corrupt;
    uint32_t break_us; // until a connection that passes nothing is given up
    // membership
    bool is_scripted;   // only net_set_link and net_announce change links and membership
    uint32_t detect_us; // until a node that is not reached is called dead
    uint32_t gossip_us; // until news are everywhere
    uint32_t rejoin_us; // the same for a restarted node, which contacts the members; 0: gossip_us
};

// A quiet world: three nodes, small stores, no faults.
void sim_settings_init(struct sim_settings *settings);

// All founders are started and know nothing of each other yet.
struct sim *sim_new(const struct sim_settings *settings);
void sim_free(struct sim *sim);

// cluster init at node 0, with time passing until it is answered: 0 or its error.
int sim_init(struct sim *sim, uint32_t shards, uint32_t replicas);

// The same with a table of owners from outside in place of cluster init's own plan: the nodes
// accept and commit this record as they would the one of an init. Returns when all have it and
// every link is up.
struct sim_plan {
    uint64_t seed; // of the key hash
    uint32_t shards;
    uint32_t replicas;
    const uint16_t *owners; // shards x replicas numbers of nodes
};
int sim_found(struct sim *sim, const struct sim_plan *plan);

uint64_t sim_now_us(const struct sim *sim);
uint32_t sim_nodes(const struct sim *sim);

// Changes the settings tree_us and delay_tail_us.
void sim_set_delays(struct sim *sim, uint32_t tree_us, uint32_t tail_us);

// One thing happens, if any is due by then; else false.
bool sim_step(struct sim *sim, uint64_t until_us);

// Lets time pass.
void sim_run(struct sim *sim, uint64_t until_us);

// `call` is called at that time. For clients, faults and tests.
void sim_call(struct sim *sim, uint64_t at_us, void (*call)(void *data, uint64_t number),
              void *data, uint64_t number);

// A client sends a request. The ticket is unique and has the method in its lowest bits.
uint64_t sim_ticket(uint64_t number, enum method method);
void sim_ask(struct sim *sim, uint32_t node, uint64_t ticket, const struct request *request);

// The same for a client that models its own connection. The request joins the node's queue at
// `at_us`, and its ticket has SIM_TICKET_LOCAL.
struct sim_arrival {
    uint32_t node;
    uint64_t ticket, at_us;
    bool *is_declining; // as in struct event
};
void sim_ask_at(struct sim *sim, struct sim_arrival arrival, const struct request *request);

// Draws when a message that leaves now arrives, between a client and this node.
uint64_t sim_client_arrival_us(struct sim *sim, uint32_t node, struct tcp_stream *stream);

// The clients cannot reach the node, nor it them.
void sim_cut_clients(struct sim *sim, uint32_t node, bool cut);
bool sim_clients_are_cut(const struct sim *sim, uint32_t node);

// Draws the one-way delay between a client and a node.
uint64_t sim_client_delay_us(const struct sim *sim, struct rng *rng);

// Over every message, reply and fault so far.
uint64_t sim_hash(const struct sim *sim);

// What is sent, by kind: those of messages (an apply that waits for no answer is a repair), then
// these. Rumours stand for gossip: they are told, not sent, and have no bytes.
enum sim_traffic_kind {
    SIM_TRAFFIC_REPAIR = MESSAGE_KIND_COUNT,
    SIM_TRAFFIC_REQUEST,
    SIM_TRAFFIC_REPLY,
    SIM_TRAFFIC_RUMOR,
    SIM_TRAFFIC_KINDS
};

// An apply that waits for no answer is a read repair, unless it stands for a write of its own.
static inline bool sim_is_read_repair(const struct message *message)
{
    return message->kind == MESSAGE_APPLY && message->op == 0 && !message->replica.delta.dots.count;
}

struct sim_traffic {
    uint64_t count;
    uint64_t bytes;
};

struct sim_counts {
    uint64_t events;
    uint64_t messages;
    uint64_t lost;
    uint64_t duplicated;
    uint64_t corrupted;
    uint64_t corrupt_accepted; // must stay 0
    uint64_t digest_alarms;    // replicas that knew the same held something else; must stay 0
    uint64_t alarmed_shards;   // of those alarms: a bit for each shard number modulo 64
    uint64_t lacking_alarms;   // trees that had lost records before there were sums
    uint64_t new_disks_fenced; // by a late topology that names a predecessor
    uint64_t lost_alarms;      // about shards without a complete replica
    uint64_t alarms;
    uint64_t requests;
    uint64_t replies;
    uint64_t starts;
    uint64_t stops; // processes that stopped by themselves: their disk failed
    uint64_t probes[PROBE_COUNT];
    struct sim_traffic traffic[SIM_TRAFFIC_KINDS];
};

struct sim_counts *sim_counts(struct sim *sim);

// A line of the trace, composed only if somebody listens.
#define sim_tell(sim, node, ...) (sim_listens(sim) ? sim_line((sim), (node), __VA_ARGS__) : (void)0)
bool sim_listens(const struct sim *sim);
void sim_line(struct sim *sim, int node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// Something that must be in the hash: a fault and its numbers.
void sim_mark(struct sim *sim, uint64_t what, uint64_t a, uint64_t b);

#endif
