// SPDX-License-Identifier: Apache-2.0
// Options of the simulator whose values are words: readers for tables of rows (base/option.h). They
// read into a struct options, which may be the first field of another struct.
#ifndef SIM_STUDY_PLACEMENT_CHOICE_H
#define SIM_STUDY_PLACEMENT_CHOICE_H

#include "sim/study/placement/options.h"

option_reader choose_schemes;
option_reader choose_workloads;
option_reader choose_levels;  // "1,2,quorum", into a struct levels
option_reader choose_weights; // "1,1,2.5": relative weights of nodes
option_reader choose_bytes;   // "100" or "50-2000"
option_reader choose_events;
option_reader choose_legs; // "lnkd-ssd,lnkd-disk"; a DELAY without commas is that of all four legs
option_reader choose_leg;  // "W=exp:0.25", for all fits

// A question by its name, "all" for all of them. ERR_INVALID when there is none; `why` gets a
// sentence.
int choose_question(struct options *options, const char *word, struct buffer *why);

// When all options have been read: the delays of legs, sites and pairs, which belong together.
// ERR_INVALID when they do not; `why` gets a sentence.
int choose_finish(struct options *options, struct buffer *why);

#endif
