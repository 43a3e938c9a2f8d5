// SPDX-License-Identifier: Apache-2.0
// The queues of the locks in lock.h, and the claims in them.
#ifndef NODE_CORE_LOCK_CLAIM_H
#define NODE_CORE_LOCK_CLAIM_H

#include "node/core/lock/lock.h"
#include "node/core/runtime/queue.h"

enum {
    // A claim expires this long, plus the round-trip time, after its last request was answered.
    IDLE_US = 500000,
    RECORD_IDLE_US = 3000000, // the same for a record, whose holder works on others meanwhile
};

// One holder's place in the queue of a key.
struct claim {
    struct op op;
    struct key_lock *lock;
    uint64_t name; // in node->kv->claims; 0: the claim of a single request
    uint64_t peer; // the holder's node; 0: this one
    uint32_t shard;
    uint32_t ranks; // of the owners among which its holder chooses the first
    bool is_exclusive;
    bool is_joint;       // it counts as exclusive
    bool is_for_program; // a lock set with LOCK_JOINT, whose members are joint
    bool is_reader;      // it counts as exclusive, but shares its key with other readers
    bool is_guarded;     // a lock set with lock_use.is_guarded
    bool is_of_record;
    bool is_portable; // it moves to the next leader in a transition
    bool is_urgent;
    bool is_granted;
    bool is_released;  // it ends when `pending` reaches 0
    uint32_t pending;  // requests that have been neither applied nor answered
    uint32_t open;     // requests that have not been answered
    uint64_t lease_us; // it does not expire before this time
    struct lock_time time;
    struct key deleted; // the first record that it deleted before its last request; unnamed: none
    struct waiter turn; // until it is granted
    // A lock set is a claim without a lock. Its members are not registered as operations.
    struct claim *set;   // of a member
    bool awaits_command; // a member has had the last request of a command
    struct claim *members;
    uint32_t key_count, member_count; // all members but the last have been granted
    struct term term;                 // in which a leader has granted it; or none
    uint64_t busy_until_us;           // see PROGRESS_US
};

// Exclusive claims with the same company hold a key together.
enum company { COMPANY_NONE, COMPANY_PROGRAMS, COMPANY_READERS };

struct key_lock {
    uint64_t group;
    uint32_t holders;
    enum company company; // of its holders
    uint32_t exclusive;   // claims, granted or waiting
    uint32_t sets;        // members of lock sets, granted or waiting
    struct wait_queue waiting_shared;
    struct wait_queue waiting_exclusive;
};

extern const char record_is_locked[];

// The claim that counts the requests and expires.
static inline struct claim *holder_of(struct claim *claim)
{
    return claim && claim->set ? claim->set : claim;
}

// A new claim is in no queue. It expires at once, unless the caller sets its deadline.
struct claim *claim_begin(struct node *node, uint32_t shard, uint64_t name);
void claim_enqueue(struct node *node, struct claim *claim, uint64_t group);

void set_guard(struct node *node, struct claim *set);

// Makes the claim a lock set; initializes and enqueues the last member that the set has counted.
void set_reserve(struct node *node, struct claim *set, uint32_t key_count);
void member_enqueue(struct node *node, struct claim *set, uint64_t name, uint64_t group);

// Adds a portable claim to `claims` in its shard's transition. The list is valid for this step.
void claim_list_for_export(struct node *node, const struct claim *claim);

// Ends the listed claims, so their parked requests restart. Appends those that commands hold to
// `out`, from which the next leader imports them.
void claims_export(struct node *node, struct buffer *list, struct buffer *out);
void claims_import(struct node *node, uint32_t shard, struct slice exported);

// Whether any command holds a claim that the next leader has yet to import.
bool claims_await_export(const struct node *node);

#endif
