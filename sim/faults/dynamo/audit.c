// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/dynamo/audit.h"

#include <inttypes.h>
#include <stdio.h>

static void scan_next(struct audit *audit);

static void table_take(struct audit *audit, const struct call *call)
{
    const struct json *items = json_member(call->body, "Items");

    memset(audit->indexed, 0, sizeof audit->indexed);
    for (const struct json *one = items ? items->first : NULL; one; one = one->next) {
        uint32_t key = json_member_text(json_member(one, "c"), "N").data[0] % (uint32_t)'0';

        if (json_member(one, "g") && key < MODEL_KEYS)
            audit->indexed[key] = call->writers[key];
    }
}

static const char *problem_of(const struct audit *audit, const struct call *call)
{
    if (call_failed_with(call, "ResourceNotFound", "") ||
        ((call->index == CALL_BY_H || call->table != MODEL_STABLE) &&
         call_failed_with(call, "", "does not have the specified")))
        return NULL;
    if (call_failed_with(call, "Validation", ""))
        return "is still being created or deleted";
    if (call->status != 200)
        return "cannot be read";
    if (call->index && memcmp(audit->indexed, call->writers, sizeof audit->indexed) != 0)
        return "differs from its table";
    return NULL;
}

static void scanned(void *data, const struct call *call)
{
    static const char *const names[] = {"the table", "index byg", "index byh"};
    struct audit *audit = data;
    const char *problem = problem_of(audit, call);

    if (problem)
        snprintf(audit->problem, sizeof audit->problem, "tab%" PRIu32 ": %s %s (call %" PRIu32 ")",
                 call->table, names[call->index], problem, call->number);
    if (!call->index)
        table_take(audit, call);
    audit->is_running = !problem && ++audit->step < MODEL_TABLES * CALL_INDEXES;
    if (audit->is_running)
        scan_next(audit);
}

static void scan_next(struct audit *audit)
{
    struct call call = {.kind = call_kind_find("Scan"),
                        .node = audit->node,
                        .table = audit->step / CALL_INDEXES,
                        .index = (enum call_index)(audit->step % CALL_INDEXES),
                        .is_consistent = true};

    caller_send(audit->caller, &call, scanned, audit);
}

void audit_begin(struct audit *audit, struct caller *caller, uint32_t node)
{
    *audit = (struct audit){.caller = caller, .node = node, .is_running = true};
    scan_next(audit);
}
