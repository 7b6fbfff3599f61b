// SPDX-License-Identifier: Apache-2.0
//
// What this package uses of OpenSSL 3.

#ifndef COPENSSL_H
#define COPENSSL_H

#include <stddef.h>
#include <stdint.h>

#pragma clang assume_nonnull begin

// MARK: AES-GCM, SHA-256 and HKDF

/// An expanded key of AES-GCM, which one thread may use at a time.
typedef struct evp_cipher_ctx_st copenssl_cipher;

/// Expands a key of 16, 24 or 32 bytes. Returns NULL for other sizes, and without memory.
copenssl_cipher *_Nullable copenssl_cipher_new(const void *_Nullable key, size_t count);
/// Overwrites the key, too.
void copenssl_cipher_free(copenssl_cipher *_Nullable cipher);

/// Encrypts `count` bytes of `message` in place, and writes the tag of 16 bytes behind them. The
/// nonce has 12 bytes. Returns 0 if that fails; the message has only zeros then.
///
/// The `lent_count` bytes from `lent_offset` on are read at `lent` instead.
int copenssl_seal(copenssl_cipher *cipher, const uint8_t *nonce, const void *_Nullable associated,
                  size_t associated_count, uint8_t *message, size_t count,
                  const void *_Nullable lent, size_t lent_offset, size_t lent_count);

/// Decrypts `count` bytes, behind which their tag lies, to `plaintext`. Returns 0 if the tag does
/// not fit; the plaintext has only zeros then.
int copenssl_open(copenssl_cipher *cipher, const uint8_t *nonce, const void *_Nullable associated,
                  size_t associated_count, const uint8_t *sealed, size_t count,
                  uint8_t *_Nullable plaintext);

/// Writes the SHA-256 of `content`, 32 bytes. Returns 0 without memory.
int copenssl_sha256(const void *_Nullable content, size_t count, uint8_t *digest);

/// Writes the 16 bytes of an MD5 sum. Returns 0 without memory.
int copenssl_md5(const void *_Nullable content, size_t count, uint8_t *digest);

/// Derives `count` bytes with HKDF-SHA256 (RFC 5869). Returns 0 without memory.
int copenssl_derive(const void *secret, size_t secret_count, const void *_Nullable salt,
                    size_t salt_count, const void *_Nullable info, size_t info_count, void *derived,
                    size_t count);

/// Overwrites a secret, even if nothing reads the memory afterwards.
void copenssl_erase(void *_Nullable secret, size_t count);

// MARK: Certificates

/// A text in PEM, or none.
typedef struct {
    const void *_Nullable bytes;
    size_t count;
} copenssl_text;

/// What a context was made of cannot be used for.
typedef enum {
    COPENSSL_FINE,
    COPENSSL_NO_CERTIFICATE,
    /// The text of a certificate is damaged.
    COPENSSL_BROKEN_CERTIFICATE,
    COPENSSL_NO_KEY,
    COPENSSL_ENCRYPTED_KEY,
    /// The key belongs to none of the certificates.
    COPENSSL_OTHER_KEY,
    COPENSSL_NO_AUTHORITY,
    COPENSSL_BROKEN_AUTHORITY,
    /// OpenSSL refuses the certificate or the key, such as a key that is too short.
    COPENSSL_REFUSED,
} copenssl_flaw;

/// One side of TLS connections: its certificate, its key, and whom it trusts. Threads may share it.
typedef struct __attribute__((swift_attr("@Sendable"))) {
    struct ssl_ctx_st *_Nullable pointer;
} copenssl_context;

typedef struct {
    /// Has no pointer if there is a flaw.
    copenssl_context context;
    copenssl_flaw flaw;
    /// OpenSSL's words on the flaw; they are never freed.
    const char *_Nullable words;
} copenssl_loaded;

/// Makes the side of a server. `certificates` has that of the key, and those that lead to its
/// authority, in any order. With `authorities` clients must show a certificate of one of them.
copenssl_loaded copenssl_server(copenssl_text certificates, copenssl_text key,
                                copenssl_text authorities);
/// Makes the side of a client, which trusts these authorities; the system's if there are none.
copenssl_loaded copenssl_client(copenssl_text authorities);
/// Gives a client the certificate that it shows, before threads share the context. The result has
/// only the flaw and its words.
copenssl_loaded copenssl_identify(copenssl_context context, copenssl_text certificates,
                                  copenssl_text key);
void copenssl_context_free(copenssl_context context);

/// A connection whose server has to choose its certificates now.
struct ssl_st;
/// Makes a server without a certificate. In each handshake `choose` gets `owner`, calls
/// `copenssl_show`, and returns 1, or 0 to refuse the client.
copenssl_loaded copenssl_choosing_server(int (*choose)(struct ssl_st *, void *), void *owner);
/// The host that the client has asked for (RFC 6066 §3); NULL if it has named none.
const char *_Nullable copenssl_wanted_host(struct ssl_st *connection);
/// Offers the certificate of `source`, in place of an earlier one with the same kind of key.
int copenssl_show(struct ssl_st *connection, copenssl_context source);
int copenssl_socket(const struct ssl_st *connection);
/// Calls `take` with each DNS name and IPv4 address of a server's certificate.
void copenssl_hosts(copenssl_context context, void (*take)(copenssl_text, void *), void *list);
/// Does the same for all certificates in a text. Returns their number, or -1 if one is damaged.
int copenssl_hosts_in(copenssl_text text, void (*take)(copenssl_text, void *), void *list);

/// Tells when a certificate that a server shows is valid, in seconds since 1970. The server's own
/// has the index 0, and its intermediate ones follow. Returns 0 behind the last.
int copenssl_validity(copenssl_context context, int index, int64_t *from, int64_t *until);

/// The SHA-256 of a certificate.
typedef struct {
    uint64_t words[4];
} copenssl_fingerprint;

/// Tells an authority that a context trusts, before threads share the context. Returns 0 behind the
/// last.
int copenssl_authority(copenssl_context context, int index, copenssl_fingerprint *print);

/// What a server has verified of a client's certificate.
typedef struct {
    /// The trusted authority at which the chain of certificates ends.
    copenssl_fingerprint authority;
    /// When the first certificate of that chain expires, in seconds since 1970.
    int64_t valid_until;
} copenssl_proof;

/// What a new certificate is for.
typedef struct {
    /// The common name, at most 64 bytes.
    const char *name;
    /// The names of a server as `DNS:web1,IP:10.0.0.1`; NULL for a client and for an authority.
    const char *_Nullable hosts;
    int is_authority;
    int days;
} copenssl_order;

/// Makes a key on the curve P-256 and a certificate for it. `issuer` has the certificate and the
/// key of the authority that signs; an authority signs itself.
///
/// Returns both in PEM, the certificate first, for free(3). NULL if that fails; `problem` is then
/// set to OpenSSL's words, if it has any.
char *_Nullable copenssl_issue(copenssl_order order, copenssl_text issuer,
                               const char *_Nullable *_Nonnull problem);

// MARK: Certificates of an authority

/// Makes a key on the curve P-256. Returns it in PEM, for free(3); NULL if that fails.
char *_Nullable copenssl_new_key(void);
/// Writes both coordinates of such a key's public point, 64 bytes. Returns 0 for any other text.
int copenssl_public_point(copenssl_text key, uint8_t *point);
/// Signs with ECDSA and SHA-256, and writes both numbers, 64 bytes. Returns 0 if that fails.
int copenssl_sign(copenssl_text key, const void *_Nullable content, size_t count,
                  uint8_t *signature);
/// Calls `take` with a request for a certificate, in DER. `hosts` is like `DNS:example.com`.
void copenssl_signing_request(copenssl_text key, const char *hosts,
                              void (*take)(copenssl_text, void *), void *list);
/// Writes the HMAC-SHA256 of `content`, 32 bytes. Returns 0 if that fails.
int copenssl_hmac(const void *secret, size_t secret_count, const void *_Nullable content,
                  size_t count, uint8_t *digest);

/// A part of a certificate.
typedef enum {
    COPENSSL_FINGERPRINT,
    /// The content of the number in DER.
    COPENSSL_SERIAL,
    COPENSSL_AUTHORITY_KEY_ID,
    /// Both in UTF-8.
    COPENSSL_ISSUER_ORGANIZATION,
    COPENSSL_ISSUER_NAME,
} copenssl_part;

/// Calls `take` with a part of a server's certificate, if it has that part.
void copenssl_read_part(copenssl_context server, copenssl_part part,
                        void (*take)(copenssl_text, void *), void *list);
/// Tells the kinds of keys apart, such as RSA and ECDSA.
int copenssl_key_kind(copenssl_context server);
/// Whether the authorities of `client` vouch for a server's certificate, whatever its dates.
int copenssl_vouches(copenssl_context client, copenssl_context server);

// MARK: Connections

/// A connection over TLS on a socket that does not block, and that is not closed with it.
typedef struct copenssl_stream copenssl_stream;

/// Makes the server's end of a connection at `now`, in seconds since 1970. Returns NULL without
/// memory.
copenssl_stream *_Nullable copenssl_accept(copenssl_context context, int socket, int64_t now);
/// Makes the client's end, for a server whose certificate must have this name or address.
copenssl_stream *_Nullable copenssl_connect(copenssl_context context, int socket,
                                            const char *host);
void copenssl_stream_free(copenssl_stream *stream);
/// Lets the client of a server's end choose HTTP/2; call it before the handshake.
void copenssl_offer_http2(copenssl_stream *stream);
/// Whether the handshake has chosen HTTP/2.
int copenssl_speaks_http2(const copenssl_stream *stream);
/// Whether a read has met the peer's closure alert, perhaps behind the bytes that it returned.
int copenssl_has_ended(const copenssl_stream *stream);

typedef enum {
    COPENSSL_DONE,
    COPENSSL_WANTS_READ,
    COPENSSL_WANTS_WRITE,
    /// The client does not speak TLS, but sends text. Nothing was sent to it.
    COPENSSL_PLAIN_TEXT,
    /// The peer has closed the connection without a word.
    COPENSSL_LOST,
    COPENSSL_FAILED,
} copenssl_step;

/// Carries the handshake on, as far as the socket allows.
copenssl_step copenssl_shake_hands(copenssl_stream *stream);
/// Says why the last call of this thread for the stream has failed; the words are never freed.
const char *_Nullable copenssl_stream_problem(copenssl_stream *stream);
/// The name that the client has asked for, if the last call of this thread for the stream has
/// failed by its alert about the certificate. The name lives as long as the stream.
const char *_Nullable copenssl_refused_host(copenssl_stream *stream);
/// The name that the client has asked for; NULL if it has named none.
const char *_Nullable copenssl_asked_host(copenssl_stream *stream);
/// Writes the next common name of the peer's certificate in UTF-8, and moves `place`, which begins
/// at -1. Returns its length; 0 if it cannot be read or does not fit, and -1 behind the last.
long copenssl_peer_name(copenssl_stream *stream, int *place, char *name, size_t room);
/// Tells what was verified of the peer's certificate, also in a resumed session. Returns 0 if the
/// peer has shown none.
int copenssl_peer_proof(copenssl_stream *stream, copenssl_proof *proof);

enum {
    /// The socket has nothing more, or takes nothing more.
    COPENSSL_BLOCKED = -1,
    COPENSSL_BROKEN = -2,
    /// The least room for a read.
    COPENSSL_READ_BYTES = 20 * 1024,
};

/// Reads what has arrived, into a buffer of at least `COPENSSL_READ_BYTES`. Returns the number of
/// bytes, 0 at the end of the stream, `COPENSSL_BLOCKED` or `COPENSSL_BROKEN`.
///
/// `is_drained` is set to 0 if the socket may have more. Nothing that could be decrypted is left
/// behind otherwise.
long copenssl_read(copenssl_stream *stream, void *buffer, size_t count, int *is_drained);

/// Writes the first and then the second part. Returns the number of bytes, `COPENSSL_BLOCKED` or
/// `COPENSSL_BROKEN`. The next write must begin with all bytes that this one has not taken.
long copenssl_write(copenssl_stream *stream, const void *_Nullable first, size_t first_count,
                    const void *_Nullable second, size_t second_count);

/// Tells the peer that nothing more comes.
void copenssl_end(copenssl_stream *stream);

#pragma clang assume_nonnull end

#endif
