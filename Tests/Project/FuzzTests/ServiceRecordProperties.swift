// SPDX-License-Identifier: Apache-2.0

import ServiceRouting

/// The call and the reply of `pingd.record`, which any member may send.
enum ServiceRecordProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let bytes = Array(input)
        try hold(RecordRequest(bytes)?.bytes ?? bytes == bytes, "a request is written as read")
        _ = KnownOffers(tag: String(decoding: bytes.prefix(512), as: UTF8.self), record: nil)
        guard case .record(let record) = RecordReply(bytes) else { return }
        let offers = record.offers
        try hold(offers.count <= ServiceOffer.limit, "the number of instances is limited")
        try hold(Set(offers.map(\.identity)).count == offers.count, "no instance comes twice")
        let written = ServiceRecord(offers, version: record.version).bytes
        try hold(ServiceRecord(written)?.offers == offers, "what was read can be written and read")
        try hold(written.count <= ServiceRecord.size(of: offers), "the size is known beforehand")
        let room = 12 + bytes.count % 480
        let summary = ServiceSummary(of: offers, version: record.version)
        let tag = summary?.value(within: room, hasLanes: true) ?? ""
        try hold(tag.utf8.count <= room, "the tag fits its room")
        let known = KnownOffers(tag: tag, record: record)
        try hold(known.services == KnownOffers(offers).services, "tag and record say everything")
    }
}
