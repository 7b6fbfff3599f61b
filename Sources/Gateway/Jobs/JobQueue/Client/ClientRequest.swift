// SPDX-License-Identifier: Apache-2.0

/// What a client wants of a queue, at the node that it asks.
package enum ClientRequest: Sendable {
    /// Stores all of the jobs or none. They have ids only if they come from an idempotency key.
    case add([NewJob], minCopies: Int)
    /// Waits for jobs.
    case lease(JobDemand)
    /// Acknowledges, extends, releases or gives back.
    case change(QueueRequest.Action)
    /// Any other request for the queue's holder.
    case other(QueueRequest.Action)
}

/// The end of a `ClientRequest`.
package enum ClientResult: Equatable, Sendable {
    case added([Job.ID], copies: Int, isRepeated: Bool)
    /// Empty after the wait.
    case leased([JobRequests.Leased])
    case changed(outdated: [LeaseToken])
    case answered(HolderAnswer)
    case failed(QueueFailure)
}

package struct HolderAnswer: Equatable, Sendable {
    package let reply: QueueReply
    package let member: String

    package init(_ reply: QueueReply, of member: String) {
        self.reply = reply
        self.member = member
    }
}

/// Why a request has failed; unless a case says otherwise, nothing was done.
package enum QueueFailure: Error, Equatable, Sendable {
    case membersNotKnown
    case noHolder
    case refused(QueueReply.Refusal, limit: Int, by: String)
    /// No holder has answered. It `isSafe` if a repetition cannot add jobs twice.
    case unavailable([String], isSafe: Bool = true)
    /// The same at a node that stops.
    case stopping(isSafe: Bool = true)
    /// The jobs are stored, but only at this member.
    case copyMissing(at: String, hasKey: Bool)
}

/// What a `Requester` reads of the node that it runs on.
package protocol AskedNode {
    var name: String { get }
    /// `nil` while the node has not found its cluster.
    var members: QueueMembers? { get }
    var isLeaving: Bool { get }

    func reach(of member: String) -> MemberReach
    /// Consecutive ids that no node has given before.
    func newIDs(_ count: Int, in queue: String) -> [Job.ID]
}

package enum MemberReach: Sendable {
    case well
    /// The member is suspect, or no lane reaches it.
    case doubtful
    case gone
}
