// SPDX-License-Identifier: Apache-2.0
// S23: a removal erases no acknowledged write. A minority of a cluster is cut off, keeps writing,
// and is removed while another replica may be catching up from it. It then returns, or is removed
// a second time. No disk is lost.
//
//   kept        An acknowledged write survives, unless only members that never return had it.
//   copied      So does a write that a survivor has copied. It reaches all owners in time.
//   replaced    No value survives beside the write that replaced it, and no key just disappears.
//   counted     No increment counts twice, and a delete removes the total that it has seen.
//   blocks      No block reads a value that an earlier block has deleted.
//   reported    A replica that is ahead by writes of a removed member says so in its status.
//   followed    The mirror of a feed consumer ends with the cluster's values.
#ifndef SIM_FAULTS_CHECK_REMOVAL_H
#define SIM_FAULTS_CHECK_REMOVAL_H

#include "sim/faults/check/trial.h"

// Adds its findings to `verdict`, and its probes to those of `parent`.
void removal_check(const struct trial *trial, struct sim *parent, struct verdict *verdict);

#endif
