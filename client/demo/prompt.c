// SPDX-License-Identifier: Apache-2.0
#include "client/demo/prompt.h"

#include "base/err.h"
#include "base/text.h"
#include "client/demo/views.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#define LATE_MS_MAX 60000

static struct prompt *prompt_of(struct shell *shell)
{
    return (struct prompt *)shell;
}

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

static void endpoints_choose(struct shell *shell, struct buffer *out)
{
    const struct prompt *prompt = prompt_of(shell);

    endpoints_add(prompt, prompt->on, out);
    (void)setenv("QUORATE_DISCOVER", prompt->on == PROMPT_ANY ? "yes" : "no", 1);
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

static int word_end(struct shell *shell, const struct words *words, struct buffer *said)
{
    struct prompt *prompt = prompt_of(shell);
    bool kill = words->items[0][0] == 'k';
    uint32_t node;
    int err = node_take(prompt, words, true, &node, said);

    if (err)
        return err;
    nodes_end(prompt->nodes, node, kill ? SIGKILL : SIGTERM);
    buffer_add_format(said, kill ? "%s was killed" : "%s has stopped", words->items[1]);
    return 0;
}

static int word_start(struct shell *shell, const struct words *words, struct buffer *said)
{
    struct prompt *prompt = prompt_of(shell);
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
            (void)shell_command(&prompt->shell, get, true);
    }
    prompt->on = before;
}

static int word_cut(struct shell *shell, const struct words *words, struct buffer *said)
{
    struct prompt *prompt = prompt_of(shell);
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

static int word_heal(struct shell *shell, const struct words *words, struct buffer *said)
{
    struct prompt *prompt = prompt_of(shell);
    static const uint32_t whole[NODES_MAX];

    (void)words;
    relay_part(prompt->relay, whole);
    for (uint32_t i = 0; i < prompt->relay->count; i++)
        relay_slow(prompt->relay, i, 0);
    buffer_add_format(said, "all partitions and delays are removed");
    return 0;
}

static int word_slow(struct shell *shell, const struct words *words, struct buffer *said)
{
    struct prompt *prompt = prompt_of(shell);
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

static int word_load(struct shell *shell, const struct words *words, struct buffer *said)
{
    struct prompt *prompt = prompt_of(shell);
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
    load_on(&prompt->load, &shell->console, (const char *)endpoints.data);
    buffer_done(&endpoints);
    buffer_add_format(
        said,
        "50 reads and 50 writes per second at quorum; a line is printed when the results change");
    if (hot)
        buffer_add_format(said, "\nfive hot keys get 500 more reads per second: see top --once");
    return 0;
}

static int word_wait(struct shell *shell, const struct words *words, struct buffer *said)
{
    struct prompt *prompt = prompt_of(shell);
    int err = views_await(prompt->nodes, said);

    (void)words;
    if (!err)
        buffer_add_format(said, "all nodes agree on which nodes are up");
    return err;
}

static int word_on(struct shell *shell, const struct words *words, struct buffer *said)
{
    struct prompt *prompt = prompt_of(shell);
    uint32_t node = PROMPT_ANY;
    int err = 0;

    if (strcmp(words->items[1], "any") != 0)
        err = words_read_node(words->items[1], prompt->relay->count, &node, said);
    if (err)
        return err;
    prompt->on = node;
    shell->session->settings.node[0] = 0;
    (void)snprintf(shell->name, sizeof shell->name, "%s",
                   node == PROMPT_ANY ? "quorate" : words->items[1]);
    buffer_add_format(said, node == PROMPT_ANY ? "requests go to any node" : "requests go to %s",
                      words->items[1]);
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
    {0},
};

static void lost_show(struct shell *shell)
{
    struct prompt *prompt = prompt_of(shell);
    struct buffer why = {0};

    while (nodes_lost(prompt->nodes, &why)) {
        buffer_add_u8(&why, 0);
        console_show(&shell->console, (const char *)why.data);
        buffer_reset(&why, 0);
    }
}

const struct shell_host prompt_host = {own_words, lost_show, endpoints_choose};
