// SPDX-License-Identifier: Apache-2.0
#include "node/core/quorum/poll_reply.h"

#include "node/core/quorum/guest.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/quorum.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/pace.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/data/advice.h"
#include "node/data/group.h"

#include <inttypes.h>

// Not what another node has coordinated: there it was counted.
static bool is_coordinated(const struct op *op)
{
    return op->form->kind == OP_GET || op->form->kind == OP_PUT || op->form->kind == OP_TASK;
}

void reply_outcome(struct node *node, const struct op *op, struct reply *reply)
{
    if (reply_kv(reply)->token.size) // then the operation is for a key
        reply_of_key(node, reply, &((const struct poll *)op)->key);
    if (is_coordinated(op) && !reply->err)
        latencies_add(&node->latencies, op->method, op_age_us(node, op));
    reply_send(node, &op->origin, reply);
}

enum { SLOW_US = 100000 }; // before that an answer is not late

static const char *answer_word(const struct node *node, const struct answer *answer)
{
    enum member_state state = node_state_of(node, answer->node);

    if (answer->state == ANSWER_FAILED && answer->err != ERR_CLOSED)
        return err_code(answer->err);
    if (state == MEMBER_DEAD || state == MEMBER_LEFT)
        return "dead";
    if (answer->state == ANSWER_WAITING && answer->err)
        return err_code(answer->err);
    if (answer->state == ANSWER_FAILED)
        return answer->asked_us ? "disconnected" : "not connected";
    return node->now_us - answer->asked_us < SLOW_US ? "no answer yet" : "slow";
}

// " (n2 dead, n3 slow, fallback n4 disconnected)"; empty when all answered.
static void add_missing(const struct node *node, const struct poll *poll, struct buffer *out)
{
    const char *before = " (";

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (answer->state == ANSWER_OK || answer->state == ANSWER_UNASKED ||
            !quorum_counts(&poll->quorum, rank))
            continue;
        buffer_add_format(out, "%s%s%s %s", before, answer_is_guest(poll, rank) ? "fallback " : "",
                          node_name_of(node, answer->node), answer_word(node, answer));
        before = ", ";
    }
    if (before[0] == ',')
        buffer_add_u8(out, ')');
}

// One of the two things that a quorum asks for: so many answers, or so many of owners.
struct count {
    uint32_t had; // answers, or replicas that could have answered
    uint32_t wanted;
};

static uint32_t possible_count(const struct poll *poll, uint32_t ranks)
{
    uint32_t count = 0;

    for (uint32_t rank = 0; rank < ranks; rank++)
        count += poll->answers[rank].state != ANSWER_FAILED && quorum_counts(&poll->quorum, rank);
    return count;
}

static struct count count_of_all(const struct poll *poll, int err)
{
    uint32_t possible = possible_count(poll, poll->answer_count) + poll->quorum.spare;

    return (struct count){err == ERR_UNAVAILABLE ? possible : quorum_count(&poll->quorum),
                          poll->quorum.needed};
}

static struct count count_of_owners(const struct poll *poll, int err)
{
    uint32_t possible = possible_count(poll, poll->owner_count);

    return (struct count){err == ERR_UNAVAILABLE ? possible : quorum_owner_count(&poll->quorum),
                          poll->quorum.needed_owners};
}

// Whether pr or pw is what could not be met, rather than r or w.
static bool owners_bind(const struct poll *poll, int err)
{
    struct count all = count_of_all(poll, err);
    struct count owners = count_of_owners(poll, err);

    return owners.had < owners.wanted && (all.had >= all.wanted || owners.wanted >= all.wanted);
}

// "or use --r 1": the knob that binds, if a smaller number would have done.
static void add_knob(const struct poll *poll, bool owners, const struct count *count,
                     struct buffer *out)
{
    bool read = poll_reads(poll);

    if (count->had > 0 && count->had < count->wanted)
        buffer_add_format(out, ", or use --%s%c %" PRIu32, owners ? "p" : "", read ? 'r' : 'w',
                          count->had);
}

static bool all_are_corrupt(const struct poll *poll)
{
    for (uint32_t rank = 0; rank < poll->owner_count; rank++) {
        if (poll->answers[rank].state != ANSWER_FAILED || poll->answers[rank].err != ERR_DAMAGED)
            return false;
    }
    return poll->owner_count > 0;
}

static void add_unavailable(const struct node *node, const struct poll *poll, bool owners,
                            struct buffer *out)
{
    bool writes = method_writes(poll->op.method);
    bool always = poll->op.method == METHOD_BUCKET_SET || (writes && poll_reads(poll));
    bool strict = guests_allowed(node, poll->sloppy) && !always && !poll->properties.strict;

    add_missing(node, poll, out);
    buffer_add_format(out, ": nothing was %s; %s", writes ? "written" : "read",
                      all_are_corrupt(poll)
                          ? "the data is corrupt on every replica: delete the key, then restore it"
                          : "try again when the replicas are back");
    if (strict && !owners)
        buffer_add_format(out, ADVICE_FALLBACK);
}

// At `each`, the counts are those of the first region that falls short. Returns the name of the
// region that the counts are about, or NULL if they are about the whole cluster.
static const char *count_in_region(const struct node *node, const struct poll *poll, int err,
                                   struct count *count)
{
    const struct quorum *quorum = &poll->quorum;
    uint32_t possible = quorum->all & ~quorum->failed;
    uint32_t ranks = err == ERR_UNAVAILABLE ? possible : quorum->ok;
    uint32_t group = quorum_group_short(quorum, possible, quorum->spare);
    int member;

    if (quorum->remote)
        return region_own(node);
    group = group ? group : quorum_group_short(quorum, ranks, 0);
    member = group ? topology_member(node->topology, poll->answers[__builtin_ctz(group)].node) : -1;
    if (member < 0)
        return NULL;
    *count = (struct count){(uint32_t)__builtin_popcount(ranks & group),
                            (uint32_t)__builtin_popcount(group) / 2 + 1};
    return node->topology->members[member].region;
}

const char *reply_shortfall(struct node *node, const struct poll *poll, int err)
{
    bool read = poll_reads(poll);
    bool owners = owners_bind(poll, err);
    struct count count = owners ? count_of_owners(poll, err) : count_of_all(poll, err);
    const char *region = count_in_region(node, poll, err, &count);
    struct buffer text = {0};
    const char *kept;

    buffer_add_format(&text, "%s ", method_title(poll->op.method));
    key_add_shown(&text, &poll->key);
    if (region)
        buffer_add_format(&text, " in region %s", region);
    if (err == ERR_UNAVAILABLE) {
        buffer_add_format(&text, ": too few %s: %" PRIu32 " reachable, %" PRIu32 " needed",
                          owners ? "owners" : "replicas", count.had, count.wanted);
        add_unavailable(node, poll, owners, &text);
    } else {
        buffer_add_format(&text, ": %" PRIu32 " of %" PRIu32 " ", count.had, count.wanted);
        buffer_add_format(&text, "%s%s in %" PRIu64 " ms", read ? "answers" : "acknowledgements",
                          owners ? " of owners" : "", op_age_us(node, &poll->op) / 1000);
        add_missing(node, poll, &text);
        buffer_add_format(&text, ": %s", read ? "retry" : reply_advice(poll->op.method));
    }
    if (!poll->quorum.groups[0] && method_has_key(poll->op.method))
        add_knob(poll, owners, &count, &text);
    kept = arena_text(&node->arena, "%.*s", (int)text.size, (const char *)text.data);
    buffer_done(&text);
    return kept;
}

static struct slice answer_outcome(const struct answer *answer)
{
    switch (answer->state) {
    case ANSWER_UNASKED:
        return slice_of_text("not asked");
    case ANSWER_WAITING:
        return slice_of_text(answer->err ? err_code(answer->err) : "no answer yet");
    case ANSWER_FAILED:
        return slice_of_text(err_code(answer->err));
    case ANSWER_OK:
        break;
    }
    return slice_of_text(answer->repaired ? "repaired" : answer->hedge ? "hedge" : "ok");
}

static void explain_dots(struct node *node, struct answer *answer, struct explain_replica *out)
{
    struct reader reader = reader_of(buffer_slice(&answer->object));
    struct object object;

    if (!answer->object.size || object_decode(&reader, &node->arena, &object))
        return;
    out->dots = arena_alloc(&node->arena, object.count * sizeof *out->dots);
    out->dot_count = object.count;
    for (uint32_t i = 0; i < object.count; i++)
        out->dots[i] = object.versions[i].dot;
}

static void explain_trace(struct node *node, struct poll *poll, struct explain *explain)
{
    struct slice kept = arena_copy(&node->arena, buffer_slice(&poll->trace));
    uint32_t count = 0;

    for (size_t i = 0; i < kept.size; i++)
        count += kept.data[i] == 0;
    explain->trace = arena_alloc(&node->arena, count * sizeof *explain->trace);
    explain->trace_count = count;
    for (uint32_t i = 0; i < count; i++) {
        explain->trace[i] = slice_of_text((const char *)kept.data);
        kept.data += explain->trace[i].size + 1;
    }
}

void reply_explain(struct node *node, struct poll *poll, struct reply *reply)
{
    struct explain *explain = &reply->kv.explain;

    if (!poll->explain || method_rows[reply->method].result != RESULT_KV)
        return;
    reply->kv.has_explain = true;
    explain->shard = poll->key.shard;
    explain->epoch = node->topology->epoch;
    explain->coordinator = slice_of_text(node->settings.self.name);
    explain->replica_count = poll->answer_count;
    explain->replicas = arena_new(&node->arena, poll->answer_count * sizeof *explain->replicas);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        struct answer *answer = &poll->answers[rank];
        struct explain_replica *replica = &explain->replicas[rank];

        replica->node = slice_of_text(node_name_of(node, answer->node));
        replica->role = slice_of_text(answer_is_guest(poll, rank) ? "guest" : "owner");
        replica->asked = answer->asked_us != 0;
        replica->repaired = answer->repaired;
        replica->answered_us =
            answer->state == ANSWER_OK ? (int64_t)(answer->answered_us - poll->op.started_us) : -1;
        replica->outcome = quorum_counts(&poll->quorum, rank) ? answer_outcome(answer)
                                                              : slice_of_text("other region");
        explain_dots(node, answer, replica);
    }
    explain_trace(node, poll, explain);
}

struct reply *reply_failure(struct node *node, struct poll *poll, int err, const char *text)
{
    struct reply *reply = reply_new(node, poll->op.method);

    reply->err = err;
    reply->text = slice_of_text(text);
    if (method_rows[reply->method].result != RESULT_KV)
        return reply;
    reply->fallbacks = quorum_count(&poll->quorum) - quorum_owner_count(&poll->quorum);
    if (poll_reads(poll)) {
        reply->kv.r = poll->quorum.needed;
        reply->kv.replies = quorum_count(&poll->quorum);
    } else {
        reply->kv.w = poll->quorum.needed;
        reply->kv.acks = quorum_count(&poll->quorum);
    }
    reply_explain(node, poll, reply);
    return reply;
}
