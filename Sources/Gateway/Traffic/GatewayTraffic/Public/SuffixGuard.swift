// SPDX-License-Identifier: Apache-2.0

import ServiceRouting
import Wire

/// Gives `PREFIX.SUFFIX` the guards of `PREFIX`, and `PAGE` those of `PAGE.html`, beside its own.
///
/// Rails and folders serve `/admin` and `/admin.html` as one page. A refusal of the other spelling
/// would break `/admin.css`, so the request keeps its service and rules, and gets only the guards.
struct SuffixGuard: Sendable {
    /// Another spelling of a guarded prefix, in lower case.
    private enum Spelling: Sendable {
        case anySuffix(of: LoosePath)
        case withoutHTML(LoosePath)

        func covers(_ path: LoosePath) -> Bool {
            switch self {
            case .anySuffix(let stem): path.addsSuffix(to: stem)
            case .withoutHTML(let page): path == page
            }
        }
    }

    private let spelling: Spelling
    /// The route that the path has by whole segments.
    private let plain: SiteRoute
    /// `nil` if both have a login of their own, so that no request can pass both.
    let route: SiteRoute?

    /// `routes` are those of one host, the longest prefix first; `make` adds rules to a prefix's.
    static func all(
        among routes: [SiteRoute],
        make: (String, [PublicSettings.PlacedRule]) -> SiteRoute
    ) -> [SuffixGuard] {
        var found: [SuffixGuard] = []
        for guarded in routes where guarded.policy.isGuarded && !guarded.prefix.isEmpty {
            guard let stem = guarded.loose?.lowercased else { continue }
            let parent: SiteRoute? = routes.first {
                ProxyPath.isBelow(guarded.prefix + ".", $0.prefix)
            }
            var others: [(SiteRoute, Spelling)] = routes.filter {
                $0 === parent || $0.loose?.lowercased.addsSuffix(to: stem) == true
            }.map { ($0, .anySuffix(of: stem)) }
            if let page = stem.withoutHTML {
                others += routes.filter { $0.loose.map { page.isBelow($0.lowercased) } == true }
                    .map { ($0, .withoutHTML(page)) }
            }
            for (plain, spelling) in others where plain.leadsToApplication(of: guarded) {
                let added = rules(of: guarded.policy, for: plain.policy, at: spelling)
                guard added?.isEmpty != true else { continue }
                let route: SiteRoute? = added.map { make(plain.prefix, $0) }
                found.append(SuffixGuard(spelling: spelling, plain: plain, route: route))
            }
        }
        return found
    }

    /// `path` is in lower case.
    func covers(_ path: LoosePath, of route: SiteRoute) -> Bool {
        plain === route && spelling.covers(path)
    }

    /// The rules that give `plain` the guards of `guarded`; `nil` if it would lose one of its own.
    private static func rules(of guarded: SitePolicy, for plain: SitePolicy, at spelling: Spelling)
        -> [PublicSettings.PlacedRule]?
    {
        var added: [PublicSettings.PlacedRule] = []
        for (key, wanted) in guarded.guards where plain.guards[key] != wanted {
            // A rule for the other spelling has the last word.
            let own: LoosePath? = plain.sources[key].flatMap { LoosePath($0.prefix) }
            guard own.map({ spelling.covers($0.lowercased) }) != true,
                let place = guarded.sources[key]
            else { continue }
            var rule = SiteRule()
            rule.isIntended = guarded.admitsProxies
            switch (wanted, plain.guards[key]) {
            case (.networks(let one), .networks(let other)?): rule.allowed = common(one, other)
            case (.denied, _): rule.denied = guarded.denied
            case (.limits, _): rule.rateLimits = guarded.rateLimits
            case (_, .some): return nil
            case (.networks(let all), nil): rule.allowed = all
            case (.passwords(let file), nil): rule.passwords = file
            case (.hidden, nil): rule.answer = .some(guarded.answer)
            case (.login(let server), nil):
                rule.login = server
                rule.loginHeaders = guarded.loginHeaders
                rule.loginHost = .some(guarded.loginHost)
            }
            added.append((place, rule))
        }
        return added
    }

    /// The networks of the addresses that are in both lists.
    private static func common(_ one: [NetworkPrefix], _ other: [NetworkPrefix]) -> [NetworkPrefix]
    {
        func within(_ inner: [NetworkPrefix], _ outer: [NetworkPrefix]) -> [NetworkPrefix] {
            inner.filter { own in outer.contains { $0.bits <= own.bits && $0.contains(own.address) }
            }
        }
        return within(one, other) + within(other, one)
    }
}

extension SiteRoute {
    /// Whether the requests of this route reach the other's application, with paths of one form.
    fileprivate func leadsToApplication(of other: SiteRoute) -> Bool {
        key != nil && key?.service == other.key?.service && policy.answer == nil
            && policy.strippedPrefix == other.policy.strippedPrefix
    }
}
