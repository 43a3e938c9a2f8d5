// SPDX-License-Identifier: Apache-2.0
// What the explorer's server answers. No route reads a file: the page and the lessons are compiled
// into the program.
//
//   GET  /, /NAME     the page and its parts
//   GET  /lessons     the lessons, as a JSON array of scenarios
//   POST /run         runs the scenario in the body, and returns its recording (scenario_record)
//   POST /placement   takes "nodes=10&shards=256&...", and returns `placement --format json`
#ifndef SIM_SCENARIO_EXPLORE_ROUTES_H
#define SIM_SCENARIO_EXPLORE_ROUTES_H

#include "node/http/http.h"

// Appends the whole response. It may redirect standard output and standard error, so call it in a
// process that exits afterwards.
void routes_answer(const struct http_request *request, struct buffer *out);

// Appends a response with this status and one line of text.
void routes_refuse(int status, const char *why, struct buffer *out);

#endif
