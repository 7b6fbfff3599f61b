// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Remembers when healthy instances began to fail their checks.
package struct FlapTable: Sendable {
    package struct Entry: Sendable {
        package fileprivate(set) var failures: [Instant] = []
        package fileprivate(set) var lastChange: Instant = .origin

        package var isFlapping: Bool { failures.count >= 3 }
    }

    private static let memory: Duration = .seconds(600)
    private static let instanceLimit: Int = 1_000
    private static let failureLimit: Int = 100

    package private(set) var entries: [TrafficKey: Entry] = [:]

    package init() {}

    /// Notes a change, and returns whether the instance flaps; `nil` stands for no instance.
    ///
    /// A failure after a start or a drain does not count, and neither does a busy application.
    package mutating func change(
        _ key: TrafficKey,
        from former: ServiceState?,
        to state: ServiceState?,
        at now: Instant
    ) -> Bool {
        if state == nil { entries[key] = nil }
        guard Self.serves(former) != Self.serves(state) else { return false }
        entries[key]?.lastChange = now
        guard Self.serves(former), case .failing = state,
            entries.count < Self.instanceLimit || entries[key] != nil
        else { return false }
        let earlier: [Instant] = entries[key]?.failures.suffix(Self.failureLimit - 1) ?? []
        entries[key] = Entry(failures: earlier + [now], lastChange: now)
        return entries[key]?.isFlapping == true
    }

    package mutating func prune(at now: Instant) {
        entries = entries.compactMapValues { entry in
            let kept: [Instant] = entry.failures.filter { now - $0 < Self.memory }
            return kept.isEmpty ? nil : Entry(failures: kept, lastChange: entry.lastChange)
        }
    }

    private static func serves(_ state: ServiceState?) -> Bool {
        state == .healthy || state == .failing(.busy)
    }
}
