// SPDX-License-Identifier: Apache-2.0

import ServiceRouting
import TextForms

/// Judges the rules of sites together.
///
/// A site must come back after an upgrade. So some faults are only `flaws`, which `status` and
/// `--check-config` report, and with which a node starts. It closes their ways around a guard.
package struct SiteRuleCheck {
    /// Browsers give up after as many.
    private static let redirectLimit: Int = 20

    private let settings: PublicSettings
    private let rules: [PublicSettings.PlacedRule]
    /// The named hosts for which the rules of each name hold.
    private var covered: [String: [String]] = [:]

    package init(_ settings: PublicSettings) {
        self.settings = settings
        rules = settings.rules.sorted { $0.key.text < $1.key.text }.map { ($0, $1) }
        for host in settings.namedHosts {
            for name in settings.ruleNames(of: host) { covered[name, default: []].append(host) }
        }
    }

    /// The first reason to refuse the settings.
    package var fault: SiteFault? {
        rules.lazy.compactMap(fault).first ?? GuardBypass(settings).refused
    }

    /// The faults with which a node still starts.
    package var flaws: [SiteFault] {
        GuardBypass(settings).closed + rules.flatMap(openIndexes) + rules.compactMap(flaw)
    }

    /// The guards of hosts that a service may announce and none has; the host may be mistyped.
    var awaited: [SiteFault] {
        rules.compactMap { place, rule in
            guard !place.host.hasPrefix("*"), settings.takesAnnouncement(of: place.host),
                let key = SiteRuleKey.allCases.first(where: { rule.siteGuard(of: $0) != nil }),
                !protectsAnything(key, at: place)
            else { return nil }
            return SiteFault(
                unlessIntended: place,
                key,
                in: settings,
                "the key \(key.rawValue) of \(place.text) protects nothing yet",
                remedy: "correct the host, unless a service is going to announce it"
            )
        }
    }

    /// The first flaw of a guard that the `running` settings do not have.
    package func newFlawOfGuard(beside running: PublicSettings) -> SiteFault? {
        let found: [SiteFault] = flaws.filter(\.key.isOfGuard)
        guard !found.isEmpty else { return nil }
        let known: [SiteFault] = SiteRuleCheck(running).flaws.filter(\.key.isOfGuard)
        let (ways, idle) = (Set(known.compactMap(\.way)), known.filter { $0.way == nil })
        return found.first { !($0.way.map(ways.contains) ?? idle.contains($0)) }
    }

    /// Whether a rule applies to anything that is served, or that a service may announce.
    package func serves(_ place: SitePlace) -> Bool {
        if settings.takesAnnouncement(of: place.host) { return true }
        let hosts: [String] = hosts(of: place)
        let isServed: Bool = hosts.contains { host in
            settings.servingName(of: host).flatMap { settings.redirects[$0] } != nil
                || settings.publications(of: host).contains { place.overlaps($0.prefix) }
        }
        return isServed
            || hosts.lazy.flatMap { settings.rulesByHost[$0] ?? [] }.contains {
                $0.rule.answer?.map { _ in true } == true && place.overlaps($0.place.prefix)
            }
    }

    /// The host of a rule, and the named hosts for which it holds.
    private func hosts(of place: SitePlace) -> [String] {
        [place.host] + (covered[place.host] ?? [])
    }

    /// Whether a login server is asked about any request of the place.
    private func isAsked(_ place: SitePlace) -> Bool {
        let others: [PublicSettings.PlacedRule] =
            settings.rules(of: place.host)
            + (covered[place.host] ?? []).flatMap { settings.rulesByHost[$0] ?? [] }
        return others.contains {
            $0.rule.login?.map { _ in true } == true && place.overlaps($0.place.prefix)
        }
    }

    private func fault(at place: SitePlace, _ rule: SiteRule) -> SiteFault? {
        if rule.stripsPrefix == true, place.prefix.isEmpty || !isPublished(place) {
            return SiteFault(
                place: place,
                key: .stripPrefix,
                problem: "\(place.text) is no published prefix, so nothing can be taken off",
                remedy: "give strip-prefix to a prefix of --publish, like example.com/api"
            )
        }
        if let name = rule.requestHeaders.first(where: \.isScriptName), !name.value.isEmpty,
            rule.stripsPrefix != true || name.value != place.prefix
        {
            return SiteFault(
                place: place,
                key: .requestHeader,
                problem: "X-Script-Name can change the path, unless it is the stripped prefix",
                remedy: "give it the prefix of its rule, beside strip-prefix: true"
            )
        }
        if rule.loginHeaders != nil || rule.loginHost != nil, !isAsked(place) {
            let key: SiteRuleKey = rule.loginHeaders != nil ? .authHeaders : .authHost
            return SiteFault(
                place: place,
                key: key,
                problem: "\(place.text) has \(key.rawValue), but asks no login server",
                remedy: "add auth, like auth: login/verify"
            )
        }
        return circle(at: place, rule, isTolerated: false)
    }

    private func flaw(at place: SitePlace, _ rule: SiteRule) -> SiteFault? {
        let idle: SiteRuleKey? = SiteRuleKey.allCases.first {
            rule.siteGuard(of: $0) != nil && !protectsAnything($0, at: place)
        }
        if let idle, !settings.takesAnnouncement(of: place.host) {
            return SiteFault(
                unlessIntended: place,
                idle,
                in: settings,
                "the key \(idle.rawValue) of \(place.text) protects nothing that is published",
                remedy: "use a host and a path of --publish"
            )
        }
        return circle(at: place, rule, isTolerated: true) ?? variable(at: place, rule)
    }

    /// Finds the hosts at which the path of a folder lacks a guard of its `index.html`.
    private func openIndexes(at place: SitePlace, _ rule: SiteRule) -> [SiteFault] {
        guard let folder = place.folderOfIndex else { return [] }
        return Set(hosts(of: place)).sorted().compactMap { host in
            let policy: SitePolicy = .of(host, folder, in: settings)
            let index: SitePolicy = .of(host, place.prefix, in: settings)
            let missing: SiteRuleKey? = SiteRuleKey.allCases.first {
                index.sources[$0] == place && index.guards[$0] != nil
                    && policy.guards[$0] == nil
            }
            guard let missing, policy.answer == nil else { return nil }
            var fault = SiteFault(
                unlessIntended: place,
                missing,
                in: settings,
                "\(host + folder)/ leads around the key \(missing.rawValue) of \(place.text)",
                remedy: "protect \"\(host + folder)\" instead"
            )
            fault?.way = SitePlace(host + place.prefix).map {
                OpenWay(place: $0, isOpenItself: false)
            }
            return fault
        }
    }

    /// Whether a guard keeps visitors from an application, or from the answer of another rule.
    private func protectsAnything(_ key: SiteRuleKey, at place: SitePlace) -> Bool {
        // A status for a whole host is what that host serves.
        if key == .respond, place.prefix.isEmpty { return true }
        return hosts(of: place).contains { host in
            // A refusal gives way to a longer prefix that is published.
            settings.publication(of: host, place.prefix) != nil
                || key != .respond
                    && settings.publications(of: host).contains { place.covers(path: $0.prefix) }
                || settings.rules(of: host).contains { other, rule in
                    switch rule.answer ?? nil {
                    case nil: false
                    case .redirect?: other.covers(path: place.prefix)
                    case let answer?: !answer.isRefusal && place.overlaps(other.prefix)
                    }
                }
        }
    }

    /// Finds what is left of nginx's variables: `$1` in a redirect, and a word like `$user`.
    private func variable(at place: SitePlace, _ rule: SiteRule) -> SiteFault? {
        func isVariable(_ word: Substring) -> Bool {
            word.count > 1 && word.first == "$"
                && word.dropFirst().allSatisfy { $0.isLowercase || $0.isNumber || $0 == "_" }
        }
        var found: (key: SiteRuleKey, what: String)?
        if case .redirect(let target)?? = rule.answer,
            zip(target, target.dropFirst()).contains(where: { $0 == "$" && $1.isNumber })
        {
            found = (.redirect, "the redirect")
        }
        // The value may be a secret.
        for header in rule.requestHeaders
        where header.value.split(whereSeparator: " =,".contains).contains(where: isVariable) {
            found = (.requestHeader, "the header \(header.name)")
        }
        guard let found else { return nil }
        return SiteFault(
            unlessIntended: place,
            found.key,
            in: settings,
            "\(found.what) of \(place.text) has a placeholder, which pingd does not fill in",
            remedy: "write fixed text"
        )
    }

    /// A circle through a `*` that is not published is tolerated, since 0.9.0 starts with it.
    private func circle(at place: SitePlace, _ rule: SiteRule, isTolerated: Bool) -> SiteFault? {
        guard case .redirect?? = rule.answer, let circle = circle(from: place) else { return nil }
        let isNew: Bool =
            settings.rulesByHost[Publication.anyHost] != nil
            && circle.contains { settings.servingName(of: $0.part(before: "/")) == nil }
        guard isNew == isTolerated else { return nil }
        return SiteFault(
            unlessIntended: place,
            .redirect,
            in: settings,
            "\(place.text) is redirected in a loop (\(circle.joined(separator: " to ")))",
            remedy: "use another target, or give the target redirect: off"
        )
    }

    private func isPublished(_ place: SitePlace) -> Bool {
        hosts(of: place).contains {
            settings.publication(of: $0, place.prefix)?.prefix == place.prefix
        }
    }

    /// The places of redirects that never end, up to the first that comes again.
    private func circle(from start: SitePlace) -> [String]? {
        var (host, path): (String, String) = (start.host, start.prefix)
        var visited: [String] = []
        while visited.count < Self.redirectLimit, !visited.contains(host + path) {
            visited.append(host + path)
            let answer: SiteAnswer? = SitePolicy.of(host, path, in: settings).answer
            if case .redirect(let target) = answer {
                let url: WebAddress? = WebAddress(target)
                let authority: HostPort? = url.map { HostPort(authority: $0.authority) }
                // Another port may be another server.
                guard authority?.port.map(ownPorts.contains) != false else { return nil }
                if let other = authority.map({ HostName.canonical($0.host) }), other != host {
                    // A host that only `*` matches may be another server, too.
                    let names: [String] = Publication.names(for: other).filter {
                        settings.rulesByHost[$0] != nil || settings.servingName(of: $0) == $0
                    }
                    guard names.contains(where: { $0 != Publication.anyHost }) else { return nil }
                    host = other
                }
                path = Self.resolved((url?.path ?? target[...]).part(before: "?").part(before: "#"))
            } else if answer == nil, let other = settings.redirect(of: host) {
                host = other.host
            } else {
                return nil
            }
        }
        return visited + [host + path]
    }

    private var ownPorts: [String] {
        ["80", "443"] + settings.listeners.compactMap { HostPort(authority: "\($0.address)").port }
    }

    /// The path without its dot segments, as a browser asks for it.
    private static func resolved(_ path: String) -> String {
        var kept: [String] = []
        for segment in path.parts(separatedBy: "/") where segment != "." {
            if segment != ".." { kept.append(segment) } else if kept.count > 1 { kept.removeLast() }
        }
        return kept.joined(separator: "/")
    }
}
