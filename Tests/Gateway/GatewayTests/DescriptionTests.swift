// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import HTTP1
import HTTPServer
import JobQueue
import Journal
import MessageBuffers
import Messaging
import Serf
import ServiceRouting
import TestSupport
import Testing

@testable import GatewayACME
@testable import GatewayCluster
@testable import GatewayJobs
@testable import GatewayMessages
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import GatewayTraffic
@testable import Memberlist

/// `openapi.yaml` and the gateway agree.
@Suite(.scoped) struct DescriptionTests {
    private static let root = Repository.root

    static func text(_ path: String) throws -> String {
        try String(contentsOf: root.appendingPathComponent(path), encoding: .utf8)
    }

    /// `get /members`, for every operation that the file describes.
    static func operations() throws -> Set<String> {
        var operations: Set<String> = []
        var path = ""
        for line in try text("openapi.yaml").components(separatedBy: "\n") {
            if line.hasPrefix("components:") { break }
            if line.hasPrefix("  /") { path = line.trimmingCharacters(in: [" ", ":"]) }
            let word = line.trimmingCharacters(in: [" ", ":"])
            let isMethod = ["get", "post", "put", "patch", "delete"].contains(word)
            if isMethod, line.hasPrefix("    "), !line.hasPrefix("     ") {
                operations.insert("\(word) \(path)")
            }
        }
        return operations
    }

    @Test func `the description that is served is the file at the top, byte for byte`()
        async throws
    {
        try await ServedNode.run { served in
            let answer = try served.ask("GET /openapi.yaml")
            #expect(answer.status == 200)
            #expect(answer.fields["content-type"] == "application/yaml")
            #expect(answer.body == (try Self.text("openapi.yaml")))
        }
    }

    @Test func `every route is described, and every description has its route`() throws {
        var routes: Set<String> = []
        let folder = Self.root.appendingPathComponent("Sources/Gateway")
        for file in try FileManager.default.subpathsOfDirectory(atPath: folder.path)
        where file.hasSuffix(".swift") {
            let source = try Self.text("Sources/Gateway/\(file)")
            for match in source.matches(of: #/\.on\(\.(\w+), "([^"]+)", for: \.\w+,/#) {
                routes.insert("\(match.1) \(match.2)")
            }
            for match in source.matches(of: #/\.onStreamed\("([^"]+)", only: \.(\w+)/#) {
                routes.insert("\(match.2) \(match.1)")
            }
        }
        // What takes every method is described with those that a description knows.
        for method in ["get", "post", "put", "patch", "delete"] {
            routes.insert("\(method) /proxy/{member}/{path}")
            routes.insert("\(method) /services/{name}/proxy/{path}")
        }
        #expect(routes.count >= 10)
        #expect(try Self.operations() == routes)
    }

    @Test func `every described operation is answered, with its own id`() async throws {
        let ids = try Self.text("openapi.yaml").matches(of: #/operationId: (\w+)/#).map { $0.1 }
        let operations = try Self.operations()
        #expect(Set(ids).count == ids.count)
        #expect(ids.count == operations.count)
        try await ServedNode.run { served in
            for operation in operations {
                let request = operation.replacing(#/{\w+}/#, with: "nobody")
                let parts = request.split(separator: " ")
                // The answer with events has no end to wait for; its head has.
                let method = operation.hasPrefix("get /events") ? "HEAD" : parts[0].uppercased()
                let answer = try served.ask("\(method) \(parts[1])", body: [])
                #expect(method != "HEAD" || answer.status == 200, "\(operation)")
                let code = try? answer.decoded(ProblemBody.self).code
                #expect(code != "not-found" && code != "method-not-allowed", "\(operation)")
            }
        }
    }

    static let errors: [Problem] =
        [
            .invalidRequest(field: "to", reason: "x"), .noSuchMember("a"), .unknownMembers(["a"]),
            .membersNotAlive(["a"]), .payloadTooLarge(limit: 1), .unsupportedMediaType("a/b"),
            .unsupportedContentCoding("gzip"), .unauthorized(isTokenShown: true),
            .misdirected(host: "a"), .foreignOrigin("a"), .foreignSite,
            .notPermitted(.send, isTokenAtFault: true), .notPermitted(.read, isTokenAtFault: false),
            .deliveryFailed(id: "a", copies: []),
            .metadataTooLarge(bytes: 600, reserved: 40, left: 400), .leaving,
            .joinFailed([JoinResultBody(address: "a", status: "failed", error: "x")]),
            .noLiveMember, .membersNotKnown, .memberAlive("a"), .onlyObserving,
            .hasMembers, .unknownKey("a"), .primaryKey("a"), .keyringFull(limit: 1),
            .keyOfNobody("a"), .wouldCutOff(.use(id: "a"), ["b"], unheard: ["c"]),
            .tooManyKeyChanges, .noCoordinate("a"), .notMeasured("a", "b"), .noMemberWithTags,
            .keyringNotSaved("x"), .keysChanged,
            .overloaded, .nodeStopped, .nodeUnresponsive, .nodeNotReached, .stoppedDuringCall,
            .deliveryFailed(
                id: "a",
                copies: [.durable(.failed, recipient: "b", bytes: 1, milliseconds: 0)]
            ),
            .proxyLoop, .proxyHeadTooLarge,
            .callTooLarge(limit: 1), .callFailed("x"), .tooManyMethods,
            .noSuchMessage("a"), .journal(.closed),
            .journal(.diskFull(file: "x")), .journalUnresponsive,
            .keyInFlight, .keyInterrupted, .keyReused, .noJournal, .backupUnderWay,
            .holderOutdated(["a"]), .noJob(in: "q", notKnown: []), .noJob(in: "q", notKnown: ["a"]),
            .noHolder, .leaseExpired, .noDiskForJobs, .holderUnavailable(["a"]),
            .holderUnavailable([], isSafe: false), .stopping(), .stopping(isSafe: false),
            .copyMissing(at: "a", hasKey: true), .copyMissing(at: "a", hasKey: false),
            .refusal(.tooFewHolders, limit: 0, of: "q", at: "a"),
            .refusal(.queueFull, limit: 1, of: "q", at: "a"),
            .unknownHost("a", gateways: ["b"]), .notOrdered("a", "b"),
            .noSuchConsumer("a"),
            .noSuchDeadLetter(1), .tooManyConsumers(1), .tooManyWaiting,
            .outboxFull(for: "a", holding: .zero, .sending), .otherTopics([], of: "a"),
            .nodeStopping, .answerTooLarge("a", limit: 1),
            .tooManyCopies, .tooManyReads, .doctorIsBusy, .tooManyQueries(limit: 1),
            .serf(.tooLong(bytes: 3, limit: 1), payloadBytes: 1),
        ] + ofServer + ofCalls + ofServices

    private static let ofServices: [Problem] =
        ServiceName("a").map { name -> [Problem] in
            [
                .noSuchService("a", among: []), .notProxied(name),
                .noSuchInstance("a", of: "a"), .notRegistrable("a"), .instanceOfSettings(.upstream),
                .instancesNotStored, .hostnameNotAllowed("a"),
                .instancesNotKnown(name, at: ["a"]), .notAnnounced("a", limit: 1),
                .noHealthyInstance(Service(name, instances: [])),
            ]
        } ?? []

    private static let ofServer: [Problem] =
        [
            ServerProblem.badRequest("x"), .notFound(path: "/"),
            .methodNotAllowed(.get, allow: [.post]), .overloaded, .tooManyConnections(limit: 1),
            .shuttingDown, .tlsRequired, ServerProblem(.timeout),
            ServerProblem(.bodyTooLarge(limit: 1)),
            ServerProblem(.uriTooLong(limit: 1)), ServerProblem(.tooManyFields(limit: 1)),
            ServerProblem(.fieldsTooLarge(limit: 1)), ServerProblem(.expectationFailed),
            ServerProblem(.unknownTransferCoding), ServerProblem(.versionNotSupported),
        ].map { .server($0) }

    /// Every way in which a call or a request to a proxy can end without an answer.
    private static let ofCalls: [Problem] = {
        let failures: [CallFailure] = [
            .unknownMember, .memberNotAlive, .notCapable, .unreachable, .deadline, .cancelled,
            .forgotten, .tooLarge(bytes: 2, limit: 1), .overloaded, .stopped,
        ]
        let statuses: [LaneStatus] = [
            .busy, .unknownMethod, .deadline, .cancelled, .failed, .tooLarge,
        ]
        let refusals: [CallQueue.ReplyRefusal] = [
            .unknown, .leaseOver, .answered, .callOver, .tooLong(limit: 1),
        ]
        let ofProxy = [true, false].flatMap { isIdempotent -> [Problem] in
            failures.map { .proxy($0, "a", isIdempotent: isIdempotent) }
                + statuses.map { .proxy($0, "a", isIdempotent: isIdempotent) }
                + ProxyRefusal.Code.allCases.map {
                    .proxy(ProxyRefusal($0, "x."), "a", isIdempotent: isIdempotent)
                }
        }
        let errors =
            failures.map { CallError($0, member: "a") } + statuses.compactMap { CallError($0, []) }
        let ofCalls = errors.map { Problem.call($0, "a", method: "b") }
        return ofProxy + ofCalls + refusals.map { .reply($0) }
    }()

    @Test func `every code that can be sent is described, and no other`() throws {
        let lines = try Self.text("openapi.yaml").components(separatedBy: "\n")
        let start = try #require(lines.firstIndex { $0.contains("- already-answered") })
        let described = lines[start...].prefix { $0.hasPrefix("            - ") }
            .map { $0.trimmingCharacters(in: [" ", "-"]) }
        #expect(described == Set(Self.errors.map(\.body.code)).sorted())
        #expect(described == ErrorCode.allCases.map(\.rawValue))
    }

    @Test func `every code of a recipient is described, and no other`() throws {
        let lines = try Self.text("openapi.yaml").components(separatedBy: "\n")
        let start = try #require(lines.firstIndex { $0.hasSuffix("- timed-out") })
        let described = lines[start...].prefix { $0.contains("- ") && !$0.contains(":") }
            .map { $0.trimmingCharacters(in: [" ", "-"]) }
        #expect(described.sorted() == RecipientErrorCode.allCases.map(\.rawValue))
        #expect(Set(DeliveryFailure.codes).isSubset(of: described))
    }

    @Test(arguments: errors)
    func `what a client decodes of a problem is what was meant`(error: Problem) throws {
        let response = error.response
        let decoded = try JSONDecoder().decode(ProblemBody.self, from: Data(response.body))
        #expect(decoded == error.body)
        #expect(response.status == error.status)
        #expect(response.fields["Content-Type"] == "application/problem+json")
        #expect(
            decoded.detail.hasSuffix(".") || decoded.detail.hasSuffix("…") || decoded.detail == "x"
        )
    }
}
