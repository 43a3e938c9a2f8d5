// SPDX-License-Identifier: Apache-2.0
#include "sim/study/reproduce/forms.h"

#include "base/csv.h"
#include "base/json.h"
#include "base/sheet.h"
#include "base/text.h"
#include "sim/common/output/digits.h"
#include "sim/common/output/page.h"
#include "sim/common/output/show.h"

enum { DIGITS = 9, ERROR_DIGITS = 2 };

size_t comparisons_count(const struct comparisons *comparisons, enum verdict verdict)
{
    size_t count = 0;

    for (size_t i = 0; i < comparisons->count; i++)
        count += comparisons->list[i].verdict == verdict;
    return count;
}

static const char *kind_key(enum published_kind kind)
{
    static const char *const keys[] = {
#define X(name, key, head) key,
        PUBLISHED_MAP(X)
#undef X
    };

    return keys[kind];
}

static const char *kind_head(enum published_kind kind)
{
    static const char *const heads[] = {
#define X(name, key, head) head,
        PUBLISHED_MAP(X)
#undef X
    };

    return heads[kind];
}

// ---- what people read ---------------------------------------------------------------------------

// With as many decimals as the source has: "0.819" beside "0.822".
static const char *found_text(struct arena *arena, const struct comparison *one)
{
    const char *point = strchr(one->value->value, '.');
    struct buffer out = {0};
    const char *text;

    digits_write_fixed(&out, one->found, point ? (unsigned)strlen(point + 1) : 0);
    text = arena_text(arena, "%.*s", (int)out.size, (const char *)out.data);
    buffer_done(&out);
    return text;
}

static const char *error_text(struct arena *arena, const struct comparison *one)
{
    return one->error > 0 ? number_text(arena, one->error, ERROR_DIGITS) : "";
}

// Numbers with what they are, words alone: "ring, vnodes 32, copies 1".
static const char *where_text(struct arena *arena, const struct comparison *one)
{
    const char *text = "";

    for (const char *pair = one->value->where; *pair;) {
        int size = (int)strcspn(pair, " ");
        int key = (int)strcspn(pair, "=");
        bool word = pair[key + 1] > '9' && strncmp(pair, "copies", (size_t)key) != 0;

        text = arena_text(arena, "%s%s%.*s%s%.*s", text, *text ? ", " : "", word ? 0 : key, pair,
                          word ? "" : " ", size - key - 1, pair + key + 1);
        pair += size + (pair[size] == ' ');
    }
    return text;
}

static const char *sum_text(struct arena *arena, const struct comparisons *comparisons)
{
    size_t known = comparisons_count(comparisons, VERDICT_KNOWN);
    size_t other = comparisons_count(comparisons, VERDICT_OTHER);

    return arena_text(arena, "%zu numbers: %zu reproduced, %zu known to differ, %zu not reproduced",
                      comparisons->count, comparisons->count - known - other, known, other);
}

// How many comparisons from there on are of one table.
static size_t table_size(const struct comparisons *comparisons, size_t first)
{
    size_t size = 1;

    while (first + size < comparisons->count &&
           comparisons->list[first + size].table == comparisons->list[first].table)
        size += 1;
    return size;
}

// ---- text ---------------------------------------------------------------------------------------

static void text_table(struct arena *arena, const struct comparison *list, size_t count,
                       unsigned columns, struct buffer *out)
{
    struct sheet sheet = {.arena = arena};

    sheet_column(&sheet, &(struct sheet_column){"", "", SHEET_TEXTS, 0, 20});
    sheet_column(&sheet,
                 &(struct sheet_column){"", kind_head(list->table->kind), SHEET_NUMBERS, 0, 0});
    sheet_column(&sheet, &(struct sheet_column){"", "found", SHEET_NUMBERS, 0, 0});
    sheet_column(&sheet, &(struct sheet_column){"", "error", SHEET_NUMBERS, 1, 0});
    sheet_column(&sheet, &(struct sheet_column){"", "same", SHEET_TEXTS, 0, 0});
    for (size_t i = 0; i < count; i++) {
        struct sheet_cell *line = sheet_line(&sheet);

        line[0].text = where_text(arena, &list[i]);
        line[1].text = list[i].value->value;
        line[2].text = found_text(arena, &list[i]);
        line[3].text = error_text(arena, &list[i]);
        line[4].text = verdict_word(list[i].verdict);
    }
    sheet_write(&sheet, &(struct sheet_look){.columns = columns}, out);
}

// Why some are known to differ: each reason once.
static void text_known(const struct comparison *list, size_t count, unsigned columns,
                       struct buffer *out)
{
    const char *last = "";

    for (size_t i = 0; i < count; i++) {
        if (list[i].verdict != VERDICT_KNOWN || strcmp(last, list[i].value->known) == 0)
            continue;
        last = list[i].value->known;
        sheet_paragraph(out, last, columns, 2);
    }
}

void forms_text(const struct comparisons *comparisons, unsigned columns, struct buffer *out)
{
    struct arena arena = {0};
    size_t size;

    for (size_t i = 0; i < comparisons->count; i += size) {
        const struct comparison *first = &comparisons->list[i];

        size = table_size(comparisons, i);
        sheet_paragraph(out, first->table->title, columns, 0);
        sheet_paragraph(out, first->table->source, columns, 2);
        text_table(&arena, first, size, columns, out);
        text_known(first, size, columns, out);
        buffer_add_format(out, "\n");
    }
    buffer_add_format(out, "%s\n", sum_text(&arena, comparisons));
    arena_done(&arena);
}

// ---- programs -----------------------------------------------------------------------------------

struct field {
    const char *key;
    const char *text; // NULL: a number
    double number;
};

enum { FIELDS = 13 };

static void fields_of(const struct comparison *one, struct field out[FIELDS])
{
    const struct published_table *table = one->table;
    const struct field fields[FIELDS] = {{"table", table->name, 0},
                                         {"title", table->title, 0},
                                         {"source", table->source, 0},
                                         {"kind", kind_key(table->kind), 0},
                                         {"where", one->value->where, 0},
                                         {"published", NULL, one->published},
                                         {"found", NULL, one->found},
                                         {"error", NULL, one->error},
                                         {"precision", NULL, one->precision},
                                         {"same", verdict_word(one->verdict), 0},
                                         {"known", one->value->known ? one->value->known : "", 0},
                                         {"repetitions", NULL, one->repetitions},
                                         {"command", one->command, 0}};

    memcpy(out, fields, sizeof fields);
}

void forms_csv(const struct comparisons *comparisons, struct buffer *out)
{
    struct field fields[FIELDS];

    for (size_t i = 0; i < comparisons->count; i++) {
        fields_of(&comparisons->list[i], fields);
        for (unsigned j = 0; j < FIELDS && i == 0; j++)
            buffer_add_format(out, "%s%s", j ? "," : "", fields[j].key);
        for (unsigned j = 0; j < FIELDS; j++) {
            buffer_add_format(out, j ? "," : "\n");
            if (fields[j].text)
                csv_add_field(out, slice_of_text(fields[j].text));
            else
                number_write(out, fields[j].number, DIGITS);
        }
    }
    buffer_add_format(out, "\n");
}

void forms_json(const struct comparisons *comparisons, struct buffer *out)
{
    struct field fields[FIELDS];

    show_json_begin(out, comparisons->command, comparisons->seed, "numbers");
    for (size_t i = 0; i < comparisons->count; i++) {
        fields_of(&comparisons->list[i], fields);
        json_open_line(out);
        for (unsigned j = 0; j < FIELDS; j++) {
            if (fields[j].text)
                show_json_text(out, fields[j].key, fields[j].text);
            else
                show_json_number(out, fields[j].key, fields[j].number);
        }
        json_close(out, '}');
    }
    buffer_add_format(out, "\n]}\n");
}

// ---- page ---------------------------------------------------------------------------------------

static void page_row(struct arena *arena, const struct comparison *one, struct buffer *out)
{
    buffer_add_format(out, "<tr class=\"%s\">", verdict_word(one->verdict));
    page_element(out, "<th scope=\"row\">", where_text(arena, one), "</th>");
    page_element(out, "<td>", one->value->value, "</td>");
    page_element(out, "<td>", found_text(arena, one), "</td>");
    page_element(out, "<td class=\"range\">", error_text(arena, one), "</td>");
    page_element(out, "<td>", verdict_word(one->verdict), "</td>");
    buffer_add_format(out, "</tr>\n");
}

static void page_table(struct arena *arena, const struct comparison *list, size_t count,
                       struct buffer *out)
{
    const struct published_table *table = list->table;
    const char *last = "";

    buffer_add_format(out, "<section id=\"%s\">\n", table->name);
    page_element(out, "<h2>", table->title, "</h2>");
    page_element(out, "<p class=\"caption\">", table->source, "</p>");
    buffer_add_format(out,
                      "<table class=\"compared\"><thead><tr><th></th><th scope=\"col\">%s</th>"
                      "<th scope=\"col\">found</th><th scope=\"col\">error</th>"
                      "<th scope=\"col\">same</th></tr></thead>\n<tbody>\n",
                      kind_head(table->kind));
    for (size_t i = 0; i < count; i++)
        page_row(arena, &list[i], out);
    buffer_add_format(out, "</tbody></table>\n");
    for (size_t i = 0; i < count; i++) {
        if (list[i].verdict != VERDICT_KNOWN || strcmp(last, list[i].value->known) == 0)
            continue;
        last = list[i].value->known;
        page_element(out, "<p>", last, "</p>");
    }
    buffer_add_format(out, "<details><summary>Command</summary><p><code>");
    page_command(list->command, out);
    buffer_add_format(out, "</code></p></details>\n</section>\n");
}

static void page_header(struct arena *arena, const struct comparisons *comparisons,
                        struct buffer *out)
{
    struct buffer rows = {0};

    buffer_add_format(
        out, "<header>\n<p class=\"brand\">quorate</p>\n<h1>Published results, reproduced</h1>\n");
    page_element(out, "<p class=\"words\">", sum_text(arena, comparisons), "</p>");
    buffer_add_format(out, "<dl>\n<div class=\"wide\"><dt>Command</dt><dd><code>");
    page_command(comparisons->command, out);
    buffer_add_format(out, "</code></dd></div>\n<div><dt>Version</dt><dd>%s</dd></div>\n<div><dt>",
                      QUORATE_VERSION);
    buffer_add_format(out, "Numbers</dt><dd>");
    forms_csv(comparisons, &rows);
    page_file("reproduced.csv", "Save as CSV", buffer_slice(&rows), out);
    buffer_done(&rows);
    buffer_add_format(out, "</dd></div>\n</dl>\n</header>\n<main>\n");
}

void forms_page(const struct comparisons *comparisons, struct buffer *out)
{
    struct arena arena = {0};
    size_t size;

    page_begin("quorate: published results, reproduced", out);
    page_header(&arena, comparisons, out);
    for (size_t i = 0; i < comparisons->count; i += size) {
        size = table_size(comparisons, i);
        page_table(&arena, &comparisons->list[i], size, out);
    }
    buffer_add_format(
        out,
        "</main>\n"
        "<footer>All numbers were computed in this run. Error is the standard error of the mean. A "
        "result matches if it is within the precision of the source plus %d standard "
        "errors.</footer>\n"
        "</body>\n"
        "</html>\n",
        COMPARE_ERRORS);
    arena_done(&arena);
}
