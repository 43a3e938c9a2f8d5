// SPDX-License-Identifier: Apache-2.0
// What clients do. A command waits for its reply and then a moment longer, so that what is under
// way for it has arrived; with `async` it does not wait, and `wait` tells how it ended.
#include "sim/scenario/story/stage.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "node/data/group.h"
#include "node/data/status.h"
#include "sim/cluster/world/host.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

enum { PATIENCE_US = 70000000, STEP_US = 1000, VALUE_MAX = 4096 };

// ---- tokens -------------------------------------------------------------------------------------

static struct token *token_find(struct stage *stage, const char *name)
{
    for (uint32_t i = 0; i < stage->token_count; i++) {
        if (strcmp(stage->tokens[i].name, name) == 0)
            return &stage->tokens[i];
    }
    return NULL;
}

static struct token *token_make(struct stage *stage, const char *name)
{
    struct token *token = token_find(stage, name);

    if (token) {
        token->bytes.size = 0;
        return token;
    }
    if (stage->token_count == TOKENS_MAX) {
        stage_wrong(stage, "at most %d tokens have names", TOKENS_MAX);
        return &stage->tokens[0];
    }
    token = &stage->tokens[stage->token_count++];
    snprintf(token->name, sizeof token->name, "%s", name);
    return token;
}

static void token_say(struct stage *stage, const struct asked *asked, struct slice token,
                      struct buffer *out)
{
    struct phrase *words = (struct phrase *)(uintptr_t)&asked->words;
    const char *name = phrase_value(words, "save", NULL);
    struct clock clock = clock_in(&stage->arena);
    struct slice bucket, key;

    if (!name || token.size == 0)
        return;
    buffer_add_slice(&token_make(stage, name)->bytes, token);
    stage_name(stage, words, &bucket, &key);
    check(token_decode(token, bucket, key, &clock) == 0);
    buffer_add_format(out, "; %s is ", name);
    say_clock(stage, &clock, out);
}

// "7" or "1-7".
static struct run forge_run(struct stage *stage, uint64_t actor, char *numbers)
{
    char *last = strchr(numbers, '-');
    struct run run = {.actor = actor};

    if (last)
        *last++ = 0;
    run.first = stage_number(stage, numbers, UINT32_MAX);
    run.last = last ? stage_number(stage, last, UINT32_MAX) : run.first;
    return run;
}

// A token that nobody gave out: forge t9 key=k dots=n1a:99,n2a:1-7,fold:2
static void forge_dot(struct stage *stage, char *word, struct clock *clock)
{
    char *colon = strchr(word, ':');
    size_t size = colon ? (size_t)(colon - word) : 0;

    if (strncmp(word, "fold:", size + 1) == 0 && colon) {
        uint32_t era = (uint32_t)stage_number(stage, colon + 1, ERA_MAX - 1);

        clock_add(clock, (struct dot){era_first(era ? era : 1), 1});
        return;
    }
    for (uint32_t i = 0; size > 2 && i < stage->life_count; i++) {
        const struct named_life *life = &stage->lives[i];
        char name[8];

        snprintf(name, sizeof name, "n%" PRIu32 "%c", life->node + 1, life->letter);
        if (strlen(name) == size && strncmp(name, word, size) == 0) {
            clock_add_run(clock, forge_run(stage, life->actor, colon + 1));
            return;
        }
    }
    stage_wrong(stage, "no such dot: %s", word);
}

void scene_forge(struct stage *stage, struct phrase *words)
{
    const char *name = phrase_next(words);
    char *dots = (char *)(uintptr_t)phrase_value(words, "dots", "");
    struct clock clock = clock_in(&stage->arena);
    char *dot;

    if (!name) {
        stage_wrong(stage, "forge needs a name");
        return;
    }
    while ((dot = strsep(&dots, ",")))
        forge_dot(stage, dot, &clock);
    token_encode(slice_of_text(phrase_value(words, "bucket", "b")),
                 slice_of_text(phrase_value(words, "key", "k")), &clock,
                 &token_make(stage, name)->bytes);
}

// ---- replies ------------------------------------------------------------------------------------

struct asked *stage_asked(struct stage *stage, uint64_t ticket)
{
    for (uint32_t i = 0; i < stage->asked_count; i++) {
        if (stage->asked[i].ticket == ticket && !stage->asked[i].answered)
            return &stage->asked[i];
    }
    return NULL;
}

static void explain_say(struct stage *stage, const struct asked *asked,
                        const struct explain *explain, struct buffer *out)
{
    if (!slice_is(explain->coordinator, host_member(stage->sim, asked->node)->name))
        buffer_add_format(out, "  n%" PRIu32 " forwards, %.*s coordinates\n", asked->node + 1,
                          (int)explain->coordinator.size, (const char *)explain->coordinator.data);
    for (uint32_t i = 0; i < explain->trace_count; i++) {
        buffer_add_format(out, "  ");
        say_sentence(explain->trace[i], out);
        buffer_add_format(out, "\n");
    }
    for (uint32_t i = 0; i < explain->replica_count; i++) {
        const struct explain_replica *replica = &explain->replicas[i];
        struct clock dots = clock_in(&stage->arena);

        buffer_add_format(out, "%s%.*s (%.*s): %.*s", i ? "; " : "  ", (int)replica->node.size,
                          (const char *)replica->node.data, (int)replica->role.size,
                          (const char *)replica->role.data, (int)replica->outcome.size,
                          (const char *)replica->outcome.data);
        for (uint32_t j = 0; j < replica->dot_count; j++)
            clock_add(&dots, replica->dots[j]);
        if (dots.count)
            buffer_add_u8(out, ' ');
        if (dots.count)
            say_clock(stage, &dots, out);
    }
    buffer_add_format(out, "\n");
}

static void outcome_say(struct stage *stage, const struct asked *asked, const struct reply *reply,
                        struct buffer *out)
{
    if (reply->err) {
        buffer_add_format(out, "%s: ", err_code(reply->err));
        say_sentence(reply->text, out);
        if (reply->kv.version_count) {
            buffer_add_format(out, "; there is ");
            say_versions(stage, reply->kv.versions, reply->kv.version_count, out);
        }
        token_say(stage, asked, reply->kv.token, out);
    } else if (reply->method == METHOD_GET) {
        if (reply->kv.found)
            say_versions(stage, reply->kv.versions, reply->kv.version_count, out);
        else
            buffer_add_format(out,
                              reply->fallback_only ? "unknown to fallback nodes" : "not found");
        say_total(reply->kv.versions, reply->kv.version_count, out);
        buffer_add_format(out, " (%" PRIu32 " answered%s)", reply->kv.replies,
                          reply->kv.unanimous ? ", all the same" : "");
        token_say(stage, asked, reply->kv.token, out);
    } else if (reply->method == METHOD_EXPIRE && !reply->kv.found) {
        buffer_add_format(out, "not found");
    } else if (reply->method == METHOD_GROUP) {
        say_group(stage, reply, out);
    } else if (method_writes(reply->method) && reply_kv(reply)->dot.counter) {
        if (reply->method == METHOD_ADD)
            buffer_add_format(out, "%" PRIi64 ", ", reply->kv.number);
        else
            buffer_add_format(out, "ok, ");
        say_dot(stage, reply->kv.dot, out);
        buffer_add_format(out, " (%" PRIu32 " acknowledged, w %" PRIu32 ")", reply->kv.acks,
                          reply->kv.w);
        token_say(stage, asked, reply->kv.token, out);
    } else {
        buffer_add_format(out, "ok");
    }
    if (asked->shows_fallbacks && reply->fallbacks)
        buffer_add_format(out, "; fallback nodes: %" PRIu64, reply->fallbacks);
    if (asked->shows_fallbacks && reply->region.size)
        buffer_add_format(out, "; in %.*s", (int)reply->region.size,
                          (const char *)reply->region.data);
    buffer_add_format(out, "\n");
    if (reply_kv(reply)->has_explain)
        explain_say(stage, asked, &reply->kv.explain, out);
}

static void status_say(const struct status *status, struct buffer *out)
{
    buffer_add_format(out,
                      "%" PRIu32 " of %" PRIu32 " shards complete, %" PRIu64 " keys, %" PRIu64
                      " in the dot log, guest of %" PRIu32 " shards\n"
                      "repair: %.*s, %" PRIu64 " missing here, %" PRIu64 " owed to others, %" PRIu32
                      " filling, %" PRIu64 " damaged, %" PRIu64 " alarms\n",
                      status->shards_born, status->shards_owned, status->keys, status->dots,
                      status->guest_shards, (int)status->repair_state.size,
                      (const char *)status->repair_state.data, status->repair_missing,
                      status->repair_owed, status->shards_filling, status->unknown,
                      status->digest_alarms);
    if (status->clock_ahead_ms + status->clock_behind_ms >= 1000)
        buffer_add_format(out, "clock: %" PRIu64 " s %s the members' median\n",
                          (status->clock_ahead_ms + status->clock_behind_ms) / 1000,
                          status->clock_ahead_ms ? "ahead of" : "behind");
    if (status->shards_waiting)
        buffer_add_format(out, "%" PRIu32 " answer no reads yet: %s%.*s\n", status->shards_waiting,
                          status->waits_for.size ? "they wait for " : "all others are there",
                          (int)status->waits_for.size, (const char *)status->waits_for.data);
}

void request_answered(void *data, uint64_t ticket, const struct reply *reply)
{
    struct stage *stage = data;
    struct asked *asked = stage_asked(stage, ticket);

    if (!asked)
        return;
    if (reply->method == METHOD_STATUS && !reply->err)
        status_say(reply->status, &asked->text);
    else
        outcome_say(stage, asked, reply, &asked->text);
    asked->answered = true;
    capture_reply(stage, asked, reply);
}

void request_refused(void *data, uint64_t ticket)
{
    struct asked *asked = stage_asked(data, ticket);

    if (!asked)
        return;
    buffer_add_format(&asked->text, "nobody listens at n%" PRIu32 "\n", asked->node + 1);
    asked->answered = true;
    capture_reply(data, asked, NULL);
}

void request_closed(void *data, uint32_t node)
{
    struct stage *stage = data;

    stage_clients_close(stage, node);
    for (uint32_t i = 0; i < stage->asked_count; i++) {
        struct asked *asked = &stage->asked[i];

        if (asked->answered || asked->node != node)
            continue;
        buffer_add_format(&asked->text,
                          "n%" PRIu32 " is gone before it answered: outcome unknown\n", node + 1);
        asked->answered = true;
        capture_reply(stage, asked, NULL);
    }
}

// ---- asking -------------------------------------------------------------------------------------

static int level(struct stage *stage, struct phrase *words, const char *name)
{
    const char *word = phrase_value(words, name, NULL);
    int out = LEVEL_DEFAULT;

    if (word && level_read(slice_of_text(word), &out))
        stage_wrong(stage, "not a number of replicas: %s", word);
    return out;
}

static enum blind blind_read(struct stage *stage, const char *word)
{
    if (strcmp(word, "siblings") == 0)
        return BLIND_SIBLINGS;
    if (strcmp(word, "overwrite") == 0)
        return BLIND_OVERWRITE;
    if (*word)
        stage_wrong(stage, "blind=siblings or blind=overwrite, not %s", word);
    return BLIND_DEFAULT;
}

static enum condition condition_read(struct stage *stage, const char *word)
{
    for (int i = CONDITION_ABSENT; condition_names[i]; i++) {
        if (strcmp(word, condition_names[i]) == 0)
            return (enum condition)i;
    }
    if (*word)
        stage_wrong(stage, "if=absent, present, unchanged or any, not %s", word);
    return CONDITION_NONE;
}

static enum owners_rule owners_read(struct stage *stage, const char *word)
{
    for (int i = 0; owners_rule_names[i]; i++) {
        if (strcmp(word, owners_rule_names[i]) == 0)
            return (enum owners_rule)i;
    }
    stage_wrong(stage, "owners=any, first, next or check, not %s", word);
    return OWNERS_ANY;
}

static void token_take(struct stage *stage, struct phrase *words, struct request *out)
{
    const char *name = phrase_value(words, "token", NULL);
    struct token *token = name ? token_find(stage, name) : NULL;

    if (name && !token) {
        stage_wrong(stage, "no such token: %s", name);
    } else if (token) {
        out->write.has_token = true;
        out->write.token = buffer_slice(&token->bytes);
    }
}

// A time that the protocol can carry, in ms.
static uint64_t ms_read(struct stage *stage, struct phrase *words, const char *name,
                        const char *otherwise, uint64_t most)
{
    const char *word = phrase_value(words, name, otherwise);
    uint64_t ms = stage_time(stage, word) / 1000;

    if (ms > most)
        stage_wrong(stage, "%s=%s: too long", name, word);
    return ms;
}

void request_make(struct stage *stage, struct phrase *words, enum method method,
                  struct request *out)
{
    request_init(out, method);
    stage_name(stage, words, &out->bucket, &out->key);
    out->timeout_ms = (uint32_t)ms_read(stage, words, "timeout", "2s", TIMEOUT_MS_MAX);
    out->strict = phrase_flag(words, "strict");
    out->owners = owners_read(stage, phrase_value(words, "owners", "any"));
    out->explain = phrase_flag(words, "explain");
    if (method != METHOD_GROUP)
        token_take(stage, words, out);
    if (method == METHOD_GET || method == METHOD_GROUP) {
        out->r = level(stage, words, "r");
        out->pr = level(stage, words, "pr");
        out->latest = phrase_flag(words, "latest");
        return;
    }
    out->w = level(stage, words, "w");
    out->pw = level(stage, words, "pw");
    out->write.blind = blind_read(stage, phrase_value(words, "blind", ""));
    out->write.condition = condition_read(stage, phrase_value(words, "if", ""));
    if (method == METHOD_EXPIRE) {
        out->r = level(stage, words, "r");
        out->set = EXPIRE_SET_TTL;
        out->write.follows_read = phrase_flag(words, "whole");
        out->lock.mode = out->write.follows_read ? LOCK_EXCLUSIVE : 0;
    }
    if (method == METHOD_PUT)
        out->write.value = stage_value(stage, words);
    if (method == METHOD_PUT && phrase_flag(words, "forever"))
        out->set = PUT_SET_EXPIRES;
    else if (method == METHOD_PUT || method == METHOD_EXPIRE)
        out->write.ttl_ms = ms_read(stage, words, "ttl", "0", TTL_MS_MAX);
    if (method == METHOD_PUT && out->write.ttl_ms &&
        (phrase_value(words, "field", NULL) || phrase_value(words, "member", NULL))) {
        out->set = PUT_SET_EXPIRES; // one entry can have only an exact deadline, as in a restore
        out->write.expires_ms = host_wall_ms(stage->sim, 0) + out->write.ttl_ms;
        out->write.ttl_ms = 0;
    }
}

struct asked *stage_asked_new(struct stage *stage, const struct phrase *words, uint32_t node,
                              enum method method)
{
    struct asked *asked;

    if (stage->wrong[0])
        return NULL;
    if (stage->asked_count == ASKED_MAX) {
        stage_wrong(stage, "at most %d requests are under way: wait for them", ASKED_MAX);
        return NULL;
    }
    asked = &stage->asked[stage->asked_count++];
    *asked = (struct asked){.ticket = sim_ticket(++stage->tickets, method), .node = node};
    asked->began_us = sim_now_us(stage->sim);
    asked->words = *words;
    for (uint32_t i = 0; i < words->count; i++)
        asked->words.items[i] = asked->words.text + (words->items[i] - words->text);
    return asked;
}

static struct asked *ask(struct stage *stage, struct phrase *words, const struct request *request)
{
    const char *via = phrase_value(words, "via", NULL);
    const char *bare = via ? via : phrase_next(words);
    uint32_t node = stage_node(stage, bare ? bare : "n1");
    struct asked *asked;

    (void)phrase_value(words, "save", NULL);
    asked = stage_asked_new(stage, words, node, request->method);
    if (!asked)
        return NULL;
    asked->shows_fallbacks = phrase_value(words, "owners", NULL) != NULL;
    capture_request(stage, asked, request);
    // The client protocol has no locks, and sim_ask has no connections.
    if ((request->lock.mode || request->owners) && host_node(stage->sim, node))
        host_step(stage->sim, node,
                  &(struct event){.kind = EVENT_REQUEST,
                                  .ticket = asked->ticket,
                                  .request = request,
                                  .is_declining = &stage->is_declining[node]});
    else
        sim_ask(stage->sim, node, asked->ticket, request);
    return asked;
}

static void answer_await(struct stage *stage, const struct asked *asked)
{
    uint64_t end_us = sim_now_us(stage->sim) + PATIENCE_US;

    while (!asked->answered && sim_now_us(stage->sim) < end_us && sim_step(stage->sim, end_us))
        continue;
    if (!asked->answered)
        stage_wrong(stage, "n%" PRIu32 " does not answer: ask with async, and wait later",
                    asked->node + 1);
}

void stage_ask(struct stage *stage, struct phrase *words, const struct request *request)
{
    bool async = phrase_flag(words, "async");
    bool settle = !phrase_flag(words, "unsettled");
    struct asked *asked = ask(stage, words, request);

    if (asked)
        stage_report(stage, asked, async, settle);
}

void stage_report(struct stage *stage, struct asked *asked, bool async, bool settle)
{
    if (async) {
        buffer_add_format(stage->out, "asked\n");
        return;
    }
    answer_await(stage, asked);
    buffer_add_slice(stage->out, buffer_slice(&asked->text));
    buffer_done(&asked->text);
    stage->asked_count -= 1;
    if (settle)
        stage_pass(stage, SETTLE_US);
    stage_tell_events(stage, false);
}

void scene_wait(struct stage *stage, struct phrase *words)
{
    (void)words;
    for (uint32_t i = 0; i < stage->asked_count; i++) {
        struct asked *asked = &stage->asked[i];

        answer_await(stage, asked);
        buffer_add_format(stage->out, "%s via n%" PRIu32 ": %.*s", asked->words.items[0],
                          asked->node + 1, (int)asked->text.size, (const char *)asked->text.data);
        buffer_done(&asked->text);
    }
    stage->asked_count = 0;
    stage_tell_events(stage, false);
}

static void request_command(struct stage *stage, struct phrase *words, enum method method)
{
    struct request request;

    request_make(stage, words, method, &request);
    if (!stage->wrong[0])
        stage_ask(stage, words, &request);
}

void scene_put(struct stage *stage, struct phrase *words)
{
    request_command(stage, words, METHOD_PUT);
}

void scene_get(struct stage *stage, struct phrase *words)
{
    request_command(stage, words, METHOD_GET);
}

void scene_del(struct stage *stage, struct phrase *words)
{
    request_command(stage, words, METHOD_DELETE);
}

void scene_expire(struct stage *stage, struct phrase *words)
{
    request_command(stage, words, METHOD_EXPIRE);
}

void scene_status(struct stage *stage, struct phrase *words)
{
    const char *about = phrase_value(words, "about", NULL);
    struct request request;

    request_init(&request, METHOD_STATUS);
    request.timeout_ms = (uint32_t)ms_read(stage, words, "timeout", "1s", TIMEOUT_MS_MAX);
    if (about)
        request.about = host_member(stage->sim, stage_node(stage, about))->id;
    stage_ask(stage, words, &request);
}

void scene_bucket(struct stage *stage, struct phrase *words)
{
    struct request request;

    request_init(&request, METHOD_BUCKET_SET);
    request.bucket = slice_of_text(phrase_value(words, "name", "b"));
    if (phrase_flag(words, "defaults"))
        request.bucket = (struct slice){0};
    request.bucket_set.properties.ttl_ms = ms_read(stage, words, "ttl", "0", TTL_MS_MAX);
    if (request.bucket_set.properties.ttl_ms)
        request.set |= BUCKET_SET_TTL;
    request.bucket_set.properties.r = level(stage, words, "r");
    if (request.bucket_set.properties.r != LEVEL_DEFAULT)
        request.set |= BUCKET_SET_R;
    request.bucket_set.properties.w = level(stage, words, "w");
    if (request.bucket_set.properties.w != LEVEL_DEFAULT)
        request.set |= BUCKET_SET_W;
    if (phrase_flag(words, "lww")) {
        request.set |= BUCKET_SET_CONFLICT;
        request.bucket_set.properties.conflict = CONFLICT_LWW;
    } else if (phrase_flag(words, "siblings")) {
        request.set |= BUCKET_SET_CONFLICT;
    }
    if (phrase_flag(words, "strict")) {
        request.set |= BUCKET_SET_STRICT;
        request.bucket_set.properties.strict = true;
    }
    stage_ask(stage, words, &request);
}

// load via=n1 count=600 prefix=k size=100: so many keys, k0000 and on, each with a value of so many
// letters; with key= all are writes of that key. Told is how many of them were acknowledged.
static bool load_one(struct stage *stage, struct phrase *words, struct request *request)
{
    struct asked *asked = ask(stage, words, request);
    bool ok;

    if (!asked)
        return false;
    answer_await(stage, asked);
    ok = asked->text.size > 3 &&
         (memcmp(asked->text.data, "ok,", 3) == 0 || isdigit(asked->text.data[0])); // or a total
    buffer_done(&asked->text);
    stage->asked_count -= 1;
    return ok;
}

void scene_load(struct stage *stage, struct phrase *words)
{
    uint64_t count = stage_number(stage, phrase_value(words, "count", "100"), 9999);
    uint64_t size = stage_number(stage, phrase_value(words, "size", "10"), VALUE_MAX);
    const char *prefix = phrase_value(words, "prefix", "k");
    const char *same = phrase_value(words, "key", NULL);
    bool del = phrase_flag(words, "delete");
    bool typed = phrase_flag(words, "typed"), adds = typed && phrase_flag(words, "add");
    struct buffer name = {0};
    uint64_t done = 0;
    char value[VALUE_MAX];
    char key[64];
    struct request request;

    request_make(stage, words, del ? METHOD_DELETE : adds ? METHOD_ADD : METHOD_PUT, &request);
    memset(value, 'v', sizeof value);
    if (adds)
        request.write.amount = 1;
    else if (!del)
        request.write.value = typed ? stage_value(stage, words) : slice_of(value, size);
    (void)phrase_value(words, "via", NULL);
    for (uint64_t i = 0; i < count && !stage->wrong[0]; i++) {
        snprintf(key, sizeof key, "%s%04" PRIu64, prefix, i);
        name.size = 0;
        group_encode(slice_of_text(same ? same : key), slice_of_text(""), &name);
        request.key = typed ? buffer_slice(&name) : slice_of_text(same ? same : key);
        done += load_one(stage, words, &request);
    }
    buffer_done(&name);
    stage_pass(stage, SETTLE_US);
    buffer_add_format(stage->out, "%" PRIu64 " of %" PRIu64 " acknowledged\n", done, count);
    stage_tell_events(stage, false);
}
