// SPDX-License-Identifier: Apache-2.0
// Runs a protocol front end (node/resp, node/dynamo) inside the simulated processes, together with
// the clients that use it. The harness takes the place of node/io: it carries calls between clients
// and processes, passes requests to a node's state machine and routes the replies back.
//
//   client ─ frontend_send ─▶ front end ─ frontend_ask ─▶ state machine
//      ▲                       │     ▲                        │
//      └──── frontend_return ──┘     └──────── answer ────────┘
//
// A workload supplies the clients, the glue for one front end, and the checker.
#ifndef SIM_FAULTS_FRONTEND_FRONTEND_H
#define SIM_FAULTS_FRONTEND_FRONTEND_H

#include "base/table.h"
#include "sim/cluster/world/sim.h"
#include "sim/faults/checker/verdict.h"

// The phases of a run, in order. A phase marked "waits" lasts until the workload is no longer busy.
enum frontend_phase {
    FRONTEND_PREPARE, // waits; the cluster exists, and only messages are lost or reordered so far
    FRONTEND_FAULTS,  // faults and topology changes, for `seconds`
    FRONTEND_STOP,    // clients start nothing new, and the faults end
    FRONTEND_CORE,    // waits; only `nodes` are up, and they include a quorum of every shard
    FRONTEND_ROLLING, // a node outside `nodes` restarts gracefully, and no request may fail
    FRONTEND_ROLLED,  // waits; clients start nothing new. Both phases recur for each restart.
    FRONTEND_HEALTHY, // waits; all nodes are up and in sync, and no fault occurs
    FRONTEND_FINAL    // waits; replicas have converged again, and clients read the final state
};

// What the knobs of the run mean for a workload.
struct frontend_setup {
    struct sim *sim;
    struct verdict *verdict;
    uint64_t seed;
    uint64_t nodes; // that clients use, a bit for each; 0: all
    uint32_t clients;
    uint32_t seconds;      // of FRONTEND_FAULTS
    uint32_t replicas;     // at the start
    bool has_faults;       // false: FRONTEND_FAULTS has at most topology changes
    bool has_local_faults; // false: the only faults are partitions between regions
    bool has_moves;        // the topology changes
    bool loses_disks;  // one node's disk may be corrupted, restored or emptied, or declared dead
    bool skews_clocks; // one node's wall clock may be wrong
    bool has_short_queues; // commands that take turns on one key do not time out on fast machines
    bool keeps_up;         // disks and links are fast enough that a healthy node must not time out
    bool is_fast;          // the same holds while replicas move
    bool has_succession;   // planned changes of leader must change no result
    bool is_local;         // the default levels are `local`
    bool is_everywhere;    // Redis clients use `local` in several regions
    bool has_tags;         // further Redis clients use several keys with one hash tag
    bool has_tag_counters; // on half of the tags, they race proposed and plain increments
    bool has_watch;        // further Redis clients use WATCH
    bool has_blind_puts;   // DynamoDB clients race transactions with blind puts
    bool has_sorted_sets;  // further Redis clients use sorted sets
    bool evicts_pages;     // requests and messages may wait for uncached pages
    bool is_shared;        // native clients use the cluster too
};

struct frontend;

// The members after `phase` may be NULL. `data` is what `create` returned.
struct frontend_workload {
    void *(*create)(struct frontend *frontend);
    void (*destroy)(void *data); // after the world has been freed
    void (*phase)(void *data, enum frontend_phase phase);
    bool (*is_busy)(void *data);
    // Called between the steps of a loop iteration, where frontend_ask is allowed. Returns whether
    // it did anything.
    bool (*resume)(void *data, uint32_t node);
    // The node's process has ended, and its requests will never be answered. A process that starts
    // is not announced: front ends set themselves up on first use.
    void (*crashed)(void *data, uint32_t node);
    void (*judge)(void *data); // once, at the end
};

struct frontend {
    struct frontend_setup setup;
    uint64_t nodes;        // that may be up, a bit for each
    uint64_t operations;   // started; the workload counts these two
    uint64_t done;         // acknowledged
    struct frontend *next; // another workload of the same run
    // private
    const struct frontend_workload *workload;
    void *data;
    struct rng rng;
    uint64_t lives[SIM_NODES_MAX];
    struct table pending; // calls and requests in flight, by number
    uint64_t next_number;
};

// ---- for workloads

struct frontend_call {
    void (*run)(void *data, uint64_t number);
    void *data;
    uint64_t number;
};

// From a client to a node, after a network delay. The call waits while the process is paused and is
// lost while clients are cut off from the node. It also runs if the process is down (host_node is
// NULL), so that the client can be refused. It may call frontend_ask.
void frontend_send(struct frontend *frontend, uint32_t node, struct frontend_call call);

// From a node to a client, after a network delay. It is lost while clients are cut off.
void frontend_return(struct frontend *frontend, uint32_t node, struct frontend_call call);

// A timer of the node's current process: it waits while the process is paused and is dropped when
// the process ends. It may call frontend_ask. Clients use sim_call for their timers.
void frontend_after(struct frontend *frontend, uint32_t node, uint64_t us,
                    struct frontend_call call);

struct frontend_question {
    const struct request *request;
    struct identity who;
    // Runs within a step, possibly before frontend_ask returns, so it must not call frontend_ask.
    void (*answer)(void *data, uint64_t number, const struct reply *reply);
    void *data;
    uint64_t number;
};

// Passes a request to the state machine of a running node. Returns its ticket.
uint64_t frontend_ask(struct frontend *frontend, uint32_t node,
                      const struct frontend_question *question);

// The same for a native connection, which keeps `is_declining` for the node (struct event).
uint64_t frontend_ask_native(struct frontend *frontend, uint32_t node,
                             const struct frontend_question *question, bool *is_declining);

// Offers a batch of gets, each with a question that has no request. Only held gets are answered
// through their questions.
void frontend_get(struct frontend *frontend, uint32_t node, struct quick_get *gets,
                  const struct frontend_question *questions, uint32_t count);

// The client has disconnected: the request gets no answer. A ticket that was answered is ignored.
void frontend_abandon(struct frontend *frontend, uint32_t node, uint64_t ticket);

// ---- for the run: these apply to the whole list of front ends, which may be empty

struct frontend *frontend_new(const struct frontend_setup *setup,
                              const struct frontend_workload *workload, struct frontend *next);
void frontend_free(struct frontend *frontend); // after sim_free

// From now on, clients use only these of their nodes.
void frontend_restrict(struct frontend *frontend, uint64_t nodes);

// Begins a phase and, if the phase waits, lets time pass until the workload has finished it.
void frontend_enter(struct frontend *frontend, enum frontend_phase phase);
void frontend_judge(struct frontend *frontend);

// Calls of the world.
void frontend_reply(struct frontend *frontend, uint64_t ticket, const struct reply *reply);
bool frontend_resume(struct frontend *frontend, uint32_t node);
void frontend_closed(struct frontend *frontend, uint32_t node);

// A write whose condition does not hold is told what is there.
static inline bool reply_tells_present(const struct reply *reply)
{
    return reply->err == ERR_PRECONDITION && reply->kv.replies;
}

#endif
