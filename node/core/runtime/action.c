// SPDX-License-Identifier: Apache-2.0
// What the node wants done: actions, in the order in which they were decided.
#include "node/core/runtime/action.h"

#include "base/array.h"
#include "base/text.h"

#include <stdarg.h>
#include <stdio.h>

enum { STAMP_ALARM_US = 60000000 };

struct action *node_act(struct node *node, enum action_kind kind)
{
    struct actions *actions = &node->actions;
    struct action *action;

    array_reserve(actions->items, actions->count, actions->capacity, 16);
    action = &actions->items[actions->count++];
    memset(action, 0, offsetof(struct action, message));
    action->kind = kind;
    return action;
}

void node_log(struct node *node, enum log_level level, const char *format, ...)
{
    char line[1280];
    va_list args;
    struct action *action;
    int size;

    va_start(args, format);
    size = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    check(size >= 0);
    action = node_act(node, ACTION_LOG);
    action->level = level;
    action->text = arena_text(&node->arena, "%s", line);
}

void key_add_shown(struct buffer *out, const struct key *key)
{
    struct slice group = key->key, rest = {0};

    if (bucket_is_typed(key->bucket))
        (void)group_decode(key->key, &group, &rest);
    text_add_shown(out, group);
    if (!rest.size)
        return;
    buffer_add_u8(out, ' ');
    text_add_shown(out, bucket_class_of(key->bucket)->has_kinds
                            ? slice_of(rest.data + 1, rest.size - 1)
                            : rest);
}

const char *key_title(struct node *node, const struct key *key)
{
    struct buffer text = {0};
    const char *title;

    buffer_add_format(&text, "key \"");
    key_add_shown(&text, key);
    buffer_add_format(&text, "\" in bucket \"");
    text_add_shown(&text, key->bucket);
    title = arena_text(&node->arena, "%.*s\"", (int)text.size, (const char *)text.data);
    buffer_done(&text);
    return title;
}

bool node_once_in(struct node *node, uint64_t *last_us, uint64_t every_us)
{
    if (*last_us && node->now_us < *last_us + every_us)
        return false;
    *last_us = node->now_us;
    return true;
}

// The data is taken whatever its stamp; only our own clock does not follow it too far.
void node_see_stamp(struct node *node, uint64_t stamp)
{
    if (stamp_see(&node->stamp, node->wall_ms, stamp))
        return;
    if (node_once_in(node, &node->stamp_alarm_us, STAMP_ALARM_US))
        node_log(node, LOG_ALARM,
                 "a version has a timestamp more than %d s in the future, so some node's wall "
                 "clock is wrong; the version is kept and wins under last-write-wins",
                 STAMP_AHEAD_MS_MAX / 1000);
}
