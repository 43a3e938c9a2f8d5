// SPDX-License-Identifier: Apache-2.0
#include "node/io/config/settings.h"

#include "base/check.h"
#include "base/text.h"
#include "node/data/hash.h"
#include "node/data/pacing/passes.h"
#include "node/data/process.h"
#include "node/data/region.h"
#include "node/data/security/secrets.h"
#include "node/io/config/log_text.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define AT(field) OPTION_AT(struct settings, field)
#define KIB       ((uint64_t)1 << 10)
#define MIB       ((uint64_t)1 << 20)
#define GIB       ((uint64_t)1 << 30)
#define SECOND    ((uint64_t)1000)

#define TEXT_AS_IS(number) #number
#define TEXT_OF(number)    TEXT_AS_IS(number) // of a number that has a name

static const char *const verify_words[] = {"both", "outgoing", "none", NULL};
static const char *const tls_words[] = {"off", "offered", "required", NULL};
static const char *const http_open_words[] = {"none", "health", "metrics", NULL};
static const char *const format_words[] = {"text", "json", NULL};
static const char *const cluster_words[] = {"no", "yes", "never", "redirect", NULL};
static const char *const isolation_words[] = {"no", "yes", "atomic", NULL};
static const char *const eku_words[] = {"no", "yes", "auto", NULL};
static const char *const switch_words[] = {"no", "yes", NULL};

// ---- what is read in its own way ----------------------------------------------------------------

static int set_label(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    if (strlen(text) >= row->size || !text_is_printable(slice_of_text(text)))
        return option_refuse(why, "give at most %zu bytes without control characters",
                             row->size - 1);
    memcpy(at, text, strlen(text) + 1);
    return 0;
}

static int set_region(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    if (*text && !region_name_valid(slice_of_text(text)))
        return option_refuse(why, REGION_NAME_RULE);
    return set_label(row, at, text, why);
}

static int set_counts(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    struct regions regions;
    const char *wrong = *text ? regions_read(slice_of_text(text), &regions) : NULL;

    return wrong ? option_refuse(why, "%s", wrong) : set_label(row, at, text, why);
}

static int set_hosts(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    if (strpbrk(text, ":/*"))
        return option_refuse(why, "give host names without a scheme, port or wildcard");
    return set_label(row, at, text, why);
}

// Texts of a file do not stay where they are.
static int set_path(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    char **path = at;

    (void)row;
    if (!text[0])
        return option_refuse(why, "give a path");
    free(*path);
    *path = memory_text(text);
    return 0;
}

// The switches whose default `secrets` changes.
enum { GIVEN_TLS = 1, GIVEN_REQUIRE_EKU = 2, GIVEN_PEER_PROOF = 4 };

static int set_marked(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    struct settings *settings = (void *)((char *)at - row->at);

    settings->given |= row->mark;
    return option_word(row, at, text, why);
}

static int read_endpoint(uint16_t port, struct endpoint *out, const char *text, struct buffer *why)
{
    struct endpoint read = {.given = true};

    if (text_read_address(text, port, read.host, &read.port))
        return option_refuse(why, "give HOST:PORT or [IPV6]:PORT");
    *out = read;
    return 0;
}

static int set_listen(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    (void)row;
    return read_endpoint(PORT_CLIENT, at, text, why);
}

static int set_gossip(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    (void)row;
    return read_endpoint(PORT_GOSSIP, at, text, why);
}

static int set_peer(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    (void)row;
    return read_endpoint(PORT_PEER, at, text, why);
}

static int set_http(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    (void)row;
    return read_endpoint(PORT_HTTP, at, text, why);
}

static int set_redis(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    (void)row;
    return read_endpoint(PORT_REDIS, at, text, why);
}

// The port may be left out, and then an IPv6 address needs no brackets.
static int set_advertise(const struct option_row *row, void *at, const char *text,
                         struct buffer *why)
{
    struct endpoint read = {.given = text[0] != 0};
    bool is_bare_ipv6 = text[0] != '[' && strchr(text, ':') != strrchr(text, ':');
    const char *colon = strrchr(text, ':');

    (void)row;
    if (is_bare_ipv6 && strlen(text) < sizeof read.host)
        memcpy(read.host, text, strlen(text) + 1);
    else if (read.given &&
             (text_read_address(text, PORT_CLIENT, read.host, &read.port) || !read.port))
        return option_refuse(why,
                             "give HOST, HOST:PORT or [IPV6]:PORT, with a port from 1 to 65535");
    if (!text_is_printable(slice_of_text(text)))
        return option_refuse(why, "give a host without control characters");
    if (!colon || strchr(colon, ']'))
        read.port = 0;
    *(struct endpoint *)at = read;
    return 0;
}

static int add_seed(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct settings *settings = into;
    struct endpoint *next = &settings->join[settings->join_count];

    if (settings->join_count == SETTINGS_JOIN_MAX)
        return option_refuse(why, "give at most %d addresses", SETTINGS_JOIN_MAX);
    if (set_gossip(row, next, text, why))
        return ERR_INVALID;
    if (next->port == 0)
        return option_refuse(why, "give the port of another node's --gossip");
    settings->join_count++;
    return 0;
}

static int add_join(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    char *list = memory_text(text), *rest, *seed = strtok_r(list, ", ", &rest);
    int err = add_seed(row, into, seed ? seed : text, why);

    while (!err && (seed = strtok_r(NULL, ", ", &rest)))
        err = add_seed(row, into, seed, why);
    free(list);
    return err;
}

static int set_founders(const struct option_row *row, void *into, const char *text,
                        struct buffer *why)
{
    struct settings *settings = into;

    (void)row;
    settings->founder_count = 0;
    for (text += strspn(text, ", "); *text; text += strspn(text, ", ")) {
        struct slice name = slice_of(text, strcspn(text, ", "));

        if (settings->founder_count == SETTINGS_FOUNDERS_MAX || name.size > SETTINGS_LABEL_MAX ||
            !text_is_printable(name))
            return option_refuse(why, "give at most %d node names of at most %d bytes each",
                                 SETTINGS_FOUNDERS_MAX, SETTINGS_LABEL_MAX);
        for (uint32_t i = 0; i < settings->founder_count; i++) {
            if (slice_is(name, settings->founders[i]))
                return option_refuse(why, "give each name once");
        }
        memcpy(settings->founders[settings->founder_count], name.data, name.size);
        settings->founders[settings->founder_count++][name.size] = 0;
        text += name.size;
    }
    return 0;
}

static int set_durability(const struct option_row *row, void *at, const char *text,
                          struct buffer *why)
{
    static const char interval[] = "interval=";
    struct durability *durability = at;
    bool is_interval = strncmp(text, interval, sizeof interval - 1) == 0;
    uint64_t ms = 0;

    (void)row;
    if (is_interval && (text_read_ms(text + sizeof interval - 1, &ms) || ms > 60 * SECOND))
        ms = 0;
    if (strlen(text) >= sizeof durability->text || (strcmp(text, "sync") != 0 && ms == 0))
        return option_refuse(why, "give sync, or interval=MS from 1 to 60000");
    durability->interval_ms = (uint32_t)ms;
    memcpy(durability->text, text, strlen(text) + 1);
    return 0;
}

static int set_processes(const struct option_row *row, void *at, const char *text,
                         struct buffer *why)
{
    struct processes *processes = at;
    bool is_auto = strcmp(text, "auto") == 0;
    uint64_t count = 0;

    (void)row;
    if (!is_auto && text_read_u64(text, 1, PROCESSES_MAX, &count))
        return option_refuse(why, "give a number from 1 to %d, or auto", PROCESSES_MAX);
    processes->count = (uint32_t)count;
    processes->is_auto = is_auto;
    return 0;
}

static int refuse_knob(struct buffer *why)
{
    buffer_add_format(why, "give NAME=VALUE, where NAME is one of");
    for (const struct swim_knob *knob = swim_knobs; knob->name; knob++)
        buffer_add_format(why, " %s", knob->name);
    return ERR_INVALID;
}

static int add_knob(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct settings *settings = into;
    size_t size = strcspn(text, "=");
    const struct swim_knob *knob = swim_knob_find(slice_of(text, size));
    uint64_t value;
    int err;

    (void)row;
    if (!knob || !text[size])
        return refuse_knob(why);
    if (settings->knob_count == SETTINGS_KNOBS_MAX)
        return option_refuse(why, "give at most %d", SETTINGS_KNOBS_MAX);
    err = knob->is_time ? text_read_ms(text + size + 1, &value)
                        : text_read_u64(text + size + 1, 0, UINT32_MAX, &value);
    if (err || value < knob->min || value > knob->max)
        return option_refuse(why, "give %s as a whole number from %u to %u%s", knob->name,
                             knob->min, knob->max, knob->is_time ? " ms" : "");
    settings->knobs[settings->knob_count++] = (struct knob){knob, (uint32_t)value};
    return 0;
}

// ---- the table ----------------------------------------------------------------------------------

// The order is the one of the help. Limits of sizes are what the parts behind them can hold.
const struct option_row settings_table[] = {
    {"data", "DIR", "Data directory (required)", set_path, AT(data), .repeat = OPTION_LAST},
    {"name", "NAME", "Node name (default: host name)", set_label, AT(name), .repeat = OPTION_LAST},
    {"listen", "HOST:PORT", "Address to listen on for clients", set_listen, AT(listen),
     "127.0.0.1:7400", .repeat = OPTION_LAST},
    {"gossip", "HOST:PORT", "Address for gossip, UDP and TCP", set_gossip, AT(gossip),
     "127.0.0.1:7401", .repeat = OPTION_LAST},
    {"peer", "HOST:PORT",
     "Address to listen on for other nodes (default: host of listen; port 7399, or any if taken)",
     set_peer, AT(peer), .repeat = OPTION_LAST},
    {"join", "HOST:PORT", "Gossip address of a node to join; repeatable, or a list with commas",
     .read = add_join, .repeat = OPTION_EACH},
    {"secrets", "DIR",
     "This node's directory from quorate secrets; turns on encryption and authentication", set_path,
     AT(secrets), .repeat = OPTION_LAST},
    {"insecure", "yes|no", "Allow ports beyond loopback to serve anyone, without authentication",
     option_word, AT(insecure), "no", .words = switch_words, .repeat = OPTION_LAST},
    {"bootstrap", "NAMES",
     "Form a cluster of these nodes, such as n1,n2,n3, when all are present and none has one",
     .read = set_founders, .repeat = OPTION_ONCE},
    {"bootstrap-admin", "FILE",
     "Start the new cluster with access on and with the admin whose NAME:PASSWORD is in FILE",
     set_path, AT(bootstrap_admin), .repeat = OPTION_LAST},
    {"bootstrap-shards", "N", "Number of shards of the new cluster, a power of two", option_number,
     AT(bootstrap_shards), "256", 1, SHARDS_MAX, .repeat = OPTION_LAST},
    {"bootstrap-replicas", "N", "Replication factor of the new cluster", option_number,
     AT(bootstrap_replicas), "3", 1, REPLICAS_MAX, .rare = true, .repeat = OPTION_LAST},
    {"bootstrap-regions", "COUNTS",
     "Replicas in each region of the new cluster, such as eu=3,us=3,ap=1", set_counts,
     AT(bootstrap_regions), .rare = true, .repeat = OPTION_ONCE},
    {"http", "HOST:PORT",
     "Address for HTTP: status page, metrics, keys, DynamoDB API (default: off)", set_http,
     AT(http), .repeat = OPTION_LAST},
    {"redis", "HOST:PORT", "Address to listen on for Redis clients (default: off)", set_redis,
     AT(redis), .repeat = OPTION_LAST},
    {"http-open", "PAGES",
     "HTTP pages that need no login while access is on: none, health, metrics (includes health)",
     option_word, AT(http_open), "health", .words = http_open_words, .rare = true,
     .repeat = OPTION_LAST},
    {"http-hosts", "NAMES",
     "Further host names, with commas, that HTTP accepts on loopback or without authentication",
     set_hosts, AT(http_hosts), .rare = true, .repeat = OPTION_ONCE},
    {"region", "REGION", "Region, such as a data centre; each has its own replica count",
     set_region, AT(region), .repeat = OPTION_LAST},
    {"zone", "ZONE", "Zone label; replicas are spread across zones", set_label, AT(zone),
     .repeat = OPTION_LAST},
    {"host", "LABEL",
     "Host label; replicas of a shard never share one (default: unique to this node)", set_label,
     AT(host), .repeat = OPTION_LAST},
    {"weight", "N", "Relative share of the shards; 0 owns none", option_number, AT(weight), "100",
     0, 10000, .repeat = OPTION_LAST},
    {"processes", "N|auto",
     "Processes to run; auto: one per processor (default: as at the last start, or 1)",
     set_processes, AT(processes), .repeat = OPTION_LAST},
    {"process-port-step", "N", "Distance between the ports of one process and the next",
     option_number, AT(processes.port_step), "10", 1, 10000, .rare = true, .repeat = OPTION_LAST},
    {"hang-timeout", "TIME",
     "With several processes, restart one that is unresponsive for this long; 0: never", option_ms,
     AT(processes.hang_ms), "30s", 0, 3600 * SECOND, .rare = true, .repeat = OPTION_LAST},
    {"durability", "MODE",
     "sync, or interval=MS, which may lose the last MS milliseconds of writes on power failure",
     set_durability, AT(durability), "sync", .repeat = OPTION_LAST},
    {"memory", "SIZE",
     "Memory for memtables and the dot log; more speeds up random writes (default: 1/8 of RAM, 64M "
     "to 1G)",
     option_size, AT(memory), NULL, 64 * KIB, 1024 * GIB, .repeat = OPTION_LAST},
    {"gossip-profile", "NAME", "Failure detection timings: lan, wan or local", option_word,
     AT(profile), "lan", .words = swim_profile_words, .repeat = OPTION_LAST},
    {"gossip-key", "FILE", "Encrypt gossip with the base64 keys in FILE; the first key encrypts",
     set_path, AT(gossip_keys), .repeat = OPTION_LAST},
    {"gossip-label", "TEXT", "Ignore gossip without this label", set_label, AT(gossip_label),
     .repeat = OPTION_LAST},
    {"tls", "MODE",
     "TLS for clients, peers and HTTP: off, offered (plaintext is also accepted), required",
     set_marked, AT(tls), "off", .mark = GIVEN_TLS, .words = tls_words, .repeat = OPTION_LAST},
    {"tls-ca", "FILE", "CA certificate for verifying nodes and clients", set_path, AT(tls_ca),
     .repeat = OPTION_LAST},
    {"tls-cert", "FILE", "Certificate of this node", set_path, AT(tls_cert), .repeat = OPTION_LAST},
    {"tls-key", "FILE", "Private key, if it is not in the tls-cert file", set_path, AT(tls_key),
     .repeat = OPTION_LAST},
    {"tls-crl", "FILE", "Refuse the certificates in these revocation lists", set_path, AT(tls_crl),
     .repeat = OPTION_ONCE},
    {"tls-require-eku", "yes|no|auto",
     "Refuse node certificates without an extended key usage; auto: if this node's has one",
     set_marked, AT(tls_require_eku), "auto", .mark = GIVEN_REQUIRE_EKU, .words = eku_words,
     .repeat = OPTION_LAST},
    {"client-cert", "yes|no", "Require clients to present a certificate from the CA", option_word,
     AT(client_cert), "no", .words = switch_words, .repeat = OPTION_LAST},
    {"cluster-key", "FILE",
     "Authenticate to peers with the base64 keys in FILE; the first key signs", set_path,
     AT(cluster_key), .repeat = OPTION_LAST},
    {"peer-proof", "yes|no", "Require peers to authenticate, by certificate or by cluster-key",
     set_marked, AT(peer_proof), "no", .mark = GIVEN_PEER_PROOF, .words = switch_words,
     .repeat = OPTION_LAST},
    {"config", "FILE", "Read settings from FILE; the command line overrides them", set_path,
     AT(config), .repeat = OPTION_ONCE},
    {"port-file", "FILE", "Write the addresses in use to FILE once ready", set_path, AT(port_file),
     .repeat = OPTION_LAST},
    {"advertise", "HOST[:PORT]",
     "Host at which others reach this node (default: as bound); PORT is the mapped client port",
     set_advertise, AT(advertise), .repeat = OPTION_LAST},
    {"advertise-peer", "HOST[:PORT]", "Address at which other nodes reach the peer port",
     set_advertise, AT(advertise_peer), .rare = true, .repeat = OPTION_LAST},
    {"advertise-gossip", "HOST[:PORT]", "Address at which other nodes reach the gossip port",
     set_advertise, AT(advertise_gossip), .rare = true, .repeat = OPTION_LAST},
    {"advertise-redis", "HOST[:PORT]", "Address at which Redis clients reach this node",
     set_advertise, AT(advertise_redis), .rare = true, .repeat = OPTION_LAST},
    {"gossip-verify", "MODE",
     "With gossip-key: both (encrypt, refuse plaintext), outgoing (accept plaintext), none (also "
     "send plaintext)",
     option_word, AT(verify), "both", .words = verify_words, .rare = true, .repeat = OPTION_LAST},
    {"gossip-timing", "NAME=VALUE",
     "Override one timing of the profile, such as probe-interval=500ms; repeatable",
     .read = add_knob, .rare = true, .repeat = OPTION_EACH},
    {"gossip-compress", "yes|no", "Compress outgoing gossip", option_word, AT(compress), "yes",
     .words = switch_words, .rare = true, .repeat = OPTION_LAST},
    {"gossip-serf", "yes|no", "Share a gossip pool with Serf agents; set on all nodes or none",
     option_word, AT(serf), "no", .words = switch_words, .rare = true, .repeat = OPTION_LAST},
    {"redis-flush", "yes|no", "Allow FLUSHDB and FLUSHALL, which delete all Redis keys",
     option_word, AT(redis_flush), "no", .words = switch_words, .rare = true,
     .repeat = OPTION_LAST},
    {"redis-cluster", "yes|no|never|redirect",
     "Act as a Redis Cluster node: SCAN, KEYS and DBSIZE cover only this node's slots; "
     "redirect also answers MOVED, which cluster clients need; with never, CLUSTER is refused",
     option_word, AT(redis_cluster), "no", .words = cluster_words, .rare = true,
     .repeat = OPTION_LAST},
    {"redis-isolated-only", "yes|no|atomic",
     "With atomic, refuse Redis blocks that a fault could stop half way; yes and no are the same",
     option_word, AT(redis_isolated_only), "no", .words = isolation_words, .rare = true,
     .repeat = OPTION_LAST},
    {"redis-block-overlap", "yes|no",
     "Let pipelined MULTI blocks on different keys take effect in any order, which is faster",
     option_word, AT(redis_block_overlap), "no", .words = switch_words, .rare = true,
     .reloads = true, .repeat = OPTION_LAST},
    {"value-max", "SIZE", "Maximum size of a value", option_size, AT(value_max), "8M", 1, 512 * MIB,
     .rare = true, .repeat = OPTION_LAST},
    {"siblings-max", "N",
     "Refuse writes without a causal context once a key has this many siblings", option_number,
     AT(siblings_max), "100", 1, 10000, .rare = true, .repeat = OPTION_LAST},
    {"fold-runs", "N", "Compact the shard clocks when one has this many retired actors; 0: never",
     option_number, AT(fold_runs), "6", 0, 4096, .rare = true, .repeat = OPTION_LAST},
    {"connections-max", "N", "Maximum number of client connections", option_number,
     AT(connections_max), "4096", 1, 1 << 20, .rare = true, .repeat = OPTION_LAST},
    {"in-flight-max", "N",
     "Maximum requests in flight per connection; at the limit, reading pauses", option_number,
     AT(in_flight_max), "256", 1, 1 << 16, .rare = true, .repeat = OPTION_LAST},
    {"operations-max", "N", "Maximum requests in flight on the node; more get OVERLOADED",
     option_number, AT(operations_max), "16384", 1, 1 << 20, .rare = true, .repeat = OPTION_LAST},
    {"memory-max", "SIZE",
     "Maximum memory for requests in flight; more get OVERLOADED (default: memory if set, else "
     "1/8 of RAM, at most 256M)",
     option_size, AT(memory_max), NULL, 64 * KIB, 1024 * GIB, .rare = true, .repeat = OPTION_LAST},
    {"buffers-max", "SIZE",
     "Maximum memory for all client buffers; large requests wait or get OVERLOADED (default: 1/4 "
     "of RAM, at most 256M)",
     option_size, AT(buffers_max), NULL, 64 * KIB, 1024 * GIB, .rare = true, .repeat = OPTION_LAST},
    {"output-max", "SIZE",
     "Maximum unread responses per connection; further requests get OVERLOADED", option_size,
     AT(output_max), "32M", 4 * KIB, 1024 * GIB, .rare = true, .repeat = OPTION_LAST},
    {"link-queue-max", "SIZE",
     "Maximum queued messages per peer; more are dropped (default: 1/16 of RAM, at most 64M)",
     option_size, AT(link_queue_max), NULL, 64 * KIB, 1024 * GIB, .rare = true,
     .repeat = OPTION_LAST},
    {"sync-log-max", "SIZE",
     "Memory for the dot log; a replica that is further behind needs a full shard transfer "
     "(default: 1/8 of memory)",
     option_size, AT(store.dot_log_bytes), NULL, 64 * KIB, 64 * GIB, .rare = true,
     .repeat = OPTION_LAST},
    {"scrub-reads", "N",
     "Maximum disk reads per second for the scrub and other routine checks of uncached data",
     option_number, AT(scrub_reads), TEXT_OF(PASS_READS_DEFAULT), 10, 1 << 20, .rare = true,
     .reloads = true, .repeat = OPTION_LAST},
    {"repair-rate", "SIZE",
     "Maximum anti-entropy bytes per second; reduced when requests slow down", option_size,
     AT(repair_rate), TEXT_OF(REPAIR_MIB_DEFAULT) "M", 64 * KIB, 1024 * GIB, .rare = true,
     .reloads = true, .repeat = OPTION_LAST},
    {"repair-keys", "N",
     "Maximum anti-entropy keys per second; the default applies only under client load",
     option_number, AT(repair_keys), TEXT_OF(REPAIR_KEYS_DEFAULT), 100, 1 << 30, .rare = true,
     .reloads = true, .repeat = OPTION_LAST},
    {"wan-rate", "SIZE",
     "Maximum anti-entropy bytes per second that this node fetches from other regions", option_size,
     AT(wan_rate), TEXT_OF(WAN_MIB_DEFAULT) "M", 64 * KIB, 1024 * GIB, .rare = true,
     .reloads = true, .repeat = OPTION_LAST},
    {"slow-threshold", "TIME", "Keep requests that take at least this long in the slow-request log",
     option_ms, AT(slow_ms), "100ms", 1, 3600 * SECOND, .rare = true, .reloads = true,
     .repeat = OPTION_LAST},
    {"step-aside", "yes|no",
     "Stop leading, and ask clients to use other nodes, while this node is much slower than its "
     "peers",
     option_word, AT(step_aside), "yes", .words = switch_words, .rare = true, .reloads = true,
     .repeat = OPTION_LAST},
    {"log-level", "LEVEL", "Least level that is logged: info, warning or alarm", option_word,
     AT(log_level), "info", .words = log_level_names, .rare = true, .reloads = true,
     .repeat = OPTION_LAST},
    {"log-format", "FORMAT", "Format of log lines: text or json", option_word, AT(log_json), "text",
     .words = format_words, .rare = true, .reloads = true, .repeat = OPTION_LAST},
    {"stall-timeout", "TIME", "Disconnect clients that stall this long while sending or reading",
     option_ms, AT(stall_ms), "10s", 10, 3600 * SECOND, .rare = true, .repeat = OPTION_LAST},
    {"link-timeout", "TIME", "Reconnect to a peer that accepts no data for this long", option_ms,
     AT(link_stall_ms), "5s", 10, 3600 * SECOND, .rare = true, .repeat = OPTION_LAST},
    {"drain-timeout", "TIME", "Time allowed for requests to finish at shutdown", option_ms,
     AT(drain_ms), "5s", 0, 3600 * SECOND, .rare = true, .repeat = OPTION_LAST},
    {"resolve-timeout", "TIME",
     "Time to wait at startup for this node's own host names and addresses", option_ms,
     AT(resolve_ms), "2m", 0, 3600 * SECOND, .rare = true, .repeat = OPTION_LAST},
    {"hedge-min", "TIME", "Minimum delay before a hedged read to another replica", option_ms,
     AT(hedge_min_ms), "1ms", 0, 60 * SECOND, .rare = true, .repeat = OPTION_LAST},
    {"log-segment", "SIZE", "Size of a write-ahead log segment; raised to 4M or twice value-max",
     option_size, AT(store.segment_bytes), "16M", 64 * KIB, 4 * GIB, .rare = true,
     .repeat = OPTION_LAST},
    {"memtable", "SIZE", "Memtable size that triggers a checkpoint (default: about 1/8 of memory)",
     option_size, AT(store.memtable_bytes), NULL, 64 * KIB, 64 * GIB, .rare = true,
     .repeat = OPTION_LAST},
    {"index-keys", "yes|no", "Keep a key index, so that listing a bucket does not scan all keys",
     option_word, AT(store.indexed), "yes", .words = switch_words, .rare = true,
     .repeat = OPTION_LAST},
    {"feed-max", "SIZE", "Disk space for the change log; with 0, feeds can only take snapshots",
     option_size, AT(store.feed_bytes), "256M", 0, 1024 * GIB, .repeat = OPTION_LAST},
    {"reclaim-min", "SIZE",
     "Compact the data file automatically only if that frees at least this much; 0: never",
     option_size, AT(store.reclaim_bytes), "8M", 0, 1024 * GIB, .rare = true,
     .repeat = OPTION_LAST},
    {"compression", "yes|no", "Compress values in the data file with zstd where that saves space",
     option_word, AT(store.compresses), "yes", .words = switch_words, .rare = true,
     .repeat = OPTION_LAST},
    {"dictionary-age", "TIME",
     "Replace compression dictionaries, which contain parts of values, at this age; 0: use none",
     option_ms, AT(store.dictionary_age_ms), "30d", 0, 3650.0 * 86400 * SECOND, .rare = true,
     .repeat = OPTION_LAST},
    {"map-initial", "SIZE", "Initial LMDB map size; it grows automatically", option_size,
     AT(store.map_bytes), "1G", 64 * KIB, 1024 * GIB, .rare = true, .repeat = OPTION_LAST},
    {0},
};

void settings_init(struct settings *settings)
{
    memset(settings, 0, sizeof *settings);
    settings->store = store_settings_default();
    settings->store.memtable_bytes = settings->store.dot_log_bytes = 0; // they follow the memory
    option_defaults(settings_table, settings);
    settings->given = 0;
    gethostname(settings->name, sizeof settings->name - 1);
    if (!text_is_printable(slice_of_text(settings->name)) || !settings->name[0])
        memcpy(settings->name, "node", sizeof "node");
}

void settings_done(struct settings *settings)
{
    free(settings->data);
    free(settings->config);
    free(settings->secrets);
    free(settings->bootstrap_admin);
    free(settings->port_file);
    free(settings->gossip_keys);
    free(settings->cluster_key);
    free(settings->tls_ca);
    free(settings->tls_cert);
    free(settings->tls_key);
    free(settings->tls_crl);
    memset(settings, 0, sizeof *settings);
}

static void path_default(char **path, const char *directory, const char *name)
{
    if (!*path)
        check(asprintf(path, "%s/%s", directory, name) > 0);
}

// A node must not start with less security because a file was not copied, so all are required.
// admin_read has the exception.
void settings_apply_secrets(struct settings *settings)
{
    if (!settings->secrets)
        return;
    path_default(&settings->tls_ca, settings->secrets, SECRETS_CA);
    path_default(&settings->tls_crl, settings->secrets, SECRETS_CRL);
    path_default(&settings->tls_cert, settings->secrets, SECRETS_NODE_CERT);
    path_default(&settings->gossip_keys, settings->secrets, SECRETS_GOSSIP_KEY);
    path_default(&settings->cluster_key, settings->secrets, SECRETS_CLUSTER_KEY);
    path_default(&settings->bootstrap_admin, settings->secrets, SECRETS_ADMIN_HASH);
    if (!(settings->given & GIVEN_TLS))
        settings->tls = TLS_REQUIRED;
    if (!(settings->given & GIVEN_REQUIRE_EKU))
        settings->tls_require_eku = REQUIRE_EKU_YES;
    settings->peer_proof |= !(settings->given & GIVEN_PEER_PROOF);
}

const struct option_row *settings_find(const char *name)
{
    const struct option_row *setting;

    for (setting = settings_table; setting->name; setting++)
        if (strcmp(setting->name, name) == 0)
            return setting;
    return NULL;
}

static void endpoint_add(const struct endpoint *endpoint, bool shows_port, struct buffer *out)
{
    buffer_add_format(out, strchr(endpoint->host, ':') ? "[%s]" : "%s", endpoint->host);
    if (shows_port)
        buffer_add_format(out, ":%u", endpoint->port);
}

static void list_add(const struct settings *settings, option_reader *read, struct buffer *out)
{
    for (size_t i = 0; read == add_join && i < settings->join_count; i++) {
        buffer_add_format(out, "%s", i ? "," : "");
        endpoint_add(&settings->join[i], true, out);
    }
    for (size_t i = 0; read == set_founders && i < settings->founder_count; i++)
        buffer_add_format(out, "%s%s", i ? "," : "", settings->founders[i]);
    for (size_t i = 0; read == add_knob && i < settings->knob_count; i++)
        buffer_add_format(out, "%s%s=%u", i ? "," : "", settings->knobs[i].which->name,
                          settings->knobs[i].value);
}

void settings_add_value(const struct settings *settings, const struct option_row *row,
                        struct buffer *out)
{
    const void *at = (const char *)settings + row->at;
    option_reader *read = row->read;

    if (!row->size) {
        list_add(settings, read, out);
    } else if (strncmp(row->argument, "HOST", strlen("HOST")) == 0) {
        const struct endpoint *endpoint = at;

        if (endpoint->given)
            endpoint_add(endpoint, endpoint->port || read != set_advertise, out);
    } else if (read == set_path) {
        buffer_add_format(out, "%s", *(char *const *)at ? *(char *const *)at : "");
    } else if (read == set_label || read == set_region || read == set_counts || read == set_hosts) {
        buffer_add_format(out, "%s", (const char *)at);
    } else if (read == set_durability) {
        buffer_add_format(out, "%s", settings->durability.text);
    } else if (read == set_processes) {
        buffer_add_format(out, settings->processes.is_auto ? "auto" : "%u",
                          settings->processes.count);
    } else if (row->words) {
        buffer_add_format(out, "%s", row->words[option_get(row, settings)]);
    } else {
        check(read == option_number || read == option_size || read == option_ms);
        option_add_value(row, option_get(row, settings), out);
    }
}

void settings_digest(struct settings *settings)
{
    struct buffer text = {0};

    static_assert(sizeof settings_table / sizeof *settings_table <= SETTINGS_MAX, "digests");
    for (size_t i = 0; settings_table[i].name; i++) {
        text.size = 0;
        buffer_add_format(&text, "%s=", settings_table[i].name);
        settings_add_value(settings, &settings_table[i], &text);
        settings->digests[i] = hash_64(buffer_slice(&text));
    }
    buffer_done(&text);
}

static unsigned smaller(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

// Levenshtein's distance, one row at a time; names are short.
static unsigned edits(const char *a, const char *b)
{
    unsigned row[64], diagonal, above;
    size_t k, size = strlen(b);

    if (size >= 64)
        return UINT32_MAX;
    for (k = 0; k <= size; k++)
        row[k] = (unsigned)k;
    for (size_t i = 1; a[i - 1]; i++) {
        diagonal = row[0];
        row[0] = (unsigned)i;
        for (k = 1; k <= size; k++) {
            above = row[k];
            row[k] = smaller(smaller(above, row[k - 1]) + 1, diagonal + (a[i - 1] != b[k - 1]));
            diagonal = above;
        }
    }
    return row[size];
}

const char *settings_nearest(const char *name)
{
    // What other programs call it.
    static const char *const others[][2] = {{"port", "listen"},   {"bind", "listen"},
                                            {"data-dir", "data"}, {"dir", "data"},
                                            {"seeds", "join"},    {"seed", "join"}};
    const struct option_row *setting;
    const char *nearest = NULL;
    unsigned least = 4, distance;

    if (strlen(name) >= 64)
        return NULL;
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        if (strcmp(others[i][0], name) == 0)
            return others[i][1];
    }
    for (setting = settings_table; setting->name; setting++) {
        distance = edits(name, setting->name);
        if (distance < least && distance < strlen(setting->name)) {
            least = distance;
            nearest = setting->name;
        }
    }
    return nearest;
}

struct swim_timing settings_timing(const struct settings *settings)
{
    struct swim_timing timing = swim_timing_of(settings->profile);

    for (size_t i = 0; i < settings->knob_count; i++)
        swim_knob_set(settings->knobs[i].which, &timing, settings->knobs[i].value);
    return timing;
}

int settings_verify(const struct settings *settings, struct buffer *why)
{
    struct swim_timing timing = settings_timing(settings);

    if (!settings->data)
        buffer_add_format(why, "--data DIR is missing: give the node's data directory, "
                               "or use --dev for a temporary single node");
    else if (!settings->name[0])
        buffer_add_format(why, "name: must not be empty; omit it to use the host name");
    else if (settings->buffers_max && settings->buffers_max < settings->value_max)
        buffer_add_format(why, "buffers-max: must not be less than value-max");
    else if (settings->memory_max && settings->memory_max < settings->value_max)
        buffer_add_format(why, "memory, memory-max: must not be less than value-max");
    else if (settings->link_queue_max && settings->link_queue_max < settings->value_max)
        buffer_add_format(why, "link-queue-max: must not be less than value-max");
    else if (settings->tls != TLS_OFF && !(settings->tls_ca && settings->tls_cert))
        buffer_add_format(why, "tls: requires tls-ca and tls-cert; create them with quorate cert");
    else if (settings->tls == TLS_OFF && settings->client_cert)
        buffer_add_format(why, "client-cert: requires tls");
    else if (settings->tls == TLS_OFF && settings->peer_proof && !settings->cluster_key)
        buffer_add_format(why, "peer-proof: requires cluster-key or tls");
    else if (settings->bootstrap_shards & (settings->bootstrap_shards - 1))
        buffer_add_format(why, "bootstrap-shards: must be a power of two");
    else if (settings->founder_count && !settings->bootstrap_regions[0] &&
             settings->founder_count < settings->bootstrap_replicas)
        buffer_add_format(why, "bootstrap: name at least %u nodes, or lower bootstrap-replicas",
                          settings->bootstrap_replicas);
    else if (settings->processes.hang_ms && settings->processes.hang_ms < SECOND)
        buffer_add_format(why, "hang-timeout: give at least 1s, or 0 for never");
    else if (!swim_timing_is_valid(&timing))
        buffer_add_format(why, "gossip-timing: probe-timeout must not be more than probe-interval");
    else
        return 0;
    return ERR_INVALID;
}
