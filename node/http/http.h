// SPDX-License-Identifier: Apache-2.0
// HTTP/1.1 as a server speaks it (RFC 9112): requests found while they arrive, and responses
// written. Parsed by llhttp, the parser of Node.js.
//
// What is looked at of a request: verb, target, the headers of HTTP_HEADERS, body.
#ifndef NODE_HTTP_HTTP_H
#define NODE_HTTP_HTTP_H

#include "base/buffer.h"

#include <llhttp.h>

enum {
    HTTP_HEAD_MAX = 16 << 10 // bytes of request line and headers
};

// X(name, as it is spelled)
#define HTTP_HEADERS(X)                                                                            \
    X(HEADER_HOST, "host")                                                                         \
    X(HEADER_EXPECT, "expect")                                                                     \
    X(HEADER_TRANSFER_ENCODING, "transfer-encoding")                                               \
    X(HEADER_CONTENT_RANGE, "content-range")                                                       \
    X(HEADER_ORIGIN, "origin")                                                                     \
    X(HEADER_FETCH_SITE, "sec-fetch-site")                                                         \
    X(HEADER_ACCEPT, "accept")                                                                     \
    X(HEADER_AUTHORIZATION, "authorization")                                                       \
    X(HEADER_TARGET, "x-amz-target")                                                               \
    X(HEADER_AMZ_DATE, "x-amz-date")                                                               \
    X(HEADER_CONTEXT, "quorate-context")                                                           \
    X(HEADER_OWNERS, "quorate-owners")                                                             \
    X(HEADER_LAST_EVENT_ID, "last-event-id")                                                       \
    X(HEADER_IF_MATCH, "if-match")                                                                 \
    X(HEADER_IF_NONE_MATCH, "if-none-match")                                                       \
    X(HEADER_IF_UNMODIFIED_SINCE, "if-unmodified-since")

enum http_header {
#define X(name, text) name,
    HTTP_HEADERS(X)
#undef X
        HEADER_COUNT
};

// All slices are borrowed from the bytes that were scanned, or from the scan.
struct http_request {
    llhttp_method_t method;
    bool keep_alive;
    struct slice path;  // as sent: percent-encoded
    struct slice query; // behind the question mark
    struct slice body;
    struct slice headers[HEADER_COUNT]; // empty: none; of several the last one
    struct slice lines;                 // all headers, for http_next_header
    uint32_t sent;                      // bit i: header i is present, even if it is empty
    uint32_t repeated;                  // bit i: it is present more than once
};

// A piece of what is scanned.
struct http_span {
    size_t at;
    size_t size;
};

struct http_scan {
    llhttp_t parser;
    size_t body_max;     // bytes
    size_t body_max_api; // the same of requests with HEADER_TARGET; 0: no other
    size_t body_limit;   // of the present request
    size_t seen;         // bytes of this request passed so far
    const char *base;    // of the bytes scanned, during a call
    struct http_span target;
    struct http_span name;  // of the header that is being read
    struct http_span value; // of it
    struct http_span headers[HEADER_COUNT];
    uint32_t sent; // as in the request
    uint32_t repeated;
    size_t body_size;
    bool has_head;
    bool says_continue;
    bool complete;
    struct buffer gathered; // a body that came in chunks
    int status;             // what to refuse with, when it cannot go on
    const char *why;        // the reason for that status
};

void http_scan_init(struct http_scan *scan, size_t body_max);
void http_scan_done(struct http_scan *scan);

// `bytes` is all that has arrived from the request's first byte on (the memory may move between
// calls); only what is new is looked at. 0: the request is complete and takes *out_size bytes; it
// is good until the next call. ERR_AGAIN: more bytes are needed. Otherwise the connection cannot go
// on, and scan->status is the response's: ERR_PROTOCOL or ERR_TOO_LARGE.
int http_scan_more(struct http_scan *scan, struct slice bytes, struct http_request *out_request,
                   size_t *out_size);

// After ERR_AGAIN from http_scan_more, with the same bytes: the request without its body, once it
// has received or announced size_min bytes. Until then ERR_AGAIN. ERR_PROTOCOL as above.
int http_scan_head(struct http_scan *scan, struct slice bytes, size_t size_min,
                   struct http_request *out);

// True once for a request whose head says "Expect: 100-continue" and whose body did not come along:
// the client waits for "100 Continue".
bool http_scan_continues(struct http_scan *scan);

struct http_tag {
    struct slice text; // without its quotes
    bool is_weak;
};

// Takes the next entity tag from a list. After false, a well-formed list is empty.
bool http_next_tag(struct slice *list, struct http_tag *out);

// ---- responses ----------------------------------------------------------------------------------

// X(name as llhttp has it, what people read): the statuses in use
#define HTTP_REASONS(X)                                                                            \
    X(OK, "OK")                                                                                    \
    X(NO_CONTENT, "No Content")                                                                    \
    X(MULTIPLE_CHOICES, "Multiple Choices")                                                        \
    X(NOT_MODIFIED, "Not Modified")                                                                \
    X(BAD_REQUEST, "Bad Request")                                                                  \
    X(UNAUTHORIZED, "Unauthorized")                                                                \
    X(FORBIDDEN, "Forbidden")                                                                      \
    X(NOT_FOUND, "Not Found")                                                                      \
    X(METHOD_NOT_ALLOWED, "Method Not Allowed")                                                    \
    X(CONFLICT, "Conflict")                                                                        \
    X(GONE, "Gone")                                                                                \
    X(PRECONDITION_FAILED, "Precondition Failed")                                                  \
    X(PAYLOAD_TOO_LARGE, "Content Too Large")                                                      \
    X(REQUEST_HEADER_FIELDS_TOO_LARGE, "Request Header Fields Too Large")                          \
    X(INTERNAL_SERVER_ERROR, "Internal Server Error")                                              \
    X(NOT_IMPLEMENTED, "Not Implemented")                                                          \
    X(SERVICE_UNAVAILABLE, "Service Unavailable")                                                  \
    X(GATEWAY_TIMEOUT, "Gateway Timeout")                                                          \
    X(HTTP_VERSION_NOT_SUPPORTED, "HTTP Version Not Supported")                                    \
    X(TOO_MANY_REQUESTS, "Too Many Requests")                                                      \
    X(INSUFFICIENT_STORAGE, "Insufficient Storage")

struct http_response {
    int status;
    const char *type;     // of the body; NULL: text
    const char *date;     // the value of the Date header; NULL: none
    struct slice headers; // further lines, each with its end
    struct slice body;
    bool keep_alive;
    bool head;          // the body's size is told, the body is not
    bool is_stream;     // the body follows later and ends with the connection
    const char *avoid;  // the value of the Quorate-Avoid header; NULL: none
    const char *region; // the same for Quorate-Node-Region
    bool is_degraded;
};

void http_respond(const struct http_response *response, struct buffer *out);

// The next header as it was sent, its value without the blanks around it. False at the end.
bool http_next_header(struct slice *lines, struct slice *out_name, struct slice *out_value);

// Whether a header's name is this one, which is in small letters.
bool http_names(struct slice given, struct slice lower);

// ---- who asks -----------------------------------------------------------------------------------

// "Basic" and "name:password" in base64 (RFC 7617), appended decoded; the slices are in it.
// ERR_INVALID.
int http_read_basic(struct slice authorization, struct buffer *decoded, struct slice *out_name,
                    struct slice *out_password);

// What stands behind "Bearer" (RFC 6750). ERR_INVALID.
int http_read_bearer(struct slice authorization, struct slice *out_token);

// ---- targets ------------------------------------------------------------------------------------

// Whether a Host header is an IP address, a name without a dot, or one of `names`, a list in lower
// case with commas. Any other name may be that of a web page which made it resolve to this node.
bool http_host_is_among(struct slice host, const char *names);

// Whether a browser sends the request for a page of another origin, with a method that may write.
bool http_is_cross_site_write(const struct http_request *request);

// Whether the path begins with `folder`, which ends with a slash.
bool http_is_below(struct slice path, const char *folder);

// The value of a hexadecimal digit, or -1.
int http_hex_digit(uint8_t c);

// Without percent-encoding, appended. `plus`: a plus sign is a blank, as in queries. ERR_INVALID.
int http_decode(struct slice encoded, bool plus, struct buffer *out);

// The next part up to `mark`, which `rest` loses with it; false when nothing is left.
bool http_part(struct slice *rest, char mark, struct slice *out_part);

#endif
