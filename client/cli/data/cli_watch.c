// SPDX-License-Identifier: Apache-2.0
// watch: the change feed of a bucket as JSON lines. The cursor file is replaced only after the
// events of its page have been written and synced, so a crash repeats events and never skips one.
#include "base/file.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_feed_wait.h"
#include "client/quorate_changes.h"
#include "node/data/feed/feed_text.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

enum { WAIT_MS = 5000, RETRY_MS = 250, CURSOR_TEXT_MAX = 32 << 20 };

static struct watch_options {
    struct quorate_changes_options feed;
    const char *bucket;
    const char *cursor_file; // NULL: not given
    bool once;
    bool emits_cursors;
} options;

static int read_part(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct quorate_changes_options *feed = &((struct watch_options *)into)->feed;

    (void)row;
    if (feed_part_read(text, &feed->part, &feed->parts))
        return option_refuse(why, "give I/N with I from 0 to N-1, such as 0/4");
    return 0;
}

#define AT(field) OPTION_AT(struct watch_options, field)
static const struct option_row rows[] = {
    {"bucket", "NAME", "Bucket to watch (default)", option_text, AT(bucket), .letter = 'b',
     .repeat = OPTION_ONCE},
    {"cursor", "FILE", "Continue from FILE if it exists, and keep it up to date", option_text,
     AT(cursor_file), .repeat = OPTION_ONCE},
    {"from", "now|snapshot", "Where a new feed starts; snapshot sends the existing keys first",
     option_word, AT(feed.snapshot), "now", .words = feed_start_names, .repeat = OPTION_LAST},
    {"resync", NULL, "After a gap, send the affected keys again instead of failing", option_on,
     AT(feed.resync)},
    {"part", "I/N", "Divide the keys among N consumers, and be number I (from 0)",
     .read = read_part, .repeat = OPTION_ONCE},
    {"marks", "TIME", "Print a mark at this interval", option_time, AT(feed.mark_ms), NULL, 1,
     FEED_MARK_MS_MAX, .repeat = OPTION_LAST},
    {"once", NULL, "Exit after catching up with the present", option_on, AT(once)},
    {"emit-cursors", NULL, "Print cursors as events, and do not write the cursor file", option_on,
     AT(emits_cursors)},
    {0}};
const struct option_table watch_table = {.rows = rows, .into = &options};

// ---- the cursor file ----------------------------------------------------------------------------

// Returns an exit code. A missing file leaves the cursor empty; an empty file is an error, because
// starting a new feed in its place could skip changes.
static int cursor_load(const char *path, struct buffer *cursor)
{
    struct buffer text = {0}, why = {0};
    int err = text_file_read(path, CURSOR_TEXT_MAX, &text, &why);

    if (err == ERR_IO && errno == ENOENT) {
        err = 0;
    } else if (err) {
        complain("watch: cannot read the cursor file %s: %.*s", path, (int)why.size,
                 (const char *)why.data);
    } else if (text_read_base64(text_trim(buffer_slice(&text)), cursor) || !cursor->size) {
        complain("watch: %s contains no cursor; to start a new feed, name a file that does not "
                 "exist",
                 path);
        err = ERR_INVALID;
    }
    buffer_done(&text);
    buffer_done(&why);
    return err_exit(err);
}

// Returns an exit code.
static int cursor_save(const char *path, struct slice cursor)
{
    struct buffer text = {0};
    int error;

    text_add_base64url(&text, cursor);
    buffer_add_u8(&text, '\n');
    error = file_replace(path, buffer_slice(&text), 0600);
    buffer_done(&text);
    if (error)
        complain("watch: cannot write the cursor file %s: %s", path, strerror(error));
    return error ? err_exit(ERR_IO) : 0;
}

// ---- events -------------------------------------------------------------------------------------

static struct slice slice_from(struct quorate_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

static struct version *versions_from(const struct quorate_value *values, size_t count,
                                     struct arena *arena)
{
    struct version *versions = arena_alloc(arena, (count + 1) * sizeof *versions);

    for (size_t i = 0; i < count; i++)
        versions[i] = (struct version){.dot = {values[i].dot.actor, values[i].dot.counter},
                                       .stamp = values[i].stamp,
                                       .expires_ms = values[i].expires_ms,
                                       .value = slice_from(values[i].value)};
    return versions;
}

static struct feed_event event_of(const struct quorate_event *from, struct arena *arena)
{
    const struct quorate_item *item = &from->item;
    struct feed_event event = {.kind = (enum feed_event_kind)from->kind,
                               .bucket = slice_from(item->key.bucket),
                               .key = slice_from(item->key.key),
                               .type = (enum feed_type)from->type,
                               .field = slice_from(from->field),
                               .hash = from->hash,
                               .version_count = (uint32_t)item->value_count,
                               .later_count = (uint32_t)from->later_count,
                               .token = slice_from(item->context),
                               .first = from->first,
                               .last = from->last,
                               .time_ms = from->time_ms};

    event.versions = versions_from(item->values, item->value_count, arena);
    event.later = versions_from(from->later, from->later_count, arena);
    for (int i = 0; from->reason && feed_reason_names[i]; i++) {
        if (strcmp(from->reason, feed_reason_names[i]) == 0)
            event.reason = (enum feed_reason)i;
    }
    return event;
}

// Writes the page to standard output. False if the events may not have reached the reader.
static bool page_print(struct output *output, const struct quorate_changes *page, bool with_marks)
{
    struct pollfd reader = {.fd = STDOUT_FILENO};
    struct arena arena = {0};

    for (size_t i = 0; i < page->event_count; i++) {
        struct feed_event event = event_of(&page->events[i], &arena);

        if (event.kind == FEED_MARK && !with_marks)
            continue;
        feed_event_json(&event, &output->buffer);
        buffer_add_u8(&output->buffer, '\n');
    }
    arena_done(&arena);
    if (options.emits_cursors) {
        feed_cursor_json(slice_from(page->cursor), &output->buffer);
        buffer_add_u8(&output->buffer, '\n');
    }
    output_write(output);
    if (!output->err && poll(&reader, 1, 0) > 0 && reader.revents & POLLERR)
        output->err = EPIPE;
    return output_good(output);
}

// ---- the command --------------------------------------------------------------------------------

struct watch {
    struct output *output;
    struct buffer cursor;
    uint64_t began_ms; // the cluster's time at the first page; 0: no page has arrived
    bool is_over;
};

// Returns an exit code.
static int page_take(struct watch *watch, const struct quorate_changes *page)
{
    const struct quorate_event *last =
        page->event_count ? &page->events[page->event_count - 1] : NULL;
    struct slice cursor = slice_from(page->cursor);

    if (!watch->began_ms)
        watch->began_ms = page->time_ms;
    if (!page_print(watch->output, page, options.feed.mark_ms))
        return 0;
    watch->is_over = options.once && last && last->kind == QUORATE_EVENT_MARK &&
                     last->time_ms >= watch->began_ms;
    if (slice_equal(cursor, buffer_slice(&watch->cursor)))
        return 0;
    watch->cursor.size = 0;
    buffer_add_slice(&watch->cursor, cursor);
    if (!options.cursor_file || options.emits_cursors)
        return 0;
    if (last && fsync(STDOUT_FILENO) && errno != EINVAL) { // EINVAL: a pipe or a terminal
        watch->output->err = errno;
        return 0;
    }
    return cursor_save(options.cursor_file, cursor);
}

static int failure_report(const struct quorate_result *result)
{
    if (result->err != QUORATE_GAP)
        return complain_result(result);
    complain("watch: GAP %s; use --resync", result->message);
    return err_exit(ERR_GAP);
}

int command_watch(struct cli *cli)
{
    struct quorate_changes_options feed = options.feed;
    struct watch watch = {.output = &cli->output};
    struct quorate_client *client = cli_open(cli);
    int code = options.cursor_file ? cursor_load(options.cursor_file, &watch.cursor) : 0;
    struct feed_wait wait = {0};
    bool is_failing = false;

    feed.bucket = quorate_text(options.bucket ? options.bucket : cli->bucket);
    feed.prefix = quorate_text(cli->argument_count ? cli->arguments[0] : "");
    feed.mark_ms = options.once ? 1 : feed.mark_ms;
    while (!code && !watch.is_over && output_good(&cli->output)) {
        struct quorate_result *result;
        bool has_more_time;
        int err;

        feed.cursor = quorate_bytes(watch.cursor.data, watch.cursor.size);
        feed.wait_ms = watch.began_ms ? WAIT_MS : 0;
        err = quorate_changes(client, &feed, &result);
        has_more_time = cli_feed_timeout(cli, result, &feed.timeout_ms);
        if (!err) {
            code = page_take(&watch, result->changes);
            if (options.once && !watch.is_over)
                (void)feed_wait_is_endless(&wait, cli, "watch");
        } else if (!has_more_time &&
                   (!watch.began_ms || options.once || !feed_error_is_transient(err))) {
            code = failure_report(result);
        } else {
            if (!is_failing)
                complain("%s; retrying", failure_text(result));
            cli_pause(RETRY_MS);
        }
        is_failing = err;
        quorate_result_free(result);
    }
    buffer_done(&watch.cursor);
    quorate_close(client);
    return code;
}
