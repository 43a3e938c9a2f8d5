// SPDX-License-Identifier: Apache-2.0
// Distribution functions of delays: what draws are held against.
#ifndef TESTS_LIB_DELAY_CDF_H
#define TESTS_LIB_DELAY_CDF_H

#include "sim/common/number/delay.h"

// P(a draw <= ms).
double delay_cdf(const struct delay *delay, double ms);

// P(a draw <= x) of the normal distribution with mean 0 and standard deviation 1, to an error below
// 1e-14.
double normal_cdf(double x);

#endif
