// SPDX-License-Identifier: Apache-2.0
// The audit trail: a log line for each administrative change, failed login and denied request.
//
//   audit: user="root" port=client from=127.0.0.1:50312 result=OK action="user add" name="ada"
//
// The node that received the request writes the line. Text from clients is quoted and escaped, so
// it cannot forge a field. Lines contain no password, hash, API secret, key or value.
#ifndef NODE_IO_LOOP_AUDIT_H
#define NODE_IO_LOOP_AUDIT_H

#include "base/table.h"
#include "net/stream.h"
#include "node/core/event.h"
#include "node/io/config/log_text.h"

// Who is asking. Borrowed for one call.
struct audit_source {
    const char *port;            // "client", "http" or "redis"; for the node itself, the reason
    const struct stream *stream; // NULL: the node itself
    struct slice user;           // empty: not authenticated
};

// A zeroed struct is ready for use.
struct audit {
    struct table changes;              // struct audit_change by ticket, until the reply comes
    const struct audit_source *asking; // during the step that starts a request; otherwise NULL
    uint64_t ticket;                   // of that request
    struct log_limit logins, refusals;
};

// Before and after the step of an EVENT_REQUEST.
void audit_step_begin(struct audit *audit, const struct audit_source *source,
                      const struct event *event);
void audit_step_end(struct audit *audit);

// The reply for a ticket. NULL: the client has gone, and the outcome is unknown.
void audit_reply(struct audit *audit, uint64_t ticket, const struct reply *reply);

// Logs the changes that still have no outcome.
void audit_done(struct audit *audit);

// A change that a front end carries out by itself. audit_change_end logs and frees it.
// A NULL result logs nothing.
struct audit_change *audit_change_new(const struct audit_source *source, struct slice action,
                                      struct slice bucket);
void audit_change_end(struct audit_change *change, const char *result);

// Rate-limited, each kind by itself.
void audit_denied(struct audit *audit, const struct audit_source *source, const char *why);
void audit_login_failed(struct audit *audit, const struct audit_source *source, const char *why);

// The same after the connection has closed: `who` is what audit_add_source appended before.
void audit_add_source(struct buffer *who, const struct audit_source *source);
void audit_login_failed_by(struct audit *audit, struct slice who, const char *why);

#endif
