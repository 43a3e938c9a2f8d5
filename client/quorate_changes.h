/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The change feed in libquorate. Include this header after quorate.h.
 *
 *     struct quorate_changes_options options = {.bucket = quorate_text("people"), .wait_ms = 5000};
 *     struct quorate_result *page, *last = NULL;
 *
 *     while (quorate_changes(client, &options, &page) == 0) {
 *         for (size_t i = 0; i < page->changes->event_count; i++)
 *             apply(&page->changes->events[i]);
 *         options.cursor = page->changes->cursor; // store it once the events are applied
 *         quorate_result_free(last);
 *         last = page;
 *     }
 *
 * The feed delivers the current state of each changed key, not every write. Delivery is at least
 * once. A key never returns to an older state, except after a reset. There is no order between
 * keys. Expiry has no event: values carry their expiry time. Nodes keep no state for a consumer, so
 * any node continues from a cursor, and a failed call can be repeated with the same cursor.
 *
 * A consumer that has fallen too far behind gets QUORATE_GAP. The message begins with "trimmed:",
 * "lost:" or "unreachable:". With `resync`, the affected shards are sent again instead: a reset, a
 * put for each key, and a sweep. A first snapshot has the same form.
 */
#ifndef QUORATE_CHANGES_H
#define QUORATE_CHANGES_H

#ifndef QUORATE_H
#error "include quorate.h before quorate_changes.h"
#endif

#ifdef __cplusplus
extern "C" {
#endif

/* A cursor is valid only with the same bucket, all_buckets, prefix, part and parts. */
struct quorate_changes_options {
    struct quorate_bytes bucket; /* size 0: "default" */
    bool all_buckets;            /* every bucket, including internal ones; implies `raw` */
    struct quorate_bytes prefix; /* only keys with this prefix; not with all_buckets */
    struct quorate_bytes cursor; /* from the previous page; empty: start a new feed */
    bool snapshot;               /* a new feed begins with all existing keys, instead of now */
    bool resync;                 /* send shards again instead of failing with QUORATE_GAP */
    /* Deliver records as they are stored, as a scan does: all siblings of a last-write-wins bucket,
       encoded keys and values of a Redis bucket, and the marks of DynamoDB transactions. */
    bool raw;
    uint32_t limit;   /* puts and deletes per page; 0: 1024, which is also the maximum */
    uint32_t wait_ms; /* how long to wait for an event; at most 60000 */
    uint32_t mark_ms; /* interval between marks; 0: no marks; 1: as often as possible */
    /* Divides the keys among `parts` consumers; this one is number `part`, from 0. `parts` is at
       most the cluster's initial number of shards; 0: 1. */
    uint32_t part, parts;
    uint32_t timeout_ms; /* in addition to wait_ms; 0: the client's */
};

enum quorate_event_kind {
    QUORATE_EVENT_PUT,    /* the key has these values now */
    QUORATE_EVENT_DELETE, /* the key has no value now */
    /* The keys whose hash is in first..last are about to be sent again. A reset may be repeated
       before its sweep, and then begins the range again. */
    QUORATE_EVENT_RESET,
    /* Remove the keys in first..last that have had no put since their last reset. After a doubling
       of the shards, the range of one reset ends in several sweeps. */
    QUORATE_EVENT_SWEEP,
    /* Every write that a strict quorum read would have seen at time_ms has been delivered. A mark
       is the last event of its page, and never falls between a reset and its sweep. */
    QUORATE_EVENT_MARK
};

/* What a key of a Redis bucket holds. Each field and member has its own events. */
enum quorate_event_type {
    QUORATE_EVENT_PLAIN,  /* another bucket, or a raw feed */
    QUORATE_EVENT_STRING, /* a string, or a counter as decimal digits */
    QUORATE_EVENT_HASH,
    QUORATE_EVENT_SET,
    QUORATE_EVENT_ZSET /* a sorted set; the value is the member's score */
};

/* Fields that an event does not use are zero. */
struct quorate_event {
    enum quorate_event_kind kind;
    struct quorate_item item; /* put, delete; a delete has no values and no context */
    enum quorate_event_type type;
    struct quorate_bytes field; /* of a hash, or the member of a set */
    uint32_t hash;              /* put, delete: 0..65535, constant for a key in one cluster */
    uint32_t first, last;       /* reset, sweep: a range of hashes, both included */
    const char *reason;         /* reset: "snapshot", "trimmed", "lost" or "unreachable" */
    uint64_t time_ms;           /* mark: the cluster's time, in milliseconds since 1970 */
    /* put, in a last-write-wins or typed bucket: what concurrent writes leave when the value
       expires. Each is the key's value from the expiry of the one before it. Usually none. */
    const struct quorate_value *later;
    size_t later_count;
};

/* The `changes` field of a result. */
struct quorate_changes {
    const struct quorate_event *events; /* apply them in order */
    size_t event_count;
    struct quorate_bytes cursor; /* pass it to the next call; freed with the result */
    bool more;                   /* more changes are ready: call again at once */
    uint64_t time_ms;            /* the cluster's time after the last event was read */
};

/* Gets the next page of a feed. It requires read permission for the prefix, the bucket or all
   buckets. A page may be empty, and its cursor still replaces the old one. The first call of a feed
   from now returns at once. The call fails with QUORATE_INVALID if the cursor is corrupt or
   belongs to another feed. */
int quorate_changes(struct quorate_client *client, const struct quorate_changes_options *options,
                    struct quorate_result **out);
void quorate_changes_start(struct quorate_client *client,
                           const struct quorate_changes_options *options, struct quorate_done done);

#ifdef __cplusplus
}
#endif

#endif
