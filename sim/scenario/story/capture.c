// SPDX-License-Identifier: Apache-2.0
// Records a cluster. After each step of the simulator, it notes what arrived and looks at the node
// that took the step. A node is described as it sees itself, by its own topology and its own view
// of the members.
#include "sim/scenario/story/stage.h"

#include "base/err.h"
#include "base/json.h"
#include "base/plural.h"
#include "sim/cluster/world/inside.h"

#include <assert.h>

static_assert((int)STAGE_NODES_MAX <= (int)RECORDING_NODES_MAX, "every node can be recorded");

// The creation of the cluster is not recorded.
static bool is_recording(const struct stage *stage)
{
    return stage->recording && stage->sim && stage->sim->stepped;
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

// Moves the text into a member.
static void text_move(struct buffer *out, const char *name, struct buffer *text)
{
    recording_string(out, name, buffer_slice(text));
    text->size = 0;
}

static void replica_add(struct stage *stage, uint32_t node, struct slice name, struct buffer *out)
{
    struct store *store = host_store(stage->sim, node);
    struct buffer text = {0};
    struct store_view view;
    struct key key;
    int err = key_make(stage->topology->seed, store_shards(store), slice_of_text("b"), name, &key);

    if (!err)
        err = store_read(store, &key, &stage->recording->arena, &view);
    json_open(out, NULL, '{');
    if (!err) {
        json_number(out, "shard", key.shard);
        say_clock(stage, store_clock(store, key.shard), &text);
        text_move(out, "clock", &text);
        say_versions(stage, view.object.versions, view.object.count, &text);
        text_move(out, "versions", &text);
    }
    json_close(out, '}');
    buffer_done(&text);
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

static void detail_add(struct stage *stage, const struct message *message, struct buffer *out)
{
    struct reader reader = reader_of(message->payload);
    struct page page;

    if (message->err)
        buffer_add_format(out, "%s", err_code(message->err));
    else if (message->kind == MESSAGE_APPLY && message->replica.delta.count)
        say_versions(stage, message->replica.delta.versions, message->replica.delta.count, out);
    else if (message->kind == MESSAGE_OBJECT && message->object.count)
        say_versions(stage, message->object.versions, message->object.count, out);
    else if (message_has(message, BODY_PAGE) && message->payload.size &&
             page_decode(&reader, &stage->recording->arena, &page) == 0)
        buffer_add_format(out, "%s", count_of(page.count, "key").text);
}

void capture_message(struct stage *stage, uint32_t from, uint32_t to, const struct message *message)
{
    const struct wire *wire = wire_of(stage->sim, from, to);
    struct recorded_message sent = {.from = from + 1, .to = to + 1, .is_blocked = wire->cut};
    struct buffer detail = {0};

    if (!is_recording(stage) || !is_shown(message->kind))
        return;
    sent.kind = kind_of(message);
    // A message that the scenario loses on purpose gets an ID that never arrives.
    sent.id = stage->sim->settings.loss ? UINT32_MAX : message_id(wire->connection, message->kind);
    detail_add(stage, message, &detail);
    sent.detail = buffer_slice(&detail);
    recording_message(stage->recording, &sent);
    buffer_done(&detail);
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

void capture_reply(struct stage *stage, const struct asked *asked)
{
    struct buffer *event;

    if (!is_recording(stage))
        return;
    event = recording_event(stage->recording, "reply");
    json_number(event, "ticket", asked->ticket);
    recording_string(event, "text", buffer_slice(&asked->text));
    json_close(event, '}');
}
