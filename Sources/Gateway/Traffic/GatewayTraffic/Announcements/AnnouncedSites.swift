// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayACME
import GatewayCluster
import Reactor
import ServiceRouting
import Synchronization

/// Gives the public listeners their sites: those of the settings, and the hostnames that services
/// announce within `public-domain` (docs/internals/formats.md#hostnames).
final class AnnouncedSites: NodeFeature {
    typealias Claim = HostnameClaims.Claim

    private struct State: Sendable {
        var own = PublicSettings()
        var claims: HostnameClaims
    }

    /// The least time between two rounds; each change builds all sites anew.
    private static let pause: Duration = .milliseconds(100)

    /// Runs when the sites have changed, or what is to be said about them.
    let whenChanged = Hook<Void>()
    private let roster: Roster
    private let route: PublicRoute
    private let certificates: CertificateDriver
    private let survey: SiteSurvey
    private let file: ClaimFile?
    /// Held while the listeners and the certificates take a change, so that none overtakes another.
    private let state: Mutex<State>
    private let refusals = Mutex<[String: AnnouncementCheck.Refusal]>([:])
    private let isFollowing = Atomic<Bool>(false)
    private let news: AsyncStream<Void>
    private let signal: AsyncStream<Void>.Continuation

    init(
        _ route: PublicRoute,
        _ certificates: CertificateDriver,
        _ survey: SiteSurvey,
        file: ClaimFile?
    ) {
        roster = route.proxy.access.roster
        self.route = route
        self.certificates = certificates
        self.survey = survey
        self.file = file
        state = Mutex(State(claims: file?.found ?? HostnameClaims()))
        (news, signal) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
        survey.announcements.withLock { $0.sites = self }
    }

    /// Applies the settings, at the start and at a reload.
    func adopt(_ settings: PublicSettings) {
        state.withLock { state in
            state.own = settings
            apply(state, isReload: true)
        }
        signal.yield()
        guard !settings.domains.isEmpty, !isFollowing.exchange(true, ordering: .relaxed) else {
            return
        }
        Task {
            for await _ in news {
                await follow()
                try? await Task.sleep(for: Self.pause)
            }
        }
    }

    /// Why these settings would take a hostname that is served now off the air by a guard.
    func closing(by settings: PublicSettings) -> AnnouncementCheck.Refusal? {
        let present: PublicSettings = route.given
        return AnnouncementCheck(present.claims, beside: settings).refusals
            .filter { $1.isOfGuard && present.announcedHosts.contains($0) }
            .min { $0.key < $1.key }?.value
    }

    /// Why this gateway's settings would keep these hostnames from being served, by hostname.
    func objections(to wanted: [Claim]) -> [String: String] {
        var present: State = state.withLock { $0 }
        let taken: [Claim] = wanted.filter { present.own.takesAnnouncement(of: $0.host) }
        guard !taken.isEmpty else { return [:] }
        present.claims.add(taken, at: UnixTime.now.milliseconds)
        let hosts = Set<String>(Set(present.claims.owners).intersection(taken).map(\.host))
        return AnnouncementCheck(present.claims, beside: present.own).refusals
            .filter { hosts.contains($0.key) }.mapValues(\.problem)
    }

    func membersChanged() { signal.yield() }
    func stop() { signal.finish() }

    /// Takes the claims of the other gateways first, since theirs may be older.
    private func follow() async {
        guard !route.given.domains.isEmpty else { return }
        let lists: [SiteList] = await survey.otherLists()
        let catalog: ServiceCatalog = roster.servicesSoFar
        change { state in
            for list in lists { state.claims.merge(list.claims) }
            guard catalog.hasCaughtUp else { return }
            let taken: [Claim] = catalog.hostnames.filter {
                state.own.takesAnnouncement(of: $0.host)
            }
            state.claims.add(taken, at: UnixTime.now.milliseconds)
        }
    }

    /// Ends the sites of a service that none of its instances announces; returns their hostnames.
    func retire(_ service: ServiceName) async -> [String] {
        let catalog: ServiceCatalog = roster.servicesSoFar
        guard catalog.isComplete, catalog.unknownMembers(of: service).isEmpty else { return [] }
        var ended: [String] = []
        let now: Int64 = UnixTime.now.milliseconds
        change { ended = $0.claims.retire(service, except: Set(catalog.hostnames), at: now) }
        if !ended.isEmpty { await file?.flush() }
        return ended
    }

    private func change(_ body: (inout State) -> Void) {
        state.withLock { state in
            let former: HostnameClaims = state.claims
            body(&state)
            guard state.claims != former else { return }
            file?.save(state.claims)
            apply(state, isReload: false)
        }
    }

    private func apply(_ state: State, isReload: Bool) {
        let check = AnnouncementCheck(state.claims, beside: state.own)
        var settings: PublicSettings = state.own.adding(check.served)
        settings.claims = state.own.domains.isEmpty ? HostnameClaims() : state.claims
        settings.announcedHosts = Set(check.served.map(\.host))
        var needs: CertificateNeeds = settings.certificateNeeds
        needs.isReload = isReload
        certificates.adopt(needs) { route.adopt(settings, ordered: $0) }
        refusals.withLock { $0 = check.refusals }
        survey.updateNames()
        whenChanged(())
    }

    /// The hostnames within this gateway's domains that instances announce in vain.
    var unserved: [SiteFacts.Unserved] {
        let settings: PublicSettings = route.given
        guard !settings.domains.isEmpty else { return [] }
        let owners = Dictionary(uniqueKeysWithValues: settings.claims.owners.map { ($0.host, $0) })
        let refused: [String: AnnouncementCheck.Refusal] = refusals.withLock { $0 }
        let wanted: [Claim] = roster.servicesSoFar.hostnames.filter {
            settings.takesAnnouncement(of: $0.host)
        }
        // Those that the next round will add are not beyond the limits.
        var next: HostnameClaims = settings.claims
        next.add(wanted, at: UnixTime.now.milliseconds)
        let possible = Set<String>(next.owners.map(\.host))
        return wanted.compactMap { claim in
            let cause: SiteFacts.Unserved.Cause? =
                if let owner = owners[claim.host]?.service, owner != claim.service {
                    .taken(by: owner.text)
                } else if let refusal = refused[claim.host] {
                    .refused(refusal.problem, remedy: refusal.remedy)
                } else if !possible.contains(claim.host) {
                    .limit(each: ServiceOffer.hostnameLimit, all: HostnameClaims.limit)
                } else { nil }
            return cause.map { SiteFacts.Unserved(claim.host, of: claim.service.text, $0) }
        }
    }
}
