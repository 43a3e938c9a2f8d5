// SPDX-License-Identifier: Apache-2.0
// How many fields a hash has, or members a set: replicas count by themselves, and where one of them
// is seen to know all that the others do it speaks for all. No record is sent.
#include "node/core/types/api.h"

#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/types/kind.h"
#include "node/core/types/range.h"
#include "node/data/tally.h"

// ---- as a replica -------------------------------------------------------------------------------

int tally_read(struct node *node, const struct key *key, struct slice *out, uint64_t *out_position)
{
    struct tallied tallied = {.clock = *store_clock(node->store, key->shard)};
    struct store_shard shard;
    int err = store_tally(node->store, key, node->expiry_ms, &node->arena, &tallied.tally);

    if (err == ERR_AGAIN)
        tallied.state = TALLIED_PART;
    else if (err == ERR_OVERLOADED)
        tallied.state = TALLIED_NOT;
    else if (err)
        return err;
    if (group_hides_some(node, key))
        return ERR_DAMAGED;
    store_shard(node->store, key->shard, &shard);
    tallied.rests = shard.rests;
    node->scratch.size = 0;
    tallied_encode(&tallied, &node->scratch);
    *out = arena_copy(&node->arena, buffer_slice(&node->scratch));
    *out_position = store_data_end(node->store);
    return 0;
}

// ---- as the coordinator -------------------------------------------------------------------------

static uint32_t answers_read(struct node *node, const struct poll *poll, struct tallied *out)
{
    uint32_t count = 0;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        struct reader reader = reader_of(buffer_slice(&poll->answers[rank].object));

        if (poll->answers[rank].state == ANSWER_OK)
            check(tallied_decode(&reader, &node->arena, &out[count++]) == 0);
    }
    return count;
}

// Another kind of record where there is none of the one that is asked for; -1: none.
static int other_kind(const struct tally *tally)
{
    return tally->texts     ? GROUP_TEXT
           : tally->fields  ? GROUP_HASH
           : tally->members ? GROUP_SET
           : tally->scored  ? GROUP_SORTED
                            : -1;
}

static void tally_tell(struct node *node, const struct poll *poll, const struct tally *tally,
                       struct reply *reply)
{
    int other = other_kind(tally);

    reply->scan.has_count = true;
    reply->scan.count = (int64_t)tally_of(tally, group_kind_of(poll->key.key));
    if (reply->scan.count || other < 0)
        return;
    reply->err = ERR_KIND;
    reply->text = slice_of_text(kind_text(node, (enum group_kind)other));
}

void tally_merge(struct node *node, const struct poll *poll, struct reply *reply)
{
    struct tallied answers[ANSWERS_MAX];
    uint32_t count = answers_read(node, poll, answers);
    bool refused = false;
    int speaker;

    for (uint32_t i = 0; i < count; i++) {
        reply->more |= answers[i].state == TALLIED_PART;
        refused |= answers[i].state == TALLIED_NOT;
    }
    if (refused)
        reply->more = false;
    if (refused || reply->more)
        return;
    speaker = tallied_decide(answers, count);
    if (speaker >= 0)
        tally_tell(node, poll, &answers[speaker].tally, reply);
}
