// SPDX-License-Identifier: Apache-2.0
// The read-modify-write loop behind quorate_update and locks.
#ifndef CLIENT_LIB_UPDATE_H
#define CLIENT_LIB_UPDATE_H

#include "client/quorate.h"

struct update {
    struct quorate_client *client;
    struct quorate_key key;
    struct quorate_change change;
    struct quorate_update_options options;
    uint64_t expires_ms; // with set_ttl and no ttl_ms: the new expiry time; 0: never
    bool ignores_levels; // those of quorate_use_levels
};

// Blocks. The caller frees the result.
struct quorate_result *update_run(const struct update *update);

// Milliseconds since 1970.
uint64_t update_wall_ms(void);

#endif
