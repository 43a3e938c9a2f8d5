// SPDX-License-Identifier: Apache-2.0
// Certificates for a cluster: a CA of its own, and what it signs for nodes and for those who use
// it. All as PEM, with keys of the curve P-256, whose handshakes cost least.
#ifndef CLIENT_CLI_SECURITY_CLI_CERTIFICATE_H
#define CLIENT_CLI_SECURITY_CLI_CERTIFICATE_H

#include "base/arena.h"
#include "base/buffer.h"

enum { CERTIFICATE_NAME_MAX = 64 }; // bytes of a name, as X.509 has it

struct certificate_wish {
    const char *name;         // of whom it tells, 1..CERTIFICATE_NAME_MAX bytes
    const char *const *hosts; // a node's: names and addresses in numbers
    size_t host_count;        // 0: for somebody who only asks
    uint32_t days;            // that it holds, from now on
};

// ERR_INVALID: `why` names a host that is neither a host name nor an IP address.
int certificate_check_hosts(const struct certificate_wish *wish, struct buffer *why);

// The hosts of the first certificate in `pem`, and its remaining days, rounded up. There are no
// days if it has expired or is missing. The name is not set.
struct certificate_wish certificate_read(struct slice pem, struct arena *arena);

// A new CA: its certificate, and its private key.
void certificate_make_ca(const struct certificate_wish *wish, struct buffer *out_certificate,
                         struct buffer *out_key);

// One that the CA signs: private key and certificate, one behind the other. ERR_INVALID: `why` says
// what is wrong with the CA's files or with a host. It expires no later than the CA.
int certificate_make(const struct certificate_wish *wish, struct slice ca, struct slice ca_key,
                     struct buffer *out, struct buffer *why);

// Appends a revocation list signed by the CA. It has the entries of the list `old` and one for the
// certificate `revoked`; both are PEM and may be empty. ERR_INVALID: `why` names the bad input.
// Further lists in `old`, such as those of other CAs, follow unchanged.
struct certificate_revocation {
    struct slice old, revoked;
};
int certificate_revoke(const struct certificate_revocation *wish, struct slice ca,
                       struct slice ca_key, struct buffer *out, struct buffer *why);

#endif
