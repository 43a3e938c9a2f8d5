// SPDX-License-Identifier: Apache-2.0
// The answer to each question. Load always counts all replicas, because a node serves them all.
#include "sim/common/output/comparison.h"
#include "sim/common/output/failures.h"
#include "sim/common/output/idle.h"
#include "sim/common/output/quorums.h"
#include "sim/common/output/show.h"
#include "sim/common/output/strategies.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static const struct verdict_words peak_words = {
    "the load of the busiest node", " times the average", "is more even than", "is the most even"};

static void balance(const struct view *view, struct answer *answer)
{
    bool has_load = view_has(view, &(struct spot){.subject = "load", .metric = "peak/average"});
    const struct measure peak = {
        "",
        "busiest node",
        {.subject = has_load ? "load" : "keys", .copies = "all", .metric = "peak/average"},
        ANSWER_RATIO,
        0};
    const struct measure measures[] = {peak, {"", "moved", {.metric = "moved"}, ANSWER_PERCENT, 0}};
    struct comparison comparison = comparison_of(view, false);
    bool has_moves = false;

    for (size_t i = 0; i < view->count; i++)
        has_moves |= view_mean(&view->cases[i], &measures[1].spot) > 0;
    if (has_moves)
        answer->notes = "Moved: the share of the replicas that moved before the window.";
    answer->heading =
        "Load of the busiest node over the average, counting all replicas (1 is perfectly even)";
    comparison_table(&comparison, measures, 1 + has_moves, &answer->sheet);
    answer->sentence = comparison_verdict(&comparison, &peak, &peak_words);
}

static const char *event_name(struct arena *arena, const char *event)
{
    static const char *const verbs[][2] = {
        {"add", "adding"}, {"remove", "removing"}, {"fail", "losing"}};
    size_t size = strcspn(event, ":");
    const char *number = event[size] ? event + size + 1 : NULL;

    for (size_t i = 0; i < COUNT(verbs); i++) {
        if (slice_is(slice_of(event, size), verbs[i][0]))
            return number ? arena_text(arena, "%s %s node%s", verbs[i][1], number,
                                       strcmp(number, "1") == 0 ? "" : "s")
                          : arena_text(arena, "%s a node", verbs[i][1]);
    }
    if (strcmp(event, "double") == 0)
        return "doubling shards or tokens";
    if (strncmp(event, "to:", 3) == 0)
        return arena_text(arena, "going to %s nodes", number);
    return show_line(arena, event);
}

static void movement(const struct view *view, struct answer *answer)
{
    static const struct measure measures[] = {
        {"", "moved", {.subject = "keys", .copies = "all", .metric = "moved"}, ANSWER_PERCENT, 0},
        {"",
         "minimum",
         {.subject = "keys", .copies = "all", .metric = "minimum"},
         ANSWER_PERCENT,
         1}};
    static const struct verdict_words words = {"the share that moves", "", "moves less data than",
                                               "moves the least data"};
    const char **events;
    size_t count = view_values(view, &measures[0].spot, LABEL_EVENT, &events);
    struct spot *spots = arena_new(view->arena, count * sizeof *spots);
    struct comparison comparison;
    struct view relevant;

    for (size_t i = 0; i < count; i++) {
        spots[i] = measures[0].spot;
        spots[i].event = events[i];
    }
    relevant = view_without_idle(view, spots, count);
    comparison = comparison_by(&relevant, &measures[0].spot, LABEL_EVENT, event_name);
    answer->heading = "Share of all replicas that move, and the minimum for an even spread";
    comparison_table(&comparison, measures, COUNT(measures), &answer->sheet);
    answer->sentence = comparison_verdict(&comparison, measures, &words);
    for (size_t i = 0; i < comparison.count; i++) {
        if (!(entrant_mean(&comparison.entrants[i], measures) >= 0))
            answer->notes = "A dash marks an event that the scheme does not support.";
    }
}

static const struct measure growth_moved = {
    "", "moved", {.event = "all steps", .subject = "keys", .metric = "moved"}, ANSWER_PERCENT, 0};

// A step that a scheme does not support has no number.
static bool is_moved_by_nodes(const struct row *row)
{
    const char *step = row->labels[LABEL_EVENT];

    return strcmp(row->labels[LABEL_METRIC], "moved") == 0 && row->value.mean > 0 &&
           (strstr(step, "add") || strstr(step, "remove") || strstr(step, "nodes"));
}

static bool has_doubling_and_nodes(const struct view *view)
{
    bool has_nodes = false;

    for (size_t i = 0; view->count && i < view->cases[0].count; i++)
        has_nodes |= is_moved_by_nodes(view->cases[0].rows[i]);
    return has_nodes && view_has(view, &(struct spot){.event = "double"});
}

// Each case has only its row of growth_moved, summed over the joins and leaves. The steps share
// their keys and tokens, so the sum of their errors is the bound that holds.
static struct comparison growth_by_nodes(const struct view *view)
{
    struct view *rest = arena_new(view->arena, sizeof *rest);

    *rest = *view;
    rest->cases = arena_new(view->arena, view->count * sizeof *rest->cases);
    for (size_t i = 0; i < view->count; i++) {
        const struct view_case *one = &view->cases[i];
        const struct row **rows = arena_new(view->arena, sizeof *rows);
        struct row *sum = arena_new(view->arena, sizeof *sum);
        double mean = 0, error = 0;

        for (const struct row **row = one->rows; row < one->rows + one->count; row++) {
            if (!is_moved_by_nodes(*row))
                continue;
            mean += (*row)->value.mean;
            error += (*row)->value.error;
        }
        *sum = *view_find(one, &growth_moved.spot);
        sum->value = (struct summary){.mean = mean, .error = error};
        *rows = sum;
        rest->cases[i] = (struct view_case){rows, 1};
    }
    return comparison_of(rest, false);
}

static void growth(const struct view *view, struct answer *answer)
{
    static const struct verdict_words words = {"the data moved", " of what is stored",
                                               "moves less data than", "moves the least data"};
    const struct spot peak = {.subject = "load", .metric = "peak/average"};
    const char **steps;
    size_t count = view_values(view, &peak, LABEL_AT, &steps);
    struct measure measures[] = {growth_moved, {"", "peak", peak, ANSWER_RATIO, 1}};
    struct comparison comparison = comparison_of(view, false);

    measures[1].spot.at = count ? steps[count - 1] : NULL;
    answer->heading =
        "Data moved over all steps, and the busiest node's final load over the average";
    comparison_table(&comparison, measures, COUNT(measures), &answer->sheet);
    answer->sentence = comparison_verdict(&comparison, measures, &words);
    if (has_doubling_and_nodes(view)) {
        comparison = growth_by_nodes(view);
        answer->sentence =
            arena_text(view->arena, "In joins and leaves, %s. Including the doubling, %s",
                       comparison_verdict(&comparison, measures, &words), answer->sentence);
        answer->notes = "The step double splits shards in place, but gives a ring new tokens.";
    }
    if (view_has(view, &(struct spot){.event = "boost"}))
        answer_note(answer, "The step boost adds replicas of hot shards; real nodes lack it.");
}

static const char *load_name(struct arena *arena, const char *at)
{
    double load = 0;

    (void)view_read(at, &load);
    return arena_text(arena, "%s%% of capacity", number_text(arena, 100 * load, 6));
}

static void latency(const struct view *view, struct answer *answer)
{
    static const struct verdict_words words = {"the p99", " ms", "has a lower p99 than",
                                               "has the lowest p99"};
    struct measure tail = {"", "p99, ms", {.subject = "reads", .metric = "p99"}, ANSWER_NUMBER, 0};
    struct comparison comparison;

    if (!(view_mean(view->cases, &tail.spot) >= 0))
        tail.spot.subject = "writes";
    comparison = comparison_by(view, &tail.spot, LABEL_AT, load_name);
    answer->heading = arena_text(
        view->arena, "Milliseconds within which 99%% of the %s finish (p99)", tail.spot.subject);
    comparison_table(&comparison, &tail, 1, &answer->sheet);
    answer->sentence = comparison_verdict(&comparison, &tail, &words);
}

static const char *rate_name(struct arena *arena, const char *at)
{
    if (!*at)
        return "as recorded";
    return arena_text(arena, "%s change%s per interval", at, strcmp(at, "1") == 0 ? "" : "s");
}

static void replay(const struct view *view, struct answer *answer)
{
    static const struct measure measures[] = {
        {"", "mean", {.subject = "load", .metric = "peak/average"}, ANSWER_RATIO, 0},
        {"", "worst", {.metric = "worst"}, ANSWER_RATIO, 1},
        {"", "with hindsight", {.metric = "hindsight"}, ANSWER_RATIO, 2},
        {"", "moved per window", {.metric = "moved"}, ANSWER_PERCENT, 0}};
    struct comparison comparison = comparison_of(view, false);

    answer->heading =
        "Load of the busiest node over the average from the second window on, and replicas moved";
    comparison_list(&comparison, measures, COUNT(measures), &answer->sheet);
    answer->sentence = comparison_verdict(&comparison, measures, &peak_words);
    answer->notes = "With hindsight, a plan is measured on the window that it was made from, which "
                    "no cluster can do.";
}

static void ranges(const struct view *view, struct answer *answer)
{
    static const struct measure measures[] = {
        {"", "busiest node", {.subject = "load", .metric = "peak/average"}, ANSWER_RATIO, 0},
        {"", "moved per window", {.metric = "moved"}, ANSWER_PERCENT, 1},
        {"", "moved by a join", {.metric = "join-moved"}, ANSWER_PERCENT, 2},
        {"", "nodes per scan", {.metric = "scan-nodes"}, ANSWER_RATIO, 0}};
    static const struct verdict_words local = {"the number of nodes per scan", "",
                                               "needs fewer nodes than", "needs the fewest nodes"};
    struct comparison comparison = comparison_of(view, false);

    answer->heading = "Load of the busiest node over the average, replicas moved, and nodes that a "
                      "range scan reads";
    comparison_list(&comparison, measures, COUNT(measures), &answer->sheet);
    answer->sentence = arena_text(view->arena, "%s. For scans, %s",
                                  comparison_verdict(&comparison, measures, &peak_words),
                                  comparison_verdict(&comparison, &measures[3], &local));
    answer->notes = "A scan reads --scan consecutive keys from their first owners. With hashing, "
                    "it must also ask the other nodes, because any of them could have such a key. "
                    "Ranges that split never merge; a lower --vnodes makes them larger.";
}

static void drift(const struct view *view, struct answer *answer)
{
    static const struct measure measures[] = {
        {"", "mean", {.subject = "load", .metric = "peak/average"}, ANSWER_RATIO, 0},
        {"", "worst", {.metric = "worst"}, ANSWER_RATIO, 2},
        {"", "moved", {.metric = "moved"}, ANSWER_PERCENT, 1}};
    static const struct verdict_words words = {"the mean load of the busiest node",
                                               " times the average", "is more even than",
                                               "is the most even"};
    struct comparison comparison = comparison_by(view, &measures[0].spot, LABEL_AT, rate_name);

    if (!view->varies[LABEL_WORKLOAD] && view_has(view, &(struct spot){.metric = "hindsight"})) {
        replay(view, answer);
        return;
    }
    answer->heading =
        "Load of the busiest node over the average, and replicas moved per change of the hot keys";
    comparison_table(&comparison, measures, COUNT(measures), &answer->sheet);
    answer->sentence = comparison_verdict(&comparison, measures, &words);
    answer->notes = "A timer balances once per interval, and the moves take half an interval. The "
                    "mean and the worst are over time. The load does not include copying.";
}

static void data_loss(const struct view *view, struct answer *answer)
{
    static const struct measure measures[] = {
        {"in an outage", "chance of loss", {.metric = "p-loss"}, ANSWER_PERCENT, 0},
        {"in an outage", "data per loss", {.metric = "lost"}, ANSWER_PERCENT, 1},
        {"N/2 nodes fail", "quorum is lost", {.metric = "p-no-majority"}, ANSWER_PERCENT, 2},
        {"one node fails", "largest takeover", {.metric = "takeover"}, ANSWER_PERCENT, 3}};
    static const struct verdict_words words = {
        "the chance of a loss", "", "loses data less often than", "loses data least often"};
    struct comparison comparison = comparison_of(view, false);

    answer->heading =
        "Chance that an outage destroys all replicas of some data, and effects of smaller failures";
    comparison_list(&comparison, measures, COUNT(measures), &answer->sheet);
    answer->sentence = comparison_verdict(&comparison, measures, &words);
    answer->notes = "An outage fails the share --outage of the nodes, and at least N. Data per "
                    "loss is the share on one destroyed set of N nodes. The third column is the "
                    "chance that N/2 failures, rounded up, cost some data its majority. The "
                    "takeover is the part of a failed node's reads that one other node gets.";
}

static void cost(const struct view *view, struct answer *answer)
{
    static const struct measure measures[] = {
        {"", "metadata", {.metric = "metadata"}, ANSWER_BYTES, 0},
        {"", "lookup", {.metric = "look-up"}, ANSWER_NS, 1},
        {"", "rebuild", {.metric = "rebuild"}, ANSWER_NS, 2}};
    static const struct verdict_words words = {"the metadata", "", "needs less metadata than",
                                               "needs the least metadata"};
    struct comparison comparison = comparison_of(view, false);

    answer->heading = "Size of the map, and the time to look up a key and to rebuild the map";
    comparison_table(&comparison, measures, COUNT(measures), &answer->sheet);
    answer->sentence = comparison_verdict(&comparison, measures, &words);
}

static void cluster(const struct view *view, struct answer *answer)
{
    static const struct measure succeed[] = {
        {"succeed", "reads", {.subject = "reads", .metric = "available"}, ANSWER_PERCENT, 1},
        {"succeed", "writes", {.subject = "writes", .metric = "available"}, ANSWER_PERCENT, 1}};
    static const struct verdict_words words[] = {
        {"the p99 of reads", " ms", "has a lower read p99 than", "has the lowest read p99"},
        {"the p99 of writes", " ms", "has a lower write p99 than", "has the lowest write p99"}};
    struct measure measures[7] = {
        {"p99, ms", "reads", {.subject = "reads", .metric = "p99"}, ANSWER_NUMBER, 0},
        {"p99, ms", "writes", {.subject = "writes", .metric = "p99"}, ANSWER_NUMBER, 0},
        {"", "requests/s", {.metric = "throughput"}, ANSWER_NUMBER, 2},
        {"", "stale", {.subject = "reads", .metric = "stale"}, ANSWER_PERCENT, 3},
        {"", "miss last write", {.metric = "missed-last"}, ANSWER_PERCENT, 3},
        {"", "busiest", {.subject = "messages", .metric = "peak/average"}, ANSWER_RATIO, 4}};
    struct comparison comparison = comparison_of(view, false);
    bool has_no_reads = !(view_mean(view->cases, &measures[0].spot) >= 0), any_failed = false;

    for (size_t i = 0; i < COUNT(succeed) * view->count; i++)
        any_failed |= view_mean(&view->cases[i / 2], &succeed[i % 2].spot) < 1;
    if (any_failed)
        memcpy(&measures[5], succeed, sizeof succeed);
    answer->heading =
        any_failed
            ? "Latency, throughput, stale reads and successful requests"
            : "Latency, throughput, stale reads, and the busiest node's work over the average";
    comparison_list(&comparison, measures, 6 + any_failed, &answer->sheet);
    answer->sentence =
        comparison_verdict(&comparison, &measures[has_no_reads], &words[has_no_reads]);
    if (any_failed)
        answer->notes = "Some requests failed. Latencies count only those that succeeded.";
    if (view_has(view, &measures[4].spot))
        answer_note(answer,
                    "A read is stale if it misses any acknowledged write, even an older one than "
                    "it returns. The next column counts those that miss the last write.");
}

static const char *sentence_finish(struct arena *arena, const char *text)
{
    if (!*text)
        return text;
    return arena_text(arena, "%c%s.", *text >= 'a' && *text <= 'z' ? *text - 'a' + 'A' : *text,
                      text + 1);
}

struct answer answer_of(const struct view *view)
{
    static const struct {
        const char *question;
        void (*make)(const struct view *view, struct answer *answer);
    } questions[] = {{"balance", balance},
                     {"movement", movement},
                     {"growth", growth},
                     {"latency", latency},
                     {"cost", cost},
                     {"cluster", cluster},
                     {"staleness", quorums_answer},
                     {"drift", drift},
                     {"ranges", ranges},
                     {"gossip", failures_answer},
                     {"conflicts", strategies_answer},
                     {"loss", data_loss}};
    struct answer answer = {"", {.arena = view->arena}, "", "", ""};
    const char *caption = view_caption(view);

    for (size_t i = 0; i < COUNT(questions); i++) {
        bool is_sweep = questions[i].make == cluster && quorums_vary(view);

        if (strcmp(view->question, questions[i].question) == 0)
            (is_sweep ? quorums_answer : questions[i].make)(view, &answer);
    }
    answer_explain_marks(&answer);
    for (size_t i = 0; i < view->count; i++) {
        const struct row *row = view->cases[i].rows[0];

        answer_note(&answer, row->caveat);
        if (row->means && !strstr(caption, row->means))
            caption = arena_text(view->arena, "%s%s", caption, row->means + (*caption ? 0 : 2));
    }
    answer.setup = *caption ? arena_text(view->arena, "Setup: %s.", caption) : "";
    answer.sentence = sentence_finish(view->arena, answer.sentence);
    return answer;
}

struct answer answer_for_csv(const struct view *view)
{
    static const char *const loss_titles[] = {"", "", "chance", "lost", "no majority", "takeover"};
    struct answer answer = answer_of(view);

    if (strcmp(view->question, "gossip") == 0)
        failures_for_csv(view, &answer);
    for (size_t i = 0; i < COUNT(loss_titles) && strcmp(view->question, "loss") == 0; i++) {
        answer.sheet.columns[i].group = "";
        answer.sheet.columns[i].title = loss_titles[i];
    }
    return answer;
}

static const char *second_name(struct arena *arena, const char *at)
{
    return arena_text(arena, "from %s s", at);
}

struct answer answer_sequel(const struct view *view)
{
    static const struct measure measures[] = {
        {"", "succeed", {.metric = "succeeded"}, ANSWER_PERCENT, 0},
        {"", "stale", {.metric = "stale-reads"}, ANSWER_PERCENT, 0},
        {"p99, ms", "reads", {.metric = "read-p99"}, ANSWER_NUMBER, 1},
        {"p99, ms", "writes", {.metric = "write-p99"}, ANSWER_NUMBER, 1}};
    struct answer answer = {"Over time", {.arena = view->arena}, "", "", ""};

    if (strcmp(view->question, "conflicts") == 0) {
        strategies_costs(view, &answer);
    } else if (strcmp(view->question, "gossip") == 0) {
        failures_without_tcp(view, &answer);
    } else if (strcmp(view->question, "growth") == 0 && has_doubling_and_nodes(view)) {
        struct comparison comparison = growth_by_nodes(view);

        answer.heading = "Data moved by joins and leaves alone";
        comparison_table(&comparison, &growth_moved, 1, &answer.sheet);
    } else if (view_has(view, &measures[0].spot)) {
        struct comparison comparison =
            comparison_by(view, &measures[0].spot, LABEL_AT, second_name);

        comparison_list(&comparison, measures, COUNT(measures), &answer.sheet);
    }
    return answer;
}
