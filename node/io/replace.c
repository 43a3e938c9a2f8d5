// SPDX-License-Identifier: Apache-2.0
// Gossip soon forgets who is dead, the record of the cluster does not. So those in the ring are
// asked for their addresses, and then each of them for the members. Two nodes with one id would
// refuse each other: nobody may still see the one that is to be replaced.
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

enum { ASK_MS = 3000, PLACE_SIZE = SETTINGS_HOST_MAX + 16 };

struct search {
    const struct settings *settings;
    const char *name;
    uint64_t id;        // of the member; 0 until a node reports it
    uint32_t processes; // the highest number among the member's other processes; 0: it has none
    bool is_noted;      // the id was known before, so gossip has all the answers
    bool denied;        // a member requires a login
    bool several;       // another one has the same name
    bool asked;         // at least one node has answered
    char seen_by[128];  // a node that still sees the member; empty if none does
    struct buffer names;
};

// The highest number among the other processes of the member; 0: it has none.
static uint32_t processes_of(const struct topology *topology, uint64_t id)
{
    int first = topology_member(topology, id);
    uint32_t highest = 0;

    for (uint32_t i = 0; first >= 0 && i < topology->member_count; i++) {
        uint32_t number = process_number_of(&topology->members[first], &topology->members[i]);

        if (number > 1 && number > highest && topology->members[i].role != ROLE_DEAD)
            highest = number;
    }
    return highest;
}

void replace_note(struct known *known, const struct topology *topology, const struct member *self,
                  const struct settings *settings)
{
    uint64_t namesake = labels_namesake(topology, self->id, self->name);
    uint32_t processes = namesake ? processes_of(topology, namesake) : 0;

    if (namesake)
        log_warning("%s is already a member, with another data directory, so this node is waiting. "
                    "If that directory is lost, restart this node with --replace %.*s. Otherwise, "
                    "give this node another name",
                    self->name, processes_node_size(settings, self->name), self->name);
    known->changed |= namesake != known->namesake || processes != known->namesake_processes;
    known->namesake_processes = processes;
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
    quorate_result_free(result);
    quorate_close(client);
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

        if (meta_decode(slice_of(row->meta, row->meta_size), &meta))
            continue;
        if (!search->is_noted && row->state == MEMBER_ALIVE)
            node_ask(search, &meta);
        if (search->is_noted && meta.node_id == search->id && row->state <= MEMBER_SUSPECT)
            snprintf(search->seen_by, sizeof search->seen_by, "gossip");
    }
    search->asked |= search->is_noted && survey.answered;
    survey_done(&survey);
}

int replace_find(const struct settings *settings, const struct guard *guard,
                 const struct known *known, uint64_t *node, struct buffer *why)
{
    uint64_t noted = replace_noted(known, settings->replace);
    struct search search = {.settings = settings,
                            .name = settings->replace,
                            .id = noted,
                            .processes = noted ? known->namesake_processes : 0,
                            .is_noted = noted};
    int node_size = processes_node_size(settings, search.name), err = ERR_INVALID;

    ring_ask(&search, settings, guard);
    buffer_add_format(why, "--replace %.*s: ", node_size, search.name);
    if (!search.asked && search.denied)
        buffer_add_format(why,
                          "access is on, so this node must learn the topology first: start it with "
                          "--name %.*s and without --replace, and follow the advice in its log",
                          node_size, search.name);
    else if (!search.asked)
        buffer_add_format(why, "no member of the cluster answers: give a member's gossip address "
                               "with --join HOST:PORT");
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
