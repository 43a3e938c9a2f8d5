// SPDX-License-Identifier: Apache-2.0
// Reads tables of owners as people, scripts and spreadsheets write them. A form that could mean two
// things is refused, and each interpretation that the user might not expect leaves a note.
#include "sim/study/scheme/custom.h"

#include "base/check.h"
#include "base/option.h"
#include "base/text.h"
#include "sim/common/number/number.h"
#include "sim/study/scheme/pick.h"

#include <stdlib.h>

#define HEADER_HINT "begin the file with a header such as shard,owner1,owner2"

enum spelling { SPELLING_INVALID, SPELLING_NUMBER, SPELLING_PREFIXED, SPELLING_NAME }; // 3, n3, db

struct reading {
    struct owner_tables *tables;
    struct buffer *why;
    uint32_t first_node; // 0 or 1
    bool met_zero;       // although first_node is 1
    bool is_declared;    // the last table began with a line "nodes N"
    bool has_header, has_shard_column, has_size_column;
    bool has_numbered_nodes;
    double last_shard; // in the shard column
    struct slice names[SCHEME_NODES_MAX];
    uint32_t name_count;
};

struct shard_line {
    uint16_t owners[SCHEME_REPLICAS_MAX];
    uint32_t count;
    enum spelling spelling; // of the owners
    double size;
};

// ---- words

static bool is_gap(uint8_t byte)
{
    return byte && strchr(" \t\n,;\"'[]()", byte);
}

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

static bool is_letter(uint8_t byte)
{
    return (byte | ' ') >= 'a' && (byte | ' ') <= 'z';
}

static bool contains(struct slice text, char byte)
{
    return memchr(text.data, byte, text.size) != NULL;
}

// Takes the next word of a line. It is empty at the end of the line, and at a comment.
static struct slice word_take(struct slice *line)
{
    size_t begin = 0, end;

    while (begin < line->size && is_gap(line->data[begin]))
        begin += 1;
    for (end = begin; end < line->size && !is_gap(line->data[end]) && line->data[end] != '#';)
        end += 1;
    *line = slice_of(line->data + end, line->size - end);
    return slice_of(line->data - (end - begin), end - begin);
}

static int word_refuse(struct buffer *why, struct slice word, const char *cause)
{
    text_add_shown(why, word);
    return option_refuse(why, ": %s", cause);
}

// A spreadsheet's error value, such as #DIV/0! or #N/A, if the line's comment begins with one.
static struct slice error_value_of(struct slice line)
{
    struct slice value;

    while (word_take(&line).size > 0)
        continue;
    for (value = slice_of(line.data, 0); value.size < line.size; value.size++) {
        uint8_t byte = line.data[value.size];

        if (is_gap(byte) || (byte >= 'a' && byte <= 'z'))
            break;
    }
    if (value.size > 2 && (memchr("!?", value.data[value.size - 1], 2) ||
                           memcmp(value.data, "#N/", 3) == 0 || slice_is(value, "#NV")))
        return value;
    return (struct slice){0};
}

static bool is_number(struct slice word, double *out)
{
    return decimal_read(&word, out) && word.size == 0;
}

static enum spelling spelling_of(struct slice word, uint32_t *out_number)
{
    size_t prefix = word.size > 1 && (word.data[0] | ' ') == 'n' && is_digit(word.data[1]);
    double value;

    if (is_number(slice_of(word.data + prefix, word.size - prefix), &value)) {
        if (!(value >= 0 && value <= SCHEME_NODES_MAX) || value != (uint32_t)value)
            return SPELLING_INVALID;
        *out_number = (uint32_t)value;
        return prefix ? SPELLING_PREFIXED : SPELLING_NUMBER;
    }
    if (!word.size || contains(word, '=') || contains(word, '|') || word.data[word.size - 1] == ':')
        return SPELLING_INVALID;
    return is_letter(word.data[0]) || contains(word, '.') ? SPELLING_NAME : SPELLING_INVALID;
}

// ---- headers

static const char shard_titles[] = " shard shardid partition range id index ";
static const char owner_titles[] = " owner owners replica replicas primary secondary tertiary ";
static const char host_titles[] = " node nodes host hosts "; // "node1" may also be a node's name

// Compares only the letters, in either case, so that "Owner_2" is "owner".
static bool is_title(struct slice word, const char *titles)
{
    char letters[16] = " ";
    size_t size = 1;

    for (size_t i = 0; i < word.size && size < sizeof letters - 2; i++) {
        if (is_letter(word.data[i]))
            letters[size++] = (char)(word.data[i] | ' ');
    }
    letters[size] = ' ';
    return memmem(titles, strlen(titles), letters, size + 1) != NULL;
}

// If the next line begins with a title too, these are the names of nodes, such as "replica1".
static bool is_header(struct slice first, struct slice following)
{
    struct slice next = word_take(&following);

    return (is_title(first, shard_titles) && !is_title(next, shard_titles)) ||
           (is_title(first, owner_titles) && !is_title(next, owner_titles));
}

static int header_read(struct reading *reading, struct slice line)
{
    bool has_owners = false;
    double number;

    reading->has_header = true;
    // The index of a data frame has an empty title.
    reading->has_shard_column = line.data[0] == ',' || memcmp(line.data, "\"\"", 2) == 0;
    for (struct slice word; (word = word_take(&line)).size > 0;) {
        if (reading->has_size_column)
            return word_refuse(reading->why, word, "size must be the last column");
        if (!has_owners && is_title(word, shard_titles))
            reading->has_shard_column = true;
        else if (is_title(word, owner_titles) || is_title(word, host_titles))
            has_owners = true;
        else if (is_title(word, " size "))
            reading->has_size_column = true;
        else if (!has_owners || !is_number(word, &number))
            return word_refuse(reading->why, word,
                               "unknown column; a header has the form shard,owner1,owner2,size, "
                               "where shard and size are optional");
    }
    return 0;
}

// ---- lines

static struct owner_table *table_add(struct owner_tables *tables, uint32_t nodes)
{
    tables->list = memory_grow(tables->list, (tables->count + 1) * sizeof *tables->list);
    tables->list[tables->count] = (struct owner_table){.nodes = nodes};
    return &tables->list[tables->count++];
}

static int heading_read(struct reading *reading, struct slice line)
{
    uint32_t nodes = 0;

    (void)spelling_of(word_take(&line), &nodes);
    if (nodes == 0 || word_take(&line).size > 0)
        return option_refuse(reading->why, "nodes takes one number from 1 to %d", SCHEME_NODES_MAX);
    if (owner_table_find(reading->tables, nodes))
        return option_refuse(reading->why, "there already is a table for %u nodes", nodes);
    (void)table_add(reading->tables, nodes);
    reading->is_declared = true;
    return 0;
}

// Names get their indexes in order of appearance. Returns SCHEME_NODES_MAX if there are too many.
static uint32_t name_index(struct reading *reading, struct slice name)
{
    uint32_t at = 0;

    while (at < reading->name_count && !slice_equal(reading->names[at], name))
        at += 1;
    if (at == reading->name_count && at < SCHEME_NODES_MAX)
        reading->names[reading->name_count++] = name;
    return at;
}

static int owner_add(struct reading *reading, struct slice word, struct shard_line *shard)
{
    struct owner_table *table = &reading->tables->list[reading->tables->count - 1];
    uint32_t number = UINT32_MAX;
    enum spelling spelling = spelling_of(word, &number);
    uint32_t node =
        spelling == SPELLING_NAME ? name_index(reading, word) : number - reading->first_node;

    reading->met_zero = number < reading->first_node;
    reading->has_numbered_nodes |= spelling != SPELLING_NAME;
    if (node >= SCHEME_NODES_MAX)
        return word_refuse(reading->why, word,
                           "expected one of at most 1024 nodes, such as 3, n3 or a host name");
    if (shard->count && spelling != shard->spelling)
        return word_refuse(
            reading->why, word,
            "the line mixes numbers and names; if its first column is the shard, " HEADER_HINT);
    if (reading->name_count && reading->has_numbered_nodes)
        return word_refuse(
            reading->why, word,
            "the file mixes host names and numbered nodes; to name the columns, " HEADER_HINT);
    if (reading->is_declared && node >= table->nodes)
        return word_refuse(reading->why, word, "the table has fewer nodes");
    if (row_has(shard->owners, shard->count, (uint16_t)node))
        return word_refuse(
            reading->why, word,
            "the node owns this shard twice; if the first column is the shard, " HEADER_HINT);
    if (shard->count == SCHEME_REPLICAS_MAX)
        return option_refuse(reading->why, "a shard has at most %d owners", SCHEME_REPLICAS_MAX);
    table->nodes = node >= table->nodes ? node + 1 : table->nodes;
    shard->owners[shard->count++] = (uint16_t)node;
    shard->spelling = spelling;
    return 0;
}

// Whether the word before `rest` continues as in "1,5".
static bool has_decimal_comma(struct slice rest)
{
    return rest.size > 1 && rest.data[0] == ',' && is_digit(rest.data[1]);
}

static int cells_read(struct reading *reading, struct slice line, struct shard_line *shard)
{
    bool has_other_separator = contains(line, ';') || contains(line, '\t') || contains(line, '"');

    for (struct slice word; (word = word_take(&line)).size > 0;) {
        struct slice rest = line, next = word_take(&rest);
        size_t label = word.size >= 5 && memcmp(word.data, "size=", 5) == 0 ? 5 : 0;
        bool is_size = label || (reading->has_size_column && !next.size);
        bool may_begin_size =
            reading->has_size_column && has_other_separator && !word_take(&rest).size;

        if (shard->count && (label || may_begin_size) && has_decimal_comma(line))
            return word_refuse(reading->why, slice_of(word.data, word.size + 1 + next.size),
                               "write the size with a decimal point, not a comma");
        if (is_size && !(is_number(slice_of(word.data + label, word.size - label), &shard->size) &&
                         shard->size > 0 && shard->size < 1e30))
            return word_refuse(reading->why, word, "the size must be a number above 0");
        if (!is_size && owner_add(reading, word, shard))
            return ERR_INVALID;
    }
    return shard->count ? 0 : option_refuse(reading->why, "the shard has no owner");
}

static int shard_read(struct reading *reading, struct slice line)
{
    struct owner_tables *tables = reading->tables;
    struct owner_table *table =
        tables->count ? &tables->list[tables->count - 1] : table_add(tables, 0);
    struct shard_line shard = {.size = 1};

    if (reading->has_shard_column) {
        struct slice word = word_take(&line);
        double expected = reading->last_shard + 1;

        if (!is_number(word, &reading->last_shard) ||
            (owner_table_shards(table) && reading->last_shard != expected))
            return word_refuse(reading->why, word,
                               "the shards must be numbered consecutively, with one line for each");
    }
    if (cells_read(reading, line, &shard))
        return ERR_INVALID;
    if (tables->replicas && shard.count != tables->replicas)
        return option_refuse(reading->why,
                             "every shard needs %u owners, as the first one has, not %u",
                             tables->replicas, shard.count);
    if (owner_table_shards(table) == SCHEME_PARTITIONS_MAX)
        return option_refuse(reading->why, "a table has at most %d shards", SCHEME_PARTITIONS_MAX);
    tables->replicas = shard.count;
    buffer_add(&table->owners, shard.owners, shard.count * sizeof *shard.owners);
    buffer_add(&table->sizes, &shard.size, sizeof shard.size);
    return 0;
}

static int text_parse(struct reading *reading, struct slice text)
{
    size_t before = reading->why->size;

    for (uint64_t number = 1; text.size > 0; number++) {
        const uint8_t *end = memchr(text.data, '\n', text.size);
        struct slice line = slice_of(text.data, end ? (size_t)(end - text.data) : text.size);
        struct slice rest = line, first = word_take(&rest), error = error_value_of(line);
        int err;

        text = slice_of(text.data + line.size + !!end, text.size - line.size - !!end);
        if (!error.size && (first.size == 0 || slice_is(first, "sep=")))
            continue;
        buffer_add_format(reading->why, "line %llu: ", (unsigned long long)number);
        if (error.size)
            err = word_refuse(reading->why, error,
                              "correct this error of the spreadsheet, or begin a comment with # "
                              "and a space");
        else if (slice_is(first, "nodes"))
            err = heading_read(reading, rest);
        else if (!reading->tables->replicas && !reading->has_header && is_header(first, text))
            err = header_read(reading, line);
        else
            err = shard_read(reading, line);
        if (err)
            return err;
        reading->why->size = before;
    }
    return 0;
}

// ---- notes

static int table_review(const struct reading *reading, const struct owner_table *table)
{
    const uint16_t *owners = (const void *)table->owners.data;
    struct owner_tables *tables = reading->tables;
    uint32_t owned[SCHEME_NODES_MAX] = {0}, idle = 0, shards = owner_table_shards(table);
    bool counts_lines = !reading->has_header && tables->replicas > 1 && shards > 2;

    for (size_t i = 0; i < (size_t)shards * tables->replicas; i++)
        owned[owners[i]] += 1;
    for (uint32_t node = 0; node < table->nodes; node++)
        idle += owned[node] == 0;
    for (size_t shard = 0; shard < shards; shard++)
        counts_lines &= owners[shard * tables->replicas] == owners[0] + shard;
    if (idle)
        buffer_add_format(&tables->notes,
                          "--owners: warning: %u of the %u nodes own nothing, but count towards "
                          "the average; number the nodes without gaps\n",
                          idle, table->nodes);
    if (counts_lines && owned[owners[0] + shards - 1] == 1)
        return option_refuse(reading->why,
                             "the first column may be the shard or an owner: " HEADER_HINT
                             ", or owner1,owner2");
    return 0;
}

static void numbering_note(const struct reading *reading)
{
    struct buffer *notes = &reading->tables->notes;

    if (reading->has_header)
        buffer_add_format(notes, "--owners: the first line was read as a header\n");
    if (reading->first_node == 0)
        buffer_add_format(notes, "--owners: the file counts from 0, so its node 0 is n1 here\n");
    for (uint32_t i = 0; i < reading->name_count; i++) {
        buffer_add_format(notes, "%s n%u is ", i ? "," : "--owners:", i + 1);
        text_add_shown(notes, reading->names[i]);
    }
    if (reading->name_count)
        buffer_add_u8(notes, '\n');
}

int owner_tables_read(struct slice text, struct owner_tables *out, struct buffer *why)
{
    struct reading reading = {.tables = out, .why = why, .first_node = 1};
    size_t before = why->size;
    int err = text_parse(&reading, text);

    if (reading.met_zero) {
        owner_tables_done(out);
        *out = (struct owner_tables){0};
        why->size = before;
        reading = (struct reading){.tables = out, .why = why, .first_node = 0};
        err = text_parse(&reading, text);
    }
    if (err)
        return err;
    numbering_note(&reading);
    for (uint32_t i = 0; i < out->count; i++) {
        if (owner_table_shards(&out->list[i]) == 0)
            return option_refuse(why, "the table for %u nodes has no shards", out->list[i].nodes);
        if (table_review(&reading, &out->list[i]))
            return ERR_INVALID;
    }
    return out->count
               ? 0
               : option_refuse(why, "no shards found: give the owners of one shard per line");
}
