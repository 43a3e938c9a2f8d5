// SPDX-License-Identifier: Apache-2.0
#include "client/demo/demo.h"

#include "base/err.h"
#include "client/demo/cleaner.h"
#include "client/demo/prompt.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NODES_DEFAULT = 5, COPIES = 3, FORM_MS = 30000, WELL_MS = 30000 };

struct demo_options {
    uint32_t nodes;
    const char *keep; // NULL: a temporary folder
};

static struct demo_options options;

#define AT(field) OPTION_AT(struct demo_options, field)

static const struct option_row rows[] = {
    {"nodes", "COUNT", "Number of nodes (5, or as many as were kept)", option_number, AT(nodes),
     NULL, 1, NODES_MAX, .repeat = OPTION_LAST},
    {"keep", "DIR", "Keep data and logs in this directory; a later demo resumes from it",
     option_text, AT(keep), .repeat = OPTION_LAST},
    {0},
};

const struct option_table demo_table = {.rows = rows, .into = &options};

// What the loop knows stays where it is until the process ends.
static struct demo {
    struct events events;
    struct relay relay;
    struct nodes nodes;
    struct prompt prompt;
    char folder[PATH_MAX];
    pid_t keeper;
    bool is_old; // kept from an earlier demo
} demo;

// ---- beginning ----------------------------------------------------------------------------------

static uint32_t nodes_kept(void)
{
    char path[PATH_MAX];
    uint32_t count = 0;

    for (uint32_t number = 1; number <= NODES_MAX; number++) {
        (void)snprintf(path, sizeof path, "%.4000s/n%u", demo.folder, number);
        count = access(path, F_OK) == 0 ? number : count;
    }
    return count;
}

static int folder_make(struct buffer *why)
{
    const char *temporary = getenv("TMPDIR");
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/quorate-demo.XXXXXX",
                   temporary && *temporary ? temporary : "/tmp");
    if (options.keep)
        (void)snprintf(path, sizeof path, "%s", options.keep);
    if ((options.keep ? mkdir(path, 0700) && errno != EEXIST : !mkdtemp(path)) ||
        !realpath(path, demo.folder) || access(demo.folder, W_OK | X_OK))
        return buffer_add_format(why, "%s: %s", path, strerror(errno)), ERR_IO;
    demo.is_old = nodes_kept() > 0;
    if (!options.nodes)
        options.nodes = demo.is_old ? nodes_kept() : NODES_DEFAULT;
    return 0;
}

static int nodes_begin(struct buffer *why)
{
    int err = nodes_init(&demo.nodes, why);

    for (uint32_t i = 0; i < options.nodes && !err; i++)
        err = nodes_start(&demo.nodes, i, why);
    for (uint32_t i = 0; i < options.nodes && !err; i++)
        err = nodes_await(&demo.nodes, i, why);
    return err;
}

// A command that succeeds sooner or later.
struct awaited {
    const char *const *arguments;
    int code;
};

static bool succeeds(void *data)
{
    struct awaited *awaited = data;

    awaited->code = shell_command(&demo.prompt.shell, awaited->arguments, true);
    return awaited->code == 0;
}

// A kept one may lack nodes, or have some that did not join it: that is for people to see.
static int cluster_form(struct buffer *why)
{
    char count[16], copies[16];
    const char *const init[] = {"quorate",  "cluster", "init",       "--nodes", count,
                                "--shards", "64",      "--replicas", copies,    NULL};
    const char *const status[] = {"quorate", "cluster", "status", NULL};
    struct awaited formed = {init, 0}, well = {status, 0};

    (void)snprintf(count, sizeof count, "%u", options.nodes);
    (void)snprintf(copies, sizeof copies, "%u", options.nodes < COPIES ? options.nodes : COPIES);
    if (!demo.is_old)
        (void)events_until(&demo.events, succeeds, &formed, FORM_MS);
    if (events_until(&demo.events, succeeds, &well, WELL_MS) || demo.is_old)
        return 0;
    buffer_add_format(why, "the nodes did not form a cluster: see %s", demo.folder);
    return ERR_UNAVAILABLE;
}

static int begin(struct cli *cli, struct buffer *why)
{
    int err = folder_make(why);

    if (err)
        return err;
    demo.keeper = process_keep_clean(options.keep ? NULL : demo.folder);
    if (demo.keeper < 0)
        return buffer_add_format(why, "cannot start a process: %s", strerror(errno)), ERR_IO;
    events_init(&demo.events);
    demo.nodes = (struct nodes){
        .events = &demo.events, .relay = &demo.relay, .folder = demo.folder, .group = demo.keeper};
    demo.prompt =
        (struct prompt){.shell = {.cli = cli, .events = &demo.events, .host = &prompt_host},
                        .relay = &demo.relay,
                        .nodes = &demo.nodes,
                        .on = PROMPT_ANY};
    err = shell_init(&demo.prompt.shell, why);
    if (!err)
        err = relay_open(&demo.relay, &demo.events.loop, options.nodes, why);
    if (!err)
        err = nodes_begin(why);
    if (!err)
        err = cluster_form(why);
    return err;
}

static void greet(void)
{
    struct buffer page = {0};

    if (demo.is_old)
        (void)printf("resumed the cluster in %s; %u node%s running\n", demo.folder, options.nodes,
                     options.nodes == 1 ? " is" : "s are");
    else
        (void)printf("%u node%s, %u replica%s of each key%s%s\n", options.nodes,
                     options.nodes == 1 ? "" : "s", options.nodes < COPIES ? options.nodes : COPIES,
                     options.nodes == 1 ? "" : "s", options.keep ? "; data is kept in " : "",
                     options.keep ? demo.folder : "");
    if (nodes_address(&demo.nodes, 0, "http", &page))
        (void)printf("page     http://%.*s/\n", (int)page.size, (const char *)page.data);
    if (isatty(STDIN_FILENO))
        (void)printf(
            "try      put colour red, get colour --explain, \\kill n2, \\help; Ctrl-D quits\n");
    (void)fflush(stdout);
    buffer_done(&page);
}

// ---- end ----------------------------------------------------------------------------------------

// What is kept is closed well.
static void end(void)
{
    for (uint32_t i = 0; i < options.nodes; i++) {
        if (demo.relay.pids[i] && options.keep)
            (void)kill(demo.relay.pids[i], SIGTERM);
    }
    for (uint32_t i = 0; i < options.nodes; i++) {
        if (demo.relay.pids[i])
            nodes_end(&demo.nodes, i, options.keep ? SIGTERM : SIGKILL);
    }
    if (demo.keeper > 0)
        process_clean(demo.keeper);
}

int command_demo(struct cli *cli)
{
    struct buffer why = {0};
    int err, code = 0;

    if (cli->session) { // the login of the surrounding shell is for another cluster
        cli->tls = false;
        cli->tls_files = (struct tls_files){0};
        cli->secrets = cli->user = NULL;
    }
    err = begin(cli, &why);
    if (err) {
        code = err_exit(err);
        complain("demo: %.*s", (int)why.size, (const char *)why.data);
    } else {
        greet();
        code = shell_run(&demo.prompt.shell);
    }
    end();
    buffer_done(&why);
    return demo.events.ending ? 128 + demo.events.ending : code;
}
