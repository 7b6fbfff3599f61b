// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist

/// `POST /rpc/{member}/{method}`: calls a method of a member.
///
/// `*` stands for the owner of the query's key, or else for the nearest of its `MemberChoice`.
struct CallRoute: Sendable {
    let access: NodeAccess
    let broker: CallBroker
    let admission: AccessControl

    func add(to router: inout Router) {
        router.on(.post, "/rpc/{member}/{method}", for: .send, handle: call)
    }

    private func call(_ request: Request) throws(Problem) -> Handling {
        let member = try member(for: request)
        let method = request.parameters["method"] ?? ""
        let timeout =
            try request.query.single("timeout").map(Duration.timeout)
            ?? .seconds(10)
        guard method.utf8.count <= 255 else {
            throw .invalidRequest(
                field: "method",
                reason: "The name of the method has more than 255 bytes."
            )
        }
        guard request.body.count <= broker.bodyLimit else {
            throw .callTooLarge(limit: broker.bodyLimit)
        }
        if let permission = try PeerMethod.permission(toCall: method),
            let refusal = admission.refusal(of: permission, to: request)
        {
            throw refusal
        }
        guard !access.node.readiness.isLeaving else { throw .server(.shuttingDown) }
        let outgoing = OutgoingCall(member, method, body: request.body, timeout: timeout)
        var fields: HeaderFields = [
            "Content-Type": "application/octet-stream", "Cache-Control": "no-store",
        ]
        let isChosen: Bool = request.parameters["member"] == "*"
        if isChosen { fields.nameMember(member) }
        let isAmongAll: Bool = isChosen && request.query.all("service").isEmpty
        let ticket = access.openRequests.add(.change, from: .listener(request.listener))
        return .shortTask(.node(after: timeout, cancelsWork: true), bytes: request.body.count) {
            [fields] () async throws(Problem) in
            defer { withExtendedLifetime(ticket) {} }
            var response: Response
            do throws(Problem) {
                response = Response(
                    fields: fields,
                    body: try await reply(to: outgoing, isAmongAll: isAmongAll)
                )
            } catch {
                response = error.response
            }
            response.fields.nameDetour(through: access.node.routes.relay(to: member))
            return response
        }
    }

    private func reply(to outgoing: OutgoingCall, isAmongAll: Bool) async throws(Problem) -> [UInt8]
    {
        do throws(CallError) {
            return try await outgoing.reply(atMost: broker.bodyLimit, by: access.node.call)
        } catch .unknownMember {
            // The node's table lacks the member; the roster knows whether it ever was one.
            _ = try access.roster.member(named: outgoing.member)
            throw .membersNotAlive([outgoing.member])
        } catch {
            let problem: Problem = .call(error, outgoing.member, method: outgoing.method)
            switch error {
            case .unknownMethod where isAmongAll, .notCapable where isAmongAll:
                throw problem.adding("Add service=NAME to choose only among its members.")
            default: throw problem
            }
        }
    }

    /// Returns the name of the member to call.
    private func member(for request: Request) throws(Problem) -> String {
        let name = request.parameters["member"] ?? ""
        for pair in request.query.pairs where pair.name != "timeout" {
            guard MemberChoice.isParameter(pair.name) else {
                throw .unknownParameter(pair.name, known: ["timeout"] + MemberChoice.names)
            }
        }
        let given: MemberChoice? = try MemberChoice(request.query)
        guard var choice = given ?? (name == "*" ? MemberChoice() : nil) else { return name }
        guard name == "*", choice.nearest ?? 1 == 1 else {
            throw .invalidRequest(
                field: name == "*" ? "near" : "member",
                reason: "With owner, near, service or meta, write * for the member: "
                    + "/rpc/*/METHOD?near=1&meta.role=cache."
            )
        }
        choice.nearest = 1
        return try choice.members(by: access).first ?? name
    }
}
