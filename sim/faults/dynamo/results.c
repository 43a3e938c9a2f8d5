// SPDX-License-Identifier: Apache-2.0
// What each response claims, as accesses to the registers of the model.
#include "sim/faults/dynamo/call.h"

#include <inttypes.h>

// ---- responses ----------------------------------------------------------------------------------

static bool contains(struct slice text, const char *part)
{
    size_t size = strlen(part);

    for (size_t at = 0; at + size <= text.size; at++) {
        if (memcmp(text.data + at, part, size) == 0)
            return true;
    }
    return false;
}

bool call_failed_with(const struct call *call, const char *exception, const char *text)
{
    return call->status > 200 && contains(json_member_text(call->body, "__type"), exception) &&
           contains(json_member_text(call->body, "message"), text);
}

// Every exception but InternalServerError claims that nothing happened, and so does UNAVAILABLE.
static enum model_outcome outcome_of(const struct call *call)
{
    if (call->status == 200)
        return OUTCOME_DONE;
    if (call->status == 0 || (call_failed_with(call, "InternalServerError", "") &&
                              !call_failed_with(call, "", "UNAVAILABLE")))
        return OUTCOME_UNKNOWN;
    return OUTCOME_REFUSED;
}

static uint32_t number_in(struct slice text)
{
    uint32_t number = 0;

    for (size_t i = 0; i < text.size; i++)
        number = number * 10 + (uint32_t)(text.data[i] - '0');
    return number;
}

uint32_t call_attribute(const struct json *item, const char *name)
{
    return number_in(json_member_text(json_member(item, name), "N"));
}

static const struct json *first_of(const struct json *object, const char *name)
{
    const struct json *list = json_member(object, name);

    return list ? list->first : NULL;
}

static const char *table_name(uint32_t table)
{
    return table ? "tab1" : "tab0";
}

static struct model_access access_of(const struct call *call, uint32_t target,
                                     enum model_effect effect, uint32_t saw)
{
    return (struct model_access){.call = call->number,
                                 .target = target,
                                 .effect = effect,
                                 .outcome =
                                     effect <= EFFECT_ERASE ? outcome_of(call) : OUTCOME_DONE,
                                 .saw = saw,
                                 .is_local = call->is_local,
                                 .began = call->began,
                                 .ended = call->ended};
}

static void add(const struct call *call, struct model *model, uint32_t target,
                enum model_effect effect, uint32_t saw)
{
    struct model_access access = access_of(call, target, effect, saw);

    model_add_access(model, &access);
}

// Records that the table existed or did not, if the response says so. `effect` is for the former.
static void table_note(const struct call *call, struct model *model, enum model_effect effect)
{
    if (call->status == 200 || call_failed_with(call, "ConditionalCheckFailed", ""))
        add(call, model, REGISTER_TABLE + call->table, effect, SAW_SOME);
    else if (call_failed_with(call, "ResourceNotFound", ""))
        add(call, model, REGISTER_TABLE + call->table, EFFECT_READ, SAW_EMPTY);
}

// ---- reads of items -----------------------------------------------------------------------------

// Returns the writer of an item in a response, or SAW_EMPTY for NULL.
static uint32_t item_note(struct call *call, struct model *model, uint32_t target,
                          const struct json *json)
{
    struct model_item item = {call_attribute(json, "v"),
                              json_member(json, "w") ? call_attribute(json, "w") : SAW_UNKNOWN,
                              call_attribute(json, "n"), call_attribute(json, "g")};

    if (!json)
        return SAW_EMPTY;
    if (call_attribute(json, "c") != target % MODEL_KEYS || !item.writer)
        verdict_add(model->verdict, VERDICT_DYNAMO, "call %" PRIu32 " returned a malformed item",
                    call->number);
    model_add_item(model, target, &item);
    if (target / MODEL_KEYS == call->table)
        call->writers[target % MODEL_KEYS] = item.writer;
    return item.writer;
}

static enum model_effect read_effect(const struct call *call, uint32_t table)
{
    return (table == MODEL_STABLE && !call->is_local) || (call->is_consistent && !call->index)
               ? EFFECT_READ
               : EFFECT_GLANCE;
}

// The item with this key in a list of items, or of their keys.
static const struct json *item_among(const struct call *call, struct model *model,
                                     const struct json *first, uint32_t key)
{
    const struct json *found = NULL;

    for (const struct json *one = first; one; one = one->next) {
        if (call_attribute(one, "c") != key)
            continue;
        // An item that moves in an index during a scan can appear at both places.
        if (found && (!call->index || call_attribute(one, "v") == call_attribute(found, "v")))
            verdict_add(model->verdict, VERDICT_DYNAMO, "call %" PRIu32 " returned an item twice",
                        call->number);
        found = one;
    }
    return found;
}

void result_get(struct call *call, struct model *model)
{
    uint32_t target = call->table * MODEL_KEYS + call->key;

    table_note(call, model, read_effect(call, call->table));
    if (call->status == 200)
        add(call, model, target, read_effect(call, call->table),
            item_note(call, model, target, json_member(call->body, "Item")));
}

// Whether the page covers this range key: it is within the bounds, and up to LastEvaluatedKey.
static bool is_in_page(const struct call *call, uint32_t key)
{
    const struct json *last = json_member(call->body, "LastEvaluatedKey");
    uint32_t end = call_attribute(last, "c");

    if (key < call->least || (call->below && key >= call->below))
        return false;
    if (call->is_reverse)
        return (!call->start || key < call->start - 1) && (!last || key >= end);
    return key >= call->start && (!last || key <= end);
}

// The items of a partition come in the order of c. An index without a range key has no order.
static void order_check(const struct call *call, struct model *model)
{
    const struct json *one = first_of(call->body, "Items");
    const char *hash = call->index ? "g" : "p";
    uint32_t count = one != NULL;

    for (; one && one->next; one = one->next, count++) {
        bool ascends = call_attribute(one, "c") < call_attribute(one->next, "c");

        if (call->index != CALL_BY_H &&
            call_attribute(one, hash) == call_attribute(one->next, hash) &&
            ascends == call->is_reverse)
            verdict_add(model->verdict, VERDICT_DYNAMO,
                        "call %" PRIu32 " returned items out of order", call->number);
    }
    if (call->limit && count > call->limit)
        verdict_add(model->verdict, VERDICT_DYNAMO, "call %" PRIu32 " exceeded its Limit",
                    call->number);
}

static void listed_note(struct call *call, struct model *model, uint32_t key, bool is_query)
{
    const struct json *item = item_among(call, model, first_of(call->body, "Items"), key);
    uint32_t target = call->table * MODEL_KEYS + key;
    uint32_t group = is_query ? call->group : 0;
    bool is_asked_for = call->index ? !item || !group || call_attribute(item, "g") == group
                                    : !is_query || key % 2 == call->key % 2;
    struct model_access miss = access_of(call, target, EFFECT_MISS, SAW_EMPTY);

    miss.group = group;
    miss.is_in_new_index = call->index == CALL_BY_H;
    if (!item && !is_in_page(call, key))
        return;
    if (item && (!is_asked_for || !is_in_page(call, key)))
        verdict_add(model->verdict, VERDICT_DYNAMO,
                    "call %" PRIu32 " returned an item that does not match its key condition",
                    call->number);
    if (item || (!call->index && is_asked_for))
        add(call, model, target, read_effect(call, call->table),
            item_note(call, model, target, item));
    else if (call->index && call->table == MODEL_STABLE && !call->is_local)
        model_add_access(model, &miss);
}

static void listing_note(struct call *call, struct model *model, bool is_query)
{
    table_note(call, model, read_effect(call, call->table));
    order_check(call, model);
    for (uint32_t key = 0; call->status == 200 && key < MODEL_KEYS; key++)
        listed_note(call, model, key, is_query);
}

void result_query(struct call *call, struct model *model)
{
    listing_note(call, model, true);
}

void result_scan(struct call *call, struct model *model)
{
    listing_note(call, model, false);
}

void result_batch_get(struct call *call, struct model *model)
{
    for (uint32_t i = 0; call->status == 200 && i < CALL_BATCH; i++) {
        uint32_t target = call_batch_target(call, i);
        const char *name = table_name(target / MODEL_KEYS);
        const struct json *left = json_member(json_member(call->body, "UnprocessedKeys"), name);
        const struct json *items = first_of(json_member(call->body, "Responses"), name);

        if (!item_among(call, model, first_of(left, "Keys"), target % MODEL_KEYS))
            add(call, model, target, read_effect(call, target / MODEL_KEYS),
                item_note(call, model, target,
                          item_among(call, model, items, target % MODEL_KEYS)));
    }
}

// ---- writes of items ----------------------------------------------------------------------------

static bool condition_allows(const struct call *call, uint32_t saw)
{
    return call->condition == CALL_IF_WRITER    ? saw == call->writer
           : call->condition == CALL_IF_PRESENT ? saw != SAW_EMPTY
           : call->condition == CALL_IF_ABSENT  ? saw == SAW_EMPTY
                                                : true;
}

// What a write has seen if its condition held.
static uint32_t condition_implies(const struct call *call, bool is_update)
{
    const uint32_t implied[] = {[CALL_ALWAYS] = SAW_UNKNOWN,
                                [CALL_IF_ABSENT] = SAW_EMPTY,
                                [CALL_IF_PRESENT] = is_update ? SAW_UNKNOWN : SAW_SOME,
                                [CALL_IF_WRITER] = call->writer};

    return implied[call->condition];
}

static void change_note(struct call *call, struct model *model, enum model_effect effect,
                        bool is_update)
{
    uint32_t target = call->table * MODEL_KEYS + call->key;
    struct model_access access =
        access_of(call, target, effect, condition_implies(call, is_update));
    bool has_failed = call_failed_with(call, "ConditionalCheckFailed", "");
    const struct json *item = json_member(call->body, has_failed ? "Item" : "Attributes");
    uint32_t saw = item_note(call, model, target, item);

    table_note(call, model, EFFECT_READ);
    access.group = call->group;
    access.is_update = is_update;
    // SDKs retry status 500, and a second unguarded update would count twice.
    if (is_update && call->status == 500 &&
        (call->condition == CALL_ALWAYS || call->condition == CALL_IF_PRESENT))
        access.outcome = OUTCOME_REFUSED;
    if (is_update && !has_failed)
        saw = call_attribute(item, "w");
    if (call->status == 200 && (is_update || call->wants_old))
        access.saw = saw;
    else if (!has_failed)
        saw = SAW_UNKNOWN;
    if (saw != SAW_UNKNOWN && condition_allows(call, saw) == has_failed)
        verdict_add(model->verdict, VERDICT_DYNAMO,
                    "call %" PRIu32 " evaluated its condition wrongly", call->number);
    if (has_failed)
        add(call, model, target, EFFECT_CHECK, saw);
    model_add_access(model, &access);
}

void result_put(struct call *call, struct model *model)
{
    change_note(call, model, EFFECT_WRITE, false);
}

void result_update(struct call *call, struct model *model)
{
    change_note(call, model, EFFECT_WRITE, true);
}

void result_delete(struct call *call, struct model *model)
{
    change_note(call, model, EFFECT_ERASE, false);
}

static bool is_unprocessed(const struct call *call, uint32_t target)
{
    const struct json *left = json_member(call->body, "UnprocessedItems");

    for (left = first_of(left, table_name(target / MODEL_KEYS)); left; left = left->next) {
        if (call_attribute(left->first->first, "c") == target % MODEL_KEYS)
            return true;
    }
    return false;
}

void result_batch_write(struct call *call, struct model *model)
{
    for (uint32_t i = 0; i < CALL_BATCH; i++) {
        uint32_t target = call_batch_target(call, i);
        struct model_access access = access_of(
            call, target, call_batch_deletes(call, i) ? EFFECT_ERASE : EFFECT_WRITE, SAW_UNKNOWN);

        access.group = call->group;
        if (is_unprocessed(call, target))
            access.outcome = OUTCOME_REFUSED;
        if (access.outcome == OUTCOME_DONE)
            add(call, model, REGISTER_TABLE + target / MODEL_KEYS, EFFECT_READ, SAW_SOME);
        model_add_access(model, &access);
    }
}

// ---- transactions -------------------------------------------------------------------------------

void result_transact_get(struct call *call, struct model *model)
{
    const struct json *response = first_of(call->body, "Responses");

    for (uint32_t i = 0; call->status == 200 && i < call->action_count; i++) {
        uint32_t target = call->actions[i].target;
        uint32_t saw = item_note(call, model, target, json_member(response, "Item"));
        struct model_access access = access_of(call, target, EFFECT_CHECK, saw);

        access.is_atomic = true;
        model_add_access(model, &access);
        add(call, model, REGISTER_TABLE + target / MODEL_KEYS, EFFECT_READ, SAW_SOME);
        response = response ? response->next : NULL;
    }
}

// Conditions that failed were each evaluated at a moment of their own.
static void reason_note(struct call *call, struct model *model, uint32_t i,
                        const struct json *reason)
{
    struct call part = call_of_action(call, i);
    uint32_t saw;

    if (!slice_is(json_member_text(reason, "Code"), "ConditionalCheckFailed"))
        return;
    saw = item_note(call, model, call->actions[i].target, json_member(reason, "Item"));
    if (condition_allows(&part, saw))
        verdict_add(model->verdict, VERDICT_DYNAMO,
                    "call %" PRIu32 " evaluated its condition wrongly", call->number);
    add(call, model, call->actions[i].target, EFFECT_CHECK, saw);
}

void result_transact_write(struct call *call, struct model *model)
{
    static const enum model_effect effects[] = {EFFECT_WRITE, EFFECT_WRITE, EFFECT_ERASE,
                                                EFFECT_CHECK};
    const struct json *reason = first_of(call->body, "CancellationReasons");

    for (uint32_t i = 0; i < call->action_count; i++) {
        const struct call_action *action = &call->actions[i];
        struct call part = call_of_action(call, i);
        bool is_update = action->verb == CALL_UPDATE;
        struct model_access access = access_of(&part, action->target, effects[action->verb],
                                               condition_implies(&part, is_update));

        // SDKs retry status 500, which is safe only with a token.
        access.outcome = call->status == 500 && !call->token ? OUTCOME_REFUSED : outcome_of(call);
        access.group = call->group;
        access.is_update = is_update;
        access.is_atomic = true;
        model_add_access(model, &access);
        reason_note(call, model, i, reason);
        reason = reason ? reason->next : NULL;
    }
}

// ---- tables -------------------------------------------------------------------------------------

void result_create_table(struct call *call, struct model *model)
{
    add(call, model, REGISTER_TABLE + call->table, EFFECT_WRITE, SAW_EMPTY);
    if (call_failed_with(call, "ResourceInUse", ""))
        add(call, model, REGISTER_TABLE + call->table, EFFECT_CHECK, SAW_SOME);
}

void result_delete_table(struct call *call, struct model *model)
{
    table_note(call, model, EFFECT_GLANCE);
    add(call, model, REGISTER_TABLE + call->table, EFFECT_ERASE, SAW_SOME);
    for (uint32_t key = 0; key < MODEL_KEYS; key++)
        add(call, model, call->table * MODEL_KEYS + key, EFFECT_ERASE, SAW_UNKNOWN);
}

void result_describe_table(struct call *call, struct model *model)
{
    const struct json *one = first_of(json_member(call->body, "Table"), "GlobalSecondaryIndexes");
    enum model_effect effect = call->is_local ? EFFECT_GLANCE : EFFECT_READ;
    bool has_index = false;

    for (; one; one = one->next)
        has_index |= slice_is(json_member_text(one, "IndexName"), "byh") &&
                     !slice_is(json_member_text(one, "IndexStatus"), "DELETING");
    table_note(call, model, effect);
    if (call->status == 200 && call->table == MODEL_STABLE)
        add(call, model, REGISTER_INDEX, effect, has_index ? SAW_SOME : SAW_EMPTY);
}

void result_list_tables(struct call *call, struct model *model)
{
    for (uint32_t table = 0; call->status == 200 && table < MODEL_TABLES; table++) {
        const struct json *one = first_of(call->body, "TableNames");

        while (one && !slice_is(one->text, table_name(table)))
            one = one->next;
        add(call, model, REGISTER_TABLE + table, EFFECT_READ, one ? SAW_SOME : SAW_EMPTY);
    }
}

void result_update_table(struct call *call, struct model *model)
{
    add(call, model, REGISTER_INDEX, call->enables ? EFFECT_WRITE : EFFECT_ERASE,
        call->enables ? SAW_EMPTY : SAW_UNKNOWN);
}

void result_describe_ttl(struct call *call, struct model *model)
{
    const struct json *described = json_member(call->body, "TimeToLiveDescription");

    table_note(call, model, EFFECT_READ);
    if (call->status == 200)
        add(call, model, REGISTER_TTL, EFFECT_READ,
            json_member(described, "AttributeName") ? SAW_SOME : SAW_EMPTY);
}

void result_update_ttl(struct call *call, struct model *model)
{
    table_note(call, model, EFFECT_READ);
    add(call, model, REGISTER_TTL, call->enables ? EFFECT_WRITE : EFFECT_ERASE,
        call->enables ? SAW_EMPTY : SAW_SOME);
    if (call_failed_with(call, "Validation", "already"))
        add(call, model, REGISTER_TTL, EFFECT_CHECK, call->enables ? SAW_SOME : SAW_EMPTY);
}

void result_tag(struct call *call, struct model *model)
{
    table_note(call, model, EFFECT_READ);
    add(call, model, REGISTER_TAG, EFFECT_WRITE, SAW_UNKNOWN);
}

void result_untag(struct call *call, struct model *model)
{
    table_note(call, model, EFFECT_READ);
    add(call, model, REGISTER_TAG, EFFECT_ERASE, SAW_UNKNOWN);
}

void result_list_tags(struct call *call, struct model *model)
{
    table_note(call, model, EFFECT_READ);
    if (call->status == 200)
        add(call, model, REGISTER_TAG, EFFECT_READ,
            number_in(json_member_text(first_of(call->body, "Tags"), "Value")));
}

void result_limits(struct call *call, struct model *model)
{
    if (call->status != 200)
        verdict_add(model->verdict, VERDICT_DYNAMO, "call %" PRIu32 ": DescribeLimits failed",
                    call->number);
}
