// SPDX-License-Identifier: Apache-2.0

import ACME

/// The responses of a certificate authority, one a line; an order gets them again and again.
enum OrderProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let responses = input.split(separator: 0x0A).map { line in
            let isError = line.first == UInt8(ascii: " ")
            return ACMEResponse(isError ? 400 : 200, location: "o", body: Array(line))
        }
        for window in responses.compactMap(RenewalWindow.init) {
            let certificate = CertificateSummary(fingerprint: "", from: 0, until: 900, obtained: 0)
            try hold(certificate.renewal(within: window) < 900, "a renewal comes before the end")
        }
        guard let first = responses.first, let directory = try? ACMEDirectory(first) else {
            return
        }
        var order = Order(for: "h", at: directory, signingRequest: [], replaces: "r")
        var step = order.proceed()
        for index in 1..<2_000 {
            switch step {
            case .send: step = order.receive(.success(responses[index % responses.count]))
            case .publish(let token):
                try hold(!token.contains { "/.?".contains($0) }, "a token stays in its path")
                step = order.proceed()
            case .commit: step = order.proceed()
            case .issued: return
            case .failed(let failure):
                try hold(failure.words.utf8.count <= OrderFailure.wordsLimit, "words are limited")
                return try hold(!failure.words.utf8.contains { $0 < 0x20 }, "and printable")
            }
        }
        try hold(false, "an order ends")
    }
}
