// SPDX-License-Identifier: Apache-2.0
//
// What a server has verified of a client's certificate, and how a ticket carries that.
//
// OpenSSL verifies no certificate when a session resumes, and gives the client a fresh ticket each
// time. Without the proof in the ticket, a client could resume for ever after its certificate ends.

#include "COpenSSL.h"
#include "shared.h"

#include <string.h>

int copenssl_fingerprint_of(const X509 *certificate, copenssl_fingerprint *print) {
    return X509_digest(certificate, EVP_sha256(), (uint8_t *)print->words,
                       NULL) == 1;
}

int copenssl_authority(copenssl_context context, int index, copenssl_fingerprint *print) {
    X509_STORE *store = SSL_CTX_get_cert_store(context.pointer);
    const OPENSSL_STACK *objects = (const OPENSSL_STACK *)X509_STORE_get0_objects(store);
    if (index >= OPENSSL_sk_num(objects)) return 0;
    X509 *authority = X509_OBJECT_get0_X509(OPENSSL_sk_value(objects, index));
    return authority != NULL && copenssl_fingerprint_of(authority, print);
}

static int proof_in_ticket(SSL_SESSION *session, copenssl_proof *proof) {
    void *bytes = NULL;
    size_t count = 0;
    SSL_SESSION_get0_ticket_appdata(session, &bytes, &count);
    if (count != sizeof *proof) return 0;
    memcpy(proof, bytes, count);
    return 1;
}

int copenssl_proof_of(SSL *connection, copenssl_proof *proof) {
    if (SSL_session_reused(connection)) {
        return proof_in_ticket(SSL_get_session(connection), proof);
    }
    const OPENSSL_STACK *chain = (const OPENSSL_STACK *)SSL_get0_verified_chain(connection);
    int count = chain == NULL ? 0 : OPENSSL_sk_num(chain);
    if (count <= 0) return 0;
    proof->valid_until = INT64_MAX;
    for (int i = 0; i < count; i++) {
        const X509 *certificate = OPENSSL_sk_value(chain, i);
        int64_t end = copenssl_seconds(X509_get0_notAfter(certificate));
        if (end < proof->valid_until) proof->valid_until = end;
    }
    const X509 *authority = OPENSSL_sk_value(chain, count - 1);
    return copenssl_fingerprint_of(authority, &proof->authority);
}

static int write_ticket(SSL *connection, void *unused) {
    (void)unused;
    copenssl_proof proof;
    if (!copenssl_proof_of(connection, &proof)) return 0;
    SSL_SESSION *session = SSL_get_session(connection);
    return SSL_SESSION_set1_ticket_appdata(session, &proof, sizeof proof);
}

/// Ignores a ticket whose certificate has expired, so that the client has to show a certificate.
static SSL_TICKET_RETURN read_ticket(SSL *connection, SSL_SESSION *session,
                                     const unsigned char *key_name, size_t key_name_count,
                                     SSL_TICKET_STATUS status, void *unused) {
    (void)key_name, (void)key_name_count, (void)unused;
    copenssl_proof proof;
    int is_valid = (status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW) &&
                   proof_in_ticket(session, &proof) &&
                   copenssl_accepted_at(connection) < proof.valid_until;
    if (!is_valid) return SSL_TICKET_RETURN_IGNORE_RENEW;
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

void copenssl_limit_tickets(SSL_CTX *context) {
    SSL_CTX_set_session_ticket_cb(context, write_ticket, read_ticket, NULL);
}
