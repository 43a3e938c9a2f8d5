// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/delay_cdf.h"

#include "sim/common/number/number.h"

// 1/2 + density(x) (x + x^3/3 + x^5/(3 5) + x^7/(3 5 7) + ...): Marsaglia, "Evaluating the normal
// distribution", Journal of Statistical Software 11(4), 2004.
double normal_cdf(double x)
{
    const double root_of_2_pi = 0x1.40d931ff62706p+1;
    double magnitude = x < 0 ? -x : x;
    double term = magnitude;
    double sum = magnitude;
    double above; // P(0 <= a draw <= magnitude)

    if (!(x > -9 && x < 9))
        return x > 0 ? 1 : x < 0 ? 0 : x;
    for (int n = 3; term > 1e-18 * sum; n += 2) {
        term *= x * x / n;
        sum += term;
    }
    above = number_exp(-x * x / 2) / root_of_2_pi * sum;
    if (above > 0.5)
        above = 0.5;
    return x < 0 ? 0.5 - above : 0.5 + above;
}

// How many of the sorted values are at most `ms`.
static size_t count_up_to(const double *sorted, size_t count, double ms)
{
    size_t low = 0;
    size_t high = count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (sorted[middle] <= ms)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

// For ms >= 0.
static double part_cdf(const struct delay_part *part, double ms)
{
    switch (part->shape) {
    case DELAY_CONSTANT:
        return ms >= part->a;
    case DELAY_EXPONENTIAL:
        return -number_expm1(-part->a * ms);
    case DELAY_PARETO:
        return ms > part->a ? 1 - number_pow(part->a / ms, part->b) : 0;
    case DELAY_UNIFORM:
        if (ms >= part->b)
            return 1;
        return ms > part->a ? (ms - part->a) / (part->b - part->a) : 0;
    case DELAY_LOGNORMAL:
        if (part->b == 0)
            return ms >= part->a;
        return normal_cdf(number_log(ms / part->a) / part->b);
    case DELAY_MEASURED:
        return (double)count_up_to(part->measured, part->count, ms) / (double)part->count;
    }
    return 0;
}

double delay_cdf(const struct delay *delay, double ms)
{
    double sum = 0;

    if (!(ms >= delay->extra))
        return 0;
    for (unsigned i = 0; i < delay->count; i++)
        sum += delay->parts[i].share * part_cdf(&delay->parts[i], ms - delay->extra);
    return sum < 1 ? sum : 1;
}
