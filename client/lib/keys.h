// SPDX-License-Identifier: Apache-2.0
// Behind quorate_keys.
#ifndef CLIENT_LIB_KEYS_H
#define CLIENT_LIB_KEYS_H

#include "client/quorate.h"
#include "client/quorate_keys.h"

// A page of the keys of a bucket as they are stored: in a bucket of types those of records.
// The keys of BUCKET_PROPERTIES include those about which the owners disagree.
int keys_list(struct quorate_client *client, struct quorate_bytes bucket,
              const struct quorate_keys_options *options, struct quorate_result **out);

// A page of a bucket of types as applications know its keys: each once, with its kind.
int keys_list_typed(struct quorate_client *client, struct quorate_bytes bucket,
                    const struct quorate_keys_options *options, struct quorate_result **out);

#endif
