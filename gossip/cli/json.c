// SPDX-License-Identifier: Apache-2.0
#include "gossip/cli/report.h"

#include "base/err.h"
#include "base/json.h"
#include "base/text.h"
#include "node/data/status.h"

static void add_text(struct buffer *out, const char *name, const char *text)
{
    json_string(out, name, slice_of_text(text));
}

static void add_node(struct buffer *out, const struct node_meta *meta)
{
    add_text(out, "name", meta->name);
    add_text(out, "zone", meta->zone);
    add_text(out, "host", meta->host);
    add_text(out, "client_address", meta->client_address);
    add_text(out, "peer_address", meta->peer_address);
    add_text(out, "build", meta->build);
    json_id(out, "cluster", meta->cluster);
    json_id(out, "digest", meta->digest);
    json_number(out, "epoch", meta->epoch);
    json_number(out, "shards", meta->shards);
    json_number(out, "weight", meta->weight);
    if (meta->processes)
        json_number(out, "processes", meta->processes);
    if (meta->disk_stalled)
        json_bool(out, "disk_stalled", true);
    if (meta->slow && meta->slow < SLOW_REASONS)
        json_text(out, "slow_cause", slow_reason_words[meta->slow]);
}

static void add_load(struct buffer *out, const struct node_load *load)
{
    json_number(out, "keys", load->keys);
    json_number(out, "bytes", load->bytes);
    json_number(out, "repair_debt", load->unknown);
    json_number(out, "in_flight", load->in_flight);
}

static void add_tags(struct buffer *out, const struct tags *tags)
{
    json_open(out, "tags", '{');
    for (size_t i = 0; i < tags->count; i++) {
        json_name_given(out, slice_of_text(tags->items[i].name));
        text_add_json(out, slice_of_text(tags->items[i].value));
    }
    json_close(out, '}');
}

static void add_row(struct buffer *out, const struct row *row)
{
    char address[SWIM_ADDRESS_TEXT];

    json_open(out, NULL, '{');
    add_text(out, "id", row->seen->name);
    add_text(out, "address", swim_address_text(&row->seen->address, address));
    add_text(out, "state", member_state_text(row->seen->state));
    json_number(out, "incarnation", row->seen->incarnation);
    json_bool(out, "disputed", row->seen->disputed);
    json_bool(out, "observer", row->observer);
    if (row->has_age)
        json_number(out, "age_ms", row->age_ms);
    if (row->teller && row->teller->rtt_us)
        json_number(out, "rtt_us", row->teller->rtt_us);
    if (row->ack_age_ms) {
        json_number(out, "ack_age_ms", row->ack_age_ms);
        json_number(out, "ack_rtt_ms", row->rtt_ms);
    }
    json_number(out, "accusers", row->accusers);
    if (row->load)
        add_load(out, row->load);
    if (row->tags.count)
        add_tags(out, &row->tags);
    if (row->meta.region[0])
        add_text(out, "region", row->meta.region);
    if (row->meta.region[0] && row->load)
        json_number(out, "lag", row->load->lag);
    if (!row->observer)
        add_node(out, &row->meta);
    json_close(out, '}');
}

static void add_teller(struct buffer *out, const struct report *report, const struct teller *teller)
{
    json_open(out, NULL, '{');
    add_text(out, "address", teller->text);
    add_text(out, "name", report_teller_name(report, teller));
    if (teller->err) {
        add_text(out, "error", err_code(teller->err == ERR_AGAIN ? ERR_NOT_FOUND : teller->err));
    } else {
        if (teller->rtt_us)
            json_number(out, "rtt_us", teller->rtt_us);
        json_number(out, "answer_us", teller->took_us);
    }
    json_close(out, '}');
}

static void add_counts(struct buffer *out, const struct report *report)
{
    json_bool(out, "healthy", report->healthy);
    json_number(out, "asked", report->survey->count);
    json_number(out, "answered", report->survey->answered);
    json_number(out, "count", report->count);
    for (int state = MEMBER_ALIVE; state <= MEMBER_LEFT; state++)
        json_number(out, member_state_text((enum member_state)state), report->counts[state]);
    json_number(out, "observers", report->observers);
    json_number(out, "disputed", report->disputed);
    json_number(out, "absent", report->absent);
    json_number(out, "short_shards", report->short_shards);
    json_number(out, "incomplete", report->incomplete);
    json_number(out, "full_disks", report->full_disks);
    json_number(out, "epoch_min", report->epoch_min);
    json_number(out, "epoch_max", report->epoch_max);
    json_bool(out, "digests_differ", report->digests_differ);
}

void json_write(const struct report *report, struct buffer *out)
{
    json_open(out, NULL, '{');
    add_counts(out, report);
    json_open(out, "tellers", '[');
    for (size_t i = 0; i < report->survey->count; i++)
        add_teller(out, report, &report->survey->tellers[i]);
    json_close(out, ']');
    json_open(out, "members", '[');
    for (size_t i = 0; i < report->shown_count; i++)
        add_row(out, report->shown[i]);
    json_close(out, ']');
    diagnosis_json(&report->diagnosis, out);
    buffer_add_format(out, "}\n");
}
