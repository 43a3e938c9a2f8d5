// SPDX-License-Identifier: Apache-2.0
// The data of the lesson on key ranges: where the schemes of the placement study put words, and
// keys in time order, on four nodes with one replica.
#ifndef SIM_SCENARIO_EXPLORE_RANGES_H
#define SIM_SCENARIO_EXPLORE_RANGES_H

#include "base/buffer.h"

// Appends a JSON array of three scenes: the distinct words of the text, and the second and third of
// four hours of orders. Each scene is {keys, busy_from, schemes}. The keys are in order, and those
// from the index busy_from on get one request each. `schemes` has {owners, moved} by name: the node
// of each key, from 1, and the share of the keys that the last plan moved.
void ranges_lesson_write(struct slice text, struct buffer *out);

#endif
