/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Listing the keys of a bucket in libquorate. Include this header after quorate.h.
 *
 *     struct quorate_keys_options options = {.prefix = quorate_text("user:"), .items_max = 100};
 *     struct quorate_result *page;
 *
 *     if (quorate_keys(client, quorate_text("people"), &options, &page) == 0)
 *         for (size_t i = 0; i < page->listing->key_count; i++)
 *             puts_bytes(page->listing->keys[i].key);
 *     quorate_result_free(page);
 *
 * A listing asks every member for its keys. If the owners disagree about a key, the library reads
 * that key, so a key is listed when a get would find it. No other values are transferred. A listing
 * is not a point-in-time snapshot.
 */
#ifndef QUORATE_KEYS_H
#define QUORATE_KEYS_H

#ifndef QUORATE_H
#error "include quorate.h before quorate_keys.h"
#endif

#ifdef __cplusplus
extern "C" {
#endif

struct quorate_keys_options {
    struct quorate_bytes prefix; /* only keys with this prefix; empty: all */
    struct quorate_bytes after;  /* only keys greater than this one, byte by byte; empty: all */
    uint32_t items_max;          /* 0: 1024 */
    int r;                       /* owners of each key that must answer, as for a get; 0: quorum */
    uint32_t timeout_ms;         /* for each of the many requests to nodes; 0: the client's */
};

/* The type of a key in a typed bucket (quorate_types.h). */
enum quorate_kind {
    QUORATE_KIND_TEXT, /* a string or a counter */
    QUORATE_KIND_SET,
    QUORATE_KIND_HASH,
    QUORATE_KIND_ZSET /* a sorted set */
};

/* The `listing` field of a result. */
struct quorate_listing {
    /* In byte order. In a typed bucket, keys under 128 bytes are ordered by length first. */
    const struct quorate_key *keys;
    size_t key_count;
    bool more;                      /* more keys may follow `after`, even if this page is short */
    struct quorate_bytes after;     /* pass it to the next call; freed with the result */
    const enum quorate_kind *kinds; /* one per key in a typed bucket; otherwise NULL */
};

/* Lists one page of the keys of a bucket (size 0: "default"). The call blocks. It fails with
   QUORATE_UNAVAILABLE if fewer than `r` owners of some shard answer; the message names the nodes
   that did not. */
int quorate_keys(struct quorate_client *client, struct quorate_bytes bucket,
                 const struct quorate_keys_options *options, struct quorate_result **out);

#ifdef __cplusplus
}
#endif

#endif
