// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/params.h"

#include "base/err.h"
#include "base/json.h"
#include "node/dynamo/expressions/legacy.h"

// Those of the names that the request has: {A, B}. NULL: none.
static const char *present(struct scope *scope, const struct json *request,
                           const char *const *names)
{
    const char *list = NULL;

    for (; *names; names++) {
        if (json_member(request, *names))
            list = list ? arena_text(scope->arena, "%s, %s", list, *names) : *names;
    }
    return list;
}

int params_begin(struct scope *scope, const struct json *request, const struct params_style *style,
                 struct terms *out)
{
    const char *legacy = present(scope, request, style->legacy);
    const char *expressions = present(scope, request, style->expressions);

    if (legacy && expressions)
        return scope_invalid(scope,
                             "Can not use both expression and non-expression parameters in the "
                             "same request: Non-expression parameters: {%s} Expression parameters: "
                             "{%s}",
                             legacy, expressions);
    if (!expressions && json_member(request, "ExpressionAttributeNames"))
        return scope_invalid(scope, "ExpressionAttributeNames can only be specified when using "
                                    "expressions");
    if (!expressions && json_member(request, "ExpressionAttributeValues"))
        return scope_invalid(scope,
                             "ExpressionAttributeValues can only be specified when using "
                             "expressions: %s",
                             style->values_want);
    return terms_read(scope, request, out);
}

int params_condition(struct scope *scope, struct terms *terms, const struct json *request,
                     struct expression **out)
{
    struct read how = {scope, terms, "ConditionExpression"};

    if (json_member(request, how.parameter))
        return read_condition(&how, json_member_text(request, how.parameter), out);
    return legacy_expected(scope, request, out);
}

int params_projection(struct scope *scope, struct terms *terms, const struct json *request,
                      struct projection *out)
{
    struct read how = {scope, terms, "ProjectionExpression"};

    *out = (struct projection){0};
    if (json_member(request, how.parameter))
        return read_projection(&how, json_member_text(request, how.parameter), out);
    if (json_member(request, "AttributesToGet"))
        return legacy_projection(scope, json_member(request, "AttributesToGet"), out);
    return 0;
}

int params_attributes(struct scope *scope, const struct json *request, const char *member,
                      struct attribute *out)
{
    return attribute_read_members(scope, json_member(request, member), NULL, out);
}

bool params_flag(const struct json *request, const char *member)
{
    const struct json *flag = json_member(request, member);

    return flag && flag->type == JSON_TRUE;
}

struct slice params_table_name(struct slice given)
{
    static const char resource[] = ":table/";
    const uint8_t *name = NULL;

    if (given.size > 4 && memcmp(given.data, "arn:", 4) == 0)
        name = memmem(given.data, given.size, resource, sizeof resource - 1);
    if (!name)
        return given;
    name += sizeof resource - 1;
    return slice_of(name, given.size - (size_t)(name - given.data));
}

struct slice params_table(const struct json *request)
{
    return params_table_name(json_member_text(request, "ResourceArn"));
}

void params_no_table(struct operation *op)
{
    scope_refuse(&op->scope, FAULT_NOT_FOUND, "Requested resource not found");
    operation_reject(op, &op->scope);
}
