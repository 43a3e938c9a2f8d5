// SPDX-License-Identifier: Apache-2.0
#include "sim/common/output/comparison.h"

enum {
    SURE_ERRORS = 3,
    NAMED_CONDITIONS_MAX = 3, // a sentence counts more of them instead of naming them
    NAME_COLUMNS_MIN = 30
};

// ---- names --------------------------------------------------------------------------------------

static const char *joined(struct arena *arena, const char *left, const char *gap, const char *right)
{
    return arena_text(arena, "%s%s%s", left, *left && *right ? gap : "", right);
}

static const char *scheme_name(const struct view *view, const struct view_case *one)
{
    static const char *const plain[][2] = {
        {"static", "static sharding"},        {"static-balanced", "balanced sharding"},
        {"ring", "consistent hashing"},       {"static-boost", "boosted sharding"},
        {"modulo", "hash modulo nodes"},      {"bounded", "bounded-load hashing"},
        {"split", "hash range splitting"},    {"key-ranges", "fixed-range sharding"},
        {"key-split", "key range splitting"}, {"custom", "your table"}};
    const char *name = view_label(view, one, LABEL_SCHEME), *own = "";

    for (size_t i = 0; i < sizeof plain / sizeof *plain; i++)
        name = strcmp(name, plain[i][0]) == 0 ? plain[i][1] : name;
    for (enum label label = VIEW_FIRST; label <= VIEW_LAST; label++) {
        if (view_is_own(label) && !view_constant(view, label))
            own = joined(view->arena, own, ", ", view_pair(view, one, label));
    }
    return *own ? arena_text(view->arena, "%s (%s)", name, own) : name;
}

// Whether a row must also name two other conditions, which a long name would push out of the table.
static bool is_crowded(const struct view *view)
{
    unsigned others = 0;

    for (enum label label = VIEW_FIRST + 1; label <= VIEW_LAST; label++)
        others += view->varies[label] && label != LABEL_WORKLOAD && label != LABEL_THETA &&
                  !view_is_own(label);
    return others >= 2;
}

static const char *load_name(const struct view *view, const struct view_case *one)
{
    const char *workload = view_label(view, one, LABEL_WORKLOAD);
    const char *theta = view_label(view, one, LABEL_THETA);
    bool is_zipf = strcmp(workload, "zipf") == 0;

    if (is_zipf && strcmp(theta, "0") == 0)
        return "uniform load";
    if (strcmp(workload, "trace") == 0)
        return "the traced load";
    if (is_zipf && is_crowded(view))
        return arena_text(view->arena, "Zipfian %s", theta);
    return arena_text(view->arena, "%s load%s%s%s", is_zipf ? "Zipfian" : workload,
                      *theta ? " (theta " : "", theta, *theta ? ")" : "");
}

static const char *conditions_of(const struct view *view, const struct view_case *one,
                                 bool hides_quorum)
{
    const char *text = "";

    for (enum label label = VIEW_FIRST + 1; label <= VIEW_LAST; label++) {
        bool is_quorum = label == LABEL_REPLICAS || label == LABEL_R || label == LABEL_W;

        if (label == LABEL_WORKLOAD && (view->varies[label] || view->varies[LABEL_THETA]))
            text = joined(view->arena, text, ", ", load_name(view, one));
        else if (view->varies[label] && label != LABEL_THETA && !view_is_own(label) &&
                 !(is_quorum && hides_quorum))
            text = joined(view->arena, text, ", ", view_pair(view, one, label));
    }
    return text;
}

static size_t name_index(const char *const *names, size_t count, const char *name)
{
    size_t at = 0;

    while (at < count && strcmp(names[at], name) != 0)
        at += 1;
    return at;
}

static struct comparison comparison_new(const struct view *view, size_t room)
{
    return (struct comparison){.view = view,
                               .entrants = arena_new(view->arena, room * sizeof(struct entrant)),
                               .schemes = arena_new(view->arena, room * sizeof(char *)),
                               .conditions = arena_new(view->arena, room * sizeof(char *))};
}

static void entrant_add(struct comparison *to, struct entrant entrant)
{
    to->entrants[to->count++] = entrant;
    if (name_index(to->schemes, to->scheme_count, entrant.scheme) == to->scheme_count)
        to->schemes[to->scheme_count++] = entrant.scheme;
    if (name_index(to->conditions, to->condition_count, entrant.conditions) == to->condition_count)
        to->conditions[to->condition_count++] = entrant.conditions;
}

struct comparison comparison_of(const struct view *view, bool hides_quorum)
{
    struct comparison comparison = comparison_new(view, view->count);

    for (const struct view_case *one = view->cases; one < view->cases + view->count; one++)
        entrant_add(&comparison,
                    (struct entrant){.one = one,
                                     .scheme = scheme_name(view, one),
                                     .conditions = conditions_of(view, one, hides_quorum)});
    return comparison;
}

struct comparison comparison_by(const struct view *view, const struct spot *spot, enum label label,
                                const char *(*name)(struct arena *arena, const char *value))
{
    const char **values;
    size_t count = view_values(view, spot, label, &values);
    struct comparison cases = comparison_of(view, false);
    struct comparison comparison = comparison_new(view, cases.count * count);

    comparison.is_curve = label == LABEL_AT && cases.condition_count == 1;
    for (size_t i = 0; i < cases.count * count; i++) {
        struct entrant entrant = cases.entrants[i / count];
        const char *value = values[i % count];

        *(label == LABEL_EVENT ? &entrant.event : &entrant.at) = value;
        entrant.conditions =
            joined(view->arena, entrant.conditions, ", ", name(view->arena, value));
        if (entrant_row(&entrant, &(struct measure){.spot = *spot}))
            entrant_add(&comparison, entrant);
    }
    return comparison;
}

const struct row *entrant_row(const struct entrant *entrant, const struct measure *measure)
{
    struct spot spot = measure->spot;

    spot.event = spot.event ? spot.event : entrant->event;
    spot.at = spot.at ? spot.at : entrant->at;
    return view_find(entrant->one, &spot);
}

double entrant_mean(const struct entrant *entrant, const struct measure *measure)
{
    const struct row *row = entrant_row(entrant, measure);

    return row ? row->value.mean : __builtin_nan("");
}

static const char *shown(const struct comparison *comparison, const struct entrant *entrant,
                         const struct measure *measure)
{
    struct arena *arena = comparison->view->arena;

    return arena_text(arena, "%s%s",
                      entrant_row(entrant, measure)->is_overloaded ? OVERLOAD_MARK : "",
                      answer_number(arena, entrant_mean(entrant, measure), measure->style));
}

// ---- the table ----------------------------------------------------------------------------------

static struct sheet_cell cell_of(struct arena *arena, const struct entrant *entrant,
                                 const struct measure *measure)
{
    return answer_cell(arena, entrant_row(entrant, measure), entrant_mean(entrant, measure),
                       measure->style);
}

static void name_column(struct sheet *sheet, enum sheet_kind kind)
{
    sheet_column(sheet, &(struct sheet_column){"", "", kind, 0, NAME_COLUMNS_MIN});
}

// One of the two kinds of names.
struct names {
    const char **list;
    size_t count;
    bool are_schemes;
};

static size_t names_find(const struct names *names, const struct entrant *entrant)
{
    return name_index(names->list, names->count,
                      names->are_schemes ? entrant->scheme : entrant->conditions);
}

static bool cross_fits(const struct names *down, const struct names *across, unsigned measures,
                       unsigned columns)
{
    enum { CELL_COLUMNS = 15 };
    size_t width = 0;

    for (size_t i = 0; i < down->count; i++)
        width = strlen(down->list[i]) > width ? strlen(down->list[i]) : width;
    for (size_t i = 0; i < across->count; i++) {
        size_t title = strlen(across->list[i]) + 2 * measures;

        width += title > measures * CELL_COLUMNS ? title : measures * CELL_COLUMNS;
    }
    return down->count > 1 && across->count > 1 && width <= columns;
}

static void cross_add(const struct comparison *comparison, const struct names sides[2],
                      const struct measure *measures, unsigned count, struct sheet *sheet)
{
    name_column(sheet, SHEET_TEXTS);
    for (size_t i = 0; i < sides[1].count * count; i++) {
        const struct measure *measure = &measures[i % count];
        const char *name = sides[1].list[i / count];
        int width = (int)(strlen(name) + count - 1) / (int)count - 1; // so that the name fits above
        const char *title = arena_text(sheet->arena, "%*s", width, measure->title);

        sheet_column(sheet, &(struct sheet_column){count > 1 ? name : "", count > 1 ? title : name,
                                                   SHEET_NUMBERS, 1 + measure->rank, 0});
    }
    for (size_t i = 0; i < sides[0].count; i++)
        sheet_line(sheet)->text = sides[0].list[i];
    for (size_t i = 0; i < comparison->count * count; i++) {
        const struct entrant *entrant = &comparison->entrants[i / count];
        struct sheet_cell *cells = sheet->lines[names_find(&sides[0], entrant)].cells;

        cells[1 + names_find(&sides[1], entrant) * count + i % count] =
            cell_of(sheet->arena, entrant, &measures[i % count]);
    }
}

// Turns the column of conditions into headings, which makes the table narrower.
static void conditions_lift(struct sheet *sheet)
{
    struct sheet wide = *sheet;

    sheet->line_count = sheet->line_room = 0;
    for (size_t i = 0; i < wide.line_count; i++) {
        const struct sheet_cell *cells = wide.lines[i].cells;

        if (i == 0 || strcmp(cells->text, wide.lines[i - 1].cells->text) != 0)
            sheet_heading(sheet, cells->text);
        memcpy(sheet_line(sheet) + 1, cells + 1, (sheet->column_count - 1) * sizeof *cells);
    }
}

void comparison_list(const struct comparison *comparison, const struct measure *measures,
                     unsigned count, struct sheet *sheet)
{
    name_column(sheet, SHEET_WORDS);
    name_column(sheet, SHEET_TEXTS);
    for (unsigned i = 0; i < count; i++)
        sheet_column(sheet, &(struct sheet_column){measures[i].group, measures[i].title,
                                                   SHEET_NUMBERS, measures[i].rank, 0});
    for (size_t i = 0; i < comparison->condition_count * comparison->count; i++) {
        const struct entrant *entrant = &comparison->entrants[i % comparison->count];
        struct sheet_cell *cells;

        if (strcmp(entrant->conditions, comparison->conditions[i / comparison->count]) != 0)
            continue;
        cells = sheet_line(sheet);
        cells[0].text = entrant->conditions;
        cells[1].text =
            comparison->scheme_count > 1 || comparison->count == 1 ? entrant->scheme : "";
        for (unsigned k = 0; k < count; k++)
            cells[2 + k] = cell_of(sheet->arena, entrant, &measures[k]);
    }
    if (comparison->scheme_count > 1 && comparison->condition_count > 1 &&
        !answer_fits(sheet, comparison->view->columns))
        conditions_lift(sheet);
}

void comparison_table(const struct comparison *comparison, const struct measure *measures,
                      unsigned count, struct sheet *sheet)
{
    const struct names schemes = {comparison->schemes, comparison->scheme_count, true};
    const struct names conditions = {comparison->conditions, comparison->condition_count, false};

    if (cross_fits(&conditions, &schemes, count, comparison->view->columns))
        cross_add(comparison, (struct names[]){conditions, schemes}, measures, count, sheet);
    else if (count == 1 && cross_fits(&schemes, &conditions, count, comparison->view->columns))
        cross_add(comparison, (struct names[]){schemes, conditions}, measures, count, sheet);
    else
        comparison_list(comparison, measures, count, sheet);
}

// ---- the verdict --------------------------------------------------------------------------------

struct ranking {
    const struct entrant *low, *high;
    const struct entrant *tied; // with `low`; NULL if there is none
    size_t count, leaders;      // entrants with a value, and those that `low` does not beat
    bool is_overloaded;         // one of the leaders is, so its mean proves nothing
};

static bool beats(const struct comparison *comparison, const struct measure *measure,
                  const struct entrant *low, const struct entrant *other)
{
    const struct summary *a = &entrant_row(low, measure)->value;
    const struct summary *b = &entrant_row(other, measure)->value;
    double apart = b->mean - a->mean, errors = a->error * a->error + b->error * b->error;

    return !(apart * apart <= SURE_ERRORS * SURE_ERRORS * errors) &&
           strcmp(shown(comparison, low, measure), shown(comparison, other, measure)) != 0;
}

static bool competes(const struct entrant *entrant, const struct measure *measure,
                     const char *conditions)
{
    return (!conditions || strcmp(entrant->conditions, conditions) == 0) &&
           entrant_mean(entrant, measure) == entrant_mean(entrant, measure);
}

// Among the entrants under these conditions, or among all if they are NULL.
static struct ranking ranking_of(const struct comparison *comparison, const struct measure *measure,
                                 const char *conditions)
{
    const struct entrant *end = comparison->entrants + comparison->count;
    struct ranking ranking = {0};

    for (const struct entrant *entrant = comparison->entrants; entrant < end; entrant++) {
        if (!competes(entrant, measure, conditions))
            continue;
        if (ranking.count++ == 0)
            ranking.low = ranking.high = entrant;
        if (entrant_mean(entrant, measure) < entrant_mean(ranking.low, measure))
            ranking.low = entrant;
        if (entrant_mean(entrant, measure) > entrant_mean(ranking.high, measure))
            ranking.high = entrant;
    }
    for (const struct entrant *entrant = comparison->entrants; entrant < end; entrant++) {
        if (!competes(entrant, measure, conditions) ||
            beats(comparison, measure, ranking.low, entrant))
            continue;
        ranking.leaders += 1;
        ranking.is_overloaded |= entrant_row(entrant, measure)->is_overloaded;
        ranking.tied = entrant == ranking.low ? ranking.tied : entrant;
    }
    return ranking;
}

static const char *clause_of(struct arena *arena, const struct ranking *ranking,
                             const struct verdict_words *words)
{
    if (ranking->count < 2)
        return "there is nothing to compare";
    if (ranking->is_overloaded)
        return "overload prevents a comparison of the means";
    if (ranking->leaders == ranking->count)
        return arena_text(arena, "the difference in %s is not significant", words->quantity);
    if (ranking->leaders > 2)
        return "several schemes tie for the best result";
    if (ranking->tied) {
        bool is_first = ranking->low < ranking->tied;

        return arena_text(arena, "%s and %s tie for the best result",
                          (is_first ? ranking->low : ranking->tied)->scheme,
                          (is_first ? ranking->tied : ranking->low)->scheme);
    }
    if (ranking->count == 2)
        return arena_text(arena, "%s %s %s", ranking->low->scheme, words->better,
                          ranking->high->scheme);
    return arena_text(arena, "%s %s", ranking->low->scheme, words->best);
}

static const char *range_of(const struct comparison *comparison, const struct measure *measure,
                            const struct verdict_words *words)
{
    struct arena *arena = comparison->view->arena;
    struct ranking ranking = ranking_of(comparison, measure, NULL);
    const char *start, *low, *high;

    if (ranking.count == 0)
        return "";
    start = arena_text(arena, "with %s, %s", ranking.low->scheme, words->quantity);
    low = shown(comparison, ranking.low, measure);
    high = shown(comparison, ranking.high, measure);
    if (strcmp(low, high) == 0)
        return arena_text(arena, "%s is %s%s", start, low, words->unit);
    return arena_text(arena, "%s ranges from %s%s for %s to %s%s for %s", start, low, words->unit,
                      ranking.low->conditions, high, words->unit, ranking.high->conditions);
}

// Where the clause of the condition `first` holds. Conditions are named
// if they are few or form a range, and are counted otherwise.
static const char *where_of(const struct comparison *comparison, const char **clauses, size_t first)
{
    struct arena *arena = comparison->view->arena;
    size_t count = comparison->condition_count, same = 0, last = first;
    const char *names = "";

    for (size_t i = first; i < count; i++) {
        if (strcmp(clauses[i], clauses[first]) != 0)
            continue;
        same += 1;
        last = i;
        if (count <= NAMED_CONDITIONS_MAX || same == 1)
            names = joined(arena, names, " and for ", comparison->conditions[i]);
    }
    if (same == count)
        return count == 1 ? "" : "in every case";
    if (count <= NAMED_CONDITIONS_MAX || (comparison->is_curve && same == 1))
        return arena_text(arena, "for %s", names);
    if (comparison->is_curve && last - first + 1 == same)
        return arena_text(arena, "from %s to %s", names, comparison->conditions[last]);
    return arena_text(arena, "in %zu of the %zu cases", same, count);
}

static const char *clauses_join(const struct comparison *comparison, const char **clauses)
{
    struct arena *arena = comparison->view->arena;
    const char *text = "";

    for (size_t i = 0; i < comparison->condition_count; i++) {
        if (name_index(clauses, i, clauses[i]) == i)
            text = joined(arena, text, "; ",
                          joined(arena, where_of(comparison, clauses, i), ", ", clauses[i]));
    }
    return text;
}

const char *comparison_verdict(const struct comparison *comparison, const struct measure *measure,
                               const struct verdict_words *words)
{
    struct arena *arena = comparison->view->arena;
    const char **clauses = arena_new(arena, comparison->condition_count * sizeof *clauses);

    if (comparison->scheme_count < 2)
        return range_of(comparison, measure, words);
    for (size_t i = 0; i < comparison->condition_count; i++) {
        struct ranking ranking = ranking_of(comparison, measure, comparison->conditions[i]);

        clauses[i] = clause_of(arena, &ranking, words);
    }
    return joined(arena, clauses_join(comparison, clauses), " ",
                  comparison->view->repetitions > 1 ? ""
                                                    : "(one repetition cannot rule out chance)");
}
