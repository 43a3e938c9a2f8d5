// SPDX-License-Identifier: Apache-2.0
// The certificate of this node and the CA that it trusts: read at start and again on SIGHUP, and
// watched, so that a person hears weeks before it ends.
#ifndef NODE_IO_AUTH_CERTIFICATES_H
#define NODE_IO_AUTH_CERTIFICATES_H

#include "net/stream.h"
#include "node/io/config/places.h"

// At start: reads the files that the settings name into the hub. Does nothing with tls off.
// ERR_INVALID: `why` gets a sentence.
int certificates_load(const struct settings *settings, struct hub *hub, struct buffer *why);

// Once the ports are bound: logs the certificate's faults. If the certificate contains the
// `advertise` name but not its address, the client and Redis addresses become NAME:PORT, so that
// clients and peers verify the name. Accepts a NULL context.
void certificates_start(struct tls_context *context, const struct settings *settings,
                        struct places *places);

// On SIGHUP: new connections use the files' new contents, and connections with a revoked
// certificate are closed. ERR_INVALID: `why` gets a sentence, and nothing has changed.
int certificates_reload(const struct settings *settings, const struct places *places,
                        struct hub *hub, struct buffer *why);

// Whether the certificate or its CA has expired. Accepts a NULL context.
bool certificates_have_expired(const struct tls_context *context, uint64_t now_ms);

// Some times a second: warns each day when the end is near. `now_ms` since 1970; *told_ms is when
// it was said last.
void certificates_watch(const struct tls_context *context, uint64_t now_ms, uint64_t *told_ms);

#endif
