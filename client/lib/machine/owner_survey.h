// SPDX-License-Identifier: Apache-2.0
// Asks several nodes at once how many of a key's owners they reach. These checks execute nothing,
// so a node that hangs cannot make the outcome of a write unknown.
#ifndef CLIENT_LIB_OWNER_SURVEY_H
#define CLIENT_LIB_OWNER_SURVEY_H

#include "client/lib/machine/choose.h"

enum { SURVEY_SITES_MAX = REPLICAS_MAX + RETRY_ATTEMPTS_MAX };

struct owner_survey {
    struct quorate_client *client;
    struct client_timer *timer; // is made to ring as soon as the result is certain
    struct request request;
    struct wish wish;
    char region[REGION_SIZE_MAX + 1]; // to stay in; "": the level is not `local`
    uint32_t best_site;               // its id
    uint32_t reachable;               // owners, from the best site
    bool has_enough;
    struct attempts asked;
    struct question checks[SURVEY_SITES_MAX];
};

// Starts from the site that has sent `reply`: a report, or a read with fallback nodes.
struct owner_survey *owner_survey_new(const struct question *question, const struct reply *reply,
                                      const struct wish *wish, struct client_timer *timer);

// Asks the sites that have not been asked yet. Call it again when the topology has arrived.
void owner_survey_ask(struct owner_survey *survey);

// `is_over`: its time is up, so sites that have not answered have failed. Accepts NULL.
void owner_survey_free(struct owner_survey *survey, bool is_over);

#endif
