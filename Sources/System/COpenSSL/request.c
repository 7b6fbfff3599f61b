// SPDX-License-Identifier: Apache-2.0
//
// The keys and signatures with which a certificate is ordered, and the examination of the result.

#include "COpenSSL.h"
#include "shared.h"

#include <openssl/core_names.h>
#include <string.h>

enum { NUMBER_BYTES = 32, SIGNATURE_BYTES = 80 };

// MARK: Keys

/// Returns NULL unless the text has a key on a curve of 256 bits.
static EVP_PKEY *read_key(copenssl_text text) {
    if (text.bytes == NULL) return NULL;
    BIO *texts = BIO_new_mem_buf(text.bytes, (int)text.count);
    if (texts == NULL) return NULL;
    EVP_PKEY *key = PEM_read_bio_PrivateKey(texts, NULL, NULL, "");
    BIO_free(texts);
    if (key != NULL && EVP_PKEY_get_base_id(key) == EVP_PKEY_EC &&
        EVP_PKEY_get_bits(key) == 8 * NUMBER_BYTES) {
        return key;
    }
    EVP_PKEY_free(key);
    return NULL;
}

char *copenssl_new_key(void) {
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    char *text = key == NULL ? NULL : copenssl_pem(NULL, key);
    EVP_PKEY_free(key);
    return text;
}

static int write_numbers(const BIGNUM *first, const BIGNUM *second, uint8_t *bytes) {
    return BN_bn2binpad(first, bytes, NUMBER_BYTES) == NUMBER_BYTES &&
           BN_bn2binpad(second, bytes + NUMBER_BYTES, NUMBER_BYTES) == NUMBER_BYTES;
}

int copenssl_public_point(copenssl_text text, uint8_t *point) {
    EVP_PKEY *key = read_key(text);
    if (key == NULL) return 0;
    BIGNUM *x = NULL, *y = NULL;
    int is_done = EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_EC_PUB_X, &x) == 1 &&
                  EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_EC_PUB_Y, &y) == 1 &&
                  write_numbers(x, y, point);
    BN_free(x);
    BN_free(y);
    EVP_PKEY_free(key);
    return is_done;
}

int copenssl_sign(copenssl_text text, const void *content, size_t count, uint8_t *signature) {
    EVP_PKEY *key = read_key(text);
    if (key == NULL) return 0;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    uint8_t encoded[SIGNATURE_BYTES];
    size_t length = sizeof encoded;
    const uint8_t *next = encoded;
    ECDSA_SIG *numbers = NULL;
    if (context != NULL &&
        EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
        EVP_DigestSign(context, encoded, &length, content, count) == 1) {
        numbers = d2i_ECDSA_SIG(NULL, &next, (long)length);
    }
    int is_done = numbers != NULL && write_numbers(ECDSA_SIG_get0_r(numbers),
                                                   ECDSA_SIG_get0_s(numbers), signature);
    ECDSA_SIG_free(numbers);
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    return is_done;
}

void copenssl_signing_request(copenssl_text text, const char *hosts,
                              void (*take)(copenssl_text, void *), void *list) {
    EVP_PKEY *key = read_key(text);
    if (key == NULL) return;
    X509_REQ *request = X509_REQ_new();
    void *extensions = OPENSSL_sk_new_null();
    X509_EXTENSION *names = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, hosts);
    uint8_t *encoded = NULL;
    // The subject stays empty, because a common name has room for only 64 bytes.
    if (request != NULL && extensions != NULL && names != NULL &&
        OPENSSL_sk_push(extensions, names) > 0 &&
        X509_REQ_add_extensions(request, extensions) == 1 &&
        X509_REQ_set_pubkey(request, key) == 1 &&
        X509_REQ_sign(request, key, EVP_sha256()) > 0) {
        int count = i2d_X509_REQ(request, &encoded);
        if (count > 0) take((copenssl_text){.bytes = encoded, .count = (size_t)count}, list);
    }
    CRYPTO_free(encoded, __FILE__, __LINE__);
    X509_EXTENSION_free(names);
    OPENSSL_sk_free(extensions);
    X509_REQ_free(request);
    EVP_PKEY_free(key);
}

int copenssl_hmac(const void *secret, size_t secret_count, const void *content, size_t count,
                  uint8_t *digest) {
    return HMAC(EVP_sha256(), secret, (int)secret_count, content, count, digest,
                NULL) != NULL;
}

// MARK: The result

static void read_serial(X509 *certificate, void (*take)(copenssl_text, void *), void *list) {
    uint8_t *encoded = NULL;
    int count = i2d_ASN1_INTEGER(X509_get_serialNumber(certificate), &encoded);
    const uint8_t *content = encoded;
    long length = 0;
    int tag = 0, class = 0;
    if (count > 0 && ASN1_get_object(&content, &length, &tag, &class, count) == 0) {
        take((copenssl_text){.bytes = content, .count = (size_t)length}, list);
    }
    CRYPTO_free(encoded, __FILE__, __LINE__);
}

static void read_issuer(X509 *certificate, int kind, void (*take)(copenssl_text, void *),
                        void *list) {
    const X509_NAME *issuer = X509_get_issuer_name(certificate);
    int index = X509_NAME_get_index_by_NID(issuer, kind, -1);
    if (index < 0) return;
    const X509_NAME_ENTRY *entry = X509_NAME_get_entry(issuer, index);
    uint8_t *text = NULL;
    int count = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry));
    if (count > 0) take((copenssl_text){.bytes = text, .count = (size_t)count}, list);
    CRYPTO_free(text, __FILE__, __LINE__);
}

void copenssl_read_part(copenssl_context server, copenssl_part part,
                        void (*take)(copenssl_text, void *), void *list) {
    X509 *certificate = SSL_CTX_get0_certificate(server.pointer);
    if (certificate == NULL) return;
    copenssl_fingerprint print;
    const ASN1_OCTET_STRING *id = NULL;
    switch (part) {
    case COPENSSL_FINGERPRINT:
        if (!copenssl_fingerprint_of(certificate, &print)) break;
        take((copenssl_text){.bytes = &print, .count = sizeof print}, list);
        break;
    case COPENSSL_SERIAL: read_serial(certificate, take, list); break;
    case COPENSSL_AUTHORITY_KEY_ID:
        id = X509_get0_authority_key_id(certificate);
        if (id != NULL) take((copenssl_text){.bytes = id->data, .count = (size_t)id->length}, list);
        break;
    case COPENSSL_ISSUER_ORGANIZATION:
        read_issuer(certificate, NID_organizationName, take, list);
        break;
    case COPENSSL_ISSUER_NAME: read_issuer(certificate, NID_commonName, take, list); break;
    }
}

int copenssl_key_kind(copenssl_context server) {
    const EVP_PKEY *key = SSL_CTX_get0_privatekey(server.pointer);
    return key == NULL ? 0 : EVP_PKEY_get_base_id(key);
}

int copenssl_vouches(copenssl_context client, copenssl_context server) {
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_ctrl(server.pointer, SSL_CTRL_GET_CHAIN_CERTS, 0, &chain);
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    if (check == NULL) return 0;
    int is_trusted =
        X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(client.pointer),
                            SSL_CTX_get0_certificate(server.pointer), chain) == 1;
    if (is_trusted) {
        X509_STORE_CTX_set_flags(check,
                                 X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME);
        is_trusted = X509_STORE_CTX_set_purpose(check, X509_PURPOSE_SSL_SERVER) == 1 &&
                     X509_verify_cert(check) == 1;
    }
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return is_trusted;
}
