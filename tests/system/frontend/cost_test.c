// SPDX-License-Identifier: Apache-2.0
//
// The cost of a request grows no faster than its input and output. Each request in cost_rows.txt
// runs at one and at ten times a usual size, and the test compares the instructions that it
// executes and the most memory that it holds. The program runs itself under callgrind, which counts
// instructions exactly and without hardware counters. With COST_SHOW set it prints every row.

#include "base/check.h"
#include "node/core/lead/hold.h"
#include "node/data/message.h"
#include "node/dynamo/dynamo.h"
#include "node/http/http.h"
#include "node/resp/command.h"
#include "tests/lib/fronts.h"
#include "tests/lib/query.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

// Ten times the size may cost FACTOR times as much, plus the slack. Sorting and buffers that double
// need more than 10. Quadratic cost approaches 100.
enum {
    FACTOR = 20,
    INSTRUCTIONS_SLACK = 200000,
    BYTES_SLACK = 2 << 20, // log segments and arena chunks come in large steps
    ROWS_MAX = 128,        // in one group
};

struct cost {
    uint64_t instructions;
    uint64_t bytes;
};

static struct buffer table;
static int failures;
static const char *dump_path; // callgrind appends the number of each dump

// ---- measuring ----------------------------------------------------------------------------------

// glibc exports these beside the public names.
void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *old, size_t size);
void __libc_free(void *block);

static int64_t held_bytes, peak_bytes;

static void *counted(void *block)
{
    held_bytes += (int64_t)malloc_usable_size(block);
    if (held_bytes > peak_bytes)
        peak_bytes = held_bytes;
    return block;
}

void *malloc(size_t size)
{
    return counted(__libc_malloc(size));
}

void *calloc(size_t count, size_t size)
{
    return counted(__libc_calloc(count, size));
}

void *realloc(void *old, size_t size)
{
    held_bytes -= (int64_t)malloc_usable_size(old);
    return counted(__libc_realloc(old, size));
}

void free(void *block)
{
    held_bytes -= (int64_t)malloc_usable_size(block);
    __libc_free(block);
}

// callgrind counts only within this function, and writes a dump when it returns.
void cost_measured(void (*run)(void *data), void *data);
__attribute__((noinline)) void cost_measured(void (*run)(void *data), void *data)
{
    run(data);
    __asm__ volatile(""); // prevents a tail call
}

static uint64_t dump_read(void)
{
    static unsigned dumps;
    unsigned long long count = 0;
    char text[4096];
    FILE *file;

    snprintf(text, sizeof text, "%s.%u", dump_path, ++dumps);
    file = fopen(text, "r");
    assert_non_null(file);
    unlink(text);
    while (fgets(text, sizeof text, file) && sscanf(text, "summary: %llu", &count) != 1)
        ;
    fclose(file);
    assert_true(count > 0);
    return count;
}

static struct cost measure(void (*run)(void *data), void *data)
{
    int64_t before = peak_bytes = held_bytes;
    uint64_t bytes;

    cost_measured(run, data);
    bytes = (uint64_t)(peak_bytes - before);
    return (struct cost){dump_read(), bytes};
}

struct exchange {
    struct fronts *fronts;
    struct slice request, response;
};

static void exchange_run(void *data)
{
    struct exchange *exchange = data;

    exchange->response = fronts_run(exchange->fronts, exchange->request);
}

// ---- the table ----------------------------------------------------------------------------------

static bool cut(struct slice *rest, const char *mark, struct slice *out_before)
{
    const uint8_t *at = rest->size ? memmem(rest->data, rest->size, mark, strlen(mark)) : NULL;

    *out_before = at ? slice_of(rest->data, (size_t)(at - rest->data)) : *rest;
    *rest = at ? slice_of(at + strlen(mark), rest->size - out_before->size - strlen(mark))
               : (struct slice){0};
    return at != NULL;
}

static void numbered_add(struct slice text, uint32_t number, struct buffer *out)
{
    struct slice part;

    while (cut(&text, "@", &part)) {
        buffer_add_slice(out, part);
        buffer_add_format(out, "%05u", number);
    }
    buffer_add_slice(out, part);
}

static struct slice expand(struct slice text, uint32_t size, uint32_t number, struct buffer *out)
{
    struct slice part, repeated, separator;

    out->size = 0;
    while (cut(&text, "<<", &part)) {
        numbered_add(part, number, out);
        check(cut(&text, ">>", &separator));
        cut(&separator, "~", &repeated);
        for (uint32_t i = 0; i < size; i++) {
            buffer_add_slice(out, i ? separator : (struct slice){0});
            numbered_add(repeated, i, out);
        }
    }
    numbered_add(part, number, out);
    return buffer_slice(out);
}

// `expected` begins with a space, or is empty for a request that gets no response.
static void response_check(struct slice line, struct slice response, struct slice expected)
{
    if (expected.size == 0 ? response.size == 0
                           : response.size && memmem(response.data, response.size,
                                                     expected.data + 1, expected.size - 1))
        return;
    print_error("%.*s\ngives %.*s\n", (int)line.size, (const char *)line.data,
                response.size < 400 ? (int)response.size : 400, (const char *)response.data);
    failures++;
}

// Fills in the text and the cost of each measured request. Returns how many there are.
static size_t group_run(struct slice lines, uint32_t size, struct slice *rows, struct cost *costs)
{
    struct fronts *fronts = fronts_new();
    struct buffer request = {0};
    struct slice line, kind, text;
    size_t count = 0;

    while (http_part(&lines, '\n', &line)) {
        if (!http_part(&line, ' ', &kind) || slice_is(kind, "#"))
            continue;
        check(cut(&line, " =>", &text) && count < ROWS_MAX);
        for (uint32_t i = 0; i < (slice_is(kind, "each") ? size : 1); i++) {
            struct exchange exchange = {fronts, expand(text, size, i, &request), {0}};

            if (slice_is(kind, "cost"))
                costs[count] = measure(exchange_run, &exchange);
            else
                exchange_run(&exchange);
            response_check(text, exchange.response, line);
        }
        if (slice_is(kind, "cost"))
            rows[count++] = text;
    }
    buffer_done(&request);
    fronts_free(fronts);
    return count;
}

static bool is_bounded(struct slice row, struct cost small, struct cost large)
{
    bool good = large.instructions <= FACTOR * small.instructions + INSTRUCTIONS_SLACK &&
                large.bytes <= FACTOR * small.bytes + BYTES_SLACK;

    if (!good || getenv("COST_SHOW"))
        print_message("%-6s instructions %9llu x %4.1f, bytes %8llu x %4.1f: %.*s\n",
                      good ? "ok" : "GROWS", (unsigned long long)small.instructions,
                      (double)large.instructions / (double)small.instructions,
                      (unsigned long long)small.bytes,
                      (double)large.bytes / (double)(small.bytes + 1), (int)row.size,
                      (const char *)row.data);
    return good;
}

static void cost_follows_size(void **state)
{
    struct slice rest = buffer_slice(&table), group, number, rows[ROWS_MAX];
    struct cost small[ROWS_MAX], large[ROWS_MAX];

    (void)state;
    if (!dump_path)
        skip();
    cut(&rest, "\nsize ", &group);
    while (rest.size) {
        uint32_t size;
        size_t count;

        cut(&rest, "\nsize ", &group);
        cut(&group, "\n", &number);
        size = (uint32_t)atoi((const char *)number.data);
        count = group_run(group, size, rows, small);
        group_run(group, 10 * size, rows, large);
        for (size_t i = 0; i < count; i++)
            failures += !is_bounded(rows[i], small[i], large[i]);
    }
    assert_int_equal(failures, 0);
}

static void leaders_change(void *node)
{
    hold_leaders_changed(node);
}

// A node has forwarded increments of one key to a leader that does not answer.
static struct cost burst_cost(uint32_t writes)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = 3, .seed = 9, .delay_us_max = 300});
    uint32_t owners[REPLICAS_MAX];
    struct request request;
    struct node *node;
    struct cost cost;

    assert_int_equal(world_init(world, 1, 3), 0);
    query_owners(world, "k", owners);
    node = world_node(world, owners[1])->turn.node;
    world_run(world, 5000000);
    request_init(&request, METHOD_ADD);
    request.bucket = slice_of_text("$redis.0");
    request.key = slice_of_text("\1k");
    assert_int_equal(world_wait(world, world_request(world, owners[1], &request)).err, 0);
    for (uint32_t i = 0; i < writes; i++)
        world_request_of_turn(world, owners[1], &request);
    assert_int_equal(node->client_ops, writes);
    cost = measure(leaders_change, node);
    assert_int_equal(node->order_lines.count, 1);
    world_free(world);
    return cost;
}

static void a_change_of_leader_costs_in_proportion_to_the_burst(void **state)
{
    struct cost small;

    (void)state;
    if (!dump_path)
        skip();
    small = burst_cost(200);
    assert_true(is_bounded(slice_of_text("a change of leader"), small, burst_cost(2000)));
}

static void row_require(const char *front, const char *command)
{
    char row[100];

    snprintf(row, sizeof row, "\ncost %s %s ", front, command);
    if (!memmem(table.data, table.size, row, strlen(row)))
        fail_msg("cost_rows.txt has no row for %s %s", front, command);
}

static void every_command_has_a_row(void **state)
{
    static const char *const methods[] = {"GET", "HEAD", "PUT", "POST", "DELETE"};

    (void)state;
    for (enum method method = 0; method < METHOD_COUNT; method++)
        row_require("native", method_name(method));
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++)
        row_require("http", methods[i]);
    for (size_t i = 0; dynamo_operation_name(i); i++)
        row_require("dynamo", dynamo_operation_name(i));
    for (size_t i = 0; i < command_count; i++)
        row_require("redis", commands[i].name);
}

// A line that begins with a space continues the one before it.
static void table_read(const char *path)
{
    FILE *file = fopen(path, "r");
    char line[1024];

    check(file);
    while (fgets(line, sizeof line, file)) {
        size_t indent = strspn(line, " ");

        table.size -= indent > 0;
        buffer_add_slice(&table, slice_of_text(line + (indent ? indent - 1 : 0)));
    }
    fclose(file);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_command_has_a_row),
        cmocka_unit_test(cost_follows_size),
        cmocka_unit_test(a_change_of_leader_costs_in_proportion_to_the_burst),
    };
    char option[4096];

    if (argc == 1) {
        snprintf(option, sizeof option, "--callgrind-out-file=%s/cost.%d",
                 getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp", (int)getpid());
        execlp("valgrind", "valgrind", "--quiet", "--tool=callgrind", "--dump-line=no",
               "--toggle-collect=cost_measured", "--dump-after=cost_measured", option, argv[0],
               strchr(option, '=') + 1, (char *)NULL);
        puts("valgrind is not installed (make deps-extra)");
    }
    dump_path = argv[1];
    table_read("tests/system/frontend/cost_rows.txt");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
