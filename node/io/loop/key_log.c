// SPDX-License-Identifier: Apache-2.0
// A search can read entries while they are being overwritten. It therefore checks afterwards that
// the oldest part of the ring is still too old to matter.
#include "node/io/loop/key_log.h"

#include <sys/mman.h>

static size_t logs_size(uint32_t processes)
{
    return sizeof(struct key_logs) + processes * sizeof((struct key_logs *)NULL)->processes[0];
}

struct key_logs *key_logs_new(uint32_t processes)
{
    struct key_logs *logs =
        mmap(NULL, logs_size(processes), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (logs == MAP_FAILED)
        return NULL;
    logs->count = processes;
    return logs;
}

void key_logs_free(struct key_logs *logs)
{
    if (logs)
        munmap(logs, logs_size(logs->count));
}

static bool conflicts(const struct key_log_entry *entry, struct logged_key key)
{
    uint32_t bucket = entry->bucket, name = entry->name;

    if (entry->writer == key.writer || (entry->adds && key.adds) ||
        (name && key.name && name != key.name))
        return false;
    return (bucket | key.bucket) > KEY_LOG_DATABASES ? bucket == key.bucket : bucket & key.bucket;
}

// Searches backwards from `at`: along its chain, or through all entries for a whole bucket.
static bool search(const struct key_log *log, uint32_t at, struct logged_key key, uint64_t ms)
{
    uint32_t count = log->count;

    for (uint32_t back = 1; back && count - at <= KEY_LOG_REACH; at -= back) {
        const struct key_log_entry *entry = &log->entries[at % KEY_LOG_ENTRIES];

        if (entry->bound_ms <= ms)
            return false;
        if (entry->ms > ms && conflicts(entry, key))
            return true;
        back = key.name ? entry->back : 1;
    }
    return false;
}

bool key_log_has(const struct key_log *log, struct logged_key key, uint64_t ms)
{
    uint32_t newest = key.name ? log->heads[key.name % KEY_LOG_CHAINS] : log->count - 1;

    return search(log, newest, key, ms) || (key.name && search(log, log->heads[0], key, ms)) ||
           log->entries[(log->count - KEY_LOG_REACH) % KEY_LOG_ENTRIES].bound_ms > ms;
}

void key_log_expire(struct key_log *log, uint32_t writer, uint32_t from, uint64_t ms)
{
    for (uint32_t at = from; at != log->count; at++) {
        struct key_log_entry *entry = &log->entries[at % KEY_LOG_ENTRIES];

        if (entry->writer == writer && entry->ms > ms)
            entry->ms = ms;
    }
}

void write_order_init(struct write_order *order, struct key_logs *logs, uint32_t process)
{
    struct process_keys *own = &logs->processes[process];

    *order = (struct write_order){
        .logs = logs, .own = own, .watchers = logs->count - 1, .oldest_claim = own->claims.count};
    for (uint32_t i = 0; own->claims.count && i < KEY_LOG_ENTRIES; i++)
        own->claims.entries[i].bound_ms = 0;
}

// Without this, a batch on one key would search a chain of all its earlier claims.
static bool repeats_claim(const struct key_log *log, struct logged_key key)
{
    const struct key_log_entry *entry =
        &log->entries[log->heads[key.name % KEY_LOG_CHAINS] % KEY_LOG_ENTRIES];

    return entry->bound_ms && entry->ms == UINT64_MAX && entry->writer == key.writer &&
           entry->bucket == key.bucket && entry->name == key.name && entry->adds <= key.adds;
}

bool write_order_claim(struct write_order *order, const struct logged_key *keys, size_t count,
                       uint64_t now_ms)
{
    if (order->own->claims.count - order->oldest_claim + count >= KEY_LOG_REACH)
        return false; // every key would count as claimed
    for (size_t i = 0; i < count; i++) {
        if (!repeats_claim(&order->own->claims, keys[i]))
            key_log_add(&order->own->claims, keys[i], UINT64_MAX, UINT64_MAX);
    }
    write_order_publish(order, now_ms);
    return true;
}

void write_order_publish(struct write_order *order, uint64_t now_ms)
{
    enum { LEASE_MS = 10000 };
    uint64_t bit = UINT64_C(1) << (order->own - order->logs->processes);
    struct key_log *claims = &order->own->claims;

    while (order->oldest_claim != claims->count &&
           claims->entries[order->oldest_claim % KEY_LOG_ENTRIES].ms <= now_ms)
        claims->entries[order->oldest_claim++ % KEY_LOG_ENTRIES].bound_ms = 0; // searches end here
    if (order->oldest_claim != claims->count) {
        order->own->lease_end_ms = now_ms + LEASE_MS;
        order->logs->claimers |= bit;
    } else if (order->logs->claimers & bit) {
        order->logs->claimers &= ~bit;
    }
}
