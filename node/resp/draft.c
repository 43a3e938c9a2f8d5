// SPDX-License-Identifier: Apache-2.0
#include "node/resp/draft.h"

#include "base/check.h"
#include "node/resp/lock.h"
#include "node/resp/single.h"

static void serve(struct task *task, const struct request *request, struct reply *out)
{
    const struct session *session = task->session;

    check(task_is_in_program(task) && task->is_authorized);
    session->all->calls->serve(session->client, request, out);
}

static bool has_succeeded(struct task *task, const struct reply *reply)
{
    if (reply->err)
        say_failure(task, reply->err, reply->text);
    return !reply->err;
}

static bool record_read(struct task *task, unsigned rights, struct draft_value *out)
{
    struct request request;
    struct reply reply;
    struct typed_view view;

    if (!task->is_authorized && !task_authorize(task, task->args[1], rights, 0))
        return false;
    single_make(task, METHOD_GET, 0, &request);
    serve(task, &request, &reply);
    view = view_of(&reply);
    *out = (struct draft_value){.exists = view.kind != TYPED_NOTHING,
                                .is_other_type = reply.err == ERR_KIND,
                                .text = view_text(&view, arena_alloc(&task->arena, VIEW_DIGITS)),
                                .expires_ms = view.expires_ms};
    return (out->is_other_type && !(rights & ACCESS_READ)) || has_succeeded(task, &reply);
}

bool draft_get(struct task *task, struct draft_value *out)
{
    return record_read(task, ACCESS_READ | ACCESS_WRITE, out);
}

bool draft_probe(struct task *task, struct draft_value *out)
{
    return record_read(task, ACCESS_WRITE, out);
}

bool draft_put(struct task *task, struct slice text, const struct draft_value *kept)
{
    struct request request;
    struct reply reply;

    task->keeps_expiry = kept && kept->exists;
    if (task->keeps_expiry)
        task->expires_ms = kept->expires_ms;
    single_make(task, METHOD_PUT, 0, &request);
    task_value(task, text, &request);
    task_expiry(task, &request);
    serve(task, &request, &reply);
    return has_succeeded(task, &reply);
}

bool draft_delete(struct task *task)
{
    struct request request;
    struct reply reply;

    single_make(task, METHOD_DELETE, 0, &request);
    request.removes = REMOVES_RECORD;
    request.write.has_token = true; // a blind delete of a string would stand for its whole key
    serve(task, &request, &reply);
    return has_succeeded(task, &reply);
}
