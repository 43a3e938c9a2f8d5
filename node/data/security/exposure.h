// SPDX-License-Identifier: Apache-2.0
// The ways in which a node's configuration leaves it open. A node reports a set of them in its
// status, and the log, `quorate access check` and `quorate cluster status` use the same words.
#ifndef NODE_DATA_SECURITY_EXPOSURE_H
#define NODE_DATA_SECURITY_EXPOSURE_H

#include <stdint.h>

// Bit numbers in status.exposures. They are part of the protocol.
enum exposure {
    EXPOSURE_REPORTED, // always set; a node of an older release reports no bit at all
    EXPOSURE_ACCESS_OFF,
    EXPOSURE_CLIENT_OPEN,
    EXPOSURE_HTTP_OPEN,
    EXPOSURE_REDIS_OPEN,
    EXPOSURE_PEER_OPEN,
    EXPOSURE_GOSSIP_OPEN,
    EXPOSURE_CLIENT_PLAIN,
    EXPOSURE_HTTP_PLAIN,
    EXPOSURE_REDIS_PLAIN,
    EXPOSURE_PEER_PLAIN,
    EXPOSURE_NO_CLUSTER_KEY,
    EXPOSURE_SECRETS_PLAIN,
    EXPOSURE_CERTIFICATE_REFUSED,
    EXPOSURE_CERTIFICATE_USAGE,
    EXPOSURE_PEER_USAGE,
    EXPOSURE_PASSWORD_STORED,
    EXPOSURE_COUNT
};

#define EXPOSED(name) (UINT32_C(1) << EXPOSURE_##name)

struct exposure_text {
    const char *name; // for programs
    const char *problem;
    const char *fix;
};

// Indexed by enum exposure. The entry of EXPOSURE_REPORTED describes its absence.
extern const struct exposure_text exposure_texts[EXPOSURE_COUNT];

#endif
