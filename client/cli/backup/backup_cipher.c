// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_cipher.h"

#include "base/check.h"
#include "base/err.h"

#include <sodium.h>

struct label_key {
    uint8_t id[16];
    uint8_t secret[crypto_secretbox_KEYBYTES];
};

static void key_derive(const struct keyring_key *key, struct label_key *out)
{
    static const uint8_t purpose[] = "quorate backup label";

    check(sodium_init() >= 0);
    check(crypto_generichash((uint8_t *)out, sizeof *out, purpose, sizeof purpose - 1, key->bytes,
                             key->size) == 0);
}

void backup_cipher_encrypt(const struct keyring *keys, struct slice plain, struct buffer *out)
{
    size_t size = crypto_secretbox_MACBYTES + plain.size;
    uint8_t nonce[crypto_secretbox_NONCEBYTES];
    struct label_key key;

    check(keys->count > 0);
    key_derive(&keys->keys[0], &key);
    randombytes_buf(nonce, sizeof nonce);
    buffer_add(out, key.id, sizeof key.id);
    buffer_add(out, nonce, sizeof nonce);
    check(crypto_secretbox_easy(buffer_reserve(out, size), plain.data, plain.size, nonce,
                                key.secret) == 0);
    out->size += size;
    sodium_memzero(&key, sizeof key);
}

// Every key is tried, so that a corrupt id is not mistaken for a wrong key.
int backup_cipher_decrypt(const struct keyring *keys, struct slice encrypted, struct buffer *out)
{
    struct label_key key;
    struct reader reader = reader_of(encrypted);
    struct slice id = reader_slice(&reader, sizeof key.id);
    struct slice nonce = reader_slice(&reader, crypto_secretbox_NONCEBYTES);
    size_t size = reader_left(&reader);
    int err = ERR_DENIED;

    if (reader.failed || size < crypto_secretbox_MACBYTES)
        return ERR_DAMAGED;
    for (size_t i = 0; err == ERR_DENIED && i < keys->count; i++) {
        key_derive(&keys->keys[i], &key);
        if (!crypto_secretbox_open_easy(buffer_reserve(out, size), reader.at, size, nonce.data,
                                        key.secret))
            err = 0;
        else if (slice_equal(id, slice_of(key.id, sizeof key.id)))
            err = ERR_DAMAGED;
    }
    out->size += err ? 0 : size - crypto_secretbox_MACBYTES;
    sodium_memzero(&key, sizeof key);
    return err;
}
