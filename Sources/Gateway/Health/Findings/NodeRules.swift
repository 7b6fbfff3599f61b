// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import MemberTraits
import TextForms

/// Finds what is full, failing or slow at one node.
enum NodeRules {
    /// The health score from which a node does badly.
    static let poorHealth = 3
    /// With no more free descriptors than these, some connections already fail.
    private static let spareDescriptors: UInt64 = 4

    static func findings(_ node: NodeFacts) -> [FindingBody] {
        [
            JoinRules.findings(node), address(node), ownState(node), packets(node),
            descriptors(node), memory(node),
            certificate(node), messages(node), notificationOrder(node), reload(node),
            restart(node), accessLog(node), buffer(node), refusedGateways(node),
            node.apiFailures.map { [$0.finding(at: node.name)] } ?? [],
            node.refusedTokens.map { $0.finding(at: node.name) },
            QueueRules.unannounced(node), QueueRules.ofDisk(node), QueueRules.overdueJobs(node),
            QueueRules.shortLeases(node), CertificateRules(node).all,
            node.storage.map { StorageRules($0, node).all } ?? [], TrafficRules(node: node).own,
        ].flatMap { $0 }
    }

    /// What the node cannot know at the moment, a sentence each.
    static func unchecked(_ node: NodeFacts) -> [String] {
        var gaps: [String] = uncheckedWork(node)
        if node.joinState == .leaving { gaps.append("\(node.name) is leaving its cluster.") }
        // In its first seconds, a node that others reject has no finding yet.
        let isEarly: Bool = node.joinState == .searching && node.uptime <= JoinRules.joinTime
        if node.joinState == .first || isEarly && node.knowsMembers,
            let failure = node.joinFailures.first
        {
            gaps.append(
                "\(node.name) is alone: it is the first node, or cut off from the others. "
                    + "\(failure)."
            )
        }
        return gaps
    }

    /// The part of that which matters at other members too.
    static func uncheckedWork(_ node: NodeFacts) -> [String] {
        var gaps = CertificateRules(node).unchecked + ExpectationRules(node: node).unchecked
        gaps += QueueRules.standstills(node)
        if !node.knowsMembers { gaps.append("\(node.name) does not know all members yet.") }
        if let age = node.age {
            gaps.append(
                "\(node.name) is too busy to check itself, or hangs; what it tells is "
                    + "\(roughly(age)) old."
            )
        }
        if !node.droppedTags.isEmpty {
            gaps.append(
                "The tags of \(node.name) leave no room for "
                    + "\(node.droppedTags.map(\.rawValue).inWords), so other members cannot tell "
                    + "what it serves. Shorten its setting meta."
            )
        }
        if node.storage?.isComplete == false {
            gaps.append("The journal of \(node.name) has not told what waits in it.")
        }
        return gaps
    }

    private static func reload(_ node: NodeFacts) -> [FindingBody] {
        guard let reason = node.reload.failure else { return [] }
        return [
            FindingBody(
                .reloadFailed,
                as: node.reload.lacksGuard ? .error : nil,
                of: node.name,
                "\(node.name) could not load "
                    + (node.reload.lacksGuard
                        ? "its settings, and serves a site without their new access rule."
                        : "a setting or certificate; its next start may fail."),
                advice: "On \(node.name), correct this and reload again: \(reason)"
                    + (reason.hasSuffix("?") ? "" : ".")
            )
        ]
    }

    private static func restart(_ node: NodeFacts) -> [FindingBody] {
        guard node.reload.needsRestart else { return [] }
        return [
            FindingBody(
                .restartNeeded,
                of: node.name,
                "\(node.name) has changed settings that are not in force until it restarts.",
                advice:
                    "Restart pingd on \(node.name). Its log line \"reloaded\" names the settings."
            )
        ]
    }

    private static func accessLog(_ node: NodeFacts) -> [FindingBody] {
        guard (node.latest ?? node.counts).lostAccessLines > 0 else { return [] }
        return [
            FindingBody(
                .accessLogFailing,
                of: node.name,
                "\(node.name) loses lines of its access log.",
                advice: "Free the disk of that file, or speed up its reader."
            )
        ]
    }

    private static func buffer(_ node: NodeFacts) -> [FindingBody] {
        guard node.isBufferHanging else { return [] }
        return [
            FindingBody(
                .bufferHangs,
                of: node.name,
                "Uploads and downloads at \(node.name) wait for a disk that does not respond.",
                advice: "On \(node.name), check the disk of TMPDIR, or else of /var/tmp."
            )
        ]
    }

    private static func refusedGateways(_ node: NodeFacts) -> [FindingBody] {
        firstFindings(of: node.refusedGateways.sorted { $0.key < $1.key }) { service, gateways in
            FindingBody(
                .gatewayRefused,
                of: node.name,
                about: service,
                "\(node.name) rejects the clients that \(gateways.inWords) would send to the "
                    + "service \(service).",
                advice: "On \(node.name), add \(gateways.inWords) to service-allow, and reload."
            )
        }
    }

    private static func address(_ node: NodeFacts) -> [FindingBody] {
        guard let address = node.lostAddress else { return [] }
        return [
            FindingBody(
                .addressLost,
                of: node.name,
                "\(node.name) uses the address \(address), which its machine has lost.",
                advice: "Give the machine the address again, or restart pingd with the new one."
            )
        ]
    }

    private static func notificationOrder(_ node: NodeFacts) -> [FindingBody] {
        let delayed: Int = node.delayedAlertmanagers
        guard delayed > 0 else { return [] }
        return [
            FindingBody(
                .nameDelaysAlerts,
                of: node.name,
                "The name \(node.name) sorts before that of \(delayed) "
                    + (delayed == 1 ? "Alertmanager, which waits" : "Alertmanagers, which wait")
                    + " for this node before each notification (15 s by default).",
                advice: "Start it with a --name that sorts last, such as watcher, or with "
                    + "--observe instead of --join."
            )
        ]
    }

    /// The node's own pauses and late answers, which make others look silent.
    ///
    /// Refuted suspicions prove nothing alone: the accuser may have been the one that was cut off.
    private static func ownState(_ node: NodeFacts) -> [FindingBody] {
        var evidence: [String] = []
        let pauses = node.counts.pauses
        let refutations = node.counts.refutations
        let time = recently(node)
        if pauses > 1 {
            evidence.append("It was paused for a second or more, \(pauses) times \(time).")
        }
        let isSick: Bool = node.healthScore >= poorHealth && !node.hasSilentMembers
        if isSick { evidence.append("Its health score is \(node.healthScore); 0 is healthy.") }
        guard !evidence.isEmpty else { return [] }
        let wasForming: Bool = node.sinceForming.map { $0.pauses <= 1 } == true
        let isOver: Bool = !isSick && (wasForming || node.latest?.pauses == 0)
        if refutations > 1 {
            evidence.append("Other members suspected it wrongly \(refutations) times \(time).")
        }
        return [
            FindingBody(
                .selfImpaired,
                as: isOver ? .note : nil,
                of: node.name,
                isOver
                    ? "\(node.name) responded late"
                        + (wasForming ? " while its cluster formed." : " more than 2 min ago.")
                    : "\(node.name) responds late, so it may declare live members dead.",
                advice: "Check the CPU time, the memory and the network of its machine.",
                evidence: evidence
            )
        ]
    }

    private static func packets(_ node: NodeFacts) -> [FindingBody] {
        var findings: [FindingBody] = []
        let time = recently(node)
        let lost = node.counts.packetsOverrun
        if lost > 0 {
            findings.append(
                FindingBody(
                    .packetsLost,
                    as: node.sinceForming?.packetsOverrun == 0 ? .note : nil,
                    of: node.name,
                    "\(node.name) lost \(lost) packets \(time), because it read them too late.",
                    advice: "Give its machine more CPU time, or raise net.core.rmem_max."
                )
            )
        }
        if node.counts.incompatibleMessages > 0 { findings.append(incompatibleVersions(node)) }
        let foreign: UInt64 = unreadable(node.counts)
        if foreign >= 10 { findings.append(foreignPackets(foreign, node)) }
        let dropped =
            node.counts.drops.filter { !isOfLink($0.key) }.reduce(0) { $0 + $1.value } - foreign
        if node.period > .seconds(60), Double(dropped) > node.period / .seconds(1) {
            findings.append(dropping(dropped, node))
        }
        return findings
    }

    private static func incompatibleVersions(_ node: NodeFacts) -> FindingBody {
        let isOver: Bool = node.latest?.incompatibleMessages == 0
        let count: UInt64 = node.counts.incompatibleMessages
        return FindingBody(
            .incompatibleVersions,
            as: isOver ? .note : nil,
            of: node.name,
            "\(node.name) \(isOver ? "ignored" : "ignores") a member with incompatible protocol "
                + (isOver ? "versions, but not in the last 2 min." : "versions."),
            advice: "Start all members with --serf, or none. The member that cannot join has the "
                + "reason in its log.",
            evidence: ["It dropped \(count) messages of that member \(recently(node))."]
        )
    }

    private static func unreadable(_ counts: NodeFacts.Counts) -> UInt64 {
        counts.drops.filter { isForeign($0.key) }.values.reduce(0, +)
    }

    /// A note: the sender is kept out, and a stranger must not decide the verdict.
    private static func foreignPackets(_ count: UInt64, _ node: NodeFacts) -> FindingBody {
        let isOver: Bool = node.latest.map(unreadable) == 0
        return FindingBody(
            .foreignPackets,
            of: node.name,
            "\(node.name) \(isOver ? "got" : "gets") packets with another key or label"
                + (isOver ? ", but not in the last 2 min." : "."),
            advice: "Search its log for \"differs from ours\", which names the sender's address. "
                + "To add that host, use pingctl invite.",
            evidence: ["It could not read \(count) packets and streams \(recently(node))."]
        )
    }

    private static func dropping(_ dropped: UInt64, _ node: NodeFacts) -> FindingBody {
        let reasons = node.counts.drops.sorted {
            ($1.value, $0.key) < ($0.value, $1.key)
        }
        return FindingBody(
            .packetsDropped,
            of: node.name,
            "\(node.name) dropped \(dropped) packets and messages \(recently(node)).",
            advice: "To see the senders in its log, start it with --log-level debug.",
            evidence: reasons.prefix(3).map { "\($0.key): \($0.value)." }
        )
    }

    /// Whether a drop follows from a slow or failing link, which has a finding of its own.
    private static func isOfLink(_ reason: String) -> Bool {
        ["unawaited-acks", "packet-socket-error", "stream-timed-out", "stream-dial-failed"]
            .contains(reason)
    }

    /// Whether the reason of a drop means another key or label.
    private static func isForeign(_ reason: String) -> Bool {
        ["label-mismatch", "no-key-fits", "encrypted", "envelope-version"]
            .contains { reason.hasSuffix($0) }
    }

    private static func certificate(_ node: NodeFacts) -> [FindingBody] {
        guard let time = node.certificateTime else { return [] }
        let days = Int(time / .seconds(86_400))
        let isOver = time <= .zero
        return [
            FindingBody(
                .certificateExpires,
                as: isOver ? .error : .warning,
                of: node.name,
                isOver
                    ? "The TLS certificate of \(node.name) has expired; clients do not trust it."
                    : "The TLS certificate of \(node.name) expires in "
                        + (days == 0 ? "less than a day." : days == 1 ? "1 day." : "\(days) days."),
                advice: "Renew the file of --http-tls-cert or --public-cert with its intermediate "
                    + "certificates. Then, on \(node.name): systemctl reload pingd."
            )
        ]
    }

    private static func descriptors(_ node: NodeFacts) -> [FindingBody] {
        var findings: [FindingBody] = []
        if let open = node.openDescriptors, let limit = node.maximumDescriptors, limit > 0,
            open > limit / 5 * 4
        {
            let isExhausted: Bool = open + spareDescriptors >= limit
            findings.append(
                FindingBody(
                    .descriptorsLow,
                    as: isExhausted ? .error : .warning,
                    of: node.name,
                    "\(node.name) has \(open) open file descriptors; the limit is \(limit)."
                        + (isExhausted ? " New connections and checks of services fail." : ""),
                    advice: "Lower http-max-connections, or raise LimitNOFILE of the service."
                )
            )
        }
        let refused = node.counts.refusedConnections
        if refused > 0 {
            findings.append(
                FindingBody(
                    .connectionsRefused,
                    of: node.name,
                    "\(node.name) rejected \(refused) HTTP connections \(recently(node)).",
                    advice: "Check that clients close unused connections, or raise "
                        + "http-max-connections or public-max-connections."
                )
            )
        }
        return findings
    }

    private static func memory(_ node: NodeFacts) -> [FindingBody] {
        let cut: UInt64 = node.counts.cutConnections
        guard cut > 0 else { return [] }
        return [
            FindingBody(
                .downloadsCut,
                as: node.latest?.cutConnections == 0 ? .note : nil,
                of: node.name,
                "\(node.name) cut off slow downloads on \(cut) of its connections "
                    + "\(recently(node)), for lack of memory.",
                advice: "Give it more memory, or serve large files from a folder at the gateway "
                    + "itself, which takes the least."
            )
        ]
    }

    private static func messages(_ node: NodeFacts) -> [FindingBody] {
        var findings: [FindingBody] = []
        let waiting = node.waitingMessages
        if waiting > 1_000 {
            findings.append(
                FindingBody(
                    .messagesWaiting,
                    of: node.name,
                    "\(waiting) messages wait to be sent at \(node.name).",
                    advice: "Send less, or check the members that accept messages slowly."
                )
            )
        }
        let failed = node.counts.failedCopies
        let copies = node.counts.sentCopies + failed
        if failed >= 10, failed > copies / 10 {
            let isOver: Bool = node.latest?.failedCopies == 0
            findings.append(
                FindingBody(
                    .messagesFailing,
                    as: isOver ? .note : .warning,
                    of: node.name,
                    "\(failed) of \(copies) messages from \(node.name) failed \(recently(node))."
                        + (isOver ? " No message has failed in the last 2 min." : ""),
                    advice: "See the results in the responses to the senders, and pingctl members."
                )
            )
        }
        return findings
    }

    /// `in the last 10 min`.
    static func recently(_ node: NodeFacts) -> String {
        "in the last \(max(1, Int((node.period / .seconds(60)).rounded()))) min"
    }
}
