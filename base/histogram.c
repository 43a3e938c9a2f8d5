// SPDX-License-Identifier: Apache-2.0
#include "base/histogram.h"

void histogram_add(struct histogram *histogram, uint64_t value)
{
    histogram->counts[steps_slot(value, HISTOGRAM_BITS)] += 1;
    histogram->count += 1;
    histogram->sum += value;
    if (value > histogram->max)
        histogram->max = value;
}

void histogram_join(struct histogram *histogram, const struct histogram *from)
{
    for (unsigned i = 0; i < HISTOGRAM_SLOTS; i++)
        histogram->counts[i] += from->counts[i];
    histogram->count += from->count;
    histogram->sum += from->sum;
    if (from->max > histogram->max)
        histogram->max = from->max;
}

void histogram_subtract(struct histogram *histogram, const struct histogram *earlier)
{
    for (unsigned i = 0; i < HISTOGRAM_SLOTS; i++)
        histogram->counts[i] -= earlier->counts[i];
    histogram->count -= earlier->count;
    histogram->sum -= earlier->sum;
}

uint64_t histogram_quantile(const struct histogram *histogram, unsigned permille10)
{
    uint64_t rank = (histogram->count * permille10 + 9999) / 10000;

    return histogram->count ? steps_at_rank(histogram->counts, HISTOGRAM_BITS, rank, histogram->max)
                            : 0;
}

void histogram_fade(struct histogram *histogram)
{
    histogram->count = 0;
    histogram->sum /= 2;
    for (unsigned i = 0; i < HISTOGRAM_SLOTS; i++) {
        histogram->counts[i] /= 2;
        histogram->count += histogram->counts[i];
    }
}
