// SPDX-License-Identifier: Apache-2.0
//
// What the files of this target share.

#ifndef COPENSSL_SHARED_H
#define COPENSSL_SHARED_H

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
