// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/cli_load_report.h"

#include "base/err.h"
#include "base/plural.h"
#include "base/text.h"
#include "client/cli/cli_json.h"
#include "client/cli/transfer/cli_definition.h"
#include "client/cli/transfer/cli_export.h"
#include "client/cli/transfer/cli_redis.h"
#include "client/lib/machine/result.h"
#include "node/data/hash.h"

#include <inttypes.h>

enum {
    LOAD_COMPLAINTS_MAX = 20, // failures told one by one
    LOAD_PROGRESS_US = 200000
};

static uint64_t now_us(void)
{
    return uv_hrtime() / 1000;
}

void load_report_clear(const struct load *load)
{
    if (load->shown_us)
        (void)fprintf(stderr, "\r\33[K");
}

// What was under way when the load ended often fails for the same reason: that is told once.
// A restore or a copy continues after a Redis key of another type, which concerns no other key.
static void load_failed(struct load *load, uint64_t line, int err, const char *why)
{
    int code = err_exit(err);
    bool is_told = load->stop && code == load->code;

    if (!load->code)
        load->code = code;
    if (!load_options.go_on && !((load->supply || load->source.redis) && err == ERR_KIND))
        load->stop = load->writer.stop = true;
    if (load->complaints < LOAD_NAMED_MAX)
        load->failed[load->complaints] = line;
    if (++load->complaints > LOAD_COMPLAINTS_MAX || is_told)
        return;
    load_report_clear(load);
    if (line)
        complain("%s:%" PRIu64 ": %s", load->source.input.name, line, why);
    else
        complain("%s: %s", load->source.input.name, why);
    if (load->complaints == LOAD_COMPLAINTS_MAX)
        complain("%s: further failures are only counted", load->source.input.name);
}

void load_report_failure(struct load *load, uint64_t line, int err, const char *why)
{
    load->bad_lines++;
    load_failed(load, line, err, why);
}

void load_report_line(struct load *load)
{
    const struct source *source = &load->source;

    load_report_failure(load, source->input.number, source->err ? source->err : ERR_INVALID,
                        source->why);
}

// Appends the bucket and the key, escaped for a terminal or as columns of TSV.
static void key_add(struct buffer *out, struct quorate_key key, char separator, bool is_tsv)
{
    struct buffer name = {0};
    struct quorate_bytes parts[2] = {key.bucket.size ? key.bucket : quorate_text("default")};

    definition_show_key(key, &name);
    parts[1] = quorate_bytes(name.data, name.size);
    for (int i = 0; i < 2; i++) {
        buffer_add(out, &separator, i == 1);
        if (is_tsv)
            record_write_field(parts[i], out);
        else
            text_add_shown(out, slice_of_bytes(parts[i]));
    }
    buffer_done(&name);
}

// A record from Redis has no line, and is named by its key.
static void record_failed(void *data, uint64_t line, struct quorate_key key,
                          const struct quorate_result *result)
{
    struct buffer why = {0};

    if (!line) {
        key_add(&why, key, ' ', false);
        buffer_add_format(&why, ": ");
    }
    buffer_add_format(
        &why, "%s%s", failure_text(result),
        result->err == ERR_KIND
            ? "; delete the key first to change its type, which discards its current value"
            : "");
    buffer_add_u8(&why, 0);
    load_failed(data, line, result->unknown ? ERR_TIMEOUT : result->err, (const char *)why.data);
    buffer_done(&why);
}

// The load cannot tell whether a user removed the member or an earlier load was interrupted.
static void record_omitted(void *data, struct quorate_key key)
{
    struct load *load = data;
    size_t before = load->lacking.count;
    struct buffer name = {0};

    table_set(&load->lacking, collections_hash(key), load);
    if (load->lacking.count == before || before >= LOAD_COMPLAINTS_MAX)
        return;
    key_add(&name, key, ' ', false);
    load_report_clear(load);
    complain("%.*s exists, so its missing members or fields are not added", (int)name.size,
             (const char *)name.data);
    buffer_done(&name);
}

static void record_waits(void *data, const struct quorate_result *result)
{
    struct load *load = data;

    load_report_clear(load);
    complain("%s: the load continues and retries failed writes for %d s; for example: %s",
             load->source.input.name, WRITER_PATIENCE_MS / 1000, failure_text(result));
}

void load_report_intent(struct load *load, const char *verb, struct quorate_key key)
{
    struct buffer line = {0};

    if (load->cli->format == FORMAT_JSON)
        return;
    buffer_add_format(&line, "%s\t", verb);
    key_add(&line, key, '\t', !load->cli->output.terminal);
    buffer_add_u8(&line, '\n');
    output_slice(&load->cli->output, buffer_slice(&line));
    buffer_done(&line);
}

static void record_would_write(void *data, struct quorate_key key, bool replaces)
{
    load_report_intent(data, replaces ? "replace" : "create", key);
}

static uint64_t rate_of(const struct load *load, uint64_t until_us)
{
    uint64_t us = until_us - load->started_us;

    return us > 0 ? writer_handled(&load->writer) * 1000000 / us : 0;
}

void load_report_progress(struct load *load)
{
    uint64_t now = now_us();
    const struct source *source = &load->source;
    uint64_t size = source->total ? source->total : source->input.file_size;
    uint64_t done = source->total ? source->done : lines_offset(&source->input);
    unsigned percent;
    uint64_t left_s;

    if (!load->cli->output.error_terminal || now - load->started_us < LOAD_PROGRESS_US ||
        now - load->shown_us < LOAD_PROGRESS_US)
        return;
    load->shown_us = now;
    if (load->order.client && !source->total) {
        (void)fprintf(stderr, "\r\33[Ksorting %s", count_of(load->records, "record").text);
        return;
    }
    (void)fprintf(stderr, "\r\33[K%s, %" PRIu64 "/s",
                  count_of(writer_handled(&load->writer) + load->source.filtered, "record").text,
                  rate_of(load, now));
    if (size == 0 || done == 0 || done > size || load->is_second_pass)
        return;
    percent = (unsigned)(done * 100 / size);
    left_s = (now - load->started_us) / 1000 * (size - done) / done / 1000;
    (void)fprintf(stderr, "  [%-25.*s] %u %%, %" PRIu64 ":%02" PRIu64 " left", (int)(percent / 4),
                  "#########################", percent, left_s / 60, left_s % 60);
}

struct summary {
    uint64_t failed;
    uint64_t us;
    uint64_t rate;
    uint64_t p50, p99;
};

static void summary_json(struct load *load, const struct summary *summary)
{
    const struct writer_counts *counts = &load->writer.counts;
    struct buffer json = {0};

    json_open(&json, NULL, '{');
    json_number(&json, "written", counts->written);
    json_number(&json, "failed", summary->failed);
    json_number(&json, "elapsed_us", summary->us);
    json_number(&json, "rate", summary->rate);
    json_number(&json, "p50_us", summary->p50);
    json_number(&json, "p99_us", summary->p99);
    json_number(&json, "skipped", counts->skipped);
    json_number(&json, "expired", counts->expired);
    json_number(&json, "unknown", counts->unknown);
    json_number(&json, "kept", counts->kept);
    json_number(&json, "filtered", load->source.filtered);
    if (load->supply)
        json_number(&json, "removed", load->removed);
    if (load->writer.occupied) {
        json_open(&json, "not_restored", '[');
        buffer_add_slice(&json, buffer_slice(&load->named_json));
        json_close(&json, ']');
        json_open(&json, "expire_earlier", '[');
        buffer_add_slice(&json, buffer_slice(&load->earlier_json));
        json_close(&json, ']');
    }
    if (load->source.redis)
        json_number(&json, "unsupported", load->source.unsupported);
    if (load_options.dry_run) {
        json_number(&json, "would_create", counts->would_create);
        json_number(&json, "would_replace", counts->would_replace);
    }
    output_object(&load->cli->output, &json);
}

// What most loads have none of stands behind what all have.
static void summary_text(struct load *load, const struct summary *summary)
{
    const struct writer_counts *counts = &load->writer.counts;
    struct output *output = &load->cli->output;

    output_format(output,
                  "%" PRIu64 " written, %" PRIu64 " failed, %" PRIu64 ".%02u s, %" PRIu64
                  "/s, p50 %" PRIu64 ".%02u ms, p99 %" PRIu64 ".%02u ms",
                  counts->written, summary->failed, summary->us / 1000000,
                  (unsigned)(summary->us % 1000000 / 10000), summary->rate, summary->p50 / 1000,
                  (unsigned)(summary->p50 % 1000 / 10), summary->p99 / 1000,
                  (unsigned)(summary->p99 % 1000 / 10));
    if (counts->skipped)
        output_format(output, ", %" PRIu64 " skipped (there already)", counts->skipped);
    if (counts->kept)
        output_format(output, ", %" PRIu64 " kept (the key has another value)", counts->kept);
    if (load->source.filtered)
        output_format(output, ", %" PRIu64 " filtered (another prefix)", load->source.filtered);
    if (counts->expired)
        output_format(output, ", %" PRIu64 " expired (not written)", counts->expired);
    if (load->source.unsupported)
        output_format(output, ", %" PRIu64 " unsupported (not copied)", load->source.unsupported);
    if (counts->unknown)
        output_format(output, ", %" PRIu64 " unknown (failed, but may take effect)",
                      counts->unknown);
    if (load_options.dry_run)
        output_format(output, "; dry run: would create %" PRIu64 " and replace %" PRIu64,
                      counts->would_create, counts->would_replace);
    if (load->removed)
        output_format(output, "; %s %" PRIu64 " newer members or fields",
                      load_options.dry_run ? "would remove" : "removed", load->removed);
    output_format(output, "\n");
}

void load_report_summary(struct load *load)
{
    const struct writer *writer = &load->writer;
    struct summary summary = {
        .failed = load->bad_lines + writer->counts.failed,
        .us = writer->last_us > load->started_us ? writer->last_us - load->started_us : 0,
        .rate = rate_of(load, writer->last_us),
        .p50 = histogram_quantile(&writer->latency_us, 5000),
        .p99 = histogram_quantile(&writer->latency_us, 9900)};

    if (load->cli->format == FORMAT_JSON)
        summary_json(load, &summary);
    else
        summary_text(load, &summary);
}

// For who comes back to a long load.
static void failures_tell(const struct load *load)
{
    const struct writer_counts *counts = &load->writer.counts;
    const char *name = load->source.input.name;
    struct buffer lines = {0};

    if (load->complaints == 0 || counts->written + counts->skipped == 0 || load_options.dry_run)
        return;
    if (load->source.redis || load->source.export) {
        complain("the load is incomplete: fix the cause and run it again");
        return;
    }
    for (uint64_t i = 0; i < load->complaints && i < LOAD_NAMED_MAX; i++)
        buffer_add_format(&lines, "%s%" PRIu64, i ? ", " : "", load->failed[i]);
    complain("%s: not loaded: line%s %.*s%s%s. Fix the cause and load the file again; records that "
             "are already stored are skipped",
             name, load->complaints > 1 ? "s" : "", (int)lines.size, (const char *)lines.data,
             load->complaints > LOAD_NAMED_MAX ? ", ..." : "",
             !load->stop                            ? ""
             : load->order.client && counts->failed ? ", and other lines"
                                                    : ", and the rest of the file");
    buffer_done(&lines);
}

static void tables_tell(const struct load *load)
{
    if (load->restore.last_line && !load->is_second_pass)
        complain("%s: no items of DynamoDB tables were loaded, because they are loaded last",
                 load->source.input.name);
}

struct occurrence {
    uint64_t value_hash, line;
};

void load_report_key(struct load *load)
{
    const struct record *record = &load->source.record;
    struct quorate_key key = record_key(record);
    struct occurrence one = {hash_64(slice_of_bytes(record_value(record, 0))),
                             load->source.input.number};
    uint64_t seed = load->cli->bucket ? 0 : hash_64(slice_of_bytes(key.bucket));
    struct hash128 hash = hash_128(slice_of_bytes(key.key), seed);

    if (record->kind != GROUP_TEXT)
        hash.high ^= hash_64(slice_of(record->bytes.data + record->field_at, record->field_size));
    load->keys.chunk_size = SORTER_CHUNK / 4;
    if (!load->keys.error)
        (void)sorter_add(&load->keys, (struct sort_key){hash.low, hash.high},
                         slice_of(&one, sizeof one));
}

// An export has each key once, so there a repetition means that the table has the wrong keys, or
// that a file is present twice. Such a copy can make up for the lines of a missing file.
static void repetitions_report(struct load *load)
{
    struct occurrence one, previous = {0};
    struct sort_key key, previous_key = {0};
    uint64_t count = 0, distinct = 0, lines[2] = {0};
    struct source *source = &load->source;

    for (struct slice payload; sorter_take(&load->keys, &key, &payload); previous_key = key) {
        memcpy(&one, payload.data, sizeof one);
        distinct += !sort_key_equal(key, previous_key);
        if (sort_key_equal(key, previous_key) && one.value_hash != previous.value_hash &&
            !count++) {
            lines[0] = previous.line;
            lines[1] = one.line;
        }
        previous = one;
    }
    if (load->keys.error) {
        sorter_explain(&load->keys, source->why, sizeof source->why);
        complain("the input was not checked for repeated keys: %s", source->why);
        source->is_incomplete |= source->export != NULL;
    } else if (count && source->export) {
        source_report_loss(source,
                           "%" PRIu64
                           " items replaced other items with the same key: check that table %s "
                           "has the partition key and sort key of the exported table",
                           count, load_options.table);
    } else if (source->export && !load->bad_lines) {
        export_check_count(source, distinct);
    } else if (count) {
        complain("%s: %s repeat%s a key with another value, such as lines %" PRIu64 " and %" PRIu64,
                 source->input.name, count_of(count, "record").text, count == 1 ? "s" : "",
                 lines[0], lines[1]);
    }
}

// What only the end of the file shows.
static void end_tell(struct load *load)
{
    const char *name = load->source.input.name;
    char why[160];

    if (load->source.marks.users_omitted)
        complain("%s: the dumped cluster had users, which a dump does not include; access control "
                 "is unchanged here (see quorate user and quorate access)",
                 name);
    if (!load->ended)
        return;
    if (marks_show_loss(&load->source.marks, why)) {
        complain("%s: %s; only the records that are present were processed", name, why);
        if (!load_options.partial && !load->code)
            load->code = err_exit(ERR_INVALID);
    } else if (load->records + load->bad_lines == 0) {
        complain(
            "%s: there are no records; a dump that failed at its start can also look like this",
            name);
    } else if (load->source.filtered && load->source.filtered == load->records) {
        complain("%s: no key begins with %s", name, load_options.prefix);
    }
}

void load_report_end(struct load *load)
{
    load_report_clear(load);
    if (load->lacking.count)
        complain("%zu existing sets or hashes lack members or fields. If an interrupted run wrote "
                 "them, delete them and repeat the command; that also deletes any later writes to "
                 "them",
                 load->lacking.count);
    if (load->named)
        complain("restore: saved numbers and deadlines that are not restored: %" PRIu64 ". Check "
                 "each counter before you add its saved total, and add it only once. With --format "
                 "json, \"not_restored\" and \"expire_earlier\" have the whole list",
                 load->named);
    if (load->supply)
        return;
    if (load->source.redis && load->writer.counts.replaced)
        complain("%" PRIu64 " keys or fields already had another value in quorate; --if-absent "
                 "would have kept them",
                 load->writer.counts.replaced);
    if (load->ended && load->keys.count)
        repetitions_report(load);
    tables_tell(load);
    failures_tell(load);
    if (load->source.redis)
        redis_source_report(&load->source);
    else
        end_tell(load);
}

void load_report_begin(struct load *load)
{
    load->writer.would_write = load_options.dry_run ? record_would_write : NULL;
    load->writer.failed = record_failed;
    load->writer.omitted = record_omitted;
    load->writer.waits = record_waits;
    load->writer.data = load;
    load->started_us = now_us();
}
