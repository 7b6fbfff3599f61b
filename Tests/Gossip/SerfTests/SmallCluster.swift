// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

@testable import Serf

/// Members for tests that need a few.
enum Sample {
    static func announcement(_ number: Int, tags: [String: String] = [:]) -> Alive {
        let low = UInt8(truncatingIfNeeded: number)
        let high = UInt8(truncatingIfNeeded: number >> 8)
        return Alive(
            incarnation: 1,
            node: name(number),
            endpoint: Endpoint(address: AddressBytes(10, 0, high, low), port: 7_946),
            metadata: Tags.encoded(tags),
            versions: VersionVector([1, 5, 2, 2, 5, 4])
        )
    }

    static func name(_ number: Int) -> MemberName { MemberName("n\(number)") }
    static func endpoint(_ number: Int) -> Endpoint { announcement(number).endpoint }

    /// The member number 0, which knows those up to `count`.
    static func participant(
        knowing count: Int = 1,
        tags: [String: String] = [:],
        settings: SerfSettings = SerfSettings()
    ) -> SerfParticipant {
        var serf = SerfParticipant(
            announcement(0, tags: tags),
            settings: settings,
            seed: 1,
            at: .origin
        )
        for number in 1..<count { _ = serf.memberJoined(announcement(number), at: .origin) }
        return serf
    }
}

extension Instant {
    static func seconds(_ seconds: Int) -> Instant { origin + .seconds(seconds) }
}

extension LeaveIntent {
    var message: [UInt8] { encoded(as: .leave) }
}

extension JoinIntent {
    var message: [UInt8] { encoded(as: .join) }
}

extension UserEvent {
    var message: [UInt8] { encoded(as: .event) }
}

extension GossipQuery {
    /// A query of a member, with answers for five seconds.
    init(
        _ name: MemberName,
        payload: [UInt8] = [],
        from asker: Int,
        time: UInt64 = 1,
        id: UInt32 = 1
    ) {
        self.init()
        self.name = name
        self.payload = payload
        self.time = time
        self.id = id
        self.asker = Sample.endpoint(asker)
        askerName = Sample.name(asker)
        timeout = 5_000_000_000
    }

    var message: [UInt8] { encoded(as: .query) }
}

extension QueryFilter {
    /// With the work that one query may have in a quiet second.
    func matches(_ name: MemberName, _ tags: [String: String]) throws -> Bool {
        var budget = WorkBudget(SerfLimits.filterWorkPerSecond)
        return try CompiledFilter(self, within: &budget).matches(name, tags, within: &budget)
    }
}
