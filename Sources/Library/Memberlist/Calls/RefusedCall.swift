// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import Wire

/// A call that a member has refused because it restarts; news of the member has it made again.
///
/// The news is a higher incarnation: that of the next process, or of the same one if it has put its
/// stop off (`Node.acceptCalls`).
final class RefusedCall: MemberWaiter, DeadlineHandler {
    private let id: CallID
    private let observer: CallObserver
    private let name: MemberName
    private let incarnation: Incarnation
    private let deadline: Instant?
    private unowned let node: LaneLoop
    /// `nil` once the wait is over.
    private var outgoing: OutgoingCall?
    private var timer: TimerID?

    init(
        _ outgoing: OutgoingCall,
        as id: CallID,
        _ observer: CallObserver,
        until deadline: Instant?,
        refusedIn incarnation: Incarnation,
        on node: LaneLoop
    ) {
        self.outgoing = outgoing
        self.id = id
        self.observer = observer
        self.deadline = deadline
        self.incarnation = incarnation
        self.node = node
        name = MemberName(outgoing.member)
        timer = deadline.map { node.loop.schedule(at: $0, for: self) }
    }

    func memberHasNews() {
        guard outgoing != nil else { return }
        if let member = node.members[name], node.isAddressable(member),
            !member.isPresent || member.incarnation == incarnation
        {
            if !node.waits.add(self, for: member) { end(.overloaded) }
        } else if var again = finish() {
            again.timeout = deadline.map { $0 - node.loop.now }
            node.calls.begin(id, again, observer)
        }
    }

    func deadlineHasCome() {
        timer = nil
        end(.overloaded)
    }

    func cancel() { if finish() != nil { observer.close() } }

    func end(_ failure: CallFailure) {
        guard finish() != nil else { return }
        node.calls.counts.fail(failure)
        observer.receive(.ended(failure))
    }

    /// Ends the wait, and returns the call unless it had ended already.
    private func finish() -> OutgoingCall? {
        timer.take().map(node.loop.cancel)
        node.waits.remove(self, for: name)
        node.calls.refused[id] = nil
        return outgoing.take()
    }
}
