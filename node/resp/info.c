// SPDX-License-Identifier: Apache-2.0
// Client libraries send INFO when they connect, so it never fails and does not wait long. A field
// whose value is not known is left out.
#include "node/resp/info.h"

#include "node/data/status.h"

#include <inttypes.h>

enum section {
    SERVER,
    CLIENTS,
    MEMORY,
    PERSISTENCE,
    STATS,
    REPLICATION,
    REFUSED,
    CLUSTER,
    KEYSPACE
};

enum { SIZES_TIMEOUT_MS = 250 };

struct info {
    bool has_memory;
    uint64_t memory_bytes;
    struct bucket_size databases[SESSION_DATABASES];
};

// ---- the sections -------------------------------------------------------------------------------

static void add_server(const struct task *task, struct buffer *text)
{
    const struct sessions *all = task->session->all;
    uint64_t up_s = (all->now_ms - all->started_ms) / 1000;

    buffer_add_format(text,
                      "redis_version:" REDIS_VERSION "\r\nredis_mode:%s\r\n"
                      "quorate_version:" QUORATE_VERSION "\r\nrun_id:%016" PRIx64 "%024d\r\n"
                      "uptime_in_seconds:%" PRIu64 "\r\nuptime_in_days:%" PRIu64 "\r\n",
                      all->is_cluster ? "cluster" : "standalone", all->self, 0, up_s,
                      up_s / (24 * 3600));
}

static void add_clients(const struct task *task, struct buffer *text)
{
    buffer_add_format(text, "connected_clients:%" PRIu32 "\r\nblocked_clients:0\r\n",
                      task->session->all->clients);
}

static void add_memory(const struct task *task, struct buffer *text)
{
    const struct info *info = task->state;

    if (info->has_memory)
        buffer_add_format(text, "used_memory:%" PRIu64 "\r\nused_memory_human:%.2fM\r\n",
                          info->memory_bytes, (double)info->memory_bytes / (1 << 20));
    buffer_add_format(text, "maxmemory:0\r\nmaxmemory_human:0B\r\nmaxmemory_policy:noeviction\r\n");
}

static void add_persistence(const struct task *task, struct buffer *text)
{
    (void)task;
    buffer_add_format(text, "loading:0\r\nrdb_bgsave_in_progress:0\r\naof_enabled:1\r\n"
                            "aof_rewrite_in_progress:0\r\n");
}

static void add_stats(const struct task *task, struct buffer *text)
{
    const struct sessions *all = task->session->all;

    buffer_add_format(text,
                      "total_connections_received:%" PRIu64 "\r\ntotal_commands_processed:%" PRIu64
                      "\r\nevicted_keys:0\r\nkeyspace_hits:%" PRIu64 "\r\nkeyspace_misses:%" PRIu64
                      "\r\nnonatomic_requests:%" PRIu64 "\r\n",
                      all->last_id, all->commands, all->hits, all->misses, all->nonatomic);
}

static void add_replication(const struct task *task, struct buffer *text)
{
    (void)task;
    buffer_add_format(text, "role:master\r\nconnected_slaves:0\r\n");
}

static void add_refused(const struct task *task, struct buffer *text)
{
    const struct refusals *table = &task->session->all->refusals;

    for (uint32_t i = 0; i < table->count; i++)
        buffer_add_format(text, "refused_%s:%" PRIu64 "\r\n", table->rows[i].name,
                          table->rows[i].count);
}

static void add_cluster(const struct task *task, struct buffer *text)
{
    buffer_add_format(text, "cluster_enabled:%d\r\n", task->session->all->is_cluster);
}

static void add_keyspace(const struct task *task, struct buffer *text)
{
    const struct info *info = task->state;

    for (int i = 0; i < SESSION_DATABASES; i++) {
        const struct bucket_size *size = &info->databases[i];

        if (size->groups)
            buffer_add_format(text,
                              "db%d:keys=%" PRIu64 ",expires=%" PRIu64 ",avg_ttl=%" PRIu64 "\r\n",
                              i, size->groups, size->expiring,
                              size->expiring ? size->ttl_s / size->expiring * 1000 : 0);
    }
}

static const struct {
    const char *name;
    void (*add)(const struct task *task, struct buffer *text);
} sections[] = {
    [SERVER] = {"Server", add_server},      [CLIENTS] = {"Clients", add_clients},
    [MEMORY] = {"Memory", add_memory},      [PERSISTENCE] = {"Persistence", add_persistence},
    [STATS] = {"Stats", add_stats},         [REPLICATION] = {"Replication", add_replication},
    [REFUSED] = {"Refused", add_refused},   [CLUSTER] = {"Cluster", add_cluster},
    [KEYSPACE] = {"Keyspace", add_keyspace}};

enum { SECTIONS = sizeof sections / sizeof sections[0] };

// ---- INFO ---------------------------------------------------------------------------------------

static bool wants(const struct task *task, unsigned section)
{
    return task->options >> section & 1;
}

static void info_answer(struct task *task)
{
    struct buffer text = {0};

    for (unsigned i = 0; i < SECTIONS; i++) {
        if (!wants(task, i))
            continue;
        buffer_add_format(&text, "%s# %s\r\n", text.size ? "\r\n" : "", sections[i].name);
        sections[i].add(task, &text);
    }
    say_text(task, buffer_slice(&text));
    buffer_done(&text);
}

// Any user may see the totals, as in `quorate cluster status`.
static void info_make(struct task *task, uint32_t part, struct request *out)
{
    if (part == 0 && wants(task, MEMORY)) {
        request_init(out, METHOD_STATUS);
        return;
    }
    request_init(out, METHOD_SIZES);
    out->list.prefix = slice_of_text("$redis.");
    out->timeout_ms = SIZES_TIMEOUT_MS;
    out->is_authorized = true;
}

static void info_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct info *info = task->state;

    (void)part;
    if (reply->err)
        return;
    if (reply->method == METHOD_STATUS) {
        info->has_memory = true;
        info->memory_bytes = reply->status->memory_bytes + task->session->all->held;
        return;
    }
    for (uint32_t i = 0; i < reply->sizes.count; i++) {
        for (int database = 0; database < SESSION_DATABASES; database++) {
            if (slice_equal(reply->sizes.items[i].bucket, database_bucket((uint8_t)database)))
                info->databases[database] = reply->sizes.items[i];
        }
    }
}

static uint32_t sections_named(struct slice name)
{
    if (word_is(name, "all") || word_is(name, "default") || word_is(name, "everything"))
        return UINT32_MAX;
    for (unsigned i = 0; i < SECTIONS; i++) {
        if (word_is(name, sections[i].name))
            return 1u << i;
    }
    return 0;
}

// Every node accepts writes, so it is a master, with a replication offset of 0 and no replicas.
void info_role(struct task *task)
{
    struct resp_out out = task_out(task);

    resp_array(out, 3);
    resp_word(out, "master");
    resp_number(out, 0);
    resp_array(out, 0);
    task_done(task);
}

void info_info(struct task *task)
{
    static const struct round round = {
        .make = info_make, .take = info_take, .end = info_answer, .wants_errors = true};

    task->session->is_library = true; // older versions of ioredis send only this ready check
    task->options = task->count == 1 ? UINT32_MAX : 0;
    for (uint32_t i = 1; i < task->count; i++)
        task->options |= sections_named(task->args[i]);
    task->state = arena_new(&task->arena, sizeof(struct info));
    task_ask(task, &round, (uint32_t)wants(task, MEMORY) + wants(task, KEYSPACE));
}

// ---- WAIT ---------------------------------------------------------------------------------------

// A write is answered once its quorum has stored it, and later acknowledgements are not reported to
// the session. Waiting could therefore not raise the number.
void info_wait(struct task *task)
{
    const struct session *session = task->session;
    uint32_t stored = session->acks_min ? session->acks_min : session->all->replicas;
    int64_t number;

    if (!task_integer(task, 1, &number))
        return;
    if (!typed_integer(task->args[2], &number))
        say_error(task, "ERR timeout is not an integer or out of range");
    else if (number < 0)
        say_error(task, "ERR timeout is negative");
    else
        say_number(task, stored ? stored - 1 : 0);
}

// ---- SLOWLOG ------------------------------------------------------------------------------------

static void slow_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    request_init(out, METHOD_SLOW);
    out->slow.reset = task->options;
}

static void add_detail(struct task *task, const char *name, struct slice text)
{
    struct buffer detail = {0};

    buffer_add_format(&detail, "%s=", name);
    buffer_add_slice(&detail, text);
    resp_text(task_out(task), buffer_slice(&detail));
    buffer_done(&detail);
}

// Redis has the command's arguments in the fourth place, and the client's name in the last. Here
// they are the request to the store with its times, and the user.
static void add_slow(struct task *task, const struct slow_request *slow)
{
    struct resp_out out = task_out(task);

    resp_array(out, 6);
    resp_number(out, (int64_t)slow->id);
    resp_number(out, (int64_t)(slow->at_ms / 1000));
    resp_number(out, (int64_t)slow->total_us);
    resp_array(out, 8);
    resp_text(out, slow->method);
    resp_text(out, slow->key);
    add_detail(task, "bucket", slow->bucket);
    add_detail(task, "result", slice_of_text(slow->err ? err_code(slow->err) : "OK"));
    resp_word(out, arena_text(&task->arena, "queue_us=%" PRIu64, slow->queue_us));
    resp_word(out, arena_text(&task->arena, "disk_us=%" PRIu64, slow->disk_us));
    add_detail(task, "replica", slow->replica);
    resp_word(out, arena_text(&task->arena, "replica_us=%" PRIu64, slow->replica_us));
    if (slow->host.size)
        resp_word(out, arena_text(&task->arena, "%.*s:%" PRIu32, (int)slow->host.size,
                                  (const char *)slow->host.data, slow->port));
    else
        resp_text(out, slow->forwarded_by);
    resp_text(out, slow->user);
}

static void slow_get_take(struct task *task, uint32_t part, const struct reply *reply)
{
    uint32_t count = reply->slow.count;

    (void)part;
    if (task->number >= 0 && task->number < count)
        count = (uint32_t)task->number;
    resp_array(task_out(task), count);
    for (uint32_t i = 0; i < count; i++)
        add_slow(task, &reply->slow.requests[i]);
    task_done(task);
}

static void slow_get(struct task *task)
{
    static const struct round round = {.make = slow_make, .take = slow_get_take};

    task->number = 10;
    task->options = false;
    if (task->count == 3 && (!typed_integer(task->args[2], &task->number) || task->number < -1))
        say_error(task, "ERR count should be greater than or equal to -1");
    else
        task_ask(task, &round, 1);
}

static void slow_count_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    if (task->options)
        say_ok(task);
    else
        say_number(task, reply->slow.count);
}

static void slow_count(struct task *task)
{
    static const struct round round = {.make = slow_make, .take = slow_count_take};

    task->options = word_is(task->args[1], "reset");
    task_ask(task, &round, 1);
}

static void slow_help(struct task *task)
{
    static const char *const lines[] = {
        "SLOWLOG GET [count]: this node's latest slow requests; 10 by default, all with -1",
        "SLOWLOG LEN: how many there are", "SLOWLOG RESET: empty the log"};

    resp_array(task_out(task), sizeof lines / sizeof *lines);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        resp_simple(task_out(task), lines[i]);
    task_done(task);
}

void info_slowlog(struct task *task)
{
    static const struct subcommand list[] = {{"get", 2, 3, slow_get},
                                             {"len", 2, 2, slow_count},
                                             {"reset", 2, 2, slow_count},
                                             {"help", 2, 2, slow_help},
                                             {NULL, 0, 0, NULL}};

    task_subcommand(task, list);
}
