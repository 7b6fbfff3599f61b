// SPDX-License-Identifier: Apache-2.0

package import GatewayRequests
import LinkDiagnosis
package import Memberlist
import ServiceRouting

/// The methods that pingd nodes call on each other (docs/internals/lane-protocol.md §8).
///
/// Their callee trusts the calling node: it believes the client's address in a proxied request, and
/// the numbers of messages. So a method `pingd.*` is closed to clients without a permission here.
package enum PeerMethod: String, CaseIterable {
    case deliver = "pingd.deliver"
    case deliverNext = "pingd.deliver-next"
    case deliverChecked = "pingd.deliver-checked"
    case event = "pingd.event"
    case query = "pingd.query"
    case proxy = "pingd.proxy"
    case service = "pingd.service"
    case connect = "pingd.connect"
    case read = "pingd.read"
    case record = "pingd.record"
    case view = "pingd.view"
    case findings = "pingd.findings"
    case traffic = "pingd.traffic"
    case requests = "pingd.requests"
    case sites = "pingd.sites"
    case test = "pingd.test"
    case forget = "pingd.forget"
    case tombstones = "pingd.tombstones"
    case past = "pingd.past"
    case keys = "pingd.keys"
    case queue = "pingd.queue"
    case endWait = "pingd.end-wait"
    case jobSync = "pingd.job-sync"
    case certificates = "pingd.certificates"
    /// The response of `GET /self`; any client that may call can ask for it.
    case report = "self"

    package struct Rules {
        /// The most bytes of a call's body; a longer one fails the call.
        let bodyLimit: Int
        /// The most bytes of a reply that the caller accepts.
        package let replyLimit: Int
        /// What a client needs beside `send`, as for the route that does the same; `nil` for no
        /// client.
        var permission: Permission?
    }

    package var rules: Rules {
        switch self {
        case .deliver, .deliverNext, .deliverChecked, .event:
            Rules(bodyLimit: 2 << 20, replyLimit: 1_024)
        // The body has a payload of 1 MiB, a name of 255 bytes, and the name's length.
        case .query: Rules(bodyLimit: 1 << 20 + 256, replyLimit: 1 << 20)
        // Both bodies are streamed, so their length has no limit.
        case .proxy, .service, .connect: Rules(bodyLimit: .max, replyLimit: .max)
        // The reply can list some 20,000 members.
        case .read: Rules(bodyLimit: 8_192, replyLimit: 8 << 20, permission: .read)
        // The view of a healthy cluster has some hundred bytes.
        case .view: Rules(bodyLimit: 64, replyLimit: 512 << 10, permission: .read)
        case .findings: Rules(bodyLimit: 64, replyLimit: 256 << 10)
        case .traffic, .sites, .tombstones, .past: Rules(bodyLimit: 64, replyLimit: 1 << 20)
        // The reply has up to 1,000 requests, whose texts may need escapes.
        case .requests: Rules(bodyLimit: 256, replyLimit: 8 << 20)
        case .record:
            Rules(bodyLimit: RecordRequest.maximumBytes, replyLimit: ServiceRecord.maximumBytes)
        case .test:
            Rules(
                bodyLimit: 3 + DoctorRun.targetLimit * (1 + Int(UInt8.max)),
                replyLimit: DoctorRun.targetLimit * LinkTest.encodedBytes
            )
        case .forget: Rules(bodyLimit: 4_096, replyLimit: 4_096, permission: .operate)
        case .keys: Rules(bodyLimit: 128, replyLimit: 16 << 10, permission: .operate)
        // Each has room for its most payloads, and for the rest of its most jobs.
        case .queue: Rules(bodyLimit: 5 << 20, replyLimit: 5 << 20)
        case .endWait: Rules(bodyLimit: 1_024, replyLimit: 1_024)
        case .jobSync: Rules(bodyLimit: 8 << 20, replyLimit: 6 << 20)
        // Each has room for the entries of 10,000 hosts that fail.
        case .certificates: Rules(bodyLimit: 24 << 20, replyLimit: 24 << 20)
        case .report: Rules(bodyLimit: 1 << 20, replyLimit: 8 << 20)
        }
    }

    package static func isReserved(_ name: String) -> Bool { name.utf8.starts(with: "pingd.".utf8) }

    /// The permission that a client needs beside `send`; `nil` for a method of an application.
    ///
    /// - Throws: if no client may call the method.
    package static func permission(toCall name: String) throws(Problem) -> Permission? {
        guard isReserved(name) else { return nil }
        guard let permission = PeerMethod(rawValue: name)?.rules.permission else {
            throw .reservedMethod
        }
        return permission
    }
}

extension PeerMethod {
    /// Answers a call, whose whole body has been read.
    package typealias Handler =
        @Sendable (_ body: [UInt8], CallRequest) async throws(CallError) -> [UInt8]

    /// Reads the body of each call within this method's limit, and replies with `handler`'s result.
    package func answered(by handler: @escaping Handler) -> CallMethod {
        let limit = rules.bodyLimit
        let isShort: Bool = [.event, .queue, .endWait, .jobSync].contains(self)
        return { call in
            call.reply(isShort: isShort) { request throws(CallError) in
                try await handler(request.body.collect(upTo: limit), request)
            }
        }
    }
}
