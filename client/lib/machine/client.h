// SPDX-License-Identifier: Apache-2.0
// What a client has: its nodes, its picture of the cluster, its requests under way.
#ifndef CLIENT_LIB_CLIENT_H
#define CLIENT_LIB_CLIENT_H

#include "client/lib/machine/link.h"
#include "client/lib/machine/result.h"
#include "client/lib/machine/retry.h"
#include "client/lib/machine/route.h"
#include "client/quorate.h"

enum {
    CLIENT_CONNECT_MS = 1000,
    CLIENT_CONNECTIONS = 2,
    CLIENT_IN_FLIGHT = 4096,
    CLIENT_GRACE_MS = 100,         // a node's TIMEOUT, which can tell more, comes before ours
    CLIENT_SILENCE_MS_MIN = 50,    // a node has at least so long before another is asked
    CLIENT_GREETING_SHARE = 8,     // of the time left, what a new connection has for its first word
    CLIENT_DOUBT_MS = 500,         // silent so long, its connection is given up too
    CLIENT_REFRESH_MS = 30000,     // the topology is asked for again after this
    CLIENT_REFRESH_MS_DOWN = 2000, // or after this while a member is down,
    CLIENT_REFRESH_MS_MIN = 500,   // and not more often than this
    CLIENT_CLUSTER_MS = 15000      // default time of a change of the cluster
};

struct operation;
TAILQ_HEAD(operation_list, operation);

struct quorate_client {
    const struct client_driver *driver;
    uint64_t now_us; // monotonic
    struct heap timers;
    struct buffer user, password; // by which connections log in; an empty user: they do not
    bool compare_clusters;        // a link has come up, or links led to several clusters
    bool wants_pings;             // some site does
    bool blocking;                // the loop is its own
    bool prefers_endpoints;       // for a request's first attempt, unless a region is set
    bool closing;
    struct quorate_client_options options;       // defaults filled in, but for connect_ms
    char zone[sizeof((struct member *)0)->zone]; // whose owners are preferred; "": none
    struct rng rng;
    struct retry_budget budget;
    struct patience patience; // of reads
    struct site_list sites;
    uint32_t site_count;
    uint32_t last_site_id;
    struct operation_list operations;
    size_t in_flight;
    size_t reply_size;                // of the last reply
    size_t probes;                    // of them, the client's own pings
    struct result_box box;            // the result being shown to a callback
    char region[REGION_SIZE_MAX + 2]; // see region.h; "": none. Too long a name matches no member
    struct bucket_levels *levels;     // see levels.h
    size_t levels_count;
    // what is known of the cluster
    struct topology *topology; // NULL: nothing yet
    struct member_view *views; // by member index of the topology
    struct site **view_sites;  // by member index; NULL: no address known
    uint64_t requests;         // ever started
    uint64_t refreshed_ms;     // when the topology was asked for last; 0: never
    bool outdated;             // something suggests that it has changed
    bool has_member_down;
    bool is_degraded;     // some member was unreachable, and no ping has said otherwise since
    uint64_t ordering_us; // only calls that started before this can hold up others of their key
    // Not NULL: the one cluster that may be served, set by the first endpoint that has one. The
    // clients of a command share it, so that a dump cannot continue in another cluster.
    uint64_t *pinned;
    const char *update_source; // while an update writes, the address that served its read
    uint64_t feed_site;        // the id of the site that last served a page of a feed; 0: none
    struct buffer feed_cursor; // of that page
    struct buffer feed_handle; // for that cursor; empty: there is none, or it was used
    struct operation *refresh; // asking for it now
};

static inline uint64_t client_now_ms(const struct quorate_client *client)
{
    return client->now_us / 1000;
}

// An address as it is shown and compared: "host:port". ERR_INVALID.
int address_normal(const char *text, char out[SITE_ADDRESS_MAX]);

// The site of a normal address, which is created if there is none.
struct site *client_site(struct quorate_client *client, const char *address);
struct site *client_site_by_id(const struct quorate_client *client, uint32_t id); // or NULL

// Pings the marked sites that are connected and healthy. Returns another marked site, for which the
// caller must start a ping as an operation, or NULL.
struct site *client_next_probe(struct quorate_client *client);

// Notes what a reply says about its node and about the cluster.
void client_observe(struct quorate_client *client, const struct question *question,
                    const struct reply *reply, bool is_timed);

// Whether the node did nothing because the user's password was set again. That ends the logins of
// all connections, so they are replaced, unless the reply came on one that has been replaced.
bool client_lost_login(struct quorate_client *client, const struct reply *reply, bool is_old_link);

// A client serves one cluster. True when the connections to its endpoints lead to several, or to
// another than the pinned one; appends a sentence that names two. When they all lead to another
// cluster than the topology's, the topology is dropped.
bool client_is_torn(struct quorate_client *client, struct buffer *why);

// Takes up a topology reply, unless it is older than what is known.
void client_learn(struct quorate_client *client, const struct reply *reply);

// Fills a zeroed client; nothing is sent. ERR_INVALID: no endpoint, or a malformed one.
// client_done in any case; it frees what an unopened or ended client holds.
int client_init(struct quorate_client *client, const char *endpoints,
                const struct quorate_client_options *options, const struct client_driver *driver,
                uint64_t seed);
void client_done(struct quorate_client *client);

// A blocking call of any request but those for keys.
int client_call(struct quorate_client *client, const struct request *request,
                struct quorate_result **out);

#endif
