// SPDX-License-Identifier: Apache-2.0
#include "client/cli/security/cli_certificate.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"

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

// ---- hosts --------------------------------------------------------------------------------------

static bool is_host_name(const char *host)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._*";

    return *host && strlen(host) <= 253 && !host[strspn(host, letters)];
}

static int add_host(GENERAL_NAMES *names, const char *host, struct buffer *why)
{
    ASN1_OCTET_STRING *address = a2i_IPADDRESS(host);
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

static int read_ca(struct slice certificate, struct slice key, X509 **out, EVP_PKEY **out_key)
{
    BIO *of_certificate = BIO_new_mem_buf(certificate.data, (int)certificate.size);
    BIO *of_key = BIO_new_mem_buf(key.data, (int)key.size);

    check(of_certificate && of_key);
    *out = PEM_read_bio_X509(of_certificate, NULL, no_passphrase, NULL);
    *out_key = PEM_read_bio_PrivateKey(of_key, NULL, no_passphrase, NULL);
    BIO_free(of_certificate);
    BIO_free(of_key);
    ERR_clear_error();
    return *out && *out_key && X509_check_private_key(*out, *out_key) == 1 ? 0 : ERR_INVALID;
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

    if (err)
        buffer_add_format(why, "the CA files do not contain a CA certificate and its private key");
    else
        err = add_hosts(certificate, wish, why);
    if (!err) {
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

static BIO *bio_of(struct slice bytes)
{
    BIO *bio = BIO_new_mem_buf(bytes.data, (int)bytes.size);

    check(bio);
    return bio;
}

// NULL: `old` is not a list that the CA has signed.
static X509_CRL *crl_begin(struct slice old, X509 *issuer)
{
    BIO *bio = old.size ? bio_of(old) : NULL;
    X509_CRL *crl = bio ? PEM_read_bio_X509_CRL(bio, NULL, no_passphrase, NULL) : X509_CRL_new();

    BIO_free(bio);
    if (!old.size || (crl && X509_CRL_verify(crl, X509_get0_pubkey(issuer)) == 1))
        return crl;
    X509_CRL_free(crl);
    return NULL;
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
    const char *fault = NULL;
    X509_CRL *crl = NULL;
    EVP_PKEY *key;
    X509 *issuer;

    check(now);
    if (read_ca(ca, ca_key, &issuer, &key))
        fault = "the CA files do not contain a CA certificate and its private key";
    else if (!(crl = crl_begin(wish->old, issuer)))
        fault = "ca.crl is not a revocation list of this CA";
    else if (wish->revoked.size && !crl_add(crl, wish->revoked, issuer, now))
        fault = "the file contains no certificate that this CA has issued";
    if (fault) {
        buffer_add_format(why, "%s", fault);
    } else {
        check(X509_CRL_set1_lastUpdate(crl, now));
        crl_write(crl, issuer, key, out);
    }
    X509_CRL_free(crl);
    X509_free(issuer);
    EVP_PKEY_free(key);
    ASN1_TIME_free(now);
    ERR_clear_error();
    return fault ? ERR_INVALID : 0;
}
