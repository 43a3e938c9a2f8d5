// SPDX-License-Identifier: Apache-2.0
// The store (store.h) that keeps records in the cluster's typed buckets. It performs no I/O: its
// driver, a real node or the simulator, carries requests to the state machine and replies back.
//
//   a question ─▶ a request, between steps ─▶ the machine ─▶ its reply ─▶ an answer
//                        ▲                                     │
//                        └──────── more of a range or walk ◀───┘
#ifndef NODE_DYNAMO_RECORDS_H
#define NODE_DYNAMO_RECORDS_H

#include "node/data/message.h"
#include "node/data/topology.h"
#include "node/dynamo/store.h"

#include <sys/queue.h>

struct records;
struct record_question;
TAILQ_HEAD(record_questions, record_question);

struct records_driver {
    // Passes a request to the state machine with the node's own permissions. The driver calls
    // records_reply once, possibly before this returns, and the request is valid until then.
    // False if the driver has no room for the request.
    bool (*ask)(struct records *records, struct record_question *question,
                const struct request *request);
    void (*wake)(struct records *records); // records_work is due; may be NULL
    uint64_t (*wall_ms)(struct records *records);
    const struct topology *(*topology)(struct records *records); // NULL without a cluster
    bool is_node; // false: a client of the native protocol
    bool (*is_local)(struct records *records, struct slice bucket); // NULL: never
};

struct records {
    struct dynamo_store store;
    const struct records_driver *driver;
    void *data;                       // the driver's
    struct record_questions waiting;  // to be asked in this turn
    struct record_questions underway; // the machine has them
    struct record_questions paced;    // DYNAMO_PACED, waiting for credit
    struct record_questions deferred; // DYNAMO_FINISHING, refused as OVERLOADED
    uint64_t tick;                    // from 1
    // The client on whose behalf questions are asked now. The driver sets it around dynamo_begin,
    // and a question that follows from an answer inherits it. NULL: background work.
    const struct kept_requester *client;
    uint32_t credit; // left until the next tick
};

void records_init(struct records *records, const struct records_driver *driver, void *data);

// Sends the waiting requests. Call it between steps of the machine. False if there were none.
// Requests that result from these wait for the next call, so that a long walk can yield.
bool records_work(struct records *records);

// Call it every RECORDS_TICK_MS: paced and deferred questions proceed.
enum { RECORDS_TICK_MS = 250 };
void records_tick(struct records *records);

struct records *records_of(const struct record_question *question);
const struct kept_requester *records_client_of(const struct record_question *question); // or NULL
void records_reply(struct record_question *question, const struct reply *reply);

// The machine is gone: every open question fails, including those asked as a result.
void records_end(struct records *records);

#endif
