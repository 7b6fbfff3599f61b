// SPDX-License-Identifier: Apache-2.0

/// What a server says to a client that has not spoken yet.
enum ServerBanner: Equatable {
    /// The handshake of MySQL and MariaDB.
    case mysql
    /// SSH and VNC, whose servers penalise addresses that connect without logging in.
    case counting
    case refusal(TCPCheck.Verdict)
    case other

    /// Bytes of a server's words that a verdict quotes.
    private static let wordLimit: Int = 200
    /// MySQL's error for too many connections.
    private static let tooManyConnections: Int = 1_040
    /// The codes of SMTP and FTP, Redis and POP3, IMAP, and memcached for "not now".
    private static let fullCodes: [String] = ["421 ", "421-", "-ERR ", "* BYE ", "ERROR "]
    /// The codes of SMTP (RFC 5321 §3.1, RFC 7504), and that of Redis in protected mode.
    private static let refusingCodes: [String] = ["554 ", "554-", "521 ", "-DENIED "]

    /// `nil` while the bytes are the beginning of a packet of MySQL.
    init?(_ bytes: [UInt8]) {
        let begins: (String) -> Bool = { bytes.starts(with: $0.utf8) }
        if MySQLPacket.mayBeginGreeting(bytes) {
            guard let packet = MySQLPacket(bytes) else { return nil }
            guard let code = packet.errorCode else {
                self = .mysql
                return
            }
            let words: String = "error \(code): \(Self.words(packet.errorMessage))"
            self = .refusal(code == Self.tooManyConnections ? .full(words) : .refusing(words))
        } else if begins("SSH-") || begins("RFB ") {
            self = .counting
        } else if Self.fullCodes.contains(where: begins) {
            self = .refusal(.full(Self.words(bytes[...])))
        } else if Self.refusingCodes.contains(where: begins) {
            self = .refusal(.refusing(Self.words(bytes[...])))
        } else {
            self = .other
        }
    }

    /// The printable beginning of the bytes.
    private static func words(_ bytes: ArraySlice<UInt8>) -> String {
        String(decoding: bytes.prefix(wordLimit).prefix { 0x20...0x7E ~= $0 }, as: UTF8.self)
    }
}
