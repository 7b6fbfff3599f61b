// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Inspection
import JSONText
import Reactor
import Wire

/// All that `pingctl inspect` has found out; it has every field of the doctor's answer.
struct InspectionBody: APIBody {
    struct Member: APIBody {
        var name: String
        /// `nil` for a former member that only Serf's state still names.
        var address: String?
        var state: String
        var incarnation: UInt32
        /// Serf's tags, dskit's zone, or the fields of metadata that is a JSON object.
        var tags: [String: String]?
        var metaBase64: String
        /// The number of views that list the member as alive or suspect.
        var livingIn: Int
        /// Whether it has answered a look, and a ping; `nil` if that was not tried.
        var tcp: Bool?
        var udp: Bool?
    }

    /// One key of the program's state.
    struct Part: APIBody {
        var key: String
        var codec: String?
        var bytes: Int
        /// Empty if the content is not understood.
        var counts: [String: Int]
    }

    struct Links: APIBody {
        var pairs: Int
        var tested: Int
        var broken: Int
    }

    struct Instance: APIBody {
        var ring: String
        var id: String
        var address: String
        var state: String
        var readOnly: Bool
        var zone: String
        var heartbeat: String
        var heartbeatAgeSeconds: Int64
        var healthy: Bool
        var tokens: Int
        var sharePercent: Double
        /// The member with its name or IP address.
        var member: String?
    }

    struct SilenceRecord: APIBody {
        var id: String
        var matchers: [String]
        var startsAt: String
        var endsAt: String
        var updatedAt: String
        var createdBy: String
        var comment: String
    }

    struct Event: APIBody {
        var lamportTime: UInt64
        var name: String
        var payloadBase64: String
    }

    var ok: Bool
    var verdict: Verdict
    var unchecked: [String]
    /// What a look cannot show, a sentence each; the verdict says nothing about it.
    var unseen: [String]
    var at: String
    /// `nil` if no member has answered, like `counts`, `members` and `state`.
    var program: String?
    var transport: String?
    var asked: Int
    var answered: Int
    var silent: [DoctorBody.Silent]
    var findings: [FindingBody]
    var promises: [PromiseBody]
    var counts: MembersBody.Counts?
    var members: [Member]?
    var state: [Part]?
    var links: Links?
    /// Only with `--contents`, like `silences` and `events`.
    var instances: [Instance]?
    var silences: [SilenceRecord]?
    var events: [Event]?

    init(
        _ survey: ClusterSurvey,
        _ report: SurveyReport,
        over transport: GossipTransport?,
        contents: Bool
    ) {
        ok = report.verdict == .well
        verdict = report.verdict
        unchecked = report.unchecked
        unseen = (survey.program.map(Self.unseen) ?? []) + report.unseen
        at = Timestamp.rfc3339(unixMilliseconds: ElapsedTime.present)
        asked = report.asked
        answered = report.answered
        silent = report.silent
        findings = report.findings
        promises = report.promises
        guard let program = survey.program else { return }
        self.program = program.rawValue
        self.transport = transport?.rawValue
        let all = survey.members
        func count(_ state: MemberState) -> Int { all.count { $0.member.state == state } }
        counts = MembersBody.Counts(
            alive: count(.alive),
            suspect: count(.suspect),
            dead: count(.dead),
            left: count(.left)
        )
        members = all.map(Member.init)
        state = survey.parts.map {
            Part(
                key: $0.key,
                codec: $0.codec.isEmpty ? nil : $0.codec,
                bytes: $0.bytes,
                counts: $0.counts
            )
        }
        links = survey.links.map {
            Links(pairs: $0.all, tested: $0.tested, broken: $0.broken.count)
        }
        guard contents else { return }
        instances = Self.instances(of: survey)
        silences = survey.silences.map(SilenceRecord.init)
        events = survey.events.map {
            Event(lamportTime: $0.time, name: $0.name, payloadBase64: Base64.encode($0.payload))
        }
    }

    private static func unseen(in program: GossipProgram) -> [String] {
        let forgotten: String =
            switch program {
            case .serf, .consul, .nomad:
                "Members that failed so long ago that \(program.title) has forgotten them."
            case .dskit: "Members that stopped more than half a minute ago, and are in no ring."
            case .alertmanager, .memberlist:
                "Members that stopped more than half a minute ago: the tables forget them."
            }
        return [forgotten, "A part that has split off, unless one of its addresses was given."]
    }

    private static func instances(of survey: ClusterSurvey) -> [Instance] {
        let members = RingMembers(survey)
        let rings = Dictionary(grouping: survey.instances, by: \.instance.ring)
        return rings.sorted { $0.key < $1.key }.flatMap { _, ring in
            zip(ring, ring.map(\.instance).shares).map { seen, share in
                let instance = seen.instance
                return Instance(
                    ring: instance.ring,
                    id: instance.id,
                    address: instance.address,
                    state: instance.state,
                    readOnly: instance.isReadOnly,
                    zone: instance.zone,
                    heartbeat: Timestamp.rfc3339(unixMilliseconds: instance.heartbeat),
                    heartbeatAgeSeconds: seen.age / 1_000,
                    healthy: !seen.isStale && !instance.hasLeft,
                    tokens: instance.tokens.count,
                    sharePercent: 100 * share,
                    member: members.member(of: instance)?.name.text
                )
            }
        }
    }
}

extension InspectionBody.Member {
    fileprivate init(_ surveyed: SurveyedMember) {
        let member = surveyed.member
        name = member.name.text
        address = member.address?.description
        state =
            switch member.state {
            case .alive: "alive"
            case .suspect: "suspect"
            case .dead: "dead"
            case .left: "left"
            }
        incarnation = member.incarnation.rawValue
        tags = member.fields
        metaBase64 = Base64.encode(member.metadata)
        livingIn = surveyed.livingIn
        guard let look = surveyed.look, look.failure?.wasAsked != false else { return }
        tcp = look.failure == nil
        if look.ping == .answered || look.ping == .unanswered { udp = look.ping == .answered }
    }
}

extension InspectionBody.SilenceRecord {
    fileprivate init(_ silence: Silence) {
        id = silence.id
        matchers = silence.matchers
        startsAt = Timestamp.rfc3339(unixMilliseconds: silence.starts)
        endsAt = Timestamp.rfc3339(unixMilliseconds: silence.ends)
        updatedAt = Timestamp.rfc3339(unixMilliseconds: silence.updated)
        createdBy = silence.author
        comment = silence.comment
    }
}
