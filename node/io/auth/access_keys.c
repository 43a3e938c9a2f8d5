// SPDX-License-Identifier: Apache-2.0
#include "node/io/auth/access_keys.h"

#include "base/text.h"
#include "net/secret.h"
#include "node/io/config/settings.h"

#include <openssl/crypto.h>

enum { AS_IT_IS = 0, SEALED = KEYRING_PLAIN };

static bool seals(const struct access_keys *keys)
{
    return keys->keyring->count && keys->loop->settings->peer_proof;
}

void access_keys_seal(const struct access_keys *keys, struct slice id, struct slice secret,
                      struct buffer *out)
{
    uint8_t nonce[KEYRING_NONCE];
    const struct keyring_terms terms = {KEYRING_PLAIN, nonce, id};

    if (seals(keys)) {
        secret_random(nonce, sizeof nonce);
        keyring_seal(keys->keyring, &terms, secret, out);
    } else {
        buffer_add_u8(out, AS_IT_IS);
        buffer_add_slice(out, secret);
    }
}

static bool open_with(const struct keyring *keyring, const struct access_key *key,
                      struct buffer *secret)
{
    if (key->secret.data[0] == SEALED)
        return keyring_open(keyring, key->secret, key->id, secret) == 0;
    buffer_add(secret, key->secret.data + 1, key->secret.size - 1);
    return key->secret.data[0] == AS_IT_IS;
}

bool access_keys_open(struct access_keys *keys, struct slice id, struct slice *out_user,
                      struct buffer *secret)
{
    struct access_key key;

    if (!node_key_of(keys->loop->turn.node, id, &key))
        return false;
    *out_user = key.user;
    if (open_with(keys->keyring, &key, secret))
        return true;
    if (log_limit_pass(&keys->log, loop_now_us()))
        log_warning("cannot decrypt API key %.*s: check that all nodes have the same cluster-key",
                    (int)id.size, (const char *)id.data);
    return false;
}

bool access_keys_read_token(struct access_keys *keys, struct slice token, struct slice *out_user)
{
    const uint8_t *dot = token.size ? memchr(token.data, '.', token.size) : NULL;
    size_t id_size = dot ? (size_t)(dot - token.data) : 0;
    struct buffer given = {0}, secret = {0};
    bool is_right = dot && !text_read_base64(slice_of(dot + 1, token.size - id_size - 1), &given) &&
                    access_keys_open(keys, slice_of(token.data, id_size), out_user, &secret) &&
                    given.size == secret.size &&
                    CRYPTO_memcmp(given.data, secret.data, secret.size) == 0;

    secret_forget(&given);
    secret_forget(&secret);
    return is_right;
}

// ---- signatures ---------------------------------------------------------------------------------

static bool signer_is(const struct access_signer *signer, uint64_t proof, struct slice scope)
{
    return signer->proof == proof &&
           slice_equal(slice_of(signer->scope, signer->scope_size), scope);
}

static void signer_remember(struct access_signer *signer, uint64_t proof, struct slice scope,
                            const uint8_t key[SIGNATURE_SIZE])
{
    if (scope.size > sizeof signer->scope)
        return;
    memcpy(signer->scope, scope.data, scope.size);
    signer->scope_size = scope.size;
    signer->proof = proof;
    memcpy(signer->key, key, sizeof signer->key);
}

// Equal secrets make equal keys; whose it is is looked up each time.
bool access_keys_find_signer(struct access_keys *keys, const struct signature *signature,
                             struct slice *out_user, uint8_t out_key[SIGNATURE_SIZE])
{
    struct access_signer *signer;
    struct buffer secret = {0}, text = {0};
    struct access_key key;
    uint64_t proof;
    bool is_open;

    if (!node_key_of(keys->loop->turn.node, signature->id, &key))
        return false;
    proof = access_proof(key.secret);
    signer = &keys->signers[proof % ACCESS_KEYS_SIGNERS];
    *out_user = key.user;
    if (signer_is(signer, proof, signature->scope)) {
        memcpy(out_key, signer->key, sizeof signer->key);
        return true;
    }
    is_open = access_keys_open(keys, signature->id, out_user, &secret);
    if (is_open) {
        text_add_base64url(&text, buffer_slice(&secret));
        signature_key(buffer_slice(&text), signature->scope, out_key);
        signer_remember(signer, proof, signature->scope, out_key);
    }
    secret_forget(&secret);
    secret_forget(&text);
    return is_open;
}

// ---- sealing anew -------------------------------------------------------------------------------

static void sealed_anew(void *holder, struct ticket *ticket, const struct reply *reply)
{
    struct access_keys *keys = holder;

    tickets_remove(keys->tickets, &keys->asked, ticket);
    if (!reply->err)
        return;
    keys->has_missed = true;
    if (log_limit_pass(&keys->log, loop_now_us()))
        log_warning("API key %s is not yet re-encrypted with the new cluster-key: %.*s",
                    keys->after, (int)reply->text.size, (const char *)reply->text.data);
}

// The key named by `after`. What the node has of it is gone within the step.
static void seal_anew(struct access_keys *keys, struct slice user, const struct buffer *secret)
{
    struct request request;
    struct event event = {.kind = EVENT_REQUEST, .request = &request, .who = {.is_node = true}};
    struct buffer name = {0}, sealed = {0};

    request_init(&request, METHOD_ACCESS);
    request.access.action = ACCESS_KEY;
    request.access.key_id = slice_of_text(keys->after);
    buffer_add_slice(&name, user);
    request.access.user = buffer_slice(&name);
    access_keys_seal(keys, request.access.key_id, buffer_slice(secret), &sealed);
    request.access.secret = buffer_slice(&sealed);
    keys->asked.answer = sealed_anew;
    event.ticket = tickets_add(keys->tickets, &keys->asked, keys, 0);
    if (event.ticket)
        loop_ask(keys->loop, "key-rotation", NULL, &event);
    else
        keys->has_missed = true;
    buffer_done(&name);
    buffer_done(&sealed);
}

static bool is_sealed_by_first(const struct access_keys *keys, const struct access_key *key)
{
    struct keyring first = {.keys = {keys->keyring->keys[0]}, .count = 1};
    struct buffer secret = {0};
    bool is_sealed = key->secret.data[0] == SEALED && open_with(&first, key, &secret);

    secret_forget(&secret);
    keyring_done(&first);
    return is_sealed;
}

// One at a time: each is a change that all members have to store.
void access_keys_sweep(struct access_keys *keys)
{
    struct buffer secret = {0};
    struct access_key key;

    if (keys->asked.count || !seals(keys) || !node_topology(keys->loop->turn.node))
        return;
    if (memcmp(&keys->sealing, &keys->keyring->keys[0], sizeof keys->sealing) != 0) {
        keys->sealing = keys->keyring->keys[0];
        keys->after[0] = 0;
    }
    while (!keys->asked.count &&
           node_key_after(keys->loop->turn.node, slice_of_text(keys->after), &key)) {
        memcpy(keys->after, key.id.data, key.id.size);
        keys->after[key.id.size] = 0;
        if (!is_sealed_by_first(keys, &key) && open_with(keys->keyring, &key, &secret))
            seal_anew(keys, key.user, &secret);
        secret_forget(&secret);
    }
    if (!keys->asked.count && keys->has_missed) { // not within the loop: refusals come at once
        keys->after[0] = 0;
        keys->has_missed = false;
    }
}

void access_keys_done(struct access_keys *keys)
{
    OPENSSL_cleanse(&keys->sealing, sizeof keys->sealing);
    OPENSSL_cleanse(keys->signers, sizeof keys->signers);
}
