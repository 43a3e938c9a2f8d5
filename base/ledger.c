// SPDX-License-Identifier: Apache-2.0
#include "base/ledger.h"

static bool is_within_limit(const struct account *account, uint64_t held, uint64_t size)
{
    const struct ledger *ledger = account->ledger;
    uint64_t used = ledger->used + ledger->claimed, quarter = ledger->max / 4;

    if (held + size <= LEDGER_SMALL)
        return held + size <= LEDGER_TINY || ledger->used + size <= ledger->ceiling;
    if (used <= held + ledger->max / 3)
        return used + size <= ledger->ceiling;
    return used + size <= ledger->max - (account->used > held + quarter ? quarter : 0);
}

bool account_admits(const struct account *account, size_t held, size_t size)
{
    bool is_admitted = is_within_limit(account, held, size);

    account->ledger->shortages += !is_admitted;
    return is_admitted;
}
