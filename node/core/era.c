// SPDX-License-Identifier: Apache-2.0
// Each life that has written in a shard has an entry in its clock, and in every token. They go in
// two records of the cluster (fold.c asks for them):
//
//     era e begins ──▶ all dots from now on are of era e ──▶ each member gives its word
//     the words agree ──▶ fold e ──▶ each clock has one entry for all eras before e
//
// Nothing is forgotten, so nothing comes back: a folded clock has seen every old dot. The danger is
// the opposite one. A write that it claims and has never had would be taken for deleted. So
//
//   - all members give their word, not only owners, and none that is away or dead is passed by: a
//     stand-in may have the only copy;
//   - a word is given when all members are known to have entered the era, in the lives that they
//     have now: no more old dots are made, and none is under way from a life that has ended;
//   - who has given it takes no more old dots from coordinators;
//   - the record has a sum of the old dots that each member had, and only a disk that has just
//     these folds. One that was emptied or set back since receives a full copy instead.
//
// A disk that was set back has an old record, and dots of that era would count as seen. So a life
// goes by its record only when some member has none that is newer.
#include "node/core/era.h"

#include "node/core/operation.h"
#include "node/core/owners.h"
#include "node/core/repair_state.h"
#include "node/core/task.h"
#include "node/core/wait.h"
#include "node/data/confirm.h"

// For so long a word must have been true. What it then fails to be costs a full copy, not a write.
enum { STEADY_US = 1000000 };

// ---- the name of our dots -----------------------------------------------------------------------

void era_start(struct node *node)
{
    for (uint32_t i = 0; i < members_count(node); i++)
        node->era.doubts |= (int)i != node->self && !member_is_dead(node, member_at(node, i));
    store_set_era(node->store, node->era.doubts ? ERA_UNKNOWN : node->topology->era);
}

void era_follow(struct node *node)
{
    node->era.doubts = false;
    node->era.word = (struct era_word){0};
    store_set_era(node->store, node->topology->era);
}

// Where a member does not know of eras none has begun.
void era_linked(struct node *node, const struct peer *peer, uint64_t epoch)
{
    if (node->era.doubts && member_is(node, peer->id) &&
        (!(peer->features & FEATURE_ERAS) || (epoch && epoch <= node->topology->epoch)))
        era_follow(node);
}

bool era_life_goes_on(const struct node *node, uint64_t actor)
{
    for (uint32_t i = 0; i < node->repair->report_count; i++) {
        uint64_t life = node->repair->reports[i].actor;

        if (life && era_actor_is_of(actor, life))
            return true;
    }
    return era_actor_is_of(actor, store_life(node->store));
}

// ---- old dots -----------------------------------------------------------------------------------

// Of the dots before the era; 0: there are none.
static uint64_t copy_sum(const struct node *node, uint32_t shard, uint32_t era)
{
    struct clock old = clock_below(store_clock(node->store, shard), era_first(era));
    struct store_shard copy;

    if (!old.count)
        return 0;
    store_shard(node->store, shard, &copy);
    return rng_mix(clock_sum(&old) + rng_mix(2 * (uint64_t)shard + copy.born));
}

// Never 0.
static uint64_t disk_sum(const struct node *node, uint32_t era)
{
    uint64_t sum = 0;

    for (uint32_t shard = 0; shard < store_shards(node->store); shard++)
        sum += copy_sum(node, shard, era);
    return sum | 1;
}

static bool is_old(const struct clock *dots, uint32_t era)
{
    return clock_below(dots, era_first(era)).count > 0;
}

bool era_has_open_write(struct node *node, uint32_t shard)
{
    uint64_t position;
    const struct acceptor *acceptor = store_acceptor(node->store, shard, &position);

    for (uint32_t i = 0; i < acceptor->count; i++) {
        struct written written;

        if (written_decode(acceptor->opens[i].bytes, &node->arena, &written) == 0 &&
            is_old(&written.delta.dots, node->topology->era))
            return true;
    }
    return false;
}

// A leader's dot is in no clock before its write is decided.
static bool leads_old_write(struct node *node)
{
    size_t count;
    const uint64_t *ids = ops_of(node, OP_TASK, &count);

    for (size_t i = 0; i < count; i++) {
        const struct task *task = (const struct task *)op_find(node, ids[i]);

        if (task->found || (task->dot.counter && era_of(task->dot.actor) < node->topology->era))
            return true;
    }
    return false;
}

// What was decided is applied whenever that may be. Of a dot that was folded nobody can say whether
// it is here.
bool era_is_late(struct node *node, uint32_t shard, const struct delta *delta)
{
    const struct clock *clock = store_clock(node->store, shard);
    uint32_t fold = node->topology->fold;

    if (!is_old(&delta->dots, node->era.closed > fold ? node->era.closed : fold))
        return false;
    if (delta->dots.runs[0].actor > clock_folded(clock) && clock_covers(clock, &delta->dots))
        return false;
    return !era_has_open_write(node, shard);
}

// ---- the word -----------------------------------------------------------------------------------

bool era_is_closing(const struct node *node)
{
    return node->topology->era > node->topology->fold;
}

// Of the present lives of all members; 0: some are not known to follow our record.
static uint64_t lives_sum(const struct node *node)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < members_count(node); i++) {
        const struct member_report *report = &node->repair->reports[i];

        if ((int)i != node->self && report->epoch != node->topology->epoch)
            return 0;
        sum += rng_mix((int)i == node->self ? store_life(node->store) : report->actor);
    }
    return sum | 1;
}

// A fill knows of dots that the clock lacks, and a stand-in of some that the owners may lack.
static bool copy_is_ready(struct node *node, uint32_t shard)
{
    struct store_shard copy;

    store_shard(node->store, shard, &copy);
    if (copy.fills || era_has_open_write(node, shard))
        return false;
    return owner_is_self(node, shard)
               ? copy.born
               : !is_old(store_clock(node->store, shard), node->topology->era);
}

// The first owner of a shard adds its sum once for each other one, and these take theirs off. Where
// all have the same, nothing is left when all words are added up but what they say of lives.
static struct era_word word_now(struct node *node)
{
    const struct topology *topology = node->topology;
    struct era_word word = {.balance = lives_sum(node)};

    if (!word.balance || topology->handover_count || topology->copies || leads_old_write(node) ||
        !wait_durable(node, node->topology_position))
        return (struct era_word){0};
    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        uint64_t sum = copy_sum(node, shard, topology->era);

        if (!copy_is_ready(node, shard))
            return (struct era_word){0};
        if (topology_rank(topology, shard, node->self) == 0)
            word.balance += (topology->replicas - 1) * sum;
        else
            word.balance -= sum;
    }
    word.sum = disk_sum(node, topology->era);
    return word;
}

void era_word_look(struct node *node)
{
    struct era *era = &node->era;
    struct era_word word = word_now(node);

    check(era_is_closing(node) && node->self >= 0);
    if (word.sum != era->word.sum || word.balance != era->word.balance)
        era->word_us = node->now_us + STEADY_US;
    era->word = word;
    era->is_steady = word.sum && node->now_us >= era->word_us;
    if (era->is_steady)
        era->closed = node->topology->era;
}

struct era_word era_word(const struct node *node)
{
    return node->era.is_steady ? node->era.word : (struct era_word){0};
}

bool era_words_agree(const struct node *node, const struct era_word *words)
{
    uint64_t lives = lives_sum(node);
    uint64_t left = 0;

    for (uint32_t i = 0; i < members_count(node); i++) {
        if (!words[i].sum)
            return false;
        left += words[i].balance - lives;
    }
    return lives && left == 0;
}

// ---- folding ------------------------------------------------------------------------------------

// The entry counts the dots that it stands for, so that a clock has seen as many as before.
static int copy_fold(struct node *node, uint32_t shard, uint32_t era)
{
    struct clock old = clock_below(store_clock(node->store, shard), era_first(era));
    struct run fold = {era_first(era), 1, clock_size(&old)};
    uint64_t position;

    if (old.count == (clock_folded(&old) ? 1u : 0u))
        return 0; // nobody has written since the last time
    return store_fold(node->store, shard, fold, &position);
}

// A crash or a full disk in the middle leaves some unfolded, and these receive full copies.
int era_fold(struct node *node, const struct topology *record)
{
    int self = topology_member(record, node->settings.self.id);
    int err = 0;

    if (!node->topology || record->fold <= node->topology->fold || self < 0 ||
        record->members[self].folded != disk_sum(node, record->fold))
        return 0;
    for (uint32_t shard = 0; shard < store_shards(node->store) && !err; shard++)
        err = copy_fold(node, shard, record->fold);
    node->repair->offers_due = true;
    return err;
}
