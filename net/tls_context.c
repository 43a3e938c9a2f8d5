// SPDX-License-Identifier: Apache-2.0
#include "net/tls_context.h"

#include "base/check.h"
#include "base/err.h"
#include "base/foreign.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { SESSION_SECONDS = 3600 };

// ---- files --------------------------------------------------------------------------------------

void tls_add_complaint(struct buffer *why)
{
    unsigned long first = ERR_peek_error();
    const char *reason = ERR_reason_error_string(first);

    if (ERR_SYSTEM_ERROR(first))
        reason = strerror(ERR_GET_REASON(first));
    buffer_add_format(why, "%s", reason ? reason : "unknown error");
    ERR_clear_error();
}

// OpenSSL accepts a byte order mark and CR LF, but reports UTF-16 only as "no start line".
static void add_conversion(struct buffer *why, const char *path)
{
    uint8_t start[64];
    int file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    ssize_t size = file < 0 ? 0 : read(file, start, sizeof start);
    const struct foreign *foreign = size > 0 ? foreign_find(slice_of(start, (size_t)size)) : NULL;

    if (foreign && foreign->program)
        buffer_add_format(why, "; %s: convert it with %s", foreign->what, foreign->program);
    if (file >= 0)
        (void)close(file);
}

static int refuse(struct buffer *why, const char *path, const char *what)
{
    buffer_add_format(why, "%s: %s: ", path, what);
    tls_add_complaint(why);
    add_conversion(why, path);
    return ERR_INVALID;
}

// A key with a passphrase would have OpenSSL ask for it at the terminal.
static int no_passphrase(char *out, int size, int writing, void *data)
{
    (void)out, (void)size, (void)writing, (void)data;
    return 0;
}

static int load_trust(SSL_CTX *ssl, const char *ca, struct buffer *why)
{
    STACK_OF(X509_NAME) * names;

    if (!ca) {
        check(SSL_CTX_set_default_verify_paths(ssl) == 1);
        return 0;
    }
    if (SSL_CTX_load_verify_file(ssl, ca) != 1)
        return refuse(why, ca, "cannot load a CA certificate");
    names = SSL_load_client_CA_file(ca); // so that browsers offer the right ones
    if (!names)
        return refuse(why, ca, "cannot load a CA certificate");
    SSL_CTX_set_client_CA_list(ssl, names);
    // An intermediate CA in the file is a trust anchor, so its root need not be trusted.
    check(X509_STORE_set_flags(SSL_CTX_get_cert_store(ssl), X509_V_FLAG_PARTIAL_CHAIN) == 1);
    return 0;
}

static int load_own(SSL_CTX *ssl, const struct tls_files *files, struct buffer *why)
{
    const char *key = files->key ? files->key : files->certificate;

    if (!files->certificate)
        return 0;
    if (SSL_CTX_use_certificate_chain_file(ssl, files->certificate) != 1)
        return refuse(why, files->certificate, "cannot load a certificate");
    // OpenSSL has a slot for each key type, so loading alone accepts a key of another type.
    if (SSL_CTX_use_PrivateKey_file(ssl, key, SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(ssl) != 1)
        return refuse(why, key, "the private key is missing or does not match the certificate");
    return 0;
}

// An empty or truncated file is an error, because accepting it would undo revocations.
static int load_crls(struct tls_context *context, const char *path, struct buffer *why)
{
    BIO *file = path ? BIO_new_file(path, "r") : NULL;
    X509_CRL *crl;

    if (!path)
        return 0;
    context->crls = sk_X509_CRL_new_null();
    check(context->crls);
    while (file && (crl = PEM_read_bio_X509_CRL(file, NULL, no_passphrase, NULL)))
        check(sk_X509_CRL_push(context->crls, crl) > 0);
    BIO_free(file);
    if (sk_X509_CRL_num(context->crls) == 0 ||
        ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        return refuse(why, path, "not a certificate revocation list in PEM format");
    ERR_clear_error();
    return 0;
}

// ---- verification -------------------------------------------------------------------------------

bool tls_context_revokes(const struct tls_context *context, X509 *certificate)
{
    X509_REVOKED *entry;

    for (int i = 0; i < sk_X509_CRL_num(context->crls); i++) {
        if (X509_CRL_get0_by_cert(sk_X509_CRL_value(context->crls, i), &entry, certificate) == 1)
            return true;
    }
    return false;
}

// The lists are consulted as configuration, without OpenSSL's own CRL check. That check refuses
// every certificate once a list is past its next update, which would partition the cluster.
static int verify(X509_STORE_CTX *store, void *data)
{
    STACK_OF(X509) * chain;

    if (X509_verify_cert(store) != 1)
        return 0;
    chain = X509_STORE_CTX_get0_chain(store);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        if (tls_context_revokes(data, sk_X509_value(chain, i))) {
            X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
            return 0;
        }
    }
    return 1;
}

// A server has given us a session: it is a connection's that began at a place.
static int take_session(SSL *ssl, SSL_SESSION *session)
{
    struct tls_context *context = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
    const char *place = SSL_get_app_data(ssl);

    if (!place)
        return 0;
    tls_context_remember(context, place, session);
    return 1;
}

// Sessions are resumed by tickets, so that a server keeps no state. P-384 makes a handshake ten
// times as expensive, but TLS 1.2 accepts a certificate only if its curve is in this list. Keys of
// 128 bits come first: they are out of everybody's reach, and longer ones cost each byte more.
static void set_rules(SSL_CTX *ssl)
{
    static const unsigned char name[] = "quorate";
    static const char suites[] =
        "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
    int ok = SSL_CTX_set_min_proto_version(ssl, TLS1_2_VERSION) &&
             SSL_CTX_set_ciphersuites(ssl, suites) &&
             SSL_CTX_set_cipher_list(ssl, "ECDHE+AESGCM:ECDHE+CHACHA20") &&
             SSL_CTX_set1_groups_list(ssl, "X25519:P-256:P-384") &&
             SSL_CTX_set_session_id_context(ssl, name, sizeof name - 1);

    check(ok);
    SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_mode(ssl, SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_read_ahead(ssl, 1); // a record's head and body at once
    SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
    SSL_CTX_sess_set_new_cb(ssl, take_session);
    SSL_CTX_set_timeout(ssl, SESSION_SECONDS);
    SSL_CTX_set_num_tickets(ssl, 1);
    SSL_CTX_set_default_passwd_cb(ssl, no_passphrase);
}

// ---- our certificate ----------------------------------------------------------------------------

// Verified as the others would do it. NULL without one.
static X509_STORE_CTX *judge(const struct tls_context *context, const char *purpose, bool *is_good)
{
    X509 *own = SSL_CTX_get0_certificate(context->ssl);
    X509_STORE_CTX *judged = own ? X509_STORE_CTX_new() : NULL;
    STACK_OF(X509) *chain = NULL;

    if (!judged)
        return NULL;
    SSL_CTX_get0_chain_certs(context->ssl, &chain);
    check(X509_STORE_CTX_init(judged, SSL_CTX_get_cert_store(context->ssl), own, chain) == 1);
    check(X509_STORE_CTX_set_default(judged, purpose) == 1);
    *is_good = verify(judged, (void *)(uintptr_t)context);
    return judged;
}

static bool verifies_as(const struct tls_context *context, const char *purpose, struct buffer *why)
{
    bool is_good = true;
    X509_STORE_CTX *judged = judge(context, purpose, &is_good);

    if (!is_good)
        buffer_add_format(why, "%s",
                          X509_verify_cert_error_string(X509_STORE_CTX_get_error(judged)));
    X509_STORE_CTX_free(judged);
    ERR_clear_error();
    return is_good;
}

unsigned tls_context_judge(const struct tls_context *context, struct buffer *why)
{
    X509 *own = SSL_CTX_get0_certificate(context->ssl);
    unsigned usage = own && !(X509_get_extension_flags(own) & EXFLAG_XKUSAGE) ? TLS_FAULT_USAGE : 0;

    if (!verifies_as(context, "ssl_server", why))
        return usage | TLS_FAULT_SERVER;
    return verifies_as(context, "ssl_client", why) ? usage : usage | TLS_FAULT_CLIENT;
}

static uint64_t end_ms_of(const X509 *certificate)
{
    struct tm when;
    time_t seconds;

    if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &when) != 1)
        return 0;
    seconds = timegm(&when);
    return seconds > 0 ? (uint64_t)seconds * 1000 : 1;
}

static uint64_t find_end_ms(const struct tls_context *context)
{
    bool is_good;
    X509_STORE_CTX *judged = judge(context, "ssl_server", &is_good);
    STACK_OF(X509) *chain = judged ? X509_STORE_CTX_get0_chain(judged) : NULL;
    uint64_t least = judged ? end_ms_of(SSL_CTX_get0_certificate(context->ssl)) : 0;

    for (int i = 0; chain && i < sk_X509_num(chain); i++) {
        uint64_t end_ms = end_ms_of(sk_X509_value(chain, i));

        least = end_ms < least ? end_ms : least;
    }
    X509_STORE_CTX_free(judged);
    ERR_clear_error();
    return least;
}

bool tls_context_has_host(const struct tls_context *context, const char *host)
{
    X509 *own = SSL_CTX_get0_certificate(context->ssl);

    return own &&
           (X509_check_ip_asc(own, host, 0) == 1 || X509_check_host(own, host, 0, 0, NULL) == 1);
}

// ---- beginning and end --------------------------------------------------------------------------

int tls_context_new(const struct tls_files *files, struct tls_context **out, struct buffer *why)
{
    SSL_CTX *ssl = SSL_CTX_new(TLS_method());
    struct tls_context *context = memory_new(sizeof *context);
    int err;

    check(ssl);
    *context = (struct tls_context){.ssl = ssl, .uses = 1};
    set_rules(ssl);
    ERR_clear_error();
    err = load_trust(ssl, files->ca, why);
    if (!err)
        err = load_own(ssl, files, why);
    if (!err)
        err = load_crls(context, files->crl, why);
    if (err) {
        tls_context_release(context);
        return err;
    }
    SSL_CTX_set_cert_verify_callback(ssl, verify, context);
    SSL_CTX_set_app_data(ssl, context);
    context->end_ms = find_end_ms(context);
    *out = context;
    return 0;
}

struct tls_context *tls_context_hold(struct tls_context *context)
{
    if (context)
        context->uses++;
    return context;
}

void tls_context_release(struct tls_context *context)
{
    if (!context || --context->uses > 0)
        return;
    for (int i = 0; i < TLS_SESSIONS_MAX; i++)
        SSL_SESSION_free(context->sessions[i].session);
    SSL_CTX_free(context->ssl);
    sk_X509_CRL_pop_free(context->crls, X509_CRL_free);
    free(context);
}

// ---- sessions -----------------------------------------------------------------------------------

static struct tls_session *find_session(const struct tls_context *context, const char *place)
{
    for (int i = 0; i < TLS_SESSIONS_MAX; i++) {
        if (context->sessions[i].session && strcmp(context->sessions[i].place, place) == 0)
            return (struct tls_session *)(uintptr_t)&context->sessions[i];
    }
    return NULL;
}

SSL_SESSION *tls_context_session(const struct tls_context *context, const char *place)
{
    const struct tls_session *found = find_session(context, place);

    return found ? found->session : NULL;
}

void tls_context_remember(struct tls_context *context, const char *place, SSL_SESSION *session)
{
    struct tls_session *into = find_session(context, place);

    if (!into)
        into = &context->sessions[context->next_session++ % TLS_SESSIONS_MAX];
    SSL_SESSION_free(into->session);
    into->session = session;
    snprintf(into->place, sizeof into->place, "%s", place);
}
