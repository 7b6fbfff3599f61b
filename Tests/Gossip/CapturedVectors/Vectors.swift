// SPDX-License-Identifier: Apache-2.0

import Foundation
package import Wire

/// The golden vectors beside the test targets; their README says where they came from.
package enum Vectors {
    private struct File<Case: Decodable>: Decodable {
        let cases: [Case]
    }

    /// All cases of one file, in its order.
    package static func cases<Case: Decodable>(_ name: String, as _: Case.Type = Case.self)
        -> [Case]
    {
        file(name, as: File<Case>.self).cases
    }

    /// One file.
    package static func file<Content: Decodable>(_ name: String, as _: Content.Type) -> Content {
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        do {
            let bytes = try Data(contentsOf: folder.appending(path: "Vectors/\(name).json"))
            let decoder = JSONDecoder()
            decoder.keyDecodingStrategy = .convertFromSnakeCase
            return try decoder.decode(Content.self, from: bytes)
        } catch {
            fatalError("vector file \(name) cannot be read: \(error)")
        }
    }
}

/// Bytes that the vectors write as lowercase hexadecimal digits.
package struct Hex: Decodable, Hashable, CustomStringConvertible {
    package let bytes: [UInt8]

    package init(_ digits: String) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(digits.utf8.count / 2)
        var high: UInt8?
        for character in digits.utf8 {
            let value = character < 0x3A ? character - 0x30 : character - 0x61 + 10
            if let upper = high {
                bytes.append(upper << 4 | value)
                high = nil
            } else {
                high = value
            }
        }
        precondition(high == nil, "an odd number of digits")
        self.bytes = bytes
    }

    package init(from decoder: any Decoder) throws {
        self.init(try decoder.singleValueContainer().decode(String.self))
    }

    package var description: String { bytes.hex }
}

extension [UInt8] {
    /// Lowercase digits.
    package var hex: String {
        let digits = [Character]("0123456789abcdef")
        return String(flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 0xF)]] })
    }
}

/// A case of packets.json: a message, and the packet that the reference makes of it.
package struct CapturedPacket: Decodable {
    package let compression: Bool
    /// Empty without encryption.
    package let keyHex: Hex
    package let label: String
    package let messageHex: Hex
    package let packetHex: Hex
    /// Only with encryption.
    package let nonceHex: Hex?
    package let peerPmax: Int
    package let protocolVersion: UInt8

    /// All cases with a key, or all without.
    package static func cases(withKey: Bool) -> [CapturedPacket] {
        Vectors.cases("packets", as: CapturedPacket.self)
            .filter { $0.keyHex.bytes.isEmpty != withKey }
    }
}

/// A case of streams.json: a frame, and the bytes that the reference writes for it.
package struct CapturedStream: Decodable {
    package let versions: [String]
    package let compression: Bool
    package let frame: String
    /// Empty without encryption.
    package let keyHex: Hex
    package let label: String
    package let plainFrameHex: Hex
    package let streamHex: Hex
    package let userHex: Hex?
    package let userStateHex: Hex?
    package let join: Bool?
    /// Only with encryption.
    package let nonceHex: Hex?
    package let protocolVersion: UInt8

    /// All cases with a key, or all without.
    package static func cases(withKey: Bool) -> [CapturedStream] {
        Vectors.cases("streams", as: CapturedStream.self)
            .filter { $0.keyHex.bytes.isEmpty != withKey }
    }

    /// The side that reads such a frame.
    package var side: StreamDecoder.Side { frame == "err" ? .dialer : .acceptor }

    /// What the reader's side finds before the frame and in it: labels go one way only.
    package var stream: [UInt8] {
        let header = side == .acceptor ? LabelHeader.encoded([UInt8](label.utf8)) : []
        return header + streamHex.bytes
    }
}
