// SPDX-License-Identifier: Apache-2.0
#include "client/shell/settings.h"

#include "base/text.h"
#include "client/cli/cli_rules.h"
#include "client/shell/lookup.h"

#include <stdio.h>

enum setting { SET_R, SET_W, SET_PR, SET_PW, SET_STRICT, SET_BUCKET, SET_NODE, SETTINGS };

const char *const setting_names[] = {"r", "w", "pr", "pw", "strict", "bucket", "node", NULL};

struct change {
    struct shell *shell;
    struct session_settings next;
    struct buffer *why;
    int err;
};

static int *level_at(struct session_settings *settings, enum setting setting)
{
    return (int *[]){&settings->r, &settings->w, &settings->pr, &settings->pw}[setting];
}

// Returns "" for the default.
static const char *value_of(struct session_settings *settings, enum setting setting, char level[16])
{
    if (setting < SET_STRICT)
        return rules_level(level, *level_at(settings, setting), "");
    if (setting == SET_STRICT)
        return settings->strict ? "yes" : "";
    return setting == SET_BUCKET ? settings->bucket : settings->node;
}

void settings_describe(struct session_settings *settings, struct buffer *out)
{
    for (enum setting i = 0; i < SETTINGS; i++) {
        char level[16];
        const char *value = value_of(settings, i, level);

        if (*value)
            buffer_add_format(out, i == SET_STRICT ? " %s" : " %s=", setting_names[i]);
        if (*value && i != SET_STRICT)
            text_add_shown(out, slice_of_text(value));
    }
    if (settings->traces)
        buffer_add_format(out, " trace");
}

static int switch_read(const char *text, bool *out, struct buffer *why)
{
    bool is_on = !strcmp(text, "yes") || !strcmp(text, "on");

    if (!is_on && strcmp(text, "no") != 0 && strcmp(text, "off") != 0)
        return option_refuse(why, "give on or off, or yes or no");
    *out = is_on;
    return 0;
}

static int level_change(struct change *change, enum setting setting, const char *text)
{
    bool is_read = setting == SET_R || setting == SET_PR;
    int level, least = setting < SET_PR;

    if (level_read(slice_of_text(text), &level) || (least && !level) ||
        (is_read && level == QUORATE_LEVEL_EACH))
        return option_refuse(change->why, "%s: give %d to %d, one, quorum, all, local%s or default",
                             setting_names[setting], least, REPLICAS_MAX, is_read ? "" : ", each");
    *level_at(&change->next, setting) = level ? level : QUORATE_LEVEL_NONE;
    return 0;
}

static void node_find(void *data, const struct quorate_result *result)
{
    struct change *change = data;

    for (size_t i = 0; !result->err && i < result->topology->member_count; i++) {
        const struct quorate_member *member = &result->topology->members[i];

        if (strcmp(member->name, change->next.node) == 0) {
            (void)snprintf(change->next.node_address, SESSION_TEXT, "%s", member->client_address);
            return;
        }
    }
    change->err = result->err ? result->err : ERR_INVALID;
    complain_as("node", false, "");
    buffer_add_format(change->why, "%s",
                      result->err ? failure_text(result)
                                  : "node: give a name from cluster status, HOST:PORT or any");
}

static int node_change(struct change *change, const char *name)
{
    char host[256];
    uint16_t port;

    (void)snprintf(change->next.node, SESSION_TEXT, "%s", name);
    (void)snprintf(change->next.node_address, SESSION_TEXT, "%s", name);
    if (*name && text_read_address(name, 0, host, &port))
        lookup_run(change->shell, METHOD_TOPOLOGY, NULL, quorate_done(node_find, change));
    return change->err;
}

static int setting_change(struct change *change, struct slice name, const char *value)
{
    bool is_default = value && strcmp(value, "default") == 0;
    enum setting setting = 0;

    while (setting < SETTINGS && !slice_is(name, setting_names[setting]))
        setting++;
    if (setting == SETTINGS)
        return option_refuse(change->why, "the settings are r, w, pr, pw, strict, bucket and node");
    if (!value || !*value || strlen(value) > BUCKET_SIZE_MAX)
        return option_refuse(change->why, "%s needs a value of 1 to %d bytes",
                             setting_names[setting], BUCKET_SIZE_MAX);
    if (setting == SET_NODE)
        return node_change(change, is_default || !strcmp(value, "any") ? "" : value);
    if (setting == SET_STRICT)
        return switch_read(is_default ? "no" : value, &change->next.strict, change->why);
    if (setting == SET_BUCKET)
        (void)snprintf(change->next.bucket, SESSION_TEXT, "%s", is_default ? "" : value);
    else if (is_default)
        *level_at(&change->next, setting) = QUORATE_LEVEL_DEFAULT;
    else
        return level_change(change, setting, value);
    return 0;
}

int settings_set(struct shell *shell, const struct words *words, struct buffer *said)
{
    struct change change = {shell, shell->session->settings, said, 0};

    for (int i = 1; i < words->count && !change.err; i++) {
        const char *name = words->items[i];
        size_t size = strcspn(name, "="); // the form of the prompt works too

        change.err = setting_change(&change, slice_of(name, size),
                                    name[size] ? name + size + 1 : words->items[++i]);
    }
    if (!change.err)
        shell->session->settings = change.next;
    for (enum setting i = 0; words->count == 1 && i < SETTINGS; i++) {
        char level[16];
        const char *value = value_of(&change.next, i, level);

        buffer_add_format(said, "%s%-9s", i ? "\n" : "", setting_names[i]);
        text_add_shown(said, slice_of_text(*value ? value : "default"));
    }
    return change.err;
}

int settings_unset(struct shell *shell, const struct words *words, struct buffer *said)
{
    struct change change = {.shell = shell, .why = said};

    if (words->count > 1)
        change.next = shell->session->settings;
    for (int i = 1; i < words->count && !change.err; i++)
        change.err = setting_change(&change, slice_of_text(words->items[i]), "default");
    if (!change.err)
        shell->session->settings = change.next;
    return change.err;
}

int settings_trace(struct shell *shell, const struct words *words, struct buffer *said)
{
    return switch_read(words->items[1], &shell->session->settings.traces, said);
}
