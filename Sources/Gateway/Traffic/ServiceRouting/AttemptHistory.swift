// SPDX-License-Identifier: Apache-2.0

/// How a request has failed at one instance, before any byte of a response was proxied.
package enum AttemptFailure: Equatable, Sendable {
    /// The application has not seen the request.
    case notReached
    /// The application has not seen the request, because too many others are under way.
    case overloaded
    /// The application has closed the connection, perhaps after executing the request.
    case broken
    /// The application has begun a response, which was malformed or broke off.
    case badResponse
    /// The instance's checks time out, and the request may still run there.
    ///
    /// The oldest request at the instance is the one that may occupy it.
    case stalled(isOldest: Bool)
    /// The instance's node is lost or silent, and the request may still run there.
    case uncertain
    /// The application has used up the time that the client waits.
    case timedOut
    /// The request itself is refused, or this node stops; another instance would not help.
    case final

    /// Whether the application may have executed the request.
    package var leavesDoubt: Bool { ![.notReached, .overloaded, .final].contains(self) }
}

/// The failed attempts of one request; decides whether, and where, it may be sent again.
///
/// A request that crashes its application cannot be told from the others that were open then. Each
/// is therefore retried once after a crash, so one request can crash at most two instances.
package struct AttemptHistory: Sendable {
    /// What the method promises (RFC 9110 §9.2).
    package enum Method: CaseIterable, Sendable {
        case safe, idempotent, other
    }

    /// Attempts of one request.
    package static let limit: Int = 5

    package let target: QuickTargets.Digest
    private let method: Method
    private var tried: [InstanceKey] = []
    /// Whether an application has broken or stalled under the request, which may be the cause.
    private var isSuspect: Bool = false

    /// `targetHash` stands for the path and the query.
    package init(_ method: Method, targetHash: UInt64) {
        self.method = method
        target = QuickTargets.Digest(value: targetHash)
    }

    /// Notes a failure, and returns the instances for the next attempt; `nil` if there is none.
    package mutating func candidates(
        after failure: AttemptFailure,
        at instance: InstanceKey,
        among all: Candidates,
        _ quick: QuickTargets
    ) -> Candidates? {
        guard tried.count + 1 < Self.limit, allowsRetry(after: failure, quick) else { return nil }
        tried.append(instance)
        var left: Candidates = all.without(tried)
        if case .stalled = failure { left = left.without(Array(all.stalled)) }
        // The only instance may have closed an idle connection (RFC 9112 §9.3.1).
        if failure == .broken, left.isEmpty { left = all }
        isSuspect = isSuspect || failure == .broken || failure == .stalled(isOldest: true)
        return left.isEmpty ? nil : left
    }

    /// Whether a request that `instance` has not got could go to another one.
    package func hasAlternative(to instance: InstanceKey, among all: Candidates) -> Bool {
        tried.count + 1 < Self.limit && !all.without(tried + [instance]).isEmpty
    }

    /// A write that may still run is not repeated: it could later undo a newer write.
    private func allowsRetry(after failure: AttemptFailure, _ quick: QuickTargets) -> Bool {
        switch failure {
        case .notReached, .overloaded: true
        case .broken: method != .other && !isSuspect
        case .stalled(isOldest: true): method == .safe && !isSuspect && quick.contains(target)
        case .stalled, .uncertain: method == .safe
        case .badResponse, .timedOut, .final: false
        }
    }
}

/// The targets that a service has lately answered quickly, and that hardly occupy an instance.
package struct QuickTargets: Sendable {
    /// The hash of a path with its query.
    package struct Digest: Equatable, Sendable {
        fileprivate let value: UInt64
        fileprivate var slot: Int { Int(value % UInt64(QuickTargets.capacity)) }
    }

    private static let capacity: Int = 509
    private static let quickTime: Duration = .seconds(1)

    /// Each target has one slot, from which a later one displaces it.
    private var slots: [UInt64] = Array(repeating: 0, count: capacity)

    package init() {}

    package mutating func note(_ target: Digest, answeredAfter time: Duration) {
        slots[target.slot] = time < Self.quickTime ? target.value : 0
    }

    func contains(_ target: Digest) -> Bool { slots[target.slot] == target.value }
}
