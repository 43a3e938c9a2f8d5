// SPDX-License-Identifier: Apache-2.0
#include "node/io/upgrade.h"

#include "base/check.h"
#include "base/err.h"
#include "gossip/query/survey.h"
#include "node/data/process.h"
#include "node/store/engine.h"

#include <stdlib.h>

#define OLDEST_PEER "1.2"

enum { ASK_MS = 2000 };

// A member's own answer counts, and no rumour, because a full stop leaves stale ones behind.
// During --check, the node's own old processes still answer.
static bool is_too_old(const struct observed *row, const char *self, struct node_meta *meta)
{
    return row->has_answered && meta_decode(slice_of(row->meta, row->meta_size), meta) == 0 &&
           !process_number(self, meta->name) && meta->cluster &&
           strlen(meta->build) >= strlen(OLDEST_PEER) && strverscmp(meta->build, OLDEST_PEER) < 0;
}

static void members_ask(const struct known *known, const struct guard *guard, struct survey *out)
{
    struct survey_how how = {.ask = {.guard = guard, .timeout_ms = ASK_MS}};
    char **addresses = memory_new(known->count * sizeof *addresses);

    for (size_t i = 0; i < known->count; i++)
        addresses[i] = known->members[i].address;
    survey_ask(out, addresses, known->count, &how);
    survey_finish(out);
    free(addresses);
}

int upgrade_check_peers(const struct settings *settings, const struct known *known,
                        const struct guard *guard, struct buffer *why)
{
    uint32_t format = engine_directory_format(settings->data);
    struct survey survey = {0};
    struct node_meta meta;
    int err = 0;

    if (!format || format >= FINALIZED_RELEASE || !known->count)
        return 0;
    members_ask(known, guard, &survey);
    for (size_t i = 0; i < survey.all.count && !err; i++)
        err = is_too_old(&survey.all.rows[i], settings->name, &meta) ? ERR_PRECONDITION : 0;
    if (err)
        buffer_add_format(why,
                          "%s runs release %s, but this release needs peers with " OLDEST_PEER
                          " or later. Nothing was changed: upgrade all nodes to " OLDEST_PEER
                          " first, or stop all nodes before you start this release",
                          meta.name, meta.build);
    survey_done(&survey);
    return err;
}
