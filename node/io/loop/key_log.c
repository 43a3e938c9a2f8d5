// SPDX-License-Identifier: Apache-2.0
// A search can read entries while they are being overwritten or released. It therefore checks
// afterwards that the oldest part of the ring is still too old to matter.
#include "node/io/loop/key_log.h"

#include <sys/mman.h>
#include <unistd.h>

static size_t logs_size(uint32_t processes)
{
    return sizeof(struct key_logs) + processes * sizeof((struct key_logs *)NULL)->processes[0];
}

struct key_logs *key_logs_new(uint32_t processes)
{
    struct key_logs *logs = mmap(NULL, logs_size(processes), PROT_READ | PROT_WRITE,
                                 MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    if (logs == MAP_FAILED)
        return NULL;
    (void)madvise(logs, logs_size(processes), MADV_DONTDUMP); // a dump would allocate every page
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
    uint32_t bucket = entry->bucket;
    uint64_t name = entry->name;

    if (entry->writer == key.writer || (entry->adds && key.adds) ||
        (name && key.name && name != key.name))
        return false;
    return (bucket | key.bucket) > KEY_LOG_DATABASES ? bucket == key.bucket : bucket & key.bucket;
}

// Searches backwards from `at`: along its chain, or through all entries for a whole bucket.
static bool search(const struct key_log *log, uint32_t at, struct logged_key key, uint64_t ms)
{
    uint32_t oldest = log->oldest, count = log->count;
    uint32_t reach = count - oldest < KEY_LOG_REACH ? count - oldest : KEY_LOG_REACH;

    for (uint64_t age = count - at, back = 1; back && age <= reach; age += back) {
        const struct key_log_entry *entry = &log->entries[(count - age) % KEY_LOG_ENTRIES];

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
           log->entries[(log->count - KEY_LOG_REACH) % KEY_LOG_ENTRIES].bound_ms > ms ||
           log->released_ms > ms;
}

void key_log_add_once(struct key_log *log, struct logged_key key, uint64_t ms, uint64_t bound_ms)
{
    uint32_t at = log->heads[key.adds][key_log_chain(key.name)];
    const struct key_log_entry *entry = &log->entries[at % KEY_LOG_ENTRIES];

    if (log->count - at > KEY_LOG_CHUNK || entry->bound_ms < ms || entry->ms < ms ||
        entry->writer != key.writer || entry->bucket != key.bucket || entry->name != key.name ||
        entry->adds != key.adds)
        key_log_add(log, key, ms, bound_ms);
}

// Frees the chunks that have no entry after `ms`, except for the newest two.
static void release(struct key_log *log, uint64_t ms)
{
    size_t page = (size_t)getpagesize();

    for (; log->count - log->oldest >= 3 * KEY_LOG_CHUNK; log->oldest += KEY_LOG_CHUNK) {
        struct key_log_entry *chunk = &log->entries[log->oldest % KEY_LOG_ENTRIES];

        if (log->count - log->oldest > KEY_LOG_ENTRIES) // it has been reused
            continue;
        if (chunk[KEY_LOG_CHUNK - 1].bound_ms > ms)
            return;
        log->released_ms = chunk[KEY_LOG_CHUNK - 1].bound_ms;
        (void)madvise((char *)chunk + -(uintptr_t)chunk % page,
                      KEY_LOG_CHUNK * sizeof *chunk - page, MADV_REMOVE);
    }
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
    for (uint32_t at = own->claims.oldest; at != own->claims.count; at++)
        own->claims.entries[at % KEY_LOG_ENTRIES].bound_ms = 0;
}

bool write_order_claim(struct write_order *order, const struct logged_key *keys, size_t count,
                       uint64_t now_ms)
{
    if (order->own->claims.count - order->oldest_claim + count >= KEY_LOG_REACH)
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
           claims->entries[order->oldest_claim % KEY_LOG_ENTRIES].ms <= now_ms)
        claims->entries[order->oldest_claim++ % KEY_LOG_ENTRIES].bound_ms = 0; // searches end here
    order->own->lease_end_ms = now_ms + LEASE_MS;
    if (order->oldest_claim != claims->count)
        order->logs->claimers |= bit;
    else if (order->logs->claimers & bit)
        order->logs->claimers &= ~bit;
}

void write_order_sweep(struct write_order *order, uint64_t needed_ms, uint64_t now_ms)
{
    order->own->needed_ms = needed_ms;
    write_order_publish(order, now_ms);
    for (uint32_t i = 0; i < order->logs->count; i++) {
        const struct process_keys *process = &order->logs->processes[i];

        if (process->lease_end_ms > now_ms && process->needed_ms < needed_ms)
            needed_ms = process->needed_ms;
    }
    release(&order->own->writes, needed_ms);
    release(&order->own->claims, 0);
}
