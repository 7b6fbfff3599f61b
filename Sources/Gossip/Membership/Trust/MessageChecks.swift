// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// Decides which alive, suspect and dead messages are ignored.
///
/// `receiveAlive`, `receiveSuspect` and `receiveDead` ask this before they change the table.
extension Participant {
    // MARK: Fields

    /// Whether an alive message can be stored and gossiped on (protocol §8.1, steps 1 and 2).
    mutating func isUsable(_ message: Alive) -> Bool {
        guard !(isLeaving && message.node == name) else { return false }
        guard message.incarnation != .unbeatable else {
            statistics.droppedUnbeatable += 1
            return false
        }
        guard isNameBounded(message.node) else { return false }
        let versions = message.versions
        let versionsFit =
            versions.count < 3
            || versions.protocolMin != 0 && versions.protocolMax != 0
                && versions.protocolMin <= versions.protocolMax
        let isSane =
            !message.node.isEmpty && !message.endpoint.address.isEmpty
            && message.metadata.count <= settings.maximumReceivedMetadata
        guard versionsFit && isSane else {
            statistics.droppedUnusableAlive += 1
            return false
        }
        return isCompatible(message)
    }

    /// Whether push/pulls still work with a member of these versions in the table (protocol §7).
    ///
    /// The member must understand its own versions and this node's, and this node must understand
    /// the member's. Otherwise every push/pull here would be refused until the member is removed.
    /// The reference accepts such a member when it comes by gossip.
    private mutating func isCompatible(_ message: Alive) -> Bool {
        let own = self.versions
        let versions = message.versions
        guard settings.checksVersions, versions.isComplete else { return true }
        if versions == own || message.node == name { return true }
        let isCompatible =
            versions.understands(versions) && versions.understands(own) && own.understands(versions)
        if !isCompatible { statistics.droppedIncompatibleVersions += 1 }
        return isCompatible
    }

    /// Whether a name is short enough to be stored.
    mutating func isNameBounded(_ name: MemberName) -> Bool {
        let isBounded = name.text.utf8.count <= settings.maximumNameBytes
        if !isBounded { statistics.droppedOverlongNames += 1 }
        return isBounded
    }

    /// Whether the member's address is in an allowed network (protocol §15.4).
    mutating func isAllowed(_ message: Alive) -> Bool {
        let allowed = settings.allows(message.endpoint.address)
        if !allowed { statistics.droppedAddressNotAllowed += 1 }
        return allowed
    }

    // MARK: Incarnations

    /// Whether `accused` could refute this incarnation, with an alive message that all members
    /// believe (protocol §8.5).
    ///
    /// Ignores accusations that would drive a member into the last `incarnationReserve` numbers.
    /// Members that believe one forget it with the dead member, but the member would keep its
    /// number. Accusations by this node's own probes are not checked: otherwise a member with such
    /// an incarnation could never be declared dead.
    mutating func isRefutable(_ incarnation: Incarnation, by accused: MemberName) -> Bool {
        let open = UInt32.max - MembershipSettings.incarnationReserve
        guard incarnation.rawValue > open else { return true }
        let known = table[accused]?.incarnation.rawValue ?? 0
        // Refuting .max - 1 would take .max, which this implementation ignores.
        let isRefutable = incarnation.rawValue <= min(known, .max - 2)
        if !isRefutable { statistics.droppedUnbeatable += 1 }
        return isRefutable
    }

    /// Whether to believe the incarnation of an alive message; if not, asks the member itself.
    ///
    /// An incarnation grows by one with each refutation and each change of metadata, so an honest
    /// one is never far above the known one. A single forged message near the end of the numbers
    /// would leave a member without a number to refute with, for good. This node therefore believes
    /// a jump of more than `maximumIncarnationJump`, or a newcomer in the last `incarnationReserve`
    /// numbers, only if the member itself confirms it on a stream that this node has dialled.
    mutating func isBelievable(_ message: Alive, known: Incarnation?, at now: Instant) -> Bool {
        guard isJump(message.incarnation, from: known), message.node != mergeSource else {
            return true
        }
        statistics.droppedIncarnationJumps += 1
        guard incarnationChecks.mayStart(for: message.node, at: now) else { return false }
        let stream = nextStream()
        incarnationChecks.start(for: message.node, by: stream, at: now)
        outputs.append(.openStream(stream, to: message.endpoint, .pushPull(join: false)))
        return false
    }

    /// Whether to believe the incarnation of an accusation by another member.
    ///
    /// Ignores an accusation with a jump: if it is true, this node's own probes will find out.
    /// Accusations against this node are always believed, because it cannot know which incarnations
    /// it has used before a restart.
    mutating func isBelievable(_ incarnation: Incarnation, of accused: MemberName) -> Bool {
        guard incarnation.rawValue > settings.maximumIncarnationJump, accused != name,
            let slot = table.slot(of: accused),
            isJump(incarnation, from: table[slot].incarnation)
        else { return true }
        statistics.droppedIncarnationJumps += 1
        return false
    }

    private func isJump(_ incarnation: Incarnation, from known: Incarnation?) -> Bool {
        let limit = settings.maximumIncarnationJump
        guard incarnation.rawValue > limit, limit > 0 else { return false }
        guard let known else {
            return incarnation.rawValue > .max - MembershipSettings.incarnationReserve
        }
        return incarnation.rawValue - limit > known.rawValue
    }
}

/// Members that this node asks for their incarnation, because a message named an implausible one.
struct IncarnationChecks: Sendable {
    /// Members remembered at once; messages about further ones are ignored without a check.
    static let limit = 64
    /// Between two checks of one member.
    static let pause = Duration.seconds(30)
    /// Between two checks of any members: forged messages must not make this node dial faster.
    static let pace = Duration.seconds(1)

    private var started: [MemberName: (at: Instant, stream: StreamID?)] = [:]
    private var lastAt: Instant?

    var count: Int { started.count }

    /// Whether a check of `name` may start now.
    mutating func mayStart(for name: MemberName, at now: Instant) -> Bool {
        if let lastAt, now - lastAt < Self.pace { return false }
        if let (at, _) = started[name] { return now - at >= Self.pause }
        if started.count >= Self.limit {
            started = started.filter { now - $0.value.at < Self.pause }
        }
        return started.count < Self.limit
    }

    mutating func start(for name: MemberName, by stream: StreamID, at now: Instant) {
        started[name] = (now, stream)
        lastAt = now
    }

    /// Ends the check that `stream` was opened for.
    ///
    /// - Returns: the member that was asked; `nil` if the stream was opened for something else.
    mutating func end(_ stream: StreamID) -> MemberName? {
        guard !started.isEmpty, let (name, _) = started.first(where: { $0.value.stream == stream })
        else { return nil }
        started[name]?.stream = nil
        return name
    }

    /// Traps if something does not hold that must hold between any two calls.
    func checkInvariants() {
        precondition(started.count <= Self.limit, "\(started.count) members are doubted")
    }
}
