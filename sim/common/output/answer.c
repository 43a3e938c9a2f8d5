// SPDX-License-Identifier: Apache-2.0
// Writes an answer as text and as HTML. answers.c makes the answer of each question.
#include "sim/common/output/answer.h"

#include "sim/common/output/digits.h"
#include "sim/common/output/page.h"
#include "sim/common/output/show.h"

static const char *fixed(struct arena *arena, double value, unsigned decimals, const char *unit)
{
    struct buffer digits = {0};
    const char *text;

    digits_write_fixed(&digits, value, decimals);
    text = arena_text(arena, "%.*s%s", (int)digits.size, (const char *)digits.data, unit);
    buffer_done(&digits);
    return text;
}

static const char *percent(struct arena *arena, double share)
{
    if (share == 0 || share >= 1)
        return fixed(arena, 100 * share, 0, "%");
    if (share < 0.0001 || share > 0.999)
        return share < 0.0001 ? "<0.01%" : ">99.9%";
    return fixed(arena, 100 * share, share < 0.01 ? 2 : 1, "%");
}

const char *answer_number(struct arena *arena, double value, enum answer_style style)
{
    if (value - value != 0)
        return show_number(arena, value);
    if (style == ANSWER_RATIO)
        return fixed(arena, value, 2, "");
    if (style == ANSWER_PERCENT)
        return percent(arena, value);
    if (style != ANSWER_NUMBER)
        return show_value(arena, value, style == ANSWER_BYTES ? "bytes" : "ns");
    if (value < 0.01)
        return show_digits(arena, value, 2);
    return show_grouped(arena, fixed(arena, value,
                                     value < 1    ? 3
                                     : value < 10 ? 2
                                                  : value < 100,
                                     ""));
}

void answer_write(const struct answer *answer, const struct table_setup *setup, struct buffer *out)
{
    const struct sheet_look look = {.columns = setup->columns,
                                    .colour = setup->color,
                                    .title = "\x1b[1m",
                                    .rest = "--format csv"};
    const char *const paragraphs[] = {answer->sentence, answer->notes, answer->setup};

    sheet_paragraph(out, arena_text(answer->sheet.arena, "%s:", answer->heading), setup->columns,
                    0);
    sheet_write(&answer->sheet, &look, out);
    for (size_t i = 0; i < sizeof paragraphs / sizeof *paragraphs; i++) {
        if (!*paragraphs[i])
            continue;
        buffer_add_u8(out, '\n');
        sheet_paragraph(out, paragraphs[i], setup->columns, 0);
    }
}

// ---- HTML ---------------------------------------------------------------------------------------

static bool is_used(const struct sheet *sheet, unsigned column)
{
    for (size_t i = 0; i < sheet->line_count; i++) {
        const struct sheet_cell *cells = sheet->lines[i].cells;

        if (cells && cells[column].text && *cells[column].text)
            return true;
    }
    return false;
}

static void groups_write(const struct sheet *sheet, const unsigned *used, unsigned count,
                         struct buffer *out)
{
    for (unsigned first = 0, next; first < count; first = next) {
        const char *group = sheet->columns[used[first]].group;

        for (next = first + 1; next < count; next++) {
            if (strcmp(sheet->columns[used[next]].group, group) != 0)
                break;
        }
        if (*group || first > 0 || next < count) {
            buffer_add_format(out, "%s<th colspan=\"%u\"", first ? "" : "<tr>", next - first);
            page_element(out, *group ? " class=\"group\">" : ">", group,
                         next < count ? "</th>" : "</th></tr>");
        }
    }
}

// `cells` is NULL for the titles.
static void line_write(const struct sheet *sheet, const struct sheet_cell *cells,
                       const unsigned *used, unsigned count, struct buffer *out)
{
    buffer_add_format(out, "<tr>");
    for (unsigned i = 0; i < count; i++) {
        const struct sheet_column *column = &sheet->columns[used[i]];
        const char *text = cells ? cells[used[i]].text : column->title;

        buffer_add_format(out, "%s%s", cells ? "<td" : "<th scope=\"col\"",
                          column->kind == SHEET_NUMBERS ? "" : " class=\"name\"");
        page_element(out, ">", text ? text : "", cells ? "</td>" : "</th>");
    }
    buffer_add_format(out, "</tr>\n");
}

void answer_write_html(const struct answer *answer, struct buffer *out)
{
    const struct sheet *sheet = &answer->sheet;
    unsigned used[SHEET_COLUMNS_MAX], count = 0;

    for (unsigned i = 0; i < sheet->column_count; i++) {
        if (is_used(sheet, i))
            used[count++] = i;
    }
    if (*answer->sentence)
        page_element(out, "<p class=\"words\">", answer->sentence, "</p>");
    if (count == 0)
        return;
    page_element(out, "<div class=\"answer\">\n<h3>", answer->heading, "</h3>");
    buffer_add_format(out, "<div tabindex=\"0\" role=\"group\" aria-label=\"Answer\">"
                           "<table>\n<thead>");
    groups_write(sheet, used, count, out);
    line_write(sheet, NULL, used, count, out);
    buffer_add_format(out, "</thead>\n<tbody>\n");
    for (size_t i = 0; i < sheet->line_count; i++) {
        if (sheet->lines[i].cells) {
            line_write(sheet, sheet->lines[i].cells, used, count, out);
            continue;
        }
        buffer_add_format(out, "<tr class=\"panel\"><th colspan=\"%u\"", count);
        page_element(out, ">", sheet->lines[i].heading, "</th></tr>");
    }
    buffer_add_format(out, "</tbody>\n</table></div>\n");
    if (*answer->notes)
        page_element(out, "<p>", answer->notes, "</p>");
    buffer_add_format(out, "</div>\n");
}
