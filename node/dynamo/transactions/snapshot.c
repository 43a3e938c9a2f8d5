// SPDX-License-Identifier: Apache-2.0
// TransactGetItems. If two rounds of linearizable reads find the same versions without marks, all
// items had these values between the rounds. That proves nothing about an absent item: deletes
// leave no tombstones, so it may have existed in between. Then the items are read by a transaction
// that marks them and changes nothing. The same is done with items that keep changing.
#include "base/err.h"
#include "node/dynamo/operations/deadline.h"
#include "node/dynamo/transactions/api.h"
#include "node/dynamo/transactions/transact.h"

enum { ROUNDS_MAX = 2 };

static void round_begin(struct operation *op, struct transact *transact);

static void tables_checked(struct operation *op, struct transact *transact)
{
    transact_tables_judge(op, transact);
    if (transact_has_failed(op, transact))
        transact_reject(op, transact);
    else
        transact_respond(op, transact);
    transact_done(transact);
}

static bool any_is_absent(const struct transact *transact)
{
    for (uint32_t i = 0; i < transact->count; i++) {
        if (!transact->actions[i].mark.old.value.size)
            return true;
    }
    return false;
}

static void round_end(struct operation *op, struct transact *transact)
{
    bool is_open = !transact_has_failed(op, transact) && transact->count > 1;

    if (is_open && any_is_absent(transact))
        transact_coordinate(op, transact);
    else if (is_open && (transact->is_changing || transact->tries == 1))
        (transact->tries < ROUNDS_MAX ? round_begin : transact_coordinate)(op, transact);
    else if (transact->err)
        tables_checked(op, transact);
    else
        transact_tables_check(op, transact, tables_checked);
}

static void item_fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct transact_action *action = what;
    struct transact *transact = action->transact;
    bool differs = answer->version != action->version;

    arena_reset(&action->arena);
    action->mark.old.value = arena_copy(&action->arena, answer->value);
    action->version = answer->version;
    transact->is_changing |= differs;
    if (answer->err && answer->err != ERR_CONFLICT)
        transact_fail(op, transact, answer->err);
    else if (answer->err || (differs && transact->tries > 1 && deadline_is_near(op)))
        transact_conflict(action);
    if (--transact->open == 0)
        round_end(op, transact);
}

static void round_begin(struct operation *op, struct transact *transact)
{
    struct marks_reader reader = {.policy = transact->count > 1 ? MARKS_PREPARE : MARKS_READ};

    reader.lock.mode = transact->count > 1 ? DYNAMO_SHARED : DYNAMO_UNLOCKED;
    transact->tries++;
    transact->is_changing = false;
    transact->open = transact->count;
    for (uint32_t i = 0; i < transact->count; i++) {
        reader.place = transact->actions[i].write.place;
        marks_get(op, &reader, item_fetched, &transact->actions[i]);
    }
}

void transact_get_items(struct operation *op)
{
    transact_request_read(op, true, round_begin);
}
