// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/cli_sorter.h"

#include "base/check.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { RUN_BUFFER = 16 << 10 };

// In a run, each entry is followed by its payload.
struct sorted_entry {
    struct sort_key key;
    uint32_t at; // in the payloads of its chunk
    uint32_t size;
};

// Only the header of a run's next entry is in memory, because payloads can be large.
struct sorted_run {
    struct sorted_entry head;
    uint64_t at, end; // what has not been read from the file
    uint8_t *buffer;
    size_t used, filled;
};

const char *temporary_directory(void)
{
    const char *directory = getenv("TMPDIR");

    return directory && *directory ? directory : "/tmp";
}

FILE *temporary_open(void)
{
    struct buffer path = {0};
    int file;

    buffer_add_format(&path, "%s/quorate-load-XXXXXX", temporary_directory());
    buffer_add_u8(&path, 0);
    file = mkostemp((char *)path.data, O_CLOEXEC);
    if (file >= 0)
        (void)unlink((const char *)path.data);
    buffer_done(&path);
    return file >= 0 ? fdopen(file, "w+") : NULL;
}

static bool sorter_fail(struct sorter *sorter)
{
    if (!sorter->error)
        sorter->error = errno ? errno : EIO;
    return false;
}

void sorter_explain(const struct sorter *sorter, char *out, size_t size)
{
    (void)snprintf(out, size,
                   "cannot sort the records in a temporary file in %.200s: %s; set TMPDIR to a "
                   "directory with enough free space",
                   temporary_directory(), strerror(sorter->error));
}

static int key_compare(struct sort_key a, struct sort_key b)
{
    if (a.first != b.first)
        return a.first < b.first ? -1 : 1;
    return (a.second > b.second) - (a.second < b.second);
}

// ---- chunks -------------------------------------------------------------------------------------

static struct sorted_entry *entries_of(const struct sorter *sorter)
{
    return (void *)sorter->entries.data;
}

static size_t entry_count(const struct sorter *sorter)
{
    return sorter->entries.size / sizeof(struct sorted_entry);
}

static int entry_compare(const void *left, const void *right)
{
    const struct sorted_entry *a = left, *b = right;
    int order = key_compare(a->key, b->key);

    return order ? order : (a->at > b->at) - (a->at < b->at);
}

static void chunk_sort(struct sorter *sorter)
{
    if (entry_count(sorter) > 1)
        qsort(entries_of(sorter), entry_count(sorter), sizeof(struct sorted_entry), entry_compare);
}

static bool chunk_spill(struct sorter *sorter)
{
    uint64_t size = sorter->entries.size + sorter->payloads.size;

    if (!sorter->file && !(sorter->file = temporary_open()))
        return sorter_fail(sorter);
    chunk_sort(sorter);
    for (size_t i = 0; i < entry_count(sorter); i++) {
        const struct sorted_entry *entry = &entries_of(sorter)[i];

        if (fwrite(entry, sizeof *entry, 1, sorter->file) != 1 ||
            fwrite(sorter->payloads.data + entry->at, entry->size, 1, sorter->file) != 1)
            return sorter_fail(sorter);
    }
    sorter->runs = memory_grow(sorter->runs, (sorter->run_count + 1) * sizeof *sorter->runs);
    sorter->runs[sorter->run_count++] =
        (struct sorted_run){.at = sorter->file_size, .end = sorter->file_size + size};
    sorter->file_size += size;
    sorter->entries.size = sorter->payloads.size = 0;
    return fflush(sorter->file) == 0 || sorter_fail(sorter);
}

bool sorter_add(struct sorter *sorter, struct sort_key key, struct slice payload)
{
    size_t chunk_size = sorter->chunk_size ? sorter->chunk_size : SORTER_CHUNK;
    size_t used = sorter->entries.size + sorter->payloads.size;
    struct sorted_entry entry = {key, 0, (uint32_t)payload.size};

    check(!sorter->is_reading && payload.size > 0 && payload.size < UINT32_MAX / 2);
    if (sorter->error || (used && used + payload.size > chunk_size && !chunk_spill(sorter)))
        return false;
    entry.at = (uint32_t)sorter->payloads.size;
    buffer_add(&sorter->entries, &entry, sizeof entry);
    buffer_add_slice(&sorter->payloads, payload);
    sorter->count++;
    return true;
}

// ---- merging ------------------------------------------------------------------------------------

static bool run_read(struct sorter *sorter, struct sorted_run *run, void *out, size_t size)
{
    for (size_t done = 0; done < size;) {
        size_t some = size - done;

        if (run->used == run->filled) {
            size_t wanted = run->end - run->at < RUN_BUFFER ? run->end - run->at : RUN_BUFFER;
            ssize_t got = pread(fileno(sorter->file), run->buffer, wanted, (off_t)run->at);

            if (got <= 0)
                return sorter_fail(sorter);
            run->at += (uint64_t)got;
            run->filled = (size_t)got;
            run->used = 0;
        }
        some = some < run->filled - run->used ? some : run->filled - run->used;
        memcpy((uint8_t *)out + done, run->buffer + run->used, some);
        run->used += some;
        done += some;
    }
    return true;
}

// Of equal keys, the one in the earlier run was added first.
static bool run_precedes(const struct sorted_run *a, const struct sorted_run *b)
{
    int order = key_compare(a->head.key, b->head.key);

    return order ? order < 0 : a->end < b->end;
}

static void run_sink(struct sorter *sorter, size_t at)
{
    struct sorted_run *runs = sorter->runs;

    for (size_t child = 2 * at + 1; child < sorter->run_count; at = child, child = 2 * at + 1) {
        struct sorted_run parent = runs[at];

        child += child + 1 < sorter->run_count && run_precedes(&runs[child + 1], &runs[child]);
        if (!run_precedes(&runs[child], &parent))
            return;
        runs[at] = runs[child];
        runs[child] = parent;
    }
}

static bool merge_begin(struct sorter *sorter)
{
    if (!chunk_spill(sorter))
        return false;
    buffer_done(&sorter->entries);
    buffer_done(&sorter->payloads);
    for (size_t i = 0; i < sorter->run_count; i++) {
        struct sorted_run *run = &sorter->runs[i];

        run->buffer = memory_grow(NULL, RUN_BUFFER);
        if (!run_read(sorter, run, &run->head, sizeof run->head))
            return false;
    }
    for (size_t i = sorter->run_count / 2; i > 0; i--)
        run_sink(sorter, i - 1);
    return true;
}

static bool merge_take(struct sorter *sorter, struct sort_key *out_key, struct slice *out_payload)
{
    struct sorted_run *run = &sorter->runs[0];
    uint8_t *payload = buffer_reserve(&sorter->payloads, run->head.size);

    *out_key = run->head.key;
    *out_payload = slice_of(payload, run->head.size);
    if (!run_read(sorter, run, payload, run->head.size))
        return false;
    if (run->at == run->end && run->used == run->filled) {
        free(run->buffer);
        *run = sorter->runs[--sorter->run_count];
    } else if (!run_read(sorter, run, &run->head, sizeof run->head)) {
        return false;
    }
    run_sink(sorter, 0);
    return true;
}

bool sorter_take(struct sorter *sorter, struct sort_key *out_key, struct slice *out_payload)
{
    bool is_first = !sorter->is_reading;

    sorter->is_reading = true;
    if (sorter->error || sorter->taken == sorter->count)
        return false;
    if (sorter->file) {
        if ((is_first && !merge_begin(sorter)) || !merge_take(sorter, out_key, out_payload))
            return false;
    } else {
        const struct sorted_entry *entry = &entries_of(sorter)[sorter->taken];

        if (is_first)
            chunk_sort(sorter);
        *out_key = entry->key;
        *out_payload = slice_of(sorter->payloads.data + entry->at, entry->size);
    }
    sorter->taken++;
    return true;
}

void sorter_done(struct sorter *sorter)
{
    for (size_t i = 0; i < sorter->run_count; i++)
        free(sorter->runs[i].buffer);
    free(sorter->runs);
    if (sorter->file)
        (void)fclose(sorter->file);
    buffer_done(&sorter->entries);
    buffer_done(&sorter->payloads);
    *sorter = (struct sorter){0};
}
