// SPDX-License-Identifier: Apache-2.0
// The writing side of load: records on their way into the cluster, many at once.
//
// A record says what its key shall be: the key is read, and written with the context of that read.
// So the value replaces what was there, what others write meanwhile stays beside it, and a value
// that is there already is skipped. Records of the same key go one after the other, in the order in
// which they came.
//
// A failure that may pass (a node that died or hangs, no room) is tried again, through nodes that
// work, until WRITER_PATIENCE_MS are over. Before a write whose answer was lost is repeated, a read
// tells whether it took effect.
#ifndef CLIENT_CLI_TRANSFER_CLI_WRITER_H
#define CLIENT_CLI_TRANSFER_CLI_WRITER_H

#include "base/histogram.h"
#include "base/rng.h"
#include "base/table.h"
#include "client/cli/cli_record.h"

#include <uv.h>

enum { WRITER_PATIENCE_MS = 60000 };

struct delivery;
struct import;

struct writer_counts {
    uint64_t written;                     // values
    uint64_t skipped;                     // values that were there already
    uint64_t kept;                        // records whose key has another value, with if_absent
    uint64_t would_create, would_replace; // records, with dry_run
    uint64_t replaced;                    // records whose key had another value when it was read
    uint64_t expired;                     // values whose time had passed
    uint64_t failed;                      // records
    uint64_t unknown;                     // of these: they may have taken effect, or still do
};

// A string, field or member of a Redis database.
struct writer_entry {
    struct quorate_key key;
    enum group_kind kind;
    struct slice field, value;
};

struct writer {
    // filled by the caller
    struct quorate_client *client;
    const char *bucket; // of all records; NULL: their own
    struct quorate_get_options get;
    struct quorate_put_options put;
    bool blind;     // nothing is read before: put.blind decides
    bool if_absent; // keys that have a value keep it
    bool forces;    // the records that are added now are neither skipped nor kept
    bool is_new;    // their keys are known to have no value, so they are not read first
    bool compares;  // they are only counted as skipped or kept
    bool follows;   // they wait for the record before them, although its key is another
    // Not 0: if they are skipped or kept, a stored value from before this time is refreshed.
    uint64_t refreshes_before_ms;
    // A value without an expiry does not get its bucket's default TTL.
    bool keeps_expiry;
    // The records' expiry times are TTLs added to this machine's clock, which may be wrong.
    bool sends_ttl;
    // Not NULL: values are the bodies of PutItem requests, which this runs. Requires `blind`.
    struct import *import;
    // Not NULL: a dry run. Nothing is written, and this is called instead.
    void (*would_write)(void *data, struct quorate_key key, bool replaces);
    // A record that is only compared is missing from the cluster.
    void (*omitted)(void *data, struct quorate_key key);
    // Not NULL, with if_absent: called if the place of a Redis record is taken. `stored` has the
    // versions there, and `current` is their value, or NULL if the key has another type.
    void (*occupied)(void *data, const struct writer_entry *saved,
                     const struct quorate_item *stored, const struct quorate_value *current);
    void (*failed)(void *data, uint64_t line, struct quorate_key key,
                   const struct quorate_result *result);
    void (*waits)(void *data, const struct quorate_result *result); // once: it is tried again
    void *data;
    // what became of the records
    struct writer_counts counts;
    struct histogram latency_us;
    uint64_t last_us; // when the last answer came
    // under way
    size_t count;
    size_t bytes;
    bool stop;           // nothing is tried again any more
    struct table by_key; // the last record of each key, by the key's hash
    uint64_t last_hash;
    uint32_t *recent_keys;     // see repeats_overwrite
    struct delivery *again;    // to be tried again when the pause is over
    bool crowded;              // one of them for want of room
    struct delivery *doubtful; // written, after a put whose answer was lost
    size_t doubtful_bytes;
    bool has_waited;
    uint64_t trouble_us; // since when nothing has succeeded; 0: not so
    uint32_t pauses;     // since the last success
    struct rng rng;      // for their length
    uv_timer_t pause;
};

// Values and records that have been dealt with successfully.
uint64_t writer_handled(const struct writer *writer);

// The writer is zeroed but for what the caller fills.
void writer_init(struct writer *writer, uv_loop_t *loop);

// When nothing is under way any more; the loop runs on to close the timer.
void writer_done(struct writer *writer);

// Takes a copy of the record. `line` names it when it fails.
void writer_add(struct writer *writer, const struct record *record, uint64_t line);

// When nothing is under way any more: looks once more at keys where the answer to a put was lost,
// and makes one of the record's value where it stands there twice. Then again something is under
// way.
void writer_settle(struct writer *writer);

#endif
