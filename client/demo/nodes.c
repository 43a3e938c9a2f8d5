// SPDX-License-Identifier: Apache-2.0
#include "client/demo/nodes.h"

#include "base/arena.h"
#include "base/err.h"
#include "client/cli/cli_options.h"
#include "client/shell/process.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { START_MS = 60000, STOP_MS = 30000, ARGUMENTS_MAX = 64 };

// ---- files --------------------------------------------------------------------------------------

// The last line of a file that begins so, without its end; false: there is none.
static bool line_find(const char *path, const char *begin, struct buffer *out)
{
    FILE *file = fopen(path, "re");
    size_t room = 0, size = strlen(begin), before = out->size;
    char *line = NULL;

    while (file && getline(&line, &room, file) >= 0) {
        if (strncmp(line, begin, size) != 0)
            continue;
        out->size = before;
        buffer_add_format(out, "%.*s", (int)strcspn(line + size, "\n"), line + size);
    }
    free(line);
    if (file)
        (void)fclose(file);
    return out->size > before;
}

bool nodes_address(const struct nodes *nodes, uint32_t node, const char *name, struct buffer *out)
{
    char path[4096], begin[32];

    (void)snprintf(path, sizeof path, "%s/n%u.ports", nodes->folder, node + 1);
    (void)snprintf(begin, sizeof begin, "%s=", name);
    return line_find(path, begin, out);
}

// ---- starting -----------------------------------------------------------------------------------

struct ending {
    pid_t pid;
    int code;
};

static bool has_ended(void *data)
{
    struct ending *ending = data;

    return process_ended(ending->pid, &ending->code);
}

// The demo's nodes must not inherit the settings of a real node, as they would in its container.
static void forget_node_settings(void)
{
    static const char prefix[] = "QUORATE_NODE_";
    char **kept = environ;

    for (char **variable = environ; *variable; variable++) {
        if (strncmp(*variable, prefix, strlen(prefix)) != 0)
            *kept++ = *variable;
    }
    *kept = NULL;
}

int nodes_init(struct nodes *nodes, struct buffer *why)
{
    struct arena arena = {0};
    const char *output = arena_text(&arena, "%s/settings", nodes->folder);
    const char *arguments[] = {nodes->program, "--settings", NULL};
    struct process_start start = {nodes->program, arguments, output, false, nodes->group, 0};
    struct ending ending = {0};
    struct buffer line = {0};

    forget_node_settings();
    program_path("quorate-node", nodes->program);
    ending.pid = process_start(&start);
    if (!events_until(nodes->events, has_ended, &ending, START_MS) || ending.code) {
        (void)line_find(output, "quorate: ", why);
        buffer_add_format(
            why, "%s", why->size ? ": install it in the same directory as quorate" : "interrupted");
    }
    nodes->has_page = line_find(output, "      --http", &line);
    (void)unlink(output);
    buffer_done(&line);
    arena_done(&arena);
    return why->size ? ERR_IO : 0;
}

struct arguments {
    struct arena arena;
    const char *items[ARGUMENTS_MAX + 1];
    int count;
};

static void argument_add(struct arguments *arguments, const char *name, const char *value)
{
    arguments->items[arguments->count++] = name;
    arguments->items[arguments->count++] = value;
}

static const char *address_text_of(struct arguments *arguments, struct sockaddr_in address)
{
    char host[INET_ADDRSTRLEN];

    (void)inet_ntop(AF_INET, &address.sin_addr, host, sizeof host);
    return arena_text(&arguments->arena, "%s:%u", host, ntohs(address.sin_port));
}

void nodes_add_endpoint(const struct nodes *nodes, uint32_t node, struct buffer *out)
{
    struct sockaddr_in address = relay_public(nodes->relay, node, RELAY_CLIENTS);
    char host[INET_ADDRSTRLEN];

    (void)inet_ntop(AF_INET, &address.sin_addr, host, sizeof host);
    buffer_add_format(out, "%s%s:%u", out->size ? "," : "", host, ntohs(address.sin_port));
}

static void arguments_of(const struct nodes *nodes, uint32_t node, struct arguments *out)
{
    const struct relay *relay = nodes->relay;
    const char *place = arena_text(&out->arena, "%s/n%u", nodes->folder, node + 1);
    struct sockaddr_in page = relay_own(relay, node, RELAY_CLIENTS);
    struct sockaddr_in public = relay_public(relay, node, RELAY_CLIENTS);
    char *host = arena_alloc(&out->arena, INET_ADDRSTRLEN);

    page.sin_port = 0;
    (void)inet_ntop(AF_INET, &public.sin_addr, host, INET_ADDRSTRLEN);
    out->items[out->count++] = nodes->program;
    argument_add(out, "--data", place);
    argument_add(out, "--name", strrchr(place, '/') + 1);
    argument_add(out, "--listen", address_text_of(out, relay_own(relay, node, RELAY_CLIENTS)));
    argument_add(out, "--peer", address_text_of(out, relay_own(relay, node, RELAY_PEERS)));
    argument_add(out, "--gossip", address_text_of(out, relay_own(relay, node, RELAY_GOSSIP)));
    argument_add(out, "--advertise", host);
    argument_add(out, "--port-file", arena_text(&out->arena, "%s.ports", place));
    argument_add(out, "--gossip-profile", "local");
    argument_add(out, "--link-timeout", arena_text(&out->arena, "%d", RELAY_SILENCE_MS));
    argument_add(out, "--memtable", "4M"); // little of the disk for each
    argument_add(out, "--log-segment", "1M");
    if (nodes->has_page)
        argument_add(out, "--http", address_text_of(out, page));
    for (uint32_t i = 0; i < relay->count; i++) {
        if (i != node)
            argument_add(out, "--join", address_text_of(out, relay_public(relay, i, RELAY_GOSSIP)));
    }
}

int nodes_start(struct nodes *nodes, uint32_t node, struct buffer *why)
{
    struct arguments arguments = {0};
    struct process_start start = {.program = nodes->program, .group = nodes->group};
    pid_t pid;

    if (relay_node_resume(nodes->relay, node, why))
        return ERR_CONNECT;
    arguments_of(nodes, node, &arguments);
    start.arguments = arguments.items;
    start.output = arena_text(&arguments.arena, "%s/n%u.log", nodes->folder, node + 1);
    (void)unlink(arena_text(&arguments.arena, "%s/n%u.ports", nodes->folder, node + 1));
    pid = process_start(&start);
    arena_done(&arguments.arena);
    if (pid < 0)
        return buffer_add_format(why, "cannot start a process: %s", strerror(errno)), ERR_IO;
    nodes->relay->pids[node] = pid;
    return 0;
}

struct awaited {
    struct nodes *nodes;
    uint32_t node;
    struct buffer *why;
    bool serves;
};

static bool serves_or_ended(void *data)
{
    struct awaited *awaited = data;
    struct buffer address = {0};

    awaited->serves = nodes_address(awaited->nodes, awaited->node, "client", &address);
    buffer_done(&address);
    return awaited->serves || nodes_lost(awaited->nodes, awaited->why);
}

int nodes_await(struct nodes *nodes, uint32_t node, struct buffer *why)
{
    struct awaited awaited = {nodes, node, why, false};

    if (!events_until(nodes->events, serves_or_ended, &awaited, START_MS))
        buffer_add_format(why, "n%u is not ready yet: see %s/n%u.log", node + 1, nodes->folder,
                          node + 1);
    return awaited.serves ? 0 : ERR_IO;
}

// ---- ending -------------------------------------------------------------------------------------

bool nodes_run(const struct nodes *nodes, uint32_t node)
{
    return nodes->relay->pids[node] != 0;
}

void nodes_end(struct nodes *nodes, uint32_t node, int signal)
{
    struct ending ending = {.pid = nodes->relay->pids[node]};

    (void)kill(ending.pid, signal);
    if (!events_until(nodes->events, has_ended, &ending, STOP_MS)) {
        (void)kill(ending.pid, SIGKILL);
        while (!has_ended(&ending))
            (void)usleep(1000);
    }
    relay_node_ended(nodes->relay, node);
}

bool nodes_lost(struct nodes *nodes, struct buffer *why)
{
    char path[4096];
    int code;

    for (uint32_t i = 0; i < nodes->relay->count; i++) {
        if (!nodes_run(nodes, i) || !process_ended(nodes->relay->pids[i], &code))
            continue;
        relay_node_ended(nodes->relay, i);
        (void)snprintf(path, sizeof path, "%s/n%u.log", nodes->folder, i + 1);
        buffer_add_format(why, "n%u exited unexpectedly (%d): ", i + 1, code);
        if (!line_find(path, "", why))
            buffer_add_format(why, "its log is empty");
        return true;
    }
    return false;
}
