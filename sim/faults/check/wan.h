// SPDX-License-Identifier: Apache-2.0
// The phases and observers that a run with regions adds.
#ifndef SIM_FAULTS_CHECK_WAN_H
#define SIM_FAULTS_CHECK_WAN_H

#include "base/table.h"
#include "sim/faults/check/regions.h"

struct running;
struct asked;

enum wan_watch {
    WAN_UNWATCHED,
    WAN_HEALTHY, // each write must cross once for each region
    WAN_CUT      // no request may wait for another region
};

// A zeroed one is ready.
struct wan {
    struct layout_network network;
    enum wan_watch watch;
    bool is_formed;          // the regions have got their first replicas
    bool has_defaults;       // the default levels have been set
    bool has_last;           // the last region has replicas
    uint64_t epoch;          // of the last topology that was checked
    struct table crossed;    // by key, dot and region
    struct table background; // the reads for abandoned puts
};

void wan_done(struct wan *wan);

// Spreads the cluster that was founded at home over its regions, and sets its default levels.
// False is a finding.
bool wan_form(struct running *run);

// On a converged cluster: clients run with a healthy WAN, then with a cut one, which heals again.
void wan_phase(struct running *run);

// Observers: a node has adopted a topology; it sends a message; a write was acknowledged, and these
// nodes have it durably.
void wan_see_topology(struct running *run, const struct topology *topology);
void wan_see_message(struct running *run, uint32_t from, uint32_t to,
                     const struct message *message);
void wan_see_holders(struct running *run, const struct asked *asked, uint64_t holders);

#endif
