// SPDX-License-Identifier: Apache-2.0
// OpenSSL reads from a slice and appends to a buffer, by a BIO of our own: so a record is copied
// once on each side, and nothing ever blocks in the middle of one.
#include "net/tls.h"

#include "base/check.h"
#include "base/err.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <pthread.h>
#include <stdlib.h>

// Connections that keep OpenSSL's two buffers of a record each. To allocate them for every record
// costs a twentieth of it; those beyond do, for the sake of memory.
enum { BUFFERED_MAX = 512 };

// ---- bytes --------------------------------------------------------------------------------------

static int bio_read(BIO *bio, char *out, int room)
{
    struct tls *tls = BIO_get_data(bio);
    size_t size = tls->arrived.size < (size_t)room ? tls->arrived.size : (size_t)room;

    BIO_clear_retry_flags(bio);
    if (size == 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    memcpy(out, tls->arrived.data, size);
    tls->arrived = slice_of(tls->arrived.data + size, tls->arrived.size - size);
    return (int)size;
}

static int bio_write(BIO *bio, const char *bytes, int size)
{
    struct tls *tls = BIO_get_data(bio);

    buffer_add(tls->into, bytes, (size_t)size);
    return size;
}

static long bio_control(BIO *bio, int command, long number, void *data)
{
    (void)bio, (void)number, (void)data;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method; // as long as the program

static void make_method(void)
{
    method = BIO_meth_new(BIO_TYPE_SOURCE_SINK | BIO_get_new_index(), "bytes");
    check(method && BIO_meth_set_read(method, bio_read) && BIO_meth_set_write(method, bio_write) &&
          BIO_meth_set_ctrl(method, bio_control));
}

static BIO *bio_of(struct tls *tls)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    BIO *bio;

    check(pthread_once(&once, make_method) == 0);
    bio = BIO_new(method);
    check(bio);
    BIO_set_data(bio, tls);
    BIO_set_init(bio, 1);
    return bio;
}

// ---- beginning and end --------------------------------------------------------------------------

static struct tls *tls_new(struct tls_context *context)
{
    struct tls *tls = memory_new(sizeof *tls);
    BIO *bio;

    tls->context = tls_context_hold(context);
    tls->into = &tls->sealed;
    tls->ssl = SSL_new(context->ssl);
    check(tls->ssl);
    bio = bio_of(tls);
    SSL_set_bio(tls->ssl, bio, bio);
    if (context->uses > BUFFERED_MAX)
        SSL_set_mode(tls->ssl, SSL_MODE_RELEASE_BUFFERS);
    return tls;
}

struct tls *tls_accept(struct tls_context *context)
{
    struct tls *tls = tls_new(context);

    SSL_set_accept_state(tls->ssl);
    SSL_set_verify(tls->ssl, SSL_VERIFY_PEER | SSL_VERIFY_CLIENT_ONCE, NULL);
    return tls;
}

// An address in numbers is looked for among the addresses of the certificate, and is no name to ask
// for.
static void want_host(struct tls *tls, const char *host)
{
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls->ssl), host) == 1)
        return;
    check(X509_VERIFY_PARAM_set1_host(SSL_get0_param(tls->ssl), host, 0) == 1);
    (void)SSL_set_tlsext_host_name(tls->ssl, host);
}

struct tls *tls_connect(struct tls_context *context, const char *host, const char *address)
{
    struct tls *tls = tls_new(context);
    SSL_SESSION *session;

    snprintf(tls->place, sizeof tls->place, "%s %s", host, address);
    SSL_set_connect_state(tls->ssl);
    SSL_set_verify(tls->ssl, SSL_VERIFY_PEER, NULL);
    want_host(tls, host);
    SSL_set_app_data(tls->ssl, tls->place);
    session = tls_context_session(context, tls->place);
    if (session)
        (void)SSL_set_session(tls->ssl, session);
    check(SSL_do_handshake(tls->ssl) < 0); // says hello
    return tls;
}

void tls_free(struct tls *tls)
{
    if (!tls)
        return;
    if (!tls->why[0])
        SSL_set_shutdown(tls->ssl, SSL_SENT_SHUTDOWN); // or its session could not be resumed
    SSL_free(tls->ssl);
    tls_context_release(tls->context);
    buffer_done(&tls->sealed);
    buffer_done(&tls->peeked);
    free(tls);
}

// ---- bytes in and out ---------------------------------------------------------------------------

// OpenSSL's verdict is right only when no older complaint is there. To look is cheaper than to
// clear.
static void forget_complaints(void)
{
    if (ERR_peek_error())
        ERR_clear_error();
}

// Of a certificate that we do not take OpenSSL says only that it failed; the verdict has the
// reason.
static int fail(struct tls *tls)
{
    int reason = ERR_GET_REASON(ERR_peek_error());
    long verdict = SSL_get_verify_result(tls->ssl);
    struct buffer why = {0};

    if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST)
        buffer_add_format(&why, "it does not speak TLS");
    else if (verdict != X509_V_OK)
        buffer_add_format(&why, "its certificate is refused: %s",
                          X509_verify_cert_error_string(verdict));
    else
        tls_add_complaint(&why);
    ERR_clear_error();
    snprintf(tls->why, sizeof tls->why, "%.*s", (int)why.size, (const char *)why.data);
    buffer_done(&why);
    return ERR_PROTOCOL;
}

// What a call of OpenSSL that did not succeed means.
static int judge(struct tls *tls, int result)
{
    int err = SSL_get_error(tls->ssl, result);

    if (err == SSL_ERROR_WANT_READ)
        return 0;
    if (err != SSL_ERROR_ZERO_RETURN)
        return fail(tls);
    tls->is_over = true;
    return 0;
}

// Returns OpenSSL's last result.
static int decrypt(struct tls *tls, struct slice arrived, struct buffer *plain)
{
    int result = 1;

    forget_complaints();
    tls->arrived = arrived;
    if (!tls->is_open) {
        result = SSL_do_handshake(tls->ssl);
        tls->is_open = result == 1;
    }
    while (result > 0) {
        uint8_t *room = buffer_reserve(plain, TLS_RECORD);

        result = SSL_read(tls->ssl, room, TLS_RECORD);
        plain->size += result > 0 ? (size_t)result : 0;
        if (result > 0 && tls->arrived.size == 0 && !SSL_has_pending(tls->ssl))
            break; // that was all: to ask once more is not free
    }
    return result;
}

struct peek {
    size_t sealed_size, plain_size;
};

// OpenSSL decrypts a record only once, but repeats a close or an error at every later read.
bool tls_peek(struct tls *tls, struct slice unread)
{
    struct buffer plain = {0};
    struct peek peek;

    (void)decrypt(tls, unread, &plain);
    peek = (struct peek){unread.size, plain.size};
    buffer_add(&tls->peeked, &peek, sizeof peek);
    buffer_add_slice(&tls->peeked, buffer_slice(&plain));
    buffer_done(&plain);
    tls->arrived.size = 0;
    return peek.plain_size > 0;
}

int tls_open(struct tls *tls, struct slice arrived, struct buffer *plain)
{
    struct peek peek;
    size_t known;
    int result;

    for (; tls->peeked.size && tls->skipped < arrived.size; tls->skipped += peek.sealed_size) {
        memcpy(&peek, tls->peeked.data, sizeof peek);
        buffer_add(plain, tls->peeked.data + sizeof peek, peek.plain_size);
        buffer_drop(&tls->peeked, sizeof peek + peek.plain_size);
    }
    known = tls->skipped < arrived.size ? tls->skipped : arrived.size;
    tls->skipped -= known;
    if (tls->skipped || tls->peeked.size)
        return 0;
    result =
        decrypt(tls, known ? slice_of(arrived.data + known, arrived.size - known) : arrived, plain);
    return result > 0 ? 0 : judge(tls, result);
}

// Whether it has failed does not depend on older complaints, so they are not looked for.
int tls_seal(struct tls *tls, struct slice plain)
{
    size_t done;

    check(tls->is_open);
    if (plain.size == 0)
        return 0;
    return SSL_write_ex(tls->ssl, plain.data, plain.size, &done) == 1 ? 0 : fail(tls);
}

int tls_seal_into(struct tls *tls, struct slice plain, struct buffer *out)
{
    int err;

    check(tls->sealed.size == 0);
    tls->into = out;
    err = tls_seal(tls, plain);
    tls->into = &tls->sealed;
    return err;
}

void tls_finish(struct tls *tls)
{
    if (tls->has_finished || !tls->is_open)
        return;
    tls->has_finished = true;
    (void)SSL_shutdown(tls->ssl);
    ERR_clear_error();
}

// ---- the other side -----------------------------------------------------------------------------

static X509 *other_certificate(const struct tls *tls)
{
    return tls && tls->is_open ? SSL_get0_peer_certificate(tls->ssl) : NULL;
}

bool tls_has_certificate(const struct tls *tls)
{
    return other_certificate(tls);
}

// A name that is too long or contains a NUL is dropped, because a part of it could name a user.
void tls_name(const struct tls *tls, char out[TLS_NAME_SIZE])
{
    X509 *other = other_certificate(tls);
    const X509_NAME *subject = other ? X509_get_subject_name(other) : NULL;
    int at = other ? X509_NAME_get_index_by_NID(subject, NID_commonName, -1) : -1, size;
    const ASN1_STRING *name;

    out[0] = 0;
    if (at < 0)
        return;
    name = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at));
    size = ASN1_STRING_length(name);
    if (size > 0)
        snprintf(out, TLS_NAME_SIZE, "%.*s", size, (const char *)ASN1_STRING_get0_data(name));
    if ((int)strlen(out) != size)
        out[0] = 0;
}

bool tls_states_usage(const struct tls *tls)
{
    X509 *other = other_certificate(tls);

    return other && X509_get_extension_flags(other) & EXFLAG_XKUSAGE;
}

bool tls_is_server(const struct tls *tls)
{
    X509 *other = other_certificate(tls);

    return other && X509_check_purpose(other, X509_PURPOSE_SSL_SERVER, 0) == 1 &&
           (!tls->context->requires_usage || tls_states_usage(tls));
}

bool tls_is_revoked(const struct tls *tls, const struct tls_context *context)
{
    X509 *other = other_certificate(tls);
    STACK_OF(X509) *chain = other ? SSL_get_peer_cert_chain(tls->ssl) : NULL;
    bool is_revoked = other && tls_context_revokes(context, other);

    for (int i = 0; i < sk_X509_num(chain); i++)
        is_revoked |= tls_context_revokes(context, sk_X509_value(chain, i));
    return is_revoked;
}

bool tls_is_new(const struct tls *tls)
{
    return SSL_in_before(tls->ssl);
}
