// SPDX-License-Identifier: Apache-2.0
// The violations that the checkers tolerate. A checker first finds a violation, then looks for a
// recorded event on that key or shard that explains it, and only then calls verdict_exempts. A knob
// alone is never a reason.
#ifndef SIM_CHECKER_EXEMPTION_H
#define SIM_CHECKER_EXEMPTION_H

#include "base/slice.h"

// X(NAME, name on the command line, kind, what is tolerated and after which event)
//
//   DESIGN  follows from the design, or from a fault that the guarantees exclude
//   LEVEL   follows from a consistency level that the client chose
//   BUG     hides an open bug, which a line in tests/seeds_open.txt reproduces
#define EXEMPTION_MAP(X)                                                                           \
    X(REVIVED_RECORD, "revived-record", DESIGN,                                                    \
      "a replaced value is seen after a corrupt data file has exposed deleted records")            \
    X(DIGEST_ALARM, "digest-alarm", DESIGN,                                                        \
      "replicas with equal clocks differ after a data file has hidden records of the shard")

enum exemption {
#define X(name, ...) EXEMPT_##name,
    EXEMPTION_MAP(X)
#undef X
        EXEMPTIONS
};

_Static_assert(EXEMPTIONS < 64, "a set of exemptions is a 64-bit mask");

struct exemption_row {
    const char *name;
    const char *kind; // "design", "level" or "bug"
    const char *text;
};

extern const struct exemption_row exemption_rows[EXEMPTIONS];

// The set of the exemptions that have this name or kind; 0 if there are none.
uint64_t exemptions_named(struct slice name);

#endif
