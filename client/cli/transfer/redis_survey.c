// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/redis_survey.h"

#include "base/text.h"

#include <stdlib.h>

static char *text_call(struct redis_link *link, struct arena *arena, const char *command)
{
    struct slice reply = redis_link_call(link, command, '$');
    char *text = arena_new(arena, reply.size + 1);

    return reply.size ? memcpy(text, reply.data, reply.size) : text;
}

static uint64_t number_after(const char *text, const char *name)
{
    const char *at = strstr(text, name);

    return at ? strtoull(at + strlen(name), NULL, 10) : 0;
}

// Reads a line such as "db0:keys=3,expires=0". Redis and Valkey name the last count differently.
static void database_add(struct redis_survey *survey, const char *line)
{
    uint64_t database = number_after(line, "db"), keys = number_after(line, ":keys=");

    if (database >= REDIS_DATABASES) {
        survey->beyond += keys;
        return;
    }
    survey->databases |= 1u << database;
    survey->keys += keys;
    survey->permanent += keys - number_after(line, ",expires=");
    survey->field_expiries +=
        number_after(line, ",subexpiry=") + number_after(line, ",keys_with_volatile_items=");
}

struct redis_survey redis_survey(struct redis_link *link)
{
    struct arena arena = {0};
    char *info = text_call(link, &arena, "INFO");
    uint64_t limit = number_after(info, "\nmaxmemory:"),
             used = number_after(info, "\nused_memory:");
    struct redis_survey survey = {.evicted = number_after(info, "\nevicted_keys:"),
                                  .free_bytes = !limit         ? UINT64_MAX
                                                : limit > used ? limit - used
                                                               : 0,
                                  .is_cluster = number_after(info, "\ncluster_enabled:"),
                                  .is_stale = strstr(info, "\nmaster_link_status:down")};

    if (number_after(info, "\nloading:"))
        redis_link_fail(link, "Redis is still loading its data");
    info = text_call(link, &arena, "INFO keyspace");
    if (!strstr(info, "# Keyspace"))
        redis_link_fail(link, "the server's reply to INFO has no keyspace section");
    for (const char *line; (line = strsep(&info, "\n"));) {
        if (strncmp(line, "db", 2) == 0)
            database_add(&survey, line);
    }
    arena_done(&arena);
    return survey;
}

// Counts a list such as "0-99 200", which may be followed by migrations in brackets.
static uint32_t slots_count(char *at)
{
    uint64_t count = 0;

    while (*at >= '0' && *at <= '9') {
        uint64_t first = strtoull(at, &at, 10);

        count += *at == '-' ? strtoull(at + 1, &at, 10) - first + 1 : 1;
        at += *at == ' ';
    }
    return (uint32_t)count;
}

// Redis writes "HOST:PORT@BUS_PORT", without brackets around an IPv6 address.
static const char *address_of(struct arena *arena, char *field)
{
    const char *address = strsep(&field, "@"), *port = strrchr(address, ':');

    if (*address == '[' || strchr(address, ':') == port)
        return address;
    return arena_text(arena, "[%.*s]%s", (int)(port - address), address, port);
}

struct redis_master *redis_masters(struct redis_link *link, struct arena *arena)
{
    enum { ADDRESS = 1, FLAGS = 2, FIELDS = 8 }; // the slots follow these fields
    char *nodes = text_call(link, arena, "CLUSTER NODES");
    struct redis_master *first = NULL;

    for (char *line; (line = strsep(&nodes, "\n"));) {
        struct redis_master *master;
        char *fields[FIELDS];

        for (int i = 0; i < FIELDS; i++)
            fields[i] = strsep(&line, " ");
        if (!line || !strstr(fields[FLAGS], "master") ||
            !text_is_printable(slice_of_text(fields[ADDRESS])))
            continue;
        master = arena_alloc(arena, sizeof *master);
        *master = (struct redis_master){address_of(arena, fields[ADDRESS]), line, slots_count(line),
                                        strstr(fields[FLAGS], "myself"), first};
        first = master;
    }
    return first;
}
