// SPDX-License-Identifier: Apache-2.0
// The parser is told where pieces are, not given them: they are noted as places in what has arrived
// and become slices when the request is complete. The request is then read a second time
// (framing.h), which also puts a chunked body together, so that none is held twice as it arrives.
#include "node/http/http.h"

#include "base/err.h"
#include "base/text.h"
#include "node/http/framing.h"

// ---- scanning -----------------------------------------------------------------------------------

static const struct slice header_names[HEADER_COUNT] = {
#define X(name, text) {(const uint8_t *)(text), sizeof(text) - 1},
    HTTP_HEADERS(X)
#undef X
};

static struct http_scan *scan_of(llhttp_t *parser)
{
    return parser->data;
}

static int refuse(struct http_scan *scan, int status, const char *why)
{
    if (!scan->status) {
        scan->status = status;
        scan->why = why;
    }
    return -1;
}

static int refuse_size(struct http_scan *scan)
{
    return refuse(scan, HTTP_STATUS_PAYLOAD_TOO_LARGE, "the body exceeds the limit of this node");
}

// A piece may come in several parts, one behind the other.
static void span_add(const struct http_scan *scan, struct http_span *span, const char *at,
                     size_t size)
{
    size_t from = (size_t)(at - scan->base);

    if (span->size == 0)
        span->at = from;
    span->size = from + size - span->at;
}

static int on_target(llhttp_t *parser, const char *at, size_t size)
{
    span_add(scan_of(parser), &scan_of(parser)->target, at, size);
    return 0;
}

static int on_name(llhttp_t *parser, const char *at, size_t size)
{
    span_add(scan_of(parser), &scan_of(parser)->name, at, size);
    return 0;
}

static int on_value(llhttp_t *parser, const char *at, size_t size)
{
    span_add(scan_of(parser), &scan_of(parser)->value, at, size);
    return 0;
}

static struct slice piece(const struct http_scan *scan, struct http_span span)
{
    return slice_of((const uint8_t *)scan->base + span.at, span.size);
}

bool http_names(struct slice given, struct slice lower)
{
    if (given.size != lower.size)
        return false;
    for (size_t i = 0; i < given.size; i++) {
        uint8_t c = given.data[i];

        if ((c >= 'A' && c <= 'Z' ? c + 32 : c) != lower.data[i])
            return false;
    }
    return true;
}

static bool ends_blank(const struct http_scan *scan)
{
    size_t end = scan->value.at + scan->value.size;

    return scan->value.size && (scan->base[end - 1] == ' ' || scan->base[end - 1] == '\t');
}

// What stands behind a body in chunks is passed over.
static int on_value_complete(llhttp_t *parser)
{
    struct http_scan *scan = scan_of(parser);
    struct slice name = piece(scan, scan->name);

    while (ends_blank(scan))
        scan->value.size--;
    for (int i = 0; i < HEADER_COUNT && !scan->has_head; i++) {
        if (!http_names(name, header_names[i]))
            continue;
        scan->repeated |= scan->sent & 1u << i;
        scan->sent |= 1u << i;
        scan->headers[i] = scan->value;
    }
    scan->name = scan->value = (struct http_span){0};
    return 0;
}

// Section 6.1: only a body whose last coding is chunked has a known length.
static int codings_check(struct http_scan *scan)
{
    struct slice codings = piece(scan, scan->headers[HEADER_TRANSFER_ENCODING]);

    if (!(scan->sent >> HEADER_TRANSFER_ENCODING & 1))
        return 0;
    if (!(scan->parser.flags & F_CHUNKED) || scan->parser.http_minor == 0)
        return refuse(scan, HTTP_STATUS_BAD_REQUEST,
                      "Transfer-Encoding requires HTTP/1.1 and must end with chunked");
    if (scan->repeated >> HEADER_TRANSFER_ENCODING & 1 ||
        !http_names(codings, slice_of_text("chunked")))
        return refuse(scan, HTTP_STATUS_NOT_IMPLEMENTED,
                      "the only supported Transfer-Encoding is chunked");
    return 0;
}

static int on_head(llhttp_t *parser)
{
    struct http_scan *scan = scan_of(parser);

    scan->has_head = true;
    if (parser->http_major != 1)
        return refuse(scan, HTTP_STATUS_HTTP_VERSION_NOT_SUPPORTED, "use HTTP/1.1 or HTTP/1.0");
    if (scan->repeated >> HEADER_HOST & 1)
        return refuse(scan, HTTP_STATUS_BAD_REQUEST, "the request has more than one Host header");
    if (codings_check(scan))
        return -1;
    if (scan->body_max_api && scan->headers[HEADER_TARGET].size)
        scan->body_limit = scan->body_max_api;
    if ((parser->flags & F_CONTENT_LENGTH) && parser->content_length > scan->body_limit)
        return refuse_size(scan);
    scan->says_continue =
        parser->http_minor > 0 &&
        http_names(piece(scan, scan->headers[HEADER_EXPECT]), slice_of_text("100-continue"));
    return 0;
}

static int on_body(llhttp_t *parser, const char *at, size_t size)
{
    struct http_scan *scan = scan_of(parser);

    (void)at;
    scan->body_size += size;
    if (scan->body_size > scan->body_limit)
        return refuse_size(scan);
    return 0;
}

static int on_complete(llhttp_t *parser)
{
    scan_of(parser)->complete = true;
    return HPE_PAUSED;
}

static const llhttp_settings_t scanning = {.on_url = on_target,
                                           .on_header_field = on_name,
                                           .on_header_value = on_value,
                                           .on_header_value_complete = on_value_complete,
                                           .on_headers_complete = on_head,
                                           .on_body = on_body,
                                           .on_message_complete = on_complete};

static void scan_begin(struct http_scan *scan)
{
    size_t body_max = scan->body_max;
    size_t body_max_api = scan->body_max_api;

    buffer_done(&scan->gathered);
    *scan = (struct http_scan){
        .body_max = body_max, .body_max_api = body_max_api, .body_limit = body_max};
    llhttp_init(&scan->parser, HTTP_REQUEST, &scanning);
#if LLHTTP_VERSION_MAJOR >= 9
    // Version 9.2 needs both to accept a bare LF after the request line. framing.c refuses bare CR.
    llhttp_set_lenient_optional_cr_before_lf(&scan->parser, 1);
    llhttp_set_lenient_optional_lf_after_cr(&scan->parser, 1);
#endif
    scan->parser.data = scan;
}

void http_scan_init(struct http_scan *scan, size_t body_max)
{
    *scan = (struct http_scan){.body_max = body_max};
    scan_begin(scan);
}

void http_scan_done(struct http_scan *scan)
{
    buffer_done(&scan->gathered);
}

static int body_find(struct http_scan *scan, size_t size, struct slice *out)
{
    struct slice rest = slice_of(scan->base, size);
    bool is_chunked = scan->sent >> HEADER_TRANSFER_ENCODING & 1;
    const char *why = framing_head(&rest);

    *out = rest;
    if (!why && is_chunked) {
        buffer_reserve(&scan->gathered, scan->body_size);
        why = framing_chunks(&rest, &scan->gathered);
        *out = buffer_slice(&scan->gathered);
    }
    if (!why && (out->size != scan->body_size || (is_chunked && rest.size)))
        why = "the length of the request is ambiguous";
    return why ? refuse(scan, HTTP_STATUS_BAD_REQUEST, why) : 0;
}

// Removes "http://" or "https://" from the front. False: it has neither.
static bool scheme_skip(struct slice *url)
{
    struct slice rest = *url, scheme;

    if (!http_part(&rest, ':', &scheme) || rest.size < 2 || memcmp(rest.data, "//", 2) != 0 ||
        !(http_names(scheme, slice_of_text("http")) || http_names(scheme, slice_of_text("https"))))
        return false;
    *url = slice_of(rest.data + 2, rest.size - 2);
    return true;
}

// Section 3.2: a target in absolute form overrides the Host header, which is required all the same.
static int target_read(struct http_scan *scan, struct http_request *out)
{
    struct slice rest = piece(scan, scan->target);
    struct slice *host = &out->headers[HEADER_HOST];

    if (scan->parser.http_minor > 0 && !(scan->sent >> HEADER_HOST & 1))
        return refuse(scan, HTTP_STATUS_BAD_REQUEST, "HTTP/1.1 requires a Host header");
    if (http_part(&rest, '?', &out->path))
        out->query = rest;
    rest = out->path;
    if (!scheme_skip(&rest))
        return 0;
    *host = (struct slice){0};
    http_part(&rest, '/', host);
    if (host->size == 0 || memchr(host->data, '@', host->size))
        return refuse(scan, HTTP_STATUS_BAD_REQUEST, "the URL must have a host and no user name");
    out->path = rest.size ? slice_of(rest.data - 1, rest.size + 1) : slice_of_text("/");
    return 0;
}

// From the end of the request's first line on.
static struct slice lines_after(const struct http_scan *scan, size_t size)
{
    size_t at = scan->target.at + scan->target.size;
    struct slice rest = slice_of((const uint8_t *)scan->base + at, size - at);
    struct slice first;

    return http_part(&rest, '\n', &first) ? rest : (struct slice){0};
}

static int head_fill(struct http_scan *scan, size_t size, struct http_request *out)
{
    *out = (struct http_request){.method = scan->parser.method,
                                 .keep_alive = llhttp_should_keep_alive(&scan->parser),
                                 .sent = scan->sent,
                                 .repeated = scan->repeated,
                                 .lines = lines_after(scan, size)};
    for (int i = 0; i < HEADER_COUNT; i++)
        out->headers[i] = piece(scan, scan->headers[i]);
    return target_read(scan, out) ? ERR_PROTOCOL : 0;
}

static int request_fill(struct http_scan *scan, size_t size, struct http_request *out)
{
    return head_fill(scan, size, out) || body_find(scan, size, &out->body) ? ERR_PROTOCOL : 0;
}

// Whatever has arrived of a request that is not complete: there are bounds to that, too. Chunks of
// a few bytes each are refused: they take many times the memory of what they bring.
static int rest_check(struct http_scan *scan)
{
    size_t size_max = HTTP_HEAD_MAX + (scan->has_head ? 2 * scan->body_limit : 0);

    if (scan->seen <= size_max)
        return ERR_AGAIN;
    if (scan->has_head)
        refuse_size(scan);
    else
        refuse(scan, HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE, "the headers exceed 16 KiB");
    return ERR_TOO_LARGE;
}

int http_scan_more(struct http_scan *scan, struct slice bytes, struct http_request *out_request,
                   size_t *out_size)
{
    llhttp_errno_t err;

    if (scan->complete)
        scan_begin(scan);
    if (bytes.size <= scan->seen)
        return ERR_AGAIN;
    scan->base = (const char *)bytes.data;
    err = llhttp_execute(&scan->parser, scan->base + scan->seen, bytes.size - scan->seen);
    if (scan->complete) {
        *out_size = (size_t)(llhttp_get_error_pos(&scan->parser) - scan->base);
        return request_fill(scan, *out_size, out_request);
    }
    scan->seen = bytes.size;
    if (err == HPE_OK)
        return rest_check(scan);
    refuse(scan, HTTP_STATUS_BAD_REQUEST, "the request is not valid HTTP/1.1");
    return scan->status == HTTP_STATUS_PAYLOAD_TOO_LARGE ? ERR_TOO_LARGE : ERR_PROTOCOL;
}

int http_scan_head(struct http_scan *scan, struct slice bytes, size_t size_min,
                   struct http_request *out)
{
    if (!scan->has_head || (scan->seen < size_min && scan->parser.content_length < size_min))
        return ERR_AGAIN;
    scan->base = (const char *)bytes.data;
    return head_fill(scan, scan->seen, out);
}

bool http_scan_continues(struct http_scan *scan)
{
    bool waits = scan->has_head && scan->says_continue && !scan->complete && !scan->body_size;

    scan->says_continue = false;
    return waits;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static struct slice trimmed(struct slice text)
{
    while (text.size && is_blank(text.data[0]))
        text = slice_of(text.data + 1, text.size - 1);
    while (text.size && is_blank(text.data[text.size - 1]))
        text.size--;
    return text;
}

bool http_next_header(struct slice *lines, struct slice *out_name, struct slice *out_value)
{
    struct slice line;

    if (!http_part(lines, '\n', &line) || line.size == 0 || line.data[0] == '\r')
        return false;
    http_part(&line, ':', out_name);
    *out_value = trimmed(line);
    return true;
}

bool http_next_tag(struct slice *list, struct http_tag *out)
{
    size_t at;

    while (list->size && (is_blank(list->data[0]) || list->data[0] == ','))
        *list = slice_of(list->data + 1, list->size - 1);
    out->is_weak = list->size >= 2 && memcmp(list->data, "W/", 2) == 0;
    at = out->is_weak ? 3 : 1;
    if (list->size <= at || list->data[at - 1] != '"' ||
        !memchr(list->data + at, '"', list->size - at))
        return false;
    *list = slice_of(list->data + at, list->size - at);
    return http_part(list, '"', &out->text);
}

// ---- responses ----------------------------------------------------------------------------------

static const char *reason_of(int status)
{
    switch (status) {
#define X(name, text)                                                                              \
    case HTTP_STATUS_##name:                                                                       \
        return text;
        HTTP_REASONS(X)
#undef X
    default:
        return "";
    }
}

// Nothing of it is to be kept or looked at as a page.
void http_respond(const struct http_response *response, struct buffer *out)
{
    const char *type = response->type ? response->type : "text/plain; charset=utf-8";

    buffer_add_format(out, "HTTP/1.1 %d %s\r\n", response->status, reason_of(response->status));
    if (response->is_stream)
        buffer_add_format(out, "Content-Type: %s\r\n", type);
    else if (response->status != HTTP_STATUS_NO_CONTENT &&
             response->status != HTTP_STATUS_NOT_MODIFIED)
        buffer_add_format(out, "Content-Type: %s\r\nContent-Length: %zu\r\n", type,
                          response->body.size);
    if (response->date)
        buffer_add_format(out, "Date: %s\r\n", response->date);
    if (response->avoid)
        buffer_add_format(out, "Quorate-Avoid: %s\r\n", response->avoid);
    if (response->region)
        buffer_add_format(out, "Quorate-Node-Region: %s\r\n", response->region);
    if (response->is_degraded)
        buffer_add_format(out, "Quorate-Degraded: true\r\n");
    buffer_add_slice(out, response->headers);
    buffer_add_format(out,
                      "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n"
                      "Connection: %s\r\n\r\n",
                      response->keep_alive ? "keep-alive" : "close");
    if (!response->head)
        buffer_add_slice(out, response->body);
}

// ---- targets ------------------------------------------------------------------------------------

bool http_host_is_among(struct slice host, const char *names)
{
    struct slice name = {0}, rest = slice_of_text(names), listed;

    if (host.size && host.data[0] == '[')
        return true;
    http_part(&host, ':', &name);
    while (http_part(&rest, ',', &listed)) {
        if (http_names(name, listed))
            return true;
    }
    for (size_t i = 0; i < name.size; i++) {
        if ((name.data[i] < '0' || name.data[i] > '9') && name.data[i] != '.')
            return !memchr(name.data, '.', name.size);
    }
    return true;
}

// Browsers send Sec-Fetch-Site to secure and loopback addresses, and Origin with every write.
bool http_is_cross_site_write(const struct http_request *request)
{
    struct slice site = request->headers[HEADER_FETCH_SITE];
    struct slice origin = request->headers[HEADER_ORIGIN];

    if (request->method == HTTP_GET || request->method == HTTP_HEAD)
        return false;
    if (site.size)
        return !slice_is(site, "same-origin") && !slice_is(site, "none");
    return origin.size &&
           !(scheme_skip(&origin) && http_names(request->headers[HEADER_HOST], origin));
}

bool http_is_below(struct slice path, const char *folder)
{
    return path.size >= strlen(folder) && memcmp(path.data, folder, strlen(folder)) == 0;
}

int http_hex_digit(uint8_t c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 32;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

int http_decode(struct slice encoded, bool plus, struct buffer *out)
{
    for (size_t i = 0; i < encoded.size; i++) {
        uint8_t c = encoded.data[i];

        if (c == '%') {
            int high = i + 2 < encoded.size ? http_hex_digit(encoded.data[i + 1]) : -1;
            int low = high >= 0 ? http_hex_digit(encoded.data[i + 2]) : -1;

            if (low < 0)
                return ERR_INVALID;
            c = (uint8_t)(high * 16 + low);
            i += 2;
        } else if (plus && c == '+') {
            c = ' ';
        }
        buffer_add_u8(out, c);
    }
    return 0;
}

bool http_part(struct slice *rest, char mark, struct slice *out_part)
{
    const uint8_t *end;

    if (rest->size == 0)
        return false;
    end = memchr(rest->data, mark, rest->size);
    if (!end) {
        *out_part = *rest;
        *rest = (struct slice){0};
        return true;
    }
    *out_part = slice_of(rest->data, (size_t)(end - rest->data));
    *rest = slice_of(end + 1, rest->size - out_part->size - 1);
    return true;
}

int http_read_basic(struct slice authorization, struct buffer *decoded, struct slice *out_name,
                    struct slice *out_password)
{
    const uint8_t *colon = NULL;
    struct slice scheme;
    size_t name;

    if (!http_part(&authorization, ' ', &scheme) || !http_names(scheme, slice_of_text("basic")))
        return ERR_INVALID;
    if (!text_read_base64(authorization, decoded) && decoded->size)
        colon = memchr(decoded->data, ':', decoded->size);
    if (!colon)
        return ERR_INVALID;
    name = (size_t)(colon - decoded->data);
    *out_name = slice_of(decoded->data, name);
    *out_password = slice_of(colon + 1, decoded->size - name - 1);
    return 0;
}

int http_read_bearer(struct slice authorization, struct slice *out_token)
{
    struct slice scheme;

    if (!http_part(&authorization, ' ', &scheme) || !http_names(scheme, slice_of_text("bearer")))
        return ERR_INVALID;
    *out_token = trimmed(authorization);
    return 0;
}
