// SPDX-License-Identifier: Apache-2.0
#include "client/demo/names.h"

#include "base/err.h"

int words_read_node(const char *text, uint32_t count, uint32_t *out, struct buffer *why)
{
    if (text[0] == 'n' && text[1] >= '1' && text[1] < '1' + (int)count && !text[2]) {
        *out = (uint32_t)(text[1] - '1');
        return 0;
    }
    buffer_add_format(why, "there is no node %s: name one of n1 to n%u", text, count);
    return ERR_INVALID;
}

// The names between two bars.
static int side_read(char *names, uint32_t count, uint32_t side, uint32_t *sides,
                     struct buffer *why)
{
    char *name;
    uint32_t node;

    while ((name = strsep(&names, ", "))) {
        if (!*name)
            continue;
        if (words_read_node(name, count, &node, why))
            return ERR_INVALID;
        if (sides[node])
            return buffer_add_format(why, "%s is named twice", name), ERR_INVALID;
        sides[node] = side;
    }
    return 0;
}

int words_read_sides(const struct words *words, uint32_t count, uint32_t out[NODES_MAX],
                     struct buffer *why)
{
    uint32_t sides[NODES_MAX] = {0}, side = 0, together = 0;
    struct buffer text = {0};
    char *rest, *names;
    int err = 0;

    for (int i = 1; i < words->count; i++)
        buffer_add_format(&text, "%s ", words->items[i]);
    buffer_add_u8(&text, 0);
    rest = (char *)text.data;
    while (!err && (names = strsep(&rest, "|")))
        err = side_read(names, count, ++side, sides, why);
    buffer_done(&text);
    if (err)
        return err;
    for (uint32_t i = 1; i < count; i++)
        together += sides[i] == sides[0];
    if (together + 1 == count)
        return buffer_add_format(why, "name the sides of the partition, as in \\cut n1,n2 | n3"),
               ERR_INVALID;
    memcpy(out, sides, sizeof sides);
    return 0;
}
