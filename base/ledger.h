// SPDX-License-Identifier: Apache-2.0
// A memory limit that several accounts share. The owner of a buffer asks account_admits before the
// buffer grows, and records the new size with account_update. Larger requests are refused sooner:
//
//     0 ────────── 3/4 max ────────── max ────────── ceiling
//       any request      accounts that     small requests, and a large
//                        hold little       one on a nearly idle node
#ifndef BASE_LEDGER_H
#define BASE_LEDGER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    LEDGER_TINY = 4 << 10, // bytes that a request may always take
    LEDGER_SMALL = 64 << 10
};

// All sizes are in bytes.
struct ledger {
    uint64_t max;
    uint64_t ceiling;
    uint64_t used;
    uint64_t claimed;   // kept free for one request that waits; only small requests may use it
    uint64_t shortages; // how often a request had to wait or was refused
};

struct account {
    struct ledger *ledger;
    uint64_t used;
};

// Replaces one holder's charge, which the holder keeps in `*charged`.
static inline void account_update(struct account *account, size_t *charged, size_t size)
{
    uint64_t change = (uint64_t)size - *charged; // wraps around for a decrease

    account->used += change;
    account->ledger->used += change;
    *charged = size;
}

// Whether a request that has been charged `held` bytes may take `size` more. Counts a shortage if
// it may not.
bool account_admits(const struct account *account, size_t held, size_t size);

static inline bool ledger_is_exhausted(const struct ledger *ledger)
{
    return ledger->used >= ledger->ceiling;
}

#endif
