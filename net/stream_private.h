// SPDX-License-Identifier: Apache-2.0
// What the files that implement stream.h share.
#ifndef NET_STREAM_PRIVATE_H
#define NET_STREAM_PRIVATE_H

#include "net/stream.h"

enum { TLS_CLOSE_SIZE = 31 }; // bytes of the longest close_notify record without padding

// Schedules a flush for the end of the loop iteration, but not of a closed stream, which its owner
// may free before then.
static inline void stream_touch(struct stream *stream)
{
    if (stream->is_touched || stream->closing)
        return;
    stream->is_touched = true;
    stream->hub->dirty = true;
    TAILQ_INSERT_TAIL(&stream->hub->touched, stream, touched);
}

// Who is at the other end, or how to speak to it, is not known yet: nothing is sent.
static inline bool stream_is_coming(const struct stream *stream)
{
    return stream->undecided || (stream->tls && !stream->tls->is_open && !stream->tls->why[0]);
}

// stream.c
void stream_read_on(struct stream *stream);
void stream_offer(struct stream *stream, struct slice bytes);
void stream_offer_later(struct stream *stream); // in the next loop iteration
void stream_take_end(struct stream *stream, int err);
void stream_flush(struct stream *stream);

// stream_tls.c
void stream_decide(struct stream *stream, uint8_t first);
void stream_take_sealed(struct stream *stream, struct slice bytes);
void hub_shake_hands(struct hub *hub);
void stream_notice_backlog(struct stream *stream); // the same for one that was just accepted

// These maintain struct stream_wait. A read of at most stream_read_limit has one arrival time.
void stream_note_unread(struct stream *stream);
size_t stream_read_limit(const struct stream *stream, size_t size);
void stream_note_read(struct stream *stream, size_t size, bool is_full);

#endif
