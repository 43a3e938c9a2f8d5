// SPDX-License-Identifier: Apache-2.0
// What a record will cost and lead to once all has changed hands. Sizes are estimates: keys are
// hashed, so all copies of shards are taken to be alike.
#ifndef CLIENT_CLI_CLUSTER_CLI_FORECAST_H
#define CLIENT_CLI_CLUSTER_CLI_FORECAST_H

#include "client/cli/cli_survey.h"

struct forecast {
    size_t moved; // copies that change hands
    size_t added; // or that are new
    size_t given; // up
    uint64_t bytes;
    uint64_t seconds; // of the member that receives most, at the default budget of repair
    // Shards with two copies in one zone. Where more than one copy of each is to come or go, a
    // record names the first only, and this counts what that one leads to.
    uint32_t shared_zones;
};

struct forecast forecast_make(const struct quorate_record *record, const struct survey *survey);

// Keys that the member will hold; 0: nobody can tell.
uint64_t forecast_keys(const struct survey *survey, uint32_t member);

#endif
