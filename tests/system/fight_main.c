// SPDX-License-Identifier: Apache-2.0
//
// fight_main ENDPOINTS PROGRESS [KEYS [PAUSE-MS]]: 32 clients, each in a thread, fight for 1,000
// keys: each wants all of them, in an order of its own, and may have one only if nobody has. Who is
// told nothing asks the node that it had asked. The file PROGRESS has how many fights are over. In
// the end each key has one winner, and it is the one that was told so; all answers fit into one
// order.

#include "base/rng.h"
#include "client/quorate.h"
#include "sim/faults/checker/judge.h"
#include "tests/lib/wait.h"

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

enum { CLIENTS = 32, KEYS_MAX = 1000, PATIENCE_MS = 120000, PAUSE_MS = 10 };

struct fight {
    const char *endpoints;
    uint32_t keys;
    uint32_t pause_ms;
    struct history history;
    pthread_mutex_t lock; // of the history
    atomic_uint_fast64_t values, over, won, lost, unknown, refused;
    uint64_t told[CLIENTS][KEYS_MAX]; // whom each client takes for the winner: its value
};

struct fighter {
    struct fight *fight;
    struct quorate_client *client;
    uint32_t number;
    struct rng rng;
    pthread_t thread;
};

// ---- one request --------------------------------------------------------------------------------

static uint64_t value_of(const struct quorate_result *result)
{
    char text[32] = "";

    if (!result->value_count || result->values[0].value.size >= sizeof text)
        return 0;
    memcpy(text, result->values[0].value.data, result->values[0].value.size);
    return strtoull(text, NULL, 10);
}

static void note(struct fighter *fighter, struct history_op *op, const struct quorate_result *it)
{
    struct fight *fight = fighter->fight;
    struct history_sibling siblings[8] = {{.value = value_of(it)}};

    op->client = op->session = fighter->number;
    op->ended = wait_now_us();
    op->asked = 2;
    op->strict = true;
    op->dot = (struct dot){it->dot.actor, it->dot.counter};
    op->told = it->err == QUORATE_PRECONDITION;
    op->siblings = siblings;
    op->sibling_count = it->value_count < 8 ? (uint32_t)it->value_count : 8;
    op->outcome = !it->err ? HISTORY_ACKNOWLEDGED : it->unknown ? HISTORY_UNKNOWN : HISTORY_REFUSED;
    pthread_mutex_lock(&fight->lock);
    (void)history_add(&fight->history, op);
    pthread_mutex_unlock(&fight->lock);
}

static struct quorate_key key_name(uint32_t key, char text[16])
{
    (void)snprintf(text, 16, "%" PRIu32, key);
    return quorate_key("fights", text);
}

// Who has the key; 0: nobody. Asks again as long as nobody can say. `address`: that node, as long
// as it is there; one that has died is not waited for.
static uint64_t look(struct fighter *fighter, uint32_t key, const char *address)
{
    uint64_t until_ms = wait_now_ms() + PATIENCE_MS;
    int err = QUORATE_TIMEOUT;
    uint64_t value = 0;

    while (err && wait_now_ms() < until_ms) {
        struct history_op op = {
            .method = HISTORY_GET, .latest = true, .key = key, .began = wait_now_us()};
        struct quorate_result *result;
        char text[16];

        err = quorate_get_latest(fighter->client, address, key_name(key, text), NULL, &result);
        value = value_of(result);
        note(fighter, &op, result);
        if (err == QUORATE_CONNECT || err == QUORATE_CLOSED)
            address = NULL;
        quorate_result_free(result);
        if (err)
            wait_ms(20);
    }
    if (err) {
        printf("key %" PRIu32 " cannot be read: %s\n", key, quorate_err_name(err));
        exit(1);
    }
    return value;
}

// Asks once. Who has the key then; 0: somebody must ask again.
static uint64_t take(struct fighter *fighter, uint32_t key)
{
    struct fight *fight = fighter->fight;
    struct history_op op = {.method = HISTORY_PUT,
                            .condition = CONDITION_ABSENT,
                            .key = key,
                            .value = atomic_fetch_add(&fight->values, 1) + 1,
                            .began = wait_now_us()};
    struct quorate_result *result;
    char name[16], text[32], address[80];
    uint64_t winner = op.value;
    int err;

    (void)snprintf(text, sizeof text, "%" PRIu64, op.value);
    err = quorate_put_if_absent(fighter->client, key_name(key, name), quorate_text(text), NULL,
                                &result);
    note(fighter, &op, result);
    (void)snprintf(address, sizeof address, "%s", result->address);
    if (err)
        winner = err == QUORATE_PRECONDITION ? value_of(result) : 0;
    atomic_fetch_add(!err                          ? &fight->won
                     : err == QUORATE_PRECONDITION ? &fight->lost
                     : result->unknown             ? &fight->unknown
                                                   : &fight->refused,
                     1);
    if (result->unknown)
        winner = look(fighter, key, address);
    quorate_result_free(result);
    return winner;
}

// ---- all ----------------------------------------------------------------------------------------

static void *fighter_run(void *data)
{
    struct fighter *fighter = data;
    struct fight *fight = fighter->fight;
    uint32_t order[KEYS_MAX];

    for (uint32_t i = 0; i < fight->keys; i++) {
        uint32_t other = (uint32_t)rng_below(&fighter->rng, i + 1);

        order[i] = order[other];
        order[other] = i;
    }
    for (uint32_t i = 0; i < fight->keys; i++) {
        uint64_t until_ms = wait_now_ms() + PATIENCE_MS;
        uint64_t *winner = &fight->told[fighter->number][order[i]];

        while (!(*winner = take(fighter, order[i])) && wait_now_ms() < until_ms)
            wait_ms(20);
        atomic_fetch_add(&fight->over, 1);
        wait_ms((uint32_t)rng_below(&fighter->rng, 2 * fight->pause_ms + 1));
    }
    return NULL;
}

static void progress_write(const struct fight *fight, const char *name)
{
    char next[4096];
    FILE *file;

    (void)snprintf(next, sizeof next, "%s.next", name);
    file = fopen(next, "w");
    if (!file)
        return;
    (void)fprintf(file, "%" PRIu64 "\n", (uint64_t)fight->over);
    (void)fclose(file);
    (void)rename(next, name);
}

// Everybody takes the same one for the winner, and that one is there.
static uint32_t keys_judge(struct fight *fight, struct fighter *reader)
{
    uint32_t bad = 0;

    for (uint32_t key = 0; key < fight->keys; key++) {
        uint64_t winner = look(reader, key, NULL);

        for (uint32_t client = 0; client < CLIENTS; client++) {
            if (winner && fight->told[client][key] == winner)
                continue;
            printf("key %" PRIu32 " has value %" PRIu64 ", client %" PRIu32 " was told %" PRIu64
                   "\n",
                   key, winner, client, fight->told[client][key]);
            bad++;
        }
    }
    return bad;
}

static int fight_judge(struct fight *fight, struct fighter *reader)
{
    struct judge_settings settings = {.replicas = 3};
    struct verdict verdict = {0};
    uint32_t bad = keys_judge(fight, reader);

    judge_history(&fight->history, &settings, &verdict);
    printf("%.*s", (int)verdict.text.size,
           verdict.text.size ? (const char *)verdict.text.data : "");
    printf("note: %" PRIu64 " won, %" PRIu64 " lost, %" PRIu64 " unknown, %" PRIu64
           " refused; %" PRIu64 " in conflict, %" PRIu64 " put in order\n",
           (uint64_t)fight->won, (uint64_t)fight->lost, (uint64_t)fight->unknown,
           (uint64_t)fight->refused, verdict.conflicts, verdict.orders_judged);
    return bad || !verdict_is_clean(&verdict) || verdict.orders_given_up ||
           fight->won > fight->keys || !verdict.orders_judged;
}

int main(int argc, char **argv)
{
    static struct fight fight;
    static struct fighter fighters[CLIENTS];

    if (argc < 3)
        return 2;
    (void)signal(SIGPIPE, SIG_IGN);
    fight.endpoints = argv[1];
    fight.keys = argc > 3 ? (uint32_t)atoi(argv[3]) : KEYS_MAX;
    fight.pause_ms = argc > 4 ? (uint32_t)atoi(argv[4]) : PAUSE_MS;
    if (fight.keys < 1 || fight.keys > KEYS_MAX)
        return 2;
    history_start(&fight.history, fight.keys);
    pthread_mutex_init(&fight.lock, NULL);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        fighters[i].fight = &fight;
        fighters[i].number = i;
        rng_init(&fighters[i].rng, i);
        if (quorate_open(fight.endpoints, NULL, &fighters[i].client) ||
            pthread_create(&fighters[i].thread, NULL, fighter_run, &fighters[i]))
            return 2;
    }
    while (fight.over < (uint64_t)CLIENTS * fight.keys) {
        progress_write(&fight, argv[2]);
        wait_ms(50);
    }
    progress_write(&fight, argv[2]);
    for (uint32_t i = 0; i < CLIENTS; i++)
        pthread_join(fighters[i].thread, NULL);
    return fight_judge(&fight, &fighters[0]);
}
