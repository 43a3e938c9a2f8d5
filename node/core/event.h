// SPDX-License-Identifier: Apache-2.0
// What happens to a node, and what it wants done. The machine borrows an event for the length of
// the step and copies what it keeps; actions are valid until the next step. An action may point
// into the event and into what the store gave this turn: carry actions out before either goes.
// There is no third rule.
#ifndef NODE_CORE_EVENT_H
#define NODE_CORE_EVENT_H

#include "node/data/log_level.h"
#include "node/data/message.h"
#include "node/data/quick_get.h"

enum event_kind {
    EVENT_REQUEST,     // a client asks
    EVENT_GETS,        // a client sends a batch of gets (node/data/quick_get.h)
    EVENT_CLIENT_GONE, // the client of a ticket is gone: its replies go nowhere
    EVENT_REVOKE,      // the write of a ticket must not start any more, but it still gets a reply
    EVENT_MESSAGE,     // a peer says
    EVENT_RECEIVING,   // another part of a long message has arrived from a peer
    EVENT_LINK,        // a link to a peer came up or went down
    EVENT_MEMBER,      // gossip says something about a member
    EVENT_GATHERED,    // the end of a turn in which something was gathered (node_has_gathered)
    EVENT_DURABLE,     // the log is durable up to store_durable()
    EVENT_FETCHED,     // pages of the data file have arrived, up to store_fetched()
    EVENT_TICK         // a deadline passed (or nothing did: harmless)
};

// What the driver found of a context that a client has sent.
enum seal {
    SEAL_NONE,  // there is none, or there is no context
    SEAL_HOLDS, // a node of this cluster has given it out for this key
    SEAL_BROKEN // .. or none has: it is not by a key that we know
};

struct event {
    enum event_kind kind;
    uint64_t now_us;  // monotonic
    uint64_t wall_ms; // since 1970: what the wall clock of this machine shows, right or not
    // Microseconds past wall_ms, below 1000.
    uint32_t wall_part_us;
    // request
    uint64_t
        ticket; // the driver's name for "this request of this connection"; given back in the reply
    const struct request *request;
    struct identity who; // asks it; zeroed: nobody that we know
    // Where a client's request came from, also with EVENT_GETS; NULL: unknown. A request that the
    // node makes for a client has it too, and the client's name in who.user.
    const struct requester *requester;
    enum seal seal; // of its context, which is without it
    // gets; `who` asks
    struct quick_get *gets;
    uint32_t get_count; // at most QUICK_GETS_MAX
    size_t get_room;    // bytes of values after which the others are left; the first one never is
    // message, link
    uint64_t from; // node id
    const struct message *message;
    bool up;
    bool era_unknown;  // link: the peer did not know the era when the link came up
    bool is_outdated;  // link: the handshake failed because the peer runs an older release
    bool is_refused;   // link: nothing listens at the peer's address, so its process has exited
    uint32_t features; // link: FEATURE_* that both sides have; 0 when it is down
    uint64_t epoch;    // link: of the record that the other had when it came up; 0: none
    struct slice why;  // link: why it is down, or why the last attempt failed; may be empty
    // member
    const struct member_view *member; // member, state, epoch, digest
    uint64_t cluster;                 // that it says it belongs to; 0: none
    uint64_t life;                    // link: the actor of the process that has answered
    // request: the connection's state for route/owners_first.c; NULL if it cannot pipeline
    bool *is_declining;
};

enum action_kind {
    ACTION_REPLY,    // answer the client of a ticket
    ACTION_SEND,     // message to a peer; lost silently when there is no link
    ACTION_TOPOLOGY, // the node's own topology changed: tell gossip, keep links to its members
    ACTION_LOG       // a sentence for the operator's log
};

struct action {
    enum action_kind kind;
    uint64_t ticket;                 // reply
    const struct reply *reply;       // reply
    const struct topology *topology; // topology
    enum log_level level;            // log
    const char *text;                // log
    uint64_t to;                     // send: node id
    struct message message;          // send; else undefined: it is large
};

// Actions in the order in which they were decided.
struct actions {
    struct action *items;
    uint32_t count;
    uint32_t capacity;
};

#endif
