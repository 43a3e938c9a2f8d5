// SPDX-License-Identifier: Apache-2.0
#include "client/demo/prompt.h"

#include "base/err.h"
#include "base/text.h"
#include "client/cli/cli_output.h"
#include "client/demo/process.h"
#include "client/demo/views.h"

#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define LATE_MS_MAX 60000

struct own_word {
    const char *name, *arguments, *text;
    const char *hint; // what to try next, told once
    int (*run)(struct prompt *prompt, const struct words *words, struct buffer *said);
    int arguments_min, arguments_max;
};

// ---- commands of quorate ------------------------------------------------------------------------

// Those that run; when none does, all, so that the error tells.
static void endpoints_add(const struct prompt *prompt, uint32_t on, struct buffer *out)
{
    bool any = false;

    for (uint32_t i = 0; i < prompt->relay->count; i++)
        any |= nodes_run(prompt->nodes, i);
    for (uint32_t i = 0; i < prompt->relay->count; i++) {
        if (on == PROMPT_ANY ? !any || nodes_run(prompt->nodes, i) : on == i)
            nodes_add_endpoint(prompt->nodes, i, out);
    }
    buffer_add_u8(out, 0);
}

struct running {
    pid_t pid;
    int code;
};

static bool has_ended(void *data)
{
    struct running *running = data;

    return process_ended(running->pid, &running->code);
}

int prompt_command(struct prompt *prompt, const char *const *arguments, bool quiet)
{
    struct process_start start = {.program = "/proc/self/exe",
                                  .arguments = arguments,
                                  .output = quiet ? "/dev/null" : NULL,
                                  .input = prompt->console.terminal};
    struct buffer endpoints = {0};
    struct running running = {0};

    endpoints_add(prompt, prompt->on, &endpoints);
    (void)setenv("QUORATE_ENDPOINTS", (const char *)endpoints.data, 1);
    (void)setenv("QUORATE_DISCOVER", prompt->on == PROMPT_ANY ? "yes" : "no", 1);
    buffer_done(&endpoints);
    (void)fflush(stdout);
    running.pid = process_start(&start);
    if (running.pid < 0) {
        complain("cannot start a process");
        return err_exit(ERR_IO);
    }
    if (!events_until(prompt->events, has_ended, &running, UINT32_MAX))
        return 128 + prompt->events->ending;
    return running.code;
}

// ---- own words ----------------------------------------------------------------------------------

// Reads the node that a word is about, and minds whether it runs.
static int node_take(struct prompt *prompt, const struct words *words, bool runs, uint32_t *out,
                     struct buffer *said)
{
    int err = words_read_node(words->items[1], prompt->relay->count, out, said);

    if (err || nodes_run(prompt->nodes, *out) == runs)
        return err;
    buffer_add_format(said, runs ? "%s is not running: \\start %s" : "%s is already running",
                      words->items[1], words->items[1]);
    return ERR_INVALID;
}

static int word_end(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    bool kill = words->items[0][0] == 'k';
    uint32_t node;
    int err = node_take(prompt, words, true, &node, said);

    if (err)
        return err;
    nodes_end(prompt->nodes, node, kill ? SIGKILL : SIGTERM);
    buffer_add_format(said, kill ? "%s was killed" : "%s has stopped", words->items[1]);
    return 0;
}

static int word_start(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    uint32_t node;
    int err = node_take(prompt, words, false, &node, said);

    if (!err)
        err = nodes_start(prompt->nodes, node, said);
    if (!err)
        err = nodes_await(prompt->nodes, node, said);
    if (!err)
        buffer_add_format(said, "%s restarted with its existing data", words->items[1]);
    return err;
}

// Side 0, of those that were not named, comes last.
static void sides_add(const struct prompt *prompt, const uint32_t *sides, struct buffer *out)
{
    uint32_t count = prompt->relay->count, before = 0;

    for (uint32_t at = 1; at <= count + 1; at++) {
        for (uint32_t i = 0; i < count; i++) {
            if (sides[i] != at % (count + 1))
                continue;
            buffer_add_format(out, "%sn%u", !out->size ? "" : before == at ? " " : " | ", i + 1);
            before = at;
        }
    }
}

// A node that has never seen a bucket in use does not know how it is set, and refuses all requests
// once it is cut off. So each sees the usual one, as in a cluster that is in use. Twice, since it
// may pass on the first request while it still learns.
static void buckets_learn(struct prompt *prompt)
{
    static const char *const get[] = {"quorate", "get", "key", NULL};
    uint32_t before = prompt->on, count = prompt->relay->count;

    for (uint32_t i = 0; i < 2 * count; i++) {
        prompt->on = i % count;
        if (nodes_run(prompt->nodes, prompt->on))
            (void)prompt_command(prompt, get, true);
    }
    prompt->on = before;
}

static int word_cut(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    uint32_t sides[NODES_MAX];
    int err = words_read_sides(words, prompt->relay->count, sides, said);

    if (err)
        return err;
    if (!relay_is_cut(prompt->relay))
        buckets_learn(prompt);
    relay_part(prompt->relay, sides);
    sides_add(prompt, sides, said);
    buffer_add_format(said, ": partitioned from each other; you can still reach every node");
    return 0;
}

static int word_heal(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    static const uint32_t whole[NODES_MAX];

    (void)words;
    relay_part(prompt->relay, whole);
    for (uint32_t i = 0; i < prompt->relay->count; i++)
        relay_slow(prompt->relay, i, 0);
    buffer_add_format(said, "all partitions and delays are removed");
    return 0;
}

static int word_slow(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    uint64_t ms;
    uint32_t node;
    int err = words_read_node(words->items[1], prompt->relay->count, &node, said);

    if (err)
        return err;
    if (text_read_ms(words->items[2], &ms) || ms > LATE_MS_MAX) {
        buffer_add_format(said, "%s is not a duration of up to one minute, such as 200ms",
                          words->items[2]);
        return ERR_INVALID;
    }
    relay_slow(prompt->relay, node, ms);
    if (ms)
        buffer_add_format(said, "all traffic to and from %s is delayed by %u ms", words->items[1],
                          (unsigned)ms);
    else
        buffer_add_format(said, "%s is no longer delayed", words->items[1]);
    return 0;
}

static int word_load(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    bool hot = strcmp(words->items[1], "hot") == 0;
    bool on = hot || strcmp(words->items[1], "on") == 0;
    struct buffer endpoints = {0};

    if (!on && strcmp(words->items[1], "off") != 0)
        return buffer_add_format(said, "expected on, hot or off"), ERR_INVALID;
    if (on == (prompt->load.client != NULL))
        return buffer_add_format(said, "the load is already %s", on ? "on" : "off"), ERR_INVALID;
    if (!on) {
        load_off(&prompt->load);
        return 0;
    }
    endpoints_add(prompt, PROMPT_ANY, &endpoints);
    prompt->load.is_skewed = hot;
    load_on(&prompt->load, &prompt->console, (const char *)endpoints.data);
    buffer_done(&endpoints);
    buffer_add_format(
        said,
        "50 reads and 50 writes per second at quorum; a line is printed when the results change");
    if (hot)
        buffer_add_format(said, "\nfive hot keys get 500 more reads per second: see top --once");
    return 0;
}

static int word_wait(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    int err = views_await(prompt->nodes, said);

    (void)words;
    if (!err)
        buffer_add_format(said, "all nodes agree on which nodes are up");
    return err;
}

static int word_on(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    uint32_t node = PROMPT_ANY;
    int err = 0;

    if (strcmp(words->items[1], "any") != 0)
        err = words_read_node(words->items[1], prompt->relay->count, &node, said);
    if (err)
        return err;
    prompt->on = node;
    buffer_add_format(said, node == PROMPT_ANY ? "requests go to any node" : "requests go to %s",
                      words->items[1]);
    return 0;
}

static int word_help(struct prompt *prompt, const struct words *words, struct buffer *said);

static int word_quit(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    (void)words;
    (void)said;
    prompt->over = true;
    return 0;
}

static const struct own_word own_words[] = {
    {"kill", "NODE", "Kill a node (SIGKILL)",
     "get colour --explain shows which replicas answer now; \\start restarts the node", word_end, 1,
     1},
    {"stop", "NODE", "Stop a node gracefully",
     "cluster status shows how the other nodes see it; \\start restarts the node", word_end, 1, 1},
    {"start", "NODE", "Restart a node with its existing data",
     "verify compares the replicas; the node catches up on the writes it missed", word_start, 1, 1},
    {"cut", "n1,n2 | n3", "Partition the network; you can still reach every node",
     "\\wait, \\on n1, put colour blue: which side can still write? \\heal ends the partition",
     word_cut, 1, WORDS_MAX},
    {"heal", "", "Undo \\cut and \\slow",
     "get colour: writes from both sides are siblings until a write with their context replaces "
     "them",
     word_heal, 0, 0},
    {"slow", "NODE TIME", "Delay all of a node's traffic, for example by 200ms",
     "get colour --r all waits for the slow node; get colour --r 1 rarely does", word_slow, 2, 2},
    {"wait", "", "Wait until the nodes have detected your changes", NULL, word_wait, 0, 0},
    {"load", "on|hot|off", "Run a steady load, even or skewed, and report its results",
     "now \\kill, \\cut or \\slow something", word_load, 1, 1},
    {"on", "NODE|any", "Send further requests to this node", NULL, word_on, 1, 1},
    {"help", "", "Show this help", NULL, word_help, 0, 0},
    {"quit", "", "Quit (or press Ctrl-D)", NULL, word_quit, 0, 0},
};

enum { OWN_WORDS = sizeof own_words / sizeof own_words[0] };

static int word_help(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    (void)prompt;
    (void)words;
    buffer_add_format(
        said,
        "Type any quorate command without the program name: put colour red, get colour --explain,\n"
        "keys, cluster status, verify... (quorate --help lists them). The demo adds:\n");
    for (int i = 0; i < OWN_WORDS; i++)
        buffer_add_format(said, "\n  \\%-5s %-11s%s", own_words[i].name, own_words[i].arguments,
                          own_words[i].text);
    return 0;
}

// ---- lines --------------------------------------------------------------------------------------

static const struct own_word *own_find(const char *name)
{
    if (strcmp(name, "exit") == 0)
        name = "quit";
    for (int i = 0; i < OWN_WORDS; i++) {
        if (strcmp(own_words[i].name, name) == 0)
            return &own_words[i];
    }
    return NULL;
}

static int own_run(struct prompt *prompt, const struct words *words, struct buffer *said)
{
    const struct own_word *word = words->count ? own_find(words->items[0]) : NULL;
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
    err = word->run(prompt, words, said);
    bit = 1U << (word - own_words);
    if (!err && word->hint && prompt->console.terminal && !(prompt->hinted & bit)) {
        buffer_add_format(said, "\ntry      %s", word->hint);
        prompt->hinted |= bit;
    }
    return err;
}

static int own_word(struct prompt *prompt, const struct words *words)
{
    struct buffer said = {0};
    int err = own_run(prompt, words, &said);

    if (err)
        complain("%.*s", (int)said.size, (const char *)said.data);
    else if (said.size)
        (void)printf("%.*s\n", (int)said.size, (const char *)said.data);
    (void)fflush(stdout);
    buffer_done(&said);
    return err ? err_exit(err) : 0;
}

// Who types help or quit means ours.
static bool is_own(const struct words *words)
{
    return words->own || (words->count == 1 &&
                          (!strcmp(words->items[0], "help") || !strcmp(words->items[0], "quit") ||
                           !strcmp(words->items[0], "exit")));
}

// A script shows what a terminal would.
static int command(struct prompt *prompt, struct words *words)
{
    const char *arguments[WORDS_MAX + 4] = {"quorate", "--format", "text"};
    int skipped = strcmp(words->items[0], "quorate") == 0;
    int before = words->items[skipped] && words->items[skipped][0] == '-' ? 1 : 3;
    int code;

    if (strcmp(words->items[0], "load") != 0 && own_find(words->items[0])) {
        complain("type \\%s: the demo's own commands begin with a backslash", words->items[0]);
        return err_exit(ERR_INVALID);
    }
    memcpy(arguments + before, words->items + skipped,
           (size_t)(words->count + 1 - skipped) * sizeof *arguments);
    code = prompt_command(prompt, arguments, false);
    if (code && prompt->console.terminal)
        (void)printf("exit code %d\n", code);
    return code;
}

// A word that is to fail has done well when it did.
static int code_turn(const struct words *words, int code)
{
    if (!words->refused)
        return code;
    if (code == 0)
        complain("%s was expected to fail, but succeeded", words->items[0]);
    return code ? 0 : err_exit(ERR_PRECONDITION);
}

static int line_run(struct prompt *prompt, const char *line)
{
    struct buffer why = {0};
    struct words words;
    int code = 0;

    if (words_split(line, &words, &why)) {
        complain("%.*s", (int)why.size, (const char *)why.data);
        code = err_exit(ERR_INVALID);
    } else if (is_own(&words)) {
        code = code_turn(&words, own_word(prompt, &words));
    } else if (words.count) {
        code = code_turn(&words, command(prompt, &words));
    }
    words_done(&words);
    buffer_done(&why);
    return code;
}

static void lost_show(struct prompt *prompt)
{
    struct buffer why = {0};

    while (nodes_lost(prompt->nodes, &why)) {
        buffer_add_u8(&why, 0);
        console_show(&prompt->console, (const char *)why.data);
        buffer_reset(&why, 0);
    }
}

int prompt_run(struct prompt *prompt)
{
    bool script = !prompt->console.terminal;
    char text[16] = "quorate> ";
    const char *line;
    int code = 0;

    while (!prompt->over && !(script && code)) {
        lost_show(prompt);
        if (prompt->on != PROMPT_ANY)
            (void)snprintf(text, sizeof text, "n%u> ", prompt->on + 1);
        else
            (void)snprintf(text, sizeof text, "quorate> ");
        line = console_next(&prompt->console, text);
        if (!line)
            break;
        if (script && isatty(STDOUT_FILENO)) // who looks on wants to see what is done
            (void)printf("%s%s\n", text, line);
        code = line_run(prompt, line);
    }
    return script ? code : 0;
}
