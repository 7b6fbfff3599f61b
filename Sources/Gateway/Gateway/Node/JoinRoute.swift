// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import Memberlist

/// `POST /join`: joins other members by their addresses, and takes the key of an invitation.
struct JoinRoute: Sendable {
    private struct Order {
        let addresses: [String]
        let key: [UInt8]?
        let timeout: Duration
    }

    /// Addresses in one request.
    private static let addressLimit = 100
    /// The time to try a key at a member, and to save it.
    private static let keyTime: Duration = .seconds(5)

    let access: NodeAccess
    let keys: KeyringEditor
    /// See `EarlierRuns.hadCluster`.
    let hadCluster: Bool

    func add(to router: inout Router) {
        router.on(.post, "/join", for: .operate, handle: join)
    }

    private func join(_ request: Request) throws(Problem) -> Handling {
        try request.query.allow()
        try request.requireJSON()
        let order: Order = try Self.order(request.body)
        guard !access.node.readiness.isLeaving else { throw .leaving }
        let time: Duration = order.timeout + (order.key == nil ? .zero : Self.keyTime)
        return .task(.node(after: time)) { () async throws(Problem) in
            if let key = order.key { try await adopt(key, of: order.addresses[0]) }
            let outcomes = await access.node.join(order.addresses, timeout: order.timeout)
            return Self.response(to: outcomes, timeout: order.timeout)
        }
    }

    /// Tries the key at the member first, so that an outdated invitation changes nothing.
    private func adopt(_ key: [UInt8], of address: String) async throws(Problem) {
        guard await access.node.keyring()?.first != key else { return }
        if let reason = await access.node.refusal(ofKey: key, at: address) {
            throw .joinFailed([JoinResultBody(address: address, status: "failed", error: reason)])
        }
        try await keys.adopt(key) { [access, hadCluster] in
            !hadCluster && !access.node.readiness.hasJoined
                && access.roster.soFar.snapshot.members.count == 1
        }
    }

    private static func order(_ body: [UInt8]) throws(Problem) -> Order {
        var reader = try JSONBodyReader(body)
        var addresses: [String]?
        var timeout: Duration?
        var key: [UInt8]?
        while let name = try reader.nextName(optional: ["key", "timeout"]) {
            switch name {
            case "addresses":
                addresses = try reader.strings(
                    name,
                    of: "an address or an array of addresses",
                    ifEmpty: "give at least one address."
                )
            case "key": key = try KeyringEditor.key(base64: try reader.string(name))
            case "timeout": timeout = try Duration.timeout(try reader.string(name))
            default:
                throw .unknownField(name, known: ["addresses", "key", "timeout"])
            }
        }
        guard let addresses else {
            throw .invalidRequest(
                field: "addresses",
                reason: "The field addresses is missing; write {\"addresses\":[\"HOST\"]}."
            )
        }
        guard addresses.count <= addressLimit else {
            throw .invalidRequest(
                field: "addresses",
                reason: "There are \(addresses.count) addresses; the limit is \(addressLimit)."
            )
        }
        for address in addresses {
            guard let flaw = Node.flaw(inJoinAddress: address) else { continue }
            throw .invalidRequest(
                field: "addresses",
                reason: "An address must be HOST or HOST:PORT, but \(PrintableText.escaping(flaw))."
            )
        }
        return Order(addresses: addresses, key: key, timeout: timeout ?? .seconds(10))
    }

    private static func response(to outcomes: [JoinOutcome]?, timeout: Duration) -> Response {
        guard let outcomes else { return Problem.nodeStopped.response }
        let results = outcomes.map { JoinResultBody($0, timeout: timeout) }
        let joined = outcomes.count { $0.contacted > 0 }
        guard joined > 0 else { return Problem.joinFailed(results).response }
        return Response(
            json: JoinBody(joined: joined, failed: results.count - joined, results: results)
        )
    }
}

extension JoinResultBody {
    fileprivate init(_ outcome: JoinOutcome, timeout: Duration) {
        let isJoined = outcome.contacted > 0
        let reasons =
            outcome.failures.isEmpty
            ? "no response within \(timeout.text)"
            : outcome.failures.joined(separator: "; ")
        self.init(
            address: outcome.address,
            status: isJoined ? "joined" : "failed",
            error: isJoined && outcome.failures.isEmpty ? nil : reasons
        )
    }
}
