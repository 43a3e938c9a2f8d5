// SPDX-License-Identifier: Apache-2.0
// Each row of the status is a metric as soon as it stands in that list: quorate_NAME in the base
// unit, with _total when it only grows. Texts are labels: of the node, or of a 1. Where the list's
// name says too little by itself there is another one here.
#include "node/http/metrics.h"

#include "base/text.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char *const other_names[STATUS_ROWS] = {
    [STATUS_ROW_bytes] = "stored_bytes",           [STATUS_ROW_unknown] = "damaged_keys",
    [STATUS_ROW_rebuilt] = "rebuilt_keys",         [STATUS_ROW_repairs] = "read_repairs",
    [STATUS_ROW_in_flight] = "requests_in_flight", [STATUS_ROW_refusal] = "puts_refused",
};

static const bool left_out[STATUS_ROWS] = {
    [STATUS_ROW_actor] = true,            // another one after each start: a label must not change
    [STATUS_ROW_digest] = true,           // the same; the epoch says it as well
    [STATUS_ROW_waits_for] = true,        // the same; shards_waiting counts what waits
    [STATUS_ROW_exposures] = true,        // a bit set; access_bypassable is the one to alert on
    [STATUS_ROW_requests_refused] = true, // by method and code: errors_write
    [STATUS_ROW_uptime_ms] = true,        // process_start_time_seconds does not change all the time
    [STATUS_ROW_get_p50_us] = true,       // these cannot be added up: durations_write
    [STATUS_ROW_get_p99_us] = true,
    [STATUS_ROW_put_p50_us] = true,
    [STATUS_ROW_put_p99_us] = true,
    [STATUS_ROW_stalled_why] = true, // free text; shards_stalled is the number
    [STATUS_ROW_links_why] = true,   // free text; links_down counts its lines
    [STATUS_ROW_region_lags] = true, // a line for each region
    [STATUS_ROW_round_trips] = true, // a line for each member

    [STATUS_ROW_certificate_end_ms] = true, // only with TLS: metrics_write_process
    [STATUS_ROW_link_symptoms] = true,      // a line for each faulty link
    [STATUS_ROW_disk_free_bytes] = true,    // with the disk's size: metrics_write_process
    [STATUS_ROW_gossip_address] = true,     // a new label would start a new series
    [STATUS_ROW_unfound_members] = true,    // a label of unfound_writes
    [STATUS_ROW_lost_shards] = true,        // the same; shards_lost is the number
};

// ---- parts of a line ----------------------------------------------------------------------------

static void add_head(struct buffer *out, const char *name, const char *type, const char *help)
{
    buffer_add_format(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void add_label(struct buffer *out, const char *name, struct slice value)
{
    buffer_add_format(out, "%s=\"", name);
    for (size_t i = 0; i < value.size; i++) {
        uint8_t letter = value.data[i];

        if (letter == '"' || letter == '\\' || letter == '\n')
            buffer_add_u8(out, '\\');
        buffer_add_u8(out, letter == '\n' ? 'n' : letter);
    }
    buffer_add_u8(out, '"');
}

// ---- the status ---------------------------------------------------------------------------------

static const void *place_of(const struct status *status, const struct status_row *row)
{
    return (const uint8_t *)status + row->place;
}

static bool is_label(int row)
{
    enum status_type type = status_rows[row].type;

    return !left_out[row] && (type == STATUS_ID || type == STATUS_TEXT);
}

static void add_id(struct buffer *out, const char *name, uint64_t id)
{
    uint8_t text[TEXT_ID_SIZE];

    text_write_id(id, text);
    add_label(out, name, slice_of(text, id ? sizeof text : 0));
}

static void node_write(const struct status *status, struct buffer *out)
{
    const char *before = "{";

    add_head(out, "quorate_node_info", "gauge", "identifies the node by its labels; always 1");
    buffer_add_format(out, "quorate_node_info");
    for (int i = 0; i < STATUS_ROWS; i++) {
        const struct status_row *row = &status_rows[i];

        if (!is_label(i))
            continue;
        buffer_add_format(out, "%s", before);
        before = ",";
        if (row->type == STATUS_ID)
            add_id(out, row->name, *(const uint64_t *)place_of(status, row));
        else
            add_label(out, row->name, *(const struct slice *)place_of(status, row));
    }
    buffer_add_format(out, "} 1\n");
}

// The label of repair_state is state, that of clock_by is by.
static void add_word(struct buffer *out, const char *name, struct slice word)
{
    const char *last = strrchr(name, '_');

    buffer_add_u8(out, '{');
    add_label(out, last ? last + 1 : name, word);
    buffer_add_format(out, "} 1\n");
}

static void add_err(struct buffer *out, int err)
{
    if (err) {
        buffer_add_u8(out, '{');
        add_label(out, "code", slice_of_text(err_code(err)));
        buffer_add_u8(out, '}');
    }
    buffer_add_format(out, " %d\n", err != 0);
}

static void add_number(struct buffer *out, uint64_t number, bool is_ms)
{
    if (is_ms)
        buffer_add_format(out, " %" PRIu64 ".%03" PRIu64 "\n", number / 1000, number % 1000);
    else
        buffer_add_format(out, " %" PRIu64 "\n", number);
}

static void row_write(const struct status *status, int index, struct buffer *out)
{
    const struct status_row *row = &status_rows[index];
    const void *place = place_of(status, row);
    const char *name = other_names[index] ? other_names[index] : row->name;
    bool is_ms = strcmp(row->unit, "ms") == 0;
    bool grows = row->type == STATUS_TOTAL;
    char full[64];
    char help[128];

    snprintf(full, sizeof full, "quorate_%.*s%s%s",
             (int)(strlen(name) - (is_ms ? strlen("_ms") : 0)), name, is_ms ? "_seconds" : "",
             grows ? "_total" : "");
    snprintf(help, sizeof help, "%s%s%s%s",
             row->type == STATUS_ERR ? "0, or 1 with a code label that says " : "",
             is_ms ? "seconds" : row->unit, row->unit[0] ? " " : "", row->text);
    add_head(out, full, grows ? "counter" : "gauge", help);
    buffer_add_format(out, "%s", full);
    if (index == STATUS_ROW_unfound_writes && status->unfound_writes) {
        buffer_add_u8(out, '{');
        add_label(out, "removed", status->unfound_members);
        buffer_add_u8(out, '}');
    }
    if (row->type == STATUS_WORD)
        add_word(out, row->name, *(const struct slice *)place);
    else if (row->type == STATUS_ERR)
        add_err(out, *(const int *)place);
    else if (row->type == STATUS_U32)
        add_number(out, *(const uint32_t *)place, is_ms);
    else
        add_number(out, *(const uint64_t *)place, is_ms);
}

// ---- requests -----------------------------------------------------------------------------------

// These are there from the start, so that the first one counts: a rate wants the 0 before it.
static bool is_common(enum method method)
{
    return method == METHOD_GET || method == METHOD_PUT || method == METHOD_DELETE ||
           method == METHOD_EXPIRE;
}

static uint64_t count_of(const struct latency *latency)
{
    uint64_t count = 0;

    for (int step = 0; step <= LATENCY_STEPS; step++)
        count += latency->counts[step];
    return count;
}

static void latency_write(const char *method, const struct latency *latency, struct buffer *out)
{
    static const char name[] = "quorate_request_duration_seconds";
    uint64_t count = 0;

    for (int step = 0; step < LATENCY_STEPS; step++) {
        count += latency->counts[step];
        buffer_add_format(out, "%s_bucket{method=\"%s\",le=\"%g\"} %" PRIu64 "\n", name, method,
                          latency_steps_us[step] / 1e6, count);
    }
    count += latency->counts[LATENCY_STEPS];
    buffer_add_format(out, "%s_bucket{method=\"%s\",le=\"+Inf\"} %" PRIu64 "\n", name, method,
                      count);
    buffer_add_format(out, "%s_sum{method=\"%s\"} %" PRIu64 ".%06" PRIu64 "\n", name, method,
                      latency->sum_us / 1000000, latency->sum_us % 1000000);
    buffer_add_format(out, "%s_count{method=\"%s\"} %" PRIu64 "\n", name, method, count);
}

static void durations_write(const struct latencies *latencies, struct buffer *out)
{
    add_head(out, "quorate_request_duration_seconds", "histogram",
             "latency of the successful requests that this node coordinated");
    for (enum method method = 0; method < METHOD_COUNT; method++) {
        const struct latency *latency = &latencies->done[method];

        if (is_common(method) || count_of(latency))
            latency_write(method_name(method), latency, out);
    }
}

// Exit codes 3 and 4: the cluster could not do it, or not in time. The others are the kept's.
static bool is_expected(enum method method, int err)
{
    return is_common(method) && (err_exit(err) == 3 || err_exit(err) == 4);
}

static void errors_write(const struct latencies *latencies, struct buffer *out)
{
    add_head(out, "quorate_request_errors_total", "counter",
             "client requests answered with an error");
    for (enum method method = 0; method < METHOD_COUNT; method++) {
        for (int err = 1; err < LATENCY_ERRS; err++) {
            uint64_t count = latencies->failed[method][err];

            if (count || is_expected(method, -err))
                buffer_add_format(
                    out, "quorate_request_errors_total{method=\"%s\",code=\"%s\"} %" PRIu64 "\n",
                    method_name(method), err_code(-err), count);
        }
    }
}

void metrics_write(const struct status *status, const struct latencies *latencies,
                   struct buffer *out)
{
    node_write(status, out);
    for (int row = 0; row < STATUS_ROWS; row++) {
        if (!is_label(row) && !left_out[row])
            row_write(status, row, out);
    }
    durations_write(latencies, out);
    errors_write(latencies, out);
}

void metrics_write_redis(uint32_t clients, uint64_t commands, uint64_t nonatomic,
                         struct buffer *out)
{
    add_head(out, "quorate_redis_clients", "gauge", "open Redis client connections");
    buffer_add_format(out, "quorate_redis_clients %" PRIu32 "\n", clients);
    add_head(out, "quorate_redis_commands_total", "counter", "Redis commands received");
    buffer_add_format(out, "quorate_redis_commands_total %" PRIu64 "\n", commands);
    add_head(out, "quorate_redis_nonatomic_total", "counter",
             "Redis requests that could not run as one atomic commit");
    buffer_add_format(out, "quorate_redis_nonatomic_total %" PRIu64 "\n", nonatomic);
    add_head(out, "quorate_redis_refused_total", "counter",
             "Redis commands refused as unsupported or disabled");
}

void metrics_write_refused(const char *command, uint64_t count, struct buffer *out)
{
    buffer_add_format(out, "quorate_redis_refused_total{command=\"%s\"} %" PRIu64 "\n", command,
                      count);
}

void metrics_write_connections(uint32_t native, uint32_t http, uint32_t redis, struct buffer *out)
{
    add_head(out, "quorate_connections", "gauge", "open client connections, by port");
    buffer_add_format(out,
                      "quorate_connections{port=\"client\"} %" PRIu32 "\n"
                      "quorate_connections{port=\"http\"} %" PRIu32 "\n"
                      "quorate_connections{port=\"redis\"} %" PRIu32 "\n",
                      native, http, redis);
}

// ---- figures ------------------------------------------------------------------------------------

static void add_single(struct buffer *out, const char *name, const char *type, const char *help,
                       uint64_t number)
{
    add_head(out, name, type, help);
    buffer_add_format(out, "%s %" PRIu64 "\n", name, number);
}

// Prometheus rejects a whole scrape if one label is not UTF-8.
static void bucket_write(const struct bucket_total *total, struct buffer *out)
{
    struct slice name = buffer_slice(&total->name);

    for (int writes = 0; writes < 2; writes++) {
        buffer_add_format(out, "quorate_bucket_requests_total{");
        if (text_is_printable(name)) {
            add_label(out, "bucket", name);
        } else {
            buffer_add_format(out, "bucket=\"");
            text_add_base64(out, name);
            buffer_add_format(out, "\",encoding=\"base64\"");
        }
        buffer_add_format(out, ",kind=\"%s\"} %" PRIu64 "\n", writes ? "write" : "read",
                          total->counts[writes]);
    }
}

static void siblings_write(const struct sibling_counts *siblings, struct buffer *out)
{
    uint64_t count = 0;

    add_head(out, "quorate_siblings", "histogram",
             "values of a key after each write that was added as a sibling");
    for (uint32_t step = 0; step < SIBLING_STEPS; step++) {
        count += siblings->counts[step];
        buffer_add_format(out, "quorate_siblings_bucket{le=\"%" PRIu64 "\"} %" PRIu64 "\n",
                          sibling_step(step), count);
    }
    count += siblings->counts[SIBLING_STEPS];
    buffer_add_format(out,
                      "quorate_siblings_bucket{le=\"+Inf\"} %" PRIu64
                      "\nquorate_siblings_sum %" PRIu64 "\nquorate_siblings_count %" PRIu64 "\n",
                      count, siblings->sum, count);
}

void metrics_write_figures(const struct figures *figures, struct buffer *out)
{
    add_single(out, "quorate_members", "gauge", "members of the cluster", figures->members);
    add_single(out, "quorate_members_alive", "gauge",
               "members that gossip reports as alive, including this node", figures->members_alive);
    add_single(out, "quorate_shards_without_quorum", "gauge",
               "shards of which this node cannot reach a majority of the owners",
               figures->shards_without_quorum);
    add_single(out, "quorate_slow_requests_total", "counter",
               "requests that took at least slow-threshold", figures->slow_requests);
    add_single(out, "quorate_data_file_cached", "gauge",
               "1 if all sampled pages of the data file are in the page cache", figures->is_cached);
    add_single(out, "quorate_disk_reads_total", "counter",
               "background reads of uncached pages, of up to 128 KiB each", figures->page_reads);
    add_single(out, "quorate_disk_reads_in_flight", "gauge",
               "background reads that have not completed", figures->page_reads_in_flight);
    add_single(out, "quorate_loop_major_faults_total", "counter",
               "page faults that blocked the event loop on the disk", figures->loop_faults);
    siblings_write(&figures->siblings, out);
    if (figures->buckets) {
        add_head(out, "quorate_bucket_requests_total", "counter",
                 "client requests for keys, by bucket and kind (read or write)");
        for (uint32_t i = 0; i < figures->buckets->count; i++)
            bucket_write(&figures->buckets->named[i], out);
        bucket_write(&figures->buckets->others, out);
    }
    add_head(out, "quorate_member_failures", "gauge",
             "times that a member crashed or was cut off in the last 5 minutes; only if above 0");
}

void metrics_write_failures(const char *member, uint32_t count, struct buffer *out)
{
    buffer_add_format(out, "quorate_member_failures{");
    add_label(out, "member", slice_of_text(member));
    buffer_add_format(out, "} %" PRIu32 "\n", count);
}

// ---- the process --------------------------------------------------------------------------------

void metrics_write_memory(const struct memory_use *uses, uint64_t budget, uint64_t shortages,
                          struct buffer *out)
{
    add_single(out, "quorate_memory_budget_bytes", "gauge", "the sum of all memory limits", budget);
    add_head(out, "quorate_memory_used_bytes", "gauge", "bytes of anonymous memory, by purpose");
    for (; uses->purpose; uses++)
        buffer_add_format(out, "quorate_memory_used_bytes{purpose=\"%s\"} %" PRIu64 "\n",
                          uses->purpose, uses->bytes);
    add_single(out, "quorate_memory_shortages_total", "counter",
               "times that a client buffer could not grow", shortages);
}

void metrics_write_process(const struct process_use *use, struct buffer *out)
{
    add_head(out, "process_start_time_seconds", "gauge", "process start, as Unix time");
    buffer_add_format(out, "process_start_time_seconds");
    add_number(out, use->started_ms, true);
    add_head(out, "process_cpu_seconds_total", "counter", "seconds of CPU time used");
    buffer_add_format(out, "process_cpu_seconds_total");
    add_number(out, use->cpu_us / 1000, true);
    add_head(out, "process_resident_memory_bytes", "gauge",
             "bytes of resident memory, including mapped files");
    buffer_add_format(out, "process_resident_memory_bytes");
    add_number(out, use->resident_bytes, false);
    if (use->disk_size_bytes) {
        add_single(out, "quorate_disk_size_bytes", "gauge",
                   "size of the data directory's file system", use->disk_size_bytes);
        add_single(out, "quorate_disk_free_bytes", "gauge",
                   "bytes of that file system that are available to the node",
                   use->disk_free_bytes);
    }
    if (!use->certificate_end_ms)
        return;
    add_head(out, "quorate_certificate_end_seconds", "gauge",
             "expiry of this node's certificate or its CA's, as Unix time; only with TLS");
    buffer_add_format(out, "quorate_certificate_end_seconds");
    add_number(out, use->certificate_end_ms, true);
}
