// SPDX-License-Identifier: Apache-2.0
// load: the records of a file, many under way at once.
//
// A cluster that is written to faster than its disks take it refuses. That is no failure of a
// record: no more are taken until those refused have been tried again.
#include "client/cli/transfer/cli_load.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_session.h"
#include "client/cli/transfer/cli_definition.h"
#include "client/cli/transfer/cli_import.h"
#include "client/cli/transfer/cli_load_report.h"
#include "client/cli/transfer/cli_merge.h"
#include "client/cli/transfer/cli_redis.h"

#include <stdlib.h>

enum {
    LOAD_WINDOW = 64,
    LOAD_WINDOW_NEW = 1024, // for keys that are written in order and without a read
    LOAD_BYTES = 8 << 20    // of records under way; one may be larger
};

static bool window_is_full(const struct load *load)
{
    const struct writer *writer = &load->writer;
    uint32_t window = load_options.window ? load_options.window
                      : writer->is_new    ? LOAD_WINDOW_NEW
                                          : LOAD_WINDOW;

    return writer->count >= window || writer->bytes >= LOAD_BYTES || writer->crowded;
}

static void writer_finish(struct load *load)
{
    while (load->writer.count > 0) {
        (void)uv_run(&load->loop, UV_RUN_ONCE);
        load_report_progress(load);
    }
}

static bool is_wanted(const struct load *load)
{
    struct quorate_bytes key = record_key(&load->source.record).key;

    return source_has_prefix(slice_of(key.data, key.size));
}

static bool is_of_shards(const struct load *load)
{
    return load->supply && load->supply->is_of_shards;
}

// The node that removes a deleted table reads the description from a strict quorum.
static void description_write(struct load *load, uint64_t id)
{
    struct writer *writer = &load->writer;
    struct quorate_put_options options = writer->put;
    uint64_t before = writer->counts.written;

    writer->put.strict = true;
    writer->put.w = QUORATE_LEVEL_QUORUM;
    writer_add(writer, &load->source.record, load->source.input.number);
    writer_finish(load);
    writer->put = options;
    if (writer->counts.written > before && !is_of_shards(load))
        table_set(&load->restore.restored, id, load);
}

static void description_report(const struct load *load, const char *what)
{
    struct buffer name = {0};

    text_add_shown(&name, restore_name_of(&load->source.record));
    complain("table %.*s %s", (int)name.size, (const char *)name.data, what);
    buffer_done(&name);
}

static void description_load(struct load *load)
{
    const struct record *record = &load->source.record;
    struct quorate_bytes saved = record_value(record, record->count - 1), live = {0};
    uint64_t id = restore_id_of(saved);
    uint64_t items_id =
        load->supply && load->supply->renamed_table ? load->supply->renamed_table : id;
    struct quorate_result *result;

    writer_finish(load);
    if (definition_fetch(load->reader, restore_name_of(record), &result) == 0 && result->found)
        live = result->values[result->value_count - 1].value;
    if (result->err) {
        load_report_failure(load, load->source.input.number, result->err, failure_text(result));
    } else if (live.size && restore_id_of(live) == id) {
        *(bytes_equal(live, saved) ? &load->writer.counts.skipped : &load->writer.counts.kept) += 1;
        if (!bytes_equal(live, saved))
            description_report(load,
                               "keeps its current definition, which applies to the saved items");
        restore_convert(&load->restore, items_id, live);
        restore_note_live(&load->restore, id, result->values[result->value_count - 1].stamp_ms);
    } else {
        if (live.size)
            description_report(
                load,
                load->writer.if_absent
                    ? "has been created again, and does not show the saved items"
                    : "has been created again; the saved table replaces it and all its items");
        description_write(load, id);
        if (items_id != id || restore_has_job(saved))
            restore_convert(&load->restore, items_id, saved);
    }
    quorate_result_free(result);
}

// An index entry follows its item, because the cluster removes entries that have none.
static void table_record_send(void *data, const struct record *record)
{
    struct load *load = data;

    if (is_of_shards(load) && record->bytes.data[1] == 'i')
        return;
    load->writer.forces = restore_overwrites(&load->restore, record);
    load->writer.refreshes_before_ms = restore_described_ms(&load->restore, record);
    writer_add(&load->writer, record, load->line);
    load->writer.follows = true;
}

// The saved index entries of a converted table are dropped.
static void table_record_load(struct load *load, const struct record *record)
{
    struct definition *definition =
        table_find(&load->restore.definitions, restore_table_of(record));

    if (!definition) {
        table_record_send(load, record);
    } else if (record->bytes.data[1] == 't') {
        bool was_new = load->writer.is_new;

        load->writer.is_new = false; // an empty table can still have index entries
        if (!definition_convert(definition, record, table_record_send, load))
            load_report_failure(load, load->line, ERR_INVALID, "a DynamoDB item is malformed");
        load->writer.is_new = was_new;
    }
    load->writer.forces = load->writer.follows = false;
    load->writer.refreshes_before_ms = 0;
}

// The surplus goes last, so that the collection is never empty in between.
static void collection_end(struct load *load)
{
    struct collections *all = &load->collections;
    int err = 0;

    if (!all->surplus.count)
        return;
    writer_finish(load);
    if (load_options.dry_run)
        load_report_intent(load, "trim", all->key);
    else if (!load->stop)
        err = collections_trim(all, load->reader);
    if (err)
        load_report_failure(load, 0, err, all->why);
    else if (!load->stop)
        load->removed += all->surplus.count;
}

// Only a restore replaces whole collections, because only there do their records come together.
static void member_load(struct load *load, struct record *record)
{
    struct collections *all = &load->collections;
    struct quorate_key key = record_key(record);
    uint64_t expires_ms = record->values[0].expires_ms;
    struct collection_before *before;
    int err = 0;

    if (load->writer.bucket)
        key.bucket = quorate_text(load->writer.bucket);
    if (load->writer.if_absent) {
        err = collections_before(all, load->reader, key, record->kind, &before);
        if (!err && before->exists && is_of_shards(load))
            merge_entry(load, record, before);
        else if (!err)
            load->writer.compares = before->exists;
    } else if (load->supply && (!expires_ms || expires_ms > cli_wall_ms())) {
        if (!collections_is_current(all, record))
            collection_end(load);
        err = collections_keep(all, load->reader, record);
    }
    if (err)
        load_report_failure(load, load->line, err, all->why);
    else
        writer_add(&load->writer, record, load->line);
    load->writer.compares = false;
}

// The descriptions of tables have been written by now.
static void record_send(struct load *load, uint64_t line)
{
    struct record *record = &load->source.record;

    load->line = line;
    if (!load->writer.bucket && restore_is_of_table(record))
        table_record_load(load, record);
    else if (record->kind != GROUP_TEXT && !load->writer.is_new)
        member_load(load, record);
    else
        writer_add(&load->writer, record, line);
}

static void sorter_failed(struct load *load)
{
    sorter_explain(&load->order.sorter, load->source.why, sizeof load->source.why);
    load_report_failure(load, 0, ERR_IO, load->source.why);
    load->stop = true;
}

static void record_write(struct load *load)
{
    const struct record *record = &load->source.record;
    bool restores = !load->writer.bucket;

    if (!load->supply && !load->source.redis)
        load_report_key(load);
    if (restores && restore_is_description(record)) {
        description_load(load);
    } else if (load->order.client) {
        if (!order_add(&load->order, record, load->source.input.number))
            sorter_failed(load);
    } else if (!restores || load->supply || !restore_is_of_table(record)) {
        record_send(load, load->source.input.number);
    } else if (!restore_defer(&load->restore, &load->source)) {
        load_report_line(load);
        load->stop = true;
    }
}

static void deferred_load(struct load *load)
{
    const struct record *record = &load->source.record;

    if (restore_is_of_table(record) && is_wanted(load))
        record_send(load, load->source.input.number);
}

// A record without a bucket goes to `default`, which a shell's prompt may contradict.
static bool contradicts_prompt(const struct source *source)
{
    return session_has_bucket(source->cli) && !source->cli->bucket && !load_options.table &&
           !source->record.bucket_size && !source->record.has_rules &&
           source_has_prefix(slice_of_bytes(record_key(&source->record).key));
}

static void contradiction_explain(struct source *source)
{
    struct buffer name = {0};

    text_add_quoted(&name, source->cli->session->settings.bucket);
    (void)snprintf(source->why, sizeof source->why,
                   "the record names no bucket, and load does not use the shell's: give -b %.*s or "
                   "-b default, either of which moves every record of the file into that bucket",
                   (int)name.size, (const char *)name.data);
    buffer_done(&name);
}

static void record_load(struct load *load)
{
    const struct record *record = &load->source.record;
    struct quorate_bytes bucket = record_key(record).bucket;

    if (record->has_rules && load_options.prefix)
        return; // this load is about some keys
    load->records++;
    if (!is_wanted(load)) {
        load->source.filtered++;
        return;
    }
    if (!load->supply && contradicts_prompt(&load->source)) {
        contradiction_explain(&load->source);
        load_report_line(load);
        return;
    }
    if (record->has_rules && load->writer.bucket && rules_are_for_all(bucket))
        return; // this load is about one bucket
    rules_meet(&load->rules, bucket);
    if (record->has_rules)
        rules_keep(&load->rules, bucket, &record->rules);
    else
        record_write(load);
}

// Returns whether it has read the input to its end. Only the first pass reports bad lines.
static bool pass_run(struct load *load)
{
    enum source_step step = SOURCE_RECORD;

    while (!load->stop && step != SOURCE_ENDED && step != SOURCE_WRONG) {
        if (!window_is_full(load)) {
            step = load->supply ? load->supply->take(load->supply->data, &load->source)
                                : source_take(&load->source, load->writer.count == 0);
            if (step == SOURCE_RECORD && load->is_second_pass)
                deferred_load(load);
            else if (step == SOURCE_RECORD)
                record_load(load);
            else if ((step == SOURCE_BAD && !load->is_second_pass) || step == SOURCE_WRONG)
                load_report_line(load);
        }
        if (step == SOURCE_LATER || window_is_full(load))
            (void)uv_run(&load->loop, UV_RUN_ONCE);
        load_report_progress(load);
        if (load->is_second_pass && load->source.input.number >= load->restore.last_line)
            break;
    }
    writer_finish(load);
    return step == SOURCE_ENDED;
}

// If a bad line has ended the first pass, the deferred records before that line are still loaded.
static void second_pass_run(struct load *load)
{
    const struct marks marks = load->source.marks;
    bool was_stopped = load->stop;

    load->is_second_pass = restore_rewind(&load->restore, &load->source);
    load->stop = load->writer.stop = false;
    if (load->is_second_pass)
        (void)pass_run(load);
    else
        load_report_line(load);
    load->stop |= was_stopped;
    load->source.marks = marks;
}

// Here too, the records before a bad line are loaded.
static void sorted_pass_run(struct load *load)
{
    struct source *source = &load->source;
    bool was_stopped = load->stop;
    uint64_t line;

    load->stop = load->writer.stop = false;
    source->total = load->order.sorter.count;
    while (!load->stop && order_take(&load->order, &source->record, &line, &load->writer.is_new)) {
        load->writer.is_new &= !load->writer.if_absent;
        record_send(load, line);
        source->done++;
        while (window_is_full(load) && load->writer.count > 0) {
            (void)uv_run(&load->loop, UV_RUN_ONCE);
            load_report_progress(load);
        }
    }
    if (load->order.sorter.error)
        sorter_failed(load);
    writer_finish(load);
    load->stop |= was_stopped;
}

static void load_run(struct load *load)
{
    bool goes_on;

    load->ended = pass_run(load);
    if (load->ended)
        collection_end(load);
    goes_on = load_options.go_on || !load->writer.counts.failed;
    if (goes_on && load->order.client && !load->order.sorter.error)
        sorted_pass_run(load);
    else if (goes_on && load->restore.last_line)
        second_pass_run(load);
    writer_settle(&load->writer);
    writer_finish(load);
    load_report_end(load);
    if (load->source.is_incomplete && !load_options.partial && !load->code)
        load->code = err_exit(ERR_INVALID);
}

// Reads ahead of the first write; what a pipe sends later fails at its line. Returns 0, or the exit
// code for what it has reported. A file with two readings still gets a summary, as a failed load.
static int input_check(struct load *load)
{
    const struct cli *cli = load->cli;
    struct buffer first_bad = {0};
    struct source ahead;
    enum source_step step;
    char why[160];
    int code = err_exit(ERR_INVALID);

    source_preview(&load->source, &ahead);
    do {
        step = source_take(&ahead, true);
        if (step == SOURCE_BAD && !first_bad.size)
            buffer_add_format(&first_bad, "%llu: %s", (unsigned long long)ahead.input.number,
                              ahead.why);
    } while (step == SOURCE_BAD || (step == SOURCE_RECORD && !contradicts_prompt(&ahead)));
    if (step == SOURCE_RECORD) {
        contradiction_explain(&ahead);
        complain("%s:%llu: %s; nothing was written", ahead.input.name,
                 (unsigned long long)ahead.input.number, ahead.why);
    } else if (step == SOURCE_ENDED && ahead.input.file_size && !load_options.partial &&
               !load_options.go_on && marks_show_loss(&ahead.marks, why)) {
        complain("%s: %s; nothing was written; use --partial to load the records that are present",
                 ahead.input.name, why);
    } else {
        code = 0;
    }
    if (step == SOURCE_WRONG) {
        if (first_bad.size) // which may be the cause
            complain("%s:%.*s", ahead.input.name, (int)first_bad.size,
                     (const char *)first_bad.data);
        load_report_failure(load,
                            ahead.may_have_title || !ahead.title_traits ? ahead.input.number : 0,
                            ahead.err ? ahead.err : ERR_INVALID, ahead.why);
        load->stop = true;
    } else if (!code && session_has_bucket(cli) && !cli->bucket) {
        session_note_buckets(cli, "load", "the buckets that the records name");
    }
    buffer_done(&first_bad);
    source_close(&ahead);
    return code;
}

static void writer_prepare(struct load *load)
{
    struct cli *cli = load->cli;
    struct writer *writer = &load->writer;

    writer->client = cli_attach(cli, &load->loop);
    writer->bucket = cli->bucket;
    writer->get = cli->get;
    writer->get.strict = cli->put.strict;
    writer->get.r = cli->put.w; // who writes to one replica can do with what one has
    writer->put = cli->put;
    writer->sends_ttl = load->source.redis != NULL;
    writer->blind = cli->set & CLI_SET_BLIND;
    if (writer->blind && !writer->get.r) // the bucket's R could miss an earlier line
        writer->get.r = QUORATE_LEVEL_QUORUM;
    writer->if_absent = cli->set & CLI_IF_ABSENT;
    if (writer->if_absent) { // a stale replica or a fallback node would call a key absent
        writer->get.r = QUORATE_LEVEL_QUORUM;
        writer->get.strict = true;
    }
    if (load_options.table) { // PutItem replaces the item, so repeating it is harmless
        writer->import = import_new(writer->client, &load->loop);
        writer->blind = true;
        writer->put.blind = QUORATE_BLIND_OVERWRITE;
    }
    if (load->supply) {
        writer->is_new = load->supply->is_new && !load_options.dry_run;
        writer->keeps_expiry = true;
    }
    if (is_of_shards(load) && writer->if_absent) {
        writer->occupied = merge_check_number;
        load->collections.reads_deadlines = true;
    }
    load_report_begin(load);
    writer_init(writer, &load->loop);
}

// If the table does not exist, the first write reports that.
static void export_prepare(struct load *load)
{
    struct quorate_result *result;

    if (definition_fetch(load->reader, slice_of_text(load_options.table), &result))
        load_report_failure(load, 0, result->err, failure_text(result));
    else if (result->found)
        load->source.definition = definition_new(result->values[result->value_count - 1].value);
    quorate_result_free(result);
}

static int load_all(struct load *load)
{
    struct cli *cli = load->cli;
    int code;

    check(uv_loop_init(&load->loop) == 0);
    writer_prepare(load);
    load->reader = cli_open(cli);
    if (load_options.table)
        export_prepare(load);
    load_run(load);
    quorate_close(load->reader);
    import_free(load->writer.import);
    quorate_close(load->writer.client);
    writer_done(&load->writer);
    (void)uv_run(&load->loop, UV_RUN_DEFAULT);
    check(uv_loop_close(&load->loop) == 0);
    load_report_summary(load);
    if (load_options.dry_run && load->rules.count && !load->rules.sets_none)
        complain("dry run: the file's bucket properties would be set where a bucket has none");
    load->rules.is_dry_run = load_options.dry_run;
    code = load->stop ? 0 : rules_apply(&load->rules, cli);
    return load->code ? load->code : code;
}

static void load_free(struct load *load)
{
    rules_done(&load->rules);
    restore_done(&load->restore);
    collections_done(&load->collections);
    table_done(&load->lacking);
    buffer_done(&load->named_json);
    buffer_done(&load->earlier_json);
    sorter_done(&load->keys);
    order_done(&load->order);
    source_close(&load->source);
    free(load);
}

int command_load(struct cli *cli)
{
    struct load *load = memory_new(sizeof *load);
    int code;

    load->cli = cli;
    code = err_exit(source_open(&load->source, cli));
    if (!code && load->source.redis && session_has_bucket(cli))
        session_note_buckets(cli, "load", "the buckets that the records name");
    if (!code && !load->source.redis && !load_options.table)
        code = input_check(load);
    if (!code && !load->stop && !load_options.dry_run && !load_options.table)
        order_begin(&load->order, cli, &load->source.input);
    if (!code)
        code = load_all(load);
    load_free(load);
    return code;
}

int load_supplied(struct cli *cli, const struct load_supply *supply)
{
    struct load *load = memory_new(sizeof *load);
    const struct writer_counts *counts = &load->writer.counts;
    int code;

    load->cli = cli;
    load->supply = supply;
    load->rules.sets_none = supply->keeps_properties;
    load->rules.reports_ttl = true;
    load->source.cli = cli;
    load->source.input.name = supply->name;
    code = load_all(load);
    supply->outcome->has_kept = counts->kept || load->named;
    supply->outcome->changes = counts->written + counts->would_create + counts->would_replace +
                               load->removed + load->rules.applied;
    load_free(load);
    return code;
}
