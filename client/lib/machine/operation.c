// SPDX-License-Identifier: Apache-2.0
// The state machine of one request, which keeps the contract of client/failures.md.
//
//                ┌───────── a failure without effect (retry.c), or a step of a search
//                ▼             │
//   start ─▶ WAITING ─────▶ ASKING ─────▶ a reply, any other failure, or the deadline: finish
//                ▲           │ │ ▲
//                │   too few │ └─┘ no reply yet (overdue.c): hedge a read, or pass a
//                │    owners ▼     request that was not sent to another node
//                └────── SURVEYING
//
// A write is in flight at one node at most, and is sent again only if it certainly had no effect.
//
// A node may be cut off from the key's owners, and there are two remedies:
// - If it declines the request for that reason, or a read unexpectedly counts fallback nodes, a
//   survey finds the node that reaches the most owners (owner_survey.h). The request goes there.
// - If it answers UNAVAILABLE, or from fallback nodes alone, a search sends the request itself to
//   the owners and a few endpoints, each once.
// If no node does better, the operation continues with the reply that it has kept.
#include "client/lib/machine/operation.h"

#include "base/check.h"
#include "base/err.h"
#include "client/lib/machine/call_order.h"
#include "client/lib/machine/handle.h"
#include "client/lib/machine/overdue.h"
#include "client/lib/machine/owner_survey.h"
#include "client/lib/machine/region.h"
#include "client/lib/machine/types.h"
#include "client/lib/machine/why.h"
#include "node/data/absence.h"
#include "node/wire/client.h"

#include <stdlib.h>

enum { SURVEYS_MAX = 3 };

static void attempt_start(struct operation *operation);
static void survey_end(struct operation *operation);
static void kept_reply_take(struct operation *operation);

static void enter(struct operation *operation, enum operation_state state, uint64_t due_ms)
{
    check((state == OPERATION_ASKING) == (operation->question->link != NULL));
    check((state == OPERATION_SURVEYING) == (operation->survey != NULL));
    operation->state = state;
    operation->was_held = link_holds(operation->question);
    client_timer_set(operation->client, &operation->timer, due_ms);
}

static struct attempt *attempt_last(struct operation *operation)
{
    check(operation->attempts.count > 0);
    return &operation->attempts.list[operation->attempts.count - 1];
}

static void failure_set(struct operation *operation, struct failure failure)
{
    operation->failure = failure;
    operation->failure.method = retry_method(&operation->request);
}

static void withdraw(struct operation *operation)
{
    link_forget(operation->question);
    link_forget(operation->hedged);
    owner_survey_free(operation->survey, false);
    operation->survey = NULL;
}

// ---- 1. choose a node and send ------------------------------------------------------------------

void operation_refuse(struct operation *operation, int err, const char *why)
{
    withdraw(operation);
    if (why) {
        why_begin(operation);
        buffer_add_format(&operation->why, "%s", why);
    }
    failure_set(operation, (struct failure){.err = err});
    enter(operation, OPERATION_REFUSED, 0);
}

// Refuses the operation if the client's endpoints belong to several clusters.
static bool cluster_refuses(struct operation *operation)
{
    struct quorate_client *client = operation->client;
    struct buffer why = {0};

    if (!client->compare_clusters || operation->wish.address)
        return false;
    client->compare_clusters = client_is_torn(client, &why);
    buffer_add_u8(&why, 0);
    if (client->compare_clusters)
        operation_refuse(operation, ERR_WRONG_CLUSTER, (const char *)why.data);
    buffer_done(&why);
    return client->compare_clusters;
}

// True: the operation waits to learn the nodes of the client's region, or has been refused.
static bool region_holds(struct operation *operation)
{
    const struct quorate_client *client = operation->client;
    bool waits = region_applies(client, &operation->wish) && !client->topology && client->refresh &&
                 !operation->attempts.count;

    if (waits && client_now_ms(client) < operation->deadline_ms)
        enter(operation, OPERATION_WAITING, operation->deadline_ms);
    else if (waits)
        operation_refuse(
            operation, ERR_CONNECT,
            "timed out waiting for the list of nodes in the client's region: nothing was sent");
    else if (region_is_missing(client, &operation->wish))
        operation_refuse(operation, ERR_INVALID,
                         "no member of the cluster is in the client's region (QUORATE_REGION or "
                         "--region): nothing was sent");
    else
        return false;
    return true;
}

static void probe_done(void *data, const struct quorate_result *result)
{
    (void)result;
    ((struct quorate_client *)data)->probes -= 1;
}

// Pings, not requests, find out whether a site can serve again.
static void probes_start(struct quorate_client *client)
{
    struct request ping;
    struct site *site;

    while ((site = client_next_probe(client))) {
        client->probes += 1;
        request_init(&ping, METHOD_PING);
        operation_start(operation_create(client, &ping, quorate_done(probe_done, client)),
                        site->address);
    }
}

// NULL: no node is left that could improve on the kept reply.
static struct site *site_next(struct operation *operation)
{
    struct quorate_client *client = operation->client;
    struct site *found = client_site_by_id(client, operation->next_site);

    if (operation->goal == GOAL_ANSWER)
        return found ? found : client_choose(client, &operation->wish);
    if (operation->attempts.count == ATTEMPTS_LISTED_MAX ||
        client_now_ms(client) + CLIENT_SILENCE_MS_MIN >= operation->deadline_ms)
        return NULL;
    if (found || operation->goal == GOAL_MORE_OWNERS)
        return found;
    return client_choose_untried(client, &operation->wish);
}

// Only requests that cost every node about the same are timed.
static bool is_timed(const struct operation *operation)
{
    const struct request *request = &operation->request;

    return !operation->was_held && !request->about && !operation->wish.first &&
           (request->method == METHOD_GET || request->method == METHOD_PING);
}

static void attempt_start(struct operation *operation)
{
    struct quorate_client *client = operation->client;
    struct request *request = &operation->request;
    uint64_t now_ms = client_now_ms(client);
    struct site *site;
    struct link *link;

    check(!failure_is_unknown(&operation->failure));
    if (cluster_refuses(operation) || region_holds(operation) ||
        (call_order_blocks(operation) && call_order_wait(operation)))
        return;
    site = site_next(operation);
    if (!site) {
        kept_reply_take(operation);
        return;
    }
    link = call_order_link(operation);
    if (link && link->site != site && call_order_wait(operation))
        return;
    site = link ? link->site : site;
    check(operation->attempts.count < ATTEMPTS_LISTED_MAX);
    operation->attempts.list[operation->attempts.count++] = (struct attempt){
        site->id, operation->goal == GOAL_ANSWER ? ATTEMPT_ASKED : ATTEMPT_SEARCHED};
    if (!operation->wish.address) {
        (void)memcpy(operation->address, site->address, SITE_ADDRESS_MAX);
        probes_start(client);
    }
    if (site_denies(site)) {
        operation_refuse(operation, ERR_DENIED, "login: the name or the password is wrong");
        return;
    }
    request->timeout_ms =
        operation->deadline_ms > now_ms ? (uint32_t)(operation->deadline_ms - now_ms) : 1;
    request->owners = OWNERS_ANY;
    if (operation->may_survey && !operation->next_site && !operation->is_hurried &&
        !operation_is_late(operation))
        request->owners = OWNERS_FIRST;
    call_order_advance(operation);
    operation->next_site = 0;
    operation->question->is_ordered =
        operation->may_search && operation->goal == GOAL_ANSWER && method_writes(request->method);
    if (operation->wish.is_feed)
        handle_choose(operation, site);
    link_ask(link ? link : site_link(site), operation->question, request);
    enter(operation, OPERATION_ASKING, overdue_at_ms(operation));
    if (is_timed(operation))
        speed_asked(&site->speed, client->now_us);
}

void operation_undo(struct operation *operation)
{
    check(operation->attempts.count > 0);
    link_forget(operation->question);
    operation->attempts.count -= 1;
    enter(operation, OPERATION_WAITING, 0);
}

void operation_wait(struct operation *operation, uint64_t due_ms)
{
    enter(operation, OPERATION_WAITING, due_ms);
}

void operation_hurry(struct operation *operation)
{
    if (operation->state == OPERATION_ASKING && operation->question->link) {
        if (!operation->next_site)
            operation->next_site = operation->question->site->id;
        operation_undo(operation);
    }
    if (operation->state == OPERATION_SURVEYING)
        survey_end(operation);
    else if (operation->state == OPERATION_WAITING)
        attempt_start(operation);
}

// A new connection has shown which node it leads to, and is about to carry the request.
static void question_greeted(struct question *question)
{
    struct operation *operation = question->data;
    bool is_avoided = question->site->avoid && operation->may_search && !operation->surveys &&
                      operation->goal == GOAL_ANSWER && operation->client->site_count > 1;

    if (cluster_refuses(operation))
        return;
    operation->is_in_line =
        call_order_blocks(operation); // an earlier put may just have become a check
    if (is_avoided || operation->is_in_line ||
        region_excludes(operation->client, &operation->wish, question->site))
        operation_undo(operation);
}

// ---- 2. finish ----------------------------------------------------------------------------------

static void refresh_ended(struct quorate_client *client)
{
    struct operation *operation;

    client->refresh = NULL;
    TAILQ_FOREACH(operation, &client->operations, entry) {
        if (operation->state == OPERATION_SURVEYING && !client->closing)
            owner_survey_ask(operation->survey);
        if (operation->state == OPERATION_WAITING &&
            (operation->goal == GOAL_ANY_OWNER || !operation->attempts.count))
            enter(operation, OPERATION_WAITING, 0);
    }
}

// Shows the result in `box`. The callback may start other operations, and may close the client.
static void finish(struct operation *operation, struct result_box *box)
{
    struct quorate_client *client = operation->client;
    struct quorate_done done = operation->done;

    if (box->result.err) {
        box->result.unknown = failure_is_unknown(&operation->failure);
        box->result.message = result_text(box, buffer_slice(&operation->why));
    }
    box->result.attempts = operation->attempts.count;
    box->result.elapsed_us = client->now_us - operation->started_us;
    box->result.address = result_text(box, slice_of_text(operation->address));
    withdraw(operation);
    client_timer_clear(client, &operation->timer);
    TAILQ_REMOVE(&client->operations, operation, entry);
    if (client->refresh == operation)
        refresh_ended(client);
    client->in_flight--;
    buffer_done(&operation->why);
    buffer_done(&operation->handle);
    buffer_done(&operation->kept_reply);
    free(operation);
    if (done.call)
        client->driver->finish(client, done, &box->result);
}

static struct result_box *box_reset(struct operation *operation)
{
    struct result_box *box = operation->box ? operation->box : &operation->client->box;

    result_box_reset(box);
    return box;
}

static void fail(struct operation *operation)
{
    struct result_box *box = box_reset(operation);

    box->result.err = operation->failure.err;
    finish(operation, box);
}

// It needs its own box, because a callback that closes the client still uses the client's.
void operation_abort(struct operation *operation)
{
    struct outcome outcome = {.err = ERR_CLOSED, .why = "the client was closed"};
    struct result_box box = {0};

    failure_set(operation,
                (struct failure){.err = ERR_CLOSED, .sent = link_sent(operation->question)});
    if (operation->attempts.count > 0) {
        why_way_failed(operation, &outcome);
    } else {
        why_begin(operation);
        buffer_add_format(&operation->why, "%s", outcome.why);
    }
    result_box_reset(&box);
    box.result.err = ERR_CLOSED;
    finish(operation, &box);
    result_box_done(&box);
}

// ---- 3. retry after a failure -------------------------------------------------------------------

// The time that a feed has waited for events does not count against its timeout.
static void feed_waited(struct operation *operation)
{
    uint32_t wait_ms = request_wait_ms(&operation->request);
    uint64_t waited_ms = (operation->client->now_us - operation->question->started_us) / 1000;

    if (!wait_ms)
        return;
    waited_ms = waited_ms < wait_ms ? waited_ms : wait_ms;
    operation->request.feed.wait_ms -= (uint32_t)waited_ms;
    operation->deadline_ms += waited_ms;
}

// Schedules the next attempt, or returns false. `lost` says how the connection failed, and is NULL
// if the node has answered. After a fault of one node, the next is tried at once and for free,
// which multiplies no load because each is tried once. Other retries back off and cost budget.
static bool retry(struct operation *operation, const struct outcome *lost)
{
    const struct attempts *attempts = &operation->attempts;
    const struct failure *failure = &operation->failure;
    struct quorate_client *client = operation->client;
    bool elsewhere = (lost || failure_is_of_node(failure)) &&
                     attempts->count - attempts_with(attempts, ATTEMPT_PASSED) <
                         client_choices(client, &operation->wish);
    uint64_t due_ms = client_now_ms(client);

    if (operation->goal == GOAL_MORE_OWNERS ||
        (operation->goal == GOAL_ANY_OWNER && failure_continues_search(failure))) {
        enter(operation, OPERATION_WAITING, 0);
        return true;
    }
    feed_waited(operation);
    if (lost && !lost->sent && elsewhere)
        attempt_last(operation)->outcome = ATTEMPT_UNREACHED;
    if (!failure_is_retryable(failure) || client->options.no_retry)
        return false;
    if (!elsewhere)
        due_ms += retry_pause_ms(attempts_charged(attempts), &client->rng);
    if (due_ms >= operation->deadline_ms || operation_is_exhausted(operation))
        return false;
    if (!elsewhere && failure_is_lasting(failure) && !attempts_with(attempts, ATTEMPT_HEDGED))
        return false;
    if (!elsewhere && !retry_budget_spend(&client->budget))
        return false;
    // One refusal on the owners' side of a partition is no reason to change sides.
    operation->may_survey |= operation->has_found_owners && operation->surveys < SURVEYS_MAX;
    enter(operation, OPERATION_WAITING, due_ms);
    return true;
}

// If another node has refused before, that says more than a failure to connect, and is reported.
static void connection_failed(struct operation *operation, const struct outcome *outcome)
{
    site_failed(operation->question->site);
    operation->client->outdated = true;
    if (outcome->refused || outcome->sent || !operation->failure.answered) {
        failure_set(operation, (struct failure){.err = outcome->err,
                                                .answered = outcome->refused,
                                                .sent = outcome->sent});
        if (outcome->refused)
            why_said(operation, slice_of_text(outcome->why));
        else
            why_way_failed(operation, outcome);
    }
    // The node requires TLS or a certificate, which must not look like a failed condition.
    if (outcome->refused && outcome->err == ERR_PRECONDITION) {
        operation->failure.err = ERR_DENIED;
        why_add_tls_advice(operation);
    }
    if (!retry(operation, outcome))
        fail(operation);
}

static void refusal_note(struct operation *operation, const struct reply *reply)
{
    failure_set(operation, (struct failure){
                               .err = reply->err, .answered = true, .acks = reply_kv(reply)->acks});
    if (operation_meets_old(operation, reply))
        why_old(operation);
    else
        why_said(operation, reply->text);
}

// A request for one member tries the member's own address and each endpoint once. An endpoint that
// has no link to the member, or is too old to relay, counts as a failed connection but is healthy.
static bool relay_failed(struct operation *operation, const struct reply *reply)
{
    bool is_old = reply->err == ERR_INVALID && operation_meets_old(operation, reply);

    if (!operation->request.about || (reply->err != ERR_CLOSED && !is_old))
        return false;
    refusal_note(operation, reply);
    failure_set(operation, (struct failure){.err = ERR_CONNECT});
    if (!retry(operation, &(struct outcome){.err = ERR_CONNECT}))
        fail(operation);
    return true;
}

// ---- 4. look for the key's owners ---------------------------------------------------------------

static void reply_keep(struct operation *operation, enum operation_goal goal, struct slice frame)
{
    operation->goal = goal;
    operation->kept_reply.size = 0;
    buffer_add_slice(&operation->kept_reply, frame);
    (void)memcpy(operation->kept_address, operation->address, SITE_ADDRESS_MAX);
    link_forget(operation->hedged);
}

// A client that makes only one call has not asked for the topology.
static void owners_discover(struct quorate_client *client)
{
    if (!client->refreshed_ms && !client->options.no_routing)
        operation_refresh(client);
}

static void search_continue(struct operation *operation, struct slice frame)
{
    struct quorate_client *client = operation->client;
    uint64_t due_ms = 0;

    if (operation->goal == GOAL_ANSWER) {
        reply_keep(operation, GOAL_ANY_OWNER, frame);
        for (uint32_t i = 0; i + 1 < operation->attempts.count; i++)
            operation->attempts.list[i].site = 0; // owners that were only slow get another chance
        owners_discover(client);
        if (!client->topology && client->refresh)
            due_ms = operation_step_ends_ms(operation);
    }
    enter(operation, OPERATION_WAITING, due_ms);
}

static void survey_start(struct operation *operation, const struct reply *reply,
                         const struct outcome *outcome)
{
    if (reply->err)
        operation->attempts.count = 0; // a declined request may try every node again
    else
        reply_keep(operation, GOAL_MORE_OWNERS, outcome->frame);
    link_forget(operation->hedged);
    operation->may_survey = false;
    operation->surveys += 1;
    if (reply->err)
        call_order_reserve(operation, outcome->link);
    owners_discover(operation->client);
    operation->survey =
        owner_survey_new(operation->question, reply, &operation->wish, &operation->timer);
    enter(operation, OPERATION_SURVEYING, operation_step_ends_ms(operation));
    owner_survey_ask(operation->survey);
}

static void survey_end(struct operation *operation)
{
    struct owner_survey *survey = operation->survey;
    uint32_t first_site = survey->asked.list[0].site;
    bool follows = operation->next_site && operation->next_site != first_site;

    if (!follows && (operation->goal != GOAL_MORE_OWNERS || survey->best_site != first_site))
        operation->next_site = survey->best_site;
    operation->has_found_owners = survey->has_enough;
    operation->survey = NULL;
    owner_survey_free(survey, !survey->has_enough && !operation->is_hurried);
    attempt_start(operation);
}

// ---- 5. take a reply ----------------------------------------------------------------------------

static void slice_follow(struct slice *part, struct slice frame, struct slice copy)
{
    if (part->data)
        part->data = copy.data + (part->data - frame.data);
}

// Decodes into the box that the result will be shown from. A blocking call keeps the frame too.
static int frame_decode(struct operation *operation, struct result_box *box,
                        const struct outcome *outcome, struct reply *out)
{
    enum method method = operation->request.method;
    struct slice frame = operation->box ? result_keep(box, outcome->frame) : outcome->frame;
    int err = 0;

    if (outcome->common && reply_of_common(outcome->common, method, &box->arena, out)) {
        slice_follow(&out->kv.token, outcome->frame, frame);
        if (out->kv.found)
            slice_follow(&out->kv.versions->value, outcome->frame, frame);
    } else {
        err = reply_decode(frame, method, &box->decoder, out);
    }
    if (operation->box)
        wire_decoder_trim(&box->decoder);
    if (!err && operation->wish.is_feed)
        return out->err ? 0 : handle_take(operation, &box->arena, out);
    if (!err && bucket_is_redis(operation->request.bucket) && !operation->is_record)
        types_show_reply(&operation->request, &box->arena, out);
    return err;
}

// Ends the operation with this reply, unless it is a refusal that is worth a retry.
static void reply_take(struct operation *operation, struct result_box *box,
                       const struct reply *reply)
{
    if (reply->err) {
        refusal_note(operation, reply);
        if (retry(operation, NULL))
            return;
    }
    result_fill(box, reply);
    if (reply_is_inconclusive(reply) && operation->request.pr != 0) {
        refusal_note(operation, &(struct reply){.method = reply->method,
                                                .err = ERR_UNAVAILABLE,
                                                .text = slice_of_text(ABSENCE_UNKNOWN)});
        box->result.err = ERR_UNAVAILABLE; // The rest stays, so that an update can continue.
    }
    if (operation->is_record)
        box->keys = *reply;
    if (!reply->err && reply->method == METHOD_TOPOLOGY && !operation->wish.address)
        client_learn(operation->client, reply);
    finish(operation, box);
}

static void kept_reply_take(struct operation *operation)
{
    struct result_box *box = box_reset(operation);
    struct outcome kept = {.frame = arena_copy(&box->arena, buffer_slice(&operation->kept_reply))};
    struct reply reply;

    check(operation->goal != GOAL_ANSWER && frame_decode(operation, box, &kept, &reply) == 0);
    (void)memcpy(operation->address, operation->kept_address, SITE_ADDRESS_MAX);
    operation->goal = GOAL_ANSWER;
    operation->may_search = false;
    reply_take(operation, box, &reply);
}

static void node_answered(struct operation *operation, struct result_box *box,
                          const struct reply *reply, const struct outcome *outcome)
{
    struct quorate_client *client = operation->client;
    bool is_declined = reply->owners.needed && operation->question->owners;
    bool is_sloppy_read = !reply->err && reply->fallbacks && !method_writes(reply->method) &&
                          !operation->question->owners;
    bool has_no_owner = reply->fallback_only ||
                        (reply->err == ERR_UNAVAILABLE && !reply_kv(reply)->acks && !is_declined);

    client_observe(client, operation->question, reply, is_timed(operation));
    if (relay_failed(operation, reply))
        return;
    if (client_lost_login(client, reply, outcome->left) && !client->options.no_retry &&
        !operation_is_exhausted(operation))
        enter(operation, OPERATION_WAITING, 0);
    else if (reply->err == ERR_NOT_FOUND && operation->handle.size)
        operation_undo(operation); // the node has dropped the handle, so it gets the cursor
    else if (has_no_owner && (operation->may_search || operation->goal != GOAL_ANSWER))
        search_continue(operation, outcome->frame);
    else if (is_declined || (is_sloppy_read && operation->may_survey))
        survey_start(operation, reply, outcome);
    else
        reply_take(operation, box, reply);
}

static void questions_swap(struct operation *operation)
{
    struct question *hedged = operation->hedged;

    operation->hedged = operation->question;
    operation->question = hedged;
}

// Of the two attempts of a hedged read, this one continues and the other is withdrawn.
static void race_won(struct operation *operation, const struct question *question)
{
    if (question == operation->hedged)
        questions_swap(operation);
    link_forget(operation->hedged);
    (void)memcpy(operation->address, question->site->address, SITE_ADDRESS_MAX);
}

// A large reply wins with its first bytes, so that no second copy competes for the bandwidth.
static void question_arriving(struct question *question)
{
    struct operation *operation = question->data;

    if (!operation->hedged->link)
        return;
    if (question == operation->hedged && operation->question->link)
        operation->attempts.count -= 1; // that node may be needed again if this reply stalls
    race_won(operation, question);
    enter(operation, OPERATION_ASKING, overdue_at_ms(operation));
}

static void question_answered(struct question *question, const struct outcome *outcome)
{
    static const struct outcome nonsense = {
        .err = ERR_PROTOCOL, .sent = true, .why = "the server does not speak the quorate protocol"};
    struct operation *operation = question->data;
    struct result_box *box = outcome->err ? NULL : box_reset(operation);
    struct reply reply;
    bool has_reply = box && frame_decode(operation, box, outcome, &reply) == 0;

    if (question == operation->hedged) {
        if (!has_reply || reply.err || reply.fallbacks || reply.fallback_only)
            return; // the later attempt may do better
        race_won(operation, question);
    }
    if (has_reply)
        node_answered(operation, box, &reply, outcome);
    else
        connection_failed(operation, outcome->err ? outcome : &nonsense);
}

// ---- 6. the timer -------------------------------------------------------------------------------

static void time_out(struct operation *operation)
{
    struct question *question = operation->question;
    struct outcome outcome = {.err = ERR_CONNECT, .why = link_why_unconnected(question->link)};
    bool may_arrive = !link_holds(question) && question->owners != OWNERS_CHECK;

    link_doubt(question);
    if (outcome.why) {
        link_forget(question);
        connection_failed(operation, &outcome);
        return;
    }
    site_failed(question->site);
    operation->client->outdated = true;
    // A request that still waits in a buffer may yet arrive, so it counts as sent.
    failure_set(operation, (struct failure){.err = ERR_TIMEOUT, .sent = may_arrive});
    why_too_late(operation);
    fail(operation);
}

static void pass(struct operation *operation)
{
    struct attempt *left = attempt_last(operation);

    check(link_holds(operation->question) && operation->goal == GOAL_ANSWER);
    left->outcome = ATTEMPT_PASSED;
    link_forget(operation->question);
    attempt_start(operation);
    if (operation->wish.member) // the slow connection is still of use if no endpoint can relay
        left->site = 0;
}

static void hedge(struct operation *operation)
{
    struct quorate_client *client = operation->client;
    struct question *question = operation->question;

    check(!method_writes(retry_method(&operation->request)));
    attempt_last(operation)->outcome = ATTEMPT_HEDGED;
    if (link_deaf(question) && operation->wish.first) {
        question->site->suspect = true; // it may only be waiting for the leader
    } else if (link_deaf(question)) {
        site_failed(question->site);
        question->site->slow_until_ms = client_now_ms(client) + SITE_STALL_MS;
        client->outdated = true;
    }
    if (client_now_ms(client) >= question->started_us / 1000 + CLIENT_DOUBT_MS)
        link_doubt(question); // but a connection is not given up for a short pause
    link_forget(operation->hedged);
    questions_swap(operation);
    attempt_start(operation);
}

static void reply_overdue(struct operation *operation)
{
    switch (overdue_verdict(operation)) {
    case OVERDUE_WAIT:
        probes_start(operation->client);
        enter(operation, OPERATION_ASKING, overdue_at_ms(operation));
        break;
    case OVERDUE_PASS:
        pass(operation);
        break;
    case OVERDUE_HEDGE:
        hedge(operation);
        break;
    case OVERDUE_SKIP:
        if (link_deaf(operation->question))
            site_failed(operation->question->site);
        link_forget(operation->question);
        attempt_start(operation);
        break;
    case OVERDUE_FAIL:
        time_out(operation);
        break;
    }
}

static void timer_rings(struct client_timer *timer)
{
    static void (*const steps[])(struct operation *) = {[OPERATION_WAITING] = attempt_start,
                                                        [OPERATION_ASKING] = reply_overdue,
                                                        [OPERATION_SURVEYING] = survey_end,
                                                        [OPERATION_REFUSED] = fail};
    struct operation *operation = (struct operation *)timer;

    steps[operation->state](operation);
}

// ---- starting -----------------------------------------------------------------------------------

struct operation *operation_create(struct quorate_client *client, const struct request *request,
                                   struct quorate_done done)
{
    struct operation *operation = memory_grow(NULL, sizeof *operation + request_bytes(request));
    uint32_t timeout_ms = request->timeout_ms ? request->timeout_ms : client->options.timeout_ms;

    (void)memset(operation, 0, sizeof *operation);
    operation->client = client;
    operation->done = done;
    operation->request = request_copy(request, operation->bytes);
    operation->wish = wish_of(&operation->request, &operation->attempts);
    operation->question = &operation->questions[0];
    operation->hedged = &operation->questions[1];
    *operation->question = *operation->hedged = (struct question){.data = operation,
                                                                  .greeted = question_greeted,
                                                                  .arriving = question_arriving,
                                                                  .answered = question_answered};
    operation->timer.ring = timer_rings;
    operation->started_us = client->now_us;
    operation->deadline_ms = client_now_ms(client) + timeout_ms;
    TAILQ_INSERT_TAIL(&client->operations, operation, entry);
    client->in_flight++;
    return operation;
}

void operation_start(struct operation *operation, const char *address)
{
    const struct request *request = &operation->request;
    struct quorate_client *client = operation->client;

    if (address && address_normal(address, operation->address)) {
        operation_refuse(operation, ERR_INVALID, "the address is not host:port");
        return;
    }
    operation->wish.address = address ? operation->address : NULL;
    operation->may_search = operation->wish.has_key && !address && !client->options.no_retry;
    operation->may_survey =
        operation->may_search &&
        (method_writes(request->method) || (!request->strict && !request_is_led(request))) &&
        !(client->options.no_routing && client->site_count == 1);
    retry_budget_earn(&client->budget);
    attempt_start(operation);
}

void operation_refresh(struct quorate_client *client)
{
    struct request request;

    request_init(&request, METHOD_TOPOLOGY);
    client->refreshed_ms = client_now_ms(client);
    client->refresh = operation_create(client, &request, (struct quorate_done){0});
    operation_start(client->refresh, NULL);
}
