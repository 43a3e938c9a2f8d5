// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/overdue.h"

// Whether another site may be asked while this one has not answered: for what is held, or a read.
static bool may_ask_another(const struct operation *operation)
{
    const struct quorate_client *client = operation->client;
    const struct wish *wish = &operation->wish;

    if (client->options.no_retry || wish->address || operation_is_exhausted(operation) ||
        operation->deadline_ms < client_now_ms(client) + 2 * (uint64_t)CLIENT_SILENCE_MS_MIN)
        return false;
    return link_holds(operation->question) ||
           (!method_writes(retry_method(&operation->request)) && !wish->member && !wish->is_feed &&
            operation->attempts.count < client_choices(client, wish));
}

// A search can give up on any request but a write that may have been sent.
static bool may_skip(const struct operation *operation)
{
    return operation->goal != GOAL_ANSWER &&
           (link_holds(operation->question) || !method_writes(operation->request.method));
}

// The node knows the deadline, and its TIMEOUT says more than ours, so it gets a little longer.
uint64_t overdue_at_ms(const struct operation *operation)
{
    const struct quorate_client *client = operation->client;
    uint64_t now_ms = client_now_ms(client);
    uint64_t left_ms = operation->deadline_ms - now_ms;

    if (may_skip(operation))
        return operation_step_ends_ms(operation);
    if (!may_ask_another(operation))
        return operation->deadline_ms + request_wait_ms(&operation->request) + CLIENT_GRACE_MS;
    if (!link_holds(operation->question))
        return now_ms + patience_ms(&client->patience, CLIENT_SILENCE_MS_MIN, left_ms / 2);
    left_ms /= CLIENT_GREETING_SHARE;
    return now_ms + (left_ms > CLIENT_SILENCE_MS_MIN ? left_ms : CLIENT_SILENCE_MS_MIN);
}

// Whether another node is likely to answer sooner.
static bool another_is_healthy(const struct operation *operation, bool must_be_untried)
{
    const struct site *site = client_choose(operation->client, &operation->wish);

    if (link_why_unconnected(operation->question->link) &&
        !attempts_at(&operation->attempts, site->id))
        return true; // even one that has failed may be back
    return site != operation->question->site && site->failures == 0 && !site_silent(site) &&
           !(must_be_untried && attempts_at(&operation->attempts, site->id));
}

enum overdue_verdict overdue_verdict(const struct operation *operation)
{
    const struct question *question = operation->question;
    struct quorate_client *client = operation->client;

    if (client_now_ms(client) >= operation->deadline_ms)
        return may_skip(operation) ? OVERDUE_SKIP : OVERDUE_FAIL;
    if (link_logs_in(question) || link_delivers(question, operation->deadline_ms))
        return OVERDUE_WAIT;
    if (may_skip(operation))
        return OVERDUE_SKIP;
    if (!may_ask_another(operation) || operation->was_held != link_holds(question) ||
        !another_is_healthy(operation, !link_holds(question) || operation->wish.member))
        return OVERDUE_WAIT;
    if (link_holds(question))
        return OVERDUE_PASS;
    if (operation->has_found_owners && !operation_is_late(operation))
        return OVERDUE_WAIT; // the wrong side of a partition might answer first
    // A node that has answered no request for half of the time is not merely slow.
    if (link_quiet(question) && operation_is_late(operation))
        return OVERDUE_HEDGE;
    return retry_budget_spend(&client->budget) ? OVERDUE_HEDGE : OVERDUE_WAIT;
}
