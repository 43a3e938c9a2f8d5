// SPDX-License-Identifier: Apache-2.0
// How a command with several requests checks its permissions and locks its keys. The locks are
// held at each key's first owner (node/core/lock/lock.c).
#ifndef NODE_RESP_LOCK_H
#define NODE_RESP_LOCK_H

#include "node/data/security/access.h"
#include "node/resp/task.h"

// Checks before the first write that the client has these permissions (ACCESS_*) for the key, and
// that the key leaves room for a field or member of `name_size` bytes. The command's requests are
// not checked again. Returns false if it has answered with an error.
bool task_authorize(struct task *task, struct slice key, unsigned rights, size_t name_size);

// Authorizes the command for the key in its first argument and locks that key, unless it has done
// so already. The next request acquires the lock; the command's last request or its end releases
// it. Returns false if it has answered with an error.
bool task_lock(struct task *task, unsigned rights);

// Locks a key for which the command is authorized, in the same way.
void task_lock_key(struct task *task, struct slice key, enum lock_mode mode);

// Releases the command's lock before its end. The command may take another one.
void task_unlock(struct task *task);

// Locks the keys in the first two arguments, which differ and are authorized, and calls `then`.
void task_lock_both(struct task *task, void (*then)(struct task *task));

// The order in which every command locks the keys of a database: by hash tag, and then by name.
int lock_order(struct slice a, struct slice b);

// ---- lists of keys ------------------------------------------------------------------------------

// Distinct keys in the order of their names.
struct key_list {
    struct slice *keys;
    uint32_t count;
};

// Appends the keys of a command to a buffer of slices. Their bytes are copied to the task's arena.
void keys_collect(struct task *task, const struct resp_args *args, struct buffer *keys);

// Turns such a buffer into a list in the task's arena, and frees the buffer.
struct key_list key_list_make(struct task *task, struct buffer *keys);
struct key_list key_list_of_task(struct task *task);

// Returns the key's index, or list.count if the list lacks it.
uint32_t key_list_find(struct key_list list, struct slice key);

// The low halves of the keys' hashes as u64, in the task's arena.
struct slice key_list_hashes(struct task *task, struct key_list list);

// Drops the keys that are too long, and those that the client may neither read nor write.
void key_list_authorize(struct task *task, struct key_list *list);

bool key_is_permitted(struct task *task, enum method method, struct slice key);

bool keys_have_one_tag(const struct slice *keys, struct key_positions positions);

// Whether these keys, at least one, can form one lock set (lock_sets.h).
bool key_list_is_one_set(const struct session *session, struct key_list list);

// Counts a request that a fault could leave half applied. Returns false if the node's settings
// forbid that, and the task has answered.
bool task_forgo_atomicity(struct task *task, const char *why);

// ---- for task.c, lock_sets.c and the session ----------------------------------------------------

// A release or a renewal that is still to be sent.
struct lock_note {
    struct lock_use lock;
    struct scope scope;
    uint32_t size;     // of its key
    uint32_t lease_ms; // 0: the default
    bool to_leader;    // instead of the first owner
};

uint64_t lock_id_new(struct sessions *all);
void lock_note_add(struct session *session, struct lock_note note, struct slice key);

// Called for each request of a command that holds locks, before the request is sent.
void lock_use(struct task *task, struct request *request);

// The command has ended: its remaining locks are released by the next locks_send.
void locks_release(struct task *task);
void locks_send(struct session *session);

#endif
