// SPDX-License-Identifier: Apache-2.0
#include "sim/common/number/delay.h"

#include "sim/common/number/number.h"

#include <stdlib.h>

void delay_done(struct delay *delay)
{
    for (unsigned i = 0; i < delay->count; i++)
        free(delay->parts[i].measured);
    *delay = (struct delay){0};
}

// ---------------------------------------------------------------- one part

// The polar method: Marsaglia and Bray, "A convenient method for generating normal variables",
// SIAM Review 6(3), 1964.
static double normal_draw(struct rng *rng)
{
    double x;
    double square;

    do {
        double y = 2 * number_unit(rng) - 1;

        x = 2 * number_unit(rng) - 1;
        square = x * x + y * y;
    } while (square >= 1 || square == 0);
    return x * number_sqrt(-2 * number_log(square) / square);
}

// All but the measured and the lognormal by inversion.
static double part_draw(const struct delay_part *part, struct rng *rng)
{
    switch (part->shape) {
    case DELAY_CONSTANT:
        return part->a;
    case DELAY_EXPONENTIAL:
        return -number_log(number_unit(rng)) / part->a;
    case DELAY_PARETO:
        return part->a * number_pow(number_unit(rng), -1 / part->b);
    case DELAY_UNIFORM:
        return part->a + number_unit(rng) * (part->b - part->a);
    case DELAY_LOGNORMAL:
        return part->a * number_exp(part->b * normal_draw(rng));
    case DELAY_MEASURED:
        return part->measured[rng_below(rng, part->count)];
    }
    return 0;
}

static double part_mean(const struct delay_part *part)
{
    double sum = 0;

    switch (part->shape) {
    case DELAY_CONSTANT:
        return part->a;
    case DELAY_EXPONENTIAL:
        return 1 / part->a;
    case DELAY_PARETO:
        return part->b > 1 ? part->a * part->b / (part->b - 1) : NUMBER_INFINITY;
    case DELAY_UNIFORM:
        return (part->a + part->b) / 2;
    case DELAY_LOGNORMAL:
        return part->a * number_exp(part->b * part->b / 2);
    case DELAY_MEASURED:
        for (size_t i = 0; i < part->count; i++)
            sum += part->measured[i];
        return sum / (double)part->count;
    }
    return 0;
}

// ---------------------------------------------------------------- the mixture

double delay_draw(const struct delay *delay, struct rng *rng)
{
    unsigned at = 0;
    double left = delay->count > 1 ? number_unit(rng) : 0;

    while (at + 1 < delay->count && left >= delay->parts[at].share)
        left -= delay->parts[at++].share;
    return delay->extra + part_draw(&delay->parts[at], rng);
}

double delay_mean(const struct delay *delay)
{
    double sum = delay->extra;

    for (unsigned i = 0; i < delay->count; i++)
        sum += delay->parts[i].share * part_mean(&delay->parts[i]);
    return sum;
}

// ---------------------------------------------------------------- published fits

// Bailis, Venkataraman, Franklin, Hellerstein, Stoica, "Probabilistically Bounded Staleness for
// Practical Partial Quorums", VLDB 2012, table 3: fits to latencies of LinkedIn's and Yammer's
// clusters. All have A = R = S; an exponential is given by its rate per ms.

#define SSD "0.9122*pareto:0.235,10+0.0878*exp:1.66"

static const struct fit {
    const char *name;
    const char *write;
    const char *others;
} fits[] = {
    {"lnkd-ssd", SSD, SSD},
    {"lnkd-disk", "0.38*pareto:1.05,1.51+0.62*exp:0.183", SSD},
    {"ymmr", "0.939*pareto:3,3.35+0.061*exp:0.0028", "0.982*pareto:1.5,3.8+0.018*exp:0.0217"},
};

const char *delay_fit(const char *name, char leg)
{
    if (!memchr("WARS", leg, 4))
        return NULL;
    for (unsigned i = 0; i < sizeof fits / sizeof fits[0]; i++) {
        if (strcmp(fits[i].name, name) == 0)
            return leg == 'W' ? fits[i].write : fits[i].others;
    }
    return NULL;
}
