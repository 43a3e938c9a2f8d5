// SPDX-License-Identifier: Apache-2.0
#include "sim/common/workload/layout.h"

#include "base/csv.h"
#include "base/err.h"
#include "base/option.h"
#include "base/text.h"
#include "sim/common/workload/record.h"

#define WHOLE_LINES "lines"
#define SEPARATORS  "\t,;| "

enum { SAMPLE_LINES = 16 }; // that must agree on a layout

// ---- what is known ------------------------------------------------------------------------------

// Layouts in which traces are published. `form` has a letter for each column of a line: n a number,
// o an operation, * anything; files whose first lines are so are taken for it. NULL: it must be
// named, because other lines look the same.
static const struct known {
    const char *name;
    char separator;
    const char *form;
    const char *header; // with commas; NULL: files have none
    const char *columns;
} knowns[] = {
    // github.com/twitter/cache-trace: time in s, key, size of the key, size of the value, client,
    // operation, time to live. Yang, Yue and Rashmi, "A large scale analysis of hundreds of
    // in-memory cache clusters at Twitter", OSDI 2020.
    {"twitter", ',', "n*nn*on", NULL, "time,key,-,size,-,op"},
    // cachelib.org, Cachebench, kvcache: the releases of 2022 and 2024. A line stands for all
    // requests like it in a second.
    {"meta", ',', "*onnn", "key,op,size,op_count,key_size", "key,op,size,count"},
    {"meta", ',', "n*nonnnn**",
     "op_time,key,key_size,op,op_count,size,cache_hits,ttl,usecase,sub_usecase",
     "time,key,-,op,count,size"},
    // libcachesim.com: the binary form of all traces in github.com/cacheMon/cache_dataset,
    // CloudPhysics' among them.
    {LAYOUT_BINARY, ' ', NULL, NULL, "time,key,size"},
    // Virtual disks, as libCacheSim has them in text: operations are SCSI's codes, the key is a
    // block. Waldspurger et al., "Efficient MRC construction with SHARDS", FAST 2015.
    {"cloudphysics", ',', "nnonn", "version,time,op,size,lbn", "-,time,op,size,key"},
    // wikitech.wikimedia.org, Data Lake, Traffic, Caching: the release of 2019, of images and of
    // pages.
    {"wikipedia", '\t', "nn*nn",
     "relative_unix,hashed_path_query,image_type,response_size,time_firstbyte", "time,key,-,size"},
    {"wikipedia", '\t', "nnnn", "relative_unix,hashed_host_path_query,response_size,time_firstbyte",
     "time,key,size"},
    // Number, time, URL, whether the page was saved. Urdaneta, Pierre and van Steen, "Wikipedia
    // workload analysis for decentralized hosting", Computer Networks 53(11), 2009.
    {"wikibench", ' ', "nt*o", NULL, "-,time,key,op"},
    // dumps.wikimedia.org, pagecounts and pageviews: site, page, views in an hour, bytes.
    {"pageviews", ' ', NULL, NULL, "key,key,count"},
};

enum { KNOWNS = sizeof knowns / sizeof knowns[0] };

static bool letter_takes(char letter, struct slice text)
{
    switch (letter) {
    case 'n':
        return field_is_number(text);
    case 't':
        return column_takes(COLUMN_TIME, text);
    case 'o':
        return column_takes(COLUMN_OPERATION, text);
    default:
        return true;
    }
}

static bool is_header(const struct known *known, struct slice line, struct fields *fields)
{
    struct fields names = {0};
    bool same;

    if (!known->header)
        return false;
    fields_split(fields, line, known->separator);
    fields_split(&names, slice_of_text(known->header), ',');
    same = fields->count == names.count;
    for (unsigned i = 0; i < names.count && same; i++)
        same = field_is_name(fields->list[i], names.list[i]);
    fields_done(&names);
    return same;
}

static bool has_form(const struct known *known, const struct layout *layout, struct slice line,
                     struct fields *fields)
{
    fields_split(fields, line, known->separator);
    fields_join(fields, layout);
    if (!known->form)
        return fields->count >= 3;
    if (fields->count != strlen(known->form))
        return false;
    for (unsigned i = 0; i < fields->count; i++) {
        if (!letter_takes(known->form[i], fields->list[i]))
            return false;
    }
    return true;
}

// Whether all lines are so, but for a header that the layout has.
static bool fits(const struct known *known, const struct sample *sample, struct layout *layout)
{
    struct fields fields = {0};
    bool all = sample->count > 0;

    layout->header = all && is_header(known, sample->lines[0], &fields);
    for (unsigned i = layout->header; i < sample->count && all; i++)
        all = has_form(known, layout, sample->lines[i], &fields);
    fields_done(&fields);
    return all;
}

bool layout_name_valid(const char *name, struct buffer *why)
{
    bool valid = strcmp(name, WHOLE_LINES) == 0;

    for (unsigned i = 0; i < KNOWNS; i++)
        valid = valid || strcmp(name, knowns[i].name) == 0;
    if (valid)
        return true;
    buffer_add_format(why, "give " WHOLE_LINES);
    for (unsigned i = 0; i < KNOWNS; i++) {
        if (i == 0 || strcmp(knowns[i].name, knowns[i - 1].name) != 0)
            buffer_add_format(why, "%s%s", i + 1 < KNOWNS ? ", " : " or ", knowns[i].name);
    }
    return false;
}

// ---- columns as they are given ------------------------------------------------------------------

static const char *const column_words[] = {
#define X(name, word, text) word,
    COLUMN_MAP(X)
#undef X
};

enum { COLUMN_WORDS = sizeof column_words / sizeof column_words[0] };

// COLUMN_WORDS when there is none.
static unsigned column_find(struct slice word)
{
    unsigned column = 0;

    while (column < COLUMN_WORDS && !slice_is(word, column_words[column]))
        column += 1;
    return column;
}

// Takes "key" or "key=url" off the front.
static bool part_take(struct slice *rest, struct slice *word, struct slice *header)
{
    const uint8_t *end = rest->size ? memchr(rest->data, ',', rest->size) : NULL;
    const uint8_t *equal;

    if (!rest->data)
        return false;
    *word = slice_of(rest->data, end ? (size_t)(end - rest->data) : rest->size);
    *rest = end ? slice_of(end + 1, rest->size - word->size - 1) : (struct slice){0};
    equal = word->size ? memchr(word->data, '=', word->size) : NULL;
    *header = (struct slice){0};
    if (equal) {
        *header = slice_of(equal + 1, word->size - (size_t)(equal + 1 - word->data));
        word->size = (size_t)(equal - word->data);
    }
    return true;
}

bool layout_columns_valid(const char *columns, struct buffer *why)
{
    struct slice rest = slice_of_text(columns), word, header;
    unsigned count = 0, keys = 0, named = 0;
    bool known = true;

    for (; part_take(&rest, &word, &header); count++) {
        unsigned column = column_find(word);

        known = known && column < COLUMN_WORDS;
        keys += column == COLUMN_KEY;
        named += header.size > 0;
    }
    if (known && keys > 0 && count <= LAYOUT_COLUMNS_MAX && (named == 0 || named == count))
        return true;
    buffer_add_format(why, "describe the columns by position, such as time,key,-,size,-,op, or by "
                           "header name, such as "
                           "key=url,time=ts; the column types are ");
    for (unsigned i = 0; i < COLUMN_WORDS; i++)
        buffer_add_format(why, "%s%s", i ? ", " : "", column_words[i]);
    buffer_add_format(why, ", and one column must be key");
    return false;
}

// How many columns all lines have with a separator; 0 when they differ.
static unsigned columns_of(const struct sample *sample, char separator)
{
    struct fields fields = {0};
    unsigned columns = 0;

    for (unsigned i = 0; i < sample->count; i++) {
        fields_split(&fields, sample->lines[i], separator);
        if (separator == ' ' && fields.count == 2 && !fields.list[1].size) // a trailing space
            fields.count = 1;
        if (i > 0 && fields.count != columns) {
            columns = 0;
            break;
        }
        columns = fields.count;
    }
    fields_done(&fields);
    return columns;
}

// The first separator by which all lines have as many columns, at least so many; 0: none.
static char separator_of(const struct sample *sample, unsigned least)
{
    for (const char *separator = SEPARATORS; *separator; separator++) {
        if (columns_of(sample, *separator) >= least)
            return *separator;
    }
    return 0;
}

static void column_put(struct layout *layout, unsigned index, enum column column)
{
    layout->columns[index] = column;
    if (column != COLUMN_OTHER && layout->count <= index)
        layout->count = index + 1;
}

// The fewest columns of any line. Blanks also stand inside the fields of logs, so they give 0.
static unsigned width_of(const struct sample *sample, char separator)
{
    unsigned width = 0;

    for (unsigned i = 0; i < sample->count && separator != ' '; i++) {
        unsigned own = columns_of(&(struct sample){&sample->lines[i], 1}, separator);

        width = i == 0 || own < width ? own : width;
    }
    return width;
}

// By place, and whether the first line cannot be a request. If any of its fields has the
// column's type, it is a request, so that a mistake in another field is refused.
static void columns_place(const char *columns, const struct sample *sample, struct layout *out)
{
    struct slice rest = slice_of_text(columns), word, header;
    struct fields fields = {0};
    bool has_value = false;

    for (unsigned i = 0; part_take(&rest, &word, &header); i++)
        column_put(out, i, (enum column)column_find(word));
    out->separator = separator_of(sample, out->count > 1 ? out->count : 2);
    if (!out->separator && sample->count > 0)
        out->separator = csv_separator(sample->lines[0]);
    if (!out->separator)
        out->separator = out->count > 1 ? ' ' : ',';
    if (sample->count > 1)
        fields_split(&fields, sample->lines[0], out->separator);
    for (unsigned i = 0; i < out->count && i < fields.count; i++) {
        bool is_taken = column_takes(out->columns[i], fields.list[i]);

        out->header |= !is_taken;
        has_value |=
            is_taken && out->columns[i] > COLUMN_KEY && field_trimmed(fields.list[i]).size > 0;
    }
    out->header &= !has_value;
    if (columns[strlen(columns) - 1] != '-')
        out->width = width_of(sample, out->separator);
    out->width = out->width < out->count ? 0 : out->width;
    fields_done(&fields);
}

static int refuse_name(struct slice name, struct slice line, struct buffer *why)
{
    buffer_add_format(why, "there is no column ");
    text_add_shown(why, name);
    buffer_add_format(why, " in the header line, ");
    text_add_shown(why, line);
    return ERR_INVALID;
}

// The index of the named column, or LAYOUT_COLUMNS_MAX. An exact match wins over one that differs
// in case or blanks.
static unsigned column_named(const struct fields *fields, struct slice name)
{
    unsigned found = LAYOUT_COLUMNS_MAX;

    for (unsigned at = 0; at < fields->count && at < LAYOUT_COLUMNS_MAX; at++) {
        if (slice_equal(fields->list[at], name))
            return at;
        if (found == LAYOUT_COLUMNS_MAX && field_is_name(fields->list[at], name))
            found = at;
    }
    return found;
}

static int columns_name(const char *columns, const struct sample *sample, struct layout *out,
                        struct buffer *why)
{
    struct slice rest = slice_of_text(columns), word, header;
    struct slice first = sample->count ? sample->lines[0] : (struct slice){0};
    struct fields fields = {0};
    int err = 0;

    out->header = true;
    out->separator = csv_separator(first);
    if (!out->separator)
        out->separator = ' ';
    fields_split(&fields, first, out->separator);
    out->width = out->separator == ' ' ? 0 : fields.count;
    while (!err && part_take(&rest, &word, &header)) {
        unsigned at = column_named(&fields, header);

        if (at == LAYOUT_COLUMNS_MAX && fields.count > LAYOUT_COLUMNS_MAX)
            buffer_add_format(why, "only the first %d columns are read, and among them ",
                              LAYOUT_COLUMNS_MAX);
        if (at == LAYOUT_COLUMNS_MAX)
            err = refuse_name(header, first, why);
        else
            column_put(out, at, (enum column)column_find(word));
    }
    fields_done(&fields);
    return err;
}

// ---- found out ----------------------------------------------------------------------------------

static bool is_json(const struct sample *sample)
{
    bool all = sample->count > 0;

    for (unsigned i = 0; i < sample->count; i++) {
        struct slice line = sample->lines[i];

        all = all && line.size > 2 && line.data[0] == '{' && line.data[line.size - 1] == '}';
    }
    return all;
}

// The fewest non-empty fields of any line, by the first separator that gives several; else 0.
static unsigned columns_filled(const struct sample *sample)
{
    struct fields fields = {0};
    unsigned fewest = 0;

    for (const char *separator = SEPARATORS; *separator && fewest < 2; separator++) {
        for (unsigned i = 0; i < sample->count; i++) {
            unsigned filled = 0;

            fields_split(&fields, sample->lines[i], *separator);
            for (unsigned at = 0; at < fields.count && at < LAYOUT_COLUMNS_MAX; at++)
                filled += fields.list[at].size > 0;
            fewest = i == 0 || filled < fewest ? filled : fewest;
        }
    }
    fields_done(&fields);
    return fewest > 1 ? fewest : 0;
}

// Whole lines of a table would look like uniform load.
static int lines_find(const struct sample *sample, struct layout *out, struct buffer *why)
{
    char separator = separator_of(sample, 2);
    unsigned columns =
        separator && separator != ' ' ? columns_of(sample, separator) : columns_filled(sample);

    if (is_json(sample))
        return option_refuse(
            why,
            "the lines are JSON: extract the keys with jq -r .FIELD (or use --layout " WHOLE_LINES
            " to treat each whole line as a key)");
    if (columns > 1)
        return option_refuse(why,
                             "the lines have %u columns: select the key column, as in --columns "
                             "time,key,-,size,-,op, or "
                             "use --layout " WHOLE_LINES " to treat each whole line as a key",
                             columns);
    out->name = WHOLE_LINES;
    return 0;
}

static struct layout layout_of(const struct known *known)
{
    struct slice rest = slice_of_text(known->columns), word, header;
    struct layout layout = {.name = known->name,
                            .separator = known->separator,
                            .whole = known->form ? (unsigned)strlen(known->form) : 0};

    for (unsigned at = 0; part_take(&rest, &word, &header); at++)
        column_put(&layout, at, (enum column)column_find(word));
    return layout;
}

static int name_find(const char *name, const struct sample *sample, struct layout *out,
                     struct buffer *why)
{
    for (unsigned i = 0; i < KNOWNS; i++) {
        const struct known *known = &knowns[i];
        struct layout layout = layout_of(known);

        if (name ? strcmp(name, known->name) != 0 : !known->form)
            continue;
        if (!fits(known, sample, &layout))
            continue;
        if (!name && !layout.header && !strchr(known->form, 'o')) // numbers could be anything
            continue;
        *out = layout;
        return 0;
    }
    if (!name)
        return lines_find(sample, out, why);
    return option_refuse(why, "the first lines do not match --layout %s: use --columns", name);
}

static int sample_find(const char *columns, const char *name, struct sample sample,
                       struct layout *out, struct buffer *why)
{
    sample.count = sample.count < SAMPLE_LINES ? sample.count : SAMPLE_LINES;
    if (columns && strchr(columns, '='))
        return columns_name(columns, &sample, out, why);
    if (!columns)
        return name_find(name, &sample, out, why);
    columns_place(columns, &sample, out);
    return 0;
}

// ---- comments and titles ------------------------------------------------------------------------

// The last lines of the head, which are below any comment, title or header.
static struct sample body_of(const struct sample *head)
{
    unsigned count = head->count > SAMPLE_LINES ? head->count / 2 : head->count * 3 / 4;

    count = count < SAMPLE_LINES ? count : SAMPLE_LINES;
    return (struct sample){head->lines + head->count - count, count};
}

static bool begins_with(struct slice line, const char *text)
{
    return line.size >= strlen(text) && memcmp(line.data, text, strlen(text)) == 0;
}

// A key such as #music is no comment, so such a line counts only if it does not fit the table.
static bool is_preamble(struct slice line, char separator, unsigned columns)
{
    unsigned own = separator ? columns_of(&(struct sample){&line, 1}, separator) : 0;

    if (begins_with(line, "# ") || slice_is(line, "#"))
        return true;
    return separator && (begins_with(line, "sep=") || (line.data[0] == '#' && own != columns) ||
                         (own == 1 && separator != ' '));
}

// With an empty body, this counts only the lines that are comments in any file.
static unsigned preamble_of(const struct sample *head, const struct sample *body)
{
    char separator = separator_of(body, 2);
    unsigned columns = separator ? columns_of(body, separator) : 0;
    unsigned count = 0;

    while (count < head->count && is_preamble(head->lines[count], separator, columns))
        count += 1;
    return count;
}

// Whether only the first field has text, as in a title row that a spreadsheet has saved.
static bool is_padded(struct slice line, char separator)
{
    while (line.size && line.data[line.size - 1] == (uint8_t)separator)
        line.size -= 1;
    return separator && (!line.size || columns_of(&(struct sample){&line, 1}, separator) == 1);
}

int layout_find(const char *columns, const char *name, const struct sample *head,
                struct layout *out, struct buffer *why)
{
    struct sample body = body_of(head);
    unsigned preamble = preamble_of(head, &body);
    size_t before = why->size;
    int err;

    *out = (struct layout){0};
    if (!columns && name && strcmp(name, WHOLE_LINES) == 0) {
        out->name = WHOLE_LINES;
        return 0;
    }
    if (preamble == LAYOUT_HEAD)
        return option_refuse(why, "the first %d lines are comments: remove them", LAYOUT_HEAD);
    // A padded line could be a request or a header, so it is a title only if it fails as those.
    for (;; preamble++) {
        struct sample rest = {head->lines + preamble, head->count - preamble};

        err = sample_find(columns, name, rest, out, why);
        if (!err || rest.count < 3 || !is_padded(rest.lines[0], separator_of(&body, 2)))
            break;
        *out = (struct layout){0};
        why->size = before;
    }
    out->preamble = out->separator ? preamble : preamble_of(head, &(struct sample){0});
    // A header, a row of units or any other odd line must not hide the table below it.
    if (!err && !out->separator && body.count > 1 && body.lines >= head->lines + out->preamble)
        err = lines_find(&body, out, why);
    return err;
}

void layout_binary(struct layout *out)
{
    for (unsigned i = 0; i < KNOWNS; i++) {
        if (strcmp(knowns[i].name, LAYOUT_BINARY) == 0)
            *out = layout_of(&knowns[i]);
    }
}

bool layout_has(const struct layout *layout, enum column column)
{
    for (unsigned i = 0; i < layout->count; i++) {
        if (layout->columns[i] == column)
            return true;
    }
    return false;
}

void layout_add(const struct layout *layout, struct buffer *out)
{
    for (unsigned i = 0; i < layout->count; i++)
        buffer_add_format(out, "%s%s", i ? "," : "", column_words[layout->columns[i]]);
}
