// SPDX-License-Identifier: Apache-2.0
// The secrets of users' keys (data/security/access_key.h). To check a signature takes the secret
// itself: a hash, as passwords have one, would not do. So the list of users has it
//
//      u8 0, the secret                              as it is
//      u8 1, nonce, ciphertext, tag                  sealed, see gossip/keyring.h
//
// It is sealed by the cluster's key where every node must have that: with peer-proof. When the key
// changes, each node seals anew what the new one has not sealed, once: as it starts and after it
// has read the keys again. So the old key can go when all nodes have done that.
#ifndef NODE_IO_AUTH_ACCESS_KEYS_H
#define NODE_IO_AUTH_ACCESS_KEYS_H

#include "gossip/keyring.h"
#include "node/io/auth/signature.h"
#include "node/io/loop/loop.h"
#include "node/io/loop/ticket.h"

enum { ACCESS_KEYS_SIGNERS = 64, ACCESS_KEYS_SCOPE_MAX = 100 };

// What was made of a secret lately: it is good for a day, and takes longer than the rest.
struct access_signer {
    char scope[ACCESS_KEYS_SCOPE_MAX];
    size_t scope_size;
    uint64_t proof; // of what is stored of the secret
    uint8_t key[SIGNATURE_SIZE];
};

struct access_keys {
    struct loop *loop;
    struct tickets *tickets;
    const struct keyring *keyring; // of the cluster; may have none
    struct ticket_list asked;
    struct keyring_key sealing;        // the key by which all have been sealed, or are about to be
    char after[ACCESS_KEY_ID_MAX + 1]; // ids up to this one have been looked at
    bool has_missed;                   // one of them was not sealed: all are looked at again
    struct log_limit log;
    struct access_signer signers[ACCESS_KEYS_SIGNERS];
};

// Appends what the list of users has of a secret.
void access_keys_seal(const struct access_keys *keys, struct slice id, struct slice secret,
                      struct buffer *out);

// Appends the secret, for secret_forget, and says whose it is. False when there is no such key, or
// it cannot be opened.
bool access_keys_open(struct access_keys *keys, struct slice id, struct slice *out_user,
                      struct buffer *secret);

// Whose token it is: the id, a dot, the secret in base64url. False: nobody's. The name is good
// until the next step.
bool access_keys_read_token(struct access_keys *keys, struct slice token, struct slice *out_user);

// Whose key it is that a request was signed by, if it was, and what that key makes for the scope.
bool access_keys_find_signer(struct access_keys *keys, const struct signature *signature,
                             struct slice *out_user, uint8_t out_key[SIGNATURE_SIZE]);

// Now and then: seals anew what is due.
void access_keys_sweep(struct access_keys *keys);

void access_keys_done(struct access_keys *keys);

#endif
