// SPDX-License-Identifier: Apache-2.0
#include "node/io/config/processes.h"

#include "base/check.h"
#include "base/file.h"
#include "base/text.h"
#include "base/text_file.h"
#include "node/data/process.h"
#include "node/io/config/log_text.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const char file_name[] = "processes";

// 0: there is no such file. ERR_INVALID: it holds something else than a number of processes.
static int stored_count(const char *data)
{
    char path[PATH_MAX];
    struct buffer text = {0}, why = {0};
    uint64_t count = 0;
    int err;

    snprintf(path, sizeof path, "%s/%s", data, file_name);
    err = text_file_read(path, BUFSIZ, &text, &why);
    if (!err) {
        text.data[strcspn((char *)text.data, "\n")] = 0;
        err = text_read_u64((char *)text.data, 1, PROCESSES_MAX, &count);
    } else if (err == ERR_IO && errno != EFBIG) {
        err = 0;
    }
    buffer_done(&text);
    buffer_done(&why);
    return err ? ERR_INVALID : (int)count;
}

bool processes_share_redis(const struct settings *settings)
{
    return settings->processes.count > 1 && !redis_cluster_is_on(settings->redis_cluster);
}

enum { OWN_MAX = 8 };

// The endpoints of which every process has its own.
static size_t own_endpoints(struct settings *settings, struct endpoint *out[OWN_MAX])
{
    struct endpoint *all[OWN_MAX] = {&settings->listen,         &settings->gossip,
                                     &settings->peer,           &settings->advertise,
                                     &settings->advertise_peer, &settings->advertise_gossip,
                                     &settings->redis,          &settings->advertise_redis};

    memcpy(out, all, sizeof all);
    return processes_share_redis(settings) ? OWN_MAX - 2 : OWN_MAX;
}

static int count_verify(struct settings *settings, struct buffer *why)
{
    const struct processes *processes = &settings->processes;
    const char *node = settings->replace ? settings->replace : settings->name;
    struct endpoint *own[OWN_MAX];
    char name[NAME_SIZE_MAX + 1];

    if (!process_name_make(settings->name, processes->count, name) ||
        !process_name_make(node, processes->count, name))
        return option_refuse(why, "name: too long to add .%" PRIu32 " for the last process",
                             processes->count);
    for (size_t i = own_endpoints(settings, own); i-- > 0;) {
        uint64_t last = own[i]->port + (processes->count - 1) * processes->port_step;

        if (own[i]->port && last > UINT16_MAX)
            return option_refuse(why,
                                 "processes: port %u would be %" PRIu64
                                 " for the last process: lower the port or process-port-step",
                                 own[i]->port, last);
    }
    if (settings->memory && !settings->memory_max &&
        settings->memory / processes->count < settings->value_max)
        return option_refuse(why,
                             "memory: must be at least value-max for each of %" PRIu32 " processes",
                             processes->count);
    return 0;
}

// The processes divide `memory`, and each needs room for a few of the largest values.
static uint32_t auto_count(const struct settings *settings, uint32_t processors)
{
    uint32_t count = processors < PROCESSES_MAX ? processors : PROCESSES_MAX;
    uint64_t fitting = settings->memory / (4 * settings->value_max);

    return settings->memory && fitting < count ? (uint32_t)fitting : count;
}

int processes_resolve(struct settings *settings, uint32_t processors, struct buffer *why)
{
    struct processes *processes = &settings->processes;
    int stored = settings->data && !processes->count ? stored_count(settings->data) : 0;

    if (stored < 0)
        return option_refuse(why, "%s/%s is corrupt: give --processes NUMBER", settings->data,
                             file_name);
    if (stored)
        processes->count = (uint32_t)stored;
    else if (processes->is_auto)
        processes->count = auto_count(settings, processors);
    if (!processes->count)
        processes->count = 1;
    return processes->count > 1 ? count_verify(settings, why) : 0;
}

void processes_save(const struct settings *settings)
{
    const struct processes *processes = &settings->processes;
    int stored = stored_count(settings->data), error;
    char path[PATH_MAX], text[16];

    if (stored == (int)processes->count ||
        (!stored && processes->count == 1 && !processes->is_auto))
        return;
    snprintf(text, sizeof text, "%" PRIu32 "\n", processes->count);
    snprintf(path, sizeof path, "%s/%s", settings->data, file_name);
    error = file_replace(path, slice_of_text(text), 0600);
    if (error)
        log_warning("%s: %s: the next start needs --processes %" PRIu32, path, strerror(error),
                    processes->count);
}

static bool has_data(const struct settings *settings, uint32_t number)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%" PRIu32 "/identity", settings->data, number);
    return access(path, F_OK) == 0;
}

uint32_t processes_needed(const struct settings *settings, const struct topology *topology,
                          uint64_t self)
{
    int first = topology && settings->processes.number <= 1 ? topology_member(topology, self) : -1;
    uint32_t needed = 0;

    for (uint32_t i = 0; first >= 0 && i < topology->member_count; i++) {
        uint32_t number = process_number_of(&topology->members[first], &topology->members[i]);

        if (number > 1 && number > needed && topology->members[i].role != ROLE_DEAD &&
            (number <= settings->processes.count || has_data(settings, number)))
            needed = number;
    }
    return needed;
}

int processes_verify(const struct settings *settings, uint32_t needed, struct buffer *why)
{
    const char *name = settings->replace ? settings->replace : settings->name;

    if (needed <= settings->processes.count || !has_data(settings, needed))
        return 0;
    return option_refuse(why,
                         "processes: %s.%u is a member and has data in %s/%u: start with "
                         "--processes %u; to run fewer, first move its replicas with: "
                         "quorate cluster plan leave %s.%u",
                         name, needed, settings->data, needed, needed, name, needed);
}

int processes_node_size(const struct settings *settings, const char *text)
{
    uint32_t number = settings->processes.number;

    return (int)strlen(text) - (number > 1 ? snprintf(NULL, 0, ".%" PRIu32, number) : 0);
}

void processes_derive(struct settings *settings, uint32_t number)
{
    struct processes *processes = &settings->processes;
    struct endpoint *own[OWN_MAX];
    char name[NAME_SIZE_MAX + 1];
    struct buffer path = {0};

    processes->number = number;
    if (number == 1)
        return;
    processes->port_offset = (uint32_t)((number - 1) * processes->port_step);
    for (size_t i = own_endpoints(settings, own); i-- > 0;) {
        if (own[i]->port)
            own[i]->port = (uint16_t)(own[i]->port + processes->port_offset);
    }
    check(process_name_make(settings->name, number, name));
    memcpy(settings->name, name, sizeof name);
    if (settings->replace) {
        check(process_name_make(settings->replace, number, processes->replace));
        settings->replace = processes->replace;
    }
    settings->admin = NULL;
    buffer_add_format(&path, "%s/%" PRIu32 "%c", settings->data, number, 0);
    free(settings->data);
    settings->data = memory_text((const char *)path.data);
    buffer_done(&path);
}
