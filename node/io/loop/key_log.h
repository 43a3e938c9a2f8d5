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
    KEY_LOG_ENTRIES_MIN = 1 << 16,
    KEY_LOG_ENTRIES_MAX = 1 << 22,
    KEY_LOG_CHAINS = 1 << 15,
    KEY_LOG_DATABASES = 0xffff // all Redis databases
};

// A write cannot replace or undo another of the same kind, although their order affects the result.
enum logged_kind { LOGGED_OTHER, LOGGED_CREATES, LOGGED_EXTENDS, LOGGED_REMOVES };

struct logged_key {
    uint32_t bucket; // a bit for each Redis database, or a hash above KEY_LOG_DATABASES
    uint64_t name;   // a hash; 0: all keys of the bucket
    uint32_t writer; // the connection's number in its process
    bool adds;       // increments do not conflict with each other
    uint8_t kind;    // a search skips the entries of its kind, unless that is LOGGED_OTHER
};

struct key_log {
    _Atomic uint32_t count; // of all entries so far; it wraps around
    uint32_t mask;          // the capacity, a power of two, minus 1
    uint32_t reach;         // the number of entries that are not about to be overwritten
    // The position of each chain's newest entry. Increments have their own chains, so that one of a
    // hot key need not search all the others.
    _Atomic uint32_t heads[2][KEY_LOG_CHAINS + 1];
    struct key_log_entry {
        _Atomic uint64_t ms, bound_ms, name;
        _Atomic uint32_t bucket, writer;
        _Atomic uint32_t back; // the distance to the previous entry of its chain; 0: none
        atomic_bool adds;
        _Atomic uint8_t kind;
    } * entries;
};

struct key_logs {
    _Atomic uint64_t claimers; // a bit for each process that has claims
    uint32_t count;
    size_t size; // of the mapping, which ends with the entries
    struct process_keys {
        _Alignas(64) struct key_log writes; // with the time of their arrival
        struct key_log suspects; // the same, kept apart so that a batch cannot evict the others
        struct key_log claims;   // with the time at which they end
        _Atomic uint64_t lease_end_ms; // so that the claims of a stopped process expire
    } processes[];
};

// Child processes inherit the logs. Those of one process take about 6% of `memory` bytes, unless
// a ring would be below its minimum. Pages use memory only once they are needed. NULL: see errno.
struct key_logs *key_logs_new(uint32_t processes, uint64_t memory);
void key_logs_free(struct key_logs *logs);

// Every search reads the chain of whole buckets, so no key shares it.
static inline uint32_t key_log_chain(uint64_t name)
{
    return name ? (uint32_t)name % KEY_LOG_CHAINS : KEY_LOG_CHAINS;
}

// `bound_ms` is at least `ms`, and never decreases within a log. It lets a search end early.
static inline void key_log_add(struct key_log *log, struct logged_key key, uint64_t ms,
                               uint64_t bound_ms)
{
    _Atomic uint32_t *head = &log->heads[key.adds][key_log_chain(key.name)];
    uint32_t at = atomic_load_explicit(&log->count, memory_order_relaxed);
    uint32_t back = at - atomic_load_explicit(head, memory_order_relaxed);
    struct key_log_entry *entry = &log->entries[at & log->mask];

    atomic_store_explicit(&entry->ms, ms, memory_order_relaxed);
    atomic_store_explicit(&entry->bound_ms, bound_ms, memory_order_relaxed);
    atomic_store_explicit(&entry->bucket, key.bucket, memory_order_relaxed);
    atomic_store_explicit(&entry->name, key.name, memory_order_relaxed);
    atomic_store_explicit(&entry->writer, key.writer, memory_order_relaxed);
    atomic_store_explicit(&entry->back, back, memory_order_relaxed);
    atomic_store_explicit(&entry->adds, key.adds, memory_order_relaxed);
    atomic_store_explicit(&entry->kind, key.kind, memory_order_relaxed);
    atomic_store_explicit(&log->count, at + 1, memory_order_release);
    // Sequentially consistent: if two processes each append and then search, one sees the other.
    atomic_store(head, at);
}

// The same, unless the entry would repeat its chain's newest. A batch on one key would otherwise
// search a chain of all its earlier entries.
void key_log_add_once(struct key_log *log, struct logged_key key, uint64_t ms, uint64_t bound_ms);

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
