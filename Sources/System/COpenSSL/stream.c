// SPDX-License-Identifier: Apache-2.0

#include "COpenSSL.h"
#include "shared.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

/// The most records that one call of the system sends, and the bytes that they may take.
#define RUN_RECORDS 8
#define RUN_BYTES ((RUN_RECORDS + 1) * SSL3_RT_MAX_PACKET_SIZE)

/// Records that are sent together.
struct run {
    size_t count;
    size_t sent;
    /// Bytes of their content that the writer has not been told of as taken.
    size_t owed;
    uint8_t bytes[];
};

struct copenssl_stream {
    SSL *connection;
    /// When a server accepted the connection, in seconds since 1970.
    int64_t accepted_at;
    int socket;
    /// Set while records are written into it, and not to the socket.
    struct run *gathering;
    /// What the socket has not taken of the last run.
    struct run *rest;
    /// How often OpenSSL may still ask the socket for bytes; after that the socket counts as empty.
    int receives;
    /// Whether the socket had fewer bytes than it was asked for.
    uint8_t is_drained;
    uint8_t has_begun;
    uint8_t has_ended;
    uint8_t is_broken;
    uint8_t is_plain;
    /// Whether the peer's closure alert has been read.
    uint8_t is_closed;
    uint8_t offers_http2;
};

// MARK: The socket, as OpenSSL sees it

static int must_wait(void) { return errno == EAGAIN || errno == EWOULDBLOCK; }

static int is_letter(uint8_t byte) { return (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z'; }

static int receive(BIO *bio, char *bytes, size_t count, size_t *received) {
    copenssl_stream *stream = BIO_get_data(bio);
    BIO_clear_flags(bio, BIO_FLAGS_RWS | BIO_FLAGS_SHOULD_RETRY);
    if (stream->receives == 0) {
        BIO_set_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
        return 0;
    }
    stream->receives--;
    ssize_t result;
    do {
        result = recv(stream->socket, bytes, count, 0);
    } while (result < 0 && errno == EINTR);
    if (result > 0) {
        if (!stream->has_begun) {
            stream->has_begun = 1;
            // No record of TLS begins with a letter (RFC 8446 §5.1), and each HTTP method does.
            stream->is_plain = is_letter((uint8_t)bytes[0]);
            if (stream->is_plain) return 0;
        }
        stream->is_drained = (size_t)result < count;
        *received = (size_t)result;
        return 1;
    }
    if (result == 0) {
        stream->has_ended = 1;
    } else if (must_wait()) {
        stream->is_drained = 1;
        BIO_set_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY);
    } else {
        stream->is_broken = 1;
    }
    return 0;
}

static ssize_t send_bytes(const copenssl_stream *stream, const void *bytes, size_t count) {
    ssize_t result;
    do {
        result = send(stream->socket, bytes, count, MSG_NOSIGNAL);
    } while (result < 0 && errno == EINTR);
    return result;
}

static int transmit(BIO *bio, const char *bytes, size_t count, size_t *sent) {
    copenssl_stream *stream = BIO_get_data(bio);
    BIO_clear_flags(bio, BIO_FLAGS_RWS | BIO_FLAGS_SHOULD_RETRY);
    struct run *run = stream->gathering;
    if (run != NULL && count <= RUN_BYTES - run->count) {
        memcpy(run->bytes + run->count, bytes, count);
        run->count += *sent = count;
        return 1;
    }
    // No record may overtake a run.
    if (run == NULL && stream->rest == NULL) {
        ssize_t result = send_bytes(stream, bytes, count);
        if (result > 0) *sent = (size_t)result;
        if (result >= 0 || !must_wait()) return result > 0;
    }
    BIO_set_flags(bio, BIO_FLAGS_WRITE | BIO_FLAGS_SHOULD_RETRY);
    return 0;
}

static long control(BIO *bio, int command, long number, void *pointer) {
    (void)number, (void)pointer;
    copenssl_stream *stream = BIO_get_data(bio);
    switch (command) {
    case BIO_CTRL_FLUSH: return 1;
    case BIO_CTRL_EOF: return stream->has_ended;
    default: return 0;
    }
}

static BIO_METHOD *socket_method;

static void make_socket_method(void) {
    int type = BIO_get_new_index() | BIO_TYPE_SOURCE_SINK;
    socket_method = BIO_meth_new(type, "pingd socket");
    if (socket_method == NULL) return;
    BIO_meth_set_read_ex(socket_method, receive);
    BIO_meth_set_write_ex(socket_method, transmit);
    BIO_meth_set_ctrl(socket_method, control);
}

// MARK: A connection

static copenssl_stream *new_stream(copenssl_context context, int socket) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_socket_method);
    copenssl_stream *stream = calloc(1, sizeof *stream);
    SSL *connection = stream == NULL ? NULL : SSL_new(context.pointer);
    BIO *bio = NULL;
    if (connection != NULL && socket_method != NULL) bio = BIO_new(socket_method);
    if (bio == NULL) {
        if (connection != NULL) SSL_free(connection);
        free(stream);
        return NULL;
    }
    stream->connection = connection;
    stream->socket = socket;
    BIO_set_data(bio, stream);
    BIO_set_init(bio, 1);
    SSL_set_bio(connection, bio, bio);
    return stream;
}

copenssl_stream *copenssl_accept(copenssl_context context, int socket, int64_t now) {
    copenssl_stream *stream = new_stream(context, socket);
    if (stream == NULL) return NULL;
    stream->accepted_at = now;
    SSL_set_accept_state(stream->connection);
    return stream;
}

int64_t copenssl_accepted_at(const SSL *connection) {
    const copenssl_stream *stream = BIO_get_data(SSL_get_rbio(connection));
    return stream->accepted_at;
}

int copenssl_socket(const SSL *connection) {
    const copenssl_stream *stream = BIO_get_data(SSL_get_rbio(connection));
    return stream->socket;
}

void copenssl_offer_http2(copenssl_stream *stream) { stream->offers_http2 = 1; }

int copenssl_offers_http2(const SSL *connection) {
    const copenssl_stream *stream = BIO_get_data(SSL_get_rbio(connection));
    return stream->offers_http2;
}

int copenssl_speaks_http2(const copenssl_stream *stream) {
    const unsigned char *name = NULL;
    unsigned int length = 0;
    SSL_get0_alpn_selected(stream->connection, &name, &length);
    return length == 2 && memcmp(name, "h2", 2) == 0;
}

copenssl_stream *copenssl_connect(copenssl_context context, int socket, const char *host) {
    copenssl_stream *stream = new_stream(context, socket);
    if (stream == NULL) return NULL;
    SSL *connection = stream->connection;
    // What a server says first is TLS or an error.
    stream->has_begun = 1;
    SSL_set_connect_state(connection);
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(connection), host) == 1) {
        return stream;
    }
    if (SSL_set1_host(connection, host) == 1 &&
        SSL_ctrl(connection, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                 (void *)host) == 1) {
        return stream;
    }
    copenssl_stream_free(stream);
    return NULL;
}

void copenssl_stream_free(copenssl_stream *stream) {
    SSL_free(stream->connection);
    free(stream->rest);
    free(stream);
}

copenssl_step copenssl_shake_hands(copenssl_stream *stream) {
    // Until the socket says that it is empty, so that its end is noticed at once.
    stream->receives = 64;
    ERR_clear_error();
    int result = SSL_do_handshake(stream->connection);
    if (result == 1) return COPENSSL_DONE;
    if (stream->is_plain) return COPENSSL_PLAIN_TEXT;
    if (stream->has_ended || stream->is_broken) return COPENSSL_LOST;
    switch (SSL_get_error(stream->connection, result)) {
    case SSL_ERROR_WANT_READ: return COPENSSL_WANTS_READ;
    case SSL_ERROR_WANT_WRITE: return COPENSSL_WANTS_WRITE;
    default: return COPENSSL_FAILED;
    }
}

const char *copenssl_stream_problem(copenssl_stream *stream) {
    long result = SSL_get_verify_result(stream->connection);
    if (result != X509_V_OK) return X509_verify_cert_error_string(result);
    return ERR_reason_error_string(ERR_peek_last_error());
}

const char *copenssl_asked_host(copenssl_stream *stream) {
    return copenssl_wanted_host(stream->connection);
}

const char *copenssl_refused_host(copenssl_stream *stream) {
    switch (ERR_GET_REASON(ERR_peek_last_error()) - SSL_AD_REASON_OFFSET) {
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
    case SSL_AD_CERTIFICATE_REVOKED:
    case SSL_AD_CERTIFICATE_EXPIRED:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_UNKNOWN_CA: return copenssl_wanted_host(stream->connection);
    default: return NULL;
    }
}

long copenssl_peer_name(copenssl_stream *stream, int *place, char *name, size_t room) {
    X509 *certificate = SSL_get0_peer_certificate(stream->connection);
    if (certificate == NULL) return -1;
    X509_NAME *subject = X509_get_subject_name(certificate);
    *place = X509_NAME_get_index_by_NID(subject, NID_commonName, *place);
    if (*place < 0) return -1;
    X509_NAME_ENTRY *entry = X509_NAME_get_entry(subject, *place);
    unsigned char *text = NULL;
    int count = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry));
    if (count < 0) return 0;
    size_t length = (size_t)count <= room ? (size_t)count : 0;
    if (length > 0) memcpy(name, text, length);
    CRYPTO_free(text, __FILE__, __LINE__);
    return (long)length;
}

int copenssl_peer_proof(copenssl_stream *stream, copenssl_proof *proof) {
    return copenssl_proof_of(stream->connection, proof);
}

// MARK: Bytes

static int is_blocked(copenssl_stream *stream) {
    int error = SSL_get_error(stream->connection, 0);
    return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
}

long copenssl_read(copenssl_stream *stream, void *buffer, size_t count, int *is_drained) {
    size_t taken = 0;
    // After an error OpenSSL may say that it waits for bytes.
    long result = stream->is_broken ? COPENSSL_BROKEN : COPENSSL_BLOCKED;
    stream->is_drained = 0;
    while (taken < count && !stream->is_broken) {
        // What the socket gives fits into OpenSSL's buffer, and from there into the rest of ours.
        int may_receive = !stream->is_drained && count - taken >= COPENSSL_READ_BYTES;
        size_t piece = 0;
        stream->receives = may_receive;
        ERR_clear_error();
        if (SSL_read_ex(stream->connection, (uint8_t *)buffer + taken, count - taken,
                        &piece) == 1) {
            taken += piece;
            if (stream->is_drained && !SSL_has_pending(stream->connection)) break;
        } else if (!is_blocked(stream)) {
            int error = SSL_get_error(stream->connection, 0);
            result = error == SSL_ERROR_ZERO_RETURN ? 0 : COPENSSL_BROKEN;
            stream->is_broken = result == COPENSSL_BROKEN;
            stream->is_closed = result == 0;
            break;
        } else if (!may_receive || stream->is_drained) {
            break;
        }
    }
    // The end of the stream is told by the next call if there were bytes before it.
    *is_drained = stream->is_drained && result == COPENSSL_BLOCKED;
    return taken > 0 ? (long)taken : result;
}

int copenssl_has_ended(const copenssl_stream *stream) { return stream->is_closed; }

/// Two parts of content, one after the other.
struct parts {
    const uint8_t *first;
    size_t first_count;
    const uint8_t *second;
    size_t total;
};

/// Has OpenSSL write the record that begins at `start`; returns like `copenssl_write`.
static long write_record(copenssl_stream *stream, const struct parts *parts, size_t start) {
    uint8_t joined[SSL3_RT_MAX_PLAIN_LENGTH];
    const uint8_t *piece = joined;
    size_t count = parts->total - start < sizeof joined ? parts->total - start : sizeof joined;
    if (start >= parts->first_count) {
        piece = parts->second + (start - parts->first_count);
    } else if (start + count <= parts->first_count) {
        piece = parts->first + start;
    } else {
        size_t rest = parts->first_count - start;
        memcpy(joined, parts->first + start, rest);
        memcpy(joined + rest, parts->second, count - rest);
    }
    size_t written = 0;
    ERR_clear_error();
    if (SSL_write_ex(stream->connection, piece, count, &written) == 1) return (long)written;
    return is_blocked(stream) ? COPENSSL_BLOCKED : COPENSSL_BROKEN;
}

/// Sends more of a run, and returns like `copenssl_write`.
///
/// As many bytes of content stay owed as the run has left, so that the writer comes again.
static long send_run(const copenssl_stream *stream, struct run *run) {
    ssize_t result = send_bytes(stream, run->bytes + run->sent, run->count - run->sent);
    if (result < 0) return must_wait() ? COPENSSL_BLOCKED : COPENSSL_BROKEN;
    run->sent += (size_t)result;
    size_t left = run->count - run->sent;
    if (left >= run->owed) return COPENSSL_BLOCKED;
    size_t taken = run->owed - left;
    run->owed = left;
    return (long)taken;
}

/// Encrypts several records from `start` on, and sends them with one call.
__attribute__((noinline))
static long write_run(copenssl_stream *stream, const struct parts *parts, size_t start) {
    _Alignas(struct run) uint8_t memory[sizeof(struct run) + RUN_BYTES];
    struct run *run = stream->gathering = (struct run *)memory;
    *run = (struct run){0};
    long result = 0;
    for (int count = 0; count < RUN_RECORDS && start + run->owed < parts->total; count++) {
        if ((result = write_record(stream, parts, start + run->owed)) < 0) break;
        run->owed += (size_t)result;
    }
    stream->gathering = NULL;
    // The run has room for all, so that a failure cannot be one that passes.
    if (result < 0) return COPENSSL_BROKEN;
    result = send_run(stream, run);
    size_t left = run->count - run->sent;
    if (left == 0 || result == COPENSSL_BROKEN) return result;
    if ((stream->rest = malloc(sizeof *run + left)) == NULL) return COPENSSL_BROKEN;
    *stream->rest = (struct run){.count = left, .owed = run->owed};
    memcpy(stream->rest->bytes, run->bytes + run->sent, left);
    return result;
}

static long write_rest(copenssl_stream *stream) {
    long result = send_run(stream, stream->rest);
    if (stream->rest->sent < stream->rest->count) return result;
    free(stream->rest);
    stream->rest = NULL;
    return result;
}

long copenssl_write(copenssl_stream *stream, const void *first, size_t first_count,
                    const void *second, size_t second_count) {
    const struct parts parts = {first, first_count, second, first_count + second_count};
    if (stream->rest != NULL && parts.total < stream->rest->owed) return COPENSSL_BROKEN;
    size_t taken = 0;
    while (taken < parts.total) {
        int is_one_record = parts.total - taken <= SSL3_RT_MAX_PLAIN_LENGTH;
        long result = stream->rest != NULL ? write_rest(stream)
                      : is_one_record      ? write_record(stream, &parts, taken)
                                           : write_run(stream, &parts, taken);
        if (result < 0) return taken > 0 ? (long)taken : result;
        taken += (size_t)result;
        if (stream->rest != NULL) break;
    }
    return (long)taken;
}

void copenssl_end(copenssl_stream *stream) {
    ERR_clear_error();
    SSL_shutdown(stream->connection);
}
