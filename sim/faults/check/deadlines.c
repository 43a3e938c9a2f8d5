// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/deadlines.h"

#include "node/core/runtime/machine.h"
#include "sim/cluster/world/host.h"

#include <inttypes.h>

void deadlines_stored(struct users *users, uint32_t node, const struct value_at *value,
                      uint64_t expires_ms)
{
    struct history_op *op = value->asked ? &value->asked->op : &users->history->ops[value->op];
    uint64_t now_us = sim_now_us(users->sim);
    uint64_t due_ms = sim_wall_ms(users->sim) - now_us / 1000 + op->expires / 1000;
    uint64_t short_us = (due_ms - expires_ms) * 1000;

    if (!op->expires || !expires_ms || expires_ms + EXPIRY_EARLY_US / 1000 >= due_ms)
        return;
    op->expires = short_us < op->expires ? op->expires - short_us : 1;
    if (!host_node(users->sim, node)->agreed_ms)
        users->unwitnessed_us[node] = now_us;
    if (value->asked) {
        value->asked->short_us = short_us;
        value->asked->coordinator = node;
    }
}

// A replica is no witness if it has just started or was suspended too.
void deadlines_message(struct users *users, uint32_t to, const struct message *message)
{
    if (message->kind == MESSAGE_APPLIED &&
        message->sent_ms + EXPIRY_EARLY_US / 4000 < sim_wall_ms(users->sim))
        users->unwitnessed_us[to] = sim_now_us(users->sim);
}

void deadlines_reply(const struct users *users, uint64_t ticket, const struct reply *reply,
                     struct verdict *verdict)
{
    const struct asked *asked = table_find(&users->asked, ticket >> SIM_TICKET_METHOD_BITS);

    if (!asked || !asked->short_us || reply->err)
        return;
    if ((reply->kv.acks < 2 || users->unwitnessed_us[asked->coordinator] >= asked->op.began) &&
        verdict_exempts_after(verdict, EXEMPT_TTL_UNWITNESSED, INCIDENT_CLOCK_WRONG, ALL_SLOTS))
        return;
    verdict_add(verdict, VERDICT_SHORT_TTL,
                "op %" PRIu64 " is acknowledged at %" PRIu64 ", but n%" PRIu32
                " has made it expire %" PRIu64 " ms early",
                asked->number, sim_now_us(users->sim), asked->coordinator + 1,
                asked->short_us / 1000);
}
