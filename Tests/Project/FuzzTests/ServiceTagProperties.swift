// SPDX-License-Identifier: Apache-2.0

import ServiceRouting

/// The value of the tag in which any member announces its services.
enum ServiceTagProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let offers = ServiceTag.offers(in: String(decoding: input, as: UTF8.self))
        try hold(offers.count <= ServiceTag.maximumServices, "the number of services is limited")
        try hold(Set(offers.map(\.name)).count == offers.count, "no name comes twice")
        let written = ServiceTag.value(of: offers) ?? ""
        try hold(ServiceTag.offers(in: written) == offers, "what was read can be written and read")
        try hold(
            written.utf8.allSatisfy { 0x21...0x7E ~= $0 && !",=\"\\".utf8.contains($0) },
            "no byte needs an escape"
        )
    }
}
