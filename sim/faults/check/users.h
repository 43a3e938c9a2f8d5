// SPDX-License-Identifier: Apache-2.0
// Clients: they get, put and delete, with the token they last saw, an old one or none, at the
// levels that the knobs say, through their own node or any; they time out, lose connections and try
// again with the same token. Whatever they ask and are told goes into a history. A write that is
// tried again carries a new value: each attempt is a write of its own.
#ifndef SIM_FAULTS_CHECK_USERS_H
#define SIM_FAULTS_CHECK_USERS_H

#include "base/err.h"
#include "base/table.h"
#include "sim/cluster/world/sim.h"
#include "sim/faults/check/regions.h"
#include "sim/faults/checker/history.h"
#include "sim/faults/checker/incidents.h"
#include "sim/faults/frontend/frontend.h"

struct asked {
    uint64_t number;
    uint32_t user;
    uint32_t node;
    enum method method;
    uint8_t level;  // r or w
    uint8_t owners; // pr or pw
    // With regions, the request may name a level, and `level` is what the checker counts for it.
    int word;        // LEVEL_*; 0: it asks for `level`
    uint8_t durable; // replicas that such a write has at least
    uint8_t durable_in[HISTORY_REGIONS_MAX];
    bool strict;
    bool overwrites; // without a token: covers what the coordinator has seen
    enum condition condition;
    bool latest;
    uint64_t ttl_ms;
    uint64_t short_us;    // by which the stored TTL is too short (deadlines.h)
    uint32_t coordinator; // that has stored it, if so
    uint32_t tries;
    struct buffer token;
    struct history_op op;
    struct clock context; // of an overwrite, as the store took it
    bool context_told;
    struct asked *next_free;
    bool was_corrupt; // a replica of the key, while this request was in flight
    bool was_lost;    // no node had a complete replica of the key when this request was sent
};

struct user_tokens {
    struct buffer newest;
    struct buffer older;
};

struct user {
    uint32_t number;
    struct rng rng;
    uint32_t home;
    uint32_t session;
    uint32_t in_flight;
    bool open;                  // does not wait for answers
    bool fights;                // writes with conditions only
    bool waiting;               // the next operation is in the queue
    struct user_tokens *tokens; // by key
};

// By value number.
struct value_at {
    struct asked *asked; // in flight; else NULL
    uint32_t op;         // in the history, then
    bool dot_known;
};

struct values {
    struct value_at *list; // from 1
    uint64_t count;
    uint64_t capacity;
};

// A delete as a store took it. Nothing in it tells whose it is.
struct deletion {
    uint32_t key;
    struct dot dot;
    struct clock context;
    uint64_t at_us;
    bool is_retraction; // a replica has deleted one version by itself (core/abandoned/retract.c)
};

enum users_mode {
    USERS_ANY,
    USERS_PLAIN, // no conditional writes
    USERS_LOCAL  // only requests at the level `local`
};

struct users {
    struct layout layout;
    enum users_mode mode;
    struct sim *sim;
    const struct knobs *knobs;
    struct history *history;
    struct incidents *incidents; // may be NULL
    struct verdict *verdict;     // likewise
    struct user *list;
    uint32_t count;
    uint32_t keys;  // the last ones are fought for
    uint64_t nodes; // mask of those to use
    uint64_t lives[SIM_NODES_MAX];
    uint64_t unwitnessed_us[SIM_NODES_MAX]; // when each node could last not check its time
    bool stopped;
    // Operations that begin now must succeed (L4): they are made so that nothing but a fault of the
    // store can refuse them.
    bool within;
    bool guests; // the store knows stand-ins
    uint32_t next_session;
    uint64_t next_number;
    uint64_t operations; // begun
    uint64_t done;       // acknowledged
    struct table asked;  // in flight, by number
    struct asked *free;
    struct values values;
    struct arena arena; // of one record
    struct buffer scratch;
    uint64_t seed;           // of the hash of keys
    uint32_t shards;         // once there is a topology
    struct buffer deletions; // struct deletion: all that were applied
    struct table taken;      // dots of writes that some store has taken
    struct arena lasting;    // what they point to
};

// The world's calls go to users_reply and so on. `history` outlives the users.
struct users *users_new(struct sim *sim, const struct knobs *knobs, uint64_t seed,
                        struct history *history);
void users_free(struct users *users);

// Its name is valid until the next call.
struct key users_key(const struct users *users, uint32_t number);

// From now on they ask, until `stopped`. What is in flight ends by itself.
void users_start(struct users *users);

// Before the history is judged: gives deletes of unknown outcome what the stores took.
void users_settle(struct users *users);

// Whether the key's record is known to be damaged on some node, and not rebuilt yet.
bool users_key_damaged(const struct users *users, uint32_t number);

// Sets was_corrupt in the key's requests, if its record is corrupt on some node now.
void users_note_corruption(struct users *users, uint32_t number);

// The number of a key a client wrote, 7 for "k7" in bucket "b"; UINT32_MAX when it is none.
uint32_t users_key_number(struct slice bucket, struct slice key);

// The level of an operation in flight, and its key; 0 when it has ended.
uint32_t users_asked(const struct users *users, uint64_t ticket, struct key *out);

// The value number in the bytes of a value; VALUE_GARBAGE when the bytes are not as written.
uint64_t users_value_number(struct slice value);

// What the world calls.
void users_reply(struct users *users, uint64_t ticket, const struct reply *reply);
void users_refused(struct users *users, uint64_t ticket);
void users_closed(struct users *users, uint32_t node);
void users_applied(struct users *users, uint32_t node, const struct key *key,
                   const struct delta *delta);

// True in so many of a hundred times.
bool user_draws(struct user *user, uint64_t share);

// The user's own node, or any of those that may be asked.
uint32_t user_node(struct users *users, struct user *user, bool any);

// fight.c
uint32_t users_keys(const struct knobs *knobs);
void fight_choose(struct users *users, struct user *user, struct asked *asked);

// values.c
uint64_t users_value_new(struct values *values, struct asked *asked);
void users_values_done(struct values *values);
void users_value_write(uint64_t number, uint64_t most, struct buffer *out);

// asked.c
struct asked *asked_new(struct users *users);
void asked_free(struct users *users, struct asked *asked);
void asked_record(struct users *users, struct asked *asked, const struct reply *reply);
uint32_t users_timeout_ms(const struct users *users);

// How long a conditional request may queue, on a healthy WAN, behind those of all other clients.
uint32_t users_wan_queue_ms(const struct users *users);

#endif
