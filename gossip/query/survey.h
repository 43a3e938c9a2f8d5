// SPDX-License-Identifier: Apache-2.0
// Whom we asked and what all of them said, taken together. Others can be asked later on: those that
// the first ones named.
#ifndef GOSSIP_QUERY_SURVEY_H
#define GOSSIP_QUERY_SURVEY_H

#include "gossip/query/ask.h"
#include "node/wire/meta.h"

// One that was asked.
struct teller {
    char *text;                  // its address, as typed or as another one told it
    struct swim_address address; // where it was reached; size 0: nowhere
    int err;                     // 0: answered
    struct buffer refusal;       // a sentence that it answered with instead
    uint64_t rtt_us;             // see struct question
    uint64_t took_us;
    struct node_load load;   // node_id 0: not told
    struct node_view *views; // of others
    size_t view_count;
    bool is_refused;          // see struct question
    struct buffer user_state; // `load` points into it
    struct buffer states; // an enum member_state for the first rows of the survey; dead if unknown
};

// Looks at the answer of one teller by itself, before it is taken in.
struct survey_look {
    void (*answered)(void *data, size_t teller, const struct observation *said);
    void *data;
};

struct survey {
    struct teller *tellers;
    size_t count;
    size_t answered;
    struct observation all;
    bool is_widened;  // by SURVEY_OPTIONAL
    uint64_t wall_ms; // when it finished, since 1970
};

// A zeroed survey is empty and ready.
void survey_done(struct survey *survey);

// Asks and takes in. `look` may be NULL.
struct survey_how {
    struct ask_how ask;
    const struct survey_look *look;
};
void survey_ask(struct survey *survey, char *const *addresses, size_t count,
                const struct survey_how *how);

// For a survey without any answer: if one of these addresses answers, the survey starts again with
// that answer alone. Unless `known` is NULL, the answer must name one of its members.
void survey_ask_instead(struct survey *survey, const char *const *addresses, size_t count,
                        const struct observation *known, const struct survey_how *how);

// Takes in one answer, or that there was none: what the two here do for each that they ask.
void survey_take(struct survey *survey, const struct question *question,
                 const struct survey_look *look);

// Which other members are asked. Only one that is required counts as a teller if it fails.
enum survey_scope {
    SURVEY_LIVE,    // those that are alive or suspect, and they are required
    SURVEY_ALL,     // also those that are dead or have left, which are not required
    SURVEY_OPTIONAL // the same members, but none is required
};

// Asks the members that the answers so far name, except at addresses that were asked already.
void survey_ask_rest(struct survey *survey, enum survey_scope scope, const struct survey_how *how);

// When all answers are in; once.
void survey_finish(struct survey *survey);

// For one that did not answer: what failed: counts: what to do.
void survey_write_problem(const struct survey *survey, const struct teller *teller,
                          struct buffer *out);

#endif
