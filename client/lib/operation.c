// SPDX-License-Identifier: Apache-2.0
// An operation asks one site at a time:
//
//      asking ──answer──▶ done
//        │  ▲
//        │  └── pausing    the way failed, or the node refused: another site, when the request
//        └──────▲          may be asked again without harm (retry.c), time is left and the
//                          budget allows it; a read is also asked of another site when half of
//                          its time has passed in silence
//
// A new connection holds the request until the node has said its first word (link.h). Until then
// whatever is asked may go to another site, and comes back when no other is better.
//
// A request for one particular member (request.about) tries the member's own address and each
// endpoint once. A node that cannot relay it counts as one more way that failed.
//
// A node that answers from fallback nodes alone, or with UNAVAILABLE, may be cut off from the key's
// owners. The operation then searches: it asks the owners and a few endpoints, each once. If none
// of them does better, it continues with the first reply.
//
// The node is told how much time is left and answers by then, if only with TIMEOUT and its counts;
// we wait a little longer before we speak for it.
#include "client/lib/operation.h"

#include "base/check.h"
#include "base/err.h"
#include "client/lib/handle.h"
#include "client/lib/region.h"
#include "client/lib/types.h"
#include "client/lib/why.h"
#include "node/wire/client.h"

#include <stdlib.h>

static void operation_try(struct operation *operation);

static bool is_searching(const struct operation *operation)
{
    return operation->first_reply.size > 0;
}

static void search_continue_at(struct operation *operation, uint64_t due_ms)
{
    operation->state = OPERATION_SEARCHING;
    alarm_set(&operation->client->turn, &operation->alarm, due_ms);
}

// ---- the end ------------------------------------------------------------------------------------

static void refresh_ended(struct quorate_client *client)
{
    struct operation *operation;

    client->refresh = NULL;
    region_resume(client);
    TAILQ_FOREACH(operation, &client->operations, entry) {
        if (operation->state == OPERATION_SEARCHING)
            search_continue_at(operation, 0);
    }
}

static void operation_free(struct operation *operation)
{
    struct quorate_client *client = operation->client;

    link_forget(&operation->question);
    alarm_clear(&client->turn, &operation->alarm);
    TAILQ_REMOVE(&client->operations, operation, entry);
    if (client->refresh == operation)
        refresh_ended(client);
    client->in_flight--;
    buffer_done(&operation->why);
    buffer_done(&operation->handle);
    buffer_done(&operation->first_reply);
    free(operation);
}

// Shows the result in `box` and ends. The callback may start others and may close the client.
static void operation_end(struct operation *operation, struct result_box *box)
{
    struct quorate_done done = operation->done;

    box->result.attempts = operation->attempts;
    box->result.elapsed_us = turn_now_us() - operation->started_us;
    if (operation->attempts > 0 || operation->at_address)
        box->result.address = result_text(box, slice_of_text(operation->address));
    operation_free(operation);
    if (done.call)
        done.call(done.data, &box->result);
}

static struct result_box *operation_box(struct operation *operation)
{
    struct result_box *box = operation->box ? operation->box : &operation->client->box;

    result_box_reset(box);
    return box;
}

static void operation_fail_in(struct operation *operation, struct result_box *box)
{
    box->result.err = operation->failure.err;
    box->result.unknown = failure_is_unknown(&operation->failure);
    box->result.message = result_text(box, buffer_slice(&operation->why));
    operation_end(operation, box);
}

static void operation_fail(struct operation *operation)
{
    operation_fail_in(operation, operation_box(operation));
}

// ---- trying again -------------------------------------------------------------------------------

static struct wish wish_of(const struct operation *operation)
{
    const struct request *request = &operation->request;

    return (struct wish){.address = operation->at_address ? operation->address : NULL,
                         .member = request->about,
                         .has_key = method_has_key(request->method),
                         .bucket = request->bucket,
                         .key = request->key,
                         .first = retry_is_for_first(request),
                         .has_shard = request->method == METHOD_SCAN,
                         .shard = request->method == METHOD_SCAN ? request->list.shard : 0,
                         .is_feed = request->method == METHOD_CHANGES,
                         .tried = operation->tried,
                         .tried_count = operation->attempts};
}

static bool tries_are_used_up(const struct operation *operation)
{
    return operation->attempts == OPERATION_TRIES_MAX ||
           operation->attempts - operation->unreached >= RETRY_ATTEMPTS_MAX;
}

// The time that a feed has waited for events does not count against its timeout.
static void operation_waited(struct operation *operation)
{
    uint32_t wait_ms = request_wait_ms(&operation->request);
    uint64_t waited_ms = (turn_now_us() - operation->asked_us) / 1000;

    if (!wait_ms)
        return;
    waited_ms = waited_ms < wait_ms ? waited_ms : wait_ms;
    operation->request.feed.wait_ms -= (uint32_t)waited_ms;
    operation->deadline_ms += waited_ms;
}

// Prepares the next attempt; false when there shall be none. `way`: how the way failed, NULL: the
// node has answered. Where the way failed, or the node refuses for a reason of its own, the next
// one is tried at once, and for free: that multiplies nothing, since each is tried once. What may
// pass is tried again after a pause.
static bool operation_again(struct operation *operation, const struct outcome *way)
{
    bool is_of_site = way || failure_is_of_node(&operation->failure);
    struct quorate_client *client = operation->client;
    struct wish wish = wish_of(operation);
    bool elsewhere =
        is_of_site && operation->attempts - operation->passed < client_choices(client, &wish);
    uint64_t due_ms = turn_now_ms();

    if (is_searching(operation) && failure_continues_search(&operation->failure)) {
        search_continue_at(operation, 0);
        return true;
    }
    operation_waited(operation);
    operation->unreached += way && !way->sent && elsewhere;
    if (!failure_is_retryable(&operation->failure) || client->options.no_retry)
        return false;
    if (!elsewhere)
        due_ms += retry_pause_ms(operation->attempts - operation->unreached, &client->rng);
    if (due_ms >= operation->deadline_ms || tries_are_used_up(operation))
        return false;
    if (!elsewhere && failure_is_lasting(&operation->failure) && !operation->slow)
        return false;
    if (!elsewhere && !retry_budget_spend(&client->budget))
        return false;
    operation->state = OPERATION_PAUSING;
    alarm_set(&client->turn, &operation->alarm, due_ms);
    return true;
}

static bool suggests_change(const struct failure *failure)
{
    return !failure->answered || failure->err == ERR_NOT_SERVING ||
           failure->err == ERR_UNAVAILABLE || failure->err == ERR_SHUTDOWN ||
           failure->err == ERR_STALE || failure->err == ERR_NO_CLUSTER;
}

// Each step of a search may take a third of the time that is left.
static uint64_t search_step_ends_ms(const struct operation *operation)
{
    return (2 * turn_now_ms() + operation->deadline_ms) / 3 + 1;
}

// Starts or continues a search if the reply calls for one. False: the caller handles the reply.
static bool search_takes(struct operation *operation, const struct reply *reply, struct slice frame)
{
    struct quorate_client *client = operation->client;
    bool lacks_owners =
        reply->fallback_only || (reply->err == ERR_UNAVAILABLE && reply_kv(reply)->acks == 0);

    if (!lacks_owners || operation->has_searched || operation->at_address ||
        client->options.no_retry || !method_has_key(operation->request.method))
        return false;
    search_continue_at(operation, 0);
    if (is_searching(operation))
        return true;
    buffer_add_slice(&operation->first_reply, frame);
    (void)memcpy(operation->first_address, operation->address, SITE_ADDRESS_MAX);
    for (uint32_t i = 0; i + 1 < operation->attempts; i++)
        operation->tried[i] = 0; // owners that were only slow get another chance
    client->outdated = true;
    if (!client->refreshed_ms && !client->options.no_routing)
        operation_refresh(client);
    if (!client->topology && client->refresh)
        search_continue_at(operation, search_step_ends_ms(operation));
    return true;
}

// ---- answers ------------------------------------------------------------------------------------

// What a node said earlier tells more than that another could not be reached: it stays the reason.
static void way_failed(struct operation *operation, const struct outcome *outcome)
{
    site_failed(operation->site);
    operation->client->outdated = true;
    if (outcome->refused || outcome->sent || !operation->failure.answered) {
        operation->failure = (struct failure){.method = retry_method(&operation->request),
                                              .err = outcome->err,
                                              .answered = outcome->refused,
                                              .sent = outcome->sent};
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
    if (!operation_again(operation, outcome))
        operation_fail(operation);
}

static void node_refused(struct operation *operation, const struct reply *reply)
{
    struct quorate_client *client = operation->client;

    operation->failure = (struct failure){.method = retry_method(&operation->request),
                                          .err = reply->err,
                                          .answered = true,
                                          .acks = reply_kv(reply)->acks};
    if (operation_meets_old(operation, reply))
        why_old(operation);
    else
        why_said(operation, reply->text);
    if (suggests_change(&operation->failure))
        client->outdated = true;
    if (reply->err == ERR_SHUTDOWN)
        site_failed(operation->site); // what is sent to it now may meet a closed connection
}

// The node has no link to the member, or is too old to relay. The node itself is healthy.
static bool relay_failed(struct operation *operation, const struct reply *reply)
{
    static const struct outcome no_way = {.err = ERR_CONNECT};
    bool is_old = reply->err == ERR_INVALID && operation_meets_old(operation, reply);

    if (!operation->request.about || (reply->err != ERR_CLOSED && !is_old))
        return false;
    node_refused(operation, reply);
    operation->failure = (struct failure){.method = reply->method, .err = ERR_CONNECT};
    if (!operation_again(operation, &no_way))
        operation_fail(operation);
    return true;
}

// The user's password was set again, which ends the logins of all connections. The node did nothing
// with the request, so it is repeated on a new connection. False: the caller reports the reply.
static bool login_lost(struct operation *operation, const struct reply *reply, bool is_old_link)
{
    const struct slice ending = slice_of_text("log in again"), text = reply->text;
    struct quorate_client *client = operation->client;
    struct site *site;

    if (reply->err != ERR_DENIED || !client->turn.user.size || text.size < ending.size ||
        !slice_equal(slice_of(text.data + text.size - ending.size, ending.size), ending))
        return false;
    TAILQ_FOREACH(site, &client->sites, entry) {
        for (uint32_t i = site->link_count; i > 0 && !is_old_link; i--)
            link_leave(site->links[i - 1]);
    }
    if (client->options.no_retry || tries_are_used_up(operation))
        return false;
    operation->state = OPERATION_PAUSING;
    alarm_set(&client->turn, &operation->alarm, 0);
    return true;
}

// The node has dropped the handle. That is no failed attempt, so the same node gets the cursor.
static bool handle_missed(struct operation *operation, const struct reply *reply)
{
    if (reply->err != ERR_NOT_FOUND || !operation->handle.size)
        return false;
    operation->attempts--;
    operation->state = OPERATION_PAUSING;
    alarm_set(&operation->client->turn, &operation->alarm, 0);
    return true;
}

// Decodes into the box that the result will be shown from. A blocking call keeps the frame too.
static int answer_decode(struct operation *operation, struct result_box *box, struct slice frame,
                         struct reply *out)
{
    int err;

    if (operation->box)
        frame = arena_copy(&box->arena, frame);
    err = reply_decode(frame, operation->request.method, &box->decoder, out);
    if (!err && bucket_is_redis(operation->request.bucket) && !operation->is_record &&
        out->method != METHOD_CHANGES)
        types_show_reply(&operation->request, &box->arena, out);
    return err;
}

// Only requests that cost every node about the same are timed.
static bool is_timed(const struct operation *operation)
{
    const struct request *request = &operation->request;

    return !operation->was_held &&
           (request->method == METHOD_GET || request->method == METHOD_PING) && !request->about &&
           !retry_is_for_first(request);
}

static void site_learn(struct operation *operation, const struct reply *reply)
{
    uint64_t now_us = turn_now_us();

    site_answered(operation->site);
    if (operation->request.method == METHOD_GET)
        patience_learn(&operation->client->patience, now_us - operation->asked_us);
    if (!reply->err && reply->method == METHOD_CHANGES)
        operation->client->feed_site = operation->site->id;
    if (!reply->err && is_timed(operation))
        speed_measure(&operation->site->speed, now_us, now_us - operation->asked_us);
    if (!reply->err && reply->method == METHOD_PING && !operation->request.about)
        site_pinged(operation->site, reply->status);
}

// Ends the operation with this reply, unless it is a refusal that is worth a retry.
static void reply_take(struct operation *operation, struct result_box *box,
                       const struct reply *reply)
{
    if (reply->err) {
        node_refused(operation, reply);
        if (operation_again(operation, NULL))
            return;
    }
    result_fill(box, reply);
    if (operation->is_record)
        box->keys = *reply;
    if (reply->err)
        box->result.message = result_text(box, buffer_slice(&operation->why));
    box->result.unknown = reply->err && failure_is_unknown(&operation->failure);
    if (!reply->err && reply->method == METHOD_TOPOLOGY && !operation->at_address)
        client_learn(operation->client, reply);
    operation_end(operation, box);
}

static void node_answered(struct operation *operation, const struct outcome *outcome)
{
    static const struct outcome nonsense = {
        .err = ERR_PROTOCOL, .sent = true, .why = "the server does not speak the quorate protocol"};
    struct result_box *box = operation_box(operation);
    struct reply reply;

    if (answer_decode(operation, box, outcome->frame, &reply) ||
        (reply.method == METHOD_CHANGES && !reply.err &&
         handle_take(operation, &box->arena, &reply))) {
        way_failed(operation, &nonsense);
        return;
    }
    site_learn(operation, &reply);
    if (operation->client->topology && reply.epoch > operation->client->topology->epoch)
        operation->client->outdated = true;
    if (relay_failed(operation, &reply) || login_lost(operation, &reply, outcome->left) ||
        handle_missed(operation, &reply) || search_takes(operation, &reply, outcome->frame))
        return;
    reply_take(operation, box, &reply);
}

static void question_answered(struct question *question, const struct outcome *outcome)
{
    struct operation *operation;

    operation = (struct operation *)((char *)question - offsetof(struct operation, question));
    if (outcome->err)
        way_failed(operation, outcome);
    else
        node_answered(operation, outcome);
}

// Ends with the sentence, when the client's endpoints belong to several clusters.
static bool operation_is_torn(struct operation *operation)
{
    struct quorate_client *client = operation->client;
    struct buffer why = {0};

    if (!client->turn.compare_clusters || operation->at_address)
        return false;
    client->turn.compare_clusters = client_is_torn(client, &why);
    buffer_add_u8(&why, 0);
    if (client->turn.compare_clusters)
        operation_refuse(operation, ERR_WRONG_CLUSTER, (const char *)why.data);
    buffer_done(&why);
    return client->turn.compare_clusters;
}

static void question_greeted(struct question *question)
{
    struct operation *operation;

    operation = (struct operation *)((char *)question - offsetof(struct operation, question));
    if (!operation_is_torn(operation) && region_is_set(operation->client))
        region_greeted(operation, wish_of(operation));
}

// ---- attempts -----------------------------------------------------------------------------------

static void operation_late(struct operation *operation)
{
    site_failed(operation->site);
    operation->client->outdated = true;
    // Sent or in a buffer that will be: either way it may arrive.
    operation->failure = (struct failure){.method = retry_method(&operation->request),
                                          .err = ERR_TIMEOUT,
                                          .sent = !link_holds(&operation->question)};
    link_doubt(&operation->question);
    why_too_late(operation);
    operation_fail(operation);
}

// Whether another site may be asked while this one has not answered: for what is held, or a read.
static bool may_ask_another(const struct operation *operation)
{
    const struct quorate_client *client = operation->client;
    struct wish wish = wish_of(operation);

    if (client->options.no_retry || operation->at_address || tries_are_used_up(operation) ||
        operation->deadline_ms < turn_now_ms() + CLIENT_SILENCE_MS_MIN * 2)
        return false;
    return link_holds(&operation->question) ||
           (!method_writes(retry_method(&operation->request)) && !wish.member &&
            operation->request.method != METHOD_CHANGES &&
            operation->attempts < client_choices(client, &wish));
}

// A search can give up on any request but a write that may have been sent.
static bool search_may_leave(const struct operation *operation)
{
    return is_searching(operation) &&
           (link_holds(&operation->question) || !method_writes(operation->request.method));
}

// When to look again for an answer.
static uint64_t patience_ends_ms(const struct operation *operation)
{
    uint64_t now_ms = turn_now_ms();
    uint64_t left_ms = operation->deadline_ms - now_ms;

    if (search_may_leave(operation))
        return search_step_ends_ms(operation);
    if (!may_ask_another(operation))
        return operation->deadline_ms + request_wait_ms(&operation->request) + CLIENT_GRACE_MS;
    if (!link_holds(&operation->question))
        return now_ms +
               patience_ms(&operation->client->patience, CLIENT_SILENCE_MS_MIN, left_ms / 2);
    left_ms /= CLIENT_GREETING_SHARE;
    return now_ms + (left_ms > CLIENT_SILENCE_MS_MIN ? left_ms : CLIENT_SILENCE_MS_MIN);
}

static void operation_wait(struct operation *operation)
{
    operation->was_held = link_holds(&operation->question);
    alarm_set(&operation->client->turn, &operation->alarm, patience_ends_ms(operation));
}

// Another node that is likely to answer sooner.
static bool another_is_well(const struct operation *operation)
{
    struct wish wish = wish_of(operation);
    const struct site *site = client_choose(operation->client, &wish);

    for (uint32_t i = 0; i < operation->attempts; i++) {
        if (operation->tried[i] == site->id)
            return false;
    }
    return site->failures == 0 && !site_silent(site);
}

// Goes to another site with what this one never had; false when none is better.
static bool operation_pass(struct operation *operation)
{
    struct wish wish = wish_of(operation);
    const struct site *site = client_choose(operation->client, &wish);
    uint32_t left = operation->attempts - 1;

    if (site == operation->site || site->failures > 0 || site_silent(site))
        return false;
    if (wish.member && !another_is_well(operation))
        return false;
    operation->unreached++;
    operation->passed++;
    link_forget(&operation->question);
    operation_try(operation);
    if (wish.member) // a slow way is still a way when the relay has none
        operation->tried[left] = 0;
    return true;
}

// Half of its time is over and the node says nothing to anybody: that is no slowness, and a further
// attempt needs no budget.
static bool operation_is_lost(const struct operation *operation)
{
    return link_quiet(&operation->question) &&
           turn_now_ms() * 2 >= operation->started_us / 1000 + operation->deadline_ms;
}

static void search_silent(struct operation *operation)
{
    if (link_logs_in(&operation->question) && turn_now_ms() < operation->deadline_ms) {
        operation_wait(operation);
        return;
    }
    if (link_deaf(&operation->question))
        site_failed(operation->site);
    link_forget(&operation->question);
    search_continue_at(operation, 0);
}

static void operation_silent(struct operation *operation)
{
    struct quorate_client *client = operation->client;

    if (search_may_leave(operation)) {
        search_silent(operation);
    } else if (turn_now_ms() >= operation->deadline_ms) {
        operation_late(operation);
    } else if (!may_ask_another(operation) ||
               operation->was_held != link_holds(&operation->question)) {
        operation_wait(operation);
    } else if (link_holds(&operation->question)) {
        if (link_logs_in(&operation->question) || !operation_pass(operation))
            operation_wait(operation);
    } else if (another_is_well(operation) &&
               (operation_is_lost(operation) || retry_budget_spend(&client->budget))) {
        operation->slow++;
        if (link_deaf(&operation->question)) {
            site_failed(operation->site);
            client->outdated = true;
        }
        // A connection is not given up for a pause.
        if (turn_now_us() >= operation->asked_us + CLIENT_DOUBT_MS * 1000)
            link_doubt(&operation->question);
        else
            link_forget(&operation->question);
        operation_try(operation);
    } else {
        operation_wait(operation);
    }
}

static void alarm_rings(struct alarm *alarm)
{
    struct operation *operation;

    operation = (struct operation *)((char *)alarm - offsetof(struct operation, alarm));
    if (operation->state == OPERATION_REFUSED)
        operation_fail(operation);
    else if (operation->state != OPERATION_ASKING)
        operation_try(operation);
    else
        operation_silent(operation);
}

// Returns the next node of a search. If there is none, it ends the search and returns NULL, and
// the operation may have been freed.
static struct site *search_next(struct operation *operation, const struct wish *wish)
{
    struct site *site = client_choose_untried(operation->client, wish);
    struct result_box *box;
    struct reply reply;
    struct slice frame;

    if (site && operation->attempts < OPERATION_TRIES_MAX &&
        turn_now_ms() + CLIENT_SILENCE_MS_MIN < operation->deadline_ms) {
        operation->unreached++; // a search uses up no retries
        return site;
    }
    box = operation_box(operation);
    frame = arena_copy(&box->arena, buffer_slice(&operation->first_reply));
    check(answer_decode(operation, box, frame, &reply) == 0);
    (void)memcpy(operation->address, operation->first_address, SITE_ADDRESS_MAX);
    operation->first_reply.size = 0;
    operation->has_searched = true;
    reply_take(operation, box, &reply);
    return NULL;
}

static void operation_try(struct operation *operation)
{
    struct quorate_client *client = operation->client;
    struct wish wish = wish_of(operation);
    uint64_t now_ms = turn_now_ms();
    struct site *site;

    if (operation_is_torn(operation) || (region_is_set(client) && region_holds(operation, wish)))
        return;
    site = is_searching(operation) ? search_next(operation, &wish) : client_choose(client, &wish);
    if (!site)
        return;
    operation->site = site;
    operation->tried[operation->attempts++] = operation->site->id;
    if (!operation->at_address)
        (void)memcpy(operation->address, operation->site->address, SITE_ADDRESS_MAX);
    if (site_denies(operation->site)) {
        operation_refuse(operation, ERR_DENIED, "login: the name or the password is wrong");
        return;
    }
    operation->request.timeout_ms =
        operation->deadline_ms > now_ms ? (uint32_t)(operation->deadline_ms - now_ms) : 1;
    operation->state = OPERATION_ASKING;
    operation->asked_us = turn_now_us();
    if (wish.is_feed)
        handle_choose(operation);
    link_ask(site_link(operation->site), &operation->question, &operation->request);
    operation_wait(operation);
    if (is_timed(operation))
        speed_asked(&operation->site->speed, operation->asked_us);
}

static struct operation *operation_new(struct quorate_client *client, const struct request *request)
{
    struct operation *operation = memory_grow(NULL, sizeof *operation + request_bytes(request));

    (void)memset(operation, 0, sizeof *operation);
    operation->client = client;
    operation->request = request_copy(request, operation->bytes);
    operation->question.greeted = question_greeted;
    operation->question.answered = question_answered;
    operation->alarm.ring = alarm_rings;
    operation->started_us = turn_now_us();
    TAILQ_INSERT_TAIL(&client->operations, operation, entry);
    return operation;
}

struct operation *operation_start(struct quorate_client *client, const struct request *request,
                                  const char *address, struct quorate_done done)
{
    struct operation *operation = operation_new(client, request);
    uint32_t timeout_ms = request->timeout_ms ? request->timeout_ms : client->options.timeout_ms;

    operation->done = done;
    operation->at_address = address != NULL;
    operation->deadline_ms = turn_now_ms() + timeout_ms;
    client->in_flight++;
    if (quorate_in_flight(client) > client->options.in_flight_max) {
        why_begin(operation);
        buffer_add_format(&operation->why, "%zu requests are in flight: wait for some to complete",
                          quorate_in_flight(client) - 1);
        operation_refuse(operation, ERR_OVERLOADED, NULL);
        return operation;
    }
    if (address && address_normal(address, operation->address)) {
        operation_refuse(operation, ERR_INVALID, "the address is not host:port");
        return operation;
    }
    retry_budget_earn(&client->budget);
    operation_try(operation);
    return operation;
}

void operation_refresh(struct quorate_client *client)
{
    struct request request;

    request_init(&request, METHOD_TOPOLOGY);
    client->refreshed_ms = turn_now_ms();
    client->refresh = operation_start(client, &request, NULL, (struct quorate_done){0});
}

void operation_refuse(struct operation *operation, int err, const char *why)
{
    link_forget(&operation->question);
    if (why) {
        why_begin(operation);
        buffer_add_format(&operation->why, "%s", why);
    }
    operation->failure = (struct failure){.method = retry_method(&operation->request), .err = err};
    operation->state = OPERATION_REFUSED;
    alarm_set(&operation->client->turn, &operation->alarm, 0);
}

// A callback that closes the client is still looking at the client's box: this needs one of its
// own.
void operation_abort(struct operation *operation)
{
    struct outcome outcome = {
        .err = ERR_CLOSED, .sent = link_sent(&operation->question), .why = "the client was closed"};
    struct result_box box = {0};

    result_box_reset(&box);
    operation->failure = (struct failure){
        .method = retry_method(&operation->request), .err = ERR_CLOSED, .sent = outcome.sent};
    if (operation->attempts > 0) {
        why_way_failed(operation, &outcome);
    } else {
        why_begin(operation);
        buffer_add_format(&operation->why, "%s", outcome.why);
    }
    operation_fail_in(operation, &box);
    result_box_done(&box);
}
