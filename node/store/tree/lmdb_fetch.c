// SPDX-License-Identifier: Apache-2.0
// Reads pass through two threads in batches:
//
//     loop ─▶ starter: posix_fadvise(WILLNEED) for each ─▶ waiter: pread of each ─▶ loop
//
// The starter never waits for a read, so the disk sees all of them at once. The waiter's pread
// returns when the page has arrived, and loads it if the kernel ignored the advice. This takes two
// threads at any queue depth, and needs no io_uring, which container runtimes commonly forbid.
// Errors are ignored here: the loop meets them when it reads the page.
#include "node/store/tree/lmdb_fetch.h"

#include "base/check.h"
#include "node/store/common/worker.h"

#include <fcntl.h>
#include <stddef.h>
#include <stdlib.h>
#include <unistd.h>

enum { STARTER, WAITER, THREADS };
enum { BATCH_READS = 16, BATCHES = 1024, IN_FLIGHT_BYTES_MAX = 64 << 20 };

struct batch {
    struct work wait; // first: poll returns it
    struct work start;
    struct fetcher *fetcher;
    uint32_t count;
    uint32_t sizes[BATCH_READS];
    uint64_t offsets[BATCH_READS];
};

struct fetcher {
    int fd;
    struct store_cache *status;
    uint64_t started; // number of the newest batch that the threads have
    uint64_t done;
    uint64_t bytes; // added and not done
    struct workers workers;
    struct batch batches[BATCHES];    // a ring, by number
    uint8_t scratch[FETCH_BYTES_MAX]; // the waiter's
};

static void batch_wait(struct work *work)
{
    const struct batch *batch = (struct batch *)work;
    struct fetcher *fetcher = batch->fetcher;

    for (uint32_t i = 0; i < batch->count; i++)
        (void)!pread(fetcher->fd, fetcher->scratch, batch->sizes[i], (off_t)batch->offsets[i]);
}

static void batch_start(struct work *work)
{
    struct batch *batch = (struct batch *)(void *)((char *)work - offsetof(struct batch, start));
    struct fetcher *fetcher = batch->fetcher;

    for (uint32_t i = 0; i < batch->count; i++)
        (void)posix_fadvise(fetcher->fd, (off_t)batch->offsets[i], batch->sizes[i],
                            POSIX_FADV_WILLNEED);
    workers_give(&fetcher->workers, WAITER, &batch->wait);
}

// The batch that takes the next read; NULL if the ring is full.
static struct batch *batch_open(struct fetcher *fetcher)
{
    return fetcher->started - fetcher->done < BATCHES
               ? &fetcher->batches[(fetcher->started + 1) % BATCHES]
               : NULL;
}

void fetcher_flush(struct fetcher *fetcher)
{
    struct batch *batch = batch_open(fetcher);

    if (!batch || batch->count == 0)
        return;
    batch->fetcher = fetcher;
    batch->start = (struct work){.run = batch_start, .quiet = true};
    batch->wait = (struct work){.run = batch_wait};
    fetcher->started += 1;
    workers_give(&fetcher->workers, STARTER, &batch->start);
}

bool fetcher_add(struct fetcher *fetcher, uint64_t offset, uint32_t size, uint64_t *out_ticket)
{
    struct batch *batch = batch_open(fetcher);

    check(size <= FETCH_BYTES_MAX);
    if (!batch || fetcher->bytes + size > IN_FLIGHT_BYTES_MAX) {
        *out_ticket = fetcher->started;
        return false;
    }
    batch->offsets[batch->count] = offset;
    batch->sizes[batch->count++] = size;
    fetcher->bytes += size;
    fetcher->status->reads += 1;
    fetcher->status->reads_in_flight += 1;
    *out_ticket = fetcher->started + 1;
    if (batch->count == BATCH_READS)
        fetcher_flush(fetcher);
    return true;
}

uint64_t fetcher_poll(struct fetcher *fetcher)
{
    struct batch *batch;

    while (fetcher->done < fetcher->started &&
           (batch = (struct batch *)workers_poll(&fetcher->workers))) {
        fetcher->done += 1;
        check(batch == &fetcher->batches[fetcher->done % BATCHES]);
        fetcher->status->reads_in_flight -= batch->count;
        while (batch->count)
            fetcher->bytes -= batch->sizes[--batch->count];
    }
    return fetcher->done;
}

// The workers count a batch only when the starter has passed it on, so workers_wait would not do.
uint64_t fetcher_wait(struct fetcher *fetcher)
{
    enum { POLL_US = 200 };

    fetcher_flush(fetcher);
    while (fetcher_poll(fetcher) < fetcher->started)
        (void)usleep(POLL_US);
    return fetcher->done;
}

// Without the advice, a pread that misses would also load the pages after its own.
void fetcher_switch(struct fetcher *fetcher, int fd)
{
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    (void)dup3(fd, fetcher->fd, O_CLOEXEC);
}

struct fetcher *fetcher_new(int fd, const struct engine_place *place, struct store_cache *status)
{
    struct fetcher *fetcher;
    int own = fcntl(fd, F_DUPFD_CLOEXEC, 0);

    if (own < 0)
        return NULL;
    fetcher = memory_new(sizeof *fetcher);
    fetcher->fd = own;
    fetcher->status = status;
    fetcher_switch(fetcher, fd);
    workers_start(&fetcher->workers, THREADS, place->wake, place->wake_data);
    return fetcher;
}

void fetcher_free(struct fetcher *fetcher)
{
    if (!fetcher)
        return;
    workers_stop(&fetcher->workers);
    close(fetcher->fd);
    free(fetcher);
}
