// SPDX-License-Identifier: Apache-2.0
// Fingerprints are read under the keys' locks. A fault can break those, so a watched string is also
// committed by compare-and-set.
#include "node/resp/locked/watch.h"

#include "node/resp/locked/api.h"
#include "node/resp/script/api.h"
#include "node/resp/script/watched.h"

static void refuse(struct task *task, const char *why)
{
    say_refused(task, "NOTSUPPORTED", why);
}

static bool is_watched(const struct task *task, struct slice key)
{
    return task->command->start == watched_watch || watched_key_is(task->session, key);
}

void watch_job_start(struct task *task, struct key_list list, atomic_run *run)
{
    atomic_start(task, &(struct atomic_job){.run = run,
                                            .give_up = refuse,
                                            .is_3 = task->session->is_3,
                                            .is_watched = is_watched,
                                            .list = list});
}

bool watch_compare(struct task *task, const struct draft *first)
{
    bool is_unchanged = true;

    for (uint32_t i = 0; i < first->list.count; i++) {
        const struct draft *draft = first->drafts[i];

        if (is_watched(task, draft->key))
            is_unchanged &= watched_key_note(task->session, draft->key, draft->fingerprint);
    }
    return is_unchanged;
}

static bool run(struct task *task, struct draft *draft, struct resp_out out)
{
    (void)watch_compare(task, draft);
    if (task->command->start == watched_watch)
        resp_simple(out, "OK");
    else
        buffer_add_slice(out.to, draft_run(draft, task->args, task->count));
    return false;
}

void locked_watch(struct task *task, struct key_list list)
{
    watch_job_start(task, list, run);
}
