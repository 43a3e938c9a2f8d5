// SPDX-License-Identifier: Apache-2.0
#include "gossip/cli/options.h"

#include "base/option.h"
#include "base/text.h"
#include "gossip/query/key_file.h"
#include "node/data/security/secrets.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PROGRAM "quorate-members"

enum { TIMEOUT_MS = 3000, WAIT_MS = 30000, TIME_MAX_MS = 3600 * 1000 };

static unsigned state_bit(struct slice word)
{
    for (int i = MEMBER_ALIVE; i <= MEMBER_LEFT; i++) {
        if (slice_is(word, member_state_text((enum member_state)i)))
            return 1U << i;
    }
    return slice_is(word, "stopped") ? 1U << MEMBER_LEFT : 0;
}

static int add_states(const struct option_row *row, void *into, const char *text,
                      struct buffer *why)
{
    struct options *options = into;

    (void)row;
    for (const char *at = text; *at; at += strspn(at, ",")) {
        size_t size = strcspn(at, ",");
        unsigned bit = state_bit(slice_of(at, size));

        if (!bit)
            return option_refuse(why, "unknown state: use alive, suspect, dead or left");
        options->filter.states |= bit;
        at += size;
    }
    return 0;
}

// Clears `keys`.
static int add_keys(struct options *options, struct keyring *keys, struct buffer *why)
{
    int err = 0;

    for (size_t i = 0; i < keys->count && !err; i++) {
        if (keyring_add(&options->guard.keys, slice_of(keys->keys[i].bytes, keys->keys[i].size)))
            err = option_refuse(why, "more than %d keys", KEYRING_KEYS_MAX);
    }
    keyring_done(keys);
    return err;
}

static int add_key(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct keyring keys = {0};
    int err = keyring_read(&keys, slice_of_text(text), why);

    (void)row;
    explicit_bzero((char *)text, strlen(text)); // out of the list of processes, and of messages
    return err ? err : add_keys(into, &keys, why);
}

static int add_key_file(const struct option_row *row, void *into, const char *path,
                        struct buffer *why)
{
    struct keyring keys = {0};
    int err = option_key_file(row, &keys, path, why);

    return err ? err : add_keys(into, &keys, why);
}

static int add_secrets(const struct option_row *row, void *into, const char *directory,
                       struct buffer *why)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/" SECRETS_GOSSIP_KEY, directory);
    return add_key_file(row, into, path, why) ? option_refuse(why, " (%s)", path) : 0;
}

static int set_label(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    (void)row;
    if (guard_set_label(&((struct options *)into)->guard, slice_of_text(text)))
        return option_refuse(why, "must be 1 to 255 bytes long");
    return 0;
}

#define AT(field) OPTION_AT(struct options, field)

static const char *const formats[] = {"table", "json", "plain", NULL};

static const struct option_row rows[] = {
    {"all", NULL, "Query every member, as on a terminal, and require the live ones to answer",
     option_on, AT(all), .letter = 'a'},
    {"diff", NULL, "Show who reaches whom (on a terminal), and where the views differ", option_on,
     AT(diff)},
    {"watch", NULL, "Refresh the table continuously; q quits, h lists the keys", option_on,
     AT(watch), .letter = 'w'},
    {"interval", "TIME", "Refresh interval for --watch", option_seconds, AT(interval_ms), "1s", 1,
     TIME_MAX_MS, .letter = 'i', .repeat = OPTION_LAST},
    {"wait", "COUNT",
     "Wait until every queried member sees COUNT members alive that match the filters",
     option_number, AT(wait), NULL, 0, OBSERVER_ROWS_MAX, .mark = GIVEN_WAIT,
     .repeat = OPTION_LAST},
    {"timeout", "TIME",
     "Timeout per address (3s; on a terminal, 1s for further members), or in total with --wait "
     "(30s): 500ms, 10s, "
     "5m, or seconds",
     option_seconds, AT(timeout_ms), NULL, 1, TIME_MAX_MS, .letter = 't', .mark = GIVEN_TIMEOUT,
     .repeat = OPTION_LAST},
    {"state", "STATE",
     "Show only members in these states, comma-separated: alive, suspect, dead, stopped (or left)",
     .read = add_states, .repeat = OPTION_EACH},
    {"zone", "PATTERN", "Show only members whose zone matches this pattern (*, ?, [a-z])",
     option_text, AT(filter.zone), .repeat = OPTION_ONCE},
    {"region", "PATTERN", "Show only members whose region matches this pattern", option_text,
     AT(filter.region), .repeat = OPTION_ONCE},
    {"name", "PATTERN", "Show only members whose name matches this pattern", option_text,
     AT(filter.name), .repeat = OPTION_ONCE},
    {"secrets", "DIR", "Use the gossip key in this directory of quorate secrets (QUORATE_SECRETS)",
     .read = add_secrets, .repeat = OPTION_EACH},
    {"key", "BASE64",
     "Gossip encryption key; prefer --key-file, which keeps it out of the shell history",
     .read = add_key, .repeat = OPTION_EACH},
    {"key-file", "FILE", "File of gossip encryption keys in base64, one per line",
     .read = add_key_file, .repeat = OPTION_EACH},
    {"label", "TEXT", "Label of the gossip pool", .read = set_label, .repeat = OPTION_LAST},
    {"format", "FORMAT", "table, json, or plain (one tab-separated line per member)", option_word,
     AT(format), .words = formats, .letter = 'f', .mark = GIVEN_FORMAT, .repeat = OPTION_LAST},
    {"no-color", NULL,
     "Disable colour (also off if NO_COLOR is set or the output is not a terminal)", option_on,
     AT(no_color), .letter = 'n'},
    {0},
};

// An address that is none would be reported as a node that does not answer.
static int verify_addresses(const struct options *options, struct buffer *why)
{
    char host[256];
    uint16_t port;

    for (size_t i = 0; i < options->count; i++) {
        if (text_read_address(options->addresses[i], ASK_PORT, host, &port) || port == 0)
            return option_refuse(why, "%s: invalid address: use HOST:PORT", options->addresses[i]);
    }
    return 0;
}

static int verify(const struct options *options, struct buffer *why)
{
    bool waits = options->given & GIVEN_WAIT;

    if (options->watch && options->given & GIVEN_FORMAT)
        return option_refuse(why, "--watch always shows a table: omit --format");
    if (options->watch && (options->diff || waits))
        return option_refuse(why, "--watch cannot be combined with --diff or --wait");
    if (options->diff && waits)
        return option_refuse(why, "--diff cannot be combined with --wait: run --wait first");
    if (options->watch && !(isatty(STDIN_FILENO) && isatty(STDOUT_FILENO)))
        return option_refuse(why, "--watch needs a terminal: use --format plain in a loop");
    return verify_addresses(options, why);
}

void members_options_read(int argc, char **argv, struct options *options)
{
    const struct option_line line = {
        .program = PROGRAM,
        .version = PROGRAM,
        .arguments = "[HOST[:PORT]...]",
        .text =
            "Shows the members of a gossip pool, and names crashes, partitions and flaky links. "
            "It asks the given gossip addresses (default 127.0.0.1:7401) and, on a terminal, "
            "every other member.\vIf the default address does not answer on a terminal, the hosts "
            "in QUORATE_ENDPOINTS are tried at port 7401. Queries are read-only and do not join "
            "the pool. A ? marks a "
            "state on which the answers disagree.\n\n"
            "Exit status: 0 healthy (--wait: COUNT members are alive; --diff: no differences); 2 "
            "usage error; 3 a fault is named, a member is suspect or dead, epochs or views "
            "differ, or an address does not answer; 5 no address answers; 8 standard output "
            "cannot be written.",
        .examples = "quorate-members 127.0.0.1:7401    # show the members, and name any fault\n"
                    "quorate-members --all -f json     # ask every member, for a script",
        .outline = "watch all diff wait format\nFilters: state zone region name\n"
                   "Security: secrets key-file key label\nOther options: *",
        .tables = {{rows, options, .marks = &options->given}}};
    static char loopback[] = "127.0.0.1:7401", *local[] = {loopback};
    const char *no_color = getenv("NO_COLOR"), *secrets = getenv("QUORATE_SECRETS");
    const char *endpoints = getenv("QUORATE_ENDPOINTS");
    struct buffer why = {0};

    *options = (struct options){0};
    option_defaults(rows, options);
    options->count = (size_t)option_read_line(&line, argc, argv);
    options->addresses = options->count ? argv + 1 : local;
    options->count += !options->count;
    if (verify(options, &why))
        option_fail(PROGRAM, &why);
    if (!options->guard.keys.count && secrets && *secrets &&
        add_secrets(NULL, options, secrets, &why)) {
        buffer_add_format(&why, ": check QUORATE_SECRETS");
        option_fail(PROGRAM, &why);
    }
    if (options->timeout_ms == 0)
        options->timeout_ms = options->given & GIVEN_WAIT ? WAIT_MS : TIMEOUT_MS;
    options->is_terminal = isatty(STDOUT_FILENO);
    // A script may rely on the default address to check the local node.
    if (options->is_terminal && options->addresses == local && !(options->given & GIVEN_WAIT))
        options->endpoints = endpoints;
    else
        options->ignores_endpoints = options->addresses == local && endpoints && *endpoints;
    if (!options->is_terminal || (no_color && no_color[0]))
        options->no_color = true;
}
