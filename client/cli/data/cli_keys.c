// SPDX-License-Identifier: Apache-2.0
// keys: the names of a bucket's keys, page by page.
#include "base/text.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_record.h"
#include "client/cli/cli_run.h"
#include "client/quorate_keys.h"

#include <inttypes.h>

// Where nodes have to look through all that they hold a large page costs as much as a small one.
enum { PAGE = 1 << 18 };

static struct keys_options {
    uint64_t limit;
    const char *after; // NULL: not given
} keys_options;

static const struct option_row rows[] = {
    {"limit", "COUNT", "Maximum number of keys to list", option_number,
     OPTION_AT(struct keys_options, limit), NULL, 1, 0x1p64, .repeat = OPTION_LAST},
    {"after", "KEY", "List only keys after this one", option_text,
     OPTION_AT(struct keys_options, after), .repeat = OPTION_LAST},
    {0},
};

const struct option_table keys_table = {.rows = rows, .into = &keys_options};

static enum format format_of(const struct cli *cli)
{
    if (cli->format != FORMAT_AUTO)
        return cli->format;
    return cli->output.terminal ? FORMAT_TEXT : FORMAT_TSV;
}

static const char *const kinds[] = {[QUORATE_KIND_TEXT] = "text",
                                    [QUORATE_KIND_SET] = "set",
                                    [QUORATE_KIND_HASH] = "hash",
                                    [QUORATE_KIND_ZSET] = "zset"};

// In a bucket of types with its kind; else that is NULL.
static void key_write(struct output *output, enum format format, struct quorate_key key,
                      const char *kind)
{
    struct slice name = slice_of(key.key.data, key.key.size);
    struct buffer line = {0};

    if (format == FORMAT_JSON) {
        json_open(&line, NULL, '{');
        json_key(&line, key);
        if (kind)
            json_text(&line, "kind", kind);
        output_object(output, &line);
        return;
    }
    if (format == FORMAT_TSV)
        record_write_field(key.key, &line);
    else if (text_is_printable(name))
        buffer_add_slice(&line, name);
    else if (text_is_utf8(name))
        text_add_json(&line, name);
    else
        buffer_add_format(&line, "(%zu bytes, not text: use --format json)", name.size);
    if (kind)
        buffer_add_format(&line, "%s%s", format == FORMAT_TSV ? "\t" : "  ", kind);
    buffer_add_u8(&line, '\n');
    output_slice(output, buffer_slice(&line));
    buffer_done(&line);
}

// And takes down where it ended.
static void page_show(struct output *output, enum format format,
                      const struct quorate_listing *listing, struct buffer *last)
{
    for (size_t i = 0; i < listing->key_count; i++)
        key_write(output, format, listing->keys[i],
                  listing->kinds ? kinds[listing->kinds[i]] : NULL);
    buffer_reset(last, SIZE_MAX);
    buffer_add(last, listing->after.data, listing->after.size);
}

// The limit was reached, and there may be more.
static void more_say(const struct buffer *last)
{
    struct buffer text = {0};

    text_add_quoted(&text, (const char *)last->data);
    complain("keys: there may be more; continue with --after %.*s", (int)text.size,
             (const char *)text.data);
    buffer_done(&text);
}

int command_keys(struct cli *cli)
{
    const char *prefix = cli->argument_count > 0 ? cli->arguments[0] : "";
    struct quorate_keys_options options = {.prefix = quorate_text(prefix),
                                           .after = quorate_text(keys_options.after),
                                           .r = cli->get.r,
                                           .timeout_ms = cli->timeout_ms};
    uint64_t left = keys_options.limit ? keys_options.limit : UINT64_MAX;
    struct quorate_client *client = cli_client(cli);
    enum format format = format_of(cli);
    struct buffer last = {0}; // where the page ended
    bool more = true, any = false;
    int code = 0;

    while (more && left > 0 && !code && output_good(&cli->output)) {
        struct quorate_result *page;

        options.items_max = left < PAGE ? (uint32_t)left : PAGE;
        if (quorate_keys(client, quorate_text(cli->bucket), &options, &page)) {
            code = complain_result(page);
        } else {
            page_show(&cli->output, format, page->listing, &last);
            options.after = quorate_bytes(last.data, last.size);
            left -= page->listing->key_count;
            more = page->listing->more;
            any |= page->listing->key_count > 0;
        }
        quorate_result_free(page);
    }
    buffer_add_u8(&last, 0);
    if (!code && !any && cli->bucket && !*prefix && !keys_options.after &&
        cli->output.error_terminal)
        complain("keys: bucket %s is empty or does not exist", cli->bucket);
    if (!code && !any && !keys_options.after && strpbrk(prefix, "*?"))
        complain(
            "keys: the argument is a prefix, not a pattern: omit * and ?, and what follows them");
    if (!code && more && left == 0)
        more_say(&last);
    buffer_done(&last);
    keys_options = (struct keys_options){0}; // the next line of a script has its own
    return code;
}
