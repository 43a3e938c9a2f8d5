// SPDX-License-Identifier: Apache-2.0
// One connection to a node, with many questions under way. It begins with a ping: a connection that
// the system accepts is no node that works, nor one of the right cluster, nor one that has room for
// it. A question that is asked before the answer is there is held, and can be taken back. Each
// question is answered once: by a frame, or by the error that ended the connection together with
// whether it had left this machine whole, which decides whether a write may be tried again.
#ifndef CLIENT_LIB_LINK_H
#define CLIENT_LIB_LINK_H

#include "base/buffer.h"
#include "base/table.h"
#include "client/lib/machine/driver.h"
#include "node/data/message.h"
#include "node/data/speed.h"
#include "node/wire/rpc.h"

#include <sys/queue.h>

// How a question ended.
struct outcome {
    int err;            // 0: there is a frame; else ERR_CONNECT, ERR_CLOSED or ERR_PROTOCOL
    bool refused;       // err and why are the node's, which does not take the connection
    bool sent;          // with err: all of it was handed to the system, so the node may have it
    bool left;          // with a frame: it came on a link that is asked nothing more
    struct slice frame; // valid during the call
    const char *why;    // with err: the system's words ("connection refused")
    struct link *link;  // with a frame: where it came from
    const struct common_reply *common; // the frame as it was read already, or NULL
};

struct question {
    TAILQ_ENTRY(question) entry;
    struct link *link; // NULL: not asked
    struct site *site; // valid while it is asked, and during `answered`
    void *data;
    uint32_t id;
    const struct request *request;
    // FIRST: the node may yet decline it. CHECK: the node will not execute it. Never NEXT.
    enum owners_rule owners;
    bool is_ordered; // it must not overtake a declined request for its key
    uint64_t started_us;
    uint64_t asked_ms; // when it was sent, unless it is held
    uint64_t heard;    // the link's, when it was asked
    uint64_t end;      // where it ends in the link's stream of bytes; 0: held
    // The node has said its first word, and which cluster it belongs to: what is held leaves next,
    // unless it is forgotten now. This and `arriving` may be NULL.
    void (*greeted)(struct question *question);
    void (*arriving)(struct question *question); // the start of a large reply
    void (*answered)(struct question *question, const struct outcome *outcome);
};

TAILQ_HEAD(question_list, question);

enum link_state { LINK_RESOLVING, LINK_CONNECTING, LINK_GREETING, LINK_UP, LINK_CLOSING };

struct link {
    struct client_timer timer; // limits connecting, and the wait for a ping
    struct quorate_client *client;
    void *io;          // the driver's
    struct site *site; // NULL: it was left or closes
    enum link_state state;
    bool left;    // asked nothing more: closes with its last question
    bool refused; // by the node
    // on the way up
    bool is_known;    // the node has said which cluster it belongs to: what follows is a login
    uint64_t cluster; // that
    uint64_t node;    // its id
    uint64_t opened_ms;
    uint64_t resolved_ms;
    // the connection
    uint64_t ping_ms;        // when the unanswered ping was sent; 0: there is none
    uint64_t queued;         // bytes ever asked
    uint64_t heard;          // how often bytes came, except for answers to link_ping
    uint64_t heard_ms;       // when they came last
    uint64_t alive_ms;       // when any bytes came last
    uint64_t group_until_us; // see link_gathers
    size_t group_size;       // of the group's requests and the replies that are expected
    struct rpc_scan scan;
    struct {
        size_t size; // so far; 0: no large reply is arriving
        uint64_t since_ms;
        uint32_t id;
    } large;
    // what is under way
    struct question_list questions; // oldest first
    struct table by_id;
    uint32_t count;
    uint32_t last_id;
    bool has_offered; // a request that may be declined was sent since the last decline
};

// Begins to connect to the site. The driver frees the link after it has failed or was closed.
struct link *link_open(struct site *site);
void link_close(struct link *link);

// Pings the node, if the link is up. If the node then stays silent, its site has failed.
void link_ping(struct link *link);

// NULL, unless the link has been trying to connect for a long time.
const char *link_why_unconnected(const struct link *link);

// If the link is up, it is asked nothing more and closes after its last answer.
void link_leave(struct link *link);

// If the link leads to another node than its site now expects, it is asked nothing more.
void link_leave_stranger(struct link *link);

// How long the oldest question, a ping or the link itself has waited without a byte from the other
// end; 0: nothing waits.
uint64_t link_silent_ms(const struct link *link);

// Whether another request should join those that are still to be written. Such a group costs each
// side one write and one read. Its size is limited, so that a large load is still spread.
bool link_gathers(const struct link *link);

// Asks; only while not left and not closing. The request stays where it is until the answer, or
// until the question is forgotten; the node is told what is left of its timeout_ms.
void link_ask(struct link *link, struct question *question, const struct request *request);

// The node has declined this question. So it has admitted the earlier ones that it could have
// declined, and treats the later ones as checks.
void link_declined(struct link *link, const struct question *question);

// The answer is no longer wanted; harmless when not asked.
void link_forget(struct question *question);

// The answer is late. A link that has been silent since the question was asked is left, because
// the other end may have vanished.
void link_doubt(const struct question *question);

// Whether a large reply is arriving on the question's link, fast enough to meet the deadline.
bool link_delivers(const struct question *question, uint64_t deadline_ms);

// True when nothing was heard since the question was asked.
bool link_deaf(const struct question *question);

// True when the link owes answers and has answered no question for SITE_SILENCE_MS.
bool link_quiet(const struct question *question);

// True when all of the question has been handed to the system, and it is not merely a check.
bool link_sent(const struct question *question);

// True while the question waits for the node's first word: once forgotten, it is never sent.
bool link_holds(const struct question *question);

// True while the node looks at the user's password, or should have: another one would look no
// faster, and a wrong one is answered late.
bool link_logs_in(const struct question *question);

// ---- sites (site.c) -----------------------------------------------------------------------------
//
// An address at which a node listens for clients, and the few connections to it.

enum {
    SITE_ADDRESS_MAX = 272, // "[" 255 bytes "]:" 5 digits, terminated
    SITE_LINKS_MAX = 16,
    SITE_QUESTIONS_EACH = 8,  // a further connection is opened when all have so many under way
    SITE_SILENCE_MS = 100,    // one that is asked and says nothing for so long is not preferred
    SITE_SLOW_US = 30000,     // after so slow a reply, a ping asks whether to avoid the node,
    SITE_RECHECK_US = 500000, // but at most this often
    SITE_STALL_MS = 2000,     // how long a node counts as slow after its silence caused a hedge
    SITE_GROUP_US = 1000,     // how long requests may follow an earlier one's choice of a link
    SITE_STARTING_MS = 50,    // one that is starting is pinged this often
    SITE_AVOID_MS_MIN = 250,  // after a failure it is asked whether it is back, doubled each
    SITE_AVOID_MS_MAX = 8000  // time up to this
};

struct site {
    TAILQ_ENTRY(site) entry;
    struct quorate_client *client;
    uint32_t id; // never used twice by a client
    char address[SITE_ADDRESS_MAX];
    uint32_t links_max;
    uint32_t questions; // in flight, also on links that it has left
    struct link *links[SITE_LINKS_MAX];
    uint32_t link_count;
    uint64_t node;           // the member that advertises this address; 0: none
    uint64_t cluster;        // of that member; 0: not known
    uint64_t greeter;        // the node that last answered here
    uint32_t failures;       // since it last answered
    uint64_t avoid_until_ms; // prefer others until then
    uint64_t slow_until_ms;  // see SITE_STALL_MS; an answer does not end this
    struct speed speed;      // of its answers to gets and pings
    uint64_t pinged_us;      // when it was last sent a ping, or answered one
    uint64_t fit_until_us;   // it was just chosen, and found to be healthy and in the zone
    uint64_t expected_us;    // how long an answer was then expected to take
    bool starting;           // by its last answer to a ping
    bool avoid;              // by that answer too: it is slow or cut off
    bool was_slow;           // since that answer
    bool suspect;            // it counts as silent until it answers again
    bool wants_ping;         // on its links; see client_next_probe
    bool wants_probe;        // a ping that connects if necessary, and measures its speed
    bool denied;             // its last failure was a rejected login
    bool probing;            // a ping is under way
    bool endpoint;           // named by the application: stays
    bool advertised;         // by a node that the cluster knows, in the topology or not: stays
    bool member;             // in the topology
    bool away;               // a member, and not alive by gossip as last heard
    bool unconfirmed;        // away, and it has not answered since gossip said so
};

TAILQ_HEAD(site_list, site);

// A link to ask through: one that gathers, else the one with the fewest questions of those that are
// up, else one on its way. Opens a further one when all are busy.
struct link *site_link(struct site *site);
struct link *site_gathering_link(const struct site *site); // or NULL

// Whether a request that is asked here now would reach that node without being relayed.
bool site_leads_to(const struct site *site, uint64_t node);

// Whether one of its links is up.
bool site_is_connected(const struct site *site);

// Sets the member that must answer at this address, unless it is an endpoint. Links to any other
// node are asked nothing more.
void site_expect(struct site *site, uint64_t node, uint64_t cluster);

// It did not answer; it answered.
void site_failed(struct site *site);
void site_answered(struct site *site);

// It has answered a ping.
void site_pinged(struct site *site, const struct reply *reply);

// Whether a ping should find out if it is silent, or wants to be avoided.
bool site_is_in_doubt(const struct site *site);

// Whether it has failed or is starting, and should be pinged again.
bool site_is_due_back(const struct site *site);

// Whether its speed should be measured again.
bool site_is_unmeasured(const struct site *site, uint64_t now_us);

// True while it is too early to ask a site that failed whether it is back.
bool site_avoided(const struct site *site);

// True while it is too early to repeat a login that the node rejected.
bool site_denies(const struct site *site);

// True when it is suspect, or owes answers and has not even answered a ping for SITE_SILENCE_MS.
bool site_silent(const struct site *site);

// Closes all links.
void site_close(struct site *site);

#endif
