// SPDX-License-Identifier: Apache-2.0
#include "node/data/planner/labels.h"

#include "base/text.h"

#include <stdio.h>

enum { WEIGHT_DEFAULT = 100 };

struct labels labels_of(const struct member *member)
{
    return (struct labels){member->id,   member->name,   member->zone,
                           member->host, member->weight, member->region};
}

// The two halves of the sentence.
struct explanation {
    const char *name;
    struct buffer values;
    struct buffer steps;
};

static void difference_add(struct explanation *text, const char *setting, const char *configured,
                           const char *recorded)
{
    bool is_weight = strcmp(setting, "weight") == 0;

    if (strcmp(configured, recorded) == 0)
        return;
    buffer_add_format(&text->values, "%s %s is configured, but %s is in effect; ", setting,
                      configured, *recorded ? recorded : "none");
    buffer_add_format(&text->steps, "%s%s ", text->steps.size ? ", then: " : "",
                      is_weight ? "weight" : "label");
    if (!is_weight) {
        buffer_add_format(&text->steps, "--%s ", setting);
        text_add_quoted(&text->steps, configured);
        buffer_add_u8(&text->steps, ' ');
    }
    buffer_add_format(&text->steps, "%s", *text->name == '-' ? "-- " : "");
    text_add_quoted(&text->steps, text->name);
    if (is_weight)
        buffer_add_format(&text->steps, " %s", configured);
}

bool labels_explain(const struct labels *configured, const struct labels *recorded,
                    struct buffer *out)
{
    struct explanation text = {.name = recorded->name};
    char weights[2][16];
    uint64_t id = 0;
    bool differs;

    (void)snprintf(weights[0], sizeof weights[0], "%u", configured->weight);
    (void)snprintf(weights[1], sizeof weights[1], "%u", recorded->weight);
    (void)text_read_id(slice_of_text(configured->host), &id); // the default host is the node's id
    if (configured->region && *configured->region)
        difference_add(&text, "region", configured->region, recorded->region);
    if (*configured->zone)
        difference_add(&text, "zone", configured->zone, recorded->zone);
    if (*configured->host && id != configured->id)
        difference_add(&text, "host", configured->host, recorded->host);
    if (configured->weight != WEIGHT_DEFAULT)
        difference_add(&text, "weight", weights[0], weights[1]);
    differs = text.values.size > 0;
    if (differs)
        buffer_add_format(out, "%.*sto apply the configuration, stage the plan step: %.*s",
                          (int)text.values.size, (const char *)text.values.data,
                          (int)text.steps.size, (const char *)text.steps.data);
    buffer_done(&text.values);
    buffer_done(&text.steps);
    return differs;
}

uint64_t labels_namesake(const struct topology *topology, uint64_t id, const char *name)
{
    uint64_t found = 0;

    for (uint32_t i = 0; i < topology->member_count; i++) {
        const struct member *member = &topology->members[i];

        if (member->id == id)
            return 0;
        if (member->role != ROLE_DEAD && strcmp(member->name, name) == 0)
            found = found ? UINT64_MAX : member->id;
    }
    return found == UINT64_MAX ? 0 : found;
}
