// SPDX-License-Identifier: Apache-2.0
// dump: all records to standard output, each as a quorum read finds it. What keys there are is
// listed shard by shard by all nodes that hold them. Where all owners have the same one value it is
// taken from a scan, many at once; any other key is read, many at a time. It is no snapshot of one
// moment.
//
// A read that fails is repeated: a node that has just gone is found out soon. When none has
// succeeded for PATIENCE_MS the record is left out, and so are further ones until one succeeds.
// What is left out is counted, and is an exit code.
#include "client/cli/transfer/cli_dump.h"

#include "base/check.h"
#include "base/err.h"
#include "base/plural.h"
#include "base/text.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_record.h"
#include "client/cli/cli_rules.h"
#include "client/cli/cli_suggest.h"
#include "client/cli/cli_survey.h"
#include "client/cli/transfer/cli_committed.h"
#include "client/cli/transfer/cli_listing.h"
#include "client/cli/transfer/cli_marks.h"
#include "client/lib/api.h"
#include "client/lib/machine/types.h"
#include "client/quorate_access.h"
#include "node/data/item_mark.h"
#include "node/data/key.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

enum { READS_MAX = 128, BYTES_MAX = 16 << 20, PATIENCE_MS = 10000, PAUSE_MS = 100 };
enum { PROGRESS_MS = 200 };

enum slot_state { SLOT_FREE, SLOT_ASKING, SLOT_REFUSED, SLOT_DONE };

static struct dump_options {
    bool no_marks;
} dump_options;

static const struct option_row rows[] = {
    {"no-marks", NULL, "Omit the marks by which load detects a truncated dump", option_on,
     OPTION_AT(struct dump_options, no_marks)},
    {0},
};

const struct option_table dump_table = {.rows = rows, .into = &dump_options};

// A key that is being read, or was and waits for those before it.
struct slot {
    struct dump *dump;
    struct quorate_key key; // in the names
    enum slot_state state;
    int err; // refused: why
    uint32_t timeouts;
    struct buffer line;
};

// The values of a shard as one of its owners has them.
struct scan {
    struct quorate_result *page;
    size_t at;
    bool ended;
};

struct dump {
    struct cli *cli;
    dump_line_take *take; // NULL: standard output
    void *data;
    struct verify verify;
    struct listing names;
    uint32_t shard;
    bool scans; // this shard
    struct scan scan;
    uv_loop_t loop;
    struct quorate_client *reader; // on the loop
    struct slot slots[READS_MAX];  // of the name i: i % READS_MAX
    size_t largest;                // line so far
    uint64_t succeeded_ms;
    bool hopeless; // the last record was left out
    uint64_t written;
    uint64_t unread;   // records that could not be read
    uint64_t siblings; // records left out since TSV cannot tell siblings
    uint64_t parts;    // the same of members of sets and fields of hashes
    uint32_t partial;  // shards of which too few owners have told their keys
    uint32_t corrupt;  // those of them that have corrupt keys
    int code;          // of the first record that could not be read
    // TSV has no place for these
    uint64_t expiring;  // records with an expiry time
    uint64_t named;     // records of buckets other than the default one, unless -b names it
    uint64_t rules;     // buckets with properties
    bool has_users;     // or access control is on
    bool is_behind;     // members were still catching up when it began
    struct buffer held; // the last line, which may get the end mark
    uint64_t lines;
    uint64_t shown_ms; // of progress
};

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

static bool is_tsv(const struct dump *dump)
{
    return !dump->take && (dump->cli->format == FORMAT_TSV || dump->cli->format == FORMAT_TEXT);
}

static bool is_wanted(const struct dump *dump, struct quorate_key key)
{
    struct slice bucket = slice_of(key.bucket.data, key.bucket.size);

    if (dump->cli->bucket)
        return slice_is(bucket, dump->cli->bucket);
    return bucket.data[0] != BUCKET_SYSTEM_PREFIX ||
           (bucket_is_typed(bucket) && !slice_is(bucket, TRANSACT_BUCKET));
}

// ---- lines --------------------------------------------------------------------------------------

static bool has_marks(const struct dump *dump)
{
    return !dump->take && !is_tsv(dump) && !dump_options.no_marks;
}

// Takes the line, and leaves an empty buffer in its place.
static void line_write(struct dump *dump, struct buffer *line)
{
    struct buffer before = dump->held;

    if (line->size == 0)
        return;
    if (dump->take) {
        dump->take(dump->data, buffer_slice(line));
        line->size = 0;
        return;
    }
    output_slice(&dump->cli->output, buffer_slice(&before));
    if (dump->lines++ == 0 && has_marks(dump))
        marks_add_begin(line, dump->cli->pinned, dump->has_users);
    dump->held = *line;
    *line = before;
    buffer_reset(line, 64 << 10);
}

static void lines_end(struct dump *dump, bool complete)
{
    // An empty file would load as the dump of an empty cluster.
    if (!complete && !dump->lines && has_marks(dump) && !dump->cli->output.terminal) {
        struct buffer line = {0};

        buffer_add_format(&line, "{\"error\":\"the dump failed before its first record\"}\n");
        line_write(dump, &line);
        buffer_done(&line);
    }
    if (dump->lines && has_marks(dump))
        marks_add_end(&dump->held, dump->lines, complete);
    output_slice(&dump->cli->output, buffer_slice(&dump->held));
    buffer_done(&dump->held);
}

static bool shows_progress(const struct dump *dump)
{
    return dump->cli->output.error_terminal && !dump->cli->output.terminal;
}

static void progress(struct dump *dump)
{
    if (!shows_progress(dump) || now_ms() - dump->shown_ms < PROGRESS_MS)
        return;
    dump->shown_ms = now_ms();
    (void)fprintf(stderr, "\rshard %u of %u, %s", dump->shard + 1, dump->verify.first_shards,
                  count_of(dump->written, "record").text);
}

// ---- reading ------------------------------------------------------------------------------------

static void item_left_out(struct dump *dump, const struct quorate_item *item)
{
    struct buffer key = {0};

    text_add_shown(&key, slice_of(item->key.key.data, item->key.key.size));
    complain("dump %.*s: %zu siblings do not fit in TSV: use --format json", (int)key.size,
             (const char *)key.data, item->value_count);
    dump->siblings++;
    buffer_done(&key);
}

static void item_write(struct slot *slot, const struct quorate_item *item)
{
    struct dump *dump = slot->dump;

    if (!is_tsv(dump)) {
        record_write_json(item, false, &slot->line);
    } else if (record_write_tsv(item, &slot->line)) {
        item_left_out(dump, item);
    } else {
        dump->expiring += item->values->expires_ms != 0;
        dump->named += !dump->cli->bucket && !slice_is(slice_of_bytes(item->key.bucket), "default");
    }
}

static void part_write(struct slot *slot, struct quorate_key key, struct slice rest,
                       const struct quorate_value *value)
{
    struct quorate_field part = {.name = quorate_bytes(rest.data + 1, rest.size - 1),
                                 .value = value->value,
                                 .expires_ms = value->expires_ms};

    if (is_tsv(slot->dump))
        slot->dump->parts++;
    else
        record_write_part(key, (enum group_kind)rest.data[0], &part, false, &slot->line);
}

// What a record of a bucket of types amounts to: a counter is written as the text of its total.
static void typed_write(struct slot *slot, const struct quorate_item *record)
{
    struct slice group, rest;
    struct quorate_item item = {.key.bucket = record->key.bucket, .value_count = 1};
    struct arena arena = {0};
    struct quorate_value value;

    if (types_show_values(record, &arena, &value) &&
        group_decode(slice_of_bytes(record->key.key), &group, &rest) == 0) {
        item.key.key = bytes_of_slice(group);
        item.values = &value;
        if (rest.size)
            part_write(slot, item.key, rest, &value);
        else
            item_write(slot, &item);
    }
    arena_done(&arena);
}

static void marked_write(struct slot *slot)
{
    struct arena arena = {0};
    struct quorate_value value;

    slot->err = committed_read(slot->dump->verify.client, slot->key, &arena, &value);
    if (slot->err)
        slot->state = SLOT_REFUSED;
    else if (value.value.size)
        item_write(slot,
                   &(struct quorate_item){.key = slot->key, .values = &value, .value_count = 1});
    arena_done(&arena);
}

static void record_write(struct slot *slot, const struct quorate_item *item)
{
    struct dump *dump = slot->dump;

    if (bucket_is_redis(slice_of_bytes(item->key.bucket)))
        typed_write(slot, item);
    else if (committed_is_needed(item))
        marked_write(slot);
    else
        item_write(slot, item);
    if (slot->line.size > dump->largest)
        dump->largest = slot->line.size;
}

static void slot_answered(void *data, const struct quorate_result *result)
{
    struct slot *slot = data;
    struct dump *dump = slot->dump;
    struct quorate_item item = {slot->key, result->values, result->value_count, result->context};

    if (result->err) {
        slot->state = SLOT_REFUSED;
        slot->err = result->err;
        slot->timeouts += result->err == ERR_TIMEOUT;
        return;
    }
    slot->state = SLOT_DONE;
    if (result->found)
        record_write(slot, &item);
    if (slot->state == SLOT_REFUSED) // the outcome of the item's transaction could not be read
        return;
    dump->succeeded_ms = now_ms();
    dump->hopeless = false;
}

static void slot_ask(struct slot *slot)
{
    struct quorate_get_options options = {
        .r = slot->dump->names.r,
        .timeout_ms = cli_transfer_timeout(slot->dump->cli->timeout_ms, 0, slot->timeouts)};
    struct ask ask = ask_get(slot->key, &options);

    ask.is_record = true;
    slot->state = SLOT_ASKING;
    (void)ask_start(slot->dump->reader, ask, quorate_done(slot_answered, slot));
}

// ---- scanning -----------------------------------------------------------------------------------

static void scan_done(struct scan *scan)
{
    quorate_result_free(scan->page);
    *scan = (struct scan){0};
}

// The next page; a scan that fails has ended, and the keys are read one by one.
static void scan_turn(struct dump *dump)
{
    struct quorate_scan_options options = {.shard = dump->shard,
                                           .timeout_ms = dump->cli->timeout_ms};
    struct scan *scan = &dump->scan;
    struct quorate_result *last = scan->page;

    if (last)
        options.after = last->after;
    scan->at = 0;
    scan->ended = quorate_scan(dump->verify.client, &options, &scan->page) != 0;
    quorate_result_free(last);
}

// Whether the key may come in this page or the next ones.
static bool scan_reach(struct dump *dump, const uint8_t hash[16])
{
    struct scan *scan = &dump->scan;

    while (!scan->ended &&
           (!scan->page || (scan->page->more && memcmp(scan->page->after.data, hash, 16) < 0)))
        scan_turn(dump);
    return !scan->ended;
}

// The key with the one value that all have; NULL when it has changed since it was listed.
static const struct quorate_item *scan_find(struct dump *dump, const struct slot *slot,
                                            const struct listing_name *name)
{
    struct scan *scan = &dump->scan;

    if (!scan_reach(dump, name->hash))
        return NULL;
    for (size_t i = scan->at; i < scan->page->item_count; i++) {
        const struct quorate_item *item = &scan->page->items[i];

        if (!bytes_equal(item->key.key, slot->key.key) ||
            !bytes_equal(item->key.bucket, slot->key.bucket))
            continue;
        scan->at = i + 1;
        return item->value_count == 1 && item->values->dot.actor == name->dot.actor &&
                       item->values->dot.counter == name->dot.counter
                   ? item
                   : NULL;
    }
    return NULL;
}

// ---- a shard ------------------------------------------------------------------------------------

// How many keys may be on their way: few until it is known how large their values are.
static size_t window(const struct dump *dump)
{
    size_t most = BYTES_MAX / (dump->largest + 1) + 1;

    most = most < READS_MAX ? most : READS_MAX;
    return dump->written + 4 < most ? (size_t)dump->written + 4 : most;
}

// The key is a bucket that has rules, or the cluster's defaults. They are read by the client that
// lists keys.
static void rules_dump(struct slot *slot)
{
    struct dump *dump = slot->dump;
    struct quorate_result *result;
    int code;

    if (dump->cli->bucket && !slice_is(slice_of_bytes(slot->key.key), dump->cli->bucket))
        return;
    if (is_tsv(dump)) { // not read: a dump that omits them must not fail for them
        dump->rules++;
        return;
    }
    code = rules_show(dump->verify.client, slot->key.key, &result);
    if (code) {
        dump->unread++;
        dump->code = code;
    } else if (rules_are_set(slot->key.key, result)) {
        rules_write(&slot->line, slot->key.key,
                    &(struct bucket_rules){*result->bucket, result->quota});
        line_write(dump, &slot->line); // now, since it is no record
    }
    quorate_result_free(result);
}

static void slot_begin(struct dump *dump, size_t index)
{
    struct slot *slot = &dump->slots[index % READS_MAX];
    const struct listing_name *name = &dump->names.items[index];
    const struct quorate_item *item = NULL;

    slot->dump = dump;
    slot->timeouts = 0;
    slot->key = listing_key(&dump->names, index);
    slot->state = SLOT_DONE;
    buffer_reset(&slot->line, 64 << 10);
    if (slice_is(slice_of(slot->key.bucket.data, slot->key.bucket.size), BUCKET_PROPERTIES))
        rules_dump(slot);
    if (!is_wanted(dump, slot->key))
        return;
    if (dump->scans && name->dot.counter)
        item = scan_find(dump, slot, name);
    if (item)
        record_write(slot, item);
    else
        slot_ask(slot);
}

// The first of those that wait was refused, and nothing is on its way: true when it is left out.
static bool slot_resigns(struct dump *dump, const struct slot *slot)
{
    bool is_final = slot->err == ERR_DENIED || slot->err == ERR_WRONG_CLUSTER;

    if (is_final && !dump->code)
        complain("dump: %s", err_text(slot->err));
    if (!is_final && !dump->hopeless && now_ms() - dump->succeeded_ms < PATIENCE_MS)
        return false;
    dump->hopeless = true;
    dump->unread++;
    if (!dump->code)
        dump->code = err_exit(slot->err);
    return true;
}

static void refused_ask_again(struct dump *dump)
{
    cli_pause(PAUSE_MS);
    for (size_t i = 0; i < READS_MAX; i++) {
        if (dump->slots[i].state == SLOT_REFUSED)
            slot_ask(&dump->slots[i]);
    }
}

// A scan has the values of all buckets: for few keys it is not worth it.
static bool is_worth_scanning(const struct dump *dump)
{
    size_t wanted = 0;

    for (size_t i = 0; i < dump->names.count; i++)
        wanted += is_wanted(dump, listing_key(&dump->names, i));
    return dump->names.whole && wanted > dump->names.count / 8;
}

static void names_dump(struct dump *dump)
{
    size_t first = 0, next = 0;

    dump->scans = is_worth_scanning(dump);
    dump->succeeded_ms = now_ms();
    while (first < dump->names.count && output_good(&dump->cli->output)) {
        struct slot *slot = &dump->slots[first % READS_MAX];

        while (next < dump->names.count && next < first + window(dump))
            slot_begin(dump, next++);
        if (slot->state == SLOT_DONE) {
            dump->written += slot->line.size > 0;
            line_write(dump, &slot->line);
            progress(dump);
        } else if (quorate_in_flight(dump->reader) > 0) {
            (void)uv_run(&dump->loop, UV_RUN_ONCE);
            continue;
        } else if (!slot_resigns(dump, slot)) {
            refused_ask_again(dump);
            continue;
        }
        slot->state = SLOT_FREE;
        first++;
    }
}

// ---- shards -------------------------------------------------------------------------------------

// A refusal means that access control is on.
static bool users_exist(struct dump *dump)
{
    struct quorate_result *result;
    int err = quorate_access_show(dump->verify.client, &result);
    bool exist = err ? err == ERR_DENIED : result->access->on || result->access->user_count > 0;

    quorate_result_free(result);
    return exist;
}

static int shards_dump(struct dump *dump)
{
    const char *command = dump->take ? "backup verify" : "dump";
    int code;

    dump->is_behind = !dump->cli->get.r && survey_await_repair(dump->cli, command);
    code = verify_look(&dump->verify);
    dump->has_users = !code && users_exist(dump);
    for (uint32_t shard = 0; !code && shard < dump->verify.first_shards; shard++) {
        dump->shard = shard;
        progress(dump);
        code = listing_read(&dump->verify, shard, &dump->names);
        if (code || !output_good(&dump->cli->output))
            break;
        dump->partial += !dump->names.whole;
        dump->corrupt += !dump->names.whole && dump->names.has_corrupt;
        dump->unread += dump->names.unnamed;
        names_dump(dump);
        scan_done(&dump->scan);
    }
    if (shows_progress(dump))
        (void)fprintf(stderr, "\r\33[K");
    lines_end(dump, !code && !dump->unread && !dump->partial && !dump->is_behind);
    return code;
}

static void omission_say(uint64_t count, const char *what, const char *unit)
{
    if (count)
        complain("dump: TSV omits the %s of %" PRIu64 " %s%s; use --format json", what, count, unit,
                 count == 1 ? "" : "s");
}

// What the dump lacks although no record is missing.
static void omissions_say(const struct dump *dump)
{
    bool is_empty = dump->lines + dump->rules + dump->siblings + dump->parts == 0;

    omission_say(dump->expiring, "expiry time", "record");
    omission_say(dump->named, "bucket name", "record");
    omission_say(dump->rules, "properties", "bucket");
    if (dump->has_users)
        complain("dump: users, permissions, access keys and the state of access control are not "
                 "included");
    if (dump->cli->bucket && is_empty && !dump->unread && !dump->partial)
        complain("dump: unknown bucket %s: it has no keys and no properties", dump->cli->bucket);
}

// Says how it went; returns the exit code.
static int summary(const struct dump *dump)
{
    if (!dump->take) {
        (void)fprintf(stderr, "%s%s\n", count_of(dump->written, "record").text,
                      dump->cli->get.r     ? ""
                      : dump->written == 1 ? ", read from a quorum of its owners"
                                           : ", each read from a quorum of its owners");
        omissions_say(dump);
    }
    if (dump->unread)
        complain("dump: %s could not be read; the dump is incomplete",
                 count_of(dump->unread, "more record").text);
    if (dump->corrupt)
        complain("dump: %u of %u shards have corrupt keys and too few intact replicas; the dump "
                 "may be incomplete. Check quorate verify and the logs of the nodes",
                 dump->corrupt, dump->verify.first_shards);
    if (dump->partial > dump->corrupt)
        complain("dump: too few owners answered for %u of %u shards; the dump may be incomplete. "
                 "Check %s%s",
                 dump->partial - dump->corrupt, dump->verify.first_shards,
                 suggest_command("cluster status"),
                 dump->take || dump->names.r == 1 || dump->names.r == QUORATE_LEVEL_ONE
                     ? ""
                     : ", or use --r one to dump what is reachable");
    if (dump->parts)
        complain("dump: %" PRIu64
                 " set members and hash fields do not fit in TSV: use --format json",
                 dump->parts);
    if (dump->unread || dump->partial || dump->is_behind)
        return dump->code ? dump->code : err_exit(ERR_UNAVAILABLE);
    return dump->siblings || dump->parts ? err_exit(ERR_CONFLICT) : 0;
}

int dump_lines(struct cli *cli, dump_line_take *take, void *data)
{
    struct dump *dump;
    int code;

    if (cli->get.r <= QUORATE_LEVEL_LOCAL) {
        complain(
            "dump: --r cannot be local or each; with all, the dump includes every local write");
        return err_exit(ERR_INVALID);
    }
    dump = memory_new(sizeof *dump);
    dump->cli = cli;
    dump->take = take;
    dump->data = data;
    dump->names.r = cli->get.r ? cli->get.r : QUORATE_LEVEL_QUORUM;
    dump->verify = (struct verify){.cli = cli, .command = "dump", .client = cli_open(cli)};
    check(uv_loop_init(&dump->loop) == 0);
    dump->reader = cli_attach(cli, &dump->loop);
    code = shards_dump(dump);
    if (!code && output_good(&cli->output))
        code = summary(dump);
    quorate_close(dump->reader);
    (void)uv_run(&dump->loop, UV_RUN_DEFAULT);
    check(uv_loop_close(&dump->loop) == 0);
    verify_forget(&dump->verify);
    quorate_close(dump->verify.client);
    listing_done(&dump->names);
    for (size_t i = 0; i < READS_MAX; i++)
        buffer_done(&dump->slots[i].line);
    free(dump);
    return code;
}

int command_dump(struct cli *cli)
{
    return dump_lines(cli, NULL, NULL);
}
