// SPDX-License-Identifier: Apache-2.0
// One TLS connection as bytes in and bytes out, for whatever moves them:
//
//      arrived ─▶ tls_open ─▶ plain         what is collected in `sealed` is to be sent:
//        plain ─▶ tls_seal ─▶ sealed        answers of the handshake, too
//
// Both sides have verified each other's certificate, where there is one, once is_open is set: that
// it comes from a CA that is trusted, has begun and not ended, and is for this use. The side that
// connects also looks for the name that it wants in it.
#ifndef NET_TLS_H
#define NET_TLS_H

#include "net/tls_context.h"

struct ssl_st;

enum {
    TLS_FIRST_BYTE = 0x16, // of a connection that begins with TLS: no other protocol of ours has it
    TLS_NAME_SIZE = 128,   // of a subject, terminated
    TLS_WHY_SIZE = 200,
    TLS_RECORD = 16 << 10 // plain bytes that one holds at most
};

struct tls {
    struct ssl_st *ssl;
    struct tls_context *context;
    char place[TLS_PLACE_SIZE]; // the other side: with tls_connect name and address
    struct slice arrived;       // not yet read by OpenSSL
    struct buffer sealed;       // to be sent
    struct buffer peeked;       // for each tls_peek, a struct peek and the decrypted data
    size_t skipped;             // bytes yet to arrive whose data tls_open has already delivered
    struct buffer *into;        // what OpenSSL writes to: `sealed`, but within tls_seal_into
    bool is_open;               // the handshake is done
    bool is_over;               // the other side has said that nothing follows
    bool has_finished;          // we have
    char why[TLS_WHY_SIZE];     // what went wrong, as half a sentence; else empty
};

// The side that was connected to; it asks the other one for a certificate, and does without.
struct tls *tls_accept(struct tls_context *context);

// The side that connects, to a host that must have this name or address. `address` tells apart who
// may have the same name, for sessions to be resumed.
struct tls *tls_connect(struct tls_context *context, const char *host, const char *address);

void tls_free(struct tls *tls);

// Takes all that arrived and appends what it says. ERR_PROTOCOL: the connection is of no more use
// but for sending `sealed`, which tells the other side; `why` is set.
int tls_open(struct tls *tls, struct slice arrived, struct buffer *plain);

// Whether the next bytes of an open connection hold data. They must still be passed to tls_open,
// which delivers that data with the first of them, and reports a close or an error after the last.
// After a corrupt record, tls_seal fails at once.
bool tls_peek(struct tls *tls, struct slice unread);

// Appends the bytes to `sealed`; only when is_open. ERR_PROTOCOL as above.
int tls_seal(struct tls *tls, struct slice plain);

// The same into another buffer; only while `sealed` is empty, which would have to go first.
int tls_seal_into(struct tls *tls, struct slice plain, struct buffer *out);

// Appends that nothing follows, once.
void tls_finish(struct tls *tls);

// The following describe the other side's certificate. They accept NULL, a plaintext connection.

bool tls_has_certificate(const struct tls *tls);

// Its common name, terminated. Empty if there is no certificate or no usable common name.
void tls_name(const struct tls *tls, char out[TLS_NAME_SIZE]);

// Whether it has an extended key usage. Without one, X.509 allows it every use.
bool tls_states_usage(const struct tls *tls);

// Whether it is valid for a server, which makes its holder a node. See requires_usage.
bool tls_is_server(const struct tls *tls);

// Whether a context that is newer than the connection revokes it.
bool tls_is_revoked(const struct tls *tls, const struct tls_context *context);

// Whether the handshake has not begun.
bool tls_is_new(const struct tls *tls);

#endif
