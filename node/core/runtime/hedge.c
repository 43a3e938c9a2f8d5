// SPDX-License-Identifier: Apache-2.0
#include "node/core/runtime/hedge.h"

#include "base/check.h"

enum {
    SAMPLES_MIN = 64, // before that the first guess counts
    FADE_AT = 8192,
    COST = 100,
    CREDIT_MAX = 32 * COST // so many at once
};

static const struct rule {
    unsigned quantile; // in hundredths of a percent; the paper's is the 95th percentile
    uint32_t times;    // so many times that is the delay
    uint32_t earned;   // by a request: 5 is at most one hedge in 20
    uint64_t first_us; // as long as little was measured
    uint64_t delay_us_max;
} rules[] = {
    // Slow samples can outlast their cause, and must not prolong the wait for a silent peer.
    [HEDGE_OF_READS] = {9500, 1, 5, 10000, 100000},
    // A busy but healthy cluster must not hand its writes to stand-ins.
    [HEDGE_OF_WRITES] = {9900, 2, 2, 50000, 500000},
};

void hedge_init(struct hedge *hedge, enum hedge_of of, uint64_t delay_us_min)
{
    hedge->of = of;
    hedge->delay_us_min = delay_us_min;
    hedge_renew(hedge);
}

void hedge_measure(struct hedge *hedge, uint64_t took_us)
{
    histogram_add(&hedge->took_us, took_us);
    if (hedge->took_us.count >= FADE_AT)
        histogram_fade(&hedge->took_us);
}

void hedge_renew(struct hedge *hedge)
{
    const struct rule *rule = &rules[hedge->of];
    uint64_t delay_us = rule->first_us;

    if (hedge->took_us.count >= SAMPLES_MIN)
        delay_us = rule->times * histogram_quantile(&hedge->took_us, rule->quantile);
    hedge->usual_us = delay_us;
    if (delay_us > rule->delay_us_max)
        delay_us = rule->delay_us_max;
    hedge->delay_us = delay_us > hedge->delay_us_min ? delay_us : hedge->delay_us_min;
}

void hedge_earn(struct hedge *hedge)
{
    if (hedge->credit < CREDIT_MAX)
        hedge->credit += rules[hedge->of].earned;
}

bool hedge_is_earned(const struct hedge *hedge)
{
    return hedge->credit >= COST;
}

void hedge_pay(struct hedge *hedge)
{
    check(hedge_is_earned(hedge));
    hedge->credit -= COST;
}
