// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Wire

/// Receives packets in `Shorthand`, most of whose messages the receiver knows already.
extension Cluster {
    mutating func receiveShorthand(_ packet: [UInt8], from: Int, at number: Int) {
        packet.withUnsafeBytes { bytes in
            guard var parts = Shorthand.Parts(bytes) else {
                let messages = framing.messages(in: packet).messages
                record(number, .hears, from, amount: messages.count)
                for message in messages { receive(message, from: from, at: number) }
                return
            }
            record(number, .hears, from, amount: parts.count)
            while let part = parts.next() {
                switch part {
                case .number(let word): receive(word, from: from, at: number)
                case .message(let bytes): receive(bytes, from: from, at: number)
                }
            }
        }
        check(number)
    }

    private mutating func receive(_ word: UInt32, from: Int, at number: Int) {
        if announcements.isBelieved(word, by: number) { return }
        guard let announcement = announcements[word] else { return failToRead(from, at: number) }
        receive(announcement, from: from, at: number)
    }

    private mutating func receive(_ bytes: UnsafeRawBufferPointer, from: Int, at number: Int) {
        guard let message = try? Message.decode(bytes) else { return failToRead(from, at: number) }
        guard case .alive(let alive) = message else {
            return receive(message, from: from, at: number)
        }
        let subject = SimulatedNode.number(at: alive.endpoint) ?? 0
        let newest = announcements.newest(of: subject)
        let shared = newest.flatMap { $0.alive == alive ? $0 : nil }
        receive(shared ?? Announcement(alive), from: from, at: number)
    }

    private mutating func receive(_ message: Message, from: Int, at number: Int) {
        let node = nodes[number]
        let source = SimulatedNode.endpoint(from)
        let outputs = node.participant.receive(message, from: source, at: now + node.clockAhead)
        for output in outputs { carryOut(output, of: number) }
        announcements.dropBeliefs(of: number, unlessAt: node.participant.tableRevisions())
    }

    private mutating func receive(_ announcement: Announcement, from: Int, at number: Int) {
        let node = nodes[number]
        let source = SimulatedNode.endpoint(from)
        let outputs = node.participant
            .receive(announcement, from: source, at: now + node.clockAhead)
        for output in outputs { carryOut(output, of: number) }
        announcements.dropBeliefs(of: number, unlessAt: node.participant.tableRevisions())
        if announcement.number != 0, node.participant.believes(announcement) {
            announcements.setBelieved(announcement.number, by: number)
        }
    }

    private mutating func failToRead(_ from: Int, at number: Int) {
        checker.fail(number, at: now, "what node\(from) sent cannot be read")
    }

    /// Merges the table of a push/pull.
    mutating func merge(_ table: [Member], answering stream: StreamID?, at number: Int) {
        let beliefs = announcements.beliefs(of: number)
        merge(table.count, at: number) {
            try $0.receive(table, answering: stream, skipping: { beliefs.contains($0) }, at: $1)
        }
        // Each of these announcements will be gossiped to the node many times.
        let believed = nodes[number].participant
            .believedNumbers(in: table, skipping: { beliefs.contains($0) })
        for word in believed { announcements.setBelieved(word, by: number) }
    }

    /// Notes what a call into a participant has changed for `announcements`.
    mutating func followAnnouncement(of number: Int, _ vitals: Vitals) {
        guard settings.form == .values else { return }
        announcements.dropBeliefs(of: number, unlessAt: vitals.revisions)
        guard !announcements.isNewest(vitals.number, of: number) else { return }
        if !announcements.add(nodes[number].participant.local.announcement) {
            checker.fail(number, at: now, "what it says of itself reads otherwise")
        }
    }
}

/// All announcements by number, and a bit for each pair of nodes: whether the first believes the
/// newest announcement of the second.
///
/// A bit saves a look into the first node's member table. It may be missing, but is only set for an
/// announcement that the participant itself would skip.
struct SharedAnnouncements {
    /// The newest announcement of one node.
    fileprivate struct Subject {
        /// 0: the node has not started yet.
        var number: UInt32 = 0
        /// The position of the node's bit in each row, in the order in which the nodes started:
        /// their announcements travel together, so their bits should lie side by side.
        var position: UInt32 = 0
    }

    /// A number is the node's plus a multiple of `step`, a power of two.
    private let step: UInt32
    private var newest: [Announcement?]
    private var older: [UInt32: Announcement] = [:]
    private var subjects: [Subject]
    private var started: UInt32 = 0
    private let rowWords: Int
    private var bits: [UInt64]
    /// The `Vitals.revisions` for which each node's row holds.
    private var revisions: [UInt64]

    init(nodes: Int) {
        var step: UInt32 = 1
        while step < nodes { step *= 2 }
        self.step = step
        newest = Array(repeating: nil, count: nodes)
        subjects = Array(repeating: Subject(), count: nodes)
        rowWords = (nodes + 63) / 64
        bits = Array(repeating: 0, count: nodes * rowWords)
        revisions = Array(repeating: 0, count: nodes)
    }

    // MARK: Announcements

    /// The numbers of the announcements that `node` makes in its next life.
    func numbers(of node: Int) -> AnnouncementNumbers {
        AnnouncementNumbers(after: newest[node]?.number ?? UInt32(node), step: step)
    }

    private func subject(of number: UInt32) -> Int { Int(number & (step - 1)) }

    subscript(number: UInt32) -> Announcement? {
        let newest = newest(of: subject(of: number))
        return newest?.number == number ? newest : older[number]
    }

    func newest(of node: Int) -> Announcement? {
        newest.indices.contains(node) ? newest[node] : nil
    }

    func isNewest(_ number: UInt32, of node: Int) -> Bool { subjects[node].number == number }

    /// Adds the newest announcement of its node, and clears the node's bit in every row.
    ///
    /// - Returns: whether the encoded announcement is decoded to the same one.
    mutating func add(_ announcement: Announcement) -> Bool {
        let node = subject(of: announcement.number)
        if let last = newest[node] {
            older[last.number] = last
            let (word, bit) = Self.place(of: subjects[node])
            for index in stride(from: word, to: bits.count, by: rowWords) { bits[index] &= ~bit }
        } else {
            subjects[node].position = started
            started += 1
        }
        newest[node] = announcement
        subjects[node].number = announcement.number
        return (try? Message.decode(announcement.encoded)) == .alive(announcement.alive)
    }

    // MARK: Beliefs

    /// The word of a row and the bit in it that stand for `subject`.
    fileprivate static func place(of subject: Subject) -> (word: Int, bit: UInt64) {
        (Int(subject.position / 64), 1 << UInt64(subject.position % 64))
    }

    /// Whether `node` is known to believe this announcement.
    func isBelieved(_ number: UInt32, by node: Int) -> Bool {
        let subject = subjects[subject(of: number)]
        let (word, bit) = Self.place(of: subject)
        return subject.number == number && bits[node * rowWords + word] & bit != 0
    }

    /// Notes that `node` believes this announcement, unless there is a newer one.
    mutating func setBelieved(_ number: UInt32, by node: Int) {
        let subject = subjects[subject(of: number)]
        let (word, bit) = Self.place(of: subject)
        if subject.number == number { bits[node * rowWords + word] |= bit }
    }

    /// Clears a node's row if the node may have changed its mind since `revision`.
    mutating func dropBeliefs(of node: Int, unlessAt revision: UInt64) {
        guard revisions[node] != revision else { return }
        revisions[node] = revision
        for index in node * rowWords..<(node + 1) * rowWords { bits[index] = 0 }
    }

    /// Clears the row of a node that restarts.
    mutating func forgetBeliefs(of node: Int) {
        // No table is revised so often.
        if !revisions.isEmpty { dropBeliefs(of: node, unlessAt: .max) }
    }

    /// A copy of a node's row.
    func beliefs(of node: Int) -> Beliefs {
        let row = Array(bits[node * rowWords..<(node + 1) * rowWords])
        return Beliefs(subjects: subjects, row: row, step: step)
    }

    /// The announcements that one node believed at some moment.
    struct Beliefs {
        fileprivate let subjects: [Subject]
        fileprivate let row: [UInt64]
        fileprivate let step: UInt32

        func contains(_ number: UInt32) -> Bool {
            let subject = subjects[Int(number & (step - 1))]
            let (word, bit) = SharedAnnouncements.place(of: subject)
            return number != 0 && subject.number == number && row[word] & bit != 0
        }
    }
}
