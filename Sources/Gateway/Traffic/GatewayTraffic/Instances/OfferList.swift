// SPDX-License-Identifier: Apache-2.0

import ServiceRouting

/// The offers of all instances in the order of their services, kept up to date service by service.
struct OfferList: Sendable {
    private(set) var all: [ServiceOffer] = []

    /// Returns whether any offer is different now.
    mutating func update(from table: InstanceTable, gossipHost: String?) -> Bool {
        var isDifferent: Bool = false
        for service in table.changed.sorted() {
            let offers: [ServiceOffer] = table.offers(of: service, gossipHost: gossipHost)
            let start: Int = all.firstIndex { $0.name >= service } ?? all.count
            let former: ArraySlice<ServiceOffer> = all[start...].prefix { $0.name == service }
            guard !former.elementsEqual(offers) else { continue }
            all.replaceSubrange(former.indices, with: offers)
            isDifferent = true
        }
        return isDifferent
    }
}
