// SPDX-License-Identifier: Apache-2.0
// Each command runs in its own process, so that neither Ctrl-C nor a usage error ends the shell.
// Its words are passed as arguments, and no other program interprets them.
#include "client/shell/shell.h"

#include "client/shell/complete.h"
#include "client/shell/history.h"
#include "client/shell/lookup.h"
#include "client/shell/process.h"
#include "client/shell/settings.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <termios.h>
#include <unistd.h>

enum { EXIT_SIGNAL = 128 };

// ---- commands of quorate ------------------------------------------------------------------------

struct running {
    pid_t pid;
    int code;
};

static bool has_ended(void *data)
{
    struct running *running = data;

    return process_ended(running->pid, &running->code);
}

int shell_command(struct shell *shell, const char *const *arguments, bool is_internal)
{
    struct process_start start = {.program = "/proc/self/exe",
                                  .arguments = arguments,
                                  .output = is_internal ? "/dev/null" : NULL,
                                  .input = shell->console.terminal,
                                  .inherited = is_internal ? 0 : shell->session->file};
    struct running running = {0};
    struct termios modes;
    bool has_modes = start.input && tcgetattr(STDIN_FILENO, &modes) == 0;

    lookup_endpoints(shell);
    (void)fflush(stdout);
    running.pid = process_start(&start);
    if (running.pid < 0) {
        complain("cannot start a process");
        return err_exit(ERR_IO);
    }
    if (!events_until(shell->events, has_ended, &running, UINT64_MAX / 2))
        running.code = EXIT_SIGNAL + shell->events->ending;
    (void)uv_run(&shell->events->loop, UV_RUN_NOWAIT); // notes a Ctrl-C that has ended the command
    if (has_modes) // an interrupted password prompt leaves the echo off
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &modes);
    return running.code;
}

// ---- the shell's own commands -------------------------------------------------------------------

static int word_help(struct shell *shell, const struct words *words, struct buffer *said);

static int word_quit(struct shell *shell, const struct words *words, struct buffer *said)
{
    (void)words;
    (void)said;
    shell->over = true;
    return 0;
}

static const struct own_word own_words[] = {
    {"set", "NAME VALUE", "Set r, w, pr, pw, strict, bucket or node for keys", NULL, settings_set,
     0, WORDS_MAX},
    {"unset", "[NAME...]", "Return to the defaults", NULL, settings_unset, 0, WORDS_MAX},
    {"trace", "on|off", "Time each command on keys, and add --explain", NULL, settings_trace, 1, 1},
    {"help", "", "Show this help", NULL, word_help, 0, 0},
    {"quit", "", "Quit (or press Ctrl-D)", NULL, word_quit, 0, 0},
};

static void own_words_list(struct shell *shell)
{
    size_t count = 0;

    for (; shell->host && shell->host->words[count].name; count++)
        shell->words[count] = &shell->host->words[count];
    for (size_t i = 0; i < sizeof own_words / sizeof *own_words; i++)
        shell->words[count++] = &own_words[i];
}

static int word_help(struct shell *shell, const struct words *words, struct buffer *said)
{
    const struct own_word *word;

    (void)words;
    buffer_add_format(
        said,
        "Type any quorate command without the program name: put colour red, get colour,\n"
        "keys, members... (--help lists them, and Tab completes). After a get,\n"
        "put KEY VALUE --context last replaces what you have read. The %s adds:\n",
        shell->host ? "demo" : "shell");
    for (int i = 0; (word = shell->words[i]); i++)
        buffer_add_format(said, "\n  \\%-5s %-11s%s", word->name, word->arguments, word->text);
    return 0;
}

// Returns the index after the last command if there is no such name.
static int own_find(const struct shell *shell, const char *name)
{
    int index = 0;

    if (strcmp(name, "exit") == 0 || strcmp(name, "q") == 0)
        name = "quit";
    while (shell->words[index] && strcmp(shell->words[index]->name, name) != 0)
        index++;
    return index;
}

static int own_run(struct shell *shell, const struct words *words, struct buffer *said)
{
    int index = own_find(shell, words->count ? words->items[0] : "");
    const struct own_word *word = shell->words[index];
    int given = words->count - 1, err;
    unsigned bit;

    if (!word) {
        buffer_add_format(said, "unknown command \\%s: \\help lists the commands",
                          words->count ? words->items[0] : "");
        return ERR_INVALID;
    }
    if (given < word->arguments_min || given > word->arguments_max) {
        buffer_add_format(said, "usage: \\%s%s%s", word->name, *word->arguments ? " " : "",
                          word->arguments);
        return ERR_INVALID;
    }
    err = word->run(shell, words, said);
    bit = 1U << index;
    if (!err && word->hint && shell->console.terminal && !(shell->hinted & bit)) {
        buffer_add_format(said, "\ntry      %s", word->hint);
        shell->hinted |= bit;
    }
    return err;
}

static int own_word(struct shell *shell, const struct words *words)
{
    struct buffer said = {0};
    int err = own_run(shell, words, &said);

    if (err)
        complain("%.*s", (int)said.size, (const char *)said.data);
    else if (said.size)
        (void)printf("%.*s\n", (int)said.size, (const char *)said.data);
    (void)fflush(stdout);
    buffer_done(&said);
    return err ? err_exit(err) : 0;
}

// ---- lines --------------------------------------------------------------------------------------

// Who types help or quit means ours.
static bool is_own(const struct words *words)
{
    return words->own || (words->count == 1 &&
                          (!strcmp(words->items[0], "help") || !strcmp(words->items[0], "quit") ||
                           !strcmp(words->items[0], "exit")));
}

static bool begins_command(const struct shell *shell, const char *word)
{
    for (const struct command *command = shell->cli->commands; command->name; command++) {
        if (slice_is(slice_of(command->name, strcspn(command->name, " ")), word))
            return true;
    }
    return !strcmp(word, "quorate") || !strcmp(word, "help");
}

static int command(struct shell *shell, const struct words *words)
{
    const char *arguments[WORDS_MAX + 2] = {"quorate"}, *first = words->items[0];
    int skipped = strcmp(first, "quorate") == 0;
    int code;

    if (!begins_command(shell, first) && shell->words[own_find(shell, first)]) {
        complain("type \\%s: the %s's own commands begin with a backslash", first,
                 shell->host ? "demo" : "shell");
        return err_exit(ERR_INVALID);
    }
    memcpy(arguments + 1, words->items + skipped,
           (size_t)(words->count + 1 - skipped) * sizeof *arguments);
    // Raw values would run together, so a script shows what a terminal would. In the demo, text is
    // the default even for a dump, unless the line begins with an option.
    shell->session->text_commands = !shell->host                             ? OPTIONS_ON_KEYS
                                    : arguments[1] && arguments[1][0] == '-' ? 0
                                                                             : ~0U;
    code = shell_command(shell, arguments, false);
    if (code == EXIT_SIGNAL + SIGINT)
        (void)fprintf(stderr,
                      "\ninterrupted; any write that was already sent may still take effect\n");
    else if (code && shell->console.terminal)
        (void)printf("exit code %d\n", code);
    return code;
}

// A word that is to fail has done well when it did.
static int code_turn(const struct words *words, int code)
{
    if (!words->refused || code > EXIT_SIGNAL) // a crash is never the expected failure
        return code;
    if (code == 0)
        complain("%s was expected to fail, but succeeded", words->items[0]);
    return code ? 0 : err_exit(ERR_PRECONDITION);
}

// A line that names no command may be a password at the wrong prompt. A usage error may contain one
// too, so it can be recalled and corrected, but is not saved.
static void line_remember(struct shell *shell, const char *line, const struct words *words,
                          int code)
{
    if (!shell->console.terminal || !words->count || *line == ' ' || history_may_hold_secret(words))
        return;
    if (code && !words->own && !begins_command(shell, words->items[0]))
        return;
    console_remember(line);
    if (code == err_exit(ERR_INVALID))
        return;
    history_append(shell->history, line);
    complete_note(shell, words);
}

static int line_run(struct shell *shell, const char *line)
{
    struct buffer why = {0};
    struct words words;
    int code = 0;

    if (words_split(line, &words, &why)) {
        complain("%.*s", (int)why.size, (const char *)why.data);
        code = err_exit(ERR_INVALID);
    } else if (is_own(&words)) {
        code = own_word(shell, &words);
    } else if (words.count) {
        code = command(shell, &words);
    }
    line_remember(shell, line, &words, code);
    if (!why.size && (words.own || words.count))
        code = code_turn(&words, code);
    words_done(&words);
    buffer_done(&why);
    return code;
}

// Returns NULL at the end.
static const char *line_next(struct shell *shell)
{
    struct buffer prompt = {0};
    const char *line;

    if (shell->host)
        shell->host->before_line(shell);
    buffer_add_format(&prompt, "%s", shell->name);
    settings_describe(&shell->session->settings, &prompt);
    buffer_add(&prompt, "> ", sizeof "> ");
    (void)fflush(stdout);
    line = console_next(&shell->console, (const char *)prompt.data);
    if (line && shell->session->is_script && isatty(STDOUT_FILENO)) {
        output_format(&shell->cli->output, "%s", (const char *)prompt.data);
        output_shown(&shell->cli->output, slice_of_text(line));
        output_format(&shell->cli->output, "\n");
        output_write(&shell->cli->output);
    }
    buffer_done(&prompt);
    return line;
}

int shell_run(struct shell *shell)
{
    const struct events *events = shell->events;
    bool is_script = shell->session->is_script;
    const char *line;
    int code = 0;

    console_init(&shell->console, shell->events);
    shell->console.complete = complete_line;
    shell->console.data = shell;
    shell->history = is_script || shell->host ? -1 : history_open();
    while (!shell->over && !events->ending && !(is_script && (code || events->interrupted)) &&
           (line = line_next(shell)))
        code = line_run(shell, line);
    console_done(&shell->console);
    buffer_done(&shell->buckets);
    if (events->ending || (is_script && events->interrupted))
        return EXIT_SIGNAL + (events->ending ? events->ending : SIGINT);
    if (shell->console.failure)
        return complain("%s", shell->console.failure), err_exit(ERR_INVALID);
    return is_script ? code : 0;
}

// ---- the start ----------------------------------------------------------------------------------

static void variable_set(const char *name, const char *value)
{
    (void)(value ? setenv(name, value, 1) : unsetenv(name));
}

// Commands get the connection's options as variables, which their own options override.
int shell_init(struct shell *shell, struct buffer *why)
{
    struct cli *cli = shell->cli;
    const struct tls_files *files = &cli->tls_files;
    struct session *session = cli->session = shell->session = session_new();

    if (!session)
        return buffer_add_format(why, "cannot create the session: %s", strerror(errno)), ERR_IO;
    own_words_list(shell);
    (void)snprintf(shell->name, sizeof shell->name, "quorate");
    (void)snprintf(session->user, sizeof session->user, "%s", cli->user ? cli->user : "");
    session_set_password(session, session->user, buffer_slice(&cli->password));
    session->timeout_ms = cli->timeout_ms;
    session->is_script = !isatty(STDIN_FILENO);
    session->hints_last = !shell->host || cli->output.terminal; // a piped demo keeps its output
    variable_set("QUORATE_TLS", cli->tls ? "yes" : NULL);
    variable_set("QUORATE_TLS_CA", files->ca);
    variable_set("QUORATE_TLS_CERT", files->certificate);
    variable_set("QUORATE_TLS_KEY", files->key == files->certificate ? NULL : files->key);
    variable_set("QUORATE_SECRETS", cli->secrets);
    variable_set("QUORATE_USER", cli->user);
    variable_set("NO_COLOR", cli->output.no_colour ? "1" : NULL);
    if (cli->region)
        variable_set("QUORATE_REGION", cli->region);
    return 0;
}

int command_shell(struct cli *cli)
{
    static struct events events;
    struct shell shell = {.cli = cli, .events = &events};
    struct quorate_client *client = cli_open(cli); // asks for the password
    struct quorate_result *result;
    struct buffer why = {0};
    int code = quorate_topology(client, &result) ? complain_result(result) : 0;

    if (!code && shell_init(&shell, &why)) {
        complain("shell: %.*s", (int)why.size, (const char *)why.data);
        code = err_exit(ERR_IO);
    }
    if (!code)
        session_set_spares(shell.session, result->topology);
    if (!code && !shell.session->is_script)
        (void)printf("connected to %s; \\help explains the shell, and Ctrl-D quits\n",
                     result->address);
    quorate_result_free(result);
    quorate_close(client);
    buffer_done(&why);
    if (code)
        return code;
    events_init(&events);
    return shell_run(&shell);
}
