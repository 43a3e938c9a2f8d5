// SPDX-License-Identifier: Apache-2.0
// Decides which connections wait or close when their ledger runs short.
//
// An upload is a large frame that has arrived in part. Uploads share a quarter of the ledger.
// Beyond that, one at a time is read to its end, so incomplete frames cannot deadlock each other.
// Together they hold at most half of the ledger and one frame.
#ifndef NET_PRESSURE_H
#define NET_PRESSURE_H

#include "net/stream.h"

// The connections that are charged to one ledger.
struct pressure {
    struct ledger *ledger;
    struct stream_list uploads; // oldest first
    struct stream *favored;     // the upload that may exceed the limit; NULL: none
    uint64_t favored_ms;        // when it was chosen
    uint64_t uploaded;          // bytes of all uploads
    uint64_t shortages;         // of the ledger, at the last sweep
    bool is_short;              // as of the last sweep
    struct pressure *next;      // of the hub
};

// The struct must live as long as the hub.
void pressure_init(struct pressure *pressure, struct hub *hub, struct ledger *ledger);

// The rest is private to net/.

// After input was offered: stops reading if the remainder is an upload that has to wait.
void pressure_review(struct stream *stream, bool has_taken);
void pressure_upload_end(struct stream *stream);

// Resumes the uploads for which there is memory now.
void pressure_continue(struct hub *hub);

// A sweep calls the first once, and then the second for each connection. During a shortage, that
// frees empty buffers and closes a connection that holds memory without making progress.
void pressure_sweep_begin(struct hub *hub);
void pressure_relieve(struct stream *stream);

#endif
