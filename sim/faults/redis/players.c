// SPDX-License-Identifier: Apache-2.0
// Clients start their pipelines on a common beat, so that few commands produce many races. Under
// faults each client has spare connections, which take its turn while it waits for a timeout.
// Otherwise the majority side of a partition would see hardly any writes.
#include "sim/faults/redis/players.h"

#include "base/check.h"
#include "node/data/typed.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/keys.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    SPARES = 3, // connections for each client
    PLAYERS_MAX = 16 * SPARES,
    COMMANDS_MAX = 4,  // of a pipeline
    FAULT_BEATS = 100, // in the phase with faults
    CORE_ROUNDS = 3,   // pipelines of each client
    HEALTHY_ROUNDS = 60,
    ROLLING_PAUSE_US = 200000,
    JITTER_US = 600,
    RETRY_US = 300000,
    COUNT_LAG_US = 2000000,    // for which a node may reuse its count of keys
    COUNT_TIMEOUT_US = 249000, // for which INFO waits at least: 250 ms, rounded down on a restart
    RETRIES_MAX = 20,          // of a final read
    // Percent of pipelines.
    PROBES = 3,
    WHOLE = 5,
    MULTIS = 12,
    PIPELINES = 15,
    DROPS = 2,
    ROAMS = 10
};

enum mode { MODE_PLAIN, MODE_EXEC, MODE_DISCARD, MODE_PROBE, MODE_WHOLE };

struct redis_player {
    struct redis_run *run;
    struct redis_client client;
    bool is_active;
    uint32_t rounds; // pipelines that remain in this phase
    // The pipeline in flight.
    enum mode mode;
    struct redis_command commands[COMMANDS_MAX];
    uint32_t count;
    const struct redis_probe *probe;
    const char *expected; // the rest of the probe's replies
    uint64_t began;
    bool is_dropped; // the client disconnects on purpose
    bool has_failed;
    bool listed[REDIS_KEYS_MAX]; // by KEYS or SCAN
    int64_t cursor;              // of a SCAN that continues; else 0
    // The next final read.
    uint32_t final_key, final_read, retries;
    bool has_counted; // by INFO, after those reads
};

static void play(void *data, uint64_t number);

static bool percent(struct redis_player *player, uint64_t share)
{
    return rng_below(&player->run->rng, 100) < share;
}

static void complain(const struct redis_player *player, uint32_t command, const char *text,
                     const struct redis_reply *reply)
{
    verdict_add(player->run->frontend->setup.verdict, VERDICT_REDIS,
                "command %" PRIu32 " (%s) got an unexpected reply: %.*s", command, text,
                (int)reply->text.size, reply->text.size ? (const char *)reply->text.data : "");
}

// ---- recording ----------------------------------------------------------------------------------

// Apart from overload, a healthy cluster has no reason to fail a command, even while replicas move
// quickly. Neither has a quorum of a topology that never changed.
static bool must_succeed(const struct redis_player *player)
{
    const struct redis_run *run = player->run;
    const struct frontend_setup *setup = &run->frontend->setup;

    if (player->is_dropped || run->ports.overloaded_us >= player->began)
        return false;
    if (run->phase == FRONTEND_ROLLING || run->phase == FRONTEND_ROLLED)
        return setup->has_short_queues;
    if (run->phase == FRONTEND_CORE)
        return player->began >= run->phase_began_us && setup->keeps_up && !setup->has_moves &&
               !setup->loses_disks;
    return setup->is_fast ? redis_is_faultless(run, player->began)
                          : redis_is_steady(run, player->began);
}

// A flush has no key, and reads every shard.
static bool is_delete_in_doubt(const struct redis_player *player,
                               const struct redis_command *command, const struct redis_reply *reply)
{
    struct verdict *verdict = player->run->frontend->setup.verdict;

    if (!redis_text_begins(reply->text, "CLUSTERDOWN an earlier delete"))
        return false;
    for (uint32_t i = 0; i < (command->pair ? command->count : INCIDENT_SLOTS); i++) {
        struct redis_key *key = command->pair ? &command->pair[i].key : NULL;

        if (key)
            redis_keys_hash(key, verdict->incidents);
        if (incidents_on_key(verdict->incidents, INCIDENT_WRITES_UNNAMED, key ? key->hash : i,
                             player->began, redis_now_us(player->run)))
            return verdict_exempts(verdict, EXEMPT_REDIS_DELETE_IN_DOUBT);
    }
    return false;
}

static uint32_t region_of(const struct sim *sim, uint32_t node)
{
    uint32_t first = 0;

    while (strcmp(host_member(sim, first)->region, host_member(sim, node)->region) != 0)
        first++;
    return first;
}

// Sets the outcome and the times of the command's operations.
static enum redis_outcome conclude(struct redis_player *player, struct redis_command *command,
                                   const struct redis_reply *reply)
{
    struct redis_run *run = player->run;
    enum redis_error error;
    enum redis_outcome outcome = redis_reply_outcome(reply, &error);
    bool is_denied = command->row->form == FORM_DENIED && redis_text_begins(reply->text, "NOPERM");

    if (outcome != OUTCOME_ANSWERED && !is_denied && must_succeed(player) &&
        !is_delete_in_doubt(player, command, reply))
        complain(player, command->ops[0].command, command->row->text, reply);
    player->has_failed |= outcome != OUTCOME_ANSWERED;
    for (struct redis_op *op = command->ops; op < command->ops + command->count; op++) {
        op->outcome = outcome;
        op->result.error = error;
        op->region = region_of(run->frontend->setup.sim, player->client.node);
        op->began = player->began;
        op->is_local = run->frontend->setup.is_everywhere;
        op->is_listing = player->mode == MODE_WHOLE;
        op->ended = outcome == OUTCOME_UNKNOWN ? UINT64_MAX : redis_now_us(run);
        op->is_final = run->phase == FRONTEND_FINAL;
        op->is_faultless =
            redis_is_faultless(run, player->began) && !run->frontend->setup.is_everywhere;
        // A command that was abandoned may still be running when this phase ends.
        op->is_calm = redis_is_calm(run, player->began) &&
                      (outcome != OUTCOME_UNKNOWN || run->phase == FRONTEND_HEALTHY);
    }
    return outcome;
}

static void record(struct redis_player *player, struct redis_command *command,
                   const struct redis_reply *reply)
{
    (void)conclude(player, command, reply);
    if (reply->type > TYPE_ERROR && !redis_command_read(command, reply))
        complain(player, command->ops[0].command, command->row->text, reply);
    for (uint32_t i = 0; i < command->count; i++)
        buffer_add(&command->pair[i].key.ops, &command->ops[i], sizeof command->ops[i]);
}

static void record_all(struct redis_player *player, const struct redis_reply *reply)
{
    if (reply->type == TYPE_LIST && reply->count != player->count)
        complain(player, player->commands[0].ops[0].command, "exec", reply);
    for (uint32_t i = 0; i < player->count; i++) {
        const struct redis_reply *item = i < reply->count ? &reply->items[i] : reply;

        redis_client_trace(&player->client, i + 1, item);
        player->commands[i].ops[0].is_queued = true;
        record(player, &player->commands[i], item);
    }
}

static void record_discarded(struct redis_player *player)
{
    for (uint32_t i = 0; i < player->count; i++) {
        struct redis_command *command = &player->commands[i];

        for (uint32_t k = 0; k < command->count; k++) {
            command->ops[k].outcome = OUTCOME_REFUSED;
            buffer_add(&command->pair[k].key.ops, &command->ops[k], sizeof command->ops[k]);
        }
    }
}

static bool read_names(struct redis_player *player, const struct redis_reply *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        struct slice name = list->items[i].text;
        int64_t number;

        if (!redis_text_begins(name, "k") ||
            !typed_integer(slice_of(name.data + 1, name.size - 1), &number) || number < 0 ||
            number >= player->run->target_count)
            return false;
        player->listed[number] = true;
    }
    return list->type == TYPE_LIST;
}

static bool read_whole(struct redis_player *player, const struct redis_reply *reply)
{
    struct redis_command *command = &player->commands[0];

    if (command->row->form == FORM_KEYS)
        return read_names(player, reply);
    if (command->row->form == FORM_CURSOR)
        return reply->count == 2 && typed_integer(reply->items[0].text, &player->cursor) &&
               read_names(player, &reply->items[1]);
    return redis_command_read(command, reply);
}

// A command on the whole database is one operation on each key.
static void record_whole(struct redis_player *player, const struct redis_reply *reply)
{
    struct redis_run *run = player->run;
    struct redis_command *command = &player->commands[0];
    struct redis_op *op = &command->ops[0];

    player->cursor = 0;
    if (conclude(player, command, reply) == OUTCOME_ANSWERED && !read_whole(player, reply))
        complain(player, op->command, op->text, reply);
    if (player->cursor || (op->action.verb == VERB_READ && op->outcome != OUTCOME_ANSWERED))
        return;
    if (command->row->form == FORM_KEYSPACE &&
        (run->ports.overloaded_us >= player->began || run->ports.estimated_us >= player->began ||
         op->ended - op->began >= COUNT_TIMEOUT_US))
        return; // the counts of an overloaded, stuck or slow member are left out
    if (command->row->form == FORM_DBSIZE || command->row->form == FORM_KEYSPACE) {
        buffer_add(&run->sizes, op, sizeof *op);
        return;
    }
    // A flush whose outcome is unknown may also remove keys that are created later.
    for (uint32_t i = 0; i < (op->ended == UINT64_MAX ? REDIS_KEYS_MAX : run->target_count); i++) {
        op->result.number = player->listed[i];
        buffer_add(&run->targets[i].key.ops, op, sizeof *op);
    }
}

static void expect(struct redis_player *player, uint32_t at, const struct redis_reply *reply,
                   struct slice start)
{
    bool is_met = start.size ? reply->raw.size >= start.size &&
                                   slice_equal(slice_of(reply->raw.data, start.size), start)
                             : reply->type <= TYPE_UNSENT;
    bool is_down = reply->type <= TYPE_UNSENT || redis_text_begins(reply->text, "CLUSTERDOWN");

    if (is_met || (is_down && !must_succeed(player)))
        return;
    complain(player, player->client.numbers[at],
             player->mode == MODE_PROBE ? player->probe->commands : "multi", reply);
}

static struct slice next_item(const char **list)
{
    struct slice item = slice_of(*list, strcspn(*list, ","));

    *list += item.size + ((*list)[item.size] == ',');
    return item;
}

// ---- the next pipeline --------------------------------------------------------------------------

static uint64_t beat_us(const struct redis_run *run)
{
    return run->frontend->setup.seconds * UINT64_C(1000000) / FAULT_BEATS;
}

// Each beat starts one pipeline for each client.
static bool takes_turn(struct redis_run *run)
{
    uint64_t beat = redis_now_us(run) / beat_us(run);

    run->turns = beat == run->beat ? run->turns + 1 : 1;
    run->beat = beat;
    return run->phase != FRONTEND_FAULTS || run->turns <= run->frontend->setup.clients;
}

static void schedule(struct redis_player *player)
{
    struct redis_run *run = player->run;
    uint64_t at_us = redis_now_us(run) + (player->has_failed ? RETRY_US / 10 : 0);

    if (run->phase == FRONTEND_FAULTS && !player->cursor)
        at_us += beat_us(run) - at_us % beat_us(run);
    if (run->phase == FRONTEND_ROLLING)
        at_us += rng_below(&run->rng, ROLLING_PAUSE_US);
    if (run->phase == FRONTEND_FINAL && player->has_failed)
        at_us += RETRY_US;
    sim_call(run->frontend->setup.sim, at_us + rng_below(&run->rng, JITTER_US), play, player, 0);
}

static void on_reply(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct redis_player *player = data;

    if (player->mode == MODE_PLAIN)
        record(player, &player->commands[at], reply);
    else if (player->mode == MODE_WHOLE)
        record_whole(player, reply);
    else if (player->mode == MODE_PROBE)
        expect(player, at, reply, next_item(&player->expected));
    else if (player->mode == MODE_EXEC && at > player->count)
        record_all(player, reply);
    else
        expect(player, at, reply, slice_of_text(at && at <= player->count ? "+QUEUED" : "+OK"));
    if (player->client.count == 0)
        schedule(player);
}

static void add_command(struct redis_player *player, struct redis_command chosen)
{
    struct redis_command *command = &player->commands[player->count++];
    struct buffer words = {0};
    uint32_t number;

    *command = chosen;
    command->epoch_ms = player->run->epoch_ms;
    redis_command_make(command, &player->run->rng, &words);
    number = redis_client_add(&player->client, buffer_slice(&words));
    for (uint32_t i = 0; i < command->count; i++) {
        command->ops[i].command = number;
        command->ops[i].pipeline = player->client.numbers[0];
    }
    buffer_done(&words);
}

// A node runs a block atomically if it has only ordinary commands on one key.
static void mark_block(struct redis_player *player)
{
    const struct redis_command *end = player->commands + player->count;

    for (const struct redis_command *at = player->commands; at < end; at++) {
        if (at->count > 1 || at->pair != player->commands->pair || at->row->flags & ROW_SCRIPT ||
            at->row->form == FORM_DENIED ||
            redis_text_begins(slice_of_text(at->row->text), "quorate"))
            return;
    }
    for (struct redis_command *at = player->commands; at < end; at++)
        at->ops[0].is_script = at->ops[0].is_in_block = true;
}

static void add_commands(struct redis_player *player)
{
    bool is_multi = percent(player, MULTIS);
    uint64_t count = is_multi || percent(player, PIPELINES)
                         ? 2 + rng_below(&player->run->rng, COMMANDS_MAX - 1)
                         : 1;
    struct redis_command chosen = {0};

    player->mode = !is_multi ? MODE_PLAIN : percent(player, 10) ? MODE_DISCARD : MODE_EXEC;
    if (is_multi)
        (void)redis_client_add(&player->client, slice_of_text("multi"));
    while (player->count < count && redis_keys_choose(player->run, &chosen))
        add_command(player, chosen);
    if (is_multi)
        (void)redis_client_add(&player->client,
                               slice_of_text(player->mode == MODE_EXEC ? "exec" : "discard"));
    if (is_multi && player->count > 1)
        mark_block(player);
    if (player->mode == MODE_DISCARD)
        record_discarded(player);
}

static void add_random(struct redis_player *player)
{
    struct redis_run *run = player->run;
    bool has_flushed = player->mode == MODE_WHOLE && !player->has_failed &&
                       player->commands[0].row->verb == VERB_REMOVE;

    if (player->has_failed || has_flushed || percent(player, ROAMS) ||
        !(run->frontend->nodes >> player->client.node & 1) ||
        (player->mode == MODE_PROBE && player->probe->ends))
        redis_client_roam(&player->client);
    if (!has_flushed && percent(player, PROBES)) {
        player->mode = MODE_PROBE;
        player->probe = &redis_probes[rng_below(&run->rng, redis_probe_count)];
        player->expected = player->probe->replies;
        for (const char *rest = player->probe->commands; *rest;)
            (void)redis_client_add(&player->client, next_item(&rest));
    } else if (!run->ports.user.size &&
               (has_flushed || percent(player, run->flushes ? 2 * WHOLE : WHOLE))) {
        player->mode = MODE_WHOLE;
        memset(player->listed, 0, sizeof player->listed);
        add_command(player,
                    (struct redis_command){.row = redis_keys_choose_whole(run, has_flushed)});
    } else {
        add_commands(player);
        player->is_dropped = percent(player, DROPS);
    }
}

// The nodes take turns, so that each key is read through two of them.
static bool reads_key(const struct redis_player *player, uint32_t key)
{
    uint64_t nodes = player->run->frontend->nodes;
    int rank = __builtin_popcountll(nodes & ((UINT64_C(1) << player->client.node) - 1));

    return (key / 2 + (uint32_t)rank) % (uint32_t)__builtin_popcountll(nodes) < 2;
}

static void add_final(struct redis_player *player)
{
    struct redis_run *run = player->run;

    if (player->has_counted)
        return;
    if (player->has_failed && ++player->retries == RETRIES_MAX) {
        verdict_add(run->frontend->setup.verdict, VERDICT_UNANSWERED,
                    "k%" PRIu32 " cannot be read through n%" PRIu32 " after healing",
                    player->final_key, player->client.node + 1);
        return;
    }
    player->retries *= player->has_failed;
    player->final_read -= player->has_failed;
    for (; player->final_key < run->target_count; player->final_key++, player->final_read = 0) {
        struct redis_target *target = &run->targets[player->final_key];
        const struct redis_row *row = redis_keys_final_read(target, player->final_read++);

        if (row && reads_key(player, player->final_key)) {
            player->mode = MODE_PLAIN;
            add_command(player, (struct redis_command){.row = row, .pair = target});
            return;
        }
    }
}

// The counts of INFO are estimates if a member is missing.
static bool count_is_due(const struct redis_player *player)
{
    const struct frontend_setup *setup = &player->run->frontend->setup;

    return player->run->phase == FRONTEND_FINAL && player->final_key >= player->run->target_count &&
           !player->has_counted && !setup->loses_disks;
}

static void count_keys(void *data, uint64_t number)
{
    struct redis_player *player = data;

    (void)number;
    player->has_counted = true;
    player->began = redis_now_us(player->run);
    player->mode = MODE_WHOLE;
    add_command(player, (struct redis_command){.row = &redis_rows[redis_row_count - 1]});
    redis_client_send(&player->client, redis_patience_us(player->run));
}

static void continue_scan(struct redis_player *player)
{
    struct buffer words = {0};

    buffer_add_format(&words, "scan %" PRIi64 " count 7", player->cursor);
    (void)redis_client_add(&player->client, buffer_slice(&words));
    redis_client_send(&player->client, redis_patience_us(player->run));
    buffer_done(&words);
}

static void play(void *data, uint64_t number)
{
    struct redis_player *player = data;
    struct redis_run *run = player->run;

    (void)number;
    if (player->cursor) {
        continue_scan(player);
        return;
    }
    if (!takes_turn(run)) {
        schedule(player);
        return;
    }
    player->count = 0;
    player->is_dropped = false;
    player->began = redis_now_us(run);
    if (run->phase == FRONTEND_FINAL)
        add_final(player);
    else if (run->phase != FRONTEND_STOP && run->phase != FRONTEND_ROLLED && player->rounds-- > 0)
        add_random(player);
    player->has_failed = false;
    if (player->client.count) {
        redis_client_send(&player->client,
                          player->is_dropped ? rng_below(&run->rng, 5000) : redis_patience_us(run));
        return;
    }
    if (count_is_due(player)) {
        sim_call(run->frontend->setup.sim, redis_now_us(run) + COUNT_LAG_US, count_keys, player, 0);
        return;
    }
    redis_client_disconnect(&player->client);
    player->is_active = false;
    run->busy -= 1;
}

// ---- from outside -------------------------------------------------------------------------------

void redis_players_start(struct redis_run *run)
{
    const struct frontend_setup *setup = &run->frontend->setup;
    bool is_final = run->phase == FRONTEND_FINAL;
    uint32_t count =
        setup->clients * (run->phase == FRONTEND_FAULTS && setup->has_faults ? SPARES : 1);

    memset(run->active, 0, sizeof run->active);
    for (uint32_t i = 0; i < (is_final ? sim_nodes(setup->sim) : count); i++) {
        struct redis_player *player = &run->players[i];

        player->rounds = run->phase == FRONTEND_CORE      ? CORE_ROUNDS
                         : run->phase == FRONTEND_HEALTHY ? HEALTHY_ROUNDS
                                                          : UINT32_MAX;
        if (player->is_active || (is_final && !(run->frontend->nodes >> i & 1)))
            continue;
        redis_client_roam(&player->client);
        player->client.node = is_final ? i : player->client.node;
        player->is_active = true;
        run->busy += 1;
        schedule(player);
    }
}

struct redis_player *redis_players_new(struct redis_run *run)
{
    struct redis_player *players = memory_new(PLAYERS_MAX * sizeof *players);

    check(run->frontend->setup.clients * SPARES <= PLAYERS_MAX);
    for (struct redis_player *player = players; player < players + PLAYERS_MAX; player++) {
        player->run = run;
        player->client =
            (struct redis_client){.ports = &run->ports, .reply = on_reply, .data = player};
        rng_init(&player->client.rng, rng_u64(&run->rng));
    }
    return players;
}

void redis_players_free(struct redis_player *players)
{
    for (uint32_t i = 0; i < PLAYERS_MAX; i++)
        redis_client_done(&players[i].client);
    free(players);
}
