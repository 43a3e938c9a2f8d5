// SPDX-License-Identifier: Apache-2.0
// Clients that fight: they write with conditions only, and read the latest. What they have of their
// own keys is judged as a register (sim/faults/checker/winner.c); now and then they ask for the
// keys of the others, too.
#include "sim/faults/check/users.h"

enum { READS = 35, PLAIN_READS = 5, DELETES = 30, ELSEWHERE = 15 }; // percent

uint32_t users_keys(const struct knobs *knobs)
{
    return (uint32_t)(knobs->at[KNOB_KEYS] +
                      (knobs->at[KNOB_FIGHTERS] ? knobs->at[KNOB_FOUGHT] : 0));
}

static uint32_t key_choose(struct users *users, struct user *user)
{
    uint32_t others = (uint32_t)users->knobs->at[KNOB_KEYS];

    if (user_draws(user, ELSEWHERE))
        return (uint32_t)rng_below(&user->rng, others);
    return others + (uint32_t)rng_below(&user->rng, users->keys - others);
}

// Of the owners that there are. There may be a copy less for a while (moves.c).
static uint8_t majority(const struct users *users)
{
    uint64_t copies = users->knobs->at[KNOB_REPLICAS];

    if (users->layout.count)
        copies = layout_least(&users->layout);
    else if (users->knobs->at[KNOB_MOVES_MS] && copies > 2)
        copies--;
    return (uint8_t)(copies / 2 + 1);
}

static void condition_choose(struct users *users, struct user *user, struct asked *asked)
{
    const struct user_tokens *tokens = &user->tokens[asked->op.key];
    const struct buffer *token = &tokens->newest;
    bool deletes = user_draws(user, DELETES);

    if (user_draws(user, users->knobs->at[KNOB_STALE]) && tokens->older.size)
        token = &tokens->older;
    if (token->size && (deletes || user_draws(user, 50))) {
        asked->method = deletes ? METHOD_DELETE : METHOD_PUT;
        asked->condition = CONDITION_UNCHANGED;
        buffer_add_slice(&asked->token, buffer_slice(token));
    } else {
        asked->method = METHOD_PUT;
        asked->condition = user_draws(user, 70) ? CONDITION_ABSENT : CONDITION_PRESENT;
    }
}

void fight_choose(struct users *users, struct user *user, struct asked *asked)
{
    asked->op.key = key_choose(users, user);
    asked->node = user_node(users, user, user_draws(user, users->knobs->at[KNOB_ROAM]));
    asked->level = majority(users);
    asked->strict = true;
    asked->method = METHOD_GET;
    if (user_draws(user, READS))
        asked->latest = true;
    else if (!user_draws(user, PLAIN_READS))
        condition_choose(users, user, asked);
}
