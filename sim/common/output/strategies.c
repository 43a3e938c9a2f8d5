// SPDX-License-Identifier: Apache-2.0
#include "sim/common/output/strategies.h"

#include "sim/common/output/comparison.h"

static const struct measure outcomes[] = {
    {"", "lost", {.subject = "updates", .metric = "lost"}, ANSWER_PERCENT, 0},
    {"", "reappeared", {.subject = "removals", .metric = "reappeared"}, ANSWER_PERCENT, 0},
    {"", "refused", {.subject = "updates", .metric = "refused"}, ANSWER_PERCENT, 0},
    {"", "unknown", {.subject = "updates", .metric = "unknown"}, ANSWER_PERCENT, 0},
    {"", "p99, ms", {.metric = "p99"}, ANSWER_NUMBER, 0}};

// Describes the outcomes that a strategy has under any of the conditions. Wrong data is always
// named, and failed updates are named from 1% on.
static const char *worst_of(const struct comparison *comparison, const char *strategy)
{
    static const char *const harms[] = {"acknowledged updates are lost", "removed items reappear",
                                        "updates are refused", "updates have an unknown outcome"};
    static const double thresholds[] = {0, 0, 0.01, 0.01};
    struct arena *arena = comparison->view->arena;
    const char *text = "", *last = "", *otherwise = "no update is lost or fails";

    for (size_t harm = 0; harm < sizeof harms / sizeof *harms; harm++) {
        double worst = -1;

        for (size_t i = 0; i < comparison->count; i++) {
            double mean = entrant_mean(&comparison->entrants[i], &outcomes[harm]);

            if (strcmp(comparison->entrants[i].scheme, strategy) == 0 && mean > worst)
                worst = mean;
        }
        if (worst < 0 && harm == 0)
            return "the losses could not be measured";
        if (worst > 0)
            otherwise = "no update is lost and few fail";
        if (worst <= 0 || worst < thresholds[harm])
            continue;
        text = arena_text(arena, "%s%s%s", text, *text ? ", " : "", last);
        last = arena_text(arena, "%s of the %s", answer_number(arena, worst, ANSWER_PERCENT),
                          harms[harm]);
    }
    return *last ? arena_text(arena, "%s%s%s", text, *text ? " and " : "", last) : otherwise;
}

void strategies_answer(const struct view *view, struct answer *answer)
{
    struct comparison comparison = comparison_of(view, false);

    answer->heading = "What happens to concurrent updates of shopping carts";
    comparison_list(&comparison, outcomes, sizeof outcomes / sizeof *outcomes, &answer->sheet);
    for (size_t i = 0; i < comparison.scheme_count; i++)
        answer->sentence =
            arena_text(view->arena, "%s%sWith %s, %s%s", answer->sentence, i ? ". " : "",
                       comparison.schemes[i], comparison.condition_count > 1 ? "at worst " : "",
                       worst_of(&comparison, comparison.schemes[i]));
    answer->notes = "Lost: acknowledged updates that the final cart does not descend from. "
                    "Reappeared: acknowledged removals whose item is in the final cart. The p99 is "
                    "that of acknowledged updates, without the think time.";
    for (size_t i = 0; i < comparison.count; i++) {
        if (!(entrant_mean(&comparison.entrants[i], outcomes) >= 0))
            answer_note(answer, "A dash means that a repetition had no such update, or could not "
                                "configure its bucket or read its final carts.");
    }
}

void strategies_costs(const struct view *view, struct answer *answer)
{
    static const struct measure costs[] = {
        {"reads that return", "one version", {.metric = "one-version"}, ANSWER_PERCENT, 0},
        {"reads that return", "two", {.metric = "two-versions"}, ANSWER_PERCENT, 0},
        {"reads that return", "more", {.metric = "more-versions"}, ANSWER_PERCENT, 0},
        {"", "context, bytes", {.metric = "context"}, ANSWER_NUMBER, 0},
        {"", "retries/update", {.metric = "retries"}, ANSWER_RATIO, 0}};
    struct comparison comparison = comparison_of(view, false);

    answer->heading = "What each strategy costs the application";
    comparison_list(&comparison, costs, sizeof costs / sizeof *costs, &answer->sheet);
}
