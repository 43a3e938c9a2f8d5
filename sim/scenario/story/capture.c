// SPDX-License-Identifier: Apache-2.0
// Records a cluster. After each step of the simulator, it notes what arrived and looks at the node
// that took the step. A node is described as it sees itself, by its own topology and its own view
// of the members.
#include "sim/scenario/story/stage.h"

#include "base/err.h"
#include "base/json.h"
#include "base/plural.h"
#include "base/text.h"
#include "node/data/repair.h"
#include "sim/cluster/world/inside.h"

#include <assert.h>

static_assert((int)STAGE_NODES_MAX <= (int)RECORDING_NODES_MAX, "every node can be recorded");

// The creation of the cluster is not recorded.
static bool is_recording(const struct stage *stage)
{
    return stage->recording && stage->sim && stage->sim->stepped;
}

// ---- values

enum { VALUE_SHOWN_MAX = 256, ITEMS_SHOWN_MAX = 8 };

static void clock_member_add(const struct stage *stage, const char *name, const struct clock *clock,
                             struct buffer *out)
{
    json_name(out, name);
    buffer_add_u8(out, '"'); // a clock needs no escapes
    say_clock(stage, clock, out);
    buffer_add_u8(out, '"');
}

static void dot_add(const struct stage *stage, struct dot dot, struct buffer *out)
{
    json_name(out, "dot");
    buffer_add_u8(out, '"');
    say_dot(stage, dot, out);
    buffer_add_u8(out, '"');
}

// Text is recorded as it was typed, and anything else as a scenario shows it.
static void versions_add(const struct stage *stage, const struct version *versions, uint32_t count,
                         struct buffer *out)
{
    json_open(out, "versions", '[');
    for (const struct version *one = NULL; (one = say_next_version(stage, versions, count, one));) {
        struct buffer shown = {0};

        if (one->value.size > VALUE_SHOWN_MAX || !text_is_printable(one->value))
            say_value(stage, one->value, &shown);
        json_open(out, NULL, '{');
        dot_add(stage, one->dot, out);
        recording_string(out, "value", shown.size ? buffer_slice(&shown) : one->value);
        json_close(out, '}');
        buffer_done(&shown);
    }
    json_close(out, ']');
}

// ---- nodes

static const char *role_of(const struct stage *stage, uint32_t node, uint32_t shard)
{
    const struct topology *topology = node_topology(host_node(stage->sim, node));
    int member = topology_member(topology, host_member(stage->sim, node)->id);

    if (topology_rank(topology, shard, member) >= 0)
        return "owner";
    if (topology_heir_rank(topology, shard, member) >= 0 ||
        (member >= 0 && topology_newcomer(topology, shard) == member))
        return "pending";
    return store_clock(host_store(stage->sim, node), shard)->count ? "fallback" : "";
}

static void replica_add(struct stage *stage, uint32_t node, struct slice name, struct buffer *out)
{
    struct store *store = host_store(stage->sim, node);
    struct store_view view;
    struct key key;
    int err = key_make(stage->topology->seed, store_shards(store), slice_of_text("b"), name, &key);

    if (!err)
        err = store_read(store, &key, &stage->recording->arena, &view);
    json_open(out, NULL, '{');
    if (!err) {
        json_number(out, "shard", key.shard);
        clock_member_add(stage, "clock", store_clock(store, key.shard), out);
        versions_add(stage, view.object.versions, view.object.count, out);
    }
    json_close(out, '}');
}

static void data_add(struct stage *stage, uint32_t node, struct buffer *out)
{
    const struct topology *topology = node_topology(host_node(stage->sim, node));
    struct recording *recording = stage->recording;

    if (!topology || topology->shards != store_shards(host_store(stage->sim, node)))
        return;
    if (topology->shards > RECORDING_SHARDS_MAX) {
        recording->excess = "the explorer shows at most 32 shards";
        return;
    }
    json_number(out, "epoch", topology->epoch);
    json_number(out, "n", topology->replicas);
    json_open(out, "shards", '[');
    for (uint32_t shard = 0; shard < topology->shards; shard++)
        json_string(out, NULL, slice_of_text(role_of(stage, node, shard)));
    json_close(out, ']');
    json_open(out, "replicas", '[');
    for (uint32_t i = 0; i < recording->key_count; i++)
        replica_add(stage, node, buffer_slice(&recording->keys[i]), out);
    json_close(out, ']');
}

static void node_add(struct stage *stage, uint32_t node)
{
    static const char *const states[] = {
        [HOST_DOWN] = "down", [HOST_UP] = "up", [HOST_PAUSED] = "paused"};
    struct sim *sim = stage->sim;
    struct buffer *out = recording_node_begin(stage->recording, node);

    json_text(out, "state", sim->hosts[node].life ? states[host_state(sim, node)] : "spare");
    json_open(out, "cut", '[');
    for (uint32_t to = 0; to < sim_nodes(sim); to++) {
        if (!wire_of(sim, node, to)->cut)
            continue;
        json_comma(out);
        buffer_add_format(out, "%u", to + 1);
    }
    json_close(out, ']');
    if (host_node(sim, node)) {
        json_open(out, "sees", '[');
        for (uint32_t other = 0; other < sim_nodes(sim); other++) {
            enum member_state state = other == node ? MEMBER_ALIVE : rumor_state(sim, node, other);

            json_string(out, NULL, slice_of_text(member_state_name(state)));
        }
        json_close(out, ']');
        data_add(stage, node, out);
    }
    recording_node_end(stage->recording, node);
}

void capture_flush(struct stage *stage)
{
    if (stage->pool)
        gossip_pool_flush(stage->pool);
    if (!is_recording(stage))
        return;
    for (uint32_t node = 0; node < sim_nodes(stage->sim) && !stage->recording->excess; node++)
        node_add(stage, node);
    recording_frame(stage->recording, sim_now_us(stage->sim));
}

// ---- messages

// Nodes compare their wall clocks all the time, and no lesson is about that.
static bool is_shown(enum message_kind kind)
{
    return kind != MESSAGE_CLOCK_GET && kind != MESSAGE_CLOCK;
}

// A connection delivers in order, so this pairs each arrival with its departure.
static uint64_t message_id(uint64_t connection, enum message_kind kind)
{
    return connection * MESSAGE_KIND_COUNT + kind;
}

static const char *kind_of(const struct message *message)
{
    if (sim_is_read_repair(message))
        return "read_repair";
    if (message->kind == MESSAGE_READ && slice_is(message->replica.bucket, BUCKET_PROPERTIES))
        return "read_properties";
    if (message->kind == MESSAGE_APPLY && message->replica.guest)
        return "apply_fallback";
    if (message->kind == MESSAGE_APPLY && !message->replica.delta.count)
        return "apply_delete";
    return message_name(message->kind);
}

static void page_add(struct stage *stage, struct reader reader, struct buffer *out)
{
    struct page page;

    if (page_decode(&reader, &stage->recording->arena, &page))
        return;
    json_text(out, "detail", count_of(page.count, "key").text);
    clock_member_add(stage, "context", &page.context, out);
    json_open(out, "items", '[');
    for (uint32_t i = 0; i < page.count && i < ITEMS_SHOWN_MAX; i++) {
        json_open(out, NULL, '{');
        recording_string(out, "key", page.items[i].key);
        versions_add(stage, page.items[i].object.versions, page.items[i].object.count, out);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void offers_add(const struct stage *stage, const struct offers *offers, struct buffer *out)
{
    json_open(out, "clocks", '[');
    for (uint32_t i = 0; i < offers->count; i++) {
        if (!offers->items[i].clock.count)
            continue;
        json_open(out, NULL, '{');
        json_number(out, "shard", offers->items[i].shard);
        clock_member_add(stage, "clock", &offers->items[i].clock, out);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void fields_add(struct stage *stage, const struct message *message, struct buffer *out)
{
    if (message->err) {
        json_text(out, "detail", err_code(message->err));
    } else if (message->kind == MESSAGE_APPLY) {
        recording_string(out, "key", message->replica.key);
        versions_add(stage, message->replica.delta.versions, message->replica.delta.count, out);
        clock_member_add(stage, "context", &message->replica.delta.context, out);
    } else if (message->kind == MESSAGE_READ) {
        recording_string(out, "key", message->replica.key);
    } else if (message->kind == MESSAGE_FORWARD) {
        json_text(out, "detail", method_name(message->request->method));
        recording_string(out, "key", message->request->key);
    } else if (message->kind == MESSAGE_OBJECT) {
        versions_add(stage, message->object.versions, message->object.count, out);
    } else if (message->kind == MESSAGE_OFFER) {
        offers_add(stage, message->offers, out);
    } else if (message_has(message, BODY_PAGE) && message->payload.size) {
        page_add(stage, reader_of(message->payload), out);
    }
}

void capture_message(struct stage *stage, uint32_t from, uint32_t to, const struct message *message)
{
    const struct wire *wire = wire_of(stage->sim, from, to);
    struct recorded_message sent = {.from = from + 1, .to = to + 1, .is_blocked = wire->cut};
    struct buffer fields = {0};

    if (!is_recording(stage) || !is_shown(message->kind))
        return;
    sent.kind = kind_of(message);
    // A message that the scenario loses on purpose gets an ID that never arrives.
    sent.id = stage->sim->settings.loss ? UINT32_MAX : message_id(wire->connection, message->kind);
    fields_add(stage, message, &fields);
    sent.fields = buffer_slice(&fields);
    recording_message(stage->recording, &sent);
    buffer_done(&fields);
}

// A message is lost if its connection or the receiving process has ended meanwhile.
static bool was_delivered(const struct sim *sim, const struct happening *happening)
{
    const struct wire *wire = wire_of(sim, happening->other, happening->host);

    return host_node(sim, happening->host) && happening->number == wire->connection &&
           wire->life == sim->hosts[happening->host].life;
}

static void arrival_add(struct stage *stage, const struct happening *happening)
{
    struct recorded_message arrival = {.has_arrived = true, .to = happening->host + 1};

    if (happening->kind == HAPPEN_MESSAGE && is_shown(happening->message) &&
        was_delivered(stage->sim, happening)) {
        arrival.kind = message_name(happening->message);
        arrival.from = happening->other + 1;
        arrival.id = message_id(happening->number, happening->message);
    } else if (happening->kind == HAPPEN_REQUEST && host_node(stage->sim, happening->host)) {
        arrival.kind = "request";
        arrival.id = happening->number;
    } else if (happening->kind == HAPPEN_REPLY) {
        arrival = (struct recorded_message){true, "reply", .from = happening->host + 1};
    }
    if (arrival.kind)
        recording_message(stage->recording, &arrival);
}

static void stepped(void *data, uint32_t node, const struct happening *happening)
{
    struct stage *stage = data;
    struct recording *recording = stage->recording;
    uint64_t replies = sim_counts(stage->sim)->traffic[SIM_TRAFFIC_REPLY].count;

    if (happening && happening->kind == HAPPEN_MESSAGE && !is_shown(happening->message) &&
        !recording->events.size && recording->replies == replies)
        return;
    if (happening)
        arrival_add(stage, happening);
    for (; recording->replies < replies; recording->replies++)
        recording_message(recording, &(struct recorded_message){.kind = "reply", .from = node + 1});
    if (!recording->excess)
        node_add(stage, node);
    recording_frame(recording, sim_now_us(stage->sim));
}

void capture_begin(struct stage *stage)
{
    if (!stage->recording)
        return;
    stage->recording->start_us = sim_now_us(stage->sim);
    stage->recording->replies = sim_counts(stage->sim)->traffic[SIM_TRAFFIC_REPLY].count;
    stage->sim->stepped = stepped;
}

// ---- the client

void capture_request(struct stage *stage, const struct asked *asked, const struct request *request)
{
    struct recorded_message sent = {.kind = "request", .to = asked->node + 1, .id = asked->ticket};
    struct buffer *event;

    if (!is_recording(stage))
        return;
    event = recording_event(stage->recording, "request");
    json_number(event, "ticket", asked->ticket);
    json_close(event, '}');
    sent.detail = slice_of_text(method_name(request->method));
    recording_message(stage->recording, &sent);
    capture_flush(stage);
}

// Describes the successful get, put or delete of a recorded key.
static void outcome_add(struct stage *stage, struct asked *asked, const struct reply *reply,
                        struct buffer *out)
{
    struct recording *recording = stage->recording;
    struct clock context = clock_in(&recording->arena);
    const struct history_entry entry = {.ticket = asked->ticket,
                                        .key = (uint32_t)recording_key(recording, &asked->words),
                                        .began_us = asked->began_us,
                                        .ended_us = sim_now_us(stage->sim),
                                        .replicas = reply->method == METHOD_GET ? reply->kv.replies
                                                                                : reply->kv.acks,
                                        .is_strict = phrase_flag(&asked->words, "strict"),
                                        .dot = reply->kv.dot,
                                        .has_value = reply->method == METHOD_PUT};

    if (token_decode(reply->kv.token, slice_of_text("b"), buffer_slice(&recording->keys[entry.key]),
                     &context))
        return;
    json_number(out, "replicas", entry.replicas);
    clock_member_add(stage, "context", &context, out);
    if (reply->method == METHOD_GET) {
        versions_add(stage, reply->kv.versions, reply->kv.version_count, out);
        history_read(&recording->history, &entry, &context, stage->topology->replicas, out);
    } else if (entry.dot.counter) {
        dot_add(stage, entry.dot, out);
        history_write(&recording->history, &entry, &context, out);
    }
}

void capture_reply(struct stage *stage, struct asked *asked, const struct reply *reply)
{
    struct buffer *event;

    if (!is_recording(stage))
        return;
    event = recording_event(stage->recording, "reply");
    json_number(event, "ticket", asked->ticket);
    recording_string(event, "text", buffer_slice(&asked->text));
    if (!reply || reply->err)
        json_bool(event, "failed", true);
    else if (recording_key(stage->recording, &asked->words) >= 0)
        outcome_add(stage, asked, reply, event);
    json_close(event, '}');
}
