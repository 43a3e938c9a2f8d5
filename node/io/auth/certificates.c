// SPDX-License-Identifier: Apache-2.0
#include "node/io/auth/certificates.h"

#include "base/err.h"
#include "base/text.h"
#include "node/io/config/log_text.h"

#include <inttypes.h>
#include <stdio.h>

enum { DAY_MS = 86400000, NEAR_DAYS = 30 };

static int read_files(const struct settings *settings, struct tls_context **out, struct buffer *why)
{
    const struct tls_files files = {settings->tls_ca, settings->tls_cert, settings->tls_key,
                                    settings->tls_crl};

    buffer_add_format(why, "TLS: ");
    if (tls_context_new(&files, out, why))
        return ERR_INVALID;
    (*out)->requires_usage = settings->tls_require_eku == REQUIRE_EKU_AUTO
                                 ? !(tls_context_judge(*out, why) & TLS_FAULT_USAGE)
                                 : settings->tls_require_eku == REQUIRE_EKU_YES;
    why->size = 0;
    return 0;
}

// ---- faults -------------------------------------------------------------------------------------

// Whether the place's host, which `host` receives, is missing from the certificate.
static bool lacks_host(const struct tls_context *context, const struct place *place, char host[256])
{
    uint16_t port;

    return text_read_address(place->text, 0, host, &port) == 0 &&
           !tls_context_has_host(context, host);
}

// Peers verify the name in the client address if there is one, and the peer address otherwise.
static bool lacks_any_host(const struct tls_context *context, const struct places *places,
                           char host[256])
{
    struct sockaddr_storage address;

    return lacks_host(context, &places->client, host) ||
           (address_read(places->client.text, &address) == 0 &&
            lacks_host(context, &places->peer, host));
}

// Sets context->faults, and logs a line for each fault.
static void judge(struct tls_context *context, const char *path, const struct places *places)
{
    struct buffer why = {0};
    char host[256];

    context->faults = tls_context_judge(context, &why);
    if (context->faults & TLS_FAULT_SERVER)
        log_alarm("TLS: %s: other nodes will refuse this node's certificate: %.*s", path,
                  (int)why.size, (const char *)why.data);
    if (context->faults & TLS_FAULT_CLIENT)
        log_alarm("TLS: %s: other nodes will refuse connections from this one: %.*s; a node "
                  "certificate needs the extended key usages serverAuth and clientAuth",
                  path, (int)why.size, (const char *)why.data);
    if (context->faults & TLS_FAULT_USAGE)
        log_warning("TLS: %s has no extended key usage, so nodes cannot tell it from a client "
                    "certificate; set tls-require-eku = no on all nodes while you reissue their "
                    "certificates with serverAuth and clientAuth",
                    path);
    if (lacks_any_host(context, places, host)) {
        context->faults |= TLS_FAULT_HOST;
        log_warning("TLS: %s: %s, where others reach this node, is not in its certificate, so "
                    "they will refuse it; reissue it (quorate cert node NAME %s), or set advertise "
                    "to a name of at most %d bytes that it contains",
                    path, host, host, ADDRESS_TEXT - (int)sizeof ":65535");
    }
    buffer_done(&why);
}

// ---- at start -----------------------------------------------------------------------------------

int certificates_load(const struct settings *settings, struct hub *hub, struct buffer *why)
{
    struct tls_context *context;
    bool is_refused;

    if (settings->tls == TLS_OFF && (settings->tls_ca || settings->tls_cert || settings->tls_crl))
        log_warning("TLS is off, so the certificate settings are ignored and all traffic is "
                    "plaintext; set tls = required, or tls = offered during a rolling change");
    if (settings->tls == TLS_OFF)
        return 0;
    if (read_files(settings, &context, why))
        return ERR_INVALID;
    is_refused = tls_context_judge(context, why) & TLS_FAULT_USAGE && context->requires_usage;
    buffer_done(why);
    if (is_refused)
        buffer_add_format(why,
                          "TLS: %s has no extended key usage, and tls-require-eku is set; "
                          "reissue it with serverAuth and clientAuth",
                          settings->tls_cert);
    else
        hub_set_tls(hub, context);
    tls_context_release(context);
    return is_refused ? ERR_INVALID : 0;
}

static void advertise_name(const struct tls_context *context, const struct endpoint *advertise,
                           struct place *place)
{
    const char *name = advertise->host;
    char host[256], text[ADDRESS_TEXT];

    if (advertise->given && lacks_host(context, place, host) &&
        tls_context_has_host(context, name) &&
        snprintf(text, sizeof text, "%s:%u", name, place->announced.port) < (int)sizeof text)
        memcpy(place->text, text, sizeof text);
}

void certificates_start(struct tls_context *context, const struct settings *settings,
                        struct places *places)
{
    const struct endpoint *redis = &settings->advertise_redis;

    if (!context)
        return;
    advertise_name(context, &settings->advertise, &places->client);
    advertise_name(context, redis->given ? redis : &settings->advertise, &places->redis);
    judge(context, settings->tls_cert, places);
}

// ---- while running ------------------------------------------------------------------------------

// A handshake in progress would finish against the previous list, so it is closed too.
static void close_revoked(struct hub *hub)
{
    char name[TLS_NAME_SIZE];
    struct stream *stream;

    TAILQ_FOREACH(stream, &hub->all, entry) {
        if (hub->tls->crls && stream->tls && !stream->tls->is_open)
            stream_close(stream, 0);
        if (stream->closing || !tls_is_revoked(stream->tls, hub->tls))
            continue;
        tls_name(stream->tls, name);
        log_info("TLS: closing the connection with %s: the certificate of %s is revoked",
                 stream->tls->place, name);
        stream_close(stream, 0);
    }
}

// A fault that the current certificate has too does not block the reload. Otherwise a node that
// runs with a warning could not renew its certificate before it expires.
int certificates_reload(const struct settings *settings, const struct places *places,
                        struct hub *hub, struct buffer *why)
{
    struct tls_context *context;
    bool is_worse;

    if (read_files(settings, &context, why))
        return ERR_INVALID;
    judge(context, settings->tls_cert, places);
    is_worse = context->faults & ~hub->tls->faults;
    if (is_worse) {
        buffer_add_format(why, "TLS: %s fails the check above", settings->tls_cert);
    } else {
        context->has_met_no_usage = hub->tls->has_met_no_usage; // that peer may still be connected
        hub_set_tls(hub, context);
        close_revoked(hub);
    }
    tls_context_release(context);
    return is_worse ? ERR_INVALID : 0;
}

bool certificates_have_expired(const struct tls_context *context, uint64_t now_ms)
{
    return context && context->end_ms && now_ms >= context->end_ms;
}

void certificates_watch(const struct tls_context *context, uint64_t now_ms, uint64_t *told_ms)
{
    uint64_t end_ms = context ? context->end_ms : 0;

    if (!end_ms || now_ms + (uint64_t)NEAR_DAYS * DAY_MS < end_ms || now_ms - *told_ms < DAY_MS)
        return;
    *told_ms = now_ms;
    if (now_ms >= end_ms)
        log_alarm("TLS: the node or CA certificate has expired, so peers and clients refuse this "
                  "node; replace it and send SIGHUP");
    else
        log_warning("TLS: the node or CA certificate expires in %" PRIu64
                    " days; replace it and send SIGHUP",
                    (end_ms - now_ms) / DAY_MS);
}
