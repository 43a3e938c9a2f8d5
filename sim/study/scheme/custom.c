// SPDX-License-Identifier: Apache-2.0
#include "sim/study/scheme/custom.h"

#include "base/check.h"
#include "base/option.h"
#include "base/text.h"
#include "sim/common/number/number.h"
#include "sim/study/scheme/kinds.h"
#include "sim/study/scheme/pick.h"

#include <stdlib.h>

static uint32_t shards_of(const struct owner_table *table)
{
    return (uint32_t)(table->sizes.size / sizeof(double));
}

static const struct owner_table *table_find(const struct owner_tables *tables, uint32_t nodes)
{
    for (uint32_t i = 0; i < tables->count; i++) {
        if (tables->list[i].nodes == nodes)
            return &tables->list[i];
    }
    return NULL;
}

// ---- reading ------------------------------------------------------------------------------------

struct reading {
    struct owner_tables *tables;
    bool is_declared; // the last table began with a line "nodes N"
    struct buffer *why;
};

static bool is_gap(uint8_t byte)
{
    return byte == ' ' || byte == '\t' || byte == ',';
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

// A node's number, from 1. Returns 0 if the word is none.
static uint32_t node_of(struct slice word)
{
    double value;

    if (word.size > 1 && word.data[0] == 'n')
        word = slice_of(word.data + 1, word.size - 1);
    if (!decimal_read(&word, &value) || word.size > 0 || value < 1 || value > SCHEME_NODES_MAX)
        return 0;
    return value == (uint32_t)value ? (uint32_t)value : 0;
}

static int word_refuse(struct buffer *why, struct slice word, const char *cause)
{
    text_add_shown(why, word);
    return option_refuse(why, ": %s", cause);
}

static struct owner_table *table_add(struct owner_tables *tables, uint32_t nodes)
{
    tables->list = memory_grow(tables->list, (tables->count + 1) * sizeof *tables->list);
    tables->list[tables->count] = (struct owner_table){.nodes = nodes};
    return &tables->list[tables->count++];
}

static int heading_read(struct reading *reading, struct slice line)
{
    uint32_t nodes = node_of(word_take(&line));

    if (nodes == 0 || word_take(&line).size > 0)
        return option_refuse(reading->why, "nodes takes one number from 1 to %d", SCHEME_NODES_MAX);
    if (table_find(reading->tables, nodes))
        return option_refuse(reading->why, "there already is a table for %u nodes", nodes);
    (void)table_add(reading->tables, nodes);
    reading->is_declared = true;
    return 0;
}

static int owner_add(struct reading *reading, struct slice word, uint16_t *row, uint32_t *count)
{
    struct owner_table *table = &reading->tables->list[reading->tables->count - 1];
    uint32_t node = node_of(word);

    if (node == 0)
        return word_refuse(reading->why, word,
                           "expected a node from n1 to n1024, or from 1 to 1024; a line lists only "
                           "the owners of one shard");
    if (reading->is_declared && node > table->nodes)
        return word_refuse(reading->why, word, "the table has fewer nodes");
    if (row_has(row, *count, (uint16_t)(node - 1)))
        return word_refuse(reading->why, word, "the node owns this shard twice");
    if (*count == SCHEME_REPLICAS_MAX)
        return option_refuse(reading->why, "a shard has at most %d owners", SCHEME_REPLICAS_MAX);
    table->nodes = node > table->nodes ? node : table->nodes;
    row[(*count)++] = (uint16_t)(node - 1);
    return 0;
}

static int shard_read(struct reading *reading, struct slice line)
{
    struct owner_tables *tables = reading->tables;
    struct owner_table *table =
        tables->count ? &tables->list[tables->count - 1] : table_add(tables, 0);
    uint16_t row[SCHEME_REPLICAS_MAX];
    uint32_t count = 0;
    double size = 1;

    for (struct slice word; (word = word_take(&line)).size > 0;) {
        bool is_size = word.size >= 5 && memcmp(word.data, "size=", 5) == 0;
        struct slice number = is_size ? slice_of(word.data + 5, word.size - 5) : word;

        if (is_size && (!decimal_read(&number, &size) || number.size || !(size > 0 && size < 1e30)))
            return word_refuse(reading->why, word, "the size must be a number above 0");
        if (!is_size && owner_add(reading, word, row, &count))
            return ERR_INVALID;
    }
    if (count == 0)
        return option_refuse(reading->why, "the shard has no owner");
    if (tables->replicas && count != tables->replicas)
        return option_refuse(reading->why,
                             "every shard needs %u owners, as the first one has, not %u",
                             tables->replicas, count);
    if (shards_of(table) == SCHEME_PARTITIONS_MAX)
        return option_refuse(reading->why, "a table has at most %d shards", SCHEME_PARTITIONS_MAX);
    tables->replicas = count;
    buffer_add(&table->owners, row, count * sizeof *row);
    buffer_add(&table->sizes, &size, sizeof size);
    return 0;
}

int owner_tables_read(struct slice text, struct owner_tables *out, struct buffer *why)
{
    struct reading reading = {.tables = out, .why = why};
    size_t before = why->size;

    for (uint64_t number = 1; text.size > 0; number++) {
        const uint8_t *end = memchr(text.data, '\n', text.size);
        struct slice line = slice_of(text.data, end ? (size_t)(end - text.data) : text.size);
        struct slice rest = line, first = word_take(&rest);

        text = slice_of(text.data + line.size + !!end, text.size - line.size - !!end);
        if (first.size == 0)
            continue;
        buffer_add_format(why, "line %llu: ", (unsigned long long)number);
        if (slice_is(first, "nodes") ? heading_read(&reading, rest) : shard_read(&reading, line))
            return ERR_INVALID;
        why->size = before;
    }
    for (uint32_t i = 0; i < out->count; i++) {
        if (shards_of(&out->list[i]) == 0)
            return option_refuse(why, "the table for %u nodes has no shards", out->list[i].nodes);
    }
    return out->count
               ? 0
               : option_refuse(why, "no shards found: give the owners of one shard per line");
}

void owner_tables_done(struct owner_tables *tables)
{
    for (uint32_t i = 0; i < tables->count; i++) {
        buffer_done(&tables->list[i].owners);
        buffer_done(&tables->list[i].sizes);
    }
    free(tables->list);
}

// ---- the scheme ---------------------------------------------------------------------------------

static const char *custom_refuse(const struct scheme_setup *setup)
{
    if (!setup->tables)
        return "the scheme custom needs a table of owners: give --owners FILE";
    if (setup->replicas != setup->tables->replicas)
        return "--replicas must be the number of owners that each shard has in --owners";
    for (uint32_t i = 0; i < setup->node_count; i++) {
        if (setup->nodes[i].weight == 0)
            return "a table of owners does not say what happens when a node leaves";
    }
    if (!table_find(setup->tables, setup->node_count))
        return "--owners has no table for this number of nodes: add one after a line 'nodes N'";
    return NULL;
}

static void custom_build(struct scheme *scheme)
{
    const struct owner_table *table = table_find(scheme->setup.tables, scheme->setup.node_count);
    const double *sizes = (const double *)(const void *)table->sizes.data;
    struct ranges *ranges = ranges_new(shards_of(table), scheme->width);
    double total = 0, sum = 0;

    memcpy(ranges->owners, table->owners.data, table->owners.size);
    for (uint32_t i = 0; i < ranges->count; i++)
        total += sizes[i];
    for (uint32_t i = 0; i < ranges->count; i++) {
        sum += sizes[i];
        ranges->ends[i] = sum / total < 1 ? (uint64_t)(sum / total * 0x1p64) : UINT64_MAX;
    }
    scheme_map(scheme, ranges);
}

static uint64_t custom_metadata(const struct scheme *scheme)
{
    return scheme_list_bytes(scheme) +
           (uint64_t)scheme->ranges->count *
               (SCHEME_POSITION_BYTES + scheme->width * SCHEME_OWNER_BYTES);
}

const struct scheme_kind scheme_custom = {
    .name = "custom",
    .text = "your own table of owners, from --owners",
    .paper = "the user's",
    .refuse = custom_refuse,
    .build = custom_build,
    .metadata = custom_metadata,
};
