// SPDX-License-Identifier: Apache-2.0
// Reports which keys a session is still writing, so that the driver can order the writes of other
// connections after them. The declarations are in session.h.
#include "node/resp/filter.h"
#include "node/resp/task.h"

static bool is_wide(const struct filter *filter)
{
    enum { NARROW_BITS = 16 };
    int bits = 0;

    for (int i = 0; i < SESSION_FILTER_WORDS; i++)
        bits += __builtin_popcountll(filter->words[i]);
    return bits > NARROW_BITS;
}

bool session_is_writing(const struct session *session, const struct command *command,
                        const struct filter *filter, bool counts_wide)
{
    if (session->multi == MULTI_RUNS && filters_meet(&session->queued_writes, filter) &&
        (counts_wide || !is_wide(&session->queued_writes)))
        return true;
    for (uint32_t i = 0; i < session->count; i++) {
        const struct task *task = task_nth(session, i);

        if (!task->is_done && (counts_wide || !is_wide(&task->filter)) &&
            (task->command->flags & (COMMAND_WRITES | COMMAND_ALL)) == COMMAND_WRITES &&
            task_conflicts(task, command, filter))
            return true;
    }
    return false;
}

void write_summary_add(struct write_summary *summary, const struct session *session)
{
    if (session->multi == MULTI_RUNS)
        filter_join(&summary->several, &session->queued_writes);
    for (uint32_t i = 0; i < session->count; i++) {
        const struct task *task = task_nth(session, i);
        uint64_t only = task->filter.only;

        if (task->is_done || !(task->command->flags & COMMAND_WRITES))
            continue;
        filter_join(only ? &summary->all : &summary->several, &task->filter);
        summary->only[only / 64 % WRITE_SUMMARY_WORDS] |= (uint64_t)1 << only % 64;
    }
    filter_join(&summary->all, &summary->several);
}

bool write_summary_meets(const struct write_summary *summary, const struct filter *filter)
{
    if (!filter->only)
        return filters_meet(&summary->all, filter);
    return filters_meet(&summary->several, filter) ||
           summary->only[filter->only / 64 % WRITE_SUMMARY_WORDS] >> filter->only % 64 & 1;
}

bool session_has_write(const struct session *session)
{
    for (uint32_t i = 0; i < session->count; i++) {
        const struct task *task = task_nth(session, i);

        if (!task->is_done && task->command->flags & COMMAND_WRITES)
            return true;
    }
    return session->multi == MULTI_RUNS;
}
