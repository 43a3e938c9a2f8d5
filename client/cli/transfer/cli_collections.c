// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/cli_collections.h"

#include "base/err.h"
#include "base/text.h"
#include "client/cli/cli_output.h"
#include "client/lib/api.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/hash.h"

#include <stdio.h>

enum { REMOVALS_MAX = 256 }; // in flight

// Frees the result. A key of another type is no error here, because its writes report that.
static int result_end(struct collections *all, struct quorate_key key,
                      struct quorate_result *result)
{
    int err = result->err == ERR_KIND ? 0 : result->err;
    struct buffer name = {0};

    if (err) {
        text_add_shown(&name, slice_of_bytes(key.key));
        buffer_add_u8(&name, 0);
        (void)snprintf(all->why, sizeof all->why, "%s: %s", (const char *)name.data,
                       failure_text(result));
    }
    buffer_done(&name);
    quorate_result_free(result);
    return err;
}

uint64_t collections_hash(struct quorate_key key)
{
    return hash_128(slice_of_bytes(key.key), hash_64(slice_of_bytes(key.bucket))).low;
}

// Makes the collection the current one, with up to about `limit` of its members as the surplus.
static int members_read(struct collections *all, struct quorate_client *client,
                        struct quorate_key key, enum group_kind kind, size_t limit)
{
    struct quorate_fields_options options = {.r = QUORATE_LEVEL_QUORUM,
                                             .items_max = limit == 1 && !all->reads_deadlines};
    int err = 0;

    table_done(&all->surplus);
    arena_reset(&all->arena);
    all->key.bucket = bytes_of_slice(arena_copy(&all->arena, slice_of_bytes(key.bucket)));
    all->key.key = bytes_of_slice(arena_copy(&all->arena, slice_of_bytes(key.key)));
    all->kind = kind;
    for (bool more = true; more && all->surplus.count < limit;) {
        struct quorate_result *page;

        more = ask_wait(client, ask_fields(kind, key, &options), &page) == 0 && page->more;
        for (size_t i = 0; i < page->field_count; i++) {
            struct slice *name = arena_alloc(&all->arena, sizeof *name);

            if (!all->surplus.count ||
                (all->expires_ms && deadline_outlasts(page->fields[i].expires_ms, all->expires_ms)))
                all->expires_ms = page->fields[i].expires_ms;
            *name = arena_copy(&all->arena, slice_of_bytes(page->fields[i].name));
            table_set(&all->surplus, hash_64(*name), name);
        }
        options.after = bytes_of_slice(arena_copy(&all->arena, slice_of_bytes(page->after)));
        err = result_end(all, key, page);
    }
    if (err) // a member whose record is not written would otherwise count as surplus
        table_done(&all->surplus);
    return err;
}

int collections_before(struct collections *all, struct quorate_client *client,
                       struct quorate_key key, enum group_kind kind, struct collection_before **out)
{
    uint64_t hash = collections_hash(key);
    struct collection_before *before = table_find(&all->existed, hash);
    int err = before ? 0 : members_read(all, client, key, kind, 1);

    if (err)
        return err;
    if (!before) {
        before = arena_alloc(&all->befores, sizeof *before);
        *before = (struct collection_before){.exists = all->surplus.count > 0,
                                             .expires_ms = all->expires_ms};
        table_set(&all->existed, hash, before);
    }
    table_done(&all->surplus);
    *out = before;
    return 0;
}

bool collections_is_current(const struct collections *all, const struct record *record)
{
    return bytes_equal(all->key.bucket, record_key(record).bucket) &&
           bytes_equal(all->key.key, record_key(record).key);
}

// The records of two collections with the same sort position alternate. Only the first visit may
// find a surplus, because a later one would include the members that have just been restored.
int collections_keep(struct collections *all, struct quorate_client *client,
                     const struct record *record)
{
    int err = 0;

    if (!collections_is_current(all, record)) {
        uint64_t hash = collections_hash(record_key(record));

        err = members_read(all, client, record_key(record), record->kind,
                           table_find(&all->visited, hash) ? 0 : SIZE_MAX);
        table_set(&all->visited, hash, all);
    }
    (void)table_remove(&all->surplus, hash_64(slice_of(record->bytes.data + record->field_at,
                                                       record->field_size)));
    return err;
}

struct removals {
    const struct collections *all;
    const struct slice *names[REMOVALS_MAX];
};

static struct ask removal_make(const void *data, size_t index)
{
    const struct removals *batch = data;

    return ask_field(batch->all->kind, bytes_of_slice(*batch->names[index]),
                     ask_delete(batch->all->key, NULL));
}

int collections_trim(struct collections *all, struct quorate_client *client)
{
    struct removals batch = {.all = all};
    struct quorate_result *results[REMOVALS_MAX];
    size_t at = 0, count = REMOVALS_MAX;
    int err = 0;

    while (!err && count == REMOVALS_MAX) {
        for (count = 0;
             count < REMOVALS_MAX && (batch.names[count] = table_next(&all->surplus, &at));)
            count++;
        (void)ask_wait_all(client, (struct ask_series){removal_make, &batch, count}, results);
        for (size_t i = 0; i < count; i++) {
            int failed = result_end(all, all->key, results[i]);

            err = failed ? failed : err;
        }
    }
    return err;
}

void collections_done(struct collections *all)
{
    table_done(&all->existed);
    table_done(&all->visited);
    table_done(&all->surplus);
    arena_done(&all->befores);
    arena_done(&all->arena);
}
