// SPDX-License-Identifier: Apache-2.0
// A search can read entries while they are being overwritten. It therefore checks afterwards that
// the oldest part of the ring is still too old to matter.
#include "node/io/loop/key_log.h"

#include <stddef.h>
#include <sys/mman.h>

enum { REACH = KEY_LOG_ENTRIES - 1024 }; // entries that are not about to be overwritten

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

    for (uint32_t back = 1; back && count - at <= REACH; at -= back) {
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
           log->entries[(log->count - REACH) % KEY_LOG_ENTRIES].bound_ms > ms;
}

void key_log_expire(struct key_log *log, uint32_t writer, uint32_t from)
{
    for (uint32_t at = from; at != log->count; at++) {
        struct key_log_entry *entry = &log->entries[at % KEY_LOG_ENTRIES];

        if (entry->writer == writer)
            entry->ms = 0;
    }
}

void write_order_publish(struct write_order *order, uint64_t now_ms)
{
    enum { LEASE_MS = 10000 };
    uint64_t bit = UINT64_C(1) << (order->own - order->logs->processes);

    if (now_ms >= order->linger_until_ms)
        order->linger_until_ms = 0;
    if (order->claimants || order->linger_until_ms) {
        order->own->lease_end_ms = now_ms + LEASE_MS;
        order->logs->claimers |= bit;
    } else if (order->logs->claimers & bit) {
        order->own->ended_claim = order->own->last_claim;
        order->logs->claimers &= ~bit;
    }
}
