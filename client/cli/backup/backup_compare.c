// SPDX-License-Identifier: Apache-2.0
// Three series of lines are sorted together by key: the restore point, a dump, and the changes from
// the point until after the dump. The dump does not depend on the feed that wrote the backup.
// The feed only excuses differences, so a change that it omits is reported.
#include "client/cli/backup/backup_compare.h"

#include "base/check.h"
#include "base/rng.h"
#include "base/text.h"
#include "client/cli/backup/backup_state.h"
#include "client/cli/cli_rules.h"
#include "client/cli/transfer/cli_dump.h"
#include "client/cli/transfer/cli_order.h"
#include "client/lib/api.h"
#include "node/data/feed/feed.h"
#include "node/data/hash.h"
#include "node/data/topology.h"

#include <inttypes.h>
#include <stdlib.h>
#include <uv.h>

enum side { SIDE_SAVED, SIDE_LIVE, SIDE_CHANGED, SIDES };
enum { KEYS_SHOWN = 10, WAIT_MS = 200, PATIENCE_SECONDS = 30 };

// A sorted entry is this summary of a record, followed by its bucket and key.
struct summary {
    uint64_t digest;      // of all values in any order; 0: the key has none
    uint64_t last_digest; // of the last value
    uint64_t expires_ms;  // the earliest time; 0: no value expires
    uint32_t hash;        // of the feed
    uint16_t bucket_size;
    uint16_t side;
};

struct comparing {
    struct quorate_client *client;
    struct backup_label label;
    struct backup_comparison *result;
    struct sorter sorter;
    struct backup_line line;
    struct buffer bytes;
    uint64_t mark_ms;                // after the dump; 0: not yet reached
    bool has_gap[FEED_HASH_MAX + 1]; // the changes of these keys are unknown
};

int backup_cluster_check(struct quorate_client *client, const char *location,
                         struct backup_label *label)
{
    struct quorate_result *result;
    int code = quorate_topology(client, &result) ? complain_result(result) : 0;
    const struct topology *topology = client_topology(client);

    quorate_result_free(result);
    if (code)
        return code;
    if (!topology) {
        complain("backup: %s", err_text(ERR_NO_CLUSTER));
        return err_exit(ERR_NO_CLUSTER);
    }
    if (label->cluster && label->cluster != topology->cluster) {
        complain("backup: %s contains a backup of cluster %016" PRIx64 ", but this is cluster "
                 "%016" PRIx64 "; check the endpoints, or use a new directory",
                 location, label->cluster, topology->cluster);
        return err_exit(ERR_PRECONDITION);
    }
    label->cluster = topology->cluster;
    label->seed = topology->seed;
    return 0;
}

// ---- collecting ---------------------------------------------------------------------------------

static void values_summarize(const struct record *record, struct summary *out)
{
    for (uint32_t i = 0; i < record->count; i++) {
        uint64_t expires_ms = record->values[i].expires_ms;

        out->last_digest = rng_mix(hash_64(slice_of_bytes(record_value(record, i))) + expires_ms);
        out->digest += out->last_digest;
        if (expires_ms && (!out->expires_ms || expires_ms < out->expires_ms))
            out->expires_ms = expires_ms;
    }
}

// A live record that a backup cannot hold, because it has too many siblings, is skipped. Its key is
// therefore reported as different.
static void line_collect(struct comparing *comparing, enum side side, struct slice text)
{
    const struct record *record = &comparing->line.record;
    struct summary summary = {.side = (uint16_t)side};
    struct buffer *entry = &comparing->bytes;
    uint8_t tree_key[TREE_KEY_SIZE];
    struct quorate_key name;
    struct key key;

    if (!backup_line_read(text, &comparing->line) || comparing->line.kind == BACKUP_RESET)
        return;
    name = record_key(record);
    if (!order_locate(comparing->label.seed, slice_of_bytes(name.bucket), record, &key))
        return;
    if (record->has_rules) {
        summary.digest = hash_64(text);
        name = (struct quorate_key){quorate_text(BUCKET_PROPERTIES), name.bucket};
    } else {
        values_summarize(record, &summary);
    }
    key_tree(&key, tree_key);
    summary.hash = feed_hash(tree_key);
    summary.bucket_size = (uint16_t)name.bucket.size;
    entry->size = 0;
    buffer_add(entry, &summary, sizeof summary);
    buffer_add(entry, name.bucket.data, name.bucket.size);
    buffer_add(entry, name.key.data, name.key.size);
    (void)sorter_add(&comparing->sorter, (struct sort_key){key.low, key.high}, buffer_slice(entry));
}

static void lines_collect(struct comparing *comparing, enum side side, struct slice lines)
{
    for (size_t start = 0, end = 0; end < lines.size; end++) {
        if (lines.data[end] != '\n')
            continue;
        line_collect(comparing, side, slice_of(lines.data + start, end - start));
        start = end + 1;
    }
}

static void live_collect(void *data, struct slice line)
{
    lines_collect(data, SIDE_LIVE, line);
}

static int saved_collect(struct comparing *comparing, struct backup_set *set, size_t index)
{
    struct backup_state state = {.seed = comparing->label.seed};
    int code = backup_state_read(&state, set, index);
    struct slice line;

    while (!code && backup_state_take(&state, &line))
        line_collect(comparing, SIDE_SAVED, line);
    if (!code)
        code = backup_sorter_report(&state.sorter);
    backup_state_done(&state);
    return code;
}

static int page_collect(struct comparing *comparing, const struct quorate_changes *page)
{
    struct buffer lines = {0};
    uint64_t records = 0;
    int err = 0;

    for (size_t i = 0; !err && i < page->event_count; i++) {
        const struct quorate_event *event = &page->events[i];
        bool is_reset = event->kind == QUORATE_EVENT_RESET;

        if (event->kind == QUORATE_EVENT_MARK)
            comparing->mark_ms = event->time_ms;
        for (uint32_t hash = event->first; is_reset && hash <= event->last && hash <= FEED_HASH_MAX;
             hash++)
            comparing->has_gap[hash] = true;
        err = backup_lines_write(comparing->client, event, &lines, &records);
    }
    lines_collect(comparing, SIDE_CHANGED, buffer_slice(&lines));
    buffer_done(&lines);
    comparing->label.cursor.size = 0;
    buffer_add(&comparing->label.cursor, page->cursor.data, page->cursor.size);
    if (err)
        complain("backup verify: cannot read the outcome of a DynamoDB transaction: %s",
                 err_text(err));
    return err ? err_exit(err) : 0;
}

static int changes_collect(struct comparing *comparing)
{
    const struct buffer *cursor = &comparing->label.cursor;
    uint64_t progress_ns = uv_hrtime();
    int code = 0;

    while (!code && !comparing->mark_ms) {
        struct quorate_changes_options wanted = {.all_buckets = true,
                                                 .raw = true, // with quotas
                                                 .cursor =
                                                     quorate_bytes(cursor->data, cursor->size),
                                                 .resync = true,
                                                 .wait_ms = WAIT_MS,
                                                 .mark_ms = 1};
        struct quorate_result *result;

        code = quorate_changes(comparing->client, &wanted, &result)
                   ? complain_result(result)
                   : page_collect(comparing, result->changes);
        if (!code && result->changes->event_count)
            progress_ns = uv_hrtime();
        quorate_result_free(result);
        if (!code && (uv_hrtime() - progress_ns) / 1000000000 > PATIENCE_SECONDS) {
            complain("backup verify: too few replicas answer (see quorate cluster status)");
            code = err_exit(ERR_UNAVAILABLE);
        }
    }
    return code;
}

// ---- comparing ----------------------------------------------------------------------------------

// A backup has all siblings, but a read of such a bucket returns only the last one.
static bool last_write_wins(const struct comparing *comparing, struct slice bucket)
{
    struct quorate_result *result = NULL;
    bool wins = bucket_is_table(bucket) ||
                (rules_show(comparing->client, bytes_of_slice(bucket), &result) == 0 &&
                 result->bucket->lww);

    quorate_result_free(result);
    return wins;
}

static void difference_report(const struct summary *sides, struct slice bucket, struct slice key)
{
    struct buffer name = {0};

    text_add_shown(&name, bucket);
    buffer_add_u8(&name, '/');
    text_add_shown(&name, key);
    complain("backup verify: %.*s %s", (int)name.size, (const char *)name.data,
             !sides[SIDE_SAVED].digest  ? "is missing from the backup"
             : !sides[SIDE_LIVE].digest ? "is missing from the cluster"
                                        : "has another value in the cluster");
    buffer_done(&name);
}

// comparing->bytes holds the names of the key, and `last` is its last entry.
static void key_compare(struct comparing *comparing, const struct summary *sides,
                        const struct summary *last)
{
    const struct summary *saved = &sides[SIDE_SAVED], *live = &sides[SIDE_LIVE];
    struct backup_comparison *result = comparing->result;
    struct reader names = reader_of(buffer_slice(&comparing->bytes));
    struct slice bucket = reader_slice(&names, last->bucket_size);
    bool has_expired = saved->expires_ms && saved->expires_ms <= comparing->mark_ms;
    bool has_gap = comparing->has_gap[last->hash];

    if (saved->digest == live->digest || (live->digest && saved->last_digest == live->digest &&
                                          last_write_wins(comparing, bucket))) {
        result->equal += live->digest != 0;
    } else if (has_expired || (last->side == SIDE_CHANGED && !has_gap)) {
        result->changed++;
    } else {
        *(has_gap ? &result->undecided : &result->different) += 1;
        if (result->undecided + result->different <= KEYS_SHOWN)
            difference_report(sides, bucket, reader_slice(&names, reader_left(&names)));
    }
}

static int keys_compare(struct comparing *comparing)
{
    struct backup_comparison *result = comparing->result;
    struct sort_key next;
    struct slice entry;

    for (bool more = sorter_take(&comparing->sorter, &next, &entry); more;) {
        struct summary sides[SIDES] = {0}, last;
        struct sort_key key = next;

        comparing->bytes.size = 0;
        buffer_add(&comparing->bytes, entry.data + sizeof last, entry.size - sizeof last);
        do {
            memcpy(&last, entry.data, sizeof last);
            sides[last.side] = last;
            more = sorter_take(&comparing->sorter, &next, &entry);
        } while (more && sort_key_equal(key, next));
        key_compare(comparing, sides, &last);
    }
    if (comparing->sorter.error)
        return backup_sorter_report(&comparing->sorter);
    result->is_complete = true;
    if (result->different) {
        complain("backup verify: the backup differs from the cluster; run quorate backup --full");
        return err_exit(ERR_DAMAGED);
    }
    if (result->undecided)
        complain("backup verify: these keys may have changed since the point, but the change log "
                 "was trimmed or rolled back; run quorate backup and verify again");
    return result->undecided ? err_exit(ERR_GAP) : 0;
}

int backup_compare(struct cli *cli, struct backup_set *set, size_t index,
                   struct backup_comparison *out)
{
    struct comparing *comparing = memory_new(sizeof *comparing);
    int err = backup_set_read(set, index, &comparing->label, NULL, NULL);
    int code = err ? err_exit(err) : 0;

    comparing->client = cli_open(cli);
    comparing->result = out;
    if (err)
        backup_set_complain(set, &set->files[index], set->store.why);
    if (!code)
        code = backup_cluster_check(comparing->client, set->store.location, &comparing->label);
    if (!code)
        code = saved_collect(comparing, set, index);
    if (!code)
        code = dump_lines(cli, live_collect, comparing);
    if (!code)
        code = changes_collect(comparing);
    if (!code)
        code = keys_compare(comparing);
    quorate_close(comparing->client);
    backup_label_done(&comparing->label);
    sorter_done(&comparing->sorter);
    record_done(&comparing->line.record);
    buffer_done(&comparing->bytes);
    free(comparing);
    return code;
}
