// SPDX-License-Identifier: Apache-2.0

import Membership
import Reactor
import Wire

/// Hands the messages that this node sends to itself to the application, and waits until the
/// delegate has stored them.
///
/// A `BatchQueue` sends through it. The delegate limits how many messages wait.
final class LocalMessages {
    /// Receives the last status of messages that were `sent`.
    typealias Completion = (DeliveryStatus, DeliveryFailure?) -> Void

    private unowned let node: LaneLoop
    /// Whether messages end as `delivered`; in a program with the library they end as `sent`.
    let areConfirmed: Bool
    private var waiting: [UInt64: Completion] = [:]
    private var lastNumber: UInt64 = 0

    init(_ node: LaneLoop) {
        self.node = node
        areConfirmed = node.delegate?.confirmsOwnMessages ?? false
    }

    func message(_ payload: [UInt8], topic: MessageTopic?) -> ReceivedMessage {
        ReceivedMessage(
            payload: payload,
            source: nil,
            path: .local,
            sender: node.name.text,
            topic: topic
        )
    }

    /// Delivers all messages or none, and returns their status.
    ///
    /// If that is `sent` and `areConfirmed` is set, `completion` is called in a later turn.
    func deliver(
        _ messages: [ReceivedMessage],
        _ completion: @escaping Completion
    ) -> (status: DeliveryStatus, failure: DeliveryFailure?) {
        lastNumber += 1
        let number: UInt64 = lastNumber
        let remote: LoopRemote = node.loop.remote
        let storage: OwnMessageStorage? = node.delegate?.receive(own: messages) { isStored in
            remote.postToLanes { $0.sender.local.complete(number, isStored: isStored) }
        }
        if case .refused(let failure) = storage { return (.failed, failure) }
        if storage == .pending { waiting[number] = completion }
        for message in messages { node.announce(own: message) }
        return (areConfirmed && storage == .stored ? .delivered : .sent, nil)
    }

    /// Fails the messages that are not stored yet, because the node shuts down.
    func shutDown() {
        for number in waiting.keys.sorted() { complete(number, isStored: false) }
    }

    private func complete(_ number: UInt64, isStored: Bool) {
        guard let completion = waiting.removeValue(forKey: number) else { return }
        if isStored { completion(.delivered, nil) } else { completion(.failed, .unconfirmed) }
    }
}

/// What a `NodeDelegate` has done with messages that the node has sent to itself.
package enum OwnMessageStorage: Equatable, Sendable {
    case stored
    /// The delegate stores the messages, and calls the completion then.
    case pending
    case refused(DeliveryFailure)
}
