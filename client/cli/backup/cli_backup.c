// SPDX-License-Identifier: Apache-2.0
// quorate backup: a consumer of the change feed that writes its events to files.
//
// A round reads the feed up to the next mark. A restore point takes one or more rounds. If no
// DynamoDB item changes during a whole round, the backup holds the tables as they were at the
// moment of its mark, so it has no part of a transaction without the rest.
#include "client/cli/backup/cli_backup.h"

#include "client/cli/backup/backup_lines.h"
#include "client/cli/backup/backup_report.h"
#include "client/cli/backup/backup_set.h"
#include "client/cli/backup/backup_users.h"
#include "client/lib/api.h"
#include "client/quorate_access.h"
#include "net/secret.h"
#include "node/data/feed/feed.h"
#include "node/data/item_mark.h"
#include "node/data/topology.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <uv.h>

enum {
    WAIT_MS = 200,
    PATIENCE_MS = 30000, // without progress, unless it follows
    STOP_MS = 5000,      // to finish a restore point after a signal
    FILE_MS = 30000,     // the most work that a killed backup repeats
    IDLE_MS = 60000,     // between the restore points of an idle cluster
    COPIES_MAX = 4,      // of the whole key space in one round
    ROUNDS_MAX = 20      // while transactions are running
};

static struct backup_options {
    bool follow;
    uint32_t interval_ms;
    uint64_t file_size;
} options;

#define AT(field) OPTION_AT(struct backup_options, field)

static const struct option_row rows[] = {
    {"follow", NULL, "Keep running, and add restore points as data changes", option_on, AT(follow)},
    {"interval", "TIME", "With --follow: the time between restore points", option_ms,
     AT(interval_ms), "1s", 100, 86400000},
    {"file-size", "SIZE", "Start a new file after this much uncompressed data", option_size,
     AT(file_size), "256M", 1, 0x1p50},
    {0},
};

const struct option_table backup_table = {.rows = rows, .into = &options};

static volatile sig_atomic_t is_signalled;

struct backup {
    struct cli *cli;
    struct quorate_client *client;
    struct backup_set set;
    struct backup_writer writer;
    // Describes the newest file, except that the cursor, the users and the record count advance.
    struct backup_label label;
    struct buffer lines;
    uint64_t written_ms; // when the newest file was finished; 0: not by this process
    uint64_t started_ms; // of the current file
    uint64_t clock_ms;   // added to now_ms, it is no earlier than the cluster's time
    uint64_t progress_ms;
    uint64_t stop_ms;
    bool is_failing;
    bool is_resyncing;
    // of the current round
    uint64_t mark_ms;
    uint64_t reset_hashes;
    bool tables_changed;
    // since the last restore point
    bool has_transactions;
    uint64_t records, bytes;
};

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

static void on_signal(int number)
{
    is_signalled = 1;
    (void)signal(number, SIG_DFL);
}

// ---- files --------------------------------------------------------------------------------------

static void file_start(struct backup *backup)
{
    if (backup->writer.path)
        return;
    backup_writer_start(&backup->writer, (const char *)backup->set.temporary.data);
    backup->started_ms = now_ms();
}

// from_ms is 0 unless the file is a restore point.
static int file_finish(struct backup *backup, uint64_t from_ms)
{
    struct backup_label *label = &backup->label;
    uint64_t until_ms = backup->clock_ms + now_ms();
    int code;

    file_start(backup);
    label->number++;
    label->parent = label->id;
    secret_random((uint8_t *)&label->id, sizeof label->id);
    label->id |= 1;
    label->from_ms = from_ms;
    label->until_ms = until_ms > label->until_ms ? until_ms : label->until_ms + 1;
    code = backup_writer_finish(
        &backup->writer, label,
        backup_set_path(&backup->set, (struct backup_name){label->number, !label->parent}));
    backup->bytes += label->size;
    backup->written_ms = now_ms();
    label->records = 0;
    return code;
}

// ---- pages --------------------------------------------------------------------------------------

static void event_note(struct backup *backup, const struct quorate_event *event)
{
    struct slice bucket = slice_of_bytes(event->item.key.bucket);

    backup->tables_changed |= bucket_is_table(bucket) || event->kind == QUORATE_EVENT_RESET;
    backup->has_transactions |= slice_is(bucket, TRANSACT_BUCKET);
    if (event->kind == QUORATE_EVENT_MARK)
        backup->mark_ms = event->time_ms;
    if (event->kind != QUORATE_EVENT_RESET || strcmp(event->reason, "snapshot") == 0)
        return;
    backup->reset_hashes += event->last - event->first + 1;
    if (!backup->is_resyncing)
        complain("backup: the change log cannot continue for some shards (%s), so they are copied "
                 "in full",
                 event->reason);
    backup->is_resyncing = true;
}

// A page is saved entirely or not at all.
static int page_save(struct backup *backup, const struct quorate_changes *page)
{
    uint64_t records = 0;
    int err = 0;

    buffer_reset(&backup->lines, 8 << 20);
    for (size_t i = 0; !err && i < page->event_count; i++)
        err = backup_lines_write(backup->client, &page->events[i], &backup->lines, &records);
    if (err)
        return err;
    for (size_t i = 0; i < page->event_count; i++)
        event_note(backup, &page->events[i]);
    if (backup->lines.size) {
        file_start(backup);
        backup_writer_add(&backup->writer, buffer_slice(&backup->lines));
    }
    backup->label.cursor.size = 0;
    buffer_add(&backup->label.cursor, page->cursor.data, page->cursor.size);
    backup->label.records += records;
    backup->records += records;
    if (page->event_count) {
        backup->progress_ms = now_ms();
        backup->is_failing = false;
    }
    return 0;
}

static bool may_pass(int err)
{
    return err_exit(err) == err_exit(ERR_UNAVAILABLE) || err == ERR_TIMEOUT || err == ERR_CONNECT ||
           err == ERR_CLOSED || err == ERR_STALE || err == ERR_DAMAGED || err == ERR_GAP;
}

// Returns 0 if the request is to be repeated, or else an exit code.
static int failure_handle(struct backup *backup, int err, const char *message)
{
    bool is_late = now_ms() - backup->progress_ms > PATIENCE_MS;

    if (!may_pass(err) || (is_late && !options.follow)) {
        complain("backup: %s", message);
        return err_exit(err);
    }
    if (!backup->is_failing)
        complain("backup: %s; retrying", message);
    backup->is_failing = true;
    cli_pause(WAIT_MS);
    return 0;
}

static int page_read(struct backup *backup)
{
    const struct buffer *cursor = &backup->label.cursor;
    struct quorate_changes_options wanted = {.all_buckets = true,
                                             .cursor = quorate_bytes(cursor->data, cursor->size),
                                             .snapshot = true,
                                             .resync = true,
                                             .wait_ms = WAIT_MS,
                                             .mark_ms = 1};
    uint64_t asked_ms = now_ms();
    struct quorate_result *result;
    int err = quorate_changes(backup->client, &wanted, &result);
    int code = 0;

    if (!err)
        backup->clock_ms = result->changes->time_ms + 2 - asked_ms; // both clocks round down
    if (err)
        code = failure_handle(backup, err, result->message);
    else if ((err = page_save(backup, result->changes)))
        code = failure_handle(backup, err, "cannot read the outcome of a DynamoDB transaction");
    else if (now_ms() - backup->progress_ms > PATIENCE_MS)
        code = failure_handle(backup, ERR_UNAVAILABLE,
                              "too few replicas answer for a restore point (see quorate cluster "
                              "status)");
    quorate_result_free(result);
    return code;
}

// ---- restore points -----------------------------------------------------------------------------

// After a signal, a restore point that is nearly complete is still finished.
static int signal_handle(struct backup *backup)
{
    if (is_signalled && !backup->stop_ms)
        backup->stop_ms = now_ms() + STOP_MS;
    if (!backup->stop_ms || now_ms() < backup->stop_ms)
        return 0;
    complain("backup: interrupted");
    return err_exit(ERR_IO);
}

// Otherwise it would copy the shards again and again, until the disk is full.
static int resyncs_check(const struct backup *backup)
{
    if (backup->reset_hashes <= (uint64_t)COPIES_MAX * (FEED_HASH_MAX + 1))
        return 0;
    complain("backup: the change log loses writes faster than the shards can be copied; increase "
             "feed-max on the nodes");
    return err_exit(ERR_GAP);
}

static int round_run(struct backup *backup)
{
    const struct backup_writer *writer = &backup->writer;
    int code = 0;

    backup->mark_ms = backup->reset_hashes = 0;
    backup->tables_changed = false;
    while (!code && !backup->mark_ms) {
        if (writer->path && (writer->error || writer->bytes >= options.file_size ||
                             now_ms() - backup->started_ms >= FILE_MS))
            code = file_finish(backup, 0);
        if (!code)
            code = signal_handle(backup);
        if (!code)
            code = resyncs_check(backup);
        if (!code)
            code = page_read(backup);
        if (backup->cli->output.error_terminal && !backup->mark_ms && backup->records)
            (void)fprintf(stderr, "\r\33[K%" PRIu64 " records\r", backup->records);
    }
    return code;
}

static int users_update(struct backup *backup, bool *out_changed)
{
    int code = 0;

    for (int err = ERR_AGAIN; err && !code;) {
        struct quorate_result *result;

        err = backup_users_fetch(backup->client, &backup->label.users, out_changed, &result);
        if (err)
            code = failure_handle(backup, err, result->message);
        if (err && !code)
            code = signal_handle(backup);
        quorate_result_free(result);
    }
    return code;
}

// The first mark after an unfinished file may have been requested by an earlier process.
static int point_make(struct backup *backup)
{
    struct backup_label point;
    bool users_changed = false;
    int code = backup->label.from_ms ? 0 : round_run(backup);

    for (int rounds = 1; !code; rounds++) {
        code = round_run(backup);
        if (!backup->tables_changed || rounds == (backup->has_transactions ? ROUNDS_MAX : 2))
            break;
        if (rounds > 1 && is_signalled)
            break;
    }
    if (!code)
        code = users_update(backup, &users_changed);
    if (code)
        return code;
    if (!backup->writer.path && !backup->records && !users_changed && backup->written_ms &&
        now_ms() - backup->written_ms < IDLE_MS && backup->label.from_ms &&
        backup->label.is_atomic == !backup->tables_changed)
        return 0;
    backup->label.is_atomic = !backup->tables_changed;
    code = file_finish(backup, backup->mark_ms);
    point = backup->label;
    point.records = backup->records;
    point.size = backup->bytes;
    if (backup->cli->output.error_terminal)
        (void)fprintf(stderr, "\33[K");
    if (!code)
        backup_report_point(backup->cli, &point);
    backup->records = backup->bytes = 0;
    backup->has_transactions = backup->is_resyncing = false;
    return code;
}

static int points_make(struct backup *backup)
{
    int code = 0;

    (void)signal(SIGINT, on_signal);
    (void)signal(SIGTERM, on_signal);
    for (bool is_last = false; !code && !is_last;) {
        uint64_t due_ms = now_ms() + options.interval_ms;

        is_last = !options.follow || is_signalled;
        backup->progress_ms = now_ms();
        code = point_make(backup);
        while (!code && !is_last && !is_signalled && now_ms() < due_ms)
            cli_pause(50);
    }
    if (code && backup->writer.path)
        (void)file_finish(backup, 0);
    if (code)
        complain(
            "backup: stopped before the next restore point; run the command again to continue");
    return code;
}

// ---- starting -----------------------------------------------------------------------------------

static int directory_open(struct backup *backup, const char *directory)
{
    struct backup_set *set = &backup->set;
    int error = mkdir(directory, S_IRWXU) ? errno : backup_sync_parent(directory);
    const char *wrong;
    size_t base;
    int code;

    if (error && error != EEXIST) {
        complain("cannot create %s: %s", directory, strerror(error));
        return err_exit(ERR_INVALID);
    }
    code = backup_set_open(set, directory, "backup");
    if (code || set->count == 0)
        return code;
    wrong = backup_set_label(set, set->count - 1, &backup->label);
    if (wrong)
        complain("%s: %s", backup_set_path(set, set->names[set->count - 1]), wrong);
    code = wrong ? err_exit(ERR_DAMAGED) : backup_set_base(set, set->count - 1, &base);
    if (code)
        complain("backup: cannot continue this backup; get the file from a copy, or use a new "
                 "directory");
    backup->label.records = 0;
    return code;
}

// Also checks the permission to read the users, before a long snapshot.
static int cluster_check(struct backup *backup)
{
    struct backup_label *label = &backup->label;
    struct quorate_result *result;
    const struct topology *topology;
    int code = quorate_topology(backup->client, &result) ? complain_result(result) : 0;

    quorate_result_free(result);
    topology = client_topology(backup->client);
    if (!code && !topology) {
        complain("backup: %s", err_text(ERR_NO_CLUSTER));
        code = err_exit(ERR_NO_CLUSTER);
    }
    if (code)
        return code;
    if (label->number && label->cluster != topology->cluster) {
        complain("backup: %s contains a backup of cluster %016" PRIx64 ", but this is cluster "
                 "%016" PRIx64 "; use a new directory",
                 backup->set.directory, label->cluster, topology->cluster);
        return err_exit(ERR_PRECONDITION);
    }
    label->cluster = topology->cluster;
    label->seed = topology->seed;
    code = quorate_access_show(backup->client, &result) ? complain_result(result) : 0;
    quorate_result_free(result);
    return code;
}

int command_backup(struct cli *cli)
{
    struct backup backup = {.cli = cli, .client = cli_open(cli)};
    int code = directory_open(&backup, cli->arguments[0]);

    if (!code)
        code = cluster_check(&backup);
    if (!code)
        code = points_make(&backup);
    backup_writer_done(&backup.writer);
    backup_label_done(&backup.label);
    backup_set_close(&backup.set);
    buffer_done(&backup.lines);
    quorate_close(backup.client);
    return code;
}
