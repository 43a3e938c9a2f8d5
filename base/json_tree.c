// SPDX-License-Identifier: Apache-2.0
#include "base/json_tree.h"

#include "base/err.h"
#include "base/json.h"
#include "base/text.h"

#include <stdlib.h>

enum { EXACT_DEPTH_MAX = 2048 };

struct parser {
    struct arena *arena;
    const uint8_t *at;
    const uint8_t *end;
    int depth;
    uint32_t values;
    bool is_exact;       // see json_read_exact
    const char *problem; // of a failure; NULL: the character at `at` is unexpected
};

static int value_read(struct parser *parser, struct json *out);

static int refuse(struct parser *parser, int err, const char *problem)
{
    parser->problem = problem;
    return err;
}

static void skip_blanks(struct parser *parser)
{
    while (parser->at < parser->end && (*parser->at == ' ' || *parser->at == '\t' ||
                                        *parser->at == '\n' || *parser->at == '\r'))
        parser->at++;
}

static bool takes(struct parser *parser, char wanted)
{
    if (parser->at == parser->end || *parser->at != (uint8_t)wanted)
        return false;
    parser->at++;
    return true;
}

// ---- strings ------------------------------------------------------------------------------------

static int hex_read(struct parser *parser, uint32_t *out)
{
    uint32_t code = 0;

    for (int i = 0; i < 4; i++, parser->at++) {
        uint8_t c = parser->at < parser->end ? *parser->at : 0;
        uint8_t letter = c | 32;

        if (c >= '0' && c <= '9')
            code = code << 4 | (uint32_t)(c - '0');
        else if (letter >= 'a' && letter <= 'f')
            code = code << 4 | (uint32_t)(letter - 'a' + 10);
        else
            return ERR_INVALID;
    }
    *out = code;
    return 0;
}

// Half a surrogate pair is no character: it becomes U+FFFD.
static int code_read(struct parser *parser, uint32_t *out)
{
    uint32_t code, low;
    const uint8_t *after;

    if (hex_read(parser, &code))
        return ERR_INVALID;
    *out = code;
    if (code < 0xd800 || code > 0xdfff)
        return 0;
    *out = 0xfffd;
    after = parser->at;
    if (code < 0xdc00 && takes(parser, '\\') && takes(parser, 'u') && hex_read(parser, &low) == 0 &&
        low >= 0xdc00 && low <= 0xdfff) {
        *out = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
        return 0;
    }
    parser->at = after;
    return parser->is_exact ? refuse(parser, ERR_INVALID, "half of a surrogate pair") : 0;
}

static int escape_read(struct parser *parser, uint8_t **out)
{
    static const char letters[] = "\"\\/bfnrt";
    static const char meanings[] = "\"\\/\b\f\n\r\t";
    uint32_t code;
    const char *found;

    if (parser->at == parser->end)
        return ERR_INVALID;
    if (takes(parser, 'u')) {
        if (code_read(parser, &code))
            return ERR_INVALID;
        *out = text_write_utf8(*out, code);
        return 0;
    }
    found = *parser->at ? strchr(letters, *parser->at) : NULL;
    if (!found)
        return ERR_INVALID;
    parser->at++;
    *(*out)++ = (uint8_t)meanings[found - letters];
    return 0;
}

// What an escape stands for is never longer than the escape.
static int escaped_read(struct parser *parser, const uint8_t *from, struct slice *out)
{
    const uint8_t *end = parser->at;
    uint8_t *copy, *to;

    while (end < parser->end && *end != '"')
        end += *end == '\\' && end + 1 < parser->end ? 2 : 1;
    copy = arena_alloc(parser->arena, (size_t)(end - from) + 1);
    to = copy + (parser->at - from);
    memcpy(copy, from, (size_t)(parser->at - from));
    while (parser->at < parser->end && *parser->at != '"') {
        if (*parser->at < 0x20)
            return ERR_INVALID;
        if (!takes(parser, '\\'))
            *to++ = *parser->at++;
        else if (escape_read(parser, &to))
            return ERR_INVALID;
    }
    *out = slice_of(copy, (size_t)(to - copy));
    return takes(parser, '"') ? 0 : ERR_INVALID;
}

// Behind the first quote.
static int string_read(struct parser *parser, struct slice *out)
{
    const uint8_t *from = parser->at;

    while (parser->at < parser->end && *parser->at >= 0x20 && *parser->at != '"' &&
           *parser->at != '\\')
        parser->at++;
    if (parser->at < parser->end && *parser->at == '\\')
        return escaped_read(parser, from, out);
    *out = slice_of(from, (size_t)(parser->at - from));
    return takes(parser, '"') ? 0 : ERR_INVALID;
}

// ---- numbers and words --------------------------------------------------------------------------

static bool takes_digits(struct parser *parser)
{
    const uint8_t *from = parser->at;

    while (parser->at < parser->end && *parser->at >= '0' && *parser->at <= '9')
        parser->at++;
    return parser->at > from;
}

static int number_read(struct parser *parser, struct json *out)
{
    const uint8_t *from = parser->at;

    takes(parser, '-');
    if (!takes(parser, '0') && !takes_digits(parser))
        return ERR_INVALID;
    if (takes(parser, '.') && !takes_digits(parser))
        return ERR_INVALID;
    if (takes(parser, 'e') || takes(parser, 'E')) {
        if (!takes(parser, '-'))
            takes(parser, '+');
        if (!takes_digits(parser))
            return ERR_INVALID;
    }
    out->type = JSON_NUMBER;
    out->text = slice_of(from, (size_t)(parser->at - from));
    return 0;
}

static int word_read(struct parser *parser, struct json *out)
{
    static const struct {
        const char *word;
        enum json_type type;
    } words[] = {{"null", JSON_NULL}, {"false", JSON_FALSE}, {"true", JSON_TRUE}};

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        size_t size = strlen(words[i].word);

        if ((size_t)(parser->end - parser->at) < size || memcmp(parser->at, words[i].word, size))
            continue;
        parser->at += size;
        out->type = words[i].type;
        return 0;
    }
    return ERR_INVALID;
}

// ---- arrays and objects -------------------------------------------------------------------------

static int name_read(struct parser *parser, struct slice *out)
{
    if (!takes(parser, '"') || string_read(parser, out))
        return ERR_INVALID;
    skip_blanks(parser);
    return takes(parser, ':') ? 0 : ERR_INVALID;
}

static int parts_read(struct parser *parser, char closing, struct json *out)
{
    struct json **next = &out->first;

    skip_blanks(parser);
    if (takes(parser, closing))
        return 0;
    do {
        struct json *part = arena_new(parser->arena, sizeof *part);
        int err;

        skip_blanks(parser);
        if (closing == '}' && name_read(parser, &part->name))
            return ERR_INVALID;
        err = value_read(parser, part);
        if (err)
            return err;
        *next = part;
        next = &part->next;
        out->count++;
        skip_blanks(parser);
    } while (takes(parser, ','));
    return takes(parser, closing) ? 0 : ERR_INVALID;
}

static int by_name(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static int names_check(struct parser *parser, const struct json *object)
{
    struct slice *names = arena_alloc(parser->arena, object->count * sizeof *names);
    struct buffer shown = {0};
    size_t count = 0, i = 1;

    for (const struct json *member = object->first; member; member = member->next)
        names[count++] = member->name;
    qsort(names, count, sizeof *names, by_name);
    while (i < count && !slice_equal(names[i - 1], names[i]))
        i++;
    if (i >= count)
        return 0;
    text_add_json(&shown, names[i]);
    parser->problem = arena_text(parser->arena, "the object that ends here repeats the member %.*s",
                                 (int)shown.size, (const char *)shown.data);
    parser->at--;
    buffer_done(&shown);
    return ERR_INVALID;
}

// After the opening bracket.
static int container_read(struct parser *parser, enum json_type type, struct json *out)
{
    int err;

    out->type = type;
    if (++parser->depth > (parser->is_exact ? EXACT_DEPTH_MAX : JSON_DEPTH_MAX))
        return refuse(parser, ERR_TOO_LARGE, "arrays and objects are nested too deeply");
    err = parts_read(parser, type == JSON_OBJECT ? '}' : ']', out);
    parser->depth--;
    return !err && parser->is_exact && type == JSON_OBJECT ? names_check(parser, out) : err;
}

static int value_read(struct parser *parser, struct json *out)
{
    const uint8_t *from;
    int err;

    if (!parser->is_exact && ++parser->values > JSON_VALUES_MAX)
        return ERR_TOO_LARGE;
    skip_blanks(parser);
    from = parser->at;
    if (takes(parser, '"')) {
        out->type = JSON_STRING;
        return string_read(parser, &out->text);
    }
    if (takes(parser, '{') || takes(parser, '['))
        err = container_read(parser, *from == '{' ? JSON_OBJECT : JSON_ARRAY, out);
    else if (from < parser->end && (*from == '-' || (*from >= '0' && *from <= '9')))
        err = number_read(parser, out);
    else
        err = word_read(parser, out);
    if (parser->is_exact && !err)
        out->text = slice_of(from, (size_t)(parser->at - from));
    return err;
}

static int text_read(struct parser *parser, struct slice text, struct json **out)
{
    struct json *value = arena_new(parser->arena, sizeof *value);
    int err;

    parser->at = text.data;
    parser->end = text.size ? text.data + text.size : text.data;
    if (!text_is_utf8(text))
        return refuse(parser, ERR_INVALID, "the text that begins here is not valid UTF-8");
    err = value_read(parser, value);
    if (err)
        return err;
    skip_blanks(parser);
    if (parser->at != parser->end)
        return ERR_INVALID;
    *out = value;
    return 0;
}

int json_read(struct arena *arena, struct slice text, struct json **out)
{
    return text_read(&(struct parser){.arena = arena}, text, out);
}

int json_read_exact(struct arena *arena, struct slice text, struct json **out, struct buffer *why)
{
    struct parser parser = {.arena = arena, .is_exact = true};
    int err = text_read(&parser, text, out);
    size_t column = 1;

    if (!err)
        return 0;
    for (const uint8_t *at = text.data; at != parser.at; at++)
        column += (*at & 0xc0) != 0x80;
    buffer_add_format(why, "column %zu: ", column);
    if (parser.problem)
        buffer_add_format(why, "%s", parser.problem);
    else if (parser.at == parser.end)
        buffer_add_format(why, "the JSON is incomplete");
    else if (*parser.at < 0x20 || *parser.at >= 0x7f)
        buffer_add_format(why, "unexpected byte 0x%02x in the JSON", *parser.at);
    else
        buffer_add_format(why, "unexpected '%c' in the JSON", *parser.at);
    return err;
}

// ---- writing ------------------------------------------------------------------------------------

static void parts_write(const struct json *value, struct buffer *out)
{
    for (const struct json *part = value->first; part; part = part->next) {
        if (value->type == JSON_OBJECT)
            json_name_given(out, part->name);
        else
            json_comma(out);
        json_write_tree(part, out);
    }
}

void json_write_tree(const struct json *value, struct buffer *out)
{
    switch (value->type) {
    case JSON_STRING:
        text_add_json(out, value->text);
        break;
    case JSON_NUMBER:
        buffer_add_slice(out, value->text);
        break;
    case JSON_ARRAY:
    case JSON_OBJECT:
        buffer_add_u8(out, value->type == JSON_ARRAY ? '[' : '{');
        parts_write(value, out);
        buffer_add_u8(out, value->type == JSON_ARRAY ? ']' : '}');
        break;
    default:
        buffer_add_slice(out, slice_of_text(value->type == JSON_NULL   ? "null"
                                            : value->type == JSON_TRUE ? "true"
                                                                       : "false"));
    }
}

void json_write_changed(const struct json *object, const struct json_change *changes,
                        uint32_t count, struct buffer *out)
{
    buffer_add_u8(out, '{');
    for (const struct json *member = object->first; member; member = member->next) {
        uint32_t i = 0;

        while (i < count && !slice_is(member->name, changes[i].name))
            i++;
        if (i < count)
            continue;
        json_name_given(out, member->name);
        json_write_tree(member, out);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (changes[i].value.size == 0)
            continue;
        json_name(out, changes[i].name);
        buffer_add_slice(out, changes[i].value);
    }
    buffer_add_u8(out, '}');
}

// ---- what was read ------------------------------------------------------------------------------

const struct json *json_find(const struct json *object, const char *name)
{
    const struct json *found = NULL;

    if (!object || object->type != JSON_OBJECT)
        return NULL;
    for (const struct json *member = object->first; member; member = member->next) {
        if (slice_is(member->name, name))
            found = member;
    }
    return found;
}

const struct json *json_member(const struct json *object, const char *name)
{
    const struct json *found = json_find(object, name);

    return json_is(found, JSON_NULL) ? NULL : found;
}

struct slice json_member_text(const struct json *object, const char *name)
{
    const struct json *member = json_member(object, name);

    return member && member->type == JSON_STRING ? member->text : (struct slice){0};
}

// Removes the exponent from the text of a number and returns it. A huge one saturates.
static int64_t exponent_cut(struct slice *text)
{
    size_t size = text->size, at = 0;
    int64_t exponent = 0;

    while (at < size && (text->data[at] | 0x20) != 'e')
        at++;
    text->size = at;
    for (size_t i = at + 1; i < size && exponent < INT32_MAX; i++) {
        if (text->data[i] >= '0')
            exponent = exponent * 10 + (text->data[i] - '0');
    }
    return at + 1 < size && text->data[at + 1] == '-' ? -exponent : exponent;
}

bool json_to_integer(const struct json *number, int64_t *out)
{
    struct slice text;
    int64_t value = 0, digits; // before the decimal point, once the exponent has moved it
    bool negative;

    if (!json_is(number, JSON_NUMBER))
        return false;
    text = number->text;
    negative = text.data[0] == '-';
    digits = exponent_cut(&text);
    for (size_t i = negative; i < text.size && text.data[i] != '.'; i++)
        digits += 1;
    for (size_t i = negative; digits > 0 && (i < text.size || value); i++) {
        int digit = i < text.size ? text.data[i] - '0' : 0;

        if (digit < 0) // the decimal point
            continue;
        if (value > (INT64_MAX - digit) / 10)
            return false;
        value = value * 10 + digit;
        digits -= 1;
    }
    *out = negative ? -value : value;
    return true;
}
