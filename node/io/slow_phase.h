// SPDX-License-Identifier: Apache-2.0
// Reports a long start or stop to the log and to the service manager.
#ifndef NODE_IO_SLOW_PHASE_H
#define NODE_IO_SLOW_PHASE_H

struct slow_phase;

// Reports from another thread, so the caller must not log until slow_phase_end. `what` is a text
// such as "opening the store", and must stay valid.
struct slow_phase *slow_phase_begin(const char *what);
void slow_phase_end(struct slow_phase *phase);

#endif
