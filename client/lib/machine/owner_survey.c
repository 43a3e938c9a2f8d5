// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/owner_survey.h"

#include "base/check.h"
#include "client/lib/machine/region.h"
#include "node/wire/client.h"

#include <stdio.h>
#include <stdlib.h>

static void survey_settle(struct owner_survey *survey)
{
    bool waits = !survey->client->topology && survey->client->refresh;

    for (uint32_t i = 0; i < survey->asked.count; i++)
        waits |= survey->checks[i].link != NULL;
    if (!waits || survey->has_enough)
        client_timer_set(survey->client, survey->timer, 0);
}

static void report_take(struct owner_survey *survey, const struct site *site,
                        struct owner_counts owners)
{
    if (survey->has_enough)
        return;
    survey->has_enough = owners.reachable == owners.needed;
    if (survey->has_enough || owners.reachable > survey->reachable) {
        survey->reachable = owners.reachable;
        survey->best_site = site->id;
    }
}

// Any other reply than a report only rules its node out.
static void check_answered(struct question *question, const struct outcome *outcome)
{
    struct owner_survey *survey = question->data;
    struct wire_decoder decoder = {0};
    struct reply reply;

    if (outcome->err || reply_decode(outcome->frame, survey->request.method, &decoder, &reply)) {
        site_failed(question->site);
    } else if (reply.owners.needed && slice_is(reply.region, survey->region) &&
               !region_excludes(survey->client, &survey->wish, question->site)) {
        site_answered(question->site);
        report_take(survey, question->site, reply.owners);
    }
    wire_decoder_done(&decoder);
    survey_settle(survey);
}

struct owner_survey *owner_survey_new(const struct question *question, const struct reply *reply,
                                      const struct wish *wish, struct client_timer *timer)
{
    struct owner_survey *survey = memory_new(sizeof *survey);

    survey->client = question->site->client;
    survey->timer = timer;
    survey->request = *question->request;
    survey->request.owners = OWNERS_CHECK;
    survey->wish = *wish;
    survey->wish.tried = &survey->asked;
    survey->best_site = survey->asked.list[survey->asked.count++].site = question->site->id;
    if (reply->err)
        report_take(survey, question->site, reply->owners);
    else
        survey->reachable = 1; // at least
    if (reply->region.size) {
        (void)snprintf(survey->region, sizeof survey->region, "%.*s", (int)reply->region.size,
                       (const char *)reply->region.data);
        survey->wish.region = survey->region;
    }
    return survey;
}

void owner_survey_ask(struct owner_survey *survey)
{
    struct site *site;

    while (!survey->has_enough && survey->asked.count < SURVEY_SITES_MAX &&
           (site = client_choose_untried(survey->client, &survey->wish))) {
        struct question *question = &survey->checks[survey->asked.count];

        survey->asked.list[survey->asked.count++].site = site->id;
        *question = (struct question){.data = survey, .answered = check_answered};
        link_ask(site_link(site), question, &survey->request);
    }
    survey_settle(survey);
}

void owner_survey_free(struct owner_survey *survey, bool is_over)
{
    for (uint32_t i = 0; survey && i < survey->asked.count; i++) {
        if (is_over && link_deaf(&survey->checks[i]))
            site_failed(survey->checks[i].site);
        link_forget(&survey->checks[i]);
    }
    free(survey);
}
