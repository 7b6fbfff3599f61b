// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import GatewayCluster
import GatewayRequests
import GatewayTraffic
import MemberTraits
package import Memberlist
import Reactor
import Synchronization
import Wire

/// Keeps what this node has found last: for its tag, for other members, and for its metrics.
package final class OwnFindings: Sendable {
    private struct State: Sendable {
        var findings: [FindingBody] = []
        var verdict: Verdict = .unknown
        var shared = SharedFindings()
        var latest: SelfCheck.Result?
        /// When this node first found each of the present problems.
        var starts: [FindingCause: String] = [:]
        var openPromises = OpenPromises()
        var summaries = TroubleSummaries()
        var tagChange: Instant?
        var isWithholding: Bool = false
    }

    /// A tag that does not get worse stays this long for each member.
    ///
    /// So findings that come and go at all members cannot crowd out the gossip about failures.
    private static let tagTime: Duration = .milliseconds(300)

    let selfCheck: SelfCheck
    private let inquiry: RosterInquiry
    private let editor: MetadataEditor
    private let version: String
    /// Whether the latest self-check that other members have asked for has succeeded.
    private let calls = SharedTask<Bool>(for: .milliseconds(500))
    private let state = Mutex(State())

    init(_ selfCheck: SelfCheck, inquiry: RosterInquiry, version: String) {
        self.version = version
        self.inquiry = inquiry
        self.selfCheck = selfCheck
        editor = selfCheck.editor
    }

    /// Whether the last self-check has left something to watch.
    var isTroubled: Bool {
        state.withLock { !$0.shared.unchecked.isEmpty || $0.findings.contains { !$0.isNote } }
            || editor.present.findings ?? .nothing != .nothing
    }

    /// Whether the last self-check has found only the load of a large cluster that forms.
    var isLoadedByJoins: Bool { state.withLock(\.isWithholding) }

    /// The result of the last self-check; `nil` before the first.
    var latest: SelfCheck.Result? { state.withLock(\.latest) }

    var hasInstances: Bool { editor.present.services != nil }

    /// Checks the node, and tells the cluster if the causes of its findings have changed.
    func runSelfCheck() async throws(Problem) -> SelfCheck.Result {
        var found = try await selfCheck.run()
        found.openPromises = state.withLock(\.openPromises)
        let now = UnixTime.now.milliseconds
        let assessment = found.assessment
        let findings = assessment.findings
        selfCheck.history.release(assessment.spare)
        inquiry.begin(isMissingMember: assessment.isMissingMember)
        state.withLock { state in
            let time = Timestamp.rfc3339(unixMilliseconds: now)
            let starts = findings.map { ($0.cause, state.starts[$0.cause] ?? time) }
            state.starts = Dictionary(starts) { first, _ in first }
            let passed: Duration = state.latest.map { found.time - $0.time } ?? .zero
            state.openPromises.update(with: assessment, after: passed)
            state.summaries.update(with: findings, at: found.time)
            state.latest = found
            state.verdict = assessment.verdict
            state.findings = Self.dated(findings, by: state.starts)
            state.shared = SharedFindings(
                state.findings,
                recovering: assessment.recovering,
                of: found.node,
                isAlive: found.members.isAlive,
                at: now
            )
            state.shared.version = version
            state.shared.incarnation = found.report.incarnation
            let tag = FindingTag(state.shared, toldBy: found.report.name)
            let withholds: Bool = Self.withholds(state.shared, by: found.node)
            state.isWithholding = withholds && found.node.knowsMembers
            if !withholds {
                announce(tag, among: found.roster.byName.count, &state)
            }
            announceSites()
        }
        return found
    }

    /// Gives the findings without a known beginning the time at which this node first had them.
    func dated(_ findings: [FindingBody]) -> [FindingBody] {
        Self.dated(findings, by: state.withLock(\.starts))
    }

    private static func dated(_ findings: [FindingBody], by starts: [FindingCause: String])
        -> [FindingBody]
    {
        findings.map { finding in
            var finding = finding
            if finding.since == nil, !finding.isNote { finding.since = starts[finding.cause] }
            return finding
        }
    }

    /// Whether the findings must wait for the join, or those about load for the cluster to form.
    ///
    /// When hundreds of nodes start at once, each has such findings for some seconds. Telling that,
    /// and then their end, would triple the gossip that all are waiting for.
    private static func withholds(_ shared: SharedFindings, by node: NodeFacts) -> Bool {
        guard node.knowsMembers else { return true }
        return node.isForming && !shared.findings.isEmpty
            && shared.findings.allSatisfy(\.mayComeFromLoad)
    }

    /// A node that has started without the tag gets none; the others ask it each time.
    private func announce(_ tag: FindingTag, among members: Int, _ state: inout State) {
        let now = MonotonicClock.now
        guard let present = editor.present.findings, present != tag else { return }
        let isDue = state.tagChange.map { now - $0 >= Self.tagTime * members } ?? true
        guard isDue || tag.rank > present.rank else { return }
        state.tagChange = now
        changeMetadata { $0[.findings] = tag.value }
    }

    /// Lets the other gateways check themselves against this one.
    private func announceSites() {
        let tag: String? = selfCheck.traffic.sitesTag
        guard editor.present[.sites] != tag else { return }
        changeMetadata { $0[.sites] = tag }
    }

    private func changeMetadata(_ change: (inout OwnMetadata) -> Void) {
        // Only a node that is leaving refuses this.
        try? editor.change(timeout: .seconds(1)) { present in
            var next = present
            change(&next)
            return next
        }
    }

    /// Answers the method `pingd.findings`.
    package func answer(_: [UInt8], _: CallRequest) async throws(CallError) -> [UInt8] {
        let isChecked = await calls.value { [self] in (try? await runSelfCheck()) != nil }
        guard isChecked else { throw .failed("The node could not examine itself.") }
        return state.withLock(\.shared).json
    }

    /// The last self-check; one that is long overdue is never well.
    func metrics(renewedEvery interval: Duration) -> VerdictMetrics {
        state.withLock { state in
            guard let latest = state.latest else {
                return VerdictMetrics(name: selfCheck.access.roster.localName)
            }
            let isOld: Bool = MonotonicClock.now - latest.time > interval * 3
            return VerdictMetrics(
                name: latest.report.name,
                verdict: isOld && state.verdict == .well ? .unknown : state.verdict,
                findings: state.findings,
                members: latest.members,
                summaries: state.summaries
            )
        }
    }
}

extension FindingTag {
    init(_ shared: SharedFindings, toldBy member: String) {
        let level: Level? =
            if shared.findings.contains(where: \.isError) {
                .error
            } else if !shared.findings.isEmpty {
                .warning
            } else {
                shared.unchecked.isEmpty ? nil : .unknown
            }
        self = level.map { .found($0, digest: shared.digest(toldBy: member)) } ?? .nothing
    }
}
