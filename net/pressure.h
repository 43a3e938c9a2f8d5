// SPDX-License-Identifier: Apache-2.0
// Decides which connections wait or close when hub->ledger runs short. Only stream.c calls this.
//
// An upload is a large frame that has arrived in part. Uploads share a quarter of the ledger.
// Beyond that, one at a time is read to its end, so incomplete frames cannot deadlock each other.
#ifndef NET_PRESSURE_H
#define NET_PRESSURE_H

#include "net/stream.h"

static inline bool pressure_applies(const struct stream *stream)
{
    return stream->account && stream->account->ledger == stream->hub->ledger;
}

// Records that the connection's input is an upload, or is none any more.
void pressure_upload_note(struct stream *stream);
void pressure_upload_end(struct stream *stream);

// Whether more of the upload may be read now. Ask for the starved ones oldest first.
bool pressure_upload_may_grow(struct stream *stream);

// Whether the upload has waited for stall_ms in a queue that does not move.
bool pressure_upload_gives_up(const struct stream *stream);

// At each sweep during a shortage: whether the other side holds memory and makes no progress.
bool pressure_evicts(struct stream *stream);

#endif
