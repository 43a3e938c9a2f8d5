// SPDX-License-Identifier: Apache-2.0
// Asks all members how they are, through the machine, while somebody looks on. However many do: the
// members are asked once a second at most, and all who look get the same.
//
//   survey_read ─▶ topology ─▶ a status of each member ─▶ overview ─▶ reader->read
#ifndef NODE_IO_FRONTEND_SURVEY_H
#define NODE_IO_FRONTEND_SURVEY_H

#include "node/io/loop/loop.h"
#include "node/io/loop/ticket.h"
#include "node/report/cluster_json.h"
#include "node/report/top.h"

#include <sys/queue.h>

struct survey;

// Somebody who looks; in the caller's memory. Zeroed but for `read` and `data`.
struct survey_reader {
    // NULL: the node has no room to find out.
    void (*read)(void *data, const struct survey *survey);
    void *data;
    struct survey *waits_for; // NULL: none
    TAILQ_ENTRY(survey_reader) entry;
};

TAILQ_HEAD(survey_readers, survey_reader);

struct survey {
    enum method method; // METHOD_STATUS or METHOD_TOP
    struct loop *loop;
    struct tickets *tickets;
    struct ticket_list asked;
    struct survey_readers readers; // that wait
    uv_timer_t timer;              // ends it, outside of the machine's steps
    bool is_under_way;
    uint64_t begun_ms;
    struct topology *topology; // when the survey began; NULL: there is no cluster yet
    struct arena arena;
    struct cluster_report report; // without members if the node had no capacity to ask
    struct member_report *loads;  // METHOD_TOP: by member
    // The results.
    struct overview overview;   // METHOD_STATUS
    struct buffer top, history; // METHOD_TOP, as JSON; empty without a cluster
};

void survey_init(struct survey *survey, enum method method, struct loop *loop,
                 struct tickets *tickets);

// Calls reader->read once: at once when the last overview is fresh, else within about a second.
void survey_read(struct survey *survey, struct survey_reader *reader);

// The reader is gone: it is not called any more.
void survey_forget(struct survey_reader *reader);

// What it holds, once the loop has run out.
void survey_free(struct survey *survey);

#endif
