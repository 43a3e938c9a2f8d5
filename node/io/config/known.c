// SPDX-License-Identifier: Apache-2.0
#include "node/io/config/known.h"

#include "base/check.h"
#include "base/err.h"
#include "base/file.h"
#include "base/text.h"
#include "base/text_file.h"
#include "node/io/config/log_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { LINE_SIZE = 128, PATH_SIZE = 4096, SAVE_MS = 1000 };

void known_done(struct known *known)
{
    free(known->members);
    *known = (struct known){0};
}

struct known_member *known_find(const struct known *known, uint64_t id)
{
    for (size_t i = 0; i < known->count; i++)
        if (known->members[i].id == id)
            return &known->members[i];
    return NULL;
}

// A place for a new member; NULL when all others are here.
static struct known_member *make_place(struct known *known)
{
    if (known->count < KNOWN_MAX) {
        if ((known->count & (known->count - 1)) == 0)
            known->members = memory_grow(known->members, (known->count ? known->count * 2 : 1) *
                                                             sizeof *known->members);
        return &known->members[known->count++];
    }
    for (size_t i = 0; i < known->count; i++)
        if (!known->members[i].is_here)
            return &known->members[i];
    return NULL;
}

void known_set(struct known *known, uint64_t id, const char *address)
{
    struct known_member *member = known_find(known, id);

    if (strlen(address) >= sizeof member->address)
        return;
    if (!member) {
        member = make_place(known);
        if (!member)
            return;
        *member = (struct known_member){.id = id};
    }
    if (strcmp(member->address, address) != 0) {
        memcpy(member->address, address, strlen(address) + 1);
        known->changed = true;
    }
}

static void read_line(struct known *known, const char *line)
{
    char address[SWIM_ADDRESS_TEXT], host[256];
    unsigned port, processes;
    uint16_t read;
    uint64_t id, hash;

    if (sscanf(line, "listen %5u", &port) == 1)
        known->listen = (uint16_t)port;
    else if (sscanf(line, "peer %5u", &port) == 1)
        known->peer = (uint16_t)port;
    else if (sscanf(line, "gossip %5u", &port) == 1)
        known->gossip = (uint16_t)port;
    else if (sscanf(line, "namesake %16" SCNx64 " %16" SCNx64, &id, &hash) == 2)
        known->namesake = id, known->namesake_hash = hash;
    else if (sscanf(line, "processes %2u", &processes) == 1)
        known->processes = processes;
    else if (sscanf(line, "member %16" SCNx64 " %63s", &id, address) == 2 && id &&
             text_read_address(address, 0, host, &read) == 0 && read)
        known_set(known, id, address);
}

void known_read(struct known *known, struct slice text)
{
    const uint8_t *at = text.data, *end = text.data + text.size, *newline;
    char line[LINE_SIZE];
    size_t size;

    while (at < end) {
        newline = memchr(at, '\n', (size_t)(end - at));
        size = (size_t)((newline ? newline : end) - at);
        if (size < sizeof line && text_is_printable(slice_of(at, size))) {
            memcpy(line, at, size);
            line[size] = 0;
            read_line(known, line);
        }
        at += size + 1;
    }
    known->changed = false;
}

void known_write(const struct known *known, struct buffer *out)
{
    buffer_add_format(out, "listen %u\npeer %u\ngossip %u\n", known->listen, known->peer,
                      known->gossip);
    if (known->namesake)
        buffer_add_format(out, "namesake %016" PRIx64 " %016" PRIx64 "\n", known->namesake,
                          known->namesake_hash);
    if (known->processes)
        buffer_add_format(out, "processes %" PRIu32 "\n", known->processes);
    for (size_t i = 0; i < known->count; i++)
        buffer_add_format(out, "member %016" PRIx64 " %s\n", known->members[i].id,
                          known->members[i].address);
}

static void path_of(const char *directory, char out[PATH_SIZE])
{
    snprintf(out, PATH_SIZE, "%s/ring", directory);
}

void known_load(struct known *known, const char *directory)
{
    char path[PATH_SIZE];
    struct buffer text = {0}, why = {0};

    path_of(directory, path);
    if (text_file_read(path, KNOWN_FILE_MAX, &text, &why) == 0)
        known_read(known, buffer_slice(&text));
    buffer_done(&text);
    buffer_done(&why);
}

static void save_begin(struct known_saver *saver, struct known *known)
{
    known_write(known, &saver->text);
    known->changed = false;
}

static void *save_run(void *data)
{
    struct known_saver *saver = data;
    char path[PATH_SIZE];

    path_of(saver->directory, path);
    saver->error = file_replace(path, buffer_slice(&saver->text), 0644);
    return NULL;
}

static void save_end(struct known_saver *saver, struct known *known, int error)
{
    if (error && !saver->has_warned)
        log_warning("%s/ring: %s: the next start may need --join", saver->directory,
                    strerror(error));
    saver->has_warned = error != 0;
    known->changed |= error != 0;
    saver->is_running = false;
    buffer_done(&saver->text);
}

void known_saver_sweep(struct known_saver *saver, struct known *known, uint64_t now_ms)
{
    int error;

    if (saver->is_running && pthread_tryjoin_np(saver->thread, NULL) == 0)
        save_end(saver, known, saver->error);
    if (saver->is_running || !known->changed || now_ms - saver->started_ms < SAVE_MS)
        return;
    save_begin(saver, known);
    saver->started_ms = now_ms;
    saver->is_running = true;
    error = pthread_create(&saver->thread, NULL, save_run, saver);
    if (error)
        save_end(saver, known, error);
}

void known_saver_flush(struct known_saver *saver, struct known *known)
{
    if (saver->is_running && pthread_join(saver->thread, NULL) == 0)
        save_end(saver, known, saver->error);
    if (!known->changed)
        return;
    save_begin(saver, known);
    (void)save_run(saver);
    save_end(saver, known, saver->error);
}
