// SPDX-License-Identifier: Apache-2.0

/// What is known of one link.
package struct LinkState: Equatable, Sendable {
    /// `nil` if the link works.
    package var cause: MemberCause?
    /// When the trouble began, in milliseconds since 1970; `nil` if that is not known.
    package var since: Int64?

    package init(_ cause: MemberCause?, since: Int64? = nil) {
        self.cause = cause
        self.since = since
    }

    package static let working = LinkState(nil)
}

/// One cause that explains some failing links.
package struct NetworkFault: Equatable, Sendable {
    package enum Scope: Equatable, Sendable {
        case member(String)
        /// The link between two members that reach the others.
        case pair(Link)
        /// The way between these members, in the order of their names, and the others.
        case group([String])

        /// The members that the fault is about.
        package var members: [String] {
            switch self {
            case .member(let name): [name]
            case .pair(let link): [link.from, link.to]
            case .group(let names): names
            }
        }
    }

    package let scope: Scope
    package let cause: MemberCause
    /// The failing links that it explains, in order; never empty.
    package let links: [Link]
    /// The earliest beginning that one of them has.
    package let since: Int64?
}

/// Explains the failing links of a cluster with the fewest faults.
///
/// A link that is missing from `links` is not known: it speaks neither for nor against a member.
/// Each step removes the links that it explains:
/// 1. A crash loop or a claimed name is a fault of that member, whatever else fails.
/// 2. A member is at fault if nearly all its links fail. Several such members can be one group.
/// 3. Two groups that work within and fail between each other are one partition.
/// 4. A member with several failing links is at fault, and what is left lies between two.
/// 5. Faults that only show over time are those of the member that most others complain of.
package struct Explanation: Sendable {
    /// Troubles that began within this time of each other can have one cause, in milliseconds.
    private static let coincidence: Int64 = 60_000

    package private(set) var faults: [NetworkFault] = []

    private let asker: String
    private let states: [Link: LinkState]
    private var graph: LinkGraph
    private var blamed: Set<String> = []

    /// - Parameters:
    ///   - links: how the links are at present.
    ///   - complaints: causes that show only over time, by the link from the observer.
    ///   - asker: the member that wants to know; of two equal suspects, it is the innocent one.
    package init(links: [Link: LinkState], complaints: [Link: LinkState] = [:], asker: String) {
        self.asker = asker
        states = links
        graph = LinkGraph(links.mapValues { $0.cause == nil })
        blameAccused(in: complaints.filter { [.crashLoop, .nameClaimed].contains($0.value.cause) })
        blameIsolatedMembers()
        while let group = graph.partition(apartFrom: asker) { blame(group: group) }
        while let member = graph.mostFailing(atLeast: 3) { faults.append(take(member)) }
        blamePairs()
        blameAccused(in: complaints)
    }

    // MARK: Members

    private mutating func blameIsolatedMembers() {
        var isolated: [NetworkFault] = []
        let before = graph
        var count: Int
        // A member can become isolated when others are taken out, so there may be several passes.
        repeat {
            count = isolated.count
            for (_, _, _, member) in graph.members.map(rank).sorted(by: >) where isIsolated(member)
            {
                // A member that fails it in another way than most has a fault of its own.
                let odd = isAccused(member) ? [] : commonCause(of: member)?.odd ?? []
                for other in odd where isIsolated(other) { isolated.append(take(other)) }
                isolated.append(take(member))
            }
        } while isolated.count > count
        for cause in MemberCause.allCases {
            let alike = isolated.filter { $0.cause == cause }
            let names = Set(alike.flatMap(\.scope.members))
            // Members that cannot reach each other either are cut off one by one.
            guard cause.isInNetwork, names.count > 1, !before.hasFailure(among: names),
                before.hasSuccess(among: names) || Self.coincide(alike.compactMap(\.since))
            else {
                faults += alike
                continue
            }
            let links = alike.flatMap(\.links).sorted()
            let since = alike.compactMap(\.since).min()
            faults.append(
                NetworkFault(
                    scope: .group(names.sorted()),
                    cause: cause,
                    links: links,
                    since: since
                )
            )
        }
    }

    /// Whether nearly all links of the member fail, and that is its own fault.
    private func isIsolated(_ member: String) -> Bool {
        let failing = graph.failing(member)
        let working = graph.working(member)
        guard !failing.isEmpty, working.count * 4 <= failing.count else { return false }
        if isAccused(member) { return !isOneOfTwo(member) }
        // Only the member's own word is known. It is at fault if most others failed it alike.
        guard working.isEmpty, let (family, odd) = commonCause(of: member) else { return false }
        let alike = failing.subtracting(odd).compactMap { states[Link(from: member, to: $0)] }
        return alike.count > 1 && odd.count * 4 <= failing.count && family != .unresponsive
            && Self.coincide(alike.compactMap(\.since))
    }

    /// The cause that most of the member's own links have, and the members with another one.
    private func commonCause(of member: String) -> (family: MemberCause, odd: [String])? {
        var byFamily: [MemberCause: [String]] = [:]
        for other in graph.failing(member) {
            guard let cause = states[Link(from: member, to: other)]?.cause, !cause.isHearsay
            else { continue }
            byFamily[cause.family, default: []].append(other)
        }
        // If a fault ends between the rounds, the links that were tried again flap.
        if byFamily.count > 1 { byFamily[.flapping] = nil }
        let most = byFamily.max {
            ($0.value.count, $0.key.rawValue) < ($1.value.count, $1.key.rawValue)
        }
        guard let most else { return nil }
        return (most.key, byFamily.filter { $0.key != most.key }.values.joined().sorted())
    }

    private func isAccused(_ member: String) -> Bool {
        graph.failing(member).contains { states[Link(from: $0, to: member)]?.cause != nil }
    }

    /// Whether the member and one other fail with each other, and no third shows which is at fault.
    private func isOneOfTwo(_ member: String) -> Bool {
        guard graph.failing(member).count == 1, let other = graph.failing(member).first else {
            return false
        }
        return states[Link(from: member, to: other)] != nil && graph.working(other).isEmpty
            && graph.failing(other).count == 1
    }

    /// The most failing links first; then the member with the most accusers, and not the asker.
    private func rank(_ member: String) -> (Int, Int, Int, String) {
        let failing = graph.failing(member)
        let accusers = failing.count { states[Link(from: $0, to: member)]?.cause != nil }
        return (failing.count, accusers, member == asker ? 0 : 1, member)
    }

    /// Blames the member for all its failing links.
    private mutating func take(_ member: String) -> NetworkFault {
        let links = failingLinks(graph.failing(member).map { Link(from: $0, to: member) })
        graph.remove(member)
        blamed.insert(member)
        // What others see of a member names its fault better than what it sees of them.
        let seen = links.filter { $0.to == member && states[$0]?.cause?.isHearsay == false }
        let cause = Self.cause(of: (seen.isEmpty ? links : seen).compactMap { states[$0]?.cause })
        return NetworkFault(scope: .member(member), cause: cause, links: links, since: since(links))
    }

    // MARK: Groups and pairs

    private mutating func blame(group: Set<String>) {
        let pairs = group.flatMap { member in
            graph.failing(member).subtracting(group).map { Link(from: $0, to: member) }
        }
        add(.group(group.sorted()), failingLinks(pairs))
    }

    private mutating func blamePairs() {
        for pair in graph.failingPairs {
            let links = failingLinks([pair])
            let cause = Self.cause(of: links.compactMap { states[$0]?.cause })
            let alike = links.filter { states[$0]?.cause == cause }
            add(.pair(alike.first { $0.from == asker } ?? alike.first ?? pair), links)
        }
    }

    private mutating func add(_ scope: NetworkFault.Scope, _ links: [Link]) {
        for link in links { graph.remove(link) }
        let cause = Self.cause(of: links.compactMap { states[$0]?.cause })
        faults.append(NetworkFault(scope: scope, cause: cause, links: links, since: since(links)))
    }

    // MARK: Complaints

    /// Blames the member with the most complaints, until none is left.
    ///
    /// The complaints of a member at fault do not count: from its place, all others look faulty.
    private mutating func blameAccused(in complaints: [Link: LinkState]) {
        let explained = Set(faults.flatMap(\.links).map(\.pair))
        var open = complaints.filter { link, _ in
            !blamed.contains(link.from) && !blamed.contains(link.to)
                && !explained.contains(link.pair)
        }
        while let member = mostAccused(in: open) {
            let own = open.filter { $0.key.touches(member) }
            let seen = own.filter { $0.key.to == member }
            let deciding = seen.isEmpty ? own : seen
            faults.append(
                NetworkFault(
                    scope: .member(member),
                    cause: Self.cause(of: deciding.values.compactMap(\.cause)),
                    links: deciding.keys.sorted(),
                    since: deciding.values.compactMap(\.since).min()
                )
            )
            blamed.insert(member)
            graph.remove(member)
            for link in own.keys { open[link] = nil }
        }
    }

    private func mostAccused(in complaints: [Link: LinkState]) -> String? {
        var scores: [String: Int] = [:]
        var outages: [String: Int] = [:]
        for (link, state) in complaints {
            scores[link.to, default: 0] += 2
            if [.flapping, .notJoined].contains(state.cause) {
                outages[link.from, default: 0] += 1
            }
        }
        // A member that most others lose, or do not know, is at fault itself.
        for (member, count) in outages
        where count > 1 && count * 2 > graph.failing(member).count + graph.working(member).count {
            scores[member, default: 0] += 2 * count - 1
        }
        return scores.max { a, b in
            (a.value, a.key == asker ? 0 : 1, a.key) < (b.value, b.key == asker ? 0 : 1, b.key)
        }?.key
    }

    // MARK: Causes

    /// The directions of these pairs that fail.
    private func failingLinks(_ pairs: [Link]) -> [Link] {
        pairs.flatMap { [$0, $0.reversed] }.filter { states[$0]?.cause != nil }.sorted()
    }

    private func since(_ links: [Link]) -> Int64? { links.compactMap { states[$0]?.since }.min() }

    private static func coincide(_ times: [Int64]) -> Bool {
        let times = times.sorted()
        return zip(times, times.dropFirst()).allSatisfy { $1 - $0 <= coincidence }
    }

    /// The cause that explains the causes of several links best.
    private static func cause(of causes: [MemberCause]) -> MemberCause {
        if let known = [.otherKey, .otherLabel].first(where: causes.contains) { return known }
        let observed = causes.filter { !$0.isHearsay }
        let votes = observed.isEmpty ? causes : observed
        // Heavy loss looks like a block on some links; a block never looks like loss.
        if votes.count(where: { $0 == .lossy }) * 3 >= max(1, votes.count) { return .lossy }
        let most = MemberCause.allCases.max { a, b in
            votes.count { $0 == a } < votes.count { $0 == b }
        }
        // Only the members that get its packets can tell a running member from a silent one.
        let heard: MemberCause? = [.wrongAddress, .oneWay].first(where: votes.contains)
        return (most?.family == .unreachable ? heard : nil) ?? most ?? .unexplained
    }
}

extension MemberCause {
    /// The same value for causes that one fault can give on different links.
    fileprivate var family: MemberCause {
        switch self {
        case .oneWay: .unreachable
        case .otherLabel, .otherKey: .wrongAddress
        default: self
        }
    }
}
