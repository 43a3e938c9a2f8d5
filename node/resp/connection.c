// SPDX-License-Identifier: Apache-2.0
#include "node/resp/connection.h"

#include "base/check.h"
#include "base/err.h"
#include "node/resp/info.h"
#include "node/resp/listing/glob.h"

#include <inttypes.h>
#include <stdlib.h>

// ---- simple ones --------------------------------------------------------------------------------

static void answer_wrong_number(struct task *task)
{
    say_error(task, "ERR wrong number of arguments for '%s' command", task->command->name);
}

void connection_ping(struct task *task)
{
    if (task->count > 2) {
        answer_wrong_number(task);
    } else if (task->count == 2) {
        say_text(task, task->args[1]);
    } else {
        resp_simple(task_out(task), "PONG");
        task_done(task);
    }
}

void connection_echo(struct task *task)
{
    say_text(task, task->args[1]);
}

void connection_ok(struct task *task)
{
    say_ok(task);
}

void connection_time(struct task *task)
{
    uint64_t now_ms = sessions_time_ms(task->session->all);
    struct resp_out out = task_out(task);

    resp_array(out, 2);
    resp_decimal(out, (int64_t)(now_ms / 1000));
    resp_decimal(out, (int64_t)(now_ms % 1000 * 1000));
    task_done(task);
}

void connection_quit(struct task *task)
{
    task->session->is_over = true;
    say_ok(task);
}

void connection_stranger(struct task *task)
{
    task->session->is_over = true;
    task_done(task);
}

// ---- who speaks, and how ------------------------------------------------------------------------

static bool is_name(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (name.data[i] < '!' || name.data[i] > '~')
            return false;
    }
    return name.size <= 256;
}

static bool set_name(struct task *task, struct slice name)
{
    struct session *session = task->session;

    if (!is_name(name)) {
        say_error(task, "ERR Client names cannot contain spaces, newlines or special characters.");
        return false;
    }
    free(session->name);
    session->name = NULL;
    if (name.size) {
        session->name = memory_new(name.size + 1);
        memcpy(session->name, name.data, name.size);
    }
    return true;
}

static void answer_hello(struct task *task)
{
    const struct session *session = task->session;
    struct resp_out out = task_out(task);

    resp_map(out, 7);
    resp_word(out, "server");
    resp_word(out, "redis");
    resp_word(out, "version");
    resp_word(out, REDIS_VERSION);
    resp_word(out, "proto");
    resp_number(out, session->is_3 ? 3 : 2);
    resp_word(out, "id");
    resp_number(out, (int64_t)session->id);
    resp_word(out, "mode");
    resp_word(out, session->all->is_cluster ? "cluster" : "standalone");
    resp_word(out, "role");
    resp_word(out, "master");
    resp_word(out, "modules");
    resp_array(out, 0);
    task_done(task);
}

static void make_login(struct task *task, uint32_t part, struct request *out)
{
    const struct slice *password = task->state; // the name stands before it

    (void)part;
    *out = (struct request){.method = METHOD_LOGIN, .login.password = *password};
    out->login.user = password == &task->args[1] ? slice_of_text("default") : password[-1];
}

// False: it is answered why not.
static bool is_let_in(struct task *task, const struct reply *reply)
{
    if (reply->err == ERR_DENIED)
        say_error(task, "WRONGPASS invalid username-password pair or user is disabled.");
    else if (reply->err)
        say_failure(task, reply->err, reply->text);
    return !reply->err;
}

static bool hello_options(struct task *task)
{
    uint32_t at = 2;

    while (at < task->count) {
        bool is_auth = word_is(task->args[at], "auth") && at + 2 < task->count;
        bool is_name = word_is(task->args[at], "setname") && at + 1 < task->count;

        if (!is_auth && !is_name) {
            say_error(task, "ERR Syntax error in HELLO option '%.*s'",
                      (int)(task->args[at].size < 128 ? task->args[at].size : 128),
                      (const char *)task->args[at].data);
            return false;
        }
        if (is_name && !set_name(task, task->args[at + 1]))
            return false;
        if (is_auth)
            task->state = &task->args[at + 2];
        at += is_auth ? 3 : 2;
    }
    return true;
}

static void greet(struct task *task)
{
    task->session->is_3 = task->number == 3;
    answer_hello(task);
}

// Programs may give any name while nobody is asked for one, as to a Redis without passwords.
static void take_hello(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    if (is_let_in(task, reply))
        greet(task);
}

static void begin_hello(struct task *task)
{
    static const struct round login = {
        .make = make_login, .take = take_hello, .wants_errors = true};
    const struct session *session = task->session;

    if (task->state)
        task_ask(task, &login, 1);
    else if (session->all->calls->knows(session->client))
        greet(task);
    else
        say_error(task, "NOAUTH HELLO must be called with the client already authenticated, "
                        "otherwise the HELLO <proto> AUTH <user> <pass> option can be used to "
                        "authenticate the client and select the RESP protocol version at the "
                        "same time");
}

void connection_hello(struct task *task)
{
    task->number = task->session->is_3 ? 3 : 2;
    if (task->count > 1 && !typed_integer(task->args[1], &task->number))
        say_error(task, "ERR Protocol version is not an integer or out of range");
    else if (task->number != 2 && task->number != 3)
        say_error(task, "NOPROTO unsupported protocol version");
    else if (hello_options(task))
        begin_hello(task);
}

static void take_auth(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    if (!is_let_in(task, reply))
        return;
    if (reply->login.is_user)
        say_ok(task);
    else
        say_error(task, "ERR AUTH <password> called without any password configured for the "
                        "default user. Are you sure your configuration is correct?");
}

void connection_auth(struct task *task)
{
    static const struct round login = {.make = make_login, .take = take_auth, .wants_errors = true};

    if (task->count > 3) {
        say_syntax(task);
        return;
    }
    task->state = &task->args[task->count - 1];
    task_ask(task, &login, 1);
}

void connection_select(struct task *task)
{
    int64_t database;

    if (!task_integer(task, 1, &database))
        return;
    if (database < 0 || database >= SESSION_DATABASES) {
        say_error(task, "ERR DB index is out of range");
        return;
    }
    task->session->scope.database = (uint8_t)database;
    say_ok(task);
}

void connection_reset(struct task *task)
{
    struct session *session = task->session;

    session_end_multi(session);
    free(session->name);
    session->name = NULL;
    session->scope = (struct scope){0, LEVEL_DEFAULT, LEVEL_DEFAULT, LEVEL_DEFAULT, LEVEL_DEFAULT};
    session->is_3 = false;
    session->all->calls->log_out(session->client);
    resp_simple(task_out(task), "RESET");
    task_done(task);
}

// ---- CLIENT -------------------------------------------------------------------------------------

static void client_id(struct task *task)
{
    say_number(task, (int64_t)task->session->id);
}

static void client_getname(struct task *task)
{
    if (task->session->name)
        say_text(task, slice_of_text(task->session->name));
    else
        say_null(task);
}

static void client_setname(struct task *task)
{
    if (set_name(task, task->args[2]))
        say_ok(task);
}

static void client_setinfo(struct task *task)
{
    struct slice value = task->args[3];

    task->session->is_library = true;
    if (word_is(task->args[2], "lib-name")) // frameworks add their own name
        task->session->is_lettuce =
            value.size && memmem(value.data, value.size, "Lettuce", strlen("Lettuce"));
    if (word_is(task->args[2], "lib-name") || word_is(task->args[2], "lib-ver"))
        say_ok(task);
    else
        say_error(task, "ERR Unrecognized option '%.*s'", (int)task->args[2].size,
                  (const char *)task->args[2].data);
}

static void client_info(struct task *task)
{
    const struct session *session = task->session;
    struct buffer text = {0};

    buffer_add_format(&text, "id=%" PRIu64 " addr=", session->id);
    if (session->all->calls->add_peer)
        session->all->calls->add_peer(session->client, &text);
    buffer_add_format(&text, " name=%s db=%d multi=%d resp=%d\n",
                      session->name ? session->name : "", session->scope.database,
                      session->multi == MULTI_NONE ? -1 : (int)session->queued_count,
                      session->is_3 ? 3 : 2);
    say_text(task, buffer_slice(&text));
    buffer_done(&text);
}

void connection_client(struct task *task)
{
    static const struct subcommand list[] = {{"id", 2, 2, client_id},
                                             {"getname", 2, 2, client_getname},
                                             {"setname", 3, 3, client_setname},
                                             {"setinfo", 4, 4, client_setinfo},
                                             {"info", 2, 2, client_info},
                                             {"list", 2, 2, client_info},
                                             {"no-evict", 3, 3, say_ok},
                                             {"no-touch", 3, 3, say_ok},
                                             {NULL, 0, 0, NULL}};

    task_subcommand(task, list);
}

// ---- CONFIG, COMMAND ----------------------------------------------------------------------------

static void config_get(struct task *task)
{
    static const char *const rows[][2] = {{"appendonly", "yes"}, {"databases", "16"},
                                          {"maxmemory", "0"},    {"maxmemory-policy", "noeviction"},
                                          {"save", ""},          {"timeout", "0"}};
    enum { ROWS = sizeof rows / sizeof rows[0] };
    bool wanted[ROWS] = {false};
    struct arena arena = {0};
    struct resp_out out;
    size_t count = 0;

    for (uint32_t i = 2; i < task->count; i++) {
        const struct glob *glob = glob_compile(&arena, task->args[i]);

        for (size_t row = 0; row < ROWS; row++)
            wanted[row] |= glob_matches(glob, slice_of_text(rows[row][0]));
        arena_reset(&arena);
    }
    arena_done(&arena);
    for (size_t row = 0; row < ROWS; row++)
        count += wanted[row];
    out = task_out(task);
    resp_map(out, count);
    for (size_t row = 0; row < ROWS; row++) {
        if (!wanted[row])
            continue;
        resp_word(out, rows[row][0]);
        resp_word(out, rows[row][1]);
    }
    task_done(task);
}

static void config_set(struct task *task)
{
    refusals_add(task->session, slice_of_text("config|set"), "it is not supported");
    say_error(task, "ERR Unknown option or number of arguments for CONFIG SET - '%.*s'",
              (int)(task->args[2].size < 128 ? task->args[2].size : 128),
              (const char *)task->args[2].data);
}

void connection_config(struct task *task)
{
    static const struct subcommand list[] = {{"get", 3, UINT32_MAX, config_get},
                                             {"resetstat", 2, 2, say_ok},
                                             {"set", 4, UINT32_MAX, config_set},
                                             {NULL, 0, 0, NULL}};

    task_subcommand(task, list);
}

static void add_command(struct resp_out out, const struct command *command)
{
    resp_array(out, 10);
    resp_word(out, command->name);
    resp_number(out, command->arity);
    resp_set(out, 1);
    resp_simple(out, command->flags & COMMAND_WRITES ? "write" : "readonly");
    resp_number(out, command->first);
    resp_number(out, command->last);
    resp_number(out, command->step);
    resp_set(out, 0);   // categories of access
    resp_array(out, 0); // tips
    resp_array(out, 0); // other ways to find keys
    resp_array(out, 0); // subcommands
}

static void command_all(struct task *task)
{
    struct resp_out out = task_out(task);

    resp_array(out, command_count);
    for (size_t i = 0; i < command_count; i++)
        add_command(out, &commands[i]);
    task_done(task);
}

static void command_info(struct task *task)
{
    struct resp_out out;

    if (task->count == 2) {
        command_all(task);
        return;
    }
    out = task_out(task);
    resp_array(out, task->count - 2);
    for (uint32_t i = 2; i < task->count; i++) {
        const struct command *command = command_find(task->args[i]);

        if (command)
            add_command(out, command);
        else
            resp_null_array(out);
    }
    task_done(task);
}

static void command_size(struct task *task)
{
    say_number(task, (int64_t)command_count);
}

// Not DOCS: redis-cli then goes by what it knows itself.
void connection_command(struct task *task)
{
    static const struct subcommand list[] = {
        {"count", 2, 2, command_size}, {"info", 2, UINT32_MAX, command_info}, {NULL, 0, 0, NULL}};

    if (task->count == 1)
        command_all(task);
    else
        task_subcommand(task, list);
}

// ---- MULTI --------------------------------------------------------------------------------------

void connection_multi(struct task *task)
{
    struct session *session = task->session;

    if (session->multi != MULTI_NONE) {
        say_error(task, "ERR MULTI calls can not be nested");
        return;
    }
    session->multi = MULTI_QUEUES;
    say_ok(task);
}

void connection_exec(struct task *task)
{
    struct session *session = task->session;

    if (session->multi == MULTI_QUEUES) {
        session->multi = MULTI_RUNS;
        session->is_block_due = true;
        task_done(task);
    } else if (session->multi == MULTI_REFUSES) {
        session_end_multi(session);
        say_error(task, "EXECABORT Transaction discarded because of previous errors.");
    } else if (session->multi == MULTI_STALE) {
        session_end_multi(session);
        say_error(task,
                  "%s the transaction waited too long while this node was paused, busy or "
                  "checking a password: nothing was written; retry",
                  session->has_given_up ? "TRYAGAIN" : "EXECABORT");
    } else {
        say_error(task, "ERR EXEC without MULTI");
    }
}

void connection_discard(struct task *task)
{
    if (task->session->multi == MULTI_NONE) {
        say_error(task, "ERR DISCARD without MULTI");
        return;
    }
    session_end_multi(task->session);
    say_ok(task);
}
