// SPDX-License-Identifier: Apache-2.0
#include "client/cli/security/cli_certificate.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

enum { SERIAL_SIZE = 16, EARLY_S = 3600, DAY_S = 86400 }; // early: for clocks that are behind

// ---- parts of a certificate ---------------------------------------------------------------------

static void add_extension(X509 *certificate, X509 *issuer, int which, const char *value)
{
    X509_EXTENSION *extension;
    X509V3_CTX context;

    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &context, which, value);
    check(extension && X509_add_ext(certificate, extension, -1) == 1);
    X509_EXTENSION_free(extension);
}

static void set_serial(X509 *certificate)
{
    uint8_t bytes[SERIAL_SIZE];
    BIGNUM *number;

    check(RAND_bytes(bytes, sizeof bytes) == 1);
    bytes[0] = (uint8_t)((bytes[0] & 0x7f) | 0x40); // positive, and always as long
    number = BN_bin2bn(bytes, sizeof bytes, NULL);
    check(number && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)));
    BN_free(number);
}

// With all but what is different for a CA and for others.
static X509 *begin(const struct certificate_wish *wish, EVP_PKEY *key)
{
    const unsigned char *name = (const unsigned char *)wish->name;
    X509 *certificate = X509_new();
    X509_NAME *subject = X509_NAME_new();

    check(certificate && subject && X509_set_version(certificate, X509_VERSION_3) == 1);
    set_serial(certificate);
    check(X509_gmtime_adj(X509_getm_notBefore(certificate), -EARLY_S) &&
          X509_gmtime_adj(X509_getm_notAfter(certificate), (long)wish->days * DAY_S) &&
          X509_set_pubkey(certificate, key) == 1 &&
          X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_UTF8, name, -1, -1, 0) &&
          X509_set_subject_name(certificate, subject) == 1);
    X509_NAME_free(subject);
    return certificate;
}

static void sign(X509 *certificate, X509 *issuer, EVP_PKEY *key)
{
    check(X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1);
    add_extension(certificate, issuer, NID_subject_key_identifier, "hash");
    add_extension(certificate, issuer, NID_authority_key_identifier, "keyid");
    check(X509_sign(certificate, key, EVP_sha256()) > 0);
}

static bool outlives(const X509 *certificate, const X509 *other)
{
    return ASN1_TIME_compare(X509_get0_notAfter(certificate), X509_get0_notAfter(other)) > 0;
}

// ---- hosts --------------------------------------------------------------------------------------

static bool is_host_name(const char *host)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._*";

    // Digits and dots alone are a mistyped address.
    return strlen(host) <= 253 && !host[strspn(host, letters)] &&
           host[strspn(host, strchr(host, '.') ? "0123456789." : "")];
}

static int add_host(GENERAL_NAMES *names, const char *host, struct buffer *why)
{
    ASN1_OCTET_STRING *address = strpbrk(host, " \t\n\v\f\r") ? NULL : a2i_IPADDRESS(host);
    GENERAL_NAME *name;

    if (!address && !is_host_name(host)) {
        text_add_shown(why, slice_of_text(host));
        buffer_add_format(why, " is not a host name or IP address (do not include a port)");
        return ERR_INVALID;
    }
    name = GENERAL_NAME_new();
    check(name);
    if (address) {
        GENERAL_NAME_set0_value(name, GEN_IPADD, address);
    } else {
        ASN1_IA5STRING *text = ASN1_IA5STRING_new();

        check(text && ASN1_STRING_set(text, host, -1) == 1);
        GENERAL_NAME_set0_value(name, GEN_DNS, text);
    }
    check(sk_GENERAL_NAME_push(names, name) > 0);
    return 0;
}

static int add_hosts(X509 *certificate, const struct certificate_wish *wish, struct buffer *why)
{
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    int err = 0;

    check(names);
    for (size_t i = 0; !err && i < wish->host_count; i++)
        err = add_host(names, wish->hosts[i], why);
    if (!err && wish->host_count)
        check(X509_add1_ext_i2d(certificate, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) ==
              1);
    GENERAL_NAMES_free(names);
    ERR_clear_error();
    return err;
}

int certificate_check_hosts(const struct certificate_wish *wish, struct buffer *why)
{
    X509 *draft = X509_new();
    int err;

    check(draft);
    err = add_hosts(draft, wish, why);
    X509_free(draft);
    return err;
}

// ---- PEM ----------------------------------------------------------------------------------------

static void take_pem(BIO *bio, struct buffer *out)
{
    char *bytes;
    long size = BIO_get_mem_data(bio, &bytes);

    buffer_add(out, bytes, (size_t)size);
    OPENSSL_cleanse(bytes, (size_t)size);
    BIO_free(bio);
}

static void write_certificate(X509 *certificate, struct buffer *out)
{
    BIO *bio = BIO_new(BIO_s_mem());

    check(bio && PEM_write_bio_X509(bio, certificate) == 1);
    take_pem(bio, out);
}

static void write_key(EVP_PKEY *key, struct buffer *out)
{
    BIO *bio = BIO_new(BIO_s_mem());

    check(bio && PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1);
    take_pem(bio, out);
}

static int no_passphrase(char *out, int size, int writing, void *data)
{
    (void)out, (void)size, (void)writing, (void)data;
    return 0;
}

static BIO *bio_of(struct slice bytes)
{
    BIO *bio = BIO_new_mem_buf(bytes.size ? (const void *)bytes.data : "", (int)bytes.size);

    check(bio);
    return bio;
}

// While a CA is being replaced or renewed, the file has several certificates. This takes the one
// for the key that expires last.
static int read_ca(struct slice certificates, struct slice key, X509 **out, EVP_PKEY **out_key)
{
    BIO *of_certificates = bio_of(certificates), *of_key = bio_of(key);
    X509 *next;

    *out = NULL;
    *out_key = PEM_read_bio_PrivateKey(of_key, NULL, no_passphrase, NULL);
    while (*out_key && (next = PEM_read_bio_X509(of_certificates, NULL, no_passphrase, NULL))) {
        bool is_better =
            X509_check_private_key(next, *out_key) == 1 && (!*out || outlives(next, *out));

        X509_free(is_better ? *out : next);
        if (is_better)
            *out = next;
    }
    BIO_free(of_certificates);
    BIO_free(of_key);
    ERR_clear_error();
    return *out ? 0 : ERR_INVALID;
}

// NULL for other kinds of names.
static const char *host_text(const GENERAL_NAME *name, struct arena *arena)
{
    char text[INET6_ADDRSTRLEN];
    int size = name->type == GEN_IPADD ? ASN1_STRING_length(name->d.ip) : 0;

    if (name->type == GEN_DNS)
        return arena_text(arena, "%.*s", ASN1_STRING_length(name->d.dNSName),
                          ASN1_STRING_get0_data(name->d.dNSName));
    if (size != 4 && size != 16)
        return NULL;
    check(inet_ntop(size == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(name->d.ip), text,
                    sizeof text));
    return arena_text(arena, "%s", text);
}

struct certificate_wish certificate_read(struct slice pem, struct arena *arena)
{
    BIO *bio = bio_of(pem);
    X509 *certificate = PEM_read_bio_X509(bio, NULL, no_passphrase, NULL);
    GENERAL_NAMES *names =
        certificate ? X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL) : NULL;
    int count = names ? sk_GENERAL_NAME_num(names) : 0, days, seconds;
    const char **hosts = arena_new(arena, ((size_t)count + 1) * sizeof *hosts);
    struct certificate_wish found = {.hosts = hosts};

    for (int i = 0; i < count; i++) {
        hosts[found.host_count] = host_text(sk_GENERAL_NAME_value(names, i), arena);
        found.host_count += hosts[found.host_count] != NULL;
    }
    if (certificate && ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(certificate)) &&
        days >= 0)
        found.days = (uint32_t)days + (seconds > 0);
    GENERAL_NAMES_free(names);
    X509_free(certificate);
    BIO_free(bio);
    ERR_clear_error();
    return found;
}

// ---- both kinds ---------------------------------------------------------------------------------

static EVP_PKEY *key_new(void)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");

    check(key);
    return key;
}

void certificate_make_ca(const struct certificate_wish *wish, struct buffer *out_certificate,
                         struct buffer *out_key)
{
    EVP_PKEY *key = key_new();
    X509 *certificate = begin(wish, key);

    add_extension(certificate, certificate, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
    add_extension(certificate, certificate, NID_key_usage, "critical,keyCertSign,cRLSign");
    sign(certificate, certificate, key);
    write_certificate(certificate, out_certificate);
    write_key(key, out_key);
    X509_free(certificate);
    EVP_PKEY_free(key);
}

int certificate_make(const struct certificate_wish *wish, struct slice ca, struct slice ca_key,
                     struct buffer *out, struct buffer *why)
{
    EVP_PKEY *key = key_new(), *issuer_key;
    X509 *certificate = begin(wish, key), *issuer;
    int err = read_ca(ca, ca_key, &issuer, &issuer_key);

    if (err) {
        buffer_add_format(why, "the CA files do not contain a CA certificate and its private key");
    } else if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(issuer), time(NULL)) <= 0) {
        buffer_add_format(why, "the CA has expired, so no certificate was issued; man quorate-node "
                               "explains how to replace it");
        err = ERR_INVALID;
    } else {
        err = add_hosts(certificate, wish, why);
    }
    if (!err) {
        if (outlives(certificate, issuer))
            check(X509_set1_notAfter(certificate, X509_get0_notAfter(issuer)));
        add_extension(certificate, issuer, NID_basic_constraints, "critical,CA:FALSE");
        add_extension(certificate, issuer, NID_key_usage, "critical,digitalSignature");
        add_extension(certificate, issuer, NID_ext_key_usage,
                      wish->host_count ? "serverAuth,clientAuth" : "clientAuth");
        sign(certificate, issuer, issuer_key);
        write_key(key, out);
        write_certificate(certificate, out);
    }
    X509_free(certificate);
    X509_free(issuer);
    EVP_PKEY_free(key);
    EVP_PKEY_free(issuer_key);
    return err;
}

// ---- revocation lists ---------------------------------------------------------------------------

// A verifier reads only the newest list of a CA, so that one needs the entries of both. Returns the
// list with the higher number, and frees the other.
static X509_CRL *crl_merge(X509_CRL *first, X509_CRL *second)
{
    ASN1_INTEGER *numbers[] = {X509_CRL_get_ext_d2i(first, NID_crl_number, NULL, NULL),
                               X509_CRL_get_ext_d2i(second, NID_crl_number, NULL, NULL)};
    bool keeps_first = !numbers[1] || (numbers[0] && ASN1_INTEGER_cmp(numbers[0], numbers[1]) > 0);
    X509_CRL *kept = keeps_first ? first : second, *other = keeps_first ? second : first;

    for (int i = 0; i < sk_X509_REVOKED_num(X509_CRL_get_REVOKED(other)); i++) {
        X509_REVOKED *entry = sk_X509_REVOKED_value(X509_CRL_get_REVOKED(other), i);

        if (X509_CRL_get0_by_serial(kept, NULL, X509_REVOKED_get0_serialNumber(entry)))
            continue;
        entry = X509_REVOKED_dup(entry);
        check(entry && X509_CRL_add0_revoked(kept, entry));
    }
    ASN1_INTEGER_free(numbers[0]);
    ASN1_INTEGER_free(numbers[1]);
    X509_CRL_free(other);
    return kept;
}

// Returns the CA's own list, and appends those of other CAs to `others`. NULL: `old` is malformed.
static X509_CRL *crl_begin(struct slice old, X509 *issuer, struct buffer *others)
{
    BIO *bio = bio_of(old), *rest = BIO_new(BIO_s_mem());
    X509_CRL *own = NULL, *crl;

    while ((crl = PEM_read_bio_X509_CRL(bio, NULL, no_passphrase, NULL))) {
        if (X509_CRL_verify(crl, X509_get0_pubkey(issuer)) == 1) {
            own = own ? crl_merge(own, crl) : crl;
            continue;
        }
        check(rest && PEM_write_bio_X509_CRL(rest, crl));
        X509_CRL_free(crl);
    }
    BIO_free(bio);
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
        X509_CRL_free(own);
        own = NULL;
    } else if (!own && (BIO_pending(rest) || !old.size)) {
        own = X509_CRL_new();
    }
    take_pem(rest, others);
    return own;
}

// False: the CA has not signed the certificate.
static bool crl_add(X509_CRL *crl, struct slice revoked, X509 *issuer, ASN1_TIME *now)
{
    BIO *bio = bio_of(revoked);
    X509 *certificate = PEM_read_bio_X509(bio, NULL, no_passphrase, NULL);
    bool is_ours = certificate && X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
    X509_REVOKED *entry;

    if (is_ours && !X509_CRL_get0_by_serial(crl, &entry, X509_get0_serialNumber(certificate))) {
        entry = X509_REVOKED_new();
        check(entry && X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(certificate)) &&
              X509_REVOKED_set_revocationDate(entry, now) && X509_CRL_add0_revoked(crl, entry));
    }
    X509_free(certificate);
    BIO_free(bio);
    return is_ours;
}

// RFC 5280, section 5.2, requires a number that grows, and the identifier of the CA's key.
static void crl_set_extensions(X509_CRL *crl, X509 *issuer)
{
    ASN1_INTEGER *number = X509_CRL_get_ext_d2i(crl, NID_crl_number, NULL, NULL);
    BIGNUM *next = number ? ASN1_INTEGER_to_BN(number, NULL) : BN_new();
    AUTHORITY_KEYID id = {.keyid =
                              X509_get_ext_d2i(issuer, NID_subject_key_identifier, NULL, NULL)};

    check(next && BN_add_word(next, 1));
    number = BN_to_ASN1_INTEGER(next, number);
    check(number && X509_CRL_add1_ext_i2d(crl, NID_crl_number, number, 0, X509V3_ADD_REPLACE) == 1);
    if (id.keyid)
        check(X509_CRL_add1_ext_i2d(crl, NID_authority_key_identifier, &id, 0,
                                    X509V3_ADD_REPLACE) == 1);
    ASN1_OCTET_STRING_free(id.keyid);
    ASN1_INTEGER_free(number);
    BN_free(next);
}

static void crl_write(X509_CRL *crl, X509 *issuer, EVP_PKEY *key, struct buffer *out)
{
    BIO *bio = BIO_new(BIO_s_mem());

    check(bio && X509_CRL_set_version(crl, X509_CRL_VERSION_2) &&
          X509_CRL_set_issuer_name(crl, X509_get_subject_name(issuer)) &&
          X509_CRL_set1_nextUpdate(crl, X509_get0_notAfter(issuer)) && X509_CRL_sort(crl) &&
          X509_CRL_sign(crl, key, EVP_sha256()) > 0 && PEM_write_bio_X509_CRL(bio, crl));
    take_pem(bio, out);
}

int certificate_revoke(const struct certificate_revocation *wish, struct slice ca,
                       struct slice ca_key, struct buffer *out, struct buffer *why)
{
    ASN1_TIME *now = X509_gmtime_adj(NULL, 0);
    struct buffer others = {0};
    const char *fault = NULL;
    X509_CRL *crl = NULL;
    EVP_PKEY *key;
    X509 *issuer;

    check(now);
    if (read_ca(ca, ca_key, &issuer, &key))
        fault = "the CA files do not contain a CA certificate and its private key";
    else if (!(crl = crl_begin(wish->old, issuer, &others)))
        fault = "ca.crl is not a revocation list in PEM format";
    else if (wish->revoked.size && !crl_add(crl, wish->revoked, issuer, now))
        fault = "the file contains no certificate that this CA has issued";
    if (fault) {
        buffer_add_format(why, "%s", fault);
    } else {
        check(X509_CRL_set1_lastUpdate(crl, now));
        crl_set_extensions(crl, issuer);
        crl_write(crl, issuer, key, out);
        buffer_add_slice(out, buffer_slice(&others));
    }
    buffer_done(&others);
    X509_CRL_free(crl);
    X509_free(issuer);
    EVP_PKEY_free(key);
    ASN1_TIME_free(now);
    ERR_clear_error();
    return fault ? ERR_INVALID : 0;
}
