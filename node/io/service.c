// SPDX-License-Identifier: Apache-2.0
// Beginning: data directory, ports, machine, gossip; then the port file, which means ready. End:
// refuse new requests, let those in flight finish for a bounded time, leave the gossip pool,
// then close connections first and the store last.
#include "node/io/service.h"

#include "base/check.h"
#include "base/err.h"
#include "base/version.h"
#include "node/dynamo/dynamo.h"
#include "node/io/auth/admin.h"
#include "node/io/auth/certificates.h"
#include "node/io/auth/exposures.h"
#include "node/io/auth/insecure.h"
#include "node/io/auth/keys.h"
#include "node/io/config/places.h"
#include "node/io/config/processes.h"
#include "node/io/directory.h"
#include "node/io/frontend/clients.h"
#include "node/io/frontend/redis.h"
#include "node/io/frontend/web.h"
#include "node/io/greeting.h"
#include "node/io/loop/descriptors.h"
#include "node/io/membership/member.h"
#include "node/io/membership/ring.h"
#include "node/io/peer/inbound.h"
#include "node/io/peer/links.h"
#include "node/io/preflight.h"
#include "node/io/reload.h"
#include "node/io/replace.h"
#include "node/io/supervised.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    DRAIN_POLL_MS = 10,
    QUIET_MS = 100, // without a request, before connections are closed
    QUIET_MS_MAX = 1000,
    STRANGERS_MAX = 1024, // members of other clusters that the log has named
    TICKETS_EXTRA = 1024, // ping, status, and the reserve for light clients
    EXIT_FAILURE_CODE = 8
};

struct service {
    const struct settings *settings;
    struct loop loop;
    struct places places;
    struct store *store;
    struct store_found found;
    struct known known;
    struct tickets tickets;
    struct logins logins;
    struct admin admin;
    struct clients clients;
    struct web web;
    struct redis redis;
    struct inbound inbound;
    struct links links;
    struct ring ring;
    struct guard guard; // of gossip
    struct admission admission;
    struct member self;
    struct node_meta meta;
    uint64_t announce_ms; // when gossip is to get the changed meta; 0: it has it
    struct hello hello;
    struct table strangers;
    struct exposures exposures;
    struct supervised process;
    struct known_saver saver;
    bool is_ready; // and reported as such
    int code;      // exit code of a failure while the loop runs
    uv_signal_t terminate;
    uv_signal_t interrupt;
    uv_signal_t hangup;
    uv_timer_t drain;
    uint64_t drain_until_ms;
    bool draining;
    bool is_member;
    bool is_leaving;
    bool has_left;
    uint64_t address_check_ms;
};

// --- What the machine and gossip want ------------------------------------------------------------

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    struct service *service = data;

    tickets_answer(&service->tickets, ticket, reply);
}

static void on_send(void *data, uint64_t to, const struct message *message)
{
    struct service *service = data;

    links_send(&service->links, to, message);
}

static const struct loop_calls loop_calls = {.reply = on_reply, .send = on_send};

// A development node listens for clients only once it has a cluster, so that a client which has
// waited for a port or a ping can write at once.
static void ports_release(struct service *service)
{
    if (listener_hold(&service->clients.port.listener, false) ||
        listener_hold(&service->web.port.listener, false) ||
        listener_hold(&service->redis.port.listener, false))
        service->code = EXIT_FAILURE_CODE;
}

static uint32_t troubles_of(const struct service *service)
{
    const struct node *node = service->loop.turn.node;

    return (node && node_has_incomplete(node) ? META_INCOMPLETE : 0) |
           (service->loop.disk_full ? META_DISK_FULL : 0);
}

static void describe_cluster(struct service *service, const struct topology *topology)
{
    int index = topology_member(topology, service->self.id);
    uint32_t processes = processes_needed(service->settings, topology, service->self.id);

    service->known.changed |= processes != service->known.processes;
    service->known.processes = processes;
    service->meta.cluster = service->hello.cluster = topology->cluster;
    service->meta.epoch = service->hello.epoch = topology->epoch;
    service->meta.digest = topology_digest(topology);
    service->is_member = index >= 0;
    service->meta.shards = index < 0 ? 0 : topology_owned(topology, index);
    service->meta.troubles = troubles_of(service); // an empty disk never looks complete
    if (service->settings->dev)
        ports_release(service);
    redis_learn(&service->redis, topology);
    supervised_learn(&service->process, topology, service->self.id);
    replace_note(&service->known, topology, &service->self, service->settings);
}

static void announce(struct service *service)
{
    service->announce_ms = 0;
    ring_set_meta(&service->ring, &service->meta);
}

// If all members of a large cluster announced each epoch of a plan, gossip would cost more than the
// plan. A few are enough for a node that has missed the topology, and they take turns.
static bool announcement_may_wait(const struct topology *topology, uint64_t self)
{
    enum { ANNOUNCERS = 9 };
    int index = topology_member(topology, self);
    uint64_t turn = (index < 0 ? self : (uint64_t)index) + topology->epoch * ANNOUNCERS;
    bool is_changing = topology->handover_count || topology->copies;

    for (uint32_t i = 0; i < topology->member_count; i++)
        is_changing |= topology->members[i].role == ROLE_LEAVING;
    return is_changing && turn % topology->member_count >= ANNOUNCERS;
}

// A node receives the user list just before the topology that makes it a member.
static bool refuses_to_be_open(struct service *service)
{
    struct buffer why = {0};

    if (!service->settings->needs_access || node_asks_who(service->loop.turn.node) ||
        !insecure_refusal(service->settings, false, &why))
        return false;
    log_alarm("%.*s", (int)why.size, (char *)why.data);
    buffer_done(&why);
    service->code = err_exit(ERR_INVALID);
    return true;
}

static void on_topology(void *data, const struct topology *topology)
{
    enum { ANNOUNCE_MS = 15000 }; // unless another topology follows
    struct service *service = data;
    uint64_t cluster = service->meta.cluster;

    if (!service->is_member && refuses_to_be_open(service))
        loop_stop(&service->loop);
    describe_cluster(service, topology);
    if (cluster == topology->cluster && announcement_may_wait(topology, service->self.id))
        service->announce_ms = service->loop.hub.now_ms + ANNOUNCE_MS;
    else
        announce(service);
    if (cluster != topology->cluster)
        ring_tell_all(&service->ring); // who belongs to another one is known only now
}

static const enum member_state state_of[] = {
    [RING_ALIVE] = MEMBER_ALIVE, [RING_SUSPECT] = MEMBER_SUSPECT,   [RING_DEAD] = MEMBER_DEAD,
    [RING_LEFT] = MEMBER_LEFT,   [RING_FORGOTTEN] = MEMBER_UNKNOWN,
};

// Not those of another cluster: the log names each once.
static bool lets_in(void *data, const struct node_meta *meta)
{
    struct service *service = data;

    if (!meta->cluster || !service->meta.cluster || meta->cluster == service->meta.cluster)
        return true;
    if (service->strangers.count < STRANGERS_MAX &&
        !table_find(&service->strangers, meta->node_id)) {
        table_set(&service->strangers, meta->node_id, service);
        log_warning("gossip: %s belongs to cluster %016" PRIx64 ", this node to %016" PRIx64
                    ": refused from the gossip pool; check --join on both nodes",
                    meta->name, meta->cluster, service->meta.cluster);
    }
    return false;
}

static void on_member(void *data, const struct ring_member *member)
{
    struct service *service = data;
    struct member_view view = {.state = state_of[member->state],
                               .epoch = member->meta.epoch,
                               .digest = member->meta.digest,
                               .shards = member->meta.shards,
                               .processes = member->meta.processes,
                               .requires_admin = meta_requires_admin(&member->meta)};
    struct event event = {.kind = EVENT_MEMBER, .member = &view, .cluster = member->meta.cluster};
    bool reachable = member->state == RING_ALIVE || member->state == RING_SUSPECT;

    greeting_say_member(member);
    if (member->fresh)
        meta_compare_bootstrap(&service->meta, &member->meta);
    if (!lets_in(service, &member->meta) || member->refused)
        reachable = false;
    member_of_meta(&member->meta, &view.member);
    if (!member->refused && member->state != RING_FORGOTTEN) // it remains dead or stopped
        loop_step(&service->loop, &event);
    links_member(&service->links, &member->meta, reachable, member->fresh);
    if (member->state == RING_FORGOTTEN)
        links_forget(&service->links, member->meta.node_id);
}

static void on_left(void *data)
{
    struct service *service = data;

    service->has_left = true;
}

static const struct topology *on_load(void *data, struct node_load *load)
{
    struct service *service = data;
    struct store_totals totals;

    if (!service->loop.turn.node)
        return NULL;
    store_totals(service->store, &totals);
    load->keys = totals.keys;
    load->bytes = totals.bytes;
    load->unknown = totals.unknown;
    load->disk_full = totals.refusal == ERR_DISK_FULL;
    load->symptoms = buffer_slice(&service->links.symptoms);
    load->certificate_end_ms = service->loop.hub.tls ? service->loop.hub.tls->end_ms : 0;
    load->lag = node_region_lag(service->loop.turn.node);
    load->lost_shards = node_lost_shards(service->loop.turn.node);
    load->unfound_writes = node_unfound_writes(service->loop.turn.node, &load->unfound_members);
    load->in_flight = node_in_flight(service->loop.turn.node);
    return node_topology(service->loop.turn.node);
}

static bool is_linked(void *data, uint64_t id)
{
    return links_is_up(&((struct service *)data)->links, id);
}

static const struct ring_calls ring_calls = {.lets_in = lets_in,
                                             .member = on_member,
                                             .left = on_left,
                                             .load = on_load,
                                             .is_linked = is_linked};

// A development node is ready only when it has formed its cluster. Returns an exit code.
static int report_ready(struct service *service)
{
    if (service->is_ready || service->draining ||
        (service->settings->dev && !service->meta.cluster))
        return 0;
    service->is_ready = true;
    if (!service->code && supervised_ready(&service->process, &service->places, service->meta.host))
        service->code = EXIT_FAILURE_CODE;
    return service->code;
}

static uint64_t thread_cpu_us(void)
{
    struct timespec time = {0};

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000;
}

static void announce_health(struct service *service)
{
    const struct node *node = service->loop.turn.node;
    uint32_t troubles = troubles_of(service);

    if (!node ||
        (service->meta.disk_stalled == node_disk_is_stalled(node) &&
         service->meta.slow == node_slow_reason(node) && service->meta.troubles == troubles))
        return;
    service->meta.troubles = troubles;
    service->meta.disk_stalled = node_disk_is_stalled(node);
    service->meta.slow = node_slow_reason(node);
    announce(service);
}

static void address_check(struct service *service)
{
    enum { CHECK_MS = 2000 };
    const struct place *peer = &service->places.peer;

    if (service->loop.hub.now_ms < service->address_check_ms)
        return;
    service->address_check_ms = service->loop.hub.now_ms + CHECK_MS;
    if (place_is_lost(peer) == service->web.has_lost_address)
        return;
    service->web.has_lost_address = !service->web.has_lost_address;
    if (service->web.has_lost_address)
        log_warning("%s: " WEB_ADDRESS_LOST, peer->text);
    else
        log_info("%s: this machine has the advertised address again", peer->text);
}

// Returns the exit code for a disk that was written off, or 0.
static int fence_report(const struct service *service)
{
    const char *why = node_written_off(service->loop.turn.node);

    if (why)
        log_alarm("%s: %s", service->settings->data, why);
    return why ? err_exit(ERR_PRECONDITION) : 0;
}

static void on_sweep(void *data)
{
    struct service *service = data;

    inbound_sweep(&service->inbound);
    address_check(service);
    announce_health(service);
    if (service->announce_ms && service->loop.hub.now_ms >= service->announce_ms)
        announce(service);
    ring_sweep(&service->ring);
    links_sweep(&service->links, service->ring.swim);
    admin_sweep(&service->admin);
    access_keys_sweep(&service->logins.keys);
    known_saver_sweep(&service->saver, &service->known, service->loop.hub.now_ms);
    if (!service->code)
        service->code = fence_report(service);
    if (service->code || report_ready(service))
        loop_stop(&service->loop);
    supervised_sweep(&service->process);
    exposures_sweep(&service->exposures, &service->loop, &service->admin.files);
}

// --- Stopping ------------------------------------------------------------------------------------

// Who has heard that this node stops asks others. What he sent before he heard is on its way:
// closing upon it would leave him without an answer, and not knowing whether it took effect. Who
// goes on asking all the same keeps nobody waiting.
static bool is_quiet(const struct service *service, uint64_t now_ms)
{
    uint64_t begun_ms = service->drain_until_ms - service->settings->drain_ms;

    return now_ms >= service->clients.asked_ms + QUIET_MS || now_ms >= begun_ms + QUIET_MS_MAX;
}

static void on_drain(uv_timer_t *timer)
{
    struct service *service = timer->data;
    struct loop *loop = &service->loop;
    uint64_t now_ms = loop_now_us() / 1000;
    bool late = now_ms >= service->drain_until_ms;
    uint32_t left = node_in_flight(loop->turn.node);

    if (!service->is_leaving && (late || node_is_drained(loop->turn.node))) {
        service->is_leaving = true;
        ring_leave(&service->ring);
    }
    if (!late && (!is_quiet(service, now_ms) || !service->has_left || left ||
                  !port_is_idle(&service->clients.port) || !port_is_idle(&service->web.port) ||
                  !port_is_idle(&service->redis.port) || !links_are_idle(&service->links)))
        return;
    if (left)
        log_warning("%u requests did not finish; closing their connections", left);
    loop_stop(loop);
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct service *service = handle->data;
    uint64_t now_ms = loop_now_us() / 1000;

    if (service->draining && !supervised_must_hurry(&service->process))
        return;
    if (service->draining) {
        log_info("second stop signal: no longer waiting for requests");
        service->drain_until_ms = now_ms;
        return;
    }
    service->draining = true;
    service->drain_until_ms = now_ms + service->settings->drain_ms;
    log_info("%s: stopping: %u requests in flight, up to %" PRIu64 " ms to finish them",
             number == SIGINT ? "SIGINT" : "SIGTERM", node_in_flight(service->loop.turn.node),
             service->settings->drain_ms);
    node_drain(service->loop.turn.node);
    port_stop(&service->clients.port);
    port_stop(&service->web.port);
    port_stop(&service->redis.port);
    uv_timer_start(&service->drain, on_drain, 0, DRAIN_POLL_MS);
    service->loop.hub.dirty = true;
}

static void on_hangup(uv_signal_t *handle, int number)
{
    struct service *service = handle->data;
    const struct reload reload = {service->settings, &service->places,    &service->loop,
                                  &service->ring,    &service->admission, &service->redis.sessions};

    (void)number;
    reload_files(&reload);
}

static void catch_signals(struct service *service)
{
    uv_loop_t *uv = &service->loop.uv;

    uv_signal_init(uv, &service->terminate);
    uv_signal_init(uv, &service->interrupt);
    uv_timer_init(uv, &service->drain);
    service->terminate.data = service->interrupt.data = service->drain.data = service;
    uv_signal_start(&service->terminate, on_signal, SIGTERM);
    uv_signal_start(&service->interrupt, on_signal, SIGINT);
}

// From the beginning, which may take long: what comes meanwhile is done once the loop runs.
static void catch_hangup(struct service *service)
{
    uv_signal_init(&service->loop.uv, &service->hangup);
    service->hangup.data = service;
    uv_signal_start(&service->hangup, on_hangup, SIGHUP);
}

static void say_end(int code)
{
    if (code == 0)
        log_info("stopped; everything is on disk");
}

// Also takes apart what a failed start has built. Returns the exit code.
static int take_apart(struct service *service, int code)
{
    struct node *node = service->loop.turn.node;

    service->loop.turn.node = NULL;
    logins_close(&service->logins);
    admin_done(&service->admin);
    port_close(&service->clients.port);
    web_close(&service->web);
    redis_close(&service->redis);
    inbound_close(&service->inbound);
    links_close(&service->links);
    ring_close(&service->ring);
    if (service->store)
        known_saver_flush(&service->saver, &service->known);
    node_free(node);
    if (directory_close(service->store)) {
        log_warning("the store was not closed cleanly: the next start replays its log");
        code = EXIT_FAILURE_CODE;
    }
    if (loop_done(&service->loop))
        log_warning("some handles were left open");
    web_done(&service->web);
    redis_done(&service->redis);
    logins_done(&service->logins);
    tickets_done(&service->tickets);
    links_done(&service->links);
    ring_done(&service->ring);
    known_done(&service->known);
    table_done(&service->strangers);
    keyring_done(&service->admission.keys);
    return code;
}

// --- Starting ------------------------------------------------------------------------------------

static int fail(const char *what, struct buffer *why)
{
    log_alarm("%s%.*s", what, (int)why->size, (char *)why->data);
    buffer_done(why);
    return EXIT_FAILURE_CODE;
}

static struct port port_for(struct service *service, uint32_t connections_max)
{
    return (struct port){.loop = &service->loop,
                         .tickets = &service->tickets,
                         .logins = &service->logins,
                         .listener.is_held = service->settings->dev,
                         .connections_max = connections_max};
}

static int open_web(struct service *service, uint32_t connections_max, struct buffer *why)
{
    struct place *place = &service->places.http;
    int err;

    service->web.port = port_for(service, connections_max);
    web_tables_init(&service->web);
    if (!service->settings->http.given)
        return 0;
    service->web.redis = &service->redis.sessions;
    service->web.native = &service->clients.port;
    supervised_share(&service->process, &service->web.port);
    err = web_open(&service->web, (struct sockaddr *)&place->bind, why);
    memcpy(place->text, service->web.port.listener.text, sizeof place->text);
    return err;
}

static int open_redis(struct service *service, uint32_t connections_max, struct buffer *why)
{
    struct place *place = &service->places.redis;
    int err;

    if (!service->settings->redis.given)
        return 0;
    service->redis.port = port_for(service, connections_max);
    service->redis.links = &service->links;
    service->redis.address = place->text;
    supervised_share(&service->process, &service->redis.port);
    err = redis_open(&service->redis, (struct sockaddr *)&place->bind, why);
    place->bind = service->redis.port.listener.address;
    return err;
}

static int open_ports(struct service *service, struct buffer *why)
{
    const struct settings *settings = service->settings;
    struct descriptors shares = descriptors_take((uint32_t)settings->connections_max);
    struct places *places = &service->places;
    int err = places_resolve(places, settings, &service->known, why);

    if (err)
        return err;
    tickets_init(&service->tickets, (uint32_t)settings->operations_max + TICKETS_EXTRA);
    service->loop.hub.count_max = shares.all;
    service->inbound.loop = service->admin.loop = &service->loop;
    service->admin.tickets = &service->tickets;
    logins_init(&service->logins, &service->loop);
    service->logins.keys.tickets = &service->tickets;
    service->logins.keys.keyring = &service->admission.keys;
    service->clients.port = port_for(service, shares.clients);
    service->inbound.connections_max = shares.peers;
    service->inbound.self = &service->hello;
    service->inbound.admission = &service->admission;
    service->inbound.links = &service->links;
    service->ring.streams_max = shares.gossip;
    service->ring.uv = &service->loop.uv;
    service->ring.hub = &service->loop.hub;
    service->ring.calls = &ring_calls;
    service->ring.data = service;
    service->ring.known = &service->known;
    err = clients_open(&service->clients, (struct sockaddr *)&places->client.bind, why);
    if (err == 0)
        err = inbound_open(&service->inbound, (struct sockaddr *)&places->peer.bind, why);
    if (err == 0)
        err = ring_bind(&service->ring, (struct sockaddr *)&places->gossip.bind, why);
    if (err == 0)
        err = open_web(service, shares.http, why);
    if (err == 0)
        err = open_redis(service, shares.redis, why);
    if (err)
        return supervised_explain_port(settings, why);
    places->client.bind = service->clients.port.listener.address;
    places->peer.bind = service->inbound.listener.address;
    places->gossip.bind = service->ring.listener.address;
    return places_announce(places, settings, &service->known, why);
}

// Who this node says it is: to the machine, to other nodes, to gossip.
static void describe_self(struct service *service)
{
    const struct settings *settings = service->settings;
    struct node_meta *meta = &service->meta;

    meta->node_id = service->found.node;
    meta->actor = service->found.actor;
    meta->disk = store_id(service->store);
    meta_of_settings(settings, meta);
    memcpy(meta->client_address, service->places.client.text, ADDRESS_TEXT);
    memcpy(meta->peer_address, service->places.peer.text, ADDRESS_TEXT);
    service->admission.address = meta->peer_address;
    service->admission.settings = settings;
    member_of_meta(meta, &service->self);
    service->hello = (struct hello){.node = meta->node_id,
                                    .actor = meta->actor,
                                    .protocol = PEER_PROTOCOL,
                                    .name = slice_of_text(meta->name),
                                    .redis = slice_of_text(service->places.redis.text),
                                    .features = seals_features(&service->loop.seals)};
}

static_assert(META_ADDRESS_MAX + 1 >= ADDRESS_TEXT, "describe_self copies");

static int start_machine(struct service *service)
{
    const struct settings *settings = service->settings;
    struct node_settings wanted;

    node_settings_init(&wanted);
    wanted.self = service->self;
    wanted.processes = service->meta.processes;
    wanted.seed = keys_seed();
    wanted.value_size_max = settings->value_max;
    wanted.operations_max = (uint32_t)settings->operations_max;
    wanted.memory_max = settings->memory_max;
    wanted.fold_lives = (uint32_t)settings->fold_runs;
    wanted.siblings_max = (uint32_t)settings->siblings_max;
    reload_tunables(settings, &wanted);
    wanted.fill_page_items_shared = FILL_PAGE_ITEMS_SHARED;
    wanted.hedge_us_min = settings->hedge_min_ms * 1000;
    wanted.features = service->hello.features;
    wanted.update = dynamo_update;
    wanted.execute = redis_execute;
    wanted.probes_disk = true;
    wanted.readmits = settings->readmit;
    wanted.salvages = settings->salvage;
    wanted.cpu_us = thread_cpu_us;
    wanted.build = version_text();
    wanted.gossip_address = service->places.gossip.text;
    wanted.bootstrap = admin_bootstrap(&service->admin, settings);
    wanted.durability = settings->durability.text;
    service->loop.turn.store = service->store;
    service->loop.turn.self = service->self.id;
    service->loop.calls = &loop_calls;
    service->loop.data = service;
    service->loop.on_topology = on_topology;
    service->loop.on_sweep = on_sweep;
    links_init(&service->links, &service->loop, &service->hello, &service->admission);
    return node_new(&wanted, service->store, loop_now_us(), &service->loop.turn.node);
}

static int start_gossip(struct service *service)
{
    const struct topology *topology = node_topology(service->loop.turn.node);
    struct ring_start start = {.self = service->self.id,
                               .seed = keys_seed(),
                               .announced = service->places.gossip.announced,
                               .guard = &service->guard,
                               .settings = service->settings,
                               .meta = &service->meta};
    int err;

    if (topology)
        describe_cluster(service, topology);
    err = ring_start(&service->ring, &start);
    guard_done(&service->guard);
    return err;
}

static int start(struct service *service)
{
    struct directory directory = {.settings = service->settings,
                                  .known = &service->known,
                                  .guard = &service->guard,
                                  .loop = &service->loop};
    const struct credentials credentials = {&service->guard, &service->admission.keys,
                                            &service->loop.hub, &service->admin};
    struct buffer why = {0};
    int err;

    if (credentials_load(&credentials, service->settings, &why))
        return fail("", &why);
    known_load(&service->known, service->settings->data);
    if (directory_open(&directory, &service->store, &service->found, &why) ||
        open_ports(service, &why))
        return fail("", &why);
    seals_set_keys(&service->loop.seals, &service->admission.keys);
    certificates_start(service->loop.hub.tls, service->settings, &service->places);
    describe_self(service);
    err = start_machine(service);
    if (err == 0 && fence_report(service))
        return err_exit(ERR_PRECONDITION);
    if (err == 0 &&
        (refuses_to_be_open(service) || supervised_verify(service->settings, &service->loop)))
        return err_exit(ERR_INVALID);
    if (err == 0)
        err = start_gossip(service);
    if (err) {
        buffer_add_format(&why, "%s", err_text(err));
        return fail("cannot start: ", &why);
    }
    catch_signals(service);
    // At once: a node that dies soon should take the same ports again, or the others wait long
    // before they believe that it moved.
    known_saver_flush(&service->saver, &service->known);
    greeting_say(service->settings, &service->meta, &service->found, &service->places,
                 node_asks_who(service->loop.turn.node));
    exposures_sweep(&service->exposures, &service->loop, &service->admin.files);
    greeting_warn_isolated(service->settings, &service->known,
                           node_topology(service->loop.turn.node));
    return report_ready(service);
}

int service_run(const struct settings *settings)
{
    struct service *service = memory_new(sizeof *service);
    int code;

    service->settings = settings;
    service->saver.directory = settings->data;
    service->process = (struct supervised){settings, &service->web, &service->redis};
    loop_init(&service->loop, settings);
    catch_hangup(service);
    code = start(service);
    if (code == 0)
        loop_run(&service->loop);
    supervised_closing(&service->process);
    code = take_apart(service, code ? code : service->code);
    say_end(code);
    free(service);
    return code;
}
