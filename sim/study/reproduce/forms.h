// SPDX-License-Identifier: Apache-2.0
// Comparisons as text, CSV, JSON and as a page. Pure: the same bytes for the same numbers.
#ifndef SIM_STUDY_REPRODUCE_FORMS_H
#define SIM_STUDY_REPRODUCE_FORMS_H

#include "base/buffer.h"
#include "sim/study/reproduce/compare.h"

// All of a run, those of one table behind one another.
struct comparisons {
    const char *command; // as it can be typed again
    uint64_t seed;
    struct comparison *list;
    size_t count;
};

size_t comparisons_count(const struct comparisons *comparisons, enum verdict verdict);

void forms_text(const struct comparisons *comparisons, unsigned columns, struct buffer *out);

// Columns are only ever added, at the end.
void forms_csv(const struct comparisons *comparisons, struct buffer *out);
void forms_json(const struct comparisons *comparisons, struct buffer *out);
void forms_page(const struct comparisons *comparisons, struct buffer *out);

#endif
