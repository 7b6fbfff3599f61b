// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Reactor
import Synchronization
import Wire

/// Asks members for their views without joining them (docs/internals/other-transports.md §4).
///
/// `pingctl inspect` and pingd use it. Its sockets are on a thread of its own, which ends with it.
package final class Inspector: Sendable {
    /// Between two packets to one member: each ack uses up a transmission of its broadcasts.
    static let packetInterval: Duration = .seconds(1)

    package let settings: LookSettings
    private let thread: LoopRemote
    private let guess: Mutex<Guess>
    /// The earliest time for the next round of packets.
    private let nextRound = Mutex<Instant>(.origin)

    /// What is known of the transport.
    ///
    /// `open` can go to the others, and so can `failed`.
    private enum Guess {
        case open
        /// Every transport was refused at this address, which alone is tried again.
        case failed(at: SocketAddress)
        case found(GossipTransport)
    }

    package init(_ settings: LookSettings) throws(Errno) {
        self.settings = settings
        guess = Mutex(settings.transport.map(Guess.found) ?? .open)
        thread = try LoopThread.start(name: "inspection") { _ in }
    }

    deinit { thread.post { $0.stop() } }

    /// The transport that was set or found out; until there is one, ask one address at a time.
    package var transport: GossipTransport? {
        guess.withLock { if case .found(let transport) = $0 { transport } else { nil } }
    }

    /// Asks one address for its view; this changes nothing in the member.
    package func look(at address: SocketAddress) async -> Result<MemberView, LookFailure> {
        guard settings.allows(address) else { return .failure(.notAllowed) }
        switch guess.withLock({ $0 }) {
        case .found(let transport): return await look(at: address, over: transport)
        case .failed(let other) where other != address: return .failure(.transportUnknown)
        case .open, .failed: break
        }
        for transport in settings.guesses(at: address) {
            let result = await look(at: address, over: transport)
            switch result {
            case .failure(.closed): continue
            case .success, .failure(.keyNeeded), .failure(.wrongKey), .failure(.notEncrypted):
                guess.withLock { $0 = .found(transport) }
            case .failure:
                // An address that has gone must not keep the others from being asked for ever.
                guess.withLock { if case .failed = $0 { $0 = .open } }
            }
            return result
        }
        guess.withLock { if case .open = $0 { $0 = .failed(at: address) } }
        return .failure(.closed)
    }

    private func look(
        at address: SocketAddress,
        over transport: GossipTransport
    ) async -> Result<MemberView, LookFailure> {
        let request = StreamFrame.pushPull(PushPull(join: false, nodes: []))
        do throws(LookFailure) {
            guard case .pushPull(let answer) = try await ask(address, request, transport).get()
            else { throw .malformed("it has no member table") }
            return .success(try MemberView(answer, transport: transport, at: settings.clock()))
        } catch {
            return .failure(error)
        }
    }

    /// Whether the member at an address has this name; another member logs a warning.
    func isMember(_ name: MemberName, at address: SocketAddress) async -> Bool {
        guard let transport, !name.isEmpty, settings.allows(address) else { return false }
        let ping = StreamFrame.ping(Ping(sequenceNumber: 1, node: name))
        guard case .success(.ack) = await ask(address, ping, transport) else { return false }
        return true
    }

    private func ask(
        _ address: SocketAddress,
        _ frame: StreamFrame,
        _ transport: GossipTransport
    ) async -> Result<StreamFrame, LookFailure> {
        let encoder = StreamEncoder(
            label: settings.label,
            compression: false,
            encryption: settings.encryption
        )
        let request = transport.opening(encoder.request(frame))
        // The job runs, because the thread ends only with this object.
        return await withCheckedContinuation { continuation in
            thread.post { [self] loop in
                LookStream.start(on: loop, to: address, request: request, settings) { result in
                    withExtendedLifetime(self) { continuation.resume(returning: result) }
                }
            }
        }
    }

    /// Pings members of the plain transport over UDP, each up to three times, a second apart.
    ///
    /// - Returns: whether each has answered; without those to which no ping could be sent.
    package func ping(_ addresses: [SocketAddress]) async -> [SocketAddress: Bool] {
        var answers: [SocketAddress: Bool] = [:]
        var waiting = Set(addresses.filter(settings.allows))
        for _ in 0..<3 where !waiting.isEmpty && !Task.isCancelled {
            let pings = waiting.map { PacketPing(receiver: $0) }
            let outcomes = await send(pings, wait: max(Self.packetInterval, settings.timeout / 5))
            for (ping, outcome) in zip(pings, outcomes) where outcome != .notSent {
                answers[ping.receiver] = outcome == .ack
                if outcome == .ack { waiting.remove(ping.receiver) }
            }
        }
        return answers
    }

    /// Sends one round of packets, at least `packetInterval` after the round before.
    func send(_ pings: [PacketPing], wait: Duration) async -> [PingOutcome] {
        let start = nextRound.withLock { next in
            let start = max(next, MonotonicClock.now)
            next = start + Self.packetInterval
            return start
        }
        var outcomes = pings.map { _ in PingOutcome.notSent }
        for indices in Dictionary(grouping: pings.indices, by: { pings[$0].receiver.isIPv4 }).values
        {
            let family = indices.map { pings[$0] }
            let answers: [PingOutcome] = await withCheckedContinuation { continuation in
                thread.post { [self] loop in
                    loop.schedule(at: start) { [self] in
                        PacketRound.start(on: loop, family, wait: wait, settings) { outcomes in
                            withExtendedLifetime(self) { continuation.resume(returning: outcomes) }
                        }
                    }
                }
            }
            for (index, answer) in zip(indices, answers) { outcomes[index] = answer }
        }
        // The last packets of a large round leave later than its first.
        nextRound.withLock { $0 = max($0, MonotonicClock.now + Self.packetInterval) }
        return outcomes
    }
}
