// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI

/// How each finding is judged: its severity, its promise, and the findings that hide it.
extension FindingCode {
    /// From where a kind of finding can be seen.
    package enum Viewpoint: Sendable {
        /// At a member: `status` and `doctor`.
        case inside
        /// In the members' answers to a stranger: `inspect` and the observer.
        case outside
    }

    /// A finding that explains another one.
    enum Cause: Hashable, Sendable {
        /// A finding of any severity about the same member.
        case finding(FindingCode)
        /// An error about the same member; a warning of that code has no effects yet.
        case error(FindingCode)
        /// A finding about any member, whose effects the other members see.
        case atAnyMember(FindingCode)
    }

    /// What the catalogue says of one code.
    struct Row: Sendable {
        let severity: Severity
        let viewpoints: [Viewpoint]
        let causes: [Cause]

        init(_ severity: Severity, from viewpoints: [Viewpoint] = [.inside], causes: [Cause] = []) {
            self.severity = severity
            self.viewpoints = viewpoints
            self.causes = causes
        }
    }

    private static let networkFaults: [FindingCode] = [
        .udpBlocked, .tcpBlocked, .oneWay, .unreachable, .lossyLink, .slowLink, .mtuBlackHole,
        .isolated,
    ]

    /// Whether every node finds this by itself, from gossip, so that no member has to tell it.
    var isSeenByAll: Bool {
        switch self {
        case .flapping, .crashLoop, .siteDown, .serviceDown, .instanceFailing, .checkRedirected,
            .newAddressFailing, .nameNotResolving, .addressesUnused, .recordRefused:
            true
        default: false
        }
    }

    /// Whether the cause lies with the finding's subject, whichever member has run into it.
    var isCausedBySubject: Bool {
        [
            .serviceMissing, .serviceHanging, .requestsFailing, .visitorsUnserved,
            .certificateImpossible,
        ].contains(self)
    }

    /// Whether the finding is about a member that has left, which later members do not know.
    package var isOfAbsentMember: Bool { self == .holderAway || self == .redundancyLost }

    /// The kind of promise that such an error or warning breaks.
    var promise: PromiseCheck.Subject {
        switch self {
        case .processEnded, .unresponsive, .oneWay, .unreachable, .flapping, .crashLoop, .otherKey,
            .otherLabel, .nameClaimed, .wrongAddress, .reportedByOthers, .notReturned, .unexplained,
            .isolated, .memberSuspect, .memberFailed, .notJoined, .split, .viewsDiffer,
            .partialView:
            .members
        case .siteDown, .visitorsUnserved, .sitesDiffer, .siteMissing, .hostnameUnserved,
            .ruleIneffective,
            .certificateFailing, .certificateImpossible, .certificateUntrusted:
            .site
        case .serviceDown, .serviceMissing, .serviceCrashing, .serviceHanging, .instanceFailing,
            .instanceFlapping, .instanceExpired, .standbyFailing, .requestsFailing,
            .newAddressFailing, .nameNotResolving, .recordRefused, .serviceUnguarded,
            .fileUnreadable:
            .service
        case .queueWithoutWorker, .queueBehind, .queueFilling, .jobsFailing, .jobsDead,
            .jobsOnOneDisk, .holderAway, .holderSick, .jobsDamaged, .noHolder, .queuePaused,
            .jobOverdue, .leaseTooShort:
            .queue
        case .redundancyLost: .redundancy
        default: .nodes
        }
    }

    /// The usual severity; a rule may know better, as for a member that is dead.
    package var severity: Severity { row.severity }

    /// Returns the codes that can be found from there.
    package static func codes(from viewpoint: Viewpoint) -> Set<String> {
        Set(allCases.filter { $0.row.viewpoints.contains(viewpoint) }.map(\.rawValue))
    }

    var row: Row {
        switch self {
        case .processEnded: Row(.warning)
        case .unresponsive: Row(.warning)
        case .udpBlocked: Row(.warning, from: [.inside, .outside], causes: [.error(.addressLost)])
        case .tcpBlocked: Row(.warning, causes: [.error(.addressLost), .error(.descriptorsLow)])
        case .oneWay: Row(.warning, causes: [.error(.addressLost)])
        case .unreachable: Row(.warning, from: [.inside, .outside], causes: [.error(.addressLost)])
        case .lossyLink: Row(.warning, causes: [.error(.addressLost)])
        case .slowLink: Row(.warning, causes: [.error(.addressLost)])
        case .mtuBlackHole: Row(.warning, causes: [.error(.addressLost)])
        case .flapping: Row(.warning)
        case .crashLoop: Row(.warning)
        case .messagesStuck: Row(.warning)
        case .otherKey: Row(.warning)
        case .otherLabel: Row(.warning)
        case .nameClaimed: Row(.error, from: [.inside, .outside])
        case .wrongAddress: Row(.warning, from: [.inside, .outside])
        case .reportedByOthers: Row(.warning)
        case .notReturned: Row(.warning)
        case .unexplained: Row(.warning)
        case .isolated: Row(.error, causes: [.error(.addressLost)])
        case .incompatibleVersions: Row(.error)
        case .detour: Row(.warning)
        case .noRoute: Row(.warning, causes: [.error(.descriptorsLow)])
        case .memberSuspect: Row(.warning, from: [.inside, .outside])
        case .memberFailed: Row(.error, from: [.inside, .outside])
        case .linkBroken: Row(.warning, from: [.outside])
        case .findingsMissing, .notRecovering: Row(.warning)
        case .redundancyLost:
            Row(.warning, from: [.inside, .outside], causes: [.atAnyMember(.isolated)])
        case .siteDown: Row(.error, causes: [.atAnyMember(.isolated)])
        case .visitorsUnserved, .siteMissing, .hostnameUnserved: Row(.warning)
        case .serviceDown: Row(.error, from: [.inside, .outside])
        case .instanceFailing: Row(.warning, from: [.inside, .outside])
        case .instanceFlapping, .instanceExpired, .standbyFailing, .requestsFailing: Row(.warning)
        case .serviceMissing, .ruleIneffective: Row(.error)
        case .serviceCrashing, .serviceHanging, .sitesDiffer, .serviceUnguarded: Row(.warning)
        case .checkRedirected, .instanceDrained, .siteInMaintenance, .queuePaused: Row(.note)
        case .newAddressFailing, .nameNotResolving, .fileUnreadable: Row(.warning)
        case .addressesUnused, .requestsUnsuccessful: Row(.note)
        case .recordRefused: Row(.warning)
        case .queueWithoutWorker, .queueBehind, .queueFilling, .jobsFailing, .jobsDead:
            Row(.warning)
        case .jobsOnOneDisk, .noHolder, .jobsDamaged, .jobOverdue, .leaseTooShort: Row(.warning)
        case .holderAway: Row(.warning, causes: [.finding(.holderSick)])
        case .holderSick: Row(.warning)
        case .holderUnannounced: Row(.note)
        case .notJoined: Row(.warning, causes: [.finding(.nameClaimed)])
        case .selfImpaired: Row(.warning, causes: Self.networkFaults.map(Cause.finding))
        case .addressLost: Row(.error)
        case .nameDelaysAlerts: Row(.warning)
        case .journalFailing: Row(.error)
        case .journalOfOtherMember, .journalRestored: Row(.warning)
        case .restartNeeded: Row(.note)
        case .reloadFailed, .accessLogFailing, .bufferHangs, .gatewayRefused: Row(.warning)
        case .consumerBehind, .consumerStuck: Row(.warning)
        case .messagesLost: Row(.error)
        case .messagesUnread, .messagesDamaged: Row(.warning)
        case .inboxFull: Row(.warning)
        case .outboxBlocked: Row(.warning)
        case .messagesExpired: Row(.warning)
        case .outboxFilling: Row(.warning)
        case .deadLetters: Row(.warning)
        case .messagesWaiting: Row(.warning)
        case .messagesFailing: Row(.warning)
        case .descriptorsLow: Row(.warning)
        case .downloadsCut: Row(.warning)
        case .connectionsRefused: Row(.warning, causes: [.error(.descriptorsLow)])
        case .certificateExpires, .certificateFailing, .certificateImpossible: Row(.warning)
        case .certificatesUnshared, .certificateFiles, .certificateUntrusted: Row(.warning)
        case .apiFailing:
            Row(
                .warning,
                causes: [.messagesFailing, .requestsFailing, .journalFailing].map(Cause.finding)
            )
        case .tokenRefused: Row(.warning)
        case .packetsLost: Row(.warning)
        case .packetsDropped: Row(.warning)
        case .foreignPackets:
            Row(.note, causes: [.atAnyMember(.otherKey), .atAnyMember(.otherLabel)])
        case .split: Row(.error, from: [.outside])
        case .viewsDiffer: Row(.warning, from: [.inside, .outside])
        case .partialView: Row(.warning)
        case .clockOff: Row(.warning)
        case .versionsDiffer: Row(.note)
        case .memberTooOld: Row(.error)
        case .silencesDiffer: Row(.warning, from: [.outside])
        case .ringsDiffer: Row(.warning, from: [.outside])
        case .instanceLost: Row(.error, from: [.outside])
        case .heartbeatOld: Row(.warning, from: [.outside])
        case .foreignInstances: Row(.warning, from: [.outside])
        case .instanceWithoutMember: Row(.warning, from: [.outside])
        case .instancesNotActive: Row(.warning, from: [.outside])
        case .partitionsUnavailable: Row(.error, from: [.outside])
        }
    }
}
