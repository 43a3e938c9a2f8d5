// SPDX-License-Identifier: Apache-2.0
// A ring of the keys that clients have written recently, for frontend/overtaken.c. One process
// appends to it, and any process of the node can search it without a lock.
#ifndef NODE_IO_LOOP_KEY_LOG_H
#define NODE_IO_LOOP_KEY_LOG_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    KEY_LOG_ENTRIES = 1 << 16,
    KEY_LOG_CHAINS = 1 << 12,
    KEY_LOG_DATABASES = 0xffff // all Redis databases
};
enum { KEY_LOG_REACH = KEY_LOG_ENTRIES - 1024 }; // entries that are not about to be overwritten

struct logged_key {
    uint32_t bucket; // a bit for each Redis database, or a hash above KEY_LOG_DATABASES
    uint32_t name;   // a hash; 0: all keys of the bucket
    uint32_t writer; // the connection's number in its process
    bool adds;       // increments do not conflict with each other
};

struct key_log {
    _Atomic uint32_t count;                 // of all entries so far; it wraps around
    _Atomic uint32_t heads[KEY_LOG_CHAINS]; // the position of each chain's newest entry
    struct key_log_entry {
        _Atomic uint64_t ms, bound_ms;
        _Atomic uint32_t bucket, name, writer;
        _Atomic uint16_t back; // the distance to the previous entry of its chain; 0: none
        atomic_bool adds;
    } entries[KEY_LOG_ENTRIES];
};

struct key_logs {
    _Atomic uint64_t claimers; // a bit for each process that has claims
    uint32_t count;
    struct process_keys {
        _Alignas(64) struct key_log writes; // with the time of their arrival
        struct key_log suspects; // the same, kept apart so that a batch cannot evict the others
        struct key_log claims;   // with the time at which they end
        _Atomic uint64_t lease_end_ms; // so that the claims of a stopped process expire
    } processes[];
};

// Child processes inherit the logs. Pages use memory only once they are needed. NULL: see errno.
struct key_logs *key_logs_new(uint32_t processes);
void key_logs_free(struct key_logs *logs);

// `bound_ms` is at least `ms`, and never decreases within a log. It lets a search end early.
static inline void key_log_add(struct key_log *log, struct logged_key key, uint64_t ms,
                               uint64_t bound_ms)
{
    _Atomic uint32_t *head = &log->heads[key.name % KEY_LOG_CHAINS];
    uint32_t at = atomic_load_explicit(&log->count, memory_order_relaxed);
    uint32_t back = at - atomic_load_explicit(head, memory_order_relaxed);
    struct key_log_entry *entry = &log->entries[at % KEY_LOG_ENTRIES];

    atomic_store_explicit(&entry->ms, ms, memory_order_relaxed);
    atomic_store_explicit(&entry->bound_ms, bound_ms, memory_order_relaxed);
    atomic_store_explicit(&entry->bucket, key.bucket, memory_order_relaxed);
    atomic_store_explicit(&entry->name, key.name, memory_order_relaxed);
    atomic_store_explicit(&entry->writer, key.writer, memory_order_relaxed);
    // If the distance is truncated, the chain has no other entry left that a search could miss.
    atomic_store_explicit(&entry->back, (uint16_t)back, memory_order_relaxed);
    atomic_store_explicit(&entry->adds, key.adds, memory_order_relaxed);
    atomic_store_explicit(&log->count, at + 1, memory_order_release);
    // Sequentially consistent: if two processes each append and then search, one sees the other.
    atomic_store(head, at);
}

// Whether another writer has a conflicting entry with a time after `ms`. It is also true if the
// ring no longer reaches back to that time.
bool key_log_has(const struct key_log *log, struct logged_key key, uint64_t ms);

// Lowers the time of a writer's entries to `ms`, from the position `from` on.
void key_log_expire(struct key_log *log, uint32_t writer, uint32_t from, uint64_t ms);

// One process's use of the logs, which all its ports share.
struct write_order {
    struct key_logs *logs;
    struct process_keys *own;
    uint32_t watchers;     // connections and other processes that need writes to be logged
    uint32_t last_number;  // of a connection
    uint32_t oldest_claim; // the position before which all claims have ended
    uint32_t last_suspect; // the only writer in `suspects` after other_suspect_ms
    uint64_t other_suspect_ms;
};

// Also ends the claims that a restarted process has left behind.
void write_order_init(struct write_order *order, struct key_logs *logs, uint32_t process);

// Claims keys until key_log_expire. False: the ring has no room, and nothing was claimed.
bool write_order_claim(struct write_order *order, const struct logged_key *keys, size_t count,
                       uint64_t now_ms);

// Drops ended claims and renews the others. Call it after key_log_expire, and a few times a second.
void write_order_publish(struct write_order *order, uint64_t now_ms);

#endif
