// SPDX-License-Identifier: Apache-2.0

import HTTP1
import TextForms

/// The content codings that a request accepts (RFC 9110 §12.5.3).
struct AcceptedCodings: Sendable {
    private var weights: [(coding: String, weight: Double)] = []

    init(_ request: HeaderFields) {
        guard !request.forbidsTransforming else { return }
        weights = request.elements(of: .acceptEncoding).map { element in
            guard element.utf8.contains(UInt8(ascii: ";")) else { return (element, 1) }
            let parts: [String] = element.parts(separatedBy: ";").map(\.withoutOuterSpace)
            let weight: String? = parts.dropFirst().first { $0.hasPrefix("q=") }
            return (parts.first ?? "", weight.map { Double($0.dropFirst(2)) ?? 0 } ?? 1)
        }
    }

    /// Whether the client likes the coding at least as much as none.
    func contains(_ coding: String) -> Bool {
        let alias: Double? = coding == "gzip" ? weight(of: "x-gzip") : nil
        let own: Double = weight(of: coding) ?? alias ?? weight(of: "*") ?? 0
        return own > 0 && own >= weight(of: "identity") ?? 0
    }

    private func weight(of coding: String) -> Double? {
        weights.last { $0.coding == coding }?.weight
    }
}

extension HeaderFields {
    var forbidsTransforming: Bool {
        contains(.cacheControl) && elements(of: .cacheControl).contains("no-transform")
    }
}
