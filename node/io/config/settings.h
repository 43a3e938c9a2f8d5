// SPDX-License-Identifier: Apache-2.0
// The settings of a node: one table drives the command line, the configuration file, the help and
// the defaults, so that they cannot disagree. Everything a person can set is a row of it.
#ifndef NODE_IO_CONFIG_SETTINGS_H
#define NODE_IO_CONFIG_SETTINGS_H

#include "base/option.h"
#include "gossip/settings.h"
#include "node/data/log_level.h"
#include "node/data/repair.h"
#include "node/data/topology.h"
#include "node/store/engine.h"

enum {
    SETTINGS_MAX = 128,      // rows of the table
    SETTINGS_JOIN_MAX = 32,  // addresses to join by
    SETTINGS_LABEL_MAX = 63, // bytes of a name, zone or host label
    SETTINGS_HOST_MAX = 255,
    SETTINGS_FOUNDERS_MAX = 64,
    SETTINGS_KNOBS_MAX = 32 // timings of gossip given one by one
};

enum {
    REPAIR_KEYS_IDLE = 500000,  // a second, while no client asks
    FILL_PAGE_ITEMS_SHARED = 64 // keys in a page of a fill, while some do
};

// How far keys of gossip are in use: so they come into a ring that runs without them.
enum verify {
    VERIFY_BOTH,     // everything is encrypted, and nothing else is read
    VERIFY_OUTGOING, // everything is encrypted, what is not is read too
    VERIFY_NONE      // nothing is encrypted, both are read
};

// Connections with TLS to this node, and from it to others.
enum tls_mode {
    TLS_OFF,
    TLS_OFFERED, // beside plain ones; to others that take it
    TLS_REQUIRED // and no others
};

// Whether a peer's certificate needs an extended key usage. With AUTO, it does if ours has one.
enum require_eku { REQUIRE_EKU_NO, REQUIRE_EKU_YES, REQUIRE_EKU_AUTO };

enum redis_isolation { REDIS_ISOLATION_NO, REDIS_ISOLATION_YES, REDIS_ISOLATION_ATOMIC };

enum redis_cluster {
    REDIS_CLUSTER_NO,      // it reports that it is standalone, but answers CLUSTER
    REDIS_CLUSTER_YES,     // SCAN covers the node's own slots
    REDIS_CLUSTER_NEVER,   // it refuses CLUSTER
    REDIS_CLUSTER_REDIRECT // like YES, and MOVED corrects a client's slot map
};

static inline bool redis_cluster_is_on(enum redis_cluster mode)
{
    return mode == REDIS_CLUSTER_YES || mode == REDIS_CLUSTER_REDIRECT;
}

// What anybody may see over HTTP while access is on.
enum http_open {
    HTTP_OPEN_NONE,
    HTTP_OPEN_HEALTH,  // /healthz and /readyz
    HTTP_OPEN_METRICS, // /metrics too
    HTTP_OPEN_COUNT
};

// The ports of nodes that are not given one.
enum {
    PORT_PEER = 7399,
    PORT_CLIENT = 7400,
    PORT_GOSSIP = 7401,
    PORT_HTTP = 7402,
    PORT_REDIS = 6379
};

// Where to listen or whom to call, as given: the host may be a name, port 0 means any free one.
struct endpoint {
    char host[SETTINGS_HOST_MAX + 1];
    uint16_t port;
    bool given; // false: neither given nor a default
};

// A timing of gossip that is not the profile's.
struct knob {
    const struct swim_knob *which;
    uint32_t value;
};

struct durability {
    uint32_t interval_ms; // 0: sync, an acknowledgement means on stable storage
    char text[32];        // as given: "sync", "interval=1000"
};

struct board;

// See processes.h.
struct processes {
    uint32_t count; // 0 before processes_resolve: `auto`, or not given
    bool is_auto;
    uint64_t port_step;
    uint64_t hang_ms; // 0: a hung process is not replaced
    // In a process that a supervisor has started; otherwise zero.
    uint32_t number; // from 1
    uint32_t port_offset;
    char replace[SETTINGS_LABEL_MAX + 1]; // holds settings.replace
    struct board *board;
};

struct settings {
    char *data;
    char name[SETTINGS_LABEL_MAX + 1];
    char region[REGION_SIZE_MAX + 1];
    char zone[SETTINGS_LABEL_MAX + 1];
    char host[SETTINGS_LABEL_MAX + 1]; // empty: the node's id stands for it
    uint64_t weight;
    struct processes processes;
    struct endpoint listen;
    struct endpoint gossip;
    struct endpoint peer;  // not given: the host of `listen`; PORT_PEER where it is free
    struct endpoint http;  // not given: none
    struct endpoint redis; // the same
    struct endpoint join[SETTINGS_JOIN_MAX];
    size_t join_count;
    char founders[SETTINGS_FOUNDERS_MAX][SETTINGS_LABEL_MAX + 1];
    uint32_t founder_count;
    uint32_t bootstrap_shards;
    uint32_t bootstrap_replicas;
    char bootstrap_regions[REGIONS_MAX * (REGION_SIZE_MAX + 3)];
    char *bootstrap_admin; // file; NULL: none
    // Where others reach us. Not given, or port 0: as bound. The host of `advertise` is that of all
    // ports without a setting of their own, its port that of clients.
    struct endpoint advertise;
    struct endpoint advertise_peer, advertise_gossip, advertise_redis;
    struct durability durability;
    enum swim_profile profile;
    struct knob knobs[SETTINGS_KNOBS_MAX];
    size_t knob_count;
    char *gossip_keys; // file; NULL: nothing is encrypted
    char gossip_label[GUARD_LABEL_MAX + 1];
    enum verify verify;
    enum redis_isolation redis_isolated_only;
    bool redis_flush; // FLUSHALL deletes all
    bool redis_block_overlap;
    enum redis_cluster redis_cluster;
    char *secrets;  // directory; NULL: none
    unsigned given; // the marks of the rows that were set explicitly
    enum tls_mode tls;
    char *tls_ca, *tls_cert, *tls_key; // files; NULL: not given
    char *tls_crl;                     // file; NULL: no certificate is revoked
    enum require_eku tls_require_eku;
    enum http_open http_open;
    char http_hosts[1024]; // separated by commas or blanks
    bool insecure;
    // See insecure_check.
    bool needs_access; // a port would be open if access were off
    bool awaits_users; // the node refuses clients until it has joined and has the user list
    bool client_cert;  // clients must show a certificate
    char *cluster_key; // file; NULL: none
    bool peer_proof;   // of other nodes
    bool compress;     // what gossip sends
    bool serf;         // gossip with Serf agents
    char *config;      // NULL: none
    char *port_file;   // NULL: none
    // For one start: no rows, so that no configuration file has them.
    bool dev;            // --dev
    bool only_checks;    // --check
    bool rebuild;        // --rebuild
    bool readmit;        // --readmit
    bool salvage;        // --salvage
    const char *replace; // --replace; NULL: nobody
    const char *admin;   // --admin; a file. NULL: none

    struct store_settings store; // the rows set some of it

    // Bounds. Sizes in bytes, times in milliseconds.
    uint64_t memory; // 0 before settings_share_memory, like those that follow it: not given
    uint64_t value_max;
    uint64_t siblings_max;
    uint64_t fold_runs;
    uint64_t operations_max; // requests of all connections
    uint64_t repair_rate;    // bytes a second
    uint64_t wan_rate;       // the same, from other regions
    uint64_t repair_keys;    // a second
    uint64_t memory_max;     // held for requests in flight
    uint64_t connections_max;
    uint64_t in_flight_max;   // requests of one connection
    uint64_t buffers_max;     // what all client connections together may hold
    uint64_t buffers_ceiling; // see struct ledger; this and the next two have no setting
    uint64_t links_max;       // queued for all peers together
    uint64_t machine_bytes;   // available to this process
    uint64_t output_max;      // unread answers of one connection
    uint64_t link_queue_max;  // unsent messages to one peer
    uint64_t stall_ms;        // an unfinished request or an unread answer is cut after this
    uint64_t link_stall_ms;   // a peer that takes nothing for so long is cut off
    uint64_t drain_ms;        // to finish requests before exit
    uint64_t resolve_ms;      // to wait at startup for the node's own host names
    uint64_t hedge_min_ms;

    uint64_t slow_ms;
    uint64_t scrub_reads;
    enum log_level log_level;
    bool log_json;
    bool step_aside;
    // The command line, to be read again on SIGHUP.
    int argc;
    char **argv;
    uint64_t digests[SETTINGS_MAX]; // by row: of the value as given, before others are derived
};

// All rows, over struct settings. Those that are `rare` are shown by --settings, not by --help;
// those with OPTION_EACH may be given several times in a file.
extern const struct option_row settings_table[];

// Everything at its default.
void settings_init(struct settings *settings);
void settings_done(struct settings *settings);

const struct option_row *settings_find(const char *name);

// Appends the value of a setting as one would type it.
void settings_add_value(const struct settings *settings, const struct option_row *row,
                        struct buffer *out);

// With `secrets`, gives each security setting that was not set explicitly its secure value.
void settings_apply_secrets(struct settings *settings);

// Fills in `digests`.
void settings_digest(struct settings *settings);

// The known name that differs least, NULL when none is close.
const char *settings_nearest(const char *name);

// What no single value can tell. ERR_INVALID: `why` gets a sentence.
int settings_verify(const struct settings *settings, struct buffer *why);

// The timings of gossip: the profile's, with what was given one by one.
struct swim_timing settings_timing(const struct settings *settings);

#endif
