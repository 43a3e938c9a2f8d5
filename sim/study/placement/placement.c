// SPDX-License-Identifier: Apache-2.0
#include "sim/study/placement/placement.h"
#include "base/check.h"
#include "base/diagnostic.h"
#include "base/file.h"
#include "sim/common/output/output.h"
#include "sim/study/placement/effect.h"
#include "sim/study/placement/run.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

// ---------------------------------------------------------------- deliver

// A result to where the options want it: a page, charts, CSV beside it, and standard output.

// ---- files --------------------------------------------------------------------------------------
//
// They are there whole or not at all: written beside their place under another name, synced, then
// renamed. While that happens, signals that end the program wait. What is no file (a pipe, a
// device) stays what it is and is written to.

// Devices and pipes cannot be replaced: they are written to.
static int write_into(const char *path, struct slice bytes)
{
    int file = open(path, O_WRONLY | O_CLOEXEC);
    int err;

    if (file < 0)
        return errno;
    err = file_write_all(file, bytes);
    if (close(file) && !err)
        err = errno;
    return err;
}

static bool is_special(const char *path)
{
    struct stat is;

    return stat(path, &is) == 0 && !S_ISREG(is.st_mode);
}

int file_save(const char *path, struct slice bytes)
{
    char suffix[32];
    sigset_t ending;
    sigset_t before;
    int err;

    if (is_special(path))
        return write_into(path, bytes);
    (void)snprintf(suffix, sizeof suffix, ".%ld.part", (long)getpid());
    sigemptyset(&ending);
    sigaddset(&ending, SIGINT);
    sigaddset(&ending, SIGTERM);
    sigaddset(&ending, SIGHUP);
    sigprocmask(SIG_BLOCK, &ending, &before);
    err = file_replace_at(&(struct file_target){AT_FDCWD, path, suffix, 0666, false}, bytes);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return err;
}

int file_savable(const char *path)
{
    const char *slash = strrchr(path, '/');
    struct buffer folder = {0};
    struct stat is;
    int err = 0;

    if (slash)
        buffer_add(&folder, path, (size_t)(slash - path) + 1);
    else
        buffer_add(&folder, ".", 1);
    buffer_add_u8(&folder, 0);
    if (!*path)
        err = ENOENT;
    else if (stat(path, &is) == 0 && S_ISDIR(is.st_mode))
        err = EISDIR;
    else if (is_special(path) ? access(path, W_OK) : access((const char *)folder.data, W_OK | X_OK))
        err = errno;
    buffer_done(&folder);
    return err;
}

// ---- what can be written ------------------------------------------------------------------------

static int complain(const char *program, const char *what, const char *path, int error)
{
    diagnostic_print("%s: %s %s: %s: choose another path\n", program, what, path, strerror(error));
    return err_exit(ERR_IO);
}

int deliver_spares(const char *program, const char *output, const char *input)
{
    struct stat from, to;

    if (!input || !output || stat(output, &to) || !S_ISREG(to.st_mode) ||
        (strcmp(input, "-") == 0 ? fstat(STDIN_FILENO, &from) : stat(input, &from)) ||
        from.st_dev != to.st_dev || from.st_ino != to.st_ino)
        return 0;
    diagnostic_print("%s: %s is an input, and would be overwritten: choose another path\n", program,
                     output);
    return err_exit(ERR_INVALID);
}

int deliver_check_input(const struct options *options, const char *program, const char *input)
{
    const char *outputs[] = {options->report_path, options->csv_path, options->each_path,
                             options->table_path};
    const char *extension = input ? strrchr(input, '.') : NULL;
    struct arena arena = {0};
    int code = 0;

    // The names of the charts depend on the result, so any SVG file in their folder may be one.
    if (options->charts_path && extension && strcmp(extension, ".svg") == 0)
        code = deliver_spares(
            program, arena_text(&arena, "%s/%s", options->charts_path, basename(input)), input);
    arena_done(&arena);
    for (size_t i = 0; !code && i < sizeof outputs / sizeof *outputs; i++)
        code = deliver_spares(program, outputs[i], input);
    return code;
}

// In the notation of a delay, a path ends with the text, or at a + if it is part of a mixture.
int deliver_check_delay(const struct options *options, const char *program, const char *delay)
{
    int code = 0;

    while (!code && delay && (delay = strstr(delay, "file:"))) {
        char *path = memory_text(delay += strlen("file:")), *plus;

        while (!(code = deliver_check_input(options, program, path)) && (plus = strrchr(path, '+')))
            *plus = 0;
        free(path);
    }
    return code;
}

int deliver_check(const struct options *options, const char *program)
{
    struct stat is;
    int err = options->report_path ? file_savable(options->report_path) : 0;

    if (deliver_check_input(options, program, options->trace_path) ||
        deliver_check_input(options, program, options->owners_path) ||
        deliver_check_delay(options, program, options->service_text))
        return err_exit(ERR_INVALID);
    for (unsigned i = 0; i < options->pair_count; i++) {
        if (deliver_check_delay(options, program, options->pair_text[i]))
            return err_exit(ERR_INVALID);
    }
    for (unsigned i = 0; i < options->leg_count * LEGS; i++) {
        if (deliver_check_delay(options, program, options->legs[i / LEGS].text[i % LEGS]))
            return err_exit(ERR_INVALID);
    }
    if (err)
        return complain(program, "cannot write the report", options->report_path, err);
    err = options->csv_path ? file_savable(options->csv_path) : 0;
    if (err)
        return complain(program, "cannot write the rows", options->csv_path, err);
    err = options->each_path ? file_savable(options->each_path) : 0;
    if (err)
        return complain(program, "cannot write the repetitions", options->each_path, err);
    err = options->table_path ? file_savable(options->table_path) : 0;
    if (err)
        return complain(program, "cannot write the table", options->table_path, err);
    if (!options->charts_path)
        return 0;
    if (mkdir(options->charts_path, 0777) && errno != EEXIST)
        return complain(program, "cannot create the directory", options->charts_path, errno);
    if (stat(options->charts_path, &is) == 0 && !S_ISDIR(is.st_mode))
        return complain(program, "cannot write charts to", options->charts_path, ENOTDIR);
    if (access(options->charts_path, W_OK | X_OK))
        return complain(program, "cannot write charts to", options->charts_path, errno);
    return 0;
}

// ---- output -------------------------------------------------------------------------------------

unsigned deliver_columns(void)
{
    enum { COLUMNS_MIN = 40 };
    struct winsize window;

    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) || !window.ws_col ||
        window.ws_col > TABLE_COLUMNS)
        return TABLE_COLUMNS;
    return window.ws_col > COLUMNS_MIN ? window.ws_col : COLUMNS_MIN;
}

int deliver_text(const char *program, struct slice text)
{
    bool whole = fwrite(text.data, 1, text.size, stdout) == text.size;

    whole = fflush(stdout) == 0 && whole;
    return whole ? 0 : complain(program, "cannot write to", "standard output", errno);
}

static int print_result(const struct options *options, const char *program,
                        const struct run_result *result)
{
    const struct table_setup table = {
        .columns = deliver_columns(), .color = options->color, .details = options->details};
    struct buffer out = {0};
    int code;

    if (options->format == OUTPUT_CSV)
        output_csv(result, &out);
    else if (options->format == OUTPUT_JSON)
        output_json(result, &out);
    else
        output_tables(result, &table, &out);
    code = deliver_text(program, buffer_slice(&out));
    buffer_done(&out);
    return code;
}

int deliver_file(const char *program, const char *what, const char *path, struct slice bytes)
{
    int err = path ? file_save(path, bytes) : 0;

    return err ? complain(program, what, path, err) : 0;
}

struct charts {
    const char *program;
    const char *folder;
    int code;
};

static void save_chart(void *context, const char *name, struct slice svg)
{
    struct charts *charts = context;
    struct buffer path = {0};
    int err;

    buffer_add_format(&path, "%s/%s", charts->folder, name);
    buffer_add_u8(&path, 0);
    err = charts->code ? 0 : file_save((const char *)path.data, svg);
    if (err)
        charts->code =
            complain(charts->program, "cannot write the chart", (const char *)path.data, err);
    buffer_done(&path);
}

static int save_csv_files(const struct options *options, const char *program,
                          const struct run_result *result)
{
    const struct {
        const char *path, *complaint;
        void (*write)(const struct run_result *result, struct buffer *out);
    } files[] = {{options->csv_path, "cannot write the rows", output_csv},
                 {options->each_path, "cannot write the repetitions", output_each},
                 {options->table_path, "cannot write the table", output_tables_csv}};
    int first = 0;

    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        struct buffer text = {0};
        int code;

        if (files[i].path)
            files[i].write(result, &text);
        code = deliver_file(program, files[i].complaint, files[i].path, buffer_slice(&text));
        first = first ? first : code;
        buffer_done(&text);
    }
    return first;
}

static int save_files(const struct options *options, const char *program,
                      const struct run_result *result)
{
    struct charts charts = {program, options->charts_path, 0};
    struct buffer page = {0};
    int err = 0;

    if (options->report_path) {
        output_report(result, &page);
        err = file_save(options->report_path, buffer_slice(&page));
        buffer_done(&page);
    }
    if (err)
        return complain(program, "cannot write the report", options->report_path, err);
    if (options->charts_path)
        output_charts(result, save_chart, &charts);
    return charts.code;
}

// The same for the result itself.
static int deliver(const struct options *options, const char *program,
                   const struct run_result *result)
{
    int rows = save_csv_files(options, program, result); // first: who reads the table may go away
    int files = save_files(options, program, result);
    int printed = print_result(options, program, result);

    return rows ? rows : files ? files : printed;
}

// ---------------------------------------------------------------- placement

enum { BAR = 40 };

#define SECOND UINT64_C(1000000000)

// ---- progress: a bar on standard error, drawn after a second, at most ten times a second -------

struct progress {
    uint64_t (*clock_ns)(void);
    uint64_t started_ns;
    uint64_t drawn_ns; // 0: never
};

static void progress_show(void *context, uint64_t done, uint64_t total)
{
    struct progress *progress = context;
    uint64_t now = progress->clock_ns();
    uint64_t spent = now - progress->started_ns;
    uint64_t left = done ? spent / done * (total - done) : 0;
    char bar[BAR + 1];
    int full = (int)(done * BAR / total);

    if (spent < SECOND || (progress->drawn_ns && now - progress->drawn_ns < SECOND / 10))
        return;
    progress->drawn_ns = now;
    memset(bar, '.', BAR);
    memset(bar, '#', (size_t)full);
    bar[BAR] = 0;
    fprintf(stderr, "\r[%s] %3llu %%, about %llu s left \033[K", bar,
            (unsigned long long)(done * 100 / total), (unsigned long long)(left / SECOND + 1));
}

// ---- all of it ----------------------------------------------------------------------------------

static int grid_run(const char *program, const struct options *options, struct grid *grid)
{
    struct progress progress = {options->clock_ns, options->clock_ns(), 0};
    struct run_setup setup = {.seed = options->seed,
                              .repetitions = options->repetitions,
                              .each = options->each_path != NULL,
                              .threads = options->threads,
                              .progress = options->progress ? progress_show : NULL,
                              .context = &progress};
    struct run_result result = {.command = (const char *)options->command.data,
                                .seed = options->seed,
                                .options = effects_unlabelled(options, &grid->texts)};
    struct run *run = run_new(grid, &setup);
    int code;

    if (progress.drawn_ns)
        fprintf(stderr, "\r\033[K");
    result.rows = run_rows(run, &result.count);
    code = deliver(options, program, &result);
    run_free(run);
    return code;
}

int grid_command(const char *program, const struct options *options, grid_maker *make)
{
    struct grid grid = {0};
    struct buffer why = {0};
    int code = deliver_check(options, program);

    if (!code && make(&grid, options, &why)) {
        diagnostic_print("%s: %.*s\n", program, (int)why.size, (const char *)why.data);
        code = err_exit(ERR_INVALID);
    }
    if (!code) {
        if (grid.notes.size > 0)
            diagnostic_print("%.*s", (int)grid.notes.size, (const char *)grid.notes.data);
        if (grid.left_out.size > 0)
            fwrite(grid.left_out.data, 1, grid.left_out.size, stderr);
        code = grid_run(program, options, &grid);
    }
    grid_done(&grid);
    buffer_done(&why);
    return code;
}

// Of balance, a few say which scheme is more even only by chance, and more cost little. A history
// looks at all keys at each step.
static uint32_t repetitions_suited(const struct options *options)
{
    const char *only = options->asked_count == 1 ? options->asked[0]->name : "";

    return strcmp(only, "balance") == 0 ? 50 : strcmp(only, "growth") == 0 ? 5 : 10;
}

int placement_main(int argc, char **argv)
{
    static struct options options;
    int code;

    sim_options_read(&options, argc, argv);
    if (options.repetitions == 0)
        options.repetitions = repetitions_suited(&options);
    code = grid_command("quorate-sim placement", &options, grid_make);
    sim_options_done(&options);
    return code;
}
