// SPDX-License-Identifier: Apache-2.0
// A search can read entries while they are being overwritten. It therefore checks afterwards that
// the oldest part of the ring is still too old to matter.
#include "node/io/loop/key_log.h"

#include <sys/mman.h>

static uint32_t capacity_within(uint64_t entries)
{
    uint32_t capacity = KEY_LOG_ENTRIES_MAX;

    while (capacity > KEY_LOG_ENTRIES_MIN && capacity > entries)
        capacity /= 2;
    return capacity;
}

// Returns the end of the log's entries.
static struct key_log_entry *log_init(struct key_log *log, struct key_log_entry *entries,
                                      uint32_t capacity)
{
    log->entries = entries;
    log->mask = capacity - 1;
    log->reach = capacity - 1024;
    return entries + capacity;
}

struct key_logs *key_logs_new(uint32_t processes, uint64_t memory)
{
    uint32_t writes = capacity_within(memory / 1024), delayed = capacity_within(writes / 4);
    struct key_log_entry *next;
    size_t each = sizeof(struct process_keys) + (writes + 2 * delayed) * sizeof *next;
    size_t size = sizeof(struct key_logs) + processes * each;
    struct key_logs *logs =
        mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (logs == MAP_FAILED)
        return NULL;
    (void)madvise(logs, size, MADV_DONTDUMP); // a dump would allocate every page
    logs->count = processes;
    logs->size = size;
    next = (void *)&logs->processes[processes];
    for (uint32_t i = 0; i < processes; i++) {
        next = log_init(&logs->processes[i].writes, next, writes);
        next = log_init(&logs->processes[i].suspects, next, delayed);
        next = log_init(&logs->processes[i].claims, next, delayed);
    }
    return logs;
}

void key_logs_free(struct key_logs *logs)
{
    if (logs)
        munmap(logs, logs->size);
}

static bool conflicts(const struct key_log_entry *entry, struct logged_key key)
{
    uint32_t bucket = entry->bucket;
    uint64_t name = entry->name;

    if (entry->writer == key.writer || (entry->adds && key.adds) ||
        (key.kind && entry->kind == key.kind) || (name && key.name && name != key.name))
        return false;
    return (bucket | key.bucket) > KEY_LOG_DATABASES ? bucket == key.bucket : bucket & key.bucket;
}

// Searches backwards from `at`: along its chain, or through all entries for a whole bucket.
static bool search(const struct key_log *log, uint32_t at, struct logged_key key, uint64_t ms)
{
    uint32_t count = log->count;

    for (uint64_t age = count - at, back = 1; back && age <= log->reach; age += back) {
        const struct key_log_entry *entry = &log->entries[(count - age) & log->mask];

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
    uint32_t chain = key_log_chain(key.name);

    return search(log, key.name ? log->heads[false][chain] : log->count - 1, key, ms) ||
           (key.name && !key.adds && search(log, log->heads[true][chain], key, ms)) ||
           (key.name && search(log, log->heads[false][key_log_chain(0)], key, ms)) ||
           log->entries[(log->count - log->reach) & log->mask].bound_ms > ms;
}

void key_log_add_once(struct key_log *log, struct logged_key key, uint64_t ms, uint64_t bound_ms)
{
    uint32_t at = log->heads[key.adds][key_log_chain(key.name)];
    const struct key_log_entry *entry = &log->entries[at & log->mask];

    if (log->count - at > log->reach || entry->bound_ms < ms || entry->ms < ms ||
        entry->writer != key.writer || entry->bucket != key.bucket || entry->name != key.name ||
        entry->adds != key.adds || entry->kind != key.kind)
        key_log_add(log, key, ms, bound_ms);
}

void key_log_expire(struct key_log *log, uint32_t writer, uint32_t from, uint64_t ms)
{
    for (uint32_t at = from; at != log->count; at++) {
        struct key_log_entry *entry = &log->entries[at & log->mask];

        if (entry->writer == writer && entry->ms > ms)
            entry->ms = ms;
    }
}

void write_order_init(struct write_order *order, struct key_logs *logs, uint32_t process)
{
    struct process_keys *own = &logs->processes[process];

    *order = (struct write_order){
        .logs = logs, .own = own, .watchers = logs->count - 1, .oldest_claim = own->claims.count};
    for (uint32_t i = 0; own->claims.count && i <= own->claims.mask; i++)
        own->claims.entries[i].bound_ms = 0;
}

bool write_order_claim(struct write_order *order, const struct logged_key *keys, size_t count,
                       uint64_t now_ms)
{
    if (order->own->claims.count - order->oldest_claim + count >= order->own->claims.reach)
        return false; // every key would count as claimed
    for (size_t i = 0; i < count; i++)
        key_log_add_once(&order->own->claims, keys[i], UINT64_MAX, UINT64_MAX);
    write_order_publish(order, now_ms);
    return true;
}

void write_order_publish(struct write_order *order, uint64_t now_ms)
{
    enum { LEASE_MS = 10000 };
    uint64_t bit = UINT64_C(1) << (order->own - order->logs->processes);
    struct key_log *claims = &order->own->claims;

    while (order->oldest_claim != claims->count &&
           claims->entries[order->oldest_claim & claims->mask].ms <= now_ms)
        claims->entries[order->oldest_claim++ & claims->mask].bound_ms = 0; // searches end here
    order->own->lease_end_ms = now_ms + LEASE_MS;
    if (order->oldest_claim != claims->count)
        order->logs->claimers |= bit;
    else if (order->logs->claimers & bit)
        order->logs->claimers &= ~bit;
}
