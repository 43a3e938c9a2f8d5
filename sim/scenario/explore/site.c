// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/explore/site.h"

#include "base/json.h"
#include "base/text.h"
#include "gen/explore_files.h"
#include "node/http/http.h"
#include "sim/cluster/conflicts/command.h"
#include "sim/cluster/experiment/cluster.h"
#include "sim/common/number/number.h"
#include "sim/scenario/explore/compare.h"
#include "sim/scenario/explore/map.h"
#include "sim/scenario/explore/ranges.h"
#include "sim/scenario/explore/storage.h"
#include "sim/scenario/story/scenario.h"

// ---- files

bool site_file_is(const struct site_file *file, const char *extension)
{
    return strcmp(strrchr(file->name, '.'), extension) == 0;
}

void site_script(struct slice answers, struct buffer *out)
{
    buffer_add_format(out, "const LESSONS = [");
    for (const struct site_file *file = site_files; file->name; file++) {
        const char *name;

        if (!site_file_is(file, ".txt"))
            continue;
        name = strchr(file->name, '-') + 1; // "/3-siblings.txt" is "siblings"
        json_open_line(out);
        json_string(out, "name", slice_of(name, strcspn(name, ".")));
        json_text(out, "text", file->text);
        json_close(out, '}');
    }
    buffer_add_format(out, "];\nconst ANSWERS = ");
    buffer_add_slice(out, answers);
    buffer_add_format(out, ";\n");
}

// ---- forms

enum field { NODES, SHARDS, VNODES, REPLICAS, THETA, SEED, FIELDS };

static const char *const field_names[FIELDS] = {"nodes",    "shards", "vnodes",
                                                "replicas", "theta",  "seed"};

static bool field_take(struct slice *form, const char *name, struct slice *out)
{
    struct slice found;

    return http_part(form, '&', out) && http_part(out, '=', &found) && slice_is(found, name);
}

// `limits` has the minimum and the maximum.
static bool number_take(struct slice *form, enum field field, const double limits[2], double *out,
                        struct buffer *why)
{
    struct slice text;

    if (field_take(form, field_names[field], &text) && text.size && decimal_read(&text, out) &&
        !text.size && *out >= limits[0] && *out <= limits[1] &&
        (field == THETA || *out == (int)*out))
        return true;
    buffer_add_format(why, "parameter %u must be %s, a number from %g to %g", field + 1,
                      field_names[field], limits[0], limits[1]);
    return false;
}

// ---- queries

static bool run_query(struct slice scenario, struct buffer *out)
{
    if (text_is_utf8(scenario) && !(scenario.size && memchr(scenario.data, 0, scenario.size)))
        return scenario_record(scenario, out);
    buffer_add_format(out, "the scenario is not UTF-8 text");
    return false;
}

static bool map_query(struct slice form, struct buffer *out)
{
    static const double limits[FIELDS][2] = {{MAP_REPLICAS_MAX, MAP_NODES_MAX},
                                             {2, MAP_SHARDS_MAX},
                                             {1, MAP_VNODES_MAX},
                                             {1, MAP_REPLICAS_MAX},
                                             {0, 2}};
    double numbers[FIELDS];
    struct slice changes, encoded;
    struct buffer key = {0};
    bool is_answered = false;

    for (enum field i = NODES; i <= THETA; i++) {
        if (!number_take(&form, i, limits[i], &numbers[i], out))
            return false;
    }
    if (!field_take(&form, "changes", &changes) || !field_take(&form, "key", &encoded) ||
        http_decode(encoded, true, &key))
        buffer_add_format(out, "the last parameters must be changes and a percent-encoded key");
    else
        is_answered = map_write(&(struct map_setup){.nodes = (uint32_t)numbers[NODES],
                                                    .shards = (uint32_t)numbers[SHARDS],
                                                    .replicas = (uint32_t)numbers[REPLICAS],
                                                    .vnodes = (uint32_t)numbers[VNODES],
                                                    .theta = numbers[THETA],
                                                    .changes = changes,
                                                    .key = buffer_slice(&key)},
                                out);
    buffer_done(&key);
    return is_answered;
}

// A request can set only these options, and each only to one number.
static bool compare(enum compare_kind kind, struct slice form, struct buffer *out)
{
    static const double limits[FIELDS][2] = {{1, 40}, {1, 4096}, {1, 512},
                                             {1, 7},  {0, 2},    {1, 1000}};
    enum field last = kind == COMPARE_SAMPLE ? SEED : THETA, i;
    struct buffer options = {0};
    bool is_answered;
    double number;

    for (i = NODES; i <= last && number_take(&form, i, limits[i], &number, out); i++)
        buffer_add_format(&options, " --%s=%g", field_names[i], number);
    is_answered = i > last && compare_write(kind, buffer_slice(&options), out);
    buffer_done(&options);
    return is_answered;
}

static bool comparison_query(struct slice form, struct buffer *out)
{
    return compare(COMPARE_MEANS, form, out);
}

static bool placement_query(struct slice form, struct buffer *out)
{
    return compare(COMPARE_SAMPLE, form, out);
}

// The lessons themselves are the sample of English.
static bool ranges_query(struct slice form, struct buffer *out)
{
    struct buffer text = {0};

    (void)form;
    for (const struct site_file *file = site_files; file->name; file++) {
        if (site_file_is(file, ".txt"))
            buffer_add_format(&text, "%s", file->text);
    }
    ranges_lesson_write(buffer_slice(&text), out);
    buffer_done(&text);
    return true;
}

static bool storage_query(struct slice form, struct buffer *out)
{
    (void)form;
    return storage_lesson_write(out);
}

static bool tail_query(struct slice form, struct buffer *out)
{
    (void)form;
    return cluster_script_json((const char *)slow_node_script, out);
}

static bool conflicts_query(struct slice form, struct buffer *out)
{
    (void)form;
    conflicts_summary(out);
    return true;
}

site_query *site_query_at(struct slice path)
{
    if (slice_is(path, "/run"))
        return run_query;
    if (slice_is(path, "/map"))
        return map_query;
    if (slice_is(path, "/comparison"))
        return comparison_query;
    if (slice_is(path, "/ranges"))
        return ranges_query;
    if (slice_is(path, "/storage"))
        return storage_query;
    if (slice_is(path, "/conflicts"))
        return conflicts_query;
    if (slice_is(path, "/tail"))
        return tail_query;
    return slice_is(path, "/placement") ? placement_query : NULL;
}
