// SPDX-License-Identifier: Apache-2.0
// Runs a Lua script on drafts.
#include "node/resp/locked/api.h"

#include "base/check.h"
#include "node/resp/locked/atomic.h"
#include "node/resp/script/bridge.h"

static void give_up(struct task *task, const char *why)
{
    say_refused(task, "ERR", why);
}

static bool draft_call(void *data, const struct slice *args, uint32_t count,
                       struct slice *out_reply)
{
    struct draft *draft = data;

    *out_reply = draft_run(draft, args, count);
    return !draft->has_other_key && !draft->is_void;
}

static bool evaluate(struct task *task, struct draft *draft, struct resp_out out)
{
    const struct script_host host = {draft_call,   draft,           draft->budget,
                                     &task->pages, &draft->refused, draft->seed};
    struct script script;

    check(bridge_script(task->command,
                        &(struct resp_args){.items = task->args, .count = task->count}, &script));
    return bridge_run(&script, &host, out);
}

void locked_script(struct task *task, struct key_list list)
{
    atomic_start(task, &(struct atomic_job){.run = evaluate, .give_up = give_up, .list = list});
}
