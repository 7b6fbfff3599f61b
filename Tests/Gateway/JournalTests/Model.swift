// SPDX-License-Identifier: Apache-2.0

import OutboxProtocol

@testable import Journal

/// What a journal must do, in memory and in the plainest words.
struct Model {
    struct Stream { var peer: String, stream: SenderStream, highest: UInt64, heard: Int64 }
    struct Out {
        var number: UInt64, recipient: String, payload: [UInt8], ends: Int64, attempts: Int
        var due: Int64, status: OutboxStatus, run: Int
    }
    struct Key {
        var name: String, digest: [UInt8], number: UInt64, claimed: Int64, run: Int
        var answer: StoredResponse?
    }
    struct Seen { var member: KnownMember, seen: Int64 }

    let limits: JournalLimits
    var inbox: InboxModel
    var now: Int64 { inbox.now }
    var run = 1
    var streams: [Stream] = []
    var outbox: [Out] = []
    var outboxNext: UInt64 = 1
    var keys: [Key] = []
    var keyNext: UInt64 = 1
    var members: [Seen] = []

    mutating func receive(_ message: JournalMessage, at place: StreamPosition) -> AppendResult {
        let index = streams.firstIndex { $0.peer == place.peer && $0.stream == place.stream }
        let fits = place.stream.isLane || inbox.makeRoom(forDurable: message)
        if let index, streams[index].highest >= place.sequence { return .repeated }
        guard fits else { return .refused }
        if let index {
            streams[index].highest = place.sequence
            streams[index].heard = now
        } else {
            if case .lane = place.stream {
                streams.removeAll { $0.peer == place.peer && $0.stream.isLane }
            }
            let own = streams.filter { $0.peer == place.peer }
                .sorted { ($1.heard, $0.stream.text) < ($0.heard, $1.stream.text) }
            for old in own.dropFirst(limits.streamsPerPeer - 1) {
                streams.removeAll { $0.peer == old.peer && $0.stream == old.stream }
            }
            while streams.count >= limits.streams,
                let old = streams.min(by: {
                    ($0.heard, $0.peer, $0.stream.text) < ($1.heard, $1.peer, $1.stream.text)
                })
            {
                streams.removeAll { $0.peer == old.peer && $0.stream == old.stream }
            }
            streams.append(
                Stream(
                    peer: place.peer,
                    stream: place.stream,
                    highest: place.sequence,
                    heard: now
                )
            )
        }
        return .stored(sequence: inbox.append(message, isDurable: !place.stream.isLane))
    }

    mutating func post(_ payload: [UInt8], to recipient: String, _ seconds: Int) -> OutboxAnswer {
        func amount(_ messages: [Out]) -> Amount {
            let bytes = messages.reduce(0) { $0 + $1.payload.count + $1.recipient.utf8.count + 64 }
            return Amount(messages: messages.count, bytes: bytes)
        }
        let waiting = outbox.filter { $0.status == .waiting }
        let held = amount(waiting.filter { $0.recipient == recipient })
        let after = held + Amount(messages: 1, bytes: payload.count + recipient.utf8.count + 64)
        guard after.messages <= limits.outboxMessages, after.bytes <= limits.outboxBytes,
            !(after + amount(waiting)).exceeds(limits.outbox)
        else { return .full(for: recipient, holding: held) }
        outbox.append(
            Out(
                number: outboxNext,
                recipient: recipient,
                payload: payload,
                ends: now + Int64(seconds) * 1_000,
                attempts: 0,
                due: now,
                status: .waiting,
                run: run
            )
        )
        outboxNext += 1
        return .waiting(numbers: outboxNext - 1..<outboxNext)
    }

    func due(_ recipient: String) -> [OutboxMessage] {
        let waiting = outbox.filter {
            $0.recipient == recipient && $0.status == .waiting && $0.ends > now
        }
        return
            waiting
            .prefix { $0.due <= now && $0.run == waiting[0].run }
            .map {
                OutboxMessage(
                    identity: OutboxIdentity.make(
                        journal: 1,
                        run: UInt64($0.run),
                        random: Folder.random
                    ),
                    number: $0.number,
                    recipient: $0.recipient,
                    message: "m",
                    attempts: $0.attempts,
                    payload: $0.payload
                )
            }
    }

    mutating func postpone(_ number: UInt64, _ seconds: Int) -> Bool {
        let index = outbox.firstIndex { $0.number == number && $0.status == .waiting }
        guard let index else { return false }
        outbox[index].attempts += 1
        outbox[index].due = now + Int64(seconds) * 1_000
        return true
    }

    mutating func complete(_ number: UInt64, _ status: OutboxStatus) -> Bool {
        let index = outbox.firstIndex { $0.number == number && $0.status == .waiting }
        guard let index else { return false }
        outbox[index].status = status
        while outbox.count(where: { $0.status != .waiting }) > limits.outboxFates,
            let old = outbox.firstIndex(where: { $0.status != .waiting })
        {
            outbox.remove(at: old)
        }
        return true
    }

    mutating func expire() -> [UInt64] {
        let over = outbox.filter { $0.status == .waiting && $0.ends <= now }
            .sorted { ($0.ends, $0.number) < ($1.ends, $1.number) }
        for message in over { _ = complete(message.number, .expired) }
        return over.map(\.number)
    }

    mutating func claim(_ name: String, _ digest: [UInt8]) -> KeyClaim {
        let lifetime = limits.keyLifetime.components.seconds * 1_000
        let oldest = now - lifetime
        keys.removeAll { $0.claimed <= oldest }
        if let key = keys.first(where: { $0.name == name }) {
            guard key.digest == digest else { return .otherBody }
            if let answer = key.answer { return .finished(answer) }
            return key.run == run ? .inFlight : .interrupted
        }
        if keys.count >= limits.keys {
            let old = keys.firstIndex { $0.answer != nil || $0.run != run }
            guard let old else { return .tooMany(limit: limits.keys) }
            keys.remove(at: old)
        }
        keys.append(Key(name: name, digest: digest, number: keyNext, claimed: now, run: run))
        keyNext += 1
        return .claimed(number: keyNext - 1)
    }

    mutating func finish(_ number: UInt64, _ answer: StoredResponse) -> Bool {
        let index = keys.firstIndex { $0.number == number && $0.answer == nil }
        guard let index else { return false }
        keys[index].answer = answer
        while keys.reduce(0, { $0 + ($1.answer?.body.count ?? 0) }) > limits.answerBytes,
            let old = keys.firstIndex(where: { $0.answer != nil || $0.run != run })
        {
            keys.remove(at: old)
        }
        return true
    }

    mutating func release(_ number: UInt64) -> Bool {
        let count = keys.count
        keys.removeAll { $0.number == number && $0.answer == nil }
        return keys.count < count
    }

    mutating func leave(_ name: String) {
        for index in members.indices where members[index].member.name == name {
            guard members[index].seen >= 0 else { continue }
            members[index].seen = now - (1 << 52)
        }
        trimMembers()
    }

    private mutating func trimMembers() {
        members.removeAll { [now] in $0.seen <= now - (1 << 52) - 86_400_000 }
        while members.count > limits.members,
            let old = members.min(by: {
                ($0.seen, $0.member.name) < ($1.seen, $1.member.name)
            })
        {
            members.removeAll { $0.member.name == old.member.name }
        }
    }

    mutating func remember(_ member: KnownMember) {
        members.removeAll { $0.member.name == member.name }
        members.append(Seen(member: member, seen: now))
        trimMembers()
    }

    var known: [KnownMember] {
        members.filter { $0.seen >= 0 }.sorted {
            ($1.seen, $0.member.name) < ($0.seen, $1.member.name)
        }.map(\.member)
    }
}

extension SenderStream {
    var isLane: Bool { if case .lane = self { true } else { false } }

    /// Sorted as what is stored.
    var text: String { String(decoding: bytes, as: Unicode.ASCII.self) }
}
