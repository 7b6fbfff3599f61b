// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import Memberlist
import Messaging
import ServiceRouting

/// Finds PostgreSQL's CancelRequest at the start of a client's bytes.
///
/// A client cancels a query over a second connection, which a forward may lead to another server.
/// The message has a length, a code, a process number and a key, and is all that the client sends.
struct PostgresCancelReader {
    enum Result: Equatable {
        case undecided
        case request([UInt8])
        /// Another protocol, another message of PostgreSQL, or encrypted bytes.
        case other
    }

    /// The length and the code.
    private static let headBytes: Int = 8
    private static let cancelCode: Int = 1_234 << 16 | 5_678
    /// SSLRequest and GSSENCRequest; if the server declines, the client goes on in plain text.
    private static let encryptionCodes: [Int] = [1_234 << 16 | 5_679, 1_234 << 16 | 5_680]
    /// A key has 4 bytes, and since protocol 3.2 up to 256.
    private static let lengths: ClosedRange<Int> = 16...268
    private static let mostBytes: Int = encryptionCodes.count * headBytes + lengths.upperBound

    private var start: [UInt8] = []

    /// Takes the client's next bytes, for as long as the result is `undecided`.
    mutating func read(_ bytes: [UInt8]) -> Result {
        start += bytes.prefix(Self.mostBytes - start.count)
        var rest: ArraySlice<UInt8> = start[...]
        for _ in 0...Self.encryptionCodes.count {
            // Most protocols are told by their first byte, which is zero in each of these lengths.
            guard rest.first ?? 0 == 0 else { return .other }
            guard rest.count >= Self.headBytes else { return .undecided }
            let length: Int = Self.number(rest)
            let code: Int = Self.number(rest.dropFirst(4))
            if code == Self.cancelCode, Self.lengths.contains(length) {
                return rest.count < length ? .undecided : .request(Array(rest.prefix(length)))
            }
            guard length == Self.headBytes, Self.encryptionCodes.contains(code) else { break }
            rest = rest.dropFirst(length)
        }
        return .other
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> Int {
        bytes.prefix(4).reduce(0) { $0 << 8 | Int($1) }
    }
}

/// Hands a CancelRequest to the other instances of a service; a server ignores an unknown key.
///
/// The server of the query cannot be looked up, because with TLS its key is never seen.
/// A copy is an ordinary forwarded connection, so an instance gets none while it drains, or while
/// it has as many connections as `--service-connections` allows.
struct PostgresCancel: Sendable {
    /// The instances that get a copy.
    private static let limit: Int = 64
    /// How long a server may take to close the connection, which is its only answer.
    private static let timeout: Duration = .seconds(2)

    let request: [UInt8]
    /// The attempt that carries the client's own connection.
    let original: ServiceRoute.Attempt

    /// Returns when all servers have closed their connections, or after `timeout`.
    func sendCopies(through access: NodeAccess) async {
        let all: [ServiceInstance] = access.roster.servicesSoFar[original.service]?.instances ?? []
        // A server may fail its check because of the very query.
        let others: [InstanceKey] =
            all.filter { $0.offer.scheme == .tcp && [.healthy, .failing].contains($0.health) }
            .map { InstanceKey($0.member.name, $0.offer.id) }.filter { $0 != original.instance }
        _ = await FanOut.answers(of: others.prefix(Self.limit)) {
            await send(to: $0, through: access)
        }
    }

    private func send(to instance: InstanceKey, through access: NodeAccess) async {
        let outgoing = OutgoingCall(
            instance.member,
            PeerMethod.connect.rawValue,
            body: ServiceCall.body(for: original.service, instance.id, []),
            isStreamed: true,
            timeout: Self.timeout
        )
        let (events, sink) = AsyncStream.makeStream(of: CallEvent.self)
        let call: CallHandle = access.node.call(outgoing) { sink.yield($0) }
        defer { call.perform(.cancel(.cancelled)) }
        for await event in events {
            switch event {
            case .reply(.ok, let body, let isStreamed)
            where ConnectReply(body, isStreamed: isStreamed) == .connected:
                call.perform(.write(request, isLast: false))
            case .taken, .body(_, isLast: false): continue
            case .reply, .body, .stopped, .ended: return
            }
        }
    }
}
