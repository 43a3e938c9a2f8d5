// SPDX-License-Identifier: Apache-2.0
#include "node/resp/payload.h"

#include "node/data/hash.h"
#include "node/data/sorted/score.h"

#define MAGIC "quorate"

enum { VERSION = 1, CHECKSUM_SIZE = sizeof(uint64_t) };

static void sized_add(struct slice bytes, struct buffer *out)
{
    buffer_add_varint(out, bytes.size);
    buffer_add_slice(out, bytes);
}

void payload_encode(const struct gathered *key, struct buffer *out)
{
    int kind = gathered_kind(key);
    char memory[VIEW_DIGITS];

    buffer_add_slice(out, slice_of_text(MAGIC));
    buffer_add_u8(out, VERSION);
    buffer_add_u8(out, (uint8_t)kind);
    for (const struct record *record = key->first; record; record = record->next) {
        sized_add(kind == GROUP_TEXT ? record->rest : record_name(record), out);
        sized_add(kind == GROUP_SET ? (struct slice){0} : view_text(&record->view, memory), out);
    }
    buffer_add_u64(out, hash_64(buffer_slice(out)));
}

// Returns false if no command could have written this entry.
static bool entry_decode(struct reader *entries, uint8_t kind, struct arena *arena,
                         struct record *out)
{
    struct slice name = reader_slice(entries, reader_varint(entries));
    struct slice value = reader_slice(entries, reader_varint(entries));
    char memory[SCORE_TEXT_MAX];
    uint8_t *rest;
    double score;

    if (entries->failed)
        return false;
    out->view = (struct typed_view){.kind = TYPED_TEXT, .text = value};
    if (kind == GROUP_TEXT)
        return !name.size && !reader_left(entries);
    rest = arena_alloc(arena, 1 + name.size);
    rest[0] = kind;
    memcpy(rest + 1, name.data, name.size);
    out->rest = slice_of(rest, 1 + name.size);
    if (kind != GROUP_SORTED)
        return kind == GROUP_HASH || (kind == GROUP_SET && !value.size);
    if (!score_parse(value, &score))
        return false;
    out->view.text = arena_copy(arena, score_format(score, memory));
    return true;
}

const char *payload_decode(struct slice payload, struct arena *arena, struct gathered *out)
{
    size_t size = payload.size > CHECKSUM_SIZE ? payload.size - CHECKSUM_SIZE : 0;
    struct reader reader = reader_of(slice_of(payload.data, size));
    struct record **link = &out->first;
    uint8_t version, kind;

    *out = (struct gathered){0};
    if (!slice_is(reader_slice(&reader, strlen(MAGIC)), MAGIC))
        return "it was not dumped by quorate; to copy keys from Redis, use quorate load "
               "--from-redis";
    if (bytes_u64(payload.data + size) != hash_64(slice_of(payload.data, size)))
        return "it is corrupt or truncated";
    version = reader_u8(&reader);
    if (version != VERSION)
        return version ? "it was dumped by a later release of quorate" : "it has no valid version";
    kind = reader_u8(&reader);
    do {
        if (++out->count > PAYLOAD_ENTRIES_MAX)
            return "it has too many entries";
        out->last = *link = arena_new(arena, sizeof **link);
        link = &out->last->next;
        if (!entry_decode(&reader, kind, arena, out->last))
            return "it has a malformed entry";
    } while (reader_left(&reader));
    return NULL;
}
