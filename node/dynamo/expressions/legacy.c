// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/expressions/legacy.h"

#include "base/err.h"

#define INVALID_VALUES "One or more parameter values were invalid: "

// ---- comparisons --------------------------------------------------------------------------------

enum { ANY_COUNT = 1 << 30 }; // of values: one at least, IN_VALUES_MAX at most

#define TYPE(name) (1u << ATTRIBUTE_##name)
#define SCALARS    (TYPE(S) | TYPE(N) | TYPE(B))
#define ALL_TYPES  ((1u << ATTRIBUTE_TYPES) - 1)

static const struct comparison {
    const char *name;
    enum expression_kind kind;
    bool not ;
    uint32_t count;
    uint32_t types; // that its values may have
} comparisons[] = {
    {"EQ", CONDITION_EQUAL, false, 1, ALL_TYPES},
    {"NE", CONDITION_NOT_EQUAL, false, 1, ALL_TYPES},
    {"LT", CONDITION_LESS, false, 1, SCALARS},
    {"LE", CONDITION_AT_MOST, false, 1, SCALARS},
    {"GT", CONDITION_GREATER, false, 1, SCALARS},
    {"GE", CONDITION_AT_LEAST, false, 1, SCALARS},
    {"BETWEEN", CONDITION_BETWEEN, false, 2, SCALARS},
    {"IN", CONDITION_IN, false, ANY_COUNT, SCALARS},
    {"NOT_NULL", CONDITION_EXISTS, false, 0, ALL_TYPES},
    {"NULL", CONDITION_NOT_EXISTS, false, 0, ALL_TYPES},
    {"CONTAINS", CONDITION_CONTAINS, false, 1, SCALARS},
    {"NOT_CONTAINS", CONDITION_CONTAINS, true, 1, SCALARS},
    {"BEGINS_WITH", CONDITION_BEGINS, false, 1, TYPE(S) | TYPE(B)},
};

// Names are checked with the request's other constants, before this.
static const struct comparison *comparison_find(struct scope *scope, const struct json *operator)
{
    for (size_t i = 0; i < sizeof comparisons / sizeof comparisons[0]; i++) {
        if (slice_is(operator->text, comparisons[i].name))
            return &comparisons[i];
    }
    scope_invalid(scope, INVALID_VALUES "Unknown ComparisonOperator");
    return NULL;
}

// What one attribute is compared with.
struct test {
    struct slice name;
    const struct comparison *comparison;
    struct attribute *values;
    uint32_t count;
};

static int values_check(struct scope *scope, const struct test *test)
{
    const struct comparison *comparison = test->comparison;
    const struct attribute *values = test->values;

    if (comparison->count == ANY_COUNT ? test->count == 0 || test->count > IN_VALUES_MAX
                                       : test->count != comparison->count)
        return scope_invalid(scope,
                             INVALID_VALUES "Invalid number of argument(s) for the %s "
                                            "ComparisonOperator",
                             comparison->name);
    for (uint32_t i = 0; i < test->count; i++) {
        if (values[i].type != values[0].type)
            return scope_invalid(scope, INVALID_VALUES "AttributeValues inside AttributeValueList "
                                                       "must be of same type");
        if (!(comparison->types >> values[i].type & 1))
            return scope_invalid(scope,
                                 INVALID_VALUES "ComparisonOperator %s is not valid for %s "
                                                "AttributeValue type",
                                 comparison->name, attribute_type_text(values[i].type));
    }
    if (comparison->kind == CONDITION_BETWEEN && attribute_compare(&values[0], &values[1]) > 0)
        return scope_invalid(scope, "The BETWEEN condition was provided a range where the lower "
                                    "bound is greater than the upper bound");
    return 0;
}

static int values_read(struct scope *scope, const struct json *list, struct test *test)
{
    test->values = arena_new(scope->arena, (list->count + 1) * sizeof *test->values);
    for (const struct json *one = list->first; one; one = one->next) {
        if (attribute_read(scope, one, &test->values[test->count++]))
            return ERR_INVALID;
    }
    return 0;
}

static struct expression *test_expression(struct arena *arena, const struct test *test)
{
    struct expression *path = expression_new(arena, OPERAND_PATH, NULL, NULL);
    struct expression *made = expression_new(arena, test->comparison->kind, path, NULL);
    struct expression *last = path;
    struct expression *present;

    path->path = path_of_name(arena, test->name);
    for (uint32_t i = 0; i < test->count; i++) {
        last->next = expression_new(arena, OPERAND_VALUE, NULL, NULL);
        last = last->next;
        last->value = &test->values[i];
        made->count++;
    }
    if (!test->comparison->not )
        return made;
    // NOT_CONTAINS, unlike NOT contains(), requires the attribute to exist.
    present = expression_new(arena, OPERAND_PATH, NULL, NULL);
    present->path = path->path;
    return expression_new(arena, CONDITION_AND,
                          expression_new(arena, CONDITION_EXISTS, present, NULL),
                          expression_new(arena, CONDITION_NOT, made, NULL));
}

// {"ComparisonOperator": "EQ", "AttributeValueList": [...]} for the attribute that it is named by.
static int filter_read(struct scope *scope, const struct json *filter, struct expression **out)
{
    const struct json *list = json_member(filter, "AttributeValueList");
    const struct json *operator= json_member(filter, "ComparisonOperator");
    struct test test = {.name = filter->name};

    test.comparison = operator? comparison_find(scope, operator) : NULL;
    if (!test.comparison || (list && values_read(scope, list, &test)) || values_check(scope, &test))
        return ERR_INVALID;
    *out = test_expression(scope->arena, &test);
    return 0;
}

// ---- expected values ----------------------------------------------------------------------------

static int expected_check(struct scope *scope, const struct json *expected)
{
    const struct json *value = json_member(expected, "Value");
    const struct json *exists = json_member(expected, "Exists");
    const struct json *operator= json_member(expected, "ComparisonOperator");
    const struct json *list = json_member(expected, "AttributeValueList");
    const char *why = NULL;

    if (operator&& exists)
        why = "Exists and ComparisonOperator cannot be used together";
    else if (value && list)
        why = "Value and AttributeValueList cannot be used together";
    else if (list && !operator)
        why = "AttributeValueList can only be used with a ComparisonOperator";
    else if (operator&& !value && !list && !slice_is(operator->text, "NULL") &&
             !slice_is(operator->text, "NOT_NULL"))
        why = arena_text(scope->arena,
                         "Value or AttributeValueList must be used with ComparisonOperator: %s",
                         scope_shown(scope, operator->text));
    else if (exists && exists->type == JSON_FALSE && value)
        why = "Value cannot be used when Exists is false";
    else if (!operator&& !value &&(!exists || exists->type == JSON_TRUE))
        why = exists ? "Value must be provided when Exists is true"
                     : "Value must be provided when Exists is null";
    return why ? scope_invalid(scope, INVALID_VALUES "%s for Attribute: %s", why,
                               scope_shown(scope, expected->name))
               : 0;
}

static int expected_read(struct scope *scope, const struct json *expected, struct expression **out)
{
    const struct json *value = json_member(expected, "Value");
    const struct json *operator= json_member(expected, "ComparisonOperator");
    struct test test = {.name = expected->name};

    if (expected_check(scope, expected))
        return ERR_INVALID;
    if (operator&& !value)
        return filter_read(scope, expected, out);
    test.comparison = operator? comparison_find(scope, operator) : & comparisons[0];
    if (!value)
        test.comparison = &comparisons[9]; // "Exists": false
    test.values = arena_new(scope->arena, sizeof *test.values);
    test.count = value != NULL;
    if (!test.comparison || (value && attribute_read(scope, value, test.values)) ||
        values_check(scope, &test))
        return ERR_INVALID;
    *out = test_expression(scope->arena, &test);
    return 0;
}

// ---- several attributes -------------------------------------------------------------------------

typedef int read_one(struct scope *scope, const struct json *one, struct expression **out);

static int joined_read(struct scope *scope, const struct json *request, const char *member,
                       read_one *read, struct expression **out)
{
    const struct json *all = json_member(request, member);
    bool is_or = slice_is(json_member_text(request, "ConditionalOperator"), "OR") &&
                 strcmp(member, "KeyConditions") != 0;
    enum expression_kind kind = is_or ? CONDITION_OR : CONDITION_AND;
    struct expression *joined = expression_new(scope->arena, kind, NULL, NULL);
    struct expression **last = &joined->first;

    *out = NULL;
    if (!all || all->count == 0)
        return 0;
    if (all->count > OPERATORS_MAX)
        return scope_invalid(scope, INVALID_VALUES "%s has more than %d conditions", member,
                             OPERATORS_MAX);
    for (const struct json *one = all->first; one; one = one->next) {
        if (read(scope, one, last))
            return ERR_INVALID;
        last = &(*last)->next;
        joined->count++;
    }
    *out = joined;
    return 0;
}

int legacy_expected(struct scope *scope, const struct json *request, struct expression **out)
{
    return joined_read(scope, request, "Expected", expected_read, out);
}

int legacy_filter(struct scope *scope, const struct json *request, const char *member,
                  struct expression **out)
{
    return joined_read(scope, request, member, filter_read, out);
}

// ---- updates ------------------------------------------------------------------------------------

static int action_check(struct scope *scope, enum change_kind kind, const struct attribute *value)
{
    bool fits = kind == CHANGE_SET || attribute_is_set(value) ||
                (kind == CHANGE_ADD && (value->type == ATTRIBUTE_N || value->type == ATTRIBUTE_L));

    if (fits)
        return 0;
    return scope_invalid(scope, INVALID_VALUES "%s supported for the type %s",
                         kind == CHANGE_ADD ? "ADD action is not"
                                            : "DELETE action with value is not",
                         attribute_type_text(value->type));
}

static int update_read(struct scope *scope, const struct json *update, struct change *out)
{
    const struct json *action = json_member(update, "Action");
    const struct json *given = json_member(update, "Value");
    struct attribute *value = arena_new(scope->arena, sizeof *value);
    struct expression *operand = expression_new(scope->arena, OPERAND_VALUE, NULL, NULL);

    out->path = path_of_name(scope->arena, update->name);
    out->is_legacy = true;
    if (action && slice_is(action->text, "DELETE"))
        out->kind = given ? CHANGE_DELETE : CHANGE_REMOVE;
    else if (action && slice_is(action->text, "ADD"))
        out->kind = CHANGE_ADD;
    if (out->kind == CHANGE_REMOVE)
        return 0;
    if (!update->name.size)
        return scope_invalid(scope, INVALID_VALUES "Empty attribute name");
    if (!given)
        return scope_invalid(scope, INVALID_VALUES "Only DELETE action is allowed when no "
                                                   "attribute value is specified");
    if (attribute_read(scope, given, value) || action_check(scope, out->kind, value))
        return ERR_INVALID;
    operand->value = value;
    out->value = operand;
    return 0;
}

int legacy_updates(struct scope *scope, const struct json *updates, struct change **out)
{
    struct change *changes = NULL;
    struct change **last = &changes;

    for (const struct json *one = updates->first; one; one = one->next) {
        struct change *change = arena_new(scope->arena, sizeof *change);

        if (update_read(scope, one, change))
            return ERR_INVALID;
        *last = change;
        last = &change->next;
    }
    *out = changes;
    return 0;
}

// ---- projections --------------------------------------------------------------------------------

int legacy_projection(struct scope *scope, const struct json *names, struct projection *out)
{
    const struct path **paths = arena_alloc(scope->arena, (names->count + 1) * sizeof *paths);
    const struct path *pair[2];
    uint32_t count = 0;

    for (const struct json *one = names->first; one; one = one->next) {
        struct path *path = arena_new(scope->arena, sizeof *path);

        *path = path_of_name(scope->arena, one->text);
        paths[count++] = path;
    }
    if (path_sort(paths, count, pair) != PATH_APART)
        return scope_invalid(scope, INVALID_VALUES "Duplicate value in attribute name: %s",
                             scope_shown(scope, pair[0]->steps[0].name));
    out->paths = paths;
    out->count = count;
    return 0;
}
