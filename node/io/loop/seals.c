// SPDX-License-Identifier: Apache-2.0
#include "node/io/loop/seals.h"

#include "base/check.h"
#include "node/data/plain_commit.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

enum { PLAIN = 1, SEALED = 2 }; // the first byte
enum { SEAL_SIZE = 8, HEAD_SIZE = 1 + SEAL_SIZE, DIGEST_SIZE = 32 };
enum { OTHERS_KEEP = 128 << 10 };

// ---- keys ---------------------------------------------------------------------------------------

static void key_derive(const struct keyring_key *key, uint8_t out[SEALS_KEY])
{
    static const char purpose[] = "quorate contexts 1";
    uint8_t digest[DIGEST_SIZE];

    check(HMAC(EVP_sha256(), key->bytes, key->size, (const uint8_t *)purpose, sizeof purpose - 1,
               digest, NULL));
    memcpy(out, digest, SEALS_KEY);
    OPENSSL_cleanse(digest, sizeof digest);
}

static void mac_new(struct seals *seals)
{
    EVP_MAC *mac = EVP_MAC_fetch(NULL, "SIPHASH", NULL);

    check(mac);
    seals->mac = EVP_MAC_CTX_new(mac);
    check(seals->mac);
    EVP_MAC_free(mac);
}

void seals_set_keys(struct seals *seals, const struct keyring *keys)
{
    if (!seals->mac && keys->count)
        mac_new(seals);
    seals->count = keys->count;
    for (size_t i = 0; i < keys->count; i++)
        key_derive(&keys->keys[i], seals->keys[i]);
}

void seals_done(struct seals *seals)
{
    EVP_MAC_CTX_free(seals->mac);
    buffer_done(&seals->token);
    buffer_done(&seals->others);
    arena_done(&seals->arena);
    OPENSSL_cleanse(seals, sizeof *seals);
}

uint32_t seals_features(const struct seals *seals)
{
    return seals->count ? FEATURES_ALL : FEATURES_ALL & ~(uint32_t)FEATURE_SEALS;
}

// ---- seals --------------------------------------------------------------------------------------

// A context, of what it is for; of its token only what is behind the first byte.
struct sealed {
    struct slice bucket, key, rest;
};

static void add(const struct seals *seals, struct slice bytes)
{
    check(EVP_MAC_update(seals->mac, bytes.data, bytes.size) == 1);
}

static void seal_make(const struct seals *seals, size_t which, const struct sealed *what,
                      uint8_t out[SEAL_SIZE])
{
    const uint8_t sizes[] = {(uint8_t)what->bucket.size, (uint8_t)what->key.size,
                             (uint8_t)(what->key.size >> 8)};
    uint8_t digest[SEALS_KEY];
    size_t size;

    check(EVP_MAC_init(seals->mac, seals->keys[which], SEALS_KEY, NULL) == 1);
    add(seals, slice_of(sizes, sizeof sizes));
    add(seals, what->bucket);
    add(seals, what->key);
    add(seals, what->rest);
    check(EVP_MAC_final(seals->mac, digest, &size, sizeof digest) == 1 && size >= SEAL_SIZE);
    memcpy(out, digest, SEAL_SIZE);
}

static bool seal_holds(const struct seals *seals, const struct sealed *what, const uint8_t *seal)
{
    uint8_t right[SEAL_SIZE];

    for (size_t i = 0; i < seals->count; i++) {
        seal_make(seals, i, what, right);
        if (CRYPTO_memcmp(right, seal, SEAL_SIZE) == 0)
            return true;
    }
    return false;
}

// ---- requests -----------------------------------------------------------------------------------

static bool is_sealed(const struct request *request)
{
    const struct write_params *write = request_write(request);

    return write->has_token && write->token.size > HEAD_SIZE && write->token.data[0] == SEALED;
}

// The result is valid until the next call.
static struct slice token_open(struct seals *seals, struct slice token)
{
    seals->token.size = 0;
    buffer_add_u8(&seals->token, PLAIN);
    buffer_add(&seals->token, token.data + HEAD_SIZE, token.size - HEAD_SIZE);
    return buffer_slice(&seals->token);
}

struct slice seals_strip(struct slice token, struct arena *arena)
{
    uint8_t *plain;

    if (token.size <= HEAD_SIZE || token.data[0] != SEALED)
        return token;
    plain = arena_alloc(arena, token.size - SEAL_SIZE);
    plain[0] = PLAIN;
    memcpy(plain + 1, token.data + HEAD_SIZE, token.size - HEAD_SIZE);
    return slice_of(plain, token.size - SEAL_SIZE);
}

// Only a front end makes a plain commit, with contexts that it has read itself. Their seals
// therefore need no verification.
static struct slice others_open(struct seals *seals, const struct request *commit)
{
    struct request_records all = request_records(commit);

    buffer_reset(&seals->others, OTHERS_KEEP);
    plain_commit_begin(request_is_open_ended(commit), &seals->others);
    while (reader_left(&all.others) && request_records_next(&all)) {
        if (is_sealed(&all.record))
            all.record.write.token = token_open(seals, all.record.write.token);
        plain_commit_add(&all.record, &seals->others);
    }
    return buffer_slice(&seals->others);
}

void seals_open(struct seals *seals, struct event *event)
{
    const struct request *request = event->request;
    struct slice token = request_write(request)->token;
    struct sealed what = {request->bucket, request->key, {0}};
    bool has_others = seals->count && request_is_commit(request);

    if (!has_others && !is_sealed(request))
        return;
    seals->opened = *request;
    event->request = &seals->opened;
    if (has_others)
        seals->opened.write.others = others_open(seals, request);
    if (!is_sealed(request))
        return;
    what.rest = slice_of(token.data + HEAD_SIZE, token.size - HEAD_SIZE);
    event->seal = seal_holds(seals, &what, token.data + 1) ? SEAL_HOLDS : SEAL_BROKEN;
    seals->opened.write.token = token_open(seals, token);
}

// ---- replies ------------------------------------------------------------------------------------

// What another node says is no token of ours goes on as it is.
static struct slice token_seal(struct seals *seals, struct slice bucket, struct slice key,
                               struct slice token)
{
    struct sealed what = {bucket, key, {0}};
    uint8_t *out;

    if (token.size < 2 || token.data[0] != PLAIN)
        return token;
    what.rest = slice_of(token.data + 1, token.size - 1);
    out = arena_alloc(&seals->arena, HEAD_SIZE + what.rest.size);
    out[0] = SEALED;
    seal_make(seals, 0, &what, out + 1);
    memcpy(out + HEAD_SIZE, what.rest.data, what.rest.size);
    return slice_of(out, HEAD_SIZE + what.rest.size);
}

static struct scan_item *items_seal(struct seals *seals, const struct reply *reply)
{
    struct scan_item *items = arena_alloc(&seals->arena, reply->scan.item_count * sizeof *items);

    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        items[i] = reply->scan.items[i];
        items[i].token = token_seal(seals, items[i].bucket, items[i].key, items[i].token);
    }
    return items;
}

static struct feed_event *events_seal(struct seals *seals, const struct feed_page *page)
{
    struct feed_event *events = arena_alloc(&seals->arena, page->count * sizeof *events);

    for (uint32_t i = 0; i < page->count; i++) {
        events[i] = page->events[i];
        events[i].token = token_seal(seals, events[i].bucket, events[i].key, events[i].token);
    }
    return events;
}

const struct reply *seals_close(struct seals *seals, const struct reply *reply)
{
    enum method_result result = method_rows[reply->method].result;

    if (!seals->count)
        return reply;
    arena_reset(&seals->arena);
    seals->sealed = *reply;
    if (result == RESULT_KV)
        seals->sealed.kv.token =
            token_seal(seals, reply->kv.bucket, reply->kv.key, reply->kv.token);
    else if (result == RESULT_SCAN)
        seals->sealed.scan.items = items_seal(seals, reply);
    else if (result == RESULT_FEED)
        seals->sealed.feed.events = events_seal(seals, &reply->feed);
    return &seals->sealed;
}
