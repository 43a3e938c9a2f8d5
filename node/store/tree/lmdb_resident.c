// SPDX-License-Identifier: Apache-2.0
// mincore tells whether a page is resident, at the cost of a system call. Two things keep that
// cost away from cached reads:
//
// - An answer is remembered for the rest of a short period. The kernel evicts the pages that have
//   been unused for longest, so a page that has just been read stays.
// - Each period samples a few random pages. While the last SAMPLES_WHOLE of them were resident,
//   the file counts as fully cached and no read is checked. A major fault of the loop, which may
//   also be one of code, has all samples taken again.
#include "node/store/tree/lmdb_resident.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

enum { PERIOD_MS = 50, PERIOD_SAMPLES = 16, SAMPLES_WHOLE = 1024, PAGE_BYTES_MIN = 4096 };

// If the kernel does not say, the pages count as resident and the loop reads them itself.
static bool is_resident(const struct resident *resident, uint64_t offset, uint64_t size)
{
    unsigned char pages[FETCH_BYTES_MAX / PAGE_BYTES_MIN];

    if (mincore((void *)(uintptr_t)(resident->env->seen + offset), size, pages) != 0)
        return true;
    for (uint64_t i = 0; i * resident->page_bytes < size; i++) {
        if (!(pages[i] & 1))
            return false;
    }
    return true;
}

static uint64_t piece_want(struct resident *resident, uint64_t offset, uint32_t size)
{
    struct resident_slot *slot = &resident->slots[offset / PAGE_BYTES_MIN % RESIDENT_SLOTS];
    uint64_t ticket = 0;

    if (slot->offset == offset && slot->ticket > resident->fetched)
        return slot->ticket;
    if (slot->offset == offset && slot->period == resident->period)
        return 0;
    if (!is_resident(resident, offset, size)) {
        resident->samples = 0;
        if (!fetcher_add(resident->fetcher, offset, size, &ticket))
            return ticket;
    }
    *slot = (struct resident_slot){offset, ticket, resident->period};
    return ticket;
}

uint64_t resident_want(struct resident *resident, uint64_t offset, uint64_t size)
{
    uint64_t end = offset + size;
    uint64_t ticket = 0;

    for (offset &= ~(resident->page_bytes - 1); offset < end; offset += FETCH_BYTES_MAX) {
        uint64_t piece = end - offset < FETCH_BYTES_MAX ? end - offset : FETCH_BYTES_MAX;

        ticket = ticket_join(ticket, piece_want(resident, offset, (uint32_t)piece));
    }
    return ticket;
}

static void file_sample(struct resident *resident, uint32_t count)
{
    uint64_t size = (uint64_t)lmdb_env_status(resident->env).st_size;
    uint64_t pages =
        (size < resident->env->map_bytes ? size : resident->env->map_bytes) / resident->page_bytes;

    for (uint32_t i = 0; i < count; i++) {
        if (pages &&
            !is_resident(resident, rng_below(&resident->rng, pages) * resident->page_bytes, 1)) {
            resident->samples = 0;
            break;
        }
        resident->samples += resident->samples < SAMPLES_WHOLE;
    }
    resident->status->is_partial = resident->samples < SAMPLES_WHOLE;
}

// Returns whether the calling thread has had a major fault since the last call.
static bool faults_count(struct resident *resident)
{
    uint64_t before = resident->status->faults;
    struct rusage usage;

    if (getrusage(RUSAGE_THREAD, &usage) == 0)
        resident->status->faults = (uint64_t)usage.ru_majflt;
    return resident->status->faults != before;
}

void resident_begin(struct resident *resident)
{
    resident->page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
    resident->period = 1;
    rng_init(&resident->rng, 1);
    (void)faults_count(resident);
    file_sample(resident, SAMPLES_WHOLE);
}

void resident_turn(struct resident *resident, uint64_t now_ms)
{
    bool is_suspect;

    if (now_ms - resident->period_ms < PERIOD_MS)
        return;
    resident->period_ms = now_ms;
    resident->period += 1;
    is_suspect = faults_count(resident) && !resident->status->is_partial;
    file_sample(resident, is_suspect ? SAMPLES_WHOLE : PERIOD_SAMPLES);
}
