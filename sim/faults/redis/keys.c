// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/keys.h"

#include "node/data/group.h"

#include <inttypes.h>
#include <stdio.h>

enum { MUTANT_SHARE = 3 }; // one pair of keys in so many is mutated
enum { LED_SHARE = 3 };
enum { WRITES_MIN = 6, LISTING_ROWS = 3 }; // KEYS, SCAN and DBSIZE; the flushes follow them

// Under faults, a busy key soon has a write of unknown outcome, which explains almost any reply. A
// brief key is written once and perhaps removed, so its replies can be checked exactly.
static void make_brief(struct redis_run *run, struct redis_target *pair)
{
    static const enum redis_role roles[] = {ROLE_TEXT, ROLE_HASH, ROLE_SET};

    pair[0].key.role = pair[1].key.role = roles[rng_below(&run->rng, 3)];
    pair->writes_max = 1 + (uint32_t)rng_below(&run->rng, 2);
    pair->verbs = 1 << VERB_PUT;
    pair->is_common = true;
    pair->is_volatile = false;
}

// A key that only programs use is linearizable even under faults, and a lock is so on any path.
// Neither has a short time to live, which would explain almost any reply.
static void make_led(struct redis_target *pair, bool is_lock)
{
    pair->key.is_led = true;
    pair->key.is_lock = is_lock;
    pair->verbs = UINT32_MAX;
    pair->is_common = pair->is_volatile = false;
}

static struct redis_target *pair_new(struct redis_run *run, bool is_brief)
{
    struct redis_target *pair = &run->targets[run->target_count];
    struct rng *rng = &run->rng;
    struct redis_target target = {.key.role = (enum redis_role)(1 << rng_below(rng, 5))};

    if (run->target_count == REDIS_KEYS_MAX)
        return NULL;
    target.writes_max = WRITES_MIN + (uint32_t)rng_below(rng, REDIS_WRITES_MAX - WRITES_MIN + 1);
    target.verbs = (unsigned)(rng_u64(rng) | (rng_u64(rng) & rng_u64(rng))) | 1 << VERB_READ;
    target.verbs |= 1u << (target.key.role == ROLE_COUNTER ? VERB_ADD : VERB_PUT);
    target.is_common = target.key.role != ROLE_MIXED && rng_below(rng, 2);
    target.is_volatile = rng_below(rng, 4) == 0;
    for (uint32_t i = 0; i < 2; i++) {
        target.key.number = run->target_count++;
        target.key.ops = pair[i].key.ops; // flushes that may still take effect
        pair[i] = target;
    }
    if (is_brief) {
        make_brief(run, pair);
    } else if (target.key.role == ROLE_TEXT && run->has_locks && rng_below(rng, 3)) {
        make_led(pair, true);
    } else if (run->has_locks && target.key.number / 2 % LED_SHARE == 0) {
        make_led(pair, false);
    } else if (target.key.role == ROLE_COUNTER && rng_below(rng, 3) == 0) {
        pair->only_counts = pair->is_common = true;
        pair->verbs = 1 << VERB_READ | 1 << VERB_ADD;
    } else if (run->bulks && run->phase != FRONTEND_ROLLING && // it would overload small nodes
               target.key.role & (ROLE_HASH | ROLE_SET) && rng_below(rng, 2)) {
        run->bulks -= 1;
        pair->bulk_writes = 2;
        pair->writes_max = WRITES_MIN;
    }
    return pair;
}

// On the healed cluster, clients return to keys that faults may have reached. NULL if the pair that
// was drawn has no writes left, or must not be deleted.
static struct redis_target *pair_revisit(struct redis_run *run)
{
    struct redis_target *pair = &run->targets[2 * rng_below(&run->rng, run->target_count / 2)];

    if (pair->writes < pair->writes_max || pair->writes + WRITES_MIN > REDIS_WRITES_MAX ||
        pair->only_counts)
        return NULL;
    pair->writes_max = pair->writes + WRITES_MIN;
    pair->verbs |= 1 << VERB_READ | 1 << VERB_PUT | 1 << VERB_REMOVE;
    return pair;
}

static bool suits(const struct redis_run *run, const struct redis_row *row,
                  const struct redis_target *target)
{
    return row->roles & target->key.role && target->verbs >> row->verb & 1 &&
           (!target->only_counts || !strstr(row->text, "$u")) &&
           (!target->key.is_lock || row->flags & ROW_LOCK) &&
           (!target->key.is_led || row->flags & ROW_LED) &&
           (!target->is_common || row->flags & ROW_COMMON) &&
           (row->form != FORM_DENIED || (run->checks_users && run->phase == FRONTEND_HEALTHY));
}

// The verb is drawn first, so that verbs with few rows are as frequent as the others.
static const struct redis_row *row_draw(struct redis_run *run, const struct redis_target *target)
{
    static const enum redis_verb verbs[] = {
        VERB_READ, VERB_READ,   VERB_READ,    VERB_PUT,    VERB_PUT,    VERB_PUT,    VERB_ADD,
        VERB_ADD,  VERB_APPEND, VERB_OVERLAY, VERB_REMOVE, VERB_REMOVE, VERB_EXPIRE, VERB_EXPIRE};
    const struct redis_row *chosen = NULL;

    while (!chosen) {
        enum redis_verb verb = verbs[rng_below(&run->rng, sizeof verbs / sizeof *verbs)];
        uint64_t count = 0;

        for (const struct redis_row *row = redis_rows; row < redis_rows + redis_row_count; row++) {
            if (row->verb == verb && suits(run, row, target) && rng_below(&run->rng, ++count) == 0)
                chosen = row;
        }
    }
    return chosen;
}

bool redis_keys_choose(struct redis_run *run, struct redis_command *out)
{
    bool is_brief = run->phase == FRONTEND_FAULTS && run->frontend->setup.has_faults &&
                    rng_below(&run->rng, 3) == 0;
    struct redis_target **slot = &run->active[is_brief ? 2 : rng_below(&run->rng, 4) == 0];

    if (!*slot || (*slot)->writes == (*slot)->writes_max) {
        bool revisits =
            run->phase == FRONTEND_HEALTHY && run->target_count && rng_below(&run->rng, 2);

        *slot = revisits ? pair_revisit(run) : NULL;
        if (!*slot)
            *slot = pair_new(run, is_brief);
        if (!*slot)
            return false;
    } else if (is_brief) {
        (*slot)->verbs = 1 << VERB_READ | 1 << VERB_REMOVE;
    }
    out->pair = *slot;
    out->row = row_draw(run, *slot);
    return true;
}

const struct redis_row *redis_keys_choose_whole(struct redis_run *run, bool only_lists)
{
    const struct redis_row *first = redis_rows;

    while (first->roles)
        first++;
    if (only_lists)
        return first;
    if (run->flushes && rng_below(&run->rng, 2))
        return first + LISTING_ROWS + rng_below(&run->rng, 1u + run->flushes_all);
    return first + rng_below(&run->rng, LISTING_ROWS);
}

const struct redis_row *redis_keys_final_read(const struct redis_target *target, uint32_t n)
{
    static const char *const reads[] = {"get $k", "hgetall $k", "smembers $k", "pttl $k"};

    for (const struct redis_row *row = redis_rows; target->writes && row->roles; row++) {
        for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
            if (row->roles & target->key.role && strcmp(row->text, reads[i]) == 0 && n-- == 0)
                return row;
        }
    }
    return NULL;
}

static void judge_size(struct redis_run *run, const struct redis_op *read)
{
    int64_t least = 0, most = 0;

    for (uint32_t i = 0; i < run->target_count; i++) {
        struct redis_bounds bounds =
            redis_key_bounds(&run->targets[i].key, &run->rules, read, run->frontend->setup.verdict);

        most += bounds.may;
        least += bounds.must;
    }
    if (read->result.number < least || read->result.number > most)
        verdict_add(run->frontend->setup.verdict, VERDICT_REDIS,
                    "command %" PRIu32 " (%s) counts %" PRIi64 " keys, but there are %" PRIi64
                    " to %" PRIi64,
                    read->command, read->text, read->result.number, least, most);
}

void redis_keys_hash(struct redis_key *key, const struct incidents *incidents)
{
    char name[16];

    snprintf(name, sizeof name, "k%" PRIu32, key->number);
    key->hash = incidents_key(incidents, "$redis.0", name, "").low;
    for (int i = 0; i < REDIS_ELEMENTS; i++) {
        const char rest[] = {key->role == ROLE_HASH ? GROUP_HASH : GROUP_SET, 'e', (char)('0' + i),
                             0};
        bool is_record = key->role & (ROLE_HASH | ROLE_SET) && i != REDIS_BULK;

        key->element_hashes[i] =
            is_record ? incidents_key(incidents, "$redis.0", name, rest).high : key->hash;
    }
}

// A flush reaches every key.
static bool has_plain_write(const struct redis_key *key)
{
    uint32_t count;
    const struct redis_op *ops = redis_ops(key, &count);

    while (count && (ops[count - 1].is_led || !redis_op_writes(&ops[count - 1])))
        count -= 1;
    return count;
}

void redis_keys_judge(struct redis_run *run)
{
    const struct redis_op *sizes = (const void *)run->sizes.data;
    struct verdict *verdict = run->frontend->setup.verdict;

    for (uint32_t i = 0; i < run->target_count; i++) {
        struct redis_key *key = &run->targets[i].key;

        redis_keys_hash(key, verdict->incidents);
        key->is_led &= !table_find(&run->ports.leaderless, key->hash) && !has_plain_write(key);
        redis_check_truth(key, &run->rules, verdict);
        redis_check_order(key, verdict);
        if (i / 2 % MUTANT_SHARE == 0 && verdict_is_clean(verdict))
            redis_mutants(key, &run->rules, verdict);
    }
    for (size_t i = 0; i < run->sizes.size / sizeof *sizes; i++)
        judge_size(run, &sizes[i]);
}
