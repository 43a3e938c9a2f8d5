// SPDX-License-Identifier: Apache-2.0
// members: finds the gossip address of an endpoint, and runs quorate-members there.
#include "base/check.h"
#include "base/text.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_survey.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { STATUS_TRIES = 3 };

static struct arena arena;
static struct buffer arguments; // of quorate-members, as pointers

static void argument_add(const char *text)
{
    static const char *const program = "quorate-members";

    if (!arguments.size)
        buffer_add(&arguments, &program, sizeof program);
    buffer_add(&arguments, &text, sizeof text);
}

static int pass_on(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    (void)into, (void)why;
    argument_add(arena_text(&arena, "--%s%s%s", row->name, text ? "=" : "", text ? text : ""));
    return 0;
}

#define PASSED .read = pass_on, .repeat = OPTION_LAST

static const char *const formats[] = {"table", "json", "plain", NULL};

static const struct option_row rows[] = {
    {"all", NULL, "Query every member, and require the live ones to answer", PASSED, .letter = 'a'},
    {"diff", NULL, "Show who reaches whom, and where the views differ", PASSED},
    {"watch", NULL, "Refresh the table continuously; q quits", PASSED, .letter = 'w'},
    {"interval", "TIME", "Refresh interval for --watch", PASSED, .letter = 'i'},
    {"wait", "COUNT", "Wait until COUNT members are alive", PASSED},
    {"timeout", "TIME", "Timeout per gossip address, or in total with --wait", PASSED,
     .letter = 't'},
    {"state", "STATE", "Show only members that are alive, suspect, dead or stopped", PASSED},
    {"zone", "PATTERN", "Show only members whose zone matches", PASSED},
    {"region", "PATTERN", "Show only members whose region matches", PASSED},
    {"name", "PATTERN", "Show only members whose name matches", PASSED},
    {"key-file", "FILE", "File of gossip encryption keys, instead of --secrets", PASSED},
    {"label", "TEXT", "Label of the gossip pool", PASSED},
    {"format", "FORMAT", "table, json or plain", PASSED, .words = formats, .letter = 'f'},
    {0},
};

const struct option_table members_table = {.rows = rows, .into = &arguments};

static const char *gossip_address(const struct quorate_result *result)
{
    char host[256] = "";
    uint16_t port;

    if (*result->status->gossip_address)
        return arena_text(&arena, "%s", result->status->gossip_address);
    complain("members: %s is too old to report its gossip port; trying the default",
             result->address);
    (void)text_read_address(result->address, QUORATE_PORT, host, &port);
    return arena_text(&arena, strchr(host, ':') ? "[%s]" : "%s", host);
}

int command_members(struct cli *cli)
{
    struct quorate_client *client = survey_client_open(cli);
    struct quorate_result *result;
    char program[4096];
    int code, tries = 0;

    // After a timeout, the client prefers another endpoint.
    while (quorate_status(client, NULL, 0, &result) == ERR_TIMEOUT && ++tries < STATUS_TRIES)
        quorate_result_free(result);
    code = result->err ? complain_result(result) : 0;
    if (cli->output.no_colour)
        argument_add("--no-color");
    argument_add("--");
    argument_add(code ? NULL : gossip_address(result));
    argument_add(NULL);
    quorate_result_free(result);
    quorate_close(client);
    if (code) {
        complain("members: quorate-members HOST[:PORT] needs only a node's gossip port");
        return code;
    }
    if (cli->secrets)
        (void)setenv("QUORATE_SECRETS", cli->secrets, 1);
    program_path("quorate-members", program);
    (void)execvp(program, (void *)arguments.data);
    complain("cannot run %s: %s", program, strerror(errno));
    return err_exit(ERR_IO);
}
