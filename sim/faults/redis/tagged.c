// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/tagged.h"

#include "base/check.h"
#include "node/data/typed.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    CLIENTS = 4,
    FAULT_BEATS = 24, // on which all idle clients send a request
    HEALTHY_REQUESTS = 8,
    FAULT_TAGS = 8, // each serves a part of the phase, and the last tag serves the healthy one
    TAGS = FAULT_TAGS + 1,
    WRITES_MAX = CLIENTS * (FAULT_BEATS + HEALTHY_REQUESTS) + 1,
    STRINGS = 3,
    READS_MAX = 20,
    JITTER_US = 3000,
    RETRY_US = 300000
};

// $0 to $2 are the strings, $h and $s the hash and the set, and $n is the number of the write.
#define READ_LUA "redis.call('mget',KEYS[1],KEYS[2],KEYS[3])"
#define SET_LUA  "redis.call('set',KEYS[1],ARGV[1])"
#define WRITE_LUA                                                                                  \
    "local\told,n=" READ_LUA ",ARGV[1];redis.call('hset',KEYS[4],n,1);"                            \
    "redis.call('mset',KEYS[1],n,KEYS[2],n,KEYS[3],n);redis.call('sadd',KEYS[5],n);return(old)"
#define BLOCK(commands) "multi|mget $0 $1 $2|hset $h $n 1|" commands "|sadd $s $n|exec"

// The first ones run at the leader as one program. Tags with odd numbers get no others, so faults
// must not interleave or tear them. $q is a queue, and $c a counter.
enum { INCREMENTS_FROM = 10, PROGRAMS = 12 };

static const char *const pipelines[] = {
    "multi|get $0|get $1|get $0|exec",
    "eval_ro return(" READ_LUA ") 3 $0 $1 $2",
    "eval " WRITE_LUA " 5 $0 $1 $2 $h $s $n",
    BLOCK("set $0 $n|set $1 $n|set $2 $n|sadd $q $n"),
    BLOCK("del $0 $1|mset $0 $n $1 $n|getset $2 $n|sadd $q $n"),
    "watch $0 $1|" BLOCK("set $0 $n|mset $1 $n $2 $n"),
    "multi|eval " WRITE_LUA " 5 $0 $1 $2 $h $s $n|ping|exec",
    BLOCK("eval " SET_LUA " 1 $0 $n|eval " SET_LUA " 1 $1 $n|set $2 $n"),
    BLOCK("client id|eval " SET_LUA " 1 $0 $n|mset $1 $n $2 $n"),
    "spop $q",
    [INCREMENTS_FROM] = "eval return(redis.call('incr',KEYS[1])) 1 $c",
    "incr $c",
    [PROGRAMS] = "mget $0 $1 $2",
    "mget $0 $1 $0",
    "mset $0 $n $1 $n $2 $n",
};

// No leader proposes these. A node that is cut off can still acknowledge the second.
#define PLAIN_INCREMENT "quorate level one quorum|incr $c"
#define WEAK_INCREMENT  "quorate level one one|incr $c"

enum trace { IN_HASH = 1, IN_SET = 2, IN_STRING = 4, IN_QUEUE = 8 };

struct tagged_write {
    enum redis_outcome outcome;
    const struct redis_link *link; // each request has its own
    unsigned traces;
    bool has_entries;
    bool is_replaced;
    bool is_popped;
};

struct tag {
    struct tagged_write writes[WRITES_MAX]; // by number; 0 stands for the absent strings
    uint32_t sent;
    bool is_counted[WRITES_MAX];                // by the result of an increment
    uint32_t count_min, count_max;              // of the final counter
    const struct redis_link *links[WRITES_MAX]; // except those of plain increments
    uint32_t link_count;
    const char *anomaly; // the first violation of isolation
    uint64_t anomaly_us;
    bool was_calm; // up to then
};

struct tagged_client {
    struct redis_tagged *all;
    struct redis_client client;
    const struct redis_link *link; // of its request
    uint32_t requests;             // that remain
    uint32_t tag;
    uint32_t number;        // of its write; 0: it reads
    bool is_plain, is_weak; // its increment
    bool is_active;
    bool has_failed; // a final read
};

struct redis_tagged {
    struct redis_run *run;
    struct tagged_client clients[CLIENTS];
    struct tag tags[TAGS];
};

static void request(void *data, uint64_t number);

// ---- the check ----------------------------------------------------------------------------------

static void complain(const struct tagged_client *self, uint32_t number, const char *why)
{
    verdict_add(self->all->run->frontend->setup.verdict, VERDICT_REDIS,
                "tag {t%" PRIu32 "}, write %" PRIu32 ": %s", self->tag, number, why);
}

static bool only_counts(const struct tagged_client *self)
{
    return self->all->run->frontend->setup.has_tag_counters && self->tag % 2;
}

static bool has_incident(const struct tagged_client *self, unsigned kinds)
{
    const struct incidents *incidents = self->all->run->frontend->setup.verdict->incidents;

    for (const char *key = "012hsqc"; *key; key++) {
        const char name[] = {'{', 't', (char)('0' + self->tag), '}', *key, 0};

        if (incidents_on_key(incidents, kinds, incidents_key(incidents, "$redis.1", name, "").low,
                             0, UINT64_MAX))
            return true;
    }
    return false;
}

static void anomaly_note(const struct tagged_client *self, const char *what)
{
    const struct redis_run *run = self->all->run;
    struct tag *tag = &self->all->tags[self->tag];

    if (tag->anomaly)
        return;
    tag->anomaly = what;
    tag->anomaly_us = redis_now_us(run);
    tag->was_calm =
        redis_is_calm(run, run->phase_began_us) && run->frontend->setup.has_short_queues;
}

// Returns the write that a value, field or member names.
static struct tagged_write *trace_note(struct tagged_client *self, const struct redis_reply *item,
                                       enum trace trace)
{
    struct tag *tag = &self->all->tags[self->tag];
    int64_t number = 0;

    if (item->type != TYPE_NULL &&
        (!typed_integer(item->text, &number) || number < 1 || number > tag->sent)) {
        complain(self, self->number, "a reply has a value that no client has written");
        number = 0;
    }
    tag->writes[number].traces |= trace;
    return &tag->writes[number];
}

static void check_strings(struct tagged_client *self, const struct redis_reply *list)
{
    struct tagged_write *found;

    if (list->count < STRINGS) {
        complain(self, self->number, "a reply lacks the strings");
        return;
    }
    found = trace_note(self, list->items, IN_STRING);
    for (uint32_t i = 1; i < STRINGS; i++) {
        if (trace_note(self, &list->items[i], IN_STRING) != found)
            anomaly_note(self, "a read saw part of a write");
    }
    if (self->number && found->is_replaced)
        anomaly_note(self, "two writes replaced the same value");
    found->is_replaced |= self->number > 0;
}

// A pop or an increment never gives the same result twice.
static void check_unique(struct tagged_client *self, const struct redis_reply *reply)
{
    struct tag *tag = &self->all->tags[self->tag];
    bool *is_taken;

    if (reply->type == TYPE_NUMBER &&
        (reply->number < 1 ||
         reply->number > (only_counts(self) ? tag->count_max : tag->link_count))) {
        complain(self, 0, "the counter exceeds its increments");
        return;
    }
    if (self->is_plain)
        return;
    is_taken = reply->type == TYPE_NUMBER ? &tag->is_counted[reply->number]
                                          : &trace_note(self, reply, IN_QUEUE)->is_popped;
    if (*is_taken)
        anomaly_note(self, "two pops or increments had the same result");
    *is_taken = true;
}

static bool has_only_programs(const struct tagged_client *self)
{
    const struct tag *tag = &self->all->tags[self->tag];

    for (uint32_t i = 0; i < tag->link_count; i++) {
        if (tag->links[i]->lacked_leader)
            return false;
    }
    return self->tag % 2;
}

static bool has_lost_quorum(const struct tagged_client *self)
{
    return has_incident(self, INCIDENT_QUORUM_BROKEN | INCIDENT_DECLARED_DEAD) &&
           verdict_exempts(self->all->run->frontend->setup.verdict, EXEMPT_QUORUM_LOST_DISK);
}

static void increment_note(const struct tagged_client *self, enum redis_outcome outcome)
{
    const struct frontend_setup *setup = &self->all->run->frontend->setup;
    struct tag *tag = &self->all->tags[self->tag];

    tag->count_max -= outcome == OUTCOME_REFUSED;
    tag->count_min += outcome == OUTCOME_ANSWERED && !(self->is_weak && setup->loses_disks);
    setup->verdict->writes_judged += outcome == OUTCOME_ANSWERED;
}

static void check_total(const struct tagged_client *self, const struct redis_reply *list)
{
    const struct tag *tag = &self->all->tags[self->tag];
    int64_t total = 0;

    if (list->count != 1 ||
        (list->items->type != TYPE_NULL && !typed_integer(list->items->text, &total)))
        complain(self, 0, "the counter is not a number");
    else if (total > tag->count_max)
        complain(self, 0, "the counter has an increment that was refused or repeated");
    else if (total < tag->count_min && !has_lost_quorum(self))
        complain(self, 0, "the counter lacks an acknowledged increment");
}

static void check_reply(struct tagged_client *self, const struct redis_reply *reply)
{
    struct tag *tag = &self->all->tags[self->tag];
    enum redis_error error;
    enum redis_outcome outcome =
        reply->type == TYPE_NULL ? OUTCOME_REFUSED : redis_reply_outcome(reply, &error);

    for (uint32_t i = 0; i < reply->count; i++) {
        if (reply->items[i].type != TYPE_ERROR)
            continue;
        outcome = OUTCOME_UNKNOWN;
        complain(self, self->number, "a block went on after one of its commands had failed");
    }
    if (self->number)
        tag->writes[self->number].outcome = outcome;
    if (only_counts(self))
        increment_note(self, outcome);
    if (outcome == OUTCOME_ANSWERED && reply->count)
        check_strings(self, reply->items->type == TYPE_LIST ? reply->items : reply);
    else if (outcome == OUTCOME_ANSWERED && !self->number)
        check_unique(self, reply);
}

static void check_write(const struct tagged_client *self, uint32_t number)
{
    const struct tag *tag = &self->all->tags[self->tag];
    const struct tagged_write *write = &tag->writes[number];
    struct verdict *verdict = self->all->run->frontend->setup.verdict;
    unsigned needed = write->traces & IN_SET ? IN_HASH : 0;

    if (write->has_entries &&
        (write->outcome == OUTCOME_ANSWERED || (write->traces && has_only_programs(self))))
        needed = IN_HASH | IN_SET;
    if (write->outcome == OUTCOME_REFUSED && write->traces)
        complain(self, number, "it was refused, but has taken effect");
    if (needed & ~write->traces && !has_lost_quorum(self))
        complain(self, number, "a part of it is lost");
    verdict->writes_judged += write->outcome == OUTCOME_ANSWERED;
}

// A slow request is recorded only when it ends, which can be after the anomaly that it has caused.
static void check_tag(const struct tagged_client *self)
{
    const struct frontend_setup *setup = &self->all->run->frontend->setup;
    const struct tag *tag = &self->all->tags[self->tag];
    bool is_disturbed = setup->is_everywhere || has_incident(self, INCIDENT_DISTURBED);

    for (uint32_t number = 1; number <= tag->sent; number++) {
        check_write(self, number);
        is_disturbed |= tag->writes[number].outcome == OUTCOME_UNKNOWN;
    }
    if (tag->anomaly &&
        !(has_only_programs(self) ? has_lost_quorum(self)
                                  : is_disturbed && !tag->was_calm &&
                                        verdict_exempts(setup->verdict, EXEMPT_REDIS_INTERLEAVED)))
        verdict_add(setup->verdict, VERDICT_REDIS, "tag {t%" PRIu32 "} at %" PRIu64 " us: %s",
                    self->tag, tag->anomaly_us, tag->anomaly);
}

// ---- the clients --------------------------------------------------------------------------------

static void pipeline_send(struct tagged_client *self, const char *text)
{
    uint64_t first = rng_below(&self->client.rng, STRINGS);
    struct buffer words = {0};

    do {
        if (!*text || *text == '|') {
            (void)redis_client_add(&self->client, buffer_slice(&words));
            words.size = 0;
        } else if (*text != '$') {
            buffer_add_u8(&words, (uint8_t)*text);
        } else if (*++text == 'n') {
            buffer_add_format(&words, "%" PRIu32, self->number);
        } else {
            buffer_add_format(&words, "{t%" PRIu32 "}%c", self->tag,
                              *text > '9' ? *text : '0' + (*text - '0' + (int)first) % STRINGS);
        }
    } while (*text++);
    buffer_done(&words);
    redis_client_send(&self->client, redis_patience_us(self->all->run));
}

static void schedule(struct tagged_client *self)
{
    const struct redis_run *run = self->all->run;
    uint64_t beat_us = run->frontend->setup.seconds * UINT64_C(1000000) / FAULT_BEATS;
    uint64_t due_us = redis_now_us(run) + (self->has_failed ? RETRY_US : 0);

    if (run->phase == FRONTEND_FAULTS)
        due_us += beat_us - due_us % beat_us;
    sim_call(run->frontend->setup.sim, due_us + rng_below(&self->client.rng, JITTER_US), request,
             self, 0);
}

static void take_final(struct tagged_client *self, uint32_t at, const struct redis_reply *reply)
{
    self->has_failed |= reply->type != TYPE_LIST;
    if (self->client.count) {
        for (uint32_t i = 0; i < reply->count; i++)
            (void)trace_note(self, &reply->items[i], at ? IN_SET : IN_HASH);
    } else if (!self->has_failed) {
        if (only_counts(self))
            check_total(self, reply);
        else
            check_strings(self, reply);
        check_tag(self);
        self->requests = ++self->tag < TAGS ? READS_MAX : 0;
    } else if (self->requests == 0) {
        complain(self, 0, "the keys cannot be read after healing");
    }
}

static void on_reply(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct tagged_client *self = data;

    if (self->all->run->phase == FRONTEND_FINAL)
        take_final(self, at, reply);
    else if (!self->client.count)
        check_reply(self, reply);
    if (!self->client.count)
        schedule(self);
}

static const char *increment_draw(struct tagged_client *self)
{
    struct rng *rng = &self->client.rng;

    self->all->tags[self->tag].count_max += 1;
    self->is_plain = rng_below(rng, 3) == 0;
    self->is_weak = self->is_plain && rng_below(rng, 2);
    if (self->is_plain)
        return self->is_weak ? WEAK_INCREMENT : PLAIN_INCREMENT;
    return pipelines[INCREMENTS_FROM + (rng_below(rng, 4) > 0)];
}

static const char *request_draw(struct tagged_client *self)
{
    const struct redis_run *run = self->all->run;
    const char *text;
    uint64_t part = (redis_now_us(run) - run->phase_began_us) * FAULT_TAGS /
                    (run->frontend->setup.seconds * UINT64_C(1000000));
    struct tag *tag;

    self->tag = run->phase == FRONTEND_HEALTHY ? FAULT_TAGS : (uint32_t)(part % FAULT_TAGS);
    tag = &self->all->tags[self->tag];
    if (only_counts(self))
        return increment_draw(self);
    text = pipelines[rng_below(&self->client.rng,
                               self->tag % 2 ? PROGRAMS : sizeof pipelines / sizeof *pipelines)];
    if (strstr(text, "$n")) {
        self->number = ++tag->sent;
        check(self->number < WRITES_MAX);
        tag->writes[self->number] =
            (struct tagged_write){.outcome = OUTCOME_UNKNOWN, .has_entries = strstr(text, "$s")};
    }
    return text;
}

static void request(void *data, uint64_t number)
{
    struct tagged_client *self = data;
    struct redis_run *run = self->all->run;
    struct tag *tag;

    (void)number;
    if (self->requests == 0 || run->phase == FRONTEND_STOP) {
        redis_client_disconnect(&self->client);
        self->is_active = false;
        run->busy -= 1;
        return;
    }
    self->requests -= 1;
    self->number = 0;
    self->has_failed = self->is_plain = self->is_weak = false;
    redis_client_roam(&self->client);
    if (run->phase == FRONTEND_FINAL) {
        pipeline_send(self, only_counts(self) ? "mget $c" : "hkeys $h|smembers $s|mget $0 $1 $2");
        return;
    }
    pipeline_send(self, request_draw(self));
    tag = &self->all->tags[self->tag];
    self->link = tag->writes[self->number].link = self->client.link;
    if (!self->is_plain)
        tag->links[tag->link_count++] = self->link;
}

static uint32_t requests_of(const struct redis_run *run, uint32_t client)
{
    if (run->phase == FRONTEND_FINAL)
        return client == 0 ? READS_MAX : 0;
    if (run->phase == FRONTEND_HEALTHY)
        return HEALTHY_REQUESTS;
    return run->phase == FRONTEND_FAULTS ? FAULT_BEATS : 0;
}

void redis_tagged_start(struct redis_tagged *all)
{
    struct redis_run *run = all->run;
    const struct frontend_setup *setup = &run->frontend->setup;

    if (!setup->has_tags || run->flushes_all)
        return;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct tagged_client *self = &all->clients[i];

        self->requests = requests_of(run, i);
        if (self->is_active)
            continue;
        self->tag = 0;
        self->is_active = true;
        run->busy += 1;
        schedule(self);
    }
}

struct redis_tagged *redis_tagged_new(struct redis_run *run)
{
    struct redis_tagged *all = memory_new(sizeof *all);

    all->run = run;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct tagged_client *self = &all->clients[i];

        self->all = all;
        self->client = (struct redis_client){
            .ports = &run->ports, .database = 1, .reply = on_reply, .data = self};
        rng_init(&self->client.rng, rng_mix(run->frontend->setup.seed ^ 0x7a6) + i);
    }
    return all;
}

void redis_tagged_free(struct redis_tagged *all)
{
    for (uint32_t i = 0; i < CLIENTS; i++)
        redis_client_done(&all->clients[i].client);
    free(all);
}
