// SPDX-License-Identifier: Apache-2.0
#include "node/io/auth/admission.h"

#include "node/io/config/log_text.h"

// Such a certificate may have been issued to a client. Logged once. The mark goes on the current
// context, because the connection may be older than the last reload.
static void warn_of_no_usage(const struct stream *stream)
{
    const struct tls *tls = stream->tls;
    char name[TLS_NAME_SIZE];

    if (!tls_is_server(tls) || tls_states_usage(tls) || stream->hub->tls->has_met_no_usage)
        return;
    stream->hub->tls->has_met_no_usage = true;
    tls_name(tls, name);
    log_warning("TLS: %s at %s is accepted as a node, but its certificate has no extended key "
                "usage; set tls-require-eku = yes to refuse such certificates",
                name, tls->place);
}

bool admission_wants_proof(const struct admission *admission, const struct stream *stream)
{
    const struct settings *settings = admission->settings;

    if (tls_is_server(stream->tls))
        return false;
    return settings->peer_proof || settings->tls == TLS_REQUIRED;
}

const char *admission_of_node(const struct admission *admission, const struct stream *stream,
                              const struct hello *hello)
{
    if (admission->settings->tls == TLS_REQUIRED && !stream->tls)
        return "the peer does not use TLS, which this node requires: set tls on the peer";
    warn_of_no_usage(stream);
    if (!admission_wants_proof(admission, stream))
        return NULL;
    if ((!admission->keys.count || !hello->challenge.size) && tls_has_certificate(stream->tls) &&
        !tls_states_usage(stream->tls))
        return "the peer has no node certificate: its certificate has no extended key usage "
               "(tls-require-eku)";
    if (!admission->keys.count)
        return "the peer has no node certificate: create one with quorate cert node";
    if (!hello->challenge.size)
        return "the peer did not authenticate as a cluster member: give it the cluster-key";
    return NULL;
}

static const char *client_refusal(const struct settings *settings, const struct stream *stream)
{
    if (settings->tls == TLS_REQUIRED && !stream->tls)
        return "this node requires TLS: give the client the CA certificate (--tls-ca FILE) "
               "or the secrets (--secrets DIR)";
    if (settings->client_cert && !tls_has_certificate(stream->tls))
        return "this node requires a client certificate from its CA: create one with quorate cert "
               "client and pass it with --tls-cert FILE";
    return NULL;
}

const char *admission_of_client(struct loop *loop, const char *port, const struct stream *stream)
{
    const char *why = client_refusal(loop->settings, stream);

    if (why)
        audit_denied(&loop->audit, &(struct audit_source){.port = port, .stream = stream}, why);
    return why;
}
