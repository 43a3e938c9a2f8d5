// SPDX-License-Identifier: Apache-2.0
// The recent failures of one peer link, for the diagnosis. A zeroed history is empty and ready.
#ifndef NODE_IO_PEER_HISTORY_H
#define NODE_IO_PEER_HISTORY_H

#include "gossip/loss.h"

enum link_break { BREAK_RESET, BREAK_TIMEOUT, BREAK_KINDS };

struct link_history {
    bool is_up;
    bool is_outdated; // the last handshake found a release that is too old
    enum link_break last_break;
    uint64_t down_ms; // when that happened
    struct {
        uint32_t count;
        uint64_t last_ms;
    } breaks[BREAK_KINDS];
};

// A link that was up has closed.
void link_history_down(struct link_history *history, enum link_break kind, uint64_t now_ms);

// The link is up. `has_restarted`: a new process has answered.
void link_history_up(struct link_history *history, bool has_restarted, uint64_t now_ms);

// Returns a set of enum symptom. `timeout_ms` is the setting link-timeout.
unsigned link_history_symptoms(const struct link_history *history, struct swim_path path,
                               uint64_t timeout_ms, uint64_t now_ms);

#endif
