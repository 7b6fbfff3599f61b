// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import LinkDiagnosis
package import Memberlist

/// Has members try their links, with the method `pingd.test` (docs/internals/lane-protocol.md §8).
package struct TrialExchange: Sendable {
    let access: NodeAccess

    /// Answers the method.
    package func answer(_ body: [UInt8], _: CallRequest) async throws(CallError) -> [UInt8] {
        guard let request = TrialRequest(body) else { throw .failed("The request is malformed.") }
        let trials = await run(request)
        return request.targets.flatMap { (trials[$0] ?? LinkTrial()).encoded }
    }

    /// Has a member, or this node, try its links, and returns the trials by their targets.
    func ask(
        _ tester: String,
        _ request: TrialRequest,
        within timeout: Duration
    ) async -> Result<[String: LinkTrial], TrialFailure> {
        guard tester != access.roster.localMember?.name else { return .success(await run(request)) }
        let reply: [UInt8]
        do {
            reply = try await access.call(.test, of: tester, body: request.encoded, within: timeout)
        } catch {
            return .failure(.call(error))
        }
        let size = LinkTrial.encodedBytes
        guard reply.count == request.targets.count * size else { return .failure(.malformed) }
        var trials: [String: LinkTrial] = [:]
        for (index, target) in request.targets.enumerated() {
            guard let trial = LinkTrial(Array(reply[(index * size)...].prefix(size))) else {
                return .failure(.malformed)
            }
            if trial.small.sent > 0 { trials[target] = trial }
        }
        return .success(trials)
    }

    /// Tries the targets that are members; a request cannot name an address.
    private func run(_ request: TrialRequest) async -> [String: LinkTrial] {
        let roster = access.roster.soFar.snapshot
        let members = Set(request.targets).compactMap { roster.member(named: $0) }
            .filter { $0.state != .left && !roster.isLocal($0) }
        var trials: [String: LinkTrial] = [:]
        await FanOut.ask(members) { [node = access.node] member in
            await node.tryLink(to: member.name, at: member.address, request.size)
        } take: { member, trial in
            trials[member.name] = trial
        }
        return trials
    }
}

/// Why a member has brought no trials.
enum TrialFailure: Error, Sendable {
    case call(CallError)
    case malformed
}
