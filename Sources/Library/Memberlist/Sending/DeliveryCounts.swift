// SPDX-License-Identifier: Apache-2.0

package import Counting

/// The copies of the application's messages that were sent or have failed, by path.
struct DeliveryCounts {
    fileprivate static let paths: [MessagePath] = [.stream, .lane, .packet, .local]

    private var sent: [UInt64] = [0, 0, 0, 0]
    /// The failed copies by path and reason.
    private var failed: [MessagePath: [String: UInt64]] = [:]

    mutating func add(_ delivery: Delivery) {
        if let failure = delivery.failure {
            failed[delivery.path, default: [:]][failure.code, default: 0] += 1
        } else {
            sent[Self.index(delivery.path)] += 1
        }
    }

    mutating func add(sent copies: Int, by path: MessagePath) {
        sent[Self.index(path)] += UInt64(copies)
    }

    mutating func add(_ other: DeliveryCounts) {
        sent = zip(sent, other.sent).map(+)
        failed.merge(other.failed) { $0.merging($1, uniquingKeysWith: +) }
    }

    static let metric: Metric<Self> = .counter(
        "message_copies",
        "Copies of messages, one per recipient. The outcome is sent, or an error code.",
        by: "carrier",
        "outcome",
        series: paths.flatMap(series)
    )

    private static func series(of path: MessagePath) -> [Metric<Self>.Series] {
        let sent = Metric<Self>.Series("\(path)", "sent", named: .copies(path, "sent")) {
            $0.sent[index(path)]
        }
        let failed = failures(of: path).map { code in
            Metric<Self>.Series("\(path)", code, named: .copies(path, code)) {
                $0.failed[path]?[code] ?? 0
            }
        }
        return [sent] + failed
    }

    /// The codes of a path's failures; copies by packet cannot fail.
    fileprivate static func failures(of path: MessagePath) -> [String] {
        switch path {
        case .stream, .lane: DeliveryFailure.codes
        case .local: [DeliveryFailure.timedOut, .overloaded, .unconfirmed, .stopped].map(\.code)
        case .packet: []
        }
    }

    private static func index(_ path: MessagePath) -> Int {
        switch path {
        case .stream: 0
        case .lane: 1
        case .packet: 2
        case .local: 3
        }
    }
}

extension CountName {
    package static let sentCopies: [Self] = DeliveryCounts.paths.map { copies($0, "sent") }
    package static let failedCopies: [Self] = DeliveryCounts.paths.flatMap { path in
        DeliveryCounts.failures(of: path).map { copies(path, $0) }
    }

    fileprivate static func copies(_ path: MessagePath, _ outcome: String) -> Self {
        "copies-\(path)-\(outcome)"
    }
}
