// SPDX-License-Identifier: Apache-2.0
// The checker that also holds under faults. Each write leaves a mark of its own in a value (a
// letter, or a bit of a counter), so a reply names the writes that it has seen. For each element of
// a key, the checker asks which writes a reply may show and which it must show:
//
//   may    the write was not refused, began before the reply, and was not certainly removed
//   must   the write was acknowledged before the command began, and nothing can have removed it
//
// A reply is first checked without exemptions. If it fails, it is checked with all of them, and
// those that it cannot do without are counted.
#include "sim/faults/redis/history.h"

#include "node/data/typed.h"

#include <inttypes.h>

// One element of a key, as one command sees it.
struct sight {
    const struct redis_key *key;
    const struct redis_rules *rules;
    const struct redis_op *ops, *end;
    const struct redis_op *by;
    uint32_t element;
    const struct incidents *incidents;
    uint64_t allowed; // the set of exemptions that apply
    bool has_two_types;
    bool is_disturbed; // the key, by the end of the command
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

static bool resets_ttl(const struct redis_op *op)
{
    return op->action.verb == VERB_PUT && op->action.kind == REDIS_STRING && !op->action.keeps_ttl;
}

// ---- exemptions ---------------------------------------------------------------------------------

static bool allows(const struct sight *sight, enum exemption exemption)
{
    bool needs_disturbance =
        exemption == EXEMPT_REDIS_LOCAL || exemption == EXEMPT_REDIS_REWRITE_RACE ||
        exemption == EXEMPT_COORDINATOR_TOTAL || exemption == EXEMPT_REDIS_TWO_TYPES;

    if (needs_disturbance && !sight->is_disturbed)
        return false;
    return sight->allowed >> exemption & 1;
}

static bool key_had(const struct sight *sight, unsigned incidents, uint64_t from, uint64_t to)
{
    return incidents_on_key(sight->incidents, incidents, sight->key->hash, from, to);
}

// Only for incidents that are recorded by key, not by shard.
static bool element_had(const struct sight *sight, unsigned incidents, uint64_t from, uint64_t to)
{
    return incidents_on_key(sight->incidents, incidents, sight->key->element_hashes[sight->element],
                            from, to);
}

static bool listing_was_disturbed(const struct redis_key *key, const struct incidents *incidents,
                                  const struct redis_op *op)
{
    return op->is_listing &&
           incidents_on_key(incidents, INCIDENT_LISTING_DISTURBED, key->hash, op->began, op->ended);
}

// Whether the command ran at `local`, and another region had written the key by that time.
static bool has_crossed_regions(const struct redis_key *key, const struct redis_op *op,
                                uint64_t time)
{
    uint32_t count;
    const struct redis_op *ops = redis_ops(key, &count);

    for (uint32_t i = 0; op->is_local && i < count; i++) {
        if (redis_op_writes(&ops[i]) && ops[i].began <= time && ops[i].region != op->region)
            return true;
    }
    return false;
}

bool redis_was_disturbed(const struct redis_key *key, const struct incidents *incidents,
                         uint64_t time)
{
    uint32_t count;
    const struct redis_op *ops = redis_ops(key, &count);
    uint64_t since = time;

    for (uint32_t i = 0; i < count; i++) {
        const struct redis_op *op = &ops[i];

        if (op->began > time || op->action.verb == VERB_READ)
            continue;
        since = op->began && op->began < since ? op->began : since;
        if (op->outcome == OUTCOME_UNKNOWN || has_crossed_regions(key, op, time) ||
            listing_was_disturbed(key, incidents, op) ||
            (op->action.ttl &&
             incidents_on_key(incidents, INCIDENT_CLOCK_USED | INCIDENT_CLOCK_TRUSTED, key->hash, 0,
                              time)))
            return true;
    }
    return incidents_on_key(incidents,
                            INCIDENT_DISTURBED | INCIDENT_FALLBACK | INCIDENT_DECLARED_DEAD,
                            key->hash, 0, time) ||
           incidents_on_key(incidents, INCIDENT_DISK_LOST | INCIDENT_MOVED, key->hash, since, time);
}

static void sight_aim(struct sight *sight, const struct redis_op *by)
{
    sight->by = by;
    sight->is_disturbed = redis_was_disturbed(sight->key, sight->incidents, by->ended) ||
                          listing_was_disturbed(sight->key, sight->incidents, by) ||
                          has_crossed_regions(sight->key, by, by->ended);
}

static bool stamps_may_be_inverted(const struct sight *sight)
{
    return allows(sight, EXEMPT_STAMP_INVERTED) &&
           element_had(sight, INCIDENT_STAMP_INVERTED, 0, sight->by->ended);
}

// A long time to live lasts for days, so only a clock that is off by more can end it.
static bool sets_near_expiry(const struct sight *sight, const struct redis_op *op)
{
    if (op->ttl_ms || !op->action.ttl || !key_had(sight, INCIDENT_CLOCK_FAR, 0, sight->by->ended))
        return op->ttl_ms;
    return allows(sight, EXEMPT_EARLY_EXPIRY) &&
           key_had(sight, INCIDENT_CLOCK_TRUSTED, 0, sight->by->ended);
}

// Compare-and-set uses a global majority, which need not overlap that of a region.
static bool is_regional(const struct sight *sight, const struct redis_op *op)
{
    return !op->is_script && !op->is_queued && !redis_may_compare_and_set(sight->key, op);
}

// Whether some replica may have lacked the write when the command began. Full shard transfers are
// not recorded by key, and a lost or moved replica never catches up.
static bool was_undelivered(const struct sight *sight, const struct redis_op *write,
                            const struct redis_op *command)
{
    return incidents_delivered(sight->incidents, sight->key->hash, write->began, write->ended) >=
               command->began ||
           key_had(sight, INCIDENT_FILLED | INCIDENT_MOVED | INCIDENT_DISK_LOST, write->began,
                   UINT64_MAX);
}

// Whether the value, or a rewrite of it, was still on its way from another region.
static bool was_in_transit(const struct sight *sight, const struct redis_op *write,
                           const struct redis_op *command)
{
    for (const struct redis_op *op = sight->ops; op < sight->end; op++) {
        if (op != write && !(rewrites(op) && touches(sight, op) && op->ended >= write->began &&
                             op->began <= command->ended))
            continue;
        if (op->region == command->region && is_regional(sight, op) && is_regional(sight, command))
            continue;
        if (was_undelivered(sight, op, command))
            return true;
    }
    return false;
}

// Within one region, the event that causes a miss must lie between the write and the command: a
// program that ran without the region's owners, or a replica that moved or was lost.
static bool may_have_bypassed_region(const struct sight *sight, const struct redis_op *op,
                                     const struct redis_op *write)
{
    return has_crossed_regions(sight->key, op, op->ended) ||
           incidents_bypassed_region(sight->incidents, sight->key->hash, write->began, op->ended) ||
           key_had(sight, INCIDENT_DISK_LOST | INCIDENT_MOVED, write->began, op->ended);
}

// Whether a command may miss a write that was acknowledged before it began. A member that is
// declared dead may keep running.
static bool may_miss(const struct sight *sight, const struct redis_op *op,
                     const struct redis_op *write)
{
    bool is_removal = op->action.verb == VERB_REMOVE && op != sight->by;

    if (op->is_final || (op->is_faultless && (op == sight->by || write->is_faultless)))
        return false;
    if (sight->rules->spans_regions && allows(sight, EXEMPT_REDIS_LOCAL) &&
        (!op->is_local || may_have_bypassed_region(sight, op, write)) &&
        (!is_removal || was_in_transit(sight, write, op)))
        return true;
    return allows(sight, EXEMPT_QUORUM_LOST_DISK) &&
           (key_had(sight, INCIDENT_QUORUM_BROKEN, write->began, op->ended) ||
            key_had(sight, INCIDENT_DECLARED_DEAD, 0, op->ended));
}

// An increment or a member is added without a read of other replicas, except by a script.
static bool is_blind(const struct redis_op *op)
{
    return !op->is_calm && !op->is_script && (is_increment(op) || op->action.shape == SHAPE_NEW);
}

// Whether the reply has to reflect this write.
static bool must_see(const struct sight *sight, const struct redis_op *write)
{
    const struct redis_op *by = sight->by;

    return write->ended < by->began && !may_miss(sight, by, write) &&
           !(is_blind(by) && allows(sight, EXEMPT_COORDINATOR_TOTAL)) &&
           !(sight->has_two_types && !by->is_final && allows(sight, EXEMPT_REDIS_TWO_TYPES));
}

// Whether a rewrite may undo a write that it has not read.
static bool may_race(const struct sight *sight, const struct redis_op *rewrite,
                     const struct redis_op *write)
{
    if (rewrite->is_calm && write->is_calm)
        return false;
    return rewrite->action.verb != VERB_EXPIRE && allows(sight, EXEMPT_REDIS_REWRITE_RACE);
}

// ---- may ----------------------------------------------------------------------------------------

// Under faults, a write that read the element before a removal can bring the old value back. An
// increment keeps its coordinator's earlier ones that a put has not seen.
static bool may_be_undone(const struct sight *sight, const struct redis_op *removal,
                          const struct redis_op *write)
{
    if (removal->action.verb == VERB_REMOVE &&
        !element_had(sight, INCIDENT_DELETE_MISSED | INCIDENT_RECREATED, write->began,
                     sight->by->ended))
        return false;
    for (const struct redis_op *op = sight->ops; op < sight->end; op++) {
        if (!rewrites(op) || !touches(sight, op) || op->ended < removal->began ||
            op->began > sight->by->ended || op->action.verb == VERB_EXPIRE ||
            (is_increment(op) && removal->action.verb == VERB_REMOVE))
            continue;
        if (op->began <= removal->ended || is_increment(op) ? may_race(sight, op, removal)
                                                            : may_miss(sight, op, removal))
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

static bool supersedes(const struct sight *sight, const struct redis_op *op,
                       const struct redis_op *write)
{
    if (!touches(sight, op) || (sight->has_two_types && op->action.kind))
        return false;
    if (op->action.kind && op->action.kind != write->action.kind)
        return false; // HDEL does not remove a string, although their elements have the same number
    if (op->action.verb == VERB_REMOVE && has_found(sight, op) &&
        !element_had(sight, INCIDENT_DELETE_MISSED, write->began, op->ended))
        return true;
    if (may_miss(sight, op, write))
        return false;
    if (op->action.verb == VERB_REMOVE)
        return true;
    return op->action.verb == VERB_PUT && !stamps_may_be_inverted(sight);
}

static bool may_show(const struct sight *sight, const struct redis_op *write)
{
    if (!creates(sight, write) || write->began > sight->by->ended)
        return false;
    for (const struct redis_op *op = sight->ops; op < sight->end; op++) {
        if (op->began > write->ended && supersedes(sight, op, write) && must_see(sight, op) &&
            !may_be_undone(sight, op, write))
            return false;
    }
    return true;
}

// ---- must ---------------------------------------------------------------------------------------

// Whether the counter in a reply has the bit of this write.
static bool counts(const struct sight *sight, const struct redis_op *reply,
                   const struct redis_op *write)
{
    int64_t total = 0;

    (void)typed_integer(slice_of_text(reply->result.values[sight->element]), &total);
    return (total + redis_bit_of(0) / 2) & redis_bit_of(write->action.index);
}

// Whether the increment overlaps the put, or may continue a series of increments that began before.
static bool is_concurrent(const struct sight *sight, const struct redis_op *increment,
                          const struct redis_op *put)
{
    for (const struct redis_op *op = sight->ops; op < sight->end; op++) {
        if (is_increment(op) && touches(sight, op) && op->began <= put->ended &&
            (op == increment || op->action.amount == 1 || op->action.amount == -1 ||
             increment->outcome != OUTCOME_ANSWERED || counts(sight, increment, op)))
            return true;
    }
    return false;
}

// A put discards the concurrent increments whose replies show that they have not seen it.
static bool may_have_missed(const struct sight *sight, const struct redis_op *increment,
                            const struct redis_op *op)
{
    if (!is_increment(increment) || increment->is_calm || !sight->is_disturbed ||
        is_increment(op) || is_script_expiry(op) || op->action.verb == VERB_EXPIRE ||
        op->action.verb == VERB_REMOVE)
        return false;
    return !counts(sight, increment, op) && counts(sight, sight->by, op) &&
           (op->began <= increment->ended || may_miss(sight, op, increment)) &&
           is_concurrent(sight, increment, op);
}

// A later rewrite that has missed a write wins by its timestamp.
static bool may_overtake(const struct sight *sight, const struct redis_op *op,
                         const struct redis_op *write)
{
    return !is_increment(write) && !is_increment(op) && op->action.verb != VERB_EXPIRE &&
           may_miss(sight, op, write);
}

// Later writes inherit a time to live. A plain SET ends it, unless a later write misses that SET.
static bool may_inherit_ttl(const struct sight *sight, const struct redis_op *write,
                            const struct redis_op *source)
{
    if (!resets_ttl(write) || source->ended >= write->began)
        return true;
    for (const struct redis_op *op = sight->ops; op < sight->end; op++) {
        if (may_apply(op) && !resets_ttl(op) && op->ended >= write->began &&
            op->began <= sight->by->ended && may_race(sight, op, write))
            return true;
    }
    return false;
}

// With `mark`, replacing the value counts as well as removing the element.
static bool may_erase(const struct sight *sight, const struct redis_op *op,
                      const struct redis_op *write, bool mark)
{
    bool skews;

    if (op->began > sight->by->ended || !may_apply(op))
        return false;
    if (sets_near_expiry(sight, op) && may_inherit_ttl(sight, write, op))
        return true;
    if (op->action.kind && op->action.kind != write->action.kind && op->ended >= write->began)
        return true; // SET replaces a key of any type
    if (op == write || !touches(sight, op))
        return false;
    if (mark && may_have_missed(sight, write, op))
        return true;
    if (op->action.verb == VERB_REMOVE)
        return op->ended >= write->began && op != sight->by;
    skews = stamps_may_be_inverted(sight);
    if (!mark || (op->ended < write->began && !skews))
        return false;
    if (op->action.verb == VERB_PUT || op->action.verb == VERB_OVERLAY ||
        may_overtake(sight, op, write))
        return true;
    // Under faults the later of two concurrent rewrites wins. But increments are merged with each
    // other, and conditional writes are ordered among themselves.
    return may_race(sight, op, write) && (op->began <= write->ended || skews) &&
           !(is_increment(op) && is_increment(write)) &&
           !(op->is_conditional && write->is_conditional);
}

static bool must_show(const struct sight *sight, const struct redis_op *write, bool mark)
{
    if (!creates(sight, write) || !must_see(sight, write))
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

// A key that accepts all commands is a counter if only increments have formed its final value.
static bool is_counter(const struct sight *sight, const char *value)
{
    int64_t number;

    return sight->by->action.numeric >> sight->element & 1 ||
           (sight->by->is_final && !sight->has_two_types &&
            typed_integer(slice_of_text(value), &number));
}

static const char *check_values(struct sight *sight)
{
    const struct redis_op *by = sight->by;
    const char *why = NULL;

    for (uint32_t i = 0; !why && i < REDIS_ELEMENTS; i++) {
        if (!((by->action.elements & by->result.present) >> i & 1))
            continue;
        sight->element = i;
        why = (is_counter(sight, by->result.values[i]) ? check_number : check_letters)(
            sight, by->result.values[i]);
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
    bool is_known = units <= 0 || (allows(sight, EXEMPT_REDIS_TTL_CLOCK) &&
                                   key_had(sight, INCIDENT_TIME_UNSURE, 0, sight->by->ended) &&
                                   key_had(sight, INCIDENT_CLOCK_FAR, 0, sight->by->ended));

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

static struct sight sight_of(const struct redis_key *key, const struct redis_rules *rules,
                             const struct verdict *verdict)
{
    struct sight sight = {
        .key = key, .rules = rules, .incidents = verdict->incidents, .allowed = ~verdict->disabled};
    unsigned kinds = 0;
    uint32_t count;

    sight.ops = redis_ops(key, &count);
    sight.end = count ? sight.ops + count : sight.ops;
    for (const struct redis_op *op = sight.ops; op < sight.end; op++)
        kinds |= op->action.verb < VERB_REMOVE && may_apply(op) ? 1u << op->action.kind : 0;
    sight.has_two_types = __builtin_popcount(kinds) > 1;
    return sight;
}

// The previous final read of the same kind, through another node.
static const char *check_alike(const struct sight *sight)
{
    const struct redis_op *by = sight->by;

    for (const struct redis_op *op = sight->ops; by->is_final && op < by; op++) {
        if (op->action.ttl && allows(sight, EXEMPT_LATE_EXPIRY) &&
            key_had(sight, INCIDENT_TIME_UNSURE, 0, by->ended))
            return NULL; // it may run out at any time
        if (op->is_final && op->outcome == OUTCOME_ANSWERED && op->text == by->text &&
            !redis_results_agree(&by->action, &op->result, &by->result))
            return "differs from another node's reply after healing";
    }
    return NULL;
}

static const char *check_allowing(struct sight *sight, uint64_t exemptions)
{
    const char *why;

    sight->allowed = exemptions;
    why = check_reply(sight);
    return why ? why : check_alike(sight);
}

// Counts a minimal set of exemptions with which the reply passes. It prefers early rows of the
// table.
static void exemptions_count(struct sight *sight, struct verdict *verdict)
{
    uint64_t needed = ~verdict->disabled;

    for (int i = EXEMPTIONS; i-- > 0;) {
        uint64_t fewer = needed & ~(UINT64_C(1) << i);

        if (check_allowing(sight, fewer))
            (void)verdict_exempts(verdict, (enum exemption)i);
        else
            needed = fewer;
    }
}

void redis_check_truth(const struct redis_key *key, const struct redis_rules *rules,
                       struct verdict *verdict)
{
    struct sight sight = sight_of(key, rules, verdict);

    for (sight.by = sight.ops; sight.by < sight.end; sight.by++) {
        const char *why;

        if (sight.by->outcome != OUTCOME_ANSWERED)
            continue;
        sight_aim(&sight, sight.by);
        verdict->reads_judged += sight.by->action.shape != SHAPE_OK;
        verdict->writes_judged += may_apply(sight.by);
        if (!check_allowing(&sight, 0))
            continue;
        why = check_allowing(&sight, ~verdict->disabled);
        if (why) {
            verdict_add(verdict, VERDICT_REDIS, "k%" PRIu32 ": command %" PRIu32 " (%s) %s",
                        key->number, sight.by->command, sight.by->text, why);
            return;
        }
        exemptions_count(&sight, verdict);
    }
}

struct redis_bounds redis_key_bounds(const struct redis_key *key, const struct redis_rules *rules,
                                     const struct redis_op *read, const struct verdict *verdict)
{
    struct sight sight = sight_of(key, rules, verdict);
    unsigned may, must;

    sight_aim(&sight, read);
    bounds(&sight, &may, &must);
    return (struct redis_bounds){may, must};
}
