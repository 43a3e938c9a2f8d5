// SPDX-License-Identifier: Apache-2.0
// The locks of a block or command with several keys. A lock set has the keys of one hash tag, and
// one request acquires or releases it (node/core/lock/lock.c).
#ifndef NODE_RESP_LOCK_SETS_H
#define NODE_RESP_LOCK_SETS_H

#include "node/resp/lock.h"

enum { LOCK_SETS_MAX = 131072 }; // of one block or command

enum lock_rule {
    LOCKS_LENIENT, // one set; if it is lost, the requests lock their keys themselves
    LOCKS_GUARDED, // a request under a lost set fails
    LOCKS_LED      // the same, at the leaders and for programs, if the consistency levels allow
};

struct lock_set {
    uint64_t id;          // 0: it is neither held nor requested
    struct slice key;     // the first one, by which its requests are routed
    struct key_list keys; // in the memory of the task that acquires it
    uint8_t database;
    bool is_led; // at the leader, and with all keys of its tag
    bool is_answered;
};

struct lock_sets {
    enum lock_rule rule;
    enum lock_mode mode;
    struct scope scope;
    bool has_written; // an earlier command of its block has or may have taken effect
    uint64_t renewed_ms;
    struct acquisition *acquisition; // while they are being acquired
    uint32_t count;
    struct lock_set sets[]; // in the order of their locks
};

// Locks the keys, which are authorized, until the task ends, and calls `then`. If that fails, the
// task answers with an error. There is a list for each database; they are reordered.
void task_lock_sets(struct task *task, struct key_list lists[SESSION_DATABASES],
                    enum lock_rule rule, enum lock_mode mode, void (*then)(struct task *task));

void task_unlock_sets(struct task *task); // unless its block or its parent owns them

// Starts a command such as MGET under a lock set and returns true, if its keys have one hash tag.
// MSET locks its keys whatever their tags.
bool lock_sets_start(struct task *task);

// For a read that needs a further page. Unless its keys cannot change, this locks them against
// writes, starts the command again, and returns true.
bool task_read_again_locked(struct task *task);

// The set that would have this key, or NULL.
struct lock_set *lock_sets_find(struct lock_sets *sets, uint8_t database, struct slice key);

void lock_set_release(struct session *session, const struct lock_sets *sets, struct lock_set *set);
void lock_sets_release(struct session *session, struct lock_sets *sets);
void lock_sets_free(struct session *session, struct lock_sets *sets); // accepts NULL

// For each request of a task that has sets, and whenever such a task works.
void lock_sets_use(struct task *task, struct request *request);
void lock_sets_keep(struct task *task);

#endif
