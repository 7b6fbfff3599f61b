// SPDX-License-Identifier: Apache-2.0

/// A key of a rule that has no effect, or not the effect that it promises.
package struct SiteFault: Equatable, Sendable {
    package let place: SitePlace
    package let key: SiteRuleKey
    package let problem: String
    package let remedy: String
    /// The way around a guard, which the gateway closes; `nil` for any other fault.
    package var way: OpenWay?

    /// The problem, with what the gateway does about it.
    package var effect: String { problem + (way == nil ? "" : ", so it is closed with 403") }
}

extension [SiteFault] {
    /// What is reported: the first fault of each place, and at most ten.
    package var reported: [SiteFault] {
        var places: Set<SitePlace> = []
        return Array(filter { places.insert($0.place).inserted }.prefix(10))
    }
}

/// A path at one named host that leads around a guard.
package struct OpenWay: Hashable, Sendable {
    let place: SitePlace
    /// False if `place` is an `index.html` with its guard, and only its folder is open.
    var isOpenItself: Bool = true

    /// The rule that closes it.
    var rule: PublicSettings.PlacedRule {
        var rule = SiteRule()
        rule.answer = .status(403)
        return (place, rule)
    }
}

extension SitePlace {
    /// The path of the folder that serves this place too, because it is its `index.html`.
    var folderOfIndex: String? {
        let name: String = "/index.html"
        return prefix.hasSuffix(name) ? String(prefix.dropLast(name.count)) : nil
    }
}

extension SiteFault {
    /// Makes a fault that the operator may mean; `nil` if the rule says so.
    init?(
        unlessIntended place: SitePlace,
        _ key: SiteRuleKey,
        in settings: PublicSettings,
        _ problem: String,
        remedy: String
    ) {
        guard settings.rules[place]?.isIntended != true else { return nil }
        let meant: String = "if this is meant, give \"\(place.text)\" intended: true"
        self.init(place: place, key: key, problem: problem, remedy: "\(remedy); \(meant)")
    }
}
