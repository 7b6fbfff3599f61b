// SPDX-License-Identifier: Apache-2.0
//
// The functions of OpenSSL that this target calls, as `libcrypto.NAME(…)`. Each has the type that
// OpenSSL's headers give it, so a call with a wrong signature does not compile. A function that is
// called without standing here does not link.

#ifndef COPENSSL_FUNCTIONS_H
#define COPENSSL_FUNCTIONS_H

#include "COpenSSL.h"

#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/kdf.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#define LIBCRYPTO_FUNCTIONS(F) \
    F(ASN1_INTEGER_set_uint64) \
    F(ASN1_STRING_to_UTF8) \
    F(ASN1_TIME_to_tm) \
    F(ASN1_get_object) \
    F(BIO_clear_flags) \
    F(BIO_ctrl) \
    F(BIO_free) \
    F(BIO_get_data) \
    F(BIO_get_new_index) \
    F(BIO_meth_new) \
    F(BIO_meth_set_ctrl) \
    F(BIO_meth_set_read_ex) \
    F(BIO_meth_set_write_ex) \
    F(BIO_new) \
    F(BIO_new_mem_buf) \
    F(BIO_s_mem) \
    F(BIO_set_data) \
    F(BIO_set_flags) \
    F(BIO_set_init) \
    F(BN_bn2binpad) \
    F(BN_free) \
    F(CRYPTO_free) \
    F(ECDSA_SIG_free) \
    F(ECDSA_SIG_get0_r) \
    F(ECDSA_SIG_get0_s) \
    F(ERR_clear_error) \
    F(ERR_peek_last_error) \
    F(ERR_reason_error_string) \
    F(EVP_CIPHER_CTX_ctrl) \
    F(EVP_CIPHER_CTX_free) \
    F(EVP_CIPHER_CTX_new) \
    F(EVP_CIPHER_fetch) \
    F(EVP_CipherFinal_ex) \
    F(EVP_CipherInit_ex2) \
    F(EVP_CipherUpdate) \
    F(EVP_Digest) \
    F(EVP_DigestSign) \
    F(EVP_DigestSignInit) \
    F(EVP_KDF_CTX_free) \
    F(EVP_KDF_CTX_new) \
    F(EVP_KDF_derive) \
    F(EVP_KDF_fetch) \
    F(EVP_MD_CTX_free) \
    F(EVP_MD_CTX_new) \
    F(EVP_MD_fetch) \
    F(EVP_PKEY_Q_keygen) \
    F(EVP_PKEY_free) \
    F(EVP_PKEY_get_base_id) \
    F(EVP_PKEY_get_bits) \
    F(EVP_PKEY_get_bn_param) \
    F(EVP_sha256) \
    F(GENERAL_NAMES_free) \
    F(HMAC) \
    F(OPENSSL_init_crypto) \
    F(OPENSSL_sk_free) \
    F(OPENSSL_sk_new_null) \
    F(OPENSSL_sk_num) \
    F(OPENSSL_sk_push) \
    F(OPENSSL_sk_value) \
    F(OSSL_LIB_CTX_new) \
    F(OSSL_PARAM_construct_end) \
    F(OSSL_PARAM_construct_octet_string) \
    F(OSSL_PARAM_construct_utf8_string) \
    F(PEM_read_bio_PrivateKey) \
    F(PEM_read_bio_X509) \
    F(PEM_write_bio_PrivateKey) \
    F(PEM_write_bio_X509) \
    F(X509V3_EXT_conf_nid) \
    F(X509V3_set_ctx) \
    F(X509_EXTENSION_free) \
    F(X509_NAME_ENTRY_get_data) \
    F(X509_NAME_add_entry_by_NID) \
    F(X509_NAME_get_entry) \
    F(X509_NAME_get_index_by_NID) \
    F(X509_OBJECT_get0_X509) \
    F(X509_REQ_add_extensions) \
    F(X509_REQ_free) \
    F(X509_REQ_new) \
    F(X509_REQ_set_pubkey) \
    F(X509_REQ_sign) \
    F(X509_STORE_CTX_free) \
    F(X509_STORE_CTX_init) \
    F(X509_STORE_CTX_new) \
    F(X509_STORE_CTX_set_flags) \
    F(X509_STORE_CTX_set_purpose) \
    F(X509_STORE_add_cert) \
    F(X509_STORE_get0_objects) \
    F(X509_VERIFY_PARAM_set1_ip_asc) \
    F(X509_VERIFY_PARAM_set_flags) \
    F(X509_add_ext) \
    F(X509_check_private_key) \
    F(X509_digest) \
    F(X509_free) \
    F(X509_get0_authority_key_id) \
    F(X509_get0_notAfter) \
    F(X509_get0_notBefore) \
    F(X509_get_ext_d2i) \
    F(X509_get_issuer_name) \
    F(X509_get_serialNumber) \
    F(X509_get_subject_name) \
    F(X509_getm_notAfter) \
    F(X509_getm_notBefore) \
    F(X509_gmtime_adj) \
    F(X509_new) \
    F(X509_set_issuer_name) \
    F(X509_set_pubkey) \
    F(X509_set_version) \
    F(X509_sign) \
    F(X509_verify_cert) \
    F(X509_verify_cert_error_string) \
    F(d2i_ECDSA_SIG) \
    F(i2d_ASN1_INTEGER) \
    F(i2d_X509_REQ)

#define LIBSSL_FUNCTIONS(F) \
    F(SSL_CIPHER_get_kx_nid) \
    F(SSL_CIPHER_get_name) \
    F(SSL_CIPHER_is_aead) \
    F(SSL_CTX_add_client_CA) \
    F(SSL_CTX_ctrl) \
    F(SSL_CTX_free) \
    F(SSL_CTX_get0_certificate) \
    F(SSL_CTX_get0_param) \
    F(SSL_CTX_get0_privatekey) \
    F(SSL_CTX_get_cert_store) \
    F(SSL_CTX_get_ciphers) \
    F(SSL_CTX_new) \
    F(SSL_CTX_set_alpn_protos) \
    F(SSL_CTX_set_alpn_select_cb) \
    F(SSL_CTX_set_cert_cb) \
    F(SSL_CTX_set_cipher_list) \
    F(SSL_CTX_set_default_verify_paths) \
    F(SSL_CTX_set_num_tickets) \
    F(SSL_CTX_set_options) \
    F(SSL_CTX_set_session_id_context) \
    F(SSL_CTX_set_session_ticket_cb) \
    F(SSL_CTX_set_verify) \
    F(SSL_CTX_use_PrivateKey) \
    F(SSL_CTX_use_certificate) \
    F(SSL_SESSION_get0_ticket_appdata) \
    F(SSL_SESSION_set1_ticket_appdata) \
    F(SSL_ctrl) \
    F(SSL_do_handshake) \
    F(SSL_free) \
    F(SSL_get0_param) \
    F(SSL_get0_alpn_selected) \
    F(SSL_get0_peer_certificate) \
    F(SSL_get0_verified_chain) \
    F(SSL_get_error) \
    F(SSL_get_rbio) \
    F(SSL_get_servername) \
    F(SSL_get_session) \
    F(SSL_get_verify_result) \
    F(SSL_has_pending) \
    F(SSL_new) \
    F(SSL_read_ex) \
    F(SSL_session_reused) \
    F(SSL_set1_host) \
    F(SSL_set_accept_state) \
    F(SSL_set_bio) \
    F(SSL_set_connect_state) \
    F(SSL_shutdown) \
    F(SSL_use_cert_and_key) \
    F(SSL_write_ex) \
    F(TLS_client_method) \
    F(TLS_server_method)

#define COPENSSL_MEMBER(name) __typeof__(name) *name;

// The package is linked into programs of others, so its symbols have a prefix.
#define libcrypto copenssl_libcrypto
#define libssl copenssl_libssl

/// Filled by `copenssl_crypto_problem`.
extern struct libcrypto_functions { LIBCRYPTO_FUNCTIONS(COPENSSL_MEMBER) } libcrypto;
/// Filled by `copenssl_tls_problem`.
extern struct libssl_functions { LIBSSL_FUNCTIONS(COPENSSL_MEMBER) } libssl;

// MARK: What the files of this target share

/// Converts a certificate's time to seconds since 1970; 0 if the time is malformed.
int64_t copenssl_seconds(const ASN1_TIME *time);
/// Returns a certificate, if there is one, and a key in PEM, for free(3).
char *copenssl_pem(X509 *certificate, EVP_PKEY *key);
/// Writes the SHA-256 of a certificate.
int copenssl_fingerprint_of(const X509 *certificate, copenssl_fingerprint *print);
/// When a server accepted the connection, in seconds since 1970.
int64_t copenssl_accepted_at(const SSL *connection);
/// Whether `copenssl_offer_http2` was called for a server's connection.
int copenssl_offers_http2(const SSL *connection);
/// Has a server's tickets end with the certificates of their clients.
void copenssl_limit_tickets(SSL_CTX *context);
/// See `copenssl_peer_proof`.
int copenssl_proof_of(SSL *connection, copenssl_proof *proof);

#endif
