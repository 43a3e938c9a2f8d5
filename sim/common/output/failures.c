// SPDX-License-Identifier: Apache-2.0
#include "sim/common/output/failures.h"

#include "sim/common/output/comparison.h"

enum { FIRST, DETECTION, DEATHS, HEALTHY_DEATHS, DATAGRAMS, METRICS };
enum { NAME_COLUMNS = 2 }; // of comparison_list

static struct measure measure_of(const char *subject, unsigned metric)
{
    static const char *const names[METRICS][2] = {{"first, s", "first-detection"},
                                                  {"detection, s", "detection"},
                                                  {"false deaths", "false-deaths"},
                                                  {"of others", "healthy-deaths"},
                                                  {"datagrams/s", "datagrams"}};

    return (struct measure){"",
                            names[metric][0],
                            {.subject = subject, .metric = names[metric][1]},
                            ANSWER_NUMBER,
                            metric == DETECTION || metric == DEATHS ? 0 : 1};
}

static const char *loss_name(struct arena *arena, const char *at)
{
    double loss = 0;

    (void)view_read(at, &loss);
    return arena_text(arena, "%s%% loss", number_text(arena, 100 * loss, 6));
}

static struct comparison losses_of(const struct view *view)
{
    return comparison_by(view, &(struct spot){.metric = "detection"}, LABEL_AT, loss_name);
}

// Says why a rate is missing, and gives a rate of 0 its upper bound by the rule of three.
static void rates_explain(const struct entrant *entrant, const struct measure *measures,
                          struct sheet_cell *cells, struct answer *answer)
{
    const char *subject = measures->spot.subject;
    const struct row *hours = entrant_row(
        entrant, &(struct measure){.spot = {.subject = subject, .metric = "node-hours"}});
    struct arena *arena = answer->sheet.arena;

    for (unsigned i = DEATHS; i < METRICS; i++) {
        const struct row *row = entrant_row(entrant, &measures[i]);

        if (row && !(row->value.mean >= 0)) {
            cells[i].text = "fell apart";
            answer_note(answer,
                        "A pool fell apart if it did not form, or if a member had forgotten "
                        "another at the end of any repetition. Its rates would depend on "
                        "--seconds.");
        } else if (row && row->value.mean == 0 && i != DATAGRAMS) {
            cells[i].text = arena_text(
                arena, "<%s", number_text(arena, 3 / (hours->value.mean * hours->repetitions), 2));
            answer_note(answer, "After a <, no death was seen, and the figure bounds the rate with "
                                "95% confidence.");
        }
    }
}

static void table_make(const struct view *view, const char *subject, struct answer *answer)
{
    struct comparison comparison = losses_of(view);
    struct measure measures[METRICS];

    for (unsigned i = 0; i < METRICS; i++)
        measures[i] = measure_of(subject, i);
    comparison_list(&comparison, measures, METRICS, &answer->sheet);
    answer->sheet.columns[0].least = 0; // a cut name could hide the timing that was varied
    for (size_t i = 0; i < comparison.count; i++) {
        rates_explain(&comparison.entrants[i], measures,
                      answer->sheet.lines[i].cells + NAME_COLUMNS, answer);
        if (!(entrant_mean(&comparison.entrants[i], &measures[FIRST]) >= 0) ||
            !(entrant_mean(&comparison.entrants[i], &measures[DETECTION]) >= 0))
            answer_note(answer, "A dash means that a pool had declared the member dead before its "
                                "crash, or did not within 20 minutes.");
    }
}

void failures_answer(const struct view *view, struct answer *answer)
{
    answer->heading = "Time until the first member and every member have detected a crash, false "
                      "deaths per node and hour, and traffic per node";
    answer->notes = "A node probes over UDP and TCP. The simulated TCP loses nothing, which is the "
                    "best case.";
    if (view_has(view, &(struct spot){.metric = "healthy-deaths"}))
        answer_note(answer, "The column \"of others\" counts only the false deaths of members that "
                            "never pause.");
    table_make(view, "udp+tcp", answer);
}

void failures_without_tcp(const struct view *view, struct answer *answer)
{
    answer->heading = "The same with UDP only, as when a firewall blocks TCP";
    table_make(view, "udp", answer);
}

// The first four columns have been released.
void failures_for_csv(const struct view *view, struct answer *answer)
{
    static const unsigned order[][2] = {
        {DETECTION, 0}, {DEATHS, 0}, {DETECTION, 1}, {DEATHS, 1},         {FIRST, 0},
        {DATAGRAMS, 0}, {FIRST, 1},  {DATAGRAMS, 1}, {HEALTHY_DEATHS, 0}, {HEALTHY_DEATHS, 1}};
    struct comparison comparison = losses_of(view);
    struct measure measures[2 * METRICS];

    for (unsigned i = 0; i < 2 * METRICS; i++) {
        measures[i] = measure_of(order[i][1] ? "udp" : "udp+tcp", order[i][0]);
        measures[i].group = order[i][1] ? "UDP only" : "UDP and TCP";
    }
    answer->sheet = (struct sheet){.arena = view->arena};
    comparison_list(&comparison, measures, 2 * METRICS, &answer->sheet);
}
