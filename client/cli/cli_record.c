// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_record.h"

#include "base/err.h"
#include "base/json_tree.h"
#include "base/text.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_rules.h"

#include <stdio.h>

void record_done(struct record *record)
{
    buffer_done(&record->bytes);
    arena_done(&record->arena);
}

static void record_reset(struct record *record)
{
    buffer_reset(&record->bytes, 1 << 20);
    record->bucket_size = 0;
    record->key_at = record->key_size = 0;
    record->kind = GROUP_TEXT;
    record->field_at = record->field_size = 0;
    record->count = 0;
    record->has_rules = false;
    record->has_ttl = false;
}

struct quorate_key record_key(const struct record *record)
{
    return (struct quorate_key){
        quorate_bytes(record->bytes.data, record->bucket_size),
        quorate_bytes(record->bytes.data + record->key_at, record->key_size)};
}

struct quorate_bytes record_value(const struct record *record, uint32_t index)
{
    const struct record_value *value = &record->values[index];

    return quorate_bytes(record->bytes.data + value->at, value->size);
}

bool bytes_equal(struct quorate_bytes a, struct quorate_bytes b)
{
    return slice_equal(slice_of(a.data, a.size), slice_of(b.data, b.size));
}

void record_set(struct record *record, struct slice key, struct slice value)
{
    record_reset(record);
    buffer_add_slice(&record->bytes, key);
    buffer_add_slice(&record->bytes, value);
    record->key_size = key.size;
    record->values[0] = (struct record_value){key.size, value.size, 0};
    record->count = 1;
}

void record_rename(struct record *record, struct slice bucket)
{
    size_t rest = record->bytes.size - record->bucket_size;
    size_t shift = bucket.size - record->bucket_size; // wraps around for a shorter name

    (void)buffer_reserve(&record->bytes, bucket.size);
    memmove(record->bytes.data + bucket.size, record->bytes.data + record->bucket_size, rest);
    memcpy(record->bytes.data, bucket.data, bucket.size);
    record->bytes.size = bucket.size + rest;
    record->bucket_size = bucket.size;
    record->key_at += shift;
    record->field_at += shift;
    for (uint32_t i = 0; i < record->count; i++)
        record->values[i].at += shift;
}

// ---- TSV ----------------------------------------------------------------------------------------

// The byte that stands for a byte behind a backslash, or 0.
static char escaped(uint8_t byte)
{
    static const char from[] = "\t\n\r\\", to[] = "tnr\\";
    const char *at = byte ? strchr(from, byte) : NULL;

    return at ? to[at - from] : 0;
}

void record_write_field(struct quorate_bytes field, struct buffer *out)
{
    const uint8_t *bytes = field.data;

    for (size_t i = 0; i < field.size; i++) {
        char letter = escaped(bytes[i]);

        if (letter)
            buffer_add_u8(out, '\\');
        buffer_add_u8(out, letter ? (uint8_t)letter : bytes[i]);
    }
}

static int field_read(struct slice field, struct buffer *out, char why[160])
{
    static const char letters[] = "tnr\\", bytes[] = "\t\n\r\\";

    for (size_t i = 0; i < field.size; i++) {
        uint8_t byte = field.data[i];
        const char *at = NULL;

        if (byte == '\\' && i + 1 < field.size && field.data[i + 1])
            at = strchr(letters, field.data[i + 1]);
        if (byte == '\\' && !at) {
            (void)snprintf(why, 160,
                           "a backslash must be followed by t, n, r or another backslash");
            return ERR_INVALID;
        }
        buffer_add_u8(out, at ? (uint8_t)bytes[at - letters] : byte);
        i += at != NULL;
    }
    return 0;
}

int record_read_tsv(struct slice line, struct record *record, char why[160])
{
    const uint8_t *tab = line.size > 0 ? memchr(line.data, '\t', line.size) : NULL;
    size_t key_size = tab ? (size_t)(tab - line.data) : 0;
    struct record_value *value = &record->values[0];
    int err;

    if (key_size == 0) {
        (void)snprintf(why, 160, "%s",
                       tab ? "the key is empty"
                           : "the line has no tab between key and value, and is not a JSON object");
        return ERR_INVALID;
    }
    while (line.size > key_size + 1 && line.data[line.size - 1] == '\t')
        line.size--; // empty columns
    if (memchr(tab + 1, '\t', line.size - key_size - 1)) {
        (void)snprintf(why, 160,
                       "more than two columns: choose with --key 1 --value 2, or write a tab "
                       "inside a value as \\t");
        return ERR_INVALID;
    }
    record_reset(record);
    err = field_read(slice_of(line.data, key_size), &record->bytes, why);
    record->key_size = record->bytes.size;
    if (!err)
        err = field_read(slice_of(tab + 1, line.size - key_size - 1), &record->bytes, why);
    *value = (struct record_value){record->key_size, record->bytes.size - record->key_size, 0};
    record->count = err ? 0 : 1;
    return err;
}

int record_write_tsv(const struct quorate_item *item, struct buffer *out)
{
    if (item->value_count != 1)
        return ERR_CONFLICT;
    record_write_field(item->key.key, out);
    buffer_add_u8(out, '\t');
    record_write_field(item->values[0].value, out);
    buffer_add_u8(out, '\n');
    return 0;
}

// ---- JSON ---------------------------------------------------------------------------------------

struct json_reading {
    struct record *record;
    const struct json *root; // of the line
    char *why;
};

static const char *value_name(const struct record *record)
{
    return record->value_name ? record->value_name : "value";
}

static int complaint(struct json_reading *reading, const char *name, const char *what)
{
    (void)snprintf(reading->why, 160, "\"%s\" %s", name, what);
    return ERR_INVALID;
}

static const char *kind_name(enum group_kind kind)
{
    return kind == GROUP_SET ? "set" : kind == GROUP_SORTED ? "zset" : "hash";
}

static const char *key_name(const struct record *record)
{
    if (record->kind != GROUP_TEXT)
        return kind_name(record->kind);
    return record->key_name ? record->key_name : "key";
}

// A value may be any JSON, a key also a number.
static bool stands_for_itself(const struct json_reading *reading, const char *name,
                              const struct json *member)
{
    return strcmp(name, value_name(reading->record)) == 0 ||
           (strcmp(name, key_name(reading->record)) == 0 && json_is(member, JSON_NUMBER));
}

// Appends a member's bytes to the record's.
static int member_add(struct json_reading *reading, const struct json *object, const char *name,
                      const char *encoding_name)
{
    const struct json *member = json_find(object, name);
    const struct json *encoding = json_find(object, encoding_name);

    if (!member)
        return complaint(reading, name,
                         strcmp(name, "key") == 0
                             ? "is missing: load --key NAME selects another member"
                             : "is missing");
    if (name == reading->record->key_name && member->count == 1 && json_find(member, "$oid"))
        member = member->first; // MongoDB's object id
    if (member->type == JSON_NULL)
        return complaint(reading, name, "is null: give a value, or remove the line");
    if (member->type != JSON_STRING &&
        (encoding || object != reading->root || !stands_for_itself(reading, name, member)))
        return complaint(reading, name, "is not a string");
    if (!encoding || slice_is(json_member_text(object, encoding_name), "utf8")) {
        buffer_add_slice(&reading->record->bytes, member->text);
        return 0;
    }
    if (!slice_is(json_member_text(object, encoding_name), "base64"))
        return complaint(reading, encoding_name, "is neither utf8 nor base64");
    if (text_read_base64(member->text, &reading->record->bytes))
        return complaint(reading, name, "is not valid base64");
    return 0;
}

static int value_add(struct json_reading *reading, const struct json *object)
{
    const struct json *expires = json_find(object, "expires_ms");
    const char *name = object == reading->root ? value_name(reading->record) : "value";
    struct record *record = reading->record;
    struct record_value *value = &record->values[record->count];
    int err;

    value->at = record->bytes.size;
    value->expires_ms = 0;
    err = record->kind == GROUP_SET ? 0 : member_add(reading, object, name, "encoding");
    if (err)
        return err;
    value->size = record->bytes.size - value->at;
    if (json_to_double(expires) >= 1 && json_to_double(expires) < 0x1p63)
        value->expires_ms = (uint64_t)json_to_double(expires);
    else if (expires && !json_is(expires, JSON_NULL))
        return complaint(reading, "expires_ms", "is not a number of milliseconds");
    record->count++;
    return 0;
}

static int values_add(struct json_reading *reading, const struct json *object)
{
    const struct json *values = reading->record->value_name ? NULL : json_find(object, "values");
    int err = 0;

    if (!values)
        return value_add(reading, object);
    if (json_find(object, "value"))
        return complaint(reading, "values", "and \"value\" are mutually exclusive");
    if (values->type != JSON_ARRAY || values->count == 0 || values->count > RECORD_VALUES_MAX)
        return complaint(reading, "values", "is not an array of 1 to 128 values");
    for (const struct json *value = values->first; value && !err; value = value->next)
        err = value_add(reading, value);
    return err;
}

// Which of them names the key.
static enum group_kind kind_of(const struct record *record, const struct json *object)
{
    if (record->key_name || json_find(object, "key"))
        return GROUP_TEXT;
    if (json_find(object, "set") && json_find(object, "member"))
        return GROUP_SET;
    if (json_find(object, "zset") && json_find(object, "member"))
        return GROUP_SORTED;
    return json_find(object, "hash") && json_find(object, "field") ? GROUP_HASH : GROUP_TEXT;
}

static int names_add(struct json_reading *reading, const struct json *object)
{
    struct record *record = reading->record;
    int err = 0;

    record->kind = kind_of(record, object);
    if (json_find(object, "bucket"))
        err = member_add(reading, object, "bucket", "bucket_encoding");
    record->bucket_size = record->bytes.size;
    record->key_at = record->bytes.size;
    if (!err)
        err = member_add(reading, object, key_name(record), "key_encoding");
    record->key_size = record->bytes.size - record->key_at;
    record->field_at = record->bytes.size;
    if (!err && record->kind != GROUP_TEXT)
        err = member_add(reading, object, record->kind != GROUP_HASH ? "member" : "field",
                         "field_encoding");
    record->field_size = record->bytes.size - record->field_at;
    return err;
}

// No member but the key has a meaning.
static int document_read(struct json_reading *reading, const struct json *object)
{
    struct record *record = reading->record;
    int err = member_add(reading, object, record->key_name, "key_encoding");

    record->field_at = record->key_size = record->bytes.size;
    record->values[0] = (struct record_value){record->key_size, object->text.size, 0};
    record->count = 1;
    buffer_add_slice(&record->bytes, object->text);
    return err || record->key_size ? err : complaint(reading, record->key_name, "is empty");
}

// Beside a value that --value has selected, only "ttl" itself is taken for a time to live.
static bool has_foreign_ttl(const struct record *record, const struct json *object)
{
    static const char *const names[] = {"ttl",        "TTL",       "ttl_ms",     "ttl_seconds",
                                        "pttl",       "expire",    "expires",    "expires_at",
                                        "expires_in", "expiresAt", "expiration", "expiry"};

    for (size_t i = 0; i < (record->value_name ? 1 : sizeof names / sizeof *names); i++) {
        const struct json *ttl = json_find(object, names[i]);

        if (ttl && (json_to_double(ttl) > 0 || (ttl->type == JSON_STRING && ttl->text.size)) &&
            strcmp(names[i], value_name(record)) != 0 && strcmp(names[i], key_name(record)) != 0)
            return !json_find(object, "expires_ms");
    }
    return false;
}

static int object_read(struct json_reading *reading, const struct json *object)
{
    struct record *record = reading->record;
    int err;

    if (record->key_name && !record->value_name && record->value_form == VALUE_UNDECIDED)
        record->value_form = json_find(object, "value") || json_find(object, "values")
                                 ? VALUE_IS_MEMBER
                                 : VALUE_IS_OBJECT;
    if (record->value_form == VALUE_IS_OBJECT)
        return document_read(reading, object);
    record->has_ttl = has_foreign_ttl(record, object);
    err = names_add(reading, object);
    if (!err && record->key_size == 0 && record->kind == GROUP_TEXT &&
        !bucket_is_redis(slice_of(record->bytes.data, record->bucket_size)))
        err = complaint(reading, key_name(record), "is empty");
    record->has_rules = json_is(json_find(object, "rules"), JSON_OBJECT) &&
                        json_to_double(json_find(object, "expires_ms")) == 1;
    if (!err && record->has_rules && rules_read(json_find(object, "rules"), &record->rules))
        err = complaint(reading, "rules", "does not contain valid bucket properties");
    return err || record->has_rules ? err : values_add(reading, object);
}

int record_read_json(struct slice line, struct record *record, char why[160])
{
    struct buffer problem = {0};
    struct json *root;

    record_reset(record);
    arena_reset(&record->arena);
    if (json_read_exact(&record->arena, line, &root, &problem)) {
        (void)snprintf(why, 160, "%.*s", (int)problem.size, (const char *)problem.data);
        buffer_done(&problem);
        return ERR_INVALID;
    }
    if (root->type == JSON_OBJECT)
        return object_read(&(struct json_reading){record, root, why}, root);
    (void)snprintf(why, 160, "the line is not a JSON object");
    return ERR_INVALID;
}

int record_read_names(const struct json *object, struct record *record, char why[160])
{
    record_reset(record);
    return names_add(&(struct json_reading){record, object, why}, object);
}

// In a JSON string, most control characters take six bytes.
static bool is_mostly_escaped(struct slice bytes)
{
    size_t controls = 0;

    for (size_t i = 0; i < bytes.size; i++)
        controls += bytes.data[i] < ' ' && !escaped(bytes.data[i]);
    return controls > bytes.size / 8;
}

static void value_write(const struct quorate_value *value, bool compact, struct buffer *out)
{
    static const struct json_bytes how = {"value", "encoding", false};
    struct slice bytes = slice_of(value->value.data, value->value.size);

    if (compact && is_mostly_escaped(bytes)) {
        json_name(out, how.name);
        buffer_add_u8(out, '"');
        text_add_base64(out, bytes);
        buffer_add_u8(out, '"');
        json_text(out, how.encoding_name, "base64");
    } else {
        json_bytes(out, how, bytes);
    }
    if (value->expires_ms)
        json_number(out, "expires_ms", value->expires_ms);
}

void record_write_json(const struct quorate_item *item, bool compact, struct buffer *out)
{
    json_open(out, NULL, '{');
    json_key(out, item->key);
    if (item->value_count == 1) {
        value_write(&item->values[0], compact, out);
    } else {
        json_open(out, "values", '[');
        for (size_t i = 0; i < item->value_count; i++) {
            json_open(out, NULL, '{');
            value_write(&item->values[i], compact, out);
            json_close(out, '}');
        }
        json_close(out, ']');
    }
    json_close(out, '}');
    buffer_add_u8(out, '\n');
}

static void names_write(struct quorate_key key, enum group_kind kind, struct quorate_bytes name,
                        struct buffer *out)
{
    bool is_set = kind != GROUP_HASH;

    json_bytes(out, (struct json_bytes){"bucket", "bucket_encoding", false},
               slice_of(key.bucket.data, key.bucket.size));
    json_bytes(out, (struct json_bytes){kind_name(kind), "key_encoding", false},
               slice_of(key.key.data, key.key.size));
    json_bytes(out, (struct json_bytes){is_set ? "member" : "field", "field_encoding", false},
               slice_of(name.data, name.size));
}

void record_write_names(struct quorate_key key, struct buffer *out)
{
    struct slice group, rest, bucket = slice_of(key.bucket.data, key.bucket.size);

    if (bucket_is_redis(bucket) &&
        group_decode(slice_of(key.key.data, key.key.size), &group, &rest) == 0) {
        key.key = quorate_bytes(group.data, group.size);
        if (rest.size) {
            names_write(key, (enum group_kind)rest.data[0],
                        quorate_bytes(rest.data + 1, rest.size - 1), out);
            return;
        }
    }
    json_key(out, key);
}

void record_write_part(struct quorate_key key, enum group_kind kind,
                       const struct quorate_field *part, bool compact, struct buffer *out)
{
    json_open(out, NULL, '{');
    names_write(key, kind, part->name, out);
    if (kind != GROUP_SET)
        value_write(&(struct quorate_value){.value = part->value, .expires_ms = part->expires_ms},
                    compact, out);
    else if (part->expires_ms)
        json_number(out, "expires_ms", part->expires_ms);
    json_close(out, '}');
    buffer_add_u8(out, '\n');
}
