// SPDX-License-Identifier: Apache-2.0
// Prometheus requires all samples of a metric to be adjacent, under one heading. So the texts of
// the processes are cut into metrics, which are then joined by name.
#include "node/http/metrics.h"

#include "base/arena.h"

#include <inttypes.h>

struct family {
    struct slice name;
    struct slice heading; // the HELP and TYPE lines
    struct slice samples;
    bool is_written;
};

struct families {
    struct family *at;
    size_t count;
};

static const char help[] = "# HELP ";

// With its line end. Empty at the end of the text, and for a last line that is cut off.
static struct slice line_take(struct slice *text)
{
    const uint8_t *end = text->size ? memchr(text->data, '\n', text->size) : NULL;
    struct slice line = slice_of(text->data, end ? (size_t)(end - text->data) + 1 : 0);

    if (line.size)
        *text = slice_of(text->data + line.size, text->size - line.size);
    return line;
}

static bool is_help(struct slice line)
{
    return line.size >= sizeof help && memcmp(line.data, help, sizeof help - 1) == 0;
}

// The line has a line end.
static size_t name_size(const uint8_t *name)
{
    size_t size = 0;

    while (name[size] != ' ' && name[size] != '{' && name[size] != '\n')
        size++;
    return size;
}

static struct families families_cut(struct arena *arena, struct slice text)
{
    struct families families = {0};
    struct family *family = NULL;
    struct slice line;
    size_t count = 0;

    for (struct slice left = text; (line = line_take(&left)).size;)
        count += is_help(line);
    families.at = arena_new(arena, (count + 1) * sizeof *families.at);
    while ((line = line_take(&text)).size) {
        if (is_help(line)) {
            const uint8_t *name = line.data + sizeof help - 1;

            family = &families.at[families.count++];
            *family = (struct family){.name = slice_of(name, name_size(name)), .heading = line};
        } else if (family && line.data[0] == '#') {
            family->heading.size += line.size;
        } else if (family) {
            family->samples.data = family->samples.size ? family->samples.data : line.data;
            family->samples.size += line.size;
        }
    }
    return families;
}

// The processes have nearly the same metrics in the same order, so the search starts at `likely`.
static struct family *family_find(const struct families *families, struct slice name, size_t likely)
{
    for (size_t i = 0; i < families->count; i++) {
        struct family *family = &families->at[(likely + i) % families->count];

        if (slice_equal(family->name, name))
            return family;
    }
    return NULL;
}

static void samples_write(struct family *family, uint32_t process, struct buffer *out)
{
    struct slice line;

    family->is_written = true;
    for (struct slice left = family->samples; (line = line_take(&left)).size;) {
        size_t size = name_size(line.data);
        bool has_labels = line.data[size] == '{';

        buffer_add(out, line.data, size);
        buffer_add_format(out, "{process=\"%" PRIu32 "\"%c", process, has_labels ? ',' : '}');
        buffer_add(out, line.data + size + has_labels, line.size - size - has_labels);
    }
}

static void family_write(const struct families *all, uint32_t count, uint32_t from, size_t index,
                         struct buffer *out)
{
    const struct family *first = &all[from].at[index];

    buffer_add_slice(out, first->heading);
    for (uint32_t i = from; i < count; i++) {
        struct family *family = family_find(&all[i], first->name, index);

        if (family)
            samples_write(family, i + 1, out);
    }
}

void metrics_merge(const struct process_metrics *processes, uint32_t count, bool with_buckets,
                   struct buffer *out)
{
    struct arena arena = {0};
    struct families *all = arena_new(&arena, count * sizeof *all);

    buffer_add_format(out, "# HELP quorate_process_up 1 while this process of the node is serving\n"
                           "# TYPE quorate_process_up gauge\n");
    for (uint32_t i = 0; i < count; i++) {
        buffer_add_format(out, "quorate_process_up{process=\"%" PRIu32 "\"} %d\n", i + 1,
                          processes[i].is_up);
        if (processes[i].is_up)
            all[i] = families_cut(&arena, buffer_slice(&processes[i].text));
    }
    for (uint32_t i = 0; i < count; i++) {
        for (size_t at = 0; at < all[i].count; at++) {
            if (!all[i].at[at].is_written &&
                (with_buckets || !slice_is(all[i].at[at].name, "quorate_bucket_requests_total")))
                family_write(all, count, i, at, out);
        }
    }
    arena_done(&arena);
}
