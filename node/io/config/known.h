// SPDX-License-Identifier: Apache-2.0
// What a node keeps from one start to the next about where it and the others were: the file
// DIR/ring. With it a node finds its ring again though nobody told it whom to join, and takes the
// same ports again where "any free port" was asked for. Losing the file loses nothing else.
//
//     listen 7400
//     peer 40123
//     gossip 7401
//     member 00c0ffee00c0ffee 127.0.0.1:7411
#ifndef NODE_IO_CONFIG_KNOWN_H
#define NODE_IO_CONFIG_KNOWN_H

#include "base/buffer.h"
#include "gossip/address.h"

#include <pthread.h>

enum { KNOWN_MAX = 1024, KNOWN_FILE_MAX = 1 << 20 };

struct known_member {
    uint64_t id;
    char address[SWIM_ADDRESS_TEXT]; // of its gossip
    bool is_here;                    // alive or suspect, as far as we know
    bool has_left;                   // said goodbye: is not called
    // Monotonic times of its last state change and its last answer to a probe; 0: unknown.
    uint64_t state_since_ms, ack_ms;
};

struct known {
    uint16_t listen, peer, gossip; // ports; 0: none known
    // The member whose name this node has without being a member itself, and the hash of that name.
    uint64_t namesake, namesake_hash; // 0: none
    uint32_t processes;               // processes_needed, for --check; 0: unknown
    struct known_member *members;
    size_t count;
    bool changed; // since it was written
};

void known_done(struct known *known);

// Notes where a member is. A full list forgets one that is not here.
void known_set(struct known *known, uint64_t id, const char *address);

// NULL when there is none.
struct known_member *known_find(const struct known *known, uint64_t id);

// Text as above to a zeroed struct and back. Lines that make no sense are skipped.
void known_read(struct known *known, struct slice text);
void known_write(const struct known *known, struct buffer *out);

// Reads DIR/ring. A missing or unreadable file is no failure.
void known_load(struct known *known, const char *directory);

// Writes DIR/ring in a thread, so that the event loop never waits for the sync. Failures are logged
// and retried. The caller sets `directory` and zeroes the rest.
struct known_saver {
    const char *directory;
    pthread_t thread;
    bool is_running;
    struct buffer text; // the thread owns this and `error` while it runs
    int error;
    bool has_warned;
    uint64_t started_ms;
};

// Starts to write the changes, at most once a second.
void known_saver_sweep(struct known_saver *saver, struct known *known, uint64_t now_ms);

// Writes the changes and waits for that. The saver then holds no resources.
void known_saver_flush(struct known_saver *saver, struct known *known);

#endif
