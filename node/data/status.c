// SPDX-License-Identifier: Apache-2.0
#include "node/data/status.h"

const struct status_row status_rows[STATUS_ROWS] = {
#define X(name, type, unit, json, text)                                                            \
    {#name, STATUS_##type, unit, text, offsetof(struct status, name)},
    STATUS_MAP(X)
#undef X
};

const char *const slow_reason_words[SLOW_REASONS] = {"none", "cpu", "disk", "network"};
