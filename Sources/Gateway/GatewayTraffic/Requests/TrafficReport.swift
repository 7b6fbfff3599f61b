// SPDX-License-Identifier: Apache-2.0

import Determinism
import JSONText
import ServiceRouting

/// One node's requests of the last minute: the reply of `pingd.traffic`
/// (docs/internals/lane-protocol.md §8).
struct TrafficReport: Equatable, Sendable {
    /// The largest number that is read; sums of such numbers cannot overflow.
    private static let countLimit: UInt64 = 1 << 36

    var figures: [TrafficKey: RequestFigures] = [:]
    /// False if the node has relayed more than `figures` shows.
    var isComplete: Bool = true

    init(_ table: TrafficTable, at now: Instant) {
        figures = table.tallies.mapValues { $0.lastMinute(at: now) }.filter { $1.requests > 0 }
        isComplete = table.isComplete(at: now)
    }

    var json: [UInt8] {
        var json: JSONWriter = JSONWriter()
        json.openObject()
        json.member("complete", isComplete)
        json.key("rows")
        json.openArray()
        for (key, figures) in figures {
            json.openObject()
            json.member("service", key.service.text)
            json.member("member", key.instance?.member)
            json.member("id", key.instance?.id?.text)
            json.member("requests", figures.requests)
            json.member("errors", figures.failures)
            json.member("perHour", Int((figures.perSecond * 3_600).rounded()))
            json.key("times")
            json.openArray()
            for count in figures.times.counts { json.integer(count) }
            json.closeArray()
            json.closeObject()
        }
        json.closeArray()
        json.closeObject()
        return json.bytes
    }

    /// Reads another member's reply, and ignores unknown fields.
    init(json bytes: [UInt8]) throws(JSONError) {
        var json: JSONReader = JSONReader(bytes, maximumDepth: 8)
        var claimsAll: Bool = false
        try json.enterObject()
        while let key = try json.nextKey() {
            switch key {
            case "complete": claimsAll = try json.bool()
            case "rows":
                try json.enterArray()
                while try json.nextElement() { try readRow(&json) }
            default: try json.skip()
            }
        }
        try json.finish()
        isComplete = isComplete && claimsAll
    }

    private mutating func readRow(_ json: inout JSONReader) throws(JSONError) {
        var (service, member, id): (ServiceName?, String?, InstanceID?) = (nil, nil, nil)
        var row: RequestFigures = RequestFigures()
        try json.enterObject()
        while let key = try json.nextKey() {
            switch key {
            case "service": service = ServiceName(try json.string())
            case "member": member = try json.string()
            case "id": id = InstanceID(try json.string())
            case "requests": row.requests = try Self.count(&json)
            case "errors": row.failures = try Self.count(&json)
            case "perHour": row.perSecond = Double(try Self.count(&json)) / 3_600
            case "times":
                row.times = ResponseTimes()
                try json.enterArray()
                for bucket in 0... {
                    guard try json.nextElement() else { break }
                    row.times.add(try Self.count(&json), to: bucket)
                }
            default: try json.skip()
            }
        }
        guard let service, row.requests >= max(1, row.failures), member?.utf8.count ?? 0 <= 1_024,
            figures.count < TrafficTable.limit
        else { return isComplete = false }
        figures[TrafficKey(service, member.map { InstanceKey($0, id) })] = row
    }

    private static func count(_ json: inout JSONReader) throws(JSONError) -> Int {
        Int(min(try json.number().unsigned ?? 0, countLimit))
    }
}
