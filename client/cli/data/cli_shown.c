// SPDX-License-Identifier: Apache-2.0
#include "client/cli/data/cli_shown.h"

#include "base/csv.h"
#include "base/err.h"
#include "base/plural.h"
#include "base/text.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_record.h"
#include "client/cli/cli_session.h"
#include "client/cli/cli_suggest.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static enum format format_of(const struct cli *cli, const struct shown *shown)
{
    if (cli->format != FORMAT_AUTO)
        return cli->format;
    if (cli->output.terminal)
        return FORMAT_TEXT;
    return shown->several ? FORMAT_TSV : FORMAT_RAW;
}

// ---- JSON ---------------------------------------------------------------------------------------

static void json_replica(struct buffer *out, const struct quorate_replica *replica)
{
    json_open(out, NULL, '{');
    json_text(out, "node", replica->node);
    json_text(out, "role", replica->role);
    json_bool(out, "asked", replica->asked);
    json_name(out, "answered_us");
    if (replica->answered_us < 0)
        buffer_add_format(out, "null");
    else
        buffer_add_format(out, "%" PRId64, replica->answered_us);
    json_open(out, "dots", '[');
    for (size_t i = 0; i < replica->dot_count; i++)
        json_dot(out, NULL, replica->dots[i]);
    json_close(out, ']');
    json_text(out, "outcome", replica->outcome);
    json_bool(out, "repaired", replica->repaired);
    json_close(out, '}');
}

static void json_explain(struct buffer *out, const struct quorate_explain *explain)
{
    json_open(out, "explain", '{');
    json_number(out, "shard", explain->shard);
    json_number(out, "epoch", explain->epoch);
    json_text(out, "coordinator", explain->coordinator);
    json_open(out, "replicas", '[');
    for (size_t i = 0; i < explain->replica_count; i++)
        json_replica(out, &explain->replicas[i]);
    json_close(out, ']');
    json_open(out, "trace", '[');
    for (size_t i = 0; i < explain->trace_count; i++) {
        json_comma(out);
        text_add_json(out, slice_of_text(explain->trace[i]));
    }
    json_close(out, ']');
    json_close(out, '}');
}

static void json_value(struct buffer *out, const struct quorate_value *value)
{
    static const struct json_bytes how = {"value", "encoding", true};

    json_open(out, NULL, '{');
    json_bytes(out, how, slice_of(value->value.data, value->value.size));
    json_number(out, "stamp_ms", value->stamp_ms);
    json_dot(out, "dot", value->dot);
    json_or_null(out, "expires_ms", value->expires_ms);
    json_close(out, '}');
}

static void json_get(struct buffer *out, const struct shown *shown,
                     const struct quorate_result *result)
{
    json_open(out, NULL, '{');
    json_key(out, shown->key);
    json_bool(out, "found", result->found);
    json_open(out, "values", '[');
    for (size_t i = 0; i < result->value_count; i++)
        json_value(out, &result->values[i]);
    json_close(out, ']');
    json_token(out, "context", result->context);
    json_number(out, "replies", result->replies);
    json_number(out, "r", result->r);
    json_bool(out, "unanimous", result->unanimous);
    if (result->fallback_only)
        json_bool(out, "fallback_only", true);
    if (result->fallbacks)
        json_number(out, "fallbacks", result->fallbacks);
    if (result->explain)
        json_explain(out, result->explain);
}

// What every write ends with.
static void json_acks(struct buffer *out, const struct quorate_result *result)
{
    json_token(out, "context", result->context);
    json_number(out, "acks", result->acks);
    json_number(out, "w", result->w);
    if (result->fallbacks)
        json_number(out, "fallbacks", result->fallbacks);
}

static void json_write(struct buffer *out, const struct shown *shown,
                       const struct quorate_result *result)
{
    json_open(out, NULL, '{');
    json_key(out, shown->key);
    json_dot(out, "dot", result->dot);
    json_acks(out, result);
    if (result->explain)
        json_explain(out, result->explain);
}

static void json_expire(struct buffer *out, const struct shown *shown,
                        const struct quorate_result *result)
{
    json_open(out, NULL, '{');
    json_key(out, shown->key);
    json_bool(out, "found", result->found);
    if (result->found)
        json_dot(out, "dot", result->dot);
    else
        json_or_null(out, "dot", 0);
    json_acks(out, result);
    json_or_null(out, "expires_ms", result->expires_ms);
    if (result->explain)
        json_explain(out, result->explain);
}

// ---- text ---------------------------------------------------------------------------------------

static void text_fallbacks(struct output *output, uint32_t replicas, uint32_t fallbacks)
{
    if (fallbacks)
        output_format(output, " (%s, %s)", count_of(replicas - fallbacks, "owner").text,
                      count_of(fallbacks, "fallback node").text);
}

static void text_name(struct output *output, const char *name)
{
    output_painted(output, COLOUR_DIM, "%-9s", name);
}

static void text_token(struct output *output, struct quorate_bytes token)
{
    text_name(output, "token");
    text_add_base64url(&output->buffer, slice_of(token.data, token.size));
    output_format(output, "\n");
}

// "2 (quorum)": the number, and the word that stood for it.
static const char *level_text(char out[32], uint32_t number, int level)
{
    const char *word = level == QUORATE_LEVEL_ONE       ? " (one)"
                       : level == QUORATE_LEVEL_QUORUM  ? " (quorum)"
                       : level == QUORATE_LEVEL_ALL     ? " (all)"
                       : level == QUORATE_LEVEL_LOCAL   ? " (local)"
                       : level == QUORATE_LEVEL_EACH    ? " (each)"
                       : level == QUORATE_LEVEL_DEFAULT ? " (default)"
                                                        : "";

    (void)snprintf(out, 32, "%u%s", number, word);
    return out;
}

static void text_dots(struct buffer *out, const struct quorate_replica *replica)
{
    for (size_t i = 0; i < replica->dot_count; i++) {
        // The last 8 digits tell actors apart.
        buffer_add_format(out, "%s%08" PRIx64 ":%" PRIu64, i ? " " : "",
                          replica->dots[i].actor & UINT32_MAX, replica->dots[i].counter);
    }
    if (replica->dot_count == 0)
        buffer_add_format(out, "-");
    buffer_add_u8(out, 0);
}

static void text_replica(struct cell_table *table, const struct quorate_replica *replica,
                         bool terminal)
{
    bool is_bad = replica->outcome[0] >= 'A' && replica->outcome[0] <= 'Z';
    struct buffer dots = {0};

    cell_add(table, COLOUR_PLAIN, "%s", replica->node);
    cell_add(table, COLOUR_PLAIN, "%s",
             terminal && strcmp(replica->role, "guest") == 0 ? "fallback" : replica->role);
    cell_add(table, COLOUR_PLAIN, "%s", replica->asked ? "yes" : "no");
    if (replica->answered_us < 0)
        cell_add(table, COLOUR_PLAIN, "-");
    else
        cell_add(table, COLOUR_PLAIN, "%" PRId64 ".%02u ms", replica->answered_us / 1000,
                 (unsigned)(replica->answered_us % 1000 / 10));
    text_dots(&dots, replica);
    cell_add(table, COLOUR_PLAIN, "%s", (const char *)dots.data);
    cell_add(table, is_bad ? COLOUR_RED : COLOUR_GREEN, "%s", replica->outcome);
    buffer_done(&dots);
}

static void text_explain(struct output *output, const struct quorate_explain *explain)
{
    static const char *const headings[] = {"REPLICA",  "ROLE", "ASKED",
                                           "ANSWERED", "DOTS", "OUTCOME"};
    struct cell_table table = {0};

    text_name(output, "shard");
    output_format(output, "%u, epoch %" PRIu64 ", coordinated by %s\n", explain->shard,
                  explain->epoch, explain->coordinator);
    for (int i = 0; i < 6; i++)
        cell_heading(&table, headings[i]);
    for (size_t i = 0; i < explain->replica_count; i++)
        text_replica(&table, &explain->replicas[i], output->terminal);
    output_table(output, &table);
    for (size_t i = 0; i < explain->trace_count; i++)
        output_format(output, "  %s\n", explain->trace[i]);
}

static void text_stamp(struct output *output, const struct quorate_value *value)
{
    output_colour(output, COLOUR_DIM);
    output_format(output, "written ");
    time_text(&output->buffer, value->stamp_ms);
    if (value->expires_ms) {
        output_format(output, ", expires ");
        time_text(&output->buffer, value->expires_ms);
    }
    output_format(output, ", dot ");
    dot_text(&output->buffer, value->dot);
    output_colour(output, COLOUR_PLAIN);
    output_format(output, "\n");
}

static void text_value(struct output *output, const char *name, const struct quorate_value *value)
{
    output_colour(output, COLOUR_DIM);
    output_format(output, "%-9s", name);
    output_colour(output, COLOUR_BOLD);
    output_shown(output, slice_of(value->value.data, value->value.size));
    output_colour(output, COLOUR_PLAIN);
    output_format(output, "\n%-9s", "");
    text_stamp(output, value);
}

static void text_key(struct output *output, const struct shown *shown)
{
    if (!shown->several)
        return;
    text_name(output, "key");
    output_shown(output, slice_of(shown->key.key.data, shown->key.key.size));
    output_format(output, "\n");
}

static void text_get(struct cli *cli, const struct shown *shown,
                     const struct quorate_result *result)
{
    struct output *output = &cli->output;
    char level[32];
    char name[32];

    text_key(output, shown);
    if (!result->found) {
        text_name(output, "value");
        output_format(output, "none\n");
    }
    for (size_t i = 0; i < result->value_count; i++) {
        (void)snprintf(name, sizeof name, result->value_count > 1 ? "value %zu" : "value", i + 1);
        text_value(output, name, &result->values[i]);
    }
    text_token(output, result->context);
    text_name(output, "replies");
    output_format(output, "%u", result->replies);
    text_fallbacks(output, result->replies, result->fallbacks);
    output_format(output, ", r %s%s\n", level_text(level, result->r, shown->level),
                  result->unanimous ? ", unanimous" : ", not unanimous");
    if (result->value_count > 1) {
        output_painted(output, COLOUR_YELLOW, "%zu siblings: resolve them with  %s",
                       result->value_count,
                       shown->is_read && cli->session && cli->session->hints_last
                           ? "put KEY VALUE --context last"
                           : suggest_command("put KEY VALUE --context TOKEN"));
        output_format(output, "\n");
    }
    if (result->explain)
        text_explain(output, result->explain);
}

static void text_acks(struct cli *cli, const struct shown *shown,
                      const struct quorate_result *result)
{
    struct output *output = &cli->output;
    char level[32];

    output_painted(output, COLOUR_GREEN, "%-9s", shown->verb);
    output_format(output, "%s", count_of(result->acks, "acknowledgement").text);
    text_fallbacks(output, result->acks, result->fallbacks);
    output_format(output, ", w %s, dot ", level_text(level, result->w, shown->level));
    dot_text(&output->buffer, result->dot);
    output_format(output, "\n");
    text_token(output, result->context);
    if (result->explain)
        text_explain(output, result->explain);
}

static void text_write(struct cli *cli, const struct shown *shown,
                       const struct quorate_result *result)
{
    text_key(&cli->output, shown);
    text_acks(cli, shown, result);
}

static void text_expire(struct cli *cli, const struct shown *shown,
                        const struct quorate_result *result)
{
    struct output *output = &cli->output;

    text_key(output, shown);
    text_name(output, result->found ? "expires" : "value");
    if (result->found && result->expires_ms)
        time_text(&output->buffer, result->expires_ms);
    else
        output_format(output, result->found ? "never" : "none");
    output_format(output, "\n");
    if (result->found)
        text_acks(cli, shown, result);
    else if (result->explain)
        text_explain(output, result->explain);
}

// ---- raw ----------------------------------------------------------------------------------------

// Where the value itself goes to standard output, all else goes to standard error.
static void explain_aside(const struct cli *cli, const struct shown *shown,
                          const struct quorate_explain *explain)
{
    struct output aside = {.no_colour = cli->output.no_colour};

    if (!explain)
        return;
    text_key(&aside, shown);
    text_explain(&aside, explain);
    (void)fwrite(aside.buffer.data, 1, aside.buffer.size, stderr);
    buffer_done(&aside.buffer);
}

static void siblings_aside(const struct shown *shown, const struct quorate_result *result)
{
    struct output aside = {0};
    struct slice bytes = slice_of(shown->key.key.data, shown->key.key.size);
    char *word = text_is_printable(bytes) ? strndup((const char *)bytes.data, bytes.size) : NULL;
    struct buffer key = {0};

    text_add_shown(&key, bytes);
    complain("get %.*s: found %zu siblings, but this format shows only one value: resolve them "
             "with %s, or see them with --format json",
             (int)key.size, (const char *)key.data, result->value_count,
             suggest_command("put %s VALUE --context TOKEN", word ? word : "KEY"));
    free(word);
    for (size_t i = 0; i < result->value_count; i++)
        text_value(&aside, "value", &result->values[i]);
    text_token(&aside, result->context);
    (void)fwrite(aside.buffer.data, 1, aside.buffer.size, stderr);
    buffer_done(&aside.buffer);
    buffer_done(&key);
}

static void missing_aside(const struct shown *shown)
{
    struct buffer key = {0};

    text_add_shown(&key, slice_of(shown->key.key.data, shown->key.key.size));
    complain("%s %.*s: no such key", shown->verb, (int)key.size, (const char *)key.data);
    buffer_done(&key);
}

static void value_write(struct cli *cli, const struct shown *shown,
                        const struct quorate_value *value)
{
    struct quorate_item item = {.key = shown->key, .values = value, .value_count = 1};
    struct buffer line = {0};

    if (format_of(cli, shown) == FORMAT_TSV) {
        (void)record_write_tsv(&item, &line);
    } else if (format_of(cli, shown) == FORMAT_CSV) {
        csv_add_field(&line, slice_of(shown->key.key.data, shown->key.key.size));
        buffer_add_u8(&line, ',');
        csv_add_field(&line, slice_of(value->value.data, value->value.size));
        buffer_add_u8(&line, '\n');
    } else {
        buffer_add(&line, value->value.data, value->value.size);
    }
    output_slice(&cli->output, buffer_slice(&line));
    buffer_done(&line);
}

// One value, or none.
static int raw_get(struct cli *cli, const struct shown *shown, const struct quorate_result *result)
{
    explain_aside(cli, shown, result->explain);
    if (result->value_count > 1)
        siblings_aside(shown, result);
    else if (result->value_count == 0)
        missing_aside(shown);
    else
        value_write(cli, shown, &result->values[0]);
    return result->value_count > 1 ? err_exit(ERR_CONFLICT) : 0;
}

// The token; of several keys each says whose it is.
static int raw_write(struct cli *cli, const struct shown *shown,
                     const struct quorate_result *result)
{
    struct quorate_value token = {0};
    struct buffer text = {0};

    explain_aside(cli, shown, result->explain);
    text_add_base64url(&text, slice_of(result->context.data, result->context.size));
    if (!shown->several)
        buffer_add_u8(&text, '\n');
    token.value = quorate_bytes(text.data, text.size);
    value_write(cli, shown, &token);
    buffer_done(&text);
    return 0;
}

static int raw_expire(struct cli *cli, const struct shown *shown,
                      const struct quorate_result *result)
{
    if (result->found)
        return raw_write(cli, shown, result);
    explain_aside(cli, shown, result->explain);
    missing_aside(shown);
    return 0;
}

// ---- all ----------------------------------------------------------------------------------------

static int result_show(struct cli *cli, const struct shown *shown,
                       const struct quorate_result *result)
{
    struct buffer json = {0};

    switch (format_of(cli, shown)) {
    case FORMAT_JSON:
        shown->json(&json, shown, result);
        output_object(&cli->output, &json);
        return 0;
    case FORMAT_TEXT:
        shown->text(cli, shown, result);
        return 0;
    default:
        return shown->raw(cli, shown, result);
    }
}

const struct shown shown_get = {.verb = "get",
                                .is_read = true,
                                .finds = true,
                                .json = json_get,
                                .text = text_get,
                                .raw = raw_get};
const struct shown shown_expire = {
    .verb = "expire", .finds = true, .json = json_expire, .text = text_expire, .raw = raw_expire};
const struct shown shown_write = {.json = json_write, .text = text_write, .raw = raw_write};

// What is there instead of what the condition wanted: in a pipe its token, for the next try.
static void present_show(struct cli *cli, const struct shown *shown,
                         const struct quorate_result *result)
{
    struct shown present = shown_get;

    present.key = shown->key;
    present.is_read = false;
    present.raw = raw_write;
    (void)result_show(cli, &present, result);
}

void warn_if_fallback_only(struct quorate_key key, const struct quorate_result *result)
{
    struct buffer name = {0};

    if (!result->fallback_only || result->err)
        return;
    text_add_shown(&name, slice_of(key.key.data, key.key.size));
    complain("warning: no owner of %.*s answered, only fallback nodes, so stored values may be "
             "missing from the result: see quorate cluster status",
             (int)name.size, name.size ? (const char *)name.data : "");
    buffer_done(&name);
}

// A write with another context, or with none, has not replaced what the user has read.
static void context_remember(struct cli *cli, const struct shown *shown,
                             const struct quorate_result *result)
{
    struct buffer last = {0};

    if (shown->is_read || (session_recall(cli, shown->key, &last) &&
                           slice_equal(buffer_slice(&last), buffer_slice(&cli->context))))
        session_remember(cli, shown->key, result->context);
    buffer_done(&last);
}

int shown_end(struct cli *cli, const struct shown *shown, struct quorate_result *result)
{
    bool present = result->err == ERR_PRECONDITION && result->context.size;
    int code;

    if (result->err) {
        if (!present)
            explain_aside(cli, shown, result->explain);
        code = complain_result(result);
        // DENIED shares its exit code with a false condition, which a script takes for a lost race.
        if (result->err == ERR_DENIED &&
            cli->set & (CLI_IF_ABSENT | CLI_IF_PRESENT | CLI_IF_UNCHANGED))
            code = err_exit(ERR_INTERNAL);
        if (present)
            present_show(cli, shown, result);
    } else {
        code = result_show(cli, shown, result);
        warn_if_fallback_only(shown->key, result);
        if (cli->session)
            context_remember(cli, shown, result);
        if (shown->finds && !result->found)
            code = err_exit(ERR_NOT_FOUND);
    }
    // With several keys, raw lines go by the order of the keys.
    if (shown->several && format_of(cli, shown) == FORMAT_RAW)
        output_format(&cli->output, "\n");
    quorate_result_free(result);
    return code;
}
