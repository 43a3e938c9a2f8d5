// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/story/recording.h"

#include "base/check.h"
#include "base/json.h"
#include "base/text.h"

#include <inttypes.h>

#define TIME_MAX_US (RECORDING_MINUTES_MAX * UINT64_C(60000000))

static const char too_long[] = "the explorer shows at most 10 minutes of simulated time";

void recording_done(struct recording *recording)
{
    buffer_done(&recording->frames);
    buffer_done(&recording->events);
    buffer_done(&recording->node);
    for (uint32_t i = 0; i < RECORDING_NODES_MAX; i++)
        buffer_done(&recording->nodes[i]);
    for (uint32_t i = 0; i < recording->key_count; i++)
        buffer_done(&recording->keys[i]);
    buffer_done(&recording->history.writes);
    arena_done(&recording->arena);
}

void recording_string(struct buffer *out, const char *name, struct slice text)
{
    struct buffer escaped = {0};

    if (!text_is_utf8(text)) {
        text_add_shown(&escaped, text);
        text = buffer_slice(&escaped);
    }
    json_string(out, name, text);
    buffer_done(&escaped);
}

// ---- the lines of the scenario

static bool is_one_of(const struct phrase *words, const char *const *names)
{
    while (words->count && *names && strcmp(words->items[0], *names) != 0)
        names++;
    return words->count && *names;
}

// Empty unless the command is a request for a key of the default bucket.
static struct slice key_of(struct phrase *words)
{
    static const char *const requests[] = {"put", "get", "del", NULL};

    if (!is_one_of(words, requests) || phrase_flag(words, "typed") ||
        strcmp(phrase_value(words, "bucket", "b"), "b") != 0)
        return (struct slice){0};
    return slice_of_text(phrase_value(words, "key", "k"));
}

int recording_key(const struct recording *recording, struct phrase *words)
{
    for (uint32_t i = 0; i < recording->key_count; i++) {
        if (slice_equal(key_of(words), buffer_slice(&recording->keys[i])))
            return (int)i;
    }
    return -1;
}

static bool has_new_key(const struct recording *recording, struct phrase *words)
{
    return key_of(words).size && recording_key(recording, words) < 0;
}

void recording_add_key(struct recording *recording, struct phrase *words)
{
    if (has_new_key(recording, words) && recording->key_count < RECORDING_KEYS_MAX)
        buffer_add_slice(&recording->keys[recording->key_count++], key_of(words));
}

// Refuses a long wait before it is simulated.
static bool waits_too_long(struct phrase *words)
{
    static const char *const waits[] = {"run", "pass", "until", NULL};
    const char *time = phrase_value(words, "within", phrase_next(words));
    uint64_t ms;

    return is_one_of(words, waits) && time && text_read_ms(time, &ms) == 0 &&
           ms > TIME_MAX_US / 1000;
}

const char *recording_command(struct recording *recording, struct slice line, struct phrase *words)
{
    // Recording reads the stores, and would find the damage before the nodes do.
    static const char *const corrupting[] = {"damage", "hide", NULL};
    struct buffer *event;

    (void)phrase_flag(words, "items");
    if (is_one_of(words, corrupting))
        return "the explorer cannot show corrupt records; run this scenario with quorate-sim story";
    if (waits_too_long(words))
        return too_long;
    if (has_new_key(recording, words))
        return "the explorer shows at most 8 keys; use one of them, or start a new run";
    event = recording_event(recording, "command");
    recording_string(event, "text", line);
    json_open(event, "words", '[');
    for (uint32_t i = 0; i < words->count; i++)
        recording_string(event, NULL, slice_of_text(words->items[i]));
    json_close(event, ']');
    json_number(event, "us", recording->now_us);
    json_close(event, '}');
    return recording->excess;
}

// ---- events

const char *recording_excess(const struct recording *recording)
{
    return recording->excess;
}

struct buffer *recording_event(struct recording *recording, const char *type)
{
    json_open(&recording->events, NULL, '{');
    json_text(&recording->events, "event", type);
    return &recording->events;
}

void recording_text(struct recording *recording, const char *type, struct slice text)
{
    struct buffer *event = recording_event(recording, type);

    recording_string(event, "text", text);
    json_close(event, '}');
}

void recording_message(struct recording *recording, const struct recorded_message *message)
{
    struct buffer *event = recording_event(recording, message->has_arrived ? "arrived" : "sent");

    json_number(event, "from", message->from);
    json_number(event, "to", message->to);
    json_number(event, "id", message->id & UINT32_MAX);
    json_text(event, "kind", message->kind);
    if (message->is_blocked)
        json_bool(event, "blocked", true);
    if (message->detail.size)
        recording_string(event, "detail", message->detail);
    if (message->fields.size) {
        json_comma(event);
        buffer_add_slice(event, message->fields);
    }
    json_close(event, '}');
}

struct buffer *recording_node_begin(struct recording *recording, uint32_t index)
{
    check(index < RECORDING_NODES_MAX);
    recording->node.size = 0;
    json_number(&recording->node, "node", index + 1);
    return &recording->node;
}

void recording_node_end(struct recording *recording, uint32_t index)
{
    struct buffer *last = &recording->nodes[index], *event;

    if (slice_equal(buffer_slice(&recording->node), buffer_slice(last)))
        return;
    last->size = 0;
    buffer_add_slice(last, buffer_slice(&recording->node));
    event = recording_event(recording, "node");
    json_comma(event);
    buffer_add_slice(event, buffer_slice(last));
    json_close(event, '}');
}

static void frame_add(struct recording *recording)
{
    struct buffer *out = &recording->frames;

    if (recording->events.size && !recording->excess) {
        json_open_line(out);
        json_number(out, "us", recording->now_us);
        json_open(out, "events", '[');
        buffer_add_slice(out, buffer_slice(&recording->events));
        buffer_add_format(out, "]}");
    }
    recording->events.size = 0;
}

void recording_frame(struct recording *recording, uint64_t now_us)
{
    check(now_us >= recording->start_us + recording->now_us);
    recording->now_us = now_us - recording->start_us;
    frame_add(recording);
    arena_reset(&recording->arena);
    if (recording->now_us > TIME_MAX_US)
        recording->excess = too_long;
    if (recording->frames.size > RECORDING_MIB_MAX << 20)
        recording->excess = "the run has too many messages: the explorer records at most 8 MiB";
}

void recording_finish(struct recording *recording, struct slice scenario, struct buffer *out)
{
    frame_add(recording); // the prose after the last command
    buffer_add_u8(out, '{');
    json_open(out, "keys", '[');
    for (uint32_t i = 0; i < recording->key_count; i++)
        recording_string(out, NULL, buffer_slice(&recording->keys[i]));
    json_close(out, ']');
    json_open(out, "frames", '[');
    buffer_add_slice(out, buffer_slice(&recording->frames));
    json_close(out, ']');
    recording_string(out, "scenario", scenario);
    json_close(out, '}');
}
