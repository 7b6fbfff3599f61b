// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Reactor

/// A `Client` that stands before another, and passes on each call that it does not change.
///
/// It lets go of the other with the last call, so that no late call can reach the next request.
protocol ClientWrapper: Client {
    var client: (any Client)? { get set }
}

extension ClientWrapper {
    var departure: ClientEnd? { client?.departure }
    var takesDirectContent: Bool { client?.takesDirectContent == true }
    var directSocket: Int32? { client?.directSocket }

    func want(_ count: Int) { client?.want(count) }
    func respond(_ response: Response) { takeClient()?.respond(response) }

    func respond(_ head: Head, content: borrowing Span<UInt8>) {
        takeClient()?.respond(head, content: content)
    }

    func begin(_ head: Head) -> Bool { passOn(head) }
    func upgrade(_ head: Head, idle: Duration) { client?.upgrade(head, idle: idle) }
    func write(_ content: borrowing Span<UInt8>) { client?.write(content) }
    func passed(_ count: Int) { client?.passed(count) }
    func end(trailers: HeaderFields) { takeClient()?.end(trailers: trailers) }
    func fail() { takeClient()?.fail() }
    func flush() { client?.flush() }

    /// Begins the response; returns whether content follows.
    func passOn(_ head: Head) -> Bool {
        if client?.begin(head) != true { client = nil }
        return client != nil
    }

    /// Returns the client for its last call.
    func takeClient() -> (any Client)? {
        defer { client = nil }
        return client
    }
}
