// SPDX-License-Identifier: Apache-2.0
// quorate-members: who is in the ring, and who answers. It asks as an observer, which tells the
// other side nothing and leaves no trace there. Answers are laid side by side and printed once.
#include "base/check.h"
#include "base/err.h"
#include "base/sheet.h"
#include "base/signals.h"
#include "base/streams.h"
#include "base/text.h"
#include "gossip/cli/column.h"
#include "gossip/cli/diff.h"
#include "gossip/cli/options.h"
#include "gossip/cli/report.h"
#include "gossip/cli/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

// ---------------------------------------------------------------- whom to ask

enum { FURTHER_MS = 1000 }; // for further members, once one has answered

// Whether the answers disagree, or report a flaky link, of which either end could be the cause.
static bool is_ambiguous(const struct survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        struct slice lines = survey->tellers[i].load.symptoms;
        uint64_t peer;
        unsigned symptoms;

        while (link_symptoms_next(&lines, &peer, &symptoms)) {
            if (symptoms & SYMPTOMS_CURRENT)
                return true;
        }
    }
    for (size_t i = 0; i < survey->all.count; i++) {
        if (survey->all.rows[i].disputed)
            return true;
    }
    return false;
}

static bool has_quit(const struct survey_how *how)
{
    return how->ask.aside && !how->ask.aside->ready(how->ask.aside->data);
}

static void known_ask(struct survey *survey, const struct observation *known,
                      const struct survey_how *how)
{
    struct arena arena = {0};
    const char **addresses = arena_new(&arena, known->count * sizeof *addresses);
    size_t count = 0;

    for (const struct observed *row = known->rows; row < known->rows + known->count; row++) {
        if (row->state <= MEMBER_SUSPECT)
            addresses[count++] =
                swim_address_text(&row->address, arena_new(&arena, SWIM_ADDRESS_TEXT));
    }
    survey_ask_instead(survey, addresses, count, known, how);
    arena_done(&arena);
}

// Tries the hosts of the client endpoints at the default gossip port.
static void endpoints_ask(struct survey *survey, const char *endpoints,
                          const struct survey_how *how)
{
    char *list = memory_text(endpoints), *rest = list, *endpoint, host[256];
    struct buffer addresses = {0};
    struct arena arena = {0};
    uint16_t port;

    while ((endpoint = strsep(&rest, ", "))) {
        const char *address;

        if (!*endpoint || text_read_address(endpoint, ASK_PORT, host, &port))
            continue;
        address = arena_text(&arena, strchr(host, ':') ? "[%s]" : "%s", host);
        buffer_add(&addresses, &address, sizeof address);
    }
    survey_ask_instead(survey, (void *)addresses.data, addresses.size / sizeof(char *), NULL, how);
    buffer_done(&addresses);
    arena_done(&arena);
    free(list);
}

// Scripts get the view of the addresses that they gave, unless they ask for more. --wait makes no
// query that its condition does not need. `known` has the members of an earlier answer, or is NULL.
static void survey_make(struct survey *survey, const struct options *options, struct survey_how how,
                        const struct observation *known)
{
    bool waits = options->given & GIVEN_WAIT, asks_all = options->all || options->diff;
    bool may_widen = !waits && options->format == FORMAT_TABLE;
    bool hurries = !(options->given & (GIVEN_WAIT | GIVEN_TIMEOUT));

    if (hurries && options->is_terminal && (asks_all || may_widen))
        how.ask.after_first_ms = FURTHER_MS;
    survey_ask(survey, options->addresses, options->count, &how);
    if (!survey->answered && known && !has_quit(&how))
        known_ask(survey, known, &how);
    if (!survey->answered && options->endpoints && !has_quit(&how))
        endpoints_ask(survey, options->endpoints, &how);
    // A script's exit code depends on the members that are alive, so they get the whole timeout.
    if (hurries && asks_all && !options->is_terminal)
        survey_ask_rest(survey, SURVEY_LIVE, &how);
    if (hurries)
        how.ask.timeout_ms = FURTHER_MS;
    if (has_quit(&how))
        return;
    if (asks_all)
        survey_ask_rest(survey, waits ? SURVEY_LIVE : SURVEY_ALL, &how);
    else if (may_widen && (options->is_terminal || is_ambiguous(survey)))
        survey_ask_rest(survey, SURVEY_OPTIONAL, &how);
    survey_finish(survey);
}

// ---------------------------------------------------------------- watch

// The table again and again, on all of the terminal.
//
// Keys are heard while answers are waited for: the last report is drawn again at once. When nobody
// answers, the last table stays without its verdict, under a line that says so.

enum {
    EXIT_DEGRADED = 3,
    PROBLEMS_MAX = 5,
    WAIT_STEP_MS = 200,
    ASK_MAX_MS = 3000,
    PROBLEMS_DRAWN_MAX = 3
};

struct watch {
    const struct options *options;
    struct survey seen; // what the report rests on
    struct report report;
    struct survey failed; // of the last round, when nobody answered
    uint64_t seen_us;     // 0: nothing was seen yet
    enum column column;
    bool reverse;
    bool help;
    bool quit;
    size_t first; // row shown
    size_t page;  // rows that fit
};

// --- Drawing -------------------------------------------------------------------------------------

static const char clear[] = "\033[K";

static void draw_line(const char *text, size_t size, const struct grid_look *look,
                      struct buffer *out)
{
    buffer_add_format(out, "%s", clear);
    sheet_add_cut(out, slice_of(text, size), (unsigned)look->width);
    buffer_add_u8(out, '\n');
}

static void draw_problems(const struct survey *survey, const struct grid_look *look,
                          struct buffer *out)
{
    struct buffer text = {0};
    size_t told = 0;

    for (size_t i = 0; i < survey->count && told < PROBLEMS_DRAWN_MAX; i++) {
        if (survey->tellers[i].err == 0)
            continue;
        text.size = 0;
        survey_write_problem(survey, &survey->tellers[i], &text);
        draw_line((const char *)text.data, text.size, look, out);
        told++;
    }
    buffer_done(&text);
}

static void draw_help(const struct grid_look *look, struct buffer *out)
{
    struct buffer text = {0};

    buffer_add_format(&text, "sort by:");
    for (int i = 0; i < COLUMNS; i++) {
        if (!column_kinds[i].key)
            continue;
        if (sheet_width(buffer_slice(&text)) + 10 > look->width) {
            draw_line((const char *)text.data, text.size, look, out);
            text.size = 0;
        }
        buffer_add_format(&text, " %c %s", column_kinds[i].key, column_kinds[i].title);
    }
    draw_line((const char *)text.data, text.size, look, out);
    text.size = 0;
    buffer_add_format(&text, "r reverse  arrows and page keys scroll  h help  q quit");
    draw_line((const char *)text.data, text.size, look, out);
    buffer_done(&text);
}

static void draw_state(const struct watch *watch, const struct grid_look *look, struct buffer *out)
{
    struct buffer text = {0};

    if (watch->failed.count && watch->seen_us) {
        buffer_add_format(&text, "unreachable: last seen %" PRIu64 " s ago:",
                          (ask_now_us() - watch->seen_us) / 1000000);
        draw_line((const char *)text.data, text.size, look, out);
    }
    buffer_done(&text);
    draw_problems(watch->failed.count ? &watch->failed : &watch->seen, look, out);
    if (watch->seen_us && !watch->failed.count)
        grid_write_verdict(&watch->report, look, out);
}

static void draw_foot(const struct watch *watch, const struct grid_look *look, struct buffer *out)
{
    struct buffer text = {0};
    size_t shown = watch->report.shown_count;
    size_t last = watch->first + watch->page < shown ? watch->first + watch->page : shown;

    buffer_add_format(&text, "by %s%s", column_kinds[watch->column].title,
                      watch->reverse ? ", reversed" : "");
    if (last - watch->first < shown)
        buffer_add_format(&text, "  %zu to %zu of %zu", watch->first + 1, last, shown);
    buffer_add_format(&text, "  h help  q quit");
    draw_line((const char *)text.data, text.size, look, out);
    out->size--; // no line end: the screen would scroll
    buffer_done(&text);
}

static size_t count_lines(const struct buffer *text)
{
    size_t lines = 0;

    for (size_t i = 0; i < text->size; i++)
        lines += text->data[i] == '\n';
    return lines;
}

// What does not fit above the table is left out, or the screen would scroll.
static void cut_lines(struct buffer *text, size_t lines)
{
    size_t at = 0;

    while (at < text->size && lines)
        lines -= text->data[at++] == '\n';
    text->size = at;
}

static void bound_scroll(struct watch *watch)
{
    size_t shown = watch->report.shown_count;

    if (watch->first + watch->page > shown)
        watch->first = shown > watch->page ? shown - watch->page : 0;
}

static void draw(struct watch *watch)
{
    struct terminal_size size = terminal_size();
    struct grid_look look = {.width = size.width,
                             .color = !watch->options->no_color,
                             .is_terminal = true,
                             .clear = clear};
    struct buffer screen = {0};
    size_t used;

    buffer_add_format(&screen, "\033[H");
    draw_state(watch, &look, &screen);
    if (watch->help)
        draw_help(&look, &screen);
    cut_lines(&screen, size.height > 3 ? size.height - 3 : 0);
    used = count_lines(&screen) + 2; // heading and foot
    watch->page = size.height > used ? size.height - used : 1;
    bound_scroll(watch);
    look.first = watch->first;
    look.rows = watch->page;
    if (watch->seen_us) {
        column_sort(&watch->report, watch->column, watch->reverse);
        grid_write(&watch->report, &look, &screen);
    }
    buffer_add_format(&screen, "\033[J"); // clears all that is below
    draw_foot(watch, &look, &screen);
    terminal_write(buffer_slice(&screen));
    buffer_done(&screen);
}

// --- Keys ----------------------------------------------------------------------------------------

static void scroll(struct watch *watch, int key)
{
    size_t by = key == TERMINAL_UP || key == TERMINAL_DOWN ? 1 : watch->page;

    if (key == TERMINAL_HOME)
        watch->first = 0;
    else if (key == TERMINAL_END)
        watch->first = watch->report.shown_count;
    else if (key == TERMINAL_UP || key == TERMINAL_PAGE_UP)
        watch->first = watch->first > by ? watch->first - by : 0;
    else if (key == TERMINAL_DOWN || key == TERMINAL_PAGE_DOWN)
        watch->first += by;
    bound_scroll(watch);
}

static void take_letter(struct watch *watch, int key)
{
    if (key == 'q')
        watch->quit = true;
    if (key == 'h' || key == '?')
        watch->help = !watch->help;
    if (key == 'r')
        watch->reverse = !watch->reverse;
    for (int i = 0; i < COLUMNS; i++) {
        if (column_kinds[i].key && column_kinds[i].key == key)
            watch->column = (enum column)i;
    }
}

// True when there was one.
static bool take_keys(struct watch *watch)
{
    bool any = false;
    int key;

    while (!watch->quit && (key = terminal_key()) != TERMINAL_NONE) {
        any = true;
        if (key == TERMINAL_GONE)
            watch->quit = true;
        else if (key >= TERMINAL_UP)
            scroll(watch, key);
        else
            take_letter(watch, key);
    }
    return any;
}

static bool hear(void *data)
{
    struct watch *watch = data;

    if (take_keys(watch) && !watch->quit)
        draw(watch);
    return !watch->quit;
}

// --- Rounds --------------------------------------------------------------------------------------

static void ask_round(struct watch *watch)
{
    const struct options *options = watch->options;
    struct ask_aside aside = {STDIN_FILENO, hear, watch};
    struct survey_how how = {.ask = {&options->guard, options->timeout_ms, &aside, 0}};
    struct survey survey = {0};

    survey_make(&survey, options, how, watch->seen_us ? &watch->seen.all : NULL);
    survey_done(&watch->failed);
    if (watch->quit) {
        survey_done(&survey);
        return;
    }
    if (survey.answered == 0) {
        watch->failed = survey;
        return;
    }
    report_done(&watch->report);
    survey_done(&watch->seen);
    watch->seen = survey;
    watch->seen_us = ask_now_us();
    report_make(&watch->report, &watch->seen, &options->filter);
}

static void pause_until(struct watch *watch, uint64_t due_us)
{
    uint64_t now;

    while (!watch->quit && (now = ask_now_us()) < due_us) {
        bool changed;

        terminal_wait((due_us - now) / 1000 + 1);
        changed = terminal_changed();
        if ((take_keys(watch) || changed) && !watch->quit)
            draw(watch);
    }
}

// Until a key quits it. The exit code: of what was seen last.
static int watch_run(const struct options *options)
{
    struct watch watch = {.options = options};
    int code;

    if (terminal_open())
        return err_exit(ERR_IO);
    while (!watch.quit) {
        uint64_t began_us = ask_now_us();

        ask_round(&watch);
        if (watch.quit)
            break;
        draw(&watch);
        pause_until(&watch, began_us + options->interval_ms * 1000);
    }
    terminal_close();
    code = watch.failed.count || !watch.seen_us ? err_exit(ERR_CONNECT)
           : watch.report.healthy               ? 0
                                                : EXIT_DEGRADED;
    report_done(&watch.report);
    survey_done(&watch.seen);
    survey_done(&watch.failed);
    return code;
}

// ---------------------------------------------------------------- members main

static void print_problems(const struct survey *survey, const struct options *options)
{
    size_t failed = survey->count - survey->answered, told = 0;

    for (size_t i = 0; i < survey->count && told < PROBLEMS_MAX; i++) {
        struct buffer text = {0};

        if (survey->tellers[i].err == 0)
            continue;
        survey_write_problem(survey, &survey->tellers[i], &text);
        fprintf(stderr, "quorate-members: %.*s\n", (int)text.size, (const char *)text.data);
        buffer_done(&text);
        told++;
    }
    if (told < failed)
        fprintf(stderr, "quorate-members: and %zu more\n", failed - told);
    if (!survey->answered && options->ignores_endpoints)
        fprintf(stderr, "quorate-members: QUORATE_ENDPOINTS is ignored in a pipe and with --wait: "
                        "give an address, or run quorate members\n");
}

// `diff`: print what differs and not who is there; or NULL.
static void print_report(const struct report *report, const struct diff *diff,
                         const struct options *options)
{
    struct grid_look look = {.width = terminal_size().width,
                             .color = !options->no_color,
                             .is_terminal = options->is_terminal};
    struct buffer out = {0};
    bool answered = report->survey->answered;

    if (answered && options->format == FORMAT_TABLE)
        grid_write_verdict(report, &look, &out);
    if (options->format == FORMAT_JSON && diff)
        diff_write_json(diff, report, &out);
    else if (options->format == FORMAT_JSON)
        json_write(report, &out);
    else if (answered && options->format == FORMAT_PLAIN && diff)
        diff_write_plain(diff, report, &out);
    else if (answered && options->format == FORMAT_PLAIN)
        grid_write_plain(report, &out);
    else if (answered && diff)
        diff_write(diff, report, &look, &out);
    else if (answered)
        grid_write(report, &look, &out);
    fwrite(out.data, 1, out.size, stdout);
    if (options->format == FORMAT_TABLE && !options->is_terminal && report->text.note_count) {
        out.size = 0;
        grid_write_notes(report, &look, &out);
        fflush(stdout);
        fwrite(out.data, 1, out.size, stderr);
    }
    buffer_done(&out);
}

static int exit_code(const struct report *report)
{
    if (report->survey->answered == 0)
        return err_exit(ERR_CONNECT);
    return report->healthy ? 0 : EXIT_DEGRADED;
}

static int run_once(const struct options *options)
{
    struct diff diff = {0};
    struct survey_look look = {diff_take, &diff};
    struct survey_how how = {.ask = {&options->guard, options->timeout_ms, NULL, 0},
                             .look = options->diff ? &look : NULL};
    struct survey survey = {0};
    struct report report;
    int code;

    survey_make(&survey, options, how, NULL);
    report_make(&report, &survey, &options->filter);
    print_problems(&survey, options);
    print_report(&report, options->diff ? &diff : NULL, options);
    code = exit_code(&report);
    if (code == 0 && options->diff && diff_count(&diff, &report))
        code = EXIT_DEGRADED;
    report_done(&report);
    survey_done(&survey);
    diff_done(&diff);
    return code;
}

// --- Waiting -------------------------------------------------------------------------------------

static void sleep_ms(uint64_t ms)
{
    struct timespec left = {.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000 * 1000000)};

    while (nanosleep(&left, &left) && errno == EINTR)
        continue;
}

static bool wait_is_over(const struct report *report, const struct options *options)
{
    return report->survey->answered == report->survey->count && report->wanted >= options->wait;
}

// 0 when it is over; else the exit code of now, printed when it is the last try.
static int try_once(const struct options *options, uint64_t timeout_ms, bool last)
{
    struct survey_how how = {.ask = {&options->guard, timeout_ms, NULL, 0}};
    struct survey survey = {0};
    struct report report;
    bool over;
    int code;

    survey_make(&survey, options, how, NULL);
    report_make(&report, &survey, &options->filter);
    over = wait_is_over(&report, options);
    code = over ? 0 : survey.answered ? EXIT_DEGRADED : err_exit(ERR_CONNECT);
    if (over || last)
        print_report(&report, NULL, options);
    if (!over && last) {
        print_problems(&survey, options);
        fprintf(stderr,
                "quorate-members: --wait timed out: %zu of %" PRIu64 " members alive after %" PRIu64
                " ms: check the other members, or raise --timeout\n",
                report.wanted, options->wait, options->timeout_ms);
    }
    report_done(&report);
    survey_done(&survey);
    return code;
}

static int run_wait(const struct options *options)
{
    uint64_t deadline_us = ask_now_us() + options->timeout_ms * 1000;

    for (;;) {
        uint64_t now = ask_now_us();
        uint64_t left_ms = now < deadline_us ? (deadline_us - now) / 1000 : 0;
        bool last = left_ms <= WAIT_STEP_MS;
        int code = try_once(options, left_ms > ASK_MAX_MS ? ASK_MAX_MS : left_ms + 1, last);

        if (code == 0 || last)
            return code;
        sleep_ms(WAIT_STEP_MS);
    }
}

static int run(const struct options *options)
{
    if (options->watch)
        return watch_run(options);
    return options->given & GIVEN_WAIT && !options->diff ? run_wait(options) : run_once(options);
}

int main(int argc, char **argv)
{
    struct options options;
    int code;

    streams_hold();
    signals_init();
    // A caller that has closed standard output needs only the verdict. streams_hold, here or in
    // `quorate members`, has made such a stream read-only.
    if ((fcntl(STDOUT_FILENO, F_GETFL) & O_ACCMODE) != O_RDONLY)
        (void)atexit(streams_check_output);
    setlocale(LC_CTYPE, "C.UTF-8");
    members_options_read(argc, argv, &options);
    code = run(&options);
    guard_done(&options.guard);
    return code;
}
