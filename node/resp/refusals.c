// SPDX-License-Identifier: Apache-2.0
#include "node/resp/refusals.h"

#include "base/check.h"
#include "node/resp/session.h"

static const struct refused_command other = {.name = "other"};

static struct refused_command row_for(struct slice name)
{
    struct refused_command row = {0};

    if (name.size == 0 || name.size >= sizeof row.name)
        return other;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i];

        row.name[i] = (char)(byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte);
        if ((row.name[i] < 'a' || row.name[i] > 'z') && !memchr("._-|", byte, 4))
            return other;
    }
    return row;
}

static uint32_t index_of(const struct refusals *table, const char *name)
{
    uint32_t at = 0;

    while (at < table->count && strcmp(table->rows[at].name, name) != 0)
        at++;
    return at;
}

void refusals_add(struct session *session, struct slice name, const char *why)
{
    const struct session_calls *calls = session->all->calls;
    struct refusals *table = &session->all->refusals;
    struct refused_command row = row_for(name);
    uint32_t at = index_of(table, row.name);

    // redis-cli sends COMMAND DOCS whenever it starts, and works without it.
    if (strcmp(row.name, "command|docs") == 0 || !calls->knows(session->client))
        return;
    if (at == table->count && at >= REFUSALS_MAX) {
        row = other;
        at = index_of(table, row.name);
    }
    if (at == table->count) {
        table->rows = memory_grow(table->rows, ++table->count * sizeof row);
        table->rows[at] = row;
        if (calls->log_refusal)
            calls->log_refusal(session->client, row.name, why);
    }
    table->rows[at].count += 1;
}
