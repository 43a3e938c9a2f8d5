// SPDX-License-Identifier: Apache-2.0
// Each round adds a user, partitions the members, makes a few changes to that user at any of them,
// and heals the partition. Every password is used once, so it identifies its change.
//
// A removal succeeds on either side. A change that sets a password succeeds only on a side with a
// majority, and has no effect if it was refused. In the end, all members agree. After a removal,
// the user is absent, or has a password from a side that has added the name again.
//
// Further rounds revoke and grant the two permissions of one grant. In the end, the user has
// a permission that no node revoked, and lacks a revoked one unless its side has granted it again.
#include "sim/faults/check/revocations.h"

#include "base/err.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/cluster/world/probe.h"

#include <stdio.h>

enum { ROUNDS = 3, CHANGES = 5, STEP_US = 10000, SETTLE_US = 15000000, PATIENCE_US = 120000000 };
enum { PENDING = 1 }; // instead of an error

static const char bucket[] = "shared";

struct round {
    const struct revocations *run;
    char user[16];
    uint64_t sides; // one bit for each member
    struct request request;
    uint32_t host;
    uint8_t password; // of the latest change
    bool is_removed;
    bool is_added_again[2]; // by side
    // By password: it may have been set, and for a user that was added again.
    bool may_be_set[CHANGES + 1], is_of_new_user[CHANGES + 1];
    unsigned rights;     // of the latest change
    unsigned revoked[2]; // by side
    unsigned granted_again;
};

static void step_request(void *data, uint64_t ticket)
{
    struct round *round = data;
    struct event event = {.kind = EVENT_REQUEST,
                          .ticket = SIM_TICKET_LOCAL | ticket,
                          .request = &round->request,
                          .who = {.user = slice_of_text(round->run->admin)}};

    host_step(round->run->sim, round->host, &event);
}

static int ask(struct round *round, enum access_action action)
{
    const struct revocations *run = round->run;
    uint64_t now_us = sim_now_us(run->sim);

    request_init(&round->request, METHOD_ACCESS);
    round->request.access.action = action;
    round->request.access.user = slice_of_text(round->user);
    if (action == ACCESS_GIVE || action == ACCESS_TAKE) {
        round->request.bucket = slice_of_text(bucket);
        round->request.access.rights = round->rights;
    } else if (action != ACCESS_REMOVE) {
        round->request.access.secret = slice_of(&round->password, 1);
    }
    *run->err = PENDING;
    host_call(run->sim, round->host, now_us,
              (struct host_call){step_request, round, sim_ticket(now_us / STEP_US, METHOD_ACCESS)});
    while (*run->err == PENDING && sim_now_us(run->sim) < now_us + PATIENCE_US)
        sim_run(run->sim, sim_now_us(run->sim) + STEP_US);
    return *run->err;
}

static bool side_has_majority(const struct round *round, bool side)
{
    uint32_t count = 0;

    for (uint32_t host = 0; host < round->run->members; host++)
        count += (round->sides >> host & 1) == side;
    return 2 * count > round->run->members;
}

static void change(struct round *round)
{
    static const enum access_action actions[] = {ACCESS_REMOVE, ACCESS_PASSWORD, ACCESS_ADD};
    const struct revocations *run = round->run;
    enum access_action action = actions[rng_below(run->rng, sizeof actions / sizeof *actions)];
    bool side;
    int err;

    round->host = (uint32_t)rng_below(run->rng, run->members);
    round->password += 1;
    side = round->sides >> round->host & 1;
    err = ask(round, action);
    if (err == PENDING || (action == ACCESS_REMOVE && err && err != ERR_NOT_FOUND)) {
        verdict_add(run->verdict, VERDICT_UNANSWERED, "%s of %s fails: %s",
                    access_action_names[action], round->user,
                    err == PENDING ? "no reply" : err_code(err));
    } else if (action == ACCESS_REMOVE) {
        round->is_removed |= !err;
    } else if (!err && !side_has_majority(round, side)) {
        verdict_add(run->verdict, VERDICT_STATE, "%s of %s succeeds without a majority",
                    access_action_names[action], round->user);
    } else if (!err || err_outcome_unknown(err)) {
        round->is_added_again[side] |= action == ACCESS_ADD;
        round->may_be_set[round->password] = true;
        round->is_of_new_user[round->password] = round->is_added_again[side];
        if (round->is_removed && !round->is_added_again[side])
            probe_hit(run->sim, PROBE_PASSWORD_AFTER_REMOVAL);
    } else if (err == ERR_UNAVAILABLE) {
        probe_hit(run->sim, PROBE_GRANT_REFUSED);
    }
}

static struct slice password_at(const struct round *round, uint32_t host)
{
    return node_secret_of(host_node(round->run->sim, host), slice_of_text(round->user));
}

static bool members_agree(const struct round *round)
{
    for (uint32_t host = 1; host < round->run->members; host++) {
        if (!slice_equal(password_at(round, 0), password_at(round, host)))
            return false;
    }
    return true;
}

static void judge(const struct round *round)
{
    struct slice password = password_at(round, 0);
    const char *fault = NULL;

    if (!members_agree(round))
        fault = "differs between members";
    else if (!password.size)
        fault = round->is_removed ? NULL : "is lost";
    else if (!round->may_be_set[password.data[0]])
        fault = "has the password of a refused change";
    else if (round->is_removed && !round->is_of_new_user[password.data[0]])
        fault = "has a password of the removed user";
    if (fault)
        verdict_add(round->run->verdict, VERDICT_STATE, "%s %s", round->user, fault);
}

static void change_grant(struct round *round)
{
    const struct revocations *run = round->run;
    enum access_action action = rng_below(run->rng, 2) ? ACCESS_GIVE : ACCESS_TAKE;
    bool side;
    int err;

    round->host = (uint32_t)rng_below(run->rng, run->members);
    round->rights = rng_below(run->rng, 2) ? ACCESS_READ : ACCESS_WRITE;
    side = round->sides >> round->host & 1;
    err = ask(round, action);
    if (err == PENDING || (action == ACCESS_TAKE && err && err != ERR_NOT_FOUND))
        verdict_add(run->verdict, VERDICT_UNANSWERED, "%s of %s fails: %s",
                    access_action_names[action], round->user,
                    err == PENDING ? "no reply" : err_code(err));
    else if (action == ACCESS_TAKE && !err)
        round->revoked[side] |= round->rights;
    else if (!err || err_outcome_unknown(err))
        round->granted_again |= round->rights & round->revoked[side];
    if (!err && round->revoked[!side] & ~round->revoked[side])
        probe_hit(run->sim, PROBE_GRANT_AFTER_REVOKE);
}

static void judge_grant(const struct round *round)
{
    const struct identity who = {.user = slice_of_text(round->user)};
    unsigned revoked = round->revoked[0] | round->revoked[1];

    for (uint32_t host = 0; host < round->run->members; host++) {
        for (unsigned right = ACCESS_READ; right <= ACCESS_WRITE; right *= 2) {
            const char *why;
            bool has = !node_refusal_in(host_node(round->run->sim, host), &who, right,
                                        slice_of_text(bucket), &why);

            if (has == !!(revoked & right) && !(round->granted_again & right))
                verdict_add(round->run->verdict, VERDICT_STATE, "%s %s", round->user,
                            has ? "has a revoked permission" : "has lost a permission");
        }
    }
}

static void round_run(struct round *round, bool is_about_grant)
{
    const struct revocations *run = round->run;

    round->rights = ACCESS_READ | ACCESS_WRITE;
    if (ask(round, ACCESS_ADD) || (is_about_grant && ask(round, ACCESS_GIVE))) {
        verdict_add(run->verdict, VERDICT_UNANSWERED, "a healthy cluster adds no %s", round->user);
        return;
    }
    for (uint32_t from = 0; from < run->members; from++) {
        for (uint32_t to = 0; to < run->members; to++) {
            if ((round->sides >> from ^ round->sides >> to) & 1)
                net_cut(run->sim, from, to, true);
        }
    }
    for (int i = 0; i < CHANGES; i++) { // before and after gossip has noticed the partition
        sim_run(run->sim, sim_now_us(run->sim) + rng_below(run->rng, SETTLE_US / CHANGES));
        (is_about_grant ? change_grant : change)(round);
    }
    net_heal(run->sim);
    sim_run(run->sim, sim_now_us(run->sim) + SETTLE_US);
    (is_about_grant ? judge_grant : judge)(round);
}

void revocations_run(const struct revocations *run)
{
    for (int i = 0; i < 2 * ROUNDS && verdict_is_clean(run->verdict); i++) {
        struct round round = {.run = run, .sides = rng_u64(run->rng), .may_be_set = {true}};

        (void)snprintf(round.user, sizeof round.user, "user%d", i);
        round_run(&round, i >= ROUNDS);
    }
}
