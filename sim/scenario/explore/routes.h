// SPDX-License-Identifier: Apache-2.0
// The explorer's HTTP responses: GET for the files of site.h, and POST for its queries. No route
// reads from the disk.
#ifndef SIM_SCENARIO_EXPLORE_ROUTES_H
#define SIM_SCENARIO_EXPLORE_ROUTES_H

#include "node/http/http.h"

// Appends the whole response.
void routes_answer(const struct http_request *request, struct buffer *out);

// Appends a response with this status and one line of text.
void routes_refuse(int status, const char *why, struct buffer *out);

#endif
