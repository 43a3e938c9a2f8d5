// SPDX-License-Identifier: Apache-2.0
// The file: prose lines (#), and blocks of some command lines, "----" and what they give, ended by
// a blank line. The outputs that stand in the file are skipped, the present ones written in their
// place.
#include "sim/scenario/story/scenario.h"

#include "base/check.h"
#include "node/http/http.h"
#include "sim/scenario/story/stage.h"

#include <stdio.h>

static const struct {
    const char *name;
    command *run;
} commands[] = {
    {"cluster", scene_cluster}, {"run", scene_run},         {"pass", scene_pass},
    {"until", scene_until},     {"put", scene_put},         {"get", scene_get},
    {"del", scene_del},         {"expire", scene_expire},   {"wait", scene_wait},
    {"bucket", scene_bucket},   {"load", scene_load},       {"forge", scene_forge},
    {"show", scene_show},       {"status", scene_status},   {"full", scene_full},
    {"room", scene_room},       {"slander", scene_slander}, {"rot", scene_rot},
    {"cut", scene_cut},         {"mend", scene_mend},       {"isolate", scene_isolate},
    {"oneway", scene_oneway},   {"heal", scene_heal},       {"slow", scene_slow},
    {"stop", scene_stop},       {"start", scene_start},     {"power", scene_power},
    {"empty", scene_empty},     {"save", scene_save},       {"restore", scene_restore},
    {"pause", scene_pause},     {"resume", scene_resume},   {"damage", scene_damage},
    {"wall", scene_wall},       {"stall", scene_stall},     {"catch", scene_catch},
    {"lose", scene_lose},       {"deliver", scene_deliver}, {"hide", scene_hide},
    {"unhide", scene_unhide},   {"plan", scene_plan},       {"add", scene_add},
    {"group", scene_group},     {"reset", scene_reset},     {"gossip", scene_gossip},
    {"hang", scene_hang},       {"redis", scene_redis},     {"readmit", scene_readmit},
};

static bool line_take(struct slice *text, struct slice *out)
{
    const uint8_t *end;

    if (text->size == 0)
        return false;
    end = memchr(text->data, '\n', text->size);
    *out = slice_of(text->data, end ? (size_t)(end - text->data) : text->size);
    text->data += out->size + (end != NULL);
    text->size -= out->size + (end != NULL);
    return true;
}

static command *command_find(const char *name)
{
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        if (strcmp(commands[i].name, name) == 0)
            return commands[i].run;
    }
    return NULL;
}

// Decodes in place. False if the word is malformed or has a zero byte.
static bool word_decode(char *word)
{
    struct buffer plain = {0};
    bool is_valid =
        http_decode(slice_of_text(word), false, &plain) == 0 && !memchr(plain.data, 0, plain.size);

    buffer_add_u8(&plain, 0);
    if (is_valid)
        memcpy(word, plain.data, plain.size);
    buffer_done(&plain);
    return is_valid;
}

// With the word "encoded", the values of a command's options are percent-encoded, so that they can
// contain blanks.
static bool words_decode(struct phrase *words)
{
    for (uint32_t i = 1; i < words->count; i++) {
        if (strchr(words->items[i], '=') && phrase_flag(words, "encoded") &&
            !word_decode(words->items[i]))
            return false;
    }
    return true;
}

// For the recording. command_do reports what is wrong with the line.
static struct phrase *words_of(struct slice line, struct phrase *out)
{
    (void)phrase_split(out, line);
    (void)words_decode(out);
    return out;
}

static void command_do(struct stage *stage, struct slice line, struct buffer *out)
{
    struct phrase words;
    command *run;

    if (!phrase_split(&words, line))
        stage_wrong(stage, "a command has at most %d letters and %d words", PHRASE_SIZE_MAX - 1,
                    PHRASE_WORDS_MAX);
    if (!words_decode(&words))
        stage_wrong(stage, "in an encoded command, each %% begins a byte from %%01 to %%FF");
    if (words.count == 0)
        return;
    stage->tell_items = phrase_flag(&words, "items");
    run = stage->pool ? gossip_command(words.items[0]) : command_find(words.items[0]);
    stage->out = out;
    stage->event_count = 0;
    stage->began_us = stage->sim ? sim_now_us(stage->sim) : 0;
    arena_reset(&stage->arena);
    stage_follow(stage);
    if (!run)
        stage_wrong(stage, "no such command%s: %s", stage->pool ? " for a gossip pool" : "",
                    words.items[0]);
    else if (!stage->sim && !stage->pool && run != scene_cluster && run != scene_gossip)
        stage_wrong(stage, "the first command makes the cluster");
    else
        run(stage, &words);
    if (phrase_unused(&words))
        stage_wrong(stage, "%s does not know what to do with %s", words.items[0],
                    phrase_unused(&words));
}

static bool is_rule(struct slice line)
{
    return slice_is(line, "----");
}

static bool is_prose(struct slice line)
{
    return line.size == 0 || line.data[0] == '#';
}

static void output_skip(struct slice *text, uint32_t *number)
{
    struct slice line;
    struct slice at = *text;

    while (line_take(&at, &line) && line.size) {
        *text = at;
        *number += 1;
    }
}

// Whether a line of ---- ends the block of commands that `text` continues.
static bool has_rule(struct slice text)
{
    struct slice line;

    while (line_take(&text, &line) && !is_prose(line)) {
        if (is_rule(line))
            return true;
    }
    return false;
}

static void line_run(struct stage *stage, struct slice line, struct buffer *output)
{
    size_t before = output->size;
    struct phrase words;
    const char *refusal =
        stage->recording ? recording_command(stage->recording, line, words_of(line, &words)) : NULL;

    if (refusal)
        stage_wrong(stage, "%s", refusal);
    else
        command_do(stage, line, output);
    if (output->size == before)
        buffer_add_format(output, "ok\n");
    if (!stage->trace)
        say_calmly(output, before);
    if (!stage->recording)
        return;
    recording_text(stage->recording, "result",
                   slice_of(output->data + before, output->size - before));
    capture_flush(stage);
    if (recording_excess(stage->recording))
        stage_wrong(stage, "%s", recording_excess(stage->recording));
}

static void scenario_lines(struct stage *stage, struct slice text, struct buffer *out,
                           uint32_t *number)
{
    struct buffer output = {0};
    struct slice line;
    bool is_plain = false; // the current block has no line of ----

    while (!stage->wrong[0] && line_take(&text, &line)) {
        *number += 1;
        buffer_add_slice(out, line);
        buffer_add_u8(out, '\n');
        if (is_rule(line)) {
            buffer_add_slice(out, buffer_slice(&output));
            output.size = 0;
            output_skip(&text, number);
        } else if (is_prose(line)) {
            is_plain = false;
            if (stage->recording)
                recording_text(stage->recording, "prose", line);
        } else {
            is_plain = is_plain || (!output.size && !has_rule(text));
            line_run(stage, line, &output);
        }
        if (is_plain) {
            buffer_add_format(out, "----\n%.*s%s", (int)output.size, (const char *)output.data,
                              text.size && text.data[0] != '\n' ? "\n" : "");
            output.size = 0;
        }
    }
    buffer_done(&output);
}

bool stage_run(struct stage *stage, struct slice text, struct buffer *out)
{
    uint32_t number = 0;

    scenario_lines(stage, text, out, &number);
    if (!stage->wrong[0])
        return true;
    out->size = 0;
    buffer_add_format(out, "line %u: %s", number, stage->wrong);
    return false;
}

static bool run_text(struct slice text, bool trace, struct recording *recording, struct buffer *out)
{
    struct stage *stage = memory_new(sizeof *stage);
    bool right;

    stage->trace = trace;
    stage->recording = recording;
    right = stage_run(stage, text, out);
    stage_done(stage);
    return right;
}

bool scenario_run(struct slice text, struct buffer *out)
{
    return run_text(text, false, NULL, out);
}

bool scenario_trace(struct slice text, struct buffer *out)
{
    return run_text(text, true, NULL, out);
}

bool scenario_record(struct slice text, struct buffer *out)
{
    struct recording recording = {0};
    struct buffer scenario = {0};
    struct phrase words;
    struct slice line;
    bool right;

    for (struct slice rest = text; line_take(&rest, &line);)
        recording_add_key(&recording, words_of(line, &words));
    right = run_text(text, false, &recording, &scenario);
    if (right)
        recording_finish(&recording, buffer_slice(&scenario), out);
    else
        buffer_add_slice(out, buffer_slice(&scenario));
    recording_done(&recording);
    buffer_done(&scenario);
    return right;
}
