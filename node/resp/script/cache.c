// SPDX-License-Identifier: Apache-2.0
#include "node/resp/script/cache.h"

#include "base/check.h"
#include "base/table.h"
#include "node/data/hash.h"
#include "node/resp/script/api.h"

#include <ctype.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <sys/queue.h>

enum { CACHE_BYTES_MAX = 8 << 20 };

struct cached {
    uint64_t id;
    struct digest digest;
    size_t user_size, text_size;
    TAILQ_ENTRY(cached) entry;
    uint8_t bytes[]; // the user's name, then the text
};

struct script_cache {
    struct table by_id;
    TAILQ_HEAD(cached_list, cached) by_age; // the least recently used first
    size_t bytes;
};

struct digest digest_of(struct slice text)
{
    uint8_t sum[SHA_DIGEST_LENGTH];
    struct digest digest = {0};

    check(SHA1(text.data, text.size, sum));
    for (size_t i = 0; i < DIGEST_SIZE; i++)
        digest.hex[i] = "0123456789abcdef"[sum[i / 2] >> (i % 2 ? 0 : 4) & 15];
    return digest;
}

bool digest_read(struct slice text, struct digest *out)
{
    *out = (struct digest){0};
    for (size_t i = 0; i < DIGEST_SIZE && text.size == DIGEST_SIZE; i++)
        out->hex[i] = (char)tolower(text.data[i]);
    return text.size == DIGEST_SIZE;
}

static struct slice user_of(const struct session *session)
{
    return session->all->calls->user(session->client);
}

static uint64_t id_of(const struct session *session, const struct digest *digest)
{
    return hash_128(slice_of(digest->hex, DIGEST_SIZE), hash_64(user_of(session))).low;
}

static bool is_of(const struct cached *cached, struct slice user)
{
    return slice_equal(slice_of(cached->bytes, cached->user_size), user);
}

static size_t size_of(const struct cached *cached)
{
    return sizeof *cached + cached->user_size + cached->text_size;
}

static void evict(struct script_cache *cache, struct cached *cached)
{
    TAILQ_REMOVE(&cache->by_age, cached, entry);
    cache->bytes -= size_of(cached);
    free(table_remove(&cache->by_id, cached->id));
}

struct slice cache_find(const struct session *session, const struct digest *digest)
{
    struct script_cache *cache = session->all->scripts;
    struct cached *cached = cache ? table_find(&cache->by_id, id_of(session, digest)) : NULL;

    if (!cached || memcmp(cached->digest.hex, digest->hex, DIGEST_SIZE) != 0 ||
        !is_of(cached, user_of(session)))
        return (struct slice){0};
    TAILQ_REMOVE(&cache->by_age, cached, entry);
    TAILQ_INSERT_TAIL(&cache->by_age, cached, entry);
    return slice_of(cached->bytes + cached->user_size, cached->text_size);
}

void cache_add(const struct session *session, const struct digest *digest, struct slice text)
{
    struct script_cache *cache = session->all->scripts;
    struct slice user = user_of(session);
    uint64_t id = id_of(session, digest);
    struct cached *cached;

    if (!cache) {
        session->all->scripts = cache = memory_new(sizeof *cache);
        TAILQ_INIT(&cache->by_age);
    }
    if ((cached = table_find(&cache->by_id, id)))
        evict(cache, cached);
    cached = memory_new(sizeof *cached + user.size + text.size);
    *cached = (struct cached){
        .id = id, .digest = *digest, .user_size = user.size, .text_size = text.size};
    if (user.size)
        memcpy(cached->bytes, user.data, user.size);
    if (text.size)
        memcpy(cached->bytes + user.size, text.data, text.size);
    TAILQ_INSERT_TAIL(&cache->by_age, cached, entry);
    table_set(&cache->by_id, id, cached);
    cache->bytes += size_of(cached);
    while (cache->bytes > CACHE_BYTES_MAX)
        evict(cache, TAILQ_FIRST(&cache->by_age));
}

void cache_flush(const struct session *session)
{
    struct script_cache *cache = session->all->scripts;
    struct cached *next;

    for (struct cached *at = cache ? TAILQ_FIRST(&cache->by_age) : NULL; at; at = next) {
        next = TAILQ_NEXT(at, entry);
        if (is_of(at, user_of(session)))
            evict(cache, at);
    }
}

void scripts_done(struct sessions *all)
{
    struct cached *next;

    if (!all->scripts)
        return;
    for (struct cached *at = TAILQ_FIRST(&all->scripts->by_age); at; at = next) {
        next = TAILQ_NEXT(at, entry);
        free(at);
    }
    table_done(&all->scripts->by_id);
    free(all->scripts);
    all->scripts = NULL;
}

// Applications repeat a few scripts, and comparing a text costs much less than its SHA-1.
static struct digest digest_recall(struct script_cache *cache, struct slice text)
{
    enum { RECENT = 8 };
    struct cached *at = cache ? TAILQ_LAST(&cache->by_age, cached_list) : NULL;

    for (int i = 0; at && i < RECENT; i++, at = TAILQ_PREV(at, cached_list, entry)) {
        if (slice_equal(slice_of(at->bytes + at->user_size, at->text_size), text))
            return at->digest;
    }
    return digest_of(text);
}

bool cache_resolve(const struct session *session, bool is_digest, struct slice *text_or_digest)
{
    struct slice given = *text_or_digest;
    struct digest digest;

    if (is_digest) {
        *text_or_digest =
            digest_read(given, &digest) ? cache_find(session, &digest) : (struct slice){0};
        return text_or_digest->data;
    }
    if (given.size > SCRIPT_SIZE_MAX)
        return false;
    digest = digest_recall(session->all->scripts, given);
    if (!cache_find(session, &digest).data)
        cache_add(session, &digest, given);
    return true;
}
