// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/recheck.h"

#include "node/dynamo/operations/alter.h"
#include "node/dynamo/operations/catalog.h"
#include "node/dynamo/operations/engine.h"

// ---- after the write ----------------------------------------------------------------------------

static void renewed(struct operation *op, struct write *renewal)
{
    enum fault fault = renewal->scope.fault;

    write_done(renewal);
    known_leave(renewal->known);
    if (fault)
        write_finish(op, renewal->parent,
                     renewal->is_orphaned ? "the table was deleted meanwhile"
                                          : "its index entries could not be confirmed");
    else
        write_finish(op, renewal->parent, NULL);
}

static void renew(struct operation *op, struct write *write, struct known *known)
{
    struct write *renewal = arena_alloc(&write->arena, sizeof *renewal);

    known->uses++;
    *renewal = (struct write){.kind = WRITE_RENEW,
                              .table = &known->table,
                              .given = write->given,
                              .then = renewed,
                              .place = write->place,
                              .lock = write->lock,
                              .parent = write,
                              .known = known};
    write->lock = (struct dynamo_lock){0};
    if (renewal->lock.mode) // so the item is probably unchanged
        write_renew_stored(op, renewal);
    else
        write_begin(op, renewal);
}

// A renewal that has not read the item has replaced a version that was stored before its own
// description was read. The job of a later change finds the item, and has not rewritten it yet.
static bool needs_renewal(const struct write *write, const struct table *now)
{
    if (write->parent && !write->is_judged)
        return false;
    return write->is_stored && write->kind != WRITE_DELETE &&
           (write->is_contended || alter_affects_items(write->table, now));
}

static void described(struct operation *op, void *what, struct known *known, int err)
{
    struct write *write = what;

    if (err && write->is_stored) {
        write_finish(op, write, "the description of its table could not be read afterwards");
    } else if (err) {
        scope_forgive(&write->scope);
        operation_store_fault(&write->scope, err);
        write_finish(op, write, NULL);
    } else if (!known || known->table.id != write->table->id) {
        write_orphaned(op, write);
    } else if (needs_renewal(write, &known->table)) {
        renew(op, write, known);
    } else {
        write_finish(op, write, NULL);
    }
}

void recheck_after(struct operation *op, struct write *write)
{
    catalog_read(op, write->table->name, described, write);
}

// ---- reading the item beside the description ----------------------------------------------------

struct early {
    struct write *write;
    struct dynamo_answer item;
    uint32_t open;
    int err; // of the description
    bool is_current;
};

static void early_step(struct operation *op, struct early *early)
{
    struct write *write = early->write;

    if (--early->open)
        return;
    if (early->err)
        early->item = (struct dynamo_answer){.err = early->err};
    if (early->err || early->is_current || op->dynamo->is_ending) {
        write->restart = NULL;
        write_judge(op, write, &early->item);
        return;
    }
    operation_unlock(op, &write->place, &write->lock);
    write->restart(op, write);
}

static void early_fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct early *early = what;

    early->item = (struct dynamo_answer){.err = answer->err,
                                         .found = answer->found,
                                         .value = arena_copy(&op->arena, answer->value),
                                         .token = arena_copy(&op->arena, answer->token)};
    early_step(op, early);
}

// An altered table has the same items, so the write keeps its place in the item's queue.
static void early_described(struct operation *op, void *what, struct known *known, int err)
{
    struct early *early = what;
    struct write *write = early->write;
    struct scope trial = {.arena = &op->arena};

    early->err = err;
    early->is_current = known && known->table.id == write->table->id;
    if (early->is_current && &known->table != write->table) {
        write->table = operation_keep(op, known);
        early->is_current = write_check(&trial, write) == 0;
    }
    early_step(op, early);
}

void recheck_begin(struct operation *op, struct write *write)
{
    struct early *early = arena_alloc(&op->arena, sizeof *early);
    struct scope trial = {.arena = &op->arena};

    *early = (struct early){.write = write, .open = 1};
    if (write->table && write_check(&trial, write) == 0 &&
        write_read_early(op, write, early_fetched, early)) {
        early->open += 2;
        catalog_read(op, write->table->name, early_described, early);
    }
    early_step(op, early);
}
