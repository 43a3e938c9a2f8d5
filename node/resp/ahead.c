// SPDX-License-Identifier: Apache-2.0
// Most commands are about the text that their first argument names. To fetch one in vain does no
// harm, so no command is looked up.
#include "node/resp/ahead.h"

#include "node/resp/task.h"

enum { BYTES_MAX = 8 << 10, SHORT_MAX = 127 }; // the size of a longer name takes two bytes

bool ahead_is_get(struct slice bytes)
{
    static const char upper[] = "*2\r\n$3\r\nGET\r", lower[] = "*2\r\n$3\r\nget\r";

    return bytes.size >= sizeof upper && (memcmp(bytes.data, upper, sizeof upper - 1) == 0 ||
                                          memcmp(bytes.data, lower, sizeof lower - 1) == 0);
}

uint32_t ahead_look(const struct session *session, struct slice bytes)
{
    uint8_t names[AHEAD_KEYS_MAX][1 + SHORT_MAX];
    struct key keys[AHEAD_KEYS_MAX];
    struct resp_scan scan = {.bulk_max = BYTES_MAX, .size_max = BYTES_MAX};
    struct resp_args *args = &session->all->args;
    struct slice bucket = database_bucket(session->scope.database);
    uint32_t looked = 0, count = 0;
    size_t at = 0, size;

    if (session->all->calls->get && ahead_is_get(bytes))
        return 0;
    bytes.size = bytes.size < BYTES_MAX ? bytes.size : BYTES_MAX;
    for (; looked < AHEAD_KEYS_MAX && at < bytes.size; looked++, at += size) {
        if (resp_command_read(&scan, slice_of(bytes.data + at, bytes.size - at), args, &size))
            break;
        if (args->count < 2 || args->items[1].size == 0 || args->items[1].size > SHORT_MAX)
            continue;
        names[count][0] = (uint8_t)args->items[1].size;
        memcpy(names[count] + 1, args->items[1].data, args->items[1].size);
        keys[count].bucket = bucket;
        keys[count].key = slice_of(names[count], 1 + args->items[1].size);
        count += 1;
    }
    session->all->calls->expect(session->client, keys, count);
    return looked;
}
