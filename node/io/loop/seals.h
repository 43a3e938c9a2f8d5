// SPDX-License-Identifier: Apache-2.0
// Whoever could make up a context could name writes that are still to come, and they would count
// as replaced before they are made. So contexts that clients are given have a seal, once that is
// switched on:
//
//      u8 version (2), u64 seal, the token without its first byte (data/key.h)
//
// The seal is SipHash-2-4 over the key that the context is for, and over the token, by a key that
// follows from the cluster's (HMAC-SHA256). It is made where a reply leaves for a client, and
// looked at where a request enters. The machine and other nodes know tokens without it.
#ifndef NODE_IO_LOOP_SEALS_H
#define NODE_IO_LOOP_SEALS_H

#include "gossip/keyring.h"
#include "node/core/event.h"

enum { SEALS_KEY = 16 };

// Zeroed: no keys, which seal nothing; no seal holds then.
struct seals {
    uint8_t keys[KEYRING_KEYS_MAX][SEALS_KEY]; // the first one seals, each opens
    size_t count;
    struct evp_mac_ctx_st *mac;
    // good until the next one
    struct request opened;
    struct buffer token, others;
    struct reply sealed;
    struct arena arena;
};

// Goes by the cluster's keys from now on.
void seals_set_keys(struct seals *seals, const struct keyring *keys);
void seals_done(struct seals *seals);

// FEATURE_* of a node with these keys.
uint32_t seals_features(const struct seals *seals);

// Takes the seal off the context of a client's request: event->seal tells what it was worth.
void seals_open(struct seals *seals, struct event *event);

// The context without its seal, which is not verified.
struct slice seals_strip(struct slice token, struct arena *arena);

// The same reply with sealed contexts.
const struct reply *seals_close(struct seals *seals, const struct reply *reply);

#endif
