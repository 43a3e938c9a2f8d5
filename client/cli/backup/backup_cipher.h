// SPDX-License-Identifier: Apache-2.0
// The encryption of labels, by libsodium's secretbox. A label contains the random key of its file's
// lines, so the two parts of a file cannot be exchanged with those of another.
//
//     key id (16) | nonce (24) | tag (16) | ciphertext
#ifndef CLIENT_CLI_BACKUP_BACKUP_CIPHER_H
#define CLIENT_CLI_BACKUP_BACKUP_CIPHER_H

#include "gossip/keyring.h"

// Encrypts with the first key, and appends the result.
void backup_cipher_encrypt(const struct keyring *keys, struct slice plain, struct buffer *out);

// Appends the plain text. ERR_DENIED: another key has encrypted it. ERR_DAMAGED.
int backup_cipher_decrypt(const struct keyring *keys, struct slice encrypted, struct buffer *out);

#endif
