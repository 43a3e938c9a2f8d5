// SPDX-License-Identifier: Apache-2.0
// The checker that also holds under faults. Each write leaves a mark of its own in a value (a
// letter, or a bit of a counter), so a reply names the writes that it has seen. For each element of
// a key, the checker asks which writes a reply may show and which it must show:
//
//   may    the write was not refused, began before the reply, and was not certainly removed
//   must   the write was acknowledged before the command began, and nothing can have removed it
//
// Removals and "must" apply only where the command has to see every acknowledged write.
#include "sim/redis/history.h"

#include "node/data/typed.h"

#include <inttypes.h>

// One element of a key, as one command sees it.
struct sight {
    const struct redis_key *key;
    const struct redis_rules *rules;
    const struct redis_op *ops, *end;
    const struct redis_op *by;
    uint32_t element;
    bool is_firm; // it has to see every acknowledged write
};

// ---- what a write does --------------------------------------------------------------------------

static bool found_something(const struct redis_op *op)
{
    return op->action.shape == SHAPE_VALUES ? op->result.present : op->result.number;
}

// False if the reply says that the command changed nothing.
static bool may_apply(const struct redis_op *op)
{
    const struct redis_action *action = &op->action;

    if (!redis_op_writes(op) || op->result.error)
        return false;
    if (op->outcome == OUTCOME_UNKNOWN || action->condition == IF_ALWAYS)
        return true;
    return found_something(op) != (action->shape == SHAPE_VALUES && action->condition == IF_ABSENT);
}

static bool touches(const struct sight *sight, const struct redis_op *op)
{
    return op->action.elements >> sight->element & 1 && may_apply(op);
}

static bool creates(const struct sight *sight, const struct redis_op *op)
{
    enum redis_kind wanted = sight->by->action.kind;

    return op->action.verb < VERB_REMOVE && touches(sight, op) &&
           (!wanted || wanted == op->action.kind || sight->by->action.shape == SHAPE_DONE) &&
           (op != sight->by || op->action.shape == SHAPE_RESULT);
}

// It writes a value that is derived from the one that it read.
static bool rewrites(const struct redis_op *op)
{
    return op->action.verb != VERB_PUT && op->action.verb != VERB_REMOVE;
}

static bool is_increment(const struct redis_op *op)
{
    return op->action.verb == VERB_ADD && !op->is_conditional;
}

static bool is_script_expiry(const struct redis_op *op)
{
    return op->is_script &&
           (op->action.verb == VERB_EXPIRE || (op->action.verb == VERB_ADD && op->action.ttl));
}

static bool sets_near_expiry(const struct sight *sight, const struct redis_op *op)
{
    return op->ttl_ms || (op->action.ttl && sight->rules->skews_clocks);
}

// ---- may ----------------------------------------------------------------------------------------

// Under faults, a write that read the element before a removal can bring the old value back. A
// counter also counts on both sides of a partition, where the removal may not have arrived.
static bool may_be_undone(const struct sight *sight, const struct redis_op *removal)
{
    for (const struct redis_op *op = sight->ops; op < sight->end; op++) {
        uint64_t until = is_increment(op) ? sight->by->ended : removal->ended;

        if (touches(sight, op) && rewrites(op) && op->ended >= removal->began &&
            op->began <= until && !(op->is_calm && removal->is_calm))
            return true;
    }
    return false;
}

// Whether the reply proves that the removal found this element.
static bool has_found(const struct sight *sight, const struct redis_op *removal)
{
    switch (removal->action.shape) {
    case SHAPE_EXISTS:
        return removal->result.number && sight->key->role & (ROLE_TEXT | ROLE_COUNTER);
    case SHAPE_OLD:
        return removal->result.number == redis_weight(removal->action.elements);
    case SHAPE_NAMES:
    case SHAPE_VALUES:
        return removal->result.present >> sight->element & 1;
    default:
        return false;
    }
}

// A removal leaves an expired value to the sweep. Until then, a node whose time lags, or that does
// not know the time yet, still shows the value. On a healthy cluster, order.c limits the lag.
static bool may_have_expired(const struct sight *sight, const struct redis_op *write,
                             const struct redis_op *removal)
{
    bool resets_ttl = write->action.verb == VERB_PUT && write->action.kind == REDIS_STRING &&
                      !write->action.keeps_ttl;

    for (const struct redis_op *op = sight->ops; op < sight->end; op++) {
        if (sets_near_expiry(sight, op) && may_apply(op) && op->began <= removal->ended &&
            (op->ended >= write->began || !resets_ttl))
            return true;
    }
    return false;
}

static bool supersedes(const struct sight *sight, const struct redis_op *op,
                       const struct redis_op *write)
{
    if (!touches(sight, op) || !(op->is_faultless || sight->rules->quorums_meet))
        return false;
    if (op->action.verb == VERB_REMOVE)
        return has_found(sight, op) || !may_have_expired(sight, write, op);
    return op->action.verb == VERB_PUT && !sight->rules->skews_clocks;
}

static bool may_show(const struct sight *sight, const struct redis_op *write)
{
    if (!creates(sight, write) || write->began > sight->by->ended)
        return false;
    for (const struct redis_op *op = sight->ops; sight->is_firm && op < sight->end; op++) {
        if (op->began > write->ended && op->ended < sight->by->began &&
            supersedes(sight, op, write) && !may_be_undone(sight, op))
            return false;
    }
    return true;
}

// ---- must ---------------------------------------------------------------------------------------

// An increment is added to the value that its coordinator has. Under faults that value may already
// have been replaced, deleted or given a new expiry, and then the increment is lost with it. The
// increment's reply reveals the first two cases.
//
// A script's increment replaces nothing. Its expiry replaces only what it has read from a majority,
// which includes every increment that the owners had acknowledged before it began.
static bool may_have_missed(const struct sight *sight, const struct redis_op *increment,
                            const struct redis_op *op)
{
    int64_t total = 0;

    if (!is_increment(increment) || increment->is_calm)
        return false;
    if (is_script_expiry(op))
        return op->began <= increment->ended || !sight->rules->quorums_meet;
    if (is_increment(op))
        return false;
    (void)typed_integer(slice_of_text(increment->result.values[sight->element]), &total);
    if (op->action.verb == VERB_REMOVE)
        return total != increment->action.amount;
    return op->action.verb == VERB_EXPIRE ||
           !((total + redis_bit_of(0) / 2) & redis_bit_of(op->action.index));
}

// A write that only fallback nodes have acknowledged can be missed by a later rewrite, which then
// wins by its timestamp. EXPIRE keeps the timestamp of a string, but a counter that was created by
// increments has the timestamp of the last one. A script's expiry gives a string a new timestamp.
static bool may_overtake(const struct sight *sight, const struct redis_op *op,
                         const struct redis_op *write)
{
    return !write->is_faultless && !sight->rules->quorums_meet && write->action.verb == VERB_PUT &&
           (is_script_expiry(op) ||
            (!is_increment(op) &&
             (op->action.verb != VERB_EXPIRE || sight->by->action.numeric >> sight->element & 1)));
}

// With `mark`, replacing the value counts as well as removing the element.
static bool may_erase(const struct sight *sight, const struct redis_op *op,
                      const struct redis_op *write, bool mark)
{
    bool skews = sight->rules->skews_clocks;

    if (op->began > sight->by->ended || !may_apply(op))
        return false;
    if (sets_near_expiry(sight, op)) // later writes inherit a time to live
        return true;
    if (op == write || !touches(sight, op))
        return false;
    if ((mark || op->action.verb == VERB_REMOVE) && may_have_missed(sight, write, op))
        return true;
    if (op->action.verb == VERB_REMOVE)
        return op->ended >= write->began && op != sight->by;
    if (!mark || (op->ended < write->began && !skews))
        return false;
    if (op->action.verb == VERB_PUT || op->action.verb == VERB_OVERLAY ||
        may_overtake(sight, op, write))
        return true;
    // Under faults the later of two concurrent rewrites wins. But increments are merged with each
    // other, and conditional writes are ordered among themselves.
    return !(op->is_calm && write->is_calm) && (op->began <= write->ended || skews) &&
           !(is_increment(op) && is_increment(write)) &&
           !(op->is_conditional && write->is_conditional);
}

static bool must_show(const struct sight *sight, const struct redis_op *write, bool mark)
{
    if (!sight->is_firm || !creates(sight, write) || write->ended >= sight->by->began)
        return false;
    for (const struct redis_op *op = sight->ops; op < sight->end; op++) {
        if (may_erase(sight, op, write, mark))
            return false;
    }
    return true;
}

// ---- elements -----------------------------------------------------------------------------------

// The elements among those that the command names which it may find, and which it must find.
static void bounds(struct sight *sight, unsigned *out_may, unsigned *out_must)
{
    const struct redis_action *action = &sight->by->action;
    // To SETNX, a hash or a set also counts as an existing key.
    unsigned named =
        action->kind == REDIS_STRING && action->shape == SHAPE_DONE ? REDIS_ALL : action->elements;

    *out_may = *out_must = 0;
    for (sight->element = 0; sight->element < REDIS_ELEMENTS; sight->element++) {
        unsigned bit = 1u << sight->element;

        for (const struct redis_op *op = sight->ops; named & bit && op < sight->end; op++) {
            *out_may |= !(*out_may & bit) && may_show(sight, op) ? bit : 0;
            *out_must |= !(*out_must & bit) && must_show(sight, op, false) ? bit : 0;
        }
    }
}

static const char *check_letters(const struct sight *sight, const char *value)
{
    size_t unexplained = 0;

    for (const char *at = value; *at; at++)
        unexplained += *at >= 'A';
    for (const struct redis_op *op = sight->ops; op < sight->end; op++) {
        const char *at = strchr(value, redis_letter_of(op->action.index));

        if (!creates(sight, op) || op->action.verb == VERB_ADD)
            continue;
        if (at && may_show(sight, op))
            unexplained -= 1;
        if (!at && must_show(sight, op, true))
            return "lacks an acknowledged write";
    }
    return unexplained ? "shows a write that was refused, removed or repeated" : NULL;
}

static const char *check_number(const struct sight *sight, const char *value)
{
    int64_t number, low, least = 0, most = 0;

    if (!typed_integer(slice_of_text(value), &number))
        return "shows a counter that is not a number";
    low = ((number + redis_bit_of(0) / 2) & (redis_bit_of(0) - 1)) - redis_bit_of(0) / 2;
    number -= low;
    for (const struct redis_op *op = sight->ops; op < sight->end; op++) {
        int64_t amount = op->action.amount, bit = redis_bit_of(op->action.index);
        bool may = may_show(sight, op), must = must_show(sight, op, true);

        if (amount == 1 || amount == -1) {
            least += (amount > 0 ? must : may) * amount;
            most += (amount > 0 ? may : must) * amount;
        } else if (may && number & bit) {
            number -= bit;
        } else if (must) {
            return "lacks an acknowledged increment";
        }
    }
    if (low < least || low > most)
        return "shows a total that the INCR and DECR commands cannot explain";
    return number ? "shows an increment that was refused, removed or repeated" : NULL;
}

static const char *check_values(struct sight *sight)
{
    const struct redis_op *by = sight->by;
    const char *why = NULL;

    for (uint32_t i = 0; !why && i < REDIS_ELEMENTS; i++) {
        if (!((by->action.elements & by->result.present) >> i & 1))
            continue;
        sight->element = i;
        why = (by->action.numeric >> i & 1 ? check_number : check_letters)(sight,
                                                                           by->result.values[i]);
    }
    return why;
}

// ---- replies ------------------------------------------------------------------------------------

static const char *const unexplained = "finds data that was never written, or was removed";
static const char *const missed = "misses data that was acknowledged";

static const char *check_existence(bool exists, unsigned may, unsigned must)
{
    return exists && !may ? unexplained : !exists && must ? missed : NULL;
}

static const char *check_count(int64_t count, unsigned may, unsigned must)
{
    return count > redis_weight(may) ? unexplained : count < redis_weight(must) ? missed : NULL;
}

static const char *check_ttl(const struct sight *sight)
{
    int64_t units = sight->by->result.number;
    bool is_known = units <= 0 || sight->rules->skews_clocks;

    for (const struct redis_op *op = sight->ops; op < sight->end; op++)
        is_known |= op->action.ttl == units && may_apply(op);
    return is_known ? NULL : "shows a time to live that was refused or never set";
}

static const char *check_condition(const struct redis_op *op, unsigned may, unsigned must)
{
    if (op->action.condition == IF_ABSENT)
        return check_existence(!op->result.number, may, must);
    if (op->action.condition == IF_PRESENT || op->result.number)
        return check_existence(op->result.number, may, must);
    return NULL;
}

static const char *check_reply(struct sight *sight)
{
    const struct redis_op *op = sight->by;
    int64_t number = op->result.number;
    unsigned may, must, present = op->result.present & op->action.elements;
    unsigned whole = op->is_partial ? present & ~(1u << REDIS_BULK) : present;

    if (op->result.error)
        return sight->key->role == ROLE_MIXED ? NULL : "reports a value of the wrong type";
    bounds(sight, &may, &must);
    switch (op->action.shape) {
    case SHAPE_OK:
        return NULL;
    case SHAPE_DONE:
        return check_condition(op, may, must);
    case SHAPE_NEW:
        return check_count(redis_weight(op->action.elements) - number, may, must);
    case SHAPE_OLD:
        return check_count(number, may, must);
    case SHAPE_TTL:
        return check_ttl(sight) ? check_ttl(sight) : check_existence(number != -2, may, must);
    case SHAPE_LENGTH:
        return op->action.verb == VERB_READ ? check_existence(number, may, must) : NULL;
    case SHAPE_EXISTS:
    case SHAPE_TYPE:
        return check_existence(number, may, must);
    default:
        if (present & ~may || must & ~whole)
            return present & ~may ? unexplained : missed;
        return op->action.shape == SHAPE_NAMES ? NULL : check_values(sight);
    }
}

// An increment or a member is added on both sides of a partition, so its reply may be out of date.
// A script always reads from a majority.
static bool needs_quorum(const struct redis_op *op)
{
    return op->is_script || (!is_increment(op) && op->action.shape != SHAPE_NEW);
}

static struct sight sight_of(const struct redis_key *key, const struct redis_rules *rules,
                             const struct redis_op *by)
{
    struct sight sight = {.key = key, .rules = rules, .by = by};
    uint32_t count;

    sight.ops = redis_ops(key, &count);
    sight.end = count ? sight.ops + count : sight.ops;
    sight.is_firm = key->role != ROLE_MIXED &&
                    (by->is_calm || by->is_final ||
                     ((by->is_faultless || rules->quorums_meet) && needs_quorum(by)));
    return sight;
}

// The previous final read of the same kind, through another node.
static const char *check_alike(const struct sight *sight)
{
    const struct redis_op *by = sight->by;

    for (const struct redis_op *op = sight->ops; by->is_final && op < by; op++) {
        if (op->action.ttl && sight->rules->skews_clocks)
            return NULL; // it may run out at any time
        if (op->is_final && op->outcome == OUTCOME_ANSWERED && op->text == by->text &&
            !redis_results_agree(&by->action, &op->result, &by->result))
            return "differs from another node's reply after healing";
    }
    return NULL;
}

void redis_check_truth(const struct redis_key *key, const struct redis_rules *rules,
                       struct verdict *verdict)
{
    uint32_t count;
    const struct redis_op *ops = redis_ops(key, &count);

    for (uint32_t i = 0; i < count; i++) {
        struct sight sight = sight_of(key, rules, &ops[i]);
        const char *why;

        if (ops[i].outcome != OUTCOME_ANSWERED)
            continue;
        verdict->reads_judged += sight.is_firm && ops[i].action.shape != SHAPE_OK;
        verdict->writes_judged += may_apply(&ops[i]);
        why = check_reply(&sight);
        why = why ? why : check_alike(&sight);
        if (!why)
            continue;
        verdict_add(verdict, VERDICT_REDIS, "k%" PRIu32 ": command %" PRIu32 " (%s) %s",
                    key->number, ops[i].command, ops[i].text, why);
        return;
    }
}

void redis_key_bounds(const struct redis_key *key, const struct redis_rules *rules,
                      const struct redis_op *read, bool *out_may, bool *out_must)
{
    struct sight sight = sight_of(key, rules, read);
    unsigned may, must;

    bounds(&sight, &may, &must);
    *out_may = may;
    *out_must = must;
}
