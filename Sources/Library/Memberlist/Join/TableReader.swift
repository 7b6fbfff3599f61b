// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import Wire

/// Reads the tables of members, with a push/pull that has no members and changes nothing there.
final class TableReader {
    enum Outcome {
        case table(PushPull)
        /// The member may give its table later; `isConnected` if its system took the connection.
        case unanswered(StreamFailure, isConnected: Bool)
        /// Something other than a table has come.
        case other
    }

    /// The usual time for one table, during which a join waits.
    private static let timeout: Duration = .seconds(2)

    private unowned let node: NodeLoop
    private var streams: [UInt64: OutboundStream] = [:]
    private var lastNumber: UInt64 = 0

    init(_ node: NodeLoop) { self.node = node }

    /// Calls `completion` once, with `nil` if no table comes; not at all after `shutDown()`.
    func read(at address: SocketAddress?, _ completion: @escaping (PushPull?) -> Void) {
        read(at: address, within: Self.timeout) { outcome in
            guard case .table(let table) = outcome else { return completion(nil) }
            completion(table)
        }
    }

    func read(
        at address: SocketAddress?,
        within timeout: Duration,
        _ completion: @escaping (Outcome) -> Void
    ) {
        guard let address else { return completion(.other) }
        let request: StreamFrame = .pushPull(PushPull(join: false, nodes: []))
        lastNumber += 1
        let number: UInt64 = lastNumber
        do throws(Errno) {
            let stream = try OutboundStream(
                on: node.loop,
                to: address,
                request: node.framing.streamEncoder.request(request),
                until: .answered(node.framing.streamDecoder(.dialer, limits: node.streamLimits))
            ) { [weak self] result in
                guard let self, let ended = streams.removeValue(forKey: number) else { return }
                node.outbound.countMessages(of: ended, .pushPull(join: false), result)
                switch result {
                case .success(.pushPull(let table)): completion(.table(table))
                case .failure(let failure) where failure.isSilence:
                    completion(.unanswered(failure, isConnected: ended.bytesWritten > 0))
                case .success, .failure: completion(.other)
                }
            }
            node.counters[.streamsDialled] += 1
            streams[number] = stream
            stream.start(deadline: node.loop.now + timeout)
        } catch {
            completion(.unanswered(.dial(error), isConnected: false))
        }
    }

    func shutDown() {
        for number in Array(streams.keys) { streams.removeValue(forKey: number)?.abandon(.stopped) }
    }
}

extension StreamFailure {
    fileprivate var isSilence: Bool {
        switch self {
        case .dial, .timedOut: true
        default: false
        }
    }
}
