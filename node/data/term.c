// SPDX-License-Identifier: Apache-2.0
#include "node/data/term.h"

#include "base/err.h"
#include "node/data/group.h"
#include "node/data/key.h"

int term_compare(struct term a, struct term b)
{
    if (a.number != b.number)
        return a.number < b.number ? -1 : 1;
    return a.life < b.life ? -1 : a.life > b.life;
}

// ---- layouts ------------------------------------------------------------------------------------

static void term_encode(struct term term, struct buffer *out)
{
    buffer_add_varint(out, term.number);
    buffer_add_u64(out, term.life);
}

static struct term term_decode(struct reader *reader)
{
    uint64_t number = reader_varint(reader);

    return (struct term){number, reader_u64(reader)};
}

void written_encode(const struct written *written, struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)written->bucket.size);
    buffer_add_slice(out, written->bucket);
    buffer_add_varint(out, written->key.size);
    buffer_add_slice(out, written->key);
    delta_encode(&written->delta, out);
}

bool written_next(struct reader *commit, struct arena *arena, struct written *out)
{
    if (!reader_left(commit) || commit->failed)
        return false;
    out->bucket = reader_slice(commit, reader_u8(commit));
    out->key = reader_slice(commit, reader_varint(commit));
    if (!out->bucket.size || !out->key.size || out->key.size > KEY_SIZE_MAX ||
        delta_decode(commit, arena, &out->delta))
        commit->failed = true;
    return !commit->failed;
}

int written_decode(struct slice bytes, struct arena *arena, struct written *out)
{
    struct reader reader = reader_of(bytes);

    return written_next(&reader, arena, out) && reader_finished(&reader) ? 0 : ERR_PROTOCOL;
}

bool open_write_may_have(const struct open_write *write, uint64_t low)
{
    return write->low % SLOTS == low % SLOTS;
}

void open_write_encode(const struct open_write *write, struct buffer *out)
{
    buffer_add_varint(out, write->number);
    buffer_add_u64(out, write->low);
    buffer_add_varint(out, write->bytes.size);
    buffer_add_slice(out, write->bytes);
}

int open_write_decode(struct reader *reader, struct open_write *out)
{
    struct open_write write = {.number = reader_varint(reader)};

    write.low = reader_u64(reader);
    write.bytes = reader_slice(reader, reader_varint(reader));
    if (reader->failed || !write.number || !write.bytes.size)
        return ERR_PROTOCOL;
    *out = write;
    return 0;
}

void acceptor_encode(const struct acceptor *acceptor, struct buffer *out)
{
    term_encode(acceptor->promised, out);
    term_encode(acceptor->begun, out);
    buffer_add_varint(out, acceptor->settled);
    buffer_add_varint(out, acceptor->count);
    for (uint32_t i = 0; i < acceptor->count; i++)
        open_write_encode(&acceptor->opens[i], out);
}

int acceptor_decode(struct reader *reader, struct arena *arena, struct acceptor *out)
{
    struct acceptor acceptor = {.promised = term_decode(reader)};
    uint64_t count;

    acceptor.begun = term_decode(reader);
    acceptor.settled = reader_varint(reader);
    count = reader_varint(reader);
    if (reader->failed || count > OPENS_MAX)
        return ERR_PROTOCOL;
    acceptor.opens = arena_alloc(arena, (count + 1) * sizeof *acceptor.opens);
    for (; acceptor.count < count; acceptor.count++) {
        struct open_write *write = &acceptor.opens[acceptor.count];

        if (open_write_decode(reader, write) ||
            (acceptor.count && write->number <= write[-1].number))
            return ERR_PROTOCOL;
    }
    *out = acceptor;
    return 0;
}

void lead_encode(const struct lead *lead, struct buffer *out)
{
    buffer_add_varint(out, lead->shard);
    buffer_add_varint(out, lead->generation);
    buffer_add_u8(out, lead->whole);
    acceptor_encode(&lead->wish, out);
}

int lead_decode(struct slice bytes, struct arena *arena, struct lead *out)
{
    struct reader reader = reader_of(bytes);
    uint64_t shard = reader_varint(&reader);
    struct lead lead = {.shard = (uint32_t)shard, .generation = reader_varint(&reader)};
    uint8_t whole = reader_u8(&reader);

    lead.whole = whole;
    if (shard > UINT32_MAX || whole > 1 || acceptor_decode(&reader, arena, &lead.wish) ||
        !reader_finished(&reader))
        return ERR_PROTOCOL;
    *out = lead;
    return 0;
}

// ---- several as one -----------------------------------------------------------------------------

// Both are in the order of their numbers.
static void opens_join(struct acceptor *into, const struct acceptor *from, struct arena *arena)
{
    struct open_write *opens = arena_alloc(arena, (into->count + from->count + 1) * sizeof *opens);
    uint32_t count = 0;
    uint32_t a = 0;
    uint32_t b = 0;

    while (a < into->count || b < from->count) {
        bool ours =
            b == from->count || (a < into->count && into->opens[a].number <= from->opens[b].number);
        const struct open_write *next = ours ? &into->opens[a] : &from->opens[b];

        if (!count || opens[count - 1].number != next->number)
            opens[count++] = *next;
        a += ours;
        b += !ours;
    }
    into->opens = opens;
    into->count = count;
}

static void settled_drop(struct acceptor *acceptor)
{
    uint32_t first = 0;

    while (first < acceptor->count && acceptor->opens[first].number <= acceptor->settled)
        first += 1;
    acceptor->opens += first;
    acceptor->count -= first;
}

void acceptors_join(const struct acceptor *acceptors, uint32_t count, struct arena *arena,
                    struct acceptor *out)
{
    struct acceptor joined = {.opens = arena_alloc(arena, sizeof *joined.opens)};

    for (uint32_t i = 0; i < count; i++) {
        if (term_compare(acceptors[i].begun, joined.begun) > 0)
            joined.begun = acceptors[i].begun;
        if (term_compare(acceptors[i].promised, joined.promised) > 0)
            joined.promised = acceptors[i].promised;
    }
    // What older terms had left open and this one did not take over is void.
    for (uint32_t i = 0; i < count; i++) {
        if (term_compare(acceptors[i].begun, joined.begun) != 0)
            continue;
        opens_join(&joined, &acceptors[i], arena);
        if (acceptors[i].settled > joined.settled)
            joined.settled = acceptors[i].settled;
    }
    settled_drop(&joined);
    *out = joined;
}
