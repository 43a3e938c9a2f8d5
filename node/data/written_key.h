// SPDX-License-Identifier: Apache-2.0
// Identifies a key that a client's request writes, so that a port can order writes of that key.
#ifndef NODE_DATA_WRITTEN_KEY_H
#define NODE_DATA_WRITTEN_KEY_H

#include <stdbool.h>
#include <stdint.h>

struct written_key {
    uint64_t table;  // the hash of a bucket or table, or a Redis database plus 1; 0: any
    uint64_t item;   // the hash of the key; 0: any key of the table
    uint32_t member; // the hash of a Redis field or member; 0: the whole key
    bool adds;       // an increment or SADD, which cannot undo another one
};

#endif
