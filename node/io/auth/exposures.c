// SPDX-License-Identifier: Apache-2.0
// A port that is bound to loopback counts like any other, since every local process can reach it.
#include "node/io/auth/exposures.h"

#include "node/core/auth/api.h"
#include "node/data/security/exposure.h"
#include "node/io/auth/certificates.h"
#include "node/io/auth/insecure.h"

static uint32_t of_ports(const struct settings *settings)
{
    uint32_t found = 0;

    if (!settings->client_cert)
        found |= EXPOSED(CLIENT_OPEN) | EXPOSED(HTTP_OPEN) | EXPOSED(REDIS_OPEN);
    if (settings->tls != TLS_REQUIRED)
        found |= EXPOSED(CLIENT_PLAIN) | EXPOSED(HTTP_PLAIN) | EXPOSED(REDIS_PLAIN) |
                 EXPOSED(PEER_PLAIN) | (settings->peer_proof ? 0 : EXPOSED(PEER_OPEN));
    if (!settings->http.given)
        found &= ~(EXPOSED(HTTP_OPEN) | EXPOSED(HTTP_PLAIN));
    if (!settings->redis.given)
        found &= ~(EXPOSED(REDIS_OPEN) | EXPOSED(REDIS_PLAIN));
    if (!settings->gossip_keys || settings->verify != VERIFY_BOTH)
        found |= EXPOSED(GOSSIP_OPEN);
    return found;
}

static uint32_t of_keys(const struct settings *settings)
{
    if (!settings->cluster_key)
        return EXPOSED(NO_CLUSTER_KEY) | EXPOSED(SECRETS_PLAIN);
    return settings->peer_proof ? 0 : EXPOSED(SECRETS_PLAIN);
}

static uint32_t of_certificate(const struct tls_context *context, uint64_t now_ms)
{
    uint32_t found = 0;

    if (!context)
        return 0;
    if (context->faults & ~(unsigned)TLS_FAULT_USAGE || now_ms >= context->end_ms)
        found |= EXPOSED(CERTIFICATE_REFUSED);
    if (context->faults & TLS_FAULT_USAGE)
        found |= EXPOSED(CERTIFICATE_USAGE);
    else if (!context->requires_usage || context->has_met_no_usage)
        found |= EXPOSED(PEER_USAGE);
    return found;
}

static void warn(uint32_t found)
{
    static const enum exposure logged[] = {EXPOSURE_PEER_OPEN, EXPOSURE_CLIENT_PLAIN,
                                           EXPOSURE_HTTP_PLAIN, EXPOSURE_REDIS_PLAIN};

    for (size_t i = 0; i < sizeof logged / sizeof *logged; i++) {
        const struct exposure_text *text = &exposure_texts[logged[i]];

        if (found & 1U << logged[i])
            log_warning("access is on, but %s; %s", text->problem, text->fix);
    }
}

void exposures_sweep(struct exposures *exposures, struct loop *loop, struct password_files *files)
{
    uint64_t now_ms = loop_wall_ms();
    uint32_t found = EXPOSED(REPORTED) | of_ports(loop->settings) | of_keys(loop->settings) |
                     of_certificate(loop->hub.tls, now_ms);
    bool is_on = node_asks_who(loop->turn.node);

    users_stay_closed(loop->turn.node, loop->settings->needs_access);
    if (password_files_sweep(files, loop->turn.node))
        found |= EXPOSED(PASSWORD_STORED);
    node_set_exposures(loop->turn.node, found, loop->hub.tls ? loop->hub.tls->end_ms : 0);
    if (is_on && !exposures->has_warned)
        warn(found);
    if (!is_on && exposures->has_warned)
        insecure_warn(loop->settings, false);
    exposures->has_warned = is_on;
    certificates_watch(loop->hub.tls, now_ms, &exposures->end_told_ms);
}
