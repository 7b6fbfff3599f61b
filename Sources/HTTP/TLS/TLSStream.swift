// SPDX-License-Identifier: Apache-2.0

import COpenSSL
import Glibc
package import Reactor
import TextForms

/// One end of a connection over TLS.
///
/// It reads and writes the socket itself, never blocks, and belongs to the thread of the socket.
///
/// `HTTPServer` and `HTTPClient` read and write through it.
package final class TLSStream {
    /// How far a handshake has come.
    package enum Step {
        case done
        case wantsRead
        case wantsWrite
        /// The client speaks plain HTTP; nothing was sent to it.
        case plainText
        /// The peer has closed the connection without a word.
        case lost
        /// `problem` says why.
        case failed
    }

    /// The longest common name, RFC 5280's `ub-common-name` in UTF-8.
    private static let nameBytes = 256
    /// Most common names of one certificate.
    private static let nameLimit: Int = 16

    private let pointer: OpaquePointer
    /// Kept for the handshake, which may go on after a reload has replaced them.
    var certificates: HostCertificates?
    /// Whether the last read may have left bytes, or the end of the stream, in the socket.
    package private(set) var mayHaveLeft = false

    /// `pointer` is `nil` if there was no memory.
    init(_ pointer: OpaquePointer?) throws(Errno) {
        guard let pointer else { throw Errno(code: ENOMEM) }
        self.pointer = pointer
    }

    deinit { copenssl_stream_free(pointer) }

    /// Lets the client choose HTTP/2; call it before the handshake.
    package func offerHTTP2() { copenssl_offer_http2(pointer) }

    package var speaksHTTP2: Bool { copenssl_speaks_http2(pointer) != 0 }

    /// Whether the stream has ended behind the bytes of the last read, which epoll cannot report.
    package var hasEnded: Bool { copenssl_has_ended(pointer) != 0 }

    /// Carries the handshake on, as far as the socket allows.
    package func shakeHands() -> Step {
        let step: copenssl_step = copenssl_shake_hands(pointer)
        // Renegotiation is off, so no certificate is chosen again.
        if step == COPENSSL_DONE { certificates = nil }
        return switch step {
        case COPENSSL_DONE: .done
        case COPENSSL_WANTS_READ: .wantsRead
        case COPENSSL_WANTS_WRITE: .wantsWrite
        case COPENSSL_PLAIN_TEXT: .plainText
        case COPENSSL_LOST: .lost
        default: .failed
        }
    }

    /// Why the last call has failed, in OpenSSL's words.
    package var problem: String {
        copenssl_stream_problem(pointer).map { String(cString: $0) } ?? "the connection was lost"
    }

    /// The name that a client has asked for, if it has just refused the certificate; else `nil`.
    package var refusedHost: String? { copenssl_refused_host(pointer).map { String(cString: $0) } }

    /// The name that a client has asked for, if no certificate has it; else `nil`.
    package var uncoveredHost: String? {
        guard let certificates, let name = copenssl_asked_host(pointer) else { return nil }
        let host: String = HostName.canonical(String(cString: name))
        return certificates.cover(host) ? nil : host
    }

    /// The common names of the peer's certificate, in the order of its subject.
    ///
    /// `ClientCertificate.unreadableName` stands for those above the limit, too.
    package var peerNames: [String] {
        var names: [String] = []
        var place: Int32 = -1
        var buffer = [CChar](repeating: 0, count: Self.nameBytes)
        while case let count = copenssl_peer_name(pointer, &place, &buffer, Self.nameBytes),
            count >= 0
        {
            guard names.count < Self.nameLimit else {
                return names + [ClientCertificate.unreadableName]
            }
            let name = String(
                decoding: buffer[..<count].map(UInt8.init(bitPattern:)),
                as: UTF8.self
            )
            names.append(name.isEmpty ? ClientCertificate.unreadableName : name)
        }
        return names
    }

    /// The certificate of a server's client, after the handshake; `nil` if it has shown none.
    package var clientCertificate: ClientCertificate? {
        var proof = copenssl_proof()
        guard copenssl_peer_proof(pointer, &proof) == 1 else { return nil }
        return ClientCertificate(names: peerNames, proof)
    }

    /// Reads what has arrived; `.bytes(0)` is the end of the stream.
    ///
    /// `buffer` must have at least 20 KiB.
    package func read(
        into buffer: UnsafeMutableRawBufferPointer
    ) throws(Errno) -> TransferResult {
        guard let start = buffer.baseAddress else { return .wouldBlock }
        var isDrained: Int32 = 0
        let count = copenssl_read(pointer, start, buffer.count, &isDrained)
        mayHaveLeft = isDrained == 0
        return try transfer(count)
    }

    /// Writes as many bytes of `first` and then `second` as the socket takes.
    ///
    /// The next write must begin with all that this one has not taken, which may be encrypted.
    package func write(
        _ first: UnsafeRawBufferPointer,
        _ second: UnsafeRawBufferPointer
    ) throws(Errno) -> TransferResult {
        try transfer(
            copenssl_write(
                pointer,
                first.baseAddress,
                first.count,
                second.baseAddress,
                second.count
            )
        )
    }

    private func transfer(_ count: Int) throws(Errno) -> TransferResult {
        if count >= 0 { return .bytes(count) }
        guard count == COPENSSL_BLOCKED else { throw Errno(code: EPROTO) }
        return .wouldBlock
    }

    /// Tells the peer that nothing more comes.
    package func end() { copenssl_end(pointer) }
}
