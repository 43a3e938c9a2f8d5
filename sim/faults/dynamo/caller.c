// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/dynamo/caller.h"

#include "base/check.h"
#include "node/data/hash.h"
#include "sim/cluster/world/host.h"

#include <inttypes.h>

struct sent {
    struct call call;
    struct caller *caller;
    caller_then *then;
    void *data;
};

void caller_init(struct caller *caller, struct frontend *frontend)
{
    *caller = (struct caller){.frontend = frontend, .model.verdict = frontend->setup.verdict};
    check(sim_nodes(frontend->setup.sim) <= CALLER_NODES_MAX);
    for (uint32_t node = 0; node < CALLER_NODES_MAX; node++) {
        caller->servers[node] = (struct server){.frontend = frontend, .node = node};
        rng_init(&caller->servers[node].rng, rng_mix(rng_mix(frontend->setup.seed) + node));
    }
}

void caller_done(struct caller *caller)
{
    model_clear(&caller->model);
    arena_done(&caller->arena);
}

// The workload sends valid requests only, so these are the validation errors that it can meet.
static void validation_check(const struct call *call, struct verdict *verdict)
{
    if (call_failed_with(call, "Validation", "") && !call_failed_with(call, "", "already") &&
        !call_failed_with(call, "", "index"))
        verdict_add(verdict, VERDICT_DYNAMO, "call %" PRIu32 ": a valid %s was rejected",
                    call->number, call->kind->operation);
}

static void responded(void *who, const struct dynamo_response *response)
{
    struct sent *sent = who;
    struct caller *caller = sent->caller;
    struct call *call = &sent->call;
    struct sim *sim = caller->frontend->setup.sim;
    struct slice text = response->body;
    struct arena arena = {0};
    struct json *body = NULL;

    if (caller->servers[call->node].is_ending)
        text = slice_of_text("{}");
    else
        call->status = response->status;
    check(!text.size || json_read(&arena, text, &body) == 0);
    sim_mark(sim, 'y', call->number, hash_64(text));
    sim_tell(sim, (int)call->node, "call %" PRIu32 " returns %d %.*s", call->number, call->status,
             (int)text.size, text.size ? (const char *)text.data : "");
    call->body = body;
    call->ended = sim_now_us(sim);
    call->kind->record(call, &caller->model);
    validation_check(call, caller->model.verdict);
    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        if (call->writers[key])
            caller->writers[call->table][key] = call->writers[key];
    }
    caller->frontend->done += call->status == 200;
    if (call->status == 200 && call->kind == call_kind_find("TransactWriteItems"))
        probe_hit(sim, PROBE_TRANSACTED);
    caller->serving--;
    sent->then(sent->data, call);
    call->body = NULL;
    arena_done(&arena);
}

static void body_write(const struct call *call, struct buffer *out)
{
    buffer_add_u8(out, '{');
    call->kind->request(call, out);
    buffer_add_u8(out, '}');
    for (size_t i = 0; i < out->size; i++)
        out->data[i] = out->data[i] == '\'' ? '"' : out->data[i];
}

static void arrived(void *data, uint64_t number)
{
    struct sent *sent = data;
    struct caller *caller = sent->caller;
    struct call *call = &sent->call;
    struct sim *sim = caller->frontend->setup.sim;
    struct dynamo_request request = {.now_ms = host_wall_ms(sim, call->node),
                                     .random = rng_mix(number)};
    struct buffer body = {0};

    if (!host_node(sim, call->node)) {
        sent->then(sent->data, call);
        return;
    }
    body_write(call, &body);
    request.expiry_ms = node_expiry_ms(host_node(sim, call->node));
    request.body = buffer_slice(&body);
    request.target =
        slice_of_text(arena_text(&caller->arena, "DynamoDB_20120810.%s", call->kind->operation));
    sim_tell(sim, (int)call->node, "call %" PRIu32 " is %s %.*s", call->number,
             call->kind->operation, (int)body.size, (const char *)body.data);
    call->began = sim_now_us(sim);
    caller->serving++;
    call->is_local = caller->frontend->setup.is_local;
    dynamo_begin(server_open(&caller->servers[call->node]), &request, responded, sent);
    buffer_done(&body);
}

void caller_send(struct caller *caller, const struct call *call, caller_then *then, void *data)
{
    struct sent *sent = arena_alloc(&caller->arena, sizeof *sent);

    *sent = (struct sent){*call, caller, then, data};
    sent->call.number = ++caller->calls;
    caller->frontend->operations++;
    frontend_send(caller->frontend, call->node,
                  (struct frontend_call){arrived, sent, sent->call.number});
}
