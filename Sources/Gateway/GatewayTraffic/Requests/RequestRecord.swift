// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTPServer
import Reactor
import ServiceRouting

/// What became of one request to an application, or of one forwarded connection.
struct RequestRecord: Sendable {
    enum Subject: Sendable {
        case request(Request)
        case connection(from: SocketAddress)
    }

    /// The error of a client that has not waited for the end of the response.
    static let clientLeft: String = "client-left"

    let subject: Subject
    let start: Instant = MonotonicClock.now
    /// The client's IP address as a trusted proxy has given it.
    var forwardedClient: String?
    /// Only a name that a member or a setting has, so that clients cannot make up names.
    var service: ServiceName?
    /// Where the last attempt went.
    var instance: InstanceKey?
    var attempts: Int = 0
    /// The status that the client got; `nil` without a response, and for a connection.
    var status: Int?
    /// The code of the error if the application's response is missing or incomplete.
    var error: String?
    /// Bytes of content from the client.
    var bytesIn: Int = 0
    /// Bytes of the application's content for the client.
    var bytesOut: Int = 0

    init(_ subject: Subject) { self.subject = subject }
}
