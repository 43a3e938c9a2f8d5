// SPDX-License-Identifier: Apache-2.0
#include "node/data/process.h"

#include "base/text.h"

#include <inttypes.h>
#include <stdio.h>

bool process_name_make(const char *node, uint32_t number, char out[NAME_SIZE_MAX + 1])
{
    int size = number == 1 ? snprintf(out, NAME_SIZE_MAX + 1, "%s", node)
                           : snprintf(out, NAME_SIZE_MAX + 1, "%s.%" PRIu32, node, number);

    return size <= NAME_SIZE_MAX;
}

uint32_t process_number(const char *node, const char *name)
{
    size_t size = strlen(node);
    uint64_t number;

    if (strncmp(node, name, size) != 0)
        return 0;
    if (!name[size])
        return 1;
    if (name[size] != '.' || name[size + 1] < '1' || name[size + 1] > '9' ||
        text_read_u64(name + size + 1, 2, PROCESSES_MAX, &number))
        return 0;
    return (uint32_t)number;
}

uint32_t process_number_of(const struct member *first, const struct member *member)
{
    uint32_t number = process_number(first->name, member->name);

    if (number == 1)
        return first->id == member->id;
    return number && first->host[0] && strcmp(first->host, member->host) == 0 ? number : 0;
}

uint32_t process_first(const struct member *members, uint32_t count, uint32_t index)
{
    if (!strchr(members[index].name, '.'))
        return index;
    for (uint32_t i = 0; i < count; i++) {
        if (process_number_of(&members[i], &members[index]) > 1)
            return i;
    }
    return index;
}

uint32_t process_count_others(const struct topology *topology, uint32_t first, uint32_t role)
{
    const struct member *members = topology->members;
    uint32_t count = 0;

    for (uint32_t i = 0; i < topology->member_count; i++)
        count += members[i].role == role && process_number_of(&members[first], &members[i]) > 1;
    return count;
}
