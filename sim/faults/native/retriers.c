// SPDX-License-Identifier: Apache-2.0
// A client overwrites one key until its node reports an unknown outcome. It may retry that write,
// then makes a last one, and never touches the key again. Whatever becomes of the abandoned write,
// the last one must stay. The clients run inside their node's process, as a front end does, so
// every unknown outcome is one that the node has reported.
#include "sim/faults/native/retriers.h"

#include "base/check.h"
#include "base/err.h"
#include "node/core/abandoned/abandoned.h"
#include "node/core/shard/keeper.h"
#include "node/data/group.h"
#include "node/data/typed.h"
#include "sim/cluster/world/host.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    CLIENTS_MAX = 8,
    KEYS_MAX = 96,
    PAUSE_US = 60000, // on average, between two requests of a client
    READS_MAX = 100,  // attempts at a final read, each through a random node
    TIMED_US = 3000000,
    TIMED_KEYS = 16,
    FIELDS = 4,
    BRIEF_MS = 500,
    HOLD_US = 500000, // for which a reply must wait for a slow disk
    SAVE_POLL_US = 1000,
    LAST = 0 // the value of a last put; other values count from 1
};

static const char BUCKET[] = "$redis.retried";

enum stage { STAGE_WRITES, STAGE_RETRIES, STAGE_LAST, STAGE_DONE, STAGE_READ };

// The last write. The keys of ENDING_DEL are hashes, which are read and deleted as Redis DEL does.
enum ending {
    ENDING_PUT,
    ENDING_DELETE,
    ENDING_BRIEF_PUT,
    ENDING_EXPIRE,
    ENDING_BRIEF_EXPIRE,
    ENDING_DEL,
    ENDINGS
};

static const struct {
    const char *title;
    enum method method;
    uint64_t ttl_ms;
} endings[] = {[ENDING_PUT] = {"put", METHOD_PUT, 0},
               [ENDING_DELETE] = {"delete", METHOD_DELETE, 0},
               [ENDING_BRIEF_PUT] = {"put with a TTL", METHOD_PUT, BRIEF_MS},
               [ENDING_EXPIRE] = {"expire", METHOD_EXPIRE, 86400000},
               [ENDING_BRIEF_EXPIRE] = {"expire", METHOD_EXPIRE, BRIEF_MS},
               [ENDING_DEL] = {"DEL", METHOD_GROUP, 0}};

struct retried_key {
    enum stage stage;
    enum ending ending;
    bool is_conditional;      // the writes before the last one go through the leader
    bool last_is_conditional; // the last one does
    bool is_strict;
    uint64_t ended_us; // when the last write was acknowledged
    uint32_t node;
    bool awaits_disk;  // that node's slow or full disk has yet to store the abandoned put's fate
    bool fate_is_lost; // the node crashed meanwhile
};

struct retrier {
    uint32_t node;
    uint32_t key; // KEYS_MAX: none
    uint32_t value;
    uint32_t attempts;
    uint64_t began_us; // the first attempt at a timed request
    uint64_t asked_us;
    bool is_waiting;
    uint32_t found; // the fields that a DEL has read and not yet deleted
};

enum mode { MODE_IDLE, MODE_WRITES, MODE_TIMED, MODE_READS };

struct retriers {
    struct frontend *frontend;
    struct sim *sim;
    struct rng rng;
    enum mode mode;
    uint32_t round; // of timers: those of an earlier mode end
    struct retriers_limits limits;
    uint32_t silent;
    struct retrier clients[CLIENTS_MAX];
    struct retried_key keys[KEYS_MAX];
    uint32_t key_count;
    struct {
        struct buffer key, token;
    } found[CLIENTS_MAX][FIELDS];
};

static bool chance(struct retriers *all, uint32_t one_in)
{
    return rng_below(&all->rng, one_in) == 0;
}

static uint32_t node_draw(struct retriers *all)
{
    uint32_t node = (uint32_t)rng_below(&all->rng, sim_nodes(all->sim));

    return all->mode == MODE_TIMED && node == all->silent ? (node + 1) % sim_nodes(all->sim) : node;
}

// ---- requests -----------------------------------------------------------------------------------

struct wish {
    enum method method;
    bool is_conditional, is_strict;
    uint32_t key, value;
    void (*answer)(void *data, uint64_t client, const struct reply *reply);
};

static void last_make(struct retriers *all, uint64_t number, struct request *request)
{
    const struct retrier *client = &all->clients[number];
    enum ending ending = all->keys[client->key].ending;

    request->removes = ending == ENDING_DEL ? REMOVES_KEY : 0;
    request->set = request->method == METHOD_EXPIRE ? EXPIRE_SET_TTL : 0;
    if (ending != ENDING_DEL) {
        request->write.ttl_ms = endings[ending].ttl_ms;
    } else if (client->found) {
        request->key = buffer_slice(&all->found[number][client->found - 1].key);
        request->write.token = buffer_slice(&all->found[number][client->found - 1].token);
        request->write.has_token = true;
    }
}

static void ask(struct retriers *all, uint64_t number, struct wish wish)
{
    const struct retried_key *own = wish.key < KEYS_MAX ? &all->keys[wish.key] : NULL;
    bool has_field = own && own->ending == ENDING_DEL && wish.method == METHOD_PUT;
    const uint8_t field[] = {GROUP_HASH, (uint8_t)('a' + wish.value % FIELDS)};
    struct buffer key = {0}, value = {0};
    struct request request;
    char text[16];

    request_init(&request, wish.method);
    request.bucket = slice_of_text(BUCKET);
    snprintf(text, sizeof text, "k%" PRIu32, wish.key);
    group_encode(slice_of_text(text), slice_of(field, has_field ? sizeof field : 0), &key);
    request.key = buffer_slice(&key);
    snprintf(text, sizeof text, "%" PRIu32, wish.value);
    typed_write_text(slice_of_text(text), &value);
    if (wish.method == METHOD_PUT)
        request.write.value = buffer_slice(&value);
    if (wish.is_conditional)
        request.write.condition = CONDITION_ANY;
    else
        *(method_writes(wish.method) ? &request.w : &request.r) = LEVEL_QUORUM;
    request.strict = wish.is_strict && !wish.is_conditional;
    if (own && own->stage == STAGE_LAST)
        last_make(all, number, &request);
    sim_tell(all->sim, (int)all->clients[number].node,
             "retrier %" PRIu64 ": %s%s of k%" PRIu32 ", value %" PRIu32, number,
             wish.is_conditional ? "conditional " : "", method_name(wish.method), wish.key,
             wish.value);
    all->frontend->operations += 1;
    all->clients[number].asked_us = sim_now_us(all->sim);
    (void)frontend_ask(
        all->frontend, all->clients[number].node,
        &(struct frontend_question){&request, {.is_node = true}, wish.answer, all, number});
    buffer_done(&key);
    buffer_done(&value);
}

static struct retrier *answered(struct retriers *all, uint64_t number, const struct reply *reply)
{
    struct retrier *client = &all->clients[number];

    sim_tell(all->sim, (int)client->node, "retrier %" PRIu64 ": %s", number, err_code(reply->err));
    all->frontend->done += !reply->err;
    client->is_waiting = false;
    return client;
}

// ---- under faults -------------------------------------------------------------------------------

// Returns whether this successful request completes the last write.
static bool last_succeeded(struct retriers *all, uint64_t number, const struct reply *reply)
{
    struct retrier *client = &all->clients[number];

    if (reply->method == METHOD_EXPIRE && !reply->kv.found) { // it has written nothing
        all->keys[client->key].ending = ENDING_DELETE;
        return false;
    }
    if (reply->method != METHOD_GROUP)
        return !client->found || --client->found == 0;
    check(reply->scan.item_count <= FIELDS);
    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        all->found[number][i].key.size = all->found[number][i].token.size = 0;
        buffer_add_slice(&all->found[number][i].key, reply->scan.items[i].key);
        buffer_add_slice(&all->found[number][i].token, reply->scan.items[i].token);
    }
    client->found = reply->scan.item_count;
    return !client->found;
}

static void save_poll(void *data, uint64_t number)
{
    struct retriers *all = data;
    const struct incidents *incidents = all->frontend->setup.verdict->incidents;
    struct retried_key *key = &all->keys[number];
    char name[24];

    if (!key->awaits_disk)
        return;
    snprintf(name, sizeof name, "k%" PRIu64, number);
    key->awaits_disk = abandoned_awaits_disk(host_node(all->sim, key->node),
                                             incidents_key(incidents, BUCKET, name, "").low);
    if (key->awaits_disk)
        sim_call(all->sim, sim_now_us(all->sim) + SAVE_POLL_US, save_poll, all, number);
}

// Only a slow or full disk allows a node to reply before it has stored the abandoned put's fate.
static void save_watch(struct retriers *all, const struct retrier *client)
{
    const struct store *store = host_store(all->sim, client->node);
    struct retried_key *key = &all->keys[client->key];

    if (key->awaits_disk || !store)
        return;
    key->node = client->node;
    key->awaits_disk = sim_now_us(all->sim) - client->asked_us >= HOLD_US ||
                       node_disk_is_stalled(host_node(all->sim, client->node)) ||
                       store_refusal(store) || store_job(store, STORE_JOB_SEGMENT).blocks_writes;
    save_poll(all, client->key);
}

static void written(void *data, uint64_t number, const struct reply *reply)
{
    struct retriers *all = data;
    struct retrier *client = answered(all, number, reply);
    struct retried_key *key = &all->keys[client->key];

    if (key->stage == STAGE_LAST && !reply->err)
        save_watch(all, client);
    if (key->stage == STAGE_WRITES && err_outcome_unknown(reply->err)) {
        key->stage = chance(all, 2) ? STAGE_RETRIES : STAGE_LAST;
    } else if (key->stage == STAGE_RETRIES && !reply->err) {
        key->stage = STAGE_LAST;
    } else if (key->stage == STAGE_LAST && !reply->err && last_succeeded(all, number, reply)) {
        key->stage = STAGE_DONE;
        key->ended_us = sim_now_us(all->sim);
        client->key = KEYS_MAX;
    }
}

// A plain delete is promised to remove only plain puts that a quorum of owners has acknowledged.
static void key_begin(struct retriers *all, struct retrier *client)
{
    struct retried_key *key = &all->keys[all->key_count];

    client->key = all->key_count++;
    key->is_conditional = chance(all, 3);
    key->ending =
        (enum ending)rng_below(&all->rng, key->is_conditional ? ENDING_DELETE + 1 : ENDINGS);
    key->last_is_conditional = key->ending == ENDING_PUT ? chance(all, 3) : key->is_conditional;
    key->is_strict = key->ending != ENDING_PUT || chance(all, 2);
    client->found = 0;
}

static void write_next(struct retriers *all, uint64_t number)
{
    struct retrier *client = &all->clients[number];
    const struct retried_key *key = &all->keys[client->key];
    bool is_last = key->stage == STAGE_LAST;
    enum method last = client->found ? METHOD_DELETE : endings[key->ending].method;

    client->value += key->stage == STAGE_WRITES;
    ask(all, number,
        (struct wish){is_last ? last : METHOD_PUT,
                      is_last ? key->last_is_conditional : key->is_conditional, key->is_strict,
                      client->key, is_last ? LAST : client->value, written});
}

// ---- the final reads ----------------------------------------------------------------------------

static bool is_as_left(enum ending ending, const struct typed_view *view)
{
    if (ending == ENDING_PUT)
        return slice_is(view->text, "0");
    return ending == ENDING_EXPIRE ? view->expires_ms != 0 : view->kind == TYPED_NOTHING;
}

static void read_back(void *data, uint64_t number, const struct reply *reply)
{
    struct retriers *all = data;
    struct retrier *client = answered(all, number, reply);
    const struct retried_key *key = &all->keys[client->key];
    struct typed_view view = {0};

    if (reply->err && ++client->attempts < READS_MAX)
        return;
    if (reply->scan.item_count)
        typed_view(reply->scan.items->versions, reply->scan.items->version_count, &view);
    sim_counts(all->sim)->probes[PROBE_ABANDONED] += !reply->err;
    if (reply->err) // these runs have no fault that outlasts the healing
        verdict_add(all->frontend->setup.verdict, VERDICT_ABANDONED,
                    "k%" PRIu32 " cannot be checked, because its final reads fail: %s", client->key,
                    err_code(reply->err));
    else if (!is_as_left(key->ending, &view) &&
             !(key->fate_is_lost &&
               verdict_exempts(all->frontend->setup.verdict, EXEMPT_ABANDONED_UNSAVED)))
        verdict_add(all->frontend->setup.verdict, VERDICT_ABANDONED,
                    "k%" PRIu32 " holds '%.*s', which was written before the %s acknowledged at "
                    "%" PRIu64,
                    client->key, (int)view.text.size,
                    view.text.size ? (const char *)view.text.data : "", endings[key->ending].title,
                    key->ended_us);
    client->key = KEYS_MAX;
}

static bool key_take_unread(struct retriers *all, struct retrier *client)
{
    for (uint32_t i = 0; client->key == KEYS_MAX && i < all->key_count; i++) {
        if (all->keys[i].stage != STAGE_DONE)
            continue;
        all->keys[i].stage = STAGE_READ;
        client->key = i;
        client->attempts = 0;
    }
    return client->key < KEYS_MAX;
}

// ---- beside a silent node -----------------------------------------------------------------------

// The value of a timed request also decides its key and its kind.
static bool timed_reads(const struct retrier *client)
{
    return client->value % 3 == 0;
}

static void timed_answered(void *data, uint64_t number, const struct reply *reply)
{
    struct retriers *all = data;
    struct retrier *client = answered(all, number, reply);
    uint64_t waited_us = sim_now_us(all->sim) - client->began_us;
    bool is_late = waited_us > (timed_reads(client) ? all->limits.read_us : all->limits.write_us);

    if (is_late)
        verdict_add(all->frontend->setup.verdict, VERDICT_UNANSWERED,
                    "only n%" PRIu32 " is silent, but a client of n%" PRIu32 " has waited %" PRIu64
                    " us for a %s at %" PRIu64 ": %s",
                    all->silent + 1, client->node + 1, waited_us, method_name(reply->method),
                    sim_now_us(all->sim), err_code(reply->err));
    if (is_late || !reply->err)
        client->began_us = 0;
}

static void timed_next(struct retriers *all, uint64_t number)
{
    struct retrier *client = &all->clients[number];

    if (!client->began_us) {
        client->began_us = sim_now_us(all->sim);
        client->value = (uint32_t)rng_below(&all->rng, UINT32_MAX);
    }
    ask(all, number,
        (struct wish){timed_reads(client) ? METHOD_GET : METHOD_PUT, client->value % 3 == 1, true,
                      KEYS_MAX + client->value / 3 % TIMED_KEYS, client->value, timed_answered});
}

// ---- all modes ----------------------------------------------------------------------------------

static void request_next(void *data, uint64_t number)
{
    struct retriers *all = data;
    struct retrier *client = &all->clients[number];

    if (all->mode == MODE_WRITES)
        write_next(all, number);
    else if (all->mode == MODE_TIMED)
        timed_next(all, number);
    else if (all->mode == MODE_READS)
        ask(all, number, (struct wish){METHOD_GROUP, false, true, client->key, 0, read_back});
    else
        client->is_waiting = false;
}

static bool has_work(struct retriers *all, struct retrier *client)
{
    if (all->mode == MODE_TIMED ? !client->began_us : client->key == KEYS_MAX)
        client->node = node_draw(all);
    if (all->mode == MODE_READS && client->key < KEYS_MAX)
        client->node = node_draw(all);
    if (host_state(all->sim, client->node) != HOST_UP)
        return false;
    if (all->mode == MODE_READS)
        return key_take_unread(all, client);
    if (all->mode == MODE_WRITES && client->key == KEYS_MAX && all->key_count < KEYS_MAX)
        key_begin(all, client);
    return all->mode == MODE_TIMED || client->key < KEYS_MAX;
}

static void tick(void *data, uint64_t name)
{
    struct retriers *all = data;
    uint64_t number = name % CLIENTS_MAX;
    struct retrier *client = &all->clients[number];

    if (name / CLIENTS_MAX != all->round)
        return;
    if (!client->is_waiting && has_work(all, client)) {
        client->is_waiting = true;
        frontend_after(all->frontend, client->node, 1,
                       (struct frontend_call){request_next, all, number});
    }
    sim_call(all->sim, sim_now_us(all->sim) + 1 + rng_below(&all->rng, 2 * PAUSE_US), tick, all,
             name);
}

static void mode_begin(struct retriers *all, enum mode mode)
{
    all->mode = mode;
    all->round += 1;
    for (uint32_t i = 0; mode != MODE_IDLE && i < all->frontend->setup.clients; i++) {
        check(!all->clients[i].is_waiting);
        all->clients[i].key = KEYS_MAX;
        all->clients[i].began_us = 0;
        tick(all, (uint64_t)all->round * CLIENTS_MAX + i);
    }
}

static bool is_busy(void *data)
{
    const struct retriers *all = data;
    bool is_busy = false;

    for (uint32_t i = 0; i < all->frontend->setup.clients; i++)
        is_busy |= all->clients[i].is_waiting ||
                   (all->mode == MODE_READS && all->clients[i].key < KEYS_MAX);
    for (uint32_t i = 0; all->mode == MODE_READS && i < all->key_count; i++)
        is_busy |= all->keys[i].stage == STAGE_DONE;
    return is_busy;
}

static void phase_begin(void *data, enum frontend_phase phase)
{
    struct retriers *all = data;

    mode_begin(all, phase == FRONTEND_FAULTS ? MODE_WRITES : MODE_IDLE);
    if (phase != FRONTEND_FINAL)
        return;
    mode_begin(all, MODE_READS);
    while (is_busy(all) && sim_step(all->sim, UINT64_MAX))
        continue;
    mode_begin(all, MODE_IDLE);
}

// A node that ends reports nothing, so its clients' unfinished keys are not checked.
static void crashed(void *data, uint32_t node)
{
    struct retriers *all = data;

    for (uint32_t i = 0; i < all->frontend->setup.clients; i++) {
        if (all->clients[i].node == node)
            all->clients[i] = (struct retrier){.key = KEYS_MAX, .value = all->clients[i].value};
    }
    for (struct retried_key *key = all->keys; key < all->keys + all->key_count; key++) {
        if (key->node == node && key->awaits_disk) {
            key->fate_is_lost = true;
            key->awaits_disk = false;
        }
    }
}

static void *create(struct frontend *frontend)
{
    struct retriers *all = memory_new(sizeof *all);

    check(frontend->setup.clients <= CLIENTS_MAX);
    all->frontend = frontend;
    all->sim = frontend->setup.sim;
    rng_init(&all->rng, rng_mix(frontend->setup.seed) ^ 0xaba4);
    return all;
}

static void destroy(void *data)
{
    struct retriers *all = data;

    for (uint32_t i = 0; i < CLIENTS_MAX * FIELDS; i++) {
        buffer_done(&all->found[i / FIELDS][i % FIELDS].key);
        buffer_done(&all->found[i / FIELDS][i % FIELDS].token);
    }
    free(all);
}

const struct frontend_workload retriers_workload = {.create = create,
                                                    .destroy = destroy,
                                                    .phase = phase_begin,
                                                    .is_busy = is_busy,
                                                    .crashed = crashed};

void retriers_check_waits(struct frontend *list, uint32_t silent, struct retriers_limits limits)
{
    struct retriers *all;

    while (list->workload != &retriers_workload)
        list = list->next;
    all = list->data;
    all->silent = silent;
    all->limits = limits;
    mode_begin(all, MODE_TIMED);
    sim_run(all->sim, sim_now_us(all->sim) + TIMED_US);
    mode_begin(all, MODE_IDLE);
    while (is_busy(all) && sim_step(all->sim, UINT64_MAX))
        continue;
}
