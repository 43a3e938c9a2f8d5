// SPDX-License-Identifier: Apache-2.0
// Each user has one hash in the bucket $redis.scripts. Its fields are numbered slots, which bounds
// its size. A digest selects two slots, and a new script replaces an old one only if both are
// taken. A text is trusted only if its digest is the one that was asked for.
#include "node/resp/script/shared.h"

#include "node/data/hash.h"
#include "node/resp/rewrite.h"

enum { SLOTS_MAX = 1024, CHOICES = 2, KEEP_MS = 7 * 24 * 3600 * 1000 };

struct fetch {
    struct digest *digests;
    void (*then)(struct task *task);
    void *state; // of the task
};

static void slot_request(struct task *task, enum method method, const struct digest *digest,
                         uint32_t choice, struct request *out)
{
    const struct session *session = task->session;
    uint64_t slot = hash_128(slice_of(digest->hex, DIGEST_SIZE), choice).low % SLOTS_MAX;
    const uint8_t rest[] = {GROUP_HASH, (uint8_t)(slot >> 8), (uint8_t)slot};

    task_record(task, method, session->all->calls->user(session->client),
                slice_of(rest, sizeof rest), out);
    out->bucket = database_bucket(DATABASE_SCRIPTS);
    out->r = out->w = out->pr = out->pw = LEVEL_DEFAULT;
    out->is_authorized = true;
}

static bool holds(const struct reply *reply, const struct digest *digest)
{
    return !reply->err && reply->kv.found &&
           memcmp(digest_of(view_of(reply).text).hex, digest->hex, DIGEST_SIZE) == 0;
}

// ---- fetching -----------------------------------------------------------------------------------

static void fetch_make(struct task *task, uint32_t part, struct request *out)
{
    const struct fetch *fetch = task->state;

    slot_request(task, METHOD_GET, &fetch->digests[part / CHOICES], part % CHOICES, out);
}

static void fetch_take(struct task *task, uint32_t part, const struct reply *reply)
{
    const struct digest *digest = &((struct fetch *)task->state)->digests[part / CHOICES];

    if (view_of(reply).text.size <= SCRIPT_SIZE_MAX && holds(reply, digest))
        cache_add(task->session, digest, view_of(reply).text);
}

static void fetch_end(struct task *task)
{
    const struct fetch *fetch = task->state;

    task->state = fetch->state;
    fetch->then(task);
}

void shared_fetch(struct task *task, const struct slice *digests, uint32_t count,
                  void (*then)(struct task *task))
{
    static const struct round round = {
        .make = fetch_make, .take = fetch_take, .end = fetch_end, .wants_errors = true};
    struct fetch *fetch = arena_alloc(&task->arena, sizeof *fetch);
    uint32_t missing = 0;

    *fetch = (struct fetch){arena_alloc(&task->arena, count * sizeof *fetch->digests), then,
                            task->state};
    for (uint32_t at = 0; at < count && missing < SLOTS_MAX; at++) {
        missing += digest_read(digests[at], &fetch->digests[missing]) &&
                   !cache_find(task->session, &fetch->digests[missing]).data;
    }
    task->state = fetch;
    task_ask(task, &round, CHOICES * missing);
}

// ---- storing ------------------------------------------------------------------------------------

static void look_make(struct task *task, uint32_t part, struct request *out)
{
    slot_request(task, METHOD_GET, task->state, part, out);
}

// task->number becomes the choice of the slot.
static void look_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    task->number = reply->kv.found && !holds(reply, task->state);
}

static void store_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    slot_request(task, METHOD_PUT, task->state, (uint32_t)task->number, out);
    task_value(task, task->args[task->count - 1], out);
    out->write.ttl_ms = KEEP_MS;
}

static void store_end(struct task *task)
{
    say_text(task, slice_of_text(((struct digest *)task->state)->hex));
}

static void look_end(struct task *task)
{
    static const struct round round = {.make = store_make, .end = store_end, .wants_errors = true};

    task_ask(task, &round, 1);
}

void shared_store(struct task *task)
{
    static const struct round round = {
        .make = look_make, .take = look_take, .end = look_end, .wants_errors = true};
    struct digest *digest = arena_alloc(&task->arena, sizeof *digest);

    *digest = digest_of(task->args[task->count - 1]);
    task->state = digest;
    task_ask(task, &round, 1);
}

void shared_flush(struct task *task)
{
    static const struct rewrite wish = {.arg = 1, .then = say_ok};
    const struct session *session = task->session;

    task->args[1] = arena_copy(&task->arena, session->all->calls->user(session->client));
    task->scope = (struct scope){DATABASE_SCRIPTS, LEVEL_DEFAULT, LEVEL_DEFAULT, LEVEL_DEFAULT,
                                 LEVEL_DEFAULT};
    task->is_authorized = true;
    rewrite_start(task, &wish);
}
