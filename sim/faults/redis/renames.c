// SPDX-License-Identifier: Apache-2.0
// Round R has the sources rR.0 to rR.2 and the target rR.3. The entries of key K are named K.0, K.1
// and so on, so that each entry reveals the key that it was written to.
#include "sim/faults/redis/renames.h"

#include "base/check.h"
#include "node/data/typed.h"
#include "sim/cluster/world/host.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    SOURCES = 3,
    TARGET = SOURCES,
    KEYS,
    ROUNDS_MAX = 32,
    FAULT_ROUNDS = 24,
    HEALTHY_ROUNDS = 4,
    SMALL_MAX = 12, // entries
    ATTEMPTS_MAX = 4,
    READS_MAX = 20,
    RETRY_US = 100000,
    ENTRIES_MAX = REDIS_BULK_SIZE + 1
};

enum stage { STAGE_FILL, STAGE_RENAME, STAGE_READ };

struct round {
    enum redis_kind kind;
    bool is_race;         // RENAMENX of all sources; otherwise RENAME of source 0
    bool copies;          // COPY instead, with REPLACE unless it is a race
    bool restores;        // DUMP and RESTORE take the place of COPY
    uint32_t sizes[KEYS]; // entries written at the start
    uint64_t began;
    bool is_filled;
    bool is_calm;
    bool has_left_home; // a write was sent to another region than the first
    bool adds;          // client 1 adds one more entry to source 0 during the RENAME
    bool is_added;      // and that was acknowledged
    bool won[SOURCES];
    bool is_unknown[SOURCES]; // the outcome of some attempt
};

struct renamer {
    struct redis_renames *renames;
    struct redis_client client;
    uint32_t key; // that it fills, renames and reads
    uint32_t attempts;
};

struct redis_renames {
    struct redis_run *run;
    struct renamer renamers[KEYS];
    struct round rounds[ROUNDS_MAX];
    uint32_t count;
    uint32_t at;      // the current round
    uint32_t left;    // rounds that remain in this phase
    uint32_t waiting; // clients that have not finished the stage
    enum stage stage;
    bool is_active;
    bool is_unreadable;
    bool found[KEYS][KEYS][ENTRIES_MAX]; // in a key, from a key
};

static void next_round(void *data, uint64_t number);

static struct round *round_of(const struct renamer *renamer)
{
    return &renamer->renames->rounds[renamer->renames->at];
}

// ---- the check ----------------------------------------------------------------------------------

static uint32_t count_found(const struct redis_renames *renames, uint32_t in, uint32_t from)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < renames->rounds[renames->at].sizes[from]; i++)
        count += renames->found[in][from][i];
    return count;
}

struct key_name {
    char text[32];
};

// In every other round, the keys have one hash tag, so that the commands run as programs.
static struct key_name name_of(const struct redis_renames *renames, uint32_t key)
{
    struct key_name name;

    snprintf(name.text, sizeof name.text,
             renames->at % 2 ? "{r%" PRIu32 "}.%" PRIu32 : "r%" PRIu32 ".%" PRIu32, renames->at,
             key);
    return name;
}

// Whether one of these incidents has affected a key of the round.
static bool round_had(const struct redis_renames *renames, unsigned kinds)
{
    const struct incidents *incidents = renames->run->frontend->setup.verdict->incidents;

    for (uint32_t key = 0; key < KEYS; key++) {
        struct key_name name = name_of(renames, key);

        if (incidents_on_key(incidents, kinds,
                             incidents_key(incidents, "$redis.1", name.text, "").low, 0,
                             UINT64_MAX))
            return true;
    }
    return false;
}

// A command of the round has missed an acknowledged write.
static bool miss_is_exempt(const struct redis_renames *renames)
{
    const struct redis_rules *rules = &renames->run->rules;
    struct verdict *verdict = renames->run->frontend->setup.verdict;

    return !renames->rounds[renames->at].is_calm &&
           ((rules->spans_regions &&
             (renames->rounds[renames->at].has_left_home ||
              round_had(renames, INCIDENT_DISTURBED)) &&
             verdict_exempts(verdict, EXEMPT_REDIS_LOCAL)) ||
            (round_had(renames, INCIDENT_QUORUM_BROKEN | INCIDENT_DECLARED_DEAD) &&
             verdict_exempts(verdict, EXEMPT_QUORUM_LOST_DISK)));
}

// With a wrong wall clock, an old value of the target that the command has missed can win.
static bool target_may_win(const struct redis_renames *renames)
{
    return renames->rounds[renames->at].kind == REDIS_STRING &&
           count_found(renames, TARGET, TARGET) && round_had(renames, INCIDENT_STAMP_INVERTED) &&
           miss_is_exempt(renames) &&
           verdict_exempts(renames->run->frontend->setup.verdict, EXEMPT_STAMP_INVERTED);
}

static const char *check_source(const struct redis_renames *renames, uint32_t source)
{
    const struct round *round = &renames->rounds[renames->at];
    uint32_t size = round->sizes[source];
    uint32_t stayed = count_found(renames, source, source);
    uint32_t moved = count_found(renames, TARGET, source);

    for (uint32_t i = 0; i < size + (source == 0 && round->is_added); i++) {
        if (!renames->found[source][source][i] && !renames->found[TARGET][source][i] &&
            !target_may_win(renames))
            return "an entry is under neither name";
        if (round->copies && !renames->found[source][source][i])
            return "COPY has removed an entry of its source";
    }
    if (!round->won[source] && !round->is_unknown[source] && (stayed < size || moved))
        return "entries have moved although every attempt was refused";
    if (round->won[source] && ((stayed && !round->copies) || moved < size) &&
        !miss_is_exempt(renames))
        return "entries have not moved although the command succeeded";
    return NULL;
}

static const char *check_round(const struct redis_renames *renames)
{
    const struct round *round = &renames->rounds[renames->at];
    uint32_t kept = count_found(renames, TARGET, TARGET);
    uint32_t winners = 0, unknown = 0;
    const char *why = NULL;

    for (uint32_t i = 0; i < SOURCES && !why; i++) {
        why = check_source(renames, i);
        winners += round->won[i];
        unknown += round->is_unknown[i];
    }
    if (why)
        return why;
    if (winners > 1 && (round->is_calm || round->kind == REDIS_STRING))
        return "a race for the target has several winners";
    if (winners == 0 && round->is_calm)
        return "no command succeeded on a healthy cluster";
    if (winners + unknown == 0 && kept < round->sizes[TARGET])
        return "the target has lost entries although every attempt was refused";
    if (winners && kept && !miss_is_exempt(renames))
        return "the target has kept its old entries";
    return NULL;
}

// ---- commands -----------------------------------------------------------------------------------

static void add_entries(const struct renamer *renamer, uint32_t key, uint32_t from, uint32_t to,
                        struct buffer *out)
{
    static const char *const verbs[] = {
        [REDIS_STRING] = "set", [REDIS_HASH] = "hset", [REDIS_SET] = "sadd"};
    enum redis_kind kind = round_of(renamer)->kind;

    buffer_add_format(out, "%s %s", verbs[kind], name_of(renamer->renames, key).text);
    for (uint32_t i = from; i < to; i++)
        buffer_add_format(out, " %" PRIu32 ".%" PRIu32 "%s", key, i,
                          kind == REDIS_HASH ? " v" : "");
}

static void send_command(void *data, uint64_t number)
{
    static const char *const reads[] = {
        [REDIS_STRING] = "get", [REDIS_HASH] = "hkeys", [REDIS_SET] = "smembers"};
    struct renamer *renamer = data;
    struct redis_renames *renames = renamer->renames;
    const struct sim *sim = renames->run->frontend->setup.sim;
    struct round *round = round_of(renamer);
    struct buffer words = {0};

    (void)number;
    redis_client_roam(&renamer->client);
    round->has_left_home |=
        renames->stage != STAGE_READ &&
        strcmp(host_member(sim, renamer->client.node)->region, host_member(sim, 0)->region) != 0;
    if (renames->stage == STAGE_FILL)
        add_entries(renamer, renamer->key, 0, round->sizes[renamer->key], &words);
    else if (renames->stage == STAGE_READ)
        buffer_add_format(&words, "%s %s", reads[round->kind], name_of(renames, renamer->key).text);
    else if (renamer->client.payload.size)
        buffer_add_format(&words, "restore %s 0 $payload%s", name_of(renames, TARGET).text,
                          round->is_race ? "" : " replace");
    else if (round->sizes[renamer->key] && round->restores)
        buffer_add_format(&words, "dump %s", name_of(renames, renamer->key).text);
    else if (round->sizes[renamer->key])
        buffer_add_format(&words, "%s %s %s%s",
                          round->copies    ? "copy"
                          : round->is_race ? "renamenx"
                                           : "rename",
                          name_of(renames, renamer->key).text, name_of(renames, TARGET).text,
                          round->copies && !round->is_race ? " replace" : "");
    else
        add_entries(renamer, 0, round->sizes[0], round->sizes[0] + 1, &words);
    renamer->attempts += 1;
    (void)redis_client_add(&renamer->client, buffer_slice(&words));
    redis_client_send(&renamer->client, redis_patience_us(renames->run));
    buffer_done(&words);
}

static void call_after(const struct redis_renames *renames, uint64_t us,
                       void (*call)(void *data, uint64_t number), void *data)
{
    sim_call(renames->run->frontend->setup.sim, redis_now_us(renames->run) + us, call, data, 0);
}

static void begin_stage(struct redis_renames *renames, enum stage stage)
{
    const struct round *round = &renames->rounds[renames->at];

    renames->stage = stage;
    for (uint32_t key = 0; key < KEYS; key++) {
        bool takes_part = round->sizes[key] || (stage == STAGE_READ && key == TARGET);

        if (stage == STAGE_RENAME)
            takes_part = key != TARGET && (takes_part || (key == 1 && round->adds));
        if (!takes_part)
            continue;
        renames->waiting += 1;
        renames->renamers[key].attempts = 0;
        renames->renamers[key].client.payload.size = 0;
        call_after(renames, rng_below(&renames->run->rng, 1000), send_command,
                   &renames->renamers[key]);
    }
}

// ---- replies ------------------------------------------------------------------------------------

static bool take_entry(struct renamer *renamer, struct slice name)
{
    int64_t number;

    if (name.size < 3 || name.data[0] < '0' || name.data[0] >= '0' + KEYS ||
        !typed_integer(slice_of(name.data + 2, name.size - 2), &number) || number < 0 ||
        number >= ENTRIES_MAX)
        return false;
    renamer->renames->found[renamer->key][name.data[0] - '0'][number] = true;
    return true;
}

// Each of these returns whether the command has to be sent again.
static bool take_read(struct renamer *renamer, const struct redis_reply *reply)
{
    bool is_good = reply->type != TYPE_TEXT || take_entry(renamer, reply->text);

    for (uint32_t i = 0; i < reply->count; i++)
        is_good &= take_entry(renamer, reply->items[i].text);
    if (reply->type <= TYPE_ERROR && renamer->attempts < READS_MAX)
        return true;
    renamer->renames->is_unreadable |= !is_good || reply->type <= TYPE_ERROR;
    return false;
}

// Filling is not repeated after an unknown outcome, which could take effect after the rename.
static bool take_fill(struct renamer *renamer, const struct redis_reply *reply)
{
    enum redis_error error;

    if (redis_reply_outcome(reply, &error) == OUTCOME_REFUSED && renamer->attempts < ATTEMPTS_MAX)
        return true;
    round_of(renamer)->is_filled &= reply->type > TYPE_ERROR;
    return false;
}

static bool take_rename(struct renamer *renamer, const struct redis_reply *reply)
{
    struct round *round = round_of(renamer);
    enum redis_error error;
    enum redis_outcome outcome = redis_reply_outcome(reply, &error);

    if (!round->sizes[renamer->key]) {
        round->is_added = reply->type == TYPE_NUMBER;
        return false;
    }
    if (round->restores && !renamer->client.payload.size && reply->type == TYPE_TEXT) {
        buffer_add_slice(&renamer->client.payload, reply->text);
        return true;
    }
    if (redis_text_begins(reply->text, "ERR no such key") ||
        redis_text_begins(reply->text, "BUSYKEY"))
        return false;
    round->won[renamer->key] =
        slice_is(reply->text, (round->is_race || round->copies) && !round->restores ? "1" : "OK");
    round->is_unknown[renamer->key] |= outcome == OUTCOME_UNKNOWN;
    if (outcome == OUTCOME_ANSWERED)
        return false;
    // Renaming a source that has been created again rightly replaces the target.
    if (renamer->attempts < ATTEMPTS_MAX && !(round->adds && outcome == OUTCOME_UNKNOWN))
        return true;
    round->is_calm = false;
    return false;
}

static void end_stage(struct redis_renames *renames)
{
    struct redis_run *run = renames->run;
    struct round *round = &renames->rounds[renames->at];
    uint64_t gap_us = run->frontend->setup.seconds * UINT64_C(1000000) / FAULT_ROUNDS;

    if (renames->stage == STAGE_FILL && round->is_filled) {
        begin_stage(renames, STAGE_RENAME);
        return;
    }
    if (renames->stage == STAGE_READ) {
        const char *why = renames->is_unreadable ? "a key cannot be read" : check_round(renames);

        if (why)
            verdict_add(run->frontend->setup.verdict, VERDICT_REDIS, "renaming r%" PRIu32 ".*: %s",
                        renames->at, why);
    }
    round->is_calm &= redis_is_calm(run, round->began);
    renames->at += 1;
    call_after(renames, run->phase == FRONTEND_FAULTS ? rng_below(&run->rng, 2 * gap_us) : 0,
               next_round, renames);
}

static void on_reply(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct renamer *renamer = data;
    struct redis_renames *renames = renamer->renames;
    bool again = renames->stage == STAGE_FILL     ? take_fill(renamer, reply)
                 : renames->stage == STAGE_RENAME ? take_rename(renamer, reply)
                                                  : take_read(renamer, reply);

    (void)at;
    if (again)
        call_after(renames, rng_below(&renames->run->rng, RETRY_US), send_command, renamer);
    else if (--renames->waiting == 0)
        end_stage(renames);
}

// ---- rounds -------------------------------------------------------------------------------------

static void round_draw(struct redis_run *run, struct round *round)
{
    struct rng *rng = &run->rng;

    *round = (struct round){.began = redis_now_us(run), .is_filled = true, .is_calm = true};
    round->kind = (enum redis_kind)(REDIS_STRING + rng_below(rng, 3));
    round->is_race = rng_below(rng, 2);
    round->copies = rng_below(rng, 3) == 0;
    round->restores = round->copies && rng_below(rng, 2);
    for (uint32_t key = 0; key < KEYS; key++) {
        bool is_used =
            key == TARGET ? !round->is_race && rng_below(rng, 2) : !key || round->is_race;

        if (is_used)
            round->sizes[key] =
                round->kind == REDIS_STRING ? 1 : 1 + (uint32_t)rng_below(rng, SMALL_MAX);
    }
    if (round->kind == REDIS_STRING)
        return;
    round->adds = !round->is_race && rng_below(rng, 2);
    if (run->bulks && rng_below(rng, 4) == 0) {
        run->bulks -= 1;
        round->sizes[0] = REDIS_BULK_SIZE;
    }
}

static void next_round(void *data, uint64_t number)
{
    struct redis_renames *renames = data;
    struct redis_run *run = renames->run;

    (void)number;
    while (run->phase == FRONTEND_FINAL && renames->at < renames->count &&
           !renames->rounds[renames->at].is_filled)
        renames->at += 1;
    if (renames->at < renames->count) {
        memset(renames->found, 0, sizeof renames->found);
        renames->is_unreadable = false;
        begin_stage(renames, STAGE_READ);
    } else if (renames->left && run->phase != FRONTEND_STOP) {
        check(renames->count < ROUNDS_MAX);
        renames->left -= 1;
        round_draw(run, &renames->rounds[renames->count++]);
        begin_stage(renames, STAGE_FILL);
    } else {
        renames->is_active = false;
        run->busy -= 1;
    }
}

void redis_renames_start(struct redis_renames *renames)
{
    struct redis_run *run = renames->run;

    renames->left = run->phase == FRONTEND_FAULTS    ? FAULT_ROUNDS
                    : run->phase == FRONTEND_HEALTHY ? HEALTHY_ROUNDS
                                                     : 0;
    if (renames->is_active || run->flushes_all)
        return;
    if (run->phase == FRONTEND_FINAL)
        renames->at = 0;
    renames->is_active = true;
    run->busy += 1;
    call_after(renames, 0, next_round, renames);
}

struct redis_renames *redis_renames_new(struct redis_run *run)
{
    struct redis_renames *renames = memory_new(sizeof *renames);

    renames->run = run;
    for (uint32_t key = 0; key < KEYS; key++) {
        struct renamer *renamer = &renames->renamers[key];

        *renamer = (struct renamer){
            .renames = renames,
            .client = {.ports = &run->ports, .database = 1, .reply = on_reply, .data = renamer},
            .key = key};
        rng_init(&renamer->client.rng, rng_u64(&run->rng));
    }
    return renames;
}

void redis_renames_free(struct redis_renames *renames)
{
    for (uint32_t key = 0; key < KEYS; key++)
        redis_client_done(&renames->renamers[key].client);
    free(renames);
}
