// SPDX-License-Identifier: Apache-2.0

import Determinism
import MemberAddresses
import Reactor
import Wire

/// Sends pings over UDP to addresses of one family, and collects their acks and nacks.
///
/// The socket has a port that the system chooses, and is closed at the end of the round.
final class PacketRound: ReadinessHandler {
    /// Between two batches, so that the acks of a large cluster do not overrun the socket.
    private static let batchInterval: Duration = .milliseconds(5)

    private let loop: EventLoop
    private let socket: DatagramSocket
    private let decoder: PacketDecoder
    private let packets: [(bytes: [UInt8], to: SocketAddress)]
    /// The sequence number of the first ping; random, so that an ack is hard to forge.
    private let firstNumber: UInt32 = UInt32.random(in: 0 ... .max)
    private let wait: Duration
    private var outcomes: [PingOutcome]
    private var unanswered: Int
    private var timer: TimerID?
    private var completion: (([PingOutcome]) -> Void)?

    /// Calls `completion` once, when all have answered or `wait` after the last ping.
    static func start(
        on loop: EventLoop,
        _ pings: [PacketPing],
        wait: Duration,
        _ settings: LookSettings,
        _ completion: @escaping ([PingOutcome]) -> Void
    ) {
        guard let round = try? PacketRound(on: loop, pings, wait: wait, settings),
            (try? loop.register(round.socket.number, for: .read, handler: round)) != nil
        else { return completion(pings.map { _ in .notSent }) }
        round.completion = completion
        round.send(from: 0)
    }

    private init(
        on loop: EventLoop,
        _ pings: [PacketPing],
        wait: Duration,
        _ settings: LookSettings
    ) throws(Errno) {
        self.loop = loop
        self.wait = wait
        let isIPv4 = pings.first?.receiver.isIPv4 ?? true
        socket = try DatagramSocket(
            bindingTo: isIPv4
                ? .ipv4(address: 0, port: 0) : .ipv6(high: 0, low: 0, port: 0, scope: 0)
        )
        let encryption = settings.encryption
        decoder = PacketDecoder(label: settings.label, encryption: encryption)
        let encoder = PacketEncoder(
            label: settings.label,
            compression: false,
            encryption: encryption
        )
        packets = pings.enumerated().map { [firstNumber] index, ping in
            let message = ping.message(SequenceNumber(rawValue: firstNumber &+ UInt32(index)))
            return (encoder.encode(message.encoded(), checksum: false), ping.receiver)
        }
        outcomes = pings.map { _ in .unanswered }
        unanswered = pings.count
    }

    private func send(from start: Int) {
        let end = min(start + DatagramSocket.batch, packets.count)
        var unsent: [Int] = []
        socket.send(Array(packets[start..<end])) { if $1 != .sent { unsent.append(start + $0) } }
        let isLast = end == packets.count
        timer = loop.schedule(at: MonotonicClock.now + (isLast ? wait : Self.batchInterval)) {
            if isLast { self.finish() } else { self.send(from: end) }
        }
        for index in unsent { note(.notSent, at: index) }
        if unanswered == 0 { finish() }
    }

    func ready(_ readiness: Readiness) {
        _ = try? socket.receive { datagram, _ in
            for message in decoder.decode(datagram).messages {
                switch message {
                case .ack(let ack): note(.ack, at: Int(ack.sequenceNumber.rawValue &- firstNumber))
                case .nack(let nack):
                    note(.nack, at: Int(nack.sequenceNumber.rawValue &- firstNumber))
                default: break
                }
            }
        }
        if unanswered == 0 { finish() }
    }

    private func note(_ outcome: PingOutcome, at index: Int) {
        guard index < outcomes.count, outcomes[index] != .ack else { return }
        if outcomes[index] == .unanswered { unanswered -= 1 }
        outcomes[index] = outcome
    }

    private func finish() {
        guard let completion else { return }
        self.completion = nil
        if let timer { loop.cancel(timer) }
        loop.deregister(socket.number)
        completion(outcomes)
    }
}

/// A ping as a packet: to a member, or through it to another one.
struct PacketPing: Sendable {
    var receiver: SocketAddress
    /// The member that the receiver is asked to ping; `nil` if the receiver itself answers.
    var target: (name: MemberName, address: SocketAddress)?

    /// A direct ping has no name, because a wrong one is a warning in the member's log.
    fileprivate func message(_ number: SequenceNumber) -> Message {
        guard let target else { return .ping(Ping(sequenceNumber: number, node: "")) }
        return .indirectPing(
            IndirectPing(
                sequenceNumber: number,
                target: Endpoint(target.address),
                node: target.name,
                wantsNack: true
            )
        )
    }
}

enum PingOutcome: Sendable {
    case ack, nack, unanswered
    /// This machine could not send the ping, which says nothing about the member.
    case notSent
}
