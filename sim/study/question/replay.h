// SPDX-License-Identifier: Apache-2.0
// Replays the time windows of a trace. After each window, a scheme plans from that window's load,
// and the plan serves the next window. The moves take no time. A key is stored from its first
// request on, and "moved" is a share of the replicas of the stored keys.
#ifndef SIM_STUDY_QUESTION_REPLAY_H
#define SIM_STUDY_QUESTION_REPLAY_H

#include "sim/study/question/trial.h"

enum { REPLAY_HISTORY = 24 };

// Such a scheme starts with ranges that fit the keys of the first window.
bool replay_splits_ranges(const struct scheme_kind *kind);

// The same as trial_scheme, but it has learned from the trial's own load even on a window.
struct scheme *trial_scheme_informed(const struct trial *trial, uint64_t seed);

// The same as trial_scheme, and the share that its last plan moved. Each window is an experiment of
// its own, so at most REPLAY_HISTORY windows before it are replayed, which bounds the work.
struct scheme *replay_scheme(const struct trial *trial, uint64_t seed, double *out_moved);

// Replays all windows up to the trial's, and measures from the second on. All findings have the
// copies "all". Subject "load": "peak/average", the mean over the windows; "worst"; and
// "hindsight", the mean if each plan had served the window that it was made from. Subject "keys":
// "moved", the mean per window, and "peak/average" at the end. A single window is measured with
// hindsight, and has only the two "peak/average". "window-peak" and "window-moved" are curves of
// the measured windows, by their start in seconds.
void question_replay(const struct trial *trial, uint64_t seed, struct findings *out);

// The same, and two findings on the final placement, which need traces_order. "scan-nodes" is the
// mean number of first owners of trial->scan_keys consecutive keys. "join-moved" is the share that
// moves when a node joins.
void question_ranges(const struct trial *trial, uint64_t seed, struct findings *out);

#endif
