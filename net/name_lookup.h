// SPDX-License-Identifier: Apache-2.0
// Resolves a host name in a thread of its own. getaddrinfo cannot be cancelled, so in a shared
// thread pool, a name without an answer would delay other names and the exit of the process.
#ifndef NET_NAME_LOOKUP_H
#define NET_NAME_LOOKUP_H

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

struct name_lookup;

// Starts to find the TCP addresses of a host. A numeric address needs no thread, and has ended on
// return. Otherwise, any thread may call `wake` (unless NULL) at the end, but never after
// name_lookup_free. `wake` must not use the lookup.
struct name_lookup *name_lookup_new(const char *host, uint16_t port, int family,
                                    void (*wake)(void *data), void *data);

// Waits for a running lookup only if hundreds of abandoned ones are still running. Accepts NULL.
void name_lookup_free(struct name_lookup *lookup);

// If this returns true, any call of `wake` has returned.
bool name_lookup_has_ended(struct name_lookup *lookup);

// The result of a lookup that has ended. The addresses belong to it, and are NULL after an error.
const struct addrinfo *name_lookup_addresses(const struct name_lookup *lookup);
const char *name_lookup_error(const struct name_lookup *lookup);

#endif
