// SPDX-License-Identifier: Apache-2.0
// The replacement finds the live nodes by gossip, and asks each for the topology and the members
// that it still sees, because two nodes with one id would refuse each other. With access on, that
// takes a node certificate. Without one, it relies on the gossip reports, which also list the dead
// members of the topology, but say nothing about peer connections.
#include "node/io/replace.h"

#include "base/err.h"
#include "client/quorate.h"
#include "client/quorate_plan.h"
#include "client/quorate_tls.h"
#include "gossip/query/survey.h"
#include "node/data/hash.h"
#include "node/data/planner/labels.h"
#include "node/data/process.h"
#include "node/io/config/log_text.h"
#include "node/io/config/processes.h"
#include "node/wire/meta.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>
#include <uv.h>

enum { ASK_MS = 3000, WAIT_S = 60, PLACE_SIZE = SETTINGS_HOST_MAX + 16 };

struct search {
    const struct settings *settings;
    const char *name;
    uint64_t id;        // of the member; 0 until a node reports it
    uint32_t processes; // the highest number among the member's other processes; 0: it has none
    bool is_running;    // the member itself has answered
    bool denied;        // a member requires a login
    bool several;       // another one has the same name
    bool asked;         // at least one node has answered
    char seen_by[128];  // a node that still sees the member; empty if none does
    struct buffer names;
};

void replace_note(struct known *known, const struct topology *topology, const struct member *self,
                  const struct settings *settings)
{
    uint64_t namesake = labels_namesake(topology, self->id, self->name);

    if (namesake)
        log_warning("%s is already a member, with another data directory, so this node is waiting. "
                    "First check that the data volume is mounted. If that directory is lost, "
                    "restart this node with --replace %.*s. If this is a new node, rename it",
                    self->name, processes_node_size(settings, self->name), self->name);
    known->changed |= namesake != known->namesake;
    known->namesake = namesake;
    known->namesake_hash = hash_64(slice_of_text(self->name));
}

uint64_t replace_noted(const struct known *known, const char *name)
{
    return known->namesake_hash == hash_64(slice_of_text(name)) ? known->namesake : 0;
}

static bool is_there(const struct quorate_member *member)
{
    return member->linked || strcmp(member->state, "alive") == 0 ||
           strcmp(member->state, "suspect") == 0;
}

// The share of a member that has not been removed, or NULL.
static const struct quorate_share *share_of(const struct quorate_record *record, uint64_t id)
{
    for (size_t i = 0; record && i < record->member_count; i++) {
        if (record->members[i].id == id && strcmp(record->members[i].role, "dead") != 0)
            return &record->members[i];
    }
    return NULL;
}

// The first process checks for all of them, so that a refusal leaves no node half replaced.
static void processes_look(struct search *search, const struct quorate_topology *topology,
                           const char *teller)
{
    const struct quorate_share *first = share_of(topology->record, search->id);

    for (size_t i = 0; first && i < topology->member_count; i++) {
        const struct quorate_member *member = &topology->members[i];
        uint32_t number = process_number(search->name, member->name);
        const struct quorate_share *share =
            number > 1 ? share_of(topology->record, member->id) : NULL;

        if (!share || !first->host[0] || strcmp(first->host, share->host) != 0)
            continue;
        if (number > search->processes)
            search->processes = number;
        if (is_there(member))
            snprintf(search->seen_by, sizeof search->seen_by, "%s", teller);
    }
}

static void members_look(struct search *search, const struct quorate_topology *topology,
                         const char *teller)
{
    for (size_t i = 0; i < topology->member_count; i++) {
        const struct quorate_member *member = &topology->members[i];

        if (!member->owner)
            continue;
        if (!search->asked)
            buffer_add_format(&search->names, " %s", member->name);
        if (strcmp(member->name, search->name) != 0)
            continue;
        search->several |= search->id && search->id != member->id;
        search->id = member->id;
        if (is_there(member))
            snprintf(search->seen_by, sizeof search->seen_by, "%s", teller);
    }
    processes_look(search, topology, teller);
    search->asked = true;
}

static void node_ask(struct search *search, const struct node_meta *meta)
{
    struct quorate_client *client;
    const struct settings *settings = search->settings;
    struct quorate_result *result = NULL;

    if (quorate_open(meta->client_address, NULL, &client))
        return;
    if (settings->tls == TLS_REQUIRED || (settings->tls == TLS_OFFERED && meta->tls))
        (void)quorate_use_tls(client, settings->tls_ca, settings->tls_cert, settings->tls_key,
                              NULL); // the same files as for nodes, which were read
    if (quorate_topology(client, &result) == 0 && result->topology->epoch)
        members_look(search, result->topology, meta->name);
    search->denied |= result->err == ERR_DENIED;
    search->is_running |=
        (!result->err || result->err == ERR_DENIED) && process_number(search->name, meta->name);
    quorate_result_free(result);
    quorate_close(client);
}

// False for observers, and for nodes that know no cluster.
static bool meta_of(const struct observed *row, struct node_meta *out)
{
    return meta_decode(slice_of(row->meta, row->meta_size), out) == 0 && out->cluster;
}

// A node that waits under the member's name owns no shards, so one that does is preferred.
static void gossip_look(struct search *search, const struct observation *all)
{
    struct node_meta meta, found = {0};

    for (size_t i = 0; i < all->count; i++) {
        if (!meta_of(&all->rows[i], &meta))
            continue;
        buffer_add_format(&search->names, " %s", meta.name);
        if (strcmp(meta.name, search->name) != 0 || (found.shards && !meta.shards))
            continue;
        search->several = found.node_id && !found.shards == !meta.shards;
        found = meta;
    }
    for (size_t i = 0; found.node_id && i < all->count; i++) {
        uint32_t number;

        if (!meta_of(&all->rows[i], &meta) || strcmp(meta.host, found.host) != 0)
            continue;
        number = meta.shards ? process_number(search->name, meta.name) : 0;
        if (number > search->processes)
            search->processes = number;
        if ((number || meta.node_id == found.node_id) && all->rows[i].state <= MEMBER_SUSPECT)
            snprintf(search->seen_by, sizeof search->seen_by, "gossip");
    }
    search->id = found.node_id;
    search->asked = true;
}

static void ring_ask(struct search *search, const struct settings *settings,
                     const struct guard *guard)
{
    static char places[SETTINGS_JOIN_MAX][PLACE_SIZE];
    char *addresses[SETTINGS_JOIN_MAX];
    struct survey_how how = {.ask = {.guard = guard, .timeout_ms = ASK_MS}};
    struct survey survey = {0};

    for (size_t i = 0; i < settings->join_count; i++) {
        const struct endpoint *join = &settings->join[i];
        const char *form = strchr(join->host, ':') ? "[%s]:%u" : "%s:%u";

        addresses[i] = places[i];
        snprintf(places[i], sizeof places[i], form, join->host, join->port);
    }
    survey_ask(&survey, addresses, settings->join_count, &how);
    survey_finish(&survey);
    for (size_t i = 0; i < survey.all.count; i++) {
        const struct observed *row = &survey.all.rows[i];
        struct node_meta meta;

        if (row->state == MEMBER_ALIVE && meta_of(row, &meta))
            node_ask(search, &meta);
    }
    if (!search->asked && search->denied)
        gossip_look(search, &survey.all);
    survey_done(&survey);
}

// A member that does not answer will soon be declared dead, so this waits for that.
static struct search search_run(const struct settings *settings, const struct guard *guard)
{
    uint64_t until_ns = uv_hrtime() + WAIT_S * UINT64_C(1000000000);

    for (bool is_first = true;; is_first = false) {
        struct search search = {.settings = settings, .name = settings->replace};

        ring_ask(&search, settings, guard);
        if (!search.seen_by[0] || search.is_running || uv_hrtime() > until_ns ||
            search.processes > settings->processes.count)
            return search;
        if (is_first)
            log_info("--replace %s: %s still sees that member: waiting up to %d s until it is dead",
                     search.name, search.seen_by, WAIT_S);
        buffer_done(&search.names);
        sleep(1);
    }
}

int replace_find(const struct settings *settings, const struct guard *guard, uint64_t *node,
                 struct buffer *why)
{
    struct search search = search_run(settings, guard);
    int node_size = processes_node_size(settings, search.name), err = ERR_INVALID;

    buffer_add_format(why, "--replace %.*s: ", node_size, search.name);
    if (!search.asked)
        buffer_add_format(why, "no member of the cluster answers: give a member's gossip address "
                               "with --join HOST:PORT, and the same security settings");
    else if (!search.id && settings->processes.number <= 1)
        buffer_add_format(why, "the cluster has no member of that name; its members are%.*s",
                          (int)search.names.size, (const char *)search.names.data);
    else if (search.several)
        buffer_add_format(
            why, "two members have that name: start with the identity file of the one to replace");
    else if (search.processes > settings->processes.count)
        buffer_add_format(why, "that node has %" PRIu32 " processes: add --processes %" PRIu32,
                          search.processes, search.processes);
    else if (search.seen_by[0])
        buffer_add_format(
            why,
            "%s still sees that member: stop the member first, and wait until it is reported dead",
            search.seen_by);
    else
        err = 0;
    *node = search.id;
    if (!err)
        why->size = 0;
    buffer_done(&search.names);
    return err;
}
