// SPDX-License-Identifier: Apache-2.0
// counter, set, hash: keys of buckets of types. Members and fields are written as dump writes them,
// so that load takes them.
#include "client/cli/data/cli_types.h"
#include "base/err.h"
#include "base/text.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_record.h"
#include "client/cli/cli_run.h"
#include "client/cli/data/cli_shown.h"
#include "client/lib/api.h"
#include "node/data/typed.h"

#include <inttypes.h>

static struct quorate_key key_of(const struct cli *cli)
{
    return quorate_key(cli->bucket ? cli->bucket : "$redis.0", cli->arguments[0]);
}

static struct quorate_field_key field_of(const struct cli *cli, const char *name)
{
    return (struct quorate_field_key){key_of(cli), quorate_text(name)};
}

static enum format format_of(const struct cli *cli)
{
    if (cli->format != FORMAT_AUTO)
        return cli->format;
    return cli->output.terminal ? FORMAT_TEXT : FORMAT_TSV;
}

static int missing(struct quorate_key key, const char *verb, const char *field)
{
    struct buffer text = {0};

    text_add_shown(&text, slice_of_bytes(key.key));
    buffer_add_format(&text, field ? ": no such field: " : ": no such key");
    if (field)
        text_add_shown(&text, slice_of_text(field));
    complain("%s %.*s", verb, (int)text.size, (const char *)text.data);
    buffer_done(&text);
    return err_exit(ERR_NOT_FOUND);
}

// ---- numbers ------------------------------------------------------------------------------------

// The argument behind the others; without one it is 1.
static int amount_read(const struct cli *cli, int at, int64_t *out)
{
    const char *text = cli->amount                ? cli->amount
                       : at < cli->argument_count ? cli->arguments[at]
                                                  : "1";
    bool too_many = cli->amount && at < cli->argument_count;

    if (!too_many && typed_integer(slice_of_text(text + (*text == '+')), out))
        return 0;
    complain("%s: the amount must be one 64-bit integer, such as 5 or -5", text);
    return err_exit(ERR_INVALID);
}

static int total_end(struct cli *cli, struct quorate_result *result)
{
    struct quorate_key key = key_of(cli);
    struct buffer json = {0};
    int code = result->err ? complain_result(result) : 0;

    if (!code && cli->format == FORMAT_JSON) {
        json_open(&json, NULL, '{');
        json_key(&json, key);
        json_name(&json, "number");
        buffer_add_format(&json, "%" PRId64, result->number);
        json_number(&json, "acks", result->acks);
        json_number(&json, "w", result->w);
        if (result->fallbacks)
            json_number(&json, "fallbacks", result->fallbacks);
        output_object(&cli->output, &json);
    } else if (!code) {
        output_format(&cli->output, "%" PRId64 "\n", result->number);
    }
    quorate_result_free(result);
    return code;
}

int command_counter_add(struct cli *cli)
{
    struct quorate_client *client;
    struct quorate_result *result;
    int64_t amount;
    int code = amount_read(cli, 1, &amount);

    if (code)
        return code;
    client = cli_client(cli);
    (void)quorate_counter_add(client, key_of(cli), amount, &cli->put, &result);
    return total_end(cli, result);
}

int command_hash_add(struct cli *cli)
{
    struct quorate_client *client;
    struct quorate_result *result;
    int64_t amount;
    int code = amount_read(cli, 2, &amount);

    if (code)
        return code;
    client = cli_client(cli);
    (void)quorate_hash_add(client, field_of(cli, cli->arguments[1]), amount, &cli->put, &result);
    return total_end(cli, result);
}

int command_counter_get(struct cli *cli)
{
    cli->bucket = cli->bucket ? cli->bucket : "$redis.0";
    return command_get(cli);
}

int command_counter_del(struct cli *cli)
{
    cli->bucket = cli->bucket ? cli->bucket : "$redis.0";
    return command_del(cli);
}

// ---- what is written ----------------------------------------------------------------------------

typedef int part_writer(struct quorate_client *client, struct quorate_key key,
                        struct quorate_bytes part, const struct quorate_put_options *options,
                        struct quorate_result **out);

// How many of them made a difference, as "added" or "removed".
static void changes_show(struct cli *cli, struct quorate_key key, const char *word, int64_t changed)
{
    struct buffer json = {0};

    if (cli->format != FORMAT_JSON) {
        output_format(&cli->output, "%" PRId64 "\n", changed);
        return;
    }
    json_open(&json, NULL, '{');
    json_key(&json, key);
    json_number(&json, word, (uint64_t)changed);
    output_object(&cli->output, &json);
}

int whole_end(struct cli *cli, struct quorate_key key, const char *word,
              struct quorate_result *result)
{
    int code = result->err ? complain_result(result) : 0;

    if (!code || result->number > 0)
        changes_show(cli, key, word, result->number);
    quorate_result_free(result);
    return code;
}

// Each member or field for itself; ends at the first failure.
static int parts_write(struct cli *cli, part_writer *write, bool adds)
{
    struct quorate_client *client = cli_client(cli);
    int64_t changed = 0;
    int code = 0;

    for (int i = 1; i < cli->argument_count && !code; i++) {
        struct quorate_result *result;

        if (write(client, key_of(cli), quorate_text(cli->arguments[i]), &cli->put, &result))
            code = complain_result(result);
        else
            changed += result->replaced != adds;
        quorate_result_free(result);
    }
    if (!code || changed > 0)
        changes_show(cli, key_of(cli), adds ? "added" : "removed", changed);
    return code;
}

int command_set_add(struct cli *cli)
{
    return parts_write(cli, quorate_set_add, true);
}

int command_set_remove(struct cli *cli)
{
    return parts_write(cli, quorate_set_remove, false);
}

static int hash_remove(struct quorate_client *client, struct quorate_key key,
                       struct quorate_bytes part, const struct quorate_put_options *options,
                       struct quorate_result **out)
{
    return quorate_hash_remove(client, (struct quorate_field_key){key, part}, options, out);
}

int command_hash_remove(struct cli *cli)
{
    return parts_write(cli, hash_remove, false);
}

int command_hash_put(struct cli *cli)
{
    struct quorate_client *client = cli_client(cli);
    struct quorate_result *result;
    int code = 0;

    if (quorate_hash_put(client, field_of(cli, cli->arguments[1]), quorate_text(cli->arguments[2]),
                         &cli->put, &result))
        code = complain_result(result);
    else
        changes_show(cli, key_of(cli), "added", !result->replaced);
    quorate_result_free(result);
    return code;
}

// ---- what is read -------------------------------------------------------------------------------

static void part_show(struct cli *cli, enum group_kind kind, const struct quorate_field *part)
{
    struct output *output = &cli->output;
    struct buffer line = {0};

    if (format_of(cli) == FORMAT_TEXT) {
        output_shown(output, slice_of(part->name.data, part->name.size));
        output_format(output, kind == GROUP_HASH ? "  " : "");
        output_colour(output, COLOUR_BOLD);
        if (kind == GROUP_HASH)
            output_shown(output, slice_of(part->value.data, part->value.size));
        output_colour(output, COLOUR_PLAIN);
        output_format(output, "\n");
        return;
    }
    if (format_of(cli) == FORMAT_JSON) {
        record_write_part(key_of(cli), kind, part, false, &line);
    } else {
        record_write_field(part->name, &line);
        buffer_add_format(&line, kind == GROUP_HASH ? "\t" : "");
        record_write_field(part->value, &line);
        buffer_add_u8(&line, '\n');
    }
    output_slice(output, buffer_slice(&line));
    buffer_done(&line);
}

// All of a set or hash, page by page.
static int parts_show(struct cli *cli, enum group_kind kind)
{
    struct quorate_fields_options options = {.r = cli->get.r, .timeout_ms = cli->timeout_ms};
    struct quorate_client *client = cli_client(cli);
    struct quorate_key key = key_of(cli);
    struct quorate_result *page, *last = NULL;
    bool more = true, any = false;
    int code = 0;

    while (more && !code && output_good(&cli->output)) {
        struct ask ask = ask_fields(kind, key, &options);

        ask.request.pr = ask_get(key, &cli->get).request.pr;
        ask.request.strict = cli->get.strict;
        code = ask_wait(client, ask, &page) ? complain_result(page) : 0;
        warn_if_fallback_only(key, page);
        for (size_t i = 0; i < page->field_count; i++)
            part_show(cli, kind, &page->fields[i]);
        any |= page->field_count > 0;
        more = page->more;
        options.after = page->after;
        quorate_result_free(last);
        last = page;
    }
    quorate_result_free(last);
    return code || any ? code : missing(key, kind == GROUP_SET ? "set members" : "hash get", NULL);
}

int command_set_members(struct cli *cli)
{
    return parts_show(cli, GROUP_SET);
}

int command_set_has(struct cli *cli)
{
    struct quorate_client *client = cli_client(cli);
    struct quorate_bytes member = quorate_text(cli->arguments[1]);
    struct quorate_result *result;
    struct buffer json = {0};
    int code = 0;

    if (quorate_set_has(client, key_of(cli), member, &cli->get, &result)) {
        code = complain_result(result);
    } else if (cli->format == FORMAT_JSON) {
        json_open(&json, NULL, '{');
        json_key(&json, key_of(cli));
        json_bytes(&json, (struct json_bytes){"member", "member_encoding", false},
                   slice_of(member.data, member.size));
        json_bool(&json, "found", result->found);
        output_object(&cli->output, &json);
    } else {
        output_format(&cli->output, "%s\n", result->found ? "yes" : "no");
    }
    warn_if_fallback_only(key_of(cli), result);
    code = code || result->found ? code : err_exit(ERR_NOT_FOUND);
    quorate_result_free(result);
    return code;
}

// One field: its value alone, as get has it.
static int field_show(struct cli *cli, struct quorate_client *client, const char *name)
{
    struct quorate_result *result;
    int code = 0;

    if (quorate_hash_get(client, field_of(cli, name), &cli->get, &result)) {
        code = complain_result(result);
    } else if (!result->found) {
        code = missing(key_of(cli), "hash get", name);
    } else if (cli->argument_count == 2 && cli->format == FORMAT_AUTO) {
        output_slice(&cli->output,
                     slice_of(result->values->value.data, result->values->value.size));
        output_format(&cli->output, cli->output.terminal ? "\n" : "");
    } else {
        part_show(cli, GROUP_HASH,
                  &(struct quorate_field){.name = quorate_text(name),
                                          .value = result->values->value,
                                          .expires_ms = result->values->expires_ms});
    }
    warn_if_fallback_only(key_of(cli), result);
    quorate_result_free(result);
    return code;
}

int command_hash_get(struct cli *cli)
{
    struct quorate_client *client;
    int code = 0;

    if (cli->argument_count == 1)
        return parts_show(cli, GROUP_HASH);
    client = cli_client(cli);
    for (int i = 1; i < cli->argument_count; i++) {
        int next = field_show(cli, client, cli->arguments[i]);

        code = next && (!code || code == err_exit(ERR_NOT_FOUND)) ? next : code;
    }
    return code;
}
