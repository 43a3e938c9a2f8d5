// SPDX-License-Identifier: Apache-2.0
// UpdateTimeToLive and DescribeTimeToLive. An item's expiry is given to the store when the item is
// written; when the attribute changes that it comes from, a job rewrites all items (job.h).
#include "base/err.h"
#include "base/json.h"
#include "base/text.h"
#include "node/dynamo/operations/alter.h"
#include "node/dynamo/operations/operations.h"
#include "node/dynamo/operations/params.h"

static const struct json *specification(const struct operation *op)
{
    return json_member(op->request, "TimeToLiveSpecification");
}

static int time_to_live_edit(struct operation *op, struct alteration *alteration,
                             const struct table *old, struct buffer *out)
{
    bool enabled = params_flag(specification(op), "Enabled");
    struct slice attribute = json_member_text(specification(op), "AttributeName");
    struct json_change change = {.name = "TimeToLive"};
    struct buffer name = {0};

    (void)alteration;
    if (enabled == (old->time_to_live.size > 0))
        return scope_invalid(&op->scope, "TimeToLive is already %s",
                             enabled ? "enabled" : "disabled");
    if (!enabled && !slice_equal(attribute, old->time_to_live))
        return scope_invalid(
            &op->scope,
            "TimeToLive is active on a different AttributeName: current AttributeName is %s",
            scope_shown(&op->scope, old->time_to_live));
    if (enabled)
        text_add_json(&name, attribute);
    change.value = buffer_slice(&name);
    json_write_changed(old->record, &change, 1, out);
    buffer_done(&name);
    return 0;
}

static void time_to_live_altered(struct operation *op, struct alteration *alteration,
                                 const struct table *now)
{
    (void)alteration;
    if (!now) {
        operation_reject(op, &op->scope);
        return;
    }
    json_open(&op->body, NULL, '{');
    json_name(&op->body, "TimeToLiveSpecification");
    json_write_tree(specification(op), &op->body);
    json_close(&op->body, '}');
    operation_respond(op);
}

void time_to_live_update(struct operation *op)
{
    struct alteration *alteration = alteration_new(op, json_member_text(op->request, "TableName"));

    alteration->edit = time_to_live_edit;
    alteration->then = time_to_live_altered;
    alter(op, alteration);
}

// ---- DescribeTimeToLive -------------------------------------------------------------------------

static void described(struct operation *op, void *what, const struct table *table)
{
    (void)what;
    if (!table) {
        tables_refuse_name(op);
        return;
    }
    json_open(&op->body, NULL, '{');
    json_open(&op->body, "TimeToLiveDescription", '{');
    json_text(&op->body, "TimeToLiveStatus", table->time_to_live.size ? "ENABLED" : "DISABLED");
    if (table->time_to_live.size) {
        json_name(&op->body, "AttributeName");
        text_add_json(&op->body, table->time_to_live);
    }
    json_close(&op->body, '}');
    json_close(&op->body, '}');
    operation_respond(op);
}

void time_to_live_describe(struct operation *op)
{
    operation_table(op, json_member_text(op->request, "TableName"), described, NULL);
}
