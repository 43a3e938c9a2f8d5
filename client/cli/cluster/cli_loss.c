// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_loss.h"

#include "base/plural.h"
#include "base/text.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_sizes.h"
#include "client/cli/cli_suggest.h"
#include "client/cli/cluster/cli_plan_inline.h"
#include "node/data/group.h"
#include "node/dynamo/dynamo.h"

enum { COUNT_POLLS = 30, COUNT_POLL_MS = 100 };

// ---- what else is in the lost shards ------------------------------------------------------------

static bool key_is_lost(const struct loss_summary *summary, const char *bucket, struct slice name)
{
    const struct topology *topology = summary->report->topology;
    struct key key;

    return !key_make(topology->seed, topology->shards, slice_of_text(bucket), name, &key) &&
           shard_set_has(&summary->lost, key.shard);
}

static bool defaults_are_lost(const struct loss_summary *summary)
{
    return key_is_lost(summary, BUCKET_PROPERTIES, slice_of_text(BUCKET_DEFAULTS));
}

static bool tables_are_lost(const struct loss_summary *summary)
{
    struct buffer key = {0};
    bool is_lost;

    group_encode(slice_of_text(DYNAMO_TABLES_GROUP), (struct slice){0}, &key);
    is_lost = key_is_lost(summary, DYNAMO_TABLES_BUCKET, buffer_slice(&key));
    buffer_done(&key);
    return is_lost;
}

void loss_find_buckets(struct loss_summary *summary, struct quorate_client *client)
{
    struct sizes_count count = {.ask = ask_of(METHOD_SIZES, 0)};
    bool more = true;

    for (uint32_t polls = 1; more; polls++) {
        struct quorate_result *result;
        const struct reply *page =
            sizes_poll(client, &count, &result) ? NULL : result_reply_of(result);
        bool must_wait = page && page->sizes.is_estimate && polls < COUNT_POLLS;

        for (uint32_t i = 0; page && !must_wait && i < page->sizes.count; i++) {
            struct slice name = arena_copy(summary->report->arena, page->sizes.items[i].bucket);

            count.ask.request.list.behind = name;
            if (bucket_is_internal(name) || !key_is_lost(summary, BUCKET_PROPERTIES, name))
                continue;
            buffer_add_u8(&summary->names, (uint8_t)name.size);
            buffer_add_slice(&summary->names, name);
        }
        summary->may_omit_names |= !page || (!must_wait && page->sizes.is_estimate);
        more = must_wait || (page && page->more && page->sizes.count);
        quorate_result_free(result);
        if (must_wait)
            cli_pause(COUNT_POLL_MS);
    }
}

// ---- the remaining steps ------------------------------------------------------------------------

static void step_add(struct cli *cli, struct buffer *json, const char *text, const char *command)
{
    if (!json) {
        output_painted(&cli->output, COLOUR_DIM, "next    ");
        output_format(&cli->output, "%s: %s\n", text, command);
        return;
    }
    json_open(json, NULL, '{');
    json_text(json, "text", text);
    json_text(json, "command", command);
    json_close(json, '}');
}

// No backup can finish a restore point while a shard is lost, so the present time selects the last
// point before the loss.
const char *loss_restore_command(const struct loss_summary *summary)
{
    struct buffer time = {0};
    const char *command;

    time_text(&time, summary->report->wall_ms);
    buffer_add_u8(&time, 0);
    command = suggest_command("restore BACKUP --shards %s --at %s",
                              shard_set_text(&summary->lost, SHARDS_MAX, summary->report->arena),
                              (const char *)time.data);
    buffer_done(&time);
    return command;
}

static void steps_add(const struct loss_summary *summary, struct cli *cli, struct buffer *json)
{
    if (summary->lost.count)
        step_add(cli, json,
                 "pause the clients, and restore a backup from before the loss, which also undoes "
                 "later deletes (keep this command, because later lists omit recovered shards)",
                 loss_restore_command(summary));
}

static bool is_written_off(const struct cluster_member *member)
{
    return member->view.owner && (!member->is_expected || member->status.disk_is_new);
}

// ---- the output ---------------------------------------------------------------------------------

static void losses_text(const struct loss_summary *summary, struct output *output)
{
    struct arena *arena = summary->report->arena;
    struct buffer text = {0};

    output_labelled(output, "lost", "their keys, except the writes that running nodes still have");
    if (summary->at_risk)
        output_labelled(output, "at risk",
                        arena_text(arena, "up to %s that only other incomplete replicas have",
                                   count_of(summary->at_risk, "acknowledged write").text));
    buffer_add_format(&text, "the properties, if any were set, of ");
    for (struct reader names = reader_of(buffer_slice(&summary->names)); reader_left(&names);) {
        buffer_add_format(&text, "bucket ");
        text_add_shown(&text, reader_slice(&names, reader_u8(&names)));
        buffer_add_format(&text, reader_left(&names) ? ", " : ", and of ");
    }
    buffer_add_format(&text, "some buckets that have %s keys left%c",
                      summary->may_omit_names ? "few or no" : "no", 0);
    output_labelled(output, "lost", (const char *)text.data);
    buffer_done(&text);
    if (defaults_are_lost(summary))
        output_labelled(output, "lost", "the default properties of all buckets ($default)");
    if (tables_are_lost(summary))
        output_labelled(output, "lost",
                        "all DynamoDB table definitions ($tables); restore them, because creating "
                        "a table again hides its surviving items");
    output_labelled(output, "warning",
                    "locks in these shards can be taken again, and their fencing tokens restart");
}

static void write_offs_text(const struct loss_summary *summary, struct output *output)
{
    const struct cluster_report *report = summary->report;
    const char *names = "";

    for (uint32_t i = 0; i < report->count; i++) {
        if (is_written_off(report->sorted[i]))
            names = arena_text(report->arena, "%s%s%s", names, *names ? ", " : "",
                               cluster_member_name(report->sorted[i]));
    }
    if (*names)
        output_labelled(output, "lost",
                        arena_text(report->arena,
                                   "the old disks of %s are written off, with the writes that only "
                                   "they have in any other shard; a node on such a disk exits, and "
                                   "keeps its files",
                                   names));
}

static void summary_text(const struct loss_summary *summary, struct cli *cli, const char *id)
{
    const struct cluster_report *report = summary->report;
    struct output *output = &cli->output;

    if (!summary->lost.count)
        output_format(output, "no shard is lost\n");
    else
        output_format(output, "%s %" PRIu32 " of %s: %s\n",
                      summary->is_accepted ? "accepted: the replicas are complete again for"
                                           : "no member has a complete replica of",
                      summary->lost.count, count_of(report->topology->shards, "shard").text,
                      shard_set_text(&summary->lost, SHARDS_MAX, report->arena));
    if (summary->lost.count)
        losses_text(summary, output);
    if (summary->lost.count || summary->is_continued)
        write_offs_text(summary, output);
    if (summary->lost.count && !summary->is_accepted) {
        output_labelled(output, "first",
                        "look for the disks, unmounted volumes, disk images, files that --rebuild "
                        "set aside, and removed nodes that still run; any complete replica brings "
                        "its shard back");
        output_format(output, "to give up their data: %s\n",
                      suggest_command("cluster accept-loss --confirm %s", id));
    }
    if (summary->is_continued)
        output_labelled(output, "next",
                        "restore the shards that an earlier run has recovered, with the command "
                        "that was printed together with this ID");
    if (summary->lost.count || summary->is_continued)
        steps_add(summary, cli, NULL);
}

static void summary_json(const struct loss_summary *summary, struct cli *cli, const char *id)
{
    struct buffer out = {0};

    json_open(&out, NULL, '{');
    json_text(&out, "lost_shards",
              shard_set_text(&summary->lost, SHARDS_MAX, summary->report->arena));
    json_number(&out, "shards_lost", summary->lost.count);
    if (summary->lost.count)
        json_text(&out, "id", id);
    json_bool(&out, "accepted", summary->is_accepted);
    json_bool(&out, "continued", summary->is_continued);
    json_number(&out, "writes_at_risk", summary->at_risk);
    json_open(&out, "written_off", '[');
    for (uint32_t i = 0; i < summary->report->count; i++) {
        if ((summary->lost.count || summary->is_continued) &&
            is_written_off(summary->report->sorted[i]))
            json_text(&out, NULL, cluster_member_name(summary->report->sorted[i]));
    }
    json_close(&out, ']');
    json_open(&out, "buckets", '[');
    for (struct reader names = reader_of(buffer_slice(&summary->names)); reader_left(&names);) {
        json_open(&out, NULL, '{');
        json_bytes(&out, (struct json_bytes){"bucket", "bucket_encoding", false},
                   reader_slice(&names, reader_u8(&names)));
        json_close(&out, '}');
    }
    json_close(&out, ']');
    json_bool(&out, "buckets_approximate", summary->may_omit_names);
    json_bool(&out, "defaults", defaults_are_lost(summary));
    json_bool(&out, "tables", tables_are_lost(summary));
    json_open(&out, "steps", '[');
    if (summary->lost.count || summary->is_continued)
        steps_add(summary, cli, &out);
    json_close(&out, ']');
    output_object(&cli->output, &out);
}

void loss_show(const struct loss_summary *summary, struct cli *cli)
{
    const char *id = arena_text(summary->report->arena, "%016" PRIx64, summary->id);

    if (cli->format == FORMAT_JSON)
        summary_json(summary, cli, id);
    else
        summary_text(summary, cli, id);
}
