// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Brings an acknowledgement, or another change of leases, to the primaries of its jobs.
///
/// Each round begins with a shared call to the queue's holder, which may refer tokens to other
/// members. A request repeats only its own tokens, so a job that is changing hands delays no other
/// client.
struct LeaseChange: Sendable {
    /// `nil` for leases that have reached no worker.
    let ticket: Requester.Ticket?
    /// The tokens for the next shared call.
    private(set) var open: [LeaseToken]
    private let queue: String
    private let action: QueueRequest.Action
    private let end: Instant
    private var outdated: [LeaseToken] = []
    private var holder: String = ""
    private var referred: [String: [LeaseToken]] = [:]
    /// The tokens of the call to a member that the holder has named.
    private var asked: [LeaseToken] = []

    init(
        _ action: QueueRequest.Action,
        in queue: String,
        ticket: Requester.Ticket?,
        at now: Instant
    ) {
        self.ticket = ticket
        self.queue = queue
        self.action = action
        open = action.tokens
        end = now + QueueBudget.search
    }

    /// The same for all changes that can share a call.
    var kind: [UInt8] { request(for: []).bytes }

    func request(for tokens: [LeaseToken]) -> QueueRequest {
        var part: QueueRequest.Action = action
        part.tokens = tokens
        return QueueRequest(part, in: queue)
    }

    /// Takes its own outcomes off the front of those of a shared call.
    mutating func take(_ outcomes: inout ArraySlice<JobRequests.Outcome>, from member: String) {
        holder = member
        for token in exchange(&open, with: []) {
            switch outcomes.popFirst() {
            case .changed: break
            case .outdated: outdated.append(token)
            case .later, nil: open.append(token)
            case .ask(let primary): referred[primary, default: []].append(token)
            }
        }
    }

    /// Ends with the tokens that are outdated; after a pause, the next round must begin.
    mutating func step(after reply: QueueReply?, in view: SearchView) -> SearchStep<[LeaseToken]> {
        var outcomes = reply?.outcomes(count: asked.count) ?? []
        for token in exchange(&asked, with: []) {
            switch outcomes.popFirst() {
            case .changed: break
            case .outdated: outdated.append(token)
            default: open.append(token)
            }
        }
        guard let member = referred.keys.min() else {
            guard !open.isEmpty else { return .end(.success(outdated)) }
            return .pause(before: end, at: view.now, or: .unavailable([holder]))
        }
        guard let members = view.node.members else { return .end(.failure(.membersNotKnown)) }
        asked = referred.removeValue(forKey: member) ?? []
        let attempt =
            HolderAttempt(request(for: asked), to: member, in: members, hasAlternative: true)
        return .call(attempt)
    }
}

extension QueueReply {
    /// Empty unless this reply has an outcome for each token.
    func outcomes(count: Int) -> ArraySlice<JobRequests.Outcome> {
        if case .outcomes(let all) = self, all.count == count { all[...] } else { [] }
    }
}
