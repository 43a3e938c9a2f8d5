// SPDX-License-Identifier: Apache-2.0
// A diagnosis in words and as JSON, so that all tools describe a fault alike.
#ifndef NODE_REPORT_DIAGNOSIS_TEXT_H
#define NODE_REPORT_DIAGNOSIS_TEXT_H

#include "node/report/diagnosis.h"

enum { NAME_LIST_SHOWN = 5, NAME_LIST_NAME_MAX = 128, DIAGNOSIS_NOTES_MAX = 40 };

// "n1, n2, n3, n4, n5 and 12 more", but never "and 1 more". A zeroed list is empty and ready.
struct name_list {
    uint32_t count;
    size_t shown_size; // of the text before "and"
    char text[(NAME_LIST_SHOWN + 1) * (NAME_LIST_NAME_MAX + 2) + 32];
};

void name_list_add(struct name_list *list, const char *name);

// The texts live in the arena of the diagnosis.
struct diagnosis_text {
    const char *summary; // "partitioned: n1, n2 | n3, n4; n5 is down"; "": no fault
    const char *writes;  // "9 of 16 shards cannot take writes"; "": every quorum can take them
    struct diagnosis_note {
        const char *label; // "impact", "action" or "warning"
        const char *text;
    } notes[DIAGNOSIS_NOTES_MAX];
    uint32_t note_count;
    const char *slow; // ends the first line: "; warning: n3 is slow (disk)", or ""
};

struct diagnosis_text diagnosis_describe(const struct diagnosis *diagnosis);

// The warning about members that keep failing; NULL if there are none.
const char *diagnosis_flapping(const struct diagnosis *diagnosis);

// Names the members for which `selected` is true. A node's name stands for all its processes.
struct name_list diagnosis_names(const struct diagnosis *diagnosis, const bool *selected);

// Adds "diagnosis" to an open object. The manual page of quorate-members lists its fields.
void diagnosis_json(const struct diagnosis *diagnosis, struct buffer *out);

// The unfound writes of `diagnosis->lacks_most`, which must be set, and the two ways out.
const char *diagnosis_unfound(const struct diagnosis *diagnosis);
#define UNFOUND_ADVICE                                                                             \
    "start the removed member, which then hands over its writes; if its disk is gone, give them "  \
    "up by removing it a second time, with quorate cluster plan remove NAME --dead"

#endif
