// SPDX-License-Identifier: Apache-2.0

import Determinism
import LinkDiagnosis
import MemberTraits
import Messaging
import OutboxProtocol
import ServiceRouting
import Terminal
import TestSupport
import Testing

@testable import Findings
@testable import GatewayCluster
@testable import GatewayHealth
@testable import GatewayMessages
@testable import GatewayTraffic
@testable import HTTP1
@testable import JobQueue

/// Small forms that nodes and scripts of a released version read: tags, entries and codes.
@Suite(.scoped) struct FormTests {
    @Test func `the tag of services is written and read as it was released`() throws {
        let (api, db) = (try #require(ServiceName("api")), try #require(ServiceName("db-2")))
        func offer(
            _ state: ServiceState,
            _ name: ServiceName? = nil,
            _ scheme: ServiceOffer.Scheme = .http,
            at endpoint: ServiceOffer.Endpoint? = nil
        ) -> ServiceOffer {
            ServiceOffer(
                name ?? api,
                scheme: scheme,
                endpoint: endpoint,
                state: state,
                sinceUnixSeconds: 1_798_370_963
            )
        }
        var (unconfirmed, crowded) = (offer(.healthy), offer(.healthy))
        (unconfirmed.nameTrouble, crowded.nameTrouble) = (.unconfirmed, .excess)
        let forms: [String: [ServiceOffer]] = [
            "starting": [offer(.starting)],
            "healthy": [offer(.healthy)],
            "draining": [offer(.draining)],
            "refused": [offer(.failing(.refused))],
            "timeout": [offer(.failing(.timeout))],
            "broken": [offer(.failing(.broken))],
            "status": [offer(.failing(.status(503)))],
            "unresolved": [offer(.failing(.unresolved))],
            "unreadable": [offer(.failing(.unreadable))],
            "name unconfirmed": [unconfirmed],
            "addresses unused": [crowded],
            "https with a host": [offer(.healthy, api, .https, at: .init(host: "::1", port: 443))],
            "two": [offer(.healthy), offer(.healthy, db, .tcp, at: .init(port: 5_432))],
        ]
        var lines: [String] = []
        for (name, offers) in forms {
            let value: String = try #require(ServiceTag.value(of: offers))
            #expect(ServiceTag.offers(in: value) == offers)
            lines.append("\(name): \(ServiceTag.name)=\(value)")
        }
        try Released.expectKept("service-tag.txt", in: lines)
    }

    @Test func `the tag of findings is written and read as it was released`() throws {
        let findings =
            [FindingTag.Level.unknown, .warning, .error]
            .map { FindingTag.found($0, digest: 123_456) } + [.nothing]
        #expect(findings.map { FindingTag($0.value) } == findings)
        try Released.expectKept(
            "tags.txt",
            in: findings.map { "rank \($0.rank): \(ReservedTag.findings.rawValue)=\($0.value)" }
        )
    }

    @Test func `the tags of holders and of stops are written and read as they were released`()
        throws
    {
        let jobs =
            [JobTag.HolderState.holding, .draining, .stopped]
            .map { JobTag($0, run: 1_798_370_963_000, hasFourthForm: false) }
            + [JobTag(.holding, run: 1_798_370_963_000)]
        let stops = ["api": ServiceLoss(at: 1_798_370_963), "db": ServiceLoss(at: 1)]
        let idle = try #require(ServiceLoss.tag(of: stops))
        let endings: [MemberEnding] = [.stop, .leave]
        #expect(jobs.map { JobTag($0.value) } == jobs)
        #expect(
            MemberTags(["pingd.idle": idle]).lostServices == stops
        )
        #expect(endings.map { MemberTags(["pingd.end": $0.rawValue]).isRetired } == [false, true])
        try Released.expectKept(
            "stop-tags.txt",
            in: jobs.map { "\($0.holderState): \(ReservedTag.jobs.rawValue)=\($0.value)" }
                + endings.map { "\($0): \(ReservedTag.ending.rawValue)=\($0.rawValue)" }
                + ["stopped services: \(ReservedTag.lostServices.rawValue)=\(idle)"]
        )
    }

    @Test func `the requests and link tests of the doctor have the bytes that were released`()
        throws
    {
        var lines: [String] = []
        for isThorough in [false, true] {
            let request = LinkTestRequest(
                ["one", "two"],
                isThorough: isThorough,
                limit: .seconds(2)
            )
            #expect(LinkTestRequest(request.encoded) == request)
            lines.append("call, \(isThorough ? "second" : "first"): \(request.encoded.escaped)")
        }
        var changes: [String: (inout LinkTest) -> Void] = [
            "small": { $0.small = PacketTally(sent: 24, lost: 1) },
            "large": { $0.large = PacketTally(sent: 4, lost: 2) },
            "segments": { $0.segments = PacketTally(sent: 64, lost: 3) },
            "bulk": { $0.bulk = .answered },
            "heard": { $0.isHeard = true },
            "stalled": { $0.isStalled = true },
            "late": { $0.connectsLate = true },
            "UDP time": { $0.roundTrip = .microseconds(0x01_0203) },
            "TCP time": { $0.connectionRoundTrip = .microseconds(0x01_0203) },
        ]
        for result in ConnectionResult.allCases {
            changes["connection \(result.rawValue)"] = { $0.connection = result }
        }
        for (name, change) in changes {
            var linkTest = LinkTest()
            change(&linkTest)
            #expect(LinkTest(linkTest.encoded) == linkTest)
            lines.append("trial, \(name): \(linkTest.encoded.escaped)")
        }
        try Released.expectKept("methods/test-forms.txt", in: lines)
    }

    @Test func `the entries between events have the bytes that were released`() throws {
        let entries: [String: EventEntry] = [
            "restarted": .restarted(after: 0x0102_0304_0506_0708), "dropped": .dropped,
            "ended": .ended,
        ]
        for entry in entries.values { #expect(EventEntry(entry.bytes) == entry) }
        try Released.expectKept(
            "methods/event-entries.txt",
            in: entries.map { "\($0): \($1.bytes.escaped)" }
        )
    }

    @Test func `batches of durable messages have the bytes that were released`() throws {
        let entries = [OutboxBatch.Entry(number: 3, payload: [1, 2], topic: "mail")]
        let batch = OutboxBatch(identity: 0x0102, entries: entries)
        let header = NextBatchHeader(
            previous: BatchEnd(identity: 0x0102, number: 2, token: 7),
            token: 8
        )
        let checked = CheckedBatch(body: header.bytes + batch.bytes, isNext: true)
        #expect(CheckedBatch(checked.bytes) == checked)
        let full = PartlyHeld(held: 4, highest: 9)
        let unread = PartlyHeld(held: 4, highest: 9, isUnread: true)
        #expect(OutboxBatch(batch.bytes)?.entries == entries)
        #expect(NextBatchHeader(header.bytes + batch.bytes) == header)
        #expect(PartlyHeld(full.text)?.held == 4 && PartlyHeld(unread.text) == unread)
        try Released.expectKept(
            "methods/deliver-forms.txt",
            in: [
                "with a topic: \(batch.bytes.escaped)", "next: \(header.bytes.escaped)",
                "full: \(full.text)", "not the next: \(NextBatchHeader.refusal)",
                "checked: \(checked.bytes.escaped)", "damaged: \(CheckedBatch.refusal)",
                "unread: \(unread.text)",
            ]
        )
    }

    @Test func `tombstones have the text that was released`() throws {
        let lines: [String] = try [Tombstones.Reason.forgotten, .expired].map { reason in
            var tombstones = Tombstones()
            tombstones.add(.init(reason: reason, time: 1_000), for: "one")
            let read = try Tombstones(json: tombstones.json(at: 1_500), at: 1_500)
            #expect(read == tombstones)
            return String(decoding: tombstones.json(at: 1_500), as: UTF8.self)
        }
        try Released.expectKept("methods/tombstone-forms.txt", in: lines)
    }

    @Test func `records of instances have the bytes that were released`() throws {
        let version = RecordVersion(chance: 12_345).next
        let api = try #require(ServiceName("api"))
        let plain = ServiceOffer(api, state: .healthy, sinceUnixSeconds: 1_798_370_963)
        var canary = ServiceOffer(
            api,
            endpoint: .init(host: "10.0.0.1", port: 3_000),
            state: .draining,
            sinceUnixSeconds: 1_798_370_963
        )
        canary.id = InstanceID("canary")
        canary.weight = 5
        canary.tags = ["v2"]
        let record = ServiceRecord([plain, canary], version: version)
        let request = RecordRequest(of: "one", version)
        let tag = try #require(ServiceSummary(of: record.offers, version: version))
        #expect(ServiceRecord(record.bytes)?.offers == record.offers)
        #expect(RecordRequest(request.bytes) == request)
        var published = plain
        published.hostnames = ["api.example.com", "example.com"]
        let announcing = ServiceRecord([published], version: version)
        #expect(ServiceRecord(announcing.bytes)?.offers == [published])
        try Released.expectKept(
            "methods/record-forms.txt",
            in: [
                "call: \(request.bytes.escaped)", "record: \(record.bytes.escaped)",
                "rejected: \(RecordReply.rejected.bytes.escaped)",
                "tag: \(tag.value(within: 512, hasLanes: true))",
                "with hostnames: \(announcing.bytes.escaped)",
            ]
        )
    }

    @Test func `an invitation has the text that was released`() throws {
        let invitation = Invitation(key: Array(0..<16), address: "[2001:db8::1]:7946")
        #expect(try Invitation(invitation.text) == invitation)
        try Released.expectKept("invitation.txt", in: [invitation.text])
    }

    @Test func `methods and headers between nodes have the names that were released`() throws {
        let headers =
            FieldToken.allCases.map { "\($0.name)" }.filter { $0.hasPrefix("Pingd-") }
            + [FileCoding.wish, FileReply.fallbackMark]
        try Released.expectKept(
            "methods/names.txt",
            in: PeerMethod.allCases.map { "method: \($0.rawValue)" }
                + headers.map { "header: \($0)" }
        )
    }

    @Test func `findings have the codes that were released`() throws {
        try Released.expectKept(
            "findings.txt",
            in: FindingCode.codes(from: .outside).map { "inspect: \($0)" }
                + FindingCode.codes(from: .inside).map { "status and doctor: \($0)" }
        )
    }
}
