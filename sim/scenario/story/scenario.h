// SPDX-License-Identifier: Apache-2.0
// Scenario files: a script with the output that it must give, readable as a story.
// docs/internals/scenarios.md says what may stand in one.
//
// A file is run from top to bottom over one world of real nodes in virtual time; what comes out is
// the same file with the outputs as they are now. Equal bytes: the story is still true.
#ifndef SIM_SCENARIO_STORY_SCENARIO_H
#define SIM_SCENARIO_STORY_SCENARIO_H

#include "base/buffer.h"

// Runs the script in `text` and appends it to `out` with its outputs renewed. A command without a
// line of ---- below it gets one, with its output. False: the script
// itself is wrong (an unknown command, a node that does not exist): then `out` gets a sentence with
// the line's number instead.
bool scenario_run(struct slice text, struct buffer *out);

// The same; above what a command gives stands a line for each message and each thing that a node
// says, in ms since the command began.
bool scenario_trace(struct slice text, struct buffer *out);

// Runs the script as scenario_run does, and appends JSON for `quorate-sim explore` instead:
// {"keys": [...], "frames": [...], "scenario": the output of scenario_run}. recording.h describes
// the frames and their limits. Recording does not change what happens.
bool scenario_record(struct slice text, struct buffer *out);

#endif
