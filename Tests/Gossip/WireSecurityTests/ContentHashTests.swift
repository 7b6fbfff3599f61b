// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import TestSupport
import Testing
import WireSecurity

@Suite(.scoped) struct ContentHashTests {
    @Test(arguments: [
        ("", "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"),
        ("abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"),
        (
            "abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq",
            "248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1"
        ),
    ])
    func `hashes are those that FIPS 180-4 gives as examples`(content: String, hex: String) {
        #expect(ContentHash.sha256(content.utf8) == Hex(hex).bytes)
    }
}
