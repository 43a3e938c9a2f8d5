// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/checker/exemption.h"

#define KIND_DESIGN "design"
#define KIND_LEVEL  "level"
#define KIND_BUG    "bug"

const struct exemption_row exemption_rows[EXEMPTIONS] = {
#define X(id, name, kind, text) {name, KIND_##kind, text},
    EXEMPTION_MAP(X)
#undef X
};

uint64_t exemptions_named(struct slice name)
{
    uint64_t set = 0;

    for (int i = 0; i < EXEMPTIONS; i++) {
        if (slice_is(name, exemption_rows[i].name) || slice_is(name, exemption_rows[i].kind))
            set |= UINT64_C(1) << i;
    }
    return set;
}
