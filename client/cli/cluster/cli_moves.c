// SPDX-License-Identifier: Apache-2.0
// A copy that changes hands is in one of two states. Its heir receives it: both the heir and the
// present owner must be there in the end. Or the heir has become the owner, and needs the word of
// others before it answers. Who is away says what to do.
#include "client/cli/cluster/cli_moves.h"

#include "base/err.h"
#include "client/cli/cluster/cli_forecast.h"

#include <inttypes.h>
#include <stdlib.h>

static bool is_dead(const struct quorate_share *share)
{
    return strcmp(share->role, "dead") == 0;
}

static bool is_leaving(const struct quorate_share *share)
{
    return strcmp(share->role, "leaving") == 0;
}

static bool is_away(const struct survey *survey, const struct quorate_share *share)
{
    const struct row *row = survey_find(survey, share->id);

    return !row || row->err;
}

static bool can_vote(const struct row *row)
{
    return row && !row->err && !row->removed && !row->status.vote_lost;
}

// Removing a member is a topology change. It needs the votes of a majority, and enough members for
// all replicas; the first change also needs every other member. A replacement needs none of that.
const char *lost_advice(const struct survey *survey, const char *name, struct arena *arena)
{
    uint32_t members = 0, votes = 0, staying = 0;
    const char *node = name;

    for (size_t i = 0; i < survey->topology.member_count; i++) {
        const struct row *row = &survey->rows[i];

        if (!row->member.owner || row->removed)
            continue;
        if (strcmp(row->member.name, name) == 0)
            node = row->first->member.name;
        members += 1;
        votes += can_vote(row);
        staying += !row->err && !row->leaving && row->member.weight;
    }
    if (votes <= members / 2 || staying < survey->topology.replicas || survey->topology.epoch == 1)
        return arena_text(arena, "start a new node with quorate-node --replace %s", node);
    return arena_text(arena, "quorate cluster plan remove %s --dead", name);
}

// The end of a sentence about one that is away.
static const char *away_text(const struct survey *survey, const struct quorate_share *share,
                             struct arena *arena)
{
    const struct row *row = survey_find(survey, share->id);

    if (row && row->err == ERR_TIMEOUT)
        return "is not responding: check its log";
    return arena_text(arena, "is down: start it; if it is permanently lost: %s",
                      lost_advice(survey, share->name, arena));
}

// ---- groups -------------------------------------------------------------------------------------

static int by_pointer(const void *a, const void *b)
{
    return (a > b) - (a < b);
}

static int move_order(const void *a, const void *b)
{
    const struct quorate_move *left = *(const struct quorate_move *const *)a;
    const struct quorate_move *right = *(const struct quorate_move *const *)b;
    int order = by_pointer(left->owner, right->owner);

    if (!order)
        order = by_pointer(left->heir, right->heir);
    if (!order)
        order = (left->need_count > right->need_count) - (left->need_count < right->need_count);
    for (size_t i = 0; !order && i < left->need_count; i++)
        order = by_pointer(left->needs[i], right->needs[i]);
    return order;
}

static const struct quorate_move **moves_sorted(const struct quorate_record *record,
                                                struct arena *arena)
{
    const struct quorate_move **sorted = arena_new(arena, record->move_count * sizeof *sorted);

    for (size_t i = 0; i < record->move_count; i++)
        sorted[i] = &record->moves[i];
    if (record->move_count)
        qsort(sorted, record->move_count, sizeof *sorted, move_order);
    return sorted;
}

// ---- reasons ------------------------------------------------------------------------------------

static const char *names_join(const struct quorate_move *move, struct arena *arena)
{
    const char *names = "";

    for (size_t i = 0; i < move->need_count; i++)
        names = arena_text(arena, "%s%s%s", names, i ? ", " : "", move->needs[i]->name);
    return names;
}

// The owner has followed somebody: it answers when it has heard these.
static void follower_look(const struct survey *survey, const struct quorate_move *move,
                          struct arena *arena, struct moving *out)
{
    const struct quorate_share *away = is_away(survey, move->owner) ? move->owner : NULL;

    out->from = names_join(move, arena);
    out->to = move->owner->name;
    if (away)
        out->text = arena_text(arena, "%s is the new owner and %s", away->name,
                               away_text(survey, away, arena));
    for (size_t i = 0; !away && i < move->need_count; i++) {
        if (!is_away(survey, move->needs[i]))
            continue;
        away = move->needs[i];
        out->text = arena_text(arena, "%s is waiting for handoff from %s, which %s", out->to,
                               away->name, away_text(survey, away, arena));
    }
    if (!away)
        out->text = arena_text(arena, "%s is taking over", out->to);
    out->stuck = away;
}

// How far it is. One that gives up copies as well holds more than it will, and that tells nothing.
static const char *receiver_text(const struct quorate_record *record, const struct survey *survey,
                                 const struct quorate_share *share, struct arena *arena)
{
    uint64_t held = survey_find(survey, share->id)->status.keys;
    uint64_t after = forecast_keys(record, survey, share);

    if (held >= after)
        return arena_text(arena, "%s is receiving them", share->name);
    return arena_text(arena, "%s is receiving them and holds %" PRIu64 " of about %" PRIu64 " keys",
                      share->name, held, after);
}

static void heir_look(const struct quorate_record *record, const struct survey *survey,
                      const struct quorate_move *move, struct arena *arena, struct moving *out)
{
    const struct row *heir = survey_find(survey, move->heir->id);

    out->from = move->owner->name;
    out->to = move->heir->name;
    out->stuck = true;
    if (is_away(survey, move->heir)) {
        out->text = arena_text(arena, "%s %s", out->to, away_text(survey, move->heir, arena));
    } else if (heir->status.refusal) {
        out->text = arena_text(arena, "%s refuses writes: %s", out->to,
                               quorate_err_text(heir->status.refusal));
    } else if (!is_dead(move->owner) && is_away(survey, move->owner)) {
        out->text = arena_text(arena, "%s must complete the handoff but %s", out->from,
                               away_text(survey, move->owner, arena));
    } else {
        out->text = receiver_text(record, survey, move->heir, arena);
        out->stuck = false;
    }
}

// ---- one copy more of each shard, or one less ---------------------------------------------------

// An owner that is away, of the shards for which this member has something to do.
static const struct quorate_share *row_owner_away(const struct quorate_record *record,
                                                  const struct survey *survey,
                                                  const struct quorate_share *share)
{
    for (uint32_t shard = 0; shard < record->shards; shard++) {
        const uint16_t *owners = &record->owners[(size_t)shard * record->replicas];

        if (record->rows[shard].member != share || record->rows[shard].ready)
            continue;
        for (uint32_t rank = 0; rank < record->replicas; rank++) {
            const struct quorate_share *owner = &record->members[owners[rank]];

            if (!is_dead(owner) && is_away(survey, owner))
                return owner;
        }
    }
    return NULL;
}

// What the member's part of the change waits for.
static void row_look(const struct quorate_record *record, const struct survey *survey,
                     const struct quorate_share *share, struct arena *arena, struct moving *out)
{
    bool more = record->copies > record->replicas;
    const struct row *row = survey_find(survey, share->id);
    const struct quorate_share *away =
        is_away(survey, share) ? share : row_owner_away(record, survey, share);

    out->stuck = true;
    if (is_dead(share)) {
        out->text = arena_text(arena,
                               "%s is dead and cannot hand them off: add another node, together "
                               "with quorate cluster plan copies %u",
                               share->name, record->replicas);
    } else if (away) {
        out->text = arena_text(arena, "%s %s", away->name, away_text(survey, away, arena));
    } else if (more && row->status.refusal) {
        out->text = arena_text(arena, "%s refuses writes: %s", share->name,
                               quorate_err_text(row->status.refusal));
    } else {
        out->text =
            more ? receiver_text(record, survey, share, arena)
                 : arena_text(arena, "the other owners are catching up with %s", share->name);
        out->stuck = false;
    }
}

// All shards have the copy more, or less, at one time, when the last member is ready.
static bool rows_look(const struct quorate_record *record, const struct survey *survey,
                      const struct quorate_share *share, struct arena *arena, struct moving *out)
{
    bool more = record->copies > record->replicas;
    uint32_t ready = 0, count = 0;

    for (uint32_t shard = 0; record->rows && shard < record->shards; shard++) {
        count += record->rows[shard].member == share;
        ready += record->rows[shard].member == share && record->rows[shard].ready;
    }
    *out = (struct moving){.from = more ? "" : share->name,
                           .to = more ? share->name : "",
                           .copies = ready < count ? count - ready : count,
                           .text = "ready; waiting for the other members"};
    if (ready < count)
        row_look(record, survey, share, arena, out);
    return count;
}

// ---- members ------------------------------------------------------------------------------------

// One that owns nothing any more leaves when the owners have all that it holds.
static bool leaver_look(const struct survey *survey, const struct quorate_share *share,
                        struct arena *arena, struct moving *out)
{
    const struct row *row = survey_find(survey, share->id);

    if (!is_leaving(share) || share->copies)
        return false;
    *out = (struct moving){.from = share->name, .to = "", .stuck = is_away(survey, share)};
    if (out->stuck)
        out->text = arena_text(arena, "may hold writes that others lack and %s",
                               away_text(survey, share, arena));
    else
        out->text =
            arena_text(arena, "is handing off its remaining data (%u shards) before it leaves",
                       row->status.guest_shards);
    return true;
}

// Each change is accepted by more than half of the members; those declared dead do not count.
static bool majority_look(const struct quorate_record *record, const struct survey *survey,
                          struct arena *arena, struct moving *out)
{
    const char *names = "";
    uint32_t voters = 0, away = 0, new_disks = 0;

    for (size_t i = 0; i < record->member_count; i++) {
        const struct quorate_share *share = &record->members[i];

        voters += !is_dead(share);
        if (is_dead(share) || can_vote(survey_find(survey, share->id)))
            continue;
        new_disks += !is_away(survey, share);
        if (!is_away(survey, share))
            continue;
        names = arena_text(arena, "%s%s%s", names, away ? ", " : "", share->name);
        away += 1;
    }
    *out = (struct moving){.from = names, .to = "", .stuck = true};
    out->text = arena_text(
        arena, "%u of %u members are down%s, and each topology change needs a majority: start them",
        away, voters, new_disks ? ", others have new disks and cannot vote yet" : "");
    return away && voters - away - new_disks <= voters / 2;
}

void cli_moves(const struct quorate_record *record, const struct survey *survey,
               struct arena *arena, struct moves *out)
{
    const struct quorate_move **sorted = moves_sorted(record, arena);

    *out = (struct moves){0};
    out->items =
        arena_new(arena, (record->move_count + 2 * record->member_count + 1) * sizeof *out->items);
    for (size_t i = 0; i < record->move_count; i++) {
        if (i == 0 || move_order(&sorted[i - 1], &sorted[i])) {
            struct moving *moving = &out->items[out->count++];

            if (sorted[i]->need_count)
                follower_look(survey, sorted[i], arena, moving);
            else
                heir_look(record, survey, sorted[i], arena, moving);
        }
        out->items[out->count - 1].copies += 1;
    }
    for (size_t i = 0; i < record->member_count; i++)
        out->count +=
            rows_look(record, survey, &record->members[i], arena, &out->items[out->count]);
    for (size_t i = 0; i < record->member_count; i++)
        out->count += leaver_look(survey, &record->members[i], arena, &out->items[out->count]);
    if (out->count)
        out->count += majority_look(record, survey, arena, &out->items[out->count]);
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
