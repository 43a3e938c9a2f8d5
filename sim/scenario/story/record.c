// SPDX-License-Identifier: Apache-2.0
// Who owns what: asking for a change, looking at the record, waiting until all is done.
#include "sim/scenario/story/stage.h"

#include "base/check.h"

#include <inttypes.h>
#include <stdlib.h>

enum { LOOK_US = 100000, STEPS_TIMEOUT_MS = 10000 };

// ---- the newest record --------------------------------------------------------------------------

// It stays what it is when all who had it are down: a disk that is set back changes nothing.
void stage_follow(struct stage *stage)
{
    for (uint32_t i = 0; stage->topology && i < sim_nodes(stage->sim); i++) {
        const struct node *node = host_node(stage->sim, i);
        const struct topology *topology = node ? node_topology(node) : NULL;

        if (!topology || topology->epoch <= stage->topology->epoch)
            continue;
        topology_free(stage->topology);
        stage->topology = topology_clone(topology);
    }
}

static const char *name_at(const struct stage *stage, uint32_t member)
{
    return stage->topology->members[member].name;
}

// ---- plan ---------------------------------------------------------------------------------------

// The argument of these steps has equals signs, and would otherwise be taken for an option.
static bool takes_pairs(const char *step)
{
    return strcmp(step, "copies") == 0 || strcmp(step, "balance") == 0;
}

// plan via=n1 join n4, double: the steps as people type them, committed at once.
void scene_plan(struct stage *stage, struct phrase *words)
{
    struct buffer steps = {0};
    struct request request;
    const char *word = "";
    char between = 0;

    (void)phrase_flag(words, "async");
    (void)phrase_flag(words, "unsettled");
    while ((word = takes_pairs(word) ? phrase_after(words, word) : phrase_next(words))) {
        size_t size = strlen(word);
        bool last = word[size - 1] == ',';

        if (between)
            buffer_add_u8(&steps, (uint8_t)between);
        buffer_add(&steps, word, size - last);
        between = last ? '\n' : ' ';
    }
    request_init(&request, METHOD_PLAN);
    request.plan.action = PLAN_COMMIT;
    request.plan.steps = arena_copy(&stage->arena, buffer_slice(&steps));
    request.timeout_ms = STEPS_TIMEOUT_MS;
    buffer_done(&steps);
    if (request.plan.steps.size)
        stage_ask(stage, words, &request);
    else
        stage_wrong(stage, "plan what?");
}

// ---- show record --------------------------------------------------------------------------------

static void members_say(const struct stage *stage, struct buffer *out)
{
    static const char *const roles[] = {
        [ROLE_MEMBER] = "", [ROLE_LEAVING] = " (leaving)", [ROLE_DEAD] = " (dead)"};

    buffer_add_format(out, "members:");
    for (uint32_t node = 0; node < sim_nodes(stage->sim); node++) {
        int at = topology_member(stage->topology, host_member(stage->sim, node)->id);

        if (at >= 0)
            buffer_add_format(out, " n%" PRIu32 "%s", node + 1,
                              roles[stage->topology->members[at].role]);
    }
    buffer_add_format(out, "\n");
}

static void handover_say(const struct stage *stage, const struct handover *handover,
                         struct buffer *out)
{
    const char *owner = name_at(stage, stage->topology->owners[handover->place]);

    if (handover->need_count)
        buffer_add_format(out, "; %s needs the word of", owner);
    for (uint32_t i = 0; i < handover->need_count; i++)
        buffer_add_format(out, " %s", name_at(stage, handover->needs[i]));
    if (handover->heir != MEMBER_NONE)
        buffer_add_format(out, "; %s is to follow %s", name_at(stage, handover->heir), owner);
}

static void shard_say(const struct stage *stage, uint32_t shard, struct buffer *out)
{
    const struct topology *topology = stage->topology;
    const struct row_change *row = topology->rows ? &topology->rows[shard] : NULL;

    for (uint32_t rank = 0; rank < topology->replicas; rank++)
        buffer_add_format(out, " %s", name_at(stage, topology_owners(topology, shard)[rank]));
    for (uint32_t rank = 0; rank < topology->replicas; rank++) {
        const struct handover *handover = topology_handover(topology, shard, rank);

        if (handover)
            handover_say(stage, handover, out);
    }
    if (row)
        buffer_add_format(out, "; %s is to %s%s", name_at(stage, row->member),
                          topology->copies > topology->replicas ? "come" : "go",
                          row->ready ? ", and is ready" : "");
    buffer_add_format(out, "\n");
}

// Shards with the same owners share a line.
static void shards_say(const struct stage *stage, struct buffer *out)
{
    uint32_t count = stage->topology->shards;
    struct buffer *rows = memory_new(count * sizeof *rows);

    for (uint32_t shard = 0; shard < count; shard++)
        shard_say(stage, shard, &rows[shard]);
    for (uint32_t shard = 0; shard < count; shard++) {
        struct slice row = buffer_slice(&rows[shard]);

        if (!row.size)
            continue;
        buffer_add_format(out, "shard %" PRIu32, shard);
        for (uint32_t other = shard + 1; other < count; other++) {
            if (!slice_equal(row, buffer_slice(&rows[other])))
                continue;
            buffer_add_format(out, " %" PRIu32, other);
            rows[other].size = 0;
        }
        buffer_add_u8(out, ':');
        buffer_add_slice(out, row);
    }
    for (uint32_t shard = 0; shard < count; shard++)
        buffer_done(&rows[shard]);
    free(rows);
}

void stage_show_record(struct stage *stage)
{
    const struct topology *topology = stage->topology;

    members_say(stage, stage->out);
    buffer_add_format(stage->out, "copies: %" PRIu32, topology->replicas);
    if (topology->copies)
        buffer_add_format(stage->out, ", %" PRIu32 " are wanted", topology->copies);
    buffer_add_format(stage->out, "\n");
    shards_say(stage, stage->out);
}

// ---- until settled ------------------------------------------------------------------------------

// NULL when nothing changes hands or is to be folded, nobody is to leave, and all that run follow
// the newest record.
static const char *stage_unsettled(struct stage *stage)
{
    const struct topology *topology = stage->topology;

    if (topology->handover_count)
        return arena_text(&stage->arena, "%" PRIu32 " places change hands",
                          topology->handover_count);
    if (topology->copies)
        return "each shard is to have another number of copies";
    if (topology->fold < topology->era)
        return "the clocks are not folded";
    for (uint32_t i = 0; i < sim_nodes(stage->sim); i++) {
        const struct node *node = host_node(stage->sim, i);
        int at = topology_member(topology, host_member(stage->sim, i)->id);
        enum member_role role = at < 0 ? ROLE_MEMBER : topology->members[at].role;

        // A dead one leaves when it has come back, if ever.
        if (role == ROLE_LEAVING || (role == ROLE_DEAD && node))
            return arena_text(&stage->arena, "n%" PRIu32 " has not left", i + 1);
        if (node && (!node_topology(node) || node_topology(node)->epoch != topology->epoch))
            return arena_text(&stage->arena, "n%" PRIu32 " follows an older record", i + 1);
    }
    return NULL;
}

// Told is what nodes log.
void stage_until_settled(struct stage *stage, uint64_t end_us)
{
    while (stage_unsettled(stage) && sim_now_us(stage->sim) < end_us)
        stage_pass(stage, LOOK_US);
    stage_tell_events(stage, false);
    if (stage_unsettled(stage))
        buffer_add_format(stage->out, "not settled: %s\n", stage_unsettled(stage));
    else
        buffer_add_format(stage->out, "settled\n");
}
