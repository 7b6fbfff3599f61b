// SPDX-License-Identifier: Apache-2.0

/// Which pairs of members work and which fail; a pair fails if one of its directions does.
struct LinkGraph: Sendable {
    /// Rounds in which members change sides before a partition is judged.
    private static let rounds: Int = 8

    private var failures: [String: Set<String>] = [:]
    private var successes: [String: Set<String>] = [:]

    /// - Parameter works: whether each link works.
    init(_ works: [Link: Bool]) {
        for (link, isWorking) in works where link.from != link.to {
            for (member, other) in [(link.from, link.to), (link.to, link.from)] {
                if isWorking, works[link.reversed] != false {
                    successes[member, default: []].insert(other)
                } else {
                    failures[member, default: []].insert(other)
                }
            }
        }
    }

    /// The members with a failing link.
    var members: [String] { failures.filter { !$0.value.isEmpty }.map(\.key) }

    var failingPairs: [Link] {
        failures.flatMap { member, others in
            others.filter { member < $0 }.map { Link(from: member, to: $0) }
        }.sorted()
    }

    func failing(_ member: String) -> Set<String> { failures[member] ?? [] }

    func working(_ member: String) -> Set<String> { successes[member] ?? [] }

    func hasFailure(among members: Set<String>) -> Bool {
        members.contains { !failing($0).isDisjoint(with: members) }
    }

    func hasSuccess(among members: Set<String>) -> Bool {
        members.contains { !working($0).isDisjoint(with: members) }
    }

    /// The member with the most failing links, if it has `least` of them.
    func mostFailing(atLeast least: Int) -> String? {
        failures.filter { $0.value.count >= least }
            .max { ($0.value.count, $0.key) < ($1.value.count, $1.key) }?.key
    }

    mutating func remove(_ member: String) {
        for other in failures.removeValue(forKey: member) ?? [] { failures[other]?.remove(member) }
        for other in successes.removeValue(forKey: member) ?? [] {
            successes[other]?.remove(member)
        }
    }

    /// Removes the failure of a pair.
    mutating func remove(_ link: Link) {
        failures[link.from]?.remove(link.to)
        failures[link.to]?.remove(link.from)
    }

    /// The smaller of two groups between which most links fail; if equal, that without `asker`.
    ///
    /// A search puts members with a working link on the same side, and others on different sides.
    /// Then each member changes sides while most of its links disagree, so that a lossy link that
    /// passed its link test by luck does not join the groups.
    func partition(apartFrom asker: String) -> Set<String>? {
        guard let start = mostFailing(atLeast: 2) else { return nil }
        var sides: [String: Bool] = [start: true]
        var order: [String] = [start]
        var next = 0
        while next < order.count {
            let member = order[next]
            let side = sides[order[next]] == true
            next += 1
            for other in failing(member).union(working(member)).sorted() where sides[other] == nil {
                sides[other] = failing(member).contains(other) ? !side : side
                order.append(other)
            }
        }
        for _ in 0..<Self.rounds {
            for member in order where disagrees(member, sides) { sides[member]?.toggle() }
        }
        let groups = [true, false].map { side in Set(order.filter { sides[$0] == side }) }
        let smaller = groups.min { a, b in
            (a.count, a.contains(asker) ? 1 : 0) < (b.count, b.contains(asker) ? 1 : 0)
        }
        guard let smaller, smaller.count > 1 else { return nil }
        let cut = smaller.reduce(0) { $0 + failing($1).subtracting(smaller).count }
        let open = smaller.reduce(0) { $0 + working($1).subtracting(smaller).count }
        return cut > 2 && cut > 2 * open ? smaller : nil
    }

    private func disagrees(_ member: String, _ sides: [String: Bool]) -> Bool {
        let against =
            failing(member).count { sides[$0] == sides[member] }
            + working(member).count { sides[$0] != sides[member] }
        return against * 2 > failing(member).count + working(member).count
    }
}
