// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import TestSupport
import Testing
import Wire

@testable import WireSecurity

/// One context of OpenSSL serves every message under its key.
@Suite(.scoped) struct AESGCMTests {
    private static let key = [UInt8](repeating: 7, count: 32)
    private static let label = [UInt8]("blue".utf8)

    @Test func `a cipher opens the next message after one that it refused`() throws {
        let cipher = try KeyringCipher.with(Hex("000102030405060708090a0b0c0d0e0f"))
        for count in 0..<100 {
            let message = [UInt8](repeating: UInt8(count), count: count)
            let sealed = cipher.seal(message, associatedData: Self.label)
            var changed = sealed
            changed[sealed.count - 1] ^= 1
            #expect(throws: EnvelopeError.noKeyFits) {
                try cipher.open(changed, associatedData: Self.label)
            }
            #expect(try cipher.open(sealed, associatedData: Self.label) == message)
        }
    }

    @Test func `nothing of a message that was changed is left in memory`() {
        let cipher = SecretBytes(Self.key).withBytes { AESGCM(key: $0) }
        let nonce = AESGCM.Nonce(repeating: 1)
        var sealed = [UInt8](repeating: 0x41, count: 64 + AESGCM.tagBytes)
        var span = sealed.mutableSpan
        var message = span.mutableBytes
        #expect(cipher.seal(&message, nonce: nonce, associatedData: Self.label.span.bytes))
        sealed[70] ^= 1
        var opened = [UInt8](repeating: 0xFF, count: 64)
        var openedSpan = opened.mutableSpan
        var openedBytes = openedSpan.mutableBytes
        #expect(
            !cipher.open(
                sealed.span.bytes,
                nonce: nonce,
                associatedData: Self.label.span.bytes,
                into: &openedBytes
            )
        )
        #expect(opened == [UInt8](repeating: 0, count: 64))
    }

    @Test func `threads that share a cipher do not mix their messages`() async throws {
        let cipher = try KeyringCipher.with(Hex("000102030405060708090a0b0c0d0e0f"))
        try await withThrowingTaskGroup { group in
            for task in 0..<8 as Range<UInt8> {
                group.addTask {
                    for count in 0..<500 {
                        let message = [UInt8](repeating: task, count: count)
                        let sealed = cipher.seal(message, associatedData: [task])
                        let opened = try cipher.open(sealed, associatedData: [task])
                        #expect(opened == message)
                    }
                }
            }
            try await group.waitForAll()
        }
    }

    /// The first and the third test case of RFC 5869, appendix A.
    @Test(arguments: [
        (
            "000102030405060708090a0b0c", "f0f1f2f3f4f5f6f7f8f9",
            "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf34007208d5b887185865"
        ),
        (
            "", "",
            "8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d9d201395faa4b61a96c8"
        ),
    ])
    func `keys are derived as RFC 5869 says`(salt: String, info: String, hex: String) throws {
        let secret = SecretBytes([UInt8](repeating: 0x0B, count: 22))
        let derived = SecretBytes(
            from: secret,
            prefix: 22,
            salt: Hex(salt).bytes,
            info: Hex(info).bytes
        )
        let bytes = try #require(derived).withBytes { $0.withUnsafeBytes { [UInt8]($0) } }
        #expect([UInt8](bytes.prefix(42)) == Hex(hex).bytes)
    }
}
