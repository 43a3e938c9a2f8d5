// SPDX-License-Identifier: Apache-2.0
#include "sim/study/placement/portrait.h"

#include "base/text.h"
#include "sim/common/output/show.h"

enum { DIGITS = 3, STRETCHES_SHOWN = 100 };

#define THETA_LEAST 0.005

// "requests.csv: twitter (time,key,-,size,-,op)", "keys.txt: a key a line".
static void add_source(const struct traces *traces, const char *path, struct buffer *out)
{
    const struct layout *layout = &traces->layout;

    buffer_add_format(out, "%s: ", strcmp(path, "-") == 0 ? "standard input" : path);
    if (!layout->separator) {
        buffer_add_format(out, "one key per line");
        return;
    }
    buffer_add_format(out, "%s%s", layout->name ? layout->name : "columns ",
                      layout->name ? " (" : "");
    layout_add(layout, out);
    buffer_add_format(out, "%s", layout->name ? ")" : "");
}

// The separator is a guess, and the first key shows whether it was right.
static void add_guess(const struct traces *traces, struct buffer *out)
{
    char separator = traces->layout.separator, quoted[] = {'\'', separator, '\'', 0};

    buffer_add_format(out, "the columns were read as separated by %s, first key '",
                      separator == ' '    ? "single blanks"
                      : separator == '\t' ? "tabs"
                                          : quoted);
    text_add_shown(out, trace_key(traces->list[0], 0));
    buffer_add_format(out, "'; if that is wrong, extract the keys, as with awk '{print $2}'\n");
}

// "36 s", "2.5 hours".
static void add_time(double seconds, struct arena *arena, struct buffer *out)
{
    static const struct {
        double seconds;
        const char *name;
    } units[] = {{86400, "days"}, {3600, "hours"}, {60, "minutes"}, {0, "s"}};
    unsigned i = 0;

    while (seconds < 2 * units[i].seconds)
        i += 1;
    buffer_add_format(out, "%s %s",
                      show_digits(arena, i < 3 ? seconds / units[i].seconds : seconds, DIGITS),
                      units[i].name);
}

static const char *count_text(struct arena *arena, uint64_t count)
{
    return show_grouped(arena, arena_text(arena, "%llu", (unsigned long long)count));
}

struct sums {
    uint64_t requests, keys, writes;
    double theta_low, theta_high;
};

static struct sums sums_of(const struct traces *traces)
{
    struct sums sums = {.theta_low = 2};

    for (uint32_t i = 0; i < traces->count; i++) {
        const struct trace *trace = traces->list[i];
        double theta = trace_theta(trace);

        sums.requests += trace->lines;
        sums.writes += trace->written;
        sums.keys = trace->keys > sums.keys ? trace->keys : sums.keys;
        sums.theta_low = theta < sums.theta_low ? theta : sums.theta_low;
        sums.theta_high = theta > sums.theta_high ? theta : sums.theta_high;
    }
    return sums;
}

static void add_theta(const struct sums *sums, struct arena *arena, struct buffer *out)
{
    if (sums->theta_high < THETA_LEAST) {
        buffer_add_format(out, "; skew is close to uniform");
        return;
    }
    buffer_add_format(out, "; skew is close to zipf with theta %s",
                      show_digits(arena, sums->theta_low, DIGITS));
    if (sums->theta_high - sums->theta_low >= THETA_LEAST)
        buffer_add_format(out, " to %s", show_digits(arena, sums->theta_high, DIGITS));
}

static void add_requests(const struct traces *traces, struct arena *arena, struct buffer *out)
{
    const struct trace *last = traces->list[traces->count - 1];
    struct sums sums = sums_of(traces);

    buffer_add_format(out, ": %s requests for %s%s keys", count_text(arena, sums.requests),
                      traces->count > 1 ? "up to " : "", count_text(arena, sums.keys));
    if (last->writes)
        buffer_add_format(out, ", %s reads",
                          show_percent(arena, 1 - (double)sums.writes / (double)sums.requests));
    if (last->until > traces->list[0]->from) {
        buffer_add_format(out, ", over ");
        add_time(last->until - traces->list[0]->from, arena, out);
    }
    add_theta(&sums, arena, out);
    if (traces->count > 1)
        buffer_add_format(out, ", in %u time windows", traces->count);
}

// What each stretch of time is like.
static void add_stretches(const struct traces *traces, struct arena *arena, struct buffer *out)
{
    const char *format = "%10s%14s%14s%10s%8s\n";
    bool operations = traces->list[0]->writes != NULL;

    buffer_add_format(out, format, "from s", "requests", "keys", operations ? "reads" : "",
                      "theta");
    for (uint32_t i = 0; i < traces->count; i++) {
        const struct trace *trace = traces->list[i];
        double reads = 1 - (double)trace->written / (double)trace->lines;

        buffer_add_format(out, format, show_number(arena, trace->from - traces->list[0]->from),
                          count_text(arena, trace->lines), count_text(arena, trace->keys),
                          operations ? show_percent(arena, reads) : "",
                          show_digits(arena, trace_theta(trace), 2));
    }
}

void portrait_add(const struct traces *traces, const char *path, struct buffer *out)
{
    struct arena arena = {0};

    add_source(traces, path, out);
    add_requests(traces, &arena, out);
    buffer_add_u8(out, '\n');
    if (!traces->layout.name)
        add_guess(traces, out);
    if (traces->count > 1 && traces->count <= STRETCHES_SHOWN)
        add_stretches(traces, &arena, out);
    if (traces->layout.preamble > 0)
        buffer_add_format(out, "skipped %u line%s of comments or titles at the start\n",
                          traces->layout.preamble, traces->layout.preamble > 1 ? "s" : "");
    if (traces->layout.header && !traces->layout.name)
        buffer_add_format(out, "the first row was read as a header\n");
    if (traces->passed_over > 0)
        buffer_add_format(out, "%s lines were skipped because the key is empty or too long\n",
                          count_text(&arena, traces->passed_over));
    arena_done(&arena);
}
