// SPDX-License-Identifier: Apache-2.0
#include "node/io/loop/memory.h"

#include "node/io/config/memory_shares.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>

enum { MAPPED_MIN = 256 << 10, HEAP_SLACK = 8 << 20, TRIM_INTERVAL_MS = 30000 };

// By default, glibc keeps freed blocks of up to 32 MiB in its heaps, where no account sees them.
// Mapping each large block costs page faults, so only a node with little to spare does that.
static void allocator_configure(const struct settings *settings)
{
    if (memory_shares_total(settings) < settings->machine_bytes / 2)
        return;
    (void)mallopt(M_MMAP_THRESHOLD, MAPPED_MIN);
    (void)mallopt(M_TRIM_THRESHOLD, HEAP_SLACK);
}

void memory_init(struct memory *memory, struct hub *hub, const struct settings *settings)
{
    *memory = (struct memory){
        .buffers = {.max = settings->buffers_max, .ceiling = settings->buffers_ceiling},
        .links = {.max = settings->links_max},
        .arrivals = {.max = 2 * memory_shares_inbound(settings), .ceiling = UINT64_MAX}};
    memory->native = memory->redis = memory->http = memory->watch = memory->dynamodb =
        (struct account){.ledger = &memory->buffers};
    memory->outbound = (struct account){.ledger = &memory->links};
    memory->inbound = (struct account){.ledger = &memory->arrivals};
    pressure_init(&memory->of_clients, hub, &memory->buffers);
    pressure_init(&memory->of_peers, hub, &memory->arrivals); // it fills half of the ledger
    allocator_configure(settings);
}

void memory_trim(struct memory *memory, uint64_t now_ms)
{
    if (now_ms < memory->trim_due_ms)
        return;
    memory->trim_due_ms = now_ms + TRIM_INTERVAL_MS;
    (void)malloc_trim(0);
}

uint64_t memory_anonymous(void)
{
    static const char field[] = "RssAnon:";
    FILE *status = fopen("/proc/self/status", "re");
    uint64_t kib = 0;
    char line[256];

    if (!status)
        return 0;
    while (!kib && fgets(line, sizeof line, status)) {
        if (strncmp(line, field, sizeof field - 1) == 0)
            kib = strtoull(line + sizeof field - 1, NULL, 10);
    }
    (void)fclose(status);
    return kib << 10;
}
