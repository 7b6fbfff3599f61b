// SPDX-License-Identifier: Apache-2.0

/// A login to MySQL or MariaDB without a password, which completes the handshake of a check.
///
/// These servers block an address after `max_connect_errors` handshakes that break off. A login
/// that they deny does not count.
struct MySQLLogin: Sendable {
    enum Step: Equatable {
        /// The reply is empty while the server's packet is incomplete.
        case goesOn(reply: [UInt8])
        /// `mayCount` unless the server has accepted or denied the login.
        case ended(lastBytes: [UInt8], mayCount: Bool)
    }

    static let user: String = "pingd-check"

    /// The handshake response of protocol 4.1.
    static let request: [UInt8] = {
        // Long passwords, protocol 4.1, secure connection, and plugins for authentication.
        var payload: [UInt8] = [0x01, 0x82, 0x08, 0x00]
        // The largest packet, the character set utf8, and reserved bytes.
        payload += [0, 0, 0, 1, 33]
        payload += [UInt8](repeating: 0, count: 23)
        payload += user.utf8
        // The end of the name, and the length of the password.
        payload += [0, 0]
        payload += "mysql_native_password\0".utf8
        return MySQLPacket(sequence: 1, payload: payload).bytes
    }()

    private static let quit: [UInt8] = MySQLPacket(sequence: 0, payload: [1]).bytes
    /// Access denied, with and without a password; a locked account.
    private static let denials: Set<Int> = [1_045, 1_698, 3_118, 4_151]
    /// Packets that the server may send before its decision.
    private static let questionLimit: Int = 4

    private var input: [UInt8] = []
    private var questions: Int = 0

    mutating func receive(_ bytes: [UInt8]) -> Step {
        input += bytes
        var reply: [UInt8] = []
        while let packet = MySQLPacket(input) {
            input.removeFirst(packet.bytes.count)
            if packet.payload.first == 0 { return .ended(lastBytes: Self.quit, mayCount: false) }
            if let code = packet.errorCode {
                return .ended(lastBytes: [], mayCount: !Self.denials.contains(code))
            }
            questions += 1
            guard questions <= Self.questionLimit else {
                return .ended(lastBytes: [], mayCount: true)
            }
            reply += MySQLPacket(sequence: packet.sequence &+ 1, payload: answer(to: packet)).bytes
        }
        let isBounded: Bool = input.count <= MySQLPacket.limitBytes
        return isBounded ? .goesOn(reply: reply) : .ended(lastBytes: [], mayCount: true)
    }

    /// For an unknown user, the server asks as for one of its accounts, with that account's plugin.
    private func answer(to question: MySQLPacket) -> [UInt8] {
        // This plugin takes an answer of another length for a broken handshake.
        let wantsSignature: Bool = question.payload.dropFirst().starts(with: "client_ed25519".utf8)
        return wantsSignature ? [UInt8](repeating: 0, count: 64) : []
    }
}

/// One packet of MySQL's protocol: length(3) in little-endian, sequence number(1), payload.
struct MySQLPacket: Equatable {
    /// Bytes of a packet before the login, with its header.
    static let limitBytes: Int = 1_028
    private static let headerBytes: Int = 4
    private static let protocolVersion: UInt8 = 10
    private static let errorMark: UInt8 = 0xFF

    let sequence: UInt8
    let payload: [UInt8]

    init(sequence: UInt8, payload: [UInt8]) {
        self.sequence = sequence
        self.payload = payload
    }

    /// Reads the first packet; `nil` if it is incomplete.
    init?(_ bytes: [UInt8]) {
        guard bytes.count >= Self.headerBytes else { return nil }
        let end: Int = Self.headerBytes + bytes[..<3].reversed().reduce(0) { $0 << 8 | Int($1) }
        guard bytes.count >= end else { return nil }
        self.init(sequence: bytes[3], payload: Array(bytes[Self.headerBytes..<end]))
    }

    /// Whether the bytes can begin a server's first packet: a handshake, or an error.
    static func mayBeginGreeting(_ bytes: [UInt8]) -> Bool {
        guard bytes.count >= headerBytes, bytes[1] < 4, bytes[2] == 0, bytes[3] <= 1,
            bytes[0] >= 3 || bytes[1] > 0
        else { return false }
        let rest: ArraySlice<UInt8> = bytes.dropFirst(headerBytes)
        guard rest.first == protocolVersion else { return rest.first ?? errorMark == errorMark }
        // The server's version follows.
        return rest.dropFirst().first.map { 0x30...0x39 ~= $0 } ?? true
    }

    var bytes: [UInt8] {
        (0..<3).map { UInt8(truncatingIfNeeded: payload.count >> (8 * $0)) } + [sequence] + payload
    }

    var errorCode: Int? {
        guard payload.count >= 3, payload[0] == Self.errorMark else { return nil }
        return Int(payload[1]) | Int(payload[2]) << 8
    }

    /// The text of an error, without the SQL state that may come before it.
    var errorMessage: ArraySlice<UInt8> {
        payload.dropFirst(payload.dropFirst(3).first == UInt8(ascii: "#") ? 9 : 3)
    }
}
