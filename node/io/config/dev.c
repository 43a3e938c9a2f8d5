// SPDX-License-Identifier: Apache-2.0
#include "node/io/config/dev.h"

#include "base/check.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

// A child process that removes the temporary directory when the node's end of a pipe closes.
static struct {
    pid_t pid; // 0: the data is not temporary
    int pipe;
} cleaner;

// ---- the temporary directory --------------------------------------------------------------------

static int entry_remove(const char *path, const struct stat *status, int type, struct FTW *walk)
{
    (void)status, (void)type, (void)walk;
    return remove(path);
}

// It has its own session, because test runners often kill a whole process group.
_Noreturn static void cleaner_run(const char *path, int pipe)
{
    enum { OPEN_DIRECTORIES_MAX = 8 };
    char byte;

    (void)setsid();
    (void)signal(SIGTERM, SIG_IGN);
    (void)dup2(pipe, STDIN_FILENO);
    closefrom(STDOUT_FILENO);
    _exit(TEMP_FAILURE_RETRY(read(STDIN_FILENO, &byte, 1)) ||
          nftw(path, entry_remove, OPEN_DIRECTORIES_MAX, FTW_DEPTH | FTW_PHYS));
}

static int temporary_create(struct settings *settings, struct buffer *why)
{
    const char *parent = getenv("TMPDIR");
    char path[PATH_MAX];
    int ends[2];

    parent = parent && *parent ? parent : "/tmp";
    (void)snprintf(path, sizeof path, "%s/quorate-dev.XXXXXX", parent);
    if (pipe2(ends, O_CLOEXEC) || !mkdtemp(path))
        return option_refuse(why,
                             "--dev: cannot create a directory in %s: %s; set TMPDIR or --data",
                             parent, strerror(errno));
    cleaner.pid = fork();
    if (cleaner.pid == 0)
        cleaner_run(path, ends[0]);
    if (cleaner.pid < 0) {
        buffer_add_format(why, "--dev: cannot start a process: %s", strerror(errno));
        (void)rmdir(path);
        return ERR_IO;
    }
    (void)close(ends[0]);
    cleaner.pipe = ends[1];
    settings->data = memory_text(path);
    return 0;
}

void dev_clean_up(void)
{
    if (cleaner.pid <= 0)
        return;
    (void)close(cleaner.pipe);
    (void)waitpid(cleaner.pid, NULL, 0);
}

// ---- settings -----------------------------------------------------------------------------------

// Most of an empty node's disk space is log segments, whose minimum size follows value-max.
void dev_defaults(struct settings *settings)
{
    static const char *const defaults[][2] = {
        {"name", "dev"},     {"bootstrap-shards", "16"}, {"bootstrap-replicas", "1"},
        {"value-max", "1M"}, {"log-segment", "8M"},      {"memtable", "4M"},
        {"feed-max", "8M"},  {"redis-flush", "yes"},     {"log-level", "warning"}};
    struct buffer why = {0};

    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++)
        check(option_set(settings_find(defaults[i][0]), settings, defaults[i][1], &why) == 0);
    settings->gossip.given = false;
}

// With another client port, the other ports are any free ones, so that several nodes can run.
static void endpoint_default(const struct settings *settings, struct endpoint *endpoint,
                             const char *host, uint16_t port)
{
    if (endpoint->given)
        return;
    *endpoint =
        (struct endpoint){.port = settings->listen.port == PORT_CLIENT ? port : 0, .given = true};
    (void)snprintf(endpoint->host, sizeof endpoint->host, "%s", host);
}

static bool knows_other_nodes(const char *data)
{
    struct known known = {0};
    bool has_others;

    known_load(&known, data);
    has_others = known.count;
    known_done(&known);
    return has_others;
}

int dev_prepare(struct settings *settings, struct buffer *why)
{
    if (settings->join_count || settings->founder_count || settings->bootstrap_regions[0] ||
        settings->replace || settings->rebuild || settings->processes.count > 1 ||
        !settings->weight)
        return option_refuse(why, "--dev runs one node with one process: omit join, bootstrap, "
                                  "bootstrap-regions, processes, weight, --replace and --rebuild");
    if (settings->data && knows_other_nodes(settings->data))
        return option_refuse(why,
                             "--dev: %s belongs to a node of a larger cluster: omit --dev, "
                             "or give another --data DIR",
                             settings->data);
    memcpy(settings->founders[settings->founder_count++], settings->name, sizeof settings->name);
    endpoint_default(settings, &settings->peer, "127.0.0.1", 0);
    endpoint_default(settings, &settings->gossip, "127.0.0.1", PORT_GOSSIP);
    endpoint_default(settings, &settings->http, settings->listen.host, PORT_HTTP);
    endpoint_default(settings, &settings->redis, settings->listen.host, PORT_REDIS);
    return settings->data ? 0 : temporary_create(settings, why);
}

// A port on all interfaces is shown as 127.0.0.1, which also reaches a container's published port.
// A host that the user has advertised, or that a certificate must name, stays.
static const char *address_to_paste(const struct settings *settings, const struct place *place,
                                    char out[ADDRESS_TEXT])
{
    const struct sockaddr *bind = (const struct sockaddr *)&place->bind;
    bool is_named = settings->advertise.given || settings->tls == TLS_REQUIRED;

    if (!address_is_wildcard(bind) || (is_named && place->announced.size))
        return place->text;
    (void)snprintf(out, ADDRESS_TEXT, "127.0.0.1:%u", address_port(bind));
    return out;
}

void dev_announce(const struct settings *settings, const struct places *places)
{
    char texts[3][ADDRESS_TEXT];
    const char *secure = settings->tls == TLS_REQUIRED ? "s" : "";
    const char *client = address_to_paste(settings, &places->client, texts[0]);
    const char *http = address_to_paste(settings, &places->http, texts[1]);
    const char *redis = settings->advertise_redis.given
                            ? places->redis.text
                            : address_to_paste(settings, &places->redis, texts[2]);

    (void)printf("quorate is ready: one development node, without replication.\n\n"
                 "  Native    quorate -e %s put greeting hello\n"
                 "  Redis     redis-cli -u redis%s://%s set greeting hello\n"
                 "  HTTP      curl -X PUT -d hello http%s://%s/kv/web/greeting\n"
                 "  DynamoDB  aws --endpoint-url http%s://%s --region local --no-sign-request "
                 "dynamodb list-tables\n"
                 "  Status    http%s://%s/\n\n"
                 "The data in %s is %s when the node stops. Press Ctrl-C to stop it.\n",
                 client, secure, redis, secure, http, secure, http, secure, http, settings->data,
                 cleaner.pid ? "deleted" : "kept");
    (void)fflush(stdout);
}
