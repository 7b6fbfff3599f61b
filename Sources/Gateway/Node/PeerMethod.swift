// SPDX-License-Identifier: Apache-2.0

import Memberlist

/// The methods `pingd.*`, which nodes call on each other (docs/lane-protocol.md §8).
///
/// Their callee trusts the calling node: it believes the client's address in a relayed request, and
/// the numbers of messages. So a method is closed to clients unless it names a permission.
struct PeerMethod: Sendable {
    let name: String
    /// The most bytes of a call's body; a longer one fails the call.
    let bodyLimit: Int
    /// What a client needs beside `send`, as for the route that does the same; `nil` for no client.
    var permission: Permission?

    static let deliver = PeerMethod(name: "pingd.deliver", bodyLimit: OutboxBatch.byteLimit)
    static let event = PeerMethod(name: "pingd.event", bodyLimit: OutboxBatch.byteLimit)
    /// The body has a payload of 1 MiB, a name of 255 bytes, and the name's length.
    static let query = PeerMethod(name: "pingd.query", bodyLimit: 1 << 20 + 256)
    /// The body is streamed, so its length has no limit.
    static let proxy = PeerMethod(name: "pingd.proxy", bodyLimit: .max)
    static let read = PeerMethod(name: "pingd.read", bodyLimit: 8_192, permission: .read)
    static let view = PeerMethod(name: "pingd.view", bodyLimit: 64, permission: .read)
    static let forget = PeerMethod(name: "pingd.forget", bodyLimit: 4_096, permission: .operate)
    static let keys = PeerMethod(name: "pingd.keys", bodyLimit: 128, permission: .operate)

    static let all = [deliver, event, query, proxy, read, view, forget, keys]

    static func isReserved(_ name: String) -> Bool { name.utf8.starts(with: "pingd.".utf8) }

    /// The permission that a client needs beside `send`; `nil` for a method of an application.
    ///
    /// - Throws: if no client may call the method.
    static func permission(toCall name: String) throws(Problem) -> Permission? {
        guard isReserved(name) else { return nil }
        guard let permission = all.first(where: { $0.name == name })?.permission else {
            throw .reservedMethod
        }
        return permission
    }
}

extension PeerMethod {
    /// Answers a call, whose whole body has been read.
    typealias Handler = @Sendable (_ body: [UInt8], CallRequest) async throws(CallError) -> [UInt8]

    /// Makes a handler for the node, which reads the body within this method's limit.
    func answer(with handler: @escaping Handler) -> NodeSettings.CallHandler {
        { request throws(CallError) in
            try await handler(request.body.collect(upTo: bodyLimit), request)
        }
    }
}

extension NodeAccess {
    /// Has the node answer the calls of other nodes.
    func answer(_ method: PeerMethod, with handler: @escaping PeerMethod.Handler) {
        serve(method.name, method.answer(with: handler))
    }
}
