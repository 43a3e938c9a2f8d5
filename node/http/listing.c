// SPDX-License-Identifier: Apache-2.0
#include "node/http/listing.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json.h"
#include "node/data/listed.h"

#include <inttypes.h>
#include <stdlib.h>

enum { READS_MAX = 16 }; // gets in flight

// A request's id is the index of a member while gathering, and that of a key while reading.
// The bits above that index count the rounds, so that late replies are ignored.
enum { ROUND_STEP = 1 << 16 };
enum phase { PHASE_GATHERING, PHASE_READING, PHASE_FAILED };

struct source {
    bool is_due;
    bool is_stale; // it has answered in another epoch, and is asked again at the next tick
    struct buffer cursor;
};

struct listing {
    enum phase phase;
    struct arena arena;
    struct request request;
    struct topology *topology;
    uint32_t round;     // a multiple of ROUND_STEP
    uint32_t in_flight; // of this round
    uint32_t age_ms;
    uint32_t grace_ms; // the time for which every shard has had R answers
    uint32_t member_count;
    struct source *sources; // by member
    struct teller *tellers; // by member
    struct roll_name *keys; // of the page; a get that finds a key sets its `agreed`
    uint32_t key_count;
    uint32_t next_read; // an index of `keys`
    bool more;
    int err;
    const char *why;
};

void listing_fail(struct listing *listing, int err, const char *why)
{
    if (listing->phase == PHASE_FAILED)
        return;
    listing->phase = PHASE_FAILED;
    listing->err = err;
    listing->why = why;
}

static void fail_with_reply(struct listing *listing, const struct reply *reply)
{
    listing_fail(listing, reply->err,
                 arena_text(&listing->arena, "%.*s", (int)reply->text.size,
                            reply->text.size ? (const char *)reply->text.data : ""));
}

static void gather_begin(struct listing *listing, const struct topology *topology)
{
    uint32_t count = topology->member_count;

    listing->topology = topology_clone(topology);
    listing->member_count = count;
    listing->sources = arena_new(&listing->arena, count * sizeof *listing->sources);
    listing->tellers = arena_new(&listing->arena, count * sizeof *listing->tellers);
    for (uint32_t i = 0; i < count; i++) {
        listing->sources[i].is_due = topology->members[i].role != ROLE_DEAD;
        listing->tellers[i].names.most = teller_share(topology, listing->request.list.items_max);
    }
}

struct listing *listing_new(const struct request *request, const struct topology *topology)
{
    struct listing *listing = memory_new(sizeof *listing);
    struct request *own = &listing->request;

    check(request->method == METHOD_KEYS);
    *own = request_copy(request, arena_alloc(&listing->arena, request_bytes(request)));
    if (own->r == LEVEL_DEFAULT)
        own->r = LEVEL_QUORUM;
    if (own->list.items_max == 0)
        own->list.items_max = SCAN_ITEMS_MAX;
    if (own->timeout_ms == 0)
        own->timeout_ms = TIMEOUT_MS_DEFAULT;
    if (!topology)
        listing_fail(listing, ERR_NO_CLUSTER, err_text(ERR_NO_CLUSTER));
    else if (own->r <= LEVEL_LOCAL || level_resolve(own->r, topology->replicas) < 1)
        listing_fail(listing, ERR_INVALID,
                     "r must be one, quorum, all or a number from 1 to the replication factor");
    else
        gather_begin(listing, topology);
    return listing;
}

static void gather_done(struct listing *listing)
{
    for (uint32_t i = 0; i < listing->member_count; i++) {
        buffer_done(&listing->sources[i].cursor);
        teller_done(&listing->tellers[i]);
    }
    topology_free(listing->topology);
}

void listing_free(struct listing *listing)
{
    if (!listing)
        return;
    gather_done(listing);
    arena_done(&listing->arena);
    free(listing);
}

size_t listing_bytes(const struct listing *listing)
{
    size_t bytes = listing->arena.total;

    for (uint32_t i = 0; i < listing->member_count; i++) {
        const struct listed *names = &listing->tellers[i].names;

        bytes += names->bytes.size + names->room * sizeof *names->items;
    }
    return bytes;
}

// ---- asking the members -------------------------------------------------------------------------

static bool gather_next(struct listing *listing, struct request *out, uint32_t *out_id)
{
    for (uint32_t i = 0; i < listing->member_count; i++) {
        struct source *source = &listing->sources[i];

        if (!source->is_due)
            continue;
        source->is_due = false;
        *out = listing->request;
        out->r = LEVEL_DEFAULT;
        out->about = listing->topology->members[i].id;
        out->list.after = buffer_slice(&source->cursor);
        out->list.items_max =
            source->cursor.size ? SCAN_ITEMS_MAX : (uint32_t)listing->tellers[i].names.most;
        *out_id = listing->round + i;
        listing->in_flight++;
        return true;
    }
    return false;
}

// A member in another epoch may own other shards, so its answer does not count.
static void gather_take(struct listing *listing, uint32_t member, const struct reply *reply)
{
    struct source *source = &listing->sources[member];

    if (reply->err == ERR_INVALID || reply->err == ERR_DENIED) {
        fail_with_reply(listing, reply);
    } else if (reply->err || reply->keys.epoch != listing->topology->epoch) {
        teller_done(&listing->tellers[member]);
        source->cursor.size = 0;
        source->is_stale = !reply->err && listing->age_ms < listing->request.timeout_ms;
    } else if (!teller_take(&listing->tellers[member], listing->topology, reply)) {
        source->cursor.size = 0;
        buffer_add_slice(&source->cursor, reply->after);
        source->is_due = true;
    }
}

static uint32_t owners_wanted(const struct listing *listing)
{
    int wanted = level_resolve(listing->request.r, listing->topology->replicas);

    return wanted > 0 ? (uint32_t)wanted : UINT32_MAX; // a new epoch can have fewer replicas
}

static uint32_t shards_short(const struct listing *listing)
{
    return tellers_short(listing->topology, listing->tellers, owners_wanted(listing));
}

static bool gather_is_over(const struct listing *listing)
{
    if (listing->in_flight)
        return listing->grace_ms > LISTED_GRACE_MS;
    for (uint32_t i = 0; i < listing->member_count; i++) {
        if (listing->sources[i].is_stale)
            return !shards_short(listing);
    }
    return true;
}

static void round_abandon(struct listing *listing)
{
    listing->round += ROUND_STEP;
    listing->in_flight = 0;
}

void listing_tick(struct listing *listing, const struct topology *topology)
{
    if (listing->phase != PHASE_GATHERING)
        return;
    listing->age_ms += LISTING_TICK_MS;
    if (!shards_short(listing)) {
        listing->grace_ms += LISTING_TICK_MS;
    } else if (topology->epoch != listing->topology->epoch &&
               listing->age_ms < listing->request.timeout_ms) {
        round_abandon(listing);
        gather_done(listing);
        gather_begin(listing, topology);
    }
    for (uint32_t i = 0; i < listing->member_count; i++) {
        listing->sources[i].is_due |= listing->sources[i].is_stale;
        listing->sources[i].is_stale = false;
    }
}

static void gather_end(struct listing *listing)
{
    const struct topology *topology = listing->topology;
    uint32_t wanted = owners_wanted(listing), short_shards = shards_short(listing);
    uint32_t limit = listing->request.list.items_max;
    struct roll roll = {.topology = topology,
                        .tellers = listing->tellers,
                        .bucket = listing->request.bucket,
                        .at = arena_new(&listing->arena, listing->member_count * sizeof *roll.at)};

    if (short_shards) {
        listing_fail(listing, ERR_UNAVAILABLE,
                     arena_text(&listing->arena,
                                "too few owners answered for %" PRIu32 " of %" PRIu32
                                " shards: retry later%s",
                                short_shards, topology->shards, wanted > 1 ? ", or lower r" : ""));
        return;
    }
    round_abandon(listing);
    for (uint32_t i = 0; i < listing->member_count; i++) {
        if (!listing->tellers[i].told) // its keys so far are in no order
            teller_done(&listing->tellers[i]);
    }
    listing->keys = arena_alloc(&listing->arena, limit * sizeof *listing->keys);
    while (listing->key_count < limit && roll_next(&roll, &listing->keys[listing->key_count]))
        listing->key_count++;
    listing->more = roll_more(&roll);
    listing->phase = PHASE_READING;
}

// ---- reading the disputed keys ------------------------------------------------------------------

static bool read_next(struct listing *listing, struct request *out, uint32_t *out_id)
{
    while (listing->next_read < listing->key_count && listing->keys[listing->next_read].agreed)
        listing->next_read++;
    if (listing->next_read == listing->key_count || listing->in_flight == READS_MAX)
        return false;
    request_init(out, METHOD_GET);
    out->bucket = listing->request.bucket;
    out->key = listing->keys[listing->next_read].key;
    out->r = out->pr = listing->request.r;
    out->timeout_ms = listing->request.timeout_ms;
    *out_id = listing->round + listing->next_read++;
    listing->in_flight++;
    return true;
}

static void read_take(struct listing *listing, uint32_t key, const struct reply *reply)
{
    if (reply->err)
        fail_with_reply(listing, reply);
    else
        listing->keys[key].agreed = reply->kv.found;
}

// ---- the whole page -----------------------------------------------------------------------------

bool listing_next(struct listing *listing, struct request *out, uint32_t *out_id)
{
    if (listing->phase == PHASE_GATHERING && gather_next(listing, out, out_id))
        return true;
    if (listing->phase == PHASE_GATHERING && gather_is_over(listing))
        gather_end(listing);
    return listing->phase == PHASE_READING && read_next(listing, out, out_id);
}

void listing_take(struct listing *listing, uint32_t id, const struct reply *reply)
{
    if (id < listing->round)
        return;
    id -= listing->round;
    check(listing->in_flight > 0);
    listing->in_flight--;
    if (listing->phase == PHASE_GATHERING)
        gather_take(listing, id, reply);
    else if (listing->phase == PHASE_READING)
        read_take(listing, id, reply);
}

bool listing_is_done(const struct listing *listing)
{
    return listing->in_flight == 0 && listing->phase != PHASE_GATHERING;
}

int listing_result(const struct listing *listing, struct buffer *out, const char **out_why)
{
    check(listing_is_done(listing));
    if (listing->phase == PHASE_FAILED) {
        *out_why = listing->why;
        return listing->err;
    }
    json_open(out, NULL, '{');
    json_open(out, "keys", '[');
    for (uint32_t i = 0; i < listing->key_count; i++) {
        if (!listing->keys[i].agreed)
            continue;
        json_open(out, NULL, '{');
        json_bytes(out, (struct json_bytes){"key", "key_encoding", false}, listing->keys[i].key);
        json_close(out, '}');
    }
    json_close(out, ']');
    json_bool(out, "more", listing->more);
    if (listing->more) {
        check(listing->key_count > 0); // a member that has more keys has sent at least one
        json_bytes(out, (struct json_bytes){"after", "after_encoding", false},
                   listing->keys[listing->key_count - 1].key);
    }
    json_close(out, '}');
    buffer_add_u8(out, '\n');
    return 0;
}
