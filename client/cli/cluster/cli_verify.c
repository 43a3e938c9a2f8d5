// SPDX-License-Identifier: Apache-2.0
// verify: asks every member for the clock, the counts and the digest of each replica that it holds,
// and compares. It looks again until every shard has passed (cli_verify_judge.c), or the time that
// it was given is over.
#include "client/cli/cluster/cli_verify.h"
#include "base/check.h"
#include "base/err.h"
#include "base/plural.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_record.h"
#include "client/lib/api.h"
#include "client/quorate_plan.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>
#include <uv.h>

static struct verify_options {
    int64_t shard; // -1: all
    uint32_t wait_ms, keys_shown;
} verify_options = {.shard = -1};

static const struct option_row rows[] = {
    {"shard", "NUMBER", "Verify only this shard", option_number,
     OPTION_AT(struct verify_options, shard), NULL, 0, SHARDS_MAX - 1, .repeat = OPTION_ONCE},
    {"wait", "TIME", "How long to wait for replicas to converge", option_time,
     OPTION_AT(struct verify_options, wait_ms), "2s", 1, 24 * 3600 * 1000, .repeat = OPTION_LAST},
    {"keys", "COUNT", "Differing keys to show per shard", option_number,
     OPTION_AT(struct verify_options, keys_shown), "10", 0, UINT32_MAX, .repeat = OPTION_LAST},
    {0},
};

const struct option_table verify_table = {.rows = rows, .into = &verify_options};

// The keys of a busy shard differ because of the writes in flight, so they are not listed.
static int keys_list(struct verify *verify, uint32_t shard, struct shard_keys *out)
{
    *out = (struct shard_keys){0};
    if (verify->table[shard].trouble == verify_busy_text)
        return 0;
    return verify_keys(verify, shard, verify_options.keys_shown, out);
}

// ---- showing ------------------------------------------------------------------------------------

static uint64_t keys_count(const struct verify *verify, uint64_t *out_seen)
{
    uint64_t keys = 0;

    *out_seen = 0;
    for (uint32_t shard = 0; shard < verify->shards; shard++) {
        const struct shard_copies *copies = &verify->table[shard];
        uint64_t most = 0;
        uint64_t seen = 0;

        for (uint32_t i = 0; i < copies->count; i++) {
            most = copies->copies[i].keys > most ? copies->copies[i].keys : most;
            seen = copies->copies[i].seen > seen ? copies->copies[i].seen : seen;
        }
        keys += most;
        *out_seen += seen;
    }
    return keys;
}

// ---- text ---------------------------------------------------------------------------------------

static void copies_text(struct verify *verify, uint32_t shard, struct cell_table *table)
{
    bool terminal = verify->cli->output.terminal; // a pipe gets the released words
    const struct shard_copies *copies = &verify->table[shard];

    for (uint32_t i = 0; i < copies->count; i++) {
        const struct copy *copy = &copies->copies[i];

        cell_add(table, COLOUR_BOLD, "%u", shard);
        cell_add(table, COLOUR_PLAIN, "%s", verify->holders[copy->holder].name);
        cell_add(table, COLOUR_PLAIN, "%s",
                 !copy->owner     ? (terminal ? "fallback" : "stand-in")
                 : copy->complete ? "owner"
                 : terminal       ? "owner, incomplete"
                                  : "owner, filling");
        cell_add(table, COLOUR_PLAIN, "%" PRIu64, copy->keys);
        cell_add(table, COLOUR_PLAIN, "%" PRIu64, copy->seen);
        cell_add(table, copy->lacks ? COLOUR_RED : COLOUR_PLAIN, "%" PRIu64, copy->lacks);
        cell_add(table, copy->unknown ? COLOUR_RED : COLOUR_PLAIN, "%" PRIu64, copy->unknown);
        cell_add(table, COLOUR_DIM, "%016" PRIx64, copy->digest);
    }
}

static void table_text(struct verify *verify)
{
    const char *corrupt = verify->cli->output.terminal ? "CORRUPT" : "DAMAGED";
    const char *const headings[] = {"SHARD", "NODE",  "ROLE",  "KEYS",
                                    "SEEN",  "LACKS", corrupt, "DIGEST"};
    struct cell_table table = {0};
    uint32_t shown = 0;

    for (int i = 0; i < 8; i++)
        cell_heading(&table, headings[i]);
    for (uint32_t shard = 0; shard < verify->shards; shard++) {
        if (!verify->table[shard].trouble || shown == VERIFY_SHARDS_SHOWN)
            continue;
        copies_text(verify, shard, &table);
        shown += 1;
    }
    output_table(&verify->cli->output, &table);
}

// In a bucket of types "tags member red".
static void name_text(struct output *output, struct slice bucket, struct slice key)
{
    struct slice group = key, rest = {0};

    if (bucket_is_redis(bucket))
        (void)group_decode(key, &group, &rest);
    output_shown(output, bucket);
    output_format(output, "/");
    output_shown(output, group);
    if (rest.size == 0)
        return;
    output_format(output, rest.data[0] != GROUP_HASH ? " member " : " field ");
    output_shown(output, slice_of(rest.data + 1, rest.size - 1));
}

static void key_text(struct verify *verify, const struct shard_copies *copies,
                     const struct key_differs *item)
{
    struct output *output = &verify->cli->output;

    output_format(output, "  ");
    if (item->bucket.size == 0)
        output_format(output, "(a deleted key)");
    else
        name_text(output, buffer_slice(&item->bucket), buffer_slice(&item->key));
    for (uint32_t i = 0; i < copies->count; i++)
        output_format(output, "  %s %.*s", verify->holders[copies->copies[i].holder].name,
                      item->dots[i].size ? (int)item->dots[i].size : 1,
                      item->dots[i].size ? (const char *)item->dots[i].data : "-");
    output_format(output, "\n");
}

static void shard_text(struct verify *verify, uint32_t shard)
{
    const struct shard_copies *copies = &verify->table[shard];
    struct output *output = &verify->cli->output;
    struct shard_keys keys;
    int err = keys_list(verify, shard, &keys);

    output_format(output, "shard %u: %s", shard, copies->trouble);
    if (err)
        output_format(output, " (the keys cannot be listed: %s)", err_text(err));
    output_format(output, "\n");
    for (uint32_t i = 0; i < keys.count; i++)
        key_text(verify, copies, &keys.items[i]);
    if (keys.more)
        output_format(output, "  and %" PRIu64 " more keys (--keys)\n", keys.more);
    shard_keys_done(&keys, copies->count);
}

static void shards_text(struct verify *verify)
{
    uint32_t shown = 0;

    for (uint32_t shard = 0; shard < verify->shards && shown < VERIFY_SHARDS_SHOWN; shard++) {
        if (!verify->table[shard].trouble)
            continue;
        shard_text(verify, shard);
        shown += 1;
    }
    if (verify->differing > shown)
        output_format(&verify->cli->output, "and %u more shards (--shard, --format json)\n",
                      verify->differing - shown);
}

static void verdict_text(struct verify *verify)
{
    struct output *output = &verify->cli->output;
    uint32_t shards = verify_options.shard < 0 ? verify->shards : 1;
    uint64_t seen;
    uint64_t keys = keys_count(verify, &seen);

    output_colour(output, verify->differing + verify->unseen ? COLOUR_RED : COLOUR_GREEN);
    if (verify->differing > verify->busy)
        output_format(output, "%u of %u shards differ%s", verify->differing - verify->busy, shards,
                      verify->busy ? "; " : "");
    if (verify->busy)
        output_format(output, "%u of %u shards are %s", verify->busy, shards, verify_busy_text);
    if (!verify->differing)
        output_format(output, "%s, %s of each: all%s equal", count_of(shards, "shard").text,
                      count_of(verify->replicas, "replica").text,
                      verify->unseen ? " reachable replicas are" : "");
    output_colour(output, COLOUR_PLAIN);
    output_format(output,
                  " (%s; writes and deletes: %" PRIu64 " seen, %" PRIu64
                  " not yet confirmed by all owners)\n",
                  count_of(keys, "key").text, seen, verify->logged);
    for (uint32_t i = 0; i < verify->holder_count; i++) {
        if (verify->holders[i].err)
            output_format(output, "%s at %s did not report its replicas: %s\n",
                          verify->holders[i].name, verify->holders[i].address,
                          err_text(verify->holders[i].err));
    }
    if (verify->unseen)
        output_format(output, "%u of %u shards could not be checked on every owner\n",
                      verify->unseen, shards);
}

// ---- JSON ---------------------------------------------------------------------------------------

static void copies_json(struct verify *verify, const struct shard_copies *copies,
                        struct buffer *out)
{
    json_open(out, "copies", '[');
    for (uint32_t i = 0; i < copies->count; i++) {
        const struct copy *copy = &copies->copies[i];

        json_open(out, NULL, '{');
        json_text(out, "node", verify->holders[copy->holder].name);
        json_bool(out, "owner", copy->owner);
        json_bool(out, "complete", copy->complete);
        json_number(out, "keys", copy->keys);
        json_number(out, "seen", copy->seen);
        json_number(out, "lacks", copy->lacks);
        json_number(out, "kept", copy->logged);
        json_number(out, "damaged", copy->unknown);
        json_id(out, "digest", copy->digest);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void keys_json(struct verify *verify, uint32_t shard, struct buffer *out)
{
    const struct shard_copies *copies = &verify->table[shard];
    struct shard_keys keys;

    (void)keys_list(verify, shard, &keys);
    json_open(out, "keys", '[');
    for (uint32_t i = 0; i < keys.count; i++) {
        const struct key_differs *item = &keys.items[i];

        json_open(out, NULL, '{');
        record_write_names((struct quorate_key){quorate_bytes(item->bucket.data, item->bucket.size),
                                                quorate_bytes(item->key.data, item->key.size)},
                           out);
        for (uint32_t k = 0; k < copies->count; k++) {
            struct buffer dots = {0};

            buffer_add_slice(&dots, buffer_slice(&item->dots[k]));
            buffer_add_u8(&dots, 0);
            json_text(out, verify->holders[copies->copies[k].holder].name, (const char *)dots.data);
            buffer_done(&dots);
        }
        json_close(out, '}');
    }
    json_close(out, ']');
    json_number(out, "keys_not_listed", keys.more);
    shard_keys_done(&keys, copies->count);
}

static void shards_json(struct verify *verify, struct buffer *out)
{
    json_open(out, "differing", '[');
    for (uint32_t shard = 0; shard < verify->shards; shard++) {
        const struct shard_copies *copies = &verify->table[shard];

        if (!copies->trouble)
            continue;
        json_open(out, NULL, '{');
        json_number(out, "shard", shard);
        json_text(out, "why", copies->trouble);
        copies_json(verify, copies, out);
        keys_json(verify, shard, out);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void verify_json(struct verify *verify)
{
    struct buffer out = {0};
    uint64_t seen;
    uint64_t keys = keys_count(verify, &seen);

    json_open(&out, NULL, '{');
    json_bool(&out, "equal", verify->differing + verify->unseen == 0);
    json_number(&out, "shards_not_seen", verify->unseen);
    json_number(&out, "shards", verify_options.shard < 0 ? verify->shards : 1);
    json_number(&out, "replicas", verify->replicas);
    json_number(&out, "keys", keys);
    json_number(&out, "seen", seen);
    json_number(&out, "kept", verify->logged);
    shards_json(verify, &out);
    json_open(&out, "unreached", '{');
    for (uint32_t i = 0; i < verify->holder_count; i++) {
        if (verify->holders[i].err)
            json_text(&out, verify->holders[i].name, err_code(verify->holders[i].err));
    }
    json_close(&out, '}');
    output_object(&verify->cli->output, &out);
}

static void verify_show(struct verify *verify)
{
    if (verify->cli->format == FORMAT_JSON) {
        verify_json(verify);
        return;
    }
    if (verify->differing) {
        table_text(verify);
        shards_text(verify);
    }
    verdict_text(verify);
}

enum { PAUSE_MS = 250 };

// ---- gathering ----------------------------------------------------------------------------------

static void table_clear(struct verify *verify)
{
    for (uint32_t shard = 0; shard < verify->shards; shard++) {
        struct shard_copies *copies = &verify->table[shard];

        for (uint32_t i = 0; i < copies->count; i++)
            clock_done(&copies->copies[i].clock);
        free(copies->copies);
        *copies = (struct shard_copies){0};
    }
    verify->differing = verify->busy = verify->unseen = 0;
    verify->logged = 0;
}

static bool is_wanted(const struct verify *verify, uint32_t shard)
{
    return shard < verify->shards && (verify_options.shard < 0 || verify_options.shard == shard);
}

static void copy_add(struct verify *verify, uint32_t holder, const struct quorate_copy *from)
{
    struct shard_copies *copies = &verify->table[from->shard];
    struct reader reader = reader_of(slice_of(from->clock.data, from->clock.size));
    struct copy copy = {.holder = holder,
                        .owner = from->owner,
                        .complete = from->complete,
                        .keys = from->keys,
                        .digest = from->digest,
                        .unknown = from->unknown,
                        .seen = from->dots,
                        .logged = from->dots_logged};

    check(clock_decode(&reader, &copy.clock) == 0);
    copies->copies = memory_grow(copies->copies, (copies->count + 1) * sizeof *copies->copies);
    copies->copies[copies->count++] = copy;
    verify->logged += copy.logged;
}

// The node's text names its method; the user knows the command.
static int refusal_say(const struct verify *verify, const struct quorate_result *result)
{
    const char *reason = strstr(result->message, ": ");

    complain("%s: %s", verify->command, reason ? reason + 2 : result->message);
    return err_exit(result->err);
}

// 0, even if the member is down; or the exit code for a refusal that it has reported.
static int holder_gather(struct verify *verify, uint32_t index)
{
    struct holder *holder = &verify->holders[index];
    uint32_t first = verify_options.shard < 0 ? 0 : (uint32_t)verify_options.shard;
    bool more = true;
    int code = 0;

    holder->err = 0;
    while (more && !holder->err && is_wanted(verify, first)) {
        struct quorate_result *result;

        holder->err = member_replicas(verify->client, holder->id, first, &result);
        if (holder->err == ERR_DENIED || holder->err == ERR_WRONG_CLUSTER)
            code = refusal_say(verify, result);
        for (size_t i = 0; i < result->copy_count; i++) {
            if (is_wanted(verify, result->copies[i].shard))
                copy_add(verify, index, &result->copies[i]);
            first = result->copies[i].shard + 1;
        }
        more = result->more && result->copy_count > 0;
        quorate_result_free(result);
    }
    return code;
}

// ---- the command --------------------------------------------------------------------------------

static int holder_compare(const void *a, const void *b)
{
    return strcmp(((const struct holder *)a)->name, ((const struct holder *)b)->name);
}

static void holders_take(struct verify *verify, const struct quorate_topology *topology)
{
    verify->holders = memory_new((topology->member_count + 1) * sizeof *verify->holders);
    for (size_t i = 0; i < topology->member_count; i++) {
        const struct quorate_member *member = &topology->members[i];

        if (!member->owner)
            continue;
        verify->holders[verify->holder_count++] =
            (struct holder){.id = member->id,
                            .name = memory_text(member->name),
                            .address = memory_text(member->client_address)};
    }
    qsort(verify->holders, verify->holder_count, sizeof *verify->holders, holder_compare);
    verify->epoch = topology->epoch;
    verify->first_shards = topology->shards;
    verify->shards = topology->record->shards;
    verify->replicas = topology->replicas;
    verify->table = memory_new(verify->shards * sizeof *verify->table);
}

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

static int begin(struct verify *verify)
{
    struct quorate_result *result;
    int code = 0;

    // A node that is being rebuilt has no topology at first.
    while (quorate_topology(verify->client, &result) == 0 && result->topology->epoch == 0 &&
           now_ms() + PAUSE_MS <= verify->deadline_ms) {
        quorate_result_free(result);
        cli_pause(PAUSE_MS);
    }
    if (result->err) {
        code = complain_result(result);
    } else if (result->topology->epoch == 0) {
        complain("%s: this node belongs to no cluster yet", verify->command);
        code = err_exit(ERR_NO_CLUSTER);
    } else if (verify_options.shard >= (int64_t)result->topology->record->shards) {
        complain("verify: shards are numbered 0..%u", result->topology->record->shards - 1);
        code = err_exit(ERR_INVALID);
    } else {
        holders_take(verify, result->topology);
    }
    quorate_result_free(result);
    return code;
}

void verify_forget(struct verify *verify)
{
    if (verify->table)
        table_clear(verify);
    free(verify->table);
    for (uint32_t i = 0; i < verify->holder_count; i++) {
        free(verify->holders[i].name);
        free(verify->holders[i].address);
    }
    free(verify->holders);
    verify->table = NULL;
    verify->holders = NULL;
    verify->holder_count = 0;
}

int verify_look(struct verify *verify)
{
    int code = begin(verify);

    for (uint32_t i = 0; i < verify->holder_count && !code; i++)
        code = holder_gather(verify, i);
    return code;
}

// Owners may change meanwhile: each look asks for them again.
static int compare(struct verify *verify, struct histories *histories)
{
    const struct timespec pause = {0, PAUSE_MS * 1000000L};

    verify->deadline_ms = now_ms() + verify_options.wait_ms;
    for (;;) {
        int code = verify_look(verify);

        if (code)
            return code;
        verify_judge(verify, histories, verify_options.shard, now_ms());
        if (verify->differing + verify->unseen == 0 || now_ms() + PAUSE_MS > verify->deadline_ms)
            return 0;
        verify_forget(verify);
        (void)nanosleep(&pause, NULL);
    }
}

int command_verify(struct cli *cli)
{
    struct verify verify = {.cli = cli, .command = "verify", .client = cli_open(cli)};
    struct histories histories = {0};
    int code = compare(&verify, &histories);

    if (!code) {
        verify_show(&verify);
        code = verify.differing + verify.unseen ? err_exit(ERR_UNAVAILABLE) : 0;
    }
    histories_done(&histories);
    verify_forget(&verify);
    quorate_close(verify.client);
    return code;
}
