// SPDX-License-Identifier: Apache-2.0
// One request of the application, from its start to its one result.
#ifndef CLIENT_LIB_OPERATION_H
#define CLIENT_LIB_OPERATION_H

#include "client/lib/machine/choose.h"

enum operation_state {
    OPERATION_WAITING,   // for its timer or the topology, before an attempt
    OPERATION_ASKING,    // for a reply
    OPERATION_SURVEYING, // for other nodes to report how many owners they reach
    OPERATION_REFUSED    // for its timer, to report a failure of the client itself
};

// What the attempts are for. Except for ANSWER, an earlier reply is kept in case they fail.
enum operation_goal {
    GOAL_ANSWER,
    GOAL_ANY_OWNER,  // a search: owners and endpoints are asked in turn
    GOAL_MORE_OWNERS // a read is repeated at the node that a survey has found
};

struct operation {
    struct client_timer timer;
    TAILQ_ENTRY(operation) entry;
    struct quorate_client *client;
    enum operation_state state;
    enum operation_goal goal;
    struct quorate_done done;
    struct result_box *box; // takes the result; NULL: it is shown from the client's
    struct request request; // its slices lie in `bytes`, except for a value that is lent
    bool is_record;         // what a bucket of types holds is shown as it is
    struct wish wish;
    uint64_t started_us;
    uint64_t deadline_ms;
    struct attempts attempts;
    // the current attempt
    char address[SITE_ADDRESS_MAX];
    struct question *question;
    struct question *hedged; // an earlier attempt of a read, whose reply is still welcome
    struct question questions[2];
    bool was_held; // by a new connection when the timer was set
    // while the request has a handle in place of its cursor (handle.h)
    struct slice cursor;
    struct buffer handle;
    // looking for the key's owners
    bool may_search, may_survey, has_found_owners;
    bool is_in_line; // it waits behind an earlier request for its key
    bool is_hurried; // it must be sent now, because it or a later request has waited long enough
    bool is_anchor;  // a write: until its reply, later requests for its key use no other link
    uint32_t surveys;
    struct owner_survey *survey;
    uint32_t next_site; // the id of a survey's choice; 0: none
    struct buffer kept_reply;
    char kept_address[SITE_ADDRESS_MAX];
    // the last failure
    struct failure failure;
    struct buffer why; // the sentence
    uint8_t bytes[];   // copies of all that the request's slices point to
};

// Copies the request. operation_start or operation_refuse must follow. The result goes to `done`
// later, never before those return.
struct operation *operation_create(struct quorate_client *client, const struct request *request,
                                   struct quorate_done done);

// `address` is the only one to ask; NULL: any node that suits the request.
void operation_start(struct operation *operation, const char *address);

// Makes it end with this error, shortly. It must not be a write that has been sent.
void operation_refuse(struct operation *operation, int err, const char *why);

// Ends it now with ERR_CLOSED.
void operation_abort(struct operation *operation);

// The transitions that call_order.c can cause in a request that has had no effect.
void operation_wait(struct operation *operation, uint64_t due_ms); // for its next attempt
void operation_undo(struct operation *operation);  // starts again, without its last attempt
void operation_hurry(struct operation *operation); // ends its check or survey, and sends it

// Fetches the topology in the background.
void operation_refresh(struct quorate_client *client);

static inline bool operation_is_exhausted(const struct operation *operation)
{
    return operation->attempts.count == ATTEMPTS_LISTED_MAX ||
           attempts_charged(&operation->attempts) >= RETRY_ATTEMPTS_MAX;
}

// Whether half of its time is over.
static inline bool operation_is_late(const struct operation *operation)
{
    return client_now_ms(operation->client) * 2 >=
           operation->started_us / 1000 + operation->deadline_ms;
}

// A survey, and each step of a search, may take a third of the time that is left.
static inline uint64_t operation_step_ends_ms(const struct operation *operation)
{
    return (2 * client_now_ms(operation->client) + operation->deadline_ms) / 3 + 1;
}

#endif
