// SPDX-License-Identifier: Apache-2.0
// The message of a failed operation. Each function replaces `operation->why`.
#ifndef CLIENT_LIB_WHY_H
#define CLIENT_LIB_WHY_H

#include "client/lib/machine/operation.h"

// The method and the key, for the caller to continue.
void why_begin(struct operation *operation);

// The node's own text, preceded by the method and key if the node left them out.
void why_said(struct operation *operation, struct slice text);

// Whether the node refused because its release lacks the method or an option; why_old says so.
bool operation_meets_old(const struct operation *operation, const struct reply *reply);
void why_old(struct operation *operation);

// The connection failed; the deadline passed.
void why_way_failed(struct operation *operation, const struct outcome *outcome);
void why_too_late(struct operation *operation);

// Appends the calls that enable TLS to a node's refusal.
void why_add_tls_advice(struct operation *operation);

#endif
