// SPDX-License-Identifier: Apache-2.0
// Runs a program at the leader, which may have no Redis port. The commands are the ordinary ones.
// They run in a session of their own, whose requests the core answers at once from an overlay.
#include "base/check.h"
#include "base/err.h"
#include "node/resp/script/api.h"
#include "node/resp/script/backlog.h"
#include "node/resp/script/bridge.h"
#include "node/resp/script/code.h"
#include "node/resp/script/watched.h"

enum { COMMAND_STEPS = 50, REQUEST_STEPS = 20 };
enum { LARGE_RUN_ENTRIES = COMMIT_RECORDS_MAX / 4 };
enum { SMALL_RUN_BYTES = 1 << 20, ANSWER_SIZE_MAX = 64 << 20 };

struct executor {
    struct budget budget; // first, for has_memory
    struct execution *execution;
    enum code_kind kind;
    enum serving serving; // unless it is SERVING_DONE, the run is void
    struct sessions all;
    struct session session;
    struct resp_args args;
    struct arena arena;
    struct buffer reply;  // of the last command
    struct buffer result; // of the present command or script
    struct buffer answer; // for the client
    struct backlog backlog;
    size_t written_bytes;
    size_t entries;       // that it has listed or written
    bool saw_uncommitted; // in a fingerprint
    struct slice refused;
    enum method denied_method;
    struct slice denied_key;
};

// ---- the session --------------------------------------------------------------------------------

static bool may_continue(const struct executor *self)
{
    return self->serving == SERVING_DONE && !self->budget.is_spent;
}

static int refusal(void *client, const struct request *request, const char **out_why)
{
    struct executor *self = client;
    struct execution *execution = self->execution;
    int err = execution->refusal ? execution->refusal(execution, request, out_why) : 0;

    if (err && !self->denied_key.size) {
        self->denied_method = request->method;
        self->denied_key = arena_copy(&self->arena, request->key);
    }
    return err;
}

// A run that may turn out to be oversized needs the time to get that far.
static uint64_t time_limit_us(const struct executor *self)
{
    if (!self->execution->may_run_long)
        return RUN_SHORT_US;
    return self->execution->is_oversized || self->entries > LARGE_RUN_ENTRIES ? RUN_OVERSIZED_US
                                                                              : RUN_LONG_US;
}

// Loading the pages of a large key costs steps, but none of the script's own processor time.
static void store_ask(struct executor *self, const struct request *request, struct reply *out)
{
    bool is_refunded = request->method == METHOD_GROUP && self->execution->may_run_long &&
                       self->budget.us_max != UINT64_MAX;
    uint64_t before_us = is_refunded ? budget_elapsed_us(&self->budget) : 0;
    uint64_t limit_us = time_limit_us(self);

    self->serving = self->execution->serve(self->execution, request, out);
    if (is_refunded)
        self->budget.us_max += budget_elapsed_us(&self->budget) - before_us;
    if (self->serving != SERVING_DONE)
        return;
    self->entries +=
        request->method == METHOD_GROUP ? out->scan.item_count : method_writes(request->method);
    if (self->budget.us_max != UINT64_MAX)
        self->budget.us_max += time_limit_us(self) - limit_us;
}

static void serve(void *client, const struct request *request, struct reply *out)
{
    struct executor *self = client;
    size_t bytes = request->key.size + request_write(request)->value.size;

    if (may_continue(self)) {
        store_ask(self, request, out);
        self->written_bytes += method_writes(request->method) ? bytes : 0;
        (void)budget_spend(&self->budget, REQUEST_STEPS + self->execution->steps +
                                              (bytes + reply_values_size(out)) / BUDGET_STEP_BYTES);
        if (self->kind == CODE_SCRIPT && self->serving == SERVING_DONE)
            self->serving = backlog_observe(&self->backlog, self->execution, request, out);
    }
    if (!may_continue(self))
        *out = (struct reply){.method = request->method, .err = ERR_INVALID};
}

static void ask(void *client, uint32_t id, const struct request *request)
{
    struct executor *self = client;
    struct reply reply = {.method = request->method};
    const char *why;

    if (id == TASK_ID_NONE) {
        session_reply(&self->session, id, &reply);
        return;
    }
    reply.err = request->is_authorized ? 0 : refusal(self, request, &why);
    if (reply.err)
        reply.text = slice_of_text(why);
    else
        serve(self, request, &reply);
    session_reply(&self->session, id, &reply);
}

static struct buffer *output(void *client)
{
    return &((struct executor *)client)->reply;
}

static bool has_room(void *client, size_t size)
{
    (void)client;
    return size <= ANSWER_SIZE_MAX;
}

// The client's node has authenticated the user.
static bool knows(void *client)
{
    (void)client;
    return true;
}

// Nothing else allocates during a run, so its memory only has to be free, and is not charged.
static bool has_memory(const struct budget *budget)
{
    const struct executor *self = (const struct executor *)budget;
    size_t size = budget->lua_bytes + self->written_bytes + self->result.size + self->answer.size;

    return size <= SMALL_RUN_BYTES || self->execution->has_memory(self->execution, size);
}

static void session_open(struct executor *self, uint8_t database, bool is_3)
{
    static const struct session_calls calls = {.ask = ask,
                                               .refusal = refusal,
                                               .output = output,
                                               .has_room = has_room,
                                               .knows = knows,
                                               .serve = serve};
    const struct execution *execution = self->execution;

    self->all = (struct sessions){.calls = &calls,
                                  .value_max = execution->value_max,
                                  .commands_max = 1,
                                  .held_max = ANSWER_SIZE_MAX,
                                  .now_ms = execution->now_ms,
                                  .expiry_ms = execution->expiry_ms};
    if (execution->topology)
        sessions_learn(&self->all, execution->topology, execution->seed); // SPOP draws from it
    self->all.has_ranks = true;
    self->all.may_submit = false;
    session_init(&self->session, &self->all, self);
    self->session.scope.database = database;
    self->session.is_3 = is_3;
}

static bool call(void *data, const struct slice *args, uint32_t count, struct slice *out_reply)
{
    struct executor *self = data;

    self->reply.size = 0;
    backlog_command_begin(&self->backlog, args, count);
    session_run(&self->session, args, count);
    while (self->session.is_due)
        session_work(&self->session);
    check(session_is_idle(&self->session));
    backlog_command_end(&self->backlog, &self->reply);
    (void)budget_spend(&self->budget, COMMAND_STEPS + count + self->reply.size / BUDGET_STEP_BYTES);
    *out_reply = buffer_slice(&self->reply);
    return may_continue(self);
}

// ---- the code -----------------------------------------------------------------------------------

static uint64_t fingerprint_read(struct executor *self, struct slice key)
{
    struct request request = {.method = METHOD_GROUP, .bucket = self->execution->bucket};
    struct reply reply;
    uint64_t sum = 0;

    self->all.key.size = 0;
    group_encode(key, (struct slice){0}, &self->all.key);
    request.key = buffer_slice(&self->all.key);
    do {
        serve(self, &request, &reply);
        for (uint32_t i = 0; i < reply.scan.item_count; i++) {
            sum += watched_fingerprint(&reply.scan.items[i]);
            self->saw_uncommitted |=
                reply.scan.items[i].versions->dot.actor == DOT_UNCOMMITTED.actor;
        }
        request.list.after = reply.after;
    } while (reply.more);
    return sum;
}

static bool watched_keys_match(struct executor *self, struct reader *code)
{
    for (uint64_t left = reader_varint(code); left && !code->failed; left--) {
        uint64_t found = fingerprint_read(self, code_read_sized(code));

        if (self->kind == CODE_WATCH)
            buffer_add_u64(&self->answer, found);
        else if (found != reader_u64(code))
            return false;
    }
    return true;
}

// Parses the next command into self->args. Returns NULL at the end, or after failing the reader.
static const struct command *command_next(struct executor *self, struct reader *code)
{
    struct resp_scan scan = {.bulk_max = SIZE_MAX, .size_max = SIZE_MAX};
    size_t size = reader_left(code);
    const struct command *command = NULL;

    if (!size || code->failed)
        return NULL;
    if (!resp_command_read(&scan, slice_of(code->at, size), &self->args, &size) && self->args.count)
        command = command_for(&self->args);
    (void)reader_slice(code, size);
    code->failed |= !command || !command->name;
    return code->failed ? NULL : command;
}

// Only Lua has a time limit, so that a slow machine does not make a block decline.
static struct budget *timed_budget(struct executor *self)
{
    self->budget.us_max = time_limit_us(self);
    return &self->budget;
}

static void part_end(struct executor *self, bool keeps)
{
    if (self->execution->end_part)
        self->execution->end_part(self->execution, keeps);
}

static void script_run(struct executor *self, const struct script *script, struct resp_out out)
{
    const struct script_host host = {
        call,         self,           timed_budget(self),
        &self->arena, &self->refused, self->execution->seed + self->budget.steps};

    self->session.is_3 = false;
    part_end(self, true);
    part_end(self, bridge_run(script, &host, out) && may_continue(self));
    self->session.is_3 = out.is_3;
    if (self->serving == SERVING_UNDECLARED && self->kind != CODE_SCRIPT) { // its block continues
        self->serving = SERVING_DONE;
        out.to->size = 0;
        resp_error(out, slice_of_text("ERR " SCRIPT_KEYS_RULE ": nothing was written"));
    }
}

// Returns false if the program must stop.
static bool command_run(struct executor *self, const struct command *command)
{
    const struct resp_out out = {&self->result, self->session.is_3};
    struct slice reply = {0};
    struct script script;

    if (self->kind == CODE_COMPILE)
        (void)bridge_compile(self->args.items[self->args.count - 1], timed_budget(self), out);
    else if (command->start == script_evalsha)
        resp_error(out, slice_of_text(SCRIPT_UNKNOWN));
    else if (command->start == watched_watch || command->start == watched_unwatch)
        resp_simple(out, "OK");
    else if (bridge_script(command, &self->args, &script))
        script_run(self, &script, out);
    else if (!command_is_scriptable(command) ||
             !call(self, self->args.items, self->args.count, &reply))
        return false;
    reply = reply.size ? reply : buffer_slice(&self->result);
    if (self->kind == CODE_PARTS)
        buffer_add_varint(&self->answer, reply.size);
    buffer_add_slice(&self->answer, reply);
    buffer_done(&self->result);
    return may_continue(self);
}

// As in Redis, a command that fails does not stop the others.
static enum execution_end code_run(struct executor *self, struct reader *code)
{
    const struct resp_out out = {&self->answer, self->session.is_3};
    const struct command *command;

    if (!watched_keys_match(self, code)) {
        resp_null_array(out);
        return EXECUTION_ABORTS;
    }
    if (self->kind == CODE_WATCH && self->saw_uncommitted) // the commit changes the fingerprint
        return EXECUTION_DEFERRED;
    if (self->kind == CODE_BLOCK)
        resp_array(out, reader_varint(code));
    if (self->kind == CODE_SCRIPT)
        buffer_add_slice(&self->backlog.progress, code_read_sized(code));
    while ((command = command_next(self, code))) {
        if (!command_run(self, command))
            return EXECUTION_DECLINED;
    }
    return code->failed ? EXECUTION_DECLINED : EXECUTION_COMMITS;
}

// ---- the result ---------------------------------------------------------------------------------

static enum verdict verdict_of(const struct executor *self)
{
    if (self->backlog.state == BACKLOG_REDUCED)
        return VERDICT_CONTINUES;
    if (self->budget.lacks_memory || !has_memory(&self->budget))
        return VERDICT_NO_MEMORY;
    if (self->serving == SERVING_UNDECLARED)
        return VERDICT_UNDECLARED_KEY;
    return self->budget.is_spent ? VERDICT_TOO_LONG : VERDICT_ANSWERED;
}

// Commands and blocks that exceed a limit can still run in several steps. Scripts cannot.
static void result_write(struct executor *self, enum execution_end end)
{
    struct execution *execution = self->execution;
    enum verdict verdict = verdict_of(self);

    if (verdict == VERDICT_ANSWERED)
        execution->end = end;
    else if (verdict == VERDICT_CONTINUES)
        execution->end = EXECUTION_COMMITS;
    else if (verdict == VERDICT_TOO_LONG && !execution->may_run_long)
        execution->end = EXECUTION_POSTPONED;
    else if (verdict == VERDICT_NO_MEMORY || self->kind == CODE_SCRIPT)
        execution->end = EXECUTION_ABORTS;
    else
        execution->end = EXECUTION_DECLINED;
    execution->is_unfinished = verdict == VERDICT_CONTINUES;
    buffer_add_u8(&execution->output, (uint8_t)verdict);
    buffer_add_u8(&execution->output, (uint8_t)self->denied_method);
    code_add_sized(self->denied_key, &execution->output);
    code_add_sized(self->refused, &execution->output);
    if (verdict == VERDICT_ANSWERED)
        buffer_add_slice(&execution->output, buffer_slice(&self->answer));
    else if (verdict == VERDICT_CONTINUES)
        buffer_add_slice(&execution->output, buffer_slice(&self->backlog.progress));
}

void executor_run(struct execution *execution, uint64_t (*cpu_us)(void))
{
    struct reader code = reader_of(execution->code);
    struct executor self = {.execution = execution, .kind = (enum code_kind)reader_u8(&code)};
    bool is_3 = reader_u8(&code), is_long = execution->may_run_long;
    uint8_t database = reader_u8(&code);

    execution->end = EXECUTION_DECLINED;
    if (self.kind > CODE_BLOCK || database >= SESSION_DATABASES)
        return;
    self.budget = (struct budget){.cpu_us = cpu_us,
                                  .steps_max = is_long ? RUN_LONG_STEPS : RUN_SHORT_STEPS,
                                  .us_max = UINT64_MAX,
                                  .has_memory = has_memory};
    if (execution->is_oversized && self.kind == CODE_COMMAND) // a huge value costs many steps
        self.budget.steps_max *= IN_PARTS_FACTOR;
    budget_begin(&self.budget);
    session_open(&self, database, is_3);
    result_write(&self, code_run(&self, &code));
    execution->elapsed_us = budget_elapsed_us(&self.budget);
    session_done(&self.session);
    sessions_done(&self.all);
    resp_args_done(&self.args);
    backlog_done(&self.backlog);
    arena_done(&self.arena);
    buffer_done(&self.reply);
    buffer_done(&self.answer);
}
