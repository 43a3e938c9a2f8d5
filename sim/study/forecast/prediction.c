// SPDX-License-Identifier: Apache-2.0
#include "sim/study/forecast/prediction.h"

#include "base/json.h"
#include "base/plural.h"
#include "base/sheet.h"
#include "sim/study/forecast/ring.h"

#include <inttypes.h>

enum { REQUESTS_ENOUGH = 2000 };

static const char *busiest_name(const struct scenario *scenario)
{
    return scenario->load.topology->members[load_busiest(&scenario->load)].name;
}

static double requests_of(const struct export *export)
{
    return export->total.reads + export->total.writes;
}

static double percent_without_majority(const struct scenario *scenario)
{
    return 100 * scenario->load.without_majority / requests_of(scenario->load.export);
}

// The busiest member's load over the mean of the members that have any.
static double peak_ratio(const struct scenario *scenario)
{
    uint32_t working = 0;

    for (uint32_t i = 0; i < scenario->load.topology->member_count; i++)
        working += scenario->load.operations[i] > 0;
    return working ? scenario_peak(scenario) * working / load_total(&scenario->load) : 0;
}

// In percent of today's peak.
static double change_of(const struct scenarios *all, double peak)
{
    return 100 * (peak / scenario_peak(all->list[0]) - 1);
}

// ---- sentences ----------------------------------------------------------------------------------

static void shard_describe(const struct export *export, struct arena *arena, struct buffer *out)
{
    const struct demand *shards = load_by_shard(export, export->topology->shards, arena);
    const struct demand *hottest = shards;

    for (uint32_t i = 1; i < export->topology->shards; i++) {
        if (shards[i].reads + shards[i].writes > hottest->reads + hottest->writes)
            hottest = &shards[i];
    }
    buffer_add_format(out, " Shard %td is the hottest, with %.1f%% of all requests.",
                      hottest - shards,
                      100 * (hottest->reads + hottest->writes) / requests_of(export));
}

static void now_describe(const struct scenario *now, struct buffer *out)
{
    const struct export *export = now->load.export;

    buffer_add_format(
        out,
        "The cluster serves %.0f reads/s and %.0f writes/s. The bottleneck is %s, with "
        "%.1f%% of all replica operations, or %.2f times the average.",
        export->total.reads, export->total.writes, busiest_name(now),
        100 * scenario_peak(now) / load_total(&now->load), peak_ratio(now));
    if (export->key_count)
        buffer_add_format(out, " The hottest key gets %.1f%% of all requests.",
                          100 * (export->keys[0].demand.reads + export->keys[0].demand.writes) /
                              requests_of(export));
    if (export->requests < REQUESTS_ENOUGH)
        buffer_add_format(out,
                          " The sample has only %" PRIu64 " requests, so all shares are rough.",
                          export->requests);
}

static void peak_describe(const struct scenarios *all, const struct scenario *one,
                          struct buffer *out)
{
    double change = change_of(all, scenario_peak(one));

    if (change > -0.5 && change < 0.5)
        buffer_add_format(out, "the busiest node would have the same load as today");
    else
        buffer_add_format(out, "the busiest node, %s, would have %.0f%% %s load than today's",
                          busiest_name(one), change < 0 ? -change : change,
                          change < 0 ? "less" : "more");
}

static void loss_describe(const struct scenarios *all, const struct scenario *one,
                          struct buffer *out)
{
    buffer_add_format(out, "The worst single outage is to %s: ", one->name);
    if (one->load.without_majority > 0) {
        buffer_add_format(out, "%.1f%% of all requests would find no majority of their replicas.",
                          percent_without_majority(one));
        return;
    }
    buffer_add_format(out, "every shard would keep its majority, and ");
    peak_describe(all, one, out);
    buffer_add_u8(out, '.');
}

static void change_describe(const struct scenarios *all, const struct scenario *one,
                            struct buffer *out)
{
    if (one->kind == SCENARIO_RING) {
        buffer_add_format(out, "On a consistent-hashing ring with %d tokens per node, ",
                          RING_TOKENS);
        peak_describe(all, one, out);
        buffer_add_format(out, " (%+.0f%% to %+.0f%% in %d random rings).",
                          change_of(all, one->peak_low), change_of(all, one->peak_high),
                          RING_DRAWS);
        return;
    }
    buffer_add_format(out, one->kind == SCENARIO_PLAN ? "After \"%s\", " : "If you %s, ",
                      one->name);
    peak_describe(all, one, out);
    if (one->moved)
        buffer_add_format(out, ", and %" PRIu32 " of %" PRIu32 " replicas would be copied.",
                          one->moved, one->topology->shards * one->topology->replicas);
    else
        buffer_add_format(out, ", and no replica would move.");
}

static void risk_describe(const struct scenario *one, struct buffer *out)
{
    struct risk risk = scenario_risk(one);

    buffer_add_format(out, "\n%s, a node has up to %s. ",
                      one->kind == SCENARIO_NOW ? "Today" : "After the plan",
                      count_of(risk.partners, "partner").text);
    buffer_add_format(out,
                      "Losing %s at random costs some shard its majority in %.3g%% of the cases. "
                      "Losing %" PRIu32
                      " destroys data in %.3g%%, and then %.3g%% of it on average.",
                      count_of(risk.majority_failures, "node").text, 100 * risk.majority_chance,
                      one->load.topology->replicas, 100 * risk.loss_chance, 100.0 / risk.copysets);
}

static bool is_worse(const struct scenario *one, const struct scenario *other)
{
    return one->load.without_majority != other->load.without_majority
               ? one->load.without_majority > other->load.without_majority
               : scenario_peak(one) > scenario_peak(other);
}

const char *prediction_summary(const struct prediction *prediction)
{
    const struct scenarios *all = &prediction->scenarios;
    const struct stale_pair *weakest = &prediction->staleness.pairs[0];
    const struct scenario *worst = NULL;
    struct buffer out = {0};
    const char *text;

    now_describe(all->list[0], &out);
    shard_describe(all->export, all->arena, &out);
    for (uint32_t i = 1; i < all->count; i++) {
        if (all->list[i]->kind == SCENARIO_LOSS) {
            worst = !worst || is_worse(all->list[i], worst) ? all->list[i] : worst;
            continue;
        }
        buffer_add_u8(&out, '\n');
        change_describe(all, all->list[i], &out);
    }
    buffer_add_u8(&out, '\n');
    if (worst)
        loss_describe(all, worst, &out);
    for (uint32_t i = 0; i < all->count; i++) {
        if (all->list[i]->kind == SCENARIO_NOW || all->list[i]->kind == SCENARIO_PLAN)
            risk_describe(all->list[i], &out);
    }
    buffer_add_format(&out,
                      "\nAt level one, %.2f%% of the reads that follow a write at once would miss "
                      "it, and 99.9%% would see it after %.1f ms.",
                      100 * weakest->stale, weakest->fresh_ms);
    text = arena_text(all->arena, "%.*s", (int)out.size, (const char *)out.data);
    buffer_done(&out);
    return text;
}

// ---- tables -------------------------------------------------------------------------------------

// The first two columns hold texts.
static struct sheet sheet_of(struct arena *arena, const char *const *titles)
{
    struct sheet sheet = {.arena = arena};

    for (unsigned i = 0; titles[i]; i++)
        (void)sheet_column(&sheet,
                           &(struct sheet_column){.group = "",
                                                  .title = titles[i],
                                                  .kind = i < 2 ? SHEET_TEXTS : SHEET_NUMBERS});
    return sheet;
}

static void scenarios_table(const struct scenarios *all, unsigned columns, struct buffer *out)
{
    static const char *const titles[] = {
        "scenario", "busiest", "operations/s", "change", "peak/avg", "no majority", NULL};
    struct sheet sheet = sheet_of(all->arena, titles);

    for (uint32_t i = 0; i < all->count; i++) {
        const struct scenario *one = all->list[i];
        struct sheet_cell *cells = sheet_line(&sheet);

        cells[0].text = one->name;
        cells[1].text = scenario_peak(one) > 0 ? busiest_name(one) : "-";
        cells[2].text = arena_text(all->arena, "%.0f", scenario_peak(one));
        cells[3].text = arena_text(all->arena, "%+.1f%%", change_of(all, scenario_peak(one)));
        cells[4].text = arena_text(all->arena, "%.2f", peak_ratio(one));
        cells[5].text = arena_text(all->arena, "%.1f%%", percent_without_majority(one));
    }
    sheet_write(&sheet, &(struct sheet_look){.columns = columns}, out);
}

void prediction_tables(const struct prediction *prediction, unsigned columns, struct buffer *out)
{
    static const char *const titles[] = {
        "write", "read", "stale at once", "99.9% fresh after", "write ms", "read ms", NULL};
    struct arena *arena = prediction->scenarios.arena;
    struct sheet sheet = sheet_of(arena, titles);

    scenarios_table(&prediction->scenarios, columns, out);
    buffer_add_u8(out, '\n');
    for (uint32_t i = 0; i < prediction->staleness.count; i++) {
        const struct stale_pair *pair = &prediction->staleness.pairs[i];
        struct sheet_cell *cells = sheet_line(&sheet);

        cells[0].text = level_words[pair->write];
        cells[1].text = level_words[pair->read];
        cells[2].text = arena_text(arena, "%.2f%%", 100 * pair->stale);
        cells[3].text = arena_text(arena, "%.1f ms", pair->fresh_ms);
        cells[4].text = arena_text(arena, "%.1f", pair->write_ms);
        cells[5].text = arena_text(arena, "%.1f", pair->read_ms);
    }
    sheet_write(&sheet, &(struct sheet_look){.columns = columns}, out);
}

void prediction_text(const struct prediction *prediction, unsigned columns, struct buffer *out)
{
    for (const char *at = prediction_summary(prediction); *at;) {
        size_t size = strcspn(at, "\n");

        sheet_paragraph(out, arena_text(prediction->scenarios.arena, "%.*s", (int)size, at),
                        columns, 0);
        at += size + (at[size] == '\n');
    }
    buffer_add_u8(out, '\n');
    prediction_tables(prediction, columns, out);
}

// ---- JSON ---------------------------------------------------------------------------------------

static void json_decimal(struct buffer *out, const char *name, double value)
{
    json_name(out, name);
    buffer_add_format(out, "%.6f", value);
}

static void risk_json(struct risk risk, struct buffer *out)
{
    json_number(out, "partners", risk.partners);
    json_number(out, "copysets", risk.copysets);
    json_name(out, "no_majority_chance");
    buffer_add_format(out, "%.6g", risk.majority_chance);
    json_name(out, "loss_chance");
    buffer_add_format(out, "%.6g", risk.loss_chance);
}

static void scenario_json(const struct scenario *scenario, struct buffer *out)
{
    static const char *const kinds[] = {"now", "plan", "add", "double", "balance", "loss", "ring"};
    const struct load *load = &scenario->load;
    double total = load_total(load);

    json_open_line(out);
    json_text(out, "kind", kinds[scenario->kind]);
    json_text(out, "name", scenario->name);
    json_text(out, "busiest", total > 0 ? busiest_name(scenario) : "");
    json_number(out, "replicas_copied", scenario->moved);
    json_decimal(out, "without_majority", percent_without_majority(scenario) / 100);
    json_open(out, "members", '[');
    for (uint32_t i = 0; i < load->topology->member_count; i++) {
        json_open(out, NULL, '{');
        json_text(out, "name", load->topology->members[i].name);
        json_decimal(out, "operations_per_s", load->operations[i]);
        json_decimal(out, "share", total > 0 ? load->operations[i] / total : 0);
        json_close(out, '}');
    }
    json_close(out, ']');
    if (scenario->kind != SCENARIO_LOSS && scenario->kind != SCENARIO_RING)
        risk_json(scenario_risk(scenario), out);
    json_close(out, '}');
}

void prediction_json(const struct prediction *prediction, struct buffer *out)
{
    json_open(out, NULL, '{');
    json_text(out, "summary", prediction_summary(prediction));
    json_open(out, "scenarios", '[');
    for (uint32_t i = 0; i < prediction->scenarios.count; i++)
        scenario_json(prediction->scenarios.list[i], out);
    json_close(out, ']');
    json_open(out, "staleness", '[');
    for (uint32_t i = 0; i < prediction->staleness.count; i++) {
        const struct stale_pair *pair = &prediction->staleness.pairs[i];

        json_open_line(out);
        json_text(out, "write", level_words[pair->write]);
        json_text(out, "read", level_words[pair->read]);
        json_decimal(out, "stale", pair->stale);
        json_decimal(out, "fresh_after_ms", pair->fresh_ms);
        json_decimal(out, "write_ms", pair->write_ms);
        json_decimal(out, "read_ms", pair->read_ms);
        json_close(out, '}');
    }
    buffer_add_format(out, "]}\n");
}
