// SPDX-License-Identifier: Apache-2.0

/// Counts what a participant has done and received since its start; no count ever falls.
package struct MembershipStatistics: Equatable, Sendable {
    // MARK: Membership messages

    /// Alive, suspect and dead messages that changed the table (memberlist's `msg.*`).
    package internal(set) var aliveAccepted = 0
    package internal(set) var suspectAccepted = 0
    package internal(set) var deadAccepted = 0
    /// Accusations against this node that it has refuted.
    package internal(set) var refutations = 0
    /// Suspicions started here, by this node's accusation or another's.
    package internal(set) var suspicions = 0
    package internal(set) var confirmations = 0
    /// Suspicions that ended with the member's death.
    package internal(set) var suspicionTimeouts = 0
    /// Suspicions that ended so with fewer confirmations than wanted (memberlist's
    /// `degraded.timeout`).
    package internal(set) var degradedTimeouts = 0
    /// Alive messages that claim a known name for another address.
    package internal(set) var conflicts = 0
    /// Claims of a dead member's name that were granted, and refused, after a check.
    package internal(set) var takeovers = 0
    package internal(set) var takeoversRefused = 0
    /// Outdated alive messages that were answered with the accusation.
    package internal(set) var outdatedAliveAnswered = 0
    package internal(set) var reaped = 0
    /// Members that were declared dead and asked whether they live.
    package internal(set) var reconnects = 0

    /// User broadcasts that were queued.
    package internal(set) var userBroadcasts = 0

    // MARK: Probes

    package internal(set) var probes = 0
    /// Rounds of gossip with something to send.
    package internal(set) var gossipRounds = 0
    /// Probes with an awareness score above 0 (memberlist's `degraded.probe`).
    package internal(set) var degradedProbes = 0
    package internal(set) var failedProbes = 0
    /// Probes that were only answered over a stream, so packets get lost.
    package internal(set) var probesSavedByStream = 0
    package internal(set) var relaysServed = 0
    /// Members that were checked for a crash, and those that this node has then declared dead.
    package internal(set) var crashChecks: Int = 0
    package internal(set) var crashes: Int = 0
    /// Probes whose ack came through another member, or after `probeTimeout`.
    package internal(set) var lateAcks = 0
    /// Probes answered directly and in time, and the sum of their round trips in nanoseconds.
    package internal(set) var directAcks = 0
    package internal(set) var roundTripNanoseconds: Int64 = 0

    // MARK: Exchange

    package internal(set) var merges = 0
    package internal(set) var mergesRefused = 0
    /// Pauses of this process that `advance(to:)` noticed.
    package internal(set) var pauses = 0

    // MARK: Drops, by reason

    /// Alive messages without a name, an address or usable versions, or with too much metadata.
    package internal(set) var droppedUnusableAlive = 0
    /// Alive messages with versions that would make every push/pull of this node fail.
    package internal(set) var droppedIncompatibleVersions = 0
    /// Alive messages from or about an address that is not allowed.
    package internal(set) var droppedAddressNotAllowed = 0
    package internal(set) var droppedTableFull = 0
    package internal(set) var droppedRelaysFull = 0
    /// Messages with an incarnation that the member could not refute.
    package internal(set) var droppedUnbeatable = 0
    /// Messages whose incarnation is implausibly far above the known one.
    package internal(set) var droppedIncarnationJumps = 0
    /// Messages with a name of more than `maximumNameBytes`.
    package internal(set) var droppedOverlongNames = 0
    /// Pings for another name than this node's.
    package internal(set) var droppedMisdirectedPings = 0
    /// Indirect pings without a target to ping.
    package internal(set) var droppedUnusableRelays = 0
    /// Acks and nacks that no ping waits for, mostly late ones.
    package internal(set) var droppedUnawaitedAcks = 0
    /// Entries of a push/pull in an unknown state.
    package internal(set) var droppedUnknownStates = 0
    /// Broadcasts too long for any packet.
    package internal(set) var droppedOversizeBroadcasts = 0
    /// User broadcasts that found the queue full.
    package internal(set) var droppedBroadcastsQueueFull = 0
    /// Alive messages of members that the application refused.
    package internal(set) var droppedRefusedMembers = 0
    /// Ack payloads of the application that were too long; the acks were sent without them.
    package internal(set) var droppedOversizeAckPayloads = 0

    package init() {}
}
