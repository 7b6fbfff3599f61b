// SPDX-License-Identifier: Apache-2.0

import Determinism
import JSONText
import Logging
import Membership
import Messaging
import Reactor
import Synchronization
import Wire

/// Plays pingd's ping/pong demo; each traffic thread answers, and the first also pings.
final class PingPongDriver {
    private unowned let node: LaneLoop
    private let transcript: @Sendable ([UInt8]) -> Void
    private let threads: TrafficThreads

    init(_ node: LaneLoop, _ settings: PingPongSettings) {
        self.node = node
        threads = node.threads
        transcript = settings.transcript
        let rules = ConversationSettings(interval: settings.interval, answers: settings.answers)
        threads.game.withLock { $0 = $0 ?? PingPong(settings: rules, at: node.loop.now) }
    }

    func begin() {
        threads.game.withLock { $0?.start(at: node.loop.now) }
        awaitNextPing()
    }

    private func awaitNextPing() {
        guard let deadline = threads.game.withLock({ $0?.nextDeadline }) else { return }
        node.loop.schedule(at: deadline) { [weak self] in
            guard let self else { return }
            play { $0.advance(to: self.node.loop.now) }
            awaitNextPing()
        }
    }

    func receive(_ payload: [UInt8]) {
        guard PingPongMessage.mayBe(payload) else { return }
        play { $0.receive(payload, at: node.loop.now) }
    }

    /// Plays the messages of a lane, and prints their lines together.
    func receive(_ messages: [PingPongMessage?]) {
        guard messages.contains(where: { $0 != nil }) else { return }
        play { game in
            var outputs: [ConversationOutput] = []
            for case let message? in messages {
                outputs.append(.received(message))
                if let answer = game.answer(to: message) { outputs.append(answer) }
            }
            return outputs
        }
    }

    /// Makes a move, prints its lines, and then sends its messages.
    ///
    /// The lines are printed under the game's lock. Otherwise another thread could print the pong
    /// before this one has printed the ping.
    private func play(_ move: (inout PingPong) -> [ConversationOutput]) {
        let outputs: [ConversationOutput] = threads.game.withLock { shared in
            guard var game = shared else { return [] }
            let outputs: [ConversationOutput] = move(&game)
            shared = game
            if case let lines = lines(of: outputs), !lines.isEmpty { transcript(lines) }
            return outputs
        }
        for case .sendToAllOthers(let payload, _) in outputs { send(payload) }
    }

    private func lines(of outputs: [ConversationOutput]) -> [UInt8] {
        var lines: [UInt8] = []
        for output in outputs {
            switch output {
            case .received(let message): message.appendReceivedLine(to: &lines)
            case .sendToAllOthers(_, let message):
                for member in node.members.others {
                    let name = PrintableText.escaping(member.name.text)
                    lines += "send to \(name) msg: \(message)\n".utf8
                }
            // The node has handed the message to the application already.
            case .inbox: break
            }
        }
        return lines
    }

    private func send(_ payload: [UInt8]) {
        let outgoing = MessageRequest(to: .everyoneElse, payload: payload)
        let order = SendOrder(outgoing) { [logger = node.logger] result in
            guard case .success(let deliveries) = result else { return }
            for delivery in deliveries where delivery.failure != nil {
                logger.info("ping/pong message not sent", metadata: ["to": "\(delivery.recipient)"])
            }
        }
        node.sender.send(order)
    }
}

/// The settings of the ping/pong game.
package struct PingPongSettings: Sendable {
    /// How often the node sends a ping to all other members; `nil` for never.
    package var interval: Duration?
    /// Whether the node answers a ping with a pong to all other members.
    package var answers: Bool
    /// Receives whole lines of the transcript on a traffic thread; it must not block.
    ///
    /// Each ends with a line feed. Control characters, which a peer can choose, are escaped.
    package var transcript: @Sendable ([UInt8]) -> Void

    package init(
        interval: Duration?,
        answers: Bool,
        transcript: @escaping @Sendable ([UInt8]) -> Void
    ) {
        self.interval = interval
        self.answers = answers
        self.transcript = transcript
    }
}
