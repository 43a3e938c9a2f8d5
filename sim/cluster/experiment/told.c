// SPDX-License-Identifier: Apache-2.0
// What was counted, as findings: always the same list, whatever happened.
#include "sim/cluster/experiment/play.h"

#include "node/data/message.h"
#include "sim/cluster/experiment/timeline.h"
#include "sim/common/number/summary.h"

static const double none = __builtin_nan("");

static double ratio(double part, double whole)
{
    return whole > 0 ? part / whole : none;
}

static void find(struct findings *out, const char *subject, const char *metric, double value)
{
    finding_add(out, (struct finding){.subject = subject}, metric, value);
}

static void find_at(struct findings *out, const char *subject, const char *metric, double at,
                    double value)
{
    finding_add(out, (struct finding){.subject = subject, .at = at, .curve = true}, metric, value);
}

static void find_outcome(struct findings *out, const char *subject, struct outcome_counts *counts)
{
    times_find(out, (struct finding){.subject = subject}, (double *)(void *)counts->times.data,
               counts->times.size / sizeof(double), true);
    find(out, subject, "available", ratio((double)counts->good, (double)counts->asked));
}

static void find_operations(struct play *play, struct findings *out)
{
    const struct cluster_setup *setup = play->setup;
    double asked = (double)(play->reads.asked + play->writes.asked);

    find(out, "operations", "throughput", (double)play->ended / setup->seconds);
    find(out, "operations", "asked", asked / setup->seconds);
    find(out, "operations", "played", (double)play->played);
    find_outcome(out, "reads", &play->reads);
    find_outcome(out, "writes", &play->writes);
}

static void find_staleness(struct play *play, struct findings *out)
{
    double judged = (double)play->stale[0];

    find(out, "reads", "stale", ratio((double)play->stale[1], judged));
    if (play->clients) // the other routes keep their released rows
        find(out, "reads", "missed-last", ratio((double)play->missed_last, judged));
    find(out, "reads", "behind", ratio((double)play->behind, (double)play->stale[1]));
    for (uint32_t k = 1; k <= STALE_VERSIONS_MAX; k++)
        find_at(out, "reads", "stale-versions", k, ratio((double)play->stale[k], judged));
    for (unsigned i = 0; i < play->setup->times.count && play->setup->probes; i++)
        find_at(out, "", "p-consistent", play->setup->times.values[i],
                ratio((double)play->probe_fresh[i], (double)play->probe_reads[i]));
}

static void find_mended(struct play *play, struct findings *out)
{
    double hedges = 0;
    double repairs = 0;

    for (uint32_t node = 0; node < play->trial->nodes; node++) {
        hedges += (double)grown(play->before[node].hedges, play->work[node].hedges);
        repairs += (double)grown(play->before[node].repairs, play->work[node].repairs);
    }
    find(out, "reads", "hedges", ratio(hedges, (double)play->reads.asked));
    find(out, "reads", "repairs", ratio(repairs, (double)play->reads.asked));
}

static double work_of(const struct node_work *work, unsigned which)
{
    return (double)(which == 0 ? work->coordinated : which == 1 ? work->replicated : work->handled);
}

// Returns the share of the time that the busiest node was at work.
static double find_work(struct play *play, struct findings *out)
{
    static const char *const subjects[] = {"coordinated", "replicated", "messages"};
    uint32_t nodes = play->trial->nodes;
    double loads[SIM_NODES_MAX];
    double all = 0, busiest;

    for (unsigned which = 0; which < 3; which++) {
        struct spread spread;

        all = 0;
        for (uint32_t node = 0; node < nodes; node++)
            all += work_of(&play->work[node], which);
        for (uint32_t node = 0; node < nodes; node++)
            loads[node] = all > 0 ? work_of(&play->work[node], which) * nodes / all : 0;
        spread = spread_of(loads, NULL, nodes);
        find(out, subjects[which], "peak/average", spread.peak);
        find(out, subjects[which], "min/average", spread.floor);
        find(out, subjects[which], "cv", spread.cv);
        numbers_sort(loads, nodes);
        for (uint32_t rank = 1; rank <= nodes; rank++)
            find_at(out, subjects[which], "share", rank, loads[nodes - rank]);
    }
    busiest =
        loads[nodes - 1] * all / nodes * play->setup->service_us / SECOND_US / play->setup->seconds;
    find(out, "messages", "busiest", busiest);
    return busiest;
}

static const char *traffic_name(unsigned kind)
{
    switch (kind) {
    case SIM_TRAFFIC_REPAIR:
        return "repair";
    case SIM_TRAFFIC_REQUEST:
        return "request";
    case SIM_TRAFFIC_REPLY:
        return "reply";
    case SIM_TRAFFIC_RUMOR:
        return "rumour";
    default:
        return message_name((enum message_kind)kind);
    }
}

static void find_sent(struct findings *out, const char *subject, const struct sim_traffic *sent,
                      double operations)
{
    find(out, subject, "messages/operation", ratio((double)sent->count, operations));
    finding_add(out, (struct finding){.subject = subject, .unit = "bytes"}, "bytes/operation",
                ratio((double)sent->bytes, operations));
}

static void find_traffic(struct play *play, struct findings *out)
{
    double operations = (double)(play->reads.asked + play->writes.asked);
    struct sim_traffic among = {0, 0};

    for (unsigned kind = 0; kind < SIM_TRAFFIC_KINDS; kind++) {
        if (kind < SIM_TRAFFIC_REQUEST) {
            among.count += play->traffic[kind].count;
            among.bytes += play->traffic[kind].bytes;
        }
        find_sent(out, traffic_name(kind), &play->traffic[kind], operations);
    }
    find_sent(out, "among nodes", &among, operations);
}

// When something was broken: from and to, in seconds, as far as was measured.
static void find_event(struct findings *out, const struct cluster_event *event, unsigned number,
                       double seconds)
{
    const char *nodes = event->node_count > 1 ? "nodes" : "node";
    double end = event->from < seconds ? seconds : event->from;
    struct finding like = {
        .event = event->kind == CLUSTER_KILL ? "kill" : "partition", .at = number, .curve = true};

    for (unsigned i = 0; i < event->node_count; i++)
        nodes = arena_text(&out->texts, "%s%s%u", nodes, i ? "," : " ", event->nodes[i] + 1);
    like.subject = nodes;
    finding_add(out, like, "from", event->from);
    finding_add(out, like, "to", event->to < end ? event->to : end);
}

static void find_times(struct play *play, struct findings *out)
{
    const struct cluster_setup *setup = play->setup;

    for (unsigned i = 0; i < setup->event_count; i++)
        find_event(out, &setup->events[i], i + 1, setup->seconds);
    for (unsigned i = 0; i < CLUSTER_SLOTS && setup->event_count; i++)
        find_at(out, "operations", "answered", setup->seconds * i / CLUSTER_SLOTS,
                ratio((double)play->slots[i].good, (double)play->slots[i].ended));
}

static void find_intervals(const struct series *series, struct findings *out)
{
    static const char *const metrics[] = {[CURVE_ANSWERED] = "succeeded",
                                          [CURVE_READ] = "read-p99",
                                          [CURVE_WRITE] = "write-p99",
                                          [CURVE_STALE] = "stale-reads"};

    for (enum curve curve = 0; curve <= CURVE_STALE; curve++) {
        for (uint32_t i = 0; i < series->intervals; i++)
            find_at(out, "interval", metrics[curve], (double)(i * series->every_us) / SECOND_US,
                    series_curve(series, SERIES_ALL, (struct span){i, i + 1}, curve));
    }
}

void gains_find(struct play *play, struct findings *out)
{
    double busiest;

    find_operations(play, out);
    find_staleness(play, out);
    find_mended(play, out);
    busiest = find_work(play, out);
    find_traffic(play, out);
    find_times(play, out);
    if (play->setup->every_us)
        find_intervals(play->setup->series, out);
    // Clients that wait keep the queues bounded.
    if ((busiest >= NEVER_IDLE || play->is_overloaded) && !play->setup->clients)
        times_mark_overloaded(out, 0);
}
