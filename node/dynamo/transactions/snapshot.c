// SPDX-License-Identifier: Apache-2.0
// TransactGetItems. If two rounds of linearizable reads find the same versions without marks, all
// items had these values between the rounds. That proves nothing about an absent item: deletes
// leave no tombstones, so it may have existed in between. Then the items are read by a transaction
// that marks them and changes nothing. The same is done with items that keep changing.
#include "base/err.h"
#include "node/dynamo/operations/deadline.h"
#include "node/dynamo/operations/engine.h"
#include "node/dynamo/operations/item.h"
#include "node/dynamo/transactions/api.h"
#include "node/dynamo/transactions/transact.h"

enum {
    ROUNDS_MAX = 2,
    // A transaction of 100 such items is not too large.
    SMALL_BYTES = TRANSACT_SIZE_MAX / 100,
    // Until a small item has arrived, a busy node reads no more at once than are sure to fit.
    WINDOW = TRANSACT_SIZE_MAX / ITEM_SIZE_MAX,
    BUSY_OPERATIONS = 4
};

static void round_begin(struct operation *op, struct transact *transact);
static void items_fetch(struct operation *op, struct transact *transact, uint32_t count);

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

// Refuses a transaction that is too large before all of its items have been read.
static void large_item_count(struct operation *op, const struct transact_action *action,
                             const struct dynamo_answer *answer)
{
    struct arena arena = {0};
    struct attribute item;

    if (item_read(&arena, action->write.table, answer, op->expiry_ms, &item) == 0 && item.count)
        action->transact->large_size += attribute_item_size(&item);
    if (action->transact->large_size > TRANSACT_SIZE_MAX)
        scope_invalid(&op->scope, TRANSACT_TOO_LARGE);
    arena_done(&arena);
}

static void item_fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct transact_action *action = what;
    struct transact *transact = action->transact;
    bool differs = answer->version != action->version;
    bool is_large = answer->value.size > SMALL_BYTES;

    arena_reset(&action->arena);
    action->mark.old.value = arena_copy(&action->arena, answer->value);
    action->version = answer->version;
    transact->is_changing |= differs;
    if (answer->err && answer->err != ERR_CONFLICT)
        transact_fail(op, transact, answer->err);
    else if (answer->err || (differs && transact->tries > 1 && deadline_is_near(op)))
        transact_conflict(action);
    else if (is_large && transact->tries == 1 && transact->count > WINDOW && !op->scope.fault)
        large_item_count(op, action, answer);
    if (!transact_has_failed(op, transact))
        items_fetch(op, transact, is_large ? 1 : transact->count);
    if (--transact->open == 0)
        round_end(op, transact);
}

static void items_fetch(struct operation *op, struct transact *transact, uint32_t count)
{
    struct marks_reader reader = {.policy = transact->count > 1 ? MARKS_PREPARE : MARKS_READ};

    reader.lock.mode = transact->count > 1 ? DYNAMO_SHARED : DYNAMO_UNLOCKED;
    for (; count && transact->fetched < transact->count; count--) {
        struct transact_action *action = &transact->actions[transact->fetched++];

        reader.place = action->write.place;
        transact->open++;
        marks_get(op, &reader, item_fetched, action);
    }
}

static void round_begin(struct operation *op, struct transact *transact)
{
    bool is_cautious = !transact->tries && op->dynamo->operations > BUSY_OPERATIONS;

    transact->tries++;
    transact->is_changing = false;
    transact->open = transact->fetched = 0;
    op->read_bytes = 0; // each item replaces its earlier copy
    items_fetch(op, transact, is_cautious ? WINDOW : transact->count);
}

void transact_get_items(struct operation *op)
{
    transact_request_read(op, TRANSACT_GET, round_begin);
}
