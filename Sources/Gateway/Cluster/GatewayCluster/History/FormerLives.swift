// SPDX-License-Identifier: Apache-2.0

import MemberTraits
import Memberlist
import ServiceRouting

/// The services that members had before they returned, for one that has lost its disk meanwhile.
///
/// Such a member knows of no loss, and its return ends the others' alarm.
struct FormerLives: Sendable {
    private static let limit: Int = 1_000
    /// Milliseconds for which a member can ask.
    private static let memory: Int64 = 600_000

    private var lives: [String: (services: [String], returnedAt: Int64)] = [:]

    mutating func add(_ entry: FormerMembers.Entry, returningAt now: Int64) {
        let name: String = entry.member.name
        lives[name] = nil
        if lives.count >= Self.limit { lives = lives.filter { now < $1.returnedAt + Self.memory } }
        guard entry.ending != .removed, entry.mayBeMissed, lives.count < Self.limit else { return }
        let offers = KnownOffers(tag: entry.member.parsedTags[.services] ?? "", record: nil)
        lives[name] = (offers.services.keys.map(\.text) + entry.tags.lostServices.keys, now)
    }

    func services(of name: String, at now: Int64) -> [String] {
        lives[name].flatMap { now < $0.returnedAt + Self.memory ? $0.services : nil } ?? []
    }
}
