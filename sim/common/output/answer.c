// SPDX-License-Identifier: Apache-2.0
// Writes an answer as text, HTML and CSV. answers.c makes the answer of each question.
#include "sim/common/output/answer.h"

#include "base/csv.h"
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

const char *answer_marked(struct arena *arena, const struct row *row, const char *text)
{
    return arena_text(arena, "%s%s%s", strcmp(row->note, NOTE_FEW_SAMPLES) == 0 ? ANSWER_ROUGH : "",
                      row->is_overloaded ? OVERLOAD_MARK : "", text);
}

// With as many decimals as the value that is shown.
static const char *error_text(struct arena *arena, double error, const char *shown,
                              enum answer_style style)
{
    const char *point = strchr(shown, '.');
    unsigned decimals = point ? (unsigned)strspn(point + 1, "0123456789") : 0;

    if (style == ANSWER_BYTES || style == ANSWER_NS || strchr(shown, 'e'))
        return answer_number(arena, error, style);
    return style == ANSWER_PERCENT ? fixed(arena, 100 * error, decimals, "%")
                                   : fixed(arena, error, decimals, "");
}

struct sheet_cell answer_cell(struct arena *arena, const struct row *row, double value,
                              enum answer_style style)
{
    const double rounding = 1e-12; // of the mean of equal values
    struct sheet_cell cell = {.text = ""};

    if (!row)
        return cell;
    cell.text = answer_marked(arena, row, answer_number(arena, value, style));
    if (row->value.error > rounding * row->value.mean)
        cell.range = arena_text(arena, ANSWER_ERROR "%s",
                                error_text(arena, row->value.error, cell.text, style));
    return cell;
}

// ---- notes --------------------------------------------------------------------------------------

static bool is_rough(const struct sheet_cell *cell)
{
    return cell->text && *cell->text == *ANSWER_ROUGH;
}

// What the cells of a column hold. The widths are in columns of a terminal.
struct contents {
    unsigned text_width, error_width;
    bool has_rough, has_overload;
};

static unsigned widest(unsigned width, const char *text)
{
    unsigned own = text ? sheet_width(slice_of_text(text)) : 0;

    return own > width ? own : width;
}

static struct contents contents_of(const struct sheet *sheet, unsigned column)
{
    struct contents contents = {0};

    for (size_t i = 0; i < sheet->line_count; i++) {
        const struct sheet_cell *cells = sheet->lines[i].cells;

        if (!cells)
            continue;
        contents.text_width = widest(contents.text_width, cells[column].text);
        contents.error_width = widest(contents.error_width, cells[column].range);
        contents.has_rough |= is_rough(&cells[column]);
        contents.has_overload |= cells[column].text && strstr(cells[column].text, OVERLOAD_MARK);
    }
    return contents;
}

void answer_note(struct answer *answer, const char *text)
{
    while (text && *text) {
        size_t size = strcspn(text, "\n");

        if (!memmem(answer->notes, strlen(answer->notes), text, size))
            answer->notes = arena_text(answer->sheet.arena, "%s%s%.*s", answer->notes,
                                       *answer->notes ? " " : "", (int)size, text);
        text += size + (text[size] != 0);
    }
}

void answer_explain_marks(struct answer *answer)
{
    for (unsigned i = 0; i < answer->sheet.column_count; i++) {
        struct contents contents = contents_of(&answer->sheet, i);

        if (contents.error_width)
            answer_note(answer,
                        "The figure after " ANSWER_ERROR "is the standard error of the mean.");
        if (contents.has_rough)
            answer_note(answer, "A " ANSWER_ROUGH
                                " marks a percentile from too few samples; a p99 needs 1,000.");
        if (contents.has_overload && answer->sheet.columns[i].kind == SHEET_NUMBERS)
            answer_note(answer, "A " OVERLOAD_MARK
                                " marks a mean that includes a repetition with an overloaded node. "
                                "Its queue keeps growing, so the figure depends on the length of "
                                "the run. --format csv has the median.");
    }
}

// ---- text ---------------------------------------------------------------------------------------

// Of a column whose errors are part of its texts.
static unsigned joined_width(const struct sheet *sheet, unsigned column)
{
    struct contents contents = contents_of(sheet, column);
    unsigned width = contents.text_width + contents.error_width + (contents.error_width > 0);

    return width ? widest(width, sheet->columns[column].title) : 0;
}

bool answer_fits(const struct sheet *sheet, unsigned columns)
{
    unsigned width = 0;

    for (unsigned i = 0; i < sheet->column_count; i++)
        width += joined_width(sheet, i) ? joined_width(sheet, i) + 2 : 0;
    return width <= columns + 2;
}

// Puts the errors under the title, as part of the text. If the table is too wide, errors that take
// extra room remain ranges, which a sheet drops before it drops a column.
static void errors_join(struct sheet *sheet, unsigned column, bool has_room)
{
    struct contents contents = contents_of(sheet, column);

    if (!contents.error_width ||
        (!has_room && joined_width(sheet, column) > widest(0, sheet->columns[column].title)))
        return;
    for (size_t i = 0; i < sheet->line_count; i++) {
        struct sheet_cell *cell = sheet->lines[i].cells ? &sheet->lines[i].cells[column] : NULL;

        if (cell && cell->text && *cell->text)
            *cell = (struct sheet_cell){
                .text =
                    arena_text(sheet->arena, "%s %s%*s", cell->text, cell->range ? cell->range : "",
                               (int)(contents.error_width - widest(0, cell->range)), "")};
    }
}

static void headings_wrap(struct sheet *sheet, unsigned columns)
{
    for (size_t i = 0; i < sheet->line_count; i++) {
        struct buffer text = {0};

        if (widest(0, sheet->lines[i].heading) <= columns)
            continue;
        sheet_paragraph(&text, sheet->lines[i].heading, columns, 0);
        sheet->lines[i].heading =
            arena_text(sheet->arena, "%.*s", (int)text.size - 1, (const char *)text.data);
        buffer_done(&text);
    }
}

static void table_write(struct sheet *sheet, const struct sheet_look *look, struct buffer *out)
{
    bool has_room = answer_fits(sheet, look->columns);
    size_t start = out->size, kept = start;

    for (unsigned i = 0; i < sheet->column_count; i++)
        errors_join(sheet, i, has_room);
    headings_wrap(sheet, look->columns);
    sheet_write(sheet, look, out);
    for (size_t i = start; i < out->size; i++) { // drops the padding at the end of each line
        while (out->data[i] == '\n' && kept > start && out->data[kept - 1] == ' ')
            kept -= 1;
        out->data[kept++] = out->data[i];
    }
    out->size = kept;
}

// The leading columns that name the lines, and the figures from `from` up to `to`.
static struct sheet part_of(const struct sheet *sheet, unsigned names, unsigned from, unsigned to)
{
    struct sheet part = {.arena = sheet->arena};

    for (unsigned i = 0; i < names + to - from; i++)
        sheet_column(&part, &sheet->columns[i < names ? i : from + i - names]);
    for (const struct sheet_line *line = sheet->lines; line < sheet->lines + sheet->line_count;
         line++) {
        struct sheet_cell *cells = line->cells ? sheet_line(&part) : NULL;

        if (!cells)
            sheet_heading(&part, line->heading);
        for (unsigned i = 0; cells && i < part.column_count; i++)
            cells[i] = line->cells[i < names ? i : from + i - names];
    }
    return part;
}

// On a narrow terminal, the columns that do not fit follow in a table of their own. A group of
// columns stays together.
static void parts_write(const struct sheet *sheet, const struct sheet_look *look,
                        struct buffer *out)
{
    const struct sheet_column *columns = sheet->columns;
    unsigned names = 0;

    while (names < sheet->column_count && // N, R and W are numbers that name a line
           (columns[names].kind != SHEET_NUMBERS || strlen(columns[names].title) == 1))
        names += 1;
    for (unsigned from = names, to = names; from < sheet->column_count; from = to) {
        struct sheet part;

        for (unsigned end = from + 1; end <= sheet->column_count; end++) {
            if (end < sheet->column_count && *columns[end].group &&
                strcmp(columns[end].group, columns[end - 1].group) == 0)
                continue;
            part = part_of(sheet, names, from, end);
            to = to == from || answer_fits(&part, look->columns) ? end : to;
        }
        buffer_add_format(out, "%s", from > names ? "\n" : "");
        part = part_of(sheet, names, from, to);
        table_write(&part, look, out);
    }
}

void answer_write(struct answer *answer, const struct table_setup *setup, struct buffer *out)
{
    const struct sheet_look look = {.columns = setup->columns,
                                    .colour = setup->color,
                                    .title = "\x1b[1m",
                                    .rest = "--format csv"};
    const char *const paragraphs[] = {answer->sentence, answer->notes, answer->setup};

    sheet_paragraph(out, arena_text(answer->sheet.arena, "%s:", answer->heading), setup->columns,
                    0);
    if (setup->columns < TABLE_COLUMNS)
        parts_write(&answer->sheet, &look, out);
    else
        table_write(&answer->sheet, &look, out);
    for (size_t i = 0; i < sizeof paragraphs / sizeof *paragraphs; i++) {
        if (!*paragraphs[i])
            continue;
        buffer_add_u8(out, '\n');
        sheet_paragraph(out, paragraphs[i], setup->columns, 0);
    }
}

// ---- HTML ---------------------------------------------------------------------------------------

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

        if (cells && cells[used[i]].range)
            text = arena_text(sheet->arena, "%s %s", text, cells[used[i]].range);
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
        if (contents_of(sheet, i).text_width)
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

// ---- CSV ----------------------------------------------------------------------------------------

// A spreadsheet must not take a name for a formula.
static void csv_name(struct arena *arena, const char *text, struct buffer *out)
{
    csv_add_field(out, slice_of_text(strspn(text, "=+-@") ? arena_text(arena, "'%s", text) : text));
    buffer_add_u8(out, ',');
}

// Without marks and separators of thousands. A dash becomes an empty field.
static void csv_figure(const char *text, struct buffer *out)
{
    if (!text || strcmp(text, "-") == 0)
        text = "";
    for (text += strspn(text, ANSWER_ERROR ANSWER_ROUGH OVERLOAD_MARK); *text; text++)
        buffer_add(out, text, *text != ',');
    buffer_add_u8(out, ',');
}

static void csv_titles(struct arena *arena, const struct sheet_column *column,
                       const struct contents *contents, struct buffer *out)
{
    const char *title = arena_text(arena, "%s%s%s", column->group, *column->group ? ": " : "",
                                   column->title + strspn(column->title, " "));

    csv_name(arena, *title ? title : column->kind == SHEET_WORDS ? "conditions" : "case", out);
    if (contents->error_width)
        csv_name(arena, arena_text(arena, "%s (standard error)", title), out);
    if (contents->has_rough)
        csv_name(arena, arena_text(arena, "%s (" NOTE_FEW_SAMPLES ")", title), out);
}

// `cells` is NULL for the titles. A table in blocks has their headings as its first column.
static void csv_line(const struct sheet *sheet, const struct contents *contents,
                     const char *heading, const struct sheet_cell *cells, struct buffer *out)
{
    if (heading)
        csv_name(sheet->arena, heading, out);
    for (unsigned i = 0; i < sheet->column_count; i++) {
        if (contents[i].text_width && !cells)
            csv_titles(sheet->arena, &sheet->columns[i], &contents[i], out);
        if (!contents[i].text_width || !cells)
            continue;
        if (sheet->columns[i].kind == SHEET_NUMBERS)
            csv_figure(cells[i].text, out);
        else
            csv_name(sheet->arena, cells[i].text, out);
        if (contents[i].error_width)
            csv_figure(cells[i].range, out);
        if (contents[i].has_rough)
            csv_name(sheet->arena, is_rough(&cells[i]) ? "yes" : "no", out);
    }
    out->data[out->size - 1] = '\n'; // replaces the last comma
}

void answer_write_csv(const struct answer *answer, struct buffer *out)
{
    const struct sheet *sheet = &answer->sheet;
    struct contents contents[SHEET_COLUMNS_MAX];
    const char *heading = NULL;

    if (sheet->line_count == 0)
        return;
    for (unsigned i = 0; i < sheet->column_count; i++)
        contents[i] = contents_of(sheet, i);
    csv_line(sheet, contents, sheet->lines->cells ? NULL : "conditions", NULL, out);
    for (size_t i = 0; i < sheet->line_count; i++) {
        if (sheet->lines[i].cells)
            csv_line(sheet, contents, heading, sheet->lines[i].cells, out);
        else
            heading = sheet->lines[i].heading;
    }
}
