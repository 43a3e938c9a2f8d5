// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/explore/routes.h"

#include "base/check.h"
#include "base/json.h"
#include "base/text.h"
#include "gen/explore_files.h"
#include "sim/scenario/story/scenario.h"
#include "sim/study/placement/placement.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static const char JSON[] = "application/json";

static void respond(int status, const char *type, struct slice body, struct buffer *out)
{
    static const char headers[] =
        "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
        "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
        "frame-ancestors 'none'\r\n"
        "Cross-Origin-Resource-Policy: same-origin\r\n"
        "Referrer-Policy: same-origin\r\n";

    http_respond(
        &(struct http_response){
            .status = status, .type = type, .headers = slice_of_text(headers), .body = body},
        out);
}

void routes_refuse(int status, const char *why, struct buffer *out)
{
    respond(status, NULL, slice_of_text(why), out);
}

// ---- files

enum { FILE_COUNT = sizeof explore_files / sizeof *explore_files };

static bool is_of_type(size_t file, const char *ending)
{
    return strcmp(strrchr(explore_files[file].name, '.'), ending) == 0;
}

static void lessons_answer(struct buffer *out)
{
    struct buffer body = {0};

    json_open(&body, NULL, '[');
    for (size_t i = 0; i < FILE_COUNT; i++) {
        if (is_of_type(i, ".txt"))
            json_string(&body, NULL, slice_of_text(explore_files[i].text));
    }
    json_close(&body, ']');
    respond(HTTP_STATUS_OK, JSON, buffer_slice(&body), out);
    buffer_done(&body);
}

static void file_answer(struct slice path, struct buffer *out)
{
    if (slice_is(path, "/"))
        path = slice_of_text("/page.html");
    for (size_t i = 0; i < FILE_COUNT; i++) {
        const char *type = is_of_type(i, ".html")  ? "text/html; charset=utf-8"
                           : is_of_type(i, ".css") ? "text/css; charset=utf-8"
                           : is_of_type(i, ".js")  ? "text/javascript; charset=utf-8"
                                                   : NULL;

        if (slice_is(path, explore_files[i].name)) {
            respond(HTTP_STATUS_OK, type, slice_of_text(explore_files[i].text), out);
            return;
        }
    }
    routes_refuse(HTTP_STATUS_NOT_FOUND, "no such page", out);
}

// ---- runs

static void run_answer(struct slice scenario, struct buffer *out)
{
    struct buffer body = {0};

    if (!text_is_utf8(scenario) || (scenario.size && memchr(scenario.data, 0, scenario.size)))
        routes_refuse(HTTP_STATUS_BAD_REQUEST, "the scenario is not UTF-8 text", out);
    else if (scenario_record(scenario, &body))
        respond(HTTP_STATUS_OK, JSON, buffer_slice(&body), out);
    else
        respond(HTTP_STATUS_BAD_REQUEST, NULL, buffer_slice(&body), out);
    buffer_done(&body);
}

// ---- placement

// The only options that a request can set, and only to one number each.
static const struct slider {
    const char *name;
    double min, max;
} sliders[] = {{"nodes", 1, 40},   {"shards", 1, 4096}, {"vnodes", 1, 512},
               {"replicas", 1, 7}, {"theta", 0, 2},     {"seed", 1, 1000}};

enum { SLIDER_COUNT = sizeof sliders / sizeof *sliders, OPTION_SIZE = 40 };

// Takes the next "name=number" from the form, and writes it as an option.
static bool slider_read(const struct slider *slider, struct slice *form, char out[OPTION_SIZE])
{
    struct slice value, name;
    char digits[8] = "", *end;
    double number;

    if (!http_part(form, '&', &value) || !http_part(&value, '=', &name) ||
        !slice_is(name, slider->name) || !value.size || value.size >= sizeof digits)
        return false;
    memcpy(digits, value.data, value.size);
    number = strtod(digits, &end);
    (void)snprintf(out, OPTION_SIZE, "--%s=%g", slider->name, number);
    return !*end && number >= slider->min && number <= slider->max &&
           (slider->min == 0 || number == (int)number);
}

static int output_redirect(int stream)
{
    int file = memfd_create("output", 0);

    check(file >= 0 && dup2(file, stream) == stream);
    return file;
}

static void output_read(int file, struct buffer *out)
{
    size_t size = (size_t)lseek(file, 0, SEEK_END);

    check(pread(file, buffer_reserve(out, size), size, 0) == (ssize_t)size);
    out->size += size;
}

// Runs the command itself, so that the page cannot differ from it.
static void placement_answer(struct slice form, struct buffer *out)
{
    char fixed[] = "placement balance movement --scheme=static,ring,static-balanced --event=add "
                   "--keys=100k --repetitions=1 --threads=1 --format=json";
    char options[SLIDER_COUNT][OPTION_SIZE], *argv[32] = {0};
    struct buffer body = {0};
    int argc = 0, output, errors, code;

    for (char *rest = fixed; rest;)
        argv[argc++] = strsep(&rest, " ");
    for (size_t i = 0; i < SLIDER_COUNT; i++) {
        char why[80];

        argv[argc++] = options[i];
        if (slider_read(&sliders[i], &form, options[i]))
            continue;
        (void)snprintf(why, sizeof why, "parameter %zu must be %s, a number from %g to %g", i + 1,
                       sliders[i].name, sliders[i].min, sliders[i].max);
        routes_refuse(HTTP_STATUS_BAD_REQUEST, why, out);
        return;
    }
    output = output_redirect(STDOUT_FILENO);
    errors = output_redirect(STDERR_FILENO);
    code = placement_main(argc, argv);
    output_read(code ? errors : output, &body);
    respond(code ? HTTP_STATUS_BAD_REQUEST : HTTP_STATUS_OK, code ? NULL : JSON,
            buffer_slice(&body), out);
    buffer_done(&body);
}

void routes_answer(const struct http_request *request, struct buffer *out)
{
    struct slice host = request->headers[HEADER_HOST];
    bool is_run = slice_is(request->path, "/run");
    bool computes = is_run || slice_is(request->path, "/placement");

    if (!host.size || !http_host_is_local(host) || http_is_cross_site_write(request))
        routes_refuse(HTTP_STATUS_FORBIDDEN,
                      "the explorer answers only its own page, at 127.0.0.1 or localhost", out);
    else if (request->method != (computes ? HTTP_POST : HTTP_GET))
        routes_refuse(HTTP_STATUS_METHOD_NOT_ALLOWED, computes ? "use POST" : "use GET", out);
    else if (is_run)
        run_answer(request->body, out);
    else if (computes)
        placement_answer(request->body, out);
    else if (slice_is(request->path, "/lessons"))
        lessons_answer(out);
    else
        file_answer(request->path, out);
}
