// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/board.h"

#include "node/data/group.h"
#include "node/data/hash.h"

#include <inttypes.h>

enum { SITUATIONS_MAX = 5000 }; // after which the search stops trying writes of unknown outcome

// ---- the sequential model -----------------------------------------------------------------------

static int rank_among(const struct board_op *op, const struct board_state *state, unsigned members,
                      int member)
{
    int rank = 0;

    for (int i = 0; i < BOARD_MEMBERS; i++) {
        int64_t apart = op->by_name ? 0 : state->scores[i] - state->scores[member];

        if (i != member && members >> i & 1 && state->scores[i])
            rank += (apart ? apart < 0 : i < member) != op->reverse;
    }
    return rank;
}

static unsigned selected_by(const struct board_op *op, const struct board_state *state)
{
    unsigned within = 0, selected = 0;
    int size;

    for (int i = 0; i < BOARD_MEMBERS; i++) {
        if (state->scores[i] >= op->low && state->scores[i] <= op->high)
            within |= op->members & 1u << i;
    }
    size = __builtin_popcount(within);
    for (int i = 0; i < BOARD_MEMBERS; i++) {
        int rank = rank_among(op, state, within, i);

        if (rank >= op->first + (op->first < 0 ? size : 0) &&
            rank <= op->last + (op->last < 0 ? size : 0))
            selected |= within & 1u << i;
    }
    return selected;
}

static bool shows_members(const struct board_op *op)
{
    return op->verb == BOARD_LIST || op->verb == BOARD_POP || op->verb == BOARD_PEEK ||
           op->verb == BOARD_INCREMENT;
}

static int64_t add_apply(const struct board_op *op, struct board_state *state)
{
    int64_t count = 0;

    for (int i = 0; i < BOARD_MEMBERS; i++) {
        int64_t old = state->scores[i];
        const bool holds[] = {true, !old, old, op->score > old, !old || op->score < old};

        if (op->members >> i & 1 && holds[op->condition]) {
            count += op->condition ? old != op->score : !old;
            state->scores[i] = op->score;
        }
    }
    return count;
}

// Returns whether the reply fits.
static bool op_apply(const struct board_op *op, struct board_state *state)
{
    int member = __builtin_ctz(op->members);
    bool removes = op->verb >= BOARD_REMOVE && op->verb <= BOARD_DELETE, fits = true;
    unsigned selected;

    if (op->verb == BOARD_ADD)
        return add_apply(op, state) == op->number;
    if (op->verb == BOARD_RANK)
        return op->number == (state->scores[member] ? rank_among(op, state, ~0u, member) : -1);
    if (op->verb == BOARD_INCREMENT)
        state->scores[member] += op->score;
    selected = selected_by(op, state);
    for (int i = 0; i < BOARD_MEMBERS; i++) {
        fits &= op->shown.scores[i] == (selected >> i & 1) * (op->by_name ? 1 : state->scores[i]);
        if (removes && selected >> i & 1)
            state->scores[i] = 0;
    }
    if (shows_members(op))
        return fits;
    return op->number == (op->verb == BOARD_DELETE ? selected != 0 : __builtin_popcount(selected));
}

// Searches for an order of the commands in `left`. `tried` has the situations that have failed.
static bool order_exists(const struct board *board, uint32_t left, struct board_state state,
                         struct table *tried)
{
    uint64_t situation = hash_128(slice_of(&state, sizeof state), left).low, first_end = UINT64_MAX;
    bool is_complete = true;

    if (table_find(tried, situation))
        return false;
    table_set(tried, situation, tried);
    for (uint32_t i = 0; i < board->count && board->ops[i].began <= first_end; i++) {
        struct board_state next = state;
        bool is_optional = board->ops[i].outcome == OUTCOME_UNKNOWN;

        if (!(left >> i & 1) || (is_optional && tried->count > SITUATIONS_MAX))
            continue;
        is_complete &= is_optional;
        if ((op_apply(&board->ops[i], &next) || is_optional) &&
            order_exists(board, left & ~(1u << i), next, tried))
            return true;
        first_end = board->ops[i].ended < first_end ? board->ops[i].ended : first_end;
    }
    return is_complete;
}

static bool is_sequential(const struct board *board)
{
    struct table tried = {0};
    uint32_t commands = 0;
    bool exists;

    for (uint32_t i = 0; i < board->count; i++) {
        const struct board_op *op = &board->ops[i];

        if (op->outcome != OUTCOME_REFUSED &&
            op->verb < (op->outcome == OUTCOME_UNKNOWN ? BOARD_LIST : BOARD_PEEK))
            commands |= 1u << i;
    }
    exists = order_exists(board, commands, (struct board_state){0}, &tried);
    table_done(&tried);
    return exists;
}

// ---- one member under faults --------------------------------------------------------------------

struct sighting {
    const struct board_op *ops, *end;
    const struct board_op *read;
    int member;
    bool ignores_stamps; // an earlier score may win over a later one
    bool ignores_acks;   // an acknowledged write may be lost
};

static bool may_precede(const struct sighting *seen, const struct board_op *write,
                        const struct board_op *later)
{
    return write != later && write->verb < BOARD_LIST && write->members >> seen->member & 1 &&
           write->outcome != OUTCOME_REFUSED && write->began <= later->ended;
}

// Whether a command may have met another score than that of `add`.
static bool has_rival(const struct sighting *seen, const struct board_op *add,
                      const struct board_op *command)
{
    for (const struct board_op *op = seen->ops; op < seen->end; op++) {
        if (op != add && op->verb == BOARD_ADD && may_precede(seen, op, command) &&
            (op->ended >= add->began || seen->ignores_stamps))
            return true;
    }
    return false;
}

static bool replaces(const struct sighting *seen, const struct board_op *op,
                     const struct board_op *write)
{
    if (op->verb == BOARD_ADD)
        return !op->condition && !(seen->ignores_stamps && write->verb == BOARD_ADD);
    if (write->verb != BOARD_ADD)
        return false;
    if (op->verb == BOARD_POP)
        return op->shown.scores[seen->member];
    return op->first == 0 && op->last == -1 && write->score >= op->low &&
           write->score <= op->high && (op->high == INT64_MAX || !has_rival(seen, write, op));
}

// Whether the read may have found the state that this write left.
static bool explains(const struct sighting *seen, const struct board_op *write)
{
    const struct board_op *read = seen->read;
    struct board_state state = read->shown;
    int64_t shown = state.scores[seen->member];

    for (const struct board_op *op = seen->ops; op < seen->end && !seen->ignores_acks; op++) {
        if (may_precede(seen, op, read) && write->ended < op->began && op->ended < read->began &&
            replaces(seen, op, write))
            return false;
    }
    if (write->verb != BOARD_ADD)
        return !shown && (write->verb != BOARD_POP || write->outcome == OUTCOME_UNKNOWN ||
                          write->shown.scores[seen->member]);
    if (shown)
        return read->by_name ||
               (shown == write->score && shown >= read->low && shown <= read->high);
    state.scores[seen->member] = write->score;
    return read->first != 0 || read->last < -1 || !(selected_by(read, &state) >> seen->member & 1);
}

static bool score_is_explained(const struct sighting *seen)
{
    static const struct board_op beginning = {.verb = BOARD_DELETE};

    for (const struct board_op *op = seen->ops; op < seen->end; op++) {
        if (may_precede(seen, op, seen->read) && explains(seen, op))
            return true;
    }
    return explains(seen, &beginning);
}

static bool sum_is_explained(const struct sighting *seen)
{
    const struct board_op *read = seen->read;
    bool increments = read->verb == BOARD_INCREMENT;
    int64_t sum = read->shown.scores[seen->member], may = increments ? read->score : 0, must = may;

    if (read->by_name ||
        (!sum && (read->first != 0 || read->last != -1 || read->high != INT64_MAX)))
        return true;
    for (const struct board_op *op = seen->ops; op < seen->end; op++) {
        int64_t other = op->shown.scores[seen->member];

        if (!may_precede(seen, op, read))
            continue;
        may |= op->score;
        if (!seen->ignores_acks &&
            (op->ended < read->began || (increments && !(other & read->score))))
            must |= other;
    }
    return !(sum & ~may) && !(must & ~sum);
}

// ---- the verdict --------------------------------------------------------------------------------

static bool member_is_explained(struct sighting seen, bool has_sums, const char *name,
                                struct verdict *verdict)
{
    bool (*is_explained)(const struct sighting *) =
        has_sums ? sum_is_explained : score_is_explained;
    const char rest[] = {GROUP_SORTED, (char)('a' + seen.member), 0};
    const struct incidents *incidents = verdict->incidents;
    struct key key = incidents_key(incidents, "$redis.1", name, rest);

    if (!(seen.read->members >> seen.member & 1))
        return !seen.read->shown.scores[seen.member];
    if (is_explained(&seen))
        return true;
    seen.ignores_stamps =
        incidents_on_key(incidents, INCIDENT_STAMP_INVERTED, key.high, 0, seen.read->ended);
    if (is_explained(&seen))
        return verdict_exempts(verdict, EXEMPT_STAMP_INVERTED);
    seen.ignores_acks = incidents_on_key(incidents, INCIDENT_QUORUM_BROKEN | INCIDENT_DECLARED_DEAD,
                                         key.low, 0, seen.read->ended);
    return is_explained(&seen) && verdict_exempts(verdict, EXEMPT_QUORUM_LOST_DISK);
}

static void read_check(const struct board *board, const struct board_op *read, const char *name,
                       struct verdict *verdict)
{
    struct sighting seen = {.ops = board->ops, .end = board->ops + board->count, .read = read};
    bool has_sums = board->verbs >> BOARD_INCREMENT & 1;

    verdict->reads_judged += 1;
    if (read->is_disordered)
        verdict_add(verdict, VERDICT_REDIS,
                    "sorted set %s: the reply to command %" PRIu32 " is malformed or out of order",
                    name, read->command);
    if (has_sums && board->verbs >> BOARD_ADD & 1) // such scores do not name their writes
        return;
    for (; seen.member < BOARD_MEMBERS; seen.member++) {
        if (!member_is_explained(seen, has_sums, name, verdict))
            verdict_add(verdict, VERDICT_REDIS,
                        "sorted set %s: no write explains what command %" PRIu32
                        " shows of member %c",
                        name, read->command, 'a' + seen.member);
    }
}

void board_check(const struct board *board, const char *name, struct verdict *verdict)
{
    const struct incidents *incidents = verdict->incidents;
    uint64_t hash = incidents_key(incidents, "$redis.1", name, "").low;
    bool is_disturbed =
        incidents_on_key(incidents, INCIDENT_DISTURBED | INCIDENT_FALLBACK | INCIDENT_DECLARED_DEAD,
                         hash, 0, UINT64_MAX) ||
        incidents_on_key(incidents, INCIDENT_DISK_LOST | INCIDENT_MOVED, hash, board->ops->began,
                         UINT64_MAX);

    for (const struct board_op *op = board->ops; op < board->ops + board->count; op++) {
        is_disturbed |= op->outcome == OUTCOME_UNKNOWN && op->verb < BOARD_LIST;
        if (op->outcome == OUTCOME_ANSWERED && shows_members(op))
            read_check(board, op, name, verdict);
    }
    if (!is_sequential(board) &&
        !(is_disturbed && verdict_exempts(verdict, EXEMPT_REDIS_INTERLEAVED)))
        verdict_add(verdict, VERDICT_REDIS, "sorted set %s: its commands fit no sequential order",
                    name);
}
