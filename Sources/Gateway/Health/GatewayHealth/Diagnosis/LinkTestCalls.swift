// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import LinkDiagnosis
package import Memberlist

/// Has members try their links, with the method `pingd.test` (docs/internals/lane-protocol.md §8).
package struct LinkTestCalls: Sendable {
    let access: NodeAccess

    /// Answers the method.
    package func answer(_ body: [UInt8], _: CallRequest) async throws(CallError) -> [UInt8] {
        guard let request = LinkTestRequest(body) else {
            throw .failed("The request is malformed.")
        }
        let linkTests = await run(request)
        return request.targets.flatMap { (linkTests[$0] ?? LinkTest()).encoded }
    }

    /// Has a member, or this node, try its links, and returns the link tests by their targets.
    func ask(
        _ tester: String,
        _ request: LinkTestRequest,
        within timeout: Duration
    ) async -> Result<[String: LinkTest], LinkTestFailure> {
        guard tester != access.roster.localMember?.name else { return .success(await run(request)) }
        let reply: [UInt8]
        do {
            reply = try await access.call(.test, of: tester, body: request.encoded, within: timeout)
        } catch {
            return .failure(.call(error))
        }
        let size = LinkTest.encodedBytes
        guard reply.count == request.targets.count * size else { return .failure(.malformed) }
        var linkTests: [String: LinkTest] = [:]
        for (index, target) in request.targets.enumerated() {
            guard let linkTest = LinkTest(Array(reply[(index * size)...].prefix(size))) else {
                return .failure(.malformed)
            }
            if linkTest.small.sent > 0 { linkTests[target] = linkTest }
        }
        return .success(linkTests)
    }

    /// Tries the targets that are members; a request cannot name an address.
    private func run(_ request: LinkTestRequest) async -> [String: LinkTest] {
        let roster = access.roster.soFar.snapshot
        let members = Set(request.targets).compactMap { roster.member(named: $0) }
            .filter { $0.state != .left && !roster.isLocal($0) }
        var linkTests: [String: LinkTest] = [:]
        await FanOut.ask(members) { [node = access.node] member in
            await node.tryLink(to: member.name, at: member.address, request.size)
        } take: { member, linkTest in
            linkTests[member.name] = linkTest
        }
        return linkTests
    }
}

/// Why a member has brought no link tests.
enum LinkTestFailure: Error, Sendable {
    case call(CallError)
    case malformed
}
