// SPDX-License-Identifier: Apache-2.0
//
// One bit flips in the tree's file of one node of three, again and again, each time somewhere else.
// Every acknowledged value is served at quorum all the same, none that was deleted is back, and the
// node says what it found: damaged keys in its status, or a sentence at its end, after which it is
// filled anew by --rebuild. Only what nobody reads may go unsaid: some bits of branches, offsets
// and roots mean nothing, and sums are read when a key is not found. Keys and records of objects
// all are read.
//
// PLACES=100 takes so many places. SEED=N draws the same ones again, in a file with other ids and
// hashes.

#include "base/err.h"
#include "tests/lib/cluster.h"
#include "tests/lib/damage_tree.h"
#include "tests/lib/wait.h"

#include <inttypes.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    KEYS = 2000,
    VALUE_SIZE = 400,
    STATUS_MS = 5000,
    READS_MS = 30000,
    PLACES = 16,
    THREADS = 8,
    VICTIM = 2,       // the node
    DELETED = 5,      // each fifth key
    OVERWRITTEN = 7,  // each seventh key is written again in a round
    SAID_PERCENT = 60 // of the places, at least
};

struct trial {
    struct cluster *cluster;
    struct damage_tree tree; // as it was before any damage
    struct rng rng;
    char path[FILES_PATH_SIZE + 32]; // the victim's tree
    char whole[FILES_PATH_SIZE];     // a copy of its data from before
    uint32_t places;
    uint32_t used;
    uint32_t said;
};

// ---- all keys at once ---------------------------------------------------------------------------

// WORK_READ_ALL: from all owners of each key, else from a quorum.
enum work { WORK_PUT, WORK_DELETE, WORK_READ, WORK_READ_ALL, WORK_REPLACE };

struct worker {
    pthread_t thread;
    struct quorate_client *client;
    enum work work;
    uint32_t first; // and each THREADS-th after it
    uint32_t failed;
    uint32_t wrong;
    uint32_t last_wrong;
};

static bool is_deleted(uint32_t key)
{
    return key % DELETED == 0;
}

// The values of odd keys are long enough to be compressed.
static void value_of(uint32_t key, char out[VALUE_SIZE])
{
    snprintf(out, VALUE_SIZE,
             "the value of key number %*u, which was acknowledged by all three nodes",
             key % 2 ? 300 : 0, key);
}

static void key_read(struct worker *worker, uint32_t key, struct quorate_result *result)
{
    struct quorate_bytes value;
    char wanted[VALUE_SIZE];
    int err = quorate_result_value(result, &value);
    bool right;

    if (result->err && result->err != QUORATE_NOT_FOUND) {
        worker->failed++;
        return;
    }
    value_of(key, wanted);
    if (is_deleted(key))
        right = err == QUORATE_NOT_FOUND;
    else
        right = !err && value.size == strlen(wanted) && !memcmp(value.data, wanted, value.size);
    if (!right)
        worker->last_wrong = key;
    worker->wrong += !right;
}

// Puts and deletes take what was read as their context.
static void key_write(struct worker *worker, uint32_t key, const struct quorate_key *name,
                      const struct quorate_result *read)
{
    struct quorate_put_options options = {.w = worker->work == WORK_REPLACE ? 2 : 3};
    char value[VALUE_SIZE];
    int err;

    value_of(key, value);
    if (read)
        options.context = read->context;
    if (worker->work == WORK_DELETE)
        err = quorate_delete(worker->client, *name, &options, NULL);
    else
        err = quorate_put(worker->client, *name, quorate_text(value), &options, NULL);
    worker->failed += err != 0;
}

static void *worker_run(void *data)
{
    struct worker *worker = data;
    struct quorate_get_options reading = {.r = worker->work == WORK_READ_ALL ? 3 : 2};
    struct quorate_result *read;
    char name[32];

    for (uint32_t key = worker->first; key < KEYS; key += THREADS) {
        struct quorate_key full = {quorate_text("damage"), quorate_text(name)};

        snprintf(name, sizeof(name), "key-%u", key);
        full.key = quorate_text(name);
        if (worker->work == WORK_PUT) {
            key_write(worker, key, &full, NULL);
            continue;
        }
        if (worker->work == WORK_DELETE && !is_deleted(key))
            continue;
        if (worker->work == WORK_REPLACE && (is_deleted(key) || key % OVERWRITTEN))
            continue;
        quorate_get(worker->client, full, &reading, &read);
        if (worker->work == WORK_READ || worker->work == WORK_READ_ALL)
            key_read(worker, key, read);
        else if (!read->err)
            key_write(worker, key, &full, read);
        quorate_result_free(read);
    }
    return NULL;
}

// Through one node. What came out is in the first worker.
static struct worker keys_work(struct cluster *cluster, uint32_t node, enum work work)
{
    struct worker workers[THREADS] = {0};

    for (uint32_t i = 0; i < THREADS; i++) {
        workers[i].client = cluster_node_client(cluster, node);
        workers[i].work = work;
        workers[i].first = i;
        assert_int_equal(pthread_create(&workers[i].thread, NULL, worker_run, &workers[i]), 0);
    }
    for (uint32_t i = 0; i < THREADS; i++) {
        pthread_join(workers[i].thread, NULL);
        quorate_close(workers[i].client);
        if (i == 0)
            continue;
        workers[0].failed += workers[i].failed;
        workers[0].wrong += workers[i].wrong;
        if (workers[i].wrong)
            workers[0].last_wrong = workers[i].last_wrong;
    }
    return workers[0];
}

// ---- a round ------------------------------------------------------------------------------------

static bool victim_runs(struct trial *trial)
{
    return process_running(&trial->cluster->nodes[VICTIM].process);
}

// Reads all through a node. What is not served although the node runs is asked for again.
static bool keys_are_right(struct trial *trial, uint32_t node)
{
    struct worker all = {0};

    for (int tries = 0; tries < 10; tries++) {
        all = keys_work(trial->cluster, node, WORK_READ);
        if (all.wrong) {
            printf("%u keys are wrong through n%u, one is key-%u\n", all.wrong, node + 1,
                   all.last_wrong);
            return false;
        }
        if (!all.failed || !process_running(&trial->cluster->nodes[node].process))
            return true;
        wait_ms(200);
    }
    printf("%u keys are not served through n%u\n", all.failed, node + 1);
    return false;
}

static bool victim_found_damage(struct trial *trial)
{
    struct quorate_client *client = cluster_node_client(trial->cluster, VICTIM);
    struct quorate_result *result;
    bool found;

    quorate_status(client, NULL, STATUS_MS, &result);
    found = result->status && (result->status->unknown || result->status->rebuilt);
    quorate_result_free(result);
    quorate_close(client);
    return found;
}

// Each key is answered by all of its owners, the victim too, or it has found damage. It may take a
// while: when others know that its disk was set back it first has to catch up.
static bool victim_has_read(void *data)
{
    struct trial *trial = data;

    return !victim_runs(trial) || keys_work(trial->cluster, VICTIM, WORK_READ_ALL).failed == 0 ||
           !victim_runs(trial) || victim_found_damage(trial);
}

// The one sentence, and the command in it does what it says.
static void victim_rebuild(struct trial *trial)
{
    static const char *const rebuild[] = {"--rebuild", NULL};
    static const char *const readmit[] = {"--readmit", NULL};
    struct cluster *cluster = trial->cluster;

    assert_int_equal(process_exit(&cluster->nodes[VICTIM].process), err_exit(ERR_DAMAGED));
    assert_true(cluster_node_said(cluster, VICTIM, " --rebuild"));
    cluster->nodes[VICTIM].settings = rebuild;
    cluster_node_start(cluster, VICTIM);
    cluster->nodes[VICTIM].settings = readmit; // later rounds restore the disk that this replaces
    cluster_wait_ready(cluster);
    assert_true(keys_are_right(trial, VICTIM));
    cluster_node_stop(cluster, VICTIM);
}

static void victim_restore(struct trial *trial)
{
    const char *data = trial->cluster->nodes[VICTIM].data;

    files_remove_folder(data);
    assert_true(files_copy_folder(trial->whole, data));
}

// Uses the node until it ends by itself or is told to. True when it said what it found.
static bool victim_use(struct trial *trial)
{
    struct cluster *cluster = trial->cluster;
    bool said = false;

    if (!cluster_node_try(cluster, VICTIM))
        return true;
    assert_true(wait_until(victim_has_read, trial, READS_MS));
    assert_true(keys_are_right(trial, VICTIM));
    said = cluster_node_said(cluster, VICTIM, "corrupt");
    if (!said && victim_runs(trial))
        said = victim_found_damage(trial);
    if (victim_runs(trial))
        keys_work(cluster, VICTIM, WORK_REPLACE);
    process_signal(&cluster->nodes[VICTIM].process, SIGTERM);
    return cluster_node_end(cluster, VICTIM) != 0 || said;
}

static void round_play(struct trial *trial, enum damage_use wanted)
{
    struct cluster_node *victim = &trial->cluster->nodes[VICTIM];
    uint64_t at = wanted ? damage_tree_draw(&trial->tree, wanted, &trial->rng)
                         : rng_below(&trial->rng, trial->tree.file.size);
    uint8_t bit = (uint8_t)(1 << rng_below(&trial->rng, 8));
    uint8_t byte = trial->tree.file.data[at] ^ bit;
    bool said;

    victim_restore(trial);
    files_write(victim->output, slice_of_text(""));
    assert_true(files_patch(trial->path, at, slice_of(&byte, 1)));
    printf("byte %" PRIu64 " (%s), bit %02x: ", at, damage_use_text(trial->tree.uses[at]), bit);
    fflush(stdout);
    said = victim_use(trial);
    printf("%s, exit code %d\n", said ? "said" : "nothing said", process_exit(&victim->process));
    assert_true(said || (wanted != DAMAGE_LEAF_KEY && wanted != DAMAGE_RECORD));
    if (process_exit(&victim->process))
        victim_rebuild(trial);
    trial->used += trial->tree.uses[at] != DAMAGE_UNUSED;
    trial->said += said;
}

// ---- the test -----------------------------------------------------------------------------------

static uint64_t number_of(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);

    return text ? strtoull(text, NULL, 10) : otherwise;
}

static void trial_begin(struct trial *trial)
{
    struct cluster *cluster = trial->cluster;
    struct cluster_node *victim = &cluster->nodes[VICTIM];
    uint64_t seed = number_of("SEED", 1);

    trial->places = (uint32_t)number_of("PLACES", PLACES);
    printf("PLACES=%u SEED=%" PRIu64 "\n", trial->places, seed);
    rng_init(&trial->rng, seed);
    assert_int_equal(keys_work(cluster, 0, WORK_PUT).failed, 0);
    assert_int_equal(keys_work(cluster, 0, WORK_DELETE).failed, 0);
    cluster_node_stop(cluster, VICTIM);
    snprintf(trial->path, sizeof(trial->path), "%s/tree/data.mdb", victim->data);
    snprintf(trial->whole, sizeof(trial->whole), "%.400s.whole", victim->data);
    assert_true(files_copy_folder(victim->data, trial->whole));
    assert_true(damage_tree_read(&trial->tree, trial->path));
    for (int use = 0; use < DAMAGE_USES; use++)
        printf("%s: %" PRIu64 " bytes\n", damage_use_text((enum damage_use)use),
               trial->tree.counts[use]);
}

static void a_flipped_bit_harms_nobody(void **state)
{
    static const char *const settings[] = {"--value-max", "16K", "--log-segment", "64K", NULL};
    struct trial trial = {.cluster = *state};

    cluster_start(trial.cluster, &(struct cluster_options){.settings = settings});
    trial_begin(&trial);
    for (uint32_t i = 0; i < trial.places; i++)
        round_play(&trial, (enum damage_use)(i % DAMAGE_USES));
    printf("%u places, %u in use, %u times something was said\n", trial.places, trial.used,
           trial.said);
    assert_true(trial.used * 100 >= trial.places * SAID_PERCENT);
    assert_true(trial.said * 100 >= trial.places * SAID_PERCENT);
    // What the others have was not touched by it.
    assert_true(keys_are_right(&trial, 0));
    damage_tree_done(&trial.tree);
    cluster_pass(trial.cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(a_flipped_bit_harms_nobody),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
