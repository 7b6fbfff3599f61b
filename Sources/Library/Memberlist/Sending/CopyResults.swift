// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import Wire

/// How far the copies of one `BatchQueue` have come.
struct CopyResults {
    /// Copies that have not come as far as the sender waits for.
    private(set) var open: Int
    /// With the delivered ones.
    private var sent: Int = 0
    private var delivered: Int = 0
    private var failures: [BatchResult.Incomplete] = []
    private let recipient: MemberName
    /// See `LocalMessages.areConfirmed`.
    private let confirmsLocal: Bool
    private var confirm: Confirmation = .sent
    private var startedAt: Instant = .origin

    init(of copies: Int, for recipient: MemberName, confirmsLocal: Bool) {
        (open, self.recipient, self.confirmsLocal) = (copies, recipient, confirmsLocal)
    }

    mutating func start(until confirm: Confirmation, at now: Instant) {
        (self.confirm, startedAt) = (confirm, now)
    }

    mutating func move(
        _ count: Int,
        from former: DeliveryStatus,
        to status: DeliveryStatus,
        by path: MessagePath
    ) {
        sent += (status == .failed ? 0 : count) - (former == .queued ? 0 : count)
        if status == .delivered { delivered += count }
        if isEnough(status, by: path), !isEnough(former, by: path) { open -= count }
    }

    /// Keeps a failed copy for the batch's result.
    mutating func keep(_ failed: Delivery, of message: Int) {
        failures.append(.init(index: message, delivery: failed))
    }

    func delivery(
        _ status: DeliveryStatus,
        bytes: Int,
        by path: MessagePath,
        detour: String? = nil
    ) -> Delivery {
        Delivery(
            recipient: recipient.text,
            path: path,
            bytes: bytes,
            elapsed: MonotonicClock.now - startedAt,
            status: status,
            isConfirmable: isConfirmable(by: path),
            detour: detour
        )
    }

    /// Adds these results, and those of the unconfirmed copies that the sender waits for.
    mutating func report(
        to result: inout BatchResult,
        unconfirmed: [(message: Int, bytes: Int, status: DeliveryStatus, path: MessagePath)]
    ) {
        let pending: [BatchResult.Incomplete] =
            unconfirmed
            .filter { !isEnough($0.status, by: $0.path) }
            .map { .init(index: $0, delivery: delivery($2, bytes: $1, by: $3)) }
        result.sent += sent
        result.delivered += delivered
        result.failed += failures.count
        result.pending += pending.count
        result.incomplete += exchange(&failures, with: []) + pending
    }

    private func isEnough(_ status: DeliveryStatus, by path: MessagePath) -> Bool {
        status.satisfies(confirm, isConfirmable: isConfirmable(by: path))
    }

    private func isConfirmable(by path: MessagePath) -> Bool {
        path == .lane || path == .local && confirmsLocal
    }
}
