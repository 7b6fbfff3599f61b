// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import GatewayCluster
import GatewayRequests
package import Memberlist
import Reactor

/// Tells other members what this node sees, and asks them for the same.
package struct ViewCalls: Sendable {
    /// What a member has answered.
    enum PeerView: Sendable {
        case view(ViewComparison.Witness)
        /// The member is another program, has no lanes, or has left meanwhile.
        case notAsked
        /// The member has given no view; the reason is a sentence.
        case silent(String)
    }

    static let unreadable: String = "Its response cannot be read."

    let access: NodeAccess
    let selfCheck: SelfCheck
    /// The version of pingd.
    let version: String

    /// Answers the method `pingd.view`, whose body is the caller's digest of the living members.
    package func answer(_ digest: [UInt8], _: CallRequest) async throws(CallError) -> [UInt8] {
        let found: SelfCheck.Result
        do throws(Problem) {
            found = try await selfCheck.run()
        } catch {
            throw .failed(error.body.detail)
        }
        var view = view(of: found)
        view.addMembers(found.roster, unless: String(decoding: digest, as: UTF8.self))
        return view.json
    }

    /// What this node sees.
    func view(of found: SelfCheck.Result) -> ClusterView {
        ClusterView(
            version: version,
            clock: UnixTime.now.milliseconds,
            troubles: found.troubles,
            findings: found.node.findings.bySeverity,
            unchecked: found.node.unchecked,
            refusedReturns: found.refusedReturns,
            hasQueues: found.queues?.isEmpty == false
        )
    }

    /// Asks a member for its view.
    func ask(
        _ member: String,
        knowing known: ViewComparison.KnownMembers,
        _ digest: String,
        within timeout: Duration
    ) async -> PeerView {
        let start = MonotonicClock.now
        let wall = UnixTime.now.milliseconds
        let json: [UInt8]
        do {
            json = try await access.call(
                .view,
                of: member,
                body: Array(digest.utf8),
                within: timeout
            )
        } catch {
            return Self.answer(to: error)
        }
        guard var view = try? ClusterView(json: json) else {
            return .silent(Self.unreadable)
        }
        let half = Int64((MonotonicClock.now - start) / .milliseconds(1) / 2)
        let difference = ViewComparison.Difference(view, of: member, known)
        view.members = nil
        view.unsettled = []
        return .view(
            ViewComparison.Witness(
                name: member,
                view: view,
                difference: difference,
                // The member has read its clock between question and answer.
                clockOffset: min(view.clock, .max / 4) - wall - half,
                clockError: half
            )
        )
    }

    static func answer(to error: CallError) -> PeerView {
        switch error {
        case .busy: .silent("It has too many calls at the moment.")
        case .failed, .requestTooLarge: .silent("It failed to respond.")
        case .tooLarge: .silent("Its response is too large.")
        case .unknownMethod, .notCapable, .unknownMember, .memberNotAlive: .notAsked
        case .unreachable: .silent("It could not be reached.")
        default: .silent("It did not respond in time.")
        }
    }
}
