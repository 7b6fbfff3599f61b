// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// Applies alive, suspect and dead messages to the member table (protocol §8.1 to §8.6).
extension Participant {
    // MARK: Alive

    /// Handles a gossiped alive message, whose source address must be allowed too (protocol §15.4).
    mutating func receiveAlive(_ message: Alive, from source: Endpoint, at now: Instant) {
        guard settings.allows(source.address) else {
            statistics.droppedAddressNotAllowed += 1
            return
        }
        applyAlive(message, at: now)
    }

    /// Applies an alive message, gossiped or from a push/pull (protocol §8.1).
    mutating func applyAlive(_ message: Alive, at now: Instant) {
        var message = message
        message.endpoint = resolved(message.endpoint)
        guard isUsable(message), applicationAccepts(message, at: now) else { return }
        guard let slot = table.slot(of: message.node) else { return addMember(message, at: now) }
        if slot == MemberTable.localSlot { noteOwner(message.endpoint, message.incarnation) }
        let known = table[slot]
        var takesOver = false
        if known.endpoint != message.endpoint {
            guard isAllowed(message) else { return }
            takesOver = isReclaimable(known, at: now)
            if !takesOver, isNameFree(known, for: message) {
                takesOver = true
                statistics.takeovers += 1
            }
            guard takesOver else { return contestName(of: known, message, at: now) }
        }
        if message.node == name {
            applyAliveAboutSelf(message, takesOver: takesOver)
        } else if takesOver || message.incarnation > known.incarnation {
            guard isBelievable(message, known: known.incarnation, at: now) else { return }
            markAlive(Announcement(message), in: slot, at: now)
        } else {
            repeatAccusation(against: known)
        }
    }

    /// Adds a member whose name is new to the table.
    ///
    /// A newcomer without all six version bytes is ignored: its entry would make every push/pull
    /// of this node fail (protocol §7).
    private mutating func addMember(_ message: Alive, at now: Instant) {
        guard isAllowed(message) else { return }
        guard message.versions.isComplete else {
            statistics.droppedUnusableAlive += 1
            return
        }
        guard table.count < settings.maximumMembers else {
            statistics.droppedTableFull += 1
            return
        }
        guard isBelievable(message, known: nil, at: now) else { return }
        let announcement = Announcement(message)
        let newcomer = Member(announcement, incarnation: 0, state: .dead, since: now)
        let slot = table.insert(newcomer)
        order.insert(slot, using: &random)
        arrivals.note(at: now)
        // A message with incarnation 0 leaves a dead entry and causes no event (protocol §8.1).
        guard message.incarnation > newcomer.incarnation else { return }
        markAlive(announcement, in: slot, at: now)
    }

    /// Stores what a member says of itself, gossips it on, and reports the change.
    private mutating func markAlive(_ news: Announcement, in slot: Int, at now: Instant) {
        let old = table[slot]
        let name = news.alive.node
        suspicions.drop(name)
        if !accusationsRepeated.isEmpty { accusationsRepeated.remove(name) }
        claims.remove(name)
        strangers.remove(name)
        statistics.aliveAccepted += 1
        enqueueBroadcast(news)
        // A message without all version bytes keeps the versions that are known.
        let kept = news.alive.versions.isComplete ? news : news.with(versions: old.versions)
        table.update(slot) { member in
            member.announcement = kept
            member.incarnation = news.alive.incarnation
            guard member.state != .alive else { return }
            member.state = .alive
            member.since = now
        }
        followInRing(slot)
        let new = table[slot]
        noteReturn(of: old, at: now)
        welcomeBack(new)
        updateLostMembers(new, isDead: false, at: now)
        reportRefutation(by: new, after: old)
        switch old.state {
        case .dead, .left: outputs.append(.report(.joined(new)))
        case .suspect where old.metadata == new.metadata: outputs.append(.report(.recovered(new)))
        case .alive where old.metadata == new.metadata: break
        case .alive, .suspect: outputs.append(.report(.updated(new)))
        }
    }

    /// Refutes an alive message about this node that differs from what the node says, as one from
    /// before a restart does (protocol §8.1, step 7).
    private mutating func applyAliveAboutSelf(_ message: Alive, takesOver: Bool) {
        let known = local
        guard takesOver || message.incarnation >= known.incarnation else { return }
        guard
            message.incarnation != known.incarnation || message.metadata != known.metadata
                || message.versions != known.versions
        else { return }
        guard isRefutable(message.incarnation, by: name) else { return }
        refute(message.incarnation)
    }

    mutating func reportConflict(existing: Member, _ message: Alive, at now: Instant) {
        statistics.conflicts += 1
        let claimant = Member(
            Announcement(message),
            incarnation: message.incarnation,
            state: .alive,
            since: now
        )
        outputs.append(.report(.conflict(existing: existing, claimant: claimant)))
    }

    // MARK: Suspect

    /// Handles another member's accusation.
    mutating func receiveSuspect(_ message: Suspect, at now: Instant) {
        guard isNameBounded(message.from),
            isRefutable(message.incarnation, by: message.node),
            isBelievable(message.incarnation, of: message.node)
        else { return }
        applySuspect(message, at: now)
    }

    /// Applies an accusation, another member's or, if `isOwn`, that of this node's probe (protocol
    /// §8.2).
    mutating func applySuspect(_ message: Suspect, isOwn: Bool = false, at now: Instant) {
        guard let slot = table.slot(of: message.node),
            message.incarnation >= table[slot].incarnation
        else { return }
        if suspicions[message.node] != nil {
            guard suspicions.confirm(message.node, by: message.from, at: now) else { return }
            statistics.confirmations += 1
            if !isOwn { reportAccusation(message, against: table[slot]) }
            enqueueBroadcast(message.encoded(), about: message.node)
            return
        }
        guard table[slot].state == .alive else { return }
        guard message.node != name else {
            refute(message.incarnation)
            return
        }
        statistics.suspectAccepted += 1
        statistics.suspicions += 1
        enqueueBroadcast(message.encoded(), about: message.node)
        setState(of: slot, to: .suspect, message.incarnation, at: now)
        let suspicion = Suspicion(
            by: message.from,
            members: table.count,
            settings: settings,
            stretch: arrivals.isForming(at: now) ? settings.formingSuspicionMult : 1,
            at: now
        )
        suspicions.start(suspicion, of: message.node)
        if !isOwn { reportAccusation(message, against: table[slot]) }
        outputs.append(.report(.suspected(table[slot])))
    }

    /// Declares suspects dead that have not refuted in time (protocol §9.3).
    mutating func expireSuspicions(at now: Instant) {
        while let (suspect, suspicion) = suspicions.popExpired(at: now) {
            guard let member = table[suspect], member.state == .suspect else { continue }
            statistics.suspicionTimeouts += 1
            if suspicion.confirmations < suspicion.confirmationsWanted {
                statistics.degradedTimeouts += 1
            }
            let expiry = HealthObservation.Fact.suspicionExpired(
                after: max(.zero, now - suspicion.start),
                confirmations: suspicion.confirmations
            )
            report(expiry, about: member)
            declareDead(Dead(incarnation: member.incarnation, node: suspect, from: name), at: now)
        }
    }

    // MARK: Dead

    /// Handles another member's dead message, or a member's own leave message.
    ///
    /// `source` is where the packet came from; `nil` for a push/pull.
    mutating func receiveDead(_ message: Dead, from source: Endpoint? = nil, at now: Instant) {
        guard isNameBounded(message.from), isRefutable(message.incarnation, by: message.node),
            isBelievable(message.incarnation, of: message.node)
        else { return }
        if isStaleVerdict(message, at: now) {
            applySuspect(
                Suspect(incarnation: message.incarnation, node: message.node, from: message.from),
                at: now
            )
        } else {
            declareDead(message, from: source, at: now)
        }
    }

    /// Marks a member as dead, or as left if the message is its own (protocol §8.3).
    mutating func declareDead(
        _ message: Dead,
        from source: Endpoint? = nil,
        at now: Instant,
        for operation: Operation? = nil
    ) {
        guard let slot = table.slot(of: message.node),
            message.incarnation >= table[slot].incarnation
        else { return }
        suspicions.drop(message.node)
        guard table[slot].state == .alive || table[slot].state == .suspect else { return }
        if message.node == name && !isLeaving {
            refute(message.incarnation)
            return
        }
        statistics.deadAccepted += 1
        enqueueBroadcast(message.encoded(), about: message.node, for: operation)
        let leaves = message.from == message.node
        let former = table[slot]
        setState(of: slot, to: leaves ? .left : .dead, message.incarnation, at: now)
        followInRing(slot)
        noteDeath(of: former, by: message, at: now)
        outputs.append(.report(leaves ? .left(table[slot]) : .died(table[slot])))
        updateLostMembers(table[slot], isDead: !leaves, at: now)
        if leaves { returnGoodbye(message, to: table[slot], from: source) }
        scheduleClaimCheck(of: message.node, at: now)
        if message.isRefused { replaceNeighbour(message.node, at: now) }
        // The last member that could still receive this node's leave message is gone.
        if isLeaving, !leaveFinished, message.node != name, !table.hasActivePeers {
            complete(.leave)
        }
    }

    mutating func setState(
        of slot: Int,
        to state: MemberState,
        _ incarnation: Incarnation,
        at now: Instant
    ) {
        accusationsRepeated.remove(table[slot].name)
        table.update(slot) { member in
            member.incarnation = incarnation
            member.state = state
            member.since = now
        }
    }

    // MARK: Refuting

    /// Raises the own incarnation above `known`, but never to the last number: no member could
    /// refute that one, and this implementation ignores it.
    mutating func raiseIncarnation(above known: Incarnation) {
        incarnation = Incarnation(rawValue: min(known.rawValue, .max - 2) + 1)
    }

    /// Answers an accusation with a higher incarnation (SWIM §4.2; protocol §8.5).
    mutating func refute(_ accused: Incarnation) {
        raiseIncarnation(above: max(incarnation, accused))
        updateAnnouncement()
        awareness.adjust(by: 1)
        statistics.refutations += 1
        // The refutation carries the metadata of an update that still waits in the queue. It takes
        // over the update's operation, which would otherwise complete before anything was sent.
        let update = queue[about: name]?.operation
        enqueueBroadcast(local.announcement, for: update)
    }

    /// Answers an accuser that has missed this node's refutation, and would otherwise declare it
    /// dead although its pings are answered (protocol §8.5).
    mutating func repeatRefutation(of message: Suspect, from source: Endpoint, at now: Instant) {
        guard settings.repeatsRefutations, message.node == name, message.incarnation < incarnation,
            !isLeaving, let accuser = table[message.from], accuser.endpoint == source
        else { return }
        if let last = lastRepetition, last == (accuser.name, now) { return }
        lastRepetition = (accuser.name, now)
        sendPlain(local.announcement.encoded, to: accuser)
    }

    /// Repeats the accusation against `known`, because it has sent an outdated alive
    /// message: most likely it has restarted and does not know what to refute (protocol §8.6).
    private mutating func repeatAccusation(against known: Member) {
        guard settings.answersOutdatedAlive, known.state != .alive, known.incarnation.rawValue > 0,
            accusationsRepeated.insert(known.name).inserted
        else { return }
        statistics.outdatedAliveAnswered += 1
        if known.state == .suspect {
            // Names the first accuser: in this node's name it would count as a confirmation.
            let accuser = suspicions[known.name]?.accuser ?? name
            let suspect = Suspect(
                incarnation: known.incarnation,
                node: known.name,
                from: accuser
            )
            enqueueBroadcast(suspect.encoded(), about: known.name)
        } else if known.state == .dead {
            // This node may have been cut off, and all others would believe its outdated death.
            let suspect = Suspect(incarnation: known.incarnation, node: known.name, from: name)
            sendPlain(suspect.encoded(), to: known)
        } else {
            let dead = Dead(incarnation: known.incarnation, node: known.name, from: known.name)
            enqueueBroadcast(dead.encoded(), about: known.name)
        }
    }
}
