// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/explore/routes.h"

#include "base/json.h"
#include "sim/scenario/explore/site.h"

static const char SCRIPT[] = "text/javascript; charset=utf-8";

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

static void file_answer(struct slice path, struct buffer *out)
{
    if (slice_is(path, "/") || slice_is(path, "/page.html"))
        path = slice_of_text("/index.html");
    for (const struct site_file *file = site_files; file->name; file++) {
        const char *type = site_file_is(file, ".html")  ? "text/html; charset=utf-8"
                           : site_file_is(file, ".css") ? "text/css; charset=utf-8"
                           : site_file_is(file, ".js")  ? SCRIPT
                                                        : NULL;

        if (slice_is(path, file->name)) {
            respond(HTTP_STATUS_OK, type, slice_of_text(file->text), out);
            return;
        }
    }
    routes_refuse(HTTP_STATUS_NOT_FOUND, "no such page", out);
}

static void lessons_write(struct buffer *out)
{
    json_open(out, NULL, '[');
    for (const struct site_file *file = site_files; file->name; file++) {
        if (site_file_is(file, ".txt"))
            json_text(out, NULL, file->text);
    }
    json_close(out, ']');
}

void routes_answer(const struct http_request *request, struct buffer *out)
{
    struct slice host = request->headers[HEADER_HOST];
    site_query *query = site_query_at(request->path);
    struct buffer body = {0};

    if (!host.size || !http_host_is_among(host, "") || http_is_cross_site_write(request)) {
        routes_refuse(HTTP_STATUS_FORBIDDEN,
                      "the explorer answers only its own page, at an IP address or localhost", out);
    } else if (request->method != (query ? HTTP_POST : HTTP_GET)) {
        routes_refuse(HTTP_STATUS_METHOD_NOT_ALLOWED, query ? "use POST" : "use GET", out);
    } else if (query && query(request->body, &body)) {
        respond(HTTP_STATUS_OK, "application/json", buffer_slice(&body), out);
    } else if (query) {
        respond(HTTP_STATUS_BAD_REQUEST, NULL, buffer_slice(&body), out);
    } else if (slice_is(request->path, "/site.js")) {
        site_script(slice_of_text("null"), &body);
        respond(HTTP_STATUS_OK, SCRIPT, buffer_slice(&body), out);
    } else if (slice_is(request->path, "/lessons")) {
        lessons_write(&body);
        respond(HTTP_STATUS_OK, "application/json", buffer_slice(&body), out);
    } else {
        file_answer(request->path, out);
    }
    buffer_done(&body);
}
