// SPDX-License-Identifier: Apache-2.0

#include "COpenSSL.h"
#include "shared.h"

#include <arpa/inet.h>
#include <string.h>
#include <time.h>

static const char *last_words(void) {
    return ERR_reason_error_string(ERR_peek_last_error());
}

static copenssl_loaded flawed(SSL_CTX *context, copenssl_flaw flaw) {
    copenssl_loaded loaded = {.flaw = flaw, .words = last_words()};
    if (context != NULL) SSL_CTX_free(context);
    return loaded;
}

// MARK: Texts in PEM

static BIO *reader(copenssl_text text) {
    if (text.bytes == NULL || text.count > 1 << 30) return NULL;
    return BIO_new_mem_buf(text.bytes, (int)text.count);
}

/// Notes that a key is encrypted, and gives no password.
static int refuse_password(char *password, int room, int is_writing, void *is_asked) {
    (void)password, (void)room, (void)is_writing;
    *(int *)is_asked = 1;
    return -1;
}

/// Returns the next certificate; NULL at the end, or where the text is damaged.
static X509 *next_certificate(BIO *texts) {
    int is_asked = 0;
    ERR_clear_error();
    return PEM_read_bio_X509(texts, NULL, refuse_password, &is_asked);
}

/// Whether the last certificate was missing because the text has ended.
static int has_ended(void) {
    return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
}

// MARK: Contexts

/// Chooses the latest version of HTTP that both ends have (RFC 7301), or refuses the client.
static int choose_protocol(SSL *connection, const unsigned char **chosen, unsigned char *length,
                           const unsigned char *offered, unsigned int count, void *unused) {
    static const char *const names[] = {"h2", "http/1.1", "http/1.0"};
    (void)unused;
    for (int n = copenssl_offers_http2(connection) ? 0 : 1; n < 3; n++) {
        for (unsigned int i = 0; i < count; i += 1 + offered[i]) {
            if (offered[i] != strlen(names[n]) || i + 1 + offered[i] > count) continue;
            if (memcmp(offered + i + 1, names[n], offered[i]) != 0) continue;
            *chosen = offered + i + 1;
            *length = offered[i];
            return SSL_TLSEXT_ERR_OK;
        }
    }
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

/// Makes a context for TLS 1.2 and 1.3 that keeps little memory for idle connections.
static SSL_CTX *new_context(const SSL_METHOD *method) {
    SSL_CTX *context = SSL_CTX_new(method);
    if (context == NULL) return NULL;
    // The machine's openssl.cnf may demand a later version (MinProtocol).
    if (SSL_CTX_ctrl(context, SSL_CTRL_GET_MIN_PROTO_VERSION, 0, NULL) < TLS1_2_VERSION) {
        SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_2_VERSION, NULL);
    }
    // A blocked write goes on from another place in memory, because responses are moved there.
    SSL_CTX_ctrl(context, SSL_CTRL_MODE,
                 SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                            SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER,
                 NULL);
    // One call of the system for each record instead of two.
    SSL_CTX_ctrl(context, SSL_CTRL_SET_READ_AHEAD, 1, NULL);
    // Clients keep their sessions themselves, in tickets.
    SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, NULL);
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    return context;
}

/// Trusts the certificates of a text; a server also names them to its clients.
static copenssl_flaw trust(SSL_CTX *context, copenssl_text authorities, int is_server) {
    BIO *texts = reader(authorities);
    if (texts == NULL) return COPENSSL_NO_AUTHORITY;
    // Otherwise an intermediate authority counts only with its root, which vouches for others too.
    // On the store, the flag would also shorten the chain that a server builds for itself from it.
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context),
                                X509_V_FLAG_PARTIAL_CHAIN);
    int count = 0;
    for (X509 *authority; (authority = next_certificate(texts)) != NULL; count++) {
        // Refused only without memory; one that is there already counts as added.
        X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority);
        if (is_server) SSL_CTX_add_client_CA(context, authority);
        X509_free(authority);
    }
    int is_whole = has_ended();
    BIO_free(texts);
    if (!is_whole) return COPENSSL_BROKEN_AUTHORITY;
    return count == 0 ? COPENSSL_NO_AUTHORITY : COPENSSL_FINE;
}

static copenssl_flaw read_key(copenssl_text text, EVP_PKEY **key) {
    BIO *texts = reader(text);
    if (texts == NULL) return COPENSSL_NO_KEY;
    int is_encrypted = 0;
    ERR_clear_error();
    *key = PEM_read_bio_PrivateKey(texts, NULL, refuse_password, &is_encrypted);
    BIO_free(texts);
    return *key != NULL ? COPENSSL_FINE : is_encrypted ? COPENSSL_ENCRYPTED_KEY : COPENSSL_NO_KEY;
}

/// Returns the first certificate of the key.
static X509 *find_certificate(copenssl_text text, EVP_PKEY *key, copenssl_flaw *flaw) {
    BIO *texts = reader(text);
    X509 *found = NULL;
    *flaw = COPENSSL_NO_CERTIFICATE;
    if (texts == NULL) return NULL;
    for (X509 *next; found == NULL && (next = next_certificate(texts)) != NULL;) {
        *flaw = COPENSSL_OTHER_KEY;
        if (X509_check_private_key(next, key) == 1) {
            found = next;
        } else {
            X509_free(next);
        }
    }
    if (found == NULL && !has_ended()) *flaw = COPENSSL_BROKEN_CERTIFICATE;
    BIO_free(texts);
    return found;
}

/// Adds the certificates between that of the key and its authority, which clients may not have.
static copenssl_flaw add_chain(SSL_CTX *context, copenssl_text text, EVP_PKEY *key) {
    copenssl_flaw flaw = COPENSSL_FINE;
    BIO *texts = reader(text);
    if (texts == NULL) return COPENSSL_NO_CERTIFICATE;
    for (X509 *next; flaw == COPENSSL_FINE && (next = next_certificate(texts)) != NULL;) {
        int is_other = X509_check_private_key(next, key) != 1;
        ERR_clear_error();
        if (is_other && SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, next) != 1) {
            flaw = COPENSSL_REFUSED;
        }
        X509_free(next);
    }
    if (flaw == COPENSSL_FINE && !has_ended()) flaw = COPENSSL_BROKEN_CERTIFICATE;
    BIO_free(texts);
    if (flaw != COPENSSL_FINE) return flaw;
    // Puts them in order, and leaves out what leads nowhere and the authority itself. If that
    // fails, they stay as they are.
    SSL_CTX_ctrl(context, SSL_CTRL_BUILD_CERT_CHAIN,
                 SSL_BUILD_CHAIN_FLAG_CHECK | SSL_BUILD_CHAIN_FLAG_NO_ROOT |
                            SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR | SSL_BUILD_CHAIN_FLAG_CLEAR_ERROR,
                 NULL);
    return COPENSSL_FINE;
}

int64_t copenssl_seconds(const ASN1_TIME *time) {
    struct tm parts;
    return ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t)timegm(&parts) : 0;
}

int copenssl_validity(copenssl_context context, int index, int64_t *from, int64_t *until) {
    OPENSSL_STACK *chain = NULL;
    SSL_CTX_ctrl(context.pointer, SSL_CTRL_GET_CHAIN_CERTS, 0, &chain);
    const X509 *certificate = index == 0 ? SSL_CTX_get0_certificate(context.pointer)
                                         : OPENSSL_sk_value(chain, index - 1);
    if (certificate == NULL) return 0;
    *from = copenssl_seconds(X509_get0_notBefore(certificate));
    *until = copenssl_seconds(X509_get0_notAfter(certificate));
    return 1;
}

/// Gives a context its key and certificates.
static copenssl_flaw identify(SSL_CTX *context, copenssl_text certificates, copenssl_text text) {
    EVP_PKEY *key = NULL;
    copenssl_flaw flaw = read_key(text, &key);
    if (key == NULL) return flaw;
    X509 *certificate = find_certificate(certificates, key, &flaw);
    if (certificate != NULL) {
        ERR_clear_error();
        int is_used = SSL_CTX_use_certificate(context, certificate) == 1 &&
                      SSL_CTX_use_PrivateKey(context, key) == 1;
        flaw = is_used ? add_chain(context, certificates, key) : COPENSSL_REFUSED;
        X509_free(certificate);
    }
    EVP_PKEY_free(key);
    return flaw;
}

/// Chooses the groups for the key exchange. OpenSSL before 3.5 has none that withstands quantum
/// computers. In TLS 1.2 the list also limits the curves of certificates, so it needs P-521.
static void set_groups(SSL_CTX *context) {
    static const char *const lists[] = {"X25519MLKEM768:X25519:P-256:P-384:P-521",
                                        "X25519:P-256:P-384:P-521"};
    int is_set = 0;
    for (int i = 0; i < 2 && !is_set; i++) {
        is_set = SSL_CTX_ctrl(context, SSL_CTRL_SET_GROUPS_LIST, 0, (void *)lists[i]) == 1;
    }
}

/// Keeps those of the machine's ciphers for TLS 1.2 that have forward secrecy and authenticate as
/// they encrypt. If the machine allows no such cipher, only TLS 1.3 is left.
static void narrow_ciphers(SSL_CTX *context) {
    const OPENSSL_STACK *ciphers = (const OPENSSL_STACK *)SSL_CTX_get_ciphers(context);
    char list[4096] = "";
    for (int i = 0; i < OPENSSL_sk_num(ciphers); i++) {
        const SSL_CIPHER *cipher = OPENSSL_sk_value(ciphers, i);
        const char *name = SSL_CIPHER_get_name(cipher);
        int exchange = SSL_CIPHER_get_kx_nid(cipher);
        if (exchange != NID_kx_ecdhe && exchange != NID_kx_dhe) continue;
        if (!SSL_CIPHER_is_aead(cipher)) continue;
        if (strlen(list) + strlen(name) + 2 > sizeof list) break;
        strcat(strcat(list, name), ":");
    }
    if (SSL_CTX_set_cipher_list(context, list) != 1) {
        SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_3_VERSION, NULL);
    }
}

static void prepare_server(SSL_CTX *context) {
    static const unsigned char name[] = "pingd";
    narrow_ciphers(context);
    set_groups(context);
    SSL_CTX_set_alpn_select_cb(context, choose_protocol, NULL);
    // Many clients close without a word. HTTP itself tells whether a request is whole.
    SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
    // One ticket, as each connection brings the next.
    SSL_CTX_set_num_tickets(context, 1);
    // Without a name, tickets of clients with certificates would be refused.
    SSL_CTX_set_session_id_context(context, name, sizeof name - 1);
}

copenssl_loaded copenssl_server(copenssl_text certificates, copenssl_text key,
                                copenssl_text authorities) {
    copenssl_loaded loaded = {0};
    SSL_CTX *context = new_context(TLS_server_method());
    if (context == NULL) return flawed(NULL, COPENSSL_REFUSED);
    copenssl_flaw flaw = identify(context, certificates, key);
    if (flaw == COPENSSL_FINE && authorities.bytes != NULL) {
        flaw = trust(context, authorities, 1);
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
        copenssl_limit_tickets(context);
    }
    if (flaw != COPENSSL_FINE) return flawed(context, flaw);
    prepare_server(context);
    loaded.context.pointer = context;
    return loaded;
}

copenssl_loaded copenssl_client(copenssl_text authorities) {
    static const unsigned char protocols[] = "\x08http/1.1";
    copenssl_loaded loaded = {0};
    SSL_CTX *context = new_context(TLS_client_method());
    if (context == NULL) return flawed(NULL, COPENSSL_REFUSED);
    if (authorities.bytes != NULL) {
        copenssl_flaw flaw = trust(context, authorities, 0);
        if (flaw != COPENSSL_FINE) return flawed(context, flaw);
    } else {
        SSL_CTX_set_default_verify_paths(context);
    }
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_alpn_protos(context, protocols, sizeof protocols - 1);
    loaded.context.pointer = context;
    return loaded;
}

copenssl_loaded copenssl_identify(copenssl_context context, copenssl_text certificates,
                                  copenssl_text key) {
    return flawed(NULL, identify(context.pointer, certificates, key));
}

void copenssl_context_free(copenssl_context context) {
    if (context.pointer != NULL) SSL_CTX_free(context.pointer);
}

// MARK: A certificate for each host

copenssl_loaded copenssl_choosing_server(int (*choose)(SSL *, void *), void *owner) {
    SSL_CTX *context = new_context(TLS_server_method());
    if (context == NULL) return flawed(NULL, COPENSSL_REFUSED);
    prepare_server(context);
    SSL_CTX_set_cert_cb(context, choose, owner);
    return (copenssl_loaded){.context.pointer = context};
}

const char *copenssl_wanted_host(SSL *connection) {
    return SSL_get_servername(connection, TLSEXT_NAMETYPE_host_name);
}

int copenssl_show(SSL *connection, copenssl_context source) {
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_ctrl(source.pointer, SSL_CTRL_GET_CHAIN_CERTS, 0, &chain);
    return SSL_use_cert_and_key(connection, SSL_CTX_get0_certificate(source.pointer),
                                SSL_CTX_get0_privatekey(source.pointer), chain, 1);
}

static void list_hosts(const X509 *certificate, void (*take)(copenssl_text, void *), void *list) {
    void *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < OPENSSL_sk_num(names); i++) {
        const GENERAL_NAME *name = OPENSSL_sk_value(names, i);
        char address[INET_ADDRSTRLEN];
        if (name->type == GEN_IPADD && name->d.iPAddress->length == 4) {
            inet_ntop(AF_INET, name->d.iPAddress->data, address, sizeof address);
            take((copenssl_text){.bytes = (const uint8_t *)address, .count = strlen(address)}, list);
        }
        if (name->type != GEN_DNS) continue;
        const ASN1_IA5STRING *text = name->d.dNSName;
        take((copenssl_text){.bytes = text->data, .count = (size_t)text->length}, list);
    }
    GENERAL_NAMES_free(names);
}

void copenssl_hosts(copenssl_context context, void (*take)(copenssl_text, void *), void *list) {
    const X509 *certificate = SSL_CTX_get0_certificate(context.pointer);
    if (certificate != NULL) list_hosts(certificate, take, list);
}

int copenssl_hosts_in(copenssl_text text, void (*take)(copenssl_text, void *), void *list) {
    BIO *texts = reader(text);
    if (texts == NULL) return 0;
    int count = 0;
    for (X509 *next; (next = next_certificate(texts)) != NULL; count++) {
        list_hosts(next, take, list);
        X509_free(next);
    }
    if (!has_ended()) count = -1;
    ERR_clear_error();
    BIO_free(texts);
    return count;
}
