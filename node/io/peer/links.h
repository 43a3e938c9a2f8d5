// SPDX-License-Identifier: Apache-2.0
// Links: what this node says to others. One connection to each member that gossip says is alive,
// dialled by us and written by us alone; what the other says comes over the one that it dialled
// (inbound.h). So all that leaves for one peer within a turn is one write.
//
//      down ─▶ connecting ─▶ greeting ─▶ up          any ─▶ down, then again after a jittered wait
//
// A message to a peer whose link is not up is lost; the machine knows, by EVENT_LINK and by time.
#ifndef NODE_IO_PEER_LINKS_H
#define NODE_IO_PEER_LINKS_H

#include "base/backoff.h"
#include "base/table.h"
#include "node/io/auth/admission.h"
#include "node/io/loop/loop.h"
#include "node/wire/hello.h"
#include "node/wire/meta.h"

struct swim;

TAILQ_HEAD(link_list, link);

struct links {
    struct loop *loop;
    const struct hello *self; // kept up to date by its owner
    const struct admission *admission;
    struct table by_id;
    struct link_list all;
    struct rng rng;
    uv_timer_t timer;
    struct log_limit log;
    bool stopped;
    struct buffer symptoms; // the lines of status.link_symptoms
};

void links_init(struct links *links, struct loop *loop, const struct hello *self,
                const struct admission *admission);

// What gossip says about a member. `reachable`: alive or suspect: a link is wanted. `fresh`: it was
// not before, so it is tried at once.
void links_member(struct links *links, const struct node_meta *meta, bool reachable, bool fresh);

// A peer has connected to this node. If it has restarted, it is dialled without waiting for gossip.
void links_greeted(const struct links *links, uint64_t id, uint64_t actor);

// Gossip forgot the member.
void links_forget(struct links *links, uint64_t id);

// Carries out ACTION_SEND.
void links_send(struct links *links, uint64_t to, const struct message *message);

bool links_is_up(const struct links *links, uint64_t id);

// Updates `symptoms`, also in the node's status. `swim` is NULL until gossip has started.
void links_sweep(struct links *links, const struct swim *swim);

// True when nothing waits to be sent.
bool links_are_idle(const struct links *links);

// The life of the node that gossip tells of, 0 when it tells of none.
uint64_t links_actor(const struct links *links, uint64_t id);

// Where the node serves Redis clients, as its hello said: "host:port"; NULL: nowhere, or no link is
// up.
const char *links_redis(const struct links *links, uint64_t id);

// Closes all; links_done once the loop has run out.
void links_close(struct links *links);
void links_done(struct links *links);

#endif
