// SPDX-License-Identifier: Apache-2.0
// The machine answers for each member, if only that it says nothing: so a survey always ends.
#include "node/io/frontend/survey.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/status.h"
#include "node/report/top_json.h"

#include <stdlib.h>

enum {
    FRESH_MS = 950, // for pages that ask each second, and not to the millisecond
    TOP_LIMIT = 10,
    PATIENCE_MS = 900 // with a member that does not answer
};

// ---- questions ----------------------------------------------------------------------------------

static bool ask(struct survey *survey, enum method method, uint64_t about, uint32_t row)
{
    struct request request;
    struct event event = {.kind = EVENT_REQUEST, .request = &request, .who = {.is_node = true}};

    request_init(&request, method);
    request.about = about;
    request.timeout_ms = PATIENCE_MS;
    event.ticket = tickets_add(survey->tickets, &survey->asked, survey, row);
    if (event.ticket)
        loop_step(survey->loop, &event);
    return event.ticket;
}

static void report_begin(struct survey *survey, const struct reply *reply)
{
    arena_reset(&survey->arena);
    topology_free(survey->topology);
    survey->topology = reply->cluster.topology ? topology_clone(reply->cluster.topology) : NULL;
    survey->report = cluster_report_begin(survey->topology, reply->cluster.members,
                                          reply->cluster.member_count, &survey->arena);
    survey->loads = arena_new(&survey->arena, survey->report.count * sizeof *survey->loads);
}

// The reply's texts are gone after the step.
static void member_fill(struct survey *survey, uint32_t index, const struct reply *reply)
{
    struct cluster_member *member = &survey->report.members[index];

    member->err = reply->err;
    if (reply->err)
        return;
    if (reply->method == METHOD_TOP) {
        survey->loads[index].load = load_report_copy(&survey->arena, &reply->load);
        return;
    }
    member->status = *reply->status;
    for (int i = 0; i < STATUS_ROWS; i++) {
        struct slice *text = (void *)((char *)&member->status + status_rows[i].place);

        if (status_rows[i].type == STATUS_TEXT || status_rows[i].type == STATUS_WORD)
            *text = arena_copy(&survey->arena, *text);
    }
}

// ---- the end ------------------------------------------------------------------------------------

static void results_write(struct survey *survey)
{
    struct top top;

    if (survey->method == METHOD_STATUS) {
        survey->report.wall_ms = loop_wall_ms();
        cluster_report_evaluate(&survey->report);
        overview_write(&survey->report, survey->loop->turn.self, &survey->overview);
        return;
    }
    survey->top.size = survey->history.size = 0;
    if (!survey->topology)
        return;
    for (uint32_t i = 0; i < survey->report.count; i++)
        survey->loads[i].err = survey->report.members[i].err;
    top_merge(survey->topology, survey->loads, &survey->arena, &top);
    top_json(&top, TOP_LIMIT, false, &survey->top);
    history_json(&top, &survey->history);
}

static void on_time(uv_timer_t *timer)
{
    struct survey *survey = timer->data;
    struct survey_reader *reader;

    if (survey->asked.count || !survey->is_under_way)
        return;
    if (survey->report.count)
        results_write(survey);
    survey->is_under_way = false;
    while ((reader = TAILQ_FIRST(&survey->readers))) {
        survey_forget(reader);
        reader->read(reader->data, survey->report.count ? survey : NULL);
    }
}

// Within a step of the machine: no further one may begin here.
static void answered(void *holder, struct ticket *ticket, const struct reply *reply)
{
    struct survey *survey = holder;
    uint32_t row = ticket->request_id;

    tickets_remove(survey->tickets, &survey->asked, ticket);
    if (reply->method == survey->method)
        member_fill(survey, row, reply);
    else if (!reply->err)
        report_begin(survey, reply);
    uv_timer_start(&survey->timer, on_time, 0, 0);
}

static void begin(struct survey *survey)
{
    survey->is_under_way = true;
    survey->begun_ms = loop_now_us() / 1000;
    survey->report.count = 0;
    (void)ask(survey, METHOD_TOPOLOGY, survey->loop->turn.self, 0);
    for (uint32_t i = 0; i < survey->report.count && i < MEMBERS_MAX; i++) {
        struct cluster_member *member = &survey->report.members[i];

        member->was_asked = member->view.linked;
        if (member->was_asked && !ask(survey, survey->method, member->view.member.id, i))
            member->err = ERR_OVERLOADED;
    }
    uv_timer_start(&survey->timer, on_time, 0, 0);
}

// ---- readers ------------------------------------------------------------------------------------

void survey_read(struct survey *survey, struct survey_reader *reader)
{
    uint64_t now_ms = loop_now_us() / 1000;

    if (!survey->is_under_way && survey->report.count && now_ms - survey->begun_ms < FRESH_MS) {
        reader->read(reader->data, survey);
        return;
    }
    TAILQ_INSERT_TAIL(&survey->readers, reader, entry);
    reader->waits_for = survey;
    if (!survey->is_under_way)
        begin(survey);
}

void survey_forget(struct survey_reader *reader)
{
    if (reader->waits_for)
        TAILQ_REMOVE(&reader->waits_for->readers, reader, entry);
    reader->waits_for = NULL;
}

void survey_init(struct survey *survey, enum method method, struct loop *loop,
                 struct tickets *tickets)
{
    survey->method = method;
    survey->loop = loop;
    survey->tickets = tickets;
    TAILQ_INIT(&survey->readers);
    survey->asked.answer = answered;
    uv_timer_init(&survey->loop->uv, &survey->timer);
    survey->timer.data = survey;
}

void survey_free(struct survey *survey)
{
    topology_free(survey->topology);
    arena_done(&survey->arena);
    overview_done(&survey->overview);
    buffer_done(&survey->top);
    buffer_done(&survey->history);
}
