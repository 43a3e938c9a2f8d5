// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_moves.h"

#include "base/err.h"
#include "base/text.h"
#include "client/cli/cli_suggest.h"
#include "client/cli/cluster/cli_forecast.h"
#include "node/report/diagnosis_text.h"
#include "node/report/moves.h"

#include <inttypes.h>

size_t copies_moving(const struct quorate_record *record)
{
    uint32_t more = record->copies > record->replicas ? record->copies - record->replicas
                                                      : record->replicas - record->copies;
    size_t moving = record->move_count + (size_t)more * record->shards;

    for (uint32_t shard = 0; record->rows && shard < record->shards; shard++)
        moving -= record->rows[shard].ready;
    return moving;
}

// Removing a member is a topology change. It needs the votes of a majority, and enough members for
// all replicas; the first change also needs every other member. A replacement needs none of that.
const char *lost_advice(const struct cluster_report *report, const char *name)
{
    const struct topology *topology = report->topology;
    uint32_t members = 0, votes = 0, staying = 0;
    const char *node = name, *advice;
    struct buffer text = {0};

    for (uint32_t i = 0; i < report->count; i++) {
        const struct cluster_member *member = &report->members[i];

        if (!member->is_expected)
            continue;
        if (strcmp(cluster_member_name(member), name) == 0)
            node = cluster_member_name(member->first);
        members += 1;
        if (member->err || member->status.disk_stalled)
            continue;
        votes += !member->status.vote_lost;
        staying += member->view.member.role == ROLE_MEMBER && member->view.member.weight;
    }
    buffer_add_format(&text, "start a new node with quorate-node --replace ");
    text_add_quoted(&text, node);
    if (votes > members / 2 && staying >= topology->replicas && staying >= topology->copies &&
        topology->epoch != 1)
        buffer_add_format(&text, ", or run: %s",
                          suggest_command("cluster plan remove %s --dead", name));
    advice = arena_text(report->arena, "%.*s", (int)text.size, (const char *)text.data);
    buffer_done(&text);
    return advice;
}

const char *moves_given_up(const struct survey *survey, const struct topology *topology)
{
    const struct cluster_report *report = &survey->report;
    const char *lines = "";

    for (uint32_t i = 0; i < report->topology->member_count; i++) {
        const struct member *member = &report->topology->members[i];

        if (member->role == ROLE_DEAD && topology_member(topology, member->id) < 0)
            lines = arena_text(report->arena,
                               "%sthis second removal gives up the writes that only %s has\n",
                               lines, member->name);
    }
    if (!*lines || !report->diagnosis.lacks_most)
        return lines;
    return arena_text(report->arena, "%s%s\n", lines, diagnosis_unfound(&report->diagnosis));
}

static const char *down_text(const struct cluster_report *report, const struct move *move)
{
    struct arena *arena = report->arena;
    const char *name = move_member_name(report, move->down);
    const char *state = report->members[move->down].err == ERR_TIMEOUT
                            ? "is not responding: check its log"
                            : arena_text(arena, "is down: start it; if it is permanently lost: %s",
                                         lost_advice(report, name));

    if (move->kind == MOVE_LEAVE)
        return arena_text(arena, "may hold writes that others lack and %s", state);
    if (move->kind == MOVE_COPY && move->down == move->from)
        return arena_text(arena, "%s must complete the handoff but %s", name, state);
    if (move->kind != MOVE_WORD)
        return arena_text(arena, "%s %s", name, state);
    if (move->down == move->to)
        return arena_text(arena, "%s is the new owner and %s", name, state);
    return arena_text(arena, "%s is waiting for handoff from %s, which %s",
                      move_member_name(report, move->to), name, state);
}

// NULL if the move proceeds by itself. `member` receives the replicas, or else gives them up.
static const char *obstacle_text(const struct cluster_report *report, const struct move *move,
                                 const struct cluster_member *member)
{
    const char *stalled = move_member_name(report, move->stalled);

    if ((move->kind == MOVE_MORE || move->kind == MOVE_LESS) && !member->is_expected)
        return arena_text(report->arena,
                          "%s is dead and cannot hand them off: add another node, together "
                          "with the plan step copies %u",
                          cluster_member_name(member), report->topology->replicas);
    if (move->down != MEMBER_NONE)
        return down_text(report, move);
    if (move->stalled != MEMBER_NONE)
        return arena_text(report->arena,
                          "the disk of %s is stalled: check it; if it is permanently lost, kill "
                          "that node, and then: %s",
                          stalled, lost_advice(report, stalled));
    if ((move->kind == MOVE_COPY || move->kind == MOVE_MORE) && member->status.refusal)
        return arena_text(report->arena, "%s refuses writes: %s", cluster_member_name(member),
                          err_text(member->status.refusal));
    return NULL;
}

static const char *progress_text(const struct survey *survey, const struct move *move,
                                 const struct cluster_member *member)
{
    struct arena *arena = survey->report.arena;
    const char *name = cluster_member_name(member);
    uint64_t after;

    if (move->is_ready)
        return "ready; waiting for the other members";
    if (move->kind == MOVE_WORD)
        return arena_text(arena, "%s is taking over", name);
    if (move->kind == MOVE_LESS)
        return arena_text(arena, "the other owners are catching up with %s", name);
    if (move->kind == MOVE_LEAVE)
        return arena_text(arena, "is handing off its remaining data (%u shards) before it leaves",
                          member->status.guest_shards);
    if (member->status.shards_lost)
        return arena_text(arena, "%s is receiving only those whose shards are not lost", name);
    after = forecast_keys(survey, move->to);
    if (member->status.keys >= after) // it also gives up replicas, so its keys show no progress
        return arena_text(arena, "%s is receiving them", name);
    return arena_text(arena, "%s is receiving them and holds %" PRIu64 " of about %" PRIu64 " keys",
                      name, member->status.keys, after);
}

// Returns whether too few members can vote on the next topology.
static bool majority_is_down(const struct cluster_report *report, struct moving *out)
{
    uint32_t voters = 0, down = 0, new_disks = 0;

    *out = (struct moving){.from = "", .to = "", .stuck = true};
    for (uint32_t i = 0; i < report->count; i++) {
        const struct cluster_member *member = &report->members[i];

        voters += member->is_expected;
        new_disks += member->is_expected && member->status.vote_lost;
        if (cluster_member_is_down(member))
            out->from = arena_text(report->arena, "%s%s%s", out->from, down++ ? ", " : "",
                                   cluster_member_name(member));
    }
    out->text = arena_text(
        report->arena,
        "%u of %u members are down%s, and each topology change needs a majority: start them", down,
        voters, new_disks ? ", others have new disks and cannot vote yet" : "");
    return down && voters - down - new_disks <= voters / 2;
}

// Without a survey, only the moves that are stuck get a text.
static struct moves moves_describe(const struct cluster_report *report, const struct survey *survey)
{
    struct move *moves;
    uint32_t count = moves_list(report, &moves);
    struct moving *items = arena_new(report->arena, (count + 1) * sizeof *items);

    for (uint32_t i = 0; i < count; i++) {
        const struct move *move = &moves[i];
        const struct cluster_member *member =
            &report->members[move->to == MEMBER_NONE ? move->from : move->to];
        const char *obstacle = move->is_ready ? NULL : obstacle_text(report, move, member);

        items[i] = (struct moving){
            .from = move_member_name(report, move->from),
            .to = move_member_name(report, move->to),
            .copies = move->copies,
            .text = obstacle || !survey ? obstacle : progress_text(survey, move, member),
            .stuck = obstacle};
    }
    return (struct moves){items, count + (count && majority_is_down(report, &items[count]))};
}

struct moves cli_moves(const struct survey *survey)
{
    return moves_describe(&survey->report, survey);
}

const char *moves_blocked(const struct survey *survey, const struct topology *topology)
{
    struct cluster_report report = cluster_report_begin(topology, NULL, 0, survey->report.arena);
    struct buffer lines = {0};
    struct moves moves;
    const char *text;

    for (uint32_t i = 0; i < report.count; i++) {
        const struct cluster_member *now =
            cluster_report_find(&survey->report, topology->members[i].id);

        // The planner accepts a new member only if it is connected.
        report.members[i].err = now && now->view.owner ? now->err : 0;
        if (now)
            report.members[i].status = now->status;
    }
    moves = moves_describe(&report, NULL);
    for (size_t i = 0; i < moves.count; i++) {
        if (!moves.items[i].stuck)
            continue;
        moving_text(&moves.items[i], &lines);
        buffer_add_u8(&lines, '\n');
    }
    buffer_add_u8(&lines, 0);
    text = arena_text(report.arena, "%s", (const char *)lines.data);
    buffer_done(&lines);
    return text;
}

void moving_text(const struct moving *moving, struct buffer *out)
{
    const char *copies = moving->copies == 1 ? "replica" : "replicas";

    if (!moving->copies)
        buffer_add_format(out, "%s: %s", moving->from, moving->text);
    else if (!*moving->from)
        buffer_add_format(out, "%u %s to add on %s: %s", moving->copies, copies, moving->to,
                          moving->text);
    else if (!*moving->to)
        buffer_add_format(out, "%u %s to remove from %s: %s", moving->copies, copies, moving->from,
                          moving->text);
    else
        buffer_add_format(out, "%u %s from %s to %s: %s", moving->copies, copies, moving->from,
                          moving->to, moving->text);
}
