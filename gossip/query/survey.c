// SPDX-License-Identifier: Apache-2.0
#include "gossip/query/survey.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"

#include <stdlib.h>
#include <time.h>

void survey_done(struct survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        free(survey->tellers[i].text);
        free(survey->tellers[i].views);
        buffer_done(&survey->tellers[i].refusal);
        buffer_done(&survey->tellers[i].user_state);
        buffer_done(&survey->tellers[i].states);
    }
    free(survey->tellers);
    observation_done(&survey->all);
    *survey = (struct survey){0};
}

// --- Taking in -----------------------------------------------------------------------------------

static void take_told(struct teller *teller, struct slice user_state)
{
    teller->views = memory_new(META_VIEWS_MAX * sizeof *teller->views);
    if (meta_decode_report(user_state, &teller->load, teller->views, META_VIEWS_MAX,
                           &teller->view_count))
        teller->view_count = 0;
    teller->views = memory_grow(teller->views, (teller->view_count + 1) * sizeof *teller->views);
}

// These records belong to the teller's answer, and do not count as another one.
static void take_forgotten(struct observation *observation, const struct teller *teller)
{
    struct buffer unused = {0};

    if (teller->load.forgotten.size &&
        !observation_take(observation, teller->load.forgotten, &unused))
        observation->answers--;
    buffer_done(&unused);
}

static int read_refusal(struct slice answer, struct teller *teller)
{
    struct message message;

    if (message_decode(answer, &message) || message.type != MESSAGE_ERROR)
        return ERR_PROTOCOL;
    buffer_add_slice(&teller->refusal, message.payload);
    return ERR_PRECONDITION;
}

// A node names itself in its answer. Any other member is recognized by its address.
static bool is_own_record(const struct teller *teller, const struct observed *record)
{
    if (teller->load.node_id)
        return member_read_name(slice_of_text(record->name)) == teller->load.node_id;
    return record->state == MEMBER_ALIVE && swim_address_equal(&record->address, &teller->address);
}

static void take_states(struct observation *all, struct teller *teller,
                        const struct observation *said)
{
    for (size_t i = 0; i < all->count; i++) {
        struct observed *row = &all->rows[i], own;
        ptrdiff_t at = names_find(&said->names, slice_of_text(row->name));

        buffer_add_u8(&teller->states,
                      (uint8_t)(at == NAMES_NONE ? MEMBER_DEAD : said->rows[at].state));
        if (at == NAMES_NONE || !is_own_record(teller, &said->rows[at]))
            continue;
        own = said->rows[at];
        own.told = row->told;
        own.disputed = row->disputed;
        own.has_answered = true;
        *row = own;
    }
}

static int take_answer(struct survey *survey, size_t at, struct slice answer,
                       const struct survey_look *look)
{
    struct teller *teller = &survey->tellers[at];
    struct observation said = {0};
    struct buffer unused = {0};
    int err;

    if (answer.size && answer.data[0] == MESSAGE_ERROR)
        return read_refusal(answer, teller);
    err = observation_take(&said, answer, &teller->user_state);
    if (!err) {
        take_told(teller, buffer_slice(&teller->user_state));
        take_forgotten(&said, teller);
        take_forgotten(&survey->all, teller);
        err = observation_take(&survey->all, answer, &unused);
    }
    if (!err)
        take_states(&survey->all, teller, &said);
    if (!err && look)
        look->answered(look->data, at, &said);
    observation_done(&said);
    buffer_done(&unused);
    return err;
}

void survey_take(struct survey *survey, const struct question *question,
                 const struct survey_look *look)
{
    size_t at = survey->count++;
    struct teller *teller;

    survey->tellers = memory_grow(survey->tellers, survey->count * sizeof *teller);
    teller = &survey->tellers[at];
    *teller = (struct teller){.text = memory_text(question->text),
                              .address = question->address,
                              .err = question->err,
                              .is_refused = question->is_refused,
                              .rtt_us = question->rtt_us,
                              .took_us = question->took_us};
    if (!teller->err)
        teller->err = take_answer(survey, at, buffer_slice(&question->answer), look);
    survey->answered += teller->err == 0;
}

// --- Asking --------------------------------------------------------------------------------------

void survey_ask(struct survey *survey, char *const *addresses, size_t count,
                const struct survey_how *how)
{
    struct question *questions = memory_new((count + 1) * sizeof *questions);

    for (size_t i = 0; i < count; i++)
        questions[i].text = addresses[i];
    ask_all(&how->ask, questions, count);
    for (size_t i = 0; i < count; i++) {
        survey_take(survey, &questions[i], how->look);
        buffer_done(&questions[i].answer);
    }
    free(questions);
}

static bool is_of_pool(const struct question *question, const struct observation *known)
{
    struct survey trial = {0};
    bool is_known = !known;

    survey_take(&trial, question, NULL);
    for (size_t i = 0; !is_known && i < trial.all.count; i++)
        is_known = names_find(&known->names, slice_of_text(trial.all.rows[i].name)) != NAMES_NONE;
    is_known &= trial.answered > 0;
    survey_done(&trial);
    return is_known;
}

void survey_ask_instead(struct survey *survey, const char *const *addresses, size_t count,
                        const struct observation *known, const struct survey_how *how)
{
    struct question *questions = memory_new((count + 1) * sizeof *questions);
    struct ask_how ask = how->ask;

    ask.after_first_ms = 100; // the first answer may be from another pool
    for (size_t i = 0; i < count; i++)
        questions[i].text = addresses[i];
    ask_all(&ask, questions, count);
    for (size_t i = 0; i < count; i++) {
        if (!survey->answered && is_of_pool(&questions[i], known)) {
            survey_done(survey);
            survey_take(survey, &questions[i], how->look);
        }
        buffer_done(&questions[i].answer);
    }
    free(questions);
}

static const struct teller *teller_at(const struct survey *survey,
                                      const struct swim_address *address)
{
    for (size_t i = 0; i < survey->count; i++) {
        if (swim_address_equal(&survey->tellers[i].address, address))
            return &survey->tellers[i];
    }
    return NULL;
}

// A dead member's address may now belong to another member, even one of another pool, so an answer
// that is not required counts only if it reports the member as alive at that address.
static void take_optional(struct survey *survey, size_t index, const struct question *question,
                          const struct survey_look *look)
{
    struct observed *row = &survey->all.rows[index];
    struct observation said = {0};
    struct buffer unused = {0};
    bool is_valid =
        !question->err && !observation_take(&said, buffer_slice(&question->answer), &unused);
    ptrdiff_t at = is_valid ? names_find(&said.names, slice_of_text(row->name)) : NAMES_NONE;

    row->was_asked = true;
    row->has_refused = question->is_refused || is_valid;
    if (at != NAMES_NONE && said.rows[at].state == MEMBER_ALIVE &&
        swim_address_equal(&said.rows[at].address, &question->address))
        survey_take(survey, question, look);
    observation_done(&said);
    buffer_done(&unused);
}

void survey_ask_rest(struct survey *survey, enum survey_scope scope, const struct survey_how *how)
{
    struct question *questions = memory_new((survey->all.count + 1) * sizeof *questions);
    struct {
        size_t row;
        bool is_required;
        char address[SWIM_ADDRESS_TEXT];
    } *asked = memory_new((survey->all.count + 1) * sizeof *asked);
    size_t count = 0;

    for (size_t i = 0; i < survey->all.count; i++) {
        const struct observed *row = &survey->all.rows[i];
        bool is_live = row->state <= MEMBER_SUSPECT;

        if (row->has_answered || !observed_has_address(row) || teller_at(survey, &row->address) ||
            (!is_live && scope == SURVEY_LIVE))
            continue;
        asked[count].row = i;
        asked[count].is_required = is_live && scope != SURVEY_OPTIONAL;
        questions[count].text = swim_address_text(&row->address, asked[count].address);
        count++;
    }
    ask_all(&how->ask, questions, count);
    for (size_t i = 0; i < count; i++) {
        if (asked[i].is_required)
            survey_take(survey, &questions[i], how->look);
        else
            take_optional(survey, asked[i].row, &questions[i], how->look);
        buffer_done(&questions[i].answer);
    }
    survey->is_widened = scope == SURVEY_OPTIONAL;
    free(questions);
    free(asked);
}

void survey_finish(struct survey *survey)
{
    observation_finish(&survey->all);
    survey->wall_ms = (uint64_t)time(NULL) * 1000;
    for (size_t i = 0; i < survey->all.count; i++) {
        struct observed *row = &survey->all.rows[i];
        const struct teller *teller = teller_at(survey, &row->address);

        row->was_asked |= teller != NULL;
        row->has_refused |= teller && (teller->is_refused || !teller->err);
        // Members forget one that has left at different times, which is no fault.
        row->disputed &= !(survey->is_widened && row->state == MEMBER_LEFT);
    }
}

// --- Problems ------------------------------------------------------------------------------------

static const struct {
    int err;
    const char *what;
    const char *to_do;
} problems[] = {
    {ERR_NOT_FOUND, "no such host", "check the name"},
    {ERR_AGAIN, "the name lookup has not finished", "check the name and the name server"},
    {ERR_CONNECT, "cannot connect",
     "check that a member is running there, and that this is its gossip address"},
    {ERR_TIMEOUT, "no answer in time", "check that this is a gossip address, or raise --timeout"},
    {ERR_CLOSED, "connection closed without an answer",
     "check that this is a gossip address; a pool with a label requires --label"},
    {ERR_PRECONDITION, "the encryption keys do not match",
     "give the pool's keys with --key-file or --secrets, or no keys if it is not encrypted"},
    {ERR_WRONG_CLUSTER, "the gossip pool has a different label", "give it with --label"},
    {ERR_TOO_LARGE, "the answer exceeds the size limit", "check that this is a gossip address"},
};

void survey_write_problem(const struct survey *survey, const struct teller *teller,
                          struct buffer *out)
{
    const char *what = "this is not a gossip port";
    const char *to_do = "give a gossip address (port 7401 by default), not a client address";

    for (size_t i = 0; i < sizeof problems / sizeof problems[0]; i++) {
        if (problems[i].err != teller->err)
            continue;
        what = problems[i].what;
        to_do = problems[i].to_do;
    }
    buffer_add_format(out, "%s: %s", teller->text, what);
    if (teller->refusal.size) {
        buffer_add_format(out, " (");
        text_add_shown(out, buffer_slice(&teller->refusal));
        buffer_add_format(out, ")");
    }
    buffer_add_format(out, ": %zu of %zu queried members answered: %s", survey->answered,
                      survey->count, to_do);
}
