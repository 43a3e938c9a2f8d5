// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/why.h"

#include "base/err.h"
#include "base/text.h"
#include "node/data/group.h"

#include <inttypes.h>

void why_begin(struct operation *operation)
{
    struct buffer *why = &operation->why;

    buffer_reset(why, SIZE_MAX);
    buffer_add_format(why, "%s", method_title(operation->request.method));
    if (operation->request.key.size > 0) {
        buffer_add_u8(why, ' ');
        text_add_shown(why, group_name(operation->request.bucket, operation->request.key));
    }
    buffer_add_format(why, ": ");
}

void why_said(struct operation *operation, struct slice text)
{
    const char *name = method_title(operation->request.method);
    size_t size = strlen(name);

    why_begin(operation);
    if (operation->failure.err == ERR_GAP || // its text begins with the reason
        (text.size > size && memcmp(text.data, name, size) == 0))
        buffer_reset(&operation->why, SIZE_MAX);
    buffer_add_slice(&operation->why, text);
}

// A node says "no method expire", or "put: no option if": what that means, the client must say.
bool operation_meets_old(const struct operation *operation, const struct reply *reply)
{
    static const char method[] = "no method ";
    const struct request *request = &operation->request;
    const struct slice *said = &reply->text;

    if (reply->err == ERR_METHOD)
        return said->size >= sizeof method && memcmp(said->data, method, sizeof method - 1) == 0;
    return reply->err == ERR_INVALID && said->size && (request_is_led(request) || request->about) &&
           memmem(said->data, said->size, ": no option ", 12);
}

void why_old(struct operation *operation)
{
    why_begin(operation);
    buffer_add_format(&operation->why,
                      "the node at %s runs an older release that does not support this request; "
                      "nothing was done; upgrade the node",
                      operation->address);
}

// The node's text names the options of the command line, whose clients are pinned.
void why_add_tls_advice(struct operation *operation)
{
    if (!operation->client->pinned)
        buffer_add_format(&operation->why, "; in C, call quorate_use_secrets or quorate_use_tls");
}

// What to do about a write that may have been done. One with a condition would meet itself.
static const char *advice_unknown(const struct operation *operation)
{
    if (operation->request.method == METHOD_ADD)
        return ": the increment may still take effect; a retry may count it twice";
    return request_is_led(&operation->request)
               ? ": it may still take effect; ask the same node for the latest value"
               : ": it may still take effect; retry with the same token";
}

void why_way_failed(struct operation *operation, const struct outcome *outcome)
{
    struct buffer *why = &operation->why;

    why_begin(operation);
    if (outcome->err == ERR_CONNECT)
        buffer_add_format(why, "cannot connect to %s: %s", operation->address, outcome->why);
    else if (outcome->err == ERR_PROTOCOL)
        buffer_add_format(why, "%s: %s", operation->address, outcome->why);
    else
        buffer_add_format(why, "the connection to %s ended: %s", operation->address, outcome->why);
    if (failure_is_unknown(&operation->failure))
        buffer_add_format(why, "%s", advice_unknown(operation));
}

void why_too_late(struct operation *operation)
{
    uint64_t ms = (operation->client->now_us - operation->started_us) / 1000;

    why_begin(operation);
    buffer_add_format(&operation->why, "no answer from %s in %" PRIu64 " ms", operation->address,
                      ms);
    if (failure_is_unknown(&operation->failure))
        buffer_add_format(&operation->why, "%s", advice_unknown(operation));
    else
        buffer_add_format(&operation->why, ": retry");
}
