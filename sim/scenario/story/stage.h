// SPDX-License-Identifier: Apache-2.0
// The inside of scenarios: a world, and what a story has given names to.
//
//   scenario.c   the file: prose, commands, outputs; the table of commands
//   stage.c      the world: starting it, time, what its nodes say and send
//   say.c        dots, clocks, objects and sentences as a story shows them
//   calm.c       the same, whoever answers first
//   request.c    clients' commands
//   typed.c      those for counters and groups of records
//   redis.c      Redis clients
//   show.c       commands that look
//   fault.c      commands that break and mend
//   record.c     who owns what: changes, and looking at them
//   gossip.c     the commands for a gossip pool
//   capture.c    what a recording shows of the cluster
#ifndef SIM_SCENARIO_STORY_STAGE_H
#define SIM_SCENARIO_STORY_STAGE_H

#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/cluster/world/phrase.h"
#include "sim/cluster/world/sim.h"
#include "sim/scenario/story/gossip_pool.h"
#include "sim/scenario/story/recording.h"

enum {
    NAMED_LIVES_MAX = 128,
    TOKENS_MAX = 32,
    ASKED_MAX = 32,
    EVENTS_MAX = 256,
    CAUGHT_MAX = 8,
    SETTLE_US = 20000 // after a request: what is under way for it arrives
};

enum { STAGE_NODES_MAX = 9 };

// ---- the stage ----------------------------------------------------------------------------------

// A life of a node's store: n1a, then n1b, ...
struct named_life {
    uint64_t actor;
    uint32_t node;
    char letter;
};

struct token {
    char name[16];
    struct buffer bytes;
};

// A request under way, or answered and not yet told.
struct asked {
    uint64_t ticket;
    uint64_t began_us;
    uint32_t node;
    bool shows_fallbacks;
    bool answered;
    struct phrase words; // of the command
    struct buffer text;  // how it ended
};

// Something that happened since the command began: a sentence that a node logged or a kind of
// message, with how often.
struct stage_event {
    char text[256];
    uint32_t count;
    uint32_t items; // in the pages of messages
    bool logged;
    uint16_t offers[STAGE_NODES_MAX]; // for "offers": to whom, by bits
};

// A message that the story wants to catch, or has caught.
struct caught {
    char name[16];
    uint32_t from;
    uint32_t to;
    enum message_kind kind;
    bool lose;         // it shall not arrive
    uint64_t until_us; // nor shall the later ones of its kind, before this time
    struct buffer frame;
};

struct stage {
    struct sim *sim;
    struct gossip_pool *pool;          // in place of `sim`, after the command `gossip`
    struct recording *recording;       // NULL unless the scenario is being recorded
    char region_text[PHRASE_SIZE_MAX]; // `regions` point into it
    const char *regions[STAGE_NODES_MAX];
    uint32_t apart_us[STAGE_NODES_MAX * STAGE_NODES_MAX];
    struct topology *topology; // the newest record that there was
    struct buffer *out;        // of the command
    struct arena arena;        // of the command
    struct named_life lives[NAMED_LIVES_MAX];
    uint32_t life_count;
    struct token tokens[TOKENS_MAX];
    uint32_t token_count;
    struct asked asked[ASKED_MAX];
    uint32_t asked_count;
    struct stage_event events[EVENTS_MAX];
    uint32_t event_count;
    struct caught caught[CAUGHT_MAX];
    uint32_t caught_count;
    struct stage_client *clients; // of Redis, a list
    uint64_t tickets;
    bool tell_items;   // what pages carry, item by item
    bool trace;        // all that happens is told, in the order of time
    uint64_t began_us; // of the command
    char wrong[200];   // what is wrong with the script

    bool is_declining[STAGE_NODES_MAX]; // the requests to each node share a connection
};

// Runs more commands, as scenario_run does. A stage begins as zeroed memory from the heap.
bool stage_run(struct stage *stage, struct slice text, struct buffer *out);
void stage_done(struct stage *stage);

// The script is wrong: said once, the first time.
void stage_wrong(struct stage *stage, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

// Reads "n3": an index. A wrong one, or NULL, is the script's fault, and gives 0.
uint32_t stage_node(struct stage *stage, const char *word);

// Reads "200us", "10ms", "2s", "5m": microseconds.
uint64_t stage_time(struct stage *stage, const char *word);
uint64_t stage_number(struct stage *stage, const char *word, uint64_t most);

void stage_pass(struct stage *stage, uint64_t us);

// A process has started: a new life begins.
void stage_note_life(struct stage *stage, uint32_t node);

// The newest record of all nodes is the stage's.
void stage_follow(struct stage *stage);

// Tells what happened since the command began: sentences, and messages if wanted.
// With `items` on the command line also what the pages carry.
void stage_tell_events(struct stage *stage, bool messages);

// NULL when the owners are equal and nothing is left to do; else what is not so yet.
const char *stage_unequal(struct stage *stage);

// A client sends a request, as the command says: `via=`, `async`, `unsettled`. Tells the answer.
void stage_ask(struct stage *stage, struct phrase *words, const struct request *request);

// The parts of stage_ask. stage_asked_new returns NULL if the script is wrong.
struct asked *stage_asked_new(struct stage *stage, const struct phrase *words, uint32_t node,
                              enum method method);
struct asked *stage_asked(struct stage *stage, uint64_t ticket); // or NULL
void stage_report(struct stage *stage, struct asked *asked, bool async, bool settle);

// Redis clients. The first two are calls of the world.
bool stage_clients_resume(void *data, uint32_t node);
void stage_clients_reply(void *data, uint64_t ticket, const struct reply *reply);
void stage_clients_close(struct stage *stage, uint32_t node); // its process has ended
void stage_clients_free(struct stage *stage);

void stage_show_record(struct stage *stage);
void stage_until_settled(struct stage *stage, uint64_t end_us);

// ---- showing ------------------------------------------------------------------------------------

void say_dot(const struct stage *stage, struct dot dot, struct buffer *out);
void say_clock(const struct stage *stage, const struct clock *clock, struct buffer *out);
void say_versions(const struct stage *stage, const struct version *versions, uint32_t count,
                  struct buffer *out);

// The version after `last` (NULL: the first) in the order in which they are shown, or NULL.
const struct version *say_next_version(const struct stage *stage, const struct version *list,
                                       uint32_t count, const struct version *last);

// Puts the lines behind `from` that differ only in the numbers of nodes in the order of these.
void say_calmly(struct buffer *out, size_t from);

// A sentence of a node without what may change at will: times, positions, stamps.
void say_sentence(struct slice sentence, struct buffer *out);

// Of records in typed buckets (typed.c).
void say_value(const struct stage *stage, struct slice value, struct buffer *out);
void say_total(const struct version *versions, uint32_t count, struct buffer *out);
void say_group(const struct stage *stage, const struct reply *reply, struct buffer *out);

// The bucket and key that a command names, and the value that it gives; good for the command.
void stage_name(struct stage *stage, struct phrase *words, struct slice *out_bucket,
                struct slice *out_key);
struct slice stage_value(struct stage *stage, struct phrase *words);
void request_make(struct stage *stage, struct phrase *words, enum method method,
                  struct request *out);

// ---- recording: these do nothing unless stage->recording is set ---------------------------------

// Starts to record the cluster, which has just been created.
void capture_begin(struct stage *stage);

// Ends the current frame. Call it before time passes.
void capture_flush(struct stage *stage);

void capture_message(struct stage *stage, uint32_t from, uint32_t to,
                     const struct message *message);
void capture_request(struct stage *stage, const struct asked *asked, const struct request *request);

// `reply` is NULL if the connection failed.
void capture_reply(struct stage *stage, struct asked *asked, const struct reply *reply);

// ---- commands -----------------------------------------------------------------------------------

typedef void command(struct stage *stage, struct phrase *words);

command scene_cluster, scene_run, scene_pass, scene_until;
command scene_put, scene_get, scene_del, scene_expire, scene_wait, scene_bucket, scene_load,
    scene_forge;
command scene_add, scene_group, scene_redis;
command scene_show, scene_status;
command scene_cut, scene_mend, scene_isolate, scene_oneway, scene_reset, scene_heal, scene_slow;
command scene_stop, scene_start, scene_power, scene_empty, scene_save, scene_restore, scene_readmit,
    scene_pause, scene_resume, scene_damage, scene_wall, scene_stall, scene_hang, scene_full,
    scene_room, scene_rot, scene_hide, scene_unhide;
command scene_slander, scene_plan;
command scene_catch, scene_lose, scene_deliver;
command scene_gossip;

// The command of this name for a gossip pool, or NULL.
command *gossip_command(const char *name);

// A reply has come.
void request_answered(void *data, uint64_t ticket, const struct reply *reply);
void request_refused(void *data, uint64_t ticket);
void request_closed(void *data, uint32_t node);

#endif
