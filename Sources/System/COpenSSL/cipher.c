// SPDX-License-Identifier: Apache-2.0

#include "COpenSSL.h"
#include "shared.h"

#include <limits.h>
#include <openssl/core_names.h>
#include <openssl/params.h>
#include <pthread.h>
#include <string.h>

enum { TAG_BYTES = 16 };

/// Keeps exit(3) from freeing OpenSSL's memory under threads that still run. Only the first call of
/// OpenSSL can choose that.
__attribute__((constructor)) static void skip_cleanup_at_exit(void) {
    OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
}

/// Algorithms that are fetched once. Threads may share them, because no call changes them
/// (openssl-threads(7)).
static struct {
    EVP_CIPHER *aes_128_gcm;
    EVP_CIPHER *aes_192_gcm;
    EVP_CIPHER *aes_256_gcm;
    EVP_MD *sha256;
    EVP_MD *md5;
    EVP_KDF *hkdf;
} algorithms;

/// Fetches them from a library context of their own. That context reads no openssl.cnf, so a
/// setting of the machine cannot take them away.
static void fetch_algorithms(void) {
    OSSL_LIB_CTX *context = OSSL_LIB_CTX_new();
    if (context == NULL) return;
    algorithms.aes_128_gcm = EVP_CIPHER_fetch(context, "AES-128-GCM", NULL);
    algorithms.aes_192_gcm = EVP_CIPHER_fetch(context, "AES-192-GCM", NULL);
    algorithms.aes_256_gcm = EVP_CIPHER_fetch(context, "AES-256-GCM", NULL);
    algorithms.sha256 = EVP_MD_fetch(context, "SHA256", NULL);
    algorithms.md5 = EVP_MD_fetch(context, "MD5", NULL);
    algorithms.hkdf = EVP_KDF_fetch(context, "HKDF", NULL);
}

static void need_algorithms(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, fetch_algorithms);
}

void copenssl_erase(void *secret, size_t count) {
    if (secret != NULL) explicit_bzero(secret, count);
}

copenssl_cipher *copenssl_cipher_new(const void *key, size_t count) {
    need_algorithms();
    EVP_CIPHER *algorithm = count == 16   ? algorithms.aes_128_gcm
                            : count == 24 ? algorithms.aes_192_gcm
                            : count == 32 ? algorithms.aes_256_gcm
                                          : NULL;
    EVP_CIPHER_CTX *cipher = algorithm == NULL ? NULL : EVP_CIPHER_CTX_new();
    if (cipher == NULL) return NULL;
    if (EVP_CipherInit_ex2(cipher, algorithm, key, NULL, 1, NULL) == 1) return cipher;
    EVP_CIPHER_CTX_free(cipher);
    return NULL;
}

void copenssl_cipher_free(copenssl_cipher *cipher) {
    if (cipher != NULL) EVP_CIPHER_CTX_free(cipher);
}

/// Begins a message, takes its associated data, and encrypts or decrypts its `count` bytes.
static int transform(EVP_CIPHER_CTX *cipher, int encrypting, const uint8_t *nonce,
                     const void *associated, size_t associated_count, const uint8_t *input,
                     size_t count, uint8_t *output) {
    int written = 0;
    // OpenSSL counts in `int`.
    if (count > INT_MAX || associated_count > INT_MAX) return 0;
    return EVP_CipherInit_ex2(cipher, NULL, NULL, nonce, encrypting, NULL) == 1 &&
           (associated_count == 0 ||
            EVP_CipherUpdate(cipher, NULL, &written, associated,
                             (int)associated_count) == 1) &&
           (count == 0 ||
            EVP_CipherUpdate(cipher, output, &written, input, (int)count) == 1);
}

int copenssl_seal(copenssl_cipher *cipher, const uint8_t *nonce, const void *associated,
                  size_t associated_count, uint8_t *message, size_t count, const void *lent,
                  size_t lent_offset, size_t lent_count) {
    int written = 0;
    uint8_t *tag = message + count;
    size_t front = lent_count == 0 ? count : lent_offset;
    uint8_t *back = message + front + lent_count;
    if (count <= INT_MAX && front + lent_count <= count &&
        transform(cipher, 1, nonce, associated, associated_count, message, front, message) &&
        (lent_count == 0 ||
         EVP_CipherUpdate(cipher, message + front, &written, lent, (int)lent_count) == 1) &&
        (back == tag ||
         EVP_CipherUpdate(cipher, back, &written, back, (int)(tag - back)) == 1) &&
        EVP_CipherFinal_ex(cipher, tag, &written) == 1 &&
        EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG, TAG_BYTES, tag) == 1) {
        return 1;
    }
    copenssl_erase(message, count + TAG_BYTES);
    return 0;
}

int copenssl_open(copenssl_cipher *cipher, const uint8_t *nonce, const void *associated,
                  size_t associated_count, const uint8_t *sealed, size_t count,
                  uint8_t *plaintext) {
    int written = 0;
    uint8_t nothing[1];
    // OpenSSL copies the tag.
    void *tag = (void *)(sealed + count);
    if (transform(cipher, 0, nonce, associated, associated_count, sealed, count, plaintext) &&
        EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_SET_TAG, TAG_BYTES, tag) == 1 &&
        EVP_CipherFinal_ex(cipher, nothing, &written) == 1) {
        return 1;
    }
    copenssl_erase(plaintext, count);
    return 0;
}

int copenssl_md5(const void *content, size_t count, uint8_t *digest) {
    need_algorithms();
    return algorithms.md5 != NULL &&
           EVP_Digest(content, count, digest, NULL, algorithms.md5, NULL) == 1;
}

int copenssl_sha256(const void *content, size_t count, uint8_t *digest) {
    need_algorithms();
    return algorithms.sha256 != NULL &&
           EVP_Digest(content, count, digest, NULL, algorithms.sha256, NULL) == 1;
}

int copenssl_derive(const void *secret, size_t secret_count, const void *salt, size_t salt_count,
                    const void *info, size_t info_count, void *derived, size_t count) {
    need_algorithms();
    if (algorithms.hkdf == NULL) return 0;
    // OpenSSL only reads what the parameters point to.
    OSSL_PARAM parameters[5] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, (char *)"SHA256", 0),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, (void *)secret,
                                          secret_count),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, (void *)info, info_count),
        OSSL_PARAM_construct_end(),
        OSSL_PARAM_construct_end(),
    };
    if (salt_count > 0) {
        parameters[3] = OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_SALT,
                                                          (void *)salt, salt_count);
    }
    EVP_KDF_CTX *context = EVP_KDF_CTX_new(algorithms.hkdf);
    if (context == NULL) return 0;
    int result = EVP_KDF_derive(context, derived, count, parameters);
    EVP_KDF_CTX_free(context);
    return result == 1;
}
