// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// What was seen of one thing that "well" stands for.
///
/// An observation has no grace period. Only the findings wait, so a wait never yields "well".
struct PromiseCheck: Sendable {
    /// In the order of the table.
    enum Subject: String, CaseIterable, Sendable {
        case members, site, service, queue, redundancy, nodes

        var wanted: String {
            switch self {
            case .members: "No member has failed."
            case .site:
                "Each gateway is ready for the site, has a trusted or chosen certificate, and "
                    + "reaches a healthy instance."
            case .service: "The service has a healthy instance."
            case .queue:
                "The jobs can be counted, each is on two disks if the cluster has two, and due "
                    + "jobs reach workers."
            case .redundancy:
                "No stop or crash leaves a site or a service with its last member, or a group "
                    + "below its tag expect."
            case .nodes: "Each node that is asked tells its state, and has no fault."
            }
        }
    }

    enum Observation: Sendable {
        case holds, fails, unknown
    }

    let subject: Subject
    let name: String?
    let observation: Observation
    /// What was seen, a sentence.
    ///
    /// Unless the promise holds, it has no figure that changes quickly: members tell each other
    /// these sentences, and equal ones are shown once.
    let seen: String
    var age: Duration = .zero
    /// The members and the services on which the promise depends.
    var members: Set<String> = []
    var services: Set<String> = []

    init(_ subject: Subject, _ name: String? = nil, _ observation: Observation, _ seen: String) {
        self.subject = subject
        self.name = name
        self.observation = observation
        self.seen = seen
    }

    func depending(on members: some Sequence<String>) -> PromiseCheck {
        var promise = self
        promise.members.formUnion(members)
        return promise
    }

    func aged(_ age: Duration) -> PromiseCheck {
        var promise = self
        promise.age = age
        return promise
    }

    /// Whether an error or a warning says that this promise is broken, or why.
    func isBroken(by finding: FindingBody) -> Bool {
        let topic: Subject = finding.promise
        // The subject of a finding about a site may have a path.
        let about: String? = topic == .site ? finding.subject?.part(before: "/") : finding.subject
        if topic == subject, subject == .members || name != nil && about == name { return true }
        let isOfService: Bool = about.map(services.contains) == true
        if isOfService, [.requestsFailing, .serviceHanging].contains(finding.kind) { return true }
        guard observation != .holds else { return false }
        if finding.kind == .notRecovering {
            // The rows of `nodes` have no names, and the warning tells of only one.
            return subject != .nodes && finding.subject == name ?? subject.rawValue
        }
        if finding.kind == .tokenRefused { return isOfService || name != nil && about == name }
        return topic == .service && isOfService
            || [.members, .redundancy, subject].contains(topic)
                && finding.member.map(members.contains) == true
    }
}

extension FindingBody {
    /// The kind of promise that the finding breaks.
    var promise: PromiseCheck.Subject { kind?.promise ?? .nodes }
}

/// Joins what was seen with the findings that explain it; the verdict follows from the rows.
struct PromiseTable {
    /// Rows of one subject in an answer; a further row stands for the rest.
    private static let rowLimit: Int = 50

    private(set) var rows: [PromiseBody] = []

    init(_ promises: [PromiseCheck], explainedBy findings: [FindingBody]) {
        let problems: [FindingBody] = findings.filter { !$0.isNote }
        var unused = Set<Int>(problems.indices)
        var all: [PromiseCheck.Subject: [PromiseBody]] = [:]
        for promise in promises {
            let causes: [Int] = problems.indices.filter { promise.isBroken(by: problems[$0]) }
            unused.subtract(causes)
            all[promise.subject, default: []].append(Self.row(promise, causes.map { problems[$0] }))
        }
        // A finding without a row, such as one of a node's disk, must still reach the verdict.
        let rest = Dictionary(grouping: unused.sorted().map { problems[$0] }, by: \.promise)
        for (subject, causes) in rest {
            let general: PromiseCheck =
                promises.first {
                    $0.subject == subject && $0.name == nil && $0.observation == .holds
                }
                ?? PromiseCheck(subject, nil, .holds, "")
            all[subject]?.removeAll { $0.name == nil && $0.kind == .kept }
            all[subject, default: []].append(Self.row(general, causes))
        }
        rows = PromiseCheck.Subject.allCases.flatMap { Self.bounded(all[$0] ?? []) }
    }

    private static func row(_ promise: PromiseCheck, _ causes: [FindingBody]) -> PromiseBody {
        let state: PromiseBody.State =
            switch promise.observation {
            case _ where !causes.isEmpty: .broken
            case .holds: .kept
            case .fails: .recovering
            case .unknown: .unknown
            }
        return PromiseBody(
            subject: promise.subject.rawValue,
            name: promise.name,
            state: state,
            wanted: promise.subject.wanted,
            seen: promise.observation == .fails
                ? promise.seen : causes.first?.summary ?? promise.seen,
            ageSeconds: max(.zero, promise.age) / .seconds(1),
            findings: Set(causes.map(\.code)).sorted()
        )
    }

    /// Puts the worst rows first, and folds those above the limit into the worst of them.
    private static func bounded(_ rows: [PromiseBody]) -> [PromiseBody] {
        let sorted: [PromiseBody] = PromiseBody.State.allCases.reversed().flatMap { state in
            rows.filter { $0.kind == state }
        }
        guard sorted.count > rowLimit + 1 else { return sorted }
        let rest: ArraySlice<PromiseBody> = sorted[rowLimit...]
        var last: PromiseBody = sorted[rowLimit]
        last.name = nil
        last.count = rest.count
        last.seen = "\(rest.count) more rows are not shown. The worst: \(last.seen)"
        last.ageSeconds = rest.map(\.ageSeconds).max() ?? 0
        return sorted.prefix(rowLimit) + [last]
    }
}
