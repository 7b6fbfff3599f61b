// SPDX-License-Identifier: Apache-2.0

/// The times on a request's way; they follow from one, so that they fit together.
///
/// When the first holder falls silent, a client needs a probe's pause and a step to go to the
/// second. That one needs another step to take over, or to turn to a third disk.
package enum QueueBudget {
    /// How long a member may take to answer, and a disk to write, before others do the work.
    package static let step: Duration = .milliseconds(2_500)
    /// The time between two calls that only ask whether a member answers.
    package static let probePause: Duration = step * 0.4
    /// How long a request looks for a holder.
    package static let search: Duration = step * 4
    /// How long a worker may wait for other members: for one that is silent, and the next.
    static let heldLease: Duration = step * 2
    /// How long a sender may wait behind others, while copies are being made.
    package static let copyLimit: Duration = search * 2
    /// How long a holder may take for a request, beside the time for which the request waits.
    package static let request: Duration = step * 3
    /// How long the members may take for a round of an operator's request.
    package static let round: Duration = step * 1.2
    /// When a call between holders is given up; until then, a slow link still makes copies.
    package static let call: Duration = search
}
