// SPDX-License-Identifier: Apache-2.0
// The lines of a script. What an option means is left to the options (options.c): here are their
// names and values, with the numbers of their lines.
#include "sim/cluster/experiment/script.h"

#include "base/err.h"
#include "base/lines.h"
#include "node/data/region.h"
#include "sim/cluster/world/phrase.h"
#include "sim/study/placement/list.h"

#include <inttypes.h>

enum { DELAY_US_MAX = 60 * 1000 * 1000, TIME_S_MAX = 1000000, FILE_SIZE_MAX = 16 << 20 };

void script_name_line(const struct script *script, uint32_t line, struct buffer *out)
{
    buffer_add_format(out, "%s:%" PRIu32 ": ", script->path, line);
}

void script_done(struct script *script)
{
    buffer_done(&script->source);
    arena_done(&script->texts);
}

bool script_has(const struct script *script, enum act_kind kind)
{
    for (unsigned i = 0; script && i < script->act_count; i++) {
        if (script->acts[i].kind == kind)
            return true;
    }
    return false;
}

// ---- words --------------------------------------------------------------------------------------

int script_read_time(const char *word, uint64_t *out_us, struct buffer *why)
{
    double us;

    if (!word || number_read(slice_of_text(word), &us) || // a script always names the unit
        !quantity_read(slice_of_text(word), in_us, &us) || us < 0 || us > 1e6 * TIME_S_MAX)
        return option_refuse(why, "%s: expected a duration, such as 40ms or 1.5s",
                             word ? word : "missing duration");
    *out_us = (uint64_t)(us + 0.5);
    return 0;
}

// "n3": 2.
static bool node_read(struct slice word, uint32_t *out)
{
    double number;

    if (word.size < 2 || word.data[0] != 'n' ||
        !number_read(slice_of(word.data + 1, word.size - 1), &number) || number < 1 ||
        number > SIM_NODES_MAX || number != (uint32_t)number)
        return false;
    *out = (uint32_t)number - 1;
    return true;
}

static const struct zone *zone_find(const struct script *script, const char *name)
{
    for (unsigned i = 0; i < script->zone_count; i++) {
        if (strcmp(script->zones[i].name, name) == 0)
            return &script->zones[i];
    }
    return NULL;
}

int script_read_nodes(const struct script *script, const char *word, struct node_set *out,
                      struct buffer *why)
{
    const struct zone *zone = zone_find(script, word);
    const char *dots = strstr(word, "..");
    uint32_t from = 0;
    uint32_t to = 0;

    if (strcmp(word, "all") == 0) {
        out->all = true;
        return 0;
    }
    for (unsigned i = 0; zone && i < SIM_NODES_MAX / 64; i++)
        out->bits[i] |= zone->nodes.bits[i];
    if (zone)
        return 0;
    if (!node_read(slice_of(word, dots ? (size_t)(dots - word) : strlen(word)), &from) ||
        (dots && !node_read(slice_of_text(dots + 2), &to)) || (dots && to < from))
        return option_refuse(why, "%s: expected nodes (such as n1 or n1..n3), a zone, or all",
                             word);
    for (uint32_t node = from; node <= (dots ? to : from); node++)
        out->bits[node / 64] |= UINT64_C(1) << node % 64;
    return 0;
}

static int zone_of(const struct script *script, uint32_t node, bool is_region)
{
    for (unsigned i = 0; i < script->zone_count; i++) {
        if (script->zones[i].is_region == is_region && node_set_has(&script->zones[i].nodes, node))
            return (int)i;
    }
    return -1;
}

int script_zone(const struct script *script, uint32_t node)
{
    return zone_of(script, node, false);
}

int script_region(const struct script *script, uint32_t node)
{
    return zone_of(script, node, true);
}

// ---- lines --------------------------------------------------------------------------------------

// zone eu n1..n3, or the same with "region"
static int read_zone(struct script *script, struct phrase *words, struct buffer *why)
{
    const char *kind = words->items[0];
    bool is_region = strcmp(kind, "region") == 0;
    const char *name = phrase_next(words);
    struct zone *zone = &script->zones[script->zone_count];
    const char *word = phrase_next(words);
    uint32_t node;

    if (!name || !word)
        return option_refuse(why, "%s: expected a name and nodes, as in: %s eu n1..n3", kind, kind);
    if (is_region && !region_name_valid(slice_of_text(name)))
        return option_refuse(why, "%s: " REGION_NAME_RULE, name);
    if (strcmp(name, "all") == 0 || zone_find(script, name) ||
        node_read(slice_of_text(name), &node) || strlen(name) > NAME_SIZE_MAX)
        return option_refuse(why, "%s: a %s needs a unique name", name, kind);
    if (script->zone_count == SCRIPT_ZONES_MAX)
        return option_refuse(why, "%s: give at most %d zones and regions", name, SCRIPT_ZONES_MAX);
    *zone = (struct zone){.is_region = is_region, .name = arena_text(&script->texts, "%s", name)};
    for (; word; word = phrase_next(words)) {
        if (script_read_nodes(script, word, &zone->nodes, why))
            return ERR_INVALID;
    }
    for (node = 0; node < SIM_NODES_MAX; node++) {
        if (node_set_has(&zone->nodes, node) && zone_of(script, node, is_region) >= 0)
            return option_refuse(why, "%s: n%" PRIu32 " is in %s %s", name, node + 1, kind,
                                 script->zones[zone_of(script, node, is_region)].name);
    }
    script->zone_count += 1;
    return 0;
}

// delay eu us 40ms
static int read_delay(struct script *script, struct phrase *words, struct buffer *why)
{
    const struct zone *ends[2];
    uint64_t us;

    for (int i = 0; i < 2; i++) {
        const char *name = phrase_next(words);

        ends[i] = name ? zone_find(script, name) : NULL;
        if (!ends[i])
            return option_refuse(
                why, "%s: expected two zones or regions and a duration, as in: delay eu us 40ms",
                name ? name : "delay");
    }
    if (script_read_time(phrase_next(words), &us, why))
        return ERR_INVALID;
    if (us > DELAY_US_MAX)
        return option_refuse(why, "delay: the maximum is one minute");
    script->delay_us[ends[0] - script->zones][ends[1] - script->zones] = (uint32_t)us;
    script->delay_us[ends[1] - script->zones][ends[0] - script->zones] = (uint32_t)us;
    return 0;
}

static int read_at(struct script *script, struct phrase *words, struct buffer *why)
{
    struct act *act = &script->acts[script->act_count];

    if (script->act_count == SCRIPT_ACTS_MAX)
        return option_refuse(why, "at: a script is limited to %d events", SCRIPT_ACTS_MAX);
    *act = (struct act){0};
    if (script_read_time(phrase_next(words), &act->at_us, why) ||
        script_read_act(script, words, act, why))
        return ERR_INVALID;
    script->act_count += 1;
    return 0;
}

// compare sloppy, strict r=1: the text behind the word, divided at its commas.
static int read_variants(struct script *script, struct slice line, struct buffer *why)
{
    struct slice rest = slice_of(line.data + strlen("compare"), line.size - strlen("compare"));
    struct slice part;

    if (script->variant_count)
        return option_refuse(why, "compare: may appear only once");
    while (list_part(&rest, &part)) {
        while (part.size && part.data[0] == ' ')
            part = slice_of(part.data + 1, part.size - 1);
        while (part.size && part.data[part.size - 1] == ' ')
            part.size -= 1;
        if (!part.size || script->variant_count == SCRIPT_VARIANTS_MAX)
            return option_refuse(why,
                                 "compare: expected up to %d comma-separated variants, as in: "
                                 "compare sloppy, strict, r=1 w=1",
                                 SCRIPT_VARIANTS_MAX);
        script->variants[script->variant_count++] =
            arena_text(&script->texts, "%.*s", (int)part.size, (const char *)part.data);
    }
    return 0;
}

static int read_setting(struct script *script, struct phrase *words, struct buffer *why)
{
    const char *value = words->count > 1 ? words->items[1] : NULL;

    if (script->setting_count == SCRIPT_SETTINGS_MAX)
        return option_refuse(why, "%s: give at most %d options", words->items[0],
                             SCRIPT_SETTINGS_MAX);
    if (value)
        words->used[1] = true;
    script->settings[script->setting_count++] =
        (struct setting){.name = arena_text(&script->texts, "%s", words->items[0]),
                         .value = value ? arena_text(&script->texts, "%s", value) : NULL};
    return 0;
}

static int read_words(struct script *script, struct slice line, struct phrase *words,
                      struct buffer *why)
{
    if (strcmp(words->items[0], "compare") == 0) {
        memset(words->used, true, sizeof words->used);
        return read_variants(script, line, why);
    }
    if (strcmp(words->items[0], "zone") == 0 || strcmp(words->items[0], "region") == 0)
        return read_zone(script, words, why);
    if (strcmp(words->items[0], "delay") == 0)
        return read_delay(script, words, why);
    if (strcmp(words->items[0], "at") == 0)
        return read_at(script, words, why);
    return read_setting(script, words, why);
}

// Without what stands behind #, and blanks at the ends; tabs are blanks.
static struct slice line_strip(struct slice line, uint8_t *room)
{
    const uint8_t *end = line.size ? memchr(line.data, '#', line.size) : NULL;
    size_t size = end ? (size_t)(end - line.data) : line.size;
    size_t from = 0;

    for (size_t i = 0; i < size; i++)
        room[i] = line.data[i] == '\t' ? ' ' : line.data[i];
    while (size && room[size - 1] == ' ')
        size -= 1;
    while (from < size && room[from] == ' ')
        from += 1;
    return slice_of(room + from, size - from);
}

static int read_line(struct script *script, uint32_t number, struct slice raw, struct buffer *why)
{
    uint8_t room[PHRASE_SIZE_MAX];
    struct slice line = line_strip(raw, room);
    unsigned acts = script->act_count;
    unsigned settings = script->setting_count;
    size_t before = why->size;
    struct phrase words;
    int err;

    phrase_split(&words, line);
    if (words.count == 0)
        return 0;
    script_name_line(script, number, why);
    err = read_words(script, line, &words, why);
    if (!err && phrase_unused(&words))
        err = option_refuse(why, "%s: not a valid argument of %s", phrase_unused(&words),
                            words.items[strcmp(words.items[0], "at") ? 0 : 2]);
    if (err)
        return err;
    why->size = before;
    if (script->act_count > acts)
        script->acts[acts].line = number;
    if (script->setting_count > settings)
        script->settings[settings].line = number;
    if (script->variant_count && !script->variant_line)
        script->variant_line = number;
    return 0;
}

int script_parse(struct script *out, struct buffer *why)
{
    int err = 0;

    for (size_t at = 0, number = 1; !err && at < out->source.size; number++) {
        const char *line = (const char *)out->source.data + at;
        size_t size = strcspn(line, "\n");

        if (size >= PHRASE_SIZE_MAX) {
            buffer_add_format(why, "%s: line %zu is longer than %d bytes", out->path, number,
                              PHRASE_SIZE_MAX - 1);
            return ERR_TOO_LARGE;
        }
        err = read_line(out, (uint32_t)number, slice_of(line, size), why);
        at += size + 1;
    }
    buffer_add_u8(&out->source, 0);
    return err;
}

int script_read(const char *path, struct script *out, struct buffer *why)
{
    int err;

    *out = (struct script){.path = strcmp(path, "-") == 0 ? "standard input" : path};
    err = lines_read_all(path, FILE_SIZE_MAX, &out->source, why);
    return err ? err : script_parse(out, why);
}

// ---- does it fit --------------------------------------------------------------------------------

static bool names_beyond(const struct node_set *set, uint32_t nodes, uint32_t *out)
{
    for (uint32_t node = nodes; node < SIM_NODES_MAX && !set->all; node++) {
        *out = node;
        if (node_set_has(set, node))
            return true;
    }
    return false;
}

// When the act begins at the last of its nodes.
static uint64_t last_begin_us(const struct act *act, uint32_t nodes)
{
    uint32_t count = 0;

    for (uint32_t node = 0; node < nodes; node++)
        count += node_set_has(&act->nodes, node);
    return act->at_us + (count ? count - 1 : 0) * act->apart_us;
}

uint32_t script_nodes(const struct script *script, uint32_t founders, double seconds,
                      struct buffer *why)
{
    uint32_t nodes = founders;
    uint32_t stranger;

    while (nodes < SIM_NODES_MAX && node_set_has(&script->joining, nodes))
        nodes += 1;
    for (unsigned i = 0; i < script->act_count; i++) {
        const struct act *act = &script->acts[i];

        script_name_line(script, act->line, why);
        if (names_beyond(&act->nodes, nodes, &stranger) ||
            names_beyond(&act->others, nodes, &stranger)) {
            buffer_add_format(why,
                              "n%" PRIu32 ": no such node; the nodes are n1 to n%" PRIu32
                              ", and nodes that join take the next numbers",
                              stranger + 1, nodes);
            return 0;
        }
        if ((double)last_begin_us(act, nodes) >= seconds * 1e6) {
            buffer_add_format(
                why, "%s at %g s would never happen, because the run ends at %g s: raise seconds",
                act->word, (double)last_begin_us(act, nodes) / 1e6, seconds);
            return 0;
        }
        why->size = 0;
    }
    return nodes;
}
