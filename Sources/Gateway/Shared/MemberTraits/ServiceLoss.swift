// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The end of a service's instance at a member, after which none has become healthy there.
///
/// The tag `pingd.idle` has the newest ones, like `api:t8k2x9;shop:t8k2x1:c`. The time is in base
/// 36, and `c` marks a crash.
package struct ServiceLoss: Equatable, Sendable {
    /// Losses that the tag names; the metadata has room for few.
    private static let tagLimit: Int = 4
    /// The last entry of a tag that leaves losses out.
    private static let more: String = "+"

    /// Seconds since 1970.
    package let time: Int64
    package let isCrash: Bool

    package init(at time: Int64, isCrash: Bool = false) {
        self.time = time
        self.isCrash = isCrash
    }

    /// The value of `ReservedTag.lostServices`; `nil` without a loss.
    package static func tag(of losses: [String: ServiceLoss]) -> String? {
        let newest = losses.sorted { ($1.value.time, $0.key) < ($0.value.time, $1.key) }
        var entries: [String] = newest.prefix(tagLimit).map { service, loss in
            "\(service):\(String(loss.time, radix: 36))\(loss.isCrash ? ":c" : "")"
        }.sorted()
        if losses.count > tagLimit { entries.append(more) }
        return entries.isEmpty ? nil : entries.joined(separator: ";")
    }

    /// Reads a member's tag, and skips its malformed entries.
    static func losses(inTag tag: String) -> (named: [String: ServiceLoss], hasMore: Bool) {
        let entries: [String] = tag.parts(separatedBy: ";")
        var named: [String: ServiceLoss] = [:]
        for parts in entries.map({ $0.parts(separatedBy: ":") }) {
            // The name goes into a command that people copy.
            guard parts.count >= 2, HostName.isValid(parts[0]),
                let time = UInt32(parts[1], radix: 36)
            else { continue }
            named[parts[0]] = ServiceLoss(at: Int64(time), isCrash: parts.dropFirst(2) == ["c"])
        }
        return (named, entries.last == more)
    }
}
