// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_suggest.h"

#include "base/text.h"
#include "client/cli/cli_session.h"

#include <stdarg.h>
#include <stdio.h>

static struct {
    const struct cli *cli; // valid only while its command runs
    const struct command *commands;
    const char *endpoints, *credentials; // options, each after a blank
    struct arena arena;
} context = {.endpoints = "", .credentials = ""};

static void option_add(struct buffer *out, const char *name, const char *value)
{
    if (!value)
        return;
    buffer_add_format(out, " %s ", name);
    text_add_quoted(out, value);
}

// Moves the buffer's text into the arena.
static const char *text_take(struct buffer *buffer)
{
    const char *text;

    buffer_add_u8(buffer, 0);
    text = arena_text(&context.arena, "%s", (const char *)buffer->data);
    buffer_done(buffer);
    return text;
}

void suggest_init(const struct cli *cli)
{
    const struct buffer *given = &cli->endpoints;
    struct buffer text = {0};

    arena_reset(&context.arena);
    context.cli = cli;
    context.commands = cli->commands;
    if (given->size)
        option_add(&text, "-e",
                   arena_text(&context.arena, "%.*s", (int)given->size, (const char *)given->data));
    else if (cli->session)
        buffer_add_format(&text, "%s", cli->session->endpoint_options);
    context.endpoints = text_take(&text);
    buffer_add_format(&text, "%s", cli->tls ? " --tls" : "");
    option_add(&text, "--secrets", cli->secrets);
    option_add(&text, "--tls-ca", cli->tls_files.ca);
    option_add(&text, "--tls-cert", cli->tls_files.certificate);
    option_add(&text, "--tls-key", cli->tls_files.key);
    option_add(&text, "--user", cli->user);
    option_add(&text, "--password-file", cli->password_file);
    context.credentials = text_take(&text);
    // A command that was pasted into the shell already has the shell's options.
    if (cli->session && strcmp(context.credentials, cli->session->credential_options) != 0)
        context.credentials = arena_text(&context.arena, "%s%s", cli->session->credential_options,
                                         context.credentials);
}

void suggest_share(struct session *session)
{
    (void)snprintf(session->endpoint_options, SESSION_OPTIONS, "%s", context.endpoints);
    (void)snprintf(session->credential_options, SESSION_OPTIONS, "%s", context.credentials);
}

static bool is_on_keys(const char *words)
{
    for (const struct command *command = context.commands; command && command->name; command++) {
        if (strncmp(words, command->name, strlen(command->name)) == 0)
            return command->options & OPTIONS_ON_KEYS;
    }
    return false;
}

const char *suggest_command(const char *format, ...)
{
    struct buffer line = {0}, operands = {0}, options = {0}, *part = &line;
    bool has_dash = false;
    va_list arguments;

    buffer_add_format(&line, "quorate%s%s ", context.endpoints, context.credentials);
    va_start(arguments, format);
    for (const char *at = format; *at; at++) {
        if (strncmp(at, " -", 2) == 0)
            part = &options;
        else if (part == &line && strncmp(at, " %s", 3) == 0)
            part = &operands;
        if (strncmp(at, "%s", 2) == 0) {
            const char *word = va_arg(arguments, const char *);

            has_dash |= part == &operands && *word == '-';
            text_add_quoted(part, word);
            at++;
        } else {
            buffer_add_u8(part, (uint8_t)*at);
        }
    }
    va_end(arguments);
    if (is_on_keys(format)) {
        option_add(&options, "-b", strstr(format, " -b ") ? NULL : context.cli->bucket);
        option_add(&options, "--region", context.cli->region);
    }
    if (has_dash)
        buffer_add_format(&line, "%s --%s", text_take(&options), text_take(&operands));
    else
        buffer_add_format(&line, "%s%s", text_take(&operands), text_take(&options));
    return text_take(&line);
}
