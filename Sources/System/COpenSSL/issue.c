// SPDX-License-Identifier: Apache-2.0

#include "COpenSSL.h"
#include "shared.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

enum {
    /// The certificate is valid on machines whose clocks are an hour late.
    EARLIER_SECONDS = 3600,
    DAY_SECONDS = 86400,
};

/// The authority that signs: the new certificate itself, or that of the issuer.
struct signer {
    X509 *certificate;
    EVP_PKEY *key;
};

static int add_extension(X509 *certificate, X509 *issuer, int kind, const char *value) {
    X509V3_CTX context;
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509V3_set_ctx_nodb(&context);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
    int is_added = extension != NULL && X509_add_ext(certificate, extension, -1) == 1;
    if (extension != NULL) X509_EXTENSION_free(extension);
    return is_added;
}

/// Says what the certificate may be used for (RFC 5280 §4.2.1).
static int add_extensions(X509 *certificate, X509 *issuer, copenssl_order order) {
    int is_authority = order.is_authority;
    const char *constraints = is_authority ? "critical,CA:TRUE,pathlen:0" : "critical,CA:FALSE";
    const char *usage = is_authority ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature";
    if (!add_extension(certificate, issuer, NID_basic_constraints, constraints) ||
        !add_extension(certificate, issuer, NID_key_usage, usage) ||
        !add_extension(certificate, issuer, NID_subject_key_identifier, "hash")) {
        return 0;
    }
    if (is_authority) return 1;
    // A node may be a client of others, too.
    const char *purposes = order.hosts == NULL ? "clientAuth" : "serverAuth,clientAuth";
    return add_extension(certificate, issuer, NID_authority_key_identifier, "keyid") &&
           add_extension(certificate, issuer, NID_ext_key_usage, purposes) &&
           (order.hosts == NULL ||
            add_extension(certificate, issuer, NID_subject_alt_name, order.hosts));
}

static int fill(X509 *certificate, EVP_PKEY *key, struct signer signer, copenssl_order order) {
    uint64_t number = 0;
    if (getrandom(&number, sizeof number, 0) != sizeof number) return 0;
    X509_NAME *subject = X509_get_subject_name(certificate);
    const unsigned char *name = (const unsigned char *)order.name;
    long seconds = (long)order.days * DAY_SECONDS;
    return X509_set_version(certificate, X509_VERSION_3) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate),
                                   number >> 1 | 1) == 1 &&
           X509_gmtime_adj(X509_getm_notBefore(certificate),
                           -EARLIER_SECONDS) != NULL &&
           X509_gmtime_adj(X509_getm_notAfter(certificate), seconds) != NULL &&
           X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_UTF8, name, -1,
                                      -1, 0) == 1 &&
           X509_set_issuer_name(
               certificate, X509_get_subject_name(signer.certificate)) == 1 &&
           X509_set_pubkey(certificate, key) == 1 &&
           add_extensions(certificate, signer.certificate, order) &&
           X509_sign(certificate, signer.key, EVP_sha256()) > 0;
}

char *copenssl_pem(X509 *certificate, EVP_PKEY *key) {
    BIO *texts = BIO_new(BIO_s_mem());
    if (texts == NULL) return NULL;
    char *copy = NULL;
    if ((certificate == NULL || PEM_write_bio_X509(texts, certificate) == 1) &&
        PEM_write_bio_PrivateKey(texts, key, NULL, NULL, 0, NULL, NULL) == 1) {
        char *bytes = NULL;
        long count = BIO_ctrl(texts, BIO_CTRL_INFO, 0, &bytes);
        copy = count > 0 ? strndup(bytes, (size_t)count) : NULL;
        if (count > 0) copenssl_erase(bytes, (size_t)count);
    }
    BIO_free(texts);
    return copy;
}

/// Reads the certificate and the key of an authority.
static struct signer read_signer(copenssl_text issuer) {
    struct signer signer = {NULL, NULL};
    for (int part = 0; part < 2; part++) {
        BIO *texts = BIO_new_mem_buf(issuer.bytes, (int)issuer.count);
        if (texts == NULL) return signer;
        if (part == 0) {
            signer.certificate = PEM_read_bio_X509(texts, NULL, NULL, "");
        } else {
            signer.key = PEM_read_bio_PrivateKey(texts, NULL, NULL, "");
        }
        BIO_free(texts);
    }
    return signer;
}

char *copenssl_issue(copenssl_order order, copenssl_text issuer, const char **problem) {
    *problem = NULL;
    ERR_clear_error();
    char *issued = NULL;
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *certificate = X509_new();
    struct signer signer = {certificate, key};
    if (!order.is_authority) signer = read_signer(issuer);
    if (key != NULL && certificate != NULL && signer.certificate != NULL && signer.key != NULL &&
        fill(certificate, key, signer, order)) {
        issued = copenssl_pem(certificate, key);
    }
    if (issued == NULL) {
        *problem = ERR_reason_error_string(ERR_peek_last_error());
    }
    if (!order.is_authority) {
        X509_free(signer.certificate);
        EVP_PKEY_free(signer.key);
    }
    X509_free(certificate);
    EVP_PKEY_free(key);
    return issued;
}
