// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/expressions/read.h"

#include "base/err.h"
#include "node/dynamo/expressions/syntax.h"

static struct syntax syntax_of(const struct read *how)
{
    return (struct syntax){.scope = how->scope, .terms = how->terms, .parameter = how->parameter};
}

// ---- conditions ---------------------------------------------------------------------------------

static int any_read(struct syntax *syntax, struct expression **out);

// What AND, OR, NOT and the whole expression take is true or false by itself.
static int condition_check(struct syntax *syntax, const struct expression *expression)
{
    if (expression_is_condition(expression))
        return 0;
    if (expression->kind != OPERAND_SIZE)
        return syntax_wrong(syntax);
    syntax_complain(syntax, COMPLAINT_USE,
                    "The function is not allowed to be used this way in an expression; function: "
                    "%s",
                    expression_text(expression->kind));
    return 0;
}

static int parentheses_read(struct syntax *syntax, struct expression **out)
{
    if (++syntax->depth > OPERATORS_MAX)
        return syntax_wrong(syntax);
    if (any_read(syntax, out))
        return ERR_INVALID;
    if (!lexer_takes(&syntax->lexer, ")"))
        return syntax_wrong(syntax);
    syntax->depth--;
    if ((*out)->in_parentheses)
        syntax_complain(syntax, COMPLAINT_PARENTHESES, "The expression has redundant parentheses;");
    (*out)->in_parentheses = true;
    return 0;
}

static int operand_read(struct syntax *syntax, struct expression **out)
{
    if (lexer_takes(&syntax->lexer, "("))
        return parentheses_read(syntax, out);
    return syntax_operand(syntax, out);
}

static int in_read(struct syntax *syntax, struct expression *in)
{
    struct expression *operand;

    if (!lexer_takes(&syntax->lexer, "("))
        return syntax_wrong(syntax);
    do {
        if (operand_read(syntax, &operand))
            return ERR_INVALID;
        expression_add(in, operand);
    } while (lexer_takes(&syntax->lexer, ","));
    if (in->count > IN_VALUES_MAX + 1)
        syntax_complain(syntax, COMPLAINT_OPERANDS,
                        "Incorrect number of operands for operator or function; operator or "
                        "function: IN, number of operands: %u",
                        in->count);
    return lexer_takes(&syntax->lexer, ")") ? 0 : syntax_wrong(syntax);
}

static int between_read(struct syntax *syntax, struct expression *between)
{
    struct expression *bound;

    if (operand_read(syntax, &bound))
        return ERR_INVALID;
    expression_add(between, bound);
    if (!lexer_takes_word(&syntax->lexer, "AND"))
        return syntax_wrong(syntax);
    if (operand_read(syntax, &bound))
        return ERR_INVALID;
    expression_add(between, bound);
    return 0;
}

static int comparator_read(struct syntax *syntax, struct expression *comparison)
{
    struct expression *second;

    for (comparison->kind = CONDITION_EQUAL; comparison->kind <= CONDITION_AT_LEAST;
         comparison->kind++) {
        if (!lexer_takes(&syntax->lexer, expression_text(comparison->kind)))
            continue;
        if (operand_read(syntax, &second))
            return ERR_INVALID;
        expression_add(comparison, second);
        return 0;
    }
    return syntax_wrong(syntax);
}

static bool sees_comparison(const struct lexer *lexer)
{
    static const char *const signs[] = {"=", "<>", "<", "<=", ">", ">="};

    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++) {
        if (lexer_sees(lexer, signs[i]))
            return true;
    }
    return lexer_sees_word(lexer, "BETWEEN") || lexer_sees_word(lexer, "IN");
}

static int comparison_read(struct syntax *syntax, struct expression **out)
{
    struct expression *comparison;
    int err;

    if (operand_read(syntax, out))
        return ERR_INVALID;
    if (!sees_comparison(&syntax->lexer))
        return 0;
    comparison = expression_new(syntax->scope->arena, CONDITION_EQUAL, *out, NULL);
    if (lexer_takes_word(&syntax->lexer, "BETWEEN")) {
        comparison->kind = CONDITION_BETWEEN;
        err = between_read(syntax, comparison);
    } else if (lexer_takes_word(&syntax->lexer, "IN")) {
        comparison->kind = CONDITION_IN;
        err = in_read(syntax, comparison);
    } else {
        err = comparator_read(syntax, comparison);
    }
    syntax_count(syntax);
    if (err == 0)
        syntax_check_operands(syntax, comparison);
    *out = comparison;
    return err;
}

static int not_read(struct syntax *syntax, struct expression **out)
{
    bool not = false;
    bool any = false;

    while (lexer_takes_word(&syntax->lexer, "NOT")) {
        not = !not ;
        any = true;
        syntax_count(syntax);
    }
    if (comparison_read(syntax, out) || (any && condition_check(syntax, *out)))
        return ERR_INVALID;
    if (not )
        *out = expression_new(syntax->scope->arena, CONDITION_NOT, *out, NULL);
    return 0;
}

static int joined_read(struct syntax *syntax, enum expression_kind kind, struct expression **out)
{
    struct expression *next;

    if (kind == CONDITION_AND ? not_read(syntax, out) : joined_read(syntax, CONDITION_AND, out))
        return ERR_INVALID;
    while (lexer_sees_word(&syntax->lexer, expression_text(kind))) {
        if (condition_check(syntax, *out))
            return ERR_INVALID;
        lexer_next(&syntax->lexer);
        if (kind == CONDITION_AND ? not_read(syntax, &next)
                                  : joined_read(syntax, CONDITION_AND, &next))
            return ERR_INVALID;
        if (condition_check(syntax, next))
            return ERR_INVALID;
        syntax_count(syntax);
        *out = expression_new(syntax->scope->arena, kind, *out, next);
    }
    return 0;
}

static int any_read(struct syntax *syntax, struct expression **out)
{
    return joined_read(syntax, CONDITION_OR, out);
}

int read_condition(const struct read *how, struct slice text, struct expression **out)
{
    struct syntax syntax = syntax_of(how);
    struct expression *expression;

    if (syntax_begin(&syntax, text) || any_read(&syntax, &expression) ||
        condition_check(&syntax, expression) || syntax_end(&syntax))
        return ERR_INVALID;
    *out = expression;
    return 0;
}

// ---- projections --------------------------------------------------------------------------------

static int apart_check(const struct read *how, const struct path **paths, uint32_t count)
{
    const struct path *pair[2];
    enum path_relation relation = path_sort(paths, count, pair);

    return relation == PATH_APART
               ? 0
               : scope_invalid(how->scope,
                               "Invalid %s: Two document paths %s with each other; must remove or "
                               "rewrite one of these paths; path one: %s, path two: %s",
                               how->parameter, relation == PATH_OVERLAP ? "overlap" : "conflict",
                               path_shown(how->scope, pair[0]), path_shown(how->scope, pair[1]));
}

int read_projection(const struct read *how, struct slice text, struct projection *out)
{
    struct syntax syntax = syntax_of(how);
    const struct path **paths;
    uint32_t count = 0;

    if (syntax_begin(&syntax, text))
        return ERR_INVALID;
    paths = arena_alloc(how->scope->arena, (text.size / 2 + 1) * sizeof *paths);
    do {
        struct path *path = arena_new(how->scope->arena, sizeof *path);

        if (syntax_path(&syntax, path))
            return ERR_INVALID;
        paths[count++] = path;
    } while (lexer_takes(&syntax.lexer, ","));
    if (syntax_end(&syntax) || apart_check(how, paths, count))
        return ERR_INVALID;
    out->paths = paths;
    out->count = count;
    return 0;
}

// ---- updates ------------------------------------------------------------------------------------

static int sum_read(struct syntax *syntax, struct expression **out);

static int addend_read(struct syntax *syntax, struct expression **out)
{
    if (!lexer_takes(&syntax->lexer, "("))
        return syntax_operand(syntax, out);
    if (++syntax->depth > OPERATORS_MAX)
        return syntax_wrong(syntax);
    if (sum_read(syntax, out))
        return ERR_INVALID;
    syntax->depth--;
    return lexer_takes(&syntax->lexer, ")") ? 0 : syntax_wrong(syntax);
}

// operand, operand + operand, operand - operand
static int sum_read(struct syntax *syntax, struct expression **out)
{
    struct expression *second;

    if (addend_read(syntax, out))
        return ERR_INVALID;
    if (lexer_sees(&syntax->lexer, "+") || lexer_sees(&syntax->lexer, "-")) {
        enum expression_kind kind = lexer_sees(&syntax->lexer, "+") ? OPERAND_PLUS : OPERAND_MINUS;

        lexer_next(&syntax->lexer);
        if (addend_read(syntax, &second))
            return ERR_INVALID;
        *out = expression_new(syntax->scope->arena, kind, *out, second);
        syntax_count(syntax);
        syntax_check_operands(syntax, *out);
    }
    return 0;
}

static void added_check(struct syntax *syntax, enum change_kind kind,
                        const struct expression *operand)
{
    static const char *const types[] = {"STRING", "NUMBER", "BINARY", "SS",      "NS",
                                        "BS",     "MAP",    "LIST",   "BOOLEAN", "NULL"};
    const struct attribute *value = operand->value;
    bool fits =
        !value || attribute_is_set(value) || (kind == CHANGE_ADD && value->type == ATTRIBUTE_N);

    if (!fits)
        syntax_complain(syntax, COMPLAINT_TYPES,
                        "Incorrect operand type for operator or function; operator: %s, operand "
                        "type: %s, typeSet: ALLOWED_FOR_%s_OPERAND",
                        kind == CHANGE_ADD ? "ADD" : "DELETE", types[value->type],
                        kind == CHANGE_ADD ? "ADD" : "DELETE");
}

static int change_read(struct syntax *syntax, struct change *change)
{
    struct expression *value = NULL;

    if (syntax_path(syntax, &change->path))
        return ERR_INVALID;
    syntax_count(syntax);
    if (change->kind == CHANGE_REMOVE)
        return 0;
    if (change->kind == CHANGE_SET) {
        if (!lexer_takes(&syntax->lexer, "="))
            return syntax_wrong(syntax);
        if (sum_read(syntax, &value))
            return ERR_INVALID;
    } else {
        if (syntax->lexer.token.type != TOKEN_VALUE)
            return syntax_wrong(syntax);
        if (syntax_operand(syntax, &value))
            return ERR_INVALID;
        added_check(syntax, change->kind, value);
    }
    change->value = value;
    return 0;
}

static const char *const sections[CHANGE_KINDS] = {"SET", "REMOVE", "ADD", "DELETE"};

static int section_read(struct syntax *syntax, enum change_kind kind, struct change ***last)
{
    do {
        struct change *change = arena_new(syntax->scope->arena, sizeof *change);

        change->kind = kind;
        if (change_read(syntax, change))
            return ERR_INVALID;
        **last = change;
        *last = &change->next;
    } while (lexer_takes(&syntax->lexer, ","));
    return 0;
}

static int sections_read(struct syntax *syntax, struct change **out)
{
    bool seen[CHANGE_KINDS] = {false};
    struct change **last = out;

    do {
        enum change_kind kind = 0;

        while (kind < CHANGE_KINDS && !lexer_takes_word(&syntax->lexer, sections[kind]))
            kind++;
        if (kind == CHANGE_KINDS)
            return syntax_wrong(syntax);
        if (seen[kind])
            syntax_complain(syntax, COMPLAINT_USE,
                            "The \"%s\" section can only be used once in an update expression;",
                            sections[kind]);
        seen[kind] = true;
        if (section_read(syntax, kind, &last))
            return ERR_INVALID;
    } while (syntax->lexer.token.type != TOKEN_END);
    return 0;
}

static int changes_check(const struct read *how, const struct change *changes)
{
    const struct path **paths;
    uint32_t count = 0;

    for (const struct change *one = changes; one; one = one->next)
        count++;
    paths = arena_alloc(how->scope->arena, (count + 1) * sizeof *paths);
    count = 0;
    for (const struct change *one = changes; one; one = one->next)
        paths[count++] = &one->path;
    return apart_check(how, paths, count);
}

int read_update(const struct read *how, struct slice text, struct change **out)
{
    struct syntax syntax = syntax_of(how);
    struct change *changes = NULL;

    syntax.updates = true;
    if (syntax_begin(&syntax, text) || sections_read(&syntax, &changes) || syntax_end(&syntax) ||
        changes_check(how, changes))
        return ERR_INVALID;
    *out = changes;
    return 0;
}
