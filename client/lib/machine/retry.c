// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/retry.h"

#include "base/backoff.h"
#include "base/err.h"
#include "node/data/group.h"

enum method retry_method(const struct request *request)
{
    bool shows = (request->method == METHOD_PLAN && request->plan.action == PLAN_SHOW) ||
                 (request->method == METHOD_ACCESS && request->access.action == ACCESS_SHOW);

    return shows ? METHOD_TOPOLOGY : request->method;
}

bool retry_is_for_first(const struct request *request)
{
    bool reads_many = !method_writes(request->method) && request->r != 1 && request->r != LEVEL_ONE;

    return request_is_led(request) || (bucket_is_redis(request->bucket) && !reads_many);
}

#define BIT(err) (UINT64_C(1) << -(err))

static bool is_among(int err, uint64_t errors)
{
    return errors >> -err & 1;
}

// As long as somebody does not make room, mend the disk or form the cluster.
static const uint64_t lasting =
    BIT(ERR_DISK_FULL) | BIT(ERR_READ_ONLY) | BIT(ERR_DAMAGED) | BIT(ERR_NO_CLUSTER);

bool failure_is_of_node(const struct failure *failure)
{
    if (failure->method == METHOD_CHANGES && failure->err == ERR_UNAVAILABLE)
        return true; // the node may be cut off
    return failure->answered && failure->acks == 0 &&
           is_among(failure->err, lasting | BIT(ERR_SHUTDOWN) | BIT(ERR_NOT_SERVING));
}

// Refused before anything was done about it.
static bool was_refused(const struct failure *failure)
{
    return failure_is_of_node(failure) ||
           (failure->acks == 0 &&
            is_among(failure->err, BIT(ERR_OVERLOADED) | BIT(ERR_UNAVAILABLE)));
}

bool failure_is_unknown(const struct failure *failure)
{
    // These mean that nothing was written, unless the reply counts an acknowledgement.
    static const uint64_t refusals = BIT(ERR_OVERLOADED) | BIT(ERR_UNAVAILABLE) |
                                     BIT(ERR_SHUTDOWN) | BIT(ERR_NOT_SERVING) | BIT(ERR_NO_CLUSTER);

    if (!method_writes(failure->method))
        return false;
    if (!failure->answered)
        return failure->sent;
    return err_outcome_unknown(failure->err) || (failure->acks && is_among(failure->err, refusals));
}

bool failure_is_retryable(const struct failure *failure)
{
    if (failure_is_unknown(failure))
        return false;
    if (!failure->answered)
        return failure->err == ERR_CONNECT || failure->err == ERR_CLOSED ||
               failure->err == ERR_PROTOCOL;
    if (failure->err == ERR_CLOSED) // between nodes
        return true;
    return was_refused(failure);
}

bool failure_continues_search(const struct failure *failure)
{
    return failure_is_retryable(failure) ||
           (failure->err == ERR_TIMEOUT && !method_writes(failure->method));
}

bool failure_is_lasting(const struct failure *failure)
{
    return is_among(failure->err, lasting | BIT(ERR_CONNECT));
}

void retry_budget_init(struct retry_budget *budget)
{
    budget->thousandths = RETRY_BUDGET_START;
}

void retry_budget_earn(struct retry_budget *budget)
{
    budget->thousandths += RETRY_BUDGET_EARNED;
    if (budget->thousandths > RETRY_BUDGET_MAX)
        budget->thousandths = RETRY_BUDGET_MAX;
}

bool retry_budget_spend(struct retry_budget *budget)
{
    if (budget->thousandths < 1000)
        return false;
    budget->thousandths -= 1000;
    return true;
}

void patience_learn(struct patience *patience, uint64_t took_us)
{
    uint32_t took = took_us < INT32_MAX ? (uint32_t)took_us : INT32_MAX;
    uint32_t away = took > patience->mean_us ? took - patience->mean_us : patience->mean_us - took;

    if (!patience->known) {
        *patience = (struct patience){took, took / 2, true};
        return;
    }
    patience->deviation_us = patience->deviation_us - patience->deviation_us / 4 + away / 4;
    patience->mean_us = patience->mean_us - patience->mean_us / 8 + took / 8;
}

uint64_t patience_ms(const struct patience *patience, uint64_t least, uint64_t most)
{
    uint64_t ms = ((uint64_t)patience->mean_us + 4 * (uint64_t)patience->deviation_us) / 1000;

    if (!patience->known || ms > most)
        return most;
    return ms < least ? least : ms;
}

uint32_t retry_pause_ms(uint32_t attempts, struct rng *rng)
{
    return 1 + (uint32_t)rng_below(rng, backoff_delay(attempts, 10, RETRY_PAUSE_MS_MAX));
}
