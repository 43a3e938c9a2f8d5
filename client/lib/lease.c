// SPDX-License-Identifier: Apache-2.0
// Lease locks. client/quorate_lock.h describes the stored format, which all clients share.
//
// Acquiring, renewing and releasing are each a compare-and-set that can be repeated after an
// unknown outcome. A holder recognises its lock by the fence. Two contenders can write identical
// values, so until then a random expiry time, the claim, identifies a contender's write.
#include "base/check.h"
#include "base/err.h"
#include "client/lib/loop.h"
#include "client/lib/update.h"
#include "client/quorate_lock.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    OUTAGE_MS = 20000, // how long failures are retried when the caller has set no limit
    PAUSE_MS = 100,    // between attempts, on average
    DIGITS_MAX = 19
};
#define CLAIM_MIN    (UINT64_C(1) << 43) // claims are expiry times from the year 2248 on
#define LEASE_MS_MAX (UINT64_C(1) << 40)

struct quorate_lease {
    struct quorate_client *client;
    struct arena arena; // holds the key
    struct quorate_key key;
    struct quorate_lock_options options;
    uint64_t claim;
    uint64_t fence;
    _Atomic uint64_t until_ms; // by the wall clock; 0: the lease has ended
    bool is_released;
    // the background thread
    bool has_keeper; // changes under the mutex; the thread ends when it is false
    uv_thread_t keeper;
    uv_mutex_t mutex;
    uv_cond_t stopped;
};

// ---- one compare-and-set ------------------------------------------------------------------------

enum lease_step { LEASE_ACQUIRE, LEASE_RENEW, LEASE_RELEASE };
enum lease_obstacle { LEASE_NO_OBSTACLE, LEASE_NO_LOCK, LEASE_HELD, LEASE_TAKEN, LEASE_RELEASED };

struct lease_attempt {
    struct quorate_lease *lease;
    enum lease_step step;
    enum lease_obstacle obstacle; // why nothing was written
    uint64_t until_ms;
    char value[2 * (DIGITS_MAX + 2)];
};

// A lock's value is "FENCE UNTIL_MS". A missing key counts as "0 0".
static bool lease_parse(const struct quorate_result *read, uint64_t numbers[2])
{
    struct quorate_bytes value = read->found ? read->values[0].value : quorate_text("0 0");
    const char *text = value.data;
    size_t field = 0, digits = 0;

    numbers[0] = numbers[1] = 0;
    for (size_t i = 0; i < value.size; i++) {
        if (text[i] == ' ' && digits && field++ == 0)
            digits = 0;
        else if (text[i] >= '0' && text[i] <= '9' && ++digits <= DIGITS_MAX)
            numbers[field] = numbers[field] * 10 + (uint64_t)(text[i] - '0');
        else
            return false;
    }
    for (size_t i = 1; i < read->value_count; i++) {
        if (!slice_equal(slice_of_bytes(read->values[i].value), slice_of_bytes(value)))
            return false;
    }
    return field == 1 && digits;
}

static enum lease_obstacle lease_inspect(struct quorate_lease *lease, enum lease_step step,
                                         const struct quorate_result *read)
{
    enum { FENCE, UNTIL };
    bool is_ours = read->found && read->values[0].expires_ms == lease->claim;
    uint64_t stored[2];

    if (!lease_parse(read, stored))
        return LEASE_NO_LOCK;
    if (step == LEASE_ACQUIRE) {
        lease->fence = is_ours ? stored[FENCE] : stored[FENCE] + 1;
        return is_ours || stored[UNTIL] <= update_wall_ms() ? LEASE_NO_OBSTACLE : LEASE_HELD;
    }
    if (stored[FENCE] != lease->fence)
        return LEASE_TAKEN;
    return stored[UNTIL] || step == LEASE_RELEASE ? LEASE_NO_OBSTACLE : LEASE_RELEASED;
}

static bool lease_change(void *data, const struct quorate_result *read, struct quorate_bytes *value)
{
    struct lease_attempt *attempt = data;
    struct quorate_lease *lease = attempt->lease;

    attempt->obstacle = lease_inspect(lease, attempt->step, read);
    if (attempt->step != LEASE_RELEASE)
        attempt->until_ms = update_wall_ms() + lease->options.ttl_ms;
    (void)snprintf(attempt->value, sizeof attempt->value, "%" PRIu64 " %" PRIu64, lease->fence,
                   attempt->until_ms);
    *value = quorate_text(attempt->value);
    return attempt->obstacle == LEASE_NO_OBSTACLE;
}

static struct quorate_result *lease_try(struct lease_attempt *attempt,
                                        struct quorate_client *client, uint32_t timeout_ms)
{
    static const char *const messages[] = {
        [LEASE_NO_LOCK] = "lock: the key holds a value that is not a lock",
        [LEASE_HELD] = "lock: another client holds the lock",
        [LEASE_TAKEN] = "lock: the lease ended: another client took the lock",
        [LEASE_RELEASED] = "lock: the lease was released"};
    struct quorate_lease *lease = attempt->lease;
    struct quorate_result *result = update_run(&(struct update){
        .client = client,
        .key = lease->key,
        .change = {lease_change, attempt},
        .options = {.compare_and_set = true, .set_ttl = true, .timeout_ms = timeout_ms},
        .expires_ms = attempt->step == LEASE_ACQUIRE ? lease->claim : 0,
        .ignores_levels = true});

    if (attempt->obstacle) {
        result->err = attempt->obstacle == LEASE_NO_LOCK ? ERR_INVALID : ERR_PRECONDITION;
        result->message = messages[attempt->obstacle];
        lease->until_ms = 0;
    } else if (!result->err) {
        lease->until_ms = attempt->until_ms;
    }
    return result;
}

// ---- retries ------------------------------------------------------------------------------------

// Every error is transient, unless the request itself is at fault.
static bool lease_may_retry(int err)
{
    struct failure failure = {.method = METHOD_PUT, .err = err, .answered = true};

    return err &&
           (err == ERR_CONNECT || failure_is_unknown(&failure) || failure_is_retryable(&failure));
}

static void lease_pause(const struct quorate_lease *lease)
{
    uv_sleep(PAUSE_MS / 2 + (unsigned)rng_below(&lease->client->rng, PAUSE_MS));
}

static uint64_t lease_left_ms(const struct quorate_lease *lease)
{
    uint64_t until_ms = lease->until_ms, now_ms = update_wall_ms();

    return until_ms > now_ms ? until_ms - now_ms : 0;
}

static struct quorate_result *lease_acquire(struct quorate_lease *lease)
{
    const struct quorate_lock_options *options = &lease->options;
    uint64_t answered_ms = turn_now_ms();
    uint64_t end_ms = answered_ms + MIN(options->wait_ms, LEASE_MS_MAX);
    uint64_t resolve_by_ms = 0; // set while a write of this call may hold the lock

    for (;; lease_pause(lease)) {
        struct lease_attempt attempt = {.lease = lease, .step = LEASE_ACQUIRE};
        struct quorate_result *result = lease_try(&attempt, lease->client, options->timeout_ms);
        bool is_held = attempt.obstacle == LEASE_HELD;
        uint64_t now_ms = turn_now_ms();

        if (is_held || !result->err) {
            answered_ms = now_ms;
            resolve_by_ms = 0;
        } else if (result->unknown && !resolve_by_ms) {
            resolve_by_ms = now_ms + MIN(options->ttl_ms, OUTAGE_MS);
        }
        if (options->wait_ms == QUORATE_WAIT_FOREVER)
            end_ms = answered_ms + OUTAGE_MS;
        result->unknown = resolve_by_ms != 0;
        if ((!is_held && !lease_may_retry(result->err)) || now_ms >= MAX(end_ms, resolve_by_ms))
            return result;
        quorate_result_free(result);
    }
}

static struct quorate_result *lease_hold(struct quorate_lease *lease, enum lease_step step)
{
    uint64_t left_ms = lease_left_ms(lease);
    uint64_t end_ms = turn_now_ms() + MIN(left_ms, OUTAGE_MS);

    for (bool unknown = false;; lease_pause(lease)) {
        struct lease_attempt attempt = {.lease = lease, .step = step};
        struct quorate_result *result =
            lease_try(&attempt, lease->client, lease->options.timeout_ms);

        // The next holder may already have followed a release whose answer was lost.
        if (step == LEASE_RELEASE && attempt.obstacle == LEASE_TAKEN && unknown) {
            result->err = 0;
            result->message = "";
        }
        unknown |= result->unknown;
        result->unknown = unknown && result->err && !attempt.obstacle;
        if (!lease_may_retry(result->err) || turn_now_ms() >= end_ms)
            return result;
        quorate_result_free(result);
    }
}

// ---- the background thread ----------------------------------------------------------------------

// Returns false if the thread must end.
static bool keeper_sleep(struct quorate_lease *lease, uint64_t pause_ms)
{
    uint64_t left_ms = lease_left_ms(lease);
    bool continues;

    uv_mutex_lock(&lease->mutex);
    if (lease->has_keeper)
        (void)uv_cond_timedwait(&lease->stopped, &lease->mutex, MIN(pause_ms, left_ms) * 1000000);
    continues = lease->has_keeper;
    uv_mutex_unlock(&lease->mutex);
    return continues;
}

// The read and the write each get at most half of the time left, so a loss is reported promptly.
static int keeper_renew(struct quorate_lease *lease)
{
    struct lease_attempt attempt = {.lease = lease, .step = LEASE_RENEW};
    const struct quorate_lock_options *options = &lease->options;
    uint64_t half_ms = lease_left_ms(lease) / 2 + 1;
    uint32_t timeout_ms =
        options->timeout_ms ? options->timeout_ms : options->renewer->options.timeout_ms;

    return result_hand_over(
        lease_try(&attempt, options->renewer, (uint32_t)MIN(timeout_ms, half_ms)), NULL);
}

static void keeper_run(void *data)
{
    struct quorate_lease *lease = data;
    int err = 0;

    while (keeper_sleep(lease, err ? PAUSE_MS : lease->options.ttl_ms / 3 + 1)) {
        if (!quorate_lease_held(lease)) {
            if (lease->options.lost)
                lease->options.lost(lease->options.data);
            return;
        }
        if (lease->options.renewer)
            err = keeper_renew(lease);
    }
}

static bool keeper_start(struct quorate_lease *lease)
{
    lease->has_keeper = true;
    if (uv_thread_create(&lease->keeper, keeper_run, lease))
        lease->has_keeper = false;
    return lease->has_keeper;
}

static void keeper_stop(struct quorate_lease *lease)
{
    if (!lease->has_keeper)
        return;
    uv_mutex_lock(&lease->mutex);
    lease->has_keeper = false;
    uv_cond_signal(&lease->stopped);
    uv_mutex_unlock(&lease->mutex);
    check(uv_thread_join(&lease->keeper) == 0);
}

// ---- the public calls ---------------------------------------------------------------------------

static struct quorate_lease *lease_new(struct quorate_client *client, struct quorate_key key,
                                       const struct quorate_lock_options *options)
{
    struct quorate_lease *lease = memory_new(sizeof *lease);

    lease->client = client;
    lease->arena.starts_small = true;
    lease->key.bucket = bytes_of_slice(arena_copy(&lease->arena, slice_of_bytes(key.bucket)));
    lease->key.key = bytes_of_slice(arena_copy(&lease->arena, slice_of_bytes(key.key)));
    lease->options = *options;
    // The clock separates processes that were forked with the same generator.
    lease->claim = CLAIM_MIN + (rng_below(&client->rng, CLAIM_MIN) + uv_hrtime()) % CLAIM_MIN;
    check(uv_mutex_init(&lease->mutex) == 0 && uv_cond_init(&lease->stopped) == 0);
    return lease;
}

int quorate_lock(struct quorate_client *client, struct quorate_key key,
                 const struct quorate_lock_options *options, struct quorate_lease **lease,
                 struct quorate_result **out)
{
    struct quorate_lease *made;
    struct quorate_result *result;

    if (!options || !options->ttl_ms || options->ttl_ms > LEASE_MS_MAX)
        return result_answer(ERR_INVALID, "lock: ttl_ms must be from 1 to 2^40", out);
    if (options->renewer && !options->renewer->blocking)
        return result_answer(ERR_INVALID, "lock: the renewer must come from quorate_open", out);
    made = lease_new(client, key, options);
    result = lease_acquire(made);
    if (!result->err && (options->renewer || options->lost) && !keeper_start(made)) {
        result->err = ERR_IO;
        result->message = "lock: cannot start the background thread";
        result->unknown = quorate_lease_release(made, NULL) != 0;
    }
    if (result->err)
        quorate_lease_free(made);
    else
        *lease = made;
    return result_hand_over(result, out);
}

uint64_t quorate_lease_fence(const struct quorate_lease *lease)
{
    return lease->fence;
}

bool quorate_lease_held(const struct quorate_lease *lease)
{
    return lease_left_ms(lease) > 0;
}

int quorate_lease_renew(struct quorate_lease *lease, struct quorate_result **out)
{
    if (lease->options.renewer)
        return result_answer(ERR_INVALID, "lock: the lease is renewed in the background", out);
    return result_hand_over(lease_hold(lease, LEASE_RENEW), out);
}

int quorate_lease_release(struct quorate_lease *lease, struct quorate_result **out)
{
    int err;

    if (lease->is_released)
        return result_answer(0, "", out);
    keeper_stop(lease);
    err = result_hand_over(lease_hold(lease, LEASE_RELEASE), out);
    lease->until_ms = 0;
    lease->is_released = !err;
    return err;
}

void quorate_lease_free(struct quorate_lease *lease)
{
    if (!lease)
        return;
    keeper_stop(lease);
    uv_cond_destroy(&lease->stopped);
    uv_mutex_destroy(&lease->mutex);
    arena_done(&lease->arena);
    free(lease);
}
