// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import GatewayTraffic
import HTTPServer
import Memberlist
import Messaging
import Reactor

/// Lets new requests wait for the next process, while the last ones of this process end.
///
/// Slow requests that keep coming leave no moment at which none is open. So some clients must wait
/// or be cut, and this type keeps them few:
///
/// - While the stop has time left, the node serves as usual until no slow request is open.
/// - All clients wait for `limit` at most. A GET or HEAD that is still open then is cut.
/// - Any other request gets its time, and only new requests from its own source wait for that.
///
/// For example, with POSTs of 20 s to one service, that service's clients wait for up to 20 s. The
/// database on the same host is served meanwhile, and waits only for the next process.
struct StopPause {
    private typealias Source = OpenRequests.Source

    /// The groups of sources from the outside in: a request of one may need the next.
    private enum Stage: CaseIterable {
        case visitors, members, programs
    }

    /// How long all new clients wait for open requests; an older request is slow.
    private static let longest: Duration = .seconds(2)
    /// How often further sources may turn out to have slow requests, before all wait for those.
    private static let rounds: Int = 3

    let ending: MemberEnding
    /// The time of each request.
    let grace: Duration
    let listeners: [GatewayListener]
    let access: NodeAccess

    private var open: OpenRequests { access.openRequests }
    var limit: Duration { min(Self.longest, grace) }

    /// Returns with all sources paused; the result is the time at which open reads are cut.
    ///
    /// - `end`: when the requests from before the stop have used up their time.
    func run(until end: ContinuousClock.Instant) async -> ContinuousClock.Instant {
        while true {
            await end.wait { open.sources(aged: limit...).isEmpty }
            guard .now < end else { break }
            let cut: ContinuousClock.Instant = await pauseAll()
            if open.sources(aged: Duration.zero...).isEmpty { return cut }
            await resume(except: [])
        }
        var held: Set<Source> = []
        var slow: Set<Source> = open.sources(of: .change, aged: limit..<grace)
        for _ in 1..<Self.rounds {
            await finish(slow, holding: &held)
            let cut: ContinuousClock.Instant = await pauseAll()
            slow = open.sources(of: .change, aged: ..<grace)
            if slow.isEmpty { return cut }
        }
        await finish(slow, holding: &held)
        return await pauseAll()
    }

    /// Serves all but the sources of slow requests, until these requests have ended.
    ///
    /// A source that was held stays so, or new slow requests would follow for ever.
    private func finish(_ slow: Set<Source>, holding held: inout Set<Source>) async {
        guard !slow.isEmpty else { return }
        held.formUnion(slow)
        // An application may need the API to finish a visitor's request or a member's call.
        let needsPrograms: Bool = slow.contains { stage(of: $0) != .programs }
        let paused: Set<Source> = held.filter { !needsPrograms || stage(of: $0) != .programs }
        await resume(except: paused)
        await (ContinuousClock.now + grace).wait {
            open.sources(of: .change, aged: ..<grace).isDisjoint(with: paused)
        }
    }

    /// Pauses one stage after the other, and waits for their requests; returns the end of `limit`.
    private func pauseAll() async -> ContinuousClock.Instant {
        let start: ContinuousClock.Instant = .now
        for next in Stage.allCases {
            if next == .members { await access.node.refuseCalls(ending) }
            for listener in listeners where stage(of: listener) == next {
                await listener.server.pauseAccepting(true)
            }
            // The quick requests of the later stages need some of the time too.
            await (start + limit / 2).wait {
                !open.sources(aged: Duration.zero...).contains { stage(of: $0) == next }
            }
        }
        await (start + limit).wait { open.sources(aged: Duration.zero...).isEmpty }
        return start + limit
    }

    private func resume(except paused: Set<Source>) async {
        for listener in listeners {
            await listener.server.pauseAccepting(paused.contains(.listener(listener.server.id)))
        }
        await access.node.acceptCalls(before: ending) {
            paused.contains(TrafficFeature.source(of: $0))
        }
    }

    private func stage(of source: Source) -> Stage {
        guard case .listener(let id) = source else { return .members }
        return listeners.first { $0.server.id == id }.map(stage) ?? .programs
    }

    private func stage(of listener: GatewayListener) -> Stage {
        listener.role == .visitors ? .visitors : .programs
    }
}
